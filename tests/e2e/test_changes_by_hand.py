"""A person changes the voters with etcd's own calls, while the leader's agent cannot write that down."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

import pytest

from tests.e2e.gateway import PEER_PORT, NoAnswerError
from tests.e2e.partitions import Parted, apart, towards
from tests.e2e.patience import eventually
from tests.e2e.recovery import destroy, others, power_off, revive, snapshots, unclaimed
from tests.e2e.test_operators_word import recover
from tests.e2e.test_resizing import removes
from tests.e2e.test_unheard_promotions import SLOW, reach

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.e2e.harness import Fleet, Node
    from tests.e2e.netns import Network

pytestmark = pytest.mark.long


def pair(new_fleet: Callable[..., Fleet]) -> tuple[Fleet, Node, Node]:
    """Two voters with a snapshot, the leader first."""
    fleet = new_fleet("ab")
    fleet.start()
    fleet.healthy(60)
    eventually(lambda: snapshots(fleet), 40, "the first snapshot")
    leader = fleet.leader()
    return fleet, leader, others(fleet, leader)[0]


def learner(fleet: Fleet, leader: Node) -> Node:
    """d, which has joined, and which the leader's agent does not promote."""
    leader.ask("pause")
    third = fleet.add("d")
    fleet.group.desired = 3
    fleet.group.publish()
    third.revive()
    third.shows("CATCHING_UP", 60)
    return third


def test_a_learner_that_was_promoted_by_hand_is_awaited(new_fleet: Callable[..., Fleet]) -> None:
    """By the records, the log of the follower would prove that nothing is missing."""
    fleet, leader, behind = pair(new_fleet)
    third = learner(fleet, leader)
    eventually(lambda: promotes(leader, third), 30, "the promotion is taken")
    eventually(
        lambda: (page := behind.status())["off_record"] and not page["last_learners"], 90, "it counts as a voter"
    )
    behind.pause_etcd()
    leader.etcd.put("only/on/two", "disks")

    power_off([third])
    destroy([leader])
    behind.kill_etcd()
    revive([leader])
    eventually(lambda: "d, which may have been a voter" in behind.because, 60, "d is awaited", explain=fleet.picture)
    revive([third])

    fleet.healthy(90)
    assert list(behind.etcd.everything("only/")) == ["only/on/two"]


@pytest.mark.parametrize(("call", "told"), [("promote", "promoting"), ("remove", "removing")])
def test_a_change_by_hand_is_heeded_where_the_survivor_has_logged_it_and_not_applied_it(
    new_fleet: Callable[..., Parted], network: Network, call: str, told: str
) -> None:
    """d is promoted, or the follower removed. It takes the follower's entry to commit that, and nothing after it."""
    fleet, leader, behind = pair(partial(new_fleet, extra=SLOW, kind=partial(Parted, network=network)))
    assert isinstance(fleet, Parted)
    voters, third = sorted(fleet.ids().values()), learner(fleet, leader)
    leader.kill_agent(stay_down=True)
    eventually(lambda: third.etcd.standing().applied_index == reach(leader), 30, "d has caught up")
    member, index = (third if call == "promote" else behind).etcd.standing().member_id, reach(leader) + 1
    with ThreadPoolExecutor() as calls:
        fleet.cut(towards([behind], [leader]), "the follower's answers")
        change = calls.submit(leader.etcd.call, f"cluster/member/{call}", {"ID": str(int(member, 16))}, 10)
        eventually(lambda: reach(behind) == index, 2, "the follower has logged the change")
        fleet.cut(towards([leader, third], [behind]), "all that the follower is told")
        change.result()
    leader.etcd.put("only/on/two", "disks")
    eventually(lambda: reach(third) == reach(leader), 10, "d has the write")

    power_off([third])
    destroy([leader])
    fleet.cut(apart([leader, third], [behind], port=PEER_PORT), "what the old connections still hold")
    revive([leader])
    eventually(lambda: behind.status()["frozen"], 60, "the follower's etcd has ended", explain=fleet.picture)
    fleet.heal()
    eventually(lambda: "d, which may have been a voter" in behind.because, 60, "d is awaited", explain=fleet.picture)
    page = behind.status()
    assert (page[told], page["voters"]) == ([member], voters)
    revive([third])

    fleet.healthy(90)
    assert list(behind.etcd.everything("only/")) == ["only/on/two"]


def promotes(leader: Node, node: Node) -> bool:
    """etcd refuses until it has caught up."""
    with suppress(NoAnswerError):
        leader.etcd.call("cluster/member/promote", {"ID": str(int(node.etcd.standing().member_id, 16))}, 5)
        return True
    return False


def test_an_order_that_names_nobody_founds_nothing_beside_the_voter_that_is_left(
    new_fleet: Callable[..., Fleet],
) -> None:
    """By the records, that one has no quorum without the other."""
    fleet, stays, removed = pair(new_fleet)
    member = fleet.ids()[removed.name]
    stays.kill_agent(stay_down=True)
    eventually(lambda: removes(stays, member), 30, "the removal is taken")
    eventually(lambda: removed.status()["off_record"], 30, "it has heard of its removal")
    stamp = removed.data / "eco" / "stamp.json"
    eventually(lambda: json.loads(stamp.read_bytes())["ended_as_removed"], 30, "its stamp says so")
    removed.kill_agent()
    eventually(lambda: removed.status().get("off_record"), 30, "its next agent knows")

    shown = recover(removed, "--yes", "--no-follow")

    assert "logs that are left include every quorum's" not in " ".join(shown.stdout.split())
    unclaimed(fleet, 15)
    assert stays.etcd.put("still", "served")
