from __future__ import annotations

from typing import TYPE_CHECKING

from eco.core.model import DATABASE
from eco.etcd.client import EtcdClient
from eco.etcd.holdings import Holdings
from tests.etcd.servers import founders, serving

if TYPE_CHECKING:
    from pathlib import Path

    from eco.etcd.install import Binaries
    from tests.support import Addresses


async def test_whom_a_forced_log_has_removed_is_known_before_its_database_has_applied_that(
    each_etcd: Binaries, addresses: Addresses, tmp_path: Path
) -> None:
    a, *others = founders(each_etcd.etcd, addresses.several(3), tmp_path)
    member = a.directory / "member"
    async with serving([a, *others], client := EtcdClient()):
        mine, *theirs = [(await client.status(server.urls)).member_id for server in (a, *others)]
        assert a.process is not None
        a.process.terminate()
        a.ended(20)
    _, before = Holdings(member).look(running=False, whole=True)
    database, a.flags = (member / DATABASE).read_bytes(), ["--force-new-cluster"]
    async with serving([a], EtcdClient()):
        (member / DATABASE).unlink()
    (member / DATABASE).write_bytes(database)

    after = [Holdings(member).look(running=False, whole=whole)[1] for whole in (True, False)]

    assert (before.removed, set(before.peer_urls)) == ((), {mine, *theirs})
    assert [(set(found.removed), set(found.peer_urls)) for found in after] == [(set(theirs), {mine})] * 2
