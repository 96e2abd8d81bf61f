"""`make interludes`: the stories once more, with faults that destroy nothing wherever one waits while nothing serves.

A story leads to a plight that random plays hardly reach, and shows that the cluster waits in it. An interlude has
machines, store, provider and network come and go there, leaves all of them as it found them, and lets the story go on.
The judge has to be content to the end, and no write may be lost that the story keeps. What else a story asserts may
have been overtaken, and counts for nothing.

This is a plug-in of pytest: `-p tests.sim.interludes --interludes SEED`. The same seed plays a story in the same way.
"""

from __future__ import annotations

import asyncio
import re
import traceback
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, TypeAlias

import pytest

from eco.core.model import Medium
from eco.sim.disk import Volume
from eco.sim.faults import EIO
from eco.sim.stage import MOMENT, Stage, seeded
from eco.sim.trace import Violation
from tests.sim.stories import WELL
from tests.sim.test_who_had_come_how_far import serves

if TYPE_CHECKING:
    import random
    from collections.abc import Callable, Generator, Iterator
    from contextlib import AbstractContextManager

    from eco.sim.machine import Machine

    Fault: TypeAlias = Callable[[Machine], AbstractContextManager[None]]

WAIT = 10.0
"""Seconds from which on a story waits to see what comes of something, and not for a moment to strike."""
STEPS = 8
GAPS = (0.0, 1.0, 1.0, 8.0, 8.0, 30.0, 70.0)
GLIMPSE = 8.0
"""Seconds before an interlude, in which all that can be heard is heard."""
SETTLED = 30.0
"""Seconds after it, in which an etcd is started again that would be without the store."""
MOST = 2
"""Interludes in one story."""
LIMITS = {
    "test_an_order_that_was_void_gets_no_new_life_from_a_copy": "its wrong order has the time to be obeyed",
    "test_the_longest_log_leads_although_it_does_not_know_what_was_committed": "it is late (decision 41)",
    "test_an_image_of_when_it_was_alone_awaits_what_is_late_beside_the_store": "the store is away (decision 41)",
    "test_the_network_is_up_a_moment_after_the_agents": "the store is away (decision 41)",
    "test_a_database_that_comes_while_a_hindered_lender_is_awaited_is_tried": "a new agent awaits who is paused",
    "test_no_tail_is_awaited_that_ends_before_an_entry_which_etcd_dies_of": "new agents ask for a database again",
    "test_images_that_hear_each_other_wait_for_a_store_that_is_late": "the store is away (decision 41)",
    "test_an_image_of_when_it_was_alone_is_not_started_while_the_store_is_away": "the store is away (decision 41)",
    "test_no_empty_cluster_is_born_of_an_order_that_a_quorum_has_outlived": "its wrong order has the time to be obeyed",
}
"""Stories that an interlude leads to what is not promised."""


@contextmanager
def _set(owner: object, name: str, value: object) -> Iterator[None]:
    before = getattr(owner, name)
    setattr(owner, name, value)
    yield
    setattr(owner, name, before)


# ------------------------------------------------------------ faults of one machine


@contextmanager
def power_off(machine: Machine) -> Iterator[None]:
    machine.lose_power()
    yield
    machine.power_on()


@contextmanager
def no_agent(machine: Machine) -> Iterator[None]:
    with _set(machine, "supervised", value=False):
        machine.kill_agent()
        yield
    machine.start_agent()


@contextmanager
def stall(machine: Machine) -> Iterator[None]:
    machine.stall()
    yield
    machine.go_on()


@contextmanager
def late_volume(machine: Machine) -> Iterator[None]:
    """Not of the last one that knows of the cluster (decision 49)."""
    right, root = machine.volume, Volume(f"root-{machine.stage.draw()}")
    others = (m for m in machine.stage.machines.values() if m is not machine and m.answers)
    if machine.provider.medium is not Medium.EPHEMERAL and any(not m.volume.id.startswith("root-") for m in others):
        machine.mount(root)
    yield
    machine.remount(right)


@contextmanager
def stopped(machine: Machine) -> Iterator[None]:
    """In order; on an ephemeral disk that is for good."""
    if machine.provider.medium is not Medium.EPHEMERAL:
        machine.stop_agent()
    yield
    machine.supervise()


@contextmanager
def agent_suspended(machine: Machine) -> Iterator[None]:
    agent = machine.agent
    if agent is not None:
        agent.life.pause()
    yield
    if agent is not None:
        agent.life.resume(machine.stage.loop)


@contextmanager
def unreadable(machine: Machine) -> Iterator[None]:
    with _set(machine.volume, "trouble", EIO):
        machine.kill_etcd(words=EIO)
        yield


def unlisted(machine: Machine) -> AbstractContextManager[None]:
    return _set(machine, "listed", value=False)


def reboot(machine: Machine) -> None:
    machine.lose_power()
    machine.power_on()


def new_agent(machine: Machine) -> None:
    machine.kill_agent()


def kill_etcd(machine: Machine) -> None:
    machine.kill_etcd()


# ------------------------------------------------------------ faults of what is between and around them


def store_down(machine: Machine) -> AbstractContextManager[None]:
    return _set(machine.store, "down", "503")


def store_cut(machine: Machine) -> AbstractContextManager[None]:
    return _set(machine.store, "cut", {*machine.store.cut, machine.name})


def store_slow(machine: Machine) -> AbstractContextManager[None]:
    return _set(machine.store, "delay", (0.1, 4.0))


def store_shaky(machine: Machine) -> AbstractContextManager[None]:
    return _set(machine.store, "shaky", 0.5)


@contextmanager
def store_unmounted(machine: Machine) -> Iterator[None]:
    """It looks empty, and what is written meanwhile is not there afterwards."""
    stage = machine.stage
    with _set(stage.store, "objects", {}), _set(stage.judge, "charters", {}):
        yield


def provider_down(machine: Machine) -> AbstractContextManager[None]:
    return _set(machine.provider, "down", value=True)


def provider_cut(machine: Machine) -> AbstractContextManager[None]:
    return _set(machine.provider, "cut", {*machine.provider.cut, machine.name})


def provider_empty(machine: Machine) -> AbstractContextManager[None]:
    return _set(machine.provider, "empty", value=True)


def isolated(machine: Machine) -> AbstractContextManager[None]:
    others = machine.stage.machines.keys() - {machine.name}
    return _cut(machine, {pair for other in others for pair in ((machine.name, other), (other, machine.name))})


def link_cut(machine: Machine) -> AbstractContextManager[None]:
    """Between it and the next one."""
    names = sorted(machine.stage.machines)
    other = names[names.index(machine.name) - 1]
    return _cut(machine, {(machine.name, other), (other, machine.name)} - {(other, other)})


def unheard(machine: Machine) -> AbstractContextManager[None]:
    return _cut(machine, {(machine.name, other) for other in machine.stage.machines.keys() - {machine.name}})


def agents_parted(machine: Machine) -> AbstractContextManager[None]:
    return _set(machine.stage.network, "etcd_alone", value=True)


def _cut(machine: Machine, pairs: set[tuple[str, str]]) -> AbstractContextManager[None]:
    network = machine.stage.network
    return _set(network, "cut", network.cut | pairs)


BLOWS = (reboot, reboot, new_agent, new_agent, kill_etcd)
"""What is over at once."""
OF_MACHINES: tuple[Fault, ...] = (
    *(power_off, power_off, late_volume, late_volume, unreadable),
    *(no_agent, stopped, agent_suspended, stall, unlisted),
)
AROUND: dict[str, tuple[Fault, ...]] = {
    "store": (store_down, store_cut, store_unmounted, store_unmounted, store_slow, store_shaky),
    "provider": (provider_down, provider_cut, provider_empty),
    "network": (isolated, isolated, link_cut, unheard, agents_parted),
}


class Interlude:
    """Each machine, and each thing around them, has one lasting fault at a time: so they can end in any order."""

    def __init__(self, stage: Stage, dice: random.Random) -> None:
        self.stage, self.dice = stage, dice
        self.lasting: dict[str, ExitStack] = {}
        self.machines = [m for _, m in sorted(stage.machines.items()) if m.answers and m.supervised and not m.loose]
        """Not those of which the story has a hold, nor whose data would end with their etcd."""

    async def play(self) -> None:
        for _ in range(STEPS if self.machines else 0):
            self._step(self.dice.choice(self.machines))
            await asyncio.sleep(self.dice.choice(GAPS))
        for what in self.dice.sample(sorted(self.lasting), len(self.lasting)):
            self._end(what)
            await asyncio.sleep(self.dice.choice(GAPS))
        await asyncio.sleep(SETTLED)

    def _step(self, machine: Machine) -> None:
        what = self.dice.choice((machine.name, machine.name, *AROUND, "a blow", "a blow to all"))
        if what in self.lasting:
            self._end(what)
        elif what == machine.name or what in AROUND:
            fault = self.dice.choice(AROUND.get(what, OF_MACHINES))
            self._tell(f"{fault.__name__}, {machine.name}")
            self.lasting[what] = ExitStack()
            self.lasting[what].enter_context(fault(machine))
        else:
            blow = self.dice.choice(BLOWS)
            for each in (m for m in ([machine] if what == "a blow" else self.machines) if m.answers):
                self._tell(f"{blow.__name__}, {each.name}")
                blow(each)

    def _end(self, what: str) -> None:
        self._tell(f"{what} is as before")
        self.lasting.pop(what).close()

    def _tell(self, what: str) -> None:
        stage = self.stage
        stage.trace.add("-", "fault", f"interlude: {what.replace('_', ' ')}")
        stage.struck = stage.loop.time()
        for machine in self.machines:
            machine.disturbed = stage.struck


class Director:
    """Puts interludes into one story."""

    def __init__(self, dice: random.Random) -> None:
        self.dice = dice
        self.played: list[Stage] = []
        self.served = False
        """Whether a cluster served when the last wait ended."""

    def is_due(self, stage: Stage) -> bool:
        """Not where time alone may cost writes, as in a stop, nor once a person has overruled the agents."""
        stops = any(m.agent is not None and m.agent is m.asked_to_stop for m in stage.machines.values())
        quiet = bool(stage.clusters) and not serves(stage) and not stops
        return quiet and stage.policy.recovery_waits and not stage.judge.obeying and len(self.played) < MOST

    async def interlude(self, stage: Stage, over: Callable[[Stage], bool] = lambda _: False) -> None:
        """One, unless what the story waits for is `over` within a glimpse."""
        end = stage.loop.time() + GLIMPSE
        while self.is_due(stage) and not over(stage):
            if stage.loop.time() >= end:
                self.played.append(stage)
                await Interlude(stage, self.dice).play()
                return
            await asyncio.sleep(MOMENT)

    def has_overtaken(self, fault: Exception) -> bool:
        """Whether the story itself has met the unexpected, or has waited for a moment only, or beside a cluster that
        serves. What the product, the stage or an interlude raises always counts."""
        late = re.match(r"I10: after (\d+) s", str(fault))
        futile = late is not None and (self.served or int(late[1]) < WELL)
        return bool(self.played) and (futile or (_is_a_storys(fault) and not isinstance(fault, Violation)))


def _is_a_storys(fault: Exception) -> bool:
    where, here = Path(traceback.extract_tb(fault.__traceback__)[-1].filename), Path(__file__)
    return where != here and where.is_relative_to(here.parents[1])


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--interludes", type=int, default=0, metavar="SEED", help="which faults the interludes have")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    """Fails a story by a verdict alone, with its whole trace; skips one that shows nothing."""
    if limit := LIMITS.get(item.name.partition("[")[0]):
        pytest.skip(limit)
    director = Director(seeded(item.config.getoption("interludes"), item.nodeid))
    with _directed(director):
        try:
            yield
        except Exception as fault:
            if director.has_overtaken(fault):
                pytest.skip("an interlude has overtaken it")
            for stage in director.played[-1:]:
                item.add_report_section("call", "trace", stage.trace.tail(len(stage.trace.events)))
            raise
    if not director.played:
        pytest.skip("it never waits while nothing serves")


@contextmanager
def _directed(director: Director) -> Iterator[None]:
    """Every stage has an interlude after a long wait, and at the beginning of one for all to be well."""
    plainly_for, plainly_until = Stage.for_seconds, Stage.until

    async def for_seconds(stage: Stage, seconds: float) -> None:
        await plainly_for(stage, seconds)
        if seconds >= WAIT:
            await director.interlude(stage)

    async def until(stage: Stage, claim: Callable[[Stage], bool], within: float, what: str, **how: float) -> None:
        if within >= WELL and not how:
            await director.interlude(stage, claim)
        try:
            await plainly_until(stage, claim, within, what, **how)
        finally:
            director.served = serves(stage)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Stage, "for_seconds", for_seconds)
        patch.setattr(Stage, "until", until)
        yield
