"""The command as a process: what it imports, and what it exits with."""

from __future__ import annotations

import asyncio
import re
import signal
import subprocess
import sys
import weakref
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from typer.main import get_command

from eco import __version__
from eco.cli import main
from eco.cli.app import app

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from tests.cli.conftest import Eco

MANUAL = Path(__file__).parents[2] / "docs" / "cli.md"
EAGER = {"typer", "rich", "prometheus_client", "aetcd", "eco.cli.app", "eco.cli.dev"}
"""What a start of the agent must not wait for."""


def run(*arguments: str, python: tuple[str, ...] = ()) -> subprocess.CompletedProcess[str]:
    command = (sys.executable, "-P", *python, "-m", "eco.cli", *arguments)
    return subprocess.run(command, capture_output=True, text=True, check=False, timeout=60)


@pytest.mark.parametrize("arguments", [("run", "--config"), ("--config",), ("-config",)])
def test_a_wrong_configuration_ends_with_78_and_every_problem(tmp_path: Path, arguments: tuple[str, ...]) -> None:
    (tmp_path / "eco.yaml").write_text("eco:\n  clusster: x\n  check-interval: 30\n")

    ended = run(*arguments, str(tmp_path / "eco.yaml"))

    assert ended.returncode == 78
    assert ended.stdout == ""
    assert "eco.clusster" in ended.stderr
    assert "eco.check-interval" in ended.stderr


@pytest.mark.parametrize("arguments", [("explain",), ("etcd", "path", "--config")])
def test_a_path_that_the_system_refuses_is_named_without_a_traceback(
    tmp_path: Path, arguments: tuple[str, ...]
) -> None:
    """A name that is too long is refused to root, too, as a closed directory is to everybody else."""
    path = tmp_path / ("x" * 300)

    ended = run(*arguments, str(path))

    assert (ended.returncode, "Traceback" in ended.stderr) == (1, False), ended.stderr
    assert "File name too long" in ended.stderr


@pytest.mark.skipif(sys.platform != "linux", reason="needs a file that cannot be read for an I/O error")
def test_a_configuration_that_the_machine_fails_to_read_is_worth_another_start() -> None:
    ended = run("run", "--config", "/proc/self/mem")

    assert "Input/output error" in ended.stderr
    assert ended.returncode == 75


@pytest.mark.parametrize("encoding", ["ascii", "latin-1"])
def test_a_terminal_that_lacks_a_character_is_shown_the_rest(monkeypatch: pytest.MonkeyPatch, encoding: str) -> None:
    monkeypatch.setenv("PYTHONIOENCODING", encoding)

    ended = run("dev", "--help")

    assert (ended.returncode, ended.stderr) == (0, "")
    assert "Ctrl-C stops everything" in " ".join(ended.stdout.split())


@pytest.mark.parametrize("arguments", [("dev", "status"), ("check-config", "eco.yaml"), ("run", "-c", "eco.yaml")])
def test_a_working_directory_that_was_deleted_is_named_without_a_traceback(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, arguments: tuple[str, ...]
) -> None:
    monkeypatch.chdir(tmp_path)
    tmp_path.rmdir()

    ended = run(*arguments)

    assert (ended.returncode, ended.stderr) == (1, "eco: the working directory was deleted: `cd` to one that exists\n")


@pytest.mark.skipif(sys.platform != "linux", reason="needs /dev/full")
@pytest.mark.parametrize("unbuffered", ["", "1"])
@pytest.mark.parametrize("option", ["--version", "--help"])
def test_output_that_finds_no_room_is_told_without_a_traceback(
    monkeypatch: pytest.MonkeyPatch, option: str, unbuffered: str
) -> None:
    monkeypatch.setenv("PYTHONUNBUFFERED", unbuffered)
    command = (sys.executable, "-P", "-m", "eco.cli", option)

    with Path("/dev/full").open("wb") as full:
        ended = subprocess.run(command, stdout=full, stderr=subprocess.PIPE, text=True, check=False, timeout=60)

    assert (ended.returncode, ended.stderr) == (1, "eco: not all could be written: No space left on device\n")


def test_a_snapshot_command_unwinds_when_it_is_told_to_end(monkeypatch: pytest.MonkeyPatch) -> None:
    """In this process, as a mutant reaches no other; `test_snapshot.py` sends the signals to a real restore."""
    monkeypatch.setattr(sys, "argv", ["eco", "snapshot", "--help"])
    before = {number: signal.signal(number, signal.SIG_DFL) for number in (signal.SIGTERM, signal.SIGHUP)}
    try:
        with pytest.raises(SystemExit):
            main()
    finally:
        handlers = {number: signal.signal(number, handler) for number, handler in before.items()}

    for number, handler in handlers.items():
        assert callable(handler)
        with pytest.raises(SystemExit, match=str(128 + number)):
            handler(number, None)
        with pytest.raises(SystemExit, match=str(128 + number)):
            asyncio.run(told_in_a_finalizer(partial(handler, number, None)))


async def told_in_a_finalizer(handler: Callable[[], object]) -> None:
    """A signal comes while garbage is collected, in work that would not end by itself."""
    weakref.finalize(set(), handler)
    async with asyncio.timeout(10):
        await asyncio.Event().wait()


def test_run_imports_neither_the_parser_nor_the_tables(tmp_path: Path) -> None:
    ended = run("run", "--config", str(tmp_path / "none.yaml"), python=("-X", "importtime"))

    imported = set(re.findall(r"^import time:.*\|\s+(\S+)$", ended.stderr, re.MULTILINE))
    assert "eco.config" in imported
    assert not imported & EAGER


def test_a_wrong_option_of_run_is_told_by_the_parser() -> None:
    ended = run("run", "--confg", "x")

    assert ended.returncode == 2
    assert "No such option" in ended.stderr


@pytest.mark.parametrize("arguments", [("run", "--help"), ("-config=x", "--help")])
def test_run_has_help(arguments: tuple[str, ...]) -> None:
    ended = run(*arguments)

    assert ended.returncode == 0
    assert "78" in ended.stdout


async def test_the_version_is_told(eco: Eco) -> None:
    assert (await eco("--version")).stdout == f"eco {__version__}\n"


async def test_an_unknown_log_level_is_a_wrong_command_line(eco: Eco) -> None:
    result = await eco("run", "--log-level", "loud")

    assert result.exit_code == 2
    assert "debug, info, warn, error" in result.stderr


def commands() -> Iterator[str]:
    """Every command as people type it: `eco dev kill`."""
    pending = [("eco", get_command(app))]
    while pending:
        name, command = pending.pop()
        yield name
        pending += [(f"{name} {each}", inner) for each, inner in getattr(command, "commands", {}).items()]


@pytest.mark.parametrize("command", sorted(commands()))
def test_the_manual_knows_every_command(command: str) -> None:
    assert re.search(rf"`{command}\b", MANUAL.read_text())


@pytest.mark.parametrize("command", sorted(commands()))
async def test_every_command_has_help_that_fits_80_columns(eco: Eco, command: str) -> None:
    if command in ("eco dev etcdctl", "eco dev snapshot", "eco dev recover"):
        return  # their options are another command's
    result = await eco(*command.split()[1:], "--help")

    assert result.exit_code == 0
    assert max(len(line) for line in result.stdout.splitlines()) <= 80
    assert result.stdout.splitlines()[3].strip()


def test_the_path_of_an_etcd_that_needs_its_variables_is_told(tmp_path: Path) -> None:
    picky = tmp_path / "etcd"
    picky.write_text('#!/bin/sh\n[ "$ETCD_UNSUPPORTED_ARCH" = arm ] && echo etcd Version: 3.6.14\n')
    picky.chmod(0o755)
    (tmp_path / "eco.yaml").write_text(
        f"eco:\n  etcd: {{binary: {picky}, env: {{ETCD_UNSUPPORTED_ARCH: arm}}}}\n"
        "  asg: {provider: static, name: a, instances: [{name: a, address: 127.0.0.1}]}\n"
        f"  snapshot: {{provider: file, dir: {tmp_path}}}\n"
    )

    ended = run("etcd", "path", "--config", str(tmp_path / "eco.yaml"))

    assert (ended.returncode, ended.stdout.strip()) == (0, str(picky))
