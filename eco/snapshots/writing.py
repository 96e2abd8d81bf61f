"""The write path: a snapshot as etcd streams it, on its way to a store.

`parts` is what is uploaded. All that is known of the snapshot is learnt as it passes by, and verified before
the last part is given out: an object that is wrong never gets as far as a name. A backup has time: its threads
stand back behind etcd, which it is there for.
"""

from __future__ import annotations

from contextlib import aclosing
from typing import TYPE_CHECKING

from eco import memory
from eco.errors import Bug
from eco.etcd.bolt import Passing
from eco.lanes import behind
from eco.snapshots.packing import Packing
from eco.snapshots.stages import in_thread, staged
from eco.snapshots.trailer import Trailer

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable
    from datetime import datetime

    from eco.etcd.bolt import Database
    from eco.snapshots.naming import Manifest
    from eco.snapshots.sealing import Chunks


class Writing:
    """One snapshot on its way: first all of `parts`, then its `manifest`."""

    def __init__(self, progress: Callable[[int], None], sealing: Chunks | None = None) -> None:
        """`progress` hears, in the loop, how many bytes etcd has sent. `sealing` encrypts what is stored."""
        memory.goes_back()
        self._raw = Trailer()
        self._packing = Packing(sealing)
        self._passing = Passing()
        self._progress = progress
        self._database: Database | None = None

    def manifest(self, about: Callable[..., Manifest], at: datetime) -> Manifest:
        """Complete what is told about the snapshot by what was learnt of it; after its end only."""
        if self._database is None:
            raise Bug("a snapshot was described before its end")
        return about(
            taken_at=at.isoformat(timespec="milliseconds"),
            revision=self._database.revision,
            consistent_index=self._database.consistent_index,
            term=self._database.term,
            removed=self._database.removed,
            authentication=self._database.authentication,
            raw_size=self._raw.size,
            raw_sha256=self._raw.sha256,
            stored_size=self._packing.stored.size,
            stored_sha256=self._packing.stored.sha256,
        )

    async def parts(self, stream: AsyncGenerator[bytes]) -> AsyncGenerator[bytes]:
        """Pack the stream. Raises `Corrupt` when its hash is wrong or it is no database of etcd."""
        learnt = staged(stream, self._learn, behind())
        async with aclosing(staged(learnt, self._packing.feed, behind())) as packed:
            async for part in packed:
                self._progress(self._raw.size)
                if part:
                    yield part
        self._database = await in_thread(self._learnt)
        yield await in_thread(self._packing.finish)

    def _learn(self, block: bytes) -> bytes:
        self._passing.feed(self._raw.feed(block))
        return block

    def _learnt(self) -> Database:
        self._passing.feed(self._raw.finish())
        return self._passing.finish()
