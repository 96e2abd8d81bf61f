"""The picture of a cluster for people: a table that fits 80 columns, and each node's sentence."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, assert_never

from rich.console import Group
from rich.table import Table
from rich.text import Text

from eco.cli.survey import answers, renewals, verdict
from eco.cli.text import printable
from eco.core.decision import Situation
from eco.core.reseeding import IN_ORDER
from eco.core.sight import Known, Unknown
from eco.status.brief import size

if TYPE_CHECKING:
    from rich.console import RenderableType

    from eco.cli.survey import Answer, Seen, Survey

SILENT = "no answer"
_COLOURS = {"SERVING": "green", "CATCHING_UP": "cyan", "DORMANT": "cyan", "CHARTERED": "cyan", SILENT: "red"}


def picture(survey: Survey) -> RenderableType:
    """Headline, table and sentences."""
    healthy, sentence = verdict(survey)
    served = min((each.generation for each in answers(survey) if each.serving), default=0)
    current = (each for each in answers(survey) if not (each.leaving and each.generation < served))
    named = {
        (each.cluster or "?", each.generation)
        for each in current
        if each.generation and not each.is_in(Situation.ALIEN)
    }
    names = [f"cluster {cluster} · generation {generation}" for cluster, generation in sorted(named)]
    headline = Text(printable(" · ".join([*names, sentence])), style="bold green" if healthy else "bold yellow")
    lost = sorted({each.lost.says for each in answers(survey) if each.lost is not None})
    losses = [_loss(says) for says in lost]
    restarts = [Text(told, style="cyan")] if (told := renewals(survey)) else []
    notes = (*restarts, *losses, *_first_to_end(survey))
    return Group(headline, *notes, Text(), _numbers(survey), Text(), _sentences(survey))


def _loss(says: str) -> Text:
    if says.startswith(IN_ORDER):
        return Text(printable(f"restored: {says}"), style="yellow")
    return Text(printable(f"lost in recovery: {says}"), style="red")


def _first_to_end(survey: Survey) -> list[Text]:
    """Until when all certificates are good, or that there are none."""
    ends = [(each.ends, answer.name) for answer in answers(survey) for each in answer.certificates]
    if not ends:
        open_ = "clear text: whoever reaches these nodes reads and changes what etcd holds"
        return [Text(open_, style="yellow")] if answers(survey) else []
    until, name = min(ends)
    days = (until - time.time()) / 86400
    return [Text(printable(f"certificates: the first to end is one of {name}, in {days:.0f} days"), style="dim")]


def _numbers(survey: Survey) -> Table:
    table = Table(box=None, pad_edge=False, padding=(0, 2, 0, 0))
    for heading in ("NODE", "SITUATION", "ROLE"):
        table.add_column(heading, overflow="fold")
    for heading in ("REVISION", "LAG", "DB"):
        table.add_column(heading, justify="right", no_wrap=True)
    table.add_column("ETCD", no_wrap=True)
    for seen in survey:
        table.add_row(*(Text(cell, style=style) for cell, style in _cells(seen)))
    return table


def _cells(seen: Seen) -> list[tuple[str, str]]:
    match seen.answer:
        case Unknown():
            return [(printable(seen.name), ""), (SILENT, _COLOURS[SILENT]), *[("–", "dim")] * 5]
        case Known(answer):
            situation = printable(answer.situation, 24)
            return [
                (printable(seen.name, 40), ""),
                (situation, _COLOURS.get(situation, "yellow")),
                (answer.role or "–", "bold" if answer.leads else ""),
                *((text, "") for text in _figures(answer)),
            ]
        case _:
            assert_never(seen.answer)


def _figures(answer: Answer) -> tuple[str, str, str, str]:
    own = answer.own
    return (
        str(answer.revision) if answer.revision else "–",
        "–" if answer.lag is None else str(answer.lag),
        "–" if own is None or own.db_size is None else size(own.db_size),
        printable(answer.etcd, 12) or "–",
    )


def _sentences(survey: Survey) -> Table:
    grid = Table.grid(padding=(0, 2, 0, 0))
    grid.add_column(no_wrap=True, style="bold")
    grid.add_column(overflow="fold")
    for seen in survey:
        name = printable(seen.name, 40)
        match seen.answer:
            case Unknown(because):
                grid.add_row(Text(name), Text(printable(because)))
            case Known(answer):
                grid.add_row(Text(name), Text(printable(answer.because)))
                for alarm in answer.alarms:
                    grid.add_row("", Text(f"alarm: {printable(alarm)}", style="red"))
                for refusal in answer.refused:
                    grid.add_row("", Text(f"refused: {printable(refusal)}", style="yellow"))
            case _:
                assert_never(seen.answer)
    return grid
