"""What `make test` and one run of CI leave out is run by something else."""

from __future__ import annotations

import argparse
import subprocess
import sys
from pathlib import Path

import pytest

from tests.parts import part


def chosen(*words: str) -> list[str]:
    """The tests that pytest would run."""
    command = [sys.executable, "-m", "pytest", "--collect-only", "--quiet", "-p", "no:cacheprovider", *words]
    done = subprocess.run(command, cwd=Path(__file__).parents[1], capture_output=True, text=True, check=True)
    return [line for line in done.stdout.splitlines() if "::" in line]


def test_parts_in_a_row_have_every_test_of_a_tier_once() -> None:
    tier = ("tests/sim/test_every_moment.py", "-m", "long")

    one, other = (chosen(*tier, f"--part={number}/2") for number in (1001, 1002))

    assert sorted(one + other) == sorted(chosen(*tier))
    assert len(one) == len(other) > 0


def test_every_story_and_every_scenario_is_told_without_the_variants() -> None:
    files = ("tests/sim/test_scenarios.py", "tests/sim/test_lost_tails.py", "tests/sim/test_every_moment.py")

    every, once = chosen(*files), chosen(*files, "-m", "not variant and not long")

    assert {test.partition("[")[0] for test in once} == {test.partition("[")[0] for test in every}
    assert {test for test in every if test.startswith(files[0])} <= {*once}
    stories = [test.partition("[")[0] for test in once if not test.startswith(files[0])]
    assert len(stories) == len({*stories})


@pytest.mark.parametrize("text", ["", "7", "7/0", "-1/3", "1/2/3", "a/b"])
def test_what_names_no_part_is_refused(text: str) -> None:
    with pytest.raises(argparse.ArgumentTypeError, match="write 7/12"):
        part(text)
