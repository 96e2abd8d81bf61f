"""A member that was removed after the newest snapshot is off when all who stay are lost."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.core.model import Presence
from eco.core.policy import Policy
from eco.core.sight import Known
from eco.orders.prospect import prospect
from eco.sim.disk import Volume
from eco.sim.stage import healthy
from tests.sim.stories import (
    AVAILABLE,
    INSTANT,
    WELL,
    destroy,
    followers,
    founded,
    generations,
    mount_late,
    order,
    serving,
    start_all,
    stop_all,
    told,
    wipe,
)
from tests.sim.test_restored_stores import looked, recover
from tests.sim.test_set_back import power_cycled

if TYPE_CHECKING:
    from eco.sim.machine import Machine
    from eco.sim.stage import Stage


async def removed(stage: Stage, name: str = "c") -> Machine:
    """It is being taken away, and a and b go on without it."""
    await stage.for_seconds(20)
    leaves, stage.provider.desired = stage.machines[name], 2
    leaves.presence = Presence.LEAVING
    await stage.until(healthy("ab"), WELL, "removed")
    return leaves


async def scaled_in(stage: Stage, *, after: float = 3.0, name: str = "c") -> Machine:
    """It is removed and off, and so many seconds later the disks of a and b are wiped."""
    leaves = await removed(stage, name)
    leaves.lose_power()
    await stage.for_seconds(after)
    for each in "ab":
        wipe(stage.machines[each])
    return leaves


@pytest.mark.parametrize("name", ["c", "d"])
def test_what_its_disk_holds_is_kept(name: str) -> None:
    """d has come and gone since the snapshot."""

    async def story(stage: Stage) -> None:
        if name == "d":
            await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
            stage.provider.desired = 3
            stage.add("d").start_agent()
            await stage.until(healthy("abd"), WELL, "grown")
        leaves = await scaled_in(stage, name=name)
        stage.later(300, leaves.power_on)

        await kept(stage, leaves.volume)
        await stage.until(healthy("ab"), WELL, "well")

    told("abc" if name == "c" else "ab", story, loses=True)


async def kept(stage: Stage, volume: Volume, number: int = 2) -> None:
    """That generation has every acknowledged write that lies on this volume."""
    held = {write for _, log in stage.judge.logs("", volume) for write in log.writes()} & set(stage.judge.ledger)
    await stage.until(founded(number), WELL, "recovered")

    assert held
    assert not held - stage.clusters[stage.judge.charters[number].cluster_id].committed.writes()


def test_a_provider_that_knows_less_for_a_while_does_not_end_the_wait() -> None:
    """Without its API server a StatefulSet has no slots beyond its size."""

    async def story(stage: Stage) -> None:
        c = await scaled_in(stage)
        await stage.for_seconds(200)

        stage.provider.partial, c.listed = "the API is away", False
        await stage.for_seconds(200)
        assert generations(stage) == [1]
        assert "it is awaited while the provider knows less than it could: the API is away" in stage.scene()

        stage.provider.partial, c.listed = "", True
        c.power_on()
        await kept(stage, c.volume)

    told("abc", story, loses=True)


def test_its_volume_is_mounted_late() -> None:
    async def story(stage: Stage) -> None:
        c = await removed(stage)

        right = mount_late(c)
        stage.later(300, lambda: c.remount(right))
        for name in "ab":
            wipe(stage.machines[name])

        await kept(stage, right)

    told("abc", story, loses=True)


@pytest.mark.parametrize("ordered", [False, True])
def test_a_voter_survives_that_has_not_heard_of_the_removal(*, ordered: bool) -> None:
    """An order that names others does not give up one that is present."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(10)
        lags, leaves, *_ = followers(stage)
        files = lags.volume.files
        assert files is not None
        files.starved = True
        await stage.for_seconds(10)
        stage.provider.desired, leaves.presence = 4, Presence.LEAVING
        await stage.until(lambda _: len(serving(stage).voters()) == 4, WELL, "removed")
        await stage.for_seconds(3)

        leaves.lose_power()
        stage.later(300, leaves.power_on)
        destroy(stage, lost := set("abcde") - {lags.name, leaves.name})
        files.starved = False
        if ordered:
            leaves.presence = Presence.PRESENT
            await stage.for_seconds(30)
            await recover(stage, lags.name, min(lost))

        await kept(stage, leaves.volume)

    told("abcde", story, loses=True)


@pytest.mark.parametrize("end", ["terminated", "unlisted", "claim deleted", "order"])
def test_the_wait_ends(end: str) -> None:
    async def story(stage: Stage) -> None:
        if end == "claim deleted":
            stage.provider.claims = True
            await stage.for_seconds(5)
        leaves = await scaled_in(stage)
        await stage.for_seconds(200)
        assert generations(stage) == [1]
        assert "awaiting c, which was removed" in stage.scene()

        if end == "order":
            await recover(stage, "a")
        elif end == "claim deleted":
            leaves.volumes.clear()
        else:
            stage.take_away("c", gone=end == "terminated")
        await stage.until(founded(2), 60, "recovered")

    told("abc", story, loses=True)


def test_available_loses_its_patience() -> None:
    async def story(stage: Stage) -> None:
        await scaled_in(stage)
        await stage.until(founded(2), WELL, "recovered")

    told("abc", story, loses=True, policy=AVAILABLE)


def test_it_is_not_awaited_once_a_snapshot_holds_all_that_it_does() -> None:
    async def story(stage: Stage) -> None:
        await scaled_in(stage, after=90)
        await stage.until(founded(2), 60, "recovered")

    told("abc", story, loses=True)


def test_a_final_snapshot_of_before_does_not_end_the_wait() -> None:
    """It names no voters."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        stop_all(stage)
        await stage.for_seconds(100)
        start_all(stage)
        await stage.until(healthy("abc"), WELL, "back")

        leaves = await scaled_in(stage)
        stage.later(300, leaves.power_on)

        await kept(stage, leaves.volume)

    told("abc", story, loses=True)


def test_a_snapshot_that_is_corrupt_does_not_end_the_wait_while_the_next_list_is_under_way() -> None:
    async def story(stage: Stage) -> None:
        c = await removed(stage)
        c.lose_power()
        await stage.for_seconds(90)
        after = tuple(snapshot.key for snapshot in stage.snapshots.values() if snapshot.removed)
        stage.store.corrupt, stage.store.listing = {key for key in stage.store.objects if key.endswith(after)}, 8

        for name in "ab":
            wipe(stage.machines[name])
        stage.later(300, c.power_on)

        await kept(stage, c.volume)

    told("abc", story, loses=True)


@pytest.mark.parametrize("name", ["a", "b"])
def test_a_survivor_whose_data_gives_nothing_does_not_end_the_wait(name: str) -> None:
    """The head of its database still tells of the removal."""

    async def story(stage: Stage) -> None:
        c, survivor = await removed(stage), stage.machines[name]
        c.lose_power()
        await stage.for_seconds(3)

        survivor.lose_power()
        assert survivor.volume.files is not None
        survivor.volume.files.rotten = True
        wipe(stage.machines["ab".replace(name, "")])
        survivor.power_on()
        stage.later(300, c.power_on)

        await kept(stage, c.volume)

    told("abc", story, loses=True)


def test_the_disk_that_has_left_one_voter_alone_keeps_no_later_voters_from_starting() -> None:
    """Like forced data it knows of one voter, and has removed the others."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        for name, left in (("c", "ab"), ("b", "a")):
            stage.provider.desired, stage.machines[name].presence = len(left), Presence.LEAVING
            await stage.until(healthy(left), WELL, "removed")
            await stage.for_seconds(3)
            stage.machines[name].lose_power()
        stage.take_away("c", gone=True)
        stage.provider.desired = 3
        for name in "de":
            stage.add(name).start_agent()
        await stage.until(healthy("ade"), WELL, "grown")
        await stage.for_seconds(100)

        for name in "ade":
            stage.machines[name].lose_power()
        stage.machines["b"].presence = Presence.PRESENT
        stage.machines["b"].power_on()
        await stage.for_seconds(20)
        for name in "ade":
            stage.machines[name].power_on()

        await stage.until(healthy("ade"), WELL, "well")

    told("abc", story)


def test_the_order_that_is_asked_for_gives_up_one_that_has_left_and_is_still_listed() -> None:
    async def story(stage: Stage) -> None:
        leaves = await scaled_in(stage)
        leaves.presence = Presence.PRESENT
        await stage.for_seconds(60)
        assert "awaiting c, which was removed" in stage.scene()
        assert "eco recover --lost c" in stage.scene()

        await recover(stage, "a", "c")

        await stage.until(founded(2), WELL, "recovered")

    told("abc", story, loses=True)


@pytest.mark.parametrize(("stays", "after"), [(600, 3), (25, 900)])
def test_a_snapshot_of_before_its_promotion_does_not_end_the_wait(stays: int, after: int) -> None:
    """That does not name it as a voter either, and may be younger than every roster that does."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        stage.provider.desired, d = 4, stage.add("d")
        d.start_agent()
        await stage.until(healthy("abcd"), WELL, "grown")
        await stage.for_seconds(stays)
        stage.provider.desired, d.presence = 3, Presence.LEAVING
        await stage.until(healthy("abc"), WELL, "removed")
        d.lose_power()
        await stage.for_seconds(after)

        for name in "abc":
            wipe(stage.machines[name])
        stage.later(300, d.power_on)

        await kept(stage, d.volume)

    told("abc", story, loses=True)


@pytest.mark.parametrize("mounted", [True, False])
def test_scaled_up_again_it_is_awaited_until_its_volume_is_mounted_or_given_up(*, mounted: bool) -> None:
    async def story(stage: Stage) -> None:
        c = await scaled_in(stage)
        await stage.for_seconds(100)
        stage.provider.desired, c.presence = 3, Presence.PRESENT
        right = mount_late(c)
        await stage.for_seconds(100)
        assert generations(stage) == [1]
        assert "eco recover --lost c" in stage.scene()

        if mounted:
            c.remount(right)
            await kept(stage, right)
        else:
            await recover(stage, "a", "c")
            await stage.until(founded(2), WELL, "recovered")

    told("abc", story, loses=True)


@pytest.mark.parametrize("presence", [Presence.LEAVING, Presence.PRESENT])
def test_it_is_awaited_when_the_next_generation_is_lost_before_its_first_snapshot(presence: Presence) -> None:
    async def story(stage: Stage) -> None:
        a, b, c = stage.machines["a"], stage.machines["b"], await removed(stage)
        c.lose_power()
        c.presence = presence
        await stage.for_seconds(3)

        wipe(b)
        await stage.until(founded(2), WELL, "recovered from a", every=INSTANT)
        wipe(a)
        stage.later(300, c.power_on)

        await kept(stage, c.volume, 3)

    told("abc", story, loses=True)


@pytest.mark.parametrize("presence", [Presence.PRESENT, Presence.LEAVING])
def test_it_is_awaited_where_the_only_roster_that_names_it_is_rotten(presence: Presence) -> None:
    async def story(stage: Stage) -> None:
        await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
        stage.provider.desired = 3
        stage.add("d").start_agent()
        await stage.until(healthy("abd"), WELL, "grown")
        a, b, d = stage.machines["a"], stage.machines["b"], await removed(stage, "d")
        d.lose_power()
        d.presence = presence
        await stage.for_seconds(3)
        wipe(b)
        await stage.until(founded(2), WELL, "recovered from a", every=INSTANT)

        stage.store.objects[min(k for k in stage.store.objects if "rosters/" in k and "confirmed" not in k)] = b"{"
        for key in [key for key in stage.store.objects if "learners/" in key]:  # that of its join would name it, too
            del stage.store.objects[key]
        wipe(a)
        wipe(b)
        stage.later(300, d.power_on)

        await kept(stage, d.volume, 3)

    told("ab", story, loses=True)


async def lost_twice(stage: Stage, presence: Presence) -> Volume:
    """c is removed, generation 2 is lost at once, and c comes up without its volume, which is returned."""
    a, b, c = stage.machines["a"], stage.machines["b"], await removed(stage)
    c.lose_power()
    await stage.for_seconds(3)

    wipe(b)
    await stage.until(founded(2), WELL, "recovered from a", every=INSTANT)
    wipe(a)
    c.presence = presence
    return mount_late(c)


@pytest.mark.parametrize("presence", [Presence.LEAVING, Presence.PRESENT])
def test_its_volume_is_mounted_late_when_the_next_generation_is_lost_before_its_first_snapshot(
    presence: Presence,
) -> None:
    async def story(stage: Stage) -> None:
        right = await lost_twice(stage, presence)
        stage.later(300, lambda: stage.machines["c"].remount(right))

        await kept(stage, right, 3)

    told("abc", story, loses=True)


def test_the_order_that_is_asked_for_gives_up_one_that_an_earlier_generation_has_removed() -> None:
    async def story(stage: Stage) -> None:
        await lost_twice(stage, Presence.PRESENT)
        await stage.for_seconds(200)
        assert "eco recover --lost c" in stage.scene()

        await recover(stage, "a", "c")

        await stage.until(founded(3), WELL, "recovered")

    told("abc", story, loses=True)


def test_it_is_not_awaited_where_a_survivor_of_the_generation_before_has_applied_its_removal() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        leaves, stage.provider.desired = stage.machines["e"], 4
        leaves.presence = Presence.LEAVING
        await stage.until(healthy("abcd"), WELL, "removed")
        leaves.lose_power()
        await stage.for_seconds(3)

        for name in "cd":
            wipe(stage.machines[name])
        await stage.until(founded(2), WELL, "recovered", every=INSTANT)
        wipe(stage.machines[stage.judge.charters[2].by])

        await stage.until(founded(3), WELL, "recovered again")

    told("abcde", story, loses=True)


@pytest.mark.parametrize("twice", [False, True])
def test_it_is_not_awaited_where_it_has_voted_again_on_another_volume(*, twice: bool) -> None:
    """No snapshot has followed. It is the same where the next generation is lost, too."""

    async def story(stage: Stage) -> None:
        a, b, c = stage.machines.values()
        await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
        before = set(stage.store.objects)
        c.mount(Volume("another"))
        await stage.until(lambda _: c.process is not None, WELL, "joined")
        await stage.until(healthy("abc"), WELL, "replaced")
        await stage.for_seconds(100)
        stage.store.corrupt = {key for key in stage.store.objects.keys() - before if key.endswith(".zst")}

        wipe(b)
        wipe(c)
        if twice:
            await stage.until(founded(2), WELL, "recovered from a", every=INSTANT)
        wipe(a)

        await stage.until(founded(2 + twice), WELL, "recovered")

    told("abc", story, loses=True)


def test_one_that_is_paused_and_holds_the_best_data_is_said_to_be_in_the_way() -> None:
    async def story(stage: Stage) -> None:
        c = await removed(stage)
        await stage.for_seconds(5)
        c.set_paused(paused=True)
        for name in "ab":
            wipe(stage.machines[name])
        await stage.for_seconds(100)

        assert generations(stage) == [1]
        assert "it is paused: say `eco resume` there" in stage.scene()
        seen = replace(await looked(stage, "a"), probes=dict.fromkeys("ab", Known(value=False)))
        assert "it is paused" in prospect(seen, Policy()).obstacle

        c.set_paused(paused=False)
        await kept(stage, c.volume)

    told("abc", story, loses=True)


def test_its_removal_in_a_history_that_was_set_back_does_not_end_the_wait() -> None:
    """The members have the same ids in the generation that goes on from their images."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        images, c = await power_cycled(stage), stage.machines["c"]
        (cluster,) = stage.clusters.values()
        members = dict(cluster.members)
        await stage.for_seconds(100)
        stage.provider.desired, c.presence = 2, Presence.LEAVING
        await stage.until(healthy("ab"), WELL, "removed")
        await stage.for_seconds(200)
        for machine in stage.machines.values():
            machine.lose_power()
        stage.provider.desired, c.presence = 3, Presence.PRESENT
        cluster.members, cluster.removed, c.volume.asides = members, (), {}
        stage.store.down = "503"  # it would tell c that it was removed
        stage.later(40, stage.store.recover)
        c.volume.wipe()
        await power_cycled(stage, images)
        await stage.until(lambda _: any(s.generation == 2 for s in stage.snapshots.values()), WELL, "backed up anew")
        assert cluster.members.keys() == members.keys()

        await scaled_in(stage)
        stage.later(300, c.power_on)

        await kept(stage, c.volume, 3)

    told("abc", story, loses=True)


def test_one_snapshot_ends_the_wait_where_it_was_removed_by_hand_and_nobody_writes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """That one comes before the roster does."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        monkeypatch.setattr("eco.sim.etcd.WRITES", 0)
        c, cluster = stage.machines["c"], serving(stage)
        assert c.volume.files is not None
        c.lose_power()
        await stage.for_seconds(60)
        cluster.remove(c.volume.files.member)
        stage.poke(cluster)
        stage.provider.desired, c.presence = 2, Presence.LEAVING
        await stage.for_seconds(200)

        for name in "ab":
            wipe(stage.machines[name])

        await stage.until(founded(2), 60, "recovered")

    told("abc", story, loses=True)


def test_where_no_snapshot_is_left_it_is_named_before_an_empty_cluster_is_offered() -> None:
    """Without backups its disk is all there is, however long ago it was removed."""

    async def story(stage: Stage) -> None:
        leaves = await scaled_in(stage, after=90)
        await stage.for_seconds(60)
        agent = stage.machines["a"].agent
        assert agent is not None
        assert agent.decision is not None
        assert "the disk of c, which was a member, may still hold data" in agent.decision.because
        leaves.power_on()

        await kept(stage, leaves.volume)

    told("abc", story, snapshots_every=0, loses=True)


def test_what_was_given_up_for_an_empty_cluster_is_not_offered_and_does_not_pass_for_its_beginning() -> None:
    async def story(stage: Stage) -> None:
        leaves = await scaled_in(stage, after=90)
        stage.judge.obeying = stage.judge.unrelated = True  # the revisions begin again
        await order(stage, 2, accept_data_loss=True)
        await stage.until(healthy("ab"), WELL, "begun empty")
        await stage.for_seconds(60)

        for each in "ab":
            wipe(stage.machines[each])
        await stage.for_seconds(60)
        agent = stage.machines["a"].agent
        assert agent is not None
        assert agent.decision is not None
        advice = agent.decision.because
        leaves.power_on()
        await stage.until(founded(3), WELL, "recovered")

        loss = stage.judge.charters[3].loss
        assert loss is not None
        assert "all that was written since generation 2 began empty" in loss.says
        assert "the disk of c" not in advice

    told("abc", story, snapshots_every=0, loses=True)
