"""The steps from lost quorum to a new generation, taken one by one, and cut short anywhere."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.agent.act import Actor
from eco.core import steps as s
from eco.core.model import (
    MEMBER,
    Beat,
    Data,
    DataSet,
    Exit,
    Join,
    Loss,
    Origin,
    Pledge,
    Snapshot,
    Stopped,
    Verdict,
    Voter,
)
from eco.errors import Refused, Unavailable
from eco.etcd import ids
from eco.etcd.restore import BUMP
from tests.agent.test_agent_act import act, disk, registry, stamp
from tests.agent.world import Site
from tests.support import wait_until

if TYPE_CHECKING:
    from pathlib import Path

    from eco.core.model import Charter, Work
    from tests.agent.world import Node

SNAPSHOT = Snapshot("k/snapshots/00000001/x.db.zst", revision=7, stored_size=100, generation=1, consistent_index=1)
LOSS = Loss(1, 7, "writes after revision 7 may be lost")


class PowerCut(BaseException):
    """Not an error that anything may catch."""


def source(node: Node) -> DataSet:
    """The data set in `member/`."""
    seen = disk(node)
    return DataSet(node.name, MEMBER, 1, seen.stamp.incarnation, seen.last_term, seen.last_index)


async def survivor(site: Site) -> Node:
    """Of a, b and c only a is left, and its etcd runs."""
    await site.alive("abc")
    for name in "bc":
        site.nodes[name].child.end(Exit.CRASHED)
    return site.nodes["a"]


async def frozen(site: Site) -> Node:
    a = await survivor(site)
    await act(a, s.Freeze(2, ("b1",), "b and c are lost"))
    return a


async def restored(node: Node, number: int = 2, of: DataSet | Snapshot | None = None, *, bump: bool = False) -> None:
    """Have it made ready, to the end."""
    await act(node, s.Restore(number, of or source(node), bump, "it is the best"))
    await idle(node)
    assert disk(node).restored is not None


async def idle(node: Node) -> Work:
    await wait_until(lambda: not node.restoring.work.busy, 5, "the work has ended")
    return node.restoring.work


def founder(node: Node) -> Voter:
    return Voter(node.name, "", (), "", node.name, node.volume)


async def founded(node: Node, number: int = 2, loss: Loss | None = None) -> str:
    return await act(node, s.Found(number, (founder(node),), "b and c are lost", restored=True, loss=loss))


async def swapped(node: Node, number: int = 2) -> str:
    return await act(node, s.Swap(number, "it is founded"))


async def charter(node: Node, number: int = 2) -> Charter:
    return next(c for c in (await registry(node)).charters if c.number == number)


# ------------------------------------------------------------------ freeze


async def test_the_pledge_is_written_after_etcds_end(site: Site) -> None:
    a = await survivor(site)
    site.effects.clear()

    assert await act(a, s.Freeze(2, ("b1",), "lost")) == "frozen for claim 2"

    assert site.effects == ["child.stop", "freeze.stamp.write", "freeze.stamp.rename", "freeze.stamp.sync"]
    assert stamp(a).pledge == Pledge(2, ("b1",))
    assert isinstance(a.child.look(), Stopped)


async def test_who_cannot_stop_etcd_pledges_nothing(site: Site) -> None:
    a = await survivor(site)
    a.child.immortal = Unavailable("etcd was killed and is still there")

    with pytest.raises(Unavailable, match="still there"):
        await act(a, s.Freeze(2, (), "lost"))

    assert stamp(a).pledge is None


async def test_a_pledge_is_for_one_number_until_that_is_released(site: Site) -> None:
    a = await frozen(site)

    with pytest.raises(Refused, match="pledged for claim 2"):
        await act(a, s.Freeze(3, (), "lost"))
    await act(a, s.Freeze(2, ("b1", "c1"), "etcd ran again"))

    assert stamp(a).pledge == Pledge(2, ("b1", "c1"))


async def test_pledged_data_is_not_started(site: Site) -> None:
    a = await frozen(site)

    for step in (s.Start("start"), s.Restart("restart"), s.Start("start", charter=await charter(a, 1))):
        with pytest.raises(Refused, match="pledged for claim 2"):
            await act(a, step)

    assert not a.child.runs
    assert "child.start" not in site.effects


async def test_an_accepted_join_ends_a_pledge(site: Site) -> None:
    a = await frozen(site)
    etcd = site.found("bc")
    etcd.members["e1"] = replace(next(iter(etcd.members.values())), id="e1", name="", peer_urls=(a.peer_url,))
    join = Join(
        2, "token", etcd.id, "e1", tuple((m.name or "a", url) for m in etcd.members.values() for url in m.peer_urls)
    )
    a.data.stamp("test", replace(stamp(a), join=join))

    with pytest.raises(Refused, match="pledged for claim 2"):
        await act(a, s.Start("start", join=join))
    await act(a, s.SetAside("newer", "the join was accepted"))

    assert (stamp(a).pledge, stamp(a).side, stamp(a).join) == (None, None, join)
    await act(a, s.Start("start", join=join))
    assert a.child.runs
    assert [aside.generation for aside in disk(a).aside] == [1]


# ------------------------------------------------------------------ burn, release


async def test_a_burnt_number_releases_its_pledge_and_its_side_directory(site: Site) -> None:
    a = await frozen(site)
    await restored(a)

    assert await act(a, s.Burn(2, "it serves")) == "number 2 is burnt"
    assert await act(a, s.Release(2, "burnt")) == "claim 2 is forgotten"

    assert (await charter(a)).evidence == "it serves"
    assert (stamp(a).pledge, stamp(a).side, disk(a).restored) == (None, None, None)
    assert list((a.directory / "eco" / "next").iterdir()) == []
    await act(a, s.Start("start"))
    assert a.child.runs


async def test_nothing_is_released_without_a_charter_that_was_read(site: Site) -> None:
    a = await frozen(site)
    with pytest.raises(Refused, match="has no charter 2"):
        await act(a, s.Release(2, "I think so"))

    site.store.down = "on fire"
    with pytest.raises(Refused, match="has no charter 2"):
        await act(a, s.Release(2, "I think so"))

    assert stamp(a).pledge is not None


async def test_the_pledge_for_a_founded_number_stays_and_only_anothers_side_directory_goes(site: Site) -> None:
    a = await frozen(site)
    await restored(a)
    b = site.nodes["b"]
    await b.world.registry.found(
        2,
        founders=(founder(b),),
        token="of b",  # noqa: S106 - etcd's cluster token is no secret
        cluster_id="c9",
        origin=Origin.SURVIVOR,
        evidence="",
        owner="",
        nonce="n",
    )

    assert await founded(a) == "b has founded generation 2"
    assert await act(a, s.Burn(2, "it serves")) == "b has founded generation 2 before"
    await act(a, s.Release(2, "another's"))

    assert (stamp(a).pledge, stamp(a).side) == (Pledge(2, ("b1",)), None)
    with pytest.raises(Refused, match="only an accepted join"):
        await act(a, s.Release(2, "again"))


async def test_what_my_own_charter_founds_from_is_not_discarded(site: Site) -> None:
    a = await frozen(site)
    await restored(a)
    await founded(a)

    with pytest.raises(Refused, match="only an accepted join"):
        await act(a, s.Release(2, "no"))

    assert disk(a).restored is not None


async def test_of_a_burnt_number_nothing_else_is_forgotten(site: Site) -> None:
    a = await frozen(site)
    await act(a, s.Burn(2, "it serves"))
    a.data.stamp("test", replace(stamp(a), pledge=Pledge(3)))

    await act(a, s.Release(2, "burnt"))

    assert stamp(a).pledge == Pledge(3)


# ------------------------------------------------------------------ restore


async def test_what_is_made_ready_is_stamped_before_its_first_byte(site: Site) -> None:
    a = await frozen(site)
    site.effects.clear()

    said = await act(a, s.Restore(2, source(a), False, "it is the best"))
    work = await idle(a)

    assert said == "generation 2 is being made ready from the log of a"
    assert (
        site.effects.index("restore.stamp.sync") < site.effects.index("side.make") < site.effects.index("tools.extract")
    )
    side, found = stamp(a).side, disk(a).restored
    assert side is not None
    assert found is not None
    assert (side.number, side.origin, side.source, side.bump) == (2, Origin.SURVIVOR, MEMBER, False)
    assert side.token.startswith("k-g2-")
    assert found.member_id == ids.founder_id((a.peer_url,), side.token)
    assert (found.peer_url, found.index, found.revision, found.dropped) == (a.peer_url, 1, 7, "")
    assert (work.number, work.stage, work.fraction, work.failed) == (2, "ready", 1.0, "")
    assert a.tools.extracted == [a.directory / "member"]
    assert disk(a).data is Data.PRESENT


async def test_a_snapshot_is_fetched_where_that_is_the_best(site: Site) -> None:
    (a,) = site.add("a")

    await restored(a, 1, SNAPSHOT, bump=True)

    side, found = stamp(a).side, disk(a).restored
    assert side is not None
    assert found is not None
    assert (side.origin, side.source, side.bump) == (Origin.SNAPSHOT, SNAPSHOT.key, True)
    assert (a.archive.fetched, [lossy for _, lossy in a.tools.restored]) == ([SNAPSHOT.key], [True])
    assert sorted(path.name for path in (a.directory / "eco" / "next" / "1").iterdir()) == ["member", "restored.json"]


async def test_a_generation_has_a_span_of_revisions_that_no_other_can_have_reached(site: Site) -> None:
    """Of the second, which ended before anybody heard of its revisions, the store knows nothing."""
    (a,) = site.add("a")

    await restored(a, 3, SNAPSHOT, bump=True)

    ((job, _),) = a.tools.restored
    assert job.beyond >= 2 * BUMP


async def test_so_it_has_where_the_revisions_were_high_before(site: Site) -> None:
    """The second began a span above the first one's last sign of life."""
    (a,) = site.add("a")
    await a.world.registry.beat(Beat(1, generation=1, revision=5 * BUMP))

    await restored(a, 3, SNAPSHOT, bump=True)

    ((job, _),) = a.tools.restored
    assert job.beyond >= 6 * BUMP


async def test_a_data_set_that_was_set_aside_is_extracted_where_it_lies(site: Site) -> None:
    a = await survivor(site)
    a.child.end(Exit.DAMAGED)
    a.data.set_aside("test", "damaged", replace(stamp(a), incarnation="99999999"))
    (aside,) = disk(a).aside

    await restored(a, 2, aside)

    assert a.tools.extracted == [a.directory / "eco" / "old" / aside.place / "member"]


async def test_the_same_source_gives_the_same_ids_and_another_gives_others(site: Site) -> None:
    a = await frozen(site)
    await restored(a)
    first = stamp(a).side
    assert await act(a, s.Restore(2, source(a), False, "again")) == "it is ready"

    a.data.side(2)
    await restored(a)
    assert stamp(a).side == first

    await restored(a, 2, SNAPSHOT, bump=True)
    second = stamp(a).side
    assert first is not None
    assert second is not None
    assert len({first.token, second.token, first.incarnation, second.incarnation}) == 4


async def test_what_was_made_ready_without_raised_revisions_is_made_anew_with_them(site: Site) -> None:
    a = await frozen(site)
    await restored(a)
    first = stamp(a).side

    await restored(a, bump=True)

    assert stamp(a).side != first
    assert [lossy for _, lossy in a.tools.restored] == [False, True]


async def test_a_node_that_moved_makes_it_ready_for_its_new_address(site: Site) -> None:
    a = await frozen(site)
    await restored(a)
    moved = replace(a.instance, address="10.0.0.99")
    a.provider.group = replace(a.provider.group, instances=(moved,))

    await restored(a)

    found = disk(a).restored
    assert found is not None
    assert found.peer_url == "http://10.0.0.99:2380"
    side = stamp(a).side
    assert side is not None
    assert found.member_id == ids.founder_id(("http://10.0.0.99:2380",), side.token)


async def test_a_founded_generation_is_made_ready_again_with_the_ids_of_its_charter(site: Site) -> None:
    a = await frozen(site)
    await restored(a)
    before = disk(a).restored
    await founded(a)
    moved = replace(a.instance, address="10.0.0.99")
    a.provider.group = replace(a.provider.group, instances=(moved,))
    a.data.side(2)

    await restored(a)

    assert disk(a).restored == before


async def test_a_founded_generation_begins_from_nothing_else(site: Site) -> None:
    a = await frozen(site)
    await restored(a)
    await founded(a)
    before = stamp(a)

    for number in (2, 3):
        with pytest.raises(Refused, match=r"generation 2 was founded from the log of a, and cannot begin from k/snap"):
            await act(a, s.Restore(number, SNAPSHOT, True, "no"))

    assert stamp(a) == before
    assert disk(a).restored is not None


async def test_nothing_is_restored_beside_an_etcd_that_runs(site: Site) -> None:
    a = await survivor(site)
    with pytest.raises(Refused, match="beside an etcd that runs"):
        await act(a, s.Restore(2, source(a), False, "no"))
    assert stamp(a).side is None


# ------------------------------------------------------------------ found


async def test_a_claim_names_what_was_made_ready_and_what_it_may_lack(site: Site) -> None:
    a = await frozen(site)
    await restored(a, bump=True)

    said = await founded(a, loss=LOSS)

    made, side, found = await charter(a), stamp(a).side, disk(a).restored
    assert side is not None
    assert found is not None
    assert said == "generation 2 is founded from the log of a; lost: writes after revision 7 may be lost"
    assert (made.token, made.cluster_id, made.origin, made.source) == (
        side.token,
        found.cluster_id,
        Origin.SURVIVOR,
        MEMBER,
    )
    assert (made.loss, made.nonce, made.evidence) == (LOSS, stamp(a).nonce, "b and c are lost")
    assert made.founders == (Voter("a", found.member_id, (a.peer_url,), side.incarnation, "a", a.volume),)


async def test_a_claim_whose_reply_was_lost_is_settled_by_the_registry(site: Site) -> None:
    a = await frozen(site)
    await restored(a)
    o = await a.look()
    site.store.lost_replies = 1
    step = s.Found(2, (founder(a),), "lost", restored=True)

    assert await Actor(a.world).act(step, o) == "generation 2 is founded from the log of a; nothing was lost"
    assert await Actor(a.world).act(step, o) == "generation 2 is founded from the log of a; nothing was lost"


async def test_a_claim_with_what_was_made_ready_before_is_not_this_one(site: Site) -> None:
    """The create of an earlier attempt came through late: the same node, the same number, other data."""
    a = await frozen(site)
    await restored(a)
    await founded(a)
    a.data.stamp("test", replace(stamp(a), side=None))
    site.store.objects, there = (
        {k: v for k, v in site.store.objects.items() if "/00000002" not in k},
        site.store.objects,
    )
    await restored(a)
    site.store.objects = there

    assert await founded(a) == "a has founded generation 2"
    with pytest.raises(Refused, match="a has founded generation 2, and not with what lies here"):
        await swapped(a)


async def test_nothing_is_claimed_with_nothing_ready(site: Site) -> None:
    a = await frozen(site)
    for _ in range(2):
        with pytest.raises(Refused, match="nothing is ready for claim 2"):
            await founded(a)
        with pytest.raises(Refused, match="nothing is ready for claim 2"):
            await swapped(a)
        await restored(a, 3)
    assert len((await registry(a)).charters) == 1


# ------------------------------------------------------------------ swap, forfeit


async def test_the_founder_swaps_and_starts_as_the_only_member(site: Site) -> None:
    a = await frozen(site)
    await restored(a)
    await founded(a)
    side, found, before = stamp(a).side, disk(a).restored, stamp(a)

    assert await swapped(a) == "my data is that of generation 2"
    await act(a, s.Start("start"))

    then = stamp(a)
    assert side is not None
    assert found is not None
    assert (then.generation, then.token, then.incarnation) == (2, side.token, side.incarnation)
    assert (then.member_id, then.cluster_id) == (found.member_id, found.cluster_id)
    assert (then.started, then.pledge, then.side, then.volume) == (True, None, None, a.volume)
    assert (then.registry_id, then.name, then.cluster) == (before.registry_id, "a", "k")
    assert (a.child.member, a.child.cluster) == (found.member_id, found.cluster_id)
    assert [aside.generation for aside in disk(a).aside] == [1]


async def test_how_etcd_ended_on_the_old_data_says_nothing_of_the_new(site: Site) -> None:
    a = await survivor(site)
    a.child.end(Exit.DAMAGED)
    await act(a, s.Freeze(2, ("a1", "b1"), "all are lost"))
    await restored(a)
    await founded(a)
    assert a.child.look() == Stopped(Exit.DAMAGED, Exit.DAMAGED.value)

    await swapped(a)

    assert a.child.look() == Stopped()


async def test_a_swap_needs_its_charter_until_it_has_begun(site: Site) -> None:
    a = await frozen(site)
    await restored(a)
    with pytest.raises(Refused, match="has no charter 2"):
        await swapped(a)

    await founded(a)
    site.store.down = "on fire"
    with pytest.raises(Refused, match="has no charter 2"):
        await swapped(a)
    side = stamp(a).side
    assert side is not None
    a.data.stamp("test", replace(stamp(a), side=replace(side, swapping=True)))

    assert await swapped(a) == "my data is that of generation 2"


async def test_a_swap_is_finished_before_anything_is_started(site: Site) -> None:
    a = await frozen(site)
    await restored(a)
    await founded(a)
    side = stamp(a).side
    assert side is not None
    a.data.stamp("test", replace(stamp(a), pledge=None, side=replace(side, swapping=True)))

    with pytest.raises(Refused, match="the swap for generation 2 is not finished"):
        await act(a, s.Start("start"))


async def test_a_forfeit_is_for_ever_and_for_its_number(site: Site) -> None:
    a = await frozen(site)
    await restored(a)
    await founded(a)
    with pytest.raises(Refused, match="no side directory of claim 3"):
        await act(a, s.Forfeit(3, "no"))

    await act(a, s.Forfeit(2, "its source is gone"))

    side = stamp(a).side
    assert side is not None
    assert side.forfeited
    with pytest.raises(Refused, match="nothing is ready"):
        await swapped(a)


async def test_what_was_forfeited_makes_room_for_the_next_number(site: Site) -> None:
    a = await frozen(site)
    await restored(a)
    await founded(a)
    first = stamp(a).side
    assert first is not None
    await act(a, s.Forfeit(2, "its source is gone"))

    await restored(a, 3)

    assert stamp(a).side != first
    assert stamp(a).discarded == (first.incarnation,)
    assert "founded" in await founded(a, 3)


async def test_a_side_directory_that_is_given_up_is_told_for_ever(site: Site) -> None:
    """A create that gave no answer may found from it yet, and nobody else can tell that it never will start."""
    a = await frozen(site)
    await restored(a)
    first = stamp(a).side
    await restored(a, bump=True)
    second = stamp(a).side
    assert first is not None
    assert second is not None
    assert stamp(a).discarded == (first.incarnation,)

    await act(a, s.Burn(2, "burnt"))
    await act(a, s.Release(2, "burnt"))

    assert stamp(a).discarded == (first.incarnation, second.incarnation)


# ------------------------------------------------------------------ cut short anywhere


class Cutting(list[str]):
    """Effects, and where the power is cut: before the one when none are `left`."""

    left = 10_000

    def append(self, label: str) -> None:
        if not self.left:
            raise PowerCut(label)
        self.left -= 1
        super().append(label)


async def recover(node: Node) -> None:
    """What the decisions would have it do, look after look, until its etcd runs as generation 2."""
    for _ in range(12):
        seen, ready = stamp(node), disk(node).restored is not None
        decided = any(charter.number == 2 for charter in (await registry(node)).charters)
        if seen.generation == 2:
            if not node.child.runs:
                await act(node, s.Start("start"))
            return
        if ready:
            await (swapped(node) if decided else founded(node))
        elif seen.pledge is None:
            await act(node, s.Freeze(2, (), "lost"))
        else:
            await act(node, s.Restore(2, source(node), False, "best"))
            await idle(node)
    raise AssertionError("it never came to an end")


@pytest.mark.parametrize("lost_replies", [0, 1])
async def test_a_recovery_cut_before_any_effect_is_finished_by_the_next_agent(
    lost_replies: int, tmp_path: Path
) -> None:
    for number in range(lost_replies, 100, 2):
        site = Site(tmp_path / str(number), effects=(effects := Cutting()))
        a = await survivor(site)
        site.store.lost_replies, effects.left = lost_replies, number
        with suppress(PowerCut):
            await recover(a)
        cut, effects.left = not effects.left, 10_000

        await a.reborn()
        await recover(a)

        made = await charter(a)
        assert (made.verdict, made.loss) == (Verdict.FOUNDS, None)
        assert (stamp(a).generation, stamp(a).token, a.child.cluster) == (2, made.token, made.cluster_id)
        assert (stamp(a).member_id, stamp(a).incarnation) == (made.founders[0].member_id, made.founders[0].incarnation)
        assert [(aside.generation, aside.last_index) for aside in disk(a).aside] == [(1, 1)]
        for node in site.nodes.values():
            node.data.close()
        if not cut:
            assert number > 40
            return
    raise AssertionError("it never came to an end")
