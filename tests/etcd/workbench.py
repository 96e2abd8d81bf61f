"""A place to make clusters of plain etcd, and to make new ones of what is left of them."""

from __future__ import annotations

from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeVar

from eco.etcd.client import EtcdClient
from eco.etcd.restore import Restored, restore
from tests.etcd.servers import Server, founders
from tests.etcd.stored import Stored

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable
    from pathlib import Path

    from eco.etcd.install import Binaries
    from tests.support import Addresses

VERSIONS = ("3.5.33", "3.6.14", "3.7.1")


@dataclass
class Bench:
    """One version of etcd, and a client for all that is made of it."""

    home: Path
    binaries: Binaries
    addresses: Addresses
    client: EtcdClient
    stored: Stored

    def cluster(self, size: int = 3, *flags: str) -> tuple[Server, ...]:
        return founders(self.binaries.etcd, self.addresses.several(size), self.home, flags)

    def fresh(self) -> Server:
        """A server that has no data yet."""
        return Server(self.binaries.etcd, "again", self.addresses.fresh(), self.home / "again")

    async def restore(  # noqa: PLR0913 - whose data it becomes has that many parts
        self,
        db: Path,
        server: Server,
        *,
        lossy: bool = False,
        draft: bool = False,
        beyond: int = 0,
        on_effect: Callable[[str], None] = lambda _: None,
    ) -> Restored:
        return await restore(
            *(db, server.directory),
            name=server.name,
            peer_url=server.at.peer_url,
            token="tests",  # noqa: S106 - etcd's cluster token is no secret
            lossy=lossy,
            binaries=self.binaries,
            draft=draft,
            progress=lambda *_: None,
            beyond=beyond,
            on_effect=on_effect,
        )


B = TypeVar("B", bound=Bench)


@asynccontextmanager
async def opened(kind: type[B], home: Path, binaries: Binaries, addresses: Addresses) -> AsyncIterator[B]:
    client, stored = EtcdClient(), Stored()
    try:
        yield kind(home, binaries, addresses, client, stored)
    finally:
        await stored.close()
        await client.close()
