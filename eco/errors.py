"""Five errors, by what the caller does next.

`ConfigError` fix the file · `Unavailable` look again next tick · `Corrupt` never retry ·
`Refused` the vetting or a peer said no · `Bug` crash. SDK exceptions end at the adapter's edge.
"""

from __future__ import annotations

import errno
import os

from msgspec import Struct

PASSING = (errno.EIO, errno.ENOMEM, errno.EMFILE, errno.ENFILE, errno.ESTALE)
"""Errors of the system that may be gone at another try, and say nothing of the file that was asked for."""


class EcoError(Exception):
    """Anything this project raises on purpose; its text is a sentence for a human."""


class Problem(Struct, frozen=True):
    """One thing wrong in the configuration: where, what stands there, what to write instead."""

    path: str
    value: str
    hint: str

    def __str__(self) -> str:
        """`path: value — hint`, one line."""
        return f"{self.path}: {self.value} — {self.hint}" if self.value else f"{self.path}: {self.hint}"


class ConfigError(EcoError):
    """The configuration is wrong; every problem at once. The process exits with 78."""

    def __init__(self, problems: tuple[Problem, ...]) -> None:
        """Hold all `problems`, in file order."""
        super().__init__("\n".join(str(problem) for problem in problems))
        self.problems = problems

    @property
    def may_pass(self) -> bool:
        """Whether the machine has failed to give a file, which may be right: an agent then exits with 75."""
        return any(os.strerror(code) in problem.hint for problem in self.problems for code in PASSING)


class Unavailable(EcoError):
    """Not to be had at this moment; nothing is known about whether it happened. Look again."""


class Corrupt(EcoError):
    """Bytes that do not say what they should; reading them again will not help."""


class Refused(EcoError):
    """The other side understood and said no, or the vetting did."""


class RecordsOnly(Refused):
    """The store is of a kind that holds no snapshots: no person can have it take one."""


class Bug(EcoError):
    """A promise between our own parts was broken; crash and be seen."""
