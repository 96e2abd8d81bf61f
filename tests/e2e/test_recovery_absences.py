"""A founder that stands still for minutes, or is cut off, at one step of a recovery, for each of the steps (row 44).

The others have empty disks and a snapshot that holds less than its log: they wait for it, and nothing is lost.
Under `recovery: available` they go on without it, but only as long as it has founded nothing (row 43).
"""

from __future__ import annotations

import signal
import time
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING

import pytest

from tests.e2e.partitions import EAGER, PATIENCE, TTL, Parted, apart
from tests.e2e.patience import eventually, throughout
from tests.e2e.processes import is_stopped
from tests.e2e.recovery import (
    MILESTONES,
    QUICK,
    SERVICE,
    append_alone,
    arm,
    check_loss,
    check_no_loss,
    destroy,
    make_fragile,
    met,
    others,
    power_off,
    recovered,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping

    from tests.e2e.harness import Fleet
    from tests.e2e.netns import Network

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

SETTINGS = {**QUICK, "unhealthy-member-ttl": f"{TTL:g}s"}
MINUTES = 160.0
"""More than the seconds for which the registry's sign of life is watched before a claim."""
APART = 20.0
"""Seconds: twice the fence, and more than the rest of the founder's work takes."""


def at_each(steps: Iterable[str]) -> pytest.MarkDecorator:
    return pytest.mark.parametrize("step", list(steps), ids=lambda step: step.replace("'", "").replace(" ", "_"))


@pytest.fixture
def parted(network: Network, new_fleet: Callable[..., Parted]) -> Callable[..., Parted]:
    """Make a fleet with these settings in which each node has a way of its own to the others, and to the store."""

    def make(settings: Mapping[str, object]) -> Parted:
        fleet = new_fleet("", desired=3, extra=settings, kind=partial(Parted, network=network))
        for name in "abc":
            way = {"mood": str(fleet.directory / name / "mood.yaml"), "calls": str(fleet.directory / "calls")}
            fleet.add(name, extra={"snapshot": {"provider": "hostile", **way}})
        fleet.group.publish()
        return fleet

    return make


@contextmanager
def c_wakes_without(fleet: Parted, *, peers: bool, store: bool) -> Iterator[None]:
    """Have c go on, cut off from these meanwhile. A charter that is on its way arrives, and c does not hear of it."""
    founder = fleet["c"]
    mood = founder.home / "mood.yaml"
    mood.write_text("silent: 5" if store else "")
    fleet.cut(apart([founder], others(fleet, founder)) if peers else (), f"c from its {peers=}, from the {store=}")
    founder.resume_agent()
    yield
    mood.write_text("")
    fleet.heal()


def halt_c_before(fleet: Fleet, step: str) -> str:
    """Leave c the only survivor, and have its agent stand still before this step; the id of the cluster that was."""
    founder = fleet["c"]
    make_fragile(fleet, founder, only=MILESTONES[step], end=signal.SIGSTOP)
    fleet.born()
    fleet.leader().ask("snapshot")
    cluster: str = fleet.founded()[-1]["cluster_id"]
    append_alone(fleet, founder)
    power_off(fleet.nodes.values())
    destroy(others(fleet, founder))
    arm(founder)
    fleet.start()
    eventually(lambda: founder.pid and is_stopped(founder.pid), 60, f"c is before {step}", explain=fleet.picture)
    assert len(met(founder)) == 1
    (founder.home / "armed").unlink()
    return cluster


def others_wait(fleet: Fleet, during: float, *, may_join: bool = False) -> None:
    """Where they `may_join`, their etcd may run as a learner of what c has founded."""

    def wait() -> bool:
        founders = {charter["by"] for charter in fleet.founded()[1:]}
        running = any(node.etcd_pid() for node in others(fleet, fleet["c"]))
        if running and may_join:
            voters = [member.name for member in fleet["c"].etcd.members() if not member.is_learner]
            return founders == {"c"} and voters == ["c"]
        return founders <= {"c"} and not running

    throughout(wait, during, "a and b found nothing, and start no etcd that votes")


def c_has_carried_on(fleet: Fleet, since: float, cluster: str) -> None:
    charter = recovered(fleet, since, 2)
    assert (charter["by"], charter["origin"]) == ("c", "a survivor's disk")
    check_no_loss(fleet, charter, cluster)


@at_each(MILESTONES)
def test_a_founder_that_stands_still_for_minutes_finishes_row44(new_fleet: Callable[..., Fleet], step: str) -> None:
    fleet = new_fleet(extra=SETTINGS)
    cluster = halt_c_before(fleet, step)

    others_wait(fleet, MINUTES)
    fleet["c"].resume_agent()

    c_has_carried_on(fleet, time.monotonic(), cluster)


@at_each(MILESTONES)
@pytest.mark.parametrize("cut", ["peers", "store", "both"])
def test_a_founder_that_is_cut_off_finishes_row44(parted: Callable[..., Parted], cut: str, step: str) -> None:
    fleet = parted(SETTINGS)
    cluster = halt_c_before(fleet, step)

    with c_wakes_without(fleet, peers=cut != "store", store=cut != "peers"):
        others_wait(fleet, APART, may_join=cut == "store")

    c_has_carried_on(fleet, time.monotonic(), cluster)


@at_each(["the side directory's seal", "the charter"])
def test_a_founder_that_outsleeps_the_patience_obeys_who_took_over_row43(
    parted: Callable[..., Parted], step: str
) -> None:
    fleet = parted(EAGER)
    cluster = halt_c_before(fleet, step)
    eventually(fleet["a"].is_serving, PATIENCE + SERVICE, "a takes over", explain=fleet.picture)

    with c_wakes_without(fleet, peers=True, store=True):
        throughout(lambda: not fleet["c"].etcd_pid(), APART, "c starts no etcd")

    charter = recovered(fleet, time.monotonic(), 2)
    assert (charter["by"], charter["origin"]) == ("a", "a snapshot")
    check_loss(fleet, charter, cluster)


def test_a_founder_that_wakes_just_before_its_successor_founds_is_obeyed_row43(parted: Callable[..., Parted]) -> None:
    fleet = parted(EAGER)
    successor = fleet["a"]
    make_fragile(fleet, successor, only=MILESTONES["the charter"], end=signal.SIGSTOP)
    cluster = halt_c_before(fleet, "the charter")
    arm(successor)
    eventually(lambda: met(successor), PATIENCE + SERVICE, "a is about to found", explain=fleet.picture)

    with c_wakes_without(fleet, peers=True, store=True):
        eventually(lambda: fleet.founded()[1:], SERVICE, "the charter of c arrives", explain=fleet.picture)
        successor.resume_agent()
        others_wait(fleet, PATIENCE + APART)

    c_has_carried_on(fleet, time.monotonic(), cluster)


@at_each(["the stamp of the swap", "the start of etcd"])
def test_a_founder_that_has_its_charter_is_awaited_beyond_the_patience_row43(
    parted: Callable[..., Parted], step: str
) -> None:
    fleet = parted(EAGER)
    cluster = halt_c_before(fleet, step)
    others_wait(fleet, PATIENCE + APART)

    with c_wakes_without(fleet, peers=True, store=True):
        others_wait(fleet, APART)

    c_has_carried_on(fleet, time.monotonic(), cluster)
