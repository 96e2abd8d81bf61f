"""Leaving and stopping without a gap (docs/design.md 8.6): stops are serialised, leadership goes first.

The leader's agent lets one node stop at a time by naming it in its own report (`ticket`), be it for good or for new
settings (`renewal`). When all are stopping, the followers go first and the leader's node last. Everything is bounded: a
supervisor that asked for a stop gets one.

**The final snapshot** is taken by the last agent whose etcd runs, and by whoever stops where no quorum is left, of the
database that its etcd leaves behind. Why that holds every acknowledged write: etcd acknowledges what the answering
member has applied. The leader has committed whatever any member has applied; it stops last, when it has
applied all it committed, and an etcd that stops in order writes all that is applied to its database. From then
on nothing can be acknowledged, as nothing runs: a snapshot that the running etcd streams could not promise
that for a cluster of one. Where no quorum was left before, the last one's log may hold more that was acknowledged: it
is saved whole. A node that is wrong about being the last (the others are behind a partition) adds a snapshot that ranks
below theirs, by its last entry's term and index.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.core import renewal
from eco.core.adrift import unmoored
from eco.core.membership import look_after, successor
from eco.core.model import Data, Exit, Holding, Presence, Report, Running
from eco.core.quorum import has_quorum
from eco.core.seeding import listed
from eco.core.sight import Known, Unknown
from eco.core.situation import dormant, unstartable
from eco.core.steps import Hold, MoveLeader, Start, Step, Stop

if TYPE_CHECKING:
    from collections.abc import Collection

    from eco.core.decision import Memory
    from eco.core.model import Id, Stopped
    from eco.core.policy import Policy
    from eco.core.view import View


def stop(view: View, memory: Memory, policy: Policy) -> Step:
    """The next step of a node that was told to stop."""
    return _with_final(_stop(view, memory, policy), view, policy)


def _stop(view: View, memory: Memory, policy: Policy) -> Step:
    if not isinstance(view.o.process, Running):
        return Stop("told to stop; etcd does not run", then_exit=True)
    waited = _waited(view)
    if saving := _saving(view, memory, policy, waited):
        return saving
    if not view.serving:
        return _unserving(view, memory, policy)
    if waited >= policy.stop_patience:
        return Stop(f"told to stop {waited:.0f} s ago; waiting no longer for a turn", then_exit=True)
    return _as_leader(view, memory, policy) if view.leading else _as_follower(view, waited, policy)


def _saving(view: View, memory: Memory, policy: Policy, waited: float) -> Hold | None:
    if memory.unsaved and unmoored(view) and waited < policy.stop_patience + policy.final_patience:
        return Hold("told to stop, but my data is in open files alone, which end with etcd: a snapshot comes first")
    return None


def _waited(view: View) -> float:
    since = view.o.intent.stopping_since
    return view.o.now - since if since is not None else 0.0


def _with_final(step: Step, view: View, policy: Policy) -> Step:
    ends = isinstance(step, Stop) and step.then_exit
    return replace(step, final=True) if ends and owes_final(view, policy) else step


def owes_final(view: View, policy: Policy) -> bool:
    """Where snapshots are taken at all, a final one is taken by the last one to stop, by a survivor of a lost quorum,
    and by whoever loses the disk."""
    final = _is_last(view, policy) or ((view.pledged or dismissed(view)) and _holds(view))
    return final and policy.final_patience > 0


def owes_final_in_a_hurry(view: View, policy: Policy) -> bool:
    """Who is told twice to stop cannot count on others that are stopping: they may be told so, too."""
    others = _others_running(view)
    all_stop = bool(others) and set(others) <= _stopping(view)
    return owes_final(view, replace(policy, stop_patience=0.0) if all_stop else policy)


def beyond_final(view: View, memory: Memory) -> str:
    """The clause that says what the final snapshot of a lost quorum's survivor may lack; "" after a stop in order."""
    pledge = view.disk.stamp.pledge if view.disk is not None and view.pledged else None
    lost = {v.name for voters in view.known_sets for v in voters if pledge is not None and v.member_id in pledge.lost}
    names = sorted(lost or _vanished(view, memory))
    return f"the quorum was lost before, and what only {listed(names)} held is not in it" if names else ""


def _vanished(view: View, memory: Memory) -> set[str]:
    """The voters that have not stopped in order, where they are enough to have acknowledged something without me."""
    names: set[str] = set()
    for voters in () if view.quorum_seen else view.known_sets:
        others = [v for v in voters if v.member_id not in {view.my_id, *memory.accounted}]
        if has_quorum(voters, others):
            names |= {v.name for v in others}
    return names


def _is_last(view: View, policy: Policy) -> bool:
    """Whether nothing can be acknowledged once I have stopped, and no other agent is there to save what was. Without a
    quorum every one of the last does: none can tell who of them has the most. So does who hears no agent: all may be
    stopping. And so do all that stop side by side, because their turns took too long: etcd waits seconds for clients
    that watch. Who runs and does not serve is no heir: behind a partition it lacks the last writes. Nor is who lacks
    the store while I have it, or stops without it: I may have it again in time."""
    everyone = {v.member_id for voters in view.voter_sets for v in voters}
    if not _holds(view) or (everyone and view.my_id not in everyone):
        return False
    heirs = {name for name in _others_running(view) if name in view.reports and view.reports[name].serving}
    stored = view.registry is not None
    heirs -= {name for name, r in view.reports.items() if (stored or r.stopping) and (r.unable or r.save_fails)}
    if _waited(view) >= policy.stop_patience and heirs <= _stopping(view):
        return True
    return not view.quorum_seen or not (heirs or (view.reports and affordable(view, view.o.me)))


def dismissed(view: View) -> bool:
    """The provider takes this instance away, and wants none in its place: all are to stop, for good. Who has
    begun to lets its instance end, whatever the provider says by then."""
    empty = view.group is not None and view.group.desired == 0 and view.presence(view.o.me) is Presence.LEAVING
    return empty or view.o.intent.dismissed


def _holds(view: View) -> bool:
    return view.disk is not None and view.disk.data is Data.PRESENT and not (view.removed or view.forced)


def _others_running(view: View) -> list[str]:
    """The other voters whose etcd is seen to run, by their agents or by themselves."""
    answering = (
        {i for i, status in view.cluster.statuses.items() if isinstance(status, Known)} if view.cluster else set()
    )
    others = [m for m in view.voters if m.id != view.my_id]
    return sorted(view.name_of(m) for m in others if m.id in answering or _runs(view.reports.get(view.name_of(m))))


def _unserving(view: View, memory: Memory, policy: Policy) -> Step:
    """My etcd serves no linearizable read at this look. In an election that passes, and then a
    quorum may need me; it does not when I am no voter, or when all the others have stopped."""
    learner = view.my_member is not None and view.my_member.is_learner
    if learner or view.removed:
        return Stop("told to stop; nobody needs this node", then_exit=True)
    if view.voters and everyone_stops(view, memory, policy):
        unfinished = _unfinished(view, memory) if _waited(view) < policy.stop_patience else ""
        return Hold(unfinished) if unfinished else Stop("told to stop; nobody needs this node", then_exit=True)
    unserved = view.o.now - memory.unserved_since if memory.unserved_since is not None else 0.0
    if unserved < policy.ticket_patience:
        return Hold("told to stop; my etcd serves no read at this look, but may be needed for an election")
    return Stop(f"told to stop; this node has served nobody for {unserved:.0f} s", then_exit=True)


def _unfinished(view: View, memory: Memory) -> str:
    """What the node that led waits for, once the others have had their turn to stop, so that nothing is lost."""
    if not memory.let_go or view.mine is None:
        return ""
    if running := _others_running(view):
        return f"all are stopping: the leader goes last, after {listed(running)}"
    applied, committed = view.mine.mine.applied_index, view.mine.mine.raft_index
    return f"all others have stopped; entries up to {committed} are being applied" if applied < committed else ""


def _as_leader(view: View, memory: Memory, policy: Policy) -> Step:
    others = [m for m in view.voters if view.mine is None or m.id != view.mine.mine.member_id]
    if not others:
        return Stop("told to stop; I am the only voter", then_exit=True)
    if everyone_stops(view, memory, policy):
        running = [name for name in _voting_names(view) if name != view.o.me and _runs(view.reports.get(name))]
        if running:
            return Hold(f"all are stopping: the leader goes last, after {listed(running)}")
        if policy.final_patience:
            return Hold("all others have stopped; awaiting that no write can be acknowledged any more")
        return Stop("all others have stopped", then_exit=True)
    if memory.ticket != view.o.me:
        return Hold(f"{memory.ticket} is stopping: one at a time" if memory.ticket else _unaffordable(view))
    heir = successor(view)
    if heir is None:
        return Hold("told to stop, but nobody can take over leadership yet")
    return MoveLeader(heir.id, view.name_of(heir), "told to stop: hand leadership over first")


def _as_follower(view: View, waited: float, policy: Policy) -> Step:
    report = view.leaders_report
    if report is not None and report.ticket == view.o.me:
        return Stop(f"told to stop, and {report.name} let me go", then_exit=True)
    if report is None and waited >= policy.ticket_patience:
        ahead = [n for n, r in view.reports.items() if r.stopping and n < view.o.me and _runs(r)]
        if not ahead and affordable(view, view.o.me):
            return Stop("told to stop; the leader's agent is silent, and quorum survives without me", then_exit=True)
    if report is not None and report.ticket:
        return Hold(f"told to stop; {report.ticket} goes first")
    return Hold(f"told to stop; awaiting my turn from {report.name if report else 'the leader, whose agent is silent'}")


def ticket(view: View, memory: Memory, policy: Policy) -> str:
    """Whom the leader's agent lets stop now, or start its etcd anew; "" for nobody. A ticket lasts until its holder's
    etcd is seen stopped, or its holder does not want that any more."""
    if not view.leading:
        return ""
    if memory.ticket in renewal.asking(view, memory):
        return memory.ticket
    wanting = sorted(_stopping(view))
    followers = [name for name in wanting if name != view.o.me and _runs(view.reports.get(name))]
    everyone = everyone_stops(view, memory, policy)
    if memory.ticket in followers or (memory.ticket == view.o.me in wanting and not everyone):
        return memory.ticket
    if everyone:
        return next(iter(followers), view.o.me)
    for name in (*followers, *(name for name in wanting if name == view.o.me)):
        if affordable(view, name):
            return name
    return "" if wanting else renewal.turn(view, memory, policy)


def affordable(view: View, name: str, away: Collection[Id] = ()) -> bool:
    """Whether the voters keep quorum when this instance's member stops now, and those that are `away` with it."""
    up = {m.id for m in view.voters if m.id in view.healthy and view.name_of(m) != name and m.id not in away}
    return has_quorum([m.id for m in view.voters], up)


def let_go(view: View, memory: Memory, ticket: str) -> frozenset[str]:
    """Whose turn it was. One that runs and does not want to stop has come back. It is kept when the
    last ones that stop lose their leader over it."""
    if not view.leading:
        return memory.let_go if view.o.intent.stopping_since is not None else frozenset()
    back = {name for name, report in view.reports.items() if _runs(report) and not report.stopping}
    return frozenset((memory.let_go | ({ticket} & _stopping(view))) - back - {view.o.me})


def everyone_stops(view: View, memory: Memory, policy: Policy) -> bool:
    """Every voter has been told to stop, or has long been silent: no quorum is left to protect. One
    that gives no answer just now, or whose etcd is just being started again, may be well."""
    told = _stopping(view) | (memory.let_go - {*_others_running(view)})
    silent = {m.id for m in view.voters if memory.silence(m.id, view.o.now) >= policy.leaderless}
    return all(view.name_of(m) in told or m.id in silent for m in view.voters)


def _stopping(view: View) -> set[str]:
    told = {name for name, report in view.reports.items() if report.stopping}
    return told | ({view.o.me} if view.o.intent.stopping_since is not None else set())


def _voting_names(view: View) -> list[str]:
    return sorted(view.name_of(m) for m in view.voters)


def _runs(report: Report | None) -> bool:
    return report is not None and report.holding is Holding.RUNNING


def _unaffordable(view: View) -> str:
    down = [view.name_of(m) for m in view.voters if m.id not in view.healthy]
    missing = f" while {listed(down)} is down" if down else ""
    return f"told to stop, but without me there is no quorum{missing}; waiting for it"


def leave(view: View, memory: Memory, policy: Policy) -> Step:
    """The next step of a node that leaves the cluster: it waits to be removed, and hands
    leadership over first; the leader's agent does the removing. Where all stop, nobody is left to do it."""
    if view.o.intent.stopping_since is not None and everyone_stops(view, memory, policy):
        return stop(view, memory, policy)
    return _with_final(_leave(view, memory, policy), view, policy)


def _leave(view: View, memory: Memory, policy: Policy) -> Step:
    orders = [at for at in (view.o.intent.leaving_since, view.o.intent.stopping_since) if at is not None]
    asked = min(orders, default=None)
    final = asked is not None
    if not isinstance(view.o.process, Running):
        return _left(view, memory, policy, view.o.process, final=final)
    waited = view.o.now - asked if asked is not None else 0.0
    if final and waited >= policy.leave_patience and not detained(view):
        stays = f"; {why}: my member stays on etcd's list" if (why := unremovable(view)) else ""
        because = f"asked to leave {waited:.0f} s ago; waiting no longer to be removed{stays}"
        return _saving(view, memory, policy, waited) or Stop(because, then_exit=True)
    if view.leading:
        heir = successor(view)
        if heir is not None:
            return MoveLeader(heir.id, view.name_of(heir), "I am leaving: hand leadership over first")
        return look_after(view, memory, policy) or Hold("I am leaving, but nobody can take over leadership")
    if view.removed:
        return Stop("I have been removed from the cluster", then_exit=final)
    return Hold(f"leaving: {_awaited(view)}")


def _awaited(view: View) -> str:
    stuck = f"; {why}" if (why := unremovable(view)) else ""
    asked = view.o.intent.leaving_since is not None and indispensable(view)
    needed = "; without me there is no quorum until then (to stay, restart eco)" if asked else ""
    when = "" if view.quorum_seen else ", once a quorum serves"
    return f"awaiting my removal by the leader's agent{when}{stuck}{needed}"


def unremovable(view: View) -> str:
    """Why my member would not be removed now, as far as I can tell: a change of voters begins with its roster."""
    registry = view.o.registry
    if not isinstance(registry, Unknown) or view.my_id not in {m.id for m in view.voters}:
        return ""
    return f"no voter is removed while the store cannot be asked ({registry.because})"


def detained(view: View) -> bool:
    """Whether a node that was asked to leave stays until it is removed. Not where a supervisor waits for its end; nor
    where it lacks its volume, and so cannot tell the cluster that serves which member is to go."""
    nameless = view.quorum_seen and view.holding is Holding.LATE and not view.my_id
    return view.o.intent.stopping_since is None and not nameless and (_missed(view) or unremovable(view) != "")


def _missed(view: View) -> bool:
    """Whether who stays counts on me as a voter, be it for their quorum, or for my word that I have no data.

    Where no etcd tells who votes, and none serves, the records do; without them I may be a voter. A generation that has
    had no voter but me awaits all who are desired.
    """
    recorded = () if view.quorum_seen else (v.name for voters in view.voter_sets for v in voters)
    voters = set(_voting_names(view) or recorded)
    votes = view.o.me in voters or (not voters and view.registry is None)
    leavers = {view.o.me, *(name for name, r in view.reports.items() if r.leaving)}
    placed = [name for name in leavers if view.presence(name) is not Presence.LEAVING]
    coming = len(view.recorded) <= 1 and (view.group is None or view.group.desired > len(placed))
    staying = coming or not {*voters, *view.reports} <= leavers
    return staying and votes


def indispensable(view: View) -> bool:
    """Whether those for whom I am `detained` would have no quorum without me."""
    return detained(view) and _missed(view) and not affordable(view, view.o.me)


def _left(view: View, memory: Memory, policy: Policy, process: Stopped, *, final: bool) -> Step:
    why = dormant(view, memory, policy)
    belongs = not (process.exit is Exit.REMOVED or memory.cautions.rival)
    needed = belongs and detained(view)
    if final and not needed:
        return Stop("asked to leave; etcd has stopped", then_exit=True)
    if view.o.upkeep.rewriting:
        return Hold("my database is being rewritten: etcd is started after that, so that it can be removed in order")
    if view.o.intent.paused:
        return Hold("leaving, and paused for maintenance: etcd is left alone")
    if why and belongs and process.not_before <= view.o.now:
        if doubt := unstartable(view, memory, policy):
            return Hold(doubt)
        return Start(f"{why}; it is started once more, so that it can be removed in order")
    if final:
        return Hold(f"asked to leave, and etcd does not run: {_awaited(view)}")
    if belongs and _missed(view):
        return Hold(f"the provider is taking this node away, and its etcd does not run: {_awaited(view)}")
    return Hold("this node is not part of the cluster, and the provider is taking it away")
