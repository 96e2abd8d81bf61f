"""What is carried from one tick to the next: since when something has been so, and the cautions.

Memory only ever delays an act. A fact that cannot be seen at this look resets its clock, so an
agent that was restarted, or woke from a long pause, starts every patience anew.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.core import apart, forgetting, setback
from eco.core.cautions import cautioned
from eco.core.claims import RELAPSES
from eco.core.model import Running
from eco.core.news import aloof
from eco.core.quorum import has_quorum
from eco.core.sight import Known
from eco.core.upkeep import is_slow
from eco.core.view import Evidence

if TYPE_CHECKING:
    from eco.core.decision import Memory
    from eco.core.model import Id, Member
    from eco.core.policy import Policy
    from eco.core.view import View


PAUSE = 90.0
"""Seconds between two looks after which nothing was watched: the agent stood still, or all of its machine. In quiet an
agent looks every half a minute, and a step may take as long."""

MOST_STARTS = 8
"""Of those in vain that are counted."""


def remember(view: View, memory: Memory, policy: Policy) -> Memory:
    """The memory as of this look."""
    memory = _awake(memory, view.o.now)
    idle = isinstance(view.o.process, Running) and not view.serving and view.theirs is not None and not _learning(view)
    alive = _alive(view, memory, policy)
    idle_since = _since(memory.idle_since, view.o.now, so=idle)
    joined = _joined(view, memory)
    asked = view.o.now if view.registry is not None else memory.asked
    setup = view.o.setup.value if view.outdated and isinstance(view.o.setup, Known) else None
    return replace(
        memory,
        looked=view.o.now,
        silent=_silent(view, memory, policy),
        learners=_learners(view, memory, policy),
        # What is sent much, or catches up, takes part as soon as it can: stopped, it would begin again.
        idle_since=view.o.now if idle and view.progress > memory.reached else idle_since,
        reached=view.progress,
        starts=_starts(view, memory),
        unserved_since=_since(
            memory.unserved_since, view.o.now, so=isinstance(view.o.process, Running) and not view.serving
        ),
        leaderless_since=_since(memory.leaderless_since, view.o.now, so=not (view.quorum_seen or view.shut_out)),
        unwatched=_unwatched(view, memory),
        mute_since=_since(memory.mute_since, view.o.now, so=_is_mute(view)),
        watched_since=view.o.now if _has_moved(memory.alive, alive) else _watched_since(view, memory),
        heard=_heard(view, memory),
        copy_heard=forgetting.copy_heard(view, memory),
        asked=asked,
        witnessed=(memory.witnessed or view.quorum_seen) and not _passed_by(view, asked),
        generations=_generations(view, memory),
        cautions=cautioned(view, memory, policy),
        leader_agent_silent_since=_since(
            memory.leader_agent_silent_since, view.o.now, so=view.serving and not _leader_agent_lives(view)
        ),
        judge_since=_since(memory.judge_since, view.o.now, so=setback.judge(view) is not None),
        led_since=_since(memory.led_since, view.o.now, so=view.leading),
        slow_since=_since(memory.slow_since, view.o.now, so=is_slow(view, policy)),
        adrift_since=_since(memory.adrift_since, view.o.now, so=view.adrift),
        apart_since=_since(memory.apart_since, view.o.now, so=view.elsewhere != ()),
        marks=apart.marks(view, memory),
        aloof=_aloof(view, memory),
        joined=joined,
        joins=0 if view.serving else memory.joins + (joined != memory.joined),
        setup=setup,
        setup_since=memory.setup_since if setup == memory.setup else view.o.now,
        lack=forgetting.lack(view, memory),
        alive=alive,
        alive_moved=view.o.now if _has_moved(memory.alive, alive) else memory.alive_moved,
        alive_after=memory.asked if _has_risen(memory.alive, alive) else memory.alive_after,
        accounted=_accounted(view, memory),
    )


def _awake(memory: Memory, now: float) -> Memory:
    """What still counts after the time since the last look: no patience that went by unwatched."""
    if memory.looked is None or now - memory.looked <= PAUSE:
        return memory
    return replace(
        memory,
        silent={},
        learners={},
        idle_since=None,
        unserved_since=None,
        leaderless_since=None,
        witnessed=False,
        leader_agent_silent_since=None,
        aloof=None,
        judge_since=None,
        led_since=None,
        slow_since=None,
        apart_since=None,
        marks={},
        setup=None,
        alive=memory.alive and (memory.alive[0], now),
    )


def _accounted(view: View, memory: Memory) -> frozenset[Id]:
    """A quorum that ends between the read and the question who is well was not down when it served."""
    voters = frozenset(m.id for m in view.voters)
    down = voters - view.healthy if view.quorum_seen and has_quorum(voters, view.healthy) else memory.accounted
    return down | {r.member_id for r in view.reports.values() if r.stopping}


def _passed_by(view: View, asked: float | None) -> bool:
    """Whether others may have gone on without me: the registry says so, or could not be asked for a while."""
    superseded = view.charter is not None and 0 < view.generation < view.charter.number
    return superseded or asked is None or view.o.now - asked > PAUSE


def _generations(view: View, memory: Memory) -> tuple[tuple[int, float], ...]:
    if view.charter is None or view.charter.number in dict(memory.generations):
        return memory.generations
    return (*memory.generations, (view.charter.number, view.o.now))[-RELAPSES:]


def _since(earlier: float | None, now: float, *, so: bool) -> float | None:
    if not so:
        return None
    return now if earlier is None else earlier


def _starts(view: View, memory: Memory) -> tuple[float, ...]:
    """Opening a large database shows no progress at all where its memory is not known, or has been larger."""
    process = view.o.process
    if view.serving or not isinstance(process, Running):
        return () if view.serving else memory.starts
    return memory.starts if process.since in memory.starts else (*memory.starts, process.since)[-MOST_STARTS:]


def _aloof(view: View, memory: Memory) -> tuple[str, float] | None:
    name = aloof(view)
    if memory.aloof is not None and memory.aloof[0] == name:
        return memory.aloof
    return (name, view.o.now) if name else None


def _joined(view: View, memory: Memory) -> tuple[Id, float] | None:
    join = view.disk.stamp.join if view.disk is not None else None
    if join is None or (memory.joined is not None and memory.joined[0] == join.member_id):
        return memory.joined
    return join.member_id, view.o.now


def _silent(view: View, memory: Memory, policy: Policy) -> dict[Id, float]:
    """A silence that its agent accounts for does not grow long: etcd needs time to start after it."""
    if not view.serving:
        return {}
    silent = [m.id for m in view.voters if m.id not in view.healthy]
    silent += [m.id for m in view.learners if view.name_of(m) not in {view.o.me, *view.reports}]
    since = {member: memory.silent.get(member, view.o.now) for member in silent}
    excused = {r.member_id for r in view.reports.values() if r.paused or r.rewriting} & since.keys()
    return since | {member: max(since[member], view.o.now - 2 * policy.leaderless) for member in excused}


def _unwatched(view: View, memory: Memory) -> float:
    if view.quorum_seen or memory.leaderless_since is None or memory.looked is None:
        return 0.0
    return memory.unwatched + (view.o.now - memory.looked if _is_mute(view) else 0.0)


def _watched_since(view: View, memory: Memory) -> float:
    """The watch stands still while the sign of life tells nothing, so that a store that often fails is watched, too.
    It begins anew where that has lasted: somebody may have come to serve meanwhile."""
    now, since = view.o.now, memory.watched_since
    if since is None or memory.leaderless_since is None or memory.looked is None:
        return now
    if memory.mute_since is not None and now - memory.mute_since > PAUSE:
        return now
    return since + (now - memory.looked if _is_mute(view) else 0.0)


def _is_mute(view: View) -> bool:
    """Whether the sign of life tells nothing: it cannot be read, or the store takes no writes."""
    return view.registry is None or view.o.upkeep.unwritable != ""


def _heard(view: View, memory: Memory) -> dict[Id, float]:
    if view.quorum_seen:
        return {}
    known = (v.member_id for voters in view.voter_sets for v in voters if view.evidence(v) is not Evidence.UNKNOWN)
    return {**memory.heard, **dict.fromkeys(known, view.o.now)}


def _learners(view: View, memory: Memory, policy: Policy) -> dict[Id, tuple[int, float]]:
    if view.mine is None or not view.serving:
        return {}
    index = view.mine.mine.raft_index - policy.learner_lag
    return {m.id: _progress(view, m, memory.learners.get(m.id), index) for m in view.learners}


def _progress(view: View, learner: Member, earlier: tuple[int, float] | None, enough: int) -> tuple[int, float]:
    """A learner that has caught up has nowhere to go: it stands still without fault."""
    status = view.mine.statuses.get(learner.id) if view.mine else None
    report = view.reports.get(view.name_of(learner))
    reached = max(
        status.value.applied_index if isinstance(status, Known) else 0,
        report.progress if report is not None and report.member_id == learner.id else 0,
    )
    close = isinstance(status, Known) and status.value.applied_index >= enough
    return earlier if earlier is not None and reached <= earlier[0] and not close else (reached, view.o.now)


def _learning(view: View) -> bool:
    return view.my_member is not None and view.my_member.is_learner


def _leader_agent_lives(view: View) -> bool:
    if view.leading or view.mine is None:
        return True
    leader = next((m for m in view.voters if m.id == view.mine.mine.leader), None)
    return leader is None or view.name_of(leader) in view.reports


def _has_moved(before: tuple[int, float] | None, alive: tuple[int, float] | None) -> bool:
    return before is not None and alive is not None and before[0] != alive[0]


def _has_risen(before: tuple[int, float] | None, alive: tuple[int, float] | None) -> bool:
    """A counter that falls tells of a store that was emptied or set back, and of no leader."""
    return before is not None and alive is not None and before[0] < alive[0]


def _alive(view: View, memory: Memory, policy: Policy) -> tuple[int, float] | None:
    """The counter, and since when it stands still with no quorum in sight. Time in which the registry could not be
    asked, or written, counts against that, however long the watch was before: who serves may not have been able to beat
    either. One that has lost its charters tells nothing, but to an order."""
    now, alive = view.o.now, memory.alive
    registry = None if memory.cautions.stored and view.charter is None and not view.orders else view.registry
    if registry is not None and (alive is None or alive[0] != registry.alive.counter):
        return registry.alive.counter, now
    if alive is None or memory.looked is None:
        return alive
    counter, since = alive
    if view.quorum_seen:
        return counter, now
    if registry is None or _is_mute(view):
        since = max(since, memory.looked - policy.alive_watch) + 2 * (now - memory.looked)
    return counter, min(now, since)
