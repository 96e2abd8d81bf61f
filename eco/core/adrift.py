"""Data that was deleted under a running etcd: a wrong `rm -rf`, say, or a volume taken away or mounted over it.

Such an etcd serves on from its open files, and holds everything until it ends: within half a minute when it misses its
directories, which its agent therefore makes again, and else at the next segment of its log. So it is told at once. One
after the other is taken out of the cluster while the quorum still serves, and comes back as a new member, with all the
data on its disk. Where the data of a quorum is in question, a snapshot is taken as well. Where the quorum is lost
first, what that etcd has applied is stored as a snapshot, and only then is it ended: for a stop, or for a recovery,
which finds no data to freeze.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.core.decision import Situation
from eco.core.model import Data, Running
from eco.core.quorum import has_quorum
from eco.core.steps import Stop

if TYPE_CHECKING:
    from eco.core.decision import Memory
    from eco.core.model import Id, Member
    from eco.core.view import View


def loose(view: View) -> Running | None:
    """My etcd, where it runs without data in my data directory."""
    process, absent = view.o.process, view.disk is not None and view.disk.data is Data.ABSENT
    return process if absent and isinstance(process, Running) else None


def unmoored(view: View) -> bool:
    """Whether my etcd may miss its directories, and has to be kept from ending over that. One that has never answered
    may not have made them yet; but one that is suspended looks for them as soon as it goes on."""
    process = loose(view)
    return view.adrift or (process is not None and (view.mine is not None or process.answered or process.suspended))


def next_to_go(view: View) -> Id:
    """The member that is replaced next, the leader's last; "" while another is missing, or is only coming."""
    whole = view.group is not None and len(view.voters) >= view.group.desired and not view.learners
    if not whole or not {member.id for member in view.voters} <= view.healthy:
        return ""
    saving = {report.member_id for report in view.reports.values() if report.saving}
    ready = [member.id for member in _adrift(view) if member.id not in saving]
    return next(iter(sorted(ready, key=lambda member: member == view.my_id)), "")


def unsaved(view: View, memory: Memory) -> bool:
    """Whether I am to take a snapshot now: the voters with data on a disk are no quorum, and I am the first without;
    or no quorum serves, and my etcd does not tell at this look that all it has applied is saved."""
    if unmoored(view) and not view.quorum_seen and not view.covered:
        registered = view.disk is not None and view.disk.stamp.registry_id != ""
        return registered and view.o.upkeep.saves and not (_rescued(view) or _goes_on(view, memory))
    mine, saved, since = _adrift(view), view.o.upkeep.saved, memory.adrift_since
    if not mine or mine[0].id != view.my_id or since is None or not view.o.upkeep.saves:
        return False
    since = max(since, view.o.intent.stopping_since or since)  # what etcd leaves behind then is not there to be stored
    safe = {member.id for member in view.voters} - {member.id for member in mine}
    return not has_quorum([member.id for member in view.voters], safe) and (saved is None or saved < since)


def _goes_on(view: View, memory: Memory) -> bool:
    """Whether my etcd was saved once and names a leader: a quorum that I do not see may commit on, and each write would
    call for another snapshot. Not for a recovery, as a learner names a dead leader for ever; nor for the leader's stop,
    which comes last."""
    leader, rescued = view.mine.mine.leader if view.mine else "", view.o.upkeep.rescued
    last = view.leads and view.o.intent.stopping_since is not None
    once = rescued is not None and rescued[0] == view.my_id
    return once and leader != "" and not last and memory.situation is not Situation.RESEEDING


def stranded(view: View, situation: Situation | None) -> str:
    """Why a recovery awaits such an etcd, and what a person can do; "" where it does not."""
    process = loose(view)
    if situation is not Situation.RESEEDING or process is None:
        return ""
    held = (
        f"my etcd (process {process.pid}) holds its data in open files alone, and is ended once they are in a snapshot"
    )
    return f"{held}; if none can be taken, put its files back, or keep a copy and end it (docs/recovery.md)"


def end(view: View) -> Stop | None:
    """The step of a node whose etcd a recovery awaits, once nothing is lost with it."""
    if stranded(view, Situation.RESEEDING) and _rescued(view):
        return Stop("my data was deleted under my etcd, and all that it has applied is in a snapshot: stop it")
    return None


def _rescued(view: View) -> bool:
    return view.mine is not None and view.o.upkeep.rescued == (view.mine.mine.member_id, view.mine.mine.applied_index)


def alarms(view: View, memory: Memory) -> tuple[str, ...]:
    """What a person should know of it."""
    if awaited := stranded(view, memory.situation):
        return (awaited,)
    if not view.adrift:
        return ()
    then = "its member is replaced" if len(view.voters) > 1 else "add a member, which gets all of it"
    how = "exchanged for another" if view.covered else "deleted"
    return (f"the data directory was {how} under my etcd, which holds its data in open files alone: {then}",)


def _adrift(view: View) -> list[Member]:
    """The voters whose agents say so, by name."""
    told = {report.member_id for report in view.reports.values() if report.adrift}
    told |= {view.my_id} if view.adrift else set()
    return sorted((member for member in view.voters if member.id in told), key=view.name_of)
