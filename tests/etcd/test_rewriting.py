"""A rewriting stands back behind others on the disk, and harms no file that has a name."""

# ruff: noqa: ASYNC240 - small files, and nothing else waits

from __future__ import annotations

import asyncio
import os
import shutil
import sys
from typing import TYPE_CHECKING

import pytest

from eco.errors import Unavailable
from eco.etcd.client import EtcdClient
from eco.etcd.leashed import leashed
from eco.etcd.rewriting import NEW, rewrite
from tests.etcd.servers import Server, serving
from tests.small_disks import needs_mount, small_disk

if TYPE_CHECKING:
    from pathlib import Path

    from eco.etcd.install import Binaries
    from tests.support import Addresses

ROOM = 20 << 10
"""Bytes in which the tool's log and an empty database fit, and no more."""
WRITES_UNTIL_HALTED = """
import os, signal
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGCONT})  # so that one that comes early is not missed
os.write(os.open("large.1", os.O_WRONLY | os.O_CREAT), os.urandom(2 << 20))
signal.sigwait({signal.SIGCONT})
"""


@pytest.fixture
async def database(etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path) -> Path:
    """That of an etcd that has ended, whose data directory is `a`."""
    server = Server(etcd_binaries.etcd, "a", addresses.fresh(), tmp_path / "a")
    async with serving([server], EtcdClient()):
        (server.directory / "eco").mkdir()
    return server.directory / "member" / "snap" / "db"


async def test_who_writes_in_bulk_is_halted_and_goes_on(tmp_path: Path) -> None:
    """It gives way to every other test that wants a processor."""
    writer = (sys.executable, "-I", "-S", "-c", WRITES_UNTIL_HALTED)
    async with leashed(writer, place=tmp_path, log=tmp_path / "log", bulk="large.*") as process:
        assert await asyncio.wait_for(process.wait(), 90) == 0


@pytest.mark.parametrize("linked", [False, True])
async def test_the_old_file_is_emptied_unless_somebody_keeps_a_link_to_it(
    database: Path, etcd_binaries: Binaries, tmp_path: Path, *, linked: bool
) -> None:
    if linked:
        (tmp_path / "kept").hardlink_to(database)
    with database.open("rb") as old:
        await rewrite(etcd_binaries, tmp_path / "a")
        assert bool(old.read()) == linked
    assert database.stat().st_size


async def test_a_database_that_cannot_be_rewritten_stays(
    database: Path, etcd_binaries: Binaries, tmp_path: Path
) -> None:
    damaged = os.urandom(1 << 16)
    database.write_bytes(damaged)
    with pytest.raises(Unavailable, match="cannot rewrite"):
        await rewrite(etcd_binaries, tmp_path / "a")
    assert database.read_bytes() == damaged


@needs_mount
async def test_one_that_runs_out_of_space_says_so(database: Path, etcd_binaries: Binaries, tmp_path: Path) -> None:
    """The tool says it behind all that it has logged."""
    with small_disk(disk := tmp_path / "small", "32m"):
        shutil.copytree(database.parent, disk / "member" / "snap")
        for directory in ("eco", "member/wal"):
            (disk / directory).mkdir()
        (disk / "ballast").write_bytes(bytes(shutil.disk_usage(disk).free - ROOM))

        with pytest.raises(Unavailable, match=r"the database: Failed to defragment .*no space left on device"):
            await rewrite(etcd_binaries, disk)
        assert list(disk.glob(NEW)) == []
