"""What is said of a store's snapshots, where those of another cluster lie among them."""

from __future__ import annotations

from eco.core.model import ArchiveView, Charter, Origin, RegistryView, Snapshot, Verdict
from eco.core.survivors import own

REGISTRY = RegistryView("r", charters=(Charter(1, Verdict.FOUNDS, "n", "t", "c1", (), Origin.NOTHING, "a", "", ""),))
OURS = Snapshot("ours", 1, 1, generation=1, cluster_id="c1", registry_id="r")
THEIRS = Snapshot("theirs", 1, 1, generation=1, cluster_id="c2", registry_id="r2")


def test_no_key_is_missed_that_only_another_clusters_snapshot_needs() -> None:
    assert own(ArchiveView((OURS, THEIRS), locked="no key"), REGISTRY).locked == ""
    assert own(ArchiveView((THEIRS, OURS), locked="no key"), REGISTRY).locked == "no key"
