"""Birth (protocol 8.1): empty nodes become one cluster, and never less or more than that."""

from __future__ import annotations

import resource
import shutil
import sys
from typing import TYPE_CHECKING

import pytest

from eco.etcd import wal
from tests.agent.log import write_log
from tests.agent.world import write
from tests.e2e.patience import eventually, throughout
from tests.e2e.recovery import QUICK, power_off
from tests.etcd.bbolt import File, inline

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.e2e.harness import Fleet, Node


def no_etcd_runs(fleet: Fleet) -> bool:
    return not any(node.etcd_pid() for node in fleet.nodes.values())


def test_three_empty_nodes_become_one_cluster(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet()

    fleet.start()

    fleet.healthy(within=15)
    (charter,) = fleet.charters()
    assert sorted(founder["name"] for founder in charter["founders"]) == ["a", "b", "c"]
    assert charter["number"] == 1
    assert {founder["name"]: founder["member_id"] for founder in charter["founders"]} == fleet.ids()
    assert {node.etcd.standing().cluster_id for node in fleet.nodes.values()} == {charter["cluster_id"]}
    fleet.load().settle()


def test_a_single_node_is_a_cluster(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("a")

    fleet.start()

    fleet.healthy(within=10)
    fleet.load().settle()


def test_five_empty_nodes_become_one_cluster(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("abcde")

    fleet.start()

    fleet.healthy(within=30)
    assert len(fleet.charters()) == 1


def test_a_late_founder_is_waited_for_and_named(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet()

    fleet.start("a", "b")

    fleet["a"].shows("NEWBORN", within=10)
    fleet["a"].says(r"\bc\b", within=5)
    throughout(lambda: no_etcd_runs(fleet), 3, "no etcd runs before the third founder reports")
    assert not fleet.charters()
    fleet.start("c")
    fleet.healthy(within=15)


def test_a_store_that_is_not_shared_is_found_out_before_anything_starts(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("", desired=3)
    for name in "abc":
        store = fleet.directory / f"store-of-{name}"
        store.mkdir()
        fleet.add(name, extra={"snapshot": {"dir": str(store)}})
    fleet.group.publish()

    fleet.start()

    eventually(
        lambda: all(node.status() for node in fleet.nodes.values()), 10, "every agent answers", explain=fleet.picture
    )
    eventually(
        lambda: any("store" in node.because for node in fleet.nodes.values()),
        15,
        "somebody says that the store is not shared",
        explain=fleet.picture,
    )
    throughout(lambda: no_etcd_runs(fleet), 5, "no etcd runs while the store is not shared")
    assert not any((node.data / "member").exists() for node in fleet.nodes.values())


def test_a_second_agent_on_one_data_directory_is_refused(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("a")
    fleet.start()
    fleet.healthy(within=15)
    first, etcd, stamp = fleet["a"], fleet["a"].etcd_pid(), fleet["a"].stamp()
    second = fleet.add("z", listed=False, extra={"etcd": {"data-dir": str(first.data)}})
    fleet.group.tell("z", {"z": second.address}, 1)
    second.supervised = False

    second.start()

    assert second.ended(within=15) != 0
    second.says("lock|another agent|in use", within=0)
    assert (first.etcd_pid(), first.stamp(), first.situation) == (etcd, stamp, "SERVING")


def test_a_founder_whose_first_entries_never_reached_the_disk_is_born_all_the_same(
    new_fleet: Callable[..., Fleet],
) -> None:
    patient = {"election-timeout": "50s", "extra-flags": {"initial-election-tick-advance": "false"}}
    fleet = new_fleet("ab", extra={"etcd": patient})
    fleet.start()
    eventually(lambda: all((node.data / "member/wal").exists() for node in fleet.nodes.values()), 30, "logs are made")
    power_off(fleet.nodes.values())

    file = File()
    file.put_root({b"meta": inline()})
    unused = file.raw()
    for node in fleet.nodes.values():
        log = wal.read(node.data / "member/wal")
        shutil.rmtree(node.data / "member")
        write(node.data / "member/snap/db", unused.ljust(16 << 20, b"\0"))  # as long as etcd 3.6 makes it at once
        write_log(node.data / "member/wal", log.member_id, log.cluster_id, begun=False)
    fleet.extra = QUICK
    for node in fleet.nodes.values():
        fleet.configure(node)
    fleet.start()

    fleet.healthy(within=60)


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux limits another process")
def test_a_birth_that_had_no_room_for_the_log_needs_no_word_but_more_room(new_fleet: Callable[..., Fleet]) -> None:
    """etcd makes its database, and then 64 MB of log."""
    fleet = new_fleet("ab")
    fleet.group.tell("a", {"a": fleet["a"].address}, 3)
    fleet.start()
    for node in fleet.nodes.values():
        assert node.pid is not None
        resource.prlimit(node.pid, resource.RLIMIT_FSIZE, (32 << 20, resource.RLIM_INFINITY))
    fleet.expect_panics("panic|fatal|goroutine")
    fleet.group.publish()
    eventually(lambda: all(map(has_begun_anew, fleet.nodes.values())), 30, "it fails", explain=fleet.picture)

    power_off(fleet.nodes.values())
    fleet.start()

    fleet.healthy(within=60)


def has_begun_anew(node: Node) -> bool:
    return any(entry["step"] == "SetAside" and entry["outcome"].startswith("done") for entry in node.journal())
