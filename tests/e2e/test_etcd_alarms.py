"""Alarms that etcd raises: they are told, and never taken back by an agent (rows 14, 49, 50)."""

from __future__ import annotations

import re
import subprocess
import sys
from contextlib import closing, suppress
from functools import partial
from typing import TYPE_CHECKING, Any

import pytest

from tests.e2e.gateway import NoAnswerError
from tests.e2e.patience import eventually, throughout
from tests.e2e.processes import etcd_binary
from tests.e2e.recovery import QUICK, SERVICE, STRENGTH, destroy, others, replaced, snapshots

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.e2e.harness import Fleet, Node

pytestmark = pytest.mark.long

WAITS = 20.0
NOTHING_HAPPENS = 8.0
ROOM = 90.0
"""Seconds in which three databases are rewritten, one after the other."""
MEGABYTE = "x" * 1_000_000
TRUE, FALSE = b"the value that was acknowledged", b"the value that lies on the disk"


def told(fleet: Fleet, alarm: str) -> bool:
    """Whether every agent tells of it."""
    return all(any(alarm in line for line in node.status().get("alarms", [])) for node in fleet.nodes.values())


def told_by_one(fleet: Fleet, alarm: str) -> bool:
    """Whether an agent tells of it."""
    return any(any(alarm in line for line in node.status().get("alarms", [])) for node in fleet.nodes.values())


def alarm(node: Node, action: str, member: str, what: str) -> None:
    node.etcd.call("maintenance/alarm", {"action": action, "memberID": str(int(member, 16)), "alarm": what})
    node.timeline.note(f"{what}: {action}")


def disarmed(node: Node) -> None:
    """A person takes back every alarm."""
    for raised in node.etcd.call("maintenance/alarm", {"action": "GET"}).get("alarms", []):
        alarm(node, "DEACTIVATE", f"{int(raised['memberID']):x}", raised["alarm"])


def untouched(fleet: Fleet) -> Callable[[], bool]:
    """A condition: the members, the charters and the processes are what they are now."""
    ids, charters, pids = fleet.ids(), fleet.charters(), [node.etcd_pid() for node in fleet.nodes.values()]
    return lambda: (
        (fleet.ids(), fleet.charters(), [n.etcd_pid() for n in fleet.nodes.values()]) == (ids, charters, pids)
    )


# ---------------------------------------------------------------- NOSPACE


def fills_up(node: Node, key: str = "large", value: str = MEGABYTE) -> bool:
    """Write until etcd says that its database is full."""
    try:
        node.etcd.put(key, value)
    except NoAnswerError as fault:
        return "space exceeded" in str(fault)
    return False


def test_a_database_that_is_full_of_history_gets_room_by_itself_row49(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra={"etcd": {"backend-quota": "24Mi"}}).born()
    ids, charters = fleet.ids(), fleet.charters()
    eventually(lambda: fills_up(fleet["a"]), WAITS, "the database is full")

    eventually(lambda: told(fleet, "NOSPACE"), WAITS, "it is told", explain=fleet.picture)
    fleet.ledger.flowing(within=ROOM)

    eventually(lambda: not told_by_one(fleet, "NOSPACE"), WAITS, "the alarm ends", explain=fleet.picture)
    fleet.healthy(within=WAITS)
    assert (fleet.ids(), fleet.charters()) == (ids, charters)
    assert all(member_size(node) < 22 << 20 for node in fleet.nodes.values()), "each has room again"
    fleet.judge()


def test_a_database_that_fills_up_again_and_again_gets_room_each_time(new_fleet: Callable[..., Fleet]) -> None:
    """Without a load: a member learns what a compaction has freed only when it writes again."""
    fleet = new_fleet(extra={"etcd": {"backend-quota": "32Mi"}})
    fleet.start()
    fleet.healthy(WAITS)

    for _ in range(3):
        eventually(lambda: fills_up(fleet["a"], value="x" * 300_000), ROOM, "the database is full")
        eventually(lambda: told_by_one(fleet, "NOSPACE"), WAITS, "it is told", explain=fleet.picture)
        eventually(lambda: not told_by_one(fleet, "NOSPACE"), 50, "the alarm ends", explain=fleet.picture)
        fleet.healthy(WAITS)

    assert not any("the keys themselves" in node.told() for node in fleet.nodes.values())


def test_a_full_database_gets_room_although_a_member_is_dead_row49(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra={"etcd": {"backend-quota": "24Mi"}}).born()
    ids, dead = fleet.ids(), fleet.followers()[0]
    dead.kill_both(stay_down=True)
    alive = next(node for node in fleet.nodes.values() if node is not dead)
    eventually(lambda: fills_up(alive), WAITS, "the database is full")

    fleet.ledger.flowing(within=ROOM)

    assert all(member_size(node) < 22 << 20 for node in fleet.nodes.values() if node is not dead), "each has room again"
    dead.revive()
    fleet.healthy(within=WAITS)
    eventually(lambda: member_size(dead) < 22 << 20, ROOM, "it has caught up, and made room too", explain=fleet.picture)
    fleet.healthy(within=WAITS)
    fleet.ledger.flowing(within=ROOM)
    assert fleet.ids() == ids
    fleet.judge()


def test_a_full_database_whose_quorum_is_lost_takes_writes_again(new_fleet: Callable[..., Fleet]) -> None:
    """The alarm comes along with what is recovered."""
    fleet = new_fleet(extra={"etcd": {"backend-quota": "24Mi", **QUICK["etcd"]}}).born()
    survivor = fleet.followers()[0]
    eventually(lambda: fills_up(survivor), WAITS, "the database is full")

    destroy(others(fleet, survivor))
    fleet.start()

    eventually(lambda: len(fleet.founded()) > 1, SERVICE, "the survivor founds", explain=fleet.picture)
    fleet.ledger.flowing(within=SERVICE + ROOM)
    fleet.healthy(within=STRENGTH)
    eventually(lambda: not told_by_one(fleet, "NOSPACE"), WAITS, "the alarm ends", explain=fleet.picture)
    fleet.judge()


def member_size(node: Node) -> int:
    """Bytes of its database, as its agent shows them; more than any has while it shows none."""
    status = node.status()
    rows = (row for row in status.get("members", []) if row["id"] == status["member_id"])
    return next((int(row["db_size"]) for row in rows if row["db_size"]), 1 << 60)


def test_keys_that_fill_a_database_are_told_with_their_beginning_and_left_alone_row49(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet(extra={"etcd": {"backend-quota": "24Mi"}}).born()
    ids, charters = fleet.ids(), fleet.charters()
    numbers = iter(range(1000))
    value = "x" * 100_000  # larger ones leave so many free pages behind that a rewriting makes room
    eventually(lambda: fills_up(fleet["a"], f"/registry/events/{next(numbers)}", value), ROOM, "the database is full")

    for words in ("the keys themselves fill a", "most of it is /registry/events/"):
        eventually(partial(told_by_one, fleet, words), WAITS, words, explain=fleet.picture)

    assert told(fleet, "NOSPACE")
    asked = [sys.executable, "-m", "eco.cli", "status", "--config", str(fleet["a"].config)]
    status = subprocess.run(asked, capture_output=True, text=True, env=dict(fleet["a"].env), check=False)
    assert status.returncode == 1
    assert "unhealthy: 3 of 3 nodes serve, but take no writes (NOSPACE)" in status.stdout
    with closing(fleet["b"].called(timeout=5)) as agent:
        agent.request("GET", "/")
        page = agent.getresponse().read().decode()
    assert "The cluster takes no writes" in page
    assert "memberID" not in page
    assert (fleet.ids(), fleet.charters()) == (ids, charters)
    acknowledged = {f"/registry/events/{number}" for number in range(next(numbers) - 1)}
    assert fleet["a"].etcd.everything("/registry/events/").keys() >= acknowledged, "no key is missing"
    fleet.judge()


def allowed(fleet: Fleet, quota: str) -> None:
    """Another quota stands in the files, and the agents alone are started again."""
    for node in fleet.nodes.values():
        node.extra = {"etcd": {"backend-quota": quota}}
        fleet.configure(node)
        node.kill_agent()


def quotas(fleet: Fleet) -> set[int]:
    """In MiB, as the agents show them."""
    return {node.status().get("quota", 0) >> 20 for node in fleet.nodes.values()}


def test_a_quota_below_what_the_keys_fill_is_refused_and_a_larger_one_ends_nospace_row49(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet(extra={"etcd": {"backend-quota": "40Mi"}}).born()
    numbers, still = iter(range(1000)), untouched(fleet)
    assert not any(fills_up(fleet["a"], f"large/{next(numbers)}") for _ in range(27))

    allowed(fleet, "24Mi")

    eventually(lambda: told(fleet, "etcd would take no write"), WAITS, "it is refused", explain=fleet.picture)
    throughout(still, WAITS, "nobody is restarted")
    assert quotas(fleet) == {40}
    eventually(lambda: fills_up(fleet["a"], f"large/{next(numbers)}"), WAITS, "the database is full")

    allowed(fleet, "128Mi")

    eventually(lambda: quotas(fleet) == {128}, ROOM, "each has the larger one", explain=fleet.picture)
    fleet.healthy(within=WAITS)
    fleet.ledger.flowing(within=WAITS)
    fleet.judge()


# ---------------------------------------------------------------- CORRUPT


def test_an_alarm_of_corrupt_data_stays_and_no_snapshot_is_taken_of_it_row50(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra={"snapshot": {"interval": "2s", "ttl": "1h"}}).born()
    eventually(lambda: snapshots(fleet), WAITS, "a snapshot is taken")
    still = untouched(fleet)

    alarm(fleet["a"], "ACTIVATE", fleet.ids()["b"], "CORRUPT")
    eventually(lambda: told(fleet, "CORRUPT"), WAITS, "it is told", explain=fleet.picture)
    good = snapshots(fleet)
    throughout(still, NOTHING_HAPPENS, "nobody is touched")
    assert snapshots(fleet) == good
    assert told(fleet, "CORRUPT")

    disarmed(fleet["a"])
    fleet.healthy(within=WAITS)
    fleet.ledger.flowing()
    fleet.judge()


def checks_every(seconds: int) -> dict[str, Any]:
    """etcd's own comparison of the members' data, whatever its flag is called."""
    version = subprocess.run([etcd_binary(), "--version"], capture_output=True, text=True, check=True).stdout
    minor = re.search(r"Version: 3\.(\d+)", version)
    assert minor, version
    flag = "corrupt-check-time" if int(minor[1]) > 5 else "experimental-corrupt-check-time"
    return {"etcd": {"extra-flags": {flag: f"{seconds}s"}}}


def falsify(node: Node) -> None:
    """Alter a value in the database file; no checksum covers it."""
    database = node.data / "member" / "snap" / "db"
    content = database.read_bytes()
    assert TRUE in content
    database.write_bytes(content.replace(TRUE, FALSE))
    node.timeline.note(f"{node.name}: a value is altered on the disk")


def test_a_value_altered_on_one_disk_is_found_and_told_and_cured_by_hand_row14(
    new_fleet: Callable[..., Fleet],
) -> None:
    by_hand = {"maintenance": {"compare-interval": 0}, "snapshot": {"interval": "2s", "ttl": "1h"}}
    fleet = new_fleet(extra=checks_every(2) | by_hand).born()
    node, ids = fleet.followers()[0], fleet.ids()
    node.etcd.put("known", TRUE.decode())
    fleet.ledger.flowing()
    node.kill_both(stay_down=True)
    falsify(node)

    node.revive()
    eventually(lambda: told(fleet, "CORRUPT"), 30, "it is found, and told", explain=fleet.picture)
    good = snapshots(fleet)
    throughout(lambda: snapshots(fleet) == good and fleet.ids() == ids, 5, "no snapshot is taken of such data")

    node.kill_both(stay_down=True)
    node.wipe()
    with suppress(NoAnswerError):
        disarmed(fleet.leader())
    node.revive()
    replaced(fleet, node, ids)
    kept = node.etcd.get("known")
    assert kept is not None
    assert kept.value == TRUE.decode()
    fleet.judge()


def altered(fleet: Fleet, node: Node) -> None:
    """A value on its disk is another than the one that was acknowledged, and nothing has noticed."""
    node.etcd.put("known", TRUE.decode())
    fleet.ledger.flowing()
    node.kill_both(stay_down=True)
    falsify(node)
    node.revive()


def test_a_member_whose_data_was_altered_is_found_by_comparing_and_replaced_row14(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet(extra={"maintenance": {"compare-interval": "3s"}}).born()
    node, ids = fleet.followers()[0], fleet.ids()

    altered(fleet, node)

    replaced(fleet, node, ids)
    kept = node.etcd.get("known", serializable=True)
    assert kept is not None
    assert kept.value == TRUE.decode()
    assert [*(node.data / "eco").glob("old/*")], "what it held is kept aside"
    fleet.judge()


def test_where_no_majority_agrees_no_snapshot_is_taken_until_a_person_has_chosen_row50(
    new_fleet: Callable[..., Fleet],
) -> None:
    often = {"maintenance": {"compare-interval": "3s"}, "snapshot": {"interval": "2s", "ttl": "1h"}}
    fleet = new_fleet("ab", extra=QUICK | often).born()
    node = fleet.followers()[0]

    altered(fleet, node)

    def nobody_takes_them() -> bool:
        shown = [each.status().get("backup", {}) for each in fleet.nodes.values()]
        return all((backup.get("owner"), backup.get("saving")) == ("", None) for backup in shown)

    eventually(lambda: told_by_one(fleet, "a person has to choose"), ROOM, "it is told", explain=fleet.picture)
    eventually(nobody_takes_them, WAITS, "both have heard of it")
    before = snapshots(fleet)
    throughout(lambda: snapshots(fleet) == before, NOTHING_HAPPENS, "no snapshot is taken")
    destroy([node])
    node.revive()
    eventually(lambda: snapshots(fleet) != before, ROOM, "they are taken again", explain=fleet.picture)
    fleet.healthy(within=STRENGTH)
    fleet.judge()


def test_a_member_that_etcd_calls_corrupt_is_replaced_and_the_alarm_is_left_to_a_person_row50(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet(extra=checks_every(2)).born()
    eventually(lambda: fleet.leader().status().get("judges"), ROOM, "the comparison of the day is over")
    node, ids = fleet.followers()[0], fleet.ids()

    altered(fleet, node)

    replaced(fleet, node, ids)
    throughout(lambda: told_by_one(fleet, "CORRUPT"), NOTHING_HAPPENS, "nobody takes it back")
    disarmed(fleet.leader())
    fleet.ledger.flowing()
    fleet.judge()
