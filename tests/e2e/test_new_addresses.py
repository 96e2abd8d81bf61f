"""Members whose addresses change keep their data, their ids and their cluster (row 41)."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.e2e.patience import CROWDED, eventually
from tests.e2e.recovery import power_off, revive

if TYPE_CHECKING:
    from tests.e2e.harness import Fleet

pytestmark = pytest.mark.long


def test_members_whose_addresses_change_one_at_a_time_stay_members_row41(trio: Fleet) -> None:
    ids, since = trio.ids(), trio.ledger.flowing()
    order = [*trio.followers(), trio.leader()]

    for node in order:
        node.kill_both(stay_down=True)
        trio.readdress(node.name)
        node.revive()
        trio.healthy(within=60)
        trio.ledger.flowing()

    assert trio.ids() == ids
    assert {member.peer_url for member in trio.members()} == {node.url(2380) for node in trio.nodes.values()}
    assert trio.ledger.longest_gap(since) < 3 * CROWDED


def test_two_members_that_come_back_at_each_others_address_stay_members_row41(trio: Fleet) -> None:
    ids, (one, other) = trio.ids(), trio.followers()
    trio.ledger.flowing()

    power_off([one, other])
    one.address, other.address = other.address, one.address
    trio.group.entries.update({one.name: one.address, other.name: other.address})
    trio.group.publish()
    revive([one, other])

    at_home = {node.name: node.url(2380) for node in trio.nodes.values()}
    trio.healthy(within=120)
    eventually(lambda: {member.name: member.peer_url for member in trio.members()} == at_home, 60, "all are at home")
    trio.ledger.flowing()
    assert trio.ids() == ids
