"""Upkeep: room in databases, full ones, data that differs, slow disks; and the vetting of what follows."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import pytest
from msgspec.structs import replace

from eco.core import upkeep as room
from eco.core.agreement import Agreement, agreement, odd_one
from eco.core.decision import Memory, Situation
from eco.core.model import Comparison, Intent, Running, Setup, Stopped, Upkeep
from eco.core.sight import Known, Unknown
from eco.core.steps import Hold, MoveLeader, RemoveMember, Restart, Rewrite, Start, WriteRoster
from eco.core.vetting import vet
from eco.core.view import DEFAULT_QUOTA, View
from tests.core.test_renewal import OLD, POLICY, WELL, alone, leader, mine_is_due, settled, without
from tests.core.worlds import NOW, Book, Mine, Peer, Says, Seat, Where, World, observation, on_record

if TYPE_CHECKING:
    from eco.core.model import Observation

GIB: Final = 1 << 30
FULL = ("memberID:1 alarm:NOSPACE ",)
OPEN = Upkeep(window=True)
NEWER = Setup("3.7.1", OLD.parts)
two = replace(mine_is_due, peers=WELL[:1])


def with_database(
    o: Observation, size: int, used: int, *errors: str, upkeep: Upkeep = OPEN, **mine: Any
) -> Observation:
    """Every member's database has this size, of which so much is in use; my etcd has run for long."""
    assert isinstance(o.mine, Known)
    cluster = o.mine.value
    same: dict[str, Any] = {"db_size": size, "db_in_use": used, "errors": errors, "version": OLD.etcd}
    others = {
        i: Known(replace(sight.value, **same)) if isinstance(sight, Known) else sight
        for i, sight in cluster.statuses.items()
    }
    told = replace(cluster, mine=replace(cluster.mine, **same, **mine), statuses=others)
    process = Running(7, since=o.now - 2 * room.RESTED, setup=OLD)
    return replace(o, mine=Known(told), process=process, setup=Known(OLD), upkeep=upkeep)


def holey(world: World = mine_is_due, **changes: Any) -> Observation:
    return with_database(observation(world), GIB, GIB // 4, **changes)


# ---------------------------------------------------------------- room


def test_a_database_of_which_much_is_free_is_rewritten_in_its_turn() -> None:
    assert settled(holey()).step == Rewrite("start etcd anew, in its turn, for a defragmented database", spared=True)
    waiting = replace(mine_is_due, peers=(replace(WELL[0], says=Says.VOTER), WELL[1]))
    decision = settled(holey(waiting))
    assert isinstance(decision.step, Hold)
    assert decision.memory.renewing


def test_the_leaders_is_the_last_after_it_has_handed_over() -> None:
    assert isinstance(settled(holey(leader)).step, MoveLeader)


@pytest.mark.parametrize(
    "o",
    [
        holey(upkeep=Upkeep(window=False)),
        holey(upkeep=replace(OPEN, not_before=NOW + 1)),
        holey(upkeep=replace(OPEN, rewriting=True)),
        with_database(observation(mine_is_due), GIB, GIB * 3 // 4),
        with_database(observation(mine_is_due), GIB // 8, GIB // 64),
        with_database(observation(mine_is_due), GIB, 0),
        replace(holey(), process=Running(7, since=NOW - 60, setup=OLD)),
        replace(holey(), setup=Known(NEWER)),
        replace(holey(), intent=Intent(paused=True)),
        holey(two),
        holey(alone),
    ],
)
def test_a_database_is_left_alone_where_little_is_free_or_something_else_is_at_stake(o: Observation) -> None:
    assert not isinstance(settled(o).step, Rewrite | MoveLeader)


@pytest.mark.parametrize("world", [two, alone])
def test_without_members_to_spare_it_is_done_for_a_full_cluster_or_a_person(world: World) -> None:
    for o in (holey(world, upkeep=Upkeep(asked=True)), with_database(observation(world), 2 * GIB, GIB, *FULL)):
        assert isinstance(settled(o).step, Rewrite)


def test_a_database_about_to_be_full_is_rewritten_whatever_the_time_of_day() -> None:
    o = with_database(observation(mine_is_due), 15 * GIB // 8, GIB, upkeep=Upkeep(window=False))
    assert isinstance(settled(o).step, Rewrite)


def test_nothing_starts_etcd_on_a_database_that_is_being_rewritten() -> None:
    o = replace(observation(replace(mine_is_due, mine=Mine.NONE)), process=Stopped(), upkeep=Upkeep(rewriting=True))
    decision = settled(o)
    assert decision.situation is Situation.DORMANT
    assert "being rewritten" in decision.because
    assert vet(Start(""), View(o), Memory(), POLICY).startswith("I3")
    assert isinstance(settled(replace(o, upkeep=Upkeep())).step, Start)


def test_a_member_whose_database_is_rewritten_for_long_keeps_its_place() -> None:
    silent = Peer("b", Where.PRESENT, Says.HOLDING, Seat.SILENT)
    world = replace(
        leader, peers=(silent, WELL[1], Peer("d", Where.PRESENT, Says.EMPTY, Seat.NONE)), book=Book.CONFIRMED
    )
    o = on_record(observation(world))
    assert isinstance(settled(o).step, WriteRoster)
    report = o.peers["b"]
    assert isinstance(report, Known)
    rewrites = replace(o, peers={**o.peers, "b": Known(replace(report.value, rewriting=True))})
    assert isinstance(settled(rewrites).step, Hold)
    due = observation(replace(world, book=Book.STRAY))
    kept = replace(due, peers=rewrites.peers)
    gone = RemoveMember("mb", "b", is_learner=False, because="")
    patient = Memory(silent={"mb": NOW - 1000})
    assert vet(gone, View(due), patient, POLICY) == ""
    assert vet(gone, View(kept), patient, POLICY).startswith("I5: it is neither")


@pytest.mark.parametrize(
    ("rule", "o"),
    [
        ("I5: without this member", holey(replace(two, peers=(WELL[0],)))),
        ("I5: no etcd is restarted", replace(holey(), mine=without(holey(), "mc"))),
        ("I9: it is not this node's turn", holey(leader)),
        ("I9: this node has other orders", replace(holey(), setup=Known(NEWER))),
        ("I9: this node has other orders", replace(holey(), intent=Intent(paused=True))),
        ("I9: this node has other orders", holey(upkeep=Upkeep(rewriting=True))),
    ],
)
def test_the_vetting_refuses_to_stop_an_etcd_for_room_where_it_is_needed(rule: str, o: Observation) -> None:
    assert vet(Rewrite(""), View(o), Memory(), POLICY).startswith(rule)


# ---------------------------------------------------------------- a full database


@pytest.mark.parametrize(
    ("size", "used", "errors", "due"),
    [
        (GIB, GIB, (), None),
        (GIB, GIB, FULL, room.Disarm()),
        (2 * GIB, 2 * GIB, FULL, room.Compact(7)),
        (2 * GIB, GIB, FULL, room.Await("the members' databases are rewritten, one after the other")),
    ],
)
def test_a_full_database_is_compacted_only_where_rewriting_makes_no_room(
    size: int, used: int, errors: tuple[str, ...], due: room.Relief | None
) -> None:
    o = with_database(observation(leader), size, used, *errors, revision=7)
    assert room.relief(View(o), 0) == due


def test_a_person_is_told_where_the_keys_themselves_fill_it() -> None:
    o = with_database(observation(leader), 2 * GIB, 2 * GIB, *FULL, revision=7)
    told = room.relief(View(o), 7)
    assert isinstance(told, room.Await)
    assert "the keys themselves fill a, b, c" in told.because


def test_each_database_is_held_against_the_quota_of_its_own_node() -> None:
    """By mine there is room, and the alarm would be taken back and raised again for ever."""
    o = with_database(observation(leader), GIB, GIB, *FULL, revision=7)
    report = o.peers["b"]
    assert isinstance(report, Known)
    view = View(replace(o, peers={**o.peers, "b": Known(replace(report.value, quota=GIB))}))

    assert room.relief(view, 0) == room.Compact(7)
    told = room.relief(view, 7)
    assert isinstance(told, room.Await)
    assert "the keys themselves fill b (1024 of 1024 MiB)" in told.because


def test_what_fills_a_database_is_either_free_to_be_given_back_or_a_persons_matter() -> None:
    for size in range(90, 101):
        for used in range(80, size + 1):
            sizes = (size * DEFAULT_QUOTA // 100 + 1, used * DEFAULT_QUOTA // 100 + 1, *FULL)
            due = room.relief(View(with_database(observation(leader), *sizes, revision=7)), 7)
            assert isinstance(due, room.Await)
            rewritten = isinstance(settled(with_database(observation(mine_is_due), *sizes)).step, Rewrite)
            assert rewritten is ("the keys themselves" not in due.because), (size, used)


def test_a_full_cluster_awaits_no_dead_member() -> None:
    """It would refuse writes for ever where nobody takes its place. One that comes back full raises the alarm anew."""
    o = with_database(observation(leader), GIB, GIB, *FULL)
    assert room.relief(View(replace(o, mine=without(o, "mc"))), 0) == room.Disarm()
    assert room.relief(View(with_database(observation(mine_is_due), GIB, GIB, *FULL)), 0) is None

    o = with_database(observation(mine_is_due), 2 * GIB, GIB, *FULL)
    o = replace(o, mine=without(o, "mc"), peers={**o.peers, "c": Unknown("no answer")})
    assert isinstance(settled(o, seconds=60).step, Hold), "it may come back"
    assert isinstance(settled(o, seconds=200).step, Rewrite)


# ---------------------------------------------------------------- data that differs

VOTERS = frozenset({"ma", "mb", "mc"})


@pytest.mark.parametrize(
    ("digests", "said"),
    [
        ({"ma": "1", "mb": "1", "mc": "1"}, Agreement.SAME),
        ({"ma": "1", "mb": "1"}, Agreement.UNKNOWN),
        ({}, Agreement.UNKNOWN),
        ({"ma": "1", "mb": "2"}, Agreement.DIFFERENT),
        ({"ma": "1", "mb": "1", "mc": "1", "gone": "2"}, Agreement.SAME),
    ],
)
def test_members_agree_only_when_all_have_told_and_differ_when_two_do(digests: dict[str, str], said: Agreement) -> None:
    assert agreement(Comparison(5, digests), VOTERS) is said


def compared(o: Observation, *digests: str) -> Observation:
    """a, b and c told these digests, in comparisons one after the other; `-` is nothing."""
    each = (dict(zip(("ma", "mb", "mc"), told, strict=True)) for told in digests)
    told = (Comparison(n, {i: d for i, d in one.items() if d != "-"}) for n, one in enumerate(each, 5))
    return replace(o, upkeep=Upkeep(compared=tuple(told)))


@pytest.mark.parametrize(
    ("digests", "odd"),
    [
        (("112", "112"), "mc"),
        (("121", "343"), "mb"),
        (("112",), ""),
        (("112", "111"), ""),
        (("112", "121"), ""),
        (("12-", "12-"), ""),
        (("123", "123"), ""),
    ],
)
def test_the_odd_one_out_is_named_twice_against_a_majority(digests: tuple[str, ...], odd: str) -> None:
    assert odd_one(View(compared(observation(leader), *digests))) == odd


def test_a_member_whose_data_differs_is_replaced_and_told() -> None:
    o = compared(observation(leader), "112", "112")
    decision = settled(o)
    assert isinstance(decision.step, WriteRoster)
    assert {voter.name for voter in decision.step.voters} == {"a", "b"}
    assert decision.alarms == ("the data of c differs from that of the other members at revision 6",)
    due = replace(observation(replace(leader, book=Book.DUE_REMOVE)), upkeep=o.upkeep)
    gone = RemoveMember("mc", "c", is_learner=False, because="")
    assert vet(gone, View(due), Memory(), POLICY) == ""
    once = replace(due, upkeep=Upkeep(compared=o.upkeep.compared[:1]))
    assert vet(gone, View(once), Memory(), POLICY).startswith("I5: it is neither")


def test_a_leader_whose_own_data_differs_hands_over_to_be_removed() -> None:
    assert isinstance(settled(compared(observation(leader), "211", "211")).step, MoveLeader)


def test_where_no_majority_agrees_a_person_has_to_choose() -> None:
    decision = settled(compared(observation(leader), "123", "123"))
    assert isinstance(decision.step, Hold)
    assert "no majority agrees" in decision.alarms[0]


# ---------------------------------------------------------------- a slow disk


def disks(o: Observation, mine: float | None, **others: float | None) -> Observation:
    """How long syncs take."""
    peers = {
        name: Known(replace(sight.value, sync=others.get(name))) if isinstance(sight, Known) else sight
        for name, sight in o.peers.items()
    }
    return replace(o, peers=peers, upkeep=Upkeep(sync=mine))


def hanging(*, others_read: bool) -> Observation:
    """I lead, and no read is confirmed in time, or none through me."""
    o = disks(observation(leader), 0.4, b=0.02, c=0.01)
    assert isinstance(o.mine, Known)
    hangs = Known(replace(o.mine.value, readable=False))
    return replace(o, mine=hangs, theirs=o.mine if others_read else o.theirs)


def test_a_leader_with_a_slow_disk_hands_over_to_the_member_with_the_fastest() -> None:
    step = settled(disks(observation(leader), 0.4, b=0.02, c=0.01)).step
    assert isinstance(step, MoveLeader)
    assert step.name == "c"


@pytest.mark.parametrize(
    "o",
    [
        disks(observation(leader), 0.1, b=0.01, c=0.01),
        disks(observation(leader), None, b=0.01, c=0.01),
        disks(observation(leader), 0.4, b=0.3, c=None),
        disks(observation(mine_is_due), 0.4, b=0.01, c=0.01),
    ],
)
def test_nobody_hands_over_without_somebody_who_is_known_to_be_much_faster(o: Observation) -> None:
    assert isinstance(settled(o).step, Hold)


def test_one_slow_moment_moves_nobody() -> None:
    assert isinstance(settled(disks(observation(leader), 0.4, b=0.01, c=0.01), seconds=3).step, Hold)


@pytest.mark.parametrize("others_read", [True, False])
def test_a_leader_whose_disk_is_too_slow_for_a_read_in_time_hands_over_just_the_same(*, others_read: bool) -> None:
    decision = settled(hanging(others_read=others_read))
    assert decision.situation is (Situation.DEGRADED if others_read else Situation.WAITING_FOR_QUORUM)
    assert isinstance(decision.step, MoveLeader)
    assert decision.refused == ()


# ---------------------------------------------------------------- another version


def upgraded(saved: float | None, *errors: str, saves: bool = True) -> Observation:
    upkeep = Upkeep(saves=saves, saved=saved)
    return replace(with_database(observation(mine_is_due), 1, 1, *errors, upkeep=upkeep), setup=Known(NEWER))


def test_another_version_of_etcd_is_started_after_a_snapshot() -> None:
    for o in (upgraded(None), upgraded(NOW - 7200)):
        decision = settled(o)
        assert decision.because.endswith("once a snapshot is taken")
        assert decision.memory.unsaved
        assert vet(Restart("", renews=True), View(o), Memory(), POLICY).startswith("I2")
    for o in (upgraded(NOW - 60), upgraded(None, saves=False)):
        assert isinstance(settled(o).step, Restart)


def test_a_snapshot_that_cannot_be_read_is_no_way_back_and_calls_for_no_other() -> None:
    o = upgraded(NOW - 60)
    o = replace(o, upkeep=replace(o.upkeep, unreadable=True))

    decision = settled(o)

    assert decision.because.endswith("once the newest snapshot has been read back")
    assert not decision.memory.unsaved
    assert vet(Restart("", renews=True), View(o), Memory(), POLICY).startswith("I2")


def test_another_version_of_etcd_is_not_started_in_a_cluster_with_an_alarm() -> None:
    o = upgraded(NOW - 60, "memberID:1 alarm:CORRUPT ")
    assert isinstance(settled(o).step, Hold)
    assert vet(Restart("", renews=True), View(o), Memory(), POLICY).startswith("I9: another version")


def test_a_member_that_is_silent_is_no_odd_one() -> None:
    o = compared(observation(leader), "11-", "11-")
    assert odd_one(View(o)) == ""
    assert isinstance(settled(replace(o, registry=Unknown("no route"))).step, Hold)
