"""However large the database, an agent that saves and fetches it stays small."""

from __future__ import annotations

import mmap
import random
import sys
from typing import TYPE_CHECKING

import pytest

from eco.etcd.client import EtcdClient
from tests.etcd.servers import founders, output, serving
from tests.snapshots.conftest import put

if TYPE_CHECKING:
    from pathlib import Path

    from eco.etcd.install import Binaries
    from tests.support import Addresses

DATABASE, MEMORY, KEPT = 300 << 20, 150 << 20, 90 << 20
"""Bytes: what there is to save at least, what it may take at most, and what of that when a snapshot is through."""

RUN = """
import asyncio, resource, sys
from pathlib import Path
from eco.etcd.client import EtcdClient
from eco.snapshots import Archive
from snapshot.file import FileStore

async def main(url, home):
    (home / "store").mkdir()
    client, archive = EtcdClient(), Archive(FileStore(home / "store"), "prod")
    snapshot = await archive.save(
        client.snapshot((url,)), generation=1, cluster_id="c", registry_id="r", by="a", etcd_version="3.6.14",
        members=(), progress=lambda _: None)
    await client.close()
    kept, faults = said("VmRSS"), resource.getrusage(resource.RUSAGE_SELF).ru_minflt
    await archive.fetch(snapshot, home / "db", lambda _: None)
    await archive.verify(snapshot, lambda _: None, home)
    print(snapshot.raw_size, kept, said("VmHWM"), faults)

def said(word):
    line = next(line for line in open("/proc/self/status") if line.startswith(word))
    return int(line.split()[1]) * 1024

asyncio.run(main(sys.argv[1], Path(sys.argv[2])))
"""


@pytest.mark.skipif(sys.platform != "linux", reason="memory is asked of /proc")
async def test_a_large_database_passes_through_little_memory(
    etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path
) -> None:
    client = EtcdClient()
    (server,) = founders(etcd_binaries.etcd, addresses.several(1), tmp_path)
    noise = random.Random(1)  # noqa: S311 — what cannot be packed, so that the store's side is as large
    async with serving([server], client):
        for number in range(DATABASE >> 20):
            await put(client, server, str(number), noise.randbytes(1 << 20))
        told = await output(sys.executable, "-c", RUN, server.at.client_url, tmp_path)
    size, kept, peak, faults = map(int, told.split())

    assert size > DATABASE
    assert peak < MEMORY
    assert kept < KEPT
    assert faults * mmap.PAGESIZE < 3.5 * size, "each block is copied into fresh memory more often than it has to be"
