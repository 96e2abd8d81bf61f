"""Whatever befalls machines and the network, beside whatever provider and store do at that time (rows 1-10 and 18-22
with 23-31).

The service goes by what is left of the quorum, never by what provider and store say. While they are not well nobody is
removed, nothing is founded, and every member that has its disk keeps its place.
"""

from __future__ import annotations

import os
import time
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, TypeAlias

import pytest

from tests.e2e import sick_disk
from tests.e2e.harness import merged
from tests.e2e.netns import Weather
from tests.e2e.partitions import (
    EAGER,
    STRENGTH,
    TTL,
    Parted,
    all_apart,
    chain,
    follower_apart,
    leader_apart,
    provider_empty,
    store_down,
)
from tests.e2e.processes import etcd_binary
from tests.e2e.recovery import power_off, revive, unclaimed
from tests.e2e.scenes import Scene
from tests.e2e.test_hostile_cloud import turn
from tests.e2e.test_hostile_stores import mood_of, turns
from tests.e2e.test_sick_disks import falls_ill, ward

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping
    from contextlib import AbstractContextManager
    from pathlib import Path

    from tests.e2e.harness import Node
    from tests.e2e.netns import Network, Way

    Fault: TypeAlias = Callable[["Beset"], AbstractContextManager[None]]

__all__ = ["ward"]

pytestmark = [
    pytest.mark.long,
    pytest.mark.slow,
    pytest.mark.skipif(not sick_disk.is_supported(), reason="needs seccomp's user notifications"),
]

LASTS = TTL + 1
"""Seconds for which the first fault lasts: longer than these agents are patient with a silent voter."""
SERVED = 10.0
"""Seconds after its end within which writes are acknowledged, while provider or store are as ill as before."""
EVERY_CALL = ["create", "read", "list", "replace", "upload", "download", "delete"]


class Beset(Parted):
    """Its disks, its network, its cloud and its store can all fail."""

    def __init__(self, directory: Path, *names: str, ward: Path, **how: object) -> None:
        self.ward = ward
        super().__init__(directory, *names, **how)  # type: ignore[arg-type]

    def configure(self, node: Node) -> None:
        store = {"provider": "hostile", "mood": str(mood_of(self)), "calls": os.devnull}
        node.extra = merged({"snapshot": store}, node.extra)
        super().configure(node)


@pytest.fixture(scope="module")
def scene(tmp_path_factory: pytest.TempPathFactory, ward: Path, network: Network) -> Iterator[Scene]:
    etcd = sick_disk.install(ward / "bin", etcd_binary(), ward)
    cloud = {"provider": "hostile", "pace": 1, "calls": os.devnull}
    extra = merged(EAGER, {"asg": cloud, "etcd": {"binary": str(etcd)}})
    kind = partial(Beset, ward=ward, network=network)
    scene = Scene(tmp_path_factory, "abc", loaded=True, extra=extra, kind=kind)
    yield scene
    scene.end()


@pytest.fixture
def beset(scene: Scene, request: pytest.FixtureRequest) -> Iterator[Beset]:
    """Three nodes under load whose agents lose patience soon, shared by the tests of this file."""
    with scene.played(request) as fleet:
        assert isinstance(fleet, Beset)
        fleet.expect_panics("input/output error|no space left on device")
        yield fleet


# ---------------------------------------------------------------- machines and the network


def struck(strike: Callable[[Beset], object]) -> Fault:
    """It happens once, and the agents see to the rest."""

    @contextmanager
    def fault(fleet: Beset) -> Iterator[None]:
        strike(fleet)
        yield

    return fault


@contextmanager
def standstill_of_etcd(fleet: Beset) -> Iterator[None]:
    leader = fleet.leader()
    pid = leader.pause_etcd()
    yield
    leader.resume_etcd(pid)


@contextmanager
def standstill_of_an_agent(fleet: Beset) -> Iterator[None]:
    leader = fleet.leader()
    leader.pause_agent()
    yield
    leader.resume_agent()


def ill(illness: str) -> Fault:
    """The leader's disk has this for a while."""

    @contextmanager
    def fault(fleet: Beset) -> Iterator[None]:
        leader = fleet.leader()
        falls_ill(fleet.ward, leader, illness)
        yield
        (fleet.ward / leader.name).unlink(missing_ok=True)

    return fault


def cut(shape: Callable[[Parted], set[Way]]) -> Fault:
    """The network is cut like this for a while."""

    @contextmanager
    def fault(fleet: Beset) -> Iterator[None]:
        fleet.cut(shape(fleet), shape.__name__)
        yield
        fleet.heal()

    return fault


@contextmanager
def foul_weather(fleet: Beset) -> Iterator[None]:
    fleet.roughen(Weather(delay=0.05, jitter=0.02, loss=0.05))
    yield
    fleet.smooth()


def lose_power(fleet: Beset) -> None:
    power_off(fleet.nodes.values())
    revive(fleet.nodes.values())


FIRST: Mapping[str, Fault] = {
    "row1-a-follower-is-killed": struck(lambda fleet: fleet.followers()[0].kill_etcd()),
    "row2-the-leader-is-killed": struck(lambda fleet: fleet.leader().kill_etcd()),
    "row3-an-agent-is-killed": struck(lambda fleet: fleet.leader().kill_agent()),
    "row4-both-are-killed": struck(lambda fleet: fleet.leader().kill_both()),
    "row5-all-lose-power": struck(lose_power),
    "row6-the-leader-stands-still": standstill_of_etcd,
    "row7-an-agent-stands-still": standstill_of_an_agent,
    "row8-a-disk-is-full": ill("errno 28"),
    "row9-a-disk-is-slow": ill("delay 0.3"),
    "row10-a-disk-fails": ill("once 5"),
    "row18-a-follower-is-cut-off": cut(follower_apart),
    "row19-the-leader-is-cut-off": cut(leader_apart),
    "row20-majorities-overlap": cut(chain),
    "row21-nobody-hears-anybody": cut(all_apart),
    "row22-packets-are-late-and-lost": foul_weather,
}


# ---------------------------------------------------------------- provider and store


def an_old_list(fleet: Beset) -> None:
    """It has an instance that is no more, and lacks one that there is."""
    there = dict(list(fleet.group.entries.items())[:-1]) | {"z": fleet.fresh_address()}
    for name in fleet.nodes:
        fleet.group.tell(name, there, fleet.group.desired)


SECOND: Mapping[str, Callable[[Beset], object]] = {
    "row23-the-provider-hangs": lambda fleet: turn(fleet, "hanging"),
    "row24-an-old-list": an_old_list,
    "row25-an-empty-list": provider_empty,
    "row26-the-provider-throttles": lambda fleet: turn(fleet, "throttled"),
    "row27-the-store-is-down": store_down,
    "row28-the-store-is-slow": lambda fleet: turns(fleet, latency=4, rate=20_000),
    "row29-transfers-break-off": lambda fleet: turns(fleet, breaks=1000),
    "row30-the-store-denies-everything": lambda fleet: turns(fleet, denied=EVERY_CALL),
    "row31-the-store-lists-nothing": lambda fleet: turns(fleet, hidden="."),
}


@contextmanager
def beside(fleet: Beset, ail: Callable[[Beset], object]) -> Iterator[None]:
    """Provider or store are not well meanwhile."""
    ail(fleet)
    try:
        yield
    finally:
        if ail is store_down:
            fleet.find_store()
        turns(fleet)
        fleet.group.publish()


@pytest.mark.parametrize("second", SECOND)
@pytest.mark.parametrize("first", FIRST)
def test_two_faults_at_once_cost_nobody_a_place_who_has_a_disk(beset: Beset, first: str, second: str) -> None:
    ids, charters = beset.ids(), beset.charters()

    with beside(beset, SECOND[second]):
        with FIRST[first](beset):
            unclaimed(beset, LASTS)
        beset.ledger.resumed(time.monotonic(), SERVED)
    beset.healthy(STRENGTH)

    kept = {name for name, member in beset.ids().items() if member == ids[name]}
    assert len(ids.keys() - kept) == (first == "row10-a-disk-fails")
    assert beset.charters() == charters
