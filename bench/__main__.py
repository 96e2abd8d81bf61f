"""Benchmarks: eco beside etcd alone, or beside a perfect operator's script, in one run and in alternating order.

    python -m bench [--only NAME ...] [--n ROUNDS] [--size MIB] [--json FILE] [--quick]

Every figure is a pair: the same thing done by both sides with the same binary on the same machine in the same
minutes. FILE keeps all samples, and those that it holds already count, so that a long run can be made in parts.
`--quick` is a smoke test: a small database, few rounds, two at once, and figures that nobody should quote.
"""

from __future__ import annotations

import argparse
import compileall
import json
import os
import platform
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from bench.bucket import FromBucket, Shelf, Upload
from bench.daily import Birth, ColdStart, Idle, LeaderKill, Memory, PlannedStop, Restart
from bench.duel import Duel, Result, table
from bench.ground import SMOKE, Ground, Scale
from bench.guarded import Guarded, Writes
from bench.large import Large
from bench.litestream import IdleLitestream, Requests
from bench.patroni import IdlePatroni, MemoryPatroni
from bench.recovery import Backup, FromStore, Puts, Replace, Rewriting, Survivor
from bench.sidecar import DataLoss
from bench.sides import Pair
from bench.simulated import Speed
from bench.tail import Tail35, Tail36, Tail37
from bench.upgrade import Upgrade
from eco.etcd import install
from eco.sim.__main__ import count_of
from tests.e2e.processes import PROC, etcd_binary

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

GROUNDS: Mapping[type[Ground], Sequence[type[Duel[Any]]]] = {
    Pair: (Idle, Memory, IdlePatroni, MemoryPatroni, IdleLitestream, Restart, LeaderKill, PlannedStop, ColdStart),
    Ground: (Birth, Requests, DataLoss, Speed, Tail35, Tail36, Tail37, Upgrade),
    Guarded: (Writes,),
    Large: (Survivor, Backup, Puts, Replace, FromStore, Rewriting, FromBucket),
    Shelf: (Upload,),
}
KINDS = {kind.name: kind for kinds in GROUNDS.values() for kind in kinds}


def about(scale: Scale) -> dict[str, str]:
    """What the figures depend on."""
    model = next(line for line in (PROC / "cpuinfo").read_text().splitlines() if line.startswith("model name"))
    disk = ["findmnt", "--noheadings", "--output=FSTYPE", f"--target={tempfile.gettempdir()}"]
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
    return {
        "machine": f"{os.cpu_count()} x {model.partition(':')[2].strip()}, {memory / (1 << 30):.0f} GiB",
        "system": f"Linux {platform.release()}",
        "disk": subprocess.run(disk, check=True, capture_output=True, text=True).stdout.strip(),
        "python": platform.python_version(),
        "etcd": str(install.find(str(etcd_binary().parent)).version),
        "database": f"{scale.size >> 20} MiB written",
    }


class Report:
    """All results of a machine, by name; kept in a file."""

    def __init__(self, file: Path, told: dict[str, str]) -> None:
        self.file, self.about = file, told
        self.results: dict[str, Result] = {}
        if file.exists():
            try:
                kept = json.loads(file.read_text())
                theirs, duels = kept["about"], kept["duels"].items()
                self.results = {name: Result(KINDS[name], one["samples"], one["notes"]) for name, one in duels}
            except (OSError, ValueError, LookupError, TypeError) as fault:
                sys.exit(f"{file} holds no figures of an earlier run ({fault}): name a file that is not there yet")
            if theirs != told:
                sys.exit(f"{file} holds figures of {theirs}: this is {told}")

    def add(self, kind: type[Duel[Any]], ground: Ground, rounds: int) -> None:
        """Fight so many rounds more; what is done is kept, however the rest ends."""
        result = self.results.get(kind.name, Result(kind))
        for _ in result.fight(ground, rounds):
            self.results[kind.name] = result
            self.keep()

    def keep(self) -> None:
        """Write the file."""
        duels = {name: result.document() for name, result in list(self.results.items())}
        try:
            self.file.parent.mkdir(parents=True, exist_ok=True)
            self.file.write_text(json.dumps({"about": self.about, "duels": duels}, indent=1) + "\n")
        except OSError as fault:
            sys.exit(f"{self.file} cannot be written: {fault.strerror}")

    def __str__(self) -> str:
        """For people: in the order of the plan's rows."""
        rows = sorted(self.results.values(), key=lambda result: int(result.kind.row[1:]))
        return "\n".join([table(rows), *(f"{key}: {value}" for key, value in self.about.items())])


def main() -> int:
    """Run what was asked for, and tell it as a table and as JSON; 1 when something is beyond reason."""
    parser = argparse.ArgumentParser(prog="python -m bench", description="eco and its peers side by side")
    parser.add_argument("--only", choices=KINDS, nargs="+", default=list(KINDS), metavar="NAME", help=", ".join(KINDS))
    parser.add_argument("--n", type=count_of, help="rounds of each; 20, or 3 where it has to be quick")
    parser.add_argument("--size", type=count_of, default=512, help="MiB that are written into the large database")
    parser.add_argument("--json", type=Path, help="keep all samples there, and count those that it holds; else in dist")
    parser.add_argument("--quick", action="store_true", help="a smoke test of a few minutes")
    asked = parser.parse_args()
    scale = SMOKE if asked.quick else replace(Scale(), size=asked.size << 20)
    rounds = asked.n or (3 if asked.quick else 20)
    for package in ("eco", "providers", "snapshot"):  # as an installation does, before anything is timed
        compileall.compile_dir(Path(__file__).parent.parent / package, quiet=1)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("told to stop"))  # in order: nothing is left to run
    file = asked.json or Path("dist", time.strftime("bench-%Y%m%d-%H%M%S.json"))
    report = Report(file, about(scale))
    report.keep()

    def fight(ground: type[Ground]) -> None:
        if chosen := [kind for kind in GROUNDS[ground] if kind.name in asked.only and not kind.obstacle()]:
            with closing(ground(scale)) as place:
                for kind in chosen:
                    report.add(kind, place, 1 if asked.quick and kind.long else rounds)

    if asked.quick:
        with ThreadPoolExecutor(2) as at_once:  # as many fleets as the end-to-end tests have
            list(at_once.map(fight, GROUNDS))
    else:
        for ground in GROUNDS:
            fight(ground)
    print(report)
    for name in asked.only:
        if why := KINDS[name].obstacle():
            print(f"NOT RUN: {name}: {why}", file=sys.stderr)
    insane = [name for name, result in report.results.items() if not result.is_sane]
    if insane:
        print(f"beyond all reason: {', '.join(insane)}", file=sys.stderr)
    return int(bool(insane))


if __name__ == "__main__":
    sys.exit(main())
