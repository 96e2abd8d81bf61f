"""Loans: what a log that has lost its database may go on from (decision 52).

First the snapshots of its generation, then what other survivors store for it. This says which there are, who could
lend, and what hinders them; asking and lending are `reseeding`'s steps.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.core.model import MEMBER, DataSet, Loan, Snapshot, Verdict
from eco.core.schedule import newest_of
from eco.core.survivors import archive_of, best, beyond, data_sets, last_entry, usable_snapshots

if TYPE_CHECKING:
    from eco.core.model import Report
    from eco.core.view import View

SPARES = 3
"""Snapshots that are tried in place of a database that is garbage."""
CONSIDERED = 8
"""Snapshots of which a node tells that it has known them when its log was tried."""
CONDEMNED = 100
"""Snapshots that a report names as being of no use, at most: peers read it several times a second."""


def preceding(view: View, log: DataSet) -> tuple[Snapshot, ...] | None:
    """The last few snapshots of a log's own generation that it may go on from, and those that were lent to it, the
    best first; None while the snapshots are not known. Never another cluster's, even if it was once chosen."""
    archive, charter = archive_of(view), view.charter_of(log.generation)
    if archive is None:
        return None
    ours = [s for s in reversed(archive.snapshots) if s.generation == log.generation and not beyond(s, log)]
    if charter is not None and charter.verdict is Verdict.FOUNDS:
        ours = [s for s in ours if s.cluster_id in ("", charter.cluster_id)]
    keys = lent(view)
    return tuple(s for place, s in enumerate(ours) if place < SPARES or s.key in keys)


def lent(view: View) -> frozenset[str]:
    """The keys under which peers have stored their databases on request."""
    return frozenset(key for report in view.reports.values() for key in report.lent)


def uninformed(view: View) -> dict[str, str]:
    """The peers whose logs have given less than they hold, and were tried before they knew the best snapshot of their
    generation, with its key. They try again as soon as they see it."""
    source, found = best(view), {}
    for name, report in sorted(view.reports.items()):
        spare, known = newest_of(usable_snapshots(view), report.generation), report.considered
        if known is None or spare is None or source is None or source.generation > report.generation:
            continue
        seen = _may_name(known, CONSIDERED, spare.key) or _may_name(report.condemned, CONDEMNED, spare.key)
        if not seen and not view.is_alien(report):
            found[name] = spare.key
    return found


def _may_name(last: tuple[str, ...], most: int, key: str) -> bool:
    """Whether a key is, or may be, among those of which no more than the `most` last are told."""
    return key in last or (len(last) >= most and key < min(last))


def _loans(view: View, log: DataSet) -> dict[DataSet, Loan]:
    """What the other survivors of a log's generation could still lend, by their data."""
    theirs = (s for s in data_sets(view) if (s.place, s.generation) == (MEMBER, log.generation))
    offers = ((s, _offer(view, s, report)) for s in theirs if (report := view.reports.get(s.holder)) and report.lends)
    return {s: offer for s, offer in offers if offer is not None}


def _offer(view: View, data: DataSet, lender: Report) -> Loan | None:
    """First the database as it lies there, for all in it was committed; then with the tail of its log, which leads
    further and may have been replaced. A snapshot that has more excuses neither: it may be rotten."""
    archive = archive_of(view)
    stored = [s for s in archive.snapshots if s.key in lender.lent] if archive else []
    if all(s.unsure for s in stored):
        return Loan(lender.name, len(lender.lent))
    return Loan(lender.name, len(lender.lent), whole=True) if len(stored) == 1 and beyond(data, stored[0]) else None


def loan(view: View, log: DataSet) -> Loan | None:
    """Of those who could lend, the one with most; any database before a log, and last who is hindered. None where there
    is none."""
    loans = _loans(view, log)

    def rank(data: DataSet) -> tuple[bool, bool, tuple[int, int, int]]:
        return not hindrance(view, view.reports[data.holder]), not loans[data].whole, last_entry(data)

    return loans[max(loans, key=rank)] if loans else None


def lendable(view: View, log: DataSet) -> tuple[int, int]:
    """Term and index of the last entry that a database which could be lent may have come to."""
    return max(((s.last_term, s.last_index) for s in _loans(view, log)), default=(0, 0))


def hindrance(view: View, lender: Report) -> str:
    """What keeps a peer from storing its database; "" when nothing does."""
    if view.o.me in lender.parted:
        return "it has another copy of the store"
    unfrozen = "" if view.binds(lender.frozen, lender.generation) else "it has not frozen its data"
    return lender.unable or ("it is paused" if lender.paused else unfrozen)
