"""Look: ask every port at once, each with a deadline, and build one `Observation`.

What does not answer in time is `Unknown`, with the reason. The provider is asked on its own
slower schedule and its last answer is looked at here; who my peers are, and my own address,
outlive its silence.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, ParamSpec, TypeVar

from msgspec.structs import replace

from eco.agent.address import former, omitted, struck_off
from eco.core.model import (
    BEING_LISTED,
    NOT_ASKED,
    NOT_RUNNING,
    NOT_SERVED,
    SHUT_OUT,
    ArchiveView,
    Cluster,
    Data,
    Disk,
    Group,
    Instance,
    Observation,
    RegistryView,
    Report,
    Running,
    Setup,
)
from eco.core.sight import Known, Sight, Unknown
from eco.core.survivors import HIDDEN, own
from eco.core.view import authority, view_of
from eco.errors import Corrupt, Refused, Unavailable

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping

    from eco.agent.world import World
    from eco.core.model import Id, Intent, Member, MemberStatus
    from eco.ports import Peers

T = TypeVar("T")
P = ParamSpec("P")

DEADLINE = 2.5
"""Seconds that one port may take in an ordinary look."""
HASTE = 0.25
"""Seconds for peers in the first look of a node that holds data: where they answer, its etcd starts after that."""
ONE_STATUS = 1.0
"""Seconds that another member may take to tell its status; one that hangs does not spend the whole look."""
PATIENCE = 1.5
"""Seconds for the registry in that look. It alone can tell that the data is not ours to start; a
store that is slower than this does not keep an etcd from its data (docs/design.md 8.8)."""
LISTING = 60.0
"""Seconds that the listing of the snapshots may take: every manifest is read once."""
RECENT = 5.0
"""Seconds for which a listing of the snapshots stands, once it is there. One that takes long goes on beside looks."""
UNBROKEN = 15.0
"""Seconds within which the next is asked for, so that it stands until that is there: founding takes two looks."""


@dataclass(frozen=True)
class _Listing:
    """A question for the snapshots, and how those were then who could have added one. It gives when it was answered,
    and the answer; `meanwhile` stands until then."""

    writers: object
    question: asyncio.Task[tuple[float, Sight[ArchiveView]]]
    meanwhile: Sight[ArchiveView]

    def answer(self, writers: object) -> Sight[ArchiveView]:
        """What is known by it, now that the writers are so."""
        if writers != self.writers:
            return BEING_LISTED
        return self.question.result()[1] if self.question.done() else self.meanwhile

    def age(self, now: float) -> float:
        """Seconds since it was answered, 0 until then."""
        return now - self.question.result()[0] if self.question.done() else 0.0


@dataclass
class Looker:
    """Looks at the world of one node. `group` and `instance` are kept by the provider's watch."""

    world: World
    group: Sight[Group] = Unknown("the provider has not answered yet")  # noqa: RUF009 - a frozen value
    instance: Instance | None = None
    known: tuple[Instance, ...] = ()
    """The instances of the provider's last good answer."""
    started_on: str = ""
    """The incarnation of the data set that my etcd was last started on."""
    reading: bool = False
    """A thread reads my data directory. Another agent in my place would have to begin that again."""
    _held: object = field(default=None, repr=False)
    """What my disk held when it was last read with no work under way."""
    _outgrown: int = 0
    """The process id of an etcd that has answered, or serves and turns me away. So it has had a leader, and its log
    goes further than was read."""
    _unread: int = 0
    """That of an etcd that ran before I did, and of whose log I tell nothing."""
    _voters: dict[Id, tuple[str, ...]] = field(default_factory=dict)
    """Their peer URLs, as that etcd has last listed them: where it is slow for a look, those of its start are stale."""
    _stamped: Disk | None = field(default=None, repr=False)
    """The data directory of the etcd that runs, when it was last seen with a stamp."""
    _listing: _Listing | None = field(default=None, repr=False)
    _records: object = field(default=((), (), ""), repr=False)
    """Orders, later charters and the last manifest, as they were last known: one look without them ends no listing."""

    def heard(self, group: Group) -> None:
        """Take in a good answer of the provider."""
        self.group = Known(group)
        self.remembered(group.instances)

    def forget(self, because: str) -> None:
        """The provider did not answer: what it said counts no more, where its instances are does."""
        self.group = Unknown(because)

    def remembered(self, instances: tuple[Instance, ...]) -> None:
        """Where the instances of the last good answer are."""
        self.known = instances
        self.instance = next((i for i in instances if i.name == self.world.me), self.instance)

    async def look(self, intent: Intent, deadline: float = DEADLINE, *, urgent: bool = True) -> Observation:
        """One look; an `urgent` one makes the peers look at once, too. Never raises."""
        running, busy = isinstance(self.world.child.look(), Running), self.world.restoring.work.busy
        beside = not running and deadline > HASTE  # a start does not wait for a thread
        disk = await self.read_disk() if beside else self.look_at_disk()
        if isinstance(disk, Known) and not running:
            await self._recognise(disk.value)
        loose = running and self.is_loose()
        # The provider's watch may change these while we wait: one look speaks of one list.
        group, known, instance = self.group, self.known, self.instance
        others = tuple(i for i in known if i.name != self.world.me)
        asked = {
            i.name: asyncio.ensure_future(_sight(deadline, self.world.peers.ask, i, urgent=urgent)) for i in others
        }
        registry, mine, namesake, _ = await asyncio.gather(
            _sight(max(deadline, PATIENCE), self.world.registry.look),
            self._mine(instance, known, deadline) if running else _instead(NOT_RUNNING),
            self._namesake(None if running else former(disk, instance)),
            asyncio.gather(*asked.values()),
        )
        peers: dict[str, Sight[Report]] = {name: task.result() for name, task in asked.items()}
        serves = isinstance(mine, Known) and mine.value.readable
        theirs = NOT_SERVED if serves else await self._theirs(peers, known, deadline)
        served = serves or isinstance(theirs, Known)
        if served:
            self.end()  # a cluster that serves takes snapshots, which no listing of before has
        if running and not loose and isinstance(disk, Known):
            disk = await self._glimpse(disk.value, served=served)
        heard = {self.world.me, *(name for name, sight in peers.items() if isinstance(sight, Known))}
        if not served and (unlisted := omitted(registry, group, heard)):
            peers |= await answering(self.world.peers, unlisted, group, deadline)
            known += tuple(each for each in unlisted if each.name in peers)
        struck = () if served else struck_off(registry, group, heard)
        probes, archive = await asyncio.gather(
            _instead({}) if served else self._probes(disk, registry, known + struck, deadline),
            _instead(NOT_ASKED) if served else self._snapshots(disk, registry, peers, deadline),
        )
        lenders = {name for name, r in peers.items() if isinstance(r, Known) and r.value.lends}
        self.world.restoring.reconsider(lenders, archive.value.snapshots if isinstance(archive, Known) else None)
        process, work = self.world.child.look(), self.world.restoring.work
        if isinstance(process, Running):
            process = replace(process, answered=process.pid == self._outgrown)
        bare = isinstance(disk, Known) and disk.value.data is Data.ABSENT
        changed = running and (not isinstance(process, Running) or self.is_loose() != loose)
        if changed or (busy and not work.busy) or (serves and bare):
            disk = self.look_at_disk()  # what was read before that is not what is there at the end
        o = Observation(
            now=self.world.now(),
            me=self.world.me,
            cluster=self.world.cluster,
            group=group,
            disk=disk,
            process=process,
            registry=registry,
            instance=instance,
            peers=peers,
            probes=probes,
            namesake=namesake,
            mine=mine,
            theirs=theirs,
            archive=archive,
            work=work,
            intent=intent,
            upkeep=self.world.care.facts,
        )
        # Before etcd has answered it may not have opened its database, and for a moment it lets go of one it replaces.
        return self._with_settings(_bared(o) if loose and isinstance(mine, Known) and self.is_loose() else o)

    def is_loose(self) -> bool:
        """Whether my etcd works on files that are not in my data directory, as far as the disk tells."""
        with suppress(Unavailable):
            return not self.world.data.is_there()
        return False

    async def _glimpse(self, disk: Disk, *, served: bool) -> Sight[Disk]:
        """The disk with the log of an etcd that ran before I did, and answers nothing, as until it has had a leader:
        others decide by how far it reaches. No reading stays true of one that grows, or beside a cluster that serves;
        and one that gives nothing may take long every time."""
        process = self.world.child.look()
        if not (isinstance(process, Running) and process.adopted) or process.pid in {self._outgrown, self._unread}:
            return Known(disk)
        if not served:
            with suppress(Unavailable):
                await self._reading(self.world.data.glimpse)
        read = self.look_at_disk()
        reach = read.value.last_index if isinstance(read, Known) else 0
        grows = disk.last_index not in {0, reach}
        if reach and not (grows or served):
            return read
        self._unread = process.pid
        return self.look_at_disk()

    async def _recognise(self, disk: Disk) -> None:
        """What etcd died of, and what gave nothing, is not true of data that a person has put in its place."""
        if disk.data is not Data.ABSENT and disk.stamped and self.started_on not in ("", disk.stamp.incarnation):
            self.started_on = ""
            self.world.child.renewed()
        held = (disk.stamp.incarnation, disk.last_term, disk.last_index, disk.revision, disk.damage, disk.aside)
        if held != self._held and not self.world.restoring.work.busy:
            if self._held is not None:
                await self.world.restoring.forget()
            self._held = held

    async def without_etcd(self, last: Observation, intent: Intent) -> Observation:
        """The world of the last look, with how my etcd has ended since and what it has left on my disk."""
        disk = await self.read_disk()
        now, process, upkeep = self.world.now(), self.world.child.look(), self.world.care.facts
        last = replace(last, now=now, disk=disk, process=process, mine=NOT_RUNNING, upkeep=upkeep)
        return self._with_settings(replace(last, work=self.world.restoring.work, intent=intent))

    def _with_settings(self, o: Observation) -> Observation:
        """The same with what etcd would be started with in such a world, and where it would listen."""
        self.world.heed(o)
        me = o.instance
        return replace(o, peer_url=self.world.peer_url(me) if me else "", setup=self._setup(me))

    def _setup(self, instance: Instance | None) -> Sight[Setup]:
        """What etcd would be started with now."""
        if instance is None:
            return Unknown("my own address is not known")
        try:
            return Known(self.world.setup(instance))
        except Unavailable as trouble:
            return Unknown(str(trouble))

    async def read_disk(self) -> Sight[Disk]:
        """As `look_at_disk`, in a thread: a whole log may have to be read, which takes up to minutes."""
        return await self._reading(self.look_at_disk)

    async def _reading(self, read: Callable[[], T]) -> T:
        self.reading = True
        try:
            return await asyncio.to_thread(read)
        finally:
            self.reading = False

    def look_at_disk(self) -> Sight[Disk]:
        """The data directory now; cheap when nothing has changed."""
        process = self.world.child.look()
        try:
            disk = self.world.data.look(running=isinstance(process, Running))
        except (Unavailable, Refused, Corrupt) as trouble:
            return Unknown(str(trouble))
        if not isinstance(process, Running):
            self._stamped = None
            return Known(disk)
        disk = self._restamped(disk)
        if process.pid in {self._outgrown, self._unread}:
            voters = self._voters or disk.peer_urls
            disk = replace(disk, last_term=0, last_index=0, committed=0, entry=None, peer_urls=voters)
        return Known(disk)

    def _restamped(self, disk: Disk) -> Disk:
        """A stamp that was deleted with the data under an etcd is written again. That is still the member that it was,
        and without a quorum nothing else tells of which generation its snapshot is."""
        before = self._stamped
        if disk.stamped:
            self._stamped = disk
        elif before is not None and disk.data is Data.ABSENT and disk.volume == before.volume:
            with suppress(Unavailable):
                self.world.data.stamp("stamp.again", before.stamp)
                return replace(disk, stamp=before.stamp, stamped=True)
        return disk

    async def _namesake(self, home: Instance | None) -> Report | None:
        """The report of whoever goes by my name there. Even a hasty look waits for it: a start would displace it."""
        sight = await _sight(PATIENCE, self.world.peers.ask, home, urgent=False) if home is not None else None
        return sight.value if isinstance(sight, Known) else None

    async def _snapshots(
        self, disk: Sight[Disk], registry: Sight[RegistryView], peers: dict[str, Sight[Report]], deadline: float
    ) -> Sight[ArchiveView]:
        """The snapshots: asked when they may be all that is left. A hasty look does not wait for them, and no second
        one waits for the same question. An answer of nothing, beside records that came with manifests, is of a moment
        in which the store was not mounted."""
        lived = isinstance(registry, Known) and (registry.value.charters != () or registry.value.snapshots)
        empty = isinstance(disk, Known) and disk.value.data is Data.ABSENT
        if not lived and not empty:
            return NOT_ASKED
        writers = self._writers(registry, peers)
        patience, now, last = 0.0, self.world.now(), self._listing
        if last is None or last.age(now) > RECENT or (last.question.done() and last.writers != writers):
            meanwhile = last.answer(writers) if last is not None and last.age(now) <= UNBROKEN else BEING_LISTED
            last = self._listing = _Listing(writers, asyncio.create_task(self._list()), meanwhile)
            patience = deadline if deadline > HASTE else 0.0
        await asyncio.wait((last.question,), timeout=patience)
        answer, stocked = last.answer(writers), isinstance(registry, Known) and registry.value.manifests
        return BEING_LISTED if stocked and answer == Known(ArchiveView()) else restorable(answer, registry)

    def _writers(self, registry: Sight[RegistryView], peers: dict[str, Sight[Report]]) -> object:
        """How those are who could add a snapshot. Who has stopped saving, has lent, is back empty, or is said to be
        lost by now may have left one; and a copy of the store may have been given more."""
        reports = (sight.value for sight in peers.values() if isinstance(sight, Known))
        if isinstance(registry, Known):
            self._records = registry.value.orders, registry.value.charters[1:], registry.value.manifests
        listed = {(instance.name, instance.presence) for instance in self.known}
        others = {(r.incarnation, r.holding, r.saving, r.lent) for r in reports}
        mine = self.world.care.facts
        return mine.saving, mine.rescued, others, listed, self._records

    async def _list(self) -> tuple[float, Sight[ArchiveView]]:
        answer = await _sight(LISTING, self.world.archive.look)
        return self.world.now(), answer

    def end(self) -> None:
        """Abandon what is being asked beside the look."""
        if self._listing is not None:
            self._listing.question.cancel()
            self._listing = None

    async def _mine(self, instance: Instance | None, known: tuple[Instance, ...], deadline: float) -> Sight[Cluster]:
        if instance is None:
            return Unknown("my own address is not known")
        sight = await _sight(deadline, self._cluster, (self.world.client_url(instance),), known, deadline)
        process = self.world.child.look()
        if (isinstance(sight, Known) or sight.because.startswith(SHUT_OUT)) and isinstance(process, Running):
            self.world.child.served()
            members = sight.value.members if isinstance(sight, Known) else ()
            if members or process.pid != self._outgrown:
                self._voters = {m.id: m.peer_urls for m in members if not m.is_learner}
            self._outgrown = process.pid
        return sight

    async def _cluster(self, urls: tuple[str, ...], known: tuple[Instance, ...], deadline: float) -> Cluster:
        """What is shown there; a refusal tells whether a quorum serves behind it."""
        try:
            return await self._shown(urls, known, deadline)
        except Refused as denial:
            if await self.world.api.readable(urls):
                raise Refused(f"{SHUT_OUT}: {denial}") from denial
            raise

    async def _shown(self, urls: tuple[str, ...], known: tuple[Instance, ...], deadline: float) -> Cluster:
        """The cluster as the member behind `urls` shows it. A learner lists no members."""
        api = self.world.api
        mine, readable = await asyncio.gather(api.status(urls), api.readable(urls))
        if mine.is_learner:
            return Cluster(mine, (), readable=False)
        members = tuple(self._at_home(m, known) for m in await api.members(urls, linearizable=False))
        statuses = await self._statuses(members, mine.member_id, min(ONE_STATUS, deadline / 2))
        return Cluster(mine, members, readable=readable, statuses=statuses)

    def _at_home(self, member: Member, known: tuple[Instance, ...]) -> Member:
        """A member with the client URL of the instance at its peer URL first: what it has published
        may be a load balancer's, behind which another member answers. But one that has published the address of the
        instance of its name is there: its peer URL may be another's by now."""
        if any(i.name == member.name and self.world.client_url(i) in member.client_urls[:1] for i in known):
            return member
        own = tuple(self.world.client_url(i) for i in known if _is_at(i, member))
        return replace(member, client_urls=(*own, *(url for url in member.client_urls if url not in own)))

    async def _statuses(self, members: tuple[Member, ...], but: Id, patience: float) -> dict[Id, Sight[MemberStatus]]:
        others = [m for m in members if m.id != but]
        sights = await asyncio.gather(*(self._status(m, patience) for m in others))
        return {member.id: sight for member, sight in zip(others, sights, strict=True)}

    async def _status(self, member: Member, patience: float) -> Sight[MemberStatus]:
        """A member's own answer."""
        if not member.client_urls:
            return Unknown("it has not published a client URL")
        sight = await _sight(patience, self.world.api.status, member.client_urls)
        if isinstance(sight, Known) and sight.value.member_id != member.id:
            return Unknown(f"member {sight.value.member_id} answers at its client URL")
        return sight

    async def _theirs(
        self, peers: Mapping[str, Sight[Report]], known: tuple[Instance, ...], deadline: float
    ) -> Sight[Cluster]:
        """The newest generation that a peer serves, as that peer's etcd shows it. All are asked at
        once, so that several whose etcds hang cost one deadline and not one each."""
        reports = {name: sight.value for name, sight in peers.items() if isinstance(sight, Known)}
        serving = {name: r.generation for name, r in reports.items() if r.serving and not r.is_learner}
        urls = {i.name: (self.world.client_url(i),) for i in known}
        asked = {
            name: asyncio.ensure_future(_sight(deadline, self._cluster, urls[name], known, deadline))
            for name in sorted(serving, key=lambda name: -serving[name])
        }
        trouble = NOT_SERVED
        try:
            for name, question in asked.items():
                sight = await question
                if isinstance(sight, Known) and sight.value.readable:
                    return sight
                if not trouble.because.startswith(SHUT_OUT):  # a confirmed read, whatever the others lack
                    trouble = sight if isinstance(sight, Unknown) else Unknown(f"{name} serves no linearizable read")
        finally:
            for question in asked.values():
                question.cancel()
        return trouble

    async def _probes(
        self, disk: Sight[Disk], registry: Sight[RegistryView], asked: tuple[Instance, ...], deadline: float
    ) -> dict[str, Sight[bool]]:
        """Whether anything answers on the etcd ports of the group, and where its voters were that a person took off the
        list; asked before a birth, and before a claim, to which a hasty look does not lead."""
        empty = isinstance(disk, Known) and disk.value.data is Data.ABSENT
        charters = isinstance(registry, Known) and registry.value.charters != ()
        unlived = isinstance(registry, Known) and not registry.value.rosters and not registry.value.alive.counter
        wanted = (empty and unlived) or (charters and deadline >= DEADLINE)
        if not wanted or isinstance(self.world.child.look(), Running):
            return {}
        sights = await asyncio.gather(*(_sight(deadline, self.world.peers.occupied, i) for i in asked))
        return {i.name: sight for i, sight in zip(asked, sights, strict=True)}


async def answering(
    peers: Peers, instances: tuple[Instance, ...], group: Sight[Group], deadline: float
) -> dict[str, Sight[Report]]:
    """The reports of those of them that give one, by name. Of who was taken off a written list only data speaks against
    the person's word."""
    written = isinstance(group, Known) and group.value.operated
    sights = await asyncio.gather(*(_sight(deadline, peers.ask, each, urgent=False) for each in instances))
    told = {each.name: sight for each, sight in zip(instances, sights, strict=True) if isinstance(sight, Known)}
    return {name: r for name, r in told.items() if not written or r.value.holding.is_something or r.value.aside}


def restorable(archive: Sight[ArchiveView], registry: Sight[RegistryView]) -> Sight[ArchiveView]:
    """The snapshots that a recovery may choose from; unknown while one may lie there unread that is better than the
    best of our own. An older one would take its place, for want of a right that a person can give, or of an upgrade."""
    if isinstance(archive, Unknown):
        return archive
    hidden = own(archive.value, registry.value if isinstance(registry, Known) else None).hidden
    return Unknown(f"{HIDDEN}: {hidden}") if hidden else archive


def _bared(o: Observation) -> Observation:
    """What lies in the place of etcd's files is not its data: as good as deleted, unless a stamp tells whose."""
    if not isinstance(o.disk, Known) or not isinstance(o.process, Running) or view_of(o).covered:
        return o
    return replace(o, disk=Known(replace(o.disk.value, data=Data.ABSENT)))


def _is_at(instance: Instance, member: Member) -> bool:
    """Whether it listens there for its peers, in clear text or over TLS."""
    return any(url.partition("://")[2] == authority(instance) for url in member.peer_urls)


async def _instead(value: T) -> T:
    return value


async def _sight(deadline: float, ask: Callable[P, Awaitable[T]], *args: P.args, **kwargs: P.kwargs) -> Sight[T]:
    """What `ask` answers in time. It is called in here, so that a look which is abandoned, as when
    the agent ends, leaves no coroutine behind that nobody ever awaited."""
    try:
        async with asyncio.timeout(deadline):
            return Known(await ask(*args, **kwargs))
    except TimeoutError:
        return Unknown(f"no answer within {deadline:g} s")
    except (Unavailable, Refused, Corrupt) as trouble:
        return Unknown(str(trouble))
