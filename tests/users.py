"""Two users in one test: root, who is a person with sudo, and the one that agents run as."""

from __future__ import annotations

import os
import tempfile
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from collections.abc import Iterator

AGENT = 65534

needs_two_users = pytest.mark.skipif(os.geteuid() != 0, reason="being two users needs root")


@contextmanager
def as_agent(user: int = AGENT) -> Iterator[None]:
    """Be the agents' user meanwhile, in every thread. The group stays root's."""
    os.seteuid(user)
    try:
        yield
    finally:
        os.seteuid(0)


@contextmanager
def agents_directory() -> Iterator[Path]:
    """A directory of the agents' user: those of pytest are closed to others."""
    with tempfile.TemporaryDirectory() as name:
        os.chown(name, AGENT, AGENT)
        yield Path(name)
