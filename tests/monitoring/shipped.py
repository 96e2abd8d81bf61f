"""The rules and the dashboard that are shipped, and what agents really expose."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import TYPE_CHECKING, Any

import yaml
from msgspec.structs import replace
from prometheus_client.parser import text_string_to_metric_families

from eco.status.backup import Backup
from eco.status.certificates import Certificate
from eco.status.metrics import Metrics
from tests.status.worlds import CHARTER, decision, healthy

if TYPE_CHECKING:
    from collections.abc import Iterator

    from eco.core.decision import Decision
    from eco.core.model import Charter, Loss, Observation

ROOT = Path(__file__).parents[2]
RULES = ROOT / "chart" / "monitoring" / "rules.yaml"
DASHBOARD = ROOT / "chart" / "monitoring" / "dashboard.json"

SNAPSHOTS = Backup(
    "a",
    "k",
    "b",
    7,
    "2026-01-01T00:00:00Z",
    age=60.0,
    size=10,
    raw_size=100,
    checked=30.0,
    due=90.0,
    count=4,
    duration=1.5,
)
DAY = 86400.0
SOUND = Certificate("node", "a", "authority 1", -10 * DAY, 20 * DAY, "node.pem")

Series = dict[str, str]
"""What is scraped: each series as PromQL writes it, and its values as promtool's tests do."""


def rules() -> list[dict[str, Any]]:
    """Every rule, recording ones too."""
    document = yaml.safe_load(RULES.read_text())
    return [rule for group in document["groups"] for rule in group["rules"]]


def alerts() -> list[dict[str, Any]]:
    return [rule for rule in rules() if "alert" in rule]


def queries() -> Iterator[str]:
    """Every expression that is shipped."""
    yield from (rule["expr"] for rule in rules())
    board = json.loads(DASHBOARD.read_text())
    yield from (target["expr"] for panel in board["panels"] for target in panel["targets"])
    yield from (each["query"] for each in board["templating"]["list"] if each["type"] == "query")


def scraped(  # noqa: PLR0913 -- each by its name
    o: Observation | None = None,
    d: Decision | None = None,
    *,
    backup: Backup = SNAPSHOTS,
    certificate: Certificate = SOUND,
    alarms: int = 0,
    instance: str = "a",
) -> Series:
    """What Prometheus reads of one agent for hours, while it sees and decides the same."""
    metrics = Metrics(
        eco="0.1.0",
        etcd="3.6.14",
        backup=lambda: backup,
        certificates=lambda: (certificate,),
        wall=lambda: 0.0,
    )
    metrics.record(o or healthy(), d or decision(), 0.02, alarms=alarms)
    series = {}
    for family in text_string_to_metric_families(metrics.render().decode()):
        for sample in family.samples:
            labels = ",".join(f'{name}="{value}"' for name, value in sorted(sample.labels.items()))
            name = f'{sample.name}{{{labels}{"," if labels else ""}instance="{instance}",job="etcd"}}'
            series[name] = f"{sample.value:.17g}x200"
    clock = f'eco_time_seconds{{instance="{instance}",job="etcd"}}'
    return {**series, clock: "0+60x200"}


def founded(at: str, loss: Loss | None) -> Charter:
    """The charter of a generation that began after a loss."""
    return replace(CHARTER, at=at, loss=loss)


def metric_names(text: str) -> set[str]:
    return set(re.findall(r"\beco_[a-z_]+\b", text))
