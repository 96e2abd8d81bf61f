"""Whoever calls the status port, and whoever answers in a peer's place, changes nothing (rows 52 and 53).

Without TLS a peer is believed by its address and name. What a liar there can do is to be waited for; that it cannot
bring anybody to give up data, nor to found anything, is shown here.
"""

from __future__ import annotations

import http.client
import json
import os
import socket
from contextlib import closing, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from typing import TYPE_CHECKING, Any

import pytest

from tests.e2e.harness import STATUS_PORT
from tests.e2e.patience import throughout
from tests.e2e.processes import resident_bytes
from tests.e2e.recovery import QUICK, check_loss, destroy, newest, others, recovered, revive, unclaimed

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from tests.e2e.harness import Fleet, Node

pytestmark = pytest.mark.long

CALLERS = 300
"""Connections that are held open at once: more than an agent has places."""
FLOOD = 4 << 20
"""Bytes that one caller sends, whether or not anybody takes them."""
LASTS = 6.0
GROWS = 48 << 20
"""Bytes by which an agent may grow under such callers."""

GARBAGE = {
    "a TLS handshake": b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + bytes(200),
    "noise": os.urandom(4096),
    "a path without end": b"GET /" + b"a" * 200_000,
    "headers without end": b"GET /status HTTP/1.1\r\n" + b"X-Y: z\r\n" * 50_000,
    "a gigabyte": b"POST /recover HTTP/1.1\r\nHost: x\r\nContent-Length: 1073741824\r\n\r\n" + bytes(FLOOD),
    "chunks without end": b"POST /recover HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"
    + b"1\r\nx\r\n" * 50_000,
}


def untouched(fleet: Fleet) -> Callable[[], bool]:
    """A condition: members, charters and processes are what they are now."""
    ids, charters, pids = fleet.ids(), fleet.charters(), [node.etcd_pid() for node in fleet.nodes.values()]
    return lambda: (
        (fleet.ids(), fleet.charters(), [n.etcd_pid() for n in fleet.nodes.values()]) == (ids, charters, pids)
    )


# ---------------------------------------------------------------- callers


@contextmanager
def slow_callers(node: Node) -> Iterator[None]:
    """Many who begin a request and never end it."""
    opened = []
    for _ in range(CALLERS):
        with suppress(OSError):
            caller = socket.create_connection((node.address, STATUS_PORT), 2)
            opened.append(caller)
            caller.sendall(b"GET /status HTTP/1.1\r\nHost: x\r\nX-Slow: ")
    try:
        yield
    finally:
        for caller in opened:
            caller.close()


def shout(node: Node, content: bytes) -> None:
    """Send it all, unless the other side has had enough."""
    with suppress(OSError), closing(socket.create_connection((node.address, STATUS_PORT), 2)) as caller:
        caller.sendall(content)
        caller.recv(1000)


def test_callers_that_babble_flood_or_never_end_cost_nobody_anything_row52(trio: Fleet) -> None:
    node, still, agent = trio.leader(), untouched(trio), trio.leader().pid
    assert agent is not None
    size, since = resident_bytes(agent), trio.ledger.flowing()

    with slow_callers(node):
        for content in GARBAGE.values():
            shout(node, content)
            assert node.status(), "it still answers"
        throughout(lambda: still() and node.situation == "SERVING", LASTS, "nobody is touched, and all is shown")

    trio.healthy(within=10)
    assert node.pid == agent
    assert resident_bytes(agent) - size < GROWS
    assert trio.ledger.failures(since) == []


def asked(node: Node, action: str, authorization: str) -> int:
    """The status of the answer to this request."""
    with closing(http.client.HTTPConnection(node.address, STATUS_PORT, timeout=10)) as connection:
        connection.request("POST", f"/{action}", "{}", {"Authorization": authorization})
        return connection.getresponse().status


def test_who_has_no_token_or_anothers_is_refused_whatever_is_asked_row52(trio: Fleet) -> None:
    node, other = trio.leader(), trio.followers()[0]
    still, since = untouched(trio), trio.ledger.flowing()
    anothers = (other.data / "eco" / "operator.token").read_text().strip()

    for action in ("leave", "pause", "resume", "snapshot", "recover"):
        for authorization in ("", "Bearer ", "Bearer x", f"Bearer {anothers}", "Basic cm9vdDo="):
            assert asked(node, action, authorization) == 401, (action, authorization)

    throughout(still, 2, "nobody is touched")
    assert trio.ledger.failures(since) == []


# ---------------------------------------------------------------- a liar in a peer's place


@contextmanager
def liar(node: Node, body: bytes, length: int = 0) -> Iterator[None]:
    """In the place of the node's agent, which is down, somebody answers this to every question."""

    class Answers(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(200)
            self.send_header("Content-Length", str(length or len(body)))
            self.end_headers()
            with suppress(OSError):
                self.wfile.write(body)

        def log_message(self, *_: Any) -> None:
            return

    with ThreadingHTTPServer((node.address, STATUS_PORT), Answers) as server:
        server.daemon_threads = True
        Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        node.timeline.note(f"{node.name}: a liar answers in its agent's place")
        try:
            yield
        finally:
            server.shutdown()


def lies(truth: dict[str, Any], **lie: Any) -> bytes:
    return json.dumps(truth | lie).encode()


ENDLESS = {"last_term": 1 << 40, "last_index": 1 << 60, "progress": 1 << 60, "revision": 1 << 60}
LIES: dict[str, dict[str, Any]] = {
    "replayed": {},
    "boasting": {**ENDLESS, "holding": "holding"},
    "empty": {"holding": "empty", "situation": "NEWBORN", "serving": False},
    "damaged": {"holding": "damaged", "situation": "DAMAGED", "serving": False},
    "frozen": {**ENDLESS, "holding": "holding", "frozen": 2, "side": 2, "situation": "FROZEN", "serving": False},
    "another": {"name": "b"},
}


@pytest.mark.parametrize("lie", LIES)
def test_lies_about_a_member_that_lives_change_nothing_row52_row53(trio: Fleet, lie: str) -> None:
    node = next(node for node in trio.followers() if node.name != "b")
    truth, since = node.status(), trio.ledger.flowing()
    node.kill_agent(stay_down=True)
    still = untouched(trio)

    with liar(node, lies(truth, **LIES[lie])):
        throughout(still, LASTS, "nobody is touched")

    node.revive()
    trio.healthy(within=15)
    assert still()
    assert trio.ledger.failures(since) == []


@pytest.mark.parametrize(
    ("body", "length"),
    [(b"{" * 60_000, 0), (b"[" + b"0," * 100_000, 0), (bytes(FLOOD), 1 << 30), (b"\xff\x00" * 500, 0)],
    ids=["nested", "long", "a gigabyte", "noise"],
)
def test_nonsense_in_a_peers_place_costs_nobody_anything_row52(trio: Fleet, body: bytes, length: int) -> None:
    node, leader = trio.followers()[0], trio.leader()
    since = trio.ledger.flowing()
    node.kill_agent(stay_down=True)
    still, agent = untouched(trio), leader.pid
    assert agent is not None
    size = resident_bytes(agent)

    with liar(node, body, length):
        throughout(still, LASTS / 2, "nobody is touched")

    assert (leader.pid, resident_bytes(agent) - size < GROWS) == (agent, True)
    node.revive()
    trio.healthy(within=15)
    assert trio.ledger.failures(since) == []


@pytest.mark.parametrize("lie", ["replayed", "boasting"])
def test_who_speaks_for_a_lost_member_delays_a_recovery_and_never_misleads_it_row53(
    new_fleet: Callable[..., Fleet], lie: str
) -> None:
    fleet = new_fleet(extra=QUICK).born()
    cluster, survivor = newest(fleet)[1], fleet.leader()
    mute, empty = others(fleet, survivor)
    truth = mute.status()
    fleet.ledger.flowing()

    since = destroy([mute, empty])
    empty.revive()
    with liar(mute, lies(truth, **LIES[lie])):
        survivor.shows("WAITING_FOR_QUORUM", within=30)
        unclaimed(fleet, 2 * LASTS)

    revive([mute])
    charter = recovered(fleet, since, 2, within=60)
    assert charter["by"] == survivor.name
    check_loss(fleet, charter, cluster)
