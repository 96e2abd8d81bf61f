from __future__ import annotations

import asyncio
import json
import os
import random
import signal
import struct
import time
import tracemalloc
from contextlib import asynccontextmanager, suppress
from functools import cache
from typing import TYPE_CHECKING, Any, TypeVar

import grpc.aio
import pytest
from aetcd.rpc import rpc_pb2 as messages
from aetcd.rpc import rpc_pb2_grpc as stubs
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from eco.core.model import Member
from eco.errors import Corrupt, Unavailable
from eco.etcd import install
from eco.etcd.bolt import Database, Passing, check, read
from eco.etcd.client import EtcdClient
from tests.etcd.bbolt import (
    BRANCH,
    BUCKET,
    LEAF,
    File,
    Item,
    branch,
    elsewhere,
    facts,
    inline,
    leaf,
    member,
    meta,
    number,
    revision,
)
from tests.etcd.servers import SERVING, Server, founders, output, serving, until

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
    from pathlib import Path

    from tests.support import Addresses

    T = TypeVar("T")
    R = TypeVar("R")


SLOW = 10.0
"""Seconds that no file of a few pages may take, on however busy a machine."""


def passed(raw: bytes, sizes: Iterable[int] = ()) -> Database:
    """What a stream of chunks of these sizes tells; what is left comes at once."""
    passing, at = Passing(), 0
    for size in sizes:
        passing.feed(raw[at : at + size])
        at += size
    passing.feed(memoryview(raw)[at:])
    return passing.finish()


def chunks(raw: bytes) -> list[int]:
    """Random sizes, from single bytes to many pages."""
    sizes: list[int] = []
    while sum(sizes) < len(raw):
        sizes.append(random.choice((1, 7, 4096, random.randrange(1, 20000), random.randrange(1, 2_000_000))))  # noqa: S311
    return sizes


def agreed(file: File | bytes, path: Path) -> Database:
    """What reader, checker and stream all say."""
    raw = file.raw() if isinstance(file, File) else file
    path.write_bytes(raw)
    told = read(path)
    assert check(path) == told
    assert passed(raw) == passed(raw, chunks(raw)) == passed(raw, [4096] * (len(raw) // 4096)) == told
    return told


def refused(file: File | bytes, path: Path) -> str:
    """Why neither reader nor checker takes it; a stream may see less."""
    path.write_bytes(file.raw() if isinstance(file, File) else file)
    with pytest.raises(Corrupt) as fault:
        read(path)
    with pytest.raises(Corrupt):
        check(path)
    return str(fault.value)


def keys(*mains: int, value: bytes = b"value") -> list[Item]:
    return [(revision(main), value) for main in mains]


def small(*, page_size: int = 4096, others: dict[bytes, bytes] | None = None) -> File:
    """A database of three key pages below a branch; `others` take the place of the usual buckets."""
    file = File(page_size)
    first, second, third = (file.put_leaf(keys(*mains)) for mains in ((2, 3, 4), (5, 6), (7, 8, 9)))
    root = file.put_branch([(revision(2), first), (revision(5), second), (revision(7), third)])
    file.put_root(
        {b"key": elsewhere(root), b"meta": inline(facts()), b"members": inline([member(10), member(11)])}
        | (others or {})
    )
    return file


# ------------------------------------------------------------------ files written by hand


@pytest.mark.parametrize("page_size", [1024, 4096, 16384, 65536])
def test_a_database_tells_how_far_it_reaches_and_who_its_members_are(page_size: int, tmp_path: Path) -> None:
    members = inline([member(10, name="a", clients=["http://a:2379"]), member(0xABC, learner=True)])
    told = agreed(small(page_size=page_size, others={b"members": members}), tmp_path / "db")

    assert told == Database(
        revision=9,
        consistent_index=41,
        term=3,
        members=(
            Member("a", "a", ("http://10:2380",), ("http://a:2379",)),
            Member("abc", "", ("http://2748:2380",), (), is_learner=True),
        ),
        voters=("a", "b"),
    )


def test_an_empty_database_is_at_revision_one(tmp_path: Path) -> None:
    file = File()
    file.put_leaf([])

    assert agreed(file, tmp_path / "db") == Database(revision=1)


def test_a_compaction_that_removed_the_last_key_still_tells_the_revision(tmp_path: Path) -> None:
    done = facts(finishedCompactRev=revision(20), scheduledCompactRev=revision(20))
    begun = facts(finishedCompactRev=revision(20), scheduledCompactRev=revision(30))

    finished = agreed(small(others={b"meta": inline(done)}), tmp_path / "db")
    scheduled = agreed(small(others={b"meta": inline(begun)}), tmp_path / "db")

    assert (finished.revision, finished.compacted) == (20, 20)
    assert (scheduled.revision, scheduled.compacted) == (30, 20)


def test_a_deletion_is_a_revision_as_any_other(tmp_path: Path) -> None:
    file = small(others={b"key": inline([*keys(2, 3), (revision(4, 1, deletion=True), b"")])})

    assert agreed(file, tmp_path / "db").revision == 4


def test_alarms_are_told_with_their_member(tmp_path: Path) -> None:
    raised = [(b"\x08\x8a\x01\x10\x01", b""), (b"\x08\x0b\x10\x02", b"")]

    told = agreed(small(others={b"alarm": inline(sorted(raised))}), tmp_path / "db")

    assert told.alarms == (("8a", "NOSPACE"), ("b", "CORRUPT"))


def test_keys_may_span_many_pages(tmp_path: Path) -> None:
    file = File()
    file.put_leaf(keys(1, value=b"x"))  # keeps the others off the beginning
    first = file.put_leaf(keys(2, 3, value=bytes(300_000)))
    second = file.put_leaf([*keys(4, value=bytes(2_000_001)), *keys(5, value=bytes(5))])
    root = file.put_branch([(revision(2), first), (revision(4), second)])
    file.put_root({b"key": elsewhere(root), b"meta": inline(facts())})

    assert agreed(file, tmp_path / "db").revision == 5


def test_a_last_key_that_two_chunks_share_is_read(tmp_path: Path) -> None:
    for length in range(4096 - 120, 4096):
        file = File()
        key = file.put_leaf([*keys(4, value=bytes(length)), *keys(5)])
        file.put_root({b"key": elsewhere(key)})

        assert passed(file.raw(), [140_000, *[4096] * 20]).revision == 5
    file.save(tmp_path / "db")
    assert read(tmp_path / "db").revision == 5


def test_small_buckets_that_outgrew_the_root_page_are_found(tmp_path: Path) -> None:
    file = File()
    crowd = [member(number, name="x" * 100) for number in range(0x100, 0x120)]
    halves = [file.put_leaf(crowd[:16]), file.put_leaf(crowd[16:])]
    members = file.put_branch([(crowd[0][0], halves[0]), (crowd[16][0], halves[1])])
    configuration = json.dumps({"voters": list(range(0x100, 0x120))}).encode()
    told = file.put_leaf(facts(confState=configuration))
    alarm = file.put_leaf(sorted((b"\x08" + bytes([id_]) + b"\x10\x01", b"") for id_ in range(1, 90)))
    file.put_root(
        {
            b"alarm": elsewhere(alarm),
            b"cluster": inline([(b"clusterVersion", b"3.6.0")]),
            b"key": inline(keys(2, 3)),
            b"members": elsewhere(members),
            b"meta": elsewhere(told),
        }
    )

    told_ = agreed(file, tmp_path / "db")

    assert len(told_.members) == len(told_.voters) == 32
    assert len(told_.alarms) == 89
    assert (told_.cluster_version, told_.consistent_index) == ("3.6.0", 41)


def crowded(file: File, index: int, *, filler: int = 1000) -> list[tuple[bytes, int]]:
    """The leaves of a root that does not fit into one page, at the next two numbers."""
    key = (b"key", elsewhere(2), BUCKET)
    others = [(name, inline([(b"k", bytes(filler))]), BUCKET) for name in (b"authRoles", b"authUsers")]
    lease = (b"lease", inline([(number(7), bytes(filler))]), BUCKET)
    members = (b"members", inline([member(10), member(11)]), BUCKET)
    told = (b"meta", inline(facts(index)), BUCKET)
    first = file.put_leaf([(b"alarm", inline(), BUCKET), *others, key])
    second = file.put_leaf([lease, members, told])
    return [(b"alarm", first), (b"lease", second)]


def test_a_root_that_outgrew_its_page_is_found_among_its_old_copies(tmp_path: Path) -> None:
    file = File()
    file.put_leaf(keys(2, 3))
    for index in range(1, 1500):
        children = crowded(file, index)
    for index in range(2000, 2500):
        crowded(file, index)
    file.root = file.put_branch(children)

    assert agreed(file, tmp_path / "db").consistent_index == 1499


def test_too_many_copies_of_the_root_are_said_to_be_too_many_in_bounded_memory() -> None:
    count, file = 6_000, File()
    pages = [bytearray(file.pages[child].ljust(4096, b"\0")) for _, child in crowded(file, 5)]
    root, passing = count + 2, Passing()
    for page in (0, 1):
        passing.feed(meta(page, root, root + 1, 7 - page).ljust(4096, b"\0"))
    tracemalloc.start()
    for itself in range(2, root):
        copy = pages[itself % 2]
        struct.pack_into("<Q", copy, 0, itself)
        copy[300:3300] = os.urandom(3000)
        passing.feed(bytes(copy))
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    passing.feed(branch([(b"alarm", root - 2), (b"lease", root - 1)], root).ljust(4096, b"\0"))

    with pytest.raises(Unavailable, match="take it again"):
        passing.finish()
    assert peak < 15 << 20


def test_pages_of_other_transactions_do_no_harm(tmp_path: Path) -> None:
    file = small()
    root = file.root
    file.put_leaf(keys(1000, 1001))
    file.put_root({b"key": inline(keys(2000)), b"meta": inline(facts(2000))})
    file.put_branch([(revision(3000), 4000)])
    file.root = root
    raw = bytearray(file.raw())
    assert agreed(bytes(raw), tmp_path / "db").revision == 9

    struct.pack_into("<I", raw, (file.next - 1) * 4096 + 12, 0xFFFFFFFF)  # it claims to span the whole world
    struct.pack_into("<I", raw, (file.next - 3) * 4096 + 12, 0xFFFFFFFF)
    assert agreed(bytes(raw), tmp_path / "db").revision == 9


def test_a_value_that_looks_like_pages_does_no_harm(tmp_path: Path) -> None:
    file = File()
    value = bytearray(40 * 4096)
    for itself in range(3, 40):
        fake = leaf([(b"members", inline([member(66)]), BUCKET), (b"meta", inline(facts(66)), BUCKET)], itself)
        at = itself * 4096 - 2 * 4096 - 16 - 16 - 17
        value[at : at + len(fake)] = fake
    file.root = file.put_leaf([(b"key", elsewhere(0), BUCKET)], 50)
    key = file.put_leaf([(revision(5), bytes(value))], 2)
    file.next = 51
    file.put_root({b"key": elsewhere(key), b"meta": inline(facts(41))}, 50)

    told = agreed(file, tmp_path / "db")

    assert (told.revision, told.consistent_index, told.members) == (5, 41, ())


def test_of_two_meta_pages_the_newer_valid_one_counts(tmp_path: Path) -> None:
    file = small()
    old = file.root
    file.put_root({b"key": inline(keys(50)), b"meta": inline(facts(50))})
    raw = bytearray(file.raw())
    raw[: len(meta(0, 0, 0, 0))] = meta(0, old, file.next, 6)
    raw[4096 : 4096 + len(meta(0, 0, 0, 0))] = meta(1, file.root, file.next, 7)
    assert agreed(bytes(raw), tmp_path / "db").revision == 50

    raw[4096 + 40] ^= 1
    assert agreed(bytes(raw), tmp_path / "db").revision == 9


@pytest.mark.parametrize("page_size", [1024, 4096, 65536])
def test_a_broken_first_meta_page_does_not_hide_the_second(page_size: int, tmp_path: Path) -> None:
    raw = bytearray(small(page_size=page_size).raw())
    raw[20] ^= 1

    assert agreed(bytes(raw), tmp_path / "db").revision == 9


def test_what_lies_behind_the_database_is_not_looked_at(tmp_path: Path) -> None:
    told = agreed(small(), tmp_path / "db")

    assert agreed(small().raw() + bytes(32), tmp_path / "db") == told
    assert agreed(small().raw() + os.urandom(10_000), tmp_path / "db") == told


# ------------------------------------------------------------------ damage


def test_what_is_no_database_is_refused(tmp_path: Path) -> None:
    for raw in (b"", b"x", bytes(100_000), os.urandom(300_000), small().raw()[4096 * 2 :]):
        assert "neither of its two meta pages is valid" in refused(raw, tmp_path / "db")
        with pytest.raises(Corrupt):
            passed(raw)


def test_a_missing_file_is_the_disks_matter(tmp_path: Path) -> None:
    with pytest.raises(FileNotFoundError):
        read(tmp_path / "db")
    with pytest.raises(IsADirectoryError):
        read(tmp_path)


def test_a_database_that_is_cut_is_refused(tmp_path: Path) -> None:
    raw = small().raw()
    for size in range(4096, len(raw), 1000):
        assert str(tmp_path) in refused(raw[:size], tmp_path / "db")
        with pytest.raises(Corrupt):
            passed(raw[:size])


def test_a_page_that_is_not_what_it_should_be_is_refused(tmp_path: Path) -> None:
    for wrong in (9, BUCKET | 2, 16, 0):
        file = small()
        raw = bytearray(file.raw())
        struct.pack_into("<H", raw, file.root * 4096 + 8, wrong)
        assert "neither a branch nor a leaf" in refused(bytes(raw), tmp_path / "db")
    raw[file.root * 4096] ^= 1
    assert "something else" in refused(bytes(raw), tmp_path / "db")


def test_a_stream_that_announces_more_than_there_is_is_refused() -> None:
    for pages in (20, (1 << 64) - 1):
        raw = b"".join(meta(page, 2, pages, 7 - page).ljust(4096, b"\0") for page in (0, 1)) + bytes(200_000)
        with pytest.raises(Corrupt, match="page"):
            passed(raw)


def test_a_circle_ends(tmp_path: Path) -> None:
    file = small()
    file.put_branch([(revision(2), 5)], 5)
    assert "page 5 is used twice" in refused(file, tmp_path / "db")
    with pytest.raises(Corrupt):
        passed(file.raw())

    file = File()
    for itself in range(2, 60):
        file.put_branch([(b"key", itself + 1)])
    assert "deeper than a tree can grow" in refused(file, tmp_path / "db")
    with pytest.raises(Corrupt):
        passed(file.raw())


def test_keys_out_of_order_are_refused(tmp_path: Path) -> None:
    file = small()
    file.put_leaf(keys(7, 9, 8), 4)
    assert "out of order" in refused(file, tmp_path / "db")

    file = small()
    file.put_leaf(keys(6, 8), 4)
    assert "belong elsewhere" in refused(file, tmp_path / "db")


def test_a_page_beside_the_way_that_is_lost_does_not_pass(tmp_path: Path) -> None:
    raw = small().save(tmp_path / "db").read_bytes()

    with pytest.raises(Corrupt, match="where page 2 should be"):
        passed(raw[: 2 * 4096] + bytes(4096) + raw[3 * 4096 :])


@pytest.mark.parametrize("name", [number(7), b"seventeen-letters", b"x"], ids=["lease", "as long as a revision", "x"])
@pytest.mark.parametrize("lost", [2, 3, 4])
def test_nor_does_one_of_another_bucket(name: bytes, lost: int, tmp_path: Path) -> None:
    """A restore looks at all of them: such a snapshot would be of no use, and take the place of sound ones."""
    file, after = File(), name[:-1] + b"z"
    root = file.put_branch([(name, file.put_leaf([(name, b"v")])), (after, file.put_leaf([(after, b"v")]))])
    file.put_root({b"key": inline(keys(2)), b"meta": inline(facts()), b"lease": elsewhere(root)})
    raw = file.raw()
    assert passed(raw) == check(file.save(tmp_path / "db"))

    with pytest.raises(Corrupt, match=f"where page {lost} should be"):
        passed(raw[: lost * 4096] + bytes(4096) + raw[(lost + 1) * 4096 :])


def test_damage_beside_the_way_is_seen_by_the_check_alone(tmp_path: Path) -> None:
    for broken in (keys(3, 2), keys(2, 5), [(b"odd", b"")], [(revision(2), b"", BUCKET)], []):
        file = small()
        file.put_leaf(broken, 2)
        assert read(file.save(tmp_path / "db")).revision == 9
        with pytest.raises(Corrupt):
            check(tmp_path / "db")

    file = small()
    file.put_branch([(revision(2), 2), (revision(5), 2), (revision(7), 4)], 5)
    assert read(file.save(tmp_path / "db")).revision == 9
    with pytest.raises(Corrupt, match="used twice"):
        check(tmp_path / "db")


@pytest.mark.parametrize(
    ("bucket", "items"),
    [
        ("meta", [(b"consistent_index", b"short")]),
        ("meta", [(b"confState", b"{")]),
        ("meta", [(b"finishedCompactRev", b"20")]),
        ("members", [(b"a", b'{"id":11}')]),
        ("members", [(b"a", b'{"id":"ten"}')]),
        ("members", [(b"a", b"\xff")]),
        ("members", [(b"a", b"{}", BUCKET)]),
        ("alarm", [(b"\x08", b"")]),
        ("alarm", [(b"\x08" + b"\xff" * 30, b"")]),
        ("key", [(b"\xff" * 17, b"")]),
        ("key", [(b"x" * 17, b"")]),
        ("key", [(revision(-5), b"")]),
    ],
)
def test_what_etcd_would_not_have_written_is_refused(bucket: str, items: list[Item], tmp_path: Path) -> None:
    file = small(others={bucket.encode(): inline(items)})

    assert str(tmp_path) in refused(file, tmp_path / "db")
    with pytest.raises(Corrupt):
        passed(file.raw())


def test_a_huge_sparse_file_costs_neither_time_nor_memory(tmp_path: Path) -> None:
    raw = bytearray(small().raw())
    pages = (1 << 40) // 4096
    for page in (0, 1):
        made = meta(page, small().root, pages, 7 - page)
        raw[page * 4096 : page * 4096 + len(made)] = made
    (tmp_path / "db").write_bytes(raw)
    os.truncate(tmp_path / "db", 1 << 40)
    began = time.monotonic()
    tracemalloc.start()

    assert read(tmp_path / "db").revision == check(tmp_path / "db").revision == 9

    assert tracemalloc.get_traced_memory()[1] < 8 << 20
    tracemalloc.stop()
    assert time.monotonic() - began < SLOW


# ------------------------------------------------------------------ hostile bytes

HASTY = settings(max_examples=150, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])


def survives(raw: bytes, path: Path) -> None:
    """Neither reader, checker nor stream may do anything but answer or refuse, soon."""
    path.write_bytes(raw)
    began = time.monotonic()
    with suppress(Corrupt):
        told = read(path)
        assert told.revision >= 1
    with suppress(Corrupt):
        assert check(path) == told
    with suppress(Corrupt, Unavailable):
        passed(raw, [5000] * 10)
    assert time.monotonic() - began < SLOW


@cache
def odd() -> bytes:
    """Something of everything."""
    file = small(others={b"alarm": inline([(b"\x08\x0b\x10\x02", b"")])})
    members = file.put_leaf([member(10), member(11)])
    told = file.put_leaf(facts())
    long = file.put_leaf(keys(2, 3, value=bytes(9000)))
    last = file.put_leaf(keys(4))
    key = file.put_branch([(revision(2), long), (revision(4), last)])
    first = file.put_leaf([(b"alarm", inline(), BUCKET), (b"key", elsewhere(key), BUCKET)])
    second = file.put_leaf([(b"members", elsewhere(members), BUCKET), (b"meta", elsewhere(told), BUCKET)])
    file.root = file.put_branch([(b"alarm", first), (b"members", second)])
    return file.raw()


def test_the_odd_database_is_sound(tmp_path: Path) -> None:
    assert agreed(odd(), tmp_path / "db").revision == 4


@cache
def used(raw: bytes) -> list[int]:
    """The places that are not zero: changes elsewhere are dull."""
    return [at for at, byte in enumerate(raw) if byte]


@st.composite
def damaged(draw: st.DrawFn, raw: bytes) -> bytes:
    """Wrong bytes, wild numbers, misplaced pages, a cut: one or several of them."""
    broken, places, pages = bytearray(raw), used(raw), len(raw) // 4096
    page = st.integers(0, pages - 1).map(lambda number: number * 4096)
    wild = st.one_of(st.integers(0, pages), st.integers(0, (1 << 32) - 1))
    for _ in range(draw(st.integers(0, 3))):
        broken[places[draw(st.integers(0, len(places) - 1))]] = draw(st.integers(0, 255))
    for _ in range(draw(st.integers(0, 2))):
        struct.pack_into("<I", broken, draw(page) + 4 * draw(st.integers(0, 20)), draw(wild))
    for _ in range(draw(st.integers(0, 2))):
        to, source = draw(page), draw(page)
        broken[to : to + 4096] = raw[source : source + 4096]
    return bytes(broken[: draw(st.one_of(st.just(len(raw)), st.integers(0, len(raw))))])


@HASTY
@given(raw=damaged(odd()))
def test_no_damage_does_more_than_be_refused(raw: bytes, tmp_path: Path) -> None:
    survives(raw, tmp_path / "db")


@HASTY
@given(raw=st.binary(max_size=5000), at=st.integers(2, 20))
def test_random_pages_are_survived(raw: bytes, at: int, tmp_path: Path) -> None:
    survives(odd()[: at * 4096] + raw + odd()[at * 4096 + len(raw) :], tmp_path / "db")


# ------------------------------------------------------------------ etcd's own


def versions() -> list[str]:
    """The etcd under test alone where one is named, else each that is installed, else the one that will be."""
    named = os.environ.get("ECO_ETCD_BIN_DIR")
    return ([] if named else sorted(home.name for home in install.cache().glob("3.*") if home.is_dir())) or [""]


@pytest.fixture(params=versions())
def binaries(request: pytest.FixtureRequest) -> install.Binaries:
    if request.param:
        return install.find(str(install.cache() / request.param))
    chosen: install.Binaries = request.getfixturevalue("etcd_binaries")
    return chosen


@pytest.fixture
def lone(binaries: install.Binaries, addresses: Addresses, tmp_path: Path) -> Server:
    (server,) = founders(binaries.etcd, addresses.several(1), tmp_path)
    return server


class Hand:
    """Does to a lone etcd what its users do, and asks its own tools about it."""

    def __init__(self, server: Server, binaries: install.Binaries, channel: grpc.aio.Channel) -> None:
        self.server, self.binaries = server, binaries
        self.keys, self.leases = stubs.KVStub(channel), stubs.LeaseStub(channel)
        self.members, self.users = stubs.ClusterStub(channel), stubs.AuthStub(channel)
        self.upkeep = stubs.MaintenanceStub(channel)

    async def put(self, key: int, size: int, lease: int = 0) -> int:
        put = messages.PutRequest(key=b"%d" % key, value=os.urandom(size), lease=lease)
        return int((await self.keys.Put(put)).header.revision)

    async def work(self, count: int, size: int = 300, spread: int = 200) -> None:
        """Put, delete and change several keys at once, from many hands."""
        left = iter(range(count))

        async def hand() -> None:
            for step in left:
                if step % 10 == 3:
                    await self.keys.DeleteRange(messages.DeleteRangeRequest(key=b"%d" % (step % spread)))
                elif step % 10 == 7:
                    puts = [messages.PutRequest(key=b"%d" % ((step + n) % spread), value=b"v" * n) for n in range(5)]
                    operations = [messages.RequestOp(request_put=put) for put in puts]
                    await self.keys.Txn(messages.TxnRequest(success=operations))
                else:
                    await self.put(step % spread, step * 7919 % size)

        await asyncio.gather(*(hand() for _ in range(16)))

    async def status(self) -> dict[str, Any]:
        """etcd's own answer."""
        (answer,) = json.loads(await self.ctl("endpoint", "status", "-w", "json"))
        status: dict[str, Any] = answer["Status"]
        return status

    async def ctl(self, *argv: object) -> str:
        return await output(self.binaries.etcdctl, f"--endpoints={self.server.at.client_url}", *argv)

    async def saved(self, path: Path) -> bytes:
        """Save a snapshot, and give it with its hash."""
        await self.ctl("snapshot", "save", path)
        return await asyncio.to_thread(path.read_bytes)

    async def stop(self) -> None:
        """Let it end by itself, so that all is on the disk."""
        assert self.server.process is not None
        self.server.process.send_signal(signal.SIGTERM)
        await asyncio.to_thread(self.server.ended, SERVING)

    async def told_of(self, snapshot: Path) -> dict[str, Any]:
        """What etcd's tool says of a snapshot, having checked it."""
        told: dict[str, Any] = json.loads(
            await output(self.binaries.etcdutl, "snapshot", "status", snapshot, "-w", "json")
        )
        return told

    async def reopened(self, snapshot: Path) -> int:
        """The revision that etcd is at after a restore."""
        home = snapshot.with_suffix(".restored")
        flags = (
            f"--name={self.server.name}",
            f"--initial-cluster={self.server.founding}",
            f"--initial-advertise-peer-urls={self.server.at.peer_url}",
            f"--data-dir={home}",
        )
        await output(self.binaries.etcdutl, "snapshot", "restore", snapshot, *flags)
        again = Server(self.server.etcd, self.server.name, self.server.at, home)
        client = EtcdClient()
        async with serving([again], client):
            return (await client.status(again.urls)).revision


@asynccontextmanager
async def hand(server: Server, binaries: install.Binaries) -> AsyncIterator[Hand]:
    async with serving([server], EtcdClient()), grpc.aio.insecure_channel(server.at.client_url[7:]) as channel:
        yield Hand(server, binaries, channel)


async def test_a_stopped_etcds_database_says_what_etcd_said(lone: Server, binaries: install.Binaries) -> None:
    async with hand(lone, binaries) as etcd:
        lease = (await etcd.leases.LeaseGrant(messages.LeaseGrantRequest(TTL=600))).ID
        await etcd.put(1, 100, lease)
        await etcd.work(2000)
        added = await etcd.members.MemberAdd(messages.MemberAddRequest(peerURLs=["http://127.0.0.1:1"], isLearner=True))
        status = await etcd.status()
        await etcd.stop()
        path = lone.directory / "member" / "snap" / "db"
        told = check(path)

    learner, founder = f"{added.member.ID:x}", f"{status['header']['member_id']:x}"
    assert told == read(path) == passed(path.read_bytes(), chunks(path.read_bytes()))
    assert told.revision == status["header"]["revision"] > 1500
    assert (told.consistent_index, told.term) == (status["raftAppliedIndex"], status["raftTerm"])
    assert told.voters == (founder,)
    assert {(member.id, member.name, member.is_learner) for member in told.members} == {
        (founder, lone.name, False),
        (learner, "", True),
    }
    assert told.cluster_version == f"3.{binaries.version.minor}.0"
    assert told.alarms == ()


async def test_a_snapshot_says_what_etcds_tool_and_a_restored_etcd_say(
    lone: Server, binaries: install.Binaries
) -> None:
    snapshot = lone.directory.parent / "snapshot"
    async with hand(lone, binaries) as etcd:
        await etcd.work(1500)
        revision_ = (await etcd.status())["header"]["revision"] // 2
        await etcd.ctl("compact", "--physical", revision_)
        await etcd.work(100)
        await etcd.ctl("defrag")
        status = await etcd.status()
        told = agreed(await etcd.saved(snapshot), snapshot.with_suffix(".db"))
        tool = await etcd.told_of(snapshot)
        lone.kill()

        assert read(snapshot) == told
        assert told.revision == status["header"]["revision"] == tool["revision"]
        assert told.compacted == revision_
        assert (told.consistent_index, told.term) == (status["raftAppliedIndex"], status["raftTerm"])
        assert await etcd.reopened(snapshot) == told.revision


async def test_a_compaction_of_the_last_deletion_leaves_the_revision(lone: Server, binaries: install.Binaries) -> None:
    snapshot = lone.directory.parent / "snapshot"
    async with hand(lone, binaries) as etcd:
        for key in range(20):
            await etcd.put(key, 10)
        await etcd.ctl("del", "--prefix", "")
        current = (await etcd.status())["header"]["revision"]
        await etcd.ctl("compact", "--physical", current)
        told = agreed(await etcd.saved(snapshot), snapshot.with_suffix(".db"))
        lone.kill()

        assert told.revision == told.compacted == current == 22
        assert await etcd.reopened(snapshot) == current


async def test_snapshots_of_a_busy_etcd_are_known_from_their_streams(lone: Server, binaries: install.Binaries) -> None:
    snapshot = lone.directory.parent / "snapshot"
    async with hand(lone, binaries) as etcd:
        await etcd.work(2000, 9000)
        await etcd.ctl("compact", "--physical", (await etcd.status())["header"]["revision"] - 5)
        work = asyncio.create_task(etcd.work(100_000, 9000))
        for _ in range(6):
            before = (await etcd.status())["header"]["revision"]
            told = agreed(await etcd.saved(snapshot), snapshot.with_suffix(".db"))
            after = (await etcd.status())["header"]["revision"]

            assert before <= told.revision <= after
            assert told.revision == (await etcd.told_of(snapshot))["revision"]
            snapshot.unlink()
        work.cancel()
        with suppress(asyncio.CancelledError):
            await work


async def test_a_killed_etcds_database_can_be_read(lone: Server, binaries: install.Binaries) -> None:
    for _ in range(3):
        async with hand(lone, binaries) as etcd:
            await etcd.work(300)
            status = await etcd.status()
            lone.kill()
            told = check(lone.directory / "member" / "snap" / "db")

            assert 1 <= told.revision <= status["header"]["revision"]
            assert told.consistent_index <= status["raftAppliedIndex"]


async def test_a_database_beyond_its_quota_tells_the_alarm(lone: Server, binaries: install.Binaries) -> None:
    lone.flags = ("--quota-backend-bytes=1000000",)
    async with hand(lone, binaries) as etcd:
        with pytest.raises(grpc.aio.AioRpcError, match="space exceeded"):
            await etcd.put(1, 1_200_000)
        status = await etcd.status()
        told = agreed(await etcd.saved(lone.directory.parent / "snapshot"), lone.directory.parent / "db")

    assert told.alarms == ((f"{status['header']['member_id']:x}", "NOSPACE"),)
    assert told.revision == status["header"]["revision"]


async def test_a_crowded_root_page_is_read_as_any_other(lone: Server, binaries: install.Binaries) -> None:
    snapshot = lone.directory.parent / "snapshot"
    async with hand(lone, binaries) as etcd:
        for one in range(22):
            url = f"http://127.0.0.1:{one + 1}"
            added = await etcd.members.MemberAdd(messages.MemberAddRequest(peerURLs=[url], isLearner=True))
            await etcd.members.MemberRemove(messages.MemberRemoveRequest(ID=added.member.ID))
            await etcd.leases.LeaseGrant(messages.LeaseGrantRequest(TTL=600))
        for one in range(5):
            name = f"{one}{'x' * 50}"
            await etcd.users.RoleAdd(messages.AuthRoleAddRequest(name=name))
            await etcd.users.UserAdd(messages.AuthUserAddRequest(name=name, password=name))
        await etcd.work(500)
        told = agreed(raw := await etcd.saved(snapshot), snapshot.with_suffix(".db"))
        status = await etcd.status()

    (root,) = struct.unpack_from("<Q", raw, 32)
    assert struct.unpack_from("<QH", raw, root * 4096) == (root, BRANCH)
    assert (told.revision, told.consistent_index) == (status["header"]["revision"], status["raftAppliedIndex"])
    assert len(told.members) == 1


async def test_a_member_list_that_outgrew_the_root_page_is_read(lone: Server, binaries: install.Binaries) -> None:
    long = sorted(f"http://{'x' * 60}.example:{port}" for port in range(3000, 3030))
    lone.flags = (f"--advertise-client-urls={','.join(long)}",)
    async with hand(lone, binaries) as etcd:
        await etcd.work(100)

        async def published() -> bool:
            listed = await etcd.members.MemberList(messages.MemberListRequest())
            return len(listed.members[0].clientURLs) == len(long)

        await until(published, SERVING, "the member has published itself")
        told = agreed(await etcd.saved(lone.directory.parent / "snapshot"), lone.directory.parent / "db")

    assert sorted(told.members[0].client_urls) == long


async def changed(call: Callable[[T], Awaitable[R]], request: T) -> R:
    """Asked once more where no answer comes: etcd 3.5 answers a change of members before raft knows that it is applied,
    and raft drops the next one in that moment without a word."""
    with suppress(TimeoutError):
        return await asyncio.wait_for(call(request), SERVING)
    return await asyncio.wait_for(call(request), SERVING)


async def test_hundreds_of_removed_members_are_read(lone: Server, binaries: install.Binaries) -> None:
    """From the 26th on their bucket has a page of its own, and later a branch."""
    async with hand(lone, binaries) as etcd:
        for count in range(1, 301):
            request = messages.MemberAddRequest(peerURLs=[f"http://127.0.0.1:{count}"], isLearner=True)
            added = await changed(etcd.members.MemberAdd, request)
            await changed(etcd.members.MemberRemove, messages.MemberRemoveRequest(ID=added.member.ID))
            if count in {30, 300}:
                told = agreed(await etcd.saved(lone.directory.parent / "snapshot"), lone.directory.parent / "db")

                assert len(told.removed) == count


async def test_no_damage_of_a_real_database_does_more_than_be_refused(
    lone: Server, binaries: install.Binaries, tmp_path: Path
) -> None:
    async with hand(lone, binaries) as etcd:
        await etcd.work(100, 600, 30)
        raw = await etcd.saved(tmp_path / "snapshot")

    @HASTY
    @given(broken=damaged(raw))
    def survive(broken: bytes) -> None:
        survives(broken, tmp_path / "db")

    survive()


async def test_damage_that_etcds_tool_sees_is_seen(lone: Server, binaries: install.Binaries) -> None:
    snapshot = lone.directory.parent / "snapshot"
    async with hand(lone, binaries) as etcd:
        await etcd.work(300)
        raw = await etcd.saved(snapshot)
        lone.kill()
        leaves = [at for at in range(8192, len(raw), 4096) if struct.unpack_from("<QH", raw, at) == (at // 4096, LEAF)]
        seen = 0
        for at in leaves:
            broken = bytearray(raw)
            struct.pack_into("<Q", broken, at, 1)
            snapshot.write_bytes(broken)
            with suppress(Corrupt):
                check(snapshot)
                continue
            seen += 1
            with pytest.raises(AssertionError):
                await etcd.told_of(snapshot)

    assert seen > 3
