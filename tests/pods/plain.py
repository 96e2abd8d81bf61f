"""A StatefulSet of plain etcds with a static list of members, as people write one themselves."""

from __future__ import annotations

import os
from dataclasses import dataclass, field

from tests.pods.cluster import FULL, IMAGE, NAME, Release, names

LABELS = {"app.kubernetes.io/instance": NAME, "app.kubernetes.io/name": "etcd"}


@dataclass
class Plain(Release):
    """Everything has the names that the chart gives it, but for the headless Service if it is another."""

    service: str = f"{FULL}-members"
    user: int = 2379
    flags: dict[str, str] = field(default_factory=dict)
    """Further ones of etcd, or others."""
    peers: str = "http"

    def install(self) -> None:
        """Its headless Service and the StatefulSet."""
        service = {"clusterIP": "None", "publishNotReadyAddresses": True, "selector": LABELS, "ports": [{"port": 2379}]}
        container = {
            "name": "etcd",
            "image": IMAGE,
            "command": ["etcd", *(f"--{flag}={value}" for flag, value in self._flags().items())],
            "env": [{"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}],
            "readinessProbe": {"httpGet": {"path": "/readyz", "port": 2381}, "periodSeconds": 2, "timeoutSeconds": 2},
            "volumeMounts": [{"name": "data", "mountPath": "/var/lib/etcd"}],
        }
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        if of := os.environ.get("STORAGE_CLASS"):
            claim["storageClassName"] = of
        pods = {
            "shareProcessNamespace": True,  # so that etcd can be killed by who stands beside it
            "securityContext": {"runAsUser": self.user, "fsGroup": self.user},
            "containers": [container],
        }
        stateful = {
            "replicas": 3,
            "serviceName": self.service,
            "podManagementPolicy": "Parallel",
            "selector": {"matchLabels": LABELS},
            "template": {"metadata": {"labels": LABELS}, "spec": pods},
            "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
        }
        self.apply(
            {"apiVersion": "v1", "kind": "Service", "metadata": {"name": self.service}, "spec": service},
            {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": FULL}, "spec": stateful},
        )

    def _flags(self) -> dict[str, str]:
        return {
            "name": "$(POD_NAME)",
            "data-dir": "/var/lib/etcd/data",
            "listen-client-urls": "http://0.0.0.0:2379",
            "advertise-client-urls": f"http://$(POD_NAME).{self.service}:2379",
            "listen-peer-urls": f"{self.peers}://0.0.0.0:2380",
            "initial-advertise-peer-urls": f"{self.peers}://$(POD_NAME).{self.service}:2380",
            "listen-metrics-urls": "http://0.0.0.0:2381",
            "initial-cluster": ",".join(f"{name}={self.peers}://{name}.{self.service}:2380" for name in names(3)),
            **self.flags,
        }
