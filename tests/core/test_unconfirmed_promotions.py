"""A promotion was committed, and the member has not heard of it: the others count on a vote that it may refuse."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from eco.core.model import Holding
from eco.core.steps import Freeze, Hold, Restore
from tests.core.scenes import RUNNING, mine, nothing, roster, says, scene, settled, url

if TYPE_CHECKING:
    from eco.core.model import Disk, Report

ROSTERS = (roster(1, "bcd"), roster(2, "abcd", confirmed=False))
"""This node, a, is the one that is promoted, and d was the leader."""
THREE, FOUR = ("mb", "mc", "md"), ("ma", "mb", "mc", "md")


def unaware(pledge: int = 0) -> Disk:
    return mine((2, 51), pledge=pledge, peer_urls={f"m{name}": (url(name),) for name in "bcd"})


def others(holding: Holding = Holding.RUNNING, **told: Any) -> dict[str, Report | None]:
    return {"b": says("b", holding, **told), "c": says("c", holding, **told), "d": nothing("d")}


def test_the_cluster_goes_on_from_its_log_where_the_leader_is_lost() -> None:
    first = settled(scene(unaware(), others(voters=FOUR), rosters=ROSTERS, process=RUNNING)).step
    then = settled(scene(unaware(2), others(Holding.HOLDING, voters=FOUR, frozen=2), rosters=ROSTERS)).step

    assert isinstance(first, Freeze)
    assert isinstance(then, Restore)
    assert not then.bump


def test_those_who_have_heard_freeze_for_one_whose_etcd_says_that_it_is_a_learner() -> None:
    disk = mine(peer_urls={f"m{name}": (url(name),) for name in "abcd"})
    peers = others(voters=FOUR) | {"b": says("b", Holding.RUNNING, is_learner=True)}
    rosters = (roster(1, "acd"), roster(2, "abcd", confirmed=False))

    assert isinstance(settled(scene(disk, peers, rosters=rosters, process=RUNNING)).step, Freeze)


@pytest.mark.parametrize(
    "peers",
    [
        pytest.param(others(voters=THREE), id="nobody has heard of it"),
        pytest.param(others(voters=FOUR) | {"c": None}, id="a voter is silent"),
        pytest.param(others(voters=FOUR) | {"d": says("d", Holding.RUNNING, voters=FOUR)}, id="nobody is lost"),
    ],
)
def test_nobody_freezes_where_an_election_may_come(peers: dict[str, Report | None]) -> None:
    assert isinstance(settled(scene(unaware(), peers, rosters=ROSTERS, process=RUNNING)).step, Hold)


def test_the_only_voter_of_before_is_elected_once_the_two_hear_each_other() -> None:
    disk, rosters = mine(peer_urls={"mb": (url("b"),)}), (roster(1, "b"), roster(2, "ab", confirmed=False))
    peers = {"b": says("b", Holding.RUNNING, voters=("ma", "mb"))}

    assert isinstance(settled(scene(disk, peers, rosters=rosters, process=RUNNING)).step, Hold)
