"""What runs already comes under the chart: the same claims, one pod after the other, and the cluster goes on."""

from __future__ import annotations

import logging

from tests.e2e.patience import eventually
from tests.pods.cluster import NAME, CommandError, Release, lineages
from tests.pods.plain import Plain
from tests.pods.takeover import take_over

log = logging.getLogger(__name__)


def speaks_tls(release: Release) -> bool:
    """Whether every member is known to its peers by such an address alone."""
    try:
        members = release.etcdctl(0, "member", "list").splitlines()
    except CommandError:
        return False
    return all("http://" not in member.split(", ")[3] for member in members)


def test_a_plain_statefulset_is_taken_over_pod_by_pod_and_then_learns_tls(namespace: str) -> None:
    plain = Plain(namespace, service="plain")
    plain.install()
    plain.rolled()

    release, witness = take_over(plain)
    for size in (4, 3):  # its claim stays, and nobody may wait for it
        release.scale(size)
        release.healthy(size)
    since = witness.flowing()
    both = {"client-transport-security": {"clear-text": True}}
    release.upgrade(config__etcd=both, networkPolicy__enabled=True)
    release.rolled()

    eventually(lambda: speaks_tls(release), 180, "the members speak TLS", explain=release.picture, pause=2.0)
    release.healthy(3)
    witness.flowing()
    log.info("TLS turned on: %.1f s without an acknowledged write", witness.gap(since))
    assert witness.judge(lineages(release.charters())) == ()
    release.helm("test", NAME, "--timeout", "3m")
