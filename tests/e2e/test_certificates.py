"""Certificates that run out, and are renewed under a living cluster (row 46)."""

from __future__ import annotations

import json
import re
from datetime import UTC, datetime
from typing import TYPE_CHECKING

import pytest

from tests.e2e.patience import eventually
from tests.e2e.test_made_certificates import SecureFleet
from tests.papers import Papers

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from tests.e2e.harness import Fleet, Node

pytestmark = pytest.mark.long

LIFE = 20.0
"""Seconds for which the first certificates are good: a birth on a busy machine, and a little."""


def names(node: Node) -> str:
    """What its certificate is good for: on loopback, etcd's connections to its peers come from 127.0.0.1."""
    return f"IP:{node.address},IP:127.0.0.1"


def test_members_outlive_the_certificates_that_they_began_with_row46(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet()
    papers = Papers(fleet.directory)
    ends = datetime.now(UTC)
    for name, node in fleet.nodes.items():
        ends = papers.make(name, alternative=names(node), seconds=LIFE)
        files = {"cert-file": f"{name}.pem", "key-file": f"{name}.key", "trusted-ca-file": "ca.pem"}
        security = {key: str(fleet.directory / file) for key, file in files.items()}
        node.extra = {"etcd": {"peer-transport-security": {**security, "peer-client-cert-auth": True}}}
        fleet.configure(node)
    fleet.born()
    ids, since = fleet.ids(), fleet.ledger.flowing()

    for name, node in fleet.nodes.items():
        papers.make(name, alternative=names(node))
    eventually(lambda: datetime.now(UTC) > ends, LIFE, "the first certificates have run out")
    assert fleet.ledger.failures(since) == []
    for node in fleet.nodes.values():
        node.kill_etcd()
        node.serves(within=10)
        fleet.healthy(within=20)

    assert fleet.ids() == ids
    fleet.ledger.settle()


def complaints(node: Node, since: int) -> Iterator[str]:
    """What its etcd has said of TLS since its log had this length, other than in passing or of a caller who gave up."""
    for line in (node.data / "eco" / "etcd.log").read_bytes()[since:].splitlines():
        level = json.loads(line)["level"] if line.startswith(b"{") else "warn"  # gRPC writes plain lines
        grave = level != "info" and b"connection reset by peer" not in line
        if grave and re.search(rb"tls|x509|certificate|rejected connection", line):
            yield line.decode()


def test_no_etcd_complains_while_all_certificates_are_renewed_again_and_again(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(kind=SecureFleet, extra={"tls": {"life": "90s"}}).born(within=90)
    nodes = fleet.nodes.values()
    ids, since = fleet.ids(), fleet.ledger.flowing()
    logs = {node.name: (node.data / "eco" / "etcd.log").stat().st_size for node in nodes}

    def ends() -> float:
        shown = [one for node in nodes for one in node.status()["certificates"] if one["use"] == "node"]
        return min(float(one["ends"]) for one in shown)

    first = ends()
    eventually(lambda: ends() > first + 2 * 90, 400, "no certificate is left that the first have known")

    assert fleet.ledger.failures(since) == []
    assert [line for node in nodes for line in complaints(node, logs[node.name])] == []
    assert fleet.ids() == ids
    fleet.settle()
