"""etcd's own JSON gateway, spoken with nothing but the standard library.

The judge of a test must not share code with what it judges: no product client and no gRPC in the
test's process. Ids are lower-case hex strings, as etcdctl prints them.
"""

from __future__ import annotations

import base64
import http.client
import json
import os
import ssl
from functools import cache
from typing import TYPE_CHECKING, Any

from msgspec import Struct

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

TOKEN = "TEST_TOKEN"  # noqa: S105 - the name of a variable
"""Where a test puts the token with which everybody comes to etcd, once authentication is on."""
CLIENT_PORT = 2379
PEER_PORT = 2380


JUDGE = "judge"
"""Whom the tests' own certificate speaks for: `judge.crt` and `judge.key`, with `ca.crt`."""


def papers_of(fleet: Path) -> Path | None:
    """Where the certificate for a fleet lies; None for one that speaks clear text."""
    return fleet / "papers" if (fleet / "papers").exists() else None


def connection(address: str, port: int, timeout: float, papers: Path | None) -> http.client.HTTPConnection:
    """With that certificate, or in clear text."""
    if papers is None:
        return http.client.HTTPConnection(address, port, timeout=timeout)
    return http.client.HTTPSConnection(address, port, timeout=timeout, context=shown(papers))


@cache
def shown(papers: Path) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=papers / "ca.crt")
    context.load_cert_chain(papers / f"{JUDGE}.crt", papers / f"{JUDGE}.key")
    return context


class NoAnswerError(Exception):
    """Nobody there, too late, or etcd said no; the text says which."""


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def decode(text: str) -> str:
    return base64.b64decode(text).decode()


def after(prefix: str) -> str:
    """The end of the range of keys that begin with `prefix`."""
    return prefix[:-1] + chr(ord(prefix[-1]) + 1)


def hexadecimal(number: str | int) -> str:
    return f"{int(number):x}"


class Listed(Struct, frozen=True):
    """A line of the member list."""

    id: str
    name: str
    peer_url: str
    is_learner: bool


class Standing(Struct, frozen=True):
    """A member's own status."""

    member_id: str
    cluster_id: str
    leader: str
    term: int
    revision: int
    raft_index: int
    applied_index: int
    is_learner: bool


class Pair(Struct, frozen=True):
    """A key with its value and the revision that wrote it."""

    key: str
    value: str
    revision: int


class Etcd(Struct, frozen=True):
    """One member, at its client address."""

    address: str
    port: int = CLIENT_PORT
    timeout: float = 2.0
    papers: Path | None = None
    overhear: Callable[[str, dict[str, Any], dict[str, Any]], None] | None = None
    """Is told path, body and answer of every call that succeeds."""

    def call(self, path: str, body: dict[str, object], timeout: float | None = None) -> dict[str, Any]:
        """POST to the gateway. Raises `NoAnswerError`."""
        etcd = connection(self.address, self.port, timeout or self.timeout, self.papers)
        headers = {"Content-Type": "application/json", "Authorization": os.environ.get(TOKEN, "")}
        try:
            etcd.request("POST", f"/v3/{path}", json.dumps(body), {k: v for k, v in headers.items() if v})
            answer = etcd.getresponse()
            raw = answer.read()
        except (OSError, http.client.HTTPException) as fault:
            raise NoAnswerError(f"{self.address}: {fault!r}") from fault
        finally:
            etcd.close()
        try:
            document: dict[str, Any] = json.loads(raw)
        except ValueError as fault:
            raise NoAnswerError(f"{self.address}: {raw[:200]!r}") from fault
        if answer.status != http.client.OK:
            raise NoAnswerError(f"{self.address}: {document.get('message') or document}")
        if self.overhear is not None:
            self.overhear(path, body, document)
        return document

    def log_in(self, user: str, password: str) -> str:
        """A token for this user."""
        return str(self.call("auth/authenticate", {"name": user, "password": password})["token"])

    def put(self, key: str, value: str, timeout: float | None = None) -> int:
        """Write; the revision it got."""
        answer = self.call("kv/put", {"key": encode(key), "value": encode(value)}, timeout)
        return int(answer["header"]["revision"])

    def get(self, key: str, *, serializable: bool = False) -> Pair | None:
        answer = self.call("kv/range", {"key": encode(key), "serializable": serializable})
        return next((_pair(raw) for raw in answer.get("kvs", [])), None)

    def delete(self, key: str) -> None:
        self.call("kv/deleterange", {"key": encode(key)})

    def page(self, start: str, end: str, limit: int, revision: int = 0) -> tuple[list[Pair], int, bool]:
        """Keys from `start` up to `end` by a linearizable read: the pairs, the revision, whether more follow."""
        body: dict[str, object] = {"key": encode(start), "range_end": encode(end), "limit": limit, "revision": revision}
        answer = self.call("kv/range", body, 30)
        pairs = [_pair(raw) for raw in answer.get("kvs", [])]
        return pairs, int(answer["header"]["revision"]), bool(answer.get("more", False))

    def everything(self, prefix: str) -> dict[str, Pair]:
        """Every pair below `prefix`, all at one revision."""
        found: dict[str, Pair] = {}
        start, revision, more = prefix, 0, True
        while more:
            pairs, seen, more = self.page(start, after(prefix), 5000, revision)
            revision = revision or seen
            found.update((pair.key, pair) for pair in pairs)
            start = pairs[-1].key + "\0" if pairs else start
        return found

    def standing(self, timeout: float | None = None) -> Standing:
        """Its status; a member that was serving answers it without quorum, too."""
        raw = self.call("maintenance/status", {}, timeout)
        header = raw["header"]
        return Standing(
            member_id=hexadecimal(header["member_id"]),
            cluster_id=hexadecimal(header["cluster_id"]),
            leader=hexadecimal(raw.get("leader", 0)),
            term=int(header.get("raft_term", 0)),
            revision=int(header.get("revision", 0)),
            raft_index=int(raw.get("raftIndex", 0)),
            applied_index=int(raw.get("raftAppliedIndex", 0)),
            is_learner=bool(raw.get("isLearner", False)),
        )

    def members(self, *, linearizable: bool = True) -> list[Listed]:
        """The member list, sorted by name."""
        raw = self.call("cluster/member/list", {"linearizable": linearizable})
        return sorted(map(_listed, raw["members"]), key=lambda member: (member.name, member.id))

    def add_member(self, peer_url: str, *, learner: bool) -> str:
        raw = self.call("cluster/member/add", {"peerURLs": [peer_url], "isLearner": learner})
        return hexadecimal(raw["member"]["ID"])

    def remove_member(self, member_id: str) -> None:
        self.call("cluster/member/remove", {"ID": str(int(member_id, 16))})

    def move_leader(self, member_id: str) -> None:
        self.call("maintenance/transfer-leadership", {"targetID": str(int(member_id, 16))})

    def watch(self, key: str, since: int) -> dict[str, Any]:
        """The first answer, after the creation, to a watch of a key from a past revision on."""
        etcd = connection(self.address, self.port, self.timeout, self.papers)
        body = json.dumps({"create_request": {"key": encode(key), "start_revision": str(since)}})
        try:
            etcd.request("POST", "/v3/watch", body, {"Content-Type": "application/json"})
            answer = etcd.getresponse()
            while True:
                result: dict[str, Any] = json.loads(answer.readline())["result"]
                if not result.get("created") or result.get("canceled"):
                    return result
        except (OSError, http.client.HTTPException, ValueError, KeyError) as fault:
            raise NoAnswerError(f"{self.address}: {fault!r}") from fault
        finally:
            etcd.close()

    def hash_at(self, revision: int) -> tuple[int, int]:
        """The hash of the key space at a revision, and the compact revision it is of."""
        body: dict[str, object] = {"revision": str(revision)}
        try:
            raw = self.call("maintenance/hashkv", body, 10)
        except NoAnswerError:  # before 3.6 it went by a name that means something else since
            raw = self.call("maintenance/hash", body, 10)
        return int(raw["hash"]), int(raw.get("compact_revision", 0))


def _pair(raw: dict[str, str]) -> Pair:
    return Pair(decode(raw["key"]), decode(raw.get("value", "")), int(raw["mod_revision"]))


def _listed(raw: dict[str, Any]) -> Listed:
    return Listed(hexadecimal(raw["ID"]), raw.get("name", ""), raw["peerURLs"][0], bool(raw.get("isLearner", False)))
