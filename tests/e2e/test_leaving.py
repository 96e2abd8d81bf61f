"""`eco leave` for real: a node that is asked to go is no member afterwards, or says why it stays."""

from __future__ import annotations

import subprocess
import sys
from typing import TYPE_CHECKING

from tests.e2e.patience import eventually
from tests.e2e.recovery import QUICK

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.e2e.harness import Fleet, Node

WAITS = 30


def leave(node: Node) -> subprocess.CompletedProcess[str]:
    """The command on this node's machine."""
    command = [sys.executable, "-P", "-m", "eco.cli", "leave", "--config", str(node.config)]
    return subprocess.run(command, capture_output=True, text=True, check=False, timeout=WAITS)


def test_a_voter_does_not_leave_until_the_store_is_back(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK)
    fleet.start()
    fleet.healthy(within=WAITS)
    a, c = fleet["a"], fleet["c"]
    fleet.lose_store()
    eventually(lambda: "registry" in c.status()["unknown"], WAITS, "it misses the store")

    asked = leave(c)

    assert asked.returncode == 0
    assert "no voter is removed while the store cannot be asked" in " ".join(asked.stdout.split())
    eventually(lambda: "the store cannot be asked" in c.status()["because"], WAITS, "it says what it awaits")
    assert [row["name"] for row in a.status()["members"]] == ["a", "b", "c"]
    assert c.status()["serving"]
    fleet.find_store()
    assert c.ended(WAITS) == 0
    eventually(lambda: [row["name"] for row in a.status()["members"]] == ["a", "b"], WAITS, "it is no member")
