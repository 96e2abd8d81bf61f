"""The seconds of a loss, where the machines do not agree what time it is."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.sim.stories import WELL, followers, founded, leader, start_all, stop_all, told, wipe_all

if TYPE_CHECKING:
    from eco.sim.stage import Stage

AGE, SKEW = 600.0, 400.0


@pytest.mark.parametrize("wrong", ["nobody", "the taker", "the next leader"])
def test_no_fewer_seconds_are_told_than_were_lost_and_not_many_more(wrong: str) -> None:
    async def story(stage: Stage) -> None:
        first, others = leader(stage), followers(stage)
        for machine in others:
            machine.skew = SKEW if wrong == "the taker" else 0.0
        await stage.for_seconds(60)
        before = len(stage.judge.stored)
        await stage.until(lambda _: len(stage.judge.stored) > before, 2000, "backed up")
        taken = stage.loop.time()
        await stage.for_seconds(AGE / 2)
        if wrong == "the next leader":
            first.lose_power()
            for machine in others:
                machine.skew = -SKEW
            stage.later(20, first.power_on)
        await stage.for_seconds(AGE / 2)

        lost = stage.loop.time() - taken
        wipe_all(stage)
        await stage.until(founded(2), WELL, "recovered")

        loss = stage.judge.charters[2].loss
        assert loss is not None
        assert loss.seconds is not None
        assert lost <= loss.seconds <= lost + (150 if wrong == "the next leader" else 90)

    told("abc", story, snapshots_every=1200, loses=True)


def test_they_are_told_of_a_final_snapshot_after_which_the_cluster_has_served_again() -> None:
    """For less than the minute after which the next one is due."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        stop_all(stage)
        await stage.until(lambda _: all(m.agent is None for m in stage.machines.values()), WELL, "stopped")
        started = stage.loop.time()
        start_all(stage)
        await stage.for_seconds(40)

        lost = stage.loop.time() - started
        wipe_all(stage)
        await stage.until(founded(2), WELL, "recovered")

        charter = stage.judge.charters[2]
        assert charter.loss is not None
        assert not stage.snapshots[charter.source].voters, "it is the final one"
        assert charter.loss.seconds is not None
        assert lost <= charter.loss.seconds <= lost + 180

    told("abc", story, snapshots_every=1200, loses=True)
