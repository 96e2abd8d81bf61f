"""One snapshot of a real etcd for all tests of this directory, and archives in stores of their own."""

from __future__ import annotations

import asyncio
import random
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TYPE_CHECKING

import pytest
from msgspec import Struct

from eco.etcd.client import EtcdClient
from eco.snapshots import Archive
from eco.testing import MemoryStore
from tests.etcd.servers import founders, serving

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable
    from pathlib import Path

    from eco.core.model import MemberStatus, Snapshot
    from eco.etcd.install import Binaries
    from eco.ports import Keys
    from tests.etcd.servers import Server
    from tests.support import Addresses

AT = datetime(2026, 11, 21, 19, 37, 46, tzinfo=UTC)


class Taken(Struct, frozen=True):
    """What etcd streamed, and what it said of itself at that time."""

    raw: bytes
    status: MemberStatus


@pytest.fixture(scope="session")
def taken(etcd_binaries: Binaries, address_block: Addresses, tmp_path_factory: pytest.TempPathFactory) -> Taken:
    """Some keys with history and holes, whose values alone are more than one part of an upload."""
    home = tmp_path_factory.mktemp("taken")
    return asyncio.run(_taken(etcd_binaries, address_block, home))


async def _taken(binaries: Binaries, addresses: Addresses, home: Path) -> Taken:
    client = EtcdClient()
    (server,) = founders(binaries.etcd, addresses.several(1), home)
    async with serving([server], client):
        noise = random.Random(1)  # noqa: S311 — what cannot be packed
        for number in range(8):
            await put(client, server, f"big/{number % 4}", noise.randbytes(3 << 18))
        for number in range(100):
            await put(client, server, f"key/{number % 10}", str(number).encode())
        status = await client.status(server.urls)
        raw = b"".join([block async for block in client.snapshot(server.urls)])
    return Taken(raw, status)


async def put(client: EtcdClient, server: Server, key: str, value: bytes) -> None:
    wire = await client._warmed()
    await wire.call(server.urls[0], "kv.Put", "PutRequest", 10, key=key.encode(), value=value)


async def pieces(raw: bytes, size: int = 65_536) -> AsyncGenerator[bytes]:
    """Stream these bytes as etcd would."""
    for at in range(0, len(raw), size):
        yield raw[at : at + size]


def left(directory: Path) -> list[str]:
    """The files that are there, at any depth."""
    return sorted(str(path.relative_to(directory)) for path in directory.rglob("*") if path.is_file())


@dataclass
class Vault:
    """An archive in memory, with a clock that stands still until it is put forward."""

    store: MemoryStore
    now: datetime = AT
    keys: Keys | None = None

    def __post_init__(self) -> None:
        self.archive = Archive(self.store, "prod", self.keys, now=lambda: self.now)

    async def save(self, raw: bytes, *, generation: int = 1, by: str = "a") -> Snapshot:
        return await save(self.archive, pieces(raw), generation=generation, by=by)


async def save(
    archive: Archive,
    stream: AsyncGenerator[bytes],
    *,
    generation: int = 1,
    by: str = "a",
    progress: Callable[[int], None] = lambda _: None,
) -> Snapshot:
    return await archive.save(
        stream,
        generation=generation,
        cluster_id="c1",
        registry_id="r1",
        by=by,
        etcd_version="3.6.14",
        members=("a", "b", "c"),
        progress=progress,
    )


@pytest.fixture
def vault() -> Vault:
    return Vault(MemoryStore())
