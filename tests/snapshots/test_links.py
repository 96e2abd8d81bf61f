"""In a directory store, what lies behind a link that leads nowhere is not known to be gone."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.errors import Unavailable
from eco.snapshots import Archive
from snapshot.file import FileStore
from tests.snapshots.conftest import pieces, save

if TYPE_CHECKING:
    from pathlib import Path

    from tests.snapshots.conftest import Taken

BACKUP = "a_0000000000000007_etcd.backup"


def dangle(root: Path, name: str) -> Path:
    """Where the link leads."""
    (root / name).parent.mkdir(parents=True, exist_ok=True)
    (root / name).symlink_to(root / "Unmounted")
    return root / "Unmounted"


async def test_such_a_backup_is_awaited_and_good_once_it_is_back(tmp_path: Path, taken: Taken) -> None:
    archive = Archive(FileStore(tmp_path), "prod")
    behind = dangle(tmp_path, BACKUP)

    (backup,) = (await archive.look()).snapshots

    with pytest.raises(Unavailable, match=f"{BACKUP} is a link to"):
        await archive.verify(backup, lambda _: None)
    behind.write_bytes(taken.raw)
    await archive.verify(backup, lambda _: None)


@pytest.mark.parametrize("name", [BACKUP, "prod/snapshots/00000001", "prod/snapshots/notes"])
async def test_snapshots_go_on_beside_an_old_one(tmp_path: Path, taken: Taken, name: str) -> None:
    archive = Archive(FileStore(tmp_path), "prod")
    dangle(tmp_path, name)

    saved = await save(archive, pieces(taken.raw), generation=2)

    view = await archive.look()
    assert (view.snapshots[-1], view.condemned, view.unread) == (saved, {}, {})


async def test_the_folder_of_a_newer_generation_is_named(tmp_path: Path, taken: Taken) -> None:
    archive = Archive(FileStore(tmp_path), "prod")
    dangle(tmp_path, "prod/snapshots/00000002")
    assert (await archive.look()).stray == "snapshots/00000002"

    await save(archive, pieces(taken.raw), generation=1)

    assert list((await archive.look()).condemned) == ["snapshots/00000002"]
