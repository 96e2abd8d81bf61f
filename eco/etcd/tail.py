"""Writing into a *copy* of a write-ahead log: what makes every entry of it committed.

etcd applies entries up to the commit index of the last HardState record. A follower learns late
what is committed, and notes it later still: entries that clients hold an acknowledgement for lie
behind that index. Of a majority of frozen logs the one with the highest last (term, index) holds
every committed entry, and its tail may be committed as a new leader would commit it (Raft, 5.4.1).
One further HardState record, with commit = last index, says so.

A copy must also never speak for the member that it was copied from, whose peers may live: a leader
would count the copy's answer as the member's. So it gets another cluster id, which every peer
refuses (rafthttp: 412, "cluster ID mismatch"). And it must never lead, as an only voter would. So it gets
the id of no member, and raft lets nobody stand for election who is not in its configuration (raft.go,
promotable). The checksum rolls through all records, so the new ids are such as leave it as it is.

Nothing here is atomic: a copy that was half written is thrown away. (`eco.etcd.removals` appends to a sound original.)
"""

from __future__ import annotations

import re
from struct import Struct
from typing import TYPE_CHECKING

from google_crc32c import extend

from eco.errors import Corrupt
from eco.etcd import wal
from eco.etcd.durable import flush

if TYPE_CHECKING:
    from pathlib import Path

_LENGTH = Struct("<Q")
_MORE, _PAYLOAD = 0x80, 0x7F
_IDS = re.compile(rb"\x08([\x80-\xff]*)[\x00-\x7f]\x10([\x80-\xff]*)[\x00-\x7f]")
"""The two varints of a log's metadata, but for their last bytes."""
_ROOM = 4096
"""Zero bytes that are left behind the last record, at least: they end the log."""


def commit(log: wal.Log, end: wal.End, index: int) -> None:
    """Append a HardState with this commit index where the sound records end, on the disk when it returns.

    Whatever lies behind `end` is gone then: torn bytes, damage, later segments. Raises `OSError`.
    """
    state = fields(max(log.term, log.last_term), int(log.vote or "0", 16), index)
    record = framed(wal.STATE, extend(end.crc, state), state)
    for path in wal.segments(end.segment.parent):
        if path.name > end.segment.name:
            path.unlink()
    with end.segment.open("r+b") as file:
        size = file.seek(0, 2)
        file.truncate(end.offset)
        file.seek(end.offset)
        file.write(record)
        file.truncate(max(size, end.offset + len(record) + _ROOM))
        file.flush()
        flush(file.fileno())


def disguise(directory: Path) -> None:
    """Give the log another member id and another cluster id, in place. Raises `Corrupt`, `OSError`."""
    for path in wal.segments(directory):
        offset, data = wal.metadata(path)
        with path.open("r+b") as file:
            file.seek(offset)
            file.write(other_ids(data))


def fields(*numbers: int) -> bytes:
    """A message of numbers, all of them written as etcd does: raftpb.HardState {1: term, 2: vote, 3: commit}, say."""
    return b"".join(numeric(field, number) for field, number in enumerate(numbers, 1))


def numeric(field: int, number: int) -> bytes:
    """A field that holds a number."""
    return bytes([field << 3]) + _varint(number)


def nested(field: int, message: bytes) -> bytes:
    """A field that holds bytes, or another message."""
    return bytes([field << 3 | 2]) + _varint(len(message)) + message


def framed(kind: int, crc: int, data: bytes) -> bytes:
    """A walpb.Record {1: type, 2: crc, 3: data} with its length before it, padded to eight bytes (encoder.go)."""
    record = bytes([0x08, kind, 0x10]) + _varint(crc) + nested(3, data)
    padding = -len(record) % 8
    length = len(record) | ((0x80 | padding) << 56 if padding else 0)
    return _LENGTH.pack(length) + record + bytes(padding)


def other_ids(metadata: bytes) -> bytes:
    """Metadata {1: member id, 2: cluster id} with two other ids, of the same length and the same crc32c.

    Raises `Corrupt` where an id is too short for that, as no hash is.
    """
    ids = _IDS.match(metadata)
    if ids is None:
        raise Corrupt("the write-ahead log does not say whose it is")
    return _flipped(metadata, sum(_unnoticed(metadata, range(*ids.span(field))) for field in (1, 2)))


def _unnoticed(metadata: bytes, positions: range) -> int:
    """Payload bits of these bytes that can be flipped together without a change of the checksum, as a mask.

    A checksum is linear: flipping bits flips those bits of it that belong to them, whatever else is
    there. Among more than 32 bits there is a set that flips none; Gauss finds it.
    """
    plain = extend(0, metadata)
    pivots: dict[int, tuple[int, int]] = {}
    for bit in (1 << (8 * (len(metadata) - 1 - position) + bit) for position in positions for bit in range(7)):
        change, flips = extend(0, _flipped(metadata, bit)) ^ plain, bit
        while change.bit_length() in pivots:
            known, with_it = pivots[change.bit_length()]
            change, flips = change ^ known, flips ^ with_it
        if not change:
            return flips
        pivots[change.bit_length()] = change, flips
    raise Corrupt("the write-ahead log has an id that etcd does not give")


def _flipped(data: bytes, mask: int) -> bytes:
    return (int.from_bytes(data, "big") ^ mask).to_bytes(len(data), "big")


def _varint(number: int) -> bytes:
    head = b""
    while number >= _MORE:
        head += bytes([number & _PAYLOAD | _MORE])
        number >>= 7
    return head + bytes([number])
