"""The API's promises, over real connections: probes, page, metrics, and who may ask for what."""

from __future__ import annotations

import asyncio
import base64
import json
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

import pytest

from eco.core.model import Cluster, Order, Report
from eco.core.sight import Known
from eco.core.steps import Hold
from eco.errors import Refused, Unavailable
from eco.formats import dump, parse
from eco.status.api import MOST_HELD, Asked, StatusApi
from eco.status.asked import RecoverOutcome, RecoverRequest
from eco.status.callers import Callers
from eco.status.client import request
from eco.status.http import Request
from eco.status.sheet import POLICY, Reader, sheet
from tests.status.wire import PATIENCE, call, serving, status
from tests.status.worlds import (
    NOW,
    decision,
    empty,
    healthy,
    page_of,
    status_of,
)

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from eco.status.http import Response
    from eco.status.page import Page

TOKEN = "s3cret-token"  # noqa: S105 -- of a test
BEARER = f"Bearer {TOKEN}"
PASSWORD = f"Basic {base64.b64encode(f'anybody:{TOKEN}'.encode()).decode()}"
BROWSER = "text/html,application/xhtml+xml,*/*;q=0.8"


class Agent:
    """What stands behind an API: a page that can be replaced, a clock that can be moved."""

    def __init__(self, page: Page | None = None, token: str = TOKEN) -> None:
        self.page = page
        self.now = NOW
        self.done: list[str] = []
        self.asked: list[str] = []
        self.peers: list[str] = []
        self.measured = 0
        self.reading = False
        self.api = StatusApi(
            lambda: self.page,
            {
                "leave": self.leave,
                "pause": self.pause,
                "resume": self.resume,
                "recover": Asked(RecoverRequest, self.recover),
            },
            Callers("main", token),
            self.metrics,
            clock=lambda: self.now,
            stuck_after=30.0,
            on_peer=self.peers.append,
            reading=lambda: self.reading,
        )

    async def leave(self) -> str:
        self.done.append("leave")
        return "a will leave once another node leads"

    async def pause(self) -> str:
        self.asked.append("pause")
        raise Refused("a is leaving")

    async def resume(self) -> str:
        raise Unavailable("the disk is full")

    async def recover(self, request: RecoverRequest) -> RecoverOutcome:
        self.done.append(repr(request))
        order = Order(request.number, 1, "n", request.by, "t", lost=request.lost)
        return RecoverOutcome(f"order {order.number} is written", order)

    def metrics(self) -> bytes:
        self.measured += 1
        return b"eco_etcd_up 1\n"


class Caller:
    """Calls the API over a connection of its own each time."""

    def __init__(self, port: int) -> None:
        self.port = port

    async def __call__(self, line: str, body: bytes = b"", **headers: str) -> Response:
        method, path = line.split(" ")
        given = tuple((name.replace("_", "-"), value) for name, value in headers.items())
        return await request(method, "127.0.0.1", self.port, path, deadline=PATIENCE, headers=given, body=body)


@asynccontextmanager
async def calling(agent: Agent) -> AsyncIterator[Caller]:
    async with serving(agent.api) as server:
        yield Caller(server.port)


def leave(authorization: bytes) -> bytes:
    return b"POST /leave HTTP/1.1\r\nHost: x\r\nConnection: close\r\nAuthorization: " + authorization + b"\r\n\r\n"


def header(response: Response, name: str) -> str:
    return dict(response.headers).get(name, "")


# ---------------------------------------------------------------- probes


async def test_a_healthy_voter_is_alive_ready_and_started() -> None:
    async with calling(Agent(page_of())) as ask:
        for probe in ("/livez", "/readyz", "/startupz"):
            response = await ask(f"GET {probe}")
            assert (response.status, response.body) == (200, b"ok\n")


async def test_before_the_first_look_a_node_is_alive_and_nothing_else() -> None:
    async with calling(Agent(None)) as ask:
        assert (await ask("GET /livez")).status == 200
        for path in ("/readyz", "/startupz", "/status", "/"):
            response = await ask(f"GET {path}")
            assert response.status == 503
            assert b"first look is not done yet" in response.body


async def test_a_node_that_waits_for_its_quorum_is_alive_and_not_ready() -> None:
    waiting = page_of(empty(), decision(step=Hold("b and c are awaited")), served_at=None)
    async with calling(Agent(waiting)) as ask:
        assert (await ask("GET /livez")).status == 200
        assert (await ask("GET /startupz")).status == 200
        response = await ask("GET /readyz")
    assert response.status == 503
    assert b"no linearizable read succeeded lately; SERVING: b and c are awaited" in response.body


async def test_who_waits_for_readiness_hears_of_it_at_once_and_is_not_kept_for_long() -> None:
    agent = Agent(page_of(empty(), served_at=None))
    async with calling(agent) as ask:
        assert (await ask("GET /readyz?wait")).status == 503

        held = asyncio.create_task(ask("GET /readyz?wait"))
        assert (await ask("GET /readyz")).status == 503
        agent.page = page_of()
        assert (await held).status == 200


async def test_strangers_who_wait_for_readiness_keep_few_places() -> None:
    agent = Agent(page_of(empty(), served_at=None))
    asked = [asyncio.create_task(agent.api(Request("GET", "/readyz", query={"wait": ""}))) for _ in range(20)]

    _, held = await asyncio.wait(asked, return_when=asyncio.FIRST_COMPLETED)

    assert len(held) == MOST_HELD
    await asyncio.wait(held)


async def test_a_learner_is_not_ready() -> None:
    learner = Cluster(status_of("10", is_learner=True), (), readable=False)
    async with calling(Agent(page_of(healthy(mine=Known(learner))))) as ask:
        response = await ask("GET /readyz")
    assert response.status == 503
    assert b"learner" in response.body


@pytest.mark.parametrize("page", [None, page_of()])
async def test_an_agent_whose_loop_is_stuck_is_not_alive(page: Page | None) -> None:
    agent = Agent(page)
    async with calling(agent) as ask:
        agent.now = NOW + 29
        assert (await ask("GET /livez")).status == 200
        agent.now = NOW + 31
        response = await ask("GET /livez")
        assert response.status == 503
        assert b"loop has not turned for 31 s" in response.body
        assert (await ask("GET /readyz")).status == 503


async def test_one_that_reads_a_long_log_is_alive_and_not_ready() -> None:
    agent = Agent(page_of())
    agent.now, agent.reading = NOW + 3600, True

    async with calling(agent) as ask:
        assert [(await ask(f"GET /{probe}")).status for probe in ("livez", "readyz")] == [200, 503]
        agent.now += 3600
        assert (await ask("GET /livez")).status == 503, "its disk hangs"


# ---------------------------------------------------------------- reading


async def test_the_status_is_the_page_of_this_moment_as_json() -> None:
    agent = Agent(page_of())
    async with calling(agent) as ask:
        for page in (page_of(), page_of(served_at=None)):
            agent.page = page
            response = await ask("GET /status")
            assert header(response, "content-type") == "application/json"
            assert parse(Report, response.body, "it") == page.report


async def test_a_peer_that_says_who_it_is_is_heard_and_nonsense_is_not() -> None:
    agent = Agent(page_of())
    async with calling(agent) as ask:
        for query in ("?from=b", "?from=", "?from=%00%0A", f"?from={'x' * 300}", "", "?from=node%20c"):
            assert (await ask(f"GET /status{query}")).status == 200
    assert agent.peers == ["b", "node c"]


async def test_metrics_are_in_prometheus_text_format_and_not_made_for_every_call() -> None:
    agent = Agent(page_of())
    async with calling(agent) as ask:
        for _ in range(5):
            response = await ask("GET /metrics")
        agent.now += 1
        await ask("GET /metrics")
    assert header(response, "content-type") == "text/plain; version=0.0.4; charset=utf-8"
    assert response.body == b"eco_etcd_up 1\n"
    assert agent.measured == 2


async def test_the_sheet_goes_with_the_policy_that_nothing_else_runs() -> None:
    async with calling(Agent(page_of())) as ask:
        response = await ask("GET /")
    assert (response.status, response.body) == (200, sheet(page_of(), Reader(here=True)))
    assert header(response, "content-type") == "text/html; charset=utf-8"
    assert header(response, "content-security-policy") == POLICY


async def test_reads_answer_head_and_refuse_every_other_method() -> None:
    async with calling(Agent(page_of())) as ask:
        assert (await ask("HEAD /livez")).status == 200
        for method in ("POST", "PUT", "DELETE", "OPTIONS", "BREW"):
            response = await ask(f"{method} /status", Authorization=BEARER)
            assert (response.status, header(response, "allow")) == (405, "GET, HEAD")


@pytest.mark.parametrize("path", ["/nothing", "/leave/", "//leave", "/status/", "/../status", "*", "/%6ceave"])
async def test_there_is_nothing_elsewhere(path: str) -> None:
    agent = Agent(page_of())
    async with calling(agent) as ask:
        response = await ask(f"POST {path}", Authorization=BEARER)
    assert response.status in {404, 405}
    assert agent.done == []


# ---------------------------------------------------------------- asking


async def test_who_has_the_token_may_ask_and_hears_what_will_happen() -> None:
    agent = Agent(page_of())
    async with calling(agent) as ask:
        response = await ask("POST /leave", Authorization=BEARER)
    assert (response.status, json.loads(response.body)) == (200, {"done": "a will leave once another node leads"})
    assert agent.done == ["leave"]


@pytest.mark.parametrize(
    "authorization",
    [b"", b"Bearer", b"Bearer ", b"Bearer wrong", b"Basic s3cret-token", b"s3cret-token", b"Bearer \xff\xfe\x80"],
)
async def test_who_lacks_the_token_changes_nothing(authorization: bytes) -> None:
    agent = Agent(page_of())
    async with serving(agent.api) as server:
        answer = await call(server.port, leave(authorization))
    assert status(answer) == 401
    assert b"www-authenticate: bearer" in answer.lower()
    assert "error" in json.loads(answer.split(b"\r\n\r\n")[1])
    assert agent.done == []


@pytest.mark.parametrize("authorization", [b"Bearer ", b"Bearer", b""])
async def test_without_a_token_nobody_may_ask(authorization: bytes) -> None:
    agent = Agent(page_of(), token="")
    async with serving(agent.api) as server:
        assert status(await call(server.port, leave(authorization))) == 401
    assert agent.done == []


async def test_a_get_never_acts() -> None:
    agent = Agent(page_of())
    async with calling(agent) as ask:
        response = await ask("GET /leave", Authorization=BEARER)
    assert (response.status, header(response, "allow"), agent.done) == (405, "POST", [])


async def test_a_browser_shows_the_token_as_a_password_and_reads_sentences() -> None:
    agent = Agent(page_of())
    async with calling(agent) as ask:
        asked = await ask("GET /sign-in", Accept=BROWSER)
        assert (asked.status, header(asked, "www-authenticate")) == (401, 'Basic realm="eco"')

        signed_in = await ask("GET /sign-in", Accept=BROWSER, Authorization=PASSWORD)
        assert (signed_in.status, header(signed_in, "location")) == (303, "/")
        assert b'action="/pause"' in (await ask("GET /", Accept=BROWSER, Authorization=PASSWORD)).body

        done = await ask("POST /leave", Accept=BROWSER, Authorization=PASSWORD)
        assert header(done, "content-type").startswith("text/html")
        assert b"<h1>Done</h1><p>a will leave once another node leads</p>" in done.body
        refused = await ask("POST /pause", Accept=BROWSER, Authorization=PASSWORD)
        assert (refused.status, b"<h1>Not done</h1><p>a is leaving</p>" in refused.body) == (409, True)
    assert agent.done == ["leave"]


@pytest.mark.parametrize(
    "headers",
    [
        {"Sec-Fetch-Site": "cross-site"},
        {"Sec-Fetch-Site": "same-site", "Origin": "http://127.0.0.1"},
        {"Origin": "https://evil.example"},
        {"Origin": "null"},
        {"Origin": "http://127.0.0.1:1"},
        {"Origin": "http://[1]/"},
    ],
)
async def test_what_a_page_from_elsewhere_sends_is_not_its_readers_will(headers: dict[str, str]) -> None:
    agent = Agent(page_of())
    async with calling(agent) as ask:
        response = await ask("POST /leave", b"", Authorization=PASSWORD, **headers)
    assert (response.status, agent.done) == (403, [])
    assert b"a page from elsewhere has sent this" in response.body


async def test_what_the_page_itself_sends_is() -> None:
    agent = Agent(page_of())
    async with calling(agent) as ask:
        own = f"http://127.0.0.1:{ask.port}"
        for headers in ({"Sec-Fetch-Site": "same-origin", "Origin": own}, {"Origin": own}, {"Sec-Fetch-Site": "none"}):
            assert (await ask("POST /leave", b"", Authorization=PASSWORD, **headers)).status == 200
    assert len(agent.done) == 3


async def test_a_refusal_and_a_failure_are_told_apart() -> None:
    async with calling(Agent(page_of())) as ask:
        refused = await ask("POST /pause", Authorization=BEARER)
        failed = await ask("POST /resume", Authorization=BEARER)
    assert (refused.status, json.loads(refused.body)) == (409, {"error": "a is leaving"})
    assert (failed.status, json.loads(failed.body)) == (503, {"error": "the disk is full"})


# ---------------------------------------------------------------- asking with a body


async def test_an_action_hears_what_the_body_says_and_its_outcome_is_the_answer() -> None:
    agent = Agent(page_of())
    async with calling(agent) as ask:
        said = dump(RecoverRequest(2, lost=(("b", "i2"),), by="root"))
        response = await ask("POST /recover", said, Authorization=BEARER)

    assert response.status == 200
    outcome = parse(RecoverOutcome, response.body, "the answer")
    assert outcome == RecoverOutcome("order 2 is written", Order(2, 1, "n", "root", "t", lost=(("b", "i2"),)))


@pytest.mark.parametrize(
    ("body", "because"),
    [
        (b"", "number"),
        (b"{}", "number"),
        (b"[]", "array"),
        (b"\xff", "not JSON"),
        (b'{"number": "2"}', "int"),
        (b'{"number": 2, "lost": [["b"]]}', "length"),
        (b'{"number": 2, "accept-data-loss": true}', "does not know: accept-data-loss"),
        (b'{"number": 2, "version": 99}', "upgrade it"),
        (b'{"number": 2, "more": ' + b"[" * 60_000, "not JSON"),
        (b'{"number": 2, "more": ' + b"[" * 700 + b"]" * 700 + b"}", "does not know: more"),
    ],
)
async def test_a_body_that_is_not_understood_whole_asks_for_nothing(body: bytes, because: str) -> None:
    agent = Agent(page_of())
    async with calling(agent) as ask:
        response = await ask("POST /recover", body, Authorization=BEARER)

    assert response.status == 400
    assert because in parse(dict, response.body, "the answer")["error"]
    assert not agent.done


async def test_without_the_token_a_body_is_not_even_read() -> None:
    async with calling(Agent(page_of())) as ask:
        assert (await ask("POST /recover", b'{"number": 2}')).status == 401


async def test_a_body_has_a_bound() -> None:
    agent = Agent(page_of())
    async with calling(agent) as ask:
        response = await ask("POST /recover", b" " * 65_537, Authorization=BEARER)

    assert response.status == 413
    assert not agent.done
