"""A log that has committed more than the cluster is not started, nor one that would outvote such a log; those that
only look so are."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.core.decision import Memory
from eco.core.model import Holding
from eco.core.sight import Known, Unknown
from eco.core.steps import Hold, Start
from eco.core.tick import tick
from tests.core.scenes import POLICY, founding, mine, says, scene, url
from tests.core.test_news import led
from tests.core.test_traces import settled

if TYPE_CHECKING:
    from eco.core.model import Observation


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


def test_a_second_image_is_not_started_while_an_etcd_that_was_never_off_has_more() -> None:
    """The store is away, and no log that lies still calls more committed than the images have."""
    image = says("b", Holding.RUNNING, (2, 10), committed=10)
    disk = mine((2, 10), committed=10, peer_urls={f"m{name}": (url(name),) for name in "abc"})
    o = scene(disk, {"b": image, "c": says("c", Holding.RUNNING)})

    step = settled(replace(o, registry=Unknown("no route"))).step

    assert isinstance(step, Hold)
    assert "entries up to 50 were committed, and I lack some: c has them" in step.because


@pytest.mark.parametrize(
    ("cluster_id", "leader", "told"), [("c1", "ma", False), ("c1", "mb", True), ("c0", "ma", True)]
)
def test_who_serves_under_an_earlier_number_is_a_rival_unless_it_follows_my_leader(
    cluster_id: str, leader: str, *, told: bool
) -> None:
    anew = replace(founding(2), cluster_id="c1")
    behind = says("b", Holding.RUNNING, serving=True, cluster_id=cluster_id, leader=leader)
    o = scene(mine(), {"b": behind}, charters=(founding(), anew), process=led().process, mine=led().mine)

    assert any("two clusters take writes" in alarm for alarm in settled(o).alarms) is told
