"""A change of voters that has timed out, and is not wanted any more, is made after all."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.core.model import Presence
from eco.sim.stage import healthy
from tests.sim.stories import INSTANT, WELL, destroy, followers, founded, holds, isolate, leader, serving, told

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.sim.etcd import Files
    from eco.sim.machine import Machine
    from eco.sim.stage import Stage


def journaled(machine: Machine, step: str, *outcomes: str) -> Callable[[Stage], bool]:
    def is_last(_: Stage) -> bool:
        last = machine.agent.journal.last if machine.agent is not None else {}
        return last.get("step") == step and str(last.get("outcome")).startswith(outcomes)

    return is_last


async def announced(stage: Stage) -> None:
    """A fourth machine, d, has joined, and the roster of its promotion is written."""
    await stage.for_seconds(20)
    stage.provider.desired = 4
    stage.add("d").start_agent()
    await stage.until(lambda _: 1 in stage.judge.rosters, WELL, "announced", every=INSTANT)


async def proposed(stage: Stage) -> list[Files]:
    """The promotion of d lies in the leader's log, and these files of the followers take nothing."""
    cluster = serving(stage)
    lagging = [files for each in followers(stage) if (files := each.volume.files)]
    await announced(stage)
    cluster.defers = True
    for files in lagging:
        files.starved = True
    await stage.until(lambda _: cluster.changing(), WELL, "proposed", every=INSTANT)
    return lagging


def test_a_voter_is_written_down_that_was_promoted_after_its_roster_was_superseded() -> None:
    """By a call that was long on its way, or by a person. It would pass for one that was replaced."""

    async def story(stage: Stage) -> None:
        await announced(stage)
        cluster, first = serving(stage), leader(stage)
        (learner,) = set(cluster.members) - set(cluster.voters())
        isolate(stage, "d")
        await stage.until(journaled(first, "ConfirmRoster", "done"), WELL, "given up", every=INSTANT)
        stage.network.heal()

        cluster.promote(learner)

        await stage.until(healthy("abcd"), WELL, "on record")

    told("abc", story)


def test_a_voter_is_awaited_that_was_promoted_after_its_roster_was_superseded_and_before_the_next() -> None:
    """By the records it is a voter of the past, and one log of two would prove that nothing is missing."""

    async def story(stage: Stage) -> None:
        await announced(stage)
        cluster, first, (behind,), late = serving(stage), leader(stage), followers(stage), stage.machines["d"]
        (learner,) = set(cluster.members) - set(cluster.voters())
        isolate(stage, "d")
        await stage.until(journaled(first, "ConfirmRoster", "done"), WELL, "given up", every=INSTANT)
        stage.store.down = "503"
        stage.network.heal()
        cluster.promote(learner)
        await stage.for_seconds(35)
        isolate(stage, behind.name)
        await stage.for_seconds(12)
        await stage.until(lambda _: holds(late, cluster.committed), WELL, "in step", every=INSTANT)

        late.lose_power()
        stage.later(400, late.power_on)
        destroy(stage, [first.name])
        stage.network.heal()
        stage.store.recover()

        await stage.until(founded(2), WELL, "recovered")
        assert stage.judge.charters[2].by == "d"

    told("ab", story)


def test_no_roster_is_confirmed_that_a_late_promotion_has_overtaken() -> None:
    """Two of four are lost then, which would be one of three."""

    async def story(stage: Stage) -> None:
        cluster, first = serving(stage), leader(stage)
        lagging = await proposed(stage)
        isolate(stage, "d")
        await stage.until(journaled(first, "ConfirmRoster", "begins"), WELL, "given up", every=INSTANT)
        for files in lagging:
            files.starved = False
        stage.poke(cluster)
        await stage.until(journaled(first, "ConfirmRoster", "done", "failed"), WELL, "answered", every=INSTANT)
        assert len(cluster.voters()) == 4

        destroy(stage, [first.name, "d"])

        await stage.until(founded(2), WELL, "recovered")

    told("abc", story)


@pytest.mark.parametrize("throw", range(3))
def test_no_voter_is_removed_beside_a_late_promotion_that_its_roster_does_not_name(throw: int) -> None:
    """The rosters would be abc, abcd and ab, and the voters abd."""

    async def story(stage: Stage) -> None:
        cluster, first, (_, leaves) = serving(stage), leader(stage), followers(stage)
        lagging = await proposed(stage)
        stage.provider.desired, leaves.presence = 2, Presence.LEAVING
        isolate(stage, "d")
        await stage.until(lambda _: len(stage.judge.rosters[1]) > 1, WELL, "superseded", every=INSTANT)
        await stage.until(journaled(first, "RemoveMember", "begins"), WELL, "removing", every=0.0002)

        stage.network.heal()
        for files in lagging:
            files.starved = False
        while cluster.changing():
            cluster.turn(stage.loop.time())

        await stage.until(lambda _: leaves.released, WELL, "removed, under a roster that the judge has found")

    told("abc", story, throw=throw)
