"""Messages to people, by webhook, about what they should know (docs/monitoring.md).

There is one message when something has lasted for a while, and one when it is over, whichever nodes see it: each node
reports the marks of what it has told, and the nodes wait their turn, so that the second hears of the first and keeps
quiet. One that cannot reach the webhook leaves it to the next. When in doubt something is told twice, not never.

Nothing waits for this: messages are sent beside the loop, with a deadline, and after failures ever more seldom. The
webhook's address is a secret; no error, page or log line holds it.
"""

from __future__ import annotations

import asyncio
import json
import logging
import re
from hashlib import sha256
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from msgspec import Struct

from eco.agent import remembered
from eco.config.files import text
from eco.core.decision import Situation
from eco.core.instants import instant
from eco.core.sight import Known
from eco.core.upkeep import refusing
from eco.errors import ConfigError, Corrupt, Refused, Unavailable
from eco.status.client import request

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path
    from ssl import SSLContext

    from eco.core.model import Observation
    from eco.status.page import Page

log = logging.getLogger(__name__)

MANUAL = "https://github.com/Quentin-M/etcd-cloud-operator/blob/HEAD/docs"
SOON, LATER = 60.0, 600.0
"""Seconds that something lasts before it is told: while nobody can write or somebody has to choose, and otherwise."""
TURN = 60.0
"""Seconds that each node waits for the one before it: two looks in quiet, until it has heard what that one told."""
OVER = 60.0
"""Seconds without it after which something is over."""
PACE = 5.0
DEADLINE = 10.0
FIRST_PAUSE, LONGEST_PAUSE = 10.0, 3600.0
HOURLY = 20
"""Messages in an hour, at most; further ones wait."""
TIRED = 3
"""Failures in a row that a person should hear of."""
DAY = 86400.0

STANDSTILL = frozenset({Situation.WAITING_FOR_QUORUM, Situation.RESEEDING, Situation.FROZEN})
"""No quorum serves: one matter, however it goes on."""
CHOICES = frozenset({Situation.ALIEN, Situation.BEREFT, Situation.BLIND, Situation.CONTRADICTION})
MUTE = "messages to people cannot be sent"
WHAT = "What people were told"

_ADDRESS = re.compile(r"https?://[!-~]+")
_NUMBERS = re.compile(r"(?<![\w.-])\d[\d.,:/]*\b")
"""Numbers by themselves, which change while nothing new is said; those in names stay."""


class Matter(Struct, frozen=True):
    """Something that a person should know. `mark` is the same on every node that sees it."""

    mark: str
    says: str
    patience: float = LATER
    ends: bool = True
    """Whether it is worth a word when it is over."""


class Memory(Struct, frozen=True):
    """What this node has told and not yet called over; it outlives the agent."""

    told: tuple[Matter, ...] = ()


def matters(page: Page, wall: float) -> Iterator[Matter]:
    """What a person should know of this page; `wall` is the time since 1970."""
    situation = Situation(page.report.situation)
    said = f"{situation.value}: {page.report.because}\n{MANUAL}/situations/{situation.value}.md"
    if situation in STANDSTILL:
        yield Matter(mark("no quorum"), said, SOON)
    if situation in CHOICES:
        yield Matter(mark(situation.value), said, SOON)
    for alarm in page.alarms:
        if raised := refusing([alarm]):
            yield Matter(mark(raised), alarm, SOON)
        elif not alarm.startswith((f"{situation.value}: ", MUTE)):
            yield Matter(mark(alarm), alarm)
    voting = sorted(row.name for row in page.members if row.role == "voter" and row.raft_index is not None)
    if page.report.serving and 0 < len(voting) < (page.desired or 0):
        said = f"of {page.desired} nodes, only {', '.join(voting)} vote\n{MANUAL}/alerts/EcoMembersMissing.md"
        yield Matter(mark("too few voters"), said)
    founded = instant(page.founding.at) if page.founding else None
    if page.lost and page.founding and founded is not None and wall - founded < DAY:
        said = f"recovered as generation {page.founding.number}; {page.lost.says}\n{MANUAL}/alerts/EcoWritesLost.md"
        yield Matter(mark(f"lost with g{page.founding.number}"), said, 0.0, ends=False)


def mark(sentence: str) -> str:
    """The same for the same thing said again, on whichever node."""
    return sha256(_NUMBERS.sub("", sentence).encode()).hexdigest()[:12]


class Notices:
    """Tells people. `file` holds the webhook's address, None for nobody to tell; `memory` is where it is remembered
    what was told."""

    def __init__(self, file: Path | None, memory: Path, *, now: Callable[[], float], wall: Callable[[], float]) -> None:
        self._file = file
        self._memory = memory
        self._now = now
        self._wall = wall
        known = remembered.recall(Memory, memory, WHAT) if file else None
        self._told = {matter.mark: matter for matter in known.told} if known is not None else {}
        self._standing: dict[str, tuple[Matter | None, float]] = {}
        """What there is by mark, None for what is over, and since when."""
        self._spoken_for: frozenset[str] = frozenset()
        self._rank = 0
        self._who = ""
        self._sent: list[float] = []
        self._failures, self._trouble, self._not_before = 0, "", 0.0

    @property
    def marks(self) -> tuple[str, ...]:
        """What this node has told, for the others to know."""
        return tuple(sorted(self._told))

    def told(self) -> tuple[str, ...]:
        """What a person should know of the messages themselves."""
        return (f"{MUTE}: {self._trouble}",) if self._failures >= TIRED else ()

    def seen(self, o: Observation, page: Page) -> None:
        """A new look, and the page that was made of it."""
        now, there = self._now(), {matter.mark: matter for matter in matters(page, self._wall())}
        before = self._standing
        self._standing = {each: (there.get(each), now) for each in {*there, *self._told}}
        for each, (matter, since) in before.items():
            if each in self._standing and (matter is None) == (each not in there):
                self._standing[each] = (there.get(each), since)
        reports = {name: sight.value for name, sight in o.peers.items() if isinstance(sight, Known)}
        self._spoken_for = frozenset(each for report in reports.values() for each in report.told)
        self._rank = sorted({o.me, *reports}).index(o.me)
        self._who = f"etcd {o.cluster}, {o.me}"

    async def run(self) -> None:
        """Tell what is due, for ever."""
        while self._file is not None:
            await asyncio.sleep(PACE)
            await self.turn()

    async def turn(self) -> None:
        """Tell what is due now."""
        for each, (matter, since) in list(self._standing.items()):
            if self._now() < self._not_before or not self._may_speak():
                return
            lasted, earlier = self._now() - since, self._told.get(each)
            if matter is not None and earlier is None:
                due = each not in self._spoken_for and lasted >= matter.patience + TURN * self._rank
                if due and await self._say(matter.says):
                    self._remember({**self._told, each: matter})
            if matter is None and earlier is not None and lasted >= OVER:
                said = not earlier.ends or await self._say(f"over: {_first_line(earlier.says)}")
                if said:
                    self._remember({other: told for other, told in self._told.items() if other != each})

    def _may_speak(self) -> bool:
        self._sent = [at for at in self._sent if self._now() - at < LONGEST_PAUSE]
        return len(self._sent) < HOURLY

    async def _say(self, sentence: str) -> bool:
        """Whether it arrived."""
        try:
            await self._post(f"{self._who}: {sentence}")
        except (Unavailable, Corrupt, Refused, ConfigError) as trouble:
            self._failures += 1
            self._trouble = str(trouble).rstrip(".")
            self._not_before = self._now() + min(FIRST_PAUSE * 2 ** min(self._failures - 1, 10), LONGEST_PAUSE)
            log.warning("A message could not be sent: %s.", self._trouble, extra={"event": "notice.failed"})
            return False
        self._failures, self._trouble = 0, ""
        self._sent.append(self._now())
        log.info("A message was sent: %s", _first_line(sentence), extra={"event": "notice.sent"})
        return True

    async def _post(self, said: str) -> None:
        if self._file is None:
            return
        scheme, host, port, path = await asyncio.to_thread(_address, self._file)
        context = await asyncio.to_thread(_trusting) if scheme == "https" else None
        body, kind = json.dumps({"text": _plain(said)}).encode(), ("Content-Type", "application/json")
        answer = await request("POST", host, port, path, deadline=DEADLINE, headers=(kind,), body=body, ssl=context)
        if answer.status // 100 != 2:  # noqa: PLR2004 - 200 to 299: taken
            raise Refused(f"{host} answers with status {answer.status}")

    def _remember(self, told: dict[str, Matter]) -> None:
        self._told = told
        remembered.remember(self._memory, Memory(tuple(told.values())), WHAT)


def _address(file: Path) -> tuple[str, str, int, str]:
    """Scheme, host, port and path. Raises `ConfigError`, which names the file and nothing in it."""
    address = text(file).strip()
    try:
        parts = urlsplit(address if _ADDRESS.fullmatch(address) else "")
        host, port = parts.hostname, parts.port
    except ValueError:
        host, port = None, None
    if not host:
        raise Refused(f"{file} does not hold one address that begins with https://")
    path = f"{parts.path or '/'}{'?' if parts.query else ''}{parts.query}"
    return parts.scheme, host, port or (443 if parts.scheme == "https" else 80), path


def _first_line(said: str) -> str:
    return said.partition("\n")[0]


def _trusting() -> SSLContext:
    import ssl  # noqa: PLC0415 - needed by few, and slow to import

    return ssl.create_default_context()


def _plain(said: str) -> str:
    """As chats want it that read markup: nothing that another machine wrote calls everybody."""
    return said[:3000].replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
