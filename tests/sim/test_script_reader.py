from __future__ import annotations

import pytest

from eco.core.model import Origin
from eco.errors import ConfigError
from eco.sim import chaos
from eco.sim.script import Do, Expect, Generation, Healthy, Sentence, Settings, Vouch, of_plan
from eco.sim.script_reader import FOOT, HEAD, read
from eco.sim.script_words import Verb

PROSE = """
# Two disks of three are lost.
# And this is a remark.
machines a, b and c
with unhealthy-member-ttl 1m30s

start all
at 1m power off b, c for 10s   # a remark, too
add d
terminate b
expect healthy all
expect generation 2 from survivor within 2m
recover without b accepting loss

--- what the agents saw, decided and why (written by eco rehearse --update)
nonsense
--- end of the transcript
"""


def problems(text: str) -> list[tuple[str, str, str]]:
    with pytest.raises(ConfigError) as wrong:
        read(text)
    return [(each.path, each.value, each.hint) for each in wrong.value.problems]


def test_prose_is_understood() -> None:
    script = read(PROSE)

    assert script.title == "Two disks of three are lost."
    assert script.names == ("a", "b", "c")
    assert script.settings == Settings(unhealthy_member_ttl=90)
    assert script.sentences == (
        Sentence(Do(Verb.START, ("a", "b", "c"))),
        Sentence(Do(Verb.POWER_OFF, ("b", "c"), 10), at=60),
        Sentence(Do(Verb.ADD, ("d",))),
        Sentence(Do(Verb.TERMINATE, ("b",))),
        Sentence(Expect(Healthy(("a", "c", "d")))),
        Sentence(Expect(Generation(2, Origin.SURVIVOR), within=120)),
        Sentence(Vouch(("b",), accept_data_loss=True)),
    )
    assert [sentence.line for sentence in script.sentences] == [7, 8, 9, 10, 11, 12, 13]


@pytest.mark.parametrize("text", [PROSE, *(str(of_plan(chaos.drawn(seed))) for seed in range(20))])
def test_what_is_written_reads_as_it_was_meant(text: str) -> None:
    assert read(str(read(text))) == read(text)


def test_every_mistake_is_told_at_once_with_what_may_have_been_meant() -> None:
    wrong = """machines a, b
with unhealthy-ttl 8s
start al
kil etcd a
power off a for 30
wipe a for 3s
lead a, b
expect a FROZE
expect a frozen
expect healthy a within
expect generation two
terminate b
kill agent b
fault splt
add a, b!
snapshot now
machines c"""

    assert [(line, value) for line, value, _ in problems(wrong)] == [
        ("line 2", "unhealthy-ttl"),
        ("line 3", "al"),
        ("line 4", "kil etcd a"),
        ("line 5", "30"),
        ("line 6", "wipe … for"),
        ("line 7", "a b"),
        ("line 8", "FROZE"),
        ("line 9", "frozen"),
        ("line 10", "expect healthy a within"),
        ("line 11", "two"),
        ("line 13", "b"),
        ("line 14", "splt"),
        ("line 15", "a"),
        ("line 16", "now"),
        ("line 17", "machines"),
    ]
    hints = {line: hint for line, _, hint in problems(wrong)}
    assert hints["line 2"] == "did you mean unhealthy-member-ttl?"
    assert hints["line 3"] == "there is no such machine; there are a, b"
    assert hints["line 4"] == "did you mean kill etcd?"
    assert hints["line 5"] == '"30" has no unit; write 30s'
    assert hints["line 8"] == hints["line 9"] == "did you mean FROZEN?"
    assert hints["line 13"] == "it was terminated"


@pytest.mark.parametrize("text", ["", "# nothing\n", "start a\nstart b\n"])
def test_a_scenario_begins_with_who_is_there(text: str) -> None:
    (told,) = problems(text)

    assert "machines a, b, c" in told[2]


@pytest.mark.parametrize("behind", ["", f"{HEAD}\n{FOOT}\n"])
def test_a_transcript_without_an_end_swallows_no_sentence(behind: str) -> None:
    ((line, _, hint),) = problems(f"machines a\n{HEAD}\n0.0 a NEWBORN\nexpect generation 9\n{behind}")

    assert line == "line 2"
    assert FOOT in hint


def test_an_expectation_that_anything_meets_is_a_mistake() -> None:
    assert [line for line, _, _ in problems('machines a\nexpect a says ""')] == ["line 2"]
