"""All machines are reverted to their images, and the store is not: what the cluster has given up never comes back."""

from __future__ import annotations

import shutil
from contextlib import suppress
from itertools import permutations
from typing import TYPE_CHECKING

import pytest

from tests.e2e.gateway import NoAnswerError
from tests.e2e.patience import eventually
from tests.e2e.recovery import QUICK, destroy, power_off, revive, snapshots

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from pathlib import Path

    from tests.e2e.harness import Fleet, Node

BEGINS, WELL = 40.0, 90.0


def imaged(fleet: Fleet) -> Fleet:
    """A cluster whose machines were all off for a moment, and are on images since."""
    nodes = list(fleet.nodes.values())
    fleet.start()
    fleet.healthy(BEGINS)
    fleet.leader().etcd.put("k/old", "1")
    power_off(nodes)
    for node in nodes:
        take(node)
    fleet.start()
    fleet.healthy(BEGINS)
    return fleet


def image(node: Node) -> Path:
    return node.home / "image"


def take(node: Node) -> None:
    """An image of a machine that is off."""
    shutil.copytree(node.data, image(node), symlinks=True)


def revert(node: Node) -> None:
    """The machine, which is off, from its image."""
    shutil.rmtree(node.data)
    image(node).rename(node.data)


def write_and_revert(fleet: Fleet, nodes: Iterable[Node]) -> None:
    """All are switched off, with writes that only the store, and who is not reverted, know of."""
    for number in range(200):
        fleet.leader().etcd.put(f"k/abandoned/{number}", "1")
    fleet.leader().ask("snapshot")
    power_off(fleet.nodes.values())
    for node in nodes:
        revert(node)


def boot_images(fleet: Fleet) -> tuple[Node, Node]:
    """Of a and b, the one whose etcd runs and the one that awaits c: which is which goes by what the records know."""

    def settled() -> tuple[Node, Node] | None:
        pairs = permutations((fleet["a"], fleet["b"]))
        return next(
            ((r, w) for r, w in pairs if r.situation == "WAITING_FOR_QUORUM" and "awaiting c," in w.because), None
        )

    fleet.start("a", "b")
    return eventually(settled, BEGINS, "one runs, and the other waits for c", explain=fleet.picture)


def test_a_survivor_of_reverted_machines_keeps_what_came_since_and_nothing_of_before(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = imaged(new_fleet(extra=QUICK))
    write_and_revert(fleet, fleet.nodes.values())
    given_up = set(snapshots(fleet))

    fleet.start()
    fleet.healthy(BEGINS)
    eventually(lambda: len(fleet.founded()) == 2, BEGINS, "it is registered anew", explain=fleet.picture)
    eventually(lambda: set(snapshots(fleet)) - given_up, BEGINS, "it is backed up", explain=fleet.picture)
    survivor = fleet.leader()
    survivor.etcd.put("k/since", "1")
    lost = [node for node in fleet.nodes.values() if node is not survivor]
    destroy(lost)
    revive(lost)

    fleet.healthy(WELL)
    assert survivor.etcd.everything("k/").keys() == {"k/old", "k/since"}
    assert len(fleet.founded()) == 3


def test_two_machines_from_images_do_not_forget_what_the_third_one_has(new_fleet: Callable[..., Fleet]) -> None:
    """They boot first, and would be a quorum."""
    fleet = imaged(new_fleet(extra=QUICK))
    write_and_revert(fleet, [fleet["a"], fleet["b"]])

    boot_images(fleet)
    fleet.start("c")

    fleet.healthy(WELL)
    assert len(fleet["a"].etcd.everything("k/")) == 201
    assert len(fleet.founded()) == 1


@pytest.mark.long
def test_a_revert_that_left_no_trace_is_found_by_comparing(new_fleet: Callable[..., Fleet]) -> None:
    """The machine that was forgotten has no more than the others, and is back while the leader's agent is silent."""
    fleet = imaged(new_fleet(extra={**QUICK, "maintenance": {"compare-interval": "3s"}}))
    fleet.leader().etcd.put("k/abandoned", "1")
    power_off(fleet.nodes.values())
    for node in (fleet["a"], fleet["b"]):
        revert(node)
    (alive,) = fleet.store.rglob("alive.json")
    alive.unlink()
    fleet.start("a", "b")
    leader = fleet.leader()
    for number in range(50):
        leader.etcd.put(f"k/since/{number}", "1")

    leader.pause_agent()
    fleet.start("c")
    eventually(fleet["c"].etcd_pid, WELL, "c is started without a verdict", explain=fleet.picture)
    leader.resume_agent()

    def is_found() -> bool:
        with suppress(NoAnswerError):
            return fleet["c"].etcd.everything("k/").keys() == leader.etcd.everything("k/").keys()
        return False

    eventually(is_found, WELL, "the odd one out is replaced", explain=fleet.picture)
    assert len(leader.etcd.everything("k/")) == 51
    fleet.convicted = True  # nothing tells of what such a revert has lost (decision 40)


@pytest.mark.parametrize("elections", [0, pytest.param(3, marks=pytest.mark.long)])
def test_a_machine_that_was_not_reverted_brings_nothing_back(new_fleet: Callable[..., Fleet], elections: int) -> None:
    """To a cluster that was told to go on without who is silent."""
    fleet = imaged(new_fleet(extra={**QUICK, "recovery": "available", "recovery-patience": "10s"}))
    for _ in range(elections):
        power_off(fleet.nodes.values())
        fleet.start()
        fleet.healthy(BEGINS)
    write_and_revert(fleet, [fleet["a"], fleet["b"]])

    fleet.start("a", "b")
    eventually(lambda: len(fleet.founded()) == 2, BEGINS, "it is registered anew", explain=fleet.picture)
    fleet.leader().etcd.put("k/since", "1")
    fleet.start("c")

    fleet.healthy(WELL)
    assert fleet["c"].etcd.everything("k/").keys() == {"k/old", "k/since"}
    assert len(fleet.founded()) == 2


@pytest.mark.long
def test_images_of_before_two_were_replaced_do_not_elect_each_other(new_fleet: Callable[..., Fleet]) -> None:
    """Their old logs know of nobody else but the third, which is off."""
    fleet = imaged(new_fleet(extra=QUICK))
    for name in "ab":
        power_off([fleet[name]])
        fleet[name].wipe()
        fleet.start(name)
        fleet.healthy(WELL)
    write_and_revert(fleet, [fleet["a"], fleet["b"]])

    fleet.start("a", "b")
    told = "replaced since"
    eventually(lambda: all(told in fleet[name].because for name in "ab"), BEGINS, "it is told", explain=fleet.picture)
    assert fleet["a"].etcd_pid() is fleet["b"].etcd_pid() is None
    fleet.start("c")

    fleet.healthy(WELL)
    assert len(fleet["a"].etcd.everything("k/")) == 201


@pytest.mark.parametrize(
    ("alone", "since", "elections"),
    [
        (50, 0, 0),
        (1, 100, 1),
        pytest.param(1, 100, 0, marks=pytest.mark.long),
        pytest.param(50, 0, 1, marks=pytest.mark.long),
        pytest.param(50, 100, 2, marks=pytest.mark.long),
    ],
)
def test_who_alone_has_the_last_writes_and_comes_late_ends_no_leader(
    new_fleet: Callable[..., Fleet], alone: int, since: int, elections: int
) -> None:
    """No record tells of them. Its etcd would answer the leader's with an index that that has never had, or would never
    be brought in line. After `elections` that the others have forgotten, raft would take its entries for theirs, or it
    would lead."""
    fleet = new_fleet(extra=QUICK)
    fleet.start()
    fleet.healthy(BEGINS)
    eventually(lambda: snapshots(fleet), BEGINS, "the first snapshot, which would tell of them later, is taken")
    whole, (harmed, behind) = fleet.leader(), fleet.followers()
    behind.etcd.put("k/old", "1")
    power_off([behind])
    paused = harmed.pause_etcd()
    shutil.copytree(harmed.data / "member", image(harmed))
    harmed.resume_etcd(paused)
    for _ in range(elections):
        whole.serves(BEGINS)
        power_off([whole, harmed])
        fleet.start(whole.name, harmed.name)
    whole.serves(BEGINS)
    for number in range(alone):
        whole.etcd.put(f"k/abandoned/{number}", "1")
    whole.etcd.put("the log notes with this that those were committed", "1")
    power_off([whole, harmed])
    shutil.rmtree(harmed.data / "member")
    image(harmed).rename(harmed.data / "member")
    for alive in fleet.store.rglob("alive.json"):
        alive.unlink()
    fleet.start(harmed.name, behind.name)
    leader = fleet.leader()
    for number in range(since):
        leader.etcd.put(f"k/since/{number}", "1")

    fleet.start(whole.name)

    fleet.healthy(BEGINS)
    assert f"{whole.name} has" in fleet.founded()[1]["loss"]["says"]
    assert whole.etcd.everything("k/").keys() == {"k/old", *(f"k/since/{number}" for number in range(since))}
    (kept,) = (whole.data / "eco" / "old").rglob("*.wal")
    assert f"k/abandoned/{alone - 1}".encode() in kept.read_bytes()


@pytest.mark.long
def test_an_image_keeps_its_turn_when_its_agent_begins_anew_and_knows_nothing(new_fleet: Callable[..., Fleet]) -> None:
    """Its etcd has had no leader, and answers nothing. Beside it the other image would start, and elect."""
    fleet = imaged(new_fleet(extra=QUICK))
    write_and_revert(fleet, [fleet["a"], fleet["b"]])
    runs, waits = boot_images(fleet)
    pid, reach = runs.etcd_pid(), runs.status()["last_index"]

    runs.kill_agent(stay_down=True)
    (runs.data / "eco" / "cautions.json").unlink()
    runs.revive()
    runs.shows("WAITING_FOR_QUORUM", BEGINS)

    assert (runs.etcd_pid(), waits.etcd_pid()) == (pid, None)
    assert runs.status()["last_index"] == reach > 0
    fleet.start("c")
    fleet.healthy(WELL)
    assert len(fleet["a"].etcd.everything("k/")) == 201
    assert len(fleet.founded()) == 1
