"""Whether the members hold the same data: three-valued, and who is the odd one out.

etcd tells a hash of all keys and their history at a revision. Members that were given the same log have the same one,
so a difference is damage that no checksum of a disk has shown. A member that cannot tell proves nothing, and two that
differ do not say which of them is right: that takes a majority of the voters that agree, twice.
"""

from __future__ import annotations

from collections import Counter
from enum import Enum
from typing import TYPE_CHECKING

from eco.core.quorum import majority
from eco.core.seeding import listed

if TYPE_CHECKING:
    from eco.core.model import Comparison, Id
    from eco.core.view import View

TWICE = 2
"""Comparisons that have to name the same member: one may have met a compaction."""


class Agreement(Enum):
    """What a comparison says of all voters together."""

    SAME = "same"
    DIFFERENT = "different"
    UNKNOWN = "unknown"


def agreement(comparison: Comparison, voters: frozenset[Id]) -> Agreement:
    """Whether these voters hold the same data, as far as they have told."""
    told = {member: digest for member, digest in comparison.digests.items() if member in voters}
    if len(set(told.values())) > 1:
        return Agreement.DIFFERENT
    return Agreement.SAME if voters and told.keys() == voters else Agreement.UNKNOWN


def odd_one(view: View) -> Id:
    """The one voter whose data differs from what a majority agrees on, in both of the last comparisons; or ""."""
    compared, voters = view.o.upkeep.compared, frozenset(member.id for member in view.voters)
    if len(compared) < TWICE:
        return ""
    first, *others = (_outliers(comparison, voters) for comparison in compared)
    return next(iter(first)) if len(first) == 1 and all(other == first for other in others) else ""


def suspects(comparison: Comparison, voters: frozenset[Id]) -> tuple[Id, ...]:
    """Whose data may be wrong, sorted: who differs from a majority, and everybody where no majority agrees."""
    different = agreement(comparison, voters) is Agreement.DIFFERENT
    return tuple(sorted(_outliers(comparison, voters) or voters)) if different else ()


def doubted(view: View) -> frozenset[Id]:
    """The members of whose data no snapshot is taken: the suspects of the leader's agent, and until that has compared,
    whoever anybody remembers. So a doubt outlives every single agent. Who is left alone has been chosen."""
    upkeep, leaders = view.o.upkeep, view.leaders_report
    if len(view.voters) == 1:
        return frozenset()
    if view.leading and upkeep.judges:
        return frozenset(upkeep.suspects)
    if leaders is not None and leaders.judges:
        return frozenset(leaders.suspects)
    return frozenset(upkeep.suspects).union(*(report.suspects for report in view.reports.values()))


def stays_doubted(view: View) -> bool:
    """Whether no snapshot is taken of my data until an upgrade has ended: only a comparison ends a doubt."""
    return view.mixed and view.my_id in doubted(view)


def disputed(view: View) -> list[str]:
    """The names of the voters among them, sorted."""
    members = doubted(view)
    return sorted(view.name_of(member) for member in view.voters if member.id in members)


def _outliers(comparison: Comparison, voters: frozenset[Id]) -> frozenset[Id]:
    told = {member: digest for member, digest in comparison.digests.items() if member in voters}
    ranked = Counter(told.values()).most_common(1)
    if not ranked or ranked[0][1] < majority(len(voters)):
        return frozenset()
    return frozenset(member for member, digest in told.items() if digest != ranked[0][0])


def alarms(view: View) -> tuple[str, ...]:
    """What a person should know of the last comparison, or of an earlier one that still stands."""
    names = disputed(view) if view.serving else []
    stands = "is in doubt, and no snapshot is taken of it, until all voters are found to agree"
    stands += "; they are not compared until they run the same minor version" if view.mixed else ""
    return _difference(view) or ((f"the data of {listed(names)} {stands}",) if names else ())


def _difference(view: View) -> tuple[str, ...]:
    voters = frozenset(member.id for member in view.voters)
    if not view.o.upkeep.compared or not view.leading:
        return ()
    last = view.o.upkeep.compared[-1]
    if agreement(last, voters) is not Agreement.DIFFERENT:
        return ()
    outliers = _outliers(last, voters)
    names = sorted(view.name_of(member) for member in view.voters if member.id in outliers)
    if names:
        return (f"the data of {listed(names)} differs from that of the other members at revision {last.revision}",)
    undecided = "and no majority agrees: a person has to choose"
    return (f"the members hold different data at revision {last.revision}, {undecided}",)
