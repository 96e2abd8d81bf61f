"""One fault at a time, by its row in docs/faults.md, held to deadlines of its own in the time of the stage."""

from __future__ import annotations

from typing import NamedTuple

import pytest

from eco.sim.chaos import Chaos, drawn
from eco.sim.stage import Stage, healthy, seeded
from tests.sim.stories import followers, leader, told

DATA = 11.0
"""Seconds, at most, that the stage takes to fetch and restore a database."""
LASTS = 40.0
FINE = 0.1


class Row(NamedTuple):
    """`whom` are places in a list that begins with the leader. Writes are taken again within `service` seconds, and all
    vote within `whole`."""

    number: int
    fault: str
    whom: tuple[int, ...]
    service: float
    whole: float


ROWS = (
    Row(1, "kill_etcd", (1,), 0, 5),
    Row(2, "kill_etcd", (0,), 3, 5),
    Row(3, "kill_agent", (0,), 0, 0),
    Row(4, "power", (1,), 0, LASTS + 10),
    Row(5, "kill_etcd", (0, 1, 2), 10, 10),
    Row(6, "stall", (0,), 3, LASTS + 5),
    Row(7, "pause_agent", (0,), 0, 0),
    Row(8, "full", (1,), 0, LASTS + 30),
    Row(9, "slow_disk", (0,), 0, 0),
    Row(11, "spoil", (1,), 0, 60 + DATA),
    Row(15, "unlink", (1,), 0, 60 + DATA),
    Row(17, "clock", (0,), 0, 0),
    Row(20, "one_way", (0,), LASTS + 10, LASTS + 10),
    Row(21, "split", (0,), LASTS + 5, LASTS + 5),
    Row(22, "slow_network", (0,), 0, LASTS + 5),
    Row(23, "provider_down", (0,), 0, 0),
    Row(24, "provider_late", (0,), 0, 0),
    Row(25, "provider_empty", (0,), 0, 0),
    Row(26, "provider_throttles", (0,), 0, 0),
    Row(27, "store_down", (0,), 0, 0),
    Row(28, "slow_store", (0,), 0, 0),
    Row(33, "replace", (1,), 0, LASTS + 60 + DATA),
    Row(34, "roll", (0,), 0, 3 * LASTS + 10),
    Row(36, "grow", (0,), 0, 60),
    Row(38, "wipe", (0, 1), 30 + DATA, 150),
    Row(40, "wipe", (0, 1, 2), 30 + DATA, 150),
    Row(41, "move", (0, 1, 2), 60, 150),
    Row(48, "upgrade", (0,), 0, 3 * LASTS + 60),
    Row(52, "stranger", (0,), 0, 0),
)


@pytest.mark.parametrize("row", ROWS, ids=lambda row: f"{row.number}-{row.fault}")
def test_a_single_fault_is_over_by_its_deadline(row: Row) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        chaos, machines, began = Chaos(stage, drawn(0)), [leader(stage), *followers(stage)], stage.loop.time()

        for place in row.whom:
            chaos.strike(row.fault, machines[place], seeded(place, "fault"), LASTS)

        while (since := stage.loop.time() - began) < row.whole + LASTS:
            assert since < row.service or any(cluster.leads() for cluster in stage.clusters.values()), stage.scene()
            assert since < row.whole or healthy(stage.machines)(stage), stage.scene()
            await stage.for_seconds(FINE)

    told("abc", story, loses=row.fault == "wipe")
