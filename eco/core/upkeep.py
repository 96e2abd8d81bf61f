"""Upkeep of etcd's database and of who leads: what keeps a cluster from filling up and from waiting for a slow disk.

**Room.** etcd never gives free pages of its file back, and refuses every write (alarm NOSPACE) once the file has its
quota. So a database of which much is free is rewritten without that. etcd could do it while it runs, and its clients
would hang for as long as it takes; stopped in order, as for new settings, it sends them to the other members at once.
It is a restart like those (`renewal`): in turn, in full strength, the leader's last.

**A full database** is the leader's agent's to see to: where rewriting alone makes no room the history is compacted, the
members are rewritten, one after the other, and NOSPACE is taken back when each has room. Where the keys themselves fill
it a person has to choose.

**A slow disk** costs a follower nothing that clients see, and a leader every write: it hands over.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeAlias

from msgspec import Struct

from eco.core.agreement import doubted
from eco.core.model import Intent, Running
from eco.core.quorum import has_quorum
from eco.core.steps import MoveLeader, Step

if TYPE_CHECKING:
    from collections.abc import Iterable

    from eco.core.decision import Memory
    from eco.core.model import Id, MemberStatus
    from eco.core.policy import Policy
    from eco.core.view import View

ROOM = 0.9
"""The part of its quota that a database may have and still have room."""
TIGHT = 0.8
"""The part that, filled with what is in use, should be told of, and below which a full one is brought."""
GAIN = 0.1
"""The part of a database that rewriting it for its quota has to free."""
RESTED = 3600.0
"""Seconds for which an etcd runs before its database is rewritten because it is the time of day for it."""
FASTER = 0.25
"""The part of the leader's time that a successor's disk may take."""
MIB = 1 << 20

WHY = "a defragmented database"
FULL = "etcd refuses writes, its database is full (NOSPACE)"
CORRUPT = "etcd has raised the alarm CORRUPT: its members hold different data, and nobody takes that back"
UNWRITABLE = {"NOSPACE": FULL, "CORRUPT": CORRUPT}
"""etcd's alarms, under each of which nobody can write, and how an agent's sentence on them begins."""


def wanted(view: View, policy: Policy) -> str:
    """What my etcd is to be started anew for, as its database is to be rewritten; "" when it is not."""
    process, upkeep, mine = view.o.process, view.o.upkeep, view.mine
    if mine is None or not isinstance(process, Running) or view.outdated or view.o.intent != Intent():
        return ""
    if view.o.now < upkeep.not_before or not spared(view):
        return ""
    rested = view.o.now - process.since >= RESTED
    due = (
        upkeep.asked
        or _at_quota(mine.mine, view.quota, full=view.full)
        or (upkeep.window and rested and _wasteful(mine.mine, policy))
    )
    return WHY if due else ""


def spared(view: View) -> bool:
    """Whether the others are a quorum without this member, or clients lose nothing that they still have: writes are
    refused anyway, or a person has asked for it."""
    others = [member.id for member in view.voters if member.id != view.my_id]
    return view.full or view.o.upkeep.asked or has_quorum([member.id for member in view.voters], others)


def _free(status: MemberStatus) -> int:
    """Bytes that a rewriting would give back; 0 where etcd does not tell what is in use."""
    return max(status.db_size - status.db_in_use, 0) if status.db_in_use else 0


def _at_quota(status: MemberStatus, quota: int, *, full: bool) -> bool:
    """Whether writes are, or are about to be, refused for room that is there. Once they are, any room counts."""
    enough = not _filled(status, quota) if full else _free(status) >= GAIN * status.db_size
    return status.db_size >= ROOM * quota and enough


def _used(status: MemberStatus) -> int:
    return status.db_in_use or status.db_size


def _filled(status: MemberStatus, quota: int) -> bool:
    """Whether what is in use alone leaves no room."""
    return _used(status) >= ROOM * quota


def _wasteful(status: MemberStatus, policy: Policy) -> bool:
    share = policy.rewrite_share
    return share > 0 and _free(status) >= max(policy.rewrite_least, share * status.db_size)


# ---------------------------------------------------------------- a full database


class Compact(Struct, frozen=True):
    """Compact the history up to `revision`."""

    revision: int


class Disarm(Struct, frozen=True):
    """Take NOSPACE back: there is room."""


class Await(Struct, frozen=True):
    """Somebody else has to do something, as `because` says."""

    because: str


Relief: TypeAlias = Compact | Disarm | Await


def relief(view: View, compacted: int) -> Relief | None:
    """What the leader's agent does for a full database; None when it is not full, or not mine to see to.

    `compacted` is the revision up to which this agent has compacted the history last.
    """
    if not view.full or not view.leading or view.mine is None or view.o.intent != Intent():
        return None
    said = {view.name_of(member): view.status_of(member.id) for member in view.voters}
    # Who does not tell may never come back. If it does, and is full, it raises the alarm again.
    known = {name: (status, view.quota_of(name)) for name, status in said.items() if status is not None}
    if all(status.db_size < ROOM * quota for status, quota in known.values()):
        # etcd 3.5 lifts both bars with either alarm, and after a start refuses what it has acknowledged since.
        return Await("NOSPACE is not taken back beside CORRUPT") if view.corrupt else Disarm()
    used, quota = max(((_used(status), quota) for status, quota in known.values()), key=lambda it: it[0] / it[1])
    if used >= TIGHT * quota and view.mine.mine.revision > compacted:
        return Compact(view.mine.mine.revision)
    if filled := sorted(name for name, database in known.items() if _filled(*database)):
        size = f"{used // MIB} of {quota // MIB} MiB"
        return Await(f"the keys themselves fill {', '.join(filled)} ({size}): delete some, or raise etcd.backend-quota")
    waits = "no database is rewritten until etcd's new settings are in force, or taken back"
    outdated = view.outdated or any(report.outdated not in ("", WHY) for report in view.reports.values())
    return Await(waits if outdated else "the members' databases are rewritten, one after the other")


def refusing(alarms: Iterable[str]) -> str:
    """For which of its alarms etcd takes no writes, by these sentences of agents; "" for none."""
    return next((name for alarm in alarms for name, words in UNWRITABLE.items() if alarm.startswith(words)), "")


def tight(view: View) -> bool:
    """Whether what is in use comes close to the quota."""
    mine = view.mine.mine if view.mine is not None else None
    return mine is not None and mine.db_in_use >= TIGHT * view.quota


# ---------------------------------------------------------------- a slow disk


def is_slow(view: View, policy: Policy) -> bool:
    """Whether I lead, and every write waits for my disk; reads do as well, so that none may come back in time."""
    return view.leads and view.o.upkeep.sync is not None and view.o.upkeep.sync >= policy.slow_sync


def hand_over(view: View, memory: Memory, policy: Policy) -> Step | None:
    """Let a member lead whose disk is known to be much faster, once mine has been slow for a while."""
    mine, since = view.o.upkeep.sync, memory.slow_since
    if mine is None or since is None or view.o.now - since < policy.slow_patience:
        return None
    fit = sorted((sync, member) for member, sync in _others(view).items() if sync <= FASTER * mine)
    if not fit:
        return None
    sync, heir = fit[0]
    name = next(view.name_of(member) for member in view.voters if member.id == heir)
    told = f"my disk takes {mine:.1f} s to keep a write, that of {name} {sync:.1f} s: let {name} lead"
    return MoveLeader(heir, name, told)


def _others(view: View) -> dict[Id, float]:
    """What the other voters' disks take, of those that could lead."""
    found, fit = {}, view.healthy - doubted(view) - {view.my_id}
    for member in view.voters:
        report = view.reports.get(view.name_of(member))
        away = report is None or report.paused or report.stopping or report.leaving or report.renewing
        if member.id in fit and not away and report and report.sync is not None:
            found[member.id] = report.sync
    return found
