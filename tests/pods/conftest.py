"""One release for the tests of a module, which follow each other on it; each begins with a healthy cluster."""

from __future__ import annotations

import os
import time
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from tests.pods.cluster import Release, run

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

HERE = Path(__file__).parent
PATIENCE = 1200
"""Seconds for a test: it waits for pods, on whatever cluster."""


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if item.path.is_relative_to(HERE):
            item.add_marker(pytest.mark.pods)
            item.add_marker(pytest.mark.timeout(PATIENCE))


@pytest.fixture(scope="module")
def namespace() -> Iterator[str]:
    """A new one, and away with it and all claims in it."""
    if "KUBECONFIG" not in os.environ:
        pytest.fail("KUBECONFIG names no cluster: docs/testing.md")
    name = f"eco-{os.getpid()}-{time.time_ns() % 10**6}"
    run("kubectl", "create", "namespace", name)
    yield name
    # First: a namespace that finds pods in it looks again only after half their grace period.
    run("kubectl", "-n", name, "delete", "statefulset,pod", "--all", "--timeout=5m", timeout=400)
    run("kubectl", "delete", "namespace", name, "--timeout=5m", timeout=400)


@pytest.fixture(scope="module")
def new_release(namespace: str) -> Callable[..., Release]:
    """Install the chart with these values, and wait until three members are healthy."""

    def install(**values: object) -> Release:
        release = Release(namespace, {name.replace("__", "."): value for name, value in values.items()})
        release.install()
        release.healthy(3)
        return release

    return install
