"""Scenarios of tests/scenarios on real machines: the same sentences, done to real agents and real etcd.

Times are deadlines here. What is to last for a while lasts for `LONG_ENOUGH` at most, and whoever waits does so until
clients have written something more.
"""

from __future__ import annotations

import shutil
import subprocess
import sys
import time
from contextlib import nullcontext
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, TypeAlias, assert_never

from eco.config import keyfile
from eco.core.model import Origin
from eco.sim.script import (
    WITHIN,
    Begin,
    Do,
    Expect,
    Explains,
    Generation,
    Healthy,
    Lost,
    Resize,
    Script,
    Shows,
    Strike,
    Vouch,
    Wait,
)
from eco.sim.script_deeds import RIGHT, WRONG
from eco.sim.script_stage import CONTENT, Outcome
from eco.sim.script_words import OPPOSITES, Verb
from tests.e2e.harness import Fleet, Node, merged
from tests.e2e.ledger import Ledger
from tests.e2e.netns import Network
from tests.e2e.partitions import Parted, apart
from tests.e2e.patience import eventually, throughout
from tests.e2e.recovery import QUICK, destroy, lead, power_off, revive, snapshots, spoil_snapshot, spoil_the_database

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping
    from contextlib import AbstractContextManager
    from pathlib import Path

    from eco.sim.script import Claim, Sentence, Settings

RATE = 20.0
"""Writes a second: enough to miss some, and little work for several fleets on two cores."""
SOME = 5
"""Acknowledged writes for which a scenario waits."""
LONG_ENOUGH = 3.0
"""Seconds for which it is looked whether something stays as it is."""
BETWEEN_LOOKS = 0.25
"""Seconds: several fleets are looked at all the time, and each look costs every agent some work."""
SOON = 40.0
KEY = "snapshot.key"

Act: TypeAlias = "Callable[[Player, list[Node]], object]"


def play(script: Script, directory: Path) -> Outcome:
    """Play it on a fleet of its own, which is gone afterwards; what it came to. Failures tell its story."""
    stage: AbstractContextManager[Network | None] = Network() if is_parted(script) else nullcontext()
    with stage as network:
        extra = merged(QUICK, configured(script.settings))
        fleet = (
            Parted(directory, script.names, network=network, extra=extra)
            if network is not None
            else Fleet(directory, script.names, extra=extra)
        )
        keyfile.make(fleet.directory / KEY, "today")
        entrust(fleet, fleet.nodes.values())
        begun = time.monotonic()
        try:
            try:
                outcome = Player(fleet).play(script)
            finally:
                fleet.bystander.check_lineage()
                fleet.recorder.judge(fleet.lineages())
            fleet.close()
            fleet.check_logs()
        except BaseException as fault:
            fault.add_note(fleet.story())
            raise
        finally:
            fleet.close()
        fleet.forget()
        print(f"{script.title} {time.monotonic() - begun:.1f} s")  # noqa: T201 - pytest -rP shows it
        return outcome


def entrust(fleet: Fleet, nodes: Iterable[Node]) -> None:
    """Give each its copy of the key that snapshots are encrypted with."""
    for node in nodes:
        shutil.copy(fleet.directory / KEY, node.home / KEY)
        node.extra = merged(node.extra, {"snapshot": {"encryption": {"key-file": str(node.home / KEY)}}})
        fleet.configure(node)


def is_parted(script: Script) -> bool:
    """Whether it needs wires that can be cut."""
    return any(isinstance(each.what, Do) and each.what.verb is Verb.CUT_OFF for each in script.sentences)


def configured(settings: Settings) -> Mapping[str, Any]:
    """The settings where the configuration has them."""
    said = dict(settings.said())
    extra: dict[str, Any] = {}
    if election := said.pop("election-timeout", None):
        extra["etcd"] = {"election-timeout": election}
    if interval := said.pop("snapshot-interval", None):
        extra["snapshot"] = {"interval": interval}
    return {**extra, **said}


@dataclass
class Player:
    """A scenario that is being played on this fleet."""

    fleet: Fleet
    stalled: dict[str, int] = field(default_factory=dict)
    """The etcds that stand still, by name."""
    apart: list[list[Node]] = field(default_factory=list)
    _ends: list[tuple[float, Do]] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.fleet.ledger = Ledger(self.fleet.directory / "clients", self.fleet.addresses, RATE)
        self.fleet.ledger.start()
        self.fleet.recorder.start()

    def play(self, script: Script) -> Outcome:
        for sentence in script.sentences:
            self.fleet.timeline.note(f"--- {sentence}")
            self._play(sentence)
        return self.outcome()

    def _play(self, sentence: Sentence) -> None:
        match sentence.what:
            case Begin():
                self.fleet.start()
                self.expect(Expect(Healthy(tuple(self.fleet.nodes))))
                eventually(lambda: self.fleet.ledger.refresh().puts, SOON, "clients have begun to write")
            case Do(verb, names, lasts) as done:
                self.do(done)
                if lasts is not None:
                    self._ends.append((time.monotonic() + min(lasts, LONG_ENOUGH), Do(OPPOSITES[verb], names)))
            case Resize(desired):
                self.fleet.group.desired = desired
                self.fleet.group.publish()
            case Vouch() as word:
                self.vouch(word)
            case Wait(seconds):
                self.wait(seconds)
            case Expect() as expected:
                self.expect(expected)
            case Strike():
                raise NotImplementedError("dice strike on the stage alone")
            case _:
                assert_never(sentence.what)

    def do(self, done: Do) -> None:
        if done.verb is Verb.ADD:
            self.add(done.names)
        else:
            ACTS[done.verb](self, [self.fleet[name] for name in done.names])

    def add(self, names: Iterable[str]) -> None:
        added = [self.fleet.add(name) for name in names]
        entrust(self.fleet, added)
        self.fleet.group.publish()
        revive(added)

    def vouch(self, word: Vouch) -> None:
        """As a person does, on the first machine that is up."""
        node = next(node for node in self.fleet.nodes.values() if node.pid is not None)
        flags = [flag for name in word.lost for flag in ("--lost", name)]
        flags += ["--accept-data-loss"] * word.accept_data_loss
        command = [sys.executable, "-P", "-m", "eco.cli", "recover", "--config", str(node.config), *flags]
        command += ["--yes", "--no-follow"]
        given = subprocess.run(command, capture_output=True, text=True, check=False, timeout=60)
        assert given.returncode == 0, given.stdout + given.stderr

    def wait(self, seconds: float) -> None:
        """Until clients have written something more."""
        book = self.fleet.ledger.refresh()
        begun, end = len(book.puts), time.monotonic() + seconds
        eventually(
            lambda: len(self.fleet.ledger.refresh().puts) >= begun + SOME or time.monotonic() > end,
            seconds + 1,
            "clients write",
        )

    # ------------------------------------------------------------ what is expected

    def expect(self, expected: Expect) -> None:
        claim = self._claimed(expected.claim)
        if expected.during is not None:
            throughout(claim, min(expected.during, LONG_ENOUGH), str(expected.claim))
        else:
            within = WITHIN if expected.within is None else expected.within
            eventually(
                lambda: self._ended() and claim(),
                within,
                str(expected.claim),
                explain=self.fleet.picture,
                pause=BETWEEN_LOOKS,
            )

    def _ended(self) -> bool:
        """End what was to last for a while, when that is over; whether all of it has."""
        due = [end for at, end in self._ends if at <= time.monotonic()]
        self._ends = [(at, end) for at, end in self._ends if end not in due]
        for end in due:
            self.do(end)
        return not self._ends

    def _claimed(self, claim: Claim) -> Callable[[], bool]:
        fleet = self.fleet
        match claim:
            case Healthy(names):
                return lambda: fleet.is_healthy(names)
            case Shows(names, situation):
                return lambda: all(fleet[name].situation == situation.value for name in names)
            case Explains(name, words):
                return lambda: words in fleet[name].because
            case Generation(number, origin):
                return lambda: any(
                    charter["number"] == number and origin in (None, Origin(charter["origin"]))
                    for charter in fleet.founded()[-1:]
                )
            case Lost(any=some):
                return lambda: self.misses_writes() is some
            case _:
                assert_never(claim)

    def misses_writes(self) -> bool:
        """Whether acknowledged writes are missing, as the charters say; `VerdictError` when they do not say it."""
        founded, ledger = self.fleet.founded(), self.fleet.ledger
        if len(founded) > 1 and Origin(founded[-1]["origin"]) is Origin.NOTHING:  # a person gave up all of it
            return any(put.cluster_id != founded[-1]["cluster_id"] for put in ledger.refresh().puts)
        return bool(ledger.judge(self.fleet.lineages()))

    def outcome(self) -> Outcome:
        """What it has come to, as `eco.sim.script_stage` tells it."""
        fleet = self.fleet
        members = [member.name for member in fleet.members() if not member.is_learner]
        serving = [name for name in members if fleet[name].is_serving()]
        charter = fleet.founded()[-1]
        if members and members == serving:
            fleet.check_agreement()
        shown = {name: node.situation for name, node in sorted(fleet.nodes.items())}
        return Outcome(
            serving=tuple(sorted(serving)),
            members=tuple(sorted(members)),
            generation=charter["number"],
            origin=Origin(charter["origin"]),
            missing=bool(members) and self.misses_writes(),
            loss=charter["loss"] is not None,
            waiting={name: situation for name, situation in shown.items() if situation not in CONTENT},
        )


# ------------------------------------------------------------ what is done


def each(act: Callable[[Node], object]) -> Act:
    """Do it to one after another."""

    def every(_: Player, nodes: list[Node]) -> None:
        for node in nodes:
            act(node)

    return every


def stopped(nodes: list[Node]) -> list[Node]:
    """Wait for those that were asked to stop; who is up."""
    for node in nodes:
        if node.pid is not None and not node.supervised:
            node.ended(SOON)
    return [node for node in nodes if node.pid is not None]


def start(_: Player, nodes: list[Node]) -> None:
    stopped(nodes)
    revive(nodes)


def stall(player: Player, nodes: list[Node]) -> None:
    for node in nodes:
        node.pause_agent()
        player.stalled[node.name] = node.pause_etcd()


def go_on(player: Player, nodes: list[Node]) -> None:
    for node in nodes:
        node.resume_etcd(player.stalled.pop(node.name))
        node.resume_agent()


def off(nodes: list[Node], meanwhile: Callable[[Node], object]) -> None:
    """Do it to each while the power of all is off; who was off stays so."""
    up = stopped(nodes)
    power_off(nodes)
    for node in nodes:
        meanwhile(node)
    revive(up)


def configure(player: Player, nodes: list[Node], flags: Mapping[str, str] = RIGHT) -> None:
    """Other flags for etcd, and an agent that begins anew on them; what etcd has refused is taken out again."""
    for node in nodes:
        wrong = node.extra["etcd"].pop("extra-flags", None) == WRONG
        node.extra = merged(node.extra, {"etcd": {"extra-flags": {} if wrong else flags}})
        player.fleet.configure(node)
        node.kill_agent()


def spoil(player: Player, nodes: list[Node]) -> None:
    player.fleet.expect_panics("panic|fatal|goroutine")
    off(nodes, spoil_the_database)


def unmount(player: Player, nodes: list[Node]) -> None:
    """The volume lies elsewhere, and the directory is an empty one of another."""
    group = player.fleet.group

    def move(node: Node) -> None:
        node.data.rename(node.home / "volume")
        group.volumes[node.name] = "another"
        group.publish()

    off(nodes, move)


def mount(player: Player, nodes: list[Node]) -> None:
    group = player.fleet.group

    def move(node: Node) -> None:
        node.wipe()
        (node.home / "volume").rename(node.data)
        del group.volumes[node.name]
        group.publish()

    off(nodes, move)


def terminate(player: Player, nodes: list[Node]) -> None:
    destroy(nodes)
    for node in nodes:
        del player.fleet.group.entries[node.name]
    player.fleet.group.publish()


def lose_key(node: Node) -> None:
    """Without any it would not start: it has another."""
    (node.home / KEY).unlink()
    keyfile.make(node.home / KEY, "today")


def cut_off(player: Player, nodes: list[Node]) -> None:
    """Each sentence parts some from all others, and those of earlier ones stay apart."""
    fleet = player.fleet
    assert isinstance(fleet, Parted)
    player.apart.append(nodes)
    ways = [apart(some, [node for node in fleet.nodes.values() if node not in some]) for some in player.apart]
    fleet.cut(set().union(*ways), str(player.apart))


def join(player: Player, _: list[Node]) -> None:
    assert isinstance(player.fleet, Parted)
    player.apart.clear()
    player.fleet.heal()


def provider_down(player: Player, _: list[Node]) -> None:
    for name in player.fleet.nodes:
        player.fleet.group.lose(name)


ACTS: Mapping[Verb, Act] = {
    Verb.START: start,
    Verb.STOP: each(Node.terminate),
    Verb.KILL_ETCD: each(Node.kill_etcd),
    Verb.KILL_AGENT: each(Node.kill_agent),
    Verb.CONFIGURE: configure,
    Verb.MISCONFIGURE: lambda player, nodes: configure(player, nodes, WRONG),
    Verb.DEFRAGMENT: each(lambda node: node.ask("defragment")),
    Verb.PAUSE: each(lambda node: node.ask("pause")),
    Verb.RESUME: each(lambda node: node.ask("resume")),
    Verb.LEAD: lambda player, nodes: lead(player.fleet, nodes[0]),
    Verb.POWER_OFF: lambda _, nodes: power_off(nodes),
    Verb.STALL: stall,
    Verb.GO_ON: go_on,
    Verb.WIPE: lambda _, nodes: off(nodes, Node.wipe),
    Verb.SPOIL: spoil,
    Verb.UNMOUNT: unmount,
    Verb.MOUNT: mount,
    Verb.TERMINATE: terminate,
    Verb.LOSE_KEY: each(lose_key),
    Verb.FIND_KEY: lambda player, nodes: entrust(player.fleet, nodes),
    Verb.CUT_OFF: cut_off,
    Verb.JOIN: join,
    Verb.STORE_DOWN: lambda player, _: player.fleet.lose_store(),
    Verb.STORE_UP: lambda player, _: player.fleet.find_store(),
    Verb.PROVIDER_DOWN: provider_down,
    Verb.PROVIDER_UP: lambda player, _: player.fleet.group.publish(),
    Verb.SNAPSHOT: lambda player, _: player.fleet.leader().ask("snapshot"),
    Verb.SPOIL_SNAPSHOT: lambda player, _: spoil_snapshot(snapshots(player.fleet)[-1]),
}
"""How everything is done that can be done to real machines, but for adding one."""
