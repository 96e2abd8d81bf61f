from __future__ import annotations

from datetime import UTC, datetime, timedelta, timezone

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from eco.cli.snapshot.listing import document, table
from eco.core.model import ArchiveView, Snapshot
from eco.errors import Refused
from eco.snapshots import choosing

NOW = datetime(2026, 3, 2, 12, 0, tzinfo=UTC)


def snapshot(generation: int, revision: int, taken: str, by: str = "n1") -> Snapshot:
    stamp = taken.replace("-", "").replace(":", "").removesuffix("+0000")
    return Snapshot(
        key=f"snapshots/{generation:08}/{revision:016x}-{stamp.lower()}z-{by}.db.zst",
        revision=revision,
        stored_size=1000,
        generation=generation,
        consistent_index=revision + 3,
        taken_at=taken,
        by=by,
        raw_size=4000,
        raw_sha256="ab",
    )


ORIGINAL = Snapshot("n1_00000000000003e8_etcd.backup", 1000, 500)
EARLY = snapshot(1, 100, "2026-03-01T10:00:00+00:00")
LATE = snapshot(1, 300, "2026-03-01T14:00:00+00:00")
REBORN = snapshot(2, 200, "2026-03-01T16:00:00+00:00")
VIEW = ArchiveView((ORIGINAL, EARLY, LATE, REBORN), {"snapshots/00000002/0-x-n2.db.zst": "its sum is wrong"})


def test_the_newest_is_the_best_and_not_the_one_of_the_highest_revision() -> None:
    assert choosing.newest(VIEW) is REBORN


def test_no_snapshot_at_all_is_refused() -> None:
    with pytest.raises(Refused, match="holds no snapshot that can be restored from; corrupt: 1"):
        choosing.newest(replace(VIEW, snapshots=()))


@pytest.mark.parametrize("name", [LATE.key, LATE.key.rpartition("/")[2], choosing.name_of(LATE), "t1400", "12c"])
def test_a_snapshot_is_named_by_its_key_its_name_or_a_part_of_it(name: str) -> None:
    assert choosing.named(VIEW, name) is LATE


@pytest.mark.parametrize(
    ("name", "because"),
    [
        ("", "an empty name"),
        ("n9", "no snapshot is called n9"),
        ("20260301", "may be 3 snapshots"),
        ("0-x-n2.db.zst", "is corrupt: its sum is wrong"),
        ("0-x-n2", "is corrupt: its sum is wrong"),
        ("x-n2", "0-x-n2 is corrupt: its sum is wrong"),
    ],
)
def test_a_name_of_none_of_several_or_of_a_corrupt_one_is_refused(name: str, because: str) -> None:
    with pytest.raises(Refused, match=because):
        choosing.named(VIEW, name)


def test_a_part_that_a_corrupt_one_has_too_does_not_choose_the_sound_one() -> None:
    view = ArchiveView((EARLY,), {LATE.key: "its sum is wrong"})

    with pytest.raises(Refused, match="n1 may be 2 snapshots"):
        choosing.named(view, "n1")


@pytest.mark.parametrize(("revision", "expected"), [(100, EARLY), (199, EARLY), (250, REBORN), (10**9, REBORN)])
def test_by_revision_it_is_the_best_that_holds_nothing_after_it(revision: int, expected: Snapshot) -> None:
    assert choosing.by_revision(VIEW, revision) is expected


def test_no_snapshot_is_as_early_as_that_revision() -> None:
    with pytest.raises(Refused, match="revision 99 or an earlier one"):
        choosing.by_revision(VIEW, 99)


@pytest.mark.parametrize(
    ("at", "expected"),
    [
        ("2026-03-01T10:00:00", EARLY),
        ("2026-03-01T15:59", LATE),
        ("20260301t140000z", LATE),
        ("2026-03-01T15:00+01:00", LATE),
        ("2026-03-01 14:59:59+01:00", EARLY),
        ("2026-03-02", REBORN),
    ],
)
def test_by_time_it_is_the_best_one_taken_by_then_in_utc_unless_it_says(at: str, expected: Snapshot) -> None:
    assert choosing.by_time(VIEW, choosing.instant(at)) is expected


def test_a_later_one_of_a_member_that_lagged_is_not_chosen_by_time() -> None:
    """Such as the final one of a node behind a partition, or a database that was lent."""
    lagging = snapshot(1, 200, "2026-03-01T15:00:00+00:00", by="n3")

    assert choosing.by_time(ArchiveView((EARLY, lagging, LATE)), choosing.instant("2026-03-01T15:30")) is LATE


def test_the_time_that_the_list_shows_of_a_snapshot_chooses_that_one() -> None:
    late = replace(LATE, taken_at="2026-03-01T14:00:00.870+00:00")
    view = ArchiveView((EARLY, late))
    assert choosing.by_time(view, choosing.instant("2026-03-01 14:00:00")) is late
    assert choosing.by_time(view, choosing.instant("2026-03-01 13:59:59")) is EARLY


def test_what_has_no_time_is_never_chosen_by_time_and_that_is_said() -> None:
    with pytest.raises(Refused, match="of 1 nobody wrote down when they were taken"):
        choosing.by_time(VIEW, choosing.instant("2026-02-28"))


@pytest.mark.parametrize("text", ["", "yesterday", "2h ago", "2026-13-01", "14:30", "2026-03-01T25:00"])
def test_what_is_no_time_is_said_with_an_example(text: str) -> None:
    with pytest.raises(ValueError, match="is not a time; write one such as 2026-03-01T14:30"):
        choosing.instant(text)


@pytest.mark.parametrize("text", ["2026-03-01+01:00", "2026-03-01-05:00", "20260301+0100"])
def test_the_zone_of_a_day_is_not_taken_for_its_hour(text: str) -> None:
    with pytest.raises(ValueError, match="is not a time"):
        choosing.instant(text)


@given(st.text(max_size=40))
def test_any_text_is_a_time_with_a_zone_or_none_at_all(text: str) -> None:
    try:
        when = choosing.instant(text)
    except ValueError:
        return
    assert when.utcoffset() is not None


@given(
    st.builds(
        Snapshot,
        key=st.text(max_size=30),
        revision=st.integers(0, 1 << 63),
        stored_size=st.integers(0, 1 << 63),
        taken_at=st.text(max_size=30) | st.datetimes(timezones=st.just(timezone(timedelta(hours=-14)))).map(str),
        by=st.text(max_size=300),
        raw_sha256=st.sampled_from(["", "ab"]),
        raw_size=st.integers(0, 1 << 70),
    )
)
def test_whatever_a_manifest_says_it_can_be_listed(hostile: Snapshot) -> None:
    assert table(ArchiveView((hostile,)), NOW).row_count == 1
    assert document(ArchiveView((hostile,)), NOW)["snapshots"][0]["key"] == hostile.key
    assert choosing.newest(ArchiveView((hostile,))) is hostile
