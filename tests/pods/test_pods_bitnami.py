"""Coming from bitnami's chart. It is not run here: plain etcds are set up as its templates do it.

What matters of it: another owner of the files, users with passwords, the clients' Service among every member's
addresses, a policy that lets members call nobody but their like, and objects whose names the chart wants.
"""

from __future__ import annotations

import pytest

from tests.e2e.patience import eventually
from tests.pods.cluster import CLEAR, FULL, NAME, CommandError, Release
from tests.pods.plain import LABELS, Plain
from tests.pods.takeover import take_over

ROOT = "--user=root:sesame"


def like_bitnamis(namespace: str) -> Plain:
    addresses = f"http://$(POD_NAME).{FULL}-headless:2379,http://{FULL}:2379"
    old = Plain(namespace, service=f"{FULL}-headless", user=1001, flags={"advertise-client-urls": addresses})
    named, pods = {"metadata": {"name": FULL}}, {"matchLabels": LABELS}
    egress = [{"to": [{"podSelector": pods}]}, {"ports": [{"port": 53, "protocol": "UDP"}]}]
    policy = {"podSelector": pods, "ingress": [{"ports": [{"port": 2379}, {"port": 2380}]}], "egress": egress}
    budget = {"selector": pods, "minAvailable": "51%"}
    old.apply(
        {"apiVersion": "v1", "kind": "ServiceAccount", **named},
        {"apiVersion": "v1", "kind": "Service", **named, "spec": {"selector": LABELS, "ports": [{"port": 2379}]}},
        {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", **named, "spec": budget},
        {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", **named, "spec": policy},
    )
    old.install()
    old.rolled()
    old.etcdctl(0, "user", "add", "root:sesame")
    old.etcdctl(0, "auth", "enable")
    return old


@pytest.fixture(scope="module")
def release(namespace: str) -> Release:
    """As docs/kubernetes.md says."""
    old = like_bitnamis(namespace)
    old.etcdctl(0, ROOT, "put", "before", "1")
    old.etcdctl(0, ROOT, "auth", "disable")
    old.kubectl("delete", "networkpolicy,poddisruptionbudget,serviceaccount,service", FULL)
    release, _ = take_over(old)
    release.etcdctl(0, "auth", "enable")
    return release


def test_keys_and_users_are_what_they_were(release: Release) -> None:
    assert release.etcdctl(1, ROOT, "get", "before", "--print-value-only").strip() == "1"
    with pytest.raises(CommandError, match="user name is empty"):
        release.etcdctl(1, "get", "before")


def test_a_lost_claim_is_replaced_with_the_users_on(release: Release) -> None:
    before = release.uids()

    release.lose(2)

    eventually(lambda: release.uids() != before, 60, "the pod is gone")
    release.healthy(3)
    assert release.etcdctl(2, ROOT, "get", "before", "--print-value-only").strip() == "1"


@pytest.mark.parametrize(
    ("key", "value"),
    [("root-password", "sesame"), ("root-password-env", "SESAME"), ("root-password-file", "/root-password/SESAME")],
)
def test_the_release_tests_itself_with_roots_password(release: Release, key: str, value: str) -> None:
    secret = {"metadata": {"name": "root"}, "stringData": {"SESAME": "sesame"}}
    release.apply({"apiVersion": "v1", "kind": "Secret", **secret})
    # The members need not be rolled for what only the test's pod is to read.
    release.kubectl("patch", "statefulset", FULL, "-p", '{"spec":{"updateStrategy":{"rollingUpdate":{"partition":3}}}}')

    release.upgrade(
        config__etcd={**CLEAR, "init-acl": {key: value}},
        extraEnvFrom=[{"secretRef": {"name": "root"}}],
        extraVolumes=[{"name": "root", "secret": {"secretName": "root", "defaultMode": 0o440}}],
        extraVolumeMounts=[{"name": "root", "mountPath": "/root-password"}],
    )

    release.helm("test", NAME, "--timeout", "3m")
