"""A peer that cannot ask the store tells what its data holds, and who has the records holds that against them."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from eco.core.model import Holding
from eco.core.sight import Unknown
from eco.core.view import view_of
from tests.core.scenes import bare, mine, says, scene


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
