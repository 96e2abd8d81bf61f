"""What is said of a store's snapshots, where those of another cluster lie among them."""

from __future__ import annotations

from msgspec.structs import replace

from eco.core.loans import preceding
from eco.core.model import MEMBER, Charter, DataSet, Origin, RegistryView, Snapshot, Verdict
from eco.core.sight import Known
from eco.core.view import View
from tests.core.scenes import mine, scene

REGISTRY = RegistryView("r", charters=(Charter(1, Verdict.FOUNDS, "n", "t", "c1", (), Origin.NOTHING, "a", "", ""),))
OURS = Snapshot("ours", 1, 1, generation=1, cluster_id="c1", registry_id="r")
THEIRS = Snapshot("theirs", 1, 1, generation=1, cluster_id="c2", registry_id="r2")


def test_no_log_goes_on_from_another_clusters_snapshot_that_a_generation_was_founded_from() -> None:
    """That generation has left nothing. Two clusters come by the same terms and indices: no extraction would notice."""
    ours, theirs = replace(OURS, term=2, consistent_index=50), replace(THEIRS, term=2, consistent_index=80)
    chosen = Charter(2, Verdict.FOUNDS, "m", "u", "c3", (), Origin.SNAPSHOT, "b", "", "", source=theirs.key)
    registry = replace(REGISTRY, charters=(*REGISTRY.charters, chosen))
    o = replace(scene(mine((2, 90)), {}, snapshots=(ours, theirs)), registry=Known(registry))

    assert preceding(View(o), DataSet("a", MEMBER, 1, "ia", 2, 90)) == (ours,)
