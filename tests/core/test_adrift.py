"""Data that was deleted under running etcds: told, saved, and one member replaced at a time."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.core.model import Data, Intent, Stamp, Upkeep
from eco.core.sight import Known
from eco.core.steps import Enrol, Hold, MoveLeader, RemoveMember, Stop, WriteRoster
from eco.core.vetting import vet
from eco.core.view import View
from tests.core.test_renewal import POLICY, WELL, alone, leader, mine_is_due, settled, without
from tests.core.worlds import Peer, Says, Seat, Where, World, observation, on_record

if TYPE_CHECKING:
    from eco.core.model import Observation


def deleted(world: World, names: str, saved: float | None = None) -> Observation:
    """The data of these members is not in their directories any more."""
    o = observation(world)
    assert isinstance(o.disk, Known)
    disk = Known(replace(o.disk.value, data=Data.ABSENT)) if "a" in names else o.disk
    peers = {n: Known(replace(r.value, adrift=n in names)) for n, r in o.peers.items() if isinstance(r, Known)}
    return replace(o, disk=disk, peers=peers, upkeep=Upkeep(saves=True, saved=saved))


def emptied_and_stopping(waited: float, *, leaves: bool = False) -> Observation:
    """The only member's stamp has gone with its data, and it was told to stop so many seconds ago."""
    o = deleted(alone, "a")
    assert isinstance(o.disk, Known)
    disk = replace(o.disk.value, stamp=Stamp(name="a", incarnation="new", nonce="new"), cluster_id="")
    since = o.now - waited
    return replace(o, disk=Known(disk), intent=Intent(stopping_since=since, leaving_since=since if leaves else None))


def gone(o: Observation) -> set[str]:
    """Whom the leader's agent takes out next."""
    step = settled(o).step
    assert isinstance(step, WriteRoster), step
    return {"ma", "mb", "mc"} - {voter.member_id for voter in step.voters}


def test_it_is_told_at_once_by_who_has_lost_it() -> None:
    for world, then in ((mine_is_due, "its member is replaced"), (alone, "add a member, which gets all of it")):
        decision = settled(deleted(world, "a"), seconds=1)
        assert any("was deleted under my etcd" in told and then in told for told in decision.alarms)
        assert decision.urgent
    assert settled(deleted(mine_is_due, "b")).alarms == ()


def test_one_member_after_the_other_is_replaced_and_the_leader_hands_over_before() -> None:
    assert gone(deleted(leader, "abc")) == {"mb"}
    assert gone(deleted(leader, "ac")) == {"mc"}
    assert isinstance(settled(deleted(leader, "a")).step, MoveLeader)
    o = deleted(leader, "bc")
    assert isinstance(o.peers["b"], Known)
    saving = {**o.peers, "b": Known(replace(o.peers["b"].value, saving=True))}
    assert gone(replace(o, peers=saving)) == {"mc"}


def test_nobody_is_taken_out_while_another_is_missing_or_only_coming() -> None:
    o = deleted(leader, "b")
    assert isinstance(settled(replace(o, mine=without(o, "mc")), seconds=1).step, Hold)
    comes = replace(leader, peers=(*WELL, Peer("d", Where.PRESENT, Says.STRANGER, Seat.BEHIND)))
    assert isinstance(settled(on_record(deleted(comes, "b")), seconds=1).step, Hold)
    assert isinstance(settled(deleted(replace(leader, peers=WELL[:1]), "a")).step, MoveLeader)
    assert isinstance(settled(deleted(alone, "a")).step, Hold)


def test_the_vetting_lets_only_those_go_whose_agents_say_so() -> None:
    step = RemoveMember("mb", "b", is_learner=False, because="")
    for names, refusal in (("b", "I5: the roster"), ("c", "I5: it is neither")):
        o = deleted(leader, names)
        assert vet(step, View(o), settled(o).memory, POLICY).startswith(refusal)


def test_a_snapshot_is_taken_once_where_too_few_have_their_data_on_a_disk() -> None:
    assert settled(deleted(mine_is_due, "ab")).memory.unsaved
    assert settled(deleted(alone, "a")).memory.unsaved
    assert not settled(deleted(mine_is_due, "a")).memory.unsaved, "the others have it all"
    assert not settled(deleted(mine_is_due, "bc")).memory.unsaved, "b takes it"
    o = deleted(mine_is_due, "ab")
    assert settled(deleted(mine_is_due, "ab", saved=o.now - 501)).memory.unsaved
    assert not settled(deleted(mine_is_due, "ab", saved=o.now - 500)).memory.unsaved


def test_who_has_lost_its_stamp_too_writes_it_again_while_it_waits_to_stop() -> None:
    """No snapshot is stored without a generation. A stamp that cannot be written holds no stop up."""
    for leaves in (False, True):
        assert isinstance(settled(emptied_and_stopping(1, leaves=leaves), seconds=1).step, Enrol)
        assert isinstance(settled(emptied_and_stopping(200, leaves=leaves), seconds=1).step, Stop)


def test_no_stamp_is_written_by_the_records_of_another_owner() -> None:
    o = emptied_and_stopping(1)
    assert isinstance(o.registry, Known)
    assert isinstance(o.group, Known)
    theirs, ours = replace(o.registry.value, owner="theirs"), replace(o.group.value, identity="ours")

    assert isinstance(settled(replace(o, registry=Known(theirs), group=Known(ours)), seconds=1).step, Hold)


def test_a_lone_member_is_saved_before_it_stops_and_not_awaited_for_ever() -> None:
    o = deleted(alone, "a")
    told = replace(o, intent=Intent(stopping_since=o.now - 1))
    decision = settled(told, seconds=1)
    assert isinstance(decision.step, Hold)
    assert decision.memory.unsaved

    saved = replace(told, upkeep=replace(told.upkeep, saved=o.now))
    assert isinstance(settled(saved, seconds=0.5).step, Stop)
    long_ago = replace(o, intent=Intent(stopping_since=o.now - 200))
    assert isinstance(settled(long_ago, seconds=1).step, Stop)
