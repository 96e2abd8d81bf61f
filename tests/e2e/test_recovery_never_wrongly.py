"""Nothing is claimed while anybody may live: the cluster waits, and says for whom (rows 21, 23-25, 27, 30, 32)."""

from __future__ import annotations

import shutil
from typing import TYPE_CHECKING

import pytest

from tests.e2e.harness import merged
from tests.e2e.patience import throughout
from tests.e2e.recovery import (
    QUICK,
    SERVICE,
    WORD,
    check_loss,
    check_no_loss,
    destroy,
    newest,
    others,
    power_off,
    recovered,
    revive,
    snapshots,
    spoil_snapshot,
    unclaimed,
)
from tests.e2e.scenes import Scene

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from tests.e2e.harness import Fleet, Node

pytestmark = pytest.mark.long

FENCE = 5.0
"""Seconds after which these fleets' agents call a quorum lost."""
LONGER = FENCE + 3
WAITS = 20.0


@pytest.fixture(scope="module")
def scene(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Scene]:
    scene = Scene(tmp_path_factory, "abc", loaded=True, extra=QUICK)
    yield scene
    scene.end()


@pytest.fixture
def hasty(scene: Scene, request: pytest.FixtureRequest) -> Iterator[Fleet]:
    """Three nodes under load that lose patience soon, shared by the tests of this file."""
    with scene.played(request) as fleet:
        yield fleet


def back(fleet: Fleet, number: int, ids: dict[str, str]) -> None:
    """The members are the same ones again."""
    fleet.healthy(within=40)
    fleet.ledger.flowing()
    assert (newest(fleet)[0], fleet.ids()) == (number, ids)


def test_nodes_that_fall_silent_are_awaited_by_name_row21(hasty: Fleet) -> None:
    (number, _), ids = newest(hasty), hasty.ids()
    alone = hasty.leader()
    silent = others(hasty, alone)
    hasty.ledger.flowing()
    for node in silent:
        node.pause_agent()
    asleep = {node.name: node.pause_etcd() for node in silent}

    because = alone.shows("WAITING_FOR_QUORUM", WAITS)
    unclaimed(hasty, LONGER)

    assert all(node.name in because for node in silent)
    for node in silent:
        node.resume_etcd(asleep[node.name])
        node.resume_agent()
    back(hasty, number, ids)


def test_a_wiped_and_a_silent_node_are_not_a_lost_quorum_row21(hasty: Fleet) -> None:
    number, _ = newest(hasty)
    alone, wiped, silent = hasty.followers()[0], hasty.followers()[1], hasty.leader()
    hasty.ledger.flowing()
    power_off([wiped, silent])
    wiped.wipe()
    wiped.revive()

    because = alone.shows("WAITING_FOR_QUORUM", WAITS)
    unclaimed(hasty, LONGER)

    assert silent.name in because
    silent.revive()
    hasty.healthy(within=60)
    assert newest(hasty)[0] == number


@pytest.mark.parametrize("fault", ["unreadable", pytest.param("empty", marks=pytest.mark.slow)])
def test_a_provider_that_fails_proves_nobody_gone_row23_row25(hasty: Fleet, fault: str) -> None:
    (number, _), ids = newest(hasty), hasty.ids()
    alone = hasty.followers()[0]
    hasty.ledger.flowing()
    power_off(others(hasty, alone))
    for name in hasty.nodes:
        hasty.group.lose(name) if fault == "unreadable" else hasty.group.tell(name, {}, 3)

    because = alone.shows("WAITING_FOR_QUORUM", WAITS)
    unclaimed(hasty, LONGER)

    assert all(node.name in because for node in others(hasty, alone))
    hasty.group.publish()
    hasty.start()
    back(hasty, number, ids)


def test_without_the_provider_a_proven_loss_waits_for_it_row23(hasty: Fleet) -> None:
    number, cluster = newest(hasty)
    survivor = hasty.leader()
    hasty.ledger.flowing()
    hasty.group.lose(survivor.name)
    since = destroy(others(hasty, survivor))
    revive(others(hasty, survivor))

    survivor.explains("provider", WAITS)
    unclaimed(hasty, LONGER)

    hasty.group.publish()
    check_no_loss(hasty, recovered(hasty, since, number + 1), cluster)


def test_without_the_store_a_proven_loss_waits_for_it_row27(hasty: Fleet) -> None:
    number, cluster = newest(hasty)
    survivor = hasty.followers()[0]
    hasty.ledger.flowing()
    since = destroy(others(hasty, survivor))
    hasty.lose_store()
    revive(others(hasty, survivor))

    survivor.says("the store cannot be asked", WAITS)
    throughout(lambda: not survivor.is_serving(), LONGER, "nobody serves")

    hasty.find_store()
    check_loss(hasty, recovered(hasty, since, number + 1), cluster)


def test_no_empty_cluster_is_born_where_all_disks_are_lost_and_the_directory_of_the_store_is_missing(
    new_fleet: Callable[..., Fleet], tmp_path: Path
) -> None:
    fleet = new_fleet(extra=QUICK)
    fleet.start()
    fleet.healthy(WAITS)
    fleet["a"].etcd.put("kept", "1")
    fleet.leader().ask("snapshot")
    destroy(fleet.nodes.values())
    moved = fleet.store.rename(tmp_path / "moved")
    revive(fleet.nodes.values())

    throughout(lambda: not fleet.store.exists(), LONGER, "no store is made")
    for node in fleet.nodes.values():
        node.explains("is not there: mount it", WAITS)

    moved.rename(fleet.store)
    fleet.healthy(3 * WAITS)
    assert len(fleet["a"].etcd.everything("kept")) == 1


def test_a_store_that_takes_nothing_is_named_and_nothing_is_founded_row30(hasty: Fleet) -> None:
    number, cluster = newest(hasty)
    survivor = hasty.followers()[0]
    hasty.ledger.flowing()
    since = destroy(others(hasty, survivor))
    read_only(hasty)
    revive(others(hasty, survivor))

    survivor.says("Found failed: .*store", WAITS * 2)
    unclaimed(hasty, LONGER)

    writable(hasty)
    check_loss(hasty, recovered(hasty, since, number + 1), cluster)


def read_only(fleet: Fleet) -> None:
    """Reads succeed, and no create does."""
    shutil.rmtree(fleet.store / ".tmp")
    (fleet.store / ".tmp").touch()
    fleet.timeline.note("the store takes nothing")


def writable(fleet: Fleet) -> None:
    (fleet.store / ".tmp").unlink()
    fleet.timeline.note("the store takes objects again")


def test_a_volume_that_is_mounted_late_is_awaited(hasty: Fleet, tmp_path: Path) -> None:
    (number, _), ids = newest(hasty), hasty.ids()
    late = hasty.followers()
    hasty.ledger.flowing()
    power_off(late)
    for node in late:
        node.data.rename(tmp_path / node.name)
        hasty.group.volumes[node.name] = "another"
    hasty.group.publish()
    revive(late)

    assert "another" in late[0].shows("BLIND", WAITS)
    unclaimed(hasty, LONGER)

    power_off(late)
    for node in late:
        node.wipe()
        (tmp_path / node.name).rename(node.data)
        del hasty.group.volumes[node.name]
    hasty.group.publish()
    revive(late)
    back(hasty, number, ids)


@pytest.mark.parametrize("harm", ["flipped", pytest.param("cut", marks=pytest.mark.slow)])
def test_the_newest_snapshot_is_passed_over_when_it_is_corrupt_row32(hasty: Fleet, harm: str) -> None:
    number, cluster = newest(hasty)
    hasty.ledger.flowing()
    hasty.leader().ask("snapshot")
    good = snapshots(hasty)[-1]
    hasty.ledger.flowing()
    hasty.leader().ask("snapshot")
    spoil_snapshot(snapshots(hasty)[-1], harm)

    since = destroy(hasty.nodes.values())
    hasty.start()

    charter = recovered(hasty, since, number + 1)
    assert charter["source"] in str(good)
    assert check_loss(hasty, charter, cluster)


def test_a_second_cluster_on_the_same_store_waits_and_says_so(hasty: Fleet, new_fleet: Callable[..., Fleet]) -> None:
    intruder = new_fleet("xyz", extra={**QUICK, "snapshot": {"provider": "file", "dir": str(hasty.store)}})
    hasty.ledger.flowing()

    intruder.start()

    intruder["x"].explains("serves through a, b and c.*a store or a name of its own", WAITS)
    unclaimed(hasty, LONGER)
    assert not any(node.etcd_pid() for node in intruder.nodes.values())
    hasty.healthy(within=10)


def test_a_written_list_with_an_identity_keeps_its_store_while_it_is_off(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra={"asg": {"identity": "production"}}).born()
    theirs = {"asg": {"identity": "staging"}, "snapshot": {"provider": "file", "dir": str(fleet.store)}}
    intruder = new_fleet("x", extra=theirs)
    power_off(fleet.nodes.values())

    intruder.start()

    assert "belongs to production" in intruder["x"].shows("ALIEN", WAITS)
    fleet.start()
    fleet.healthy(within=WAITS)
    assert len(fleet.charters()) == 1


def test_a_store_that_the_others_do_not_share_makes_no_second_cluster(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    cluster, survivor = newest(fleet)[1], fleet.leader()
    elsewhere = others(fleet, survivor)
    since = destroy(elsewhere)
    use_store(fleet, elsewhere, fleet.directory / "elsewhere")
    revive(elsewhere)

    survivor.serves(SERVICE)
    unclaimed(fleet, LONGER)
    assert not (fleet.directory / "elsewhere" / "test" / "charters").exists()
    assert not any(node.etcd_pid() for node in elsewhere)

    power_off(elsewhere)
    use_store(fleet, elsewhere, fleet.store)
    revive(elsewhere)
    check_no_loss(fleet, recovered(fleet, since, 2), cluster)


def use_store(fleet: Fleet, nodes: list[Node], store: Path) -> None:
    """Have these nodes look at another directory from their next start on."""
    store.mkdir(exist_ok=True)
    for node in nodes:
        node.extra = merged(node.extra, {"snapshot": {"provider": "file", "dir": str(store)}})
        fleet.configure(node)


def test_without_a_disk_and_without_a_snapshot_nothing_is_begun(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    destroy(fleet.nodes.values())
    for file in snapshots(fleet):
        file.unlink()
        file.with_name(file.name.replace(".db.zst", ".json")).unlink(missing_ok=True)  # the end may have come between

    fleet.start()

    assert "accept-data-loss" in fleet["a"].shows("BEREFT", WAITS)
    unclaimed(fleet, LONGER)
    assert not any(node.etcd_pid() for node in fleet.nodes.values())


def replace_two(fleet: Fleet, gone: list[Node]) -> list[Node]:
    """Two instances are terminated, and others come in their place."""
    for node in gone:
        del fleet.group.entries[node.name]
    fresh = [fleet.add(name) for name in "de"]
    fleet.group.publish()
    return fresh


@pytest.mark.timeout(600)
def test_disks_of_an_earlier_generation_that_come_back_never_serve_row38(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    cluster = newest(fleet)[1]
    survivor, gone = fleet.leader(), fleet.followers()
    since = power_off(gone)
    revive(replace_two(fleet, gone))
    charter = recovered(fleet, since, 2, within=WORD)
    assert charter["by"] == survivor.name

    fleet.group.entries |= {node.name: node.address for node in gone}
    fleet.group.desired = 5
    fleet.group.publish()
    revive(gone)

    for node in gone:
        node.says("SUPERSEDED", WAITS)
    fleet.healthy(within=90)
    first = {voter["incarnation"] for voter in fleet.founded()[0]["founders"]}
    assert first.isdisjoint(node.stamp()["incarnation"] for node in gone)
    check_no_loss(fleet, charter, cluster)
