"""What can be done to the stage: by name, to a machine, for a while.

A fault is a function of the chaos, a machine, dice of its own and how long it lasts. What ends by itself is ended by
the chaos; what does not (a destroyed disk, a machine that is replaced) is for the agents.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, TypeAlias

from eco.core.model import Exit, Medium, Presence
from eco.etcd.install import Version
from eco.sim.disk import SYNC, Volume
from eco.sim.impatience import insist
from eco.sim.strangers import pester

if TYPE_CHECKING:
    import random
    from collections.abc import Callable

    from eco.sim.chaos import Chaos
    from eco.sim.machine import Machine

    Strike: TypeAlias = Callable[[Chaos, Machine, random.Random, float], None]

MOST = 5
"""Machines that a group may grow to."""
EIO = "input/output error"
LABELS = (
    *("stamp", "start", "child", "freeze", "restore", "side", "seal", "swap.begin", "swap.aside", "swap.in"),
    *("swap.stamp", "swap.clear", "discard", "aside", "open", "join", "remember", "enrol", "forfeit", "member"),
)

# ------------------------------------------------------------ processes


def kill_etcd(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Kill the etcd."""
    del chaos, dice, lasts
    machine.kill_etcd()


def kill_agent(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Kill the agent; its supervisor starts it again."""
    del chaos, dice, lasts
    machine.kill_agent()


def no_agent(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Kill the agent, and nobody starts it again for a while."""
    del dice
    machine.supervised = False
    machine.kill_agent()
    chaos.later(lasts, machine.supervise)


def pause_agent(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """SIGSTOP the agent, and let it go on with its old thoughts."""
    del dice
    agent = machine.agent
    if agent is not None:
        agent.life.pause()
        chaos.later(lasts, lambda: agent.life.resume(chaos.stage.loop))


def stall(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let the whole machine stand still."""
    del dice
    machine.stall()
    chaos.later(lasts, machine.go_on)


def stop(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """SIGTERM the agent; it is started again later."""
    del dice
    machine.stop_agent()
    chaos.later(lasts, machine.supervise)


def upgrade(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """End every agent, one after another, and begin another that finds its etcd running; with new flags for that, or a
    new version of it, perhaps."""
    del machine
    pace, new = dice.choice((0.0, 3.0, min(lasts, 60.0))), dice.choice(("nothing", "flags", "etcd"))
    flags = {"max-txn-ops": "256"} if new == "flags" else {}
    if new == "etcd":
        chaos.stage.etcd = Version(3, 7, 1)
    for at, each in enumerate(list(chaos.stage.machines.values())):
        chaos.later(at * pace, partial(each.configure, flags))


def roll(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """SIGTERM every agent in turn, and start it again soon; too fast, perhaps."""
    del machine
    pace = dice.choice((2.0, 10.0, max(lasts, 30.0)))
    for at, each in enumerate(list(chaos.stage.machines.values())):
        chaos.later(at * pace, each.stop_agent)
        chaos.later(at * pace + 1, each.supervise)


def leave(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """`eco leave`; the machine is replaced later."""
    del dice
    if machine.agent is not None and len(chaos.stage.machines) > 1:
        machine.agent.call(machine.agent.loop.ask_to_leave)
        chaos.later(max(lasts, 90.0), lambda: chaos.renew(machine))


def recover(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """`eco recover --lost`, for those of which nobody else can know it."""
    del machine, dice
    chaos.later(lasts, chaos.say_lost)


def defragment(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """`eco defragment`."""
    del chaos, dice, lasts
    machine.defragment()


def hold(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """`eco pause`, and `eco resume`."""
    del dice
    machine.set_paused(paused=True)
    chaos.later(lasts, lambda: machine.set_paused(paused=False))


# ------------------------------------------------------------ machines and disks


def power(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Cut the power, for a while."""
    del dice
    machine.lose_power()
    chaos.later(lasts, machine.power_on)


def power_of_all(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Cut the power of all; they come back one after another."""
    del machine, lasts
    for each in list(chaos.stage.machines.values()):
        each.lose_power()
        chaos.later(dice.uniform(1, 20), each.power_on)


def power_at(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Cut the power at the next effect of some kind."""
    del chaos, lasts
    chosen = dice.choice(LABELS)

    def ambush(label: str) -> None:
        if label.startswith(chosen):
            machine.ambush = None
            machine.told("fault", f"the power is cut before {label}")
            machine.lose_power()
            machine.power_on_later()

    machine.ambush = ambush


def move(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Reboot with another address; perhaps all of them."""
    del lasts
    moved = [machine] if dice.random() < 0.5 else list(chaos.stage.machines.values())  # noqa: PLR2004 - either
    for each in moved:
        each.move(f"{each.name}.{dice.randrange(1 << 16)}")


def wipe(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Reboot with an empty disk."""
    del chaos, dice, lasts
    machine.lose_power()
    machine.volume.wipe()
    machine.power_on()


def unlink(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Kill everything, and delete `member/`; the stamp stays."""
    del chaos, dice, lasts
    stamp = machine.volume.stamp
    if stamp is None or stamp.side is None:
        machine.lose_power()
        machine.volume.files, machine.volume.blank = None, False
        machine.power_on()


def uproot(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Delete the data under the running etcd, with the stamp perhaps; under some others, too, or all."""
    del lasts
    others, stamp = _others(chaos, machine, dice), dice.random() < 0.4  # noqa: PLR2004 - sometimes
    for each in (machine, *others[: dice.randint(0, len(others))]):
        each.disturb(f"its data{' and its stamp' * stamp} is deleted under its etcd")
        each.delete_data(stamp=stamp)


def spoil(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Damage the data, so that etcd does not start on it; what its log holds can still be read, perhaps."""
    del chaos, lasts
    files = machine.volume.files
    if files is None or files.log is None:
        return
    machine.lose_power()
    files.unstartable = True
    files.rotten = dice.random() < 0.3  # noqa: PLR2004 - sometimes
    files.damage = dice.choice(("", "a log file is cut short"))
    files.baseless = files.rotten and dice.random() < 0.7  # noqa: PLR2004 - mostly
    files.begins = max(0, files.log.index - dice.choice((3, 30, 3000)))
    machine.power_on()


def tear(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let asides rot, and the ends of logs be lost to an extraction."""
    del lasts
    for aside in machine.volume.asides.values():
        aside.files.rotten = True
    for each in chaos.stage.machines.values():
        if each.volume.files is not None:
            each.volume.files.torn = dice.random() < 0.5  # noqa: PLR2004 - a half of them


def full(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Fill the disk: etcd ends, nothing can be written; or there is only no room to restore anything."""
    volume = machine.volume
    volume.room = 0
    if dice.random() < 0.7:  # noqa: PLR2004 - mostly
        volume.trouble, volume.unwritable = "the disk is full: free some space; what was there is untouched", True
        machine.kill_etcd(Exit.DISK, "no space is left for the data directory")
    chaos.later(lasts, volume.mend)


def unreadable(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let the disk give nothing for a while: etcd ends."""
    del dice
    volume = machine.volume
    volume.trouble, volume.unwritable = EIO, False
    machine.kill_etcd(words=EIO)
    chaos.later(lasts, volume.mend)
    chaos.later(lasts, partial(machine.disturb, "the disk can be read"))


def unreadable_old(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let the disk give nothing of what is set aside, for a while."""
    del dice
    for aside in machine.volume.asides.values():
        aside.trouble = EIO
        chaos.later(lasts, partial(setattr, aside, "trouble", ""))
    chaos.later(lasts, partial(machine.disturb, "what is set aside can be read"))


def fill(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Write until history fills every database."""
    del machine, dice, lasts
    for cluster in chaos.stage.clusters.values():
        cluster.fill()


def alter(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Change a value in the database, unnoticed by its etcd."""
    del chaos, dice, lasts
    if machine.volume.files is not None:
        machine.volume.files.altered = True


def garble(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Flip a bit in every snapshot on its way from etcd."""
    del dice
    machine.garbles = True
    chaos.later(lasts, partial(setattr, machine, "garbles", False))


def slow_disk(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let etcd tell of syncs that take long."""
    machine.volume.sync = dice.choice((0.2, 1.0, 5.0))
    chaos.later(lasts, partial(setattr, machine.volume, "sync", SYNC))


def starve(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let its etcd hear the leader, and get no entries."""
    del dice
    if (files := machine.volume.files) is not None:
        files.starved = True
        chaos.later(lasts, partial(setattr, files, "starved", False))


def late(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Reboot, and mount the volume only later: an empty directory of the root disk is there until then."""
    del dice
    right = _unmounted(chaos, machine)
    chaos.later(lasts, lambda: machine.remount(right))


def cover(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """As `late`, and without a reboot when the volume is mounted at last: an etcd may run below it by then."""
    del dice
    right = _unmounted(chaos, machine)

    def mount() -> None:
        if right in machine.volumes.values():
            machine.disturb("its volume is mounted")
            machine.volume = right
            if machine.agent is not None:  # no real provider names the directory below, as that of the stage has
                machine.agent.loop.looker.forget("it is being asked again")

    chaos.later(lasts, mount)


def _unmounted(chaos: Chaos, machine: Machine) -> Volume:
    """Reboot without the volume, which is given. An ephemeral one is never late."""
    right = machine.volume
    if chaos.stage.provider.medium is not Medium.EPHEMERAL:
        machine.mount(machine.volumes.get(f"root-{machine.name}") or Volume(f"root-{machine.name}"))
    return right


def exchange(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Reboot two machines with each other's volumes, and put that right later."""
    others = [m for m in chaos.stage.machines.values() if m is not machine]
    if not others or chaos.stage.provider.medium is Medium.EPHEMERAL:
        return
    other = dice.choice(others)
    one, two = machine.volume, other.volume

    def restored() -> None:
        there = chaos.stage.machines.values()
        if machine in there and other in there and (machine.volume, other.volume) == (two, one):
            machine.exchange(other)

    machine.exchange(other)
    chaos.later(lasts, restored)


def clock(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Set the wall clock wrong."""
    del chaos, lasts
    machine.skew = dice.choice((-3600.0, 3600.0, -86400.0 * 3650, 86400.0 * 3650, 0.0))


# ------------------------------------------------------------ the group


def replace(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Terminate the machine for good, the provider says so, and a new one comes."""
    del dice
    chaos.stage.take_away(machine.name, gone=True)
    chaos.later(min(lasts, 60.0), chaos.newcomer)


def vanish(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Destroy the machine; nobody ever says so, and a new one comes."""
    del dice, lasts
    if len(chaos.stage.machines) > 1:
        chaos.vanished.add(machine.name)
        chaos.stage.take_away(machine.name, gone=False)
        chaos.newcomer()


def grow(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """One machine more is desired."""
    del machine, dice, lasts
    if chaos.stage.provider.desired < MOST:
        chaos.stage.provider.desired += 1
        chaos.newcomer()


def shrink(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """One machine less is desired: it leaves, and is terminated."""
    del dice
    staying = [m for m in chaos.stage.machines.values() if m.presence is Presence.PRESENT]
    if len(staying) > 1 and machine in staying:
        machine.presence = Presence.LEAVING
        chaos.stage.provider.desired -= 1
        chaos.stage.later(max(lasts, 90.0), lambda: chaos.terminate(machine))


def refresh(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Have it leave, or all of them, held by a lifecycle hook; new ones come."""
    del lasts
    for each in dice.choice(([machine], [machine], list(chaos.stage.machines.values()))):
        each.released = False  # a word from before there was a hook ends none
        chaos.hook(each)
        chaos.newcomer()


# ------------------------------------------------------------ what is between and around them


def split(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Split the network in two."""
    network = chaos.stage.network
    network.parts = {name: dice.randrange(2) for name in [*chaos.stage.machines]} | {machine.name: 1}
    chaos.disturb_all("the network is split: " + "".join(f" {name}:{part}" for name, part in network.parts.items()))
    chaos.later(lasts, lambda: chaos.rejoin(None))


def one_way(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let nothing pass from some machines to this one, or from this one to them."""
    others = [name for name in chaos.stage.machines if name != machine.name]
    chosen = [name for name in others if dice.random() < 0.7]  # noqa: PLR2004 - most of them
    away = dice.random() < 0.5  # noqa: PLR2004 - either way
    cut = {(machine.name, name) if away else (name, machine.name) for name in chosen}
    chaos.stage.network.cut |= cut
    chaos.disturb_all(f"nothing passes {'from' if away else 'to'} {machine.name}: {', '.join(chosen)}")
    chaos.later(lasts, lambda: chaos.rejoin(cut))


def flap(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Cut the machine off and back again, several times."""
    for turn in range(dice.randrange(2, 6)):
        chaos.later(turn * lasts / 6, lambda: one_way(chaos, machine, dice, lasts / 9))


def swizzle(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Cut every machine off, one after another, and join them in another order."""
    del machine
    network, names = chaos.stage.network, sorted(chaos.stage.machines)
    step = lasts / 2 / len(names)
    for at, name in enumerate(dice.sample(names, len(names))):
        others = [other for other in names if other != name]
        cut = {pair for other in others for pair in ((name, other), (other, name))}
        chaos.stage.later(at * step, partial(network.cut.update, cut))
        chaos.later(lasts / 2 + dice.randrange(len(names)) * step, partial(chaos.rejoin, cut))
    chaos.disturb_all("the machines are cut off one after another")


def slow_network(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let every message take long."""
    del machine
    chaos.stage.network.delay = (0.05, dice.choice((0.2, 0.5, 1.2)))
    chaos.disturb_all("the network is slow")
    chaos.later(lasts, chaos.stage.network.hasten)
    chaos.later(lasts, partial(chaos.disturb_all, "the network is fast again"))


def etcd_alone(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let no agent reach another, while their etcds do."""
    del machine, dice
    chaos.part_agents(parted=True)
    chaos.later(lasts, partial(chaos.part_agents, parted=False))


def stranger(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Call the agent without any right, fifty times a second."""
    del lasts
    if machine.agent is not None:
        chaos.stage.loop.create_task(pester(machine.agent, dice), context=machine.agent.life.context)


def cut_store(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Keep the machine from the store."""
    store = chaos.stage.store
    denied = dice.random() < 0.3  # noqa: PLR2004 - sometimes
    (store.denied if denied else store.cut).add(machine.name)
    chaos.later(lasts, lambda: store.admit(machine.name))


def store_down(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let the store fail for all."""
    del machine, dice
    chaos.stage.store.down = "503 Service Unavailable"
    chaos.disturb_all("the store fails")
    chaos.later(lasts, chaos.stage.store.recover)


def slow_store(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let the store take its time."""
    del machine
    chaos.stage.store.delay = (0.1, dice.choice((1.0, 4.0, 10.0)))
    chaos.disturb_all("the store is slow")
    chaos.later(lasts, chaos.stage.store.recover)


def shaky_store(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let creates be lost, be late, or lose their answers."""
    del machine
    chaos.stage.store.shaky = dice.choice((0.2, 0.5))
    chaos.disturb_all("the store is shaky")
    chaos.later(lasts, chaos.stage.store.recover)


def corrupt_record(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let one object in the store read as nonsense."""
    del machine
    store = chaos.stage.store
    key = dice.choice([each for each in sorted(store.objects) if store.objects[each]] or [""])
    store.corrupt.add(key)
    chaos.disturb_all(f"{key} reads as nonsense")
    chaos.later(lasts, lambda: store.corrupt.discard(key))


def provider_down(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let the provider fail, for all or for one."""
    provider = chaos.stage.provider
    if dice.random() < 0.5:  # noqa: PLR2004 - either
        provider.down = True
    else:
        provider.cut.add(machine.name)
    chaos.later(lasts, provider.heal)


def provider_late(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let the provider's list be an old one."""
    del machine
    chaos.stage.provider.late = dice.choice((30.0, 120.0))
    chaos.later(lasts, chaos.stage.provider.heal)


def provider_throttles(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let the provider refuse most questions, and take its time for the others."""
    del machine
    chaos.stage.provider.refuses, chaos.stage.provider.slow = dice.choice((0.5, 0.9)), dice.choice((0.0, 15.0))
    chaos.later(lasts, chaos.stage.provider.heal)


def provider_empty(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let the provider list nobody."""
    del machine, dice
    chaos.stage.provider.empty = True
    chaos.later(lasts, chaos.stage.provider.heal)


def unlist(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let the provider not list the machine for a while."""
    del dice
    machine.listed = False
    chaos.later(lasts, machine.list_again)


def rot(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Spoil a snapshot in the store."""
    del machine, lasts
    keys = sorted(chaos.stage.snapshots)
    if keys:
        chaos.stage.rot(dice.choice(keys))


def ruin(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Strike every machine at once, each with one of two blows."""
    del machine
    blows = dice.sample(BLOWS, 2)
    for each in list(chaos.stage.machines.values()):
        if (blow := dice.choice(blows)) != SPARED:
            chaos.strike(blow, each, dice, lasts)


# ------------------------------------------------------------ around a recovery


def impatient(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """`eco recover --yes`, again and again from now on."""
    del machine, lasts
    insist(chaos.stage, dice)


def any_names(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let newcomers sort before, between and behind the others from now on: turns go by name."""
    del machine, lasts
    chaos.initial = partial(dice.choice, "00bn")


def claims(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let the provider list the volumes. It has other names for them then: this comes before the birth."""
    del machine, dice, lasts
    chaos.stage.provider.claims = True


def deferring(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let a change of members that no majority takes at once stay in the leader's log, to be made later or never."""
    del machine, dice, lasts
    chaos.stage.defers = True


def ephemeral(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let the provider say that no disk outlives a stop of its agent."""
    del machine, dice, lasts
    chaos.stage.provider.medium = Medium.EPHEMERAL


def watchers(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let every etcd wait for clients that watch when it is to stop."""
    del machine, dice, lasts
    for each in chaos.stage.machines.values():
        each.lingers = 7.0


def reclaim(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Delete its volumes; it reboots under its name, with a new one."""
    del dice, lasts
    machine.lose_power()
    machine.volumes.clear()
    machine.mount(Volume(f"new-{chaos.stage.draw()}"))


def decimate(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Destroy the data of half of the machines, or more; this one's last."""
    others = _others(chaos, machine, dice)
    everyone = [*others, machine]
    blows = dice.sample(
        ("replace", "replace", "wipe", "spoil", "reclaim" if chaos.stage.provider.claims else "wipe"), 2
    )
    for each in everyone[: max(dice.randint(len(others) // 2, len(everyone)), (len(everyone) + 1) // 2)]:
        chaos.strike(dice.choice(blows), each, dice, lasts)


def waylay(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Strike the first who comes to some step of a recovery, with two blows."""
    del machine
    chosen, blows = dice.choice(STEPS), (dice.choice(HALTS), dice.choice(BLINDS))

    def ambush(victim: Machine, label: str) -> None:
        if label.startswith(chosen):
            chaos.lie_in_wait(None)
            with chaos.stage.judge.striking():
                for blow in blows:
                    chaos.strike(blow, victim, dice, lasts)

    chaos.lie_in_wait(ambush)


def bereave(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Let half of the others fall behind. Then the rest is replaced, and the leader, or else this one, loses its
    database: its log goes on from theirs, and from no earlier snapshot. Who is asked for one is hindered."""
    stage = chaos.stage
    machine = next((stage.machines[p.machine] for c in stage.clusters.values() if (p := c.leads())), machine)
    files, others = machine.volume.files, _others(chaos, machine, dice)
    if files is None or files.log is None:
        return
    begins, half, lag = max(0, files.log.index - 3), (len(others) + 1) // 2, dice.choice((10.0, 40.0))
    for each in others[:half]:
        blow = dice.choice(("power", "starve", "shrink", "leave"))
        chaos.strike(blow, each, dice, lag + (dice.choice((0.0, lasts)) if blow in {"power", "starve"} else STAYS))

    def asked() -> Machine | None:
        loans = (m.agent.world.restoring.work.borrows for m in stage.machines.values() if m.agent is not None)
        lenders = (stage.machines.get(loan.lender) for loan in loans if loan is not None)
        return next((lender for lender in lenders if lender is not None and lender.answers), None)

    def hinder(times: int, lender: Machine) -> None:
        chaos.strike(dice.choice(HINDRANCES), lender, dice, dice.choice((2.0, 12.0, 40.0, lasts)))
        if times > 1:
            chaos.later(dice.choice((1.0, 10.0)), lambda: chaos.lurk(asked, partial(hinder, times - 1)))

    def lose() -> None:
        for each in others[half:]:
            chaos.strike("replace", each, dice, lasts)
        if machine.name in stage.machines and machine.volume.files is files:
            machine.disturb("its database is lost")
            machine.lose_power()
            files.unstartable = files.rotten = files.baseless = True
            files.begins = begins
            machine.power_on()
        stage.store.upload = dice.choice((0.0, 5.0, 20.0))
        chaos.later(lasts, partial(setattr, stage.store, "upload", 0.0))
        chaos.lurk(asked, partial(hinder, dice.randint(1, 3)))

    chaos.later(lag, lose)


def orphan(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """Leave the data of two, and no quorum. The founder is replaced before its first snapshot, as soon as the other has
    set data aside to join it, which cannot be read then."""
    stage, others = chaos.stage, _others(chaos, machine, dice)
    for each in others[1:]:
        chaos.strike("replace", each, dice, lasts)
    if len(others[1:]) < len(stage.machines):  # the two would be a quorum
        chaos.strike("spoil", machine, dice, lasts)
    before = {aside for volume in stage.volumes() for aside in volume.asides.values()}
    stage.store.upload = 60.0

    def founder() -> str:
        return next((c.by for _, c in sorted(stage.judge.charters.items(), reverse=True) if c.founders), "")

    def joining() -> Machine | None:
        others = (m for name, m in stage.machines.items() if name != founder())
        return next((m for m in others if not before.issuperset(m.volume.asides.values())), None)

    def strike(joiner: Machine) -> None:
        chaos.strike(dice.choice(("unreadable_old", "unreadable_old", "unreadable")), joiner, dice, lasts)
        if founder() in stage.machines:
            chaos.strike("replace", stage.machines[founder()], dice, lasts)

    chaos.lurk(joining, strike)
    chaos.later(LURK, partial(setattr, stage.store, "upload", 0.0))


def strand(chaos: Chaos, machine: Machine, dice: random.Random, lasts: float) -> None:
    """One more joins. This one falls behind it; then the others are replaced, and the newcomer's disk gives nothing."""
    stage = chaos.stage

    def learning() -> Machine | None:
        running = ((c.members.get(i), p) for c in stage.clusters.values() for i, p in c.running.items())
        return next((stage.machines[p.machine] for one, p in running if one and one.is_learner and p.served), None)

    def strike(learner: Machine) -> None:
        for each in _others(chaos, machine, dice):
            chaos.strike("unreadable" if each is learner else "replace", each, dice, lasts)

    def lag(learner: Machine) -> None:
        behind = dice.choice((2.0, 5.0, 12.0))
        chaos.strike(dice.choice(("starve", "power")), machine, dice, behind)
        chaos.later(behind, partial(strike, learner))

    chaos.strike("grow", machine, dice, lasts)
    chaos.lurk(learning, lag)


def _others(chaos: Chaos, machine: Machine, dice: random.Random) -> list[Machine]:
    others = [each for _, each in sorted(chaos.stage.machines.items()) if each is not machine]
    dice.shuffle(others)
    return others


STAYS = 600.0
"""Seconds for which a lender that was removed is not terminated: less than a play has to be well again."""
LURK = 120.0
"""Seconds for which a fault waits for its moment."""
HINDRANCES = ("power", "power", "unreadable", "hold", "stall", "no_agent", "stop", "late", "cut_store", "one_way")
"""What keeps a lender from lending."""
STEPS = ("freeze", "restore", "seal", "swap.begin", "swap.aside", "swap.in", "swap.stamp", "swap.stamp", "swap.clear")
HALTS = (*("full",) * 8, "hold", "stall", "no_agent", "power", "late", "move", "wipe", "spoil", "replace", "leave")
"""What keeps a node from going on. With a full disk it still reports, from the middle of its step."""
BLINDS = (*("cut_store",) * 5, "store_down", "one_way", "unlist", "provider_late", "kill_agent")
"""What keeps it, or the others, from knowing how far it has come."""
SPARED = "nothing"
BLOWS = ("power", "wipe", "spoil", "replace", "stall", "no_agent", "late", "kill_etcd", "unlink", SPARED)

COMMON: dict[str, Strike] = {
    strike.__name__: strike
    for strike in (
        *(kill_etcd, kill_agent, no_agent, pause_agent, stall, stop, upgrade, roll, leave, recover, hold),
        *(power, power_of_all, power_at, move, wipe, unlink, spoil, tear, full, late, exchange, clock),
        *(replace, vanish, grow, shrink, split, one_way, flap, swizzle, slow_network),
        *(cut_store, store_down, slow_store, shaky_store, corrupt_record),
        *(provider_down, provider_late, provider_throttles, provider_empty, unlist, rot, ruin),
        *(defragment, fill, alter, garble, slow_disk, etcd_alone, stranger),
    )
}
"""What any plan draws from. One more here is another plan for every seed."""
HABITS = (claims, any_names, impatient)
"""What is so from the beginning of a play, or not at all."""
CLIMATES = (deferring, ephemeral, watchers)
"""More of that, for plays of another kind."""
MISHAPS = (bereave, orphan, strand)
"""Losses of the quorum after which the best that is left is not to be had for a while."""
FAULTS: dict[str, Strike] = COMMON | {
    strike.__name__: strike
    for strike in (
        *HABITS,
        reclaim,
        decimate,
        waylay,
        starve,
        refresh,
        unreadable,
        unreadable_old,
        uproot,
        cover,
        *CLIMATES,
        *MISHAPS,
    )
}
"""Every fault by its name."""
