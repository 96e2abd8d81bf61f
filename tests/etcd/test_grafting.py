"""What is grafted is what etcd's tool makes of the whole database, and a tree that bbolt could have grown."""

from __future__ import annotations

import asyncio
from itertools import pairwise
from typing import TYPE_CHECKING

import pytest
from aetcd.rpc import rpc_pb2 as messages
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from eco.etcd import bolt
from eco.etcd.grafting import excerpt, graft
from eco.etcd.restore import BUMP
from tests.etcd.bbolt import File, Item, elsewhere, facts, inline, member, revision
from tests.etcd.servers import output
from tests.etcd.test_bolt import hand, passed

if TYPE_CHECKING:
    from pathlib import Path

    from tests.etcd.workbench import Bench


def contents(db: Path) -> dict[bytes, list[tuple[bytes, bytes]]]:
    with bolt.opened(db) as opened:
        pages = opened()
        return {
            name: [
                (key, leaf.fetch(*span))
                for leaf in pages.leaves(name, bucket)
                for key, span in zip(leaf.keys, leaf.spans, strict=True)
            ]
            for name, bucket in pages.buckets().items()
        }


@pytest.mark.parametrize("lossy", [False, True])
@pytest.mark.parametrize(("writes", "size"), [(0, 1), (3, 100), (4, 900_000), (1500, 3000)])
async def test_every_key_of_every_bucket_is_as_the_tool_makes_it_of_the_whole(
    each: Bench, writes: int, size: int, *, lossy: bool
) -> None:
    (old,), new, snapshot = each.cluster(1), each.fresh(), each.home / "snapshot"
    async with hand(old, each.binaries) as etcd:
        await etcd.leases.LeaseGrant(messages.LeaseGrantRequest(TTL=600))
        await etcd.users.UserAdd(messages.AuthUserAddRequest(name="someone", password="x"))  # noqa: S106
        added = await etcd.members.MemberAdd(messages.MemberAddRequest(peerURLs=["http://127.0.0.1:1"], isLearner=True))
        await etcd.members.MemberRemove(messages.MemberRemoveRequest(ID=added.member.ID))
        await etcd.work(writes, size)
        await etcd.saved(snapshot)
    await output(
        *(each.binaries.etcdutl, "snapshot", "restore", snapshot, f"--data-dir={each.home / 'whole'}"),
        *(f"--name={new.name}", f"--initial-cluster={new.name}={new.at.peer_url}", "--initial-cluster-token=tests"),
        f"--initial-advertise-peer-urls={new.at.peer_url}",
        *([f"--bump-revision={BUMP}", "--mark-compacted"] if lossy else []),
    )

    restored = await each.restore(snapshot, new, lossy=lossy, draft=True)

    db = restored.member / "snap" / "db"
    assert contents(db) == contents(each.home / "whole" / "member" / "snap" / "db")
    assert passed(db.read_bytes()) == bolt.check(db)
    await output(each.binaries.etcdutl, "snapshot", "status", db)  # with bbolt's own check
    assert not snapshot.exists()


async def test_etcd_grows_and_fells_the_grafted_tree(each: Bench) -> None:
    (old,), new, snapshot = each.cluster(1), each.fresh(), each.home / "snapshot"
    async with hand(old, each.binaries) as etcd:
        await etcd.work(1500, 3000)
        await etcd.saved(snapshot)

    await each.restore(snapshot, new, lossy=True, draft=True)

    async with hand(new, each.binaries) as etcd:
        await etcd.work(500, 3000)
        await etcd.ctl("del", "--from-key", "")
        last = await etcd.put(1, 10)
        await etcd.ctl("compact", "--physical", last)
        await etcd.stop()
        db = new.directory / "member" / "snap" / "db"
        assert (await etcd.told_of(db))["revision"] == (await asyncio.to_thread(bolt.check, db)).revision == last
    assert len(contents(db)[b"key"]) <= 2


def tree(file: File, items: list[Item], widths: list[int]) -> bytes:
    """A bucket with two items to a leaf, below branches of these widths, from the bottom."""
    level = [(items[at][0], file.put_leaf(items[at : at + 2])) for at in range(0, len(items), 2)]
    for width in widths:
        if len(level) > 1:
            level = [(level[at][0], file.put_branch(level[at : at + width])) for at in range(0, len(level), width)]
    return elsewhere(level[0][1])


@settings(suppress_health_check=[HealthCheck.function_scoped_fixture], deadline=None, max_examples=60)
@given(
    widths=st.lists(st.sampled_from([2, 29, 30]), max_size=2),
    more=st.lists(st.sampled_from([0, 300, 5000]), max_size=40),
    members=st.integers(0, 12),
)
def test_full_pages_are_split_up_to_the_root(widths: list[int], more: list[int], members: int, tmp_path: Path) -> None:
    """Thirty children fill a branch of 1,024 bytes."""
    old, new, count = File(page_size=1024), File(page_size=1024), 2
    for width in widths:
        count *= width
    keys: list[Item] = [(revision(main), b"value") for main in range(1, count + 1)]
    added: list[Item] = [(revision(count + 1 + at), bytes(size)) for at, size in enumerate(more)]
    listed = [member(number) for number in range(1, members + 1)]
    old.put_root({b"key": tree(old, keys, widths), b"lease": inline([(b"7", b"x")]), b"meta": inline(facts())})
    new.put_root(
        {
            b"key": elsewhere(new.put_leaf([(keys[-1][0], b""), *added])),
            b"meta": inline(facts(1, 1)),
            b"members": elsewhere(new.put_leaf(listed)),
        }
    )
    db, before = old.save(tmp_path / "db"), old.raw()

    graft(new.save(tmp_path / "changed"), db)

    assert bolt.check(db).consistent_index == 1
    assert contents(db) == {b"key": keys + added, b"lease": [(b"7", b"x")], b"meta": facts(1, 1), b"members": listed}
    assert db.read_bytes()[2048 : len(before)] == before[2048:]
    with bolt.opened(db) as opened:
        edge = opened().edge(b"key", opened().buckets()[b"key"])
    assert all(len(above.keys) > 1 and above.keys[-1] == below.keys[0] for above, below in pairwise(edge))


def test_an_excerpt_has_the_last_key_and_no_value_and_no_member(tmp_path: Path) -> None:
    file = File()
    keys: list[Item] = [(revision(main), bytes(9000)) for main in range(1, 9)]
    file.put_root({b"key": tree(file, keys, [4]), b"meta": inline(facts()), b"members": inline([member(1)])})

    excerpt(file.save(tmp_path / "db"), tmp_path / "excerpt")

    assert contents(tmp_path / "excerpt") == {
        b"key": [(revision(8), b"")],
        b"meta": [(b"term", (1).to_bytes(8)) if item[0] == b"term" else item for item in facts()],
        b"members": [],
        b"members_removed": [],
    }
