"""Who reaches whom, on a cluster that enforces NetworkPolicies: POLICIES says that it does.

The release is as closed as it can be: both ways, with etcd's users on, and with its data in memory.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

import pytest

from tests.e2e.patience import eventually
from tests.pods.cluster import FULL, IMAGE, NAME, Release, pod

if TYPE_CHECKING:
    from collections.abc import Callable

pytestmark = pytest.mark.skipif(not os.environ.get("POLICIES"), reason="POLICIES does not say that they are enforced")

STATUS, CLIENT, PEER, METRICS = PORTS = (2378, 2379, 2380, 2381)
KNOCK = f"""
import socket, sys
socket.setdefaulttimeout(1)
print(*(port for port in {PORTS} if not socket.socket().connect_ex((sys.argv[1], port))))
"""


@pytest.fixture(scope="module")
def release(new_release: Callable[..., Release]) -> Release:
    """Beside it a stranger and a client, which listen on the peers' port."""
    release = new_release(
        networkPolicy__allowExternal=False,
        networkPolicy__egress__enabled=True,
        config__etcd={"init-acl": {"root-password": "sesame"}},
        persistence__enabled=False,
        persistence__medium="Memory",
    )
    listens = {"name": "any", "image": IMAGE, "command": ["python", "-m", "http.server", str(PEER)]}
    spec = {"containers": [listens], "terminationGracePeriodSeconds": 1}
    for name, labels in {"stranger": {}, "client": {f"{FULL}-client": "true"}}.items():
        release.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": labels}, "spec": spec})
    release.kubectl("wait", "--for=condition=Ready", "pod/stranger", "pod/client", "--timeout=100s")
    return release


def reaches(release: Release, caller: str, called: str, *ports: int) -> None:
    """One pod finds these ports of another open, and no others."""
    address = release.get("pod", called)["status"]["podIP"]

    def found() -> str:
        return release.kubectl("exec", caller, "--", "python", "-c", KNOCK, address)

    what = f"{caller} reaches {ports} of {called}"
    eventually(lambda: {*map(int, found().split())} == {*ports}, 15, what, explain=found, pause=1.0)


def test_only_members_reach_the_peers_port_and_only_clients_etcd(release: Release) -> None:
    for member in (pod(1), pod(2)):
        reaches(release, pod(0), member, *PORTS)
        reaches(release, "client", member, STATUS, CLIENT, METRICS)
        reaches(release, "stranger", member, STATUS, METRICS)


def test_members_reach_no_stranger(release: Release) -> None:
    reaches(release, "client", "stranger", PEER)
    reaches(release, pod(0), "stranger")


def test_the_closed_release_tests_itself(release: Release) -> None:
    release.helm("test", NAME, "--timeout", "3m")


def test_a_member_is_replaced_in_a_namespace_that_denies_everything(release: Release) -> None:
    spec = {"podSelector": {}, "policyTypes": ["Ingress", "Egress"]}
    denial = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "spec": spec}
    release.apply({**denial, "metadata": {"name": "nothing"}})
    reaches(release, "client", "stranger")
    before = release.uids()

    release.kill(1)

    eventually(lambda: release.uids() != before, 60, "the pod is gone, and its data with it")
    release.healthy(3)
    assert len(release.charters()) == 1
    release.kubectl("delete", "networkpolicy", "nothing")


def test_by_default_everybody_is_a_client_and_nobody_a_peer(release: Release) -> None:
    release.upgrade(networkPolicy__allowExternal=True, networkPolicy__egress__enabled=False)

    reaches(release, "stranger", pod(0), STATUS, CLIENT, METRICS)
    reaches(release, pod(0), "stranger", PEER)
