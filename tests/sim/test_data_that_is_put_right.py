"""A person puts the data right under an agent that runs on: what was found out of the wrong data is not true of it."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from eco.core.model import DataSet
from eco.sim.disk import Aside
from eco.sim.stage import Stage, healthy
from tests.sim.stories import LONG, WELL, destroy, followers, founded, generations, leader, told, wipe
from tests.sim.test_lent_databases import said
from tests.sim.test_set_back import power_cycled

if TYPE_CHECKING:
    from eco.sim.machine import Machine


async def off_in_turn(stage: Stage) -> tuple[Machine, Machine, Machine]:
    """The leader, which has lost its power; a follower that had lost its ten seconds before; and the third."""
    await stage.for_seconds(100)
    longest, (behind, third) = leader(stage), followers(stage)
    behind.lose_power()
    await stage.for_seconds(10)
    longest.lose_power()
    return longest, behind, third


def test_a_log_that_gave_nothing_counts_again_once_it_is_mended() -> None:
    async def story(stage: Stage) -> None:
        longest, behind, destroyed = await off_in_turn(stage)
        destroy(stage, destroyed.name)
        right = longest.volume.files
        assert right is not None
        longest.volume.files = replace(right, damage="the database is missing", rotten=True)
        stage.provider.desired, behind.volume.room = 2, 0
        for machine in (longest, behind):
            machine.power_on()
        await stage.until(lambda _: "could not be restored" in said(behind), WELL, "the longest log is given up")

        longest.volume.files = right
        await stage.for_seconds(10)
        behind.volume.mend()

        await stage.until(founded(2), WELL, "founded")
        assert stage.judge.charters[2].by == longest.name

    told("abc", story)


def test_that_etcd_died_of_a_wrong_disk_is_not_held_against_the_right_one() -> None:
    async def story(stage: Stage) -> None:
        a, b, c = stage.machines.values()
        wrong = (await power_cycled(stage))["a"]
        assert wrong.files is not None
        wrong.files.unstartable = True
        wipe(a)
        await stage.until(healthy("abc"), WELL, "well")
        right = a.volume
        for machine in (a, b, c):
            machine.lose_power()
        stage.store.denied.add("a")
        a.mount(wrong)
        await stage.for_seconds(LONG)
        stage.store.heal()

        a.volume = right
        b.power_on()

        await stage.until(lambda _: stage.scene().count("SERVING") == 2, WELL, "a majority serves")
        assert generations(stage) == [1]

    told("abc", story)


def test_a_data_set_that_was_still_being_copied_is_made_ready_again() -> None:
    async def story(stage: Stage) -> None:
        longest, behind, third = await off_in_turn(stage)
        part, whole = rescued(behind), rescued(longest)
        for machine in (longest, behind, third):
            wipe(machine)
        volume = longest.volume
        volume.asides["rescued"] = part
        await stage.until(lambda _: 2 in volume.sides, WELL, "the part that is there is begun with")
        third.lose_power()
        await stage.until(lambda _: volume.sides[2].restored is not None, WELL, "it is ready")
        assert generations(stage) == [1]

        volume.asides["rescued"] = whole
        third.power_on()

        await stage.until(founded(2), WELL, "founded")
        loss = stage.judge.charters[2].loss
        assert loss is not None
        assert loss.index == whole.data.last_index > part.data.last_index

    told("abc", story)


def rescued(machine: Machine) -> Aside:
    """Its data, as a person would copy it into `eco/old/`."""
    stamp, files = machine.volume.stamp, machine.volume.files
    assert stamp is not None
    assert files is not None
    assert files.log is not None
    data = DataSet(machine.name, "rescued", stamp.generation, stamp.incarnation, *files.log.rank)
    return Aside(data, files, stamp.cluster, stamp.registry_id)
