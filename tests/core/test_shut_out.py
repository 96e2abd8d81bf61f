"""An etcd that confirms a read, and tells its agent nothing else."""

from __future__ import annotations

from typing import Any

import pytest
from msgspec.structs import replace

from eco.core.decision import Situation
from eco.core.model import SHUT_OUT, Beat, Charter, Disk, Holding, Observation, Order, Origin, Report, Running, Stamp
from eco.core.sight import Unknown
from eco.core.steps import Adopt, Burn, Hold, Release, Start
from eco.core.tick import tick
from tests.core.scenes import (
    NOW,
    POLICY,
    RUNNING,
    WATCHED,
    bare,
    burnt,
    founding,
    mine,
    nothing,
    says,
    scene,
    settled,
    url,
    voter,
)


@pytest.mark.parametrize(
    ("because", "situation"), [(f"{SHUT_OUT}: denied", Situation.BLIND), ("denied", Situation.RESEEDING)]
)
def test_an_order_stops_it_only_where_no_quorum_confirms_the_read(because: str, situation: Situation) -> None:
    peers = {name: says(name, Holding.RUNNING) for name in "bc"}
    order = Order(2, 1, "n", "a person", "", alive=1)

    decision = settled(scene(mine(), peers, orders=(order,), process=Running(1, 0.0), mine=Unknown(because)))

    assert decision.situation is situation


def test_an_order_ends_with_its_outage_all_the_same() -> None:
    order = Order(2, 1, "n", "a person", "", lost=(("b", "ib"), ("c", "ic")), alive=1)
    o = scene(mine(), {"b": None, "c": None}, orders=(order,), process=Running(1, 0.0), mine=Unknown(SHUT_OUT))

    step = settled(o).step

    assert isinstance(step, Burn)
    assert step.number == order.number


def test_an_outage_begins_with_the_first_read_that_fails() -> None:
    served = scene(mine(), {name: nothing(name) for name in "bc"}, process=Running(1, 0.0), mine=Unknown(SHUT_OUT))
    slow = replace(served, now=served.now + 1, mine=Unknown("no answer within 2 s"))

    decision = tick(settled(served).memory, slow, POLICY)

    assert decision.situation is Situation.WAITING_FOR_QUORUM


def test_an_empty_node_beside_it_does_not_say_that_no_quorum_serves() -> None:
    shut_out = says("b", Holding.RUNNING, serving=True, situation=Situation.BLIND.value, because=f"{SHUT_OUT}: denied")
    o = scene(bare(), {"b": shut_out, "c": None})

    decision = settled(o)

    assert decision.because == f"b serves, and says: {SHUT_OUT}: denied"


def test_nor_does_one_that_alone_is_turned_away() -> None:
    peers = {"b": says("b", Holding.RUNNING, serving=True, situation=Situation.SERVING.value), "c": None}
    o = replace(scene(bare(), peers), theirs=Unknown(f"{SHUT_OUT}: denied"))

    decision = settled(o)

    assert decision.because == f"the cluster tells me nothing: {SHUT_OUT}: denied"


def plain() -> Disk:
    """What was read of a plain etcd's data before it was started."""
    stamp = Stamp("a", "ia", "na", "k", member_id="ma", cluster_id="c1", started=True)
    return mine(stamp=stamp, peer_urls={f"m{name}": (url(name),) for name in "abc"})


def unregistered() -> Observation:
    return scene(plain(), {"b": None, "c": None}, charters=(), process=Running(1, 0.0), mine=Unknown(SHUT_OUT))


def test_a_plain_cluster_is_registered_as_its_disk_has_it() -> None:
    step = settled(unregistered()).step

    assert isinstance(step, Adopt)
    assert (step.number, step.cluster_id, [v.member_id for v in step.voters]) == (1, "c1", ["ma", "mb", "mc"])


@pytest.mark.parametrize(
    ("disk", "because"),
    [
        (plain(), "denied"),
        (replace(plain(), peer_urls={}, cluster_id=""), SHUT_OUT),
        (replace(plain(), stamp=mine().stamp), SHUT_OUT),
    ],
    ids=["without a quorum", "unread", "registered before"],
)
def test_nothing_else_is_registered_by_its_disk(disk: Disk, because: str) -> None:
    o = scene(disk, {"b": None, "c": None}, charters=(), process=Running(1, 0.0), mine=Unknown(because))

    decision = settled(o)

    assert (type(decision.step), decision.refused) == (Hold, ())


@pytest.mark.parametrize(
    ("others", "beats", "is_started"),
    [("bc", 0, True), ("", 0, False), ("bc", 1, False)],
    ids=["replaced", "forced", "seen to serve"],
)
def test_a_charter_that_was_read_off_a_disk_does_not_call_a_change_of_members_forced(
    others: str, beats: int, *, is_started: bool
) -> None:
    """Agents that are turned away write no roster: b and c were replaced by hand, in a cluster that served."""
    kept = {"ma": (url("a"),)} | {f"new {name}": (url(name),) for name in others}
    disk, charter = replace(plain(), peer_urls=kept, removed=("mb", "mc")), replace(founding(), origin=Origin.ADOPTED)

    decision = settled(scene(disk, {"b": None, "c": None}, charters=(charter,), alive=Beat(beats)))

    assert isinstance(decision.step, Start) is is_started
    assert ("--force-new-cluster" in decision.because) is not is_started


@pytest.mark.parametrize("serving", [False, True])
def test_a_member_that_neither_the_charter_nor_its_own_stamp_knows_of_is_awaited_without_the_store(
    *, serving: bool
) -> None:
    """c has taken the place of a voter by hand. Turned away, its agent has never completed its stamp."""
    charter = replace(founding(founders=tuple(map(voter, "axy"))), origin=Origin.ADOPTED)
    disk = replace(plain(), stamp=mine(pledge=2, lost="xy").stamp, removed=("mx", "my"))
    c = says("c", Holding.RUNNING, (0, 0), generation=0, registry_id="", serving=serving)

    step = settled(scene(disk, {"c": c}, charters=(charter,), gone=("x", "y"), alive=Beat(0))).step

    assert step == Hold("awaiting c, which holds data and has not frozen it for number 2")


def stale(incarnation: str = "") -> Charter:
    """Of an adopted cluster; the member that it names on c has been replaced by hand."""
    return replace(
        founding(founders=(voter("a"), voter("b"), replace(voter("c"), incarnation=incarnation))), origin=Origin.ADOPTED
    )


def successor(**other: Any) -> Report:
    return says("c", Holding.HOLDING, incarnation="new", member_id="new c", **other)


@pytest.mark.parametrize("incarnation", ["", "ic"], ids=["plain", "vouched for"])
def test_a_survivor_that_no_record_names_is_told_apart_from_the_member_that_is_awaited(incarnation: str) -> None:
    o = scene(bare(), {"b": None, "c": successor(frozen=2)}, charters=(stale(incarnation),), gone=("b",))

    assert settled(o).because == (
        "awaiting the former member of c (c holds the data of another member, which no record names; if the former one"
        " is gone for good: eco recover --lost c, which keeps what c holds now)"
    )


def test_so_it_is_by_itself() -> None:
    disk = mine(pledge=2, lost="bc", member_id="new a")
    disk = replace(disk, stamp=replace(disk.stamp, incarnation="new", member_id="new a"))

    because = settled(scene(disk, {"b": None, "c": None}, charters=(stale(),), gone=("b", "c"))).because

    assert because.startswith("awaiting the former member of a (a holds the data of another member")
    assert because.endswith("which keeps what a holds now)")


def test_nobody_is_told_to_put_other_data_in_its_place() -> None:
    because = settled(scene(mine(), {"b": None, "c": successor()}, charters=(stale("ic"),), process=RUNNING)).because

    assert because == "no quorum serves; awaiting b and the former member of c; to go on without, ask eco recover"


def test_an_order_that_was_given_is_not_asked_for_again() -> None:
    order = Order(2, 1, "n", "a person", "", lost=(("c", ""),), alive=1)
    running = replace(successor(), holding=Holding.RUNNING, situation="RESEEDING")

    o = scene(bare(), {"b": None, "c": running}, charters=(stale(),), gone=("b",), orders=(order,))

    assert settled(o).because == "awaiting c (RESEEDING, its data is not frozen for number 2)"


def test_an_order_is_told_as_one_about_the_former_member() -> None:
    order = Order(2, 1, "n", "a person", "", lost=(("c", ""),), alive=1)
    o = scene(bare(), {"b": None, "c": successor(frozen=2)}, charters=(stale(),), gone=("b",), orders=(order,))

    because = tick(replace(WATCHED, alive=(1, NOW)), o, POLICY).because

    assert because.startswith("an order says that the former member of c will not come back")


def beside_a_quorum(disk: Disk, cluster_id: str = "c1", refusal: str = SHUT_OUT, **other: Any) -> Observation:
    """x and y of the charter are gone. b and c have taken their places by hand, serve, and turn every agent away."""
    charter = replace(founding(founders=tuple(map(voter, "axy"))), origin=Origin.ADOPTED)
    peers = {n: says(n, Holding.RUNNING, serving=True, situation="BLIND", cluster_id=cluster_id) for n in "bc"}
    charters = (charter, *other.pop("charters", ()))
    theirs = Unknown(f"{refusal}: denied")
    return scene(disk, peers, charters=charters, gone=("x", "y"), alive=Beat(0), theirs=theirs, **other)


def test_a_member_that_is_frozen_beside_a_quorum_that_turns_it_away_burns_its_number() -> None:
    decision = settled(beside_a_quorum(mine(pledge=2, lost="xy")))

    assert isinstance(decision.step, Burn)
    assert (decision.step.number, decision.refused) == (2, ())


def test_it_is_released_then_and_started() -> None:
    assert isinstance(settled(beside_a_quorum(mine(pledge=2, lost="xy"), charters=(burnt(),))).step, Release)
    assert isinstance(settled(beside_a_quorum(mine(), charters=(burnt(),))).step, Start)


def test_it_is_not_frozen_anew_while_it_looks_for_the_leader() -> None:
    o = beside_a_quorum(mine(), charters=(burnt(),), process=RUNNING, mine=Unknown("denied"))

    decision = settled(o)

    assert (decision.situation, type(decision.step)) == (Situation.WAITING_FOR_QUORUM, Hold)


@pytest.mark.parametrize(
    ("cluster_id", "refusal", "pledge"),
    [("another", SHUT_OUT, 2), ("", SHUT_OUT, 2), ("c1", "no leader", 2), ("c1", SHUT_OUT, 3)],
    ids=["another cluster", "a nameless one", "no read is confirmed", "the registry has lost a number"],
)
def test_nothing_less_ends_its_pledge(cluster_id: str, refusal: str, pledge: int) -> None:
    assert isinstance(settled(beside_a_quorum(mine(pledge=pledge, lost="xy"), cluster_id, refusal)).step, Hold)
