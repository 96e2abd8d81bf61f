"""One etcd of each version, and clients that come to it as different users."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from eco.acl.wanted import drawn
from eco.config.access import AGENT
from eco.errors import Unavailable
from eco.etcd import install
from eco.etcd.client import EtcdClient, Login
from tests.etcd.servers import founders, serving
from tests.etcd.workbench import VERSIONS

if TYPE_CHECKING:
    from collections.abc import AsyncIterator
    from pathlib import Path

    from tests.etcd.servers import Server
    from tests.support import Addresses

SECRET = "known to the agents"  # noqa: S105


class Guarded:
    """An etcd, the agent's client, and those of others."""

    def __init__(self, server: Server) -> None:
        self.server = server
        self.urls = server.urls
        self._clients: list[EtcdClient] = []
        self.agent = self.client(AGENT, drawn(SECRET, AGENT))

    def client(self, user: str, password: str) -> EtcdClient:
        self._clients.append(EtcdClient(logins=lambda: (Login(user, password),)))
        return self._clients[-1]

    async def call(self, client: EtcdClient, method: str, request: str, **fields: Any) -> Any:
        return await (await client._warmed()).call(self.urls[0], method, request, 10.0, **fields)

    async def put(self, client: EtcdClient, key: str) -> None:
        await self.call(client, "kv.Put", "PutRequest", key=key.encode(), value=b"v")

    async def get(self, client: EtcdClient, key: str, end: str = "") -> None:
        await self.call(client, "kv.Range", "RangeRequest", key=key.encode(), range_end=end.encode())

    async def close(self) -> None:
        for client in self._clients:
            await client.close()


@pytest.fixture(params=VERSIONS)
async def guarded(request: pytest.FixtureRequest, tmp_path: Path, addresses: Addresses) -> AsyncIterator[Guarded]:
    try:
        binaries = install.find(str(install.cache() / request.param))
    except Unavailable:
        pytest.skip(f"etcd {request.param} is not installed: make etcd ETCD_VERSIONS={request.param}")
    (server,) = founders(binaries.etcd, addresses.several(1), tmp_path, ("--bcrypt-cost=4",))
    one = Guarded(server)
    async with serving([server], one.agent):
        yield one
    await one.close()
