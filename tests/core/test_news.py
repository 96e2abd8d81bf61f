"""Which instance is told to be beyond repair: one alone, for long, with nobody at work on it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest
from msgspec.structs import replace

from eco.core.decision import Memory
from eco.core.membership import alarms
from eco.core.memory import remember
from eco.core.model import (
    Cluster,
    DataSet,
    Disk,
    Group,
    Holding,
    Instance,
    Join,
    Medium,
    Member,
    MemberStatus,
    Presence,
    Report,
    Standing,
)
from eco.core.news import BEYOND_REPAIR, aloof, news
from eco.core.sight import Known, Unknown
from eco.core.view import View
from tests.core.scenes import POLICY, RUNNING, SILENT, bare, founding, mine, roster, says, scene, url, voter

if TYPE_CHECKING:
    from eco.core.model import Observation


JOIN = Join(1, "t1", "c1", "l1", ())


def status(name: str) -> MemberStatus:
    return MemberStatus(f"m{name}", "c1", "ma", 2, 50, 50, 9, is_learner=False)


def led(*silent: str, learner: str = "", reports: dict[str, Report | None] | None = None) -> Observation:
    """What a sees that leads five voters, of which these are silent."""
    members = tuple(Member(f"m{name}", name, (url(name),), is_learner=name == learner) for name in "abcde")
    statuses: dict[str, Any] = {f"m{name}": SILENT if name in silent else Known(status(name)) for name in "bcde"}
    seen = Cluster(status("a"), members, readable=True, statuses=statuses)
    peers = {name: None if name in silent else says(name, Holding.RUNNING) for name in "bcde"}
    return replace(scene(mine(), {**peers, **(reports or {})}, process=RUNNING), mine=Known(seen))


def listed(o: Observation, **presence: Presence) -> Observation:
    assert isinstance(o.group, Known)
    instances = tuple(replace(i, presence=presence.get(i.name, i.presence)) for i in o.group.value.instances)
    return replace(o, group=Known(replace(o.group.value, instances=instances)))


def test_one_that_takes_no_part_while_all_others_do_stands_aloof() -> None:
    assert aloof(View(led("d"))) == "d"


@pytest.mark.parametrize(
    "o",
    [
        led(),
        led("d", "e"),
        led("d", learner="e"),
        replace(led("d"), registry=Unknown("no route")),
        replace(led("d"), group=Unknown("throttled")),
        listed(led("d"), d=Presence.LEAVING),
        led("d", reports={"d": says("d", Holding.HOLDING, paused=True)}),
        led("d", reports={"d": says("d", Holding.HOLDING, stopping=True)}),
        led("d", reports={"d": says("d", Holding.EMPTY, waiting=True)}),
    ],
    ids=["all well", "two", "one learns", "no registry", "no provider", "leaving", "paused", "stopping", "waiting"],
)
def test_no_instance_is_to_blame_for_what_the_cluster_lacks_or_is_at_work_on(o: Observation) -> None:
    assert aloof(View(o)) == ""


def test_it_is_beyond_repair_when_that_was_watched_for_long() -> None:
    memory, told = Memory(), []
    for second in range(0, int(BEYOND_REPAIR) + 60, 30):
        o = replace(led("d"), now=float(second))
        memory = remember(View(o), memory, POLICY)
        told.append(news(View(o), memory).broken)
    assert told == [""] * int(BEYOND_REPAIR / 30) + ["d", "d"]

    back = replace(led(), now=BEYOND_REPAIR + 60)
    assert news(View(back), remember(View(back), memory, POLICY)).broken == ""


@pytest.mark.parametrize(
    ("disk", "standing"),
    [
        (bare(), Standing.LEFT),
        (replace(bare(), stamp=replace(bare().stamp, join=JOIN)), Standing.LEFT),
        (replace(bare(), stamp=replace(bare().stamp, started=True)), Standing.UNDER_WAY),
        (replace(bare(), aside=(DataSet("a", "old", 1, "ia", 2, 50),)), Standing.UNDER_WAY),
        (mine(), Standing.UNDER_WAY),
    ],
    ids=["never asked to join", "never started", "its volume is late", "it has older data", "it has data"],
)
def test_an_instance_that_is_taken_away_before_it_held_anything_has_left(disk: Disk, standing: Standing) -> None:
    """Else its end would be held back for as long as its agent lives."""
    o = scene(disk, {"b": None, "c": None}, charters=(replace(founding(), founders=founding().founders[1:]),))
    assert news(View(listed(o, a=Presence.LEAVING)), Memory()).standing is standing
    assert news(View(o), Memory()).standing is Standing.UNDER_WAY


@pytest.mark.parametrize(("volume", "standing"), [("va", Standing.LEFT), ("root", Standing.UNDER_WAY)])
def test_a_removed_voter_whose_volume_is_late_has_not_left_while_no_quorum_serves(
    volume: str, standing: Standing
) -> None:
    """A recovery awaits that disk (decision 54)."""
    o = scene(replace(bare(), volume=volume), {"b": None, "c": None}, rosters=(roster(1, "bc"),))

    assert news(View(listed(o, a=Presence.LEAVING)), Memory()).standing is standing


def test_an_empty_instance_that_is_a_voter_on_record_has_not_left() -> None:
    o = listed(scene(bare(), {"b": None, "c": None}), a=Presence.LEAVING)
    assert news(View(o), Memory()).standing is Standing.UNDER_WAY


@pytest.mark.parametrize(
    ("member", "cluster", "standing"),
    [("former", "c1", Standing.LEFT), ("mb", "c1", Standing.UNDER_WAY), ("former", "c9", Standing.UNDER_WAY)],
)
def test_an_instance_with_the_disk_of_another_has_left_once_the_cluster_serves_without_both(
    member: str, cluster: str, standing: Standing
) -> None:
    stamp = replace(mine().stamp, name="b", member_id=member, cluster_id=cluster)
    serves = Known(Cluster(status("b"), (Member("mb", "b", (url("b"),)),), readable=True))
    o = scene(mine(stamp=stamp, member_id=member, cluster_id=cluster), {"b": None}, theirs=serves)

    assert news(View(listed(o, a=Presence.LEAVING)), Memory()).standing is standing


def test_an_instance_with_data_of_an_earlier_generation_has_left_while_the_newest_serves() -> None:
    o = listed(scene(mine(), {"b": None, "c": None}, charters=(founding(), founding(2))), a=Presence.LEAVING)
    serves = Cluster(replace(status("b"), cluster_id="c2"), (Member("mb", "b", (url("b"),)),), readable=True)
    assert news(View(replace(o, theirs=Known(serves))), Memory()).standing is Standing.LEFT
    assert news(View(o), Memory()).standing is Standing.UNDER_WAY, "what it holds may be needed"


def test_a_record_keeps_what_the_provider_said_of_each_disk() -> None:
    """The leader's agent writes for all, and their machines need not be alike."""
    o = led()
    instances = (Instance("a", "a", medium=Medium.INSTANCE), Instance("b", "b", medium=Medium.PERSISTENT))
    view = View(replace(o, group=Known(Group(instances, 2, identity="acct", medium=Medium.INSTANCE))))
    assert isinstance(o.mine, Known)
    recorded = {voter.name: voter.medium for voter in view.records(o.mine.value.members)}
    assert recorded == {"a": Medium.INSTANCE, **dict.fromkeys("bcde", Medium.PERSISTENT)}


def test_a_record_names_every_volume_that_a_voter_has_had() -> None:
    """One that is taken out of a machine is not lost with it, and who starts later cannot see it."""
    o = led()
    assert isinstance(o.mine, Known)
    assert isinstance(o.registry, Known)
    last = tuple(replace(voter(name), attached=("data", "root")) for name in "abcde")
    instances = (Instance("a", "a", attached=("new", "root")), Instance("b", "b"))
    registry = replace(o.registry.value, charters=(founding(founders=last),))
    view = View(replace(o, group=Known(Group(instances, 5)), registry=Known(registry)))
    recorded = {voter.name: voter.attached for voter in view.records(o.mine.value.members)}
    assert (recorded["a"], recorded["b"]) == (("data", "new", "root"), ("data", "root"))


@pytest.mark.parametrize(("desired", "told"), [(5, False), (6, True)])
def test_a_downgrade_that_keeps_newcomers_out_is_an_alarm(desired: int, *, told: bool) -> None:
    o = led()
    assert isinstance(o.mine, Known)
    assert isinstance(o.group, Known)
    seen = replace(o.mine.value, mine=replace(o.mine.value.mine, downgrade="3.5.0"))
    o = replace(o, mine=Known(seen), group=Known(replace(o.group.value, desired=desired)))

    assert any("etcdctl downgrade cancel" in alarm for alarm in alarms(View(o), Memory(), POLICY)) == told


def test_a_provider_hears_of_learners_and_former_voters_too() -> None:
    """A new agent has never seen their instances, and has to learn what became of their volumes."""
    o = scene(bare(), {}, charters=(founding(), founding(2, (voter("a"),))))
    assert isinstance(o.registry, Known)
    registry = replace(o.registry.value, past={1: (voter("b"),)}, former={1: (voter("c"),)}, learners=(voter("d"),))

    told = news(View(replace(o, registry=Known(registry))), Memory())

    assert [each.name for each in told.voters] == [*"abcd"]


def test_a_provider_hears_of_every_volume_of_an_instance_that_was_a_member_more_than_once() -> None:
    """It would call the instance gone with the volumes of one record, while another holds the longest log."""
    first, second, third, fourth = (replace(voter("d"), member_id=f"m{n}", attached=(f"vol-{n}",)) for n in range(4))
    o = scene(bare(), {}, charters=(founding(), founding(2), founding(3)))
    assert isinstance(o.registry, Known)
    registry = replace(o.registry.value, past={1: (first,)}, former={2: (second,)}, learners=(fourth, third))

    told = news(View(replace(o, registry=Known(registry))), Memory())

    assert {volume for each in told.voters for volume in each.attached} == {"vol-0", "vol-1", "vol-2", "vol-3"}


def test_a_learner_that_is_only_remembered_does_not_pass_for_the_records() -> None:
    """A provider that has heard of anybody calls instances gone by what it has heard."""
    o = scene(bare(), {"b": replace(says("b", Holding.EMPTY), last_learners=(voter("d"),))}, registry=Unknown("away"))

    assert news(View(o), Memory()).voters == ()
