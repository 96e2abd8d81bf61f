"""A tool that runs for us alone and must not outlive us: etcd on a copy, etcdutl on a snapshot.

The etcd of the data directory is the opposite, and `eco.etcd.process` is about that.
"""

from __future__ import annotations

import asyncio
import os
import re
import signal
import sys
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING

from eco.errors import Unavailable
from eco.etcd import leash
from eco.etcd.durable import explained
from eco.etcd.exits import SHORTAGE, judge
from eco.etcd.flags import environment

if TYPE_CHECKING:
    from asyncio.subprocess import Process
    from collections.abc import AsyncIterator, Sequence
    from pathlib import Path

    from eco.core.model import Exit
    from eco.etcd.install import Variables

_REAPED = 10.0
_LAST_WORDS = 4 << 20
"""Bytes. Go says what it dies of first, and then the stack of every goroutine: 54 KB of an etcd that is idle."""
_SIGNALLED = 128
_ERROR = re.compile(r"^Error: (.*)", re.MULTILINE)


@asynccontextmanager
async def leashed(
    argv: Sequence[str], *, place: Path, log: Path, variables: Variables = (), bulk: str = ""
) -> AsyncIterator[Process]:
    """Run it in the directory `place`, its output alone in `log`; it is gone afterwards, and when we are.
    `variables` go beside the agent's. `bulk` is a pattern, below `place`, for a large file that it is to write without
    being in anybody's way.

    Raises `Unavailable` when it cannot be run.
    """
    ours = {"ETCDCTL_API": "3", "GOTRACEBACK": "single"}  # no panic ends in a signal
    with explained(log), log.open("wb") as out:
        process = await asyncio.create_subprocess_exec(
            *(sys.executable, "-I", "-S", leash.__file__, bulk, *argv),
            cwd=place,
            env=environment(os.environ) | dict(variables) | ours,
            stdin=asyncio.subprocess.PIPE,
            stdout=out,
            stderr=out,
            start_new_session=True,
        )
    try:
        yield process
    finally:
        await asyncio.shield(_gone(process))


def end(code: int, log: Path) -> tuple[Exit, str]:
    """How it ended by itself, and a clause about it. Raises `Unavailable` for what is no fault of its data:
    that it or its leash was killed, that it could not be run, or lacked what the machine has to give."""
    status = _SIGNALLED - code if code > _SIGNALLED else code
    exit_, words = judge(status, _last_words(log))
    if code == leash.NOT_RUN or status < 0 or SHORTAGE.search(words):
        raise Unavailable(words)
    return exit_, words


def failure(code: int, log: Path) -> str:
    """Why etcdutl has failed: it says that last, behind what it has logged. Raises `Unavailable` as `end` does."""
    _, words = end(code, log)
    errors: list[str] = _ERROR.findall(_last_words(log).decode(errors="replace"))
    return errors[-1] if errors else words


def _last_words(log: Path) -> bytes:
    with explained(log), log.open("rb") as file:
        file.seek(max(0, file.seek(0, os.SEEK_END) - _LAST_WORDS))
        return file.read()


async def _gone(process: Process) -> None:
    """Let go of the leash, and wait."""
    if process.stdin is not None:
        process.stdin.close()
    try:
        await asyncio.wait_for(process.wait(), _REAPED)
    except TimeoutError:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        await process.wait()
