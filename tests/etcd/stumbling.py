"""A machine on which a call of the system fails now and then."""

from __future__ import annotations

import errno
import io
import os
import resource
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path


@contextmanager
def stumbling(
    number: int,
    below: Path,
    calls: tuple[str, ...] = ("stat", "listdir", "scandir"),
    code: int = errno.ENOMEM,
    times: int = 1,
) -> Iterator[list[str]]:
    """Of these calls of `os` about what is `below` a path, the one of this number (from 0) fails, or `times` in a row.

    `open` is that of `io`, by which a `Path` is read. Gives those that were made.
    """
    made: list[str] = []

    def call(real: Callable[..., object], path: object, *more: object, **how: object) -> object:
        if str(path).startswith(str(below)):
            made.append(real.__name__)
            if number < len(made) <= number + times:
                raise OSError(code, os.strerror(code))
        return real(path, *more, **how)

    with pytest.MonkeyPatch.context() as machine:
        for name in calls:
            module = io if name == "open" else os
            machine.setattr(module, name, partial(call, getattr(module, name)))
        yield made


@contextmanager
def without_descriptors() -> Iterator[None]:
    """This process can open nothing more."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (0, hard))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
