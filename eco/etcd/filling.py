"""What fills etcd's database: which keys, by their beginnings, from a sample of its pages.

The file is read while etcd writes to it, so a page may be torn, or free and still full of what was there. Of what is
found only shares are told, and a page that makes no sense is passed over. Every page that is looked at stands for the
same part of the file, and its elements for their sizes, history included: a value that was written a hundred times
counts as often as it takes room.
"""

from __future__ import annotations

import os
import re
from bisect import bisect_right
from collections import Counter
from functools import partial
from itertools import accumulate, islice
from typing import TYPE_CHECKING

from eco.errors import Corrupt
from eco.etcd.bolt import fetched
from eco.etcd.pages import HEAD, LARGEST_PAGE, newest, node

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from eco.etcd.pages import Meta

SAMPLE = 2000
"""Pages that are looked at, at most: some 20 ms."""
TOLD, LEAST = 3, 0.1
"""How many beginnings are told, and the share that is worth telling."""
LATELY = 0.1
"""The part of the bytes, those with the highest revisions, that tells what grows."""
_REVISIONS = (17, 18)
"""Bytes of a key in etcd's file: the revision, and a mark for what was deleted."""
_KEY_FIELD, _LONGEST = 0x0A, 512
_STEP = re.compile(rb"[^/]/")
_WORD = re.compile(rb"[A-Za-z]{2,}[-_:.]?")


def filling(path: Path) -> str:
    """What fills the database most, and what has lately, as a clause; "" where that cannot be said."""
    try:
        sample = sorted(_sample(path), reverse=True)
    except (OSError, Corrupt):
        return ""
    sized = [(key, size) for _, key, size in sample]
    sums = [*accumulate((size for _, size in sized), initial=0)]
    most, lately = shares(sized), shares(sized[: bisect_right(sums, LATELY * sums[-1])])
    return "; ".join(f"{words} {told}" for words, told in (("most of it is", most), ("it grows by", lately)) if told)


def shares(sized: Sequence[tuple[bytes, int]]) -> str:
    """The largest beginnings of these keys, by their bytes. Each key counts for the longest that is worth telling."""
    whole, below, sizes = sum(size for _, size in sized), Counter[bytes](), Counter[bytes]()
    for key, size in sized:
        below.update(dict.fromkeys(_beginnings(key), size))
    for key, size in sized:
        sizes[next((each for each in _beginnings(key) if below[each] >= LEAST * whole), key)] += size
    told = ((repr(name[:60])[2:-1], size / whole) for name, size in sizes.most_common(TOLD))
    return ", ".join(f"{name} ({share:.0%})" for name, share in told if share >= LEAST)


def _beginnings(key: bytes) -> list[bytes]:
    """The longest first: two steps of a path and one; of what is none, all of it and its first word."""
    steps = [key[: step.end()] for step in islice(_STEP.finditer(key), 2)]
    word = _WORD.search(key)
    return steps[::-1] or [key, key[: word.end()] if word else key]


def _sample(path: Path) -> Iterator[tuple[bytes, bytes, int]]:
    """The elements of some pages."""
    descriptor = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    try:
        meta = newest(os.pread(descriptor, 2 * LARGEST_PAGE, 0))
        for number in range(2, meta.pages, max(1, meta.pages // SAMPLE)):
            yield from _elements(descriptor, meta, number)
    finally:
        os.close(descriptor)


def _elements(descriptor: int, meta: Meta, number: int) -> Iterator[tuple[bytes, bytes, int]]:
    """What is on a page: the revision (big-endian), the user's key, and the bytes that it takes."""
    try:
        first = fetched(descriptor, meta.page_size, number, 0, meta.page_size)
        itself, _, _, further = HEAD.unpack_from(first)
        if itself != number:
            return
        fetch = partial(fetched, descriptor, meta.page_size, number)
        page = node("", first, (further + 1) * meta.page_size, fetch)
        for name, (begin, size) in zip(page.keys, page.spans, strict=True):
            if page.is_leaf and len(name) in _REVISIONS and (key := _key(fetch(begin, min(size, _LONGEST)))):
                yield name, key, len(name) + size
    except Corrupt:
        return


def _key(value: bytes) -> bytes:
    """The key in the beginning of an `mvccpb.KeyValue`; b"" where there is none."""
    if len(value) < 3 or value[0] != _KEY_FIELD:  # noqa: PLR2004 - its kind, its length, one byte
        return b""
    length, at = value[1] & 0x7F, 2
    if value[1] & 0x80:
        length, at = length | (value[2] & 0x7F) << 7, 3
    return value[at : at + length]
