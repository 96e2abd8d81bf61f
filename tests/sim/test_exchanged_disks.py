"""Between two effects a disk or an address comes to another machine, or a stamp is lost: nobody may take another's
place. A first start on another's empty disk would be the machine's own voter, with an empty log."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.core.model import Origin
from eco.sim.stage import Stage, healthy
from tests.sim.stories import (
    INSTANT,
    LONG,
    SEED,
    WELL,
    destroy,
    followers,
    frozen,
    generations,
    holds,
    isolate,
    leader,
    order,
    played,
    serving,
    told,
    wipe,
)

if TYPE_CHECKING:
    from eco.sim.disk import Volume
    from eco.sim.machine import Machine

A_WHILE = 20.0


async def cut_before(stage: Stage, machine: Machine, effect: str) -> None:
    """Until it has lost its power, on the verge of this effect."""

    def ambush(label: str) -> None:
        if label == effect:
            machine.ambush = None
            machine.lose_power()

    machine.ambush = ambush
    await stage.until(lambda _: machine.ambush is None, WELL, f"it comes to {effect}")


def test_a_voter_does_not_start_on_the_join_of_another() -> None:
    async def story(stage: Stage) -> None:
        voter = followers(stage)[0]
        stage.provider.desired += 1
        new = stage.add("d")
        new.start_agent()
        await cut_before(stage, new, "start.stamp")
        empty = new.volume

        new.exchange(voter)
        new.lose_power()
        await stage.for_seconds(A_WHILE)

        assert empty.files is None
        new.exchange(voter)
        await stage.until(healthy("abcd"), WELL, "all serve")

    told("abc", story)


def test_a_voter_keeps_its_data_although_another_has_joined_over_it() -> None:
    async def story(stage: Stage) -> None:
        voter = followers(stage)[0]
        own, files = voter.volume, voter.volume.files
        assert files is not None
        stage.provider.desired += 1
        new = stage.add("d")
        stage.store.readers.add("d")  # no record ties its entry to a volume
        new.start_agent()
        await cut_before(stage, new, "join.stamp")
        new.exchange(voter)
        await cut_before(stage, new, "aside.member")
        stage.store.readers.clear()

        new.exchange(voter)
        await stage.until(healthy("abcd"), WELL, "all serve")

        assert own.files is files
        assert files.member in serving(stage).voters()

    told("abc", story)


@pytest.mark.parametrize("late", "ac")
def test_a_founder_does_not_start_on_the_empty_disk_of_another(late: str) -> None:
    stage = Stage(SEED, "abc")

    async def story() -> None:
        stage.start()
        slow, voter = stage.machines[late], stage.machines["b"]
        await cut_before(stage, slow, "start.member")
        await stage.until(lambda _: stage.judge.acknowledged > 0, WELL, "two of them serve")
        empty = slow.volume

        slow.exchange(voter)
        await stage.for_seconds(A_WHILE)

        assert empty.files is None
        slow.exchange(voter)
        await stage.until(healthy("abc"), WELL, "all serve")
        stage.judge.whole()

    played(stage, story)


def test_a_voter_that_is_left_with_the_join_of_another_is_replaced() -> None:
    async def story(stage: Stage) -> None:
        voter = followers(stage)[0]
        stage.provider.desired += 1
        new = stage.add("d")
        stage.store.readers.add("d")  # no record ties its entry to a volume
        new.start_agent()
        await cut_before(stage, new, "start.stamp")
        stage.store.readers.clear()

        new.exchange(voter)

        await stage.until(healthy("abcd"), WELL, "all serve")

    told("abc", story)


async def in_step(stage: Stage) -> Machine:
    """a, once it has all that was acknowledged."""
    a, cluster = stage.machines["a"], serving(stage)
    await stage.until(lambda _: holds(a, cluster.committed), WELL, "in step", every=INSTANT)
    return a


async def founder_before(stage: Stage, effect: str) -> Machine:
    """a, which alone is left, has founded the next generation, and is off."""
    a = await in_step(stage)
    for name in "bc":
        wipe(stage.machines[name])
    await cut_before(stage, a, effect)
    return a


@pytest.mark.parametrize("store", ["there", "away"])
@pytest.mark.parametrize("effect", ["swap.begin", "swap.in", "swap.stamp"])
def test_who_finishes_the_swap_of_another_does_not_vote_under_that_name(effect: str, store: str) -> None:
    """The provider says that this one is gone, and nobody would await it."""

    async def story(stage: Stage) -> None:
        volume = (await founder_before(stage, effect)).volume
        destroy(stage, "a")
        stage.store.cut = {"z"} if store == "away" else set()
        heir = stage.add("z", volume)
        heir.start_agent()
        await stage.for_seconds(A_WHILE)
        stage.store.heal()
        await stage.until(healthy("bcz"), WELL, "all serve")

        isolate(stage, "b")
        await stage.for_seconds(A_WHILE)
        heir.lose_power()
        destroy(stage, "c")
        stage.network.heal()
        await stage.for_seconds(WELL)
        heir.power_on()

        await stage.until(healthy("bz"), WELL, "both serve")

    told("abc", story)


async def guest_founder_before(stage: Stage, effect: str) -> Volume:
    """The volume of b, from which a has founded the next generation at a person's word; a is off."""
    a, b = stage.machines["a"], stage.machines["b"]
    await stage.until(lambda _: holds(b, serving(stage).committed), WELL, "in step", every=INSTANT)
    for name in "ac":
        wipe(stage.machines[name])
    a.exchange(b)
    await stage.for_seconds(A_WHILE)
    await order(stage, 2, "a", "b")
    await cut_before(stage, a, effect)
    return a.volume


@pytest.mark.parametrize("effect", ["swap.in", "swap.stamp"])
def test_who_gets_its_disk_back_in_the_swap_of_another_does_not_vote_under_that_name(effect: str) -> None:
    async def story(stage: Stage) -> None:
        volume, b = await guest_founder_before(stage, effect), stage.machines["b"]
        destroy(stage, "a")
        stage.store.cut = {"b"}

        b.mount(volume)
        await stage.for_seconds(A_WHILE)

        assert volume.stamp is not None
        assert (volume.stamp.generation, volume.stamp.name, b.process) == (2, "a", None)
        stage.store.heal()
        await stage.until(healthy("bc"), WELL, "both serve")

    told("abc", story)


def test_a_founder_finishes_its_swap_on_the_disk_of_another_without_the_store() -> None:
    async def story(stage: Stage) -> None:
        await guest_founder_before(stage, "swap.stamp")
        stage.store.down = "503 Service Unavailable"

        stage.machines["a"].power_on()

        await stage.until(lambda _: any(c.leads() for c in stage.clusters.values()), WELL, "it serves")

    told("abc", story)


def test_data_without_a_stamp_that_was_frozen_and_set_aside_counts_in_the_next_recovery() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(LONG)
        a, b, c = await in_step(stage), stage.machines["b"], stage.machines["c"]
        for machine in (a, b, c):
            machine.lose_power()
        c.volume.wipe()
        a.garbles = True  # no snapshot of the next generation
        assert b.volume.files is not None
        b.volume.stamp, b.volume.files.damage = None, "walpb: crc mismatch"
        c.ambush = lambda label: c.lose_power() if label.startswith("join") else None
        for machine in (a, b, c):
            machine.power_on()
        await cut_before(stage, b, "start.stamp")

        destroy(stage, "a")
        c.ambush = None
        for machine in (b, c):
            machine.power_on()

        await stage.until(healthy("bc"), WELL, "both serve")
        assert (stage.judge.charters[3].by, stage.judge.charters[3].origin) == ("b", Origin.SURVIVOR)

    told("abc", story, loses=True)


def test_a_founder_that_has_lost_all_but_its_old_data_begins_from_that_again() -> None:
    async def story(stage: Stage) -> None:
        a = await founder_before(stage, "swap.begin")
        a.volume.stamp, a.volume.sides = None, {}
        a.power_on()

        await stage.until(healthy("abc"), WELL, "all serve")

    told("abc", story)


@pytest.mark.parametrize("holder", "bc")
def test_damaged_data_without_a_stamp_is_frozen_and_stays_whose_it_is(holder: str) -> None:
    async def story(stage: Stage) -> None:
        await in_step(stage)
        b, c, volume = stage.machines["b"], stage.machines["c"], stage.machines["b"].volume
        b.lose_power()
        wipe(c)
        assert volume.files is not None
        volume.stamp, volume.files.damage = None, "walpb: crc mismatch"
        if holder == "c":
            c.exchange(b)
            destroy(stage, "b")
            await stage.for_seconds(LONG)
            await order(stage, 2, "c")
        b.power_on()

        await stage.until(frozen(stage.machines[holder]), WELL, "it is frozen", every=INSTANT)

        stamp = stage.machines[holder].volume.stamp
        assert stamp is not None
        assert stamp.name == "b"
        await stage.until(healthy(stage.machines), WELL, "all serve")

    told("abc", story)


def swap_addresses(one: Machine, other: Machine) -> None:
    here, there = one.address, other.address
    other.lose_power()
    one.move(there)
    other.move(here)


def at_home(stage: Stage) -> bool:
    """All vote, and are listed where they are."""
    return healthy(stage.machines)(stage) and all(map(serving(stage).at_home, serving(stage).running.values()))


@pytest.mark.parametrize("throw", range(8))
def test_two_voters_that_have_each_others_address_are_listed_there_in_the_end(throw: int) -> None:
    async def story(stage: Stage) -> None:
        swap_addresses(leader(stage), followers(stage)[0])

        await stage.until(at_home, WELL, "all are at home")

    assert generations(told("abc", story, throw=throw)) == [1]


def test_a_learner_that_has_swapped_addresses_with_a_voter_gets_its_vote() -> None:
    async def story(stage: Stage) -> None:
        stage.provider.desired += 1
        new, voter = stage.add("d"), followers(stage)[0]
        stage.store.cut.add(leader(stage).name)  # no promotion
        new.start_agent()
        await stage.until(lambda _: new.process is not None and new.process.served, WELL, "it is a learner")

        swap_addresses(new, voter)
        await stage.for_seconds(A_WHILE)
        stage.store.heal()

        await stage.until(at_home, WELL, "all are at home")

    told("abc", story)


def test_a_volume_that_is_back_in_its_place_is_not_awaited_where_it_was_meanwhile() -> None:
    """A newcomer has heard the only survivor's log, which gives nothing in the end, on another newcomer's machine."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        stage.store.down = "503"
        destroy(stage, "ac")
        survivor, other = stage.machines["b"], stage.add("o")
        for machine in (stage.add("n"), other):
            machine.start_agent()
        survivor.exchange(other)
        await stage.for_seconds(30)

        survivor.exchange(other)
        survivor.lose_power()
        files = survivor.volume.files
        assert files is not None
        assert files.log is not None
        files.unstartable = files.rotten = files.baseless = True
        files.begins = files.log.index - 3
        survivor.power_on()
        await stage.for_seconds(30)
        stage.store.recover()

        await stage.until(healthy("bno"), WELL, "recovered")

    told("abc", story, loses=True)
