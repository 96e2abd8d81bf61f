"""How to call a dev cluster: its agents, and its etcds with any client."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from eco.cli.calling import with_certificate
from eco.cli.dev.home import last_line
from eco.cli.survey import of
from eco.config import load
from eco.core.sight import Known
from eco.errors import EcoError
from eco.status.client import authority

if TYPE_CHECKING:
    from eco.cli.dev.home import Home
    from eco.cli.survey import Endpoint, Survey

ME = "dev"
"""Who works with the cluster, by the certificate in its directory."""


def agents(home: Home) -> tuple[Endpoint, ...]:
    """Where the agents answer. Raises `EcoError` when no cluster was made here."""
    tls = with_certificate(home.papers / f"{ME}.crt") if home.papers.is_dir() else None
    return of(home.listing().instances, tls)


def uncertified(home: Home) -> str:
    """What to do where TLS was turned on in a cluster that was begun without, or where the nodes have another
    authority than my certificate is of; "" elsewhere."""
    for node in (home.node(each.name) for each in home.listing().instances):
        with suppress(EcoError, OSError):  # its agent tells what is wrong with a file
            issue = f"eco tls issue --user {ME} --role operator --out {home.papers} --config {node.config}"
            if home.papers.is_dir():
                theirs = [path.read_text() for path in (node.data / "eco" / "tls").glob("ca-*.crt")]
                if theirs and not any(each in (home.papers / "ca.crt").read_text() for each in theirs):
                    return f"{node.name} has another authority than the certificate of eco dev is of: {issue}"
            elif load(node.config, runs=False).etcd.own_tls:
                return f"{node.name} has auto-tls, and eco dev calls in clear text until it has a certificate: {issue}"
    return ""


def unspoken(home: Home, name: str) -> str:
    """What an agent waits for that has no certificate, and so no port to say it on; "" of any other."""
    node = home.node(name)
    with suppress(OSError):
        if home.papers.is_dir() and not (node.data / "eco" / "tls" / "node.pem").exists():
            warning = last_line(node.log).partition(" WARNING ")[2]
            return warning and f"its log says: {warning}"
    return ""


def page(home: Home, survey: Survey) -> str:
    """A link for a browser on this machine to the status page of the first node that answers; "" while none does. The
    agent's token is in it, which changes with the node's data."""
    scheme = "https" if home.papers.is_dir() else "http"
    for seen in survey:
        if isinstance(seen.answer, Known) and (token := home.node(seen.name).token()):
            return f"{scheme}://{ME}:{token}@{seen.endpoint.address}/sign-in"
    return ""


def etcdctl_options(home: Home) -> dict[str, str]:
    """What etcdctl has to be told: every node's client URL, and my certificate."""
    secure = home.papers.is_dir()
    scheme = "https" if secure else "http"
    places = [f"{scheme}://{authority(each.address, each.client_port)}" for each in home.listing().instances]
    files = {"cacert": "ca.crt", "cert": f"{ME}.crt", "key": f"{ME}.key"} if secure else {}
    return {"endpoints": ",".join(places)} | {name: str(home.papers / file) for name, file in files.items()}
