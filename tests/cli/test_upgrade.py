"""`eco upgrade plan` and `eco defragment`."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from tests.cli.conftest import configure

if TYPE_CHECKING:
    from pathlib import Path

    from tests.cli.conftest import Eco, FakeAgent


async def test_a_plan_names_the_versions_on_the_way_and_the_order(
    eco: Eco, trio: list[FakeAgent], tmp_path: Path
) -> None:
    for agent in trio:
        agent.document["etcd"] = "3.5.33"
    config = configure(tmp_path, trio)

    shown = await eco("upgrade", "plan", "3.7.1", "-c", config)

    assert shown.exit_code == 0
    assert shown.stdout.splitlines()[1:3] == [
        "1. etcd 3.6.14 on every node: eco etcd install --version 3.6.14",
        "2. etcd 3.7.1 on every node: eco etcd install --version 3.7.1",
    ]
    assert "one etcd at a time: n2, n3 and n1." in shown.stdout
    programs = json.loads((await eco("upgrade", "plan", "3.7.1", "-c", config, "-o", "json")).stdout)
    assert (programs["versions"], programs["order"]) == (["3.6.14", "3.7.1"], ["n2", "n3", "n1"])


async def test_the_way_back_and_what_is_in_the_way_are_told(eco: Eco, trio: list[FakeAgent], tmp_path: Path) -> None:
    trio[1].document["alarms"] = ["etcd refuses writes, its database is full (NOSPACE)"]

    shown = await eco("upgrade", "plan", "3.5.33", "-c", configure(tmp_path, trio))

    assert shown.exit_code == 1
    assert "`etcdctl downgrade enable 3.5.0`, then etcd 3.5.33" in shown.stdout
    assert "In the way: n2: etcd refuses writes" in shown.stdout
    assert "nothing to do" in (await eco("upgrade", "plan", "3.6.14", "-c", tmp_path / "eco.yaml")).stdout
    assert (await eco("upgrade", "plan", "newest", "-c", tmp_path / "eco.yaml")).exit_code == 2


@pytest.mark.parametrize(
    ("shows", "said"),
    [
        ({"situation": "PAUSED"}, "n1: it is PAUSED"),
        ({"unknown": {"registry": "timed out"}}, "n1: the store cannot be asked: timed out"),
        ({"unknown": {"provider": "throttled"}}, "n1: the provider cannot be asked: throttled"),
        ({"desired": 5}, "n1: there are 3 members, and 5 are desired"),
    ],
)
async def test_what_the_agents_would_wait_for_is_in_the_way(
    eco: Eco, trio: list[FakeAgent], tmp_path: Path, shows: dict[str, object], said: str
) -> None:
    trio[0].document |= shows

    shown = await eco("upgrade", "plan", "3.7.1", "-c", configure(tmp_path, trio))

    assert shown.exit_code == 1
    assert [line for line in shown.stdout.splitlines() if line.startswith("In the way")] == [f"In the way: {said}"]
