"""The pages of a bbolt file: what etcd's database is made of.

Page n lies at n times the page size. Pages 0 and 1 are meta pages; of those whose checksum is right
the one of the higher transaction counts. It names the root page and the number of pages that this
transaction knows of (the high-water mark); what lies behind it, and every page that is not
reachable from the root, is of other transactions and says nothing.

A page begins with its number, its kind, a count of elements, and how many pages more it spans. Then
come the elements: a branch's name a child and the first key below it, a leaf's a key and a value.
Keys and values lie behind them, one after the other. A tree of pages is a bucket. The root
bucket's leaves hold the others: the value of a bucket is a root page and a sequence, and where that
root is 0 a whole leaf page follows in its place.

bbolt splits what does not fit: a page that spans several has at most four elements, and the table
of elements is always in its first page. All this is the same from bbolt 1.3 to 1.5 and in the
boltdb before it; numbers are little-endian on every machine that etcd supports. Sources: bbolt
internal/common/{page,meta,bucket,inode}.go, db.go (mmap, getPageSize), node.go (splitTwo), tx_check.go.

Whatever does not agree with this raises `Corrupt`, in words that continue "the database is damaged:".
However hostile the pages, memory is bounded, and no page is visited twice.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from itertools import islice, repeat
from mmap import mmap
from operator import lt
from struct import Struct
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from eco.errors import Corrupt

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

BRANCH, LEAF = 1, 2
HEAD = Struct("<QHHI")
"""Of a page: its number, kind, count of elements, count of further pages."""
ELEMENT = 16
BRANCH_ELEMENT = Struct("<IIQ")
"""Where the key begins, counted from the element; the key's size; the child's page."""
LEAF_ELEMENT = Struct("<IIII")
"""Flags; where the key begins, counted from the element; the key's size; the value's size."""
BUCKET = Struct("<QQ")
"""The value of a bucket begins with its root page and a sequence, which etcd does not use."""
IS_BUCKET = 1
FIRST = 2
"""The first page that is no meta page."""
LARGEST_PAGE = 1 << 16
DEEPEST = 32

_META = Struct("<IIIIQQQQQQ")
_MAGIC, _VERSION = 0xED0CDAED, 2
_FNV_OFFSET, _FNV_PRIME, _U64 = 0xCBF29CE484222325, 0x100000001B3, (1 << 64) - 1
_PAGE_SIZES = tuple(1 << power for power in range(10, 17))
_META_PAGE, _NO_FREELIST = 4, _U64
_LONGEST_KEYS, _LONGEST_RUN, _ROOM = 1 << 20, 1 << 20, 4 << 20

Fetch: TypeAlias = Callable[[int, int, int], bytes]
"""Give the bytes of page (number), from (offset in it), (size) of them, into its overflow where need be.
Raises `Corrupt` where there are fewer."""


class Meta(NamedTuple):
    """What the meta page that counts says: sizes in bytes, the rest in pages."""

    page_size: int
    root: int
    pages: int
    transaction: int

    @property
    def size(self) -> int:
        """Bytes of the database; a file may be longer."""
        return self.page_size * self.pages


def newest(head: bytes) -> Meta:
    """Find the meta page that counts in the first `2 * LARGEST_PAGE` bytes of a file, or all. Raises `Corrupt`."""
    first = _meta(head, 0)
    sizes = (first.page_size,) if first else _PAGE_SIZES
    seconds = (meta for size in sizes if (meta := _meta(head, size)) and meta.page_size == size)
    found = [meta for meta in (first, next(seconds, None)) if meta]
    if not found:
        raise Corrupt("neither of its two meta pages is valid")
    best = max(found, key=lambda meta: meta.transaction)
    if best.page_size not in _PAGE_SIZES:
        raise Corrupt(f"its pages claim to be of {best.page_size} bytes")
    if not FIRST <= best.root < best.pages:
        raise Corrupt(f"its root is page {best.root} of {best.pages}")
    return best


def _meta(head: bytes, page: int) -> Meta | None:
    """Read the meta page that begins at byte `page`; None where there is no valid one."""
    at = page + HEAD.size
    raw = head[at : at + _META.size]
    if len(raw) < _META.size:
        return None
    magic, version, page_size, _, root, _, _, pages, transaction, checksum = _META.unpack(raw)
    if (magic, version, checksum) != (_MAGIC, _VERSION, _fnv(raw[:-8])):
        return None
    return Meta(page_size, root, pages, transaction)


def meta_page(meta: Meta) -> bytes:
    """The page that says so, and that free pages are not listed. Its number is that of the transaction modulo two."""
    raw = _META.pack(_MAGIC, _VERSION, meta.page_size, 0, meta.root, 0, _NO_FREELIST, meta.pages, meta.transaction, 0)
    page = HEAD.pack(meta.transaction % 2, _META_PAGE, 0, 0) + raw[:-8] + _fnv(raw[:-8]).to_bytes(8, "little")
    return page.ljust(meta.page_size, b"\0")


def _fnv(raw: bytes) -> int:
    checksum = _FNV_OFFSET
    for byte in raw:
        checksum = (checksum ^ byte) * _FNV_PRIME & _U64
    return checksum


class Node(NamedTuple):
    """A branch or leaf page whose elements were looked through. `tags` are a branch's children, a leaf's flags.

    `spans` are (begin, size) of the values, `fetch` gives bytes of the page by those.
    """

    where: str
    is_leaf: bool
    keys: list[bytes]
    tags: list[int]
    spans: list[tuple[int, int]]
    fetch: Callable[[int, int], bytes]

    def check(self, low: bytes, high: bytes | None) -> None:
        """Check that the keys are in order, at least `low` and below `high`. Raises `Corrupt`."""
        keys = self.keys
        if not all(map(lt, keys, islice(keys, 1, None))):
            raise Corrupt(f"the keys of {self.where} are out of order")
        if keys and (keys[0] < low or (high is not None and keys[-1] >= high)):
            raise Corrupt(f"{self.where} holds keys that belong elsewhere")


def node(where: str, first: bytes, size: int, fetch: Callable[[int, int], bytes]) -> Node:
    """Look through a page of `size` bytes, of which `first` are at hand. Raises `Corrupt`."""
    _, kind, count, _ = HEAD.unpack_from(first)
    start = HEAD.size + count * ELEMENT
    if kind not in (BRANCH, LEAF) or start > len(first):
        raise Corrupt(f"{where} is neither a branch nor a leaf")
    if start > size or (kind == BRANCH and not count):
        raise Corrupt(f"the {count} elements of {where} do not fit into it")
    keys, tags, spans, itself, room = [], [], [], HEAD.size, _LONGEST_KEYS
    elements = LEAF_ELEMENT.iter_unpack if kind == LEAF else _children
    for tag, at, length, value in elements(first[itself:start]):
        if itself + at != start or not length:
            raise Corrupt(f"the elements of {where} do not follow each other")
        begin = start + length
        if begin + value > size:
            raise Corrupt(f"the {count} elements of {where} do not fit into it")
        if (room := room - length) < 0:
            raise Corrupt(f"the keys of {where} are more than {_LONGEST_KEYS} bytes long")
        keys.append(first[start:begin] if begin <= len(first) else fetch(start, length))
        tags.append(tag)
        spans.append((begin, value))
        itself, start = itself + ELEMENT, begin + value
    return Node(where, kind == LEAF, keys, tags, spans, fetch)


def _children(table: bytes) -> Iterator[tuple[int, ...]]:
    """The elements of a branch in the shape of a leaf's: the child in place of the flags, and no value."""
    return ((child, at, length, 0) for at, length, child in BRANCH_ELEMENT.iter_unpack(table))


class Pages:
    """A database that `fetch` gives the pages of. Each page can be visited once: it is claimed then."""

    def __init__(self, meta: Meta, fetch: Fetch) -> None:
        self.meta = meta
        self._fetch = fetch
        self._claimed = mmap(-1, meta.pages)  # zeros that take no memory before they are touched

    def buckets(self) -> dict[bytes, bytes]:
        """Read the root bucket: name and value of every bucket. Raises `Corrupt`."""
        found = {}
        for where, name, value, is_bucket in _few(visited for visited in self._tree(self.meta.root) if visited.is_leaf):
            if not is_bucket or len(value) < BUCKET.size:
                raise Corrupt(f"{where} holds {printed(name)}, which is no bucket")
            found[name] = value
        return found

    def leaves(self, name: bytes, bucket: bytes) -> Iterator[Node]:
        """Visit the leaves of a bucket in order, by its name and value. Raises `Corrupt`."""
        return (visited for visited in self._nodes(name, bucket) if visited.is_leaf)

    def edge(self, name: bytes, bucket: bytes) -> list[Node]:
        """Visit the pages from the root of a bucket to its last leaf. Raises `Corrupt`."""
        return list(self._nodes(name, bucket, last=True))

    def items(self, name: bytes, bucket: bytes) -> Iterator[tuple[bytes, bytes]]:
        """Give (key, value) of all that a small bucket holds, in order. Raises `Corrupt`."""
        for where, key, value, is_bucket in _few(self.leaves(name, bucket)):
            if is_bucket:
                raise Corrupt(f"{where} holds a bucket, {printed(key)}")
            yield key, value

    def _nodes(self, name: bytes, bucket: bytes, *, last: bool = False) -> Iterator[Node]:
        root, _ = BUCKET.unpack_from(bucket)
        if root:
            yield from self._tree(root, last=last)
            return
        page = bucket[BUCKET.size :]
        where = f"the page in bucket {printed(name)}"
        if len(page) < HEAD.size:
            raise Corrupt(f"{where} is cut short")
        inline = node(where, page, len(page), lambda begin, size: page[begin : begin + size])
        if not inline.is_leaf:
            raise Corrupt(f"{where} is no leaf")
        inline.check(b"", None)
        yield inline

    def _tree(self, root: int, *, last: bool = False) -> Iterator[Node]:
        """Visit and check the pages from `root` on, parents first; or those on the way to the `last` leaf alone."""
        stack: list[tuple[int, bytes, bytes | None, int]] = [(root, b"", None, 1)]
        while stack:
            number, low, high, depth = stack.pop()
            visited = self._node(number)
            visited.check(low, high)
            if not visited.is_leaf:
                if depth == DEEPEST:
                    raise Corrupt(f"{visited.where} lies deeper than a tree can grow")
                keys = visited.keys
                below = list(zip(visited.tags, keys, [*keys[1:], high], repeat(depth + 1), strict=False))
                stack.extend(below[-1:] if last else reversed(below))
            elif not visited.keys and depth > 1:
                raise Corrupt(f"{visited.where} holds nothing")
            yield visited

    def _node(self, number: int) -> Node:
        if not FIRST <= number < self.meta.pages:
            raise Corrupt(f"page {number} is spoken of, but there are {self.meta.pages}")
        first = self._fetch(number, 0, self.meta.page_size)
        itself, _, _, further = HEAD.unpack_from(first)
        if itself != number:
            raise Corrupt(f"where page {number} should be there is something else")
        end = number + further + 1
        if end > self.meta.pages or further > _LONGEST_RUN:
            raise Corrupt(f"page {number} claims to span {further} more, but there are {self.meta.pages}")
        if self._claimed.find(b"\1", number, end) >= 0:
            raise Corrupt(f"page {number} is used twice")
        self._claimed[number:end] = b"\1" * (end - number)
        return node(f"page {number}", first, (further + 1) * self.meta.page_size, partial(self._fetch, number))


def _few(leaves: Iterable[Node]) -> Iterator[tuple[str, bytes, bytes, bool]]:
    """Give (where, key, value, whether it is a bucket) of leaves of small things, as long as they are few."""
    room = _ROOM
    for leaf in leaves:
        for key, flags, (begin, size) in zip(leaf.keys, leaf.tags, leaf.spans, strict=True):
            room -= len(key) + size + ELEMENT
            if room < 0:
                raise Corrupt(f"{leaf.where} holds more than etcd keeps there")
            yield leaf.where, key, leaf.fetch(begin, size), bool(flags & IS_BUCKET)


def printed(name: bytes) -> str:
    """Write a key for a human, however hostile it is."""
    return repr(name[:40])[1:]
