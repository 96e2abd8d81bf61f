"""What a database says, learnt while it passes by once, front to back: nothing is kept but what counts.

A snapshot is the file of one transaction, and which pages count is known from the root alone, which
may pass last; pages of earlier and later transactions lie between them. So one number is kept of every
page (8 bytes of 4096): a branch's last child, or the main revision of a leaf's last key. At the end they
lead from the root of bucket `key` to its last key. A page that is none, or only looks like one, does no
harm: nothing points to it. The children of all branches are kept, too, to see that each page of each bucket has come as
what it should be: etcd streams a page that has rotted like any other, and hashes it as it is.

The root page is kept whole, and as a rule the small buckets lie in it. But when they outgrow a page
together the root becomes a branch, and a bucket that outgrows a quarter of a page gets pages of its own.
Those may pass before it is known that they count, so all that look like them are kept, old copies too.
There are hundreds, which differ in a few bytes, and each is kept as its difference from the first of
its kind. What is beyond the memory set aside for them is dropped; where that was needed, `finish` says so.

Sources: bbolt tx.go (WriteTo: both meta pages have the same root; the first counts, being one transaction
ahead), bucket.go (inlineable).
"""

from __future__ import annotations

import re
import zlib
from array import array
from contextlib import contextmanager
from heapq import heappop, heappush
from struct import Struct
from typing import TYPE_CHECKING

from eco.errors import Corrupt, Unavailable
from eco.etcd.facts import ALARM, CONFIGURATION, INDEX, KEY, META, REVISION_SIZES, Database, database, revision
from eco.etcd.pages import (
    BRANCH,
    BRANCH_ELEMENT,
    DEEPEST,
    ELEMENT,
    HEAD,
    LARGEST_PAGE,
    LEAF,
    LEAF_ELEMENT,
    Meta,
    Pages,
    newest,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

_STEP = 1 << 20
_MAIN = Struct(">Qc")
"""The beginning of a revision."""
_PAGE_NUMBER = Struct("<Q")
_IS_LEAF = 1 << 63
_OTHER_LEAF = 1
"""The fact of a leaf that does not end in a revision. No branch has it: page 1 is nobody's child."""
_MOST_LATE = 1 << 15
_ROOM, _EACH, _KIND = 12 << 20, 180, 2
_CHILDREN = 1 << 20
"""Children of branches that are kept beyond two for each page. Those of further branches are not looked for."""
_GLIMPSE = 24
_WHOLE_ROOT = (ALARM, META)
_FIRST_OF_META = (CONFIGURATION, INDEX)
_MEMBER_ID = re.compile(rb"[0-9a-f]{1,16}")
_MEMBER = (b'{"id":', b"removed")
"""How the values begin in the buckets of the members, and of those that were removed."""
_MEMBER_OF_ALARM, _LONGEST_ALARM = b"\x08", 13


class Passing:
    """Learns what the database that is fed says. Feed it whole and in order, then `finish`.

    What lies behind the database is not looked at: whoever feeds etcd's Snapshot may cut off
    the SHA-256 at its end, or not.
    """

    def __init__(self) -> None:
        self._length = 0
        self._rest = bytearray()
        self._passed: _Passed | None = None

    def feed(self, chunk: bytes | memoryview) -> None:
        """Take in what comes next, of any length. Raises `Corrupt` when no database begins like this."""
        self._length += len(chunk)
        if self._passed and not self._rest and len(chunk) % self._passed.meta.page_size == 0:
            self._passed.take(chunk)  # as nearly all come; a copy would need fresh memory, which is dear (eco.memory)
            return
        for at in range(0, len(chunk), _STEP):
            self._rest += memoryview(chunk)[at : at + _STEP]
            if self._passed or len(self._rest) >= 2 * LARGEST_PAGE:
                self._take()

    def finish(self) -> Database:
        """Say what has passed. Raises `Corrupt`; `Unavailable` if too much looked as if it counted to keep it all."""
        passed = self._take()
        with self._explained():
            return passed.told()

    def _take(self) -> _Passed:
        """Look at the whole pages that are here."""
        if self._passed is None:
            with self._explained():
                self._passed = _Passed(newest(bytes(self._rest)))
        whole = len(self._rest) - len(self._rest) % self._passed.meta.page_size
        self._passed.take(self._rest[:whole])
        del self._rest[:whole]
        return self._passed

    @contextmanager
    def _explained(self) -> Iterator[None]:
        try:
            yield
        except Corrupt as fault:
            raise Corrupt(f"the database of which {self._length} bytes came is damaged: {fault}") from fault


class _Passed:
    """What is noted of the pages that have passed."""

    def __init__(self, meta: Meta) -> None:
        self.meta = meta
        self._facts = array("Q")
        self._children: dict[int, array[int]] = {}
        self._room = _CHILDREN + 2 * meta.pages
        self._late: list[tuple[int, int]] = []
        self._tail = b""
        self._kept = _Kept(meta)

    def told(self) -> Database:
        """Say what all the pages say. Raises `Corrupt` or `Unavailable`."""
        if len(self._facts) < self.meta.pages:
            raise Corrupt(f"only {len(self._facts)} of its {self.meta.pages} pages came")
        for name, bucket in Pages(self.meta, self._kept.fetch).buckets().items():
            self._check(name, bucket)
        pages = Pages(self.meta, self._kept.fetch)

        def last(bucket: bytes) -> int:
            (root,) = _PAGE_NUMBER.unpack_from(bucket)
            if root:
                return self._last(root)
            (leaf,) = pages.leaves(KEY, bucket)
            return revision(leaf.keys[-1]) if leaf.keys else 0

        return database(pages, last)

    def _check(self, name: bytes, bucket: bytes) -> None:
        """Every page of a bucket has come as a branch or a leaf; a leaf of bucket `key` ends in a revision."""
        (root,) = _PAGE_NUMBER.unpack_from(bucket)
        stack, amiss = [root] if root else [], {0, _OTHER_LEAF} if name == KEY else {0}
        while stack:
            number = stack.pop()
            if number >= len(self._facts) or self._facts[number] in amiss:
                raise self._kept.missing(f"where page {number} should be there is something else")
            stack.extend(self._children.pop(number, ()))

    def _last(self, root: int) -> int:
        """Follow the last children to the main revision of the last key."""
        number = root
        for _ in range(DEEPEST):
            fact = self._facts[number] if number < len(self._facts) else 0
            if fact & _IS_LEAF:
                return fact ^ _IS_LEAF
            number = fact
        raise self._kept.missing(f"page {root} does not lead to a last revision")

    def take(self, data: bytes | bytearray | memoryview) -> None:
        """Look at the next whole pages; what comes behind the last one that counts is ignored."""
        size = self.meta.page_size
        number = len(self._facts)
        view = memoryview(data)[: (self.meta.pages - number) * size]
        if view:
            begin = number * size
            self._catch_up(begin, view)
            self._kept.more(view)
            self._glance(number, view)
            if number <= self.meta.root < len(self._facts):
                self._kept.keep(self.meta.root, view[self.meta.root * size - begin :])
            self._tail = bytes(view[-_MAIN.size :])

    def _glance(self, number: int, view: memoryview) -> None:
        """Note one number of each page. This is the hot loop."""
        head, branch, leaf, main_of = (each.unpack_from for each in (HEAD, BRANCH_ELEMENT, LEAF_ELEMENT, _MAIN))
        size, end, note = self.meta.page_size, len(view), self._facts.append
        for at in range(0, end, size):
            itself, kind, count, further = head(view, at)
            fact, last = 0, at + count * ELEMENT
            if itself != number or last + ELEMENT > at + size:
                pass
            elif not count:
                fact = _IS_LEAF
            elif kind == LEAF:
                flags, position, length, _ = leaf(view, last)
                key = last + position
                fact = _OTHER_LEAF
                if flags or length not in REVISION_SIZES:
                    self._look(number, view[at:])
                elif key + _MAIN.size <= end:
                    main, mark = main_of(view, key)
                    fact = main | _IS_LEAF if mark == b"_" else fact
                elif key < at + (further + 1) * size:
                    self._expect(number, number * size + key - at)
            elif kind == BRANCH:
                _, length, child = branch(view, last)
                fact = child & ~_IS_LEAF
                if length not in REVISION_SIZES:
                    self._look(number, view[at:])
                self._branches(number, view[at + HEAD.size : last + ELEMENT])
            note(fact)
            number += 1

    def _branches(self, number: int, elements: memoryview) -> None:
        """Keep the children of a branch, while there is room."""
        self._room -= len(elements) // ELEMENT
        if self._room >= 0:
            self._children[number] = array("Q", (child for _, _, child in BRANCH_ELEMENT.iter_unpack(elements)))

    def _expect(self, number: int, offset: int) -> None:
        """Note where the last key of a page that spans several will come."""
        if len(self._late) < _MOST_LATE:
            heappush(self._late, (offset, number))
        else:
            self._kept.dropped = True

    def _catch_up(self, begin: int, view: memoryview) -> None:
        """Read the last keys that have come; one may have begun at the end of what came before."""
        here = self._tail + bytes(view[: _MAIN.size])
        while self._late and self._late[0][0] + _MAIN.size <= begin + len(view):
            offset, number = heappop(self._late)
            if offset < begin:
                main, mark = _MAIN.unpack_from(here, offset - begin + len(self._tail))
            else:
                main, mark = _MAIN.unpack_from(view, offset - begin)
            self._facts[number] = main | _IS_LEAF if mark == b"_" else _OTHER_LEAF

    def _look(self, number: int, page: memoryview) -> None:
        """Keep a page that looks as if it were of a small bucket, or a part of the root."""
        _, kind, count, _ = HEAD.unpack_from(page)
        if kind == BRANCH:
            position, length, _ = BRANCH_ELEMENT.unpack_from(page, HEAD.size)
            small = _is_member_id(bytes(page[HEAD.size + position :][: min(length, _GLIMPSE)]))
        else:
            flags, first, value = _element(page, HEAD.size)
            if flags:
                small = (first, _element(page, count * ELEMENT)[1]) != _WHOLE_ROOT
            elif value:
                small = first in _FIRST_OF_META or (value.startswith(_MEMBER) and _is_member_id(first))
            else:
                small = first.startswith(_MEMBER_OF_ALARM) and len(first) <= _LONGEST_ALARM
        if small:
            self._kept.keep(number, page)


def _is_member_id(key: bytes) -> bool:
    return _MEMBER_ID.fullmatch(key) is not None


def _element(page: memoryview, at: int) -> tuple[int, bytes, bytes]:
    """Give flags and the beginnings of key and value of the element at `at`, as far as they have come."""
    flags, position, length, value = LEAF_ELEMENT.unpack_from(page, at)
    key = at + position
    begin = key + length
    return flags, bytes(page[key : min(begin, key + _GLIMPSE)]), bytes(page[begin : begin + min(value, _GLIMPSE)])


class _Kept:
    """Copies of pages in bounded memory. `dropped`: not all was kept that should have been."""

    def __init__(self, meta: Meta) -> None:
        self.dropped = False
        self._meta = meta
        self._room = _ROOM
        self._begun: list[tuple[int, int, bytearray]] = []
        self._models: list[bytes] = []
        self._kinds: dict[bytes, int] = {}
        self._packed: dict[int, bytes] = {}

    def keep(self, number: int, page: memoryview) -> None:
        """Keep the page that begins with `page`; what of it has not come yet comes by `more`."""
        _, _, _, further = HEAD.unpack_from(page)
        size = (further + 1) * self._meta.page_size
        if self._room < 0 and number != self._meta.root:
            self.dropped = True
        elif size <= LARGEST_PAGE:
            self._add(number, size, bytearray(page[:size]))

    def more(self, view: memoryview) -> None:
        """Take in what comes next for the pages that have not come whole."""
        begun, self._begun = self._begun, []
        for number, size, copy in begun:
            copy.extend(view[: size - len(copy)])
            self._add(number, size, copy)

    def _add(self, number: int, size: int, copy: bytearray) -> None:
        if len(copy) < size:
            self._begun.append((number, size, copy))
        elif number not in self._packed:
            _, first, _ = _element(memoryview(copy), HEAD.size)
            kind = self._kinds.setdefault(first, len(self._models))
            if kind == len(self._models):
                self._models.append(bytes(copy))
                self._room -= size
            packing = zlib.compressobj(1, wbits=-zlib.MAX_WBITS, zdict=self._models[kind])
            self._packed[number] = kind.to_bytes(_KIND, "big") + packing.compress(copy) + packing.flush()
            self._room -= len(self._packed[number]) + _EACH

    def fetch(self, number: int, begin: int, size: int) -> bytes:
        """Give bytes of a page that was kept. Raises `Corrupt`, or `Unavailable` if it may have been dropped."""
        if number not in self._packed:
            raise self.missing(f"page {number} is not what it is said to be")
        packed = self._packed[number]
        model = self._models[int.from_bytes(packed[:_KIND], "big")]
        page = zlib.decompressobj(-zlib.MAX_WBITS, zdict=model).decompress(packed[_KIND:])
        if len(page) < begin + size:
            raise Corrupt(f"page {number} ends early")
        return page[begin : begin + size]

    def missing(self, what: str) -> Corrupt | Unavailable:
        """Say that something was not found among what was kept."""
        if self.dropped:
            return Unavailable(
                "what the database says went by unseen among too much that looked like it: take it again"
            )
        return Corrupt(what)
