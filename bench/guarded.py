"""Writes over TLS: a fleet whose certificates make themselves, beside etcds that were given the same files by hand."""

from __future__ import annotations

import subprocess
import sys
from typing import TYPE_CHECKING

from bench.duel import Bar, Duel
from bench.ground import Ground
from bench.sides import NAMES, PATIENCE, TIMINGS, leads
from tests.e2e.gateway import Etcd, papers_of
from tests.e2e.harness import Fleet
from tests.e2e.patience import eventually
from tests.e2e.plain import PlainEtcd, ports_of
from tests.support import Addresses

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from bench.ground import Scale


class SecureFleet(Fleet):
    """It speaks TLS whatever the others do."""

    secure = True


class Guarded(Ground):
    """Both live through all rounds. The nodes' certificates are good for the plain members' addresses, too."""

    def __init__(self, scale: Scale) -> None:
        super().__init__(scale)
        self.loopback = Addresses()
        self.of = {name: self.loopback.fresh().host for name in NAMES}
        extra = {**TIMINGS, "tls": {"names": list(self.of.values())}}
        self.fleet = SecureFleet(self.sub() / "fleet", NAMES, extra=extra)
        self.fleet.bystander.close()  # nobody asks the other side either
        self.papers = papers_of(self.fleet.directory)
        self.fleet.start()
        self.fleet.healthy(PATIENCE)
        self.plain = [self.by_hand(name) for name in NAMES]
        initial = {node.name: _secure(node.peer_url) for node in self.plain}
        for node in self.plain:
            node.start(initial)

    def by_hand(self, name: str) -> PlainEtcd:
        """An etcd with the certificates of a node, told about them as its agent tells its own."""
        own = self.fleet[name].data / "eco" / "tls"
        client, peer, metrics = map(_secure, ports_of(self.of[name]))
        urls = {"client-urls": client, "peer-urls": peer, "metrics-urls": metrics}
        more = [f"--listen-{which}={url}" for which, url in urls.items()]
        more += [f"--advertise-client-urls={client}", f"--initial-advertise-peer-urls={peer}"]
        for side in ("", "peer-"):
            more += [f"--{side}{which}-file={own / 'node.pem'}" for which in ("cert", "key")]
            more += [f"--{side}trusted-ca-file={own / 'ca-1.crt'}", f"--{side}client-cert-auth"]
        more.append("--peer-cert-allowed-cn=eco")
        return PlainEtcd(name, self.of[name], self.path / f"plain-{name}", tuple(more))

    def leader(self) -> str:
        """The address of the plain member that leads, once one does."""

        def find() -> str | None:
            return next((host for host in self.of.values() if leads(Etcd(host, papers=self.papers))), None)

        return eventually(find, PATIENCE, "a plain member leads")

    def close(self) -> None:
        """Kill everything."""
        self.fleet.close()
        for node in self.plain:
            node.close()
        self.loopback.close()
        super().close()


class Writes(Duel[Guarded]):
    """Small puts by 32 clients' turns to the leader, over TLS, in milliseconds each; the peer: etcd by hand."""

    name = "tls-writes"
    row = "B13"
    bar = Bar(times=1.05, sane=100)
    unit = "ms a put"

    def round(self, order: Sequence[str]) -> Mapping[str, float]:
        """Both at a time, in bursts that take turns: a disk's speed changes from one second to the next."""
        self.ground.settled(lambda: self.ground.fleet.healthy(PATIENCE))
        leaders = {"eco": self.ground.fleet.leader().address, "peer": self.ground.leader()}
        words = ["bench.writers", "race", str(self.ground.papers), str(self.ground.scale.puts)]
        argv = [sys.executable, "-m", *words, *(leaders[side] for side in order)]
        said = subprocess.run(argv, check=True, capture_output=True, text=True).stdout.split()
        milliseconds = [float(word) * 1000 for word in said]
        self.note(**{f"{side}_p99_ms": late for side, late in zip(order, milliseconds[1::2], strict=True)})
        return dict(zip(order, milliseconds[::2], strict=True))


def _secure(url: str) -> str:
    return url.replace("http:", "https:")
