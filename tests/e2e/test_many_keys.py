"""A database of very many keys: etcd answers nothing until it has built its index of them."""

from __future__ import annotations

import time
from base64 import b64encode
from typing import TYPE_CHECKING

import pytest

from eco.core.view import GROWTH
from eco.etcd.pids import footprint
from tests.e2e.patience import eventually, throughout
from tests.e2e.test_stray_entries import LEARNER_PATIENCE

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.e2e.harness import Fleet, Node

pytestmark = pytest.mark.long

BATCHES, BATCH = 200, 4000
FLAGS = {"max-txn-ops": BATCH, "snapshot-count": 20, "snapshot-catchup-entries": 2}


def fill(node: Node) -> None:
    for batch in range(BATCHES):
        keys = (b64encode(f"{number}/{batch}".encode()).decode() for number in range(BATCH))
        node.etcd.call("kv/txn", {"success": [{"request_put": {"key": key}} for key in keys]})


def at_once(condition: Callable[[], bool], what: str) -> None:
    """Not a moment later: etcd is at work."""
    end = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < end, what


def test_a_learner_that_is_long_in_reading_its_database_is_not_removed(new_fleet: Callable[..., Fleet]) -> None:
    """It is let run in short turns, so that a second's work takes as long as that of many millions of keys."""
    fleet = new_fleet("a", extra={"etcd": {"extra-flags": FLAGS, "env": {"GOMAXPROCS": "1"}}})
    fleet.start()
    fleet.healthy(30)
    fill(fleet["a"])
    b = fleet.add("b")
    fleet.group.desired = 2
    fleet.group.publish()
    b.revive()
    pid, database = eventually(b.etcd_pid, 60, "b joins"), b.data / "member/snap/db"
    at_once(lambda: database.exists() and database.stat().st_size > BATCHES * BATCH * 30, "it is sent the database")
    b.pause_etcd()
    (learner,) = (member for member in fleet["a"].etcd.members() if member.is_learner)

    for _ in range(3):
        enough = footprint(pid) + GROWTH
        b.resume_etcd(pid)
        at_once(lambda enough=enough: footprint(pid) >= enough, "it reads on")  # type: ignore[misc]
        b.pause_etcd()
        throughout(lambda: learner in fleet["a"].etcd.members(), LEARNER_PATIENCE / 2, "it stays a learner")
    b.resume_etcd(pid)

    assert learner.id in {member.id for member in fleet.healthy(60)}
