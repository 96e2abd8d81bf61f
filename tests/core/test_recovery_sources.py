"""Which data a recovery begins from, where the longest log is not the one that holds the most."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from eco.core.decision import Memory, Situation
from eco.core.loans import preceding
from eco.core.model import ArchiveView, DataSet, Holding, Medium, Origin, Snapshot, Work
from eco.core.sight import Known
from eco.core.steps import Found, Hold, Restore
from eco.core.tick import tick
from eco.core.vetting import vet
from eco.core.view import View
from tests.core.scenes import POLICY, bare, burnt, founding, made_ready, mine, nothing, says, scene, settled, voter

FIVE = founding(1, tuple(voter(name) for name in "abcde"))
LOST = {"c": None, "d": None, "e": None}


def snapshot(index: int, term: int = 2) -> Snapshot:
    return Snapshot(f"at{index}", index, 1, generation=1, consistent_index=index, term=term, raw_sha256="x")


@pytest.mark.parametrize("term", [5, 3, 0])
def test_a_log_that_ends_in_what_nobody_followed_is_no_match_for_a_later_terms_snapshot(term: int) -> None:
    told = snapshot(95, term)
    cut_off = scene(mine((3, 100), pledge=2, lost="bc"), {"b": None, "c": None}, gone=("b", "c"), snapshots=(told,))

    step = settled(cut_off).step

    assert isinstance(step, Restore)
    assert (step.source == told) == (term == 5)
    log = DataSet("a", "member", 1, "ia", 3, 100)
    assert preceding(View(cut_off), log) == (() if term == 5 else (told,))


def test_what_a_log_did_not_give_is_looked_for_elsewhere() -> None:
    side, restored = made_ready()
    short = replace(restored, index=20, term=2, dropped="entries 21 to 50 are dropped")
    disk = mine((2, 50), pledge=2, lost="cde", side=side, restored=short)
    b = says("b", Holding.HOLDING, (2, 49), frozen=2)
    beside_b = scene(disk, {"b": b, **LOST}, gone=tuple(LOST), charters=(FIVE,))

    better = settled(beside_b).step
    alone = settled(replace(beside_b, peers={**beside_b.peers, "b": Known(replace(b, last_index=19))})).step
    stored = settled(replace(beside_b, archive=Known(ArchiveView((snapshot(50),))))).step

    assert isinstance(better, Hold)
    assert "b founds generation 2" in better.because
    assert isinstance(alone, Found)
    assert alone.loss is not None
    assert (alone.loss.index, alone.loss.until) == (20, 50)
    assert isinstance(stored, Restore)
    assert isinstance(stored.source, Snapshot)


def test_what_a_log_gave_is_remembered_while_something_else_is_made_ready() -> None:
    disk = mine((2, 50), pledge=2, lost="bc", side=made_ready(source="at49")[0])
    o = scene(disk, {"b": None, "c": None}, gone=("b", "c"), snapshots=(snapshot(49),))

    step = settled(replace(o, work=Work(2, "at49", gave={"member": (2, 20)}))).step

    assert isinstance(step, Restore)
    assert step.source == snapshot(49)


def test_a_learners_log_is_awaited_whatever_else_lies_beside_it() -> None:
    learner = says("d", Holding.HOLDING, (2, 90), frozen=2, side=2, side_incarnation="s")
    peers = {"b": None, "c": None, "d": learner}

    step = settled(scene(mine(pledge=3, lost="bc"), peers, gone=("b", "c"), charters=(founding(), burnt()))).step

    assert isinstance(step, Hold)
    assert "awaiting d" in step.because


def test_who_cannot_see_the_snapshots_leaves_them_to_the_next() -> None:
    seeing, blind = (
        scene(bare(), {"0": nothing("0", unable=why), "b": nothing("b"), "c": nothing("c")}, snapshots=(snapshot(50),))
        for why in ("", "access denied")
    )
    assert isinstance(settled(seeing).step, Hold)
    assert isinstance(settled(blind).step, Restore)


def test_no_leader_is_awaited_where_every_voters_own_disk_is_empty() -> None:
    """Anything less leaves somebody who may yet be elected, or a disk that may yet be mounted."""
    side, restored = made_ready(source="at50", origin=Origin.SNAPSHOT)
    disk, wiped = bare(side=side, restored=restored), {"b": nothing("b"), "c": nothing("c")}
    unproven = founding(1, (voter("a"), voter("b"), replace(voter("c"), medium=Medium.EPHEMERAL)))
    o = scene(disk, wiped, snapshots=(snapshot(50),))
    others = (
        scene(disk, wiped | {"c": None}, gone=("c",), snapshots=(snapshot(50),)),
        scene(disk, wiped | {"d": None}, snapshots=(snapshot(50),)),
        scene(disk, wiped | {"d": says("d", Holding.HOLDING)}, snapshots=(snapshot(50),)),
        scene(disk, wiped, charters=(unproven,), snapshots=(snapshot(50),)),
    )

    first = tick(Memory(), o, POLICY)

    assert isinstance(first.step, Found)
    for other in others:
        decision = tick(Memory(), other, POLICY)
        assert decision.situation is Situation.WAITING_FOR_QUORUM
        assert vet(first.step, View(other), decision.memory, POLICY).startswith("I4")
