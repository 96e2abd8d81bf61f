"""What answers on the status port: the page, the probes, the metrics, and a few requests.

Reading changes nothing. Who may read, and who may ask the agent to do something, `eco.status.callers`
says; the probes are for everybody. A probe's answer is a sentence as well as a status, for the person
who calls it by hand:

`/livez`     the agent's loop turns; a node that waits for recovery is alive
`/readyz`    a linearizable read was served through this node lately; with `?wait` that is awaited for a second
`/startupz`  the first look is done and decided upon
"""

from __future__ import annotations

import asyncio
import json
import logging
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Generic, TypeAlias, TypeVar

from msgspec import Struct

from eco.errors import Corrupt, Refused, Unavailable
from eco.formats import plain
from eco.status.asked import understood
from eco.status.callers import strange, who
from eco.status.http import Response, text
from eco.status.page import render
from eco.status.refusals import Refusals

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping

    from eco.status.callers import Callers
    from eco.status.http import Request
    from eco.status.page import Page

log = logging.getLogger(__name__)

Q = TypeVar("Q")


class Asked(Struct, Generic[Q], frozen=True):
    """An action that takes a JSON body: a frozen dataclass of `eco.status.asked` in, another out."""

    wants: type[Q]
    do: Callable[[Q], Awaitable[object]]


Action: TypeAlias = "Callable[[], Awaitable[str]] | Asked[Any]"

LONGEST_READ = 3600.0
"""Seconds that a log may take to be read: after that the disk hangs."""
STUCK_AFTER = 60.0
"""Seconds after which a page is too old: longer than any step may take to act."""

METRICS_PACE = 0.5
"""Seconds for which rendered metrics are given out again."""

NAME_LENGTH = 253
"""Of a peer's name in `?from=`, at most: a host name's."""

PROBES = frozenset({"/livez", "/readyz", "/startupz"})
"""What a stranger may ask: a load balancer and a kubelet have no certificate."""

HELD, GLANCE = 0.95, 0.02
"""Seconds for which `/readyz?wait` holds a no back, and between two looks. A kubelet asks once a second at most, and so
hears of a yes at once."""
MOST_HELD = 4
"""Anybody may ask so, and a connection that is being answered gives its place to nobody."""

UNKNOWN_CALLER = 401
"""The status for who has shown neither certificate nor token."""

NOT_YET = "the agent's first look is not done yet"

JSON = ("Content-Type", "application/json")
METRICS = ("Content-Type", "text/plain; version=0.0.4; charset=utf-8")


class StatusApi:
    """The handler for `eco.status.http.serve`.

    `page` gives the newest page, None before the first; `actions` what may be asked for, by path
    (`leave` for `POST /leave`), each returning the sentence that says what will happen, or the outcome
    that goes with its kind of request, and raising `Refused` or `Unavailable`. `callers` says who may do what.
    `clock` is the one of `Page.looked_at`. `on_peer` hears the name of an agent that asks for the status.
    While the agent is `reading` a log it is alive for longer.
    """

    def __init__(  # noqa: PLR0913 -- each is one thing the port shows or does
        self,
        page: Callable[[], Page | None],
        actions: Mapping[str, Action],
        callers: Callers,
        metrics: Callable[[], bytes],
        *,
        clock: Callable[[], float],
        stuck_after: float = STUCK_AFTER,
        on_peer: Callable[[str], None] | None = None,
        reading: Callable[[], bool] = bool,
    ) -> None:
        self._page = page
        self._actions = actions
        self._callers = callers
        self._refusals = Refusals()
        self._metrics = metrics
        self._clock = clock
        self._stuck_after = stuck_after
        self._on_peer = on_peer
        self._reading = reading
        self._since = clock()
        self._holding = asyncio.Semaphore(MOST_HELD)
        self._rendered: tuple[Page | None, bytes] = (None, b"")
        self._measured: tuple[float, bytes] | None = None
        self._reads: Mapping[str, Callable[[Request], Response]] = {
            "/": self._sheet,
            "/sign-in": self._sign_in,
            "/status": self._status,
            "/livez": self._livez,
            "/readyz": self._readyz,
            "/startupz": self._startupz,
            "/metrics": self._expose,
        }

    async def __call__(self, request: Request) -> Response:
        """Answer one request, a browser's in a way that its reader understands."""
        response = await self._answer(request)
        in_browser = "text/html" in request.headers.get("accept", "")
        return self._for_people(request, response) if in_browser and JSON in response.headers else response

    def _for_people(self, request: Request, response: Response) -> Response:
        """The sentence of an answer as a page."""
        from eco.status.sheet import HEADERS, answer, turned_away  # noqa: PLC0415 - no start of etcd waits for it

        told = json.loads(response.body)
        done, error = told.get("done", ""), told.get("error", "")
        if response.status == UNKNOWN_CALLER:
            body = turned_away(error, here=request.here, tls=self._callers.tls)
        else:
            body = answer(done or error, done=bool(done))
        headers = tuple(header for header in response.headers if header != JSON)
        return Response(response.status, body, (*headers, *HEADERS))

    async def _answer(self, request: Request) -> Response:
        if request.path not in PROBES and (why_not := self._callers.why_not_read(request)):
            return self._refused(request, why_not)
        if request.path == "/readyz" and "wait" in request.query and not self._holding.locked():
            await self._readiness()
        if read := self._reads.get(request.path):
            return read(request) if request.method in {"GET", "HEAD"} else _wrong_method("GET, HEAD")
        if action := self._actions.get(request.path.removeprefix("/")):
            return await self._ask(action, request) if request.method == "POST" else _wrong_method("POST")
        return text(404, "there is nothing under this path")

    # -------------------------------------------------- asking

    async def _ask(self, action: Action, request: Request) -> Response:
        if why_not := self._callers.why_not_ask(request) or strange(request):
            return self._refused(request, why_not)
        log.info("%s asked for %s.", who(request), request.path, extra={"event": "http.asked"})
        try:
            asked = _asked(action, request.body)
        except Corrupt as fault:
            return Response(400, _json(error=str(fault)), (JSON,))
        try:
            return Response(200, await asked(), (JSON,))
        except (Refused, Corrupt) as refusal:
            return Response(409, _json(error=str(refusal)), (JSON,))
        except Unavailable as fault:
            return Response(503, _json(error=str(fault)), (JSON,))

    def _refused(self, request: Request, why_not: str) -> Response:
        self._refusals.note(who(request), f"{request.method} {request.path!r}: {why_not}")
        if request.certificate is not None or strange(request):
            return Response(403, _json(error=why_not), (JSON,))
        # A browser on this machine may ask its user for the token; any other would send it in clear text.
        scheme = "Basic" if request.here and "text/html" in request.headers.get("accept", "") else "Bearer"
        return Response(UNKNOWN_CALLER, _json(error=why_not), (JSON, ("WWW-Authenticate", f'{scheme} realm="eco"')))

    # -------------------------------------------------- reading

    def _status(self, request: Request) -> Response:
        peer = request.query.get("from", "")
        sane = 0 < len(peer) <= NAME_LENGTH and peer.isprintable()
        if self._on_peer is not None and sane and self._callers.is_node(request, peer):
            self._on_peer(peer)
        page = self._page()
        if page is None:
            return Response(503, _json(error=NOT_YET), (JSON,))
        if page is not self._rendered[0]:
            self._rendered = (page, render(page))
        age = ("Age", str(int(max(0.0, self._clock() - page.looked_at))))
        return Response(200, self._rendered[1], (JSON, age))

    def _sheet(self, request: Request) -> Response:
        page = self._page()
        if page is None:
            return text(503, NOT_YET)
        from eco.status.sheet import HEADERS, Reader, sheet  # noqa: PLC0415 - see above

        reader = Reader(
            may_ask=not self._callers.why_not_ask(request),
            here=request.here,
            still="still" in request.query,
            tls=self._callers.tls,
        )
        return Response(200, sheet(page, reader, age=max(0.0, self._clock() - page.looked_at)), HEADERS)

    def _sign_in(self, request: Request) -> Response:
        """For a browser: it asks for the token, and shows it from then on."""
        if why_not := self._callers.why_not_ask(request):
            return self._refused(request, why_not)
        return Response(303, b"", (("Location", "/"),))

    def _livez(self, _: Request) -> Response:
        stuck = self._stuck(self._page(), LONGEST_READ if self._reading() else 0.0)
        return text(503, stuck) if stuck else text(200, "ok")

    def _startupz(self, _: Request) -> Response:
        return text(503, NOT_YET) if self._page() is None else text(200, "ok")

    def _readyz(self, _: Request) -> Response:
        return text(503, why) if (why := self._unready()) else text(200, "ok")

    def _unready(self) -> str:
        """Why clients should go elsewhere; "" when they need not."""
        page = self._page()
        if page is None:
            return NOT_YET
        if stuck := self._stuck(page):
            return stuck
        if page.report.is_learner:
            return "this member is a learner; it serves once it is a voter"
        if not page.report.serving:
            return f"no linearizable read succeeded lately; {page.report.situation}: {page.report.because}"
        return ""

    async def _readiness(self) -> None:
        """Wait for it, not for long."""
        with suppress(TimeoutError):
            async with self._holding, asyncio.timeout(HELD):
                while self._unready():  # noqa: ASYNC110 - a page is a value, and tells nobody
                    await asyncio.sleep(GLANCE)

    def _stuck(self, page: Page | None, more: float = 0.0) -> str:
        """For how long the agent's loop has not turned, as a sentence; "" when it turns."""
        age = self._clock() - (page.looked_at if page is not None else self._since)
        return f"the agent's loop has not turned for {age:.0f} s" if age > self._stuck_after + more else ""

    def _expose(self, _: Request) -> Response:
        now = self._clock()
        if self._measured is None or now - self._measured[0] > METRICS_PACE:
            self._measured = (now, self._metrics())
        return Response(200, self._measured[1], (METRICS,))


def _asked(action: Action, body: bytes) -> Callable[[], Awaitable[bytes]]:
    """What to do, giving the answer as JSON. Raises `Corrupt` for a body that does not say what is wanted."""

    async def one() -> bytes:
        return _json(**plain(await action.do(wish))) if isinstance(action, Asked) else _json(done=await action())

    wish = understood(action.wants, body) if isinstance(action, Asked) else None
    return one


def _json(**document: object) -> bytes:
    return json.dumps(document).encode() + b"\n"


def _wrong_method(allowed: str) -> Response:
    return Response(405, f"this path answers {allowed}\n".encode(), (("Allow", allowed),))
