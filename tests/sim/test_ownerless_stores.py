"""Every disk is lost, and the store lacks `cluster.json` and more: what the nodes tell a person to do leads out."""

from __future__ import annotations

from eco.core.model import Origin
from eco.core.seeding import ANEW, OWNERLESS
from eco.core.sight import Known
from eco.sim.stage import Stage, healthy
from tests.sim.stories import LONG, WELL, founded, generations, told, wipe_all
from tests.sim.test_copied_stores import take_out
from tests.sim.test_restored_stores import answer, recover

RECORDS = ("/charters/", "/rosters/", "/orders/", "/alive.json")


async def lose(stage: Stage, *parts: str) -> None:
    """Generation 2 serves, and is backed up; then every disk is lost, with the owner object and these."""
    await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
    wipe_all(stage)
    await stage.until(founded(2), WELL, "founded")
    await stage.until(healthy("abc"), WELL, "recovered")
    await stage.until(lambda _: any("/snapshots/00000002/" in key for key in stage.store.objects), WELL, "backed up")
    await stage.for_seconds(30)
    wipe_all(stage)
    take_out(stage, "/cluster.json", *parts)
    await stage.for_seconds(LONG)


def test_an_order_goes_on_behind_a_charter_that_is_lost_too() -> None:
    async def story(stage: Stage) -> None:
        await lose(stage, "/charters/00000002")
        assert "eco recover --yes goes on without them" in stage.scene()

        assert await answer(recover(stage, "a")) == Known(None)

        await stage.until(healthy("abc"), WELL, "recovered")
        assert "/00000002/" in stage.judge.charters[3].source

    assert generations(told("abc", story, loses=True)) == [1, 3]


def test_snapshots_of_no_generation_on_record_are_gone_on_from_once_the_records_are_moved_away() -> None:
    async def story(stage: Stage) -> None:
        await lose(stage, "/charters/00000002", "/snapshots/00000001/")
        await recover(stage, "a")
        await stage.for_seconds(LONG)
        assert OWNERLESS in stage.scene()

        take_out(stage, *RECORDS)

        await stage.until(healthy("abc"), WELL, "recovered")
        assert [charter.origin for charter in stage.judge.charters.values() if charter.founders] == [Origin.SNAPSHOT]
        assert "snapshots/00000002/" in stage.judge.charters[3].source

    told("abc", story, loses=True)


def test_without_a_snapshot_an_empty_cluster_takes_that_and_a_persons_word() -> None:
    async def story(stage: Stage) -> None:
        await lose(stage, "/snapshots/")
        await recover(stage, "a", accept_data_loss=True)
        await stage.for_seconds(LONG)
        assert OWNERLESS in stage.scene()

        take_out(stage, *RECORDS)
        await stage.for_seconds(LONG)
        assert ANEW in stage.scene()
        stage.judge.obeying = True  # the revisions begin again
        await recover(stage, "a", accept_data_loss=True)

        await stage.until(healthy("abc"), WELL, "begun anew")
        assert stage.judge.charters[1].loss is not None

    told("abc", story, loses=True)
