"""Networks that are cut, in one direction or both (rows 18-21), alone and beside other faults.

Nobody founds, nobody is removed without need, who cannot know that it is up to date does not answer, and the service
is there as soon as the network lets it.
"""

from __future__ import annotations

import time
from functools import partial
from random import Random
from typing import TYPE_CHECKING

import pytest

from eco.core.policy import Policy
from tests.e2e.chronicle import generations
from tests.e2e.gateway import PEER_PORT
from tests.e2e.partitions import (
    EAGER,
    LONGER,
    PATIENCE,
    TTL,
    Parted,
    Unharmed,
    all_apart,
    apart,
    chain,
    failing,
    follower_apart,
    follower_deaf,
    leader_apart,
    leader_deaf,
    provider_down,
    provider_empty,
    ring,
    store_down,
    term,
)
from tests.e2e.patience import CROWDED, eventually, throughout
from tests.e2e.recovery import both_convict, destroy, make_fragile, others, snapshots, unclaimed
from tests.e2e.scenes import Scene

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from tests.e2e.chronicle import Chronicle
    from tests.e2e.harness import Fleet, Node
    from tests.e2e.netns import Network, Way

pytestmark = pytest.mark.long

ELECTED = 3.0 * CROWDED
"""Seconds within which a majority has another leader (row 19)."""
SERVED = 10.0
"""Seconds after a heal within which writes are acknowledged (row 20)."""
SERVED_SOON = 5.0
"""Seconds after a heal within which a cluster serves that had been without a majority (row 21)."""
WAITS = 20.0
WATCH = 160.0
"""More than the seconds for which the registry's sign of life is watched before a claim."""


@pytest.fixture(scope="module")
def scene(tmp_path_factory: pytest.TempPathFactory, network: Network) -> Iterator[Scene]:
    scene = Scene(tmp_path_factory, "abc", loaded=True, extra=EAGER, kind=partial(Parted, network=network))
    yield scene
    scene.end()


@pytest.fixture
def eager(scene: Scene, request: pytest.FixtureRequest) -> Iterator[Parted]:
    """Three nodes under load whose agents lose patience soon, shared by the tests of this file."""
    with scene.played(request) as fleet:
        assert isinstance(fleet, Parted)
        yield fleet


@pytest.fixture
def new_parted(scene: Scene, network: Network, new_fleet: Callable[..., Fleet]) -> Callable[..., Fleet]:
    """Make fleets on this network that belong to one test alone; the shared one makes room."""
    scene.end()
    return partial(new_fleet, extra=EAGER, kind=partial(Parted, network=network))


# ---------------------------------------------------------------- row 18: a follower is cut off


def test_a_follower_cut_off_for_a_moment_costs_nothing_row18(eager: Parted) -> None:
    lost, unharmed, before = eager.followers()[0], Unharmed(eager), term(eager.leader())

    eager.cut(follower_apart(eager), f"{lost.name} from the others")
    throughout(lambda: not lost.is_serving(), TTL / 2, "who is cut off serves no linearizable read")
    healed = eager.heal()

    unharmed.check(healed, within=1)
    assert term(eager.leader()) == before, "who comes back does not disturb the leader"
    assert eager.ledger.failures(unharmed.since, except_through=[lost.address]) == []


def test_a_follower_cut_off_for_longer_waits_and_takes_no_snapshot_row18(eager: Parted) -> None:
    lost, unharmed = eager.followers()[0], Unharmed(eager)

    eager.cut(follower_apart(eager), f"{lost.name} from the others")
    because = lost.shows("WAITING_FOR_QUORUM", WAITS)
    old = snapshots(eager)
    with pytest.raises(AssertionError, match=r"POST /snapshot: (409|503)"):
        lost.ask("snapshot")
    unclaimed(eager, LONGER)
    newer = eventually(lambda: set(snapshots(eager)) - set(old), WAITS, "others take snapshots", explain=eager.picture)
    healed = eager.heal()

    assert all(node.name in because for node in others(eager, lost))
    assert not [file for file in newer if file.name.endswith(f"-{lost.name}.db.zst")]
    unharmed.check(healed, within=1)
    assert eager.ledger.failures(unharmed.since, except_through=[lost.address]) == []


def test_a_joiner_whose_peer_port_is_cut_tries_on_and_fills_no_disk(eager: Parted) -> None:
    joiner = eager.followers()[0]
    eager.expect_panics("cannot fetch")

    destroy([joiner])
    eager.cut(apart([joiner], others(eager, joiner), port=PEER_PORT), "the joiner's peer port")
    joiner.revive()
    eventually(lambda: starts(joiner) > Policy().give_up_starts, 120, "it tries on", explain=eager.picture)
    eager.heal()

    eager.healthy(60)
    assert not (joiner.data / "eco" / "old").exists()


def starts(node: Node) -> int:
    return sum(entry["step"] == "Start" and entry["outcome"] == "begins" for entry in node.journal())


# ---------------------------------------------------------------- row 19: the leader is cut off


def test_clients_on_both_sides_of_a_cut_see_one_history_row19(
    eager: Parted, chronicle: Callable[..., Chronicle]
) -> None:
    clients, leader = chronicle(eager.addresses), eager.leader()

    eager.cut(apart([leader], others(eager, leader)), f"{leader.name} from the others")
    clients.flowing(60)
    eager.heal()
    clients.flowing(60)

    clients.judge(generations(eager.founded()))


@pytest.mark.parametrize("port", [0, PEER_PORT], ids=["all", "raft-alone"])
def test_a_leader_cut_off_from_its_peers_is_succeeded_and_answers_no_reads_row19(eager: Parted, port: int) -> None:
    leader, unharmed = eager.leader(), Unharmed(eager)

    cut = eager.cut(apart([leader], others(eager, leader), port=port), f"{leader.name} from the others, port {port}")
    eager.ledger.resumed(cut, within=ELECTED)
    throughout(lambda: not leader.is_serving(), LONGER, "a leader that was cut off serves no linearizable read")
    healed = eager.heal()

    unharmed.check(healed, within=1)
    assert eager.ledger.longest_gap(unharmed.since) < ELECTED


# ---------------------------------------------------------------- row 20: not everybody hears everybody


@pytest.mark.parametrize(
    ("shape", "gap"),
    [
        pytest.param(follower_deaf, ELECTED, id="deaf-follower"),
        pytest.param(leader_deaf, ELECTED, id="deaf-leader"),
        pytest.param(chain, 1.0, id="chain"),
        pytest.param(ring, None, id="ring"),
    ],
)
def test_one_way_cuts_and_overlapping_majorities_harm_nothing_row20(
    eager: Parted, shape: Callable[[Parted], set[Way]], gap: float | None
) -> None:
    unharmed = Unharmed(eager)

    eager.cut(shape(eager), shape.__name__)
    unclaimed(eager, LONGER)
    healed = eager.heal()

    unharmed.check(healed, within=SERVED)
    if gap is not None:
        assert eager.ledger.longest_gap(unharmed.since) < gap


@pytest.mark.slow
def test_a_ring_of_five_with_overlapping_majorities_harms_nothing_row20(new_parted: Callable[..., Parted]) -> None:
    fleet = new_parted("abcde")
    fleet.born()
    unharmed, ring_of_five = Unharmed(fleet), list(fleet.nodes.values())
    strangers = [(node, ring_of_five[(at + 2) % 5]) for at, node in enumerate(ring_of_five)]

    fleet.cut({way for one, other in strangers for way in apart([one], [other])}, "everybody hears its neighbours")
    unclaimed(fleet, 2 * LONGER)
    healed = fleet.heal()

    unharmed.check(healed, within=SERVED)
    fleet.judge()


# ---------------------------------------------------------------- row 21: nobody has a majority


def test_nobody_founds_while_nobody_hears_anybody_row21(eager: Parted) -> None:
    unharmed = Unharmed(eager)

    eager.cut(all_apart(eager), all_apart.__name__)
    for node in eager.nodes.values():
        because = node.shows("WAITING_FOR_QUORUM", WAITS)
        assert all(other.name in because for other in others(eager, node))
    unclaimed(eager, PATIENCE + 2)
    healed = eager.heal()

    unharmed.check(healed, within=SERVED_SOON)


@pytest.mark.slow
def test_nobody_founds_however_long_nobody_hears_anybody_row21(eager: Parted) -> None:
    unharmed = Unharmed(eager)

    eager.cut(all_apart(eager), all_apart.__name__)
    unclaimed(eager, WATCH)
    healed = eager.heal()

    unharmed.check(healed, within=SERVED_SOON)


@pytest.mark.slow
def test_neither_part_of_five_founds_when_none_is_a_majority_row21(new_parted: Callable[..., Parted]) -> None:
    fleet = new_parted("abcde")
    fleet.born()
    unharmed = Unharmed(fleet)
    one, two, three, four, five = fleet.nodes.values()

    fleet.cut(apart([one, two], [three, four], [five]), "two, two and one")
    unclaimed(fleet, 2 * PATIENCE)
    healed = fleet.heal()

    unharmed.check(healed, within=SERVED_SOON)
    fleet.judge()


# ---------------------------------------------------------------- with provider or store failing beside


@pytest.mark.parametrize(
    ("shape", "fault"), [(follower_apart, provider_down), (leader_apart, provider_empty), (all_apart, store_down)]
)
def test_a_partition_beside_a_failing_provider_or_store_harms_nothing_row18_to_21_with_row23_25_27(
    eager: Parted, shape: Callable[[Parted], set[Way]], fault: Callable[[Fleet], None]
) -> None:
    unharmed, ways = Unharmed(eager), shape(eager)

    with failing(eager, fault):
        eager.cut(ways, shape.__name__)
        unclaimed(eager, LONGER)
        healed = eager.heal()
        eager.ledger.resumed(healed, within=SERVED)

    unharmed.check(time.monotonic(), within=1)


@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 6))])
def test_nodes_that_are_cut_off_one_by_one_and_return_in_another_order_row21(eager: Parted, seed: int) -> None:
    chance, unharmed = Random(seed), Unharmed(eager)  # noqa: S311 - a test's dice
    nodes = list(eager.nodes.values())
    leave, enter = chance.sample(nodes, len(nodes)), chance.sample(nodes, len(nodes))

    for away in [*(leave[:count] for count in range(1, 4)), *(enter[count:] for count in range(1, 3))]:
        rest = [node for node in nodes if node not in away]
        eager.cut(apart(*([node] for node in away), rest), f"{', '.join(node.name for node in away)} alone")
        unclaimed(eager, chance.uniform(0.5, 3))
    healed = eager.heal()

    unharmed.check(healed, within=SERVED_SOON)


# ---------------------------------------------------------------- the judges


def test_one_that_is_cut_off_and_asks_for_no_evidence_is_convicted(new_parted: Callable[..., Parted]) -> None:
    """Were the others to store snapshots all the time, it would begin anew from each, and never found."""
    fleet = new_parted(extra={**EAGER, "snapshot": {"interval": "1h"}})
    make_fragile(fleet, fleet["a"], without=["evidence", "vetting"])
    fleet.born()

    fleet.cut(apart([fleet["a"]], others(fleet, fleet["a"])), "a from the others")
    eventually(lambda: len(fleet.founded()) == 2, WAITS, "a founds generation 2", explain=fleet.picture)
    fleet["a"].serves(WAITS)
    fleet.ledger.flowing()

    both_convict(fleet)
