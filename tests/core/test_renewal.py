"""Restarts for new settings: in every world where my etcd serves, and then the finer rules."""

from __future__ import annotations

from functools import cache
from itertools import islice
from typing import TYPE_CHECKING, Final

import pytest
from msgspec.structs import replace

from eco.core.decision import Decision, Memory, Situation
from eco.core.model import Cluster, Intent, Join, Running, Setup, Stopped
from eco.core.policy import Policy
from eco.core.setups import objection, renewals, rest
from eco.core.sight import Known, Unknown
from eco.core.steps import Hold, MoveLeader, Restart
from eco.core.tick import tick
from eco.core.vetting import vet
from eco.core.view import View
from tests.core.worlds import Asks, Book, Lies, Mine, Peer, Runs, Says, Seat, Where, World, observation, serving

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.core.model import Observation

POLICY: Final = Policy()
OLD, NEW = Setup("3.6.14", {"heartbeat-interval": "1"}), Setup("3.6.14", {"heartbeat-interval": "2"})
THINNED: Final = 5
DAY: Final = 86400.0

WELL = (Peer("b", Where.PRESENT, Says.LETS_GO, Seat.VOTER), Peer("c", Where.PRESENT, Says.VOTER, Seat.VOTER))
mine_is_due = World(Lies.MINE, Runs.RUNNING, Book.CONFIRMED, WELL, mine=Mine.FOLLOWER)
leader = replace(mine_is_due, mine=Mine.LEADER, peers=(replace(WELL[0], says=Says.VOTER), WELL[1]))
alone = replace(mine_is_due, mine=Mine.LEADER, peers=())


def outdated(o: Observation, **running: float) -> Observation:
    """My etcd runs with settings of yesterday."""
    process = replace(Running(7, since=0.0, setup=OLD), **running)
    return replace(o, process=process, setup=Known(NEW))


def asking(o: Observation, *names: str) -> Observation:
    """These peers' etcds have settings of yesterday, too."""
    wanting = {
        n: Known(replace(r.value, outdated="x", renewing=True)) for n in names if isinstance(r := o.peers[n], Known)
    }
    return replace(o, peers={**o.peers, **wanting})


def settled(o: Observation, seconds: float = 500.0) -> Decision:
    """Decided after looking at the same for so long."""
    first = tick(Memory(), replace(o, now=o.now - seconds), POLICY)
    return tick(replace(first.memory, looked=o.now), o, POLICY)


@cache
def some() -> tuple[World, ...]:
    return tuple(islice(serving(), 0, None, THINNED))


def whole(world: World) -> bool:
    """Everybody is a voter that serves, and nobody goes, comes, stops or is silent."""
    well = all(p.where is Where.PRESENT and p.says in (Says.VOTER, Says.LETS_GO) for p in world.peers)
    known = world.book in (Book.FRESH, Book.LIVED, Book.CONFIRMED, Book.ADOPTED)
    return well and known and world.where is Where.PRESENT and all(p.seat is Seat.VOTER for p in world.peers)


def test_an_etcd_that_serves_is_restarted_only_in_its_turn_and_while_everybody_else_serves() -> None:
    broken: list[tuple[World, object]] = []
    restarted = 0
    for world in some():
        decision = settled(outdated(observation(world)))
        if isinstance(decision.step, Restart):
            restarted += 1
            turn = world.peers[0].says is Says.LETS_GO if world.peers else world.mine is Mine.LEADER
            if not (whole(world) and turn and world.asks is Asks.NOTHING and decision.step.renews):
                broken.append((world, decision.step))
        broken += [(world, refused) for refused in decision.refused]
    assert not broken
    assert restarted > 0


def test_a_turn_begins_only_while_everybody_serves_and_nobody_wants_to_stop() -> None:
    broken, given_ = [], 0
    for world in some():
        names = [p.name for p in world.peers if p.says in (Says.VOTER, Says.LETS_GO)]
        if world.asks is not Asks.NOTHING or any(p.says is Says.STOPPING for p in world.peers):
            continue
        ticket = settled(asking(observation(world), *names)).memory.ticket
        given_ += ticket != ""
        if ticket and not (whole(world) and world.mine is Mine.LEADER and ticket == names[0]):
            broken.append((world, ticket))
    assert not broken
    assert given_ > 0


def test_the_turn_is_mine_when_the_leaders_agent_says_so() -> None:
    assert settled(outdated(observation(mine_is_due))).step == Restart(
        "start etcd anew, in its turn, for heartbeat-interval", renews=True
    )
    waiting = replace(mine_is_due, peers=(replace(WELL[0], says=Says.VOTER), WELL[1]))
    assert settled(outdated(observation(waiting))).step == Hold(
        "serving; etcd is to be started anew for heartbeat-interval, in its turn"
    )


def test_the_leader_goes_last_and_hands_leadership_over() -> None:
    o = outdated(observation(leader))
    first = settled(asking(o, "b", "c"))
    assert (first.memory.ticket, type(first.step)) == ("b", Hold)
    assert isinstance(settled(o).step, MoveLeader)


def test_the_leader_lets_its_followers_find_out_that_they_are_to_be_restarted_before_it_gives_itself_a_turn() -> None:
    """An authority counts no more for all in the same second, say, and one of them looks first."""
    o = observation(leader)
    before = settled(replace(o, process=Running(7, since=0.0, setup=OLD), setup=Known(OLD)))
    changed = tick(before.memory, outdated(o), POLICY)

    steps = []
    for seconds in (6.0, 11.0):
        changed = tick(changed.memory, outdated(replace(o, now=o.now + seconds)), POLICY)
        steps.append(type(changed.step))

    assert steps == [Hold, MoveLeader]


def test_who_must_not_be_restarted_leaves_its_turn_to_others_and_asks_again_later() -> None:
    """Its stamp tells of a join, say."""
    o = outdated(observation(mine_is_due))
    assert isinstance(o.disk, Known)
    stamp = replace(o.disk.value.stamp, join=Join(1, "token", "c1", "md", ()))
    o = replace(o, disk=Known(replace(o.disk.value, stamp=stamp)))
    first = settled(o)
    assert first.refused

    later = [tick(first.memory, replace(o, now=o.now + seconds), POLICY) for seconds in (1.0, 59.0, 61.0)]

    assert [decision.memory.renewing for decision in later] == [False, False, True]


def test_a_node_whose_turn_it_is_keeps_it_until_it_is_back() -> None:
    o = asking(observation(leader), "b", "c")
    down = replace(o, mine=without(o, "mb"))
    assert tick(settled(o).memory, down, POLICY).memory.ticket == "b", "its page is as old as its step"
    back = replace(down, peers=observation(leader).peers)
    assert tick(settled(o).memory, asking(back, "c"), POLICY).memory.ticket == "", "c waits for b"


def without(o: Observation, member: str) -> Known[Cluster]:
    assert isinstance(o.mine, Known)
    cluster = o.mine.value
    return Known(replace(cluster, statuses={**cluster.statuses, member: Unknown("no answer")}))


def test_a_new_leaders_agent_lets_the_turns_of_the_last_one_pass() -> None:
    o = asking(observation(leader), "b")
    assert settled(o, seconds=11).memory.ticket == ""
    assert settled(o, seconds=13).memory.ticket == "b"


def test_the_only_member_is_restarted_as_nobody_will_ever_stand_in_for_it() -> None:
    assert isinstance(settled(outdated(observation(alone))).step, Restart)


def test_a_file_that_changes_while_it_is_written_restarts_nothing_yet() -> None:
    o = outdated(observation(alone))
    before = settled(replace(o, setup=Known(replace(NEW, parts={"heartbeat-interval": "3"}))))
    soon = tick(before.memory, o, POLICY)
    assert isinstance(soon.step, Hold)
    assert soon.urgent


@pytest.mark.parametrize(
    "change",
    [
        lambda o: replace(o, setup=Unknown("ca.crt cannot be read")),
        lambda o: replace(o, process=replace(o.process, setup=None)),
        lambda o: replace(o, setup=Known(OLD)),
        lambda o: replace(o, process=replace(o.process, renewals=12)),
        lambda o: replace(o, intent=Intent(paused=True)),
        lambda o: replace(o, mine=without(o, "mc")),
        lambda o: replace(o, registry=Unknown("no route")),
        lambda o: replace(o, process=replace(o.process, setup=replace(OLD, etcd="3.7.1"))),
    ],
)
def test_without_a_known_difference_or_with_other_worries_nothing_is_restarted(
    change: Callable[[Observation], Observation],
) -> None:
    o = change(outdated(observation(mine_is_due)))
    assert isinstance(settled(o).step, Hold)
    if o.registry != Unknown("no route"):
        assert vet(Restart("", renews=True), View(o), Memory(), POLICY)


def test_a_member_that_is_just_being_upgraded_alarms_nobody() -> None:
    o = outdated(observation(mine_is_due))
    next_minor = replace(o, mine=without(o, "mc"), setup=Known(replace(NEW, etcd="3.7.1")))
    decision = settled(next_minor)
    assert decision.because.endswith("once c serves and has caught up")
    assert decision.alarms == ()


def test_the_vetting_refuses_a_restart_out_of_turn_and_one_of_the_leader() -> None:
    waiting = replace(mine_is_due, peers=(replace(WELL[0], says=Says.VOTER), WELL[1]))
    for world in (waiting, leader):
        refusal = vet(Restart("", renews=True), View(outdated(observation(world))), Memory(), POLICY)
        assert refusal.startswith("I9: it is not this node's turn")


def test_who_does_not_come_back_is_named_with_its_last_words() -> None:
    o = observation(leader)
    report = o.peers["b"]
    assert isinstance(report, Known)
    failed = replace(o, peers={**o.peers, "b": Known(replace(report.value, unfit="max-txn-ops: invalid value"))})
    (alarm,) = settled(failed).alarms
    assert alarm == (
        "the etcd of b does not come back with its new settings, and no other gets them: max-txn-ops: invalid value"
    )


def test_data_is_not_given_up_for_an_etcd_that_never_served_with_its_settings() -> None:
    world = World(Lies.MINE, Runs.HOPELESS, Book.CONFIRMED, WELL)
    o = replace(observation(world), theirs=observation(leader).mine)
    assert isinstance(o.process, Stopped)
    assert settled(o).situation is Situation.DAMAGED
    untried = replace(o.process, untried=("heartbeat-interval",))
    assert settled(replace(o, process=untried)).situation is Situation.DORMANT


@pytest.mark.parametrize(
    ("then", "now", "members", "why"),
    [
        ("3.6.14", "3.6.12", ("3.6.14",), ""),
        ("3.5.33", "3.6.14", ("3.5.33", "3.6.14"), ""),
        ("3.6.14", "3.7.1", ("3.6.14", "3.6.14"), ""),
        ("3.6.14", "3.7.1", ("3.5.33", "3.6.14"), "one minor version"),
        ("3.5.33", "3.7.1", ("3.5.33",), "one minor version"),
        ("3.6.14", "3.7.1", ("", "3.6.14"), "one minor version"),
        ("3.6.14", "3.5.33", ("3.5.33", "3.6.14"), "never goes back"),
        ("3.7.1", "4.0.0", ("3.7.1",), "one minor version"),
        ("3.5.23", "3.6.14", ("3.5.33",), "go to 3.5.24 or later first"),
        ("3.5.33", "3.6.14", ("3.5.9",), "go to 3.5.24 or later first"),
        ("3.5.9", "3.5.33", ("3.5.9",), ""),
    ],
)
def test_etcd_goes_up_by_one_minor_version_and_never_back(
    then: str, now: str, members: tuple[str, ...], why: str
) -> None:
    assert why in objection(then, now, members)
    assert bool(objection(then, now, members)) is bool(why)


@pytest.mark.parametrize("pace", [10.0, 900.0, 50_000.0])
def test_settings_that_differ_at_every_look_restart_an_etcd_a_few_times_and_then_once_a_day(pace: float) -> None:
    running, now, starts = Running(1, 0.0, setup=OLD), 0.0, 0
    while now < 30 * DAY:
        now += pace
        if now - running.since >= rest(running.renewals):
            other = Setup("3.6.14", {"a temporary path": str(now)})
            running = Running(1, now, setup=other, renewals=renewals(running, other, now))
            starts += 1
    assert 30 <= starts <= 30 + 15


@pytest.mark.parametrize("mib", [4096, 5121])
def test_a_quota_that_the_keys_fill_already_is_told_and_not_brought_into_force(mib: int) -> None:
    """Every write would be refused from the first restart on."""
    o = observation(mine_is_due)
    assert isinstance(o.mine, Known)
    filled = replace(o.mine.value, mine=replace(o.mine.value.mine, db_size=5 << 30, db_in_use=5 << 30))
    less = Setup(OLD.etcd, {**OLD.parts, "quota-backend-bytes": "a digest"}, mib << 20)

    decision = settled(replace(outdated(o), mine=Known(filled), setup=Known(less)))

    assert isinstance(decision.step, Restart) == (mib > 5120)
    assert any("etcd would take no write" in alarm for alarm in decision.alarms) == (mib < 5120)
