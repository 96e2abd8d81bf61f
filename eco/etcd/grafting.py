"""A database is restored where it lies: etcd's tool works on an excerpt, and what it made of that is grafted on.

The tool copies a database and walks through it five times, to change a few hundred bytes: it empties the member
lists, writes a new member and the consistent index, and puts one key behind the last to raise the revision (etcdutl
snapshot/v3_snapshot.go). So it is given just those buckets and the last key. What they are afterwards is written as
one transaction of bbolt would: new pages behind the old ones, and meta pages that name a new root. No page of the
old tree is written to, and nothing here knows what the tool's changes mean.

No list of free pages is written: bbolt makes one when it opens such a file, as at every start of etcd on Linux.
Nothing is synced, and a cut leaves no database: all this is for drafts. The format is told in `eco.etcd.pages`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, BinaryIO, TypeAlias

from eco.etcd import bolt
from eco.etcd.facts import CLUSTER, INDEX, KEY, MEMBERS, META, REMOVED, TERM
from eco.etcd.pages import (
    BRANCH,
    BRANCH_ELEMENT,
    BUCKET,
    ELEMENT,
    FIRST,
    HEAD,
    IS_BUCKET,
    LEAF,
    LEAF_ELEMENT,
    Meta,
    meta_page,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence
    from pathlib import Path

    from eco.etcd.pages import Node

Item: TypeAlias = tuple[bytes, bytes]
Element: TypeAlias = tuple[bytes, bytes, int]
"""Key, value and flags in a leaf; key, nothing and the child's page in a branch."""

_KEPT, _EMPTIED = (META, CLUSTER), (MEMBERS, REMOVED)
_UNSPLIT = 4
"""Elements that stay in one page whatever their size, so that every page has two (bbolt node.go, splitTwo)."""


def excerpt(db: Path, to: Path) -> None:
    """Write the new file `to`: a database with all of `db` that a restore looks at. Raises `Corrupt`, `OSError`."""
    with bolt.opened(db) as opened, to.open("xb") as file:
        pages = opened()
        buckets = pages.buckets()
        draft = _Draft(file, pages.meta._replace(pages=FIRST))
        last = pages.edge(KEY, buckets[KEY])[-1].keys[-1:] if KEY in buckets else []
        kept = {name: dict(pages.items(name, buckets[name])) for name in _KEPT if name in buckets}
        if TERM in kept.get(META, ()):  # the tool of 3.4 would leave that of the old cluster, and 3.6 needs one
            kept[META][TERM] = (1).to_bytes(8)
        small = {name: draft.bucket(items.items()) for name, items in kept.items()}
        empty = dict.fromkeys(_EMPTIED, draft.bucket(()))
        draft.commit({**small, **empty, KEY: draft.bucket((key, b"") for key in last)})


def graft(changed: Path, db: Path) -> None:
    """Do to `db` what has made its excerpt `changed`. Raises `Corrupt`, `OSError`."""
    with bolt.opened(changed) as opened:
        pages = opened()
        made = {name: tuple(pages.items(name, bucket)) for name, bucket in pages.buckets().items()}
    with bolt.opened(db) as opened, db.open("r+b") as file:
        pages = opened()
        draft, buckets = _Draft(file, pages.meta), pages.buckets()
        if KEY in buckets:
            buckets[KEY] = draft.extended(pages.edge(KEY, buckets[KEY]), made[KEY])
        taken = [name for name in made if name in (*_KEPT, *_EMPTIED) or name not in buckets]
        draft.commit(buckets | {name: draft.bucket(made[name]) for name in taken})


def advance(db: Path, term: int, index: int) -> None:
    """Have `db` say that this entry is the last that it has applied. Raises `Corrupt`, `OSError`."""
    with bolt.opened(db) as opened, db.open("r+b") as file:
        pages = opened()
        draft, buckets = _Draft(file, pages.meta), pages.buckets()
        meta = dict(pages.items(META, buckets[META])) | {INDEX: index.to_bytes(8)}
        if TERM in meta:  # 3.4 has none
            meta[TERM] = term.to_bytes(8)
        draft.commit(buckets | {META: draft.bucket(sorted(meta.items()))})


class _Draft:
    """Writes pages behind those that `meta` knows of."""

    def __init__(self, file: BinaryIO, meta: Meta) -> None:
        self._file = file
        self._meta = meta
        self._next = meta.pages

    def bucket(self, items: Iterable[Item]) -> bytes:
        """Give the value of a bucket with these items, which are in order; a small one lies in it, as bbolt has it."""
        elements = [(key, value, 0) for key, value in items]
        if _size(elements) <= self._meta.page_size // 4:
            return BUCKET.pack(0, 0) + _page(0, LEAF, elements)
        return BUCKET.pack(self._root(self._level(LEAF, elements)), 0)

    def extended(self, edge: Sequence[Node], items: Iterable[Item]) -> bytes:
        """Give the value of the bucket that has this `edge`, with those of the items that come after its last key."""
        *branches, leaf = edge
        old = [(key, leaf.fetch(*span)) for key, span in zip(leaf.keys, leaf.spans, strict=True)]
        both = old + [(key, value) for key, value in items if not old or key > old[-1][0]]
        if not branches:
            return self.bucket(both)
        below = self._level(LEAF, [(key, value, 0) for key, value in both])
        for branch in reversed(branches):
            before = [(key, b"", child) for key, child in zip(branch.keys[:-1], branch.tags[:-1], strict=True)]
            below = self._level(BRANCH, before + below)
        return BUCKET.pack(self._root(below), 0)

    def commit(self, buckets: Mapping[bytes, bytes]) -> None:
        """Make the file the database of these buckets, by name and value."""
        root = self._root(self._level(LEAF, [(name, buckets[name], IS_BUCKET) for name in sorted(buckets)]))
        size = self._meta.page_size
        self._file.truncate(self._next * size)
        for transaction in (self._meta.transaction + 1, self._meta.transaction + 2):
            self._file.seek(transaction % 2 * size)
            self._file.write(meta_page(Meta(size, root, self._next, transaction)))

    def _root(self, level: list[Element]) -> int:
        while len(level) > 1:
            level = self._level(BRANCH, level)
        return level[0][2]

    def _level(self, kind: int, elements: list[Element]) -> list[Element]:
        """Write as many pages as the elements need; gives what names these in the branch above."""
        size, number = self._meta.page_size, self._next
        if _size(elements) > size and len(elements) > _UNSPLIT:
            half = len(elements) // 2
            return self._level(kind, elements[:half]) + self._level(kind, elements[half:])
        further = (_size(elements) - 1) // size
        self._file.seek(number * size)
        self._file.write(_page(number, kind, elements, further).ljust((further + 1) * size, b"\0"))
        self._next += further + 1
        return [(elements[0][0], b"", number)]


def _size(elements: Sequence[Element]) -> int:
    return HEAD.size + sum(ELEMENT + len(key) + len(value) for key, value, _ in elements)


def _page(number: int, kind: int, elements: Sequence[Element], further: int = 0) -> bytes:
    table, at = [], len(elements) * ELEMENT
    for key, value, tag in elements:
        sizes = (at, len(key))
        table.append(LEAF_ELEMENT.pack(tag, *sizes, len(value)) if kind == LEAF else BRANCH_ELEMENT.pack(*sizes, tag))
        at += len(key) + len(value) - ELEMENT
    contents = (key + value for key, value, _ in elements)
    return b"".join((HEAD.pack(number, kind, len(elements), further), *table, *contents))
