"""A majority whose disks are intact serves within two minutes, whatever it, its agents or the others went through."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.sim import stage as staging
from tests.sim.stories import INSTANT, WELL, followers, generations, leader, serving, sign_of_life, told
from tests.sim.test_reverts_and_more import off, on
from tests.sim.test_who_had_come_how_far import serves

if TYPE_CHECKING:
    from eco.sim.stage import Stage

SOON = 120.0


@pytest.mark.parametrize("before", [False, True])
def test_agents_that_began_anew_do_not_know_how_far_their_etcds_have_come(before: bool) -> None:  # noqa: FBT001
    """Those of a and b were upgraded while there was no quorum; d had been off, and c does not come back."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        off(stage, "d")
        await stage.for_seconds(150)
        off(stage)
        on(stage, "ab")
        await stage.for_seconds(20)
        for name in "ab":
            stage.machines[name].kill_agent()
        if before:
            await stage.for_seconds(10)
        on(stage, "d")
        await stage.until(serves, SOON, "a, b and d serve")

    told("abcd", story)


def test_who_was_to_be_removed_is_a_voter_until_it_is() -> None:
    """The leader has written down that x is to go, and dies."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        x, last = followers(stage)[0], leader(stage)
        files = x.volume.files
        assert files is not None
        x.lose_power()
        stage.add("d").start_agent()

        def written(stage: Stage) -> bool:
            rosters = stage.judge.rosters.get(1, [])
            return bool(rosters) and files.member not in {v.member_id for v in rosters[-1].voters}

        await stage.until(written, WELL, "it is written", every=INSTANT)
        assert files.member in serving(stage).voters()
        last.lose_power()
        x.power_on()
        await stage.until(serves, SOON, "x and the other one serve")

    told("abc", story)


@pytest.mark.parametrize("was_off", [0, 1])
def test_who_has_not_heard_yet_that_an_entry_is_committed_has_it(was_off: int) -> None:
    """The leader dies right after its sign of life; x was off for a while."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        x, y, last = followers(stage)[was_off], followers(stage)[1 - was_off], leader(stage)
        x.lose_power()
        await stage.for_seconds(100)

        def unheard(stage: Stage) -> bool:
            applied = y.volume.files.applied if y.volume.files is not None else None
            return applied is not None and applied.index < sign_of_life(stage)["index"]

        await stage.until(unheard, 20_000, "y has not heard it", every=0.1)
        last.lose_power()
        x.power_on()
        await stage.until(serves, SOON, "x and y serve")

    told("abc", story)


def test_the_only_voter_loads_its_database_beside_a_learner(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its agent begins anew meanwhile; a recovery would stop it."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(200)
        stage.provider.desired = 3
        stage.add("b").start_agent()

        def learns(stage: Stage) -> bool:
            files = stage.machines["b"].volume.files
            return files is not None and files.log is not None and files.member not in serving(stage).voters()

        await stage.until(learns, WELL, "b learns", every=INSTANT)
        off(stage)
        monkeypatch.setattr(staging, "BOOT", (30.0, 30.0))
        on(stage)
        await stage.for_seconds(3)
        stage.machines["a"].kill_agent()
        await stage.until(serves, SOON, "a serves")
        assert [*stage.judge.charters] == [1]

    told("a", story)


@pytest.mark.parametrize("throw", range(4))
def test_a_voter_and_a_learner_that_lagged_are_no_majority_that_was_set_back(throw: int) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        first, (behind, second) = leader(stage), followers(stage)
        stage.provider.desired += 1
        new = stage.add("d")
        new.start_agent()
        await stage.until(lambda _: bool(new.volume.files and new.volume.files.log), WELL, "it learns", every=INSTANT)
        for two in ((new, behind), (first, second)):
            for machine in two:
                machine.lose_power()
            await stage.for_seconds(25)
        stage.network.parts = {behind.name: 1, new.name: 1}
        for machine in stage.machines.values():
            machine.power_on()
        await stage.for_seconds(30)
        stage.network.parts = {}
        await stage.until(staging.healthy("abcd"), WELL, "well")

        for each in (behind, new):
            while leader(stage) is not each:
                leader(stage).kill_etcd()
                await stage.for_seconds(1)
                await stage.until(staging.healthy("abcd"), WELL, "well")
            await stage.for_seconds(60)

        assert generations(stage) == [1]

    told("abc", story, throw=throw)
