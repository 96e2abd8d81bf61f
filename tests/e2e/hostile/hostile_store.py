"""A store on a bad day, installed for the agents by PYTHONPATH: the file store, behind what its `mood` file says.

The mood is a YAML mapping, empty or absent when all is well:

    latency: 3          every call takes so many seconds more
    rate: 1000000       uploads and downloads pass so many bytes a second
    breaks: 1000        they break off after so many bytes
    denied: [create]    these calls are understood and denied (their names are those of `eco.ports.Store`)
    hidden: '\\.json$'   keys that match are in no listing; whoever knows them reads them
    silent: 3           every call fails after so many seconds; a create that is under way is made, and fails, too

Every upload and download is a line in the `calls` file when it begins and when it ends, so that a test can tell what
went on at once; so is every part of a download that was taken.
"""

from __future__ import annotations

import asyncio
import re
import time
from contextlib import aclosing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar

import yaml

from eco.errors import Refused, Unavailable
from snapshot.file import FileStore

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, AsyncIterator, Callable, Iterator, Mapping

    from eco.errors import Problem


class HostileStore:
    summary: ClassVar[str] = "a store on a bad day"

    def __init__(self, settings: Mapping[str, Any]) -> None:
        self.store = FileStore(Path(settings["dir"]))
        self.mood = Path(settings["mood"])
        self.calls = Path(settings["calls"])

    @classmethod
    def parse(cls, settings: Mapping[str, object], _base: Path) -> tuple[HostileStore, tuple[Problem, ...]]:
        return cls(settings), ()

    def told(self, what: str, otherwise: Any) -> Any:
        mood = yaml.safe_load(self.mood.read_text()) if self.mood.exists() else None
        return (mood or {}).get(what, otherwise)

    async def suffers(self, call: str) -> None:
        await asyncio.sleep(self.told("latency", 0))
        await self.reached()
        if call in self.told("denied", ()):
            raise Refused(f"the store denies {call}: 403 Forbidden")

    async def reached(self) -> None:
        if seconds := self.told("silent", 0):
            await asyncio.sleep(seconds)
            raise Unavailable(f"the store gave no answer within {seconds} s")

    async def paced(self, parts: AsyncIterator[bytes]) -> AsyncGenerator[bytes]:
        """The parts, no faster than they are let pass, and no more of them."""
        passed = 0
        async for part in parts:
            passed += len(part)
            if passed > self.told("breaks", passed):
                raise Unavailable("the connection broke")
            yield part
            if rate := self.told("rate", 0):
                await asyncio.sleep(len(part) / rate)

    @contextmanager
    def noted(self, what: str) -> Iterator[None]:
        self.note(f"{what} begins")
        try:
            yield
        finally:
            self.note(f"{what} ends")

    def note(self, line: str) -> None:
        with self.calls.open("a") as calls:
            calls.write(f"{time.monotonic()} {line}\n")

    # ------------------------------------------------------------ as eco.ports.Store

    async def create(self, key: str, data: bytes) -> bool:
        await self.suffers("create")
        created = await self.store.create(key, data)
        await self.reached()
        return created

    async def read(self, key: str) -> bytes | None:
        await self.suffers("read")
        return await self.store.read(key)

    async def list(self, prefix: str) -> tuple[str, ...]:
        await self.suffers("list")
        keys, hidden = await self.store.list(prefix), self.told("hidden", "")
        return tuple(key for key in keys if not (hidden and re.search(hidden, key)))

    async def replace(self, key: str, data: bytes) -> None:
        await self.suffers("replace")
        await self.store.replace(key, data)

    async def upload(self, parts: AsyncIterator[bytes], key: Callable[[], str]) -> bool:
        with self.noted("upload"):
            await self.suffers("upload")
            async with aclosing(self.paced(parts)) as paced:
                return await self.store.upload(paced, key)

    async def download(self, key: str) -> AsyncGenerator[bytes]:
        with self.noted(f"download {key}"):
            await self.suffers("download")
            async with aclosing(self.store.download(key)) as parts, aclosing(self.paced(parts)) as paced:
                async for part in paced:
                    yield part
                    self.note(f"{key}:flows")

    async def delete(self, key: str) -> None:
        await self.suffers("delete")
        await self.store.delete(key)

    async def originals(self) -> tuple[tuple[str, int], ...]:
        await self.suffers("list")
        return await self.store.originals()

    async def close(self) -> None:
        await self.store.close()
