"""Data is deleted under etcds that run on: their open files may be all that holds the last writes (decision 34)."""

from __future__ import annotations

import pytest

from eco.core.model import Presence
from eco.core.steps import Freeze
from eco.sim.disk import Directory, Volume
from eco.sim.machine import PURGE
from eco.sim.stage import Stage, healthy
from eco.sim.trace import Violation
from tests.sim.stories import (
    INSTANT,
    LONG,
    WELL,
    destroy,
    followers,
    founded,
    generations,
    lasting_learner,
    leader,
    serving,
    told,
    wipe,
)

SETTLED = 2 * PURGE + 1
"""Seconds after a birth at which the first snapshot lacks many writes, and no etcd is about to miss its directories."""

either = pytest.mark.parametrize("stamp", [False, True], ids=["member", "everything"])


async def recovered(stage: Stage, newcomers: str) -> None:
    for name in newcomers:
        stage.add(name).start_agent()
    await stage.until(founded(2), WELL, "recovered")
    staying = [name for name, machine in stage.machines.items() if machine.presence is Presence.PRESENT]
    await stage.until(healthy(staying), WELL, "well")


@either
@pytest.mark.parametrize("names", ["ab", "abc", "abcde"])
def test_all_are_replaced_one_after_the_other_without_a_recovery(names: str, *, stamp: bool) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(SETTLED)
        before = set(serving(stage).members)

        for machine in stage.machines.values():
            machine.delete_data(stamp=stamp)

        await stage.until(lambda _: all(m.volume.files for m in stage.machines.values()), WELL, "on their disks")
        await stage.until(healthy(names), WELL, "well")
        assert before.isdisjoint(serving(stage).members)
        assert generations(stage) == [1]

    told(names, story)


@either
def test_the_only_survivor_is_saved_although_no_quorum_has_seen_it_so(*, stamp: bool) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(SETTLED)
        survivor = leader(stage)
        destroy(stage, [each.name for each in followers(stage)])

        survivor.delete_data(stamp=stamp)

        await recovered(stage, "de")

    told("abc", story)


def test_without_snapshots_it_is_kept_alive_for_a_person() -> None:
    async def story(stage: Stage) -> None:
        survivor = leader(stage)
        await stage.for_seconds(SETTLED)
        etcd = survivor.process
        destroy(stage, [each.name for each in followers(stage)])

        survivor.delete_data()
        await stage.for_seconds(LONG)

        assert survivor.process is etcd
        assert "keep a copy and end it" in stage.scene()

    told("abc", story, snapshots_every=0.0)


def test_an_empty_volume_that_is_mounted_over_it_does_not_get_its_stamp() -> None:
    """The data lies below, and is not lost."""

    async def story(stage: Stage) -> None:
        survivor = leader(stage)
        await stage.for_seconds(SETTLED)
        destroy(stage, [each.name for each in followers(stage)])

        survivor.volume = Volume("another")
        await stage.for_seconds(8)

        assert survivor.volume.stamp is None

    told("abc", story)


def test_the_judge_sees_an_etcd_end_whose_directories_nobody_has_made(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Directory, "moor", lambda _: None)

    async def story(stage: Stage) -> None:
        await stage.for_seconds(SETTLED)
        for machine in stage.machines.values():
            machine.delete_data()
        stage.store.down = "503"
        await stage.for_seconds(PURGE)

    with pytest.raises(Violation, match=r"I6: . ends an etcd that has the last copy"):
        told("abc", story)


@either
def test_a_stop_without_a_quorum_awaits_the_snapshot(*, stamp: bool) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(SETTLED)
        survivor = leader(stage)
        destroy(stage, [each.name for each in followers(stage)])

        survivor.stop_agent()
        survivor.delete_data(stamp=stamp)
        await stage.until(lambda _: survivor.agent is None, WELL, "stopped")

        survivor.supervise()
        await recovered(stage, "de")

    told("abc", story)


def test_all_whose_volumes_are_taken_away_as_they_are_told_to_stop_are_saved() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(SETTLED)
        machines = list(stage.machines.values())

        for machine in machines:
            machine.volume = Volume(f"root-{machine.name}")
            machine.volumes = {machine.volume.id: machine.volume}
            machine.stop_agent()
        await stage.until(lambda _: not any(machine.agent for machine in machines), WELL, "stopped")

        assert not stage.judge.unheld()

    told("abc", story)


def test_a_survivor_that_leaves_gives_its_snapshot_as_long_as_one_that_only_stops() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(SETTLED)
        survivor = leader(stage)
        destroy(stage, [each.name for each in followers(stage)])
        stage.store.upload = stage.policy.leave_patience + 5

        survivor.presence = Presence.LEAVING
        survivor.delete_data()
        survivor.stop_agent()
        await stage.until(lambda _: survivor.agent is None, WELL, "stopped")

        assert not stage.judge.unheld()

    told("abc", story)


def test_an_etcd_that_is_too_slow_for_every_look_is_kept_from_ending_all_the_same() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(SETTLED)
        machines = list(stage.machines.values())
        etcds = [machine.process for machine in machines]
        stage.network.delay = (1.3, 1.4)
        await stage.for_seconds(10)

        for machine in machines:
            machine.delete_data()
        await stage.for_seconds(PURGE)

        assert [machine.process for machine in machines] == etcds
        stage.network.hasten()
        await stage.until(lambda _: all(m.volume.files for m in machines), WELL, "on their disks")

    told("abc", story)


def test_a_survivor_that_is_being_taken_away_tells_why_it_is_awaited() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(SETTLED)
        survivor = leader(stage)
        destroy(stage, [each.name for each in followers(stage)])

        survivor.presence = Presence.LEAVING
        survivor.delete_data()
        survivor.garbles = True  # no snapshot of it verifies
        await stage.for_seconds(60)

        assert survivor.agent is not None
        assert survivor.agent.page is not None
        assert "keep a copy and end it" in survivor.agent.page.report.unable
        survivor.garbles = False
        await recovered(stage, "def")

    told("abc", story)


def test_a_survivor_is_not_frozen_on_a_look_during_which_its_data_was_deleted() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(SETTLED)
        survivor = leader(stage)
        agent = survivor.agent
        assert agent is not None
        destroy(stage, [each.name for each in followers(stage)])
        await stage.until(
            lambda _: agent.decision is not None and isinstance(agent.decision.step, Freeze),
            WELL,
            "about to freeze",
            every=INSTANT,
        )
        await stage.for_seconds(0.5)

        survivor.delete_data()

        await recovered(stage, "de")

    told("abc", story)


def test_nobody_asks_to_start_an_etcd_anew_on_data_that_is_not_there() -> None:
    """The vetting would refuse it, and others would have waited for that turn."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(SETTLED)
        alone = leader(stage)
        alone.delete_data()
        await stage.for_seconds(5)
        etcd = alone.process

        alone.configure({"max-txn-ops": "256"})
        await stage.for_seconds(120)

        assert alone.process is etcd

    told("a", story)


def test_a_learner_that_is_all_that_is_left_restores_nothing_beside_its_etcd() -> None:
    """The vetting would refuse it."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(SETTLED)
        learner = await lasting_learner(stage)
        await stage.for_seconds(20)
        destroy(stage, "abc")
        stage.store.recover()
        stage.provider.desired = 3
        learner.kill_etcd()
        await stage.for_seconds(2)

        learner.delete_data()

        await stage.until(lambda _: "d: RESEEDING: my etcd (process" in stage.scene(), PURGE, "it says what it awaits")
        await recovered(stage, "ef")

    told("abc", story, loses=True)


def test_a_removed_voter_that_was_let_in_again_on_its_emptied_disk_is_not_awaited() -> None:
    """The quorum is lost between its join and the start of its etcd, before any snapshot knows of the removal."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(SETTLED)
        first, (joiner, other) = leader(stage), followers(stage)
        stage.store.upload = 60.0
        wipe(joiner)
        await stage.until(
            lambda _: joiner.volume.stamp is not None and joiner.volume.stamp.join is not None,
            WELL,
            "let in",
            every=INSTANT,
        )
        joiner.supervised = False
        joiner.kill_agent()
        await stage.for_seconds(3)  # the removal is confirmed

        destroy(stage, [first.name, other.name])
        stage.store.upload = 0.0
        joiner.supervise()

        await recovered(stage, "de")

    told("abc", story, loses=True)
