"""A person who has never seen eco learns from the page alone who is ill, and why."""

from __future__ import annotations

import re
from html import unescape
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.agent.notices import matters
from eco.core.decision import Situation
from eco.core.model import Loss, Setup, Work
from eco.core.reseeding import IN_ORDER
from eco.core.sight import Known, Unknown
from eco.core.steps import Hold
from eco.sim.script_reader import read
from eco.sim.script_stage import rehearse
from eco.status.certificates import Certificate
from eco.status.health import WORDS, Health, nodes, verdict
from eco.status.page import MemberRow, Told
from eco.status.sheet import POLICY, Reader, sheet
from tests.sim import stories
from tests.status.situations import PREPARED, page
from tests.status.worlds import INSTANCES, decision, empty, healthy, page_of, recovering, report_of, reseeded

if TYPE_CHECKING:
    from eco.sim.stage import Stage

EVIL = '<script>alert("x")</script><img src=x onerror=alert(1)>'


def shown(html: bytes) -> str:
    """The text of a sheet, as a reader sees it."""
    body = html.decode().partition("<body>")[2].partition("<script>")[0]
    return " ".join(unescape(re.sub(r"<[^>]*>", " ", body)).split())


def first_lines(html: bytes) -> str:
    """The verdict and what stands beside it, before the nodes' cards."""
    return shown(html).partition(" Nodes ")[0]


@pytest.mark.parametrize("name", PREPARED)
def test_the_first_lines_say_who_is_ill_and_why(name: str) -> None:
    prepared, told = PREPARED[name], page(name)

    said = first_lines(sheet(told))

    assert {node.name for node in nodes(told) if node.health is Health.ILL} <= set(prepared.ill)
    assert {node.name for node in nodes(told) if node.health is not Health.WELL} >= set(prepared.ill)
    for words in prepared.says:
        assert words in said


def test_every_situation_has_words_for_those_who_do_not_know_it() -> None:
    assert WORDS.keys() == {situation.value for situation in Situation}


def test_a_node_whose_agent_alone_is_dead_still_serves() -> None:
    o = healthy(peers={"b": Unknown("nobody listens"), "c": Known(report_of("c"))})
    assert "b has lost its agent: its etcd serves on" in first_lines(sheet(page_of(o)))


def test_a_member_that_has_not_told_its_name_goes_by_its_machines() -> None:
    told = page_of()
    *named, last = told.members
    new = replace(last, name="", role="learner", peer_url=f"http://{told.instances[-1].address}:2380")

    seen = nodes(replace(told, members=(*named, new)))

    assert [(node.name, node.role) for node in seen][2:] == [("c", "learner")]


def test_a_member_without_a_machine_is_named() -> None:
    told = page_of()
    gone = MemberRow("99", "old", "voter", "", (), leader=False, health="no answer")
    said = first_lines(sheet(replace(told, members=(*told.members, gone))))
    assert "The cluster serves, but old is gone from the group" in said


@pytest.mark.parametrize(
    ("story", "says"),
    [
        ("pause a, b, c\nwait 20s", "The cluster serves, and a, b and c"),
        ("fault defragment for 2s dice 0\nexpect b DORMANT within 1m\nwait 1s", "serves, and b is being defragmented"),
    ],
)
def test_maintenance_is_no_outage(story: str, says: str) -> None:
    played = rehearse(read(f"machines a, b, c\nseed 1\nbegin healthy\nlead a\nwait 30s\n{story}"))
    assert says in first_lines(sheet(played.pages["a"]))


def test_a_slot_that_has_left_is_no_node() -> None:
    told = page_of()
    left = replace(told.instances[-1], name="d", presence="leaving", situation="")
    assert "All 3 nodes serve" in first_lines(sheet(replace(told, instances=(*told.instances, left))))


def test_people_are_told_of_a_node_that_stays_away() -> None:
    assert [*matters(page("healthy"), 0.0)] == []
    (matter,) = matters(page("off"), 0.0)
    assert matter.says.startswith("of 3 nodes, only a, c vote")


def test_a_missing_machine_is_counted() -> None:
    told = replace(page_of(), desired=5)
    assert verdict(told, nodes(told)).says == "The cluster serves, with 3 of 5 nodes"


def test_a_recovery_after_a_stop_in_order_is_not_called_a_loss() -> None:
    said = shown(sheet(replace(page_of(reseeded()), lost=Loss(100, 90, IN_ORDER))))

    assert f"Restored: generation 3, founded at 2026-01-02T03:04:05+00:00: {IN_ORDER}" in said


def test_it_says_what_was_lost_and_how_far_a_recovery_is() -> None:
    lost = shown(sheet(page_of(reseeded())))
    assert "Lost: generation 3, founded at 2026-01-02T03:04:05+00:00: writes after revision 90" in lost
    assert "a snapshot (snapshots/00000002/x.db.zst)" in lost
    assert "a, b and c were wiped" in lost

    under_way = shown(sheet(page_of(recovering())))
    assert "Pledged for claim 4" in under_way
    assert "Making 4 ready copy 25% of member" in under_way

    failed = shown(sheet(page_of(recovering(work=Work(4, "member", failed="the disk is <full>")))))
    assert "Could not make 4 ready the disk is <full>" in failed


def test_it_shows_decisions_refusals_quota_and_certificates() -> None:
    decided = Told(
        "2026-01-02T03:04:05.678+00:00", "SERVING", "Promote", "c has caught up", "done: a voter", ("I5: no",)
    )
    told = page_of(
        healthy(setup=Known(Setup("", quota=2**21))),
        recent=(decided,),
        certificates=(Certificate("node", "a", "main", 0.0, 4e9, "node.pem"),),
    )
    said = shown(sheet(told))
    assert "03:04:05 Promote c has caught up → done: a voter refused: I5: no" in said
    assert "1.0 MB of 2.1 MB" in said
    assert re.search(r"Its own until 2096-10-02 \(\d+d\)", said)


def test_whatever_comes_from_outside_is_text() -> None:
    instances = tuple(replace(instance, address=EVIL) for instance in INSTANCES)
    o = healthy(me=EVIL, cluster=EVIL, peers={"b": Known(report_of("b", because=EVIL, situation=EVIL))})
    d = decision(step=Hold(EVIL), alarms=(EVIL,), refused=(EVIL,))
    told = replace(page_of(o, d, etcd=EVIL), recent=(Told(EVIL, EVIL, EVIL, EVIL, EVIL, (EVIL,)),))
    told = replace(told, instances=tuple(replace(row, address=instances[0].address) for row in told.instances))
    for reader in (Reader(), Reader(may_ask=True), Reader(here=True), Reader(tls=True)):
        html = sheet(told, reader).decode()
        assert html.count("<script") == 1
        assert "<img" not in html
        assert html.count("&lt;script&gt;") > 10


def test_nothing_is_loaded_and_nothing_else_may_run() -> None:
    html = sheet(page_of()).decode()
    assert "src=" not in html
    assert " style=" not in html
    assert "unsafe" not in POLICY
    assert POLICY.startswith("default-src 'none'; style-src 'sha256-")


def test_it_holds_still_for_those_who_read_slowly() -> None:
    assert b'http-equiv="refresh"' in sheet(page_of())
    still = sheet(page_of(), Reader(still=True))
    assert b"refresh" not in still
    assert b"<script>" not in still


def test_a_node_that_knows_nothing_has_a_sheet() -> None:
    assert "does not run" in shown(sheet(page_of(empty(peers={}), served_at=None)))


def test_only_an_operator_gets_buttons_and_others_hear_how_to_become_one() -> None:
    assert b"<button>" not in sheet(page_of())
    assert "ssh -L 2378:127.0.60.1:2378" in shown(sheet(page_of()))
    assert "eco tls issue" in shown(sheet(page_of(), Reader(tls=True)))
    assert b'href="/sign-in"' in sheet(page_of(), Reader(here=True))
    buttons = sheet(page_of(), Reader(may_ask=True)).decode()
    assert re.findall(r'action="/([a-z-]+)"', buttons) == ["snapshot", "pause", "move-leader"]


def test_a_sign_of_life_that_is_only_read_late_does_not_pass_for_a_cluster_that_serves() -> None:
    async def story(stage: Stage) -> None:
        late = stories.followers(stage)[0]
        stage.store.cut.add(late.name)
        await stage.for_seconds(130.0)
        destroyed = set(stage.machines) - {late.name}
        for name in sorted(destroyed):
            stage.take_away(name, gone=False)
        await stage.for_seconds(30.0)

        stage.store.heal()
        await stage.for_seconds(30.0)

        assert late.agent is not None
        assert late.agent.page is not None
        assert "The cluster does not serve" in first_lines(sheet(late.agent.page))

    stories.told("abc", story)
