"""A snapshot that reaches the store while the disks are lost is the one to recover from."""

from __future__ import annotations

import pytest

from eco.sim.stage import Stage, healthy
from tests.sim.stories import BORN, WELL, played


def saves(stage: Stage) -> bool:
    return any(m.agent is not None and m.agent.world.care.facts.saving for m in stage.machines.values())


@pytest.mark.parametrize("seed", range(6))
@pytest.mark.parametrize("names", ["a", "abc"])
def test_a_recovery_awaits_the_snapshot_that_is_on_its_way(names: str, seed: int) -> None:
    """The agents live on, and one of them has read all of it from its etcd."""
    stage = Stage(seed, names, snapshots_every=60)

    async def story() -> None:
        stage.start()
        await stage.until(healthy(names), BORN, "born")
        await stage.until(lambda stage: bool(stage.snapshots), WELL, "backed up")
        await stage.until(lambda stage: not saves(stage), WELL, "at rest")
        stage.store.upload, before = 5.0 + 3 * seed, set(stage.snapshots)
        await stage.until(saves, WELL, "at the next", every=0.1)
        await stage.for_seconds(4)
        for machine in stage.machines.values():
            machine.kill_etcd()
            machine.volume.wipe()
        await stage.until(healthy(names), WELL, "recovered")
        assert stage.judge.charters[2].source not in before

    played(stage, story, loses=True)
