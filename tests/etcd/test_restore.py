from __future__ import annotations

import asyncio
import secrets
import shutil
import subprocess
import time
from collections import Counter
from contextlib import suppress
from typing import TYPE_CHECKING

import grpc.aio
import pytest
from msgspec.structs import replace

from eco.core.model import Exit
from eco.errors import Corrupt, Unavailable
from eco.etcd import bolt, exits, ids, install
from eco.etcd.extract import extract
from eco.etcd.restore import BUMP
from tests.e2e.processes import PROC
from tests.etcd import workbench
from tests.etcd.servers import Server, founders, output, serving, until
from tests.etcd.stored import fingerprint
from tests.small_disks import needs_mount, small_disk

if TYPE_CHECKING:
    from pathlib import Path


KEYS = tuple(f"key/{number}" for number in range(30))


class Bench(workbench.Bench):
    """Makes a snapshot of a cluster."""

    async def snapshot(self, *flags: str) -> Path:
        """What `etcdctl snapshot save` gives of a server with `KEYS`: a database and its hash."""
        (server,) = self.cluster(1, *flags)
        async with serving([server], self.client):
            await self.fill(server)
            await output(
                *(self.binaries.etcdctl, f"--endpoints={server.at.client_url}"),
                *("snapshot", "save", self.home / "snapshot"),
            )
        return self.home / "snapshot"

    async def fill(self, server: Server) -> None:
        await self.stored.put(server, *KEYS)
        await self.stored.call(server, "Lease.LeaseGrant", "LeaseGrantRequest", ID=7, TTL=1000)
        await self.stored.put(server, "leased", lease=7)


@pytest.fixture
def kind() -> type[Bench]:
    return Bench


async def test_etcd_starts_on_it_as_the_member_that_was_foretold(each: Bench) -> None:
    db, server = await each.snapshot(), each.fresh()

    restored = await each.restore(db, server)

    async with serving([server], each.client):
        status = await each.client.status(server.urls)
        (member,) = await each.client.members(server.urls, linearizable=True)
        assert set(await each.stored.everything(server)) == {*KEYS, "leased"}
        lease = await each.stored.call(server, "Lease.LeaseTimeToLive", "LeaseTimeToLiveRequest", ID=7)
    assert (restored.member_id, restored.cluster_id) == (status.member_id, status.cluster_id)
    assert restored.member_id == member.id == ids.founder_id([server.at.peer_url], "tests")
    assert (member.name, member.peer_urls) == (server.name, (server.at.peer_url,))
    assert restored.revision == status.revision == bolt.read(db).revision
    assert (restored.bumped, restored.alarms) == (False, ())
    assert lease.grantedTTL == 1000
    assert sorted(path.name for path in server.directory.iterdir()) == ["member"]


async def test_etcd_does_not_start_on_its_log_alone(each: Bench) -> None:
    """An `rm -r member` has taken `snap/` when etcd opens its files, after the agent has looked."""
    server = each.fresh()
    await each.restore(await each.snapshot(), server)
    async with serving([server], each.client):
        await each.stored.put(server, "late")

    shutil.rmtree(server.directory / "member" / "snap")
    server.start()

    try:
        status = server.ended(15)
    except subprocess.TimeoutExpired:
        raise AssertionError("etcd runs on its log alone") from None
    finally:
        server.kill()
    assert exits.judge(status, (each.home / f"{server.name}.log").read_bytes())[0] is Exit.DAMAGED


async def test_its_log_is_applied_where_only_the_files_of_etcds_snapshots_are_lost(each: Bench) -> None:
    server = each.fresh()
    await each.restore(await each.snapshot(), server)
    member = server.directory / "member"
    before = (member / "snap" / "db").read_bytes()
    async with serving([server], each.client):
        await each.stored.put(server, "late")

    shutil.rmtree(member / "snap")
    (member / "snap").mkdir()
    (member / "snap" / "db").write_bytes(before)
    extracted = await extract(member, each.home / "extracted", binaries=each.binaries, progress=lambda *_: None)

    assert extracted.dropped is None
    assert bolt.read(extracted.db).revision == bolt.read(member / "snap" / "db").revision + 1


async def test_what_may_be_lossy_has_a_higher_revision_and_forgets_what_came_before(each: Bench) -> None:
    db, server = await each.snapshot(), each.fresh()
    before = bolt.read(db).revision

    restored = await each.restore(db, server, lossy=True)

    async with serving([server], each.client):
        assert set(await each.stored.everything(server)) == {*KEYS, "leased"}
        assert (await each.client.status(server.urls)).revision == restored.revision
        with pytest.raises(grpc.aio.AioRpcError, match="compacted"):
            await each.stored.call(server, "KV.Range", "RangeRequest", key=b"key/1", revision=before)
    assert restored.bumped
    assert restored.revision >= before + BUMP
    assert f"raised from {before} to {restored.revision}" in restored.because


async def test_no_revision_that_clients_saw_in_another_generation_is_ahead(bench: Bench) -> None:
    """A watch from a revision that the restored cluster has not reached would wait in silence."""
    db, server = await bench.snapshot(), bench.fresh()
    seen = 5 * BUMP + 123

    restored = await bench.restore(db, server, lossy=True, beyond=seen)

    assert restored.revision >= seen + BUMP
    async with serving([server], bench.client):
        with pytest.raises(grpc.aio.AioRpcError, match="compacted"):
            await bench.stored.call(server, "KV.Range", "RangeRequest", key=b"key/1", revision=seen)


async def test_a_members_own_database_needs_no_hash(bench: Bench) -> None:
    (other,) = founders(bench.binaries.etcd, bench.addresses.several(1), bench.home)
    async with serving([other], bench.client):
        await bench.fill(other)
        assert other.process is not None
        other.process.terminate()
        other.ended(10)
    db, server = other.directory / "member" / "snap" / "db", bench.fresh()

    await bench.restore(db, server)

    async with serving([server], bench.client):
        assert set(await bench.stored.everything(server)) == {*KEYS, "leased"}


@pytest.mark.parametrize("content", [b"", b"nonsense", bytes(1 << 16)])
async def test_what_is_no_database_is_corrupt(content: bytes, bench: Bench) -> None:
    db = bench.home / "db"
    db.write_bytes(content)

    with pytest.raises(Corrupt, match=str(db)):
        await bench.restore(db, bench.fresh())


async def test_the_snapshot_itself_is_only_read(bench: Bench) -> None:
    db = await bench.snapshot()
    (bench.home / "apart").mkdir()
    moved = db.rename(bench.home / "apart" / "db")
    before = fingerprint(moved.parent)

    await bench.restore(moved, bench.fresh(), lossy=True)

    assert fingerprint(moved.parent) == before


async def refuses(bench: Bench, server: Server) -> bool:
    """Write ten kilobytes, and tell whether there was no space for them."""
    try:
        await bench.stored.call(server, "KV.Put", "PutRequest", key=secrets.token_bytes(8), value=bytes(10_000))
    except grpc.aio.AioRpcError as fault:
        return "space" in str(fault.details())
    return False


async def test_alarms_come_along_and_are_told(bench: Bench) -> None:
    (other,) = founders(bench.binaries.etcd, bench.addresses.several(1), bench.home, ["--quota-backend-bytes=300000"])
    async with serving([other], bench.client):
        await until(lambda: refuses(bench, other), 20, "etcd runs out of space")
        assert other.process is not None
        other.process.terminate()
        other.ended(10)

    restored = await bench.restore(other.directory / "member" / "snap" / "db", bench.fresh())

    assert [kind for _, kind in restored.alarms] == ["NOSPACE"]


async def test_etcdctl_does_where_there_is_no_etcdutl(bench: Bench) -> None:
    old = install.find(str(install.cache() / "3.5.33")) if (install.cache() / "3.5.33").exists() else None
    if old is None or old.etcdctl is None:
        pytest.skip("etcd 3.5.33 is not installed: make etcd ETCD_VERSIONS=3.5.33")
    bench.binaries = replace(old, etcdutl=None)
    db, server = await bench.snapshot(), bench.fresh()

    restored = await bench.restore(db, server, lossy=True)

    assert restored.bumped
    async with serving([server], bench.client):
        assert set(await bench.stored.everything(server)) == {*KEYS, "leased"}


async def test_a_tool_that_cannot_raise_the_revision_does_the_rest_and_it_is_said(bench: Bench) -> None:
    old = bench.home / "etcdutl"
    old.write_text(
        "#!/bin/sh\n"
        'case "$*" in *--bump-revision*) echo "Error: unknown flag: --bump-revision" >&2; exit 1;; esac\n'
        f'exec {bench.binaries.etcdutl} "$@"\n'
    )
    old.chmod(0o755)
    db, server = await bench.snapshot(), bench.fresh()
    bench.binaries = replace(bench.binaries, etcdutl=old)

    restored = await bench.restore(db, server, lossy=True)

    assert not restored.bumped
    assert restored.revision == bolt.read(db).revision
    assert "too old to raise it" in restored.because


async def test_without_a_tool_nothing_is_restored_and_it_is_said_what_to_install(bench: Bench) -> None:
    db = await bench.snapshot()
    bench.binaries = replace(bench.binaries, etcdutl=None)

    with pytest.raises(Unavailable, match=r"etcdctl.*eco etcd install"):
        await bench.restore(db, bench.fresh())


@pytest.mark.parametrize(
    "program", ["exit 1", "exit 2", "kill -9 $$", "echo no space left on device >&2; exit 1", "sleep 0"]
)
async def test_a_tool_that_fails_says_nothing_about_the_snapshot(program: str, bench: Bench) -> None:
    db, server = await bench.snapshot(), bench.fresh()
    tool = bench.home / "etcdutl"
    tool.write_text(f"#!/bin/sh\n{program}\n")
    tool.chmod(0o755)
    bench.binaries = replace(bench.binaries, etcdutl=tool)

    with pytest.raises(Unavailable):
        await bench.restore(db, server)

    assert not (server.directory / "member").exists()


async def test_a_tool_that_makes_another_cluster_is_found_out(bench: Bench) -> None:
    tool = bench.home / "etcdutl"
    tool.write_text(f'#!/bin/sh\nexec {bench.binaries.etcdutl} "$@" --initial-cluster-token=another\n')
    tool.chmod(0o755)
    db, server = await bench.snapshot(), bench.fresh()
    bench.binaries = replace(bench.binaries, etcdutl=tool)

    with pytest.raises(Unavailable, match="which nobody asked for"):
        await bench.restore(db, server)

    assert not (server.directory / "member").exists()


class PowerCutError(Exception):
    """The end of everything, at a label."""


async def test_the_power_may_be_cut_before_every_effect(bench: Bench) -> None:
    db, server = await bench.snapshot(), bench.fresh()
    labels: list[str] = []
    whole = await bench.restore(db, server, lossy=True, on_effect=labels.append)
    shutil.rmtree(server.directory)

    for count in range(len(labels)):
        seen: Counter[str] = Counter()

        def cut(label: str, seen: Counter[str] = seen, count: int = count) -> None:
            if seen.total() == count:
                raise PowerCutError(label)
            seen[label] += 1

        with pytest.raises(PowerCutError):
            await bench.restore(db, server, lossy=True, on_effect=cut)
        if (server.directory / "member").exists():
            assert labels[count - 1].startswith("restore.done")

    assert await bench.restore(db, server, lossy=True) == whole
    assert {"restore.clear", "restore.run", "restore.settle", "restore.done.rename"} <= set(labels)


@needs_mount
async def test_a_disk_that_is_full_at_whatever_point_says_nothing_about_the_snapshot(bench: Bench) -> None:
    """Were it called corrupt, an older one would be restored."""
    db, disk, page = await bench.snapshot(), bench.home / "disk", 4096
    server = Server(bench.binaries.etcd, "again", bench.addresses.fresh(), disk / "again")
    with small_disk(disk, "1g"):
        whole = await bench.restore(db, server, lossy=True)

    async def fits(pages: int) -> bool:
        with small_disk(disk, str(pages * page)):
            try:
                assert await bench.restore(db, server, lossy=True) == whole
            except Unavailable:
                assert not whole.member.exists()
                return False
            bolt.check(whole.member / "snap" / "db")
            return True

    # More room may fail where less has not: etcd tries for a second log segment beside its other writes, and fills
    # the disk for a moment (wal/file_pipeline.go). So the search goes on until the sizes just below have all failed.
    fitting = [1 << 16]
    while fitting:
        too_few, enough = 1, min(fitting)
        while enough - too_few > 1:
            half = (too_few + enough) // 2
            too_few, enough = (too_few, half) if await fits(half) else (half, enough)
        fitting = [pages for pages in range(enough - 16, enough) if await fits(pages)]

    assert not any([await fits(pages) for pages in range(1, 24)])
    assert await fits(3 * enough)


def works_in(process: Path, directory: Path) -> bool:
    with suppress(OSError):
        return (process / "cwd").readlink() == directory
    return False


async def test_a_restore_that_is_cancelled_at_whatever_time_leaves_nothing_at_work(bench: Bench) -> None:
    db, server = await bench.snapshot(), bench.fresh()
    begun = time.monotonic()
    whole = await bench.restore(db, server, lossy=True)
    took, tasks = time.monotonic() - begun, asyncio.all_tasks()

    for step in range(20):
        shutil.rmtree(server.directory, ignore_errors=True)
        with suppress(TimeoutError):
            await asyncio.wait_for(bench.restore(db, server, lossy=True), took * step / 20)
        assert asyncio.all_tasks() == tasks
        assert not [pid for pid in PROC.glob("[0-9]*") if works_in(pid, server.directory)]
        if whole.member.exists():
            assert bolt.read(whole.member / "snap" / "db").revision == whole.revision

    assert await bench.restore(db, server, lossy=True) == whole
