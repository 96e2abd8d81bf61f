"""Who stores its database for another's log, and who has better to do."""

from __future__ import annotations

import pytest

from eco.core.model import Holding, Loan, Snapshot, Work
from eco.core.steps import Lend, Restore
from tests.core.scenes import mine, says, scene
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
