"""The read path: a snapshot on its way from a store into a file, verified at every step.

Its object has the size and hash that the manifest says; unpacked, it has those that the manifest says, and never
more bytes; etcd's own hash at its end is right; every page is sound; and the revision is the manifest's.
Of one of the original operator's backups nothing is said but the stored size: it may be packed or not, end
in etcd's hash or not (later versions wrote the bare database), and its name's revision was asked for before
it was taken, so that it may hold more.
"""

from __future__ import annotations

import logging
import os
import shutil
from collections import deque
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, aclosing, asynccontextmanager, contextmanager
from functools import partial
from typing import TYPE_CHECKING, BinaryIO, TypeVar

from eco.errors import Corrupt, Refused, Unavailable
from eco.etcd import bolt
from eco.etcd.durable import explained, flush
from eco.snapshots.packing import Stored, unpack
from eco.snapshots.stages import ahead, in_thread, staged
from eco.snapshots.trailer import Trailer

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable, Iterator
    from pathlib import Path

    from eco.core.model import Snapshot
    from eco.snapshots.sealing import Chunks

T = TypeVar("T")

log = logging.getLogger(__name__)

BEHIND = 4
"""Blocks that may wait to be hashed, and to be written; and portions that may wait to be synced."""
PORTION = 32 << 20
"""Bytes after which the disk is made to take what was written."""


async def fetch(
    snapshot: Snapshot,
    chunks: AsyncGenerator[bytes],
    into: Path,
    progress: Callable[[float], None],
    opening: Chunks | None = None,
) -> None:
    """Decrypt by `opening`, unpack and verify the chunks of a snapshot's object into the new file `into`.

    Its end is not synced: it is a draft of what will be. Raises `Corrupt`, `Unavailable` or `Refused`; nothing is left
    of the file then.
    """
    with _created(into, max(snapshot.raw_size, snapshot.stored_size)) as file:
        async with (
            _behind("syncing", partial(_sync, into)) as sync,
            _behind("writing", partial(_write, into, file, sync)) as write,
        ):
            await _Reading(snapshot, progress, opening, write).database(chunks)
        await in_thread(_agree, snapshot, into)  # after the syncs: what the disk has lost does not condemn a snapshot


class _Reading:
    """One snapshot's object while it is unpacked and compared with its manifest."""

    def __init__(
        self,
        snapshot: Snapshot,
        progress: Callable[[float], None],
        opening: Chunks | None,
        write: Callable[[bytes], None],
    ) -> None:
        self._snapshot = snapshot
        self._write = write
        self._opening = opening
        self._progress = progress
        self._stored = Stored()
        self._raw = Trailer()

    async def database(self, chunks: AsyncGenerator[bytes]) -> None:
        """Write the database without trailing hash, in blocks; it returns only when all agrees."""
        async with _behind("hashing", self._take) as take:  # the slowest stage, where no instruction does SHA-256
            await unpack(ahead(self._opened(self._counted(staged(chunks, self._stored.feed)))), take)
        if self._snapshot.stored_size or not self._snapshot.original:  # else it was listed while it was out of reach
            _expect("stored bytes", self._stored.size, self._snapshot.stored_size)
        if self._snapshot.original:
            await in_thread(self._write, self._raw.finish(required=False))
            return
        _expect("stored SHA-256", self._stored.sha256, self._snapshot.stored_sha256)
        _expect("bytes", self._raw.size, self._snapshot.raw_size)
        await in_thread(self._write, self._raw.finish())
        _expect("SHA-256", self._raw.sha256, self._snapshot.raw_sha256)

    async def _counted(self, chunks: AsyncGenerator[bytes]) -> AsyncGenerator[bytes]:
        async with aclosing(chunks):
            async for chunk in chunks:
                self._progress(min(1.0, self._stored.size / max(1, self._snapshot.stored_size)))
                yield chunk

    async def _opened(self, chunks: AsyncGenerator[bytes]) -> AsyncGenerator[bytes]:
        """What was packed."""
        async with aclosing(chunks):
            async for chunk in chunks:
                yield await in_thread(self._opening.feed, chunk) if self._opening else chunk
        if self._opening:
            yield await in_thread(self._opening.finish)

    def _take(self, block: bytes) -> None:
        database = self._raw.feed(block)
        if not self._snapshot.original and self._raw.size > self._snapshot.raw_size:
            raise Corrupt(f"it unpacks to more than the {self._snapshot.raw_size} bytes that its manifest says")
        self._write(database)


@asynccontextmanager
async def _behind(name: str, work: Callable[[T], None]) -> AsyncGenerator[Callable[[T], None]]:
    """Have a thread of its own work on blocks, a few behind: the loop is too slow a go-between for every mebibyte.

    What is given takes a block; it blocks, and raises what an earlier one has failed with. At the end all work is
    done, or called off.
    """
    thread = ThreadPoolExecutor(1, name)
    begun: deque[Future[None]] = deque()

    def wait(left: int) -> None:
        while len(begun) > left:
            begun.popleft().result()

    def take(block: T) -> None:
        begun.append(thread.submit(work, block))
        wait(BEHIND)

    try:
        yield take
        await in_thread(wait, 0)
    finally:
        await in_thread(partial(thread.shutdown, cancel_futures=True))


def _write(path: Path, file: BinaryIO, sync: Callable[[BinaryIO], None], block: bytes) -> None:
    """Write it, and have each portion synced meanwhile, so that whoever syncs the file does not wait for all of it.

    To begin the writing-out is not enough: what a device has in its own cache, it may keep there until a sync.
    """
    with explained(path):
        file.write(block)
        file.flush()
        ends_portion = file.tell() % PORTION < len(block)
    if ends_portion:
        sync(file)


def _sync(path: Path, file: BinaryIO) -> None:
    """A failure must end the fetch: the next sync of the file would not tell of it again (fsync(2))."""
    with explained(path):
        flush(file.fileno())


@contextmanager
def _created(path: Path, size: int) -> Iterator[BinaryIO]:
    """Make a new file for our eyes only, with room for `size` bytes; it is removed unless it comes to a good end."""
    with explained(path), ExitStack() as stack:
        if (free := shutil.disk_usage(path.parent).free) < size:
            raise Unavailable(f"{path} would have {size} bytes, and {free} are free: make room on that disk")
        try:
            descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
        except FileExistsError as fault:
            raise Refused(f"{path} is there already, and a snapshot is fetched into a new file") from fault
        stack.callback(path.unlink, missing_ok=True)
        with os.fdopen(descriptor, "wb") as file:
            yield file
        stack.pop_all()


def _agree(snapshot: Snapshot, path: Path) -> None:
    """Look at every page of the database, and compare what it says with what was said of it."""
    with explained(path):
        found = bolt.check(path)
    if not snapshot.original:
        _expect("revision", found.revision, snapshot.revision)
        _expect("consistent index", found.consistent_index, snapshot.consistent_index)
        _expect("term", found.term, snapshot.term)
    elif found.revision < snapshot.revision:
        log.warning("%s holds revision %d only, and not what its name says", snapshot.key, found.revision)


def _expect(what: str, found: object, said: object) -> None:
    if found != said:
        raise Corrupt(f"its {what}: {found}, and the manifest says {said}")
