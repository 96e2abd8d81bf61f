"""A group takes the place of the one that a registry belongs to: after a disaster, or under a new name (decision 60).

The new group cannot ask the old one's provider, so only a person can say that it has ended. That is held against the
sign of life first: who takes the store of a cluster that serves leaves it without healing and recovery.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from msgspec import Struct

from eco.core.seeding import listed
from eco.core.view import View
from eco.errors import Refused
from eco.orders.prospect import blindness

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.core.model import Observation, Report
    from eco.registry import Registry

GLANCE = 2.0
"""Seconds between two looks at the sign of life: far less than between two beats, so that each writer is seen."""


class Takeover(Struct, frozen=True):
    """From which group to which, each as its provider calls it."""

    former: str
    heir: str


def wished(o: Observation) -> Takeover:
    """What is asked for, on these facts. Raises `Refused` with what speaks against it."""
    view = View(o)
    if view.registry is None or view.group is None or view.disk is None:
        raise Refused(f"nothing can be taken over: {blindness(o)}")
    former, heir = view.registry.owner, view.group.identity
    if not heir:
        why = view.group.partial or "a written list has a name only by asg.identity"
        raise Refused(f"nothing can be taken over: the provider does not say which group this is: {why}")
    if not view.foreign:
        raise Refused(f"there is nothing to take over: the registry belongs to {'this group' if former else 'nobody'}")
    if others := sorted(r.name for r in view.reports.values() if _holds_another(view, r)):
        way_out = "correct eco.snapshot and eco.cluster; or, to give that data up, move it away first"
        raise Refused(f"the data of {listed(others)} is of another cluster than this store's: {way_out}")
    if blind := sorted(r.name for r in view.reports.values() if not r.incarnation):
        why = f"{blind[0]}: {view.reports[blind[0]].because}"
        way_out = "mend that; or, if you know that it is not another cluster's, stop eco there"
        raise Refused(f"{listed(blind)} cannot tell whose data it holds ({why}): {way_out}")
    return Takeover(former, heir)


def _holds_another(view: View, report: Report) -> bool:
    """Data of a plain etcd has no stamp to tell it by, only its cluster id."""
    chartered = {charter.cluster_id for charter in view.registry.charters} if view.registry else set()
    plain = not report.registry_id and report.cluster_id not in {"", *chartered}
    return report.holding.is_something and (plain or view.is_alien(report))


async def carry_out(
    takeover: Takeover, registry: Registry, watch: float, by: str, progress: Callable[[float], None]
) -> None:
    """Watch the sign of life for `watch` seconds, telling the fraction done, and write the deed.

    The heir's own beats are no veto: its cluster may serve, and only have another name. Raises `Refused` at any other,
    and what a look raises: while the store is away nobody can beat.
    """
    last, glances = (await registry.look()).alive, max(1, round(watch / GLANCE))
    for done in range(1, glances + 1):
        await asyncio.sleep(GLANCE)
        beat = (await registry.look()).alive
        if beat != last and (beat.counter, beat.group) != (last.counter + 1, takeover.heir):
            who = "somebody" if beat.group == takeover.heir else f"{beat.by or '?'} of {beat.group or takeover.former}"
            way_out = "stop that cluster first, or give this group a store or an eco.cluster of its own"
            raise Refused(f"nothing was taken over: {who} has just given a sign of life in the store: {way_out}")
        last = beat
        progress(done / glances)
    await registry.take_over(takeover.former, takeover.heir, by)
