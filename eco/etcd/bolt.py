"""etcd's database, `member/snap/db` or a snapshot of it, read offline: never written, never locked.

`read` visits the few pages on the way to the facts. `check` visits every page that counts. `Passing`
(`eco.etcd.passing`) learns the facts of a stream. None of them trusts a byte: what etcd could not have
written raises `Corrupt`. A file that an etcd is writing to may be refused, or give a state that never was.
"""

from __future__ import annotations

import os
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING

from eco.errors import Corrupt
from eco.etcd.facts import KEY, Database, database, revision
from eco.etcd.pages import LARGEST_PAGE, Meta, Pages, newest, printed
from eco.etcd.passing import Passing

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from eco.core.model import Id

__all__ = ["EMPTY", "Database", "Passing", "check", "is_foreign", "opened", "read"]

EMPTY = Database(revision=1)
"""What a database says to which nothing was applied."""


def read(path: Path) -> Database:
    """Read what the database at `path` says. Raises `Corrupt`, or `OSError` when the disk does not give it.

    On the way to the last key and in the small buckets all is checked, and nothing else is looked at.
    """
    with opened(path) as pages:
        return _read(pages())


def check(path: Path) -> Database:
    """Read as `read` does, then visit every page that can be reached, as `etcdutl snapshot status` would.

    Some 4 microseconds a page. Raises `Corrupt` when pages are missing, used twice, or hold keys in
    a wrong order or place. Values are not looked at: etcd has no checksum of them, only a snapshot has.
    """
    with opened(path) as pages:
        told, every = _read(pages()), pages()
        for name, bucket in every.buckets().items():
            for leaf in every.leaves(name, bucket):
                if any(leaf.tags):
                    raise Corrupt(f"{leaf.where} of bucket {printed(name)} holds a bucket")
                if name == KEY:
                    for key in leaf.keys:
                        revision(key)
    return told


def is_foreign(told: Database, member: Id) -> bool:
    """Whether a database, which has `told` of other members, has never heard of this one.

    Not said of one of etcd 3.4, which tells no term: its restore leaves the members of before in it.
    """
    known = {*told.removed, *(each.id for each in told.members)}
    return bool(member and told.term and told.members) and member not in known


def _read(pages: Pages) -> Database:
    def last(bucket: bytes) -> int:
        leaf = pages.edge(KEY, bucket)[-1]
        return revision(leaf.keys[-1]) if leaf.keys else 0

    return database(pages, last)


@contextmanager
def opened(path: Path) -> Iterator[Callable[[], Pages]]:
    """Give what makes `Pages` of the file. `Corrupt` gets its path."""
    with path.open("rb", buffering=0) as file:
        try:
            meta = _whole(file.fileno())
            yield lambda: Pages(meta, partial(fetched, file.fileno(), meta.page_size))
        except Corrupt as fault:
            raise Corrupt(f"the database {path} is damaged: {fault}") from fault


def _whole(descriptor: int) -> Meta:
    """Read the meta page that counts of a file that is long enough for it."""
    meta, size = newest(os.pread(descriptor, 2 * LARGEST_PAGE, 0)), os.fstat(descriptor).st_size
    if size < meta.size:
        raise Corrupt(f"{size} bytes are left of {meta.size}")
    return meta


def fetched(descriptor: int, page_size: int, number: int, begin: int, size: int) -> bytes:
    raw = os.pread(descriptor, size, number * page_size + begin)
    if len(raw) < size:
        raise Corrupt(f"the file ends in page {number}")
    return raw
