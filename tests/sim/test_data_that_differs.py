"""A member's data is altered in silence: no snapshot is taken of it once that is known, whoever comes and goes."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from eco.agent.comparing import SETTLED
from eco.core.policy import Policy
from eco.etcd.install import Version
from eco.sim.agent import MAINTENANCE
from eco.sim.stage import healthy
from tests.sim.stories import INSTANT, LONG, WELL, followers, leader, serving, told, wipe
from tests.sim.test_other_times import in_step

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.sim.machine import Machine
    from eco.sim.stage import Stage

OFTEN = 10.0


def alter(machine: Machine) -> str:
    """Gives its member id."""
    assert machine.volume.files is not None
    machine.volume.files.altered = True
    return machine.volume.files.member


def is_told(words: str, machine: Machine) -> bool:
    agent = machine.agent
    return agent is not None and agent.page is not None and words in "".join(agent.page.alarms)


def undecided(stage: Stage) -> bool:
    return is_told("a person has to choose", leader(stage))


def doubts(machine: Machine, member: str) -> Callable[[Stage], bool]:
    return lambda _: machine.agent is not None and member in machine.agent.world.care.facts.suspects


def test_the_odd_one_is_replaced_and_a_sound_one_takes_a_snapshot_at_once() -> None:
    async def story(stage: Stage) -> None:
        await stage.until(lambda _: bool(stage.snapshots), WELL, "the first snapshot")
        odd = followers(stage)[0]
        member, before = alter(odd), {*stage.snapshots}

        await stage.until(
            lambda _: member not in serving(stage).members, MAINTENANCE.compare_interval + LONG, "it is removed"
        )
        await stage.until(lambda _: stage.snapshots.keys() != before, 20, "a snapshot of a sound one")
        await stage.until(healthy("abc"), WELL, "well")
        await stage.for_seconds(LONG)

        assert {*stage.snapshots[max(stage.snapshots)].voters} == {*serving(stage).members}, "one has the new voter"
        assert len(stage.snapshots.keys() - before) <= 2, "and no more are taken"

    told("abc", story, snapshots_every=10 * MAINTENANCE.compare_interval)


def test_a_doubt_outlives_the_agent_that_has_compared_and_ends_when_a_person_has_chosen() -> None:
    async def story(stage: Stage) -> None:
        (odd,) = followers(stage)
        alter(odd)
        await stage.until(undecided, MAINTENANCE.compare_interval + LONG, "it is found")
        await stage.for_seconds(OFTEN)
        before = {*stage.snapshots}

        leader(stage).kill_agent()
        await stage.for_seconds(LONG)

        assert stage.snapshots.keys() == before
        assert undecided(stage)
        wipe(odd)
        await stage.until(lambda _: stage.snapshots.keys() != before, WELL, "snapshots are taken again")

    told("ab", story, snapshots_every=OFTEN)


@pytest.mark.parametrize("turned_off", [False, True])
def test_a_doubt_ends_for_all_when_the_members_agree_again(*, turned_off: bool) -> None:
    async def story(stage: Stage) -> None:
        (odd,) = followers(stage)
        alter(odd)
        await stage.until(undecided, MAINTENANCE.compare_interval + LONG, "it is found")
        await stage.for_seconds(OFTEN)
        before, files = {*stage.snapshots}, odd.volume.files
        assert files is not None
        if turned_off:
            stage.maintenance = replace(MAINTENANCE, compare_interval=0.0)
            for machine in stage.machines.values():
                machine.kill_agent()
                await stage.for_seconds(OFTEN)
            await stage.for_seconds(LONG)
            assert stage.snapshots.keys() == before

        files.altered = False

        await stage.until(lambda _: stage.snapshots.keys() != before, WELL + LONG, "snapshots are taken again")
        assert not undecided(stage)

    told("ab", story, snapshots_every=OFTEN)


def test_an_upgrade_that_has_begun_awaits_no_snapshot_of_data_in_doubt() -> None:
    """Different minor versions are not compared: the doubt would stand for ever, and with it the lack of snapshots."""

    async def story(stage: Stage) -> None:
        first, (odd,) = leader(stage), followers(stage)
        member, files = alter(odd), odd.volume.files
        assert files is not None
        await stage.until(undecided, MAINTENANCE.compare_interval + LONG, "it is found")
        await stage.for_seconds(OFTEN)
        before, stage.etcd = {*stage.snapshots}, Version(3, 7, 1)
        for machine in (odd, first):
            machine.configure({})
            await stage.for_seconds(OFTEN)
            await stage.until(doubts(machine, member), WELL, "the new agent has heard of it")
        await stage.for_seconds(Policy().upgrade_snapshot)
        assert stage.scene().count("once a snapshot is taken") == 1, "none begins without a snapshot"

        odd.kill_etcd()
        files.altered = False

        await stage.until(lambda _: is_told("not compared until", odd), WELL, "why the doubt stands", every=INSTANT)
        await stage.until(lambda _: stage.snapshots.keys() != before, WELL + LONG, "snapshots are taken again")

    told("ab", story, snapshots_every=OFTEN)


@pytest.mark.parametrize("why", ["a stop", "a slow disk"])
def test_leadership_is_not_handed_to_the_odd_one(why: str) -> None:
    """It would hand it back at once, and nobody would lead for long enough to remove it."""

    async def story(stage: Stage) -> None:
        odd, first = followers(stage)[0], leader(stage)
        member, led = alter(odd), serving(stage).leader
        stage.store.cut.add(first.name)  # no change of voters
        await stage.until(doubts(first, member), MAINTENANCE.compare_interval + LONG, "it is found")
        for follower in followers(stage)[1:]:
            follower.volume.sync *= 2

        if why == "a slow disk":
            first.volume.sync = 5.0
        else:
            first.stop_agent()
        await stage.until(lambda _: serving(stage).leader != led, LONG, "another one leads", every=INSTANT)

        assert leader(stage) is not odd

    told("abc", story)


def test_the_odd_leader_is_removed_by_a_successor_that_has_compared_lately() -> None:
    """The successor first hears of the doubt when it leads."""

    async def story(stage: Stage) -> None:
        second, odd = followers(stage)
        assert second.volume.files is not None
        await stage.for_seconds(2 * SETTLED)
        serving(stage).move(second.volume.files.member)
        await stage.for_seconds(2 * SETTLED)

        member = alter(odd)
        serving(stage).move(member)

        await stage.until(lambda _: member not in serving(stage).members, WELL, "it is removed")

    told("abc", story)


def test_who_leads_again_does_not_go_by_what_it_found_when_it_led_before() -> None:
    async def story(stage: Stage) -> None:
        first, (odd, other), led = leader(stage), followers(stage), serving(stage).leader
        member, files = alter(odd), odd.volume.files
        assert files is not None
        assert other.volume.files is not None
        stage.store.cut.add(first.name)  # no change of voters
        await stage.until(doubts(first, member), MAINTENANCE.compare_interval + LONG, "it is found")
        files.altered = False
        await stage.until(in_step(other.name), WELL, "in step", every=INSTANT)
        serving(stage).move(other.volume.files.member)
        await stage.until(lambda stage: not doubts(first, member)(stage), WELL, "all agree again")

        await stage.until(in_step(first.name), WELL, "in step", every=INSTANT)
        stage.store.heal()
        serving(stage).move(led)
        await stage.for_seconds(LONG)

        assert member in serving(stage).voters()

    told("abc", story)
