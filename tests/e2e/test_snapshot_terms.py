"""However a snapshot came about, its term is that of the entry at its index: recoveries rank by the two together."""

from __future__ import annotations

import json
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any

import pytest

from eco.errors import Corrupt
from eco.etcd import bolt, wal
from tests.e2e.gateway import NoAnswerError
from tests.e2e.patience import eventually
from tests.e2e.recovery import QUICK, destroy, lead, manifests, others, power_off, spoil_the_database
from tests.e2e.test_adoption import plain_in_place_of
from tests.e2e.test_reverted_machines import BEGINS, WELL, image, take

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from tests.e2e.harness import Fleet, Node

pytestmark = pytest.mark.long


def checked(fleet: Fleet, data: Path, generation: int) -> list[dict[str, Any]]:
    """The manifests of a generation, the furthest last, each of which agrees with the log in `data`."""
    told = [each for each in manifests(fleet).values() if each["generation"] == generation]
    told.sort(key=lambda each: each["consistent_index"])
    terms = [wal.term_at(data / "member/wal", each["consistent_index"]) for each in told]
    assert told
    assert [each["term"] for each in told] == terms
    return told


def write_alone(fleet: Fleet, leader: Node) -> None:
    """The others are switched off, and the leader appends what nobody commits."""
    for other in others(fleet, leader):
        other.pause_etcd()
    with suppress(NoAnswerError):
        leader.etcd.put("k/unsure", "1", timeout=0.2)
    power_off(others(fleet, leader))


def test_after_an_adoption_an_election_and_a_restore(new_fleet: Callable[..., Fleet]) -> None:
    """Nothing is written after any of them, and the restored database comes from a later term than it is given."""
    fleet = new_fleet(extra=QUICK)
    for plain in plain_in_place_of(fleet, "a", "b", "c"):
        plain.etcd.put("k/old", "1")
        plain.end()
        fleet[plain.name].revive()
        fleet[plain.name].serves(BEGINS)
    fleet.healthy(BEGINS)
    eventually(fleet.charters, BEGINS, "the cluster is registered", explain=fleet.picture)
    for _ in range(3):
        fleet.leader().ask("snapshot")
        lead(fleet, fleet.followers()[0])
    before = checked(fleet, fleet.leader().data, 1)
    assert len({each["term"] for each in before}) >= 3

    destroy(fleet.nodes.values())
    fleet.start()
    fleet.healthy(WELL)
    fleet.leader().ask("snapshot")

    assert checked(fleet, fleet[fleet.founded()[-1]["by"]].data, 2)[0]["term"] < before[-1]["term"]


def test_of_a_disk_whose_log_has_more_than_its_database(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK)
    fleet.start()
    fleet.healthy(BEGINS)
    lead(fleet, fleet.followers()[0])
    last = fleet.leader()
    last.etcd.put("k/old", "1")
    write_alone(fleet, last)

    assert last.stop() == 0

    assert checked(fleet, last.data, 1)[-1]["unsure"] > 0


def test_of_a_database_that_is_lent(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK)
    fleet.start()
    fleet.healthy(WELL)
    lead(fleet, fleet.followers()[0])
    longest, (lender, lost) = fleet.leader(), fleet.followers()
    longest.etcd.put("k/old", "1")
    write_alone(fleet, longest)
    power_off([longest])
    lost.wipe()
    spoil_the_database(longest)
    for manifest in manifests(fleet):
        for file in manifest.parent.glob(f"{manifest.stem}.*"):
            file.unlink()
    fleet.expect_panics("invalid database|failed to open database")
    take(lender)

    fleet.start()
    eventually(partial(manifests, fleet), WELL, "a database is lent", explain=fleet.picture)

    assert checked(fleet, image(lender), 1)[-1]["by"] == lender.name
    fleet.healthy(WELL)


def is_outrun(fleet: Fleet, leader: Node) -> bool:
    """Make an entry that changes nothing; whether the last sign of life tells of more than the leader's database."""
    leader.etcd.delete("k/none")
    with suppress(Corrupt, FileNotFoundError, StopIteration):  # either is being written
        beaten: int = json.loads(next(fleet.store.rglob("alive.json")).read_text())["index"]
        return bolt.read(leader.data / "member/snap/db").consistent_index < beaten
    return False


def test_the_final_one_has_the_entries_that_changed_nothing(new_fleet: Callable[..., Fleet]) -> None:
    """Without them it falls short of the last sign of life, and they are called lost."""
    fleet = new_fleet(extra=QUICK)
    fleet.start()
    fleet.healthy(BEGINS)
    last = fleet.leader()
    last.ask("snapshot")
    eventually(partial(is_outrun, fleet, last), BEGINS, "a sign of life", explain=fleet.picture)
    power_off(fleet.nodes.values())
    log = wal.read(last.data / "member/wal")

    last.revive()
    eventually(last.etcd_pid, BEGINS, "its etcd runs", explain=fleet.picture)
    assert last.stop() == 0
    final = checked(fleet, last.data, 1)[-1]
    destroy(fleet.nodes.values())
    fleet.start()
    fleet.healthy(WELL)

    assert not fleet.founded()[-1]["loss"]["until"], fleet.founded()[-1]["loss"]
    assert (final["term"], final["consistent_index"]) == (log.last_term, log.last_index)
