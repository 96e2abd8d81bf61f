"""Who takes the next snapshot and when, from what every node sees."""

from __future__ import annotations

from datetime import UTC, datetime
from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from eco.core import model as m
from eco.core.schedule import (
    JITTER,
    SKEW,
    Schedule,
    Take,
    Unchanged,
    Wait,
    choose,
    covers,
    every,
    is_outgrown,
    newest_of,
    overdue,
    owner,
    since,
)
from eco.core.sight import Known, Sight, Unknown
from eco.core.view import View

NOW = 1_800_000_000.0
HALF_AN_HOUR = 1800.0
AFTER = every(HALF_AN_HOUR)


def snapshot(age: float, *, index: int = 100, said: str | None = None) -> m.Snapshot:
    at = datetime.fromtimestamp(NOW - age, UTC).isoformat(timespec="milliseconds") if said is None else said
    return m.Snapshot("k", 7, 1, 2, index, 1, cluster_id="c", taken_at=at, raw_sha256="00")


def status(index: int = 100, *, cluster: str = "c") -> m.MemberStatus:
    return m.MemberStatus("a", cluster, "a", 1, index, index, 7, is_learner=False)


# ---------------------------------------------------------------- when


def test_a_generation_without_snapshot_gets_one_at_once() -> None:
    assert choose(None, status(), checked=None, now=NOW, after=AFTER) == Take("this generation has no snapshot yet")


def test_the_next_is_due_an_interval_after_the_last_whoever_took_it() -> None:
    waits = choose(snapshot(60), status(101), checked=None, now=NOW, after=AFTER)

    assert isinstance(waits, Wait)
    assert HALF_AN_HOUR * (1 - JITTER) - 60 <= waits.until - NOW <= HALF_AN_HOUR - 60
    assert isinstance(choose(snapshot(HALF_AN_HOUR), status(101), checked=None, now=NOW, after=AFTER), Take)


def test_when_nothing_is_new_that_is_the_answer_until_the_next_time() -> None:
    old = snapshot(86400)

    assert choose(old, status(), checked=None, now=NOW, after=AFTER) == Unchanged(old)
    assert isinstance(choose(old, status(), checked=NOW - 60, now=NOW, after=AFTER), Wait)
    assert isinstance(choose(old, status(101), checked=NOW - 1800, now=NOW, after=AFTER), Take)


def test_one_is_due_for_other_voters_once_the_newest_is_a_minute_old() -> None:
    newest = replace(snapshot(60), voters=("a", "b", "c"))

    assert is_outgrown(newest, status(101), ("a", "b", "d"), NOW)
    assert not is_outgrown(newest, status(101), ("a", "b", "d"), NOW - 1)
    assert is_outgrown(newest, status(101), ("a", "b"), NOW), "who has left takes its disk along"
    assert not is_outgrown(newest, status(101), ("a", "b", "c"), NOW)
    assert is_outgrown(snapshot(60), status(101), ("a",), NOW), "it does not tell its voters"
    assert is_outgrown(newest, status(101), ("a", "b", "c"), NOW, ("d",)), "it has come and gone"
    assert not is_outgrown(replace(newest, removed=("d", "e")), status(101), ("a", "b", "c"), NOW, ("d",))


@pytest.mark.parametrize(("term", "index"), [(1, 101), (1, 500), (2, 50)])
def test_none_is_due_for_a_new_voter_that_would_not_become_the_newest(term: int, index: int) -> None:
    """Disks were set back, or the clock of who took it is ahead."""
    newest = replace(snapshot(60, index=index), term=term, voters=("a",))

    assert not is_outgrown(newest, status(101), ("a", "b"), NOW)


def test_what_moves_no_revision_is_new_all_the_same() -> None:
    """A user was added: the revision stands, the index moves."""
    assert not covers(snapshot(60, index=100), status(101))
    assert covers(snapshot(60, index=100), status(100))
    assert not covers(snapshot(60), status(cluster="another"))


def test_a_snapshot_that_ends_in_entries_of_an_old_leader_does_not_hold_those_of_the_new_one() -> None:
    assert not covers(snapshot(60, index=200), replace(status(100), term=2))


@pytest.mark.parametrize("said", ["", "soon", "2999-01-01T00:00:00Z"])
def test_a_time_that_cannot_be_does_not_keep_the_next_one_waiting(said: str) -> None:
    newest = snapshot(0, said=said)

    assert isinstance(choose(newest, status(101), checked=None, now=NOW, after=AFTER), Take)
    assert isinstance(choose(newest, status(100), checked=None, now=NOW, after=AFTER), Unchanged)
    assert isinstance(choose(newest, status(100), checked=NOW, now=NOW, after=AFTER), Wait)


@given(st.floats(-1e9, 1e9), st.floats(0, 1e6))
def test_a_clock_that_jumps_delays_the_next_by_little(jump: float, age: float) -> None:
    """Whatever the clock does, one that is right again has its next snapshot within an interval and the skew."""
    newest = snapshot(age - jump)

    decided = choose(newest, status(101), checked=None, now=NOW, after=AFTER)

    if isinstance(decided, Wait):
        assert decided.until - NOW <= HALF_AN_HOUR + SKEW


@given(st.floats(0, 4e9))
def test_an_interval_is_never_exceeded_and_agreed_upon_by_all(at: float) -> None:
    assert AFTER(at) - at + 1e-3 >= HALF_AN_HOUR * (1 - JITTER)
    assert AFTER(at) - at <= HALF_AN_HOUR + 1e-3
    assert every(HALF_AN_HOUR)(at) == AFTER(at)


def test_two_that_were_missed_are_overdue() -> None:
    assert not overdue(NOW - 0.9 * HALF_AN_HOUR, NOW, AFTER)
    assert not overdue(NOW - 1.7 * HALF_AN_HOUR, NOW, AFTER)
    assert overdue(NOW - 2 * HALF_AN_HOUR, NOW, AFTER)


def test_a_check_counts_as_much_as_a_snapshot() -> None:
    assert since(snapshot(5000), NOW - 60, NOW) == NOW - 60
    assert since(None, None, NOW) is None


def test_the_newest_of_a_generation_is_the_best_of_ours() -> None:
    ours = [replace(snapshot(9), key="1"), replace(snapshot(5), key="2"), replace(snapshot(1), key="3", generation=3)]

    assert newest_of([m.Snapshot("orig", 1, 1), *ours], 2) == ours[1]
    assert newest_of([m.Snapshot("orig", 1, 1)], 0) is None


def test_there_is_a_rhythm_unless_it_is_switched_off() -> None:
    assert Schedule().on
    assert Schedule(interval=0, cron="0 * * * *").on
    assert not Schedule(interval=0).on


# ---------------------------------------------------------------- who


def looks(me: str, *says: m.Report, leader: str = "b", names: str = "abc") -> m.Observation:
    """What `me` sees of a cluster that serves; `says` replaces what peers report."""
    said = {report.name: report for report in says}
    members = tuple(m.Member(name, name, (f"http://{name}:2380",)) for name in names)
    peers: dict[str, Sight[m.Report]] = {n: Known(said.get(n, report(n))) for n in names if n != me}
    statuses = {n: Known(replace(status(), member_id=n, leader=leader)) for n in names if n != me}
    mine = m.Cluster(replace(status(), member_id=me, leader=leader), members, readable=True, statuses=statuses)
    group = m.Group(tuple(m.Instance(name, name) for name in names), desired=len(names))
    stamp = m.Stamp(me, "i", "n", generation=2, member_id=me, cluster_id="c", started=True)
    return m.Observation(
        now=0.0,
        me=me,
        cluster="k",
        group=Known(group),
        disk=Known(m.Disk(stamp, m.Data.PRESENT)),
        process=m.Running(1, 0.0),
        registry=Unknown("no answer"),
        peers=peers,
        mine=Known(mine),
    )


def report(name: str) -> m.Report:
    return m.Report(name, f"i{name}", "n", "SERVING", "", m.Holding.RUNNING, member_id=name, serving=True)


def owners(o: m.Observation) -> str:
    return owner(View(o), saving=False, failing=False)


@pytest.mark.parametrize("me", ["a", "b", "c"])
def test_everybody_names_the_first_follower(me: str) -> None:
    assert owners(looks(me)) == "a"
    assert owners(looks(me, leader="a")) == "b"


def test_the_only_node_takes_its_own() -> None:
    assert owners(looks("a", leader="a", names="a")) == "a"


@pytest.mark.parametrize(
    "away", [{"paused": True}, {"stopping": True}, {"leaving": True}, {"serving": False}, {"member_id": "another"}]
)
def test_one_that_is_away_is_passed_over(away: dict[str, bool | str]) -> None:
    assert owners(looks("b", replace(report("a"), **away))) == "c"


def test_an_agent_that_is_silent_is_passed_over() -> None:
    o = looks("c")

    assert owners(replace(o, peers={**o.peers, "a": Unknown("no answer")})) == "c"


def test_one_whose_snapshots_fail_is_relieved_even_by_the_leader() -> None:
    failing = [replace(report(name), save_fails=True) for name in "ac"]

    assert owners(looks("b", *failing)) == "b"
    assert owner(View(looks("b", *failing)), saving=False, failing=True) == "a", (
        "when all fail, the first goes on trying"
    )


def test_whoever_is_saving_stays_the_owner_until_it_is_done() -> None:
    assert owners(looks("a", replace(report("c"), saving=True), leader="a")) == "c"
    assert owner(View(looks("c", leader="c")), saving=True, failing=False) == "c"


@pytest.mark.parametrize("intent", [m.Intent(paused=True), m.Intent(stopping_since=0.0), m.Intent(leaving_since=0.0)])
def test_a_node_that_is_away_does_not_name_itself(intent: m.Intent) -> None:
    assert owners(replace(looks("a"), intent=intent)) == "c"


def test_without_a_linearizable_read_nobody_is_the_owner() -> None:
    o = looks("a")
    assert isinstance(o.mine, Known)

    assert owners(replace(o, mine=Known(replace(o.mine.value, readable=False)))) == ""


@given(st.lists(st.sampled_from("abc"), min_size=60, max_size=400), st.data())
def test_whoever_is_the_owner_meanwhile_none_is_left_out_and_none_taken_twice(
    owners: list[str], data: st.DataObject
) -> None:
    """A minute each: somebody owns, by a clock of its own, which is wrong by less than the skew."""
    error = {name: data.draw(st.floats(-SKEW / 2, SKEW / 2), label=name) for name in "abc"}
    newest, taken = snapshot(0), [NOW]
    for minute, name in enumerate(owners):
        now = NOW + 60.0 * minute
        decided = choose(newest, status(101 + minute), checked=None, now=now + error[name], after=AFTER)
        if isinstance(decided, Take):
            newest = snapshot(NOW - now - error[name], index=101 + minute)
            taken.append(now)

    gaps = [later - earlier for earlier, later in pairwise(taken)]
    assert all(gap >= HALF_AN_HOUR * (1 - JITTER) - SKEW for gap in gaps)
    assert all(gap <= HALF_AN_HOUR + SKEW + 60 for gap in [*gaps, NOW + 60 * len(owners) - taken[-1]])
