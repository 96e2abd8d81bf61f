"""Resize under load (protocol 8.5): 1 to 3 to 5 to 3 to 1, one change at a time, the leader handed over first."""

from __future__ import annotations

import itertools
from contextlib import suppress
from signal import SIGSTOP
from typing import TYPE_CHECKING

import pytest

from eco.core.model import DATABASE
from eco.etcd import bolt
from tests.e2e.gateway import NoAnswerError
from tests.e2e.harness import CROSSED
from tests.e2e.patience import CROWDED, eventually
from tests.e2e.recovery import QUICK, arm, damage, destroy, lead, make_fragile, met, power_off, revive, snapshots
from tests.etcd.stored import rot

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.e2e.harness import Fleet, Node

pytestmark = pytest.mark.long


def grow(fleet: Fleet, *names: str) -> None:
    added = [fleet.add(name) for name in names]
    fleet.group.desired += len(added)
    fleet.group.publish()
    for node in added:
        node.revive()
    fleet.healthy(within=60)


def shrink(fleet: Fleet, desired: int) -> None:
    """Lower the desired size; what is last in the list leaves, the leader among it."""
    staying = list(fleet.group.entries)[:desired]
    leaving = [name for name in fleet.group.entries if name not in staying]
    fleet.leader().etcd.move_leader(fleet.ids()[leaving[-1]])
    since = fleet.ledger.flowing()
    fleet.group.desired = desired
    fleet.group.publish()
    fleet.healthy(60, staying)
    assert fleet.ledger.longest_gap(since) < 3 * CROWDED
    for name in leaving:
        eventually(lambda name=name: fleet[name].etcd_pid() is None, 20, f"etcd of {name} has left")  # type: ignore[misc]
        del fleet.group.entries[name]
    fleet.group.publish()


def test_growing_to_five_and_shrinking_to_one_loses_nothing_row36(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("a").born()

    grow(fleet, "b", "c")
    grow(fleet, "d", "e")
    shrink(fleet, 3)
    shrink(fleet, 1)

    fleet.ledger.settle()
    sets = [{voter["member_id"] for voter in roster["voters"]} for roster in fleet.rosters()]
    meant = [list(tries)[-1] for _, tries in itertools.groupby(sets, len)]  # a roster may be superseded unused
    assert [len(voters) for voters in meant] == [2, 3, 4, 5, 4, 3, 2, 1]
    assert all(len(late ^ early) == 1 for early, late in itertools.pairwise(meant))
    assert len(fleet.charters()) == 1


def test_an_instance_taken_off_the_list_hands_over_and_leaves_row36(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet().born()
    leader, since = fleet.leader(), fleet.ledger.flowing()

    fleet.group.desired = 2
    del fleet.group.entries[leader.name]
    fleet.group.publish()

    fleet.healthy(within=60)
    eventually(lambda: leader.etcd_pid() is None, 20, "its etcd has stopped", explain=fleet.picture)
    assert fleet.ledger.longest_gap(since) < 3 * CROWDED
    fleet.ledger.settle()


def test_a_voter_that_was_just_removed_is_awaited_when_the_others_are_lost(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    a, b, c = fleet.nodes.values()
    eventually(lambda: snapshots(fleet), 40, "the first snapshot")
    fleet.leader().etcd.put("only/on/disks", "1")
    fleet.group.desired = 2
    fleet.group.publish()
    fleet.healthy(60, ["a", "b"])
    eventually(lambda: list(fleet.store.rglob("*.confirmed.json")), 20, "the removal is on record")

    power_off([c])
    destroy([a, b])
    revive([a, b])
    eventually(lambda: "c, which was removed" in a.because, 60, "c is awaited", explain=fleet.picture)
    revive([c])

    fleet.healthy(90, ["a", "b"])
    assert list(a.etcd.everything("only/")) == ["only/on/disks"]


def test_it_is_awaited_where_a_survivor_gives_only_what_came_before_its_removal(
    new_fleet: Callable[..., Fleet],
) -> None:
    """The head of its rotten database tells of the removal; its log goes on from a snapshot, as far as it is sound."""
    fleet = new_fleet(extra=QUICK)
    a, b, c = fleet.nodes.values()
    fleet.start()
    fleet.healthy(60)
    eventually(lambda: snapshots(fleet), 40, "the first snapshot")
    keys, database = [f"only/on/disks/{number:02}" for number in range(60)], b.data / "member" / DATABASE
    for key in keys:
        a.etcd.put(key, key * 100)
    fleet.group.desired = 2
    fleet.group.publish()
    fleet.healthy(60, ["a", "b"])
    eventually(lambda: list(fleet.store.rglob("*.confirmed.json")), 20, "the removal is on record")
    eventually(lambda: bolt.read(database).removed, 10, "the database has the removal")

    power_off([c, b])
    destroy([a])
    fleet.expect_panics("panic|fatal|goroutine")
    rot(database, keys[30].encode())
    damage(b)
    revive([a, b])
    eventually(lambda: "c, which was removed" in b.because, 60, "c is awaited", explain=fleet.picture)
    revive([c])

    fleet.healthy(90, ["a", "b"])
    assert list(a.etcd.everything("only/")) == keys


def removes(node: Node, member: str) -> bool:
    """etcd refuses until its members have been connected for some seconds."""
    with suppress(NoAnswerError):
        node.etcd.remove_member(member)
        return True
    return False


def test_a_leader_that_has_forgotten_a_removal_goes_on_without_that_member(new_fleet: Callable[..., Fleet]) -> None:
    """etcd notes a commit with its next entry, and none follows. The agent stands still at the roster, so that the
    removal is made in its place."""
    fleet = new_fleet("ab", extra=QUICK)
    a, b = fleet.nodes.values()
    make_fragile(fleet, a, only="os.link .*rosters", end=SIGSTOP)
    fleet.start()
    fleet.healthy(30)
    lead(fleet, a)
    eventually(lambda: snapshots(fleet), 40, "the first snapshot")
    a.etcd.put("only/on/disks", "1")
    member = fleet.ids()["b"]
    arm(a)
    fleet.group.desired = 1
    fleet.group.publish()
    eventually(lambda: met(a), 20, "the removal is announced", explain=fleet.picture)
    (a.home / "armed").unlink()

    eventually(lambda: removes(a, member), 20, "etcd removes b", explain=fleet.picture)
    eventually(lambda: b.etcd_pid() is None, 20, "b has ended", explain=fleet.picture)
    a.kill_etcd()
    a.resume_agent()

    fleet.healthy(60, ["a"])
    assert list(a.etcd.everything("only/")) == ["only/on/disks"]
    assert fleet.founded()[-1].get("loss") is None


def test_a_database_that_lags_behind_a_growth_is_not_taken_for_forced(new_fleet: Callable[..., Fleet]) -> None:
    """etcd writes a removal to its database at once, and a promotion with the next batch."""
    fleet = new_fleet(extra={"etcd": {"extra-flags": {"backend-batch-interval": "1h"}}})
    fleet.start()
    fleet.healthy(30)
    a, *rest = fleet.nodes.values()
    fleet.group.desired = 1
    fleet.group.publish()
    fleet.healthy(60, "a")
    destroy(rest)
    fleet.expect_panics(CROSSED)  # by the leader's list, which may be a look behind, the newcomers still leave
    fleet.group.desired = 3
    fleet.group.publish()
    revive(rest)
    fleet.healthy(60)
    eventually(lambda: a.stamp()["voters"] == 3, 10, "a knows that they are three")

    power_off(fleet.nodes.values())
    assert len(bolt.read(a.data / "member/snap/db").members) == 1
    fleet.start()

    fleet.healthy(30)
    assert len(fleet.founded()) == 1
