"""The work beside the loop: one job at a time, told how far it is, abandoned and begun anew at any moment."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.agent.restoring import Job, Restoring
from eco.core.model import MEMBER, Origin, Side, Snapshot
from eco.errors import Bug, Corrupt, Refused, Unavailable
from tests.agent.test_agent_act import disk, stamp
from tests.agent.test_agent_claiming import SNAPSHOT, frozen, idle
from tests.agent.world import database
from tests.support import wait_until

if TYPE_CHECKING:
    from tests.agent.world import Node, Site


def job(node: Node, number: int = 2, token: str = "token", *, bump: bool = False, of: Snapshot | None = None) -> Job:  # noqa: S107
    origin, source = (Origin.SNAPSHOT, of.key) if of else (Origin.SURVIVOR, MEMBER)
    side = Side(number, "11111111", token, origin, source, bump)
    return Job(side, of or node.directory / "member", node.name, node.peer_url)


def side_directories(node: Node) -> list[str]:
    return sorted(path.name for path in (node.directory / "eco" / "next").iterdir())


async def test_it_tells_how_far_it_is(site: Site) -> None:
    a = await frozen(site)
    a.tools.pause = asyncio.Event()

    await a.restoring.begin(job(a))
    await wait_until(lambda: a.restoring.work.fraction == 0.5, 5, "it is on its way")
    work = a.restoring.work

    assert (work.number, work.source, work.busy, work.stage) == (2, MEMBER, True, "copy")
    a.tools.pause.set()
    assert (await idle(a)).stage == "ready"


async def test_the_same_job_goes_on_and_another_takes_its_place(site: Site) -> None:
    a = await frozen(site)
    a.tools.pause = asyncio.Event()
    await a.restoring.begin(job(a))
    await wait_until(lambda: a.tools.extracted, 5, "it extracts")

    await a.restoring.begin(job(a))
    assert len(a.tools.extracted) == 1

    await a.restoring.begin(job(a, 3, of=SNAPSHOT))
    await wait_until(lambda: a.tools.restored, 5, "it restores")
    assert (a.restoring.work.number, a.restoring.work.source) == (3, SNAPSHOT.key)
    assert side_directories(a) == ["3"]
    a.tools.pause.set()
    assert (await idle(a)).stage == "ready"
    assert [each.side.number for each, _ in a.tools.restored] == [3]


async def test_what_is_abandoned_is_over_and_can_be_begun_again(site: Site) -> None:
    a = await frozen(site)
    a.tools.pause = asyncio.Event()
    await a.restoring.begin(job(a))
    await wait_until(lambda: a.tools.extracted, 5, "it extracts")

    await a.restoring.end()
    await a.restoring.end()

    assert not a.restoring.work.busy
    a.tools.pause.set()
    await a.restoring.begin(job(a))
    assert (await idle(a)).stage == "ready"


async def test_what_is_abandoned_is_over_although_nobody_has_awaited_that(site: Site) -> None:
    """A step has half a minute, and a thread that flushes a database may take longer to come back."""
    a = await frozen(site)
    a.tools.pause = asyncio.Event()
    await a.restoring.begin(job(a))
    await wait_until(lambda: a.tools.extracted, 5, "it extracts")

    with pytest.raises(TimeoutError):
        async with asyncio.timeout(0):
            await a.restoring.end()

    await wait_until(lambda: not a.restoring.work.busy, 5, "it is over")
    a.tools.pause.set()
    await a.restoring.begin(job(a))
    assert (await idle(a)).stage == "ready"


@pytest.mark.parametrize("trouble", [Unavailable("the disk is full"), Refused("access denied")])
async def test_what_failed_says_why_and_waits_longer_each_time(trouble: Exception, site: Site) -> None:
    a = await frozen(site)
    a.tools.fault = trouble
    pauses = []
    for _ in range(3):
        await a.restoring.begin(job(a))
        assert a.restoring.work.busy
        work = await idle(a)
        pauses.append(round(work.not_before - site.now()))
        assert (work.failed, work.hopeless) == (str(trouble), {})

    assert pauses == [2, 4, 8]
    a.tools.fault = None
    await a.restoring.begin(job(a))
    assert a.restoring.work.failed == str(trouble)  # until it is known to be better
    assert (await idle(a)).failed == ""


async def test_a_corrupt_source_is_hopeless_and_the_next_one_is_tried(site: Site) -> None:
    a = await frozen(site)
    a.archive.fault = Corrupt("the hash is wrong")
    await a.restoring.begin(job(a, of=SNAPSHOT))
    work = await idle(a)
    assert (work.hopeless, work.failed) == ({SNAPSHOT.key: "the hash is wrong"}, "")

    await a.restoring.begin(job(a))
    work = await idle(a)

    assert (work.stage, work.hopeless) == ("ready", {SNAPSHOT.key: "the hash is wrong"})
    await a.restoring.begin(job(a, 3))
    assert (await idle(a)).hopeless == {}


async def test_a_snapshot_is_hopeless_until_it_is_listed_with_more_bytes(site: Site) -> None:
    a = await frozen(site)
    a.archive.fault = Corrupt("it ends too early")
    a.restoring.reconsider(set(), (SNAPSHOT,))
    await a.restoring.begin(job(a, of=SNAPSHOT))
    await idle(a)

    for more, hopeless in ((0, [SNAPSHOT.key]), (-1, [SNAPSHOT.key]), (1, [])):
        a.restoring.reconsider(set(), (replace(SNAPSHOT, stored_size=SNAPSHOT.stored_size + more),))

        assert list(a.restoring.work.hopeless) == hopeless


async def test_or_until_it_is_listed_anew(site: Site) -> None:
    """The archive passes over what it has found corrupt, until that is whole, or was taken out and put back."""
    a = await frozen(site)
    a.archive.fault = Corrupt("it ends too early")
    a.restoring.reconsider(set(), (SNAPSHOT,))
    await a.restoring.begin(job(a, of=SNAPSHOT))
    await idle(a)

    for listed in (None, (SNAPSHOT,), (), None):
        a.restoring.reconsider(set(), listed)
        assert list(a.restoring.work.hopeless) == [SNAPSHOT.key]
    a.restoring.reconsider(set(), (SNAPSHOT,))

    assert a.restoring.work.hopeless == {}


async def test_a_database_that_is_none_is_hopeless(site: Site) -> None:
    a = await frozen(site)
    a.tools.database = b"no database"

    await a.restoring.begin(job(a))

    assert MEMBER in (await idle(a)).hopeless


async def test_a_log_counts_again_as_soon_as_a_lender_comes_even_while_a_snapshot_is_restored(site: Site) -> None:
    a = await frozen(site)
    a.tools.fault = Corrupt("there is no database")
    await a.restoring.begin(job(a))
    assert MEMBER in (await idle(a)).hopeless
    a.tools.fault, a.tools.pause = None, asyncio.Event()
    await a.restoring.begin(job(a, of=SNAPSHOT))

    a.restoring.reconsider({"b"})

    assert (a.restoring.work.busy, a.restoring.work.hopeless) == (True, {})
    await a.restoring.end()


async def test_a_lender_is_not_taken_for_the_log_whose_place_has_its_name(site: Site) -> None:
    a = await frozen(site)
    a.tools.fault = Corrupt("there is no database")
    await a.restoring.begin(job(a))
    await idle(a)

    a.restoring.reconsider({MEMBER})

    assert (a.restoring.work.untried, a.restoring.work.hopeless) == (True, {})


async def test_a_log_is_not_tried_for_ever_for_a_lender_that_comes_and_goes(site: Site) -> None:
    a = await frozen(site)
    a.tools.fault = Corrupt("there is no database")
    a.restoring.reconsider({"b"})
    await a.restoring.begin(job(a))
    await idle(a)

    a.restoring.reconsider(set())
    a.restoring.reconsider({"b"})

    assert MEMBER in a.restoring.work.hopeless


async def test_what_an_extraction_dropped_is_said_and_raises_the_revisions(site: Site) -> None:
    a = await frozen(site)
    a.tools.dropped = (2, 5)
    a.data.stamp("test", replace(stamp(a), side=job(a).side))

    await a.restoring.begin(job(a))
    await idle(a)

    found = disk(a).restored
    assert found is not None
    assert found.dropped.startswith("entries are dropped; the revision is")
    assert [lossy for _, lossy in a.tools.restored] == [True]


async def test_the_log_tells_the_term_where_the_database_tells_none(site: Site) -> None:
    a = await frozen(site)
    a.tools.database = database(term=0)
    a.data.stamp("test", replace(stamp(a), side=job(a).side))

    await a.restoring.begin(job(a))
    await idle(a)

    found = disk(a).restored
    assert found is not None
    assert found.term == disk(a).last_term > 0


async def test_a_disk_without_the_room_is_said_so_before_anything_is_written(site: Site) -> None:
    a = await frozen(site)
    huge = Snapshot("k/snapshots/huge", 7, stored_size=1, raw_size=1 << 60)

    await a.restoring.begin(job(a, of=huge))
    work = await idle(a)

    assert "MiB free, and to restore 1,099,511,627,776 MiB takes 1,099,511,627,904 MiB: free some space" in work.failed
    assert a.archive.fetched == []


async def test_a_bug_in_the_work_is_raised_to_whoever_looks(site: Site) -> None:
    a = await frozen(site)
    a.tools.fault = Bug("a promise was broken")

    await a.restoring.begin(job(a))

    with pytest.raises(Bug, match="a promise was broken"):
        await wait_until(lambda: not a.restoring.work.busy, 5, "never")


async def test_whoever_waits_hears_of_the_end(site: Site) -> None:
    a = await frozen(site)
    ended = asyncio.Event()
    worker = Restoring(a.data, a.archive, a.tools, site.now, ended.set)

    await worker.begin(job(a))
    await asyncio.wait_for(ended.wait(), 5)

    assert (worker.work.busy, worker.work.stage) == (False, "ready")
