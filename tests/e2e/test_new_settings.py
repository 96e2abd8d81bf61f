"""Settings that etcd reads at its start alone (protocol 8.10): it is restarted for them, in turn, under load."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from eco.etcd import wal
from tests.e2e.harness import merged
from tests.e2e.patience import eventually
from tests.e2e.processes import etcd_binary
from tests.e2e.recovery import QUICK, append_alone, check_no_loss, destroy, newest, others, recovered

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from tests.e2e.harness import Fleet, Node

ALL_IN_TURN = 90
"""Seconds in which three nodes are restarted; a new leader's agent lets twelve pass before it gives a turn."""
ELECTION = 1.0
"""Seconds that an election takes at least: a shorter gap shows that leadership was handed over."""
SECTOR = 512


def begin_anew(fleet: Fleet, flags: Mapping[str, str]) -> None:
    """Other flags for etcd stand in the files, and the agents alone are started again."""
    for node in fleet.nodes.values():
        node.extra = {**node.extra, "etcd": {**node.extra.get("etcd", {}), "extra-flags": flags}}
        fleet.configure(node)
        node.kill_agent()


def has(node: Node, flag: str) -> bool:
    pid = node.etcd_pid()
    return pid is not None and flag.encode() in Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")


def test_a_birth_that_a_wrong_flag_spoiled_needs_no_word_but_the_right_flag(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("abc", extra={"etcd": {"extra-flags": {"feature-gates": "Nonsense=true"}}})
    fleet.start()
    for node in fleet.nodes.values():
        node.says("before it ha. written anything.*feature-gates", within=30)

    begin_anew(fleet, {"feature-gates": "InitialCorruptCheck=true"})

    fleet.healthy(within=60)
    assert not any((node.data / "eco" / "old").exists() for node in fleet.nodes.values())


def test_an_only_voter_whose_log_has_lost_a_sector_is_recovered_and_not_restarted(
    new_fleet: Callable[..., Fleet],
) -> None:
    """Its etcd would drop what lies behind, and whoever is sent that log would lack writes that the database has."""
    fleet = new_fleet("a", extra=QUICK)
    a, keys = fleet["a"], [f"key/{number:02}" for number in range(20)]
    fleet.start()
    fleet.healthy(within=30)
    for key in keys:
        a.etcd.put(key, "v" * SECTOR)
    (segment,) = wal.segments(a.data / "member" / "wal")
    with segment.open("r+b") as log:
        log.seek(log.read(1 << 20).index(b"key/10") // SECTOR * SECTOR)
        log.write(bytes(SECTOR))

    begin_anew(fleet, {"max-txn-ops": "256"})

    eventually(lambda: fleet.founded()[1:], ALL_IN_TURN, "the next generation is founded", explain=fleet.picture)
    fleet.healthy(within=30)
    assert sorted(a.etcd.everything("key/")) == keys


def test_a_changed_flag_restarts_one_etcd_after_another_and_the_leaders_last(trio: Fleet) -> None:
    first, ids = trio.leader(), trio.ids()
    since = trio.ledger.flowing()
    order: list[str] = []

    begin_anew(trio, {"max-txn-ops": "256"})

    def all_have_it() -> bool:
        order.extend(name for name, node in trio.nodes.items() if name not in order and has(node, "--max-txn-ops=256"))
        return len(order) == len(trio.nodes)

    eventually(all_have_it, ALL_IN_TURN, "every etcd has the new flag", explain=trio.picture)
    trio.healthy(within=20)
    trio.ledger.flowing()
    gap = trio.ledger.longest_gap(since)
    trio.timeline.note(f"the longest gap between two acknowledged writes: {gap:.3f} s")
    assert order[-1] == first.name
    assert gap < ELECTION
    assert trio.ids() == ids
    assert all(node.status()["outdated"] == "" for node in trio.nodes.values())


def test_a_flag_that_etcd_refuses_stays_with_the_first_and_is_mended(trio: Fleet) -> None:
    ids, etcds = trio.ids(), {node.name: node.etcd_pid() for node in trio.nodes.values()}

    begin_anew(trio, {"max-txn-ops": "512", "feature-gates": "Nonsense=true"})

    for node in trio.nodes.values():
        node.says(
            "does not come back with its new settings.*feature-gates.*unrecognized feature gate", within=ALL_IN_TURN
        )
    kept = [node for node in trio.nodes.values() if node.etcd_pid() == etcds[node.name]]
    assert len(kept) == len(ids) - 1
    trio.ledger.flowing()
    begin_anew(trio, {"max-txn-ops": "512"})
    eventually(
        lambda: all(has(node, "--max-txn-ops=512") for node in trio.nodes.values()),
        ALL_IN_TURN,
        "every etcd has the flag as it was mended",
        explain=trio.picture,
    )
    trio.healthy(within=20)
    assert trio.ids() == ids


@pytest.mark.long
def test_an_etcd_that_needs_its_variables_has_them_in_a_recovery(
    new_fleet: Callable[..., Fleet], tmp_path: Path
) -> None:
    """One for an unsupported processor ends without its variable, whatever it is asked (server/etcdmain/main.go)."""
    picky = tmp_path / "etcd"
    picky.write_text(f'#!/bin/sh\n[ "$ETCD_UNSUPPORTED_ARCH" = arm ] && exec {etcd_binary()} "$@"\n')
    picky.chmod(0o755)
    mine = {"etcd": {"binary": str(picky), "env": {"ETCD_UNSUPPORTED_ARCH": "arm"}}}
    fleet = new_fleet(extra=merged(QUICK, mine)).born()
    number, cluster = newest(fleet)
    survivor = fleet.leader()
    append_alone(fleet, survivor)

    since = destroy(others(fleet, survivor))
    fleet.start()

    check_no_loss(fleet, recovered(fleet, since, number + 1), cluster)
