"""Whatever happens: random faults one upon the other, then peace, round after round; the judges have the last word.

A seed decides what happens to whom and when, to processes, disks, the network, the store and the provider (how the
machine takes it differs from run to run); SEEDS=10-20 in the environment chooses others. After each round all that was
lost on the way has to be what the charters say, and the cluster has to be whole again.
"""

from __future__ import annotations

import os
import random
from functools import partial
from typing import TYPE_CHECKING

import pytest

from tests.e2e import sick_disk
from tests.e2e.chronicle import generations
from tests.e2e.harness import merged
from tests.e2e.netns import Weather
from tests.e2e.partitions import Parted, apart, towards
from tests.e2e.patience import eventually, throughout
from tests.e2e.processes import etcd_binary
from tests.e2e.recovery import QUICK, damage, others, power_off, revive
from tests.e2e.test_sick_disks import falls_ill

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from tests.e2e.chronicle import Chronicle
    from tests.e2e.harness import Fleet, Node
    from tests.e2e.netns import Network

pytestmark = [
    pytest.mark.long,
    pytest.mark.skipif(not sick_disk.is_supported(), reason="needs seccomp's user notifications"),
]

ROUNDS = 6
FAULTS = 4
"""Faults in a round, at most."""
PEACE = 260.0
"""Seconds within which the cluster is whole again: a claim may have to watch the registry for 150 of them."""


class Chaos:
    """The faults of one fleet, and how each is healed."""

    def __init__(self, fleet: Parted, ward: Path, seed: str) -> None:
        self.fleet = fleet
        self.ward = ward
        self.random = random.Random(seed)  # noqa: S311 - it has to be the same again
        self.stopped: list[tuple[Node, int]] = []
        self.away = False

    def node(self) -> Node:
        return self.random.choice(list(self.fleet.nodes.values()))

    def round(self) -> None:
        """Some faults, some time, and peace."""
        faults = [
            *(self.kill_etcd, self.kill_agent, self.cut_power, self.cut_power_of_all, self.wipe, self.wipe),
            *(self.wipe_member, self.spoil, self.stop, self.lose_store, self.lose_provider, self.move),
            *(self.cut_off, self.deafen, self.roughen, self.sicken),
        ]
        for fault in self.random.choices(faults, k=self.random.randint(1, FAULTS)):
            fault()
            throughout(lambda: True, self.random.choice((0.0, 0.3, 2.0, 7.0)), "it takes its course")
            if self.random.random() < 0.5:
                revive(self.fleet.nodes.values())
        self.heal()

    def heal(self) -> None:
        self.fleet.heal()
        self.fleet.smooth()
        for name in self.fleet.nodes:
            (self.ward / name).unlink(missing_ok=True)
        for node, pid in self.stopped:
            node.resume_etcd(pid)
            if node.pid is not None:
                node.resume_agent()
        self.stopped.clear()
        if self.away:
            self.fleet.find_store()
            self.away = False
        self.fleet.group.publish()
        revive(self.fleet.nodes.values())

    # ------------------------------------------------------------ what may happen

    def kill_etcd(self) -> None:
        self.node().kill_etcd()

    def kill_agent(self) -> None:
        self.node().kill_agent()

    def cut_power(self) -> None:
        power_off([self.node()])

    def cut_power_of_all(self) -> None:
        power_off(self.fleet.nodes.values())

    def wipe(self) -> None:
        node = self.node()
        power_off([node])
        node.wipe()

    def wipe_member(self) -> None:
        node = self.node()
        power_off([node])
        if (node.data / "member").exists():
            node.wipe_member()

    def spoil(self) -> None:
        node = self.node()
        power_off([node])
        damage(node)

    def stop(self) -> None:
        node = self.node()
        if node.pid is not None and (pid := node.etcd_pid()) is not None:
            node.pause_agent()
            self.stopped.append((node, pid))
            node.pause_etcd()

    def lose_store(self) -> None:
        if not self.away:
            self.fleet.lose_store()
            self.away = True

    def lose_provider(self) -> None:
        for name in self.fleet.nodes:
            self.fleet.group.tell(name, {}, self.fleet.group.desired)

    def move(self) -> None:
        node = self.node()
        power_off([node])
        self.fleet.readdress(node.name)
        self.fleet.configure(node)

    def cut_off(self) -> None:
        node = self.node()
        self.fleet.cut(apart([node], others(self.fleet, node)), f"{node.name} is alone")

    def deafen(self) -> None:
        node = self.node()
        self.fleet.cut(towards(others(self.fleet, node), [node]), f"{node.name} hears nobody")

    def roughen(self) -> None:
        self.fleet.roughen(Weather(delay=0.05, jitter=0.02, loss=0.1), self.random.randrange(1000))

    def sicken(self) -> None:
        falls_ill(self.ward, self.node(), self.random.choice(("errno 28", "delay 0.3", "once 5")))


SEEDS = range(*map(int, os.environ.get("SEEDS", "0-4").split("-")))


@pytest.mark.timeout(ROUNDS * (PEACE + 60))
@pytest.mark.parametrize(
    ("seed", "rounds"), [(5, 2), *(pytest.param(seed, ROUNDS, marks=pytest.mark.slow) for seed in SEEDS)]
)
def test_after_any_faults_nothing_is_lost_but_what_is_told(  # noqa: PLR0913 - fixtures
    network: Network,
    new_fleet: Callable[..., Parted],
    chronicle: Callable[..., Chronicle],
    tmp_path: Path,
    *,
    seed: int,
    rounds: int,
) -> None:
    etcd = {"etcd": {"binary": str(sick_disk.install(tmp_path / "bin", etcd_binary(), tmp_path))}}
    names = "abc" if seed % 4 else "abcde"
    fleet = new_fleet(names, extra=merged(QUICK, etcd), kind=partial(Parted, network=network))
    fleet.expect_panics("panic|fatal|goroutine")
    fleet.born()
    for number in range(rounds):
        chaos = Chaos(fleet, tmp_path, f"{seed}/{number}")
        eventually(lambda: snapshot(fleet), 60, "a snapshot is taken", explain=fleet.picture)
        fleet.ledger.flowing()
        clients = chronicle(fleet.addresses)
        fleet.timeline.note(f"round {seed}/{number}")

        chaos.round()

        fleet.healthy(PEACE)
        fleet.ledger.flowing()
        clients.know(*fleet.addresses)
        clients.flowing()
        fleet.judge()
        clients.judge(generations(fleet.founded()))


def snapshot(fleet: Fleet) -> bool:
    """Whether somebody has taken one that was asked for."""
    return bool(fleet.leader().ask("snapshot"))
