"""Snapshots as a table and as JSON."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from rich.table import Table
from rich.text import Text

from eco.cli.text import printable
from eco.formats import plain
from eco.snapshots.choosing import name_of, taken
from eco.status.brief import ago, size

if TYPE_CHECKING:
    from datetime import datetime

    from eco.core.model import ArchiveView, Snapshot

NOT_KNOWN = "–"
WIDEST = 400
"""Columns of the table where no terminal sets them: a line then holds a whole name, for `grep`."""
GAP = 2
NUMBERS = frozenset({"REVISION", "GEN", "AGE", "SIZE", "STORED"})
FOLDED = frozenset({"BY", "ETCD", "NAME"})
SPARED = frozenset({"TAKEN (UTC)", "BY", "ETCD"})


def table(view: ArchiveView, now: datetime, width: int = WIDEST) -> Table:
    """One line a snapshot, the best last, each name whole. Where it is wider than `width` it does without the columns
    that a name tells, too, and etcd's version."""
    encrypted = any(snapshot.seal for snapshot in view.snapshots)
    rows = [_cells(snapshot, now, encrypted=encrypted) for snapshot in view.snapshots]
    widths = {heading: max(len(heading), *(len(row[heading]) for row in rows)) for heading in rows[0]}
    if sum(widths.values()) + GAP * (len(widths) - 1) > width:
        widths = {heading: one for heading, one in widths.items() if heading not in SPARED}
    shown = Table(box=None, pad_edge=False, padding=(0, GAP, 0, 0))
    for heading in widths:
        shown.add_column(
            heading,
            justify="right" if heading in NUMBERS else "left",
            no_wrap=heading not in FOLDED,
            overflow="fold" if heading in FOLDED else "ellipsis",
        )
    for row in rows:
        shown.add_row(*(Text(row[heading]) for heading in widths))
    return shown


def document(view: ArchiveView, now: datetime) -> dict[str, Any]:
    """The same for programs, with every field of the manifests; `broken` are those that say nothing of use here."""
    broken = {**view.condemned, **view.unread}
    return {"snapshots": [as_json(snapshot, now) for snapshot in view.snapshots], "broken": broken}


def as_json(snapshot: Snapshot, now: datetime) -> dict[str, Any]:
    """One snapshot; `age_seconds` is null where nobody wrote down when it was taken."""
    age = _age(snapshot, now)
    more = {
        "name": name_of(snapshot),
        "original": snapshot.original,
        "age_seconds": None if age is None else round(age),
    }
    return {**more, **plain(snapshot)}


def _cells(snapshot: Snapshot, now: datetime, *, encrypted: bool) -> dict[str, str]:
    when, age = taken(snapshot), _age(snapshot, now)
    key = {"KEY": printable(snapshot.seal.key, 80) if snapshot.seal else "none"} if encrypted else {}
    return {
        "REVISION": str(snapshot.revision),
        "GEN": NOT_KNOWN if snapshot.original else str(snapshot.generation),
        "TAKEN (UTC)": NOT_KNOWN if when is None else f"{when:%Y-%m-%d %H:%M:%S}",
        "AGE": NOT_KNOWN if age is None else ago(age),
        "SIZE": NOT_KNOWN if snapshot.original else size(snapshot.raw_size),
        "STORED": size(snapshot.stored_size),
        "BY": "original" if snapshot.original else printable(snapshot.by, 40),
        "ETCD": printable(snapshot.etcd_version, 12) or NOT_KNOWN,
        **key,
        "NAME": printable(name_of(snapshot), 200),
    }


def _age(snapshot: Snapshot, now: datetime) -> float | None:
    when = taken(snapshot)
    return None if when is None else max(0.0, (now - when).total_seconds())
