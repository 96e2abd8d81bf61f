"""An agent that hangs, or has no memory left: it is started anew, and its etcd is not taken along (row 55)."""

from __future__ import annotations

import http.client
import os
import resource
import socket
import threading
import time
from contextlib import contextmanager, suppress
from itertools import pairwise
from typing import TYPE_CHECKING

import pytest
from google_crc32c import extend

from eco.etcd import tail, wal
from tests.e2e.patience import eventually, throughout
from tests.e2e.processes import memory_bytes
from tests.e2e.recovery import power_off

if TYPE_CHECKING:
    from collections.abc import Iterator

    from tests.e2e.harness import Fleet, Node

pytestmark = pytest.mark.long

PATIENCE = 3.0
"""Seconds of silence after which an agent counts as hung."""
SCARCE = 1 << 20
"""Bytes that an agent may take beyond those that it has."""


@contextmanager
def watched(node: Node) -> Iterator[None]:
    """Its supervisor does what systemd does: it kills an agent that it has not heard for so long."""
    name, before = f"eco-{node.name}-{os.getpid()}", node.env
    node.env = {**before, "NOTIFY_SOCKET": f"@{name}", "WATCHDOG_USEC": str(int(PATIENCE * 1e6))}
    over = threading.Event()
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as heard:
        heard.bind(f"\0{name}")
        node.kill_agent()  # the next one is told of its supervisor
        assert heard.recv(100) == b"WATCHDOG=1"
        heard.settimeout(PATIENCE)

        def watch() -> None:
            while not over.is_set():
                try:
                    heard.recv(100)
                except TimeoutError:
                    node.kill_agent()

        watching = threading.Thread(target=watch)
        watching.start()
        try:
            yield
        finally:
            over.set()
            watching.join()
            node.env = before


def test_an_agent_that_hangs_is_killed_by_its_watchdog_and_its_etcd_goes_on_row55(trio: Fleet) -> None:
    node, ids = trio.leader(), trio.ids()
    etcd = node.etcd_pid()

    with watched(node):
        trio.healthy(within=10)
        since, hung = trio.ledger.flowing(), node.pid
        node.pause_agent()
        eventually(lambda: node.pid not in {hung, None}, 10, "it is another one")
        node.shows("SERVING", within=10)

    trio.healthy(within=10)
    assert (node.etcd_pid(), trio.ids()) == (etcd, ids)
    assert trio.ledger.failures(since) == []


@pytest.mark.parametrize("place", ["member", "eco/old/then/member"])
def test_an_agent_tells_its_watchdog_that_it_lives_while_it_reads_a_long_damaged_log(trio: Fleet, place: str) -> None:
    """That is most of its start. Were it killed for it, the next one would read the log again."""
    node, name = trio["c"], f"eco-reading-{os.getpid()}"
    power_off([node])
    log, end = wal.read_to_end(node.data / "member" / "wal")
    assert end is not None
    with end.segment.open("r+b") as file:
        file.seek(end.offset)
        crc = end.crc
        for index in range(log.last_index + 1, log.last_index + 300_000):
            entry = tail.fields(0, log.last_term, index)
            file.write(tail.framed(wal.ENTRY, crc := extend(crc, entry), entry))
        file.write(tail.framed(wal.ENTRY, crc ^ 1, entry) * 2)
    (node.data / place).parent.mkdir(parents=True, exist_ok=True)
    (node.data / "member").rename(node.data / place)
    is_read = "eco/old/*" if place == "member" else "eco/old/then/reach.json"
    node.env = {**node.env, "NOTIFY_SOCKET": f"@{name}", "WATCHDOG_USEC": "150000"}

    beats: list[float] = []
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as heard:
        heard.bind(f"\0{name}")
        heard.settimeout(60)
        node.revive()
        while not any(node.data.glob(is_read)):
            heard.recv(100)
            beats.append(time.monotonic())

    assert max(later - earlier for earlier, later in pairwise(beats)) < (beats[-1] - beats[0]) / 2
    trio.healthy(within=60)


def starve(node: Node) -> None:
    """The agent, and nobody else, gets hardly any memory from here on."""
    assert node.pid is not None
    most = memory_bytes(node.pid) + SCARCE
    resource.prlimit(node.pid, resource.RLIMIT_AS, (most, resource.RLIM_INFINITY))
    node.timeline.note(f"{node.name}: the agent may take {most} bytes")


def feed(node: Node) -> None:
    if node.pid is not None:
        resource.prlimit(node.pid, resource.RLIMIT_AS, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))


def test_an_agent_without_memory_does_not_take_its_etcd_along_row55(trio: Fleet) -> None:
    node, ids = trio.leader(), trio.ids()
    trio.expect_panics("Traceback|MemoryError|fatal error")
    etcd, since = node.etcd_pid(), trio.ledger.flowing()

    starve(node)
    with suppress(AssertionError, OSError, http.client.HTTPException):
        node.ask("snapshot", timeout=5)
    throughout(lambda: (node.etcd_pid(), trio.ids()) == (etcd, ids), 5, "its etcd goes on")

    feed(node)
    node.shows("SERVING", within=10)
    trio.ledger.flowing()
    eventually(lambda: node.ask("snapshot")["finished"], 20, "it works again")
    trio.healthy(within=10)
    assert trio.ledger.failures(since) == []
