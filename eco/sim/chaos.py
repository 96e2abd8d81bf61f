"""Chaos: each seed draws a plan of a few kinds of faults, how many, when and for how long (swarm testing).

A plan is a value: it can be told, played again, and made shorter. The names of machines that a fault strikes are drawn
when it strikes, by dice of the fault's own, so that leaving one fault out changes the others as little as it can.
"""

from __future__ import annotations

import random
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING

from msgspec import Struct
from msgspec.structs import replace

from eco.core.decision import Situation
from eco.core.model import Order, Presence
from eco.core.policy import Policy
from eco.core.quorum import majority
from eco.sim.agent import MAINTENANCE
from eco.sim.faults import COMMON, FAULTS, HABITS, LURK, MISHAPS
from eco.sim.impatience import give
from eco.sim.stage import Stage, healthy, seeded, serving
from eco.sim.trace import Violation

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.sim.machine import Machine

BORN = 120.0
"""Seconds in which a cluster is born."""
DEADLINE = 900.0
"""Seconds in which it is well again when all else is: three times the longest patience in a row."""
LENGTH = 1800.0
"""Seconds that a play takes, at least."""
OPERATOR = 250.0
"""Seconds for which a person waits and looks before he says something."""
GROWN = 20.0
"""Seconds from which on a fault finds a cluster that serves; the birth is not awaited for an earlier one."""
EARLY, BIRTH = 7, 3
"""One of so many seeds begins its faults within the seconds that a birth takes."""
RECOVERIES = 3
"""One of so many seeds loses its quorum for good, and has those waylaid who recover from that."""
CHURNS = 4
"""In one of so many seeds machines lag, and are replaced in order, around the other faults."""
UNLUCKY = 5
"""In one of so many seeds what a recovery needs is not to be had for a while: a disk, old data, a lender."""
GLANCE = 0.2
"""Seconds between two looks of a fault that waits for its moment."""
LASTS = (2.0, 12.0, 40.0, 40.0, 200.0, 600.0)
GAPS = (0.0, 0.0, 3.0, 15.0, 60.0, 200.0)
LATER = (0.0, 60.0, 200.0, 300.0)
"""Seconds between the further faults of a play that never heals."""


class Fault(Struct, frozen=True):
    """One fault of a plan. `dice` seeds what else it draws."""

    at: float
    kind: str
    dice: int
    lasts: float

    def __str__(self) -> str:
        """A line of a plan."""
        return f"at {self.at:.0f} s {self.kind} for {self.lasts:.0f} s (dice {self.dice})"


class Plan(Struct, frozen=True):
    """What is played under a seed."""

    seed: int
    names: str
    policy: Policy
    faults: tuple[Fault, ...]
    snapshots_every: float
    healing: bool
    """In the end all is well again, and the cluster has to be, too; else there is chaos to the end."""
    habits: tuple[Fault, ...] = ()
    """What is so before the first machine starts."""
    length: float = LENGTH

    @property
    def early(self) -> bool:
        """Whether the first fault strikes while the cluster is being born."""
        return any(fault.at < GROWN for fault in self.faults)

    def __str__(self) -> str:
        """All of it, a fault a line."""
        mode = "liveness" if self.healing else "safety"
        waits = "safest" if self.policy.recovery_waits else "available"
        head = f"seed {self.seed}: {self.names}, {waits}, {mode}, snapshots every {self.snapshots_every:.0f} s"
        return "\n".join((head, *(f"  {n}. {fault}" for n, fault in enumerate((*self.habits, *self.faults)))))


class Played(Struct, frozen=True):
    """How a play went."""

    digest: str
    seconds: float
    """Of the played time."""
    acknowledged: int
    lost: int
    turns: int
    founded: int
    """Generations."""


def drawn(seed: int) -> Plan:
    """The plan of a seed."""
    dice = random.Random(f"plan of {seed}")  # noqa: S311 - reproducible, not secret
    kinds = dice.sample([*COMMON, "ruin", "ruin"], dice.randrange(3, 10))
    at, faults = GROWN + dice.choice(GAPS), list[Fault]()
    if seed % EARLY == EARLY - 1:
        at = dice.randrange(BIRTH * 10) / 10
    healing, least = dice.random() < 0.8, dice.randrange(5, 14)  # noqa: PLR2004 - mostly
    while len(faults) < least or (not healing and at < LENGTH):
        faults.append(Fault(at, dice.choice(kinds), dice.randrange(1 << 30), dice.choice(LASTS)))
        at += dice.choice(GAPS if len(faults) < least else LATER)
    faults = [*_recoveries(seed, faults), *faults]
    return Plan(
        seed,
        dice.choice(("a", "ab", "abc", "abc", "abc", "abc", "abcd", "abcde")),
        Policy(recovery_waits=dice.random() < 0.7),  # noqa: PLR2004 - mostly
        tuple(sorted((*_churn(seed, faults), *_mishaps(seed, faults), *faults), key=lambda fault: fault.at)),
        dice.choice((60.0, 300.0, 1800.0)),
        healing,
        _habits(seed),
    )


def _habits(seed: int) -> tuple[Fault, ...]:
    dice, likely = seeded(seed, "habits"), 0.3 if seed % RECOVERIES else 0.7
    return tuple(Fault(0.0, each.__name__, dice.randrange(1 << 30), 0.0) for each in HABITS if dice.random() < likely)


def _recoveries(seed: int, faults: list[Fault]) -> list[Fault]:
    """Losses of the quorum, shortly before some of the other faults."""
    dice, more = seeded(seed, "recoveries"), list[Fault]()
    for fault in dice.sample(faults, 0 if seed % RECOVERIES else dice.randint(1, 3)):
        at = max(GROWN, fault.at - dice.choice((0.0, 10.0, 15.0, 40.0)))
        more.append(Fault(at, "waylay", dice.randrange(1 << 30), dice.choice(LASTS[3:])))
        more.append(Fault(at, "decimate", dice.randrange(1 << 30), dice.choice(LASTS)))
    return more


def _churn(seed: int, faults: list[Fault]) -> list[Fault]:
    dice, more = seeded(seed, "churn"), list[Fault]()
    for fault in dice.choices(faults, k=dice.randint(2, 6) if seed % CHURNS == CHURNS - 1 else 0):
        at = max(0.0, fault.at + dice.choice((-15.0, -3.0, 0.0, 3.0, 15.0)))
        more.append(Fault(at, dice.choice(("starve", "refresh")), dice.randrange(1 << 30), dice.choice(LASTS)))
    return more


def _mishaps(seed: int, faults: list[Fault]) -> list[Fault]:
    """Losses of the quorum, shortly before some of the other faults, and disks that cannot be read around them."""
    dice, more = seeded(seed, "mishaps"), list[Fault]()
    for fault in dice.sample(faults, dice.randint(1, 2) if seed % UNLUCKY == UNLUCKY - 2 else 0):
        at = max(GROWN, fault.at - dice.choice((0.0, 15.0, 40.0, 100.0)))
        more.append(Fault(at, dice.choice(MISHAPS).__name__, dice.randrange(1 << 30), dice.choice(LASTS[3:])))
        for kind in dice.choices(("unreadable", "unreadable_old"), k=dice.randint(0, 3)):
            when = max(0.0, at + dice.choice((-20.0, 0.0, 10.0, 20.0, 30.0, 60.0)))
            more.append(Fault(when, kind, dice.randrange(1 << 30), dice.choice(LASTS)))
    return more


def play(plan: Plan) -> Played:
    """Play it to its end. Raises `Violation`, `Deadlock`."""
    stage = Stage(
        plan.seed,
        plan.names,
        policy=plan.policy,
        plan=str(plan),
        snapshots_every=plan.snapshots_every,
    )
    chaos = Chaos(stage, plan)
    with stage.playing():
        stage.play(chaos.story())
        founded = [n for n, c in stage.judge.charters.items() if c.founders]
        return Played(
            stage.trace.digest(),
            stage.loop.time(),
            stage.judge.acknowledged,
            stage.judge.lost,
            stage.loop.turns,
            len(founded),
        )


def broken(plan: Plan) -> str:
    """The rule that the plan breaks, or what else goes wrong in it; "" when nothing does."""
    try:
        play(plan)
    except Violation as violation:
        return str(violation).split(":", 1)[0]
    except Exception as fault:  # noqa: BLE001 - whatever it is, it should not have happened
        return type(fault).__name__
    return ""


def shrunk(plan: Plan, broken: Callable[[Plan], str] = broken) -> Plan:
    """The plan without the faults that it does not need to fail in the same way."""
    wrong = broken(plan)
    at = len(plan.faults) - 1
    while at >= 0:
        less = replace(plan, faults=(*plan.faults[:at], *plan.faults[at + 1 :]))
        if wrong and broken(less) == wrong:
            plan = less
        at -= 1
    for habit in plan.habits:
        less = replace(plan, habits=tuple(each for each in plan.habits if each != habit))
        if wrong and broken(less) == wrong:
            plan = less
    return plan


@dataclass
class Chaos:
    """A plan being played, and what is still to end of what was begun in it."""

    stage: Stage
    plan: Plan
    vanished: set[str] = field(default_factory=set)
    initial: Callable[[], str] = field(default=lambda: "n")
    """Gives what the name of the next newcomer begins with."""
    _ambush: Callable[[Machine, str], None] | None = None
    _newcomers: int = 0
    _ends: int = 0
    _healing: bool = False

    async def story(self) -> None:
        """From the birth to the end."""
        stage, plan = self.stage, self.plan
        for habit in plan.habits:
            self.begin(habit)
        stage.start()
        if not plan.early:
            await stage.until(serving(plan.names), BORN, "born")
        for fault in plan.faults:
            await stage.for_seconds(max(0.0, fault.at - stage.loop.time()))
            self.begin(fault)
        if plan.healing:
            await self.heal()
        await stage.for_seconds(max(30.0, plan.length - stage.loop.time()))
        stage.judge.whole()

    def begin(self, fault: Fault) -> None:
        """Strike whom the fault's dice choose."""
        dice = random.Random(fault.dice)  # noqa: S311 - reproducible, not secret
        names = sorted(self.stage.machines)
        if names:
            self.strike(fault.kind, self.stage.machines[dice.choice(names)], dice, fault.lasts)

    def strike(self, kind: str, machine: Machine, dice: random.Random, lasts: float) -> None:
        """Do it."""
        if machine.name not in self.stage.machines:
            return
        self.stage.struck = self.stage.loop.time()
        machine.disturb(f"{kind.replace('_', ' ')}, {lasts:.0f} s")
        FAULTS[kind](self, machine, dice, lasts)

    def later(self, seconds: float, end: Callable[[], None]) -> None:
        """End it then."""
        self._ends += 1

        def ended() -> None:
            self._ends -= 1
            self.stage.struck = self.stage.loop.time()
            end()

        self.stage.later(seconds, ended)

    def lurk(self, whom: Callable[[], Machine | None], strike: Callable[[Machine], None]) -> None:
        """Strike the first who is found in the next minutes."""
        end = self.stage.loop.time() + LURK

        def glance() -> None:
            if (found := whom()) is not None:
                strike(found)
            elif self.stage.loop.time() < end:
                self.stage.later(GLANCE, glance)
                return
            self._ends -= 1

        self._ends += 1
        glance()

    def disturb_all(self, what: str) -> None:
        """Something that concerns all of them."""
        for machine in self.stage.machines.values():
            machine.disturbed = self.stage.loop.time()
        self.stage.struck = self.stage.loop.time()
        self.stage.trace.add("-", "fault", what)

    def rejoin(self, cut: set[tuple[str, str]] | None) -> None:
        """What was cut is joined; all of it when it does not say what."""
        if cut is None:
            self.stage.network.parts.clear()
        else:
            self.stage.network.cut -= cut
        self.disturb_all("the network is joined again")

    def part_agents(self, *, parted: bool) -> None:
        """A firewall closes the status port, or opens it."""
        self.stage.network.etcd_alone = parted
        self.disturb_all(f"the status ports are {'closed' if parted else 'open'}")

    def lie_in_wait(self, ambush: Callable[[Machine, str], None] | None) -> None:
        """On every machine, and on those to come; None for nowhere."""
        self._ambush = ambush
        for machine in self.stage.machines.values():
            machine.ambush = partial(ambush, machine) if ambush else None

    def newcomer(self) -> None:
        """A new machine, unless the group has as many as it should."""
        staying = [machine for machine in self.stage.machines.values() if machine.presence is Presence.PRESENT]
        if len(staying) >= self.stage.provider.desired:
            return
        name = f"{self.initial()}{self._newcomers:02}"
        self._newcomers += 1
        machine = self.stage.add(name)
        machine.ambush = partial(self._ambush, machine) if self._ambush else None
        machine.disturb("a new machine")
        machine.start_agent()

    def renew(self, machine: Machine) -> None:
        """A machine is terminated, and another takes its place."""
        if machine.name in self.stage.machines:
            self.terminate(machine)
            self.newcomer()

    def hook(self, machine: Machine) -> None:
        """A machine leaves, and is terminated as soon as its agent lets it: never with the last copy of a write."""
        machine.presence, judge = Presence.LEAVING, self.stage.judge
        if machine.name not in self.stage.machines:
            return
        if not machine.released:
            self.stage.later(1.0, partial(self.hook, machine))
            return
        lost = judge.unheld()
        self.terminate(machine)
        if last := judge.unheld() - lost:
            judge.violated(f"I6: {machine.name} lets its instance end with the last copy of {len(last)} writes")

    def terminate(self, machine: Machine) -> None:
        """A machine that leaves is terminated."""
        if machine.name in self.stage.machines:
            self.stage.take_away(machine.name, gone=True)

    # ------------------------------------------------------------ the end

    async def heal(self) -> None:
        """All is well once every fault has ended, but for what lies on the disks; people do what they would."""
        stage = self.stage
        while self._ends:
            await stage.for_seconds(1.0)
        stage.trace.add("-", "fault", "all is well again")
        stage.network.heal()
        stage.store.heal()
        stage.provider.heal()
        stage.put_disks_right()
        for machine in list(stage.machines.values()):
            machine.heal()
        stage.healed = stage.struck = stage.loop.time()
        await self._see_to_open_files()
        for _ in range(3):
            if self.vanished or any(machine.own_volume != machine.volume.id for machine in stage.machines.values()):
                await stage.for_seconds(OPERATOR)
                if not self._ended(stage):
                    self.say_lost()
        await stage.until(self._ended, DEADLINE, "well again")
        await stage.for_seconds(5.0)
        await stage.until(_looked_after, DEADLINE + MAINTENANCE.compare_interval, "backed up, and alike", every=5.0)

    async def _see_to_open_files(self) -> None:
        """A person does as the alarms of etcds on deleted data say: gives an only voter a second, and ends one of which
        no snapshot can be stored."""
        stage = self.stage
        if not any(machine.loose for machine in stage.machines.values()):
            return
        await stage.for_seconds(OPERATOR)
        for machine in [each for each in stage.machines.values() if each.loose]:
            stamp, process = machine.volume.stamp, machine.process
            if process is not None and stage.clusters[process.files.cluster].led(process) is not None:
                stage.provider.desired = max(stage.provider.desired, 2)
                self.newcomer()
            elif not stage.snapshots_every or stamp is None:
                machine.disturb("a person ends its etcd")
                machine.kill_etcd()

    def _ended(self, stage: Stage) -> bool:
        staying = [name for name, m in stage.machines.items() if m.presence.value == "present"]
        return (healthy(staying)(stage) and len(staying) == len(stage.machines)) or self._given_up()

    def _given_up(self) -> bool:
        """Nothing is left on any disk, and no snapshot that is sound; and that is what the agents say."""
        judge = self.stage.judge
        logs = [one for v in self.stage.volumes() for one in judge.logs("", v)]
        sound = self.stage.sound_snapshots()
        said = [m.agent.decision for m in self.stage.machines.values() if m.agent is not None]
        told = any(
            d is not None and (d.situation is Situation.BEREFT or d.because.startswith("nothing is left")) for d in said
        )
        return not logs and not sound and told

    def say_lost(self) -> None:
        """A person says what nobody else may know: whose data is on no disk any more. He has looked.

        So is who has no machine any more, though another one has the disk, and speaks for what is on it.
        """
        stage, judge = self.stage, self.stage.judge
        newest = [c for _, c in sorted(judge.charters.items()) if c.founders]
        agent = next((m.agent for m in stage.machines.values() if m.answers), None)
        rosters = (r for c in newest for r in judge.rosters.get(c.number, []))
        voters = [v for record in newest for v in record.founders] + [v for roster in rosters for v in roster.voters]
        there = {held for volume in stage.volumes() for held in volume.holds()}
        away = {held for volume in stage.away.values() for held in volume.holds()}
        lost = tuple(
            dict.fromkeys(
                (v.name, v.incarnation)
                for v in voters
                if not {v.incarnation, v.member_id} & (there if v.name in stage.machines else away)
            )
        )
        if agent is None or not lost:
            return
        stage.trace.add("-", "fault", f"an operator says that {', '.join(sorted({name for name, _ in lost}))} are lost")
        order = Order(max(judge.charters) + 1, 0, stage.draw(), "op", "", lost)
        stage.loop.create_task(give(agent, order), context=agent.life.context)


def _looked_after(stage: Stage) -> bool:
    """Whether what serves holds the same data, and has a snapshot of this interval. Where no majority can name one
    odd member, that is for a person."""
    cluster = next((each for each in stage.clusters.values() if each.leads() is not None), None)
    if cluster is None or not stage.snapshots_every:
        return True
    if altered := sum(process.files.altered for process in cluster.running.values()):
        return altered > 1 or len(cluster.members) == majority(len(cluster.members))
    ours = [each.at for each in stage.judge.stored.values() if each.snapshot.generation == cluster.generation]
    return any(stage.loop.time() - at <= stage.snapshots_every for at in ours)
