"""A fourth instance waits to take a silent voter's place: who is slow or flaps keeps it, who is cut off loses it once.

Rows 18, 20 and 22, where agents have something to do wrong.
"""

from __future__ import annotations

import os
import time
from functools import partial
from typing import TYPE_CHECKING

import pytest

from tests.e2e.netns import Weather
from tests.e2e.partitions import (
    LONGER,
    STRENGTH,
    TTL,
    Parted,
    Unharmed,
    chain,
    follower_apart,
    voters_ever,
)
from tests.e2e.patience import CROWDED, eventually, throughout
from tests.e2e.recovery import unclaimed
from tests.e2e.scenes import Scene

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from tests.e2e.netns import Network, Way

pytestmark = pytest.mark.long

REPLACING = {
    "unhealthy-member-ttl": f"{TTL:g}s",
    "asg": {"provider": "hostile", "pace": 1, "calls": os.devnull},
}
"""etcd's default timings, and agents who replace silent voters soon; their cloud lists more instances than it wants,
where a written list calls those leaving."""
WAITS = 20.0
ELECTED = 3.0 * CROWDED
"""Seconds that a change of leader may cost."""


@pytest.fixture(scope="module")
def scene(tmp_path_factory: pytest.TempPathFactory, network: Network) -> Iterator[Scene]:
    scene = Scene(tmp_path_factory, "abc", loaded=True, extra=REPLACING, kind=partial(Parted, network=network))
    yield scene
    scene.end()


@pytest.fixture
def manned(scene: Scene, request: pytest.FixtureRequest) -> Iterator[Parted]:
    """Three voters under load, and a fourth instance that waits."""
    with scene.played(request) as fleet:
        assert isinstance(fleet, Parted)
        fleet.man()
        yield fleet


def test_late_and_lost_packets_cost_neither_service_nor_a_place_row22(manned: Parted) -> None:
    unharmed = Unharmed(manned)

    began = manned.roughen(Weather(delay=0.05, jitter=0.02, loss=0.05))
    unclaimed(manned, 2 * LONGER)
    gap = manned.ledger.longest_gap(began)
    fair = manned.smooth()

    unharmed.check(fair, within=1)
    assert gap < ELECTED


@pytest.mark.slow
@pytest.mark.parametrize("loss", [0.0, 0.3])
def test_foul_weather_costs_nobody_its_place_row22(manned: Parted, loss: float) -> None:
    unharmed = Unharmed(manned)

    manned.roughen(Weather(delay=0.25, jitter=0.1, loss=loss))
    unclaimed(manned, 2 * LONGER)
    fair = manned.smooth()

    unharmed.check(fair, within=10)


def test_a_link_that_flaps_costs_nobody_its_place_row22(manned: Parted) -> None:
    unharmed, ways = Unharmed(manned), follower_apart(manned)

    until = time.monotonic() + 2 * LONGER
    while time.monotonic() < until:
        manned.cut(ways, "a follower from the others")
        unclaimed(manned, 1)
        healed = manned.heal()
        unclaimed(manned, 1)

    unharmed.check(healed, within=2)
    assert manned.ledger.longest_gap(unharmed.since) < ELECTED


@pytest.mark.parametrize("shape", [follower_apart, chain], ids=["row18", "row20"])
def test_who_is_cut_off_for_long_is_replaced_once_and_waits_then(
    manned: Parted, shape: Callable[[Parted], set[Way]]
) -> None:
    before, since = voters_ever(manned), manned.ledger.flowing()
    lost = manned.followers()[0]

    manned.cut(shape(manned), shape.__name__)
    eventually(lambda: lost.name not in manned.ids(), WAITS, f"{lost.name} is replaced", explain=manned.picture)
    manned.healthy(STRENGTH)
    unclaimed(manned, LONGER)
    manned.heal()

    lost.explains("I wait to replace one", WAITS)
    throughout(lambda: len(voters_ever(manned) - before) == 1, LONGER, "nobody is replaced in turn")
    manned.healthy(STRENGTH)
    assert manned.ledger.longest_gap(since) < ELECTED
