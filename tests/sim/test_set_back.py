"""All machines are reverted to their images, or their volumes to copies, and the store is not: the cluster serves on
from there, and nothing that it has given up comes back."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from eco.core.model import MEMBER, Presence
from eco.sim.stage import Stage, healthy
from tests.sim.stories import AVAILABLE, WELL, destroy, followers, founded, generations, leader, leave_only, told, wipe

if TYPE_CHECKING:
    from eco.sim.disk import Volume

OFTEN = 300.0
"""Seconds between two snapshots."""


def images(stage: Stage) -> dict[str, Volume]:
    """What lies on the disks of machines that are off."""
    there = {name: machine.volume for name, machine in stage.machines.items()}
    return {name: replace(volume, files=replace(volume.files)) for name, volume in there.items() if volume.files}


async def power_cycled(
    stage: Stage, disks: dict[str, Volume] | None = None, late: str = "", after: float = 0.0
) -> dict[str, Volume]:
    """All are switched off, and on again, from these images if any are given, and one of them some seconds after the
    others serve; the images of what they had."""
    for machine in stage.machines.values():
        machine.lose_power()
    taken = images(stage)
    if disks:
        set_back(stage, disks)
    for name, machine in stage.machines.items():
        if name != late:
            machine.power_on()
    if late:
        await stage.until(lambda _: stage.scene().count("SERVING") == len(stage.machines) - 1, WELL, "the others serve")
        await stage.for_seconds(after)
        stage.machines[late].power_on()
    await stage.until(healthy(stage.machines), WELL, "well")
    return taken


async def elected(stage: Stage, elections: int) -> None:
    """So often another leads."""
    for _ in range(elections):
        await stage.for_seconds(OFTEN)
        leader(stage).kill_etcd()
        await stage.until(healthy("abc"), WELL, "well")


def set_back(stage: Stage, disks: dict[str, Volume]) -> None:
    """What came after the images was never there, for etcd as for the judge."""
    (cluster,) = stage.clusters.values()
    for name, disk in disks.items():
        volume = stage.machines[name].volume
        volume.stamp, volume.files, volume.known = disk.stamp, disk.files, disk.known
    logs = [disk.files.log for disk in disks.values() if disk.files is not None and disk.files.log is not None]
    cluster.committed = max(logs, key=lambda entry: entry.rank)
    cluster.term = cluster.committed.term
    judge, kept = stage.judge, cluster.committed.writes()
    judge.ledger = {write: revision for write, revision in judge.ledger.items() if write in kept}
    judge.meant = {revision: write for revision, write in judge.meant.items() if write in kept}


@pytest.mark.parametrize("elections", [0, 3])
@pytest.mark.parametrize("left", [1, 0], ids=["one disk is left", "no disk is left"])
def test_what_was_given_up_does_not_come_back(elections: int, left: int) -> None:
    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await elected(stage, elections)
        await stage.for_seconds(4 * OFTEN)

        await power_cycled(stage, before)
        await stage.until(founded(2), WELL, "registered anew")
        old = set(stage.snapshots)
        await stage.until(lambda _: bool(set(stage.snapshots) - old), OFTEN, "backed up")

        charter = stage.judge.charters[2]
        assert charter.cluster_id == stage.judge.charters[1].cluster_id
        assert charter.loss is not None
        assert charter.loss.until > charter.loss.index
        for machine in [*followers(stage), leader(stage)][: 3 - left]:
            wipe(machine)
        await stage.until(founded(3), WELL, "recovered")
        await stage.until(healthy("abc"), WELL, "well")
        assert generations(stage) == [1, 2, 3]
        assert left or stage.snapshots[stage.judge.charters[3].source].generation == 2

    told("abc", story, snapshots_every=OFTEN, loses=not left)


@pytest.mark.parametrize("after", [0, 30, 1500])
@pytest.mark.parametrize("elections", [0, 3])
def test_a_machine_that_was_not_set_back_brings_nothing_back(elections: int, after: float) -> None:
    """It was in repair, say. Its raft terms may come again, so that etcd itself would join what does not belong
    together."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await elected(stage, elections)
        await stage.for_seconds(4 * OFTEN)
        abandoned = stage.machines["c"].volume.files

        await power_cycled(stage, {name: before[name] for name in "ab"}, "c", after)

        assert stage.machines["c"].volume.files is not abandoned
        assert abandoned in [aside.files for aside in stage.machines["c"].volume.asides.values()]
        assert generations(stage) == [1, 2]

    told("abc", story, snapshots_every=OFTEN, policy=AVAILABLE)


def test_how_far_it_had_come_is_not_covered_up() -> None:
    """By the leader's next sign of life: no snapshot tells of it yet."""

    async def story(stage: Stage) -> None:
        await stage.until(lambda _: bool(stage.snapshots), WELL, "the first snapshot is taken")
        before = await power_cycled(stage)
        await stage.for_seconds(OFTEN)

        await power_cycled(stage, before)

        await stage.until(founded(2), WELL, "registered anew")

    told("abc", story, snapshots_every=100 * OFTEN)


def test_a_snapshot_of_a_later_term_tells_of_a_setback_that_writes_have_covered_up() -> None:
    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await elected(stage, 4)
        await stage.for_seconds(2 * OFTEN)
        (cluster,) = stage.clusters.values()
        reached = cluster.committed.index

        stage.store.down = "503"
        await power_cycled(stage, before)
        await stage.until(lambda _: cluster.committed.index > reached + 10, 20 * OFTEN, "it has written more since")
        stage.store.recover()

        await stage.until(founded(2), WELL, "registered anew")

    told("abc", story, snapshots_every=OFTEN)


def test_what_was_given_up_and_has_lost_its_stamp_outranks_nothing_once_it_is_set_aside() -> None:
    """It is damaged, so that no leader's agent goes by how far it reaches."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        for _ in range(4):
            await stage.for_seconds(20)
            leader(stage).kill_etcd()
            await stage.until(healthy("abc"), WELL, "well")
        abandoned = (await power_cycled(stage, before))["c"].files
        assert abandoned is not None
        await stage.until(founded(2), WELL, "registered anew")
        late = stage.machines["c"]
        late.lose_power()
        late.volume.stamp, late.volume.files = None, replace(abandoned, damage="a checksum is wrong")
        late.power_on()
        await stage.until(healthy("abc"), WELL, "joined anew")

        await leave_only(stage, "c")
        await stage.until(healthy("c"), WELL, "recovered")

        assert stage.judge.charters[3].source == MEMBER

    told("abc", story)


def test_who_once_lagged_at_its_start_and_is_the_only_voter_by_now_was_not_set_back() -> None:
    """For a moment its etcd answers too late."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        stage.machines["c"].lose_power()
        await stage.for_seconds(100)
        await power_cycled(stage)
        stage.provider.desired = 1
        for name in "ab":
            stage.machines[name].presence = Presence.LEAVING
        await stage.until(healthy("c"), WELL, "shrunk")
        destroy(stage, "ab")
        await stage.for_seconds(OFTEN)

        stage.network.delay = (1.5, 1.5)
        await stage.for_seconds(40)
        stage.network.hasten()
        await stage.for_seconds(OFTEN)

        assert generations(stage) == [1], stage.judge.charters[2].loss

    told("abc", story)
