"""`eco recover`: look, show, ask for confirmation, write one order, follow it."""

import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from typing import Annotated, Any, NoReturn

import typer

from eco.cli.calling import as_the_node
from eco.cli.checking import doubted
from eco.cli.console import Output, console, say, say_json, warn
from eco.cli.exits import Exit
from eco.cli.options import DEFAULT, ConfigOption, OutputOption, configuration
from eco.cli.recover import facts, ordering, picture
from eco.cli.recover.following import Follower
from eco.cli.snapshot.bars import bars
from eco.cli.snapshot.store import archive, finished
from eco.cli.survey import of
from eco.cli.text import printable
from eco.config import Config
from eco.core.model import Holding, Observation, Order
from eco.core.policy import Policy
from eco.core.seeding import listed
from eco.core.sight import Known
from eco.core.view import View
from eco.errors import Refused
from eco.formats import plain
from eco.orders import takeover, wishes
from eco.orders.prospect import Prospect, prospect
from eco.ports import Archive
from eco.registry import Registry
from eco.status.asked import RecoverRequest


def _named(snapshot: str | None) -> str | None:
    """Beside `--accept-data-loss`, a variable of the shell that is not set would allow an empty cluster."""
    if snapshot == "":
        raise typer.BadParameter("it is empty: `eco snapshot list` has the names")
    return snapshot


def _lost(named: list[str], more: list[str], *, births: bool) -> tuple[str, ...]:
    """Names without a flag of their own count as lost, where they can mean nothing else."""
    if more and (births or not named):
        raise typer.BadParameter(f"{printable(more[0])} needs a flag of its own: --lost or --birth-without")
    return (*named, *more)


def recover(  # noqa: PLR0913 -- each is an option
    more: Annotated[list[str] | None, typer.Argument(metavar="NODE", help="Further ones after --lost.")] = None,
    *,
    lost: Annotated[
        list[str] | None, typer.Option("--lost", metavar="NODE", help="Its disk will never come back. Repeatable.")
    ] = None,
    snapshot: Annotated[
        str | None,
        typer.Option(
            "--from", metavar="SNAPSHOT", help="Begin from this one, not from the best data.", callback=_named
        ),
    ] = None,
    accept_data_loss: Annotated[
        bool, typer.Option("--accept-data-loss", help="Give up what survives; or begin empty where nothing does.")
    ] = False,
    birth_without: Annotated[
        list[str] | None,
        typer.Option(
            "--birth-without", metavar="NODE", help="It holds no data: found the first generation without it."
        ),
    ] = None,
    withdraw: Annotated[bool, typer.Option("--withdraw", help="Take back the orders that stand.")] = False,
    take_over: Annotated[
        bool, typer.Option("--take-over", help="This group takes the place of the one that the store belongs to.")
    ] = False,
    yes: Annotated[bool, typer.Option("--yes", "-y", help="Give the order without asking for confirmation.")] = False,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Only show: never ask, never order.")] = False,
    no_follow: Annotated[bool, typer.Option("--no-follow", help="Do not watch until the cluster serves.")] = False,
    config: ConfigOption = DEFAULT,
    output: OutputOption = Output.TEXT,
) -> None:
    """Show what is left of a cluster without quorum, and give the word that its agents wait for.

    Agents recover alone from whatever they can prove. Where they wait for a node
    that nobody can vouch for, this is how a person vouches. Nothing is ordered
    before it is confirmed, and without any of the flags this only shows.

    An order ends as soon as a quorum serves: it takes no cluster back that works.

    [bold]Exit codes[/bold]
    0  shown; withdrawn; taken over; or ordered, and the new generation serves
    1  refused, or it failed: standard error says why
    3  shown only: the order was not confirmed

    [bold]Examples[/bold]
    eco recover
    eco recover --lost n2 n3
    eco recover --lost n2 --yes --output json
    eco recover --withdraw
    eco recover --take-over
    """
    wish = wishes.Wish(
        _lost(lost or [], more or [], births=bool(birth_without)),
        tuple(birth_without or ()),
        snapshot or "",
        accept_data_loss,
    )
    if take_over and (wish or withdraw):
        raise typer.BadParameter("it stands alone: take the store over, then look again", param_hint="--take-over")
    if take_over:
        _take_over(config, output, yes=yes, dry_run=dry_run)
    elif withdraw:
        _take_back(wish, config, output, dry_run=dry_run)
    else:
        _order(wish, config, output, yes=yes, dry_run=dry_run, no_follow=no_follow)


def _order(  # noqa: PLR0913 -- each is an option
    wish: wishes.Wish, config: ConfigOption, output: Output, *, yes: bool, dry_run: bool, no_follow: bool
) -> None:
    loaded = configuration(config)
    o = finished(look(loaded))
    seen, request, refusal = consider(o, wish, loaded.policy, yes=yes)
    if output is Output.TEXT:
        picture.show(seen, console())
    for caution in filter(None, _cautions(o, seen, request, config)):
        warn(f"eco: {printable(caution)}")
    if not (wish or yes) and not seen.blind:
        _end(seen, output, Exit.OK, "")
    if request is None or dry_run:
        _end(seen, output, Exit.FAILED if refusal else Exit.OK, refusal)
    if not yes and not _confirmed(f"Give this order for number {request.number}?", output):
        _end(seen, output, Exit.NOT_CONFIRMED, "nothing was ordered: it was not confirmed, and there was no --yes")
    # Read anew: what a provider or a store holds of one event loop is of no use in the next.
    if not yes and _basis(finished(look(configuration(config))), wish, loaded.policy) != _basis(o, wish, loaded.policy):
        _end(seen, output, Exit.FAILED, "nothing was ordered: things have changed since they were shown; look again")
    order, how = finished(_give(request, configuration(config)))
    if output is Output.JSON:
        say_json(_document(seen, order))
        return
    say(f"{picture.described(order, seen.replaced)}; {printable(how)}.")
    if not no_follow:
        _follow(configuration(config), max(order.number, seen.number), o)


def consider(
    o: Observation, wish: wishes.Wish, policy: Policy, *, yes: bool = False
) -> tuple[Prospect, RecoverRequest | None, str]:
    """What would follow from the wish, and the order it comes to; without an order, why there is none. `--yes` alone is
    an order, too."""
    try:
        request = wishes.request(o, wish)
    except Refused as refusal:
        return prospect(o, policy), None, str(refusal)
    return prospect(o, policy, ordering.as_order(request) if wish or yes else None), request, ""


def _cautions(o: Observation, seen: Prospect, request: RecoverRequest | None, config: ConfigOption) -> Iterator[str]:
    """What a person should know before confirming anything; "" for nothing."""
    view = View(o)
    is_blank = view.registry is not None and view.charter is None and not view.registry.has_served
    if not seen.blind and is_blank and (doubt := finished(_doubt(configuration(config)))):
        yield f"the store tells of no cluster, but may not be the right one: {doubt}"
    if parted := sorted({name for r in view.reports.values() if r.parted for name in (r.name, *r.parted)}):
        twice = "an order counts in this machine's alone, and whoever has the other may found a second cluster"
        yield f"{listed(parted)} do not all have the same copy of the store: {twice}; give all nodes one store first"
    if not seen.serving and (deaf := _deaf(view)):
        why = f"{deaf[0]}: {view.reports[deaf[0]].unanswered}"
        unseen = "it may serve others, whose certificates it takes, or hang: read the alarms of `eco status` first"
        yield f"etcd runs on {listed(deaf)}, and does not answer its own agent ({why}): {unseen}"
    if not seen.serving and (back := wishes.returned(view)):
        unseen = "an agent that cannot reach that data goes on without it, whatever is shown here"
        way_out = "`eco recover --withdraw` takes the order back"
        yield f"an order gives up the data of {listed(back)}, which is there after all: {unseen}; {way_out}"
    if request is not None:
        yield picture.caution(seen, ordering.as_order(request))


def _deaf(view: View) -> list[str]:
    """Whose agents are not answered by their etcd, where enough etcds run for a quorum. Without one, that is the way of
    an etcd that was started again."""
    running = {name for name, probe in view.o.probes.items() if probe == Known(True)}
    running |= {name for name, r in view.reports.items() if r.holding is Holding.RUNNING}
    if view.voter_sets and not wishes.majority_among(view, running):
        return []
    return sorted(name for name, r in view.reports.items() if r.situation and r.unanswered)


def _take_back(wish: wishes.Wish, config: ConfigOption, output: Output, *, dry_run: bool) -> None:
    """It gives nothing up, so nothing has to be confirmed."""
    if wish:
        raise typer.BadParameter("an order is either given or taken back", param_hint="--withdraw")
    number, seen = finished(_withdraw(configuration(config), dry_run=dry_run))
    if output is Output.JSON:
        say_json({"number": number, "orders": [plain(order) for order in seen.orders], "withdrawn": not dry_run})
        return
    for order in seen.orders:
        say(f"{picture.described(order, seen.replaced)}.")
    done = "would be" if dry_run else "is"
    say(f"That {done} withdrawn, and number {number} burnt: the agents go by what they can prove.")


def _take_over(config: ConfigOption, output: Output, *, yes: bool, dry_run: bool) -> None:
    loaded = configuration(config)
    o = finished(look(loaded))
    seen = prospect(o, loaded.policy)
    try:
        wished = takeover.wished(o)
    except Refused as refusal:
        _end(seen, output, Exit.FAILED, str(refusal))
    if output is Output.TEXT:
        picture.show(seen, console())
        say(printable(picture.taken_over(wished)))
    if dry_run:
        _end(seen, output, Exit.OK, "")
    if not yes and not _confirmed("Take the store over?", output):
        _end(seen, output, Exit.NOT_CONFIRMED, "nothing was taken over: it was not confirmed, and there was no --yes")
    warn(f"eco: watching the store for {loaded.policy.alive_watch:g} s, in which a cluster that serves shows there")
    finished(_succeed(wished, configuration(config)))
    if output is Output.JSON:
        say_json(_document(seen, None) | {"taken_over": plain(wished)})
    else:
        say(f"The store belongs to {printable(wished.heir)}. `eco recover` shows what its agents still wait for.")


def _basis(o: Observation, wish: wishes.Wish, policy: Policy) -> object:
    """What a person confirms: this order, in this outage, at this loss. The answer may come so late that the cluster
    has served and failed again, that a survivor is wiped, or that somebody else has ordered a snapshot."""
    seen, request, _ = consider(o, wish, policy)
    registry = View(o).registry
    return request, registry and registry.alive, seen.loss


def _confirmed(question: str, output: Output) -> bool:
    if output is Output.JSON or not sys.stdin.isatty():
        return False
    return typer.confirm(question, err=True)


def _end(seen: Prospect, output: Output, code: Exit, because: str) -> NoReturn:
    """Nothing is ordered, and this is why."""
    if output is Output.JSON:
        say_json(_document(seen, None) | {"because": because})
    elif because:
        warn(f"eco: {printable(because)}")
    raise typer.Exit(code)


def _document(seen: Prospect, order: Order | None) -> dict[str, Any]:
    return {**plain(seen), "order": plain(order) if order is not None else None}


# ---------------------------------------------------------------- the outside


@asynccontextmanager
async def _opened(config: Config) -> AsyncIterator[tuple[Registry, Archive]]:
    try:
        async with archive(config) as snapshots:
            yield Registry(config.store, config.cluster, config.provider.me), snapshots
    finally:
        await config.provider.close()


async def look(config: Config) -> Observation:
    """All that this machine can learn of the cluster. It closes the configuration's provider and store."""
    async with _opened(config) as (registry, snapshots):
        return await facts.look(config, registry, snapshots)


async def _doubt(config: Config) -> str:
    async with _opened(config):
        return await doubted(config.store)


async def _give(request: RecoverRequest, config: Config) -> tuple[Order, str]:
    async with _opened(config) as (registry, _):
        return await ordering.give(request, config, registry)


async def _withdraw(config: Config, *, dry_run: bool) -> tuple[int, Prospect]:
    async with _opened(config) as (registry, snapshots):
        o = await facts.look(config, registry, snapshots)
        number = wishes.withdrawn(o)
        if not dry_run:
            await ordering.withdraw(number, config, registry)
        return number, prospect(o, config.policy)


async def _succeed(wished: takeover.Takeover, config: Config) -> None:
    async with _opened(config) as (registry, _):
        with bars() as bar:
            by = wishes.person() or "a person"
            await takeover.carry_out(wished, registry, config.policy.alive_watch, by, bar("watching"))


def _follow(config: Config, number: int, o: Observation) -> None:
    """Until this generation serves; ends the command with what came of it."""
    if not facts.answered(o):
        say("No agent answers, so there is nothing to follow: start them, and they act on it.")
        return
    say("Following; Ctrl-C ends this, and nothing else.")
    try:
        served = finished(_until_served(config, number, o))
    except KeyboardInterrupt:
        warn("eco: the order stands; `eco status --watch` shows what becomes of it, `eco recover --withdraw` ends it")
        return
    if not served:
        warn(f"eco: number {number} was burnt, and the order with it: look again with `eco recover`")
        raise typer.Exit(Exit.FAILED)
    say(f"Generation {number} serves.")


async def _until_served(config: Config, number: int, o: Observation) -> bool:
    async with _opened(config) as (registry, _):
        return await Follower(of(facts.instances(o, config), as_the_node(config)), registry, number).follow()
