"""Databases that are rewritten without their free room, under load: nobody waits for it."""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING

import pytest

from tests.e2e.harness import merged
from tests.e2e.patience import eventually
from tests.e2e.processes import etcd_binary
from tests.e2e.recovery import QUICK, power_off
from tests.e2e.test_etcd_alarms import MEGABYTE, member_size
from tests.e2e.test_new_settings import ALL_IN_TURN, ELECTION

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from tests.e2e.harness import Fleet

pytestmark = pytest.mark.long

LARGE, SMALL = 60 << 20, 24 << 20


def test_databases_are_rewritten_one_after_the_other_and_no_client_waits(trio: Fleet) -> None:
    ids, first = trio.ids(), trio.leader()
    for number in range(70):
        first.etcd.put(f"large/{number % 3}", MEGABYTE)
    first.etcd.call("kv/compaction", {"revision": str(first.etcd.standing().revision), "physical": True}, 20)
    assert all(member_size(node) > LARGE for node in trio.nodes.values())
    since = trio.ledger.flowing()

    order: list[str] = []
    for node in trio.nodes.values():
        node.ask("defragment")

    def all_are_small() -> bool:
        small = (name for name, node in trio.nodes.items() if node.is_serving() and member_size(node) < SMALL)
        order.extend(name for name in small if name not in order)
        return len(order) == len(trio.nodes)

    eventually(all_are_small, ALL_IN_TURN, "every database is small", explain=trio.picture)
    trio.healthy(within=20)
    trio.ledger.flowing()
    ended = sorted(put.ended - put.begun for put in trio.ledger.book.puts if put.begun > since)
    gap = max(late.ended - early.ended for early, late in pairwise(trio.ledger.book.puts) if early.ended > since)
    slow = ended[len(ended) * 99 // 100]
    trio.timeline.note(f"longest gap {gap:.3f} s, 99 % of {len(ended)} writes within {slow:.3f} s")
    assert order[-1] == first.name
    assert gap < ELECTION
    assert trio.ids() == ids


def test_a_rewrite_is_given_up_when_the_quorum_needs_its_member(
    new_fleet: Callable[..., Fleet], tmp_path: Path
) -> None:
    (tmp_path / "etcd").symlink_to(etcd_binary())
    (tmp_path / "etcdutl").write_text("#!/bin/sh\nexec sleep 600\n")  # as on a large database
    (tmp_path / "etcdutl").chmod(0o755)
    fleet = new_fleet(extra=merged(QUICK, {"etcd": {"binary": str(tmp_path / "etcd")}})).born()
    busy, lost = fleet.followers()
    busy.ask("defragment")
    eventually(lambda: busy.status()["rewriting"], 60, "its database is being rewritten", explain=fleet.picture)

    power_off([lost])

    busy.serves(within=30)
    assert not busy.status()["rewriting"]
    fleet.ledger.flowing()
    lost.revive()
    fleet.healthy(60)
