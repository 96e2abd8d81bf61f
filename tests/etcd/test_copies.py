from __future__ import annotations

import asyncio
import errno
import os
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from eco.errors import Unavailable
from eco.etcd.copies import copy, in_thread
from tests.e2e import sick_disk

HASTY = settings(max_examples=40, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])


def sparse(path: Path, size: int, islands: list[tuple[int, bytes]]) -> Path:
    """A file of holes with some data in it."""
    with path.open("wb") as file:
        file.truncate(size)
        for offset, data in islands:
            file.seek(min(offset, size))
            file.write(data)
    return path


@HASTY
@given(
    size=st.integers(0, 1 << 18),
    islands=st.lists(st.tuples(st.integers(0, 1 << 18), st.binary(min_size=1, max_size=9000)), max_size=5),
)
def test_a_copy_is_the_same_wherever_its_holes_are(size: int, islands: list[tuple[int, bytes]], tmp_path: Path) -> None:
    source = sparse(tmp_path / "source", size, islands)
    (tmp_path / "target").unlink(missing_ok=True)

    asyncio.run(copy([(source, tmp_path / "target")], lambda _: None))

    assert (tmp_path / "target").read_bytes() == source.read_bytes()
    assert (tmp_path / "target").stat().st_mode & 0o777 == 0o600


async def test_what_was_never_written_takes_no_space(tmp_path: Path) -> None:
    source = sparse(tmp_path / "source", 1 << 30, [(0, b"begin"), (1 << 29, b"middle")])

    await copy([(source, tmp_path / "target")], lambda _: None)

    assert (tmp_path / "target").stat().st_size == 1 << 30
    assert (tmp_path / "target").stat().st_blocks * 512 < 1 << 20


MEMORY = Path("/dev/shm")  # noqa: S108 - a filesystem apart, where there is one


@pytest.mark.skipif(not MEMORY.is_dir(), reason="this system has no second filesystem to copy from")
async def test_a_copy_may_cross_filesystems(tmp_path: Path) -> None:
    content = os.urandom(100_000)
    with tempfile.NamedTemporaryFile(dir=MEMORY) as source:
        source.write(content)
        source.flush()

        await copy([(Path(source.name), tmp_path / "target")], lambda _: None)

    assert (tmp_path / "target").read_bytes() == content


@pytest.mark.skipif(not sick_disk.is_supported(), reason="needs seccomp's user notifications")
@pytest.mark.parametrize("call", [sick_disk.IOCTL, sick_disk.COPY_FILE_RANGE])
def test_a_copy_is_made_whyever_a_cheaper_way_is_refused(call: int, tmp_path: Path) -> None:
    """ZFS says "try again" of what was just written, as a snapshot is at every try (openzfs/zfs 15994, 16958)."""
    source = sparse(tmp_path / "source", 1 << 16, [(0, b"begin")])

    async def refused() -> None:
        os.close(sick_disk.hold_back(call, error=errno.EAGAIN))
        await copy([(source, tmp_path / "target")], lambda _: None)

    with ThreadPoolExecutor(1) as apart:
        apart.submit(asyncio.run, refused()).result()

    assert (tmp_path / "target").read_bytes() == source.read_bytes()


async def test_a_place_that_is_taken_is_not_written_over(tmp_path: Path) -> None:
    (tmp_path / "source").write_bytes(b"new")
    (tmp_path / "target").write_bytes(b"old")

    with pytest.raises(Unavailable, match="target"):
        await copy([(tmp_path / "source", tmp_path / "target")], lambda _: None)

    assert (tmp_path / "target").read_bytes() == b"old"


async def test_what_is_not_there_is_named(tmp_path: Path) -> None:
    with pytest.raises(Unavailable, match="nowhere"):
        await copy([(tmp_path / "nowhere", tmp_path / "target")], lambda _: None)


async def test_a_thread_has_ended_when_its_caller_goes_on() -> None:
    begun, go_on, ended = threading.Event(), threading.Event(), threading.Event()

    def work() -> None:
        begun.set()
        go_on.wait(10)
        ended.set()

    task = asyncio.ensure_future(in_thread("working", work))
    await asyncio.to_thread(begun.wait, 10)
    task.cancel()
    asyncio.get_running_loop().call_later(0.05, go_on.set)
    with pytest.raises(asyncio.CancelledError):
        await task

    assert ended.is_set()
