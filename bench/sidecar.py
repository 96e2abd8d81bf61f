"""What is lost with every disk: eco's snapshots beside the deltas of etcd-druid's sidecar.

Both back up the same cluster at the same interval, and die with it. The sidecar, `etcdbrctl`, is built with Go when it
is first needed. It is taken at its word: it has kept whatever the names of its files say, and is not asked to restore.
"""

# ruff: noqa: D102 - a duel's methods are told by its class

from __future__ import annotations

import random
import time
from contextlib import closing
from typing import TYPE_CHECKING

from bench.duel import Bar, Duel
from bench.ground import Ground, Scale
from bench.large import LONG, gone
from bench.sides import agents, backing_up, unbuildable
from tests.aws import built
from tests.e2e.plain import ports_of
from tests.e2e.recovery import destroy

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence
    from contextlib import AbstractContextManager
    from pathlib import Path

    from tests.e2e.ledger import Put

ETCDBRCTL = "github.com/gardener/etcd-backup-restore"


def sidecar(program: Path, home: Path, address: str, interval: int) -> AbstractContextManager[int]:
    """Have it store a snapshot of this member below `home`, and then a delta every `interval` seconds; kill it."""
    argv = [str(program), "snapshot", f"--endpoints={ports_of(address)[0]}", f"--delta-snapshot-period={interval}s"]
    argv += ["--storage-provider=Local", f"--snapstore-temp-directory={home / 'temporary'}"]
    return backing_up(argv, {"HOME": str(home)}, home / "log", lambda: kept(home) > 0)


def kept(home: Path) -> int:
    """The last revision that it has stored, 0 if none: its files are called KIND-FIRST-LAST-TIME."""
    return max((int(file.name.split("-")[2]) for file in home.glob("*.bkp/v2/*-*-*-*")), default=0)


def window(lost: Iterable[Put], dead: float) -> float:
    """Seconds from the first of these writes to the end of the cluster."""
    return dead - min((put.ended for put in lost), default=dead)


class DataLoss(Duel[Ground]):
    """Seconds of acknowledged writes that are lost with every disk at a random moment, under 500 puts a second."""

    name = "data-loss"
    row = "B10"
    bar = Bar(most=Scale().interval + 2, sane=30, worst=True)
    long = True

    @classmethod
    def obstacle(cls) -> str:
        return unbuildable()

    def round(self, _order: Sequence[str]) -> Mapping[str, float]:
        program, interval = built(ETCDBRCTL), self.ground.scale.interval
        directory, home = self.ground.sub(), self.ground.sub()
        with closing(agents(directory, {"snapshot": {"interval": f"{interval}s"}})) as fleet:
            fleet.ledger.rate = self.ground.scale.rate
            fleet.start()
            self.ground.settled(lambda: fleet.healthy(LONG))
            fleet.load()
            with sidecar(program, home, fleet.leader().address, interval):
                time.sleep(random.uniform(1, 2) * interval)  # noqa: S311 - no secret
            dead = destroy(fleet.nodes.values())
            fleet.start()
            fleet.ledger.resumed(dead, LONG)
            fleet.healthy(LONG)
            lost = fleet.settle()
            first, theirs = fleet.lineages().founded[0], kept(home)
            missed = [put for put in fleet.ledger.book.puts if put.cluster_id == first and put.revision > theirs]
        gone([directory, home])
        self.note(lost_writes=len(lost), sidecar_lost_writes=len(missed))
        return {"eco": window(lost, dead), "peer": window(missed, dead)}
