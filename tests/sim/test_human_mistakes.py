"""What people do beside the agents: a store that is not mounted, a group that is renamed, etcd run by hand."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.agent.cautions import NONE
from eco.core.model import Exit, Group, Medium, Order, Origin
from eco.sim.disk import Volume
from eco.sim.stage import Provider, Stage, healthy
from eco.sim.store import Objects
from tests.sim.stories import (
    INSTANT,
    LONG,
    WELL,
    destroy,
    followers,
    founded,
    generations,
    leave_only,
    order,
    serving,
    told,
    wipe,
)
from tests.sim.test_restored_stores import recover, restore

if TYPE_CHECKING:
    from eco.sim.machine import Machine


def empty_store(stage: Stage) -> Objects:
    return Objects(stage.rng, lambda *_: None, stage.context)


def reboot_with(machine: Machine, store: Objects) -> None:
    machine.lose_power()
    machine.store = store
    machine.power_on()


def says(machine: Machine) -> str:
    assert machine.agent is not None
    assert machine.agent.decision is not None
    return machine.agent.decision.because


def test_a_node_without_its_store_makes_no_registry_of_its_own_and_the_others_take_the_snapshots() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        private, owner = empty_store(stage), followers(stage)[0]

        reboot_with(owner, private)
        await stage.for_seconds(60)
        before = set(stage.judge.stored)
        await stage.for_seconds(300)
        assert set(stage.judge.stored) - before
        await leave_only(stage, owner.name)
        await stage.for_seconds(300)

        assert {key.split("/")[1] for key in private.objects} == {"greetings", "sighting.json"}
        assert "the store holds nothing of the registry" in says(owner)
        reboot_with(owner, stage.store)
        await stage.until(founded(2), WELL, "recovered")

    told("abc", story, snapshots_every=60)


def test_no_empty_cluster_is_born_where_the_data_is_deleted_and_the_store_is_not_mounted() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        private = empty_store(stage)

        for machine in stage.machines.values():
            machine.lose_power()
            machine.volume.files = None
            reboot_with(machine, private)
        await stage.for_seconds(300)

        assert not [key for key in private.objects if "/charters/" in key]
        assert all("delete eco/" in says(machine) for machine in stage.machines.values())
        for machine in stage.machines.values():
            reboot_with(machine, stage.store)
        await stage.until(founded(2), WELL, "restored")

    told("abc", story, snapshots_every=60, loses=True)


def delete_at_the_next_start(machine: Machine) -> None:
    """`pkill -9 etcd; rm -r member`: its agent, which starts it again at once, has looked between the two."""

    def delete(label: str) -> None:
        if label == "child.start":
            with machine.stage.judge.striking():
                machine.volume.files, machine.ambush = None, None

    assert machine.process is not None
    machine.ambush = delete
    machine.stage.end_process(machine.process, Exit.CRASHED, "killed")


@pytest.mark.parametrize(("names", "generation"), [("a", 2), ("abc", 1)])
def test_data_that_is_deleted_while_etcd_starts_is_no_empty_cluster(names: str, generation: int) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)

        delete_at_the_next_start(stage.machines["a"])
        await stage.for_seconds(30)

        await stage.until(healthy(names), WELL, "well")
        assert len(stage.clusters) == generations(stage)[-1] == generation

    told(names, story, snapshots_every=60, loses=generation > 1)


def test_no_empty_cluster_is_born_without_the_store_where_the_data_is_deleted_after_a_failed_start() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        private, (a,) = empty_store(stage), stage.machines.values()
        assert a.volume.files is not None
        a.volume.files.unstartable = True
        reboot_with(a, private)
        await stage.for_seconds(60)

        a.volume.files = None
        await stage.for_seconds(300)

        assert not [key for key in private.objects if "/charters/" in key]
        assert "delete eco/" in says(a)
        reboot_with(a, stage.store)
        await stage.until(founded(2), WELL, "restored")

    told("a", story, snapshots_every=60, loses=True)


def test_no_empty_cluster_is_born_of_replacements_that_were_given_another_store() -> None:
    async def story(stage: Stage) -> None:
        other = empty_store(stage)

        for old, new in zip("abc", "xyz", strict=True):
            machine = stage.add(new)
            machine.store = other
            machine.start_agent()
            await stage.for_seconds(30)
            destroy(stage, old)
        await stage.for_seconds(300)

        assert not [key for key in other.objects if "/charters/" in key]
        assert "had the records of this cluster in another store" in says(stage.machines["x"])

    told("abc", story, loses=True)


def test_who_has_seen_no_other_store_founds_nothing_beside_who_has() -> None:
    async def story(stage: Stage) -> None:
        other = empty_store(stage)

        for old, new in zip("abc", "zyx", strict=True):
            destroy(stage, old)
            await stage.for_seconds(10)
            machine = stage.add(new)
            machine.store = other
            machine.start_agent()
            await stage.for_seconds(30)
        await stage.for_seconds(300)

        assert not [key for key in other.objects if "/charters/" in key]
        assert "had the records of this cluster in another store" in says(stage.machines["x"])

    told("abc", story, loses=True)


async def accept_loss(stage: Stage, snapshot: str = "", lost: tuple[tuple[str, str], ...] = ()) -> None:
    """`eco recover --accept-data-loss`, from this snapshot if one is named."""
    agent = stage.machines["a"].agent
    assert agent is not None
    await agent.world.registry.order(Order(2, 0, stage.draw(), "a person", "", lost, snapshot, accept_data_loss=True))


@pytest.mark.parametrize("others", [False, True], ids=["the only one", "one of several, copied to a new store"])
def test_a_corrupt_snapshot_that_is_ordered_begins_no_empty_cluster(*, others: bool) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(300 if others else 30)
        a, key = stage.machines["a"], min(stage.snapshots)
        a.lose_power()
        a.volume.wipe()
        stage.rot(key)
        for record in [each for each in stage.store.objects if others and "/snapshots/" not in each]:
            del stage.store.objects[record]
        stage.judge.obeying = True

        a.power_on()
        await accept_loss(stage, key)
        await stage.for_seconds(LONG)

        assert generations(stage) == [1]
        assert f"{key}, which was ordered, cannot be restored" in says(a)
        await accept_loss(stage)
        await stage.until(founded(2), WELL, "founded from what is left")
        assert stage.judge.charters[2].origin is (Origin.SNAPSHOT if others else Origin.NOTHING)

    told("a", story, snapshots_every=60, loses=True)


def test_an_order_is_void_after_a_quorum_has_served_without_the_store() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        _, b, c = stage.machines.values()
        lost = tuple((v.name, v.incarnation) for v in stage.judge.charters[1].founders if v.name != "a")
        b.lose_power()
        c.lose_power()
        await stage.for_seconds(3)
        await accept_loss(stage, min(stage.snapshots), lost)
        await stage.for_seconds(4)

        stage.store.down = "503"
        b.power_on()
        c.power_on()
        await stage.until(healthy("abc"), WELL, "it serves")
        await stage.for_seconds(LONG)
        b.lose_power()
        c.lose_power()
        await stage.for_seconds(15)
        stage.store.recover()
        await stage.for_seconds(3 * LONG)

        assert generations(stage) == [1]
        b.power_on()
        c.power_on()
        await stage.until(healthy("abc"), WELL, "it serves again")

    told("abc", story)


@pytest.mark.parametrize("read", [True, False])
def test_an_order_is_void_for_a_node_without_data_that_has_seen_a_quorum_since(*, read: bool) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        voters = list(stage.machines.values())
        for machine in voters:
            machine.lose_power()
        stage.add("d").start_agent()
        await stage.for_seconds(60)
        await order(stage, 2, *"abc")
        if read:
            await stage.for_seconds(5)

        stage.store.down = "503"
        for machine in voters:
            machine.power_on()
        await stage.for_seconds(LONG)
        for machine in voters:
            machine.lose_power()
        await stage.for_seconds(15)
        stage.store.recover()
        await stage.for_seconds(3 * LONG)

        assert generations(stage) == [1]
        for machine in voters:
            machine.power_on()
        await stage.until(healthy("abc"), WELL, "it serves again")

    told("abc", story)


def test_no_empty_cluster_is_born_of_an_order_that_a_quorum_has_outlived() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        voters = list(stage.machines.values())
        for machine in voters:
            machine.lose_power()
            machine.listed = False
        for key in [key for key in stage.store.objects if "/snapshots/" in key]:
            del stage.store.objects[key]
        for name in "def":
            stage.add(name).start_agent()
        await stage.for_seconds(60)
        await order(stage, 2, *"abc", accept_data_loss=True)
        await stage.for_seconds(5)

        stage.store.down = "503"
        for machine in voters:
            machine.heal()
        await stage.for_seconds(LONG)
        for machine in voters:
            machine.lose_power()
            machine.listed = False
        await stage.for_seconds(15)
        stage.store.recover()
        await stage.for_seconds(2 * LONG)

        assert generations(stage) == [1]
        for machine in voters:
            machine.heal()
        await stage.for_seconds(30)

    told("abc", story)


def test_a_newcomer_whose_store_is_not_mounted_leaves_the_founding_to_another() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)

        destroy(stage, "abc")
        newcomers = [stage.add(name) for name in "def"]
        newcomers[0].store = Objects(stage.rng, lambda *_: None, stage.context)
        for machine in newcomers:
            machine.start_agent()
        await stage.until(founded(2), WELL, "recovered")

        assert stage.judge.charters[2].by == "e"

    told("abc", story, loses=True)


def test_a_newcomer_whose_disk_takes_no_more_writes_leaves_the_founding_to_another() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        destroy(stage, "abc")
        first = stage.add("d")
        first.start_agent()
        await stage.until(lambda _: first.volume.stamp is not None, WELL, "stamped", every=INSTANT)

        first.volume.trouble, first.volume.unwritable = "the disk is read-only", True
        for name in "ef":
            stage.add(name).start_agent()
        await stage.until(founded(2), WELL, "recovered")

        assert stage.judge.charters[2].by == "e"

    told("abc", story, loses=True)


def test_disks_that_were_persistent_are_not_lost_because_the_next_ones_are_ephemeral() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        for machine in stage.machines.values():
            machine.lose_power()

        stage.provider.medium = Medium.EPHEMERAL
        for machine in stage.machines.values():
            machine.mount(Volume(f"scratch-{machine.name}"))
        await stage.for_seconds(2 * LONG)

        assert generations(stage) == [1]
        assert "not known to be the one that held my data" in says(stage.machines["a"])
        for key in [each for each in stage.store.objects if "/snapshots/" in each]:
            del stage.store.objects[key]
        stage.judge.obeying = True
        await accept_loss(stage, lost=tuple((v.name, v.incarnation) for v in stage.judge.charters[1].founders))
        await stage.until(founded(2), WELL, "a person has given them up")

    told("abc", story, loses=True)


def test_nodes_that_become_ephemeral_one_by_one_take_part_again() -> None:
    async def story(stage: Stage) -> None:
        for machine in list(stage.machines.values()):
            machine.lose_power()
            stage.provider.medium = Medium.EPHEMERAL
            machine.mount(Volume(f"scratch-{machine.name}"))

            await stage.until(healthy("abc"), WELL, f"{machine.name} takes part")

    told("abc", story)


def test_nobody_founds_around_paused_nodes_whose_data_is_being_moved() -> None:
    async def story(stage: Stage) -> None:
        paused = followers(stage)
        for machine in paused:
            machine.set_paused(paused=True)
        await stage.for_seconds(5)

        for machine in paused:
            machine.kill_etcd()
            machine.volume.wipe()
        await stage.for_seconds(LONG)

        assert generations(stage) == [1]
        for machine in paused:
            machine.set_paused(paused=False)
        await stage.until(founded(2), WELL, "recovered")

    told("abc", story, loses=True)


def test_a_cluster_whose_group_is_renamed_still_beats_and_takes_its_final_snapshot() -> None:
    async def story(stage: Stage) -> None:
        cluster, machines = serving(stage), list(stage.machines.values())
        renamed, everyone = Provider(stage, 3, identity="renamed"), Group(tuple(m.instance for m in machines), 3, ())
        renamed.group = lambda _: everyone  # type: ignore[method-assign, assignment]
        for machine in machines:
            machine.provider = renamed
            machine.kill_agent()
        await stage.for_seconds(30)

        for name in "xyz":  # of the old group, and cut off from everybody
            stage.provider.written[name], stage.network.parts[name] = "xyz", 1
            stage.add(name).start_agent()
        await stage.for_seconds(400)
        assert generations(stage) == [1]
        destroy(stage, "xyz")
        for machine in machines:
            machine.stop_agent()
        await stage.until(lambda _: all(m.agent is None for m in machines), WELL, "stopped")

        assert any(cluster.committed.writes() <= snapshot.log.writes() for snapshot in stage.judge.stored.values())

    told("abc", story)


def test_what_a_person_has_etcd_write_on_frozen_data_is_kept() -> None:
    """The survivor is made ready, the store is down, and somebody runs `etcd --force-new-cluster` meanwhile."""

    async def story(stage: Stage) -> None:
        stage.judge.obeying = True
        cluster, survivor = serving(stage), stage.machines["a"]
        await leave_only(stage, "a")
        await stage.until(lambda _: 2 in survivor.volume.sides, WELL, "under way", every=INSTANT)
        stage.store.down = "503"
        await stage.for_seconds(120)
        survivor.stop_agent()
        await stage.until(lambda _: survivor.agent is None, WELL, "stopped")

        assert survivor.volume.files is not None
        me = survivor.volume.files.member
        cluster.members = {me: cluster.members[me]}
        stage.start_etcd(survivor, {"listen-client-urls": survivor.client_url})
        await stage.for_seconds(60)
        acknowledged = cluster.committed.writes()
        survivor.kill_etcd()
        stage.store.recover()
        survivor.supervise()
        await stage.until(founded(2), WELL, "recovered")
        await stage.until(healthy("a"), WELL, "serves")

        assert acknowledged <= serving(stage).committed.writes()

    told("abc", story, loses=True)


def test_a_cluster_that_is_adopted_again_comes_after_its_old_snapshots() -> None:
    """eco was taken off: `eco/` and the registry were deleted, and the snapshots of generation 2 kept."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        for machine in stage.machines.values():
            wipe(machine)
        await stage.until(founded(2), WELL, "restored")
        await stage.until(healthy("abc"), WELL, "well")
        await stage.for_seconds(100)
        stage.judge.obeying = True
        stage.judge.charters.clear()
        stage.judge.rosters.clear()
        for key in [key for key in stage.store.objects if "/snapshots/" not in key]:
            del stage.store.objects[key]

        for machine in stage.machines.values():
            machine.lose_power()
            machine.volume.stamp, machine.volume.cautions = None, (None, NONE)
            machine.power_on()
        await stage.for_seconds(200)
        assert generations(stage) == [3]
        cluster = serving(stage)
        await leave_only(stage, "a")
        acknowledged = cluster.committed.writes()
        await stage.until(founded(4), WELL, "recovered")

        assert acknowledged <= stage.clusters[stage.judge.charters[4].cluster_id].committed.writes()

    told("abc", story, snapshots_every=60, loses=True)


def test_an_order_is_void_for_a_survivor_that_has_not_joined_the_generation_that_served_since() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        await leave_only(stage, "ab")
        await stage.until(founded(2), WELL, "recovered", every=INSTANT)
        (founder,) = stage.judge.charters[2].founders
        first, other = stage.machines[founder.name], stage.machines["b" if founder.name == "a" else "a"]
        other.lose_power()
        await stage.for_seconds(30)
        first.lose_power()
        other.power_on()
        await stage.for_seconds(30)
        assert other.agent is not None
        lost = ((founder.name, founder.incarnation),)
        await other.agent.world.registry.order(Order(3, 0, stage.draw(), "a person", "", lost))
        await stage.for_seconds(5)

        stage.store.down = "503"
        first.power_on()
        await stage.for_seconds(LONG)
        first.lose_power()
        await stage.for_seconds(15)
        stage.store.recover()
        await stage.for_seconds(2 * LONG)

        assert generations(stage) == [1, 2]
        assert 3 in stage.judge.charters, "it is burnt"
        first.power_on()
        await stage.for_seconds(30)

    told("abcde", story, loses=True)


def test_beside_a_peer_with_data_an_empty_node_advises_what_keeps_that_data() -> None:
    """The store is lost for good, and two of three disks."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        await leave_only(stage, "c", but="ab")
        stage.machines["c"].set_paused(paused=True)
        for name in "ab":
            wipe(stage.machines[name])
        stage.store.cut |= {"c"}
        await stage.for_seconds(20)
        restore(stage, {})
        stage.store.heal()
        stage.machines["c"].set_paused(paused=False)
        await stage.for_seconds(60)

        said = says(stage.machines["a"])

        assert said.endswith("mount it; or, if it is lost for good, go on from the data of c: eco recover --yes")
        await recover(stage, "a")
        await stage.until(lambda _: "eco recover --lost a" in stage.scene(), WELL, "asked what no record tells")
        await recover(stage, "a", "a", "b")
        await stage.until(healthy("abc"), WELL, "recovered")

    told("abc", story, snapshots_every=0)


def test_beside_a_cluster_that_serves_from_another_store_no_empty_one_is_advised() -> None:
    async def story(stage: Stage) -> None:
        machine = stage.add("x")
        machine.store = empty_store(stage)
        destroy(stage, "a")

        machine.start_agent()
        await stage.for_seconds(60)

        assert says(machine).endswith("in another store: give this node that one")

    told("abc", story)


def test_a_loss_tells_that_what_was_given_up_is_back() -> None:
    """The generation that went back to an old snapshot has left nothing, and the best data is from before it."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(200)
        old, stage.judge.obeying = min(stage.snapshots), True
        for name in "bc":
            wipe(stage.machines[name])
        await accept_loss(stage, old)
        await stage.until(founded(2), WELL, "gone back", every=INSTANT)

        for name in "abc":
            wipe(stage.machines[name])
        await stage.until(founded(3), WELL, "recovered")

        back, again = stage.judge.charters[2], stage.judge.charters[3]
        assert back.loss is not None
        assert again.loss is not None
        assert (back.source, again.source > old) == (old, True)
        assert "is back" not in back.loss.says
        assert again.loss.says.endswith(
            f"; what generation 2 went without, as it began from {old}, is back up to that revision"
        )

    told("abc", story, snapshots_every=60, loses=True)
