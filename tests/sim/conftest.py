"""What several stories are played with."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.registry import Registry

if TYPE_CHECKING:
    from eco.core.model import RegistryView


@pytest.fixture
def crowded_bucket(monkeypatch: pytest.MonkeyPatch) -> None:
    """The records come with the first of hundreds of snapshots only, and so tell of no new one."""
    plain = Registry.look

    async def look(registry: Registry) -> RegistryView:
        seen = await plain(registry)
        return replace(seen, manifests=seen.manifests and "an old one")

    monkeypatch.setattr(Registry, "look", look)
