"""The journal: every decision that changed something, with the facts it was based on (rule I11).

One JSON object a line in `<data-dir>/eco/journal.jsonl`, rotated to `.1` at 8 MiB. A step is
written before it is taken and again with its outcome; a wait is written when its sentence changes.
A step that is begun or dropped, the first wait in a situation and a refusal carry all that went into the
tick: the whole observation in `facts`, and in `tick` the memory and the policy beside it, with what came out.
`eco explain` decides again from such lines; none of them needs the ones before it.
"""

from __future__ import annotations

import errno
import json
import logging
import os
from dataclasses import dataclass, field
from enum import Enum
from typing import TYPE_CHECKING, Any

from msgspec import Struct

from eco.core.sight import Known, Unknown
from eco.status.page import Told

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from eco.core.decision import Decision, Memory, Situation
    from eco.core.model import Observation, Order
    from eco.core.policy import Policy

log = logging.getLogger(__name__)

LIMIT = 8 << 20
"""Bytes at which the file is rotated."""
BEGINS = "begins"
"""The outcome of a step that is about to be taken."""
RECENT = 12
"""Decisions that are kept to be shown."""
_NO_DIGITS = str.maketrans("", "", "0123456789")


class Ticked(Struct, frozen=True):
    """One call of `eco.core.tick.tick`: what went into it beside the observation, and what came out."""

    memory: Memory
    policy: Policy
    decision: Decision


@dataclass
class Journal:
    """Appends to `path`. A journal that cannot be written is reported once and never stops etcd."""

    path: Path
    trouble: str = ""
    """Why the last line could not be written, "" when it was."""
    recent: tuple[Told, ...] = ()
    """The last decisions since this agent began, the newest first. A step and its outcome are one."""
    _last: str = field(default="", repr=False)
    _waited_in: Situation | None = field(default=None, repr=False)
    _orders: set[str] = field(default_factory=set, repr=False)

    def waited(self, ticked: Ticked, o: Observation, at: str) -> None:
        """Write a wait, if its sentence (numbers apart) is a new one."""
        decision = ticked.decision
        said = decision.situation.value + gist(decision.because)
        if said != self._last:
            telling = bool(decision.refused) or decision.situation is not self._waited_in
            self._last, self._waited_in = said, decision.situation
            self.write(decision, o, at, "waits", ticked if telling else None)

    def write(self, decision: Decision, o: Observation, at: str, outcome: str, ticked: Ticked | None = None) -> None:
        """Append one line; with `ticked`, what `o` went into, the whole observation and that."""
        line = {
            "at": at,
            "boot": round(o.now, 3),
            "me": o.me,
            "situation": decision.situation.value,
            "step": type(decision.step).__name__,
            "because": decision.because,
            "outcome": outcome,
            "refused": decision.refused,
            "alarms": decision.alarms,
            "facts": as_json(o) if ticked else {},
        }
        self._append({**line, "tick": _tick_as_json(ticked)} if ticked else line)
        told = Told(
            at, decision.situation.value, type(decision.step).__name__, decision.because, outcome, decision.refused
        )
        begun = bool(self.recent) and self.recent[0].outcome == BEGINS and self.recent[0].step == told.step
        self.recent = (told, *self.recent[begun:])[:RECENT]

    def ordered(self, order: Order, me: str, at: str, outcome: str) -> None:
        """Append one line for the operator's word; it is nobody's decision, and in no situation."""
        self._orders.add(order.nonce)
        because = f"{order.by} gave an order for claim {order.number}"
        facts = {"order": as_json(order)}
        self._append({"at": at, "me": me, "step": "Order", "because": because, "outcome": outcome, "facts": facts})

    def heard(self, order: Order, me: str, at: str) -> None:
        """Append an order of the registry that is new to this agent: it was given elsewhere, or while no agent ran."""
        if order.nonce not in self._orders:
            self.ordered(order, me, at, "read in the registry")

    def _append(self, entry: Mapping[str, object]) -> None:
        line = json.dumps({"version": 1, **entry}, separators=(",", ":")).encode() + b"\n"
        try:
            if self.path.exists() and self.path.stat().st_size > LIMIT:
                self.path.replace(self.path.with_suffix(".jsonl.1"))
            handle = os.open(self.path, os.O_RDWR | os.O_APPEND | os.O_CREAT, 0o600)
            try:
                _write(handle, line)
            finally:
                os.close(handle)
            self.trouble = ""
        except OSError as fault:
            if not self.trouble:
                log.warning("The journal cannot be written: %s. Everything else goes on.", fault)
            self.trouble = str(fault)


def gist(sentence: str) -> str:
    """A sentence, numbers apart: seconds pass, and nothing new is said."""
    return sentence.translate(_NO_DIGITS)


def _tick_as_json(ticked: Ticked) -> dict[str, object]:
    decision = ticked.decision
    plan = {key: value for key, value in as_json(decision.step).items() if key != "because"}
    return {
        "memory": as_json(ticked.memory),
        "policy": as_json(ticked.policy),
        "situation": decision.situation.value,
        "step": type(decision.step).__name__,
        "plan": plan,
        "because": decision.because,
        "refused": decision.refused,
    }


def _write(handle: int, line: bytes) -> None:
    """Append a line whole; what a power cut or a full disk tore before it stays a line of its own."""
    end = os.lseek(handle, 0, os.SEEK_END)
    if end and os.pread(handle, 1, end - 1) != b"\n":
        line = b"\n" + line
    if os.write(handle, line) < len(line):
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))


def as_json(value: object) -> Any:
    """A value of the core as JSON types: a sight is `{"known": …}` or `{"unknown": because}`."""
    match value:
        case Known(inner):
            return {"known": as_json(inner)}
        case Unknown(because):
            return {"unknown": because}
        case Enum():
            return value.value
        case dict():
            return {str(key): as_json(item) for key, item in value.items()}
        case tuple() | list():
            return [as_json(item) for item in value]
        case frozenset():
            return sorted(as_json(item) for item in value)
        case Struct():
            return {name: as_json(getattr(value, name)) for name in value.__struct_fields__}
        case _:
            return value
