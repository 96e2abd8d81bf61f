"""Data that was deleted under a running etcd: a wrong `rm -rf`, say, or a volume taken away or mounted over it.

Such an etcd serves on from its open files, and holds everything until it ends: within half a minute when it misses its
directories, which its agent therefore makes again, and else at the next segment of its log. So it is told at once. One
after the other is taken out of the cluster while the quorum still serves, and comes back as a new member, with all the
data on its disk. Where the data of a quorum is in question, a snapshot is taken as well.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.core.quorum import has_quorum

if TYPE_CHECKING:
    from eco.core.decision import Memory
    from eco.core.model import Id, Member
    from eco.core.view import View


def next_to_go(view: View) -> Id:
    """The member that is replaced next, the leader's last; "" while another is missing, or is only coming."""
    whole = view.group is not None and len(view.voters) >= view.group.desired and not view.learners
    if not whole or not {member.id for member in view.voters} <= view.healthy:
        return ""
    saving = {report.member_id for report in view.reports.values() if report.saving}
    ready = [member.id for member in _adrift(view) if member.id not in saving]
    return next(iter(sorted(ready, key=lambda member: member == view.my_id)), "")


def unsaved(view: View, memory: Memory) -> bool:
    """Whether I am to take a snapshot now: the voters with data on a disk are no quorum, and I am the first without."""
    mine, saved, since = _adrift(view), view.o.upkeep.saved, memory.adrift_since
    if not mine or mine[0].id != view.my_id or since is None or not view.o.upkeep.saves:
        return False
    since = max(since, view.o.intent.stopping_since or since)  # what etcd leaves behind then is not there to be stored
    safe = {member.id for member in view.voters} - {member.id for member in mine}
    return not has_quorum([member.id for member in view.voters], safe) and (saved is None or saved < since)


def alarms(view: View) -> tuple[str, ...]:
    """What a person should know of it."""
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
