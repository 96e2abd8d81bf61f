"""The page in a real Chromium: it follows, holds what its reader holds, asks twice, and reads well aloud."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any, Literal

import pytest
from axe_playwright_python.async_playwright import Axe
from msgspec.structs import replace

from eco.core.steps import Hold
from eco.status.sheet import Reader, sheet
from tests.status.browser import MISSING, browser, chromium
from tests.status.situations import page as prepared
from tests.status.test_status_api import TOKEN, Agent
from tests.status.wire import serving
from tests.status.worlds import decision, page_of

if TYPE_CHECKING:
    from playwright.async_api import Browser, Page

pytestmark = pytest.mark.skipif(not chromium(), reason=MISSING)

PATIENCE = 60_000
"""Milliseconds: a browser shares the machine with other tests."""


async def opened(running: Browser, port: int, *, script: bool = True, **view: Any) -> Page:
    context = await running.new_context(
        java_script_enabled=script, http_credentials={"username": "me", "password": TOKEN}, **view
    )
    context.set_default_timeout(PATIENCE)
    page = await context.new_page()
    await page.goto(f"http://127.0.0.1:{port}/")
    return page


async def test_the_page_in_a_browser() -> None:
    """One browser for all of it: to start one takes longer than what is done in it."""
    agent = Agent(page_of())
    async with serving(agent.api) as server, browser() as running:
        page = await opened(running, server.port)
        complaints: list[str] = []
        page.on("console", lambda message: complaints.append(message.text))
        await follows(page, agent)
        await asks(page, agent)
        assert [each for each in complaints if "Security Policy" in each or "Error:" in each] == []
        for scheme in ("light", "dark"):
            await reads_well(await opened(running, server.port, color_scheme=scheme))
        await fits(await opened(running, server.port, viewport={"width": 320, "height": 640}))
        await asks_without_a_script(await opened(running, server.port, script=False), agent)
        await follows_where_the_link_had_the_token_in_it(running, server.port, agent)


async def follows(page: Page, agent: Agent) -> None:
    """What changes is changed in place: who is at a button stays there, whatever comes to stand above it."""
    await page.get_by_role("link", name="Sign in").click()
    button = page.locator("summary", has_text="Take a snapshot")
    await button.focus()
    await page.keyboard.press("Enter")
    agent.page = page_of(d=decision(step=Hold("b has caught up"), alarms=("the first one",)))
    await page.locator("#node-a", has_text="b has caught up").wait_for()
    assert await button.evaluate("it => it === document.activeElement && it.parentElement.open")


async def asks(page: Page, agent: Agent) -> None:
    """A button does nothing before it is confirmed, and then says what came of it."""
    agent.asked.clear()
    await page.locator("summary", has_text="Pause").click()
    await page.get_by_text("only watches until somebody resumes it").wait_for()
    assert agent.asked == []
    await page.get_by_role("button", name="Pause now").click()
    await page.locator("output", has_text="Not done: a is leaving").wait_for()
    assert agent.asked == ["pause"]


async def asks_without_a_script(page: Page, agent: Agent) -> None:
    agent.asked.clear()
    await page.goto(page.url + "sign-in")
    await page.goto(page.url + "?still")
    await page.locator("summary", has_text="Pause").click()
    await page.get_by_role("button", name="Pause now").click()
    await page.get_by_role("heading", name="Not done").wait_for()
    assert agent.asked == ["pause"]


async def follows_where_the_link_had_the_token_in_it(running: Browser, port: int, agent: Agent) -> None:
    """As the one that `eco dev` prints. Such a page may fetch nothing by a path alone."""
    page = await (await running.new_context()).new_page()
    page.set_default_timeout(PATIENCE)
    await page.goto(f"http://me:{TOKEN}@127.0.0.1:{port}/sign-in")
    agent.page = page_of(d=decision(step=Hold("c has caught up")))
    await page.locator("#node-a", has_text="c has caught up").wait_for()
    await asks(page, agent)


async def reads_well(page: Page) -> None:
    """By the rules of axe-core: contrast, names, order, landmarks."""
    found = await Axe().run(page)
    assert found.violations_count == 0, found.generate_report()


async def fits(page: Page) -> None:
    """Nobody has to scroll sideways on a narrow phone."""
    assert await page.evaluate("document.documentElement.scrollWidth") <= 320


async def test_a_page_whose_agent_is_gone_says_so_and_can_still_be_read() -> None:
    agent = Agent(replace(page_of()))
    async with browser() as running:
        async with serving(agent.api) as server:
            page = await opened(running, server.port)
        await page.get_by_text("its agent does not answer any more").wait_for()
        await reads_well(page)


@pytest.mark.parametrize("scheme", ["light", "dark"])
async def test_bad_days_read_as_well_as_good_ones(scheme: Literal["light", "dark"]) -> None:
    """Between them these have every colour, an alarm, and the buttons."""
    days = [await asyncio.to_thread(prepared, name) for name in ("no-quorum", "paused", "full")]
    async with browser() as running:
        page = await running.new_page(color_scheme=scheme)
        for day in days:
            await page.set_content(sheet(day, Reader(still=True, may_ask=True)).decode(), timeout=PATIENCE)
            await reads_well(page)
