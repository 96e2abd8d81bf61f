"""A cluster that holds much, made once and laid out anew for every round.

Filling takes minutes, copying seconds: after the cluster was filled, backed up and stopped in order, its disks and
its store are set aside as a template. Both sides start from copies of it: the agents' fleet from all of it, a plain
etcd from `member/` alone, at the same addresses, while the fleet is down. What was copied is flushed before
anything is timed. All this takes some ten times `size` on the disk.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from typing import TYPE_CHECKING, Any

from msgspec import Struct

from bench.ground import Ground
from bench.sides import PATIENCE, agents
from tests.e2e.patience import eventually
from tests.e2e.plain import PlainEtcd
from tests.e2e.processes import etcd_binary

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from bench.ground import Scale
    from tests.e2e.harness import Node

LONG = 600.0
"""Seconds that what works on a whole database may take."""
QUOTA = "8Gi"
RHYTHM = {"etcd": {"backend-quota": QUOTA}, "snapshot": {"interval": "24h"}, "maintenance": {"compare-interval": 0}}
"""Snapshots are taken after a birth and a recovery, when a round asks for them, and at the very end. The day's
comparison is left out: each round begins with new agents, so that it would come in every one."""


class Stored(Struct, frozen=True):
    """The newest snapshot of the template: its object, and what its manifest says."""

    path: Path
    manifest: dict[str, Any]


class Large(Ground):
    """Three nodes whose database has about `scale.size` bytes."""

    def __init__(self, scale: Scale) -> None:
        super().__init__(scale)
        self.template = self.path / "template"
        self.fleet = agents(self.path, RHYTHM)
        self.nodes: list[Node] = list(self.fleet.nodes.values())
        try:
            self._fill()
        except BaseException:
            self.close()
            raise

    def _fill(self) -> None:
        self.fleet.start()
        self.fleet.healthy(PATIENCE)
        address = self.fleet.leader().address
        subprocess.run([sys.executable, "-m", "bench.writers", "fill", address, str(self.scale.size)], check=True)
        os.sync()
        self.settled(lambda: self.fleet.healthy(PATIENCE))
        self.fleet.leader().ask("snapshot", timeout=LONG)
        self.down()
        self.template.mkdir()
        for node in self.nodes:
            node.data.rename(self.template / node.name)
        self.fleet.store.rename(self.template / "store")

    @property
    def size(self) -> int:
        """Bytes of the database."""
        return (self.template / "a" / "member" / "snap" / "db").stat().st_size

    @property
    def stored(self) -> Stored:
        """The snapshot that everything is restored from."""
        manifests = {path: json.loads(path.read_text()) for path in self.template.glob("store/**/snapshots/*/*.json")}
        path = max(manifests, key=lambda one: (manifests[one]["generation"], manifests[one]["consistent_index"]))
        return Stored(path.with_suffix(".db.zst"), manifests[path])

    def down(self) -> None:
        """Stop every agent in order."""
        for node in self.nodes:
            node.terminate()
        for node in self.nodes:
            node.ended(LONG)

    def kill(self) -> None:
        """Kill everything that runs."""
        for node in self.nodes:
            node.kill_both(stay_down=True)

    def empty(self) -> None:
        """Kill everything, and give back the disks and the store that were laid out."""
        self.kill()
        gone([self.fleet.store, *(node.data for node in self.nodes)])

    def lay(self, *names: str) -> None:
        """Have these nodes' disks, and the store, as in the template; the others are empty, and nothing runs."""
        self.empty()
        for name in names:
            copied(self.template / name, self.fleet[name].data)
        copied(self.template / "store", self.fleet.store)
        os.sync()

    def up(self) -> None:
        """Start the fleet from the template, and wait until it is healthy."""
        self.lay(*self.fleet.nodes)
        self.fleet.start()
        self.fleet.healthy(LONG)

    def plain(self) -> list[Forced]:
        """The same three members without agents, started, serving, in directories of their own."""
        self.empty()
        home = self.sub()
        nodes = [Forced(node.name, node.address, home / node.name) for node in self.nodes]
        for node in nodes:
            node.data.mkdir(parents=True)
            copied(self.template / node.name / "member", node.data / "member")
        os.sync()
        for node in nodes:
            node.start()
        for node in nodes:
            node.wait(LONG)
        return nodes

    def close(self) -> None:
        """Kill everything, and give back the disk."""
        self.fleet.close()
        super().close()


class Forced(PlainEtcd):
    """A plain etcd on data that it has; with the fleet's quota, and further flags."""

    extra: Sequence[str] = ()

    def command(self) -> list[str]:
        """The command that starts it."""
        return [*super().command(), f"--quota-backend-bytes={8 << 30}", *self.extra]

    def start(self, *_: object) -> None:
        """Start it on its data."""
        self.home.mkdir(parents=True, exist_ok=True)
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command(), stdout=log, stderr=log, start_new_session=True)


def tool(name: str) -> str:
    """etcdctl or etcdutl, from beside the etcd that is measured."""
    return str(etcd_binary().with_name(name))


def copied(source: Path, target: Path) -> None:
    """Copy a tree, sharing blocks where the filesystem can."""
    reflink = ["--reflink=auto"] if sys.platform == "linux" else ["-c"]
    subprocess.run(["cp", "-a", *reflink, str(source), str(target)], check=True)


def gone(paths: Sequence[Path]) -> None:
    """Delete trees."""
    for path in paths:
        shutil.rmtree(path, ignore_errors=True)


def served(node: Node) -> int:
    """The agent's pid, once its node serves."""
    node.serves(LONG)
    return eventually(lambda: node.pid, PATIENCE, f"the agent of {node.name} runs")
