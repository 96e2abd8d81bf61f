"""An etcd runs in an outage and answers nothing, as until it has had a leader: how far its log reaches still counts."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.core.view import view_of
from eco.errors import Unavailable
from eco.sim.ports import StageEtcd
from tests.sim.stories import LONG, WELL, generations, isolate, lasting_learner, told, wipe
from tests.sim.test_copied_disks import damaged_beside_a_drill
from tests.sim.test_restored_stores import looked
from tests.sim.test_reverts_and_more import on
from tests.sim.test_set_back import OFTEN
from tests.sim.test_sources_that_blink import images_beside_a_learner, other_images_await_the_learner
from tests.sim.test_who_had_come_how_far import serves

if TYPE_CHECKING:
    from collections.abc import Sequence

    from eco.sim.etcd import Cluster, Process
    from eco.sim.stage import Stage


def deafen(patch: pytest.MonkeyPatch, names: str) -> None:
    """No agent can ask the etcds of these machines."""
    plain = StageEtcd._answering

    async def answering(api: StageEtcd, urls: Sequence[str]) -> tuple[Cluster, Process]:
        cluster, process = await plain(api, urls)
        if process.machine in names:
            raise Unavailable("tls: bad certificate")
        return cluster, process

    patch.setattr(StageEtcd, "_answering", answering)


async def new_agent(stage: Stage, name: str) -> None:
    assert stage.machines[name].process is not None
    stage.machines[name].kill_agent()
    await stage.for_seconds(10)


def test_images_await_a_learner_that_has_everything_and_a_new_agent() -> None:
    async def story(stage: Stage) -> None:
        await images_beside_a_learner(stage)
        on(stage, "ad")
        await stage.for_seconds(10)
        await new_agent(stage, "d")

        isolate(stage, "d")
        on(stage, "bc")
        await stage.for_seconds(LONG)

        assert not serves(stage)
        stage.network.heal()
        await stage.until(serves, WELL, "it goes on")

    told("abc", story, snapshots_every=100 * OFTEN)


def test_the_voter_that_has_the_most_is_not_awaited_for_ever_as_one_that_may_have_more() -> None:
    """The third one's log is damaged, and the copy of a drill has called more committed than any of them has."""

    async def story(stage: Stage) -> None:
        await damaged_beside_a_drill(stage)
        on(stage, "abc")
        await stage.for_seconds(60)

        (running,) = (name for name, machine in stage.machines.items() if machine.process)
        await new_agent(stage, running)
        wipe(stage.machines["d"])

        await stage.until(serves, WELL, "it serves")
        assert generations(stage) == [1]

    told("abc", story)


def test_agents_that_cannot_ask_their_etcds_tell_nothing_of_logs_that_grow(monkeypatch: pytest.MonkeyPatch) -> None:
    """As with a wrong certificate. Of logs that were read at different times all but one seem to lack something."""

    async def story(stage: Stage) -> None:
        await lasting_learner(stage)
        await stage.for_seconds(20)
        deafen(monkeypatch, "abcd")

        for name in "abcd":
            await new_agent(stage, name)
        stage.store.recover()
        await stage.for_seconds(LONG)

        assert [r.last_index for r in view_of(await looked(stage, "a")).reports.values()] == [0] * 4
        assert serves(stage)
        assert generations(stage) == [1]

    told("abc", story)


@pytest.mark.parametrize("throw", range(4))
def test_nor_does_a_learner_freeze_that_hears_of_a_write_before_they_have_looked_again(
    monkeypatch: pytest.MonkeyPatch, throw: int
) -> None:
    async def story(stage: Stage) -> None:
        learner = await lasting_learner(stage)
        await stage.for_seconds(20)
        deafen(monkeypatch, "abc")
        stage.store.recover()
        running = learner.process

        with monkeypatch.context() as idle:
            idle.setattr("eco.sim.etcd.WRITES", 0.0)
            for machine in stage.machines.values():
                machine.kill_agent()
            await stage.for_seconds(90)
        await stage.for_seconds(60)

        assert learner.process is running
        assert list(stage.judge.charters) == [1]

    told("abc", story, throw=throw)


def test_what_was_read_is_not_told_on_beside_a_quorum(monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(stage: Stage) -> None:
        monkeypatch.setattr("eco.sim.etcd.WRITES", 0.0)
        deafen(monkeypatch, "a")
        with monkeypatch.context() as patch:
            deafen(patch, "bc")
            await new_agent(stage, "a")
            assert view_of(await looked(stage, "b")).reports["a"].last_index

        await stage.for_seconds(10)

        assert not view_of(await looked(stage, "b")).reports["a"].last_index

    told("abc", story)


def test_a_learner_whose_etcd_is_slow_at_the_last_look_takes_nothing_back() -> None:
    """It has had a leader, so that only its answers tell how far it has come."""

    async def story(stage: Stage) -> None:
        await images_beside_a_learner(stage, down="abc")
        on(stage, "a")
        await stage.for_seconds(20)
        with pytest.MonkeyPatch.context() as patch:
            deafen(patch, "d")
            await stage.for_seconds(8)
            isolate(stage, "d")

        await other_images_await_the_learner(stage)

    told("abc", story, snapshots_every=100 * OFTEN)
