"""A staging cluster is pointed at production's store by mistake, says ALIEN, and is put right."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.core.decision import Situation
from eco.core.model import MEMBER, DataSet, Loss, Stamp
from eco.sim.disk import Aside
from eco.sim.stage import Provider, Stage, healthy
from eco.sim.store import Objects
from eco.snapshots.naming import NEWEST, manifest_key
from tests.sim.plays import copied
from tests.sim.stories import (
    INSTANT,
    LONG,
    SEED,
    WELL,
    destroy,
    founded,
    generations,
    holds,
    leave_only,
    mount_late,
    order,
    played,
    sign_of_life,
    stop_before_the_store_is_back,
    wipe,
)
from tests.sim.test_human_mistakes import says
from tests.sim.test_other_times import put_back
from tests.sim.test_reverts_and_more import off, on

if TYPE_CHECKING:
    from eco.sim.disk import Volume
    from eco.sim.machine import Machine


def two_clusters() -> tuple[Stage, Objects]:
    """The stage, on which two clusters serve by right, and the store of the second."""
    stage = Stage(SEED, "abc", snapshots_every=60.0)
    stage.judge.obeying = stage.judge.unrelated = True
    return stage, Objects(stage.rng, lambda *_: None, stage.context)


async def both_serve(stage: Stage, store: Objects) -> list[Machine]:
    """Gives the machines of staging, which has a roster, and has seen more elections than production."""
    group, staging = Provider(stage, 1, identity="staging"), []
    for name in "st":
        machine = stage.add(name)
        staging.append(machine)
        machine.store, machine.provider, group.desired = store, group, len(staging)
        machine.start_agent()
        await stage.for_seconds(60)
    for _ in range(4):
        for machine in staging:
            machine.kill_etcd()
        await stage.for_seconds(30)
    stage.start()
    await stage.until(founded(1), WELL, "production is born")
    await stage.for_seconds(60)
    return staging


async def point(stage: Stage, machines: list[Machine], store: Objects, *, etcd_stays: bool) -> None:
    for machine in machines:
        machine.kill_agent() if etcd_stays else machine.stop_agent()
    await stage.until(lambda _: etcd_stays or all(m.agent is None for m in machines), WELL, "stopped")
    for machine in machines:
        machine.store = store
        machine.supervise()


def snapshots(store: Objects) -> dict[str, bytes]:
    return {key: data for key, data in store.objects.items() if "/snapshots/" in key}


@pytest.mark.parametrize("etcd_stays", [False, True])
def test_it_leaves_neither_a_snapshot_nor_a_sign_of_life_there(*, etcd_stays: bool) -> None:
    stage, own = two_clusters()

    async def story() -> None:
        staging = await both_serve(stage, own)

        await point(stage, staging, stage.store, etcd_stays=etcd_stays)
        for _ in range(200):
            await stage.for_seconds(1)
            assert sign_of_life(stage)["generation"] == 1
        assert {m.agent.decision.situation for m in staging if m.agent and m.agent.decision} == {Situation.ALIEN}
        await point(stage, staging, own, etcd_stays=False)

        takers = {json.loads(data).get("by") for key, data in snapshots(stage.store).items() if key.endswith(".json")}
        assert takers & {*"abc"}
        assert not takers & {*"st"}

    played(stage, story, loses=True)


@pytest.mark.parametrize("recovered", [False, True])
def test_its_snapshots_are_neither_restored_over_a_survivor_nor_deleted(*, recovered: bool) -> None:
    """They were copied there, or stored before the registry could be read."""
    stage, own = two_clusters()

    async def story() -> None:
        staging = await both_serve(stage, own)
        if recovered:
            wipe(staging[1])
            await stage.until(lambda _: any("/00000002/" in key for key in snapshots(own)), WELL, "of generation 2")
            await stage.for_seconds(5)
        production, strange = stage.clusters[stage.judge.charters[1].cluster_id], snapshots(own)
        stage.store.objects.update(strange)
        taken = len(stage.snapshots)
        await stage.for_seconds(600)
        await stage.until(lambda _: holds(stage.machines["a"], production.committed), WELL, "in step", every=INSTANT)
        acknowledged = production.committed.writes()

        destroy(stage, "bc")
        await stage.until(founded(2), WELL, "recovered")

        assert acknowledged <= stage.clusters[stage.judge.charters[2].cluster_id].committed.writes()
        assert len(stage.snapshots) > taken
        assert {key for key in strange if key.endswith(".zst")} <= stage.store.objects.keys()

    played(stage, story, loses=True)


def test_the_snapshots_of_a_drill_on_a_copy_of_the_store_are_not_restored_over_a_survivor() -> None:
    """They have this registry's id and the number of a generation that was founded here, too."""
    stage, own = two_clusters()

    async def story() -> None:
        await both_serve(stage, own)
        registry_id = next(json.loads(d)["registry_id"] for d in snapshots(stage.store).values() if b"raw_size" in d)
        for key, data in snapshots(own).items():
            copy = json.dumps(json.loads(data) | {"registry_id": registry_id}).encode() if b"raw_size" in data else data
            stage.store.objects[key] = copy
        production = stage.clusters[stage.judge.charters[1].cluster_id]
        await stage.until(lambda _: holds(stage.machines["a"], production.committed), WELL, "in step", every=INSTANT)
        acknowledged = production.committed.writes()

        destroy(stage, "bc")
        await stage.until(founded(2), WELL, "recovered")

        assert acknowledged <= stage.clusters[stage.judge.charters[2].cluster_id].committed.writes()

    played(stage, story, loses=True)


def test_its_snapshots_do_not_stand_for_the_final_one_where_the_registry_was_not_seen() -> None:
    """They reach further by their terms, and the last look, of a store that was down, cannot tell whose they are."""
    stage, own = two_clusters()

    async def story() -> None:
        await both_serve(stage, own)
        stage.store.objects.update(snapshots(own))
        production, machines = stage.clusters[stage.judge.charters[1].cluster_id], [stage.machines[n] for n in "abc"]
        stage.store.down = "503"
        await stage.for_seconds(30)

        await stop_before_the_store_is_back(stage, machines)
        for machine in machines:
            machine.supervised = True
            wipe(machine)
        await stage.until(founded(2), WELL, "recovered")

        assert production.committed.writes() <= stage.clusters[stage.judge.charters[2].cluster_id].committed.writes()

    played(stage, story, loses=True)


def test_its_snapshots_do_not_hide_that_the_newest_of_ours_cannot_be_read() -> None:
    """A newer eco has written that one, and theirs rank above it by their names."""
    stage, own = two_clusters()

    async def story() -> None:
        await both_serve(stage, own)
        await stage.for_seconds(70)
        off(stage)
        newest = max(key for key, data in snapshots(stage.store).items() if b"raw_size" in data)
        stage.store.objects[newest] = json.dumps(json.loads(stage.store.objects[newest]) | {"version": 99}).encode()
        stage.store.objects.update(snapshots(own))

        for name in "abc":
            stage.machines[name].volume.wipe()
        on(stage, "abc")
        await stage.for_seconds(2 * LONG)

        assert 2 not in stage.judge.charters
        assert f"one may be newer than all that can be read: the manifest {newest[2:]}" in says(stage.machines["a"])

    played(stage, story, loses=True)


def stored(store: Objects) -> list[str]:
    """The snapshots as an order names them, by generation and revision."""
    return sorted(key.partition("/")[2] for key in snapshots(store) if key.endswith(".zst"))


def test_who_begins_from_its_snapshot_is_told_that_everything_is_lost() -> None:
    stage, own = two_clusters()

    async def story() -> None:
        await both_serve(stage, own)
        stage.store.objects.update(snapshots(own))
        theirs = stored(own)[-1]

        destroy(stage, "bc")
        await order(stage, 2, snapshot=theirs, accept_data_loss=True)
        await stage.until(founded(2), WELL, "recovered")

        charter = stage.judge.charters[2]
        assert charter.source == theirs
        assert charter.loss == Loss(
            0, 0, "everything that generation 1 held is lost: the snapshot is another cluster's"
        )

    played(stage, story, loses=True)


def test_its_snapshot_counts_no_more_once_a_later_order_names_another() -> None:
    stage, own = two_clusters()

    async def story() -> None:
        await both_serve(stage, own)
        ours, theirs = stored(stage.store)[0], stored(own)[-1]
        stage.store.objects.update(snapshots(own))

        destroy(stage, "bc")
        await order(stage, 2, snapshot=theirs, accept_data_loss=True)
        await order(stage, 2, snapshot=ours)
        await stage.until(founded(2), WELL, "recovered")

        assert stage.judge.charters[2].source == MEMBER

    played(stage, story, loses=True)


async def left_by_staging(stage: Stage, store: Objects, left: str) -> Volume:
    """The volume of a machine of staging, which is no more, with what is `left` on it."""
    _, machine = await both_serve(stage, store)
    for name in "st":
        stage.take_away(name, gone=False)
    volume, stamp, files = machine.volume, machine.volume.stamp, machine.volume.files
    assert stamp is not None
    assert files is not None
    assert files.log is not None
    if left.startswith("damaged data"):
        files.damage = "crc mismatch"
        volume.stamp = None if left.endswith("without a stamp") else stamp
    elif left != "data":
        old = DataSet("t", "old", stamp.generation, stamp.incarnation, *files.log.rank)
        volume.asides["old"] = Aside(data=old, files=files, cluster=stamp.cluster, registry_id=stamp.registry_id)
        fresh = Stamp("t", stage.draw(), stage.draw(), stamp.cluster, stamp.registry_id)
        volume.files, volume.stamp = None, None if left == "old data" else fresh
    return volume


@pytest.mark.parametrize("left", ["old data", "old data and a stamp", "damaged data"])
def test_what_it_has_left_on_a_newcomers_disk_is_not_recovered_from(left: str) -> None:
    stage, own = two_clusters()

    async def story() -> None:
        volume = await left_by_staging(stage, own, left)
        production = stage.clusters[stage.judge.charters[1].cluster_id]
        await stage.until(lambda _: holds(stage.machines["a"], production.committed), WELL, "in step", every=INSTANT)
        acknowledged = production.committed.writes()

        destroy(stage, "bc")
        stage.add("d", volume).start_agent()
        await stage.until(founded(2), WELL, "recovered")

        assert acknowledged <= stage.clusters[stage.judge.charters[2].cluster_id].committed.writes()

    played(stage, story, loses=True)


def test_its_old_data_tells_of_no_setback() -> None:
    stage, own = two_clusters()

    async def story() -> None:
        stage.add("d", await left_by_staging(stage, own, "old data and a stamp")).start_agent()
        await stage.for_seconds(LONG)

        assert generations(stage) == [1]

    played(stage, story, loses=True)


def test_a_recovery_that_waits_for_its_data_names_the_way_out() -> None:
    stage, own = two_clusters()

    async def story() -> None:
        volume = await left_by_staging(stage, own, "data")

        destroy(stage, "bc")
        stage.add("d", volume).start_agent()
        await stage.for_seconds(LONG)

        assert "a: FROZEN: awaiting d, which holds the data of another cluster" in stage.scene()

    played(stage, story, loses=True)


def test_its_disk_in_the_place_of_a_voters_is_called_anothers_whatever_its_generation() -> None:
    stage, own = two_clusters()

    async def story() -> None:
        volume = await left_by_staging(stage, own, "data")
        assert volume.stamp is not None
        volume.stamp = replace(volume.stamp, generation=2)

        off(stage, "b")
        stage.machines["c"].mount(volume)
        await stage.for_seconds(60)

        assert "c, whose disk holds the data of another: put the right one back" in stage.scene()

    played(stage, story, loses=True)


@pytest.mark.parametrize("left", ["old data and a stamp", "damaged data without a stamp"])
def test_who_has_its_stamp_or_its_data_leaves_the_founding_to_another(left: str) -> None:
    stage, own = two_clusters()

    async def story() -> None:
        volume = await left_by_staging(stage, own, left)

        destroy(stage, "abc")
        for machine in (stage.add("d", volume), stage.add("e"), stage.add("f")):
            machine.start_agent()
        await stage.until(founded(2), WELL, "recovered")

        assert stage.judge.charters[2].by == "e"

    played(stage, story, loses=True)


def test_its_longer_log_on_a_further_node_does_not_hold_up_a_cluster_that_was_set_back() -> None:
    """Both are of generation 1."""
    stage, own = two_clusters()

    async def story() -> None:
        disk = (await both_serve(stage, own))[0].volume
        before = {name: copied(stage.machines[name].volume) for name in "abc"}
        await stage.for_seconds(120)
        destroy(stage, "st")
        off(stage)
        put_back(stage, before, "abc")
        logs = [image.files.log for image in before.values() if image.files and image.files.log]
        stage.clusters[stage.judge.charters[1].cluster_id].committed = max(logs, key=lambda entry: entry.rank)
        stage.add("d", disk).start_agent()
        await stage.for_seconds(5)

        on(stage)

        await stage.until(healthy("abc"), WELL, "well")

    played(stage, story, loses=True)


@pytest.mark.parametrize("gone", ["bc", "abc"])
def test_an_order_for_its_snapshot_is_not_carried_out_unless_it_accepts_the_loss(gone: str) -> None:
    """The command refuses such an order; `POST /recover` writes it."""
    stage, own = two_clusters()

    async def story() -> None:
        await both_serve(stage, own)
        stage.store.objects.update(snapshots(own))
        theirs = stored(own)[-1]

        stage.store.down = "503"
        for name in gone:
            wipe(stage.machines[name])
        await stage.for_seconds(10)
        stage.store.recover()
        await order(stage, 2, snapshot=theirs)
        await stage.for_seconds(LONG)
        assert generations(stage) == [1]
        assert "is another cluster's" in says(stage.machines["a"])

        await order(stage, 2, snapshot=theirs, accept_data_loss=True)
        await stage.until(founded(2), WELL, "recovered")
        assert stage.judge.charters[2].source == theirs

    played(stage, story, loses=True)


def test_its_name_of_the_newest_stays_until_it_is_deleted() -> None:
    """It ranks above ours: meanwhile nothing tells of a snapshot that the store's list lacks."""
    stage, own = two_clusters()

    async def story() -> None:
        await both_serve(stage, own)
        (pointer,) = (key for key in snapshots(own) if key.endswith(NEWEST))
        theirs = stage.store.objects[pointer] = own.objects[pointer]
        before = stored(stage.store)[-1]

        await stage.for_seconds(70)
        assert stored(stage.store)[-1] > before
        assert stage.store.objects[pointer] == theirs

        del stage.store.objects[pointer]
        await stage.until(lambda _: pointer in stage.store.objects, WELL, "named anew")
        assert json.loads(stage.store.objects[pointer])["manifest"] == manifest_key(stored(stage.store)[-1])

    played(stage, story, loses=True)


@pytest.mark.parametrize("deleted", [(".json",), (".zst",), (".json", ".zst")])
def test_its_name_of_the_newest_holds_up_no_recovery_once_that_snapshot_is_deleted(deleted: tuple[str, ...]) -> None:
    stage, own = two_clusters()

    async def story() -> None:
        await both_serve(stage, own)
        ours = stored(stage.store)[-1]
        assert stored(own)[-1] > ours
        kept = {key: data for key, data in snapshots(own).items() if key.endswith(NEWEST) or not key.endswith(deleted)}
        stage.store.objects.update(kept)

        for name in "abc":
            wipe(stage.machines[name])
        await stage.until(founded(2), WELL, "recovered")

        assert stage.judge.charters[2].source == ours

    played(stage, story, loses=True)


@pytest.mark.parametrize("fate", ["new disk", "unlisted"])
def test_its_log_that_was_told_of_holds_up_no_recovery(fate: str) -> None:
    """One of its machines was in production's group by mistake. Without the store nobody can tell whose data that is.
    Where it falls silent, the survivor has only a peer's word for it."""
    stage, own = two_clusters()

    async def story() -> None:
        stray, _ = await both_serve(stage, own)
        off(stage, "st")
        await leave_only(stage, "a", but="bst")
        off(stage, "ab")
        stage.machines["b"].volume.wipe()
        stage.store.down, stray.store, stray.provider = "503", stage.store, stage.provider
        on(stage, "abs" if fate == "new disk" else "bs")
        await stage.for_seconds(60)

        if fate == "new disk":
            mount_late(stray)
        else:
            stray.lose_power()
            stray.listed = False
        await stage.for_seconds(20)
        stage.store.recover()
        on(stage, "a")

        await stage.until(founded(2), LONG, "recovered")

    played(stage, story, loses=True)
