"""Fixtures for every tier: the real etcd, and addresses to run it on."""

from __future__ import annotations

import gc
import os
import shutil
import sys
import tempfile
from typing import TYPE_CHECKING

import pytest
from hypothesis import settings

from eco.errors import Unavailable
from eco.etcd import install
from eco.sim.__main__ import RARELY
from tests import parts
from tests.e2e.ledger import VerdictError
from tests.support import Addresses

if TYPE_CHECKING:
    from collections.abc import Generator, Iterator

# A busy machine takes its time over any example, and a change is judged by the same ones as the last; fresh ones for a
# night: pytest --hypothesis-profile=default.
settings.register_profile("unhurried", deadline=None, derandomize=True)
settings.load_profile("unhurried")

VERDICT = ("verdict", "the cluster broke a promise")
SPACE = 4 << 30
"""Bytes that the tests may take for a while: etcd sets aside 64 MiB and more for every log."""


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_auto_num_workers() -> int:
    """Three for two cores: a third of their time goes by in waiting for an etcd, a server or a clock."""
    return (os.cpu_count() or 1) * 3 // 2


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--part", type=parts.part, default=slice(None), help=parts.HELP)


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """The part is one of those that the markers have left."""
    kept = items[config.getoption("part")]
    config.hook.pytest_deselected(items=[*{*items} - {*kept}])
    items[:] = kept


class Verdicts:
    """Keeps the names of the tests in which the cluster broke a promise, for the Makefile."""

    def __init__(self, config: pytest.Config) -> None:
        self.config = config
        self.found: list[str] = []

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self.found += [report.nodeid] if VERDICT in report.user_properties else []

    def pytest_sessionfinish(self) -> None:
        if self.config.pluginmanager.has_plugin("cacheprovider") and self.config.cache is not None:
            self.config.cache.set("eco/verdicts", self.found)


def pytest_configure(config: pytest.Config) -> None:
    gc.set_threshold(RARELY)  # or a third of the time until the first test goes into looking for garbage
    if not hasattr(config, "workerinput"):  # the others report to this one
        config.pluginmanager.register(Verdicts(config))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(call: pytest.CallInfo[None]) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if call.excinfo is not None and call.excinfo.errisinstance(VerdictError):
        report.user_properties.append(VERDICT)
    return report


def pytest_sessionstart() -> None:
    """Say it once where the disk is too small, and not in a hundred tests that wait for an etcd that cannot start."""
    if (free := shutil.disk_usage(place := tempfile.gettempdir()).free) < SPACE:
        pytest.exit(f"{place} has {free >> 20} MiB free, and the tests need {SPACE >> 20}: set TMPDIR, or free some", 1)


@pytest.fixture(scope="session")
def etcd_binaries() -> install.Binaries:
    """etcd and its tools as an agent would find them; installed first where there are none."""
    try:
        return install.find(None)
    except Unavailable:
        return install.install(install.DEFAULT, progress=lambda line: print(line, file=sys.stderr))  # noqa: T201


@pytest.fixture(scope="session")
def address_block() -> Iterator[Addresses]:
    block = Addresses()
    yield block
    block.close()


@pytest.fixture
def addresses(address_block: Addresses) -> Addresses:
    """`addresses.fresh()` and `addresses.several(n)` give loopback addresses nobody else uses."""
    return address_block
