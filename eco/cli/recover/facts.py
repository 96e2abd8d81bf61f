"""The facts, as somebody sees them who is no node: an observation without a data directory and an etcd of its own.

Where the agent of this machine does not answer, its disk is read in its place, and counts as its report.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, TypeVar

from msgspec.structs import replace

from eco.agent import address
from eco.agent.look import answering, restorable
from eco.cli.calling import as_the_node
from eco.cli.recover import disk
from eco.core.model import Data, Disk, Observation, Stamp, Stopped
from eco.core.sight import Known, Sight, Unknown
from eco.errors import Corrupt, Refused, Unavailable
from eco.status.peers import HttpPeers

if TYPE_CHECKING:
    from collections.abc import Awaitable

    from eco.config import Config
    from eco.core.model import Instance
    from eco.ports import Archive, Registry

T = TypeVar("T")

DEADLINE = 20.0
"""Seconds for the registry and for the list of snapshots: a person waits, and a slow store is still one."""
PEER_DEADLINE = 3.0
NOBODY = ""
"""The name of who looks: no node has it."""


def instances(o: Observation, config: Config) -> tuple[Instance, ...]:
    """Where the agents are: by the provider's word, else by what this node remembers of it."""
    listed = o.group.value.instances if isinstance(o.group, Known) else _remembered(config)
    return tuple(sorted(listed, key=lambda each: each.name))


async def look(config: Config, registry: Registry, archive: Archive) -> Observation:
    """Ask everybody once. `now` is 0, and every patience of the agents counts as over."""
    group = await _sight(config.provider.look(), DEADLINE)
    listed = group.value.instances if isinstance(group, Known) else _remembered(config)
    peers = HttpPeers(NOBODY, cluster=config.cluster, tls=lambda: as_the_node(config), ask_deadline=PEER_DEADLINE)
    registered, archived, reports = await asyncio.gather(
        _sight(registry.look(), DEADLINE),
        _sight(restorable(archive), DEADLINE),
        asyncio.gather(*(_sight(peers.ask(each, urgent=False), PEER_DEADLINE + 1) for each in listed)),
    )
    unlisted = address.omitted(registered, group)
    found = await answering(peers, unlisted, group, PEER_DEADLINE + 1)
    probed = (*listed, *unlisted, *address.struck_off(registered, group))
    probes = await asyncio.gather(*(_sight(peers.occupied(each), PEER_DEADLINE + 1) for each in probed))
    mark = registered.value.registry_id if isinstance(registered, Known) else ""
    nothing = Disk(Stamp(NOBODY, NOBODY, NOBODY, cluster=config.cluster, registry_id=mark), Data.ABSENT)
    o = Observation(
        now=0.0,
        me=NOBODY,
        cluster=config.cluster,
        group=group,
        disk=Known(nothing),
        process=Stopped(),
        registry=registered,
        peers={each.name: report for each, report in zip(listed, reports, strict=True)} | found,
        probes={each.name: probe for each, probe in zip(probed, probes, strict=True)},
        archive=archived,
    )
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


async def _sight(question: Awaitable[T], deadline: float) -> Sight[T]:
    try:
        async with asyncio.timeout(deadline):
            return Known(await question)
    except TimeoutError:
        return Unknown(f"no answer within {deadline:g} s")
    except (Unavailable, Refused, Corrupt) as trouble:
        return Unknown(str(trouble))
