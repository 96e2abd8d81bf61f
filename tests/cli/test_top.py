from __future__ import annotations

import io
import json
import re
from typing import TYPE_CHECKING

from rich.console import Console

from eco.cli.topping import CPU, DATABASE, MEMORY, load, numbers, picture
from eco.core.sight import Known, Unknown
from tests.cli.conftest import configure

if TYPE_CHECKING:
    from pathlib import Path

    from tests.cli.conftest import Eco, FakeAgent

THEN = """# HELP etcd_server_proposals_applied_total The total number of consensus proposals applied.
etcd_server_proposals_applied_total 100
grpc_server_handled_total{grpc_code="OK",grpc_method="Put"} 50
grpc_server_handled_total{grpc_code="OK",grpc_method="Range"} 50
etcd_disk_wal_fsync_duration_seconds_sum 1.0
etcd_disk_wal_fsync_duration_seconds_count 100
etcd_mvcc_db_total_size_in_bytes 1.5e+06
process_resident_memory_bytes 3.2e+07
process_cpu_seconds_total 7
"""
NOW = THEN.replace("_total 100", "_total 300").replace('"Put"} 50', '"Put"} 150').replace("_total 7", "_total 7.5")


def test_a_load_is_what_has_grown_in_a_second() -> None:
    then, now = numbers(THEN.splitlines()), numbers(NOW.splitlines())
    seen = load(Known(then), Known(now), 2.0)
    assert isinstance(seen, Known)
    assert (seen.value.changes, seen.value.requests, seen.value.sync) == (100.0, 50.0, None)
    assert (seen.value.database, seen.value.memory, seen.value.cpu) == (1_500_000, 32_000_000, 0.25)


def test_an_etcd_that_began_anew_has_no_negative_load_and_nonsense_is_none() -> None:
    nonsense = [f"{CPU} x", "{", "", f"{MEMORY} NaN", f"{DATABASE} +Inf"]
    seen = load(Known(numbers(NOW.splitlines())), Known(numbers(nonsense)), 1.0)
    assert isinstance(seen, Known)
    assert (seen.value.changes, seen.value.cpu) == (0.0, 0.0)


def test_who_does_not_answer_is_shown_with_the_reason() -> None:
    shown = io.StringIO()
    Console(file=shown, width=80).print(picture({"a": load(Unknown("late"), Unknown("a:2381 is silent"), 1.0)}))
    assert re.search(r"\na +no answer +\n\s*\na +a:2381 is silent", shown.getvalue())


async def test_where_no_etcd_answers_it_says_so(eco: Eco, tmp_path: Path, trio: list[FakeAgent]) -> None:
    result = await eco("top", "--config", configure(tmp_path, trio), "--output", "json")
    assert (result.exit_code, json.loads(result.stdout)) == (2, {"n1": None, "n2": None, "n3": None})
