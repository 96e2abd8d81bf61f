"""The transcript of a scenario: under each sentence what the agents saw, decided and why, until the next.

It holds what changes: decisions when they are others, and of what was seen that which is new. Positions in logs and
revisions are left out, since they say nothing of the protocol and would be others with every change of the stage.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from eco.cli.replay import seen
from eco.sim.script import Begin
from eco.sim.script_reader import FOOT, HEAD, TRANSCRIPT

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from eco.sim.script import Script
    from eco.sim.script_stage import Rehearsed, Told

PROGRESS = re.compile(r"\d%")
NUMBERS = (
    (re.compile(r"snapshots/\S+?\.db\.zst"), "snapshots/…"),
    (re.compile(r",? (?:last entry |to )\d+/\d+"), ""),
    (re.compile(r"(revisions?|index|entry) \d+"), r"\1 …"),
    (re.compile(r"\d+ entries"), "… entries"),
)
"""What is left out, and what stands there instead."""


def transcript(script: Script, played: Rehearsed) -> tuple[str, ...]:
    """All of it, by lines."""
    lines = []
    shown: dict[str, frozenset[str]] = {}
    width = max(len(told.who) for each in played.told.values() for told in each) if played.told else 0
    for sentence in script.sentences:
        if sentence.line in played.begun:
            lines.append(str(sentence))
        for told in played.told.get(sentence.line, ()):
            what = tuple(_told(told, played.begun[sentence.line], width, shown))
            lines += () if isinstance(sentence.what, Begin) else what
    return tuple(lines)


def _told(told: Told, begun: float, width: int, shown: dict[str, frozenset[str]]) -> Iterator[str]:
    if PROGRESS.search(told.what):
        return
    head = f"  {f'+{told.at - begun:.0f}s':5} {told.who:{width}}  "
    step = f" → {told.step}" if told.step not in ("", "Hold") else ""
    yield head + _plain(f"{told.situation}{step}: {told.what}" if told.situation else told.what)
    if told.seen is not None:
        saw = tuple(map(_plain, seen.parts(told.seen)))
        if new := [part for part in saw if part not in shown.get(told.who, ())]:
            yield f"{' ' * len(head)}saw {' · '.join(new)}"
        shown[told.who] = frozenset(saw)


def _plain(text: str) -> str:
    for pattern, instead in NUMBERS:
        text = pattern.sub(instead, text)
    return text


def recorded(text: str) -> tuple[str, ...]:
    """The transcript that stands in a file; nothing where there is none."""
    return tuple(found[1].splitlines()) if (found := TRANSCRIPT.search(text)) else ()


def updated(text: str, lines: Iterable[str]) -> str:
    """The file with this transcript at its end, and without the one that it had."""
    return "\n".join((TRANSCRIPT.sub("", text).rstrip(), "", HEAD, *lines, FOOT, ""))
