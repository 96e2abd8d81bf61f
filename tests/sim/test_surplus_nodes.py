"""A node that is to leave, and without whose doing the others do not get on."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.core.model import Presence
from eco.sim.stage import Stage, healthy
from tests.sim.stories import (
    AVAILABLE,
    BORN,
    INSTANT,
    LONG,
    SEED,
    WELL,
    ask_to_leave,
    followers,
    founded,
    isolate,
    leader,
    mount_late,
    played,
    serving,
    told,
    wipe,
)
from tests.sim.test_restored_stores import restore

if TYPE_CHECKING:
    from eco.sim.machine import Machine


def scale_in(stage: Stage, *machines: Machine) -> None:
    for machine in machines:
        machine.presence = Presence.LEAVING
    stage.provider.desired -= len(machines)


def test_founders_begin_although_the_group_has_shrunk_since_their_charter() -> None:
    stage = Stage(SEED, "abc")

    async def story() -> None:
        surplus = [stage.machines[name] for name in "bc"]
        stage.start()
        await stage.until(founded(1), BORN, "founded", every=INSTANT)
        for machine in surplus:
            machine.lose_power()

        scale_in(stage, *surplus)
        for machine in surplus:
            machine.power_on()

        await stage.until(lambda _: all(machine.process for machine in surplus), WELL, "begun", every=INSTANT)
        assert not any(machine.released for machine in surplus), "its instance would end, with what it acknowledges"
        await stage.until(healthy("a"), WELL, "well")
        await stage.until(lambda _: all(machine.released for machine in surplus), WELL, "released")

    played(stage, story)


def test_an_only_voter_tells_its_new_address_so_that_its_successor_can_come() -> None:
    async def story(stage: Stage) -> None:
        first = stage.machines["a"]
        first.presence = Presence.LEAVING
        first.move("elsewhere")

        stage.add("b").start_agent()

        await stage.until(healthy("b"), WELL, "succeeded")

    told("a", story)


def test_an_only_voter_gives_the_records_back_so_that_its_successor_can_come() -> None:
    async def story(stage: Stage) -> None:
        stage.machines["a"].presence = Presence.LEAVING
        await stage.for_seconds(20)
        restore(stage, {})

        stage.add("b").start_agent()

        await stage.until(healthy("b"), WELL, "succeeded")

    told("a", story)


def test_who_has_lost_its_data_and_kept_its_stamp_tells_that() -> None:
    async def story(stage: Stage) -> None:
        first, surplus = leader(stage), followers(stage)
        for machine in surplus:
            machine.lose_power()
            machine.volume.files = None

        scale_in(stage, *surplus)
        for machine in surplus:
            machine.power_on()

        await stage.until(founded(2), WELL, "founded", every=INSTANT)
        assert not any(machine.released for machine in surplus)
        await stage.until(healthy(first.name), WELL, "recovered")
        await stage.until(lambda _: all(machine.released for machine in surplus), WELL, "released")

    told("abc", story)


def test_who_has_missed_a_recovery_stops_its_etcd() -> None:
    async def story(stage: Stage) -> None:
        behind, *lost = followers(stage)
        isolate(stage, behind.name)
        scale_in(stage, behind)
        stage.store.cut.add(behind.name)
        for machine in lost:
            wipe(machine)
        await stage.until(founded(2), WELL, "recovered")

        stage.network.heal()
        stage.store.cut.clear()

        await stage.until(lambda _: behind.process is None, WELL, "it has stopped")

    told("abcde", story, policy=AVAILABLE)


@pytest.mark.parametrize("trouble", ["", "503"])
def test_a_wiped_voter_that_is_asked_to_leave_stays_as_a_witness(trouble: str) -> None:
    async def story(stage: Stage) -> None:
        leaver, other = followers(stage)
        stage.store.down = trouble
        wipe(leaver)
        wipe(other)
        await stage.for_seconds(3)

        ask_to_leave(leaver)

        await stage.for_seconds(5)
        stage.store.down = ""
        await stage.until(founded(2), WELL, "recovered")
        await stage.until(lambda _: leaver.agent is None, WELL, "it has left")

    told("abc", story)


def test_no_etcd_is_started_on_a_paused_node_so_that_it_can_be_removed() -> None:
    async def story(stage: Stage) -> None:
        first, (paused, other) = leader(stage), followers(stage)
        paused.set_paused(paused=True)
        await stage.for_seconds(5)
        paused.kill_etcd()
        stage.store.down = "503"

        scale_in(stage, paused)

        await stage.for_seconds(LONG)
        assert paused.process is None
        stage.store.down = ""
        await stage.until(healthy(sorted((first.name, other.name))), WELL, "it is removed")

    told("abc", story)


def test_who_has_awaited_the_store_without_its_etcd_also_awaits_its_removal() -> None:
    async def story(stage: Stage) -> None:
        leaver, _ = followers(stage)
        stage.store.down = "503"
        leaver.set_paused(paused=True)
        await stage.for_seconds(5)
        leaver.kill_etcd()
        await stage.for_seconds(20)
        ask_to_leave(leaver)
        await stage.for_seconds(LONG)

        stage.store.down = ""

        await stage.until(lambda _: leaver.agent is None, WELL, "it has ended", every=INSTANT)
        assert len(serving(stage).voters()) == 2

    told("abc", story)


def test_two_that_leave_together_end_no_sooner_than_they_are_removed() -> None:
    async def story(stage: Stage) -> None:
        first, leavers = leader(stage), followers(stage)
        first.set_paused(paused=True)
        await stage.for_seconds(5)

        for machine in leavers:
            ask_to_leave(machine)

        await stage.for_seconds(LONG)
        assert all(machine.process for machine in leavers)
        first.set_paused(paused=False)
        await stage.until(lambda _: not any(machine.agent for machine in leavers), WELL, "they have ended")
        assert len(serving(stage).voters()) == 1

    told("abc", story)


def test_an_only_voter_awaits_who_is_desired_although_another_is_surplus() -> None:
    async def story(stage: Stage) -> None:
        surplus = stage.add("c")
        surplus.presence, stage.provider.desired = Presence.LEAVING, 2
        surplus.start_agent()
        await stage.for_seconds(20)

        ask_to_leave(stage.machines["a"])

        await stage.for_seconds(LONG)
        stage.add("b").start_agent()
        await stage.until(healthy("b"), WELL, "succeeded")

    told("a", story)


def test_an_only_voter_that_says_it_awaits_the_store_does() -> None:
    async def story(stage: Stage) -> None:
        only = stage.machines["a"]
        stage.store.down = "503"
        await stage.for_seconds(20)

        ask_to_leave(only)

        await stage.for_seconds(LONG)
        assert only.process is not None
        stage.store.down = ""
        await stage.until(lambda _: only.agent is None, WELL, "it has ended")

    told("a", story)


def test_who_lacks_its_volume_awaits_no_removal_as_none_would_come() -> None:
    async def story(stage: Stage) -> None:
        leaver, _ = followers(stage)
        mount_late(leaver)
        await stage.for_seconds(20)

        ask_to_leave(leaver)

        await stage.until(lambda _: leaver.agent is None, WELL, "it has ended")

    told("abc", story)


def test_founders_whose_etcd_never_started_make_way_for_those_with_better_flags() -> None:
    stage = Stage(SEED, "abc")

    async def story() -> None:
        founders = list(stage.machines.values())
        for machine in founders:
            machine.flags = {"feature-gates": "x"}
        stage.start()
        await stage.until(lambda _: stage.scene().count("restart this agent") == len(founders), WELL, "given up")

        for machine in founders:
            machine.presence = Presence.LEAVING
        for name in "def":
            stage.add(name).start_agent()

        await stage.until(healthy("def"), WELL, "born")
        await stage.until(lambda _: all(machine.released for machine in founders), WELL, "released")

    played(stage, story)


def test_what_was_set_aside_holds_no_instance_while_a_cluster_serves() -> None:
    async def story(stage: Stage) -> None:
        survivor, lost = leader(stage), followers(stage)
        for machine in lost:
            wipe(machine)
        await stage.until(founded(2), WELL, "recovered")
        await stage.until(healthy("abc"), WELL, "well")
        assert survivor.volume.asides
        survivor.lose_power()
        survivor.volume.files = None

        scale_in(stage, survivor)
        survivor.power_on()

        await stage.until(lambda _: survivor.released, WELL, "released")

    told("abc", story)


def test_a_voter_that_lacks_its_volume_holds_its_instance_while_the_store_looks_empty() -> None:
    async def story(stage: Stage) -> None:
        late, others = leader(stage), followers(stage)
        for machine in others:
            machine.lose_power()
        volume = mount_late(late)
        scale_in(stage, late)
        await stage.until(lambda _: "is taking this node away" in stage.scene(), WELL, "leaving")

        records, stage.store.objects = stage.store.objects, {}
        await stage.for_seconds(LONG)
        assert not late.released

        stage.store.objects = records
        late.remount(volume)
        for machine in others:
            machine.power_on()
        await stage.until(lambda _: late.released, WELL, "released")

    told("abc", story)


def test_a_voter_that_begins_without_volume_and_records_holds_its_instance_beside_a_peer_with_data() -> None:
    """Who holds data does not say what it has seen in the store: its generation tells."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        late, (off, _) = leader(stage), followers(stage)
        off.lose_power()
        records, stage.store.objects = stage.store.objects, {}
        volume = mount_late(late)
        scale_in(stage, late)

        await stage.for_seconds(LONG)
        assert not late.released

        stage.store.objects = records
        late.remount(volume)
        off.power_on()
        await stage.until(lambda _: late.released, WELL, "released")

    told("abc", story)


@pytest.mark.parametrize("lacks", ["its disk", "the store"])
def test_a_broken_machine_holds_its_instance_until_the_others_serve_without_it_and_no_longer(lacks: str) -> None:
    """It cannot tell which member it was, or whether the records name it."""

    async def story(stage: Stage) -> None:
        first, (broken, _) = leader(stage), followers(stage)
        first.set_paused(paused=True)
        if lacks == "its disk":
            broken.volume.trouble = "Input/output error"
            broken.kill_etcd()
        else:
            stage.store.cut.add(broken.name)
            wipe(broken)

        scale_in(stage, broken)

        await stage.for_seconds(60)
        assert not broken.released, "it is a voter, and may be needed"
        first.set_paused(paused=False)
        await stage.until(lambda _: broken.released, LONG, "released")

    told("abc", story)
