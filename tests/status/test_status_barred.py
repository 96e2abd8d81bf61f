"""Data that is not started for what its log says of the members is not shown as damaged."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.core.breaches import breach
from eco.core.decision import Memory
from eco.core.model import Beat, Data, Exit, Stopped
from eco.core.tick import tick
from eco.core.view import View
from eco.status.health import nodes
from eco.status.page import render
from tests.core.scenes import POLICY, mine, nothing, roster, scene, url
from tests.core.test_forced_data import FORCED, beside_a_majority
from tests.status.worlds import page_of

if TYPE_CHECKING:
    from eco.core.model import Observation
    from eco.status.page import Page

SILENCE = dict.fromkeys("bc")
ALONE = mine(peer_urls={"ma": (url("a"),)})
OF_THREE = mine(peer_urls={f"m{name}": (url(name),) for name in "abc"})


def shown(o: Observation) -> Page:
    return page_of(o, tick(Memory(), o, POLICY), holding=View(o).holding, served_at=None)


@pytest.mark.parametrize(
    ("o", "word"),
    [
        (scene(OF_THREE, SILENCE, rosters=(roster(1, "bc"),)), "removed"),
        (scene(FORCED, SILENCE), "forced"),
        (scene(ALONE, SILENCE, alive=Beat(1, generation=1, reached={"ma": 90})), "set back"),
        (scene(replace(FORCED, data=Data.DAMAGED, damage="a hole"), SILENCE), ""),
        (scene(FORCED, SILENCE, process=Stopped(exit=Exit.DAMAGED)), ""),
    ],
)
def test_the_document_tells_why_beside_the_word_that_peers_of_every_version_go_by(o: Observation, word: str) -> None:
    document = json.loads(render(shown(o)))

    assert (document["holding"], document["barred"]) == ("damaged", word)


def test_the_page_does_not_call_forced_data_damaged() -> None:
    assert nodes(shown(beside_a_majority()))[0].does == "has data that must not be started"


def test_nor_does_the_reason_for_a_recovery() -> None:
    assert "a (forced) and b (wiped)" in breach(View(scene(FORCED, {"b": nothing("b"), "c": None})))
