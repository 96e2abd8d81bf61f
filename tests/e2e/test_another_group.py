"""`eco recover --take-over` for real: other machines, under another name, go on from the store of a cluster."""

from __future__ import annotations

import asyncio
import shutil
from typing import TYPE_CHECKING

import pytest

from eco.agent.credentials import copies
from eco.config import load
from eco.registry import Registry
from tests.e2e.patience import eventually
from tests.e2e.recovery import QUICK, destroy, revive
from tests.e2e.test_made_certificates import SecureFleet
from tests.e2e.test_operators_word import WAITS, lost, orders, recover

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from tests.e2e.harness import Fleet

pytestmark = [pytest.mark.long, pytest.mark.timeout(900)]


class Heirs(SecureFleet):
    """No certificate is made from another group's store: whoever asks them has one of the first fleet's."""

    def issue(self, user: str, role: str, out: Path) -> None:
        del user, role
        shutil.copytree(self.directory.with_name("fleet0") / "papers", out)


def test_another_group_gets_the_store_once_its_cluster_has_ended_and_not_before(
    new_fleet: Callable[..., Fleet],
) -> None:
    old = new_fleet(extra={**QUICK, "asg": {"identity": "north"}}, kind=SecureFleet)
    old.start()
    old.healthy(60)
    old.leader().etcd.put("kept", "by the snapshot")
    old.leader().ask("snapshot")
    store = {"provider": "file", "dir": str(old.store)}
    new = new_fleet("xyz", extra={**QUICK, "asg": {"identity": "south"}, "snapshot": store}, kind=Heirs)
    new.start()
    assert "eco recover --take-over" in new["x"].shows("ALIEN", WAITS)
    homes = [node.data / "eco" / "tls" for node in new.nodes.values()]
    assert not any(map(copies, homes)), "the authority is another group's"

    early = recover(new["x"], "--take-over", "--yes")
    assert (early.returncode, "of north has just given a sign of life" in early.stderr) == (1, True), early.stderr
    destroy(old.nodes.values())
    ordered = recover(new["x"], *lost([*old.nodes.values()]), "--yes", "--no-follow")
    assert (ordered.returncode, orders(old)) == (1, []), ordered.stdout
    taken = recover(new["x"], "--take-over", "--yes")

    assert taken.returncode == 0, taken.stderr
    new["x"].serves(240)
    new.store = old.store
    new.healthy(90)
    assert len(new["z"].etcd.everything("kept")) == 1
    eventually(lambda: all(map(copies, homes)), 30, "every heir keeps the authority")


def test_an_heir_on_copies_of_the_disks_keeps_its_writes_when_the_former_owner_turns_up(
    new_fleet: Callable[..., Fleet],
) -> None:
    """Both are one generation of one cluster, and the former owner has written more."""
    old = new_fleet("a", extra={**QUICK, "asg": {"identity": "north"}, "snapshot": {"interval": "2s"}})
    former, store = old["a"], old.directory / "real"
    former.start()
    former.serves(60)
    former.stop()
    old.store.rename(store)
    old.store.write_text("away")
    new = new_fleet("a", extra={**QUICK, "asg": {"identity": "south"}, "snapshot": {"dir": str(store)}})
    heir, new.store, old.convicted, new.convicted = new["a"], store, True, True
    shutil.copytree(former.data, heir.data)
    former.revive()
    former.serves(60)
    former.pause_agent()  # as good as cut off: no copy is started beside an agent that answers
    asyncio.run(Registry(load(heir.config).store, "test", "a").take_over("north", "south", "a person"))
    heir.start()
    eventually(lambda: "south" in (store / "test" / "alive.json").read_text(), 240, "the heir's sign of life")
    former.resume_agent()
    for _ in range(50):
        former.etcd.put("k", "the former owner's")

    old.store.unlink()
    old.store.symlink_to(store)
    former.shows("ALIEN", WAITS)
    former.stop()
    heir.etcd.put("heirs", "own")
    heir.ask("snapshot")
    destroy([heir])
    revive([heir])

    heir.serves(240)
    assert (len(heir.etcd.everything("heirs")), len(heir.etcd.everything("k"))) == (1, 0)
