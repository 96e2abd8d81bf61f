"""Writing to plain etcd servers, and reading back all that they hold."""

from __future__ import annotations

import hashlib
import mmap
from contextlib import suppress
from typing import TYPE_CHECKING, Any, NamedTuple

import grpc.aio
from aetcd.rpc import rpc_pb2 as messages
from aetcd.rpc import rpc_pb2_grpc as stubs

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from eco.etcd.client import EtcdClient
    from tests.etcd.servers import Server

SECONDS = 20.0


class Pair(NamedTuple):
    """All that etcd keeps of a key."""

    value: bytes
    created: int
    modified: int
    version: int
    lease: int


class Stored:
    """Any call to any server, by the names of etcd's API."""

    def __init__(self) -> None:
        self._channels: dict[str, Any] = {}

    async def call(self, server: Server, method: str, request: str, seconds: float = SECONDS, **fields: Any) -> Any:
        """`method` is such as "KV.Put", `request` the name of its message."""
        address = f"{server.at.host}:{server.at.client_port}"
        if address not in self._channels:
            self._channels[address] = grpc.aio.insecure_channel(
                address, options=(("grpc.max_receive_message_length", -1),)
            )
        service, _, name = method.partition(".")
        stub = getattr(stubs, f"{service}Stub")(self._channels[address])
        return await getattr(stub, name)(getattr(messages, request)(**fields), timeout=seconds, wait_for_ready=True)

    async def close(self) -> None:
        for channel in self._channels.values():
            await channel.close()

    async def put(self, server: Server, *keys: str, lease: int = 0) -> None:
        for key in keys:
            await self.call(server, "KV.Put", "PutRequest", key=key.encode(), value=f"of {key}".encode(), lease=lease)

    async def is_acknowledged(self, server: Server, key: str, seconds: float) -> bool:
        """Put a key and tell whether etcd says within this time that it did."""
        with suppress(grpc.aio.AioRpcError):
            await self.call(server, "KV.Put", "PutRequest", seconds, key=key.encode(), value=b"late")
            return True
        return False

    async def everything(self, server: Server) -> dict[str, Pair]:
        reply = await self.call(server, "KV.Range", "RangeRequest", key=b"\0", range_end=b"\0")
        return {
            pair.key.decode(): Pair(pair.value, pair.create_revision, pair.mod_revision, pair.version, pair.lease)
            for pair in reply.kvs
        }


async def leader_first(servers: Sequence[Server], client: EtcdClient) -> list[Server]:
    """The servers, beginning with the one that leads."""
    led = [(await client.status(server.urls)) for server in servers]
    return sorted(servers, key=lambda server: led[servers.index(server)].member_id != led[0].leader)


def fingerprint(directory: Path) -> dict[str, tuple[int, int, str]]:
    """Size, time of change and hash of every file below."""
    return {
        str(path.relative_to(directory)): (
            path.stat().st_size,
            path.stat().st_mtime_ns,
            hashlib.sha256(path.read_bytes()).hexdigest(),
        )
        for path in sorted(directory.rglob("*"))
        if path.is_file()
    }


def rot(database: Path, holding: bytes) -> None:
    """Zero the pages of a database in which these bytes lie; an etcd that runs and does not read them goes on."""
    with database.open("r+b") as raw:
        content = raw.read()
        pages = [at for at in range(0, len(content), mmap.PAGESIZE) if holding in content[at : at + mmap.PAGESIZE]]
        assert pages, f"{holding!r} is not in the database yet"
        for at in pages:
            raw.seek(at)
            raw.write(bytes(mmap.PAGESIZE))


def garble(database: Path, key: bytes) -> None:
    """Make of this key's record something that is no `KeyValue`. Every page stays sound, and no etcd starts on it."""
    field = b"\x0a" + bytes([len(key)]) + key
    with database.open("r+b") as raw:
        content = raw.read()
        assert field in content, f"{key!r} is not in the database yet"
        raw.seek(0)
        raw.write(content.replace(field, b"\xff" * len(field)))
