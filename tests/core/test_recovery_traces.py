"""The traces that shaped the protocol (docs/design.md section 13), as far as they concern recovery.

Each test tells the world of a trace, whose number is in its first line, and the decision that its rule gives. The
second half withholds the rule's fact: the wrong step follows, which shows that it is this fact that forbids it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest
from msgspec.structs import replace

from eco.core.claims import obstacle_to_claim
from eco.core.decision import Memory, Situation
from eco.core.model import (
    MEMBER,
    UNREAD,
    ArchiveView,
    Beat,
    Cluster,
    Data,
    DataSet,
    Holding,
    Member,
    MemberStatus,
    Order,
    Origin,
    Snapshot,
    Work,
)
from eco.core.sight import Known, Unknown
from eco.core.steps import Burn, Found, Freeze, Hold, Release, Restore, SetAside, Start, Swap
from eco.core.survivors import data_sets, offered
from eco.core.tick import tick
from eco.core.vetting import vet
from eco.core.view import Evidence, View
from tests.core.scenes import (
    LONG,
    NOW,
    POLICY,
    RUNNING,
    SILENT,
    WATCHED,
    bare,
    burnt,
    founding,
    made_ready,
    mine,
    nothing,
    reseeded,
    roster,
    says,
    scene,
    settled,
    unlisted,
    url,
    voter,
)

if TYPE_CHECKING:
    from eco.core.model import Disk, Observation
    from eco.core.steps import Step

SNAPSHOT = Snapshot("snapshots/00000001/x.db.zst", 40, 10, generation=1, consistent_index=50, term=2, raw_sha256="x")
FIVE = tuple(voter(name) for name in "abcde")
SERVED = Known(
    Cluster(
        MemberStatus("mb", "c1", "mb", 3, 60, 60, 50, is_learner=False),
        tuple(Member(f"m{name}", name, (url(name),)) for name in "abc"),
        readable=True,
    )
)
"""The cluster of generation 1 as b shows it: it serves."""


def holds_for(o: Observation, *words: str) -> Hold:
    """Nothing is done, and the sentence names these."""
    step = settled(o).step
    assert isinstance(step, Hold), step
    assert all(word in step.because for word in words), step.because
    return step


def restores(o: Observation, number: int = 2) -> Restore:
    """The next generation is made ready here."""
    step = settled(o).step
    assert isinstance(step, Restore), step
    assert step.number == number
    return step


def ready(number: int = 2, lost: str = "") -> Disk:
    """My frozen data, and what I have restored from it for this number."""
    side, restored = made_ready(number)
    return mine(pledge=number, lost=lost, side=side, restored=restored)


def foundation(number: int = 2) -> Found:
    """The founding for which `ready` has restored."""
    step = settled(scene(ready(), {"b": None, "c": None}, gone=("b", "c"))).step
    assert isinstance(step, Found), step
    side, _ = made_ready(number)
    me = replace(step.founders[0], incarnation=side.incarnation, member_id=f"m{number}")
    return replace(step, number=number, founders=(me,))


def refused(step: Step, o: Observation) -> str:
    """What the vetting says of this step, at a look that it did not come from."""
    return vet(step, View(o), WATCHED, POLICY)


# ---------------------------------------------------------------- 1, 2, 3: which voters count, and whose


@pytest.mark.parametrize("told", ["registry", "peer"])
def test_a_machine_that_was_off_for_months_freezes_nothing_on_the_voters_of_its_old_stamp(told: str) -> None:
    """1. All of them but a are gone; the newest voters, whoever names them, are others and may live."""
    old, new = roster(1, "abc"), roster(2, "def")
    peers = {"d": None, "e": None, "f": None, "b": None, "c": None}
    ignorant = scene(mine(), peers, gone=("b", "c"), process=RUNNING, rosters=(old,))
    if told == "registry":
        o = scene(mine(), peers, gone=("b", "c"), process=RUNNING, rosters=(old, new))
    else:
        newcomer = replace(nothing("d"), registry_id="r", rosters=(new,))
        o = replace(ignorant, peers={**ignorant.peers, "d": Known(newcomer)})

    assert [v.name for v in View(o).voter_sets[0]] == ["d", "e", "f"]
    assert isinstance(settled(o).step, Hold)
    assert refused(Freeze(2, (), ""), o).startswith("I4")

    assert isinstance(settled(ignorant).step, Freeze)


def test_who_survives_of_the_last_recorded_voters_does_not_claim_while_a_planned_set_may_live() -> None:
    """2. {a,b,c} was growing to five when b and c died and d and e lost their power."""
    peers = {"b": None, "c": None, "d": None, "e": None}
    growing = (roster(1, "abcd", confirmed=False), roster(2, "abcde", confirmed=False))
    o = scene(ready(), peers, gone=("b", "c"), rosters=growing)
    holds_for(o, "awaiting d (")
    assert refused(foundation(), o) == "I4: d may take part in a quorum"

    lagging = scene(ready(), peers, gone=("b", "c"))
    memory = tick(Memory(witnessed=True), replace(lagging, now=NOW - LONG), POLICY).memory
    assert isinstance(tick(replace(memory, looked=NOW), lagging, POLICY).step, Found)


def production(**facts: Any) -> Observation:
    """a is an empty node of staging, pointed at production's store: its cloud knows of none of production's nodes."""
    voters = tuple(voter(name) for name in "bcd")
    return scene(
        bare(), {}, charters=(founding(founders=voters),), gone=("b", "c", "d"), snapshots=(SNAPSHOT,), **facts
    )


def test_staging_on_the_store_of_a_production_that_serves_restores_nothing() -> None:
    """3. Production's leader counts in the registry, which is a veto; another owner's registry is left alone."""
    before, after = production(alive=Beat(7)), production(alive=Beat(8))
    memory = tick(Memory(), replace(before, now=NOW - LONG), POLICY).memory
    step = tick(replace(memory, looked=NOW), after, POLICY).step
    assert isinstance(step, Hold)
    assert "somebody serves" in step.because
    foreign = settled(production(owner="production"))
    assert (foreign.situation, type(foreign.step)) == (Situation.ALIEN, Hold)

    restores(production(alive=Beat(7)))


# ---------------------------------------------------------------- 4, 13: disks


def test_a_directory_that_cannot_be_read_is_not_called_empty() -> None:
    """Who is told that gives it up, with all that is in it."""
    unread = nothing("c", holding=Holding.LATE, incarnation="", nonce="", volume="")

    step = holds_for(scene(bare(), {"b": nothing("b"), "c": unread}), "c (it cannot read its data directory")

    assert "empty" not in step.because


def test_who_cannot_read_its_directory_in_a_recovery_says_why() -> None:
    o = scene(mine(), {"b": nothing("b"), "c": nothing("c")})

    holds_for(replace(o, disk=Unknown("stamp.json is not JSON")), "my data directory: stamp.json is not JSON")


def test_two_voters_whose_volumes_mount_late_are_not_taken_for_wiped() -> None:
    """4. Both report an empty directory after a reboot of all; the third does not even freeze."""
    late = {name: nothing(name, holding=Holding.LATE, volume="root") for name in "bc"}
    o = scene(mine(), late, process=RUNNING)
    assert settled(o).situation is Situation.WAITING_FOR_QUORUM
    frozen = scene(ready(lost="bc"), late)
    holds_for(frozen, "awaiting b", "perhaps not mounted yet")
    assert refused(foundation(), frozen).startswith("I4: b")
    assert View(scene(replace(bare(), volume="root"), {})).holding is Holding.LATE

    wiped = scene(mine(), {name: nothing(name) for name in "bc"}, process=RUNNING)
    assert isinstance(settled(wiped).step, Freeze)


def test_a_missing_data_set_counts_as_held_by_nobody_until_its_node_has_begun_another() -> None:
    """13. The stamp survives and `member/` does not: the node neither starts nor freezes what is not there."""
    o = scene(mine(data=Data.ABSENT), {"b": None, "c": None}, gone=("b", "c"))
    assert View(o).evidence(voter("a")) is Evidence.UNKNOWN
    assert isinstance(settled(o).step, SetAside)
    assert refused(Start("again"), o).startswith("I1")

    anew = scene(bare(), {"b": None, "c": None}, gone=("b", "c"))
    assert View(anew).evidence(voter("a")) is Evidence.WIPED


# ---------------------------------------------------------------- 5, 6: what may hold more


def test_the_log_of_a_learner_is_awaited_and_begun_from() -> None:
    """5. w is on a's lost disk, on c's, and with the learner d; b, here a, lags behind."""
    learner = says("d", Holding.HOLDING, (2, 60), is_learner=True)
    o = scene(ready(), {"b": nothing("b"), "c": None, "d": learner}, gone=("c",))
    holds_for(o, "awaiting d", "holds data")
    frozen = replace(o, peers={**o.peers, "d": Known(replace(learner, frozen=2))})
    holds_for(frozen, "d founds generation 2")
    assert refused(foundation(), o) == "I1: d holds data that is not frozen"
    assert refused(foundation(), frozen) == "I1: another log reaches further"

    without = replace(o, peers={**o.peers, "d": Known(nothing("d"))})
    assert isinstance(settled(without).step, Found)


def test_a_data_set_that_was_set_aside_is_begun_from() -> None:
    """5. b joined anew, with an empty disk; what it set aside reaches further than my log."""
    aside = DataSet("b", "20260101-lost", 1, "ib", 2, 60)
    o = scene(ready(), {"b": nothing("b", aside=(aside,)), "c": None}, gone=("c",))
    holds_for(o, "b founds generation 2", "set aside as 20260101-lost")
    assert refused(foundation(), o) == "I1: another log reaches further"

    assert isinstance(settled(scene(ready(), {"b": nothing("b"), "c": None}, gone=("c",))).step, Found)


def test_an_old_data_set_that_cannot_be_read_is_awaited_unless_nothing_is_missing() -> None:
    unread = (DataSet("b", "old", 1, "", 0, 0, f"{UNREAD}Input/output error"),)
    holds_for(scene(ready(), {"b": nothing("b", aside=unread), "c": None}, gone=("c",)), "eco/old/old of b")
    own = replace(ready(), aside=unread)
    holds_for(scene(own, {"b": nothing("b"), "c": None}, gone=("c",)), "eco/old/old of a")
    assert offered(own, Work(), 2).aside == unread, "the peers are told of it"

    whole = says("b", Holding.HOLDING, frozen=2, aside=unread)
    assert not obstacle_to_claim(View(scene(ready(), {"b": whole, "c": None}, gone=("c",))), WATCHED, POLICY)


def test_an_old_data_set_that_cannot_be_read_is_named_where_it_is_all_that_is_left() -> None:
    unread = (DataSet("b", "old", 1, "", 0, 0, f"{UNREAD}Permission denied"),)

    holds_for(scene(bare(), {"b": nothing("b", aside=unread), "c": nothing("c")}), "eco/old/old of b")


@pytest.mark.parametrize("holder", "ab")
@pytest.mark.parametrize(
    ("damage", "snapshots"),
    [(f"{UNREAD}Input/output error", (SNAPSHOT,)), (f"{UNREAD}Input/output error", ()), ("", ())],
    ids=["unread beside a snapshot", "unread alone", "readable alone"],
)
def test_old_data_is_not_passed_over_where_the_store_has_no_charter(
    holder: str, damage: str, snapshots: tuple[Snapshot, ...]
) -> None:
    """It may have more than the snapshot; and it tells of an earlier life where the store looks empty."""
    asides = {"a": (), "b": (), holder: (DataSet(holder, "old", 1, "ib", 2, 0 if damage else 60, damage),)}
    disk, peers = replace(bare(), aside=asides["a"]), {"b": nothing("b", aside=asides["b"])}

    holds_for(scene(disk, peers, charters=(), snapshots=snapshots), f"eco/old/old of {holder}")

    anew = (Order(2 if snapshots else 1, 1, "x", "op", "", accept_data_loss=True),)
    step = settled(scene(disk, peers, charters=(), snapshots=snapshots, orders=anew)).step
    assert isinstance(step, Restore) if snapshots else isinstance(step, Found) and step.loss is not None


def test_where_nothing_is_left_of_the_newest_generation_the_voters_of_the_earlier_are_awaited() -> None:
    """6. c founded generation 2 and is gone; d, of generation 1, is cut off with w; a is new and has a snapshot."""
    side, restored = made_ready(3, SNAPSHOT.key, Origin.SNAPSHOT)
    newcomer = bare(side=side, restored=restored)
    charters = (founding(founders=(voter("c"), voter("d"))), reseeded(2, "c", "sidec"))
    past = {1: (voter("c"), voter("d"))}
    peers = {"c": None, "d": None, "e": nothing("e")}
    o = scene(newcomer, peers, charters=charters, gone=("c",), snapshots=(SNAPSHOT,), past=past)
    holds_for(o, "awaiting d", "may hold more of an earlier generation")

    lost = scene(newcomer, {"c": None, "d": None}, charters=charters, gone=("c", "d"), snapshots=(SNAPSHOT,), past=past)
    founds = settled(lost).step
    assert isinstance(founds, Found)
    assert refused(founds, unlisted(o, "d")) == "I1: d may hold more of an earlier generation"


# ---------------------------------------------------------------- 7, 9, 10: freezing and claiming


def test_one_broken_voter_set_is_enough_to_freeze_and_none_may_be_open_to_claim() -> None:
    """7. {a,c} has lost c; {a,c,d} was planned, may be in force, and could live: a and d freeze, then one claims."""
    founders = (founding(founders=(voter("a"), voter("c"))),)
    planned = (roster(1, "acd", confirmed=False),)
    d = says("d", Holding.HOLDING, (2, 40))
    running = scene(mine(), {"c": None, "d": d}, charters=founders, gone=("c",), rosters=planned, process=RUNNING)
    assert isinstance(settled(running).step, Freeze)
    alone = scene(ready(), {"c": None, "d": d}, charters=founders, gone=("c",), rosters=planned)
    holds_for(alone, "awaiting d")
    both = replace(alone, peers={**alone.peers, "d": Known(replace(d, frozen=2))})
    assert isinstance(settled(both).step, Found)

    committed = scene(mine(), {"c": None, "d": d}, gone=("c",), rosters=(roster(1, "acd"),), process=RUNNING)
    assert isinstance(settled(committed).step, Hold)


def test_who_was_frozen_for_a_burnt_number_is_not_frozen_for_the_next() -> None:
    """9. Two of five are left, and b may start its etcd again at any moment, since number 2 is burnt."""
    charters, gone = (founding(founders=FIVE), burnt(2)), ("c", "d", "e")
    b = says("b", Holding.HOLDING, frozen=2)
    o = scene(ready(3), {"b": b}, charters=charters, gone=gone)
    holds_for(o, "awaiting b", "not frozen for number 3")
    assert refused(foundation(3), o).startswith("I4: b")
    own = scene(mine(pledge=2), {"b": b}, charters=charters, gone=gone)
    assert settled(own).step == Release(2, "number 2 was burnt by a (): nothing binds me to it")

    again = replace(o, peers={**o.peers, "b": Known(replace(b, frozen=3))})
    assert isinstance(settled(again).step, Found)


def test_a_log_that_was_read_before_its_node_froze_does_not_count() -> None:
    """10. Of five, b, c and e die after w was acknowledged by b, c and d: d's log reaches further than what a read."""
    five, gone = (founding(founders=FIVE),), ("b", "c", "e")
    read = says("d", Holding.HOLDING, (2, 50))
    o = scene(ready(), {"d": read}, charters=five, gone=gone)
    assert "d" not in {s.holder for s in data_sets(View(o))}
    holds_for(o, "awaiting d", "not frozen for number 2")
    assert refused(foundation(), o).startswith("I4: d")
    frozen = replace(read, last_index=60, frozen=2)
    holds_for(replace(o, peers={**o.peers, "d": Known(frozen)}), "d founds generation 2")

    believed = replace(o, peers={**o.peers, "d": Known(replace(read, frozen=2))})
    assert isinstance(settled(believed).step, Found)


# ---------------------------------------------------------------- 11, 12: the whole tail, offline


def test_an_entry_behind_the_commit_and_behind_every_snapshot_is_kept() -> None:
    """11. b is gone with a's acknowledgement; a's log has the entry, uncommitted, and the snapshot of a lacks it."""
    o = scene(mine((2, 51), pledge=2), {"b": None, "c": None}, gone=("b", "c"), snapshots=(SNAPSHOT,))
    source = restores(o).source
    assert isinstance(source, DataSet)
    assert (source.place, source.last_index) == (MEMBER, 51)

    behind = scene(mine((2, 49), pledge=2), {"b": None, "c": None}, gone=("b", "c"), snapshots=(SNAPSHOT,))
    assert restores(behind).source == SNAPSHOT


def test_what_of_the_tail_could_not_be_kept_is_said_in_the_charter() -> None:
    """11. The extraction had to fall back; even where my log held everything, the loss is told."""
    side, restored = made_ready()
    disk = mine(pledge=2, side=replace(side, bump=False), restored=replace(restored, dropped="2 entries"))
    o = scene(disk, {"b": None}, charters=(founding(founders=(voter("a"), voter("b"))),), gone=("b",))
    step = settled(o).step
    assert isinstance(step, Found)
    assert step.loss is not None
    assert "2 entries" in step.loss.says
    assert refused(replace(step, loss=None), o).startswith("I2")


def test_a_last_survivor_that_reboots_needs_no_answer_of_its_etcd() -> None:
    """12. Without quorum etcd never answers: it is started at once, stopped again, and read offline."""
    peers = {"b": None, "c": None}
    assert isinstance(tick(Memory(), scene(mine(), peers, gone=("b", "c")), POLICY).step, Start)
    unanswering = scene(mine(), peers, gone=("b", "c"), process=RUNNING, mine=SILENT)
    assert settled(unanswering).step == Freeze(
        2,
        ("mb", "mc"),
        "of 3 voters b (gone) and c (gone) will not come back: quorum is lost for good: freeze my data for number 2",
    )
    source = restores(scene(mine(pledge=2), peers, gone=("b", "c"))).source
    assert source == DataSet("a", MEMBER, 1, "ia", 2, 50)

    unread = scene(mine((0, 0), pledge=2), peers, gone=("b", "c"))
    holds_for(unread, "nothing is left")


# ---------------------------------------------------------------- 15, 16: the store


def test_a_revival_in_a_store_that_is_not_shared_is_found_out() -> None:
    """15. Each node sees the snapshots, a copy each, and no nonce of the others."""
    o = scene(bare(), {"b": nothing("b")}, charters=(), snapshots=(SNAPSHOT,))
    assert isinstance(o.registry, Known)
    unshared = replace(o, registry=Known(replace(o.registry.value, greetings={"wa": "nwa"})))
    holds_for(unshared, "lacks the nonce of b")

    restores(o)


def test_a_founding_whose_create_timed_out_is_read_back_from_the_charter() -> None:
    """16. The retry was refused: whose side directory the charter names decides, and not what the create returned."""
    side, restored = made_ready()
    peers = {"b": None, "c": None}
    won = scene(ready(), peers, charters=(founding(), reseeded(2, "a", side.incarnation)), gone=("b", "c"))
    assert isinstance(settled(won).step, Swap)
    assert refused(Release(2, ""), won).startswith("I6")

    lost = scene(ready(), peers, charters=(founding(), reseeded(2, "b", "sideb")), gone=("c",))
    step = settled(lost).step
    assert step == Release(2, "a has founded generation 2: what I made ready for it is of no use")
    assert refused(Swap(restored.number, ""), lost).startswith("I3")


# ---------------------------------------------------------------- 18, 19: what changes meanwhile


def test_a_founding_planned_before_a_long_pause_is_not_finished_after_it() -> None:
    """18. b and c came back while the machine was suspended: the number is burnt instead."""
    before = scene(ready(), {"b": nothing("b"), "c": nothing("c")})
    planned = settled(before)
    assert isinstance(planned.step, Found)
    running = {name: says(name, Holding.RUNNING, serving=True) for name in "bc"}
    after = replace(scene(ready(), running, theirs=SERVED), now=NOW + 600)
    awake = tick(planned.memory, after, POLICY).step
    assert isinstance(awake, Burn)
    assert vet(planned.step, View(after), planned.memory, POLICY).startswith("I4")

    still = replace(before, now=NOW + 600)
    assert tick(planned.memory, still, POLICY).step == Hold(
        "no quorum serves at this look: it may be an ordinary election"
    )
    assert isinstance(settled(still).step, Found)


def test_a_frozen_node_burns_its_number_when_what_was_lost_comes_back() -> None:
    """19. b's volume mounted late and a froze; b is back with its data, and waits for a, as a would for b."""
    frozen = mine(pledge=2, lost="bc")
    back = scene(frozen, {"b": says("b", Holding.HOLDING), "c": None}, gone=("c",))
    assert settled(back).step == Burn(2, "no voter set is broken any more: burn the number that I am frozen for")
    confirmed = scene(frozen, {"b": says("b", Holding.HOLDING), "c": None}, gone=("c",), rosters=(roster(1, "ab"),))
    assert isinstance(settled(confirmed).step, Burn)

    silent = scene(frozen, {"b": None, "c": None}, gone=("c",))
    holds_for(silent, "awaiting b")


# ---------------------------------------------------------------- 20, 21: side directories


def test_a_founder_that_has_not_swapped_yet_holds_its_generation() -> None:
    """20. d founded generation 2 from an empty disk and a snapshot; a neither takes it for wiped nor founds."""
    charters = (founding(founders=tuple(voter(name) for name in "abc")), reseeded(2, "d", "sided"))
    side = nothing("d", side=2, side_incarnation="sided", volume="vd")
    disk, past = ready(3), {1: tuple(voter(name) for name in "abc")}
    peers = {"b": None, "c": None, "d": side}
    o = scene(disk, peers, charters=charters, gone=("b", "c"), past=past)
    assert View(o).evidence(charters[1].founders[0]) is Evidence.HOLDING
    assert isinstance(settled(o).step, Hold)
    assert refused(foundation(3), o).startswith("I4: d")

    forgotten = scene(disk, {**peers, "d": nothing("d")}, charters=charters, gone=("b", "c"), past=past)
    assert isinstance(settled(forgotten).step, Found)


def test_a_node_in_the_middle_of_its_swap_is_never_empty() -> None:
    """20. `member/` is set aside, and the restored one is not in its place yet."""
    side, restored = made_ready()
    swapping = bare(side=replace(side, swapping=True), restored=restored)
    charters = (founding(), reseeded(2, "a", side.incarnation))
    o = scene(swapping, {"b": None, "c": None}, charters=charters)
    assert View(o).holding is Holding.LATE
    assert View(o).evidence(charters[1].founders[0]) is Evidence.HOLDING

    assert View(scene(bare(), {"b": None, "c": None})).holding is Holding.EMPTY


def test_what_was_restored_for_a_burnt_number_is_not_founded_for_the_next() -> None:
    """21. Since number 2 was burnt generation 1 may have served, and acknowledged w: the copy lacks it."""
    side, restored = made_ready(2)
    stale = mine(pledge=3, side=side, restored=restored)
    charters, peers = (founding(), burnt(2)), {"b": None, "c": None}
    o = scene(stale, peers, charters=charters, gone=("b", "c"))
    assert isinstance(settled(o).step, Release)
    released = scene(mine((2, 60), pledge=3), peers, charters=charters, gone=("b", "c"))
    assert restores(released, 3).source == DataSet("a", MEMBER, 1, "ia", 2, 60)
    old = replace(foundation(3), founders=foundation(2).founders)
    assert refused(old, o).startswith("I7")

    fresh = scene(ready(3), peers, charters=charters, gone=("b", "c"))
    assert isinstance(settled(fresh).step, Found)


# ---------------------------------------------------------------- 22, 23, 24: births, orders, rosters


def test_a_voter_whose_stamp_is_there_is_not_called_unmounted() -> None:
    late = nothing("c", holding=Holding.LATE, incarnation="ic")
    o = scene(bare(), {"b": nothing("b"), "c": late}, snapshots=(SNAPSHOT,))

    holds_for(o, "awaiting c", "its stamp is there without its data")


def test_two_wiped_voters_and_a_late_one_are_not_restored_from_a_snapshot() -> None:
    """22. The late one may hold everything that was acknowledged."""
    late = nothing("c", holding=Holding.LATE, volume="root")
    o = scene(bare(), {"b": nothing("b"), "c": late}, snapshots=(SNAPSHOT,))
    holds_for(o, "awaiting c", "perhaps not mounted yet")

    wiped = scene(bare(), {"b": nothing("b"), "c": nothing("c")}, snapshots=(SNAPSHOT,))
    restores(wiped)
    lived = settled(scene(bare(), {"b": nothing("b"), "c": nothing("c")}))
    assert (lived.situation, type(lived.step)) == (Situation.BEREFT, Hold)


def test_snapshots_that_are_not_known_are_not_none_although_the_records_came_without_any() -> None:
    """A bucket lists what others have deleted apart, and slowly."""
    o = scene(bare(), {"b": nothing("b"), "c": nothing("c")}, archive=Unknown("s3:GetObjectVersion is denied"))

    holds_for(o, "the snapshots in the store are not known", "s3:GetObjectVersion")


def test_who_sees_no_snapshot_has_no_turn_to_restore_one() -> None:
    """Its name comes before mine."""
    peers = {"A": replace(nothing("A"), situation="BEREFT"), "b": nothing("b"), "c": nothing("c")}

    restores(scene(bare(), peers, snapshots=(SNAPSHOT,)))


def test_who_is_bereft_names_a_backup_that_was_brought_under_a_wrong_name() -> None:
    archive = Known(ArchiveView(misnamed="a_etcd.backup.gz"))

    decision = settled(scene(bare(), {"b": nothing("b"), "c": nothing("c")}, archive=archive))

    assert decision.situation is Situation.BEREFT
    assert "a_etcd.backup.gz is not read" in decision.because


def test_the_word_on_a_voter_does_not_outlive_its_number_nor_hold_for_its_next_data_set() -> None:
    """23. `--lost d` was said before d came back and founded generation 2; then d is cut off again."""
    charters = (founding(founders=(voter("a"), voter("d"))), reseeded(2, "d", "sided"))
    past = {1: (voter("a"), voter("d"))}

    def ordered(number: int, *incarnations: str) -> Observation:
        order = Order(number, 1, "x", "op", "", tuple(("d", incarnation) for incarnation in incarnations))
        return scene(ready(3), {"d": None}, charters=charters, orders=(order,), past=past)

    founder = charters[1].founders[0]
    for o in (ordered(2, "id"), ordered(2, "sided"), ordered(3, "id")):
        assert View(o).evidence(founder) is Evidence.UNKNOWN
        assert isinstance(settled(o).step, Hold)
        assert refused(foundation(3), o).startswith("I4: d")

    assert View(ordered(3, "sided")).evidence(founder) is Evidence.GIVEN_UP
    assert isinstance(settled(ordered(3, "sided", "id")).step, Found)


def test_a_node_that_reports_is_lost_by_nobodys_word() -> None:
    """23. The order names the very data set and number, and d is back with it."""
    order = Order(2, 1, "x", "op", "", (("b", "ib"), ("c", "ic")))
    back = scene(ready(), {"b": says("b", Holding.HOLDING), "c": None}, orders=(order,))
    holds_for(back, "awaiting b")
    assert refused(foundation(), back).startswith("I4: b")

    assert isinstance(settled(scene(ready(), {"b": None, "c": None}, orders=(order,))).step, Found)


def test_a_superseded_promotion_is_in_force_until_its_successor_is_confirmed() -> None:
    """24. d's promotion was pending when c was lost; the roster without d is written, and b dies before it counts."""
    pending = (roster(1, "abc"), roster(2, "abcd", confirmed=False), roster(3, "ab", confirmed=False))
    o = scene(ready(), {"b": None, "c": None, "d": None}, gone=("b", "c"), rosters=pending)
    assert ["".join(v.name for v in voters) for voters in View(o).voter_sets] == ["abc", "abcd", "ab"]
    holds_for(o, "awaiting d")
    assert refused(foundation(), o).startswith("I4: d")

    confirmed = (*pending[:2], replace(pending[2], confirmed=True))
    assert isinstance(settled(scene(ready(), {"b": None, "c": None}, gone=("b", "c"), rosters=confirmed)).step, Found)
