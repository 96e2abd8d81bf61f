"""`python -m eco.sim`: play many seeds, and tell of every one that breaks a rule how to play it again."""

from __future__ import annotations

import argparse
import gc
import logging
import os
import sys
import time
import traceback
from concurrent.futures import ProcessPoolExecutor, as_completed
from itertools import count, islice, takewhile
from typing import TYPE_CHECKING

from msgspec import Struct

from eco.sim.chaos import Played, drawn, play, shrunk
from eco.sim.clock import Deadlock
from eco.sim.script import of_plan
from eco.sim.trace import Violation

if TYPE_CHECKING:
    from collections.abc import Iterator

AHEAD = 4
"""Seeds that are waiting, for each process."""
SHRUNK = 3
"""Failing seeds that are shrunk at once: each takes a dozen plays."""
RARELY = 50_000
"""Objects more, after which garbage is looked for: a play makes many, and few of them hold each other."""


class Outcome(Struct, frozen=True):
    """Of one seed: how it was played, or why not to its end."""

    seed: int
    played: Played | None
    because: str


def outcome(seed: int) -> Outcome:
    """Play one seed."""
    logging.disable()
    gc.set_threshold(RARELY)
    try:
        return Outcome(seed, play(drawn(seed)), "")
    except (Violation, Deadlock) as fault:
        return Outcome(seed, None, str(fault))
    except Exception:  # noqa: BLE001 - the others are played all the same
        return Outcome(seed, None, traceback.format_exc())


def count_of(text: str) -> int:
    """A number from 1 on: a run of nothing would pass."""
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError("it has to be a whole number, 1 or more")
    return int(text)


def main() -> int:
    """Play what the command line asks for; 1 when a seed failed."""
    parser = argparse.ArgumentParser(prog="python -m eco.sim", description=__doc__)
    parser.add_argument("--seeds", type=count_of, default=200, help="how many")
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--minutes", type=count_of, help="play on until so much time is over instead")
    parser.add_argument("--processes", type=count_of, default=os.cpu_count())
    parser.add_argument(
        "--replay", type=int, help="play this seed alone, and show its plan, and its digest or how it fails"
    )
    parser.add_argument("--shrink", type=int, help="write a scenario of the faults that this failing seed needs")
    asked = parser.parse_args()
    logging.disable()
    if asked.shrink is not None:
        if outcome(asked.shrink).played:
            parser.error(f"seed {asked.shrink} does not fail: there is nothing to shrink")
        sys.stderr.write(f"playing it once without each of its {len(drawn(asked.shrink).faults)} faults\n")
        sys.stdout.write(_scenario(asked.shrink))
        return 0
    if asked.replay is not None:
        return _replay(asked.replay)
    if asked.minutes:
        return _many(_until(asked.first, asked.minutes * 60), asked.processes)
    return _many(iter(range(asked.first, asked.first + asked.seeds)), asked.processes)


def _replay(seed: int) -> int:
    told = outcome(seed)
    sys.stdout.write(f"{drawn(seed)}\n{told.because or told.played}\n")
    return 0 if told.played else 1


def _until(first: int, seconds: float) -> Iterator[int]:
    """Seeds, until so much time is over."""
    end = time.monotonic() + seconds
    return takewhile(lambda _: time.monotonic() < end, count(first))


def _many(seeds: Iterator[int], processes: int) -> int:
    began, told = time.monotonic(), []
    with ProcessPoolExecutor(processes) as pool:
        waiting = {pool.submit(outcome, seed) for seed in islice(seeds, processes * AHEAD)}
        while waiting:
            done = next(as_completed(waiting))
            waiting.remove(done)
            waiting |= {pool.submit(outcome, seed) for seed in islice(seeds, 1)}
            told.append(done.result())
            if told[-1].played is None:
                _tell(told[-1])
    sys.stdout.write(_summary(told, time.monotonic() - began))
    failed = [each.seed for each in told if each.played is None]
    for seed in failed[:SHRUNK]:
        sys.stdout.write(f"\nseed {seed} needs no more than this to fail (eco rehearse):\n{_scenario(seed)}")
    return 1 if failed else 0


def _scenario(seed: int) -> str:
    """The faults that a failing seed needs, as text."""
    return f"{of_plan(shrunk(drawn(seed)))}\n"


def _tell(failed: Outcome) -> None:
    sys.stdout.write(f"seed {failed.seed}: {failed.because}\nagain: python -m eco.sim --replay {failed.seed}\n\n")
    sys.stdout.flush()


def _summary(told: list[Outcome], took: float) -> str:
    played = [each.played for each in told if each.played is not None]
    hours = sum(each.seconds for each in played) / 3600
    failed = sorted(each.seed for each in told if each.played is None)
    return (
        f"{len(told)} seeds, {sum(len(drawn(each.seed).faults) for each in told)} faults, "
        f"{sum(each.acknowledged for each in played)} acknowledged writes, {sum(each.founded for each in played)} "
        f"generations: {hours:.0f} hours played in {took:.0f} s ({hours * 3600 / took:.0f} x); "
        f"failed: {', '.join(map(str, failed)) or 'none'}\n"
    )


if __name__ == "__main__":
    sys.exit(main())
