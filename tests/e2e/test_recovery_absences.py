"""A founder that stands still for minutes, or is cut off, at one step of a recovery, for each of the steps (row 44).

The others have empty disks and a snapshot that holds less than its log: they wait for it, and nothing is lost.
"""

from __future__ import annotations

import signal
import time
from functools import partial
from typing import TYPE_CHECKING

import pytest

from tests.e2e.partitions import TTL, Parted, apart
from tests.e2e.patience import eventually, throughout
from tests.e2e.processes import is_stopped
from tests.e2e.recovery import (
    MILESTONES,
    QUICK,
    append_alone,
    arm,
    check_no_loss,
    destroy,
    make_fragile,
    met,
    others,
    power_off,
    recovered,
)

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.e2e.harness import Fleet
    from tests.e2e.netns import Network

pytestmark = [
    pytest.mark.slow,
    pytest.mark.timeout(600),
    pytest.mark.parametrize("step", MILESTONES, ids=lambda step: step.replace("'", "").replace(" ", "_")),
]

SETTINGS = {**QUICK, "unhealthy-member-ttl": f"{TTL:g}s"}
MINUTES = 160.0
"""More than the seconds for which the registry's sign of life is watched before a claim."""
APART = 20.0
"""Seconds: twice the fence, and more than the rest of the founder's work takes."""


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


def others_wait(fleet: Fleet, during: float) -> None:
    def wait() -> bool:
        founders = {charter["by"] for charter in fleet.founded()[1:]}
        return founders <= {"c"} and not any(node.etcd_pid() for node in others(fleet, fleet["c"]))

    throughout(wait, during, "a and b found nothing, and start no etcd")


def c_has_carried_on(fleet: Fleet, since: float, cluster: str) -> None:
    charter = recovered(fleet, since, 2)
    assert (charter["by"], charter["origin"]) == ("c", "a survivor's disk")
    check_no_loss(fleet, charter, cluster)


def test_a_founder_that_stands_still_for_minutes_finishes_row44(new_fleet: Callable[..., Fleet], step: str) -> None:
    fleet = new_fleet(extra=SETTINGS)
    cluster = halt_c_before(fleet, step)

    others_wait(fleet, MINUTES)
    fleet["c"].resume_agent()

    c_has_carried_on(fleet, time.monotonic(), cluster)


def test_a_founder_that_is_cut_off_finishes_row44(
    network: Network, new_fleet: Callable[..., Parted], step: str
) -> None:
    fleet = new_fleet(extra=SETTINGS, kind=partial(Parted, network=network))
    cluster = halt_c_before(fleet, step)

    fleet.cut(apart([fleet["c"]], others(fleet, fleet["c"])), "c is alone")
    fleet["c"].resume_agent()
    others_wait(fleet, APART)

    c_has_carried_on(fleet, fleet.heal(), cluster)
