"""`python -m tests.sim.plays`: random plays with images of disks of any age, copies of disks, and restored stores.

The faults are those of `eco.sim.chaos`, and what people do with volumes and stores besides. What no disk holds any more
is nobody's fault, and the judge forgets it at that moment; with `available` it forgets as well what only those hold who
are silent for minutes. In the end all is healed, and a person says `--lost` where an agent asks for that.
"""

from __future__ import annotations

import argparse
import logging
import random
import re
import sys
import time
import traceback
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import count, takewhile
from typing import TYPE_CHECKING, TypeAlias

from eco.core.decision import Situation
from eco.core.model import Presence
from eco.core.policy import Policy
from eco.errors import Corrupt, Refused, Unavailable
from eco.sim.chaos import DEADLINE, OPERATOR, Chaos, Fault, Plan, shrunk
from eco.sim.disk import Volume
from eco.sim.faults import FAULTS
from eco.sim.stage import Stage
from eco.sim.trace import Violation
from tests.sim.test_restored_stores import recover, restore

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.core.model import Id, Member
    from eco.sim.etcd import Cluster, Entry
    from eco.sim.machine import Machine

    Deed: TypeAlias = Callable[["Plays", Machine, random.Random, float], None]

GAPS = (0.0, 2.0, 20.0, 100.0, 300.0, 1200.0)
LASTS = (0.0, 5.0, 40.0, 200.0, 600.0)
AGES = (200.0, 400.0, 1500.0, 5000.0)
"""Seconds, for images and copies of the store. Younger images pass for disks that were merely off (decision 44)."""
FIRST = 70.0
"""When the first image is made: those of the first minute after a birth are a known limit (decision 42)."""
EVERY = 15.0
"""Seconds between two images of all disks."""
SILENT = 170.0
"""Seconds after which `available` may go on without somebody."""
ORDERS = 4
"""How often a person obeys what he reads."""
ASKED = re.compile(r"eco recover --lost (\w+)")
"""Whom a person is asked to call lost."""
ON_IT = ("stamp", "files", "asides", "sides", "known", "tried", "cautions")
"""What lies on a volume."""


def copied(volume: Volume) -> Volume:
    """An image of it, as of a machine that loses its power now."""
    return replace(
        volume,
        files=replace(volume.files) if volume.files is not None else None,
        asides={place: replace(aside, files=replace(aside.files)) for place, aside in volume.asides.items()},
        sides={n: replace(side, files=replace(side.files) if side.files else None) for n, side in volume.sides.items()},
    )


class Plays(Chaos):
    """A plan being played, with images of all that was."""

    def __init__(self, stage: Stage, plan: Plan) -> None:
        super().__init__(stage, plan)
        self.deeds = dict(DEEDS)
        self.images: list[tuple[float, dict[str, Volume], dict[str, bytes]]] = []
        """When, the disks, and the store."""
        self.members: dict[Id, list[tuple[Entry, dict[Id, Member]]]] = {}
        """Who the members were, from which entry on."""
        self.heard: dict[str, float] = {}
        """When each machine was last heard by all others."""
        self.gone: set[Id] = set()
        """Clusters of which no disk has anything."""

    async def story(self) -> None:
        """From the birth to the end."""
        self.stage.later(1.0, self.watch)
        await super().story()

    def watch(self) -> None:
        """Every second: who is there, and who is a member of what; now and then, images of it all."""
        stage, now = self.stage, self.stage.loop.time()
        if stage.over:
            return
        for name, machine in stage.machines.items():
            if machine.lives and self.is_itself(machine) and all(stage.network.both(name, m) for m in stage.machines):
                self.heard[name] = now
        for cluster in stage.clusters.values():
            known = self.members.setdefault(cluster.id, [])
            if not known or known[-1][1] != cluster.members:
                known.append((cluster.committed, dict(cluster.members)))
        if now >= FIRST and (not self.images or now - self.images[-1][0] >= EVERY):
            disks = {name: copied(machine.volume) for name, machine in stage.machines.items()}
            self.images.append((now, disks, dict(stage.store.objects)))
        self.forget()
        stage.later(1.0, self.watch)

    def is_itself(self, machine: Machine) -> bool:
        """With another's data it is as good as silent: `available` goes on without that log (decision 44)."""
        files = machine.volume.files
        cluster = self.stage.clusters.get(files.cluster) if files is not None else None
        member = cluster.members.get(files.member) if files is not None and cluster is not None else None
        return member is None or member.name in {"", machine.name}

    def image(self, age: float) -> tuple[dict[str, Volume], dict[str, bytes]]:
        """The disks and the store as they were so long ago, or the first ones."""
        until = self.stage.loop.time() - age
        _, disks, store = next((each for each in reversed(self.images) if each[0] <= until), self.images[0])
        return disks, store

    def strike(self, kind: str, machine: Machine, dice: random.Random, lasts: float) -> None:
        """Do it."""
        if kind not in self.deeds:
            super().strike(kind, machine, dice, lasts)
        elif machine.name in self.stage.machines:
            self.disturb_all(f"{kind.replace('_', ' ')} {machine.name}, {lasts:.0f} s")
            self.deeds[kind](self, machine, dice, lasts)
        self.forget()

    def put(self, machine: Machine, image: Volume, lasts: float) -> None:
        """Its disk is this one when it boots again."""
        self.stage.trace.add(
            machine.name, "fault", f"its disk is an image: {_told(image)}, instead of {_told(machine.volume)}"
        )
        machine.lose_power()
        fresh = copied(image)
        for what in ON_IT:
            setattr(machine.volume, what, getattr(fresh, what))
        self.later(lasts, machine.power_on)

    # ------------------------------------------------------------ what is on no disk any more

    def forget(self) -> None:
        """What no disk holds any more was never there, for etcd as for the judge."""
        judge, changed = self.stage.judge, False
        for cluster in self.stage.clusters.values():
            logs = [log for log in self.logs() if log.root is cluster.committed.root]
            if logs and not any(log.holds(cluster.committed) for log in logs):
                self.set_back(cluster, max((_shared(log, cluster.committed) for log in logs), key=_index))
                changed = True
            if logs:
                self.gone.discard(cluster.id)
            elif cluster.id not in self.gone:
                self.gone.add(cluster.id)
                changed = True
        if changed:
            kept = {write for log in self.logs() for write in log.writes()}
            judge.ledger = {write: revision for write, revision in judge.ledger.items() if write in kept}
            judge.meant = {revision: write for revision, write in judge.meant.items() if write in kept}

    def set_back(self, cluster: Cluster, entry: Entry) -> None:
        """It has come no further than this."""
        self.stage.trace.add("-", "fault", f"{cluster.id}: {cluster.committed.rank} is on no disk, but {entry.rank} is")
        cluster.committed, cluster.leader, cluster.term = entry, "", entry.term
        cluster.members = dict(
            next(m for e, m in reversed(self.members[cluster.id]) if entry.holds(e) or e.index <= entry.index)
        )

    def logs(self) -> list[Entry]:
        """On all disks of whoever is awaited."""
        stage, now = self.stage, self.stage.loop.time()
        waits = self.plan.policy.recovery_waits
        there = [m for n, m in stage.machines.items() if waits or now - self.heard.get(n, now) < SILENT]
        volumes = stage.volumes() if waits else (volume for machine in there for volume in machine.volumes.values())
        return [log for volume in volumes for _, log in stage.judge.logs("", volume)]

    # ------------------------------------------------------------ the end

    async def heal(self) -> None:
        """All is well again, but for what lies on the disks; a person does what the agents ask for."""
        stage = self.stage
        while self._ends:
            await stage.for_seconds(1.0)
        stage.trace.add("-", "fault", "all is well again")
        for part in (stage.network, stage.store, stage.provider):
            part.heal()
        if self.plan.seed % 2:
            stage.put_disks_right()
        for machine in list(stage.machines.values()):
            machine.heal()
        stage.healed = stage.struck = stage.loop.time()
        for _ in range(ORDERS):
            with suppress(TimeoutError):
                await self.within(OPERATOR)
                return
            await self.obey()
        await stage.until(self._ended, DEADLINE, "well again")

    def _ended(self, stage: Stage) -> bool:
        """Also where a restored store knows nothing of charters that the judge has seen."""
        staying = sorted(name for name, machine in stage.machines.items() if machine.presence is Presence.PRESENT)
        serving = [cluster for cluster in stage.clusters.values() if cluster.leads() is not None]
        voting = [sorted(c.running[i].machine for i in c.voters() if i in c.running) for c in serving]
        agents = [machine.agent for machine in stage.machines.values()]
        said = {a.decision.situation for a in agents if a is not None and a.decision is not None}
        return super()._ended(stage) or (voting == [staying] and said == {Situation.SERVING})

    async def within(self, seconds: float) -> None:
        """Raises `TimeoutError` when it is not well again by then."""
        end = self.stage.loop.time() + seconds
        while not self._ended(self.stage):
            if self.stage.loop.time() > end:
                raise TimeoutError
            await self.stage.for_seconds(1.0)

    async def obey(self) -> None:
        """`eco recover`, with `--lost` for those of whom an agent says it; without, where that is refused."""
        told = [line.partition(": ") for line in self.stage.scene().splitlines() if "recover" in line or "lost" in line]
        asked = [(who, _asked(said)) for who, _, said in told]
        for who, names in sorted(asked, key=_unnamed)[:1]:
            for lost in (names, ()):
                self.stage.trace.add(who, "fault", f"a person says: eco recover --lost {' '.join(lost)}")
                with suppress(Unavailable, Refused, Corrupt):
                    await recover(self.stage, who, *lost)
                    return


def _asked(said: str) -> tuple[str, ...]:
    return tuple(dict.fromkeys(ASKED.findall(said)))


def _unnamed(asked: tuple[str, tuple[str, ...]]) -> bool:
    return not asked[1]


def _told(volume: Volume) -> str:
    log = volume.files.log if volume.files is not None else None
    generation = volume.stamp.generation if volume.stamp is not None else "-"
    return f"g{generation} {log.rank if log is not None else 'nothing'}"


def _index(log: Entry) -> int:
    return log.index


def _shared(one: Entry, other: Entry) -> Entry:
    """The last entry of both."""
    while one is not other:
        if one.index >= other.index and one.before is not None:
            one = one.before
        elif other.before is not None:
            other = other.before
    return one


# ------------------------------------------------------------ what people do with volumes and stores


def revert(plays: Plays, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Some machines get images, of one age or of several."""
    there = sorted(plays.stage.machines)
    chosen = {machine.name, *dice.sample(there, dice.randrange(len(there) + 1))}
    age, one = dice.choice(AGES), dice.random() < 0.6
    for name in sorted(chosen):
        disks, _ = plays.image(age if one else dice.choice(AGES))
        if name in disks:
            plays.put(plays.stage.machines[name], disks[name], lasts if one else dice.choice(LASTS))


def renew(plays: Plays, machine: Machine, dice: random.Random, lasts: float) -> None:
    """An image on a new volume, in place of the old one."""
    disks, _ = plays.image(dice.choice(AGES))
    if machine.name in disks:
        machine.lose_power()
        machine.volumes.clear()
        machine.volume = Volume(f"restored-{plays.stage.draw()}")
        machine.volumes[machine.volume.id] = machine.volume
        plays.put(machine, disks[machine.name], lasts)


def clone(plays: Plays, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Another machine gets a copy of this one's disk."""
    others = [name for name in sorted(plays.stage.machines) if name != machine.name]
    if others:
        plays.put(plays.stage.machines[dice.choice(others)], machine.volume, lasts)


def exchange(plays: Plays, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Two machines have each other's volumes from now on."""
    del lasts
    others = [name for name in sorted(plays.stage.machines) if name != machine.name]
    if others:
        machine.exchange(plays.stage.machines[dice.choice(others)])


def restore_store(plays: Plays, machine: Machine, dice: random.Random, lasts: float) -> None:
    """The store is as it was."""
    del machine, lasts
    _, store = plays.image(dice.choice(AGES))
    restore(plays.stage, dict(store))


DEEDS: dict[str, Deed] = {
    "revert": revert,
    "renew": renew,
    "clone": clone,
    "exchange_for_good": exchange,
    "restore_store": restore_store,
}
OTHERS = (
    *("power", "power", "power_of_all", "wipe", "split", "one_way", "clock", "grow", "shrink", "replace", "move"),
    *("kill_etcd", "kill_agent", "pause_agent", "stall", "cut_store", "store_down", "rot", "stop"),
)
assert set(OTHERS) <= set(FAULTS)


def drawn(seed: int) -> Plan:
    """The plan of a seed."""
    dice = random.Random(f"play of {seed}")  # noqa: S311 - reproducible, not secret
    at, faults = FIRST + AGES[0] + dice.choice(GAPS), []
    for _ in range(dice.randrange(3, 9)):
        kind = dice.choice(("revert", "revert", *DEEDS) if dice.random() < 0.5 else OTHERS)
        faults.append(Fault(at, kind, dice.randrange(1 << 30), dice.choice(LASTS)))
        at += dice.choice(GAPS)
    names = dice.choice(("a", "ab", "abc", "abc", "abc", "abcd", "abcde"))
    policy = Policy(recovery_waits=dice.random() < 0.7)
    return Plan(seed, names, policy, tuple(faults), dice.choice((60.0, 300.0, 1800.0)), healing=True)


@dataclass(frozen=True)
class Game:
    """How plans are drawn, and who plays them."""

    drawn: Callable[[int], Plan] = drawn
    player: type[Chaos] = Plays

    def play(self, plan: Plan) -> Stage:
        """Play it to its end. Raises `Violation`, `Deadlock`."""
        stage = Stage(plan.seed, plan.names, policy=plan.policy, plan=str(plan), snapshots_every=plan.snapshots_every)
        with stage.playing():
            stage.play(self.player(stage, plan).story())
        return stage

    def failure(self, plan: Plan) -> str:
        """What goes wrong in it; "" when nothing does."""
        try:
            self.play(plan)
        except Violation as violation:
            return str(violation)
        except Exception:  # noqa: BLE001 - the others are played all the same
            return traceback.format_exc()
        return ""

    def shrunk(self, seed: int) -> Plan:
        """The plan of a failing seed, without the faults that it does not need to break the same rule."""
        return shrunk(self.drawn(seed), lambda plan: self.failure(plan).partition(":")[0])


def main(game: Game, description: str) -> int:
    """Play what the command line asks for; 1 when a seed failed."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--seeds", type=int, default=100, help="how many")
    parser.add_argument("--minutes", type=float, default=60.0, help="begin no other after so much time")
    parser.add_argument("--replay", type=int, help="play this seed alone")
    parser.add_argument("--shrink", type=int, help="show the faults that this failing seed needs")
    asked = parser.parse_args()
    logging.disable()
    if asked.shrink is not None:
        sys.stdout.write(f"{game.shrunk(asked.shrink)}\n")
        return 0
    end = time.monotonic() + asked.minutes * 60
    seeds = takewhile(lambda _: time.monotonic() < end, count(asked.first))
    many = (
        [asked.replay]
        if asked.replay is not None
        else (seed for _, seed in zip(range(asked.seeds), seeds, strict=False))
    )
    played = failed = 0
    for seed in many:
        because = game.failure(game.drawn(seed))
        played, failed = played + 1, failed + bool(because)
        if because:
            sys.stdout.write(f"=== seed {seed}: {because}\n")
            sys.stdout.flush()
    sys.stdout.write(f"{played} plays, {failed} failed\n")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(Game(), __doc__))
