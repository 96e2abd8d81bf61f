"""The store has lost its records, and a provider that knows less than it could leaves out who has the data."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.core.model import Presence
from eco.sim.stage import Provider, Stage, healthy
from tests.sim.stories import LONG, SEED, WELL, destroy, generations, played, told
from tests.sim.test_restored_stores import recover, restore
from tests.sim.test_reverts_and_more import off, on

if TYPE_CHECKING:
    from eco.core.model import Group

AWAY = "the API is away"
LEFT = pytest.mark.parametrize("left", ["nothing", "snapshots"])


class FromEnvironment(Provider):
    """Of a pod without the API server, in a set that has grown since it had these."""

    names: str = ""

    def group(self, now: float) -> Group:
        whole = self.stage.provider.group(now)
        instances = tuple(self.stage.machines[name].instance for name in self.names)
        return replace(whole, instances=instances, desired=len(instances))


def without_api(stage: Stage, name: str, lists: str) -> None:
    provider = stage.machines[name].provider = FromEnvironment(stage, identity="", partial=AWAY)
    provider.names = lists


async def forgotten(stage: Stage, wiped: str, left: str) -> None:
    """All are off, these have lost their disks, and the store has no more than what is `left`."""
    await stage.for_seconds(60)
    off(stage)
    for name in wiped:
        stage.machines[name].volume.wipe()
    restore(stage, {key: data for key, data in stage.store.objects.items() if f"/{left}/" in key})


async def held_back(stage: Stage, why: str) -> None:
    await stage.for_seconds(LONG)

    assert not generations(stage)
    assert all(words in stage.scene() for words in (why, AWAY, "eco recover --accept-data-loss"))


async def scaled_down(stage: Stage) -> None:
    """Only a is desired, and awaits b, which is leaving; then the API goes away, and a's agent is started anew."""
    stage.machines["b"].presence, stage.provider.desired = Presence.LEAVING, 1
    stage.machines["a"].start_agent()
    await stage.for_seconds(30)
    without_api(stage, "a", lists="a")
    stage.machines["a"].kill_agent()


@LEFT
def test_who_was_listed_is_still_awaited(left: str) -> None:
    async def story(stage: Stage) -> None:
        await forgotten(stage, "a", left)
        on(stage, "a")

        await scaled_down(stage)

        await held_back(stage, "b may hold data")

    told("ab", story)


@pytest.mark.parametrize("end", ["a whole list", "gone", "order"])
def test_that_wait_ends(end: str) -> None:
    stage = Stage(SEED, "ab")

    async def story() -> None:
        await scaled_down(stage)
        await held_back(stage, "b may hold data")

        stage.take_away("b", gone=end == "gone")
        if end == "a whole list":
            stage.machines["a"].provider = stage.provider
        elif end == "order":
            await recover(stage, "a", accept_data_loss=True)

        await stage.until(healthy("a"), WELL, "born")

    played(stage, story)


@LEFT
def test_whom_a_peer_lists_is_awaited(left: str) -> None:
    async def story(stage: Stage) -> None:
        await forgotten(stage, "abc", left)
        without_api(stage, "a", lists="abc")

        on(stage, "abc")

        await held_back(stage, "d and e may hold data")

    told("abcde", story, loses=True)


def test_also_when_that_peer_loses_its_own_list() -> None:
    async def story(stage: Stage) -> None:
        await forgotten(stage, "abc", "nothing")
        without_api(stage, "a", lists="abc")
        on(stage, "abc")
        await stage.for_seconds(30)

        stage.provider.down = True

        await held_back(stage, "d and e may hold data")

    told("abcde", story, loses=True)


def test_no_snapshot_is_restored_beside_data_that_was_sighted() -> None:
    async def story(stage: Stage) -> None:
        await forgotten(stage, "a", "snapshots")
        without_api(stage, "a", lists="a")
        on(stage, "c")
        await stage.for_seconds(30)

        on(stage, "a")

        await held_back(stage, "sighting.json")
        destroy(stage, "bc")
        await recover(stage, "a", accept_data_loss=True)
        await stage.until(healthy("a"), WELL, "restored")
        assert stage.judge.charters[2].source

    told("abc", story, loses=True)
