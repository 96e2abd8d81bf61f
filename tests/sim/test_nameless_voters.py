"""The store was emptied or is away, and a log alone tells who the voters are: by id, and by addresses of then."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

import pytest

from eco.core.model import Order
from tests.sim.stories import LONG, WELL, founded, leave_only, told
from tests.sim.test_restored_stores import recover, restore
from tests.sim.test_reverts_and_more import off, on
from tests.sim.test_who_had_come_how_far import serves

if TYPE_CHECKING:
    from eco.sim.stage import Stage


@pytest.mark.parametrize(("addresses", "giver"), [("ba", "a"), ("ba", "b"), ("cb", "b")])
def test_a_node_at_the_address_of_another_voter_is_not_registered_as_both(addresses: str, giver: str) -> None:
    """Nobody could call the other one lost: a node of that name reports."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        await leave_only(stage, "ab")
        off(stage)
        restore(stage, {})
        for name, address in zip("ab", addresses, strict=True):
            stage.machines[name].address = address
        on(stage)
        await stage.for_seconds(60)
        stage.store.denied = {"a", "b"} - {giver}
        agent = stage.machines[giver].agent
        assert agent is not None
        await agent.world.registry.order(Order(1, 0, stage.draw(), "a person", "", ()))
        await stage.until(founded(1), WELL, "given back")
        stage.store.heal()

        names = [voter.name for voter in stage.judge.charters[1].founders]
        assert len(set(names)) == len(names)
        for _ in names:
            await stage.for_seconds(LONG / 2)
            if not serves(stage):
                await recover(stage, giver, *set(re.findall(r"--lost (\w+)", stage.scene())))
        await stage.until(serves, WELL, "it serves")

    told("abcde", story)


def test_a_node_without_store_and_provider_does_not_await_its_own_member() -> None:
    async def story(stage: Stage) -> None:
        others = sorted(v.member_id for v in stage.judge.charters[1].founders if v.name != "a")
        off(stage)
        stage.store.down, stage.provider.cut = "503", {"a"}

        on(stage, "a")
        await stage.for_seconds(30)

        assert f"no quorum serves; awaiting {' and '.join(others)}\n" in stage.scene()

    told("abc", story)
