"""Where the agents of a configured group answer, this node's own among them."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import TYPE_CHECKING

from eco.agent.address import recall
from eco.cli.calling import as_the_node
from eco.cli.survey import Endpoint, of
from eco.errors import Refused, Unavailable

if TYPE_CHECKING:
    from ssl import SSLContext

    from eco.config import Config
    from eco.core.model import Instance

LOOPBACK = {"0.0.0.0": "127.0.0.1", "::": "::1"}  # noqa: S104  # to be called, not to be bound
"""How to call, from this machine, an agent that listens on every address."""
BRIEF, DEADLINE = 5.0, 30.0
"""Seconds for the provider: where this node remembers its last answer, and where nothing can stand in for it."""


async def everybody(config: Config, tls: SSLContext | None = None) -> tuple[Endpoint, ...]:
    """Every instance the provider lists, to be called with `tls`, or as this node calls it. While the provider
    is silent, those that this node's agent has heard of last.

    Raises `Unavailable`, and `Refused` as `calling.as_the_node`.
    """
    instances = recall(config.etcd.data_dir / "eco" / "group.json")
    try:
        instances = await _listed(config, BRIEF if instances else DEADLINE)
    except (Unavailable, Refused):
        if not instances:
            raise
    finally:
        await config.provider.close()
    return of(instances, tls or as_the_node(config))


async def _listed(config: Config, deadline: float) -> tuple[Instance, ...]:
    try:
        async with asyncio.timeout(deadline):
            return (await config.provider.look()).instances
    except TimeoutError:
        raise Unavailable(f"the provider gave no answer within {deadline:g} s") from None


async def myself(config: Config) -> Endpoint:
    """This node's agent, called from this machine. Raises as `everybody`."""
    listed = await everybody(config)
    mine = next((each for each in listed if each.name == config.provider.me), None)
    if mine is None:
        raise Unavailable(f"this node, {config.provider.me}, is not on the provider's list: its address is not known")
    host = config.listen_address or mine.host
    return replace(mine, host=LOOPBACK.get(host, host))
