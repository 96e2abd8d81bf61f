"""An idle agent beside an idle Litestream, which keeps the backup of an SQLite database up to date.

It is built with Go when it is first needed, and runs with its default timings.
"""

# ruff: noqa: D102 - a duel's methods are told by its class

from __future__ import annotations

import os
import sqlite3
import time
from contextlib import ExitStack, closing
from typing import TYPE_CHECKING

import yaml

from bench.daily import Idle
from bench.duel import Bar, Duel
from bench.ground import Ground
from bench.sides import LOOKS, PATIENCE, TIMINGS, backing_up, unbuildable
from tests import aws
from tests.e2e import netns
from tests.e2e.on_aws import BUCKET, S3_PORT, OnAws

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence, Sized
    from contextlib import AbstractContextManager
    from pathlib import Path

    from bench.sides import Pair

LITESTREAM = "github.com/benbjohnson/litestream/cmd/litestream"
HOUR = 3600


def litestream(home: Path, replica: Mapping[str, object]) -> AbstractContextManager[int]:
    """Have it replicate a database of one table, until it has nothing more to do; gives its process."""
    database, file, log = home / "db", home / "litestream.yml", home / "log"
    with closing(sqlite3.connect(database)) as connection:
        connection.execute("CREATE TABLE one (key)")
    file.write_text(yaml.safe_dump({"dbs": [{"path": str(database), "replica": dict(replica)}]}))
    argv = [str(aws.built(LITESTREAM)), "replicate", "-config", str(file)]
    keys = {name: os.environ[name] for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")}
    return backing_up(argv, keys, log, lambda: "snapshot complete" in log.read_text())


class IdleLitestream(Idle):
    """CPU, in percent of a core, each with a directory as its store."""

    name = "idle-litestream"
    bar = Bar(most=0.3, sane=50)

    @classmethod
    def obstacle(cls) -> str:
        return unbuildable()

    def __init__(self, ground: Pair) -> None:
        super().__init__(ground)
        self._open, home = ExitStack(), ground.sub()
        self._pid = self._open.enter_context(litestream(home, {"path": str(home / "replica")}))

    def peers(self) -> list[int]:
        return [self._pid]

    def close(self) -> None:
        self._open.close()


class Requests(Duel[Ground]):
    """Requests an hour of one agent in an auto scaling group, to AWS's APIs and to its bucket; the peer: those of one
    Litestream to the same bucket. AWS is played (`tests.cloud`); its metadata service is not counted."""

    name = "requests"
    row = "B9"
    unit = "an hour"
    bar = Bar(most=800, sane=10_000)

    @classmethod
    def obstacle(cls) -> str:
        return unbuildable() or netns.obstacle()

    def __init__(self, ground: Ground) -> None:
        super().__init__(ground)
        aws.built(aws.VERSITYGW), aws.built(LITESTREAM)  # nothing can be fetched from within the network
        with ExitStack() as begun:
            self.fleet = begun.enter_context(OnAws(ground.sub() / "fleet", begun.enter_context(netns.Network())))
            self.ours, self.theirs = (
                begun.enter_context(closing(aws.Proxy(netns.HUB, S3_PORT + n, self.fleet.s3))) for n in (1, 2)
            )
            self.fleet.extra = {**TIMINGS, "snapshot": {"endpoint": self.ours.endpoint}}
            self.fleet.start()
            replica = {"url": f"s3://{BUCKET}/litestream", "endpoint": self.theirs.endpoint, "region": "us-east-1"}
            begun.enter_context(litestream(ground.sub(), replica))
            self.fleet.healthy(PATIENCE)
            time.sleep(ground.scale.window)  # they ask more often for a while after a birth
            self._open = begun.pop_all()

    def round(self, _order: Sequence[str]) -> Mapping[str, float]:
        window = max(self.ground.scale.window, LOOKS)  # a shorter round may see no look
        lists: tuple[Sized, ...] = (self.fleet.cloud.calls, self.ours.seen, self.theirs.seen)
        before = [len(each) for each in lists]
        time.sleep(window)
        provider, store, peer = ((len(each) - n) * HOUR / window for each, n in zip(lists, before, strict=True))
        nodes = len(self.fleet.nodes)
        self.note(provider=provider / nodes, store=store / nodes)
        return {"eco": (provider + store) / nodes, "peer": peer}

    def close(self) -> None:
        self._open.close()
