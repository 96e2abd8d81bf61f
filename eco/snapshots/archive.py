"""The snapshots of one cluster in its store: what is there, how one more comes to be, and how one goes.

Four habits keep it honest:

* *The manifest is the snapshot.* It is written when everything agrees, and removed before the data; a crash in
  between leaves an orphan, which is nothing to `look` and is swept away when it is a day old.
* *Read once.* Manifests never change; a look in quiet costs two listings, one small object and one size.
* *A list is not all.* Some stores leave the newest objects out of it for a while, so one object names the newest
  manifest.
* *Nothing is guessed.* A manifest that means nothing or contradicts its name is passed over with one line in the log,
  and told as condemned. One that the store refuses, or that a newer eco has written, is told as unread. One whose data
  is gone, or is not whole yet, is condemned where an older snapshot would else pass for the newest.
"""

from __future__ import annotations

import asyncio
import hashlib
import logging
import tempfile
from contextlib import aclosing, asynccontextmanager, suppress
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.core.model import ArchiveView, Seal, Snapshot
from eco.errors import Bug, Corrupt, Refused, Unavailable
from eco.formats import Newer, dump, parse
from eco.ports import ORIGINAL, Measured, Versioned
from eco.registry import BACKUP, NO_FOLDER
from eco.snapshots import naming, reading, sealing
from eco.snapshots.keys import KeyFiles
from eco.snapshots.writing import Writing
from eco.together import together

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Awaitable, Callable

    from eco.core.model import Id
    from eco.ports import Keys, Store
    from eco.snapshots.sealing import Chunks

log = logging.getLogger(__name__)

READERS = 8
"""Manifests that are read at once."""

NAMING = 5.0
"""Seconds that a snapshot waits for the list of the others. A bucket with the versions of thousands takes a minute."""

ORPHANED = timedelta(days=1)
"""How old data without manifest has to be, by its name, to be nobody's work in progress."""
COPIED = timedelta(hours=1)
"""How long it has to be seen so, besides: who copies an old snapshot here brings its data first."""


def _now() -> datetime:
    return datetime.now(UTC)


async def _settled(creating: Awaitable[bool], is_there: Callable[[], Awaitable[bool]]) -> bool:
    """Whether the object is ours. After a lost reply a store fails, or asks again and finds the key taken by its own
    first request: only what lies there tells."""
    try:
        is_new = await creating
    except Unavailable:
        with suppress(Unavailable, Refused, Corrupt):
            if await is_there():
                return True
        raise
    return is_new or await is_there()


def _hollow(keys: frozenset[str]) -> dict[str, str]:
    """The manifests whose data is not there, with that reason. No crash of ours leaves it so; who copies them may."""
    gone = sorted(key for key in keys if naming.is_manifest(key) and naming.beside(key) not in keys)
    return {key: f"the manifest {key} has no data beside it" for key in gone}


def _shut(keys: frozenset[str]) -> dict[str, str]:
    """The generations whose folder is none, with that reason."""
    return {key: f"{key} is no folder: is it a link that leads nowhere?" for key in filter(NO_FOLDER.fullmatch, keys)}


class Archive:
    """The snapshots of one cluster in a store; `eco.ports.Archive`, and `verify`."""

    def __init__(
        self, store: Store, cluster: str, keys: Keys | None = None, *, now: Callable[[], datetime] = _now
    ) -> None:
        """`keys` encrypt and decrypt; `now` gives the wall clock, which only names and ages."""
        self._store = store
        self._cluster = cluster
        self._keys = keys or KeyFiles()
        self._now = now
        self._known: dict[str, Snapshot] = {}
        self._broken: dict[str, Refused | Corrupt] = {}
        self._condemned: dict[Snapshot, str] = {}
        """Those that were fetched and found corrupt, as they were listed then, with the reason."""
        self._halves: set[Snapshot] = set()
        """Those of them that were not known to be whole then."""
        self._opened = ""
        self._bare: dict[str, datetime] = {}
        """Since when data has been seen without its manifest."""

    # ------------------------------------------------------------ what is there

    async def look(self) -> ArchiveView:
        """As `eco.ports.Archive.look`: the best last."""
        keys = await self._list()
        newest, unread = await self._newest()
        if newest and newest not in keys and await self._store.read(self._at(newest)) is not None:
            keys |= {newest, naming.beside(newest)}
        alike = await self._store.originals()
        originals = [(name, size) for name, size in alike if ORIGINAL.fullmatch(name)]
        misnamed = max((name for name, _ in alike if not ORIGINAL.fullmatch(name)), default="")
        await self._learn(keys)
        there = keys | {name for name, _ in originals}
        snapshots = [*self._known.values(), *(naming.original(name, size) for name, size in originals)]
        self._condemned = {s: why for s, why in self._condemned.items() if s.key in there and not s.grew(snapshots)}
        corrupt = {snapshot.key: why for snapshot, why in self._condemned.items()}
        await self._pardon()  # for the next look: who has given up on one has to see it go, and come
        good = naming.ranked([each for each in snapshots if each.key not in corrupt])
        lived = max(map(naming.generation, self._known.keys() | self._broken.keys()), default=0)
        unread |= {key: str(fault) for key, fault in self._broken.items() if isinstance(fault, Refused | Newer)}
        broken = {key: str(fault) for key, fault in self._broken.items() if key not in unread}
        reading = frozenset(key for key, since in self._readers(keys).values() if self._now() - since < ORPHANED)
        short: dict[str, str] = {}
        while good and (why := await self._unfinished(good[-1])):
            short[naming.manifest_key(good.pop().key)] = f"{why}, as while it is being copied"
        condemned = {**broken, **short, **corrupt}
        view = ArchiveView(tuple(good), condemned, lived, unread=unread, reading=reading, misnamed=misnamed)
        if not good:
            return replace(view, stray=self._stray(keys))
        return replace(view, condemned=view.above(_hollow(keys) | _shut(keys)) | condemned)

    async def _pardon(self) -> None:
        """Let those count again that were fetched half, and are whole."""
        self._halves &= self._condemned.keys()
        for half in tuple(self._halves):
            if await self._size(half) == half.stored_size:
                self._halves.discard(half)
                self._condemned.pop(half, None)

    async def _unfinished(self, snapshot: Snapshot) -> str:
        """The sentence that says that its data is shorter than it was written, as while a person copies it; "" where
        that is not known. It is asked at every look, so that the snapshot counts as soon as it is whole."""
        size = await self._size(snapshot)
        if size is None or size >= snapshot.stored_size:
            return ""
        return f"{snapshot.key} has {size:,} of its {snapshot.stored_size:,} bytes"

    async def _size(self, snapshot: Snapshot) -> int | None:
        """Bytes that the store has of one of ours; None where it does not tell."""
        if not snapshot.original and isinstance(self._store, Measured):
            with suppress(Unavailable, Refused):  # who fetches it is told
                return await self._store.size(self._at(snapshot.key))
        return None

    def _stray(self, keys: frozenset[str]) -> str:
        """The last object that may be part of a snapshot, and belongs to no manifest that was read."""
        manifests = self._known.keys() | self._broken.keys()
        return max(filter(BACKUP.fullmatch, keys - manifests - {*map(naming.beside, manifests)}), default="")

    def _readers(self, keys: frozenset[str]) -> dict[str, tuple[str, datetime]]:
        """What says that a snapshot is read: which, and since when."""
        return {key: told for key in keys if (told := naming.read_by(key))}

    async def _newest(self) -> tuple[str, dict[str, str]]:
        """The manifest that was written last, if one was: it may be deleted since. And what is unread where the store
        refuses to tell: that name ranks above every snapshot's."""
        try:
            raw = await self._store.read(self._at(naming.NEWEST))
            named = parse(naming.Pointer, raw, naming.NEWEST).manifest if raw is not None else ""
        except Refused as fault:
            return "", {naming.NEWEST: f"{naming.NEWEST} cannot be read: {fault}"}
        except Corrupt as fault:
            log.debug("The list of snapshots is taken for whole: %s", fault)
            return "", {}
        return named if naming.is_manifest(named) else "", {}

    async def locked(self, snapshot: Snapshot) -> str:
        """As `eco.ports.Archive.locked`. The last one that was opened is not tried again."""
        if snapshot.seal and snapshot.key != self._opened:
            try:
                await self._opening(snapshot, snapshot.seal)
            except (Unavailable, Refused, Corrupt) as fault:
                return str(fault)
            self._opened = snapshot.key
        return ""

    async def _learn(self, keys: frozenset[str]) -> None:
        """Read the manifests that are new, were refused or meant nothing (it may have been the transfer), and forget
        those that are gone, or whose data is."""
        manifests = {key for key in keys if naming.is_manifest(key) and naming.beside(key) in keys}
        self._known = {key: snapshot for key, snapshot in self._known.items() if key in manifests}
        self._broken = {key: fault for key, fault in self._broken.items() if key in manifests}
        limit = asyncio.Semaphore(READERS)
        newer = {key for key, fault in self._broken.items() if isinstance(fault, Newer)}
        unknown = sorted(manifests - self._known.keys() - newer)
        await together(self._read(key, limit) for key in unknown)
        if manifests and (last := max(manifests)) not in self._known.keys() | self._broken.keys():
            # The newest never expires: the store was not mounted for a moment.
            self._broken[last] = Refused(f"the manifest {last} is listed, and was not there")

    async def _read(self, key: str, limit: asyncio.Semaphore) -> None:
        try:
            async with limit:
                raw = await self._store.read(self._at(key))
            if raw is not None:
                self._known[key] = naming.described(raw, key, self._cluster)
            self._broken.pop(key, None)
        except Refused as fault:
            self._pass_over(key, Refused(f"the manifest {key} cannot be read: {fault}"))
        except Corrupt as fault:
            self._pass_over(key, fault)

    def _pass_over(self, key: str, fault: Refused | Corrupt) -> None:
        if key not in self._broken:
            log.warning("A snapshot is passed over: %s", fault, extra={"event": "snapshot.broken"})
        self._broken[key] = fault

    # ------------------------------------------------------------ one more

    async def save(  # noqa: PLR0913 — what only the caller knows of a snapshot
        self,
        stream: AsyncGenerator[bytes],
        *,
        generation: int,
        cluster_id: Id,
        registry_id: str,
        by: str,
        etcd_version: str,
        members: tuple[str, ...],
        voters: tuple[Id, ...] = (),
        unsure: int = 0,
        served: int | None = None,
        progress: Callable[[int], None],
    ) -> Snapshot:
        """As `eco.ports.Archive.save`."""
        seal, chunks = await self._sealing(naming.about(self._cluster, generation, cluster_id, registry_id))
        writing = Writing(progress, chunks)
        about = partial(
            naming.Manifest,
            cluster=self._cluster,
            cluster_id=cluster_id,
            registry_id=registry_id,
            generation=generation,
            by=by,
            etcd_version=etcd_version,
            members=members,
            voters=voters,
            unsure=unsure,
            served=served,
            seal=seal,
        )
        taken = await self._taken()
        at = self._now()  # after every wait: `restore --at` takes it for the moment of the data
        snapshot = Snapshot("", 0, 0)

        def key() -> str:
            nonlocal snapshot
            snapshot = self._named(writing, about, taken, at)
            return self._at(snapshot.key)

        async with aclosing(stream), aclosing(writing.parts(stream)) as parts:
            if not await _settled(self._store.upload(parts, key), lambda: self._has_data(snapshot)):
                raise Unavailable(f"{snapshot.key} was taken at the very same time; the next one has another name")
        if why := await self._unfinished(snapshot):
            await self._store.delete(self._at(snapshot.key))
            raise Unavailable(f"the store has not kept all that it took: {why}")
        await self._describe(snapshot)
        return snapshot

    async def _taken(self) -> frozenset[str]:
        """The names that are not free. No snapshot waits long for them: the store itself refuses one that is taken."""
        with suppress(TimeoutError):
            async with asyncio.timeout(NAMING):
                return await self._list()
        return frozenset(self._known)

    async def holds(self, snapshot: Snapshot) -> bool:
        """As `eco.ports.Archive.holds`. Manifest and key are read anew: who restores will not remember them."""
        if snapshot.seal and self._keys.encrypts:  # else the data would lie open in the one that takes its place
            await self._opening(snapshot, snapshot.seal)
        key = naming.manifest_key(snapshot.key)
        if isinstance(self._store, Versioned) and any(self._store.is_hidden(self._at(k)) for k in (key, snapshot.key)):
            raise Refused("somebody has deleted or overwritten it, and only an old version is left")
        raw = await self._store.read(self._at(key))
        is_described = raw is not None and naming.described(raw, key, self._cluster) == snapshot
        return is_described and await self._has_data(snapshot)

    async def _has_data(self, snapshot: Snapshot) -> bool:
        """Whether what lies under its name is its very data. What has not passed to its end has no name."""
        if not snapshot.key:
            return False
        digest = hashlib.sha256()
        async with aclosing(self._store.download(self._at(snapshot.key))) as parts:
            async for part in parts:
                digest.update(part)
        return digest.hexdigest() == snapshot.stored_sha256

    async def _sealing(self, about: bytes) -> tuple[Seal, Chunks] | tuple[None, None]:
        """What encrypts one snapshot, and what its manifest says of that."""
        if (drawn := await self._keys.draw()) is None:
            return None, None
        plain, key, wrapped = drawn
        return Seal(sealing.SCHEME, key, wrapped), sealing.sealing(plain, about)

    def _named(
        self, writing: Writing, about: Callable[..., naming.Manifest], taken: frozenset[str], at: datetime
    ) -> Snapshot:
        """Describe what was written under a name that is free: of the second in which it began, or the next that is.

        The database is of that moment, however long it took to store: its age counts from there.
        """
        while True:
            snapshot = writing.manifest(about, at).snapshot()
            if taken.isdisjoint((snapshot.key, naming.manifest_key(snapshot.key))):
                return snapshot
            at += timedelta(seconds=1)

    async def _describe(self, snapshot: Snapshot) -> None:
        """Write the manifest; from here on it is a snapshot. Who may not read it back knows it all the same, and takes
        the next one when that is due."""
        key, manifest = naming.manifest_key(snapshot.key), naming.manifest(snapshot)

        async def is_there() -> bool:
            return await self._store.read(self._at(key)) == manifest

        if not await _settled(self._store.create(self._at(key), manifest), is_there):
            raise Unavailable(f"{key} came to be meanwhile, and is none of this snapshot")
        self._known[key] = naming.described(manifest, key, self._cluster)
        with suppress(Unavailable, Refused):  # it is a snapshot without, wherever lists are whole
            newest, _ = await self._newest()
            if key > newest:
                await self._store.replace(self._at(naming.NEWEST), dump(naming.Pointer(key)))

    # ------------------------------------------------------------ out of the store

    async def fetch(self, snapshot: Snapshot, into: Path, progress: Callable[[float], None]) -> None:
        """As `eco.ports.Archive.fetch`. Whatever fails, nothing is left of `into`.

        What comes out wrong is fetched once more: an older snapshot is no answer to a bad transfer.
        """
        try:
            await self._fetch(snapshot, into, progress)
        except Corrupt as fault:
            log.warning("The snapshot %s is fetched again: %s", snapshot.key, fault, extra={"event": "snapshot.again"})
        else:
            return
        size = await self._size(snapshot)  # asked before: a copy may end while it is read
        try:
            await self._fetch(snapshot, into, progress)
        except Corrupt as fault:
            if size != snapshot.stored_size:
                self._halves.add(snapshot)
            self._condemned[snapshot] = str(fault)
            log.warning("The snapshot %s is corrupt: %s", snapshot.key, fault, extra={"event": "snapshot.corrupt"})
            raise Corrupt(f"the snapshot {snapshot.key} is corrupt: {fault}") from fault

    async def _fetch(self, snapshot: Snapshot, into: Path, progress: Callable[[float], None]) -> None:
        where = snapshot.key if snapshot.original else self._at(snapshot.key)
        opening = await self._opening(snapshot, snapshot.seal) if snapshot.seal else None
        async with self._kept(snapshot):
            await reading.fetch(snapshot, self._store.download(where), into, progress, opening)

    @asynccontextmanager
    async def _kept(self, snapshot: Snapshot) -> AsyncGenerator[None]:
        """Whoever deletes old snapshots, on another machine, leaves those of this lineage alone meanwhile. Who may not
        write reads all the same."""
        if snapshot.original:
            yield  # they are nobody's to delete
            return
        told = self._at(naming.reader_key(snapshot.key, self._now()))
        try:
            with suppress(Unavailable, Refused):
                await self._store.create(told, b"")
            yield
        finally:
            with suppress(Unavailable, Refused):
                await self._store.delete(told)

    async def _opening(self, snapshot: Snapshot, seal: Seal) -> Chunks:
        """What decrypts it. Without its key a snapshot is not corrupt: it is the newest, and waits for the key."""
        if seal.scheme != sealing.SCHEME:
            raise Unavailable(
                f"this snapshot is encrypted in a way that this eco does not know ({seal.scheme}): upgrade it"
            )
        about = naming.about(snapshot.cluster, snapshot.generation, snapshot.cluster_id, snapshot.registry_id)
        return sealing.opening(await self._keys.open(seal.key, seal.wrapped), about)

    async def verify(self, snapshot: Snapshot, progress: Callable[[float], None], scratch: Path | None = None) -> None:
        """As `fetch`, but nothing is kept.

        `scratch` is a directory on a disk with room for it, by default the system's for temporary files.
        """
        with tempfile.TemporaryDirectory(prefix="eco-", dir=scratch) as directory:
            await self.fetch(snapshot, Path(directory, "db"), progress)

    # ------------------------------------------------------------ one less

    async def delete(self, snapshot: Snapshot) -> None:
        """As `eco.ports.Archive.delete`."""
        if not naming.is_data(snapshot.key):
            raise Bug(f"{snapshot.key} is no snapshot of ours")
        await self._store.delete(self._at(naming.manifest_key(snapshot.key)))
        await self._store.delete(self._at(snapshot.key))

    async def orphans(self) -> tuple[str, ...]:
        """As `eco.ports.Archive.orphans`: data that has no manifest, and the word of readers that ended without one."""
        keys, now = await self._list(), self._now()
        latest = now - ORPHANED
        gone = sorted(key for key, (_, since) in self._readers(keys).items() if since < latest)
        bare = sorted(key for key in keys if naming.is_data(key) and naming.manifest_key(key) not in keys)
        self._bare = {key: self._bare.get(key, now) for key in bare}
        settled = (key for key, since in self._bare.items() if now - since > COPIED)
        return *gone, *(key for key in settled if (naming.taken_at(key) or now) < latest)

    async def sweep(self, orphan: str) -> None:
        """As `eco.ports.Archive.sweep`."""
        if not naming.is_data(orphan) and not naming.read_by(orphan):
            raise Bug(f"{orphan} is no snapshot of ours")
        if naming.read_by(orphan) or await self._store.read(self._at(naming.manifest_key(orphan))) is None:
            await self._store.delete(self._at(orphan))

    # ------------------------------------------------------------ the store

    async def _list(self) -> frozenset[str]:
        prefix = self._at("")
        return frozenset(key.removeprefix(prefix) for key in await self._store.list(f"{prefix}{naming.FOLDER}"))

    def _at(self, key: str) -> str:
        return f"{self._cluster}/{key}"
