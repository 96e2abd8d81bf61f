"""Manual pages, completion and what docs/cli.md says of exit codes are made of, or held to, the commands themselves."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
from typing import TYPE_CHECKING

import pytest
import typer

from eco.cli.app import app
from eco.cli.exits import Exit
from eco.cli.manual import commands, pages
from tests.cli.conftest import MANUAL as DOCUMENT
from tests.cli.conftest import FakeAgent, configure, documented

if TYPE_CHECKING:
    from pathlib import Path

    from tests.cli.conftest import Eco


def test_every_command_has_a_page_and_a_chapter() -> None:
    for name in pages():
        _, _, command = name.removesuffix(".1").partition("-")
        words = {command, command.replace("-", " ", 1)}
        assert any(f"eco {each}".strip() in DOCUMENT for each in words), command
    assert {"eco.1", "eco-status.1", "eco-snapshot-list.1", "eco-doctor.1"} <= pages().keys()
    assert [name for name, page in pages().items() if "[[" in page] == []


def test_the_lines_of_a_paragraph_fit_a_terminal_of_80_columns() -> None:
    """A longer one would be broken, and the next one begin where it was begun here."""
    for path, command in commands(("eco",), typer.main.get_command(app)):
        paragraphs = re.sub(r"\[/?bold\]", "", command.help or "").split("\n\n")
        several = (paragraph.splitlines() for paragraph in paragraphs if "\n" in paragraph)
        assert [line for lines in several for line in lines if len(line) > 78] == [], path


@pytest.mark.skipif(not shutil.which("man"), reason="there is no man")
def test_man_takes_a_page_without_a_word_against_it(tmp_path: Path) -> None:
    (tmp_path / "page.1").write_text(pages()["eco-status.1"])
    shown = subprocess.run(
        ["man", "--warnings", "-l", "page.1"],
        cwd=tmp_path,
        env={"MANWIDTH": "80", "PATH": "/usr/bin:/bin", "LC_ALL": "C.UTF-8"},
        capture_output=True,
        text=True,
        check=True,
    )
    assert shown.stderr == ""
    assert re.search(r"-w, --watch\n +Look every second until Ctrl-C\.", shown.stdout)
    assert "--output <text|json>" in shown.stdout
    assert max(map(len, shown.stdout.splitlines())) <= 80


def test_what_every_command_prints_for_programs_is_written_down() -> None:
    told = documented()
    for path, command in commands(("eco",), typer.main.get_command(app)):
        if any("--output" in option.opts and option.metavar is None for option in command.params):
            assert told.get(" ".join(path[1:])), path


def test_every_exit_code_is_explained() -> None:
    table = DOCUMENT.partition("| exit code |")[2].partition("\n\n")[0]
    assert {int(code) for code in re.findall(r"^\| (\d+) \|", table, re.MULTILINE)} == set(Exit)


@pytest.mark.parametrize("command", ["status", "doctor", "check-config", "tls status"])
async def test_the_documents_for_programs_have_the_keys_that_are_written_down(
    eco: Eco, tmp_path: Path, trio: list[FakeAgent], command: str
) -> None:
    row = re.search(rf"^\| `eco {command}` \| ([^:\n]+?)(: .*)? \|$", DOCUMENT, re.MULTILINE)
    assert row is not None
    path = configure(tmp_path, trio)

    result = await eco(*command.split(), "--output", "json", ECO_CONFIG=str(path))

    assert json.loads(result.stdout).keys() == set(re.findall(r"`(\w+)`", re.sub(r"\([^)]*\)", "", row.group(1))))


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
async def test_it_completes_commands(eco: Eco, shell: str) -> None:
    asked = {"_ECO_COMPLETE": f"complete_{shell}", "COMP_WORDS": "eco sta", "COMP_CWORD": "1"}
    result = await eco(**asked, _TYPER_COMPLETE_ARGS="eco sta", _TYPER_COMPLETE_FISH_ACTION="get-args")
    assert "status" in result.stdout
