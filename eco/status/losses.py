"""The losses of several recoveries in one sentence, for a person who reads only its beginning.

What is known to be missing comes first, and what merely could not be ruled out last. None is left out.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.core.model import Origin
from eco.core.reseeding import GIVEN_UP, IN_ORDER, risk
from eco.core.seeding import listed

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from eco.core.model import Charter, Loss


def recounted(charters: Iterable[Charter], newest: int) -> str:
    """What these foundings may have lost. The gravest, the earliest and that of the generation `newest` are told in
    full, unless they are mere doubts; so is one that names a log in which the writes may still be."""
    lossy = [(c.number, c.origin, c.loss) for c in charters if c.loss is not None]
    losses = {number: loss for number, _, loss in lossy}
    doubts = {number: loss for number, origin, loss in lossy if _is_mere_doubt(origin, loss)}
    grave = sorted(losses.keys() - doubts.keys(), key=lambda each: (_rank(losses[each]), each))
    full = {*grave[:1], min(losses), newest, *(each for each in grave if GIVEN_UP in losses[each].says)}
    clauses = [f"by generation {n}: {losses[n].says if n in full else _briefly(losses[n])}" for n in grave]
    said = "; ".join([*clauses, _together(doubts)] if doubts else clauses)
    return said if newest in losses else f"nothing now, but shortly before, {said}"


def _is_mere_doubt(origin: Origin, loss: Loss) -> bool:
    """Whether a log was kept to its end, nothing tells of a later entry, and its sentence has nothing to add."""
    bare = loss.says == risk(loss.revision, loss.index, unsure=loss.unsure)
    return origin is Origin.SURVIVOR and not loss.until and bare


def _rank(loss: Loss) -> int:
    """0 where entries are known to be missing, or everything is; 2 after what looks like a stop in order."""
    if loss.until or not loss.index:
        return 0
    return 2 if loss.says.startswith(IN_ORDER) else 1


def _briefly(loss: Loss) -> str:
    much = "" if loss.seconds is None else f", up to {loss.seconds:.0f} s of them"
    unless = f"{IN_ORDER}, else " if loss.says.startswith(IN_ORDER) else ""
    return f"{unless}writes after revision {loss.revision}{much}"


def _together(doubts: Mapping[int, Loss]) -> str:
    numbers = sorted(doubts)
    who = f"generation{'s' if len(numbers) > 1 else ''} {listed([*map(str, numbers)])}"
    sure = listed([str(max(0, doubts[each].revision - doubts[each].unsure)) for each in numbers])
    return f"by {who}, from a surviving log: only what the lost disks alone held, if anything (after revision {sure})"
