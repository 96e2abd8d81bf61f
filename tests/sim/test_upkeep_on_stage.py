"""Full databases, slow disks, spoilt snapshots and strangers, with everything else that an agent does going on."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.core.model import Presence
from eco.errors import Refused
from eco.etcd.install import Version
from eco.sim.agent import CLUSTER
from eco.sim.script_deeds import RIGHT
from eco.sim.stage import healthy, seeded
from eco.sim.store import StageStore
from eco.sim.strangers import pester
from eco.snapshots.naming import manifest_key
from tests.sim.stories import LONG, WELL, followers, founded, leader, serving, told, wipe

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator

    from eco.sim.machine import Machine
    from eco.sim.stage import Stage


@pytest.mark.parametrize("names", ["a", "abc"])
def test_a_database_that_runs_full_again_and_again_gets_room_each_time(names: str) -> None:
    async def story(stage: Stage) -> None:
        cluster = serving(stage)
        for _ in range(6):
            await stage.for_seconds(30)
            cluster.fill()
            await stage.until(lambda _: bool(cluster.full), 10, "NOSPACE is raised")

            await stage.until(healthy(names), 150 * len(names), "it takes writes again")

    told(names, story)


def test_a_member_is_not_replaced_the_moment_that_its_long_rewrite_ends(monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        one, voters = followers(stage)[0], set(serving(stage).voters())
        stage.add("d").start_agent()
        stage.provider.desired = 3
        await stage.for_seconds(30)
        monkeypatch.setattr("eco.sim.agent.REWRITING", (300, 300))
        monkeypatch.setattr("eco.sim.stage.BOOT", (5, 5))

        one.defragment()
        await stage.until(lambda _: one.process is None, WELL, "it is rewritten")
        await stage.for_seconds(360)

        assert set(serving(stage).voters()) == voters

    told("abc", story)


def test_who_is_to_leave_while_its_database_is_rewritten_starts_no_etcd_on_that() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        (leaves,), stays = followers(stage), leader(stage)
        leaves.defragment()
        await stage.until(lambda _: leaves.process is None, WELL, "it is rewritten")

        leaves.presence, stage.provider.desired = Presence.LEAVING, 1

        await stage.until(healthy(stays.name), WELL, "it is removed")

    told("ab", story)


def test_a_node_without_quorum_promises_no_defragmentation() -> None:
    async def story(stage: Stage) -> None:
        stage.machines["b"].lose_power()
        await stage.for_seconds(30)

        agent = stage.machines["a"].agent
        assert agent is not None
        with pytest.raises(Refused, match="does not serve"):
            agent.loop.ask_to_defragment()

    told("ab", story)


def test_a_leader_with_a_slow_disk_hands_over() -> None:
    async def story(stage: Stage) -> None:
        slow = leader(stage)

        slow.volume.sync = 2.0

        await stage.until(lambda _: leader(stage) is not slow, 60, "another leads")

    told("abc", story)


def test_a_snapshot_that_is_garbled_on_its_way_is_not_stored() -> None:
    async def story(stage: Stage) -> None:
        await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
        stage.machines["a"].garbles = True

        await stage.for_seconds(LONG)

        assert len(stage.snapshots) == 1
        stage.machines["a"].garbles = False
        await stage.until(lambda _: len(stage.snapshots) > 1, WELL, "backed up again")

    told("a", story, snapshots_every=60)


def test_a_snapshot_with_one_wrong_bit_is_not_restored() -> None:
    async def story(stage: Stage) -> None:
        await stage.until(lambda _: len(stage.snapshots) == 2, WELL, "backed up twice")
        older, newer = sorted(stage.snapshots)

        stage.rot(newer)
        wipe(stage.machines["a"])

        await stage.until(founded(2), WELL, "recovered")
        assert stage.judge.charters[2].source == older

    told("a", story, snapshots_every=60, loses=True)


def test_a_stranger_gets_nothing_done_and_costs_little() -> None:
    async def story(stage: Stage) -> None:
        agent = stage.machines["a"].agent
        assert agent is not None
        looks = agent.looks

        for seed in range(6):
            await pester(agent, seeded(seed, "stranger"))

        assert agent.looks - looks > 50, "it was heard"

    told("abc", story)


def test_a_full_cluster_gets_its_new_quota_while_a_member_and_the_store_are_away() -> None:
    async def story(stage: Stage) -> None:
        *left, dead = stage.machines.values()
        quota = {"quota-backend-bytes": "8"}
        await stage.for_seconds(30)
        serving(stage).fill()
        dead.lose_power()
        stage.store.down = "503"

        for machine in left:
            machine.configure(quota)

        def have_it(_: Stage) -> bool:
            return all(m.process and m.process.setup and m.process.setup.parts == quota for m in left)

        await stage.until(have_it, 2 * WELL, "both run with it")

    told("abc", story)


def upgraded(stage: Stage) -> list[str]:
    """Who runs etcd 3.7.1."""
    machines = stage.machines.values()
    return [m.name for m in machines if m.process and m.process.setup and m.process.setup.etcd == "3.7.1"]


def test_an_upgrade_begins_with_a_snapshot_however_young_the_last_one_is_and_ends_with_the_leader() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        before, last, machines = {*stage.snapshots}, leader(stage), stage.machines.values()

        stage.etcd = Version(3, 7, 1)
        for machine in machines:
            machine.configure({})

        await stage.until(lambda _: bool(upgraded(stage)), WELL, "the first runs it")
        assert set() < before < stage.snapshots.keys()
        await stage.until(lambda _: last.name in upgraded(stage), WELL, "who led runs it")
        assert len(upgraded(stage)) == 3

    told("abc", story)


@pytest.mark.parametrize("names", ["a", "abc"])
def test_an_upgrade_awaits_a_snapshot_that_can_be_read_and_no_longer(
    names: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def refused(_: StageStore, key: str) -> AsyncGenerator[bytes]:
        yield b""
        raise Refused(f"{key} is in an archive class")

    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        with monkeypatch.context() as store:
            store.setattr(StageStore, "download", refused)
            stage.etcd = Version(3, 7, 1)
            for machine in stage.machines.values():
                machine.configure({})
            await stage.for_seconds(300)
            stored = len(stage.snapshots)
            await stage.for_seconds(600)
            assert (upgraded(stage), len(stage.snapshots)) == ([], stored)

        await stage.until(lambda _: len(upgraded(stage)) == len(names), 120, "upgraded")

    told(names, story, snapshots_every=86400.0)


def test_an_etcd_that_skips_a_minor_version_is_not_started_after_a_crash_either() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        crashes, major, number = followers(stage)[0], stage.etcd.major, stage.etcd.minor
        stage.etcd = Version(major, number + 2, 0)
        crashes.configure({})
        await stage.for_seconds(30)

        crashes.kill_etcd()
        await stage.for_seconds(LONG)

        agent = leader(stage).agent
        assert crashes.process is None
        assert agent is not None
        assert agent.page is not None
        assert f"go to {major}.{number + 1} first" in "".join(agent.page.alarms)
        stage.etcd = Version(major, number + 1, 0)
        crashes.configure({})
        await stage.until(healthy("abc"), WELL, "the next minor version is started")

    told("abc", story)


def test_a_manifest_that_was_read_wrongly_once_costs_no_snapshot() -> None:
    async def story(stage: Stage) -> None:
        await stage.until(lambda _: len(stage.snapshots) == 2, WELL, "backed up twice")
        newest = max(stage.snapshots)

        stage.store.corrupt.add(f"{CLUSTER}/{manifest_key(newest)}")
        for machine in stage.machines.values():
            wipe(machine)
        await stage.until(lambda _: bool(stage.store.misread), WELL, "it is read wrongly")
        stage.store.corrupt.clear()

        await stage.until(founded(2), WELL, "recovered")
        assert stage.judge.charters[2].source == newest

    told("abc", story, snapshots_every=60, loses=True)


async def reboot_with(stage: Stage, machine: Machine, later: int) -> None:
    """It comes back with an etcd that is so many minor versions after 3.6."""
    machine.lose_power()
    machine.etcd = stage.etcd = Version(3, 6 + later, 0)
    machine.power_on()
    await stage.for_seconds(60)


def test_one_member_does_not_go_two_minor_versions_ahead_of_the_others_in_two_steps() -> None:
    async def story(stage: Stage) -> None:
        ahead = followers(stage)[0]
        await reboot_with(stage, ahead, 1)
        await stage.until(healthy("abc"), WELL, "one step is taken")

        await reboot_with(stage, ahead, 2)

        assert ahead.process is None

    told("abc", story)


def test_a_node_that_has_missed_two_upgrades_joins_anew() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        late, *rest = stage.machines.values()
        late.lose_power()
        for later in (1, 2):
            for machine in rest:
                await reboot_with(stage, machine, later)

        await reboot_with(stage, late, 2)

        await stage.until(healthy("abc"), WELL, "it is a member again")

    told("abc", story)


@pytest.mark.parametrize("which", [0, 1])
def test_who_is_to_be_started_anew_does_not_hand_over_to_a_slow_disk(which: int) -> None:
    """That one would hand it back, before it has led for long enough to give anybody a turn."""

    async def story(stage: Stage) -> None:
        first, slow = leader(stage), followers(stage)[which]
        slow.volume.sync, led = 2.0, serving(stage).leader
        await stage.for_seconds(60)

        first.configure(RIGHT)
        await stage.until(lambda _: serving(stage).leader != led, WELL, "another leads")

        assert leader(stage) is not slow

    told("abc", story)


def test_a_slow_leader_hands_over_while_a_learner_awaits_the_store() -> None:
    async def story(stage: Stage) -> None:
        first = leader(stage)
        stage.store.cut.add(first.name)
        stage.provider.desired += 1
        stage.add("d").start_agent()
        await stage.until(lambda _: len(serving(stage).members) == 4, LONG, "it is a learner")

        first.volume.sync = 1.0

        await stage.until(lambda _: leader(stage) is not first, LONG, "another leads")

    told("abc", story)


def test_a_full_database_that_awaits_the_settings_of_a_follower_says_so() -> None:
    async def story(stage: Stage) -> None:
        first, (other, dead) = leader(stage), followers(stage)
        dead.lose_power()
        other.configure(RIGHT)
        await stage.for_seconds(30)

        serving(stage).fill()
        await stage.for_seconds(WELL)

        assert first.agent is not None
        assert first.agent.page is not None
        assert "until etcd's new settings are in force" in "".join(first.agent.page.alarms)

    told("abc", story)
