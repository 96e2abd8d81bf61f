"""Changes of how a cluster speaks, under load: another authority for its certificates; TLS turned on, and off again."""

from __future__ import annotations

import shutil
import subprocess
import sys
import threading
import time
from contextlib import suppress
from typing import TYPE_CHECKING, Self

import pytest

from tests.e2e.gateway import JUDGE, Etcd, NoAnswerError, shown
from tests.e2e.harness import Fleet, merged
from tests.e2e.patience import eventually
from tests.e2e.recovery import destroy, power_off, revive

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from pathlib import Path
    from typing import Any

    from tests.e2e.harness import Node

pytestmark = pytest.mark.long

PATIENCE = 40
"""Seconds for which a client tries to bring one write home."""
ALL = 600
"""Seconds in which a slow machine may go through all of it; on an idle one it takes less than sixty."""


class SecureFleet(Fleet):
    """It speaks TLS whatever the others do."""

    secure = True


class PlainFleet(Fleet):
    """It speaks clear text whatever the others do."""

    secure = False


@pytest.fixture
def fleet(new_fleet: Callable[..., Fleet]) -> Fleet:
    return new_fleet(kind=SecureFleet).born(within=90)


class Persistent:
    """A program that tries each write at one member after the other until it is acknowledged."""

    def __init__(self, fleet: Fleet, papers: Path | None) -> None:
        self.papers = papers
        self.acknowledged = 0
        self.failed: list[str] = []
        self._addresses = fleet.addresses
        self._over = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._over.set()
        self._thread.join()

    def _run(self) -> None:
        while not self._over.wait(0.01):
            if said := self._write(f"persistent/{self.acknowledged}"):
                self.failed.append(said)
            else:
                self.acknowledged += 1

    def _write(self, key: str) -> str:
        """Why it did not come home; "" when it did."""
        end, turn, said = time.monotonic() + PATIENCE, self.acknowledged, ""
        while time.monotonic() < end:
            address = self._addresses[turn % len(self._addresses)]
            try:
                Etcd(address, papers=self.papers).put(key, "v")
            except NoAnswerError as fault:
                turn, said = turn + 1, str(fault)
            else:
                return ""
        return said


def rotate(node: Node, days: int) -> str:
    """By the command that people use; what it says."""
    words = ("tls", "rotate", "--days", str(days), "--config", str(node.config))
    return subprocess.run(
        [sys.executable, "-m", "eco.cli", *words], check=True, capture_output=True, text=True, env=dict(node.env)
    ).stdout


def refused(node: Node, papers: Path) -> bool:
    try:
        Etcd(node.address, papers=papers).get("any")
    except NoAnswerError as fault:
        return "SSL" in str(fault)
    return False


def signers(fleet: Fleet) -> list[tuple[int, int]]:
    """Of each node: who signed its certificate, and how many authorities count there."""
    pages = [node.status() for node in fleet.nodes.values()]
    return [(page["authority"], sum("authority" in one["use"] for one in page["certificates"])) for page in pages]


def renewed_papers(fleet: Fleet) -> Path:
    """People replace their certificates; the old ones are kept aside. The ledger has its own, and ends."""
    fleet.ledger.stop()
    kept = fleet.directory / "old-papers"
    shutil.copytree(fleet.directory / "papers", kept, dirs_exist_ok=True)
    fleet.issue(JUDGE, "operator", fleet.directory / "papers")
    shown.cache_clear()
    return kept


def test_no_write_fails_while_the_authority_is_replaced_and_the_old_certificates_are_refused_then(fleet: Fleet) -> None:
    a, *_ = fleet.nodes.values()
    with Persistent(fleet, fleet.directory / "papers") as client:
        begun = time.monotonic()
        assert "Authority 2 signs" in rotate(a, 30)
        assert "nothing was changed" in rotate(a, 60)
        eventually(lambda: signers(fleet) == [(2, 2)] * 3, 60, "all certificates are the new authority's")
        old = renewed_papers(fleet)
        client.papers = fleet.directory / "papers"
        assert "ends sooner now" in rotate(a, 0)

        eventually(
            lambda: all(refused(node, old) for node in fleet.nodes.values()),
            ALL,
            "every etcd refuses the old certificates",
            explain=fleet.picture,
        )
        took = time.monotonic() - begun
        written = client.acknowledged
        eventually(lambda: client.acknowledged > written, 20, "the client goes on")

    fleet.timeline.note(f"the rotation took {took:.1f} s, with {client.acknowledged} writes")
    assert client.failed == []
    assert signers(fleet) == [(2, 1)] * 3
    fleet.healthy(within=30)


def test_a_node_that_is_down_all_the_while_gets_in_without_the_store_and_then_the_old_authority_goes(
    fleet: Fleet,
) -> None:
    a, b, c = fleet.nodes.values()
    c.kill_both(stay_down=True)
    rotate(a, 30)
    eventually(lambda: [each.status()["authority"] for each in (a, b)] == [2, 2], 60, "the others have followed")
    renewed_papers(fleet)
    rotate(a, 0)

    fleet.lose_store()
    c.revive()
    papers = fleet.directory / "papers"
    eventually(lambda: not fails(c, papers), 60, "c serves, with its old certificate", explain=fleet.picture)
    assert c.status()["authority"] == 1

    fleet.find_store()
    eventually(lambda: signers(fleet) == [(2, 1)] * 3, ALL, "the old authority is gone", explain=fleet.picture)
    fleet.healthy(within=ALL)


def test_a_node_that_is_gone_for_good_is_awaited_until_it_is_off_the_list(fleet: Fleet) -> None:
    a, b, c = fleet.nodes.values()
    c.kill_both(stay_down=True)
    c.wipe()
    rotate(a, 0)
    old = renewed_papers(fleet)
    eventually(lambda: [each.status()["authority"] for each in (a, b)] == [2, 2], 60, "the others have followed")
    words = [sys.executable, "-m", "eco.cli", "tls", "status", "--config", str(a.config)]
    said = subprocess.run(words, check=False, capture_output=True, text=True, env=dict(a.env)).stdout
    assert "If c will not come back, take it off the list" in " ".join(said.split())

    del fleet.group.entries["c"]
    fleet.group.desired = 2
    fleet.group.publish()

    eventually(lambda: refused(a, old) and refused(b, old), ALL, "the old authority is gone", explain=fleet.picture)
    fleet.healthy(within=30)


# ------------------------------------------------------------------ TLS turned on and off


def configured(fleet: Fleet, *, clients: Mapping[str, Any], peers: bool) -> None:
    """The files say so, and one agent after the other is started again."""
    etcd = {"client-transport-security": clients, "peer-transport-security": {"auto-tls": peers}}
    for node in fleet.nodes.values():
        node.extra = merged(node.extra, {"etcd": etcd})
        fleet.configure(node)
        node.kill_agent()


def lets_in(fleet: Fleet, papers: Path | None) -> list[bool]:
    """Whether each etcd answers to clients with these certificates; None: to clear text."""
    return [not fails(node, papers) for node in fleet.nodes.values()]


def fails(node: Node, papers: Path | None) -> str:
    try:
        Etcd(node.address, papers=papers).get("any")
    except NoAnswerError as fault:
        return str(fault)
    return ""


def schemes(fleet: Fleet, papers: Path | None) -> list[str]:
    """How the members call each other, by the first etcd that answers."""
    for node in fleet.nodes.values():
        with suppress(NoAnswerError):
            return sorted(one.peer_url.partition(":")[0] for one in Etcd(node.address, papers=papers).members())
    return []


def test_a_cluster_goes_over_to_tls_while_it_serves_and_finds_together_after_a_power_cut_on_the_way(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = new_fleet(kind=PlainFleet).born(within=90)
    ids, papers = fleet.ids(), fleet.directory / "papers"
    with Persistent(fleet, None) as client:
        configured(fleet, clients={"auto-tls": True, "clear-text": True}, peers=True)
        fleet.issue(JUDGE, "operator", papers)
        eventually(lambda: "https" in schemes(fleet, None), ALL, "the first member is called over TLS")
        assert client.failed == []

        for node in fleet.nodes.values():
            node.kill_both(stay_down=True)
        fleet.start()
        eventually(lambda: schemes(fleet, None) == ["https"] * 3, ALL, "all members are", explain=fleet.picture)
        for shown_ in (None, papers):
            eventually(lambda who=shown_: lets_in(fleet, who) == [True] * 3, 60, "clients speak either")  # type: ignore[misc]
        client.papers = papers

        fleet.ledger.stop()
        configured(fleet, clients={"clear-text": False}, peers=True)
        eventually(lambda: lets_in(fleet, None) == [False] * 3, ALL, "clear text is refused", explain=fleet.picture)

    assert client.failed == []
    fleet.healthy(within=30)
    assert fleet.ids() == ids


def test_a_cluster_goes_back_to_clear_text_while_it_serves(fleet: Fleet) -> None:
    ids, papers = fleet.ids(), fleet.directory / "papers"
    with Persistent(fleet, papers) as client:
        configured(fleet, clients={"clear-text": True}, peers=True)
        eventually(lambda: lets_in(fleet, None) == [True] * 3, ALL, "clear text is let in", explain=fleet.picture)
        client.papers = None
        fleet.ledger.stop()
        papers.rename(fleet.directory / "old-papers")

        configured(fleet, clients={"auto-tls": False}, peers=False)
        eventually(
            lambda: schemes(fleet, None) == ["http"] * 3, ALL, "members call each other so", explain=fleet.picture
        )
        eventually(
            lambda: not any(node.status()["equipped"] or node.status()["outdated"] for node in fleet.nodes.values()),
            ALL,
            "no etcd has certificates",
            explain=fleet.picture,
        )

    assert client.failed == []
    fleet.healthy(within=30)
    assert fleet.ids() == ids


def on_the_way_back(new_fleet: Callable[..., Fleet]) -> Fleet:
    """Its members call each other over TLS, its files say clear text, and no agent has read them yet."""

    def peers(*, secure: bool) -> dict[str, Any]:
        return {"etcd": {"peer-transport-security": {"auto-tls": secure}}}

    fleet = new_fleet(kind=PlainFleet, extra=peers(secure=True))
    fleet.start()
    eventually(lambda: lets_in(fleet, None) == [True] * 3, 90, "all serve")
    assert schemes(fleet, None) == ["https"] * 3
    for node in fleet.nodes.values():
        node.extra = merged(node.extra, peers(secure=False))
        fleet.configure(node)
    return fleet


def test_a_cluster_finds_together_after_a_power_cut_on_the_way_back_to_clear_text(
    new_fleet: Callable[..., Fleet],
) -> None:
    fleet = on_the_way_back(new_fleet)

    power_off(fleet.nodes.values())
    fleet.start()

    fleet.healthy(within=60)
    eventually(lambda: schemes(fleet, None) == ["http"] * 3, ALL, "members speak clear text", explain=fleet.picture)
    fleet.healthy(within=60)


def test_a_node_that_lost_its_disk_joins_on_the_way_back_to_clear_text(new_fleet: Callable[..., Fleet]) -> None:
    fleet = on_the_way_back(new_fleet)
    a, b, c = fleet.nodes.values()
    fleet.expect_panics("cannot fetch cluster info")  # etcd may be faster than its certificate

    destroy([c])
    a.kill_agent()
    b.kill_agent()
    c.revive()

    fleet.healthy(within=90)
    eventually(lambda: schemes(fleet, None) == ["http"] * 3, ALL, "members speak clear text", explain=fleet.picture)
    fleet.healthy(within=60)


def test_a_newcomer_whose_join_has_failed_makes_no_second_authority(new_fleet: Callable[..., Fleet]) -> None:
    """What its etcd has left in the directory makes no member of it, and the store has lost all word of the first."""
    fleet = on_the_way_back(new_fleet)
    a, b, c = fleet.nodes.values()
    fleet.expect_panics("cannot fetch cluster info")
    destroy([c])
    for node in (a, b):
        node.kill_agent(stay_down=True)
    for record in ("tls/*.json", "greetings/*.json", "alive.json"):
        for path in fleet.store.rglob(record):
            path.unlink()
    revive([a, b, c])
    eventually((c.data / "member" / "snap" / "db").exists, 60, "c has tried to join", explain=fleet.picture)

    def speaks_tls(node: Node) -> None:
        node.extra = merged(node.extra, {"etcd": {"peer-transport-security": {"auto-tls": True}}})
        fleet.configure(node)
        node.kill_agent()

    speaks_tls(c)
    c.says("a member gives it back|has an authority", within=30)
    assert not list(fleet.store.rglob("tls/*.json"))
    speaks_tls(a)
    speaks_tls(b)

    eventually(lambda: lets_in(fleet, None) == [True] * 3, 120, "all serve")
    assert schemes(fleet, None) == ["https"] * 3
