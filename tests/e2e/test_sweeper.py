"""What the tests leave behind when they are killed: nothing."""

from __future__ import annotations

import subprocess
import sys
from typing import TYPE_CHECKING

from tests.e2e.patience import eventually
from tests.e2e.processes import etcd_of, naming

if TYPE_CHECKING:
    from pathlib import Path

RUN = """
import sys
from pathlib import Path
from tests.e2e.harness import Fleet
from tests.e2e.sweeper import sweeper

directory = Path(sys.argv[1])
with sweeper(directory):
    fleet = Fleet(directory / "fleet", "a")
    fleet.start()
    fleet.healthy(30)
    print(fleet.nodes["a"].data, flush=True)
    sys.stdin.read()
"""


def test_no_fleet_outlives_a_run_that_is_killed(tmp_path: Path) -> None:
    argv = [sys.executable, "-c", RUN, str(tmp_path)]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as run:
        assert run.stdout is not None
        assert etcd_of(tmp_path / run.stdout.readline().strip()) is not None

        run.kill()

    eventually(lambda: not naming(tmp_path), 10, "agent and etcd have ended")
