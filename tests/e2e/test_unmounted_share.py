"""The share of a directory store is unmounted, and leaves an empty directory that takes writes."""

from __future__ import annotations

import signal
from contextlib import ExitStack
from typing import TYPE_CHECKING

import pytest

from tests.e2e.patience import eventually, throughout
from tests.e2e.processes import is_stopped
from tests.e2e.recovery import (
    QUICK,
    append_alone,
    arm,
    check_no_loss,
    destroy,
    make_fragile,
    newest,
    power_off,
    recovered,
)
from tests.small_disks import mounted, needs_mount, small_disk

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from tests.e2e.harness import Fleet

pytestmark = [pytest.mark.long, needs_mount]

READY = r"os\.rename .*restored\.json$"
"""The last effect of a recovery before its charter is written."""
AWAY = 8.0
"""Seconds for which nothing may happen: longer than a listing of the snapshots stands."""


@pytest.fixture
def share(tmp_path: Path) -> Iterator[Path]:
    with small_disk(tmp_path / "share", "64m"):
        yield tmp_path / "share"


@pytest.fixture
def mounts() -> Iterator[ExitStack]:
    """Asked for before the fleets, it ends after them: they are judged by their store."""
    with ExitStack() as stack:
        yield stack


def test_a_recovery_awaits_a_share_that_is_unmounted_and_loses_nothing(
    share: Path, mounts: ExitStack, new_fleet: Callable[..., Fleet]
) -> None:
    fleet = new_fleet(extra=QUICK)
    a, b, survivor = fleet.nodes.values()
    mounts.enter_context(mounted(share, fleet.store))
    make_fragile(fleet, survivor, only=READY, end=signal.SIGSTOP)
    _, cluster = newest(fleet.born())
    append_alone(fleet, survivor)
    power_off(fleet.nodes.values())
    since = destroy([a, b])
    arm(survivor)
    fleet.start()
    eventually(lambda: survivor.pid and is_stopped(survivor.pid), 60, "c is about to found", explain=fleet.picture)

    mounts.close()
    survivor.resume_agent()
    for node in (a, b):
        node.explains("has vanished: mount it again", 20)
    survivor.explains("awaiting the registry", 20)
    throughout(lambda: not any(node.etcd_pid() for node in fleet.nodes.values()), AWAY, "no etcd is started")
    assert not [file for file in fleet.store.rglob("*") if file.is_file()]

    mounts.enter_context(mounted(share, fleet.store))
    charter = recovered(fleet, since, 2, within=120)
    assert (charter["by"], charter["origin"]) == ("c", "a survivor's disk")
    check_no_loss(fleet, charter, cluster)
