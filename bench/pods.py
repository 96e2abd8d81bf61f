"""The chart beside a bare StatefulSet of three etcds, on the cluster that KUBECONFIG names, with the same image.

    python -m bench.pods [--n ROUNDS]

What it needs, and the variables that it reads, are those of `make e2e-kubernetes`.
"""

from __future__ import annotations

import argparse
import json
import time
from abc import abstractmethod
from contextlib import closing
from typing import TYPE_CHECKING

from bench.duel import Bar, Duel, Result, table
from bench.ground import Ground, Scale
from tests.pods.cluster import Release, pod, run
from tests.pods.plain import Plain
from tests.pods.witness import Witness

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

KILL = 'for p in /proc/[0-9]*; do read -r name <$p/comm; [ "$name" != etcd ] || kill -9 "${p#/proc/}"; done'


class Charted(Release):
    """The chart as it is."""

    secure = True

    def behead(self) -> None:
        """Delete the leader's pod."""
        (page, *_) = self.pages().values()
        self.kubectl("delete", "pod", next(row["name"] for row in page["members"] if row["leader"]))


class Bare(Plain):
    """etcd alone; everything has the names that the chart gives it."""

    secure = False

    def behead(self) -> None:
        """SIGKILL to the etcd that leads."""
        asked = ("etcdctl", "endpoint", "status", "--cluster", "-w", "json")
        told = json.loads(self.kubectl("exec", pod(0), "--", *asked))
        leads = next(one for one in told if one["Status"]["leader"] == one["Status"]["header"]["member_id"])
        self.kubectl("exec", leads["Endpoint"].partition("://")[2].partition(".")[0], "--", "sh", "-c", KILL)


KINDS: Mapping[str, type[Charted | Bare]] = {"eco": Charted, "peer": Bare}


class Duet(Duel[Ground]):
    """Each side in a namespace of its own, of which nothing is left."""

    def round(self, order: Sequence[str]) -> Mapping[str, float]:
        """One after the other."""
        return {side: self._alone(KINDS[side]) for side in order}

    def _alone(self, kind: type[Charted | Bare]) -> float:
        name = f"bench-{time.time_ns() % 10**9}"
        run("kubectl", "create", "namespace", name)
        try:
            return self.seconds(kind(name))
        finally:
            run("kubectl", "-n", name, "delete", "statefulset", "--all")
            run("kubectl", "-n", name, "delete", "pod", "--all", "--grace-period=1", "--ignore-not-found")
            run("kubectl", "delete", "namespace", name, "--wait=false")  # takes minutes, and no processor

    @abstractmethod
    def seconds(self, release: Charted | Bare) -> float:
        """What it takes one that is not installed yet."""


class Install(Duet):
    """From the first command to three ready pods, with every image on the nodes."""

    name = "install"
    row = "K1"
    bar = Bar(times=1.5, sane=300)

    def seconds(self, release: Charted | Bare) -> float:
        """Install it."""
        begun = time.monotonic()
        release.install()
        release.rolled()
        return time.monotonic() - begun


class LeaderPod(Duet):
    """The leader's pod is deleted, or the leader killed where there is nobody else: the longest gap in writes."""

    name = "leader-pod"
    row = "K2"
    bar = Bar(times=1.5, sane=60)

    def seconds(self, release: Charted | Bare) -> float:
        """Install it, and have it lose its leader."""
        release.install()
        release.rolled()
        witness = Witness(release, secure=release.secure)
        witness.start()
        since = witness.flowing()
        release.behead()
        release.rolled()
        witness.flowing()
        return witness.gap(since)


def main() -> None:
    """Both duels, and the table."""
    parser = argparse.ArgumentParser(prog="python -m bench.pods", description="the chart beside a bare StatefulSet")
    parser.add_argument("--n", type=int, default=5, help="rounds of each")
    rounds = parser.parse_args().n
    results = [Result(Install), Result(LeaderPod)]
    with closing(Ground(Scale())) as ground:
        for result in results:
            for _ in result.fight(ground, rounds):
                pass
    print(table(results))


if __name__ == "__main__":
    main()
