"""A volume that was late is mounted at last, over the directory in which etcd has been working since."""

from __future__ import annotations

import pytest

from eco.sim.stage import Stage, healthy
from tests.sim.stories import WELL, founded, generations, leader, mount_late, told, wipe
from tests.sim.test_restored_stores import recover
from tests.sim.test_set_back import power_cycled


@pytest.mark.parametrize("leads", [True, False])
def test_old_data_that_is_mounted_over_a_member_does_not_pass_for_its(*, leads: bool) -> None:
    """The first generation has had more elections than the second: its log would outrank all others."""

    async def story(stage: Stage) -> None:
        for _ in range(3):
            await power_cycled(stage)
        late = stage.machines["c"]
        volume = mount_late(late)
        wipe(stage.machines["a"])
        await stage.for_seconds(30)
        await recover(stage, "b", "c")
        await stage.until(founded(2), WELL, "recovered")
        await stage.until(healthy("abc"), WELL, "well")
        while (leader(stage) is late) is not leads:
            await power_cycled(stage)
        await stage.for_seconds(120)

        late.volume = volume
        await stage.for_seconds(60)

        assert generations(stage) == [1, 2]
        wipe(stage.machines["a"])
        wipe(stage.machines["b"])
        await stage.until(founded(3), WELL, "recovered again")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)
