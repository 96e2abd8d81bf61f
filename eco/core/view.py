"""What follows from the facts: everything situations, steps and the vetting derive from a look.

Derived once per tick and never stored. Each property is three-valued where its facts are: it
names what is unknown and never takes it for absence.
"""

from __future__ import annotations

from enum import Enum
from functools import cached_property, lru_cache
from itertools import takewhile
from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.core.model import (
    SHUT_OUT,
    ArchiveView,
    Charter,
    Cluster,
    Data,
    DataSet,
    Disk,
    Exit,
    Group,
    Holding,
    Id,
    Instance,
    Knowledge,
    Medium,
    Member,
    MemberStatus,
    Observation,
    Order,
    Origin,
    Presence,
    RegistryView,
    Report,
    Roster,
    Running,
    Setup,
    Stopped,
    Verdict,
    Voter,
)
from eco.core.quorum import majority
from eco.core.setups import leap, minor
from eco.core.sight import Known

if TYPE_CHECKING:
    from collections.abc import Collection

LOANS = 3
"""Times that a database is stored for one claim, at most: a store that spoils them all is not filled with more."""


class Evidence(Enum):
    """What is known of one voter's data set."""

    ALIVE = "alive"
    HOLDING = "holding"
    DAMAGED = "damaged"
    FORFEITED = "forfeited"
    """It never had a log, and never will: what was made ready for it is lost, or its etcd ended before it made one."""
    WIPED = "wiped"
    GONE = "gone"
    GIVEN_UP = "given up"
    """By an operator's order for the next number, and not heard of."""
    UNKNOWN = "unknown"


QUOTA = "quota-backend-bytes"
DEFAULT_QUOTA = 2 << 30
"""Bytes (etcd's server/storage/quota.go)."""

GROWTH = 16 << 20
"""Bytes of memory that count as a step: an etcd that idles takes a little more now and then, too."""
FORCED = "my data has removed most voters, and no record tells of that (--force-new-cluster? an old store?)"
_WITH_DATA = frozenset({Holding.HOLDING, Holding.RUNNING})
_STOPPED = frozenset({Holding.HOLDING, Holding.DAMAGED})

LOST = frozenset({Evidence.DAMAGED, Evidence.FORFEITED, Evidence.WIPED, Evidence.GONE, Evidence.GIVEN_UP})
"""A quorum cannot count on these voters any more."""


class View:
    """One observation, read."""

    def __init__(self, o: Observation) -> None:
        self.o = o

    # ------------------------------------------------------------ facts, or None when unknown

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
        return tuple(replace(s, holder=holder) for s in asides if not self._is_another(s.registry_id))

    def _is_another(self, registry_id: str) -> bool:
        ours = self.registry.registry_id if self.registry is not None else ""
        return "" != registry_id != ours != ""

    def is_alien(self, report: Report) -> bool:
        """Whether a peer's stamp is of another registry, and its data of no cluster that this one knows."""
        clusters = {charter.cluster_id for charter in self.registry.charters} - {""} if self.registry else set()
        return self._is_another(report.registry_id) and report.cluster_id not in clusters

    @cached_property
    def fellows(self) -> dict[str, Report | None]:
        """The peers that have to be ready for what all change together, None for the silent. Who has left is not
        awaited: a slot of a StatefulSet is listed for as long as its claim is kept."""
        voters = {voter.name for voters in self.voter_sets for voter in voters}
        leaving = {name for name, said in self.listing.items() if said is Presence.LEAVING}
        left = leaving - voters - self.reports.keys() if voters else set()
        return {name: self.reports.get(name) for name in sorted(self.o.peers) if name not in left}

    def presence(self, name: str) -> Presence | None:
        """What the provider says of a listed instance; None when it does not list it."""
        return self.listing.get(name)

    @property
    def leaving(self) -> bool:
        """I was asked to leave, or the provider is taking me away."""
        return self.o.intent.leaving_since is not None or self.presence(self.o.me) is Presence.LEAVING

    @cached_property
    def listing(self) -> dict[str, Presence]:
        """What the provider says of each listed instance."""
        return {i.name: i.presence for i in self.group.instances} if self.group else {}

    def gone(self, voter: Voter) -> bool:
        """Whether the provider states that this voter's disk will not come back. A written list
        says so by leaving a name out, but only of a data set that an agent under that name has
        vouched for: a plain etcd being adopted may go by another name. In a slot that is listed a deleted volume may
        be attached again, under a new name, unless it was the pod's own."""
        if self.deleted(voter) and (self.presence(voter.name) is None or voter.medium is Medium.EPHEMERAL):
            return True
        return self.written_off(voter.name, vouched=voter.incarnation != "")

    def written_off(self, name: str, *, vouched: bool = True) -> bool:
        """Whether it states that of the instance of this name."""
        if self.group is None or self.presence(name) is not None:
            return self.presence(name) is Presence.GONE
        if self.kept_by(name):
            return False
        return name in self.group.gone or (self.group.operated and vouched)

    @property
    def waiting(self) -> list[str]:
        """Who waits to join, or to take a lost member's place."""
        return sorted(name for name, report in self.reports.items() if report.waiting)

    def surplus(self, voter: Voter) -> bool:
        """Whether the group has shrunk without this voter: the provider does not list it, and as many as are desired
        vote, all of them listed. Nobody will come to take its place."""
        group = self.group
        if group is None or group.operated or group.partial or self.foreign or not voter.incarnation:
            return False
        voting = [self.presence(self.name_of(m)) for m in self.voters if m.id in self.healthy]
        whole = 0 < group.desired <= len(voting) and set(voting) == {Presence.PRESENT}
        return whole and self.presence(voter.name) is None

    @property
    def present(self) -> tuple[str, ...]:
        """Who is to be there by my provider's list; nobody while that is not known."""
        return tuple(n for n in sorted(self.listing) if self.listing[n] is Presence.PRESENT) if self.group else ()

    @property
    def wanted(self) -> tuple[str, ...]:
        """Who is to be there by the list that a person writes for me; nobody where there is no such list."""
        return self.present if self.group is not None and self.group.operated else ()

    def kept_by(self, name: str) -> list[str]:
        """The others who have this instance on their lists, and I have not: a person changes one after the other."""
        if not self.wanted or name in self.wanted:
            return []
        return sorted(r.name for r in self.reports.values() if name in r.listed and r.name != name)

    @property
    def agreed(self) -> bool:
        """Whether most of those on the list that a person writes for me are heard, and could tell of another list."""
        heard = {self.o.me, *self.reports}
        return not self.wanted or len(heard.intersection(self.wanted)) >= majority(len(self.wanted))

    def deleted(self, voter: Voter) -> bool:
        """Whether the volume of this voter's data exists no more, by a provider that knows all volumes of its kind and
        was the voter's own."""
        if self.group is None or "" in (self.group.identity, voter.volume) or voter.account != self.group.identity:
            return False
        kinds = {volume.partition("=")[0] for volume in self.group.volumes}
        told = voter.volume.partition(",")[0]  # what the filesystem says may follow
        return told.partition("=")[0] in kinds and told not in self.group.volumes

    # ------------------------------------------------------------ generations and voter sets

    @cached_property
    def charter(self) -> Charter | None:
        """The newest founding charter."""
        if self.registry is None:
            return None
        founding = [c for c in self.registry.charters if c.verdict is Verdict.FOUNDS]
        return founding[-1] if founding else None

    @property
    def births(self) -> list[int]:
        """The generations that began empty."""
        charters = self.registry.charters if self.registry is not None else ()
        return [c.number for c in charters if (c.verdict, c.origin) == (Verdict.FOUNDS, Origin.NOTHING)]

    @property
    def last_birth(self) -> int:
        """The newest of them, else 1: what came before it is another history."""
        return max(self.births, default=1)

    @property
    def store_is_empty(self) -> bool:
        """The store is known to have neither a founding charter nor a snapshot."""
        return self.registry is not None and self.charter is None and not self.registry.snapshots

    @cached_property
    def newest(self) -> int:
        """The newest generation known to registry, peers of this registry, and my stamp."""
        known = [self.charter.number] if self.charter else []
        if self.disk is not None:
            known.append(self.disk.stamp.generation)
            # A plain etcd's data belongs to none yet; an empty disk will to the one that it sees.
            ours = self.my_registry if self.disk.data is Data.ABSENT else self.disk.stamp.registry_id
            known += [r.generation for r in self.reports.values() if ours and r.registry_id == ours]
        return max(known, default=0)

    @cached_property
    def next_number(self) -> int:
        """One above the newest number that a charter founds or burns: the only one to be claimed. A registry that has
        lost its charters still has the snapshots of the generations that they founded."""
        if self.registry is None:
            return 0
        if self.registry.charters:
            return 1 + max(charter.number for charter in self.registry.charters)
        archive = self.o.archive.value if isinstance(self.o.archive, Known) else ArchiveView()
        return 1 + max([archive.lived, *(snapshot.generation for snapshot in archive.snapshots)])

    def beaten(self, generation: int) -> int:
        """The raft index that the leader's last sign of life names; 0 when it was not of this generation."""
        known = self.registry
        return known.alive.index if known is not None and known.alive.generation == generation else 0

    def knowledge(self, *more: tuple[int, int]) -> Knowledge:
        """For a charter: of the sign of life, the disks, and these further pairs of generation and raft index."""
        told = [*more, *((r.generation, r.last_index) for r in self.reports.values())]
        told += [(s.generation, s.last_index) for s in self.asides]
        told += [(self.generation, self.disk.last_index)] if self.disk is not None else []
        ends = {generation: index for generation, index in sorted(told) if generation and index}
        return Knowledge(self.registry.alive.counter if self.registry is not None else 0, tuple(ends.items()))

    def reached(self, member: Id, generation: int) -> int:
        """The raft index that this member had applied at the leader's last sign of life; 0 when that is not known.
        A log that ends before it lies on a disk that was set back."""
        known = self.registry
        return known.alive.reached.get(member, 0) if known is not None and known.alive.generation == generation else 0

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
    def kin(self) -> list[Report]:
        """The peers whose logs compare with mine: those of my cluster and generation, as other clusters have the same
        numbers. One that was forced has gone its own way."""
        cluster_id = (self.disk.cluster_id or self.disk.stamp.cluster_id) if self.disk is not None else ""
        unforced = [r for r in self.reports.values() if not r.forced]
        return [r for r in unforced if r.generation == self.generation and r.cluster_id in ("", cluster_id)]

    def is_copy(self, report: Report) -> bool:
        """Whether a peer tells of another node's log: by its own word, as the records may be away. That says nothing
        of the log with which that member would vote."""
        return report.guest and report.holding is not Holding.RUNNING

    @cached_property
    def logs(self) -> dict[Id, int]:
        """How far the logs of my generation reach at least, learners' and damaged ones, too: the last raft index by
        member. Nothing is known of an etcd that was running when its agent began, and has had no leader since."""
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

    @cached_property
    def surely_committed(self) -> int:
        """That by the last sign of life, the members' own logs, and every etcd that was never off. A copy may have gone
        its own way, in a drill."""
        own = (r for r in self.kin if not self.is_copy(r))
        told = [r.last_index if r.member_id in self.grown else r.committed for r in own]
        mine = self.disk.committed if self.disk is not None and not self.guest else 0
        return max([self.beaten(self.generation), mine, *told])

    def charter_of(self, number: int) -> Charter | None:
        """The charter that decided this number, None while it is undecided or unknown."""
        return next((c for c in self.registry.charters if c.number == number), None) if self.registry else None

    @cached_property
    def rival(self) -> str:
        """What says that another cluster is in the place of mine: the registry went back, and decided the number again,
        or a cluster serves that knows nothing of it."""
        disk = self.disk
        if disk is None or disk.data is Data.ABSENT or self.my_charter is not None:
            return ""
        if disk.stamp.side is not None and disk.stamp.side.swapping:  # the new data may lie there, under the old stamp
            return ""
        mine, rival = disk.cluster_id or disk.stamp.cluster_id, self.charter_of(disk.stamp.generation)
        if rival is None and mine and self.charter is not None and self._serves == self.charter.cluster_id:
            if disk.stamp.generation <= self.charter.number:
                return ""
            told = f"generation {self.charter.number} serves, which knows nothing of it: was the store rolled back?"
            return f"my data is of generation {disk.stamp.generation}, and {told} To go on with mine, stop the others"
        if rival is None or rival.verdict is not Verdict.FOUNDS or not mine:
            return ""
        told = f"{rival.by} has founded that number as cluster {rival.cluster_id}"
        return f"my data is of generation {rival.number}, cluster {mine}, and {told}: was the store rolled back?"

    def founded_since(self, number: int) -> bool:
        """Whether the registry has the charter of this generation, or of a newer one."""
        return self.charter is not None and self.charter.number >= number

    def free_number(self, generation: int) -> int:
        """The number under which a generation is registered again that the registry has lost: its own, or the next one
        where that was burnt, as nobody had heard of it. A plain etcd comes after the snapshots in the store."""
        if self.registry is not None and self.disk is not None and not self.disk.stamp.generation:
            generation = max(generation, self.registry.lived + 1)
        return generation if self.charter_of(generation) is None else self.next_number

    @cached_property
    def orders(self) -> tuple[Order, ...]:
        """The operator's orders for the next number: obsolete as soon as that is decided."""
        return (
            tuple(order for order in self.registry.orders if order.number == self.next_number) if self.registry else ()
        )

    @cached_property
    def named_lost(self) -> frozenset[str]:
        """The nodes that those orders call lost, whichever data set they are about."""
        return frozenset(name for order in self.orders for name, _ in order.lost)

    @property
    def may_begin_empty(self) -> bool:
        """Whether that is an operator's last word. Who accepts a loss with a snapshot accepts what came after it."""
        words = [order for order in self.orders if order.snapshot or order.accept_data_loss]
        return bool(words) and not words[-1].snapshot

    @property
    def foreign(self) -> bool:
        """The registry is known to belong to another owner than this group."""
        return self.registry is not None and self.registry.is_foreign_to(self.group.identity if self.group else "")

    @property
    def has_heir(self) -> bool:
        """The store was taken over from this group, and an heir has served since: nothing of mine belongs there any
        more. Until then my signs of life are what keeps that one from founding (decision 60)."""
        if not self.foreign or self.registry is None or self.group is None:
            return False
        mine, owners = self.group.identity, self.registry.owners
        return mine in owners and self.registry.alive.group in takewhile(lambda owner: owner != mine, reversed(owners))

    @property
    def abroad(self) -> bool:
        """The store is known to be another cluster's than that of my data: nothing of mine belongs there."""
        theirs = self.registry.registry_id if self.registry is not None else ""
        plain = self.disk is not None and self.disk.data is Data.PRESENT and not self.disk.stamp.registry_id
        return theirs not in ("", self.my_registry) or (plain and self.charter is not None and self.my_charter is None)

    @property
    def holds_alien(self) -> bool:
        """As `is_alien`, of my own data. Unlike `abroad` it is never said of data that could only not be read."""
        stamp = self.disk.stamp if self.disk is not None and self.disk.data is not Data.ABSENT else None
        return stamp is not None and self._is_another(stamp.registry_id) and self.my_charter is None

    @property
    def unchartered(self) -> str:
        """The cluster id of a plain etcd's data on my disk, where the store has charters and none of it; else ""."""
        plain = self.disk.cluster_id if self.disk is not None and not self.disk.stamp.generation else ""
        return plain if self.charter is not None and self.my_charter is None else ""

    @cached_property
    def at_home(self) -> bool:
        """The registry is the one that my data names."""
        mine = self.disk.stamp.registry_id if self.disk is not None else ""
        return self.registry is not None and self.registry.registry_id == mine != ""

    @cached_property
    def my_charter(self) -> Charter | None:
        """The founding charter of the data I hold, by its cluster id."""
        if self.registry is None or self.disk is None:
            return None
        cluster_id = self.disk.cluster_id or self.disk.stamp.cluster_id
        unread = not cluster_id and self.disk.data is not Data.ABSENT  # no log is read while etcd runs
        if (self.covered or unread) and self.mine is not None:
            cluster_id = self.mine.mine.cluster_id
        for charter in reversed(self.registry.charters):
            if charter.verdict is Verdict.FOUNDS and charter.cluster_id == cluster_id:
                return charter
        return None

    @cached_property
    def generation(self) -> int:
        """The generation of the data I hold; 0 when it has none yet."""
        disk, charter = self.disk, self.my_charter
        if disk is None or charter is None:
            return disk.stamp.generation if disk is not None else 0
        number = disk.stamp.generation
        # Whoever was off when it was registered that the others had been set back may have what they have given up.
        off = 0 < number < charter.number and _went_back(charter) and not self.serving
        return number if off else max(number, charter.number)

    @cached_property
    def reunited(self) -> bool:
        """Every member of the newest generation is here, and none has anything since the cluster that had been set back
        was registered as that: all were set back once more, to whatever, or lost their power just then. Together they
        are the cluster, and go on."""
        served = self.quorum_seen or any(r.serving for r in self.reports.values())
        if self.charter is None or not _went_back(self.charter) or served:
            return False
        here = {r.member_id: r.generation for r in self.reports.values() if r.holding in _WITH_DATA}
        if self.holding in _WITH_DATA:
            here[self.my_id] = self.generation
        everyone = [voter for voters in self.voter_sets for voter in voters]
        members = {v.member_id for v in everyone if v.member_id in here or not self._is_no_more(v)}
        numbers = {here.get(member, 0) for member in members}
        return len(numbers) == 1 and 0 < max(numbers) < self.charter.number

    def _is_no_more(self, voter: Voter) -> bool:
        """Whether its disk is gone or empty, so that nothing can be set back there."""
        report = self.reports.get(voter.name)
        holding = self.holding if voter.name == self.o.me else report.holding if report is not None else None
        return self.gone(voter) or (holding not in _STOPPED and self.evidence(voter) in LOST)

    @cached_property
    def rosters(self) -> tuple[Roster, ...]:
        """The newest generation's rosters: the registry's, and what my stamp and my peers' hold beyond them. Where the
        cluster of its newest charter serves, it is that one's, whatever else somebody has heard of."""
        known = self.registry.rosters if self.registry else ()
        last = known[-1].seq if known else 0
        ours = self.disk.stamp.registry_id if self.disk else ""
        peers = [r for r in self.reports.values() if ours and r.registry_id == ours and not self._is_rival(r)]
        told = [roster for report in peers for roster in report.rosters]
        told += self.disk.stamp.rosters if self.disk is not None else ()
        served = self.charter is not None and self._serves == self.charter.cluster_id
        number = self.charter.number if self.charter is not None and served else self.newest
        later = {r.seq: r for r in told if r.generation == number and r.seq > last}
        return (*known, *(later[seq] for seq in sorted(later)))

    @property
    def _serves(self) -> Id:
        """The id of the cluster that is seen to serve, if one is."""
        return self.cluster.mine.cluster_id if self.quorum_seen and self.cluster is not None else ""

    def _is_rival(self, report: Report) -> bool:
        """Whether a peer's data is of another cluster with the newest number: its rosters are none of this one."""
        same = self.charter is not None and self.charter.number == report.generation == self.newest
        return same and report.cluster_id not in ("", self._due)

    @cached_property
    def pending(self) -> tuple[Roster, ...]:
        """The rosters since the last confirmed one."""
        confirmed = [at for at, roster in enumerate(self.rosters) if roster.confirmed]
        return self.rosters[confirmed[-1] + 1 :] if confirmed else self.rosters

    @cached_property
    def voter_sets(self) -> tuple[tuple[Voter, ...], ...]:
        """Every voter set that may be in force: the last confirmed one and all written since."""
        confirmed = [roster.voters for roster in self.rosters if roster.confirmed]
        base = confirmed[-1] if confirmed else (self.charter.founders if self.charter else ())
        return tuple(voters for voters in (base, *(r.voters for r in self.pending)) if voters)

    @property
    def alone(self) -> bool:
        """No voter set that may be in force has another member than mine."""
        return {voter.member_id for voters in self.voter_sets for voter in voters} == {self.my_id}

    @cached_property
    def logged(self) -> tuple[Voter, ...]:
        """The voters as my etcd last applied them: all that there is without the registry, and rosters. While it runs
        it is asked: the disk is not read then, and had nothing before a first start."""
        if self.mine is not None and self.mine.members and not self.covered:
            return self.records(tuple(m for m in self.mine.members if not m.is_learner))
        urls = self.disk.peer_urls if self.disk is not None else {}
        return self.records(tuple(Member(i, "", urls[i]) for i in urls))

    @property
    def my_voters(self) -> tuple[Id, ...]:
        """Their ids, sorted: who votes, as far as my member knows."""
        return tuple(sorted(voter.member_id for voter in self.logged))

    @property
    def known_sets(self) -> tuple[tuple[Voter, ...], ...]:
        """The voter sets that may be in force; without the records, the one in my own log."""
        return self.voter_sets or (self.logged,)

    @cached_property
    def recorded(self) -> dict[Id, Voter]:
        """Every voter that charter or rosters of the newest generation name, newest record wins."""
        founders = self.charter.founders if self.charter else ()
        named = [*founders, *(voter for roster in self.rosters for voter in roster.voters)]
        return {voter.member_id: voter for voter in named}

    @cached_property
    def bare(self) -> bool:
        """Nothing is left of the registry that my data belongs to; or this is another store than it was in."""
        registry, disk = self.registry, self.disk
        if registry is None or disk is None or not disk.stamp.registry_id:
            return False
        return not (registry.registry_id or registry.charters)

    @cached_property
    def unshared(self) -> bool:
        """No majority of the voters has written its nonce into the bare registry: a directory is not mounted here, say,
        and what the others share lies elsewhere."""
        if not self.bare or self.registry is None or self.disk is None:
            return False
        nonces = {r.member_id: (r.incarnation, r.nonce) for r in self.reports.values()}
        nonces[self.my_id] = (self.disk.stamp.incarnation, self.disk.stamp.nonce)
        written = set(self.registry.greetings.items())
        seen = [m for m in self.voters if nonces.get(m.id) in written]
        return len(seen) < majority(len(self.voters))

    @cached_property
    def my_registry(self) -> str:
        """The id of the registry that I belong to, or would; "" when I see none."""
        return (self.disk.stamp.registry_id if self.disk else "") or (
            self.registry.registry_id if self.registry else ""
        )

    @cached_property
    def elsewhere(self) -> tuple[str, ...]:
        """The peers that keep the records of my cluster in another store than the one I see: they are members of the
        same etcd cluster, or serve under its name, and belong to another registry. Who has written its nonce into an
        empty one that I see looks at the same store."""
        if self.registry is None and not self.my_registry:
            return ()
        greeted = self.registry.greetings if self.registry is not None else {}
        ours = self.mine.mine.cluster_id if self.mine else ""
        return tuple(
            name
            for name, r in sorted(self.reports.items())
            if r.registry_id not in ("", self.my_registry)
            and (r.cluster_id == ours != "" or (r.serving and r.cluster == self.o.cluster))
            and greeted.get(r.incarnation) != r.nonce
        )

    # ------------------------------------------------------------ evidence

    def evidence(self, voter: Voter) -> Evidence:
        """What is known of this voter's data set. Life contradicts every other statement."""
        if self._answers(voter):
            return Evidence.ALIVE
        if voter.name == self.o.me:
            mine = self._my_evidence(voter)
            return self._or_given_up(mine, voter, self.holding)
        report = self.reports.get(voter.name)
        comes = voter.incarnation in self.to_come
        told = _told(report, voter, comes=comes) if report is not None else Evidence.UNKNOWN
        if report is not None and told is Evidence.WIPED and not self._lay_on(voter, report.volume):
            told = Evidence.UNKNOWN
        if report is None and self.gone(voter):
            return Evidence.GONE
        return self._or_given_up(told, voter, report.holding if report is not None else None)

    def _or_given_up(self, told: Evidence, voter: Voter, holding: Holding | None) -> Evidence:
        """An order counts where nothing is known of the data set that it names: its node is silent, or has nothing
        there yet, or other data (a disk image of another member, say)."""
        if told is Evidence.UNKNOWN and (self._followed(voter) or self._aside(voter)):
            return Evidence.WIPED
        if told in {Evidence.UNKNOWN, Evidence.HOLDING} and self._set_back(voter, holding):
            return Evidence.WIPED
        if told is Evidence.UNKNOWN and self.deleted(voter) and self._succeeded(voter):
            return Evidence.GONE
        unknown = told is Evidence.UNKNOWN and holding is not Holding.RUNNING
        return Evidence.GIVEN_UP if unknown and self._ordered_lost(voter) else told

    def _followed(self, voter: Voter) -> bool:
        """Whether other data of the newest generation lies where the voter's lay, or is to: its node was removed and
        has joined again, whether or not the roster without the old member was confirmed."""
        stays = all(voter.member_id in {other.member_id for other in roster.voters} for roster in self.pending)
        if stays and not self.replaced(voter.member_id):
            return False
        volume, generation, incarnation = self._there(voter.name)
        other = "" not in (incarnation, voter.incarnation) and incarnation != voter.incarnation
        return other and (self._joining(voter.name) or generation >= self.newest > 0) and self._lay_on(voter, volume)

    def _set_back(self, voter: Voter, holding: Holding | None) -> bool:
        """Whether nothing but data of an earlier generation, or of an earlier member, lies where the voter's lay: its
        disk was set back to an image of before. Its agent has to know of the newest generation: what it tells may be
        older than the charter that it has just founded."""
        if self.charter is None or voter.member_id not in self.recorded or holding not in _STOPPED:
            return False
        report = self.reports.get(voter.name)
        newest = self.newest if voter.name == self.o.me else report.newest if report is not None else 0
        volume, generation, _ = self._there(voter.name)
        older = 0 < generation < self.charter.number <= newest or self._precedes(voter)
        there = self._lay_on(voter, volume) or self.deleted(voter)
        return older and voter.incarnation != self._beside(voter.name) and there and not self.reunited

    def _beside(self, name: str) -> str:
        """The incarnation of a node's side directory; "" for none."""
        if name == self.o.me:
            side = self.disk.stamp.side if self.disk is not None else None
            return side.incarnation if side is not None else ""
        return self.reports[name].side_incarnation if name in self.reports else ""

    def unswapped(self, voter: Voter) -> bool:
        """Whether this voter is a founder whose data still lies beside that of the generation before."""
        return voter.incarnation == self._beside(voter.name) != ""

    @property
    def overtaken(self) -> bool:
        """A generation was founded from my side directory, and another one since, without me: mine will never start.
        A swap that has begun is finished all the same, if it can be."""
        side, whole = (self.disk.stamp.side, self.disk.restored is not None) if self.disk else (None, False)
        mine = self.charter_of(side.number) if side is not None else None
        if side is None or mine is None or (side.swapping and whole):
            return False
        return side.incarnation in {v.incarnation for v in mine.founders} and self.founded_since(side.number + 1)

    def _precedes(self, voter: Voter) -> bool:
        """Whether the data on this voter's node is of the member whose place it has taken."""
        report = self.reports.get(voter.name)
        there = self.my_id if voter.name == self.o.me else report.member_id if report is not None else ""
        return self.replaced(there) and not self.replaced(voter.member_id)

    def replaced(self, member: Id) -> bool:
        """Whether this member was a voter, and is in no voter set that may be in force."""
        return member in self.recorded and not any(v.member_id == member for voters in self.voter_sets for v in voters)

    @property
    def former(self) -> tuple[Voter, ...]:
        """Those who were voters of the newest generation, and are in no voter set that may be in force."""
        return tuple(voter for member, voter in self.recorded.items() if self.replaced(member))

    def former_since(self, generation: int) -> list[tuple[int, Voter]]:
        """Those, and the former voters of earlier generations from this one on, each behind its generation."""
        former = {**(self.registry.former if self.registry is not None else {}), self.newest: self.former}
        return [(number, voter) for number, voters in former.items() if number >= generation for voter in voters]

    @property
    def dropped(self) -> tuple[Id, ...]:
        """The former members, on record or still named by a peer, whose removal my data holds: it has all that they
        were sent. Without the store it is all that were removed: who has the records holds them against those."""
        former = {voter.member_id for _, voter in self.former_since(self.generation)} | self.unrecorded
        former |= {learner.member_id for report in self.reports.values() for learner in report.last_learners}
        return tuple(i for i in sorted(self._removals) if i in former or self.registry is None)

    @property
    def _removals(self) -> set[Id]:
        """Whom my member knows to have been removed; not by force."""
        if self.disk is None:
            return set()
        return {*self.disk.removed, *([self.my_id] if self.ended_as_removed else [])} - self.ousted

    def _departs(self, voters: Collection[Id], data: Disk | Report, removed: Collection[Id]) -> bool:
        """Whether a member with these voters has gone where no roster leads, by what it has applied or only logged: it
        removes one who is in every voter set that may be in force, or passes a set that comes of several of them."""
        sets = [{v.member_id for v in each} for each in self.voter_sets]
        if {*removed, *data.removing}.intersection(*sets):
            return True
        passed = ({*voters, *come} - {*go} for come in ((), data.promoting) for go in ((), data.removing))
        novel = (each for each in passed if each and each not in sets)
        return bool(sets) and any(set.intersection(*sets) <= each <= set.union(*sets) for each in novel)

    @property
    def expelled(self) -> bool:
        """My etcd has ended as a removed member, as a roster has announced that is not confirmed. It votes no more,
        and who has not heard that the removal was committed still counts on it."""
        process = self.o.process
        announced = any(self.my_id not in {v.member_id for v in roster.voters} for roster in self.pending)
        return announced and isinstance(process, Stopped) and process.exit is Exit.REMOVED

    @property
    def ended_as_removed(self) -> bool:
        """My etcd has ended as a removed member, just now or before my agent was started anew, and has not served."""
        process = self.o.process
        before = self.disk is not None and self.disk.stamp.ended_as_removed and not self.serving
        return before or (isinstance(process, Stopped) and process.exit is Exit.REMOVED)

    @cached_property
    def off_record(self) -> bool:
        """My member knows of a change of voters that no roster tells of: a person has promoted or removed somebody
        while the leader's agent could write none. The records do not say what a quorum is then. The voters that a
        removed member knows are of the past, of which a store that was emptied tells nothing."""
        if self.disk is None or self.my_charter is None or self.generation != self.newest:
            return False
        gained = self.my_id not in self._removals and not self._on_record >= self._may_vote
        return gained or self._departs(self.my_voters, self.disk, self._removals)

    @property
    def _may_vote(self) -> set[Id]:
        """The voters by my member, applied or logged."""
        return {*self.my_voters, *(self.disk.promoting if self.disk is not None else ())}

    @cached_property
    def _on_record(self) -> frozenset[Id]:
        """Who has voted by the records, or may: not one whose promotion was given up."""
        founders = self.charter.founders if self.charter else ()
        sets = (founders, *self.voter_sets, *(r.voters for r in self.rosters if r.confirmed))
        return frozenset(v.member_id for voters in sets for v in voters)

    @cached_property
    def unrecorded(self) -> frozenset[Id]:
        """The voters that a member knows of, and no roster does. A peer that cannot ask the store names them, too, and
        so does the sign of life: in a copy of the store it may come before the rosters."""
        voting = {v.member_id for voters in self.voter_sets for v in voters}
        ours = (r for r in self.reports.values() if r.generation == self.newest)
        told = [member for r in ours if r.off_record or r.member_id in voting for member in (*r.voters, *r.promoting)]
        mine = self._may_vote if self.off_record or self.my_id in voting else ()
        beat = self.registry.alive if self.registry is not None and self.founded_since(self.newest) else None
        beaten = beat.reached if beat is not None and beat.generation == self.newest else ()
        return frozenset([*told, *mine, *beaten]) - self._on_record

    @property
    def records_lag(self) -> bool:
        """Whether anybody's member knows of such a change."""
        ours = (r for r in self.reports.values() if r.generation == self.newest)
        said = any(r.off_record or self._departs(r.voters, r, r.dropped) for r in ours)
        return self.off_record or said or bool(self.unrecorded)

    def _aside(self, voter: Voter) -> bool:
        """Whether its own node has set this very data set aside: it takes part in nothing any more, and its log is
        compared like every other."""
        disk, report = self.disk, self.reports.get(voter.name)
        if voter.name == self.o.me:
            sets = disk.given_up if disk is not None else ()
        else:
            sets = report.aside if report is not None else ()
        return voter.incarnation != "" and voter.incarnation in {s.incarnation for s in sets}

    @property
    def joins(self) -> bool:
        """I was let into a cluster as a new member, and my directory is as empty as it was then."""
        disk = self.disk
        return disk is not None and disk.stamp.join is not None and not disk.stamp.started and disk.data is Data.ABSENT

    def _there(self, name: str) -> tuple[str, int, Id]:
        """What a node tells of its disk: the volume, and its data's generation and incarnation."""
        if name == self.o.me:
            return self.my_volume, self.generation, self.disk.stamp.incarnation if self.disk else ""
        report = self.reports.get(name)
        return (report.volume, report.generation, report.incarnation) if report is not None else ("", 0, "")

    def _succeeded(self, voter: Voter) -> bool:
        """Whether its node has read its disk, and that is not another voter's: volumes that are attached anew may be
        mixed up."""
        _, _, there = self._there(voter.name)
        others = {other.incarnation for other in self.recorded.values() if other.name != voter.name}
        return there not in {"", *others}

    def _ordered_lost(self, voter: Voter) -> bool:
        """An order for the next number names this very data set. It does not count while a quorum serves."""
        return not self.quorum_seen and any((voter.name, voter.incarnation) in order.lost for order in self.orders)

    def given_up(self, voter: Voter) -> bool:
        """A person alone says that this voter will not come back, by an order or by a list."""
        evidence, operated = self.evidence(voter), self.group is not None and self.group.operated
        return evidence is Evidence.GIVEN_UP or (evidence is Evidence.GONE and operated)

    def supplanted(self, voter: Voter) -> bool:
        """Whether nothing is known of this voter, and its node holds its own data of the newest cluster, as a member
        that no record names: a person has replaced it while no agent could write a roster."""
        report = self.reports.get(voter.name)
        if self.charter is None or self.evidence(voter) not in {Evidence.UNKNOWN, Evidence.GIVEN_UP}:
            return False
        if voter.name == self.o.me:
            ours = self.holding.is_something and self.my_charter == self.charter
            return ours and self.my_id not in {"", voter.member_id, *self.recorded}
        if report is None or report.guest or not report.holding.is_something:
            return False
        ours = report.cluster_id == self.charter.cluster_id
        return ours and report.member_id not in {"", voter.member_id, *self.recorded}

    def called(self, voter: Voter) -> str:
        """What to call a voter that is missed or given up: not by its node's name alone, where that is a survivor's."""
        return former_member(voter.name) if self.supplanted(voter) else voter.name

    def is_occupied(self, name: str) -> bool:
        """Whether something is known to answer on the etcd ports of this node."""
        return self.o.probes.get(name) == Known(True)

    def belied(self, voter: Voter) -> bool:
        """A person has given this voter up, and something answers on its etcd ports."""
        return self.given_up(voter) and self.is_occupied(voter.name)

    def is_shadowed(self, voter: Voter) -> bool:
        """This voter has frozen its data, and something answers on its etcd ports: what is frozen may be a copy of the
        directory that an etcd works on, which an earlier agent has left running."""
        return self.frozen(voter) and self.is_occupied(voter.name)

    def frozen(self, voter: Voter) -> bool:
        """Whether this voter's agent has pledged itself for the next number, and has read its log since. The pledge of
        a founder before its swap is of the earlier data: what it has founded from will be started."""
        report = self.reports.get(voter.name)
        told = report is not None and self.binds(report.frozen, report.generation)
        pledged = self.pledged if voter.name == self.o.me else told
        return pledged and not self.unswapped(voter) and self.evidence(voter) in {Evidence.HOLDING, Evidence.DAMAGED}

    def out(self, voter: Voter) -> bool:
        """Whether this voter can take part in no quorum, as long as the next number is not burnt. Damaged data is kept
        from a lucky start by its pledge, like any other."""
        return self.evidence(voter) in LOST - {Evidence.DAMAGED} or self.frozen(voter)

    def moved_on(self, voter: Voter, generation: int) -> bool:
        """Whether a voter of an earlier generation has other data on its volume, of that generation or a newer one, or
        has begun to join there: what it held is set aside, told."""
        volume, newer, incarnation = self._there(voter.name)
        other = incarnation not in ("", voter.incarnation) and self.evidence(voter) is Evidence.UNKNOWN
        return other and volume == voter.volume != "" and (newer >= generation or self._joining(voter.name))

    def _joining(self, name: str) -> bool:
        report = self.reports.get(name)
        return self.joins if name == self.o.me else report is not None and report.joins

    def loose(self, generation: int) -> set[str]:
        """The peers that hold data of this generation or of a newer one, and have not frozen it."""
        holding = (r for r in self.reports.values() if r.holding in _WITH_DATA and r.generation >= generation > 0)
        return {r.name for r in holding if not self.binds(r.frozen, r.generation)}

    def binds(self, number: int, generation: int) -> bool:
        """Whether a pledge for this number keeps data of this generation as it is until the next number is decided: it
        is for that one, or for one that founded a newer generation, and so for ever."""
        charter = self.charter_of(number)
        founded = charter is not None and charter.verdict is Verdict.FOUNDS and number > generation
        return number != 0 and (number == self.next_number or founded)

    @cached_property
    def pledged(self) -> bool:
        """I am frozen for the next number."""
        pledge = self.disk.stamp.pledge if self.disk else None
        stopped = isinstance(self.o.process, Stopped)
        return pledge is not None and stopped and self.binds(pledge.number, self.generation)

    @property
    def lent(self) -> tuple[str, ...]:
        """As `Work.lent`, for the number that my pledge binds me for."""
        pledge = self.disk.stamp.pledge if self.disk else None
        return self.o.work.lent if pledge and self.o.work.number == (self.next_number or pledge.number) else ()

    @property
    def lends(self) -> bool:
        """My data cannot change, and I would store its database for another's log. Damaged data says so before its
        pledge, which nobody awaits."""
        fixed = self.spoiled or (self.disk is not None and self.disk.stamp.pledge is not None)
        return fixed and all(self.lent) and len(self.lent) < LOANS

    def alive(self, voter: Voter) -> bool:
        """Whether this voter's etcd is seen to run."""
        return self.evidence(voter) is Evidence.ALIVE

    def _answers(self, voter: Voter) -> bool:
        """Whether its etcd answers, whichever cluster that is."""
        seen = [sight.value for sight in (self.o.mine, self.o.theirs) if isinstance(sight, Known)]
        answering = {i for cluster in seen for i, status in cluster.statuses.items() if isinstance(status, Known)}
        return voter.member_id != "" and voter.member_id in answering | {cluster.mine.member_id for cluster in seen}

    def _my_evidence(self, voter: Voter) -> Evidence:
        if self.disk is None:
            return Evidence.UNKNOWN
        stamp = self.disk.stamp
        if stamp.side is not None and stamp.side.incarnation == voter.incarnation:
            return Evidence.FORFEITED if stamp.side.forfeited else Evidence.HOLDING
        if voter.incarnation in stamp.discarded:
            return Evidence.FORFEITED
        same = self.my_id == voter.member_id or (voter.incarnation and stamp.incarnation == voter.incarnation)
        if same and self.disk.data is not Data.ABSENT:
            return Evidence.DAMAGED if self.spoiled else Evidence.HOLDING
        if same and not stamp.started and voter.incarnation in self.to_come:
            return Evidence.HOLDING
        wiped = self.holding is Holding.EMPTY and self._lay_on(voter, self.my_volume)
        return Evidence.WIPED if wiped else Evidence.UNKNOWN

    @cached_property
    def savers(self) -> list[str]:
        """Who is taking a snapshot, sorted. What it has read from etcd may outlast every disk."""
        mine = [self.o.me] if self.o.upkeep.saving else []
        return sorted([*mine, *(name for name, report in self.reports.items() if report.saving)])

    @cached_property
    def to_come(self) -> frozenset[Id]:
        """The incarnations of founders whose etcd may have yet to be started: only they vote before that. An empty disk
        that once was another voter's was set back."""
        charter = self.charter
        if charter is None or charter.origin is Origin.ADOPTED:
            return frozenset()
        return frozenset(v.incarnation for v in charter.founders if not self.reached(v.member_id, charter.number))

    def _lay_on(self, voter: Voter, volume: str) -> bool:
        """Whether this is the volume of the voter's data. An empty directory on another one, which a voter of the past
        may well report as no record of today expects it elsewhere, proves nothing; nor does today's medium tell
        how long a disk of then lives."""
        last = self.recorded.get(voter.member_id, voter)
        return last.medium is Medium.EPHEMERAL or volume == last.volume != ""

    def is_on_its_volume(self, voter: Voter) -> bool:
        """Whether the node of this voter's name tells of the volume that is on record for it."""
        return self._lay_on(voter, self._there(voter.name)[0])

    @property
    def spoiled(self) -> bool:
        """My data must not be started: its log is damaged, or etcd said so when it ended, as the pledge remembers; or
        other voters were enough then."""
        disk, process = self.disk, self.o.process
        if disk is None or disk.data is Data.ABSENT:
            return False
        refused = isinstance(process, Stopped) and process.exit is Exit.DAMAGED
        remembered = disk.stamp.pledge is not None and disk.stamp.member_id in {*disk.stamp.pledge.lost}
        return disk.data is Data.DAMAGED or refused or remembered or self.outgrown != ""

    @cached_property
    def ousted(self) -> frozenset[Id]:
        """The voters that my data does without, where they are most of those that serve, or of every set that may be in
        force, and it has removed some of them, or all that it knew: no agent does that. Without a record to go by, whom
        it has removed to be alone. None where it was seen to serve with so few, or the records are older than my join.
        """
        disk = self.disk
        if disk is None or 0 < disk.stamp.voters <= len(disk.peer_urls):
            return frozenset()
        removed = frozenset(disk.removed) - {self.my_id}
        kept = set(disk.peer_urls) | (set(disk.promoting) - removed)  # its database may be a batch behind its log
        alone = kept == {disk.member_id}  # not so who has applied its own removal, and left another alone
        sets = [{voter.member_id for voter in voters} for voters in self.voter_sets]
        if self.quorum_seen:
            sets = [{member.id for member in self.voters}]
        elif not sets or self._unseen:
            return removed if alone and len(removed) > 1 else frozenset()
        elif disk.stamp.started and self.my_id not in self.recorded:
            return frozenset()
        most = all(len(ids - kept) >= majority(len(ids)) and (removed & ids or alone) for ids in sets)
        return frozenset(set.intersection(*sets) - kept - {self.my_id}) if removed and most else frozenset()

    @property
    def _unseen(self) -> bool:
        """The cluster was adopted, and has shown itself to no agent since: its charter may be what one disk had at a
        start, and no roster follows what a person changes."""
        adopted = self.charter is not None and self.charter.origin is Origin.ADOPTED
        return adopted and self.registry is not None and not (self.rosters or self.registry.alive.counter)

    @property
    def forced(self) -> bool:
        """My data is what `etcd --force-new-cluster` leaves, and was not started since."""
        return bool(self.ousted) and not isinstance(self.o.process, Running)

    @property
    def _would_oust(self) -> bool:
        """Whether one of them may live. A person's word is for a recovery, which fences who comes back after all."""
        if self.quorum_seen:
            return bool(self.ousted)
        kept = self.disk.peer_urls if self.disk is not None else {}
        with_me = {self.o.me, *(r.name for r in self.reports.values() if r.member_id in kept)}
        told = {self.evidence(v) for i, v in self.recorded.items() if i in self.ousted and v.name not in with_me}
        return not told <= {Evidence.WIPED, Evidence.GONE}

    @cached_property
    def outgrown(self) -> str:
        """Why my data, which was set back or forced, cannot be started: etcd goes by the voters in its own log. It is
        itself none of today's; or they are so few that they lead without a majority of today's, or so many are gone
        that nobody is elected."""
        disk = self.disk
        if disk is None or not disk.peer_urls or isinstance(self.o.process, Running) or self.my_charter != self.charter:
            return ""
        if self.replaced(self.my_id) and not self.quorum_seen:
            return "my data is of a member that was replaced since: it would still take itself for a voter"
        if self._would_oust:
            return f"{FORCED}; their data is not known to be lost: its etcd would end theirs"
        older = self.my_charter is not None and self.generation < self.my_charter.number
        then, needed = set(disk.peer_urls), majority(len(disk.peer_urls))
        # Nothing is committed without an only voter: that tells of its image, where the records are away.
        # Forced data never was one, and may have lagged as any follower's.
        only = then == {self.my_id} and not (disk.promoting or self.ousted)
        passed = only and (disk.last_index < self.surely_committed or self._has_missed_a_roster(disk))
        back = self.reverted | {self.my_id} if older or passed else self.reverted
        if self.my_id not in back or not self.voter_sets:
            return ""
        sets = [{v.member_id for v in voters} for voters in self.voter_sets]
        # The roster that is to remove me for this very reason does not speak for my start.
        for now in [each for each in sets if self.my_id in each] or sets:
            alone, stuck = needed < majority(len(now)), now <= back
            if not (alone if len(then & now) >= needed else stuck):
                return ""
        few = f"my data is of when the number of voters was {len(then)}, and now it is {len(now)}"
        return f"{few}: it was set back, and would not go by the members that there are"

    def _has_missed_a_roster(self, disk: Disk) -> bool:
        """Whether a peer has seen me confirmed beside voters of whom my data has removed none. It tells that also while
        its etcd, for want of a quorum, tells it nothing."""
        told = (r for peer in self.kin for r in peer.rosters if r.confirmed and r.generation == self.generation)
        sets = ({voter.member_id for voter in roster.voters} for roster in told)
        return any(each > {self.my_id} and each.isdisjoint(disk.removed) for each in sets)

    @property
    def barred(self) -> str:
        """Why my data must not be started although no damage is known, in a word for people; else ""."""
        process = self.o.process
        if self.disk is None or self.disk.data is not Data.PRESENT or isinstance(process, Running):
            return ""
        if process.exit is Exit.DAMAGED:
            return ""
        if self.removed or (self.outgrown and self.replaced(self.my_id)):
            return "removed"
        return self.outgrown and ("forced" if self._would_oust else "set back")

    def word_for(self, voter: Voter) -> str:
        """The evidence as people are told it: what counts as damaged data need not be that."""
        evidence, report = self.evidence(voter), self.reports.get(voter.name)
        barred = self.barred if voter.name == self.o.me else report.barred if report is not None else ""
        return barred if barred and evidence is Evidence.DAMAGED else evidence.value

    @cached_property
    def lost(self) -> frozenset[Id]:
        """The recorded voters that are proven lost."""
        return frozenset(i for i, voter in self.recorded.items() if self.evidence(voter) in LOST)

    @cached_property
    def holding(self) -> Holding:
        """What I have to offer. An empty directory is `EMPTY` only on the expected volume and while it
        was never given a role: else, and while the registry cannot be asked, it is `LATE`."""
        if isinstance(self.o.process, Running):
            return Holding.RUNNING
        if self.disk is None:
            return Holding.LATE
        if self.disk.data is not Data.ABSENT:
            return Holding.DAMAGED if self.spoiled else Holding.HOLDING
        return Holding.EMPTY if self.blank and self.registry is not None and self._volume_expected else Holding.LATE

    @property
    def blank(self) -> bool:
        """My directory is empty, and was never given a role."""
        disk = self.disk
        if disk is None or disk.data is not Data.ABSENT or isinstance(self.o.process, Running):
            return False
        return not (disk.stamp.started or disk.stamp.join is not None or disk.stamp.swapping)

    @cached_property
    def _volume_expected(self) -> bool:
        """A voter set that may be in force expects me on the volume it names, as long as that exists; a set of
        the past does not."""
        records = [voter for voters in self.voter_sets for voter in voters if voter.name == self.o.me]
        if not records or self.disk is None:
            return True
        last, volume = records[-1], self.my_volume
        # A volume of the same image agrees with the recorded one in all that the machine can tell: the provider has to.
        exchanged = last.attached != () and not (self.group and {*self.attached_to(self.o.me)} <= {*last.attached})
        mine = last.incarnation == self.disk.stamp.incarnation or (volume == last.volume != "" and not exchanged)
        given_up = self._ordered_lost(last) and self.medium_of(self.o.me) is Medium.EPHEMERAL  # nothing will be mounted
        return last.medium is Medium.EPHEMERAL or mine or self.deleted(last) or given_up

    @cached_property
    def my_volume(self) -> str:
        """The volume identity of my data directory: the provider's word and the filesystem's, for what is attached need
        not be mounted, nor where my configuration points. While the provider is silent, what my stamp says stands."""
        if self.disk is None:
            return self.group.volume if self.group else ""
        if (self.group is None or self.group.partial) and self.disk.stamp.volume:
            return self.disk.stamp.volume
        told = self.group.volume if self.group else ""
        return ",".join(dict.fromkeys(filter(None, (told, self.disk.volume))))

    # ------------------------------------------------------------ my etcd

    @property
    def setups(self) -> tuple[Setup, Setup] | None:
        """What my running etcd was started with, and what it would be started with now; None unless both are known."""
        process, now = self.o.process, self.o.setup
        if not isinstance(process, Running) or process.setup is None or not isinstance(now, Known):
            return None
        return process.setup, now.value

    @property
    def outdated(self) -> tuple[str, ...]:
        """What my running etcd was started with and would not be now, by name; nothing where either is unknown."""
        return self.setups[0].differing(self.setups[1]) if self.setups is not None else ()

    @property
    def progress(self) -> int:
        """How far my member has come: its applied index, the bytes of its database while etcd runs, and etcd's memory.

        While etcd builds its index from a database it answers nothing, for minutes where that has millions of keys, and
        only its memory grows. That cannot go on for ever. A step of it outweighs any files, which may have been more.
        """
        grown = self.o.process.footprint // GROWTH if isinstance(self.o.process, Running) else 0
        return (self.mine.mine.applied_index if self.mine else 0) + (self.disk.size if self.disk else 0) + (grown << 36)

    @property
    def upgrading(self) -> bool:
        """Whether my running etcd is known to be another version than it would be now."""
        return self.setups is not None and self.setups[0].etcd != self.setups[1].etcd

    @property
    def leap(self) -> str:
        """Why the etcd that is configured is too new for my data; "" when it is not."""
        if self.disk is None or not isinstance(self.o.setup, Known):
            return ""
        return leap(self.disk.stamp.etcd, self.o.setup.value.etcd)

    @property
    def left_behind(self) -> bool:
        """My data is too old for the etcd that is configured, and the cluster that serves without me is not."""
        if not self.leap or self.theirs is None or not self.theirs.readable or not isinstance(self.o.setup, Known):
            return False
        return self.oldest != "" and not leap(self.oldest, self.o.setup.value.etcd)

    @property
    def oldest(self) -> str:
        """The earliest version of etcd that a member is known to run; "" where none tells."""
        return min((status.version for status in self._statuses if status.version), key=minor, default="")

    @property
    def quota(self) -> int:
        """Bytes that my database may have: what etcd was started with, else what it would be, else its default."""
        then = self.o.process.setup if isinstance(self.o.process, Running) else None
        now = self.o.setup.value if isinstance(self.o.setup, Known) else None
        return next((setup.quota for setup in (then, now) if setup is not None and setup.quota), DEFAULT_QUOTA)

    def quota_of(self, name: str) -> int:
        """The same of any node; mine where its agent does not tell."""
        report = self.reports.get(name)
        return report.quota if report is not None and report.quota else self.quota

    @property
    def cramped(self) -> str:
        """Why etcd must not be started anew: with the room that it would be given every write would be refused."""
        room = self.setups[1].quota if self.setups else 0
        used = max((status.db_in_use for status in self._statuses), default=0)
        if not 0 < room <= used or "quota-backend-bytes" not in self.outdated:
            return ""
        mib = f"{room >> 20} MiB now, and the keys fill {used >> 20}"
        return f"etcd.backend-quota is {mib}: etcd would take no write"

    @property
    def _statuses(self) -> list[MemberStatus]:
        """What the members say of themselves, those that answer."""
        cluster = self.cluster
        if cluster is None:
            return []
        return [cluster.mine, *(sight.value for sight in cluster.statuses.values() if isinstance(sight, Known))]

    @property
    def applied(self) -> dict[Id, int]:
        """How far each voter has come, by its own word; 0 for one that does not answer."""
        said = {status.member_id: status.applied_index for status in self._statuses}
        return {m.id: said.get(m.id, 0) for m in self.voters}

    @property
    def downgrade(self) -> str:
        """The version that a person has allowed etcd to go back to; "" for none."""
        return self.mine.mine.downgrade if self.mine is not None else ""

    # ------------------------------------------------------------ my cluster

    @cached_property
    def corrupt(self) -> bool:
        """etcd says that its members hold different data."""
        return self.mine is not None and any("CORRUPT" in error for error in self.mine.mine.errors)

    @cached_property
    def full(self) -> bool:
        """etcd refuses writes: somebody's database has its quota."""
        return self.mine is not None and any("NOSPACE" in error for error in self.mine.mine.errors)

    @property
    def needs_room(self) -> bool:
        """Nobody can write, and a restart of my etcd would change nothing but its quota, if that."""
        return self.full and set(self.outdated) <= {QUOTA}

    @cached_property
    def serving(self) -> bool:
        """I am a voter, a leader is known, and a linearizable read just worked."""
        mine = self.mine
        return mine is not None and mine.readable and mine.mine.leader != "" and not mine.mine.is_learner

    @property
    def adrift(self) -> bool:
        """My etcd serves, and the files that it works on are not in my data directory any more."""
        deleted = self.disk is not None and self.disk.data is Data.ABSENT
        return self.serving and (deleted or self.covered) and isinstance(self.o.process, Running)

    @cached_property
    def covered(self) -> bool:
        """My data directory has another data set than my etcd works on: a volume was mounted over that. What etcd says
        is not true of this one, and must not get into its stamp."""
        if self.mine is None or not isinstance(self.o.disk, Known):
            return False
        stamp, status = self.o.disk.value.stamp, self.mine.mine
        return stamp.member_id not in ("", status.member_id) or stamp.cluster_id not in ("", status.cluster_id)

    @cached_property
    def leads(self) -> bool:
        """My member says that it leads, whether or not a read was confirmed in time."""
        return self.mine is not None and self.mine.mine.leader == self.mine.mine.member_id != ""

    @cached_property
    def leading(self) -> bool:
        """My member is the leader of a cluster that serves."""
        return self.serving and self.leads

    @cached_property
    def cluster(self) -> Cluster | None:
        """The best view of the cluster: mine while I serve, else a serving peer's, else mine."""
        return self.mine if self.serving else self.theirs or self.mine

    @cached_property
    def leaders_report(self) -> Report | None:
        """What the agent beside the leader of my cluster says; None when it is silent, or I lead."""
        leader = next((m for m in self.voters if self.mine and m.id == self.mine.mine.leader), None)
        return self.reports.get(self.name_of(leader)) if leader else None

    @property
    def leaders_generation(self) -> int:
        """Under which number my cluster is registered, as the agent beside its leader says; 0 when it says nothing."""
        told, disk = self.leaders_report, self.disk
        if told is None or disk is None or self.mine is None or told.registry_id != disk.stamp.registry_id:
            return 0
        return told.generation if told.serving and told.cluster_id == self.mine.mine.cluster_id else 0

    @property
    def leaders_ticket(self) -> str:
        """Whom the leader's agent lets stop, or start its etcd anew, as I have heard."""
        return self.leaders_report.ticket if self.leaders_report is not None else ""

    @cached_property
    def quorum_seen(self) -> bool:
        """A linearizable read worked at this look, here or at a peer."""
        return self.serving or (self.theirs is not None and self.theirs.readable)

    @property
    def shut_out(self) -> str:
        """The sentence that says that my etcd serves, and tells me nothing else; "" when it is not so."""
        because = "" if isinstance(self.o.mine, Known) else self.o.mine.because
        return f"my etcd tells me nothing: {because}" if because.startswith(SHUT_OUT) else ""

    @property
    def serves_unseen(self) -> bool:
        """A peer's etcd has confirmed a read at this look, and tells me nothing else; by their agents, those that serve
        are of the newest cluster."""
        refusal = "" if isinstance(self.o.theirs, Known) else self.o.theirs.because
        served = {r.cluster_id for r in self.reports.values() if r.serving} - {""}
        return refusal.startswith(SHUT_OUT) and served == {self._due}

    @cached_property
    def voters(self) -> tuple[Member, ...]:
        """Etcd's voters in that view."""
        return tuple(m for m in self.cluster.members if not m.is_learner) if self.cluster else ()

    @cached_property
    def learners(self) -> tuple[Member, ...]:
        """Etcd's learners in that view."""
        return tuple(m for m in self.cluster.members if m.is_learner) if self.cluster else ()

    @cached_property
    def my_id(self) -> Id:
        """My member id, of my etcd, my stamp or my log; "" when none of them tells. Another node's
        data set in my directory does not make me its member."""
        if self.mine is not None:
            return self.mine.mine.member_id
        if self.guest:
            return ""
        return (self.disk.stamp.member_id or self.disk.member_id) if self.disk else ""

    @property
    def known_at(self) -> tuple[str, ...]:
        """The peer URLs of my member, as etcd lists them, or last applied them on my disk, or as my stamp has them
        while that is not read; none where unknown."""
        if self.my_member is not None:
            return self.my_member.peer_urls
        if self.disk is None or not self.my_id:
            return ()
        noted = self.disk.stamp.known_at if isinstance(self.o.process, Running) else ()
        return self.disk.peer_urls.get(self.my_id, noted)

    @cached_property
    def guest(self) -> str:
        """Whose data lies in my directory, where it is another node's: by its stamp, else by the records of the voters;
        "" for nobody's."""
        if self.disk is None:
            return ""
        recorded = self.recorded.get(self.disk.member_id)
        on_record = recorded.name if recorded is not None and recorded.incarnation else ""
        whose = self.disk.stamp.name if self.disk.stamped else on_record
        return whose if whose != self.o.me else ""

    @property
    def doubled(self) -> str:
        """What says that my member runs on another machine, of which this is a copy: etcd counts both for one."""
        sight = self.theirs.statuses.get(self.my_id) if self.theirs is not None and self.my_id else None
        other = self.o.namesake
        runs = other is not None and other.holding is Holding.RUNNING and other.member_id == self.my_id != ""
        if not (runs or isinstance(sight, Known)) or isinstance(self.o.process, Running):
            return ""
        where = "on another machine, or from another etcd.data-dir"
        return f"{self.o.me} serves as member {self.my_id} already, {where}: this data is a copy"

    @cached_property
    def my_member(self) -> Member | None:
        """My line of the member list."""
        return next((m for m in (*self.voters, *self.learners) if m.id == self.my_id), None)

    @cached_property
    def removed(self) -> bool:
        """The cluster of my data serves and does not list my member any more. Both ids have to be
        known: a member that cannot be named has not been removed."""
        if self.theirs is None or not self.theirs.readable or self.disk is None or not self.my_id:
            return False
        ours = self.mine.mine.cluster_id if self.mine else self.disk.stamp.cluster_id or self.disk.cluster_id
        return ours == self.theirs.mine.cluster_id and self.my_id not in {m.id for m in self.theirs.members}

    @cached_property
    def healthy(self) -> frozenset[Id]:
        """The members that answer for themselves and follow the leader we know."""
        cluster = self.cluster
        if cluster is None:
            return frozenset()
        up = {s.member_id for s in self._statuses if s.leader and s.leader == cluster.mine.leader}
        return frozenset(up | {cluster.mine.member_id})

    @cached_property
    def stumbling(self) -> frozenset[Id]:
        """The members whose agents say that they serve nothing, and that may be restarted for it before me: the first
        by name is, and the others wait."""
        return frozenset(r.member_id for r in self.reports.values() if not r.serving and r.name < self.o.me)

    def status_of(self, member: Id) -> MemberStatus | None:
        """The member's own answer in that view; None when it gave none."""
        if self.cluster is None or member == self.cluster.mine.member_id:
            return self.cluster.mine if self.cluster else None
        sight = self.cluster.statuses.get(member)
        return sight.value if isinstance(sight, Known) else None

    @cached_property
    def versions(self) -> tuple[str, ...]:
        """The versions of the voters, "" for one that does not tell."""
        said = [self.status_of(m.id) for m in self.voters]
        return tuple(status.version if status else "" for status in said)

    @property
    def mixed(self) -> bool:
        """Whether voters are known to run different minor versions, whose data cannot be compared."""
        return len({minor(version) for version in self.versions if version}) > 1

    def instance_of(self, member: Member) -> Instance | None:
        """The listed instance behind a member: the one whose agent has vouched for its data, else the one that runs
        it, else the one at its peer URL (addresses are used again), else the one of its published name; but none
        that runs another member."""
        recorded, instances = self.recorded.get(member.id), self.group.instances if self.group else ()
        if recorded is not None and recorded.incarnation:
            return next((i for i in instances if i.name == recorded.name), None)
        runs = {r.name: r.member_id for r in self.reports.values() if r.holding is Holding.RUNNING and r.member_id}
        runs |= {self.o.me: self.my_id} if isinstance(self.o.process, Running) and self.my_id else {}
        running = next((i for i in instances if runs.get(i.name) == member.id), None)
        return running or self._likeliest(member, [i for i in instances if i.name not in runs])

    def _likeliest(self, member: Member, among: list[Instance]) -> Instance | None:
        there = self.instance_at(member.peer_urls)
        return there if there in among else next((i for i in among if i.name == member.name), None)

    def medium_of(self, name: str, recorded: Medium = Medium.PERSISTENT) -> Medium:
        """How long this instance's disk lives. A provider that knows it of each has no word for one that it does not
        list: what is recorded stays."""
        told = {i.name: i.medium for i in self.group.instances} if self.group else {}
        if self.group is None or (name not in told and any(told.values())):
            return recorded
        return told.get(name) or self.group.medium

    def attached_to(self, name: str, recorded: tuple[str, ...] = ()) -> tuple[str, ...]:
        """Every volume that this instance has, or is recorded to have had: one that is taken out may come back."""
        told = (volume for i in (self.group.instances if self.group else ()) if i.name == name for volume in i.attached)
        return tuple(sorted({*recorded, *told}))

    def instance_at(self, peer_urls: tuple[str, ...]) -> Instance | None:
        """The listed instance whose peer address is among these URLs."""
        for instance in self.group.instances if self.group else ():
            if any(url.split("://", 1)[-1] == authority(instance) for url in peer_urls):
                return instance
        return None

    @property
    def stranded(self) -> bool:
        """The only voter has a peer URL that is no listed instance's: nobody can join before that is changed."""
        return len(self.voters) == 1 and self.instance_at(self.voters[0].peer_urls) is None

    def name_of(self, member: Member) -> str:
        """What to call a member: its instance's name, its record's, its own, else its id."""
        instance = self.instance_of(member)
        if instance is not None:
            return instance.name
        recorded = self.recorded.get(member.id)
        return (recorded.name if recorded else "") or member.name or member.id

    def records(self, members: tuple[Member, ...]) -> tuple[Voter, ...]:
        """Members as the voters of a roster, sorted by name."""
        return tuple(sorted((self.record_of(member) for member in members), key=lambda voter: voter.name))

    def record_of(self, member: Member) -> Voter:
        """The member as a voter: what the rosters know, brought up to date by a report or me."""
        name = self.name_of(member)
        known = self.recorded.get(member.id) or Voter(name, member.id, member.peer_urls)
        known = replace(known, name=name, instance=name, peer_urls=member.peer_urls)
        if self.group is not None and not self.group.partial:
            attached = self.attached_to(name, known.attached)
            medium = self.medium_of(name, known.medium)
            known = replace(known, medium=medium, account=self.group.identity, attached=attached)
        report = self.reports.get(name)
        if report is not None and report.member_id == member.id and report.incarnation and not report.adrift:
            return replace(known, incarnation=report.incarnation, volume=report.volume or known.volume)
        stamp = self.disk.stamp if self.disk else None
        if stamp is not None and stamp.member_id == member.id:
            return replace(known, incarnation=stamp.incarnation, volume=self.my_volume or known.volume)
        return known


@lru_cache(maxsize=16)
def view_of(o: Observation) -> View:
    """The view of a look: all who ask of the same one share what was worked out."""
    return View(o)


def former_member(name: str) -> str:
    """The words for the voter on record, on a node that holds another member's data."""
    return f"the former member of {name}"


def authority(instance: Instance) -> str:
    """`host:peer-port` of an instance as it stands in a URL; IPv6 addresses in brackets."""
    host = f"[{instance.address}]" if ":" in instance.address else instance.address
    return f"{host}:{instance.peer_port}"


def _misses_its_volume(report: Report) -> bool:
    """Whether a peer has records by which its data lies on a volume that is not mounted, or had when it last read them.
    Mine may be an older copy, and know nobody of its name, or a voter that is gone."""
    roleless = not (report.generation or report.member_id or report.joins or report.side)
    return report.holding is Holding.LATE and roleless and report.stored != "" and not report.blank


def _went_back(charter: Charter) -> bool:
    """Whether it registers a cluster that serves from an earlier state of its disks (`eco.core.setback`)."""
    return charter.origin is Origin.ADOPTED and charter.loss is not None


def _told(report: Report, voter: Voter, *, comes: bool) -> Evidence:
    if report.side and report.side_incarnation == voter.incarnation:
        return Evidence.FORFEITED if report.forfeited else Evidence.HOLDING
    if voter.incarnation in report.discarded:
        return Evidence.FORFEITED
    same = report.incarnation == voter.incarnation or (not voter.incarnation and report.member_id == voter.member_id)
    its_log = same or report.member_id == voter.member_id != ""  # a data set whose stamp was lost has got another one
    match report.holding:
        case Holding.RUNNING:
            return Evidence.ALIVE if its_log else Evidence.UNKNOWN
        case Holding.HOLDING:
            return Evidence.HOLDING if its_log else Evidence.UNKNOWN
        case Holding.DAMAGED:
            return Evidence.DAMAGED if its_log else Evidence.UNKNOWN
        case Holding.EMPTY if report.paused:
            return Evidence.UNKNOWN  # a person may be moving its data
        case Holding.EMPTY if voter.incarnation:
            return Evidence.HOLDING if same and comes else Evidence.WIPED
        case Holding.EMPTY:
            return Evidence.UNKNOWN  # no agent ever vouched that the data set lay in this directory
        case Holding.LATE:
            return Evidence.UNKNOWN  # a blank one, too: my records may be older than a move of its data
