"""What was seen at a look: each sight as its value, or None where it is unknown.

What a disk or a peer has of another registry is sorted out here, once, so that no later layer compares it with ours.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.core.model import (
    Charter,
    Cluster,
    Data,
    DataSet,
    Disk,
    Exit,
    Group,
    Holding,
    Id,
    Observation,
    Origin,
    RegistryView,
    Report,
    Running,
    Stopped,
    Verdict,
)
from eco.core.sight import Known

if TYPE_CHECKING:
    from collections.abc import Collection


class Facts:
    """The sights of one observation."""

    def __init__(self, o: Observation) -> None:
        self.o = o

    @cached_property
    def group(self) -> Group | None:
        """The provider's group."""
        return self.o.group.value if isinstance(self.o.group, Known) else None

    @cached_property
    def registry(self) -> RegistryView | None:
        """The registry's content."""
        return self.o.registry.value if isinstance(self.o.registry, Known) else None

    @cached_property
    def disk(self) -> Disk | None:
        """My data directory. What its stamp has of another registry counts for nothing once I `move` to this one. Nor
        does the join of another node: etcd knows a newcomer by its address, and would take mine for my own member."""
        disk = self.o.disk.value if isinstance(self.o.disk, Known) else None
        if disk is not None and disk.stamp.join is not None and disk.stamp.join.name not in ("", self.o.me):
            disk = replace(disk, stamp=replace(disk.stamp, join=None))
        if disk is not None and disk.aside:
            disk = replace(disk, aside=self._ours(disk.aside, self.o.me))
        if disk is not None and disk.data is Data.DAMAGED and not (disk.cluster_id or disk.stamp.cluster_id):
            disk = replace(disk, cluster_id=self._cluster_of(disk.peer_urls))
        if disk is None or self.registry is None or not self._moves(disk):
            return disk
        registry_id = self.registry.registry_id
        return replace(disk, stamp=replace(disk.stamp, registry_id=registry_id, generation=0, token="", rosters=()))

    def _cluster_of(self, members: Collection[Id]) -> Id:
        """The id of the newest cluster, if it has had one of these members; else "". A database names no cluster: where
        stamp and log are lost, its members tell whose it is."""
        if self.registry is None or self.charter is None:
            return ""
        voters = (*self.charter.founders, *(voter for roster in self.registry.rosters for voter in roster.voters))
        return self.charter.cluster_id if any(voter.member_id in members for voter in voters) else ""

    def _moves(self, disk: Disk) -> bool:
        """Whether members of one cluster were registered in stores that were not shared, and mine is now: its newest
        charter names the cluster of my data, and a peer that has the same data belongs to its registry."""
        stamp, registry, charter = disk.stamp, self.registry, self.charter
        if registry is None or charter is None or charter.origin is not Origin.ADOPTED:
            return False
        if stamp.registry_id in ("", registry.registry_id) or registry.registry_id == "":
            return False
        if disk.data is not Data.PRESENT or (stamp.pledge, stamp.side, stamp.join) != (None, None, None):
            return False
        ours = {charter.cluster_id, stamp.cluster_id, disk.cluster_id or stamp.cluster_id}
        return len(ours) == 1 and any(
            (r.cluster_id, r.registry_id) == (charter.cluster_id, registry.registry_id) for r in self.reports.values()
        )

    @cached_property
    def unsynced(self) -> str:
        """What etcd said when a sync of my data failed, just now or before my agent was started anew; or ""."""
        ended = self.o.process
        if isinstance(ended, Stopped) and ended.exit is Exit.IO_ERROR:
            return ended.words or ended.exit.value
        return self.disk.stamp.unsynced if self.disk is not None else ""

    @cached_property
    def mine(self) -> Cluster | None:
        """The cluster as my own etcd shows it."""
        return self.o.mine.value if isinstance(self.o.mine, Known) else None

    @cached_property
    def theirs(self) -> Cluster | None:
        """The cluster as a serving peer's etcd shows it: the one of the newest charter, or while
        none can be read, of my data. Another cluster is nothing to join or to compare with."""
        theirs, due = self.o.theirs, self._due
        return theirs.value if isinstance(theirs, Known) and due in ("", theirs.value.mine.cluster_id) else None

    @cached_property
    def _due(self) -> Id:
        """The id of the cluster that is to serve, "" when it is not known."""
        if self.charter is not None:
            return self.charter.cluster_id
        return (self.disk.stamp.cluster_id or self.disk.cluster_id) if self.disk else ""

    @cached_property
    def reports(self) -> dict[str, Report]:
        """The peers that report, by name."""
        told = {name: self._numbered(sight.value) for name, sight in self.o.peers.items() if isinstance(sight, Known)}
        return {name: replace(r, aside=self._ours(r.aside, name)) if r.aside else r for name, r in told.items()}

    def _numbered(self, report: Report) -> Report:
        """With the generation that it would tell if it had the store: the stamp of adopted data names none before its
        agent has seen into the cluster, which one that is turned away never does."""
        charter = self.charter
        if report.generation or charter is None or report.cluster_id != charter.cluster_id:
            return report
        return replace(report, generation=charter.number)

    @cached_property
    def inspected(self) -> frozenset[str]:
        """Me, and the peers that tell what lies on their disks. One that cannot read its own says no more of it than a
        silent one; nor does one that misses its volume."""
        telling = (name for name, r in self.reports.items() if r.incarnation and not _misses_its_volume(r))
        return frozenset({self.o.me, *telling})

    @property
    def storeless(self) -> frozenset[str]:
        """The peers that are empty, and cannot ask the store: no birth goes on beside them unasked."""
        return frozenset(name for name, r in self.reports.items() if r.blank and r.holding is Holding.LATE)

    @cached_property
    def asides(self) -> tuple[DataSet, ...]:
        """What I and the peers that report have set aside, by holder."""
        held = (each.aside for each in (self.disk, *self.reports.values()) if each is not None)
        return tuple(sorted((s for asides in held for s in asides), key=lambda s: s.holder))

    def _ours(self, asides: tuple[DataSet, ...], holder: str) -> tuple[DataSet, ...]:
        """Under the name of who tells of them, and without what a disk has kept of another cluster: its generations and
        terms compare with none of ours."""
        return tuple(replace(s, holder=holder) for s in asides if not self.is_another(s.registry_id))

    def is_another(self, registry_id: str) -> bool:
        """Whether that is the id of another registry than the one in the store."""
        ours = self.registry.registry_id if self.registry is not None else ""
        return "" != registry_id != ours != ""

    def is_alien(self, report: Report) -> bool:
        """Whether a peer's stamp is of another registry, and its data of no cluster that this one knows."""
        clusters = {charter.cluster_id for charter in self.registry.charters} - {""} if self.registry else set()
        return self.is_another(report.registry_id) and report.cluster_id not in clusters

    @property
    def waiting(self) -> list[str]:
        """Who waits to join, or to take a lost member's place."""
        return sorted(name for name, report in self.reports.items() if report.waiting)

    @cached_property
    def charter(self) -> Charter | None:
        """The newest founding charter."""
        if self.registry is None:
            return None
        founding = [c for c in self.registry.charters if c.verdict is Verdict.FOUNDS]
        return founding[-1] if founding else None

    @property
    def joins(self) -> bool:
        """I was let into a cluster as a new member, and my directory is as empty as it was then."""
        disk = self.disk
        return disk is not None and disk.stamp.join is not None and not disk.stamp.started and disk.data is Data.ABSENT

    def is_occupied(self, name: str) -> bool:
        """Whether something is known to answer on the etcd ports of this node."""
        return self.o.probes.get(name) == Known(True)

    @cached_property
    def savers(self) -> list[str]:
        """Who is taking a snapshot, sorted. What it has read from etcd may outlast every disk."""
        mine = [self.o.me] if self.o.upkeep.saving else []
        return sorted([*mine, *(name for name, report in self.reports.items() if report.saving)])

    @property
    def blank(self) -> bool:
        """My directory is empty, and was never given a role."""
        disk = self.disk
        if disk is None or disk.data is not Data.ABSENT or isinstance(self.o.process, Running):
            return False
        return not (disk.stamp.started or disk.stamp.join is not None or disk.stamp.swapping)


def _misses_its_volume(report: Report) -> bool:
    """Whether a peer has records by which its data lies on a volume that is not mounted, or had when it last read them.
    Mine may be an older copy, and know nobody of its name, or a voter that is gone."""
    roleless = not (report.generation or report.member_id or report.joins or report.side)
    return not report.holding.is_something and roleless and report.stored != "" and not report.blank
