"""What follows a database is found in a log that is damaged before it, and nothing is ever taken across a gap."""

from __future__ import annotations

import errno
import os
from contextlib import suppress
from itertools import count
from pathlib import Path
from tempfile import mkdtemp

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from eco.etcd import salvage, wal
from eco.etcd.bolt import Database
from tests.etcd.test_wal import Writer

APPLIED, LAST = 20, 30
DATABASE = Database(revision=2, term=2, consistent_index=APPLIED)


def written() -> tuple[Writer, int]:
    """A log of two segments, and the offset in the first one at which the entry `APPLIED` ends."""
    writer, applied = Writer(), 0
    for index in range(1, LAST + 1):
        writer.entry(2, index, bytes([index]) * 3 * index)
        applied = len(writer.segments[0]) if index == APPLIED else applied
        writer.state(2, 0xA, index - 1)
        if index == APPLIED + 5:
            writer.cut()
    return writer, applied


def overwrite(writer: Writer, at: int, junk: bytes) -> None:
    writer.segments[0] = writer.segments[0][:at] + junk + writer.segments[0][at + len(junk) :]


def salvaged(directory: Path, database: Database = DATABASE) -> list[bytes]:
    """The entries behind the database's in what is salvaged, which has to be a sound log of the same member."""
    into = Path(mkdtemp(dir=directory)) / "wal"
    if not salvage.write(directory, database, into):
        return []
    log = wal.read(into)
    assert (log.member_id, log.cluster_id, log.damage) == ("a", "c", "")
    return [record[1] for record in wal.remains(into) if record and record[0] == wal.ENTRY][1:]


def reach(directory: Path, database: Database = DATABASE) -> tuple[int, int]:
    log = salvage.reaching(directory, wal.read(directory), database)
    return log.last_term, log.last_index


@settings(
    deadline=None,
    max_examples=300,
    report_multiple_bugs=False,
    suppress_health_check=[HealthCheck.function_scoped_fixture],
)
@given(st.integers(0, 2300), st.one_of(st.binary(min_size=1, max_size=600), st.integers(1, 600).map(bytes)))
def test_whatever_is_overwritten_what_is_found_was_written_so(tmp_path: Path, at: int, junk: bytes) -> None:
    writer, applied = written()
    sound = salvaged(writer.save(tmp_path))
    overwrite(writer, at, junk)

    found = salvaged(writer.save(tmp_path))

    assert [wal.position(entry) for entry in sound] == [(2, index) for index in range(APPLIED + 1, LAST + 1)]
    assert found == (sound if at + len(junk) <= applied else sound[: len(found)])
    assert reach(tmp_path) == (2, LAST), "the second segment is whole, and another database may lead there"


def test_no_bit_up_to_the_end_of_the_databases_entry_costs_anything(tmp_path: Path) -> None:
    for at in range(written()[1]):
        writer, _ = written()
        overwrite(writer, at, bytes([writer.segments[0][at] ^ 1 << at % 7]))

        assert len(salvaged(writer.save(tmp_path))) == LAST - APPLIED, at


def test_a_hole_of_megabytes_is_passed(tmp_path: Path) -> None:
    writer = Writer()
    writer.entry(2, 1, b"x" * (3 << 20))
    hole = len(writer.segments[0])
    for index in (APPLIED, APPLIED + 1):
        writer.entry(2, index)
    overwrite(writer, 0, bytes(hole))

    assert reach(writer.save(tmp_path)) == (2, APPLIED + 1)


def test_no_read_that_fails_once_costs_an_entry(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    writer, pread, left = written()[0], os.pread, 0
    overwrite(writer, 200, b"junk")
    sound = salvaged(writer.save(tmp_path))

    def failing(file: int, size: int, at: int) -> bytes:
        nonlocal left
        if not (left := left - 1):
            raise OSError(errno.EIO, os.strerror(errno.EIO))
        return pread(file, size, at)

    monkeypatch.setattr(os, "pread", failing)

    for left in count(1):
        with suppress(OSError):
            assert (reach(tmp_path), salvaged(tmp_path)) == ((2, LAST), sound)
        if left > 0:
            break


def test_a_database_that_a_leader_has_sent_is_gone_on_from(tmp_path: Path) -> None:
    writer = Writer()
    for index in range(1, 10):
        writer.entry(2, index)
    writer.mark(APPLIED, 2)
    writer.state(2, 0xA, APPLIED)
    writer.entry(2, APPLIED + 1)
    overwrite(writer, 150, b"junk")

    assert reach(writer.save(tmp_path)) == (2, APPLIED + 1)


def test_a_database_that_tells_no_term_is_gone_on_from(tmp_path: Path) -> None:
    writer, _ = written()
    overwrite(writer, 200, b"junk")

    assert len(salvaged(writer.save(tmp_path), Database(revision=2, consistent_index=APPLIED))) == LAST - APPLIED


def test_nothing_follows_an_entry_of_another_term_or_one_that_was_replaced(tmp_path: Path) -> None:
    writer, _ = written()
    assert not salvaged(writer.save(tmp_path), Database(revision=2, term=3, consistent_index=APPLIED))

    writer.entry(3, APPLIED - 1)

    assert not salvaged(writer.save(tmp_path))


def test_a_log_that_ends_in_replaced_entries_is_damaged_and_reaches_as_far_as_its_database(tmp_path: Path) -> None:
    log = wal.read(written()[0].save(tmp_path))

    log = salvage.reaching(tmp_path, log, Database(revision=2, term=3, consistent_index=APPLIED))

    assert (log.last_term, log.last_index) == (3, APPLIED)
    assert "ends in term 2, and the database has applied an entry of term 3" in log.damage


def test_nothing_is_taken_across_a_segment_that_is_missing(tmp_path: Path) -> None:
    writer, _ = written()
    writer.cut()
    writer.entry(2, LAST + 1)
    wal.segments(writer.save(tmp_path))[1].unlink()

    assert len(salvaged(tmp_path)) == 5


def with_a_hole(writes: int) -> Writer:
    """A log that has lost a sector of a write of many entries, and so many writes behind that."""
    writer = Writer()
    for index in range(1, 101 + writes):
        writer.entry(2, index, b"x" * 50)
        if index >= 100:
            writer.state(2, 0xA, 0)
    overwrite(writer, 2048, bytes(512))
    return writer


@pytest.mark.parametrize("whole", [True, False])
def test_zeros_that_a_later_write_lies_behind_are_no_torn_write(tmp_path: Path, *, whole: bool) -> None:
    assert "a hole at byte" in wal.read(with_a_hole(1).save(tmp_path), whole=whole).damage
    assert not wal.read(with_a_hole(0).save(tmp_path), whole=whole).damage


def test_the_term_that_an_old_tool_leaves_in_a_restored_database_cuts_no_log() -> None:
    restored = wal.Log("a", "c", last_term=1, last_index=1, snapshot_term=1, snapshot_index=1)

    assert not salvage.cut(restored, Database(revision=2, term=7, consistent_index=1))
