"""`eco rehearse`: plays scenarios on the stage, and compares what happens with what was written down."""

from pathlib import Path
from typing import Annotated

import typer

from eco.cli.console import Output, say
from eco.cli.options import OutputOption


def rehearse(
    files: Annotated[
        list[Path] | None, typer.Argument(metavar="FILE", show_default=False, help="Scenarios, as text.")
    ] = None,
    *,
    update: Annotated[bool, typer.Option("--update", help="Write each file's transcript anew.")] = False,
    seed: Annotated[
        int | None, typer.Option("--seed", min=0, help="Let dice tell how long everything takes; the same for a seed.")
    ] = None,
    words: Annotated[bool, typer.Option("--words", help="Print what can be said in a scenario.")] = False,
    output: OutputOption = Output.TEXT,
) -> None:
    """Play a scenario in this process, and show what the agents saw, decided and why.

    The agents are the real ones; machines, network, store and etcd are played,
    and time jumps. Nothing is started or touched, and no network is needed.
    A transcript that stands in the file is compared with what happens today.

    [bold]Exit codes[/bold]
     0  all that was expected came true, and a transcript is the same
     1  something that was expected did not come true, or a file cannot be read
     3  all came true, and the transcript is another
    78  a file is no scenario: every mistake is on standard error

    [bold]Example[/bold]
    # Two of three disks are lost
    machines a, b, c
    begin healthy
    wipe b, c
    expect generation 2 from survivor within 2m
    expect healthy a, b, c within 3m
    """
    from eco.cli.rehearsing import playing  # noqa: PLC0415 - the stage takes a while to import
    from eco.sim import script_words  # noqa: PLC0415

    if words:
        say(script_words.words())
        return
    if not files:
        raise typer.BadParameter("name a scenario", param_hint="FILE")
    if update and seed is not None:
        raise typer.BadParameter(
            f"a transcript is of its file alone: write `seed {seed}` into that", param_hint="--seed"
        )
    code = playing.play(files, output, seed=seed, update=update)
    raise typer.Exit(code)
