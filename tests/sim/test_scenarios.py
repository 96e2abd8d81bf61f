"""Every scenario of tests/scenarios on the stage: what is expected comes true, and the transcript is as written."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from eco.cli.rehearsing.transcript import recorded, transcript
from eco.sim.chaos import Chaos, Fault, drawn
from eco.sim.script import of_plan
from eco.sim.script_reader import read
from eco.sim.script_stage import rehearse
from eco.sim.script_words import Verb
from eco.sim.stage import Stage

SCENARIOS = sorted((Path(__file__).parents[1] / "scenarios").glob("*.txt"))


@pytest.mark.parametrize("file", SCENARIOS, ids=lambda file: file.stem)
def test_a_scenario_goes_as_it_is_written(file: Path) -> None:
    text = file.read_text()
    script = read(text)

    played = rehearse(script)

    assert not played.because
    assert transcript(script, played) == recorded(text), "if it ought to: eco rehearse --update tests/scenarios/*.txt"


def test_a_transcript_does_not_change_with_the_callbacks_that_a_version_of_asyncio_adds(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """As Python 3.14 adds one to each future that is gathered."""
    text, gather = next(file for file in SCENARIOS if file.stem == "one_survivor_of_three").read_text(), asyncio.gather

    def with_one_more(*work: Any, **how: Any) -> object:
        asyncio.get_running_loop().call_soon(lambda: None)
        return gather(*work, **how)

    monkeypatch.setattr(asyncio, "gather", with_one_more)

    assert transcript(read(text), rehearse(read(text))) == recorded(text)


def test_a_plan_of_the_chaos_plays_the_same_as_text() -> None:
    faults = (Fault(30.0, "kill_etcd", 1, 2.0), Fault(45.0, "power", 2, 12.0))
    plan = replace(drawn(1), names="a", faults=faults, healing=True, habits=(Fault(0.0, "claims", 3, 0.0),))
    stage = Stage(plan.seed, plan.names, policy=plan.policy, snapshots_every=plan.snapshots_every)

    with stage.playing():
        stage.play(Chaos(stage, plan).story())
    written = rehearse(read(str(of_plan(plan))))

    played = [each for each in written.events if each.what != Verb.START.value]
    assert played[: len(stage.trace.events)] == stage.trace.events


@pytest.mark.parametrize(
    "untrue",
    [
        "terminate a, b, c\nexpect nothing lost",
        "wipe all\nexpect nothing lost",
        "kill etcd all\nexpect healthy a, b, c within 0s",
    ],
)
def test_what_is_not_so_is_not_met(untrue: str) -> None:
    played = rehearse(read(f"machines a, b, c\nbegin healthy\nwait 20s\n{untrue}\n"))

    assert (played.outcome, played.line) == (None, 5)
