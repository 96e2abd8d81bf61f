"""Coming from the original operator: its backups begin a cluster, and are left as they are."""

from __future__ import annotations

import shutil
import subprocess
import sys
from typing import TYPE_CHECKING

import pytest

from tests.e2e.harness import fingerprint
from tests.e2e.patience import eventually
from tests.e2e.plain import PlainEtcd, ports_of
from tests.e2e.processes import etcd_binary
from tests.e2e.recovery import power_off, revive

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from tests.e2e.harness import Fleet

pytestmark = pytest.mark.long

BIRTH = 60


def back_up(etcd: PlainEtcd, store: Path, count: int) -> None:
    """Write this many keys, and store a backup as the original operator does."""
    for number in range(count):
        revision = etcd.etcd.put(f"original/{number}", f"value {number}")
    file = store / f"i-0123456789_{revision:016x}_etcd.backup"
    etcdctl = [str(etcd_binary().with_name("etcdctl")), "--endpoints", ports_of(etcd.address)[0]]
    subprocess.run([*etcdctl, "snapshot", "save", str(file)], check=True, capture_output=True)


def test_empty_nodes_begin_from_the_newest_backup_of_the_original(
    new_fleet: Callable[..., Fleet], tmp_path: Path
) -> None:
    fleet = new_fleet()
    etcd = PlainEtcd("old", fleet.fresh_address(), tmp_path / "old")
    etcd.start()
    etcd.wait()
    back_up(etcd, fleet.store, 20)
    back_up(etcd, fleet.store, 40)
    etcd.end()
    backups = fingerprint(fleet.store)

    fleet.start()
    fleet.healthy(BIRTH)

    (charter,) = fleet.charters()
    assert (charter["number"], charter["origin"]) == (1, "a snapshot")
    for node in fleet.nodes.values():
        assert len(node.etcd.everything("original/")) == 40
    assert backups.items() <= fingerprint(fleet.store).items()
    fleet.load().settle()


def test_backups_of_the_original_that_are_all_corrupt_are_no_reason_to_begin_empty(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet()
    (fleet.store / f"i-0123456789_{7:016x}_etcd.backup").write_bytes(b"no database" * 1000)

    fleet.start()

    fleet["a"].explains("snapshot|backup", BIRTH)
    assert not any(node.etcd_pid() for node in fleet.nodes.values())
    assert fleet.charters() == []


@pytest.mark.parametrize("tool", ["eco", "etcdutl"])
def test_a_backup_that_is_restored_on_every_node_makes_one_cluster(
    new_fleet: Callable[..., Fleet], tmp_path: Path, tool: str
) -> None:
    fleet = new_fleet()
    etcd = PlainEtcd("old", fleet.fresh_address(), tmp_path / "old")
    etcd.start()
    etcd.wait()
    back_up(etcd, fleet.store, 20)
    etcd.end()
    a, *others = nodes = list(fleet.nodes.values())
    (backup,) = fleet.store.glob("*.backup")
    for node in nodes:
        ours = [sys.executable, "-P", "-m", "eco.cli", "snapshot", "restore", "--newest", "--config", str(node.config)]
        ours += ["--name", node.name, "--peer-url", node.url(2380), "--to"]
        theirs = [str(etcd_binary().with_name("etcdutl")), "snapshot", "restore", str(backup), "--data-dir"]
        subprocess.run([*(ours if tool == "eco" else theirs), str(node.data)], check=True, capture_output=True)

    fleet.start()

    eventually(lambda: all("keep that of one node" in node.because for node in nodes), BIRTH, "all say what to do")
    power_off(others)
    for node in others:
        shutil.rmtree(node.data)
    revive(others)
    fleet.healthy(2 * BIRTH)
    assert len(a.etcd.everything("original/")) == 20
