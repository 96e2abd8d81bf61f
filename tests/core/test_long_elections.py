"""Every voter on record is there, and no quorum comes: an etcd that tells nothing hides one that a person added."""

from __future__ import annotations

from msgspec.structs import replace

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
    assert at_first.because.endswith("unless a leader turns up after all")


def test_the_losses_of_an_earlier_generation_are_not_told_of_mine_where_the_store_was_rolled_back() -> None:
    stamp = replace(mine().stamp, generation=2, cluster_id="c2")
    joined = {name: says(name, Holding.RUNNING, generation=2, cluster_id="c2") for name in "de"}
    o = scene(mine(stamp=stamp, cluster_id="c2"), {**joined, "b": None, "c": None}, gone=("b", "c"), process=RUNNING)

    at_first = tick(Memory(), o, POLICY)

    assert "lost for good" not in at_first.because
    assert "the registry has lost the charter of generation 2" in at_first.because
