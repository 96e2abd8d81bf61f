"""An idle agent beside an idle Patroni: another one in Python that keeps a database alive.

Patroni comes with `make bench`. PostgreSQL has to be there (`apt-get install postgresql`).
"""

# ruff: noqa: D102 - a duel's methods are told by its class

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING

import yaml

from bench.daily import Idle, Memory, Resting
from bench.duel import Bar
from bench.sides import PATIENCE
from tests.e2e.gateway import CLIENT_PORT
from tests.e2e.patience import eventually

if TYPE_CHECKING:
    from bench.sides import Pair


def postgres() -> Path | None:
    """The directory of PostgreSQL's programs: in PATH, or where Debian keeps them."""
    found = shutil.which("initdb") or max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
    return Path(found).resolve().parent if found else None


class BesidePatroni(Resting):
    """The peer is one Patroni that leads, with its default timings and the plain etcds as its store."""

    @classmethod
    def obstacle(cls) -> str:
        if find_spec("patroni") is None:
            return "Patroni is not installed: `make bench` does that"
        return "" if postgres() else "PostgreSQL is not installed"

    def __init__(self, ground: Pair) -> None:
        super().__init__(ground)
        home, host = ground.sub(), ground.cluster.loopback.fresh().host
        settings = {
            "scope": self.name,
            "name": "a",
            "restapi": {"listen": f"{host}:8008", "connect_address": f"{host}:8008"},
            "etcd3": {"hosts": [f"{address}:{CLIENT_PORT}" for address in ground.cluster.addresses]},
            "bootstrap": {"dcs": {}},
            "postgresql": {
                "listen": f"{host}:5432",
                "connect_address": f"{host}:5432",
                "bin_dir": str(postgres()),
                "data_dir": str(home / "data"),
                "pgpass": str(home / "pgpass"),
                "use_unix_socket": True,
                "pg_hba": ["local all all trust"],
                "parameters": {"unix_socket_directories": str(home)},
                "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "replica"}},
            },
        }
        file, log = home / "patroni.yaml", home / "log"
        file.write_text(yaml.safe_dump(settings))
        unprivileged = ["unshare", "--map-user=nobody"] if os.geteuid() == 0 else []  # PostgreSQL refuses root
        with log.open("wb") as out:
            argv = [*unprivileged, sys.executable, "-m", "patroni", str(file)]
            self.process = subprocess.Popen(argv, stdout=out, stderr=out)
        try:
            eventually(
                lambda: "the leader with the lock" in log.read_text(), PATIENCE, "it leads", explain=log.read_text
            )
        except BaseException:
            self.close()
            raise

    def peers(self) -> list[int]:
        return [self.process.pid]

    def close(self) -> None:
        self.process.terminate()
        self.process.wait(PATIENCE)


class IdlePatroni(BesidePatroni, Idle):
    """CPU, in percent of a core."""

    name = "idle-patroni"
    bar = Bar(most=0.3, sane=50)


class MemoryPatroni(BesidePatroni, Memory):
    """Memory, in MB."""

    name = "memory-patroni"
    bar = Bar(times=1.1, sane=300)
