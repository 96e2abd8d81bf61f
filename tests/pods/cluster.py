"""A release of the chart on a whole Kubernetes cluster, and a person's hands on it: `helm`, `kubectl` and nothing else.

What the cluster is like, the environment says: KUBECONFIG, IMAGE (which its nodes have), STORAGE_CLASS, and HELM.
"""

from __future__ import annotations

import json
import os
import re
import subprocess
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from tests.e2e.ledger import Lineages
from tests.e2e.patience import eventually

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

CHART = "chart"
NAME = "etcd"
FULL = f"{NAME}-eco"
"""What the chart calls everything of that release."""
IMAGE = os.environ.get("IMAGE", "localhost/eco:test")
CLEAR = {f"{side}-transport-security": {"auto-tls": False} for side in ("client", "peer")}
"""`config.etcd` without TLS."""

BIRTH = 180.0
"""Seconds for pods to be scheduled, started and ready: the API server, the kubelet and all pods may share two cores."""


class CommandError(Exception):
    """What a program said when it failed."""


def run(*words: str, given: str | None = None, timeout: float = 120) -> str:
    """The output of a program. Raises `CommandError`."""
    try:
        done = subprocess.run(words, input=given, capture_output=True, text=True, timeout=timeout, check=False)
    except subprocess.TimeoutExpired as late:
        raise CommandError(f"{' '.join(words[:6])}: no end within {timeout:g} s") from late
    if done.returncode:
        raise CommandError(f"{' '.join(words[:6])}: {done.stderr.strip() or done.stdout.strip()}")
    return done.stdout


def pod(ordinal: int) -> str:
    return f"{FULL}-{ordinal}"


def names(size: int) -> list[str]:
    return [pod(ordinal) for ordinal in range(size)]


def image_values(image: str) -> dict[str, object]:
    repository, _, tag = image.rpartition(":")
    return {"image.repository": repository, "image.tag": tag}


@dataclass
class Release:
    """`helm install etcd chart` in a namespace of its own, and what happens to it."""

    namespace: str
    values: dict[str, object] = field(default_factory=dict)
    chart: str = field(default=CHART, kw_only=True)

    # ------------------------------------------------------------ helm

    def helm(self, *words: str, timeout: float = 600) -> str:
        return run(os.environ.get("HELM", "helm"), *words, "-n", self.namespace, timeout=timeout)

    def install(self) -> None:
        """As docs/kubernetes.md says, with what this cluster needs."""
        self.helm("install", NAME, self.chart, *self._set())

    def upgrade(self, **further: object) -> None:
        """`helm upgrade`, which keeps the values so far; `a__b=1` is the value `a.b`."""
        self.values |= {name.replace("__", "."): value for name, value in further.items()}
        self.helm("upgrade", NAME, self.chart, *self._set())

    def rolled(self) -> None:
        """Wait until every pod is of the newest settings."""
        self.kubectl("rollout", "status", f"statefulset/{FULL}", "--timeout=10m", timeout=620)

    @contextmanager
    def one_at_a_time(self) -> Iterator[None]:
        """Meanwhile one of three members is missing at times, and never two."""
        each = "jsonpath=0{.status.readyReplicas}{'\\n'}"
        words = ("kubectl", "-n", self.namespace, "get", "statefulset", FULL, "--watch", "-o", each)
        with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as watch:
            try:
                yield
            finally:
                watch.terminate()
            ready = [int(line) for line in watch.communicate()[0].split()]
        assert min(ready) == 2, ready

    def uninstall(self) -> None:
        self.helm("uninstall", NAME, "--wait", "--timeout", "5m")

    def _set(self) -> list[str]:
        sized = {"persistence.storageClass": os.environ.get("STORAGE_CLASS", ""), "persistence.size": "1Gi"}
        values = {**image_values(IMAGE), **sized, "resources": {}, **self.values}
        return [word for name, value in values.items() for word in ("--set-json", f"{name}={json.dumps(value)}")]

    # ------------------------------------------------------------ kubectl

    def kubectl(self, *words: str, given: str | None = None, timeout: float = 120) -> str:
        return run("kubectl", "-n", self.namespace, *words, given=given, timeout=timeout)

    def get(self, *words: str) -> dict[str, Any]:
        found: dict[str, Any] = json.loads(self.kubectl("get", *words, "-o", "json"))
        return found

    def apply(self, *documents: dict[str, Any]) -> None:
        self.kubectl("apply", "-f", "-", given="\n---\n".join(map(json.dumps, documents)))

    def pods(self) -> dict[str, dict[str, Any]]:
        """The members' pods, by name."""
        found = self.get("pods", "-l", f"app.kubernetes.io/instance={NAME}")["items"]
        return {each["metadata"]["name"]: each for each in found}

    def uids(self) -> dict[str, str]:
        return {name: each["metadata"]["uid"] for name, each in self.pods().items()}

    def ready(self) -> list[str]:
        """The names of the pods that are."""
        states = {name: each["status"].get("conditions", []) for name, each in self.pods().items()}
        return sorted(n for n, of in states.items() if any(c["type"] == "Ready" and c["status"] == "True" for c in of))

    def nodes(self) -> list[str]:
        """Those that take pods."""
        free = [each for each in self.get("nodes")["items"] if not each["spec"].get("taints")]
        return [each["metadata"]["name"] for each in free]

    def placed(self) -> dict[str, str]:
        """The node of each."""
        return {name: each["spec"].get("nodeName", "") for name, each in self.pods().items()}

    def etcdctl(self, ordinal: int, *words: str) -> str:
        """In that pod, in clear text."""
        return self.kubectl("exec", pod(ordinal), "--", "etcdctl", *words)

    def scale(self, size: int) -> None:
        self.kubectl("scale", f"statefulset/{FULL}", f"--replicas={size}")

    def kill(self, *ordinals: int) -> None:
        """These pods end at once, without a word."""
        self.kubectl("delete", "pod", *map(pod, ordinals), "--grace-period=0", "--force")

    def lose(self, *ordinals: int) -> None:
        """These pods end at once, and their claims with them."""
        self.kubectl("delete", "pvc", *(f"data-{pod(n)}" for n in ordinals), "--wait=false")
        self.kill(*ordinals)

    # ------------------------------------------------------------ what the agents say

    def status(self) -> dict[str, Any]:
        """`eco status` of whoever answers. Raises `CommandError`."""
        faults = []
        for name in self.ready() or sorted(self.pods()):
            try:
                told: dict[str, Any] = json.loads(self.kubectl("exec", name, "-c", "eco", "--", "sh", "-c", STATUS))
            except (CommandError, ValueError) as fault:
                faults.append(str(fault))
            else:
                return told
        raise CommandError("; ".join(faults) or "there are no pods")

    def pages(self) -> dict[str, dict[str, Any]]:
        """The status pages, by node."""
        return {node["name"]: node["status"] for node in self.status()["nodes"] if node["status"]}

    def versions(self) -> set[str]:
        """Those of the members' etcds."""
        return {row["version"] for page in self.pages().values() for row in page["members"]}

    def is_healthy(self, size: int) -> bool:
        """Whether exactly these pods are ready, are the voters, and find nothing wrong."""
        try:
            if self.ready() != names(size) or len(self.pods()) != size:
                return False
            pages = self.pages()
        except CommandError:
            return False
        voters = [sorted(row["name"] for row in page["members"] if row["role"] == "voter") for page in pages.values()]
        return voters == [names(size)] * size and all(page["situation"] == "SERVING" for page in pages.values())

    def healthy(self, size: int, within: float = BIRTH) -> None:
        eventually(
            lambda: self.is_healthy(size), within, f"{size} members are healthy", explain=self.picture, pause=1.0
        )

    def picture(self) -> str:
        """What a person would look at first."""
        said = []
        for words in (
            ("get", "pods,pvc", "-o", "wide"),
            ("get", "events", "--sort-by=.lastTimestamp"),
            ("logs", "-l", f"app.kubernetes.io/instance={NAME}", "--tail=15", "--prefix"),
        ):
            try:
                said.append(self.kubectl(*words)[-6000:])
            except CommandError as fault:
                said.append(str(fault))
        return "\n".join(["", *said])

    # ------------------------------------------------------------ what they ask

    @contextmanager
    def counted(self) -> Iterator[Callable[[], int]]:
        """How many requests of its pods the API server has taken: they are counted as a flow of their own."""
        accounts = {"kind": "ServiceAccount", "serviceAccount": {"name": "*", "namespace": self.namespace}}
        anything = {"apiGroups": ["*"], "resources": ["*"], "namespaces": ["*"], "clusterScope": True, "verbs": ["*"]}
        spec = {
            "matchingPrecedence": 100,
            "priorityLevelConfiguration": {"name": "workload-low"},
            "rules": [{"subjects": [accounts], "resourceRules": [anything]}],
        }
        schema = {"apiVersion": "flowcontrol.apiserver.k8s.io/v1", "kind": "FlowSchema", "spec": spec}
        self.apply({**schema, "metadata": {"name": self.namespace}})
        counter = "apiserver_flowcontrol_dispatched_requests_total"
        series = re.compile(rf'^{counter}{{flow_schema="{self.namespace}".* (\d+)$', re.MULTILINE)
        try:
            yield lambda: sum(map(int, series.findall(self.kubectl("get", "--raw", "/metrics"))))
        finally:
            self.kubectl("delete", "flowschema", self.namespace)

    # ------------------------------------------------------------ the records

    def charters(self) -> list[dict[str, Any]]:
        """Those that found a generation, by number: from the ConfigMaps, or from the directory that is the store."""
        if place := self.values.get("config.snapshot.dir"):
            read = [json.loads(line) for line in self._exec(f"for f in {place}/*/charters/*; do {ONE_LINE}; done")]
        else:
            maps = self.get("configmap", "-l", f"eco-records={FULL}")["items"]
            keyed = {each["metadata"]["annotations"]["eco/key"]: each["data"]["object"] for each in maps}
            read = [json.loads(keyed[key]) for key in sorted(keyed) if "/charters/" in key]
        return [charter for charter in read if charter["verdict"] == "founds"]

    def _exec(self, script: str) -> list[str]:
        """The lines that a shell in a member's pod writes."""
        return self.kubectl("exec", min(self.pods()), "-c", "eco", "--", "sh", "-c", script).splitlines()


ONE_LINE = 'tr -d "\\n" <"$f"; echo'
STATUS = "eco status --output json || true"
"""Its exit code tells how healthy the cluster is, and so does what it says."""


def lineages(charters: list[dict[str, Any]]) -> Lineages:
    """What they say: which clusters there were, and what each may have lost."""
    kept: dict[str, int] = {}
    for at, charter in enumerate(charters):
        if loss := charter.get("loss"):
            for earlier in charters[:at]:
                name = earlier["cluster_id"]
                kept[name] = min(loss["revision"], kept.get(name, loss["revision"]))
    return Lineages(tuple(charter["cluster_id"] for charter in charters), kept)
