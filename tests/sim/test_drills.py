"""A recovery is practised on a copy of the store, and all that the drill has filed is copied back into the real one.

By the records the cluster has been followed by a newer generation then, of which nothing is left but snapshots.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.orders.prospect import prospect
from eco.sim import etcd
from eco.sim.agent import CLUSTER
from eco.sim.stage import Provider, Stage, healthy
from eco.sim.store import Objects
from tests.sim.stories import (
    AVAILABLE,
    BORN,
    LONG,
    SEED,
    WELL,
    destroy,
    founded,
    generations,
    leave_only,
    next_beat,
    order,
    played,
    serving,
    wipe,
    wipe_all,
)
from tests.sim.test_copied_stores import burn, take_out
from tests.sim.test_data_that_is_put_right import rescued
from tests.sim.test_restored_stores import looked, recover
from tests.sim.test_reverts_and_more import off, on
from tests.sim.test_set_back import images

if TYPE_CHECKING:
    from eco.core.policy import Policy
    from eco.sim.etcd import Cluster
    from tests.sim.stories import Story

WAY_OUT = "move snapshots/00000002/ out of the store"


async def drill(stage: Stage, number: int = 2) -> dict[str, bytes]:
    """x recovers the cluster from a copy of the store, as this generation, and is destroyed. Returns what it has
    written there."""
    store, before = Objects(stage.rng, lambda *_: None, stage.context), dict(stage.store.objects)
    store.objects = dict(before)
    machine = stage.add("x")
    machine.store, machine.provider = store, Provider(stage, 1, gone={*"abc"})
    stage.network.parts = {"x": 1}
    machine.start_agent()
    assert machine.agent is not None
    for burnt in range(2, number):
        await machine.agent.world.registry.burn(burnt, evidence="an order was withdrawn", nonce=stage.draw())
    await stage.until(lambda _: any(f"/snapshots/{number:08}/" in key for key in store.objects), WELL, "drilled")
    await stage.for_seconds(30)
    destroy(stage, "x")
    return {key: data for key, data in store.objects.items() if before.get(key) != data}


def rehearsed(story: Story, policy: Policy | None = None) -> Stage:
    """The stage after a story that begins with a cluster that has a snapshot."""
    stage = Stage(SEED, "abc", snapshots_every=60.0, policy=policy)
    stage.judge.obeying = stage.judge.unrelated = True

    async def all_of_it() -> None:
        stage.start()
        await stage.until(healthy("abc"), BORN, "born")
        await stage.for_seconds(70)
        await story(stage)

    return played(stage, all_of_it, loses=True)


async def outage(stage: Stage, how: str, copied: tuple[str, ...] = ("/",)) -> Cluster:
    """The drill's objects with one of these in their keys are `copied` back, and the real cluster, which is returned,
    loses its quorum."""
    filed = {key: data for key, data in (await drill(stage)).items() if any(part in key for part in copied)}
    real = serving(stage)
    if how == "off during the copy":  # the drill's sign of life stays in the place of its own
        off(stage)
    stage.store.objects |= filed
    await stage.for_seconds(40)
    if how == "two are destroyed":
        await leave_only(stage, "a")
    elif how == "all are wiped":
        wipe_all(stage)
    else:
        off(stage)
        on(stage)
    await stage.for_seconds(LONG)
    return real


@pytest.mark.parametrize("policy", [None, AVAILABLE], ids=["safe", "available"])
@pytest.mark.parametrize("how", ["power cut", "off during the copy", "two are destroyed"])
def test_its_snapshot_is_not_restored_over_logs_that_went_on_beside_it(how: str, policy: Policy | None) -> None:
    async def story(stage: Stage) -> None:
        real = await outage(stage, how)
        assert generations(stage) == [1]
        assert WAY_OUT in stage.scene()

        take_out(stage, "/snapshots/00000002/")
        await stage.until(founded(3), WELL, "recovered")

        assert real.committed.writes() <= stage.clusters[stage.judge.charters[3].cluster_id].committed.writes()

    rehearsed(story, policy)


def test_its_snapshot_is_not_restored_in_the_place_of_the_real_ones() -> None:
    async def story(stage: Stage) -> None:
        await outage(stage, "all are wiped")
        assert generations(stage) == [1]

        take_out(stage, "/snapshots/00000002/")
        await stage.until(healthy("abc"), WELL, "recovered")

        assert stage.judge.charters[3].source.startswith("snapshots/00000001/")

    rehearsed(story)


def test_who_goes_on_from_its_snapshot_has_to_accept_the_loss_and_is_told_of_it() -> None:
    async def story(stage: Stage) -> None:
        await outage(stage, "power cut")
        seen = prospect(await looked(stage, "a"), stage.policy)
        assert WAY_OUT in seen.obstacle
        assert "what generation 1 wrote beside generation 2" in seen.loss

        await recover(stage, "a")
        await stage.for_seconds(LONG)
        assert generations(stage) == [1]

        await order(stage, 3, accept_data_loss=True)
        await stage.until(healthy("abc"), WELL, "recovered")

        loss = stage.judge.charters[3].loss
        assert loss is not None
        assert "what generation 1 wrote beside generation 2" in loss.says
        assert loss.seconds is None

    rehearsed(story)


@pytest.mark.parametrize("how", ["off during the copy", "two are destroyed"])
def test_nor_where_nothing_was_written_since_it_began(how: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The drill has heard of every write, and its snapshot lacks the last ones all the same."""

    async def story(stage: Stage) -> None:
        monkeypatch.setattr(etcd, "WRITES", 0.0)
        await stage.for_seconds(15)

        await outage(stage, how)

        assert generations(stage) == [1]
        assert WAY_OUT in stage.scene()

    rehearsed(story)


def test_nor_over_a_generation_whose_number_it_has_burnt() -> None:
    """The real cluster has been recovered meanwhile, and the copy overwrites the charter of that."""

    async def story(stage: Stage) -> None:
        filed = await drill(stage, 3)
        for name in "bc":
            wipe(stage.machines[name])
        await stage.until(lambda _: founded(2)(stage) and healthy("abc")(stage), WELL, "recovered")
        real = serving(stage)
        off(stage)
        stage.store.objects |= filed
        on(stage)
        await stage.for_seconds(LONG)
        assert generations(stage) == [1, 2]
        assert "move snapshots/00000003/ out of the store" in stage.scene()

        take_out(stage, "/snapshots/00000003/")
        await stage.until(healthy("abc"), WELL, "recovered")

        assert real.committed.writes() <= serving(stage).committed.writes()

    rehearsed(story)


@pytest.mark.parametrize(
    ("how", "copied"),
    [
        ("off during the copy", ("/snapshots/", "/alive.json")),
        ("two are destroyed", ("/snapshots/",)),
        ("all are wiped", ("/snapshots/",)),
    ],
)
def test_nor_by_a_plain_order_where_its_charter_was_not_copied(how: str, copied: tuple[str, ...]) -> None:
    async def story(stage: Stage) -> None:
        real = await outage(stage, how, copied)

        await recover(stage, "a")
        await stage.for_seconds(LONG)
        assert generations(stage) == [1]
        assert WAY_OUT in stage.scene()

        take_out(stage, "/snapshots/00000002/")
        await stage.until(founded(3), WELL, "recovered")

        kept = stage.judge.stored[max(stage.snapshots)].log if how == "all are wiped" else real.committed
        assert kept.writes() <= stage.clusters[stage.judge.charters[3].cluster_id].committed.writes()

    rehearsed(story)


def test_nor_unasked_where_the_real_cluster_has_burnt_its_number() -> None:
    async def story(stage: Stage) -> None:
        filed = await drill(stage)
        await burn(stage, 2)
        stage.store.objects |= {key: data for key, data in filed.items() if "/snapshots/" in key}
        await stage.for_seconds(40)

        await leave_only(stage, "a")
        await stage.for_seconds(LONG)

        assert generations(stage) == [1]
        assert WAY_OUT in stage.scene()

    rehearsed(story)


def test_rosters_that_it_has_left_under_a_burnt_number_cost_no_proof() -> None:
    async def story(stage: Stage) -> None:
        await burn(stage, 2)
        stage.store.objects |= {f"{CLUSTER}/rosters/00000002/00000001.json": b"{}"}
        await stage.for_seconds(40)
        stage.network.parts = {"a": 1, "b": 2, "c": 3}
        await stage.for_seconds(30)
        await order(stage, 3)
        await stage.for_seconds(30)

        stage.network.heal()
        await stage.until(founded(3), WELL, "recovered")

        assert stage.judge.charters[3].loss is None

    rehearsed(story)


def test_one_late_disk_tells_of_no_second_history_although_its_charter_is_lost() -> None:
    async def story(stage: Stage) -> None:
        wipe_all(stage)
        await stage.until(lambda _: any("/snapshots/00000002/" in key for key in stage.store.objects), WELL, "saved")
        await stage.until(healthy("abc"), WELL, "recovered")
        await stage.for_seconds(LONG)
        late = images(stage)["c"]
        wipe_all(stage)
        take_out(stage, "/charters/00000002")
        await stage.for_seconds(30)
        await recover(stage, "a")
        await stage.until(lambda _: any("/snapshots/00000003/" in key for key in stage.store.objects), WELL, "saved")
        await stage.until(healthy("abc"), WELL, "recovered")

        off(stage)
        for machine in stage.machines.values():
            machine.volume.wipe()
        stage.machines["c"].mount(late)
        on(stage)

        await stage.until(founded(4), WELL, "recovered")
        assert "/00000003/" in stage.judge.charters[4].source

    rehearsed(story)


def test_a_sign_of_life_that_lands_late_tells_of_no_second_history() -> None:
    async def story(stage: Stage) -> None:
        before = dict(stage.store.objects)
        await next_beat(stage)
        late = {key: data for key, data in stage.store.objects.items() if key.endswith("alive.json")}
        stage.store.objects |= {key: before[key] for key in late}
        wipe_all(stage)
        await stage.until(lambda _: any("/snapshots/00000002/" in key for key in stage.store.objects), WELL, "saved")
        await stage.for_seconds(30)

        wipe_all(stage)
        stage.store.objects |= late

        await stage.until(founded(3), WELL, "recovered")

    rehearsed(story)


def test_a_generation_does_not_go_on_beside_itself() -> None:
    """Its founder had data of an earlier cluster in `eco/old/`, whose generation had the same number."""

    async def story(stage: Stage) -> None:
        old = rescued(stage.machines["a"])
        off(stage)
        stage.store.objects = {}
        wipe_all(stage)
        stage.machines["a"].volume.asides["rescued"] = old
        await stage.for_seconds(30)
        await order(stage, 1, accept_data_loss=True)
        await stage.until(healthy("abc"), WELL, "born anew")
        await stage.for_seconds(LONG)

        wipe_all(stage)

        await stage.until(founded(2), WELL, "recovered")

    rehearsed(story)


def test_its_voters_are_not_awaited_in_silence_where_the_provider_has_never_heard_of_them() -> None:
    async def story(stage: Stage) -> None:
        stage.store.objects |= await drill(stage)
        stage.provider.gone.remove("x")
        await stage.for_seconds(40)
        real = serving(stage)
        off(stage)
        on(stage)

        await stage.until(lambda _: "ask eco recover" in stage.scene(), WELL, "told")
        assert "--lost x" in prospect(await looked(stage, "a"), stage.policy).obstacle
        await recover(stage, "a", "x")
        await stage.until(lambda _: WAY_OUT in stage.scene(), WELL, "told")
        take_out(stage, "/snapshots/00000002/")
        await stage.until(healthy("abc"), WELL, "recovered")

        assert real.committed.writes() <= serving(stage).committed.writes()

    rehearsed(story)


# ---------------------------------------------------------------- on copies of the disks


def booted_copies() -> Stage:
    """The same dice give the same cluster once more: these are its copies, in a network of their own. They boot, which
    begins a term, and take a snapshot of the same generation."""

    async def story(stage: Stage) -> None:
        before = set(stage.snapshots)
        off(stage)
        for machine in stage.machines.values():
            machine.skew = 10.0  # else that snapshot may have the very name of a real one
        on(stage)
        await stage.until(lambda _: stage.snapshots.keys() > before, WELL, "saved")

    return rehearsed(story)


async def copy_back_the_snapshot(stage: Stage, copies: Stage) -> str:
    """The real cluster serves on, and is given the last snapshot of its copies, whose key is returned."""
    key = [*copies.snapshots][-1]
    await stage.for_seconds(LONG)
    stage.store.objects |= {where: data for where, data in copies.store.objects.items() if stem(key) in where}
    stage.entries |= copies.entries
    return key


def stem(key: str) -> str:
    return key.removesuffix(".db.zst")


@pytest.mark.parametrize("how", ["two are destroyed", "all are wiped"])
def test_a_later_term_does_not_outrank_what_was_committed_beside_it(how: str) -> None:
    copies = booted_copies()

    async def story(stage: Stage) -> None:
        key = await copy_back_the_snapshot(stage, copies)
        if how == "two are destroyed":
            await leave_only(stage, "a")
            real = stage.clusters[stage.judge.charters[1].cluster_id].committed
        else:
            wipe_all(stage)
            real = stage.judge.stored[max(stage.snapshots)].log
        await stage.for_seconds(LONG)
        assert generations(stage) == [1]
        assert f"move {key} and its manifest out of the store" in stage.scene()

        take_out(stage, stem(key))
        await stage.until(founded(2), WELL, "recovered")

        assert real.writes() <= stage.clusters[stage.judge.charters[2].cluster_id].committed.writes()

    rehearsed(story)
