"""The store is too old to tell that disks were set back, and the newest log lies on another node than its own."""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.sim.stage import healthy
from tests.sim.plays import ON_IT, copied
from tests.sim.stories import WELL, told
from tests.sim.test_restored_stores import recover, restore

if TYPE_CHECKING:
    from eco.sim.stage import Stage


def test_a_majority_that_lacks_what_was_committed_awaits_it_although_no_record_tells_that_it_was_set_back() -> None:
    async def story(stage: Stage) -> None:
        a, b, c = stage.machines.values()
        await stage.for_seconds(70)
        store = dict(stage.store.objects)
        await stage.for_seconds(30)
        images = {b: copied(b.volume), c: copied(c.volume)}
        await stage.for_seconds(300)

        for machine in (a, b, c):
            machine.lose_power()
        restore(stage, store)
        for machine, image in {a: copied(b.volume), **images}.items():
            for what in ON_IT:
                setattr(machine.volume, what, getattr(image, what))
            machine.power_on()
            await stage.for_seconds(10)
        await stage.for_seconds(900)

        assert all(cluster.leads() is None for cluster in stage.clusters.values())
        await recover(stage, "b", "a")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, loses=True)
