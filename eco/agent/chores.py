"""Chores: slow or periodic work beside the steps. None of them is ever waited for by the loop.

The provider's watch, the pulse of my etcd, the leader's `alive` beat, my greeting and my sighting in the registry,
the last rosters in my stamp, the size of etcd's log.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
from contextlib import suppress
from dataclasses import dataclass, field
from math import inf
from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.agent.journal import gist
from eco.agent.telling import Telling
from eco.core.adrift import unmoored
from eco.core.claims import leaderless
from eco.core.model import Beat, Data, Observation, Running
from eco.core.news import news
from eco.core.reseeding import UNHEARD
from eco.core.sight import Known, Unknown
from eco.core.survivors import told_registry
from eco.core.view import View, view_of
from eco.errors import Corrupt, Refused, Unavailable

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.agent.look import Looker
    from eco.agent.world import World
    from eco.core.decision import Memory
    from eco.core.model import Group, News, Roster

log = logging.getLogger(__name__)

BEAT = 10.0
"""Seconds after which the leader's agent counts `alive` on, at its next look (`Policy.beat_watch`)."""
SILENT = 90.0
"""Seconds for which that counter stands still before whoever else serves counts on: more than those between two beats,
and how late the last one may be seen."""
PULSE = 1.0
"""Seconds between two looks at my own etcd alone."""
READ_EVERY = 3
"""Beats between two linearizable reads: a status and a read together cost 3 ms of CPU, a status 1.5."""
PROVIDER_DEADLINE = 10.0
MOST_PATIENT = 60.0
"""Seconds: the longest back-off of a provider that does not answer."""
MOST_NEWS = 20
"""How much waits to be told."""
LAST_WORDS = 1.0
"""Seconds that a stop waits for the provider to have heard of it."""
MOST_PACES = 8
"""The same in its own paces: what may be asked every second, such as a file, is soon asked again."""


async def watch_provider(world: World, looker: Looker, changed: Callable[[], None]) -> None:
    """Ask the provider at its own pace, for ever; `changed` hears of every other answer."""
    failures = 0
    while True:
        await asyncio.sleep(_next_look(world.provider.pace, failures, world.chance()))
        before = looker.group
        try:
            async with asyncio.timeout(PROVIDER_DEADLINE):
                looker.heard(await world.provider.look())
            failures = 0
        except TimeoutError:
            failures = min(failures + 1, 10)
            looker.forget(f"no answer within {PROVIDER_DEADLINE:g} s")
        except (Unavailable, Corrupt, Refused) as trouble:
            failures = min(failures + 1, 10)
            looker.forget(str(trouble))
        if looker.group != before:
            _tell(before, looker)
            changed()


def _next_look(pace: float, failures: int, chance: float) -> float:
    """Seconds to the next question: the provider's pace, or a growing back-off, jittered by `chance` (0 to 1)."""
    back_off = min(max(pace, 1.0) * min(2**failures, MOST_PACES), MOST_PATIENT) if failures else pace
    return back_off * (0.8 + 0.4 * chance)


def _tell(before: object, looker: Looker) -> None:
    match looker.group:
        case Known(group):
            log.info("The provider lists %s; %d are desired.", _listed(group), group.desired)
        case Unknown(because) if isinstance(before, Known):
            log.warning("The provider cannot be asked: %s. Its last list is kept, nothing follows from it.", because)


def _listed(group: Group) -> str:
    return ", ".join(f"{i.name} ({i.presence.value})" for i in group.instances)


@dataclass
class Pulse:
    """My own etcd, once a second: a change of leader, of role or of health wakes the loop at once,
    and `/readyz` speaks of a linearizable read that is at most seconds old."""

    world: World
    looker: Looker
    wake: Callable[[], None]
    every: float = PULSE
    served_at: float | None = None
    _last: tuple[str, bool, bool, bool] | None = field(default=None, repr=False)

    async def run(self) -> None:
        """Beat for ever."""
        for beat in itertools.count():
            await asyncio.sleep(self.every)
            if self.looker.instance is None or not isinstance(self.world.child.look(), Running):
                self._last = None
                continue
            read = beat % READ_EVERY == 0 or self._last is None or not self._last[1]
            felt = await self._feel(self.world.client_url(self.looker.instance), read=read)
            if felt[1] and read:
                self.served_at = self.world.now()
            if self._last is not None and felt != self._last:
                self.wake()
            self._last = felt

    async def _feel(self, url: str, *, read: bool) -> tuple[str, bool, bool, bool]:
        """Leader, whether reads work (taken on trust between two reads), whether it is a learner, and whether its data
        is not where it was."""
        deleted, leader, learns = self.looker.is_loose(), "", False
        try:
            with suppress(Refused):  # who is shut out still learns whether a quorum serves
                status = await self.world.api.status((url,))
                leader, learns = status.leader, status.is_learner
            readable = not learns and (not read or await self.world.api.readable((url,)))
        except (Unavailable, Refused, Corrupt):
            return ("", False, False, deleted)
        return (leader, readable, learns, deleted)


@dataclass
class Herald:
    """What this node does, for those who look at the group and not into logs; once for as long as it is the same."""

    world: World
    _news: asyncio.Queue[tuple[str, str, bool]] = field(default_factory=lambda: asyncio.Queue(MOST_NEWS), repr=False)
    _last: str = field(default="", repr=False)

    def tell(self, what: str, sentence: str, *, wrong: bool = False) -> None:
        """Have it told soon; where too much happens at once the log alone has it."""
        said = gist(f"{what}: {sentence}")
        if said != self._last:
            self._last = said
            with suppress(asyncio.QueueFull):
                self._news.put_nowait((what, sentence, wrong))

    async def run(self) -> None:
        """Tell it, for ever."""
        while True:
            what, sentence, wrong = await self._news.get()
            await self.say(what, sentence, wrong=wrong, within=PROVIDER_DEADLINE)
            self._news.task_done()

    async def say(self, what: str, sentence: str, *, wrong: bool, within: float = LAST_WORDS) -> None:
        """Tell it now, if that can be done within so many seconds."""
        try:
            async with asyncio.timeout(within):
                await self.world.provider.tell(what, sentence, wrong=wrong)
        except (TimeoutError, Unavailable, Refused, Corrupt) as trouble:
            log.debug("Not told to the provider: %s", trouble)

    async def rest(self) -> None:
        """Wait for the last news to be told, not for long: who stops is awaited."""
        with suppress(TimeoutError):
            async with asyncio.timeout(LAST_WORDS):
                await self._news.join()


@dataclass
class Records:
    """What this node writes down beside its steps, after a look; one writing at a time."""

    world: World
    wake: Callable[[], None]
    _beat_at: float | None = field(default=None, repr=False)
    _counted: tuple[int | None, float] | None = field(default=None, repr=False)
    """The `alive` counter, and when it was first seen."""
    _dated: dict[int, float] = field(default_factory=dict, repr=False)
    """The counter of my last beat, and when that was."""
    _wrote: int | None = field(default=None, repr=False)
    """What I have last made of it as the leader's agent, while I am that."""
    _contested_at: float = field(default=-inf, repr=False)
    """When somebody else had last counted between two beats of mine; it may beat less often than I do."""
    _tried_at: float = field(default=-inf, repr=False)
    """When I last tried whether the store takes a write."""
    _told: str = field(default="", repr=False)
    _owes_greeting: bool = field(default=False, repr=False)
    _writing: asyncio.Task[None] | None = field(default=None, repr=False)

    def __post_init__(self) -> None:
        self._telling = Telling(self.world.provider)

    def keep(self, o: Observation, tasks: asyncio.TaskGroup, memory: Memory) -> None:
        """Write what is due on the facts of `o`, in the background, and tell the provider."""
        view = view_of(o)
        if unmoored(view):
            with suppress(Unavailable):
                self.world.data.moor()
        self._remember(o)
        if self._writing is None or self._writing.done():
            self._writing = tasks.create_task(self._write(o, news(view, memory), leaderless(view, memory)))

    def end(self) -> None:
        """Abandon what is being written."""
        if self._writing is not None:
            self._writing.cancel()

    def told(self) -> tuple[str, ...]:
        """What a person should know: a greeting that cannot be written blocks a birth, whose sentence knows no why;
        so does a store that takes no write block a recovery."""
        if unwritable := self.world.care.facts.unwritable:
            return (unwritable,)
        fails = self._owes_greeting and self._told
        return (f"my nonce cannot be written into the registry: {self._told}",) if fails else ()

    async def _write(self, o: Observation, told: News, outage: float) -> None:
        try:
            async with asyncio.timeout(PROVIDER_DEADLINE):
                await self._telling.tell(told, o.now)
                await self.sight(o)
                await self._try_store(o, outage)
                await self._repair(o)
                await self._greet(o)
                await self._beat(o)
            self._told = ""
        except TimeoutError:
            self._tell("the registry does not answer")
        except (Unavailable, Corrupt, Refused) as trouble:
            self._tell(str(trouble))

    def _tell(self, trouble: str) -> None:
        """Say it, once for as long as it lasts: an outage is met at every look."""
        if trouble != self._told:
            log.warning("Not written down: %s", trouble)
        self._told = trouble

    async def sight(self, o: Observation) -> None:
        """Data that no charter names may never get one: it may not serve, or not to me. The store has to know of it all
        the same, or an empty cluster follows the loss of the last disk."""
        view = view_of(o)
        if view.registry is None or view.registry.sighted or view.charter is not None or view.foreign:
            return
        if view.disk is not None and (view.disk.data is not Data.ABSENT or view.disk.aside):
            await self.world.registry.sight(view.disk.cluster_id)

    async def _try_store(self, o: Observation, outage: float) -> None:
        """Find out, in an outage of so many seconds, whether the store takes writes. In one that is full or read-only
        the sign of life stands still whoever serves, and I could found nothing."""
        view = view_of(o)
        unfounded = view.registry is not None and view.charter is None
        if outage < BEAT or unfounded or view.abroad or view.foreign:
            self.world.care.note(unwritable="")
        elif view.charter is not None and view.disk is not None and o.now - self._tried_at >= BEAT:
            self._tried_at, trouble, stamp = o.now, "", view.disk.stamp
            try:
                async with asyncio.timeout(BEAT / 2):
                    await self.world.registry.try_writing(stamp.incarnation, stamp.nonce, self.world.authority)
            except (TimeoutError, Unavailable, Refused) as fault:
                trouble = f"the store takes no write: {str(fault) or 'no answer in time'}"
            self.world.care.note(unwritable=trouble)

    async def _greet(self, o: Observation) -> None:
        """Let the others read my nonce through the registry, before a birth, and when nothing is left of it."""
        if not isinstance(o.disk, Known) or not isinstance(o.registry, Known):
            return
        stamp = o.disk.value.stamp
        unborn = o.disk.value.data is Data.ABSENT and not stamp.started
        bare = view_of(o).bare
        self._owes_greeting = (unborn or bare) and stamp.incarnation not in o.registry.value.greetings
        if self._owes_greeting:
            authority = self.world.authority if bare else 0  # newcomers await it then, and make no other
            await self.world.registry.greet(stamp.incarnation, stamp.nonce, authority=authority)
            self.wake()

    async def _beat(self, o: Observation) -> None:
        """The leader's agent says that a cluster serves; others do when it does not, as it may be dead, or lack the
        store."""
        view = view_of(o)
        self._wrote = self._wrote if view.leading else None
        if not view.serving or view.registry is None or view.charter is None or view.has_heir or view.abroad:
            return
        number, before = view.my_charter.number if view.my_charter else 0, view.registry.alive
        if self._counted is None or self._counted[0] != before.counter:
            self._counted = (before.counter, o.now)
        had = before.reached if before.generation == number else {}
        new = any(index and not had.get(member) for member, index in view.applied.items())
        due = new or self._beat_at is None or o.now - self._beat_at >= BEAT
        if o.now - self._counted[1] >= SILENT or (view.leading and due):
            index, revision = (view.mine.mine.raft_index, view.mine.mine.revision) if view.mine else (0, 0)
            if before.generation == number:  # how far it had come is known until its disks' setback is registered
                index, revision = max(index, before.index), max(revision, before.revision)
            lately = self._beat_at is not None and o.now - self._beat_at < SILENT
            if lately and self._wrote is not None and before.counter > self._wrote:
                self._contested_at = o.now
            self.world.care.note(contested=self._wrote is not None and o.now - self._contested_at < SILENT)
            since = self._dated.get(before.counter, self._counted[1] - UNHEARD)  # another's is older than my first look
            beat = Beat(
                before.counter + 1,
                generation=number,
                index=index,
                revision=revision,
                authority=self.world.authority,
                reached={m: max(index, had.get(m, 0)) for m, index in view.applied.items()},
                group=view.group.identity if view.group else "",
                served=before.served + int(o.now) - int(since),
            )
            self._dated = {beat.counter: o.now}
            self._wrote = beat.counter if view.leading else None
            await self.world.registry.beat(beat)
            self._beat_at = o.now

    async def _repair(self, o: Observation) -> None:
        """A registry that went backwards gets back what my stamp holds of it: its owner object, its rosters.

        The owner is written once and for ever, so it waits until the provider has said who that is. One that was made
        while the provider was silent is told it: without an owner, nothing keeps another group from the store. One
        that cannot be looked at, for a hole in its rosters perhaps, is offered mine all the same.
        """
        view = view_of(o)
        if view.group is not None and view.orders and (told := told_registry(view)):
            log.warning("The registry has lost its owner object: it is written again from a manifest, as ordered.")
            await self.world.registry.repair(told, view.group.identity)
            return
        if view.disk is None or not view.disk.stamp.registry_id:
            return
        stamp, registry = view.disk.stamp, view.registry
        ownerless = registry is not None and registry.has_lost_its_id
        if not (view.serving or (ownerless and view.my_charter is not None)):  # the charter of my data says whose it is
            return
        if ownerless and view.group is not None:
            log.warning("The registry has lost its owner object: it is written again from my stamp.")
            await self.world.registry.repair(stamp.registry_id, view.group.identity)
        elif view.at_home and registry is not None and not registry.owner and view.group and view.group.identity:
            log.info("The provider was silent when the registry was made: its owner is %s.", view.group.identity)
            await self.world.registry.repair(stamp.registry_id, view.group.identity)
        elif registry is None and stamp.rosters:
            await self.world.registry.restore(stamp.registry_id, stamp.rosters)
        elif lost := lost_rosters(view):
            log.warning("The registry has lost %d of its rosters: they are written again from my stamp.", len(lost))
            await self.world.registry.restore(stamp.registry_id, lost)

    def _remember(self, o: Observation) -> None:
        """Keep in my stamp what neither the store nor this agent alone should know: the last rosters, a failed sync,
        a removal, my peer URLs, etcd's version and number of voters, the number under which my cluster is registered by
        now, and the volume: etcd may have been started before the provider could name it.
        """
        view = view_of(o)
        if view.disk is None or not view.disk.stamped or view.covered:
            return
        then = view.disk.stamp
        if view.disk.data is Data.PRESENT:
            then = replace(then, unsynced=view.unsynced, ended_as_removed=view.ended_as_removed)
            then = replace(then, known_at=view.known_at or then.known_at)
        if isinstance(o.process, Running) and view.my_volume:
            then = replace(then, volume=view.my_volume)
        if view.serving and view.disk.data is Data.PRESENT:
            then = replace(then, etcd=view.oldest, voters=len(view.voters))
        if then.generation and view.serving:
            then = replace(then, generation=max(then.generation, view.generation, view.leaders_generation))
        if (last := _rosters_to_keep(view)) is not None:
            then = replace(then, rosters=last)
        if then != view.disk.stamp:
            try:
                self.world.data.stamp("remember.stamp", then)
            except Unavailable as trouble:
                log.warning("Not noted in the stamp: %s", trouble)


def _rosters_to_keep(view: View) -> tuple[Roster, ...] | None:
    """The last confirmed roster of my generation and all since; None where the registry tells nothing about them."""
    disk, registry = view.disk, view.registry
    if disk is None or registry is None or not disk.stamp.started:
        return None
    if view.charter is None or view.charter.number != disk.stamp.generation:
        return None
    if registry.registry_id != disk.stamp.registry_id or lost_rosters(view):
        return None
    confirmed = [at for at, roster in enumerate(view.rosters) if roster.confirmed]
    return view.rosters[confirmed[-1] :] if confirmed else view.rosters


def lost_rosters(view: View) -> tuple[Roster, ...]:
    """The rosters in my stamp that its registry does not hold, or not as confirmed, and should.

    What lies below the last that the registry confirms is history: no voter set in force depends on it.
    """
    disk, registry, charter = view.disk, view.registry, view.charter
    if disk is None or registry is None or charter is None or charter.number != disk.stamp.generation:
        return ()
    if registry.registry_id != disk.stamp.registry_id:
        return ()
    held = {roster.seq: roster for roster in registry.rosters}
    settled = max((roster.seq for roster in registry.rosters if roster.confirmed), default=0)
    later = (roster for roster in disk.stamp.rosters if roster.generation == charter.number and roster.seq > settled)
    return tuple(r for r in later if r.seq not in held or (r.confirmed and held[r.seq].nonce == r.nonce))
