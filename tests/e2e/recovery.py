"""What the stories of backups and recovery have in common: how nodes are destroyed, and what is said of the loss."""

from __future__ import annotations

import json
import time
from contextlib import suppress
from functools import partial
from pathlib import Path
from signal import SIGKILL, Signals
from typing import TYPE_CHECKING, Any

from eco.etcd import wal
from tests.e2e import fragile
from tests.e2e.gateway import NoAnswerError
from tests.e2e.ledger import LostWritesError, SplitBrainError, VerdictError
from tests.e2e.patience import eventually, throughout

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from tests.e2e.harness import Fleet, Node
    from tests.e2e.ledger import Put, Recording

QUICK = {"etcd": {"heartbeat-interval": "50ms", "election-timeout": "500ms"}}
"""A quorum is called lost after ten election time-outs: for stories that are not about how long that takes."""
SERVICE = 45.0
"""Seconds within which writes are acknowledged again: the ten of the fence, and 30 as the faults' table has it."""
WORD = 190.0
"""The same where a person alone says that voters are lost: the registry is watched for 150 s first."""
STRENGTH = 60.0
"""Seconds within which all members are there again."""
MILESTONES = {
    "the pledge": r"stamp\.json: generation 1 pledge$",
    "the side directory's stamp": r"stamp\.json: generation 1 pledge side$",
    "the log's last entries applied": r"start etcd on a leash,",
    "the extract put in its place": r"copy/member/snap/db to eco/next",
    "a new cluster made of it": r"start etcdutl on a leash,",
    "what is made ready put in its place": r"restored/member to eco/next",
    "the side directory's seal": r"os\.rename .*restored\.json$",
    "the charter": r"charters/#\.json",
    "the stamp of the swap": r"stamp\.json: generation 1 pledge side swapping",
    "the old data set aside": r"os\.rename member to eco/old",
    "the new data put in": r"os\.rename eco/next/#/member to member",
    "the stamp of the new data": r"stamp\.json: generation 2$",
    "the start of etcd": r"start etcd, stamped generation 2",
}
"""What has to happen for a survivor's data to become a new generation, and how its effect is named."""


def power_off(nodes: Iterable[Node]) -> float:
    """All of these at once, agents first so that none starts its etcd again; when that was."""
    nodes = list(nodes)
    for node in nodes:
        node.kill_agent(stay_down=True)
    for node in nodes:
        node.kill_etcd()
    return time.monotonic()


def destroy(nodes: Iterable[Node]) -> float:
    """Power and disks of all of these at once; when that was. The machines come back, empty, when they are revived."""
    nodes = list(nodes)
    since = power_off(nodes)
    for node in nodes:
        node.wipe()
    return since


def revive(nodes: Iterable[Node]) -> None:
    for node in nodes:
        node.revive()


def others(fleet: Fleet, node: Node) -> list[Node]:
    """Every other node of the fleet."""
    return [one for one in fleet.nodes.values() if one is not node]


def make_fragile(
    fleet: Fleet, node: Node, *, only: str = "^$", end: Signals = SIGKILL, without: Sequence[str] = ()
) -> None:
    """From its next start on, the node's agent dies, or stands still, before each effect that matches, once armed.

    `without` are the safeguards that it is run without.
    """
    plan = {"home": str(node.home), "store": str(fleet.store), "signal": end.name, "only": only}
    node.launcher = (str(Path(fragile.__file__)),)
    node.env = {**node.env, "FRAGILE": json.dumps(plan | {"without": list(without)})}


def arm(node: Node) -> None:
    """Have its agent die from now on."""
    (node.home / "armed").touch()
    node.timeline.note(f"{node.name}: armed")


def met(node: Node) -> Sequence[str]:
    """The effects before which its agent has met its end."""
    return fragile.read(node.home / "met")


def damage(node: Node) -> None:
    """Invert some bytes in the middle of what the log on a node's disk holds, if there is one."""
    for log in sorted((node.data / "member" / "wal").glob("*.wal"))[-1:]:
        content = bytearray(log.read_bytes())
        middle = len(bytes(content).rstrip(b"\0")) // 2
        content[middle : middle + 8] = bytes(255 - byte for byte in content[middle : middle + 8])
        log.write_bytes(content)
        node.timeline.note(f"{node.name}: the log is damaged")


def spoil_the_database(node: Node) -> None:
    """Overwrite both of its meta pages: etcd panics over it, and its log is sound."""
    with (node.data / "member" / "snap" / "db").open("r+b") as raw:
        raw.write(b"\xff" * 8192)


def spoil_snapshot(file: Path, harm: str = "flipped") -> None:
    """Damage a snapshot in the store."""
    content = bytearray(file.read_bytes())
    middle = len(content) // 2
    content[middle] ^= 1
    file.write_bytes(content if harm == "flipped" else content[:middle])


def newest(fleet: Fleet) -> tuple[int, str]:
    """Number and cluster id of the newest generation."""
    charter = fleet.founded()[-1]
    return charter["number"], charter["cluster_id"]


def snapshots(fleet: Fleet, *, unfinished: bool = False) -> list[Path]:
    """Every snapshot in the store, by generation and revision; if asked, also those whose manifest is not there."""
    files = sorted(fleet.store.rglob("snapshots/*/*.db.zst"))
    return [file for file in files if unfinished or file.with_suffix("").with_suffix(".json").exists()]


def manifests(fleet: Fleet) -> dict[Path, dict[str, Any]]:
    """What the manifest of every snapshot in the store says, by its file."""
    files = (file.with_suffix("").with_suffix(".json") for file in snapshots(fleet))
    return {file: json.loads(file.read_text()) for file in files}


def lead(fleet: Fleet, node: Node) -> None:
    """Have this node lead."""
    leader = fleet.leader()
    if leader is not node:
        leader.etcd.move_leader(fleet.ids()[node.name])
    eventually(lambda: fleet.leader() is node, 10, f"{node.name} leads", explain=fleet.picture)


def append_alone(fleet: Fleet, node: Node) -> None:
    """Have this node's log reach further than anything that its etcd ever applies: it leads, and nobody follows."""
    lead(fleet, node)
    fleet.ledger.flowing()
    for other in others(fleet, node):
        other.pause_etcd()
    log = partial(wal.read, node.data / "member/wal", whole=False)
    eventually(lambda: log().last_index > node.etcd.standing().raft_index, 10, "the leader appends what nobody commits")


def unclaimed(fleet: Fleet, during: float) -> None:
    """No number is claimed or burnt for all this time, and no charter vanishes. Raises `VerdictError`."""
    charters = fleet.charters()
    try:
        throughout(lambda: fleet.charters() == charters or not fleet.store.is_dir(), during, "no number is claimed")
    except AssertionError as claimed:
        raise VerdictError(f"{claimed}: {fleet.charters()[len(charters) :]}") from claimed


def replaced(fleet: Fleet, node: Node, ids: dict[str, str], within: float = 60) -> None:
    """The node is a voter under a new id, and the others under their own."""
    eventually(
        lambda: fleet.ids().get(node.name, ids[node.name]) != ids[node.name],
        within,
        f"{node.name} has a new member id",
        explain=fleet.picture,
    )
    fleet.healthy(within)
    others = {name: member for name, member in ids.items() if name != node.name}
    assert others.items() <= fleet.ids().items()
    assert ids[node.name] not in fleet.ids().values()


def recovered(fleet: Fleet, since: float, number: int, within: float = SERVICE) -> dict[str, Any]:
    """Wait for generation `number` to serve and to be at full strength; its charter.

    Only the load's own writes count as service.
    """
    try:
        back = fleet.ledger.resumed(since, within) - since
    except AssertionError as late:
        raise AssertionError(f"{late}; {fleet.picture()}") from late
    fleet.timeline.note(f"service is back after {back:.1f} s")
    fleet.healthy(STRENGTH)
    strong = time.monotonic() - since
    print(f"service back after {back:.1f} s, full strength after {strong:.1f} s")  # noqa: T201 - pytest -rP shows it
    charter = fleet.founded()[-1]
    if len(fleet.founded()) > number:
        raise VerdictError(f"{len(fleet.founded())} generations were founded, where {number} would have done")
    assert charter["number"] == number, f"generation {charter['number']} was founded, and not {number}"
    return charter


def check_told(fleet: Fleet, charter: dict[str, Any]) -> None:
    """Who watches from a revision that may be lost hears that it is compacted, from every member."""
    if charter["loss"] is None:
        return
    for node in fleet.serving():
        answer = eventually(
            lambda node=node: watched(node, charter["loss"]["revision"] + 1),  # type: ignore[misc]
            10,
            f"{node.name} answers a watch",
            explain=fleet.picture,
        )
        if int(answer.get("compact_revision", 0)) <= charter["loss"]["revision"]:
            raise VerdictError(f"{node.name} tells a watcher nothing of the loss: {str(answer)[:300]}")


def watched(node: Node, since: int) -> dict[str, Any] | None:
    with suppress(NoAnswerError):
        return node.etcd.watch("ledger/", since)
    return None


def check_loss(fleet: Fleet, charter: dict[str, Any], cluster_id: str) -> tuple[Put, ...]:
    """What of this earlier cluster's writes is lost is exactly what the charter says; watchers were told.

    There was traffic before the fault (`Fleet.born`, `Scene.enter`), and there is now.
    """
    fleet.ledger.flowing()
    lost = tuple(put for put in fleet.judge() if put.cluster_id == cluster_id)
    last = charter["loss"]["revision"] if charter["loss"] else None
    told = [put for put in fleet.ledger.book.puts if put.cluster_id == cluster_id]
    told = [put for put in told if last is not None and put.revision > last]
    if set(told) != set(lost):
        raise VerdictError(f"by {charter['loss']} the charter says that {len(told)} writes are lost: {len(lost)} are")
    check_told(fleet, charter)
    return lost


def check_no_loss(fleet: Fleet, charter: dict[str, Any], cluster_id: str) -> None:
    """The same, where something has survived that holds every write, as a leader's log does: no loss, told or not."""
    if lost := check_loss(fleet, charter, cluster_id):
        raise LostWritesError(lost, ())


def convicts(book: Recording, fleet: Fleet) -> bool:
    """Whether it calls this a split brain, by the writes that it has seen so far."""
    try:
        book.refresh().check_lineage(fleet.lineages())
    except SplitBrainError:
        return True
    return False


def both_convict(fleet: Fleet) -> None:
    """The recorder and the ledger do, once each has seen writes to both sides."""
    for book in (fleet.recorder, fleet.ledger):
        eventually(partial(convicts, book, fleet), 20, "writes to both sides are seen", explain=fleet.picture)
    fleet.convicted = True
