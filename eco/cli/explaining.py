"""`eco explain`: the last decisions of this node and why, from its journal; or a recording, decided again."""

from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from typing import Annotated

import typer
from msgspec.structs import asdict
from rich.console import Console
from rich.text import Text

from eco.cli import journal
from eco.cli.console import Output, console, fail, put, say_json, warn
from eco.cli.options import DEFAULT, ConfigOption, OutputOption, configuration
from eco.cli.replay.command import Choosing, replay
from eco.cli.text import printable
from eco.snapshots.choosing import instant

INDENT = 4
LAST = 10


def explain(  # noqa: PLR0913 -- each is an option
    recording: Annotated[
        Path | None,
        typer.Argument(metavar="JOURNAL", show_default=False, help="Decide it again, with the code of this eco."),
    ] = None,
    *,
    last: Annotated[
        int | None, typer.Option("--last", "-n", min=1, help="How many (default: 10, of JOURNAL all).")
    ] = None,
    config: ConfigOption = DEFAULT,
    file: Annotated[
        Path | None, typer.Option("--journal", metavar="FILE", help="Read this journal instead of the node's.")
    ] = None,
    facts: Annotated[bool, typer.Option("--facts", help="Show the facts each decision rests on.")] = False,
    differences: Annotated[
        bool, typer.Option("--differences", help="Of JOURNAL: only what would be decided otherwise.")
    ] = False,
    node: Annotated[str, typer.Option("--node", metavar="NODE", help="Of JOURNAL: only this node's.")] = "",
    since: Annotated[str, typer.Option("--since", metavar="TIME", help="Of JOURNAL: no earlier ones.")] = "",
    until: Annotated[str, typer.Option("--until", metavar="TIME", help="Of JOURNAL: no later ones.")] = "",
    output: OutputOption = Output.TEXT,
) -> None:
    """Show this node's last decisions, oldest first, and why each was taken.

    The agent need not run: the journal lies in the data directory,
    `eco/journal.jsonl`. With JOURNAL, a recording of any node, each decision is
    taken again from what was seen then, and where it would be otherwise today is
    shown.

    [bold]Exit codes[/bold]
    0  shown; with JOURNAL: every decision that has facts is the same
    1  the journal cannot be read; with JOURNAL also: some cannot be compared
    3  with JOURNAL: something would be decided otherwise

    [bold]Examples[/bold]
    eco explain --last 50
    eco explain --last 1 --facts
    eco explain --output json | jq '.[] | select(.step != "Hold")'
    eco explain /var/lib/etcd/eco/journal.jsonl --differences
    """
    if recording is not None:
        if file is not None:
            raise typer.BadParameter("JOURNAL names the journal already", param_hint="--journal")
        choosing = Choosing(node, _time(since, "--since"), _time(until, "--until"), last, differences)
        replay(recording, choosing, output, facts=facts)
        return
    given = {"--differences": differences, "--node": node, "--since": since, "--until": until}
    for option in (name for name, value in given.items() if value):
        raise typer.BadParameter(f"{option} needs one", param_hint="JOURNAL")
    path = file or configuration(config).etcd.data_dir / "eco" / "journal.jsonl"
    try:
        page = journal.last(path, last or LAST)
    except OSError as fault:
        fail(f"the journal {path} cannot be read: {fault.strerror}; has an agent ever run here, and may you read it?")
    if output is Output.JSON:
        say_json([asdict(entry) for entry in page.entries])
    else:
        _show(page, console(), facts=facts)
    if page.skipped:
        warn(f"eco: {page.skipped} of the lines of {path} are no decisions and were left out")


def _time(text: str, option: str) -> datetime | None:
    try:
        return instant(text) if text else None
    except ValueError as fault:
        raise typer.BadParameter(str(fault), param_hint=option) from None


def _show(page: journal.Page, out: Console, *, facts: bool) -> None:
    for entry in page.entries:
        put(out, _headline(entry))
        for line in _lines(entry, facts=facts):
            put(out, line, INDENT)


def _headline(entry: journal.Entry) -> Text:
    words = (entry.at, entry.me, entry.situation, entry.step, f"→ {entry.outcome}" if entry.outcome else "")
    return Text("  ".join(printable(word) for word in words if word), style="bold")


def _lines(entry: journal.Entry, *, facts: bool) -> Iterator[Text]:
    yield Text(printable(entry.because))
    for refusal in entry.refused:
        yield Text(f"refused: {printable(refusal)}", style="yellow")
    for alarm in entry.alarms:
        yield Text(f"alarm: {printable(alarm)}", style="red")
    if facts:
        for name, value in sorted(entry.facts.items()):
            yield Text(f"{printable(name)}: {printable(journal.text(value))}", style="dim")
