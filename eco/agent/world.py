"""The ports of one node in one place, as the loop, the look and the acts use them."""

from __future__ import annotations

import random
import secrets
from typing import TYPE_CHECKING

from msgspec import Struct, field

from eco.agent.care import Care

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping

    from eco.agent.credentials import Credentials
    from eco.agent.restoring import Restoring
    from eco.core.model import Disk, Instance, Observation, Setup
    from eco.etcd.flags import EtcdSettings
    from eco.etcd.install import Binaries
    from eco.ports import Archive, Child, DataDirectory, EtcdApi, Peers, Provider, Registry


def drawn() -> str:
    """A word that nobody else has drawn: 16 hex digits."""
    return secrets.token_hex(8)


class World(Struct, frozen=True):
    """Everything outside of the decision. `settings` gives etcd's settings for my instance as it
    is listed now, `setup` all that it would be started with (`eco.etcd.setup`); `client_url` and `peer_url` give an
    instance's advertised URLs. `drawn` names what is begun,
    `chance` (0 to 1) spreads what several nodes would else do at once."""

    me: str
    cluster: str
    provider: Provider
    registry: Registry
    peers: Peers
    api: EtcdApi
    child: Child
    data: DataDirectory
    archive: Archive
    restoring: Restoring
    binaries: Binaries
    settings: Callable[[Instance], EtcdSettings]
    setup: Callable[[Instance], Setup]
    environment: Mapping[str, str]
    client_url: Callable[[Instance], str]
    peer_url: Callable[[Instance], str]
    now: Callable[[], float]
    wall: Callable[[], str]
    heed: Callable[[Observation], None] = lambda _: None
    """Told of every look before its settings are compared: they may follow from it."""
    campaign: Callable[[Instance, Disk], Awaitable[None]] | None = None
    """What spares an only voter the wait for its election (`eco.agent.campaign`)."""
    credentials: Credentials | None = None
    """My certificates, where the cluster has an authority for them."""
    care: Care = field(default_factory=Care)
    drawn: Callable[[], str] = drawn
    chance: Callable[[], float] = random.random

    @property
    def authority(self) -> int:
        """The number of the one that signed my certificate, 0 without any."""
        return self.credentials.about.authority if self.credentials is not None else 0
