"""A data directory lies on a network file system. The provider knows nothing of it, and calls its instance gone."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from eco.agent.cautions import NONE
from eco.core.model import Group, Medium
from eco.sim.disk import Volume
from eco.sim.stage import Provider, Stage, healthy
from tests.sim.stories import (
    INSTANT,
    LONG,
    SEED,
    WELL,
    destroy,
    followers,
    founded,
    frozen,
    generations,
    lasting_learner,
    leader,
    leave_only,
    mount_late,
    played,
    serving,
    told,
    wipe,
)
from tests.sim.test_members_off_the_record import awaited_while_its_volume_is_late, left_with
from tests.sim.test_other_times import put_back
from tests.sim.test_removed_members import kept, removed
from tests.sim.test_restored_stores import recover
from tests.sim.test_reverts_and_more import off, on
from tests.sim.test_set_back import images, power_cycled
from tests.sim.test_who_had_come_how_far import serves

if TYPE_CHECKING:
    from eco.sim.machine import Machine

SHARE = "nfs4=filer:/etcd,path=/c"


class OwnAnswer(Provider):
    """What some machines are told of the whole group: it may fail them alone."""

    def group(self, now: float) -> Group:
        whole = self.stage.provider.group(now)
        instances = tuple(machine.instance for _, machine in sorted(self.stage.machines.items()))
        return Group(instances, whole.desired, whole.gone)


async def joined(stage: Stage, share: str = SHARE) -> None:
    stage.provider.desired = 3
    stage.add("c", Volume(share)).start_agent()
    await stage.until(healthy("abc"), WELL, "joined")
    await stage.for_seconds(100)


async def awaited(stage: Stage, share: str = SHARE) -> None:
    """Every instance has ended, and n is new."""
    await joined(stage, share)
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

        await kept(stage, share)

    told("ab", story)


@pytest.mark.parametrize("share", ["cifs=//filer/etcd,path=/c", "fuse.glusterfs=filer:etcd,path=/c"])
def test_so_is_a_share_of_another_kind(share: str) -> None:
    told("ab", lambda stage: awaited(stage, share), loses=True)


def test_it_is_known_again_although_another_machine_has_mounted_it() -> None:
    async def story(stage: Stage) -> None:
        await awaited(stage)

        stage.provider.desired, share = 2, replace(stage.away.pop(SHARE), id=f"{SHARE},machine=0123456789ab")
        stage.add("o", share).start_agent()

        await kept(stage, share)

    told("ab", story)


def test_a_copy_of_it_does_not_end_the_wait() -> None:
    async def story(stage: Stage) -> None:
        await awaited(stage)

        stage.provider.desired = 2
        stage.add("o", replace(stage.away[SHARE], id="nfs4=filer:/etcd,path=/copy")).start_agent()
        await stage.for_seconds(LONG)

        assert generations(stage) == [1]

    told("ab", story)


@pytest.mark.parametrize("provider", ["knows less", "is silent"])
def test_nor_does_a_copy_whose_node_has_only_the_stamp_to_go_by(provider: str) -> None:
    """It is older than the snapshot, so that it is the turn of n, whose provider is well."""

    async def story(stage: Stage) -> None:
        await joined(stage)
        copy = replace(images(stage)["c"], id="nfs4=filer:/etcd,path=/copy")
        await stage.for_seconds(100)
        await leave_only(stage, "c")
        stage.take_away("c", gone=True, kept=True)
        stage.provider.desired, newcomer, heir = 2, stage.add("n"), stage.add("o", copy)
        newcomer.provider, heir.provider = OwnAnswer(stage), OwnAnswer(stage)
        stage.start()
        await stage.until(frozen(heir), WELL, "frozen")

        if provider == "is silent":
            heir.provider.down = True
        else:
            heir.provider.partial = "the volumes cannot be asked for"
        await stage.for_seconds(LONG)
        assert generations(stage) == [1]

        stage.provider.desired, share = 3, stage.away.pop(SHARE)
        stage.add("p", share).provider = heir.provider = newcomer.provider
        stage.machines["p"].start_agent()

        await kept(stage, share)

    told("ab", story, snapshots_every=60)


async def known_by_its_word(stage: Stage, share: Volume) -> Machine:
    """The only voter that is left, to which the learner d has told of more. The store has refused d's record, and that
    voter was cut off as it came."""
    await stage.for_seconds(20)
    cluster, behind = serving(stage), followers(stage)[0]
    stage.store.cut.add(leader(stage).name)  # so it stays a learner
    stage.store.readers.add("d")
    stage.provider.desired, learner = 4, stage.add("d", share)
    learner.start_agent()
    await stage.until(lambda _: len(cluster.members) == 4, WELL, "let in", every=INSTANT)
    behind.kill_etcd()  # the next one tells nothing without a quorum
    await left_with(stage, behind, learner)
    learner.power_on()
    await stage.until(lambda _: frozen(learner)(stage) and frozen(behind)(stage), WELL, "frozen", every=INSTANT)
    learner.set_paused(paused=True)  # as if its data took long to be made ready
    await stage.for_seconds(40)
    return behind


@pytest.mark.parametrize("end", ["mounted", "order"])
def test_a_learner_that_is_known_only_by_what_it_has_told_is_awaited(end: str) -> None:
    async def story(stage: Stage) -> None:
        share = Volume(SHARE)
        behind = await known_by_its_word(stage, share)

        stage.take_away("d", gone=True, kept=True)
        await stage.for_seconds(LONG)
        assert generations(stage) == [1]
        assert all(words in stage.scene() for words in ("d, which has told of more", "its data lies on a share"))

        if end == "order":
            await recover(stage, behind.name)
            await stage.until(founded(2), WELL, "recovered")
        else:
            share.paused = False
            stage.add("o", stage.away.pop(SHARE)).start_agent()
            await kept(stage, share)

    told("abc", story, loses=end == "order")


def test_a_newcomer_that_has_never_heard_it_awaits_it_too() -> None:
    """The voter's disk is lost, too, so that it is for the first by name to go on from a snapshot."""

    async def story(stage: Stage) -> None:
        share = Volume(SHARE)
        behind = await known_by_its_word(stage, share)

        stage.take_away("d", gone=True, kept=True)
        behind.volume.wipe()
        stage.add("A").start_agent()
        await stage.for_seconds(3 * LONG)
        assert generations(stage) == [1]

        share.paused = False
        stage.add("o", stage.away.pop(SHARE)).start_agent()

        await kept(stage, share)

    told("abc", story)


@pytest.mark.parametrize("returns", [True, False], ids=["mounted", "order"])
def test_what_it_has_told_is_not_taken_back_by_an_empty_mount_point(*, returns: bool) -> None:
    async def story(stage: Stage) -> None:
        share = Volume(SHARE)
        await known_by_its_word(stage, share)
        share.paused = False
        stage.store.readers.clear()

        await awaited_while_its_volume_is_late(stage, stage.machines["d"], returns=returns)

    told("abc", story, loses=not returns)


def test_nor_by_an_older_copy_of_a_local_disk_on_a_machine_of_the_same_image() -> None:
    """Their file systems have one UUID, on the same device. The provider of the copy's node fails."""

    async def story(stage: Stage) -> None:
        disk = Volume("uuid=1,device=sdb,path=/,machine=d")
        older = (await known_by_its_word(stage, disk)).volume.files
        disk.paused, copy = False, replace(images(stage)["d"], id="uuid=1,device=sdb,path=/,machine=o")
        assert copy.files is not None
        assert older is not None
        copy.files.log = copy.files.applied = older.log
        copy.cautions = None, NONE
        stage.store.readers.clear()
        stage.add("o", copy).start_agent()
        stage.later(30.0, lambda: stage.provider.cut.add("o"))
        stage.later(60.0, stage.provider.heal)

        await awaited_while_its_volume_is_late(stage, stage.machines["d"], returns=True)

    told("abc", story)


@pytest.mark.parametrize("fate", ["wiped", "deleted", "ephemeral"])
def test_it_is_taken_back_where_that_volume_is_no_more(fate: str) -> None:
    stage = Stage(SEED, "abc")
    stage.provider.claims = fate == "deleted"

    async def story() -> None:
        stage.start()
        await stage.until(healthy("abc"), WELL, "born")
        await known_by_its_word(stage, Volume("v-d"))
        learner = stage.machines["d"]

        if fate == "wiped":
            wipe(learner)
        else:
            stage.provider.medium = Medium.EPHEMERAL if fate == "ephemeral" else Medium.PERSISTENT
            del learner.volumes[mount_late(learner).id]

        await stage.until(founded(2), WELL, "recovered")

    played(stage, story, loses=True)


@pytest.mark.parametrize("end", ["mounted", "order"])
def test_images_await_the_share_of_a_learner_that_has_told_of_more(end: str) -> None:
    async def story(stage: Stage) -> None:
        stage.away["v-d"] = Volume(SHARE)
        before = await power_cycled(stage)
        await stage.for_seconds(60)
        await lasting_learner(stage, on_record=False)
        await stage.for_seconds(20)
        off(stage)
        stage.store.recover()
        put_back(stage, before, "abc")
        on(stage, "d")
        await stage.for_seconds(3)
        on(stage)
        await stage.until(frozen(stage.machines["a"]), WELL, "frozen", every=INSTANT)

        stage.take_away("d", gone=True, kept=True)
        await stage.for_seconds(3 * LONG)
        assert not serves(stage)
        assert "its data lies on a share" in stage.scene()

        if end == "order":
            stage.judge.obeying = True
            await recover(stage, "a")
        else:
            stage.add("o", stage.away.pop(SHARE)).start_agent()
        await stage.until(serves, WELL, "it goes on")

    told("abc", story, loses=end == "order")


def test_data_that_was_moved_to_a_share_is_awaited_where_the_provider_knows_less_than_it_could() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        stage.provider.partial, c = "the volumes cannot be asked for", stage.machines["c"]
        c.lose_power()
        share = replace(images(stage)["c"], id=SHARE)
        c.volumes.clear()
        c.mount(share)
        await stage.for_seconds(LONG)

        await leave_only(stage, "c")
        stage.take_away("c", gone=True, kept=True)
        stage.provider.partial, stage.provider.desired = "", 1
        stage.add("n").start_agent()
        await stage.for_seconds(2 * LONG)
        assert generations(stage) == [1]

        stage.provider.desired = 2
        stage.add("o", stage.away.pop(SHARE)).start_agent()

        await kept(stage, share)

    told("abc", story)


@pytest.mark.parametrize("attaches", [True, False], ids=["with a root volume", "without"])
@pytest.mark.parametrize("role", ["learner", "removed"])
def test_so_is_that_of_who_is_no_voter(role: str, *, attaches: bool) -> None:
    async def story(stage: Stage) -> None:
        stage.provider.attaches, share = attaches, Volume(SHARE)
        stage.away["v-d"] = share
        if role == "learner":
            await stage.for_seconds(60)
            await lasting_learner(stage)
            await stage.for_seconds(20)
            await leave_only(stage, "d")
            stage.store.recover()
        else:
            await stage.for_seconds(60)
            stage.provider.desired = 3
            stage.add("d").start_agent()
            await stage.until(healthy("abd"), WELL, "grown")
            await removed(stage, "d")
            destroy(stage, "ab")
        stage.take_away("d", gone=True, kept=True)
        stage.provider.desired = 1
        stage.add("n").start_agent()
        await stage.for_seconds(LONG)
        assert generations(stage) == [1]
        assert all(words in stage.scene() for words in ("awaiting d, ", "its data lies on a share"))

        stage.provider.desired = 2
        stage.add("o", stage.away.pop(SHARE)).start_agent()

        await kept(stage, share)

    told("abc" if role == "learner" else "ab", story, loses=True)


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


@pytest.mark.parametrize("end", ["mounted", "order"])
def test_a_group_that_has_all_its_data_on_shares_comes_back(end: str) -> None:
    stage = Stage(SEED, "")
    shares = {heir: Volume(f"nfs4=filer:/etcd,path=/{heir}") for heir in "nop"}

    async def story() -> None:
        stage.provider.desired = 3
        for name, share in zip("abc", shares.values(), strict=True):
            stage.add(name, share).start_agent()
        await stage.until(healthy("abc"), WELL, "born")
        await stage.for_seconds(100)
        for name in "abc":
            stage.take_away(name, gone=True, kept=end == "mounted" or name == "a")

        for heir, share in shares.items():
            stage.add(heir, stage.away.pop(share.id, None)).start_agent()
            await stage.for_seconds(LONG)
        if end == "order":
            assert generations(stage) == [1]
            assert "ask eco recover" in stage.scene()
            await recover(stage, "n", "b", "c")

        await stage.until(healthy("nop"), WELL, "well")

    played(stage, story, loses=end == "order")
