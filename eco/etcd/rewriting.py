"""A database without its free room: etcd's own tool writes a new file, and puts it in the place of the old one."""

from __future__ import annotations

import asyncio
import os
from contextlib import suppress
from typing import TYPE_CHECKING, BinaryIO

from eco.core.model import DATABASE, MEMBER
from eco.errors import Unavailable
from eco.etcd.durable import Durable, explained
from eco.etcd.leashed import failure, leashed

if TYPE_CHECKING:
    from pathlib import Path

    from eco.etcd.install import Binaries

LOG = "eco/rewrite.log"
NEW = "member/snap/db.tmp.*"
"""What the tool writes, 10,000 keys to a sync (storage/backend/backend.go). Other members may share the disk."""
PORTION = 4 << 20
"""Bytes of the old file that are given back at once: a disk that discards them does nothing else meanwhile."""


async def rewrite(binaries: Binaries, data: Path) -> None:
    """Rewrite the database of a data directory on which no etcd works.

    Killed at any moment, it leaves the old one, and a file for `sweep`. Raises `Unavailable`.
    """
    tool = binaries.etcdutl or binaries.etcdctl
    if tool is None:
        raise Unavailable(f"neither etcdutl nor etcdctl lies beside {binaries.etcd}, and nothing else does it")
    log, database = data / LOG, data / MEMBER / DATABASE
    with explained(database), database.open("r+b") as old:
        argv = (str(tool), "defrag", f"--data-dir={data}")
        async with leashed(argv, place=data, log=log, variables=binaries.variables, bulk=NEW) as process:
            code = await process.wait()
        if code:
            sweep(data)
            raise Unavailable(f"{tool} cannot rewrite the database: {failure(code, log)}")
        # The tool does not sync its rename: after a power cut the old file could be the database again.
        await asyncio.to_thread(Durable().settle, "rewrite", database.parent)
        while await asyncio.to_thread(_shortened, old):
            pass


def sweep(data: Path) -> None:
    """Remove what a rewriting has left that was killed or ran out of space: etcd 3.7 does not, when it starts."""
    with suppress(OSError):  # what is wrong with the disk, etcd will say
        for left in data.glob(NEW):
            left.unlink()


def _shortened(old: BinaryIO) -> bool:
    """Give a portion of a file back, if it has no name any more; whether there was one."""
    found = os.fstat(old.fileno())
    if found.st_nlink or not found.st_size:
        return False
    old.truncate(max(found.st_size - PORTION, 0))
    os.fsync(old)
    return True
