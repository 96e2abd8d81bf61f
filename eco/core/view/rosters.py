"""Which voter sets may be in force (docs/design.md 4), and what members know of changes that no roster tells of."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from eco.core.model import Disk, Exit, Id, Origin, Presence, Report, Roster, Running, Stopped, Voter
from eco.core.quorum import majority
from eco.core.view.members import Members

if TYPE_CHECKING:
    from collections.abc import Collection


class Rosters(Members):
    """Those, and the voter sets."""

    @cached_property
    def fellows(self) -> dict[str, Report | None]:
        """The peers that have to be ready for what all change together, None for the silent. Who has left is not
        awaited: a slot of a StatefulSet is listed for as long as its claim is kept."""
        voters = {voter.name for voters in self.voter_sets for voter in voters}
        leaving = {name for name, said in self.listing.items() if said is Presence.LEAVING}
        left = leaving - voters - self.reports.keys() if voters else set()
        return {name: self.reports.get(name) for name in sorted(self.o.peers) if name not in left}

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

    @property
    def known_sets(self) -> tuple[tuple[Voter, ...], ...]:
        """The voter sets that may be in force; without the records, the one in my own log."""
        return self.voter_sets or (self.logged,)

    def replaced(self, member: Id) -> bool:
        """Whether this member was a voter, and is in no voter set that may be in force."""
        return member in self.recorded and not any(v.member_id == member for voters in self.voter_sets for v in voters)

    @property
    def former(self) -> tuple[Voter, ...]:
        """Those who were voters of the newest generation, and are in no voter set that may be in force."""
        return tuple(voter for member, voter in self.recorded.items() if self.replaced(member))

    @property
    def admitted(self) -> tuple[Voter, ...]:
        """The learners on record (decision 61), removed ones too; none without the registry."""
        return self.registry.learners if self.registry is not None else ()

    def former_since(self, generation: int) -> list[tuple[int, Voter]]:
        """Those, and earlier generations' former voters and learners from this one on, each behind its generation."""
        former = {**(self.registry.former if self.registry is not None else {}), self.newest: self.former}
        return [(number, voter) for number, voters in former.items() if number >= generation for voter in voters]

    @property
    def dropped(self) -> tuple[Id, ...]:
        """The former members, on record or still named by a peer, whose removal my data holds: it has all that they
        were sent. Without the store it is all that were removed: who has the records holds them against those."""
        former = {voter.member_id for _, voter in self.former_since(self.generation)} | self.unrecorded
        former |= {learner.member_id for report in self.reports.values() for learner in report.last_learners}
        former |= {learner.member_id for learner in self.admitted}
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
