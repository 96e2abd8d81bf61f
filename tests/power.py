"""A true power cut: a small ext4 of which only that is left which had reached its device."""

from __future__ import annotations

import os
import shutil
import subprocess
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

PATH = f"{os.defpath}:/usr/sbin:/sbin"


@contextmanager
def mounted(point: Path) -> Iterator[Callable[[], None]]:
    """Have a fresh disk at `point`; gives what cuts its power and mounts it again. Skips where that cannot be had."""
    image, left = point.with_suffix(".image"), point.with_suffix(".left")
    point.mkdir()
    with image.open("wb") as file:
        file.truncate(8 << 20)
    if not (_ran("mkfs.ext4", "-q", image) and _ran("mount", "-o", "loop", image, point)):
        pytest.skip("a power cut needs Linux, mkfs.ext4, and the right to mount a loop device")

    def cut() -> None:
        shutil.copyfile(image, left)
        assert _ran("umount", point)
        left.replace(image)
        assert _ran("mount", "-o", "loop", image, point)

    try:
        yield cut
    finally:
        _ran("umount", point)


def _ran(name: str, *words: str | Path) -> bool:
    program = shutil.which(name, path=PATH)
    return program is not None and subprocess.run([program, *words], check=False, capture_output=True).returncode == 0
