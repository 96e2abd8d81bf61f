"""`eco run`: the agent itself. Imports nothing that its start does not need."""

from __future__ import annotations

import gc
import sys
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from eco.cli.exits import Exit
from eco.cli.text import complaint
from eco.config import load
from eco.errors import ConfigError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from eco.cli.argv import Run


def run(wanted: Run, told: Sequence[int] = ()) -> int:
    """Run this node's agent until it ends; its exit code, or 78 with every problem on stderr. `told` holds the signals
    that come before the agent hears them."""
    path = Path(wanted.config)
    try:
        config = load(path)
    except ConfigError as fault:
        sys.stderr.write(f"eco: {complaint(path, fault)}\n")
        return Exit.LATER if fault.may_pass else Exit.CONFIG
    if wanted.log_level:
        config = replace(config, log=replace(config.log, level=wanted.log_level))
    gc.disable()  # all of what is imported stays: to look for garbage in it is an eighth of an agent's start
    from eco.agent.running import run as run_agent  # noqa: PLC0415  # a wrong file must not wait for it

    gc.freeze()
    gc.enable()
    return run_agent(config, told)
