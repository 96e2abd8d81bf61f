"""Data of etcd that lies one level off `member/` holds the first generation back, and no later one."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from eco.core.model import Snapshot
from eco.core.steps import Found, Hold, Restore
from tests.core.scenes import bare, nothing, scene, settled

PLACE = "/var/lib/etcd/default/member"
BACKUP = Snapshot("a_0000000000000028_etcd.backup", 40, stored_size=1)


@pytest.mark.parametrize("snapshots", [(), (BACKUP,)])
@pytest.mark.parametrize("holder", ["a", "b"])
def test_no_first_generation_is_founded_beside_it(holder: str, snapshots: tuple[Snapshot, ...]) -> None:
    disk = replace(bare(), misplaced=PLACE if holder == "a" else "")
    b = nothing("b", misplaced=PLACE if holder == "b" else "")
    without = settled(scene(bare(), {"b": nothing("b")}, charters=(), snapshots=snapshots)).step
    assert isinstance(without, Found | Restore)

    step = settled(scene(disk, {"b": b}, charters=(), snapshots=snapshots)).step

    assert isinstance(step, Hold)
    assert step.because.startswith(f"{holder} has etcd's data in {PLACE}")


def test_a_cluster_that_has_a_charter_is_recovered_beside_it() -> None:
    snapshot = Snapshot("s5", 40, 1, 1, 50, 2, raw_sha256="x")
    peers = {"b": nothing("b", misplaced=PLACE), "c": nothing("c")}

    step = settled(scene(replace(bare(), misplaced=PLACE), peers, snapshots=(snapshot,))).step

    assert isinstance(step, Restore)
