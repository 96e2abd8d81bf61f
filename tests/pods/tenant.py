"""A kube-apiserver of its own whose store is the release: the client that forgives least.

It runs in the witness's pod, with its certificate, and is never restarted. It is made to take objects all the time.
"""

from __future__ import annotations

import json
import shlex
from pathlib import Path
from typing import TYPE_CHECKING, Any

from tests.e2e.gateway import CLIENT_PORT, JUDGE
from tests.e2e.patience import eventually
from tests.kubernetes.control_plane import PATIENCE, flags, program
from tests.pods.cluster import FULL, CommandError, run
from tests.pods.objects import PLACE, PORT, TOKEN
from tests.pods.witness import POD

if TYPE_CHECKING:
    from tests.pods.cluster import Release

CACHED = "resourceVersion=0"
"""Has it answer from what it remembers."""
SERVICE = 60.0
"""Seconds for it to work again after a fault: it has its own patience with connections that broke."""


class Tenant:
    """Such an API server. The witness of the release has to run."""

    def __init__(self, release: Release) -> None:
        self._release = release

    def start(self) -> None:
        store = f"https://{FULL}.{self._release.namespace}.svc:{CLIENT_PORT}"
        papers = {"cafile": "ca.crt", "certfile": f"{JUDGE}.crt", "keyfile": f"{JUDGE}.key"}
        words = flags(Path(PLACE), PORT, store) + [f"--etcd-{of}=/witness/papers/{name}" for of, name in papers.items()]
        self._shell(f"mkdir {PLACE} && echo '{run('openssl', 'genrsa', '2048')}' >{PLACE}/accounts.key")
        self._shell(f"echo {TOKEN},person,1,system:masters >{PLACE}/tokens.csv")
        self._release.kubectl("cp", str(Path(program()).resolve()), f"{POD}:{PLACE}/kube-apiserver")
        self._shell(f"chmod +x {PLACE}/kube-apiserver; {PLACE}/kube-apiserver {shlex.join(words)} >{PLACE}/log 2>&1 &")
        self._shell(f"touch {PLACE}/taken; python -m tests.pods.objects >{PLACE}/taken 2>{PLACE}/errors &")
        self.flowing(PATIENCE)

    def taken(self) -> dict[str, int]:
        """The objects that it has acknowledged, and etcd's revision of each."""
        return {name: int(at) for name, at in map(str.split, self._shell(f"cat {PLACE}/taken").splitlines())}

    def flowing(self, within: float = SERVICE) -> None:
        """Wait until it has taken an object that was asked for after this call."""
        enough = len(self.taken()) + 2
        eventually(
            lambda: len(self.taken()) >= enough, within, "the tenant takes objects", explain=self._log, pause=1.0
        )

    def missing(self) -> dict[str, int]:
        """What it has taken and does not show, once it works and remembers what its store holds."""
        self.flowing()
        taken = self.taken()

        def shown() -> set[str]:
            stored, remembered = (self._listed(how) & set(taken) for how in ("", CACHED))
            return stored if stored == remembered else set()

        there = eventually(shown, SERVICE, "the tenant remembers what is stored", explain=self._log, pause=1.0)
        return {name: at for name, at in taken.items() if name not in there}

    def ask(self, query: str) -> Any:
        """Its answer about the objects. Raises `CommandError`."""
        return json.loads(self._shell(f"python -m tests.pods.objects {shlex.quote(query)}"))

    def _listed(self, how: str) -> set[str]:
        try:
            return {each["metadata"]["name"] for each in self.ask(how)["items"]}
        except CommandError:
            return set()

    def _log(self) -> str:
        return self._shell(f"tail -c 4000 {PLACE}/log {PLACE}/errors")

    def _shell(self, script: str) -> str:
        return self._release.kubectl("exec", POD, "--", "sh", "-c", script)
