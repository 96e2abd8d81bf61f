"""Comparing: whether the members hold the same data (`eco.core.agreement`), asked by the leader's agent now and then.

etcd hashes all keys and their history for it. What is written meanwhile waits in that member, a second or two for each
GiB, so that the members are asked one after the other, and seldom. Different minor versions are not compared.
"""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from eco.core.agreement import Agreement, agreement, disputed, doubted, suspects
from eco.core.model import Comparison
from eco.core.view import View, view_of
from eco.errors import Corrupt, Refused, Unavailable

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.agent.care import Care
    from eco.core.model import Id, Member, Observation
    from eco.ports import EtcdApi

log = logging.getLogger(__name__)

SETTLED = 30.0
"""Seconds for which a node has to lead before it compares."""
AGAIN = 600.0
"""Seconds, at most, to the next attempt where somebody could not tell."""
SECOND = 2.0
"""Seconds between the two comparisons that a difference takes."""


@dataclass
class Comparing:
    """Compares every `interval` seconds, 0 for only while data is in doubt: nothing else ends that, and no snapshot is
    taken of it. `changed` lets the loop look at what came of it."""

    api: EtcdApi
    care: Care
    interval: float
    now: Callable[[], float]
    changed: Callable[[], None]
    _last: View | None = field(default=None, repr=False)
    _led: float | None = field(default=None, repr=False)
    _not_before: float = field(default=0.0, repr=False)
    _corrupt: bool = field(default=False, repr=False)
    _woken: asyncio.Event = field(default_factory=asyncio.Event, repr=False)

    def seen(self, o: Observation) -> None:
        """A new look."""
        view = self._last = view_of(o)
        self._led = (self._led if self._led is not None else o.now) if view.leading else None
        if view.serving and not (view.leading and self.care.facts.judges):
            self.care.note(suspects=tuple(sorted(doubted(view))), judges=False)
        if view.serving and not view.leading:
            self.care.note(compared=())  # should I lead again, others may have found otherwise since
        if view.serving and not self._settled and disputed(view):
            self._not_before = 0.0  # should I come to lead, or have just, it is for me to settle
        if view.serving:
            if view.corrupt and not self._corrupt:
                self._not_before = 0.0  # nobody can write until it is known who differs
            self._corrupt = view.corrupt
        if self._due(view):
            self._woken.set()

    async def run(self) -> None:
        """Compare when it is due, for ever."""
        while True:
            await self._woken.wait()
            self._woken.clear()
            await self.turn()

    async def turn(self) -> None:
        """Compare, if that is due at the last look."""
        view = self._last
        if view is None or not self._due(view):
            return
        voters = frozenset(member.id for member in view.voters)
        compared: tuple[Comparison, ...] = (await self._compare(view),)
        if agreement(compared[0], voters) is Agreement.DIFFERENT:
            await asyncio.sleep(SECOND)
            compared = (*compared, await self._compare(view))
        said = agreement(compared[-1], voters)
        level = logging.WARNING if said is Agreement.DIFFERENT else logging.INFO
        told = "The members' data at revision %d: %s."
        log.log(level, told, compared[-1].revision, said.value, extra={"event": "data.compared", "outcome": said.value})
        pause = self.interval or AGAIN
        self._not_before = self.now() + (pause if said is Agreement.SAME else min(pause, AGAIN))
        self.care.note(compared=compared)
        if said is not Agreement.UNKNOWN:
            self.care.note(suspects=suspects(compared[-1], voters), judges=True, judged_at=self.now())
        self.changed()

    @property
    def _settled(self) -> bool:
        return self._led is not None and self.now() - self._led >= min(SETTLED, self.interval or SETTLED)

    def _due(self, view: View) -> bool:
        if not (self.interval or disputed(view)) or len(view.voters) == 1 or self.now() < self._not_before:
            return False
        if not (view.o.upkeep.window or view.corrupt or disputed(view)):
            return False
        # Under CORRUPT nobody can write, and a majority is enough to name who differs.
        present = view.corrupt or {member.id for member in view.voters} <= view.healthy
        return self._settled and not view.mixed and present and not view.o.intent.paused

    async def _compare(self, view: View) -> Comparison:
        """The digests at my revision of this moment, mine the last."""
        heard = (member for member in view.voters if view.status_of(member.id) is not None)  # their versions are known
        ranked = sorted(heard, key=lambda member: (member.id == view.my_id, member.name))
        mine, told = ranked[-1], {}
        short: dict[Id, str] = {}
        try:
            revision = (await self.api.status(mine.client_urls)).revision
            applied = (await self.api.status(mine.client_urls)).applied_index  # by now that revision is in it
        except (Unavailable, Refused, Corrupt):
            return Comparison(0, {})
        for member in ranked:
            try:
                told[member.id] = await self.api.digest(member.client_urls[:1], revision)
            except (Unavailable, Refused, Corrupt) as trouble:
                log.info("%s cannot tell what it holds at revision %d: %s", member.name, revision, trouble)
                short |= await self._short_of(member, revision, applied)
        if len({begin for _, begin in told.values()}) > 1:
            return Comparison(revision, {})  # the history was compacted meanwhile
        return Comparison(revision, short | {member: digest for member, (digest, _) in told.items()})

    async def _short_of(self, member: Member, revision: int, applied: int) -> dict[Id, str]:
        """What stands for the digest of a member that has applied as much as I had, and has not come to my revision: it
        never will, as the log before that was another."""
        with suppress(Unavailable, Refused, Corrupt):
            status = await self.api.status(member.client_urls[:1])
            if status.applied_index >= applied and status.revision < revision:
                return {member.id: f"revision {status.revision}"}
        return {}
