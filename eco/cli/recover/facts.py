"""The facts, as the command gathers them on this machine (`eco.orders.facts`).

Where the agent of this machine does not answer, its disk is read in its place, and counts as its report.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.agent import address
from eco.cli.calling import as_the_node
from eco.cli.recover import disk
from eco.core.sight import Known, Unknown
from eco.orders.facts import DEADLINE, NOBODY, PEER_DEADLINE, ask, sight
from eco.status.peers import HttpPeers

if TYPE_CHECKING:
    from eco.config import Config
    from eco.core.model import Instance, Observation
    from eco.ports import Archive, Registry


def instances(o: Observation, config: Config) -> tuple[Instance, ...]:
    """Where the agents are: by the provider's word, else by what this node remembers of it."""
    listed = o.group.value.instances if isinstance(o.group, Known) else _remembered(config)
    return tuple(sorted(listed, key=lambda each: each.name))


async def look(config: Config, registry: Registry, archive: Archive) -> Observation:
    """Ask everybody once. `now` is 0, and every patience of the agents counts as over."""
    group = await sight(config.provider.look(), DEADLINE)
    listed = group.value.instances if isinstance(group, Known) else _remembered(config)
    peers = HttpPeers(NOBODY, cluster=config.cluster, tls=lambda: as_the_node(config), ask_deadline=PEER_DEADLINE)
    o = await ask(config.cluster, group, listed, peers, registry, archive)
    return await asyncio.to_thread(_with_my_disk, o, config)


def _with_my_disk(o: Observation, config: Config) -> Observation:
    """The same with what my disk tells, where my agent does not. Without that nothing can be concluded: it may hold
    more than all that is known."""
    me = config.provider.me
    if not isinstance(o.peers.get(me), Unknown):
        return o
    told = disk.told(o, me, config.etcd.data_dir)
    if told is None:
        return o
    return replace(o, disk=told) if isinstance(told, Unknown) else replace(o, peers={**o.peers, me: told})


def answered(o: Observation) -> bool:
    """Whether any agent did; a disk that was read in an agent's place is none."""
    return any(isinstance(sight, Known) and sight.value.situation for sight in o.peers.values())


def _remembered(config: Config) -> tuple[Instance, ...]:
    return address.recall(config.etcd.data_dir / "eco" / "group.json")
