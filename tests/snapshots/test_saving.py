from __future__ import annotations

import asyncio
import hashlib
import json
from datetime import timedelta
from typing import TYPE_CHECKING

import pytest
import zstandard
from msgspec.structs import replace

from eco.errors import Corrupt, Unavailable
from eco.snapshots import Archive, naming
from eco.testing import MemoryStore
from snapshot.file import FileStore
from tests.etcd.servers import output
from tests.snapshots.conftest import AT, Vault, left, pieces, save

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator
    from pathlib import Path

    from eco.etcd.install import Binaries
    from tests.snapshots.conftest import Taken


async def test_a_manifest_says_what_etcd_said(vault: Vault, taken: Taken) -> None:
    snapshot = await vault.save(taken.raw, generation=7, by="Node 1")

    data = vault.store.objects[f"prod/{snapshot.key}"]
    assert snapshot.key == f"snapshots/00000007/{taken.status.revision:016x}-20261121t193746z-node-1.db.zst"
    assert snapshot.revision == taken.status.revision
    assert (snapshot.consistent_index, snapshot.term) == (taken.status.applied_index, taken.status.term)
    assert (snapshot.cluster, snapshot.cluster_id, snapshot.registry_id) == ("prod", "c1", "r1")
    assert (snapshot.by, snapshot.etcd_version, snapshot.members) == ("Node 1", "3.6.14", ("a", "b", "c"))
    assert snapshot.taken_at == AT.isoformat(timespec="milliseconds")
    assert (snapshot.raw_size, snapshot.raw_sha256) == (len(taken.raw), hashlib.sha256(taken.raw).hexdigest())
    assert (snapshot.stored_size, snapshot.stored_sha256) == (len(data), hashlib.sha256(data).hexdigest())
    manifest = json.loads(vault.store.objects[f"prod/{naming.manifest_key(snapshot.key)}"])
    assert manifest["revision"] == taken.status.revision
    assert len(vault.store.objects) == 3
    assert naming.manifest_key(snapshot.key).encode() in vault.store.objects[f"prod/{naming.NEWEST}"]
    assert (await vault.archive.look()).snapshots == (snapshot,)


async def test_one_that_takes_long_is_as_old_as_its_beginning(vault: Vault, taken: Taken) -> None:
    async def slow() -> AsyncGenerator[bytes]:
        async for piece in pieces(taken.raw):
            vault.now += timedelta(minutes=1)
            yield piece

    snapshot = await save(vault.archive, slow())

    assert snapshot.taken_at == AT.isoformat(timespec="milliseconds")


@pytest.mark.parametrize("size", [1000, 4096, 1 << 20, 1 << 30])
async def test_the_object_unpacks_to_what_etcd_sent_whatever_its_pieces(vault: Vault, taken: Taken, size: int) -> None:
    heard: list[int] = []
    snapshot = await save(vault.archive, pieces(taken.raw, size), progress=heard.append)
    assert zstandard.decompress(vault.store.objects[f"prod/{snapshot.key}"], 1 << 30) == taken.raw
    assert heard == sorted(heard)
    assert heard[-1] == len(taken.raw)


async def test_etcds_own_tools_take_the_object_once_it_is_unpacked(
    taken: Taken, etcd_binaries: Binaries, tmp_path: Path
) -> None:
    """By hand, with nothing of ours but the file."""
    (tmp_path / "store").mkdir()
    snapshot = await save(Archive(FileStore(tmp_path / "store"), "prod"), pieces(taken.raw))

    packed, db = tmp_path / "store" / "prod" / snapshot.key, tmp_path / "x.db"
    with packed.open("rb") as source, db.open("wb") as target:
        zstandard.ZstdDecompressor().copy_stream(source, target)
    status = await output(etcd_binaries.etcdutl, "snapshot", "status", db, "--write-out=json")
    assert json.loads(status)["revision"] == snapshot.revision
    await output(etcd_binaries.etcdutl, "snapshot", "restore", db, f"--data-dir={tmp_path / 'data'}")
    assert (tmp_path / "data" / "member" / "snap" / "db").exists()


async def test_the_same_second_gives_two_names(vault: Vault, taken: Taken) -> None:
    first, second, third = [await vault.save(taken.raw) for _ in range(3)]
    assert [one.taken_at for one in (first, second, third)] == [
        (AT + timedelta(seconds=n)).isoformat(timespec="milliseconds") for n in range(3)
    ]
    assert (await vault.archive.look()).snapshots == (first, second, third)


async def test_its_time_is_not_from_before_the_wait_for_a_slow_store(taken: Taken) -> None:
    """What is written meanwhile is in it, and `restore --at` would give that."""

    class Slow(MemoryStore):
        async def list(self, prefix: str) -> tuple[str, ...]:
            vault.now += timedelta(seconds=4)
            return await super().list(prefix)

    vault = Vault(Slow())

    assert (await vault.save(taken.raw)).taken_at == (AT + timedelta(seconds=4)).isoformat(timespec="milliseconds")


async def test_a_name_that_only_a_manifest_has_is_taken_too(vault: Vault, taken: Taken) -> None:
    first = await vault.save(taken.raw)
    del vault.store.objects[f"prod/{first.key}"]
    second = await vault.save(taken.raw)
    assert second.key != first.key
    assert (await vault.archive.look()).snapshots == (second,)


# ---------------------------------------------------------------- what is wrong is never seen


def flipped(raw: bytes, at: int) -> bytes:
    return raw[:at] + bytes([raw[at] ^ 1]) + raw[at + 1 :]


async def test_a_stream_that_is_not_what_its_hash_says_leaves_nothing(vault: Vault, taken: Taken) -> None:
    for at in (0, 5000, len(taken.raw) // 2, len(taken.raw) - 33, len(taken.raw) - 32, len(taken.raw) - 1):
        with pytest.raises(Corrupt):
            await vault.save(flipped(taken.raw, at))
    assert vault.store.objects == {}


async def test_a_stream_that_ends_early_leaves_nothing(vault: Vault, taken: Taken) -> None:
    for size in (0, 1, 32, 512, 4096, 1 << 20, len(taken.raw) - 4096, len(taken.raw) - 32, len(taken.raw) - 1):
        with pytest.raises(Corrupt):
            await vault.save(taken.raw[:size])
    assert vault.store.objects == {}


async def test_what_is_no_database_leaves_nothing_though_its_hash_is_right(vault: Vault, taken: Taken) -> None:
    """Whatever an etcd with a broken disk reads, it hashes and sends."""
    database = taken.raw[:-32]
    torn = database[: len(database) // 2 // 4096 * 4096]
    for wrong in (bytes(1 << 20), torn, bytes(8192) + database[8192:]):
        with pytest.raises(Corrupt):
            await vault.save(wrong + hashlib.sha256(wrong).digest())
    assert vault.store.objects == {}


async def test_an_etcd_that_breaks_off_leaves_nothing(vault: Vault, taken: Taken) -> None:
    async def broken() -> AsyncGenerator[bytes]:
        yield taken.raw[: 1 << 20]
        raise Unavailable("etcd is gone")

    with pytest.raises(Unavailable, match="etcd is gone"):
        await save(vault.archive, broken())
    assert vault.store.objects == {}


async def test_a_save_that_is_given_up_leaves_nothing_and_lets_etcd_go(taken: Taken, tmp_path: Path) -> None:
    closed = asyncio.Event()
    stuck = asyncio.Event()

    async def slow() -> AsyncGenerator[bytes]:
        try:
            yield taken.raw[: 1 << 20]
            stuck.set()
            await asyncio.Event().wait()
        finally:
            closed.set()

    saving = asyncio.create_task(save(Archive(FileStore(tmp_path), "prod"), slow()))
    await stuck.wait()
    saving.cancel()
    await asyncio.wait([saving], timeout=10)
    assert saving.cancelled()
    assert closed.is_set()
    assert left(tmp_path) == []


class Fails(MemoryStore):
    """Its creates of manifests fail so."""

    async def create(self, key: str, data: bytes) -> bool:
        if key.endswith(".json"):
            raise Unavailable("the store is gone")
        return await super().create(key, data)


async def test_data_without_manifest_is_nothing_for_a_day_and_then_an_orphan_row29(taken: Taken) -> None:
    vault = Vault(Fails())
    with pytest.raises(Unavailable, match="the store is gone"):
        await vault.save(taken.raw)
    (key,) = (key.removeprefix("prod/") for key in vault.store.objects)

    assert (await vault.archive.look()).snapshots == ()
    vault.now += timedelta(hours=23)
    assert await vault.archive.orphans() == ()
    vault.now += timedelta(hours=2)
    assert await vault.archive.orphans() == (key,)
    await vault.archive.sweep(key)
    assert vault.store.objects == {}


class Retries(MemoryStore):
    """Its first reply is lost, and it asks again by itself."""

    async def create(self, key: str, data: bytes) -> bool:
        return await super().create(key, data) and not key.endswith(".json")


async def test_a_manifest_that_meets_itself_is_written(taken: Taken) -> None:
    vault = Vault(Retries())
    snapshot = await vault.save(taken.raw)
    assert (await vault.archive.look()).snapshots == (snapshot,)


async def test_a_manifest_of_another_in_our_place_is_told(taken: Taken) -> None:
    vault = Vault(MemoryStore())
    snapshot = await vault.save(taken.raw)
    manifest = f"prod/{naming.manifest_key(snapshot.key)}"
    vault.store.objects.clear()

    async def meanwhile() -> AsyncGenerator[bytes]:
        async for piece in pieces(taken.raw):
            yield piece
        vault.store.objects[manifest] = naming.manifest(replace(snapshot, by="A"))

    with pytest.raises(Unavailable, match="came to be meanwhile"):
        await save(vault.archive, meanwhile())


async def test_of_two_who_take_the_same_name_one_is_told(taken: Taken) -> None:
    vault = Vault(MemoryStore())
    other = Vault(vault.store)

    async def meanwhile() -> AsyncGenerator[bytes]:
        async for piece in pieces(taken.raw):
            yield piece
        longer = taken.raw[:-32] + bytes(4096)
        await other.save(longer + hashlib.sha256(longer).digest())

    with pytest.raises(Unavailable, match="taken at the very same time"):
        await save(vault.archive, meanwhile())
    (theirs,) = (await vault.archive.look()).snapshots
    assert theirs.raw_size > len(taken.raw)
