from __future__ import annotations

import os
import shutil
import subprocess
import sys
from types import SimpleNamespace
from typing import TYPE_CHECKING

import pytest

from eco.sim.stage import Stage, healthy
from tests.sim.stories import WELL, destroy, founded, order, told, wipe, wipe_all

if TYPE_CHECKING:
    from collections.abc import Coroutine

    from eco.sim.machine import Machine

BORN = 60.0


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("names", ["a", "abc"])
def test_empty_machines_become_one_cluster(seed: int, names: str) -> None:
    stage = Stage(seed, names)

    async def story() -> None:
        stage.start()
        await stage.until(healthy(names), BORN, "born")
        await stage.for_seconds(60)
        stage.judge.whole()

    with stage.playing():
        stage.play(story())
    assert len(stage.clusters) == 1
    assert stage.judge.acknowledged > 10


def test_the_same_seed_plays_the_same_in_every_process() -> None:
    play = """
from eco.sim.stage import Stage, healthy
stage = Stage(5, "abc")
async def story():
    stage.start()
    await stage.until(healthy("abc"), 60, "born")
    stage.machines["b"].lose_power()
    await stage.for_seconds(20)
with stage.playing():
    stage.play(story())
    print(stage.trace.digest(), stage.loop.turns)
"""
    said = {
        subprocess.run(
            [sys.executable, "-c", play],
            env={**os.environ, "PYTHONHASHSEED": seed},
            capture_output=True,
            text=True,
            check=True,
        ).stdout
        for seed in ("0", "1")
    }
    assert len(said) == 1
    assert said != {""}


def test_a_full_disk_of_who_plays_is_none_of_the_stage(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=0))

    def recover(stage: Stage) -> Coroutine[object, object, None]:
        destroy(stage, "bc")
        return stage.until(healthy("a"), WELL, "recovered")

    told("abc", recover, loses=True)


def test_a_survivor_without_room_for_a_recovery_says_so_and_goes_on_when_there_is_some() -> None:
    async def story(stage: Stage) -> None:
        a = stage.machines["a"]
        a.volume.room = 0
        destroy(stage, "bc")
        await stage.until(lambda _: "free some space" in said(a), WELL, "told")
        a.volume.mend()
        await stage.until(healthy("a"), WELL, "recovered")

    def said(machine: Machine) -> str:
        decision = machine.agent.decision if machine.agent is not None else None
        return decision.because if decision is not None else ""

    told("abc", story, loses=True)


def test_who_waits_for_long_looks_seldom_and_goes_on_soon() -> None:
    stage = Stage(1, "abc")
    a, b, c = stage.machines.values()
    looks = []

    async def looks_in(seconds: float) -> int:
        seen = set()
        for _ in range(int(seconds * 10)):
            await stage.for_seconds(0.1)
            if a.agent is not None and a.agent.page is not None:
                seen.add(a.agent.page.looked_at)
        return len(seen)

    async def story() -> None:
        a.start_agent()
        b.start_agent()
        looks.append(await looks_in(20))
        await stage.for_seconds(600)
        looks.append(await looks_in(20))
        c.start_agent()
        await stage.until(healthy("abc"), 10, "born")

    with stage.playing():
        stage.play(story())
    at_first, at_last = looks
    assert at_first > 25
    assert at_last <= 12


def test_a_disk_stays_with_whom_the_records_name_for_it_and_not_with_whom_it_came() -> None:
    """Else a founder on another's volume awaits that for ever, as in seed 20270105133."""

    async def story(stage: Stage) -> None:
        a, b = stage.machines.values()
        await stage.for_seconds(70)
        wipe_all(stage)
        a.exchange(b)
        await order(stage, 2, "a", "b")
        await stage.until(founded(2), WELL, "a has founded on the volume that came with b")

        stage.put_disks_right()

        assert (a.volume.id, b.volume.id) == ("v-b", "v-a")

    told("ab", story, snapshots_every=60.0, loses=True)


def test_disks_come_back_as_they_were_left_in_another_machine() -> None:
    async def story(stage: Stage) -> None:
        a, b, c = stage.machines.values()
        kept = a.volume.files
        a.exchange(c)
        c.exchange(b)
        wipe(a)
        stage.put_disks_right()
        assert (a.volume.files, c.volume.files) == (kept, None)
        await stage.until(healthy("abc"), WELL, "well again")

    told("abc", story)
