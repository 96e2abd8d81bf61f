"""What spoke against going on, kept for the agent's next life: `eco/cautions.json` (decision 49).

A node that reboots in an outage may find the store, or a peer, silent that had told it to wait. All that is kept here
only ever holds a step back, and gives way to what its source says next. Without the file an agent knows what a new one
does.
"""

from __future__ import annotations

from dataclasses import dataclass
from hashlib import sha256
from math import inf
from typing import TYPE_CHECKING

from msgspec import Struct
from msgspec.structs import asdict, replace

from eco.agent import remembered
from eco.core.decision import Cautions
from eco.core.model import Running
from eco.core.sight import Known
from eco.core.view import view_of
from eco.errors import Unavailable

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from eco.config import Config
    from eco.core.decision import Memory
    from eco.core.model import Observation

WHAT = "What spoke against going on"
AGAIN = 10.0
"""Seconds after which a write that has failed is tried again, and for which a read is."""
NONE = Cautions()


@dataclass
class Keeper:
    """Carries cautions between memory and the data directory, which `read` and `write` reach. `read` raises
    `Unavailable`."""

    read: Callable[[], Cautions] = Cautions
    write: Callable[[Cautions], bool] = lambda _: True
    _disk: str = ""
    """The incarnation of the directory that was read: a volume may be mounted late, or wiped."""
    _kept: Cautions = NONE
    _failed: float = -inf
    """When they could not be written last."""
    _unread: float = inf
    """Since when they cannot be read."""

    def recall(self, memory: Memory, o: Observation) -> Memory:
        """The memory, and where that knows nothing, what a directory that is new to me does."""
        if not isinstance(o.disk, Known) or o.disk.value.stamp.incarnation == self._disk:
            return memory
        try:
            self._kept = self.read()
        except Unavailable:
            self._kept, self._unread = NONE, min(self._unread, o.now)
            if o.now - self._unread < AGAIN:
                return memory
        self._disk, self._unread = o.disk.value.stamp.incarnation, inf
        told = memory.cautions
        news = {name: it for name, it in asdict(self._kept).items() if getattr(told, name) == getattr(NONE, name)}
        heard = {s.holder for s in told.offered if not s.witness}
        news["offered"] = (*told.offered, *(s for s in self._kept.offered if s.holder not in heard))
        return replace(memory, cautions=replace(told, **news))

    def keep(self, told: Cautions, o: Observation) -> None:
        """Write what has changed. An election needs the disk, and how far logs reach changes in it at every look."""
        if isinstance(o.process, Running) and not view_of(o).quorum_seen:
            told = replace(told, offered=self._kept.offered, committed=self._kept.committed)
        if not isinstance(o.disk, Known) or told == self._kept or o.now - self._failed < AGAIN or self._unread < inf:
            return
        if self.write(told):
            self._kept = told
        else:
            self._failed = o.now


class _File(Struct, frozen=True):
    store: str
    cautions: Cautions


def on_disk(path: Path, config: Config) -> Keeper:
    """The keeper of this file. What was learnt under another cluster's name or store does not count: a person has put
    that right."""
    named = (config.cluster, config.snapshot.provider, sorted(config.snapshot.settings.items()))
    store = sha256(repr(named).encode()).hexdigest()

    def read() -> Cautions:
        kept = remembered.read(_File, path, WHAT)
        return kept.cautions if kept is not None and kept.store == store else NONE

    return Keeper(read, lambda cautions: remembered.remember(path, _File(store, cautions), WHAT))
