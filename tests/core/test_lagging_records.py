"""What a member's data says of the voters, held against the records."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from eco.core.model import Holding
from eco.core.sight import Unknown
from eco.core.view import view_of
from tests.core.scenes import bare, mine, roster, says, scene, url


@pytest.mark.parametrize(
    ("field", "member", "lags"),
    [
        ("dropped", "mc", True),
        ("dropped", "a learner", False),
        ("removing", "mc", True),
        ("removing", "a learner", False),
        ("promoting", "a learner", True),
        ("promoting", "mc", False),
    ],
)
def test_the_records_lag_where_a_peers_data_changes_the_voters(field: str, member: str, *, lags: bool) -> None:
    report = replace(says("b", Holding.HOLDING), **{field: (member,)})

    assert view_of(scene(bare(), {"b": report, "c": None})).records_lag is lags


def test_without_the_store_every_removal_is_told() -> None:
    assert view_of(scene(mine(removed=("mc",)), {}, registry=Unknown("away"))).dropped == ("mc",)


@pytest.mark.parametrize(("voters", "lags"), [("abd", True), ("abc", False), ("abcd", False), ("ab", False)])
def test_two_changes_of_which_each_has_a_roster_have_none_together(voters: str, *, lags: bool) -> None:
    """The logs of a and c would share a voter with every quorum on record; b and d are one of a, b and d."""
    rosters = (roster(1, "abcd", confirmed=False), roster(2, "ab", confirmed=False))
    disk = mine(peer_urls={f"m{name}": (url(name),) for name in voters})
    without_the_store = says("b", Holding.HOLDING, voters=tuple(disk.peer_urls))

    assert view_of(scene(disk, {}, rosters=rosters)).records_lag is lags
    assert view_of(scene(bare(), {"b": without_the_store}, rosters=rosters)).records_lag is lags


def test_a_removal_that_is_only_logged_does_not_hide_the_voters_before_it() -> None:
    """It may never be committed."""
    rosters = (roster(1, "abcd", confirmed=False), roster(2, "ab", confirmed=False))
    disk = mine(peer_urls={f"m{name}": (url(name),) for name in "abd"}, removing=("md",))

    assert view_of(scene(disk, {}, rosters=rosters)).records_lag


def test_a_member_that_has_ended_as_removed_tells_so_although_its_log_never_got_the_entry() -> None:
    disk = mine(stamp=replace(mine().stamp, ended_as_removed=True))

    assert view_of(scene(disk, {})).off_record
    assert not view_of(scene(mine(), {})).off_record


def test_a_learner_tells_of_its_own_promotion_by_hand() -> None:
    """Nobody asks who votes by a member that is no voter on record, unless it says that it is off the record."""
    disk = mine(member_id="md", stamp=replace(mine().stamp, member_id="md", incarnation="id"))

    assert view_of(scene(replace(disk, promoting=("md",)), {})).off_record
    assert not view_of(scene(disk, {})).off_record
