"""What is told of the chart's values is what they are."""

from __future__ import annotations

import runpy
from pathlib import Path

ROOT = Path(__file__).parents[1]


def test_table_and_schema_are_up_to_date() -> None:
    written = runpy.run_path(str(ROOT / "packaging" / "chart.py"))
    assert written["TABLE"].read_text() == written["table"](), "write it: python packaging/chart.py"
    assert written["SCHEMA"].read_text() == written["checked"](), "write it: python packaging/chart.py"
