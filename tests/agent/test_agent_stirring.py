"""Entries for an etcd that waits for one, on a real etcd."""

from __future__ import annotations

import asyncio
import signal
from contextlib import suppress
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.agent.stirring import Stirring, helpers
from eco.core import model as m
from eco.core.sight import Unknown
from eco.errors import Refused, Unavailable
from eco.etcd.client import EtcdClient
from tests.agent.alone import observed
from tests.etcd.servers import founders, serving
from tests.etcd.stored import Stored, leader_first
from tests.support import wait_until

if TYPE_CHECKING:
    from pathlib import Path

    from eco.etcd.install import Binaries
    from tests.support import Addresses


async def test_the_others_write_an_entry_while_an_etcd_runs_and_does_not_serve(
    etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path
) -> None:
    api = EtcdClient()
    (other,) = founders(etcd_binaries.etcd, addresses.several(1), tmp_path)
    async with serving((other,), api):

        async def entries() -> int:
            return (await api.status(other.urls)).raft_index

        serves = await observed(api, other, 1, m.Origin.NOTHING)
        waits = replace(serves, mine=Unknown("no answer"), theirs=serves.mine)
        just_begun = replace(waits, process=m.Running(1, since=waits.now))
        assert [helpers(o) for o in (serves, just_begun, waits)] == [(), (), other.urls]
        stirring, before = Stirring(api), await entries()
        asking = asyncio.create_task(stirring.run())
        stirring.seen(waits)

        async def written() -> bool:
            return await entries() > before

        await wait_until(written, 10, "an entry is written")
        asking.cancel()
        with suppress(asyncio.CancelledError):
            await asking


async def test_so_they_do_for_one_that_serves_and_was_sent_a_snapshot(
    etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path
) -> None:
    api, stored = EtcdClient(), Stored()
    servers = founders(etcd_binaries.etcd, addresses.several(3), tmp_path, ("--snapshot-count=100",))
    async with serving(servers, api):
        leader, _, away = await leader_first(servers, api)
        assert away.process is not None
        away.process.send_signal(signal.SIGSTOP)
        await asyncio.gather(*(stored.put(leader, *["key"] * 140) for _ in range(50)))
        await stored.close()
        away.process.send_signal(signal.SIGCONT)
        await away.served(api)
        with pytest.raises((Refused, Unavailable), match="too many requests"):
            await api.alarms(away.urls)

        stirring = Stirring(api)
        asking = asyncio.create_task(stirring.run())
        stirring.seen(await observed(api, away, 1, m.Origin.NOTHING))

        async def counts_all() -> bool:
            status = await api.status(away.urls)
            return status.applied_index == status.raft_index

        await wait_until(counts_all, 10, "it counts what it was sent")
        assert await api.alarms(away.urls) == ()
        assert helpers(await observed(api, away, 1, m.Origin.NOTHING)) == ()
        asking.cancel()
        with suppress(asyncio.CancelledError):
            await asking
