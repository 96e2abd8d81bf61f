"""A volume that was late is mounted at last, over the directory in which etcd has been working since."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.e2e.patience import eventually
from tests.e2e.recovery import QUICK, destroy, lead, power_off, revive

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.e2e.harness import Fleet

pytestmark = pytest.mark.long


def test_old_data_that_is_mounted_over_a_member_does_not_pass_for_its(new_fleet: Callable[..., Fleet]) -> None:
    """The first generation has had more elections than the second: its log would outrank all others."""
    fleet = new_fleet(extra=QUICK)
    a, b, c = fleet.nodes.values()
    fleet.start()
    fleet.healthy(60)
    for node in (a, b) * 4:
        lead(fleet, node)
    first = fleet.ids()["c"]
    power_off([c])
    volume = c.data.rename(c.home / "volume")
    c.data.mkdir()
    revive([c])
    eventually(lambda: fleet.ids().get("c", first) != first, 90, "c is replaced")
    fleet.healthy(60)
    destroy([a, b])
    revive([a, b])
    eventually(lambda: len(fleet.founded()) == 2, 90, "generation 2")
    fleet.healthy(90)
    lead(fleet, a)
    a.etcd.put("second", "acknowledged")
    covered = fleet.ids()["c"]

    c.data.rename(c.home / "covered")
    volume.rename(c.data)

    eventually(lambda: fleet.ids().get("c", covered) != covered, 90, "c is replaced", explain=fleet.picture)
    fleet.healthy(90)
    destroy([a, b])
    revive([a, b])
    eventually(lambda: len(fleet.founded()) == 3, 90, "generation 3", explain=fleet.picture)
    fleet.healthy(90)
    assert len(a.etcd.everything("second")) == 1
