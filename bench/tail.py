"""What a power cut leaves: acknowledged writes that are missing after a recovery from one follower's disk.

Three members, sixteen writers with unique keys, SIGKILL to all three at a random moment under load. The
leader's disk counts as lost. Of the two followers' disks the one is taken whose log is the better by
Raft's own rule (term, index of its last entry), and from copies of it the cluster is made anew:

    raw      its database, as it lies there (`etcdutl snapshot restore --skip-hash-check`)
    plain    `etcd --force-new-cluster` on its data
    ours     `eco.etcd.extract`, then `eco.etcd.restore`
    other    as ours, but from the follower with the worse log

Then every acknowledged key is looked for. *Ours* must find them all: an acknowledged write is in the logs
of two of the three, hence in one of any two, and the better of the two logs holds all that is committed
(Raft, 5.4.1 and 5.4.3). *Other* need not: a write may have reached the leader and one follower alone. A
killed process leaves what it wrote in the page cache, so this is the kindest of power cuts; one that
loses what was not flushed takes no more, for etcd flushes its log before it acknowledges.
"""

# ruff: noqa: D102 - a duel's methods are told by its class

from __future__ import annotations

import asyncio
import random
import shutil
import subprocess
import sys
import time
from contextlib import suppress
from typing import TYPE_CHECKING, Any, ClassVar

from bench.duel import Bar, Duel
from bench.ground import Ground
from eco.errors import Refused, Unavailable
from eco.etcd import install, rpc, wal
from eco.etcd.client import EtcdClient
from eco.etcd.extract import extract
from eco.etcd.restore import restore
from tests.etcd.servers import Server, founders, until
from tests.support import Addresses

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping, Sequence
    from pathlib import Path

    from eco.etcd.install import Binaries

WAYS = ("raw", "plain", "ours", "other")
WRITERS = 16
LOAD = (0.4, 1.2)
"""Seconds of load before the cut, from and to."""
PATIENCE = 30.0
PREFIX = b"bench/tail/"


class Tail(Duel[Ground]):
    """Acknowledged writes that are missing after a power cut, with one follower's disk; the peer: force-new-cluster."""

    row = "B6"
    unit = "writes"
    bar = Bar(most=0, sane=0)
    long = True
    version: ClassVar[str]

    def __init__(self, ground: Ground) -> None:
        super().__init__(ground)
        self.binaries = found(self.version)
        self.addresses = Addresses()

    def round(self, _order: Sequence[str]) -> Mapping[str, float]:
        cut = Cut(self.binaries, self.ground.sub(), self.addresses)
        missing = asyncio.run(cut.play())
        shutil.rmtree(cut.home)
        self.note(acknowledged=len(cut.acknowledged), seconds=cut.seconds, raw=missing["raw"], other=missing["other"])
        return {"eco": missing["ours"], "peer": missing["plain"]}

    def close(self) -> None:
        self.addresses.close()


class Cut:
    """One power cut of one cluster, and what is left of it. `acknowledged` are keys."""

    def __init__(self, binaries: Binaries, home: Path, addresses: Addresses) -> None:
        self.binaries = binaries
        self.home = home
        self.addresses = addresses
        self.acknowledged: set[bytes] = set()
        self.seconds = 0.0
        self.client = EtcdClient()
        self.wire = rpc.Wire(lambda: None, PATIENCE)

    async def play(self) -> dict[str, int]:
        """Acknowledged writes that are missing, by way."""
        servers = founders(self.binaries.etcd, self.addresses.several(3), self.home, ["--unsafe-no-fsync=false"])
        try:
            leader = await self.cut(servers)
            followers = sorted((one for one in servers if one is not leader), key=rank, reverse=True)
            return {way: await self.missing(way, followers[way == "other"]) for way in WAYS}
        finally:
            for server in servers:
                server.kill()
            await self.client.close()
            await self.wire.close()

    async def cut(self, servers: tuple[Server, ...]) -> Server:
        """Form a cluster, write, and kill it; gives who led."""
        for server in servers:
            server.start()
        for server in servers:
            await server.served(self.client)
        leaders: list[Server] = []
        await until(lambda: self.lead(servers, leaders), PATIENCE, "a member leads")
        async with asyncio.TaskGroup() as group:
            for number in range(WRITERS):
                group.create_task(self.write(number, servers))
            await asyncio.sleep(random.uniform(*LOAD))  # noqa: S311 - no secret
            processes = [server.process for server in servers if server.process]
            random.shuffle(processes)
            for process in processes:
                process.kill()
        for process in processes:
            process.wait()
        return leaders[0]

    async def lead(self, servers: tuple[Server, ...], leaders: list[Server]) -> bool:
        """Whether somebody leads, and who."""
        for server in servers:
            with suppress(Unavailable):
                status = await self.client.status(server.urls)
                if status.leader == status.member_id:
                    leaders.append(server)
        return bool(leaders)

    async def write(self, number: int, servers: tuple[Server, ...]) -> None:
        """Write unique keys, one after the other, until there is nobody to write to."""
        url = servers[number % len(servers)].at.client_url
        count = 0
        with suppress(Unavailable, Refused):
            while True:
                key = PREFIX + b"%d/%d" % (number, count)
                await self.wire.call(url, "kv.Put", "PutRequest", PATIENCE, key=key, value=key)
                self.acknowledged.add(key)
                count += 1

    async def missing(self, way: str, survivor: Server) -> int:
        """Make the cluster anew in one way, and count what it does not hold."""
        place = self.home / way
        place.mkdir()
        server = Server(self.binaries.etcd, survivor.name, self.addresses.fresh(), place / "data")
        await MAKE[way](self, survivor.directory / "member", server)
        server.start()
        try:
            await server.served(self.client)
            reply: Any = await self.wire.call(
                *(server.at.client_url, "kv.Range", "RangeRequest", PATIENCE),
                key=PREFIX,
                range_end=PREFIX[:-1] + b"0",
                keys_only=True,
            )
            return len(self.acknowledged - {pair.key for pair in reply.kvs})
        finally:
            server.kill()
            shutil.rmtree(place)

    async def raw(self, member: Path, server: Server) -> None:
        """The database alone, as the original operator keeps it."""
        tool = self.binaries.etcdutl
        words = [str(tool), "snapshot", "restore", str(member / "snap" / "db"), "--skip-hash-check"]
        words += [f"--data-dir={server.directory}", f"--name={server.name}", f"--initial-cluster={server.founding}"]
        words += [f"--initial-advertise-peer-urls={server.at.peer_url}"]
        await asyncio.to_thread(subprocess.run, words, check=True, capture_output=True)

    async def plain(self, member: Path, server: Server) -> None:
        """What etcd itself offers."""
        await asyncio.to_thread(shutil.copytree, member, server.directory / "member")
        server.flags = ["--force-new-cluster"]

    async def ours(self, member: Path, server: Server) -> None:
        """The whole log."""
        began = time.monotonic()
        scratch = server.directory.parent / "scratch"
        extracted = await extract(member, scratch, binaries=self.binaries, progress=lambda *_: None)
        await restore(
            *(extracted.db, server.directory),
            name=server.name,
            peer_url=server.at.peer_url,
            token="anew",  # noqa: S106 - etcd's cluster token is no secret
            lossy=False,
            binaries=self.binaries,
            draft=False,
            progress=lambda *_: None,
        )
        self.seconds = time.monotonic() - began


MAKE: dict[str, Callable[[Cut, Path, Server], Awaitable[None]]] = {
    "raw": Cut.raw,
    "plain": Cut.plain,
    "ours": Cut.ours,
    "other": Cut.ours,
}


def rank(server: Server) -> tuple[int, int]:
    """How good a log is, by Raft's rule."""
    log = wal.read(server.wal)
    return log.last_term, log.last_index


def found(version: str) -> Binaries:
    """This version of etcd, installed first where it is not in the cache."""
    try:
        return install.find(str(install.cache() / version))
    except Unavailable:
        return install.install(version, progress=lambda line: print(line, file=sys.stderr))


class Tail35(Tail):
    """On etcd 3.5."""

    name = "tail-3.5"
    version = "3.5.33"


class Tail36(Tail):
    """On etcd 3.6."""

    name = "tail-3.6"
    version = "3.6.14"


class Tail37(Tail):
    """On etcd 3.7."""

    name = "tail-3.7"
    version = "3.7.1"
