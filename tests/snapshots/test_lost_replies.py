"""A store has done what it was asked, and its reply is lost: the snapshot is one all the same."""

from __future__ import annotations

from hashlib import sha256
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from eco.errors import Unavailable
from eco.sim.database import database
from eco.snapshots import Archive
from eco.testing import Place
from snapshot.s3 import PART
from tests import aws
from tests.aws import Fault, Proxy, Server
from tests.snapshot.test_s3_store import PatientStore
from tests.snapshots.conftest import pieces, save

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.snapshots.conftest import Taken, Vault
    from tests.support import Addresses


@pytest.fixture(scope="module")
def server(address_block: Addresses) -> Iterator[Server]:
    address = address_block.fresh()
    with aws.moto(address.host, address.client_port) as server:
        yield server


@pytest.fixture
def proxy(server: Server, addresses: Addresses) -> Iterator[Proxy]:
    address = addresses.fresh()
    proxy = Proxy(address.host, address.client_port, server)
    yield proxy
    proxy.close()


SMALL = database(7, 5)
COMPLETED = Fault("POST", lost=True, about=".db.zst?uploadId=")


@pytest.mark.parametrize(
    ("is_big", "faults"),
    [
        pytest.param(False, [Fault("PUT", lost=True, about=".db.zst")], id="small data"),
        pytest.param(False, [Fault("PUT", lost=True, about="stored_sha256")], id="manifest"),
        pytest.param(True, [COMPLETED, Fault("POST", 412, "PreconditionFailed")], id="big data, then taken"),
        pytest.param(True, [COMPLETED, Fault("POST", 404, "NoSuchUpload")], id="big data, then no upload"),
    ],
)
async def test_what_the_sdk_sends_again_is_no_rival_of_itself(
    server: Server, proxy: Proxy, taken: Taken, faults: list[Fault], *, is_big: bool
) -> None:
    store = Place(PatientStore, {"bucket": await server.bucket(), "endpoint": proxy.endpoint}, Path()).open()
    proxy.faults += faults

    try:
        snapshot = await save(Archive(store, "prod"), pieces(taken.raw if is_big else SMALL + sha256(SMALL).digest()))

        assert (snapshot.stored_size >= PART) is is_big
        assert not proxy.faults
        assert (await Archive(store, "prod").look()).snapshots == (snapshot,)
    finally:
        await store.close()


async def test_data_and_manifest_that_are_there_count_although_no_reply_has_come(vault: Vault, taken: Taken) -> None:
    vault.store.lost_replies = 2

    snapshot = await vault.save(taken.raw)

    assert (await vault.archive.look()).snapshots == (snapshot,)


async def test_data_that_has_not_arrived_gets_no_manifest_and_the_first_trouble_is_told(
    vault: Vault, taken: Taken
) -> None:
    vault.store.lost_requests = 1

    with pytest.raises(Unavailable, match="the request was lost"):
        await vault.save(taken.raw)

    assert vault.store.objects == {}
