"""Small files of text that people write. They are read whole, and only when they are what they should be."""

from __future__ import annotations

import os
import stat
from pathlib import Path

from eco.errors import ConfigError, Problem

LARGEST = 1 << 20
"""Bytes that a configuration may have."""


def text(path: Path, largest: int = LARGEST) -> str:
    """A file's text. Raises `ConfigError` unless it is a readable, regular, small file of UTF-8."""
    try:
        # Without O_NONBLOCK, opening a pipe that nobody writes to would hang.
        descriptor = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
        try:
            if not stat.S_ISREG(os.fstat(descriptor).st_mode):
                raise bad(path, "is a directory or a device; name a file")
            raw = _read(descriptor, largest + 1)
        finally:
            os.close(descriptor)
    except OSError as fault:
        cure = "; give it to the user that eco runs as (chown)" if isinstance(fault, PermissionError) else ""
        raise bad(path, f"cannot be read: {fault.strerror or fault}{cure}") from fault
    except ValueError as fault:
        raise bad(Path(ascii(str(path))), "is no path that can exist") from fault
    if len(raw) > largest:
        raise bad(path, f"has more than {largest} bytes: nothing that belongs here is so long")
    try:
        return raw.decode("utf-8-sig")
    except UnicodeDecodeError as fault:
        line = raw.count(b"\n", 0, fault.start) + 1
        raise bad(path, f"is not UTF-8 in line {line}; save it as UTF-8") from fault


def _read(descriptor: int, most: int) -> bytes:
    with os.fdopen(descriptor, "rb", closefd=False) as opened:
        return opened.read(most)


def bad(path: Path, hint: str) -> ConfigError:
    """The problem of one file."""
    return ConfigError((Problem(str(path), "", hint),))
