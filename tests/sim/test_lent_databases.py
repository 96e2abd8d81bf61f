"""The longest log has lost its database, and does not reach back to any snapshot: another survivor's stands in."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.core.loans import SPARES
from eco.core.model import MEMBER, Origin, Pledge, Presence
from eco.core.view import LOANS
from eco.sim.agent import CLUSTER
from eco.sim.stage import Provider, Stage, healthy
from tests.sim.stories import (
    AVAILABLE,
    INSTANT,
    LONG,
    WELL,
    destroy,
    followers,
    founded,
    frozen,
    leader,
    serving,
    told,
    wipe,
)

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.core.policy import Policy
    from eco.sim.etcd import Entry
    from eco.sim.machine import Machine


async def bereave(stage: Stage, lag: float = 10) -> tuple[Machine, Machine]:
    """A minority is destroyed. Who has all that was acknowledged has no database, and the others lag: the one that is
    given with it least, by so many seconds."""
    await stage.for_seconds(100)
    longest, others = leader(stage), followers(stage)
    lagging, destroyed = others[: len(others) // 2], others[len(others) // 2 :]
    files = longest.volume.files
    assert files is not None
    assert files.applied is not None
    files.begins = files.applied.index
    for behind in lagging:
        await stage.for_seconds(10)
        behind.lose_power()
    await stage.for_seconds(lag)
    longest.lose_power()
    destroy(stage, (machine.name for machine in destroyed))
    files.unstartable = files.rotten = files.baseless = True
    stage.provider.desired = len(stage.machines)
    for machine in stage.machines.values():
        machine.power_on()
    return longest, lagging[-1]


async def founded_from_the_log(stage: Stage, holder: Machine) -> None:
    await stage.until(founded(2), WELL, "founded")
    assert (stage.judge.charters[2].by, stage.judge.charters[2].source) == (holder.name, MEMBER)


def said(machine: Machine) -> str:
    return machine.agent.decision.because if machine.agent and machine.agent.decision else ""


@pytest.mark.parametrize(("upload", "listing"), [(0, 0), (400, 0), (0, 20), (3, 0), (7, 3)])
@pytest.mark.usefixtures("crowded_bucket")
def test_nothing_is_lost_however_slow_the_store_is(upload: float, listing: float) -> None:
    async def story(stage: Stage) -> None:
        longest, behind = await bereave(stage)
        stage.store.upload, stage.store.listing = upload, listing
        before = len(stage.judge.stored)

        await stage.until(founded(2), WELL + upload, "founded")

        assert stage.judge.charters[2].by == longest.name
        assert len(stage.judge.stored) == before + 1, "it is stored once"
        await stage.until(healthy(sorted((longest.name, behind.name))), WELL, "well")

    told("abc", story)


async def bereave_beside_a_tail(stage: Stage) -> tuple[Machine, Machine]:
    """As `bereave`, and the longest log begins behind the other's database, where that one's log ends."""
    early = serving(stage).committed
    longest, behind = await bereave(stage)
    mine, other = longest.volume.files, behind.volume.files
    assert mine is not None
    assert other is not None
    assert other.log is not None
    mine.begins, other.applied = other.log.index, early
    return longest, behind


@pytest.mark.parametrize(("upload", "listing"), [(0, 0), (400, 0), (7, 20)])
def test_two_logs_are_joined_where_no_database_leads_to_the_longer(upload: float, listing: float) -> None:
    async def story(stage: Stage) -> None:
        longest, _ = await bereave_beside_a_tail(stage)
        stage.store.upload, stage.store.listing = upload, listing
        before = len(stage.judge.stored)

        await stage.until(founded(2), WELL + 2 * upload, "founded")

        assert stage.judge.charters[2].by == longest.name
        assert [each.snapshot.unsure > 0 for each in stage.judge.stored.values()][before:] == [False, True]

    told("abc", story)


def test_a_tail_that_was_replaced_does_not_stand_in_for_a_lent_database_that_has_rotted() -> None:
    async def story(stage: Stage) -> None:
        longest, behind = await bereave(stage)
        files, before = behind.volume.files, set(stage.judge.stored)
        assert files is not None
        assert files.log is not None
        files.log = files.log.then(files.log.term)
        await stage.until(lambda _: set(stage.judge.stored) > before, WELL, "it is stored", every=INSTANT)

        stage.rot(*set(stage.judge.stored) - before)

        await stage.until(founded(2), WELL, "founded")
        assert stage.judge.charters[2].by == longest.name

    told("abc", story)


async def next_loan(stage: Stage) -> str:
    """The key of the next snapshot, as soon as it is stored."""
    before = set(stage.judge.stored)
    await stage.until(lambda _: set(stage.judge.stored) > before, WELL, "it is stored", every=INSTANT)
    (key,) = set(stage.judge.stored) - before
    return key


def test_no_tail_is_awaited_for_a_lent_database_that_the_store_did_not_give_at_once() -> None:
    async def story(stage: Stage) -> None:
        longest, behind = await bereave(stage)
        files = behind.volume.files
        assert files is not None
        assert files.log is not None
        files.log = files.log.then(files.log.term)
        await next_loan(stage)
        stage.store.readers.add(behind.name)
        await stage.until(lambda _: "making generation 2 ready" in said(longest), WELL, "it is tried", every=INSTANT)

        stage.store.down = "503"
        await stage.for_seconds(10)
        stage.store.down = ""

        await stage.until(founded(2), WELL, "founded")
        assert stage.judge.charters[2].by == longest.name

    told("abc", story)


def test_a_snapshot_that_is_never_to_be_had_is_named_with_a_way_out() -> None:
    async def story(stage: Stage) -> None:
        longest, _ = await bereave_beside_a_tail(stage)
        (key,) = stage.snapshots
        stage.store.withheld.add(f"{CLUSTER}/{key}")

        await stage.for_seconds(LONG)
        await stage.until(lambda _: "next try" in said(longest), WELL, "it has failed")
        assert key in said(longest)
        assert "delete all versions of its manifest" in said(longest)
        (manifest,) = (k for k in stage.store.objects if key.split(".")[0] in k and k.endswith(".json"))
        del stage.store.objects[manifest]

        await stage.until(founded(2), WELL, "founded")

    told("abc", story)


def test_no_loan_is_spent_on_a_tail_while_the_lent_database_rots() -> None:
    async def story(stage: Stage) -> None:
        longest, behind = await bereave(stage)
        files = behind.volume.files
        assert files is not None
        assert files.log is not None
        files.log = files.log.then(files.log.term)

        for _ in range(LOANS - 1):
            while stage.judge.stored[key := await next_loan(stage)].snapshot.unsure:
                pass
            stage.rot(key)

        await stage.until(founded(2), WELL, "founded")
        assert stage.judge.charters[2].by == longest.name

    told("abc", story)


def test_every_database_is_asked_for_before_any_tail() -> None:
    """No tail is while a snapshot is not to be had, and then another's database may still do."""

    async def story(stage: Stage) -> None:
        await bereave_beside_a_tail(stage)
        before = len(stage.judge.stored)

        await stage.until(founded(2), WELL, "founded")

        assert [each.snapshot.unsure > 0 for each in stage.judge.stored.values()][before:] == [False, False, True]

    told("abcde", story)


def test_no_tail_is_awaited_that_ends_before_an_entry_which_etcd_dies_of() -> None:
    async def story(stage: Stage) -> None:
        longest, behind = await bereave(stage)
        mine, other = longest.volume.files, behind.volume.files
        assert mine is not None
        assert other is not None
        assert other.log is not None
        mine.torn, other.log = True, other.log.then(other.log.term)
        await next_loan(stage)

        stage.store.readers.add(behind.name)

        await stage.until(founded(2), WELL, "founded")
        assert stage.judge.charters[2].by == longest.name

    told("abc", story, loses=True)


def test_the_long_tail_of_a_deposed_leader_does_not_pass_for_a_recent_snapshot() -> None:
    async def story(stage: Stage) -> None:
        deposed = leader(stage)
        deposed.lose_power()
        await stage.for_seconds(600)
        longest, (last,) = leader(stage), followers(stage)
        mine, other = longest.volume.files, deposed.volume.files
        assert mine is not None
        assert other is not None
        assert other.log is not None
        while other.log.index <= serving(stage).committed.index:
            other.log = other.log.then(other.log.term)
        longest.lose_power()
        destroy(stage, last.name)
        mine.unstartable = mine.rotten = True
        stage.provider.desired = 2
        longest.power_on()
        deposed.power_on()
        await stage.until(lambda _: any(s.unsure for s in stage.snapshots.values()), WELL, "lent", every=INSTANT)

        wipe(deposed)

        await stage.until(founded(2), WELL, "founded")
        loss = stage.judge.charters[2].loss
        assert loss is not None
        assert loss.seconds is None, loss.says

    told("abc", story, loses=True, snapshots_every=0)


@pytest.mark.parametrize("who", [0, 1])
def test_nothing_is_lost_when_one_of_them_reboots_meanwhile(who: int) -> None:
    async def story(stage: Stage) -> None:
        both = await bereave(stage)
        stage.store.upload = 30
        await stage.until(lambda _: "storing mine" in said(both[1]), WELL, "it is being stored")

        both[who].lose_power()
        await stage.for_seconds(LONG)
        both[who].power_on()

        await stage.until(founded(2), WELL, "founded")

    told("abc", story)


@pytest.mark.parametrize("trouble", ["no space left on device", "the store denies access"])
def test_who_cannot_store_it_is_awaited_and_says_why(trouble: str) -> None:
    async def story(stage: Stage) -> None:
        longest, behind = await bereave(stage)
        stage.store.upload = 5
        await stage.until(lambda _: "storing mine" in said(behind), WELL, "it is being stored")

        if "space" in trouble:
            stage.store.full = True
        else:
            stage.store.denied.add(behind.name)
        await stage.for_seconds(LONG)
        assert f"awaiting that of {behind.name} ({trouble}" in said(longest)
        stage.store.heal()

        await stage.until(founded(2), WELL, "founded")

    told("abc", story)


@pytest.mark.parametrize("late", [1, AVAILABLE.recovery_patience + 60])
def test_the_time_in_which_the_store_is_away_for_all_is_not_held_against_the_lender(late: float) -> None:
    async def story(stage: Stage) -> None:
        _, behind = await bereave(stage)
        stage.store.upload = 30
        behind.set_paused(paused=True)
        await stage.for_seconds(late)
        behind.set_paused(paused=False)
        await stage.until(lambda _: "storing mine" in said(behind), WELL, "it is being stored")

        stage.store.down = "503"
        await stage.for_seconds(2 * AVAILABLE.recovery_patience)
        stage.store.down = ""

        await stage.until(founded(2), WELL, "founded")

    told("abc", story, policy=AVAILABLE)


@pytest.mark.parametrize("hindrance", ["it is paused", "the store holds records only"])
def test_a_database_that_does_not_come_is_not_awaited_for_ever(hindrance: str) -> None:
    """A pause is a person's to end, unless the cluster is to be available first; ConfigMaps stay what they are."""
    paused = "paused" in hindrance

    async def story(stage: Stage) -> None:
        stage.store.records_only = not paused
        longest, nearest = await bereave(stage)
        (last,) = {*stage.machines.values()} - {longest, nearest}
        assert longest.volume.files is not None
        longest.volume.files.begins = 1 << 30
        await stage.until(frozen(last), WELL, "frozen", every=INSTANT)

        last.set_paused(paused=paused)

        await stage.until(founded(2), WELL + AVAILABLE.recovery_patience * paused, "founded")
        assert stage.judge.charters[2].by == nearest.name

    told("abcde", story, loses=True, policy=AVAILABLE if paused else None)


@pytest.mark.parametrize("fate", ["rots", "is deleted"])
def test_a_lent_database_that_is_lost_in_the_store_is_asked_for_again(fate: str) -> None:
    async def story(stage: Stage) -> None:
        longest, _ = await bereave(stage)
        before = set(stage.judge.stored)
        await stage.until(lambda _: set(stage.judge.stored) > before, WELL, "it is stored", every=INSTANT)
        (lent,) = set(stage.judge.stored) - before

        if fate == "rots":
            stage.rot(lent)
        else:
            stage.store.objects = {k: v for k, v in stage.store.objects.items() if lent.split(".")[0] not in k}

        await stage.until(founded(2), WELL, "founded")
        assert stage.judge.charters[2].by == longest.name

    told("abc", story)


@pytest.mark.parametrize("alone", [False, True])
def test_no_number_of_rotten_snapshots_hides_a_sound_database(*, alone: bool) -> None:
    """That is the lent one; or without a lender, an older snapshot."""

    async def story(stage: Stage) -> None:
        longest, behind = await bereave(stage, lag=600)
        kept = sorted(stage.snapshots)
        assert len(kept) > 3 * SPARES
        for key in kept[4 if alone else 0 :]:
            stage.rot(key)
        if alone:
            wipe(behind)

        await founded_from_the_log(stage, longest)

    told("abc", story, snapshots_every=60)


def test_who_is_paused_is_not_asked_before_another() -> None:
    async def story(stage: Stage) -> None:
        _, paused = await bereave(stage)
        await stage.until(frozen(paused), WELL, "frozen", every=INSTANT)

        paused.set_paused(paused=True)

        await stage.until(founded(2), WELL, "founded")

    told("abcde", story)


async def bereave_beside_a_pause(stage: Stage, applied: Entry | None = None) -> tuple[Machine, Machine, Machine]:
    """As `bereave`, of five. Who lags least is paused, and the last one has begun to store its database, which may
    have `applied` less than its log holds."""
    longest, paused = await bereave(stage)
    (last,) = {*stage.machines.values()} - {longest, paused}
    assert last.volume.files is not None
    last.volume.files.applied = applied or last.volume.files.applied
    await stage.until(frozen(paused), WELL, "frozen", every=INSTANT)
    paused.set_paused(paused=True)
    stage.store.upload = 60
    await stage.until(lambda _: "storing mine" in said(last), WELL, "it is being stored")
    return longest, paused, last


def test_a_database_that_comes_while_a_hindered_lender_is_awaited_is_tried() -> None:
    async def story(stage: Stage) -> None:
        longest, paused, last = await bereave_beside_a_pause(stage)

        last.set_paused(paused=True)
        await stage.until(lambda _: f"awaiting that of {paused.name}" in said(longest), WELL, "the other is asked")

        await stage.until(founded(2), WELL, "founded")

    told("abcde", story)


@pytest.mark.parametrize("policy", [None, AVAILABLE])
def test_who_has_failed_once_tries_again_while_a_hindered_lender_is_awaited(policy: Policy | None) -> None:
    async def story(stage: Stage) -> None:
        longest, paused, _ = await bereave_beside_a_pause(stage)

        stage.store.full = True
        await stage.until(lambda _: f"awaiting that of {paused.name}" in said(longest), WELL, "the other is asked")
        await stage.for_seconds(stage.store.upload)
        stage.store.full = False

        await stage.until(founded(2), WELL, "founded")

    told("abcde", story, policy=policy)


def test_who_has_failed_to_lend_its_log_does_not_store_its_database_again_instead() -> None:
    async def story(stage: Stage) -> None:
        early = serving(stage).committed
        longest, paused, last = await bereave_beside_a_pause(stage, early)
        await next_loan(stage)
        await stage.until(lambda _: "all of my log" in said(last), WELL, "its log is asked for", every=INSTANT)

        stage.store.full = True
        await stage.until(lambda _: f"awaiting that of {paused.name}" in said(longest), WELL, "the other is asked")
        stage.store.full = False

        await stage.until(founded(2), WELL, "founded")

    told("abcde", story)


def test_a_lent_database_does_not_pass_for_a_recent_one() -> None:
    async def story(stage: Stage) -> None:
        longest, behind = await bereave(stage, lag=600)
        assert longest.volume.files is not None
        longest.volume.files.begins = 1 << 30
        await stage.until(lambda _: len(stage.judge.stored) > 1, WELL, "it counts", every=INSTANT)

        wipe(behind)

        await stage.until(founded(2), WELL, "founded")
        loss = stage.judge.charters[2].loss
        assert loss is not None
        assert (loss.seconds, loss.until > loss.index) == (None, True)

    told("abc", story, loses=True)


@pytest.mark.parametrize("fault", ["too old", "rotten"])
def test_where_that_database_is_of_no_use_either_the_loss_is_said(fault: str) -> None:
    async def story(stage: Stage) -> None:
        longest, behind = await bereave(stage)
        mine, other = longest.volume.files, behind.volume.files
        assert mine is not None
        assert other is not None
        if fault == "too old":
            mine.begins = 1 << 30
        else:
            other.unstartable = other.rotten = other.baseless = True

        await stage.until(founded(2), WELL, "founded")

        assert stage.judge.charters[2].by == behind.name
        assert stage.judge.charters[2].loss is not None

    assert told("abc", story, loses=True).judge.lost


def test_who_is_storing_its_database_needs_no_provider_for_that() -> None:
    async def story(stage: Stage) -> None:
        _, behind = await bereave(stage)
        stage.store.upload = AVAILABLE.recovery_patience + 100
        await stage.until(lambda _: "storing mine" in said(behind), WELL, "it is being stored")
        await stage.for_seconds(AVAILABLE.recovery_patience + 20)

        stage.provider.cut.add(behind.name)
        await stage.for_seconds(15)
        stage.provider.heal()

        await stage.until(founded(2), WELL, "founded")

    told("abc", story, policy=AVAILABLE)


def test_a_database_is_lent_after_a_founder_was_destroyed_with_its_generation() -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        cluster, (sound, longest, behind) = serving(stage), (stage.machines[name] for name in "abc")
        files, equal = longest.volume.files, sound.volume.files
        assert files is not None
        assert files.applied is not None
        assert equal is not None
        files.begins = files.applied.index
        await stage.for_seconds(10)
        behind.lose_power()
        await stage.for_seconds(20)
        await stage.until(lambda _: equal.log is files.log is cluster.committed, WELL, "in step", every=INSTANT)
        sound.lose_power()
        longest.lose_power()
        destroy(stage, "de")
        files.unstartable = files.rotten = files.baseless = True
        stage.provider.desired = 3
        for machine in stage.machines.values():
            machine.power_on()
        await stage.until(founded(2), WELL, "founded", every=INSTANT)

        destroy(stage, stage.judge.charters[2].by)

        await stage.until(founded(3), WELL, "founded again")
        assert stage.judge.charters[3].by == longest.name
        await stage.until(healthy("bc"), WELL, "well")

    told("abcde", story)


async def bereave_beside_a_removed_member(stage: Stage, hinder: Callable[[Machine], None]) -> tuple[Machine, Machine]:
    """The only voter that is left has no database, and no snapshot is sound; a member that was removed has one."""
    await stage.for_seconds(100)
    longest, (removed, *others) = leader(stage), followers(stage)
    files = longest.volume.files
    assert files is not None
    files.begins = serving(stage).committed.index
    removed.presence, stage.provider.desired = Presence.LEAVING, 3
    await stage.until(lambda _: removed.released, WELL, "removed")
    await stage.for_seconds(60)
    hinder(removed)
    for key in list(stage.snapshots):
        stage.rot(key)
    longest.lose_power()
    destroy(stage, (machine.name for machine in others))
    files.unstartable = files.rotten = files.baseless = True
    longest.power_on()
    return longest, removed


def test_a_removed_member_that_has_not_frozen_yet_is_asked_for_its_database() -> None:
    """Nobody awaits its pledge, as its data cannot be started."""

    async def story(stage: Stage) -> None:
        longest, removed = await bereave_beside_a_removed_member(stage, lambda each: each.set_paused(paused=True))

        await stage.for_seconds(LONG)
        assert f"awaiting that of {removed.name} (it is paused)" in said(longest)
        removed.set_paused(paused=False)

        await stage.until(founded(2), WELL, "founded")

    told("abcd", story)


def test_a_member_that_hears_late_of_a_scale_in_does_not_set_its_data_aside_to_join_again() -> None:
    async def story(stage: Stage) -> None:
        removed, stale, as_it_was = followers(stage)[0], Provider(stage, 4), stage.provider.group(stage.loop.time())
        stale.group = lambda _: as_it_was  # type: ignore[method-assign, assignment]
        files, removed.provider, stage.provider.desired = removed.volume.files, stale, 3
        listed = stage.provider.group
        leaving = replace(removed.instance, presence=Presence.LEAVING)
        stage.provider.group = lambda now: replace(listed(now), instances=(*listed(now).instances, leaving))  # type: ignore[method-assign]

        await stage.for_seconds(LONG)

        assert "has to list me before I join anew" in said(removed)
        assert removed.volume.files is files

    told("abcd", story)


def test_a_log_that_was_given_up_is_tried_again_when_somebody_comes_who_has_a_database() -> None:
    async def story(stage: Stage) -> None:
        longest, removed = await bereave_beside_a_removed_member(stage, lambda each: each.lose_power())
        await stage.until(lambda _: f"{removed.name}, which was removed" in said(longest), WELL, "given up")
        assert longest.agent is not None
        assert MEMBER in longest.agent.world.restoring.work.hopeless

        removed.power_on()

        await stage.until(founded(2), WELL, "founded")

    told("abcd", story)


@pytest.mark.parametrize("name", ["a", "c"], ids=["the founder's", "another's"])
def test_the_loss_names_a_log_that_was_given_up_and_where_it_is_kept(name: str) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(100)
        for machine in stage.machines.values():
            machine.lose_power()
        files = stage.machines[name].volume.files
        assert files is not None
        assert files.applied is not None
        files.begins = files.applied.index
        files.unstartable = files.rotten = files.baseless = True
        for other in sorted({*"abc"} - {name}):
            wipe(stage.machines[other])
        for machine in stage.machines.values():
            machine.power_on()

        await stage.until(founded(2), WELL, "founded")

        charter = stage.judge.charters[2]
        assert (charter.by, charter.origin) == ("a", Origin.SNAPSHOT)
        assert charter.loss is not None
        assert f"; the log of {name} may hold more, and was given up: see eco/old/ there" in charter.loss.says

    told("abc", story, loses=True)


async def given_up_for_want_of_a_snapshot(stage: Stage) -> tuple[Machine, dict[str, bytes]]:
    """One log is all that is left, without its database; gives its holder, and the snapshots, which are not there."""
    await stage.for_seconds(100)
    holder = stage.machines["c"]
    saved = {key: stage.store.objects.pop(key) for key in sorted(stage.store.objects) if "/snapshots/" in key}
    stage.store.upload = 10 * LONG
    await stage.for_seconds(10)
    for machine in stage.machines.values():
        machine.lose_power()
    files = holder.volume.files
    assert files is not None
    files.unstartable = files.rotten = files.baseless = True
    wipe(stage.machines["a"])
    wipe(stage.machines["b"])
    stage.store.upload = 0
    for machine in stage.machines.values():
        machine.power_on()
    await stage.until(lambda _: "nothing is left" in said(holder), WELL, "given up")
    return holder, saved


@pytest.mark.parametrize("late", [0, 60])
def test_a_log_that_was_given_up_goes_on_from_a_snapshot_that_is_brought_afterwards(late: float) -> None:
    """Also where another node sees it first (seed 20270106429)."""

    async def story(stage: Stage) -> None:
        holder, saved = await given_up_for_want_of_a_snapshot(stage)
        if late:
            stage.store.cut.add(holder.name)

        stage.store.objects |= saved

        await stage.for_seconds(late)
        assert ("awaiting c, whose log may go on from" in stage.scene()) is bool(late)
        stage.store.heal()
        await founded_from_the_log(stage, holder)

    told("abc", story)


@pytest.mark.parametrize("shows", [True, False], ids=["its data grows", "its manifest comes first"])
@pytest.mark.parametrize("seconds", range(60, 66))
def test_a_log_goes_on_from_a_snapshot_that_was_seen_while_it_was_being_copied(seconds: int, *, shows: bool) -> None:
    """Whoever is the first to list it again."""

    async def story(stage: Stage) -> None:
        holder, saved = await given_up_for_want_of_a_snapshot(stage)
        stage.store.objects |= {key: data[:99] for key, data in saved.items() if shows}
        stage.store.objects |= {key: data for key, data in saved.items() if key.endswith(".json")}
        await stage.for_seconds(seconds)

        stage.store.objects |= saved

        await founded_from_the_log(stage, holder)

    told("abc", story)


def test_who_has_brought_a_damaged_snapshot_is_told_how_the_log_is_kept_once_it_is_mended() -> None:
    async def story(stage: Stage) -> None:
        holder, saved = await given_up_for_want_of_a_snapshot(stage)
        stage.store.objects |= {key: data if key.endswith(".json") else data[::-1] for key, data in saved.items()}
        await stage.until(lambda _: "restart eco on every node, first on c" in said(holder), WELL, "told")
        stage.store.objects |= saved

        holder.lose_power()
        holder.power_on()

        await founded_from_the_log(stage, holder)

    told("abc", story)


def test_a_database_is_lent_by_a_node_that_has_been_given_its_disk() -> None:
    async def story(stage: Stage) -> None:
        longest, behind = await bereave(stage)
        volume = behind.volume
        stage.take_away(behind.name, gone=True)

        stage.add("x", volume).start_agent()

        await founded_from_the_log(stage, longest)

    told("abc", story)


def test_a_log_whose_database_a_person_has_put_back_is_read_again() -> None:
    """What it gave before lies ready beside it, and neither a snapshot nor a lender calls for another try."""

    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        early = serving(stage).committed
        longest, removed = await bereave_beside_a_removed_member(stage, lambda each: each.lose_power())
        files = longest.volume.files
        assert files is not None
        files.outdated = early
        await stage.until(lambda _: f"{removed.name}, which was removed" in said(longest), WELL, "given up")
        await stage.for_seconds(20)

        longest.lose_power()
        files.outdated, files.unstartable, files.rotten, files.baseless = None, False, False, False
        longest.power_on()

        await founded_from_the_log(stage, longest)

    told("abcd", story, snapshots_every=0)


def test_who_never_sees_that_snapshot_is_not_awaited_for_ever_where_availability_comes_first() -> None:
    async def story(stage: Stage) -> None:
        holder, saved = await given_up_for_want_of_a_snapshot(stage)
        stage.store.cut.add(holder.name)
        stage.judge.obeying = True

        stage.store.objects |= saved

        await stage.until(founded(2), AVAILABLE.recovery_patience + WELL, "founded")
        assert stage.judge.charters[2].loss is not None

    told("abc", story, policy=AVAILABLE, loses=True)


@pytest.mark.parametrize("reboots", [False, True])
def test_a_log_that_gave_only_its_outdated_database_is_tried_again_for_a_lender(*, reboots: bool) -> None:
    async def story(stage: Stage) -> None:
        await stage.for_seconds(20)
        early = serving(stage).committed
        longest, removed = await bereave_beside_a_removed_member(stage, lambda each: each.lose_power())
        assert longest.volume.files is not None
        longest.volume.files.outdated = early
        await stage.until(lambda _: f"{removed.name}, which was removed" in said(longest), WELL, "given up")
        await stage.for_seconds(20)
        assert longest.volume.sides[2].restored is not None
        if reboots:
            longest.lose_power()
            longest.power_on()

        removed.power_on()

        await stage.until(founded(2), WELL, "founded")
        assert stage.judge.charters[2].by == longest.name

    told("abcd", story, snapshots_every=0)


def test_a_log_that_was_given_up_while_its_lender_rebooted_is_tried_again() -> None:
    async def story(stage: Stage) -> None:
        longest, removed = await bereave_beside_a_removed_member(stage, lambda each: each.set_paused(paused=True))
        await stage.until(lambda _: f"awaiting that of {removed.name}" in said(longest), WELL, "asked")
        removed.lose_power()
        removed.set_paused(paused=False)
        await stage.until(lambda _: f"{removed.name}, which was removed" in said(longest), WELL, "given up")

        removed.power_on()

        await stage.until(founded(2), WELL, "founded")

    told("abcd", story)


def test_a_log_is_tried_again_when_a_voter_is_back_that_was_off_for_longer_than_the_patience() -> None:
    async def story(stage: Stage) -> None:
        longest, behind = await bereave(stage)
        stage.store.upload = 20
        for key in list(stage.snapshots):
            stage.rot(key)
        await stage.until(lambda _: "storing mine" in said(behind), WELL, "it is being stored")
        behind.lose_power()
        await stage.until(lambda _: "nothing is left" in said(longest), 2 * WELL, "given up")

        behind.power_on()

        await stage.until(founded(2), WELL, "founded")

    told("abc", story, policy=AVAILABLE)


def test_a_lender_whose_pledge_the_store_has_forgotten_is_awaited_with_a_way_out() -> None:
    def pledge(machine: Machine) -> None:
        machine.lose_power()
        assert machine.volume.stamp is not None
        machine.volume.stamp = replace(machine.volume.stamp, pledge=Pledge(3, ()))
        machine.power_on()

    async def story(stage: Stage) -> None:
        longest, _ = await bereave_beside_a_removed_member(stage, pledge)

        await stage.until(lambda _: "has not frozen its data); see to that" in said(longest), WELL, "said")

    told("abcd", story)


@pytest.mark.parametrize("further", [False, True])
def test_only_who_has_come_beyond_the_damage_of_a_log_is_awaited_for_its_database(*, further: bool) -> None:
    async def story(stage: Stage) -> None:
        early = serving(stage).committed
        longest, behind = await bereave(stage)
        files = longest.volume.files
        assert files is not None
        assert files.log is not None
        files.rotten = files.baseless = False
        files.damage, files.breaks = "a bit has flipped", early if further else files.log.before
        stage.judge.obeying = True

        stage.store.upload = 100 * LONG
        await stage.for_seconds(LONG)

        assert (f"awaiting that of {behind.name}" in said(longest)) == further
        assert further or stage.judge.charters[2].by == longest.name

    told("abc", story, loses=True)
