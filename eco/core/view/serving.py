"""What etcd says, mine or a peer's: whether a quorum serves, with which members, versions and room."""

from __future__ import annotations

from functools import cached_property

from eco.core.model import SHUT_OUT, Cluster, Data, Id, Member, MemberStatus, Running, Setup
from eco.core.setups import leap, minor
from eco.core.sight import Known
from eco.core.view.instances import Instances

QUOTA = "quota-backend-bytes"
DEFAULT_QUOTA = 2 << 30
"""Bytes (etcd's server/storage/quota.go)."""
GROWTH = 16 << 20
"""Bytes of memory that count as a step: an etcd that idles takes a little more now and then, too."""


class Serving(Instances):
    """Those, and the cluster that runs."""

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
