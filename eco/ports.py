"""The ports: what the shell needs from the world, each small and honest about failure.

Providers and stores are plug-ins (entry points `eco.providers`, `eco.snapshot_stores`); each
parses and explains its own settings. The trivial implementation of each stands beside it, in
`eco.testing`, with the conformance suite that a real one has to pass.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, ClassVar, Protocol, runtime_checkable

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, AsyncIterator, Callable, Mapping, Sequence
    from pathlib import Path

    from eco.core.model import (
        ArchiveView,
        Beat,
        Charter,
        Disk,
        Group,
        Id,
        Instance,
        Knowledge,
        Loss,
        Member,
        MemberStatus,
        News,
        Order,
        Origin,
        Process,
        RegistryView,
        Report,
        Restored,
        Roster,
        Setup,
        Snapshot,
        Stamp,
        Voter,
    )
    from eco.errors import Problem

ORIGINAL = re.compile(r"[^/]+_([0-9a-f]{16})_etcd\.backup")
"""What the original operator calls a backup: a node's name, and the revision."""


class Provider(Protocol):
    """Who is in the group. A plug-in under `eco.providers`."""

    summary: ClassVar[str]
    """One line for help texts and the plug-in list."""

    @classmethod
    def parse(cls, settings: Mapping[str, object], base: Path) -> tuple[Provider | None, tuple[Problem, ...]]:
        """Build from the `asg:` mapping without its `provider` key, or say everything wrong with it.

        `base` is the configuration file's directory, for relative paths. Touches nothing.
        Problem paths start with `asg.`.
        """

    async def look(self) -> Group:
        """The group now, with me in it.

        Raises `Unavailable` when it cannot be known, and when the answer is empty, malformed or
        lacks this node: such an answer is an error, never "everyone is gone".
        """

    @property
    def me(self) -> str:
        """This node's instance name. Raises `Unavailable` while it cannot be known."""

    @property
    def pace(self) -> float:
        """Seconds between looks in quiet; the caller jitters it and caches in between."""

    async def hear(self, news: News) -> None:
        """How this node and its cluster are: said whenever it changes, and every minute.

        Raises `Unavailable` and `Refused`; it is told again either way.
        """

    async def tell(self, what: str, sentence: str, *, wrong: bool) -> None:
        """Show those who look at the group what this node has done, in a word and a sentence, or what goes `wrong`.

        Where there is no place for that, it does nothing. Raises `Unavailable` and `Refused`; it is lost then.
        """

    async def close(self) -> None:
        """Release what it holds; idempotent."""


class Store(Protocol):
    """Named immutable objects in a shared place. A plug-in under `eco.snapshot_stores`.

    Keys are relative, `/`-separated, of `[a-z0-9._=-]` parts; the store adds its own prefix.
    Its only hard promise is create-if-absent. Every method raises `Unavailable` when the store
    cannot be reached, and `Refused` when it understood and denied.
    """

    summary: ClassVar[str]

    @classmethod
    def parse(cls, settings: Mapping[str, object], base: Path) -> tuple[Store | None, tuple[Problem, ...]]:
        """Build from the `snapshot:` mapping without the shared keys; as `Provider.parse`."""

    async def create(self, key: str, data: bytes) -> bool:
        """Create the object with these bytes, atomically; False when the key was taken.

        After a lost reply, False and `Unavailable` both leave open who has created it: read it back and compare.
        """

    async def read(self, key: str) -> bytes | None:
        """The object's bytes (at most 1 MiB; `Corrupt` beyond), or None when there is none."""

    async def list(self, prefix: str) -> tuple[str, ...]:
        """Every key below `prefix` (which ends in `/`, or is ""), sorted, all pages.

        In `<cluster>/`, where that has `charters/`, all but the first hundreds below `snapshots/` may be left out.
        """

    async def replace(self, key: str, data: bytes) -> None:
        """Create or overwrite, atomically. Used by the `alive` beat, to try whether that could be written, to lock
        what lay open, and to bring an authority's end forward."""

    async def upload(self, parts: AsyncIterator[bytes], key: Callable[[], str]) -> bool:
        """Create an object from its parts as they come, in bounded memory; False when the key was taken.

        `key` is asked after the last part: a snapshot's name holds its revision, which its end tells. The object is
        seen whole or not at all: an error (of `parts` or `key`, too), a cancellation or a crash on the way leaves
        nothing that has the key. A lost reply is as with `create`.
        """

    def download(self, key: str) -> AsyncGenerator[bytes]:
        """The object's bytes as they come, in bounded memory; `key` may also be one that `originals` gave.

        Whoever leaves early closes it.

        Raises `Unavailable` (also when there is no such object, and when nothing comes for a while).
        """

    async def delete(self, key: str) -> None:
        """Delete the object; one that is not there is fine. Only retention uses it, on snapshots."""

    async def originals(self) -> tuple[tuple[str, int], ...]:
        """(name, size in bytes) of the original operator's backups at the root, `<name>_<revision:016x>_etcd.backup`,
        sorted by name. They are read, never written, changed or deleted. Whatever else has `etcd.backup` in its name
        there is listed with them, so that a misnamed one is not overlooked; it is not even read. One that
        cannot be reached just now, as behind a link that leads nowhere, has the size 0."""

    async def close(self) -> None:
        """Release what it holds; idempotent."""


@runtime_checkable
class Examined(Protocol):
    """What a provider or a store may be able to do besides: say what it lacks, before that is needed."""

    async def lacks(self) -> tuple[str, ...]:
        """Try every right that it ever needs, each in a way that nobody notices: a sentence for each that is denied,
        which names it as its service does. Raises `Unavailable` when the service cannot be asked."""


@runtime_checkable
class Mounted(Protocol):
    """What a store may be able to do besides: say why other nodes would hardly see what this one puts there."""

    async def doubt(self) -> str:
        """A sentence, "" when nothing speaks against it. Raises `Unavailable`, `Refused`."""


@runtime_checkable
class Measured(Protocol):
    """What a store may be able to do besides, in which an object that a person copies shows before it is whole."""

    async def size(self, key: str) -> int:
        """The bytes that the object has by now. Raises `Unavailable` (also when there is none), `Refused`."""


@runtime_checkable
class Versioned(Protocol):
    """What a store may be able to do besides: give snapshots that somebody else has deleted or overwritten."""

    def is_hidden(self, key: str) -> bool:
        """Whether this object was one of those when it was last listed: a lifecycle rule may end it any day."""


class Registry(Protocol):
    """Charters and rosters, over any store. Raises `Unavailable`, `Refused`, `Corrupt`."""

    async def look(self) -> RegistryView:
        """All that it says."""

    async def greet(self, incarnation: str, nonce: str, *, authority: int = 0) -> None:
        """Write my nonce, for the others to read back; idempotent."""

    async def admit(self, generation: int, learner: Voter) -> None:
        """Write down that etcd has let this learner in; idempotent."""

    async def sight(self, cluster_id: Id) -> None:
        """Write down that there was data which no charter names; idempotent."""

    async def try_writing(self, incarnation: str, nonce: str, authority: int) -> None:
        """See whether the store takes a create, of my greeting, be it there already, and a replacement."""

    async def found(  # noqa: PLR0913 - a charter has that many parts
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
        """Create the owner object if absent, and the charter; returns the one that holds the number."""

    async def burn(self, number: int, *, evidence: str, nonce: str) -> Charter:
        """Burn the number; returns the charter that holds it, which may have founded it."""

    async def order(self, order: Order) -> Order:
        """Write the operator's word under the next free `seq` of its number; returns it as written."""

    async def write_roster(self, roster: Roster) -> Roster:
        """Create the roster; returns the one that holds its number."""

    async def confirm(self, roster: Roster) -> None:
        """Confirm it; idempotent."""

    async def beat(self, beat: Beat) -> None:
        """Replace the last sign of life by mine."""

    async def repair(self, registry_id: str, owner: str) -> None:
        """Write the owner object anew, with the id that the stamps hold, when it is missing; name the owner when it
        names nobody."""

    async def restore(self, registry_id: str, rosters: tuple[Roster, ...]) -> None:
        """Write a stamp's rosters and confirmations anew where they are missing; idempotent.

        Works where `look` fails for a hole in the rosters. `Refused` unless the id is the registry's.
        """


class Archive(Protocol):
    """The snapshots of one cluster in its store. Raises `Unavailable`, `Refused`."""

    async def look(self) -> ArchiveView:
        """All snapshots that can be restored from, the best last, and those that cannot, with the reason.

        Manifests are read once and remembered; the original's backups are known by their names.
        """

    async def locked(self, snapshot: Snapshot) -> str:
        """Why it could not be decrypted here, "" when it could: that is better known before the day it is needed."""

    async def fetch(self, snapshot: Snapshot, into: Path, progress: Callable[[float], None]) -> None:
        """Download, unpack and verify it, page by page, into the new file `into`, a database without trailing hash.

        The file is not synced: whoever keeps it does that. `progress` hears the fraction done. Raises `Corrupt` when it
        is not what its manifest says (it is condemned then, and `look` shows it no more, unless it has grown),
        `Unavailable` or `Refused` when it cannot be had, for lack of the key that it is encrypted with, say.
        """

    async def save(  # noqa: PLR0913 - what only the caller knows of a snapshot
        self,
        stream: AsyncGenerator[bytes],
        *,
        generation: int,
        cluster_id: Id,
        registry_id: str,
        by: str,
        etcd_version: str,
        members: tuple[str, ...],
        voters: tuple[Id, ...] = (),
        unsure: int = 0,
        served: int | None = None,
        progress: Callable[[int], None],
    ) -> Snapshot:
        """Store what etcd streams (`EtcdApi.snapshot`), which is closed at the end.

        `progress` hears how many bytes came. Raises `Corrupt` when the stream is not what it should be; whatever it
        raises, there is no snapshot, and at most an orphan.
        """

    async def holds(self, snapshot: Snapshot) -> bool:
        """Whether what lies under the name of a snapshot of ours is its very manifest and data; all of it is read for
        that. Raises `Corrupt` where the manifest means nothing; and, unless this archive encrypts nothing, where its
        key is not to be had."""

    async def delete(self, snapshot: Snapshot) -> None:
        """Delete a snapshot of ours; one that is not there is fine. Only retention uses it."""

    async def orphans(self) -> tuple[str, ...]:
        """The keys of what backups and restores that were broken off a day ago, or earlier, have left over."""

    async def sweep(self, orphan: str) -> None:
        """Delete an orphan, unless it is a snapshot after all."""


class Keys(Protocol):
    """What wraps the keys of encrypted snapshots: each has one of its own, which its manifest holds wrapped. A file's
    key does it, or a service that never gives its key away."""

    @property
    def encrypts(self) -> bool:
        """Whether new snapshots are encrypted."""

    async def draw(self) -> tuple[bytes, str, str] | None:
        """A new key of 32 bytes, the id of the key that wraps it, and what that makes of it, as text.

        None where snapshots are stored as they are. Raises `Unavailable`, `Refused`; then none is stored at all.
        """

    async def open(self, key: str, wrapped: str) -> bytes:
        """The key that `key` has wrapped. Raises `Corrupt` when it has not, and `Unavailable` or `Refused`, naming
        `key`, when that is not to be had."""


class KeyService(Protocol):
    """One key that a service keeps to itself. A plug-in under `eco.key_services`. Raises `Unavailable`, `Refused`."""

    summary: ClassVar[str]

    @classmethod
    def parse(cls, key: str) -> tuple[KeyService | None, str]:
        """The key of this name, or what is wrong with the name. Touches nothing."""

    async def draw(self) -> tuple[bytes, str, str]:
        """A new key of 32 bytes, the exact name of mine, and what mine makes of it, as text."""

    async def open(self, wrapped: str) -> bytes:
        """The key that was wrapped. Raises `Corrupt` when it was not by mine."""

    async def close(self) -> None:
        """Release what it holds; idempotent."""


class EtcdApi(Protocol):
    """The part of etcd's v3 API that we use. `urls` are client URLs, tried in order.

    Every method has its own deadline and raises `Unavailable` (no answer, no leader, too many
    requests), `Refused` (etcd understood and said no, with its sentence), `Corrupt` (nonsense).
    """

    async def status(self, urls: Sequence[str]) -> MemberStatus:
        """The answering member's own status; served without quorum."""

    async def members(self, urls: Sequence[str], *, linearizable: bool) -> tuple[Member, ...]:
        """The member list, sorted by id. Learners do not answer it."""

    async def readable(self, urls: Sequence[str]) -> bool:
        """Whether a linearizable read through this member succeeds within its deadline."""

    async def authenticates(self, urls: Sequence[str]) -> bool:
        """Whether this member says that authentication is on; False without an answer. The log stays as it is."""

    async def add_learner(self, urls: Sequence[str], peer_url: str) -> tuple[Id, tuple[Member, ...]]:
        """The new member's id and the whole list. Ask a voter."""

    async def promote(self, urls: Sequence[str], member: Id) -> None:
        """Learner to voter. Ask a voter."""

    async def remove(self, urls: Sequence[str], member: Id) -> None:
        """Remove a member; removing one that is not there is fine."""

    async def update_peer_urls(self, urls: Sequence[str], member: Id, peer_urls: Sequence[str]) -> None:
        """Record a voter's new peer URLs. Never for a learner: old etcd makes it a voter."""

    async def move_leader(self, urls: Sequence[str], to: Id) -> None:
        """Hand leadership to a voter; `urls` must be the leader's."""

    def snapshot(self, urls: Sequence[str]) -> AsyncGenerator[bytes]:
        """The answering member's database as it streams it, followed by the 32 bytes of its SHA-256.

        Whoever leaves early closes it.
        """

    async def alarms(self, urls: Sequence[str]) -> tuple[tuple[Id, str], ...]:
        """(member id, `NOSPACE` or `CORRUPT`) of every alarm that is raised. Ask a voter.

        The question is an entry in the log: it is not answered before most voters hold all that came before it.
        """

    async def disarm(self, urls: Sequence[str], member: Id, alarm: str) -> None:
        """Take an alarm back."""

    async def compact(self, urls: Sequence[str], revision: int) -> None:
        """Compact the history up to `revision`, physically; fine when that has happened."""

    async def digest(self, urls: Sequence[str], revision: int) -> tuple[str, int]:
        """What the answering member holds at this revision: a digest of keys, values and history, which is compared
        with one of a history that begins at the same revision."""

    async def auth(self, urls: Sequence[str], call: str, **fields: object) -> Any:
        """One of etcd's calls about users and roles, by its name in etcd's API (`UserAdd`), and its answer."""

    async def close(self) -> None:
        """Close every channel; idempotent."""


class Child(Protocol):
    """The etcd process of this node."""

    def look(self) -> Process:
        """Whether it runs, and if not, how it ended."""

    async def start(self, argv: Sequence[str], env: Mapping[str, str], setup: Setup | None = None) -> None:
        """Exec etcd in its own process group, inheriting the data directory's lock. `setup` is what it is started
        with, for the agent that finds it running; None where that cannot be told."""

    async def stop(self, grace: float) -> None:
        """SIGTERM, wait `grace` seconds, SIGKILL; returns when it is reaped. Idempotent."""

    def resume(self) -> None:
        """SIGCONT; nothing where etcd does not run."""

    def served(self) -> None:
        """Tell it that etcd has served: failures in a row are forgotten."""

    def renewed(self) -> None:
        """Tell it that etcd's data is another's now: how etcd ended on the old is forgotten."""


class DataDirectory(Protocol):
    """The data directory: `member/` (etcd's) and `eco/` (ours)."""

    def look(self, *, running: bool) -> Disk:
        """Stamp and data, read offline. While etcd runs, what was read last still stands.

        Raises `Unavailable` (cannot be read) or `Corrupt` (a stamp that is not one): then nothing
        is started and nothing changed.
        """

    def glimpse(self) -> None:
        """Read the data of an etcd that runs, for the next `look`; of what does not seem sound nothing is kept, as etcd
        may be writing it. Raises `Unavailable`."""

    def stamp(self, label: str, stamp: Stamp) -> None:
        """Replace the stamp durably."""

    def prepare(self, label: str) -> None:
        """Make `member/` durably, before etcd does: it tells a log that was never made from one that was deleted."""

    def prepare_later_start(self, label: str) -> None:
        """See that this is the directory that was looked at, and say in its log that a removal is committed, where only
        the database knows. Repeatable. Raises `Unavailable`."""

    def set_aside(self, label: str, why: str, then: Stamp) -> None:
        """Rename `member/`, if there is one, into `eco/old/`, then write `then`. Repeatable."""

    def is_there(self) -> bool:
        """Whether the log and the database of the etcd that runs are in their places, and no others; cheap enough to be
        asked every second. Raises `Unavailable`."""

    def moor(self) -> None:
        """Make etcd's directories again under an etcd that runs: it ends itself when it cannot list them."""

    def place(self, place: str) -> Path:
        """Where the data set of this place (`eco.core.model.DataSet.place`) has its `member/` directory."""

    def side(self, number: int) -> Path:
        """The side directory of a claim, made if missing; what another claim left there is discarded."""

    def scratch(self) -> Path:
        """Where work goes that no claim is for. It need not be there; the next agent removes it."""

    def free(self) -> int:
        """Bytes that are free for side directories."""

    def seal(self, restored: Restored) -> None:
        """The side directory is whole: everything in it is synced, then `restored.json` is written."""

    def swap(self, then: Stamp) -> None:
        """Put the `member/` of the stamp's side directory in the place of `member/`, which is set aside, then write
        `then`. The stamp says `swapping` before; killed anywhere, the same call does the rest."""

    def discard(self, then: Stamp) -> None:
        """Write `then`, whose side is another or none, then remove the side directories that are not its."""


class Peers(Protocol):
    """Other agents."""

    async def ask(self, instance: Instance, *, urgent: bool) -> Report:
        """Its report; an `urgent` question makes it look at the world at once.

        Raises `Unavailable` (nobody there, too late), `Corrupt` (not a report).
        """

    async def occupied(self, instance: Instance) -> bool:
        """Whether anything accepts TCP on its client or peer port. Raises `Unavailable` if the
        host gives no answer at all (a refused connection is an answer)."""

    async def ready(self, instance: Instance) -> bool:
        """Whether its etcd answers other members; one that starts does so when it is up."""
