"""A one-member cluster made of a database: a data directory that etcd starts on, with a new identity.

etcd's own tool does it (`etcdutl snapshot restore`; `etcdctl` where there is no etcdutl): it keeps keys,
leases, users and alarms, and makes log and membership anew. The result is what was asked for only when
its log bears the ids that were computed beforehand and its database opens.

A restore that may have lost writes raises the revision and marks everything before as compacted, so
that no client sees a revision come back with other content, and every watch is told.

The tool is given an excerpt (`eco.etcd.grafting`), so that the database is written once. Meanwhile the disk takes it.
"""

from __future__ import annotations

import asyncio
import logging
import shutil
from functools import partial
from typing import TYPE_CHECKING

from msgspec import Struct

from eco.core.model import DATABASE, MEMBER
from eco.errors import Corrupt, Unavailable
from eco.etcd import bolt, grafting, ids, wal
from eco.etcd.copies import LONG, copy, in_thread, patience
from eco.etcd.durable import Durable, explained, flush
from eco.etcd.leashed import failure, leashed
from eco.together import together

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from pathlib import Path

    from eco.core.model import Id
    from eco.etcd.bolt import Database
    from eco.etcd.install import Binaries, Variables

BUMP = 1_000_000_000
"""By how much a revision is raised: more than any cluster writes between two snapshots (etcd's own advice)."""


_UNKNOWN_BUMP = "unknown flag: --bump-revision"
_BEHIND_SNAPSHOT = f"{0:016x}-{1:016x}.wal"
"""The name of a log that does not reach back to a cluster's beginning (`searchIndex` in server/storage/wal/util.go).
The tool's name says that it does: without `snap/`, etcd before 3.7 would serve what the log alone holds."""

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
    draft: bool,
    progress: Callable[[str, float], None],
    beyond: int = 0,
    on_effect: Callable[[str], None] = lambda _: None,
) -> Restored:
    """Make `into/member` of a database; what is in `into` is removed first, so `db` lies elsewhere.

    Hash and pages are the business of whoever brings it. The one member is called `name`, has `peer_url`
    and the ids that follow from it and `token`.
    `draft`: the file, on the filesystem of `into`, is used up; any other is only read.
    `lossy`: the revision is raised by `BUMP`, from that of the database or from `beyond`, whichever is
    higher: the highest one that clients of the cluster may have seen, in whatever generation.
    `into/member` is there, whole and on the disk, or it is not there.
    `progress` is told a stage ("copy", "restore") and the share of it that is done.

    Raises `Corrupt` when the database is not one, and `Unavailable` when the tool, the disk or time is
    in the way.
    """
    durable, order = Durable(on_effect), _Order(_tool(binaries), into, binaries.variables)
    await in_thread("clearing", durable.clear, "restore", into)
    before = await in_thread("reading the database", _before, db, order.excerpt)
    if not draft:
        await copy([(db, into / "db")], partial(progress, "copy"))
        db = into / "db"
    identity = (
        *(f"--name={name}", f"--initial-cluster={name}={peer_url}", f"--initial-cluster-token={token}"),
        f"--initial-advertise-peer-urls={peer_url}",
    )
    progress("restore", 0.0)
    on_effect("restore.run")
    raised, _ = await together(
        (
            order.run(identity, by=BUMP + max(0, beyond - before.revision) if lossy else 0),
            in_thread("flushing", _flush, db, seconds=patience(db)),
        )
    )
    bumped = bool(raised)
    member_id = ids.founder_id([peer_url], token)
    try:
        after = await in_thread("grafting", _grafted, db, order.member, member_id)
    except Corrupt as fault:  # of a database that was sound a moment ago: no reason to take an older one
        raise Unavailable(f"{order.tool} has not made what it should: {fault}") from fault
    await in_thread("flushing", _finish, durable, order)
    progress("restore", 1.0)
    restored = Restored(
        member=into / MEMBER,
        cluster_id=ids.cluster_id([member_id]),
        member_id=member_id,
        revision=after.revision,
        bumped=bumped,
        alarms=after.alarms,
        because=_sentence(before, after, order.tool, lossy=lossy, bumped=bumped),
    )
    level = logging.WARNING if lossy else logging.INFO
    _logger.log(level, "%s: %s", restored.member, restored.because, extra={"event": "restore"})
    return restored


def _tool(binaries: Binaries) -> Path:
    if tool := binaries.restorer:
        return tool
    raise Unavailable(
        f"no etcdutl (or etcdctl, before 3.6) lies beside {binaries.etcd} or in PATH, and nothing else restores a "
        "snapshot: run `eco etcd install`, or install the tools of this etcd's version"
    )


class _Order(Struct, frozen=True):
    """The tool, the directory that it works in, and the variables that it is given."""

    tool: Path
    into: Path
    variables: Variables

    @property
    def excerpt(self) -> Path:
        """What it is given."""
        return self.into / "excerpt"

    @property
    def member(self) -> Path:
        """What it makes of that."""
        return self.into / "data" / MEMBER

    @property
    def log(self) -> Path:
        return self.into / "restore.log"

    async def run(self, identity: Sequence[str], *, by: int) -> bool:
        """Run the tool; gives whether it raised the revision, if it is to be raised `by` any. One that is too old to
        know how does the rest. Raises `Unavailable`: what it fails at says nothing about the database."""
        bump = (f"--bump-revision={by}", "--mark-compacted") if by else ()
        code = await self.ran(*identity, *bump)
        if code and bump and _UNKNOWN_BUMP in self.text():
            bump = ()
            code = await self.ran(*identity)
        if code:
            raise Unavailable(f"{self.tool} cannot restore into {self.into}: {failure(code, self.log)}")
        return bool(bump)

    async def ran(self, *flags: str) -> int:
        """Run the tool to its end, and give its exit status."""
        words = (str(self.tool), "snapshot", "restore", self.excerpt.name, "--skip-hash-check", "--data-dir=data")
        tool = leashed((*words, *flags), place=self.into, log=self.log, variables=self.variables)
        try:
            async with tool as process, asyncio.timeout(LONG):
                return await process.wait()
        except TimeoutError:
            raise Unavailable(f"{self.tool} has taken {LONG:g} seconds: the disk stands still, perhaps") from None

    def text(self) -> str:
        """What the tool has said."""
        with explained(self.log):
            return self.log.read_text(errors="replace")


def _before(db: Path, excerpt: Path) -> Database:
    """What the database says; its excerpt is written."""
    with explained(db):
        told = bolt.read(db)
        grafting.excerpt(db, excerpt)
        return told


def _flush(db: Path) -> None:
    with explained(db), db.open("rb") as file:
        flush(file.fileno())


def _grafted(db: Path, member: Path, member_id: Id) -> Database:
    """See that this is the cluster that was asked for, name its log, and put the database in its excerpt's place."""
    with explained(member):
        log = wal.read(member / "wal")
        if log.damage:
            raise Corrupt(f"what was restored has no sound log: {log.damage}")
        if (log.member_id, log.cluster_id) != (member_id, ids.cluster_id([member_id])):
            raise Corrupt(
                f"what was restored is member {log.member_id} of cluster {log.cluster_id}, which nobody asked for"
            )
        (segment,) = wal.segments(member / "wal")
        segment.rename(segment.with_name(_BEHIND_SNAPSHOT))
        grafting.graft(member / DATABASE, db)
        db.replace(member / DATABASE)
        return bolt.read(member / DATABASE)


def _finish(durable: Durable, order: _Order) -> None:
    """Have all of it on the disk, then in its place."""
    with explained(order.into):
        order.excerpt.unlink()
        order.log.unlink()
        durable.settle("restore", order.into)
        durable.rename("restore.done", order.member, order.into / MEMBER)
        shutil.rmtree(order.member.parent)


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
