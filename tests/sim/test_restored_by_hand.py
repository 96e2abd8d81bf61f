"""Every disk is lost, and a person restores a snapshot by hand, as without eco: what etcd's own tool makes is data of
another cluster to eco, and does not keep the others from going on."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from eco.core.model import Member
from eco.etcd import ids
from eco.sim.etcd import Entry, Files
from eco.sim.stage import healthy
from tests.sim.stories import WELL, founded, generations, order, told, wipe

if TYPE_CHECKING:
    from eco.sim.stage import Stage

TOKEN = "etcd-cluster"  # noqa: S105 - etcd's own default


async def restore_by_hand(stage: Stage, names: str, *, keep_stamp: bool) -> None:
    """`etcdutl snapshot restore` into the data directories of these machines; the others' disks are new."""
    await stage.until(lambda _: bool(stage.snapshots), WELL, "a snapshot is taken")
    urls = {name: (machine.peer_url,) for name, machine in stage.machines.items()}
    members = {i: Member(i, name, url) for name, url in urls.items() for i in [ids.founder_id(url, TOKEN)]}
    (saved,) = (stored.log for stored in stage.judge.stored.values())
    cluster = stage.cluster(ids.cluster_id(members), members)
    cluster.committed = Entry(None, 1, 3, revision=saved.revision, base=frozenset(saved.writes()))
    for name, machine in stage.machines.items():
        machine.lose_power()
        if name not in names or not keep_stamp:
            machine.volume.wipe()
        if name in names:
            data = Files(ids.founder_id(urls[name], TOKEN), cluster.id, cluster.committed, cluster.committed)
            machine.volume.files = data
        machine.power_on()


def test_who_holds_restored_data_is_not_awaited_once_it_is_called_lost() -> None:
    async def story(stage: Stage) -> None:
        await restore_by_hand(stage, "a", keep_stamp=False)
        await stage.until(lambda _: "or say that it is lost: eco recover --lost a" in stage.scene(), WELL, "told")

        await order(stage, 2, "a")

        await stage.until(founded(2), WELL, "b founds")
        await stage.until(lambda _: stage.scene().count("SERVING") == 2, WELL, "c joins")

    told("abc", story, snapshots_every=60, loses=True)


@pytest.mark.parametrize("names", ["a", "abc"])
def test_the_way_out_is_named_and_leads_out(names: str) -> None:
    async def story(stage: Stage) -> None:
        await restore_by_hand(stage, names, keep_stamp=True)
        await stage.until(lambda _: "move the data directory away" in stage.scene(), WELL, "told")

        for name in names:
            wipe(stage.machines[name])

        await stage.until(healthy("abc"), WELL, "well")
        assert generations(stage) == [1, 2]

    told("abc", story, snapshots_every=60, loses=True)


@pytest.mark.parametrize("whole", [True, False], ids=["the whole directory", "member alone"])
@pytest.mark.parametrize("to", ["b", "bc"])
def test_a_copy_of_another_members_data_is_not_started(to: str, whole: bool) -> None:  # noqa: FBT001
    """As runbooks for plain etcd have it: two members with one id would spoil each other."""

    async def story(stage: Stage) -> None:
        for machine in stage.machines.values():
            machine.lose_power()
        original = stage.machines["a"].volume
        for name in to:
            copy = stage.machines[name].volume
            copy.wipe()
            copy.stamp = original.stamp if whole else None
            copy.files = replace(original.files) if original.files is not None else None
        for machine in stage.machines.values():
            machine.power_on()

        if to == "bc":
            await stage.until(lambda _: stage.scene().count("move the data directory away") == len(to), WELL, "told")
            for name in to:
                wipe(stage.machines[name])
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, snapshots_every=60, loses=True)
