"""An only voter is elected when it is told to stand, and nobody else is told."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.agent.campaign import campaign
from eco.etcd.datadir import EtcdDirectory
from eco.etcd.flags import EtcdSettings
from tests.etcd.servers import SERVING, serving, until

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from tests.etcd.servers import Server
    from tests.etcd.workbench import Bench

PATIENT = ("--heartbeat-interval=5000", "--election-timeout=50000", "--initial-election-tick-advance=false")
"""By itself it would stand after fifty seconds."""
TOLD = "received MsgTimeoutNow"


async def restarted(bench: Bench, size: int, writes: int = 0) -> tuple[Server, Callable[[], Awaitable[None]]]:
    """The first member, and what tells it to stand."""
    servers = bench.cluster(size)
    async with serving(servers, bench.client):
        for number in range(writes):
            await bench.stored.put(servers[0], f"key/{number}")
        for server in servers:
            assert server.process is not None
            server.process.terminate()
            server.ended(30)
    server = servers[0]
    directory = EtcdDirectory(server.directory, server.name)
    directory.open()
    disk = directory.look(running=False)
    directory.close()
    urls = (server.at.peer_url,)
    server.flags = (*PATIENT, "--log-level=info")
    server.start()
    settings = EtcdSettings(server.name, server.directory, server.urls, server.urls, urls, urls)
    return server, lambda: campaign(bench.binaries, settings, disk)


async def test_an_only_voter_serves_without_a_time_out(each: Bench) -> None:
    """Told again: raft does not stand while it applies a change of members, as after a start on so young a log."""
    server, tell = await restarted(each, 1)

    async def serves() -> bool:
        await tell()
        return await each.client.readable(server.urls)

    try:
        await until(serves, SERVING, "it serves")
    finally:
        server.kill()

    assert TOLD in (each.home / "a.log").read_text()


@pytest.mark.parametrize(("size", "writes"), [(3, 0), (1, 130)], ids=["one of three", "a log that is compacted"])
async def test_another_is_left_to_itself(bench: Bench, size: int, writes: int) -> None:
    """3.6 dies of the message in the moment in which it compacts the log that it has just applied."""
    server, tell = await restarted(bench, size, writes)
    log = bench.home / "a.log"

    async def is_open() -> bool:
        return "serving peer traffic" in log.read_text()

    try:
        await tell()
        await until(is_open, 20, "it hears its peers")
    finally:
        server.kill()

    assert TOLD not in log.read_text()
