"""A full database on a real etcd with a tiny quota: room is made where there can be any, and else a person is told."""

from __future__ import annotations

import os
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco import clock
from eco.agent.alarms import Alarms
from eco.core import model as m
from eco.core.sight import Known
from eco.errors import Unavailable
from eco.etcd.client import EtcdClient
from eco.etcd.filling import filling
from eco.etcd.rewriting import rewrite
from tests.agent.alone import observed
from tests.etcd.servers import Server, serving

if TYPE_CHECKING:
    from collections.abc import AsyncIterator
    from pathlib import Path

    from eco.etcd.install import Binaries
    from tests.support import Addresses

QUOTA = 4 << 20


@dataclass
class Full:
    """A cluster of one that refuses writes."""

    client: EtcdClient
    server: Server
    binaries: Binaries

    async def put(self, key: bytes, size: int) -> None:
        wire = await self.client._warmed()
        await wire.call(self.server.urls[0], "kv.Put", "PutRequest", 5.0, key=key, value=os.urandom(size))

    async def fill(self, *, keys: int) -> None:
        async def fill() -> None:
            for number in range(1000):
                await self.put(b"/registry/events/%d" % (number % keys), 100_000)

        with pytest.raises(Unavailable, match="space exceeded"):
            await fill()

    async def look(self, quota: int = QUOTA) -> m.Observation:
        o = await observed(self.client, self.server, 1, m.Origin.NOTHING)
        return replace(o, setup=Known(m.Setup("", quota=quota)))

    async def rewritten(self) -> None:
        """What the agent does to it in its turn."""
        assert self.server.process is not None
        self.server.process.terminate()
        self.server.ended(20)
        (self.server.directory / "eco").mkdir(exist_ok=True)
        await rewrite(self.binaries, self.server.directory)
        self.server.start()
        await self.server.served(self.client)

    def alarms(self) -> Alarms:
        database = self.server.directory / "member" / "snap" / "db"
        return Alarms(self.client, clock.now, lambda: None, partial(filling, database))


@pytest.fixture
async def full(etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path) -> AsyncIterator[Full]:
    client = EtcdClient()
    flags = (f"--quota-backend-bytes={QUOTA}",)
    server = Server(etcd_binaries.etcd, "a", addresses.fresh(), tmp_path / "a", flags=flags)
    async with serving([server], client):
        yield Full(client, server, etcd_binaries)


async def test_room_is_made_where_history_fills_a_database(full: Full) -> None:
    await full.fill(keys=3)
    alarms = full.alarms()
    alarms.seen(await full.look())
    assert any("refuses writes" in told for told in alarms.told())

    await alarms.turn()
    await full.rewritten()
    alarms.seen(await full.look())
    await alarms.turn()

    assert await full.client.alarms(full.server.urls) == ()
    await full.put(b"again", 100)
    alarms.seen(await full.look())
    assert alarms.told() == ()
    assert (await full.client.status(full.server.urls)).db_size < QUOTA / 2


async def test_where_the_keys_themselves_fill_it_a_person_is_told_which(full: Full) -> None:
    await full.fill(keys=1000)
    # etcd stops somewhere below its quota: what is left of the file may be a little smaller than that.
    alarms = full.alarms()
    for _ in range(2):
        alarms.seen(await full.look(QUOTA // 2))
        await alarms.turn()

    assert [kind for _, kind in await full.client.alarms(full.server.urls)] == ["NOSPACE"]
    (told,) = alarms.told()
    assert "the keys themselves fill a" in told
    assert "most of it is /registry/events/" in told


@pytest.mark.parametrize("change", ["follower", "paused"])
async def test_only_the_leaders_agent_sees_to_it_and_not_in_maintenance(full: Full, change: str) -> None:
    o = await full.look()
    assert isinstance(o.mine, Known)
    errors = ("memberID:1 alarm:NOSPACE ",)
    mine = replace(o.mine.value.mine, errors=errors, leader="1" if change == "follower" else o.mine.value.mine.leader)
    o = replace(o, mine=Known(replace(o.mine.value, mine=mine)), intent=m.Intent(paused=change == "paused"))
    alarms = full.alarms()
    alarms.seen(o)

    await alarms.turn()

    assert alarms.trouble == ""
    assert any("NOSPACE" in told for told in alarms.told())


async def test_corrupt_is_told_and_never_taken_back(full: Full) -> None:
    o = await full.look()
    assert isinstance(o.mine, Known)
    errors = ("memberID:1 alarm:CORRUPT ",)
    alarms = full.alarms()
    alarms.seen(replace(o, mine=Known(replace(o.mine.value, mine=replace(o.mine.value.mine, errors=errors)))))

    await alarms.turn()

    assert any("CORRUPT" in told for told in alarms.told())


async def test_nospace_is_not_taken_back_beside_corrupt(full: Full) -> None:
    """etcd 3.5 would take writes again, and refuse the same entries when it applies them after a start."""
    wire = await full.client._warmed()
    (url, *_) = full.server.urls
    for kind in ("NOSPACE", "CORRUPT"):
        await wire.call(url, "maintenance.Alarm", "AlarmRequest", 5.0, action="ACTIVATE", memberID=1, alarm=kind)
    alarms = full.alarms()
    alarms.seen(await full.look())

    await alarms.turn()

    assert await full.client.alarms(full.server.urls) == (("1", "CORRUPT"), ("1", "NOSPACE"))
    assert "beside CORRUPT" in alarms.told()[0]


async def test_before_it_is_full_a_person_is_told_what_grows(full: Full) -> None:
    for number in range(200):
        await full.put(b"/old/%d" % number if number < 160 else b"/sessions/%d/data" % number, QUOTA // 400)
    await full.rewritten()
    alarms = full.alarms()

    alarms.seen(await full.look(QUOTA // 2))
    await alarms.turn()

    (told,) = alarms.told()
    assert told.startswith("the database will soon be full")
    assert told.endswith("most of it is /old/ (80%), /sessions/ (20%); it grows by /sessions/ (100%)")
