"""Whole recoveries: agents that run, a cluster that lost its quorum for good, and what they leave in the journal."""

from __future__ import annotations

import shutil
from contextlib import AsyncExitStack
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.core import steps as s
from eco.core.decision import Situation
from eco.core.model import Exit, Origin, Snapshot, Verdict
from eco.core.policy import Policy
from tests.agent.test_agent_act import disk, registry, stamp
from tests.agent.test_agent_loop import journal, outcomes, serves
from tests.support import wait_until

if TYPE_CHECKING:
    from eco.core.model import Charter, Group
    from tests.agent.world import Node, Site

SOON = 20.0
"""Seconds in which everything here comes about, unless something is wrong."""
HASTY = Policy(leaderless=0.6, gather_patience=0.3, alive_watch=0.3, recovery_patience=0.5)


async def wiped(node: Node) -> None:
    """Its disk is emptied, and an agent begins on it."""
    node.child.end(Exit.CRASHED)
    shutil.rmtree(node.directory)
    await node.reborn()


async def lives(stack: AsyncExitStack, *nodes: Node) -> None:
    """Their agents run."""
    for node in nodes:
        node.agent(HASTY)
        node.decisions.clear()
        await stack.enter_async_context(node.living())


def all_serve(*nodes: Node) -> bool:
    return all(node.decisions and serves(node.decisions[-1]) for node in nodes)


async def newest(node: Node) -> Charter:
    return [c for c in (await registry(node)).charters if c.verdict is Verdict.FOUNDS][-1]


async def left_alone(site: Site) -> Node:
    """Of a cluster of a, b and c the provider says that b and c are gone for good; gives a."""
    await site.alive("abc")
    a, b, c = site.nodes.values()
    for node in (b, c):
        node.child.end(Exit.CRASHED)
    gone(a, "bc")
    return a


def gone(node: Node, names: str) -> Group:
    """The node's provider says that these disks will not come back; what it said before."""
    group = node.provider.group
    left = tuple(i for i in group.instances if i.name not in names)
    node.provider.group = replace(group, instances=left, gone=tuple(names), desired=len(left))
    return group


async def test_a_lone_survivor_founds_a_generation_and_the_wiped_join_it(site: Site) -> None:
    await site.alive("abc")
    a, b, c = site.nodes.values()
    for node in (b, c):
        await wiped(node)

    async with AsyncExitStack() as stack:
        await lives(stack, a, b, c)
        await wait_until(lambda: all_serve(a, b, c), SOON, "all serve again")

    charter = await newest(a)
    assert (charter.number, charter.origin, charter.source, charter.by) == (2, Origin.SURVIVOR, "member", "a")
    assert "b (wiped) and c (wiped)" in charter.evidence
    assert {n.child.cluster for n in (a, b, c)} == {charter.cluster_id}
    assert [aside.generation for aside in disk(a).aside] == [1]
    steps = [e["step"] for e in journal(a) if e["outcome"] == "begins"]
    order = ("Freeze", "Restore", "Found", "Swap", "Start")
    assert [steps.index(step) for step in order] == sorted(steps.index(step) for step in order)
    assert charter.loss is not None
    (said,) = outcomes(a, s.Found)
    assert said == f"done: generation 2 is founded from the log of {charter.by}; lost: {charter.loss.says}"
    begun = next(e for e in journal(a) if e["step"] == "Found" and e["outcome"] == "begins")
    assert begun["facts"]["disk"]["known"]["restored"]["number"] == 2


async def test_a_survivor_whose_peers_are_gone_goes_on_alone_and_shows_what_it_lost(site: Site) -> None:
    a = await left_alone(site)

    async with AsyncExitStack() as stack:
        await lives(stack, a)
        await wait_until(lambda: all_serve(a), SOON, "it serves again")
        await wait_until(lambda: a.page is not None and a.page.lost is not None, SOON, "it is shown")

    assert a.page is not None
    assert a.page.founding is not None
    assert (a.page.founding.number, a.page.lost) == (2, (await newest(a)).loss)


async def test_a_group_that_was_wiped_begins_again_from_its_snapshot(site: Site) -> None:
    await site.alive("abc")
    nodes = tuple(site.nodes.values())
    key = "k/snapshots/00000001/0000000000000007-x.db.zst"
    site.snapshots.append(Snapshot(key, revision=7, stored_size=100, generation=1, consistent_index=1))
    site.store.objects[f"{key}.json"] = b"{}"
    for node in nodes:
        await wiped(node)

    async with AsyncExitStack() as stack:
        await lives(stack, *nodes)
        await wait_until(lambda: all_serve(*nodes), SOON, "all serve again")

    charter = await newest(nodes[0])
    assert (charter.number, charter.origin, charter.source) == (2, Origin.SNAPSHOT, key)
    assert charter.loss is not None
    assert charter.loss.revision == 7
    assert {n.child.cluster for n in nodes} == {charter.cluster_id}


@pytest.mark.parametrize("step", [s.Freeze, s.Restore, s.Found, s.Swap, s.Start])
async def test_an_agent_killed_as_it_takes_a_step_is_followed_by_one_that_finishes(
    step: type[s.Step], site: Site
) -> None:
    a = await left_alone(site)
    async with AsyncExitStack() as stack:
        await lives(stack, a)
        await a.decides(lambda d: isinstance(d.step, step), step.__name__, SOON)
    await a.reborn()

    async with AsyncExitStack() as stack:
        await lives(stack, a)
        await wait_until(lambda: all_serve(a), SOON, "it serves again")

    charters = (await registry(a)).charters
    assert [charter.number for charter in charters] == [1, 2]
    assert (stamp(a).generation, a.child.cluster) == (2, charters[1].cluster_id)


async def test_a_frozen_node_goes_on_where_its_generation_serves_after_all(site: Site) -> None:
    """A provider says that b and c are gone, and takes it back: the number is burnt, and nothing has happened."""
    await site.alive("abc")
    a, b, c = site.nodes.values()
    for node in (a, b, c):
        node.child.end(Exit.CRASHED)
    truth = gone(a, "bc")
    a.archive.hangs = True  # a claim that may be lossy waits for the snapshots
    async with AsyncExitStack() as stack:
        await lives(stack, a)
        await a.decides(lambda d: d.situation is Situation.FROZEN, "it is frozen", SOON)
        a.provider.group = truth
        await lives(stack, b, c)
        await wait_until(lambda: all_serve(a, b, c), SOON, "all serve again")

    charters = (await registry(a)).charters
    assert [(charter.number, charter.verdict) for charter in charters] == [(1, Verdict.FOUNDS), (2, Verdict.BURNS)]
    assert (stamp(a).pledge, stamp(a).side, stamp(a).generation) == (None, None, 1)
    assert disk(a).aside == ()
