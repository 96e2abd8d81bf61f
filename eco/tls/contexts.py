"""The two sides of a TLS connection between agents, and from people to them.

Both sides show a certificate of the cluster's authority and check the other's. A server asks its caller for one and
goes on without: probes have none, and `eco.status.callers` says what a stranger may do. One that is not good ends the
handshake. No session is resumed, so that what a certificate was good for an hour ago counts for nothing.
"""

from __future__ import annotations

import ssl
from typing import TYPE_CHECKING

from eco.errors import Corrupt, Unavailable

if TYPE_CHECKING:
    from pathlib import Path


def server(leaf: Path, authorities: str) -> ssl.SSLContext:
    """For a port that shows the certificate in the file `leaf`. Raises `Corrupt`, `Unavailable`."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    _equip(context, leaf, authorities)
    context.verify_mode = ssl.CERT_OPTIONAL
    context.options |= ssl.OP_NO_TICKET
    context.num_tickets = 0
    return context


def client(leaf: Path | None, authorities: str, key: Path | None = None) -> ssl.SSLContext:
    """For calls that show the certificate in the file `leaf`, if any, with the key in it or in the file `key`.

    Raises `Corrupt`, `Unavailable`.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    _equip(context, leaf, authorities, key)
    return context


def brought(certificate: Path | None, key: Path | None, authority: Path | None) -> ssl.SSLContext:
    """For calls to an etcd, with the files that it was given itself. Where no authority is named, its certificate
    vouches for itself, and whom this machine trusts is trusted, too. Raises as `client`."""
    trusted = authority or certificate
    try:
        context = client(certificate, trusted.read_text("ascii", "ignore") if trusted else "", key)
    except OSError as fault:
        raise Unavailable(f"{trusted} cannot be read: {fault.strerror}") from fault
    if authority is None:
        context.load_default_certs()
    return context


def _equip(context: ssl.SSLContext, leaf: Path | None, authorities: str, key: Path | None = None) -> None:
    try:
        context.load_verify_locations(cadata=authorities)
        if leaf is not None:
            context.load_cert_chain(leaf, key)
    except ssl.SSLError as fault:
        raise Corrupt(f"{leaf or 'the authority'} is no certificate with its key: {fault.reason}") from fault
    except ValueError as fault:
        raise Corrupt("the authority's file holds no certificate") from fault
    except OSError as fault:
        raise Unavailable(f"{leaf} cannot be read: {fault.strerror}") from fault
