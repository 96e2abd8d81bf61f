"""Members of whom the rosters say nothing, or what is no longer so: learners, and voters that a person has removed."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.core.model import Presence, Roster
from eco.core.policy import Policy
from eco.orders.prospect import prospect
from eco.sim.disk import Volume
from eco.sim.stage import healthy
from tests.sim.stories import (
    AVAILABLE,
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
    lasting_learner,
    leader,
    leave_only,
    mount_late,
    order,
    serving,
    told,
    wipe,
)
from tests.sim.test_removed_members import kept
from tests.sim.test_restored_stores import looked, recover, restore

if TYPE_CHECKING:
    from eco.sim.machine import Machine
    from eco.sim.stage import Stage


def promote_by_hand(stage: Stage) -> str:
    """A person makes a voter of the only learner; its member id."""
    cluster = serving(stage)
    (member,) = set(cluster.members) - set(cluster.voters())
    cluster.promote(member)
    return member


def test_voters_that_were_removed_by_hand_are_no_lost_majority() -> None:
    """The one that is left is cut off with its clients, and a newcomer finds two of the three founders gone."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        cluster, first = serving(stage), leader(stage)
        stage.provider.desired = 1
        for machine in followers(stage):
            assert machine.volume.files is not None
            cluster.remove(machine.volume.files.member)
            destroy(stage, machine.name)
        await stage.for_seconds(60)

        isolate(stage, first.name)
        stage.store.cut.add(first.name)
        stage.provider.desired = 2
        stage.add("n").start_agent()
        await stage.for_seconds(600)

        assert generations(stage) == [1]

    told("abc", story, policy=AVAILABLE)


@pytest.mark.parametrize("listed", [Presence.PRESENT, Presence.LEAVING])
def test_a_learner_that_reboots_is_awaited_where_the_logs_prove_nothing(listed: Presence) -> None:
    async def story(stage: Stage) -> None:
        cluster, behind = serving(stage), followers(stage)[0]
        learner = await lasting_learner(stage)
        await stage.for_seconds(10)
        isolate(stage, behind.name)
        await stage.for_seconds(12)
        await stage.until(lambda _: holds(learner, cluster.committed), WELL, "in step", every=INSTANT)
        acknowledged = cluster.committed.writes()

        learner.presence = listed
        learner.lose_power()
        stage.later(400, learner.power_on)
        destroy(stage, {*"abc"} - {behind.name})
        stage.network.heal()
        stage.store.recover()
        await stage.until(founded(2), WELL, "recovered")

        assert acknowledged <= stage.clusters[stage.judge.charters[2].cluster_id].committed.writes()

    told("abc", story)


async def ahead_as_a_learner(stage: Stage, name: str = "d", *, on_record: bool = True) -> Machine:
    """It has lost its power, and holds writes that the one voter lacks which is left. The store is down."""
    await stage.for_seconds(20)
    behind = followers(stage)[0]
    learner = await lasting_learner(stage, name, on_record=on_record)
    assert behind.agent is not None
    loop = behind.agent.loop
    await stage.until(lambda _: any(v.volume for v in loop.memory.cautions.last_learners), WELL, "seen on its volume")
    await left_with(stage, behind, learner)
    return learner


async def left_with(stage: Stage, behind: Machine, learner: Machine) -> None:
    """The voter falls behind the learner, which loses its power as all others are destroyed."""
    cluster = serving(stage)
    isolate(stage, behind.name)
    await stage.for_seconds(12)
    await stage.until(lambda _: holds(learner, cluster.committed), WELL, "in step", every=INSTANT)

    learner.lose_power()
    destroy(stage, set(stage.machines) - {behind.name, learner.name})
    stage.network.heal()


async def awaited_while_its_volume_is_late(stage: Stage, late: Machine, *, returns: bool) -> None:
    """d reboots without its volume as the store is back. Nothing is founded until that `returns`, or is given up."""
    right = mount_late(late)
    stage.store.recover()
    await stage.for_seconds(LONG)
    assert generations(stage) == [1]
    assert "eco recover --lost d" in stage.scene()

    if returns:
        late.remount(right)
    else:
        await recover(stage, "d", "d")

    await stage.until(founded(2), WELL, "recovered")


@pytest.mark.parametrize("returns", [True, False])
def test_a_learner_whose_volume_is_late_is_awaited_until_given_up(*, returns: bool) -> None:
    async def story(stage: Stage) -> None:
        late = await ahead_as_a_learner(stage)

        await awaited_while_its_volume_is_late(stage, late, returns=returns)

        assert (stage.judge.charters[2].by == "d") is returns

    told("abc", story, loses=not returns)


def test_a_learner_that_is_taken_away_while_its_volume_is_late_is_awaited_and_holds_its_instance() -> None:
    async def story(stage: Stage) -> None:
        late = await ahead_as_a_learner(stage)
        late.presence = Presence.LEAVING
        stage.store.recover()
        await stage.for_seconds(20)
        right = mount_late(late)
        await stage.for_seconds(LONG)
        assert (generations(stage), late.released) == ([1], False)

        late.remount(right)

        await stage.until(founded(2), WELL, "recovered")

    told("abc", story)


def test_a_learner_is_awaited_that_came_after_the_survivors_last_look_at_a_quorum() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        behind = followers(stage)[0]
        assert behind.agent is not None
        behind.agent.life.pause()
        learner = await lasting_learner(stage, on_record=False)
        await stage.for_seconds(5)
        await left_with(stage, behind, learner)
        await stage.for_seconds(10)
        stage.store.recover()
        behind.heal()
        await stage.for_seconds(LONG)
        assert generations(stage) == [1]

        learner.power_on()
        await stage.until(founded(2), WELL, "recovered")

    told("abc", story)


@pytest.mark.parametrize("listed", [Presence.PRESENT, Presence.LEAVING])
def test_a_learner_whose_removal_one_survivor_holds_is_not_awaited_on_the_word_of_another(listed: Presence) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        cluster, (behind, ahead, *_) = serving(stage), followers(stage)
        stage.provider.desired, learner = 6, stage.add("f")
        learner.start_agent()
        await stage.until(lambda _: learner.process is not None, WELL, "joined", every=INSTANT)
        stage.store.down = "503"
        await stage.for_seconds(40)
        isolate(stage, behind.name)
        learner.lose_power()
        stage.provider.desired, learner.presence = 5, listed
        stage.store.recover()
        await stage.until(lambda _: len(cluster.members) == len(cluster.voters()), WELL, "removed")
        await stage.for_seconds(30)

        await leave_only(stage, ahead.name, but=behind.name + learner.name)
        stage.network.heal()
        await stage.for_seconds(LONG)

        assert generations(stage) == [1, 2]

    told("abcde", story)


def test_a_learner_whose_volume_is_late_hears_that_from_a_peer_and_restores_no_snapshot() -> None:
    """It is the first by name, and all that it knew lies on that volume."""

    async def story(stage: Stage) -> None:
        late = await ahead_as_a_learner(stage, "a", on_record=False)
        (voter,) = (machine for machine in stage.machines.values() if machine.process is not None)
        right = mount_late(late)
        voter.lose_power()
        voter.volume.files = None
        voter.power_on()
        stage.store.recover()
        await stage.for_seconds(2 * LONG)
        assert generations(stage) == [1]

        late.remount(right)

        await stage.until(founded(2), WELL, "recovered")

    told("bcd", story)


@pytest.mark.parametrize("returns", [True, False])
def test_a_learner_that_no_survivor_has_seen_is_awaited_while_its_volume_is_late(*, returns: bool) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        late = await lasting_learner(stage)
        await stage.for_seconds(20)
        await leave_only(stage, late.name)

        await awaited_while_its_volume_is_late(stage, late, returns=returns)

    told("abc", story, loses=not returns)


def test_a_learner_that_came_as_the_survivor_was_cut_off_is_awaited() -> None:
    """The survivor has seen the last quorum serve, and nothing of the learner."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        cluster, behind = serving(stage), followers(stage)[0]
        stage.store.cut.add(leader(stage).name)  # so it stays a learner
        stage.provider.desired, learner = 4, stage.add("d")
        learner.start_agent()
        await stage.until(lambda _: len(cluster.members) == 4, WELL, "let in", every=INSTANT)
        behind.kill_etcd()  # the next one tells nothing without a quorum
        await left_with(stage, behind, learner)
        await stage.for_seconds(LONG)
        assert generations(stage) == [1]

        learner.power_on()

        await stage.until(founded(2), WELL, "recovered")

    told("abc", story)


def test_a_learner_whose_removal_the_survivor_holds_is_not_awaited_for_its_record() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        cluster, survivor = serving(stage), followers(stage)[0]
        learner = await lasting_learner(stage)
        learner.lose_power()
        await stage.until(lambda _: len(cluster.members) == 3, WELL, "removed")
        await stage.for_seconds(40)

        await leave_only(stage, survivor.name, but=learner.name)
        learner.power_on()
        mount_late(learner)
        stage.store.recover()

        await stage.until(founded(2), LONG, "recovered")

    told("abc", story)


def test_a_learner_that_was_wiped_is_not_awaited() -> None:
    async def story(stage: Stage) -> None:
        wipe(await ahead_as_a_learner(stage))

        stage.store.recover()

        await stage.until(founded(2), 60, "recovered")

    told("abc", story, loses=True)


async def promoted_by_hand(stage: Stage, *, on_record: bool = True) -> Machine:
    """d, a voter of which no roster tells. One founder is left, which has heard of that, and lacks what d holds."""
    await stage.for_seconds(20)
    cluster, behind = serving(stage), followers(stage)[0]
    learner = await lasting_learner(stage, on_record=on_record)
    await stage.for_seconds(10)
    (member,) = set(cluster.members) - set(cluster.voters())
    cluster.promote(member)
    await stage.for_seconds(35)
    isolate(stage, behind.name)
    await stage.for_seconds(12)
    await stage.until(lambda _: holds(learner, cluster.committed), WELL, "in step", every=INSTANT)

    learner.lose_power()
    destroy(stage, set(stage.machines) - {behind.name, learner.name})
    stage.network.heal()
    stage.store.recover()
    return learner


@pytest.mark.parametrize("names", ["ab", "abc"])
def test_a_learner_that_was_promoted_by_hand_while_no_roster_could_be_written_is_awaited(names: str) -> None:
    """By the records, one log of two would prove that nothing is missing."""

    async def story(stage: Stage) -> None:
        learner = await promoted_by_hand(stage)

        stage.later(400, learner.power_on)

        await stage.until(founded(2), WELL, "recovered")
        assert stage.judge.charters[2].by == learner.name

    told(names, story)


def test_a_promotion_by_hand_is_heeded_where_the_survivor_has_logged_it_and_not_applied_it() -> None:
    """It took the survivor's entry to commit that; from then on the leader and the new voter were a quorum."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        cluster, first, (behind,) = serving(stage), leader(stage), followers(stage)
        learner = await lasting_learner(stage)
        await stage.for_seconds(10)
        member = promote_by_hand(stage)
        isolate(stage, behind.name)
        await stage.for_seconds(12)
        await stage.until(lambda _: holds(learner, cluster.committed), WELL, "in step", every=INSTANT)
        assert behind.volume.files is not None
        assert member not in behind.volume.files.voters

        learner.lose_power()
        destroy(stage, first.name)
        stage.network.heal()
        stage.store.recover()
        stage.later(400, learner.power_on)

        await stage.until(founded(2), WELL, "recovered")
        assert stage.judge.charters[2].by == learner.name

    told("ab", story)


@pytest.mark.parametrize("returns", [True, False])
def test_a_voter_on_no_record_whose_volume_is_late_is_awaited_until_given_up(*, returns: bool) -> None:
    async def story(stage: Stage) -> None:
        late = await promoted_by_hand(stage, on_record=False)

        await awaited_while_its_volume_is_late(stage, late, returns=returns)

        assert (stage.judge.charters[2].by == "d") is returns

    told("abc", story, loses=not returns)


def test_who_has_heard_of_a_promotion_by_hand_does_not_take_that_back_when_it_loses_the_store() -> None:
    """A snapshot reaches further than its log, so that it is another's turn."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        cluster, first, (behind,) = serving(stage), leader(stage), followers(stage)
        stage.store.cut.add(first.name)
        stage.provider.desired, late = 3, stage.add("d")
        stage.store.readers.add("d")  # no record tells of it
        late.start_agent()
        await stage.until(lambda _: late.process is not None, WELL, "joined")
        stage.store.readers.clear()
        await stage.for_seconds(10)
        promote_by_hand(stage)
        await stage.for_seconds(35)
        isolate(stage, behind.name)
        await stage.for_seconds(100)
        await stage.until(lambda _: holds(late, cluster.committed), WELL, "in step", every=INSTANT)
        right = mount_late(late)
        wipe(first)
        stage.store.admit(first.name)
        stage.network.heal()
        await stage.until(frozen(behind), WELL, "frozen")

        stage.store.cut.add(behind.name)
        await stage.for_seconds(LONG)
        late.remount(right)

        await stage.until(founded(2), WELL, "recovered")
        assert stage.judge.charters[2].by == "d"

    told("ab", story, snapshots_every=30)


def test_an_empty_newcomer_is_not_awaited_once_the_voter_on_no_record_is_here() -> None:
    async def story(stage: Stage) -> None:
        learner = await promoted_by_hand(stage)

        stage.add("n").start_agent()
        learner.power_on()

        await stage.until(founded(2), WELL, "recovered")

    told("abc", story)


async def dismissed(stage: Stage) -> tuple[Machine, Machine]:
    """The leader of two, which cannot reach the store, and the other, which a person has removed meanwhile."""
    await stage.for_seconds(20)
    cluster, stays, (removed,) = serving(stage), leader(stage), followers(stage)
    assert removed.volume.files is not None
    stage.store.cut.add(stays.name)
    stage.provider.desired = 1
    await stage.for_seconds(15)  # else it joins again
    cluster.remove(removed.volume.files.member)
    await stage.for_seconds(60)
    return stays, removed


@pytest.mark.parametrize("policy", [Policy(), AVAILABLE], ids=["safest", "available"])
def test_an_order_that_names_nobody_founds_nothing_from_a_voter_that_was_removed_by_hand(policy: Policy) -> None:
    """By the records the other has no quorum without it, and it serves."""

    async def story(stage: Stage) -> None:
        stays, removed = await dismissed(stage)
        isolate(stage, stays.name)
        await stage.for_seconds(LONG)

        await order(stage, 2)
        await stage.for_seconds(WELL)

        assert generations(stage) == [1]
        assert f"{removed.name}: FROZEN: awaiting {stays.name}" in stage.scene()
        assert f"awaiting {stays.name}" in prospect(await looked(stage, removed.name), policy).obstacle

    told("ab", story, policy=policy)


def test_no_patience_gives_up_the_one_voter_that_removals_by_hand_have_left() -> None:
    """By the records it is one of four, and it serves."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        cluster, stays, removed = serving(stage), leader(stage), followers(stage)
        stage.store.cut.add(stays.name)
        stage.provider.desired = 1
        await stage.for_seconds(15)
        for machine in reversed(removed):
            assert machine.volume.files is not None
            cluster.remove(machine.volume.files.member)
            await stage.for_seconds(10)

        isolate(stage, stays.name)
        destroy(stage, [machine.name for machine in removed[1:]])
        await stage.for_seconds(WELL)

        assert generations(stage) == [1]

    told("abcd", story, policy=AVAILABLE)


def test_no_patience_gives_up_the_voter_on_no_record_that_has_taken_the_place_of_all() -> None:
    """By the records every voter is lost or frozen, and d serves."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        cluster, first, (second,) = serving(stage), leader(stage), followers(stage)
        heir = await lasting_learner(stage)
        await stage.for_seconds(10)
        promote_by_hand(stage)
        stage.provider.desired = 1
        for machine in (second, first):
            await stage.for_seconds(15)
            assert machine.volume.files is not None
            cluster.remove(machine.volume.files.member)
        await stage.for_seconds(10)

        isolate(stage, heir.name)
        stage.store.cut.add(heir.name)
        stage.store.recover()
        destroy(stage, first.name)
        await stage.for_seconds(WELL)

        assert generations(stage) == [1]
        assert "eco recover --lost d" in stage.scene()

    told("ab", story, policy=AVAILABLE)


@pytest.mark.parametrize("throw", range(6))
def test_a_voter_knows_of_its_removal_by_hand_after_its_agent_has_started_anew(throw: int) -> None:
    """Its etcd may have ended before its database had it."""

    async def story(stage: Stage) -> None:
        stays, removed = await dismissed(stage)
        isolate(stage, stays.name)
        await stage.for_seconds(20)
        removed.kill_agent()
        await stage.for_seconds(LONG)
        assert removed.volume.stamp is not None
        assert removed.volume.stamp.ended_as_removed

        await order(stage, 2)
        await stage.for_seconds(WELL)

        assert generations(stage) == [1]

    told("ab", story, throw=throw)


def test_the_log_of_a_voter_that_was_removed_by_hand_does_not_prove_that_nothing_is_lost() -> None:
    async def story(stage: Stage) -> None:
        stays, _ = await dismissed(stage)

        wipe(stays)
        stage.store.admit(stays.name)

        await stage.until(founded(2), WELL, "recovered")
        assert stage.judge.charters[2].loss is not None

    told("ab", story, loses=True)


def test_a_voter_whose_removal_was_announced_heeds_a_promotion_by_hand_that_it_alone_has_heard_of() -> None:
    """Its log is the longest that is here, so that it is its turn."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        cluster, first, (behind, removed) = serving(stage), leader(stage), followers(stage)
        assert behind.agent is not None
        assert removed.volume.files is not None
        learner = await lasting_learner(stage)
        await stage.for_seconds(10)
        stage.store.cut.add(first.name)
        stage.store.recover()
        stay = tuple(v for v in stage.judge.charters[1].founders if v.name != removed.name)
        await behind.agent.world.registry.write_roster(Roster(1, 1, stage.draw(), stay, first.name, "", ""))
        behind.lose_power()
        stage.provider.desired = 3
        promote_by_hand(stage)
        await stage.for_seconds(10)
        cluster.remove(removed.volume.files.member)
        await stage.until(lambda _: removed.process is None, WELL, "ended", every=INSTANT)
        isolate(stage, removed.name)
        await stage.for_seconds(20)

        learner.lose_power()
        destroy(stage, first.name)
        stage.network.heal()
        behind.power_on()
        stage.later(400, learner.power_on)

        await stage.until(founded(2), WELL, "recovered")
        assert stage.judge.charters[2].by == learner.name

    told("abc", story)


def test_a_removed_voter_of_which_an_emptied_store_knows_nothing_is_no_change_by_hand() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        stage.provider.desired, stage.machines["c"].presence = 2, Presence.LEAVING
        await stage.until(healthy("ab"), WELL, "removed")
        await stage.for_seconds(30)
        restore(stage, {})
        await stage.for_seconds(60)

        wipe(stage.machines["b"])

        await stage.until(founded(2), WELL, "recovered")
        assert stage.judge.charters[2].loss is None

    told("abc", story)


def test_no_newcomer_is_taken_for_a_removed_voter_that_only_a_member_which_was_off_still_names() -> None:
    """The store was emptied since, so that no roster does. The other survivor holds the removal."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        removed = stage.machines["e"]
        off, stays, *_ = (machine for machine in followers(stage) if machine is not removed)
        off.lose_power()
        stage.provider.desired, removed.presence = 4, Presence.LEAVING
        await stage.until(lambda _: removed.released, WELL, "removed")
        destroy(stage, "e")
        await stage.for_seconds(30)
        restore(stage, {})
        await stage.for_seconds(60)

        await leave_only(stage, stays.name, but=off.name)
        off.power_on()
        stage.add("n").start_agent()

        await stage.until(founded(2), LONG, "recovered")

    told("abcde", story)


async def three_of_four(stage: Stage) -> tuple[set[str], Machine]:
    """Two voters that serve on without the store; and one that is off, and which a person has removed. The fourth has
    heard of that, and of nothing since."""
    await stage.for_seconds(20)
    cluster, (second, behind, removed) = serving(stage), followers(stage)
    assert removed.volume.files is not None
    two = {leader(stage).name, second.name}
    stage.store.cut |= two
    removed.lose_power()
    stage.provider.desired = 3
    await stage.for_seconds(15)
    cluster.remove(removed.volume.files.member)
    await stage.for_seconds(5)
    stage.network.parts = {behind.name: 1, removed.name: 1}
    await stage.for_seconds(15)
    return two, removed


def test_an_order_that_names_nobody_founds_nothing_with_a_voter_that_has_not_heard_of_its_removal() -> None:
    """By the records the two have no quorum, and they serve."""

    async def story(stage: Stage) -> None:
        _, removed = await three_of_four(stage)
        await stage.for_seconds(LONG)

        await order(stage, 2)
        stage.later(30, removed.power_on)
        await stage.for_seconds(WELL)

        assert generations(stage) == [1]

    told("abcd", story)


def test_the_log_of_a_voter_that_has_not_heard_of_its_removal_does_not_prove_that_nothing_is_lost() -> None:
    async def story(stage: Stage) -> None:
        two, removed = await three_of_four(stage)

        destroy(stage, two)
        stage.later(30, removed.power_on)

        await stage.until(founded(2), WELL, "recovered")
        assert stage.judge.charters[2].loss is not None

    told("abcd", story, loses=True)


def test_a_removal_by_hand_is_heeded_where_the_survivors_have_logged_it_and_not_applied_it() -> None:
    """By the records two logs of four prove that nothing is missing; but the other two serve, as a quorum of three."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        cluster, (*two, second) = serving(stage), followers(stage)
        removed, behind = sorted(two, key=lambda machine: machine.name)
        assert removed.volume.files is not None
        assert behind.volume.files is not None
        stage.store.cut |= {leader(stage).name, second.name}
        stage.provider.desired = 3
        await stage.for_seconds(15)
        removed.lose_power()
        cluster.remove(removed.volume.files.member)
        stage.network.parts = {behind.name: 1, removed.name: 1}
        await stage.for_seconds(LONG)
        await order(stage, 2)
        await stage.until(frozen(behind), WELL, "frozen")
        assert not behind.volume.files.removed

        removed.power_on()
        await stage.for_seconds(LONG)

        assert frozen(removed)(stage)
        assert generations(stage) == [1]

    told("abcd", story)


def test_who_has_heard_of_a_removal_by_hand_does_not_take_that_back_when_it_loses_the_store() -> None:
    """The removed one has not applied it, and its log is as long, so that it is its turn. The other two serve."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        cluster, (removed, behind, second) = serving(stage), followers(stage)
        assert removed.volume.files is not None
        assert behind.volume.files is not None
        stage.store.cut |= {leader(stage).name, second.name}
        stage.provider.desired = 3
        await stage.for_seconds(15)
        cluster.remove(removed.volume.files.member)
        removed.lose_power()
        cluster.apply_members(behind.volume.files)
        stage.network.parts = {behind.name: 1, removed.name: 1}
        await stage.for_seconds(LONG)
        await order(stage, 2)
        await stage.until(frozen(behind), WELL, "frozen")

        stage.store.cut.add(behind.name)
        removed.power_on()
        await stage.for_seconds(LONG)

        assert frozen(removed)(stage)
        assert generations(stage) == [1]

    told("abcd", story)


def test_an_order_ends_the_wait_for_a_learner_that_was_being_taken_away() -> None:
    async def story(stage: Stage) -> None:
        learner = await lasting_learner(stage)
        await stage.for_seconds(20)
        learner.presence = Presence.LEAVING
        learner.lose_power()
        destroy(stage, "bc")
        stage.store.recover()
        await stage.for_seconds(400)
        assert not founded(2)(stage)

        await order(stage, 2)

        await stage.until(founded(2), WELL, "recovered")

    told("abc", story, loses=True)


def test_a_node_that_was_about_to_join_is_not_awaited_for_what_it_held_before_it_was_wiped() -> None:
    """The founder is wiped again before it has a snapshot, when the first has just been accepted as a learner."""

    async def story(stage: Stage) -> None:
        await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
        for machine in stage.machines.values():
            wipe(machine)
        await stage.until(founded(2), WELL, "restored")
        founder = stage.machines[stage.judge.charters[2].founders[0].name]

        def accepted(_: Stage) -> bool:
            return any(m.volume.stamp is not None and m.volume.stamp.join for m in stage.machines.values())

        await stage.until(accepted, WELL, "one is accepted", every=INSTANT)
        wipe(founder)

        await stage.until(healthy("abc"), WELL, "restored again")

    told("abc", story, loses=True)


async def ahead_of_the_survivor(stage: Stage) -> tuple[Machine, Machine]:
    """A learner that has just frozen the best log, and the only voter that is left, which never saw it join."""
    cluster, behind = serving(stage), followers(stage)[0]
    await stage.for_seconds(10)
    stage.provider.desired = 4
    learner = stage.add("d")
    learner.start_agent()
    await stage.until(lambda _: learner.process is not None, WELL, "joined", every=INSTANT)
    isolate(stage, behind.name)
    stage.store.down = "503"  # so it stays a learner
    await stage.for_seconds(22)
    await stage.until(lambda _: holds(learner, cluster.committed), WELL, "in step", every=INSTANT)
    destroy(stage, {*"abc"} - {behind.name})
    stage.network.heal()
    stage.store.recover()
    await stage.until(lambda _: frozen(learner)(stage) and frozen(behind)(stage), WELL, "frozen", every=INSTANT)
    learner.set_paused(paused=True)  # as if its data took long to be made ready
    await stage.for_seconds(40)
    return learner, behind


@pytest.mark.parametrize("listed", [True, False])
@pytest.mark.parametrize("returns", [True, False])
def test_a_learner_that_has_told_of_the_best_log_is_awaited_until_given_up(*, listed: bool, returns: bool) -> None:
    async def story(stage: Stage) -> None:
        learner, behind = await ahead_of_the_survivor(stage)

        learner.listed = listed
        isolate(stage, learner.name)
        await stage.for_seconds(300)
        behind.kill_agent()
        await stage.for_seconds(300)
        assert generations(stage) == [1]

        if returns:
            stage.network.heal()
            learner.list_again()
            learner.set_paused(paused=False)
        else:
            await recover(stage, behind.name, *([learner.name] if listed else []))
        await stage.until(founded(2), WELL, "recovered")

    told("abc", story, loses=not returns)


@pytest.mark.parametrize("has_told", [True, False])
@pytest.mark.parametrize("mended", [True, False])
def test_a_learner_whose_disk_cannot_be_read_is_awaited_as_a_silent_one(*, has_told: bool, mended: bool) -> None:
    async def story(stage: Stage) -> None:
        if has_told:
            learner, behind = await ahead_of_the_survivor(stage)
        else:
            cluster, behind = serving(stage), followers(stage)[0]
            learner = await lasting_learner(stage)
            await stage.for_seconds(20)
            isolate(stage, behind.name)
            await stage.for_seconds(12)
            await stage.until(lambda _: holds(learner, cluster.committed), WELL, "in step", every=INSTANT)
            destroy(stage, {*"abc"} - {behind.name})
            stage.network.heal()
            stage.store.recover()

        learner.volume.trouble = "input/output error"
        learner.kill_etcd()
        learner.set_paused(paused=False)
        await stage.for_seconds(LONG)
        assert generations(stage) == [1]

        if mended:
            learner.volume.mend()
        else:
            learner.volume.files = None
            await recover(stage, behind.name, learner.name)
        await stage.until(founded(2), WELL, "recovered")

    told("abc", story, loses=not mended)


def test_who_was_removed_is_awaited_until_most_of_those_who_stay_hold_what_it_has_acknowledged() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        cluster, first, (lags, leaves) = serving(stage), leader(stage), followers(stage)
        assert lags.volume.files is not None
        assert leaves.agent is not None
        lags.volume.files.starved = True
        await stage.for_seconds(4)
        stage.provider.desired = 2
        leaves.agent.call(leaves.agent.loop.ask_to_leave)
        await stage.until(lambda _: len(cluster.voters()) == 2, WELL, "removed", every=INSTANT)
        leaves.lose_power()
        await stage.for_seconds(3)

        destroy(stage, [first.name])
        lags.volume.files.starved = False

        await stage.for_seconds(WELL)
        assert f"awaiting {leaves.name}" in stage.scene()
        assert "which was removed" not in stage.scene(), "it counts as a voter, listed or not"
        leaves.power_on()
        await stage.until(founded(2), WELL, "recovered")
        assert stage.judge.charters[2].by == leaves.name

    told("abc", story)


def test_a_learner_is_not_given_up_while_its_etcd_answers() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        cluster, (behind, _), learner = serving(stage), followers(stage), await lasting_learner(stage)
        await stage.for_seconds(20)
        isolate(stage, behind.name)
        await stage.for_seconds(12)
        await stage.until(lambda _: holds(learner, cluster.committed), WELL, "in step", every=INSTANT)
        learner.supervised = False
        learner.kill_agent()
        destroy(stage, set(stage.machines) - {behind.name, learner.name})
        stage.network.heal()
        stage.store.recover()
        await stage.for_seconds(LONG)

        await recover(stage, behind.name, learner.name)

        await stage.for_seconds(LONG)
        assert f"something answers on an etcd port of {learner.name}" in stage.scene()
        learner.supervise()
        await stage.until(healthy(sorted((behind.name, learner.name))), WELL, "well, with all that it held")

    told("abc", story)


def test_a_learners_entry_that_is_on_record_with_another_volume_is_not_adopted() -> None:
    """It was let in on the bare directory, and its volume came with a reboot."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        stage.provider.desired, learner = 4, stage.add("d")
        right, learner.volume = learner.volume, Volume("root-d")
        learner.start_agent()
        await stage.until(lambda _: any("learners/" in key for key in stage.store.objects), WELL, "let in", every=0.001)
        assert learner.process is None
        learner.lose_power()
        await stage.for_seconds(5)
        learner.mount(right)
        await stage.until(lambda _: learner.process is not None, WELL, "joined", every=INSTANT)
        stage.store.down = "503"  # so it stays a learner
        await stage.for_seconds(20)

        await leave_only(stage, "d")
        mount_late(learner)
        stage.store.recover()
        await stage.for_seconds(LONG)
        assert generations(stage) == [1]
        learner.remount(right)

        await stage.until(founded(2), WELL, "recovered")

    told("abc", story)


def test_a_snapshot_follows_the_removal_of_a_learner_so_that_it_is_not_awaited() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        cluster, learner = serving(stage), await lasting_learner(stage)
        learner.lose_power()
        stage.provider.desired = 3
        stage.store.recover()
        await stage.until(lambda _: len(cluster.members) == 3, WELL, "removed")
        learner.mount(Volume("new-d"))
        await stage.for_seconds(120)

        for name in "abc":
            wipe(stage.machines[name])

        await stage.until(founded(2), LONG, "recovered")

    told("abc", story, loses=True)


@pytest.mark.parametrize("end", ["mounted", "wiped", "order"])
def test_a_learner_is_awaited_when_the_next_generation_is_lost_before_its_first_snapshot(end: str) -> None:
    """The first recovery did without it, as the logs proved that nothing was missing."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        learner = await lasting_learner(stage)
        await stage.for_seconds(20)
        learner.lose_power()
        wipe(stage.machines["b"])
        stage.store.recover()
        await stage.until(founded(2), WELL, "recovered from a", every=INSTANT)
        wipe(stage.machines["a"])
        right = mount_late(learner)
        await stage.for_seconds(LONG)
        assert generations(stage) == [1, 2]
        assert "awaiting d, which was removed or a learner" in stage.scene()

        if end == "order":
            await recover(stage, "a", "d")
        else:
            learner.remount(right)
        if end == "wiped":
            wipe(learner)

        await (kept(stage, right, 3) if end == "mounted" else stage.until(founded(3), WELL, "recovered"))

    told("ab", story, loses=True)
