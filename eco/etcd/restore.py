"""A one-member cluster made of a database: a data directory that etcd starts on, with a new identity.

etcd's own tool does it (`etcdutl snapshot restore`; `etcdctl` where there is no etcdutl): it keeps keys,
leases, users and alarms, and makes log and membership anew. The result is what was asked for only when
its log bears the ids that were computed beforehand and its database opens.

A restore that may have lost writes raises the revision and marks everything before as compacted, so
that no client sees a revision come back with other content, and every watch is told. The tool copies
the database: in the kernel, and sharing the bytes where the filesystem can.
"""

from __future__ import annotations

import asyncio
import logging
import shutil
from contextlib import suppress
from typing import TYPE_CHECKING

from msgspec import Struct

from eco.core.model import DATABASE, MEMBER, Exit
from eco.errors import Corrupt, Unavailable
from eco.etcd import bolt, ids, wal
from eco.etcd.copies import in_thread
from eco.etcd.durable import Durable, explained, flush
from eco.etcd.leashed import end, leashed

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from pathlib import Path

    from eco.core.model import Id
    from eco.etcd.bolt import Database
    from eco.etcd.install import Binaries

BUMP = 1_000_000_000
"""By how much a revision is raised: more than any cluster writes between two snapshots (etcd's own advice)."""

SLOWEST = 4 << 20
"""Bytes a second below which the disk counts as stuck."""

_LEAST = 120.0
_PAUSE = 0.05
_PANIC = 2
_HASH = ("sha256", "missing hash")
_UNKNOWN_BUMP = "unknown flag: --bump-revision"

_logger = logging.getLogger(__name__)


class Restored(Struct, frozen=True):
    """A data directory without `eco/`: `member` is its `member/`.

    `revision` is the one it starts with. `bumped`: it was raised, and everything before it counts as
    compacted. `alarms` are (member id, kind), as they were in the database: whoever starts etcd on it
    has to deal with them. `because` is a sentence.
    """

    member: Path
    cluster_id: Id
    member_id: Id
    revision: int
    bumped: bool
    alarms: tuple[tuple[Id, str], ...]
    because: str


async def restore(  # noqa: PLR0913 - whose data it becomes has that many parts
    db: Path,
    into: Path,
    *,
    name: str,
    peer_url: str,
    token: str,
    lossy: bool,
    binaries: Binaries,
    verified: bool,
    progress: Callable[[str, float], None],
    beyond: int = 0,
    on_effect: Callable[[str], None] = lambda _: None,
) -> Restored:
    """Make `into/member` of a database or snapshot; what is in `into` is removed first, so `db` lies elsewhere.

    The one member is called `name`, has `peer_url` and the ids that follow from it and `token`.
    `verified`: the trailing hash was checked already, or there is none, as in a member's own database.
    `lossy`: the revision is raised by `BUMP`, from that of the database or from `beyond`, whichever is
    higher: the highest one that clients of the cluster may have seen, in whatever generation.
    `into/member` is there, whole and on the disk, or it is not there.
    `progress` is told a stage ("restore", "sync", "check") and the share of it that is done.

    Raises `Corrupt` when the database is not one, and `Unavailable` when the tool, the disk or time is
    in the way.
    """
    durable, tool = Durable(on_effect), _tool(binaries)
    await in_thread("clearing", durable.clear, "restore", into)
    before, size = await in_thread("reading the database", _before, db)
    order = _Order(tool, db, into, size, progress)
    identity = (
        *(f"--name={name}", f"--initial-cluster={name}={peer_url}", f"--initial-cluster-token={token}"),
        f"--initial-advertise-peer-urls={peer_url}",
        *(["--skip-hash-check"] if verified else []),
    )
    on_effect("restore.run")
    bumped = await order.run(identity, by=BUMP + max(0, beyond - before.revision) if lossy else 0)
    progress("check", 0.0)
    member_id = ids.founder_id([peer_url], token)
    after = await in_thread("checking", _checked, into / "data" / "member", member_id)
    progress("sync", 0.0)
    await in_thread("flushing", _finish, durable, into)
    progress("sync", 1.0)
    restored = Restored(
        member=into / "member",
        cluster_id=ids.cluster_id([member_id]),
        member_id=member_id,
        revision=after.revision,
        bumped=bumped,
        alarms=after.alarms,
        because=_sentence(before, after, tool, lossy=lossy, bumped=bumped),
    )
    level = logging.WARNING if lossy else logging.INFO
    _logger.log(level, "%s: %s", restored.member, restored.because, extra={"event": "restore"})
    return restored


def _tool(binaries: Binaries) -> Path:
    if tool := binaries.etcdutl or binaries.etcdctl:
        return tool
    raise Unavailable(
        f"neither etcdutl nor etcdctl lies beside {binaries.etcd} or in PATH, and nothing else restores a snapshot: "
        "run `eco etcd install`, or install the distribution's package (etcd-client on Debian, etcd elsewhere)"
    )


class _Order(Struct, frozen=True):
    """What the tool is to work on: a database of `size` bytes, a directory."""

    tool: Path
    db: Path
    into: Path
    size: int
    progress: Callable[[str, float], None]

    @property
    def log(self) -> Path:
        return self.into / "restore.log"

    async def run(self, identity: Sequence[str], *, by: int) -> bool:
        """Run the tool; gives whether it raised the revision, if it is to be raised `by` any. One that is too old to
        know how does the rest."""
        bump = (f"--bump-revision={by}", "--mark-compacted") if by else ()
        code = await self.ran(*identity, *bump)
        if code and bump and _UNKNOWN_BUMP in self.text():
            bump = ()
            code = await self.ran(*identity)
        if code:
            raise self.fault(code)
        return bool(bump)

    async def ran(self, *flags: str) -> int:
        """Run the tool to its end, and give its exit status."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + _LEAST + self.size / SLOWEST
        async with leashed(self.words(flags), place=self.into, log=self.log) as process:
            ended = asyncio.ensure_future(process.wait())
            while not ended.done():
                if loop.time() > deadline:
                    raise Unavailable(f"{self.tool} has not restored {self.db} in time: the disk stands still, perhaps")
                self.progress("restore", self.share())
                await in_thread("flushing", self.flush)
                await asyncio.wait([ended], timeout=_PAUSE)
        return ended.result()

    def words(self, flags: Sequence[str]) -> tuple[str, ...]:
        """The command line."""
        data = (self.into / "data").absolute()
        return (str(self.tool), "snapshot", "restore", str(self.db.absolute()), f"--data-dir={data}", *flags)

    @property
    def copied(self) -> Path:
        """The tool's copy of the database, once there is one."""
        return self.into / "data" / MEMBER / DATABASE

    def share(self) -> float:
        """How much of the database is copied."""
        return min(1.0, self.copied.stat().st_size / max(1, self.size)) if self.copied.exists() else 0.0

    def flush(self) -> None:
        """Have the disk write what is copied while the rest is: the tool itself flushes at the end, all at once."""
        with explained(self.copied), suppress(FileNotFoundError), self.copied.open("rb") as file:
            flush(file.fileno())

    def fault(self, code: int) -> Corrupt | Unavailable:
        """Why the tool failed: for the data, or for anything else."""
        exit_, said = end(code, self.log)
        lines = [line.removeprefix("Error: ") for line in self.text().splitlines() if line.startswith("Error: ")]
        sentence = f"{self.tool} cannot restore {self.db}: {lines[-1] if lines else said}"
        hashed = any(word in line for line in lines for word in _HASH)
        if exit_ not in {Exit.DISK, Exit.IO_ERROR} and (exit_ is Exit.DAMAGED or code == _PANIC or hashed):
            return Corrupt(sentence)
        return Unavailable(sentence)

    def text(self) -> str:
        """What the tool has said."""
        with explained(self.log):
            return self.log.read_text(errors="replace")


def _before(db: Path) -> tuple[Database, int]:
    with explained(db):
        return bolt.read(db), db.stat().st_size


def _checked(member: Path, member_id: Id) -> Database:
    """See that the directory is the one-member cluster that was asked for. Raises `Corrupt`."""
    with explained(member):
        log = wal.read(member / "wal")
        database = bolt.read(member / DATABASE)
    if log.damage:
        raise Corrupt(f"what was restored has no sound log: {log.damage}")
    if (log.member_id, log.cluster_id) != (member_id, ids.cluster_id([member_id])):
        raise Corrupt(
            f"what was restored is member {log.member_id} of cluster {log.cluster_id}, which nobody asked for"
        )
    return database


def _finish(durable: Durable, into: Path) -> None:
    """Have all of it on the disk, then in its place."""
    durable.settle("restore", into)
    durable.rename("restore.done", into / "data" / "member", into / "member")
    with explained(into):
        shutil.rmtree(into / "data")
        (into / "restore.log").unlink()


def _sentence(before: Database, after: Database, tool: Path, *, lossy: bool, bumped: bool) -> str:
    if bumped:
        return (
            f"the revision was raised from {before.revision} to {after.revision}, and what came before counts as "
            "compacted: the restore may have lost writes, and watches are told so"
        )
    if lossy:
        return (
            f"the revision is {after.revision}, and {tool} is too old to raise it: clients may see revisions again "
            "that had other content before"
        )
    return f"the revision is {after.revision}, as it was"
