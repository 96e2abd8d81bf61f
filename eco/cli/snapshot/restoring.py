"""A snapshot into a data directory for any etcd, or into a file for `etcdutl`.

Everything is made beside the place where it is to be, and renamed into it when it is whole: a download
that breaks off, or Ctrl-C, leaves nothing that looks like data.
"""

from __future__ import annotations

import shlex
import tempfile
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from msgspec import Struct

from eco.cli.snapshot.bars import staged
from eco.errors import Refused
from eco.etcd.durable import Durable, explained

if TYPE_CHECKING:
    from collections.abc import Iterator

    from eco.cli.snapshot.bars import Bar
    from eco.core.model import Snapshot
    from eco.etcd.install import Binaries
    from eco.ports import Archive

PEER_URL = "http://localhost:2380"
"""etcd's own default, as `default` is of its name: then `etcd --data-dir DIR` is enough to start it."""


def is_url(text: str) -> bool:
    """Whether etcd could take this for a peer URL: a scheme, a host and a port, nothing else."""
    try:
        parts = urlsplit(text)
        whole = parts.scheme in {"http", "https"} and bool(parts.hostname) and parts.port is not None
    except ValueError:
        return False
    return whole and text == f"{parts.scheme}://{parts.netloc}" and "@" not in parts.netloc and text.isprintable()


class Identity(Struct, frozen=True):
    """Whose data directory it is to be: that of a one-member cluster."""

    name: str
    peer_url: str
    token: str


class Target(Struct, frozen=True):
    """Where to: an absolute path; a data directory of this identity, or the database as one file without any."""

    path: Path
    identity: Identity | None

    def check(self) -> None:
        """Raise `Refused` unless nothing is there yet but an empty directory for a directory."""
        is_directory = self.path.is_dir() and not self.path.is_symlink() and self.identity is not None
        if is_directory and not any(self.path.iterdir()):
            return
        if self.path.exists() or self.path.is_symlink():
            what = "is not empty" if is_directory else "is there already"
            raise Refused(f"{self.path} {what}: name a place that is free; nothing is overwritten")

    @property
    def next_command(self) -> str:
        """What to run next: etcd on the directory, or etcd's own restore of the file."""
        if self.identity is None:
            path = str(self.path)
            return shlex.join(["etcdutl", "snapshot", "restore", path, "--skip-hash-check", "--data-dir", "DIR"])
        words = ["etcd", "--name", self.identity.name, "--data-dir", str(self.path)]
        url = self.identity.peer_url
        if url != PEER_URL:
            words += ["--listen-peer-urls", url, "--initial-advertise-peer-urls", url]
        return shlex.join(words)


async def to_directory(  # noqa: PLR0913 -- a restore has that many parts
    archive: Archive,
    snapshot: Snapshot,
    to: Path,
    identity: Identity,
    bar: Bar,
    *,
    beyond: int | None,
    binaries: Binaries,
) -> str:
    """Fetch, verify, restore; the sentence that says what became of the revisions. They are raised from `beyond` on,
    and kept without. Raises `EcoError`."""
    from eco.etcd.restore import restore  # noqa: PLC0415  # for this alone

    with _beside(to) as work:
        database, data = work / "db", work / "data"
        await archive.fetch(snapshot, database, bar("download"))
        restored = await restore(
            database,
            data,
            name=identity.name,
            peer_url=identity.peer_url,
            token=identity.token,
            lossy=beyond is not None,
            beyond=beyond or 0,
            binaries=binaries,
            draft=True,
            progress=staged(bar),
        )
        Durable().rename("restore", data, to)
    return restored.because


async def to_file(archive: Archive, snapshot: Snapshot, to: Path, bar: Bar) -> None:
    """Fetch and verify the database alone. Raises `EcoError`."""
    with _beside(to) as work:
        await archive.fetch(snapshot, work / "db", bar("download"))
        durable = Durable()
        durable.settle("fetch", work)
        durable.rename("fetch", work / "db", to)


@contextmanager
def _beside(to: Path) -> Iterator[Path]:
    """A private directory on the file system of `to`, which ends with the block."""
    with explained(to.parent):
        to.parent.mkdir(parents=True, exist_ok=True)
        scratch = tempfile.TemporaryDirectory(prefix=f".{to.name}.", dir=to.parent)
    with scratch as work:
        yield Path(work)
