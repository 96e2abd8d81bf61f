"""This node's certificate, and the authority that signs it (`auto-tls`).

    eco/tls/authority-1.json    the cluster's authority, as it lies in the registry; two while one follows the other
    eco/tls/ca-1.crt            the certificate of the older: what etcd trusts. etcd reads it at its start alone, and
                                another authority has another name: etcd is started anew for it
    eco/tls/node.pem            this node's certificate with its key, which etcd reads anew for each connection

The registry is needed once in a node's life. From then on the node renews by itself, after two thirds of its
certificate's life or when it starts after that, and a registry that lost the authority gets it back. What is on the
disk is checked without `cryptography`, which is imported when something has to be signed.

An authority that follows another (`eco.tls.authority`) is found in the registry. A node that finds it signs its own
certificate with it at once, and drops the old one when its time is over and no listed node has a certificate of it any
more. Nothing else is agreed on: a node that was away for all that does both when it is back, and one that misses the
registry is waited for.
"""

from __future__ import annotations

import asyncio
import logging
import secrets
import time
from contextlib import suppress
from itertools import pairwise
from typing import TYPE_CHECKING, Protocol

from msgspec import Struct
from msgspec.structs import replace

from eco.core.model import Data
from eco.core.sight import Known
from eco.core.view import view_of
from eco.errors import ConfigError, Corrupt, Refused, Unavailable
from eco.etcd.client import Tls
from eco.etcd.durable import Durable, exists, explained
from eco.etcd.flags import Transport
from eco.formats import dump, parse
from eco.tls import contexts, leaf
from eco.tls.authority import Authority, chain, counting
from eco.tls.locking import OPEN, Lock

if TYPE_CHECKING:
    import ssl
    from collections.abc import Awaitable, Callable, Iterable
    from pathlib import Path

    from eco.config.model import TlsConfig
    from eco.core.model import Observation, RegistryView
    from eco.tls.names import Identity

log = logging.getLogger(__name__)

USER = "eco"
"""The nodes' common name: etcd's user for what the agents ask, and the only one that peers let in."""
PACE = 15.0
"""Seconds between two looks at the clock: a certificate that is due, by a clock that was set, say, waits so long."""
COMPARED = 600.0
"""Seconds between two looks at the registry's authority."""
AGAIN = 60.0
"""Seconds before what failed is tried again, and between two such looks while one authority follows another."""


class Vault(Protocol):
    """Where authorities are kept: `eco.registry.Registry`."""

    async def look(self) -> RegistryView:
        """All that the registry says."""

    async def authorities(self) -> tuple[Authority, ...]:
        """Those that it holds, by number."""

    async def install(self, authority: Authority) -> Authority:
        """Create it, and return the one that holds its number."""


class Wish(Struct, frozen=True):
    """What the configuration says: how long a certificate lives, in seconds, and what locks the authority's key."""

    life: float
    lock: Lock = OPEN

    @classmethod
    def configured(cls, tls: TlsConfig) -> Wish:
        """That of a configuration."""
        return cls(tls.life, Lock.configured(tls))


class _InUse(Struct, frozen=True):
    """A certificate, in all the shapes in which it is asked for."""

    leaf: leaf.Leaf
    etcd: Tls
    server: ssl.SSLContext
    client: ssl.SSLContext


async def nobody() -> str:
    """Nobody else is known to have a certificate."""
    return ""


async def authorities(  # noqa: PLR0913 — from where, whose, and what he has of the world
    vault: Vault,
    home: Path,
    whose: Identity,
    wish: Wish,
    *,
    lived: bool = False,
    group: str = "",
    elder: Callable[[], Awaitable[str]] = nobody,
    wall: Callable[[], float] = time.time,
) -> tuple[Authority, ...]:
    """The cluster's, from the registry. Where that has none, and nobody else can have any, it gets the copies in
    `home`, or a first one, made by `whose`. `lived`: it has data. `elder` names a node that has a certificate, if any.
    `group` is the name of its group, if that is known: another group's store gets none.

    Raises `Unavailable`, `Refused`, `Corrupt` and `ConfigError`.
    """
    if held := await vault.authorities():
        return held
    registry = await vault.look()
    if held := await vault.authorities():  # made since we asked
        return held
    if registry.is_foreign_to(group):
        raise Refused(
            f"the registry belongs to {registry.owner}, this group is {group}; give this group a store or an"
            " eco.cluster of its own; or, if it takes that one's place, say so: eco recover --take-over"
        )
    if registry.authority or (not lived and _spoke_tls(registry)):
        # A second authority would keep its holder apart from the others, which may well have the first.
        raise Unavailable(
            "the registry holds no authority (tls/) for a cluster that lives: a member gives it back, or, where every"
            " disk is lost, `eco tls rotate --lost` makes another"
        )
    if mine := [each for each in copies(home) if each.cluster == whose.cluster]:
        return tuple([await vault.install(each) for each in mine])
    if lived or not (other := await elder()):
        return (await first(vault, whose, wish, wall),)
    if held := await vault.authorities():  # made since we looked
        return held
    raise Unavailable(
        f"{other} has a certificate, and the registry holds no authority (tls/): either it lost it, and a member gives"
        f" it back, or {other} has another store"
    )


async def first(vault: Vault, whose: Identity, wish: Wish, wall: Callable[[], float] = time.time) -> Authority:
    """A cluster's first authority, made by `whose` unless somebody is faster. Raises as `authorities`."""
    passphrase, wrapped = await wish.lock.draw()

    def made() -> Authority:
        from eco.tls import issuing  # noqa: PLC0415 — see above

        nonce = secrets.token_hex(8)
        fresh = issuing.authority(1, whose.cluster, by=whose.name, nonce=nonce, now=wall(), passphrase=passphrase)
        return replace(fresh, wrapped=wrapped)

    mine = await asyncio.to_thread(made)
    settled = await vault.install(mine)
    if settled.nonce == mine.nonce:
        log.info("The cluster has an authority for its certificates.", extra={"event": "tls.authority"})
    return settled


def copies(home: Path) -> tuple[Authority, ...]:
    """The authorities that a node has on its disk, by number. Raises `Unavailable` and `Refused`."""
    paths: list[Path] = []
    with explained(home), suppress(FileNotFoundError):
        paths = [path for path in home.iterdir() if path.match("authority-*.json")]  # glob passes over what is denied
    found = []
    for path in sorted(paths):
        try:
            with explained(path):
                found.append(parse(Authority, path.read_bytes(), str(path)))
        except Corrupt as fault:
            log.warning("Passed over: %s", fault)
    return tuple(sorted(found, key=lambda each: each.number))


def left_behind(home: Path) -> Transport:
    """For members, with the files of an agent that had certificates, if there are any. Raises `OSError`."""
    file = home / "node.pem"
    trusted = sorted(path for path in home.iterdir() if path.match("ca-*.crt")) if exists(file) else []
    if not trusted:
        return Transport()
    return Transport(str(file), str(file), str(trusted[0]), client_cert_auth=True, only=USER)


def _spoke_tls(registry: RegistryView) -> bool:
    """Whether members called each other over TLS: a cluster that never did has no authority that could come back."""
    voters = (*(v for c in registry.charters for v in c.founders), *(v for r in registry.rosters for v in r.voters))
    return any(url.startswith("https:") for voter in voters for url in voter.peer_urls)


class Credentials:
    """The certificates of the node `whose`, in `home`. `wall` is the time in seconds since 1970."""

    def __init__(
        self, home: Path, vault: Vault, whose: Identity, wish: Wish, *, wall: Callable[[], float] = time.time
    ) -> None:
        self._home = home
        self._vault = vault
        self._whose = whose
        self._wish = wish
        self._wall = wall
        self._durable = Durable()
        self._names: tuple[str, ...] = ()
        self._group = ""
        self._authorities: tuple[Authority, ...] = ()
        self._now: _InUse | None = None
        self._ours = False
        self._unborn = False
        self._uncopied: frozenset[str] = frozenset()
        """The prints of the authorities that I use, and that may be another group's."""
        self._compared = -COMPARED
        self._newest = 0
        self._oldest = 0
        self._woken = asyncio.Event()
        self.trouble = ""
        """Why the certificate is not renewed, or the registry's authority is not mine; "" when all is well."""

    # ------------------------------------------------------------ what others use

    @property
    def file(self) -> Path:
        """The certificate with its key."""
        return self._home / "node.pem"

    @property
    def trusted(self) -> Path:
        """The certificate of the oldest authority that counts. It vouches for what later ones sign, so that etcd is
        started anew when an authority goes, and not when one comes."""
        return self.file_of(self._authorities[0])

    def file_of(self, authority: Authority) -> Path:
        """Its certificate."""
        return self._home / f"ca-{authority.number}.crt"

    @property
    def authorities(self) -> tuple[Authority, ...]:
        """Those that this node trusts; the last one signs."""
        return self._authorities

    @property
    def about(self) -> leaf.About:
        """What the certificate says."""
        return self._current.leaf.about

    def etcd(self) -> Tls:
        """How to call etcd at this moment."""
        return self._current.etcd

    def server(self) -> ssl.SSLContext:
        """For who calls this agent at this moment."""
        return self._current.server

    def client(self) -> ssl.SSLContext:
        """For calls to other agents at this moment."""
        return self._current.client

    def laid_out(self, *, peers: bool) -> Transport:
        """etcd's settings for one side. The files are whole when this returns, whoever removed or tore them."""
        root = self._authorities[0].certificate.encode()
        for path, content in ((self.trusted, root), (self.file, self._current.leaf.file)):
            with explained(path):
                whole = path.exists() and path.read_bytes() == content
            if not whole:
                self._write(path, content)
        file = str(self.file)
        return Transport(file, file, str(self.trusted), client_cert_auth=True, only=USER if peers else "")

    @property
    def _current(self) -> _InUse:
        if self._now is None:
            raise Unavailable("this node has no certificate yet")
        return self._now

    @property
    def _bundle(self) -> str:
        return "".join(each.certificate for each in self._authorities)

    # ------------------------------------------------------------ having one

    async def begin(
        self, names: Iterable[str], *, lived: bool, group: str = "", elder: Callable[[], Awaitable[str]] = nobody
    ) -> None:
        """Have a certificate that is good for these names and addresses. The rest is as in `authorities`.

        Raises `Unavailable`, `Refused` or `Corrupt` when none can be had yet, and `ConfigError` when that is the
        configuration's fault.
        """
        self._names, self._group = tuple(sorted(set(names))), group
        self._authorities = self._authorities or await self._found(lived=lived, elder=elder)
        kept = self._kept()
        if kept is None or self._is_due():
            try:
                await self.renew()
            except (Unavailable, Refused, Corrupt, ConfigError) as trouble:
                if kept is None or kept.about.ends <= self._wall():
                    raise
                self.trouble = str(trouble)  # there is time until it ends, and etcd does not wait for that

    async def renew(self) -> None:
        """A new certificate, now. Raises as `begin`."""
        passphrase = await self._wish.lock.passphrase(self._authorities[-1].wrapped)
        fresh = await asyncio.to_thread(self._issued, passphrase)
        self._write(self.file, fresh.file)
        self._use(fresh)
        self.trouble = ""
        said = "This node has a new certificate, good until %s."
        log.info(said, time.strftime("%F %T UTC", time.gmtime(fresh.about.ends)), extra={"event": "tls.renewed"})

    def _issued(self, passphrase: bytes) -> leaf.Leaf:
        from eco.tls import issuing  # noqa: PLC0415 — see above

        return issuing.leaf(
            self._authorities[-1],
            self._whose,
            user=USER,
            names=self._names,
            life=self._wish.life,
            now=self._wall(),
            passphrase=passphrase,
            above=chain(self._authorities),
        )

    async def _found(self, *, lived: bool, elder: Callable[[], Awaitable[str]] = nobody) -> tuple[Authority, ...]:
        """The cluster's authorities: this node's copies, or the registry's.

        Without data the registry comes first. Copies may be of a cluster that came to nothing: of stores that were not
        shared, say, where each node had made an authority of its own. A copy that has ended is none: it signs nothing,
        and an etcd that trusts it believes nobody.
        """
        mine = tuple(each for each in copies(self._home) if each.ends > self._wall())
        if mine and lived:
            return mine
        try:
            held = await authorities(
                self._vault,
                self._home,
                self._whose,
                self._wish,
                lived=lived,
                group=self._group,
                elder=elder,
                wall=self._wall,
            )
        except (Unavailable, Refused, Corrupt):
            if mine:
                return mine
            raise
        counts = counting(held, self._wall())
        new = frozenset(each.print for each in counts) - {each.print for each in mine}
        return self._keep(counts, new if new and await self._may_be_foreign() else frozenset())

    async def _may_be_foreign(self) -> bool:
        """Whether the store is another group's, or does not tell. Its authority is used all the same, for an heir has
        to be heard before it takes over; but a copy would be given to the right store, once that is configured."""
        try:
            return self._group != "" and (await self._vault.look()).is_foreign_to(self._group)
        except (Unavailable, Refused, Corrupt):
            return True

    # ------------------------------------------------------------ keeping it

    def seen(self, o: Observation) -> None:
        """A new look: the registry gets its authority back only if it is the one that my data knows."""
        view = view_of(o)
        before, self._ours = self._ours, view.at_home
        self._unborn = view.disk is not None and view.disk.data is Data.ABSENT and not view.disk.stamp.registry_id
        newest, self._newest = self._newest, o.registry.value.authority if isinstance(o.registry, Known) else 0
        # It may have lost everything, and have been repaired just now; or there is another authority.
        if self._ours and (not before or self._newest > max(newest, self._authorities[-1].number)):
            self._compared = -COMPARED
            self._woken.set()
        theirs = view.fellows.values()
        self._oldest = min((report.authority if report else 0 for report in theirs), default=self._newest)
        if self._superseded():
            self._woken.set()

    async def run(self, changed: Callable[[], None] = lambda: None) -> None:
        """Renew what is due, and compare with the registry, for ever. `changed` is called when others should know."""
        told = self._authorities, self._now
        while True:
            pause = await self.turn()
            if told != (told := (self._authorities, self._now)):  # by a `refresh` in between, too
                changed()
            with suppress(TimeoutError):
                async with asyncio.timeout(pause):
                    await self._woken.wait()
            self._woken.clear()

    async def turn(self) -> float:
        """Do what is due; gives the seconds to the next turn."""
        try:
            if self._is_due():
                await self.renew()
            rest = COMPARED if len(self._authorities) == 1 else AGAIN
            if self._ours and time.monotonic() - self._compared > rest:
                self._compared = time.monotonic()
                await self.compare()
            if self._unborn and time.monotonic() - self._compared > AGAIN:
                self._compared = time.monotonic()
                await self._found_anew()
            if self._superseded():
                self._drop()
            self.trouble = ""
        except (Unavailable, Refused, Corrupt, ConfigError) as trouble:
            if str(trouble) != self.trouble:
                log.warning("Certificates: %s.", str(trouble).rstrip("."), extra={"event": "tls.trouble"})
            self.trouble, self._compared = str(trouble), -COMPARED
            return AGAIN
        return PACE

    async def _found_anew(self) -> None:
        """Go by the store's authority, as after a restart: what was made in a directory that was not mounted yet is
        nobody else's."""
        self._authorities = await self._found(lived=False)
        if self._is_due():
            await self.renew()

    async def refresh(self) -> None:
        """As somebody asks for it: look at the registry now, if that can be, and renew. Raises as `begin`."""
        if self._ours:
            with suppress(Unavailable, Refused, Corrupt):
                await self.compare()
        await self.renew()
        self._woken.set()

    async def compare(self) -> None:
        """Give the registry what it lost, and take what it has anew. Raises `Refused` when it holds another authority
        under the same number, and as `renew`."""
        held = {each.number: each for each in await self._vault.authorities()}
        for mine in self._authorities:
            if mine.print in self._uncopied and mine.number not in held:
                raise Refused(
                    f"authority {mine.number} was found in a store that may have been another group's, and is not given"
                    " to this one: if the store was corrected, stop eco on every node, then start it again"
                )
            theirs = held.get(mine.number) or await self._vault.install(mine)
            if theirs.print != mine.print:
                raise Refused(
                    f"the registry's authority {mine.number} is not the one that this node's certificates are of: it"
                    f" was made by {theirs.by} at {theirs.at}; nodes with the one do not believe those with the other."
                    f" If this one's cluster serves, delete tls/{mine.number:08}.json from the store, which then gets"
                    " this one, and start the agents with the other anew"
                )
            if mine.number not in held:
                log.warning("The registry had lost the cluster's authority: it has it again.")
        known = {each.number: held.get(each.number, each) for each in self._authorities}
        counts = counting(held.values(), self._wall())
        known |= {each.number: each for each in held.values() if each.number > max(known) or each in counts}
        authorities = tuple(known[number] for number in sorted(known))
        if self._uncopied or authorities != self._authorities:
            await self._follow(authorities)

    async def _follow(self, authorities: tuple[Authority, ...]) -> None:
        """Go by these from here on, each vouched for by the one before it."""
        if authorities[-1].number > self._authorities[-1].number:
            from eco.tls import issuing  # noqa: PLC0415 — see above

            for older, newer in pairwise(authorities):
                await asyncio.to_thread(issuing.check_succession, older, newer)
            log.info("Authority %d signs from here on.", authorities[-1].number, extra={"event": "tls.successor"})
        self._authorities = self._keep(authorities)
        if self._is_due():
            await self.renew()

    def _superseded(self) -> bool:
        """Whether an authority's time is over, and no listed node needs it."""
        first = counting(self._authorities, self._wall())[0].number
        signers = (self._oldest, self.about.authority)
        return self._authorities[0].number < first <= min(signers)

    def _drop(self) -> None:
        """Go on without the authorities whose time is over: what they signed is refused."""
        for each in set(self._authorities) - set(kept := counting(self._authorities, self._wall())):
            log.info("Authority %d counts no more.", each.number, extra={"event": "tls.dropped"})
        self._authorities = self._keep(kept, self._uncopied)
        self._use(self._current.leaf)

    def _is_due(self) -> bool:
        """Whether the certificate is to be replaced: by its age, by a clock that was wrong, for another address."""
        about, now = self.about, self._wall()
        mine = (about.names, about.print) == (self._names, self._authorities[-1].print)
        return not mine or not about.issued - PACE <= now < about.renewal

    # ------------------------------------------------------------ on the disk

    def _keep(
        self, authorities: tuple[Authority, ...], uncopied: frozenset[str] = frozenset()
    ) -> tuple[Authority, ...]:
        """Copies of these, and of no others: what counted yesterday does not count again after a restart. Of those
        whose prints are `uncopied`, the certificate alone."""
        copied = (each for each in authorities if each.print not in uncopied)
        files = {self._home / f"authority-{each.number}.json": dump(each) for each in copied}
        files |= {self.file_of(each): each.certificate.encode() for each in authorities}
        for path, content in files.items():
            self._write(path, content)
        with explained(self._home):
            for path in {*self._home.glob("authority-*.json"), *self._home.glob("ca-*.crt")} - set(files):
                path.unlink(missing_ok=True)
        self._uncopied = uncopied
        return authorities

    def _kept(self) -> leaf.Leaf | None:
        """The certificate on the disk, in use from here on, if it is one of mine and of an authority that counts."""
        try:
            with explained(self.file):
                kept = leaf.read(self.file.read_bytes(), str(self.file)) if self.file.exists() else None
            prints = {each.print for each in self._authorities}
            if kept is None or kept.about.uri != self._whose.uri or kept.about.print not in prints:
                return None
            self._use(kept)
        except Corrupt as fault:
            log.warning("A certificate that cannot be read is made anew: %s", fault)
            return None
        return kept

    def _write(self, path: Path, content: bytes) -> None:
        self._durable.make("tls", self._home)
        self._durable.replace("tls.file", path, content)

    def _use(self, fresh: leaf.Leaf) -> None:
        ca = self._bundle
        self._now = _InUse(
            fresh,
            Tls(ca.encode(), fresh.certificate, fresh.key),
            contexts.server(self.file, ca),
            contexts.client(self.file, ca),
        )
