"""Every row of the faults' table that changes the members or begins a generation, with one more fault meanwhile.

Each course (what is destroyed, replaced or resized) meets each further fault in its middle. That one is healed some
seconds later, and the deadlines count from then on: nothing more is lost than is told, and there is never a second
lineage.
"""

from __future__ import annotations

import time
from contextlib import contextmanager
from typing import TYPE_CHECKING, TypeAlias

import pytest

from tests.e2e.patience import eventually, throughout
from tests.e2e.recovery import (
    QUICK,
    append_alone,
    arm,
    check_loss,
    check_no_loss,
    destroy,
    lead,
    make_fragile,
    met,
    newest,
    others,
    power_off,
    revive,
)
from tests.e2e.test_recovery_controls import race

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping
    from contextlib import AbstractContextManager

    from tests.e2e.harness import Fleet, Node

    Course: TypeAlias = Callable[[Fleet], AbstractContextManager[tuple[Node, Node]]]
    """Gives, in its middle, the node on which it depends, and one whose disk holds nothing that is needed."""
    Fault: TypeAlias = Callable[[Fleet, Node, Node], AbstractContextManager[None]]

pytestmark = [pytest.mark.long, pytest.mark.slow, pytest.mark.timeout(900)]

BEGINS = 40.0
STOPS = 60.0
LASTS = 4.0
"""Seconds for which the further fault lasts: enough for some looks of everybody."""
AGAIN = 150.0
"""Seconds within which writes are acknowledged again: most of the time a claim waits where the registry was blind."""


def begun(fleet: Fleet, node: Node) -> None:
    """Wait until the node makes the next generation ready, or has founded it."""
    number = newest(fleet)[0]
    eventually(
        lambda: node.stamp().get("side") is not None or newest(fleet)[0] > number,
        BEGINS,
        f"{node.name} begins a generation",
        explain=fleet.picture,
    )


def joins(fleet: Fleet, node: Node) -> None:
    """Wait until the member list names the node's address, as a learner's at first."""
    url = node.url(2380)
    eventually(
        lambda: any(member.peer_url == url for member in fleet.members()),
        BEGINS,
        f"{node.name} joins",
        explain=fleet.picture,
    )


def replace(fleet: Fleet, victim: Node) -> Node:
    """Terminate an instance, disk and all; the one that the group starts in its place."""
    newcomer = fleet.add(f"{victim.name}x")
    destroy([victim])
    del fleet.group.entries[victim.name]
    fleet.group.publish()
    newcomer.revive()
    return newcomer


def widen(fleet: Fleet) -> tuple[Node, Node]:
    """Two more are desired, and not started yet."""
    newcomers = fleet.add("d"), fleet.add("e")
    fleet.group.desired = 5
    fleet.group.publish()
    return newcomers


# ---------------------------------------------------------------- the courses, by the rows of the table


@contextmanager
def row33_an_instance_is_replaced(fleet: Fleet) -> Iterator[tuple[Node, Node]]:
    leader = fleet.born().leader()
    newcomer = replace(fleet, fleet.followers()[0])
    joins(fleet, newcomer)
    yield leader, newcomer


@contextmanager
def row34_every_instance_is_replaced(fleet: Fleet) -> Iterator[tuple[Node, Node]]:
    first, second, third = fleet.born().nodes.values()
    replace(fleet, first)
    fleet.healthy(BEGINS)
    newcomer = replace(fleet, second)
    yield third, newcomer
    fleet.healthy(AGAIN)
    replace(fleet, third)


@contextmanager
def row35_instances_are_replaced_too_fast(fleet: Fleet) -> Iterator[tuple[Node, Node]]:
    leader = fleet.born().leader()
    first, second = fleet.followers()
    destroy([first])
    revive([first])
    eventually(lambda: any(one.is_learner for one in fleet.members()), BEGINS, "one is joining", explain=fleet.picture)
    destroy([second])
    revive([second])
    yield leader, second


@contextmanager
def row36_the_group_grows(fleet: Fleet) -> Iterator[tuple[Node, Node]]:
    leader = fleet.born().leader()
    newcomer, other = widen(fleet)
    revive([newcomer])
    joins(fleet, newcomer)
    revive([other])
    yield leader, newcomer


@contextmanager
def row37_the_group_grows_in_the_middle_of_a_recovery(fleet: Fleet) -> Iterator[tuple[Node, Node]]:
    survivor = fleet.born().leader()
    destroy(others(fleet, survivor))
    revive(others(fleet, survivor))
    survivor.shows("FROZEN", BEGINS)
    newcomers = widen(fleet)
    revive(newcomers)
    yield survivor, newcomers[0]


@contextmanager
def row38_a_majority_is_lost(fleet: Fleet) -> Iterator[tuple[Node, Node]]:
    survivor = fleet.born().followers()[0]
    lost = others(fleet, survivor)
    destroy(lost)
    revive(lost)
    begun(fleet, survivor)
    yield survivor, lost[0]


@contextmanager
def row39_two_of_five_are_left(fleet: Fleet) -> Iterator[tuple[Node, Node]]:
    widen(fleet)
    fleet.born()
    lead(fleet, fleet["a"])
    power_off([fleet["d"]])
    fleet.ledger.flowing()
    destroy([fleet["a"], fleet["b"], fleet["c"]])
    fleet.start()
    begun(fleet, fleet["e"])
    yield fleet["e"], fleet["a"]


@contextmanager
def row40_every_disk_is_lost(fleet: Fleet) -> Iterator[tuple[Node, Node]]:
    fleet.born().leader().ask("snapshot")
    fleet.ledger.flowing()
    destroy(fleet.nodes.values())
    fleet.start()
    begun(fleet, fleet["a"])
    yield fleet["a"], fleet["b"]


@contextmanager
def row41_all_come_back_with_other_addresses(fleet: Fleet) -> Iterator[tuple[Node, Node]]:
    append_alone(fleet.born(), fleet["b"])
    power_off(fleet.nodes.values())
    for name, node in fleet.nodes.items():
        fleet.readdress(name)
        fleet.configure(node)
    fleet.start()
    begun(fleet, fleet["b"])
    yield fleet["b"], fleet["a"]


@contextmanager
def row42_all_stop_and_lose_their_disks(fleet: Fleet) -> Iterator[tuple[Node, Node]]:
    for node in fleet.born().nodes.values():
        node.terminate()
    assert [node.ended(STOPS) for node in fleet.nodes.values()] == [0, 0, 0]
    destroy(fleet.nodes.values())
    fleet.start()
    begun(fleet, fleet["a"])
    yield fleet["a"], fleet["b"]


@contextmanager
def row43_two_are_sure_that_they_may_found(fleet: Fleet) -> Iterator[tuple[Node, Node]]:
    widen(fleet)
    race(fleet)
    fleet.group.publish()
    fleet.start()
    yield fleet["a"], fleet["c"]


@contextmanager
def row44_a_founder_dies_before_it_founds(fleet: Fleet) -> Iterator[tuple[Node, Node]]:
    make_fragile(fleet, fleet["c"], only=r"charters/#\.json")
    fleet.born()
    arm(fleet["c"])
    former = fleet["c"].pid
    destroy([fleet["a"], fleet["b"]])
    fleet.start()
    eventually(lambda: met(fleet["c"]), BEGINS, "c is about to found, and dies", explain=fleet.picture)
    eventually(lambda: fleet["c"].pid not in {None, former}, BEGINS, "its agent is started again")
    yield fleet["c"], fleet["a"]


@contextmanager
def row45_a_joiner_dies(fleet: Fleet) -> Iterator[tuple[Node, Node]]:
    leader = fleet.born().leader()
    joiner = fleet.followers()[0]
    destroy([joiner])
    revive([joiner])
    eventually(lambda: any(one.is_learner for one in fleet.members()), BEGINS, "it is joining", explain=fleet.picture)
    joiner.kill_both()
    yield leader, joiner


GENERATIONS: Mapping[Course, set[int]] = {
    row33_an_instance_is_replaced: {1},
    row34_every_instance_is_replaced: {1},
    row35_instances_are_replaced_too_fast: {1, 2},
    row36_the_group_grows: {1},
    row37_the_group_grows_in_the_middle_of_a_recovery: {2},
    row38_a_majority_is_lost: {2},
    row39_two_of_five_are_left: {2},
    row40_every_disk_is_lost: {2},
    row41_all_come_back_with_other_addresses: {2},
    row42_all_stop_and_lose_their_disks: {2},
    row43_two_are_sure_that_they_may_found: {2},
    row44_a_founder_dies_before_it_founds: {2},
    row45_a_joiner_dies: {1},
}
"""How many there may be in the end."""


# ---------------------------------------------------------------- and what happens meanwhile


@contextmanager
def nothing_is_heard_of_the_provider(fleet: Fleet, _actor: Node, _spare: Node) -> Iterator[None]:
    for name in fleet.nodes:
        fleet.group.lose(name)
    yield
    fleet.group.publish()


@contextmanager
def the_store_is_away(fleet: Fleet, _actor: Node, _spare: Node) -> Iterator[None]:
    fleet.lose_store()
    yield
    fleet.find_store()


@contextmanager
def the_actor_stands_still(_fleet: Fleet, actor: Node, _spare: Node) -> Iterator[None]:
    actor.pause_agent()
    yield
    actor.resume_agent()


@contextmanager
def the_actor_dies(_fleet: Fleet, actor: Node, _spare: Node) -> Iterator[None]:
    actor.kill_both()
    yield


@contextmanager
def every_agent_dies(fleet: Fleet, _actor: Node, _spare: Node) -> Iterator[None]:
    for node in fleet.nodes.values():
        if node.supervised:
            node.kill_agent()
    yield


@contextmanager
def a_disk_is_wiped(_fleet: Fleet, _actor: Node, spare: Node) -> Iterator[None]:
    destroy([spare])
    revive([spare])
    yield


@pytest.mark.parametrize(
    "further",
    [
        nothing_is_heard_of_the_provider,
        the_store_is_away,
        the_actor_stands_still,
        the_actor_dies,
        every_agent_dies,
        a_disk_is_wiped,
    ],
)
@pytest.mark.parametrize("course", GENERATIONS)
def test_one_more_fault_in_the_middle(new_fleet: Callable[..., Fleet], course: Course, further: Fault) -> None:
    fleet = new_fleet(extra=QUICK)

    with course(fleet) as (actor, spare), further(fleet, actor, spare):
        throughout(lambda: True, LASTS, "the fault lasts")

    fleet.ledger.resumed(time.monotonic(), AGAIN)
    fleet.healthy(AGAIN)
    founded = fleet.founded()
    assert len(founded) in GENERATIONS[course]
    check = check_no_loss if course is row42_all_stop_and_lose_their_disks else check_loss
    check(fleet, founded[-1], founded[0]["cluster_id"])
