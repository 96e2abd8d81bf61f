from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.errors import Unavailable
from eco.etcd import install
from tests.etcd.workbench import VERSIONS, Bench, opened

if TYPE_CHECKING:
    from collections.abc import AsyncIterator
    from pathlib import Path

    from eco.etcd.install import Binaries
    from tests.support import Addresses


@pytest.fixture(params=VERSIONS)
def each_etcd(request: pytest.FixtureRequest) -> Binaries:
    """etcd of each version that this machine has."""
    try:
        return install.find(str(install.cache() / request.param))
    except Unavailable:
        pytest.skip(f"etcd {request.param} is not installed: make etcd ETCD_VERSIONS={request.param}")


@pytest.fixture
def kind() -> type[Bench]:
    """What a module's benches can do; a module that wants more of them overrides it."""
    return Bench


@pytest.fixture
async def bench(
    kind: type[Bench], tmp_path: Path, etcd_binaries: Binaries, addresses: Addresses
) -> AsyncIterator[Bench]:
    """With one version of etcd."""
    async with opened(kind, tmp_path, etcd_binaries, addresses) as one:
        yield one


@pytest.fixture
async def each(kind: type[Bench], tmp_path: Path, each_etcd: Binaries, addresses: Addresses) -> AsyncIterator[Bench]:
    """With each version of etcd in turn."""
    async with opened(kind, tmp_path, each_etcd, addresses) as one:
        yield one
