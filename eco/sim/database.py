"""The smallest database that etcd could have written: what was applied, and the newest revision.

One leaf page that holds its buckets inline, after two meta pages (bbolt page.go, bucket.go; layout as read by
`eco.etcd.pages`).
"""

from __future__ import annotations

import struct
from functools import cache

import zstandard

_PAGE = 4096
_LEAF, _META, _BUCKET = 2, 4, 1
_ROOT, _PAGES, _NO_FREELIST = 2, 3, (1 << 64) - 1
_REMOVED = 80
"""Members whose removal has room on the page."""
_MAGIC, _VERSION = 0xED0CDAED, 2


def database(index: int, revision: int, term: int = 1, value: bytes = b"", removed: tuple[str, ...] = ()) -> bytes:
    """A database that has applied the log up to the entry `index` of `term`, and whose newest key is of `revision`."""
    buckets = [
        (b"key", _inline([(struct.pack(">qcq", revision, b"_", 0), value)])),
        (b"members", _inline([])),
        (b"members_removed", _inline([(member.encode(), b"removed") for member in sorted(removed[-_REMOVED:])])),
        (b"meta", _inline([(b"consistent_index", struct.pack(">Q", index)), (b"term", struct.pack(">Q", term))])),
    ]
    pages = [*(_meta(number) for number in (0, 1)), _leaf([(name, value, _BUCKET) for name, value in buckets], _ROOT)]
    return b"".join(page.ljust(_PAGE, b"\0") for page in pages)


def flipped(content: bytes) -> bytes:
    """A database with another bit where only a hash would tell."""
    at = _PAGES * _PAGE - 1
    return content[:at] + b"\1" + content[at + 1 :]


def unpacked(stored: bytes) -> bytes:
    """A snapshot as etcd has sent it."""
    return zstandard.decompress(stored, (_PAGES + 1) * _PAGE)


def _leaf(items: list[tuple[bytes, bytes, int]], itself: int = 0) -> bytes:
    table, data = b"", b""
    for place, (key, value, flags) in enumerate(items):
        position = 16 * (len(items) - place) + len(data)
        table += struct.pack("<IIII", flags, position, len(key), len(value))
        data += key + value
    return struct.pack("<QHHI", itself, _LEAF, len(items), 0) + table + data


def _inline(items: list[tuple[bytes, bytes]]) -> bytes:
    return bytes(16) + _leaf([(key, value, 0) for key, value in items])


@cache
def _meta(number: int) -> bytes:
    head = struct.pack("<QHHI", number, _META, 0, 0)
    fields = (_MAGIC, _VERSION, _PAGE, 0, _ROOT, 0, _NO_FREELIST, _PAGES, 7 - number)
    body = struct.pack("<IIIIQQQQQ", *fields)
    checksum = 0xCBF29CE484222325
    for byte in body:  # FNV-1a
        checksum = (checksum ^ byte) * 0x100000001B3 % (1 << 64)
    return head + body + struct.pack("<Q", checksum)
