"""What etcd keeps in its database beside the keys: how far it reaches, and whose cluster it is.

`eco.etcd.pages` knows how the file is built; here is what the buckets in it mean. Pure.

    key       every revision: 8 bytes main, "_", 8 bytes sub, "t" behind a deletion; big-endian
    meta      consistent_index, term, confState, scheduledCompactRev, finishedCompactRev
    cluster   clusterVersion
    members   the member list in JSON, by id in hex
    alarm     what is raised, as keys: AlarmMember messages
    auth      authEnabled: one byte, 1 or 0

The same from 3.4 to 3.7, but `term` and `confState` come with 3.5. Sources:
etcd server/storage/schema/{bucket,cindex,membership,alarm,auth,confstate,version}.go, storage/mvcc/revision.go and
kvstore.go (restore). A bucket that is missing says nothing: etcd makes it when it starts.
"""

from __future__ import annotations

import re
from struct import Struct
from typing import TYPE_CHECKING, TypeVar

import msgspec

from eco.core.model import Id, Member
from eco.errors import Corrupt
from eco.etcd.ids import hexed
from eco.etcd.pages import printed

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from eco.etcd.pages import Pages

T = TypeVar("T")

KEY, META, CLUSTER, MEMBERS, ALARM = b"key", b"meta", b"cluster", b"members", b"alarm"
REMOVED, AUTH, ENABLED = b"members_removed", b"auth", b"authEnabled"
INDEX, TERM, CONFIGURATION = b"consistent_index", b"term", b"confState"
FINISHED, SCHEDULED, VERSION = b"finishedCompactRev", b"scheduledCompactRev", b"clusterVersion"
REVISION_SIZES = (17, 18)
_REVISION = Struct(">qcq")
_VERSION = re.compile(rb"\d{1,6}\.\d{1,6}\.\d{1,6}")
_ALARMS = {1: "NOSPACE", 2: "CORRUPT"}
_NUMBER = 8
_MORE = 0x80
_LONGEST_VARINT = 10


class Database(msgspec.Struct, frozen=True):
    """What a database says. Everything is "", 0 or empty that it does not tell.

    `revision` is the key-value revision that etcd would have after opening it: at least 1, and the
    compaction's where that has removed the newest key. `compacted` is the revision of the last finished
    compaction. `consistent_index` and `term` are of the last raft entry that was applied. `voters` is
    raft's own configuration after that entry, `members` is etcd's list, which was known to differ
    from it in learners (etcd issue 19557); both are sorted by id. `alarms` are (member id, kind).
    `cluster_version` is "" or 3.0.0 until the first members have agreed on one.
    """

    revision: int
    compacted: int = 0
    consistent_index: int = 0
    term: int = 0
    members: tuple[Member, ...] = ()
    voters: tuple[Id, ...] = ()
    alarms: tuple[tuple[Id, str], ...] = ()
    cluster_version: str = ""
    removed: tuple[Id, ...] = ()
    """The members that it has removed, and would tell so."""
    authentication: bool = False
    """Whether that is on."""


def database(pages: Pages, newest: Callable[[bytes], int]) -> Database:
    """Read the small buckets; `newest` gives the main revision of the last key of a bucket. Raises `Corrupt`."""
    buckets = pages.buckets()

    def items(name: bytes) -> tuple[tuple[bytes, bytes], ...]:
        return tuple(pages.items(name, buckets[name])) if name in buckets else ()

    meta = dict(items(META))
    finished = revision(meta[FINISHED]) if FINISHED in meta else 0
    scheduled = revision(meta[SCHEDULED]) if SCHEDULED in meta else 0
    last = newest(buckets[KEY]) if KEY in buckets else 0
    version = dict(items(CLUSTER)).get(VERSION, b"")
    return Database(
        revision=max(1, last, finished, scheduled),
        compacted=finished,
        consistent_index=_number(meta, INDEX),
        term=0 if version.startswith(b"3.4.") else _number(meta, TERM),  # 3.4 leaves that of a later etcd as it is
        members=tuple(sorted((_member(*item) for item in items(MEMBERS)), key=lambda member: member.id)),
        voters=_voters(meta[CONFIGURATION]) if CONFIGURATION in meta else (),
        alarms=tuple(sorted(_alarm(key) for key, _ in items(ALARM))),
        cluster_version=version.decode() if _VERSION.fullmatch(version) else "",
        removed=tuple(key.decode(errors="replace") for key, _ in items(REMOVED)),
        authentication=(ENABLED, b"\x01") in items(AUTH),
    )


def revision(key: bytes) -> int:
    """Give the main revision of a key of bucket `key`. Raises `Corrupt` where etcd would panic."""
    if len(key) in REVISION_SIZES:
        main, mark, sub = _REVISION.unpack_from(key)
        if mark == b"_" and main >= 0 and sub >= 0:
            return int(main)
    raise Corrupt(f"{printed(key)} is no revision")


def _number(meta: Mapping[bytes, bytes], name: bytes) -> int:
    value = meta.get(name, bytes(_NUMBER))
    if len(value) != _NUMBER:
        raise Corrupt(f"its {name.decode()} is not a number but {printed(value)}")
    return int.from_bytes(value, "big")


class _Listed(msgspec.Struct, rename={"peers": "peerURLs", "clients": "clientURLs", "is_learner": "isLearner"}):
    """A member as etcd writes it down."""

    id: int
    peers: tuple[str, ...] | None = ()
    name: str = ""
    clients: tuple[str, ...] | None = ()
    is_learner: bool = False


def _member(key: bytes, value: bytes) -> Member:
    listed = _parsed(_Listed, value, "a member")
    if hexed(listed.id).encode() != key:
        raise Corrupt(f"its member {printed(key)} calls itself {hexed(listed.id)}")
    return Member(hexed(listed.id), listed.name, listed.peers or (), listed.clients or (), listed.is_learner)


class _Configuration(msgspec.Struct):
    """Raft's ConfState; etcd never has the joint one."""

    voters: tuple[int, ...] | None = ()


def _voters(value: bytes) -> tuple[Id, ...]:
    return tuple(sorted(hexed(voter) for voter in _parsed(_Configuration, value, "raft's configuration").voters or ()))


def _parsed(kind: type[T], value: bytes, what: str) -> T:
    try:
        return msgspec.json.decode(value, type=kind)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as fault:
        raise Corrupt(f"{what} is not written as etcd does: {fault}") from fault


def _alarm(message: bytes) -> tuple[Id, str]:
    """Decode AlarmMember {1: member id, 2: kind}."""
    numbers, at = [0, 0], 0
    while at < len(message):
        field, at = message[at], at + 1
        end = at
        while end < len(message) and message[end] & _MORE:
            end += 1
        if field not in (0x08, 0x10) or not at <= end < min(len(message), at + _LONGEST_VARINT):
            raise Corrupt(f"{printed(message)} is no alarm")
        value = sum((byte & ~_MORE) << 7 * place for place, byte in enumerate(message[at : end + 1]))
        numbers[(field >> 3) - 1], at = value, end + 1
    member, kind = numbers
    return hexed(member), _ALARMS.get(kind, f"alarm {kind}")
