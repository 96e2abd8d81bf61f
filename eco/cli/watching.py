"""`eco status`: the whole cluster as its agents see it, once or live."""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import count
from pathlib import Path
from ssl import SSLContext
from typing import Annotated, Any

import typer
from rich.live import Live

from eco.cli.calling import with_certificate
from eco.cli.console import Output, console, fail, say_json, show
from eco.cli.exits import Exit
from eco.cli.options import DEFAULT, CertificateOption, ConfigOption, OutputOption, configuration
from eco.cli.survey import Endpoint, Survey, answers, ask_all, endpoints, verdict
from eco.cli.table import picture
from eco.cli.whereabouts import everybody
from eco.config import load
from eco.core.sight import Unknown
from eco.errors import EcoError, Refused, Unavailable

PACE = 1.0
"""Seconds between two looks of `--watch`."""
ANEW = 15
"""Looks after which the group is asked for anew: nodes come and go, and certificates end."""


def status(
    *,
    config: ConfigOption = DEFAULT,
    where: Annotated[
        str,
        typer.Option("--endpoints", metavar="HOST[:PORT],…", help="Ask these agents instead of all in the group."),
    ] = "",
    certificate: CertificateOption = None,
    watch: Annotated[bool, typer.Option("--watch", "-w", help="Look every second until Ctrl-C.")] = False,
    output: OutputOption = Output.TEXT,
) -> None:
    """Show every node: its situation and why, role, revision, lag, database and etcd.

    [bold]Exit codes[/bold]
    0  every wanted node serves
    1  some do not
    2  nobody answers

    [bold]Examples[/bold]
    eco status --watch
    eco status --output json | jq .healthy
    eco status --endpoints 10.0.0.1,10.0.0.2:2378
    """
    tls = _context(certificate) if certificate else None
    asked = _given(where, tls) if where else _listed(config, tls)
    if watch:
        with suppress(KeyboardInterrupt):
            asyncio.run(_watch(watched(asked, partial(_again, config, tls) if not where else None), output))
        return
    survey = asyncio.run(ask_all(asked))
    if output is Output.JSON:
        say_json(document(survey))
    else:
        show(picture(survey))
    raise typer.Exit(exit_code(survey))


def document(survey: Survey) -> dict[str, Any]:
    """The survey for programs: the verdict, and every status page as it came."""
    healthy, summary = verdict(survey)
    nodes = [
        {
            "name": seen.name,
            "address": seen.endpoint.address,
            "because": seen.answer.because if isinstance(seen.answer, Unknown) else "",
            "status": None if isinstance(seen.answer, Unknown) else seen.document,
        }
        for seen in survey
    ]
    return {"healthy": healthy, "summary": summary, "nodes": nodes}


async def _watch(surveys: AsyncIterator[Survey], output: Output) -> None:
    if output is Output.JSON or not console().is_terminal:
        async for survey in surveys:
            say_json(document(survey)) if output is Output.JSON else show(picture(survey))
    with Live(console=console(), auto_refresh=False, screen=True) as live:
        async for survey in surveys:
            live.update(picture(survey), refresh=True)


async def watched(
    asked: tuple[Endpoint, ...], again: Callable[[], Awaitable[tuple[Endpoint, ...]]] | None, pace: float = PACE
) -> AsyncGenerator[Survey]:
    """One look after the other, for ever; `again` gives the group as it is by then."""
    for turn in count(1):
        yield await ask_all(asked)
        await asyncio.sleep(pace)
        if again is not None and turn % ANEW == 0:
            with suppress(EcoError):
                asked = await again()


async def _again(path: Path, tls: SSLContext | None) -> tuple[Endpoint, ...]:
    return await everybody(load(path, runs=False), tls)


def _context(certificate: Path) -> SSLContext:
    try:
        return with_certificate(certificate)
    except EcoError as fault:
        raise typer.BadParameter(str(fault), param_hint="--certificate") from fault


def _given(where: str, tls: SSLContext | None) -> tuple[Endpoint, ...]:
    try:
        return tuple(replace(each, tls=tls) for each in endpoints(where))
    except ValueError as fault:
        raise typer.BadParameter(str(fault), param_hint="--endpoints") from fault


def _listed(path: Path, tls: SSLContext | None) -> tuple[Endpoint, ...]:
    """Every instance that the configuration's provider lists."""
    try:
        return asyncio.run(everybody(configuration(path), tls))
    except (Unavailable, Refused) as fault:
        fail(f"the group cannot be looked up: {fault}; name the nodes with --endpoints", Exit.NOBODY)


def exit_code(survey: Survey) -> Exit:
    """What `eco status` ends with."""
    if not answers(survey):
        return Exit.NOBODY
    return Exit.OK if verdict(survey)[0] else Exit.FAILED
