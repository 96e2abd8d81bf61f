"""What `make mutants` rests on. It runs them; this tells at once who changes a line that a mutant names."""

from __future__ import annotations

import re

import pytest

from tests.mutants.listed import MUTANTS
from tests.mutants.mutant import ROOT, Edit, Mutant, broken
from tests.mutants.traces import TRACES
from tests.mutants.trial import Trial, survival


@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant.name)
def test_what_a_mutant_changes_is_there_once_and_is_still_python(mutant: Mutant) -> None:
    for file, text in broken(mutant.edits).items():
        compile(text, file, "exec", dont_inherit=True)


def test_every_trace_of_the_design_has_a_story_and_a_mutant() -> None:
    section = (ROOT / "docs/design.md").read_text().partition("## 13.")[2]
    traces = {int(number) for number in re.findall(r"^\| (\d+) \|", section, re.MULTILINE)}
    told = {
        int(number) for mutant in TRACES for test in mutant.caught_by for number in re.findall(r"_trace(\d+)", test)
    }
    assert told == traces != set()


@pytest.mark.parametrize(
    ("trial", "words"),
    [
        (Trial(convicted={"a::test[1]": "assert"}), ""),
        (Trial(passed=["a::test[1]"]), "passes"),
        (Trial(convicted={"a::test[1]": "assert"}, failed={"a::test[2]": "NameError: x"}), "proves nothing"),
    ],
    ids=["caught", "not noticed", "something else is wrong"],
)
def test_a_mutant_is_caught_by_a_verdict_and_by_nothing_else(trial: Trial, words: str) -> None:
    mutant = Mutant("", (Edit("", "", ""),), ("a::test",))
    assert words in survival(mutant, trial)
    assert bool(survival(mutant, trial)) is bool(words)
