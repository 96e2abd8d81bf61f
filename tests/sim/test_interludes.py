"""Interludes leave the world as they found it, and only a verdict counts after one."""

from __future__ import annotations

import pytest

from eco.sim.stage import Stage, healthy, seeded
from eco.sim.trace import Violation
from tests.sim.interludes import Director, Interlude
from tests.sim.stories import WELL, generations, told, wipe_all
from tests.sim.test_reverts_and_more import off, on


def world(stage: Stage) -> object:
    machines = [(m.answers, m.supervised, m.listed, m.volume.id, m.volume.trouble) for m in stage.machines.values()]
    store, provider, network = stage.store, stage.provider, stage.network
    around = (store.down, set(store.cut), store.delay, store.shaky, provider.down, set(provider.cut), provider.empty)
    return machines, around, set(network.cut), network.etcd_alone, sorted(stage.judge.charters)


def test_what_a_story_has_broken_stays_so_and_nothing_else() -> None:
    async def story(stage: Stage) -> None:
        off(stage, "abc")
        stage.store.cut.add("d")
        before = world(stage)

        for seed in range(8):
            await Interlude(stage, seeded(seed, "interlude")).play()
            assert world(stage) == before

        stage.store.heal()
        on(stage, "abc")
        await stage.until(healthy("abcde"), WELL, "well")

    assert generations(told("abcde", story)) == [1]


def test_no_interlude_has_an_empty_cluster_born_in_place_of_one_that_waits() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        wipe_all(stage)
        await stage.for_seconds(30)

        for seed in range(8):
            await Interlude(stage, seeded(seed, "interlude")).play()

    assert generations(told("abc", story, snapshots_every=0)) == [1]


@pytest.mark.parametrize(
    ("fault", "counts"),
    [
        (Violation("I1: 3 acknowledged writes are missing"), True),
        (Violation("I10: after 600 s not yet well"), True),
        (Violation("I10: after 30 s not yet frozen"), False),
        (AssertionError("b does not say so"), False),
    ],
)
def test_only_a_verdict_counts_after_an_interlude(fault: Exception, *, counts: bool) -> None:
    director = Director(seeded(0, "interlude"))
    with pytest.raises(type(fault)):
        raise fault
    assert not director.has_overtaken(fault)

    async def story(stage: Stage) -> None:
        off(stage, "ab")
        await director.interlude(stage)

    told("abc", story)

    assert director.has_overtaken(fault) is not counts


def test_so_does_what_the_stage_raises() -> None:
    director = Director(seeded(0, "interlude"))
    stage = Stage(0, "abc")
    director.played.append(stage)

    with stage.playing(), pytest.raises(KeyError) as raised:
        stage.take_away("z", gone=True)

    assert not director.has_overtaken(raised.value)
