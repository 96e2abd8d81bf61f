"""What follows from the facts: everything situations, steps and the vetting derive from a look.

Derived once per tick and never stored. Each property is three-valued where its facts are: it
names what is unknown and never takes it for absence.

A `View` is read in layers, a module and a class each, and none knows anything of those behind it:

    facts → instances → serving → generations → members → rosters → logs → evidence
"""

from __future__ import annotations

from functools import lru_cache
from typing import TYPE_CHECKING

from eco.core.view.evidence import FORCED, LOANS, LOST, Evidence, View, former_member
from eco.core.view.instances import authority
from eco.core.view.serving import DEFAULT_QUOTA, GROWTH, QUOTA

if TYPE_CHECKING:
    from eco.core.model import Observation

__all__ = [
    "DEFAULT_QUOTA",
    "FORCED",
    "GROWTH",
    "LOANS",
    "LOST",
    "QUOTA",
    "Evidence",
    "View",
    "authority",
    "former_member",
    "view_of",
]


@lru_cache(maxsize=16)
def view_of(o: Observation) -> View:
    """The view of a look: all who ask of the same one share what was worked out."""
    return View(o)
