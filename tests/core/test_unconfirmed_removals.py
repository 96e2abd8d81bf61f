"""A removal was committed, and only the leader knew that: the member has ended, and the others still count on it."""

from __future__ import annotations

import pytest

from eco.core.model import Exit, Holding, Stopped
from eco.core.steps import Freeze, Hold, Restore
from eco.core.view import View
from tests.core.scenes import RUNNING, mine, nothing, roster, says, scene, settled

REMOVED = Stopped(Exit.REMOVED)


@pytest.mark.parametrize(("before", "after"), [("ab", "a"), ("abcd", "acd")])
def test_those_that_find_no_quorum_without_it_go_on_from_their_logs(before: str, after: str) -> None:
    """Of two, the leader has forgotten it in a power cut; of four, it was d, whose disk is lost."""
    rosters = (roster(1, before), roster(2, after, confirmed=False))
    all_frozen = {"b": says("b", Holding.HOLDING, frozen=2, expelled=True), "c": says("c", Holding.HOLDING, frozen=2)}
    peers = {name: all_frozen.get(name) or nothing(name) for name in before[1:]}

    first = settled(scene(mine(), peers, rosters=rosters, process=RUNNING)).step
    then = settled(scene(mine(pledge=2), peers, rosters=rosters)).step

    assert isinstance(first, Freeze)
    assert isinstance(then, Restore)
    assert not then.bump


def test_the_removed_member_freezes_its_data_for_them() -> None:
    rosters = (roster(1, "ab"), roster(2, "b", confirmed=False))

    o = scene(mine(), {"b": says("b", Holding.RUNNING)}, rosters=rosters, process=REMOVED)

    assert isinstance(settled(o).step, Freeze)


def test_nobody_freezes_where_the_others_are_a_quorum_of_both_sets() -> None:
    rosters = (roster(1, "abc"), roster(2, "ac", confirmed=False))
    peers = {"b": says("b", Holding.HOLDING, expelled=True), "c": None}

    assert isinstance(settled(scene(mine(), peers, rosters=rosters, process=RUNNING)).step, Hold)


def test_a_removal_that_no_roster_has_announced_does_not_count() -> None:
    """Data that was forced ends the others so."""
    o = scene(mine(), {"b": None, "c": None}, process=REMOVED)

    assert not View(o).expelled


def test_it_is_awaited_by_name_where_it_is_silent() -> None:
    """After `eco leave` its agent ends with its etcd."""
    rosters = (roster(1, "ab"), roster(2, "a", confirmed=False))

    decision = settled(scene(mine(), {"b": None}, rosters=rosters, process=RUNNING))

    assert decision.because == "no quorum serves; awaiting b; to go on without, ask eco recover"
