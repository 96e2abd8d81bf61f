"""Snapshots of a running cluster: taken by one node for all, in rhythm, and one last time when all stop.

What is judged is what lies in the store: the manifests, which are written when everything was verified.
"""

from __future__ import annotations

import json
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from datetime import datetime
from itertools import pairwise
from typing import TYPE_CHECKING, Any

import pytest

from tests.e2e.gateway import NoAnswerError
from tests.e2e.harness import UNSAVED_EXIT
from tests.e2e.patience import eventually, throughout
from tests.e2e.processes import etcd_binary
from tests.e2e.recovery import QUICK, append_alone, check_no_loss, destroy, newest, others, recovered, revive, snapshots

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from tests.e2e.harness import Fleet, Node

FINAL = 40
"""Seconds in which a whole group stops, the final snapshot included."""


def manifests(fleet: Fleet, generation: int = 1) -> list[dict[str, Any]]:
    """The verified snapshots of a generation, in the order in which they were taken."""
    found: list[dict[str, Any]] = []
    for file in fleet.store.glob(f"**/snapshots/{generation:08}/*.json"):
        with suppress(FileNotFoundError):  # it may be deleted at this very moment
            found.append(json.loads(file.read_text()))
    return sorted(found, key=lambda one: str(one["taken_at"]))


def every(seconds: int, **more: object) -> dict[str, Any]:
    return {"snapshot": {"interval": f"{seconds}s", "ttl": "1h", **more}}


def some(fleet: Fleet, count: int, within: float = 20) -> list[dict[str, Any]]:
    eventually(lambda: len(manifests(fleet)) >= count, within, f"{count} snapshots", explain=fleet.picture)
    return manifests(fleet)


def stop_all(fleet: Fleet) -> None:
    """SIGTERM to every agent at the same moment, under load to the very end."""
    for node in fleet.nodes.values():
        node.terminate()
    for node in fleet.nodes.values():
        assert node.ended(FINAL) == 0


# ---------------------------------------------------------------- the final one


def finals(nodes: Iterable[Node]) -> list[dict[str, str]]:
    """What these have logged of final snapshots."""
    lines = (line for node in nodes for line in node.log.read_text().splitlines())
    return [json.loads(line) for line in lines if '"snapshot.final"' in line]


@pytest.mark.parametrize("names", ["a", "abc"])
def test_the_final_snapshot_holds_every_acknowledged_write(new_fleet: Callable[..., Fleet], names: str) -> None:
    fleet = new_fleet(names).born()
    (first,) = some(fleet, 1)
    assert first["revision"] < 10_000

    stop_all(fleet)
    fleet.ledger.stop()

    acknowledged = [put.revision for put in fleet.ledger.book.puts]
    assert len(acknowledged) > 100
    final = manifests(fleet)[-1]
    assert final["revision"] >= max(acknowledged), "nothing that was acknowledged is missing"
    assert final["consistent_index"] > first["consistent_index"]
    assert {line["level"] for line in finals(fleet.nodes.values())} == {"info"}
    assert any(
        line["outcome"].startswith("the final snapshot: snapshots/")
        for node in fleet.nodes.values()
        for line in node.journal()
    )


def test_the_final_snapshot_of_a_frozen_survivor_is_a_warning(new_fleet: Callable[..., Fleet]) -> None:
    """One without is a person's proof that nothing is lost. Something on b's port holds the recovery back."""
    fleet = new_fleet(extra=QUICK)
    a, b, survivor = fleet.nodes.values()
    fleet.start()
    fleet.healthy(60)
    destroy([a, b])

    with socket.create_server((b.address, 2379)):
        revive([a, b])
        survivor.says("something answers on an etcd port of b", within=60)
        survivor.terminate()
        assert survivor.ended(90) == 0

    (line,) = finals([survivor])
    assert line["level"] == "warning"
    assert "what only a and b held is not in it" in line["msg"]


def test_so_is_that_of_a_survivor_that_has_not_frozen(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK)
    a, b, survivor = fleet.nodes.values()
    fleet.start()
    fleet.healthy(60)
    destroy([a, b])

    survivor.terminate()
    assert survivor.ended(90) == 0

    (line,) = finals([survivor])
    assert line["level"] == "warning"
    assert "held is not in it" in line["msg"]


@pytest.mark.long
def test_five_that_are_watched_and_all_stopped_leave_a_final_snapshot(new_fleet: Callable[..., Fleet]) -> None:
    """Each etcd waits seven seconds for its watchers, so that the last nodes stop side by side."""
    fleet, etcdctl = new_fleet("abcde"), str(etcd_binary().with_name("etcdctl"))
    fleet.start()
    fleet.healthy(60)
    eventually(lambda: snapshots(fleet), 30, "the first snapshot")

    with ExitStack() as watching:
        for node in fleet.nodes.values():
            argv = [etcdctl, f"--endpoints={node.url(2379)}", "watch", "--rev=1", "last"]
            watcher = watching.enter_context(subprocess.Popen(argv, stdout=subprocess.PIPE))
            watching.callback(watcher.kill)
            node.etcd.put("last", node.name)
            assert watcher.stdout is not None
            assert watcher.stdout.readline() == b"PUT\n"
        for node in fleet.nodes.values():
            node.terminate()
        assert [node.ended(90) for node in fleet.nodes.values()] == [0] * 5
    assert {line["level"] for line in finals(fleet.nodes.values())} == {"info"}
    destroy(fleet.nodes.values())
    fleet.start()

    fleet.healthy(90)
    assert fleet.leader().etcd.get("last")


@pytest.mark.long
def test_all_that_stop_while_the_leader_alone_lacks_the_store_lose_nothing(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet()
    for node in fleet.nodes.values():
        (node.home / "share").symlink_to(fleet.store)
        node.extra = {"snapshot": {"dir": str(node.home / "share")}}
        fleet.configure(node)
    last, (_, cluster_id) = fleet.born().leader(), newest(fleet)
    some(fleet, 1)
    share = last.home / "share"
    share.unlink()
    share.touch()
    eventually(lambda: last.status().get("unable"), 30, "the leader tells that it lacks the store", explain=last.shown)
    fleet.ledger.flowing()

    followers = others(fleet, last)
    for node in followers:  # else the leader may hand over, and be the first to stop
        node.terminate()
    eventually(lambda: any(node.pid is None for node in followers), FINAL, "one has stopped", explain=fleet.picture)
    last.terminate()
    for node in fleet.nodes.values():
        node.ended(90)
    since = destroy(fleet.nodes.values())
    share.unlink()
    share.symlink_to(fleet.store)
    fleet.start()

    charter = recovered(fleet, since, 2)
    assert not charter["source"].endswith(f"-{last.name}.db.zst")
    check_no_loss(fleet, charter, cluster_id)


@pytest.mark.long
def test_the_last_one_that_stops_without_a_quorum_saves_its_whole_log(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    last, (_, cluster_id) = fleet.leader(), newest(fleet)
    append_alone(fleet, last)
    with suppress(NoAnswerError):
        last.etcd.put("tail", "logged", timeout=1.0)
    destroy(others(fleet, last))

    assert last.stop(90) == 0
    since = destroy([last])
    fleet.start()

    charter = recovered(fleet, since, 2)
    assert charter["origin"] == "a snapshot"
    assert fleet.leader().etcd.get("tail")
    assert charter["loss"]["unsure"] > 0, "nobody knows whether that was committed"
    check_no_loss(fleet, charter, cluster_id)


def test_a_stop_of_one_takes_no_final_snapshot_and_does_not_wait(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet().born()
    before = len(some(fleet, 1))

    assert fleet.leader().stop(10) == 0

    assert len(manifests(fleet)) == before


def test_a_store_that_is_away_keeps_nobody_from_stopping(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("a").born()
    some(fleet, 1)
    fleet.lose_store()

    assert fleet["a"].stop(30) == UNSAVED_EXIT

    assert any(line["outcome"].startswith("the final snapshot: failed") for line in fleet["a"].journal())


def test_without_a_rhythm_nothing_is_taken_but_what_is_asked_for(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("a", extra=every(0)).born()
    answer = fleet["a"].ask("snapshot")
    assert answer["finished"]
    assert [one["revision"] for one in manifests(fleet)] == [answer["snapshot"]["revision"]]

    stop_all(fleet)

    assert len(manifests(fleet)) == 1


# ---------------------------------------------------------------- the rhythm


def test_one_node_takes_them_for_all_and_hands_over_without_a_gap(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=every(3)).born()
    leader = fleet.leader().name
    first = some(fleet, 2)
    owner = first[-1]["by"]
    assert owner != leader

    fleet[owner].kill_both(stay_down=True)
    taken = some(fleet, len(first) + 3, 30)

    times = [datetime.fromisoformat(one["taken_at"]).timestamp() for one in taken]
    gaps = [later - earlier for earlier, later in pairwise(times)]
    assert owner not in {one["by"] for one in taken[-2:]}
    assert min(gaps[1:]) > 1.5, "none was taken twice"
    assert max(gaps) < 12, "nor was one left out for longer than the handover takes"
    assert fleet[leader].status()["backup"]["owner"] not in {"", owner}


def test_when_nothing_changes_that_is_said_and_nothing_is_taken(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=every(2))
    fleet.start()
    fleet.healthy(30)
    some(fleet, 1)

    def checked() -> bool:
        shown = [node.status()["backup"] for node in fleet.nodes.values()]
        return all(one["checked"] is not None and one["age"] > 8 > one["checked"] for one in shown)

    eventually(checked, 60, "everybody says that nothing has changed", explain=fleet.picture)
    settled = len(manifests(fleet))
    throughout(lambda: len(manifests(fleet)) == settled, 6, "a quiet cluster needs no snapshot")

    fleet["a"].etcd.put("news", "x")
    some(fleet, settled + 1)


def test_how_far_one_has_come_is_shown_without_a_look_at_the_cluster(new_fleet: Callable[..., Fleet]) -> None:
    """A look keeps every agent and every member busy, which clients feel."""
    fleet = new_fleet("a", extra={"check-interval": "5s"})
    node = fleet["a"]
    fleet.start()
    fleet.healthy(30)

    def moves_between_two_looks() -> bool:
        for number in range(16):
            node.etcd.put(f"large/{number}", "x" * 1_000_000)
        shown = set()
        with ThreadPoolExecutor() as beside:
            taken = beside.submit(node.ask, "snapshot")
            while not taken.done():
                page = node.status()
                shown.add((page["uptime"], page["backup"]["saving"]))
        return len(shown) > len({look for look, _ in shown})

    eventually(moves_between_two_looks, 40, "the share that is done moves by itself")


def test_old_ones_are_deleted_and_the_newest_kept(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("a", extra=every(1, ttl="4s", keep=2)).born()
    first = some(fleet, 1)[0]

    eventually(lambda: first not in manifests(fleet), 30, "the first has served its time", explain=fleet.picture)
    throughout(lambda: 2 <= len(manifests(fleet)) <= 9, 5, "some are kept, and not too many")
    fleet["a"].stop()
    data = {file.name.removesuffix(".db.zst") for file in fleet.store.glob("**/*.db.zst")}
    assert data == {file.stem for file in fleet.store.glob("**/snapshots/*/*.json")}, "no data is left over"


def test_a_store_that_is_away_is_an_alarm_and_nothing_else(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=every(2)).born()
    some(fleet, 1)
    since = fleet.ledger.flowing()
    fleet.lose_store()

    def alarms() -> list[str]:
        told = [alarm for node in fleet.nodes.values() for alarm in node.status()["alarms"]]
        return [alarm for alarm in told if alarm.startswith(("snapshots fail", "the newest snapshot"))]

    eventually(lambda: len(alarms()) >= 4, 60, "all say that snapshots fail and are late", explain=fleet.picture)
    assert fleet.ledger.longest_gap(since) < 1
    count = len(list((fleet.directory / "store-away").glob("**/snapshots/*/*.json")))
    fleet.find_store()
    some(fleet, count + 1, 60)
    eventually(lambda: not alarms(), 30, "the alarms end", explain=fleet.picture)


# ---------------------------------------------------------------- being asked


def test_whoever_asks_gets_a_snapshot_of_what_was_acknowledged_before(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=every(3600))
    fleet.start()
    fleet.healthy(30)
    some(fleet, 1)
    revision = fleet["a"].etcd.put("asked", "x")

    answer = fleet.leader().ask("snapshot")

    assert answer["snapshot"]["revision"] >= revision
    assert answer["snapshot"]["key"] in answer["done"]
    again = fleet.leader().ask("snapshot")
    assert again["snapshot"] is None
    assert "nothing has changed since" in again["done"]
