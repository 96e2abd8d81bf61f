from __future__ import annotations

import errno
import fcntl
import json
import os
import signal
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from eco.cli.dev import processes
from eco.cli.dev.home import Home, NodeHome
from eco.cli.dev.keeper import Keeper, read_identity
from eco.cli.dev.processes import Identity
from eco.cli.dev.supervisor import Supervisor
from eco.errors import EcoError
from tests.etcd.stumbling import stumbling

if TYPE_CHECKING:
    from collections.abc import Iterator


@pytest.fixture
def sleeper() -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen([sys.executable, "-c", "import time; time.sleep(600)"]) as process:
        yield process
        process.kill()


def test_a_process_is_known_by_its_start_as_well(sleeper: subprocess.Popen[bytes]) -> None:
    real = Identity.of(sleeper.pid)
    impostor = Identity(sleeper.pid, "another start")

    assert real.alive
    assert not impostor.alive
    assert not impostor.signal(signal.SIGKILL)
    assert sleeper.poll() is None


async def test_a_killed_process_has_ended_even_before_it_is_reaped(sleeper: subprocess.Popen[bytes]) -> None:
    identity = Identity.of(sleeper.pid)

    assert identity.signal(signal.SIGKILL)
    assert await processes.ended(identity, 10)


async def test_waiting_for_a_process_that_stays_has_an_end(sleeper: subprocess.Popen[bytes]) -> None:
    assert not await processes.ended(Identity.of(sleeper.pid), 0.05)


@pytest.mark.parametrize("pid", [0, -1, 2**22 + 1])
def test_a_process_that_is_not_there_is_not_alive(pid: int) -> None:
    assert not Identity.of(pid).alive


async def test_a_lock_is_held_as_long_as_somebody_has_it(tmp_path: Path) -> None:
    path = tmp_path / "lock"
    assert not processes.held(path)
    descriptor = os.open(path, os.O_RDWR | os.O_CREAT)
    fcntl.flock(descriptor, fcntl.LOCK_EX)
    assert not await processes.unlocked(path, 0.05)
    os.close(descriptor)
    assert await processes.unlocked(path, 10)


@pytest.mark.parametrize("content", ["", "12", "{}", '{"pid":"x","started":1}', "[]", "\xff"])
def test_a_senseless_pid_file_names_nobody(tmp_path: Path, content: str) -> None:
    (tmp_path / "pid").write_text(content)

    assert read_identity(tmp_path / "pid") is None


def test_a_missing_pid_file_names_nobody(tmp_path: Path) -> None:
    assert read_identity(tmp_path / "pid") is None


async def test_a_kill_of_etcd_alone_that_finds_none_says_nothing_of_the_agent(tmp_path: Path) -> None:
    with pytest.raises(EcoError, match=r"n1: there is nothing to kill; its etcd does not run$"):
        await Keeper(NodeHome(tmp_path / "n1"), print).kill(agent=False)


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
async def test_a_supervisor_that_cannot_ask_about_a_process_ends_with_a_sentence(
    tmp_path: Path, sleeper: subprocess.Popen[bytes]
) -> None:
    home = Home(tmp_path)
    home.found(1, "127.70.0.1")
    home.node("n1").pid.write_text(json.dumps(Identity.of(sleeper.pid)._asdict()))

    with stumbling(0, Path("/proc"), ("open",), errno.ENFILE), pytest.raises(EcoError, match="open files"):
        await Supervisor(home, lambda _: None).run()
