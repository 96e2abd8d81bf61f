"""What an act takes for granted of the look it was decided on; gone since, it is `Unavailable`."""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeVar

from eco.core.sight import Known
from eco.core.view import view_of
from eco.errors import Unavailable

if TYPE_CHECKING:
    from eco.core.model import Charter, Disk, Observation
    from eco.core.sight import Sight

T = TypeVar("T")


def known(sight: Sight[T], what: str) -> T:
    """The fact. Raises `Unavailable`, naming it, when it is not known."""
    if not isinstance(sight, Known):
        raise Unavailable(f"the {what} cannot be seen any more: {sight.because}")
    return sight.value


def disk(o: Observation) -> Disk:
    """My data directory, as the decision saw it. Raises `Unavailable`."""
    return view_of(o).disk or known(o.disk, "data directory")


def charter(o: Observation, number: int) -> Charter | None:
    """The charter of a number; None when there is none, or the registry cannot be read."""
    charters = o.registry.value.charters if isinstance(o.registry, Known) else ()
    return next((charter for charter in charters if charter.number == number), None)
