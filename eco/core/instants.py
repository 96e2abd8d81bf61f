"""Wall-clock text as seconds.

Snapshots carry the time at which they were taken as text. The spacing of snapshots, their retention and
the sentence on what a recovery may have lost read it; and reasons to wait (decisions 54, 57), never one to go on.
"""

from __future__ import annotations

from datetime import datetime
from functools import lru_cache


@lru_cache(maxsize=256)
def instant(text: str) -> float | None:
    """Seconds since 1970-01-01T00:00:00Z of an ISO 8601 time with its offset; None when it is none."""
    try:
        parsed = datetime.fromisoformat(text)
        return parsed.timestamp() if parsed.tzinfo is not None else None
    except (ValueError, OverflowError):
        return None
