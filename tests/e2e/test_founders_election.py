"""The founder of a generation does not wait for an election time-out."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.e2e.harness import Fleet
from tests.e2e.patience import eventually
from tests.e2e.recovery import destroy, snapshots

if TYPE_CHECKING:
    from collections.abc import Callable


class Secure(Fleet):
    secure = True


@pytest.mark.parametrize("kind", [Fleet, Secure])
def test_a_founder_is_told_to_stand_at_once(new_fleet: Callable[..., Fleet], kind: type[Fleet]) -> None:
    """By itself an only voter may stand after one heartbeat (`adjustTicks` in server/etcdserver/server.go)."""
    fleet = new_fleet("a", kind=kind)
    fleet.start()
    fleet.healthy(30)
    eventually(lambda: snapshots(fleet), 30, "the first snapshot")

    destroy(fleet.nodes.values())
    fleet["a"].extra = {"etcd": {"heartbeat-interval": "10s", "election-timeout": "50s"}}
    fleet.configure(fleet["a"])
    fleet.start()

    fleet.healthy(60)
    assert "received MsgTimeoutNow" in (fleet["a"].data / "eco" / "etcd.log").read_text()
