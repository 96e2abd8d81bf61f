"""What `etcd --force-new-cluster` leaves: data that takes itself for the only voter, and logs that it has outvoted."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.core.decision import Memory
from eco.core.model import DataSet, Holding
from eco.core.sight import Known
from eco.core.steps import Adopt, Hold, Start
from eco.core.tick import tick
from tests.core.scenes import POLICY, mine, says, scene, url
from tests.core.test_news import led
from tests.core.test_traces import settled

if TYPE_CHECKING:
    from eco.core.model import Observation

FORCED = replace(mine(), peer_urls={"ma": (url("a"),)})


def beside_a_majority() -> Observation:
    seen = led().mine
    assert isinstance(seen, Known)
    theirs = replace(seen.value, mine=replace(seen.value.mine, member_id="mb", leader="mb"), statuses={})
    return replace(scene(FORCED, {name: says(name, Holding.RUNNING) for name in "bc"}), theirs=Known(theirs))


def test_it_is_never_started_beside_a_majority_that_serves() -> None:
    decision = settled(beside_a_majority())

    assert decision.situation.value == "DAMAGED"
    assert not isinstance(decision.step, Start)


def test_a_majority_that_may_serve_is_given_the_time_to_show_that() -> None:
    o = scene(FORCED, {"b": None, "c": None})

    first = tick(Memory(), o, POLICY).step

    assert isinstance(first, Hold)
    assert "--force-new-cluster" in first.because
    assert isinstance(settled(o, POLICY.beat_watch).step, Start)


def test_nobody_is_awaited_who_is_gone() -> None:
    assert isinstance(tick(Memory(), scene(FORCED, {}, gone=("b", "c")), POLICY).step, Start)


@pytest.mark.parametrize(("index", "outranks"), [(50, False), (51, True)])
def test_a_longer_log_of_the_leaders_own_term_that_was_set_aside_tells_of_a_setback(
    index: int, *, outranks: bool
) -> None:
    """A recovery would take it for the best."""
    o = led(reports={"b": says("b", Holding.RUNNING, aside=(DataSet("b", "old", 1, "ib", 2, index),))})

    step = settled(o).step

    assert (isinstance(step, Adopt) and step.loss is not None) == outranks
