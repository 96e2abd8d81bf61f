"""A person gives the nodes of a written list other names, and leaves them at their addresses and on their disks."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.sim.ports import StageProvider
from eco.sim.stage import Stage, healthy
from eco.status.asked import RecoverRequest, order_of
from tests.sim.stories import BORN, LONG, SEED, WELL, generations, played

if TYPE_CHECKING:
    from eco.core.model import Group


def rename(stage: Stage, **names: str) -> None:
    """These machines are off, and have other names."""
    for old, new in names.items():
        machine = stage.machines[old]
        stage.take_away(old, gone=False)
        stage.add(new, machine.volume).address = machine.address
    stage.provider.written = dict.fromkeys(stage.machines, "".join(stage.machines))


async def born(stage: Stage) -> None:
    stage.provider.written, stage.provider.identity = dict.fromkeys("abc", "abc"), ""
    stage.start()
    await stage.until(healthy("abc"), BORN, "born")
    await stage.for_seconds(70)


@pytest.mark.parametrize("agents", ["down", "without the store"])
def test_nothing_is_founded_beside_voters_that_serve_under_their_old_names(
    agents: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The new list, of x, y and z, has reached the first node only; and a person calls the silent y and z lost."""
    stage, plain = Stage(SEED, "abc"), StageProvider.look

    async def look(provider: StageProvider) -> Group:
        group, new = await plain(provider), provider._me == "x"
        names = {"b": "y", "c": "z"} if new else {"x": "a"}
        renamed = (replace(i, name=names.get(i.name, i.name)) for i in group.instances)
        return replace(group, instances=tuple(sorted(renamed, key=lambda i: i.name)))

    async def story() -> None:
        await born(stage)
        for name in "bc":
            if agents == "down":
                stage.machines[name].supervised = False
                stage.machines[name].kill_agent()
            else:
                stage.store.cut.add(name)
        rename(stage, a="x")
        stage.machines["x"].start_agent()
        await stage.for_seconds(LONG)

        agent = stage.machines["x"].agent
        assert agent is not None
        lost = RecoverRequest(number=2, lost=(("y", ""), ("z", "")), by="a person")
        await agent.world.registry.order(order_of(lost, "x", agent.world.wall()))
        await stage.for_seconds(2 * LONG)

    monkeypatch.setattr(StageProvider, "look", look)

    assert generations(played(stage, story)) == [1]


def test_new_names_that_are_taken_back_cost_nothing() -> None:
    stage = Stage(SEED, "abc")

    async def story() -> None:
        await born(stage)
        rename(stage, a="x", b="y", c="z")
        stage.start()
        await stage.for_seconds(30)

        rename(stage, x="a", y="b", z="c")
        for name in "ab":
            stage.machines[name].start_agent()
        await stage.until(lambda _: any(cluster.leads() for cluster in stage.clusters.values()), WELL, "two serve")
        stage.machines["c"].start_agent()

        await stage.until(healthy("abc"), WELL, "all serve")

    assert generations(played(stage, story)) == [1]
