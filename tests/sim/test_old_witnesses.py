"""What a node has heard in an outage looks stale, and is not (decision 49)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.sim.stage import healthy
from tests.sim.stories import INSTANT, LONG, WELL, destroy, told
from tests.sim.test_copied_disks import cloned
from tests.sim.test_other_times import in_step, put_back
from tests.sim.test_restored_stores import recover, restore
from tests.sim.test_reverts_and_more import off, on
from tests.sim.test_set_back import OFTEN, images, power_cycled
from tests.sim.test_sources_that_blink import heard_by_one_image
from tests.sim.test_who_had_come_how_far import serves

if TYPE_CHECKING:
    from eco.sim.stage import Stage


def test_a_newer_copy_of_the_store_is_no_sign_that_the_cluster_has_gone_on() -> None:
    """A person tries another copy while all are off. Its sign of life has counted further, and without the witness a,
    which was off when that copy was made."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        older = dict(stage.store.objects)
        off(stage, "a")
        await stage.for_seconds(60)
        newer = await heard_by_one_image(stage, "bcde", older)

        off(stage, "ae")
        restore(stage, newer)
        on(stage, "a")
        await stage.for_seconds(5)
        on(stage, "bcd")
        await stage.for_seconds(LONG)

        assert not serves(stage)
        on(stage, "e")
        await stage.for_seconds(10)
        await recover(stage, "e")
        await stage.until(healthy("abcde"), WELL, "well")

    told("abcde", story)


def test_a_copy_that_was_heard_in_this_outage_lets_young_images_await_its_original() -> None:
    """To a and b it is all as after a drill: nothing but the copy has told that they lack something."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(15)
        stage.store.down = "503"
        before = await power_cycled(stage)
        await stage.for_seconds(25)
        await stage.until(in_step("c"), WELL, "in step", every=INSTANT)
        off(stage)
        stage.store.recover()
        put_back(stage, before, "ab")
        await cloned(stage, images(stage)["c"])
        on(stage, "a")
        await stage.for_seconds(20)

        destroy(stage, "d")
        on(stage, "b")
        await stage.for_seconds(2 * LONG)

        assert not serves(stage)
        on(stage, "c")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, snapshots_every=100 * OFTEN)
