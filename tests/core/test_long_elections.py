"""Every voter on record is there, and no quorum comes: an etcd that tells nothing hides one that a person added."""

from __future__ import annotations

from eco.core.decision import Memory
from eco.core.model import Holding
from eco.core.tick import tick
from tests.core.scenes import POLICY, RUNNING, mine, nothing, says, scene, settled


def test_what_has_lasted_for_minutes_is_not_called_an_election() -> None:
    o = scene(mine(), {name: says(name, Holding.RUNNING) for name in "bc"}, process=RUNNING)

    at_first, later = tick(Memory(), o, POLICY), settled(o)

    assert at_first.because.endswith("nobody is missing: it may be an election")
    assert later.because.endswith("no election takes so long: mend what an alarm names, else ask eco recover")


def test_voters_that_are_known_to_be_lost_are_not_said_to_be_awaited() -> None:
    o = scene(mine(), {name: nothing(name) for name in "bc"}, process=RUNNING)

    at_first = tick(Memory(), o, POLICY)

    assert "b (wiped) and c (wiped) will not come back" in at_first.because
    assert at_first.because.endswith("unless a leader turns up in the next seconds")
