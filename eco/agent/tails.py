"""Tails: whether a peer's log has committed what the leader's has not (`eco.core.setback`), asked by the leader's agent
of every peer that comes back from an earlier term. etcd's API does not tell the term of an entry, so the log is read: a
segment of it, once for each such peer.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.core import setback
from eco.core.view import view_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.agent.care import Care
    from eco.core.model import Observation, Tail
    from eco.core.view import View


@dataclass
class Tails:
    """`outlasted` is `wal.outlasted` of my log; `changed` lets the loop look at what was found."""

    care: Care
    outlasted: Callable[[int, int], int]
    changed: Callable[[], None]
    _last: View | None = field(default=None, repr=False)
    _cleared: set[tuple[Tail, int]] = field(default_factory=set, repr=False)
    _woken: asyncio.Event = field(default_factory=asyncio.Event, repr=False)

    def seen(self, o: Observation) -> None:
        """A new look."""
        view = view_of(o)
        if not view.leading:
            self.care.note(tail=None)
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
        """Compare the tails of the last look that had any, the longest first. Raises `OSError`."""
        view = self._last
        if view is None or view.mine is None:
            return
        asked = [(tail, min(tail.until, view.mine.mine.raft_index)) for tail in setback.tails(view)]
        self._cleared.intersection_update(asked)
        for tail, index in asked:
            found = self.care.facts.tail
            if found is not None and (found.generation, found.until) >= (tail.generation, tail.until):
                return
            if (tail, index) in self._cleared:
                continue
            if begins := await asyncio.to_thread(self.outlasted, tail.term, index):
                self.care.note(tail=replace(tail, begins=begins))
                self.changed()
                return
            self._cleared.add((tail, index))
