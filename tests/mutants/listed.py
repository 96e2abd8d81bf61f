"""Every mutant."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.mutants.core import CORE
from tests.mutants.found import FOUND
from tests.mutants.judged import JUDGED
from tests.mutants.protocol import PROTOCOL
from tests.mutants.settings import SETTINGS
from tests.mutants.traces import TRACES
from tests.mutants.upkeep import UPKEEP

if TYPE_CHECKING:
    from tests.mutants.mutant import Mutant

MUTANTS: tuple[Mutant, ...] = (*TRACES, *FOUND, *JUDGED, *PROTOCOL, *CORE, *SETTINGS, *UPKEEP)
