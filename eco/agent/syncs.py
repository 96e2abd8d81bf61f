"""Syncs: how long my etcd takes to have its log on the disk, which every write of a leader waits for.

etcd counts it (`etcd_disk_wal_fsync_duration_seconds` on its metrics' port); the mean since the last question but one
is what the look gets, and nothing where there was no write.
"""

from __future__ import annotations

import asyncio
import re
from typing import TYPE_CHECKING

from eco.errors import Corrupt, Unavailable
from eco.status.client import get

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable
    from ssl import SSLContext

    from eco.agent.care import Care

PACE = 5.0
"""Seconds between two questions."""
DEADLINE = 2.0
FIRST = 64 << 10
"""Bytes of etcd's metrics that are read. They are in order; to read them all would be a third of an agent's work."""
KEPT = 3
_LINE = re.compile(rb"^etcd_disk_wal_fsync_duration_seconds_(sum|count) (\S+)$", re.MULTILINE)


async def watch_syncs(care: Care, ask: Callable[[], Awaitable[tuple[float, float] | None]]) -> None:
    """Ask for ever."""
    past: list[tuple[float, float]] = []
    while True:
        await asyncio.sleep(PACE)
        told = await ask()
        past = [*past, told][-KEPT:] if told is not None else []
        care.note(sync=mean(past))


def mean(past: list[tuple[float, float]]) -> float | None:
    """Seconds a sync, by the first and the last (seconds, syncs) counted; None where there was none, or etcd was
    started anew."""
    seconds, syncs = (past[-1][0] - past[0][0], past[-1][1] - past[0][1]) if past else (0.0, 0.0)
    return round(seconds / syncs, 4) if syncs > 0 and seconds >= 0 else None


async def asked(host: str, port: int, tls: Callable[[], SSLContext | None]) -> tuple[float, float] | None:
    """Ask etcd at its port for metrics; None where it does not answer, or does not say."""
    try:
        answer = await get(host, port, "/metrics", deadline=DEADLINE, max_body=FIRST, cut=True, ssl=tls())
    except (Unavailable, Corrupt):
        return None
    return counted(answer.body)


def counted(metrics: bytes) -> tuple[float, float] | None:
    """How many seconds, and how many syncs, by etcd's metrics; None where they do not say."""
    found = {name: float(value) for name, value in _LINE.findall(metrics)}
    return (found[b"sum"], found[b"count"]) if len(found) == 2 else None  # noqa: PLR2004 - both
