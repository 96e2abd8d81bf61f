"""Disks are set back to images, and that is not all: clients write on, a person changes his mind, a disk is lost, a
machine was in repair, the machines are copies."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from eco.core.model import Beat
from eco.sim import stage as staging
from eco.sim.stage import healthy
from tests.sim.stories import (
    AVAILABLE,
    INSTANT,
    WELL,
    destroy,
    followers,
    founded,
    frozen,
    generations,
    holds,
    leader,
    serving,
    told,
    wipe,
)
from tests.sim.test_set_back import OFTEN, power_cycled, set_back

if TYPE_CHECKING:
    from collections.abc import Iterable

    from eco.sim.disk import Volume
    from eco.sim.stage import Stage

BUSY = 0.002, 0.004
"""Seconds between two writes: some 300 a second."""


def off(stage: Stage, names: Iterable[str] = ()) -> None:
    for name in [*names] or [*stage.machines]:
        stage.machines[name].lose_power()


def on(stage: Stage, names: Iterable[str] = ()) -> None:
    for name in [*names] or [*stage.machines]:
        stage.machines[name].power_on()


def revert(stage: Stage, disks: dict[str, Volume], names: str) -> None:
    """These machines are off, and on again from their images; the others stay off."""
    off(stage)
    set_back(stage, {name: disks[name] for name in names})
    on(stage, names)


def set_back_across_a_recovery(stage: Stage, disks: dict[str, Volume]) -> None:
    """To images of an earlier generation, whose cluster goes on from there if all of it is."""
    (former,) = {disk.files.cluster for disk in disks.values() if disk.files is not None}
    if len(disks) == len(stage.machines):
        logs = [disk.files.log for disk in disks.values() if disk.files is not None and disk.files.log is not None]
        stage.clusters[former].committed = max(logs, key=lambda entry: entry.rank)
    for name, disk in disks.items():
        volume = stage.machines[name].volume
        volume.wipe()
        volume.stamp, volume.files, volume.known = disk.stamp, disk.files, disk.known


def test_a_cluster_that_clients_write_to_is_registered(monkeypatch: pytest.MonkeyPatch) -> None:
    """How much is missing changes from one look to the next."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        monkeypatch.setattr(staging, "TURN", BUSY)
        await stage.for_seconds(120)

        await power_cycled(stage, before)

        await stage.until(founded(2), 10, "registered anew")

    told("abc", story, snapshots_every=OFTEN)


def test_a_few_writes_that_were_given_up_are_not_covered_by_new_ones(monkeypatch: pytest.MonkeyPatch) -> None:
    """By the time that the leader's agent looks again, the cluster has come further than it ever had."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(70)
        monkeypatch.setattr(staging, "TURN", BUSY)

        revert(stage, before, "ab")

        await stage.until(founded(2), WELL, "registered anew")
        on(stage, "c")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, snapshots_every=100 * OFTEN, policy=AVAILABLE)


def test_an_image_is_looked_at_and_left_again() -> None:
    """Monday's was the wrong one: all go on from Tuesday's, and no snapshot of Monday's takes the place of that."""

    async def story(stage: Stage) -> None:
        monday = await power_cycled(stage)
        await stage.for_seconds(4 * OFTEN)
        tuesday = await power_cycled(stage)
        await stage.for_seconds(4 * OFTEN)
        await power_cycled(stage, monday)
        await stage.until(founded(2), WELL, "registered anew")
        await stage.for_seconds(60)

        revert(stage, tuesday, "abc")

        await stage.until(healthy("abc"), 60, "well")
        assert len(stage.clusters) == 1

    told("abc", story, snapshots_every=OFTEN)


@pytest.mark.parametrize("agents", ["one is paused", "one is kept from the store"])
def test_who_served_on_belongs_to_what_was_registered(agents: str) -> None:
    """Its agent took no part in that, and its disk is the only one that is left."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        revert(stage, before, "abc")
        await stage.until(lambda _: stage.scene().count("SERVING") == 3, WELL, "all serve", every=INSTANT)
        left = followers(stage)[0]
        if agents == "one is paused":
            left.set_paused(paused=True)
        else:
            stage.store.denied.add(left.name)
        await stage.until(founded(2), WELL, "registered anew")
        await stage.for_seconds(2 * OFTEN)
        await stage.until(lambda _: holds(left, serving(stage).committed), WELL, "in step", every=INSTANT)

        off(stage)
        left.volume.paused = False
        stage.store.denied.clear()
        for machine in stage.machines.values():
            if machine is not left:
                machine.volume.wipe()
        on(stage)

        await stage.until(founded(3), WELL, "recovered")
        assert stage.judge.charters[3].by == left.name

    told("abc", story, snapshots_every=OFTEN)


@pytest.mark.parametrize("names", ["abc", "ab", "a"])
def test_images_of_before_a_recovery_hold_nobody_up(names: str) -> None:
    """A disk without anything of the newest generation is lost to it, whatever else lies there."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        for machine in followers(stage):
            wipe(machine)
        await stage.until(founded(2), WELL, "recovered")
        await stage.until(healthy("abc"), WELL, "well")
        await stage.for_seconds(2 * OFTEN)

        off(stage)
        set_back_across_a_recovery(stage, {name: before[name] for name in names})
        on(stage)

        await stage.until(healthy("abc"), WELL, "well")
        assert generations(stage) == ([1, 2] if names == "a" else [1, 2, 3])

    told("abc", story, snapshots_every=OFTEN, loses=True)


def test_one_was_not_reverted_and_another_is_lost() -> None:
    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        revert(stage, before, "ab")
        await stage.until(founded(2), WELL, "registered anew")
        await stage.for_seconds(100)
        await stage.until(
            lambda _: holds(stage.machines["b"], serving(stage).committed), WELL, "in step", every=INSTANT
        )
        destroy(stage, "a")
        stage.add("d").start_agent()
        await stage.for_seconds(60)

        on(stage, "c")

        await stage.until(healthy("bcd"), WELL, "well")

    told("abc", story, snapshots_every=OFTEN, policy=AVAILABLE)


@pytest.mark.parametrize("gap", [3.0, 30.0])
def test_what_broke_soon_after_the_images_brings_nothing_back(gap: float) -> None:
    """Its last entries are of what was given up, and lower than those at which the others were registered."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(gap)
        off(stage, "c")
        await stage.for_seconds(2 * OFTEN)
        revert(stage, before, "ab")
        await stage.until(founded(2), WELL, "registered anew")
        await stage.for_seconds(OFTEN)

        on(stage, "c")

        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, snapshots_every=OFTEN, policy=AVAILABLE)


async def restore_two_machines(stage: Stage) -> None:
    """All are off, a and b are on images of before, and c has everything."""
    before = await power_cycled(stage)
    await stage.for_seconds(2 * OFTEN)
    await stage.until(lambda _: holds(stage.machines["c"], serving(stage).committed), WELL, "in step", every=INSTANT)
    off(stage)
    for name in "ab":
        volume, disk = stage.machines[name].volume, before[name]
        volume.stamp, volume.files = disk.stamp, disk.files


@pytest.mark.parametrize("together", [True, False], ids=["all at once", "it comes a little later"])
def test_machines_from_images_lead_nobody_who_has_more(together: bool) -> None:  # noqa: FBT001
    """Two are lost, and restored from copies of their machines: together they would be a quorum without what the third
    one holds."""

    async def story(stage: Stage) -> None:
        await restore_two_machines(stage)

        on(stage, "abc" if together else "ab")
        if not together:
            await stage.for_seconds(10)
            on(stage, "c")

        await stage.until(healthy("abc"), WELL, "well")
        assert generations(stage) == [1]

    told("abc", story, snapshots_every=OFTEN)


def test_images_of_members_that_were_replaced_say_so_while_they_wait() -> None:
    """Whom they await is half of it: who says that the third is lost has to know what these disks are."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        for name in "ab":
            wipe(stage.machines[name])
            await stage.for_seconds(OFTEN)
            await stage.until(healthy("abc"), WELL, "well")
        await stage.for_seconds(2 * OFTEN)
        off(stage)
        for name in "ab":
            volume, disk = stage.machines[name].volume, before[name]
            volume.stamp, volume.files = disk.stamp, disk.files

        on(stage, "ab")
        await stage.until(frozen(stage.machines["a"]), WELL, "frozen")
        await stage.for_seconds(30)

        agent = stage.machines["a"].agent
        assert agent is not None
        assert agent.decision is not None
        assert "a member that was replaced since" in agent.decision.because
        assert "awaiting c" in agent.decision.because

    told("abc", story, snapshots_every=OFTEN)


@pytest.mark.parametrize("blind", ["abc", "a", "b"])
@pytest.mark.parametrize("throw", range(2))
def test_machines_from_images_take_turns_without_store_and_provider(blind: str, throw: int) -> None:
    """Their logs know the voters by id and address, and nothing gives those names."""

    async def story(stage: Stage) -> None:
        await restore_two_machines(stage)
        stage.machines["c"].set_paused(paused=True)
        stage.store.down, stage.provider.cut = "503", set(blind)

        on(stage)
        await stage.for_seconds(60)
        stage.machines["c"].set_paused(paused=False)
        await stage.until(lambda stage: stage.scene().count("SERVING") == 3, WELL, "all serve")
        stage.store.down, stage.provider.cut = "", set()

        await stage.until(healthy("abc"), WELL, "well")
        assert generations(stage) == [1]

    told("abc", story, snapshots_every=OFTEN, throw=throw)


def test_copies_of_the_machines_register_nothing_for_ever() -> None:
    """A drill in a closed network, with the real store: the cluster itself counts on there."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        revert(stage, before, "abc")
        for minute in range(15):
            await stage.for_seconds(60)
            agent = stage.machines["a"].agent
            assert agent is not None
            told = await agent.world.registry.look()
            number = max(charter.number for charter in told.charters)
            await agent.world.registry.beat(Beat(told.alive.counter + 1, generation=number, index=5000 + 60 * minute))

        assert len(generations(stage)) <= 2
        decisions = [machine.agent.decision for machine in stage.machines.values() if machine.agent]
        assert any("another cluster writes to this store" in str(each.alarms) for each in decisions if each)

    told("abc", story, snapshots_every=OFTEN)


@pytest.mark.parametrize("story", ["the others lost their power, too", "one of the others goes"])
def test_who_was_off_for_a_while_holds_nobody_up(story: str) -> None:
    """It lacks what the other one has, the third one is silent, and both are needed."""

    async def play(stage: Stage) -> None:
        await stage.for_seconds(200)
        off(stage, "c")
        await stage.for_seconds(200)
        if story == "one of the others goes":
            off(stage, "a")
            await stage.for_seconds(5)
            on(stage, "c")
        else:
            off(stage)
            on(stage, "bc")

        await stage.until(lambda _: stage.scene().count("SERVING") == 2, 12, "both serve")

    told("abc", play)


@pytest.mark.parametrize("throw", [0, 7])
def test_who_was_behind_for_a_moment_registers_nothing_later(throw: int) -> None:
    """With the second dice, the new leader's sign of life is read before its report tells of the entry in it."""

    async def story(stage: Stage) -> None:
        await restore_two_machines(stage)
        on(stage, "ab")
        await stage.for_seconds(10)
        on(stage, "c")
        await stage.until(healthy("abc"), WELL, "well")
        for _ in range(4):
            await stage.for_seconds(60)
            leader(stage).kill_etcd()
            await stage.until(healthy("abc"), WELL, "well")

        assert generations(stage) == [1]

    told("abc", story, snapshots_every=OFTEN, throw=throw)


@pytest.mark.parametrize("after", [0.05, 0.15, 0.3])
def test_the_power_goes_as_it_is_registered_and_the_leader_does_not_come_back(after: float) -> None:
    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        revert(stage, before, "abc")
        await stage.until(founded(2), WELL, "registered anew", every=INSTANT)
        await stage.for_seconds(after)
        first = leader(stage)
        off(stage)
        destroy(stage, first.name)
        stage.add("d").start_agent()

        on(stage)

        await stage.until(lambda _: stage.scene().count("SERVING") == 3, WELL, "well")

    told("abc", story, snapshots_every=OFTEN)


def test_images_of_different_histories_are_not_started_together() -> None:
    async def story(stage: Stage) -> None:
        monday = await power_cycled(stage)
        await stage.for_seconds(4 * OFTEN)
        tuesday = await power_cycled(stage)
        await power_cycled(stage, copied(monday))
        await stage.until(founded(2), WELL, "registered anew")
        await stage.for_seconds(2 * OFTEN)
        wednesday = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        await power_cycled(stage, copied(monday))
        await stage.until(founded(3), WELL, "registered anew")
        await stage.for_seconds(60)

        revert(stage, {"a": wednesday["a"], "b": wednesday["b"], "c": tuesday["c"]}, "abc")

        await stage.until(lambda _: stage.scene().count("SERVING") == 3, WELL, "well")

    told("abc", story, snapshots_every=OFTEN, loses=True)


def copied(disks: dict[str, Volume]) -> dict[str, Volume]:
    """For images that are used more than once."""
    return {
        name: replace(disk, files=replace(disk.files) if disk.files is not None else None)
        for name, disk in disks.items()
    }


def test_a_leader_that_was_kept_from_the_store_takes_nobody_for_another_cluster() -> None:
    """The others count on in its place."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        first = leader(stage)
        stage.store.denied.add(first.name)
        await stage.for_seconds(260)
        stage.store.denied.clear()
        for _ in range(12):
            await stage.for_seconds(10)
            decisions = [machine.agent.decision for machine in stage.machines.values() if machine.agent]
            assert not any("another cluster" in str(each.alarms) for each in decisions if each)

    told("abc", story)


@pytest.mark.parametrize("third", ["boots later", "has an empty disk"])
def test_an_image_is_left_again_and_one_machine_is_not_there(third: str) -> None:
    """What the disks hold is not given up for a snapshot of the image that was looked at."""

    async def story(stage: Stage) -> None:
        monday = await power_cycled(stage)
        await stage.for_seconds(4 * OFTEN)
        tuesday = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        await power_cycled(stage, copied(monday))
        await stage.until(founded(2), WELL, "registered anew")
        await stage.for_seconds(2 * OFTEN)
        logs = [disk.files.log for disk in tuesday.values() if disk.files is not None and disk.files.log is not None]
        held = max(logs, key=lambda entry: entry.rank)

        revert(stage, copied(tuesday), "abc")
        stage.machines["c"].lose_power()
        if third == "boots later":
            await stage.for_seconds(30)
        else:
            stage.machines["c"].volume.wipe()
        on(stage, "c")

        await stage.until(healthy("abc"), WELL, "well")
        assert held.writes() <= serving(stage).committed.writes()

    told("abc", story, snapshots_every=OFTEN)


def test_a_machine_that_booted_alone_registers_nothing_when_it_leads() -> None:
    """Its peers were away as it started, and the store for some seconds."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(300)
        last = followers(stage)[0]
        last.lose_power()
        stage.network.parts = {last.name: 1}
        await stage.for_seconds(120)
        last.power_on()
        await stage.for_seconds(30)
        stage.store.cut.add(last.name)
        await stage.for_seconds(15)
        stage.store.cut.clear()
        stage.network.heal()
        await stage.until(healthy("abc"), WELL, "well")
        await stage.for_seconds(100)
        while (first := leader(stage)) is not last:
            first.lose_power()
            await stage.for_seconds(20)
            first.power_on()
            await stage.until(healthy("abc"), WELL, "well")
            await stage.for_seconds(30)
        await stage.for_seconds(30)

        assert generations(stage) == [1]

    told("abc", story, snapshots_every=OFTEN)
