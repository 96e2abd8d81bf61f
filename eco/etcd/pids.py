"""Which process a pid stands for, now.

A pid alone names nothing: it is given again. A pid with its start time names one process, and its
command line tells which data directory it works on. Read from /proc, or asked of `ps` where there is
none. Where either cannot be asked just now, that is `Unavailable`: a process is not gone for that.
"""

from __future__ import annotations

import os
import re
import subprocess
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from eco.errors import Unavailable
from eco.etcd.durable import unless_passing

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

_PROC = Path("/proc")
_HAS_PROC = (_PROC / "self" / "stat").exists()
_PEAKS = re.compile(rb"^Vm(?:HWM|Data):\s+(\d+) kB$", re.MULTILINE)


def start_time(pid: int) -> str | None:
    """An opaque text that differs between two processes with the same pid; None when there is none, or a zombie."""
    state, started = _from_proc(pid) if _HAS_PROC else _from_ps(pid)
    return None if state[:1] in {"", "Z", "X"} else started


def lives(pid: int, started: str) -> bool:
    """Whether a process that was this one lately still is; cheap enough to be asked many times a second."""
    if _HAS_PROC:
        with suppress(Unavailable):
            return start_time(pid) == started
    try:
        os.kill(pid, 0)
    except OSError:
        return False
    return True


def is_suspended(pid: int) -> bool:
    """Whether a signal has stopped it (SIGSTOP, SIGTSTP); False where /proc does not tell."""
    with suppress(Unavailable):
        return _from_proc(pid)[0] == "T"
    return False


def footprint(pid: int) -> int:
    """Bytes that grow with all that it reads or allocates, and never shrink: its peaks of resident and of private
    memory (proc(5), VmHWM and VmData; Go unmaps nothing). 0 where /proc does not tell."""
    with suppress(OSError):
        return sum(map(int, _PEAKS.findall((_PROC / str(pid) / "status").read_bytes()))) << 10
    return 0


def is_running(pid: int, started: str, data: Path) -> bool:
    """Whether this very process still runs and its command line names the directory."""
    return start_time(pid) == started and names(_command(pid), data)


def find(data: Path, lock: Path) -> int | None:
    """The process whose command line names the directory and that has `lock` open; None where /proc cannot tell."""
    for pid in _others():
        if names(_command(pid), data) and _has_open(_PROC / str(pid), lock):
            return pid
    return None


def find_started(words: Iterable[str]) -> int | None:
    """A process of my user with all of these words in its command line; None where /proc cannot tell."""
    wanted, me = set(words), os.geteuid()
    for pid in _others():
        if wanted.issubset(_command(pid).split("\0")) and start_time(pid) is not None:
            with suppress(OSError), unless_passing(_PROC):
                if (_PROC / str(pid)).stat().st_uid == me:
                    return pid
    return None


def _others() -> Iterator[int]:
    """Every process but this one; none where there is no /proc."""
    for name in os.listdir(_PROC) if _HAS_PROC else ():  # noqa: PTH208 — names are all that is wanted, and fast
        if name.isdigit() and int(name) != os.getpid():
            yield int(name)


def names(command: str, data: Path) -> bool:
    """Whether a command line, its words parted by NUL or blanks, names exactly this directory."""
    return re.search(rf"(?:^|[=\s\0]){re.escape(str(data))}/?(?:[\s\0]|$)", command) is not None


def _from_proc(pid: int) -> tuple[str, str]:
    """State and start time, fields 3 and 22 of proc(5)'s stat; the name before them may hold anything."""
    with suppress(OSError, IndexError), unless_passing(_PROC):
        fields = (_PROC / str(pid) / "stat").read_bytes().rpartition(b")")[2].split()
        return fields[0].decode(), fields[19].decode()
    return "", ""


def _from_ps(pid: int) -> tuple[str, str]:
    state, _, started = _ps(pid, "stat=,lstart=").strip().partition(" ")
    return state, started.strip()


def _command(pid: int) -> str:
    if not _HAS_PROC:
        return _ps(pid, "command=").strip()
    with suppress(OSError), unless_passing(_PROC):
        return os.fsdecode((_PROC / str(pid) / "cmdline").read_bytes())
    return ""


def _ps(pid: int, columns: str) -> str:
    ps = ["/bin/ps", "-ww", "-o", columns, "-p", str(pid)]
    try:
        return subprocess.run(ps, capture_output=True, text=True, errors="replace", timeout=5, check=False).stdout  # noqa: S603
    except (FileNotFoundError, PermissionError):
        return ""
    except (OSError, subprocess.TimeoutExpired) as fault:
        raise Unavailable(f"ps cannot be asked about process {pid}: {fault}") from fault


def _has_open(process: Path, file: Path) -> bool:
    with suppress(OSError), unless_passing(file):
        wanted = file.stat()
        for link in (process / "fd").iterdir():
            with suppress(OSError), unless_passing(link):
                if os.path.samestat(link.stat(), wanted):
                    return True
    return False
