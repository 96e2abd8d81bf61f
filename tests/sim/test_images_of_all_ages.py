"""Images that are not of one age, of nodes that leave, of disks that were empty then, and on volumes that are new."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace as changed

from eco.core.model import Presence
from eco.sim.disk import Volume
from eco.sim.ports import StageProvider
from eco.sim.stage import healthy
from tests.sim.stories import (
    AVAILABLE,
    INSTANT,
    WELL,
    founded,
    generations,
    leave_only,
    mount_late,
    sign_of_life,
    told,
    wipe,
)
from tests.sim.test_other_times import in_step, put_back
from tests.sim.test_reverts_and_more import copied, off, on
from tests.sim.test_set_back import OFTEN, images, power_cycled
from tests.sim.test_two_images import reverted
from tests.sim.test_who_had_come_how_far import serve, serves

if TYPE_CHECKING:
    from eco.core.model import Group
    from eco.sim.stage import Stage


@pytest.mark.parametrize("later", [0, 5])
@pytest.mark.parametrize(("old", "young"), [("ab", "c"), ("bc", "a"), ("ac", "b")])
def test_where_all_are_images_the_youngest_leads(old: str, young: str, later: int) -> None:
    async def story(stage: Stage) -> None:
        monday = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        tuesday = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        off(stage)
        put_back(stage, monday, old)
        put_back(stage, tuesday, young)
        forgotten_since(stage, tuesday[young])
        on(stage, old)
        await stage.for_seconds(later)
        on(stage, young)
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, snapshots_every=100 * OFTEN)


def forgotten_since(stage: Stage, image: Volume) -> None:
    """What came after this image is on no disk any more: the judge expects what is on the disks."""
    (cluster,) = stage.clusters.values()
    assert image.files is not None
    assert image.files.applied is not None
    cluster.committed = image.files.applied
    judge, kept = stage.judge, cluster.committed.writes()
    judge.ledger = {write: revision for write, revision in judge.ledger.items() if write in kept}
    judge.meant = {revision: write for revision, write in judge.meant.items() if write in kept}


@pytest.mark.parametrize("leaves", ["a", "b"])
def test_an_image_that_leaves_elects_no_other_image(leaves: str) -> None:
    """Its etcd is started, so that it can be removed in order."""

    async def story(stage: Stage) -> None:
        await reverted(stage)
        stage.provider.desired = 2
        stage.machines[leaves].presence = Presence.LEAVING
        on(stage)
        await stage.until(healthy({*"abc"} - {leaves}), WELL, "well")

    told("abc", story, snapshots_every=OFTEN)


def test_a_voter_that_is_as_empty_as_before_it_joined_is_lost() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        off(stage, "bc")
        stage.machines["c"].volume.wipe()
        on(stage, "c")
        await stage.for_seconds(20)  # it waits: there is no quorum to join
        taken = {"c": replace(stage.machines["c"].volume)}
        on(stage, "b")
        await stage.until(healthy("abc"), WELL, "c has joined anew")
        await stage.for_seconds(300)
        off(stage)
        put_back(stage, taken, "c")
        stage.machines["b"].volume.wipe()
        stage.judge.obeying = True  # a alone is left, and may lack the last write
        on(stage)
        await stage.until(healthy("abc"), WELL, "well, from what a has")

    told("abc", story, loses=True)


def test_an_image_votes_for_those_that_cannot_lead_without_it() -> None:
    """Of five one is off and one is wiped, and two have everything."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        off(stage)
        taken = images(stage)
        on(stage)
        await stage.until(healthy("abcde"), WELL, "well")
        await stage.for_seconds(2 * OFTEN)
        await stage.until(in_step("ce"), WELL, "in step", every=INSTANT)
        off(stage)
        put_back(stage, taken, "d")
        stage.machines["b"].volume.wipe()
        on(stage, "bcde")
        await stage.until(serves, WELL, "c, d and e serve")

    told("abcde", story, policy=AVAILABLE)


@pytest.mark.parametrize("new", [False, True], ids=["same volumes", "new volumes"])
def test_images_of_before_a_generation_are_lost_disks_on_any_volume(
    monkeypatch: pytest.MonkeyPatch,
    new: bool,  # noqa: FBT001
) -> None:
    """All went on from images, which was registered; then a majority gets the same ones once more."""
    look = StageProvider.look

    async def with_volumes(self: StageProvider) -> Group:
        volumes = tuple(sorted(f"claim={volume.id}" for volume in self._stage.volumes()))
        return changed(await look(self), volume=f"claim={self._machine.volume.id}", volumes=volumes)

    monkeypatch.setattr(StageProvider, "look", with_volumes)

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        taken = copied(before)
        await stage.for_seconds(2 * OFTEN)
        await power_cycled(stage, before)
        await stage.until(founded(2), WELL, "registered anew")
        await stage.for_seconds(OFTEN)
        off(stage, "bc")
        for name in "bc":
            machine = stage.machines[name]
            if new:
                machine.volumes.clear()
                machine.volume = machine.volumes[f"new-{name}"] = Volume(f"new-{name}")
        put_back(stage, taken, "bc")
        on(stage, "bc")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, snapshots_every=OFTEN, loses=True)


def test_an_image_that_cannot_be_started_takes_nobodys_place() -> None:
    """a's is of when it was alone, b's is younger, and c has everything."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        alone = images(stage)
        stage.provider.desired = 3
        for name in "bc":
            stage.add(name).start_agent()
        await stage.until(healthy("abc"), WELL, "grown")
        before = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        await stage.until(in_step("c"), WELL, "in step", every=INSTANT)
        off(stage)
        put_back(stage, alone, "a")
        put_back(stage, before, "b")
        on(stage)
        await stage.until(healthy("abc"), WELL, "well")

    told("a", story, snapshots_every=OFTEN)


@pytest.mark.parametrize("throw", range(8))
def test_who_was_off_and_an_image_wait_for_no_damaged_disk(throw: int) -> None:
    """c has everything, and its log can be read; b has missed the end, and a is from an image."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        off(stage, "b")
        await stage.for_seconds(200)
        await stage.until(in_step("ac"), WELL, "in step", every=INSTANT)
        off(stage)
        put_back(stage, before, "a")
        files = stage.machines["c"].volume.files
        assert files is not None
        files.unstartable, files.damage = True, "a log file is cut short"
        on(stage)
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, snapshots_every=100 * OFTEN, throw=throw)


def reboot(stage: Stage, names: str) -> None:
    off(stage, names)
    on(stage, names)


async def store_fails(stage: Stage, rebooting: str) -> None:
    """For half a minute, and as long again after these machines have rebooted."""
    stage.store.down = "503"
    await stage.for_seconds(30)
    reboot(stage, rebooting)
    await stage.for_seconds(30)
    stage.store.recover()


@pytest.mark.parametrize("names", ["ab", "b"])
def test_images_await_who_has_everything_beside_a_store_that_fails(names: str) -> None:
    """a, where it is no image, lacks only what came after the last sign of life."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        off(stage, "a")  # so that it does not lead: its successor would give a sign of life at once
        await stage.for_seconds(10)
        on(stage, "a")
        await stage.for_seconds(2 * OFTEN)
        last = sign_of_life(stage)
        await stage.until(lambda _: sign_of_life(stage) != last, WELL, "the next sign of life")
        await stage.for_seconds(1)
        off(stage, "a")
        await stage.for_seconds(10)
        await stage.until(in_step("c"), WELL, "in step", every=INSTANT)
        off(stage)
        put_back(stage, before, names)
        on(stage, "ab")
        await stage.for_seconds(30)

        await store_fails(stage, "ab")
        assert not serves(stage)

        stage.store.down = "503"
        on(stage, "c")
        await stage.until(healthy("abc"), WELL, "well, without the store")

    told("abc", story, snapshots_every=100 * OFTEN)


async def outgrown(stage: Stage) -> None:
    """The cluster of a has grown to three. All are off then, and a is set back to an image of before."""
    await stage.for_seconds(100)
    alone = images(stage)
    stage.provider.desired = 3
    for name in "bc":
        stage.add(name).start_agent()
    await stage.until(healthy("abc"), WELL, "grown")
    await stage.for_seconds(2 * OFTEN)
    off(stage)
    put_back(stage, alone, "a")


async def alone_again(stage: Stage) -> None:
    await outgrown(stage)
    on(stage, "a")
    await stage.for_seconds(30)


@pytest.mark.parametrize(("first", "later"), [("a", 10), ("abc", 0), ("bc", 10), ("bc", 60)])
def test_an_image_of_when_it_was_alone_is_not_started_while_the_store_is_away(first: str, later: float) -> None:
    async def story(stage: Stage) -> None:
        await outgrown(stage)
        stage.store.down = "503"

        on(stage, first)
        await stage.for_seconds(later)
        on(stage, "".join(name for name in "abc" if name not in first))
        await stage.for_seconds(120)

        assert stage.machines["a"].process is None
        assert serve("bc")(stage)
        stage.store.recover()
        await stage.until(healthy("abc"), WELL, "well")
        assert generations(stage) == [1]

    told("a", story)


@pytest.mark.parametrize("late", ["the network", "the volumes of the others"])
def test_an_image_of_when_it_was_alone_awaits_what_is_late_beside_the_store(late: str) -> None:
    async def story(stage: Stage) -> None:
        await outgrown(stage)
        stage.store.down = "503"
        if late == "the network":
            stage.provider.cut.add("a")
            on(stage, "bc")
        else:
            for name in "bc":
                mount_late(stage.machines[name])
        await stage.for_seconds(30)

        on(stage, "a")
        await stage.for_seconds(15)

        assert stage.machines["a"].process is None

    told("a", story)


@pytest.mark.parametrize("others", ["b", "bc"])
def test_an_image_of_when_it_was_alone_is_not_started_beside_an_etcd_that_was_never_off(others: str) -> None:
    """Without a quorum that one may not answer its agent in time, which cannot tell how far its log goes then."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        alone = images(stage)
        stage.provider.desired = 1 + len(others)
        for name in others:
            stage.add(name).start_agent()
        await stage.until(healthy(f"a{others}"), WELL, "grown")
        await stage.for_seconds(2 * OFTEN + 1)  # a moment at which b's agent is left without an answer
        stage.store.down = "503"
        off(stage, f"a{others[1:]}")
        put_back(stage, alone, "a")
        await stage.for_seconds(30)

        on(stage, "a")
        await stage.for_seconds(60)

        assert stage.machines["a"].process is None
        stage.store.recover()
        on(stage)
        await stage.until(healthy(f"a{others}"), WELL, "well")

    told("a", story)


def test_an_only_voter_starts_without_the_store_although_a_listed_machine_is_silent() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        stage.store.down = "503"
        off(stage)
        stage.add("b")

        on(stage, "a")

        await stage.until(serves, 30, "it serves")

    told("a", story)


def test_an_image_of_when_it_was_alone_is_not_started_by_the_roster_that_is_to_remove_it() -> None:
    """The leader's agent is slow between that roster and the removal."""

    def rosters(stage: Stage) -> int:
        return sum("/rosters/" in key for key in stage.store.objects)

    async def story(stage: Stage) -> None:
        await alone_again(stage)
        before, image = rosters(stage), stage.machines["a"]
        on(stage, "bc")
        await stage.until(lambda _: rosters(stage) > before, WELL, "to be removed", every=INSTANT)

        stage.store.cut |= {"b", "c"}
        await stage.for_seconds(60)

        assert image.process is None
        stage.store.heal()
        await stage.until(healthy("abc"), WELL, "well")

    told("a", story)


def test_an_image_of_when_it_was_alone_is_not_started_by_a_store_that_fails() -> None:
    async def story(stage: Stage) -> None:
        await alone_again(stage)

        await store_fails(stage, "a")

        on(stage, "bc")
        await stage.until(healthy("abc"), WELL, "well")

    told("a", story)


def test_images_of_an_earlier_generation_are_not_started_by_a_store_that_fails() -> None:
    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await leave_only(stage, "abc")
        for name in "ab":
            wipe(stage.machines[name])
        await stage.until(founded(2), WELL, "recovered")
        await stage.until(healthy("abc"), WELL, "well")
        await stage.for_seconds(2 * OFTEN)
        await stage.until(in_step("c"), WELL, "in step", every=INSTANT)
        off(stage)
        put_back(stage, before, "ab")
        on(stage, "ab")
        await stage.for_seconds(6)

        await store_fails(stage, "ab")

        on(stage, "c")
        await stage.until(healthy("abc"), WELL, "well again")

    told("abc", story, snapshots_every=100 * OFTEN)


def test_images_that_hear_each_other_wait_for_a_store_that_is_late() -> None:
    async def story(stage: Stage) -> None:
        await reverted(stage)

        stage.store.down = "503"
        on(stage, "ab")
        await stage.for_seconds(10)
        stage.store.recover()
        await stage.for_seconds(30)

        assert not serves(stage)
        on(stage, "c")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, snapshots_every=100 * OFTEN)


def test_images_await_who_has_everything_while_the_sign_of_life_reads_as_nonsense() -> None:
    async def story(stage: Stage) -> None:
        await reverted(stage)
        on(stage, "ab")
        await stage.for_seconds(30)

        stage.store.corrupt |= {key for key in stage.store.objects if key.endswith("alive.json")}
        await stage.for_seconds(30)
        stage.store.corrupt.clear()

        assert not serves(stage)
        on(stage, "c")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, snapshots_every=100 * OFTEN)


def test_young_images_await_who_has_told_them_of_more_and_falls_silent() -> None:
    """No sign of life is younger than they are."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(15)
        stage.store.down = "503"
        before = await power_cycled(stage)
        await stage.for_seconds(25)
        holder = stage.machines["c"]
        holder.set_paused(paused=True)
        await stage.until(in_step("c"), WELL, "in step", every=INSTANT)
        off(stage)
        stage.store.recover()
        put_back(stage, before, "ab")
        on(stage, "c")
        await stage.for_seconds(3)
        on(stage, "ab")
        await stage.for_seconds(30)

        off(stage, "c")
        await stage.for_seconds(300)
        reboot(stage, "ab")
        await stage.for_seconds(300)

        assert not serves(stage)
        on(stage, "c")
        holder.set_paused(paused=False)
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, snapshots_every=100 * OFTEN)
