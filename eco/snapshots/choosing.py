"""Which snapshot is meant: by name, by revision, by time, or the newest.

The snapshots of a store are in the order of how much they hold (`eco.core.model.ArchiveView`), the best
last; revisions and times alone are no such order, as a reseed may go back in both.
"""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from eco.errors import Refused

if TYPE_CHECKING:
    from eco.core.model import ArchiveView, Snapshot

SEE = "`eco snapshot list` shows what there is"
SUFFIXES = (".db.zst", ".json", "_etcd.backup")
_ZONED_DAY = re.compile(r"\s*\d{4}-?\d\d-?\d\d[+-]")
"""`fromisoformat` lets any character part day and hour, and reads `2026-03-01+01:00` as one o'clock."""


def name_of(snapshot: Snapshot) -> str:
    """Its name for people: the key's last part, without what all of them end in."""
    return _short(snapshot.key)


def _short(key: str) -> str:
    name = key.rpartition("/")[2]
    return next((name.removesuffix(suffix) for suffix in SUFFIXES if name.endswith(suffix)), name)


def taken(snapshot: Snapshot) -> datetime | None:
    """When it was taken; None where nobody wrote that down."""
    try:
        return _aware(datetime.fromisoformat(snapshot.taken_at))
    except ValueError:
        return None


def instant(text: str) -> datetime:
    """`2026-03-01T14:30`, `2026-03-01 14:30:05+01:00`, `2026-03-01`; UTC without a zone. Raises `ValueError`."""
    if not _ZONED_DAY.match(text):
        with suppress(ValueError):
            return _aware(datetime.fromisoformat(text.strip().upper()))  # as a snapshot's name has it, too
    example = "2026-03-01T14:30, which is UTC, or 2026-03-01T14:30+01:00"
    raise ValueError(f"{text} is not a time; write one such as {example}")


def newest(view: ArchiveView) -> Snapshot:
    """The best one. Raises `Refused` when there is none, or when a better one may be there that cannot be read."""
    if view.hidden:
        raise Refused(f"the newest may be one that cannot be read: {view.hidden}; any other has to be named")
    if not view.snapshots:
        corrupt = f"; corrupt: {len(view.condemned)}" if view.condemned else ""
        raise Refused(f"the store holds no snapshot that can be restored from{corrupt}")
    return view.snapshots[-1]


def named(view: ArchiveView, name: str) -> Snapshot:
    """The one whose name or key this is, or the only one, sound or corrupt, whose name has it as a part.

    Raises `Refused`.
    """
    if not name:
        raise Refused(f"an empty name is no snapshot's; {SEE}")
    for key, because in view.condemned.items():
        if _short(name) == _short(key):
            raise Refused(f"{name} is corrupt: {because}")
    exact = [each for each in view.snapshots if name in (each.key, each.key.rpartition("/")[2], name_of(each))]
    found = exact or [each for each in view.snapshots if name in name_of(each)]
    corrupt = {} if exact else {_short(key): why for key, why in view.condemned.items() if name in _short(key)}
    meant = [*corrupt, *map(name_of, found)]
    if not meant:
        raise Refused(f"no snapshot is called {name}; {SEE}")
    if len(meant) > 1:
        raise Refused(f"{name} may be {len(meant)} snapshots, {meant[-1]} among them; {SEE}")
    if corrupt:
        raise Refused(f"{meant[0]} is corrupt: {corrupt[meant[0]]}")
    return found[0]


def by_revision(view: ArchiveView, revision: int) -> Snapshot:
    """The best of those that hold nothing after this revision. Raises `Refused`."""
    found = [each for each in view.snapshots if each.revision <= revision]
    if not found:
        raise Refused(f"no snapshot is of revision {revision} or an earlier one; {SEE}")
    return found[-1]


def by_time(view: ArchiveView, at: datetime) -> Snapshot:
    """The best of those taken at this time or before, in whole seconds as the list shows them: the last may be of a
    member that lagged. Raises `Refused`."""
    dated = [(when, each) for each in view.snapshots if (when := taken(each)) is not None]
    found = [each for when, each in dated if when.replace(microsecond=0) <= at]
    if not found:
        undated = len(view.snapshots) - len(dated)
        unknown = f"; of {undated} nobody wrote down when they were taken" if undated else ""
        raise Refused(f"no snapshot was taken at {at.isoformat()} or before{unknown}; {SEE}")
    return found[-1]


def _aware(when: datetime) -> datetime:
    return when.replace(tzinfo=UTC) if when.tzinfo is None else when
