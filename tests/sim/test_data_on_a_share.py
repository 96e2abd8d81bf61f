"""A data directory lies on a network file system. The provider knows nothing of it, and calls its instance gone."""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.sim.disk import Volume
from eco.sim.stage import healthy
from tests.sim.stories import LONG, WELL, destroy, founded, generations, leave_only, told
from tests.sim.test_removed_members import kept
from tests.sim.test_restored_stores import recover

if TYPE_CHECKING:
    from eco.sim.stage import Stage

SHARE = "nfs4=filer:/etcd,path=/c"


async def joined(stage: Stage) -> None:
    stage.provider.desired = 3
    stage.add("c", Volume(SHARE)).start_agent()
    await stage.until(healthy("abc"), WELL, "joined")
    await stage.for_seconds(100)


async def awaited(stage: Stage) -> None:
    """Every instance has ended, and n is new."""
    await joined(stage)
    await leave_only(stage, "c")
    stage.take_away("c", gone=True, kept=True)
    stage.provider.desired = 1
    stage.add("n").start_agent()
    await stage.for_seconds(LONG)

    assert generations(stage) == [1]
    assert "its data lies on a share" in stage.scene()
    assert "eco recover --lost c" in stage.scene()


def test_it_is_awaited_and_gone_on_from_on_another_instance() -> None:
    async def story(stage: Stage) -> None:
        await awaited(stage)

        stage.provider.desired, share = 2, stage.away.pop(SHARE)
        stage.add("o", share).start_agent()
        await stage.for_seconds(60)
        await recover(stage, "n", "c")

        await kept(stage, share)

    told("ab", story)


def test_an_order_ends_the_wait() -> None:
    async def story(stage: Stage) -> None:
        await awaited(stage)

        await recover(stage, "n", "c")

        await stage.until(founded(2), WELL, "recovered")

    told("ab", story, loses=True)


def test_a_survivor_says_why_it_waits() -> None:
    async def story(stage: Stage) -> None:
        await joined(stage)

        destroy(stage, "bc")
        await stage.for_seconds(LONG)

        assert generations(stage) == [1]
        assert "c (it has ended, and its data lies on a share" in stage.scene()

    told("ab", story)


def test_a_quorum_replaces_its_member_unasked() -> None:
    async def story(stage: Stage) -> None:
        await joined(stage)

        destroy(stage, "c")
        stage.add("d").start_agent()

        await stage.until(healthy("abd"), 2 * LONG, "replaced")

    told("ab", story)
