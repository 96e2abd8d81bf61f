"""The prospect for people: what is there, what would follow, what is in the way."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.table import Table
from rich.text import Text

from eco.cli.console import put
from eco.cli.table import SILENT
from eco.cli.text import printable
from eco.core.quorum import majority
from eco.core.seeding import listed
from eco.core.view import Evidence, former_member

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from rich.console import Console

    from eco.core.model import Order
    from eco.orders.prospect import Node, Prospect, VoterLine
    from eco.orders.takeover import Takeover

INDENT = 2


def show(seen: Prospect, out: Console) -> None:
    """Print all of it."""
    put(out, Text(printable(headline(seen)), style="bold"))
    out.print()
    out.print(_nodes(seen.nodes))
    for rank, voters in enumerate(seen.voter_sets, start=1):
        put(out, Text(_set_title(rank, len(seen.voter_sets)), style="bold"))
        for voter in voters:
            put(out, _voter(voter, seen), INDENT)
    out.print()
    for line in conclusions(seen):
        put(out, Text(printable(line)))


def headline(seen: Prospect) -> str:
    """Which cluster, and how it is."""
    if seen.serving:
        how = f"it serves, through {', '.join(seen.serving)}"
        if any(len(seen.serving) < majority(len(voters)) for voters in seen.voter_sets):
            how += ", or did some seconds ago: most agents do not say so"
    elif not seen.number:
        how = "the store is not known"
    else:
        how = "no quorum is seen to serve" if seen.generation else "the store tells of no generation"
    return f"cluster {seen.cluster} · generation {seen.generation or '?'} · {how}"


def conclusions(seen: Prospect) -> Iterator[str]:
    """What follows, a sentence a line."""
    if seen.blind:
        yield f"Nothing can be concluded: {seen.blind}."
        return
    if seen.serving:
        return
    if seen.generation:
        yield _sentence(seen.breach or "quorum may come back by itself: no voter set is proven broken")
    for name in seen.replaced:
        kept = "it is kept, and counts as any survivor's does"
        yield f"{name} holds the data of another member than the records name: {kept}."
    unknown = {v.name for voters in seen.voter_sets for v in voters if v.evidence == Evidence.UNKNOWN.value}
    if seen.source and seen.obstacle and unknown:
        yield f"What follows leaves out {listed(_called(unknown, seen.replaced))}, of whose data nothing is known."
    if seen.source:
        yield f"Generation {seen.number} would begin from {seen.source}."
    if seen.loss:
        yield _sentence(seen.loss)
    for order in seen.orders:
        names = _names(order, seen.replaced)
        unwritten = f"The order would be: {_said(order, names)}. {_vouched(order, names)}"
        yield f"{described(order, seen.replaced)}." if order.seq else unwritten
    yield from _outlook(seen)


def _outlook(seen: Prospect) -> Iterator[str]:
    """Whether it goes on by itself, and what else would help."""
    mute = not any(node.situation for node in seen.nodes)
    if seen.obstacle:
        yield f"In the way: {seen.obstacle}."
    elif seen.breach or not seen.generation:
        once = "are started" if mute else "have waited for as long as they say"
        yield f"Nothing is in the way: the agents go on by themselves, once they {once}."
    if mute and seen.obstacle:
        yield "No agent answers. Start those that can be: they tell what their disks hold, and may need nobody's word."
    for remedy in seen.remedies:
        yield f"  {remedy}"


def described(order: Order, replaced: tuple[str, ...]) -> str:
    """An order that is written, in words."""
    said = _said(order, _names(order, replaced))
    return f"Order {order.seq} for number {order.number}, by {order.by or '?'}: {said}"


def taken_over(takeover: Takeover) -> str:
    """What a person takes upon himself, who has one group take another's store."""
    return (
        f"Records and backups would pass from {takeover.former} to {takeover.heir}, whose agents go on from them."
        f" You vouch that {takeover.former} has ended: what is left of it is not healed or recovered any more."
        " Orders that stand end with that."
    )


def caution(seen: Prospect, order: Order) -> str:
    """What would end an order for a snapshot before anybody acts on it, where no agent runs; "" when nothing would.

    Agents that are started start their etcd first: what a person wants to leave behind may serve before they look.
    """
    if not (order.snapshot and seen.generation) or any(node.situation for node in seen.nodes):
        return ""
    ends = "a quorum that serves the old data again ends this order"
    if not seen.breach:
        soon = "and the agents may bring it about as soon as they run"
        held = f"keep a majority of the voters stopped until generation {order.number} serves, and name each by --lost"
        return f"{ends}, {soon}: {held} (docs/recovery.md, Back to an earlier snapshot)"
    names = _names(order, seen.replaced)
    return f"{ends}: keep {listed(names)} stopped until generation {order.number} serves" if names else ""


def _said(order: Order, names: list[str]) -> str:
    counts = "is no founder" if order.number == 1 else "counts as lost"
    words = [f"{name} {counts} unless it reports" for name in names]
    words += [f"begin from {order.snapshot}"] if order.snapshot else []
    words += ["data loss is accepted"] if order.accept_data_loss else []
    return ", ".join(words) or "recover from what is left"


def _names(order: Order, replaced: tuple[str, ...]) -> list[str]:
    """Each once, however many data sets it ever had."""
    return _called({name for name, _ in order.lost}, replaced)


def _called(names: Iterable[str], replaced: tuple[str, ...]) -> list[str]:
    return [former_member(name) if name in replaced else name for name in sorted(names)]


def _vouched(order: Order, lost: list[str]) -> str:
    """What a person takes upon himself by the order that is not written yet."""
    if not lost:
        return ""
    names = listed(lost)
    if order.number == 1:
        return f"You vouch that {names} holds no data of this cluster."
    return (
        f"You vouch that no disk of {names} ever comes back. If they live where nobody sees them and clients reach"
        " them, two clusters will accept writes."
    )


def _sentence(clause: str) -> str:
    return f"{clause[:1].upper()}{clause[1:]}."


def _set_title(rank: int, count: int) -> str:
    return "Voters" if count == 1 else f"Voters, set {rank} of the {count} that may be in force"


def _voter(voter: VoterLine, seen: Prospect) -> Text:
    """Without what the table of the nodes says already."""
    style = "red" if voter.lost else "yellow" if voter.why else "green"
    is_said = any((node.name, node.because) == (voter.name, voter.why) for node in seen.nodes)
    why = f": {voter.why}" if voter.why and not is_said else ""
    (name,) = _called([voter.name], seen.replaced)
    return Text(printable(f"{name}  {voter.evidence}{why}"), style=style)


def _nodes(nodes: tuple[Node, ...]) -> Table:
    table = Table(box=None, pad_edge=False, padding=(0, 2, 0, 0))
    table.add_column("NODE", overflow="fold")
    table.add_column("SITUATION", no_wrap=True)
    table.add_column("DATA", no_wrap=True)
    table.add_column("GEN", justify="right", no_wrap=True)
    table.add_column("LAST ENTRY", justify="right", no_wrap=True)
    table.add_column("SAYS", overflow="fold")
    for node in nodes:
        table.add_row(*(Text(printable(cell)) for cell in _cells(node)))
    return table


def _cells(node: Node) -> tuple[str, ...]:
    entry = f"{node.last_term}/{node.last_index}" if node.last_index else "–"
    data = f"frozen for {node.frozen}" if node.frozen else node.holding
    return (node.name, node.situation or SILENT, data or "–", str(node.generation or "–"), entry, node.because)
