"""Where commands print: tables and colour on terminals, plain greppable lines elsewhere."""

from __future__ import annotations

import json
import os
from enum import Enum
from typing import TYPE_CHECKING, NoReturn

import typer
from rich.console import Console
from rich.padding import Padding
from rich.table import Table
from rich.text import Text

from eco.cli.exits import Exit
from eco.cli.text import complaint

if TYPE_CHECKING:
    from rich.console import RenderableType

    from eco.errors import ConfigError

UNWRAPPED = 2000
"""Columns that no sentence fills."""


class Output(Enum):
    """How a command prints its result."""

    TEXT = "text"
    JSON = "json"


def console(elsewhere: int | None = None) -> Console:
    """Standard output. Text is taken literally: nothing in it is markup or an emoji.

    `elsewhere` is how many columns there are where no terminal says so.
    """
    out = Console(highlight=False, markup=False, emoji=False)
    if elsewhere is not None and not out.is_terminal:
        out.width = elsewhere
    return out


def show(picture: RenderableType) -> None:
    """Print tables and sentences: fitted to a terminal, and elsewhere neither wrapped nor padded, for `grep`."""
    out = console(None if "COLUMNS" in os.environ else UNWRAPPED)
    with out.capture() as drawn:
        out.print(picture)
    out.file.writelines(f"{line.rstrip()}\n" for line in drawn.get().splitlines())
    out.file.flush()


def put(out: Console, text: Text, indent: int = 0) -> None:
    """Print one text: wrapped and indented on a terminal, one line for `grep` elsewhere."""
    if out.is_terminal:
        out.print(Padding(text, (0, 0, 0, indent), expand=False))
    else:
        out.print(Text(" " * indent) + text, soft_wrap=True)


def put_beside(out: Console, label: Text, text: Text) -> None:
    """Print a text behind its label: on a terminal it stays behind it when it is wrapped."""
    if out.is_terminal:
        row = Table.grid(padding=(0, 2, 0, 0))
        row.add_column(no_wrap=True)
        row.add_row(label, text)
        out.print(row)
    else:
        put(out, label + "  " + text)


def say(text: str) -> None:
    """One plain line on standard output, never wrapped."""
    typer.echo(text)


def say_json(value: object) -> None:
    """`value` as JSON, ASCII only, so that no text in it can play with the terminal."""
    typer.echo(json.dumps(value, indent=2))


def warn(text: str) -> None:
    """One plain line on standard error."""
    typer.echo(text, err=True)


def fail(text: str, code: Exit = Exit.FAILED) -> NoReturn:
    """Say on standard error what went wrong, and end the command with `code`."""
    warn(f"eco: {text}")
    raise typer.Exit(code)


def fail_config(path: object, fault: ConfigError) -> NoReturn:
    """Every problem of the configuration at once, on standard error; ends with 78."""
    fail(complaint(path, fault), Exit.CONFIG)
