"""The command line: everything that people and supervisors ask of `eco`.

`run` is the agent's own start and takes the short way (`argv`): neither the parser nor the
tables are imported for it. All other commands live in `app`, one module for each topic; they
read and ask, and leave the deciding to the agent.
"""

from __future__ import annotations

import errno
import io
import os
import signal
import sys
from contextlib import suppress
from pathlib import Path

from eco.cli.argv import normalise, plain_run
from eco.cli.exits import Exit

__all__ = ["main"]

INTERRUPTED = 130
"""The exit code of a command that Ctrl-C has ended, as shells have it."""
_NO_ROOM = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)


def main() -> int:
    """Do what `sys.argv` asks; returns the exit code (or leaves through `SystemExit`)."""
    arguments = normalise(sys.argv[1:])
    wanted = plain_run(arguments, os.environ)
    if wanted is not None and (Path(wanted.config).is_absolute() or not _is_nowhere()):  # else it is told below
        if os.getpid() == 1:
            from eco.cli.init import step_aside  # noqa: PLC0415  # only containers need it

            step_aside()
        told: list[int] = []  # who is stopped while it starts still has to stop the etcd that it finds
        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, lambda number, _: told.append(number))
        from eco.cli.running import run  # noqa: PLC0415  # the short way pays for nothing else

        return run(wanted, told)
    if arguments[:1] == ("snapshot",):
        _unwind_on(signal.SIGTERM, signal.SIGHUP)
    if isinstance(sys.stdout, io.TextIOWrapper) and sys.stdout.encoding != "utf-8":
        sys.stdout.reconfigure(errors="backslashreplace")  # as stderr does: no dash is worth a report
    try:
        from eco.cli.app import parser  # noqa: PLC0415  # 100 ms of parser that `run` must not pay

        parser()(list(arguments), prog_name="eco")
    except KeyboardInterrupt:  # before the parser is there to handle it
        return INTERRUPTED
    except OSError as fault:  # any path that a person names may be closed to that person
        if not (said := _sentence(fault)):
            raise
        sys.stderr.write(f"eco: {said}\n")
        if fault.errno in _NO_ROOM:
            with suppress(OSError):  # or Python tries what is left of the output again, and ends with 120
                sys.stdout.close()
        return Exit.FAILED
    return 0


def _sentence(fault: OSError) -> str:
    """What a person can do something about; "" for what looks like a fault of ours."""
    if fault.filename is not None:
        return f"{str(fault.filename)!r} cannot be used by user {os.geteuid()}: {fault.strerror}"
    if fault.errno in _NO_ROOM:
        return f"not all could be written: {fault.strerror}"
    return "the working directory was deleted: `cd` to one that exists" if _is_nowhere() else ""


def _is_nowhere() -> bool:
    """Whether the working directory was deleted, so that no relative path has a meaning."""
    try:
        Path.cwd()
    except FileNotFoundError:
        return True
    return False


def _unwind_on(*numbers: signal.Signals) -> None:
    """End as by Ctrl-C, through every `finally`: a snapshot that is read lies on the disk, decrypted. What is ignored
    stays so (`nohup`)."""
    import asyncio  # noqa: PLC0415  # other commands may do without

    def unwind(number: int, _frame: object) -> None:
        try:  # this may have interrupted a finalizer, which would swallow the exit
            asyncio.get_running_loop().call_soon_threadsafe(sys.exit, 128 + number)
        except RuntimeError:
            sys.exit(128 + number)

    for number in numbers:
        if signal.getsignal(number) is signal.SIG_DFL:
            signal.signal(number, unwind)
