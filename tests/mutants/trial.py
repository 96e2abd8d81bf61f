"""A trial: some tests on a mutant, in a process that has imported nothing of the product yet.

Nothing on the disk is changed: whoever imports a module that is broken is given the broken text.
"""

from __future__ import annotations

import io
import sys
import time
from contextlib import redirect_stderr, redirect_stdout
from dataclasses import dataclass, field
from importlib.abc import MetaPathFinder
from importlib.machinery import SourceFileLoader
from importlib.util import spec_from_file_location
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, TypeAlias

import pytest

from tests.mutants.mutant import ROOT, Edit, Mutant, broken

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from importlib.machinery import ModuleSpec
    from types import CodeType, ModuleType

Job: TypeAlias = tuple[str, tuple[Edit, ...], tuple[str, ...]]
"""A name, what is changed, and the tests to run."""
VERDICTS = (AssertionError, pytest.fail.Exception)
UNUSED = ("-p", "no:cacheprovider", "-p", "no:xdist", "-p", "no:hypothesispytest")
"""Plug-ins that would take longer to begin than most of the tests take."""
LONGEST = 250
"""Seconds that one test may take: a mutant that hangs is not caught."""


@dataclass
class Trial:
    """What became of the tests: `passed`, or `convicted` by an assertion or the judge, or `failed` for another reason,
    which proves nothing."""

    passed: list[str] = field(default_factory=list)
    convicted: dict[str, str] = field(default_factory=dict)
    failed: dict[str, str] = field(default_factory=dict)
    seconds: float = 0.0

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """A phase of a test is over."""
        if report.when == "call" and report.passed:
            self.passed.append(report.nodeid)

    def pytest_exception_interact(
        self, node: pytest.Item | pytest.Collector, call: pytest.CallInfo[object], report: pytest.TestReport
    ) -> None:
        """A test, or the reading of its file, has ended with a fault."""
        del report
        fault = call.excinfo.value if call.excinfo is not None else None
        words = str(fault).strip().partition("\n")[0]
        hung = words.startswith("Timeout")
        if isinstance(fault, VERDICTS) and fault.__cause__ is None and not hung:
            self.convicted[node.nodeid] = words
        else:
            self.failed[node.nodeid] = f"{type(fault).__name__}: {words}"


def held(job: Job) -> tuple[str, Trial]:
    """Run these tests on the product with these edits. Once in the life of a process."""
    name, edits, tests = job
    modules = {_module(file): (file, text) for file, text in broken(edits).items()}
    sys.meta_path.insert(0, _Finder(modules))
    trial, said, began = Trial(), io.StringIO(), time.monotonic()
    options = (*UNUSED, f"--timeout={LONGEST}", f"--rootdir={ROOT}")
    # Two trials that end together would both tidy up pytest's common directory, and one would fail over that.
    with TemporaryDirectory(prefix="eco-") as own, redirect_stdout(said), redirect_stderr(said):
        pytest.main([*options, f"--basetemp={own}/t", *(str(ROOT / test) for test in tests)], plugins=[trial])
    if not (trial.passed or trial.convicted or trial.failed):
        trial.failed["pytest"] = said.getvalue().strip().rpartition("\n")[2]
    unread = sorted(set(modules) - set(sys.modules))
    if unread:
        trial.failed["the edits"] = f"no test has imported {', '.join(unread)}"
    trial.seconds = time.monotonic() - began
    return name, trial


def survival(mutant: Mutant, trial: Trial) -> str:
    """Why this mutant is not caught; "" when it is."""
    if trial.failed:
        return "; ".join(f"{test} proves nothing, it ends with {why}" for test, why in trial.failed.items())
    missed = [test for test in mutant.caught_by if not any(caught.startswith(test) for caught in trial.convicted)]
    return f"{', '.join(missed)} passes" if missed else ""


def _module(file: str) -> str:
    return file.removesuffix(".py").removesuffix("/__init__").replace("/", ".")


class _Finder(MetaPathFinder):
    def __init__(self, modules: Mapping[str, tuple[str, str]]) -> None:
        self._modules = modules

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        del path, target
        if fullname not in self._modules:
            return None
        file, text = self._modules[fullname]
        place = str(ROOT / file)
        return spec_from_file_location(fullname, place, loader=_Loader(fullname, place, text))


class _Loader(SourceFileLoader):
    """Neither reads nor writes compiled files: they are of the sound text."""

    def __init__(self, fullname: str, path: str, text: str) -> None:
        super().__init__(fullname, path)
        self._text = text

    def get_code(self, fullname: str) -> CodeType:
        del fullname
        return compile(self._text, self.path, "exec", dont_inherit=True)
