from __future__ import annotations

import fcntl
import json
import os
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from eco.sim.script_reader import HEAD

if TYPE_CHECKING:
    from tests.cli.conftest import Eco

STORY = "# One alone\nmachines a\n\nstart a\nexpect healthy a within 1m\n"


async def test_a_scenario_is_played_and_told(eco: Eco, tmp_path: Path) -> None:
    (tmp_path / "s.txt").write_text(STORY)

    told = await eco("rehearse", tmp_path / "s.txt")

    assert told.exit_code == 0, told.output
    assert "start a\nexpect healthy a within 1m\n" in told.stdout
    assert "a  NEWBORN → Found: " in told.stdout
    assert "saw etcd does not run · " in told.stdout
    assert "a of a serve, generation 1 from nothing, nothing is lost" in told.stdout.splitlines()[-1]


async def test_an_agent_that_crashes_is_shown_with_the_place_of_it(
    eco: Eco, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def buggy(*_: object) -> None:
        raise KeyError("nobody")

    monkeypatch.setattr("eco.agent.loop.tick", buggy)
    (tmp_path / "s.txt").write_text(STORY)

    told = await eco("rehearse", tmp_path / "s.txt")

    assert told.exit_code == 1
    assert "an agent crashed" in told.stderr
    assert "in buggy" in told.stderr


async def test_a_byte_order_mark_is_no_part_of_a_scenario(eco: Eco, tmp_path: Path) -> None:
    (tmp_path / "s.txt").write_text(STORY, encoding="utf-8-sig")

    assert (await eco("rehearse", tmp_path / "s.txt")).exit_code == 0


async def test_a_transcript_is_written_and_from_then_on_compared(eco: Eco, tmp_path: Path) -> None:
    file = tmp_path / "s.txt"
    file.write_text(STORY)

    written = await eco("rehearse", file, "--update")
    same = await eco("rehearse", file)
    text = file.read_text()
    file.write_text(text.replace("SERVING", "RESTING"))
    other = await eco("rehearse", file)
    diced = await eco("rehearse", file, "--seed", "3")
    renewed = await eco("rehearse", file, "--update")

    assert [each.exit_code for each in (written, same, other, diced, renewed)] == [0, 0, 3, 0, 0]
    assert text.startswith(f"{STORY}\n{HEAD}\n")
    assert "RESTING" in other.stderr
    assert file.read_text() == text


async def test_what_does_not_come_true_is_told_with_its_line_and_what_there_was(eco: Eco, tmp_path: Path) -> None:
    (tmp_path / "s.txt").write_text(f"{STORY}power off a\nexpect a SERVING within 5s\n")

    told = await eco("rehearse", tmp_path / "s.txt", "--update")

    assert told.exit_code == 1
    assert "line 7: not within 5 s: a SERVING\na: no agent" in told.stderr
    assert HEAD not in (tmp_path / "s.txt").read_text()


@pytest.mark.parametrize(
    ("then", "words"),
    [
        ("wipe a", "a is gone by now"),
        ("expect a SERVING", "a is gone by now"),
        ("expect healthy a within 5s", "not within 5 s"),
        ("spoil snapshot", "there is no snapshot yet"),
    ],
)
async def test_what_is_not_there_any_more_or_yet_is_told_with_its_line(
    eco: Eco, tmp_path: Path, then: str, words: str
) -> None:
    (tmp_path / "s.txt").write_text(f"machines a\nstart a\nfault replace for 2s dice 1\n{then}\n")

    told = await eco("rehearse", tmp_path / "s.txt")

    assert told.exit_code == 1
    assert f"line 4: {words}" in told.stderr


async def test_of_several_files_the_gravest_counts_and_each_is_told(eco: Eco, tmp_path: Path) -> None:
    (tmp_path / "good.txt").write_text(STORY)
    (tmp_path / "bad.txt").write_text("machines a\nstrat a\nkill etcd b\n")

    result = await eco("rehearse", tmp_path / "good.txt", tmp_path / "bad.txt", tmp_path / "none.txt")

    assert result.exit_code == 78
    assert "good.txt: a of a serve" in result.stdout
    assert "line 2: strat a — did you mean start?" in result.stderr
    assert "line 3: b — there is no such machine; there are a" in result.stderr
    assert "none.txt cannot be read" in result.stderr


async def test_programs_are_told_everything(eco: Eco, tmp_path: Path) -> None:
    (tmp_path / "s.txt").write_text(STORY)

    (told,) = json.loads((await eco("rehearse", tmp_path / "s.txt", "--output", "json")).stdout)

    assert (told["ok"], told["differs"], told["problems"], told["because"]) == (True, False, [], "")
    assert told["outcome"]["serving"] == ["a"]
    first = told["told"][0]
    assert (first["line"], first["who"], first["situation"]) == (5, "a", "NEWBORN")
    assert "etcd does not run" in first["saw"]


async def test_all_that_can_be_said_is_listed(eco: Eco) -> None:
    told = (await eco("rehearse", "--words")).stdout

    assert "power off a, b [for 30s]" in told
    assert "expect CLAIM within 30s" in told


@pytest.mark.skipif(not hasattr(os, "memfd_create"), reason="a file that is sealed even to root needs memfd_create")
async def test_a_file_that_cannot_be_written_is_told_in_a_sentence(eco: Eco) -> None:
    with os.fdopen(os.memfd_create("story", os.MFD_ALLOW_SEALING), "wb") as file:
        file.write(STORY.encode())
        file.flush()
        fcntl.fcntl(file, fcntl.F_ADD_SEALS, fcntl.F_SEAL_WRITE | fcntl.F_SEAL_SHRINK)
        told = await eco("rehearse", Path(f"/proc/self/fd/{file.fileno()}"), "--update")

    assert told.exit_code == 1
    assert "cannot be written: " in told.stderr


async def test_what_is_written_below_a_transcript_is_played_and_kept(eco: Eco, tmp_path: Path) -> None:
    file = tmp_path / "s.txt"
    file.write_text(STORY)
    await eco("rehearse", file, "--update")
    text = file.read_text()

    file.write_text(f"{text}expect generation 9 within 1s\n")
    wrong = await eco("rehearse", file, "--update")
    file.write_text(f"{text}expect generation 1\n")
    right = await eco("rehearse", file, "--update")

    assert (wrong.exit_code, right.exit_code) == (1, 0)
    assert f"line {len(text.splitlines()) + 1}: not within 1 s" in wrong.stderr
    assert file.read_text().startswith(f"{STORY}\nexpect generation 1\n\n{HEAD}\n")


@pytest.mark.parametrize(
    ("then", "options", "code"),
    [
        ("---- now the fault\nwipe a", (), 78),
        ("expect a FROZEN for 0s", (), 78),
        ("stall a\nexpect a SERVING for 1s", (), 1),
        ('stall a\nexpect a says "serving" within 1s', (), 1),
        ("", ("--seed", "4"), 2),
    ],
)
async def test_no_transcript_is_written_of_what_would_pass_unseen(
    eco: Eco, tmp_path: Path, then: str, options: tuple[str, ...], code: int
) -> None:
    file = tmp_path / "s.txt"
    file.write_text(f"{STORY}{then}\n")

    assert (await eco("rehearse", file, "--update", *options)).exit_code == code
    assert file.read_text() == f"{STORY}{then}\n"
