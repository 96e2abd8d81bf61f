"""A store that was restored from an old copy: it has forgotten generations, which may be switched off, be behind a
partition, or serve. Nobody founds over them, and what a person says of them goes on from where they were."""

from __future__ import annotations

import asyncio
import re
from typing import TYPE_CHECKING, TypeVar

import pytest
from msgspec.structs import replace

from eco.core.model import Data, Disk, Medium, Observation, Stamp, Stopped, Verdict
from eco.core.sight import Known, Unknown
from eco.core.tick import CUT_OFF
from eco.errors import Refused, Unavailable
from eco.orders.wishes import Wish, request
from eco.sim.disk import Volume
from eco.sim.ports import StageProvider
from eco.sim.stage import Stage, healthy
from eco.status.asked import order_of
from tests.sim.stories import (
    BORN,
    LONG,
    SEED,
    WELL,
    destroy,
    founded,
    frozen,
    generations,
    isolate,
    leave_only,
    mount_late,
    order,
    played,
    told,
    wipe,
)

if TYPE_CHECKING:
    from collections.abc import Awaitable

    from eco.core.model import Group
    from eco.core.sight import Sight
    from eco.sim.machine import Machine

    T = TypeVar("T")


async def recover(
    stage: Stage, name: str, *lost: str, birth_without: tuple[str, ...] = (), accept_data_loss: bool = False
) -> None:
    """`eco recover --yes` on this machine: the order that the command line makes of what it sees."""
    o, agent = await looked(stage, name), stage.machines[name].agent
    assert agent is not None
    wish = Wish(lost, birth_without, accept_data_loss=accept_data_loss)
    await agent.world.registry.order(order_of(request(o, wish), name, agent.world.wall()))


async def looked(stage: Stage, name: str) -> Observation:
    """What `eco recover` sees on this machine."""
    agent = stage.machines[name].agent
    assert agent is not None
    world, group = agent.world, await agent.world.provider.look()
    registry = await world.registry.look()
    return Observation(
        now=0.0,
        me="",
        cluster=world.cluster,
        group=Known(group),
        disk=Known(Disk(Stamp("", "", "", world.cluster, registry_id=registry.registry_id), Data.ABSENT)),
        process=Stopped(),
        registry=Known(registry),
        peers={i.name: await answer(world.peers.ask(i, urgent=False)) for i in group.instances},
        archive=Known(await world.archive.look()),
    )


async def answer(question: Awaitable[T]) -> Sight[T]:
    try:
        async with asyncio.timeout(4):
            return Known(await question)
    except (TimeoutError, Unavailable, Refused) as trouble:
        return Unknown(str(trouble))


def restore(stage: Stage, copy: dict[str, bytes], *, but: str = "") -> None:
    """The store is as it was, `but` for these objects, and so is what the judge knows of its charters."""
    copy = copy | {key: data for key, data in stage.store.objects.items() if but and but in key}
    stage.store.objects = copy
    numbers = {int(key[-13:-5]) for key in copy if "/charters/" in key}
    stage.judge.charters = {n: charter for n, charter in stage.judge.charters.items() if n in numbers}


async def second_generation(stage: Stage) -> dict[str, bytes]:
    """a founds generation 2, which d and e join. Returns the store as it was before."""
    copy = dict(stage.store.objects)
    destroy(stage, "bc")
    stage.provider.desired = 3
    for name in "de":
        stage.add(name).start_agent()
    await stage.until(healthy("ade"), WELL, "generation 2")
    return copy


async def all_new_without_b(stage: Stage, *, desired: int = 3) -> dict[str, bytes]:
    """b is off and given up by a person; every node of generation 2 is replaced, by d, e and f. Returns the store as it
    was before."""
    copy = dict(stage.store.objects)
    stage.machines["b"].lose_power()
    destroy(stage, "c")
    await stage.for_seconds(20)
    await recover(stage, "a", "b")
    stage.provider.desired = desired
    for name in "de":
        stage.add(name).start_agent()
    await stage.until(healthy("ade"), WELL, "generation 2")
    destroy(stage, "a")
    stage.add("f").start_agent()
    await stage.until(healthy("def"), WELL, "generation 2, all new")
    return copy


async def replace_each(stage: Stage, *changes: tuple[str, str, str]) -> None:
    """One after the other: a machine is gone for good, another takes its place, and then these are healthy."""
    for old, new, then in changes:
        stage.take_away(old, gone=True)
        stage.add(new).start_agent()
        await stage.until(healthy(then), WELL, f"{new} for {old}")


async def pledged_for_what_the_store_has_lost(stage: Stage) -> None:
    """All are frozen for number 3, and the store is restored from a copy that is older than number 2."""
    copy = dict(stage.store.objects)
    stage.network.parts = {"a": 1, "b": 2, "c": 3}
    agent = stage.machines["a"].agent
    assert agent is not None
    for number in (2, 3):
        await order(stage, number)
        for machine in stage.machines.values():
            await stage.until(frozen(machine, number), WELL, f"frozen for number {number}")
        if number == 2:
            await agent.world.registry.burn(number, evidence="the order was withdrawn", nonce=stage.draw())
    stage.store.objects = copy
    del stage.judge.charters[2]


def test_a_persons_word_goes_on_from_a_pledge_whose_number_the_store_has_lost() -> None:
    async def story(stage: Stage) -> None:
        await pledged_for_what_the_store_has_lost(stage)
        stage.network.heal()
        await stage.for_seconds(LONG)
        assert generations(stage) == [1], "somebody may have founded number 3"
        await recover(stage, "a")
        await stage.until(healthy("abc"), WELL, "recovered")

    assert generations(told("abc", story)) == [1, 3]


def test_a_pledge_whose_number_the_store_has_lost_ends_when_the_others_serve() -> None:
    async def story(stage: Stage) -> None:
        await pledged_for_what_the_store_has_lost(stage)
        for name in "ab":
            stage.machines[name].lose_power()
            stamp = stage.machines[name].volume.stamp
            assert stamp is not None
            stage.machines[name].volume.stamp = replace(stamp, pledge=None)  # their disks are from the same copy
            stage.machines[name].power_on()
        stage.network.heal()
        await stage.until(healthy("abc"), WELL, "serving again")

    assert generations(told("abc", story)) == [1]


def test_a_newcomer_does_not_found_again_what_a_restored_store_has_forgotten() -> None:
    """Every voter of generation 1 is gone, and d and e, who are generation 2, are silent for the newcomer f."""

    async def story(stage: Stage) -> None:
        await stage.until(lambda stage: bool(stage.snapshots), WELL, "backed up")
        copy = dict(stage.store.objects)
        destroy(stage, "abc")
        for name in "de":
            stage.add(name).start_agent()
        stage.provider.desired = 2
        await stage.until(healthy("de"), WELL, "recovered by newcomers")
        stage.network.parts = {"d": 1, "e": 1}
        stage.store.cut |= {*"de"}
        restore(stage, copy)
        stage.provider.desired = 3
        stage.add("f").start_agent()
        await stage.for_seconds(2 * LONG)
        assert sum(key.count("/charters/") for key in stage.store.objects) == 1
        stage.network.heal()
        stage.store.heal()
        await stage.until(healthy("def"), WELL, "one cluster")

    assert generations(told("abc", story, snapshots_every=20, loses=True)) == [1, 2]


def test_a_persons_word_goes_on_from_a_snapshot_whose_generation_the_store_has_forgotten() -> None:
    """Its directory of charters alone was restored from an old copy, and every node is new."""

    async def story(stage: Stage) -> None:
        await stage.until(lambda stage: bool(stage.snapshots), WELL, "backed up")
        destroy(stage, "abc")
        stage.provider.desired = 1
        stage.add("d").start_agent()
        await stage.until(healthy("d"), WELL, "recovered by a newcomer")
        saved = "/snapshots/00000002/"
        await stage.until(lambda stage: any(saved in key for key in stage.store.objects), WELL, "backed up")
        destroy(stage, "d")
        del stage.store.objects[next(key for key in stage.store.objects if key.endswith("/charters/00000002.json"))]
        del stage.judge.charters[2]
        stage.add("e").start_agent()
        await stage.for_seconds(2 * LONG)
        assert generations(stage) == [1], "somebody of generation 2 may live"
        await recover(stage, "e")
        await stage.until(healthy("e"), WELL, "recovered")

    assert generations(told("abc", story, snapshots_every=20, loses=True)) == [1, 3]


@pytest.mark.parametrize("frozen_before", [True, False])
def test_a_charter_that_is_to_be_given_back_is_not_burnt(*, frozen_before: bool) -> None:
    """a is all that is left of generation 2, whose snapshots are still in the store."""

    async def story(stage: Stage) -> None:
        copy = await second_generation(stage)
        await stage.until(lambda stage: any("/00000002/" in key for key in stage.snapshots), WELL, "backed up")
        survivor = stage.machines["a"]
        if frozen_before:
            stage.store.down = "503 Service Unavailable"
        else:
            survivor.lose_power()
        destroy(stage, "de")
        await stage.for_seconds(60)
        restore(stage, copy, but="/snapshots/")
        stage.store.recover()
        survivor.power_on()
        await stage.for_seconds(LONG)
        await recover(stage, "a")
        await stage.until(healthy("a"), WELL, "recovered")

    assert generations(told("abc", story, snapshots_every=20, loses=True)) == [1, 2, 3]


def test_a_generation_whose_number_was_burnt_while_it_was_off_is_registered_anew() -> None:
    """A person said that nothing was left of it."""

    async def story(stage: Stage) -> None:
        copy = await second_generation(stage)
        await stage.until(lambda stage: any("/00000002/" in key for key in stage.snapshots), WELL, "backed up")
        for machine in stage.machines.values():
            machine.lose_power()
        restore(stage, copy, but="/snapshots/")
        stage.provider.desired = 4
        stage.add("f").start_agent()
        await stage.for_seconds(LONG)
        await recover(stage, "f")
        for name in "ade":
            stage.machines[name].power_on()
        await stage.until(healthy("adef"), WELL, "serving again, and f has joined")

    assert generations(told("abc", story, snapshots_every=20, loses=True)) == [1, 3]


def test_an_old_voter_that_is_back_first_awaits_those_that_it_does_not_know() -> None:
    """b was in repair and given up; since then every node of generation 2 was replaced, by d, e and f."""

    async def story(stage: Stage) -> None:
        copy = await all_new_without_b(stage, desired=4)
        for machine in stage.machines.values():
            machine.lose_power()
        restore(stage, copy)
        stage.machines["b"].power_on()
        await stage.for_seconds(LONG)
        assert generations(stage) == [1]
        for name in "def":
            stage.machines[name].power_on()
        await stage.until(healthy("bdef"), WELL, "one cluster")

    assert generations(told("abc", story, snapshots_every=0)) == [1, 2]


def test_new_pods_are_not_taken_for_the_voters_whose_names_they_have(monkeypatch: pytest.MonkeyPatch) -> None:
    """Their data lies in an emptyDir. Those of generation 2, a and b, are silent for the newcomer c."""
    plain = StageProvider.look

    async def look(provider: StageProvider) -> Group:
        volumes = tuple(sorted(machine.volume.id for machine in stage.machines.values()))
        return replace(await plain(provider), medium=Medium.EPHEMERAL, volumes=volumes)

    def renew(names: str, uid: int) -> None:
        for name in names:
            if name in stage.machines:
                stage.take_away(name, gone=False)
            stage.add(name, Volume(f"pod={name}{uid}"))

    async def story() -> None:
        stage.start()
        await stage.until(healthy("abc"), BORN, "born")
        await stage.until(lambda stage: bool(stage.snapshots), WELL, "backed up")
        copy = dict(stage.store.objects)
        stage.take_away("c", gone=False)
        renew("ab", 2)
        stage.provider.desired = 2
        for name in "ab":
            stage.machines[name].start_agent()
        await stage.until(healthy("ab"), WELL, "recovered by new pods")
        stage.network.parts = {"a": 1, "b": 1}
        stage.store.cut |= {*"ab"}
        restore(stage, copy)
        stage.provider.desired = 3
        renew("c", 2)
        stage.machines["c"].start_agent()
        await stage.for_seconds(2 * LONG)
        assert generations(stage) == [1]
        stage.network.heal()
        stage.store.heal()
        await stage.until(healthy("abc"), WELL, "one cluster")

    monkeypatch.setattr(StageProvider, "look", look)
    stage = Stage(SEED, "", snapshots_every=20)
    renew("abc", 1)
    stage.provider.desired = 3
    played(stage, story, loses=True)


def test_an_owner_object_that_is_lost_in_an_outage_is_written_again_by_a_survivor() -> None:
    async def story(stage: Stage) -> None:
        await leave_only(stage, "a")
        del stage.store.objects["k/cluster.json"]
        await stage.until(healthy("a"), WELL, "recovered")

    assert generations(told("abc", story)) == [1, 2]


def test_a_survivor_pledges_nothing_in_a_store_that_is_back_without_its_owner_object() -> None:
    """The outage is no election any more at the first look that it has of the store."""

    async def story(stage: Stage) -> None:
        stage.store.down = "503 Service Unavailable"
        await leave_only(stage, "a")
        await stage.for_seconds(30)
        del stage.store.objects["k/cluster.json"]
        stage.store.recover()
        await stage.until(healthy("a"), WELL, "recovered")

    assert generations(told("abc", story)) == [1, 2]


def test_an_owner_object_that_is_lost_with_every_disk_is_written_again_at_a_persons_word() -> None:
    async def story(stage: Stage) -> None:
        await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
        del stage.store.objects["k/cluster.json"]
        for machine in stage.machines.values():
            wipe(machine)
        await stage.for_seconds(LONG)
        assert "the store has lost cluster.json" in stage.scene()

        await order(stage, 2)

        await stage.until(healthy("abc"), WELL, "recovered")

    assert generations(told("abc", story, loses=True)) == [1, 2]


# ---------------------------------------------------------------- everybody on record was replaced since the copy


async def replaced(stage: Stage) -> dict[str, bytes]:
    """d, e and f take the places of a, b and c, one by one. Returns the store as it was before."""
    await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
    copy = dict(stage.store.objects)
    await replace_each(stage, ("a", "d", "bcd"), ("b", "e", "cde"), ("c", "f", "def"))
    return copy


def test_newcomers_await_the_one_machine_that_may_hold_what_the_store_has_forgotten() -> None:
    async def story(stage: Stage) -> None:
        copy = await replaced(stage)
        stage.machines["d"].lose_power()
        for name in "ef":
            stage.take_away(name, gone=True)
        restore(stage, copy)
        for name in "gh":
            stage.add(name).start_agent()
        await stage.until(
            lambda _: "g: RESEEDING: awaiting d: it may hold a newer generation" in stage.scene(), WELL, "told"
        )
        await stage.for_seconds(LONG)
        stage.machines["d"].power_on()
        await stage.until(healthy("dgh"), WELL, "recovered from d")

    assert generations(told("abc", story)) == [1, 2]


def test_newcomers_that_are_more_found_nothing_beside_a_quorum_that_serves_apart() -> None:
    async def story(stage: Stage) -> None:
        copy = await replaced(stage)
        stage.network.parts = {"d": 1, "e": 1}
        stage.store.cut |= {"d", "e"}
        stage.take_away("f", gone=True)
        restore(stage, copy)
        stage.provider.desired = 5
        for name in "ghi":
            stage.add(name).start_agent()
        await stage.for_seconds(LONG)
        stage.network.heal()
        stage.store.heal()
        await stage.until(healthy("deghi"), WELL, "grown")

    assert generations(told("abc", story)) == [1]


def test_who_was_cut_off_while_everybody_was_replaced_is_no_witness() -> None:
    async def story(stage: Stage) -> None:
        await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
        copy = dict(stage.store.objects)
        isolate(stage, "a")
        for port in (stage.store, stage.provider):
            port.cut.add("a")
        stage.add("d").start_agent()
        await stage.until(healthy("bcd"), WELL, "d for a")
        await replace_each(stage, ("b", "e", "cde"), ("c", "f", "def"))
        await away_while_restored(stage, "def", copy)

    assert generations(told("abc", story, snapshots_every=20)) == [1]


def test_who_waits_beside_a_newer_generation_is_no_witness_of_its_own() -> None:
    """b was given up by mistake, is back, and finds the group full."""

    async def story(stage: Stage) -> None:
        copy = await all_new_without_b(stage)
        stage.machines["b"].power_on()
        await stage.for_seconds(LONG)
        await away_while_restored(stage, "def", copy)
        await stage.until(lambda _: 2 in stage.judge.charters, WELL, "registered again")

    told("abc", story)


def test_who_waits_to_take_a_place_has_seen_others_serve_and_not_been_one_of_them() -> None:
    """b was in repair and is back first, with data that is older than the snapshots; a is a spare."""

    async def story(stage: Stage) -> None:
        await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
        stage.machines["b"].lose_power()
        await stage.for_seconds(70)
        copy = dict(stage.store.objects)
        stage.add("f").start_agent()
        await stage.until(healthy("cef"), WELL, "f for b")
        await replace_each(stage, ("c", "g", "efg"), ("e", "h", "fgh"))
        stage.add("a").start_agent()
        await stage.for_seconds(60)
        stage.machines["b"].power_on()
        await away_while_restored(stage, "fgh", copy)

    assert generations(told("bce", story, snapshots_every=20)) == [1]


async def away_while_restored(stage: Stage, names: str, copy: dict[str, bytes]) -> None:
    """These are off while the store is restored and everybody else is there; then they serve on."""
    for name in names:
        stage.machines[name].lose_power()
    restore(stage, copy)
    stage.network.heal()
    for port in (stage.store, stage.provider):
        port.heal()
    await stage.for_seconds(LONG)
    for name in names:
        stage.machines[name].power_on()
    await stage.until(lambda _: leaders(stage) <= set(names) and leaders(stage) != set(), WELL, "they serve on")


def leaders(stage: Stage) -> set[str]:
    """Who leads a cluster that accepts writes."""
    return {process.machine for cluster in stage.clusters.values() if (process := cluster.leads()) is not None}


# ---------------------------------------------------------------- what was decided once


def test_an_order_that_was_void_gets_no_new_life_from_a_copy() -> None:
    """The nightly copy is made while a person's order is open; b and c, said to be lost, come back after all."""

    async def story(stage: Stage) -> None:
        for name in "bc":
            stage.machines[name].lose_power()
        await stage.for_seconds(60)
        await recover(stage, "a", "b", "c")
        await stage.for_seconds(30)
        copy = dict(stage.store.objects)
        for name in "bc":
            stage.machines[name].power_on()
        await stage.until(healthy("abc"), WELL, "well again")
        isolate(stage, "a")  # b and c know more from here on
        await stage.for_seconds(100)
        await away_while_restored(stage, "bc", copy)
        await stage.until(healthy("abc"), WELL, "well again")

    assert generations(told("abc", story)) == [1]


@pytest.mark.parametrize("stalls", [True, False])
def test_a_number_that_is_decided_anew_while_a_node_cannot_ask_is_read_anew(*, stalls: bool) -> None:
    """Number 2 was burnt. d is cut off, or stands still, while the store loses that, and a founds generation 2."""

    async def story(stage: Stage) -> None:
        copy = dict(stage.store.objects)
        for name in "bc":
            stage.machines[name].lose_power()
        await stage.for_seconds(30)
        await recover(stage, "a", "b")
        await stage.for_seconds(30)
        for name in "bc":
            stage.machines[name].power_on()
        await stage.until(healthy("abc"), WELL, "well again")
        assert stage.judge.charters[2].verdict is Verdict.BURNS
        stage.add("d").start_agent()
        await stage.for_seconds(60)
        if stalls:
            stage.machines["d"].stall()
        else:
            stage.network.parts = {"d": 1}
            stage.store.cut.add("d")
        restore(stage, copy)
        await stage.for_seconds(60)
        await leave_only(stage, "a", but="d")
        stage.provider.desired = 2
        await stage.until(lambda _: 2 in stage.judge.charters, WELL, "founded")
        if stalls:
            stage.machines["d"].go_on()
        stage.network.heal()
        stage.store.heal()
        await stage.until(healthy("ad"), WELL, "d joins")

    told("abc", story)


def test_data_whose_number_another_cluster_holds_is_not_started_when_the_store_is_away() -> None:
    """A person was wrong: d, e and f hold generation 2, and b has founded it again."""

    async def story(stage: Stage) -> None:
        copy = await all_new_without_b(stage)
        stage.judge.obeying = True
        for name in "def":
            stage.machines[name].lose_power()
        restore(stage, copy)
        stage.machines["b"].power_on()
        await stage.for_seconds(60)
        for name in "def":
            await recover(stage, "b", name)
        await stage.until(lambda _: 2 in stage.judge.charters, WELL, "founded")
        await stage.for_seconds(60)
        for name in "def":
            stage.machines[name].power_on()
        await stage.until(lambda _: stage.scene().count("ALIEN") == 3, WELL, "told")
        stage.store.down = "503 Service Unavailable"
        await stage.for_seconds(40)
        stage.store.recover()
        await stage.for_seconds(LONG)
        assert leaders(stage) == {"b"}

    assert generations(told("abc", story, loses=True)) == [1, 2]


def test_a_lone_survivor_whose_charter_the_store_has_lost_names_the_way_out() -> None:
    async def story(stage: Stage) -> None:
        copy = await second_generation(stage)
        destroy(stage, "de")
        restore(stage, copy)
        for name in "fg":
            stage.add(name).start_agent()
        way_out = "the registry has lost the charter of generation 2: was the store rolled back?"
        await stage.until(lambda _: stage.scene().count(way_out) == 3, WELL, "told")
        await recover(stage, "a")
        await stage.until(healthy("afg"), WELL, "recovered")

    assert generations(told("abc", story)) == [1, 2, 3]


# ---------------------------------------------------------------- what all this must not cost


def test_a_store_that_fails_for_a_moment_makes_nobody_wait_for_a_machine_that_never_comes_up() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        await leave_only(stage, "a")
        stage.add("d").start_agent()
        stage.add("e")  # listed, and never up
        await stage.for_seconds(5)
        stage.store.down = "503 Slow Down"
        await stage.for_seconds(1)
        stage.store.recover()
        await stage.until(lambda _: leaders(stage) == {"a"}, 60, "it goes on")

    assert generations(told("abc", story)) == [1, 2]


@pytest.mark.parametrize(("restarted", "wiped"), [("", ""), ("abc", ""), ("", "a")])
def test_no_empty_cluster_is_born_while_the_store_looks_empty_for_a_moment(restarted: str, wiped: str) -> None:
    """Two volumes are late and the third is wiped, so that no stamp tells of the registry. Meanwhile agents begin anew,
    or the first by name does on an empty disk."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        late = {name: mount_late(stage.machines[name]) for name in "bc"}
        wipe(stage.machines["a"])
        await stage.for_seconds(30)

        mounted, stage.store.objects = stage.store.objects, {}
        for name in restarted:
            stage.machines[name].kill_agent()
        for name in wiped:
            wipe(stage.machines[name])
        await stage.for_seconds(60)
        stage.store.objects = mounted

        for name, volume in late.items():
            stage.machines[name].mount(volume)
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)


def test_a_store_that_was_away_for_a_moment_is_no_sign_of_life() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        mounted = stage.store.objects
        stage.store.objects = {key: data for key, data in mounted.items() if "/snapshots/" not in key}
        for machine in stage.machines.values():
            wipe(machine)
        await stage.for_seconds(30)

        stage.store.objects = {}
        await stage.for_seconds(10)
        stage.store.objects = mounted

        await stage.until(founded(2), 30, "recovered")

    told("abc", story, loses=True)


@pytest.mark.parametrize("survivor", ["a", "b"])
def test_a_survivor_whose_etcd_has_run_since_the_birth_gives_an_emptied_store_its_charter_back(survivor: str) -> None:
    """No roster was ever written, and its database was never read: only its etcd tells who the voters are."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        restore(stage, {})
        others = sorted({*"abc"} - {survivor})
        for name in others:
            wipe(stage.machines[name])
        await stage.for_seconds(30)
        assert f"awaiting {others[0]} and {others[1]}" in stage.scene()

        await recover(stage, survivor)
        await stage.until(founded(1), 30, "given back")
        await recover(stage, survivor, *others)

        await stage.until(healthy("abc"), LONG, "recovered")

    told("abc", story)


@pytest.mark.parametrize("emptied", [True, False])
def test_a_sign_of_life_that_the_store_has_lost_tells_of_no_cluster_that_serves(*, emptied: bool) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        copy = {} if emptied else dict(stage.store.objects)
        await stage.for_seconds(60)
        for name in "bc":
            stage.machines[name].lose_power()
        await stage.for_seconds(60)

        restore(stage, copy)
        if emptied:
            await stage.for_seconds(30)
            await recover(stage, "a")
        await stage.for_seconds(40)

        assert not says_it_is_cut_off(stage)

    told("abc", story)


def test_who_is_cut_off_says_so_although_the_store_was_set_back() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        copy = dict(stage.store.objects)
        await stage.for_seconds(120)

        isolate(stage, "a")
        restore(stage, copy)

        await stage.until(says_it_is_cut_off, 120, "told")

    told("abc", story)


def says_it_is_cut_off(stage: Stage) -> bool:
    agent = stage.machines["a"].agent
    assert agent is not None
    assert agent.page is not None
    return CUT_OFF in agent.page.alarms


def because(machine: Machine) -> str:
    assert machine.agent is not None
    assert machine.agent.decision is not None
    return machine.agent.decision.because


def third(stage: Stage) -> str:
    """What the first charter calls the voter that is neither b nor c: it may hold the later generation."""
    return next(voter.name for voter in stage.judge.charters[1].founders if voter.name not in ("b", "c"))


async def old_disks_come_back(stage: Stage) -> None:
    """Generation 2 is saved, and lost with all its disks; b and c are off, on copies of those of generation 1."""
    _, b, c = stage.machines.values()
    old = {each: (each.volume.stamp, each.volume.files) for each in (b, c)}
    for each in old:
        wipe(each)
    await stage.until(lambda _: any("snapshots/00000002/" in key for key in stage.store.objects), LONG, "saved")
    await stage.for_seconds(20)
    destroy(stage, "a")
    for each, image in old.items():
        each.lose_power()
        each.volume.wipe()
        each.volume.stamp, each.volume.files = image


@pytest.mark.parametrize("lost", ["charters/", "charters/00000002|rosters/00000002", "charters/|rosters/|alive.json"])
def test_an_old_majority_does_not_start_beside_the_traces_of_a_later_generation(lost: str) -> None:
    async def story(stage: Stage) -> None:
        await old_disks_come_back(stage)
        restore(stage, {key: data for key, data in stage.store.objects.items() if not re.search(lost, key)})
        b, c = stage.machines["b"], stage.machines["c"]

        b.power_on()
        c.power_on()
        await stage.for_seconds(LONG)
        if not stage.judge.charters:
            await recover(stage, "b")
            await stage.for_seconds(LONG)
            stage.store.listing = 30.0
            b.kill_agent()
            await stage.for_seconds(LONG)
            stage.store.listing = 0.0
        assert (b.process, c.process) == (None, None)
        assert "traces of generation 2" in because(b)

        await recover(stage, "b", third(stage))
        await stage.until(lambda _: "--accept-data-loss" in because(b), 2 * LONG, "asked")
        await recover(stage, "b", accept_data_loss=True)
        await stage.until(founded(3), 2 * LONG, "recovered")
        assert "snapshots/00000002/" in stage.judge.charters[3].source

    told("abc", story, loses=True)


def test_a_later_generation_of_which_only_rosters_are_left_is_told_as_lost() -> None:
    async def story(stage: Stage) -> None:
        await old_disks_come_back(stage)
        lost = "charters/00000002|snapshots/|alive.json"
        restore(stage, {key: data for key, data in stage.store.objects.items() if not re.search(lost, key)})
        destroy(stage, "c")
        stage.machines["b"].power_on()

        await stage.for_seconds(LONG)
        await recover(stage, "b")

        await stage.until(founded(3), 2 * LONG, "recovered")
        loss = stage.judge.charters[3].loss
        assert loss is not None
        assert "all that generation 2 has written" in loss.says

    told("abc", story, loses=True)


def test_a_later_generation_of_which_only_a_sign_of_life_is_left_is_told_as_lost() -> None:
    async def story(stage: Stage) -> None:
        await old_disks_come_back(stage)
        restore(stage, {key: data for key, data in stage.store.objects.items() if key.endswith("alive.json")})
        for name in "bc":
            stage.machines[name].power_on()

        await stage.for_seconds(LONG)
        await recover(stage, "b")
        await stage.for_seconds(LONG)
        await recover(stage, "b", third(stage))

        await stage.until(founded(3), 2 * LONG, "recovered")
        loss = stage.judge.charters[3].loss
        assert loss is not None
        assert "all that generation 2 has written" in loss.says

    told("abc", story, loses=True)
