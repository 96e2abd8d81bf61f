"""`python -m tests.sim.bursts`: short random plays in which a few faults strike within seconds of each other.

The faults and the judge are those of `eco.sim.chaos`, whose plans mostly leave a cluster the time to settle.
"""

from __future__ import annotations

import sys

from msgspec.structs import replace

from eco.sim import chaos
from eco.sim.chaos import GROWN, Chaos, Fault, Plan
from eco.sim.faults import COMMON, MISHAPS
from eco.sim.stage import seeded
from tests.sim import plays

KINDS = (
    *COMMON,
    *(each.__name__ for each in MISHAPS),
    "decimate",
    "decimate",
    "decimate",
    "waylay",
    "refresh",
    "starve",
    "uproot",
    "uproot",
    "uproot",
)
GAPS = (0.0, 0.3, 1.0, 3.0, 8.0, 15.0)
LASTS = (2.0, 12.0, 40.0, 200.0)


def drawn(seed: int) -> Plan:
    """The plan of a seed: the cluster of its long play, and other faults. A slow network widens every window."""
    dice, at = seeded(seed, "burst"), GROWN
    first = "slow_network" if dice.random() < 0.3 else dice.choice(KINDS)
    faults = []
    for kind in (first, *dice.choices(KINDS, k=dice.randint(2, 5))):
        faults.append(Fault(at, kind, dice.randrange(1 << 30), dice.choice(LASTS)))
        at += dice.choice(GAPS)
    return replace(chaos.drawn(seed), faults=tuple(faults), snapshots_every=60.0, healing=True, length=0.0)


GAME = plays.Game(drawn, Chaos)

if __name__ == "__main__":
    sys.exit(plays.main(GAME, __doc__))
