"""`python -m tests.sim.blinks`: random outages in which every source of evidence comes and goes (decision 49).

A cluster lives for a while, and is struck once: disks are wiped, spoilt, set back, or go with their machines. For a
moment all that is left can be heard. Then the store, the provider, peers and volumes are away in any order, and nodes
reboot. One rule is held against it all: what was once heard is not lost for a silence. So in the end the cluster serves
with every write that a disk held after the blow.
"""

from __future__ import annotations

import random
import sys
from typing import TYPE_CHECKING

from eco.core.policy import Policy
from eco.sim import faults
from eco.sim.chaos import BORN, Fault, Plan
from eco.sim.stage import Stage, serving
from tests.sim import plays
from tests.sim.plays import Plays
from tests.sim.test_restored_stores import restore

if TYPE_CHECKING:
    from eco.sim.machine import Machine

BLOW = 330.0
"""When the cluster is struck: there are images by then that are old enough to be told from disks that were off."""
GLIMPSE = 2.0
"""Seconds in which everybody hears everything, once."""
BEFORE = ("learn", "learn", "shrink", "replace", "wipe", "lag", "lag", "split", "store_down", "power", "outage")
BLINKS = (
    *("store_down", "cut_store", "store_empty", "shaky_store", "provider_down", "provider_empty", "provider_late"),
    *("unlist", "split", "one_way", "etcd_alone", "power", "power_of_all", "power_at", "kill_agent", "no_agent"),
    *("stall", "late", "late", "lag", "wipe", "replace"),
)
BLOWS = ("nothing", "nothing", "power", "wipe", "replace", "spoil", "unlink", "image", "image")


def outage(play: Plays, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Every machine is struck by one of three blows, and is back at once."""
    del machine, lasts
    blows = dice.sample(BLOWS, 3)
    for each in list(play.stage.machines.values()):
        blow = dice.choice(blows)
        if blow == "image" and play.stage.loop.time() >= BLOW:
            disks, _ = play.image(dice.choice((200.0, 250.0)))
            if each.name in disks:
                play.put(each, disks[each.name], 0.0)
        elif blow not in {"image", "nothing"}:
            play.strike(blow, each, dice, 0.0)


def store_empty(play: Plays, machine: Machine, dice: random.Random, lasts: float) -> None:
    """The store is not mounted: it looks empty, and what is written meanwhile is not there afterwards."""
    del machine, dice
    stage = play.stage
    mounted, charters = stage.store.objects, stage.judge.charters
    if not any("/charters/" in key for key in mounted):
        return

    def mount() -> None:
        stage.store.objects, stage.judge.charters = mounted, charters

    restore(stage, {})
    play.later(lasts, mount)


def lag(play: Plays, machine: Machine, dice: random.Random, lasts: float) -> None:
    """One machine is cut off from all others."""
    del dice
    cut = {pair for other in play.stage.machines for pair in ((machine.name, other), (other, machine.name))}
    cut.discard((machine.name, machine.name))
    play.stage.network.cut |= cut
    play.later(lasts, lambda: play.rejoin(cut))


def learn(play: Plays, machine: Machine, dice: random.Random, lasts: float) -> None:
    """A machine more joins, and stays a learner, as the store fails then."""
    before, end = set(play.stage.machines), play.stage.loop.time() + lasts
    faults.grow(play, machine, dice, lasts)

    def ambush(label: str) -> None:
        if label == "child.start" and play.stage.loop.time() < end:
            play.stage.store.down = "503"

    for name in set(play.stage.machines) - before:
        play.stage.machines[name].ambush = ambush


def late(play: Plays, machine: Machine, dice: random.Random, lasts: float) -> None:
    """A volume is mounted late, unless it is being so."""
    if machine.volume.id == machine.own_volume:
        faults.late(play, machine, dice, lasts)


class Blinks(Plays):
    """A plan of one outage being played."""

    def __init__(self, stage: Stage, plan: Plan) -> None:
        super().__init__(stage, plan)
        self.deeds = {deed.__name__: deed for deed in (outage, store_empty, lag, learn, late)}

    async def story(self) -> None:
        """From the birth until all is well again."""
        stage = self.stage
        stage.later(1.0, self.watch)
        stage.start()
        await stage.until(serving(self.plan.names), BORN, "born")
        for fault in self.plan.faults:
            await stage.for_seconds(max(0.0, fault.at - stage.loop.time()))
            if fault.at == BLOW:
                self.calm()
                stage.judge.lost = 0
            self.begin(fault)
        await self.heal()
        stage.judge.whole()
        if stage.judge.lost:
            stage.judge.violated(f"I1: {stage.judge.lost} writes are lost that a disk held")

    def calm(self) -> None:
        """Nothing is in the way."""
        for part in (self.stage.network, self.stage.store, self.stage.provider):
            part.heal()


def drawn(seed: int) -> Plan:
    """The plan of a seed."""
    dice = random.Random(f"blinks of {seed}")  # noqa: S311 - reproducible, not secret

    def fault(at: float, kinds: tuple[str, ...] | list[str], lasts: tuple[float, ...]) -> Fault:
        return Fault(at, dice.choice(kinds), dice.randrange(1 << 30), dice.choice(lasts))

    ahead = sorted(dice.choice((0.5, 2.0, 8.0, 30.0, 150.0)) for _ in range(dice.randrange(1, 4)))
    struck = [fault(BLOW - seconds, BEFORE, (seconds,)) for seconds in reversed(ahead)]
    struck.append(fault(BLOW, ("outage",), (0.0,)))
    at, kinds = BLOW + GLIMPSE + dice.uniform(0, 4), dice.sample(BLINKS, 5)
    for _ in range(dice.randrange(3, 10)):
        struck.append(fault(at, kinds, (3.0, 12.0, 40.0, 70.0)))
        at += dice.choice((0.0, 0.0, 1.0, 5.0, 20.0))
    names = dice.choice(("ab", "abc", "abc", "abc", "abcd", "abcde"))
    return Plan(seed, names, Policy(), tuple(struck), dice.choice((60.0, 1800.0)), healing=True)


if __name__ == "__main__":
    sys.exit(plays.main(plays.Game(drawn, Blinks), __doc__))
