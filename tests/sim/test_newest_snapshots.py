"""The newest snapshot in a recovery: it is still on its way, or goes further than a survivor and is corrupt."""

from __future__ import annotations

import pytest

from eco.core.model import Presence
from eco.sim.stage import Stage, healthy
from tests.sim.stories import BORN, LONG, WELL, destroy, followers, founded, isolate, played, told, wipe


def saves(stage: Stage) -> bool:
    return any(m.agent is not None and m.agent.world.care.facts.saving for m in stage.machines.values())


@pytest.mark.parametrize("seed", range(6))
@pytest.mark.parametrize("names", ["a", "abc"])
def test_a_recovery_awaits_the_snapshot_that_is_on_its_way(names: str, seed: int) -> None:
    """The agents live on, and one of them has read all of it from its etcd."""
    stage = Stage(seed, names, snapshots_every=60)

    async def story() -> None:
        stage.start()
        await stage.until(healthy(names), BORN, "born")
        await stage.until(lambda stage: bool(stage.snapshots), WELL, "backed up")
        await stage.until(lambda stage: not saves(stage), WELL, "at rest")
        stage.store.upload, before = 5.0 + 3 * seed, set(stage.snapshots)
        await stage.until(saves, WELL, "at the next", every=0.1)
        await stage.for_seconds(4)
        for machine in stage.machines.values():
            machine.kill_etcd()
            machine.volume.wipe()
        await stage.until(healthy(names), WELL, "recovered")
        assert stage.judge.charters[2].source not in before

    played(stage, story, loses=True)


@pytest.mark.parametrize("survivor", "abc")
def test_a_survivor_founds_once_the_snapshot_that_is_ahead_of_it_is_found_corrupt(survivor: str) -> None:
    """Only who has fetched it knows."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        stage.machines[survivor].lose_power()
        await stage.for_seconds(5)
        before = set(stage.snapshots)
        await stage.until(lambda stage: bool(set(stage.snapshots) - before), WELL, "backed up without it")
        stage.rot(max(stage.snapshots))
        for name in sorted(set("abc") - {survivor}):
            wipe(stage.machines[name])
        stage.machines[survivor].power_on()
        await stage.until(healthy("abc"), WELL, "recovered")
        assert stage.judge.charters[2].by == survivor

    told("abc", story, snapshots_every=60, loses=True)


@pytest.mark.parametrize("seconds", [6.0, 40.0])
def test_a_store_that_is_slow_to_list_its_snapshots_is_recovered_from(seconds: float) -> None:
    async def story(stage: Stage) -> None:
        await stage.until(lambda stage: bool(stage.snapshots), WELL, "backed up")
        stage.store.listing = seconds
        for machine in stage.machines.values():
            wipe(machine)
        await stage.until(healthy("abc"), WELL, "recovered")

    told("abc", story, loses=True)


@pytest.mark.parametrize("seconds", [2.6, 4.0])
def test_a_slow_listing_lasts_for_both_looks_of_a_founding_beside_a_silent_machine(seconds: float) -> None:
    async def story(stage: Stage) -> None:
        await stage.until(lambda stage: bool(stage.snapshots), WELL, "backed up")
        stage.store.listing, stage.network.delay = seconds, (1.15, 1.2)
        stage.machines["b"].lose_power()
        stage.machines["b"].presence = Presence.GONE
        stage.machines["b"].volume.wipe()
        wipe(stage.machines["a"])
        await stage.until(founded(2), WELL, "recovered")

    told("abc", story, loses=True)


def test_a_store_that_takes_a_second_for_every_request_is_recovered_from() -> None:
    async def story(stage: Stage) -> None:
        await stage.until(lambda stage: bool(stage.snapshots), WELL, "backed up")
        stage.store.delay = (1.0, 1.05)
        for name in "ab":
            wipe(stage.machines[name])
        await stage.until(healthy("abc"), WELL, "recovered")

    told("abc", story, loses=True)


@pytest.mark.parametrize("phase", range(0, 21, 2))
@pytest.mark.usefixtures("crowded_bucket")
def test_a_slow_listing_does_not_pass_over_the_last_snapshot_of_a_silent_machine(phase: int) -> None:
    async def story(stage: Stage) -> None:
        await stage.until(lambda stage: bool(stage.snapshots), WELL, "backed up")
        await stage.for_seconds(30)
        stage.store.listing = 20
        isolate(stage, "b")
        for name in "ac":
            wipe(stage.machines[name])
        await stage.for_seconds(LONG + phase)
        before = set(stage.snapshots)

        stage.machines["b"].stop_agent()
        await stage.until(lambda stage: set(stage.snapshots) != before, LONG, "its last snapshot", every=0.1)
        await stage.for_seconds(10)
        destroy(stage, "b")

        await stage.until(founded(2), WELL, "recovered")
        assert stage.judge.charters[2].source not in before

    told("abc", story, loses=True)


def test_another_takes_the_snapshots_of_who_cannot_read_its_data_directory() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(LONG)
        owner = followers(stage)[0]
        owner.volume.trouble = "permission denied"
        await stage.for_seconds(30)
        before = set(stage.snapshots)

        await stage.until(lambda _: bool(set(stage.snapshots) - before), LONG, "the next snapshot")

        owner.volume.mend()

    told("abc", story, snapshots_every=60)
