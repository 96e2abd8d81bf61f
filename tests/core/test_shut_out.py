"""An etcd that confirms a read, and tells its agent nothing else."""

from __future__ import annotations

import pytest

from eco.core.decision import Situation
from eco.core.model import SHUT_OUT, Holding, Order, Running
from eco.core.sight import Unknown
from tests.core.scenes import mine, says, scene, settled


@pytest.mark.parametrize(
    ("because", "situation"), [(f"{SHUT_OUT}: denied", Situation.BLIND), ("denied", Situation.RESEEDING)]
)
def test_an_order_stops_it_only_where_no_quorum_confirms_the_read(because: str, situation: Situation) -> None:
    peers = {name: says(name, Holding.RUNNING) for name in "bc"}
    order = Order(2, 1, "n", "a person", "", alive=1)

    decision = settled(scene(mine(), peers, orders=(order,), process=Running(1, 0.0), mine=Unknown(because)))

    assert decision.situation is situation
