"""Records that an agent keeps for its next life. Each is a convenience: what cannot be kept, or read, is said, and
nothing depends on it."""

from __future__ import annotations

import logging
from contextlib import suppress
from typing import TYPE_CHECKING, TypeVar

from eco.errors import Corrupt, Unavailable
from eco.etcd.durable import Durable
from eco.formats import dump, parse

if TYPE_CHECKING:
    from pathlib import Path

T = TypeVar("T")

log = logging.getLogger(__name__)


def recall(kind: type[T], path: Path, what: str) -> T | None:
    """The record in this file; None when there is none that can be read. `what` it tells is for the log."""
    with suppress(Unavailable):
        return read(kind, path, what)
    return None


def read(kind: type[T], path: Path, what: str) -> T | None:
    """As `recall`, but raises `Unavailable` where the disk does not give the file: it may at another try."""
    try:
        return parse(kind, path.read_bytes(), str(path))
    except FileNotFoundError:
        return None
    except (OSError, Corrupt) as trouble:
        log.warning("%s is not known: %s", what, trouble)
        if isinstance(trouble, OSError):
            raise Unavailable(str(trouble)) from trouble
        return None


def remember(path: Path, record: object, what: str) -> bool:
    """Whether the record has durably taken the place of the one before; a start does not wait for one that is there."""
    content = dump(record)
    with suppress(OSError):
        if path.read_bytes() == content:
            return True
    try:
        Durable().replace("remember", path, content)
    except Unavailable as trouble:
        log.warning("%s could not be remembered: %s", what, trouble)
        return False
    return True
