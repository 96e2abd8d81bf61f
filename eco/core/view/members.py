"""Who is who: which member is mine, and which instance and which record stand behind each of the others."""

from __future__ import annotations

from functools import cached_property

from msgspec.structs import replace

from eco.core.model import Holding, Id, Instance, Member, Presence, Report, Roster, Running, Voter
from eco.core.quorum import majority
from eco.core.sight import Known
from eco.core.view.generations import Generations


class Members(Generations):
    """Those, and the members as nodes and voters."""

    def surplus(self, voter: Voter) -> bool:
        """Whether the group has shrunk without this voter: the provider does not list it, and as many as are desired
        vote, all of them listed. Nobody will come to take its place."""
        group = self.group
        if group is None or group.operated or group.partial or self.foreign or not voter.incarnation:
            return False
        voting = [self.presence(self.name_of(m)) for m in self.voters if m.id in self.healthy]
        whole = 0 < group.desired <= len(voting) and set(voting) == {Presence.PRESENT}
        return whole and self.presence(voter.name) is None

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

    def _is_rival(self, report: Report) -> bool:
        """Whether a peer's data is of another cluster with the newest number: its rosters are none of this one."""
        same = self.charter is not None and self.charter.number == report.generation == self.newest
        return same and report.cluster_id not in ("", self._due)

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

    @cached_property
    def recorded(self) -> dict[Id, Voter]:
        """Every voter that charter or rosters of the newest generation name, newest record wins."""
        founders = self.charter.founders if self.charter else ()
        named = [*founders, *(voter for roster in self.rosters for voter in roster.voters)]
        return {voter.member_id: voter for voter in named}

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

    def with_its_volumes(self, learner: Voter) -> Voter:
        """A learner's record, and what the provider tells of its instance. Also one that knows less than it could: no
        roster will make up for it."""
        if self.group is None or self.presence(learner.name) is None:
            return learner
        account, attached = learner.account or self.group.identity, self.attached_to(learner.name, learner.attached)
        return replace(learner, account=account, attached=attached)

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
