"""The store of one cluster is the folder of another, and it may be called as anything in there is."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING

import pytest

from eco.core.model import Beat, Origin
from eco.registry import Registry
from eco.snapshots import Archive
from snapshot.file import FileStore
from tests.registry.test_registry_records import FOUNDED, VOTERS
from tests.snapshots.conftest import left, pieces, save

if TYPE_CHECKING:
    from pathlib import Path

    from tests.snapshots.conftest import Taken

NAMES = ("snapshots", "charters", "greetings", "secrets")


class Cluster:
    """What one keeps in its store."""

    def __init__(self, root: Path, name: str) -> None:
        root.mkdir(exist_ok=True)
        self.now = datetime.now(UTC)
        self.registry = Registry(FileStore(root), name, "node")
        self.archive = Archive(FileStore(root), name, now=lambda: self.now)

    async def live(self, raw: bytes) -> None:
        await self.registry.sight("c0")
        await self.registry.try_writing("1f", "nonce", 0)
        token = FOUNDED.token
        await self.registry.found(
            1, founders=VOTERS, token=token, cluster_id="c1", origin=Origin.NOTHING, evidence="", owner="", nonce="n"
        )
        await self.registry.share("token", "secret")
        await self.registry.beat(Beat(1))
        await save(self.archive, pieces(raw))

    async def seen(self) -> object:
        return await self.registry.look(), await self.registry.private(), await self.archive.look()

    async def clear(self) -> None:
        """Delete every snapshot, and all that is an orphan some days later."""
        for snapshot in (await self.archive.look()).snapshots:
            await self.archive.delete(snapshot)
        for _ in range(2):
            self.now += timedelta(days=2)
            for orphan in await self.archive.orphans():
                await self.archive.sweep(orphan)


@pytest.mark.parametrize("name", NAMES)
@pytest.mark.parametrize("first", ["inner", "outer"])
async def test_neither_reads_nor_deletes_anything_of_the_other(
    tmp_path: Path, taken: Taken, caplog: pytest.LogCaptureFixture, name: str, first: str
) -> None:
    inner, outer = Cluster(tmp_path / "a", name), Cluster(tmp_path, "a")
    one, other = (inner, outer) if first == "inner" else (outer, inner)
    nothing = await other.seen()
    await one.live(taken.raw)
    alone, files = await one.seen(), left(tmp_path)

    assert await other.seen() == nothing
    await other.live(taken.raw)
    assert await one.seen() == alone
    await other.clear()

    assert {*files} <= {*left(tmp_path)}
    assert caplog.messages == []
