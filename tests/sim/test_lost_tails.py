"""The power goes, and one of the two disks that hold the last writes comes back without them. No record tells."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.sim.stage import healthy
from tests.sim.plays import copied
from tests.sim.stories import INSTANT, WELL, followers, holds, leader, serving, sign_of_life, told
from tests.sim.test_other_times import put_back
from tests.sim.test_reverts_and_more import off, on

if TYPE_CHECKING:
    from eco.sim.stage import Stage


async def lose_a_tail(stage: Stage) -> tuple[str, str]:
    """All are off. Gives the two that lack the last writes, and the one that has them."""
    await stage.for_seconds(60)
    whole, (harmed, behind) = leader(stage), followers(stage)
    beat = sign_of_life(stage)
    await stage.until(lambda _: sign_of_life(stage) != beat, WELL, "a sign of life", every=INSTANT)
    behind.lose_power()
    image, cluster = copied(harmed.volume), serving(stage)
    last = cluster.committed
    await stage.until(lambda _: cluster.committed.index > last.index + 2, WELL, "more writes", every=INSTANT)
    off(stage)
    assert holds(harmed, cluster.committed)
    put_back(stage, {harmed.name: image}, harmed.name)
    return harmed.name + behind.name, whole.name


@pytest.mark.parametrize("late", [0.0, 0.5, 2.0])
def test_who_comes_back_a_moment_after_the_others_is_heard(late: float) -> None:
    async def story(stage: Stage) -> None:
        lacking, whole = await lose_a_tail(stage)

        on(stage, lacking)
        await stage.for_seconds(late)
        on(stage, whole)

        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)


@pytest.mark.parametrize("throw", range(6))
def test_the_longest_log_leads_although_it_does_not_know_what_was_committed(throw: int) -> None:
    async def story(stage: Stage) -> None:
        lacking, whole = await lose_a_tail(stage)
        files, shorter = (stage.machines[name].volume.files for name in (whole, lacking[1]))
        assert files is not None
        assert shorter is not None
        files.applied = shorter.applied

        on(stage)

        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, throw=throw)
