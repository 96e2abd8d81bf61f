"""Machines at other addresses than their members had: they have moved, or are copies whose originals still serve."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from eco.sim.stage import healthy
from tests.sim.stories import WELL, founded, sign_of_life, told, wipe

if TYPE_CHECKING:
    from eco.sim.stage import Stage


async def moved(stage: Stage, *, empty: str = "", other: str = "") -> None:
    """All come back at new addresses: some without data, some with another volume identity."""
    await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
    for machine in stage.machines.values():
        machine.move(f"{machine.name}.moved")
        if machine.name in empty:
            wipe(machine)
        if machine.name in other:
            machine.volume.id += ",machine=another"


async def originals_beat(stage: Stage, times: int, every: float) -> None:
    """As the leader's agent of an idle cluster does, which nobody here can reach."""
    (key,) = (key for key in stage.store.objects if key.endswith("alive.json"))
    for _ in range(times):
        await stage.for_seconds(every)
        last = sign_of_life(stage)
        stage.store.objects[key] = json.dumps(last | {"counter": last["counter"] + 1}).encode()


@pytest.mark.parametrize(("empty", "other"), [("abc", ""), ("ab", ""), ("", "abc")])
def test_nodes_at_other_addresses_first_watch_whether_the_old_ones_still_serve(empty: str, other: str) -> None:
    """They may be copies: empty ones with the identities of their image's disks, or others with the data."""

    async def story(stage: Stage) -> None:
        await moved(stage, empty=empty, other=other)

        await stage.for_seconds(stage.policy.alive_watch - 10)

        assert not founded(2)(stage)
        await stage.until(founded(2), WELL, "restored")

    told("abc", story, loses=True)


@pytest.mark.parametrize("names", ["abc", "a"])
def test_machines_that_have_moved_serve_within_a_minute(names: str) -> None:
    """Also where one of three has found its disk under another device's name."""

    async def story(stage: Stage) -> None:
        await moved(stage, other="c")

        await stage.until(lambda _: any(cluster.leads() for cluster in stage.clusters.values()), 60, "serving")
        await stage.until(healthy(names), WELL, "well")

    told(names, story)


def test_a_leader_beats_within_the_time_that_copies_watch_for_it() -> None:
    async def story(stage: Stage) -> None:
        await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
        for _ in range(10):
            before = sign_of_life(stage)["counter"]
            await stage.for_seconds(stage.policy.beat_watch)
            assert sign_of_life(stage)["counter"] > before

    told("abc", story)


@pytest.mark.parametrize("names", ["abc", "a"])
def test_whole_copies_of_an_idle_cluster_begin_nothing_while_it_beats(names: str) -> None:
    """Nothing but their addresses tells them from the machines themselves."""

    async def story(stage: Stage) -> None:
        await moved(stage)

        await originals_beat(stage, 10, every=30)

        assert not founded(2)(stage)
        assert all(machine.process is None for machine in stage.machines.values())
        await stage.until(healthy(names), WELL, "well once the originals are silent")

    told(names, story)


@pytest.mark.parametrize(("empty", "other"), [("abc", ""), ("", "abc"), ("", "")])
def test_time_without_the_store_is_no_time_that_it_was_watched(empty: str, other: str) -> None:
    async def story(stage: Stage) -> None:
        await moved(stage, empty=empty, other=other)
        stage.store.denied |= set("abc")
        await stage.for_seconds(2 * stage.policy.alive_watch)
        stage.store.denied.clear()

        await originals_beat(stage, 10, every=30)

        assert not founded(2)(stage)

    told("abc", story, loses=True)


@pytest.mark.parametrize("what", ["store", "provider"])
def test_the_copy_of_an_only_voter_does_not_start_when_a_source_blinks(what: str) -> None:
    async def story(stage: Stage) -> None:
        await moved(stage)
        await originals_beat(stage, 4, every=15)
        source = stage.store if what == "store" else stage.provider

        source.down = "503"
        await originals_beat(stage, 4, every=15)

        assert stage.machines["a"].process is None

    told("a", story)


def test_a_store_that_fails_now_and_then_is_watched_all_the_same() -> None:
    async def story(stage: Stage) -> None:
        await moved(stage, empty="abc")
        stage.store.shaky = 0.35

        await stage.until(founded(2), 1200, "restored")

    told("abc", story, loses=True)
