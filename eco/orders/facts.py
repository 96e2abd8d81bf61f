"""The facts, as somebody sees them who is no node: an observation without a data directory and an etcd of its own."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, TypeVar

from eco.agent import address
from eco.agent.look import answering, restorable
from eco.core.model import Data, Disk, Observation, Stamp, Stopped
from eco.core.sight import Known, Sight, Unknown
from eco.errors import Corrupt, Refused, Unavailable

if TYPE_CHECKING:
    from collections.abc import Awaitable

    from eco.core.model import Group, Instance
    from eco.ports import Archive, Peers, Registry

T = TypeVar("T")

DEADLINE = 20.0
"""Seconds for an answer: a person waits, and a slow one is still one."""
READING = 180.0
"""Those for the registry and for the manifests, of which an old cluster has thousands. Each request has its own."""
PEER_DEADLINE = 3.0
NOBODY = ""
"""The name of who looks: no node has it."""


async def ask(  # noqa: PLR0913, PLR0917 -- each is asked
    cluster: str, group: Sight[Group], listed: tuple[Instance, ...], peers: Peers, registry: Registry, archive: Archive
) -> Observation:
    """What the store and the agents tell."""
    registered, archived, reports = await asyncio.gather(
        sight(registry.look(), READING),
        sight(archive.look(), READING),
        asyncio.gather(*(sight(peers.ask(each, urgent=False), PEER_DEADLINE + 1) for each in listed)),
    )
    heard = {each.name for each, report in zip(listed, reports, strict=True) if isinstance(report, Known)}
    unlisted = address.omitted(registered, group, heard)
    found = await answering(peers, unlisted, group, PEER_DEADLINE + 1)
    probed = (*listed, *unlisted, *address.struck_off(registered, group, heard))
    probes = await asyncio.gather(*(sight(peers.occupied(each), PEER_DEADLINE + 1) for each in probed))
    mark = registered.value.registry_id if isinstance(registered, Known) else ""
    nothing = Disk(Stamp(NOBODY, NOBODY, NOBODY, cluster=cluster, registry_id=mark), Data.ABSENT)
    return Observation(
        now=0.0,
        me=NOBODY,
        cluster=cluster,
        group=group,
        disk=Known(nothing),
        process=Stopped(),
        registry=registered,
        peers={each.name: report for each, report in zip(listed, reports, strict=True)} | found,
        probes={each.name: probe for each, probe in zip(probed, probes, strict=True)},
        archive=restorable(archived, registered),
    )


async def sight(question: Awaitable[T], deadline: float) -> Sight[T]:
    """The answer, or why there is none within so many seconds."""
    try:
        async with asyncio.timeout(deadline):
            return Known(await question)
    except TimeoutError:
        return Unknown(f"no answer within {deadline:g} s")
    except (Unavailable, Refused, Corrupt) as trouble:
        return Unknown(str(trouble))
