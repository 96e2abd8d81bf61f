"""A member that is recorded at another address than its node has: whose copy that node is, and who may join it."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from eco.core.decision import Situation
from eco.core.model import Cluster, Holding, Member, MemberStatus
from eco.core.sight import Known
from eco.core.steps import AddSelf, Hold, Start
from tests.core.scenes import bare, founding, mine, says, scene, settled, url, voter

ORIGINAL = says("a", Holding.RUNNING)


def test_data_is_not_started_while_its_member_runs_at_its_former_address() -> None:
    decision = settled(scene(mine(), {"b": None, "c": None}, namesake=ORIGINAL))

    assert decision.situation is Situation.ALIEN
    assert isinstance(decision.step, Hold)
    assert "a serves as member ma already, on another machine" in decision.because


@pytest.mark.parametrize("other", [{"member_id": "another"}, {"holding": Holding.HOLDING}])
def test_a_namesake_that_does_not_run_my_member_keeps_me_from_nothing(other: dict[str, object]) -> None:
    decision = settled(scene(mine(), {"b": None, "c": None}, namesake=replace(ORIGINAL, **other)))

    assert isinstance(decision.step, Start)


@pytest.mark.parametrize(("at", "paused", "waits"), [("old", False, True), ("b", False, False), ("old", True, False)])
def test_an_only_voter_is_joined_once_its_peer_url_is_right_or_will_not_change(
    at: str, *, paused: bool, waits: bool
) -> None:
    status = MemberStatus("mb", "c1", "mb", 2, 50, 50, 40, is_learner=False)
    theirs = Known(Cluster(status, (Member("mb", "b", (url(at),)),), readable=True))
    b = says("b", Holding.RUNNING, serving=True, paused=paused)

    step = settled(scene(bare(), {"b": b}, charters=(founding(1, (voter("b"),)),), theirs=theirs)).step

    assert (step == Hold("awaiting b, which is about to change its peer URL")) is waits
    assert isinstance(step, AddSelf) is not waits
