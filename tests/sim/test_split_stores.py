"""A copy of the store that only some nodes were given: the sign of life tells it from the original, and who knows of
it does not found beside who is silent. One store is never taken for two, and the alarm ends with its cause."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.core.apart import CACHED
from eco.sim.stage import healthy
from eco.sim.store import Objects
from tests.sim.stories import (
    AVAILABLE,
    LONG,
    WELL,
    destroy,
    followers,
    founded,
    generations,
    isolate,
    leader,
    leave_only,
    told,
    wipe,
)
from tests.sim.test_copied_stores import only
from tests.sim.test_human_mistakes import reboot_with, says
from tests.sim.test_lent_databases import bereave
from tests.sim.test_restored_stores import recover
from tests.sim.test_traces_of_settings import alarms

if TYPE_CHECKING:
    from eco.sim.machine import Machine
    from eco.sim.stage import Stage


DIFFER = "the records of this cluster in another store"


def copy_of(stage: Stage) -> Objects:
    """The judge hears what is founded there, too."""
    return Objects(stage.rng, stage.judge.written, stage.context, objects=dict(stage.store.objects))


def alarmed(stage: Stage) -> set[str]:
    return {name for name, machine in stage.machines.items() if DIFFER in alarms(machine)}


async def stray(stage: Stage, *, writable: bool = True) -> Machine:
    """A follower is given a copy of the store, until all have told of it."""
    await stage.for_seconds(30)
    machine, copy = followers(stage)[0], copy_of(stage)
    copy.full = not writable
    reboot_with(machine, copy)
    await stage.until(lambda _: alarmed(stage) == set(stage.machines), 2 * LONG, "told")
    return machine


@pytest.mark.parametrize("writable", [True, False])
def test_a_node_on_a_copy_of_the_store_is_an_alarm_until_it_is_given_the_store(*, writable: bool) -> None:
    async def story(stage: Stage) -> None:
        machine = await stray(stage, writable=writable)
        assert f"{machine.name} keeps {DIFFER}" in alarms(leader(stage))
        for _ in range(60):
            await stage.for_seconds(10)
            assert alarmed(stage) == set("abc")

        reboot_with(machine, stage.store)

        await stage.until(healthy("abc"), WELL, "back")
        await stage.until(lambda _: not alarmed(stage), CACHED, "over")

    told("abc", story)


def test_the_alarm_of_a_copy_lasts_while_its_sign_of_life_overtakes_the_other() -> None:
    async def story(stage: Stage) -> None:
        machine = await stray(stage)
        while leader(stage) is not machine:
            leader(stage).lose_power()
            await stage.for_seconds(10)
            for each in stage.machines.values():
                if each.agent is None:
                    each.power_on()
            await stage.until(healthy("abc"), WELL, "back")

        for _ in range(120):
            await stage.for_seconds(10)
            assert alarmed(stage) == set("abc")

    told("abc", story)


def test_the_alarm_of_a_copy_ends_with_the_machine_that_had_it() -> None:
    async def story(stage: Stage) -> None:
        destroy(stage, (await stray(stage)).name)

        await stage.until(lambda _: not alarmed(stage), CACHED, "over")

    told("abc", story)


@pytest.mark.parametrize("trouble", ["slow", "shaky", "down", "cut", "illegible", "rolled back", "cached", "leaders"])
def test_one_store_is_never_taken_for_two(trouble: str) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        store, old, machine, cache = stage.store, dict(stage.store.objects), followers(stage)[0], copy_of(stage)
        if trouble == "cached":
            reboot_with(machine, cache)
        for second in range(900):
            ill = second % 300 >= 100
            store.delay = (0.1, 2.0) if ill and trouble == "slow" else cache.delay
            store.shaky = 0.5 if ill and trouble == "shaky" else 0.0
            store.down = "503" if ill and trouble == "down" else ""
            store.cut = {machine.name} if ill and trouble == "cut" else set()
            store.corrupt = set(only(stage, "/alive.json")) if ill and trouble == "illegible" else set()
            if second % CACHED == 0:
                cache.objects = dict(store.objects)
            if trouble == "rolled back" and second % 300 == 299:
                store.objects = dict(old)
            if trouble == "leaders" and second % 40 == 0:
                reboot_with(leader(stage), store)
            await stage.for_seconds(1)
            assert not alarmed(stage)

    told("abc", story)


def test_nor_by_who_was_cut_off_from_it_until_it_was_rolled_back() -> None:
    """For a moment the peers still tell a count that it has awaited since before."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        old = dict(stage.store.objects)
        await stage.for_seconds(LONG)
        stage.store.cut = {followers(stage)[0].name}
        await stage.for_seconds(LONG)

        stage.store.objects, stage.store.cut = old, set()

        for _ in range(120):
            await stage.for_seconds(1)
            assert not alarmed(stage)

    told("abc", story)


@pytest.mark.parametrize("rebooted", [False, True])
def test_who_knows_of_a_copy_does_not_go_on_without_a_silent_voter(*, rebooted: bool) -> None:
    """Each would found generation 2 in its own store."""

    async def story(stage: Stage) -> None:
        machine, first = await stray(stage), leader(stage)
        isolate(stage, machine.name)
        destroy(stage, set("abcde") - {machine.name, first.name})
        for each in (machine, first) if rebooted else ():
            reboot_with(each, each.store)
        await stage.for_seconds(AVAILABLE.recovery_patience + 2 * LONG)
        assert generations(stage) == [1]
        assert "could found the same number in another copy of the store" in says(first)

        stage.network.parts = {}
        reboot_with(machine, stage.store)

        await stage.until(lambda _: machine.process is not None and first.process is not None, WELL, "recovered")
        await stage.for_seconds(60)

    assert generations(told("abcde", story, policy=AVAILABLE)) == [1, 2]


def test_who_has_lost_its_disk_is_told_of_a_copy_by_its_peers() -> None:
    async def story(stage: Stage) -> None:
        machine = await stray(stage)
        first, second = (each for each in stage.machines.values() if each is not machine)
        isolate(stage, machine.name)
        wipe(first)
        second.lose_power()
        second.volume.files = None  # what it has noted beside member/ stays
        second.power_on()
        await stage.for_seconds(AVAILABLE.recovery_patience + 2 * LONG)
        assert generations(stage) == [1]
        assert "another copy of the store" in says(first)

        await recover(stage, first.name, machine.name)

        await stage.until(lambda _: generations(stage) == [1, 2], WELL, "recovered")
        await stage.for_seconds(60)

    told("abc", story, policy=AVAILABLE, loses=True)


def test_once_the_store_is_one_again_a_silent_voter_is_given_up_as_before() -> None:
    async def story(stage: Stage) -> None:
        machine = await stray(stage)
        reboot_with(machine, stage.store)
        await stage.until(healthy("abcde"), WELL, "back")
        await stage.until(lambda _: not alarmed(stage), CACHED, "over")
        first = next(name for name in "abcde" if name != machine.name)

        await leave_only(stage, first, but=machine.name)
        machine.lose_power()

        await stage.until(lambda _: generations(stage) == [1, 2], WELL, "recovered")
        await stage.for_seconds(60)

    told("abcde", story, policy=AVAILABLE, loses=True)


def test_a_copy_that_is_gone_with_the_quorum_keeps_no_silent_voter_from_being_given_up() -> None:
    async def story(stage: Stage) -> None:
        machine = await stray(stage)
        silent = next(each for each in followers(stage) if each is not machine)

        await leave_only(stage, leader(stage).name, but=silent.name)
        silent.lose_power()

        await stage.until(founded(2), WELL, "recovered")
        await stage.for_seconds(60)

    told("abcde", story, policy=AVAILABLE, loses=True)


async def beside_a_replaced_stray(stage: Stage) -> tuple[Machine, Machine]:
    """Who has the copy is cut off, and d takes its place; then only the leader is left of the voters. Returns both."""
    machine, first = await stray(stage), leader(stage)
    isolate(stage, machine.name)
    joiner = stage.add("d")
    joiner.start_agent()
    await stage.until(lambda _: joiner in followers(stage) and machine not in followers(stage), WELL, "replaced")
    await stage.for_seconds(30)
    await leave_only(stage, first.name, but=machine.name)
    return machine, first


def test_who_has_a_copy_is_awaited_although_it_is_no_voter_any_more() -> None:
    """By its copy it is one, and with its disk it has forgotten that there are two."""

    async def story(stage: Stage) -> None:
        machine, first = await beside_a_replaced_stray(stage)

        wipe(machine)
        stage.judge.obeying = True  # it goes on from the snapshot in its copy, which is not the newest
        await stage.for_seconds(AVAILABLE.recovery_patience + LONG)

        assert stage.judge.charters[2].by == machine.name
        assert f"awaiting {machine.name}, who could found the same number in another copy" in says(first)

    told("abc", story, policy=AVAILABLE, loses=True)


def test_a_persons_word_gives_up_who_has_a_copy_and_is_no_voter() -> None:
    async def story(stage: Stage) -> None:
        machine, first = await beside_a_replaced_stray(stage)
        machine.lose_power()
        await stage.for_seconds(60)

        await recover(stage, first.name, machine.name)

        await stage.until(healthy(first.name), WELL, "recovered")

    assert generations(told("abc", story, policy=AVAILABLE)) == [1, 2]


def test_a_copy_holds_no_recovery_up_where_the_others_are_lost() -> None:
    async def story(stage: Stage) -> None:
        machine, first = await stray(stage), leader(stage)

        await leave_only(stage, first.name, but=machine.name)
        wipe(machine)

        await stage.until(lambda _: generations(stage) == [1, 2], LONG, "recovered")
        await stage.for_seconds(60)

    told("abc", story, policy=AVAILABLE)


@pytest.mark.parametrize("moved", ["the lender", "the borrower"])
def test_no_log_is_given_up_for_a_database_that_would_be_lent_into_another_copy(moved: str) -> None:
    async def story(stage: Stage) -> None:
        machine = await stray(stage)
        longest, behind = await bereave(stage)
        assert behind is machine
        await stage.for_seconds(2 * LONG)
        assert f"awaiting that of {behind.name} (it has another copy of the store)" in says(longest)

        reboot_with(*((behind, longest.store) if moved == "the lender" else (longest, behind.store)))

        await stage.until(healthy(sorted(stage.machines)), WELL, "recovered")
        assert stage.judge.charters[2].by == longest.name

    told("abc", story)
