"""Act: perform one step, exactly as decided. Nothing here chooses.

Each act is repeatable, bounded in time, and safe to be killed in the middle. The stamp is written
before the effect it announces: `started` before the first exec of etcd, the accepted join before
old data is set aside, the side directory before its first byte, the pledge after etcd's end.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, TypeVar, assert_never

from msgspec import Struct
from msgspec.structs import replace

from eco.agent import seen
from eco.agent.claiming import GRACE, Claiming, numbered
from eco.core.model import Data, Id, Instance, Join, Member, Origin, Roster, Running, Stamp
from eco.core.setups import minor
from eco.core.sight import Known
from eco.core.steps import (
    AddSelf,
    Adopt,
    Burn,
    ConfirmRoster,
    Enrol,
    Forfeit,
    Found,
    Freeze,
    Hold,
    Lend,
    MoveLeader,
    Promote,
    Release,
    RemoveMember,
    Restart,
    Restore,
    Resume,
    Rewrite,
    SetAside,
    Start,
    Step,
    Stop,
    Swap,
    UpdatePeerUrl,
    WriteRoster,
)
from eco.core.view import view_of
from eco.errors import Bug, Corrupt, Refused, Unavailable
from eco.etcd.flags import FirstStart, argv
from eco.etcd.ids import cluster_id, founder_id
from eco.etcd.marks import DIES_OF_V2

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from eco.agent.world import World
    from eco.core.model import Charter, Disk, Observation, Voter

T = TypeVar("T")

DEADLINE = 30.0
"""Seconds any step may take."""

TURN, GLANCE = 1.0, 0.05
"""Seconds for which a founder waits at most for the first one's etcd, and between two looks at it."""

SENT_WHOLE = 100
"""Entries up to which etcd 3.6 sends a newcomer its log from the first on (server.go, memorySnapshotCount)."""

IRREVERSIBLE = (
    *(Found, Freeze, Burn, Release, Swap, Forfeit),
    *(AddSelf, SetAside, Promote, RemoveMember, UpdatePeerUrl, WriteRoster, Adopt, Restart, Rewrite),
)
"""Steps before which the world is looked at once more. A stop is not: nobody waits for it twice."""


class Actor(Struct, frozen=True):
    """Takes the steps of one node."""

    world: World
    known: Callable[[], Sequence[Instance]] = tuple
    """Where the instances are by now: a pod's address may come a moment after the look, and its name much later."""

    @property
    def claiming(self) -> Claiming:
        """The steps of a reseed."""
        return Claiming(self.world)

    async def act(self, step: Step, o: Observation) -> str:
        """Take `step`, decided on `o`; returns the sentence of what came of it.

        Raises `Unavailable`, `Refused` or `Corrupt`: then the next look tells how far it got.
        """
        if not isinstance(step, Hold):
            await self.world.care.end()  # nothing else is done to data that is being rewritten
        async with asyncio.timeout(DEADLINE):
            return await self._act(step, o)

    async def _act(self, step: Step, o: Observation) -> str:  # noqa: C901, PLR0912 - one case a step
        world = self.world
        match step:
            case Hold():
                return "waits"
            case Found():
                return await (self.claiming.found(step, o) if step.restored else self._found(step, o))
            case Freeze():
                return await self.claiming.freeze(step, o)
            case Burn():
                return await self.claiming.burn(step, o)
            case Release():
                return await self.claiming.release(step, o)
            case Restore():
                return await self.claiming.restore(step, o)
            case Lend():
                return await self.claiming.lend(step, o)
            case Swap():
                return await self.claiming.swap(step, o)
            case Forfeit():
                return await self.claiming.forfeit(step, o)
            case Start():
                return await self._start(step, o)
            case Restart():
                _check_free(step, seen.disk(o))
                await world.child.stop(GRACE)
                return await self._start(Start(step.because), o)
            case Rewrite():
                await world.child.stop(GRACE)
                world.care.note(spared=step.spared)
                world.care.begin()
                return "etcd is stopped, and its database is being rewritten"
            case Resume():
                world.child.resume()
                return "etcd goes on"
            case Stop():
                await world.child.stop(GRACE)
                return "etcd is stopped"
            case SetAside():
                return await self._set_aside(step, o)
            case AddSelf():
                return await self._add_self(step, o)
            case Promote():
                await self._check_voters(o)
                await world.api.promote(urls_of_voters(o), step.member_id)
                return f"{step.name} is a voter"
            case RemoveMember():
                if not step.is_learner:
                    await self._check_voters(o)
                await _by_any(world.api.remove, urls_of_voters(o), step.member_id)
                return f"{step.name} ({step.member_id}) is removed"
            case UpdatePeerUrl():
                await world.api.update_peer_urls(urls_of_voters(o), step.member_id, (step.peer_url,))
                return f"my peer URL is {step.peer_url}"
            case MoveLeader():
                await world.api.move_leader(urls_of_leader(o), step.to)
                return f"{step.name} leads"
            case WriteRoster():
                return await self._write_roster(step, o)
            case ConfirmRoster():
                # etcd notes that an entry is committed when it writes the next one. Until then a power cut gives back
                # the voters of before, whose record ends here. To list alarms is an entry, and changes nothing. Once
                # it is answered, most of the new voters also hold all that those of before have acknowledged.
                await world.api.alarms(urls_of_leader(o))
                await self._check_voters(o)
                await world.registry.confirm(step.roster)
                return f"roster {step.roster.seq} is confirmed"
            case Adopt():
                return await self._adopt(step, o)
            case Enrol():
                return self._enrol(step, o)
            case _:
                assert_never(step)

    # ------------------------------------------------------------ birth

    async def _found(self, step: Found, o: Observation) -> str:
        group, stamp = seen.known(o.group, "group"), seen.disk(o).stamp
        token = f"{o.cluster}-g{step.number}-{self.world.drawn()}"
        instances = {instance.name: instance for instance in group.instances}
        founders = tuple(self._founder(voter, instances[voter.name], token) for voter in step.founders)
        charter = await self.world.registry.found(
            step.number,
            founders=founders,
            token=token,
            cluster_id=cluster_id(voter.member_id for voter in founders),
            origin=Origin.NOTHING,
            evidence=step.because,
            owner=group.identity,
            nonce=stamp.nonce,
            loss=step.loss,
            knew=step.knew,
        )
        if charter.nonce != stamp.nonce:
            return f"{charter.by} has founded generation {step.number}"
        return f"generation {step.number} is founded{f'; lost: {step.loss.says}' if step.loss else ''}"

    def _founder(self, voter: Voter, instance: Instance, token: str) -> Voter:
        url = self.world.peer_url(instance)
        return replace(voter, peer_urls=(url,), member_id=founder_id((url,), token))

    # ------------------------------------------------------------ etcd

    async def _start(self, step: Start, o: Observation) -> str:
        if o.instance is None:
            raise Unavailable("my own address is not known: the provider has never listed me")
        disk = seen.disk(o)
        _check_free(step, disk)
        stamp = self._started(step, o, disk)
        first = None
        if step.charter is not None:
            await self._follow(step.charter)
            self.world.data.prepare("start.member")
            pairs = tuple((v.name, url) for v in step.charter.founders for url in v.peer_urls)
            first = FirstStart(pairs, token=step.charter.token, state="new")
        elif step.join is not None:
            first = FirstStart(step.join.initial_cluster, token=step.join.token, state="existing")
        else:
            self.world.data.prepare_later_start("start.commit")
            # Beside an etcd that runs no look reads the log, and etcd would drop what lies behind some damages.
            if isinstance(o.process, Running) and (damage := self.world.data.look(running=False).damage):
                raise Corrupt(f"etcd is stopped, and not started again: {damage}")
        command = argv(self.world.binaries, self.world.settings(o.instance), first)
        if stamp != disk.stamp or not disk.stamped:
            self.world.data.stamp("start.stamp", stamp)
        setup = o.setup.value if isinstance(o.setup, Known) else None
        await self.world.child.start(command, self.world.environment, setup)
        return "etcd is started"

    async def _follow(self, charter: Charter) -> None:
        """Have the first founder's etcd up before mine, if that takes a moment only.

        A new etcd asks the others, in the order of their URLs and for a second each, whether it was a member before
        (`isMemberBootstrapped` in server/etcdserver/cluster_util.go). Those that start together have bound their ports,
        and answer nobody.
        """
        first = min(charter.founders, key=lambda voter: voter.peer_urls).name
        with suppress(TimeoutError):
            async with asyncio.timeout(TURN):
                while listed := [one for one in self.known() if one.name == first != self.world.me]:
                    if await self.world.peers.ready(listed[0]):
                        return
                    await asyncio.sleep(GLANCE)

    def _started(self, step: Start, o: Observation, disk: Disk) -> Stamp:
        """The stamp of the data set that etcd is about to work on."""
        registry_id = o.registry.value.registry_id if isinstance(o.registry, Known) else ""
        view = view_of(o)
        base = replace(
            disk.stamp,
            name=o.me,
            cluster=o.cluster,
            registry_id=registry_id or disk.stamp.registry_id,
            volume=view.my_volume or disk.stamp.volume,
            started=True,
        )
        if step.charter is not None:
            me = next((v for v in step.charter.founders if v.incarnation == disk.stamp.incarnation), None)
            if me is None:
                raise Bug("asked to start as a founder of a charter that does not name me")
            charter = step.charter
            return replace(
                base,
                generation=charter.number,
                token=charter.token,
                member_id=me.member_id,
                cluster_id=charter.cluster_id,
            )
        if step.join is not None:
            join = step.join
            return replace(
                base,
                generation=join.generation,
                token=join.token,
                member_id=join.member_id,
                cluster_id=join.cluster_id,
                join=None,
                pledge=None,  # an accepted join clears it, and nothing is left of the data it was for
                side=None,
            )
        member = disk.member_id or disk.stamp.member_id
        cluster_id = disk.cluster_id or disk.stamp.cluster_id
        ended = replace(base, unsynced=view.unsynced, ended_as_removed=view.ended_as_removed)
        return replace(ended, member_id=member, cluster_id=cluster_id)

    # ------------------------------------------------------------ joining

    async def _set_aside(self, step: SetAside, o: Observation) -> str:
        await self.world.restoring.forget()  # it is of the old data set
        disk = seen.disk(o)
        old = disk.stamp
        if disk.stillborn:  # what shows it goes aside, and must not be all that does
            old = replace(old, discarded=(old.incarnation,))
            self.world.data.stamp("aside.stillborn", old)
        fresh = Stamp(
            name=o.me,
            incarnation=self.world.drawn(),
            nonce=self.world.drawn(),
            cluster=o.cluster,
            registry_id=old.registry_id,
            join=old.join,
            discarded=(old.incarnation,) if old.incarnation in old.discarded else (),
        )
        self.world.data.set_aside("aside", step.why, fresh)
        return "an empty data set is begun"

    async def _add_self(self, step: AddSelf, o: Observation) -> str:
        urls = urls_of_voters(o)
        for stale in step.stale:
            await self.world.api.remove(urls, stale)
        if step.ghost:
            member, members = step.ghost, await self.world.api.members(urls, linearizable=True)
        else:
            await self._outgrow(urls, o)
            member, members = await _by_any(self.world.api.add_learner, urls, step.peer_url)
        if member not in {m.id for m in members}:
            raise Refused(f"etcd's answer does not list {member}, the member it added")
        view = view_of(o)
        me = view.with_its_volumes(view.record_of(Member(member, o.me, (step.peer_url,), is_learner=True)))
        with suppress(Refused):  # a node that may only read the store is a member all the same
            await self.world.registry.admit(step.generation, replace(me, volume=view.my_volume))
        theirs = seen.known(o.theirs, "serving cluster")
        join = Join(step.generation, step.token, theirs.mine.cluster_id, member, _pairs(members, member, o.me), o.me)
        self.world.data.stamp("join.stamp", replace(numbered(o), join=join))
        return f"accepted as learner {member}"

    async def _outgrow(self, urls: tuple[str, ...], o: Observation) -> None:
        """Have a young cluster of an earlier etcd write so much that I am sent a snapshot: its log may begin with what
        mine dies of (`eco.etcd.marks`). To ask for alarms makes an entry, and changes nothing."""
        theirs = seen.known(o.theirs, "serving cluster")
        if self.world.binaries.version >= DIES_OF_V2 and any(minor(it) < DIES_OF_V2 for it in view_of(o).versions):
            for _ in range(theirs.mine.applied_index, SENT_WHOLE + 1):
                await self.world.api.alarms(urls)

    # ------------------------------------------------------------ records

    async def _give_back(self, stamp: Stamp) -> None:
        """Nothing new is written above a hole: a registry that went backwards first gets my stamp's rosters."""
        if stamp.registry_id and stamp.rosters:
            await self.world.registry.restore(stamp.registry_id, stamp.rosters)

    async def _write_roster(self, step: WriteRoster, o: Observation) -> str:
        roster = Roster(
            generation=step.generation,
            seq=step.seq,
            nonce=self.world.drawn(),
            voters=step.voters,
            by=o.me,
            at=self.world.wall(),
            why=step.because,
        )
        await self._give_back(seen.disk(o).stamp)
        winner = await self.world.registry.write_roster(roster)
        if winner.nonce != roster.nonce:
            raise Refused(f"{winner.by} has written roster {step.seq} before me")
        return f"roster {step.seq} is written"

    async def _check_voters(self, o: Observation) -> None:
        """The change of a roster that the last one supersedes may have timed out, and lain in the log at the look.
        Behind a later entry it is made, or never will be. Raises `Refused`."""
        view = view_of(o)
        if len(view.pending) > 1:
            await self.world.api.alarms(urls_of_leader(o))
            members = await self.world.api.members(urls_of_leader(o), linearizable=True)
            if {m.id for m in members if not m.is_learner} != {m.id for m in view.voters}:
                raise Refused("an earlier change was made after all: the voters are not those that I have seen")

    async def _adopt(self, step: Adopt, o: Observation) -> str:
        disk, registry = seen.disk(o), seen.known(o.registry, "registry")
        group = seen.known(o.group, "group")  # the owner is written once and for ever: never as "nobody yet"
        if disk.stamp.registry_id and not registry.registry_id:
            await self.world.registry.repair(disk.stamp.registry_id, group.identity)
        await self._give_back(disk.stamp)
        voters = tuple(replace(v, medium=view_of(o).medium_of(v.name, v.medium)) for v in step.voters)
        charter = await self.world.registry.found(
            step.number,
            founders=voters,
            token=step.token or f"{o.cluster}-g{step.number}-{self.world.drawn()}",
            cluster_id=step.cluster_id,
            origin=Origin.ADOPTED,
            evidence=step.because,
            owner=group.identity,
            nonce=disk.stamp.nonce,
            loss=step.loss,
        )
        return f"generation {charter.number} is registered by {charter.by}"

    def _enrol(self, step: Enrol, o: Observation) -> str:
        disk, registry = seen.disk(o), seen.known(o.registry, "registry")
        stamp = replace(
            disk.stamp,
            registry_id=registry.registry_id,
            generation=step.generation,
            token=step.token,
            member_id=step.member_id,
            cluster_id=step.cluster_id,
            started=True,  # it runs: should its files be gone tomorrow, they are lost, not yet to come
        )
        self.world.data.stamp("enrol.stamp", stamp)
        return f"my stamp says generation {step.generation}"


async def _by_any(change: Callable[[Sequence[str], str], Awaitable[T]], urls: Sequence[str], whom: str) -> T:
    """Have the first voter change the members that finds the cluster healthy.

    Each goes by its own connections, and may be wrong for good: a dial to a peer's old address that times out after the
    new streams are up leaves that peer inactive (rafthttp/peer_status.go, pipeline.go; seen in 3.6.14).
    """
    try:
        return await change(urls, whom)
    except (Refused, Unavailable) as refusal:
        if "unhealthy cluster" not in str(refusal) or not urls[1:]:
            raise
    return await _by_any(change, urls[1:], whom)


def urls_of_voters(o: Observation) -> tuple[str, ...]:
    """The voters' client URLs, mine first: they answer what learners do not."""
    view = view_of(o)
    own = view.mine.mine.member_id if view.mine else ""
    ordered = sorted(view.voters, key=lambda m: (m.id != own, m.id not in view.healthy, m.name))
    return tuple(url for member in ordered for url in member.client_urls)


def urls_of_leader(o: Observation) -> tuple[str, ...]:
    """The leader's client URLs: it alone hands leadership over."""
    view = view_of(o)
    leader = view.cluster.mine.leader if view.cluster else ""
    return tuple(url for member in view.voters if member.id == leader for url in member.client_urls)


def _check_free(step: Start | Restart, disk: Disk) -> None:
    """Pledged data is never started, nor is any while a swap is not finished. Raises `Refused`."""
    stamp = disk.stamp
    joins = isinstance(step, Start) and step.join is not None and disk.data is Data.ABSENT
    if stamp.pledge is not None and not joins:
        raise Refused(f"this data is pledged for claim {stamp.pledge.number}")
    if stamp.side is not None and stamp.side.swapping:
        raise Refused(f"the swap for generation {stamp.side.number} is not finished")


def _pairs(members: tuple[Member, ...], me: Id, name: str) -> tuple[tuple[str, str], ...]:
    """`--initial-cluster` as the answer to MemberAdd implies it: mine under my name, a member that
    has not published its name under its id (etcd compares the URLs)."""
    return tuple((name if m.id == me else m.name or m.id, url) for m in members for url in m.peer_urls)
