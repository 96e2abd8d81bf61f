"""What every benchmark stands on: the two sides, and the instruments that are held to both.

One side is a fleet of agents with production timings, the other is etcd alone; the probe and the ledger know
nothing of the difference.
"""

from __future__ import annotations

import shutil
import signal
import subprocess
import sys
import time
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING, Any

from bench.ground import Ground
from tests.e2e.gateway import Etcd, NoAnswerError
from tests.e2e.harness import Fleet, merged
from tests.e2e.ledger import Ledger
from tests.e2e.patience import eventually
from tests.e2e.plain import PlainEtcd, founders
from tests.e2e.processes import cpu_seconds, send
from tests.support import Addresses

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence
    from pathlib import Path

    from bench.ground import Scale
    from tests.e2e.harness import Node

NAMES = "abc"
PATIENCE = 60.0
"""Seconds after which a round is given up."""
LOOKS = 15
"""Seconds between two looks at the group and the store."""
TIMINGS = {"check-interval": f"{LOOKS}s", "unhealthy-member-ttl": "3m"}
"""Those of production."""


# ---------------------------------------------------------------- instruments


@contextmanager
def backing_up(argv: Sequence[str], env: Mapping[str, str], log: Path, stored: Callable[[], bool]) -> Iterator[int]:
    """Run a peer that keeps a backup; gives its process once it has `stored` the first, and kills it in the end."""
    with log.open("wb") as out, subprocess.Popen(argv, env=env, stdout=out, stderr=out) as process:
        try:
            eventually(stored, PATIENCE, f"{argv[0]} has a snapshot", explain=log.read_text)
            yield process.pid
            if process.poll() is not None:
                raise RuntimeError(f"{argv[0]} has ended too early:\n{log.read_text()}")
        finally:
            process.kill()


@contextmanager
def probing(
    verb: str, directory: Path, addresses: Sequence[str], patience: float = PATIENCE
) -> Iterator[Callable[[float], float]]:
    """Run the probe; gives a function that waits for the first success after a moment, and tells when it was."""
    log = directory / f"probe-{time.monotonic_ns()}"
    log.touch()
    probe = subprocess.Popen([sys.executable, "-m", "bench.probe", verb, str(log), *addresses])

    def first_after(moment: float) -> float:
        def found() -> float | None:
            return next((at for line in log.read_text().split() if (at := float(line)) > moment), None)

        return eventually(found, patience, "the probe succeeds")

    try:
        eventually(lambda: cpu_seconds(probe.pid) > 0, PATIENCE, "the probe runs")
        yield first_after
    finally:
        probe.terminate()
        probe.wait(10)


def gap_during(directory: Path, addresses: Sequence[str], fault: Callable[[], None]) -> float:
    """The longest time without an acknowledged write around a fault, under load. Raises on any lost write."""
    ledger = Ledger(directory / f"ledger-{time.monotonic_ns()}", addresses)
    ledger.prefix = f"ledger-{time.monotonic_ns()}/"
    ledger.start()
    try:
        since = ledger.flowing()
        fault()
        ledger.resumed(time.monotonic(), PATIENCE)
        ledger.flowing()
        gap = ledger.longest_gap(since)
        ledger.stop()
        ledger.judge()
        return gap
    finally:
        ledger.close()


class Story:
    """What one agent did, by its journal, from a moment on. Moments are of time.monotonic()."""

    def __init__(self, node: Node, since: float) -> None:
        offset = time.time() - time.monotonic()
        lines = [(datetime.fromisoformat(line["at"]).timestamp() - offset, line) for line in node.journal()]
        self.lines: list[tuple[float, dict[str, Any]]] = [(at, line) for at, line in lines if at >= since]

    @property
    def begun(self) -> float:
        """When it first said anything."""
        return self.lines[0][0]

    def did(self, step: str) -> bool:
        """Whether it has taken this step."""
        return any(line["step"] == step and line["outcome"].startswith("done") for _, line in self.lines)

    def reached(self, situation: str) -> float:
        """When it first was in a situation."""
        return next(at for at, line in self.lines if line["situation"] == situation)

    def first(self, step: str) -> float:
        """When a step was first begun."""
        return next(at for at, line in self.lines if (line["step"], line["outcome"]) == (step, "begins"))

    def done(self, step: str) -> float:
        """When a step was last done."""
        return [at for at, line in self.lines if line["step"] == step and line["outcome"].startswith("done")][-1]


# ---------------------------------------------------------------- the two sides


@dataclass
class Plain:
    """Three plain etcds."""

    directory: Path
    loopback: Addresses = field(default_factory=Addresses)
    nodes: list[PlainEtcd] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.of = {name: self.loopback.fresh().host for name in NAMES}

    @property
    def addresses(self) -> list[str]:
        """Of all three."""
        return list(self.of.values())

    def born(self) -> Plain:
        """Start all, and wait until they serve."""
        self.nodes = founders(self.of, self.directory)
        self.wait()
        return self

    def wait(self) -> None:
        """Wait until every member serves."""
        for node in self.nodes:
            node.wait(PATIENCE)

    def leader(self) -> PlainEtcd:
        """The member that leads, once one does."""

        def find() -> PlainEtcd | None:
            return next((node for node in self.nodes if leads(node.etcd)), None)

        return eventually(find, PATIENCE, "a plain member leads")

    def restart(self, node: PlainEtcd) -> None:
        """Start a member that has ended, and wait until it serves."""
        node.process = None
        node.start()
        node.wait(PATIENCE)

    def close(self) -> None:
        """Kill everything."""
        for node in self.nodes:
            node.close()
        self.loopback.close()


class Pair(Ground):
    """A fleet of agents and three plain etcds that live through all rounds."""

    def __init__(self, scale: Scale) -> None:
        super().__init__(scale)
        self.fleet = agents(self.sub())
        self.fleet.start()
        self.fleet.healthy(PATIENCE)
        self.cluster = Plain(self.sub()).born()

    def ready(self) -> None:
        """Both are whole, and have been for a while."""
        self.fleet.healthy(PATIENCE)
        self.settled(self.cluster.wait)

    def close(self) -> None:
        """Kill everything."""
        self.fleet.close()
        self.cluster.close()
        super().close()


def leads(etcd: Etcd) -> bool:
    """Whether this member leads, by its own word."""
    with suppress(NoAnswerError):
        standing = etcd.standing(1)
        return standing.leader == standing.member_id
    return False


def agents(directory: Path, extra: Mapping[str, Any] | None = None) -> Fleet:
    """Three nodes with production timings, not started."""
    fleet = Fleet(directory / "fleet", "", desired=len(NAMES))
    fleet.bystander.close()  # nobody asks the other side either
    for name in NAMES:
        fleet.add(name, extra=merged(TIMINGS, extra or {}))
    fleet.group.publish()
    return fleet


def unbuildable() -> str:
    """Why a peer that is written in Go cannot be had; "" when it can."""
    return "" if shutil.which("go") else "its peer is built with Go, which is not installed"


def kill(pid: int | None) -> None:
    """SIGKILL one process by its id, if there is one."""
    if pid is not None:
        send(pid, signal.SIGKILL)


def ignore(_: object) -> None:
    """Do for its effect what also gives a value."""
