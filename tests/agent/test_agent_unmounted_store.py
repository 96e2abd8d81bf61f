"""A store that is not mounted is an empty directory, and so is one that has lost everything."""

from __future__ import annotations

import asyncio
import shutil
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.agent.chores import Records
from eco.core.decision import Memory
from eco.core.policy import Policy
from eco.core.steps import Adopt
from eco.core.tick import tick
from eco.registry import Registry
from snapshot.file import FileStore
from tests.agent.world import Node, Site

if TYPE_CHECKING:
    from collections.abc import AsyncIterator
    from pathlib import Path

    from eco.core.decision import Decision


@pytest.fixture
async def site(tmp_path: Path) -> AsyncIterator[Site]:
    """Three nodes that serve, over a directory that they share."""
    (tmp_path / "store").mkdir()
    site = Site(tmp_path / "nodes", store=FileStore(tmp_path / "store"))  # type: ignore[arg-type]
    await site.alive("abc")
    yield site
    for node in site.nodes.values():
        node.data.close()


async def looked(node: Node) -> Decision:
    """One look, what is due after it, and what the next look decides."""
    async with asyncio.TaskGroup() as tasks:
        Records(node.world, node.loop.has_news).keep(await node.look(), tasks, Memory())
    o = await node.look()
    decision = tick(Memory(), o, Policy())
    node._show(o, decision, 0.0)
    return decision


def unmount(node: Node, there: Path) -> None:
    """Its agent starts again, and finds a directory of its own."""
    there.mkdir(exist_ok=True)
    node.world = replace(node.world, registry=Registry(FileStore(there), "k", node.name))
    node.agent()


async def test_an_empty_directory_that_the_others_do_not_see_is_no_registry(site: Site, tmp_path: Path) -> None:
    for node in site.nodes.values():
        unmount(node, tmp_path / f"unmounted-{node.name}")

    told = [await looked(node) for _ in range(2) for node in site.nodes.values()]

    assert not any(isinstance(decision.step, Adopt) for decision in told)
    assert all("is it mounted?" in str(decision.alarms) for decision in told)


async def test_a_store_that_has_lost_everything_is_filled_again_once_a_majority_has_looked(
    site: Site, tmp_path: Path
) -> None:
    shutil.rmtree(tmp_path / "store" / "k")
    a, b, c = site.nodes.values()

    steps = [(await looked(node)).step for node in (a, b, c, a)]

    assert [isinstance(step, Adopt) for step in steps] == [False, True, True, True]
