"""Care: what the work beside the loop does for my etcd, and has found out about it, as every look gets it.

The rewriting of the database is begun by a step and goes on beside the loop: a large one takes minutes. Nothing starts
etcd meanwhile, and whatever else is to be done to the data ends it first; etcd's tool writes a new file and puts it in
the place of the old one at the end, so that it may be killed at any moment.

No database is rewritten for ever, whatever is wrong with the reason: the rest after each time doubles. A
database that has run full begins anew with that, as nobody can write meanwhile.
"""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from eco import clock
from eco.core.model import Upkeep
from eco.errors import Corrupt, Refused, Unavailable

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

log = logging.getLogger(__name__)

FIRST_REST, LONGEST_REST = 60.0, 86400.0
"""Seconds between two rewritings: after the first, and at most."""
FORGOTTEN = 7 * LONGEST_REST
"""Seconds after which earlier ones do not count any more."""


async def _nothing() -> None:
    """A database that needs no rewriting."""


class Care:
    """`rewrite` rewrites the database that no etcd works on, and raises `Unavailable`, `Refused` or `Corrupt`; `ended`
    is called when that has come to its end."""

    def __init__(
        self,
        rewrite: Callable[[], Awaitable[None]] = _nothing,
        now: Callable[[], float] = clock.now,
        ended: Callable[[], None] = lambda: None,
    ) -> None:
        self._rewrite = rewrite
        self._now = now
        self._ended = ended
        self._facts = Upkeep()
        self._task: asyncio.Task[None] | None = None
        self._times = 0
        self._last = 0.0
        self.trouble = ""
        """Why the last rewriting failed; "" where it did not."""

    @property
    def facts(self) -> Upkeep:
        """As of now. A bug in the work is raised here."""
        if self._task is not None and self._task.done() and not self._task.cancelled():
            self._task.result()
        return self._facts

    def note(self, **found: Any) -> None:
        """Take in what was found: fields of `Upkeep`."""
        self._facts = replace(self._facts, **found)

    def hurry(self) -> None:
        """Earlier rewritings do not delay the next."""
        self._times = 0
        self.note(not_before=0.0)

    def begin(self) -> None:
        """Rewrite the database; etcd has ended."""
        if self._facts.rewriting:
            return
        now = self._now()
        self._times = self._times + 1 if now - self._last < FORGOTTEN else 1
        self._last = now
        rest = min(FIRST_REST * 2 ** min(self._times - 1, 20), LONGEST_REST)
        self.note(rewriting=True, asked=False, not_before=now + rest)
        self._task = asyncio.create_task(self._run())

    async def _run(self) -> None:
        began = self._now()
        try:
            await self._rewrite()
            seconds, self.trouble = self._now() - began, ""
            log.info("The database is rewritten, in %.1f s.", seconds, extra={"event": "database.rewritten"})
        except (Unavailable, Refused, Corrupt) as trouble:
            self.trouble = str(trouble).rstrip(".")
            log.warning("The database is as it was: %s.", self.trouble, extra={"event": "database.kept"})
        finally:
            self.note(rewriting=False)
            self._ended()

    async def end(self) -> None:
        """Abandon the rewriting: the database is as it was."""
        if self._task is not None and not self._task.done():
            self._task.cancel()
            with suppress(asyncio.CancelledError):
                await self._task
            self.note(rewriting=False)  # it may not even have begun
