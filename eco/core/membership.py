"""Members: joining, healing, resizing (docs/design.md 8.2, 8.3, 8.5).

Voters are changed by the leader's agent alone, one change in flight, the roster written first;
everything else a node does to itself. A change passes three looks: the roster of the voters it
will bring about is written, then the change is made, then the roster is confirmed. Whatever
happened in between, the next look compares etcd's list with the pending roster and goes on.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec import Struct

from eco.core.adrift import next_to_go
from eco.core.agreement import doubted, odd_one
from eco.core.model import (
    Data,
    Disk,
    Holding,
    Instance,
    Join,
    Member,
    Presence,
    Report,
    Running,
    Stopped,
    Voter,
)
from eco.core.quorum import has_quorum
from eco.core.seeding import listed
from eco.core.setups import minor
from eco.core.sight import Known
from eco.core.steps import (
    AddSelf,
    ConfirmRoster,
    Hold,
    MoveLeader,
    Promote,
    RemoveMember,
    SetAside,
    Start,
    Step,
    Stop,
    WriteRoster,
)
from eco.core.view import LOST, Evidence, View

if TYPE_CHECKING:
    from eco.core.decision import Memory
    from eco.core.policy import Policy

REJOIN = 5.0
"""Seconds between two joins of one node. The leader's agent may know before it that it is to leave."""

JOINS = 4
"""So many in a row are no accident."""

SLOWEST = 10 << 20
"""Bytes a second that a learner's disk is taken to write at the least."""


class Change(Struct, frozen=True):
    """A change of voters, and the voters it brings about."""

    step: RemoveMember | Promote
    voters: tuple[Member, ...]


# ---------------------------------------------------------------- the leader's agent


def look_after(view: View, memory: Memory, policy: Policy) -> Step | None:
    """What the leader's agent does for the members now; None when all is well."""
    cast_out = _useless_learner(view, memory, policy)
    if cast_out is not None:
        return cast_out
    if view.registry is None:
        return Hold("no change of voters while the registry cannot be reached") if view.learners else None
    if view.charter is None or view.mine is None or view.charter.cluster_id != view.mine.mine.cluster_id:
        return None
    change = next_change(view, memory, policy)
    if isinstance(change, MoveLeader):
        return change
    return _carry_out(view, change)


def _carry_out(view: View, change: Change | None) -> Step | None:
    """The roster first, then the change, then the confirmation."""
    if view.charter is None:
        return None
    now = {member.id for member in view.voters}
    records = view.records(view.voters)
    last = view.rosters[-1] if view.rosters else None
    seq = last.seq + 1 if last else 1
    if view.pending and last is not None:
        if {v.member_id for v in last.voters} == now:
            return ConfirmRoster(last, f"etcd's voters are those of roster {last.seq}")
        if change is None:
            return WriteRoster(view.charter.number, seq, records, f"roster {last.seq} is not wanted any more")
    if change is None:
        return _refresh(view, records, seq)
    then = view.records(change.voters)
    if view.pending and last is not None and {v.member_id for v in last.voters} == {v.member_id for v in then}:
        return change.step
    return WriteRoster(view.charter.number, seq, then, f"before this change: {change.step.because}")


def _refresh(view: View, records: tuple[Voter, ...], seq: int) -> WriteRoster | None:
    """A roster of etcd's voters, when a record of one has become better, or one has come or gone unannounced: by a
    person, or by a change that was given up and is made after all."""
    if view.charter is None:
        return None
    outdated = [v.name for v in records if view.recorded.get(v.member_id) != v or view.replaced(v.member_id)]
    ids = {v.member_id for v in records}
    outdated += [v.name for voters in view.voter_sets[-1:] for v in voters if v.member_id not in ids]
    if not outdated:
        return None
    return WriteRoster(view.charter.number, seq, records, f"what is recorded of {listed(outdated)} has changed")


def next_change(view: View, memory: Memory, policy: Policy) -> Change | MoveLeader | None:
    """The one change of voters that is due: the dead go first, then the new come, then those
    that leave go, then the silent when somebody waits to replace them."""
    lost = {m: said for m in view.voters if (said := view.evidence(view.record_of(m))) in LOST}
    for member, evidence in lost.items():
        # The provider may be wrong about a living member, and one look without its answer proves nothing.
        if evidence is not Evidence.GONE or memory.silence(member.id, view.o.now) >= policy.leaderless:
            return _removal(view, member, f"its data is lost: {view.word_for(view.record_of(member))}")
    for member in view.learners if not lost else ():
        promotion = _promotion(view, member, policy)
        if promotion is not None:
            return promotion
    told = {odd_one(view): "its data differs from the others'", next_to_go(view): "its data was deleted under its etcd"}
    # Where everybody leaves, nobody goes before a successor votes.
    stays = any(not reason_to_leave(view, member) for member in view.voters)
    for member in view.voters if stays else ():
        reason = reason_to_leave(view, member) or told.get(member.id, "")
        if reason and (farewell := _farewell(view, member, reason)):
            return farewell
    return _replacement(view, memory, policy)


def reason_to_leave(view: View, member: Member) -> str:
    """Why a living member is to be removed, in the provider's or its own agent's words; ""."""
    name = view.name_of(member)
    presence = view.presence(name)
    report = view.reports.get(name)
    heard = member.is_learner or view.agreed  # a learner joins again, at no cost to anybody
    if presence is Presence.LEAVING and heard and not view.kept_by(name):
        return "the provider is taking its instance away"
    if view.group is not None and view.group.operated and heard and view.gone(view.record_of(member)):
        return "an operator took it off the list"
    if report is not None and report.leaving and report.member_id == member.id:
        return "it says that it leaves"
    return ""


def _removal(view: View, member: Member, because: str) -> Change | None:
    rest = tuple(m for m in view.voters if m.id != member.id)
    if not rest or not has_quorum([m.id for m in rest], view.healthy):
        return None
    name = view.name_of(member)
    return Change(RemoveMember(member.id, name, is_learner=False, because=f"remove {name}: {because}"), rest)


def _farewell(view: View, member: Member, because: str) -> Change | MoveLeader | None:
    """Removal of a member that lives. The leader hands over first, and the new leader's agent
    removes it."""
    if view.mine is None or member.id != view.mine.mine.member_id:
        return _removal(view, member, because)
    heir = successor(view)
    return MoveLeader(heir.id, view.name_of(heir), f"I am to leave: {because}") if heir else None


def _promotion(view: View, learner: Member, policy: Policy) -> Change | None:
    """Promote a learner that is close by our own measure; never while a voter is lost."""
    name = view.name_of(learner)
    status = view.status_of(learner.id)
    if status is None or view.mine is None or not learner.name or learner.id not in view.healthy:
        return None
    if view.presence(name) not in (Presence.PRESENT, None) or _leaves(view.reports.get(name)):
        return None
    if not view.record_of(learner).incarnation:
        return None  # a voter is recorded by what its own agent says of its data and its volume
    lag = view.mine.mine.raft_index - status.applied_index
    voters = (*view.voters, learner)
    # A promotion that is written down is not taken back over a swing of the lag: rosters are for ever.
    written = any(v.member_id == learner.id for roster in view.pending[-1:] for v in roster.voters)
    if lag > policy.learner_lag * (4 if written else 1) or not has_quorum([m.id for m in voters], view.healthy):
        return None
    return Change(Promote(learner.id, name, f"{name} has caught up ({max(lag, 0)} entries behind)"), voters)


def _leaves(report: Report | None) -> bool:
    return report is not None and (report.leaving or report.stopping)


def _replacement(view: View, memory: Memory, policy: Policy) -> Change | None:
    """A voter that is silent for longer than the ttl, when somebody waits to take its place, or it has none."""
    for member in view.voters:
        if is_missing(view, memory, policy, member) and (view.waiting or view.surplus(view.record_of(member))):
            why = f"{listed(view.waiting)} waits to replace it" if view.waiting else "the group is whole without it"
            return _removal(view, member, f"silent for {memory.silence(member.id, view.o.now):.0f} s, and {why}")
    return None


def is_missing(view: View, memory: Memory, policy: Policy, member: Member) -> bool:
    """Whether this voter has been silent for longer than the ttl, with nobody at work on it."""
    report = view.reports.get(view.name_of(member))
    comes_back = report is not None and (report.paused or report.rewriting)
    return memory.silence(member.id, view.o.now) >= policy.unhealthy_member_ttl and not comes_back


def _useless_learner(view: View, memory: Memory, policy: Policy) -> RemoveMember | None:
    for member in view.learners:
        name = view.name_of(member)
        if why := reason_to_leave(view, member) or _in_vain(view, memory, policy, member):
            return RemoveMember(member.id, name, is_learner=True, because=f"remove the learner {name}: {why}")
    return None


def _in_vain(view: View, memory: Memory, policy: Policy, learner: Member) -> str:
    _, since = memory.learners.get(learner.id, (0, view.o.now))
    if view.o.now - since >= policy.learner_patience + _flushing(view, learner):
        return f"it has made no progress for {view.o.now - since:.0f} s"
    if view.waiting and memory.silence(learner.id, view.o.now) >= policy.unhealthy_member_ttl:
        return f"its agent is silent, and {listed(view.waiting)} waits to join"
    return ""


def _flushing(view: View, learner: Member) -> float:
    """Seconds for which its etcd may show no progress while it writes the database that it was sent through to its
    disk, with one fsync (etcd, api/snap/db.go)."""
    report = view.reports.get(view.name_of(learner))
    runs = report is not None and report.member_id == learner.id and report.holding is Holding.RUNNING
    return view.mine.mine.db_size / SLOWEST if runs and view.mine is not None else 0.0


def alarms(view: View, memory: Memory, policy: Policy) -> list[str]:
    """What a person should know of members that the lists disagree on, and of those that cannot join."""
    told = []
    for member in (*view.voters, *view.learners) if view.serving else ():
        name = view.name_of(member)
        if others := view.kept_by(name):
            told.append(f"{name} is on the list of {listed(others)} and not on mine: the lists have to be the same")
        elif member in view.learners and memory.silence(member.id, view.o.now) >= policy.learner_patience:
            told.append(f"{name} cannot become a voter while its agent is silent, and nobody else can join")
    if memory.joins >= JOINS:
        why = "the leader's journal says why I am removed: do the members reach my peer port, and does my etcd stay up?"
        told.append(f"I am let in as a learner again and again, and never become a voter; {why}")
    if view.downgrade and view.group is not None and len(view.voters) < view.group.desired:
        way_out = "run etcdctl downgrade cancel, and restart eco on the nodes that are to join"
        told.append(f"etcd was told to go back to {view.downgrade}, and lets nobody join meanwhile: {way_out}")
    return told


def successor(view: View) -> Member | None:
    """The voter to hand leadership to: it answers, follows me, its agent lives and it stays. One that is paused
    is a late choice, as its agent would look after nobody; so are those that would hand it on: one whose data is in
    doubt, or whose disk is slower by tenths of a second."""
    mine = view.mine
    if mine is None:
        return None
    fit = [
        m
        for m in view.voters
        if m.id != mine.mine.member_id and m.id in view.healthy and m.id != mine.mine.leader and _stays(view, m)
    ]
    manned = sorted((m for m in fit if view.name_of(m) in view.reports), key=lambda m: _lateness(view, m))
    return next(iter(manned or fit), None)


def _lateness(view: View, heir: Member) -> tuple[bool, bool, float, int]:
    report, status = view.reports[view.name_of(heir)], view.status_of(heir.id)
    return heir.id in doubted(view), report.paused, round(report.sync or 0.0, 1), -status.raft_index if status else 0


def _stays(view: View, member: Member) -> bool:
    report = view.reports.get(view.name_of(member))
    return not reason_to_leave(view, member) and not (report is not None and report.stopping)


# ---------------------------------------------------------------- oneself


def rejoin(view: View, memory: Memory) -> Step:
    """The way of a node without usable data into the cluster that serves: my earlier voter entry
    is removed by the leader's agent (my emptiness is the proof), I am added as a learner, old
    data is set aside only then, and etcd starts empty."""
    cluster, charter, disk, me = view.theirs, view.charter, view.disk, view.o.instance
    if cluster is None or charter is None or disk is None or me is None:
        return Hold("joining needs the serving cluster, the registry, my data directory and my own address")
    if view.presence(view.o.me) not in (Presence.PRESENT, None):
        return Hold("the provider does not list me as present: I do not join")
    if isinstance(view.o.process, Running):
        return Stop("my data is no longer part of the cluster: stop etcd before joining anew")
    if obstacle := _too_old(view) or _unreachable(view):
        return Hold(obstacle)
    join = disk.stamp.join
    if join is not None and join.generation == charter.number and join.member_id in {m.id for m in view.learners}:
        return _begin(view, join, disk)
    if memory.joined is not None and (left := memory.joined[1] + REJOIN - view.o.now) > 0:
        return Hold(f"I have just been let in, as {memory.joined[0]}, which came to nothing: next try in {left:.0f} s")
    return _ask_to_join(view, me)


def _too_old(view: View) -> str:
    """Why my etcd cannot join: the members are all of a newer minor version, and none goes back."""
    mine = view.o.setup.value.etcd if isinstance(view.o.setup, Known) else ""
    oldest = min(map(minor, view.versions), default=(0, 0))
    if not (0, 0) < minor(mine) < oldest:
        return ""
    return f"etcd {mine} is configured here, and the cluster runs {oldest[0]}.{oldest[1]}: it takes no older one"


def _unreachable(view: View) -> str:
    """A joiner's etcd ends unless it finds a member at the peer URL that it was given, which may be about to change."""
    if not view.stranded:
        return ""
    instance = view.instance_of(view.voters[0])
    report = view.reports.get(instance.name) if instance is not None else None
    return f"awaiting {report.name}, which is about to change its peer URL" if report and not report.paused else ""


def _begin(view: View, join: Join, disk: Disk) -> Step:
    process = view.o.process
    if isinstance(process, Stopped) and process.not_before > view.o.now:
        return Hold(f"etcd ended ({process.words}); next try in {process.not_before - view.o.now:.0f} s")
    if disk.data is not Data.ABSENT or disk.stamp.started:
        return SetAside("rejoin", "my join was accepted: set the old data aside")
    return Start("my join was accepted: start as a learner", join=join)


def _ask_to_join(view: View, me: Instance) -> Step:
    if view.theirs is None or view.charter is None:
        return Hold("no cluster serves")
    mine = [m for m in view.theirs.members if m.name == me.name or view.instance_at(m.peer_urls) == me]
    mine += [m for m in view.theirs.members if m not in mine and m.id == view.my_id]
    voters = [m for m in mine if not m.is_learner]
    if voters:
        return Hold(f"awaiting the leader's agent: my earlier entry {voters[0].id} is still a voter")
    busy = [view.name_of(m) for m in view.learners if m not in mine]
    if busy:
        return Hold(f"{listed(busy)} is joining; etcd takes one learner at a time")
    staying = [m for m in view.voters if not reason_to_leave(view, m)]
    if view.group is not None and len(staying) >= view.group.desired:
        return Hold(f"the cluster has its {view.group.desired} members; I wait to replace one")
    if doubt := _unwanted(view):
        return Hold(f"my member was removed or is of no use; {doubt}")
    if view.foreign:
        return Hold("the registry belongs to another owner")
    url = view.o.peer_url
    # A recovery awaits a learner on the volume that its record names, and a record is written once.
    elsewhere = {learner.member_id for learner in view.admitted if learner.volume != view.my_volume}
    ghosts = [m for m in mine if not m.name and url in m.peer_urls and m.id not in elsewhere]
    ghost = ghosts[0].id if ghosts else ""
    stale = tuple(m.id for m in mine if m.id != ghost)
    because = "adopt my unstarted learner entry" if ghost else "join the cluster as a learner"
    return AddSelf(url, view.charter.number, view.charter.token, because, ghost=ghost, stale=stale)


def _unwanted(view: View) -> str:
    """Why a node with data does not join yet; "" when it may.

    A join sets my data aside, which lends nothing to a recovery then (decision 52); and the leader's agent may have
    removed me by a newer list than mine. And a pod that was deleted by force runs on, and is refused by the API server.
    The next one has its name and its peer URL: each would take the other's learner for its own, and start a second etcd
    with that id.
    """
    group = view.group
    if view.disk is None or view.disk.data is Data.ABSENT or view.theirs is None:
        return ""
    if group is None:
        return "the provider has to list me before I join anew"
    leading = (r for r in view.reports.values() if r.member_id == view.theirs.mine.leader)
    if omitting := next((r.name for r in leading if r.listed and view.o.me not in r.listed), ""):
        return f"the provider of {omitting} has to list me before I join anew"
    if not (group.volumes or group.partial) or group.volume in {"", *group.volumes}:
        return ""
    unseen = f"the provider does not confirm my volume {group.volume} ({group.partial or 'it is not listed'})"
    return f"{unseen}, as when a pod was deleted by force and runs on; if this one was not, restart it"
