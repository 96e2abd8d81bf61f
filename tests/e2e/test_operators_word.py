"""`eco recover` for real: a person's word on nodes that nobody can speak for, and what agents make of it."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import sys
from typing import TYPE_CHECKING, Any

import pytest

from eco.core.claims import RELAPSES
from tests.e2e.gateway import NoAnswerError
from tests.e2e.patience import eventually, throughout
from tests.e2e.recovery import (
    QUICK,
    check_loss,
    damage,
    destroy,
    others,
    power_off,
    recovered,
    revive,
    snapshots,
    spoil_snapshot,
)

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.e2e.harness import Fleet, Node

pytestmark = [pytest.mark.long, pytest.mark.timeout(900)]

WAITS = 30
FOLLOWED = 240


def recover(node: Node, *flags: str) -> subprocess.CompletedProcess[str]:
    """The command on this node's machine."""
    command = [sys.executable, "-P", "-m", "eco.cli", "recover", "--config", str(node.config), *flags]
    with node.place():
        return subprocess.run(command, capture_output=True, text=True, check=False, timeout=FOLLOWED, env=node.env)


def lost(nodes: list[Node]) -> list[str]:
    return [word for node in nodes for word in ("--lost", node.name)]


def orders(fleet: Fleet) -> list[dict[str, Any]]:
    return [json.loads(file.read_text()) for file in sorted(fleet.store.rglob("orders/*/*.json"))]


def test_silent_nodes_are_awaited_until_a_person_vouches_for_them(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    survivor = fleet.followers()[0]
    silent = others(fleet, survivor)

    since = power_off(silent)
    survivor.shows("WAITING_FOR_QUORUM", WAITS)
    shown = recover(survivor)
    assert shown.returncode == 0, shown.stderr
    assert all(f"--lost {node.name}: " in shown.stdout for node in silent)
    assert recover(survivor, *lost(silent)).returncode == 3
    assert orders(fleet) == []

    given = recover(survivor, *lost(silent), "--yes")

    assert given.returncode == 0, given.stdout + given.stderr
    assert given.stdout.endswith("Generation 2 serves.\n")
    (order,) = orders(fleet)
    assert sorted(name for name, _ in order["lost"]) == sorted(node.name for node in silent)
    assert [line["outcome"] for line in survivor.journal() if line["step"] == "Order"] == [
        "begins",
        "done: it is in the registry",
    ]
    # Their disks were not lost after all; what lies on them is of the past, and is set aside.
    revive(silent)
    cluster = fleet.founded()[0]["cluster_id"]
    charter = recovered(fleet, since, 2, within=FOLLOWED)
    assert (charter["origin"], charter["by"]) == ("a survivor's disk", survivor.name)
    check_loss(fleet, charter, cluster)


def test_the_word_is_given_on_one_machine_with_every_agent_stopped(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    survivor = fleet.followers()[0]
    cluster = fleet.founded()[0]["cluster_id"]
    fleet.ledger.flowing()
    since = power_off(fleet.nodes.values())

    given = recover(survivor, *lost(others(fleet, survivor)), "--yes")

    assert given.returncode == 0, given.stderr
    assert "written without this node's agent" in given.stdout
    assert "No agent answers" in given.stdout
    survivor.revive()
    survivor.serves(FOLLOWED)
    revive(others(fleet, survivor))
    charter = recovered(fleet, since, 2, within=FOLLOWED)
    check_loss(fleet, charter, cluster)
    assert [line["outcome"] for line in survivor.journal() if line["step"] == "Order"] == ["read in the registry"]


def test_who_reports_is_not_lost_whoever_says_so(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    survivor = fleet.followers()[0]
    gone, paused = others(fleet, survivor)
    power_off([gone])
    paused.kill_etcd()

    refused = recover(survivor, *lost([gone, paused]), "--yes")

    assert refused.returncode == 1
    assert "a recovery would only harm" in refused.stderr or f"{paused.name} reports" in refused.stderr
    assert orders(fleet) == []
    gone.revive()
    fleet.healthy(WAITS)
    fleet.settle()


def is_void(fleet: Fleet) -> bool:
    """Its number is decided, or a leader's agent has beaten since."""
    (order,) = orders(fleet)
    (alive,) = fleet.store.rglob("alive.json")
    decided = any(charter["number"] == order["number"] for charter in fleet.charters())
    return decided or json.loads(alive.read_text())["counter"] != order["alive"]


def test_an_order_ends_with_the_outage_that_it_was_given_for(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    survivor = fleet.followers()[0]
    back = others(fleet, survivor)
    fleet.ledger.flowing()
    power_off(fleet.nodes.values())
    assert recover(survivor, *lost(back), "--yes").returncode == 0

    # They were not lost: all come back, and serve as before. From here on the word must mean nothing.
    fleet.start()
    fleet.healthy(FOLLOWED)
    number = fleet.founded()[-1]["number"]
    eventually(lambda: is_void(fleet), WAITS, "the order is void", explain=fleet.picture)
    power_off(back)
    survivor.shows("WAITING_FOR_QUORUM", WAITS)
    revive(back)
    fleet.healthy(FOLLOWED)
    assert fleet.founded()[-1]["number"] == number
    fleet.settle()


def test_a_founder_that_ruins_every_generation_waits_and_a_person_can_end_that(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("a", extra=QUICK)
    fleet.expect_panics("panic|fatal|goroutine")
    fleet.start()
    node = fleet["a"]

    for number in range(1, RELAPSES + 1):
        eventually(lambda: len(fleet.founded()) == number, WAITS, "it is founded", explain=fleet.picture)  # noqa: B023 - at once
        fleet.healthy(WAITS)
        node.etcd.put(f"of/{number}", "x")
        database = node.data / "member" / "snap" / "db"
        eventually(lambda: b"of/%d" % number in database.read_bytes(), 10, "it is in the database")  # noqa: B023 - at once
        node.pause_etcd()
        damage(node)
        node.kill_etcd()

    node.says("see to the disk and the memory of a", within=WAITS)
    assert len(fleet.founded()) == RELAPSES
    given = recover(node, "--yes")
    assert given.stdout.endswith(f"Generation {RELAPSES + 1} serves.\n"), given.stdout + given.stderr
    assert sorted(node.etcd.everything("of/")) == [f"of/{number}" for number in range(1, RELAPSES + 1)]


def test_no_reboot_but_a_persons_word_begins_an_empty_cluster_in_a_store_that_looks_empty(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet(extra=QUICK)
    fleet.start()
    fleet.healthy(within=WAITS)
    eventually(lambda: any(fleet.store.rglob("alive.json")), WAITS, "a sign of life")
    destroy(fleet.nodes.values())
    for file in snapshots(fleet, unfinished=True):
        shutil.rmtree(file.parent, ignore_errors=True)
    fleet.start()
    for node in fleet.nodes.values():
        node.shows("BEREFT", WAITS)

    power_off(fleet.nodes.values())
    for each in fleet.store.iterdir():
        shutil.rmtree(each)
    revive(fleet.nodes.values())

    fleet["a"].says("the store had the charter of generation 1, and has none now", within=WAITS)
    throughout(lambda: not any(fleet.store.rglob("charters/*")), 5, "nothing is founded")
    assert recover(fleet["b"], "--accept-data-loss", "--yes").returncode == 0
    fleet.healthy(within=WAITS)


def test_a_manual_birth_takes_an_order_and_a_restore_does_not(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra={**QUICK, "birth": "manual"})
    fleet.start()
    fleet["a"].says("eco.birth is manual", within=WAITS)
    throughout(lambda: not any(fleet.store.rglob("charters/*")), 3, "nothing is founded")
    assert recover(fleet["b"], "--accept-data-loss", "--yes").returncode == 0
    fleet.healthy(within=WAITS)
    fleet["a"].etcd.put("kept", "1")
    for node in fleet.nodes.values():
        node.terminate()
    assert [node.ended(WAITS) for node in fleet.nodes.values()] == [0, 0, 0]

    destroy(fleet.nodes.values())
    fleet.lose_store()
    fleet.store.unlink()
    fleet.store.mkdir()
    fleet.start()
    fleet["a"].says("eco.birth is manual", within=WAITS)
    throughout(lambda: not any(fleet.store.rglob("charters/*")), 3, "nothing is founded")

    power_off(fleet.nodes.values())
    shutil.rmtree(fleet.store)
    fleet.store.touch()
    fleet.find_store()
    revive(fleet.nodes.values())
    fleet.healthy(within=2 * WAITS)
    assert len(fleet["a"].etcd.everything("kept")) == 1


def test_an_order_leads_past_an_entry_that_every_etcd_dies_of(new_fleet: Callable[..., Fleet]) -> None:
    """etcd commits the name of a role before it finds that its database takes no key so long."""
    fleet = new_fleet(extra=QUICK)
    fleet.start()
    fleet.healthy(WAITS)
    fleet.expect_panics("panic|fatal|goroutine")
    node = fleet.leader()
    node.etcd.put("before", "x")
    with pytest.raises(NoAnswerError):
        node.etcd.call("auth/role/add", {"name": "r" * 40_000})
    nodes = fleet.nodes.values()  # one that has not written down that the entry is committed lives on, alone
    eventually(lambda: any(re.search(r"next try in \d\d s", n.because) for n in nodes), 60, "long pauses")

    ordered = recover(node, "--yes")

    assert ordered.returncode == 0, ordered.stderr
    fleet.healthy(60)
    assert node.etcd.get("before") is not None
    assert len(fleet.founded()) == 2


@pytest.mark.parametrize("lost", ["all of it", "its head"])
def test_a_database_without_stamp_and_log_is_gone_on_from(new_fleet: Callable[..., Fleet], lost: str) -> None:
    """Nothing but the members in it tells whose it is, and the only snapshot is of the birth."""
    fleet = new_fleet(extra=QUICK)
    a, b, c = fleet.nodes.values()
    fleet.start()
    fleet.healthy(60)
    eventually(lambda: snapshots(fleet), WAITS, "the first snapshot")
    c.etcd.put("newer", "than the snapshot")
    database = c.data / "member" / "snap" / "db"
    eventually(lambda: b"than the snapshot" in database.read_bytes(), WAITS, "it is in the database")
    c.etcd.put("later", "so that the transaction before has ended")
    eventually(lambda: b"the transaction before" in database.read_bytes(), WAITS, "that, too")
    power_off([c])
    destroy([a, b])
    if lost == "all of it":
        shutil.rmtree(c.data / "member" / "wal")
    else:
        with min((c.data / "member" / "wal").glob("*.wal")).open("r+b") as segment:
            segment.write(bytes(512))
    shutil.rmtree(c.data / "eco")
    revive([a, b, c])
    eventually(lambda: "has lost its stamp and its log" in recover(a).stdout, 2 * WAITS, "the reason")

    given = recover(a, "--lost", "c", "--yes")

    assert given.returncode == 0, given.stdout + given.stderr
    assert "would begin from the log of c" in given.stdout
    fleet.healthy(90)
    assert len(a.etcd.everything("newer")) == 1


def test_nothing_is_ordered_while_a_quorum_serves_without_its_agents(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    eventually(lambda: snapshots(fleet), WAITS, "the first snapshot")
    for node in fleet.nodes.values():
        node.kill_agent(stay_down=True)
    name = snapshots(fleet)[-1].name

    refused = recover(fleet.nodes["a"], "--from", name, "--accept-data-loss", "--yes")

    assert (refused.returncode, orders(fleet)) == (1, [])
    assert "may be a quorum that serves" in refused.stderr
    revive(list(fleet.nodes.values()))
    fleet.healthy(WAITS)


def test_an_order_that_is_withdrawn_costs_nothing(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    eventually(lambda: snapshots(fleet), WAITS, "the first snapshot")
    a, b, c = fleet.nodes.values()
    a.etcd.put("newer", "than the snapshot")
    power_off([b, c])
    a.shows("WAITING_FOR_QUORUM", WAITS)
    name = snapshots(fleet)[-1].name
    assert recover(a, "--from", name, "--accept-data-loss", "--yes", "--no-follow").returncode == 0
    a.shows("FROZEN", WAITS)

    withdrawn = recover(a, "--withdraw")

    assert withdrawn.returncode == 0, withdrawn.stderr
    revive([b, c])
    fleet.healthy(90)
    assert (len(fleet.founded()), len(a.etcd.everything("newer"))) == (1, 1)


def test_a_snapshot_that_was_mended_is_restored_after_the_restart_that_is_asked_for(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet(extra=QUICK)
    nodes = list(fleet.nodes.values())
    fleet.start()
    fleet.healthy(60)
    nodes[0].etcd.put("kept", "by the snapshot")
    nodes[0].ask("snapshot")
    destroy(nodes)
    sound = {file: file.read_bytes() for file in snapshots(fleet)}
    for file in sound:
        spoil_snapshot(file)
    revive(nodes)
    eventually(lambda: "restart eco on every node" in nodes[0].because, 3 * WAITS, "the advice", explain=fleet.picture)

    for file, content in sound.items():
        file.write_bytes(content)
    power_off(nodes)
    revive(nodes)

    fleet.healthy(90)
    assert len(nodes[0].etcd.everything("kept")) == 1


def test_a_survivor_that_has_run_since_the_birth_is_gone_on_from_when_the_store_is_lost_with_the_others(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet(extra=QUICK)
    fleet.start()
    fleet.healthy(WAITS)
    eventually(lambda: snapshots(fleet), WAITS, "a first snapshot")
    survivor, wiped = fleet["a"], others(fleet, fleet["a"])
    survivor.etcd.put("kept", "1")

    destroy(wiped)
    for each in fleet.store.iterdir():
        shutil.rmtree(each)
    revive(wiped)
    survivor.says("awaiting b and c; the store holds nothing", within=WAITS)
    assert recover(survivor, "--yes", "--no-follow").returncode == 0
    eventually(fleet.founded, WAITS, "the charter is given back", explain=fleet.picture)
    given = recover(survivor, *lost(wiped), "--yes")

    assert given.returncode == 0, given.stdout + given.stderr
    fleet.healthy(2 * WAITS)
    assert survivor.etcd.get("kept") is not None
