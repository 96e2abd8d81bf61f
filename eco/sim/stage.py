"""The stage: machines, etcds, a store, a provider and a network, and agents that are the real ones.

    stage = Stage(seed, "abc")
    with stage.playing():
        stage.play(story(stage))

A story is a coroutine that is played in the same time as the agents: it waits (`for_seconds`, `until`) and does
faults (`machines["a"].kill_agent()`, `network.cut`, `store.down` …; `eco.sim.faults` has them by name). Whatever
happens is an event of `trace`; after every one the `judge` looks.
"""

from __future__ import annotations

import asyncio
import random
import tempfile
from contextlib import contextmanager
from contextvars import copy_context
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

import zstandard

from eco.core.decision import Situation
from eco.core.model import Exit, Group, Medium, Member
from eco.core.policy import Policy
from eco.etcd import ids
from eco.etcd.install import Version
from eco.sim.agent import CLUSTER, MAINTENANCE
from eco.sim.clock import StageLoop
from eco.sim.database import database, flipped, unpacked
from eco.sim.disk import Volume
from eco.sim.etcd import APPLIES, Cluster, Entry, Files, Process
from eco.sim.judge import STEADY, Judge
from eco.sim.machine import Machine
from eco.sim.network import Network
from eco.sim.store import Objects
from eco.sim.trace import Trace
from eco.snapshots.naming import manifest_key

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine, Iterable, Iterator, Mapping

    from eco.core.model import Id, Snapshot
    from eco.sim.agent import Agent
    from eco.sim.clock import Life

TURN = (0.5, 1.5)
"""Seconds between two turns of a cluster that has a leader, from and to."""
BOOT = (0.1, 0.4)
"""Seconds that an etcd takes to be up, from and to."""
FIRST_ELECTION = (0.2, 1.2)
MOMENT = 0.5
CUT_OFF = "cannot fetch cluster info from peer urls"
NOT_MINE = "bind: cannot assign requested address"
SNAPSHOTS_EVERY = 1800.0
"""Seconds; the configuration's default."""


@dataclass
class Provider:
    """What the provider says. `late` is by how many seconds its list is behind, `refuses` how likely it is to refuse a
    question, `slow` how long it may take for an answer."""

    stage: Stage
    desired: int = 0
    gone: set[str] = field(default_factory=set)
    down: bool = False
    cut: set[str] = field(default_factory=set)
    late: float = 0.0
    identity: str = "stage"
    partial: str = ""
    medium: Medium = Medium.PERSISTENT
    refuses: float = 0.0
    slow: float = 0.0
    empty: bool = False
    knows_volumes: bool = True
    claims: bool = False
    """It lists every volume that exists, as Kubernetes does its claims."""
    attaches: bool = False
    """It tells which volumes each instance has, as AWS does."""
    written: dict[str, str] = field(default_factory=dict)
    """The names in the list that a person has written for a machine, where that is how the group is known."""
    told_gone: dict[str, float] = field(default_factory=dict)
    """Whom it calls gone, and since when: a late list tells it late."""
    _said: list[tuple[float, Group]] = field(default_factory=list)

    def group(self, now: float) -> Group:
        """The list, as it was a while ago."""
        listed = [
            m.instance
            for _, m in sorted(self.stage.machines.items())
            if m.listed and m.provider is self and not self.empty
        ]
        volumes = sorted(self.name_of(volume) for volume in self.stage.volumes()) if self.claims else ()
        fresh = Group(tuple(listed), self.desired, tuple(sorted(self.gone)), volumes=tuple(volumes))
        if not self._said or self._said[-1][1] != fresh:
            self._said.append((now, fresh))
        old = [group for at, group in self._said if at <= now - self.late]
        said = old[-1] if old else self._said[0][1]
        self.told_gone = {name: self.told_gone.get(name, now) for name in said.gone}
        return said

    def name_of(self, volume: Volume) -> str:
        """What it calls this volume, "" if it knows none."""
        return f"claim={volume.id}" if self.claims else volume.id if self.knows_volumes else ""

    def heal(self) -> None:
        """All is well."""
        self.down, self.late, self.refuses, self.slow, self.empty = False, 0.0, 0.0, 0.0, False
        self.cut.clear()


def seeded(seed: int, what: str) -> random.Random:
    """Dice for one part of the world."""
    return random.Random(f"{what} of {seed}")  # noqa: S311 - reproducible, not secret


class Stage:
    """All of it. `plan` says what is played, for whoever reads a failure."""

    def __init__(  # noqa: PLR0913 - what is played has that many parts
        self,
        seed: int,
        names: Iterable[str],
        *,
        policy: Policy | None = None,
        plan: str = "",
        snapshots_every: float = SNAPSHOTS_EVERY,
        dice: Callable[[int, str], random.Random] = seeded,
        in_order: bool = False,
    ) -> None:
        self.seed, self.plan = seed, plan or f"seed {seed}"
        self.policy = policy or Policy()
        self.snapshots_every = snapshots_every
        self.rng = dice(seed, "world")
        self.loop = StageLoop(dice(seed, "order"), self._after, in_order=in_order)
        self.context = copy_context()
        self.trace = Trace(self.loop.time)
        self.judge = Judge(self)
        self.network = Network()
        self.store = Objects(dice(seed, "store"), self.judge.written, self.context, self.judge.deletes)
        self.provider = Provider(self)
        self.etcd = Version(3, 6, 14)
        """The version that machines find when their agents begin."""
        self.defers = False
        """As `Cluster.defers`, of those that begin from now on."""
        self.maintenance = MAINTENANCE
        """What these read in their configuration then."""
        self.machines: dict[str, Machine] = {}
        self.away: dict[str, Volume] = {}
        """Volumes of machines that are not there, and may come back."""
        self.clusters: dict[Id, Cluster] = {}
        self.entries: dict[bytes, Entry] = {}
        """Every database that there was, and the log that is applied in it."""
        self.buried: list[Agent] = []
        self.over = False
        self.fault: BaseException | None = None
        self.struck = 0.0
        """When the last fault struck."""
        self.healed = 0.0
        self._writes = self._drawn = self._pids = 0
        self._events = 0
        self._home: tempfile.TemporaryDirectory[str] | None = None
        for name in names:
            self.add(name)
        self.provider.desired = len(self.machines)

    # ------------------------------------------------------------ playing

    @contextmanager
    def playing(self) -> Iterator[Stage]:
        """Raise the curtain, and clear the stage in the end, whatever happened."""
        try:
            yield self
        finally:
            self._close()

    def play(self, story: Coroutine[object, object, None]) -> None:
        """Play this story to its end. Raises `Violation`, `Deadlock`."""
        asyncio.set_event_loop(None)
        self.loop.set_exception_handler(self._troubled)
        self.loop.run_until_complete(self.loop.create_task(story, name="the story", context=self.context))

    def start(self) -> None:
        """Switch every machine on."""
        for machine in self.machines.values():
            machine.start_agent()

    async def for_seconds(self, seconds: float) -> None:
        """Let the time pass."""
        await asyncio.sleep(seconds)

    async def until(self, claim: Callable[[Stage], bool], within: float, what: str, *, every: float = MOMENT) -> None:
        """Let the time pass until the claim holds, which is looked at `every` so many seconds; violates I10 when it
        does not hold `within` so many."""
        end = self.loop.time() + within
        while not claim(self):
            if self.loop.time() > end:
                self.judge.violated(f"I10: after {within:.0f} s not yet {what}\n{self.scene()}")
            await asyncio.sleep(every)

    def scene(self) -> str:
        """What every agent says, and who is in which cluster."""
        agents = [
            f"{m.name}: {d.situation.value}: {d.because}"
            if m.agent is not None and (d := m.agent.decision) is not None
            else f"{m.name}: no agent"
            for m in self.machines.values()
        ]
        clusters = [
            f"{c.id} (g{c.generation}): "
            + ", ".join(
                f"{i} {one.name}{' learner' * one.is_learner}{' up' * (i in c.running)}" for i, one in c.members.items()
            )
            for c in self.clusters.values()
        ]
        return "\n".join((*agents, *clusters))

    def _after(self, life: Life | None) -> None:
        """A callback of an agent that leaves nothing in the trace has touched no disk and no etcd: it is no event."""
        if life is None or len(self.trace.events) != self._events or self.fault is not None:
            self._events = len(self.trace.events)
            self.judge.check(life)

    def _troubled(self, loop: asyncio.AbstractEventLoop, context: Mapping[str, object]) -> None:
        """A callback or a forgotten task ended with a fault. Of the dead nobody speaks."""
        del loop
        fault = context.get("exception")
        if isinstance(fault, Exception) and not self.over:
            self.fault = self.fault or fault

    def _close(self) -> None:
        """Let all that is begun come to its end, without any effect."""
        self.over = True
        self.loop.after = lambda _: None
        for agent in (*self.buried, *(m.agent for m in self.machines.values() if m.agent is not None)):
            agent.life.release(self.loop)
        tasks = asyncio.all_tasks(self.loop)
        for task in tasks:
            task.cancel()
        if tasks:
            self.loop.run_until_complete(asyncio.wait(tasks))
        for task in tasks:
            if not task.cancelled():
                task.exception()
        self.loop.run_until_complete(self.loop.shutdown_asyncgens())
        self.loop.close()
        if self._home is not None:
            self._home.cleanup()

    # ------------------------------------------------------------ machines

    def add(self, name: str, volume: Volume | None = None) -> Machine:
        """A machine more, with an empty volume or this one."""
        machine = Machine(self, name, volume or self.away.pop(f"v-{name}", Volume(f"v-{name}")))
        self.machines[name] = machine
        return machine

    def take_away(self, name: str, *, gone: bool, kept: bool = False) -> None:
        """A machine is no more; `gone`: and the provider says so; `kept`: its volume is put on the shelf."""
        machine = self.machines[name]
        machine.disturb("the machine is taken away" + (", and gone for good" if gone else ""))
        machine.lose_power()
        machine.supervised = False
        del self.machines[name]
        self.struck = self.loop.time()  # nobody can know it at once
        if gone:
            self.provider.gone.add(name)
        if kept:
            self.away |= machine.volumes

    def at(self, address: str) -> Machine | None:
        """The machine with this address: its name, as a rule."""
        machine = self.machines.get(address)
        if machine is not None and machine.address == address:
            return machine
        return next((m for m in self.machines.values() if m.address == address), None)

    def volumes(self) -> Iterator[Volume]:
        """Every volume that is not destroyed."""
        for machine in self.machines.values():
            yield from machine.volumes.values()
        yield from self.away.values()

    def put_disks_right(self) -> None:
        """People mount every volume where the newest record, or else its name, says. Who is left without one gets
        a new one."""
        machines = list(self.machines.values())
        there = {volume.id: volume for machine in machines for volume in machine.volumes.values()}
        recorded = {m.name: self.judge.volume_of(m.name).rpartition(",")[2].removeprefix("claim=") for m in machines}
        free = {name: volume for name, volume in there.items() if name not in recorded.values()}
        for machine in machines:
            own = there.get(recorded[machine.name]) or free.get(machine.own_volume)
            if own is not None and machine.volume is not own:
                for each in machines:
                    each.volumes.pop(own.id, None)
                machine.mount(own)
        for machine in machines:
            if machine.volume.id not in machine.volumes:
                machine.mount(Volume(f"new-{machine.name}"))

    def later(self, seconds: float, what: Callable[[], None]) -> None:
        """Do it then, whoever lives then."""
        self.loop.call_later(seconds, what, context=self.context)

    def draw(self) -> str:
        """A word that nobody else has drawn."""
        self._drawn += 1
        return f"{self._drawn:016x}"

    def home(self) -> Path:
        """A true directory, for what is made ready."""
        if self._home is None:
            self._home = tempfile.TemporaryDirectory(prefix="eco-stage-")
        return Path(self._home.name)

    # ------------------------------------------------------------ snapshots

    def new_database(self, entry: Entry) -> bytes:
        """A true one, like no other, that has applied this log."""
        content = database(entry.index, entry.revision, entry.term, str(len(self.entries)).encode(), entry.removed)
        self.entries[content] = entry
        return content

    @property
    def snapshots(self) -> dict[str, Snapshot]:
        """Those whose data and manifest lie in the store, by their keys."""
        return {
            key: stored.snapshot
            for key, stored in self.judge.stored.items()
            if all(part in self.store.objects for part in _parts(key))
        }

    def sound_snapshots(self) -> list[str]:
        """The keys of those that nobody has a reason to pass over."""
        lately = {key for key, at in self.store.misread.items() if self.loop.time() - at <= STEADY}
        return [key for key in self.snapshots if (self.store.spoilt | lately).isdisjoint(_parts(key))]

    def rot(self, key: str) -> None:
        """A bit flips in this snapshot, which can be unpacked and opened all the same."""
        objects, where = self.store.objects, f"{CLUSTER}/{key}"
        objects[where] = zstandard.compress(flipped(unpacked(objects[where])))
        self.store.spoilt.add(where)

    # ------------------------------------------------------------ etcd

    def start_etcd(self, machine: Machine, flags: Mapping[str, str]) -> Process:
        """Exec it with these flags: a data set decides who one is, flags only where there is none."""
        self._pids += 1
        trouble = ""
        files = machine.volume.files
        if files is None:
            files, trouble = self._first(machine, flags)
        if "feature-gates" in flags:
            trouble = f'invalid value "{flags["feature-gates"]}" for flag -feature-gates: unrecognized feature gate'
        if flags["listen-client-urls"] != machine.client_url:
            trouble = f"listen tcp {flags['listen-client-urls']}: {NOT_MINE}"
        if not trouble:
            machine.volume.files, machine.volume.blank = files, False
        process = Process(machine.name, machine.client_url, machine.peer_url, files, self._pids, machine.now())
        machine.process = process
        self.later(self.rng.uniform(*BOOT), lambda: self._boot(machine, process, trouble))
        return process

    def _first(self, machine: Machine, flags: Mapping[str, str]) -> tuple[Files, str]:
        """The data set with which a member begins, or why it does not. By etcd's defaults it is a cluster of one."""
        alone = {"initial-cluster": f"{machine.name}={machine.peer_url}", "initial-cluster-token": "etcd-cluster"}
        flags = {**alone, "initial-cluster-state": "new", **flags}
        pairs = [pair.rsplit("=", 1) for pair in flags["initial-cluster"].split(",")]
        urls = [url for _, url in pairs]
        if flags["initial-cluster-state"] == "existing":
            return self._joining(machine, urls)
        token = flags["initial-cluster-token"]
        members = {
            ids.founder_id((url,), token): Member(ids.founder_id((url,), token), name, (url,)) for name, url in pairs
        }
        cluster = self.cluster(ids.cluster_id(members), members)
        me = ids.founder_id((machine.peer_url,), token)
        if me not in members:
            return Files(me, cluster.id), "--initial-cluster is missing from --initial-advertise-peer-urls"
        if me in cluster.started and cluster.leads() is not None:
            return Files(me, cluster.id), "the member has already been bootstrapped"
        return Files(me, cluster.id, cluster.committed.root), ""

    def _joining(self, machine: Machine, urls: list[str]) -> tuple[Files, str]:
        for other in self.machines.values():
            process = other.process
            if other is machine or process is None or not process.served or other.peer_url not in urls:
                continue
            if not other.lives or not self.network.both(machine.name, other.name):
                continue
            cluster = self.clusters[process.files.cluster]
            known = {url: i for i, member in cluster.members.items() for url in member.peer_urls}
            if set(known) != set(urls) or machine.peer_url not in known:
                return Files("", ""), "error validating peerURLs: member count is unequal"
            return Files(known[machine.peer_url], cluster.id), ""
        return Files("", ""), CUT_OFF

    def cluster(self, cluster_id: Id, members: dict[Id, Member]) -> Cluster:
        """The cluster of this id, which begins now if there is none."""
        if cluster_id not in self.clusters:
            cluster = Cluster(
                cluster_id,
                members,
                rng=self.rng,
                hear=self.network.both,
                awake=self._awake,
                acked=self.judge.acked,
                draw=self._write,
                broken=self.judge.violated,
                panics=lambda process: self.end_process(process, Exit.DAMAGED, "conflict with committed entry"),
                now=self.loop.time,
                defers=self.defers,
            )
            cluster.generation = next((n for n, c in self.judge.charters.items() if c.cluster_id == cluster_id), 0)
            self.clusters[cluster_id] = cluster
        return self.clusters[cluster_id]

    def restored(self, cluster_id: Id, member: Id, peer_url: str, root: Entry) -> None:
        """A cluster of one member was made ready: once more, perhaps, and with another log then."""
        cluster = self.cluster(cluster_id, {member: Member(member, "", (peer_url,))})
        if not cluster.started:
            cluster.committed = root

    def _awake(self, name: str) -> bool:
        machine = self.machines.get(name)
        return machine is not None and machine.lives

    def _write(self) -> int:
        self._writes += 1
        return self._writes

    def _boot(self, machine: Machine, process: Process, trouble: str) -> None:
        if machine.process is not process:
            return
        files = process.files
        if trouble or files.unstartable or files.garbled:
            refused = Exit.PORT_BUSY if trouble.endswith(NOT_MINE) else Exit.CRASHED
            refused = Exit.CUT_OFF if trouble == CUT_OFF else refused
            self.end_process(process, refused if trouble else Exit.DAMAGED, trouble or "walpb: crc mismatch")
            return
        cluster = self.clusters[files.cluster]
        cluster.running[files.member] = process
        cluster.started.add(files.member)
        process.up = True
        if not cluster.leader:
            cluster.election_at = max(cluster.election_at, self.loop.time() + self.rng.uniform(*FIRST_ELECTION))
        self.poke(cluster)
        if not cluster.turning:
            cluster.turning = True
            self._turn(cluster)

    def end_process(self, process: Process, exit_: Exit, words: str) -> None:
        """It ends."""
        machine = self.machines.get(process.machine)
        cluster = self.clusters.get(process.files.cluster)
        process.up = False
        if cluster is not None and cluster.running.get(process.files.member) is process:
            del cluster.running[process.files.member]
            self.poke(cluster)
        if machine is None or machine.process is not process:
            return
        machine.process = None
        machine.told("etcd", f"etcd ends: {words or exit_.value}")
        if machine.agent is not None:
            self.loop.call_soon(machine.agent.child.ended, exit_, words, context=machine.agent.life.context)

    def lose_unsynced(self, files: Files) -> None:
        """What no majority has may not be on the disk yet."""
        cluster = self.clusters.get(files.cluster)
        if cluster is None or files.log is None or files.log.before is None or self.rng.random() < MOMENT:
            return
        if not cluster.committed.holds(files.log) and files.log is not cluster.committed:
            files.log = files.log.before

    def poke(self, cluster: Cluster) -> None:
        """Something has changed: it has a turn soon."""
        self.later(0.01, lambda: self._move(cluster))

    def _turn(self, cluster: Cluster) -> None:
        """The turns of a cluster, as long as anything of it runs."""
        if self.over or not cluster.running:
            cluster.turning = False
            return
        self._move(cluster)
        self.later(self.rng.uniform(*TURN) if cluster.leader else MOMENT, lambda: self._turn(cluster))

    def _move(self, cluster: Cluster) -> None:
        if self.over:
            return
        leader = cluster.leader
        cluster.turn(self.loop.time())
        for member, process in list(cluster.running.items()):
            if cluster.rejects(process):
                log = process.files.log
                if log is not None and member in log.removed and self.rng.random() < APPLIES:
                    cluster.apply_members(process.files)
                self.end_process(process, Exit.REMOVED, "the member has been permanently removed from the cluster")
        if cluster.leader != leader:
            led = cluster.members.get(cluster.leader)
            self.trace.add("-", "etcd", f"{cluster.id} is led by {led.name or led.id if led else 'nobody'}")


def _parts(key: str) -> tuple[str, str]:
    return f"{CLUSTER}/{key}", f"{CLUSTER}/{manifest_key(key)}"


def healthy(names: Iterable[str]) -> Callable[[Stage], bool]:
    """Exactly these machines are voters, all of them up, no learner, and the registry knows it."""
    expected = sorted(names)

    def claim(stage: Stage) -> bool:
        serving = [c for c in stage.clusters.values() if c.leads() is not None]
        if len(serving) != 1 or serving[0].generation not in stage.judge.charters:
            return False
        cluster = serving[0]
        lead = cluster.leads()
        voters = set(cluster.voters())
        rosters = stage.judge.rosters.get(cluster.generation, [])
        recorded = rosters[-1].voters if rosters else stage.judge.charters[cluster.generation].founders
        return (
            lead is not None
            and not cluster.full
            and len(voters) == len(cluster.members)
            and sorted(p.machine for i, p in cluster.running.items() if i in voters) == expected
            and len(cluster.supporters(lead)) == len(voters) == len(expected)
            and {v.member_id for v in recorded} == voters
        )

    return claim


def serving(names: Iterable[str]) -> Callable[[Stage], bool]:
    """As `healthy`, and their agents say so."""
    expected = sorted(names)
    well = healthy(expected)

    def claim(stage: Stage) -> bool:
        agents = [machine.agent for name, machine in stage.machines.items() if name in expected]
        said = [a.decision.situation for a in agents if a is not None and a.decision is not None]
        return well(stage) and said == [Situation.SERVING] * len(expected)

    return claim
