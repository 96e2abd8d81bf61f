"""Drop-in (protocol 8.7): agents take over plain etcds where they stand, and never found beside one."""

from __future__ import annotations

import json
import shutil
from typing import TYPE_CHECKING

import pytest

from eco.core.apart import OVERDUE
from tests.e2e.patience import CROWDED, eventually, throughout
from tests.e2e.plain import PlainEtcd, founders
from tests.e2e.recovery import QUICK, SERVICE, STRENGTH, destroy, others, revive
from tests.e2e.test_etcd_alarms import alarm
from tests.e2e.test_made_certificates import SecureFleet

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.e2e.harness import Fleet, Node

pytestmark = pytest.mark.long


def plain_in_place_of(fleet: Fleet, *names: str) -> list[PlainEtcd]:
    """A plain cluster on the nodes' addresses and data directories, serving."""
    nodes = founders({name: fleet[name].address for name in names}, fleet.directory)
    for node in nodes:
        node.wait()
    return nodes


def test_a_plain_etcds_data_directory_is_adopted_as_it_is(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("a")
    (plain,) = plain_in_place_of(fleet, "a")
    before = plain.etcd.standing()
    for number in range(50):
        plain.etcd.put(f"old/{number}", str(number))
    plain.end()

    fleet.start()

    fleet.healthy(within=15)
    after = fleet["a"].etcd.standing()
    assert (after.cluster_id, after.member_id) == (before.cluster_id, before.member_id)
    assert len(fleet["a"].etcd.everything("old/")) == 50
    (charter,) = eventually(fleet.charters, 5, "the cluster is registered", explain=fleet.picture)
    assert (charter["origin"], charter["cluster_id"]) == ("adopted", before.cluster_id)


def test_data_one_level_off_holds_the_birth_back_and_keeps_nobody_from_joining(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("ab")
    a, b = fleet["a"], fleet["b"]
    (plain,) = plain_in_place_of(fleet, "b")
    plain.etcd.put("old/1", "1")
    plain.end()
    below = b.data / "default" / "member"
    below.parent.mkdir()
    (b.data / "member").rename(below)

    fleet.start()

    for node in (a, b):
        node.explains(f"b has etcd's data in {below}", 20)
    assert fleet.charters() == []
    b.stop()
    shutil.copytree(below, a.data / "old" / "member")
    below.rename(b.data / "member")
    b.revive()
    fleet.healthy(within=60)
    assert len(a.etcd.everything("old/")) == 1


def test_a_plain_cluster_is_adopted_node_by_node_under_load(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet()
    plain = plain_in_place_of(fleet, "a", "b", "c")
    ids, cluster = fleet.ids(), plain[0].etcd.standing().cluster_id
    ledger = fleet.load()
    since = ledger.flowing()

    for node in plain:
        node.end()
        fleet[node.name].revive()
        fleet[node.name].serves(within=15)
        ledger.flowing()

    fleet.healthy(within=30)
    (charter,) = fleet.charters()
    assert (charter["origin"], charter["cluster_id"]) == ("adopted", cluster)
    assert fleet.ids() == ids
    assert ledger.longest_gap(since) < 3 * CROWDED
    ledger.settle()


def test_stores_that_are_not_shared_are_told_and_one_takes_their_place(new_fleet: Callable[..., Fleet]) -> None:
    """b registers the cluster while a's agent hears nobody, as both would in the same second; c comes later."""
    fleet = new_fleet("", desired=3)
    for name in "abc":
        store = fleet.directory / f"store-of-{name}"
        store.mkdir()
        fleet.add(name, extra={"snapshot": {"dir": str(store)}})
    fleet.group.publish()
    plain = plain_in_place_of(fleet, "a", "b", "c")
    a, b, c = fleet.nodes.values()
    ids, cluster = fleet.ids(), plain[0].etcd.standing().cluster_id

    def change_over(node: Node) -> None:
        plain["abc".index(node.name)].end()
        node.revive()
        node.serves(within=15)

    def registered(node: Node) -> str:
        return str(eventually(lambda: node.stamp()["registry_id"], 15, f"{node.name} is registered", explain=node.said))

    change_over(a)
    first = registered(a)
    a.pause_agent()
    change_over(b)
    assert registered(b) != first
    a.resume_agent()
    a.says("b keeps the records of this cluster in another store", within=15)
    b.says("a keeps the records of this cluster in another store", within=15)
    change_over(c)
    c.says("registered nowhere: a and b keep the records of this cluster in a store that this node does not", within=15)
    assert not list((fleet.directory / "store-of-c").rglob("charters/*"))

    for node in (b, c):
        node.stop()
        node.config.write_text(node.config.read_text().replace(f"store-of-{node.name}", "store-of-a"))
        node.revive()
        node.serves(within=30)

    eventually(
        lambda: {registered(n) for n in (a, b, c)} == {first}, 15, "all share one registry", explain=fleet.picture
    )
    eventually(lambda: all(n.status().get("alarms") == [] for n in (a, b, c)), 30, "all is well", explain=fleet.picture)
    assert (fleet.ids(), a.etcd.standing().cluster_id) == (ids, cluster)


@pytest.mark.slow
def test_a_node_on_a_copy_of_the_store_is_told_until_it_has_the_store(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet()
    fleet.born()
    stray, copy = fleet.followers()[0], fleet.directory / "copy-of-store"
    settings = stray.config.read_text()

    def counted() -> int:
        return int((stray.status().get("count") or [0])[0])

    def restart(text: str) -> None:
        stray.stop()
        stray.config.write_text(text)
        stray.revive()
        stray.serves(within=30)

    eventually(counted, 30, "a sign of life", explain=fleet.picture)
    shutil.copytree(fleet.store, copy)
    copied = counted()
    eventually(lambda: counted() >= copied + 3, 60, "the copy cannot catch up", explain=fleet.picture)
    restart(settings.replace(str(fleet.store), str(copy)))

    for node in fleet.nodes.values():
        node.says("the records of this cluster in another store than this node", within=OVERDUE + 30)

    restart(settings)
    nodes = fleet.nodes.values()
    eventually(lambda: all(n.status().get("alarms") == [] for n in nodes), 30, "all is well", explain=fleet.picture)


def test_an_adopted_cluster_heals_like_one_of_ours(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet()
    for node in plain_in_place_of(fleet, "a", "b", "c"):
        node.end()
    fleet.born()
    victim, ids = fleet.followers()[0], fleet.ids()

    victim.kill_both(stay_down=True)
    victim.wipe()
    victim.revive()

    fleet.healthy(within=60)
    fleet.ledger.settle()
    assert fleet.ids()[victim.name] != ids[victim.name]


def knows_every_volume(fleet: Fleet) -> bool:
    """Whether the last record does: only then does an empty directory prove that a voter's data is lost."""
    records = [charter["founders"] for charter in fleet.founded()] + [roster["voters"] for roster in fleet.rosters()]
    return records != [] and all(voter["volume"] for voter in records[-1])


@pytest.mark.parametrize("raised", ["CORRUPT", "NOSPACE"])
def test_a_cluster_that_is_adopted_under_an_alarm_is_recovered(new_fleet: Callable[..., Fleet], raised: str) -> None:
    fleet = new_fleet(extra=QUICK)
    plain = plain_in_place_of(fleet, "a", "b", "c")
    for number in range(50):
        fleet["a"].etcd.put(f"old/{number}", str(number))
    alarm(fleet["a"], "ACTIVATE", fleet.ids()["b"], raised)
    for node in plain:
        node.end()
    fleet.start()
    eventually(lambda: knows_every_volume(fleet), 30, "the cluster is registered", explain=fleet.picture)

    destroy(others(fleet, fleet["a"]))
    revive(others(fleet, fleet["a"]))

    eventually(lambda: len(fleet.founded()) == 2, SERVICE, "it is recovered", explain=fleet.picture)
    fleet.healthy(STRENGTH)
    assert len(fleet["b"].etcd.everything("old/")) == 50


def test_no_empty_cluster_follows_a_plain_one_that_never_had_a_quorum_under_eco(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet()
    nodes, plain = list(fleet.nodes.values()), plain_in_place_of(fleet, "a", "b", "c")
    cluster = plain[0].etcd.standing().cluster_id
    for etcd in plain:
        etcd.end()
    fleet["a"].revive()
    (sighting,) = eventually(lambda: list(fleet.store.rglob("sighting.json")), 15, "its data is written down")

    destroy(nodes)
    revive(nodes)

    for node in nodes:
        node.explains("has held data of a cluster that is not registered.*--accept-data-loss", 30)
    assert json.loads(sighting.read_bytes())["cluster_id"] == cluster
    assert not fleet.charters()
    assert not any(node.etcd_pid() for node in nodes)


@pytest.mark.parametrize("lacks", ["address", "certificate"])
def test_nor_one_whose_agent_has_never_had_what_it_begins_with(new_fleet: Callable[..., Fleet], lacks: str) -> None:
    fleet = new_fleet("a")
    node, (plain,) = fleet["a"], plain_in_place_of(fleet, "a")
    plain.end()
    authority = fleet.store / "test" / "tls" / "00000001.json"
    if lacks == "address":
        fleet.group.lose("a")
    else:
        node.extra = {"etcd": {"peer-transport-security": {"auto-tls": True}}}
        fleet.configure(node)
        authority.parent.mkdir(parents=True, exist_ok=True)
        authority.write_text("garbled")
    node.revive()
    eventually(lambda: list(fleet.store.rglob("sighting.json")), 15, "its data is written down", explain=node.tail)
    assert not node.status()

    destroy([node])
    fleet.group.publish()
    node.extra = {}
    fleet.configure(node)
    authority.unlink(missing_ok=True)
    node.revive()

    node.explains("has held data of a cluster that is not registered", 30)
    assert not fleet.charters()


def test_newcomers_beside_a_plain_etcd_found_nothing(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet()
    (plain,) = plain_in_place_of(fleet, "a")
    before = plain.etcd.standing()

    fleet.start("b", "c")

    fleet["b"].says(r"\ba\b", within=15)
    throughout(lambda: not fleet.charters(), 4, "nothing is founded beside a living etcd")
    assert not fleet["b"].etcd_pid()
    assert not fleet["c"].etcd_pid()
    plain.end()
    fleet.start("a")
    fleet.healthy(within=60)
    after = fleet["a"].etcd.standing()
    assert (after.cluster_id, after.member_id) == (before.cluster_id, before.member_id)


def test_a_cluster_of_the_original_goes_on_with_certificates_of_its_own(new_fleet: Callable[..., Fleet]) -> None:
    """Its members speak a TLS of their own making among themselves, so that all of them change at once."""
    fleet = new_fleet(kind=SecureFleet)
    peers = {name: f"https://{node.address}:2380" for name, node in fleet.nodes.items()}
    originals = []
    for name, url in peers.items():
        secure = ("--peer-auto-tls", f"--listen-peer-urls={url}", f"--initial-advertise-peer-urls={url}")
        originals.append(PlainEtcd(name, fleet[name].address, fleet.directory / name, secure))
        originals[-1].start(peers)
    for original in originals:
        original.wait()
    originals[0].etcd.put("kept", "yes")
    before = originals[0].etcd.standing()
    for original in originals:
        original.end()

    fleet.start()

    fleet.healthy(within=60)
    after = fleet["a"].etcd.standing()
    assert (after.cluster_id, after.member_id) == (before.cluster_id, before.member_id)
    kept = fleet["b"].etcd.get("kept")
    assert kept is not None
    assert kept.value == "yes"
