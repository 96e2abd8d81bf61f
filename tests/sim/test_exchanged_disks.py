"""A disk on which a first start is due comes to another machine. etcd goes by the address of the machine: started
there, it would be that machine's voter, with an empty log."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.sim.stage import Stage, healthy
from tests.sim.stories import SEED, WELL, followers, played, serving, told

if TYPE_CHECKING:
    from eco.sim.machine import Machine

A_WHILE = 20.0


async def cut_before(stage: Stage, machine: Machine, effect: str) -> None:
    """Until it has lost its power, on the verge of this effect."""

    def ambush(label: str) -> None:
        if label == effect:
            machine.ambush = None
            machine.lose_power()

    machine.ambush = ambush
    await stage.until(lambda _: machine.ambush is None, WELL, f"it comes to {effect}")


def test_a_voter_does_not_start_on_the_join_of_another() -> None:
    async def story(stage: Stage) -> None:
        voter = followers(stage)[0]
        stage.provider.desired += 1
        new = stage.add("d")
        new.start_agent()
        await cut_before(stage, new, "start.stamp")
        empty = new.volume

        new.exchange(voter)
        new.lose_power()
        await stage.for_seconds(A_WHILE)

        assert empty.files is None
        new.exchange(voter)
        await stage.until(healthy("abcd"), WELL, "all serve")

    told("abc", story)


def test_a_voter_keeps_its_data_although_another_has_joined_over_it() -> None:
    async def story(stage: Stage) -> None:
        voter = followers(stage)[0]
        own, files = voter.volume, voter.volume.files
        assert files is not None
        stage.provider.desired += 1
        new = stage.add("d")
        new.start_agent()
        await cut_before(stage, new, "join.stamp")
        new.exchange(voter)
        await cut_before(stage, new, "aside.member")

        new.exchange(voter)
        await stage.until(healthy("abcd"), WELL, "all serve")

        assert own.files is files
        assert files.member in serving(stage).voters()

    told("abc", story)


@pytest.mark.parametrize("late", "ac")
def test_a_founder_does_not_start_on_the_empty_disk_of_another(late: str) -> None:
    stage = Stage(SEED, "abc")

    async def story() -> None:
        stage.start()
        slow, voter = stage.machines[late], stage.machines["b"]
        await cut_before(stage, slow, "start.member")
        await stage.until(lambda _: stage.judge.acknowledged > 0, WELL, "two of them serve")
        empty = slow.volume

        slow.exchange(voter)
        await stage.for_seconds(A_WHILE)

        assert empty.files is None
        slow.exchange(voter)
        await stage.until(healthy("abc"), WELL, "all serve")
        stage.judge.whole()

    played(stage, story)
