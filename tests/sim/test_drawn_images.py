"""What the random plays of `tests.sim.plays` have found."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.core.model import Presence
from eco.sim.disk import Volume
from eco.sim.stage import healthy
from tests.sim.stories import AVAILABLE, INSTANT, LONG, WELL, founded, holds, next_beat, serving, told
from tests.sim.test_images_of_all_ages import forgotten_since
from tests.sim.test_other_times import in_step, put_back
from tests.sim.test_restored_stores import recover
from tests.sim.test_reverts_and_more import off, on
from tests.sim.test_set_back import OFTEN, images, power_cycled, set_back

if TYPE_CHECKING:
    from eco.sim.stage import Stage


@pytest.mark.parametrize("images_are", ["20 s old", "10 minutes old, and the store is away"])
@pytest.mark.parametrize("throw", [0, 8, 9])
def test_images_do_not_outvote_who_was_never_off(images_are: str, throw: int) -> None:
    """c's etcd runs all the time, and its agent answers. Who would win an election is a matter of chance."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        await next_beat(stage)
        if images_are.startswith("20 s"):
            await stage.for_seconds(20)
            before = images(stage)
        else:
            stage.store.down = "503"
        await stage.for_seconds(20)
        await stage.until(in_step("c"), WELL, "in step", every=INSTANT)
        off(stage, "ab")
        put_back(stage, before, "ab")
        on(stage, "ab")
        await stage.for_seconds(60)
        stage.store.recover()
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, throw=throw)


@pytest.mark.parametrize(("later", "throw"), [*((0, throw) for throw in range(8)), (1, 0), (30, 0)])
def test_old_images_do_not_elect_who_lacks_the_last_write(later: int, throw: int) -> None:
    """c and d were never off, and one of them alone has what was acknowledged last; a and b are two of the three votes
    that a leader needs."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)

        def one_has_it(stage: Stage) -> bool:
            return sum(holds(stage.machines[name], serving(stage).committed) for name in "cd") == 1

        await stage.until(one_has_it, 20_000, "one lacks it", every=INSTANT)
        off(stage, "ab")
        put_back(stage, before, "ab")
        on(stage, "b")
        await stage.for_seconds(later)
        on(stage, "a")
        await stage.until(healthy("abcd"), WELL, "well")

    told("abcd", story, snapshots_every=OFTEN, throw=throw)


def test_a_person_may_say_what_he_is_asked_to_say() -> None:
    """All were set back once, which was registered. Now b has an image of before that, and c one of since, on new
    volumes; a was never off, and has everything."""

    async def story(stage: Stage) -> None:
        older = await power_cycled(stage, await aged(stage))
        await stage.until(founded(2), WELL, "registered anew")
        await stage.for_seconds(OFTEN)
        newer = images(stage)
        await stage.for_seconds(OFTEN)
        await stage.until(in_step("a"), WELL, "in step", every=INSTANT)
        off(stage, "bc")
        for name, image in (("b", older["b"]), ("c", newer["c"])):
            machine = stage.machines[name]
            machine.volumes.clear()
            machine.mount(Volume(f"restored-{name}", image.stamp, image.files))
        await stage.for_seconds(LONG)
        assert "awaiting b, who may have them; or go on without: eco recover" in stage.scene()
        await recover(stage, "c")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, snapshots_every=OFTEN)


async def aged(stage: Stage) -> dict[str, Volume]:
    """Images, and ten minutes more."""
    taken = await power_cycled(stage)
    await stage.for_seconds(2 * OFTEN)
    return taken


def test_the_only_member_goes_on_from_an_image_of_an_earlier_generation_that_had_two() -> None:
    """Its etcd waits for the vote of a, who has left."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        older = await power_cycled(stage, await aged(stage))
        await stage.until(founded(2), WELL, "registered anew")
        members = dict(serving(stage).members)
        stage.provider.desired = 1
        stage.machines["a"].presence = Presence.LEAVING
        await stage.until(healthy("b"), WELL, "a has left")
        stage.take_away("a", gone=True)
        await stage.for_seconds(2 * OFTEN)
        cluster = serving(stage)
        off(stage, "b")
        put_back(stage, older, "b")
        cluster.members = members  # as its log says
        stage.judge.obeying = True  # what came after that one is on no disk any more
        on(stage, "b")
        await stage.until(healthy("b"), WELL, "recovered from the newest snapshot")

    told("ab", story, snapshots_every=OFTEN, loses=True)


def test_who_obeys_is_told_what_else_to_say() -> None:
    """Two disks were mixed up, and one of them is said to be lost, as an agent asks."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        stage.machines["a"].exchange(stage.machines["b"])
        await stage.for_seconds(LONG)
        assert "eco recover --lost b" in stage.scene()
        await recover(stage, "a", "b")
        await stage.for_seconds(LONG)
        assert healthy("abc")(stage) or "eco recover" in stage.scene(), stage.scene()

    told("abc", story)


@pytest.mark.parametrize("late", [300.2, 301.5])
def test_who_boots_as_others_stop_waiting_does_not_join_them_with_what_they_gave_up(late: float) -> None:
    """a and b are from images of ten minutes ago, and go on without c after five minutes."""

    async def story(stage: Stage) -> None:
        await stage.until(lambda _: stage.judge.acknowledged > 3, WELL, "written to")
        before = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        off(stage)
        put_back(stage, before, "ab")
        forgotten_since(stage, before["a"])
        on(stage, "ab")
        await stage.for_seconds(late)
        on(stage, "c")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, snapshots_every=OFTEN, loses=True, policy=AVAILABLE)


def test_whose_loss_is_said_may_still_have_most() -> None:
    """a's disk is a copy of b's; b and c are from older images. a is called lost, as b asks, and its disk is there."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        copy = images(stage)["b"]
        await stage.for_seconds(OFTEN)
        off(stage)
        set_back(stage, {"a": copy, "b": before["b"], "c": before["c"]})
        forgotten_since(stage, copy)
        on(stage)
        await stage.until(lambda stage: "eco recover --lost a" in stage.scene(), WELL, "asked", every=INSTANT)
        await stage.for_seconds(LONG)
        await recover(stage, "b", "a")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, snapshots_every=100 * OFTEN)


@pytest.mark.parametrize("throw", range(4))
def test_images_await_an_intact_voter_that_is_paused_and_say_so(throw: int) -> None:
    """Also at a look at which the other intact one does not tell how far it has come."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        await stage.until(in_step("d"), WELL, "in step", every=INSTANT)
        off(stage, "abce")
        put_back(stage, before, "abc")
        stage.machines["e"].volume.paused = True
        on(stage, "abce")
        await stage.for_seconds(LONG)
        assert any(said in stage.scene() for said in ("run `eco resume` on e", "is paused: run `eco resume` there"))
        off(stage, "e")
        stage.machines["e"].volume.paused = False
        on(stage, "e")
        await stage.until(healthy("abcde"), WELL, "well")

    told("abcde", story, snapshots_every=OFTEN, throw=throw)
