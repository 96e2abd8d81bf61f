"""A store that is slow, denies, or lists half of what it holds: etcd does not notice, and nothing begins empty.

Rows 28, 30, 31 and 56.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
import yaml

from tests.e2e.harness import merged
from tests.e2e.patience import eventually, throughout
from tests.e2e.recovery import (
    QUICK,
    check_loss,
    check_no_loss,
    destroy,
    newest,
    power_off,
    recovered,
    revive,
    snapshots,
)

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.e2e.harness import Fleet

pytestmark = pytest.mark.long

WAITS = 20.0
NOTHING_HAPPENS = 8.0
"""Seconds for which it is watched that nothing begins."""


@pytest.fixture
def stored(new_fleet: Callable[..., Fleet]) -> Callable[..., Fleet]:
    """Make a fleet of three whose store can be ill-humoured; `more` are its settings of snapshots."""

    def make(**more: object) -> Fleet:
        fleet = new_fleet("", desired=3)
        fleet.directory.mkdir(exist_ok=True)
        place = {"dir": str(fleet.store), "mood": str(mood_of(fleet)), "calls": str(fleet.directory / "calls")}
        extra = merged(QUICK, {"snapshot": {"provider": "hostile", **place, **more}})
        for name in "abc":
            fleet.add(name, extra=extra)
        fleet.group.publish()
        return fleet.born()

    return make


def mood_of(fleet: Fleet) -> Path:
    return fleet.directory / "mood.yaml"


def turns(fleet: Fleet, **mood: Any) -> None:
    """Every node's store behaves like this from here on; well again without an argument."""
    fresh = mood_of(fleet).with_suffix(".new")
    fresh.write_text(yaml.safe_dump(mood))
    fresh.replace(mood_of(fleet))
    fleet.timeline.note(f"the store: {mood or 'is well'}")


def taken(fleet: Fleet) -> Path:
    """A snapshot of all that was acknowledged before."""
    fleet.ledger.flowing()
    before = snapshots(fleet)
    fleet.leader().ask("snapshot")
    eventually(lambda: snapshots(fleet) != before, WAITS, "the snapshot is there")
    return snapshots(fleet)[-1]


def stem(snapshot: Path) -> str:
    return snapshot.name.removesuffix(".db.zst")


def nothing_begins(fleet: Fleet, during: float = NOTHING_HAPPENS) -> None:
    charters = fleet.charters()
    throughout(
        lambda: fleet.charters() == charters and not any(node.etcd_pid() for node in fleet.nodes.values()),
        during,
        "nothing is founded, and no etcd starts",
    )


# ---------------------------------------------------------------- slow


def most_at_once(fleet: Fleet, what: str) -> int:
    """How many of these calls were under way at the same time, of all nodes together."""
    most = now = 0
    for line in (fleet.directory / "calls").read_text().splitlines():
        if f" {what} " in line:
            now += 1 if line.endswith("begins") else -1
            most = max(most, now)
    return most


def spooled(fleet: Fleet) -> int:
    """Bytes below the nodes' own directories, without etcd's log and data."""
    files = (file for node in fleet.nodes.values() for file in (node.data / "eco").rglob("*") if file.is_file())
    return sum(file.stat().st_size for file in files if file.suffix not in {".log", ".jsonl"})


def test_a_slow_store_slows_snapshots_and_nothing_else_row28(stored: Callable[..., Fleet]) -> None:
    fleet = stored(interval="2s", ttl="1h")
    ids, follower = fleet.ids(), fleet.followers()[0]
    eventually(lambda: snapshots(fleet), WAITS, "a snapshot is taken")
    since = fleet.ledger.flowing()

    turns(fleet, latency=4, rate=20_000)
    throughout(lambda: fleet.ids() == ids, NOTHING_HAPPENS, "nobody is removed")
    follower.kill_etcd()
    follower.serves(within=5)
    throughout(lambda: fleet.ids() == ids, NOTHING_HAPPENS, "nobody is removed")

    assert fleet.ledger.failures(since, except_through=(follower.address,)) == []
    assert most_at_once(fleet, "upload") == 1
    assert spooled(fleet) < 1 << 20
    slow = len(snapshots(fleet))
    turns(fleet)
    eventually(lambda: len(snapshots(fleet)) > slow, 40, "snapshots are taken again", explain=fleet.picture)
    fleet.healthy(within=20)
    fleet.ledger.settle()


# ---------------------------------------------------------------- denied


def test_a_store_that_denies_writing_is_an_alarm_and_nothing_else_row30(stored: Callable[..., Fleet]) -> None:
    fleet = stored(interval="2s", ttl="1h")
    ids = fleet.ids()
    eventually(lambda: snapshots(fleet), WAITS, "a snapshot is taken")
    since = fleet.ledger.flowing()

    turns(fleet, denied=["create", "replace", "upload"])
    eventually(lambda: any("403" in alarm for alarm in alarms(fleet)), WAITS, "it is told", explain=fleet.picture)

    throughout(lambda: fleet.ids() == ids, NOTHING_HAPPENS, "nobody is removed")
    assert fleet.ledger.failures(since) == []
    turns(fleet)
    eventually(lambda: not alarms(fleet), 60, "the alarms end", explain=fleet.picture)


def test_a_store_that_gives_no_snapshot_back_is_an_alarm_and_keeps_the_old_ones_row30(
    stored: Callable[..., Fleet],
) -> None:
    fleet = stored(interval="2s", ttl="2s", keep=1)
    fleet.ledger.flowing()
    turns(fleet, denied=["download"])
    power_off(fleet.nodes.values())  # else a day would pass before the next is read
    fleet.start()

    eventually(lambda: any("cannot be read back" in alarm for alarm in alarms(fleet)), 60, "it is told")
    there = set(snapshots(fleet))
    eventually(lambda: len(set(snapshots(fleet)) - there) >= 4, 60, "more are taken", explain=fleet.picture)
    assert there <= set(snapshots(fleet))

    turns(fleet)
    eventually(lambda: not alarms(fleet), 60, "the alarms end", explain=fleet.picture)
    eventually(lambda: there.isdisjoint(snapshots(fleet)), 60, "the old ones go", explain=fleet.picture)


def test_a_recovery_says_that_the_store_takes_no_write_and_goes_on_when_it_does_row30(
    stored: Callable[..., Fleet],
) -> None:
    fleet = stored()
    cluster, wiped = newest(fleet)[1], fleet.followers()
    fleet.ledger.flowing()

    turns(fleet, denied=["create", "replace", "upload"])
    since = destroy(wiped)
    revive(wiped)
    eventually(lambda: any("takes no write" in alarm for alarm in alarms(fleet)), 2 * WAITS, "it is told")
    assert len(fleet.founded()) == 1

    turns(fleet)
    check_no_loss(fleet, recovered(fleet, since, 2, within=120), cluster)
    assert not any("takes no write" in alarm for alarm in alarms(fleet))


def alarms(fleet: Fleet) -> list[str]:
    return [alarm for node in fleet.nodes.values() for alarm in node.status().get("alarms", [])]


@pytest.mark.parametrize("denied", [["list", "read"], ["download"]], ids=["look", "fetch"])
def test_a_store_that_denies_reading_stops_a_recovery_and_nothing_begins_empty_row30(
    stored: Callable[..., Fleet], denied: list[str]
) -> None:
    fleet = stored()
    cluster = newest(fleet)[1]
    taken(fleet)
    fleet.ledger.flowing()

    since = destroy(fleet.nodes.values())
    turns(fleet, denied=denied)
    fleet.start()
    eventually(lambda: any("403" in node.said() for node in fleet.nodes.values()), WAITS, "it is told")
    nothing_begins(fleet)

    turns(fleet)
    check_loss(fleet, recovered(fleet, since, 2, within=90), cluster)


# ---------------------------------------------------------------- half a list


def test_a_list_without_the_newest_snapshot_does_not_hide_it_row31(stored: Callable[..., Fleet]) -> None:
    fleet = stored()
    cluster = newest(fleet)[1]
    _, hidden = taken(fleet), taken(fleet)
    turns(fleet, hidden=re.escape(stem(hidden)))
    fleet.ledger.flowing()

    since = destroy(fleet.nodes.values())
    fleet.start()

    charter = recovered(fleet, since, 2)
    assert charter["source"] in str(hidden)
    check_loss(fleet, charter, cluster)


@pytest.mark.parametrize("fate", ["one is wiped", "all are wiped"])
def test_an_empty_list_of_a_store_that_is_not_begins_nothing_row31(stored: Callable[..., Fleet], fate: str) -> None:
    fleet = stored()
    cluster, wiped = newest(fleet)[1], list(fleet.nodes.values())
    taken(fleet)
    fleet.ledger.flowing()
    if fate == "one is wiped":
        wiped = [fleet.followers()[0]]

    turns(fleet, hidden=".")
    since = destroy(wiped)
    for node in wiped:
        node.revive()
    charters = fleet.charters()
    eventually(lambda: all(node.because for node in wiped), WAITS, "they show what they wait for")
    throughout(lambda: fleet.charters() == charters, NOTHING_HAPPENS, "nothing is founded")
    assert not any(node.etcd_pid() for node in wiped)

    turns(fleet)
    check_loss(fleet, recovered(fleet, since, 1 if fate == "one is wiped" else 2, within=90), cluster)


# ---------------------------------------------------------------- retention


def test_what_was_restored_is_kept_whatever_its_age_row56(stored: Callable[..., Fleet]) -> None:
    fleet = stored(interval="1s", ttl="2s", keep=1)
    eventually(lambda: snapshots(fleet), WAITS, "a snapshot is taken")
    fleet.ledger.flowing()
    since = destroy(fleet.nodes.values())
    fleet.start()
    charter = recovered(fleet, since, 2)
    source = Path(charter["source"]).name

    first = eventually(lambda: of_generation(fleet, 2), WAITS, "the new generation has snapshots")[0]
    eventually(lambda: first not in snapshots(fleet), 30, "its first one has served its time", explain=fleet.picture)

    assert source in {snapshot.name for snapshot in of_generation(fleet, 1)}


def of_generation(fleet: Fleet, number: int) -> list[Path]:
    return [snapshot for snapshot in snapshots(fleet) if snapshot.parent.name == f"{number:08}"]


def test_a_snapshot_deleted_while_it_is_restored_gives_way_to_the_one_before_row56(
    stored: Callable[..., Fleet],
) -> None:
    fleet = stored()
    cluster = newest(fleet)[1]
    taken(fleet)
    taken(fleet)
    fleet.ledger.flowing()

    since = destroy(fleet.nodes.values())
    *_, older, newer = snapshots(fleet)  # that of the birth may have come between the two
    turns(fleet, rate=newer.stat().st_size / 10)
    fleet.start()
    eventually(lambda: f"{newer.name}:flows" in (fleet.directory / "calls").read_text(), 40, "a part of it has come")
    newer.with_name(f"{stem(newer)}.json").unlink()
    newer.unlink()
    turns(fleet)

    charter = recovered(fleet, since, 2, within=90)
    assert charter["source"] in str(older)
    check_loss(fleet, charter, cluster)


def test_an_agent_whose_store_is_not_mounted_yet_says_so_and_makes_none_in_its_place(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet("abc", extra=QUICK).born()
    node, mount = fleet.leader(), fleet.directory / "mount"
    mount.mkdir()

    node.config.write_text(node.config.read_text().replace(str(fleet.store), str(mount)))
    node.kill_agent()

    eventually(lambda: "is it mounted?" in str(node.status().get("alarms")), WAITS, "it is told", explain=fleet.picture)
    made = ("charters/*", "snapshots/*", "cluster.json")
    throughout(lambda: not any(list(mount.rglob(name)) for name in made), NOTHING_HAPPENS, "nothing is founded there")

    mount.rename(fleet.directory / "below")
    mount.symlink_to(fleet.store)
    eventually(lambda: node.status().get("alarms") == [], WAITS, "all is well", explain=fleet.picture)
    assert len(fleet.charters()) == 1
    fleet.ledger.flowing()
