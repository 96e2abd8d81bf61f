"""An etcd runs, and no quorum comes: what its agent says and does."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from eco.core.breaches import forgetful
from eco.core.decision import Memory, Situation
from eco.core.model import (
    Cluster,
    Data,
    Disk,
    Holding,
    Intent,
    Member,
    MemberStatus,
    Observation,
    Running,
    Stopped,
    Upkeep,
)
from eco.core.sight import Known, Unknown
from eco.core.steps import Hold, Resume, Stop
from eco.core.tick import tick
from eco.core.view import View
from tests.core.scenes import POLICY, RUNNING, bare, founding, mine, nothing, says, scene, settled, voter


def test_what_has_lasted_for_minutes_is_not_called_an_election() -> None:
    o = scene(mine(), {name: says(name, Holding.RUNNING) for name in "bc"}, process=RUNNING)

    at_first, later = tick(Memory(), o, POLICY), settled(o)

    assert at_first.because.endswith("nobody is missing: it may be an election")
    assert later.because.endswith("a large database; else mend what an alarm names, or ask eco recover")


def test_an_etcd_that_runs_is_asked_who_votes_as_its_disk_is_not_read() -> None:
    status = MemberStatus("ma", "c1", "", 2, 50, 50, 7, is_learner=False)
    members = (Member("ma", "a", ()), Member("md", "d", ()), Member("me", "e", (), is_learner=True))

    o = scene(mine(), {}, process=RUNNING, mine=Known(Cluster(status, members, readable=False)))

    assert View(o).my_voters == ("ma", "md")


def test_a_voter_whose_etcd_hangs_is_named_beside_the_one_that_is_lost() -> None:
    status = MemberStatus("ma", "c1", "", 2, 50, 50, 7, is_learner=False)
    members = tuple(Member(v.member_id, v.name, v.peer_urls) for v in founding().founders)
    peers = {"b": says("b", Holding.RUNNING), "c": nothing("c")}
    o = scene(mine(), peers, process=RUNNING, mine=Known(Cluster(status, members, readable=False)))

    assert "awaiting b (its etcd runs, and does not answer) and c;" in settled(o).because


def suspended() -> Observation:
    """Every etcd runs, no quorum serves, and a signal has stopped mine."""
    peers = {name: says(name, Holding.RUNNING) for name in "bc"}
    return scene(mine(), peers, process=replace(RUNNING, suspended=True))


def test_an_etcd_that_is_suspended_is_told_by_its_own_agent() -> None:
    said = tick(Memory(), suspended(), POLICY).because

    assert said == "my etcd is suspended by a signal; no quorum serves; the etcd of every other voter runs"


@pytest.mark.parametrize(
    ("disk", "own"),
    [(bare(), "my data is lost"), (mine(data=Data.DAMAGED, damage="a hole"), "my data is damaged: a hole")],
)
def test_a_voter_that_is_missing_itself_does_not_vouch_for_etcds_that_it_cannot_ask(disk: Disk, own: str) -> None:
    o = scene(disk, {name: says(name, Holding.RUNNING) for name in "bc"})

    at_first, later = tick(Memory(), o, POLICY), settled(o)

    runs = f"{own}; no quorum serves; the etcd of every other voter runs"
    assert at_first.because == f"{runs}: it may be an election, or one of them hangs"
    assert later.because.startswith(f"{runs}, and no election takes so long: one may hang")


def stranded(rescued: tuple[str, int] | None = None) -> Observation:
    """My data was deleted under my etcd, which has applied 50 entries, and nobody else has any."""
    seen = Known(Cluster(MemberStatus("ma", "c1", "", 2, 50, 50, 7, is_learner=False), (), readable=False))
    peers, upkeep = {name: nothing(name) for name in "bc"}, Upkeep(saves=True, rescued=rescued)
    return scene(replace(mine(), data=Data.ABSENT), peers, process=RUNNING, mine=seen, upkeep=upkeep)


def test_without_a_quorum_a_suspended_etcd_goes_on_once_it_has_long_served_nothing() -> None:
    o = suspended()
    memory, due = tick(Memory(), o, POLICY).memory, o.now + POLICY.restart_patience

    assert isinstance(tick(memory, replace(o, now=due), POLICY).step, Resume)
    assert isinstance(tick(memory, replace(o, now=due - 1), POLICY).step, Hold)
    assert isinstance(tick(memory, replace(o, now=due, process=RUNNING), POLICY).step, Hold)


@pytest.mark.parametrize("rescued", [None, ("ma", 49), ("an earlier member", 50)])
def test_an_etcd_on_deleted_data_is_ended_for_a_recovery_only_once_all_of_it_is_saved(
    rescued: tuple[str, int] | None,
) -> None:
    memory = settled(stranded(rescued)).memory
    before, after = (
        tick(memory, replace(stranded(each), now=memory.since + 1), POLICY) for each in (rescued, ("ma", 50))
    )

    assert (before.situation, type(before.step), before.memory.unsaved) == (Situation.RESEEDING, Hold, True)
    assert any("keep a copy and end it" in told for told in before.alarms)
    assert (type(after.step), after.memory.unsaved) == (Stop, False)


def test_an_etcd_on_deleted_data_is_saved_as_soon_as_no_quorum_serves() -> None:
    o = replace(stranded(), peers=dict.fromkeys("bc", Unknown("silent")))

    decision = tick(Memory(), o, POLICY)

    assert (decision.situation, decision.memory.unsaved) == (Situation.WAITING_FOR_QUORUM, True)
    assert not tick(Memory(), replace(o, upkeep=Upkeep(saves=False)), POLICY).memory.unsaved


def test_while_a_leader_is_named_it_is_saved_once_and_not_after_every_write() -> None:
    """A learner sees no quorum where the other agents are silent, and applies on."""

    def unsaved(leader: str, rescued: tuple[str, int] | None, *, stops: bool = False, lost: bool = False) -> bool:
        o = stranded(rescued)
        status = MemberStatus("ma", "c1", leader, 2, 50, 50, 7, is_learner=leader == "mb")
        o = replace(o, mine=Known(Cluster(status, (), readable=False)))
        o = o if lost else replace(o, peers=dict.fromkeys("bc", Unknown("silent")))
        o = replace(o, intent=Intent(stopping_since=o.now if stops else None))
        return tick(settled(o).memory, o, POLICY).memory.unsaved

    before = ("ma", 49)

    assert [unsaved("mb", before), unsaved("mb", before, stops=True), unsaved("ma", before)] == [False] * 3
    assert [unsaved("mb", None), unsaved("mb", ("an earlier member", 49)), unsaved("", before)] == [True] * 3
    assert unsaved("ma", before, stops=True), "the leader stops last, and may be alone with the last writes"
    assert unsaved("mb", before, lost=True), "a learner names a dead leader for ever"


def test_a_stop_awaits_that_snapshot_through_a_look_without_an_answer_but_not_for_ever() -> None:
    def step(o: Observation, waited: float) -> type:
        memory = settled(o).memory
        return type(tick(memory, replace(o, intent=Intent(stopping_since=o.now - waited)), POLICY).step)

    unborn = replace(stranded(), mine=Unknown("no answer"))
    slow = replace(unborn, process=replace(RUNNING, answered=True))
    limit = POLICY.stop_patience + POLICY.final_patience

    assert [step(o, limit - 1) for o in (stranded(), slow, stranded(("ma", 50)))] == [Hold, Hold, Stop]
    assert step(stranded(), limit) is Stop
    assert step(unborn, limit - 1) is Stop, "an etcd that has never answered may have no files yet"


def test_voters_that_are_known_to_be_lost_are_not_said_to_be_awaited() -> None:
    o = scene(mine(), {name: nothing(name) for name in "bc"}, process=RUNNING)

    at_first = tick(Memory(), o, POLICY)

    assert "b (wiped) and c (wiped) will not come back" in at_first.because
    assert at_first.because.endswith("unless a leader turns up after all")


def test_the_losses_of_an_earlier_generation_are_not_told_of_mine_where_the_store_was_rolled_back() -> None:
    stamp = replace(mine().stamp, generation=2, cluster_id="c2")
    joined = {name: says(name, Holding.RUNNING, generation=2, cluster_id="c2") for name in "de"}
    o = scene(mine(stamp=stamp, cluster_id="c2"), {**joined, "b": None, "c": None}, gone=("b", "c"), process=RUNNING)

    at_first = tick(Memory(), o, POLICY)

    assert "lost for good" not in at_first.because
    assert "the registry has lost the charter of generation 2" in at_first.because


def test_a_learner_that_names_a_lost_leader_does_not_say_that_it_catches_up() -> None:
    learner = Cluster(MemberStatus("ma", "c1", "mb", 2, 50, 50, 7, is_learner=True), (), readable=False)
    voters = founding(founders=(voter("b"),))
    o = scene(mine(), {"b": nothing("b")}, charters=(voters,), process=RUNNING, mine=Known(learner))

    assert (tick(Memory(), o, POLICY).situation, settled(o).situation) == (Situation.CATCHING_UP, Situation.RESEEDING)


def test_each_of_those_who_are_too_few_takes_the_final_snapshot() -> None:
    five = founding(founders=tuple(map(voter, "abcde")))
    a, b = (MemberStatus(f"m{name}", "c1", "", 2, 50, 50, 7, is_learner=False) for name in "ab")
    members = tuple(Member(v.member_id, v.name, v.peer_urls) for v in five.founders)
    leaderless = Known(Cluster(a, members, readable=False, statuses={"mb": Known(b)}))
    peers = {"b": says("b", Holding.RUNNING), **dict.fromkeys("cde")}
    o = scene(mine(), peers, charters=(five,), process=RUNNING, mine=leaderless)

    step = settled(replace(o, intent=replace(o.intent, stopping_since=o.now))).step

    assert isinstance(step, Stop)
    assert step.final


@pytest.mark.parametrize(("process", "is_breach"), [(RUNNING, False), (Stopped(), True)])
def test_an_only_voter_that_runs_lacks_nothing_by_what_was_read_before_its_start(
    process: Running | Stopped, *, is_breach: bool
) -> None:
    learner = says("b", Holding.HOLDING, (2, 90), committed=90, is_learner=True)
    o = scene(mine(), {"b": learner}, charters=(founding(founders=(voter("a"),)),), process=process)

    assert bool(forgetful(View(o))) is is_breach
