"""A log that has committed what the leader's lacks; and those that only look so. The leader's is a file."""

from __future__ import annotations

import asyncio
from functools import partial
from typing import TYPE_CHECKING

import pytest
from google_crc32c import extend
from msgspec.structs import replace

from eco.agent.care import Care
from eco.agent.tails import Tails
from eco.core.decision import Memory
from eco.core.model import (
    Cluster,
    Data,
    Fingerprint,
    Holding,
    Loss,
    Member,
    Origin,
    Running,
    Stopped,
    Tail,
    Upkeep,
    Verdict,
)
from eco.core.sight import Known
from eco.core.steps import Adopt, Found, Hold, Start
from eco.core.tick import tick
from eco.etcd import wal
from tests.core.scenes import POLICY, founding, made_ready, mine, says, scene, url, voter
from tests.core.test_news import led, status
from tests.core.test_traces import settled
from tests.etcd.test_wal import Writer
from tests.status.worlds import page_of

if TYPE_CHECKING:
    from pathlib import Path

    from eco.core.model import Observation, Report
    from eco.core.steps import Step

AHEAD = says("b", Holding.HOLDING, (1, 60), committed=60)
"""The leader has term 2, and has committed 50."""
SAME = extend(0, b"value")
"""The checksum of each of its entries."""


def written(directory: Path, opening: int = 50) -> Path:
    """The leader's log, whose term begins at this index."""
    writer = Writer()
    for index in range(1, 51):
        writer.entry(1 if index < opening else 2, index)
        writer.state(2, 0xA, index - 1)
    return writer.save(directory)


def reading(log: Path, care: Care) -> Tails:
    return Tails(care, partial(wal.outlasted, log), partial(wal.entry_from, log), lambda: None)


async def compared(o: Observation, log: Path) -> Step:
    care = Care()
    tails = reading(log, care)
    tails.seen(o)
    await tails.turn()
    return settled(replace(o, upkeep=care.facts)).step


@pytest.mark.parametrize(
    ("report", "lost"),
    [
        pytest.param(AHEAD, True, id="beyond the leader"),
        pytest.param(replace(AHEAD, committed=50), True, id="at its own entry"),
        pytest.param(replace(AHEAD, holding=Holding.RUNNING), True, id="started, and never served"),
        pytest.param(replace(AHEAD, committed=49), False, id="a tail that nobody followed"),
        pytest.param(replace(AHEAD, last_term=2), False, id="its word is younger than the leader's"),
        pytest.param(replace(AHEAD, last_term=0), False, id="no term"),
        pytest.param(replace(AHEAD, holding=Holding.DAMAGED), False, id="damaged"),
        pytest.param(replace(AHEAD, guest=True), False, id="a copy"),
        pytest.param(replace(AHEAD, forced=True), False, id="forced"),
        pytest.param(replace(AHEAD, cluster_id="c9"), False, id="another cluster"),
    ],
)
async def test_only_what_cannot_be_in_one_history_is_registered(report: Report, tmp_path: Path, *, lost: bool) -> None:
    step = await compared(led("b", reports={"b": report}), written(tmp_path))

    assert isinstance(step, Adopt) == lost


async def test_a_sound_log_that_gave_a_recovery_less_than_it_holds_is_of_no_other_history(tmp_path: Path) -> None:
    """Its report names the term of the last entry that came of it, and all that the whole log calls committed."""
    side, restored = made_ready()
    restored = replace(restored, term=1, index=30, dropped="etcd dies of entry 31")
    frozen = scene(mine((2, 50), committed=50, pledge=2, side=side, restored=restored), {"b": None, "c": None})
    report = page_of(frozen, served_at=None).report

    step = await compared(led("b", reports={"b": replace(report, name="b", member_id="mb")}), written(tmp_path))

    assert not isinstance(step, Adopt)


async def test_what_the_leader_has_not_committed_contradicts_nothing(tmp_path: Path) -> None:
    """It may be deposed by the time that its log is read."""
    writer = Writer()
    writer.entry(1, 50)
    writer.state(2, 0xA, 50)
    writer.entry(2, 51)

    assert not isinstance(await compared(led("b", reports={"b": AHEAD}), writer.save(tmp_path)), Adopt)


async def test_a_log_that_the_leader_does_not_work_on_is_not_read(tmp_path: Path) -> None:
    o, care = led("b", reports={"b": AHEAD}), Care()
    assert isinstance(o.disk, Known)
    tails = reading(written(tmp_path), care)

    tails.seen(replace(o, disk=Known(replace(o.disk.value, data=Data.ABSENT))))
    await tails.turn()

    assert care.facts.tail is None


async def test_what_was_written_since_covers_nothing_up(tmp_path: Path) -> None:
    o = led("b", reports={"b": replace(AHEAD, committed=21)})
    assert isinstance(o.mine, Known)
    o = replace(o, mine=Known(replace(o.mine.value, mine=replace(o.mine.value.mine, revision=40))))

    step = await compared(o, written(tmp_path, opening=21))

    assert isinstance(step, Adopt)
    assert step.loss is not None
    assert (step.loss.index, step.loss.revision, step.loss.until) == (20, 10, 21)


async def test_a_peer_that_is_slow_to_start_costs_one_reading(tmp_path: Path) -> None:
    o, log = led("b", reports={"b": replace(AHEAD, committed=49)}), written(tmp_path / "wal")
    tails = reading(log, Care())
    tails.seen(o)
    await tails.turn()

    log.rename(tmp_path / "away")
    tails.seen(o)
    await tails.turn()

    tails.seen(led("b", reports={"b": AHEAD}))
    with pytest.raises(FileNotFoundError):
        await tails.turn()


async def test_data_without_a_number_is_told_of_once(tmp_path: Path) -> None:
    """It goes by the newest charter of its cluster."""
    o = led("b", reports={"b": replace(AHEAD, generation=2)})
    assert isinstance(o.registry, Known)
    again = replace(founding(), number=2, origin=Origin.ADOPTED, loss=Loss(50, 9, "", until=60))
    o = replace(o, registry=Known(replace(o.registry.value, charters=(founding(), again))))

    assert not isinstance(await compared(o, written(tmp_path)), Adopt)


def test_what_was_found_in_one_generation_is_not_told_of_the_next() -> None:
    o = replace(led(), upkeep=Upkeep(tail=Tail("b", 1, 1, until=60, begins=50)))
    assert isinstance(o.registry, Known)
    assert isinstance(settled(o).step, Adopt)

    again = replace(founding(), number=2, origin=Origin.ADOPTED, loss=Loss(49, 9, "", until=70))
    o = replace(o, registry=Known(replace(o.registry.value, charters=(founding(), again))))

    assert not isinstance(settled(o).step, Adopt)


async def test_two_without_a_number_are_not_told_of_in_turns(tmp_path: Path) -> None:
    shorter = says("c", Holding.HOLDING, (1, 55), committed=55, generation=2)
    o = led("b", reports={"b": replace(AHEAD, generation=2), "c": shorter})
    assert isinstance(o.registry, Known)
    again = replace(founding(), number=2, origin=Origin.ADOPTED, loss=Loss(49, 9, "", until=60))
    o = replace(o, registry=Known(replace(o.registry.value, charters=(founding(), again))))

    assert not isinstance(await compared(o, written(tmp_path)), Adopt)


def late(term: int, index: int, checksum: int) -> Report:
    """It has never served beside the leader, and does not know that its last entry was committed."""
    entry = Fingerprint(term, index, checksum)
    return says("b", Holding.HOLDING, (term, index), committed=20, entry=entry)


@pytest.mark.parametrize(
    ("report", "foreign"),
    [
        pytest.param(late(2, 40, SAME), False, id="the same entry"),
        pytest.param(late(2, 40, SAME ^ 1), True, id="another in its place"),
        pytest.param(late(2, 51, SAME), True, id="one that the leader of its term lacks"),
        pytest.param(late(3, 40, SAME), True, id="of a term that is to come"),
        pytest.param(late(9, -5, SAME), False, id="nonsense"),
        pytest.param(late(1, 25, SAME ^ 1), False, id="what founders write for themselves"),
    ],
)
async def test_the_last_entry_of_a_late_peer_is_compared(report: Report, tmp_path: Path, *, foreign: bool) -> None:
    step = await compared(led("b", reports={"b": report}), written(tmp_path, opening=30))

    assert isinstance(step, Adopt) == foreign
    if isinstance(step, Adopt):
        assert step.loss is not None
        assert (step.loss.index, step.loss.until) == (29, report.last_index)


async def test_what_a_leader_has_logged_since_its_look_is_its_own(tmp_path: Path) -> None:
    writer = Writer()
    writer.entry(2, 50)
    writer.entry(2, 51)

    step = await compared(led("b", reports={"b": late(2, 51, SAME)}), writer.save(tmp_path))

    assert not isinstance(step, Adopt)


async def test_who_has_served_beside_my_etcd_is_vouched_for_until_that_is_started_anew(tmp_path: Path) -> None:
    care = Care()
    tails, o = reading(tmp_path / "not read", care), led("b", reports={"b": late(2, 40, SAME)})
    tails.seen(led("b", reports={"b": says("b", Holding.RUNNING, serving=True)}))
    tails.seen(replace(o, upkeep=care.facts))
    await tails.turn()
    assert care.facts.vouches["b"]

    assert isinstance(o.process, Running)
    tails.seen(replace(o, process=replace(o.process, pid=o.process.pid + 1)))

    assert "b" not in care.facts.vouches


async def test_a_log_is_foreign_only_until_its_holder_has_set_it_aside(tmp_path: Path) -> None:
    care = Care()
    tails = reading(written(tmp_path, opening=30), care)
    tails.seen(led("b", reports={"b": late(2, 51, SAME)}))
    await tails.turn()
    assert care.facts.vouches["b"] is False

    tails.seen(led("b", reports={"b": says("b", Holding.EMPTY)}))

    assert "b" not in care.facts.vouches


@pytest.mark.parametrize(
    ("vouches", "at_once", "at_last"),
    [
        pytest.param({"a": True}, Start, Start, id="vouched for"),
        pytest.param({"a": False}, Hold, Hold, id="foreign"),
        pytest.param({"c": True}, Hold, Start, id="the leader's agent does not reach me"),
        pytest.param(None, Start, Start, id="it compares nothing"),
    ],
)
def test_a_late_peer_awaits_its_verdict(vouches: dict[str, bool] | None, at_once: type, at_last: type) -> None:
    o = beside_a_leader(vouches)

    assert (type(tick(Memory(), o, POLICY).step), type(settled(o).step)) == (at_once, at_last)


def beside_a_leader(vouches: dict[str, bool] | None) -> Observation:
    """What a sees, whose etcd is yet to be started, while b leads."""
    serving = {name: says(name, Holding.RUNNING, serving=True, leader="mb") for name in "bc"}
    o = scene(mine(entry=Fingerprint(2, 50, SAME)), serving | {"b": replace(serving["b"], vouches=vouches)})
    members = tuple(Member(f"m{name}", name, (url(name),)) for name in "abc")
    return replace(o, theirs=Known(Cluster(replace(status("b"), leader="mb"), members, readable=True)))


def test_the_wait_for_a_verdict_begins_when_there_is_a_leader() -> None:
    o = beside_a_leader({})
    held = replace(o, now=o.now - 2 * POLICY.leaderless, peers={}, process=Stopped(not_before=o.now))

    assert isinstance(tick(tick(Memory(), held, POLICY).memory, o, POLICY).step, Hold)


def test_no_verdict_is_awaited_of_a_leader_that_has_ended() -> None:
    """Its follower has not noticed yet, and needs me for a quorum."""
    peers = {"b": says("b", Holding.HOLDING, vouches={}), "c": says("c", Holding.RUNNING, serving=True, leader="mb")}
    o = scene(mine(entry=Fingerprint(2, 50, SAME)), peers)

    first = tick(Memory(), replace(o, now=o.now - POLICY.start_patience), POLICY)

    assert isinstance(tick(first.memory, o, POLICY).step, Start)


async def test_a_leader_whose_status_still_has_the_term_before_accuses_nobody(tmp_path: Path) -> None:
    """etcd tells the term of the last entry that it has applied, also while it says that it leads."""
    writer = Writer()
    writer.entry(2, 50)
    writer.entry(3, 51, b"")

    step = await compared(led("b", reports={"b": late(2, 51, SAME)}), writer.save(tmp_path))

    assert not isinstance(step, Adopt)


async def test_every_late_peer_gets_its_verdict_and_the_longest_is_told(tmp_path: Path) -> None:
    others = {"c": late(2, 35, SAME ^ 1), "d": late(2, 35, SAME)}
    reports = {name: replace(r, name=name, member_id=f"m{name}") for name, r in others.items()}
    care = Care()
    tails = reading(written(tmp_path, opening=30), care)

    tails.seen(led("b", "c", "d", reports={"b": late(2, 51, SAME), **reports}))
    await tails.turn()

    assert care.facts.vouches == {"b": False, "c": False, "d": True}
    assert care.facts.tail is not None
    assert care.facts.tail.holder == "b"


def about_to_found(report: Report, pledge: int = 2) -> Observation:
    """Of five voters a and b are left, frozen, and a has made the next generation ready from its log."""
    side, restored = made_ready(pledge)
    burnt = [replace(founding(number), verdict=Verdict.BURNS, founders=()) for number in range(2, pledge)]
    disk = mine((2, 50), pledge=pledge, side=side, restored=restored)
    peers = {"b": replace(report, frozen=pledge)} | dict.fromkeys("cde")
    return scene(disk, peers, charters=(founding(1, tuple(map(voter, "abcde"))), *burnt), gone=tuple("cde"))


@pytest.mark.parametrize(
    ("report", "step"),
    [
        pytest.param(late(2, 40, SAME), Found, id="it lagged"),
        pytest.param(late(2, 40, SAME ^ 1), Hold, id="another entry in its place"),
        pytest.param(replace(late(2, 51, SAME), last_index=40, shortened=True), Found, id="longer, and gave less"),
        pytest.param(replace(AHEAD, committed=29), Found, id="a tail that nobody followed"),
        pytest.param(replace(AHEAD, committed=30), Hold, id="committed where mine has a later term"),
        pytest.param(replace(AHEAD, guest=True), Found, id="a copy"),
    ],
)
async def test_a_founder_holds_the_other_logs_against_its_own(report: Report, step: type, tmp_path: Path) -> None:
    assert isinstance(await compared(about_to_found(report), written(tmp_path, opening=30)), step)


def test_nothing_is_founded_before_that() -> None:
    assert "looking whether my log has all that was committed on b" in settled(about_to_found(AHEAD)).because


async def test_what_a_founder_has_found_holds_for_one_number(tmp_path: Path) -> None:
    """The etcd of a copy is never started in between, and the peer's is."""
    care = Care()
    tails = reading(written(tmp_path, opening=30), care)
    tails.seen(about_to_found(late(2, 40, SAME)))
    await tails.turn()
    assert care.facts.vouches == {"b": True}

    tails.seen(about_to_found(late(2, 45, SAME ^ 1), pledge=3))

    assert not care.facts.vouches


async def test_a_comparison_that_is_due_under_one_number_tells_nothing_under_the_next(tmp_path: Path) -> None:
    care, log, loop = Care(), written(tmp_path, opening=30), asyncio.get_running_loop()
    tails = reading(log, care)

    def overtaken(term: int, index: int) -> int:
        """The next look comes while the log is read."""
        loop.call_soon_threadsafe(tails.seen, about_to_found(says("b", Holding.EMPTY), pledge=3))
        return wal.outlasted(log, term, index)

    tails.outlasted = overtaken
    tails.seen(about_to_found(AHEAD))

    await tails.turn()
    await tails.turn()

    assert not care.facts.vouches


async def test_a_founder_that_has_found_another_history_is_not_woken_by_it_again(tmp_path: Path) -> None:
    care, o = Care(), about_to_found(AHEAD)
    tails = reading(written(tmp_path, opening=30), care)
    tails.seen(o)
    await tails.turn()

    tails.seen(o)
    before = care.facts
    await tails.turn()

    assert care.facts == before
