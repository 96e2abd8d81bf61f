"""A log that has committed what the cluster lacks; and those that only look so."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.core.decision import Memory, Opening
from eco.core.model import Holding, Loss, Origin
from eco.core.sight import Known, Unknown
from eco.core.steps import Adopt, Hold, Start
from eco.core.tick import tick
from tests.core.scenes import POLICY, RUNNING, founding, made_ready, mine, says, scene
from tests.core.test_news import led
from tests.core.test_traces import settled
from tests.status.worlds import page_of

if TYPE_CHECKING:
    from eco.core.model import Observation, Report

AHEAD = says("b", Holding.HOLDING, (1, 60), committed=60)
"""The leader has term 2, and has committed 50."""


@pytest.mark.parametrize(
    ("report", "lost"),
    [
        pytest.param(AHEAD, True, id="beyond the leader"),
        pytest.param(replace(AHEAD, committed=50), True, id="at its own entry"),
        pytest.param(replace(AHEAD, holding=Holding.RUNNING), True, id="started, and never served"),
        pytest.param(replace(AHEAD, committed=49), False, id="a tail that nobody followed"),
        pytest.param(replace(AHEAD, last_term=2), False, id="its word is younger than the leader's"),
        pytest.param(replace(AHEAD, last_term=0), False, id="no term"),
        pytest.param(replace(AHEAD, holding=Holding.DAMAGED), False, id="damaged"),
        pytest.param(replace(AHEAD, guest=True), False, id="a copy"),
        pytest.param(replace(AHEAD, forced=True), False, id="forced"),
        pytest.param(replace(AHEAD, cluster_id="c9"), False, id="another cluster"),
    ],
)
def test_only_what_cannot_be_in_one_history_is_registered(report: Report, *, lost: bool) -> None:
    step = settled(led("b", reports={"b": report})).step

    assert isinstance(step, Adopt) == lost


def test_a_sound_log_that_gave_a_recovery_less_than_it_holds_is_of_no_other_history() -> None:
    """Its report names the term of the last entry that came of it, and all that the whole log calls committed."""
    side, restored = made_ready()
    restored = replace(restored, term=1, index=30, dropped="etcd dies of entry 31")
    frozen = scene(mine((2, 50), committed=50, pledge=2, side=side, restored=restored), {"b": None, "c": None})
    report = page_of(frozen, served_at=None).report

    step = settled(led("b", reports={"b": replace(report, name="b", member_id="mb")})).step

    assert not isinstance(step, Adopt)


@pytest.mark.parametrize("before", [Opening(RUNNING.pid, 1, 5), Opening(0, 2, 5)], ids=["term", "process"])
def test_the_first_index_that_a_new_leader_tells_proves_nothing(before: Opening) -> None:
    o = led("b", reports={"b": AHEAD})

    step = tick(Memory(led_since=o.now - 9, opening=before), o, POLICY).step

    assert not isinstance(step, Adopt)


def test_what_was_written_since_covers_nothing_up() -> None:
    o = led("b", reports={"b": replace(AHEAD, committed=30)})

    step = tick(Memory(led_since=o.now - 9, opening=Opening(RUNNING.pid, 2, 20, 4)), o, POLICY).step

    assert isinstance(step, Adopt)
    assert step.loss is not None
    assert (step.loss.index, step.loss.revision, step.loss.until) == (20, 4, 30)


def test_data_without_a_number_is_told_of_once() -> None:
    """It goes by the newest charter of its cluster."""
    o = led("b", reports={"b": replace(AHEAD, generation=2)})
    assert isinstance(o.registry, Known)
    again = replace(founding(), number=2, origin=Origin.ADOPTED, loss=Loss(50, 9, "", until=60))
    o = replace(o, registry=Known(replace(o.registry.value, charters=(founding(), again))))

    assert not isinstance(settled(o).step, Adopt)


def late(last: tuple[int, int], committed: int) -> Observation:
    """b and c serve, in term 2, and have committed 50."""
    seen = led().mine
    assert isinstance(seen, Known)
    theirs = replace(seen.value, mine=replace(seen.value.mine, member_id="mb", leader="mb"), statuses={})
    peers = {name: says(name, Holding.RUNNING, (0, 50), serving=True) for name in "bc"}
    return replace(scene(mine(last, committed=committed), peers), theirs=Known(theirs))


@pytest.mark.parametrize(
    ("last", "committed", "starts"), [((1, 60), 60, False), ((1, 60), 49, True), ((2, 60), 60, True)]
)
def test_it_is_not_started_beside_a_leader_that_would_die_of_it(
    last: tuple[int, int], committed: int, *, starts: bool
) -> None:
    o = replace(late(last, committed), registry=Unknown("no route"))

    assert isinstance(settled(o).step, Start) == starts


def test_a_first_look_that_was_too_short_for_the_cluster_starts_nothing_beyond_it() -> None:
    o = replace(late((1, 60), 60), theirs=Unknown("no answer within 0.25 s"))

    assert isinstance(tick(Memory(), o, POLICY).step, Hold)
    assert isinstance(settled(o, POLICY.start_patience).step, Start)
