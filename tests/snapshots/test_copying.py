"""A person copies a snapshot into a directory store: a file shows there before it is whole."""

from __future__ import annotations

import os
from contextlib import nullcontext
from typing import TYPE_CHECKING

import pytest

from eco.errors import Corrupt, Refused, Unavailable
from eco.snapshots import Archive, choosing, naming
from snapshot.file import FileStore
from tests.snapshots.conftest import pieces, save

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable
    from pathlib import Path

    from tests.snapshots.conftest import Taken


@pytest.mark.parametrize("size", [0, 99])
async def test_one_of_ours_is_passed_over_until_it_is_whole(tmp_path: Path, taken: Taken, size: int) -> None:
    archive = Archive(FileStore(tmp_path), "prod")
    older, newer = await save(archive, pieces(taken.raw)), await save(archive, pieces(taken.raw))
    file = tmp_path / "prod" / newer.key
    whole = file.read_bytes()
    file.write_bytes(whole[:size])

    half = await archive.look()
    file.write_bytes(whole)
    done = await archive.look()

    assert (half.snapshots, half.lived) == ((older,), 1)
    assert f"has {size} of its {len(whole):,} bytes" in half.condemned[naming.manifest_key(newer.key)]
    assert f"counts as soon as it is whole: {newer.key} has {size} of" in half.remedy()
    assert (done.snapshots, done.condemned) == ((older, newer), {})


async def test_an_older_one_that_was_fetched_half_counts_again_once_it_is_whole(tmp_path: Path, taken: Taken) -> None:
    """As one that is ordered, or that a log is to go on from."""
    archive = Archive(FileStore(tmp_path), "prod")
    older, newer = await save(archive, pieces(taken.raw)), await save(archive, pieces(taken.raw))
    file = tmp_path / "prod" / older.key
    whole = file.read_bytes()

    for copied, counts in ((whole, True), (whole[::-1], False)):
        file.write_bytes(copied[:99])
        with pytest.raises(Corrupt):
            await archive.verify(older, lambda _: None)
        file.write_bytes(copied)

        assert list((await archive.look()).condemned) == [older.key], "who has given up on it sees it go, and come"
        assert (await archive.look()).snapshots == (older, newer)
        with nullcontext() if counts else pytest.raises(Corrupt):
            await archive.verify(older, lambda _: None)
        assert (older in (await archive.look()).snapshots) == counts


async def test_nor_is_it_whole_because_the_store_does_not_tell_its_size(tmp_path: Path, taken: Taken) -> None:
    archive = Archive(FileStore(tmp_path), "prod")
    older, _ = await save(archive, pieces(taken.raw)), await save(archive, pieces(taken.raw))
    file = tmp_path / "prod" / older.key
    os.truncate(file, 99)
    with pytest.raises(Corrupt):
        await archive.verify(older, lambda _: None)

    file.unlink()
    file.symlink_to(tmp_path / "unmounted")

    for _ in range(2):
        assert older.key in (await archive.look()).condemned


async def test_one_whose_manifest_comes_first_does_not_pass_for_tried(tmp_path: Path, taken: Taken) -> None:
    archive = Archive(FileStore(tmp_path), "prod")
    older, newer = await save(archive, pieces(taken.raw)), await save(archive, pieces(taken.raw))

    (tmp_path / "prod" / newer.key).unlink()
    view = await archive.look()

    assert (view.snapshots, list(view.condemned)) == ((older,), [naming.manifest_key(newer.key)])
    for name in newer.key, newer.key.rpartition("/")[2], choosing.name_of(newer):
        with pytest.raises(Refused, match="has no data beside it"):
            choosing.named(view, name)
    assert "has no data beside it" in view.fault(newer.key)


async def test_one_that_the_store_has_cut_short_is_not_called_taken(tmp_path: Path, taken: Taken) -> None:
    """No list would show it, so that the next would be due at once, for ever and without an alarm."""

    class Cutting(FileStore):
        async def upload(self, parts: AsyncIterator[bytes], key: Callable[[], str]) -> bool:
            stored = await super().upload(parts, key)
            os.truncate(tmp_path / key(), 50)
            return stored

    archive = Archive(Cutting(tmp_path), "prod")

    with pytest.raises(Unavailable, match=r"the store has not kept all that it took: .* has 50 of its"):
        await save(archive, pieces(taken.raw))

    assert not [*(tmp_path / "prod").glob("snapshots/*/*")]


async def test_one_whose_size_cannot_be_told_is_not_passed_over(tmp_path: Path, taken: Taken) -> None:
    archive = Archive(FileStore(tmp_path), "prod")
    saved = await save(archive, pieces(taken.raw))
    file = tmp_path / "prod" / saved.key

    file.unlink()
    file.symlink_to(tmp_path / "Unmounted")

    assert (await archive.look()).snapshots == (saved,)


async def test_a_backup_of_the_original_counts_again_only_when_it_has_grown(tmp_path: Path, taken: Taken) -> None:
    archive, file = Archive(FileStore(tmp_path), "prod"), tmp_path / "a_0000000000000001_etcd.backup"
    file.write_bytes(taken.raw[:5000])
    with pytest.raises(Corrupt):
        await archive.verify((await archive.look()).snapshots[-1], lambda _: None)

    for size in (5000, 99, 5000):
        file.write_bytes(taken.raw[:size])
        assert list((await archive.look()).condemned) == [file.name]

    file.write_bytes(taken.raw)
    view = await archive.look()
    assert view.condemned == {}
    await archive.verify(view.snapshots[-1], lambda _: None)
