"""What all nodes of a cluster know and nobody else: drawn by the first that needs it, shared through the registry.

Every node keeps a copy in its data directory (`eco/secrets/`), so that nothing waits for the store that has worked
before. A store that lost it gets it back; where two differ, the registry's counts. The registry may hold it locked.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from eco.errors import ConfigError, Unavailable
from eco.etcd.durable import Durable, unless_passing
from eco.tls.locking import OPEN, Lock

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable
    from pathlib import Path

    from eco.registry import Registry

LOGIN = "login"
"""What the passwords are made of that only agents need to know."""


class Secrets:
    """The cluster's secrets, as this node knows them. It remembers nothing but in the directory."""

    def __init__(self, directory: Path, registry: Registry, lock: Lock = OPEN) -> None:
        self._directory = directory
        self.registry = registry
        self.lock = lock
        self._durable = Durable()

    def file(self, name: str) -> Path:
        """Where the copy lies."""
        return self._directory / name

    def held(self, name: str) -> str:
        """What this node knows without asking; "" when it never heard it, or cannot read its copy."""
        with suppress(Unavailable):
            return self._read(name)
        return ""

    def _read(self, name: str) -> str:
        """As `held`, but raises `Unavailable` where the disk may give the copy at another try."""
        with suppress(OSError), unless_passing(self.file(name)):
            return self.file(name).read_text(errors="replace")
        return ""

    async def hear(self, name: str) -> str:
        """Learn it, if somebody has shared it. Raises as `Registry.look`."""
        return await self._keep(name, await self.registry.secret(name))

    async def have(self, name: str, draw: Callable[[], str]) -> str:
        """Learn it, or share what `draw` gives. Raises as `Registry.look`."""
        shared = await self.registry.secret(name)
        if not shared:
            shared = await self.registry.share(name, await _right(self.lock.shut(self._read(name) or draw())))
        return await self._keep(name, shared)

    async def _keep(self, name: str, shared: str) -> str:
        value = await _right(self.lock.opened(shared))
        if value and value != self.held(name):
            self._durable.make("secret", self._directory)
            self._durable.replace("secret", self.file(name), value.encode())
        return value


async def _right(work: Awaitable[str]) -> str:
    """What it gives; the configuration was right when the agent started."""
    try:
        return await work
    except ConfigError as wrong:
        raise Unavailable(str(wrong)) from wrong
