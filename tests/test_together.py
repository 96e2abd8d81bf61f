from __future__ import annotations

import asyncio

import pytest

from eco.together import together


async def test_who_is_cancelled_waits_until_every_question_has_cleaned_up() -> None:
    asked, cleaned = asyncio.Barrier(3), []

    async def question(turns: int) -> None:
        try:
            await asked.wait()
            await asyncio.Event().wait()
        finally:
            for _ in range(turns):
                await asyncio.sleep(0)
            cleaned.append(turns)

    asking = asyncio.create_task(together([question(0), question(20)]))
    await asked.wait()
    asking.cancel()

    with pytest.raises(asyncio.CancelledError):
        await asking
    assert cleaned == [0, 20]
