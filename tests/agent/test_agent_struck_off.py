"""Whose report counts, of those that a person has taken off a written list."""

from __future__ import annotations

from typing import TYPE_CHECKING, cast

import pytest

from eco.agent.look import answering
from eco.core.model import DataSet, Group, Holding, Instance, Report
from eco.core.sight import Known

if TYPE_CHECKING:
    from eco.ports import Peers

REPORTS = {
    "holds": Report("holds", "i", "n", "FROZEN", "", Holding.HOLDING),
    "kept": Report("kept", "i", "n", "BLIND", "", Holding.LATE, aside=(DataSet("kept", "old", 1, "j", 2, 9),)),
    "empty": Report("empty", "i", "n", "BLIND", "", Holding.LATE),
}


class Answering:
    async def ask(self, instance: Instance, **_: bool) -> Report:
        return REPORTS[instance.name]


@pytest.mark.parametrize(("written", "heard"), [(True, {"holds", "kept"}), (False, set(REPORTS))])
async def test_only_data_speaks_against_a_persons_word(heard: set[str], *, written: bool) -> None:
    """Its provider refuses such a node, so that it cannot name its volume: it would be awaited for ever."""
    unlisted = tuple(Instance(name, name) for name in REPORTS)

    reports = await answering(cast("Peers", Answering()), unlisted, Known(Group((), 1, operated=written)), 1.0)

    assert reports.keys() == heard
