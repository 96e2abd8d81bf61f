"""A store that is a copy under way, or a replica that lags: its objects come one by one, in any order. What has come
tells of what has not, and nobody founds in the place of that."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.sim.stage import healthy
from tests.sim.stories import LONG, WELL, destroy, generations, mount_late, sign_of_life, told, wipe
from tests.sim.test_restored_stores import recover, replace_each, restore, second_generation

if TYPE_CHECKING:
    from eco.sim.stage import Stage


def only(stage: Stage, part: str) -> dict[str, bytes]:
    """The objects that have this in their keys."""
    return {key: data for key, data in stage.store.objects.items() if part in key}


def complete(stage: Stage, whole: dict[str, bytes]) -> None:
    """The rest of the copy comes."""
    stage.store.objects |= whole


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


def test_no_empty_cluster_is_born_where_only_rosters_have_come() -> None:
    async def story(stage: Stage) -> None:
        await replace_each(stage, ("a", "d", "bcd"))
        await stage.for_seconds(30)
        whole, stage.store.objects = stage.store.objects, only(stage, "/rosters/")
        for machine in stage.machines.values():
            wipe(machine)
        await stage.for_seconds(LONG)
        assert "bring charters/ back" in stage.scene()

        complete(stage, whole)

        await stage.until(healthy("bcd"), WELL, "recovered")

    assert generations(told("abc", story, snapshots_every=20, loses=True)) == [1, 2]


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
