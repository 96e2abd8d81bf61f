"""The daily life: births, kills, planned stops, and what it costs when nothing happens."""

# ruff: noqa: D102 - a duel's methods are told by its class

from __future__ import annotations

import shlex
import signal
import statistics
import subprocess
import time
from typing import TYPE_CHECKING

from bench.duel import Bar, Duel, Turns
from bench.ground import Ground
from bench.sides import PATIENCE, Pair, Plain, agents, gap_during, ignore, kill, leads, probing
from tests.e2e.patience import eventually
from tests.e2e.plain import founders
from tests.e2e.processes import cpu_seconds, resident_bytes, started_at

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from tests.e2e.harness import Fleet


LATE = 0.02
"""Seconds after an etcd's start in which its predecessor's answer may still be read; none serves so soon."""


def quorum_started(fleet: Fleet) -> float:
    """When the second of three etcds was started."""
    return sorted(started_at(pid) for node in fleet.nodes.values() if (pid := node.etcd_pid()))[1]


class Birth(Turns[Ground]):
    """Three empty nodes, from the first exec to the first acknowledged write; the peer: a static list."""

    name = "birth"
    row = "B1"
    bar = Bar(times=1.3, plus=0.5, sane=60)

    def eco(self) -> float:
        directory = self.ground.sub()
        fleet = agents(directory)
        try:
            with probing("write", directory, fleet.addresses) as first_after:
                begun = time.monotonic()
                fleet.start()
                back = first_after(begun)
                self.note(until_exec=quorum_started(fleet) - begun)
                return back - begun
        finally:
            fleet.close()

    def peer(self) -> float:
        directory = self.ground.sub()
        cluster = Plain(directory)
        try:
            with probing("write", directory, cluster.addresses) as first_after:
                begun = time.monotonic()
                cluster.nodes = founders(cluster.of, directory)
                return first_after(begun) - begun
        finally:
            cluster.close()


class Restart(Turns[Pair]):
    """kill -9 of a follower's etcd, until it answers linearizable reads again; the peer: a shell loop."""

    name = "restart"
    row = "B2"
    bar = Bar(times=1.2, sane=30)

    def __init__(self, ground: Pair) -> None:
        super().__init__(ground)
        self.victim = next(node for node in ground.cluster.nodes if not leads(node.etcd))
        self.victim.end(signal.SIGKILL)
        loop = f"while true; do {shlex.join(self.victim.command())}; done"
        self.loop = subprocess.Popen(["/bin/sh", "-c", loop], stderr=subprocess.DEVNULL, start_new_session=True)

    def eco(self) -> float:
        self.ground.ready()
        node = self.ground.fleet.followers()[0]
        return self.measure("eco", node.address, node.etcd_pid)

    def peer(self) -> float:
        self.ground.ready()
        return self.measure("peer", self.victim.address, self.victim.etcd_pid)

    def measure(self, side: str, address: str, running: Callable[[], int | None]) -> float:
        old = running()

        def heir() -> int | None:
            pid = running()
            return pid if pid != old else None

        with probing("read", self.ground.path, [address]) as first_after:
            first_after(0)
            begun = time.monotonic()
            kill(old)
            # An answer that the old one has given may be read late, but not after the new one's start.
            started = started_at(eventually(heir, PATIENCE, "another etcd runs"))
            self.note(**{f"{side}_until_exec": started - begun})
            return first_after(started + LATE) - begun

    def close(self) -> None:
        self.loop.kill()
        self.loop.wait()
        kill(self.victim.etcd_pid())
        self.ground.cluster.restart(self.victim)


class ColdStart(Turns[Pair]):
    """Everything killed on all three, disks kept: from the first exec to the first acknowledged write."""

    name = "cold-start"
    row = "B2"
    bar = Bar(times=1.3, plus=0.5, sane=60)
    long = True

    def eco(self) -> float:
        self.ground.ready()
        fleet = self.ground.fleet
        for node in fleet.nodes.values():
            node.kill_both(stay_down=True)
        with probing("write", self.ground.path, fleet.addresses) as first_after:
            begun = time.monotonic()
            fleet.start()
            back = first_after(begun)
            self.note(until_exec=quorum_started(fleet) - begun)
            return back - begun

    def peer(self) -> float:
        self.ground.ready()
        cluster = self.ground.cluster
        for node in cluster.nodes:
            node.end(signal.SIGKILL)
        with probing("write", self.ground.path, cluster.addresses) as first_after:
            begun = time.monotonic()
            for node in cluster.nodes:
                node.start()
            return first_after(begun) - begun


class LeaderKill(Turns[Pair]):
    """kill -9 of the leader's etcd under load: the longest time without an acknowledged write."""

    name = "leader-kill"
    row = "B3"
    bar = Bar(times=1.05, sane=30)
    long = True

    def eco(self) -> float:
        self.ground.ready()
        fleet = self.ground.fleet
        leader = fleet.leader()
        return gap_during(self.ground.path, fleet.addresses, lambda: ignore(leader.kill_etcd()))

    def peer(self) -> float:
        self.ground.ready()
        cluster = self.ground.cluster
        leader = cluster.leader()
        gap = gap_during(self.ground.path, cluster.addresses, lambda: leader.end(signal.SIGKILL))
        cluster.restart(leader)
        return gap


class PlannedStop(Turns[Pair]):
    """SIGTERM to the leader's agent under load: the longest time without an acknowledged write; the peer: to etcd."""

    name = "planned-stop"
    row = "B4"
    bar = Bar(times=1.5, most=0.05, sane=30)
    long = True

    def eco(self) -> float:
        self.ground.ready()
        fleet = self.ground.fleet
        leader = fleet.leader()
        gap = gap_during(self.ground.path, fleet.addresses, lambda: ignore(leader.stop()))
        leader.revive()
        return gap

    def peer(self) -> float:
        self.ground.ready()
        cluster = self.ground.cluster
        leader = cluster.leader()
        gap = gap_during(self.ground.path, cluster.addresses, leader.end)
        cluster.restart(leader)
        return gap


class Resting(Duel[Pair]):
    """Agents for which there is nothing to do."""

    def peers(self) -> list[int]:
        """The processes that they are compared with."""
        return [node.etcd_pid() or 0 for node in self.ground.fleet.nodes.values()]

    def mean(self, figure: Callable[[int], float]) -> dict[str, float]:
        """Of the processes of each side."""
        pids = {"eco": [node.pid or 0 for node in self.ground.fleet.nodes.values()], "peer": self.peers()}
        return {side: statistics.mean(map(figure, group)) for side, group in pids.items()}


class Idle(Resting):
    """CPU of an agent for which there is nothing to do, in percent of a core; the peer: the etcd beside it."""

    name = "idle"
    row = "B9"
    bar = Bar(most=0.5, sane=50)
    unit = "% CPU"

    def round(self, _order: Sequence[str]) -> Mapping[str, float]:
        self.ground.ready()
        before, window = self.mean(cpu_seconds), self.ground.scale.window
        time.sleep(window)
        return {side: 100 * (seconds - before[side]) / window for side, seconds in self.mean(cpu_seconds).items()}


class Memory(Resting):
    """What an agent for which there is nothing to do holds in memory, in MB; the peer: the etcd beside it."""

    name = "memory"
    row = "B9"
    bar = Bar(most=80, sane=300)
    unit = "MB"

    def round(self, _order: Sequence[str]) -> Mapping[str, float]:
        return {side: held / 1e6 for side, held in self.mean(resident_bytes).items()}
