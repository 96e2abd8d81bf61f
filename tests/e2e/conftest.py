"""Fleets for the end-to-end tests: shared where claims can share one, always cleaned up, explained on failure."""

from __future__ import annotations

import sys
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from tests.e2e.chronicle import Chronicle
from tests.e2e.harness import Fleet
from tests.e2e.netns import Network, obstacle
from tests.e2e.scenes import FAILED, Scene, conclude, has_failed
from tests.e2e.sweeper import sweeper

if TYPE_CHECKING:
    from collections.abc import Callable, Generator, Iterable, Iterator, Mapping

    from eco.etcd.install import Binaries

HERE = Path(__file__).parent


RESET = "ignore:unclosed <ssl.SSLSocket:ResourceWarning"
"""Python's ssl does not close a socket whose other end was reset before the handshake, as when an etcd is killed."""


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if item.path.is_relative_to(HERE):
            item.add_marker(pytest.mark.e2e)
            item.add_marker(pytest.mark.filterwarnings(RESET))
            if sys.platform != "linux":
                item.add_marker(pytest.mark.skip(reason="needs /proc and all of 127.0.0.0/8"))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.failed:
        item.stash[FAILED] = True
    return report


@pytest.fixture(scope="session", autouse=True)
def etcd_in_reach(etcd_binaries: Binaries) -> Iterator[None]:
    """The etcd that the other tiers use is the one that the fleets find."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("ECO_ETCD_BIN_DIR", str(etcd_binaries.etcd.parent))
        yield


@pytest.fixture(scope="session", autouse=True)
def swept(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """No process outlives a run that is interrupted or killed."""
    with sweeper(tmp_path_factory.getbasetemp()):
        yield


@pytest.fixture
def new_fleet(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Callable[..., Fleet]]:
    """Make fleets that belong to this test alone; nothing is started yet."""
    made: list[Fleet] = []

    def make(
        names: Iterable[str] = "abc",
        *,
        desired: int | None = None,
        extra: Mapping[str, Any] | None = None,
        kind: Callable[..., Fleet] = Fleet,
    ) -> Fleet:
        fleet = kind(tmp_path / f"fleet{len(made)}", names, desired=desired, extra=extra)
        made.append(fleet)
        return fleet

    yield make
    with ExitStack() as each:
        for fleet in reversed(made):
            each.callback(conclude, fleet, failed=has_failed(request))


@pytest.fixture
def chronicle(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Callable[..., Chronicle]]:
    """Chronicles, started, each on keys of its own, and ended with the test."""
    made: list[Chronicle] = []

    def make(nodes: list[str], **how: bool | float) -> Chronicle:
        fresh = Chronicle(tmp_path / f"chronicle{len(made)}", nodes, f"{request.node.name}/{len(made)}/", **how)  # type: ignore[arg-type]
        made.append(fresh)
        fresh.start()
        fresh.flowing()
        return fresh

    yield make
    for one in made:
        one.close()


@pytest.fixture(scope="module")
def network() -> Iterator[Network]:
    """A network for the tests of a file, which stand in its hub from then on."""
    if why := obstacle():
        pytest.skip(why)
    with Network() as network:
        yield network


@pytest.fixture(scope="module")
def scene_of_three(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Scene]:
    scene = Scene(tmp_path_factory, "abc", loaded=True)
    yield scene
    scene.end()


@pytest.fixture(scope="module")
def scene_of_one(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Scene]:
    scene = Scene(tmp_path_factory, "a", loaded=False)
    yield scene
    scene.end()


@pytest.fixture
def trio(scene_of_three: Scene, request: pytest.FixtureRequest) -> Iterator[Fleet]:
    """Three healthy nodes a, b, c under load, shared by the tests of a file; afterwards the ledger is settled."""
    with scene_of_three.played(request) as fleet:
        yield fleet


@pytest.fixture
def lone(scene_of_one: Scene, request: pytest.FixtureRequest) -> Iterator[Fleet]:
    """One healthy node a, without load, shared by the tests of a file."""
    with scene_of_one.played(request) as fleet:
        yield fleet
