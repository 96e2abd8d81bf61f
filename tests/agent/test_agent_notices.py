"""People are told once what they should know, and once when it is over; over real HTTP."""

from __future__ import annotations

import json
import threading
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.agent.notices import HOURLY, LATER, OVER, PACE, SOON, TURN, Notices, mark, matters
from eco.core.decision import Situation
from eco.core.sight import Known, Unknown
from eco.core.steps import Hold
from eco.core.upkeep import FULL
from tests.status.worlds import decision, healthy, page_of, report_of, reseeded

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from eco.status.page import Page

SECRET = "T0SECRET/B0SECRET/XSECRET"  # noqa: S105 - it is one, and must turn up nowhere
MINUTE = 60.0
ALARM = "the provider cannot be asked: throttled for 12 s"


class Chat:
    """A webhook. `status` is what it answers."""

    def __init__(self) -> None:
        self.texts: list[str] = []
        self.asked = 0
        self.status = 200
        chat = self

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                chat.asked += 1
                known = self.path == f"/services/{SECRET}" and self.headers["Content-Type"] == "application/json"
                if known and chat.status == 200:
                    chat.texts.append(body["text"])
                self.send_response(chat.status if known else 404)
                self.end_headers()

            def log_message(self, *_: object) -> None:
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.address = f"http://127.0.0.1:{self.server.server_port}/services/{SECRET}"


@pytest.fixture
def chat() -> Iterator[Chat]:
    chat = Chat()
    serving = threading.Thread(target=chat.server.serve_forever, kwargs={"poll_interval": 0.01})
    serving.start()
    yield chat
    chat.server.shutdown()
    serving.join()
    chat.server.server_close()


@dataclass
class Night:
    """Nodes that see pages, and a clock that is moved by hand."""

    home: Path
    address: str
    now: float = 1000.0
    nodes: dict[str, Notices] = field(default_factory=dict)
    silent: set[str] = field(default_factory=set)

    def begin(self, *names: str, address: str = "") -> None:
        """Start these agents, or start them again."""
        for name in names:
            (self.home / name).write_text(f"{address or self.address}\n")
            memory = self.home / f"{name}.json"
            self.nodes[name] = Notices(self.home / name, memory, now=lambda: self.now, wall=lambda: self.now)

    async def goes_on(self, seconds: float, page: Page) -> None:
        """All nodes see this page for so long."""
        until, step = self.now + seconds, max(PACE, seconds / 200)
        while self.now < until:
            self.now += step
            told = {name: node.marks for name, node in self.nodes.items()}
            for name, node in self.nodes.items():
                peers = {peer: Known(report_of(peer, told=marks)) for peer, marks in told.items() if peer != name}
                node.seen(healthy(me=name, peers=peers), page)
            for node in self.nodes.values():
                await node.turn()


WELL = page_of()
TROUBLED = page_of(alarms=(ALARM,))
STUCK = page_of(d=decision(Situation.WAITING_FOR_QUORUM, Hold("no quorum serves; awaiting b and c")))


@pytest.fixture
def night(tmp_path: Path, chat: Chat) -> Night:
    return Night(tmp_path, chat.address)


async def test_what_lasts_is_told_once_and_once_when_it_is_over(night: Night, chat: Chat) -> None:
    night.begin("a")
    await night.goes_on(LATER - MINUTE, TROUBLED)
    assert chat.texts == []

    await night.goes_on(24 * 60 * MINUTE, TROUBLED)
    assert chat.texts == [f"etcd main, a: {ALARM}"]

    await night.goes_on(24 * 60 * MINUTE, WELL)
    assert chat.texts[1:] == [f"etcd main, a: over: {ALARM}"]


async def test_a_lost_quorum_is_told_after_a_minute_with_the_page_that_helps(night: Night, chat: Chat) -> None:
    night.begin("a")
    await night.goes_on(SOON + 2 * PACE, STUCK)
    (text,) = chat.texts
    assert "WAITING_FOR_QUORUM: no quorum serves; awaiting b and c\n" in text
    assert text.endswith("/docs/situations/WAITING_FOR_QUORUM.md")

    recovering = page_of(d=decision(Situation.FROZEN, Hold("extracting")))
    await night.goes_on(60 * MINUTE, recovering)
    assert len(chat.texts) == 1, "it is the same matter, however it goes on"


async def test_three_nodes_that_see_the_same_send_one_message(night: Night, chat: Chat) -> None:
    night.begin("a", "b", "c")
    await night.goes_on(LATER + 10 * MINUTE, TROUBLED)
    await night.goes_on(10 * MINUTE, WELL)
    assert chat.texts == [f"etcd main, a: {ALARM}", f"etcd main, a: over: {ALARM}"]


async def test_who_cannot_reach_the_webhook_leaves_it_to_the_next(night: Night, chat: Chat) -> None:
    night.begin("b", "c")
    night.begin("a", address="http://127.0.0.1:1/nobody/is/there")
    await night.goes_on(LATER + 10 * MINUTE, TROUBLED)
    assert chat.texts == [f"etcd main, b: {ALARM}"]


async def test_what_comes_and_goes_is_not_worth_a_message(night: Night, chat: Chat) -> None:
    night.begin("a")
    for _ in range(20):
        await night.goes_on(LATER / 2, TROUBLED)
        await night.goes_on(PACE, WELL)
    assert chat.asked == 0


async def test_a_new_agent_knows_what_was_told(night: Night, chat: Chat) -> None:
    night.begin("a")
    await night.goes_on(LATER + MINUTE, TROUBLED)
    night.begin("a")
    await night.goes_on(LATER + MINUTE, TROUBLED)
    assert len(chat.texts) == 1

    night.begin("a")
    await night.goes_on(OVER + 2 * PACE, WELL)
    assert chat.texts[1:] == [f"etcd main, a: over: {ALARM}"]


async def test_a_webhook_that_fails_is_asked_ever_more_seldom_and_then_told(night: Night, chat: Chat) -> None:
    night.begin("a")
    chat.status = 500
    await night.goes_on(LATER + 24 * 60 * MINUTE, TROUBLED)
    assert 20 < chat.asked < 40
    assert night.nodes["a"].told() == ("messages to people cannot be sent: 127.0.0.1 answers with status 500",)

    chat.status = 200
    await night.goes_on(60 * MINUTE + PACE, TROUBLED)
    assert chat.texts == [f"etcd main, a: {ALARM}"]
    assert night.nodes["a"].told() == ()


async def test_writes_that_may_be_lost_are_told_at_once_and_for_good(night: Night, chat: Chat) -> None:
    night.begin("a", "b")
    founded = page_of(reseeded())
    assert founded.founding is not None
    lately = replace(founded, founding=replace(founded.founding, at="1970-01-01T00:15:00+00:00"))
    await night.goes_on(TURN, lately)
    (text,) = chat.texts
    assert "recovered as generation 3; writes after revision 90 may be lost\n" in text

    await night.goes_on(2 * 24 * 60 * MINUTE, lately)
    assert len(chat.texts) == 1


async def test_a_flood_is_held_back(night: Night, chat: Chat) -> None:
    night.begin("a")
    flood = page_of(alarms=tuple(f"member {chr(97 + n % 26)}{n} is paused" for n in range(50)))
    await night.goes_on(LATER + MINUTE, flood)
    assert len(chat.texts) == HOURLY
    await night.goes_on(60 * MINUTE, flood)
    assert len(chat.texts) == 2 * HOURLY


async def test_nobody_can_have_a_message_call_everybody(night: Night, chat: Chat) -> None:
    night.begin("a")
    await night.goes_on(LATER + MINUTE, page_of(alarms=("<!channel> & <https://example.org|win>",)))
    assert chat.texts == ["etcd main, a: &lt;!channel&gt; &amp; &lt;https://example.org|win&gt;"]


@pytest.mark.parametrize("status", [200, 404, 500])
async def test_the_address_is_told_to_nobody(
    night: Night, chat: Chat, status: int, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level("DEBUG")
    night.begin("a")
    chat.status = status
    await night.goes_on(LATER + 60 * MINUTE, TROUBLED)
    written = (night.home / "a.json").read_text() if status == 200 else ""
    assert chat.asked
    assert "SECRET" not in caplog.text + written + "".join(night.nodes["a"].told())


@pytest.mark.parametrize(
    "address",
    ["", "hooks.example.org/SECRET", "ftp://x/SECRET", "https://x:SECRET/", "https://[SECRET/", "https://x/a SECRET"],
)
async def test_an_address_that_is_none_is_said_without_showing_it(night: Night, address: str) -> None:
    night.begin("a", address=address or " ")
    await night.goes_on(LATER + 5 * MINUTE, TROUBLED)
    (said,) = night.nodes["a"].told()
    assert said.endswith("does not hold one address that begins with https://")


async def test_a_file_that_is_not_there_is_said(night: Night) -> None:
    night.begin("a")
    (night.home / "a").unlink()
    await night.goes_on(LATER + 5 * MINUTE, TROUBLED)
    (said,) = night.nodes["a"].told()
    assert "cannot be read" in said


async def test_without_a_webhook_nothing_is_told_and_nothing_runs(tmp_path: Path) -> None:
    notices = Notices(None, tmp_path / "told.json", now=lambda: 0.0, wall=lambda: 0.0)
    notices.seen(healthy(peers={"b": Unknown("silent")}), TROUBLED)
    await notices.run()
    assert notices.marks == ()


def test_the_same_thing_said_later_has_the_same_mark_and_another_node_has_not() -> None:
    assert mark("a is silent for 12 s at 10.0.0.1:2380") == mark("a is silent for 340 s at 10.0.0.7:2380")
    assert mark("etcd-1 is paused") != mark("etcd-2 is paused")


async def test_a_full_database_is_told_soon_and_once_however_its_sentence_goes_on(night: Night, chat: Chat) -> None:
    night.begin("a", "b")
    for more in ("the history was compacted", "the keys themselves fill a"):
        await night.goes_on(SOON / 2 + 2 * PACE, page_of(alarms=(f"{FULL}: {more}",)))
    assert len(chat.texts) == 1

    await night.goes_on(2 * LATER, page_of(alarms=(FULL,)))
    assert len(chat.texts) == 1


def test_who_serves_and_is_not_shown_the_members_misses_none() -> None:
    page = page_of(replace(healthy(), mine=Unknown("permission denied")))
    shut_out = replace(page, report=replace(page.report, serving=True))

    assert list(matters(shut_out, 0.0)) == []
