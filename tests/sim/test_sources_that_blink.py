"""A store, a provider or a peer has told against a step, and is away for some seconds (decision 49)."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.agent.cautions import NONE
from eco.core.model import Order, Presence
from eco.core.policy import Policy
from eco.core.view import view_of
from eco.errors import Refused
from eco.orders.prospect import prospect
from eco.sim.stage import Stage, healthy
from tests.sim.stories import (
    INSTANT,
    LONG,
    SEED,
    WELL,
    destroy,
    followers,
    founded,
    frozen,
    generations,
    holds,
    isolate,
    lasting_learner,
    leader,
    mount_late,
    played,
    serving,
    told,
    wipe,
)
from tests.sim.test_images_of_all_ages import forgotten_since
from tests.sim.test_other_times import in_step, put_back
from tests.sim.test_restored_stores import all_new_without_b, leaders, looked, old_disks_come_back, recover, restore
from tests.sim.test_reverts_and_more import off, on, restore_two_machines
from tests.sim.test_set_back import OFTEN, images, power_cycled
from tests.sim.test_who_had_come_how_far import serve, serves

if TYPE_CHECKING:
    from tests.sim.stories import Story


def test_a_birth_from_snapshots_that_waits_is_no_empty_one_while_the_store_looks_empty() -> None:
    async def story(stage: Stage) -> None:
        await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
        off(stage)
        for machine in stage.machines.values():
            machine.volume.wipe()
        restore(stage, {}, but="/snapshots/")
        on(stage, "ab")
        await stage.for_seconds(30)

        mounted, stage.store.objects = stage.store.objects, {}
        on(stage, "c")
        await stage.for_seconds(20)
        stage.store.objects = mounted

        assert not serves(stage)
        await stage.until(healthy("abc"), WELL, "restored")

    told("abc", story, loses=True)


def test_a_founder_that_begins_while_the_store_looks_empty_hears_from_its_peers_what_it_had() -> None:
    """Two volumes are late, and the first by name comes back wiped."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        late = {name: mount_late(stage.machines[name]) for name in "bc"}
        off(stage, "a")
        stage.machines["a"].volume.wipe()
        await stage.for_seconds(30)

        mounted, stage.store.objects = stage.store.objects, {}
        on(stage, "a")
        await stage.for_seconds(60)
        stage.store.objects = mounted

        for name, volume in late.items():
            stage.machines[name].mount(volume)
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)


def test_a_learner_that_was_heard_while_the_store_failed_is_awaited_when_that_is_back() -> None:
    """The only voter that is left never saw it join."""

    async def story(stage: Stage) -> None:
        cluster, behind = serving(stage), followers(stage)[0]
        await stage.for_seconds(10)
        stage.provider.desired = 4
        learner = stage.add("d")
        learner.start_agent()
        await stage.until(lambda _: learner.process is not None, WELL, "joined", every=INSTANT)
        isolate(stage, behind.name)
        stage.store.down = "503"
        await stage.for_seconds(22)
        await stage.until(lambda _: holds(learner, cluster.committed), WELL, "in step", every=INSTANT)
        destroy(stage, {*"abc"} - {behind.name})
        stage.network.heal()
        await stage.for_seconds(60)

        isolate(stage, learner.name)
        stage.store.recover()
        await stage.for_seconds(20)
        stage.network.heal()

        await stage.until(founded(2), WELL, "recovered")

    told("abc", story)


async def young_images_beside_a_paused_voter(stage: Stage) -> None:
    """c has everything. No sign of life is younger than a and b, so that their logs look like those of a majority that
    has all."""
    await stage.for_seconds(15)
    stage.store.down = "503"
    before = await power_cycled(stage)
    await stage.for_seconds(25)
    stage.machines["c"].set_paused(paused=True)
    await stage.until(in_step("c"), WELL, "in step", every=INSTANT)
    off(stage)
    stage.store.recover()
    put_back(stage, before, "ab")
    on(stage, "c")
    await stage.for_seconds(3)
    on(stage, "ab")
    await stage.for_seconds(30)


@pytest.mark.parametrize("returns", [True, False])
def test_a_young_image_does_not_take_the_turn_of_another_that_runs_and_falls_silent(*, returns: bool) -> None:
    async def story(stage: Stage) -> None:
        await young_images_beside_a_paused_voter(stage)
        (first,) = (name for name in "ab" if stage.machines[name].process)

        isolate(stage, first)
        await stage.for_seconds(2 * LONG)
        if returns:
            stage.network.heal()
            await stage.for_seconds(30)

        assert not serves(stage)
        stage.machines["c"].set_paused(paused=False)
        await stage.until(serves, 30, "it serves")

    told("abc", story, snapshots_every=100 * OFTEN)


@pytest.mark.parametrize("first_gets", ["a new agent", "cut off"])
def test_nor_without_store_and_provider(first_gets: str) -> None:
    """No record calls them set back, and nothing gives the voters of their logs names."""

    async def story(stage: Stage) -> None:
        await restore_two_machines(stage)
        stage.machines["c"].set_paused(paused=True)
        stage.store.down, stage.provider.down = "503", True
        on(stage)
        await stage.for_seconds(60)
        (first,) = (machine for machine in stage.machines.values() if machine.process)

        if first_gets == "a new agent":
            first.kill_agent()
            first.start_agent()
        else:
            isolate(stage, first.name)
            await stage.for_seconds(30)
            stage.network.heal()
        await stage.for_seconds(2 * LONG)

        assert not serves(stage)
        stage.machines["c"].set_paused(paused=False)
        await stage.until(serves, 30, "it serves")

    told("abc", story, snapshots_every=OFTEN)


def test_nor_beside_a_learner_that_runs_and_has_everything() -> None:
    """Nobody can elect that one."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(15)
        stage.store.down = "503"
        before = await power_cycled(stage)
        stage.store.recover()
        await lasting_learner(stage, on_record=False)
        await stage.for_seconds(25)
        stage.machines["c"].set_paused(paused=True)
        await stage.until(in_step("cd"), WELL, "in step", every=INSTANT)
        off(stage)
        put_back(stage, before, "ab")
        on(stage, "cd")
        await stage.for_seconds(30)
        on(stage, "ab")
        await stage.for_seconds(60)
        (first,) = (name for name in "ab" if stage.machines[name].process)

        isolate(stage, first)
        await stage.for_seconds(30)
        stage.network.heal()
        await stage.for_seconds(60)

        assert not serves(stage)
        stage.machines["c"].set_paused(paused=False)
        await stage.until(serves, WELL, "it serves")

    told("abc", story, snapshots_every=100 * OFTEN)


@pytest.mark.parametrize("store", ["fails", "looks empty"])
def test_the_traces_of_a_later_generation_are_not_taken_back_by_a_store_that_blinks(store: str) -> None:
    async def story(stage: Stage) -> None:
        await old_disks_come_back(stage)
        traces = {key: data for key, data in stage.store.objects.items() if "charters/00000002" not in key}
        restore(stage, traces)
        on(stage, "bc")
        await stage.for_seconds(30)

        if store == "fails":
            stage.store.down = "503"
        else:
            restore(stage, {})
        off(stage, "b")
        on(stage, "b")
        await stage.for_seconds(LONG)

        assert not any(machine.process for machine in stage.machines.values())
        stage.store.recover()
        restore(stage, {key: data for key, data in traces.items() if "00000002" not in key and "alive" not in key})
        stage.judge.obeying = stage.judge.unrelated = True
        for name in "bc":
            stage.machines[name].kill_agent()
            stage.machines[name].start_agent()
        await stage.until(serves, WELL, "they go on, once a person has moved the traces away")
        stage.judge.ledger.clear()

    told("abc", story, loses=True)


def test_a_plain_order_awaits_who_has_told_young_images_of_more_and_what_is_lost_with_it_is_said() -> None:
    async def story(stage: Stage) -> None:
        await young_images_beside_a_paused_voter(stage)
        off(stage, "c")

        await recover(stage, "a")
        await stage.for_seconds(200)
        assert generations(stage) == [1]
        shown = prospect(await looked(stage, "a"), Policy())
        assert shown.obstacle.startswith("awaiting c")
        assert "may be lost" in shown.loss

        stage.judge.obeying = True
        await recover(stage, "a", "c")
        await stage.until(founded(2), WELL, "recovered")
        assert stage.judge.charters[2].loss is not None

    told("abc", story, snapshots_every=100 * OFTEN, loses=True)


@pytest.mark.parametrize("witness", ["an image", "empty", "silent since"])
@pytest.mark.parametrize("returns", [True, False])
def test_young_images_that_have_only_a_peers_word_for_more_await_who_has_it(witness: str, *, returns: bool) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(15)
        stage.store.down = "503"
        before = await power_cycled(stage)
        await stage.for_seconds(25)
        await stage.until(in_step("e"), WELL, "in step", every=INSTANT)
        off(stage)
        stage.store.recover()
        put_back(stage, before, "abcd")
        if witness == "empty":
            stage.machines["d"].volume.wipe()
        on(stage, "de")
        await stage.for_seconds(30)

        off(stage, "e")
        on(stage, "abc")
        if witness == "silent since":
            await stage.for_seconds(30)
            off(stage, "d")
        await stage.for_seconds(LONG)

        assert not serves(stage)
        if returns:
            on(stage, "de")
            await stage.until(healthy("abcde"), WELL, "well")
        else:
            assert "may be lost" in prospect(await looked(stage, "a"), Policy()).loss
            stage.judge.obeying = True
            await recover(stage, "a", *("de" if witness == "silent since" else "e"))
            await stage.until(founded(2), WELL, "recovered")
            assert stage.judge.charters[2].loss is not None

    told("abcde", story, snapshots_every=100 * OFTEN, loses=not returns)


@pytest.mark.parametrize(("returns", "listed"), [(True, True), (False, True), (True, False)])
def test_images_await_a_learner_that_has_told_of_more_and_falls_silent(*, returns: bool, listed: bool) -> None:
    """While the provider lists it, it is awaited for that alone."""

    async def story(stage: Stage) -> None:
        await images_beside_a_learner(stage)
        on(stage, "d")
        await stage.for_seconds(3)
        on(stage)
        await stage.until(frozen(stage.machines["a"]), WELL, "frozen", every=INSTANT)

        isolate(stage, "d")
        stage.provider.down = not listed
        await stage.for_seconds(600)
        assert not serves(stage)
        stage.provider.down = False
        await stage.for_seconds(60)
        shown = prospect(await looked(stage, "a"), Policy())
        assert shown.obstacle.startswith("awaiting d, which has told of more")

        if returns:
            stage.network.heal()
        else:
            stage.judge.obeying = True
            await recover(stage, "a", "d")
        await stage.until(serves, WELL, "it goes on")

    told("abc", story, snapshots_every=100 * OFTEN, loses=not returns)


async def images_beside_a_learner(stage: Stage, down: str = "abcd") -> None:
    """The voters are on images, and d, a learner on no record, has everything. Those of `down` are off."""
    before = await power_cycled(stage)
    await stage.for_seconds(2 * OFTEN)
    await lasting_learner(stage, on_record=False)
    await stage.for_seconds(20)
    await stage.until(in_step("d"), WELL, "in step", every=INSTANT)
    off(stage, down)
    stage.store.recover()
    put_back(stage, before, "abc")


async def other_images_await_the_learner(stage: Stage) -> None:
    """They boot, the provider fails, and nothing serves until d is reached."""
    on(stage, "bc")
    await stage.for_seconds(1)
    stage.provider.down = True
    await stage.for_seconds(LONG)

    assert not serves(stage)
    stage.provider.heal()
    stage.network.heal()
    await stage.until(serves, WELL, "it goes on")


def test_so_do_those_that_have_only_a_peers_word_for_it() -> None:
    async def story(stage: Stage) -> None:
        await images_beside_a_learner(stage)
        on(stage, "ad")
        await stage.for_seconds(10)

        isolate(stage, "d")
        await other_images_await_the_learner(stage)

    told("abc", story, snapshots_every=100 * OFTEN)


async def images_beside_a_newer_generation(stage: Stage, store: str) -> None:
    """c holds generation 2; a and b are off, and set back to images of generation 1."""
    before, copy = await power_cycled(stage), dict(stage.store.objects)
    for name in "ab":
        wipe(stage.machines[name])
    await stage.until(founded(2), WELL, "recovered")
    await stage.until(healthy("abc"), WELL, "well")
    await stage.for_seconds(30)
    await stage.until(in_step("c"), WELL, "in step", every=INSTANT)
    off(stage, "ab")
    put_back(stage, before, "ab")
    if store == "fails":
        stage.store.down = "503"
    else:
        restore(stage, copy if store == "is an old copy" else {})


async def told_of_a_newer_generation(stage: Stage, store: str) -> None:
    await images_beside_a_newer_generation(stage, store)
    on(stage, "ab")
    await stage.for_seconds(60)


@pytest.mark.parametrize("store", ["fails", "is an old copy"])
def test_images_of_an_earlier_generation_stay_off_when_the_peer_that_told_of_the_newer_is_silent(store: str) -> None:
    async def story(stage: Stage) -> None:
        await told_of_a_newer_generation(stage, store)

        isolate(stage, "c")
        await stage.for_seconds(600)

        assert not serves(stage)
        stage.network.heal()
        stage.store.recover()
        if store != "fails":
            await recover(stage, "c")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)


@pytest.mark.parametrize("store", ["fails", "is an old copy"])
def test_images_stay_off_when_the_peer_that_told_of_a_newer_generation_lacks_its_volume(store: str) -> None:
    async def story(stage: Stage) -> None:
        await told_of_a_newer_generation(stage, store)

        volume = mount_late(stage.machines["c"])
        await stage.for_seconds(100)

        assert not serves(stage)
        stage.machines["c"].mount(volume)
        stage.store.recover()
        if store != "fails":
            await stage.for_seconds(10)
            await recover(stage, "c")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)


def test_so_they_do_when_no_record_of_the_old_copy_expects_that_peer_on_a_volume() -> None:
    """d has taken the place of c since, and takes its empty mount point for a new disk."""

    async def story(stage: Stage) -> None:
        before, copy = await power_cycled(stage), dict(stage.store.objects)
        destroy(stage, "c")
        late = stage.add("d")
        late.start_agent()
        await stage.until(healthy("abd"), WELL, "replaced")
        for name in "ab":
            wipe(stage.machines[name])
        await stage.until(founded(2), WELL, "recovered")
        await stage.until(healthy("abd"), WELL, "well")
        await stage.until(in_step("d"), WELL, "in step", every=INSTANT)
        off(stage, "ab")
        put_back(stage, before, "ab")
        restore(stage, copy)
        on(stage, "ab")
        await stage.for_seconds(60)

        volume = mount_late(late)
        await stage.for_seconds(LONG)

        assert not serves(stage)
        late.mount(volume)
        await stage.for_seconds(10)
        await recover(stage, "d")
        await stage.until(healthy("abd"), WELL, "well")

    told("abc", story)


@pytest.mark.parametrize("store", ["fails", "is an old copy"])
def test_so_do_images_that_have_only_a_peers_word_for_the_newer_generation(store: str) -> None:
    async def story(stage: Stage) -> None:
        before, copy = await power_cycled(stage), dict(stage.store.objects)
        for name in "abcd":
            wipe(stage.machines[name])
        await stage.until(founded(2), WELL, "recovered")
        await stage.until(healthy("abcde"), WELL, "well")
        await stage.until(in_step("e"), WELL, "in step", every=INSTANT)
        off(stage, "abcd")
        put_back(stage, before, "abcd")
        if store == "fails":
            stage.store.down = "503"
        else:
            restore(stage, copy)
        on(stage, "a")
        await stage.for_seconds(60)

        isolate(stage, "e")
        on(stage, "bcd")
        await stage.for_seconds(LONG)

        assert not serves(stage)
        stage.network.heal()
        stage.store.recover()
        if store != "fails":
            await stage.for_seconds(10)
            await recover(stage, "e")
        await stage.until(healthy("abcde"), WELL, "well")

    told("abcde", story)


async def heard_by_one_image(
    stage: Stage, running: str = "abcde", older: dict[str, bytes] | None = None
) -> dict[str, bytes]:
    """e holds generation 2. All others are as they were at the end of generation 1, and only a is on. So is the store,
    unless it is `older`; that of the end is returned."""
    await stage.until(in_step(running), WELL, "in step", every=INSTANT)
    off(stage)
    before, copy = images(stage), dict(stage.store.objects)
    for name in "abcd":
        stage.machines[name].volume.wipe()
    on(stage)
    await stage.until(founded(2), WELL, "recovered")
    await stage.until(healthy("abcde"), WELL, "well")
    await stage.for_seconds(10)
    off(stage, "abcd")
    put_back(stage, before, "abcd")
    restore(stage, older or copy)
    on(stage, "a")
    await stage.for_seconds(60)
    return copy


async def other_images_await_the_holder(stage: Stage) -> None:
    """They boot, and nothing serves until e is reached and a recovery is ordered."""
    on(stage, "bcd")
    await stage.for_seconds(LONG)

    assert not serves(stage)
    stage.network.heal()
    on(stage)
    await stage.for_seconds(10)
    await recover(stage, "e")
    await stage.until(healthy("abcde"), WELL, "well")


def test_a_report_that_an_etcd_was_too_slow_for_takes_no_generation_back() -> None:
    """Beside members that are off its answer may come after the look: the report names no end of its log then."""

    def heard_so(stage: Stage) -> bool:
        agent = stage.machines["a"].agent
        report = view_of(agent.seen).reports.get("e") if agent is not None and agent.seen is not None else None
        return report is not None and not report.last_index

    async def story(stage: Stage) -> None:
        await heard_by_one_image(stage)
        await stage.until(heard_so, LONG, "too slow", every=0.05)

        isolate(stage, "e")
        await stage.for_seconds(10)

        await other_images_await_the_holder(stage)

    told("abcde", story)


def test_a_peer_tells_of_a_newer_generation_whose_holder_it_alone_reaches() -> None:
    async def story(stage: Stage) -> None:
        await heard_by_one_image(stage)

        stage.network.cut |= {(name, "e") for name in "bcd"}

        await other_images_await_the_holder(stage)

    told("abcde", story)


@pytest.mark.parametrize("reboot", [False, True])
def test_what_a_peer_has_told_of_a_newer_generation_outlasts_its_silence(*, reboot: bool) -> None:
    async def story(stage: Stage) -> None:
        await heard_by_one_image(stage)
        stage.network.cut |= {(name, "e") for name in "bcd"}
        on(stage, "bcd")
        await stage.for_seconds(30)

        off(stage, "abcd" if reboot else "a")

        await other_images_await_the_holder(stage)

    told("abcde", story)


def test_so_does_a_newcomer_that_sees_that_generation_serve() -> None:
    """It cannot join, as the store fails. The images are a majority of generation 1."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        for name in "ab":
            wipe(stage.machines[name])
        await stage.until(founded(2), WELL, "recovered")
        stage.provider.desired = 5
        for name in "de":
            stage.add(name).start_agent()
        await stage.until(healthy("abcde"), WELL, "grown")
        off(stage, "ab")
        put_back(stage, before, "ab")
        stage.store.down = "503"
        stage.add("n").start_agent()

        stage.network.cut |= {(image, member) for image in "ab" for member in "cde"}
        on(stage, "ab")
        await stage.for_seconds(LONG)

        assert "a: DORMANT: awaiting c, which has told of generation 2" in stage.scene()
        stage.network.heal()
        stage.store.recover()
        destroy(stage, "n")
        await stage.until(healthy("abcde"), WELL, "well")

    told("abc", story)


def test_nobody_is_told_to_give_up_the_only_disk_of_a_generation_that_the_store_has_lost() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        copy = dict(stage.store.objects)
        for name in "bc":
            wipe(stage.machines[name])
        await stage.until(founded(2), WELL, "recovered")
        await stage.until(healthy("abc"), WELL, "well")
        await stage.until(in_step("c"), WELL, "in step", every=INSTANT)

        off(stage)
        restore(stage, copy)
        for name in "ab":
            stage.machines[name].volume.wipe()
        on(stage)
        await stage.for_seconds(60)

        assert "--lost c" not in stage.scene()
        await recover(stage, "a")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)


def test_what_a_peer_remembers_keeps_nobody_from_a_quorum_that_serves() -> None:
    """The others have gone on while it was off, and it reaches none of those that serve."""

    async def story(stage: Stage) -> None:
        await heard_by_one_image(stage)
        stage.judge.obeying = stage.judge.unrelated = True
        off(stage, "a")
        destroy(stage, "e")
        on(stage, "bcd")
        stage.add("f").start_agent()
        await stage.until(serve("bcdf"), WELL, "they go on")
        off(stage, "d")
        stage.network.cut |= {("a", name) for name in "bcf"}
        on(stage, "a")
        await stage.for_seconds(10)

        on(stage, "d")

        await stage.until(serve("bcdf"), 60, "d is back")

    told("abcde", story, loses=True)


def test_a_provider_that_fails_makes_no_plain_order_give_up_who_told_of_a_newer_generation() -> None:
    async def story(stage: Stage) -> None:
        await told_of_a_newer_generation(stage, "is an old copy")
        off(stage, "c")
        await stage.for_seconds(30)
        await recover(stage, "a")
        await stage.for_seconds(30)

        stage.provider.down = True
        await stage.for_seconds(60)
        stage.provider.heal()
        await stage.for_seconds(LONG)

        assert not serves(stage)
        on(stage, "c")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)


@pytest.mark.parametrize("holder", ["called lost", "terminated"])
def test_an_order_that_gives_up_a_newer_generation_says_so_and_starts_no_image(holder: str) -> None:
    """The images are a majority of their own time, and the store is of that time, too."""

    async def story(stage: Stage) -> None:
        await told_of_a_newer_generation(stage, "is an old copy")
        off(stage, "c")
        if holder == "terminated":
            destroy(stage, "c")
            stage.add("d").start_agent()
        await stage.for_seconds(30)
        newer = "all that generation 2 has written"
        assert newer in prospect(await looked(stage, "a"), Policy()).loss

        stage.judge.obeying = True
        await recover(stage, "a", *("c" if holder == "called lost" else ""))
        await stage.until(lambda _: founded(2)(stage) or serves(stage), WELL, "recovered", every=INSTANT)

        assert founded(2)(stage)
        loss = stage.judge.charters[2].loss
        assert loss is not None
        assert newer in loss.says
        await stage.until(serve("ab"), WELL, "they go on")

    told("abc", story, loses=True)


def test_so_does_a_founder_that_alone_remembers_that_generation() -> None:
    async def story(stage: Stage) -> None:
        await told_of_a_newer_generation(stage, "is an old copy")
        destroy(stage, "bc")
        await stage.for_seconds(30)

        stage.judge.obeying = True
        await recover(stage, "a")
        await stage.until(founded(2), WELL, "recovered")

        loss = stage.judge.charters[2].loss
        assert loss is not None
        assert "all that generation 2 has written" in loss.says

    told("abc", story, loses=True)


def test_images_in_an_emptied_store_name_a_way_out_that_works_when_the_newer_generation_is_lost() -> None:
    """`--lost` is refused until their own charter is given back, and that waits for their etcds."""
    stage = Stage(SEED, "abc")

    async def story() -> None:
        stage.start()
        await stage.until(healthy("abc"), WELL, "born")
        await told_of_a_newer_generation(stage, "is emptied")
        off(stage, "c")
        stage.machines["c"].volume.wipe()
        await stage.for_seconds(30)
        with pytest.raises(Refused, match="given back first"):
            await recover(stage, "a", "c")

        assert stage.scene().count("delete eco/cautions.json") == 2

        off(stage, "ab")
        for name in "ab":
            stage.machines[name].volume.cautions = None, NONE
        on(stage, "ab")
        await stage.until(lambda _: all(stage.machines[name].process for name in "ab"), WELL, "started", every=INSTANT)

    played(stage, story, loses=True)


def test_an_image_whose_etcd_the_records_have_stopped_is_not_started_again_when_they_fail_at_once() -> None:
    async def story(stage: Stage) -> None:
        await images_beside_a_newer_generation(stage, "fails")
        off(stage, "c")
        on(stage, "a")
        await stage.until(lambda _: stage.machines["a"].process is not None, WELL, "started")
        await stage.for_seconds(60)
        stage.store.recover()
        await stage.until(lambda _: stage.machines["a"].process is None, WELL, "stopped", every=INSTANT)

        stage.store.down = "503"
        on(stage, "b")
        await stage.for_seconds(100)

        assert not serves(stage)
        stage.store.recover()
        on(stage, "c")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)


def test_a_volume_that_is_mounted_under_its_agent_adds_whom_it_has_heard_to_who_is_heard_now() -> None:
    async def story(stage: Stage) -> None:
        await told_of_a_newer_generation(stage, "fails")
        off(stage, "c")
        late = stage.machines["b"]
        volume = mount_late(late)
        await stage.for_seconds(20)

        late.volume = volume
        await stage.for_seconds(100)

        assert late.process is None
        stage.store.recover()
        on(stage, "c")
        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)


async def refused_for_its_number(stage: Stage) -> None:
    """A person was wrong: d, e and f hold generation 2, and b has founded it again."""
    copy = await all_new_without_b(stage)
    off(stage, "def")
    restore(stage, copy)
    on(stage, "b")
    await stage.for_seconds(60)
    stage.judge.obeying = True
    for name in "def":
        await recover(stage, "b", name)
    await stage.until(founded(2), WELL, "founded")
    await stage.for_seconds(60)
    on(stage, "def")


async def refused_for_its_registry(stage: Stage) -> None:
    """While a, b and c were off, the store was emptied, and d, e and f have begun anew in it."""
    off(stage)
    stage.judge.obeying = stage.judge.unrelated = True
    restore(stage, {})
    for name in "abc":
        stage.machines[name].listed = False
    for name in "def":
        stage.add(name).start_agent()
    await stage.until(healthy("def"), WELL, "begun anew")
    for name in "abc":
        stage.machines[name].list_again()
    on(stage, "abc")


async def refused_as_a_stranger(stage: Stage) -> None:
    """The same, and a, b and c hold the data of a plain etcd."""
    off(stage)
    for machine in stage.machines.values():
        machine.volume.stamp = None
    await refused_for_its_registry(stage)


async def refused_for_its_owner(stage: Stage) -> None:
    """The disks are started in another group."""
    off(stage)
    stage.provider.identity = "another"
    on(stage)


@pytest.mark.parametrize("blinks", ["the store fails", "the store looks empty", "the provider fails"])
@pytest.mark.parametrize(
    "refused", [refused_for_its_number, refused_for_its_registry, refused_as_a_stranger, refused_for_its_owner]
)
def test_data_that_was_refused_is_not_started_by_a_source_that_blinks(refused: Story, blinks: str) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        await refused(stage)
        await stage.until(lambda _: stage.scene().count("ALIEN") == 3, WELL, "refused")
        await stage.for_seconds(60)
        before, mounted = leaders(stage), stage.store.objects

        stage.store.down = "503" if blinks == "the store fails" else ""
        stage.store.objects = {} if blinks == "the store looks empty" else mounted
        stage.provider.down = blinks == "the provider fails"
        await stage.for_seconds(60)

        assert leaders(stage) == before

    told("abc", story, loses=True)


def test_a_cluster_that_serves_registers_again_once_the_wrong_records_are_cleared_away() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        mine = stage.machines["a"].volume.stamp
        assert mine is not None
        ours = mine.registry_id.encode()
        restore(stage, {key: data.replace(ours, b"0" * len(ours)) for key, data in stage.store.objects.items()})
        for machine in stage.machines.values():
            machine.kill_agent()
        await stage.until(lambda _: stage.scene().count("ALIEN") == 3, WELL, "refused")

        restore(stage, {})

        await stage.until(lambda _: any("/charters/" in key for key in stage.store.objects), WELL, "registered")

    told("abc", story)


def test_a_store_that_is_put_right_takes_its_refusal_back_in_a_group_that_never_had_a_name() -> None:
    """Pods without rights in the API go by their environment, for good."""
    stage = Stage(SEED, "abc")
    stage.provider.identity, stage.provider.partial = "", "the API refuses"

    async def story() -> None:
        stage.start()
        await stage.until(healthy("abc"), WELL, "born")
        await stage.for_seconds(30)
        right, mine = dict(stage.store.objects), stage.machines["a"].volume.stamp
        assert mine is not None
        ours = mine.registry_id.encode()
        off(stage)
        restore(stage, {key: data.replace(ours, b"0" * len(ours)) for key, data in right.items()})
        on(stage)
        await stage.until(lambda _: stage.scene().count("ALIEN") == 3, WELL, "refused")

        off(stage)
        restore(stage, right)
        on(stage)

        await stage.until(healthy("abc"), WELL, "well")

    played(stage, story)


def test_images_that_cannot_hear_each_other_do_not_both_start() -> None:
    """Each hears c, which has everything in a log that etcd does not start on."""

    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        await stage.until(in_step("c"), WELL, "in step", every=INSTANT)
        off(stage)
        put_back(stage, before, "ab")
        files = stage.machines["c"].volume.files
        assert files is not None
        files.unstartable = True
        stage.network.cut |= {("a", "b"), ("b", "a")}
        on(stage, "c")
        await stage.for_seconds(10)
        on(stage)
        await stage.for_seconds(60)

        stage.network.heal()

        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story, snapshots_every=100 * OFTEN)


def test_images_do_not_pass_over_a_learner_that_has_more_than_they_and_not_all() -> None:
    async def story(stage: Stage) -> None:
        before = await power_cycled(stage)
        await stage.for_seconds(2 * OFTEN)
        learner = await lasting_learner(stage, on_record=False)  # so that no snapshot follows its removal
        await stage.for_seconds(20)
        off(stage, "d")
        stage.store.recover()
        await stage.for_seconds(90)
        off(stage)
        put_back(stage, before, "abc")
        forgotten_since(stage, learner.volume)

        on(stage, "d")
        await stage.for_seconds(3)
        on(stage)

        await stage.until(founded(2), WELL, "recovered")
        assert stage.judge.charters[2].by == "d"

    told("abc", story, snapshots_every=100 * OFTEN)


def test_a_birth_awaits_who_is_leaving_and_silent_while_the_store_looks_empty() -> None:
    """The group has shrunk to one machine, which is wiped."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(30)
        off(stage)
        stage.machines["a"].volume.wipe()
        stage.machines["b"].presence, stage.provider.desired = Presence.LEAVING, 1
        mounted, stage.store.objects = stage.store.objects, {}

        on(stage, "a")
        await stage.for_seconds(LONG)

        assert "eco recover --birth-without b" in stage.trace.of("a")[-1].what
        stage.store.objects = mounted
        on(stage, "b")
        await stage.until(healthy("a"), WELL, "recovered")

    told("ab", story)


def test_a_birth_does_without_who_is_leaving_at_a_persons_word_and_still_awaits_the_desired() -> None:
    stage = Stage(SEED, "abc")
    stage.machines["c"].presence, stage.machines["b"].listed, stage.provider.desired = Presence.LEAVING, False, 2

    async def story() -> None:
        stage.machines["a"].start_agent()
        await stage.for_seconds(5)

        await recover(stage, "a", birth_without=("c",))
        await stage.for_seconds(LONG)

        assert not generations(stage)
        stage.machines["b"].listed = True
        stage.machines["b"].start_agent()
        await stage.until(healthy("ab"), WELL, "born")

    played(stage, story)


def test_a_birth_does_not_do_without_who_turns_up_with_a_disk_that_cannot_be_read() -> None:
    stage = Stage(SEED, "abc")
    a, b, c = stage.machines.values()

    async def story() -> None:
        a.start_agent()
        await stage.for_seconds(5)
        await recover(stage, "a", birth_without=("c",))

        c.volume.trouble = "input/output error"
        c.start_agent()
        await stage.for_seconds(5)
        b.start_agent()
        await stage.for_seconds(LONG)

        assert not generations(stage)
        c.volume.mend()
        await stage.until(healthy("abc"), WELL, "born")

    played(stage, story)


def test_a_leader_that_cannot_burn_an_order_remembers_that_it_is_void() -> None:
    async def story(stage: Stage) -> None:
        await stage.until(lambda _: bool(stage.snapshots), WELL, "backed up")
        first, others = leader(stage), followers(stage)
        assert first.agent is not None
        back = Order(2, 0, stage.draw(), "a person", "", snapshot=max(stage.snapshots), accept_data_loss=True)
        await first.agent.world.registry.order(back)
        stage.store.full = True
        await stage.for_seconds(40)

        off(stage)
        stage.store.full = False
        for machine in others:
            machine.volume.wipe()
        on(stage, "abc")

        await stage.until(healthy("abc"), WELL, "well")
        assert generations(stage) == [1, 3]

    told("abc", story)
