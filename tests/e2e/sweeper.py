"""Ends what the tests have left running, however they ended: a fleet that lives on starves those of the next run.

    python -m tests.e2e.sweeper DIRECTORY

It waits for the end of its input, which comes with that of whoever started it, by SIGKILL, too. Then it kills every
process that names the directory and is younger than itself: pytest and its shell may name it as well.
"""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from pathlib import Path

from tests.e2e.processes import naming, send, started_at


def sweeper(directory: Path) -> subprocess.Popen[bytes]:
    """One for this directory, out of the reach of Ctrl-C; as a context it sweeps at the end."""
    argv = [sys.executable, "-m", "tests.e2e.sweeper", str(directory)]
    return subprocess.Popen(argv, stdin=subprocess.PIPE, cwd=Path(__file__).parents[2], start_new_session=True)


def main(directory: Path) -> None:
    sys.stdin.read()
    born = started_at(os.getpid())
    while left := [pid for pid in naming(directory) if started_at(pid) >= born]:  # an agent may just have started etcd
        for pid in left:
            send(pid, signal.SIGKILL)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
