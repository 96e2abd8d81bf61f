"""What the charters say: which generation is the newest, which one my data is of, and which number is next."""

from __future__ import annotations

from functools import cached_property
from itertools import takewhile

from eco.core.model import ArchiveView, Charter, Data, Id, Knowledge, Order, Origin, Stopped, Verdict
from eco.core.sight import Known
from eco.core.view.serving import Serving


class Generations(Serving):
    """Those, and the lives that the cluster has had."""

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
        return stamp is not None and self.is_another(stamp.registry_id) and self.my_charter is None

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
        unread = not cluster_id and self.disk.data is not Data.ABSENT  # of an etcd that ran before my agent did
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
        off = 0 < number < charter.number and went_back(charter) and not self.serving
        return number if off else max(number, charter.number)

    @property
    def _serves(self) -> Id:
        """The id of the cluster that is seen to serve, if one is."""
        return self.cluster.mine.cluster_id if self.quorum_seen and self.cluster is not None else ""

    @cached_property
    def bare(self) -> bool:
        """Nothing is left of the registry that my data belongs to; or this is another store than it was in."""
        registry, disk = self.registry, self.disk
        if registry is None or disk is None or not disk.stamp.registry_id:
            return False
        return not (registry.registry_id or registry.charters)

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

    @cached_property
    def to_come(self) -> frozenset[Id]:
        """The incarnations of founders whose etcd may have yet to be started: only they vote before that. An empty disk
        that once was another voter's was set back."""
        charter = self.charter
        if charter is None or charter.origin is Origin.ADOPTED:
            return frozenset()
        return frozenset(v.incarnation for v in charter.founders if not self.reached(v.member_id, charter.number))


def went_back(charter: Charter) -> bool:
    """Whether it registers a cluster that serves from an earlier state of its disks (`eco.core.setback`)."""
    return charter.origin is Origin.ADOPTED and charter.loss is not None
