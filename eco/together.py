"""Several questions at once, for a task that lives on when one of them fails.

Not by `asyncio.TaskGroup`: before Python 3.13 a failure there leaves the asking task counted as cancelled, and in
Debian 12's 3.11.2 its next `asyncio.timeout` then ends it, without a word.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, TypeVar

if TYPE_CHECKING:
    from collections.abc import Coroutine, Iterable

T = TypeVar("T")


async def together(questions: Iterable[Coroutine[object, object, T]]) -> tuple[T, ...]:
    """The answers, in order; the first fault is raised as it is, when the other questions have ended."""
    asked = [asyncio.create_task(question) for question in questions]
    try:
        return tuple(await asyncio.gather(*asked))
    finally:
        # `gather` passes a cancellation on, and a second one would end a task in the middle of its clean-up.
        if unanswered := [task for task in asked if not task.done() and (task.cancelling() or task.cancel())]:
            await asyncio.wait(unanswered)
