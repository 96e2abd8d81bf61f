"""Whom an order gives up without naming them.

An order names only instances that are present on the provider's list. Who is no voter, and is not listed or being taken
away, is awaited until there is any order at all (`eco.core.claims`): a person has to be told before giving one.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.core import claims, outsiders, survivors
from eco.core.seeding import listed
from eco.core.sight import Known
from eco.core.view import View

if TYPE_CHECKING:
    from eco.core.decision import Memory
    from eco.core.model import Voter


def forgone(view: View, memory: Memory) -> str:
    """The clause that names who would be awaited but for the orders, and is named by none; "" where nobody is."""
    if view.registry is None or view.charter is None or not view.orders or survivors.complete(view, memory):
        return ""
    unordered = View(replace(view.o, registry=Known(replace(view.registry, orders=()))))
    names = sorted(_awaited(unordered, memory) - _awaited(view, memory) - view.named_lost)
    return f"the order also gives up {listed(names)}, whose disk may hold more than is here" if names else ""


def _awaited(view: View, memory: Memory) -> set[str]:
    """Those who are no voters, and for whom an order may end the wait."""
    source = survivors.best(view)
    generation = view.last_birth if source is None else min(source.generation, view.newest)
    learners = outsiders.last_learners(view, memory.cautions.last_learners)
    names = {*claims.removed_since(view, generation), *outsiders.left_out(view, learners)}
    if not any(order.accept_data_loss for order in view.orders):
        names |= {s.holder for s in claims.told_of_more(view, memory) if claims.awaited_for(view, [s])}
    return names | _leavers(view, learners)


def _leavers(view: View, learners: tuple[Voter, ...]) -> set[str]:
    """Who is being taken away, has shown no data, and was a learner; or anything, where the records may not tell."""
    leaving = outsiders.leavers(view)
    if view.records_lag or (view.registry is not None and view.registry.illegible):
        return leaving
    seen = view.inspected - outsiders.off_their_volumes(view, learners)
    return (leaving & {v.name for v in learners}) - seen
