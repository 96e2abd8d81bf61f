"""A store that is read, and takes no writes."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.sim.stories import LONG, WELL, destroy, followers, founded, generations, isolate, told, wipe
from tests.sim.test_copied_machines import moved, originals_beat

if TYPE_CHECKING:
    from eco.sim.stage import Stage


def test_who_may_only_read_the_store_leaves_the_founding_to_another() -> None:
    async def story(stage: Stage) -> None:
        await stage.until(lambda stage: bool(stage.snapshots), WELL, "backed up")

        stage.store.readers.add("a")
        for machine in stage.machines.values():
            wipe(machine)
        await stage.until(founded(2), WELL, "recovered")

        assert stage.judge.charters[2].by == "b"

    told("abc", story, loses=True)


@pytest.mark.parametrize("seconds", [LONG + later for later in (0, 2.5, 5, 7.5)])
def test_a_sign_of_life_that_stands_still_in_a_full_store_proves_nothing(seconds: float) -> None:
    """A person shortens the list of a node that is cut off. The others serve on, and cannot say so."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(45)
        alone = followers(stage)[0]
        isolate(stage, alone.name)
        stage.store.full, stage.provider.written[alone.name] = True, alone.name
        await stage.for_seconds(seconds)
        assert alone.agent is not None
        assert "the store takes no write" in alone.agent.loop.records.told()[0]
        assert "s more once the store takes writes" in stage.scene()

        stage.store.full = False
        await stage.for_seconds(LONG)

    assert generations(told("abc", story)) == [1]


def test_a_sign_of_life_that_cannot_be_replaced_proves_nothing() -> None:
    """A charter could be created all the while."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(45)
        alone = followers(stage)[0]
        isolate(stage, alone.name)
        stage.store.write_once, stage.provider.written[alone.name] = True, alone.name
        await stage.for_seconds(2 * LONG)
        assert alone.agent is not None
        assert "the store denies overwriting" in alone.agent.loop.records.told()[0]

        stage.store.write_once = False
        await stage.for_seconds(LONG)

    assert generations(told("abc", story)) == [1]


def test_a_store_that_takes_every_write_in_time_is_watched() -> None:
    """Two of them, one after the other, take longer than one may."""

    async def story(stage: Stage) -> None:
        await stage.until(lambda stage: bool(stage.snapshots), WELL, "backed up")

        stage.store.syncing = 3.0
        destroy(stage, "abc")
        stage.add("d").start_agent()

        await stage.until(founded(2), WELL, "recovered")

    told("abc", story, loses=True)


async def room_first_for(stage: Stage, name: str) -> None:
    """The full store takes this node's writes, and half a minute later the others', who may be between two looks."""
    stage.store.full, stage.store.readers = False, set(stage.machines) - {name}
    await stage.for_seconds(30)
    stage.store.heal()
    await stage.for_seconds(LONG)


def test_a_sign_of_life_that_stood_still_while_a_quorum_was_seen_proves_nothing() -> None:
    """The store has long been full when the node is cut off, and gets room just then."""

    async def story(stage: Stage) -> None:
        stage.store.full = True
        await stage.for_seconds(2 * LONG)
        alone = followers(stage)[0]
        isolate(stage, alone.name)
        stage.provider.written[alone.name] = alone.name

        await room_first_for(stage, alone.name)

    assert generations(told("abc", story)) == [1]


def test_a_long_watch_does_not_make_up_for_a_store_that_has_been_full_since() -> None:
    """The others were off for long, and are back, behind a partition."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(45)
        alone = followers(stage)[0]
        others = [machine for machine in stage.machines.values() if machine is not alone]
        isolate(stage, alone.name)
        for machine in others:
            machine.lose_power()
        await stage.for_seconds(3 * LONG)

        stage.store.full = True
        for machine in others:
            machine.power_on()
        await stage.for_seconds(30)
        stage.provider.written[alone.name] = alone.name
        await stage.for_seconds(60)

        await room_first_for(stage, alone.name)

    assert generations(told("abc", story)) == [1]


def test_who_stood_still_has_not_watched_whether_the_store_took_writes() -> None:
    async def story(stage: Stage) -> None:
        stage.store.full = True
        await stage.for_seconds(45)
        alone = followers(stage)[0]
        alone.stall()
        await stage.for_seconds(2 * LONG)
        isolate(stage, alone.name)
        stage.provider.written[alone.name] = alone.name
        alone.go_on()

        await room_first_for(stage, alone.name)

    assert generations(told("abc", story)) == [1]


@pytest.mark.parametrize(("names", "empty"), [("abc", ""), ("abc", "abc"), ("a", "")])
def test_copies_that_have_seen_their_originals_beat_do_not_outwait_a_full_store(names: str, empty: str) -> None:
    async def story(stage: Stage) -> None:
        await moved(stage, empty=empty)
        await originals_beat(stage, 14, every=15)

        stage.store.full = True
        await stage.for_seconds(LONG)
        stage.store.full = False
        await originals_beat(stage, 4, every=15)

        assert not founded(2)(stage)
        assert all(machine.process is None for machine in stage.machines.values())

    told(names, story, loses=True)


def test_copies_that_watched_while_their_originals_were_off_watch_anew_after_a_full_store() -> None:
    """They were paused, and the originals have come back while nobody could beat."""

    async def story(stage: Stage) -> None:
        await moved(stage, empty="abc")
        for paused, seconds in ((True, 3 * LONG), (False, LONG)):
            stage.store.full = not paused
            for machine in stage.machines.values():
                machine.set_paused(paused=paused)
            await stage.for_seconds(seconds)

        stage.store.full = False
        await stage.for_seconds(30)
        await originals_beat(stage, 4, every=15)

        assert not founded(2)(stage)

    told("abc", story, loses=True)


def test_an_only_voter_that_has_moved_serves_although_the_store_is_full() -> None:
    async def story(stage: Stage) -> None:
        await moved(stage)
        stage.store.full = True

        await stage.until(lambda _: any(cluster.leads() for cluster in stage.clusters.values()), 60, "serving")

    told("a", story)


def test_a_full_store_that_was_emptied_is_not_said_to_take_no_write() -> None:
    async def story(stage: Stage) -> None:
        stage.store.full = True
        for name in "bc":
            stage.machines[name].lose_power()
        await stage.for_seconds(63)
        agent = stage.machines["a"].agent
        assert agent is not None
        assert agent.loop.records.told()

        stage.store.objects, stage.store.full = {}, False
        await stage.for_seconds(60)

        assert agent.loop.records.told() == ()

    told("abc", story, loses=True)
