"""One old page of a database is lost, which etcd only notices when it reads it; or all of it, which it may never."""

from __future__ import annotations

import shutil
from typing import TYPE_CHECKING

import pytest

from eco.core.model import DATABASE, MEMBER
from tests.e2e.patience import eventually
from tests.e2e.recovery import QUICK, destroy, others, power_off, snapshots
from tests.etcd.stored import garble, rot

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from tests.e2e.harness import Fleet, Node

pytestmark = pytest.mark.long

KEYS = [f"old/{n:03}" for n in range(200)]


def written(fleet: Fleet, node: Node) -> None:
    """Have the keys come after the first snapshot, and be in this node's database."""
    fleet.start()
    fleet.healthy(30)
    fleet.expect_panics("panic|fatal|goroutine")
    eventually(lambda: snapshots(fleet), 30, "the first snapshot")
    for key in KEYS:
        node.etcd.put(key, "x" * 200)
    database = node.data / MEMBER / DATABASE
    eventually(lambda: KEYS[-1].encode() in database.read_bytes(), 10, "they are in the database")


def missing_after_a_recovery(fleet: Fleet) -> list[str]:
    fleet.start()
    fleet.healthy(60)
    etcd = fleet.leader().etcd
    return [key for key in KEYS if etcd.get(key) is None]


@pytest.mark.parametrize("harm", [rot, garble])
def test_a_survivors_log_outlives_a_page_of_its_database(
    new_fleet: Callable[..., Fleet], harm: Callable[[Path, bytes], None]
) -> None:
    fleet = new_fleet(extra=QUICK)
    survivor = fleet["a"]
    written(fleet, survivor)
    power_off(fleet.nodes.values())

    destroy(others(fleet, survivor))
    harm(survivor.data / MEMBER / DATABASE, KEYS[50].encode())

    assert missing_after_a_recovery(fleet) == []


def test_no_snapshot_is_stored_of_a_database_that_has_lost_a_page(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK | {"snapshot": {"interval": "2s"}, "maintenance": {"compare-interval": 0}})
    written(fleet, fleet["a"])
    owner = fleet[fleet.leader().status()["backup"]["owner"]]
    eventually(lambda: owner.etcd.get(KEYS[-1]), 10, "the owner has them")

    rot(owner.data / MEMBER / DATABASE, KEYS[50].encode())

    def another_has_taken_over() -> bool:
        leader = fleet.leader()
        leader.etcd.put("new", "x")
        return leader.status()["backup"]["by"] not in {"", owner.name}

    eventually(another_has_taken_over, 60, "another node has taken a snapshot", explain=fleet.picture)
    assert "there is something else" in owner.log.read_text()
    destroy(fleet.nodes.values())
    assert missing_after_a_recovery(fleet) == []


def test_a_snapshot_that_etcd_dies_of_is_founded_from_once(new_fleet: Callable[..., Fleet]) -> None:
    """Sums and pages are right. The older snapshot is all that is left then."""
    fleet = new_fleet("a", extra=QUICK)
    node = fleet["a"]
    written(fleet, node)
    garble(node.data / MEMBER / DATABASE, KEYS[50].encode())
    node.stop()
    assert len(snapshots(fleet)) == 2
    destroy([node])

    assert missing_after_a_recovery(fleet) == KEYS
    assert len(fleet.charters()) == 3


def test_a_founder_without_its_database_does_not_serve_without_what_it_was_restored_with(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet("a", extra=QUICK)
    node = fleet["a"]
    written(fleet, node)
    node.stop()
    destroy([node])
    assert missing_after_a_recovery(fleet) == []
    eventually(lambda: list(fleet.store.rglob("snapshots/00000002/*z-a.json")), 30, "a snapshot of generation 2")
    node.etcd.put("late", "x")
    power_off([node])

    shutil.rmtree((node.data / MEMBER / DATABASE).parent)

    assert missing_after_a_recovery(fleet) == []
    assert node.etcd.get("late") is not None
