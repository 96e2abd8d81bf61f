"""What the agents of a fleet inherit from the run of the tests."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from tests.e2e.harness import HOSTILE, environment

if TYPE_CHECKING:
    import pytest


def test_agents_run_the_code_that_the_tests_were_pointed_at(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONPATH", "/another/tree")

    assert environment()["PYTHONPATH"].split(os.pathsep) == [str(HOSTILE), "/another/tree"]


def test_an_empty_path_does_not_become_the_working_directory(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONPATH", "")

    assert environment()["PYTHONPATH"] == str(HOSTILE)
