"""Members whose addresses change keep their data, their ids and their cluster (row 41)."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
import yaml

from tests.e2e.patience import CROWDED, eventually
from tests.e2e.recovery import manifests, power_off, revive
from tests.e2e.test_operators_word import recover

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.e2e.harness import Fleet

pytestmark = pytest.mark.long

STANDS_STILL = "my etcd is suspended by a signal; no quorum serves; the etcd of every other voter runs"
"""Nobody is awaited, and nobody is said to have moved."""


def test_members_whose_addresses_change_one_at_a_time_stay_members_row41(trio: Fleet) -> None:
    ids, since = trio.ids(), trio.ledger.flowing()
    order = [*trio.followers(), trio.leader()]

    for node in order:
        node.kill_both(stay_down=True)
        trio.readdress(node.name)
        node.revive()
        trio.healthy(within=60)
        trio.ledger.flowing()

    assert trio.ids() == ids
    assert {member.peer_url for member in trio.members()} == {node.url(2380) for node in trio.nodes.values()}
    assert trio.ledger.longest_gap(since) < 3 * CROWDED


def test_etcds_that_stand_still_after_a_move_are_no_reason_for_a_recovery(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("ab")
    fleet.start()
    fleet.healthy(60)
    (moved,) = fleet.followers()
    power_off([moved])
    fleet.readdress(moved.name)
    moved.revive()
    eventually(lambda: moved.status().get("known_at") == [moved.url(2380)], 60, "etcd is told", explain=fleet.picture)
    fleet.healthy(60)

    paused = [(node, node.pause_etcd()) for node in fleet.nodes.values()]
    eventually(lambda: "tells me nothing" in str(moved.status().get("alarms")), 60, "it is told", explain=fleet.picture)
    said = [node.because for node, _ in paused]
    for node, pid in paused:
        node.resume_etcd(pid)

    assert said == [STANDS_STILL] * 2
    fleet.healthy(60)
    assert len(fleet.founded()) == 1


def test_agents_that_begin_beside_such_etcds_know_of_a_move_on_no_record(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("ab")
    fleet.start()
    fleet.healthy(60)
    (moved,) = fleet.followers()
    fleet.lose_store()
    power_off([moved])
    fleet.readdress(moved.name)
    moved.revive()
    eventually(lambda: moved.status().get("known_at") == [moved.url(2380)], 60, "etcd is told", explain=fleet.picture)

    paused = [(node, node.pause_etcd()) for node in fleet.nodes.values()]
    for node, _ in paused:
        node.kill_agent(stay_down=True)
    fleet.find_store()
    for node, _ in paused:
        node.revive()
    eventually(lambda: "tells me nothing" in str(moved.status().get("alarms")), 60, "it is told", explain=fleet.picture)
    said = [node.because for node, _ in paused]
    for node, pid in paused:
        node.resume_etcd(pid)

    assert said == [STANDS_STILL] * 2
    fleet.healthy(60)
    assert len(fleet.founded()) == 1


def test_two_members_that_come_back_at_each_others_address_stay_members_row41(trio: Fleet) -> None:
    ids, (one, other) = trio.ids(), trio.followers()
    trio.ledger.flowing()

    power_off([one, other])
    one.address, other.address = other.address, one.address
    trio.group.entries.update({one.name: one.address, other.name: other.address})
    trio.group.publish()
    revive([one, other])

    at_home = {node.name: node.url(2380) for node in trio.nodes.values()}
    trio.healthy(within=120)
    eventually(lambda: {member.name: member.peer_url for member in trio.members()} == at_home, 60, "all are at home")
    trio.ledger.flowing()
    assert trio.ids() == ids


def test_the_last_to_stop_takes_the_final_snapshot_although_it_is_listed_elsewhere_meanwhile(
    new_fleet: Callable[..., Fleet],
) -> None:
    """No next life may come, in which it would start there."""
    fleet = new_fleet("a")
    only = fleet["a"]
    fleet.start()
    fleet.healthy(60)
    only.ask("snapshot")
    only.etcd.put("k/last", "1")
    slow = only.pause_etcd()

    only.terminate()
    fleet.readdress("a")
    eventually(lambda: "I am listed at" in only.log.read_text(), 30, "it has heard of that", explain=only.tail)
    only.resume_etcd(slow)
    only.ended(60)

    assert max(each["revision"] for each in manifests(fleet).values()) == 2


def relist(fleet: Fleet, readers: str, names: str = "abc", port: int = 2379) -> None:
    """These nodes are told of the group under other names, or with another client port."""
    entries = zip(names, fleet.group.entries.items(), strict=True)
    rows = [{"name": new, "address": at, "volume": f"disk-{old}", "client-port": port} for new, (old, at) in entries]
    for reader in readers:
        fleet.group.write(reader, yaml.safe_dump({"instances": rows}).encode())


def test_an_etcd_that_ran_on_without_its_agent_moves_to_the_client_port_that_is_listed(trio: Fleet) -> None:
    nodes = trio.nodes.values()
    for node in nodes:
        node.kill_agent(stay_down=True)
    relist(trio, "abc", port=3379)

    trio.start()

    eventually(lambda: all(node.situation == "SERVING" for node in nodes), 60, "all serve", explain=trio.picture)
    relist(trio, "abc")
    trio.healthy(90)
    assert len(trio.charters()) == 1


def test_no_order_founds_beside_voters_that_serve_and_are_listed_under_other_names(trio: Fleet) -> None:
    a, b, c = trio.nodes.values()
    a.stop()
    b.serves(20)
    b.kill_agent(stay_down=True)
    c.kill_agent(stay_down=True)
    relist(trio, "a", "xyz")
    a.extra = {**a.extra, "asg": {"name": "x"}}
    trio.configure(a)
    a.revive()
    a.explains("something answers on an etcd port of b", 60)

    refused = recover(a, "--lost", "y", "--lost", "z", "--yes", "--no-follow")

    assert "etcd listens on b and c" in " ".join(refused.stderr.split())
    a.stop()
    relist(trio, "a")
    a.extra = {**a.extra, "asg": {"name": "a"}}
    trio.configure(a)
    revive([a, b, c])
    trio.healthy(60)
    assert len(trio.founded()) == 1
