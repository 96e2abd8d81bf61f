"""`etcd.data-dir` is pointed at a copy, and the agent alone is started anew: its etcd runs on, where it was."""

from __future__ import annotations

import shutil
from typing import TYPE_CHECKING

import pytest

from tests.e2e.recovery import QUICK, destroy, revive, unclaimed

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from tests.e2e.harness import Fleet, Node

pytestmark = pytest.mark.long


def restart_on(fleet: Fleet, node: Node, directory: Path) -> None:
    node.kill_agent(stay_down=True)
    node.extra = {**node.extra, "etcd": {**QUICK["etcd"], "data-dir": str(directory)}}
    fleet.configure(node)
    node.revive()


def test_nothing_is_founded_from_a_copy_while_the_etcd_of_its_original_runs(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("ab", extra=QUICK)
    a, b = fleet["a"], fleet["b"]
    fleet.start()
    fleet.healthy(30)
    fleet.expect_panics("address already in use")
    paused = b.pause_etcd()  # else the copy may be damaged, which holds a recovery up by itself
    copy = shutil.copytree(b.data, b.home / "copy")
    b.resume_etcd(paused)
    b.serves(30)
    b.etcd.put("late", "x")

    destroy([a])
    restart_on(fleet, b, copy)
    revive([a])

    b.explains("something answers on an etcd port of b, whose agent runs none", 60)
    unclaimed(fleet, 5)

    restart_on(fleet, b, b.data)
    fleet.healthy(90)
    assert a.etcd.get("late") is not None
