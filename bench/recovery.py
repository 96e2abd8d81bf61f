"""Repair, recovery and backups of a large database, and a perfect operator's script beside each.

An operator needs no proof and our agents do: what they spend on it is told apart, as `fence`, and not counted. It is
the time until the survivor freezes its data, or an empty node may claim the next generation: ten election time-outs
during which a leader may turn up. What is made ready meanwhile counts as far as it takes longer; `outage` is all of
it. The phases are from the agents' journals. What is noted below a duel is of the agents, unless it says otherwise:
seconds, MB (of 10^6 bytes) a second of the database as it is, peak RSS in MB of one agent.
"""

# ruff: noqa: D102 - a duel's methods are told by its class

from __future__ import annotations

import os
import resource
import signal
import statistics
import subprocess
import sys
import time
from contextlib import contextmanager
from itertools import pairwise
from typing import TYPE_CHECKING

from bench.duel import Bar, Turns
from bench.large import LONG, Forced, Large, gone, served, tool
from bench.sides import Story, leads, probing
from bench.writers import DEADLINE
from tests.e2e.gateway import NoAnswerError
from tests.e2e.patience import eventually
from tests.e2e.plain import ports_of
from tests.e2e.processes import PROC, cpu_seconds
from tests.e2e.recovery import destroy, others, power_off, revive

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from bench.ground import Ground
    from tests.e2e.gateway import Etcd
    from tests.e2e.harness import Node

QUIET = 0.05
"""Seconds after the last etcd's death in which an answer may still come that it gave before."""
HELD = 6.0
"""Seconds of which etcd wants to have seen all voters together, five and a bit, before it takes another one."""
WHILE = 20.0
"""Seconds of puts beside which nothing happens."""
MB = 1_000_000


# ---------------------------------------------------------------- instruments


def peak_bytes(pid: int) -> int:
    """The most memory that a process has had resident since `forget_peak`, or its start."""
    lines = (PROC / str(pid) / "status").read_text().splitlines()
    return next(int(line.split()[1]) << 10 for line in lines if line.startswith("VmHWM:"))


def forget_peak(pid: int) -> None:
    """Count the peak from here on (proc(5), clear_refs)."""
    (PROC / str(pid) / "clear_refs").write_text("5")


def saved(node: Node, place: Path) -> None:
    """An operator's backup: a snapshot, packed, and brought elsewhere."""
    raw, packed = place / "snapshot.db", place / "snapshot.db.gz"
    endpoint = f"--endpoints=http://{node.address}:2379"
    subprocess.run([tool("etcdctl"), endpoint, "snapshot", "save", str(raw)], check=True, capture_output=True)
    subprocess.run(["gzip", str(raw)], check=True)
    subprocess.run(["cp", str(packed), str(place / "elsewhere.gz")], check=True)
    gone_file(packed, place / "elsewhere.gz")


def gone_file(*paths: Path) -> None:
    """Delete files."""
    for path in paths:
        path.unlink(missing_ok=True)


def of_children() -> float:
    """CPU seconds of all programs that were run and waited for."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


@contextmanager
def putting(ground: Ground, *nodes: Node, processors: set[int] | None = None) -> Iterator[Path]:
    """Put at a steady rate, through all of these in turn, on these processors; gives the log of it."""
    log = ground.path / f"puts-{time.monotonic_ns()}"
    log.touch()
    addresses = ",".join(node.address for node in nodes)
    process = subprocess.Popen(
        [sys.executable, "-m", "bench.writers", "puts", addresses, str(ground.scale.rate), str(log)]
    )
    if processors:
        housed(processors, process.pid)
    try:
        eventually(lambda: len(log.read_text()) > 0, LONG, "puts are answered")
        time.sleep(1)
        yield log
    finally:
        process.terminate()
        process.wait(10)


def slowest(log: Path, begun: float, ended: float) -> float:
    """The 99th percentile of the seconds that the puts sent in between took. Raises if one failed."""
    time.sleep(0.5)
    lines = [line.split() for line in log.read_text().splitlines()]
    took = [float(seconds) for sent, seconds in lines if begun <= float(sent) <= ended]
    if any(seconds < 0 for seconds in took):
        raise RuntimeError("a put has failed")
    return statistics.quantiles(took, n=100)[-1]


def housed(processors: set[int], *pids: int | None) -> None:
    """Have these processes run on these processors alone, all their threads and those to come."""
    for pid in pids:
        for thread in (PROC / str(pid) / "task").iterdir():
            os.sched_setaffinity(int(thread.name), processors)


def spin(seconds: float, processors: set[int]) -> None:
    """Keep these busy, at the lowest priority: what that does to others is the machine's doing, and no backup's."""
    with subprocess.Popen(["nice", "-n", "19", sys.executable, "-c", "while True: pass"]) as loop:
        try:
            housed(processors, loop.pid)
            time.sleep(seconds)
        finally:
            loop.kill()


def apart(node: Node, nodes: Sequence[Node]) -> set[int]:
    """Have one node keep the last processor to itself, as on a machine of its own; the others share the rest, given."""
    *rest, last = sorted(os.sched_getaffinity(0))
    others = {*rest} or {last}
    for each in nodes:
        housed({last} if each is node else others, each.pid, each.etcd_pid())
    return others


# ---------------------------------------------------------------- the duels


class Phased(Turns[Large]):
    """A duel whose phases are told."""

    def phases(self, moments: dict[str, float]) -> None:
        """Note what lies between the moments, in their order, each under the name of its end."""
        self.note(**{name: later - before for (_, before), (name, later) in pairwise(moments.items())})


class Replace(Phased):
    """One of three is wiped: until all three are voters again, and it serves; the peer: etcdctl member remove, add."""

    name = "wiped-node"
    row = "B5"
    bar = Bar(times=1.3, sane=300)
    long = True

    def eco(self) -> float:
        large = self.ground
        large.up()
        large.fleet.healthy(LONG)
        time.sleep(HELD)
        victim = large.fleet.followers()[0]
        known = large.fleet.ids()
        destroy([victim])
        begun = time.monotonic()
        victim.revive()
        back = whole(victim.etcd, known[victim.name], large.fleet.leader().etcd)
        story = Story(victim, begun)
        self.phases({"": begun, "join": story.done("AddSelf"), "start": story.done("Start"), "catch_up": back})
        return back - begun

    def peer(self) -> float:
        members = self.ground.plain()
        try:
            time.sleep(HELD)
            leader = next(node for node in members if leads(node.etcd))
            victim = next(node for node in members if node is not leader)
            known = victim.etcd.standing().member_id
            victim.end(signal.SIGKILL)
            gone([victim.data])
            begun = time.monotonic()
            etcdctl = [tool("etcdctl"), f"--endpoints={ports_of(leader.address)[0]}", "member"]
            subprocess.run([*etcdctl, "remove", known], check=True, capture_output=True)
            added = [*etcdctl, "add", victim.name, f"--peer-urls={victim.peer_url}"]
            subprocess.run(added, check=True, capture_output=True)
            pairs = ",".join(f"{node.name}={node.peer_url}" for node in members)
            victim.extra = (f"--initial-cluster={pairs}", "--initial-cluster-state=existing")
            victim.start()
            return whole(victim.etcd, known, leader.etcd) - begun
        finally:
            end(members)


class Survivor(Phased):
    """Two of three destroyed, disks and all, to the first acknowledged write, without the fence; the peer: kills the
    survivor's etcd at once, and starts it with --force-new-cluster."""

    name = "two-lost"
    row = "B6"
    bar = Bar(times=2, sane=300)
    long = True

    def eco(self) -> float:
        large = self.ground
        large.up()
        self.ground.settled(lambda: large.fleet.healthy(LONG))
        survivor = large.fleet.followers()[0]
        lost = others(large.fleet, survivor)
        with probing("write", self.ground.sub(), large.fleet.addresses, LONG) as first_after:
            dead = power_off(lost)
            destroy(lost)
            revive(lost)
            back = first_after(dead + QUIET)
        story = Story(survivor, dead)
        reported = max(Story(node, dead).begun for node in lost)
        awaited = max(0.0, reported - story.done("Freeze"))
        self.phases(
            {
                "": dead,
                "fence": story.first("Freeze"),
                "freeze": story.done("Freeze"),
                "gather": story.first("Restore"),
                "restore": story.first("Found"),
                "found": story.done("Found"),
                "swap": story.done("Swap"),
                "start": back,
            }
        )
        self.note(awaited=awaited, rss_mb=peak_bytes(served(survivor)) / MB)
        return back - story.first("Freeze") - awaited

    def peer(self) -> float:
        members = self.ground.plain()
        survivor, *lost = members
        try:
            with probing("write", self.ground.sub(), self.ground.fleet.addresses, LONG) as first_after:
                for node in lost:
                    node.end(signal.SIGKILL)
                gone([node.data for node in lost])
                begun = time.monotonic()
                survivor.end(signal.SIGKILL)
                forced(survivor)
                return first_after(begun + QUIET) - begun
        finally:
            end(members)


class FromStore(Phased):
    """All destroyed, to the first acknowledged write, from the newest snapshot in a file store; the peer: cp, zstd -d,
    etcdutl snapshot restore, etcd, one after the other. All of the outage counts."""

    name = "all-lost"
    row = "B7"
    bar = Bar(times=1, sane=300)
    long = True

    def eco(self) -> float:
        large = self.ground
        large.lay()
        with probing("write", self.ground.sub(), large.fleet.addresses, LONG) as first_after:
            begun = time.monotonic()
            large.fleet.start()
            back = first_after(begun)
        node, story = next((n, s) for n in large.nodes if (s := Story(n, begun)).did("Swap"))
        due = story.reached("RESEEDING")
        self.phases(
            {
                "": begun,
                "fence": due,
                "restore": story.first("Found"),
                "found": story.done("Found"),
                "swap": story.done("Swap"),
                "start": back,
            }
        )
        self.note(rss_mb=peak_bytes(served(node)) / MB)
        return back - begun

    def peer(self) -> float:
        self.ground.lay()
        node, stored, place = self.ground.nodes[0], self.ground.stored.path, self.ground.sub()
        alone = Forced(node.name, node.address, place / "node")
        alone.home.mkdir()
        identity = [f"--name={node.name}", f"--initial-cluster={node.name}={alone.peer_url}"]
        identity += [f"--initial-advertise-peer-urls={alone.peer_url}", f"--data-dir={alone.data}"]
        packed, raw = place / "snapshot.db.zst", place / "snapshot.db"
        try:
            with probing("write", self.ground.sub(), self.ground.fleet.addresses, LONG) as first_after:
                begun = time.monotonic()
                self.fetch(stored, packed)
                subprocess.run(["zstd", "-q", "-d", str(packed), "-o", str(raw)], check=True)
                restore = [tool("etcdutl"), "snapshot", "restore", str(raw), *identity]
                subprocess.run(restore, check=True, capture_output=True)
                alone.start()
                return first_after(begun) - begun
        finally:
            alone.close()
            gone([place])

    def fetch(self, stored: Path, packed: Path) -> None:
        """Get the snapshot out of the store."""
        subprocess.run(["cp", str(stored), str(packed)], check=True)


class Standing(Turns[Large]):
    """What the duels of a living cluster share: it lives through all rounds."""

    def __init__(self, ground: Large) -> None:
        super().__init__(ground)
        self.ground.up()
        self.node = self.ground.fleet.followers()[0]
        self.size = self.ground.size

    def changed(self) -> None:
        """Something new to back up."""
        self.node.etcd.put("bench/changed", str(time.monotonic()))


class Backup(Standing):
    """A snapshot of a live cluster into a file store; the peer: etcdctl snapshot save, gzip, cp."""

    name = "backup"
    row = "B8"
    bar = Bar(times=0.5, sane=300)

    def eco(self) -> float:
        self.ground.settled(self.changed)
        pid = served(self.node)
        forget_peak(pid)
        used, begun = cpu_seconds(pid), time.monotonic()
        self.node.ask("snapshot", timeout=LONG)
        seconds = time.monotonic() - begun
        self.note(mb_per_s=self.size / MB / seconds, cpu_s=cpu_seconds(pid) - used, rss_mb=peak_bytes(pid) / MB)
        return seconds

    def peer(self) -> float:
        self.ground.settled(self.changed)
        used, begun, place = of_children(), time.monotonic(), self.ground.sub()
        saved(self.node, place)
        seconds = time.monotonic() - begun
        self.note(plain_mb_per_s=self.size / MB / seconds, plain_cpu_s=of_children() - used)
        return seconds


class Puts(Standing):
    """The 99th percentile of 500 puts a second while a backup runs; the peer: while none does. The node that is backed
    up has a processor to itself."""

    name = "backup-puts"
    row = "B8"
    unit = "s, p99"
    bar = Bar(times=1.2, sane=5)

    def __init__(self, ground: Large) -> None:
        super().__init__(ground)
        self.seconds = 2.0
        self.rest = apart(self.node, self.ground.nodes)

    def eco(self) -> float:
        self.ground.settled(self.changed)
        with putting(self.ground, self.ground.fleet.leader(), processors=self.rest) as log:
            begun = time.monotonic()
            self.node.ask("snapshot", timeout=LONG)
            ended = time.monotonic()
            self.seconds = ended - begun
            return slowest(log, begun, ended)

    def peer(self) -> float:
        self.ground.settled(self.changed)
        with putting(self.ground, self.ground.fleet.leader(), processors=self.rest) as log:
            begun = time.monotonic()
            time.sleep(self.seconds)
            quiet = slowest(log, begun, begun + self.seconds)
            begun = time.monotonic()
            spin(self.seconds, os.sched_getaffinity(served(self.node)))
            self.note(beside_a_mere_loop=slowest(log, begun, time.monotonic()))
            begun = time.monotonic()
            saved(self.node, self.ground.sub())
            self.note(beside_plain_backup=slowest(log, begun, time.monotonic()))
            return quiet


class Rewriting(Turns[Large]):
    """The 99th percentile of 500 puts a second, through all endpoints, while one database after the other is rewritten
    without its free room, and its node has a processor to itself; the peer: while none is. No put may fail."""

    name = "rewriting-puts"
    row = "B12"
    unit = "s, p99"
    bar = Bar(times=2, sane=5)

    def __init__(self, ground: Large) -> None:
        super().__init__(ground)
        self.ground.up()

    def eco(self) -> float:
        nodes = self.ground.nodes
        self.ground.settled(lambda: self.ground.fleet.healthy(LONG))
        with putting(self.ground, *nodes, processors=apart(nodes[0], nodes)) as log:
            begun = time.monotonic()
            for node in nodes:
                self.rewrite(node)
            ended = time.monotonic()
            timed_out = sum(float(line.split()[1]) >= DEADLINE for line in log.read_text().splitlines())
            self.note(seconds=ended - begun, sent_again_after_a_time_out=timed_out)
            return slowest(log, begun, ended)

    def rewrite(self, node: Node) -> None:
        """Have its database rewritten, and wait for its end."""
        apart(node, self.ground.nodes)
        since = time.monotonic()
        node.ask("defragment")
        eventually(lambda: Story(node, since).did("Rewrite"), LONG, f"{node.name} is rewritten")
        self.ground.fleet.healthy(LONG)

    def peer(self) -> float:
        self.ground.settled(lambda: self.ground.fleet.healthy(LONG))
        with putting(self.ground, *self.ground.nodes, processors=apart(self.ground.nodes[0], self.ground.nodes)) as log:
            begun = time.monotonic()
            time.sleep(WHILE)
            return slowest(log, begun, begun + WHILE)


def whole(newcomer: Etcd, known: str, another: Etcd) -> float:
    """Wait until three voters follow one leader and the newcomer serves under a new id; when that was.

    Meanwhile somebody writes: without that, etcd may never serve after a snapshot (`eco.agent.stirring`).
    """

    def is_whole() -> bool:
        try:
            another.put("bench/awaits", newcomer.address)
            members = newcomer.members()
            me = newcomer.standing()
        except NoAnswerError:
            return False
        return len(members) == 3 and not any(one.is_learner for one in members) and me.member_id != known

    eventually(is_whole, LONG, "three voters serve")
    return time.monotonic()


def forced(node: Forced) -> None:
    """Start a member as a cluster of its own."""
    node.extra = ("--force-new-cluster",)
    node.start()


def end(members: Sequence[Forced]) -> None:
    """Kill etcds, and give back their disks."""
    for node in members:
        node.close()
    gone([node.home for node in members])
