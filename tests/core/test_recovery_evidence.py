"""What recovery may conclude from what single nodes see, each scene looked at for longer than every patience."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.core.breaches import breach
from eco.core.decision import Memory
from eco.core.model import (
    MEMBER,
    ArchiveView,
    Beat,
    Data,
    DataSet,
    Holding,
    Join,
    Loss,
    Order,
    Origin,
    RegistryView,
    Report,
    Restored,
    Side,
    Snapshot,
    Work,
)
from eco.core.sight import Known
from eco.core.steps import Adopt, Found, Freeze, Hold, Restore
from eco.core.survivors import best, highest_revision, lossless
from eco.core.tick import tick
from eco.core.vetting import vet
from eco.core.view import Evidence, View
from tests.core.scenes import (
    POLICY,
    RUNNING,
    SILENT,
    bare,
    founding,
    mine,
    nothing,
    roster,
    says,
    scene,
    settled,
    url,
    voter,
)

if TYPE_CHECKING:
    from eco.core.decision import Decision
    from eco.core.model import Observation

# ---------------------------------------------------------------- what is lossless


def test_a_log_that_breaks_off_proves_nothing_about_what_came_behind() -> None:
    """b acknowledged with c, c is gone, and b's log was cut before that: what a holds may not be all."""
    broken = says("b", Holding.DAMAGED, (2, 40), frozen=2)
    o = scene(mine(pledge=2), {"b": broken, "c": None}, gone=("c",))
    assert not lossless(View(o))
    step = settled(o).step
    assert isinstance(step, Restore)
    assert step.bump


def test_my_own_log_that_breaks_off_proves_nothing_either() -> None:
    disk = mine((2, 40), pledge=2, data=Data.DAMAGED, damage="the log was cut")
    o = scene(disk, {"b": says("b", Holding.HOLDING, frozen=2), "c": None}, gone=("c",))
    assert not lossless(View(o))


def test_two_whole_logs_of_three_are_lossless() -> None:
    assert lossless(View(scene(mine(pledge=2), {"b": says("b", Holding.HOLDING, frozen=2), "c": None}, gone=("c",))))


# ---------------------------------------------------------------- who was removed and joined again


def test_a_voter_whose_node_holds_its_successors_data_is_lost_although_its_removal_is_not_confirmed() -> None:
    """b was wiped, removed, and joined again; c was wiped then."""
    anew = says("b", Holding.HOLDING, frozen=2, incarnation="wb", member_id="another")
    unconfirmed = roster(1, "ac", confirmed=False)

    o = scene(mine(pledge=2), {"b": anew, "c": nothing("c")}, rosters=(unconfirmed,))

    assert View(o).evidence(voter("b")) is Evidence.WIPED
    assert isinstance(settled(o).step, Restore)


def test_a_voter_whose_node_was_let_in_anew_and_has_begun_nothing_yet_is_lost() -> None:
    late = nothing("b", holding=Holding.LATE)
    unconfirmed = roster(1, "ac", confirmed=False)

    def seen(b: Report) -> View:
        return View(scene(mine(pledge=2), {"b": b, "c": nothing("c")}, rosters=(unconfirmed,)))

    assert seen(replace(late, joins=True)).evidence(voter("b")) is Evidence.WIPED
    assert seen(replace(late, joins=True, volume="another")).evidence(voter("b")) is Evidence.UNKNOWN
    assert seen(late).evidence(voter("b")) is Evidence.UNKNOWN, "its volume may not be mounted yet"


def test_a_node_that_was_let_in_still_knows_that_its_disk_was_wiped() -> None:
    disk = bare()
    joins = replace(disk, stamp=replace(disk.stamp, join=Join(1, "t1", "c1", "another", ())))

    view = View(scene(joins, {"b": None, "c": None}, rosters=(roster(1, "bc", confirmed=False),)))

    assert view.evidence(voter("a")) is Evidence.WIPED
    assert view.holding is Holding.LATE, "no cluster is born while somebody was let into one"


# ---------------------------------------------------------------- the revisions


def test_the_highest_revision_is_told_by_whoever_knows_it() -> None:
    """An earlier generation's beat, a charter's loss, a snapshot that is not used: clients may have seen it."""
    lost = replace(founding(), loss=Loss(5, 700, ""))
    o = scene(mine(pledge=2), {}, charters=(lost,), snapshots=(SNAP,))
    registry = o.registry
    assert isinstance(registry, Known)

    assert highest_revision(View(o)) == 700
    assert (
        highest_revision(View(replace(o, registry=Known(replace(registry.value, alive=Beat(1, revision=900)))))) == 900
    )
    assert (
        highest_revision(View(replace(o, registry=Known(replace(registry.value, alive=Beat(1, revision=1 << 70))))))
        == 1 << 61
    )
    assert highest_revision(View(replace(o, registry=SILENT))) == SNAP.revision


def test_the_end_that_is_told_of_a_generation_is_not_that_of_an_earlier_one() -> None:
    """Raft indices begin anew with every generation, revisions do not: neither an old beat nor old data counts."""
    side = Side(3, "side", "tok", Origin.SURVIVOR, MEMBER, bump=True)
    disk = mine(side=side, restored=Restored(3, "c3", "m3", url("a"), 50, 40), pledge=3)
    aside = DataSet("a", "old", 1, "before", 7, 900)
    disk = replace(disk, aside=(aside,), stamp=replace(disk.stamp, generation=2, cluster_id="c2"), cluster_id="c2")
    charters = (founding(), founding(2))

    def until(revision: int) -> int:
        beat = RegistryView("r", "k", "acct", charters, alive=Beat(1, index=800, revision=revision))
        step = settled(scene(disk, {"b": None, "c": None}, gone=("b", "c"), registry=Known(beat))).step
        assert isinstance(step, Found), step
        assert step.loss is not None
        return step.loss.until

    assert (until(30), until(45)) == (0, 800)


# ---------------------------------------------------------------- a revival


SNAP = Snapshot("snapshots/00000003/x.db.zst", 10, 10, generation=3, consistent_index=9, term=1, raw_sha256="x")
REVIVED = Side(4, "side", "tok", Origin.SNAPSHOT, SNAP.key, bump=True)


def test_a_revival_goes_on_with_the_next_node_when_the_first_cannot() -> None:
    """a has begun, and its disk is too small: b, which is able, is not held up by what a has begun."""
    unable = nothing("b", side=4, side_incarnation="sideb", unable="the disk is full")
    o = scene(bare(), {"b": unable, "c": nothing("c")}, charters=(), snapshots=(SNAP,))
    assert isinstance(settled(o).step, Restore)


# ---------------------------------------------------------------- what was made ready and discarded


def late_create() -> Observation:
    """The create of charter 2 gave no answer; a made another side directory; then the create arrived after all."""
    arrived = founding(2, (replace(voter("a", "first"), member_id="m2"),), "t-first")
    b = says("b", Holding.HOLDING, frozen=2)
    return scene(mine(pledge=2), {"b": b, "c": None}, charters=(founding(), arrived), gone=("c",))


def test_a_generation_whose_side_directory_was_discarded_is_known_to_be_lost() -> None:
    disk = mine(pledge=2)
    o = replace(late_create(), disk=Known(replace(disk, stamp=replace(disk.stamp, discarded=("first",)))))
    first = View(o).voter_sets[0][0]
    assert View(o).evidence(first) is Evidence.FORFEITED
    step = settled(o).step
    assert isinstance(step, Restore), step
    assert step.number == 3


def test_a_peer_tells_what_it_has_discarded() -> None:
    arrived = founding(2, (replace(voter("b", "first"), member_id="m2"),), "t-first")
    discarded = says("b", Holding.HOLDING, (2, 40), frozen=2, discarded=("first",))
    o = scene(mine(pledge=2), {"b": discarded, "c": None}, charters=(founding(), arrived), gone=("c",))
    step = settled(o).step
    assert isinstance(step, Restore), step
    assert step.number == 3


def test_a_forfeited_side_directory_makes_room_for_the_next_number() -> None:
    side = Side(2, "side", "tok", Origin.SNAPSHOT, "s1", bump=True, swapping=True, forfeited=True)
    lost = founding(2, (replace(voter("a", "side"), member_id="m2"),), "tok")
    other = Snapshot("s0", 5, 10, generation=1, consistent_index=60, term=2, raw_sha256="x")
    o = scene(
        mine(pledge=2, side=side),
        {"b": says("b", Holding.HOLDING, frozen=2), "c": None},
        charters=(founding(), lost),
        snapshots=(other,),
        gone=("c",),
    )
    decision = settled(o)
    assert isinstance(decision.step, Restore), decision


def test_a_corrupt_snapshot_changes_no_number() -> None:
    """Of two nodes one has found it corrupt: they still claim the same number, so that one of them wins."""
    older = replace(SNAP, key="snapshots/00000002/x.db.zst", generation=2)
    whole = scene(bare(), {"b": nothing("b")}, charters=(), snapshots=(older, SNAP))
    fetched = replace(whole, archive=Known(ArchiveView((older,), {SNAP.key: "its hash is wrong"}, lived=3)))
    assert View(whole).next_number == View(fetched).next_number == 4


# ---------------------------------------------------------------- who may live


def test_a_snapshot_of_a_generation_that_the_registry_does_not_know_forbids_a_claim() -> None:
    """The registry was rolled back: generation 3 was founded, and may live."""
    o = scene(mine(pledge=2), {"b": None, "c": None}, gone=("b", "c"), snapshots=(SNAP,))
    step = settled(o).step
    assert isinstance(step, Hold)
    assert "generation 3" in step.because


def test_an_empty_node_believes_a_peer_that_holds_a_generation_which_the_registry_has_lost() -> None:
    """The store was restored from an old copy: a, which is new, would found the second generation again."""
    snapshot = replace(SNAP, key="snapshots/00000001/x.db.zst", generation=1)
    others = dict.fromkeys("bc")
    alone = scene(bare(), others, gone=("b", "c"), snapshots=(snapshot,))
    holds = says("d", Holding.HOLDING, generation=2, cluster_id="c2")

    assert isinstance(settled(alone).step, Restore)
    step = settled(scene(bare(), {**others, "d": holds}, gone=("b", "c"), snapshots=(snapshot,))).step
    assert isinstance(step, Hold), step


def test_what_a_person_says_of_voters_is_no_better_than_what_a_provider_says() -> None:
    """No disk speaks: an empty node of another site may be pointed at this store, and the person with it."""
    snapshot = replace(SNAP, key="snapshots/00000001/x.db.zst", generation=1)
    order = Order(2, 1, "x", "op", "", tuple((name, f"i{name}") for name in "bcd"))
    charters = (founding(founders=tuple(voter(name) for name in "bcd")),)
    registry = RegistryView("r", "k", "acct", charters, alive=Beat(7), snapshots=True, orders=(order,))
    o = scene(bare(), {}, charters=charters, snapshots=(snapshot,), registry=Known(registry))
    assert isinstance(settled(o).step, Restore)
    soon = tick(tick(Memory(), replace(o, now=o.now - 60), POLICY).memory, o, POLICY).step
    assert isinstance(soon, Hold), soon
    assert "watching the registry" in soon.because


def ordered(o: Observation, names: str) -> Observation:
    """A person has said that these voters of generation 1 will not come back."""
    assert isinstance(o.registry, Known)
    order = Order(2, 1, "x", "op", "", tuple((name, f"i{name}") for name in names))
    return replace(o, registry=Known(replace(o.registry.value, orders=(order,))))


def test_a_person_gives_up_nobody_whose_etcd_answers() -> None:
    """b and c serve on while their agents hang: to begin without them would be a second cluster."""
    snapshot = replace(SNAP, key="snapshots/00000001/x.db.zst", generation=1)
    dead = ordered(scene(bare(), {"b": None, "c": None}, snapshots=(snapshot,)), "bc")
    hung = replace(dead, probes={**dead.probes, "c": Known(True)})

    restore = settled(dead).step
    assert isinstance(restore, Restore), restore
    step = settled(hung).step
    assert isinstance(step, Hold), step
    assert "something answers on an etcd port of c" in step.because


def test_a_name_taken_off_a_written_list_does_not_end_an_etcd_that_answers() -> None:
    """A cloud's word on a machine is another thing: the address of one that is gone is soon another's."""
    snapshot = replace(SNAP, key="snapshots/00000001/x.db.zst", generation=1)
    o = scene(bare(), {"b": None, "c": None}, gone=("b", "c"), snapshots=(snapshot,))
    o = replace(o, probes={**o.probes, "c": Known(True)})
    assert isinstance(o.group, Known)
    assert isinstance(settled(o).step, Restore)

    step = settled(replace(o, group=Known(replace(o.group.value, gone=(), operated=True)))).step
    assert isinstance(step, Hold), step
    assert "something answers on an etcd port of c" in step.because


def about_to_found() -> tuple[Observation, Decision]:
    """a has its log ready, and a person has given up b and c."""
    side = Side(2, "side", "tok", Origin.SURVIVOR, MEMBER, bump=True)
    disk = mine(pledge=2, side=side, restored=Restored(2, "c2", "m2", url("a"), 50, 50))
    o = ordered(scene(disk, {"b": None, "c": None}), "bc")
    decision = settled(o)
    assert isinstance(decision.step, Found), decision.step
    return o, decision


def test_the_vetting_gives_up_nobody_whose_etcd_answers_either() -> None:
    dead, decision = about_to_found()

    hung = View(replace(dead, probes={**dead.probes, "c": Known(True)}))
    assert vet(decision.step, hung, decision.memory, POLICY).startswith("I4")


def test_frozen_data_beside_an_etcd_that_answers_is_neither_chosen_nor_let_through() -> None:
    alone, decision = about_to_found()

    shadowed = replace(alone, probes={**alone.probes, "a": Known(True)})

    assert "something answers on an etcd port of a, whose agent runs none" in settled(shadowed).because
    assert vet(decision.step, View(shadowed), decision.memory, POLICY).startswith("I4")


def test_nobody_is_told_to_just_stop_the_etcd_beside_a_damaged_copy() -> None:
    o = scene(bare(), {"b": says("b", Holding.DAMAGED, frozen=2), "c": None}, gone=("c",))

    assert "its data may be newer" in settled(replace(o, probes={**o.probes, "b": Known(True)})).because


def test_a_node_that_holds_the_data_of_another_speaks_for_none_of_its_own() -> None:
    """b and c were set up from disk images of a: what lay there before is lost when a person says so."""
    copies = {name: replace(says("a", Holding.HOLDING, frozen=2), name=name, volume=f"v{name}") for name in "bc"}
    o = scene(mine(pledge=2), copies)

    assert isinstance(settled(ordered(o, "bc")).step, Restore)


def test_who_is_alone_is_not_given_up_for_another_address() -> None:
    """Nobody has to find it: where its etcd confirms no read, that is for another reason."""
    a, b = (replace(voter(name), peer_urls=(f"http://{name}.before:2380",)) for name in "ab")
    alone = scene(mine(), {}, charters=(founding(founders=(a,)),))
    both = scene(mine(), {"b": says("b", Holding.HOLDING)}, charters=(founding(founders=(a, b)),))

    assert breach(View(alone)) == ""
    assert "changed address" in breach(View(both))


def test_a_survivor_whose_stamp_was_lost_is_known_by_its_log() -> None:
    """Somebody has removed `eco/` on b. Its data is frozen all the same, and a, which holds as much, need not wait."""
    voters = founding(founders=tuple(voter(name) for name in "abcde"))
    restamped = says("b", Holding.HOLDING, frozen=2, incarnation="new")
    o = scene(mine(pledge=2), {"b": restamped} | {name: nothing(name) for name in "cde"}, charters=(voters,))

    step = settled(o).step
    assert isinstance(step, Restore), step
    assert step.bump  # what b holds may be an older copy: it proves nothing


def test_nothing_is_founded_from_a_log_that_may_not_be_all_while_the_snapshots_are_not_known() -> None:
    """The vetting asks, too: a snapshot may hold what only the lost ones had."""
    side = Side(2, "side", "tok", Origin.SURVIVOR, MEMBER, bump=True)
    restored = Restored(2, "c2", "m2", url("a"), 50, 50)
    disk = mine(pledge=2, side=side, restored=restored)
    o = scene(disk, {"b": None, "c": None}, gone=("b", "c"))
    decision = settled(o)
    assert isinstance(decision.step, Found), decision.step
    blind = View(replace(o, archive=SILENT))
    assert vet(decision.step, blind, decision.memory, POLICY).startswith("I1")


def test_a_snapshot_is_not_restored_below_a_volume_that_may_be_mounted_yet_while_another_node_can() -> None:
    snapshot = replace(SNAP, key="snapshots/00000001/x.db.zst", generation=1)
    order = Order(2, 1, "x", "op", "", tuple((name, f"i{name}") for name in "abc"))
    registry = RegistryView("r", "k", "acct", (founding(),), alive=Beat(7), snapshots=True, orders=(order,))
    late = replace(bare(), volume="another")
    o = scene(late, {"b": None, "c": None}, snapshots=(snapshot,), registry=Known(registry))
    assert isinstance(settled(o).step, Restore)  # there is nobody else, and a person has said that it will not come
    step = settled(scene(late, {"d": nothing("d")}, snapshots=(snapshot,), registry=Known(registry))).step
    assert isinstance(step, Hold)
    assert "d founds generation 2" in step.because


def test_an_ordered_snapshot_gives_up_what_a_disk_holds_only_by_a_word_of_its_own() -> None:
    """The order was given while every agent was down, so that nobody could say that a's log holds more."""
    older = replace(SNAP, key="snapshots/00000001/x.db.zst", generation=1, consistent_index=9)
    order = Order(2, 1, "x", "op", "", snapshot=older.key)
    registry = RegistryView("r", "k", "acct", (founding(),), alive=Beat(1), snapshots=True, orders=(order,))
    peers = {"b": nothing("b"), "c": nothing("c")}
    o = scene(mine(pledge=2), peers, snapshots=(older,), registry=Known(registry))
    accepted = replace(registry, orders=(order, replace(order, seq=2, accept_data_loss=True)))

    step = settled(o).step
    assert isinstance(step, Restore), step
    assert step.source == DataSet("a", MEMBER, 1, "ia", 2, 50)
    assert best(View(replace(o, registry=Known(accepted)))) == older

    side = Side(2, "side", "tok", Origin.SNAPSHOT, older.key, bump=True)
    ready = mine(pledge=2, side=side, restored=Restored(2, "c2", "m2", url("a"), 9, 10))
    founded = settled(replace(o, registry=Known(accepted), disk=Known(ready)))
    assert isinstance(founded.step, Found), founded
    assert vet(founded.step, View(replace(o, disk=Known(ready))), founded.memory, POLICY).startswith("I1")


def test_an_ordered_snapshot_of_which_nothing_can_be_made_is_not_tried_again() -> None:
    """Its hashes are right, and a page of it is lost."""
    older = replace(SNAP, key="snapshots/00000001/x.db.zst", generation=1, consistent_index=9)
    order = Order(2, 1, "x", "op", "", snapshot=older.key, accept_data_loss=True)
    registry = RegistryView("r", "k", "acct", (founding(),), alive=Beat(1), snapshots=True, orders=(order,))
    o = scene(mine(pledge=2), {"b": nothing("b"), "c": nothing("c")}, snapshots=(older,), registry=Known(registry))

    step = settled(replace(o, work=Work(2, hopeless={older.key: "page 7 is lost"}))).step

    assert isinstance(step, Hold), step
    assert "cannot be restored (page 7 is lost)" in step.because


def test_of_several_ordered_snapshots_the_last_one_alone_counts() -> None:
    """The first turned out to be corrupt, say, or the person had another look."""
    older = replace(SNAP, key="snapshots/00000001/x.db.zst", generation=1, consistent_index=9)
    newer = replace(older, key="snapshots/00000001/y.db.zst", consistent_index=10)
    corrupt = Order(2, 1, "x", "op", "", snapshot="snapshots/00000001/w.db.zst", accept_data_loss=True)
    first = replace(corrupt, seq=2, snapshot=older.key)
    registry = RegistryView("r", "k", "acct", (founding(),), alive=Beat(1), snapshots=True)
    o = scene(mine(pledge=2), {"b": nothing("b"), "c": nothing("c")}, snapshots=(older, newer))

    def source(*orders: Order) -> object:
        step = settled(replace(o, registry=Known(replace(registry, orders=orders)))).step
        return step.source if isinstance(step, Restore) else step

    assert source(corrupt, first) == older
    last = replace(first, seq=3, snapshot=newer.key, accept_data_loss=False)
    assert source(corrupt, first, last) == DataSet("a", MEMBER, 1, "ia", 2, 50)


# ---------------------------------------------------------------- a registry that was lost, too


def emptied(*orders: Order) -> Observation:
    """b and c were wiped, and so was the store. My stamp has the last roster."""
    disk = mine()
    disk = replace(disk, stamp=replace(disk.stamp, rosters=(roster(3, "abc"),)))
    return scene(disk, {"b": nothing("b"), "c": nothing("c")}, registry=Known(RegistryView(orders=orders)), charters=())


def test_a_lost_registry_gets_its_charter_back_by_a_persons_word_and_recovery_goes_on() -> None:
    order = Order(1, 1, "x", "op", "")
    wait = replace(emptied(), process=RUNNING)
    assert isinstance(settled(wait).step, Hold)

    o = emptied(order)
    decision = settled(replace(o, process=RUNNING))
    step = decision.step
    assert isinstance(step, Adopt), decision
    assert (step.number, step.token, step.cluster_id) == (1, "t1", "c1")
    assert [(v.name, v.incarnation) for v in step.voters] == [("a", "ia"), ("b", "ib"), ("c", "ic")]

    back = RegistryView("r", "k", "acct", (founding(founders=step.voters, token=step.token),), orders=())
    assert isinstance(settled(replace(o, registry=Known(back), process=RUNNING)).step, Freeze)


def test_an_older_generation_is_not_given_back_while_a_newer_one_is_known() -> None:
    o = emptied(Order(1, 1, "x", "op", ""))
    newer = replace(says("b", Holding.HOLDING), generation=2)
    told = replace(o, process=RUNNING, peers={**o.peers, "b": Known(newer)})
    adopt = settled(replace(o, process=RUNNING)).step

    assert not isinstance(settled(told).step, Adopt)
    assert vet(adopt, View(told), Memory(), POLICY).startswith("I3")


def test_a_silent_learner_is_awaited_on_the_word_of_a_peer() -> None:
    """The survivor lags, and has never heard of it."""
    newcomer = nothing("e", last_learners=(voter("d"),))
    peers = {"b": None, "c": None, "d": None, "e": newcomer}

    decision = settled(scene(mine(pledge=2, lost="bc"), peers, gone=("b", "c")))

    assert "awaiting d, whose log may be the longest, as it was a learner;" in decision.because


def test_what_a_peer_offers_while_the_store_is_away_is_kept_when_it_falls_silent() -> None:
    heard = scene(mine(), {"d": says("d", Holding.HOLDING, (2, 70))}, registry=SILENT)

    later = tick(settled(heard).memory, scene(mine(), {"d": None}), POLICY)

    assert [(each.holder, each.last_index) for each in later.memory.cautions.offered] == [("d", 70)]
