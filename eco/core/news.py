"""What a provider hears of the cluster.

It may hold an instance back until its node has come or left, be asked later what became of those that the records
name, and replace one that is beyond repair. What it makes of the news is its own; nothing here waits for it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.core.decision import CHARTER
from eco.core.model import Data, Holding, News, Presence, Standing, Stopped
from eco.core.outsiders import last_learners, off_their_volumes

if TYPE_CHECKING:
    from eco.core.decision import Memory
    from eco.core.model import Voter
    from eco.core.view import View

BEYOND_REPAIR = 900.0
"""Seconds for which an instance takes no part, alone and with nobody at work on it, until that is news."""


def news(view: View, memory: Memory) -> News:
    """What is to be told after this look."""
    name, since = memory.aloof or ("", view.o.now)
    broken = name if view.o.now - since >= BEYOND_REPAIR else ""
    return News(_standing(view, memory), _recorded(view, memory), broken)


def aloof(view: View) -> str:
    """The one listed instance that takes no part while all others do, as the leader's agent sees it; else "".

    With two of them, or without the registry, in which every change of members is written first, it is the cluster
    that has a problem, and no instance is to blame. One that learns, waits to join, or was told to rest is no case
    for anybody.
    """
    if not view.leading or view.group is None or view.registry is None or view.learners:
        return ""
    serving = {view.name_of(member) for member in view.voters if member.id in view.healthy}
    others = [i for i in view.group.instances if i.name not in serving]
    if len(others) != 1 or others[0].presence is not Presence.PRESENT or len(serving) < view.group.desired - 1:
        return ""
    report = view.reports.get(others[0].name)
    excused = report is not None and (report.paused or report.stopping or report.leaving or report.waiting)
    return "" if excused else others[0].name


def _standing(view: View, memory: Memory) -> Standing:
    leaves = view.presence(view.o.me) is Presence.LEAVING and isinstance(view.o.process, Stopped)
    if leaves and _is_spare(view, memory):
        return Standing.LEFT
    return Standing.VOTER if view.serving else Standing.UNDER_WAY


def _is_spare(view: View, memory: Memory) -> bool:
    return (
        view.removed
        or _outlived(view)
        or _no_member(view)
        or (_never_held(view, memory) and not _forgotten(view, memory))
    )


def _outlived(view: View) -> bool:
    """A newer generation serves than the one that I hold data of."""
    return view.quorum_seen and view.charter is not None and 0 < view.generation < view.charter.number


def _no_member(view: View) -> bool:
    """No data tells which member I was, and the cluster that serves has none of my instance. There is no data, the disk
    cannot be read, or it is that of another node, whose member the cluster has no more either."""
    theirs, disk = view.theirs, view.disk
    if theirs is None or not view.quorum_seen or view.o.me in map(view.name_of, theirs.members):
        return False
    if disk is None or disk.data is Data.ABSENT:
        return True
    ours = view.guest != "" and disk.cluster_id == theirs.mine.cluster_id
    return ours and disk.member_id not in {member.id for member in theirs.members}


def _never_held(view: View, memory: Memory) -> bool:
    """Nothing lies on this node's disk, and nothing is awaited there: it has not begun, or has not got further than to
    be let in. A voter on record is about to begin, or is the witness of its own loss; the volume of a former one, or
    of a learner, may be late."""
    disk = view.disk
    votes = any(voter.name == view.o.me for voters in view.voter_sets for voter in voters)
    if disk is None or disk.data is not Data.ABSENT or disk.aside or votes:
        return False
    if view.o.me in off_their_volumes(view, (*view.former, *last_learners(view, memory.cautions.last_learners))):
        return False
    return view.holding is Holding.EMPTY or (disk.stamp.join is not None and not disk.stamp.started)


def _forgotten(view: View, memory: Memory) -> bool:
    """The store has had a charter and shows none: who votes, and on which volume, is not known then."""
    seen = (memory.cautions.stored, *(report.stored for report in view.reports.values()))
    had = any(said.startswith(CHARTER) for said in seen) or any(r.generation for r in view.reports.values())
    return view.charter is None and not view.quorum_seen and had


def _recorded(view: View, memory: Memory) -> tuple[Voter, ...]:
    """Everybody whose data may still count, sorted. Each record of an instance: they may name different volumes."""
    past = view.registry.past if view.registry else {}
    earlier = [*(voter for _, voter in view.former_since(0)), *(voter for n in sorted(past) for voter in past[n])]
    learners = last_learners(view, memory.cautions.last_learners) if view.charter else ()  # alone they are no records
    voters = [*earlier, *learners, *view.recorded.values()]
    return tuple(sorted(dict.fromkeys(voters), key=lambda voter: voter.name))
