"""What the sentences of a scenario do to the stage."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, TypeAlias

from eco.core.decision import Situation
from eco.core.model import Order, Presence
from eco.errors import EcoError
from eco.sim.chaos import Chaos, Plan
from eco.sim.disk import Volume
from eco.sim.script_words import OPPOSITES, Verb
from eco.sim.stage import MOMENT
from eco.status.asked import SnapshotRequest

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from eco.sim.agent import Agent
    from eco.sim.machine import Machine
    from eco.sim.script import Vouch
    from eco.sim.stage import Stage

    ToMachine: TypeAlias = Callable[[Machine], object]
    ToAll: TypeAlias = Callable[[Stage], object]

AFTER_STOPS = (Verb.START, Verb.WIPE, Verb.SPOIL, Verb.UNMOUNT, Verb.MOUNT)
"""What is done only once those who were asked to stop have done so."""
RIGHT, WRONG = {"max-txn-ops": "256"}, {"feature-gates": "Nonsense=true"}
"""Flags that etcd takes, and that it refuses."""
SOON = 60.0
"""Seconds within which something is done that people do by hand."""


class Unmet(Exception):
    """Something that was expected did not come true; the text says what there was instead."""


class Deeds:
    """Whatever can be done. `chaos` ends what is to last for a while, and knows the faults that dice choose."""

    def __init__(self, stage: Stage) -> None:
        self._stage = stage
        self.chaos = Chaos(stage, Plan(stage.seed, "".join(stage.machines), stage.policy, (), 0.0, healing=True))
        self._order = list(stage.machines)
        """The machines in the order of the group's list."""
        for machine in stage.machines.values():
            machine.supervised = False

    async def do(self, verb: Verb, names: tuple[str, ...], lasts: float | None = None) -> None:
        """Do it to these; `lasts` is after how many seconds its opposite is done."""
        match verb:
            case Verb.HEAL:
                await self.chaos.heal()
            case Verb.SNAPSHOT:
                await self._save()
            case Verb.LEAD:
                await self._lead(names[0])
            case Verb.ADD:
                self._add(names)
            case Verb.CUT_OFF:
                self._cut_off(names)
            case _ if verb in TO_ALL:
                TO_ALL[verb](self._stage)
            case _:
                await self._do_to(verb, names)
        if lasts is not None:
            self.chaos.later(lasts, lambda: self._undo(OPPOSITES[verb], names))

    def machine(self, name: str) -> Machine:
        """The machine of this name. Raises `Unmet` where a fault that dice choose has taken it away."""
        if name not in self._stage.machines:
            raise Unmet(f"{name} is gone by now; there are {', '.join(sorted(self._stage.machines)) or 'no machines'}")
        return self._stage.machines[name]

    def resize(self, desired: int) -> None:
        """So many machines are desired."""
        self._stage.provider.desired = desired
        self._regroup()

    async def vouch(self, word: Vouch) -> None:
        """As `eco recover` does it."""
        judge = self._stage.judge
        voters = {
            (v.name, v.incarnation)
            for charter in judge.charters.values()
            for v in (*charter.founders, *(v for r in judge.rosters.get(charter.number, []) for v in r.voters))
            if v.name in word.lost
        }
        number, lost = max(judge.charters, default=0) + 1, tuple(sorted(voters))
        order = Order(number, 0, self._stage.draw(), "a person", "", lost, accept_data_loss=word.accept_data_loss)
        there = {held for volume in self._stage.volumes() for held in volume.holds()}
        judge.obeying |= word.accept_data_loss or any(incarnation in there for _, incarnation in lost)
        self._stage.trace.add("-", "fault", str(word))
        if not self._agents():
            raise Unmet("no agent runs that could be told")
        await self._agents()[0].world.registry.order(order)

    # ------------------------------------------------------------ to some

    async def _do_to(self, verb: Verb, names: tuple[str, ...]) -> None:
        machines = [self.machine(name) for name in names]
        for machine in machines if verb in AFTER_STOPS else ():
            while machine.agent is not None and not machine.supervised:
                await self._stage.for_seconds(MOMENT)
        for machine in machines:
            machine.disturb(verb.value)
            TO_MACHINE[verb](machine)
        if verb is Verb.TERMINATE:
            self._order = [name for name in self._order if name not in names]
            self._regroup()

    def _undo(self, verb: Verb, names: tuple[str, ...]) -> None:
        if verb in TO_ALL:
            TO_ALL[verb](self._stage)
        for name in names:
            if name in self._stage.machines and verb in TO_MACHINE:
                TO_MACHINE[verb](self._stage.machines[name])

    def _add(self, names: tuple[str, ...]) -> None:
        added = [self._stage.add(name) for name in names]
        self._order += names
        self._regroup()
        for machine in added:
            machine.disturb("a new machine")
            machine.start_agent()

    def _regroup(self) -> None:
        """Those beyond the desired number, by the order in which they came, are to leave."""
        for at, name in enumerate(name for name in self._order if name in self._stage.machines):
            staying = at < self._stage.provider.desired
            self._stage.machines[name].presence = Presence.PRESENT if staying else Presence.LEAVING

    def _cut_off(self, names: tuple[str, ...]) -> None:
        rest = [name for name in self._stage.machines if name not in names]
        self._stage.network.cut |= {pair for one in names for other in rest for pair in ((one, other), (other, one))}
        self.chaos.disturb_all(f"cut off: {', '.join(names)}")

    # ------------------------------------------------------------ by asking

    async def _lead(self, name: str) -> None:
        """Ask for it until it leads."""
        stage, process = self._stage, self.machine(name).process
        end = stage.loop.time() + SOON
        if process is None:
            raise Unmet(f"{name} cannot lead: its etcd does not run")
        cluster = stage.clusters[process.files.cluster]
        while cluster.leader != process.files.member:
            try:
                cluster.move(process.files.member)
                stage.poke(cluster)
            except EcoError as refused:
                if stage.loop.time() > end:
                    raise Unmet(f"{name} cannot lead: {refused}") from refused
                await stage.for_seconds(MOMENT)

    async def _save(self) -> None:
        """Ask somebody who serves for a snapshot."""
        serving = [a for a in self._agents() if a.decision is not None and a.decision.situation is Situation.SERVING]
        if not serving:
            raise Unmet("nobody serves who could take a snapshot")
        try:
            async with asyncio.timeout(SOON):
                await serving[0].backups.ask(SnapshotRequest())
        except (EcoError, TimeoutError) as trouble:
            raise Unmet(f"no snapshot is taken: {trouble}") from trouble

    def _agents(self) -> list[Agent]:
        return [machine.agent for machine in self._stage.machines.values() if machine.agent is not None]


# ------------------------------------------------------------ what is done to machines


def _start(machine: Machine) -> None:
    machine.supervised = True
    machine.start_agent() if machine.powered else machine.power_on()


def _power_off(machine: Machine) -> None:
    machine.lose_power()
    machine.supervised = machine.stalled = False


def _wipe(machine: Machine) -> None:
    _reboot(machine, machine.volume.wipe)


def _spoil(machine: Machine) -> None:
    """The database is garbage: etcd does not start, and without another one nothing can be extracted either."""
    files = machine.volume.files

    def harm() -> None:
        if files is not None:
            files.unstartable = files.rotten = files.baseless = True

    _reboot(machine, harm)


def _unmount(machine: Machine) -> None:
    root = Volume(f"root-{machine.name}")
    machine.volumes[root.id] = root
    _reboot(machine, lambda: setattr(machine, "volume", root))


def _mount(machine: Machine) -> None:
    right = machine.volumes[machine.own_volume]
    if machine.volume is not right:
        _reboot(machine, lambda: setattr(machine, "volume", right))


def _reboot(machine: Machine, meanwhile: Callable[[], None]) -> None:
    """Do it while the power is off; one that was off stays so."""
    powered = machine.powered
    if powered:
        machine.lose_power()
    meanwhile()
    if powered:
        machine.power_on()


def _terminate(machine: Machine) -> None:
    machine.stage.take_away(machine.name, gone=True)


TO_MACHINE: Mapping[Verb, ToMachine] = {
    Verb.START: _start,
    Verb.STOP: lambda machine: machine.stop_agent(),
    Verb.KILL_ETCD: lambda machine: machine.kill_etcd(),
    Verb.KILL_AGENT: lambda machine: machine.kill_agent(),
    Verb.CONFIGURE: lambda machine: machine.configure({} if machine.flags == WRONG else RIGHT),
    Verb.MISCONFIGURE: lambda machine: machine.configure(WRONG),
    Verb.DEFRAGMENT: lambda machine: machine.defragment(),
    Verb.PAUSE: lambda machine: machine.set_paused(paused=True),
    Verb.RESUME: lambda machine: machine.set_paused(paused=False),
    Verb.POWER_OFF: _power_off,
    Verb.STALL: lambda machine: machine.stall(),
    Verb.GO_ON: lambda machine: machine.go_on(),
    Verb.WIPE: _wipe,
    Verb.SPOIL: _spoil,
    Verb.UNMOUNT: _unmount,
    Verb.MOUNT: _mount,
    Verb.TERMINATE: _terminate,
    Verb.LOSE_KEY: lambda machine: setattr(machine, "keyless", True),
    Verb.FIND_KEY: lambda machine: setattr(machine, "keyless", False),
}
"""What is done to one machine at a time."""


def _spoil_snapshot(stage: Stage) -> None:
    if not stage.snapshots:
        raise Unmet("there is no snapshot yet that could be spoilt")
    stage.rot(max(stage.snapshots))


TO_ALL: Mapping[Verb, ToAll] = {
    Verb.JOIN: lambda stage: stage.network.heal(),
    Verb.STORE_DOWN: lambda stage: setattr(stage.store, "down", "503 Service Unavailable"),
    Verb.STORE_UP: lambda stage: stage.store.recover(),
    Verb.PROVIDER_DOWN: lambda stage: setattr(stage.provider, "down", True),
    Verb.PROVIDER_UP: lambda stage: stage.provider.heal(),
    Verb.SPOIL_SNAPSHOT: _spoil_snapshot,
}
"""What is done to what all share."""
