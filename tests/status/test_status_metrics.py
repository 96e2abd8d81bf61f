"""The metrics say what the look and the decision said, and each of them is explained."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace
from prometheus_client.parser import text_string_to_metric_families

from eco.core.decision import Situation
from eco.core.model import Cluster, Loss, Origin, RegistryView, Running, Stopped, Upkeep
from eco.core.reseeding import GIVEN_UP, IN_ORDER, risk
from eco.core.sight import Known, Unknown
from eco.core.steps import AddSelf
from eco.status import page
from eco.status.backup import Backup
from eco.status.certificates import USES, Certificate
from eco.status.metrics import BUCKETS, ETCDS_ALARMS, FACTS, Metrics
from tests.status.worlds import CHARTER, MEMBERS, decision, empty, healthy, recovering, reseeded, status_of

DOCUMENT = Path(__file__).parents[2] / "docs" / "metrics.md"

Samples = dict[tuple[str, tuple[tuple[str, str], ...]], float]


def samples(metrics: Metrics) -> Samples:
    """Everything that is exported, by name and labels."""
    families = text_string_to_metric_families(metrics.render().decode())
    return {(s.name, tuple(sorted(s.labels.items()))): s.value for family in families for s in family.samples}


def value(metrics: Metrics, name: str, **labels: str) -> float | None:
    return samples(metrics).get((name, tuple(sorted(labels.items()))))


SNAPSHOTS = Backup("a", "k", "b", 7, "2026-01-01T00:00:00Z", 60.0, 10, 100, 30.0, 90.0, 4, taken=2, duration=1.5)

CERTIFICATES = tuple(Certificate("clients-authority", "ca", "ca", 0.0, ends, "ca.pem") for ends in (9.0, 5.0))


def measured(o: object = None, d: object = None, backup: Backup | None = SNAPSHOTS) -> Metrics:
    metrics = Metrics(eco="0.1.0", etcd="3.6.14", backup=lambda: backup, certificates=lambda: CERTIFICATES)
    metrics.record(o or healthy(), d or decision(), 0.02)  # type: ignore[arg-type]
    return metrics


def test_a_healthy_leader_says_so() -> None:
    metrics = measured()
    for claim in ("eco_etcd_up", "eco_serving", "eco_has_leader", "eco_is_leader"):
        assert value(metrics, claim) == 1
    assert value(metrics, "eco_members", role="voter") == 3
    assert value(metrics, "eco_members", role="learner") == 0
    assert value(metrics, "eco_members_desired") == 3
    assert value(metrics, "eco_build_info", version="0.1.0", etcd="3.6.14") == 1


def test_a_follower_that_cannot_read_is_neither_leader_nor_serving() -> None:
    cluster = Cluster(status_of("20", leader=""), MEMBERS, readable=False)
    metrics = measured(healthy(mine=Known(cluster)))
    claims = [value(metrics, name) for name in ("eco_etcd_up", "eco_serving", "eco_has_leader", "eco_is_leader")]
    assert claims == [1, 0, 0, 0]


def test_a_count_that_is_not_known_has_no_sample() -> None:
    metrics = measured(empty(group=Unknown("throttled"), peers={"b": Unknown("x")}, probes={"c": Unknown("y")}))
    assert value(metrics, "eco_members", role="voter") is None
    assert value(metrics, "eco_members_desired") is None
    facts = {fact: value(metrics, "eco_fact_unknown", fact=fact) for fact in FACTS}
    assert facts == {
        "provider": 1,
        "disk": 0,
        "registry": 0,
        "snapshots": 0,
        "etcd": 0,
        "cluster": 1,
        "peers": 1,
        "ports": 1,
    }


@pytest.mark.parametrize(("at", "shown"), [("2026-01-02T03:05:00+00:00", 1), ("2026-01-02T05:00:00+00:00", 0)])
def test_a_recovery_without_loss_does_not_hide_that_of_one_shortly_before(at: str, shown: int) -> None:
    later = replace(CHARTER, number=CHARTER.number + 1, loss=None, at=at)

    metrics = measured(reseeded(registry=Known(RegistryView(charters=(CHARTER, later)))))

    assert value(metrics, "eco_lost") == shown


def test_a_loss_between_the_earliest_and_the_newest_founding_is_told_too() -> None:
    losses = (Loss(10, 9, "a little", seconds=5.0), Loss(20, 19, "much", seconds=1800.0), Loss(30, 29, "some"), None)
    charters = tuple(replace(CHARTER, number=number, loss=loss) for number, loss in enumerate(losses, 3))

    told = page.lost(reseeded(registry=Known(RegistryView(charters=charters))))

    assert told is not None
    assert told.says == (
        "nothing now, but shortly before, by generation 3: a little; "
        "by generation 4: writes after revision 19, up to 1800 s of them; by generation 5: writes after revision 29"
    )
    assert (told.revision, told.seconds) == (9, 1805.0)


def after(*losses: Loss) -> Loss:
    """What is shown after these, from generation 3 on. Those that tell no seconds went on from a log."""
    origins = (Origin.SNAPSHOT if loss.seconds else Origin.SURVIVOR for loss in losses)
    pairs = enumerate(zip(origins, losses, strict=True), 3)
    charters = tuple(replace(CHARTER, number=number, origin=origin, loss=loss) for number, (origin, loss) in pairs)
    told = page.lost(reseeded(registry=Known(RegistryView(charters=charters))))
    assert told is not None
    return told


def doubt(revision: int, unsure: int = 0) -> Loss:
    return Loss(7, revision, risk(revision, 7, unsure=unsure), unsure=unsure)


def test_a_loss_that_is_known_leads_and_mere_doubts_share_one_clause() -> None:
    known = Loss(7, 39, "much", until=18, seconds=90.0)

    told = after(doubt(9), Loss(7, 19, "perhaps", seconds=60.0), doubt(29, unsure=2), known, doubt(49))

    assert told.says == (
        "by generation 6: much; by generation 4: writes after revision 19, up to 60 s of them; by generations 3, 5 and "
        "7, from a surviving log: only what the lost disks alone held, if anything (after revision 9, 27 and 49)"
    )
    assert (told.revision, told.seconds) == (9, 150.0)


@pytest.mark.parametrize("more", [{"until": 9}, {"says": f"{doubt(19).says}; so is all of generation 2"}])
def test_a_recovery_from_a_log_of_which_more_is_known_is_no_mere_doubt(more: dict[str, Any]) -> None:
    loss = replace(doubt(19), **more)

    assert after(doubt(9), loss, doubt(29)).says.startswith(f"by generation 4: {loss.says}; by generations 3 and 5, ")


def test_a_stop_in_order_does_not_lead_where_another_recovery_may_have_lost_more() -> None:
    told = after(Loss(7, 9, IN_ORDER, seconds=60.0), Loss(7, 19, "after a crash", seconds=60.0))

    assert told.says == f"by generation 4: after a crash; by generation 3: {IN_ORDER}"


def test_a_loss_that_is_told_briefly_keeps_its_condition_and_the_log_that_was_given_up() -> None:
    log = f"perhaps; the log of c {GIVEN_UP}"
    losses = ((9, "first"), (19, f"{IN_ORDER}, and so on"), (29, log), (39, "last"))

    told = after(*(Loss(7, revision, says, seconds=60.0) for revision, says in losses))

    assert f"by generation 5: {log};" in told.says
    assert told.says.endswith(f"by generation 4: {IN_ORDER}, else writes after revision 19, up to 60 s of them")


def test_the_seconds_of_a_loss_stay_when_the_same_snapshot_is_restored_again() -> None:
    told = after(Loss(7, 9, "much", seconds=1800.0), Loss(7, 9, "that, and all of generation 3"))

    assert (told.says, told.seconds) == ("that, and all of generation 3", 1800.0)


def test_the_lost_window_is_measured_as_far_as_anybody_can_tell() -> None:
    metrics = measured(reseeded())
    assert value(metrics, "eco_generation") == 3
    lost = [value(metrics, f"eco_lost{what}") for what in ("", "_entries", "_seconds")]
    assert lost == [1, 20, 30.5]

    vague = replace(CHARTER, loss=Loss(100, 90, "who knows"))
    metrics = measured(reseeded(registry=Known(RegistryView(charters=(vague,)))))
    assert [value(metrics, f"eco_lost{what}") for what in ("", "_entries", "_seconds")] == [1, None, None]

    metrics = measured(reseeded(registry=Known(RegistryView(charters=(replace(CHARTER, loss=None),)))))
    assert [value(metrics, f"eco_lost{what}") for what in ("", "_entries", "_seconds")] == [0, None, None]
    assert value(metrics, "eco_generation_founded_timestamp_seconds") == 1767323045  # CHARTER.at


def test_a_recovery_under_way_is_measured() -> None:
    metrics = measured(recovering())
    assert (value(metrics, "eco_pledged"), value(metrics, "eco_restore_fraction")) == (1, 0.25)
    assert value(measured(), "eco_restore_fraction") is None


def test_exactly_one_situation_is_on() -> None:
    metrics = measured(d=decision(Situation.DORMANT))
    on = {s: value(metrics, "eco_situation", situation=s.value) for s in Situation}
    assert on == {s: float(s is Situation.DORMANT) for s in Situation}
    assert value(metrics, "eco_situation_seconds") == 10


def test_ticks_refusals_and_alarms_are_counted() -> None:
    metrics = measured()
    metrics.record(healthy(), decision(step=AddSelf("u", 1, "t", "it joins"), refused=("I5",), alarms=("a", "b")), 0.3)
    metrics.record(healthy(), decision(refused=("I4", "I5")), 0.3)
    assert value(metrics, "eco_decisions_total", step="Hold") == 2
    assert value(metrics, "eco_decisions_total", step="AddSelf") == 1
    assert value(metrics, "eco_decisions_total", step="Found") == 0
    assert value(metrics, "eco_refusals_total") == 3


def test_the_alarms_are_those_of_the_page() -> None:
    metrics = measured()
    metrics.record(healthy(), decision(alarms=("a",)), 0.3, alarms=3)
    assert value(metrics, "eco_alarms") == 3


def test_a_restart_is_another_process_than_the_last_one_seen() -> None:
    metrics = Metrics(eco="0.1.0")
    pids = (None, 7, 7, None, 8, 9, None, None, 9)
    for pid in pids:
        process = Stopped() if pid is None else Running(pid, 0.0)
        metrics.record(healthy(process=process), decision(), 0.01)
    assert value(metrics, "eco_etcd_restarts_total") == 2


def test_the_time_of_a_tick_is_a_histogram() -> None:
    metrics = measured()
    for seconds in (0.005, 0.3, 99.0):
        metrics.record(healthy(), decision(), seconds)
    counts = [value(metrics, "eco_loop_seconds_bucket", le=le) for le in ("0.005", "0.025", "0.5", "60.0", "+Inf")]
    assert counts == [1, 2, 3, 3, 4]
    assert value(metrics, "eco_loop_seconds_count") == 4
    assert value(metrics, "eco_loop_seconds_sum") == 0.02 + 0.005 + 0.3 + 99.0
    assert list(BUCKETS) == sorted(BUCKETS)


def test_the_age_and_the_check_of_the_newest_snapshot_are_told_apart() -> None:
    metrics = measured()
    assert value(metrics, "eco_snapshot_age_seconds") == 60.0
    assert value(metrics, "eco_snapshot_checked_seconds") == 30.0
    assert value(metrics, "eco_snapshot_owner") == 1
    assert value(metrics, "eco_snapshots_taken_total") == 2


def test_what_is_not_known_of_snapshots_is_no_number() -> None:
    metrics = measured(backup=Backup(failures=3, failed=5))
    assert value(metrics, "eco_snapshot_age_seconds") is None
    assert value(metrics, "eco_snapshot_revision") is None
    assert value(metrics, "eco_snapshot_owner") == 0
    assert value(metrics, "eco_snapshot_failures_in_a_row") == 3
    assert value(metrics, "eco_snapshot_failures_total") == 5
    assert value(measured(backup=None), "eco_snapshot_owner") is None


def test_snapshots_are_scheduled_also_while_one_is_due() -> None:
    assert value(measured(backup=Backup(due=0.0)), "eco_snapshot_scheduled") == 1
    assert value(measured(backup=Backup(due=None)), "eco_snapshot_scheduled") == 0


def test_before_the_first_tick_there_are_metrics_without_claims() -> None:
    metrics = Metrics(eco="0.1.0")
    assert value(metrics, "eco_build_info", version="0.1.0", etcd="") == 1
    assert value(metrics, "eco_etcd_up") is None


def test_of_several_certificates_the_first_to_end_counts() -> None:
    assert value(measured(), "eco_certificate_ends_timestamp_seconds", use="clients-authority") == 5


def test_a_certificate_is_overdue_when_its_alarm_says_so() -> None:
    ending = replace(CERTIFICATES[0], use="node", begins=0.0, ends=100.0)
    for now, overdue in ((79.0, 0), (81.0, 1), (101.0, 1)):
        metrics = Metrics(eco="0.1.0", certificates=lambda: (ending,), wall=lambda now=now: now)  # type: ignore[misc]
        assert value(metrics, "eco_certificate_overdue", use="node") == overdue


def test_a_full_database_shows_its_size_its_quota_and_etcds_alarm() -> None:
    status = status_of("10", db_size=2**31, errors=("memberID:1 alarm:NOSPACE ",))
    metrics = Metrics(eco="0.1.0")
    metrics.record(healthy(mine=Known(Cluster(status, MEMBERS, readable=True))), decision(), 0.02)
    assert value(metrics, "eco_database_size_bytes") == value(metrics, "eco_database_quota_bytes") == 2**31
    assert value(metrics, "eco_etcd_alarm", alarm="NOSPACE") == 1
    assert value(metrics, "eco_etcd_alarm", alarm="CORRUPT") == 0


def test_the_agents_own_process_is_measured_on_linux() -> None:
    names = {name for name, _ in samples(measured())}
    assert ("process_resident_memory_bytes" in names) == (sys.platform == "linux")


def test_every_metric_is_explained_with_its_labels_and_no_other() -> None:
    rows = re.findall(r"^\| `(eco_[a-z_]+)(?:\{([^}]*)\})?` \|", DOCUMENT.read_text(), re.MULTILINE)
    explained = {name: tuple(sorted(filter(None, labels.split(",")))) for name, labels in rows}
    exported: dict[str, tuple[str, ...]] = {}
    judging = reseeded(upkeep=Upkeep(judges=True))
    for name, labels in samples(measured(judging)) | samples(measured(recovering())):
        base = re.sub(r"_(bucket|sum|count)$", "", name)
        kept = tuple(sorted(label for label, _ in labels if label != "le"))
        if base.startswith("eco_"):
            exported[base] = kept
    assert explained == exported


def test_every_value_of_a_closed_label_is_explained() -> None:
    words = DOCUMENT.read_text()
    assert all(f"`{fact}`" in words for fact in (*FACTS, *ETCDS_ALARMS, "voter", "learner"))
    page = DOCUMENT.with_name("status.md").read_text()
    assert all(f"`{use}`" in page for use in USES)


def test_nothing_on_the_status_port_imports_what_is_slow_to_import() -> None:
    modules = "eco.status.api, eco.status.http, eco.status.peers, eco.status.metrics, eco.status.client"
    program = f"import sys, {modules}; print(*sys.modules)"
    done = subprocess.run([sys.executable, "-c", program], check=True, capture_output=True, text=True)
    assert not {"prometheus_client", "aiohttp", "cryptography", "grpc", "rich", "typer"} & set(done.stdout.split())
