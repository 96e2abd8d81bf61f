"""What stories on the stage have in common: a cluster is born, something happens to it, and nothing may be missing."""

from __future__ import annotations

import json
import os
from typing import TYPE_CHECKING

from eco.core.model import Order
from eco.core.policy import Policy
from eco.sim.disk import Volume
from eco.sim.stage import Stage, healthy
from eco.sim.trace import Violation

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Coroutine, Iterable

    from eco.sim.etcd import Cluster, Entry
    from eco.sim.machine import Machine

    Story = Callable[[Stage], Coroutine[object, object, None]]

SEED = int(os.environ.get("ECO_STORY_SEED", "1"))
"""Another gives the same stories in another order of events."""
BORN, WELL = 60.0, 600.0
"""Seconds in which a cluster is born, and in which it is well again when all else is."""
LONG = 200.0
"""Seconds for which something that must never happen is given its chance: longer than the longest watch."""
INSTANT = 0.002
"""Seconds between two looks of who waits for the moment between two steps."""


AVAILABLE = Policy(recovery_waits=False)
"""A cluster that goes on without who is silent for long, whatever that one may hold."""


def told(  # noqa: PLR0913 - each has a default
    names: str,
    story: Story,
    *,
    snapshots_every: float = 1800.0,
    loses: bool = False,
    policy: Policy | None = None,
    throw: int = 0,
) -> Stage:
    """The stage after a story that begins with a healthy cluster of these machines. No write may be lost, but where
    the disks that held it are. Each `throw` has other dice."""
    stage = Stage(SEED + throw, names, snapshots_every=snapshots_every, policy=policy)

    async def all_of_it() -> None:
        stage.start()
        await stage.until(healthy(names), BORN, "born")
        await story(stage)
        stage.judge.whole()

    return played(stage, all_of_it, loses=loses)


def played(stage: Stage, story: Callable[[], Coroutine[object, object, None]], *, loses: bool = False) -> Stage:
    with stage.playing():
        stage.play(story())
    if stage.judge.lost and not loses:
        raise Violation(f"{stage.judge.lost} writes are lost")
    return stage


def serving(stage: Stage) -> Cluster:
    """The cluster that accepts writes."""
    (cluster,) = (cluster for cluster in stage.clusters.values() if cluster.leads() is not None)
    return cluster


def leader(stage: Stage) -> Machine:
    process = serving(stage).leads()
    assert process is not None
    return stage.machines[process.machine]


def followers(stage: Stage) -> list[Machine]:
    """The machines of the voters that do not lead, by name."""
    cluster, first = serving(stage), leader(stage)
    voting = sorted(process.machine for i, process in cluster.running.items() if i in cluster.voters())
    return [stage.machines[name] for name in voting if name != first.name]


def holds(machine: Machine, entry: Entry) -> bool:
    """Whether its log reaches so far."""
    files = machine.volume.files
    return files is not None and files.log is not None and files.log.holds(entry)


def founded(number: int) -> Callable[[Stage], bool]:
    return lambda stage: number in stage.judge.charters and bool(stage.judge.charters[number].founders)


def sign_of_life(stage: Stage) -> dict[str, int]:
    """The counter and the raft index, among others, that a leader's agent has written last."""
    (alive,) = (data for key, data in stage.store.objects.items() if key.endswith("alive.json"))
    told: dict[str, int] = json.loads(alive)
    return told


async def next_beat(stage: Stage) -> int:
    """Wait for the next sign of life; its counter."""
    last = sign_of_life(stage)["counter"]
    await stage.until(lambda _: sign_of_life(stage)["counter"] > last, WELL, "a sign of life", every=INSTANT)
    return sign_of_life(stage)["counter"]


def wipe(machine: Machine) -> None:
    """It reboots, and its disk is empty."""
    machine.lose_power()
    machine.volume.wipe()
    machine.power_on()


def wipe_all(stage: Stage) -> None:
    for machine in stage.machines.values():
        wipe(machine)


def stop_all(stage: Stage) -> None:
    """Every agent is told to stop, and nobody starts it again."""
    for machine in stage.machines.values():
        machine.supervised = False
        machine.stop_agent()


def start_all(stage: Stage) -> None:
    for machine in stage.machines.values():
        machine.supervised = True
        machine.start_agent()


def ask_to_leave(machine: Machine) -> None:
    """`eco leave`; nobody starts its agent again."""
    machine.supervised, agent = False, machine.agent
    assert agent is not None
    agent.call(agent.loop.ask_to_leave)


def mount_late(machine: Machine) -> Volume:
    """It reboots, and finds an empty directory of its root disk where its volume, which is returned, will be."""
    right = machine.volume
    machine.mount(Volume(f"root-{machine.name}"))
    return right


def destroy(stage: Stage, names: Iterable[str]) -> None:
    """These machines are terminated with their disks, and the provider says so."""
    for name in sorted(names):
        stage.take_away(name, gone=True)


async def leave_only(stage: Stage, names: str, *, but: str = "") -> None:
    """All others `but` some are destroyed, at a moment when each of these holds all that was acknowledged."""
    cluster, left = serving(stage), [stage.machines[name] for name in names]
    await stage.until(
        lambda _: all(holds(machine, cluster.committed) for machine in left), WELL, "in step", every=INSTANT
    )
    destroy(stage, set(stage.machines) - {*names, *but})


async def stop_before_the_store_is_back(stage: Stage, machines: Collection[Machine], after: float = 10.0) -> None:
    """They stop in order; the store, which is down, is back so many seconds after their etcds have ended."""
    for machine in machines:
        machine.stop_agent()
    await stage.until(lambda _: all(m.process is None for m in machines), WELL, "stopped", every=INSTANT)
    await stage.for_seconds(after)
    stage.store.recover()
    await stage.for_seconds(60)


def isolate(stage: Stage, name: str) -> None:
    """Nothing passes between this machine and the others."""
    stage.network.parts = {name: 1}


def generations(stage: Stage) -> list[int]:
    return [number for number, charter in stage.judge.charters.items() if charter.founders]


async def order(stage: Stage, number: int, *lost: str, snapshot: str = "", accept_data_loss: bool = False) -> None:
    """`eco recover`, which says that these voters of the first generation will not come back."""
    incarnations = {v.name: v.incarnation for v in stage.judge.charters[1].founders}
    named = tuple((name, incarnations[name]) for name in lost)
    said = Order(number, 0, stage.draw(), "a person", "", named, snapshot=snapshot, accept_data_loss=accept_data_loss)
    agents = [m.agent for m in stage.machines.values() if m.agent is not None and m.name not in stage.store.cut]
    await agents[0].world.registry.order(said)


def frozen(machine: Machine, number: int = 0) -> Callable[[Stage], bool]:
    """Whether it is frozen, for this number if one is given."""

    def is_frozen(_: Stage) -> bool:
        pledge = machine.volume.stamp.pledge if machine.volume.stamp is not None else None
        return pledge is not None and number in {0, pledge.number}

    return is_frozen


async def lasting_learner(stage: Stage, name: str = "d", *, on_record: bool = True) -> Machine:
    """A fourth machine that has joined and stays a learner: the store is down from then on. Unless it is to be
    `on_record`, the store has refused what it wrote of its join."""
    stage.provider.desired = 4
    if not on_record:
        stage.store.readers.add(name)
    learner = stage.add(name)
    learner.start_agent()
    await stage.until(lambda _: learner.process is not None, WELL, "joined", every=INSTANT)
    stage.store.readers.discard(name)
    stage.store.down = "503"
    return learner
