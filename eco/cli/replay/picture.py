"""A decision and the one of today, for people and for programs."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import asdict
from rich.text import Text

from eco.agent.journal import as_json
from eco.cli import journal
from eco.cli.console import put
from eco.cli.replay import seen
from eco.cli.replay.again import Verdict
from eco.cli.text import printable

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from rich.console import Console

    from eco.cli.replay.again import Again, Choice

INDENT = 4
NO_NEWS = ("false", "0", "0.0")
"""What need not be told where all facts are."""
GAPS = 3
"""As many of the things that were not recorded are told; of more their number."""


def block(again: Again, out: Console, before: Mapping[str, str] | None) -> None:
    """One decision: when and where, why, what was seen, and what today's would be. `before` are the facts that
    were shown last of this node, None when none are to be shown."""
    put(out, _headline(again))
    for line in _lines(again, before):
        put(out, line, INDENT)


def document(again: Again, *, facts: bool) -> dict[str, object]:
    """The same for programs."""
    entry = {key: value for key, value in asdict(again.line.entry).items() if key != "facts"}
    return {
        "file": again.line.place.file,
        "line": again.line.place.number,
        **entry,
        "outcome": again.line.outcome,
        "verdict": again.verdict.value,
        "differs": again.differs,
        "missing": again.missing,
        "then": asdict(again.then),
        "today": asdict(again.today) if again.today else None,
        **({"facts": as_json(again.seen)} if facts else {}),
    }


def _headline(again: Again) -> Text:
    entry, outcome = again.line.entry, again.line.outcome
    words = (entry.at, entry.me, entry.situation, entry.step, f"→ {outcome}" if outcome else "")
    return Text("  ".join(printable(word) for word in words if word), style="bold").append(
        f"  ({printable(str(again.line.place))})", style="not bold dim"
    )


def _lines(again: Again, before: Mapping[str, str] | None) -> Iterator[Text]:
    entry = again.line.entry
    yield Text(printable(entry.because))
    for refusal in entry.refused:
        yield Text(f"refused: {printable(refusal)}", style="yellow")
    for alarm in entry.alarms:
        yield Text(f"alarm: {printable(alarm)}", style="red")
    if again.seen is not None:
        yield Text(f"saw: {printable(seen.summary(again.seen))}", style="dim")
        if before is not None:
            yield from _facts(before, seen.facts(again.seen))
    yield from _today(again)


def _facts(before: Mapping[str, str], now: Mapping[str, str]) -> Iterator[Text]:
    for path, one, other in seen.changes(before, now):
        if not before and other in NO_NEWS:
            continue
        change = f"{one or 'nothing'} → {other or 'nothing'}" if before else other
        yield Text(f"  {printable(path)}: {printable(change)}", style="dim")


def _today(again: Again) -> Iterator[Text]:
    today, then, entry = again.today, again.then, again.line.entry
    if today is not None and (then.situation, then.step) != (entry.situation, entry.step):
        yield Text(f"then: {_choice(then)}")
    match again.verdict:
        case Verdict.SAME:
            yield Text("today: the same", style="green")
            if again.reworded and today is not None:
                yield Text(f"today's words: {printable(today.because)}", style="dim")
        case Verdict.OTHERWISE | Verdict.UNCERTAIN if today is not None:
            sure = again.verdict is Verdict.OTHERWISE
            yield Text(f"today: {_choice(today)}", style="bold red" if sure else "yellow")
            yield from _more(again, then, today)
        case _:
            pass
    if again.verdict is Verdict.UNCERTAIN:
        yield Text(f"cannot be compared: {printable(_missing(again.missing))}", style="yellow")


def _more(again: Again, then: Choice, today: Choice) -> Iterator[Text]:
    if "plan" in again.differs:
        yield Text(f"then: {printable(journal.text(then.plan))}")
        yield Text(f"today: {printable(journal.text(today.plan))}")
    for refusal in today.refused if "refusal" in again.differs else ():
        yield Text(f"today refused: {printable(refusal)}", style="yellow")


def _choice(choice: Choice) -> str:
    head = printable("  ".join(word for word in (choice.situation, choice.step) if word))
    return f"{head}: {printable(choice.because)}" if head else printable(choice.because)


def _missing(missing: tuple[str, ...]) -> str:
    more = f"; and {len(missing) - GAPS} more" if len(missing) > GAPS else ""
    return "; ".join(missing[:GAPS]) + more
