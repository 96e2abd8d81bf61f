"""What a snapshot is called, and what its manifest says. Pure.

    snapshots/<generation:08>/<revision:016x>-<yyyymmdd>t<hhmmss>z-<by>.db.zst     the data
    snapshots/<generation:08>/<revision:016x>-<yyyymmdd>t<hhmmss>z-<by>.json       the manifest, written last
    snapshots/<generation:08>/<as above>.reader-<yyyymmdd>t<hhmmss>z-<random>      somebody reads it, since then
    snapshots/newest.json                                                          which manifest was written last

Names sort by generation, revision and time. They are below the cluster's prefix, in the store's small letters. The
manifest is read from a store, hence hostile: it counts only when it says of itself what its name says.
"""

from __future__ import annotations

import re
import secrets
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from msgspec import Struct
from msgspec.structs import asdict

from eco.core.model import Seal, Snapshot
from eco.errors import Corrupt
from eco.formats import VERSION, dump, parse
from eco.ports import ORIGINAL

if TYPE_CHECKING:
    from collections.abc import Iterable

FOLDER = "snapshots/"
NEWEST = f"{FOLDER}newest.json"

_DATA, _MANIFEST = ".db.zst", ".json"
_NAME = re.compile(r"snapshots/[0-9]{8}/[0-9a-f]{16}-([0-9]{8}t[0-9]{6}z)-[a-z0-9._=-]{1,63}(\.db\.zst|\.json)")
_READER = re.compile(r"(snapshots/[0-9]{8}/[0-9a-f]{16}-[^/]+)\.reader-([0-9]{8}t[0-9]{6}z)-[0-9a-f]{8}")
_TIME = "%Y%m%dt%H%M%Sz"
_HASH = re.compile(r"[0-9a-f]{64}")
_HASH_SIZE, _SECTOR = 32, 512
_BEYOND = 1 << 64


SEALED = 2
"""The version of a manifest whose data is encrypted: an eco that cannot decrypt says so, not that it is corrupt."""


class Manifest(Struct, frozen=True):
    """A `Snapshot` as it is written: all of it but its key. Every field is needed that has no default."""

    cluster: str
    cluster_id: str
    registry_id: str
    generation: int
    revision: int
    consistent_index: int
    term: int
    taken_at: str
    by: str
    raw_size: int
    raw_sha256: str
    stored_size: int
    stored_sha256: str
    etcd_version: str
    members: tuple[str, ...]
    voters: tuple[str, ...] = ()
    removed: tuple[str, ...] = ()
    unsure: int = 0
    authentication: bool = False
    seal: Seal | None = None
    served: int | None = None

    def snapshot(self) -> Snapshot:
        """The value of the core; its key follows from the contents."""
        taken = datetime.fromisoformat(self.taken_at)
        key = data_key(self.generation, self.revision, taken, self.by)
        return Snapshot(key=key, **asdict(self))


class Pointer(Struct, frozen=True):
    """Names a manifest."""

    manifest: str


def data_key(generation: int, revision: int, taken: datetime, by: str) -> str:
    """Where the data of a snapshot lies, below the cluster's prefix."""
    who = re.sub(r"[^a-z0-9._=-]", "-", by.lower())[:63] or "-"
    return f"{FOLDER}{generation:08}/{revision:016x}-{taken.astimezone(UTC).strftime(_TIME)}-{who}{_DATA}"


def is_data(key: str) -> bool:
    """Whether the key is one of a snapshot's data, with or without manifest."""
    return bool(_NAME.fullmatch(key)) and key.endswith(_DATA)


def is_manifest(key: str) -> bool:
    """Whether the key is one of a manifest."""
    return bool(_NAME.fullmatch(key)) and key.endswith(_MANIFEST)


def manifest_key(key: str) -> str:
    """The manifest's key beside this data."""
    return key.removesuffix(_DATA) + _MANIFEST


def reader_key(key: str, at: datetime) -> str:
    """What says, beside this data, that somebody reads it from now on."""
    return f"{key.removesuffix(_DATA)}.reader-{at.astimezone(UTC).strftime(_TIME)}-{secrets.token_hex(4)}"


def read_by(key: str) -> tuple[str, datetime] | None:
    """The data that is read, and since when, if the key says so."""
    found = _READER.fullmatch(key)
    since = _instant(found[2]) if found else None
    return (found[1] + _DATA, since) if found and since else None


def beside(key: str) -> str:
    """The data's key beside this manifest."""
    return key.removesuffix(_MANIFEST) + _DATA


def generation(key: str) -> int:
    """Of which generation a snapshot is by its name; 0 when that is none of ours."""
    return int(key.split("/")[1]) if _NAME.fullmatch(key) else 0


def taken_at(key: str) -> datetime | None:
    """When a snapshot was taken by its name, None when that is no time."""
    named = _NAME.fullmatch(key)
    return _instant(named[1]) if named else None


def _instant(text: str) -> datetime | None:
    try:
        return datetime.strptime(text, _TIME).replace(tzinfo=UTC)
    except ValueError:
        return None


def manifest(snapshot: Snapshot) -> bytes:
    """The manifest that says so, as it is stored."""
    told = Manifest(**{name: getattr(snapshot, name) for name in Manifest.__struct_fields__})
    return dump(told, SEALED if told.seal else VERSION)


def described(raw: bytes, key: str, cluster: str) -> Snapshot:
    """What the manifest at `key` says. Raises `Corrupt` when it means nothing, or belongs elsewhere."""
    what = f"the manifest {key}"
    told = parse(Manifest, raw, what, SEALED)
    if flaw := _flaw(told, cluster):
        raise Corrupt(f"{what} {flaw}")
    try:
        snapshot = told.snapshot()
    except (ValueError, OverflowError) as fault:
        raise Corrupt(f"{what} has an impossible time or number: {fault}") from fault
    if snapshot.key != beside(key):
        raise Corrupt(f"{what} says that it is {manifest_key(snapshot.key)}")
    return snapshot


def _flaw(manifest: Manifest, cluster: str) -> str:
    if manifest.cluster != cluster:
        return f"is one of the cluster {manifest.cluster!r}"
    if min(manifest.generation, manifest.revision, manifest.consistent_index, manifest.stored_size) < 1:
        return "describes nothing that was ever taken"
    if min(manifest.term, manifest.unsure, manifest.served or 0) < 0:
        return "has a raft term, or a number of entries or of seconds, below 0"
    if any(isinstance(value, int) and value >= _BEYOND for value in asdict(manifest).values()):
        return "has a number beyond 64 bits"
    if manifest.raw_size <= _HASH_SIZE or manifest.raw_size % _SECTOR != _HASH_SIZE:
        return f"gives a size, {manifest.raw_size} bytes, that no snapshot of etcd has"
    if not (_HASH.fullmatch(manifest.raw_sha256) and _HASH.fullmatch(manifest.stored_sha256)):
        return "lacks a SHA-256"
    return ""


def about(cluster: str, generation: int, cluster_id: str, registry_id: str) -> bytes:
    """What a snapshot's data is bound to, when it is encrypted: nothing in it would tell whose it is, and when."""
    return "\n".join((cluster, str(generation), cluster_id, registry_id)).encode()


def original(name: str, size: int) -> Snapshot:
    """One of the original operator's backups, by its name, `<name>_<revision:016x>_etcd.backup`."""
    named = ORIGINAL.fullmatch(name)
    return Snapshot(key=name, revision=int(named[1], 16) if named else 0, stored_size=size)


def ranked(snapshots: Iterable[Snapshot]) -> list[Snapshot]:
    """The best last; the original's, of generation 0, come before all of ours.

    As in Raft's election rule, the term goes before the index: a last snapshot may end in entries of a leader that
    nobody followed. One of etcd 3.4 does not tell its term, and counts as of that of the best before it, by the index.
    """
    terms: dict[int, int] = {}
    told = []
    for each in sorted(snapshots, key=lambda snapshot: snapshot.consistent_index):
        terms[each.generation] = reached = max(each.term, terms.get(each.generation, 0))
        last = (each.term or reached, each.consistent_index)
        told.append(((each.generation, *last, each.revision, each.taken_at, each.key), each))
    return [snapshot for _, snapshot in sorted(told, key=lambda one: one[0])]
