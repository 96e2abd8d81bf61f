"""A stream in pieces that are worth a request, or a sync."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, AsyncIterator, Callable


async def portions(parts: AsyncIterator[bytes], least: Callable[[], int]) -> AsyncGenerator[bytes]:
    """The same bytes in pieces of at least so many; only the last may be smaller."""
    gathered: list[bytes] = []
    size = 0
    async for part in parts:
        gathered.append(part)
        size += len(part)
        if size >= least():
            portion = b"".join(gathered)
            gathered.clear()
            size = 0
            yield portion
            del portion  # it may be a large part of all memory that there is
    if size:
        yield b"".join(gathered)
