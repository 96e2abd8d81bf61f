"""What `eco rehearse` does with each file, and how it tells of it."""

from __future__ import annotations

import logging
import traceback
from difflib import unified_diff
from typing import TYPE_CHECKING

from msgspec import Struct
from msgspec.structs import asdict

from eco.agent.journal import as_json
from eco.cli.console import Output, say, say_json, warn
from eco.cli.exits import Exit
from eco.cli.rehearsing.transcript import recorded, transcript, updated
from eco.cli.replay import seen
from eco.cli.text import printable
from eco.errors import ConfigError
from eco.sim.clock import Deadlock
from eco.sim.script_reader import read
from eco.sim.script_stage import rehearse
from eco.sim.trace import Violation

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from eco.errors import Problem
    from eco.sim.script_stage import Outcome, Rehearsed


class Play(Struct, frozen=True):
    """One file. `problems` are its mistakes, `broken` is the rule that did not hold, `lines` its transcript today."""

    file: Path
    problems: tuple[Problem, ...] = ()
    played: Rehearsed | None = None
    broken: str = ""
    lines: tuple[str, ...] = ()
    before: tuple[str, ...] = ()

    @property
    def because(self) -> str:
        """Why it did not go as it was expected to, "" if it did."""
        return self.broken or (self.played.because if self.played is not None else "")

    @property
    def code(self) -> Exit:
        """What it does to the exit code."""
        if self.problems:
            return Exit.CONFIG
        if self.because:
            return Exit.FAILED
        return Exit.DIFFERENT if self.before and self.before != self.lines else Exit.OK


def play(files: Sequence[Path], output: Output, *, seed: int | None, update: bool) -> Exit:
    """Play them all, and tell of each. Gives the gravest exit code."""
    logging.disable()  # the agents' own lines say nothing that the transcript does not
    try:
        return _all(files, output, seed=seed, update=update)
    finally:
        logging.disable(logging.NOTSET)


def _all(files: Sequence[Path], output: Output, *, seed: int | None, update: bool) -> Exit:
    plays = []
    for file in files:
        try:
            text = file.read_text(encoding="utf-8-sig")
        except (OSError, UnicodeDecodeError) as fault:
            plays.append(_out_of_reach(file, "read", fault))
            continue
        each = _played(file, text, seed)
        if update and each.code in (Exit.OK, Exit.DIFFERENT):
            try:
                file.write_text(updated(text, each.lines), encoding="utf-8")
            except OSError as fault:
                plays.append(_out_of_reach(file, "written", fault))
                continue
            each = _played(file, updated(text, each.lines), seed)
        plays.append(each)
        if output is Output.TEXT:
            _tell(each, alone=len(files) == 1 and not update)
    if output is Output.JSON:
        say_json([_document(each) for each in plays])
    grave = (Exit.CONFIG, Exit.FAILED, Exit.DIFFERENT, Exit.OK)
    return min((each.code for each in plays), key=grave.index)


def _out_of_reach(file: Path, done: str, fault: Exception) -> Play:
    warn(f"eco: {printable(str(file))} cannot be {done}: {printable(str(fault))}")
    return Play(file, broken=f"it cannot be {done}")


def _played(file: Path, text: str, seed: int | None) -> Play:
    try:
        script = read(text)
    except ConfigError as fault:
        return Play(file, problems=fault.problems)
    try:
        played = rehearse(script, seed)
    except (Violation, Deadlock) as fault:
        crash = traceback.format_exception(fault.__cause__) if fault.__cause__ else ()
        return Play(file, broken="".join((f"{fault}\n", *crash)).rstrip())
    before = recorded(text) if seed is None else ()
    return Play(file, played=played, lines=transcript(script, played), before=before)


def _tell(each: Play, *, alone: bool) -> None:
    name = printable(str(each.file))
    if each.problems:
        lines = "".join(f"\n  {printable(str(problem))}" for problem in each.problems)
        warn(f"eco: {name} is no scenario:{lines}\n  (eco rehearse --words tells what can be said)")
        return
    if alone:
        for line in each.lines:
            say(printable(line))
    if each.because:
        where = f"line {each.played.line}: " if each.played is not None else ""
        warn(f"eco: {name}: {where}{each.because}")
        return
    if each.code is Exit.DIFFERENT:
        warn(f"eco: {name}: the transcript is another:")
        for line in unified_diff(each.before, each.lines, "written", "today", lineterm="", n=1):
            warn(f"  {printable(line)}")
    if each.played is not None and each.played.outcome is not None:
        say(f"{name}: {_sum(each.played.outcome)}; {each.played.seconds:.0f} s were played")


def _sum(outcome: Outcome) -> str:
    origin = f" from {outcome.origin.value}" if outcome.origin is not None else ""
    parts = (
        f"{', '.join(outcome.serving)} of {', '.join(outcome.members)} serve" if outcome.serving else "nobody serves",
        f"generation {outcome.generation}{origin}",
        "acknowledged writes are lost" if outcome.missing else "nothing is lost",
        *(f"{name} is {situation}" for name, situation in outcome.waiting.items()),
    )
    return ", ".join(parts)


def _document(each: Play) -> dict[str, object]:
    played = each.played
    return {
        "file": str(each.file),
        "ok": each.code is Exit.OK,
        "problems": [asdict(problem) for problem in each.problems],
        "because": each.because,
        "line": played.line if played is not None else 0,
        "differs": each.code is Exit.DIFFERENT,
        "seconds": round(played.seconds, 3) if played is not None else 0,
        "outcome": as_json(played.outcome) if played is not None else None,
        "told": list(_told(played)) if played is not None else [],
    }


def _told(played: Rehearsed) -> Iterator[dict[str, object]]:
    for line, every in sorted(played.told.items()):
        for told in every:
            saw = seen.parts(told.seen) if told.seen is not None else ()
            yield {"line": line, **{key: value for key, value in asdict(told).items() if key != "seen"}, "saw": saw}
