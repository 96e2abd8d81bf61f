from __future__ import annotations

import asyncio
import gc
import shutil
import time
from typing import TYPE_CHECKING, Any

import pytest
from msgspec.structs import replace

from eco.agent.look import HASTE, RECENT
from eco.agent.restoring import Job
from eco.core.model import (
    NOT_ASKED,
    NOT_RUNNING,
    NOT_SERVED,
    SHUT_OUT,
    ArchiveView,
    Beat,
    Data,
    Exit,
    Group,
    Instance,
    Origin,
    Running,
    Side,
    Snapshot,
    Stopped,
    Work,
)
from eco.core.sight import Known, Unknown
from eco.core.view import View
from eco.errors import Refused, Unavailable
from tests.agent.world import database, write
from tests.support import wait_until

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.core.model import Observation, Report
    from eco.core.sight import Sight
    from tests.agent.world import Node, Site

LATER = 0.4
"""Seconds by which a look may be late on a busy machine, beside its deadlines."""


def unknown(sight: Sight[Any]) -> str:
    """Why it is unknown."""
    assert isinstance(sight, Unknown), sight
    return sight.because


async def timed(node: Node, deadline: float) -> tuple[Observation, float]:
    began = time.monotonic()
    o = await node.look(deadline)
    return o, time.monotonic() - began


def listing(*instances: Instance) -> Group:
    return Group(instances, desired=len(instances))


def shown(node: Node) -> Report:
    assert node.page is not None
    return node.page.report


async def show(*nodes: Node) -> None:
    """Let these agents turn once, so that they have a page to show."""
    for node in nodes:
        async with node.living():
            await node.decides(lambda _: True, f"{node.name} decides")


# ------------------------------------------------------------------ what is seen


async def test_a_look_sees_every_port(site: Site) -> None:
    etcd = await site.alive("abc")
    a, b, c = site.nodes.values()
    await show(b, c)

    o = await a.look()

    assert isinstance(o.mine, Known)
    assert o.mine.value.readable
    assert set(o.mine.value.statuses) == set(etcd.members) - {a.child.member}
    assert all(isinstance(status, Known) for status in o.mine.value.statuses.values())
    assert o.peers == {"b": Known(shown(b)), "c": Known(shown(c))}
    assert (o.group, o.instance, o.peer_url) == (Known(a.provider.group), a.instance, a.peer_url)
    assert isinstance(o.disk, Known)
    assert isinstance(o.registry, Known)
    assert isinstance(o.process, Running)
    assert (o.theirs, o.probes) == (NOT_SERVED, {})


async def test_the_log_of_an_etcd_that_has_served_goes_further_than_was_read(site: Site) -> None:
    """Taken for its end, what was read before it was started would look like a disk that was set back."""
    await site.alive("a")
    a = site.nodes["a"]
    a.child.end(Exit.CRASHED)
    read = await a.look()
    assert isinstance(read.disk, Known)
    assert read.disk.value.last_index > 0
    await a.child.start(a.child.argv, {})

    await a.look()

    seen = (await a.look()).disk
    assert isinstance(seen, Known)
    assert (seen.value.last_index, seen.value.committed) == (0, 0)


async def test_an_etcd_that_is_slow_for_a_look_has_the_voters_that_it_listed_last(site: Site) -> None:
    """By those of its start, a member that has moved since would seem to be out of reach, and a recovery be due."""
    etcd = await site.alive("a")
    a = site.nodes["a"]
    a.child.end(Exit.CRASHED)
    await a.look()
    await a.child.start(a.child.argv, {})
    (member,) = etcd.members.values()
    etcd.members[member.id] = replace(member, peer_urls=("http://moved:2380",))
    await a.look()
    site.mute.add("a")

    slow = View(await a.look(0.1))

    assert slow.mine is None
    assert (slow.known_at, slow.my_voters) == (("http://moved:2380",), (member.id,))


async def test_an_etcd_that_serves_and_turns_the_agent_away_has_served(site: Site) -> None:
    """Else a peer that starts takes its log for one that was set back, and its next end counts as a failed start."""
    await site.alive("a")
    a = site.nodes["a"]
    a.child.end(Exit.CRASHED)
    await a.look()
    site.shut.add("a")
    await a.child.start(a.child.argv, {})
    told = a.child.told

    assert View(await a.look()).shut_out

    assert a.child.told == told + 1
    seen = (await a.look()).disk
    assert isinstance(seen, Known)
    assert (seen.value.last_index, seen.value.committed) == (0, 0)


async def test_who_is_turned_away_by_the_etcd_of_a_peer_that_serves_says_so(site: Site) -> None:
    """It has not learned the agents' secret, say, which that peer has."""
    await site.alive("abc")
    a, b, c = site.nodes.values()
    await show(b, c)
    a.child.end(Exit.CRASHED)
    site.shut.update("bc")

    assert unknown((await a.look()).theirs).startswith(SHUT_OUT)


@pytest.mark.parametrize(("shut", "ended"), ["bc", "cb"])
async def test_a_read_that_one_peers_etcd_confirms_is_not_hidden_by_the_failure_of_another(
    site: Site, shut: str, ended: str
) -> None:
    await site.alive("abcde")
    a, b, c, *_ = site.nodes.values()
    await show(b, c)
    a.child.end(Exit.CRASHED)
    site.shut.add(shut)
    site.nodes[ended].child.end(Exit.CRASHED)

    assert View(await a.look()).serves_unseen


async def test_ports_are_tried_only_before_a_birth(site: Site) -> None:
    a, b = site.add("ab")

    assert (await a.look()).probes == {"a": Known(value=False), "b": Known(value=False)}
    site.found("b")
    assert (await a.look()).probes == {"a": Known(value=False), "b": Known(value=True)}
    await a.world.registry.beat(Beat(1))
    assert (await a.look()).probes == {}
    b.child.end(Exit.CRASHED)
    assert (await b.look()).probes == {}


async def test_a_node_that_does_not_serve_sees_the_cluster_through_a_peer(site: Site) -> None:
    etcd = await site.alive("abc")
    a, b, c = site.nodes.values()
    await show(b, c)
    a.child.end(Exit.CRASHED)

    o = await a.look()

    assert o.mine == NOT_RUNNING
    assert isinstance(o.theirs, Known)
    assert {member.id for member in o.theirs.value.members} == set(etcd.members)


async def test_a_learner_is_seen_without_a_member_list(site: Site) -> None:
    etcd = await site.alive("ab")
    _a, b = site.nodes.values()
    learner = etcd.members[b.child.member]
    etcd.members[learner.id] = replace(learner, is_learner=True)

    o = await b.look()

    assert isinstance(o.mine, Known)
    assert (o.mine.value.mine.is_learner, o.mine.value.members, o.mine.value.readable) == (True, (), False)


async def test_a_member_that_has_not_published_itself_is_asked_at_its_instance(site: Site) -> None:
    etcd = await site.alive("ab")
    a, b = site.nodes.values()
    silent = etcd.members[b.child.member]
    etcd.members[silent.id] = replace(silent, name="", client_urls=())

    o = await a.look()

    assert isinstance(o.mine, Known)
    assert isinstance(o.mine.value.statuses[silent.id], Known)


async def test_another_member_at_a_members_client_url_does_not_speak_for_it(site: Site) -> None:
    etcd = await site.alive("ab")
    a, b = site.nodes.values()
    etcd.members[b.child.member] = replace(
        etcd.members[b.child.member], peer_urls=("http://10.0.0.77:2380",), client_urls=(a.client_url,)
    )

    o = await a.look()

    assert isinstance(o.mine, Known)
    assert a.child.member in unknown(o.mine.value.statuses[b.child.member])


async def test_a_member_that_publishes_a_load_balancer_is_asked_at_its_instance(site: Site) -> None:
    etcd = await site.alive("ab")
    a, b = site.nodes.values()
    etcd.members[b.child.member] = replace(etcd.members[b.child.member], client_urls=(a.client_url,))

    o = await a.look()

    assert isinstance(o.mine, Known)
    assert isinstance(o.mine.value.statuses[b.child.member], Known)


async def test_a_read_that_is_answered_tells_the_process_that_it_served(site: Site) -> None:
    await site.alive("a")
    (a,) = site.nodes.values()

    await a.look()

    assert a.child.told == 1


# ------------------------------------------------------------------ one list a look


@pytest.mark.parametrize(
    "after",
    [
        lambda a, _: listing(a),
        lambda a, b: listing(a, b, Instance("c", "10.0.0.3"), Instance("d", "10.0.0.4")),
        lambda a, b: listing(a, replace(b, name="z")),
        lambda a, b: listing(replace(a, address="10.9.9.9"), replace(b, address="10.9.9.8")),
    ],
    ids=["shrunk", "grown", "renamed", "moved"],
)
async def test_a_look_speaks_of_one_list_whatever_the_provider_says_meanwhile(
    site: Site, after: Callable[[Instance, Instance], Group]
) -> None:
    a, b = site.add("ab")
    before = a.provider.group
    site.meanwhile = lambda: a.loop.looker.heard(after(a.instance, b.instance))

    o = await a.look()

    assert o.group == Known(before)
    assert set(o.peers) == {"b"}
    assert set(o.probes) == {"a", "b"}
    assert (o.instance, o.peer_url) == (a.instance, a.peer_url)


async def test_the_list_may_lose_a_serving_peer_while_it_is_asked(site: Site) -> None:
    await site.alive("abc")
    a, b, c = site.nodes.values()
    await show(b, c)
    a.child.end(Exit.CRASHED)
    site.meanwhile = lambda: a.loop.looker.heard(listing(a.instance))

    o = await a.look()

    assert isinstance(o.theirs, Known)


async def test_a_silent_provider_leaves_the_addresses(site: Site) -> None:
    a, b = site.add("ab")
    await a.look()
    a.loop.looker.forget("the cloud is down")

    o = await a.loop.looker.look(a.loop.intent)

    assert unknown(o.group) == "the cloud is down"
    assert (o.instance, set(o.peers)) == (a.instance, {b.name})


async def test_a_list_without_me_does_not_take_my_address(site: Site) -> None:
    a, b = site.add("ab")
    await a.look()
    a.loop.looker.heard(listing(b.instance))

    o = await a.loop.looker.look(a.loop.intent)

    assert (o.instance, o.peer_url) == (a.instance, a.peer_url)


# ------------------------------------------------------------------ what does not answer


async def test_before_the_provider_has_ever_answered_nothing_is_known_of_the_group(site: Site) -> None:
    (a,) = site.add("a")
    site.found("a")
    a.provider.down = "no credentials"

    o = await a.look()

    assert unknown(o.group) == "the provider has not answered yet"
    assert unknown(o.mine) == "my own address is not known"
    assert (o.instance, o.peer_url) == (None, "")


async def test_a_peer_that_never_answers_is_unknown_at_the_deadline(site: Site) -> None:
    a, b, _c = site.add("abc")
    await show(b)
    site.mute.add("c")

    o, seconds = await timed(a, deadline=0.1)

    assert unknown(o.peers["c"]) == "no answer within 0.1 s"
    assert unknown(o.probes["c"]) == "no answer within 0.1 s"
    assert o.peers["b"] == Known(shown(b))
    assert seconds < 2 * 0.1 + LATER  # reports, then ports


async def test_an_etcd_that_never_answers_is_unknown_at_the_deadline(site: Site) -> None:
    await site.alive("a")
    (a,) = site.nodes.values()
    site.mute.add("a")

    o, seconds = await timed(a, deadline=0.1)

    assert unknown(o.mine) == "no answer within 0.1 s"
    assert seconds < 2 * 0.1 + LATER


async def test_several_serving_peers_whose_etcds_hang_cost_one_deadline(site: Site) -> None:
    await site.alive("abcde")
    a, *others = site.nodes.values()
    await show(*others)
    a.child.end(Exit.CRASHED)
    site.hung |= {node.name for node in others}

    o, seconds = await timed(a, deadline=0.5)

    assert unknown(o.theirs) == "no answer within 0.5 s"
    assert seconds < 2 * 0.5 + LATER


async def test_a_serving_peer_is_found_behind_one_whose_etcd_hangs(site: Site) -> None:
    etcd = await site.alive("abc")
    a, b, c = site.nodes.values()
    await show(b, c)
    a.child.end(Exit.CRASHED)
    etcd.members[b.child.member] = replace(etcd.members[b.child.member], client_urls=("http://10.0.0.99:2379",))
    site.hung.add("b")

    o, seconds = await timed(a, deadline=0.5)

    assert isinstance(o.theirs, Known)
    assert o.theirs.value.mine.member_id == c.child.member
    assert seconds < 2 * 0.5 + LATER


async def test_a_slow_store_is_unknown_at_its_deadline(site: Site) -> None:
    (a,) = site.add("a")
    site.store.delay = 60.0

    o, seconds = await timed(a, deadline=0.1)

    assert unknown(o.registry) == "no answer within 1.5 s"
    assert seconds < 1.5 + 0.1 + LATER


@pytest.mark.parametrize("down", ["access denied", "the bucket is not there"])
async def test_what_a_port_says_instead_of_an_answer_is_the_sentence(site: Site, down: str) -> None:
    a, _ = site.add("ab")
    site.store.down = down

    o = await a.look()

    assert unknown(o.registry) == down
    assert unknown(o.peers["b"]) == "nobody listens at 10.0.0.2"


async def test_a_data_directory_that_cannot_be_read_is_unknown(site: Site) -> None:
    (a,) = site.add("a")
    a.data.look(running=False)
    (a.directory / "eco" / "stamp.json").write_bytes(b"{")

    o = await a.look()

    assert "stamp.json" in unknown(o.disk)


async def test_a_corrupt_answer_is_unknown_and_its_sentence_stays(site: Site) -> None:
    (a,) = site.add("a")
    site.store.objects["k/cluster.json"] = b"not JSON"

    assert "cluster.json" in unknown((await a.look()).registry)


async def test_a_hanging_peer_does_not_hold_up_the_other_answers(site: Site) -> None:
    await site.alive("ab")
    a, _b = site.nodes.values()
    site.mute.add("b")

    o, seconds = await timed(a, deadline=0.2)

    assert isinstance(o.registry, Known)
    assert isinstance(o.disk, Known)
    assert o.disk.value.data is Data.PRESENT
    assert seconds < 2 * 0.2 + LATER


@pytest.mark.parametrize("steps", range(12))
async def test_a_look_may_be_abandoned_at_any_moment(site: Site, steps: int, recwarn: pytest.WarningsRecorder) -> None:
    """As when the agent ends: no question is left that was put together and never asked."""
    await site.alive("abc")
    a, b, c = site.nodes.values()
    await show(b, c)
    if steps % 2:
        a.child.end(Exit.CRASHED)
    await a.look()

    look = asyncio.create_task(a.loop.looker.look(a.loop.intent))
    for _ in range(steps):
        await asyncio.sleep(0)
    look.cancel()
    await asyncio.wait((look,))
    del look
    gc.collect()

    assert [str(warning.message) for warning in recwarn] == []


# ------------------------------------------------------------------ snapshots


SNAPSHOT = Snapshot("k/snapshots/00000001/x.db.zst", revision=7, stored_size=100)


def down(*nodes: Node) -> None:
    """Their etcds have crashed."""
    for node in nodes:
        node.child.end(Exit.CRASHED)


async def test_the_snapshots_are_looked_at_while_no_quorum_serves(site: Site) -> None:
    await site.alive("abc")
    a, b, c = site.nodes.values()
    site.snapshots.append(SNAPSHOT)
    assert (await a.look()).archive == NOT_ASKED

    down(b, c)
    assert (await a.look()).archive == Known(ArchiveView((SNAPSHOT,)))
    down(a)
    assert (await a.look()).archive == Known(ArchiveView((SNAPSHOT,)))
    assert a.archive.looks == 1


async def test_a_newborn_looks_for_snapshots_and_a_node_of_a_served_cluster_does_not(site: Site) -> None:
    await site.alive("ab")
    await show(*site.nodes.values())
    (c,) = site.add("c")
    assert (await c.look()).archive == NOT_ASKED

    down(*(site.nodes[name] for name in "ab"))
    assert (await c.look()).archive == Known(ArchiveView())


async def test_a_listing_of_the_snapshots_stands_for_some_seconds(site: Site) -> None:
    (a,) = site.add("a")
    for _ in range(3):
        await a.look()
    assert a.archive.looks == 1

    site.snapshots.append(SNAPSHOT)
    site.now.sleep(RECENT + 1)

    assert (await a.look()).archive == Known(ArchiveView((SNAPSHOT,)))
    assert a.archive.looks == 2


async def test_a_listing_ends_when_a_peer_is_back_that_may_have_left_a_last_snapshot(site: Site) -> None:
    a, b = site.add("ab")
    assert (await a.look()).archive == Known(ArchiveView())

    site.snapshots.append(SNAPSHOT)
    await show(b)

    assert (await a.look()).archive == Known(ArchiveView((SNAPSHOT,)))


async def test_a_listing_ends_when_my_own_etcd_was_saved_between_two_looks(site: Site) -> None:
    (a,) = site.add("a")
    assert (await a.look()).archive == Known(ArchiveView())

    site.snapshots.append(SNAPSHOT)
    a.world.care.note(rescued=("ma", 50))

    assert (await a.look()).archive == Known(ArchiveView((SNAPSHOT,)))


async def test_a_listing_ends_when_the_cluster_serves_which_takes_snapshots(site: Site) -> None:
    await site.alive("a")
    (a,) = site.nodes.values()
    down(a)
    assert (await a.look()).archive == Known(ArchiveView())

    await a.child.start((), {})
    await a.look()
    site.snapshots.append(SNAPSHOT)
    down(a)

    assert (await a.look()).archive == Known(ArchiveView((SNAPSHOT,)))


async def test_a_listing_of_a_store_that_looked_empty_does_not_stand_once_it_is_back(site: Site) -> None:
    (a,) = site.add("a")
    assert (await a.look()).archive == Known(ArchiveView())

    site.store.objects[f"{a.world.cluster}/snapshots/00000001/{1:016x}-20300101t000000z-a.json"] = b"{}"
    assert unknown((await a.look()).archive) == "the store's snapshots are being looked at"

    site.snapshots.append(SNAPSHOT)
    site.now.sleep(RECENT + 1)
    assert (await a.look()).archive == Known(ArchiveView((SNAPSHOT,)))


async def test_an_archive_that_cannot_be_read_is_unknown_in_its_own_words(site: Site) -> None:
    (a,) = site.add("a")
    a.archive.fault = Refused("access denied")

    assert unknown((await a.look()).archive) == "access denied"


@pytest.mark.parametrize("newer", [True, False])
async def test_no_older_snapshot_takes_the_place_of_one_that_cannot_be_read(site: Site, newer: bool) -> None:  # noqa: FBT001
    (a,) = site.add("a")
    site.snapshots.append(ours := replace(SNAPSHOT, raw_sha256="a" * 64))
    a.archive.unread = {SNAPSHOT.key + "z" if newer else "k/snapshots/00000000/": "denied"}

    archive = (await a.look()).archive

    if newer:
        assert unknown(archive) == "one may be newer than all that can be read: denied"
    else:
        assert isinstance(archive, Known)
        assert archive.value.snapshots == (ours,)


async def test_an_archive_that_hangs_is_waited_for_once_and_never_in_haste(site: Site) -> None:
    await site.alive("ab")
    a, b = site.nodes.values()
    down(a, b)
    a.archive.hangs = True

    o, seconds = await timed(a, HASTE)
    assert unknown(o.archive) == "the store's snapshots are being looked at"
    assert seconds < HASTE + LATER

    a.loop.looker.end()
    _, first = await timed(a, 0.5)
    o, second = await timed(a, 0.5)
    assert first >= 0.5
    assert second < LATER
    assert unknown(o.archive) == "the store's snapshots are being looked at"
    a.loop.looker.end()
    assert a.archive.looks == 2


async def test_the_work_on_a_claim_is_part_of_the_look(site: Site) -> None:
    (a,) = site.add("a")
    assert (await a.look()).work == Work(untried=True)

    a.tools.fault = Unavailable("the disk is full")
    await a.restoring.begin(Job(Side(1, "11111111", "t", Origin.SNAPSHOT, "k", bump=True), SNAPSHOT, "a", a.peer_url))
    await wait_until(lambda: not a.restoring.work.busy, 5, "it failed")

    assert (await a.look()).work.failed == "the disk is full"


async def test_what_a_restore_that_ends_during_the_look_has_left_is_seen_with_its_end(site: Site) -> None:
    a, _ = site.add("ab")
    before = (await a.look()).disk
    assert isinstance(before, Known)
    side = Side(1, "11111111", "t", Origin.SNAPSHOT, "k", bump=True)
    a.data.stamp("begin", replace(before.value.stamp, side=side))
    a.tools.pause = asyncio.Event()
    await a.restoring.begin(Job(side, SNAPSHOT, "a", a.peer_url))
    site.mute.add("b")
    site.meanwhile = a.tools.pause.set

    o = await a.look(1)

    assert not o.work.busy
    assert isinstance(o.disk, Known)
    assert o.disk.value.restored is not None


async def test_the_log_of_an_etcd_that_ends_during_the_look_is_read_after_its_end(site: Site) -> None:
    await site.alive("ab")
    a, b = site.nodes.values()
    await show(b)
    assert isinstance(before := (await a.look()).disk, Known)
    site.meanwhile = lambda: a.child.end(Exit.CRASHED)

    o = await a.look()

    assert isinstance(o.process, Stopped)
    assert isinstance(o.disk, Known)
    assert (before.value.last_index, o.disk.value.last_index) == (0, 1)


@pytest.mark.parametrize("replaced", [False, True])
async def test_an_etcd_whose_database_is_not_the_one_in_its_place_is_adrift(site: Site, *, replaced: bool) -> None:
    """Else it would be restarted on what lies there, or that would be stored as the final snapshot."""
    await site.alive("a")
    (a,) = site.nodes.values()
    file = a.directory / "member" / "snap" / "db"
    assert not View(await a.look()).adrift

    file.unlink()
    if replaced:
        write(file, database(index=1000))

    o = await a.look()
    assert View(o).adrift
    assert isinstance(o.disk, Known)
    assert o.disk.value.data is Data.ABSENT


@pytest.mark.parametrize("happens", ["all is deleted", "the stamp alone is", "another etcd runs by then"])
async def test_a_stamp_is_written_again_only_where_it_went_with_the_data_of_this_etcd(site: Site, happens: str) -> None:
    await site.alive("ab")
    a, _ = site.nodes.values()
    await a.look()
    file = a.directory / "eco" / "stamp.json"
    stamp = file.read_bytes()

    if happens == "another etcd runs by then":
        a.child.end(Exit.CRASHED)
        await a.look()
        a.child.begin(a.child.member, a.child.cluster)
    file.unlink() if happens == "the stamp alone is" else shutil.rmtree(a.directory)
    await a.look()

    assert (file.read_bytes() if file.exists() else None) == (stamp if happens == "all is deleted" else None)


async def test_an_etcd_that_opens_its_database_in_the_middle_of_a_look_is_not_adrift(site: Site) -> None:
    """As it does at its start, and when it has rewritten it or was sent another."""
    await site.alive("ab")
    a, _ = site.nodes.values()
    (a.directory / "member" / "snap" / "db").unlink()

    site.meanwhile = lambda: a.child.begin(a.child.member, a.child.cluster)

    assert not View(await a.look()).adrift


async def test_an_etcd_that_makes_its_files_in_the_middle_of_a_look_is_not_told_that_they_were_deleted(
    site: Site,
) -> None:
    await site.alive("ab")
    a, b = site.nodes.values()
    await show(b)
    files, away = a.directory / "member", a.directory / "away"
    files.rename(away)
    assert View(await a.look()).adrift

    def begins() -> None:
        if away.exists():
            away.rename(files)

    site.meanwhile = begins
    o = await a.look()

    assert isinstance(o.mine, Known)
    assert not View(o).adrift


@pytest.mark.parametrize("moved", [True, False])
async def test_a_node_at_another_address_than_its_member_asks_who_runs_there(site: Site, *, moved: bool) -> None:
    """The page of the time when its etcd ran stands for that of the original."""
    etcd = await site.alive("a")
    (a,), (member,) = site.nodes.values(), etcd.members.values()
    await show(a)
    a.child.end(Exit.CRASHED)
    write(a.directory / "member" / "snap" / "db", database(members=[member]))
    recorded = str(int(member.id, 16))  # the host in the peer URL of such a database
    a.provider.group = listing(Instance("a", "elsewhere" if moved else recorded))

    o = await a.look()

    assert o.namesake == (shown(a) if moved else None)
    assert bool(View(o).doubled) is moved
