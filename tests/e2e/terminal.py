"""A command on a terminal of 80 columns, as a person sees it."""

from __future__ import annotations

import os
import select
import signal
import subprocess
import sys
import termios
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pyte

from tests.e2e.patience import eventually

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from tests.e2e.harness import Node

COLUMNS, LINES = 80, 24


@contextmanager
def watching(node: Node, *words: str) -> Iterator[Callable[[], str]]:
    """Run `eco` on this node; gives what is on the screen. In the end Ctrl-C has to end it, and show the cursor."""
    ours, its = os.openpty()
    termios.tcsetwinsize(its, (LINES, COLUMNS))
    screen = pyte.Screen(COLUMNS, LINES)
    stream = pyte.ByteStream(screen)

    def shown() -> str:
        while select.select([ours], [], [], 0)[0]:
            stream.feed(os.read(ours, 1 << 16))
        return "\n".join(screen.display)

    argv = [sys.executable, "-m", "eco.cli", *words, "--config", str(node.config)]
    # A test that runs in the background would hand down that Ctrl-C is ignored.
    argv = ["env", "--default-signal=INT", "TERM=xterm", *argv]
    with subprocess.Popen(argv, stdin=its, stdout=its, stderr=its, env=dict(node.env)) as command:
        try:
            yield shown
            command.send_signal(signal.SIGINT)
            eventually(lambda: shown() and command.poll() is not None, 10, "it ends", explain=shown)
            last = shown()
            assert (command.returncode, screen.cursor.hidden) == (0, False), last
        finally:
            command.kill()
            os.close(its)
            os.close(ours)
