"""A removal that the database has applied, and of which the log does not say that it was committed.

etcd writes the commit index with the next entry. Killed before that, it begins with the voters of before the removal
(before 3.7, raft has them from the log alone), and asks for the vote of one that it turns away itself, and that has
ended. Where no majority is left without that one, as after two voters have become one, nobody is ever elected.

What was applied was committed, so the record that etcd was about to write is appended for it. This is all that is ever
written into a log that is in use. No entry is touched, and a power cut leaves a torn write, as one of etcd's does.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from eco.core.model import DATABASE
from eco.etcd import bolt, tail, wal
from eco.etcd.holdings import is_locked

if TYPE_CHECKING:
    from pathlib import Path

    from eco.etcd.holdings import Findings

_NUMBER = rb"[\x80-\xff]*[\x00-\x7f]"
_REMOVAL = re.compile(rb"\x08\x01(?:[\x10\x18]%b){2}\x22.(?:\x08%b)?\x10\x01\x18" % (_NUMBER, _NUMBER), re.DOTALL)
"""An entry that changes the members, by a raftpb.ConfChange {1: request, 2: type, 3: member} that removes one."""


def unnoted(member: Path, found: Findings) -> int:
    """The index of such a removal in this `member/`; 0 for none. Who was removed itself may as well vote once more.

    Raises `OSError`, `Corrupt`, `Unavailable`.
    """
    log = found.log
    if log.damage or log.commit >= found.committed or not found.removed or log.member_id in found.removed:
        return 0
    _, index = wal.find(member / "wal", _REMOVAL, since=log.commit)
    if not log.commit < index <= found.committed or is_locked(member / DATABASE):
        return 0
    if wal.read_to_end(member / "wal", since=index)[0].commit >= index:  # a glance misses a commit before many entries
        return 0
    applied = bolt.read(member / DATABASE)
    return index if wal.term_at(member / "wal", applied.consistent_index) == applied.term > 0 else 0


def note(member: Path, index: int) -> None:
    """Say in the log that this entry is committed. One that is damaged is left as it is. Raises `OSError`."""
    log, end = wal.read_to_end(member / "wal", since=index)
    if end is not None and not log.damage:
        tail.commit(log, end, index)
