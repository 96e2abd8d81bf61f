"""`eco explain JOURNAL`: a recording, decided again by this eco."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import typer
from msgspec import Struct

from eco.cli.console import Output, console, fail, say, say_json, warn
from eco.cli.exits import Exit
from eco.cli.replay import picture, seen
from eco.cli.replay.again import Again, Replay, Verdict
from eco.cli.replay.recording import Line, Place, Skipped, lines
from eco.cli.text import printable

if TYPE_CHECKING:
    from datetime import datetime
    from pathlib import Path

    from rich.console import Console

MOST_GAPS = 5
"""As many kinds of what is missing are told on standard error."""
COUNTED = {
    Verdict.SAME: "as then",
    Verdict.OTHERWISE: "otherwise",
    Verdict.UNCERTAIN: "cannot be compared",
    Verdict.NO_FACTS: "without facts",
}


class Choosing(Struct, frozen=True):
    """Which decisions are wanted: of one node, within a time, the last so many, only those that differ."""

    node: str = ""
    since: datetime | None = None
    until: datetime | None = None
    last: int | None = None
    differences: bool = False

    def wants(self, line: Line) -> bool:
        """Whether this line is one of them, as far as it alone tells."""
        if self.node and line.entry.me != self.node:
            return False
        if self.since is None and self.until is None:
            return True
        when = line.when
        return (
            when is not None
            and (self.since is None or self.since.timestamp() <= when)
            and (self.until is None or when <= self.until.timestamp())
        )


def replay(path: Path, choosing: Choosing, output: Output, *, facts: bool) -> None:
    """Show what was decided and what this eco would decide; ends with 3 when that is otherwise, 1 when it may be."""
    journal = path / "eco" / "journal.jsonl" if path.is_dir() else path
    try:
        read = list(lines(journal))
    except OSError as fault:
        fail(f"the journal {printable(str(journal))} cannot be read: {fault.strerror}")
    entries = [line.entry for line in read if isinstance(line, Line)]
    if read and not any(entry.step for entry in entries):
        fail(f"{printable(str(journal))} is no journal: name a node's journal.jsonl, or its data directory")
    if choosing.node and choosing.node not in (nodes := sorted({entry.me for entry in entries})):
        fail(printable(f"this journal has nothing of {choosing.node}; it is of {', '.join(nodes) or 'nobody yet'}"))
    shown = Shown(choosing, facts=facts, out=None if output is Output.JSON else console())
    wanted = [each.place for each in read if isinstance(each, Line) and choosing.wants(each)]
    chosen = set(wanted[-choosing.last :] if choosing.last else wanted)
    again = Replay()
    for line in read:
        if isinstance(line, Skipped):
            shown.skip(line)
            continue
        decided = again.decide(line)
        if line.place in chosen:
            shown.add(decided)
    shown.end()
    if shown.counted[Verdict.OTHERWISE]:
        raise typer.Exit(Exit.DIFFERENT)
    if doubt := _doubt(shown.counted, len(entries), len(read)):
        fail(doubt)


def _doubt(counted: Counter[Verdict], readable: int, written: int) -> str:
    """Why it proves too little that nothing differs, of so many lines; "" when it is enough."""
    if not counted.total():
        return "there is no decision to compare"
    if 2 * readable < written:
        return f"only {readable} of {written} lines can be read: what the others have decided is not known"
    if uncertain := counted[Verdict.UNCERTAIN]:
        return f"{uncertain} of these decisions may be otherwise today: the journal tells too little to compare them"
    return ""


@dataclass
class Shown:
    """What is printed as it is decided, or gathered for a program when `out` is None."""

    choosing: Choosing
    facts: bool
    out: Console | None
    counted: Counter[Verdict] = field(default_factory=Counter)
    _documents: list[dict[str, object]] = field(default_factory=list)
    _skipped: list[dict[str, object]] = field(default_factory=list)
    _before: dict[str, dict[str, str]] = field(default_factory=dict)
    _gaps: dict[str, list[Place]] = field(default_factory=dict)

    def skip(self, line: Skipped) -> None:
        """Tell of a line that is no decision."""
        self._skipped.append({"file": line.place.file, "line": line.place.number, "because": line.because})
        warn(f"eco: {printable(str(line.place))} is left out: {printable(line.because)}")

    def add(self, again: Again) -> None:
        """Count one decision, and show it if it is wanted."""
        self.counted[again.verdict] += 1
        for gap in again.missing if again.seen is not None else ():
            self._gaps.setdefault(gap, []).append(again.line.place)
        if self.choosing.differences and again.verdict not in {Verdict.OTHERWISE, Verdict.UNCERTAIN}:
            return
        if self.out is None:
            self._documents.append(picture.document(again, facts=self.facts))
        else:
            picture.block(again, self.out, self._remembered(again) if self.facts else None)

    def end(self) -> None:
        """The sum of it, and what the lines did not tell."""
        if self.out is None:
            told = {verdict.value: self.counted[verdict] for verdict in Verdict}
            say_json({"decisions": self._documents, "skipped": self._skipped, "counted": told})
        else:
            parts = [f"{self.counted[each]} {COUNTED[each]}" for each in Verdict if self.counted[each]]
            left_out = f" Lines that are left out: {len(self._skipped)}." if self._skipped else ""
            say(f"{self.counted.total()} decisions{': ' if parts else ''}{', '.join(parts)}.{left_out}")
        for gap, places in list(self._gaps.items())[:MOST_GAPS]:
            more = f" and {len(places) - 1} more lines" if len(places) > 1 else ""
            warn(f"eco: {printable(str(places[0]))}{more}: {printable(gap)}")
        if len(self._gaps) > MOST_GAPS:
            warn(f"eco: and {len(self._gaps) - MOST_GAPS} other things; --output json names them all")

    def _remembered(self, again: Again) -> dict[str, str]:
        """The facts that were shown last of this node."""
        name = again.line.entry.me
        before = self._before.get(name, {})
        if again.seen is not None:
            self._before[name] = seen.facts(again.seen)
        return before
