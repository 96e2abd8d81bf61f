"""The ledger's load in a pod of its own, so that it needs no way from here to the pods: it goes on while the API server
is away, and its book is read afterwards. What it is and how it is judged: `tests.e2e.load`, `tests.e2e.ledger`.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import TYPE_CHECKING

from tests.e2e.gateway import CLIENT_PORT, JUDGE, Pair
from tests.e2e.ledger import Book, Lineages, Put, VoidError
from tests.e2e.patience import eventually
from tests.pods.cluster import FULL, IMAGE, CommandError, names

if TYPE_CHECKING:
    from collections.abc import Sequence

    from tests.pods.cluster import Release

POD = "witness"
PREFIX = "ledger/"
RATE = 40
"""Writes a second: the whole of Kubernetes shares the cores."""
FLOWING = 10
"""Acknowledged writes after which a fault means something."""
CODE = ("tests/e2e/load.py", "tests/e2e/gateway.py", "tests/pods/audit.py", "tests/pods/objects.py")
LARGEST = 5
"""Members that there ever are; all are asked all the time."""


class Witness:
    """A running load and its book. Times are seconds since the start of the machine where it runs."""

    def __init__(self, release: Release, *, secure: bool = True, also: Sequence[str] = ()) -> None:
        """`also` are further hosts to ask, beside the chart's members."""
        self._also = also
        self._release = release
        self._secure = secure
        self._read = 0
        self.book = Book()

    def start(self) -> None:
        if self._secure:
            issue = ("eco", "tls", "issue", "--user", JUDGE, "--secret", JUDGE)
            papers = self._release.kubectl("exec", names(1)[0], "-c", "eco", "--", *issue)
            self._release.kubectl("apply", "-f", "-", given=papers)
        files = {Path(path).name: Path(path).read_text() for path in CODE}
        self._release.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": POD}, "data": files})
        self._release.apply(self._pod())
        self.flowing(120)

    def _pod(self) -> dict[str, object]:
        members = [f"{name}.{FULL}-members.{self._release.namespace}.svc:{CLIENT_PORT}" for name in names(LARGEST)]
        members += [f"{host}:{CLIENT_PORT}" for host in self._also]
        load = f"python -m tests.e2e.load /witness/load/endpoints.json /witness/load/log.jsonl {PREFIX} {RATE}"
        script = f"mkdir -p /witness/load && echo '{json.dumps(members)}' >/witness/load/endpoints.json && exec {load}"
        code = [{"key": Path(path).name, "path": path} for path in CODE]
        shown = {"ca.crt": "ca.crt", "tls.crt": f"{JUDGE}.crt", "tls.key": f"{JUDGE}.key"}
        papers = {"secretName": JUDGE, "items": [{"key": key, "path": path} for key, path in shown.items()]}
        container = {
            "name": POD,
            "image": IMAGE,
            "workingDir": "/code",
            "command": ["sh", "-c", script],
            "volumeMounts": [
                {"name": "code", "mountPath": "/code"},
                {"name": "work", "mountPath": "/witness"},
                *([{"name": "papers", "mountPath": "/witness/papers"}] if self._secure else []),
            ],
        }
        volumes = [
            {"name": "code", "configMap": {"name": POD, "items": code}},
            {"name": "work", "emptyDir": {}},
            *([{"name": "papers", "secret": papers}] if self._secure else []),
        ]
        spec = {
            "restartPolicy": "Never",
            "terminationGracePeriodSeconds": 1,
            "containers": [container],
            "volumes": volumes,
        }
        return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": POD}, "spec": spec}

    def refresh(self) -> Book:
        """Read what has been written since the last time."""
        log = self._ask("tail", "-c", f"+{self._read + 1}", "/witness/load/log.jsonl")
        whole = log[: log.rfind("\n") + 1]
        self._read += len(whole.encode())
        for line in whole.splitlines():
            self.book.enter(line.encode())
        return self.book

    def now(self) -> float:
        return float(self._ask("cut", "-d", " ", "-f1", "/proc/uptime"))

    def flowing(self, within: float = 60) -> float:
        """Wait until writes that begin after this call are acknowledged, one after the other; the time then."""
        since: float | None = None

        def flows() -> bool:
            nonlocal since
            try:
                since = since or self.now()
                return sum(put.begun > since for put in self.refresh().puts) >= FLOWING
            except CommandError:
                return False

        eventually(flows, within, "the load flows", explain=self._release.picture, pause=0.5)
        return self.now()

    def gap(self, since: float) -> float:
        """The longest time without an acknowledged write since then, in seconds."""
        return self.refresh().longest_gap(since, self.now())

    def judge(self, lineages: Lineages) -> tuple[Put, ...]:
        """Nothing acknowledged is lost but what a charter has told; those writes. The clients' Service is asked."""
        book = self.refresh()
        if len(book.puts) < FLOWING:
            raise VoidError(f"void: {len(book.puts)} acknowledged writes")
        book = Book(list(book.puts), list(book.reads), list(book.looks))
        service = f"{FULL}.{self._release.namespace}.svc"
        stored = json.loads(self._ask("python", "-m", "tests.pods.audit", "/witness", service, PREFIX))
        book.check_lineage(lineages)
        book.check_order(lineages)
        return book.compare({key: Pair(key, value, at) for key, (value, at) in stored.items()}, lineages)

    def _ask(self, *words: str) -> str:
        return self._release.kubectl("exec", POD, "--", *words)
