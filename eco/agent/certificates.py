"""Watching every certificate that this node uses: its own, and the files that the configuration names.

etcd reads renewed files by itself, except the authorities', and says nothing of what is about to end. Nor does it tell
a caller whom it has on a list of revoked certificates: it hangs up. Files are read in a thread: what reads them is
imported for those who bring their own.
"""

from __future__ import annotations

import asyncio
import logging
import time
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from eco.errors import Corrupt
from eco.status.certificates import FOLLOWED, Certificate
from eco.tls.authority import last_day

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping
    from pathlib import Path

    from eco.agent.credentials import Credentials
    from eco.config.model import EtcdConfig, TransportSecurity
    from eco.etcd.install import Version

log = logging.getLogger(__name__)

PACE = 60.0
"""Seconds between two looks at the files."""
DAY = 86400.0
DER_ONLY = (3, 6)
"""The etcd from which on a list of revoked certificates is not read in PEM (transport/listener_tls.go, checkCRL)."""


def brought(etcd: EtcdConfig) -> dict[str, Path]:
    """The files that the configuration names, by their use."""
    sides: Mapping[str, TransportSecurity] = {
        "clients": etcd.client_transport_security,
        "peers": etcd.peer_transport_security,
    }
    files = {use: tls.cert_file for use, tls in sides.items()}
    files |= {f"{use}-authority": tls.trusted_ca_file for use, tls in sides.items()}
    files |= {"as-client": etcd.file("client-cert-file"), "as-peer": etcd.file("peer-client-cert-file")}
    return {use: path for use, path in sorted(files.items()) if path is not None}


class Check(NamedTuple):
    """A certificate with which this node calls etcd, the list that etcd holds it against, and the flag for that.
    `takes_pem`: this etcd reads a list in that form, too."""

    certificate: Path
    revocations: Path
    flag: str
    takes_pem: bool


def checks(etcd: EtcdConfig, version: Version) -> tuple[Check, ...]:
    """Those that the configuration asks for. The other members are taken to have the same list as mine. Without an
    authority to trust etcd asks no caller for a certificate, and reads no list."""
    clients, peers = etcd.as_client, etcd.peer_transport_security
    calling = {
        "client-crl-file": clients.trusted_ca_file and clients.cert_file,
        "peer-crl-file": peers.trusted_ca_file and (etcd.file("peer-client-cert-file") or peers.cert_file),
    }
    pem = version < DER_ONLY
    return tuple(Check(mine, crl, flag, pem) for flag, mine in calling.items() if mine and (crl := etcd.file(flag)))


class Certificates:
    """What this node shows and trusts, and what a person should know about it."""

    def __init__(
        self,
        own: Credentials | None,
        files: Mapping[str, Path],
        address: Callable[[], str] = str,
        checked: tuple[Check, ...] = (),
        *,
        wall: Callable[[], float] = time.time,
    ) -> None:
        self._own = own
        self._files = files
        self._address = address
        self._checked = checked
        self._wall = wall
        self._read: dict[str, tuple[tuple[int, int], tuple[Certificate, ...]]] = {}
        self._faults: dict[str, str] = {}
        self._unfit: tuple[str, ...] = ()

    async def run(self) -> None:
        """Look at the files, for ever."""
        while self._files:
            await asyncio.to_thread(self.look)
            await asyncio.sleep(PACE)

    def look(self) -> None:
        """Read what has changed."""
        for use, path in self._files.items():
            try:
                stat = path.stat()
                version = (stat.st_mtime_ns, stat.st_ino)
                if use not in self._read or self._read[use][0] != version:
                    self._read[use] = (version, _described(use, path))
            except (OSError, Corrupt) as fault:
                said = f"{path} cannot be read: {fault.strerror}" if isinstance(fault, OSError) else str(fault)
                if self._faults.get(use) != said:
                    log.warning("%s.", said, extra={"event": "tls.unreadable"})
                self._faults[use] = said
            else:
                self._faults.pop(use, None)
        refused = self._refused() if self._address() and not self._faults else ()
        revoked = filter(None, map(_revoked, self._checked)) if not self._faults else ()
        before, self._unfit = self._unfit, (*refused, *revoked)
        for said in self._unfit:
            if said not in before:
                log.warning("Others refuse this node: %s.", said, extra={"event": "tls.refused"})

    def _refused(self) -> Iterator[str]:
        """Which of them the others do not believe. Who calls as a client may go by other authorities than etcd does."""
        from eco.tls import issuing  # noqa: PLC0415 — see above

        now = self._wall()
        for use in sorted({"clients", "peers"} & set(self._files)):
            yield from (_ending(each, now) for each in self._read[use][1] if not each.begins <= now < each.ends)
            authority = self._files.get("peers-authority") if use == "peers" else None
            with suppress(OSError, Corrupt):  # said at the next look
                trusted = authority.read_bytes() if authority else b""
                if why := issuing.unfit(self._files[use].read_bytes(), self._address(), trusted):
                    yield f"the certificate in {self._files[use]} {why}"

    def shown(self) -> tuple[Certificate, ...]:
        """Every certificate in use, my own first."""
        return (*self._made(), *(each for _, several in self._read.values() for each in several))

    def told(self) -> tuple[str, ...]:
        """What a person should know."""
        now = self._wall()
        ending = [_ending(each, now) for each in self.shown() if each.is_ending(now)]
        trouble = (f"certificates: {self._own.trouble}",) if self._own is not None and self._own.trouble else ()
        return tuple(dict.fromkeys((*ending, *trouble, *self._faults.values(), *self._unfit)))

    def _made(self) -> tuple[Certificate, ...]:
        if self._own is None:
            return ()
        about, authorities = self._own.about, self._own.authorities
        signer = f"authority {about.authority}"
        made = [Certificate("node", about.uri, signer, about.issued, about.ends, str(self._own.file))]
        for each in reversed(authorities):
            use, file = "authority" if each is authorities[-1] else FOLLOWED, str(self._own.file_of(each))
            ends = last_day(each, authorities)
            made.append(Certificate(use, f"authority {each.number}", "itself", 0.0, ends, file))
        return tuple(made)


def _described(use: str, path: Path) -> tuple[Certificate, ...]:
    from eco.tls import issuing  # noqa: PLC0415 — see above

    found = issuing.described(path.read_bytes(), str(path))
    # A file may bring the chain above its certificate; of authorities each counts.
    counting = found if use.endswith("authority") else found[:1]
    return tuple(Certificate(use, each.name, each.signed_by, each.begins, each.ends, str(path)) for each in counting)


def _revoked(check: Check) -> str:
    """Why etcd hangs up on this node, by that list; "" when it does not."""
    from eco.tls import issuing  # noqa: PLC0415 — see above

    where, futile = f"{check.revocations} ({check.flag})", "no recovery mends that"
    try:
        revocations = check.revocations.read_bytes()
        is_revoked = issuing.is_revoked(check.certificate.read_bytes(), revocations)
    except (OSError, Corrupt) as fault:
        why = fault.strerror if isinstance(fault, OSError) else fault
        return f"{where} cannot be read ({why}), so etcd refuses every new caller: put the list there; {futile}"
    if issuing.is_pem(revocations) and not check.takes_pem:
        way_out = f"convert it (openssl crl -outform DER); {futile}"
        return f"{where} is in PEM, which etcd reads only before 3.6, so it refuses every new caller: {way_out}"
    refusal = "so etcd refuses whoever calls with it, and may serve others"
    revoked = f"the certificate in {check.certificate} is revoked in {where}, {refusal}: replace it; {futile}"
    return revoked if is_revoked else ""


def _ending(certificate: Certificate, now: float) -> str:
    until = time.strftime("%F %T UTC", time.gmtime(certificate.ends))
    what = f"the certificate of {certificate.name} ({certificate.file})"
    if certificate.begins > now:
        begins = time.strftime("%F %T UTC", time.gmtime(certificate.begins))
        return f"{what} is not good before {begins}: is this machine's clock right?"
    if certificate.ends <= now:
        return f"{what} has ended at {until}: replace it"
    return f"{what} ends at {until}, in {(certificate.ends - now) / DAY:.1f} days, and nobody has renewed it"
