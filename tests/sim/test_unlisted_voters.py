"""Voters that the provider neither lists nor calls gone: when they are awaited, and when given up."""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.sim.stage import healthy
from tests.sim.stories import AVAILABLE, LONG, WELL, frozen, generations, leave_only, order, serving, told, wipe

if TYPE_CHECKING:
    from eco.sim.stage import Stage

PATIENCE = AVAILABLE.recovery_patience


async def unlisted_survivor(stage: Stage) -> None:
    """Of two voters a is destroyed and b missing from the provider's list; a newcomer waits for longer than it would
    for somebody who is silent."""
    await stage.for_seconds(60.0)
    stage.machines["b"].listed = False
    await leave_only(stage, "b")
    stage.add("n").start_agent()
    await stage.for_seconds(2 * PATIENCE)


def test_a_voter_that_the_provider_omits_is_asked_where_the_records_say_it_is() -> None:
    async def story(stage: Stage) -> None:
        await unlisted_survivor(stage)

        assert generations(stage) == [1]
        assert "b (it answers, and the provider does not list it" in stage.scene()
        stage.machines["b"].list_again()
        await stage.until(healthy("bn"), WELL, "well")

    told("ab", story, policy=AVAILABLE)


def test_a_voter_that_reboots_late_in_an_outage_gets_all_the_patience() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60.0)
        b = stage.machines["b"]
        b.set_paused(paused=True)
        await leave_only(stage, "b")
        stage.add("n").start_agent()
        await stage.for_seconds(2 * PATIENCE)

        b.lose_power()
        await stage.for_seconds(PATIENCE / 2)

        assert generations(stage) == [1]
        b.power_on()
        await stage.for_seconds(10.0)
        b.set_paused(paused=False)
        await stage.until(healthy("bn"), WELL, "well")

    told("ab", story, policy=AVAILABLE)


def test_an_omitted_voter_that_falls_silent_is_given_up_in_the_end() -> None:
    async def story(stage: Stage) -> None:
        await unlisted_survivor(stage)

        stage.take_away("b", gone=False)

        await stage.until(healthy("n"), PATIENCE + 60.0, "it goes on without")

    told("ab", story, policy=AVAILABLE, loses=True)


def test_dead_voters_are_removed_once_the_group_has_shrunk_without_them() -> None:
    async def story(stage: Stage) -> None:
        for name in "de":
            stage.take_away(name, gone=False, kept=True)
        await stage.for_seconds(WELL)
        assert len(serving(stage).voters()) == 5, "they are desired, and may come back"

        stage.provider.desired = 3

        await stage.until(healthy("abc"), WELL, "three vote, and can spare one again")

    told("abcde", story)


def test_a_silent_voter_that_is_listed_stays_although_fewer_are_desired() -> None:
    async def story(stage: Stage) -> None:
        stage.machines["c"].lose_power()
        stage.provider.desired = 2
        await stage.for_seconds(WELL)

        assert len(serving(stage).voters()) == 3

    told("abc", story)


def test_an_omitted_voter_that_has_frozen_the_best_log_is_named_with_the_way_out() -> None:
    async def story(stage: Stage) -> None:
        await unlisted_survivor(stage)

        await order(stage, 2)

        await stage.until(frozen(stage.machines["b"]), WELL, "it is frozen")
        await stage.for_seconds(PATIENCE)
        assert "bring it back into the group" in stage.scene()

    told("ab", story, policy=AVAILABLE)


def test_a_survivor_that_answers_is_not_given_up_for_being_taken_off_a_written_list() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60.0)
        stage.provider.written.update(dict.fromkeys("abc", "ab"))
        for name in "ab":
            wipe(stage.machines[name])
        await stage.for_seconds(LONG)

        assert generations(stage) == [1]
        assert "it answers, and the provider does not list it" in stage.scene()
        stage.provider.written.clear()
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)
