"""What is remembered of an earlier outage keeps no intact majority from serving (decisions 41 and 49)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.sim.stories import WELL, told
from tests.sim.test_reverts_and_more import off, on
from tests.sim.test_who_had_come_how_far import serve, serves

if TYPE_CHECKING:
    from eco.sim.stage import Stage


async def a_returns_to_a_log_that_is_not_told(stage: Stage) -> None:
    """b stays off. c has everything, and its new agent cannot read the log of the etcd that runs."""
    off(stage, "bc")
    on(stage, "c")
    await stage.for_seconds(60)
    stage.machines["c"].kill_agent()
    await stage.for_seconds(20)

    on(stage, "a")

    await stage.until(serve("ac"), 300, "a and c serve")


def test_who_remembers_a_dead_voters_log_of_long_ago_gives_its_vote() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        off(stage)
        on(stage, "ab")
        await stage.for_seconds(2)
        assert not serves(stage)
        off(stage, "a")
        on(stage, "c")
        await stage.until(serve("bc"), WELL, "b and c serve")
        await stage.for_seconds(60)

        await a_returns_to_a_log_that_is_not_told(stage)

    told("abc", story)


def test_a_follower_that_has_caught_up_without_its_agent_does_not_say_that_it_lacks_something() -> None:
    async def story(stage: Stage) -> None:
        c = stage.machines["c"]
        await stage.for_seconds(30)
        off(stage, "c")
        await stage.for_seconds(30)
        off(stage)
        on(stage, "c")
        await stage.until(lambda _: c.process is not None, WELL, "started")
        await stage.for_seconds(10)
        c.supervised = False
        c.kill_agent()
        on(stage, "ab")
        await stage.until(serve("ab"), WELL, "a and b serve")
        await stage.for_seconds(10)
        off(stage, "a")
        await stage.for_seconds(30)
        c.supervised = True

        await a_returns_to_a_log_that_is_not_told(stage)

    told("abc", story)
