"""How far the logs of my generation reach, and how far they should: what is known to have been committed."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.core.model import DataSet, Holding, Id, Report
from eco.core.view.rosters import Rosters

if TYPE_CHECKING:
    from collections.abc import Collection


class Logs(Rosters):
    """Those, and where the logs end."""

    @cached_property
    def reverted(self) -> frozenset[Id]:
        """The members of my generation whose disks were set back, as far as they tell."""
        short = {member for member, index in self.logs.items() if index < self.reached(member, self.generation)}
        return frozenset(short - self.grown)

    @cached_property
    def grown(self) -> frozenset[Id]:
        """The peers whose etcd has had a leader since it was started: their logs may go further than they tell."""
        running = (r for r in self.reports.values() if r.holding is Holding.RUNNING)
        return frozenset(r.member_id for r in running if not r.committed)

    @property
    def _my_cluster(self) -> Id:
        return (self.disk.cluster_id or self.disk.stamp.cluster_id) if self.disk is not None else ""

    @property
    def kin(self) -> list[Report]:
        """The peers whose logs compare with mine: those of my cluster and generation, as other clusters have the same
        numbers. One that was forced has gone its own way."""
        unforced = [r for r in self.reports.values() if not r.forced]
        return [r for r in unforced if r.generation == self.generation and r.cluster_id in ("", self._my_cluster)]

    def is_copy(self, report: Report) -> bool:
        """Whether a peer tells of another node's log: by its own word, as the records may be away. That says nothing
        of the log with which that member would vote."""
        return report.guest and report.holding is not Holding.RUNNING

    @cached_property
    def logs(self) -> dict[Id, int]:
        """How far the logs of my generation reach at least, learners' and damaged ones, too: the last raft index by
        member."""
        told = {r.member_id: r.last_index for r in self.kin if not self.is_copy(r)}
        mine = {self.my_id: self.disk.last_index} if self.disk is not None else {}
        return {member: index for member, index in (told | mine).items() if index}

    def short_of(self, index: int) -> set[Id]:
        """The members whose logs are known to end before this raft index."""
        return {member for member, last in self.logs.items() if last < index} - self.grown

    @cached_property
    def committed(self) -> int:
        """The highest raft index of my generation that anything calls committed, copies too."""
        logs = (each.committed for each in (self.disk, *self.kin) if each is not None)
        return max([self.surely_committed, *logs])

    def recalled(self, remembered: Collection[DataSet]) -> int:
        """The same as my peers remember it of this outage, or have told me: I may have come since."""
        of_kin = (r.ever_committed for r in self.kin if r.newest == self.generation)
        return max([self.heard_of(self.generation, self._my_cluster, remembered), *of_kin])

    @cached_property
    def heard(self) -> tuple[DataSet, ...]:
        """What nodes have said that they hold, as my peers have heard it: I may have come since, or not reach them. A
        peer may not see the quorum that ends it, nor have had the store that tells another cluster's data from ours.

        What a peer has from another is only for a person, who is no node: among agents it would go round for ever.
        """
        said = ((r.name, s) for r in self.reports.values() if not self.is_alien(r) for s in r.heard)
        is_person = self.o.me == ""
        told = (replace(s, witness=name) for name, s in said if is_person or not s.witness)
        return () if self.quorum_seen else tuple(s for s in told if not self.is_another(s.registry_id))

    def told_of(self, remembered: Collection[DataSet]) -> tuple[DataSet, ...]:
        """What nodes have said that they hold, as I or a peer have heard it."""
        return (*remembered, *self.heard)

    def heard_of(self, generation: int, cluster_id: Id, remembered: Collection[DataSet] = ()) -> int:
        """The highest raft index that those call committed in this generation and cluster: a store that was rolled back
        gives a number twice. A peer needs no data to tell it."""
        theirs = (s for s in self.told_of(remembered) if s.generation == generation and s.cluster_id == cluster_id)
        return max((s.committed for s in theirs), default=0)

    def committed_by(self, report: Report) -> int:
        """The last raft index that a peer knows to be committed: all that its etcd has, once that has had a leader."""
        return report.last_index if report.member_id in self.grown else report.committed

    @cached_property
    def surely_committed(self) -> int:
        """That by the last sign of life, the members' own logs, and every etcd that was never off. A copy may have gone
        its own way, in a drill."""
        told = [self.committed_by(r) for r in self.kin if not self.is_copy(r)]
        mine = self.disk.committed if self.disk is not None and not self.guest else 0
        return max([self.beaten(self.generation), mine, *told])
