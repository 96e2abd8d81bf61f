"""A learner, or a voter that was removed, is in no list any more when all voters are lost. Its disk is still there."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from eco.cli.recover.command import consider
from eco.core.model import Presence
from eco.core.policy import Policy
from eco.core.view import View
from eco.orders.prospect import prospect
from eco.orders.wishes import Wish
from eco.sim.stage import healthy
from tests.sim.stories import (
    AVAILABLE,
    LONG,
    WELL,
    destroy,
    followers,
    founded,
    generations,
    isolate,
    lasting_learner,
    leave_only,
    told,
)
from tests.sim.test_members_off_the_record import ahead_of_the_survivor, left_with
from tests.sim.test_removed_members import kept, removed
from tests.sim.test_restored_stores import looked, recover
from tests.sim.test_takeovers import take_over

if TYPE_CHECKING:
    from eco.sim.machine import Machine
    from eco.sim.stage import Stage

ROLES = pytest.mark.parametrize("role", ["learner", "removed"])


async def left_alone(stage: Stage, role: str, *, attaches: bool = True) -> Machine:
    """It is off, and has more than the newest snapshot. The voters are destroyed, and n is new."""
    stage.provider.attaches = attaches
    await stage.for_seconds(60)
    if role == "learner":
        last = await lasting_learner(stage)
        await stage.for_seconds(20)
        await leave_only(stage, last.name)
        stage.store.recover()
    else:
        last = await removed(stage)
        destroy(stage, "ab")
    last.lose_power()
    stage.provider.desired = 1
    stage.add("n").start_agent()
    return last


async def awaited(stage: Stage, name: str, why: str) -> None:
    await stage.for_seconds(LONG)

    assert generations(stage) == [1]
    assert all(words in stage.scene() for words in (f"awaiting {name}, ", why, "eco recover --yes"))


@ROLES
def test_it_is_awaited_while_its_instance_is_detached(role: str) -> None:
    async def story(stage: Stage) -> None:
        last = await left_alone(stage, role)
        last.listed = False
        await awaited(stage, last.name, "not listed, and not said to be gone: if it lives, bring it back")

        last.list_again()
        last.power_on()

        await kept(stage, last.volume)

    told("abc", story, loses=True)


@ROLES
def test_it_is_awaited_while_the_provider_knows_less_than_it_could(role: str) -> None:
    async def story(stage: Stage) -> None:
        last = await left_alone(stage, role, attaches=False)
        stage.provider.partial, last.listed = "the API is away", False
        await awaited(stage, last.name, "knows less than it could: the API is away")

        stage.provider.partial = ""
        last.list_again()
        last.power_on()

        await kept(stage, last.volume)

    told("abc", story, loses=True)


@ROLES
def test_a_volume_that_outlives_its_instance_is_gone_on_from_on_another(role: str) -> None:
    async def story(stage: Stage) -> None:
        last = await left_alone(stage, role)
        stage.take_away(last.name, gone=False, kept=True)
        await awaited(stage, last.name, "not said to be gone")

        stage.provider.desired = 2
        stage.add("o", stage.away.pop(last.volume.id)).start_agent()

        await kept(stage, last.volume)
        await stage.until(healthy("no"), WELL, "well")

    told("abc", story, loses=True)


@ROLES
def test_it_is_awaited_in_a_group_whose_provider_will_not_tell_of_the_volumes_of_the_former_one(role: str) -> None:
    """As its voters are: a takeover gives up nobody's disk."""

    async def story(stage: Stage) -> None:
        last = await left_alone(stage, role)
        stage.take_away(last.name, gone=False, kept=True)
        stage.provider.identity = "heir"
        await take_over(stage.machines["n"])

        await awaited(stage, last.name, "not said to be gone")

        await recover(stage, "n")
        await stage.until(founded(2), WELL, "recovered")

    told("abc", story, loses=True)


def test_a_copy_of_its_data_on_another_volume_does_not_end_the_wait() -> None:
    async def story(stage: Stage) -> None:
        last = await left_alone(stage, "learner")
        stage.take_away(last.name, gone=False, kept=True)

        stage.provider.desired = 2
        stage.add("o", replace(stage.away[last.volume.id], id="copy")).start_agent()

        await awaited(stage, last.name, "not said to be gone")

    told("abc", story, loses=True)


def test_a_learner_that_joined_while_the_provider_knew_less_has_its_volumes_on_record() -> None:
    async def story(stage: Stage) -> None:
        stage.provider.partial = "the volumes cannot be asked for"
        last = await left_alone(stage, "learner")
        stage.provider.partial = ""
        stage.take_away(last.name, gone=False, kept=True)

        await awaited(stage, last.name, "not said to be gone")
        assert stage.provider.identity in {each.account for each in View(await looked(stage, "n")).admitted}

    told("abc", story, loses=True)


@pytest.mark.parametrize("short", ["at first", "until it ends"])
def test_a_survivor_remembers_them_where_the_store_has_refused_that_record(short: str) -> None:
    async def story(stage: Stage) -> None:
        stage.provider.attaches = True
        await stage.for_seconds(60)
        stage.provider.partial, behind = "the volumes cannot be asked for", followers(stage)[0]
        learner = await lasting_learner(stage, on_record=False)
        await stage.for_seconds(40)
        if short == "at first":
            stage.provider.partial = ""
            await stage.for_seconds(40)

        await left_with(stage, behind, learner)
        stage.take_away("d", gone=False, kept=True)
        stage.provider.partial = ""
        stage.store.recover()
        await awaited(stage, "d", "not said to be gone")

        stage.add("o", stage.away.pop(learner.volume.id)).start_agent()

        await kept(stage, learner.volume)

    told("abc", story)


@ROLES
def test_where_no_snapshot_is_left_it_is_named_before_an_empty_cluster_is_offered(role: str) -> None:
    async def story(stage: Stage) -> None:
        last = await left_alone(stage, role)
        stage.take_away(last.name, gone=False, kept=True)
        for key in [key for key in stage.store.objects if "snapshots/" in key]:
            del stage.store.objects[key]

        await stage.for_seconds(LONG)

        assert f"the disk of {last.name}, which was a member, may still hold data" in stage.scene()

    told("abc", story, loses=True)


@ROLES
@pytest.mark.parametrize("end", ["gone", "order"])
def test_the_wait_ends(role: str, end: str) -> None:
    async def story(stage: Stage) -> None:
        last = await left_alone(stage, role)
        stage.take_away(last.name, gone=False)
        await awaited(stage, last.name, "not said to be gone")

        if end == "gone":
            stage.provider.gone.add(last.name)
        else:
            await recover(stage, "n")

        await stage.until(founded(2), 60, "recovered")

    told("abc", story, loses=True)


async def dry_run(stage: Stage, name: str) -> str:
    """The loss that `eco recover --yes --dry-run` shows on this machine."""
    return consider(await looked(stage, name), Wish(), Policy(), yes=True)[0].loss


@ROLES
@pytest.mark.parametrize("how", ["not listed", "leaving", "gone"])
def test_the_dry_run_of_an_order_names_it_where_that_gives_it_up(role: str, how: str) -> None:
    async def story(stage: Stage) -> None:
        last = await left_alone(stage, role)
        stage.machines["n"].set_paused(paused=True)
        if how == "leaving":
            last.presence = Presence.LEAVING
        else:
            stage.take_away(last.name, gone=how == "gone")
        await stage.for_seconds(60)

        assert (f"the order also gives up {last.name}, whose disk" in await dry_run(stage, "n")) is (how != "gone")
        assert "gives up" not in prospect(await looked(stage, "n"), Policy()).loss

        stage.machines["n"].set_paused(paused=False)
        await recover(stage, "n")
        await stage.until(founded(2), WELL, "recovered")

    told("abc", story, loses=True)


def test_so_it_names_one_that_has_told_of_the_best_log_and_is_not_listed_any_more() -> None:
    async def story(stage: Stage) -> None:
        learner, behind = await ahead_of_the_survivor(stage)
        learner.listed = False
        isolate(stage, learner.name)
        await stage.for_seconds(300)

        assert f"the order also gives up {learner.name}, whose disk" in await dry_run(stage, behind.name)

        await recover(stage, behind.name)
        await stage.until(founded(2), WELL, "recovered")

    told("abc", story, loses=True)


@ROLES
def test_available_loses_its_patience(role: str) -> None:
    async def story(stage: Stage) -> None:
        stage.take_away((await left_alone(stage, role)).name, gone=False)

        await stage.until(founded(2), WELL, "recovered")

    told("abc", story, loses=True, policy=AVAILABLE)


@ROLES
def test_it_is_not_awaited_where_the_provider_will_never_tell_what_became_of_it(role: str) -> None:
    async def story(stage: Stage) -> None:
        stage.take_away((await left_alone(stage, role, attaches=False)).name, gone=False)

        await stage.until(founded(2), WELL, "recovered")

    told("abc", story, loses=True)
