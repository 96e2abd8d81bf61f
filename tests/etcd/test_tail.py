from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from google_crc32c import extend
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from msgspec.structs import replace

from eco.errors import Corrupt
from eco.etcd import tail, wal
from tests.etcd.test_wal import Writer, fields

if TYPE_CHECKING:
    from pathlib import Path

HASTY = settings(max_examples=100, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])


def written(directory: Path, sizes: list[int], cuts: set[int], commit: int) -> Path:
    """A log with an entry of each size; a new segment begins after those whose numbers are in `cuts`."""
    writer = Writer()
    for index, size in enumerate(sizes, 1):
        writer.entry(3, index, bytes([index % 256]) * size)
        if index == commit:
            writer.state(3, 0xB, index)
        if index in cuts:
            writer.cut()
    for path in directory.iterdir() if directory.is_dir() else ():
        path.unlink()
    return writer.save(directory)


@HASTY
@given(
    sizes=st.lists(st.integers(0, 700), min_size=1, max_size=30),
    cuts=st.sets(st.integers(1, 30)),
    commit=st.integers(1, 30),
    torn=st.binary(max_size=300),
)
def test_one_record_makes_any_log_committed_and_removes_what_was_torn(
    sizes: list[int], cuts: set[int], commit: int, torn: bytes, tmp_path: Path
) -> None:
    directory = written(tmp_path / "wal", sizes, cuts, commit)
    log, end = wal.read_to_end(directory)
    assert end is not None
    with end.segment.open("r+b") as file:
        file.seek(end.offset)
        file.write(torn)

    tail.commit(log, end, log.last_index)

    assert wal.read(directory) == replace(log, term=3, commit=len(sizes))
    assert wal.read(directory, whole=False).last_index == len(sizes)


@HASTY
@given(sizes=st.lists(st.integers(0, 700), min_size=3, max_size=30), broken=st.integers(1, 30), data=st.data())
def test_a_damaged_log_is_cut_where_the_damage_begins(
    sizes: list[int], broken: int, data: st.DataObject, tmp_path: Path
) -> None:
    directory = written(tmp_path / "wal", sizes, {len(sizes) // 2}, 1)
    segment = data.draw(st.sampled_from(wal.segments(directory)))
    raw = bytearray(segment.read_bytes())
    raw[data.draw(st.integers(0, len(raw) - 1))] ^= broken
    segment.write_bytes(raw)
    log, end = wal.read_to_end(directory)

    if end is None:
        assert log.damage
        assert log.last_index == 0
        return
    tail.commit(log, end, log.last_index)

    mended = wal.read(directory)
    assert (mended.last_index, mended.commit, mended.torn) == (log.last_index, log.last_index, False)
    assert mended.last_index <= len(sizes)
    assert mended.damage in {"", "the write-ahead log does not say whose it is"}


def test_a_segment_whose_preallocation_is_used_up_grows(tmp_path: Path) -> None:
    directory = written(tmp_path, [100], set(), 1)
    (path,) = wal.segments(directory)
    log, end = wal.read_to_end(directory)
    assert end is not None
    path.write_bytes(path.read_bytes()[: end.offset])

    tail.commit(log, end, 1)

    assert path.stat().st_size > end.offset + 1000
    assert wal.read(directory).commit == 1


def test_the_term_is_that_of_the_last_entry_where_no_state_tells_it(tmp_path: Path) -> None:
    writer = Writer()
    writer.entry(7, 1)
    log, end = wal.read_to_end(writer.save(tmp_path))
    assert end is not None

    tail.commit(log, end, 1)

    assert (wal.read(tmp_path).term, wal.read(tmp_path).vote) == (7, "")


@given(member=st.integers(1 << 42, (1 << 64) - 1), cluster=st.integers(1 << 42, (1 << 64) - 1))
def test_any_ids_have_others_of_the_same_checksum(member: int, cluster: int) -> None:
    metadata = fields(member, cluster)

    other = tail.other_ids(metadata)

    assert not other.startswith(fields(member))
    assert not other.endswith(tail.numeric(2, cluster))
    assert len(other) == len(metadata)
    assert extend(0, other) == extend(0, metadata)
    assert extend(0x1234, other) == extend(0x1234, metadata)


def test_a_disguised_log_is_sound_and_nobodys(tmp_path: Path) -> None:
    writer = Writer(member=0xABCD_EF01_2345_6789, cluster=0xCDEF_0123_4567_89AB)
    for index in range(1, 31):
        writer.entry(2, index)
        if index % 10 == 0:
            writer.state(2, 0xA, index)
            writer.cut()
    before = wal.read(writer.save(tmp_path))

    tail.disguise(tmp_path)

    after = wal.read(tmp_path)
    assert after == replace(before, cluster_id=after.cluster_id, member_id=after.member_id)
    assert after.member_id != before.member_id
    assert after.cluster_id != before.cluster_id


@pytest.mark.parametrize("metadata", [b"", b"\x08", b"\x08\x01", fields(1, 1), b"\xff" * 40])
def test_an_id_that_is_none_is_corrupt(metadata: bytes) -> None:
    with pytest.raises(Corrupt):
        tail.other_ids(metadata)
