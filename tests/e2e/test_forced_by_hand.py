"""A person follows etcd's runbook, `--force-new-cluster`, on nodes of ours (decision 53)."""

from __future__ import annotations

import shutil
import subprocess
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING

import pytest

from tests.e2e.harness import CROSSED
from tests.e2e.patience import eventually
from tests.e2e.plain import flags
from tests.e2e.processes import etcd_binary
from tests.e2e.recovery import QUICK, destroy, lead, power_off, revive, snapshots
from tests.e2e.test_operators_word import recover

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from tests.e2e.harness import Fleet, Node

BEGINS, WELL = 40.0, 90.0
PATIENT = QUICK | {"unhealthy-member-ttl": "180s"}


@contextmanager
def by_hand(node: Node, *more: str) -> Iterator[None]:
    """A plain etcd serves on its data directory."""
    argv = [str(etcd_binary()), *flags(node.name, node.address, node.data), *more]
    with subprocess.Popen(argv, stderr=subprocess.DEVNULL) as plain:
        try:
            node.serves(BEGINS)
            yield
        finally:
            plain.terminate()


def write(node: Node, prefix: str, count: int) -> None:
    for number in range(count):
        node.etcd.put(f"{prefix}/{number}", "1")


def force(node: Node, writes: int) -> None:
    """`etcd --force-new-cluster` on its data, where no member calls, for so many writes."""
    with by_hand(node, f"--listen-peer-urls=http://{node.address}:12380", "--force-new-cluster"):
        write(node, "k", writes)


def force_and_add(node: Node, *emptied: Node) -> None:
    """The runbook as far as these members are added again; 50 writes."""
    with ExitStack() as running:
        running.enter_context(by_hand(node, "--force-new-cluster", "--strict-reconfig-check=false"))
        for count, added in enumerate(emptied, 1):
            node.etcd.add_member(added.url(2380), learner=False)
            members = ",".join(f"{each.name}={each.url(2380)}" for each in (node, *emptied[:count]))
            running.enter_context(by_hand(added, f"--initial-cluster={members}", "--initial-cluster-state=existing"))
        write(node, "k", 50)


def backed_up(fleet: Fleet) -> Fleet:
    fleet.start()
    fleet.healthy(WELL)
    eventually(lambda: snapshots(fleet), BEGINS, "the first snapshot")
    return fleet


def test_data_that_was_forced_beside_a_majority_that_serves_does_not_end_it(new_fleet: Callable[..., Fleet]) -> None:
    """Its etcd would tell the others that they were removed, and they would believe it."""
    fleet = new_fleet(extra=PATIENT)
    a, b, _ = fleet.nodes.values()
    fleet.start()
    fleet.healthy(BEGINS)
    lead(fleet, b)
    power_off([a])
    for number in range(50):
        b.etcd.put(f"theirs/{number}", "1")
    force(a, 0)

    revive([a])

    eventually(lambda: list((a.data / "eco" / "old").glob("*")), BEGINS, "it is set aside", explain=fleet.picture)
    fleet.healthy(WELL)
    assert len(a.etcd.everything("theirs/")) == 50


def saves(node: Node) -> bool:
    """Ask for a snapshot. Whose last look fell into a change of leaders refuses until its next one."""
    try:
        node.ask("snapshot")
    except AssertionError as refusal:
        if "takes a snapshot once it serves" not in str(refusal):
            raise
        return False
    return True


@pytest.mark.long
def test_a_cluster_that_was_forced_on_a_member_of_an_old_term_is_not_outranked_by_what_it_left_behind(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet(extra=PATIENT)
    a, b, c = fleet.nodes.values()
    fleet.start()
    fleet.healthy(BEGINS)
    eventually(lambda: snapshots(fleet), BEGINS, "the first snapshot")
    power_off([a])
    for node in (b, c) * 5:
        lead(fleet, node)
    eventually(lambda: saves(c), BEGINS, "a snapshot of the last term", explain=fleet.picture)
    power_off([b, c])
    destroy([b, c])
    force(a, 100)

    revive([a, b, c])
    fleet.healthy(WELL)
    eventually(lambda: len(fleet.founded()) == 2, BEGINS, "it is registered anew", explain=fleet.picture)
    destroy([b, c])
    revive([b, c])

    fleet.healthy(WELL)
    assert len(a.etcd.everything("k/")) == 100


@pytest.mark.long
def test_a_person_chooses_between_forced_data_and_a_voters_log(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=PATIENT)
    a, b, c = fleet.nodes.values()
    fleet.start()
    fleet.healthy(BEGINS)
    power_off([a, b, c])
    destroy([c])
    force(a, 100)

    revive([a, b, c])
    assert "b may hold writes that it lacks" in a.shows("ALIEN", BEGINS)
    assert a.etcd_pid() is None
    destroy([b])
    revive([b])

    fleet.healthy(WELL)
    assert len(a.etcd.everything("k/")) == 100


def test_an_intact_majority_goes_on_as_it_was_once_the_forced_data_is_taken_away(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet(extra=QUICK)
    a, b, c = fleet.nodes.values()
    fleet.start()
    fleet.healthy(BEGINS)
    fleet.leader().etcd.put("theirs", "1")
    power_off([a, b, c])
    force(a, 0)

    revive([a])
    eventually(lambda: "--force-new-cluster" in a.because, BEGINS, "a tells of it", explain=fleet.picture)
    revive([b, c])
    told = "a holds data that was forced"
    eventually(lambda: told in b.because and told in c.because, BEGINS, "they tell of it", explain=fleet.picture)
    destroy([a])
    revive([a])

    fleet.healthy(WELL)
    assert list(a.etcd.everything("theirs")) == ["theirs"]
    assert len(fleet.charters()) == 1


@pytest.mark.long
def test_forced_data_that_is_stopped_in_order_leaves_no_snapshot(new_fleet: Callable[..., Fleet]) -> None:
    """That would outrank the log that the person is about to choose."""
    fleet = backed_up(new_fleet(extra=PATIENT))
    a, b, c = fleet.nodes.values()
    lead(fleet, b)
    power_off([a])
    write(b, "theirs", 30)
    power_off([b])
    destroy([c])
    force(a, 100)
    revive([a, b, c])
    a.shows("ALIEN", BEGINS)

    a.stop()
    a.wipe()
    revive([a])

    fleet.healthy(WELL)
    assert len(b.etcd.everything("theirs/")) == 30
    fleet.convicted = True  # the person has given up what was written to the forced data


@pytest.mark.long
@pytest.mark.parametrize("replaced", ["b", "bc"])
def test_a_forced_copy_from_before_members_were_replaced_takes_nothing_over(
    new_fleet: Callable[..., Fleet], replaced: str
) -> None:
    fleet = backed_up(new_fleet(extra=PATIENT))
    a, _, c = fleet.nodes.values()
    power_off(fleet.nodes.values())  # a leader that the forced etcd calls might end it
    shutil.copytree(a.data / "member", a.home / "own")
    force(a, 100)
    (a.data / "member").rename(a.home / "copy")
    (a.home / "own").rename(a.data / "member")
    revive(fleet.nodes.values())
    for name in replaced:
        fleet.healthy(WELL)
        destroy([fleet[name]])
        revive([fleet[name]])
    fleet.healthy(WELL)
    lead(fleet, c)
    power_off([a])
    write(c, "theirs", 30)
    a.wipe_member()
    (a.home / "copy").rename(a.data / "member")

    revive([a])

    eventually(lambda: list((a.data / "eco" / "old").glob("*")), BEGINS, "it is set aside", explain=fleet.picture)
    fleet.healthy(WELL)
    assert len(a.etcd.everything("theirs/")) == 30
    fleet.convicted = True  # what was written to the forced data is set aside


@pytest.mark.long
def test_a_member_that_was_added_to_forced_data_does_not_end_the_majority(new_fleet: Callable[..., Fleet]) -> None:
    fleet = backed_up(new_fleet("abcde", extra=QUICK))
    a, b, c, d, e = fleet.nodes.values()
    lead(fleet, c)
    power_off([a])
    destroy([b])
    write(c, "theirs", 30)
    power_off([c, d, e])
    force_and_add(a, b)
    revive([c, d, e])
    c.serves(BEGINS)
    fleet.expect_panics(CROSSED)  # one joins while the other's member is removed

    revive([a, b])

    fleet.healthy(2 * WELL)
    assert len(b.etcd.everything("theirs/")) == 30
    fleet.convicted = True  # what was written to the forced data is set aside


@pytest.mark.long
def test_the_runbook_that_was_followed_to_its_end_stands(new_fleet: Callable[..., Fleet]) -> None:
    fleet = backed_up(new_fleet(extra=PATIENT))
    a, b, c = fleet.nodes.values()
    power_off([a])
    destroy([b, c])
    force_and_add(a, b, c)

    revive([a, b, c])

    fleet.healthy(WELL)
    assert len(c.etcd.everything("k/")) == 50


@pytest.mark.long
def test_a_person_chooses_between_forced_data_and_a_snapshot_that_goes_further(new_fleet: Callable[..., Fleet]) -> None:
    fleet = backed_up(new_fleet(extra=PATIENT))
    a, b, c = fleet.nodes.values()
    lead(fleet, b)
    power_off([a])
    lead(fleet, c)
    write(c, "theirs", 60)
    c.ask("snapshot")
    destroy([b, c])
    force(a, 20)
    revive([a, b])
    a.shows("FROZEN", BEGINS)
    revive([c])
    eventually(lambda: "may each hold" in b.because, BEGINS, "the choice is named", explain=fleet.picture)

    given = recover(b, "--yes")

    assert given.returncode == 0, given.stdout + given.stderr
    assert "the log of a" in given.stdout
    fleet.healthy(WELL)
    assert len(b.etcd.everything("k/")) == 20
    assert "before this data was forced" in fleet.founded()[-1]["loss"]["says"]
    fleet.convicted = True  # the person has given up what only the snapshot holds
