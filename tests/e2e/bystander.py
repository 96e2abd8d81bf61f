"""The witness of every fleet, also of one that has to stay without load: it writes nothing itself.

It asks every endpoint ever used for a linearizable read, which only a cluster answers that could take a write. And it
keeps what a test has written by hand, as the ledger does for the load.
"""

from __future__ import annotations

import threading
import time
from contextlib import suppress
from itertools import permutations
from typing import TYPE_CHECKING, Any

from tests.e2e.gateway import NoAnswerError, decode, encode, hexadecimal
from tests.e2e.ledger import Answered, LostWritesError, Put, SplitBrainError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from tests.e2e.gateway import Etcd
    from tests.e2e.ledger import Lineages

PACE = 0.5
"""Seconds between two rounds, and that an endpoint has for its answer."""


class Bystander:
    """Asks the `endpoints` of each moment, between `start` and `close`."""

    def __init__(self, endpoints: Callable[[], Iterable[Etcd]]) -> None:
        self.reads: list[Answered] = []
        self._written: dict[str, Put] = {}
        self._endpoints = endpoints
        self._closing = threading.Event()
        self._thread = threading.Thread(target=self._watch, daemon=True)

    def start(self) -> None:
        self._thread.start()

    def close(self) -> None:
        self._closing.set()
        if self._thread.ident is not None:
            self._thread.join(30)

    def _watch(self) -> None:
        while not self._closing.wait(PACE):
            for etcd in self._endpoints():
                begun = time.monotonic()
                with suppress(NoAnswerError, OSError):  # certificates may be in the middle of being replaced
                    header = etcd.call("kv/range", {"key": encode("bystander")}, PACE)["header"]
                    self.reads.append(Answered(etcd.address, begun, time.monotonic(), *_identity(header)))

    def overhear(self, path: str, body: dict[str, Any], answer: dict[str, Any]) -> None:
        """A call of the test was answered."""
        if path == "kv/put":
            key, header, now = decode(body["key"]), answer["header"], time.monotonic()
            written = (int(header["revision"]), key, decode(body["value"]))
            self._written[key] = Put("the test", now, now, *_identity(header), *written)
        elif path == "kv/deleterange":
            self._written.pop(decode(body["key"]), None)

    def check_lineage(self) -> None:
        """No cluster served both before and after another one did. Raises `SplitBrainError`."""
        reads = [*self.reads]
        first, last = {one.cluster_id: one for one in reversed(reads)}, {one.cluster_id: one for one in reads}
        for one, other in permutations(first, 2):
            if first[one].ended < first[other].ended < last[one].begun:
                raise SplitBrainError(f"two lineages served: {last[one]} was begun after {first[other]}")

    def audit(self, etcd: Etcd, lineages: Lineages) -> None:
        """The last acknowledged write to each key is there, or a later one, or its loss was told.

        Raises `LostWritesError`, `NoAnswerError`.
        """
        found = [(put, etcd.get(put.key)) for put in self._written.values() if not lineages.excuses(put)]
        missing = [put for put, pair in found if pair is None or pair.revision < put.revision]
        wrong = [put for put, pair in found if pair and pair.revision == put.revision and pair.value != put.value]
        if missing or wrong:
            raise LostWritesError(missing, wrong)


def _identity(header: dict[str, str]) -> tuple[str, str, int]:
    return hexadecimal(header["cluster_id"]), hexadecimal(header["member_id"]), int(header.get("raft_term", 0))
