"""Playing a scenario on the stage: its sentences one after another, and what the agents made of them."""

from __future__ import annotations

import random
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, assert_never

from msgspec import Struct

from eco.core.model import Verdict
from eco.core.policy import Policy
from eco.sim.chaos import Fault
from eco.sim.script import (
    WITHIN,
    Begin,
    Do,
    Expect,
    Explains,
    Generation,
    Healthy,
    Lost,
    Resize,
    Shows,
    Strike,
    Vouch,
    Wait,
)
from eco.sim.script_deeds import Deeds, Unmet
from eco.sim.script_words import Verb
from eco.sim.stage import MOMENT, SNAPSHOTS_EVERY, Stage, seeded, serving

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from eco.core.decision import Decision
    from eco.core.model import Charter, Observation, Origin
    from eco.sim.machine import Machine
    from eco.sim.script import Claim, Script, Sentence, Settings
    from eco.sim.trace import Event
    from eco.status.page import Page

TOLD = ("charter", "etcd ends", "a snapshot", "the agent ends")
"""How those events begin that are told beside the decisions."""
CONTENT = ("", "SERVING", "LEAVING", "STOPPING")
"""What is shown by those that wait for nothing: who has ended shows nothing."""


class Calm(random.Random):
    """Dice that always show about the same: everything takes its usual time, whatever else was thrown before."""

    def random(self) -> float:
        """Near the middle."""
        return 0.45 + 0.1 * super().random()


class Told(Struct, frozen=True):
    """What an agent decided, with what it rests on; or, without a situation, what else happened."""

    at: float
    who: str
    what: str
    situation: str = ""
    step: str = ""
    seen: Observation | None = None


class Outcome(Struct, frozen=True):
    """What a scenario comes to, in words that a played cluster and a real one have in common.

    `missing`: acknowledged writes are; `loss`: the newest charter says that there may be. `waiting` are the agents
    that neither serve nor are about to end, with what they show.
    """

    serving: tuple[str, ...]
    members: tuple[str, ...]
    generation: int
    origin: Origin | None
    missing: bool
    loss: bool
    waiting: Mapping[str, str]


class Rehearsed(Struct, frozen=True):
    """How it went: when each line was begun, what was told from then on, and what it came to. `because` says why it
    ended early, at `line`."""

    begun: Mapping[int, float]
    told: Mapping[int, tuple[Told, ...]]
    outcome: Outcome | None
    seconds: float
    events: tuple[Event, ...]
    line: int = 0
    because: str = ""
    pages: Mapping[str, Page] = field(default_factory=dict)
    """What the agents that live at the end show, by name."""


def rehearse(script: Script, seed: int | None = None) -> Rehearsed:
    """Play it. With a `seed`, its own or this one, dice tell how long everything takes.

    Raises `Violation` when a rule of docs/design.md was broken, `Deadlock`.
    """
    seed = script.seed if seed is None else seed
    settings = script.settings
    stage = Stage(
        seed or 0,
        script.names,
        policy=policy(settings),
        plan=script.title or "a scenario",
        snapshots_every=SNAPSHOTS_EVERY if settings.snapshot_interval is None else settings.snapshot_interval,
        dice=seeded if seed is not None else _calm,
        in_order=seed is None,
    )
    player = _Player(stage, script)
    with stage.playing():
        stage.trace.heard = player.hear
        try:
            stage.play(player.story())
        except Unmet as unmet:
            outcome, because = None, str(unmet)
        else:
            outcome, because = player.outcome(), ""
        events = tuple(stage.trace.events)
        pages = {name: m.agent.page for name, m in stage.machines.items() if m.agent is not None and m.agent.page}
        return Rehearsed(player.begun, player.shown(), outcome, stage.loop.time(), events, player.line, because, pages)


def policy(settings: Settings) -> Policy:
    """The patiences of agents that are configured so."""
    default = Policy()
    election, ttl = settings.election_timeout, settings.unhealthy_member_ttl
    patience = settings.recovery_patience
    return Policy(
        leaderless=default.leaderless if election is None else 10 * election,
        unhealthy_member_ttl=default.unhealthy_member_ttl if ttl is None else ttl,
        recovery_waits=settings.recovery != "available",
        recovery_patience=default.recovery_patience if patience is None else patience,
        final_patience=0.0 if settings.snapshot_interval == 0 else default.final_patience,
    )


def _shown(machine: Machine) -> Decision | None:
    """What its status page tells; one that stands still has none."""
    return machine.agent.decision if machine.agent is not None and machine.answers else None


def _calm(seed: int, what: str) -> random.Random:
    return Calm(f"{what} of {seed}")


@dataclass
class _Player:
    """A scenario that is being played. `line` is the one that was begun last."""

    stage: Stage
    script: Script
    line: int = 0
    begun: dict[int, float] = field(default_factory=dict)
    _told: dict[int, list[Told]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self._deeds = Deeds(self.stage)

    async def story(self) -> None:
        """All sentences."""
        for sentence in self.script.sentences:
            await self._play(sentence)
        self.stage.judge.whole()

    async def _play(self, sentence: Sentence) -> None:
        stage = self.stage
        if sentence.at is not None:
            await stage.for_seconds(max(0.0, sentence.at - stage.loop.time()))
        self.line, self.begun[sentence.line] = sentence.line, stage.loop.time()
        match sentence.what:
            case Begin():
                await self._deeds.do(Verb.START, tuple(stage.machines))
                await self._until(self._claimed(Healthy(tuple(stage.machines))), WITHIN, "healthy")
            case Do(verb, names, lasts):
                await self._deeds.do(verb, names, lasts)
            case Resize(desired):
                self._deeds.resize(desired)
            case Vouch() as word:
                await self._deeds.vouch(word)
            case Strike(kind, lasts, dice):
                self._deeds.chaos.begin(Fault(stage.loop.time(), kind, dice, lasts))
            case Wait(seconds):
                await stage.for_seconds(seconds)
            case Expect() as expected:
                await self._expect(expected)
            case _:
                assert_never(sentence.what)

    # ------------------------------------------------------------ what is expected

    async def _expect(self, expected: Expect) -> None:
        claim = self._claimed(expected.claim)
        if expected.during is not None:
            end = self.stage.loop.time() + expected.during
            while self.stage.loop.time() < end:
                if not claim():
                    raise Unmet(f"not all the time: {expected.claim}\n{self.stage.scene()}")
                await self.stage.for_seconds(MOMENT)
            return
        await self._until(claim, WITHIN if expected.within is None else expected.within, str(expected.claim))

    async def _until(self, claim: Callable[[], bool], within: float, what: str) -> None:
        end = self.stage.loop.time() + within
        while not claim():
            if self.stage.loop.time() > end:
                raise Unmet(f"not within {within:g} s: {what}\n{self.stage.scene()}")
            await self.stage.for_seconds(MOMENT)

    def _claimed(self, claim: Claim) -> Callable[[], bool]:
        stage = self.stage
        match claim:
            case Healthy(names):
                well = serving(names)
                return lambda: well(stage)
            case Shows(names, situation):
                return lambda: all(self._situation(self._deeds.machine(name)) == situation.value for name in names)
            case Explains(name, words):
                return lambda: words in self._because(self._deeds.machine(name))
            case Generation(number, origin):
                return lambda: any(c.number == number and origin in (None, c.origin) for c in self._founded()[-1:])
            case Lost(any=some):
                return lambda: (stage.judge.lost > 0 or bool(stage.judge.unheld())) is some
            case _:
                assert_never(claim)

    def _situation(self, machine: Machine) -> str:
        decision = _shown(machine)
        return decision.situation.value if decision is not None else ""

    def _because(self, machine: Machine) -> str:
        decision = _shown(machine)
        return decision.because if decision is not None else ""

    # ------------------------------------------------------------ what is told

    def hear(self, event: Event) -> None:
        """An event of the trace."""
        machine = self.stage.machines.get(event.who)
        agent = machine.agent if machine is not None else None
        if event.kind == "decides" and agent is not None and agent.decision is not None:
            decision = agent.decision
            step = type(decision.step).__name__
            told = Told(event.at, event.who, decision.because, decision.situation.value, step, agent.seen)
        elif event.what.startswith(TOLD):
            told = Told(event.at, event.who, event.what)
        else:
            return
        self._told.setdefault(self.line, []).append(told)

    def shown(self) -> Mapping[int, tuple[Told, ...]]:
        """What was told after each line."""
        return {line: tuple(told) for line, told in self._told.items()}

    def _founded(self) -> list[Charter]:
        return [c for _, c in sorted(self.stage.judge.charters.items()) if c.verdict is Verdict.FOUNDS]

    def outcome(self) -> Outcome:
        """What it has come to."""
        stage, newest = self.stage, self._founded()[-1:]
        cluster = next((c for c in stage.clusters.values() if c.leads() is not None), None)
        voters = cluster.voters() if cluster is not None else []
        running = cluster.running if cluster is not None else {}
        shown = {name: self._situation(machine) for name, machine in sorted(stage.machines.items())}
        return Outcome(
            tuple(sorted(p.machine for i, p in running.items() if i in voters and cluster and cluster.led(p))),
            tuple(sorted(cluster.members[i].name for i in voters)) if cluster is not None else (),
            newest[0].number if newest else 0,
            newest[0].origin if newest else None,
            stage.judge.lost > 0,
            bool(newest) and newest[0].loss is not None,
            {name: situation for name, situation in shown.items() if situation not in CONTENT},
        )
