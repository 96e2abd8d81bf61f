"""kill -9 of etcd, of the agent, and of both: the data stays, the members stay, the service stays."""

from __future__ import annotations

import subprocess
import sys
from typing import TYPE_CHECKING

import pytest

from bench.writers import DOCUMENT
from tests.e2e.harness import Fleet
from tests.e2e.patience import CROWDED, eventually

if TYPE_CHECKING:
    from tests.e2e.harness import Node


def set_aside(node: Node) -> list[str]:
    """What the agent has put aside of this node's data."""
    return sorted(path.name for path in (node.data / "eco" / "old").glob("*"))


def databases_sent(fleet: Fleet) -> int:
    """How many times a leader has sent a member its whole database."""
    return sum(node.log.read_text().count("sending merged snapshot") for node in fleet.nodes.values())


def test_a_killed_follower_comes_back_with_its_data_and_nobody_notices_row1(trio: Fleet) -> None:
    follower, ids = trio.followers()[0], trio.ids()
    since = trio.ledger.flowing()

    follower.kill_etcd()

    follower.serves(within=5)
    trio.healthy(within=10)
    assert trio.ledger.failures(since, except_through=(follower.address,)) == []
    assert trio.ids() == ids
    assert not set_aside(follower)


def test_a_killed_leader_costs_one_election_and_comes_back_row2(trio: Fleet) -> None:
    leader, ids, elections = trio.leader(), trio.ids(), trio.elections()
    since = trio.ledger.flowing()

    leader.kill_etcd()

    trio.ledger.resumed(since, within=3)
    leader.serves(within=5)
    trio.healthy(within=10)
    assert trio.elections() - elections
    assert trio.ledger.longest_gap(since) < 3 * CROWDED
    assert trio.ids() == ids


@pytest.mark.skipif(Fleet.secure, reason="its writer speaks clear text")
def test_who_was_away_for_thousands_of_writes_is_not_sent_the_whole_database(trio: Fleet) -> None:
    follower, leader, sent = trio.followers()[0], trio.leader(), databases_sent(trio)
    follower.kill_both(stay_down=True)
    writes = [sys.executable, "-m", "bench.writers", "fill", leader.address, str(7000 * DOCUMENT)]
    subprocess.run(writes, check=True, timeout=120)

    follower.revive()

    trio.healthy(within=20)
    assert databases_sent(trio) == sent


def test_a_killed_agent_finds_its_etcd_alive_and_leaves_it_running_row3(trio: Fleet) -> None:
    node, since = trio.leader(), trio.ledger.flowing()
    agent, etcd = node.pid, node.etcd_pid()

    node.kill_agent()

    node.shows("SERVING", within=5)
    trio.ledger.flowing()
    assert node.pid != agent
    assert node.etcd_pid() == etcd
    assert trio.ledger.failures(since) == []


def test_an_adopted_etcd_is_watched_like_a_child_row3(trio: Fleet) -> None:
    node, ids = trio.followers()[0], trio.ids()
    node.kill_agent()
    node.shows("SERVING", within=5)

    first = node.kill_etcd()

    node.serves(within=5)
    trio.healthy(within=10)
    assert node.etcd_pid() != first
    assert trio.ids() == ids


def test_agent_and_etcd_killed_together_come_back_from_disk_row4(trio: Fleet) -> None:
    node, ids = trio.leader(), trio.ids()
    trio.ledger.flowing()

    node.kill_both()

    node.serves(within=10)
    trio.healthy(within=10)
    assert trio.ids() == ids


def test_an_etcd_that_died_while_its_agent_was_down_is_started_from_disk_row4(trio: Fleet) -> None:
    node, ids = trio.followers()[0], trio.ids()
    since = trio.ledger.flowing()
    node.kill_agent(stay_down=True)
    node.kill_etcd()

    node.revive()

    node.serves(within=10)
    trio.healthy(within=10)
    assert trio.ids() == ids
    assert trio.ledger.failures(since, except_through=(node.address,)) == []


def test_a_member_killed_again_and_again_is_restarted_and_never_replaced_row1(trio: Fleet) -> None:
    node, ids = trio.followers()[0], trio.ids()

    for _ in range(4):
        eventually(node.etcd_pid, 15, f"etcd of {node.name} runs", explain=node.tail)
        node.kill_etcd()

    node.serves(within=20)
    trio.healthy(within=10)
    assert trio.ids() == ids
    assert not set_aside(node)
