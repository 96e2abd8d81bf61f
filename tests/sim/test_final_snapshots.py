"""The snapshot of the last node to stop, and a store that is not well just then."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.core.model import Presence
from eco.core.steps import Stop
from eco.core.stopping import beyond_final
from eco.core.view import view_of
from eco.sim.agent import CLUSTER
from eco.sim.stage import Stage, healthy
from eco.snapshots.naming import manifest_key
from tests.sim.stories import (
    INSTANT,
    LONG,
    WELL,
    destroy,
    followers,
    founded,
    frozen,
    isolate,
    leader,
    serving,
    stop_before_the_store_is_back,
    told,
    wipe,
    wipe_all,
)
from tests.sim.test_reverts_and_more import off, on

if TYPE_CHECKING:
    from collections.abc import Iterable

    from eco.core.model import Snapshot
    from eco.sim.machine import Machine


@pytest.mark.parametrize("seconds", [10.0, 45.0])
def test_the_final_snapshot_outlasts_a_store_that_fails_for_some_seconds(seconds: float) -> None:
    async def story(stage: Stage) -> None:
        machines = stage.machines.values()
        await stage.for_seconds(100)
        stage.store.down = "503"
        await stop_before_the_store_is_back(stage, machines, seconds)

        for machine in machines:
            machine.lose_power()
            machine.volume.wipe()
            machine.supervised = True
            machine.power_on()
        await stage.until(founded(2), WELL, "recovered")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)


def test_no_final_snapshot_goes_into_a_store_that_is_not_mounted() -> None:
    """It would be taken for the newest that there is."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        off(stage)
        stage.store.objects = {}
        on(stage, "c")
        await stage.for_seconds(60)

        stage.machines["c"].stop_agent()
        await stage.for_seconds(90)

        assert not [key for key in stage.store.objects if "/snapshots/" in key]

    told("abc", story)


async def stop_all(stage: Stage) -> None:
    machines = stage.machines.values()
    for machine in machines:
        machine.supervised = False
        machine.stop_agent()
    await stage.until(lambda _: all(m.agent is None for m in machines), WELL, "stopped")
    for machine in machines:
        machine.supervised = True


async def said_after_all_disks_are_lost(stage: Stage) -> str:
    off(stage)
    stage.store.recover()
    for machine in stage.machines.values():
        machine.volume.wipe()
    on(stage)
    await stage.until(founded(2), WELL, "recovered")
    await stage.until(healthy("abc"), WELL, "well")
    loss = stage.judge.charters[2].loss
    assert loss is not None, "revisions are raised, whatever is said"
    return loss.says


@pytest.mark.parametrize("again", [False, True])
def test_after_a_final_snapshot_it_is_said_on_which_condition_nothing_is_lost(*, again: bool) -> None:
    """The store looks the same where the cluster has served again without it."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        await stop_all(stage)
        final = stage.snapshots[max(stage.snapshots)]
        if again:
            stage.store.down = "503"
            off(stage)
            on(stage)
            await stage.for_seconds(100)

        said = await said_after_all_disks_are_lost(stage)

        assert said.startswith("nothing is lost if all nodes were stopped in order")
        assert f"without a warning, and none has served since; else writes after revision {final.revision} " in said

    assert bool(told("abc", story, loses=again).judge.lost) is again


def test_writes_may_be_lost_where_the_cluster_was_heard_of_after_its_final_snapshot() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        await stop_all(stage)
        off(stage)
        on(stage)
        await stage.for_seconds(100)

        assert (await said_after_all_disks_are_lost(stage)).startswith("writes after revision")

    told("abc", story, loses=True)


def test_that_of_a_member_which_was_long_cut_off_tells_no_seconds_of_loss() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        behind = followers(stage)[0]
        isolate(stage, behind.name)
        await stage.for_seconds(1200)
        before = len(stage.judge.stored)
        behind.stop_agent()
        await stage.until(lambda _: len(stage.judge.stored) > before, 100, "its final snapshot")
        await stage.for_seconds(60)

        for machine in stage.machines.values():
            wipe(machine)
        stage.network.heal()
        behind.supervise()

        await stage.until(founded(2), WELL, "restored")
        loss = stage.judge.charters[2].loss
        assert loss is not None
        assert loss.seconds is None

    told("abc", story, loses=True)


@pytest.mark.parametrize("how", ["cut", "denied"])
def test_a_leader_without_the_store_is_not_left_alone_with_the_final_snapshot(how: str) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        last = leader(stage)
        getattr(stage.store, how).add(last.name)
        await stage.for_seconds(LONG)
        for follower in followers(stage):  # else the leader may hand over, and be the first to stop
            follower.stop_agent()
        await stage.for_seconds(5)
        last.stop_agent()
        await stage.for_seconds(LONG)
        await stop_all(stage)

        stage.store.heal()
        await said_after_all_disks_are_lost(stage)

    told("abc", story)


def test_nor_is_the_last_of_nodes_that_are_stopped_one_after_the_other() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        stage.store.cut.add("c")
        await stage.for_seconds(200)

        for machine in stage.machines.values():
            machine.stop_agent()
            await stage.for_seconds(LONG)
        await stop_all(stage)

        stage.store.heal()
        await said_after_all_disks_are_lost(stage)

    told("abc", story)


def test_who_stops_for_good_stores_its_data_although_the_provider_has_fallen_silent_since() -> None:
    """Its agent lets the instance end after that. The leader, whose turn has not come, may only read the store and
    reports no trouble: it passes for one that will take the final snapshot."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        last, (first,) = leader(stage), followers(stage)
        agent = first.agent
        assert agent is not None
        stage.store.readers.add(last.name)
        stage.provider.desired, first.presence = 0, Presence.LEAVING
        await stage.until(lambda _: agent.loop.intent.stopping_since is not None, WELL, "dismissed", every=INSTANT)
        stage.provider.cut.add(first.name)
        await stage.until(lambda _: first.agent is None, WELL, "stopped")

        destroy(stage, "ab")
        stage.provider.heal()
        stage.provider.desired = 1
        stage.add("c").start_agent()
        await stage.until(healthy("c"), WELL, "recovered")

    told("ab", story)


def test_what_the_log_alone_holds_outlasts_a_store_that_fails_after_the_database_is_stored() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        last = followers(stage)[0]
        files, before = last.volume.files, len(stage.judge.stored)
        assert files is not None
        await stage.until(lambda _: files.log is not files.applied, WELL, "its log holds more", every=INSTANT)
        destroy(stage, stage.machines.keys() - {last.name})
        last.stop_agent()
        await stage.until(lambda _: len(stage.judge.stored) > before, WELL, "its database is stored", every=INSTANT)

        stage.store.down = "503"
        await stage.for_seconds(10)
        stage.store.recover()
        await stage.until(lambda _: last.agent is None, WELL, "stopped")

        assert files.log in [stored.log for stored in stage.judge.stored.values()]

    told("abc", story)


async def stop_after_a_final_snapshot_that_nobody_followed(stage: Stage, seconds: float) -> Snapshot:
    """The leader logs many writes alone, and stops. The others serve without those for so long, and stop as well."""
    await stage.for_seconds(60)
    first, others = leader(stage), [machine.name for machine in followers(stage)]
    off(stage, others)
    files = first.volume.files
    assert files is not None
    assert files.log is not None
    for write in range(10**6, 10**6 + 500):
        files.log = files.log.then(files.log.term, write)
    first.stop_agent()
    await stage.until(lambda _: first.agent is None, WELL, "stopped")
    unfollowed = stage.snapshots[max(stage.snapshots)]

    on(stage, others)
    await stage.for_seconds(seconds)
    await stop_all(stage)
    assert unfollowed.key == max(stage.snapshots)
    assert unfollowed.consistent_index > max(s.consistent_index for s in stage.snapshots.values() if s != unfollowed)
    return unfollowed


@pytest.mark.parametrize("seconds", [15, 200])
def test_a_final_snapshot_that_nobody_followed_yields_to_a_shorter_one_of_a_later_term(seconds: float) -> None:
    async def story(stage: Stage) -> None:
        unfollowed = await stop_after_a_final_snapshot_that_nobody_followed(stage, seconds)

        await said_after_all_disks_are_lost(stage)

        assert stage.snapshots[stage.judge.charters[2].source].term > unfollowed.term

    told("abc", story, snapshots_every=60)


def test_nor_does_it_take_the_place_of_one_that_cannot_be_read() -> None:
    """Names tell of revisions, and its own is the higher."""

    async def story(stage: Stage) -> None:
        unfollowed = await stop_after_a_final_snapshot_that_nobody_followed(stage, 15)
        later = [f"{CLUSTER}/{manifest_key(s.key)}" for s in stage.snapshots.values() if s.term > unfollowed.term]
        manifests = {key: stage.store.objects[key] for key in later}
        stage.store.objects |= {key: json.dumps(json.loads(manifests[key]) | {"version": 9}).encode() for key in later}

        wipe_all(stage)
        await stage.for_seconds(LONG)

        assert not founded(2)(stage)
        stage.store.objects |= manifests
        await said_after_all_disks_are_lost(stage)

    told("abc", story)


def begin_without_snapshots(stage: Stage, machine: Machine) -> None:
    """Its agent begins anew on a file that says `snapshot.interval: 0`, as no other's does."""
    usual = stage.policy, stage.snapshots_every
    stage.policy, stage.snapshots_every = replace(stage.policy, final_patience=0.0), 0.0
    machine.kill_agent()
    machine.start_agent()
    stage.policy, stage.snapshots_every = usual


def test_a_leader_that_takes_no_snapshots_is_not_left_alone_with_the_final_one() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        last = leader(stage)
        begin_without_snapshots(stage, last)
        await stage.for_seconds(100)

        for follower in followers(stage):  # else the leader may hand over, and be the first to stop
            follower.stop_agent()
        await stage.for_seconds(1)
        last.stop_agent()
        await stage.for_seconds(LONG)
        await stop_all(stage)

        await said_after_all_disks_are_lost(stage)

    told("abc", story)


def test_a_follower_that_takes_no_snapshots_keeps_nobody_else_from_taking_them() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        begin_without_snapshots(stage, followers(stage)[0])
        before = len(stage.judge.stored)

        await stage.until(lambda _: len(stage.judge.stored) > before, 120, "another is stored")

    told("abc", story, snapshots_every=60)


async def warnings(stage: Stage, machines: Iterable[Machine], *, apart: float = 0.0) -> list[str]:
    """They are told to stop, so many seconds `apart`: what is said against each final snapshot that they take."""
    agents = []
    for machine in machines:
        assert machine.agent is not None
        agents.append(machine.agent)
        machine.stop_agent()
        await stage.for_seconds(apart)
    await stage.for_seconds(LONG)
    last = [(agent.seen, agent.decision) for agent in agents]
    return [
        beyond_final(view_of(o), decision.memory)
        for o, decision in last
        if o is not None and decision is not None and isinstance(decision.step, Stop) and decision.step.final
    ]


@pytest.mark.parametrize("when", ["at once", "later", "by a new agent"])
def test_a_survivor_that_is_stopped_before_it_has_frozen_says_what_its_snapshot_may_lack(when: str) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        survivor = followers(stage)[0]
        others = sorted(set(stage.machines) - {survivor.name})
        for name in others:
            stage.take_away(name, gone=False)
        if when == "by a new agent":
            survivor.kill_agent()
        await stage.for_seconds(0 if when == "at once" else 60)

        (said,) = await warnings(stage, [survivor])

        assert f"what only {others[0]} and {others[1]} held is not in it" in said

    told("abc", story, loses=True)


@pytest.mark.parametrize("gone", [True, False], ids=["frozen", "waiting"])
def test_so_does_one_whose_store_is_back_only_for_that_snapshot(*, gone: bool) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        survivor = followers(stage)[0]
        for name in sorted(set(stage.machines) - {survivor.name}):
            stage.take_away(name, gone=gone)
        if gone:
            await stage.until(frozen(survivor), WELL, "frozen", every=INSTANT)
        stage.store.down, before = "503", len(stage.judge.stored)
        await stage.for_seconds(60)
        survivor.supervised = False
        stage.later(20, stage.store.recover)

        (said,) = await warnings(stage, [survivor])

        assert len(stage.judge.stored) > before
        assert "the quorum was lost before" in said

    told("abc", story, loses=True)


def test_so_does_one_whose_etcd_was_off_while_another_was_restarted() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        survivor, other = followers(stage)
        survivor.set_paused(paused=True)
        survivor.kill_etcd()
        other.stop_agent()
        await stage.for_seconds(LONG)
        other.supervise()
        await stage.for_seconds(LONG)
        assert serving(stage)
        for name in sorted(set(stage.machines) - {survivor.name}):
            stage.take_away(name, gone=False)
        await stage.for_seconds(60)

        (said,) = await warnings(stage, [survivor])

        assert "the quorum was lost before" in said

    told("abc", story, loses=True)


@pytest.mark.parametrize("names", ["a", "ab", "abc", "abcde"])
@pytest.mark.parametrize("apart", [0.0, 2.0, 100.0])
@pytest.mark.parametrize("leads", ["first", "last"])
def test_a_stop_in_order_is_no_lost_quorum(names: str, apart: float, leads: str) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        machines = [leader(stage), *followers(stage)]

        said = await warnings(stage, machines if leads == "first" else reversed(machines), apart=apart)

        assert set(said) == {""}

    told(names, story)
