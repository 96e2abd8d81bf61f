"""Whole-cluster power loss is a normal start (protocol 8.8): from their own disks, registry or not."""

from __future__ import annotations

import os
import time
from typing import TYPE_CHECKING

import pytest

from eco.etcd import bolt, wal
from tests.e2e.patience import eventually, throughout
from tests.e2e.recovery import power_off

if TYPE_CHECKING:
    from tests.e2e.harness import Fleet, Node


def test_all_nodes_killed_at_once_start_again_from_their_disks_row5(trio: Fleet) -> None:
    ids, charters = trio.ids(), trio.charters()
    trio.ledger.flowing()
    power_off(trio.nodes.values())
    off = time.monotonic()

    trio.start()

    trio.ledger.resumed(off, within=10)
    trio.healthy(within=15)
    assert trio.ids() == ids
    assert trio.charters() == charters


def test_a_cold_start_does_not_need_the_registry_row5(trio: Fleet) -> None:
    ids = trio.ids()
    trio.ledger.flowing()
    power_off(trio.nodes.values())
    off = time.monotonic()
    trio.lose_store()

    trio.start()

    trio.ledger.resumed(off, within=10)
    trio.ledger.flowing()
    trio.find_store()
    trio.healthy(within=15)
    assert trio.ids() == ids


def test_a_lone_survivor_waits_and_a_second_one_is_enough_row5(trio: Fleet) -> None:
    ids = trio.ids()
    trio.ledger.flowing()
    power_off(trio.nodes.values())
    off = time.monotonic()

    trio.start("a")
    trio["a"].shows("WAITING_FOR_QUORUM", within=15)
    throughout(lambda: not trio["a"].is_serving(), 4, "one of three does not serve alone")
    trio.start("b")
    trio.ledger.resumed(off, within=10)
    trio.start("c")

    trio.healthy(within=15)
    assert trio.ids() == ids
    assert len(trio.charters()) == 1


def lose_the_tail(fleet: Fleet, node: Node) -> None:
    """The node loses power, and its log what came last; its database has that already."""
    member = node.data / "member"
    log, end = wal.read_to_end(member / "wal")
    assert end is not None
    eventually(lambda: node.etcd.standing().applied_index > log.last_index, 10, "it has applied more")
    fleet.ledger.flowing()
    node.kill_both(stay_down=True)
    with end.segment.open("r+b") as file:
        size = file.seek(0, os.SEEK_END)
        file.truncate(end.offset)
        file.truncate(size)
    assert bolt.read(member / "snap" / "db").consistent_index > log.last_index


@pytest.mark.long
def test_a_follower_whose_disk_has_lied_elects_nobody_who_lacks_what_it_has_lost(trio: Fleet) -> None:
    """A power cut during a slow sync leaves the same files; but these writes were acknowledged on its word."""
    lying, behind = trio.followers()
    behind.kill_both(stay_down=True)
    trio.ledger.flowing()
    lose_the_tail(trio, lying)
    power_off(trio.nodes.values())

    trio.start(lying.name, behind.name)

    throughout(lambda: not behind.is_serving() and not lying.is_serving(), 15, "they await who has everything")
    trio.start()
    trio.healthy(within=60)


def test_a_voter_that_has_lost_a_sector_inside_a_value_elects_nobody_who_lacks_what_came_behind(trio: Fleet) -> None:
    """Every frame of its log is in its place. Its etcd would take that record for a torn one, and drop the rest."""
    harmed, behind = trio.followers()
    behind.kill_both(stay_down=True)
    keys = [f"key/{number:02}" for number in range(30)]
    for key in keys:
        harmed.etcd.put(key, "v" * 2000)
    power_off(trio.nodes.values())
    with wal.segments(harmed.data / "member" / "wal")[-1].open("r+b") as log:
        log.seek((log.read().index(b"key/00") // 512 + 2) * 512)
        log.write(bytes(512))

    trio.start(harmed.name, behind.name)

    throughout(lambda: not behind.is_serving() and not harmed.is_serving(), 10, "they await who has everything")
    trio.start()
    trio.healthy(within=60)
    assert sorted(behind.etcd.everything("key/")) == keys
