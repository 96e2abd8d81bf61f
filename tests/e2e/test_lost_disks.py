"""Disks that come back empty or damaged: the member is replaced, never restarted under its old id."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from eco import clock
from tests.e2e.patience import eventually
from tests.e2e.recovery import STRENGTH, replaced
from tests.e2e.test_new_settings import ELECTION

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from tests.e2e.harness import Fleet, Node

NOTICED = 5.0
"""Seconds within which it is told."""
PURGE = 30.0
"""Seconds between etcd's looks for old files, from its start on (`purgeFileInterval` in etcdserver/server.go)."""


def test_a_wiped_follower_joins_as_a_new_member_row15(trio: Fleet) -> None:
    node, ids = trio.followers()[0], trio.ids()
    since = trio.ledger.flowing()
    node.kill_both(stay_down=True)

    node.wipe()
    node.revive()

    replaced(trio, node, ids)
    assert trio.ledger.failures(since, except_through=(node.address,)) == []


def test_a_wiped_leader_joins_as_a_new_member_row15(trio: Fleet) -> None:
    node, ids = trio.leader(), trio.ids()
    trio.ledger.flowing()
    node.kill_both(stay_down=True)

    node.wipe()
    node.revive()

    replaced(trio, node, ids)


def test_a_stamp_without_its_data_never_starts_under_the_old_id_row15(trio: Fleet) -> None:
    node, ids = trio.followers()[0], trio.ids()
    trio.ledger.flowing()
    node.kill_both(stay_down=True)

    node.wipe_member()
    node.revive()

    replaced(trio, node, ids)


def test_data_deleted_under_a_running_member_is_replaced_after_its_death_row15(trio: Fleet) -> None:
    node, ids = trio.followers()[0], trio.ids()
    trio.ledger.flowing()

    node.wipe_member()
    node.kill_etcd()

    replaced(trio, node, ids)


def is_between_purges(node: Node) -> bool:
    """etcd dies of a look for old files that comes before its agent has made their directories again."""
    age = clock.now() - float(json.loads((node.data / "eco" / "etcd.pid").read_text())["since"])
    return 3 < age % PURGE < PURGE - 3


def test_data_deleted_under_every_running_etcd_is_told_and_comes_back_without_a_gap_row15(trio: Fleet) -> None:
    """Each of them holds everything until it dies, and all die at nearly the same write."""
    ids, founded, since = trio.ids(), trio.founded(), trio.ledger.flowing()
    eventually(lambda: all(map(is_between_purges, trio.nodes.values())), PURGE, "no etcd is about to look")

    for node in trio.nodes.values():
        node.wipe()

    told = lambda: all("was deleted under my etcd" in str(node.status()["alarms"]) for node in trio.nodes.values())  # noqa: E731
    eventually(told, NOTICED, "every node tells of it", explain=trio.picture)
    eventually(lambda: not {*ids.values()} & {*trio.ids().values()}, STRENGTH, "all are new", explain=trio.picture)
    trio.healthy(within=STRENGTH)
    assert all((node.data / "member" / "wal").is_dir() for node in trio.nodes.values())
    assert trio.founded() == founded, "nothing had to be restored"
    trio.ledger.flowing()
    assert trio.ledger.longest_gap(since) < ELECTION


def test_the_only_survivor_comes_back_with_all_that_its_etcd_held_of_deleted_data(trio: Fleet) -> None:
    survivor, behind, other = trio.leader(), *trio.followers()
    founded = trio.founded()
    behind.kill_both(stay_down=True)  # nobody is replaced while another is missing
    trio.ledger.flowing()
    eventually(lambda: is_between_purges(survivor), PURGE, "its etcd is not about to look")
    survivor.wipe_member()
    eventually(lambda: "deleted under" in str(survivor.status()["alarms"]), NOTICED, "it tells of it")
    trio.ledger.flowing()

    other.kill_both(stay_down=True)
    for node in (behind, other):
        node.wipe()
        node.revive()

    trio.healthy(within=2 * STRENGTH)
    trio.ledger.flowing()
    assert trio.founded() != founded
    assert trio.judge() == (), "it led, and so had applied all that was acknowledged"


def damage(file: Path, offset: int, length: int) -> None:
    """Invert some bytes in place."""
    with file.open("r+b") as raw:
        raw.seek(offset)
        bytes_there = raw.read(length)
        raw.seek(offset)
        raw.write(bytes(255 - byte for byte in bytes_there))


def a_database_header(node: Node) -> None:
    page = 4096
    damage(node.data / "member" / "snap" / "db", 0, 2 * page)


def a_log_entry(node: Node) -> None:
    first = min((node.data / "member" / "wal").glob("*.wal"))
    damage(first, 4000, 16)


def check_damage(fleet: Fleet, harm: Callable[[Node], None]) -> None:
    node, ids = fleet.followers()[0], fleet.ids()
    since = fleet.ledger.flowing()
    fleet.expect_panics("panic|fatal|goroutine")
    node.kill_both(stay_down=True)

    harm(node)
    node.revive()

    replaced(fleet, node, ids)
    assert any((node.data / "eco" / "old").iterdir()), "the damaged data is kept"
    assert fleet.ledger.failures(since, except_through=(node.address,)) == []


def test_a_damaged_database_is_set_aside_and_its_member_replaced_row11(trio: Fleet) -> None:
    check_damage(trio, a_database_header)


def test_a_damaged_log_is_set_aside_and_its_member_replaced_row12(trio: Fleet) -> None:
    check_damage(trio, a_log_entry)
