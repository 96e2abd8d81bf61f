"""A certificate for a node that has none, while TLS is being turned off among members.

A newcomer has to call those that still listen over TLS, and they are not restarted before it has joined
(`eco.core.renewal`). So it signs itself a certificate with the authority that the registry still holds, where its etcd
finds it as the others find theirs of yesterday. No authority is made for that, and nothing is renewed.
"""

from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING

from eco.core.seeding import listed
from eco.core.sight import Known
from eco.core.speech import is_equipped, still_secure
from eco.core.view import view_of
from eco.errors import ConfigError, Corrupt, Refused, Unavailable

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from eco.agent.credentials import Credentials
    from eco.core.model import Instance, Observation

log = logging.getLogger(__name__)

AGAIN = 10.0
"""Seconds between two tries."""
PATIENCE = 30.0
"""Seconds for which my etcd may stay outside before a person hears of it."""


class Borrowing:
    """Gets that certificate. `spare` makes it, and is None where members are to speak TLS; `names` are what it is good
    for; `changed` is called when it is there."""

    def __init__(
        self, spare: Credentials | None, names: Callable[[Instance], Iterable[str]], changed: Callable[[], None]
    ) -> None:
        self._spare = spare
        self._names = names
        self._changed = changed
        self._secure: list[str] = []
        self._since = self._now = 0.0
        self._lacking: Instance | None = None
        self._woken = asyncio.Event()

    def seen(self, o: Observation) -> None:
        """A new look."""
        view = view_of(o)
        bare = isinstance(o.setup, Known) and not is_equipped(o.setup.value)
        secure = still_secure(view) if self._spare is not None and bare and not view.serving else []
        self._since = self._since if self._secure else o.now
        self._secure, self._now = secure, o.now
        signs = view.registry is not None and view.registry.authority > 0
        self._lacking = o.instance if secure and signs else None
        if self._lacking is not None:
            self._woken.set()

    async def run(self) -> None:
        """See to it for ever."""
        while True:
            await self._woken.wait()
            await self.turn()
            await asyncio.sleep(AGAIN)
            self._woken.clear()

    async def turn(self) -> None:
        """Get one, if it is lacking and can be had."""
        if self._spare is None or self._lacking is None:
            return
        elder = self._secure[0]

        async def named() -> str:
            return elder

        try:
            await self._spare.begin(self._names(self._lacking), lived=False, elder=named)
            self._spare.laid_out(peers=True)  # the disk may have been wiped since the last one
        except (Unavailable, Refused, Corrupt, ConfigError) as trouble:
            log.warning("No certificate to call %s with: %s.", elder, str(trouble).rstrip("."))
        else:
            self._changed()

    def told(self) -> tuple[str, ...]:
        """What a person should know."""
        if not self._secure or self._now - self._since < PATIENCE:
            return ()
        lack = f"my etcd does not serve, and lacks a certificate to call {listed(self._secure)} over TLS"
        # The members first: they give a registry its authority back, where a newcomer might make another.
        way_out = "write `peer-transport-security` back on every node, newcomers last, until all members serve"
        return (f"{lack}, which the configuration has no more: {way_out}",)
