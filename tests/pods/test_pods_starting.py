"""A pod that is deleted while it starts: a container's first process hears no signal that it does not handle yet."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.e2e.patience import eventually
from tests.pods.cluster import pod

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.pods.cluster import Release

SLOW = "import os, time; time.sleep(10 if os.getpid() == 1 else 0)"
"""Python as it starts on a crowded node, or from a cold disk."""


def runs(release: Release) -> bool:
    containers = release.pods().get(pod(2), {}).get("status", {}).get("containerStatuses", [])
    return any("running" in each["state"] for each in containers)


def test_it_does_not_live_out_its_grace_period(new_release: Callable[..., Release]) -> None:
    release = new_release(
        extraEnv=[{"name": "PYTHONPATH", "value": "/slow"}],
        extraVolumes=[{"name": "slow", "configMap": {"name": "slow", "optional": True}}],
        extraVolumeMounts=[{"name": "slow", "mountPath": "/slow"}],
    )
    release.kubectl("create", "configmap", "slow", f"--from-literal=sitecustomize.py={SLOW}")
    release.kubectl("delete", "pod", pod(2))
    eventually(lambda: runs(release), 90, "its successor runs", explain=release.picture)
    assert release.kubectl("logs", pod(2)) == ""
    starting = release.uids()[pod(2)]

    release.kubectl("delete", "pod", pod(2), "--wait=false")

    eventually(lambda: release.uids().get(pod(2)) != starting, 45, "it has ended", explain=release.picture)
