"""The quorum is lost for good, and the last writes are in the open files of an etcd whose data was deleted."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from eco.etcd import bolt
from tests.e2e.gateway import TOKEN
from tests.e2e.patience import eventually
from tests.e2e.processes import etcd_binary
from tests.e2e.recovery import QUICK, STRENGTH, destroy, power_off, revive
from tests.e2e.test_access import ACL, CHEAP, SIGNED, Clear, Secure, nameless, token
from tests.e2e.test_lost_disks import NOTICED, PURGE, is_between_purges
from tests.e2e.test_operators_word import lost, recover

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.e2e.harness import Fleet, Node

pytestmark = pytest.mark.long


def delete_under(node: Node) -> None:
    eventually(lambda: is_between_purges(node), PURGE, "its etcd is not about to look")
    node.wipe_member()
    eventually(lambda: "deleted under" in str(node.status()["alarms"]), NOTICED, "it tells of it")


def strand(fleet: Fleet, how_many: int = 1) -> tuple[list[Node], list[Node]]:
    """Delete the data under the leader's etcd and so many less one of the others, and cut the power of the rest; gives
    these and those. The first of the rest went before: nobody is replaced while another is missing."""
    leader, (behind, *followers) = fleet.leader(), fleet.followers()
    stranded, rest = [leader, *followers[: how_many - 1]], followers[how_many - 1 :]
    fleet.ledger.flowing()
    power_off([behind])
    fleet.ledger.flowing()
    for node in stranded:
        delete_under(node)
    fleet.ledger.flowing()
    power_off(rest)
    return stranded, [behind, *rest]


def wipe_the_survivor(fleet: Fleet) -> list[Node]:
    """Cut the power of the followers, which are given, and then delete all that the leader has on its disk."""
    survivor, rest = fleet.leader(), fleet.followers()
    fleet.ledger.flowing()
    power_off(rest)
    survivor.shows("WAITING_FOR_QUORUM", 30)
    eventually(lambda: is_between_purges(survivor), PURGE, "its etcd is not about to look")
    survivor.wipe()
    return rest


def come_back_empty(nodes: list[Node]) -> None:
    destroy(nodes)
    revive(nodes)


def nothing_is_lost(fleet: Fleet) -> None:
    fleet.healthy(2 * STRENGTH)
    fleet.ledger.flowing()
    assert len(fleet.founded()) == 2
    assert fleet.settle() == (), "the leader had applied all that was acknowledged"


def test_two_such_etcds_are_both_heard(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("abcde", extra=QUICK).born(60)
    _, rest = strand(fleet, 2)

    come_back_empty(rest)

    nothing_is_lost(fleet)


def test_a_sound_disk_that_lags_does_not_come_before_it(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("abcde", extra=QUICK).born(60)
    _, (behind, *rest) = strand(fleet)

    behind.revive()
    come_back_empty(rest)

    nothing_is_lost(fleet)


def test_a_survivor_whose_stamp_goes_too_when_the_quorum_is_lost_is_saved(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()

    come_back_empty(wipe_the_survivor(fleet))

    nothing_is_lost(fleet)


def test_it_is_not_ended_while_the_store_is_away_nor_by_a_new_agent(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    (survivor,), rest = strand(fleet)
    etcd = survivor.etcd_pid()
    fleet.lose_store()
    come_back_empty(rest)
    survivor.kill_agent()
    eventually(lambda: survivor.situation in {"BLIND", "WAITING_FOR_QUORUM"}, 30, "it waits", explain=fleet.picture)
    assert survivor.etcd_pid() == etcd

    fleet.find_store()

    nothing_is_lost(fleet)


def test_an_agent_that_is_told_to_stop_saves_it_first(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    (survivor,), rest = strand(fleet)
    survivor.shows("WAITING_FOR_QUORUM", 30)

    survivor.stop(120)
    come_back_empty([survivor, *rest])

    nothing_is_lost(fleet)


def test_the_last_of_all_that_stop_saves_what_it_alone_has_applied(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    both, _ = strand(fleet, 2)

    for node in both:
        node.terminate()
    assert [node.ended(120) for node in both] == [0, 0]
    come_back_empty(list(fleet.nodes.values()))

    nothing_is_lost(fleet)


def test_all_that_are_wiped_and_told_to_stop_in_one_breath_lose_nothing(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    nodes = list(fleet.nodes.values())
    fleet.ledger.flowing()
    eventually(lambda: all(map(is_between_purges, nodes)), PURGE, "no etcd is about to look")

    for node in nodes:
        node.pause_agent()  # it learns of both at one look
    for node in nodes:
        node.wipe()
        node.terminate()
    for node in nodes:
        node.resume_agent()
    assert [node.ended(120) for node in nodes] == [0, 0, 0]
    revive(nodes)

    nothing_is_lost(fleet)


def test_a_persons_word_on_the_others_does_not_give_it_up(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet(extra=QUICK).born()
    (survivor,), rest = strand(fleet)
    survivor.shows("WAITING_FOR_QUORUM", 30)

    ordered = recover(survivor, *lost(rest), "--yes", "--accept-data-loss")
    assert ordered.returncode == 0, ordered.stdout + ordered.stderr
    come_back_empty(rest)

    nothing_is_lost(fleet)


def guarded(new_fleet: Callable[..., Fleet], monkeypatch: pytest.MonkeyPatch, kind: type[Fleet]) -> Fleet:
    """Three nodes under load, with authentication on."""
    fleet = new_fleet(kind=kind, extra={"etcd": {**QUICK["etcd"], **SIGNED, **CHEAP, "init-acl": ACL}})
    if kind.secure:
        nameless(fleet)
    fleet.start()
    monkeypatch.setenv(TOKEN, eventually(lambda: token(fleet["a"]), 60, "authentication is on", explain=fleet.picture))
    fleet.healthy(30)
    fleet.load()
    return fleet


@pytest.mark.parametrize("kind", [Clear, Secure])
def test_authentication_does_not_keep_it_from_being_saved(
    new_fleet: Callable[..., Fleet], monkeypatch: pytest.MonkeyPatch, kind: type[Fleet]
) -> None:
    fleet = guarded(new_fleet, monkeypatch, kind)
    _, rest = strand(fleet)

    come_back_empty(rest)

    nothing_is_lost(fleet)


def test_nor_do_certificates_that_are_deleted_with_it(
    new_fleet: Callable[..., Fleet], monkeypatch: pytest.MonkeyPatch
) -> None:
    fleet = guarded(new_fleet, monkeypatch, Secure)

    come_back_empty(wipe_the_survivor(fleet))

    nothing_is_lost(fleet)


@pytest.mark.skipif(sys.platform != "linux", reason="the files of a process are read through /proc")
def test_one_that_lets_no_agent_in_is_awaited_and_its_database_can_be_copied(
    new_fleet: Callable[..., Fleet], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    fleet = guarded(new_fleet, monkeypatch, Clear)
    (survivor,), rest = strand(fleet)
    survivor.kill_agent()  # and its token with it
    come_back_empty(rest)
    eventually(lambda: "keep a copy" in str(survivor.status().get("alarms")), 60, "it is told", explain=fleet.picture)

    held = Path(f"/proc/{survivor.etcd_pid()}/fd").iterdir()
    (database,) = (one for one in held if "member/snap/db" in os.path.realpath(one))
    kept = shutil.copyfile(database, tmp_path / "kept.db")
    restore = [str(etcd_binary().with_name("etcdutl")), "snapshot", "restore", str(kept), "--skip-hash-check"]
    subprocess.run([*restore, "--data-dir", tmp_path / "kept"], check=True, capture_output=True)

    assert bolt.read(tmp_path / "kept/member/snap/db").revision >= max(p.revision for p in fleet.ledger.refresh().puts)
    assert len(fleet.founded()) == 1
