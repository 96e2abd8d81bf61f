"""The store is too old to tell that disks were set back, and the newest log lies on another node than its own."""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.sim.stage import healthy
from tests.sim.plays import ON_IT, copied
from tests.sim.stories import LONG, WELL, told
from tests.sim.test_copied_disks import cloned
from tests.sim.test_images_of_all_ages import forgotten_since
from tests.sim.test_other_times import put_back
from tests.sim.test_restored_stores import recover, restore
from tests.sim.test_reverts_and_more import off, on
from tests.sim.test_who_had_come_how_far import serves

if TYPE_CHECKING:
    from eco.sim.disk import Volume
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


async def store_then_images(stage: Stage, names: str) -> tuple[dict[str, bytes], dict[str, Volume]]:
    """A copy of the store, and images of these disks that are younger: it cannot tell that they were set back."""
    await stage.for_seconds(70)
    store = dict(stage.store.objects)
    await stage.for_seconds(30)
    return store, {name: copied(stage.machines[name].volume) for name in names}


def test_images_await_who_is_off_where_only_a_damaged_log_tells_what_they_lack() -> None:
    async def story(stage: Stage) -> None:
        store, images = await store_then_images(stage, "bcd")
        await stage.for_seconds(100)
        off(stage)
        restore(stage, store)
        put_back(stage, images, "bcd")
        files = stage.machines["a"].volume.files
        assert files is not None
        files.unstartable = True
        on(stage, "a")
        await stage.for_seconds(30)

        on(stage, "bcd")
        await stage.for_seconds(400)

        assert all(cluster.leads() is None for cluster in stage.clusters.values())
        on(stage, "e")
        await stage.until(serves, WELL, "it serves")

    told("abcde", story)


def test_images_leave_an_ordered_recovery_to_a_copy_that_has_more_although_not_all() -> None:
    """Who had all has told so, and is lost."""

    async def story(stage: Stage) -> None:
        store, images = await store_then_images(stage, "ab")
        await stage.for_seconds(100)
        copy = copied(stage.machines["c"].volume)
        await stage.for_seconds(100)
        off(stage)
        restore(stage, store)
        put_back(stage, images, "ab")
        stage.machines["c"].volume.paused = True
        on(stage, "c")
        await cloned(stage, copy)
        on(stage, "ab")
        await stage.for_seconds(30)
        off(stage, "c")
        stage.machines["c"].volume.wipe()
        forgotten_since(stage, copy)
        await stage.for_seconds(LONG)

        await recover(stage, "a", "c")

        await stage.until(serves, WELL, "it serves")
        assert stage.judge.charters[2].by == "d"

    told("abc", story)
