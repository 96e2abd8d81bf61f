"""A further machine was made from an image of a voter's disk: two agents tell of a log of one member."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.sim.stage import healthy
from tests.sim.stories import WELL, generations, leader, told
from tests.sim.test_reverts_and_more import off, on
from tests.sim.test_set_back import images, power_cycled, set_back
from tests.sim.test_who_had_come_how_far import serves

if TYPE_CHECKING:
    from eco.sim.disk import Volume
    from eco.sim.stage import Stage


async def cloned(stage: Stage, image: Volume) -> None:
    machine = stage.add("d")
    machine.volume.stamp, machine.volume.files, machine.volume.known = image.stamp, image.files, image.known
    machine.start_agent()
    await stage.for_seconds(5)


@pytest.mark.parametrize("throw", range(2))
def test_a_voter_that_lagged_and_an_old_copy_are_no_majority_that_was_set_back(throw: int) -> None:
    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        for names in ("a", "bc"):
            await stage.for_seconds(60)
            off(stage, names)
        await cloned(stage, before["b"])
        stage.network.parts = {"a": 1, "d": 1}
        on(stage, "abc")
        await stage.for_seconds(60)
        stage.network.parts = {}
        await stage.for_seconds(60)
        stage.take_away("d", gone=True)

        while leader(stage).name != "a":
            leader(stage).kill_etcd()
            await stage.for_seconds(1)
            await stage.until(healthy("abc"), WELL, "well")
        await stage.for_seconds(60)

        assert generations(stage) == [1]

    told("abc", story, throw=throw)


def test_a_copy_does_not_hide_that_its_original_was_set_back() -> None:
    """Of two that were set back one has to start, and each would leave it to the other."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(120)
        off(stage)
        latest = images(stage)
        set_back(stage, {"a": before["a"], "b": before["b"], "c": latest["c"]})
        await cloned(stage, latest["b"])

        on(stage, "abc")

        await stage.until(serves, WELL, "it serves")
        assert generations(stage) == [1]

    told("abc", story)
