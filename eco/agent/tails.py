"""Tails: whether a peer's log has committed what the leader's has not (`eco.core.setback`), asked by the leader's agent
of every peer that comes back from an earlier term, or that has never served beside its etcd; and in the same way by who
is about to found a generation from its log. etcd's API tells nothing of an entry, so the log is read: a segment of it,
once for each such peer.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.core import setback
from eco.core.model import Running
from eco.core.view import view_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.agent.care import Care
    from eco.core.model import Fingerprint, Observation, Tail
    from eco.core.view import View


@dataclass
class Tails:
    """`outlasted` and `entry_from` are those of `wal`, of my log; `changed` lets the loop look at what was found."""

    care: Care
    outlasted: Callable[[int, int], int]
    entry_from: Callable[[int, int], Fingerprint | None]
    changed: Callable[[], None]
    _since: tuple[int, int] = field(default=(0, 0), repr=False)
    """The process id of the etcd, or the number of the pledge, since which `Upkeep.vouches` holds."""
    _last: View | None = field(default=None, repr=False)
    _compared: dict[tuple[Tail, int], Tail | None] = field(default_factory=dict, repr=False)
    """What `_lacked` gave, by the tail and the index up to which it was held against my log."""
    _woken: asyncio.Event = field(default_factory=asyncio.Event, repr=False)

    def seen(self, o: Observation) -> None:
        """A new look."""
        view = view_of(o)
        if not view.leading:
            self.care.note(tail=None)
        pledge = view.disk.stamp.pledge if view.disk is not None else None
        since = o.process.pid if isinstance(o.process, Running) else 0, pledge.number if pledge else 0
        if since != self._since:
            self._since, self._compared, self._last = since, {}, None
            self.care.note(vouches={})
        self.care.note(vouches=setback.vouches(view, self.care.facts.vouches))
        if setback.tails(view):
            self._last = view
            self._woken.set()

    async def run(self) -> None:
        """Compare whenever such a peer is seen, for ever."""
        while True:
            await self._woken.wait()
            self._woken.clear()
            with suppress(OSError):  # it is read again at the next look
                await self.turn()

    async def turn(self) -> None:
        """Compare the tails of the last look that had any. Raises `OSError`.

        The longest that is lacked speaks for all: a charter names only one, and they would take turns for ever.
        """
        view, since = self._last, self._since
        if view is None or (end := setback.yardstick(view)) is None:
            return
        compared: dict[tuple[Tail, int], Tail | None] = {}
        for tail in setback.tails(view):
            key = replace(tail, entry=None), min(tail.until, end[1])
            known = key in self._compared
            compared[key] = self._compared[key] if known else await asyncio.to_thread(self._lacked, tail, end)
        if since != self._since:
            return
        self._compared, before = compared, self.care.facts
        lacked = filter(None, (before.tail, *compared.values()) if view.leading else ())
        self.care.note(tail=max(lacked, key=lambda tail: (tail.generation, tail.until), default=None))
        self.care.note(vouches={**before.vouches, **{tail.holder: not lack for (tail, _), lack in compared.items()}})
        if self.care.facts != before:
            self.changed()

    def _lacked(self, tail: Tail, end: tuple[int, int]) -> Tail | None:
        """The same with where my entries begin to be others; None where nothing tells of that."""
        term, last = end
        if 0 < tail.term < term and (begins := self.outlasted(tail.term, min(tail.until, last))):
            return replace(tail, begins=begins)
        entry = tail.entry
        if entry is None or not setback.is_foreign(entry, self.entry_from(entry.term, entry.index), end):
            return None
        index = min(entry.index, last)
        begins = self.outlasted(min(entry.term, term) - 1, index) or index
        return replace(tail, until=max(tail.until, entry.index), begins=begins)
