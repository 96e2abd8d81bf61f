from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.core.model import DATABASE
from eco.etcd import bolt, removals, wal
from eco.etcd.client import EtcdClient
from eco.etcd.datadir import EtcdDirectory
from eco.etcd.holdings import Holdings
from tests.etcd.servers import founders, serving, until
from tests.etcd.stored import Stored, fingerprint, leader_first

if TYPE_CHECKING:
    from pathlib import Path

    from eco.etcd.install import Binaries
    from tests.support import Addresses


async def test_a_removal_is_noted_once_and_only_where_the_database_has_applied_it(
    each_etcd: Binaries, addresses: Addresses, tmp_path: Path
) -> None:
    a, b = founders(each_etcd.etcd, addresses.several(2), tmp_path, ["--strict-reconfig-check=false"])
    member, effects = a.directory / "member", list[str]()
    async with serving([a, b], client := EtcdClient()):
        mine, theirs = await client.status(a.urls), await client.status(b.urls)
        if mine.leader != mine.member_id:
            await client.move_leader(b.urls, mine.member_id)
        await client.alarms(a.urls)  # a leader takes no change before it has committed something
        await client.remove(a.urls, theirs.member_id)

        async def applied() -> bool:
            return bool(bolt.read(member / DATABASE).removed)

        await until(applied, 10, "the database has the removal")
    _, found = Holdings(member).look(running=False, whole=False)
    directory = EtcdDirectory(a.directory, on_effect=effects.append)
    assert found.log.commit < found.log.last_index
    assert removals.unnoted(member, replace(found, committed=found.log.commit)) == 0
    assert removals.unnoted(member, replace(found, log=replace(found.log, damage="a hole"))) == 0

    directory.prepare_later_start("noted")
    once = fingerprint(member)
    directory.prepare_later_start("again")

    assert wal.read(a.wal) == replace(found.log, commit=found.log.last_index)
    assert (effects, fingerprint(member)) == (["noted"], once)
    async with serving([a], client := EtcdClient()):
        assert [each.id for each in await client.members(a.urls, linearizable=True)] == [mine.member_id]


async def test_no_commit_is_taken_back_where_a_log_ends_in_many_entries_that_nobody_took(
    each_etcd: Binaries, addresses: Addresses, tmp_path: Path
) -> None:
    """A glance finds no commit index among them. With that of an old removal, etcd would go by the voters of then."""
    servers = founders(each_etcd.etcd, addresses.several(3), tmp_path, ["--strict-reconfig-check=false"])
    stored = Stored()
    async with serving(servers, client := EtcdClient()):
        first, second, third = await leader_first(servers, client)
        await client.alarms(first.urls)  # a leader takes no change before it has committed something
        await client.remove(first.urls, (await client.status(third.urls)).member_id)
        await stored.put(first, "one", "two")
        second.kill()
        await asyncio.gather(*(stored.is_acknowledged(first, f"in vain {number}", 1) for number in range(40)))
    await stored.close()
    member, effects = first.directory / "member", list[str]()
    before = fingerprint(member)
    assert wal.read(first.wal, whole=False).commit < wal.read(first.wal).commit

    EtcdDirectory(first.directory, on_effect=effects.append).prepare_later_start("noted")

    assert (effects, fingerprint(member)) == ([], before)
