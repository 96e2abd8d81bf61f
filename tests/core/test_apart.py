"""One etcd cluster whose nodes keep its records in different stores: never two registries, and a way back to one."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from eco.core.apart import CACHED
from eco.core.decision import Memory, Situation
from eco.core.model import Beat, Cluster, Data, Disk, Holding, Member, MemberStatus, Origin, RegistryView, Stamp
from eco.core.sight import Known
from eco.core.steps import Adopt, Enrol, Hold, Start
from eco.core.tick import tick
from eco.core.vetting import vet
from eco.core.view import View
from tests.core.scenes import POLICY, RUNNING, founding, mine, roster, says, scene, settled, url

if TYPE_CHECKING:
    from eco.core.model import Observation, Report

MEMBERS = tuple(Member(f"m{name}", name, (url(name),)) for name in "abc")
SERVES = Known(Cluster(MemberStatus("ma", "c1", "mb", 2, 50, 50, 9, is_learner=False), MEMBERS, readable=True))
PLAIN = Disk(Stamp("a", "ia", "na", "k"), Data.PRESENT, False, "ma", "c1", 2, 50, volume="va")
EMPTY = RegistryView()
ADOPTED = RegistryView("r", "k", "acct", (replace(founding(), origin=Origin.ADOPTED),), alive=Beat(1))


def serves(name: str, registry_id: str, **other: Any) -> Report:
    return says(name, Holding.RUNNING, registry_id=registry_id, serving=True, **other)


def sees(disk: Disk, registry: RegistryView, **peers: str) -> Observation:
    """What a sees while its etcd serves, with each peer's registry."""
    told = {name: serves(name, registry_id) for name, registry_id in peers.items()}
    return scene(disk, told, registry=Known(registry), process=RUNNING, mine=SERVES)


def test_a_plain_etcd_is_registered_while_nobody_is_in_another_registry() -> None:
    assert isinstance(settled(sees(PLAIN, EMPTY, b="", c="")).step, Adopt)


def test_a_cluster_that_a_peer_has_registered_elsewhere_is_not_registered_again() -> None:
    adopt = settled(sees(PLAIN, EMPTY, b="", c="")).step
    o = sees(PLAIN, EMPTY, b="r", c="")

    first, later = tick(Memory(), o, POLICY), settled(o)

    assert (first.situation, type(first.step)) == (Situation.SERVING, Hold)
    assert "b keeps the records of this cluster in a store that this node does not see" in first.because
    assert not first.alarms  # they may only be on their way through a mount's cache
    assert any("give all nodes the same eco.snapshot" in alarm for alarm in later.alarms)
    assert vet(adopt, View(o), Memory(), POLICY).startswith("I3: b keeps the records")


def test_a_peer_that_serves_another_cluster_under_our_name_keeps_mine_out_of_the_records() -> None:
    o = sees(PLAIN, EMPTY, c="")
    other = replace(o, peers={**o.peers, "b": Known(serves("b", "r", cluster_id="c9"))})
    stranger = replace(o, peers={**o.peers, "b": Known(serves("b", "r", cluster_id="c9", cluster="x"))})

    assert isinstance(settled(other).step, Hold)
    assert isinstance(settled(stranger).step, Adopt)


def test_two_that_registered_one_cluster_in_the_same_second_say_so_at_once_and_for_ever() -> None:
    o = sees(mine(), ADOPTED, b="r2", c="r")

    for decision in (tick(Memory(), o, POLICY), settled(o)):
        assert decision.situation is Situation.SERVING
        assert any(
            alarm.startswith("b keeps the records of this cluster in another store") for alarm in decision.alarms
        )
    assert not settled(sees(mine(), ADOPTED, b="r", c="")).alarms


def test_who_finds_the_shared_registry_moves_there() -> None:
    """Its old rosters stay behind: they are of the other registry."""
    stray = mine()
    stray = replace(stray, stamp=replace(stray.stamp, registry_id="r2", generation=3, rosters=(roster(3, "ab"),)))
    running = settled(sees(stray, ADOPTED, b="r", c="r2"))
    stopped = settled(replace(scene(stray, {"b": serves("b", "r"), "c": None}, registry=Known(ADOPTED))))

    assert isinstance(running.step, Enrol)
    assert running.step.generation == 1
    assert isinstance(stopped.step, Start), stopped
    assert View(sees(stray, ADOPTED, b="r")).rosters == ()


def test_a_member_that_runs_beside_another_clusters_store_says_both_ways_out() -> None:
    stray = replace(mine(), stamp=replace(mine().stamp, registry_id="r2"))

    step = settled(sees(stray, ADOPTED, b="r2", c="r2")).step

    assert isinstance(step, Hold)
    assert "if that is the wrong store, correct eco.snapshot; else stop eco and move the data" in step.because


def test_nobody_moves_to_a_registry_that_no_member_of_its_cluster_belongs_to() -> None:
    stray = replace(mine(), stamp=replace(mine().stamp, registry_id="r2"))
    other = replace(stray, cluster_id="c9", stamp=replace(stray.stamp, cluster_id="c9"))

    assert settled(sees(stray, ADOPTED, b="r2", c="")).situation is Situation.ALIEN
    assert settled(scene(other, {"b": serves("b", "r")}, registry=Known(ADOPTED))).situation is Situation.ALIEN


def test_members_of_several_registries_share_a_new_store_once_all_of_them_look_at_it() -> None:
    def looked(*names: str) -> RegistryView:
        return replace(EMPTY, greetings={f"i{name}": f"n{name}" for name in names})

    assert isinstance(settled(sees(mine(), looked("a", "b"), b="r2", c="r3")).step, Hold)
    assert isinstance(settled(sees(mine(), looked("a", "b", "c"), b="r2", c="r3")).step, Adopt)


def test_the_alarm_of_a_registry_that_is_only_late_waits_for_caches() -> None:
    o = sees(PLAIN, EMPTY, b="r")
    first = tick(Memory(), o, POLICY)
    soon = tick(first.memory, replace(o, now=o.now + CACHED - 1), POLICY)
    assert not soon.alarms
    assert tick(soon.memory, replace(o, now=o.now + CACHED), POLICY).alarms
