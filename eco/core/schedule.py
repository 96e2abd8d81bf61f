"""The schedule of snapshots: who takes the next one, and when (docs/design.md section 9).

**Who** follows from what everybody sees: a voter that follows the leader and whose agent lives, first by
name, one whose own attempts fail or that makes none after all others, the leader only when nobody else is left; and
while one is under way, whoever takes it. Where two nodes see different things for a moment, both may take one,
which costs a little work and harms nobody. It is never a member whose data a comparison has put in doubt.

**When** follows from the store: the newest snapshot of this generation says when it was taken, whoever took it.
So a handover neither skips nor doubles, nothing has to be remembered, and a generation that has none yet (after a
birth, an adoption, a recovery) gets its first one at once. Another follows when the voters have changed. The log of
who has joined begins with the database that it was sent: should it survive alone and lose that one, it needs a snapshot
to go on from. And who has left is awaited by a recovery until the store holds all that its disk does. And one
when authentication was turned on: a cluster that came back from the one before would serve everybody.

**Whether** anything is new follows from the raft index of the last applied entry, which every change moves, those of
users, leases and members included, and which stands still in a quiet cluster. (The key-value revision tells of keys
alone.) An election or a restart moves it, too, and costs one snapshot.

Here the wall clock only spaces snapshots. A clock that is set forward makes one too many, one set back
delays the next by no more than `SKEW`: a newest snapshot that was taken in the future says nothing about when the
next is due, and it is taken at once.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, TypeAlias
from zlib import crc32

from msgspec import Struct

from eco.core.agreement import doubted
from eco.core.instants import instant

if TYPE_CHECKING:
    from eco.core.model import Id, MemberStatus, Report, Snapshot
    from eco.core.view import View

SKEW = 300.0
"""Seconds by which clocks of one cluster may differ without being called wrong."""
JITTER = 0.1
"""The part of an interval by which a snapshot may come early, so that clusters do not meet at their store."""
SPACING = 60.0
"""Seconds after a snapshot before one is taken for a change of voters: changes that come together share it."""

After: TypeAlias = Callable[[float], float]
"""The first instant after another at which a snapshot is due, by the configured rhythm."""


class Schedule(Struct, frozen=True):
    """The configured rhythm: every `interval` seconds, or by a `cron` expression of five fields in UTC. With neither
    no snapshot is taken but those that people ask for."""

    interval: float = 1800.0
    cron: str = ""

    @property
    def on(self) -> bool:
        """Whether there is a rhythm."""
        return self.interval > 0 or self.cron != ""


def every(interval: float) -> After:
    """Every `interval` seconds at most: a little earlier, by a part that depends on the instant alone, so that all
    nodes agree on it."""
    return lambda at: at + interval * (1 - JITTER * crc32(f"{at:.3f}".encode()) / 2**32)


# ---------------------------------------------------------------- who


def owner(view: View, *, saving: bool, failing: bool) -> str:
    """The name of the node that takes the next snapshot; "" when nobody is fit to.

    `saving` and `failing` say of this node what the others' reports say of them.
    """
    candidates = sorted(_candidates(view, saving=saving, failing=failing))
    return candidates[0][-1] if candidates else ""


def _candidates(view: View, *, saving: bool, failing: bool) -> list[tuple[bool, bool, bool, str]]:
    found, unsound = [], doubted(view)
    for member in (m for m in view.voters if view.serving and m.id not in unsound):
        name = view.name_of(member)
        leads = view.mine is not None and member.id == view.mine.mine.leader
        if member.id == view.my_id and _present(view):
            found.append((not saving, failing, leads, name))
        report = view.reports.get(name)
        if report is not None and member.id in view.healthy and _able(report, member.id):
            found.append((not report.saving, report.save_fails, leads, name))
    return found


def _present(view: View) -> bool:
    intent = view.o.intent
    return not intent.paused and intent.stopping_since is None and intent.leaving_since is None


def _able(report: Report, member: Id) -> bool:
    away = report.paused or report.stopping or report.leaving
    return report.serving and report.member_id == member and not away


# ---------------------------------------------------------------- when


class Take(Struct, frozen=True):
    """A snapshot is due, and there is something new."""

    because: str


class Unchanged(Struct, frozen=True):
    """One would be due, and the newest holds all there is."""

    newest: Snapshot


class Wait(Struct, frozen=True):
    """The next is due at `until`, seconds since the epoch."""

    until: float


def choose(
    newest: Snapshot | None, status: MemberStatus, *, checked: float | None, now: float, after: After
) -> Take | Unchanged | Wait:
    """What is due at `now`, seconds since the epoch.

    `newest` is the best snapshot of the generation that serves, `status` my own etcd's, `checked` when `newest` was
    last found to hold everything.
    """
    if newest is None:
        return Take("this generation has no snapshot yet")
    last = since(newest, checked, now)
    if last is not None and after(last) > now:
        return Wait(after(last))
    if covers(newest, status):
        return Unchanged(newest)
    taken = instant(newest.taken_at)
    if taken is None or taken > now + SKEW:
        return Take(f"the newest is said to be of {newest.taken_at or 'no time'}: a clock is wrong")
    return Take(f"the newest is {max(0.0, now - taken):.0f} s old")


def is_outgrown(
    newest: Snapshot, status: MemberStatus, voters: Collection[Id], now: float, former: Collection[Id] = ()
) -> bool:
    """Whether one is due at `now` as the members have changed since; `former` ones tell of who has come and gone."""
    taken = instant(newest.taken_at) or 0.0
    changed = set(voters) != set(newest.voters) or not set(former) <= set(newest.removed)
    return is_behind(newest, status) and changed and abs(now - taken) >= SPACING


def is_behind(newest: Snapshot, status: MemberStatus) -> bool:
    """Whether one of this member would become the newest. Else what makes it due would do so again and again."""
    return newest.term <= status.term and not reaches(newest, status.term, status.applied_index)


def unguarded(snapshots: Sequence[Snapshot]) -> Snapshot | None:
    """The last snapshot with authentication on, if that has gone off with a recovery, and is off ever since."""
    for later, earlier in pairwise(reversed(snapshots)):
        if later.authentication or earlier.authentication:
            return earlier if not later.authentication and later.generation > earlier.generation else None
    return None


def since(newest: Snapshot | None, checked: float | None, now: float) -> float | None:
    """When a snapshot was last taken, or the newest found to hold everything; None when no time that can be tells."""
    taken = instant(newest.taken_at) if newest is not None else None
    return max((at for at in (taken, checked) if at is not None and at <= now + SKEW), default=None)


def covers(newest: Snapshot, status: MemberStatus) -> bool:
    """Whether a snapshot of this generation holds everything that this member, which serves, knows to be committed.

    Not by the applied index: etcd leaves out of that what a leader has sent as a snapshot, until the next entry comes.
    """
    return newest.cluster_id == status.cluster_id and reaches(newest, status.term, status.raft_index)


def reaches(snapshot: Snapshot, term: int, index: int) -> bool:
    """Whether it holds all up to an entry. One of an older term does not, however far it goes: the new leader's first
    entry is not in it. Those of etcd 3.4 do not tell their term."""
    return snapshot.consistent_index >= index and (snapshot.term >= term or not snapshot.term)


def overdue(last: float, now: float, after: After) -> bool:
    """Whether two snapshots have come due since `last`, and none was taken or found needless."""
    return after(after(last)) <= now


def newest_of(snapshots: Sequence[Snapshot], generation: int) -> Snapshot | None:
    """The best snapshot of a generation; `snapshots` are in the archive's order, the best last."""
    return next((s for s in reversed(snapshots) if s.generation == generation and not s.original), None)
