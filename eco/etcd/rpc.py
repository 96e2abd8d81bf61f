"""gRPC as we use it towards etcd: one short-tempered channel per URL, and its errors as ours.

Only `eco.etcd.client` imports this module, and late: grpc costs a tenth of a second that etcd's
start must not wait for. Nothing of grpc is seen outside.
"""

from __future__ import annotations

import asyncio
import io
import time
from contextlib import suppress
from operator import attrgetter
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

import grpc
import grpc.aio
from aetcd.rpc import rpc_pb2 as messages
from aetcd.rpc import rpc_pb2_grpc as stubs

from eco.errors import Corrupt, EcoError, Refused, Unavailable
from eco.etcd.client import WRONG_LOGIN, Compacted, Denied, Missing
from eco.lanes import behind

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable, Sequence

    from eco.etcd.client import Login, Tls

_OPTIONS = (
    ("grpc.enable_http_proxy", 0),
    ("grpc.service_config_disable_resolution", 1),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.min_reconnect_backoff_ms", 1000),  # it is also the time that one attempt to connect may take
    ("grpc.max_reconnect_backoff_ms", 500),
    ("grpc.dns_min_time_between_resolutions_ms", 1000),
    ("grpc.keepalive_time_ms", 10_000),  # etcd takes pings closer than 5 s for an attack
    ("grpc.keepalive_timeout_ms", 2000),
    ("grpc.max_receive_message_length", 32 << 20),
    ("grpc.max_send_message_length", 32 << 20),
)

_STREAMING = (
    ("grpc.use_local_subchannel_pool", 1),
    ("SingleThreadedUnaryStream", 1),  # read by whoever asks, and not by one more thread: half the work
    ("grpc.http2.bdp_probe", 0),  # what comes ahead of a slow reader would grow to a hundred mebibytes
    ("grpc.http2.lookahead_bytes", 1 << 20),
)
_BLOCK = 1 << 20
"""Bytes of a snapshot that are gathered: etcd sends it in 32 KiB."""
REST, LONGEST_REST = 0.5, 0.5
"""What a reader rests after each of them, as a share of the time it took, and seconds at most: the busier the machine,
the more of it is left to who writes and reads meanwhile."""

_Code = grpc.StatusCode
_PERHAPS_LATER = {
    _Code.UNAVAILABLE,
    _Code.CANCELLED,
    _Code.ABORTED,
    _Code.UNKNOWN,
    _Code.INTERNAL,
    _Code.RESOURCE_EXHAUSTED,
}
_ETCD, _RAW = "etcdserver: ", "auth: "
"""How etcd's own sentences begin; older versions give out some as they are inside."""
_SHUT_OUT = {
    *("user name is empty", "user name not found", "user not found", "permission denied", "invalid auth token"),
    *("revision of auth store is old", "revision in header is old"),
}
"""What etcd says to whom it does not know, or not any more: a simple token ends with its member, a signed one with the
next change of any user."""
_NO_RIGHT = "permission denied"
"""Said to a user that etcd knows."""
_NO_LOGIN = "authentication is on, and eco has no login that etcd takes"
_WAY_IN = f"{_NO_LOGIN}: write root's password as etcd.init-acl.root-password, and restart eco"
_LAST_WAY_IN = (
    f"{_NO_LOGIN}, not even root-password as it was when eco started: "
    "write the one that this data knows (a snapshot has that of its time) and restart eco, or set it with the "
    "certificate of `eco tls issue --user root`, by `etcdctl user passwd root` "
    "(docs/security.md, Who the agents are)"
)
LOGIN_PAUSE, LOGIN_PACE = 0.2, 5.0
"""Seconds after a log-in before there is another one, and the most that they grow to where one follows the other: each
costs etcd some 70 ms of a core."""
SILENCE = 0.4
"""Seconds without a status, for which etcd needs nobody else, after which our token may be the reason."""
_LOG_IN, _STATUS = "auth.Authenticate", "maintenance.Status"
_NONSENSE = ("larger than max", "deserializing response")


class _Connection:
    """A channel to one URL, with etcd's services on it. It connects by itself, and again."""

    def __init__(self, channel: Any, token: str) -> None:
        self.channel = channel
        self.token = token
        """What is shown there. Members take different ones while they go over to other keys for them, one by one."""
        self.calls = 0
        """Under way: to close it would cancel whoever awaits them, however late they are after a standstill."""
        self.used = 0.0
        """When the last one ended."""
        self.kv = stubs.KVStub(channel)
        self.cluster = stubs.ClusterStub(channel)
        self.maintenance = stubs.MaintenanceStub(channel)
        self.auth = stubs.AuthStub(channel)


class Wire:
    """Calls to etcd, over connections that are opened at first use and closed after `idle` seconds without one."""

    def __init__(
        self, tls: Callable[[], Tls | None], idle: float, logins: Callable[[], Sequence[Login]] = tuple
    ) -> None:
        self._tls = tls
        self._idle = idle
        self._logins = logins
        self._open: dict[tuple[str, Tls | None], _Connection] = {}
        self._token = ""
        """The newest."""
        self._user = ""
        """Whose that is."""
        self._shut_out = False
        """Whether there was no login, or etcd took none at the last log-in and called one wrong."""
        self._entering = asyncio.Lock()
        self._pause, self._not_before = LOGIN_PAUSE, -LOGIN_PACE

    async def call(self, url: str, method: str, request: str, timeout: float, token: str = "", **fields: Any) -> Any:  # noqa: ASYNC109
        """Call `method` (such as "kv.Range") at `url` with a `request` message of these fields; with a `token`, as
        whom that names, and nobody is logged in.

        Gives the reply within `timeout` seconds. Raises `Unavailable`, `Refused`, `Corrupt`.
        """
        await self._close_unused()
        to = url, self._tls()
        connection = self._open.get(to) or self._dialled(*to)
        message = getattr(messages, request)(**fields)
        connection.calls += 1
        try:
            if token:
                return await self._sent(_Connection(connection.channel, token), method, message, url, timeout)
            return await self._admitted(connection, method, message, url, timeout)
        finally:
            connection.calls -= 1
            connection.used = time.monotonic()

    async def _admitted(self, connection: _Connection, method: str, message: Any, url: str, seconds: float) -> Any:
        """Send it, and log in where that is asked for."""
        end = time.monotonic() + seconds
        for _ in range(2):  # with the newest token, and then with one of its own
            shown = connection.token
            try:
                return await self._sent(connection, method, message, url, max(end - time.monotonic(), 0.0))
            except Denied as denied:
                if shown and method == _STATUS and url.startswith("https:"):
                    with suppress(Denied):
                        return await self._by_certificate(connection, shown, message, url, end)
                if await self._enter(connection, url, shown, denied, end):
                    continue
                if self._shut_out:
                    has_root = any(login.user == "root" for login in self._logins())
                    raise Denied(f"{denied}; {_LAST_WAY_IN if has_root else _WAY_IN}") from denied
                raise
        return await self._sent(connection, method, message, url, max(end - time.monotonic(), 0.0))

    async def _by_certificate(self, to: _Connection, shown: str, message: Any, url: str, end: float) -> Any:
        """A status without the token that was refused: for that, any certificate with a name will do. A learner that
        signs otherwise than the voters takes no token of theirs, and gives out none."""
        reply = await self._sent(_Connection(to.channel, ""), _STATUS, message, url, max(end - time.monotonic(), 0.0))
        to.token = "" if to.token == shown else to.token
        return reply

    async def _sent(self, to: _Connection, method: str, message: Any, url: str, seconds: float) -> Any:
        shown, sent, reply = to.token, time.monotonic(), None
        try:
            reply = await attrgetter(method)(to)(message, timeout=seconds, metadata=_identity(to))
        except grpc.aio.AioRpcError as error:
            raise _translated(error, url) from error
        finally:
            if reply is None and method == _STATUS and time.monotonic() - sent > SILENCE:
                self._forget(to, shown)
        if reply is None:
            raise Corrupt(f"what answers at {url} is not etcd: its reply to {method} cannot be decoded")
        return reply

    def _forget(self, to: _Connection, token: str) -> None:
        """Give up a simple token. It ends in a raft index, for which etcd waits before it looks at the rest
        (auth/simple_token.go): one of an earlier generation is met with silence, not with a refusal."""
        if token.rpartition(".")[2].isdecimal():
            to.token, self._token = ("" if held == token else held for held in (to.token, self._token))

    async def _enter(self, to: _Connection, url: str, shown: str, denied: Denied, end: float) -> bool:
        """Log in, after `shown` was not good enough; whether it is worth asking again.

        A user that lacks a right is tried last: its password would be taken again and again.
        A learner logs nobody in, but takes the token that a voter gives: it learns of it through the log.
        """
        async with self._entering:
            if to.token == shown:
                to.token = self._token
            if to.token != shown:
                return True
            logins, now = self._logins(), time.monotonic()
            self._shut_out |= not logins
            if not logins or now < self._not_before:
                return False
            if shown and _NO_RIGHT in str(denied):
                logins = sorted(logins, key=lambda login: login.user == self._user)
            self._shut_out = False
            self._pause = min(self._pause * 2, LOGIN_PACE) if now < self._not_before + LOGIN_PACE else LOGIN_PAUSE
            self._token = to.token = ""
            self._not_before = now + self._pause
            for at, connection in sorted(self._open.items(), key=lambda each: each[0][0] != url):
                for login in logins:
                    request = messages.AuthenticateRequest(name=login.user, password=login.password)
                    try:
                        seconds = max(end - time.monotonic(), 0.0)
                        self._token = to.token = (await self._sent(connection, _LOG_IN, request, at[0], seconds)).token
                    except (Unavailable, Refused, Corrupt) as fault:
                        self._shut_out |= WRONG_LOGIN in str(fault)
                    else:
                        self._shut_out, self._user = False, login.user
                        return True
            return shown != ""

    async def snapshot(self, url: str, stall: float) -> AsyncGenerator[bytes]:
        """Stream the database of the member at `url` in blocks, over a connection of its own.

        Raises `Unavailable` (when nothing comes for `stall` seconds, too), `Refused`, `Corrupt`.
        """
        tls = self._tls()
        known = self._open.get((url, tls)) or self._dialled(url, tls)
        with _channel(url, tls, _STREAMING, of=grpc) as channel:
            ask, request, shown = stubs.MaintenanceStub(channel).Snapshot, messages.SnapshotRequest(), known.token
            stream = _Stream(ask(request, metadata=_identity(known)), url, stall)
            try:
                block = await stream.block()
            except Denied as denied:
                if not await self._enter(known, url, shown, denied, time.monotonic() + stall):
                    raise
                stream = _Stream(ask(request, metadata=_identity(known)), url, stall)
                block = await stream.block()
            while block:
                yield block
                block = await stream.block()

    async def close(self) -> None:
        """Close every connection; idempotent."""
        await self._close(list(self._open))

    async def _close_unused(self) -> None:
        """Close what was idle for long, as is soon what was opened with certificates that are renewed. Not during a
        log-in, which tries every connection."""
        if not self._entering.locked():
            oldest = time.monotonic() - self._idle
            await self._close([to for to, one in self._open.items() if not one.calls and one.used < oldest])

    async def _close(self, ends: list[tuple[str, Tls | None]]) -> None:
        for connection in [self._open.pop(to) for to in ends]:
            await connection.channel.close()

    def _dialled(self, url: str, tls: Tls | None) -> _Connection:
        self._open[url, tls] = connection = _Connection(_channel(url, tls), self._token)
        return connection


def _identity(to: _Connection) -> tuple[tuple[str, str], ...]:
    """The token, where we have one: etcd goes by it before it looks at a certificate."""
    return (("token", to.token),) if to.token else ()


class _Stream:
    """A snapshot on its way, read in a thread: the loop has better things to do than to turn for every 32 KiB."""

    def __init__(self, call: Any, url: str, stall: float) -> None:
        self._call = call
        self._url = url
        self._stall = stall
        self._heard = 0.0
        self._rested = time.monotonic()

    async def block(self) -> bytes:
        """Gather the next messages; b"" at the end."""
        self._heard = time.monotonic()
        reading = asyncio.get_running_loop().run_in_executor(behind(), self._gathered)
        try:
            while not reading.done():
                if (left := self._heard + self._stall - time.monotonic()) <= 0:
                    raise Unavailable(f"etcd at {self._url} sent nothing more of a snapshot for {self._stall:g} s")
                await asyncio.wait([reading], timeout=left)
            return reading.result()
        except grpc.RpcError as error:
            raise _translated(error, self._url) from error
        finally:
            if not reading.done():
                self._call.cancel()
                await asyncio.wait([reading])
                reading.exception()

    def _gathered(self) -> bytes:
        time.sleep(min(REST * (time.monotonic() - self._rested), LONGEST_REST))
        self._rested = time.monotonic()
        gathered = io.BytesIO()  # messages that were kept would have the heap grow and shrink with every block
        for message in self._call:
            self._heard = time.monotonic()
            gathered.write(message.blob)
            if gathered.tell() >= _BLOCK:
                break
        return gathered.getvalue()


def _channel(url: str, tls: Tls | None, more: tuple[tuple[str, int], ...] = (), *, of: Any = grpc.aio) -> Any:
    """A channel `of` gRPC's asynchronous half, or of the other one."""
    try:
        parts = urlsplit(url)
        dialable = parts.scheme in ("http", "https") and parts.hostname and parts.port
    except ValueError:
        dialable = False
    if not dialable:
        raise Unavailable(f"{url!r} is not a client URL such as http://10.0.0.1:2379")
    options = (*_OPTIONS, *more)
    if parts.scheme == "http":
        return of.insecure_channel(parts.netloc, options=options)
    if tls is None:
        return of.secure_channel(parts.netloc, grpc.ssl_channel_credentials(), options=options)
    credentials = grpc.ssl_channel_credentials(tls.ca or None, tls.key or None, tls.cert or None)
    name = (("grpc.ssl_target_name_override", tls.server_name),) if tls.server_name else ()
    return of.secure_channel(parts.netloc, credentials, options=(*options, *name))


def _translated(error: Any, url: str) -> EcoError:
    """Say a gRPC error as one of ours, by what the caller does next."""
    code, words = error.code(), error.details() or ""
    if any(told in words for told in _NONSENSE):
        return Corrupt(f"what answers at {url} is not etcd: {words}")
    if code is _Code.DEADLINE_EXCEEDED:
        return Unavailable(f"etcd at {url} does not answer in time")
    if code in _PERHAPS_LATER and not words.startswith((_ETCD, _RAW)):
        why = words.removesuffix(": OK").rpartition(": ")[2]  # a handshake that failed ends so, whatever it was
        return Unavailable(f"etcd at {url} cannot be reached: {why}")
    said = words.removeprefix(_ETCD).removeprefix(_RAW)
    return _kind(code, said)(f"etcd at {url} says: {said}")


def _kind(code: grpc.StatusCode, said: str) -> type[EcoError]:
    """Sort an answer of etcd's own; "not enough started members" among others comes as UNKNOWN."""
    if code in _PERHAPS_LATER and code is not _Code.UNKNOWN:
        return Unavailable
    if code is _Code.NOT_FOUND:
        return Missing
    if said == "mvcc: required revision has been compacted":
        return Compacted
    if code in (_Code.PERMISSION_DENIED, _Code.UNAUTHENTICATED) or said in _SHUT_OUT:
        return Denied
    return Refused
