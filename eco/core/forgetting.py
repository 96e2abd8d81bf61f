"""A majority that has forgotten what it once committed: its disks were set back to images.

All that was ever committed lies on a majority of the disks, and raft rests on that: any majority may elect a leader.
One whose disks were set back would elect one without what another disk still holds. So a node that is about to start
its etcd compares how far the logs go with what anything calls committed (decision 41).
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING

from eco.core.breaches import forgetful
from eco.core.claims import awaited_for, leaderless, missed, or_lost
from eco.core.decision import Lack
from eco.core.model import MEMBER, Holding, Stopped
from eco.core.outsiders import strangers
from eco.core.quorum import majority
from eco.core.seeding import listed
from eco.core.view import LOST

if TYPE_CHECKING:
    from eco.core.decision import Memory
    from eco.core.model import Id, Report, Voter
    from eco.core.policy import Policy
    from eco.core.view import View


def outvoted(view: View, memory: Memory, policy: Policy) -> str:
    """Why I leave it to others to start first: I lack what was committed, and with me those that do may be a majority.

    As long as fewer of them run, nobody leads but who has everything. Disks that were never set back need no such care:
    any majority of them has everything, and raft finds it.
    """
    if view.quorum_seen or view.disk is None:
        return ""
    sets, waited = view.known_sets, leaderless(view, memory)
    others = any(v.member_id != view.my_id for v in sets[-1])  # an empty database names none, nor an only voter's image
    unheard = _unheard(view) if others else _misses_somebody(view)
    if view.registry is None and unheard and waited < policy.gather_patience:
        return "neither the store nor every voter answers yet, and they may know more than my data does"
    mine = [voters for voters in sets if view.my_id in {v.member_id for v in voters}]
    early, committed = waited < policy.ticket_patience, ever_committed(view, memory)
    lacks = any(not _may_start(view, voters, committed, early=early) for voters in mine)
    if not mine:  # I may have been replaced, and my disk be from before that
        lacks = view.logs.get(view.my_id, 0) < committed
    crowded = any(_others_may_run(view, memory, voters, committed) for voters in mine)
    if not (lacks or crowded):
        return ""
    if view.orders:
        return f"entries up to {committed} were committed, and I lack some: who has them leads a recovery"
    patience = policy.unhealthy_member_ttl
    forgot = crowded or view.reverted or any(_most_lack(view, voters, committed) for voters in mine)
    if forgot or (mine and committed > view.committed):  # as in any recovery
        patience = inf if policy.recovery_waits else policy.recovery_patience
    copy_missed = inf if memory.copy_heard is None else view.o.now - memory.copy_heard
    patient = min(missed(view, memory), copy_missed) < patience
    awaited = _awaited(view, committed, patient=patient) or (_off_the_record(view, memory) if patient else "")
    awaited = awaited or forgetful(view)
    return awaited or next((because for voters in mine if (because := _behind(view, voters, committed))), "")


def gathering(view: View, memory: Memory, policy: Policy) -> str:
    """Why I wait a moment where all were off: a disk may have lost its last writes, and only another one can tell.

    So every voter is given the time to answer, and the longest log the first election. An etcd that was never off has
    forgotten nothing, nor has one whose end I have seen.
    """
    cold = isinstance(view.o.process, Stopped) and view.o.process.exit is None
    overdue = leaderless(view, memory) - policy.start_patience
    if view.quorum_seen or not cold or overdue >= policy.first_election:
        return ""
    led = (r for r in view.kin if overdue < 0 and r.serving and r.leader != view.my_id)
    if view.disk is not None and any(r.last_index < view.disk.committed for r in led):
        return "a peer says that it serves, and may lack what my data has: its etcd is asked first"
    if view.grown:
        return ""
    voters = view.known_sets[-1]
    left = [v for v in voters if view.evidence(v) not in LOST]
    if overdue < 0 and _unheard(view).intersection(v.member_id for v in left):
        return "not every voter answers yet, and they may have more than my data does"
    reach = {v: view.logs[v.member_id] for v in left if v.member_id in view.logs}
    if _is_early(view, voters, [v for v in reach if reach[v] < max(reach.values())]):
        return ""
    return "another voter's log goes further than most, and is given the first election"


def _unheard(view: View) -> set[Id]:
    return {v.member_id for v in view.known_sets[-1]} - {view.my_id, *(r.member_id for r in view.reports.values())}


def _misses_somebody(view: View) -> bool:
    """Whether there may be a peer that has not told of its data yet."""
    told = {name for name, report in view.reports.items() if report.holding is not Holding.LATE}
    return view.group is None or not told.issuperset(view.o.peers)


def _most_lack(view: View, voters: tuple[Voter, ...], committed: int) -> bool:
    """Whether a majority tells of logs that lack something: some were set back then, whatever the records say."""
    short = view.short_of(committed)
    return sum(v.member_id in short for v in voters) >= majority(len(voters))


def _others_may_run(view: View, memory: Memory, voters: tuple[Voter, ...], committed: int) -> bool:
    """Whether I am of a majority that lacks something, with those that have told so and tell no more: they may run.
    Beside a voter that runs, and is not known to lack anything, their turn is mine: it needs my vote."""
    runs = {r.member_id for r in view.kin if r.holding is Holding.RUNNING} - view.short_of(committed) - _untold(view)
    if any(v.member_id in runs for v in voters):
        return False
    logs = (s for s in memory.cautions.offered if s.generation == view.generation)
    told = ({s.member_id for s in logs if 0 < s.last_index < committed} - view.logs.keys()) | _untold(view)
    silent = {v.member_id for v in voters if v.member_id in told and view.evidence(v) not in LOST}
    short = view.short_of(committed) | silent
    return bool(silent) and view.my_id in short and sum(v.member_id in short for v in voters) >= majority(len(voters))


def ever_committed(view: View, memory: Memory) -> int:
    """The highest raft index that anything has called committed in this outage: who falls silent takes nothing back."""
    return max(heard_committed(view, memory), view.recalled(memory.cautions.offered))


def heard_committed(view: View, memory: Memory) -> int:
    """That which I have heard myself. No more is remembered: a peer's word that came back to it would never end."""
    generation, index = memory.cautions.committed
    return max(view.committed, index if generation == view.generation else 0)


def copy_heard(view: View, memory: Memory) -> float | None:
    """What to remember as `Memory.copy_heard`. No patience runs beside such a copy: a person can have it recovered
    from, or switch its machine off to put the disk where it belongs."""
    if view.quorum_seen:
        return None
    reach = max((view.logs.get(v.member_id, 0) for v in view.known_sets[-1] if view.evidence(v) not in LOST), default=0)
    more = (r for r in view.kin if view.is_copy(r) and r.last_index > reach)
    return view.o.now if any(r.last_index >= ever_committed(view, memory) for r in more) else memory.copy_heard


def _may_start(view: View, voters: tuple[Voter, ...], committed: int, *, early: bool) -> bool:
    """Whether I lack nothing, or nobody who does was set back; or I am one of the fewer of these voters that lack
    something and may run: who runs already, then who comes first by id; not who is paused, or is not heard of soon.
    Nor who was set back, and is not needed, or hears too few for a quorum: the silent may be images that run.
    """
    reach, peers = view.logs, _peers(view)
    untold = _untold(view)
    runs = {r.member_id for r in peers if r.holding is Holding.RUNNING} | untold
    paused = {r.member_id for r in _paused(view)}
    back = _spare(view, voters, runs, paused)
    if view.my_id in back:
        return False
    left = [v for v in voters if view.evidence(v) not in LOST]
    apart = view.my_id in view.reverted and sum(v.member_id in reach for v in left) < majority(len(voters))
    heard = [v for v in left if v.member_id in reach.keys() | untold or early or apart]
    lacking = [v for v in heard if reach.get(v.member_id, 0) < committed and v.member_id not in paused | (back - runs)]
    known = any(view.reached(v.member_id, view.generation) for v in voters)
    most = sum(v.member_id not in view.grown for v in lacking) >= majority(len(voters))  # of intact disks never
    if known and not most and not (view.reverted | untold).intersection(v.member_id for v in lacking):
        return True
    return _is_early(view, voters, lacking)


def _untold(view: View) -> set[Id]:
    """Those whose etcd was running when their agent began, on a log that lacked something and cannot be read."""
    return {r.member_id for r in view.kin if r.holding is Holding.RUNNING and not r.last_index and r.set_back}


def _spare(view: View, voters: tuple[Voter, ...], runs: set[Id], paused: set[Id]) -> frozenset[Id]:
    """Those that were set back, but for as many as the others need for a majority. What they have forgotten may lie on
    one of the others alone, and an etcd that runs does not tell where its log ends: so each of those has to vote."""
    left = [v for v in voters if view.evidence(v) not in LOST]
    others = [v for v in left if v.member_id not in view.reverted]
    able = [v for v in left if v.member_id in view.reverted - paused]
    in_turn = sorted(able, key=lambda v: (v.member_id not in runs, v.name))
    needed = in_turn[: max(majority(len(voters)) - len(others), 0)]
    return view.reverted - {v.member_id for v in needed} if others else frozenset()


def _is_early(view: View, voters: tuple[Voter, ...], lacking: list[Voter]) -> bool:
    """Whether I am none of those that lack something, or one of the first of them: fewer than elect a leader.

    Who runs comes first, and who was set back last: a peer that has not heard of a loss yet leaves those out, and may
    be starting this moment. Ids decide the rest: without store and provider a log's voters have no names.

    Where two sets may be in force, they have to choose the same: an odd one prefers who is in
    both, and an even one, which may have room for one more than the odd one beside it, who is only in this.
    """
    runs = {r.member_id for r in _peers(view) if r.holding is Holding.RUNNING} | _untold(view)
    both, even = set.intersection(*({v.member_id for v in each} for each in view.known_sets)), len(voters) % 2 == 0

    def rank(v: Voter) -> tuple[bool, bool, bool, str]:
        return v.member_id not in runs, v.member_id in view.reverted, (v.member_id in both) is even, v.member_id

    ids = [v.member_id for v in sorted(lacking, key=rank)]
    return view.my_id in ids[: majority(len(voters)) - 1] or view.my_id not in ids


def _behind(view: View, voters: tuple[Voter, ...], committed: int) -> str:
    """Nobody has everything who could lead or is awaited any more: then whoever has most of it leads."""
    here = [v for v in voters if v.member_id in view.logs and view.evidence(v) not in LOST]
    reach = {v.name: view.logs[v.member_id] for v in here}
    most = max(reach, key=lambda name: (reach[name], name), default="")
    paused = {r.member_id: r.name for r in _paused(view)}
    lacking = [v for v in here if reach[v.name] < reach[most] and v.member_id not in paused]
    if _is_early(view, voters, lacking):
        return ""
    leads = "is paused: run `eco resume` there" if most in paused.values() else "leads first"
    return f"entries up to {committed} were committed, and nobody has them: {most} has most of them, and {leads}"


def _awaited(view: View, committed: int, *, patient: bool) -> str:
    """Who has what I lack, or may have it: whoever is here with it and can lead is awaited for ever, who is silent only
    with some patience."""
    lacks, voters = f"entries up to {committed} were committed, and I lack some", view.known_sets[-1]
    everyone = {v.member_id: v for each in view.known_sets for v in each}.values()
    silent = sorted(v.name for v in everyone if v.member_id not in view.logs and view.evidence(v) not in LOST)
    whole = [r for r in _peers(view) if r.last_index >= committed]
    holders = sorted((r.paused, r.name) for r in whole if not view.is_copy(r))
    able = [v for v in voters if v.member_id in view.logs and v.member_id not in view.reverted | {view.my_id}]
    if holders and (not silent or sum(view.evidence(v) not in LOST for v in able) >= majority(len(voters))):
        is_paused, name = holders[0]
        idle = sorted(r.name for r in _paused(view))
        leads = f"leads first; if it lacks a vote, run `eco resume` on {listed(idle)}" if idle else "leads first"
        return f"{lacks}: {name} has them, and {'is paused: run `eco resume` there' if is_paused else leads}"
    if whole and not silent:
        way_out = "if that has gone its own way, stop eco there and move the data directory away; else ask eco recover"
        return f"{lacks}: only {min(r.name for r in whole)} has them, in a copy of another node's disk; {way_out}"
    silent = silent or sorted(strangers(view))  # a voter's volume may have gone to another machine
    if not silent or not patient:
        return ""
    unheard = [name for name in silent if name not in view.reports]
    way_out = or_lost(unheard[0], among=len(silent)) if unheard else "or go on without: eco recover"
    resume = "".join(f"; or run `eco resume` on {name}, which has them" for is_paused, name in holders if is_paused)
    return f"{lacks}: awaiting {listed(silent)}, who may have them{resume}; {way_out}"


def _off_the_record(view: View, memory: Memory) -> str:
    """A learner that has told of more than any log here holds, and is silent."""
    reach = max(view.logs.values(), default=0)
    told = view.told_of(memory.cautions.offered)
    ours = (s for s in told if s.generation == view.generation and s.place == MEMBER)
    return awaited_for(view, [s for s in ours if s.last_index > reach])


def lack(view: View, memory: Memory) -> Lack:
    """What to remember as `Memory.lack`. How far my log goes is known while its etcd does not run; what was committed
    is asked then, too, as it goes on. It is made good once a quorum serves, where few lacked it or a holder leads."""
    disk, known = view.disk, memory.lack
    if view.quorum_seen and view.cluster is not None:
        return known if known.most and view.cluster.mine.leader not in known.holders else Lack()
    if disk is None:
        return known
    if isinstance(view.o.process, Stopped):
        committed = view.beaten(view.generation)
        index = committed if disk.last_index < committed else 0
        # A holder that leads adds entries, and its sign of life may tell of them before its report does.
        same = known.generation == view.generation and 0 < known.index <= index
        known = Lack(view.generation, index, holders=known.holders if same else frozenset())
    peers = _peers(view)
    read = [r for r in peers if r.holding is Holding.HOLDING or r.committed]  # by its agent, before its etcd ran
    short = {view.my_id, *(r.member_id for r in read if r.last_index < known.index and not view.is_copy(r))}
    voters = view.known_sets[-1]
    most = known.most or (bool(voters) and sum(v.member_id in short for v in voters) >= majority(len(voters)))
    holders = known.holders | {r.member_id for r in read if r.last_index >= known.index > 0 and not view.is_copy(r)}
    return Lack(known.generation, known.index, most and all(r.last_index < known.index for r in peers), holders)


def _peers(view: View) -> list[Report]:
    """Those that tell how far their logs of my generation go."""
    return [r for r in view.kin if r.last_index]


def _paused(view: View) -> list[Report]:
    """Those of them whose etcd is off, and stays so until a person says otherwise."""
    return [r for r in _peers(view) if r.paused and r.holding is not Holding.RUNNING and not view.is_copy(r)]
