"""A disk that was set back, and one whose machine was merely off, both lack something: only the first is no proof."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.core.model import Origin, Presence
from eco.sim.stage import Stage, healthy
from tests.sim.stories import (
    AVAILABLE,
    BORN,
    INSTANT,
    LONG,
    SEED,
    WELL,
    followers,
    founded,
    generations,
    holds,
    leader,
    played,
    serving,
    told,
    wipe,
)
from tests.sim.test_other_times import in_step, put_back
from tests.sim.test_restored_stores import recover, replace_each
from tests.sim.test_reverts_and_more import off, on
from tests.sim.test_set_back import OFTEN, images, power_cycled

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.sim.disk import Volume
    from eco.sim.machine import Machine


def serves(stage: Stage) -> bool:
    return any(cluster.leads() for cluster in stage.clusters.values())


def serve(names: str) -> Callable[[Stage], bool]:
    """Whether these do, whoever else is off."""
    return lambda stage: serves(stage) and all(f"{name}: SERVING" in stage.scene() for name in names)


async def shrunk(stage: Stage, leaving: str) -> None:
    """These leave, and are terminated."""
    stage.provider.desired = len(stage.machines) - len(leaving)
    for name in leaving:
        stage.machines[name].presence = Presence.LEAVING
    await stage.until(
        lambda stage: serves(stage) and len(serving(stage).members) == stage.provider.desired, WELL, "shrunk"
    )
    for name in leaving:
        stage.take_away(name, gone=True)
    await stage.for_seconds(60)


def one_image(machine: Machine, taken: dict[str, Volume]) -> None:
    machine.volume.stamp, machine.volume.files = taken[machine.name].stamp, taken[machine.name].files


def test_who_was_off_while_others_left_is_one_of_a_majority() -> None:
    """Five become three; then b breaks, and a is back."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        off(stage, "a")
        await shrunk(stage, "de")
        off(stage, "b")
        on(stage, "a")
        await stage.until(serve("ac"), 60, "a and c serve")
        on(stage, "b")
        await stage.until(healthy("abc"), WELL, "well")

    assert generations(told("abcde", story)) == [1]


def test_who_was_off_while_another_was_replaced_is_one_of_a_majority() -> None:
    """d is started for c first, as a rolling refresh does, and a reboots meanwhile."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        stage.machines["c"].presence = Presence.LEAVING
        stage.add("d").start_agent()
        await stage.until(lambda stage: len(serving(stage).members) == 4, WELL, "d has joined", every=INSTANT)
        off(stage, "a")
        await stage.until(lambda stage: sorted(m.name for m in followers(stage)) != ["c"], WELL, "c has left")
        await stage.for_seconds(60)
        stage.take_away("c", gone=True)
        off(stage, "b")
        on(stage, "a")
        await stage.until(serve("ad"), 60, "a and d serve")

    assert generations(told("abc", story)) == [1]


def test_a_founder_that_was_off_since_the_birth_is_one_of_a_majority() -> None:
    stage = Stage(SEED, "abc")

    async def story() -> None:
        stage.start()
        await stage.until(founded(1), BORN, "founded", every=INSTANT)
        off(stage, "c")
        await stage.until(serves, BORN, "a and b serve")
        await stage.for_seconds(300)
        off(stage, "b")
        on(stage, "c")
        await stage.until(serve("ac"), WELL, "a and c serve")

    assert generations(played(stage, story)) == [1]


def test_an_image_and_who_lacks_the_last_write_elect_nobody() -> None:
    """All lose power when one follower lacks a write; the other gets an image's disk; the leader boots late."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(1000)
        last, committed = leader(stage).name, serving(stage).committed

        def behind(stage: Stage) -> list[Machine]:
            return [m for m in followers(stage) if not holds(m, serving(stage).committed)]

        await stage.until(lambda stage: bool(behind(stage)), WELL, "one is behind", every=INSTANT)
        late = behind(stage)[0]
        reverted = next(m for m in followers(stage) if m is not late)
        off(stage)
        one_image(reverted, before)
        assert not holds(reverted, committed)
        on(stage, [reverted.name, late.name])
        await stage.for_seconds(10)
        on(stage, last)
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, snapshots_every=OFTEN)


def test_who_was_off_does_not_join_an_image_that_went_on_alone() -> None:
    """a is from an image, and has waited for long enough; b had been off for a while; c has everything, and is late."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(1000)
        off(stage, "b")
        await stage.for_seconds(100)
        await stage.until(in_step("c"), WELL, "in step", every=INSTANT)
        off(stage)
        one_image(stage.machines["a"], before)
        for name, later in (("a", 400), ("b", 5), ("c", 0)):
            on(stage, name)
            await stage.for_seconds(later)
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, policy=AVAILABLE)


@pytest.mark.parametrize("lag", [2, 10, 30])
def test_an_order_takes_no_image_for_a_proof(lag: float) -> None:
    """One is from an image, one lacks the last seconds, both have new addresses, and the third boots late."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(1000)
        last, (old, behind) = leader(stage), followers(stage)
        off(stage, behind.name)
        await stage.for_seconds(lag)
        off(stage)
        one_image(old, before)
        for machine in (old, behind):
            machine.move(f"{machine.name}.moved")
        await stage.for_seconds(30)
        await recover(stage, behind.name)
        await stage.for_seconds(LONG)
        assert generations(stage) == [1], f"{last.name} has more"
        on(stage, last.name)
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)


@pytest.mark.parametrize("resized", ["five became three", "one was replaced"])
def test_a_cluster_that_is_reverted_on_purpose_goes_on_from_there(resized: str) -> None:
    """Although its voters were others then."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        off(stage)
        taken, names = images(stage), "abc" if resized == "five became three" else "abcd"
        on(stage)
        await stage.until(healthy("abcde"), WELL, "well")
        if resized == "five became three":
            await shrunk(stage, "de")
        else:
            await replace_each(stage, ("e", "f", "abcdf"))
        await stage.for_seconds(1000)
        off(stage)
        put_back(stage, taken, names)
        for name in {*stage.machines} - {*names}:
            stage.machines[name].volume.wipe()
        logs = [taken[name].files.log for name in names]  # type: ignore[union-attr]
        serving_then = stage.clusters[stage.judge.charters[1].cluster_id]
        serving_then.committed = max((log for log in logs if log is not None), key=lambda entry: entry.rank)
        stage.judge.obeying = True
        on(stage)
        await stage.until(lambda stage: founded(2)(stage) and serves(stage), WELL, "it serves, and that is registered")
        assert stage.judge.charters[2].origin is Origin.ADOPTED

    told("abcde", story, snapshots_every=OFTEN, loses=True)


async def renewed(stage: Stage, names: str) -> dict[str, Volume]:
    """These were wiped one after the other, and have joined anew; the images of what all had before."""
    before = await power_cycled(stage)
    for name in names:
        wipe(stage.machines[name])
        await stage.until(healthy("abc"), WELL, f"{name} has joined anew")
    await stage.for_seconds(2 * OFTEN)
    return before


@pytest.mark.parametrize("third", ["boots later", "boots with them", "was wiped, too", "is given up"])
def test_images_of_before_they_were_replaced_do_not_elect_each_other(third: str) -> None:
    """By their old logs they are still a majority."""

    async def story(stage: Stage) -> None:
        before = await renewed(stage, "ab")
        await stage.until(in_step("c"), WELL, "in step", every=INSTANT)
        off(stage)
        for name in "ab":
            one_image(stage.machines[name], before)
        on(stage, "abc" if third == "boots with them" else "ab")
        await stage.for_seconds(LONG)
        if third in {"was wiped, too", "is given up"}:
            stage.judge.obeying = True  # what came after the last snapshot is on no disk any more, or on one given up
        if third == "was wiped, too":
            stage.machines["c"].volume.wipe()
        if third == "is given up":
            await recover(stage, "a", "c")
            await stage.until(founded(2), WELL, "recovered")
            assert stage.judge.charters[2].origin is Origin.SNAPSHOT
        on(stage, "c")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, snapshots_every=OFTEN, loses=third in {"was wiped, too", "is given up"})


@pytest.mark.parametrize("others", ["c", ""])
def test_a_cluster_that_is_reverted_to_before_members_were_replaced_goes_on(others: str) -> None:
    """From the images where a majority of them still has its members, else from the newest snapshot."""

    async def story(stage: Stage) -> None:
        before = await renewed(stage, "a" if others else "abc")
        stage.judge.obeying = True
        await power_cycled(stage, before)
        await stage.until(founded(2), WELL, "registered anew")
        await stage.until(healthy("abc"), WELL, "well")
        assert stage.judge.charters[2].origin is (Origin.ADOPTED if others else Origin.SNAPSHOT)

    told("abc", story, snapshots_every=OFTEN, loses=True)


def test_nothing_is_lost_where_the_only_whole_log_has_led_although_its_agent_was_away_just_then() -> None:
    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(400)
        await stage.until(in_step("a"), WELL, "in step", every=INSTANT)
        off(stage)
        whole, *others = stage.machines.values()
        for machine in others:
            one_image(machine, before)
        on(stage)
        await stage.until(
            lambda _: bool(whole.process) and any(m.process for m in others), WELL, "two run", every=INSTANT
        )
        whole.kill_agent()
        await stage.until(healthy("abc"), WELL, "well")

        for machine in others:
            assert machine.process is not None
            await stage.until(in_step(machine.name), WELL, "in step", every=INSTANT)
            serving(stage).move(machine.process.files.member)
            await stage.for_seconds(OFTEN)

        assert generations(stage) == [1], stage.judge.charters[2].loss

    told("abc", story)


@pytest.mark.parametrize("damage", ["walpb: crc mismatch", ""])
def test_who_lags_does_not_join_an_image_whose_agent_was_restarted(damage: str) -> None:
    """Also where the new agent can make nothing of the log of the etcd that runs."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        before = await power_cycled(stage)
        await stage.for_seconds(300)
        off(stage, "b")
        await stage.for_seconds(100)
        await stage.until(lambda _: holds(stage.machines["c"], serving(stage).committed), WELL, "c", every=INSTANT)
        off(stage)
        one_image(stage.machines["a"], before)
        on(stage, "a")
        await stage.for_seconds(400)
        files = stage.machines["a"].volume.files
        assert files is not None
        files.damage = damage
        stage.machines["a"].kill_agent()
        await stage.for_seconds(20)

        on(stage, "b")
        await stage.for_seconds(5)
        on(stage, "c")

        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, policy=AVAILABLE)
