"""What several stories are played with."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.registry import Registry

if TYPE_CHECKING:
    from eco.core.model import RegistryView

HERE = Path(__file__).parent
WHOLE = {"test_scenarios.py", "test_script_reader.py", "test_deadlines.py"}
"""Their cases are stories of their own."""


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Every case of a story but its first is a `variant`."""
    told = set()
    for item in items:
        story = item.nodeid.partition("[")[0]
        if story in told and item.path.parent == HERE and item.path.name not in WHOLE:
            item.add_marker("variant")
        told.add(story)


@pytest.fixture
def crowded_bucket(monkeypatch: pytest.MonkeyPatch) -> None:
    """The records come with the first of hundreds of snapshots only, and so tell of no new one."""
    plain = Registry.look

    async def look(registry: Registry) -> RegistryView:
        seen = await plain(registry)
        return replace(seen, manifests=seen.manifests and "an old one")

    monkeypatch.setattr(Registry, "look", look)
