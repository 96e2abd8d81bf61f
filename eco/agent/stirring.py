"""An etcd that waits until somebody writes, in a cluster where nobody does.

etcd counts what it has applied by entries alone. One that was sent a snapshot therefore believes itself far behind
until the next entry comes, and refuses every request, the one with which it begins to serve included: hundreds of
times a second, for as long as its cluster is quiet (etcdserver/server.go, setAppliedIndex, in 3.5.33, 3.6.14 and
3.7.1). Another start does not help. To ask the others for their alarms does: etcd makes an entry of that, which
changes nothing.

One that served already goes on answering reads, so that it seems well. It refuses every write all the same, and its
peers wait for it to catch up.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from eco.agent.act import urls_of_leader, urls_of_voters
from eco.core.model import Running
from eco.core.policy import Policy
from eco.core.sight import Unknown
from eco.core.view import view_of
from eco.errors import Corrupt, Refused, Unavailable

if TYPE_CHECKING:
    from eco.core.model import Observation
    from eco.ports import EtcdApi

USUAL = 1.0
"""Seconds that an etcd may take from its start to its first answer before the others are asked."""
AGAIN = 5.0
"""Seconds between two questions: a snapshot may still be on its way."""
UNCOUNTED = Policy().learner_lag
"""Entries between committed and applied from which a member that serves is waited for. One that is merely busy costs
an entry too many."""


def helpers(o: Observation) -> tuple[str, ...]:
    """The voters' client URLs, where my etcd has had its time and they serve without it; the leader's, where it serves
    and believes itself far behind; else nothing."""
    view = view_of(o)
    if view.serving and view.mine is not None and view.mine.mine.raft_index - view.mine.mine.applied_index > UNCOUNTED:
        return urls_of_leader(o)
    theirs = view.theirs
    silent = isinstance(o.process, Running) and o.now - o.process.since > USUAL and isinstance(o.mine, Unknown)
    return urls_of_voters(o) if silent and theirs is not None and theirs.readable else ()


@dataclass
class Stirring:
    """Has the others write an entry while my etcd runs and waits for one."""

    api: EtcdApi
    _urls: tuple[str, ...] = field(default=(), repr=False)
    _woken: asyncio.Event = field(default_factory=asyncio.Event, repr=False)

    def seen(self, o: Observation) -> None:
        """A new look."""
        self._urls = helpers(o)
        if self._urls:
            self._woken.set()

    async def run(self) -> None:
        """Ask as often as it is of use, for ever."""
        while True:
            await self._woken.wait()
            self._woken.clear()
            with suppress(Unavailable, Refused, Corrupt):
                await self.api.alarms(self._urls)
            await asyncio.sleep(AGAIN)
