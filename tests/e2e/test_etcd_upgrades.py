"""A new etcd under a living cluster, node by node, and the way back that etcd refuses (row 47)."""

from __future__ import annotations

import json
from contextlib import closing
from typing import TYPE_CHECKING

import pytest

from eco.errors import Unavailable
from eco.etcd import install
from tests.e2e.gateway import CLIENT_PORT
from tests.e2e.harness import UNHEALTHY_TTL, Fleet, Node
from tests.e2e.patience import CROWDED, eventually, throughout
from tests.e2e.recovery import check_loss, destroy, newest, others, recovered
from tests.e2e.test_new_settings import ALL_IN_TURN, has

if TYPE_CHECKING:
    from collections.abc import Callable

pytestmark = pytest.mark.long

OLD, NEW, NEWEST = "3.5.33", "3.6.14", "3.7.1"
LONGER_THAN_THE_TTL = UNHEALTHY_TTL + 4


def binary(version: str) -> str:
    """The program of this version, which `make test` has installed."""
    try:
        return str(install.find(str(install.cache() / version)).etcd)
    except Unavailable:
        pytest.fail(f"etcd {version} is not installed: make etcd ETCD_VERSIONS={version}")


def runs(fleet: Fleet, node: Node, version: str) -> None:
    """Stop the node in order, and start it with this etcd."""
    if node.pid is not None:
        assert node.stop() == 0
    node.extra = {**node.extra, "etcd": {"binary": binary(version)}}
    fleet.configure(node)
    node.revive()


def finds(fleet: Fleet, version: str, *nodes: Node) -> None:
    """These agents alone are started again, on a configuration that names this etcd; theirs runs on."""
    for node in nodes:
        node.extra = {**node.extra, "etcd": {"binary": binary(version)}}
        fleet.configure(node)
        node.kill_agent()


def cluster_version(node: Node) -> str:
    """What all members have come up to, as etcd says on its client port."""
    with closing(node.called(timeout=5, port=CLIENT_PORT)) as etcd:
        etcd.request("GET", "/version")
        return str(json.load(etcd.getresponse())["etcdcluster"])


def all_run(fleet: Fleet, version: str) -> None:
    """Every node's agent is told of this etcd, one after the other, and they do the rest."""
    for node in fleet.nodes.values():
        finds(fleet, version, node)
        eventually(node.status, 20, f"{node.name}'s agent is back")
    eventually(
        lambda: all(has(node, binary(version)) for node in fleet.nodes.values()),
        ALL_IN_TURN,
        f"every etcd is {version}",
        explain=fleet.picture,
    )
    fleet.healthy(within=20)
    minor = version.rpartition(".")[0]
    eventually(lambda: cluster_version(fleet["a"]) == f"{minor}.0", 20, f"the cluster knows that it is {minor}")


@pytest.mark.alone
def test_etcd_goes_up_two_minor_versions_and_one_back_under_load_row47(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra={"etcd": {"binary": binary(OLD)}}).born()
    ids, elections, since = fleet.ids(), fleet.elections(), fleet.ledger.flowing()

    for version in (NEW, NEWEST):
        all_run(fleet, version)
        fleet.ledger.flowing()
    gap = fleet.ledger.longest_gap(since)
    fleet.timeline.note(f"the longest gap between two acknowledged writes: {gap:.3f} s")
    assert fleet.elections() == elections
    assert gap < CROWDED

    finds(fleet, NEW, *fleet.nodes.values())
    fleet["b"].says("unless it was told to: etcdctl downgrade enable 3.6.0", within=20)
    fleet["b"].etcd.call("maintenance/downgrade", {"action": "ENABLE", "version": "3.6.0"}, 10)
    all_run(fleet, NEW)
    fleet.ledger.flowing()
    assert fleet.ids() == ids
    fleet.settle()


def test_a_cluster_in_which_nobody_writes_goes_up_two_minor_versions_and_so_does_a_new_disk(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet(extra={"etcd": {"binary": binary(OLD)}})
    fleet.start()
    fleet.healthy(within=30)
    all_run(fleet, NEW)
    ids, newcomer = fleet.ids(), fleet.followers()[0]

    newcomer.kill_both(stay_down=True)
    newcomer.wipe()
    runs(fleet, newcomer, NEWEST)
    fleet.healthy(within=30)
    all_run(fleet, NEWEST)

    assert {name for name, member in fleet.ids().items() if ids[name] != member} == {newcomer.name}


@pytest.mark.alone
def test_etcd_is_upgraded_by_its_agents_in_turn_and_an_older_one_is_refused_without_harm_row47(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet(extra={"etcd": {"binary": binary(OLD)}}).born()
    ids, elections, since = fleet.ids(), fleet.elections(), fleet.ledger.flowing()
    finds(fleet, NEW, *fleet.nodes.values())
    eventually(
        lambda: all(has(node, binary(NEW)) for node in fleet.nodes.values()),
        ALL_IN_TURN,
        "every etcd is upgraded",
        explain=fleet.picture,
    )
    fleet.healthy(within=20)
    fleet.ledger.flowing()
    assert fleet.elections() == elections
    assert fleet.ledger.longest_gap(since) < CROWDED
    assert fleet.ids() == ids
    node = fleet["b"]
    eventually(lambda: cluster_version(node) == "3.6.0", 20, "the cluster knows that it is upgraded")
    data, etcd = node.stamp()["incarnation"], node.etcd_pid()
    finds(fleet, OLD, node)
    node.says("never goes back by a minor version", within=20)
    assert node.etcd_pid() == etcd
    fleet.expect_panics("invalid downgrade|is not supported")

    runs(fleet, node, OLD)

    node.says("older than its data", within=20)
    throughout(lambda: fleet.ids() == ids, LONGER_THAN_THE_TTL, "nobody is removed for an old binary")
    assert node.stamp()["incarnation"] == data
    assert not [*(node.data / "eco").glob("old/*")]
    assert all(other.is_serving() for other in others(fleet, node))
    runs(fleet, node, NEW)
    fleet.healthy(within=20)
    assert fleet.ids() == ids
    fleet.ledger.settle()


def test_an_etcd_that_skips_a_minor_version_is_not_started_row47(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra={"etcd": {"binary": binary(OLD)}}).born()
    node, ids = fleet.followers()[0], fleet.ids()

    runs(fleet, node, NEWEST)

    node.says("go to 3.6 first", within=20)
    assert node.etcd_pid() is None
    runs(fleet, node, NEW)
    fleet.healthy(within=20)
    assert fleet.ids() == ids


def lost_with(fleet: Fleet, version: str) -> float:
    """All disks are lost after a snapshot, and the machines that come have this etcd; since when."""
    fleet.ledger.flowing()
    fleet.leader().ask("snapshot")
    since = destroy(fleet.nodes.values())
    for node in fleet.nodes.values():
        runs(fleet, node, version)
    return since


def test_an_etcd_that_is_older_than_the_snapshot_founds_nothing_and_says_which_is_needed(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet(extra={"etcd": {"binary": binary(NEWEST)}}).born()
    number, cluster = newest(fleet)

    since = lost_with(fleet, NEW)
    fleet["a"].says("etcd 3.7 or 3.8 is needed for this data", within=20)
    assert newest(fleet) == (number, cluster)

    for node in reversed(fleet.nodes.values()):
        runs(fleet, node, NEWEST)
    check_loss(fleet, recovered(fleet, since, number + 1, within=90), cluster)


@pytest.mark.parametrize(("then", "now"), [(OLD, NEWEST), (NEW, OLD)])
def test_a_snapshot_of_another_etcd_is_recovered_from_where_this_one_runs_on_it(
    new_fleet: Callable[..., Fleet], then: str, now: str
) -> None:
    fleet = new_fleet(extra={"etcd": {"binary": binary(then)}}).born()
    number, cluster = newest(fleet)

    since = lost_with(fleet, now)

    check_loss(fleet, recovered(fleet, since, number + 1), cluster)
    assert all(has(node, binary(now)) for node in fleet.nodes.values())
