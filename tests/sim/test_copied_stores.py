"""A store that is a copy under way, or a replica that lags: its objects come one by one, in any order. What has come
tells of what has not, and nobody founds in the place of that."""

from __future__ import annotations

from dataclasses import replace

import pytest

from eco.sim.disk import Volume
from eco.sim.stage import Stage, healthy
from tests.sim.stories import (
    BORN,
    LONG,
    SEED,
    WELL,
    destroy,
    founded,
    generations,
    leader,
    leave_only,
    mount_late,
    order,
    played,
    sign_of_life,
    told,
    wipe,
)
from tests.sim.test_restored_stores import recover, replace_each, replaced, restore, second_generation
from tests.sim.test_traces_of_settings import alarms


def only(stage: Stage, part: str) -> dict[str, bytes]:
    """The objects that have this in their keys."""
    return {key: data for key, data in stage.store.objects.items() if part in key}


def complete(stage: Stage, whole: dict[str, bytes]) -> None:
    """The rest of the copy comes."""
    stage.store.objects |= whole


def take_out(stage: Stage, *parts: str) -> None:
    """The store is without the objects that have one of these in their keys."""
    restore(stage, {key: data for key, data in stage.store.objects.items() if not any(part in key for part in parts)})


async def failover(stage: Stage, come: str) -> dict[str, bytes]:
    """Of generation 2 the replica has only what has `come`, and every machine is new. Returns the original."""
    await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
    copy = await second_generation(stage)
    await stage.until(lambda _: sign_of_life(stage)["generation"] == 2, WELL, "a sign of life")
    await stage.until(lambda _: any("/00000002/" in key for key in stage.snapshots), WELL, "backed up")
    destroy(stage, "ade")
    whole = dict(stage.store.objects)
    stage.store.objects = copy | only(stage, come)
    for name in "fgh":
        stage.add(name).start_agent()
    await stage.for_seconds(2 * LONG)
    assert "was it rolled back?" in stage.scene()
    return whole


@pytest.mark.parametrize("come", ["/alive.json", "/rosters/"])
def test_a_generation_of_which_the_charter_has_not_come_yet_is_not_founded_again(come: str) -> None:
    async def story(stage: Stage) -> None:
        complete(stage, await failover(stage, come))
        await stage.until(healthy("fgh"), WELL, "recovered")

    stage = told("abc", story, snapshots_every=20, loses=True)

    assert generations(stage) == [1, 2, 3]
    assert "snapshots/00000002/" in stage.judge.charters[3].source


@pytest.mark.parametrize("come", ["/alive.json", "/rosters/"])
def test_a_persons_word_goes_on_behind_a_generation_of_which_no_more_will_come(come: str) -> None:
    async def story(stage: Stage) -> None:
        await failover(stage, come)
        restore(stage, stage.store.objects)
        await recover(stage, "f")
        await stage.until(healthy("fgh"), WELL, "recovered")

    assert generations(told("abc", story, snapshots_every=20, loses=True)) == [1, 3]


@pytest.mark.parametrize("blinks", [True, False])
def test_no_empty_cluster_is_born_where_only_rosters_have_come(*, blinks: bool) -> None:
    async def story(stage: Stage) -> None:
        await replace_each(stage, ("a", "d", "bcd"))
        await stage.for_seconds(30)
        whole, stage.store.objects = stage.store.objects, only(stage, "/rosters/")
        for machine in stage.machines.values():
            wipe(machine)
        await stage.for_seconds(LONG)
        assert "bring charters/ back" in stage.scene()
        if blinks:
            rosters, stage.store.objects = stage.store.objects, {}
            await stage.for_seconds(LONG)
            assert "and has none now: mount it" in stage.scene()
            stage.store.objects = rosters

        complete(stage, whole)

        await stage.until(healthy("bcd"), WELL, "recovered")

    assert generations(told("abc", story, snapshots_every=20, loses=True)) == [1, 2]


def test_no_snapshot_is_restored_over_a_late_volume_where_rosters_have_come_and_no_charter() -> None:
    async def story(stage: Stage) -> None:
        await replace_each(stage, ("a", "d", "bcd"))
        await stage.for_seconds(30)
        whole, stage.store.objects = stage.store.objects, only(stage, "/rosters/") | only(stage, "/snapshots/")
        late = {name: mount_late(stage.machines[name]) for name in "cd"}
        wipe(stage.machines["b"])
        await stage.for_seconds(LONG)
        assert "bring charters/ back" in stage.scene()

        complete(stage, whole)
        for name, volume in late.items():
            stage.machines[name].mount(volume)

        await stage.until(healthy("bcd"), WELL, "serving again")

    assert generations(told("abc", story, snapshots_every=20)) == [1]


def test_snapshots_are_gone_on_from_by_an_order_where_the_records_lack_charter_and_owner_object() -> None:
    async def story(stage: Stage) -> None:
        await failover(stage, "/snapshots/")
        take_out(stage, "/cluster.json")
        stage.judge.obeying = True

        await recover(stage, "f")

        await stage.until(healthy("fgh"), WELL, "recovered")

    stage = told("abc", story, snapshots_every=20, loses=True)

    assert "snapshots/00000002/" in stage.judge.charters[3].source


async def without_rosters(stage: Stage) -> None:
    """By its charter a is the only voter of generation 2; the sign of life names d and e, too."""
    await second_generation(stage)
    await stage.for_seconds(40)
    stage.store.objects = {key: data for key, data in stage.store.objects.items() if "/rosters/" not in key}


def test_late_volumes_are_awaited_of_voters_whose_rosters_have_not_come() -> None:
    async def story(stage: Stage) -> None:
        await without_rosters(stage)
        late = {name: mount_late(stage.machines[name]) for name in "de"}
        wipe(stage.machines["a"])
        await stage.for_seconds(2 * LONG)
        assert "awaiting d and e, which may have been a voter" in stage.scene()

        for name, volume in late.items():
            stage.machines[name].mount(volume)

        await stage.until(healthy("ade"), WELL, "serving again")

    assert generations(told("abc", story, snapshots_every=20)) == [1, 2]


def test_a_persons_word_gives_up_voters_whose_rosters_have_not_come() -> None:
    async def story(stage: Stage) -> None:
        await without_rosters(stage)
        for machine in stage.machines.values():
            wipe(machine)
        await stage.for_seconds(60)

        await recover(stage, "a", "d", "e")

        await stage.until(healthy("ade"), WELL, "recovered")

    assert generations(told("abc", story, snapshots_every=20, loses=True)) == [1, 2, 3]


# ---------------------------------------------------------------- one node has moved to the copy


async def renewed(stage: Stage) -> dict[str, bytes]:
    """The volumes of e and f are deleted, and each joins anew in its slot. Returns the store as it was before."""
    await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
    copy = dict(stage.store.objects)
    for name in "ef":
        stage.take_away(name, gone=False)
        stage.add(name, Volume(f"new-{name}")).start_agent()
        await stage.until(healthy("def"), WELL, f"a new {name}")
    return copy


async def moved_first(stage: Stage, copy: dict[str, bytes]) -> dict[str, Volume]:
    """d is wiped, and given this copy, which is older than e and f; their volumes, returned, are late."""
    await stage.for_seconds(30)
    stage.machines["d"].store = replace(stage.store, objects=copy)
    wipe(stage.machines["d"])
    late = {name: mount_late(stage.machines[name]) for name in "ef"}
    await stage.for_seconds(LONG)
    assert "d: RESEEDING: awaiting e and f" in stage.scene()
    return late


def test_late_volumes_are_awaited_of_voters_that_only_their_own_store_knows() -> None:
    async def story(stage: Stage) -> None:
        for name, volume in (await moved_first(stage, await replaced(stage))).items():
            stage.machines[name].mount(volume)
        await stage.until(healthy("def"), WELL, "serving again")

    assert generations(told("abc", story, snapshots_every=20)) == [1]


@pytest.mark.parametrize("how", ["fails", "looks empty"])
def test_they_are_still_awaited_while_that_store_is_down(how: str) -> None:
    async def story(stage: Stage) -> None:
        late = await moved_first(stage, await replaced(stage))

        whole = stage.store.objects
        stage.store.down, stage.store.objects = ("503", whole) if how == "fails" else ("", {})
        await stage.for_seconds(LONG)
        stage.store.objects = whole

        for name, volume in late.items():
            stage.machines[name].mount(volume)
        stage.store.recover()
        await stage.until(healthy("def"), WELL, "serving again")

    assert generations(told("abc", story, snapshots_every=20)) == [1]


def test_a_persons_word_gives_up_voters_that_only_their_own_store_knows() -> None:
    async def story(stage: Stage) -> None:
        await moved_first(stage, await replaced(stage))
        stage.judge.obeying = True
        await recover(stage, "d", "e", "f")
        await stage.until(founded(2), WELL, "recovered")

    told("abc", story, snapshots_every=20, loses=True)


@pytest.mark.parametrize("given_up", [False, True])
def test_so_it_is_where_the_copy_knows_their_names_from_voters_whose_volumes_are_deleted(*, given_up: bool) -> None:
    stage = Stage(SEED, "def", snapshots_every=20)
    stage.provider.claims = True

    async def story() -> None:
        stage.start()
        await stage.until(healthy("def"), BORN, "born")
        late = await moved_first(stage, await renewed(stage))

        if given_up:
            stage.judge.obeying = True
            await recover(stage, "d", "e", "f")
            await stage.until(founded(2), WELL, "recovered")
        else:
            for name, volume in late.items():
                stage.machines[name].mount(volume)
            await stage.until(healthy("def"), WELL, "serving again")
            stage.judge.whole()

    assert generations(played(stage, story, loses=given_up)) == ([1, 2] if given_up else [1])


# ---------------------------------------------------------------- a hole in the numbers


async def burn(stage: Stage, number: int) -> None:
    """An order is given while a quorum serves, and its number burnt. The leader would not, were a sign of life to void
    the order first."""
    await order(stage, number)
    agent = leader(stage).agent
    assert agent is not None
    await agent.world.registry.burn(number, evidence="a quorum serves", nonce=stage.draw())


def test_a_roster_that_is_history_is_not_missed_although_its_confirmation_is_there() -> None:
    """No stamp holds it any more."""

    async def story(stage: Stage) -> None:
        await second_generation(stage)
        await stage.for_seconds(20)
        take_out(stage, "/rosters/00000002/00000001.json")

        await replace_each(stage, ("d", "f", "aef"))

    assert generations(told("abc", story)) == [1, 2]


@pytest.mark.parametrize("lost", [["00000002.json"], ["00000001.", "00000002.confirmed"]])
def test_a_hole_in_the_rosters_names_a_way_out_that_keeps_what_a_survivor_holds(lost: list[str]) -> None:
    async def story(stage: Stage) -> None:
        await second_generation(stage)
        await stage.for_seconds(20)
        await leave_only(stage, "e", but="ad")
        for name in "ad":
            wipe(stage.machines[name])
        take_out(stage, *(f"/rosters/00000002/{name}" for name in lost))
        await stage.for_seconds(LONG)
        assert "move rosters/00000002/ out of the store" in stage.scene()

        take_out(stage, "/rosters/00000002/")

        await stage.until(healthy("ade"), WELL, "recovered")

    assert generations(told("abc", story)) == [1, 2, 3]


def test_a_hole_in_the_charters_names_a_way_out_that_keeps_what_a_survivor_holds() -> None:
    async def story(stage: Stage) -> None:
        await second_generation(stage)
        await burn(stage, 3)
        await leave_only(stage, "e")
        for name in "fg":
            stage.add(name).start_agent()
        take_out(stage, "/charters/00000002.json")
        await stage.for_seconds(LONG)
        assert "move orders/ and charters/00000003.json, and every later charter, out of the store" in stage.scene()

        take_out(stage, "/orders/", "/charters/00000003.json")
        await recover(stage, "e")

        await stage.until(healthy("efg"), WELL, "recovered")

    assert generations(told("abc", story)) == [1, 2, 3]


def test_a_cluster_that_serves_where_all_but_a_burnt_charter_has_expired_tells_how_it_is_registered_again() -> None:
    async def story(stage: Stage) -> None:
        await burn(stage, 2)
        take_out(stage, "/cluster.json", "/greetings/", "/charters/00000001.json")
        await stage.for_seconds(60)
        assert "move orders/ and charters/00000002.json" in alarms(stage.machines["a"])

        take_out(stage, "/orders/", "/charters/00000002.json")

        await stage.until(healthy("abc"), WELL, "registered again")
        await leave_only(stage, "a")
        await stage.until(healthy("a"), WELL, "recovered")

    assert generations(told("abc", story)) == [1, 2]
