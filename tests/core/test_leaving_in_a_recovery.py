"""Who leaves in the middle of a recovery stays until its claim is decided (docs/design.md section 5)."""

from __future__ import annotations

from msgspec.structs import replace

from eco.core.decision import Situation
from eco.core.model import Group, Holding, Intent, Presence, Report, Snapshot
from eco.core.sight import Known
from eco.core.steps import Restore, Step, Stop
from tests.core.scenes import NOW, POLICY, founding, mine, nothing, says, scene, settled, voter

SNAP = Snapshot("at70", 70, 1, generation=1, consistent_index=70, term=2, raw_sha256="x")


def test_a_survivor_that_is_asked_to_leave_founds_first() -> None:
    o = scene(mine(pledge=2), {"b": nothing("b"), "c": None}, gone=("c",))
    group = o.group
    assert isinstance(group, Known)

    asked = settled(replace(o, intent=Intent(leaving_since=NOW - 1)))
    taken = settled(replace(o, group=Known(_leaving(group.value))))

    assert isinstance(asked.step, Restore)
    assert isinstance(taken.step, Restore)


def test_who_leaves_founds_from_a_snapshot_only_where_nobody_else_can() -> None:
    """Its provider may end it at any moment, with what it alone has acknowledged by then."""

    def step(peers: dict[str, Report | None]) -> Step:
        o = scene(mine(pledge=2), peers, gone=("c",), snapshots=(SNAP,))
        assert isinstance(o.group, Known)
        return settled(replace(o, group=Known(_leaving(o.group.value)))).step

    beside_one_that_stays = step({"b": nothing("b"), "c": None})
    alone = step({"b": replace(nothing("b"), unable=True), "c": None})

    assert "b founds generation 2" in beside_one_that_stays.because
    assert isinstance(alone, Restore)


def test_of_equal_logs_the_first_by_name_founds_although_it_leaves() -> None:
    """Two that have different copies of the store must agree on it, and who leaves is not seen by all at once."""
    peers = {"b": says("b", Holding.HOLDING, frozen=2), "c": None, "d": None}
    o = scene(mine(pledge=2), peers, charters=(founding(1, tuple(map(voter, "abcd"))),), gone=("c", "d"))
    assert isinstance(o.group, Known)

    decision = settled(replace(o, group=Known(_leaving(o.group.value)), intent=Intent(leaving_since=NOW - 1)))

    assert isinstance(decision.step, Restore)


def test_it_does_not_stay_for_ever_once_it_is_told_to_stop() -> None:
    o = scene(mine(pledge=2), {"b": None, "c": None}, gone=("c",))
    asked = Intent(leaving_since=NOW - POLICY.leave_patience)

    decision = settled(replace(o, intent=replace(asked, stopping_since=NOW)))

    assert settled(replace(o, intent=asked)).situation is Situation.FROZEN
    assert decision.situation is Situation.LEAVING
    assert decision.step == Stop(decision.because, then_exit=True, final=True)


def _leaving(group: Group) -> Group:
    me, *others = group.instances
    return replace(group, instances=(replace(me, presence=Presence.LEAVING), *others))
