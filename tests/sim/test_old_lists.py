"""A list of slots and volumes that is as old as that of Kubernetes gets when its watches are dead."""

from __future__ import annotations

import pytest

from eco.sim.stage import Stage, healthy
from providers.kubernetes import REFRESH
from tests.sim.stories import BORN, LONG, SEED, WELL, founded, generations, leader, leave_only, played, wipe
from tests.sim.test_reverts_and_more import off, on


async def born(stage: Stage) -> None:
    stage.provider.claims = True
    stage.start()
    await stage.until(healthy("abc"), BORN, "born")
    await stage.for_seconds(2 * REFRESH)


@pytest.mark.parametrize("throw", range(3))
def test_voters_that_are_newer_than_the_list_are_not_gone(throw: int) -> None:
    """Three become five. The leader, whose list had the two, loses its disk, and they lose their power."""
    stage = Stage(SEED + throw, "abc")

    async def story() -> None:
        await born(stage)
        stage.provider.desired = 5
        for name in "de":
            stage.add(name).start_agent()
        await stage.until(healthy("abcde"), WELL, "grown")
        await stage.for_seconds(3)
        first = leader(stage)
        stage.network.parts = dict.fromkeys(set("abc") - {first.name}, 1)
        await stage.for_seconds(1)

        off(stage, "de")
        wipe(first)
        stage.network.parts, stage.provider.late = {}, REFRESH
        await stage.for_seconds(LONG)
        on(stage, "de")

        await stage.until(healthy("abcde"), WELL, "well")
        assert generations(stage) == [1]
        stage.judge.whole()

    played(stage, story)


def test_voters_whose_slots_and_volumes_stay_away_are_gone() -> None:
    stage = Stage(SEED, "abc")

    async def story() -> None:
        await born(stage)

        await leave_only(stage, "a")
        stage.provider.gone.clear()

        await stage.until(founded(2), WELL, "founded anew")

    played(stage, story)
