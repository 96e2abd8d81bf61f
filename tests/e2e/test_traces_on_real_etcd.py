"""Traces of docs/design.md, section 13, on real etcd: what a recovery begins from, and whom it awaits before.

They are those of `tests/sim/test_traces_of_recoveries.py` that rest on what etcd's own logs and databases hold.
"""

from __future__ import annotations

from contextlib import suppress
from signal import SIGSTOP
from typing import TYPE_CHECKING

import pytest

from tests.e2e.gateway import NoAnswerError
from tests.e2e.harness import merged
from tests.e2e.patience import eventually
from tests.e2e.recovery import (
    QUICK,
    SERVICE,
    STRENGTH,
    arm,
    check_loss,
    check_no_loss,
    destroy,
    make_fragile,
    met,
    newest,
    others,
    power_off,
    recovered,
    revive,
    snapshots,
    spoil_the_database,
    unclaimed,
)
from tests.e2e.test_hostile_stores import mood_of, turns
from tests.e2e.test_recovery_never_wrongly import LONGER, WAITS, read_only, writable

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from tests.e2e.harness import Fleet, Node

pytestmark = pytest.mark.long

SWAP = r"stamp\.json: .*swapping"
"""A generation is founded, and lies beside its place."""


def last_write(fleet: Fleet) -> int:
    """End the load; the last revision that it was told."""
    fleet.ledger.stop()
    return max(put.revision for put in fleet.ledger.book.puts)


def holds(node: Node, revision: int) -> bool:
    """Whether its etcd has applied this revision."""
    with suppress(NoAnswerError):
        return node.etcd.standing().revision >= revision
    return False


def test_the_log_of_a_learner_counts_trace05(new_fleet: Callable[..., Fleet]) -> None:
    """A voter lags behind; the others, who have acknowledged the last writes, are destroyed."""
    fleet = new_fleet(extra=QUICK).born()
    lagging = fleet.followers()[0]
    acknowledging = others(fleet, lagging)
    read_only(fleet)  # nobody is promoted
    learner = fleet.add("d")
    fleet.group.desired = 4
    fleet.group.publish()
    learner.revive()
    learner.shows("CATCHING_UP", WAITS)
    power_off([lagging])
    fleet.ledger.flowing()
    last = last_write(fleet)
    eventually(lambda: holds(learner, last), WAITS, "d holds the last write", explain=fleet.picture)

    destroy(acknowledging)
    writable(fleet)
    revive([lagging, *acknowledging])

    fleet.healthy(SERVICE + STRENGTH)
    assert [charter["by"] for charter in fleet.founded()[1:]] == ["d"]
    assert fleet.judge() == ()


def test_a_learner_whose_volume_is_late_is_awaited_although_nobody_remembers_it(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet("a", extra=QUICK).born()
    voter = fleet["a"]
    voter.ask("snapshot")
    voter.ask("pause")  # nobody is promoted
    learner = fleet.add("b")
    fleet.group.desired = 2
    fleet.group.publish()
    learner.revive()
    learner.shows("CATCHING_UP", WAITS)
    fleet.ledger.flowing()
    last = last_write(fleet)
    eventually(lambda: holds(learner, last), WAITS, "b holds the last write", explain=fleet.picture)

    power_off([learner])
    destroy([voter])
    fleet.group.volumes["b"] = "another"
    fleet.group.publish()
    mislay([learner])
    voter.revive()
    voter.explains("awaiting b, .* on a volume that is not mounted", WAITS)
    power_off([learner])
    del fleet.group.volumes["b"]
    fleet.group.publish()
    find([learner])

    fleet.healthy(SERVICE + STRENGTH)
    assert [charter["by"] for charter in fleet.founded()[1:]] == ["b"]
    assert fleet.judge() == ()


def test_data_that_was_set_aside_counts_trace05(new_fleet: Callable[..., Fleet]) -> None:
    """A node's data does not start, and was set aside for a new beginning as a learner; then the others are lost."""
    fleet = new_fleet(extra=QUICK)
    damaged, lost = fleet["c"], [fleet["a"], fleet["b"]]
    make_fragile(fleet, damaged, only=r"stamp\.json: generation 0 join", end=SIGSTOP)
    fleet.expect_panics("panic|fatal|goroutine")
    fleet.born()
    eventually(lambda: snapshots(fleet), WAITS, "the one after the birth is there, and holds less")
    fleet.ledger.flowing()
    last = last_write(fleet)
    eventually(lambda: holds(damaged, last), WAITS, "c holds the last write", explain=fleet.picture)

    power_off([damaged])
    spoil_the_database(damaged)
    arm(damaged)
    damaged.revive()
    eventually(lambda: met(damaged), SERVICE, "c is about to begin anew", explain=fleet.picture)
    destroy(lost)
    revive(lost)
    damaged.resume_agent()

    fleet.healthy(SERVICE + STRENGTH)
    assert [charter["by"] for charter in fleet.founded()[1:]] == ["c"]
    assert fleet.judge() == ()


def test_where_a_generation_died_at_birth_the_voters_before_it_are_awaited_trace06(
    new_fleet: Callable[..., Fleet],
) -> None:
    """Who founded generation 2 is destroyed before it served; the other survivor is off, and there is a snapshot."""
    fleet = new_fleet("abcd", extra=QUICK)
    survivors = [fleet["c"], fleet["d"]]
    for node in survivors:
        make_fragile(fleet, node, only=SWAP)
    cluster = newest(fleet.born())[1]
    fleet.leader().ask("snapshot")
    power_off([fleet["a"]])  # from here on it takes both survivors to acknowledge a write
    fleet.ledger.flowing()

    since = destroy([fleet["a"], fleet["b"]])
    for node in survivors:
        arm(node)
        node.supervised = False
    revive([fleet["a"], fleet["b"]])
    founder = eventually(
        lambda: next(filter(met, survivors), None), SERVICE, "generation 2 is founded", explain=fleet.picture
    )
    (other,) = (node for node in survivors if node is not founder)
    power_off([other])
    (other.home / "armed").unlink()
    empty = [fleet["a"], fleet["b"], founder]  # nobody remembers what the other has told: the records alone do
    destroy(empty)
    revive(empty)

    fleet["a"].explains(f"awaiting {other.name}, which may hold more of an earlier generation", WAITS)
    unclaimed(fleet, LONGER)
    other.revive()
    charter = recovered(fleet, since, 3, within=2 * SERVICE)
    assert charter["by"] == other.name
    check_no_loss(fleet, charter, cluster)


def mislay(nodes: Iterable[Node]) -> None:
    """Start them on empty directories, as if their disks were new."""
    for node in nodes:
        node.data.rename(node.home / "volume")
    revive(nodes)


def find(nodes: Iterable[Node]) -> None:
    """Their data was there all the time."""
    power_off(nodes)
    for node in nodes:
        node.wipe()
        (node.home / "volume").rename(node.data)
    revive(nodes)


def test_nothing_that_was_done_for_a_burnt_number_counts_for_the_next_trace09_trace19_trace21(
    new_fleet: Callable[..., Fleet],
) -> None:
    """a has made generation 2 ready when what was lost comes back; b, frozen for it, too, does not hear that it is off.

    Since then the first generation has served: the copy lacks what it acknowledged.
    """
    fleet = new_fleet("abcd", extra=QUICK)
    a, b, *lost = fleet.nodes.values()
    place = {"dir": str(fleet.store), "mood": str(mood_of(fleet)), "calls": str(fleet.directory / "calls")}
    b.extra = merged(b.extra, {"snapshot": {"provider": "hostile", **place}})
    fleet.configure(b)
    cluster = newest(fleet.born())[1]
    power_off([b])
    fleet.ledger.flowing()

    read_only(fleet)
    power_off(lost)
    mislay(lost)
    b.revive()
    a.says("Found failed: .*store", 2 * WAITS)
    turns(fleet, denied=["list", "read"])
    find(lost)
    a.explains("no voter set is broken any more", WAITS)
    writable(fleet)
    fleet.ledger.flowing(SERVICE)
    assert [charter["verdict"] for charter in fleet.charters()] == ["founds", "burns"]

    since = destroy(lost)
    revive(lost)
    a.explains("awaiting b .*not frozen for number 3", WAITS)
    unclaimed(fleet, LONGER)
    turns(fleet)
    charter = recovered(fleet, since, 3, within=2 * SERVICE)
    assert charter["by"] == "a"
    check_no_loss(fleet, charter, cluster)


def test_a_log_that_was_read_before_its_node_froze_does_not_count_trace10(new_fleet: Callable[..., Fleet]) -> None:
    """One survivor lags behind; the other, which has the last writes, is paused for maintenance and pledges nothing."""
    fleet = new_fleet("abcd", extra=QUICK)
    cluster = newest(fleet.born())[1]
    lagging, paused = fleet.followers()[:2]
    power_off([lagging])  # from here on it takes all others to acknowledge a write
    fleet.ledger.flowing()
    paused.ask("pause")

    lost = [node for node in others(fleet, lagging) if node is not paused]
    since = destroy(lost)
    paused.kill_etcd()
    revive([lagging, *lost])

    lagging.explains(rf"awaiting {paused.name} \(paused\)", WAITS)
    unclaimed(fleet, LONGER)
    paused.ask("resume")
    charter = recovered(fleet, since, 2)
    assert charter["by"] == paused.name
    check_no_loss(fleet, charter, cluster)


def test_a_generation_that_lies_beside_an_empty_disk_is_not_lost_trace20(new_fleet: Callable[..., Fleet]) -> None:
    """All disks were wiped; who founded generation 2 from the snapshot is paused before it is in its place."""
    fleet = new_fleet(extra=QUICK)
    founder = fleet["a"]
    make_fragile(fleet, founder, only=SWAP)
    cluster = newest(fleet.born())[1]
    fleet.leader().ask("snapshot")

    since = destroy(fleet.nodes.values())
    arm(founder)
    for node in fleet.nodes.values():
        node.start()
    eventually(lambda: met(founder), SERVICE, "a has founded generation 2, and dies", explain=fleet.picture)
    (founder.data / "eco" / "paused").touch()
    founder.revive()

    founder.shows("PAUSED", WAITS)
    unclaimed(fleet, LONGER)
    founder.ask("resume")
    charter = recovered(fleet, since, 2, within=2 * SERVICE)
    assert charter["by"] == "a"
    check_loss(fleet, charter, cluster)
