"""Old snapshots are deleted from a bucket whose list has many pages, with other people's objects between them."""

from __future__ import annotations

from contextlib import closing
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.core.retention import Retention
from eco.snapshots import Archive, naming
from eco.testing import Place
from tests import aws
from tests.agent.test_agent_backup import HOUR, Stage, database, streamed
from tests.aws import Fault, Proxy, Server
from tests.snapshot.test_s3_store import PatientStore

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Iterator

    from tests.agent.world import Site
    from tests.support import Addresses

pytestmark = pytest.mark.long

OLD = range(41, 48)
"""The indices of the old snapshots. With their manifests and what is foreign they take three pages."""
NEW = OLD.stop


@pytest.fixture(scope="module")
def server(address_block: Addresses) -> Iterator[Server]:
    address = address_block.fresh()
    with aws.moto(address.host, address.client_port) as server:
        yield server


class Bucket:
    """Snapshots that have served their time, of which three are to be kept, and a node that is about to take one."""

    def __init__(self, site: Site, server: Server, proxy: Proxy, name: str) -> None:
        self.server, self.proxy, self.name = server, proxy, name
        self.later = "key-marker="
        """What tells the request for a later page."""
        self.store = Place(PatientStore, {"bucket": name, "endpoint": proxy.endpoint}, Path()).open()
        self.stage = stage = Stage(site, keep=Retention(ttl=24 * HOUR, keep=3))
        stage.archive = Archive(self.store, "k", now=lambda: datetime.fromisoformat(stage.time.wall()))
        stage.backups.world = replace(stage.backups.world, archive=stage.archive)
        self.foreign = {"k/snapshots/0", "k/snapshots/zz.json", "k/snapshots/00000002/Not ours.db.zst", "other/x"}

    async def fill(self) -> None:
        for index in OLD:
            snapshot = await self.stage.archive.save(
                streamed(database(index)),
                generation=2,
                cluster_id="c",
                registry_id="r",
                by="c",
                etcd_version="",
                members=("a", "b", "c"),
                progress=lambda _: None,
            )
            self.foreign.add(f"k/{snapshot.key}.copy")
        for key in self.foreign:
            await self.server.ask("put_object", Bucket=self.name, Key=key, Body=b"not ours")
        self.stage.time.passed += 48 * HOUR

    async def take(self, index: int) -> None:
        self.stage.etcd.index = index
        self.stage.time.passed += HOUR
        await self.stage.turn()

    async def check(self, *indices: int) -> None:
        """Exactly these snapshots are there, each whole, and everything foreign is as it was."""
        there = (await self.stage.archive.look()).snapshots
        assert tuple(snapshot.consistent_index for snapshot in there) == indices
        data = [snapshot.key for snapshot in there]
        ours = {f"k/{key}" for key in (*data, *map(naming.manifest_key, data), naming.NEWEST)}
        listed = (await self.server.ask("list_objects_v2", Bucket=self.name))["Contents"]
        assert {found["Key"] for found in listed} == {".conditional", *ours, *self.foreign}
        assert {found["Size"] for found in listed if found["Key"] in self.foreign} == {len(b"not ours")}


def without_versions(body: bytes) -> bytes:
    return (
        b"<ListVersionsResult><Name>b</Name><IsTruncated>false</IsTruncated></ListVersionsResult>"
        if b"<ListVersionsResult" in body
        else body
    )


@pytest.fixture(params=["plain", "keeps versions", "tells of no versions"])
async def bucket(
    request: pytest.FixtureRequest, site: Site, server: Server, addresses: Addresses
) -> AsyncIterator[Bucket]:
    address = addresses.fresh()
    with closing(Proxy(address.host, address.client_port, server)) as proxy:
        bucket = Bucket(site, server, proxy, await server.bucket())
        if request.param == "keeps versions":
            await server.ask("put_bucket_versioning", Bucket=bucket.name, VersioningConfiguration={"Status": "Enabled"})
        if request.param == "tells of no versions":
            proxy.edit, bucket.later = without_versions, "continuation-token="
        await bucket.fill()
        yield bucket
        await bucket.store.close()


async def test_old_ones_go_from_every_page_and_nothing_else_does(bucket: Bucket) -> None:
    await bucket.check(*OLD)

    await bucket.take(NEW)

    await bucket.check(*OLD[-2:], NEW)
    assert bucket.stage.backups.alarms() == ()


@pytest.mark.parametrize(("status", "code"), [(500, "InternalError"), (403, "AccessDenied")])
async def test_none_goes_by_a_list_whose_third_page_fails(bucket: Bucket, status: int, code: str) -> None:
    saved, second = Fault("PUT", about=naming.NEWEST), Fault("GET", about=bucket.later)
    bucket.proxy.faults += [saved, second, *[Fault("GET", status, code, about=bucket.later)] * 9]

    await bucket.take(NEW)

    bucket.proxy.faults.clear()
    assert any("old snapshots cannot be deleted" in alarm for alarm in bucket.stage.backups.alarms())
    await bucket.check(*OLD, NEW)

    await bucket.take(NEW + 1)

    await bucket.check(OLD[-1], NEW, NEW + 1)
    assert bucket.stage.backups.alarms() == ()
