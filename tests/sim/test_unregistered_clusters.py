"""A cluster that no agent could register has lived all the same: no empty one follows it unasked (decision 56)."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.core.model import Order
from eco.sim.stage import Stage, healthy
from tests.sim.stories import LONG, WELL, start_all, told, wipe, wipe_all
from tests.sim.test_copied_stores import take_out
from tests.sim.test_data_that_is_put_right import rescued
from tests.sim.test_restored_stores import recover
from tests.sim.test_traces_of_births import forget_eco

if TYPE_CHECKING:
    from collections.abc import Callable


def without_a_quorum(stage: Stage) -> None:
    forget_eco(stage)
    stage.network.parts = {name: part for part, name in enumerate(stage.machines)}


def without_a_provider(stage: Stage) -> None:
    forget_eco(stage)
    stage.provider.down = True


def with_a_store_that_was_emptied(stage: Stage) -> None:
    stamps = {machine: machine.volume.stamp for machine in stage.machines.values()}
    without_a_quorum(stage)
    for machine, stamp in stamps.items():
        machine.volume.stamp = stamp


def with_data_that_was_set_aside(stage: Stage) -> None:
    old = rescued(stage.machines["b"])
    forget_eco(stage)
    for machine in stage.machines.values():
        wipe(machine)
    stage.machines["b"].volume.asides[old.data.place] = old


def test_agents_that_fail_to_register_it_do_not_wake_each_other_for_the_next_try() -> None:
    """Each try is written to the journal, on etcd's disk."""

    async def story(stage: Stage) -> None:
        without_a_provider(stage)
        start_all(stage)
        await stage.for_seconds(120)

        tries = [event for event in stage.trace.of("a") if event.what.startswith("Adopt: failed")]
        assert 10 < len(tries) < 50
        stage.provider.heal()
        await stage.until(healthy("abc"), 60, "registered")

    told("abc", story)


def test_a_store_that_looks_empty_does_not_take_back_that_data_was_seen() -> None:
    async def story(stage: Stage) -> None:
        without_a_provider(stage)
        start_all(stage)
        await stage.for_seconds(60)
        wipe_all(stage)
        stage.provider.heal()
        await stage.for_seconds(30)

        stage.store.objects = {}
        await stage.for_seconds(LONG)

        assert not stage.judge.charters
        stage.judge.obeying = True
        await recover(stage, "a", accept_data_loss=True)
        await stage.until(healthy("abc"), WELL, "begun anew, as ordered")
        assert stage.judge.charters[1].loss is not None

    told("abc", story, loses=True)


@pytest.mark.parametrize(
    "hindered", [without_a_quorum, without_a_provider, with_a_store_that_was_emptied, with_data_that_was_set_aside]
)
def test_no_empty_cluster_follows_data_that_an_agent_has_seen(hindered: Callable[[Stage], None]) -> None:
    async def story(stage: Stage) -> None:
        hindered(stage)
        for machine in stage.machines.values():
            machine.supervise()
        await stage.for_seconds(60)
        assert not stage.judge.charters

        for machine in stage.machines.values():
            wipe(machine)
        stage.network.parts, stage.provider.down = {}, False
        await stage.for_seconds(LONG)

        assert not stage.judge.charters
        agent = stage.machines["a"].agent
        assert agent is not None
        stage.judge.obeying = True
        await agent.world.registry.order(Order(1, 0, stage.draw(), "a person", "", (), accept_data_loss=True))
        await stage.until(healthy("abc"), WELL, "begun anew, as ordered")
        assert stage.judge.charters[1].loss is not None

    told("abc", story, loses=True)


def test_the_way_out_of_lost_charters_leads_out_for_a_cluster_that_was_adopted() -> None:
    async def story(stage: Stage) -> None:
        forget_eco(stage)
        for machine in stage.machines.values():
            machine.supervise()
        await stage.for_seconds(60)
        for machine in stage.machines.values():
            wipe(machine)
        take_out(stage, "charters/", "snapshots/")
        await stage.for_seconds(60)
        agent = stage.machines["a"].agent
        assert agent is not None
        assert agent.decision is not None
        assert "rosters/ out of the store, and say eco recover --accept-data-loss" in agent.decision.because

        take_out(stage, "alive.json", "rosters/")
        stage.judge.rosters.clear()
        stage.judge.obeying = True
        await agent.world.registry.order(Order(1, 0, stage.draw(), "a person", "", (), accept_data_loss=True))

        await stage.until(healthy("abc"), WELL, "begun anew")

    told("abc", story, loses=True)


@pytest.mark.parametrize("name", "abc")
def test_an_adopted_cluster_has_its_first_snapshot_at_once_whoever_lacks_the_store(name: str) -> None:
    """Such a node is never registered, tries none and so fails at none."""

    async def story(stage: Stage) -> None:
        forget_eco(stage)
        stage.store.cut = {name}
        for machine in stage.machines.values():
            machine.supervise()

        await stage.until(lambda _: any(key.endswith(".db.zst") for key in stage.store.objects), WELL, "saved")

    told("abc", story, loses=True)
