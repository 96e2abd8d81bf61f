"""How this machine calls the agents of a cluster that has an authority of its own: with which certificate."""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.errors import Refused, Unavailable
from eco.tls import contexts

if TYPE_CHECKING:
    from pathlib import Path
    from ssl import SSLContext

    from eco.config import Config


def as_the_node(config: Config) -> SSLContext | None:
    """As the node whose configuration this is; None where agents are called in clear text.

    Raises `Unavailable` when it has no certificate yet, and `Refused` when we may not read it.
    """
    if not config.etcd.own_tls:
        return None
    home = config.etcd.data_dir / "eco" / "tls"
    try:
        trusted = [path.read_text() for path in sorted(home.glob("ca-*.crt"))]
        readable = (home / "node.pem").read_bytes() != b""
    except FileNotFoundError:
        trusted, readable = [], False
    except OSError as fault:
        raise Refused(f"{home} cannot be read ({fault.strerror}): run this as root, or as the agent's user") from fault
    if not trusted or not readable:
        cure = "start its agent with this configuration; if that runs, its log and eco doctor say what it waits for"
        raise Unavailable(f"this node has no certificate in {home} yet: {cure}")
    return contexts.client(home / "node.pem", "".join(trusted))


def with_certificate(certificate: Path) -> SSLContext:
    """With what `eco tls issue` has made: the key and ca.crt lie beside the certificate. Raises `Corrupt`,
    `Unavailable`."""
    authority = certificate.with_name("ca.crt")
    try:
        trusted = authority.read_text()
    except OSError as fault:
        raise Unavailable(f"{authority} cannot be read: {fault.strerror}") from fault
    return contexts.client(certificate, trusted, certificate.with_suffix(".key"))
