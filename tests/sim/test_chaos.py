"""Random plays, which `make sim` and `make soak` do many times."""

from __future__ import annotations

import logging
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.core.policy import Policy
from eco.sim.__main__ import main
from eco.sim.chaos import LATER, LENGTH, Chaos, Fault, Plan, Played, drawn, play, shrunk
from eco.sim.etcd import Entry
from eco.sim.faults import LABELS
from eco.sim.judge import Judge
from eco.sim.script import of_plan
from eco.sim.script_reader import read
from eco.sim.stage import Stage, healthy
from eco.sim.trace import Violation
from tests.sim import bursts
from tests.sim.stories import WELL, followers, founded, leader, serving, told, wipe

if TYPE_CHECKING:
    from eco.sim.machine import Machine


@pytest.mark.parametrize("seed", [2, 8])
def test_the_same_seed_gives_the_same_trace(seed: int) -> None:
    """Also in a process that orders its sets otherwise."""
    once, replay = play(drawn(seed)), [sys.executable, "-m", "eco.sim", "--replay", str(seed)]

    assert str(once) in subprocess.check_output(replay, env={**os.environ, "PYTHONHASHSEED": str(seed)}, text=True)
    assert once.seconds >= 1800
    assert once.acknowledged > 100


def test_the_power_can_be_cut_before_whatever_is_done_to_a_disk(monkeypatch: pytest.MonkeyPatch) -> None:
    seen: set[str] = set()
    judged = Judge.effect

    def effect(judge: Judge, machine: Machine, label: str) -> None:
        seen.add(label)
        judged(judge, machine, label)

    monkeypatch.setattr(Judge, "effect", effect)
    for seed in range(4, 9):
        play(drawn(seed))
    assert len(seen) > 5
    assert {label for label in seen if not label.startswith(LABELS)} == set()


@pytest.mark.parametrize("seed", range(5))
def test_a_burst_of_faults_is_over_sooner(seed: int) -> None:
    assert play(bursts.drawn(seed)).seconds < LENGTH


def test_an_agent_is_not_judged_by_a_network_that_was_still_slow_when_it_looked() -> None:
    """On a person's order it freezes, in the second in which its etcd could be read again."""
    struck = ((20.0, "slow_network", 184138330), (35.0, "wipe", 464277258), (35.0, "move", 447108028))
    faults = (*(Fault(*each, 200.0) for each in struck), Fault(36.0, "corrupt_record", 1016797526, 200.0))
    habits = (Fault(0.0, "impatient", 588017617, 0.0),)

    assert play(Plan(7702668, "abc", Policy(), faults, 60.0, healing=True, habits=habits, length=0.0)).founded > 1


def test_another_seed_gives_another_trace() -> None:
    assert play(drawn(2)).digest != play(drawn(8)).digest


def test_generations_that_ended_soon_share_no_revision_with_the_next() -> None:
    async def story(stage: Stage) -> None:
        await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
        stage.machines["a"].garbles = True  # it stays the only one
        for number in (2, 3):
            wipe(stage.machines["a"])
            await stage.until(founded(number), WELL, "restored")
            await stage.for_seconds(20)

    told("a", story, loses=True)


def test_a_play_that_does_not_heal_has_faults_to_its_end() -> None:
    ends = [plan.faults[-1].at for plan in map(drawn, range(200)) if not plan.healing]
    assert min(ends) >= LENGTH - max(LATER)


def test_what_fails_on_a_quiet_stage_fails_the_play() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        stage.later(1, lambda: stage.rot("no snapshot"))
        await stage.for_seconds(2)

    with pytest.raises(Violation, match="crashed"):
        told("a", story)


@pytest.mark.parametrize("fault", ["alter", "garble"])
def test_a_play_that_heals_ends_alike_and_backed_up(fault: str) -> None:
    plan = replace(drawn(1), names="abc", faults=(Fault(200.0, fault, 1, 40.0),), snapshots_every=300.0, healing=True)
    assert play(plan).lost == 0


def test_an_impatient_person_has_nothing_founded_over_a_founder_that_was_waylaid() -> None:
    plan = drawn(225)

    assert {"impatient", "waylay"} <= {fault.kind for fault in (*plan.habits, *plan.faults)}
    assert play(plan).founded > 1


def test_an_only_voter_that_answers_its_agent_too_slowly_is_not_taken_for_set_back() -> None:
    """All that is known of its log was read before its start, and its learner tells of more."""
    plan = drawn(74)

    assert (plan.names, plan.faults[0].kind) == ("ab", "slow_network")
    assert play(replace(plan, faults=plan.faults[:5])).founded > 1


@pytest.mark.parametrize(("fault", "dice"), [("orphan", 0), ("bereave", 2), ("strand", 5)])
def test_a_play_awaits_the_best_that_is_left_while_that_is_not_to_be_had(fault: str, dice: int) -> None:
    """Old data that cannot be read, a lender that is hindered, a learner's disk: going without is convicted."""
    plan = Plan(1, "abc", Policy(), (Fault(40.0, fault, dice, 200.0),), 1800.0, healing=True)

    assert play(plan).founded > 1


def test_a_provider_that_lists_the_volumes_proves_the_loss_of_deleted_ones() -> None:
    stage = Stage(1, "abc")
    chaos = Chaos(stage, drawn(1))

    async def story() -> None:
        chaos.begin(Fault(0.0, "claims", 0, 0.0))
        stage.start()
        await stage.until(healthy("abc"), WELL, "born")
        for name in "bc":
            chaos.strike("reclaim", stage.machines[name], stage.rng, 0.0)
        await stage.until(founded(2), WELL, "recovered without a person")

    with stage.playing():
        stage.play(story())


def test_a_failing_plan_is_shrunk_to_the_faults_that_it_needs() -> None:
    plan = drawn(2)
    needed = (plan.faults[1], plan.faults[-1])

    def broken(plan: Plan) -> str:
        return "I4" if set(needed) <= set(plan.faults) else "Deadlock"

    less = shrunk(plan, broken)

    assert len(plan.faults) > 3
    assert less.faults == needed
    assert len(str(of_plan(less))) < len(str(of_plan(plan)))
    assert shrunk(plan, lambda _: "") == plan


def test_a_seed_that_fails_is_told_with_no_more_than_the_faults_that_it_needs(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def played(plan: Plan) -> Played:
        if plan.seed == 1:
            raise Violation("I3: both accept writes")
        return Played("", 1800.0, 1, 0, 1, 1)

    monkeypatch.setattr(sys, "argv", ["eco.sim", "--seeds", "3"])
    monkeypatch.setattr("eco.sim.__main__.ProcessPoolExecutor", ThreadPoolExecutor)  # not every Python forks
    monkeypatch.setattr("eco.sim.__main__.play", played)
    monkeypatch.setattr("eco.sim.__main__.shrunk", lambda plan: replace(plan, faults=plan.faults[:1]))
    monkeypatch.setattr(logging, "disable", lambda: None)

    assert main() == 1

    said, _, scenario = capsys.readouterr().out.partition("seed 1 needs no more than this to fail (eco rehearse):\n")
    assert "seed 1: I3: both accept writes\nagain: python -m eco.sim --replay 1\n" in said
    assert "failed: 1\n" in said
    assert read(scenario) == of_plan(replace(drawn(1), faults=drawn(1).faults[:1]))


def test_the_judge_convicts_a_recovery_beside_a_majority_that_may_come_back() -> None:
    stage = Stage(1, "abc")

    async def story() -> None:
        stage.start()
        await stage.until(healthy("abc"), 60, "born")
        for name in "bc":  # the provider lies: their disks lie on a shelf
            stage.take_away(name, gone=True, kept=True)
        await stage.until(healthy("a"), 300, "well again")

    with stage.playing(), pytest.raises(Violation, match=r"I4: generation 2 is founded, .* may serve on"):
        stage.play(story())


def test_nobody_is_blamed_for_a_loss_of_the_very_moment() -> None:
    """A leaving voter is terminated between the last look before a promotion and the promotion."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(60)
        cluster, leads = serving(stage), leader(stage)
        stage.provider.desired = 4
        stage.add("d").start_agent()
        await stage.until(healthy("abcd"), WELL, "a roster names all four")
        await stage.for_seconds(60)

        stage.take_away(followers(stage)[0].name, gone=True)

        stage.judge.promotes(leads, cluster, cluster.leader)
        stage.struck -= 60
        stage.provider.told_gone = dict.fromkeys(stage.provider.gone, stage.struck)
        with pytest.raises(Violation, match="are lost"):
            stage.judge.promotes(leads, cluster, cluster.leader)

    told("abc", story)


def test_disks_can_be_put_right_before_anything_is_founded() -> None:
    stage = Stage(1, "a")

    async def story() -> None:
        stage.put_disks_right()
        assert stage.judge.volume_of("a") == ""

    with stage.playing():
        stage.play(story())


def test_the_judge_convicts_at_once_what_serves_without_an_acknowledged_write() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        cluster = serving(stage)
        cluster.committed = cluster.committed.root
        await stage.for_seconds(0)
        pytest.fail("it has gone on")

    with pytest.raises(Violation, match=r"I1: \d+ acknowledged writes are missing"):
        told("a", story)


def test_the_judge_convicts_at_once_what_serves_at_an_earlier_revision() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        cluster = serving(stage)
        cluster.committed = Entry(None, *cluster.committed.rank, base=frozenset(cluster.committed.writes()))
        await stage.for_seconds(0)
        pytest.fail("it has gone on")

    with pytest.raises(Violation, match=r"I8: \w+ serves at revision 1, and clients have seen"):
        told("a", story)


@pytest.mark.parametrize("copies", ["a", "abc"])
def test_the_judge_convicts_an_agent_that_removes_a_copy_only_if_that_is_the_last(copies: str) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        a = stage.machines["a"]
        assert a.agent is not None

        def remove() -> None:
            a.kill_etcd()
            a.volume.wipe()

        stage.loop.call_soon(remove, context=a.agent.life.context)
        await stage.for_seconds(1)

    with pytest.raises(Violation, match="I6: a removes the last copy") if copies == "a" else nullcontext():
        told(copies, story)


def test_what_was_half_made_of_a_snapshot_that_has_rotted_since_is_no_copy() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        a = stage.machines["a"]

        def ambush(label: str) -> None:
            if label == "seal.restored":
                a.ambush = None
                a.lose_power()

        a.ambush = ambush
        wipe(a)
        await stage.until(lambda _: a.ambush is None, WELL, "cut short")
        for key in stage.snapshots:
            stage.rot(key)
        half = a.volume.sides[2].files
        assert half in a.volume.data_sets()
        a.power_on()
        await stage.until(lambda _: half not in a.volume.data_sets(), WELL, "cleared away")

    told("a", story, snapshots_every=60)
