from __future__ import annotations

import asyncio
import os
import re
import subprocess
import sys
import time
from typing import TYPE_CHECKING

import pytest

from eco.cli.dev import control, group, starting
from eco.cli.dev.home import Home
from eco.errors import EcoError
from eco.tls import issuing
from tests.support import wait_until

if TYPE_CHECKING:
    from pathlib import Path

    from tests.cli.conftest import Eco


async def test_a_cluster_ends_with_its_directory(tmp_path: Path) -> None:
    home = Home(tmp_path)
    group.write(home.group_file, group.Listing(0, ()))
    supervised = asyncio.create_task(starting.supervise(home))
    await wait_until((tmp_path / control.NAME).exists, 30, "the supervisor listens")

    home.group_file.unlink()

    async with asyncio.timeout(30):
        await supervised


def test_a_cluster_whose_nodes_were_all_terminated_can_be_started_to_add_others(tmp_path: Path) -> None:
    home = Home(tmp_path)
    group.write(home.group_file, home.found(1, "127.70.0.1").without("n1"))

    starting.prepare(home, 3, "127.70.0.1", fresh=False, plain=False)

    assert home.listing() == group.Listing(1, ())


async def test_who_has_turned_tls_on_by_hand_is_told_how_to_get_a_certificate(eco: Eco, tmp_path: Path) -> None:
    home = Home(tmp_path)
    home.found(1, "127.70.0.1", plain=True)
    config = home.node("n1").config
    before = await eco("dev", "status", "--dir", tmp_path)
    sides = "".join(f"    {side}-transport-security: {{auto-tls: true}}\n" for side in ("client", "peer"))
    config.write_text(config.read_text().replace("  etcd:\n", f"  etcd:\n{sides}"))

    after = await eco("dev", "status", "--dir", tmp_path)

    assert "eco tls issue" not in before.stderr
    assert f"eco tls issue --user dev --role operator --out {home.papers} --config {config}" in after.stderr


async def test_so_is_who_has_a_certificate_of_another_authority_than_the_nodes(eco: Eco, tmp_path: Path) -> None:
    home = Home(tmp_path)
    await asyncio.to_thread(starting.prepare, home, 1, "127.70.0.1", fresh=False, plain=False)
    trusted = home.node("n1").data / "eco" / "tls" / "ca-1.crt"
    trusted.parent.mkdir(parents=True)
    trusted.write_text((home.papers / "ca.crt").read_text())
    before = await eco("dev", "status", "--dir", tmp_path)
    trusted.write_text(issuing.authority(1, "dev", by="n1", nonce="n", now=time.time()).certificate)

    after = await eco("dev", "status", "--dir", tmp_path)

    assert ("another authority" in before.stderr, "n1 has another authority" in after.stderr) == (False, True)


def test_the_first_words_name_the_configuration_of_a_node_that_is_listed(tmp_path: Path) -> None:
    home = Home(tmp_path)
    group.write(home.group_file, home.found(2, "127.70.0.1").without("n1"))

    assert f"ECO_CONFIG={home.node('n2').config}" in starting.preface(home)


@pytest.mark.timeout(30)
def test_no_quorum_is_awaited_of_a_cluster_that_does_not_run(tmp_path: Path) -> None:
    home = Home(tmp_path)
    group.write(home.group_file, home.found(1, "127.70.0.1", plain=True))

    with pytest.raises(EcoError, match="no dev cluster runs"):
        starting.await_quorum(home)


def test_where_every_node_was_terminated_a_recovery_asks_for_another(tmp_path: Path) -> None:
    home = Home(tmp_path)
    group.write(home.group_file, home.found(1, "127.70.0.1", plain=True).without("n1"))
    argv, there = [sys.executable, "-m", "eco.cli", "dev", "recover"], {**os.environ, "ECO_DEV_DIR": str(tmp_path)}

    ended = subprocess.run(argv, env=there, capture_output=True, text=True, timeout=60, check=False)

    assert (ended.returncode, ended.stderr) == (1, f"eco: {home.listing().shortfall}\n")


def test_what_the_first_words_export_can_be_pasted_into_a_shell(tmp_path: Path) -> None:
    home = Home(tmp_path / "My Projects")
    home.papers.mkdir(parents=True)
    group.write(home.group_file, home.found(1, "127.70.0.1"))
    pasted = [
        *re.findall(r"export .*", starting.preface(home)),
        'printf "%s\\n" "$ETCDCTL_KEY" "$ECO_DEV_DIR" "$ECO_CONFIG"',
    ]

    ended = subprocess.run(["/bin/sh", "-c", "\n".join(pasted)], capture_output=True, text=True, check=False)

    assert ended.stdout.splitlines() == [str(home.papers / "dev.key"), str(home.root), str(home.node("n1").config)]


def test_a_directory_that_no_configuration_can_name_is_refused(tmp_path: Path) -> None:
    home = Home(tmp_path / os.fsdecode(b"caf\xe9"))

    with pytest.raises(EcoError, match="is not UTF-8"), home.hold():
        starting.prepare(home, 1, "127.70.0.1", fresh=False, plain=False)

    assert not any(tmp_path.iterdir())
