"""How etcds are spoken to while TLS is turned on or off in their cluster; at all other times as it is configured."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from eco.core.model import Running
from eco.core.speech import Speech, among_members, is_clear
from eco.core.view import view_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.config.model import EtcdConfig
    from eco.core.model import Observation, Process


class Speaking:
    """What follows from the last look. `process` tells of my etcd at this moment; `kept` whether there are
    certificates for members on my disk, or raises `OSError`."""

    def __init__(self, me: str, etcd: EtcdConfig, process: Callable[[], Process], kept: Callable[[], bool]) -> None:
        self._me = me
        self._clients = etcd.client_transport_security.enabled
        self._peers = etcd.peer_transport_security.enabled
        self._process = process
        self._kept = kept
        self._clear: frozenset[str] = frozenset()
        self.members = Speech(self._peers, self._peers)
        """How my etcd speaks with members, when it is started."""

    def seen(self, o: Observation) -> None:
        """A new look, of which nothing but this is decided yet."""
        view = view_of(o)
        with suppress(OSError):  # as before, then
            self.members = among_members(view, self.members, wanted=self._peers, kept=self._peers or self._kept())
        self._clear = frozenset(name for name, report in view.reports.items() if report.clear)

    def with_client_of(self, name: str) -> str:
        """The scheme in which this instance's etcd is called as a client."""
        return "https" if self._clients and not self._is_clear(name) else "http"

    def with_peer(self) -> str:
        """The scheme in which members call each other."""
        return "https" if self.members.secure else "http"

    def _is_clear(self, name: str) -> bool:
        process = self._process() if name == self._me else None
        return is_clear(process.setup) if isinstance(process, Running) else name in self._clear
