"""Members that disagree on who votes: a promotion was committed, and the member itself has not heard of that."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from http import HTTPStatus
from signal import SIGSTOP
from typing import TYPE_CHECKING

import pytest

from eco.etcd import wal
from eco.etcd.tail import fields, numeric
from tests.e2e.gateway import PEER_PORT, connection
from tests.e2e.partitions import Parted, apart, towards
from tests.e2e.patience import eventually
from tests.e2e.recovery import STRENGTH, arm, destroy, lead, make_fragile, met, snapshots

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.e2e.gateway import Standing
    from tests.e2e.harness import Node
    from tests.e2e.netns import Network

pytestmark = pytest.mark.long

SLOW = {"etcd": {"heartbeat-interval": "300ms", "election-timeout": "3s"}}
"""The leader stays one while its wires are cut in turn."""
HEARTBEAT, COMMIT = 8, 8
"""raftpb.MsgHeartbeat, and the field of a message that has the commit index."""


class Clear(Parted):
    """Over TLS only a member is heard at a peer port."""

    secure = False


def reach(node: Node) -> int:
    return wal.read(node.data / "member" / "wal").last_index


def overtake(leader: Standing, node: Node, commit: int) -> None:
    """Deliver the leader's heartbeat. It has a connection of its own, and so comes before an entry that is held up."""
    mine = node.etcd.standing()
    message = fields(HEARTBEAT, int(mine.member_id, 16), int(leader.member_id, 16), leader.term)
    headers = {"X-Etcd-Cluster-ID": leader.cluster_id, "X-Server-Version": "3.5.0"}
    with closing(connection(node.address, PEER_PORT, 5, None)) as wire:
        wire.request("POST", "/raft", message + numeric(COMMIT, commit), headers)
        assert wire.getresponse().status == HTTPStatus.NO_CONTENT
    eventually(lambda: node.etcd.standing().applied_index == commit, 5, f"{node.name} has applied {commit}")


def promote_unheard(fleet: Parted, learner: str) -> int:
    """Only d gets the write that follows its promotion, and only a hears that the promotion is committed; its index."""
    a, b, c, d = fleet.nodes.values()
    index = reach(a) + 1
    with ThreadPoolExecutor() as calls:
        fleet.cut(towards([b, c], [a]), "the voters' answers")
        promotion = calls.submit(a.etcd.call, "cluster/member/promote", {"ID": str(int(learner, 16))}, 5)
        eventually(lambda: reach(b) == reach(c) == reach(d) == index, 2, "all have the promotion")
        fleet.cut(apart([a], [b, c]), "the voters")
        calls.submit(a.etcd.put, "only/with/d", "1", 1)
        eventually(lambda: reach(d) > index, 2, "d has the write")
        fleet.cut(towards([a], [b, c, d]), "all that a says")
        promotion.result()
    return index


def test_the_longest_log_does_not_know_that_it_votes_and_the_leader_is_lost(
    new_fleet: Callable[..., Parted], network: Network
) -> None:
    """The others need the vote of d, which refuses it to a shorter log, and never stands itself. The
    agent stands still at the roster, so that the promotion is made in its place."""
    fleet = new_fleet("abc", extra=SLOW, kind=partial(Clear, network=network))
    a, b, c = fleet.nodes.values()
    make_fragile(fleet, a, only="os.link .*rosters", end=SIGSTOP)
    fleet.start()
    fleet.healthy(STRENGTH)
    lead(fleet, a)
    eventually(lambda: snapshots(fleet), 40, "the first snapshot")
    a.etcd.put("only/on/disks", "1")
    arm(a)
    d = fleet.add("d")
    fleet.group.desired = 4
    fleet.group.publish()
    d.revive()
    eventually(lambda: met(a), STRENGTH, "the promotion is announced", explain=fleet.picture)
    (a.home / "armed").unlink()
    leader = a.etcd.standing()

    index = promote_unheard(fleet, d.etcd.standing().member_id)
    for node in (b, c):
        overtake(leader, node, index)
    a.resume_agent()
    eventually(fleet.rosters, 10, "the roster is written")
    destroy([a])
    fleet.cut(apart([a], [b, c, d], port=PEER_PORT), "what a's old connections still hold")
    a.revive()

    for node in (b, c, d):
        node.shows("FROZEN", STRENGTH)
    fleet.heal()
    fleet.healthy(2 * STRENGTH)
    assert list(a.etcd.everything("only/")) == ["only/on/disks", "only/with/d"]
    assert [charter.get("loss") for charter in fleet.founded()] == [None, None]
