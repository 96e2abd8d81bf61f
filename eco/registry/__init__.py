"""The registry: who owns the cluster, which generations were founded, which voters were in force.

It lies in any store that keeps one promise, create-if-absent, as small JSON documents (`records`)
below `<cluster>/`. All that are read but the beat are written once, which gives the three habits
of this module:

* *Read once.* What was parsed is remembered, so that a look in quiet costs one listing and the beat, until the store
  has been away for some time.
* *Settle by nonce.* A create may lose (the key is taken) or be lost (no reply, and nobody knows).
  In both cases the object is read back, and whoever holds the key is returned; the caller compares
  the nonce with its own. What cannot be read back is `Unavailable`, never a loss and never a win.
* *Skip nothing.* A charter or roster that cannot be read, comes from a newer eco, or contradicts its key makes
  the whole look fail: a decision on the rest might be made on an older voter set. So does a hole in
  the numbers where it could hide a founding, or a voter set in force. A greeting that cannot be read
  counts as missing, and so does an order: without it less is allowed. Files that are none of ours are passed
  over and never touched. Of the generations before the newest no hole is known to be one: a registry that was
  lost with its rosters goes on from the stamps' last.
* *Go forward again.* A store that was rolled back, or replaced by an empty one, gets back what the
  stamps hold of it (`repair`, `restore`), needing no look that succeeds: a hole is filled, too. Below
  the last confirmed roster a hole is history; above it only the very roster that is missing fills it.

Greetings: before a birth every agent writes its stamp's nonce under its incarnation. Whoever reads
another's greeting back knows that both look at the same store; a directory that is not shared, on
which every node would pass the create-if-absent alone, shows by their absence.
"""

from __future__ import annotations

import asyncio
import logging
import re
import secrets
from contextlib import suppress
from datetime import UTC, datetime
from typing import TYPE_CHECKING, TypeVar
from zlib import crc32

from msgspec.structs import replace

from eco.config.kinds import CLUSTER
from eco.core.model import SIGHTING, SKIPPED, Beat, Charter, Order, Origin, RegistryView, Roster, Verdict, Voter
from eco.errors import Bug, ConfigError, Corrupt, Problem, Refused, Unavailable
from eco.formats import dump, parse
from eco.registry.records import (
    Admission,
    Confirmation,
    Deed,
    Greeting,
    Owner,
    Record,
    Secret,
    Sighting,
    charter_key,
    flaw_of,
    key,
)
from eco.tls.authority import Authority
from eco.together import together

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Mapping

    from eco.core.model import Id, Knowledge, Loss
    from eco.ports import Store

__all__ = ["Registry"]

log = logging.getLogger(__name__)

T = TypeVar("T")
R = TypeVar("R", bound=Record)

DEADLINE = 5.0
"""Seconds that one question to the store may take."""
READERS = 32
"""Records that are read at once: of thousands the last would spend their time in the store's queue."""
AWAY = 90.0
"""Seconds without an answer after which nothing that was read counts: the store may have been restored from a copy."""

RECALLED = 8
"""Of so many ended generations all rosters are read: they may have been lost before their first snapshots."""

_OWNER = "cluster.json"
_BEAT = "alive.json"
_AGES = 1 << 40
"""Seconds for which no cluster has served."""
TRIED = "tried.json"
"""What is replaced to see whether the beat could be. Nobody reads it."""
_MANIFEST = re.compile(r"snapshots/([0-9]{8})/[0-9a-f]{16}-.+\.json")
NO_FOLDER = re.compile(r"snapshots(/[0-9]{8})?")
"""An object where a folder of snapshots belongs: a link that leads nowhere is listed so."""
BACKUP = re.compile(rf"{_MANIFEST.pattern}|snapshots/[0-9]+/.+\.db\.zst|{NO_FOLDER.pattern}")
"""Without a charter, data that lacks its manifest is no upload that was cut short: somebody has brought it there."""
_DEED = re.compile(r"owners/([0-9]{8})\.json")
_CHARTER = re.compile(r"charters/([0-9]{8})\.json")
_ROSTER = re.compile(r"rosters/([0-9]{8})/([0-9]{8})(?:\.confirmed)?\.json")
_CONFIRMED = ".confirmed.json"
_TOPMOST = "|".join(map(re.escape, (_OWNER, _BEAT, TRIED, SIGHTING)))
"""In one of our folders these are of a cluster that is called like it, and whose store is our folder."""
_GREETING = re.compile(rf"greetings/(?!{_TOPMOST})([^/]+)\.json")
_ADMISSION = re.compile(r"learners/([0-9]{8})/([^/]+)\.json")
_ORDER = re.compile(r"orders/([0-9]{8})/([0-9]{4})\.json")
_AUTHORITY = re.compile(r"tls/([0-9]{8})\.json")
_SECRET = re.compile(rf"secrets/(?!{_TOPMOST})[^/]+\.json")
_MOST_ORDERS = 9999
_MOST_LOST = 1000


def _wall() -> str:
    return datetime.now(UTC).isoformat(timespec="seconds")


def _drawn() -> str:
    return secrets.token_hex(8)


class Registry:
    """The registry of one cluster in a store, as one node uses it; `eco.ports.Registry`."""

    def __init__(  # noqa: PLR0913 — who it is, where, and what it has of the world
        self,
        store: Store,
        cluster: str,
        name: str,
        *,
        wall: Callable[[], str] = _wall,
        drawn: Callable[[], str] = _drawn,
        deadline: float = DEADLINE,
    ) -> None:
        """`name` is this node's, for the records; `wall` gives the time as text, `drawn` words that nobody else draws.

        Raises `ConfigError`.
        """
        if not re.fullmatch(CLUSTER, cluster):
            hint = "write small letters, digits and dashes between them, 63 at most"
            raise ConfigError((Problem("eco.cluster", cluster, hint),))
        self._store = store
        self._cluster = cluster
        self._name = name
        self._wall = wall
        self._drawn = drawn
        self._deadline = deadline
        self._readers = asyncio.Semaphore(READERS)
        self._known: dict[str, Record] = {}
        self._recognised: frozenset[str] = frozenset()
        self._foreign: bool | None = None
        self._passed: set[str] = set()
        self._seen: tuple[frozenset[str], RegistryView] | None = None
        self._last_beat: tuple[tuple[Charter, ...], Beat] = ((), Beat(0))
        """The last that told anything, and the foundings beside which it was read."""
        self._answered = 0.0
        """When the store last did, on the loop's clock."""
        self._open: dict[str, int] = {}
        """The nonces of all orders that were ever open, and their numbers."""
        self._void: set[str] = set()
        """The nonces of orders that no longer counted once: a copy of the store from before gives them no new life."""

    # ------------------------------------------------------------ reading

    async def look(self) -> RegistryView:
        """All that the registry says.

        Raises `Unavailable`, `Corrupt` (a record that does not say what it should, or is of a newer
        eco's making) and `Refused` (access denied, or the registry is another cluster's).
        """
        keys = await self._list("")
        if self._seen is None or self._seen[0] != keys:
            self._seen = None
            view = await self._look_at(keys)
            # Before a birth the original's backups may yet come; what could not be read may be readable now.
            if view.charters and not self._passed & keys:
                self._seen = keys, view
        else:
            view = self._seen[1]
        beat = await self._beat(keys)  # after the records, which are kept: in a slow store each look gets further
        decided = max((charter.number for charter in view.charters), default=0)
        self._void |= {nonce for nonce, number in self._open.items() if number <= decided}
        self._void |= {order.nonce for order in view.orders if order.alive < beat.counter}
        self._open |= {order.nonce: order.number for order in view.orders}
        return replace(
            view,
            orders=tuple(
                order for order in view.orders if order.alive == beat.counter and order.nonce not in self._void
            ),
            alive=self._recalled(beat, view.charters),
            authority=max(view.authority, beat.authority),
        )

    async def _look_at(self, keys: frozenset[str]) -> RegistryView:
        """What these keys hold, but for the beat."""
        self._known = {where: record for where, record in self._known.items() if where in keys}
        await self._recognise(keys)
        owner = await self._get(Owner, _OWNER) if _OWNER in keys else None
        if owner:
            self._check_cluster(owner)
        charters = await self._charters(keys)
        greetings = await self._passable(Greeting, filter(_GREETING.fullmatch, keys))
        decided, past = max((charter.number for charter in charters), default=0), await self._past(keys, charters)
        former, illegible = await self._former(keys, charters, past)
        deeds = await self._passable(Deed, filter(_DEED.fullmatch, keys))
        rosters = await self._rosters(keys, _founded(charters))
        return RegistryView(
            registry_id=owner.registry_id if owner else "",
            cluster=owner.cluster if owner else "",
            owner=(await self._deed(owner, keys)).owner if owner else "",
            owners=tuple(filter(None, (owner.owner, *(deed.owner for deed in deeds)))) if owner else (),
            charters=charters,
            rosters=rosters,
            learners=await self._learners(keys, _founded(charters), (v for each in rosters for v in each.voters)),
            greetings={greeting.incarnation: greeting.nonce for greeting in greetings},
            snapshots=any(map((_MANIFEST if charters else BACKUP).fullmatch, keys))
            or await self._has_foreign(charters),
            lived=0 if charters else max((int(ours[1]) for ours in map(_MANIFEST.fullmatch, keys) if ours), default=0),
            past=past,
            former=former,
            illegible=illegible,
            sighted=SIGHTING in keys,
            rostered=max(_logs(keys), default=0),
            manifests=max(filter(_MANIFEST.fullmatch, keys), default=""),
            orders=await self._orders(keys, decided),
            authority=max(
                (
                    *(int(named[1]) for named in map(_AUTHORITY.fullmatch, keys) if named),
                    *(greeting.authority for greeting in greetings),
                ),
                default=0,
            ),
        )

    async def _recognise(self, keys: frozenset[str]) -> None:
        """Forget all that was read if another store is mounted here: its records have the same names. It is asked once
        for these keys, so that in a slow store the next look gets further."""
        before = self._known.get(_OWNER)
        with suppress(Corrupt):
            if before is not None and keys != self._recognised and await self._read(Owner, _OWNER) != before:
                self._known = {}
        self._recognised = keys

    async def _beat(self, keys: frozenset[str]) -> Beat:
        """The beat; one that cannot be read counts by its bytes: whoever changes them serves, whatever they say."""
        if _BEAT not in keys:
            return Beat(0)
        try:
            beat = await self._read(Beat, _BEAT) or Beat(0)
        except Corrupt:
            raw = await self._ask(self._store.read(self._at(_BEAT)))
            return Beat(crc32(raw) if raw is not None else 0)
        # Manifests repeat these seconds, and one with an impossible number would not count.
        return beat if 0 <= beat.served < _AGES else replace(beat, served=0)

    def _recalled(self, beat: Beat, charters: tuple[Charter, ...]) -> Beat:
        """A beat that is missing, or cannot be read, does not take back how far the disks had come."""
        charters = tuple(charter for charter in charters if charter.verdict is Verdict.FOUNDS)
        if beat.generation:
            self._last_beat = charters, beat
        beside, last = self._last_beat
        recalled = not beat.generation and charters and charters == beside
        return replace(last, counter=beat.counter, by=beat.by) if recalled else beat

    async def _passable(self, kind: type[R], keys: Iterable[str]) -> tuple[R, ...]:
        """Those that can be read. From a missing one nothing must follow but that somebody waits."""
        read = await together(self._passing(kind, where) for where in sorted(keys))
        return tuple(record for record in read if record is not None)

    async def _passing(self, kind: type[R], where: str) -> R | None:
        try:
            return await self._get(kind, where)
        except Corrupt as fault:
            if where not in self._passed:
                log.warning("Passed over: %s", fault)
                self._passed.add(where)
            return None

    async def _orders(self, keys: frozenset[str], decided: int) -> tuple[Order, ...]:
        """The operator's word on numbers that have no charter yet, in its order; not that of a former owner's."""
        open_ = (where for where in keys if (named := _ORDER.fullmatch(where)) and int(named[1]) > decided)
        deed = _last_deed(keys)
        return tuple(order for order in await self._passable(Order, open_) if order.deed == deed)

    async def _charters(self, keys: frozenset[str]) -> tuple[Charter, ...]:
        charters = await self._all(Charter, (where for where in keys if _CHARTER.fullmatch(where)))
        if hole := _hole(_founded(charters), (charter.number for charter in charters)):
            lacking, number = hole
            later = f"orders/ and {charter_key(number)}, and every later charter,"
            raise _incomplete(f"has charter {number}, but lacks charter {lacking}", later)
        return charters

    async def _rosters(self, keys: frozenset[str], generation: int) -> tuple[Roster, ...]:
        """The generation's rosters. Between the last confirmed one and the newest none may lack."""
        below = f"rosters/{generation:08}/"
        log = rf"{below}[0-9]{{8}}"
        rosters = await self._all(Roster, (where for where in keys if re.fullmatch(rf"{log}\.json", where)))
        confirmations = await self._all(
            Confirmation, (where for where in keys if re.fullmatch(rf"{log}\.confirmed\.json", where))
        )
        confirmed = {confirmation.seq: confirmation.nonce for confirmation in confirmations}
        nonces, last = {roster.seq: roster.nonce for roster in rosters}, max(confirmed, default=0)
        if hole := _hole(last, nonces):
            raise _incomplete(f"has roster {hole[1]}, but lacks roster {hole[0]}", below)
        if last and last not in nonces:
            raise _incomplete(f"lacks roster {last} of generation {generation}, which is confirmed", below)
        for seq, nonce in confirmed.items():
            if nonces.get(seq, nonce) != nonce:
                raise Corrupt(f"roster {seq} of generation {generation} is not the one that was confirmed")
        return tuple(replace(roster, confirmed=roster.seq in confirmed) for roster in rosters)

    async def _learners(self, keys: frozenset[str], generation: int, voters: Iterable[Voter]) -> tuple[Voter, ...]:
        """Who was let into the generation, and is none of these voters."""
        rostered = {voter.member_id for voter in voters}
        admitted = filter(None, map(_ADMISSION.fullmatch, keys))
        unnamed = (named[0] for named in admitted if int(named[1]) == generation and named[2] not in rostered)
        return tuple(admission.learner for admission in await self._passable(Admission, unnamed))

    async def _past(self, keys: frozenset[str], charters: tuple[Charter, ...]) -> dict[int, tuple[Voter, ...]]:
        """Every voter that the generations before the newest may have had at their ends, the newest record of each."""
        newest, logs = _founded(charters), _logs(keys)
        ended = [charter for charter in charters if charter.verdict is Verdict.FOUNDS and charter.number < newest]
        unsettled = [where for charter in ended for where in _unsettled(logs.get(charter.number, {}))]
        past = {charter.number: list(charter.founders) for charter in ended}
        for roster in await self._all(Roster, unsettled):
            settles = key(roster).removesuffix(".json") + _CONFIRMED in keys
            past[roster.generation] = [*(() if settles else past[roster.generation]), *roster.voters]
        return {number: tuple({v.member_id: v for v in voters}.values()) for number, voters in past.items()}

    async def _former(
        self, keys: frozenset[str], charters: tuple[Charter, ...], past: Mapping[int, tuple[Voter, ...]]
    ) -> tuple[dict[int, tuple[Voter, ...]], int]:
        """The other members that the last of those generations have had, learners too, the newest record of each; and
        the newest generation that may have had more, as a roster cannot be read."""
        recent, logs = sorted(past)[-RECALLED:], _logs(keys)
        named = {charter.number: list(charter.founders) for charter in charters if charter.number in recent}
        unread = {where: n for n in recent for where in logs.get(n, {}) if not where.endswith(_CONFIRMED)}
        for roster in await self._passable(Roster, unread):
            named[roster.generation] += roster.voters
            del unread[key(roster)]
        for number, members in named.items():
            members.extend(await self._learners(keys, number, members))
        last = {(number, v.member_id) for number in recent for v in past[number]}
        former = {
            n: tuple({v.member_id: v for v in vs if (n, v.member_id) not in last}.values()) for n, vs in named.items()
        }
        return former, max(unread.values(), default=0)

    async def _has_foreign(self, charters: tuple[Charter, ...]) -> bool:
        """Whether the original's backups are there: once, and anew at every look before a birth."""
        if self._foreign is None or not charters:
            self._foreign = bool(await self._ask(self._store.originals()))
        return self._foreign

    async def authorities(self) -> tuple[Authority, ...]:
        """The authorities that sign this cluster's certificates, by number, as they are by now. Raises as `look`."""
        keys = sorted(filter(_AUTHORITY.fullmatch, await self._list("tls/")))
        read = await together(self._read(Authority, where) for where in keys)
        found = tuple(each for each in read if each is not None)
        for each in found:
            if each.cluster != self._cluster:
                raise Refused(f"authority {each.number} in the registry is that of the cluster {each.cluster}")
        return found

    async def secret(self, name: str) -> str:
        """What the nodes share under this name; "" when nobody has shared anything yet. Raises as `look`."""
        held = await self._read(Secret, key(Secret(name, "", "", "", "")))
        return held.value if held else ""

    async def private(self) -> tuple[Authority | Secret, ...]:
        """Everything that only this cluster's nodes should know, as it is by now. Raises as `look`."""
        keys = sorted(filter(_SECRET.fullmatch, await self._list("secrets/")))
        shared = await together(self._read(Secret, where) for where in keys)
        return (*await self.authorities(), *filter(None, shared))

    # ------------------------------------------------------------ writing

    async def install(self, authority: Authority) -> Authority:
        """Create the authority, and return the one that holds its number; compare the nonce."""
        return await self._settle(authority)

    async def amend(self, record: Authority | Secret) -> None:
        """Replace it by itself: locked, or with an earlier end of the authority's predecessors."""
        await self._ask(self._store.replace(self._at(key(record)), dump(record)))

    async def share(self, name: str, value: str) -> str:
        """Share a secret with all nodes, and return the one that they share: somebody may have been faster."""
        return (await self._settle(Secret(name, value, self._name, self._wall(), self._drawn()))).value

    async def greet(self, incarnation: str, nonce: str, *, authority: int = 0) -> None:
        """Write my nonce, for the others to read back; idempotent. Raises `Unavailable`, `Refused`."""
        held = await self._settle(Greeting(incarnation, nonce, self._name, self._wall(), authority))
        if held.nonce != nonce:
            raise Refused(f"the incarnation {incarnation} was used by {held.by} before: is the disk a copy of another?")

    async def admit(self, generation: int, learner: Voter) -> None:
        """Write down that etcd has let this learner in; idempotent. Raises `Unavailable`, `Refused`."""
        admission = Admission(generation, learner, self._wall())
        await self._ask(self._store.create(self._at(key(admission)), dump(admission)))

    async def sight(self, cluster_id: Id) -> None:
        """Write down that there was data which no charter names; idempotent. Raises `Unavailable`, `Refused`."""
        sighting = Sighting(cluster_id, self._name, self._wall())
        await self._ask(self._store.create(self._at(key(sighting)), dump(sighting)))

    async def try_writing(self, incarnation: str, nonce: str, authority: int) -> None:
        """See whether the store takes a create, as of a charter, and a replacement, as of the beat: my greeting, be it
        there already, and an object that nobody reads. The beat itself is left alone: a newer one might be undone.

        Raises `Unavailable`, `Refused`.
        """
        greeting = Greeting(incarnation, nonce, self._name, self._wall(), authority)
        created = self._store.create(self._at(key(greeting)), dump(greeting))
        replaced = self._store.replace(self._at(TRIED), b"{}")
        await self._ask(together((created, replaced)))  # in turn they would have half the time that a beat has

    async def found(  # noqa: PLR0913 — a charter has that many parts
        self,
        number: int,
        *,
        founders: tuple[Voter, ...],
        token: str,
        cluster_id: Id,
        origin: Origin,
        evidence: str,
        owner: str,
        nonce: str,
        source: str = "",
        loss: Loss | None = None,
        knew: Knowledge | None = None,
    ) -> Charter:
        """Create the owner object if it is absent, then charter `number`, and return who holds it.

        That may be another's charter: compare the nonce, and obey. `owner` is the provider's identity
        or "", `source`, `loss` and `knew` say what a reseed began from. Raises `Unavailable` when it cannot be
        settled (ask again with the same nonce) and `Refused` when the registry is another's or has lost
        its owner object.
        """
        await self._own(owner)
        return await self._settle(
            Charter(
                number=number,
                verdict=Verdict.FOUNDS,
                nonce=nonce,
                token=token,
                cluster_id=cluster_id,
                founders=founders,
                origin=origin,
                by=self._name,
                at=self._wall(),
                evidence=evidence,
                source=source,
                loss=loss,
                knew=knew,
            )
        )

    async def burn(self, number: int, *, evidence: str, nonce: str) -> Charter:
        """Burn the number, and return the charter that holds it: somebody may have founded it.

        Raises `Unavailable` when it cannot be settled, and `Refused` when the registry is another's.
        """
        self._check_cluster(await self._get(Owner, _OWNER))
        return await self._burn(number, evidence, nonce)

    async def _burn(self, number: int, evidence: str, nonce: str) -> Charter:
        return await self._settle(
            Charter(
                number=number,
                verdict=Verdict.BURNS,
                nonce=nonce,
                token="",
                cluster_id="",
                founders=(),
                origin=Origin.NOTHING,
                by=self._name,
                at=self._wall(),
                evidence=evidence,
            )
        )

    async def order(self, order: Order) -> Order:
        """Write the operator's word under the next free `seq` of its number, and return it as written.

        It counts until somebody serves again, which a store that loses its charters still tells by the beat.
        It may come before the birth, and before the owner object. Numbers before it that a registry has lost, as it was
        rolled back, are burnt. Raises `Refused` when the number is decided or the registry is another's, and
        `Unavailable` when it cannot be settled.
        """
        if (held := await self._read(Owner, _OWNER)) is not None:
            self._check_cluster(held)
        keys = await self._list("")
        if charter_key(order.number) in keys:
            raise Refused(f"number {order.number} is founded or burnt already: nothing can be ordered for it")
        await self._close(order.number, keys)
        order = replace(order, alive=(await self._beat(keys)).counter, deed=_last_deed(keys))
        taken = [int(named[2]) for named in map(_ORDER.fullmatch, keys) if named and int(named[1]) == order.number]
        for seq in range(max(taken, default=0) + 1, _MOST_ORDERS + 1):
            written = await self._settle(replace(order, seq=seq))
            if written.nonce == order.nonce:
                return written
        raise Refused(f"{_MOST_ORDERS} orders were given for number {order.number} already")

    async def _close(self, number: int, keys: frozenset[str]) -> None:
        """Burn what is open between the first number that is decided and this one; also without the owner object,
        which only the order may bring back."""
        decided = {int(named[1]) for named in map(_CHARTER.fullmatch, keys) if named}
        if number - max(decided, default=number) > _MOST_LOST:
            raise Refused(f"the last number that is decided is {max(decided)}: nothing can be ordered for {number}")
        for lost in sorted({*range(min(decided, default=number), number)} - decided):
            charter = await self._burn(lost, SKIPPED, self._drawn())
            if charter.verdict is Verdict.FOUNDS:
                raise Refused(f"{charter.by} has just founded generation {lost}: look again")

    async def write_roster(self, roster: Roster) -> Roster:
        """Create the roster, and return the one that holds its number; compare the nonce."""
        return await self._settle(replace(roster, confirmed=False))

    async def confirm(self, roster: Roster) -> None:
        """Confirm the roster; idempotent. Raises `Refused` unless it is the one that was written."""
        held = await self._get(Roster, key(roster))
        if held.nonce != roster.nonce:
            raise Refused(f"roster {roster.seq} of generation {roster.generation} is the one of {held.by}")
        confirmation = Confirmation(roster.generation, roster.seq, roster.nonce, self._name, self._wall())
        if (await self._settle(confirmation)).nonce != roster.nonce:
            raise Refused(f"of roster {roster.seq} of generation {roster.generation} another was confirmed")

    async def beat(self, beat: Beat) -> None:
        """Replace the last sign of life by mine."""
        signed = replace(beat, by=self._name, at=self._wall())
        await self._ask(self._store.replace(self._at(_BEAT), dump(signed)))

    async def repair(self, registry_id: str, owner: str) -> None:
        """Write the owner object anew with the id that the stamps hold; fine when it is there already.

        One that names nobody, as the provider was silent then, is told the owner. Raises `Refused` when the one that is
        there has another id.
        """
        if not registry_id:
            raise Bug("a registry is repaired with the id that it had")
        held = await self._settle(self._owner(registry_id, owner))
        if held.registry_id != registry_id:
            raise Refused(f"the store holds registry {held.registry_id}, and not {registry_id}")
        if owner and not held.owner:
            await self._settle(Deed(owner, self._name, self._wall()))

    async def take_over(self, former: str, heir: str, by: str) -> None:
        """Make the registry of the group `former` that of `heir`; idempotent. `by` is the person who says so.

        Raises `Refused` when it has become a third one's, and `Unavailable` when it cannot be settled.
        """
        held = await self._get(Owner, _OWNER)
        self._check_cluster(held)
        deed = await self._deed(held, await self._list("owners/"))
        if deed.owner == former:
            deed = await self._settle(Deed(heir, f"{by} on {self._name}", self._wall(), deed.seq + 1))
        if deed.owner != heir:
            raise Refused(f"{deed.by} has given the registry to {deed.owner} meanwhile")

    async def restore(self, registry_id: str, rosters: tuple[Roster, ...]) -> None:
        """Write what is missing of these rosters, and of their confirmations, in their order; idempotent.

        `registry_id` and `rosters` are those of a stamp. Where another roster holds a number, it stays.
        Works on a registry that cannot be looked at for a hole in its rosters. Raises `Unavailable`,
        `Corrupt`, and `Refused` unless the registry is the stamp's.
        """
        held = await self._get(Owner, _OWNER)
        self._check_cluster(held)
        if held.registry_id != registry_id:
            raise Refused(f"the store holds registry {held.registry_id}, and not {registry_id}")
        for roster in rosters:
            written = await self._once(replace(roster, confirmed=False))
            if roster.confirmed and written.nonce == roster.nonce:
                await self._once(Confirmation(roster.generation, roster.seq, roster.nonce, self._name, self._wall()))

    async def _once(self, record: R) -> R:
        """As `_settle`, without a question about what is known to be there."""
        held = self._known.get(key(record))
        return held if isinstance(held, type(record)) else await self._settle(record)

    async def _own(self, owner: str) -> None:
        """Be sure that the registry is ours; make it so where nobody has."""
        keys = await self._list("")  # first: the owner object is written before any charter
        held = await self._read(Owner, _OWNER)
        if held is None and any(map(_CHARTER.fullmatch, keys)):
            raise Refused(f"the registry has charters and no {_OWNER}; a member that has it in its stamp repairs it")
        if held is None:
            held = await self._settle(self._owner(self._drawn() + self._drawn(), owner))
        self._check_cluster(held)
        theirs = (await self._deed(held, keys)).owner if owner else ""
        if theirs and owner != theirs:
            raise Refused(f"the registry is owned by {theirs}, and this node belongs to {owner}")

    async def _deed(self, held: Owner, keys: frozenset[str]) -> Deed:
        """The last one; before the first, what the owner object says, which may be nobody."""
        first = Deed(held.owner, held.created_by, held.at, seq=0)
        return await self._get(Deed, key(replace(first, seq=last))) if (last := _last_deed(keys)) else first

    def _owner(self, registry_id: str, owner: str) -> Owner:
        return Owner(self._cluster, registry_id, owner, self._name, self._wall(), self._drawn())

    def _check_cluster(self, held: Owner) -> None:
        if held.cluster != self._cluster:
            raise Refused(f"the registry is that of the cluster {held.cluster}, and this node's is {self._cluster}")

    # ------------------------------------------------------------ the store

    async def _settle(self, record: R) -> R:
        """Create the record, and return the one that holds its key: this one, or another's."""
        where = key(record)
        try:
            is_mine = await self._ask(self._store.create(self._at(where), dump(record)))
        except Unavailable as lost:
            held = await self._read(type(record), where)
            if held is None:
                raise Unavailable(f"{lost}; {where} may yet come to be") from lost
            return held
        # It is not remembered: the next look reads what the store has, whatever has answered in its place.
        if is_mine:
            return record
        held = await self._read(type(record), where)
        if held is None:
            raise Unavailable(f"{where} is taken and cannot be read yet; if it was deleted, delete its versions, too")
        return held

    async def _all(self, kind: type[R], keys: Iterable[str]) -> tuple[R, ...]:
        """The records at these keys, in their order."""
        return await together(self._get(kind, where) for where in sorted(keys))

    async def _get(self, kind: type[R], where: str) -> R:
        """The record that is there, remembered or read."""
        record = self._known.get(where)
        if not isinstance(record, kind):
            record = await self._read(kind, where)
        if record is None:
            raise Unavailable(f"the registry has no {where}, or does not give it yet")
        return record

    async def _read(self, kind: type[R], where: str) -> R | None:
        async with self._readers:
            try:
                raw = await self._ask(self._store.read(self._at(where)))
            except Refused as refusal:
                raise Refused(f"{refusal} (reading {where})") from refusal
        if raw is None:
            return None
        record = parse(kind, raw, f"the registry's {where}")
        if key(record) != where:
            raise Corrupt(f"the registry's {where} says that it is {key(record)}")
        if flaw := flaw_of(record):
            raise Corrupt(f"the registry's {where} {flaw}")
        self._known[where] = record
        return record

    async def _list(self, below: str) -> frozenset[str]:
        prefix = self._at("")
        return frozenset(where.removeprefix(prefix) for where in await self._ask(self._store.list(f"{prefix}{below}")))

    def _at(self, where: str) -> str:
        return f"{self._cluster}/{where}"

    async def _ask(self, question: Awaitable[T]) -> T:
        try:
            async with asyncio.timeout(self._deadline):
                answer = await question
        except TimeoutError:
            raise Unavailable(f"the registry's store gave no answer within {self._deadline:g} s") from None
        now = asyncio.get_running_loop().time()
        if now - self._answered > AWAY:
            self._known, self._seen = {}, None
        self._answered = now
        return answer


def _logs(keys: frozenset[str]) -> dict[int, dict[str, int]]:
    """The keys of rosters and confirmations with their `seq`, by generation. In one pass: a cluster that is switched
    off every night has a thousand generations in three years, and a look has seconds."""
    logs: dict[int, dict[str, int]] = {}
    for named in filter(None, map(_ROSTER.fullmatch, keys)):
        logs.setdefault(int(named[1]), {})[named[0]] = int(named[2])
    return logs


def _unsettled(log: Mapping[str, int]) -> tuple[str, ...]:
    """The keys of a generation's rosters from the last confirmed one on; of all, where that one is missing."""
    seqs = {where: seq for where, seq in log.items() if not where.endswith(_CONFIRMED)}
    confirmed = max((seq for where, seq in log.items() if where not in seqs), default=0)
    last = confirmed if confirmed in seqs.values() else 0
    return tuple(where for where, seq in seqs.items() if seq >= last)


def _last_deed(keys: frozenset[str]) -> int:
    return max((int(named[1]) for named in map(_DEED.fullmatch, keys) if named), default=0)


def _founded(charters: tuple[Charter, ...]) -> int:
    """The newest generation that was founded, or 0."""
    return max((charter.number for charter in charters if charter.verdict is Verdict.FOUNDS), default=0)


def _hole(last: int, numbers: Iterable[int]) -> tuple[int, int] | None:
    """The first number that lacks above the last one that settles what was before, and the next that is there. It
    might settle it anew."""
    above = enumerate(sorted(number for number in numbers if number > last), last + 1)
    return next(((expected, number) for expected, number in above if number != expected), None)


def _incomplete(what: str, beyond: str) -> Unavailable:
    """A hole, and the ways out. Without the records `beyond` it the store is one that was rolled back, where only disks
    that are there tell of what it has lost."""
    otherwise = f"start every node that is left on its own disk, and then move {beyond} out of the store"
    return Unavailable(f"the registry {what}: bring that back; or, if it is lost for good, {otherwise}")
