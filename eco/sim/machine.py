"""A machine of the stage: a volume, an etcd, an agent and its supervisor, clocks, and a power cord."""

from __future__ import annotations

import shutil
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from functools import lru_cache, partial
from typing import TYPE_CHECKING

from eco.agent.running import TRY_AGAIN
from eco.core.model import DATABASE, Exit, Instance, Presence
from eco.errors import Refused, Unavailable
from eco.sim.agent import Agent
from eco.sim.clock import LIFE

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from pathlib import Path

    from eco.etcd.install import Version
    from eco.sim.disk import Volume
    from eco.sim.etcd import Files, Process
    from eco.sim.stage import Stage

EPOCH = datetime(2030, 1, 1, tzinfo=UTC)
RESTARTED = (0.1, 1.5)
"""Seconds that a supervisor takes to start an agent again, from and to."""
PURGE = 30.0
"""Seconds between two of etcd's looks for old files (`purgeFileInterval` in etcdserver/server.go)."""


class PowerCut(BaseException):
    """The machine is without power from this very moment: nothing handles that."""


@lru_cache(maxsize=16)
def _wall(seconds: float) -> str:
    return (EPOCH + timedelta(seconds=seconds)).isoformat(timespec="milliseconds")


@dataclass(eq=False)
class Machine:
    """One machine. `ambush` is told the label of whatever is about to be done to the disk or to etcd, and may do
    anything to the machine first; `skew` is by how many seconds its wall clock is wrong."""

    stage: Stage
    name: str
    volume: Volume
    volumes: dict[str, Volume] = field(default_factory=dict)
    presence: Presence = Presence.PRESENT
    listed: bool = True
    agent: Agent | None = None
    process: Process | None = None
    asked_to_stop: Agent | None = None
    hurried: Agent | None = None
    """The agent that was asked twice."""
    released: bool = False
    """Its agent has told the provider that the instance may end."""
    supervised: bool = True
    powered: bool = True
    stalled: bool = False
    keyless: bool = False
    """Whether it lacks the key that snapshots are encrypted with."""
    garbles: bool = False
    """Whether a bit flips in the snapshots that it is sent."""
    lingers: float = 0.0
    """Seconds that its etcd waits for clients that watch, when it is to stop."""
    ambush: Callable[[str], None] | None = None
    skew: float = 0.0
    flags: Mapping[str, str] = field(default_factory=dict)
    """`extra-flags` of its configuration file."""
    etcd: Version = field(init=False)
    """The version that is installed."""
    address: str = ""
    disturbed: float = 0.0
    """When something was last done to it."""
    last_exit: tuple[Exit, str] | None = None
    made: dict[int, Files] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.volumes[self.volume.id] = self.volume
        self.etcd = self.stage.etcd
        self.address = self.address or self.name
        self.boot = self.stage.rng.uniform(100, 10_000)
        self.provider, self.store = self.stage.provider, self.stage.store
        """Who lists it, and what it takes for the cluster's store."""

    @property
    def instance(self) -> Instance:
        """As the provider lists it."""
        attached = tuple(sorted(self.volumes)) if self.provider.attaches else ()
        return Instance(self.name, self.address, presence=self.presence, attached=attached)

    @property
    def own_volume(self) -> str:
        """The id of the volume that it began with."""
        return f"v-{self.name}"

    @property
    def client_url(self) -> str:
        """Where its etcd is asked."""
        return f"http://{self.address}:2379"

    @property
    def peer_url(self) -> str:
        """Where its etcd hears others."""
        return f"http://{self.address}:2380"

    @property
    def lives(self) -> bool:
        """Whether it does anything at all."""
        return self.powered and not self.stalled

    @property
    def answers(self) -> bool:
        """Whether its agent does."""
        return self.lives and self.agent is not None and not self.agent.life.halted

    @property
    def loose(self) -> Files | None:
        """The data that its etcd has in open files alone."""
        files = self.process.files if self.process is not None and self.process.up else None
        return None if any(files in volume.data_sets() for volume in self.volumes.values()) else files

    # ------------------------------------------------------------ clocks

    def now(self) -> float:
        """CLOCK_BOOTTIME, in seconds: nothing that is done to the wall clock changes it."""
        return self.boot + self.stage.loop.time()

    def wall(self) -> str:
        """The wall clock as text."""
        return _wall(self.stage.loop.time() + self.skew)

    # ------------------------------------------------------------ the disk's host

    def told(self, kind: str, what: str) -> None:
        """Note what happens here."""
        self.stage.trace.add(self.name, kind, what)

    def effect(self, label: str) -> None:
        """As `Host.effect`."""
        self.alive()
        if self.ambush is not None:
            self.ambush(label)
            self.alive()
        self.told("effect", label)
        self.stage.judge.effect(self, label)

    def alive(self) -> None:
        """Nobody does anything after his death. Raises `Unavailable` at the end of the play."""
        life = LIFE.get()
        if self.stage.over:
            raise Unavailable("the play is over")
        if life is not None and life.ended:
            raise PowerCut

    def ready(self, number: int) -> Files | None:
        """As `Host.ready`."""
        return self.made.get(number)

    def side_path(self, number: int) -> Path:
        """As `Host.side_path`."""
        path = self.stage.home() / self.name / str(number)
        shutil.rmtree(path, ignore_errors=True)
        path.mkdir(parents=True)
        return path

    def left_behind(self) -> Path:
        """The directory of an etcd that has ended, with a true database, by whose content the stage knows what was
        applied."""
        files = self.volume.files
        path = self.side_path(-1) / DATABASE  # 0 is the scratch directory, which is cleared
        if files is not None and files.applied is not None:
            path.parent.mkdir()
            path.write_bytes(self.stage.new_database(files.applied))
        return path.parent.parent

    def destroyed(self, what: str, files: Files) -> None:
        """As `Host.destroyed`."""
        self.stage.judge.destroyed(self, what, files)

    # ------------------------------------------------------------ what is done to it

    def disturb(self, what: str) -> None:
        """A fault."""
        self.disturbed = self.stage.loop.time()
        self.told("fault", what)

    def start_agent(self) -> None:
        """What a supervisor does."""
        if self.agent is None and self.powered and self.supervised and not self.stage.over:
            self.disturbed = self.stage.loop.time()
            self.agent = Agent(self.stage, self)
            self.agent.begin()
            if self.stalled:
                self.agent.life.pause()

    def agent_ended(self, code: int) -> None:
        """It ended by itself, with this exit code."""
        stopped, self.agent = self.agent is self.asked_to_stop, None
        self.told("effect", f"the agent ends with {code}")
        if code == TRY_AGAIN or (stopped and self.supervised):  # somebody said to start it while it was stopping
            self.start_agent_later()
        else:
            self.supervised = False

    def stop_agent(self) -> None:
        """SIGTERM; nobody starts it again until somebody says so."""
        self.supervised = False
        if self.agent is not None:
            self.hurried, self.asked_to_stop = self.asked_to_stop, self.agent
            self.agent.call(self.agent.loop.ask_to_stop)

    def kill_agent(self) -> None:
        """SIGKILL; its supervisor starts it again."""
        if self.agent is not None:
            self.agent.kill()
            self.agent = None
        self.start_agent_later()

    def configure(self, flags: Mapping[str, str]) -> None:
        """Write these flags for etcd into its configuration file, and have its agent begin anew on it and on the etcd
        that is installed now."""
        self.flags, self.etcd = flags, self.stage.etcd
        self.kill_agent()

    def defragment(self) -> None:
        """`eco defragment`."""

        def ask(agent: Agent) -> None:
            with suppress(Refused):
                agent.loop.ask_to_defragment()

        if self.agent is not None:
            self.agent.call(partial(ask, self.agent))

    def start_agent_later(self) -> None:
        """After a moment."""
        self.stage.later(self.stage.rng.uniform(*RESTARTED), self.start_agent)

    def kill_etcd(self, exit_: Exit = Exit.CRASHED, words: str = "it was killed") -> None:
        """SIGKILL."""
        if self.process is not None:
            self.stage.end_process(self.process, exit_, words)

    def delete_data(self, *, stamp: bool = False) -> None:
        """`rm -rf` of `member/`, or of the whole data directory with its `stamp`, under an etcd that is up. That goes
        on in its open files until it misses its directories."""
        process, volume = self.process, self.volume
        if process is None or not process.up:
            return
        volume.files, volume.moored = None, False
        if stamp:
            volume.wipe()

        def purge() -> None:
            if self.process is process and self.stalled:
                self.disturbed = self.stage.loop.time()
                self.stage.later(1.0, purge)
            elif self.process is process and not volume.moored:
                self.stage.judge.misses(self)
                self.kill_etcd(words="failed to purge snap db file")

        self.stage.later(PURGE - (self.now() - process.since) % PURGE, purge)

    def lose_power(self) -> None:
        """Agent and etcd end here and now; what was not synced is lost."""
        if self.agent is not None:
            self.agent.kill()
            self.agent = None
        process = self.process
        self.kill_etcd(words="the machine lost its power")
        if process is not None:
            self.stage.lose_unsynced(process.files)
        self.powered = False

    def power_on(self) -> None:
        """It boots."""
        if not self.powered:
            self.powered, self.last_exit = True, None
            self.told("fault", "the power is back")
            self.start_agent()

    def power_on_later(self) -> None:
        """After a while."""
        self.stage.later(self.stage.rng.uniform(2.0, 30.0), self.power_on)

    def move(self, address: str) -> None:
        """Reboot with another address."""
        self.lose_power()
        self.address = address
        self.power_on()

    def mount(self, volume: Volume) -> None:
        """Reboot with this volume at the place of the data directory."""
        self.lose_power()
        self.volumes[volume.id] = volume
        self.volume = volume
        self.power_on()

    def exchange(self, other: Machine) -> None:
        """Reboot both with each other's volume."""
        mine, others = self.volume, other.volume
        del self.volumes[mine.id], other.volumes[others.id]
        self.mount(others)
        other.mount(mine)

    def remount(self, volume: Volume) -> None:
        """Mount it, unless it is, or another is at its place since."""
        if self.name in self.stage.machines and self.volume is not volume and volume in self.volumes.values():
            self.mount(volume)

    def supervise(self) -> None:
        """Its supervisor takes care of it again."""
        if self.name in self.stage.machines:
            self.supervised = True
            self.start_agent()

    def set_paused(self, *, paused: bool) -> None:
        """`eco pause` and `eco resume`."""
        self.volume.paused = paused
        if self.agent is not None:
            self.agent.call(partial(self.agent.loop.set_paused, paused=paused))

    def list_again(self) -> None:
        """The provider lists it."""
        self.listed = True

    def heal(self) -> None:
        """All is well with it, but for what lies on its disk."""
        self.ambush, self.skew, self.listed = None, 0.0, True
        self.stalled = False
        for volume in self.volumes.values():
            volume.mend()
            volume.paused = False
        self.powered = True
        if self.agent is not None:
            self.agent.life.resume(self.stage.loop)
            stopping = self.agent.loop.intent.stopping_since is not None
            self.kill_agent() if stopping else self.set_paused(paused=False)
        self.supervise()

    def stall(self) -> None:
        """The whole machine stands still."""
        self.stalled = True
        if self.agent is not None:
            self.agent.life.pause()

    def go_on(self) -> None:
        """It goes on."""
        self.stalled = False
        if self.agent is not None:
            self.agent.life.resume(self.stage.loop)
