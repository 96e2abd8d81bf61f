"""What a log still gives that breaks off before the entry which its database has applied last.

The database stands for all up to that entry, so only what follows it is needed. Each record has the checksum that the
next one rolls on from, so a log can be checked from anywhere on. What follows is known by that entry itself, or by the
next one where it has the same term: one leader wrote both (Raft 5.3). Nothing is taken across a later gap.

Where the log breaks off, it may end in entries that were replaced since: its length says nothing, as its term comes
first. The original is only ever read.
"""

from __future__ import annotations

from itertools import chain, islice
from typing import TYPE_CHECKING

from google_crc32c import extend
from msgspec import Struct
from msgspec.structs import replace

from eco.etcd import wal
from eco.etcd.tail import fields, framed

if TYPE_CHECKING:
    from pathlib import Path

    from eco.etcd.bolt import Database


class _Run(Struct, frozen=True):
    """Records without a gap, by their numbers in `wal.remains`. They go on from an entry of `term`."""

    records: range
    term: int


def cut(log: wal.Log, database: Database) -> str:
    """The sentence that says that the log ends before what the database has applied; "" where it does not."""
    term, index = max(log.last_term, log.snapshot_term), max(log.last_index, log.snapshot_index)
    if database.consistent_index > index:
        ends, applied = f"at index {index}", f"{database.consistent_index}"
    elif database.term > term > 1:  # a restore writes term 1, and may leave the database's as it was
        ends, applied = f"in term {term}", f"an entry of term {database.term}"
    else:
        return ""
    return f"the write-ahead log ends {ends}, and the database has applied {applied}: the log was cut"


def is_anothers(log: wal.Log, database: Database) -> bool:
    """Whether the database is ahead of the log, and does not know the member whose log it is."""
    members = {member.id for member in database.members}
    return bool(cut(log, database) and log.member_id and members) and log.member_id not in members


def reaching(directory: Path, log: wal.Log, database: Database) -> wal.Log:
    """The log of `directory`; where it was cut or is damaged, as damaged, and with the last entry that it or the
    database tells of. That may lie behind a gap: whether another database leads there, only an extraction shows.

    Raises `OSError`.
    """
    ends = cut(log, database)
    if not (log.damage or ends):
        return log
    applied = (database.term or log.last_term, database.consistent_index)  # etcd 3.4 does not write the term down
    term, index = max((log.last_term, log.last_index), furthest(directory, database), applied if ends else (0, 0))
    return replace(log, last_term=term, last_index=index, damage=log.damage or ends)


def furthest(directory: Path, database: Database) -> tuple[int, int]:
    """Term and index of the last entry behind every damage, from the segment of the database's own on; zeros where
    there is none. Raises `OSError`."""
    records = wal.remains(directory, since=database.consistent_index)
    return max((wal.position(record[1]) for record in records if record and record[0] == wal.ENTRY), default=(0, 0))


def write(directory: Path, database: Database, into: Path) -> bool:
    """Write into a new directory a sound log of what follows the database; False where nothing tells.

    The database's own last entry is an empty one in it. Raises `OSError`.
    """
    index = database.consistent_index
    if (run := _following(directory, database)) is None or (whose := _whose(directory, database)) is None:
        return False
    head = [(wal.CRC, b""), whose, (wal.SNAPSHOT, fields(0, 0)), (wal.ENTRY, fields(0, run.term, index))]
    records = islice(wal.remains(directory, since=index), run.records.start, run.records.stop)
    into.mkdir(mode=0o700, parents=True)
    with (into / f"{0:016x}-{0:016x}.wal").open("xb") as file:
        crc = 0
        for kind, data in chain(head, (each for each in records if each and each[0] != wal.METADATA)):
            crc = extend(crc, data)
            file.write(framed(kind, crc, data))
    return True


def _whose(directory: Path, database: Database) -> tuple[int, bytes] | None:
    """The record that says whose the log is. Where no segment has it, it is any voter's of the database."""
    own = (each for each in wal.remains(directory) if each and each[0] == wal.METADATA)
    voters = ((wal.METADATA, fields(int(voter, 16), int(voter, 16))) for voter in database.voters)
    return next(chain(own, voters), None)


def _following(directory: Path, database: Database) -> _Run | None:
    """What follows the database's last entry; None where that is not found, or was replaced."""
    index = database.consistent_index
    first, end, term = None, -1, 0
    for number, record in enumerate(wal.remains(directory, since=index)):
        if record is None:
            continue
        if record[0] == wal.ENTRY:
            entry = wal.position(record[1])
            if entry[1] == index and database.term in {0, entry[0]}:
                first, end, term = number + 1, number, entry[0]
            elif entry == (database.term, index + 1):
                first, end, term = number, number, entry[0]
            elif entry[1] <= index:
                first = None
        end += end == number
    return None if first is None else _Run(range(first, end), term)
