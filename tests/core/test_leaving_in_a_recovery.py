"""Who leaves in the middle of a recovery stays until its claim is decided (docs/design.md section 5)."""

from __future__ import annotations

from msgspec.structs import replace

from eco.core.decision import Situation
from eco.core.model import Group, Intent, Presence
from eco.core.sight import Known
from eco.core.steps import Restore, Stop
from tests.core.scenes import NOW, POLICY, mine, nothing, scene, settled


def test_a_survivor_that_is_asked_to_leave_founds_first() -> None:
    o = scene(mine(pledge=2), {"b": nothing("b"), "c": None}, gone=("c",))
    group = o.group
    assert isinstance(group, Known)

    asked = settled(replace(o, intent=Intent(leaving_since=NOW - 1)))
    taken = settled(replace(o, group=Known(_leaving(group.value))))

    assert isinstance(asked.step, Restore)
    assert isinstance(taken.step, Restore)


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
