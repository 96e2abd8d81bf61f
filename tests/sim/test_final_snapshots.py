"""The snapshot of the last node to stop, and a store that is not well just then."""

from __future__ import annotations

from eco.sim.stage import Stage, healthy
from tests.sim.stories import INSTANT, WELL, founded, told
from tests.sim.test_reverts_and_more import off, on


def test_the_final_snapshot_outlasts_a_store_that_fails_for_some_seconds() -> None:
    async def story(stage: Stage) -> None:
        machines = stage.machines.values()
        await stage.for_seconds(100)
        stage.store.down = "503"
        for machine in machines:
            machine.stop_agent()
        await stage.until(lambda _: all(m.process is None for m in machines), WELL, "stopped", every=INSTANT)
        await stage.for_seconds(10)

        stage.store.recover()
        await stage.for_seconds(60)

        for machine in machines:
            machine.lose_power()
            machine.volume.wipe()
            machine.supervised = True
            machine.power_on()
        await stage.until(founded(2), WELL, "recovered")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)


def test_no_final_snapshot_goes_into_a_store_that_is_not_mounted() -> None:
    """It would be taken for the newest that there is."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        off(stage)
        stage.store.objects = {}
        on(stage, "c")
        await stage.for_seconds(60)

        stage.machines["c"].stop_agent()
        await stage.for_seconds(90)

        assert not [key for key in stage.store.objects if "/snapshots/" in key]

    told("abc", story)
