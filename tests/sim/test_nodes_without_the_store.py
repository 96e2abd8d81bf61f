"""Every disk is lost, and one node does not reach the store. The others go on beside it, unless it is a voter by their
records, or its own have told it of a volume that it misses."""

from __future__ import annotations

from dataclasses import replace

import pytest

from eco.sim.disk import Volume
from eco.sim.stage import Stage, healthy
from tests.sim.stories import (
    BORN,
    INSTANT,
    LONG,
    SEED,
    WELL,
    destroy,
    founded,
    generations,
    leave_only,
    mount_late,
    played,
    told,
    wipe,
    wipe_all,
)
from tests.sim.test_copied_stores import moved_first
from tests.sim.test_restored_stores import recover, replaced, restore


async def backed_up(stage: Stage) -> None:
    await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")


async def cut_off(stage: Stage, name: str, *, has_seen: bool) -> None:
    """This node is cut off from the store, before or after its first look."""
    if has_seen:
        agent = stage.machines[name].agent
        assert agent is not None
        await stage.until(lambda _: agent.loop.memory.cautions.stored != "", WELL, "seen")
    stage.store.cut = {name}


async def recovered_without(stage: Stage, name: str, *, has_seen: bool) -> None:
    """So it stays until the others serve."""
    await cut_off(stage, name, has_seen=has_seen)
    assert generations(stage) == [1]
    await stage.until(healthy(sorted(set(stage.machines) - {name})), WELL, "recovered")

    stage.store.cut = set()
    await stage.until(healthy(sorted(stage.machines)), WELL, "whole")


@pytest.mark.parametrize("has_seen", [False, True])
def test_a_new_machine_without_the_store_holds_no_recovery_up(*, has_seen: bool) -> None:
    async def story(stage: Stage) -> None:
        await backed_up(stage)
        destroy(stage, "abc")
        for each in "def":
            stage.add(each).start_agent()

        await recovered_without(stage, "f", has_seen=has_seen)

    assert generations(told("abc", story, snapshots_every=20, loses=True)) == [1, 2]


def test_nor_does_a_voter_whose_volume_is_deleted() -> None:
    stage = Stage(SEED, "abc", snapshots_every=20)
    stage.provider.claims = True

    async def story() -> None:
        stage.start()
        await stage.until(healthy("abc"), BORN, "born")
        await backed_up(stage)
        for name in "abc":
            stage.take_away(name, gone=False)
            stage.add(name, Volume(f"new-{name}")).start_agent()

        await recovered_without(stage, "c", has_seen=True)

    assert generations(played(stage, story, loses=True)) == [1, 2]


def test_a_voter_that_is_wiped_is_awaited_until_a_person_gives_it_up() -> None:
    async def story(stage: Stage) -> None:
        await backed_up(stage)
        stage.store.cut = {"c"}
        wipe_all(stage)
        await stage.for_seconds(LONG)
        assert generations(stage) == [1]

        await recover(stage, "a", "c")

        await stage.until(healthy("ab"), WELL, "recovered")

    assert generations(told("abc", story, snapshots_every=20, loses=True)) == [1, 2]


@pytest.mark.parametrize("shared", [False, True])
def test_an_old_copy_does_not_call_a_voter_wiped_whose_data_has_moved_since(*, shared: bool) -> None:
    async def story(stage: Stage) -> None:
        await backed_up(stage)
        await stage.for_seconds(30)
        copy, before = dict(stage.store.objects), {name: stage.machines[name].volume.id for name in "bc"}
        for name in before:
            machine = stage.machines[name]
            machine.lose_power()
            machine.volume.id = f"larger-{name}"
            machine.power_on()
            await stage.until(healthy("abc"), WELL, "moved")
            await stage.for_seconds(60)

        if shared:
            restore(stage, copy)
        else:
            stage.machines["a"].store = replace(stage.store, objects=copy)
        stage.store.cut, late = set(before), {name: stage.machines[name].volume for name in before}
        wipe(stage.machines["a"])
        for name, root in before.items():
            stage.machines[name].mount(Volume(root))
        await stage.for_seconds(2 * LONG)

        for name, volume in late.items():
            stage.machines[name].mount(volume)
        stage.store.cut = set()
        await stage.until(healthy("abc"), WELL, "serving again")

    assert generations(told("abc", story, snapshots_every=20)) == [1]


@pytest.mark.parametrize("why", ["late", "paused"])
def test_a_voter_without_the_store_is_awaited_where_its_data_may_come_back(why: str) -> None:
    async def story(stage: Stage) -> None:
        await backed_up(stage)
        stage.store.cut, last = {"c"}, stage.machines["c"]
        for name in "ab":
            wipe(stage.machines[name])
        if why == "late":
            mount_late(last)
        else:
            wipe(last)
            last.set_paused(paused=True)

        await stage.for_seconds(2 * LONG)

        assert "a: RESEEDING: awaiting c" in stage.scene()

    assert generations(told("abc", story, snapshots_every=20, loses=True)) == [1]


def test_who_has_read_that_it_misses_its_volume_knows_it_after_a_reboot_without_the_store() -> None:
    async def story(stage: Stage) -> None:
        late = await moved_first(stage, await replaced(stage))

        stage.store.down = "503"
        for name in late:
            stage.machines[name].lose_power()
            stage.machines[name].power_on()
        await stage.for_seconds(2 * LONG)

        assert "d: RESEEDING: awaiting e and f" in stage.scene()

    assert generations(told("abc", story, snapshots_every=20, loses=True)) == [1]


def test_so_does_one_whose_volume_goes_under_its_running_agent() -> None:
    async def story(stage: Stage) -> None:
        copy, first = await replaced(stage), stage.machines["d"]
        await stage.for_seconds(30)
        first.store, stage.store.down = replace(stage.store, objects=copy), "503"

        wipe(first)
        for name in "ef":
            machine = stage.machines[name]
            machine.kill_etcd()
            machine.volume = Volume(f"root-{name}")
        await stage.for_seconds(2 * LONG)

        assert "d: RESEEDING: awaiting e and f" in stage.scene()

    assert generations(told("abc", story, snapshots_every=20, loses=True)) == [1]


def test_a_person_can_give_up_a_founder_that_has_never_read_its_charter() -> None:
    stage = Stage(SEED, "abc")

    async def story() -> None:
        stage.start()
        await stage.until(founded(1), BORN, "founded", every=INSTANT)
        last = max(name for name in "abc" if name != stage.judge.charters[1].by)
        stage.store.cut, (first, second) = {last}, sorted({*"abc"} - {last})
        await stage.until(lambda _: all(stage.machines[n].process for n in (first, second)), BORN, "started")
        await stage.for_seconds(30)
        await leave_only(stage, first, but=last)
        await stage.for_seconds(30)

        stage.judge.obeying = True
        await recover(stage, first, last)

        await stage.until(founded(2), WELL, "recovered")

    played(stage, story)


@pytest.mark.parametrize("has_seen", [False, True])
def test_or_have_an_empty_cluster_begin_without_a_new_machine(*, has_seen: bool) -> None:
    async def story(stage: Stage) -> None:
        destroy(stage, "abc")
        for key in [key for key in stage.store.objects if "snapshots/" in key]:
            del stage.store.objects[key]
        for each in "def":
            stage.add(each).start_agent()
        await cut_off(stage, "f", has_seen=has_seen)
        await stage.for_seconds(60)

        stage.judge.obeying = True
        await recover(stage, "d", "f", accept_data_loss=True)

        await stage.until(founded(2), WELL, "begun anew")

    told("abc", story, loses=True)
