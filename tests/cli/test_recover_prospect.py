"""What the command shows before it asks, and what it refuses to order."""

from __future__ import annotations

import tracemalloc
from typing import TYPE_CHECKING, Any

import pytest
from msgspec.structs import replace
from rich.console import Console

from eco.cli.recover import picture
from eco.cli.recover.command import consider
from eco.cli.recover.ordering import as_order
from eco.cli.recover.picture import conclusions, headline
from eco.core.apart import BARE
from eco.core.model import (
    ArchiveView,
    Beat,
    Charter,
    Data,
    DataSet,
    Disk,
    Group,
    Holding,
    Instance,
    Observation,
    Order,
    Origin,
    Presence,
    RegistryView,
    Report,
    Roster,
    Snapshot,
    Stamp,
    Stopped,
    Verdict,
    Voter,
)
from eco.core.policy import Policy
from eco.core.sight import Known, Unknown
from eco.errors import Refused
from eco.orders.prospect import FAR, prospect
from eco.orders.wishes import Wish, withdrawn

if TYPE_CHECKING:
    from eco.orders.prospect import Prospect

NAMES = ("a", "b", "c")
VOTERS = tuple(Voter(n, f"{i}", (f"http://{n}:2380",), f"i{n}", n, f"v{n}") for i, n in enumerate(NAMES, start=1))
CHARTER = Charter(1, Verdict.FOUNDS, "n", "t", "c1", VOTERS, Origin.NOTHING, "a", "", "")
SNAPSHOT = Snapshot(
    "snapshots/00000001/x.db.zst", 500, 10, 1, 700, 2, taken_at="2026-03-01T10:00:00+00:00", raw_sha256="a"
)
SILENT = Unknown("a2:2378 gave no full answer within 3 s")


def report(name: str, **more: Any) -> Known[Report]:
    said = {
        "incarnation": f"i{name}",
        "nonce": "",
        "situation": "WAITING_FOR_QUORUM",
        "because": f"{name} waits",
        "holding": Holding.HOLDING,
        "generation": 1,
        "registry_id": "r",
        "last_term": 2,
        "last_index": 900,
        "volume": f"v{name}",
        **more,
    }
    return Known(Report(name, **said))


def look(archive: tuple[Snapshot, ...] = (), gone: tuple[str, ...] = (), **peers: Any) -> Observation:
    """A cluster of three without quorum: nobody answers but whom the test names."""
    there = {"a": SILENT, "b": SILENT, "c": SILENT, **peers}
    presence = {n: Presence.GONE if n in gone else Presence.PRESENT for n in NAMES}
    instances = tuple(Instance(n, n, presence=presence[n]) for n in NAMES)
    registry = RegistryView("r", "k", charters=(CHARTER,), alive=Beat(9, at="noon", index=950, revision=800))
    return Observation(
        now=0.0,
        me="",
        cluster="k",
        group=Known(Group(instances, 3)),
        disk=Known(Disk(Stamp("", "", "", "k", "r"), Data.ABSENT)),
        process=Stopped(),
        registry=Known(registry),
        peers=there,
        probes=dict.fromkeys(NAMES, Known(False)),
        archive=Known(ArchiveView(archive)),
    )


def considered(o: Observation, *lost: str, snapshot: str = "", accept: bool = False) -> tuple[Prospect, str]:
    seen, request, refusal = consider(o, Wish(lost, (), snapshot, accept), Policy())
    assert (request is None) is bool(refusal)
    return seen, refusal


# ------------------------------------------------------------------ what is shown


def test_who_is_silent_is_awaited_by_name_and_the_flag_that_helps_is_told() -> None:
    seen, _ = considered(look(a=report("a")))

    assert seen.breach == ""
    assert "b (a2:2378 gave no full answer within 3 s)" in seen.obstacle
    assert [remedy.partition(":")[0] for remedy in seen.remedies] == ["--lost b", "--lost c"]


def test_with_the_order_it_is_shown_what_would_follow_and_what_would_be_lost() -> None:
    seen, refusal = considered(look(a=report("a")), "b", "c")

    assert refusal == ""
    assert "b (given up) and c (given up) will not come back" in seen.breach
    assert seen.obstacle == ""
    assert seen.source == "the log of a (generation 1, last entry 2/900)"
    assert "writes that only b and c held may be lost" in seen.loss


def test_two_of_three_logs_lose_nothing() -> None:
    seen, _ = considered(look(a=report("a"), b=report("b", last_index=901)), "c")

    assert seen.source == "the log of b (generation 1, last entry 2/901)"
    assert "nothing that generation 1 has acknowledged would be lost" in seen.loss


def test_the_log_of_a_running_etcd_is_not_called_read() -> None:
    seen, _ = considered(
        look((SNAPSHOT,), a=report("a", holding=Holding.RUNNING, last_index=0, member_id="1")), "b", "c"
    )

    assert seen.source.startswith("the log of a, which will be read once etcd is stopped there, unless the snapshot")


def test_what_was_set_aside_is_not_preferred_to_the_log_of_a_running_etcd() -> None:
    """An etcd that has served tells no last entry, and so no term."""
    aside = DataSet("a", "20260301T100000Z-g1-rejoin", 1, "before", 2, 100)
    running = report("a", holding=Holding.RUNNING, last_term=0, last_index=950, member_id="1", aside=(aside,))

    seen, _ = considered(look(a=running), "b", "c")

    assert seen.source == "the log of a, which will be read once etcd is stopped there"


@pytest.mark.parametrize("term", [0, 2])
def test_a_running_etcd_and_a_stopped_one_may_each_have_the_longer_log(term: int) -> None:
    running = report("a", holding=Holding.RUNNING, last_term=term, member_id="1")

    seen, _ = considered(look(a=running, b=report("b")), "c")

    assert seen.source.startswith("the longest of the logs of a and b")


def test_what_a_log_held_before_its_etcd_was_started_is_not_shown_as_its_end() -> None:
    seen, _ = considered(look(a=report("a", holding=Holding.RUNNING, last_index=900, member_id="1"), b=report("b")))

    assert [(node.name, node.last_index) for node in seen.nodes] == [("a", 0), ("b", 900), ("c", 0)]


def test_beside_forced_data_no_last_entry_is_made_up_for_a_log_that_is_being_written() -> None:
    forced = report("c", holding=Holding.DAMAGED, member_id="3", forced=True)

    seen = prospect(look(gone=("b",), a=report("a", holding=Holding.RUNNING, member_id="1"), c=forced), Policy())

    assert str(FAR) not in " ".join(conclusions(seen))
    assert "the data of c was forced, and it and the log of a may each hold what the other lacks" in seen.obstacle


def test_forced_data_is_shown_to_cost_what_a_snapshot_still_holds() -> None:
    o = look((SNAPSHOT,), c=report("c", holding=Holding.DAMAGED, barred="forced", forced=True, last_index=600))

    seen, _ = considered(o, "a", "b")

    assert seen.source.startswith("the log of c")
    assert seen.loss.endswith("would be lost, also where a log or a snapshot still holds it")


def test_who_holds_the_best_data_and_refuses_it_is_in_the_way() -> None:
    forced = report("c", situation="ALIEN", because="choose", holding=Holding.DAMAGED, forced=True)

    seen, _ = considered(look(a=report("a"), c=forced), "b")

    assert seen.obstacle == "c holds the best data, and has trouble: choose"


@pytest.mark.parametrize("generation", [1, 0], ids=["of eco", "of a plain etcd"])
def test_to_go_back_behind_an_empty_cluster_is_shown_to_cost_all_of_that(generation: int) -> None:
    """Its revisions began anew, and may all be lower than the snapshot's."""
    o = look((replace(SNAPSHOT, generation=generation),), gone=NAMES)
    assert isinstance(o.registry, Known)
    registry = replace(o.registry.value, charters=(CHARTER, replace(CHARTER, number=2, cluster_id="c2")))

    seen, _ = considered(replace(o, registry=Known(registry)))

    assert seen.loss.endswith(", and all that was written since generation 2 began empty")


@pytest.mark.parametrize("origin", [Origin.NOTHING, Origin.ADOPTED])
def test_so_it_is_behind_a_first_one_that_was_born_before_its_backup_had_come(origin: Origin) -> None:
    o = look((Snapshot("plain_0000000000000400_etcd.backup", 1024, 0),), gone=NAMES)
    assert isinstance(o.registry, Known)
    registry = replace(o.registry.value, charters=(replace(CHARTER, origin=origin),))

    seen, _ = considered(replace(o, registry=Known(registry)))

    assert ("all that was written since generation 1 began empty" in seen.loss) is (origin is Origin.NOTHING)


def test_so_it_is_from_data_that_was_set_aside_for_that_cluster() -> None:
    aside = DataSet("a", "20260101T000000Z-g1-removed", 1, "ia", 2, 900)
    wiped = report("a", incarnation="new", holding=Holding.EMPTY, generation=0, last_index=0, aside=(aside,))
    o = look(gone=("b", "c"), a=wiped)
    assert isinstance(o.registry, Known)
    registry = replace(o.registry.value, charters=(CHARTER, replace(CHARTER, number=2, cluster_id="c2")))

    seen, _ = considered(replace(o, registry=Known(registry)))

    assert seen.source.startswith("the data set aside")
    assert seen.loss.startswith("all that was written since generation 2 began empty would be lost")


def test_who_accepts_any_loss_is_told_that_a_rotten_snapshot_leaves_an_empty_cluster() -> None:
    seen, _ = considered(look((SNAPSHOT,), gone=NAMES), accept=True)

    assert seen.source.endswith("and an empty cluster would take its place")


def test_no_empty_cluster_is_foretold_beside_data_that_cannot_be_read() -> None:
    ruined = report("a", holding=Holding.DAMAGED, last_term=0, last_index=0)

    seen, _ = considered(look((SNAPSHOT,), gone=("b", "c"), a=ruined), accept=True)

    assert seen.source.endswith("and nothing would take its place")


@pytest.mark.parametrize("accept", [False, True])
def test_the_flag_for_an_empty_cluster_is_not_told_to_who_has_given_it(*, accept: bool) -> None:
    ruined = report("a", holding=Holding.DAMAGED, last_term=0, last_index=0)

    seen, _ = considered(look(gone=("b", "c"), a=ruined), accept=accept)

    assert "to give up the unreadable data of a" in seen.obstacle
    assert [remedy.partition(":")[0] for remedy in seen.remedies] == ([] if accept else ["--accept-data-loss"])


def test_what_a_node_says_is_shown_once() -> None:
    wiped = report("b", holding=Holding.EMPTY, incarnation="new", generation=0, last_term=0, last_index=0)
    out = Console(width=200, record=True)

    picture.show(considered(look(a=report("a"), b=wiped))[0], out)

    shown = out.export_text()
    assert (shown.count("b waits"), "b  wiped\n" in shown) == (1, True)


def test_the_log_of_a_paused_node_is_among_what_is_left() -> None:
    o = look((SNAPSHOT,), a=report("a", paused=True))

    seen, _ = considered(o, "b", "c")

    assert (seen.source, seen.obstacle) == ("the log of a (generation 1, last entry 2/900)", "awaiting a (paused)")
    assert "the data of a may reach further" in considered(o, "b", "c", snapshot="x")[1]


def test_a_damaged_log_is_among_what_is_left() -> None:
    seen, _ = considered(look(a=report("a", holding=Holding.DAMAGED)), "b", "c")

    assert seen.obstacle == ""
    assert seen.source == "the log of a (generation 1, last entry 2/900)"


def test_damaged_data_is_not_promised_to_its_last_entry() -> None:
    """How far it leads shows only when it is extracted, and the others are given up before."""
    seen, _ = considered(look(a=report("a", holding=Holding.DAMAGED)), "b", "c")

    assert seen.loss.startswith("writes that only b and c held may be lost; the data of a is damaged")
    assert "kept down to the last entry" not in seen.loss


def test_the_data_of_a_removed_member_is_not_called_damaged() -> None:
    """Its agent has one word for all data that must not be started."""
    o = look(c=report("c", holding=Holding.DAMAGED, member_id="3"))
    assert isinstance(o.registry, Known)
    registry = replace(o.registry.value, rosters=(Roster(1, 1, "n", VOTERS[:2], "a", "", "", confirmed=True),))

    seen, _ = considered(replace(o, registry=Known(registry)), "a", "b")

    assert [node.holding for node in seen.nodes] == ["", "", "removed"]
    assert seen.loss.startswith("writes that only a and b held may be lost; c was removed from the cluster")
    assert "damaged" not in " ".join(conclusions(seen))


@pytest.mark.parametrize("word", ["forced", "set back"])
def test_data_that_was_forced_or_set_back_is_not_called_damaged(word: str) -> None:
    seen, _ = considered(look(c=report("c", holding=Holding.DAMAGED, barred=word)), "a", "b")

    assert (seen.nodes[2].holding, seen.voter_sets[0][2].evidence) == (word, word)
    assert f"the data of c was {word}" in seen.loss
    assert "damaged" not in " ".join(conclusions(seen))


def test_where_every_disk_is_lost_the_newest_snapshot_is_what_is_left() -> None:
    o = look((SNAPSHOT,), gone=NAMES)

    seen, _ = considered(o)

    assert (seen.obstacle, seen.remedies) == ("", ())
    assert seen.source.startswith("the snapshot snapshots/00000001/x.db.zst (revision 500")
    assert seen.loss == "every write after its revision 500 would be lost"


@pytest.mark.parametrize(
    ("heard", "says"),
    [
        (800, "or the store; the cluster was last heard of at revision 800, 2026-01-01T12:00:30Z"),
        (400, "would be lost: up to 90 s of them, or more if it served on without its agents or the store"),
    ],
)
def test_a_sign_of_life_that_is_older_than_the_snapshot_does_not_seem_to_say_that_nothing_is_lost(
    heard: int, says: str
) -> None:
    o = look((replace(SNAPSHOT, taken_at="2026-01-01T12:00:00Z"),), gone=NAMES)
    assert isinstance(o.registry, Known)
    registry = replace(o.registry.value, alive=Beat(9, at="2026-01-01T12:00:30Z", revision=heard))

    seen, _ = considered(replace(o, registry=Known(registry)))

    assert seen.loss.endswith(says)


@pytest.mark.parametrize(("older", "newer"), [(False, True), (False, False), (True, True), (True, False)])
def test_a_snapshot_of_before_authentication_was_turned_on_comes_with_a_warning(*, older: bool, newer: bool) -> None:
    chosen = replace(SNAPSHOT, key="snapshots/00000001/w.db.zst", consistent_index=1, authentication=older)

    seen, _ = considered(look((chosen, replace(SNAPSHOT, authentication=newer)), gone=NAMES), snapshot=chosen.key)

    assert ("etcd would serve everybody" in seen.loss) == (newer and not older)


def test_a_snapshot_is_not_announced_as_if_somebody_had_read_it() -> None:
    older = replace(SNAPSHOT, key="snapshots/00000001/w.db.zst", consistent_index=1)
    unread = "if it is whole: that shows when it is read, and {} would take its place"

    assert considered(look((older, SNAPSHOT), gone=NAMES))[0].source.endswith(unread.format("the next best"))
    assert considered(look((SNAPSHOT,), gone=NAMES))[0].source.endswith(unread.format("nothing"))
    ordered, _ = considered(look((older, SNAPSHOT), gone=NAMES), snapshot="x")
    assert ordered.source.endswith(unread.format("nothing"))


def test_where_nothing_is_left_the_flag_for_an_empty_cluster_is_told() -> None:
    seen, _ = considered(look(gone=NAMES))

    assert seen.obstacle == "nothing is left that the cluster could be restored from"
    assert [remedy.partition(":")[0] for remedy in seen.remedies] == ["--accept-data-loss"]


def test_a_holder_of_the_best_data_that_is_not_listed_is_in_the_way() -> None:
    a, b = (report(name, holding=Holding.EMPTY, incarnation="new") for name in "ab")
    o = look(a=a, b=b, c=report("c"))

    seen, _ = considered(replace(o, group=Known(Group((Instance("a", "a"), Instance("b", "b")), 2, operated=True))))

    assert seen.obstacle.startswith("c holds the best data; it answers, and the provider does not list it")


def test_a_holder_of_the_best_data_whose_disk_is_full_is_in_the_way() -> None:
    a, b = (report(name, holding=Holding.EMPTY, incarnation="new") for name in "ab")

    seen, _ = considered(look(a=a, b=b, c=report("c", unable="free some space")))

    assert seen.obstacle == "c holds the best data, and has trouble: free some space"


def test_a_snapshot_that_no_node_can_restore_is_in_the_way() -> None:
    keyless: dict[str, Any] = {
        name: report(name, holding=Holding.EMPTY, incarnation="new", unable="no key") for name in NAMES
    }
    one_has_it = {**keyless, "c": report("c", holding=Holding.EMPTY, incarnation="new")}

    assert considered(look((SNAPSHOT,), **keyless))[0].obstacle == "every node has trouble; a: no key"
    assert considered(look((SNAPSHOT,), **one_has_it))[0].obstacle == ""
    assert considered(look((SNAPSHOT,), **keyless), snapshot="x")[0].obstacle == "", "it may be of another snapshot"


def test_every_set_that_may_be_in_force_is_shown() -> None:
    grown = (*VOTERS, Voter("d", "4", ("http://d:2380",), "id", "d"))
    o = look(a=report("a"))
    assert isinstance(o.registry, Known)
    registry = replace(o.registry.value, rosters=(Roster(1, 1, "n", grown, "a", "", ""),))

    seen, _ = considered(replace(o, registry=Known(registry)))

    assert [[voter.name for voter in voters] for voters in seen.voter_sets] == [["a", "b", "c"], ["a", "b", "c", "d"]]
    assert "the provider does not list it" in seen.voter_sets[1][3].why


def test_a_paused_node_is_in_the_way() -> None:
    seen, _ = considered(look(a=report("a", paused=True), b=report("b")), "c")

    assert "a (paused)" in seen.obstacle


def test_no_sentence_is_said_of_what_is_not_known() -> None:
    seen, refusal = considered(replace(look(a=report("a")), registry=Unknown("access denied")))

    assert refusal == "nothing can be ordered: the registry is not known: access denied"
    assert list(conclusions(seen)) == ["Nothing can be concluded: the registry is not known: access denied."]


# ------------------------------------------------------------------ what is refused


@pytest.mark.parametrize(
    ("o", "lost", "because"),
    [
        (look(a=report("a"), b=report("b")), ("b",), "b reports (WAITING_FOR_QUORUM), and holds its data"),
        (look(a=report("a")), ("z",), "no voter is called z; the voters are a, b and c"),
        (look(a=report("a"), d=report("d", member_id="4")), ("d",), "does not reach it: mend the network, or stop eco"),
        (
            look(a=report("a", serving=True, situation="SERVING", holding=Holding.RUNNING, member_id="1")),
            ("b",),
            "generation 1 serves, through a",
        ),
        (replace(look(), registry=Known(RegistryView("r", "k"))), ("b",), "no voter is called b; no record names any"),
        (replace(look(), registry=Known(RegistryView("r", "k"))), (), "if the cluster has lived, mount its store"),
        (
            replace(look(a=report("a", generation=0)), registry=Known(RegistryView("r", "k"))),
            (),
            "`etcd --force-new-cluster`",
        ),
    ],
)
def test_a_wrong_word_is_refused(o: Observation, lost: tuple[str, ...], because: str) -> None:
    assert because in considered(o, *lost)[1]


def returned(charters: tuple[Charter, ...], past: dict[int, tuple[Voter, ...]]) -> Observation:
    """A cluster of `a` alone, whose disk holds the data of generation 1."""
    o = look(a=report("a", situation="SUPERSEDED"))
    assert isinstance(o.registry, Known)
    registry = replace(o.registry.value, charters=charters, past=past)
    group = Known(Group((Instance("a", "a"),), 1))
    return replace(o, registry=Known(registry), group=group, peers={"a": o.peers["a"]})


def test_the_newest_data_may_be_given_up_while_an_earlier_generations_is_back() -> None:
    alone = replace(CHARTER, founders=VOTERS[:1])
    later = replace(VOTERS[0], member_id="9", incarnation="later", volume="unmounted")
    reseeded = Charter(2, Verdict.FOUNDS, "m", "u", "c2", (later,), Origin.SNAPSHOT, "a", "", "")

    seen, request, refusal = consider(returned((alone, reseeded), {1: alone.founders}), Wish(("a",)), Policy())

    assert refusal == ""
    assert request is not None
    assert request.lost == (("a", "later"),)
    assert (seen.obstacle, seen.source) == ("", "the log of a (generation 1, last entry 2/900)")


def test_who_votes_no_more_and_holds_all_it_ever_had_is_not_given_up() -> None:
    reseeded = Charter(2, Verdict.FOUNDS, "m", "u", "c2", VOTERS[1:], Origin.SNAPSHOT, "b", "", "")

    assert "who reports is not lost" in considered(returned((CHARTER, reseeded), {1: VOTERS}), "a")[1]


def test_a_registry_that_was_emptied_is_not_taken_for_a_cluster_that_never_was() -> None:
    o = replace(look(a=report("a", generation=3)), registry=Known(RegistryView()))

    seen, refusal = considered(o)
    assert refusal == ""
    assert (seen.generation, seen.number) == (3, 4)
    assert seen.obstacle == "the registry has lost the charter of generation 3, of which a holds data"
    assert [remedy.partition(":")[0] for remedy in seen.remedies] == ["--yes"]
    assert "is given back first" in considered(o, "b")[1]


def test_a_store_that_the_agents_miss_is_not_taken_for_one_that_was_emptied() -> None:
    gone = "the directory /store has vanished: mount it again, or bring it back"
    o = replace(look(a=report("a", generation=3, unable=gone)), registry=Known(RegistryView()))

    seen, refusal = considered(o)

    (said,) = conclusions(seen)
    assert (said.startswith("Nothing can be concluded"), gone in said, gone in refusal) == (True, True, True)


def test_who_serves_beside_an_emptied_registry_needs_no_recovery() -> None:
    said = report("a", generation=3, serving=True, situation="SERVING", holding=Holding.RUNNING)

    assert (
        "serves, through a: a recovery would only harm"
        in considered(replace(look(a=said), registry=Known(RegistryView())))[1]
    )


@pytest.mark.parametrize(("names", "doubted"), [("a", True), ("ab", False)])
def test_the_word_of_fewer_than_a_majority_that_they_serve_may_be_seconds_old(names: str, *, doubted: bool) -> None:
    a, b = (report(name, serving=name in names, situation="SERVING", holding=Holding.RUNNING) for name in "ab")
    o = look(a=a, b=b)

    assert ("or did some seconds ago" in headline(considered(o)[0])) is doubted


def test_a_store_that_is_not_known_is_not_said_to_hold_no_generation() -> None:
    away, empty = (replace(look(), registry=sight) for sight in (Unknown("not mounted"), Known(RegistryView())))

    assert headline(considered(away)[0]).endswith("the store is not known")
    assert headline(considered(empty)[0]).endswith("the store tells of no generation")


def test_whose_last_read_was_just_before_it_lost_its_quorum_does_not_serve() -> None:
    o = look(a=report("a", serving=True, holding=Holding.RUNNING, member_id="1"))

    assert considered(o, "b")[1] == ""


def test_a_late_directory_may_be_given_up() -> None:
    assert considered(look(a=report("a"), b=report("b", holding=Holding.LATE, last_index=0)), "b", "c")[1] == ""


def test_a_snapshot_behind_what_survives_takes_a_flag_of_its_own() -> None:
    o = look((SNAPSHOT,), a=report("a"))

    assert "the data of a may reach further" in considered(o, "b", "c", snapshot="x")[1]
    seen, refusal = considered(o, "b", "c", snapshot="x", accept=True)
    assert refusal == ""
    assert seen.source.startswith("the snapshot")


@pytest.mark.parametrize(
    ("lost", "peers", "told"),
    [
        ((), {}, "and name each by --lost (docs/recovery.md, Back to an earlier snapshot)"),
        (("b", "c"), {}, "keep b and c stopped until generation 2 serves"),
        (("b", "c"), {"a": report("a")}, ""),
    ],
)
def test_without_an_agent_it_is_told_what_ends_an_order_for_a_snapshot(
    lost: tuple[str, ...], peers: dict[str, Any], told: str
) -> None:
    seen, request, _ = consider(look((SNAPSHOT,), **peers), Wish(lost, snapshot="x", accept_data_loss=True), Policy())

    assert request is not None
    caution = picture.caution(seen, as_order(request))
    assert caution.endswith(told)
    assert bool(caution) is bool(told)


def test_a_snapshot_that_reaches_further_than_the_logs_takes_none() -> None:
    far = replace(SNAPSHOT, consistent_index=901)

    assert considered(look((far,), a=report("a")), "b", "c", snapshot="x")[1] == ""


def test_a_snapshot_that_is_not_there_is_refused() -> None:
    assert "no snapshot is called y" in considered(look((SNAPSHOT,), a=report("a")), "b", snapshot="y")[1]
    blind = replace(look(a=report("a")), archive=Unknown("403"))
    assert "the snapshots in the store are not known: 403" in considered(blind, "b", snapshot="y")[1]


def test_the_order_names_the_very_data_sets_and_the_next_number() -> None:
    _, request, _ = consider(look(a=report("a")), Wish(("b",)), Policy())

    assert request is not None
    assert (request.number, request.lost) == (2, (("b", "ib"),))


def test_the_order_is_for_the_number_that_a_node_is_frozen_for_although_the_registry_has_lost_it() -> None:
    seen, request, _ = consider(look(a=report("a", frozen=5)), Wish(("b", "c")), Policy())

    assert request is not None
    assert (request.number, seen.number, seen.obstacle) == (5, 5, "")


# ------------------------------------------------------------------ beginning empty, and births


def unborn(**peers: Any) -> Observation:
    empty = {n: report(n, holding=Holding.EMPTY, situation="NEWBORN", generation=0, nonce=f"n{n}") for n in "ab"}
    registry = RegistryView(greetings={"ia": "na", "ib": "nb"})
    return replace(look(**{**empty, **peers}), registry=Known(registry))


def test_a_birth_that_waits_for_one_is_shown_with_the_flag_that_helps() -> None:
    seen, _ = considered(unborn())

    assert "awaiting c, which does not report" in seen.obstacle
    assert seen.remedies == ("--birth-without c: if you know that it holds no data of this cluster",)


def test_who_regrets_an_order_for_a_birth_is_not_told_that_another_takes_its_place() -> None:
    o = unborn()
    assert isinstance(o.registry, Known)
    _, request, _ = consider(o, Wish(birth_without=("c",)), Policy())
    assert request is not None

    with pytest.raises(Refused, match=r"another order only adds to these; .* delete orders/"):
        withdrawn(replace(o, registry=Known(replace(o.registry.value, orders=(as_order(request),)))))


def test_a_birth_may_do_without_a_node_that_a_person_vouches_for() -> None:
    seen, request, refusal = consider(unborn(), Wish(birth_without=("c",)), Policy())

    assert refusal == ""
    assert seen.obstacle == ""
    assert request is not None
    assert (request.number, request.lost) == (1, (("c", ""),))


@pytest.mark.parametrize(
    ("o", "name", "because"),
    [
        (unborn(), "a", "a reports (NEWBORN): a birth does not do without it"),
        (unborn(), "z", "the provider lists no z; it lists a, b and c"),
        (
            look(a=report("a")),
            "b",
            "the cluster was born already; a node that will never come back is named by --lost b",
        ),
    ],
)
def test_a_birth_does_without_nobody_who_reports_or_is_not_listed(o: Observation, name: str, because: str) -> None:
    assert consider(o, Wish(birth_without=(name,)), Policy())[2] == because


def test_an_empty_cluster_is_begun_where_nothing_is_left_and_it_is_accepted() -> None:
    empty = {
        n: report(n, holding=Holding.EMPTY, situation="BEREFT", generation=0, incarnation=f"new{n}", nonce=n)
        for n in NAMES
    }
    o = replace(look(), peers=empty)
    assert isinstance(o.registry, Known)
    greetings = {f"new{n}": n for n in NAMES}
    o = replace(o, registry=Known(replace(o.registry.value, greetings=greetings)))

    assert considered(o)[0].remedies == ("--accept-data-loss: to begin an empty cluster in its place",)
    seen, refusal = considered(o, accept=True)
    assert refusal == ""
    assert seen.obstacle == ""
    assert seen.loss == "everything that the cluster held would be lost: it would begin empty"


def test_a_snapshot_that_the_agents_have_found_corrupt_is_not_promised() -> None:
    empty = {
        n: report(n, holding=Holding.EMPTY, generation=0, incarnation=f"new{n}", condemned=(SNAPSHOT.key,))
        for n in NAMES
    }

    seen, _ = considered(replace(look((SNAPSHOT,)), peers=empty), accept=True)

    assert seen.loss == "everything that the cluster held would be lost: it would begin empty"


def test_nor_can_it_be_ordered() -> None:
    o = look((SNAPSHOT,), a=report("a", condemned=(SNAPSHOT.key,)))

    _, refusal = considered(o, snapshot=SNAPSHOT.key, accept=True)

    assert refusal.startswith(f"{SNAPSHOT.key} is corrupt: a has found it corrupt")


@pytest.mark.parametrize("accept", [False, True])
def test_old_data_is_not_promised_where_the_cluster_would_begin_empty(*, accept: bool) -> None:
    """Without a charter and a snapshot the agents know nothing but a birth."""
    old = {"a": (), "b": (DataSet("b", "old", 1, "ib", 2, 60),), "c": ()}
    empty = {n: report(n, holding=Holding.EMPTY, generation=0, last_index=0, aside=old[n]) for n in NAMES}
    o = replace(look(), peers=empty, registry=Known(RegistryView("", "")))

    seen, _ = considered(o, accept=accept)

    assert seen.source == ""
    assert ("it would begin empty" in seen.loss) is accept


def test_old_data_is_named_where_nothing_else_tells_of_a_generation() -> None:
    old = (DataSet("b", "first", 1, "ib", 2, 90), DataSet("b", "old", 2, "ic", 2, 60))
    empty = report("b", holding=Holding.EMPTY, generation=0, last_index=0, aside=old)

    _, refusal = considered(replace(look(b=empty), registry=Known(RegistryView("", ""))))

    assert refusal.startswith("this store has no charter, and eco/old/old of b holds data of an earlier cluster")
    assert "move its member/ back" in refusal


def test_no_empty_cluster_is_advised_while_the_snapshots_are_not_known() -> None:
    lost = look(gone=NAMES)
    refused = replace(lost, archive=Unknown("snapshots/newest.json cannot be read"))

    (none, _), (unknown, _) = considered(lost), considered(refused)

    assert "--accept-data-loss" in none.remedies[0]
    assert unknown.remedies == ()


@pytest.mark.parametrize(("beats", "says"), [(9, "has lost its charters"), (0, "there is nothing to recover")])
def test_a_store_without_charters_is_not_said_to_know_nothing_where_it_has_a_sign_of_life(
    beats: int, says: str
) -> None:
    o = replace(look(gone=NAMES), registry=Known(RegistryView("r", "k", alive=Beat(beats))))

    assert says in considered(o)[1]


def test_an_empty_cluster_after_data_that_was_only_seen_is_shown_as_a_loss() -> None:
    empty = {n: report(n, holding=Holding.EMPTY, generation=0, last_index=0) for n in NAMES}
    o = replace(look(), peers=empty, registry=Known(RegistryView("", "", sighted=True)))

    seen, _ = considered(o, accept=True)

    assert seen.loss == "everything that the cluster held would be lost: it would begin empty"


def test_data_that_was_seen_is_not_called_lost_while_its_nodes_are_silent() -> None:
    seen, refusal = considered(replace(look(), registry=Known(RegistryView("", "", sighted=True))))

    assert refusal.startswith("a node has held data")
    assert "nothing is left" not in refusal
    assert "--accept-data-loss" not in refusal + seen.obstacle


# ------------------------------------------------------------------ a survivor that no record names

KEPT = "c holds the data of another member than the records name: it is kept, and counts as any survivor's does."


def replaced(**said: Any) -> Observation:
    """a and b are gone. The charter was read off the disk of a, when c was member 3."""
    o = look(gone=("a", "b"), c=report("c", **{"member_id": "9", "cluster_id": "c1", **said}))
    assert isinstance(o.registry, Known)
    charter = replace(CHARTER, origin=Origin.ADOPTED, founders=tuple(replace(v, incarnation="") for v in VOTERS))
    probes = {**o.probes, "c": Known(said.get("holding") is Holding.RUNNING)}
    return replace(o, registry=Known(replace(o.registry.value, charters=(charter,))), probes=probes)


@pytest.mark.parametrize("holding", [Holding.HOLDING, Holding.RUNNING])
def test_the_advice_says_which_member_is_meant_and_that_the_data_is_kept(holding: Holding) -> None:
    seen, _ = considered(replaced(holding=holding))

    said = list(picture.conclusions(seen))

    assert KEPT in said
    assert "What follows leaves out the former member of c, of whose data nothing is known." in said
    assert seen.source.startswith("the log of c")
    assert "not frozen" not in seen.obstacle
    assert seen.remedies == (
        "--lost c: if you know that the former member of c will never come back; what c holds now is kept",
    )


def test_the_order_gives_up_the_former_member_alone() -> None:
    seen, _ = considered(replaced(), "c")

    said = "\n".join(picture.conclusions(seen))

    assert KEPT in said
    assert "a (gone), b (gone) and the former member of c (given up) will not come back" in said
    assert "Writes that only a, b and the former member of c held may be lost" in said
    assert "The order would be: the former member of c counts as lost unless it reports." in said
    assert "You vouch that no disk of the former member of c ever comes back." in said


def test_so_does_the_order_that_is_written() -> None:
    seen, request, _ = consider(replaced(), Wish(("c",)), Policy())
    assert request is not None

    said = picture.described(as_order(request), seen.replaced)

    assert said.endswith(": the former member of c counts as lost unless it reports")


def test_nobody_is_told_to_stop_an_etcd_that_its_agent_will_stop() -> None:
    seen, _ = considered(replaced(holding=Holding.RUNNING), "c")

    assert seen.obstacle == ""


def test_one_that_runs_without_an_agent_is_in_the_way() -> None:
    seen, _ = considered(replaced(holding=Holding.RUNNING, situation=""), "c")

    assert seen.obstacle.startswith("something answers on an etcd port of c")


@pytest.mark.parametrize("said", [{"cluster_id": "another"}, {"member_id": "2"}, {"guest": True}], ids=str)
def test_no_other_data_is_taken_for_that_of_a_new_member(said: dict[str, Any]) -> None:
    seen, _ = considered(replaced(**said))

    assert "former member" not in "\n".join(picture.conclusions(seen))
    assert "not frozen" not in seen.obstacle


# ------------------------------------------------------------------ another cluster's snapshot

THEIRS = replace(SNAPSHOT, key="snapshots/00000001/theirs.db.zst", term=9, registry_id="r2", cluster_id="c2")


def test_another_clusters_snapshot_is_not_ordered_unless_the_loss_is_accepted() -> None:
    """Its term is higher than the survivor's, and tells nothing."""
    o = look((SNAPSHOT, THEIRS), a=report("a"))

    _, refusal = considered(o, "b", "c", snapshot="theirs")
    seen, _ = considered(o, "b", "c", snapshot="theirs", accept=True)

    assert f"{THEIRS.key} is of another cluster" in refusal
    assert "--accept-data-loss" in refusal
    assert seen.loss == "everything that this cluster held would be lost: that snapshot is of another"


def test_an_order_for_a_later_generation_of_another_cluster_is_for_the_number_behind_that() -> None:
    """Once it is named it counts, and would tell of a registry that was rolled back."""
    o = look((SNAPSHOT, replace(THEIRS, generation=3)), a=report("a"))

    seen, request, _ = consider(o, Wish(("b", "c"), (), "theirs", accept_data_loss=True), Policy())

    assert request is not None
    assert (request.number, seen.number, seen.obstacle) == (4, 4, "")


def test_a_generation_that_no_registry_would_close_up_to_costs_the_prospect_nothing() -> None:
    """A manifest is hostile. The registry refuses such an order, if the command gets so far."""
    o = look((SNAPSHOT, replace(THEIRS, generation=10**6)), a=report("a"))

    tracemalloc.start()
    seen, _ = considered(o, "b", "c", snapshot="theirs", accept=True)
    _, most = tracemalloc.get_traced_memory()
    tracemalloc.stop()

    assert seen.number == 10**6 + 1
    assert most < 10 << 20


def test_no_order_is_given_beside_a_majority_whose_etcds_are_not_their_agents() -> None:
    """These were started anew on copies of the data directories."""
    o = look(a=report("a"), b=report("b"))
    o = replace(o, probes={**o.probes, "a": Known(True), "b": Known(True)})

    _, refusal = considered(o, "c")

    assert refusal.startswith("etcd listens on a and b, where no agent tells of it")
    assert considered(replace(o, probes={**o.probes, "b": Known(False)}), "c")[0].obstacle.endswith("else stop it")


def test_a_survivor_that_looks_at_an_empty_store_is_in_the_way() -> None:
    seen, _ = considered(look(a=report("a", because=f"no quorum serves; {BARE}"), gone=("b", "c")))

    assert seen.obstacle.startswith("a looks at another store than this machine")


def test_no_charter_is_promised_back_by_a_node_that_refuses_its_data() -> None:
    """`eco.cluster` was changed: the store has nothing under the new name."""
    alien = report("a", situation="ALIEN", because="the data directory belongs to cluster old, this is k")
    o = replace(look(a=alien), registry=Known(RegistryView()))

    _, request, refusal = consider(o, Wish(), Policy(), yes=True)

    assert request is None
    assert refusal.endswith("the data directory belongs to cluster old, this is k")


def test_nodes_that_run_on_another_clusters_data_are_in_the_way() -> None:
    """An empty cluster was born on them while the store was away, and the store is back."""
    theirs = {"situation": "ALIEN", "holding": Holding.RUNNING, "registry_id": "other", "cluster_id": "c9"}
    aliens = {name: report(name, **theirs, incarnation="new", newest=2) for name in NAMES}
    o = look((replace(SNAPSHOT, generation=2),), (), **aliens)
    assert isinstance(o.registry, Known)
    registry = replace(o.registry.value, charters=(CHARTER, replace(CHARTER, number=2, cluster_id="c2")))
    o = replace(o, registry=Known(registry), probes=dict.fromkeys(NAMES, Known(True)))

    assert "a (ALIEN" in prospect(o, Policy()).obstacle


def test_an_order_for_a_snapshot_that_is_gone_is_not_mended_by_an_empty_cluster() -> None:
    o = look((SNAPSHOT,), gone=NAMES)
    assert isinstance(o.registry, Known)
    order = Order(2, 1, "n", "op", "", (), snapshot="snapshots/00000001/gone.db.zst")

    seen = prospect(replace(o, registry=Known(replace(o.registry.value, orders=(order,)))), Policy())

    assert [remedy.partition(":")[0] for remedy in seen.remedies] == ["--from SNAPSHOT", "--withdraw"]


def test_before_a_birth_no_voters_are_to_be_kept_stopped() -> None:
    o = replace(look((SNAPSHOT,)), registry=Known(RegistryView()))
    seen, request, refusal = consider(o, Wish(snapshot=SNAPSHOT.key), Policy())

    assert request is not None, refusal
    assert picture.caution(seen, as_order(request)) == ""
