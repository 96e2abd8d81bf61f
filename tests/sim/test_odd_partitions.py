"""One port is cut and not the others, or the store is read and not written."""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.sim.etcd import Files
from eco.sim.stage import CUT_OFF, Stage, healthy
from tests.sim.stories import LONG, WELL, followers, told, wipe

if TYPE_CHECKING:
    import pytest


def test_a_joiner_whose_etcd_reaches_no_member_joins_once_it_does(monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(stage: Stage) -> None:
        with monkeypatch.context() as patched:
            patched.setattr(stage, "_joining", lambda *_: (Files("", ""), CUT_OFF))
            wipe(followers(stage)[0])
            await stage.for_seconds(LONG)

        await stage.until(healthy("abc"), WELL, "well")

    told("abc", story)
