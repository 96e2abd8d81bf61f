"""What clients notice of a rolling upgrade of etcd."""

# ruff: noqa: D102 - a duel's methods are told by its class

from __future__ import annotations

import time
from statistics import median
from typing import TYPE_CHECKING

from bench.duel import Bar, Duel
from bench.ground import Ground
from bench.sides import PATIENCE, Story, agents
from tests.e2e.test_etcd_upgrades import NEW, NEWEST, OLD, all_run, binary

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from tests.e2e.harness import Fleet

VERSIONS = (NEW, NEWEST)
AFTER = 2.0
"""Seconds from its beginning in which a gap is a step's: an etcd has ended by then, and serves again."""


class Upgrade(Duel[Ground]):
    """The longest time without an acknowledged write while the agents go from etcd 3.5 over 3.6 to 3.7; the peer: the
    same cluster afterwards, for as long, with leadership moved as often. No write may be lost.

    A shared machine stands still for longer than any step takes, so the gaps at the steps themselves are noted, too.
    """

    name = "upgrade"
    row = "B14"
    bar = Bar(times=1, sane=30)
    long = True

    def round(self, _order: Sequence[str]) -> Mapping[str, float]:
        with agents(self.ground.sub(), {"etcd": {"binary": binary(OLD)}}) as fleet:
            ledger = fleet.born(PATIENCE).ledger
            begun = ledger.flowing()
            for version in VERSIONS:
                all_run(fleet, version)
            upgraded = ledger.flowing()
            moves = []
            for _ in VERSIONS:
                leader, heir = fleet.leader(), fleet.ids()[fleet.followers()[0].name]
                moves.append(time.monotonic())
                leader.etcd.move_leader(heir)
                time.sleep((upgraded - begun) / len(VERSIONS))
            gaps = {"eco": ledger.longest_gap(begun, upgraded), "peer": ledger.longest_gap(upgraded)}
            for name, moments in (
                ("at_a_restart", _begun(fleet, "Restart", begun)),
                ("at_a_move", _begun(fleet, "MoveLeader", begun)),
                ("at_a_move_by_hand", moves),
            ):
                self.note(**{name: median(ledger.longest_gap(at, at + AFTER) for at in moments)})
            self.note(seconds=upgraded - begun, lost_writes=len(fleet.settle()))
        fleet.forget()
        return gaps


def _begun(fleet: Fleet, step: str, since: float) -> list[float]:
    """When any agent has begun this step."""
    lines = (each for node in fleet.nodes.values() for each in Story(node, since).lines)
    return [at for at, line in lines if (line["step"], line["outcome"]) == (step, "begins")]
