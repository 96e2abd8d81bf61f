"""A plain cluster of one is held against the backups in the store before it is started (decision 58)."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from eco.core.model import ArchiveView, Data, Disk, Snapshot, Stamp
from eco.core.sight import Known, Sight, Unknown
from eco.core.steps import Start
from tests.core.scenes import scene, settled, url

BACKUP = Snapshot("i-0_0000000000000015_etcd.backup", 21, 10)
LISTED, UNREADABLE = Known(ArchiveView((BACKUP,))), Known(ArchiveView((), {BACKUP.key: "its hash is wrong"}))
PLAIN = Disk(Stamp("a", "ia", "na", "k"), Data.PRESENT, stamped=False, member_id="ma", cluster_id="plain")
ALONE = replace(PLAIN, peer_urls={"ma": (url("a"),)})


@pytest.mark.parametrize(
    ("revision", "archive", "waits"),
    [
        (20, LISTED, f"the store holds {BACKUP.key}, at revision 21"),
        (21, LISTED, ""),
        (1, UNREADABLE, "at revision 1, and the store holds backups"),
        (2, UNREADABLE, ""),
        (99, Unknown("it takes long"), "not known: it takes long"),
    ],
)
def test_it_is_started_unless_the_backups_may_hold_more(revision: int, archive: Sight[ArchiveView], waits: str) -> None:
    o = scene(replace(ALONE, revision=revision), {}, charters=(), snapshots=(BACKUP,), archive=archive)

    decision = settled(o)

    assert isinstance(decision.step, Start) is not bool(waits)
    assert waits in decision.because


def test_one_member_of_several_may_lag_behind_them() -> None:
    several = replace(PLAIN, revision=20, peer_urls={f"m{name}": (url(name),) for name in "abc"})

    assert isinstance(settled(scene(several, {}, charters=(), snapshots=(BACKUP,))).step, Start)
