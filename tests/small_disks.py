"""Real file systems that are soon full."""

from __future__ import annotations

import subprocess
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path


@contextmanager
def small_disk(directory: Path, size: str) -> Iterator[None]:
    """A file system of its own below the directory, with this size."""
    directory.mkdir(parents=True, exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", str(directory)], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", "-l", str(directory)], check=True)


@contextmanager
def mounted(share: Path, at: Path) -> Iterator[None]:
    """The share's files in the place of whatever that directory holds."""
    at.mkdir(parents=True, exist_ok=True)
    subprocess.run(["mount", "--bind", str(share), str(at)], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", "-l", str(at)], check=True)


def _may_mount() -> bool:
    """Root in a container may not, as a rule; the same right makes a namespace of mounts."""
    try:
        return subprocess.run(["unshare", "--mount", "true"], check=False, capture_output=True).returncode == 0
    except FileNotFoundError:
        return False


needs_mount = pytest.mark.skipif(not _may_mount(), reason="a small disk needs Linux, and the right to mount")
