"""A full database, and alarms: what the leader's agent does for them beside the loop, and what a person is told.

What is done about NOSPACE, `eco.core.upkeep` says: it may take minutes, and whoever watches from a revision that is
compacted is told so and begins anew. CORRUPT says that data may be wrong. It is shown, and never taken back.
"""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from eco.core.upkeep import CORRUPT, FULL, MIB, Await, Compact, Disarm, Relief, relief, tight
from eco.core.view import View, view_of
from eco.errors import Corrupt, Refused, Unavailable

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.core.model import Member, Observation
    from eco.ports import EtcdApi

log = logging.getLogger(__name__)

AGAIN = 5.0
"""Seconds between two attempts."""
SAMPLED = 60.0
"""Seconds for which it stands what fills the database."""
FOLLOWER = 120.0
"""Seconds for which a follower's compaction is awaited."""
COMMITS = 2
"""After which bbolt counts pages as free."""
NOSPACE = "NOSPACE"


@dataclass
class Alarms:
    """Watches the alarms of my etcd, and how full it is. `fills` tells what fills the database, as a clause; `changed`
    lets the loop look again."""

    api: EtcdApi
    now: Callable[[], float]
    changed: Callable[[], None]
    fills: Callable[[], str] = str
    trouble: str = ""
    """Why there is no room yet, "" when nobody tried or it worked."""
    _last: View | None = field(default=None, repr=False)
    _woken: asyncio.Event = field(default_factory=asyncio.Event, repr=False)
    _compacted: int = field(default=0, repr=False)
    _filled: tuple[float, str] | None = field(default=None, repr=False)

    def seen(self, o: Observation) -> None:
        """A new look."""
        view = self._last = view_of(o)
        if self._relief(view) is not None or self._unsampled(view):
            self._woken.set()

    async def run(self) -> None:
        """Do what is due, for ever."""
        while True:
            await self._woken.wait()
            self._woken.clear()
            await self.turn()
            if self.trouble:
                await asyncio.sleep(AGAIN)

    async def turn(self) -> None:
        """Do what is due at the last look."""
        view = self._last
        if view is None:
            return
        if self._unsampled(view):
            self._filled = (self.now(), await asyncio.to_thread(self.fills))
        due, before = self._relief(view), self.trouble
        try:
            self.trouble = await self._relieve(view, due) if due is not None else ""
        except (Unavailable, Refused, Corrupt) as fault:
            self.trouble = str(fault).rstrip(".")
        if self.trouble and self.trouble != before:
            log.warning("There is no room in the database yet: %s.", self.trouble, extra={"event": "alarm.nospace"})
        if not isinstance(due, Await | None):
            self.changed()

    def told(self) -> tuple[str, ...]:
        """What a person should know."""
        view = self._last
        if view is None or view.mine is None:
            return ()
        told, filled = [], f"; {self._filled[1]}" if self._filled is not None and self._filled[1] else ""
        if view.full:
            trouble = f": {self.trouble}" if self.trouble else ""
            told.append(f"{FULL}{trouble}{filled}")
        elif tight(view):
            size = f"{view.mine.mine.db_in_use // MIB} of the {view.quota // MIB} MiB that it may have"
            told.append(f"the database will soon be full: {size} are in use{filled}")
        if view.corrupt:
            told.append(CORRUPT)
        return tuple(told)

    def _relief(self, view: View) -> Relief | None:
        return relief(view, self._compacted)

    def _unsampled(self, view: View) -> bool:
        """Whether it should be known, and is not, what fills the database."""
        old = self._filled is None or self.now() - self._filled[0] > SAMPLED
        return old and (view.full or tight(view))

    async def _relieve(self, view: View, due: Relief) -> str:
        """Do it; gives what is awaited then."""
        urls = view.my_member.client_urls if view.my_member is not None else ()
        match due:
            case Await(because):
                return because
            case Compact(revision):
                log.info("The database is full: its history is compacted.", extra={"event": "alarm.compacted"})
                await self._compact(view, revision)
                self._compacted = revision
                return "the history was compacted just now"
            case Disarm():
                for member_id, alarm in await self.api.alarms(urls):
                    if alarm == NOSPACE:
                        await self.api.disarm(urls, member_id, alarm)
                log.info("There is room in the database again: NOSPACE is over.", extra={"event": "alarm.disarmed"})
        return ""

    async def _compact(self, view: View, revision: int) -> None:
        """Through every member, mine the last. A member tells what has become free only after further commits, of which
        a full one makes none but for a compaction that it is asked for itself (etcdserver/v3_server.go, Compact)."""

        async def through(member: Member) -> None:
            for _ in range(COMMITS):
                await self.api.compact(member.client_urls[:1], revision)

        for follower in (each for each in view.voters if each.id in view.healthy - {view.my_id}):
            with suppress(TimeoutError, Unavailable, Refused, Corrupt):
                await asyncio.wait_for(through(follower), FOLLOWER)
        if view.my_member is not None:
            await through(view.my_member)
