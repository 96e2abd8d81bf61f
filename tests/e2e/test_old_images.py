"""Machines run from images of when their cluster was another, or beside the machine that they are a copy of."""

from __future__ import annotations

import json
import shutil
from typing import TYPE_CHECKING

import pytest
import yaml

from tests.e2e.harness import Node, environment
from tests.e2e.patience import eventually, throughout
from tests.e2e.recovery import QUICK, destroy, lead, manifests, power_off, revive, snapshots, unclaimed
from tests.e2e.test_etcd_upgrades import NEW, OLD, binary
from tests.e2e.test_operators_word import recover
from tests.e2e.test_reverted_machines import BEGINS, WELL, revert, take

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from tests.e2e.harness import Fleet

MINUTE = 75.0
"""Seconds until a leader's agent has beaten for the second time."""


def write(fleet: Fleet) -> None:
    for number in range(200):
        fleet.leader().etcd.put(f"k/{number}", "1")


def has_beaten_twice(fleet: Fleet) -> bool:
    (alive,) = fleet.store.rglob("alive.json")
    return int(json.loads(alive.read_text())["counter"]) > 1


@pytest.mark.long
@pytest.mark.parametrize("third", ["boots later", "is lost, too"])
def test_founders_from_before_the_birth_do_not_begin_again(new_fleet: Callable[..., Fleet], third: str) -> None:
    fleet = new_fleet(extra=QUICK)
    fleet.start("a", "b")
    eventually(lambda: "awaiting c" in fleet["a"].because, BEGINS, "a waits for c", explain=fleet.picture)
    power_off([fleet["a"], fleet["b"]])
    take(fleet["a"])
    take(fleet["b"])
    fleet.start()
    fleet.healthy(BEGINS)
    write(fleet)
    eventually(lambda: has_beaten_twice(fleet), MINUTE, "the cluster has lived")
    fleet.leader().ask("snapshot")
    power_off(fleet.nodes.values())
    revert(fleet["a"])
    revert(fleet["b"])

    fleet.start("a", "b")
    throughout(lambda: not fleet["a"].is_serving(), 5, "they do not begin")
    if third == "is lost, too":
        fleet["c"].wipe()
    fleet.start("c")

    fleet.healthy(WELL)
    assert len(fleet["a"].etcd.everything("k/")) == 200


def outgrown(fleet: Fleet, others: str) -> None:
    """The cluster of a grows by these, and is written to. All are off then, and a is set back to an image of before."""
    fleet.start()
    fleet.healthy(BEGINS)
    power_off([fleet["a"]])
    take(fleet["a"])
    fleet.start()
    fleet.healthy(BEGINS)
    for name in others:
        fleet.add(name)
    fleet.group.desired = 1 + len(others)
    fleet.group.publish()
    fleet.start()
    fleet.healthy(WELL)
    write(fleet)
    power_off(fleet.nodes.values())
    revert(fleet["a"])


@pytest.mark.parametrize("others", [pytest.param("b", marks=pytest.mark.long), "bc"])
def test_a_machine_from_when_it_was_alone_does_not_lead_by_itself(new_fleet: Callable[..., Fleet], others: str) -> None:
    """Its etcd knows of no other voter."""
    fleet = new_fleet("a", extra=QUICK)
    outgrown(fleet, others)

    fleet.start("a")
    eventually(lambda: "it was set back" in fleet["a"].because, BEGINS, "it is told", explain=fleet.picture)
    assert fleet["a"].etcd_pid() is None
    fleet.start(*others)

    fleet.healthy(WELL)
    assert len(fleet["a"].etcd.everything("k/")) == 200
    assert len(fleet.founded()) == (2 if others == "b" else 1)


@pytest.mark.long
def test_a_machine_from_when_it_was_alone_does_not_lead_while_the_store_is_away(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet("a", extra=QUICK)
    outgrown(fleet, "bc")
    fleet.lose_store()

    fleet.start("a")
    fleet["a"].explains("they may know more than my data does", BEGINS)
    fleet.start("b", "c")
    fleet["a"].explains("it was set back", WELL)
    assert fleet["a"].etcd_pid() is None
    fleet.find_store()

    fleet.healthy(WELL)
    assert len(fleet["a"].etcd.everything("k/")) == 200
    assert len(fleet.founded()) == 1


@pytest.mark.parametrize("listed", ["the originals", "copies"])
def test_a_copy_of_a_machine_does_not_run_beside_it(new_fleet: Callable[..., Fleet], listed: str) -> None:
    """Its data leads to the originals, if its list does not. etcd would count the answers of both for one member's."""
    fleet = new_fleet(extra=QUICK)
    fleet.start()
    fleet.healthy(BEGINS)
    original = fleet.followers()[0]
    power_off([original])
    copy = Node(
        original.name,
        fleet.fresh_address(),
        fleet.directory / "copy",
        fleet.timeline,
        fleet.bystander,
        original.extra,
        environment(),
    )
    copy.home.mkdir()
    shutil.copytree(original.data, copy.data, symlinks=True)
    settings = yaml.safe_load(original.config.read_text())
    settings["eco"]["etcd"]["data-dir"] = str(copy.data)
    settings["eco"]["listen-address"] = copy.address
    if listed == "copies":
        copies = {name: fleet.fresh_address() for name in fleet.nodes} | {copy.name: copy.address}
        fleet.group.tell("copy", copies, len(copies))
        settings["eco"]["asg"]["file"] = str(fleet.group.file("copy"))
    copy.config.write_text(yaml.safe_dump(settings))
    fleet.start(original.name)
    fleet.healthy(WELL)

    copy.start()
    try:
        eventually(lambda: "this data is a copy" in copy.because, BEGINS, "it is told", explain=fleet.picture)
        assert copy.etcd_pid() is None
        write(fleet)
    finally:
        copy.kill_both(stay_down=True)
    fleet.healthy(BEGINS)


@pytest.mark.long
def test_an_etcd_that_is_too_old_to_join_is_told(new_fleet: Callable[..., Fleet]) -> None:
    """An upgrade is half done when a majority is lost, and the survivor is the new one."""
    fleet = new_fleet(extra={**QUICK, "etcd": {"binary": binary(OLD)}})
    fleet.start()
    fleet.healthy(BEGINS)
    write(fleet)
    survivor, lost = fleet["a"], [fleet["b"], fleet["c"]]
    power_off([survivor])
    survivor.extra = {"etcd": {"binary": binary(NEW)}}
    fleet.configure(survivor)
    fleet.start("a")
    fleet.healthy(BEGINS)
    destroy(lost)
    revive(lost)

    told = f"etcd {OLD} is configured here, and the cluster runs 3.6"
    eventually(lambda: all(told in node.because for node in lost), WELL, "they are told", explain=fleet.picture)
    power_off(lost)
    for node in lost:
        node.extra = {"etcd": {"binary": binary(NEW)}}
        fleet.configure(node)
    fleet.start("b", "c")
    fleet.healthy(WELL)
    assert len(survivor.etcd.everything("k/")) == 200


@pytest.mark.long
@pytest.mark.parametrize("but", [(), ("charters",)], ids=["all of it", "without its charter"])
def test_a_drill_that_is_copied_back_is_not_restored_over_the_real_logs(
    new_fleet: Callable[..., Fleet], tmp_path: Path, but: tuple[str, ...]
) -> None:
    """The drill runs on the same machines, while the real disks and the real store are put away."""
    fleet = new_fleet(extra=QUICK)
    everybody = fleet.nodes.values()
    fleet.start()
    fleet.healthy(BEGINS)
    fleet.leader().ask("snapshot")
    copy = shutil.copytree(fleet.store, tmp_path / "copy")
    write(fleet)
    power_off(everybody)
    for node in everybody:
        take(node)
        node.wipe()
    real = fleet.store.rename(tmp_path / "real")
    copy.rename(fleet.store)
    fleet.start()
    fleet.healthy(WELL)
    fleet.leader().ask("snapshot")
    power_off(everybody)

    shutil.copytree(fleet.store, real, ignore=shutil.ignore_patterns(*but), dirs_exist_ok=True)
    shutil.rmtree(fleet.store)
    real.rename(fleet.store)
    for node in everybody:
        revert(node)
    fleet.start()
    if but:
        fleet["a"].explains("traces of generation 2", WELL)
        recover(fleet["a"], "--yes", "--no-follow").check_returncode()
    fleet["a"].explains("move snapshots/00000002/ out of the store", WELL)
    unclaimed(fleet, 5)
    shutil.rmtree(snapshots(fleet)[-1].parent)

    fleet.healthy(WELL)
    assert len(fleet["a"].etcd.everything("k/")) == 200


def begin_a_drill(fleet: Fleet, tmp_path: Path, elections: int) -> Path:
    """A cluster is born, and serves on after images were taken of it; where the store of then is kept."""
    fleet.start()
    fleet.healthy(BEGINS)
    power_off(fleet.nodes.values())
    for node in fleet.nodes.values():
        take(node)
    real = shutil.copytree(fleet.store, tmp_path / "real")
    fleet.start()
    fleet.healthy(BEGINS)
    for _ in range(elections):
        lead(fleet, fleet.followers()[0])
    return real


def end_the_drill(fleet: Fleet, real: Path) -> None:
    """The machines are off, and their store is gone: the real cluster goes on from the images, and is written to."""
    real.rename(fleet.store)
    for node in fleet.nodes.values():
        revert(node)
    fleet.start()
    fleet.healthy(BEGINS)
    write(fleet)


@pytest.mark.long
def test_a_later_term_of_a_drill_does_not_outrank_the_real_log(new_fleet: Callable[..., Fleet], tmp_path: Path) -> None:
    """The drill runs on copies of the disks, and founds nothing: its snapshot is of the real generation and cluster."""
    fleet = new_fleet(extra=QUICK)
    everybody = fleet.nodes.values()
    real = begin_a_drill(fleet, tmp_path, elections=10)
    fleet.leader().ask("snapshot")
    power_off(everybody)
    theirs, told = max(manifests(fleet).items(), key=lambda each: each[1]["term"])
    drill = fleet.store.rename(tmp_path / "drill")
    end_the_drill(fleet, real)
    standing = fleet.leader().etcd.standing()
    assert standing.term < told["term"]
    assert standing.raft_index > told["consistent_index"]

    lost = fleet.followers()
    power_off(everybody)
    destroy(lost)
    theirs.parent.mkdir(parents=True, exist_ok=True)
    files = (drill / theirs.parent.relative_to(fleet.store)).glob(f"{theirs.stem}.*")
    copied = [file.rename(theirs.with_name(file.name)) for file in files]
    fleet.start()
    fleet["a"].explains(f"committed in term {standing.term} .*{theirs.stem}.db.zst and its manifest out of", WELL)
    unclaimed(fleet, 5)
    for file in copied:
        file.unlink()

    fleet.healthy(WELL)
    assert len(fleet["a"].etcd.everything("k/")) == 200


@pytest.mark.parametrize(
    ("elections", "writes"),
    [pytest.param(0, 400, id="longer"), pytest.param(10, 0, id="of a later term", marks=pytest.mark.long)],
)
def test_the_disk_of_a_drill_does_not_outrank_the_real_log(
    new_fleet: Callable[..., Fleet], tmp_path: Path, elections: int, writes: int
) -> None:
    fleet = new_fleet(extra=QUICK)
    voters = [*fleet.nodes.values()]
    real = begin_a_drill(fleet, tmp_path, elections)
    for _ in range(writes):
        fleet.leader().etcd.put("k/0", "a drill")
    power_off(voters)
    drilled = shutil.copytree(fleet["c"].data, tmp_path / "drilled", symlinks=True)
    shutil.rmtree(fleet.store)
    end_the_drill(fleet, real)
    survivor, lost = fleet.leader(), fleet.followers()
    power_off(voters)
    destroy(lost)
    drilled.rename(fleet.add("d").data)
    fleet.group.publish()

    fleet.start()
    survivor.explains(f"the log of d .* may lack what was written on {survivor.name} beside it", WELL)
    unclaimed(fleet, 5)
    destroy([fleet["d"]])
    revive([fleet["d"]])

    survivor.serves(WELL)
    assert len(survivor.etcd.everything("k/")) == 200
