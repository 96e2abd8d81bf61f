"""The longest log has lost its database, and does not reach back to any snapshot: another survivor's stands in."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.sim.stage import Stage, healthy
from tests.sim.stories import AVAILABLE, LONG, WELL, destroy, followers, founded, leader, told

if TYPE_CHECKING:
    from eco.sim.machine import Machine


async def bereave(stage: Stage) -> tuple[Machine, Machine]:
    """Of three voters one is destroyed. Who has all that was acknowledged has no database, and the last one lags."""
    await stage.for_seconds(100)
    longest, (behind, third) = leader(stage), followers(stage)
    assert longest.volume.files is not None
    assert longest.volume.files.applied is not None
    begins = longest.volume.files.applied.index
    await stage.for_seconds(10)
    behind.lose_power()
    await stage.for_seconds(10)
    longest.lose_power()
    destroy(stage, third.name)
    files = longest.volume.files
    files.unstartable = files.rotten = files.baseless = True
    files.begins = begins
    stage.provider.desired = 2
    longest.power_on()
    behind.power_on()
    return longest, behind


def said(machine: Machine) -> str:
    return machine.agent.decision.because if machine.agent and machine.agent.decision else ""


@pytest.mark.parametrize(("upload", "listing"), [(0, 0), (400, 0), (0, 20)])
def test_nothing_is_lost_however_slow_the_store_is(upload: float, listing: float) -> None:
    async def story(stage: Stage) -> None:
        longest, behind = await bereave(stage)
        stage.store.upload, stage.store.listing = upload, listing

        await stage.until(founded(2), WELL + upload, "founded")

        assert stage.judge.charters[2].by == longest.name
        await stage.until(healthy(sorted((longest.name, behind.name))), WELL, "well")

    told("abc", story)


@pytest.mark.parametrize("who", [0, 1])
def test_nothing_is_lost_when_one_of_them_reboots_meanwhile(who: int) -> None:
    async def story(stage: Stage) -> None:
        both = await bereave(stage)
        stage.store.upload = 30
        await stage.until(lambda _: "storing mine" in said(both[1]), WELL, "it is being stored")

        both[who].lose_power()
        await stage.for_seconds(LONG)
        both[who].power_on()

        await stage.until(founded(2), WELL, "founded")

    told("abc", story)


def test_a_store_without_room_for_it_is_awaited_and_named() -> None:
    async def story(stage: Stage) -> None:
        longest, behind = await bereave(stage)
        stage.store.upload = 5
        await stage.until(lambda _: "storing mine" in said(behind), WELL, "it is being stored")

        stage.store.full = True
        await stage.for_seconds(LONG)
        assert f"awaiting that of {behind.name} (no space left on device)" in said(longest)
        stage.store.full = False

        await stage.until(founded(2), WELL, "founded")

    told("abc", story)


@pytest.mark.parametrize("fault", ["too old", "rotten", "stuck"])
def test_where_that_database_is_of_no_use_either_the_loss_is_said(fault: str) -> None:
    """One that is not stored in the end is waited for under `recovery: safest` only."""

    async def story(stage: Stage) -> None:
        longest, behind = await bereave(stage)
        mine, other = longest.volume.files, behind.volume.files
        assert mine is not None
        assert other is not None
        if fault == "too old":
            mine.begins = 1 << 30
        elif fault == "rotten":
            other.unstartable = other.rotten = other.baseless = True
        else:
            stage.store.upload = 5
            await stage.until(lambda _: "storing mine" in said(behind), WELL, "it is being stored")
            stage.store.full = True
            await stage.until(lambda _: f"{behind.name} founds" in said(longest), WELL, "it is given up")
            stage.store.full = False

        await stage.until(founded(2), WELL, "founded")

        assert stage.judge.charters[2].by == behind.name
        assert stage.judge.charters[2].loss is not None

    assert told("abc", story, loses=True, policy=AVAILABLE if fault == "stuck" else None).judge.lost
