from __future__ import annotations

import asyncio
import errno
import gzip
import hashlib
import os
from contextlib import suppress
from datetime import timedelta
from typing import TYPE_CHECKING

import pytest
import zstandard
from msgspec.structs import replace

from eco.errors import Corrupt, Refused, Unavailable
from eco.etcd import bolt
from eco.snapshots import Archive, naming, reading
from eco.testing import MemoryStore
from snapshot.file import FileStore
from tests.snapshots.conftest import Vault, left, pieces, save

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable
    from pathlib import Path

    from eco.core.model import Snapshot
    from tests.snapshots.conftest import Taken


def silent(_: float) -> None:
    """Hear of no progress."""


async def test_what_was_saved_is_fetched_without_its_hash(taken: Taken, tmp_path: Path) -> None:
    (tmp_path / "store").mkdir()
    archive = Archive(FileStore(tmp_path / "store"), "prod")
    snapshot = await save(archive, pieces(taken.raw))
    heard: list[float] = []

    await archive.fetch(snapshot, tmp_path / "db", heard.append)

    assert (tmp_path / "db").read_bytes() == taken.raw[:-32]
    assert oct((tmp_path / "db").stat().st_mode)[-3:] == "600"
    assert bolt.check(tmp_path / "db").revision == taken.status.revision
    assert heard == sorted(heard)
    assert 0 <= heard[0] < heard[-1] == 1


async def test_a_verified_snapshot_leaves_no_trace(vault: Vault, taken: Taken, tmp_path: Path) -> None:
    snapshot = await vault.save(taken.raw)
    await vault.archive.verify(snapshot, silent, tmp_path)
    await vault.archive.verify(snapshot, silent)
    assert left(tmp_path) == []
    assert (await vault.archive.look()).snapshots == (snapshot,)


async def test_retention_hears_of_whoever_reads_a_snapshot_and_of_nobody_for_longer_than_a_day(
    vault: Vault, taken: Taken, tmp_path: Path
) -> None:
    snapshot = await vault.save(taken.raw)
    seen = []

    class Watched(MemoryStore):
        async def download(self, key: str) -> AsyncGenerator[bytes]:
            seen.append((await vault.archive.look()).reading)
            async for part in super().download(key):
                yield part

    reader = Archive(store := Watched(), "prod", now=lambda: vault.now)
    store.objects = vault.store.objects
    await reader.fetch(snapshot, tmp_path / "db", silent)
    assert seen == [{snapshot.key}]
    assert not (await vault.archive.look()).reading

    died = naming.reader_key(snapshot.key, vault.now)
    store.objects[f"prod/{died}"] = b""
    vault.now += timedelta(hours=23)
    assert (await vault.archive.look()).reading == {snapshot.key}
    vault.now += timedelta(hours=2)
    assert not (await vault.archive.look()).reading
    assert await vault.archive.orphans() == (died,)
    await vault.archive.sweep(died)
    assert f"prod/{died}" not in store.objects


async def test_a_reader_that_is_interrupted_before_the_store_has_answered_holds_no_retention_up(
    vault: Vault, taken: Taken, tmp_path: Path
) -> None:
    snapshot = await vault.save(taken.raw)
    created = asyncio.Event()

    class Slow(MemoryStore):
        async def create(self, key: str, data: bytes) -> bool:
            await super().create(key, data)
            created.set()
            return await asyncio.Future[bool]()

    reader = Archive(store := Slow(), "prod", now=lambda: vault.now)
    store.objects = vault.store.objects
    fetching = asyncio.create_task(reader.fetch(snapshot, tmp_path / "db", silent))
    await created.wait()
    fetching.cancel()
    await asyncio.wait((fetching,))

    assert not (await vault.archive.look()).reading


async def test_a_file_that_is_there_is_left_alone(vault: Vault, taken: Taken, tmp_path: Path) -> None:
    snapshot = await vault.save(taken.raw)
    (tmp_path / "db").write_bytes(b"precious")
    (tmp_path / "link").symlink_to(tmp_path / "elsewhere")
    for path in (tmp_path / "db", tmp_path / "link"):
        with pytest.raises(Refused, match="is there already"):
            await vault.archive.fetch(snapshot, path, silent)
    assert (tmp_path / "db").read_bytes() == b"precious"
    assert not (tmp_path / "elsewhere").exists()


async def test_a_disk_without_room_is_told_before_the_download(vault: Vault, taken: Taken, tmp_path: Path) -> None:
    snapshot = replace(await vault.save(taken.raw), raw_size=1 << 60)
    with pytest.raises(Unavailable, match="make room"):
        await vault.archive.fetch(snapshot, tmp_path / "db", silent)
    assert left(tmp_path) == []


@pytest.mark.parametrize("failing", [0, -1], ids=["first", "last"])
async def test_a_portion_that_the_disk_has_not_taken_ends_the_fetch(
    vault: Vault, taken: Taken, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, failing: int
) -> None:
    snapshot = await vault.save(taken.raw)
    fails = [False] * ((len(taken.raw) - 32) // (1 << 20))
    fails[failing] = True

    def flush(descriptor: int) -> None:
        if fails.pop(0):
            os.pwrite(descriptor, bytes(1 << 20), 0)  # what was not written out is gone from the cache, too
            raise OSError(errno.EIO, "Input/output error")

    monkeypatch.setattr(reading, "PORTION", 1 << 20)
    monkeypatch.setattr(reading, "flush", flush)

    with pytest.raises(Unavailable, match="fails to read or write"):
        await vault.archive.fetch(snapshot, tmp_path / "db", silent)
    assert left(tmp_path) == []


async def test_a_directory_that_is_not_there_is_told(vault: Vault, taken: Taken, tmp_path: Path) -> None:
    snapshot = await vault.save(taken.raw)
    with pytest.raises(Unavailable, match="cannot be used: No such file"):
        await vault.archive.fetch(snapshot, tmp_path / "no" / "db", silent)


# ---------------------------------------------------------------- corruption


def flipped(raw: bytes, at: int) -> bytes:
    return raw[:at] + bytes([raw[at] ^ 1]) + raw[at + 1 :]


OBJECTS: dict[str, Callable[[bytes], bytes]] = {
    "a flipped bit at the beginning": lambda data: flipped(data, 0),
    "a flipped bit in the middle": lambda data: flipped(data, len(data) // 2),
    "a flipped bit at the end": lambda data: flipped(data, len(data) - 1),
    "an end that is missing": lambda data: data[:-1],
    "a half that is missing": lambda data: data[: len(data) // 2],
    "nothing": lambda _: b"",
    "a byte more": lambda data: data + b"\0",
    "another object": lambda _: zstandard.compress(b"another"),
    "the database itself": lambda data: zstandard.decompress(data, 1 << 30),
    "zeros of that size": lambda data: bytes(len(data)),
}


@pytest.mark.parametrize("damage", OBJECTS)
async def test_a_damaged_object_is_corrupt_by_name_and_condemned(
    vault: Vault, taken: Taken, tmp_path: Path, damage: str
) -> None:
    good = await vault.save(taken.raw)
    bad = await vault.save(taken.raw)
    vault.store.objects[f"prod/{bad.key}"] = OBJECTS[damage](vault.store.objects[f"prod/{bad.key}"])
    assert (await vault.archive.look()).snapshots == (good, bad)

    with pytest.raises(Corrupt, match=f"the snapshot {bad.key} is corrupt: "):
        await vault.archive.fetch(bad, tmp_path / "db", silent)

    view = await vault.archive.look()
    assert view.snapshots == (good,)
    assert list(view.condemned) == [bad.key]
    assert left(tmp_path) == []


LIES: dict[str, tuple[dict[str, object], str]] = {
    "a revision": ({"revision": 1}, "its revision: "),
    "an index": ({"consistent_index": 1 << 60}, "its consistent index: "),
    "a term": ({"term": 99}, "its term: "),
    "a raw size that is too small": ({"raw_size": 4096 + 32}, "it unpacks to more than the 4128 bytes"),
    "a raw size that is too large": ({"raw_size": (1 << 30) + 32}, "its bytes: "),
    "a raw hash": ({"raw_sha256": "0" * 64}, "its SHA-256: "),
    "a stored size": ({"stored_size": 1}, "its stored bytes: "),
    "a stored hash": ({"stored_sha256": "0" * 64}, "its stored SHA-256: "),
}


@pytest.mark.parametrize("lie", LIES)
async def test_a_manifest_that_lies_is_corrupt(vault: Vault, taken: Taken, tmp_path: Path, lie: str) -> None:
    fields, said = LIES[lie]
    snapshot = replace(await vault.save(taken.raw), **fields)
    with pytest.raises(Corrupt, match=said):
        await vault.archive.fetch(snapshot, tmp_path / "db", silent)
    assert left(tmp_path) == []


def forged(vault: Vault, honest: Snapshot, raw: bytes) -> Snapshot:
    """Put these bytes in the place of a snapshot, with a manifest that agrees with them."""
    data = zstandard.compress(raw)
    vault.store.objects[f"prod/{honest.key}"] = data
    return replace(
        honest,
        raw_size=len(raw),
        raw_sha256=hashlib.sha256(raw).hexdigest(),
        stored_size=len(data),
        stored_sha256=hashlib.sha256(data).hexdigest(),
    )


async def test_etcds_own_hash_counts_even_if_the_manifest_agrees(vault: Vault, taken: Taken, tmp_path: Path) -> None:
    snapshot = forged(vault, await vault.save(taken.raw), flipped(taken.raw, len(taken.raw) // 2))
    with pytest.raises(Corrupt, match="and etcd says"):
        await vault.archive.fetch(snapshot, tmp_path / "db", silent)


async def test_what_does_not_open_is_corrupt_even_if_all_hashes_agree(
    vault: Vault, taken: Taken, tmp_path: Path
) -> None:
    empty = bytes(1 << 16)
    snapshot = forged(vault, await vault.save(taken.raw), empty + hashlib.sha256(empty).digest())
    with pytest.raises(Corrupt, match="is damaged"):
        await vault.archive.fetch(snapshot, tmp_path / "db", silent)
    assert left(tmp_path) == []


def read_but_not_checked(database: bytes, path: Path) -> bytes:
    """Wipe one page of it that counts, and that nobody meets on the way to the facts."""
    for at in range(0, len(database), 4096):
        path.write_bytes(database[:at] + bytes(4096) + database[at + 4096 :])
        with suppress(Corrupt):
            bolt.read(path)
            try:
                bolt.check(path)
            except Corrupt:
                wiped = path.read_bytes()
                path.unlink()
                return wiped
    raise AssertionError("every page that counts is on the way")


async def test_a_snapshot_that_has_lost_a_page_is_condemned_when_it_is_fetched(
    vault: Vault, taken: Taken, tmp_path: Path
) -> None:
    """One that opens, and whose hashes agree: an etcd with a broken disk has sent it."""
    database = read_but_not_checked(taken.raw[:-32], tmp_path / "candidate")
    raw = database + hashlib.sha256(database).digest()
    snapshot = forged(vault, await vault.save(taken.raw), raw)
    with pytest.raises(Corrupt, match=f"the snapshot {snapshot.key} is corrupt: "):
        await vault.archive.fetch(snapshot, tmp_path / "db", silent)
    assert (await vault.archive.look()).snapshots == ()
    assert left(tmp_path) == []


async def test_a_bomb_is_found_out_at_the_size_that_the_manifest_says(
    vault: Vault, taken: Taken, tmp_path: Path
) -> None:
    honest = await vault.save(taken.raw)
    snapshot = replace(forged(vault, honest, bytes(1 << 28)), raw_size=honest.raw_size)
    with pytest.raises(Corrupt, match="it unpacks to more than"):
        await vault.archive.fetch(snapshot, tmp_path / "db", silent)
    assert left(tmp_path) == []


# ---------------------------------------------------------------- leaving early


class Stops(MemoryStore):
    """Its downloads stand still after a while, or break off."""

    breaks = False

    def __init__(self) -> None:
        super().__init__()
        self.stuck = asyncio.Event()

    async def download(self, key: str) -> AsyncGenerator[bytes]:
        given = 0
        async for chunk in super().download(key):
            yield chunk
            given += 1
            if given == 2:
                self.stuck.set()
                if self.breaks:
                    raise Unavailable("the store is gone")
                await asyncio.Event().wait()


async def test_a_store_that_breaks_off_condemns_nothing(taken: Taken, tmp_path: Path) -> None:
    vault = Vault(store := Stops())
    store.breaks = True
    snapshot = await vault.save(taken.raw)
    with pytest.raises(Unavailable, match="the store is gone"):
        await vault.archive.fetch(snapshot, tmp_path / "db", silent)
    assert left(tmp_path) == []
    assert (await vault.archive.look()).snapshots == (snapshot,)


async def test_a_fetch_that_is_given_up_leaves_nothing(taken: Taken, tmp_path: Path) -> None:
    vault = Vault(store := Stops())
    snapshot = await vault.save(taken.raw)
    fetching = asyncio.create_task(vault.archive.fetch(snapshot, tmp_path / "db", silent))
    await store.stuck.wait()
    assert (tmp_path / "db").exists()
    fetching.cancel()
    await asyncio.wait([fetching], timeout=10)
    assert fetching.cancelled()
    assert left(tmp_path) == []


class Loses(MemoryStore):
    """Its first download lacks its end, and nobody says so."""

    downloads = 0

    async def download(self, key: str) -> AsyncGenerator[bytes]:
        self.downloads += 1
        lost = self.downloads == 1
        async for chunk in super().download(key):
            yield chunk[:-1] if lost else chunk


async def test_one_bad_transfer_condemns_no_snapshot(taken: Taken, tmp_path: Path) -> None:
    vault = Vault(store := Loses())
    snapshot = await vault.save(taken.raw)
    await vault.archive.fetch(snapshot, tmp_path / "db", silent)
    assert store.downloads == 2
    assert (await vault.archive.look()).snapshots == (snapshot,)


async def test_an_object_that_vanished_is_unavailable(vault: Vault, taken: Taken, tmp_path: Path) -> None:
    snapshot = await vault.save(taken.raw)
    await vault.archive.delete(snapshot)
    with pytest.raises(Unavailable):
        await vault.archive.fetch(snapshot, tmp_path / "db", silent)


# ---------------------------------------------------------------- the original's


PACKS: dict[str, Callable[[bytes], bytes]] = {"plain": bytes, "gzip": gzip.compress, "zstd": zstandard.compress}


@pytest.mark.parametrize("pack", PACKS)
@pytest.mark.parametrize("with_hash", ["with hash", ""])
async def test_a_backup_of_the_originals_is_fetched_however_it_was_written(
    vault: Vault, taken: Taken, tmp_path: Path, pack: str, with_hash: str
) -> None:
    """Its early versions kept what etcd streamed, its later ones the bare database."""
    name = f"i-0aB_{taken.status.revision - 1:016x}_etcd.backup"
    vault.store.objects[name] = PACKS[pack](taken.raw if with_hash else taken.raw[:-32])
    (snapshot,) = (await vault.archive.look()).snapshots

    await vault.archive.verify(snapshot, silent, tmp_path)
    await vault.archive.fetch(snapshot, tmp_path / "db", silent)

    assert (tmp_path / "db").read_bytes() == taken.raw[:-32]


@pytest.mark.parametrize(
    "damage",
    [
        lambda raw: flipped(raw, len(raw) // 2),
        lambda raw: raw[:-1],
        lambda raw: raw[: len(raw) // 2 // 4096 * 4096],
        lambda raw: gzip.compress(raw)[:-1],
        lambda raw: gzip.compress(raw)[: len(raw) // 1000],
        lambda _: bytes(4096),
        lambda _: b"",
    ],
)
async def test_a_damaged_backup_of_the_originals_is_corrupt(
    vault: Vault, taken: Taken, tmp_path: Path, damage: Callable[[bytes], bytes]
) -> None:
    vault.store.objects["a_0000000000000001_etcd.backup"] = damage(taken.raw)
    (snapshot,) = (await vault.archive.look()).snapshots
    with pytest.raises(Corrupt, match=r"the snapshot a_0000000000000001_etcd\.backup is corrupt: "):
        await vault.archive.fetch(snapshot, tmp_path / "db", silent)
    view = await vault.archive.look()
    assert view.snapshots == ()
    assert list(view.condemned) == ["a_0000000000000001_etcd.backup"]
    assert left(tmp_path) == []


async def test_a_backup_with_less_than_its_name_says_is_given_with_a_word(
    vault: Vault, taken: Taken, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    """A person may have named it; it may be all that is left."""
    vault.store.objects["a_00000000ffffffff_etcd.backup"] = taken.raw
    (snapshot,) = (await vault.archive.look()).snapshots
    await vault.archive.fetch(snapshot, tmp_path / "db", silent)
    assert f"holds revision {taken.status.revision} only" in caplog.text
    ours = await vault.save(taken.raw)
    assert naming.ranked([ours, snapshot]) == [snapshot, ours]
