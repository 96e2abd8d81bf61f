"""What a charter says of a recovery from a snapshot: where nothing tells of a later write, that is said, too."""

from __future__ import annotations

from typing import Any

import pytest
from msgspec.structs import replace

from eco.core.decision import CHARTER, Cautions, Memory
from eco.core.model import ArchiveView, Beat, Order, Origin, Snapshot, Work
from eco.core.reseeding import age, loss
from eco.core.sight import Known
from eco.core.steps import Found
from eco.core.tick import tick
from eco.core.view import View
from tests.core.scenes import POLICY, bare, founding, made_ready, nothing, scene

LAST = Snapshot("s5", 40, 1, 1, 50, 2, taken_at="2026-03-01T10:00:00+00:00", raw_sha256="x", voters=("ma",))
FINAL = replace(LAST, voters=())
BEAT = Beat(9, at="2026-03-01T09:59:50+00:00", index=50, revision=40, generation=1)
ARCHIVE = ArchiveView((LAST,))


def said(source: Snapshot = LAST, archive: ArchiveView = ARCHIVE, alive: Beat = BEAT, **other: Any) -> str:
    side, restored = made_ready(3, source.key, Origin.SNAPSHOT)
    view = View(scene(bare(), {}, archive=Known(archive), alive=alive, **other))
    lost = loss(view, Memory(), side, restored, source)
    assert lost is not None
    return lost.says


def test_where_no_later_write_is_known_of_the_condition_is_told() -> None:
    """The risk comes first: a crash just after a snapshot leaves the same traces as a stop in order."""
    assert said().startswith("writes after revision 40 (raft index 50) may be lost")
    assert "only if all nodes were stopped in order while they served, the last has logged this" in said()


def test_the_condition_comes_first_where_the_snapshot_is_of_an_etcd_that_had_ended() -> None:
    condition, risk = said(FINAL, ArchiveView((FINAL,))).split("; else ")

    assert condition.startswith("nothing is lost if all nodes were stopped in order")
    assert risk.startswith("writes after revision 40 (raft index 50) may be lost: up to 60 s")


@pytest.mark.parametrize("facts", [{"alive": replace(BEAT, index=51)}, {"work": Work(2, hopeless={"s4": "corrupt"})}])
def test_it_does_not_where_more_is_to_be_told(facts: dict[str, Any]) -> None:
    archive = ArchiveView((replace(FINAL, key="s4"), FINAL))

    assert said(FINAL, archive, **facts).startswith("writes after revision 40")


@pytest.mark.parametrize(
    "facts",
    [
        {"alive": replace(BEAT, revision=41)},
        {"alive": replace(BEAT, index=51)},
        {"alive": Beat(0)},
        {"charters": (founding(), founding(2))},
        {"archive": ArchiveView((LAST, replace(LAST, key="s6", consistent_index=60)))},
        {"archive": replace(ARCHIVE, condemned={"s6": "it is corrupt"})},
        {"archive": replace(ARCHIVE, unread={"s6": "access denied"})},
    ],
)
def test_with_any_sign_of_more_it_is_not(facts: dict[str, Any]) -> None:
    assert said(**facts).startswith("writes after revision 40 (raft index 50) may be lost")
    assert "stopped in order" not in said(**facts)


def test_a_corrupt_snapshot_is_named_before_the_store_is_listed_again() -> None:
    archive = ArchiveView((LAST, replace(LAST, key="s6", consistent_index=60)))
    work = Work(2, hopeless={"s6": "it is corrupt", "some/place": "it is empty"})

    assert said(archive=archive, work=work).endswith("passed over, as they cannot be restored from: s6")


def test_so_is_one_of_the_original_operators_whose_name_tells_no_order() -> None:
    older, newer = Snapshot("z_0000000000000028_etcd.backup", 40, stored_size=1), "a_0000000000000029_etcd.backup"
    archive = ArchiveView((older,), condemned={newer: "it is corrupt"})

    assert said(older, archive, work=Work(2, hopeless={newer: "it is corrupt"})).endswith(newer)


def test_a_misnamed_backup_is_named_where_it_might_have_come_first() -> None:
    older, misnamed = Snapshot("z_0000000000000028_etcd.backup", 40, stored_size=1), "plain_61_etcd.backup"

    assert said(older, ArchiveView((older,), misnamed=misnamed)).endswith(f"restored from: {misnamed}")
    assert misnamed not in said(archive=replace(ARCHIVE, misnamed=misnamed))


def test_no_seconds_are_told_of_a_snapshot_that_may_have_been_lent_to_the_next_generation() -> None:
    assert "up to 60 s" in said()
    assert "up to" not in said(alive=replace(BEAT, generation=2))


@pytest.mark.parametrize(
    ("before", "after", "seconds"),
    [(100, 1000, 960), (0, 1000, 1060), (100, 110, 360), (None, 1000, None), (100, 0, None), (100, 100, None)],
)
def test_the_seconds_are_the_more_of_count_and_clocks_and_none_without_a_count(
    before: int | None, after: int, seconds: int | None
) -> None:
    beat = replace(BEAT, at="2026-03-01T10:05:00+00:00", index=90, served=after)

    assert age(View(scene(bare(), {}, alive=beat)), replace(LAST, served=before)) == seconds


def test_the_end_of_a_log_that_nobody_confirmed_is_told_all_the_same() -> None:
    final = replace(LAST, unsure=2)

    assert "so may up to 2 of the writes before it" in said(final, ArchiveView((final,)))


@pytest.mark.parametrize("witness", ["a", "b", "nobody"])
def test_an_empty_cluster_in_an_emptied_store_tells_of_a_loss_if_anybody_has_seen_the_earlier(witness: str) -> None:
    """The same order begins the very first one, where births are left to a person."""
    seen = {witness: f"{CHARTER} 1"}
    peers = {name: nothing(name, stored=seen.get(name, "")) for name in "bc"}
    o = scene(bare(), peers, charters=(), orders=(Order(1, 0, "n", "a person", "", accept_data_loss=True),))

    step = tick(Memory(cautions=Cautions(stored=seen.get("a", ""))), o, POLICY).step

    assert isinstance(step, Found)
    assert (step.loss is None) is (witness == "nobody")
