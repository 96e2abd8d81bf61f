"""One cluster whose nodes keep its records in different stores: a directory that is not mounted on one of them, say.

A birth finds that out before anything starts (docs/decisions/0002-greetings.md). A plain etcd serves already when its
agent comes, and each agent could register the cluster in a store of its own. All would look well until a recovery, for
which nobody then has the others' word. So whoever sees that a peer belongs to another registry registers nothing, and
says so for as long as it is so. Nothing that serves is stopped for it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.core.seeding import listed

if TYPE_CHECKING:
    from eco.core.decision import Memory
    from eco.core.view import View

CACHED = 60.0
"""Seconds for which a directory that is mounted may look as it was before others wrote there (NFS: `acdirmax`)."""

BARE = "the store holds nothing of the registry that my stamp names: mount it, or mend eco.snapshot and eco.cluster"


def told(view: View) -> str:
    """Who keeps this cluster's records elsewhere, and what to do; "" while nobody is known to."""
    if not view.elsewhere:
        return ""
    where = "another store than this node" if view.my_registry else "a store that this node does not see"
    remedy = "give all nodes the same eco.snapshot and eco.cluster, mount it, and restart eco where that was missing"
    keep = "keeps" if len(view.elsewhere) == 1 else "keep"
    return f"{listed(list(view.elsewhere))} {keep} the records of this cluster in {where}: {remedy}"


def alarms(view: View, memory: Memory) -> tuple[str, ...]:
    """What a person should know of it. Where I see no registry at all, its first records may only be on their way."""
    since = memory.apart_since if memory.apart_since is not None else view.o.now
    said = told(view) if view.my_registry or view.o.now - since >= CACHED else ""
    return (said,) if said else ()
