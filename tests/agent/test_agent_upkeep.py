"""The chores of upkeep, each by itself."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.agent.care import FIRST_REST, LONGEST_REST, Care
from eco.agent.comparing import Comparing
from eco.agent.syncs import asked, counted, mean
from eco.agent.upkeep import is_open
from eco.core import model as m
from eco.core.agreement import Agreement, agreement
from eco.core.sight import Known
from eco.errors import Unavailable
from eco.etcd.client import EtcdClient
from eco.etcd.filling import shares
from tests.core.test_renewal import leader, without
from tests.core.test_upkeep import OPEN, with_database
from tests.core.worlds import observation
from tests.etcd.servers import founders, serving

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from eco.etcd.install import Binaries
    from tests.support import Addresses


@pytest.mark.parametrize("fault", [None, Unavailable("the disk is full")])
async def test_a_rewriting_is_over_when_it_has_ended_or_failed(fault: Unavailable | None) -> None:
    async def rewrite() -> None:
        if fault is not None:
            raise fault

    over = asyncio.Event()
    care = Care(rewrite, lambda: 0.0, over.set)
    care.note(asked=True)
    care.begin()
    assert (care.facts.rewriting, care.facts.asked) == (True, False)
    await asyncio.wait_for(over.wait(), 10)
    assert not care.facts.rewriting


async def test_a_rewriting_that_is_abandoned_is_over_at_once() -> None:
    began = asyncio.Event()

    async def rewrite() -> None:
        began.set()
        await asyncio.Event().wait()

    care = Care(rewrite)
    care.begin()
    await asyncio.wait_for(began.wait(), 10)
    await care.end()
    assert not care.facts.rewriting


async def test_whatever_is_wrong_a_database_is_rewritten_a_few_times_and_then_once_a_day() -> None:
    now = 0.0
    care = Care(now=lambda: now)
    rests = []
    for _ in range(14):
        care.begin()
        await care.end()
        rests.append(care.facts.not_before - now)
        now = care.facts.not_before
    assert rests[:3] == [FIRST_REST, 2 * FIRST_REST, 4 * FIRST_REST]
    assert rests[-1] == LONGEST_REST


class Told:
    """Members that hold this, by their URL."""

    def __init__(self, **digests: str) -> None:
        self.digests = digests
        self.asked: list[str] = []
        self.compacts = 0

    async def status(self, urls: Sequence[str]) -> m.MemberStatus:
        del urls
        return m.MemberStatus("ma", "c1", "ma", 1, 10, 10, 5 + len(self.asked), is_learner=False)

    async def digest(self, urls: Sequence[str], revision: int) -> tuple[str, int]:
        del revision
        (url,) = urls
        name = url.split("//")[1].split(":")[0]
        self.asked.append(name)
        if name not in self.digests:
            raise Unavailable("no answer")
        return self.digests[name], len(self.asked) * self.compacts


async def compared(members: Told, world: m.Observation | None = None) -> tuple[m.Comparison, ...]:
    care, now = Care(), 0.0
    o = replace(world or observation(leader), upkeep=OPEN)
    assert isinstance(o.mine, Known)
    listed = tuple(replace(one, client_urls=(f"http://{one.name}:2379",)) for one in o.mine.value.members)
    o = replace(o, mine=Known(replace(o.mine.value, members=listed)), now=0.0)
    comparing = Comparing(members, care, 60.0, lambda: now, lambda: None)  # type: ignore[arg-type]
    comparing.seen(o)
    await comparing.turn()
    assert care.facts.compared == (), "a new leader's agent waits a little"
    now = 31.0
    comparing.seen(replace(o, now=now))
    await comparing.turn()
    asked = len(members.asked)
    await comparing.turn()
    assert len(members.asked) == asked, "it is not due again"
    return care.facts.compared


async def test_members_are_compared_one_by_one_the_leader_last_and_twice_where_they_differ() -> None:
    same, other, silent = Told(a="1", b="1", c="1"), Told(a="1", b="1", c="2"), Told(a="1", b="1")
    voters = frozenset({"ma", "mb", "mc"})
    (one,) = await compared(same)
    assert (agreement(one, voters), same.asked) == (Agreement.SAME, ["b", "c", "a"])
    first, second = await compared(other)
    assert agreement(second, voters) is Agreement.DIFFERENT
    assert first.revision < second.revision
    (unknown,) = await compared(silent)
    assert agreement(unknown, voters) is Agreement.UNKNOWN
    same.compacts = 1
    (meanwhile,) = await compared(same)
    assert agreement(meanwhile, voters) is Agreement.UNKNOWN, "its history is another with every answer"


@pytest.mark.parametrize(("errors", "who"), [((), []), (("memberID:1 alarm:CORRUPT ",), ["b", "a"])])
async def test_a_silent_member_is_awaited_unless_nobody_can_write(errors: tuple[str, ...], who: list[str]) -> None:
    o, members = with_database(observation(leader), 1, 1, *errors), Told(a="1", b="1")

    await compared(members, replace(o, mine=without(o, "mc")))

    assert members.asked == who


async def test_a_member_that_never_comes_to_the_revision_of_the_others_is_another_one() -> None:
    """It was given less of the log than they, and all that came later."""

    class Behind(Told):
        async def status(self, urls: Sequence[str]) -> m.MemberStatus:
            return replace(await super().status(urls), revision=3 if "//c:" in urls[0] else 5)

    first, second = await compared(Behind(a="1", b="1"))

    assert first.digests == second.digests == {"ma": "1", "mb": "1", "mc": "revision 3"}


METRICS = b"""# HELP etcd_disk_wal_fsync_duration_seconds The latency distributions of fsync called by WAL.
etcd_disk_wal_fsync_duration_seconds_bucket{le="0.001"} 3
etcd_disk_wal_fsync_duration_seconds_sum 1.5e-01
etcd_disk_wal_fsync_duration_seconds_count 6
"""


def test_how_long_syncs_take_is_told_by_etcds_own_count() -> None:
    assert counted(METRICS) == (0.15, 6.0)
    assert counted(b"") is None
    assert mean([]) is None
    assert mean([(1.0, 10.0), (1.0, 10.0)]) is None
    assert mean([(1.0, 10.0), (1.1, 11.0), (3.0, 20.0)]) == pytest.approx(0.2)
    assert mean([(9.0, 90.0), (0.1, 1.0)]) is None, "etcd was started anew"


async def test_the_beginning_of_etcds_metrics_has_that_count(
    etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path
) -> None:
    client, address = EtcdClient(), addresses.fresh()
    async with serving(founders(etcd_binaries.etcd, [address], tmp_path), client):
        told = await asked(address.host, address.client_port, lambda: None)
    assert told is not None
    assert told[1] > 0


@pytest.mark.parametrize(
    ("window", "hour", "there"),
    [(None, 12, True), ((60, 300), 2, True), ((60, 300), 5, False), ((1380, 120), 23, True), ((1380, 120), 3, False)],
)
def test_a_window_is_a_part_of_the_day_and_may_reach_over_midnight(
    window: tuple[int, int] | None, hour: int, *, there: bool
) -> None:
    assert is_open(window, 10 * 86400.0 + hour * 3600.0) is there


@pytest.mark.parametrize(
    ("key", "told"),
    [
        (b"/registry/events/default/x", "/registry/events/"),
        (b"jobs/7", "jobs/"),
        (b"plain", "plain"),
        (b"\xff\x00", "\\xff\\x00"),
    ],
)
def test_keys_are_told_by_their_beginnings(key: bytes, told: str) -> None:
    assert shares([(key, 1)]) == f"{told} (100%)"


@pytest.mark.parametrize(("keys", "told"), [(b"/sessions/u%d/data", "/sessions/"), (b"job-%d", "job-")])
def test_many_small_keys_are_told_by_what_they_share(keys: bytes, told: str) -> None:
    sized = [(b"/registry/pods/x", 25), *((keys % number, 1) for number in range(75))]
    assert shares(sized) == f"{told} (75%), /registry/pods/ (25%)"
