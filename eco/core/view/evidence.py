"""What is known of each voter's data set, mine among them: alive, holding, lost, or nothing (docs/design.md 4)."""

from __future__ import annotations

from enum import Enum
from functools import cached_property

from eco.core.model import Data, Disk, Exit, Holding, Id, Medium, Report, Running, Stopped, Voter
from eco.core.quorum import majority
from eco.core.sight import Known
from eco.core.view.generations import went_back
from eco.core.view.logs import Logs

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


FORCED = "my data has removed most voters, and no record tells of that (--force-new-cluster? an old store?)"
_WITH_DATA = frozenset({Holding.HOLDING, Holding.RUNNING})
_STOPPED = frozenset({Holding.HOLDING, Holding.DAMAGED})
LOST = frozenset({Evidence.DAMAGED, Evidence.FORFEITED, Evidence.WIPED, Evidence.GONE, Evidence.GIVEN_UP})
"""A quorum cannot count on these voters any more."""


class View(Logs):
    """One observation, read."""

    @cached_property
    def reunited(self) -> bool:
        """Every member of the newest generation is here, and none has anything since the cluster that had been set back
        was registered as that: all were set back once more, to whatever, or lost their power just then. Together they
        are the cluster, and go on."""
        served = self.quorum_seen or any(r.serving for r in self.reports.values())
        if self.charter is None or not went_back(self.charter) or served:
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

    def _aside(self, voter: Voter) -> bool:
        """Whether its own node has set this very data set aside: it takes part in nothing any more, and its log is
        compared like every other."""
        disk, report = self.disk, self.reports.get(voter.name)
        if voter.name == self.o.me:
            sets = disk.given_up if disk is not None else ()
        else:
            sets = report.aside if report is not None else ()
        return voter.incarnation != "" and voter.incarnation in {s.incarnation for s in sets}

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


def former_member(name: str) -> str:
    """The words for the voter on record, on a node that holds another member's data."""
    return f"the former member of {name}"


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
