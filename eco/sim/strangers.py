"""Somebody without any right at an agent's status port: the real handler answers, and the judge looks on (I12).

What sockets and parsing may cost is not played; `eco.status.http` bounds it.
"""

from __future__ import annotations

import asyncio
from functools import partial
from typing import TYPE_CHECKING

from eco.status.api import StatusApi
from eco.status.callers import Callers
from eco.status.http import Request

if TYPE_CHECKING:
    import random

    from eco.sim.agent import Agent

TOKEN = "the-token-of-the-stage"  # noqa: S105 - played
ACTIONS = ("leave", "pause", "defragment", "snapshot", "recover")
CALLS, PAUSE = 500, 0.02
"""How often a stranger calls, and the seconds between two calls."""
SHOWN = (("", True), ("Bearer ", True), (f"Bearer {TOKEN[:-1]}", True), ("Basic ?", True), (f"Bearer {TOKEN}", False))
"""What is shown, and whether on the agent's own machine: a token that was overheard is worth nothing from afar."""


async def pester(agent: Agent, dice: random.Random) -> None:
    """Ask for everything, and pass for a peer with news."""
    judge, machine = agent.stage.judge, agent.machine

    async def obey(action: str) -> str:
        judge.violated(f"I12: {machine.name} does {action} for a stranger")

    callers = Callers(agent.world.cluster, TOKEN, tls=dice.choice((False, False, True)))
    actions = {action: partial(obey, action) for action in ACTIONS}
    port = StatusApi(lambda: agent.page, actions, callers, bytes, clock=machine.now, on_peer=agent.loop.peer_asked)
    began, looks = machine.now(), agent.looks
    for _ in range(CALLS):
        shown, here = dice.choice(SHOWN)
        query = {"from": dice.choice(sorted(agent.stage.machines))}
        for method, path in (("GET", "status"), ("POST", dice.choice(ACTIONS))):
            answer = await port(Request(method, f"/{path}", query, {"authorization": shown}, here=here))
            judge.shown(machine, answer.body, secrets=(TOKEN, "incarnation") if callers.tls else (TOKEN,))
        await asyncio.sleep(PAUSE)
    judge.pestered(machine, (agent.looks - looks) / (machine.now() - began))
