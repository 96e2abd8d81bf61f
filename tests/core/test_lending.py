"""Who stores its database for another's log, and who has better to do."""

from __future__ import annotations

from typing import Any

import pytest
from msgspec.structs import replace

from eco.core.loans import CONDEMNED, CONSIDERED, uninformed
from eco.core.model import ArchiveView, Holding, Loan, Observation, Order, Snapshot, Work
from eco.core.sight import Known
from eco.core.steps import Lend, Restore
from eco.core.view import View
from tests.core.scenes import bare, mine, says, scene
from tests.core.test_traces import settled


@pytest.mark.parametrize("lender", ["a", "c"])
@pytest.mark.parametrize(("reach", "step"), [(40, Lend), (60, Restore)])
def test_who_cannot_store_its_database_stops_trying_when_its_own_log_is_the_best(
    lender: str, reach: int, step: type
) -> None:
    """A log counts in full again when another lender turns up. Who has lost its turn by that takes no request back."""
    peers = {
        "b": says("b", Holding.DAMAGED, frozen=2, borrows=Loan(lender)),
        "c": says("c", Holding.DAMAGED, (2, 30), frozen=2, lends=True),
    }
    o = scene(mine((2, reach), pledge=2, lost="bc"), peers, work=Work(2, failed="the upload was cut off"))

    assert isinstance(settled(o).step, step)


def test_a_lent_tail_does_not_stand_in_for_the_lent_database_that_has_rotted() -> None:
    """The tail may have been replaced: then only the database leads to a longer log."""
    tail = Snapshot("tail", 20, 1, generation=1, consistent_index=30, term=2, unsure=10)
    lender = says("c", Holding.DAMAGED, (2, 30), frozen=2, lends=True, lent=("rotten", tail.key))
    o = scene(mine(pledge=2, lost="bc"), {"c": lender}, gone=("b",), snapshots=(tail,))

    step = settled(o).step

    assert isinstance(step, Restore)
    assert step.loan == Loan("c", 2)


SPARE = Snapshot("snapshots/00000001/5", 20, 1, generation=1, consistent_index=30, term=2, raw_sha256="x")
LATER = tuple(f"snapshots/00000001/6{n}" for n in range(CONSIDERED))


def beside_a_log_that_gave_nothing(**told: Any) -> Observation:
    holder = replace(says("c", Holding.DAMAGED, (0, 0), frozen=2), shortened=True, **told)
    return scene(bare(), {"c": holder}, gone=("b",), snapshots=(SPARE,))


@pytest.mark.parametrize(
    ("told", "awaited"),
    [
        ({"considered": ()}, True),
        ({"considered": LATER[1:]}, True),
        ({"considered": (SPARE.key,)}, False),
        ({"considered": None}, False),
        ({"considered": (), "condemned": (SPARE.key,)}, False),
        ({"considered": LATER}, False),
        ({"considered": (), "condemned": tuple(f"snapshots/00000001/6{n}" for n in range(CONDEMNED))}, False),
        ({"considered": (), "registry_id": "another", "cluster_id": "another"}, False),
    ],
    ids=[
        "none",
        "later ones",
        "this one",
        "an older agent",
        "corrupt",
        "too many to tell",
        "too many corrupt",
        "another cluster",
    ],
)
def test_who_has_not_tried_its_log_on_the_best_snapshot_is_awaited(told: dict[str, Any], *, awaited: bool) -> None:
    assert uninformed(View(beside_a_log_that_gave_nothing(**told))) == ({"c": SPARE.key} if awaited else {})


def test_not_beside_a_snapshot_of_a_later_generation() -> None:
    o = beside_a_log_that_gave_nothing(considered=())
    later = replace(SPARE, key="snapshots/00000002/1", generation=2)

    assert uninformed(View(replace(o, archive=Known(ArchiveView((SPARE, later)))))) == {}


def test_nor_against_an_order_for_a_snapshot() -> None:
    o = beside_a_log_that_gave_nothing(considered=())
    assert "awaiting c, whose log may go on from" in settled(o).because
    assert isinstance(o.registry, Known)
    order = Order(2, 1, "n", "op", "", (), snapshot=SPARE.key)

    step = settled(replace(o, registry=Known(replace(o.registry.value, orders=(order,))))).step

    assert isinstance(step, Restore)
