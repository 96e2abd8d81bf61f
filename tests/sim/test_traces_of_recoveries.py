"""The traces of docs/design.md, section 13, on the stage: who may found the next generation, when, and from what."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.core.claims import RELAPSE, RELAPSES
from eco.core.model import Exit, Order, Pledge, Presence
from eco.errors import Unavailable
from eco.orders.wishes import Wish, request
from eco.sim.stage import Stage, healthy
from eco.snapshots import Archive
from eco.status.asked import order_of
from tests.sim.stories import (
    INSTANT,
    LONG,
    WELL,
    destroy,
    followers,
    founded,
    frozen,
    generations,
    holds,
    isolate,
    leader,
    leave_only,
    mount_late,
    next_beat,
    order,
    serving,
    told,
    wipe,
)
from tests.sim.test_restored_stores import looked, recover, restore

if TYPE_CHECKING:
    from eco.core.model import ArchiveView
    from eco.sim.machine import Machine


# ---------------------------------------------------------------- who may be out there


@pytest.mark.parametrize("after", [5.0, 25.0, 45.0])
@pytest.mark.parametrize("restarted", [True, False])
def test_who_is_behind_a_partition_is_not_lost_for_being_taken_off_a_nodes_list(
    *, restarted: bool, after: float
) -> None:
    """A person shortens the list of a node that is cut off, or is about to be. The others serve on, and all reach the
    store."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(after)
        alone = followers(stage)[0]
        if restarted:
            isolate(stage, alone.name)
            await stage.for_seconds(LONG)
        stage.provider.written[alone.name] = alone.name
        await stage.for_seconds(15)
        isolate(stage, alone.name)
        if restarted:
            alone.kill_agent()
        await stage.for_seconds(LONG)
        stage.provider.written.clear()
        stage.network.heal()
        await stage.until(healthy("abc"), WELL, "undisturbed")

    assert generations(told("abc", story)) == [1]


@pytest.mark.parametrize("late", [5.0, 57.0])
@pytest.mark.parametrize("word", ["an order", "a list"])
@pytest.mark.parametrize("silence", ["is dead", "lacks the store"])
def test_a_persons_word_does_not_count_although_the_leaders_agent_cannot_beat(
    silence: str, word: str, late: float
) -> None:
    """a is behind a partition, and the others serve on; the agent that counts for all is silent from some moment on."""

    async def story(stage: Stage) -> None:
        alone, leads = followers(stage)[0], leader(stage)
        isolate(stage, alone.name)
        await stage.for_seconds(late)
        if word == "a list":
            stage.provider.written[alone.name] = alone.name
        else:
            await order(stage, 2, *(set(stage.machines) - {alone.name}))
        if silence == "is dead":
            leads.supervised = False
            leads.kill_agent()
        else:
            stage.store.cut.add(leads.name)
        await stage.for_seconds(2 * LONG)
        stage.provider.written.clear()
        stage.network.heal()
        stage.store.heal()
        leads.supervise()
        await stage.until(healthy("abc"), WELL, "undisturbed")

    assert generations(told("abc", story)) == [1]


def test_an_empty_cluster_in_the_place_of_a_lost_one_says_that_everything_is_lost() -> None:
    async def story(stage: Stage) -> None:
        for machine in stage.machines.values():
            wipe(machine)
        await stage.for_seconds(60)
        stage.judge.obeying = True  # revisions begin anew
        agent = stage.machines["a"].agent
        assert agent is not None
        await agent.world.registry.order(Order(2, 0, stage.draw(), "a person", "", accept_data_loss=True))
        await stage.until(healthy("abc"), WELL, "begun anew")

    first, second = told("abc", story, snapshots_every=0, loses=True).judge.charters.values()

    assert first.loss is None
    assert second.loss is not None
    assert second.loss.says.startswith("everything that generation 1 held is lost")


async def lose_everything(stage: Stage, *, after: float, but: str = "") -> None:
    """Every disk and snapshot is lost, and `after` so many seconds the store's content; a person accepts that."""
    await stage.for_seconds(20)
    for key in stage.snapshots:
        stage.rot(key)
    for machine in stage.machines.values():
        wipe(machine)
    await stage.for_seconds(after)
    restore(stage, {}, but=but)
    await stage.for_seconds(60)
    assert not stage.judge.charters
    stage.judge.obeying = True  # revisions begin anew
    agent = stage.machines["a"].agent
    assert agent is not None
    asked = request(await looked(stage, "a"), Wish(accept_data_loss=True))
    await agent.world.registry.order(order_of(asked, "a", agent.world.wall()))


@pytest.mark.parametrize("snapshots", [False, True])
def test_so_does_an_empty_cluster_where_the_store_has_lost_the_charters(*, snapshots: bool) -> None:
    """Corrupt snapshots tell of the earlier one, or the agents alone remember it."""

    async def story(stage: Stage) -> None:
        await lose_everything(stage, after=0 if snapshots else 20, but="/snapshots/" * snapshots)
        await stage.until(healthy("abc"), WELL, "begun anew")

    (charter,) = told("abc", story, snapshots_every=1800 * snapshots, loses=True).judge.charters.values()

    assert charter.loss is not None
    assert charter.loss.says.startswith("everything that the earlier cluster held is lost")


def test_a_sign_of_life_without_charters_and_disks_is_awaited_with_a_way_out() -> None:
    """No order gets past it, as the next generations would take the rosters of the earlier ones for their own."""

    def delete(stage: Stage, *parts: str) -> None:
        restore(stage, {key: data for key, data in stage.store.objects.items() if not any(p in key for p in parts)})

    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        for machine in stage.machines.values():
            wipe(machine)
        delete(stage, "/charters/")
        await stage.for_seconds(60)
        agent = stage.machines["a"].agent
        assert agent is not None
        asked = request(await looked(stage, "a"), Wish(accept_data_loss=True))
        await agent.world.registry.order(order_of(asked, "a", agent.world.wall()))
        await stage.for_seconds(LONG)

        assert not stage.judge.charters
        assert agent.decision is not None
        assert "move alive.json and rosters/ out of the store" in agent.decision.because

        delete(stage, "/alive.json", "/rosters/")
        await stage.until(healthy("abc"), WELL, "restored")

    assert generations(told("abc", story, loses=True)) == [2]


def test_that_way_out_is_not_for_disks_that_are_only_not_mounted() -> None:
    """Without a charter they pass for wiped, and no etcd runs: the sign of life is all that keeps their writes."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        right = {name: mount_late(machine) for name, machine in stage.machines.items()}
        restore(stage, {key: data for key, data in stage.store.objects.items() if "/charters/" not in key})
        await stage.for_seconds(30)

        agent = stage.machines["a"].agent
        assert agent is not None
        assert agent.decision is not None
        mount, _, move = agent.decision.because.partition("move alive.json")
        assert move
        assert "mount its disks" in mount
        assert "every disk is lost for good" in mount

        for name, volume in right.items():
            stage.machines[name].mount(volume)
        await stage.until(healthy("abc"), WELL, "well")

    assert generations(told("abc", story)) == [1]


def test_a_survivor_whose_stamp_is_deleted_under_its_first_etcd_is_gone_on_from() -> None:
    """Its log was never read, as there was none before that etcd: only etcd tells whose data it is."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        await leave_only(stage, "b")
        await stage.for_seconds(5)
        stage.machines["b"].volume.stamp = None
        await stage.until(founded(2), WELL, "recovered")
        await stage.until(lambda stage: any(c.leads() is not None for c in stage.clusters.values()), WELL, "serving")

    assert generations(told("abc", story)) == [1, 2]


def test_what_was_made_ready_before_the_store_was_lost_is_awaited_with_a_way_out() -> None:
    """It may be the only copy of a generation that was founded: no order gives it up."""

    async def story(stage: Stage) -> None:
        await lose_everything(stage, after=20)
        for name in "bc":
            await stage.for_seconds(20)
            agent = stage.machines["a"].agent
            assert agent is not None
            assert agent.decision is not None
            assert agent.decision.because.startswith(f"{name} holds what it has made ready for number 2")
            assert agent.decision.because.endswith("stop eco there and move the data directory away")
            wipe(stage.machines[name])
        await stage.until(healthy("abc"), WELL, "begun anew")

    told("abc", story, loses=True)


def test_the_loss_of_a_recovery_is_not_hidden_by_that_of_the_next() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        for machine in stage.machines.values():
            wipe(machine)
        await stage.until(founded(2), WELL, "founded")
        await stage.until(healthy("abc"), WELL, "well")
        await leave_only(stage, "a")
        await stage.until(founded(3), WELL, "founded again")
        await stage.for_seconds(30)

        agent, (_, first, second) = stage.machines["a"].agent, (c.loss for c in stage.judge.charters.values())
        assert agent is not None
        assert agent.page is not None
        assert (shown := agent.page.lost) is not None
        assert first is not None
        assert second is not None
        assert (shown.revision, shown.seconds) == (first.revision, first.seconds)
        assert shown.says.startswith(f"by generation 2: {first.says}; by generation 3")
        assert f"after revision {second.revision - second.unsure}" in shown.says

    told("abc", story, loses=True)


@pytest.mark.parametrize("late", [5.0, 45.0])
def test_an_accepted_loss_founds_no_empty_cluster_beside_one_that_serves(late: float) -> None:
    """The wiped node is behind a partition, its list names nobody else, and there are no snapshots."""

    async def story(stage: Stage) -> None:
        alone = followers(stage)[0]
        isolate(stage, alone.name)
        wipe(alone)
        stage.provider.written[alone.name] = alone.name
        await stage.for_seconds(late)
        assert alone.agent is not None
        said = Order(2, 0, stage.draw(), "a person", "", accept_data_loss=True)
        await alone.agent.world.registry.order(said)
        await stage.for_seconds(LONG)
        stage.provider.written.clear()
        stage.network.heal()
        await stage.until(healthy("abc"), WELL, "undisturbed")

    assert generations(told("abc", story, snapshots_every=0)) == [1]


def test_a_machine_that_was_off_for_months_does_not_found_over_its_successors_trace01() -> None:
    """Of the voters in its old stamp everybody else is gone; those of today it cannot reach."""

    async def story(stage: Stage) -> None:
        old = stage.machines["c"]
        old.lose_power()
        for gone, voters in (("", "abd"), ("a", "bde"), ("b", "def")):
            destroy(stage, gone)
            stage.add(voters[-1]).start_agent()
            await stage.until(healthy(voters), WELL, "replaced")
        isolate(stage, "c")
        stage.store.cut |= {*"def"}
        old.power_on()
        await stage.for_seconds(LONG)
        stage.network.heal()
        stage.store.heal()
        await stage.until(healthy("def"), WELL, "undisturbed")

    assert list(told("abc", story).judge.charters) == [1]


def test_volumes_that_mount_late_are_no_lost_disks_trace04() -> None:
    """All reboot, and two find an empty directory where their data will be."""

    async def story(stage: Stage) -> None:
        late = [stage.machines[name] for name in "bc"]
        right = [mount_late(machine) for machine in late]
        stage.machines["a"].lose_power()
        stage.machines["a"].power_on()
        await stage.for_seconds(LONG)
        for machine, volume in zip(late, right, strict=True):
            machine.mount(volume)
        await stage.until(healthy("abc"), WELL, "serving again")

    assert generations(told("abc", story)) == [1]


def test_a_voter_set_that_was_planned_and_never_came_does_not_keep_the_survivors_from_recovering_trace07() -> None:
    """c is destroyed just before d becomes a voter: {b,c} is broken for good, {b,c,d} would not be."""

    async def story(stage: Stage) -> None:
        stage.provider.desired = 3
        stage.add("d").start_agent()
        await stage.until(planned, WELL, "about to promote", every=INSTANT)
        assert len(serving(stage).voters()) == 2
        destroy(stage, "c")
        await stage.until(healthy("bd"), WELL, "recovered")

    def planned(stage: Stage) -> bool:
        return any(len(roster.voters) == 3 for roster in stage.judge.rosters.get(1, []))

    assert generations(told("bc", story)) == [1, 2]


def test_a_pledge_for_a_burnt_number_does_not_count_for_the_next_trace09() -> None:
    """Two have not heard that number 2 was burnt: they will, and then they may start their etcds again."""

    async def story(stage: Stage) -> None:
        stage.network.parts = {"a": 1, "b": 2, "c": 3}
        await order(stage, 2)
        for machine in stage.machines.values():
            await stage.until(frozen(machine), WELL, "frozen")
        best = max(stage.machines.values(), key=lambda machine: (end(machine), -ord(machine.name)))
        stage.store.cut |= {*"abc"} - {best.name}
        assert best.agent is not None
        await best.agent.world.registry.burn(2, evidence="the order was withdrawn", nonce=stage.draw())
        await order(stage, 3)
        stage.network.heal()
        await stage.for_seconds(LONG)
        assert generations(stage) == [1]
        stage.store.heal()
        await stage.until(healthy("abc"), WELL, "recovered by all of them")

    def end(machine: Machine) -> tuple[int, int]:
        files = machine.volume.files
        assert files is not None
        assert files.log is not None
        return files.log.rank

    told("abc", story)


def test_a_frozen_node_lets_go_when_what_was_lost_comes_back_trace19() -> None:
    """c is destroyed, and of b the provider said so by mistake."""

    async def story(stage: Stage) -> None:
        returning, frozen_one = stage.machines["b"], stage.machines["a"]
        returning.lose_power()
        returning.presence = Presence.GONE
        destroy(stage, "c")
        await stage.until(frozen(frozen_one), WELL, "frozen", every=INSTANT)
        returning.presence = Presence.PRESENT
        returning.power_on()
        await stage.until(healthy("ab"), WELL, "serving again")

    assert generations(told("abc", story)) == [1]


def test_an_order_does_not_outlive_its_number_nor_mean_the_next_data_of_its_node_trace23() -> None:
    """`--lost d` was said before d came back and founded generation 2; then d is cut off again."""

    async def story(stage: Stage) -> None:
        isolate(stage, "a")
        await stage.for_seconds(20)
        destroy(stage, "c")
        stage.machines["d"].lose_power()
        stage.network.heal()
        await order(stage, 2, "d")
        await stage.for_seconds(20)
        stage.machines["d"].power_on()
        await stage.until(lambda stage: founded(2)(stage) and serves(stage, "d"), WELL, "founded by d", every=INSTANT)
        isolate(stage, "d")
        stage.store.cut.add("d")
        await stage.for_seconds(2 * LONG)
        stage.network.heal()
        stage.store.heal()
        await stage.until(healthy("ad"), WELL, "one cluster")

    def serves(stage: Stage, name: str) -> bool:
        machine = stage.machines[name]
        return machine.process is not None and machine.process.served

    assert generations(told("acd", story)) == [1, 2]


@pytest.mark.parametrize("lost", ["a", ""])
@pytest.mark.parametrize("after", [5, 60])
def test_an_order_goes_on_with_a_majority_and_awaits_nobody_else(lost: str, after: float) -> None:
    """Of three that were off, one boots, a person asks for a recovery, and then a boots, too. b stays off."""

    async def story(stage: Stage) -> None:
        for machine in stage.machines.values():
            machine.lose_power()
        stage.machines["c"].power_on()
        await stage.for_seconds(60)
        await order(stage, 2, *lost)
        await stage.for_seconds(after)
        stage.machines["a"].power_on()
        await stage.until(healthy("ac"), WELL, "both serve")
        stage.machines["b"].power_on()
        await stage.until(healthy("abc"), WELL, "all serve")

    told("abc", story)


def test_survivors_that_have_moved_recover_although_the_others_are_lost() -> None:
    """Two of five are wiped: a majority is left, whose members look for each other where nobody is any more."""

    async def story(stage: Stage) -> None:
        for machine in stage.machines.values():
            machine.lose_power()
        for name in "ad":
            stage.machines[name].volume.wipe()
        for name, machine in stage.machines.items():
            machine.move(f"{name}.moved")
        await stage.until(healthy("abcde"), WELL, "recovered")

    assert generations(told("abcde", story)) == [1, 2]


def test_a_move_that_is_on_no_record_is_no_reason_to_freeze_for_agents_that_begin_while_no_etcd_answers() -> None:
    """The database of an etcd that runs is not read, and the charter has b where it was."""

    async def story(stage: Stage) -> None:
        stage.store.down = "503"
        stage.machines["b"].move("b.moved")
        await stage.for_seconds(60)
        etcds = [machine.process for machine in stage.machines.values()]
        assert all(etcd is not None and serving(stage).at_home(etcd) for etcd in etcds)

        stage.network.delay = (1.0, 1.2)
        for machine in stage.machines.values():
            machine.kill_agent()
            machine.start_agent()
        await stage.for_seconds(5)
        stage.store.recover()
        await stage.for_seconds(LONG)

        assert all(m.process is etcd for m, etcd in zip(stage.machines.values(), etcds, strict=True)), stage.scene()
        stage.network.hasten()
        await stage.until(healthy("ab"), WELL, "both serve")

    assert generations(told("ab", story)) == [1]


@pytest.mark.parametrize("noted", [True, False])
def test_who_is_back_where_the_records_have_it_and_etcd_does_not_is_out_of_reach_for_a_new_agent(
    *, noted: bool
) -> None:
    """Both have moved without a record, and come back. A stamp that has missed the move learns of it from the data."""

    async def story(stage: Stage) -> None:
        stage.store.down = "503"
        homes = {name: (machine.address, machine.volume.stamp) for name, machine in stage.machines.items()}
        for name, machine in stage.machines.items():
            machine.move(f"{name}.moved")
            await stage.for_seconds(60)

        stage.network.delay = (1.0, 1.2)
        for name, machine in stage.machines.items():
            address, stamp = homes[name]
            machine.move(address)
            machine.volume.stamp = machine.volume.stamp if noted else stamp
        await stage.until(lambda _: all(m.process for m in stage.machines.values()), WELL, "started", every=INSTANT)
        for machine in stage.machines.values():
            machine.kill_agent()
        stage.store.recover()
        await stage.until(lambda _: all(frozen(m)(stage) for m in stage.machines.values()), LONG, "frozen")

        stage.network.hasten()
        await stage.until(healthy("ab"), WELL, "recovered")

    assert generations(told("ab", story)) == [1, 2]


def test_who_has_missed_that_another_is_at_home_again_does_not_stay_frozen_for_it() -> None:
    """b has told etcd its new address, and a froze before it had applied that: b sees no reason to freeze."""

    async def story(stage: Stage) -> None:
        a, b = stage.machines.values()
        stage.store.cut.add("b")  # no roster tells of it
        files = a.volume.files
        assert files is not None
        before = {i: member.peer_urls for i, member in serving(stage).members.items()}
        b.move("b.moved")
        await stage.until(lambda _: (b.peer_url,) in files.voters.values(), WELL, "it is told")
        await stage.for_seconds(5)  # b has applied it, too
        a.lose_power()
        stamp = a.volume.stamp
        assert stamp is not None
        files.voters, a.volume.stamp = before, replace(stamp, pledge=Pledge(2))

        stage.store.admit("b")
        a.power_on()
        await stage.until(healthy("ab"), WELL, "both serve")

    assert generations(told("ab", story)) == [1]


@pytest.mark.parametrize("word", [True, False])
def test_two_of_three_that_have_moved_name_whom_they_need_and_go_on_with_it_or_with_a_word(*, word: bool) -> None:
    async def story(stage: Stage) -> None:
        for machine in stage.machines.values():
            machine.lose_power()
        for name in "ab":
            stage.machines[name].move(f"{name}.moved")
            stage.machines[name].power_on()
        await stage.until(lambda _: "a and b changed address" in stage.scene(), WELL, "it is told")
        assert "have c back, or go on without it: eco recover --yes" in stage.scene()
        if word:
            await order(stage, 2)
        else:
            stage.machines["c"].power_on()
        await stage.until(healthy("ab" if word else "abc"), WELL, "recovered")

    assert generations(told("abc", story)) == ([1, 2] if word else [1])


# ---------------------------------------------------------------- what holds the most


def test_the_log_of_a_learner_counts_trace05() -> None:
    """b lags behind; who acknowledged the last writes is wiped and destroyed, and the learner d has them."""

    async def story(stage: Stage) -> None:
        stage.provider.desired = 4
        learner = stage.add("d")
        learner.start_agent()
        await stage.until(lambda _: learner.process is not None, WELL, "joining", every=INSTANT)
        stage.store.down = "503 Service Unavailable"  # it is not promoted
        lagging = followers(stage)[0]
        isolate(stage, lagging.name)
        await stage.for_seconds(20)
        cluster = serving(stage)
        await stage.until(lambda _: holds(learner, cluster.committed), WELL, "caught up", every=INSTANT)
        first, second = (m for name, m in stage.machines.items() if name not in {"d", lagging.name})
        wipe(first)
        destroy(stage, [second.name])
        stage.network.heal()
        stage.store.recover()
        await stage.until(healthy({*"abcd"} - {second.name}), WELL, "recovered")

    told("abc", story)


def test_data_that_was_set_aside_counts_trace05() -> None:
    """b's data does not start, and was set aside for a new beginning as a learner; then a and c are destroyed."""

    async def story(stage: Stage) -> None:
        damaged = followers(stage)[0]
        assert damaged.volume.files is not None
        damaged.lose_power()
        damaged.volume.files.unstartable = True
        damaged.power_on()
        await stage.until(lambda _: bool(damaged.volume.asides), WELL, "set aside", every=INSTANT)
        destroy(stage, [name for name in "abc" if name != damaged.name])
        await stage.until(healthy(damaged.name), WELL, "recovered")

    assert generations(told("abc", story, loses=True)) == [1, 2]


def test_data_that_has_lost_its_stamp_still_counts_once_it_is_set_aside() -> None:
    """It was off during a recovery, and the generation that it joins is lost before its first snapshot."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        late = stage.machines["c"]
        late.lose_power()
        late.volume.stamp, stage.store.upload = None, WELL
        destroy(stage, "b")
        await stage.for_seconds(30)
        await order(stage, 2, "c")
        await stage.until(founded(2), WELL, "founded")
        late.power_on()
        await stage.until(lambda _: bool(late.volume.asides), WELL, "set aside", every=INSTANT)

        destroy(stage, "a")
        await stage.until(founded(3), WELL, "recovered")

        assert stage.judge.charters[3].source in late.volume.asides

    told("abc", story, loses=True)


@pytest.mark.parametrize("mended", [True, False])
def test_data_that_was_set_aside_and_cannot_be_read_is_awaited(*, mended: bool) -> None:
    """It was set aside to join a generation that is lost before its first snapshot: an older snapshot is left."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        await leave_only(stage, "de")
        await stage.until(founded(2), WELL, "founded", every=INSTANT)
        founder = stage.machines[stage.judge.charters[2].by]
        (joining,) = {*stage.machines.values()} - {founder}
        stage.store.upload = WELL
        await stage.until(lambda _: bool(joining.volume.asides), WELL, "set aside", every=INSTANT)
        ((place, aside),) = joining.volume.asides.items()
        aside.trouble = "Input/output error"
        destroy(stage, founder.name)
        await stage.for_seconds(2 * LONG)
        assert generations(stage) == [1, 2]
        assert f"awaiting eco/old/{place} of {joining.name}" in stage.scene()

        if mended:
            aside.trouble = ""
        else:
            joining.volume.asides.clear()

        await stage.until(founded(3), WELL, "founded")
        assert (stage.judge.charters[3].source == place) is mended

    told("abcde", story, loses=True)


def test_where_a_generation_died_at_birth_the_voters_before_it_are_awaited_trace06() -> None:
    """Who founded generation 2 is destroyed before it served; the other survivor is off; a newcomer has a snapshot."""

    async def story(stage: Stage) -> None:
        await stage.until(lambda stage: len(stage.snapshots) > 1, WELL, "backed up")
        await stage.for_seconds(20)
        await leave_only(stage, "cd")
        await stage.until(founded(2), WELL, "founded", every=INSTANT)
        founder = stage.judge.charters[2].by
        (other,) = (machine for name, machine in stage.machines.items() if name != founder)
        destroy(stage, founder)
        other.lose_power()
        stage.add("n").start_agent()
        await stage.for_seconds(2 * LONG)
        other.power_on()
        await stage.until(healthy({"n", other.name}), WELL, "recovered from the one that was off")

    told("cdxyz", story, snapshots_every=60)


def knows_that_it_is_paused(machine: Machine) -> bool:
    return machine.agent is not None and machine.agent.loop.intent.paused


def test_a_log_that_was_read_before_its_node_froze_does_not_count_trace10() -> None:
    """a lags behind, and d, which has the last writes, is paused for maintenance: it pledges nothing."""

    async def story(stage: Stage) -> None:
        isolate(stage, "a")
        await stage.for_seconds(20)
        paused, cluster = stage.machines["d"], serving(stage)
        paused.set_paused(paused=True)
        await stage.until(lambda _: knows_that_it_is_paused(paused), WELL, "paused", every=INSTANT)
        await stage.until(lambda _: holds(paused, cluster.committed), WELL, "in step", every=INSTANT)
        paused.kill_etcd()
        destroy(stage, "bce")
        stage.network.heal()
        await stage.for_seconds(LONG)
        assert generations(stage) == [1]
        paused.set_paused(paused=False)
        await stage.until(healthy("ad"), WELL, "recovered from d")

    told("abcde", story)


async def behind(stage: Stage) -> Machine:
    """A follower at a moment at which its log alone holds an acknowledged write."""
    follower, cluster = followers(stage)[0], serving(stage)

    def is_behind(_: Stage) -> bool:
        files = follower.volume.files
        applied = files.applied if files is not None else None
        acknowledged = cluster.committed
        return applied is not None and applied.revision < acknowledged.revision and holds(follower, acknowledged)

    await stage.until(is_behind, WELL, "an entry behind", every=INSTANT)
    return follower


def test_a_write_whose_commit_the_survivor_has_not_heard_of_is_kept_trace11() -> None:
    """It is in b's log, and in nothing that b has applied."""

    async def story(stage: Stage) -> None:
        survivor = await behind(stage)
        destroy(stage, {*"abc"} - {survivor.name})
        await stage.until(healthy(survivor.name), WELL, "recovered")

    told("abc", story)


@pytest.mark.parametrize("frozen_first", [False, True])
def test_what_the_last_survivors_log_alone_holds_outlives_its_disk_when_it_is_stopped(*, frozen_first: bool) -> None:
    """By its last snapshot, whether it had begun to recover or not."""

    async def story(stage: Stage) -> None:
        survivor = await behind(stage)
        for machine in stage.machines.values():
            if machine is not survivor:
                wipe(machine)
        if frozen_first:
            await stage.until(frozen(survivor), WELL, "frozen")
        survivor.stop_agent()
        await stage.until(lambda _: survivor.agent is None, LONG, "stopped in order")
        survivor.supervised = True
        wipe(survivor)
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)


def test_a_last_survivor_that_reboots_needs_no_answer_of_its_etcd_trace12() -> None:
    """Without a quorum it gives none, for ever."""

    async def story(stage: Stage) -> None:
        await leave_only(stage, "a")
        stage.machines["a"].lose_power()
        stage.machines["a"].power_on()
        await stage.until(healthy("a"), WELL, "recovered")

    told("abc", story)


def test_a_member_whose_log_was_deleted_does_not_vote_with_an_empty_one_trace13() -> None:
    """b lags behind, c lost its `member/` and kept its stamp: together they would be a quorum that forgets."""

    async def story(stage: Stage) -> None:
        lagging, emptied = followers(stage)
        first = leader(stage)
        isolate(stage, lagging.name)
        await stage.for_seconds(20)
        for machine in stage.machines.values():
            machine.lose_power()
        emptied.volume.files = None
        stage.network.heal()
        lagging.power_on()
        emptied.power_on()
        await stage.for_seconds(60)
        first.power_on()
        await stage.until(healthy("abc"), WELL, "whole again")

    told("abc", story)


# ---------------------------------------------------------------- what is made ready, and founded


def test_a_founding_whose_create_got_no_answer_is_known_for_ones_own_trace16() -> None:
    """Every create happens, and its answer is lost."""

    async def story(stage: Stage) -> None:
        stage.store.mute = True
        await leave_only(stage, "a")
        await stage.until(healthy("a"), WELL, "recovered")

    assert generations(told("abc", story)) == [1, 2]


def test_a_generation_that_lies_beside_an_empty_disk_is_not_lost_trace20() -> None:
    """All disks were wiped; who founded generation 2 from the snapshot cannot begin to put it in its place. Then
    comes a, whose turn it would be to found the next one."""

    def refuse(label: str) -> None:
        if label == "swap.begin":
            raise Unavailable("the disk does not take the stamp")

    async def story(stage: Stage) -> None:
        await stage.until(lambda stage: bool(stage.snapshots), WELL, "backed up")
        for machine in stage.machines.values():
            wipe(machine)
        founder = stage.machines["b"]
        founder.ambush = refuse
        await stage.until(founded(2), WELL, "founded", every=INSTANT)
        stage.provider.desired += 1
        stage.add("a").start_agent()
        await stage.for_seconds(LONG)
        assert generations(stage) == [1, 2]
        assert founder.volume.files is None
        founder.ambush = None
        await stage.until(healthy("abcd"), WELL, "restored")

    assert generations(told("bcd", story, snapshots_every=60, loses=True)) == [1, 2]


def test_what_was_made_ready_for_a_burnt_number_is_not_founded_for_the_next_trace21() -> None:
    """Since number 2 was burnt the first generation has served: the copy lacks what it acknowledged."""

    async def story(stage: Stage) -> None:
        survivor, returning = stage.machines["a"], stage.machines["b"]
        returning.lose_power()
        returning.presence = Presence.GONE
        destroy(stage, "c")
        await stage.until(lambda _: 2 in survivor.volume.sides, WELL, "restoring", every=INSTANT)
        stage.store.cut.add("a")
        await stage.until(lambda _: survivor.volume.sides[2].restored is not None, WELL, "ready")
        returning.presence = Presence.PRESENT
        returning.power_on()
        await stage.for_seconds(5)
        stage.store.heal()
        await stage.until(healthy("ab"), WELL, "serving again")
        await stage.for_seconds(60)
        destroy(stage, "b")
        await stage.until(healthy("a"), WELL, "recovered")

    assert generations(told("abc", story)) == [1, 3]


@pytest.mark.parametrize("moment", ["aside.stamp", "start.stamp"])
def test_who_had_set_its_data_aside_for_a_generation_that_died_does_not_wait_for_itself(moment: str) -> None:
    """The other survivor founds generation 2, and is destroyed before that has a snapshot; this one joins just then."""

    async def story(stage: Stage) -> None:
        await leave_only(stage, "de")
        await stage.until(founded(2), WELL, "founded", every=INSTANT)
        founder = stage.judge.charters[2].by
        (joining,) = (machine for name, machine in stage.machines.items() if name != founder)

        def ambush(label: str) -> None:
            if label.startswith(moment):
                joining.ambush = None
                joining.lose_power()

        joining.ambush = ambush
        await stage.until(lambda _: joining.agent is None, WELL, "on its way", every=INSTANT)
        destroy(stage, founder)
        joining.power_on()
        await stage.until(healthy(joining.name), WELL, "recovered from what it had set aside")

    assert generations(told("abcde", story, snapshots_every=0, loses=True)) == [1, 2, 3]


@pytest.mark.parametrize("names", ["a", "abc"])
def test_a_database_that_has_killed_a_generation_is_tried_out_before_the_next(names: str) -> None:
    """The survivor's log goes on from a snapshot then, and nothing is lost."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        await leave_only(stage, "a")
        survivor = stage.machines["a"]
        survivor.lose_power()
        assert survivor.volume.files is not None
        survivor.volume.files.garbled = True

        survivor.power_on()
        await stage.for_seconds(LONG)

        assert len(generations(stage)) <= 3
        await stage.until(healthy("a"), WELL, "recovered")

    told(names, story)


@pytest.mark.parametrize(("names", "life"), [("a", 0.2), ("abc", 0.2), ("abc", 20.0)])
def test_a_founder_that_ruins_every_generation_founds_a_few_and_then_says_so(names: str, life: float) -> None:
    """Its disk or its memory is bad, and no trial shows it. Once that is mended, a person need not wait."""

    async def ruin(stage: Stage, founder: Machine) -> None:
        await stage.until(lambda _: founder.process is not None and founder.process.up, WELL, "started", every=INSTANT)
        await stage.for_seconds(life)
        assert founder.volume.files is not None
        founder.volume.files.unstartable = True
        founder.kill_etcd(Exit.DAMAGED, "walpb: crc mismatch")

    async def story(stage: Stage) -> None:
        await leave_only(stage, "a")
        founder = stage.machines["a"]
        while len(generations(stage)) < RELAPSES:
            await ruin(stage, founder)
            await stage.until(founded(generations(stage)[-1] + 1), WELL, "founded again")
        await ruin(stage, founder)

        await stage.for_seconds(RELAPSE / 2)
        assert len(generations(stage)) == RELAPSES
        assert founder.agent is not None
        assert founder.agent.loop.decision is not None
        assert "see to the disk and the memory of a" in founder.agent.loop.decision.because
        await stage.until(founded(RELAPSES + 1), RELAPSE / 2, "it goes on by itself")

        while len(generations(stage)) < 2 * RELAPSES:
            await ruin(stage, founder)
            await stage.until(founded(generations(stage)[-1] + 1), RELAPSE / 2, "founded again")
        await ruin(stage, founder)
        await stage.for_seconds(60)
        assert len(generations(stage)) == 2 * RELAPSES
        await order(stage, 2 * RELAPSES + 1)
        await stage.until(healthy("a"), 60, "recovered")

    told(names, story)


def test_a_log_is_not_given_up_while_the_snapshots_that_it_could_go_on_from_are_not_known(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Of two voters one proves that nothing is lost, so that the claim awaits no manifest that cannot be read."""
    plain = Archive.look

    async def look(archive: Archive) -> ArchiveView:
        return replace(await plain(archive), unread={f"snapshots/00000001/{'f' * 16}-x.json": "it is denied"})

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        survivor, other = stage.machines.values()
        assert survivor.volume.files is not None
        survivor.volume.files.rotten = survivor.volume.files.baseless = True
        with monkeypatch.context() as denied:
            denied.setattr(Archive, "look", look)
            wipe(other)
            await stage.for_seconds(60)
            assert survivor.agent is not None
            assert not survivor.agent.world.restoring.work.hopeless

        await stage.until(founded(2), WELL, "recovered")
        await stage.until(healthy("ab"), WELL, "well")

    told("ab", story)


def test_a_log_whose_tail_is_dropped_does_not_prove_that_nothing_is_lost() -> None:
    """A write is on two disks: one is switched off, and etcd dies of it on the other."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(70)
        cluster, first, (behind, torn) = serving(stage), leader(stage), followers(stage)
        await next_beat(stage)
        await stage.for_seconds(5)
        behind.lose_power()
        await stage.for_seconds(0.1)
        await stage.until(
            lambda _: holds(torn, cluster.committed) and not holds(behind, cluster.committed),
            WELL,
            "a write",
            every=INSTANT,
        )
        first.lose_power()
        torn.lose_power()
        assert torn.volume.files is not None
        torn.volume.files.torn = True
        behind.move("behind.2")
        torn.move("torn.2")
        await stage.for_seconds(60)

        await order(stage, 2)
        await stage.for_seconds(LONG)

        assert not founded(2)(stage)
        first.power_on()
        await stage.until(founded(2), WELL, "founded")

    told("abc", story)


def test_an_order_is_heard_while_etcd_dies_at_every_start() -> None:
    def doom(stage: Stage, machine: Machine) -> None:
        def ambush(label: str) -> None:
            if label == "child.start" and not founded(2)(stage):
                stage.later(0.0, machine.kill_etcd)

        machine.ambush = ambush
        machine.kill_etcd()

    async def story(stage: Stage) -> None:
        for machine in stage.machines.values():
            doom(stage, machine)
        await stage.for_seconds(LONG)

        await order(stage, 2)

        await stage.until(founded(2), 20, "founded before the next start is due")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)


@pytest.mark.parametrize("label", ["swap.begin", "swap.aside.member", "swap.stamp"])
def test_a_founder_that_is_stuck_in_its_swap_is_not_frozen_for_the_next_number(label: str) -> None:
    """Its pledge is of the data before. What it has founded from will be started, whatever is ordered meanwhile."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        founder = followers(stage)[0]
        await leave_only(stage, founder.name)

        def fill_its_disk(at: str) -> None:
            if at == label:
                founder.ambush, founder.volume.trouble, founder.volume.unwritable = None, "no space left", True
                stage.store.cut.add(founder.name)

        founder.ambush = fill_its_disk
        await stage.until(founded(2), WELL, "founded")
        for name in "de":  # first by name, so that a snapshot would be theirs to restore
            stage.add(name).start_agent()
        await stage.for_seconds(60)

        await recover(stage, "d")
        await stage.for_seconds(LONG)

        assert generations(stage) == [1, 2]
        assert "it has founded generation 2, and not started it" in stage.scene()
        founder.volume.mend()
        stage.store.heal()
        await stage.until(healthy(f"de{founder.name}"), WELL, "well")
        assert stage.judge.charters[generations(stage)[-1]].by == founder.name

    told("pqr", story)


def test_a_founder_that_was_given_up_before_its_swap_is_not_awaited_for_that_swap() -> None:
    """Its generation is over, and it will never make it. What it has founded from is the best that is left."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        founder = followers(stage)[0]
        await leave_only(stage, founder.name)

        def cut_its_power(at: str) -> None:
            if at == "swap.begin":
                founder.ambush = None
                founder.lose_power()

        founder.ambush = cut_its_power
        await stage.until(lambda _: not founder.powered, WELL, "founded")
        successor = stage.add("d")
        successor.garbles = True  # it leaves no snapshot
        successor.start_agent()
        await stage.for_seconds(30)
        stage.judge.obeying = True
        await recover(stage, "d", founder.name)
        await stage.until(healthy("d"), WELL, "gone on without it")

        wipe(successor)
        founder.power_on()

        await stage.until(healthy(f"d{founder.name}"), WELL, "well")
        assert stage.judge.charters[generations(stage)[-1]].by == founder.name

    told("pqr", story, loses=True)
