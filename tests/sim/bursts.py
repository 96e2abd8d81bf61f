"""`python -m tests.sim.bursts`: short random plays in which a few faults strike within seconds of each other.

The faults and the judge are those of `eco.sim.chaos`, whose plans mostly leave a cluster the time to settle.
"""

from __future__ import annotations

import sys

from msgspec.structs import replace

from eco.sim import chaos
from eco.sim.chaos import GROWN, Chaos, Fault, Plan
from eco.sim.faults import CLIMATES, COMMON, MISHAPS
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
    "cover",
    "cover",
)
GAPS = (0.0, 0.3, 1.0, 3.0, 8.0, 15.0)
LASTS = (2.0, 12.0, 40.0, 200.0)
SNAPSHOTS = (60.0, 60.0, 60.0, 300.0, 0.0)
"""Seconds between two; 0 for none."""


def drawn(seed: int) -> Plan:
    """The plan of a seed: the cluster of its long play, and other faults. A slow network widens every window."""
    dice, at = seeded(seed, "burst"), GROWN
    first = "slow_network" if dice.random() < 0.3 else dice.choice(KINDS)
    faults = []
    for kind in (first, *dice.choices(KINDS, k=dice.randint(2, 5))):
        faults.append(Fault(at, kind, dice.randrange(1 << 30), dice.choice(LASTS)))
        at += dice.choice(GAPS)
    long, every = chaos.drawn(seed), dice.choice(SNAPSHOTS)
    return replace(
        long,
        policy=long.policy if every else replace(long.policy, final_patience=0.0),
        habits=(*long.habits, *(Fault(0.0, each.__name__, 0, 0.0) for each in CLIMATES if dice.random() < 0.4)),
        faults=tuple(faults),
        snapshots_every=every,
        healing=True,
        length=0.0,
    )


GAME = plays.Game(drawn, Chaos)

if __name__ == "__main__":
    sys.exit(plays.main(GAME, __doc__))
