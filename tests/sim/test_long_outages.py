"""What is said when an outage that has lasted comes to its end."""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.sim.stage import healthy
from tests.sim.stories import INSTANT, WELL, followers, founded, told

if TYPE_CHECKING:
    from eco.sim.stage import Stage


def test_a_founder_whose_etcd_is_starting_calls_no_person() -> None:
    def is_well_unasked(stage: Stage) -> bool:
        assert "no election takes so long" not in stage.scene()
        return healthy("abc")(stage)

    async def story(stage: Stage) -> None:
        lost = followers(stage)
        for machine in lost:
            machine.lose_power()
        await stage.for_seconds(300)

        for machine in lost:
            machine.volume.wipe()
            machine.power_on()
        await stage.until(founded(2), WELL, "founded", every=INSTANT)

        await stage.until(is_well_unasked, WELL, "well", every=INSTANT)

    told("abc", story)
