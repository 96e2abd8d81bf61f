"""The vetting of recovery alone: each right step passes, and each one changed fact has it refused by its rule."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import pytest
from msgspec.structs import replace

from eco.core.claims import obstacle_to_claim
from eco.core.decision import Memory
from eco.core.model import (
    MEMBER,
    ArchiveView,
    Cluster,
    DataSet,
    Disk,
    Group,
    Holding,
    Instance,
    Loss,
    Medium,
    Member,
    MemberStatus,
    Order,
    Origin,
    Report,
    Restored,
    Side,
    Snapshot,
    Voter,
    Work,
)
from eco.core.sight import Known, Unknown
from eco.core.steps import Burn, Forfeit, Found, Freeze, Lend, Release, Restore, Step, Swap
from eco.core.vetting import vet
from eco.core.view import View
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
    says,
    scene,
    unlisted,
    url,
    voter,
)

if TYPE_CHECKING:
    from eco.core.model import Observation

NEXT: Final = 2
SIDE, WHOLE = made_ready(NEXT)
LOSS: Final = Loss(50, 40, "writes after revision 40 may be lost")
ORDER: Final = Order(NEXT, 1, "x", "op", "")
SNAPSHOT: Final = Snapshot("snapshots/00000001/x", 40, 10, generation=1, consistent_index=45, term=2, raw_sha256="x")
FURTHER: Final = replace(SNAPSHOT, key="snapshots/00000001/y", consistent_index=70)
MINE: Final = DataSet("a", MEMBER, 1, "ia", 2, 50)
OURS: Final = (founding(), reseeded(NEXT, "a", SIDE.incarnation))
THEIRS: Final = (founding(), reseeded(NEXT, "b", "sideb"))


def served(by: str) -> Known[Cluster]:
    """Generation 1, led by this node's member, as it shows it."""
    status = MemberStatus(f"m{by}", "c1", f"m{by}", 3, 60, 60, 50, is_learner=False)
    return Known(Cluster(status, tuple(Member(f"m{name}", name, (url(name),)) for name in "abc"), readable=True))


def alone(disk: Disk, **facts: Any) -> Observation:
    """b and c are gone."""
    return scene(disk, {}, gone=("b", "c"), **facts)


def beside(report: Report, disk: Disk | None = None, **facts: Any) -> Observation:
    """c is gone, and b says this."""
    return scene(disk or ready(), {report.name: report}, gone=("c",), **facts)


def ready(side: Side = SIDE, restored: Restored | None = WHOLE, last: tuple[int, int] = (2, 50)) -> Disk:
    """My data, frozen, and what I have made ready for the next number."""
    return mine(last, pledge=NEXT, side=side, restored=restored)


def stamped(o: Observation, **facts: Any) -> Observation:
    """My stamp says this instead."""
    assert isinstance(o.disk, Known)
    return replace(o, disk=Known(replace(o.disk.value, stamp=replace(o.disk.value.stamp, **facts))))


def booked(o: Observation, **facts: Any) -> Observation:
    """The registry says this instead."""
    assert isinstance(o.registry, Known)
    return replace(o, registry=Known(replace(o.registry.value, **facts)))


def probed(o: Observation, name: str, answer: Known[bool] | Unknown) -> Observation:
    """The ports of this node answer so."""
    return replace(o, probes={**o.probes, name: answer})


def founder(number: int = NEXT) -> Voter:
    """Me, with what I have made ready for this number."""
    side, restored = made_ready(number)
    return Voter("a", restored.member_id, (restored.peer_url,), side.incarnation, "a", "va", account="acct")


def refusal(step: Step, o: Observation, memory: Memory = WATCHED) -> str:
    return vet(step, View(o), memory, POLICY)


# ---------------------------------------------------------------- right

freeze = Freeze(NEXT, ("mb", "mc"), "")
hopeless = alone(mine(), process=RUNNING)
burn = Burn(NEXT, "")
frozen = alone(mine(pledge=NEXT, lost="bc"))
leading = scene(mine(), {}, process=RUNNING, mine=served("a"), orders=(ORDER,))
release = Release(NEXT, "")
freed = alone(ready(), charters=(founding(), burnt(NEXT)))
beaten = alone(ready(), charters=THEIRS)
restore = Restore(NEXT, MINE, bump=True, because="")
fetch = replace(restore, source=SNAPSHOT)
damaged = alone(ready(restored=None), charters=OURS)
lend = Lend(NEXT, "")
swap = Swap(NEXT, "")
won = alone(ready(), charters=OURS)
halfway = alone(bare(side=replace(SIDE, swapping=True), restored=WHOLE), charters=OURS)
forfeit = Forfeit(NEXT, "")
found = Found(NEXT, (founder(),), "", restored=True, loss=LOSS)
last = alone(ready())

FETCHED, KEPT = made_ready(NEXT, SNAPSHOT.key, Origin.SNAPSHOT)
EMPTY: Final = bare(side=FETCHED, restored=KEPT)
fetched = alone(EMPTY, snapshots=(SNAPSHOT,))
"""Every disk is lost, and a snapshot is restored."""
revived = scene(bare(side=FETCHED, restored=KEPT), {"b": nothing("b")}, charters=(), snapshots=(SNAPSHOT,))
"""Every node is empty, and the registry too; but the store holds a snapshot."""
PAIR: Final = (founding(founders=(voter("a"), voter("b"))),)
proven = scene(ready(side=replace(SIDE, bump=False)), {}, charters=PAIR, gone=("b",))
"""One of two: every quorum had a's acknowledgement."""

RIGHT: Final[tuple[tuple[str, Step, Observation], ...]] = (
    ("most voters are gone", freeze, hopeless),
    ("an operator asks for it", freeze, scene(mine(), {"b": None, "c": None}, process=RUNNING, orders=(ORDER,))),
    ("etcd runs on frozen data", freeze, alone(mine(pledge=NEXT), process=RUNNING)),
    (
        "my earlier number was burnt",
        replace(freeze, number=3),
        alone(mine(pledge=2), charters=(founding(), burnt(2)), process=RUNNING),
    ),
    ("I am frozen for it", burn, frozen),
    ("my data is frozen", lend, frozen),
    ("I lead, and the order is void", burn, leading),
    ("it was burnt", release, freed),
    ("another founded it", release, beaten),
    ("from my frozen log", restore, alone(mine(pledge=NEXT))),
    ("from a snapshot beside my frozen log", fetch, alone(mine(pledge=NEXT), snapshots=(SNAPSHOT,))),
    ("from a snapshot on an empty disk", fetch, alone(bare(), snapshots=(SNAPSHOT,))),
    ("once more, as it was founded and is damaged", restore, damaged),
    ("the charter is mine", swap, won),
    ("it has begun", swap, halfway),
    ("it is damaged for good", forfeit, damaged),
    ("from my log", found, last),
    ("from my log, nothing is lost", replace(found, loss=None), proven),
    ("from a snapshot", found, fetched),
    ("a revival", found, revived),
    (
        "a snapshot that reaches further gave nothing",
        found,
        alone(ready(), snapshots=(SNAPSHOT, FURTHER), work=Work(NEXT, hopeless={FURTHER.key: "it does not open"})),
    ),
)


@pytest.mark.parametrize(
    ("step", "o"), [pytest.param(*case, id=f"{type(case[0]).__name__}: {why}") for why, *case in RIGHT]
)
def test_a_right_step_passes(step: Step, o: Observation) -> None:
    assert refusal(step, o) == ""


# ---------------------------------------------------------------- wrong

Wrong = tuple[str, str, Step, "Observation"]

FREEZES: Final[tuple[Wrong, ...]] = (
    ("I4: my data", "not the next number", replace(freeze, number=3), hopeless),
    ("I4: my data", "the disk is unknown", freeze, replace(hopeless, disk=SILENT)),
    ("I4: my data", "the registry is unknown", freeze, replace(hopeless, registry=SILENT)),
    ("I4: my data", "another's registry", freeze, booked(hopeless, owner="other")),
    ("I3: I am frozen", "done already", freeze, alone(mine(pledge=NEXT))),
    ("I3: my earlier", "a pledge that nobody decided", freeze, alone(mine(pledge=5), process=RUNNING)),
    ("I9: a linearizable", "a peer serves", freeze, replace(hopeless, theirs=served("b"))),
    ("I9: a linearizable", "I serve", freeze, replace(hopeless, mine=served("a"))),
    ("I3: the data is of another", "another registry's data", freeze, stamped(hopeless, registry_id="other")),
    ("I4: every voter set", "two may live", freeze, scene(mine(), {"b": None, "c": None}, process=RUNNING)),
    (
        "I4: every voter set",
        "an order for another number",
        freeze,
        scene(mine(), {"b": None, "c": None}, process=RUNNING, orders=(replace(ORDER, number=3),)),
    ),
)

BURNS: Final[tuple[Wrong, ...]] = (
    ("I3", "another number", Burn(3, ""), frozen),
    ("I3", "not frozen", burn, alone(mine())),
    ("I3", "frozen for another", burn, alone(mine(pledge=3))),
    ("I3", "it is decided", burn, alone(mine(pledge=NEXT), charters=THEIRS)),
    ("I3", "the registry is unknown", burn, replace(frozen, registry=SILENT)),
    ("I3", "I lead, and nobody ordered", burn, booked(leading, orders=())),
    ("I3", "an order, and I do not lead", burn, replace(leading, mine=Unknown("no answer"))),
)

RELEASES: Final[tuple[Wrong, ...]] = (
    ("I3", "it is not decided", release, last),
    ("I3", "the registry is unknown", release, replace(freed, registry=SILENT)),
    ("I3", "the disk is unknown", release, replace(freed, disk=SILENT)),
    ("I3", "another number is burnt", release, booked(freed, charters=(founding(), burnt(3)))),
    ("I6", "it is founded from my side directory", release, won),
    ("I6", "and the swap has begun", release, halfway),
)

RESTORES: Final[tuple[Wrong, ...]] = (
    ("I1: my data", "etcd runs", restore, alone(mine(pledge=NEXT), process=RUNNING)),
    ("I1: my data", "the disk is unknown", restore, replace(frozen, disk=SILENT)),
    ("I1: my data", "no address", restore, replace(frozen, peer_url="")),
    ("I3: not the next", "another number", replace(restore, number=3), frozen),
    ("I3: not the next", "the registry is unknown", restore, replace(frozen, registry=SILENT)),
    (
        "I3: not the next",
        "a swap is under way",
        replace(restore, number=3),
        alone(bare(side=replace(SIDE, swapping=True), restored=WHOLE), charters=OURS),
    ),
    ("I3: the number", "another founded it", restore, beaten),
    ("I3: the number", "it was burnt", restore, freed),
    ("I3: the number", "founded, from another source", fetch, damaged),
    ("I1: my own", "a snapshot beside data that is not frozen", fetch, alone(mine(), snapshots=(SNAPSHOT,))),
    ("I1: the data set lies", "b's log", replace(restore, source=replace(MINE, holder="b")), frozen),
    ("I1: the data set is", "not frozen", restore, alone(mine())),
    ("I1: the data set is", "frozen for another number", restore, alone(mine(pledge=3))),
)

LENDS: Final[tuple[Wrong, ...]] = (
    ("I7", "not frozen", lend, alone(mine())),
    ("I7", "etcd runs", lend, replace(frozen, process=RUNNING)),
    ("I7", "another number", Lend(3, ""), frozen),
)

SWAPS: Final[tuple[Wrong, ...]] = (
    ("I3: I hold", "etcd runs", swap, replace(won, process=RUNNING)),
    ("I3: I hold", "the disk is unknown", swap, replace(won, disk=SILENT)),
    ("I3: I hold", "another number", Swap(3, ""), won),
    ("I3: I hold", "no side directory", swap, stamped(won, side=None)),
    ("I3: it was forfeited", "it counts as lost", swap, stamped(won, side=replace(SIDE, forfeited=True))),
    ("I3: it was forfeited", "halfway", swap, stamped(halfway, side=replace(SIDE, swapping=True, forfeited=True))),
    ("I7", "it is not whole", swap, damaged),
    ("I7", "what is whole is another's", swap, alone(ready(restored=replace(WHOLE, number=3)), charters=OURS)),
    ("I3: the newest", "undecided", swap, last),
    ("I3: the newest", "another founded it", swap, beaten),
    ("I3: the newest", "it was burnt", swap, freed),
    ("I3: the newest", "a newer one was founded", swap, booked(won, charters=(*OURS, reseeded(3, "b", "sideb")))),
    ("I3: the newest", "the registry is unknown", swap, replace(won, registry=SILENT)),
)

FORFEITS: Final[tuple[Wrong, ...]] = (
    ("I1", "it is whole", forfeit, won),
    ("I1", "halfway, and whole", forfeit, halfway),
    ("I3: I hold", "etcd runs", forfeit, replace(damaged, process=RUNNING)),
    ("I3: I hold", "another number", Forfeit(3, ""), damaged),
    ("I3: it was forfeited", "twice", forfeit, stamped(damaged, side=replace(SIDE, forfeited=True))),
    ("I3: the newest", "another founded it", forfeit, booked(damaged, charters=THEIRS)),
    ("I3: the newest", "undecided", forfeit, booked(damaged, charters=(founding(),))),
    ("I3: the newest", "the registry is unknown", forfeit, replace(damaged, registry=SILENT)),
)

HOLDER: Final = says("b", Holding.HOLDING, (2, 40))
ORDERED: Final = replace(ORDER, snapshot=SNAPSHOT.key, accept_data_loss=True)
NEWER: Final = replace(FURTHER, key="snapshots/00000003/x", generation=3)

FOUNDS: Final[tuple[Wrong, ...]] = (
    ("I4: registry", "the registry is unknown", found, replace(last, registry=SILENT)),
    ("I4: registry", "the provider is unknown", found, replace(last, group=SILENT)),
    ("I4: registry", "the disk is unknown", found, replace(last, disk=SILENT)),
    ("I4: registry", "etcd runs", found, replace(last, process=RUNNING)),
    ("I7", "not whole", found, alone(ready(restored=None))),
    ("I7", "no side directory", found, stamped(last, side=None)),
    ("I7", "restored for an earlier number", found, alone(ready(restored=replace(WHOLE, number=1)))),
    ("I7", "the number was burnt", found, freed),
    ("I3: the founder", "another incarnation", replace(found, founders=(replace(founder(), incarnation="ia"),)), last),
    ("I3: the founder", "two of them", replace(found, founders=(founder(), voter("b"))), last),
    ("I3: the founder", "my address changed", found, replace(last, peer_url="http://z:2380")),
    ("I2", "no loss is told", replace(found, loss=None), last),
    (
        "I2",
        "of the tail something was dropped",
        replace(found, loss=None),
        scene(ready(replace(SIDE, bump=False), replace(WHOLE, dropped="2 entries")), {}, charters=PAIR, gone=("b",)),
    ),
    ("I3: the registry", "another owner's", found, booked(last, owner="other")),
    ("I3: my stamp", "another registry", found, stamped(last, registry_id="other")),
    ("I3: somebody", "a snapshot of generation 3", found, replace(last, archive=Known(ArchiveView((NEWER,), lived=3)))),
    ("I3: somebody", "a condemned one", found, replace(last, archive=Known(ArchiveView((), {"z": ""}, lived=3)))),
    ("I3: somebody", "a peer of generation 3", found, beside(replace(nothing("b"), registry_id="r", generation=3))),
    ("I4: somebody", "a peer serves", found, replace(last, theirs=served("b"))),
    ("I4: somebody", "a peer says so", found, beside(replace(nothing("b"), serving=True))),
    ("I4: c", "c is silent", found, scene(ready(), {"b": nothing("b"), "c": None})),
    ("I4: b", "b holds data that is not frozen", found, beside(HOLDER)),
    ("I4: b", "b is frozen for another number", found, beside(replace(HOLDER, frozen=3))),
    ("I4: b", "b runs", found, beside(says("b", Holding.RUNNING))),
    ("I4: b", "b is late", found, beside(nothing("b", holding=Holding.LATE))),
    ("I4: b", "b may be lucky with damaged data", found, beside(says("b", Holding.DAMAGED, (2, 40)))),
    ("I4: an etcd", "something answers on b's ports", found, probed(beside(nothing("b")), "b", Known(True))),
    ("I4: an etcd", "b's ports could not be tried", found, probed(beside(nothing("b")), "b", SILENT)),
    (
        "I4: c",
        "an order names an earlier data set of c",
        found,
        scene(ready(), {"b": nothing("b"), "c": None}, orders=(replace(ORDER, lost=(("c", "ix"),)),)),
    ),
    (
        "I1: an operator",
        "a snapshot was ordered",
        found,
        replace(booked(last, orders=(ORDERED,)), archive=fetched.archive),
    ),
    ("I1: the snapshots", "they are not known", found, replace(last, archive=SILENT)),
    ("I1: the data set", "it is gone", found, alone(ready(replace(SIDE, source="20260101-lost")))),
    ("I1: another log", "b's is longer", found, beside(says("b", Holding.HOLDING, (2, 51), frozen=NEXT))),
    ("I1: another log", "b's is of a later term", found, beside(says("b", Holding.HOLDING, (3, 49), frozen=NEXT))),
    (
        "I1: another log",
        "what b set aside is longer",
        found,
        beside(nothing("b", aside=(DataSet("b", "20260101-lost", 1, "ib", 2, 51),))),
    ),
    ("I1: a snapshot", "one reaches further", found, replace(last, archive=Known(ArchiveView((SNAPSHOT, FURTHER))))),
    (
        "I1: d",
        "a learner is not frozen",
        found,
        scene(ready(), {"d": says("d", Holding.HOLDING, (2, 40), is_learner=True)}, gone=("b", "c")),
    ),
    ("I8", "revisions are not raised", found, alone(ready(replace(SIDE, bump=False)))),
    (
        "I8",
        "b's log breaks off",
        found,
        scene(ready(replace(SIDE, bump=False)), {"b": says("b", Holding.DAMAGED, (2, 40), frozen=NEXT)}, gone=("c",)),
    ),
    ("I1: the snapshot", "it is not there any more", found, replace(fetched, archive=Known(ArchiveView()))),
    ("I1: the snapshots", "they are not known at this look", found, replace(fetched, archive=SILENT)),
    (
        "I1: another snapshot",
        "a newer one was not seen",
        found,
        replace(fetched, archive=Known(ArchiveView((SNAPSHOT, FURTHER)))),
    ),
    (
        "I1: a log",
        "what b set aside reaches as far",
        found,
        beside(
            nothing("b", aside=(DataSet("b", "20260101-lost", 1, "ib", 2, 45),)),
            bare(side=FETCHED, restored=KEPT),
            snapshots=(SNAPSHOT,),
        ),
    ),
    (
        "I1: d",
        "d of the earlier generation is cut off",
        replace(found, number=3, founders=(founder(3),)),
        unlisted(
            scene(
                mine(pledge=3, side=made_ready(3)[0], restored=made_ready(3)[1]),
                {"d": None, "e": nothing("e")},
                charters=(founding(), reseeded(2, "c", "sidec")),
                gone=("b", "c"),
                past={1: (voter("a"), voter("d"))},
            ),
            "d",
        ),
    ),
    (
        "I4: a peer holds",
        "a revival beside data",
        found,
        replace(revived, peers={"b": Known(replace(HOLDER, generation=0))}),
    ),
    ("I4: something", "a revival beside an etcd", found, probed(revived, "b", Known(True))),
    ("I4: a founder", "a revival that did not ask my ports", found, replace(revived, probes={"b": Known(False)})),
    (
        "I4: the founders",
        "a revival while one is missing",
        found,
        replace(revived, group=Known(Group((Instance("a", "a"), Instance("b", "b")), 3, identity="acct"))),
    ),
    ("I3: b was not seen", "a revival in a store of my own", found, booked(revived, greetings={"wa": "nwa"})),
)

WRONG: Final = (*FREEZES, *BURNS, *RELEASES, *RESTORES, *LENDS, *SWAPS, *FORFEITS, *FOUNDS)


@pytest.mark.parametrize(
    ("rule", "step", "o"),
    [pytest.param(rule, *case, id=f"{type(case[0]).__name__}: {why}") for rule, why, *case in WRONG],
)
def test_a_wrong_step_is_refused_by_its_rule(rule: str, step: Step, o: Observation) -> None:
    assert refusal(step, o).startswith(rule)


# ---------------------------------------------------------------- what was seen before


YOUNG: Final = replace(WATCHED, leaderless_since=NOW - 1)
MOVED: Final = replace(WATCHED, alive_moved=NOW - 100)
UNWATCHED: Final = replace(WATCHED, leaderless_since=NOW - 100)


@pytest.mark.parametrize("memory", [Memory(), YOUNG], ids=["an agent just started", "an ordinary election"])
@pytest.mark.parametrize(
    ("rule", "step", "o"), [("I9", freeze, hopeless), ("I4", found, last)], ids=["Freeze", "Found"]
)
def test_nothing_is_done_in_what_may_be_an_ordinary_election(
    rule: str, step: Step, o: Observation, memory: Memory
) -> None:
    assert refusal(step, o, memory) == f"{rule}: this may be an ordinary election"


def test_a_leader_that_counts_in_the_registry_is_a_veto_for_a_while() -> None:
    assert refusal(found, last, MOVED) == "I4: a leader's agent counts in the registry"
    assert refusal(found, last, replace(WATCHED, alive_moved=NOW - LONG + 5)) == ""
    assert refusal(found, last, replace(WATCHED, alive_moved=NOW - POLICY.alive_watch)) == ""


def test_the_word_of_a_provider_counts_after_the_registry_was_watched_unless_a_disk_speaks() -> None:
    assert refusal(found, fetched, UNWATCHED).startswith("I4: nobody's own disk")
    assert refusal(found, last, UNWATCHED) == ""


def test_voters_at_other_addresses_found_only_once_the_registry_was_watched() -> None:
    before = tuple(replace(voter(name), peer_urls=(f"http://{name}.before:2380",)) for name in "abc")
    o = scene(ready(), {"b": nothing("b"), "c": nothing("c")}, charters=(founding(founders=before),))

    for memory in (UNWATCHED, replace(WATCHED, watched_since=NOW - 100)):
        assert refusal(found, o, memory).startswith("I4: deleted pods or the originals of copies may run on")
    assert refusal(found, o) == ""


def test_a_pod_that_was_deleted_may_run_on_although_the_last_one_is_frozen() -> None:
    pods = tuple(replace(voter(name), medium=Medium.EPHEMERAL) for name in "abc")
    o = scene(ready(), {"b": nothing("b"), "c": nothing("c")}, charters=(founding(founders=pods),))
    assert refusal(found, o, UNWATCHED).startswith("I4: deleted pods or the originals of copies may run on")
    assert obstacle_to_claim(View(o), UNWATCHED, POLICY).endswith(
        "the old pod of b and c may run on, if it was deleted by force"
    )
    assert refusal(found, o) == obstacle_to_claim(View(o), WATCHED, POLICY) == ""


def test_where_no_disk_speaks_a_newer_generation_may_lie_on_whoever_is_silent() -> None:
    o = scene(
        bare(),
        {"b": None, "c": None, "d": None},
        gone=("b", "c"),
        charters=(founding(founders=(voter("b"), voter("c"))),),
    )
    assert "awaiting d: it may hold a newer generation" in obstacle_to_claim(View(o), WATCHED, POLICY)
    excused = booked(o, orders=(replace(ORDER, lost=(("d", ""),)),))
    assert "awaiting d" not in obstacle_to_claim(View(excused), WATCHED, POLICY)


def test_the_word_of_a_person_counts_after_a_beats_time() -> None:
    order = replace(ORDER, lost=(("b", "ib"), ("c", "ic")))
    o = scene(ready(), {"b": None, "c": None}, orders=(order,))
    assert refusal(found, o) == ""
    assert refusal(found, o, replace(WATCHED, alive=(1, NOW - 10))).startswith("I4: a person's word")


def test_an_available_recovery_goes_on_without_a_minority_of_which_nothing_is_known() -> None:
    """`available`: c could not make a quorum, and was waited for."""
    policy = replace(POLICY, recovery_waits=False)
    o = scene(ready(), {"b": nothing("b"), "c": None})
    assert vet(found, View(o), WATCHED, policy) == ""
    assert vet(found, View(o), UNWATCHED, policy).startswith("I4: c")
    two = scene(ready(), {"b": None, "c": None})
    assert vet(found, View(two), WATCHED, policy).startswith("I4: b")


def test_an_available_recovery_does_not_go_on_without_the_disk_that_would_hide_it_when_it_comes() -> None:
    policy, late = replace(POLICY, recovery_waits=False), replace(fetched, disk=Known(replace(EMPTY, volume="root")))
    assert vet(found, View(fetched), WATCHED, policy) == ""
    assert vet(found, View(late), WATCHED, policy).startswith("I4: a")


def test_another_clusters_snapshot_is_founded_from_only_by_an_order_that_accepts_the_loss() -> None:
    theirs = replace(SNAPSHOT, term=9, cluster_id="c9", registry_id="r9")
    o, order = replace(fetched, archive=Known(ArchiveView((theirs,)))), replace(ORDER, snapshot=theirs.key)

    assert refusal(found, booked(o, orders=(order,))).startswith("I1: the snapshot that was ordered")
    assert refusal(found, booked(o, orders=(replace(order, accept_data_loss=True),))) == ""
