"""Recoveries that meet something else: resizes, lagging survivors, new addresses, damaged logs (FAULTS.md)."""

from __future__ import annotations

import http.client
from typing import TYPE_CHECKING

import pytest

from tests.e2e.patience import eventually
from tests.e2e.recovery import (
    QUICK,
    SERVICE,
    STRENGTH,
    WORD,
    append_alone,
    arm,
    check_loss,
    check_no_loss,
    damage,
    destroy,
    lead,
    make_fragile,
    newest,
    others,
    power_off,
    recovered,
    replaced,
    revive,
    snapshots,
    spoil_snapshot,
    spoil_the_database,
)

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from tests.e2e.harness import Fleet, Node

FREEZES = 30.0
MARKED = "to be damaged"


def test_a_group_that_grows_in_the_middle_of_a_recovery_is_grown_after_it_row37(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet(extra=QUICK).born()
    cluster, survivor = newest(fleet)[1], fleet.leader()
    since = destroy(others(fleet, survivor))
    revive(others(fleet, survivor))
    survivor.shows("FROZEN", FREEZES)

    for name in "de":
        fleet.add(name)
    fleet.group.desired = 5
    fleet.group.publish()
    revive([fleet["d"], fleet["e"]])

    charter = recovered(fleet, since, 2)
    assert (charter["by"], len(fleet.members())) == (survivor.name, 5)
    check_no_loss(fleet, charter, cluster)


@pytest.mark.timeout(600)
def test_a_group_that_shrinks_to_one_in_the_middle_of_a_recovery_row37(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    cluster, survivor = newest(fleet)[1], fleet.leader()
    since = destroy(others(fleet, survivor))
    revive(others(fleet, survivor))
    survivor.shows("FROZEN", FREEZES)

    for node in others(fleet, survivor):
        del fleet.group.entries[node.name]
    fleet.group.desired = 1
    fleet.group.publish()

    charter = recovered(fleet, since, 2, within=WORD)
    assert charter["by"] == survivor.name
    check_no_loss(fleet, charter, cluster)


def test_of_two_survivors_the_one_with_the_longer_log_is_taken_row39(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("abcde", extra=QUICK).born()
    cluster = newest(fleet)[1]
    lead(fleet, fleet["a"])
    behind = fleet["d"].pause_etcd()
    fleet.ledger.flowing()
    fleet["d"].resume_etcd(behind)
    fleet["d"].kill_both(stay_down=True)
    fleet.ledger.flowing()

    since = destroy([fleet["a"], fleet["b"], fleet["c"]])
    fleet.start()

    charter = recovered(fleet, since, 2)
    assert charter["by"] == "e"
    check_loss(fleet, charter, cluster)


def test_the_longest_log_goes_on_from_another_survivors_database_row11(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    fleet.expect_panics("panic|fatal|goroutine")
    cluster = newest(fleet)[1]
    lead(fleet, fleet["a"])
    fleet.ledger.flowing()
    power_off([fleet["b"]])
    fleet.ledger.flowing()
    fleet["a"].ask("snapshot")
    fleet.ledger.flowing()

    since = power_off([fleet["a"], fleet["c"]])
    destroy([fleet["c"]])
    spoil_the_database(fleet["a"])
    for snapshot in snapshots(fleet):
        spoil_snapshot(snapshot)
    fleet.start()

    charter = recovered(fleet, since, 2, within=SERVICE + FREEZES)
    assert charter["by"] == "a"
    check_no_loss(fleet, charter, cluster)


@pytest.mark.long
@pytest.mark.parametrize("damaged", ["a", "ab"])
def test_the_longest_log_goes_on_behind_its_damage_from_another_survivors_database_row12(
    new_fleet: Callable[..., Fleet], damaged: str
) -> None:
    """Who is `damaged` has a sound database that has not come as far as any damage. Where both are, at different
    entries, only the two logs together hold every write."""
    fleet = new_fleet(extra=QUICK).born()
    fleet.expect_panics("panic|fatal|goroutine|crc mismatch")
    cluster = newest(fleet)[1]
    lead(fleet, fleet["a"])
    eventually(lambda: snapshots(fleet), 30, "the first snapshot")
    early = {}
    for node in (fleet[name] for name in damaged):
        paused, database = node.pause_etcd(), node.data / "member" / "snap" / "db"
        early[database] = database.read_bytes()
        node.resume_etcd(paused)
    for name in damaged:
        fleet["a"].etcd.put(f"{MARKED} on {name}", "x")
        fleet.ledger.flowing()
    power_off([fleet["b"]])
    fleet.ledger.flowing()

    since = power_off([fleet["a"], fleet["c"]])
    destroy([fleet["c"]])
    for database, content in early.items():
        database.write_bytes(content)
    for name in damaged:
        damage_the_marked_entry(fleet[name], f"{MARKED} on {name}")
    for snapshot in snapshots(fleet):
        spoil_snapshot(snapshot)
    fleet.start()

    charter = recovered(fleet, since, 2, within=SERVICE + FREEZES)
    assert charter["by"] == "a"
    check_no_loss(fleet, charter, cluster)


def test_all_nodes_that_come_back_with_other_addresses_lose_nothing_row41(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    append_alone(fleet, fleet["b"])
    cluster = newest(fleet)[1]

    since = power_off(fleet.nodes.values())
    for name in fleet.nodes:
        fleet.readdress(name)
    for node in fleet.nodes.values():
        fleet.configure(node)
    fleet.start()

    charter = recovered(fleet, since, 2)
    assert (charter["by"], charter["loss"]) == ("b", None)
    check_no_loss(fleet, charter, cluster)


def wal(node: Node) -> list[Path]:
    return sorted((node.data / "member" / "wal").glob("*.wal"))


def damage_the_marked_entry(node: Node, mark: str = MARKED) -> None:
    for log in wal(node):
        log.write_bytes(log.read_bytes().replace(mark.encode(), mark.upper().encode()))


def cut_to_the_header(node: Node) -> None:
    """Nothing is left of the log but its first records."""
    for log in wal(node):
        with log.open("r+b") as raw:
            raw.truncate(120)


@pytest.mark.parametrize("harm", [damage, spoil_the_database, pytest.param(cut_to_the_header, marks=pytest.mark.slow)])
def test_damaged_data_of_a_majority_is_a_lost_quorum_row11_row12_row13(
    new_fleet: Callable[..., Fleet], harm: Callable[[Node], None]
) -> None:
    fleet = new_fleet(extra=QUICK).born()
    fleet.expect_panics("panic|fatal|goroutine")
    cluster = newest(fleet)[1]
    fleet.ledger.flowing()
    since = power_off(fleet.nodes.values())
    harm(fleet["b"])
    harm(fleet["c"])

    fleet.start()

    charter = recovered(fleet, since, 2)
    check_loss(fleet, charter, cluster)
    for name in "bc":
        assert any((fleet[name].data / "eco" / "old").iterdir()), "the damaged data is kept"


def test_an_only_survivor_whose_log_is_damaged_in_the_middle_loses_nothing_row12(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet(extra=QUICK).born()
    fleet.expect_panics("crc mismatch")
    cluster, survivor = newest(fleet)[1], fleet.leader()
    fleet.ledger.flowing()
    since = power_off(fleet.nodes.values())
    for node in others(fleet, survivor):
        node.wipe()
    damage(survivor)

    fleet.start()

    check_no_loss(fleet, recovered(fleet, since, 2), cluster)


@pytest.mark.long
def test_an_only_survivor_without_its_database_goes_on_from_a_snapshot_behind_its_damage_row11_row12(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet(extra=QUICK).born()
    fleet.expect_panics("panic|fatal|goroutine|crc mismatch")
    cluster, survivor = newest(fleet)[1], fleet.leader()
    survivor.etcd.put(MARKED, "x")
    fleet.ledger.flowing()
    survivor.ask("snapshot")
    fleet.ledger.flowing()
    since = power_off(fleet.nodes.values())
    destroy(others(fleet, survivor))
    spoil_the_database(survivor)
    damage_the_marked_entry(survivor)

    fleet.start()

    check_no_loss(fleet, recovered(fleet, since, 2, within=SERVICE + FREEZES), cluster)


@pytest.mark.long
def test_who_has_joined_and_survives_alone_without_its_database_loses_nothing_row11(
    new_fleet: Callable[..., Fleet],
) -> None:
    """It was sent a database, and its log begins there: behind the first snapshot, half an hour before the next."""
    forgetful = {**QUICK["etcd"], "extra-flags": {"snapshot-count": "100", "snapshot-catchup-entries": "10"}}
    fleet = new_fleet(extra={"etcd": forgetful}).born()
    eventually(lambda: snapshots(fleet), 30, "the first snapshot")
    late, ids, cluster = fleet.followers()[0], fleet.ids(), newest(fleet)[1]
    destroy([late])
    late.revive()
    replaced(fleet, late, ids)
    eventually(lambda: len(snapshots(fleet)) > 1, 90, "a snapshot after the join")
    lead(fleet, late)
    fleet.ledger.flowing()
    since = power_off(fleet.nodes.values())
    for node in others(fleet, late):
        node.wipe()
    (late.data / "member" / "snap" / "db").unlink()

    fleet.start()

    check_no_loss(fleet, recovered(fleet, since, 2), cluster)


def test_a_log_cut_to_its_header_is_replaced_and_never_started_row13(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    node, ids = fleet.followers()[0], fleet.ids()
    since = power_off([node])
    cut_to_the_header(node)
    told = len(node.journal())

    node.revive()

    eventually(lambda: fleet.ids().get(node.name) not in {None, ids[node.name]}, 60, "it is a new member")
    steps = [line.get("step") for line in node.journal()[told:]]
    assert "Start" not in steps[: steps.index("SetAside")]
    recovered(fleet, since, 1)
    fleet.ledger.flowing()
    fleet.judge()


def test_a_snapshot_that_was_cut_off_is_never_restored_row29(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK)
    for node in fleet.nodes.values():
        make_fragile(fleet, node, only=r"os\.link .*snapshots/.*\.json$")
    fleet.born()
    cluster = newest(fleet)[1]
    eventually(lambda: snapshots(fleet), 20, "the one after the birth is there, and comes no more in between")
    fleet.ledger.flowing()
    fleet.leader().ask("snapshot")
    whole = snapshots(fleet)[-1]
    fleet.ledger.flowing()
    taker = fleet.leader()
    arm(taker)
    with pytest.raises((OSError, http.client.HTTPException)):
        taker.ask("snapshot")
    eventually(lambda: snapshots(fleet, unfinished=True)[-1] != whole, 10, "all but its manifest is there")
    (taker.home / "armed").unlink()

    since = destroy(fleet.nodes.values())
    fleet.start()

    charter = recovered(fleet, since, 2)
    assert charter["source"] in str(whole)
    check_loss(fleet, charter, cluster)


def test_a_replacement_that_is_too_fast_is_survived_row35(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    cluster = newest(fleet)[1]
    first, second = fleet.followers()
    destroy([first])
    first.revive()
    eventually(lambda: any(one.is_learner for one in fleet.members()), 40, "the first one is joining")

    since = destroy([second])
    second.revive()

    fleet.ledger.resumed(since, 60)
    fleet.healthy(90)
    assert newest(fleet)[0] <= 2
    check_loss(fleet, fleet.founded()[-1], cluster)


def test_a_disk_lost_in_a_power_cut_after_a_replacement_row33(new_fleet: Callable[..., Fleet]) -> None:
    """Nobody had written since: etcd notes that an entry, a promotion say, is committed when it writes the next one."""
    fleet = new_fleet(extra=QUICK).born()
    replaced_one, lost = fleet.followers()
    fleet.ledger.stop()
    fleet.recorder.stop()
    destroy([replaced_one])
    replaced_one.revive()
    fleet.healthy(STRENGTH)
    eventually(
        lambda: len(fleet.rosters()) == len([*fleet.store.rglob("rosters/*/*.confirmed.json")]) > 1,
        SERVICE,
        "removal and promotion are confirmed",
    )

    power_off(fleet.nodes.values())
    lost.wipe()
    revive(fleet.nodes.values())

    fleet.healthy(SERVICE + STRENGTH)
    assert len(fleet.founded()) == 1, "a quorum was left"


@pytest.mark.slow
def test_the_whole_group_is_replaced_by_others_row40(new_fleet: Callable[..., Fleet]) -> None:
    """Nobody speaks for the disks but the list: the registry is watched for a sign of life first."""
    fleet = new_fleet(extra=QUICK).born()
    cluster = newest(fleet)[1]
    fleet.leader().ask("snapshot")
    old = list(fleet.nodes.values())
    since = power_off(old)
    fleet.group.entries.clear()
    for name in "def":
        fleet.add(name)
    fleet.group.publish()

    revive([fleet[name] for name in "def"])
    fleet["d"].explains("watching the registry", 30)

    charter = recovered(fleet, since, 2, within=220)
    assert charter["origin"] == "a snapshot"
    check_loss(fleet, charter, cluster)
