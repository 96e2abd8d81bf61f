"""A pod that was deleted by force runs on where its kubelet does not hear of it. Its name leads to the next pod."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.core.model import Medium
from eco.sim.disk import Volume
from eco.sim.ports import Port, StageProvider
from eco.sim.stage import Stage, healthy
from tests.sim.stories import BORN, LONG, SEED, followers, generations, played

if TYPE_CHECKING:
    from eco.core.model import Group
    from eco.sim.machine import Machine

PACE, STARTING = 1.0, 2.0
"""Seconds in which a pod hears what its watches tell, and in which a new one is started."""


def delete_by_force(old: Machine, monkeypatch: pytest.MonkeyPatch, *, refused: bool) -> None:
    """It reaches everybody, and nobody reaches it. The API server has `refused` its token since, or answers on."""
    stage, name, agent, process = old.stage, old.name, old.agent, old.process
    assert agent is not None
    assert process is not None
    plain, mine = StageProvider.look, stage.provider.name_of(old.volume)
    last = replace(stage.provider.group(stage.loop.time()), identity="stage", medium=stage.provider.medium, volume=mine)

    async def look(provider: StageProvider) -> Group:
        if provider is agent.world.provider and refused:
            return replace(last, volumes=(), partial="the API server says 401: Unauthorized")
        group = stage.provider.group(stage.loop.time())
        deleted = {stage.provider.name_of(m.volume) for m in stage.machines.values() if not m.listed}
        existing = tuple(volume for volume in group.volumes if volume not in deleted)
        return replace(last if provider is agent.world.provider else await plain(provider), volumes=existing)

    async def at_home(address: str, patience: float) -> Machine:
        return old if address == name else await go(address, patience)

    api = agent.world.api
    assert isinstance(api, Port)
    go = api._go
    monkeypatch.setattr(StageProvider, "look", look)
    monkeypatch.setattr(api, "_go", at_home)
    old.name = process.machine = f"{name}-old"
    old.listed, stage.machines[old.name] = False, old
    successor = stage.add(name, Volume(f"next-{name}"))
    stage.later(STARTING, successor.start_agent)


@pytest.mark.parametrize("refused", [True, False])
@pytest.mark.parametrize("medium", [Medium.EPHEMERAL, Medium.PERSISTENT])
def test_it_does_not_join_again_under_the_name_of_the_next_one(
    monkeypatch: pytest.MonkeyPatch, medium: Medium, *, refused: bool
) -> None:
    """Each would take the other's learner for its own: remove it, or start a second etcd with its id."""

    async def story() -> None:
        stage.start()
        await stage.until(healthy("abc"), BORN, "born")
        old = followers(stage)[0]
        files = old.volume.files

        delete_by_force(old, monkeypatch, refused=refused)
        await stage.until(lambda _: "does not confirm my volume" in stage.scene(), LONG, "held back", every=0.1)
        await stage.for_seconds(LONG)

        assert old.volume.files is files
        assert healthy("abc")(stage)

    monkeypatch.setattr("eco.sim.ports.PROVIDER_PACE", PACE)
    stage = Stage(SEED, "abc")
    stage.provider.claims, stage.provider.medium = True, medium
    played(stage, story)


@pytest.mark.parametrize("seed", [6, 7, 14, 20])
def test_no_cluster_is_founded_beside_a_majority_whose_claims_were_deleted_too(
    monkeypatch: pytest.MonkeyPatch, seed: int
) -> None:
    """The new pods prove their disks empty at once. With these dice the old ones' next sign of life is late."""

    async def story() -> None:
        stage.start()
        await stage.until(healthy("abc"), BORN, "born")
        await stage.for_seconds(30 + 1.3 * seed)
        old = [stage.machines[name] for name in "bc"]

        for machine in old:
            delete_by_force(machine, monkeypatch, refused=True)
        stage.network.parts = {machine.name: 1 for machine in old}
        await stage.for_seconds(LONG)

        assert generations(stage) == [1]
        for machine in old:
            machine.lose_power()
            machine.volume.wipe()
        await stage.until(lambda _: generations(stage)[-1] > 1, LONG, "founded, once they have ended")

    monkeypatch.setattr("eco.sim.ports.PROVIDER_PACE", PACE)
    stage = Stage(seed, "abc")
    stage.provider.claims = True
    played(stage, story, loses=True)
