"""`eco recover --take-over`: a group is to take the place of the one whose store it looks at (decision 60)."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.core.policy import Policy
from eco.core.sight import Known
from eco.errors import Refused, Unavailable
from eco.orders import facts, takeover
from eco.registry import Registry
from eco.sim.agent import CLUSTER
from eco.sim.faults import EIO
from eco.sim.ports import StageArchive
from eco.sim.stage import Provider, healthy
from eco.sim.store import StageStore
from tests.sim.stories import LONG, WELL, destroy, generations, order, serving, told
from tests.sim.test_human_mistakes import says

if TYPE_CHECKING:
    from eco.sim.machine import Machine
    from eco.sim.stage import Stage


async def another_group(stage: Stage) -> Machine:
    """Of x, y and z, which have come to look at the store."""
    group = Provider(stage, 3, identity="heir")
    for name in "xyz":
        stage.add(name).provider = group
        stage.machines[name].start_agent()
    await stage.for_seconds(30)
    return stage.machines["x"]


async def take_over(machine: Machine) -> None:
    """The command on this machine."""
    assert machine.agent is not None
    world, registry = machine.agent.world, Registry(StageStore(machine.store, machine.name), CLUSTER, machine.name)
    group = await world.provider.look()
    o = await facts.ask(CLUSTER, Known(group), group.instances, world.peers, registry, StageArchive(machine, CLUSTER))
    await takeover.carry_out(takeover.wished(o), registry, Policy().alive_watch, "a person", lambda _: None)


def deeds(stage: Stage) -> list[str]:
    return [key for key in stage.store.objects if "/owners/" in key]


def test_the_heir_of_a_group_that_has_ended_goes_on_from_its_backups() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        destroy(stage, "abc")
        heir = await another_group(stage)
        assert says(heir).endswith("eco recover --take-over")

        await take_over(heir)
        await stage.for_seconds(LONG)
        assert generations(stage) == [1], "it takes the store, and gives up nobody's disk"
        await order(stage, 2, *"abc")

        await stage.until(healthy("xyz"), WELL, "the heir serves")
        assert stage.judge.charters[2].source

    told("abc", story, snapshots_every=60.0, loses=True)


@pytest.mark.parametrize("leaders_agent", ["lives", "is dead"])
def test_the_store_of_a_cluster_that_serves_is_not_taken(leaders_agent: str) -> None:
    async def story(stage: Stage) -> None:
        heir, lead = await another_group(stage), serving(stage).leads()
        assert lead is not None
        if leaders_agent == "is dead":
            stage.machines[lead.machine].supervised = False
            stage.machines[lead.machine].kill_agent()

        with pytest.raises(Refused, match="of stage has just given a sign of life"):
            await take_over(heir)

        assert deeds(stage) == []

    told("abc", story)


def test_a_store_that_is_away_for_a_part_of_the_watch_is_not_taken() -> None:
    async def story(stage: Stage) -> None:
        heir = await another_group(stage)
        stage.store.cut |= set("abc")
        stage.later(60, lambda: stage.store.cut.add("x"))
        stage.later(100, lambda: stage.store.cut.remove("x"))

        with pytest.raises(Unavailable):
            await take_over(heir)

        assert deeds(stage) == []

    told("abc", story)


def test_no_store_is_taken_while_a_node_of_the_heir_cannot_tell_whose_data_it_holds() -> None:
    async def story(stage: Stage) -> None:
        destroy(stage, "abc")
        heir, blind = await another_group(stage), stage.machines["y"]
        blind.volume.trouble = EIO
        await stage.for_seconds(30)

        with pytest.raises(Refused, match="y cannot tell whose data"):
            await take_over(heir)
        assert deeds(stage) == []

        blind.volume.mend()
        await stage.for_seconds(30)
        await take_over(heir)
        assert len(deeds(stage)) == 1

    told("abc", story, loses=True)


def test_a_cluster_that_has_only_another_name_takes_its_store_while_it_serves() -> None:
    async def story(stage: Stage) -> None:
        stage.provider.identity = "renamed"
        await stage.for_seconds(LONG)
        a, b = stage.machines["a"], stage.machines["b"]
        assert "the registry belongs to stage, this group is renamed" in says(a)

        await take_over(a)

        destroy(stage, "c")
        stage.add("d").start_agent()
        await stage.until(healthy("abd"), WELL, "it heals again")
        assert (generations(stage), "belongs to" in says(b)) == ([1], False)

    told("abc", story)


def test_an_order_of_the_former_owner_ends_with_the_takeover() -> None:
    """Who undoes a mistake cannot withdraw it before, and the agents would have obeyed it within seconds."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(LONG)
        for machine in stage.machines.values():
            machine.lose_power()
        await take_over(await another_group(stage))
        await order(stage, 2, snapshot=min(stage.snapshots), accept_data_loss=True)
        destroy(stage, "xyz")
        for machine in stage.machines.values():
            machine.power_on()
        await stage.for_seconds(30)

        await take_over(stage.machines["a"])

        await stage.until(healthy("abc"), WELL, "it serves again")
        await stage.for_seconds(LONG)
        assert generations(stage) == [1]

    told("abc", story, snapshots_every=60.0)


def test_a_former_owner_that_serves_on_leaves_the_store_to_its_heir_once_that_serves() -> None:
    """It was only cut off. Till then its signs of life keep the heir from founding. Afterwards they would hold up every
    recovery of the heir; and where that runs on copies of its disks, its snapshots would pass for the heir's."""

    async def story(stage: Stage) -> None:
        heirs = Registry(StageStore(stage.store, "x"), CLUSTER, "x")

        async def writes() -> tuple[bool, bool]:
            """Whether signs of life and snapshots go on."""
            beat, snapshots = (await heirs.look()).alive, set(stage.snapshots)
            await stage.for_seconds(LONG)
            return (await heirs.look()).alive != beat, bool(stage.snapshots.keys() - snapshots)

        await heirs.take_over("stage", "heir", "a person")
        assert await writes() == (True, True)

        for _ in range(5):
            await heirs.beat(replace((await heirs.look()).alive, group="heir"))
            await stage.for_seconds(10)
        assert await writes() == (False, False)
        assert "this group is stage, which takes no more snapshots" in says(stage.machines["a"])

        await take_over(stage.machines["a"])
        assert await writes() == (True, True)

    told("abc", story, snapshots_every=60.0)
