"""`eco explain JOURNAL`: what was decided then, decided again now."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

import pytest
from msgspec.structs import replace

from eco.agent.journal import Journal, Ticked
from eco.cli.replay.again import Replay, Verdict
from eco.cli.replay.recording import Line, lines
from eco.core.decision import Memory, Situation
from eco.core.model import Data, Disk, Exit, Group, Instance, Observation, RegistryView, Running, Stamp, Stopped
from eco.core.policy import Policy
from eco.core.sight import Known, Unknown
from eco.core.tick import tick
from tests.agent.world import Site
from tests.support import wait_until

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from eco.core.decision import Decision
    from tests.agent.world import Node
    from tests.cli.conftest import Eco

SOON = 8.0
AT = "2026-01-02T03:04:05.000+00:00"
LATER = "2026-01-02T03:05:00.000+00:00"
LOOK = Observation(
    now=100.0,
    me="a",
    cluster="k",
    group=Known(Group((Instance("a", "10.0.0.1"),), 1)),
    disk=Known(
        Disk(
            Stamp("a", "i", "n", cluster="k", generation=1, started=True, member_id="1", cluster_id="c"),
            Data.PRESENT,
            member_id="1",
            cluster_id="c",
        )
    ),
    process=Stopped(),
    registry=Unknown("the store is slow"),
)
"""A node whose etcd is to be started on the data that is there."""


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    site = Site(tmp_path)
    yield site
    for node in site.nodes.values():
        node.data.close()


def told(path: Path, o: Observation, memory: Memory | None = None, at: str = AT, outcome: str = "begins") -> Decision:
    """What is decided on these facts, and its line in the journal."""
    memory = memory if memory is not None else Memory()
    decision = tick(memory, o, Policy())
    Journal(path).write(decision, o, at, outcome, Ticked(memory, Policy(), decision))
    return decision


def edit(path: Path, change: Callable[[dict[str, Any]], None]) -> None:
    """Every line of the journal, changed."""
    lines = [json.loads(line) for line in path.read_bytes().splitlines()]
    for line in lines:
        change(line)
    path.write_text("".join(f"{json.dumps(line)}\n" for line in lines))


def forget_the_tick(line: dict[str, Any]) -> None:
    """As an agent wrote it that did not know of replays."""
    line.pop("tick", None)


async def lives(node: Node, until: Callable[[Decision], bool]) -> Path:
    """The journal of one life of this node's agent."""
    async with node.living():
        await wait_until(lambda: bool(node.decisions) and until(node.decisions[-1]), SOON, "it came to that")
    return node.journal.path


def serves(decision: Decision) -> bool:
    return decision.situation is Situation.SERVING


# ------------------------------------------------------------------ agreement


async def test_a_birth_and_a_restart_are_decided_again_as_they_were(eco: Eco, site: Site) -> None:
    (a,) = site.add("a")
    await lives(a, serves)
    a.child.end(Exit.CRASHED)
    a.decisions.clear()
    a.agent()
    journal = await lives(a, serves)

    result = await eco("explain", journal)

    assert result.exit_code == 0
    assert "NEWBORN  Found  → done:" in result.stdout
    assert "DORMANT  Start  → done: etcd is started" in result.stdout
    assert "saw: etcd does not run" in result.stdout
    assert " otherwise" not in result.stdout
    assert "cannot be compared" not in result.stdout


async def test_what_came_of_a_step_stands_with_it_and_is_counted_once(eco: Eco, site: Site) -> None:
    (a,) = site.add("a")
    journal = await lives(a, serves)
    written = [json.loads(line) for line in journal.read_bytes().splitlines()]

    shown = json.loads((await eco("explain", journal, "--output", "json")).stdout)["decisions"]

    assert not [each for each in shown if each["outcome"] == "begins"]
    assert len(shown) == len([each for each in written if not each["outcome"].startswith(("done", "failed"))])


async def test_a_patience_that_had_run_out_is_the_recorded_one(eco: Eco, tmp_path: Path) -> None:
    lone = replace(LOOK, process=Running(7, 1.0), registry=Known(RegistryView()))
    memory = Memory(looked=99.0, situation=Situation.WAITING_FOR_QUORUM, unserved_since=20.0, leaderless_since=20.0)
    told(tmp_path / "j", lone, memory)

    shown = json.loads((await eco("explain", tmp_path / "j", "--output", "json")).stdout)

    assert shown["counted"] == {"the same": 1, "otherwise": 0, "uncertain": 0, "no facts": 0}
    assert shown["decisions"][0]["missing"] == []


async def test_a_plan_that_was_dropped_is_compared_with_what_was_decided_instead(eco: Eco, tmp_path: Path) -> None:
    first = tick(Memory(), LOOK, Policy())
    again = replace(LOOK, disk=Unknown("it is busy"))
    second = tick(Memory(), again, Policy())
    dropped = f"dropped: now {second.because}"
    Journal(tmp_path / "j").write(first, again, AT, dropped, Ticked(Memory(), Policy(), second))

    result = await eco("explain", tmp_path / "j")
    edit(tmp_path / "j", forget_the_tick)
    older = await eco("explain", tmp_path / "j")

    for each in (result, older):
        assert each.exit_code == 0
        assert "today: the same" in each.stdout


async def test_a_sentence_in_other_words_is_the_same_decision(eco: Eco, tmp_path: Path) -> None:
    told(tmp_path / "j", LOOK)
    edit(tmp_path / "j", lambda line: line["tick"].update(because="as it was said in those days"))

    result = await eco("explain", tmp_path / "j")

    assert result.exit_code == 0
    assert "today's words: " in result.stdout


# ------------------------------------------------------------------ differences


async def test_what_would_be_decided_otherwise_is_shown_and_ends_with_3(eco: Eco, tmp_path: Path) -> None:
    told(tmp_path / "j", LOOK)
    edit(tmp_path / "j", lambda line: line["facts"].update(disk={"unknown": "it hangs"}))

    result = await eco("explain", tmp_path / "j")

    assert result.exit_code == 3
    assert "today: BLIND  Hold: " in result.stdout
    assert "it hangs" in result.stdout
    assert result.stdout.splitlines()[-1] == "1 decisions: 1 otherwise."


async def test_the_same_step_with_another_aim_is_another_decision(eco: Eco, tmp_path: Path) -> None:
    told(tmp_path / "j", LOOK)
    edit(tmp_path / "j", lambda line: line["tick"]["plan"].update(join={"generation": 3}))

    result = await eco("explain", tmp_path / "j", "--output", "json")

    assert result.exit_code == 3
    assert json.loads(result.stdout)["decisions"][0]["differs"] == ["plan"]


async def test_another_refusal_is_another_decision(eco: Eco, tmp_path: Path) -> None:
    told(tmp_path / "j", LOOK)
    edit(tmp_path / "j", lambda line: line["tick"].update(refused=["Burn (so): I4: no"]))

    result = await eco("explain", tmp_path / "j", "--output", "json")

    assert result.exit_code == 3
    assert json.loads(result.stdout)["decisions"][0]["differs"] == ["refusal"]


def test_facts_on_which_this_eco_fails_are_told_as_a_difference(tmp_path: Path) -> None:
    def fails(memory: Memory, o: Observation, policy: Policy) -> Decision:
        raise LookupError(f"{o.me} is no member {memory.since} {policy.leaderless}")

    told(tmp_path / "j", LOOK)
    (line,) = lines(tmp_path / "j")
    assert isinstance(line, Line)

    again = Replay(fails).decide(line)

    assert (again.verdict, again.differs) == (Verdict.OTHERWISE, ("fails",))
    assert again.today is not None
    assert again.today.because.startswith("this eco fails on these facts: LookupError: a is no member")


async def test_only_differences_are_shown_when_only_they_are_wanted(eco: Eco, tmp_path: Path) -> None:
    told(tmp_path / "j", LOOK)
    told(tmp_path / "j", LOOK, at=LATER)
    edit(
        tmp_path / "j",
        lambda line: line["facts"].update(disk={"unknown": "it hangs"}) if line["at"] == LATER else None,
    )

    result = await eco("explain", tmp_path / "j", "--differences")

    assert result.exit_code == 3
    assert LATER in result.stdout
    assert AT not in result.stdout
    assert "2 decisions: 1 as then, 1 otherwise." in result.stdout


# ------------------------------------------------------------------ what was not recorded


async def test_a_journal_without_memories_agrees_where_some_memory_leads_to_what_was_decided(
    eco: Eco, site: Site
) -> None:
    (a,) = site.add("a")
    journal = await lives(a, serves)
    edit(journal, forget_the_tick)

    result = await eco("explain", journal)

    assert result.exit_code == 0
    assert "cannot be compared" not in result.stdout
    assert "the memory was not recorded" in result.stderr
    assert "the policy was not recorded" in result.stderr


async def test_without_the_memory_a_difference_is_uncertain(eco: Eco, tmp_path: Path) -> None:
    told(tmp_path / "j", LOOK)
    edit(tmp_path / "j", forget_the_tick)
    edit(tmp_path / "j", lambda line: line["facts"].update(disk={"unknown": "it hangs"}))

    result = await eco("explain", tmp_path / "j")

    assert result.exit_code == 1
    assert "today: BLIND" in result.stdout
    assert "cannot be compared: the memory was not recorded" in result.stdout


async def test_facts_of_a_newer_eco_are_named_and_a_difference_is_uncertain(eco: Eco, tmp_path: Path) -> None:
    told(tmp_path / "j", LOOK)
    edit(tmp_path / "j", lambda line: line["facts"]["disk"]["known"].update(temperature=40))

    agreed = await eco("explain", tmp_path / "j")
    edit(tmp_path / "j", lambda line: line["tick"].update(situation="FROZEN"))
    other = await eco("explain", tmp_path / "j")

    assert "j:1: facts.disk.known.temperature is unknown to this eco" in agreed.stderr
    assert "1 as then" in agreed.stdout
    assert other.exit_code == 1
    assert "1 cannot be compared" in other.stdout


async def test_facts_that_are_none_are_told_by_their_name(eco: Eco, tmp_path: Path) -> None:
    told(tmp_path / "j", LOOK)
    edit(tmp_path / "j", lambda line: line["facts"]["group"]["known"].update(desired="three"))

    result = await eco("explain", tmp_path / "j")

    assert result.exit_code == 1
    assert "cannot be compared: facts.group: Expected `int`, got `str` - at `$.desired`" in result.stdout


async def test_lines_that_are_no_decisions_are_told_with_their_number_and_hide_no_other(
    eco: Eco, tmp_path: Path
) -> None:
    told(tmp_path / "j", LOOK)
    whole = (tmp_path / "j").read_bytes()
    (tmp_path / "j").write_bytes(b"nonsense\n" + whole + b'{"version":2}\n\n[1]\n' + 3 * whole + whole[:100])

    result = await eco("explain", tmp_path / "j")

    assert result.exit_code == 0
    assert "4 decisions: 4 as then. Lines that are left out: 4." in result.stdout
    assert [line.split(" is left out: ") for line in result.stderr.splitlines()] == [
        ["eco: j:1", "it is not JSON"],
        ["eco: j:3", "its format version is 2, and this eco reads 1"],
        ["eco: j:5", "it is no decision"],
        ["eco: j:9", "it is not JSON (it has no end: it was torn while it was written)"],
    ]


async def test_a_journal_that_is_mostly_garbage_does_not_pass(eco: Eco, tmp_path: Path) -> None:
    told(tmp_path / "j", LOOK)
    (tmp_path / "j").write_bytes((tmp_path / "j").read_bytes() + 2 * b"nonsense\n")

    result = await eco("explain", tmp_path / "j")

    assert result.exit_code == 1
    assert "only 1 of 3 lines can be read" in result.stderr


async def test_a_journal_without_a_decision_does_not_pass(eco: Eco, tmp_path: Path) -> None:
    (tmp_path / "j").touch()

    result = await eco("explain", tmp_path / "j")

    assert result.exit_code == 1
    assert "there is no decision to compare" in result.stderr


async def test_the_operators_word_is_nobodys_decision(eco: Eco, tmp_path: Path) -> None:
    order = {"version": 1, "at": AT, "me": "a", "step": "Order", "because": "b gave it", "facts": {"order": {}}}
    ends = [{**order, "outcome": outcome} for outcome in ("begins", "done: it is in the registry")]
    (tmp_path / "j").write_text("".join(f"{json.dumps(line)}\n" for line in ends))

    result = await eco("explain", tmp_path / "j")

    assert result.exit_code == 0
    assert "Order  → done: it is in the registry" in result.stdout
    assert "1 decisions: 1 without facts." in result.stdout


# ------------------------------------------------------------------ which, and how


async def test_the_rotated_journal_comes_first_and_a_data_directory_is_enough(eco: Eco, tmp_path: Path) -> None:
    (tmp_path / "eco").mkdir()
    told(tmp_path / "eco" / "journal.jsonl.1", LOOK)
    told(tmp_path / "eco" / "journal.jsonl", LOOK, at=LATER)

    shown = json.loads((await eco("explain", tmp_path, "--output", "json")).stdout)["decisions"]

    assert [(each["file"], each["line"], each["at"]) for each in shown] == [
        ("journal.jsonl.1", 1, AT),
        ("journal.jsonl", 1, LATER),
    ]


async def test_decisions_are_chosen_by_node_time_and_number(eco: Eco, tmp_path: Path) -> None:
    told(tmp_path / "j", LOOK)
    told(tmp_path / "j", replace(LOOK, me="b"))
    told(tmp_path / "j", LOOK, at=LATER)

    async def chosen(*options: str) -> list[tuple[str, str]]:
        shown = json.loads((await eco("explain", tmp_path / "j", "--output", "json", *options)).stdout)
        return [(each["me"], each["at"]) for each in shown["decisions"]]

    assert await chosen("--node", "b") == [("b", AT)]
    assert await chosen("--since", "2026-01-02T03:04:06") == [("a", LATER)]
    assert await chosen("--until", "2026-01-02T04:04:06+01:00") == [("a", AT), ("b", AT)]
    assert await chosen("--last", "2") == [("b", AT), ("a", LATER)]


async def test_what_holds_no_decision_of_the_node_is_not_called_the_same(eco: Eco, tmp_path: Path) -> None:
    told(tmp_path / "j", LOOK)
    (tmp_path / "other").write_text('{}\n{"a": 1}\n')

    mistyped, other = await eco("explain", tmp_path / "j", "--node", "zz"), await eco("explain", tmp_path / "other")

    assert (mistyped.exit_code, other.exit_code) == (1, 1)
    assert "nothing of zz; it is of a" in mistyped.stderr


async def test_of_the_facts_those_that_changed_are_shown(eco: Eco, tmp_path: Path) -> None:
    told(tmp_path / "j", LOOK)
    told(tmp_path / "j", replace(LOOK, now=101.0, registry=Known(RegistryView("r"))), at=LATER)

    first, second = (await eco("explain", tmp_path / "j", "--facts")).stdout.split(LATER)

    assert "      group.instances[a].address: 10.0.0.1" in first
    assert "      registry: unknown: the store is slow" in first
    assert "      registry: unknown: the store is slow → nothing" in second
    assert "      registry.registry_id: nothing → r" in second
    assert "10.0.0.1" not in second


async def test_programs_get_the_facts_when_they_ask(eco: Eco, tmp_path: Path) -> None:
    told(tmp_path / "j", LOOK)

    shown = json.loads((await eco("explain", tmp_path / "j", "--facts", "--output", "json")).stdout)

    (decision,) = shown["decisions"]
    assert decision["facts"]["disk"]["known"]["member_id"] == "1"
    assert decision["today"] == decision["then"]


async def test_a_hostile_recording_cannot_play_with_the_terminal(eco: Eco, tmp_path: Path) -> None:
    evil = "\x1b[2J\u202e[red]x[/red]\r\n"
    told(tmp_path / "j", replace(LOOK, me=evil, registry=Unknown(evil)))
    edit(tmp_path / "j", lambda line: line.update(at=evil, because=evil, alarms=[evil], outcome=evil))
    edit(tmp_path / "j", lambda line: line["facts"].update({evil: evil}))
    edit(tmp_path / "j", lambda line: line["tick"].update(situation=evil, plan={evil: evil}, refused=[evil]))

    result = await eco("explain", tmp_path / "j", "--facts")

    for shown in (result.stdout, result.stderr):
        assert "\x1b" not in shown
        assert "\u202e" not in shown
        assert "[red]x[/red]" in shown


@pytest.mark.parametrize(
    ("options", "words"),
    [
        (("--since", "yesterday", "j"), "yesterday is not a time"),
        (("--differences",), "--differences needs one"),
        (("j", "--journal", "k"), "names the journal already"),
    ],
)
async def test_a_wrong_option_is_a_wrong_command_line(eco: Eco, options: tuple[str, ...], words: str) -> None:
    result = await eco("explain", *options)

    assert result.exit_code == 2
    assert words in result.stderr


async def test_a_recording_that_is_not_there_is_a_sentence(eco: Eco, tmp_path: Path) -> None:
    result = await eco("explain", tmp_path / "none")

    assert result.exit_code == 1
    assert "none cannot be read: No such file" in result.stderr.replace("\n", "")


async def test_a_file_that_is_no_journal_is_said_to_be_none_in_one_line(eco: Eco, tmp_path: Path) -> None:
    (tmp_path / "README.md").write_text("# A title\n\nand a text\n")
    result = await eco("explain", tmp_path / "README.md")
    assert result.exit_code == 1
    assert "is no journal" in result.stderr
    assert len(result.stderr.splitlines()) == 1


async def test_what_may_be_otherwise_does_not_hide_behind_what_is_the_same(eco: Eco, tmp_path: Path) -> None:
    told(tmp_path / "j", LOOK)
    same = (tmp_path / "j").read_text()
    edit(tmp_path / "j", lambda line: line["facts"]["disk"]["known"].update(temperature=40))
    edit(tmp_path / "j", lambda line: line["tick"].update(situation="FROZEN"))
    (tmp_path / "j").write_text(same + (tmp_path / "j").read_text())

    result = await eco("explain", tmp_path / "j", "--differences")

    assert result.exit_code == 1
    assert "then: FROZEN" in result.stdout
    assert "1 as then, 1 cannot be compared" in result.stdout


async def test_the_decision_that_is_compared_is_shown_where_the_line_tells_of_another(eco: Eco, tmp_path: Path) -> None:
    told(tmp_path / "j", LOOK)
    situation = json.loads((tmp_path / "j").read_text())["situation"]
    edit(tmp_path / "j", lambda line: line.update(situation="BEREFT"))

    result = await eco("explain", tmp_path / "j")

    assert f"then: {situation}" in result.stdout
