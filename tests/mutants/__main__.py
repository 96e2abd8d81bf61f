"""`make mutants`: break the product on purpose, one rule at a time, and see that the tests notice.

The tests that are named must pass on the sound product first. Then each mutant has a process of its own. One survives
when a test that must catch it passes, and when that fails for another reason than an assertion or a verdict: a control
that cannot fail, or fails for everything, controls nothing.
"""

from __future__ import annotations

import argparse
import multiprocessing
import sys
import time
from itertools import groupby
from typing import TYPE_CHECKING

from tests import parts
from tests.mutants.listed import MUTANTS
from tests.mutants.trial import held, survival

if TYPE_CHECKING:
    from collections.abc import Iterable

    from tests.mutants.mutant import Mutant
    from tests.mutants.trial import Job

PROCESSES = 2


def _sound(mutants: Iterable[Mutant]) -> list[Job]:
    """Every test that is named, on the sound product: a job for each file."""
    tests = sorted({test for mutant in mutants for test in mutant.caught_by})
    return [(file, (), tuple(some)) for file, some in groupby(tests, lambda test: test.partition("::")[0])]


def main() -> int:
    """1 when a mutant survives."""
    parser = argparse.ArgumentParser(prog="python -m tests.mutants", description=__doc__)
    which = parser.add_mutually_exclusive_group()
    which.add_argument("words", nargs="*", default=[], help="those whose names hold one of these; all without any")
    which.add_argument("--part", type=parts.part, default=slice(None), help=parts.HELP)
    asked = parser.parse_args()
    words, among = asked.words, MUTANTS[asked.part]
    chosen = {m.name: m for m in among if not words or any(word in m.name for word in words)}
    if unknown := [word for word in words if not any(word in name for name in chosen)]:
        names = "".join(f"  {m.name}\n" for m in MUTANTS)
        _say(f"{names}none of these mutants has in its name: {', '.join(unknown)}")
        return 1
    began, survived = time.monotonic(), []
    jobs = [(m.name, m.edits, m.caught_by) for m in chosen.values()]
    with multiprocessing.get_context("spawn").Pool(PROCESSES, maxtasksperchild=1) as pool:
        sound = pool.map(held, _sound(chosen.values()), chunksize=1)  # all: a test that is ended leaves its etcd behind
        if unsound := {file: faults for file, trial in sound if (faults := trial.failed | trial.convicted)}:
            for file, faults in unsound.items():
                _say(f"{file} does not pass on the sound product: {faults}")
            return 1
        for name, trial in pool.imap_unordered(held, jobs):
            because = survival(chosen[name], trial)
            told = because or next(iter(trial.convicted.values()))
            _say(f"{'SURVIVED' if because else 'caught':8} {trial.seconds:4.1f} s  {name}: {told[:160]}")
            survived += [f"\n  {name}: {because}"] if because else []
    took = time.monotonic() - began
    told = f"{len(chosen) - len(survived)} caught, {len(survived)} survived, {len(MUTANTS) - len(chosen)} not tried"
    _say(f"{told}, in {took:.0f} s{''.join(survived)}")
    return 1 if survived else 0


def _say(line: str) -> None:
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


if __name__ == "__main__":
    sys.exit(main())
