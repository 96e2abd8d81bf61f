"""A person who does not wait: `eco recover --yes`, and no other flag, whenever it comes to his mind.

He vouches for nothing, so the judge excuses nothing for his sake. What he sees and what he may order is the command's
own work: an order that it would refuse proves nothing about the agents.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.core.sight import Known
from eco.errors import Corrupt, Refused, Unavailable
from eco.orders import facts, wishes
from eco.registry import Registry
from eco.sim.agent import CLUSTER
from eco.sim.ports import StageArchive
from eco.sim.store import StageStore
from eco.status.asked import order_of

if TYPE_CHECKING:
    import random

    from eco.core.model import Order
    from eco.sim.agent import Agent
    from eco.sim.stage import Stage

PAUSES = (1.0, 3.0, 10.0, 30.0, 90.0)
"""Seconds between two tries."""
GLANCES = 0.1
"""How likely he is to try while a quorum serves."""


def insist(stage: Stage, dice: random.Random) -> None:
    """Try on some machine, now and again, until all is well."""
    if stage.healed or stage.over:
        return
    agents = [m.agent for _, m in sorted(stage.machines.items()) if m.agent is not None and m.answers]
    serves = any(cluster.leads() is not None for cluster in stage.clusters.values())
    if agents and (not serves or dice.random() < GLANCES):
        agent = dice.choice(agents)
        stage.loop.create_task(_recover(agent), context=agent.life.context)
    stage.later(dice.choice(PAUSES), lambda: insist(stage, dice))


async def _recover(agent: Agent) -> None:
    """The command on this agent's machine. It remembers nothing of the store that the agent does."""
    machine, world = agent.machine, agent.world
    registry = Registry(StageStore(machine.store, machine.name), CLUSTER, machine.name)
    with suppress(Unavailable, Refused, Corrupt):
        group = await world.provider.look()
        o = await facts.ask(
            CLUSTER, Known(group), group.instances, world.peers, registry, StageArchive(machine, CLUSTER)
        )
        request = replace(wishes.request(o, wishes.Wish()), by="a person")
        machine.told("fault", f"eco recover --yes, for number {request.number}")
        await give(agent, order_of(request, machine.name, machine.wall()))


async def give(agent: Agent, order: Order) -> None:
    """As `POST /recover` does; a person to whom it is refused does not insist."""
    with suppress(Unavailable, Refused, Corrupt):
        await agent.world.registry.order(order)
        agent.loop.has_news()
