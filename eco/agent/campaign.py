"""The election of an only voter: it is told to stand at once.

etcd has such a member wait for a random part of an election time-out, as if another could stand at the same time: half
a second on average, at the end of every recovery. Raft has a message that ends the wait, with which a leader hands over
(Ongaro's thesis, 3.10), and etcd takes it at its peer port (server/etcdserver/api/rafthttp/http.go). An election is
safe at any time; where the message is not taken, the wait is as it would have been.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from eco.clock import now
from eco.errors import Unavailable
from eco.etcd.tail import fields
from eco.status.client import request
from eco.tls import contexts

if TYPE_CHECKING:
    from ssl import SSLContext

    from eco.core.model import Disk
    from eco.etcd.flags import EtcdSettings, Transport
    from eco.etcd.install import Binaries

TIMEOUT_NOW = 14
"""raftpb.MsgTimeoutNow. Without a term it is of whichever term the member is in."""
YOUNG = 100
"""Entries from which on 3.6 compacts its log in memory while it starts (`memorySnapshotCount` in
server/etcdserver/server.go), and may die of the message. Restored data has one."""
BINDING, PAUSE = 5.0, 0.05
"""Seconds for which the port is tried, which etcd binds first of all, and between two tries."""
OPENING = 60.0
"""Seconds that the answer may take: it comes when the database is open."""


async def campaign(binaries: Binaries, settings: EtcdSettings, disk: Disk) -> None:
    """Have the etcd that was just started on `disk` stand for election, if nobody else votes and its log is young.

    Raises `Corrupt` or `Unavailable` for its certificates, and `Corrupt` for an answer that is none.
    """
    if set(disk.peer_urls) != {disk.member_id} or disk.last_index >= YOUNG:
        return
    url = urlsplit(settings.listen_peer_urls[0])
    headers = (("X-Etcd-Cluster-ID", disk.cluster_id), ("X-Server-Version", str(binaries.version)))
    message = fields(TIMEOUT_NOW, int(disk.member_id, 16))
    host, port, end = url.hostname or "", url.port or 0, now() + BINDING
    tls = _as_a_member(settings.peer) if url.scheme == "https" else None
    while now() < end:
        with suppress(Unavailable):
            await request("POST", host, port, "/raft", deadline=OPENING, headers=headers, body=message, ssl=tls)
            return
        await asyncio.sleep(PAUSE)


def _as_a_member(peer: Transport) -> SSLContext:
    context = contexts.brought(*(Path(file) if file else None for file in (peer.cert, peer.key, peer.trusted_ca)))
    context.check_hostname = False  # it may listen everywhere, which no certificate names
    return context
