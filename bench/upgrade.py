"""What clients notice of a rolling upgrade of etcd."""

# ruff: noqa: D102 - a duel's methods are told by its class

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from bench.duel import Bar, Duel
from bench.ground import Ground
from bench.sides import PATIENCE, agents
from tests.e2e.test_etcd_upgrades import NEW, NEWEST, OLD, all_run, binary

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

VERSIONS = (NEW, NEWEST)


class Upgrade(Duel[Ground]):
    """The longest time without an acknowledged write while the agents go from etcd 3.5 over 3.6 to 3.7; the peer: the
    same cluster afterwards, for as long, with leadership moved as often. No write may be lost."""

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
            for _ in VERSIONS:
                fleet.leader().etcd.move_leader(fleet.ids()[fleet.followers()[0].name])
                time.sleep((upgraded - begun) / len(VERSIONS))
            gaps = {"eco": ledger.longest_gap(begun, upgraded), "peer": ledger.longest_gap(upgraded)}
            self.note(seconds=upgraded - begun, lost_writes=len(fleet.settle()))
        fleet.forget()
        return gaps
