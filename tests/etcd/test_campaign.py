"""An only voter is elected when it is told to stand, and nobody else is told."""

from __future__ import annotations

from typing import TYPE_CHECKING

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


async def restarted(bench: Bench, size: int) -> tuple[Server, Callable[[], Awaitable[None]]]:
    """The first member, and what tells it to stand."""
    servers = bench.cluster(size)
    async with serving(servers, bench.client):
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


async def test_one_of_three_is_left_to_itself(bench: Bench) -> None:
    server, tell = await restarted(bench, 3)
    log = bench.home / "a.log"

    async def is_open() -> bool:
        return "serving peer traffic" in log.read_text()

    try:
        await tell()
        await until(is_open, 20, "it hears its peers")
    finally:
        server.kill()

    assert TOLD not in log.read_text()
