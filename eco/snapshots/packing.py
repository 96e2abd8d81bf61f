"""How snapshots are packed: zstd of level 1. That is as small as level 3 on what etcd holds, and three times as fast.

Whatever unpacks is fed by a store, hence hostile: a few bytes can stand for gigabytes. So it is asked
for a block of output at a time and given no more input than an honest packer spends on one.
"""

from __future__ import annotations

import gzip
import hashlib
import zlib
from contextlib import aclosing
from typing import TYPE_CHECKING, BinaryIO, Protocol, cast

from eco.errors import Corrupt, Unavailable
from eco.snapshots.stages import in_thread

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable

    from eco.snapshots.sealing import Chunks

BLOCK = 1 << 20
"""Bytes that are unpacked at a time."""

_ENOUGH = 2 * BLOCK + (1 << 18)
"""Bytes of input that give a block: zstd and gzip make nothing longer by more than a hundredth."""

_AT_ONCE = 16
"""Blocks that are unpacked between two chances to give up."""

_LEVEL = 1
_LARGEST_WINDOW = 1 << 23
"""Bytes that an unpacker may have to remember: as many as `zstd -19` makes it."""

_NO_MEMORY = "not enough memory"
"""How zstd says that it was given none (lib/common/error_private.c); its binding tells no code."""

_GZIP, _ZSTD = b"\x1f\x8b", b"\x28\xb5\x2f\xfd"


class Stored:
    """Size and SHA-256 of what lies in the store."""

    def __init__(self) -> None:
        self.size = 0
        self._digest = hashlib.sha256()

    def feed(self, piece: bytes) -> bytes:
        """Count it in, and give it back."""
        self.size += len(piece)
        self._digest.update(piece)
        return piece

    @property
    def sha256(self) -> str:
        """Of all that was fed."""
        return self._digest.hexdigest()


class Packing:
    """zstd over what is fed, and `sealing` over that, if it is to be; `stored` knows what came out."""

    def __init__(self, sealing: Chunks | None = None) -> None:
        import zstandard  # noqa: PLC0415 — 20 ms, which a start of etcd need not wait for

        self.stored = Stored()
        self._sealing = sealing
        self._packer = zstandard.ZstdCompressor(level=_LEVEL).compressobj()

    def feed(self, piece: bytes) -> bytes:
        """Pack it; gives what came out, often nothing."""
        packed = self._packer.compress(piece)
        return self.stored.feed(self._sealing.feed(packed) if self._sealing else packed)

    def finish(self) -> bytes:
        """Give the rest."""
        packed = self._packer.flush()
        return self.stored.feed(self._sealing.feed(packed) + self._sealing.finish() if self._sealing else packed)


class _Reader(Protocol):
    def read(self, size: int, /) -> bytes: ...


class _Inlet:
    """A file to read from, of what has come so far. It must not run dry before it has ended."""

    def __init__(self) -> None:
        self.ended = False
        self._here = bytearray()

    def __len__(self) -> int:
        return len(self._here)

    def add(self, piece: bytes) -> None:
        self._here += piece

    def read(self, size: int = -1, /) -> bytes:
        if not self._here and not self.ended:
            raise Corrupt("it is packed as no packer would")
        size = len(self._here) if size < 0 else size
        taken = bytes(self._here[:size])
        del self._here[:size]
        return taken

    def starts_with(self, magic: bytes) -> bool:
        return self._here.startswith(magic)


async def unpack(chunks: AsyncGenerator[bytes], take: Callable[[bytes], None]) -> None:
    """Have `take` what the chunks of a zstd, gzip or plain file unpack to, in blocks, by its first bytes.

    It is called in the thread that unpacks. Raises `Corrupt`, and `Unavailable` for want of memory.
    """
    inlet = _Inlet()
    reader: _Reader | None = None

    def some() -> bool:
        """Unpack a few blocks; whether there may be more before the next chunk."""
        nonlocal reader
        for _ in range(_AT_ONCE):
            if not inlet.ended and len(inlet) <= _ENOUGH:
                return False
            reader = reader or _reader(inlet)
            if not (block := _block(reader)):
                if inlet.ended:
                    return False
                raise Corrupt("something lies behind its end")
            take(block)
        return True

    async with aclosing(chunks):
        async for chunk in chunks:
            inlet.add(chunk)
            while len(inlet) > _ENOUGH and await in_thread(some):
                pass
    inlet.ended = True
    while await in_thread(some):
        pass


def _reader(inlet: _Inlet) -> _Reader:
    import zstandard  # noqa: PLC0415 — as above

    file = cast("BinaryIO", inlet)  # of which both only read
    if inlet.starts_with(_ZSTD):
        unpacker = zstandard.ZstdDecompressor(max_window_size=_LARGEST_WINDOW)
        return unpacker.stream_reader(file, read_across_frames=True)
    return gzip.GzipFile(fileobj=file, mode="rb") if inlet.starts_with(_GZIP) else inlet


def _block(reader: _Reader) -> bytes:
    import zstandard  # noqa: PLC0415 — as above

    try:
        return reader.read(BLOCK)
    except (zstandard.ZstdError, zlib.error, EOFError, gzip.BadGzipFile) as fault:
        if _NO_MEMORY in str(fault):
            raise Unavailable(f"this node has no memory left to unpack a snapshot: {fault}") from fault
        raise Corrupt(f"it cannot be unpacked: {fault}") from fault
