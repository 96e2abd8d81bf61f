"""What follows an entry is found in a log that is damaged before it, and nothing is ever taken across a gap."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from eco.etcd import tail, wal
from tests.etcd.test_wal import Writer

if TYPE_CHECKING:
    from pathlib import Path

APPLIED, LAST = 20, 30


def written() -> tuple[Writer, int]:
    """A log of two segments, and the offset in the first one of the entry before `APPLIED`."""
    writer, before = Writer(), 0
    for index in range(1, LAST + 1):
        before = len(writer.segments[0]) if index == APPLIED - 1 else before
        writer.entry(2, index, bytes([index]) * 3 * index)
        writer.state(2, 0xA, index - 1)
        if index == APPLIED + 5:
            writer.cut()
    return writer, before


@settings(deadline=None, max_examples=300, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(st.integers(0, 2300), st.one_of(st.binary(min_size=1, max_size=600), st.integers(1, 600).map(bytes)))
def test_whatever_is_overwritten_what_is_found_was_written_so(tmp_path: Path, at: int, junk: bytes) -> None:
    writer, before = written()
    sound = list(wal.behind(writer.save(tmp_path), 2, APPLIED))
    first = writer.segments[0]
    writer.segments[0] = first[:at] + junk + first[at + len(junk) :]

    found = list(wal.behind(writer.save(tmp_path), 2, APPLIED))

    assert wal.last_entry(sound) == (2, LAST)
    assert found == (sound if at + len(junk) <= before else sound[: len(found)])


def test_a_hole_of_megabytes_is_passed(tmp_path: Path) -> None:
    writer = Writer()
    writer.entry(2, 1, b"x" * (3 << 20))
    hole = len(writer.segments[0])
    for index in (2, 3, 4):
        writer.entry(2, index)
    writer.segments[0] = bytes(hole) + writer.segments[0][hole:]

    assert wal.last_entry(wal.behind(writer.save(tmp_path), 2, 3)) == (2, 4)


def test_nothing_follows_an_entry_of_another_term_or_one_that_was_replaced(tmp_path: Path) -> None:
    writer, _ = written()
    assert not list(wal.behind(writer.save(tmp_path), 3, APPLIED))

    writer.entry(3, APPLIED - 1)

    assert not list(wal.behind(writer.save(tmp_path), 2, APPLIED))


def test_nothing_is_taken_across_a_segment_that_is_missing(tmp_path: Path) -> None:
    writer, _ = written()
    writer.cut()
    writer.entry(2, LAST + 1)
    wal.segments(writer.save(tmp_path))[1].unlink()

    assert wal.last_entry(wal.behind(tmp_path, 2, APPLIED)) == (2, APPLIED + 5)


def test_what_is_salvaged_is_a_sound_log_of_the_same_member(tmp_path: Path) -> None:
    writer, before = written()
    writer.segments[0] = bytes(before) + writer.segments[0][before:]

    assert tail.salvage(writer.save(tmp_path / "damaged"), tmp_path / "salvaged", 2, APPLIED)

    assert wal.read(tmp_path / "salvaged") == wal.Log("a", "c", 2, LAST, term=2, vote="a", commit=LAST - 1)
