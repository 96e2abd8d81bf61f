from __future__ import annotations

import gzip
import os
import random
import subprocess
import sys
import tracemalloc
from contextlib import suppress
from typing import TYPE_CHECKING

import pytest
import zstandard
from hypothesis import given
from hypothesis import strategies as st

from eco.errors import Corrupt
from eco.snapshots.packing import BLOCK, Packing, unpack
from tests.snapshots.conftest import pieces

if TYPE_CHECKING:
    from collections.abc import Callable


def packed(raw: bytes) -> bytes:
    packing = Packing()
    data = b"".join(packing.feed(raw[at : at + BLOCK]) for at in range(0, len(raw), BLOCK)) + packing.finish()
    assert packing.stored.size == len(data)
    return data


async def whole(data: bytes, size: int) -> bytes:
    blocks: list[bytes] = []
    await unpack(pieces(data, size), blocks.append)
    return b"".join(blocks)


KINDS = pytest.mark.parametrize("pack", [packed, gzip.compress, bytes], ids=["zstd", "gzip", "plain"])


@KINDS
@pytest.mark.parametrize("size", [1 << 12, BLOCK, 4 * BLOCK])
async def test_what_was_packed_is_unpacked(pack: Callable[[bytes], bytes], size: int, noise: bytes) -> None:
    for raw in (b"", b"a", bytes(3 * BLOCK), bytes(range(256)) * 9000, noise):
        assert await whole(pack(raw), size) == raw


@KINDS
async def test_packed_twice_is_unpacked_once(pack: Callable[[bytes], bytes], noise: bytes) -> None:
    inner = noise[:100_000]
    assert await whole(pack(inner), 4096) == inner


@pytest.fixture(scope="module")
def noise() -> bytes:
    """What no packer makes smaller: the plain kind has to pass through as well."""
    return random.Random(1).randbytes(5 * BLOCK + 123)  # noqa: S311


@pytest.mark.parametrize("pack", [packed, gzip.compress], ids=["zstd", "gzip"])
async def test_a_bomb_is_unpacked_a_block_at_a_time(pack: Callable[[bytes], bytes]) -> None:
    bomb = pack(bytes(1 << 26))
    assert len(bomb) < 1 << 17
    sizes: list[int] = []
    tracemalloc.start()
    await unpack(pieces(bomb, BLOCK), lambda block: sizes.append(len(block)))
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert peak < 8 * BLOCK
    assert sizes == [BLOCK] * 64


@pytest.mark.parametrize(
    "hostile",
    [
        b"\x28\xb5\x2f\xfd\x00\x40" + b"\x00\x00\x00" * (2 * BLOCK),  # blocks of nothing, without end
        zstandard.compress(b"") + (b"\x50\x2a\x4d\x18" + b"\x00" * 4) * BLOCK,  # frames that are to be skipped
        zstandard.compress(b"") * BLOCK,
        gzip.compress(b"") * (BLOCK // 16),
    ],
    ids=["blocks", "skipped", "frames", "gzip members"],
)
async def test_much_that_unpacks_to_nothing_costs_no_memory(hostile: bytes) -> None:
    with suppress(Corrupt):
        assert await whole(hostile, BLOCK) == b""


async def test_what_lies_behind_the_end_is_corrupt(noise: bytes) -> None:
    with pytest.raises(Corrupt):
        await whole(packed(noise) + noise, BLOCK)


async def test_a_window_beyond_all_reason_is_corrupt() -> None:
    huge = zstandard.ZstdCompressor(
        compression_params=zstandard.ZstdCompressionParameters.from_level(3, window_log=27)
    ).compressobj()
    with pytest.raises(Corrupt, match="cannot be unpacked"):
        await whole(huge.compress(b"x") + huge.flush(), BLOCK)


@given(st.sampled_from([b"\x28\xb5\x2f\xfd", b"\x1f\x8b", b""]), st.binary(max_size=300))
async def test_any_bytes_unpack_or_are_corrupt(magic: bytes, rest: bytes) -> None:
    with suppress(Corrupt):
        await whole(magic + rest, 64)


SHORT = """
import asyncio, resource, zstandard
from concurrent.futures import ThreadPoolExecutor
from eco.errors import EcoError
from eco.snapshots.packing import unpack

async def main():
    async def chunks():
        yield bytes.fromhex("28b52ffd 0068 090000 78")  # "x", with a window of 8 MiB
        await asyncio.to_thread(int)
        used = int(open("/proc/self/statm").read().split()[0]) * resource.getpagesize()
        resource.setrlimit(resource.RLIMIT_AS, (used + (4 << 20), resource.getrlimit(resource.RLIMIT_AS)[1]))

    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
    try:
        await unpack(chunks(), print)
    except EcoError as fault:
        print(repr(fault))

asyncio.new_event_loop().run_until_complete(main())
"""


@pytest.mark.skipif(sys.platform != "linux", reason="memory is asked of /proc")
def test_what_there_is_no_memory_for_is_not_corrupt() -> None:
    one_heap = {**os.environ, "MALLOC_ARENA_MAX": "1"}
    told = subprocess.run([sys.executable, "-c", SHORT], capture_output=True, check=True, text=True, env=one_heap)
    assert told.stdout.startswith("Unavailable(")
