"""Every voter on record is there, and no quorum comes: an etcd that tells nothing hides one that a person added."""

from __future__ import annotations

from eco.core.decision import Memory
from eco.core.model import Holding
from eco.core.tick import tick
from tests.core.scenes import POLICY, RUNNING, mine, says, scene, settled


def test_what_has_lasted_for_minutes_is_not_called_an_election() -> None:
    o = scene(mine(), {name: says(name, Holding.RUNNING) for name in "bc"}, process=RUNNING)

    at_first, later = tick(Memory(), o, POLICY), settled(o)

    assert at_first.because.endswith("nobody is missing: it may be an election")
    assert later.because.endswith("no election takes so long: mend what an alarm names, else ask eco recover")
