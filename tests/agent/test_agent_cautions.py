"""What an agent was told against going on, in a real file from one of its lives to the next."""

from __future__ import annotations

from dataclasses import replace as configured
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.agent.cautions import on_disk
from eco.config.model import Config, EtcdConfig, LogConfig, SnapshotConfig
from eco.core.decision import Memory
from eco.core.model import MEMBER, DataSet, Group, Running
from eco.core.policy import Policy
from eco.testing import MemoryStore, Roll
from tests.core.scenes import bare, mine, scene

if TYPE_CHECKING:
    from pathlib import Path

    from eco.core.model import Observation

HOLDING, WIPED = scene(mine(), {}), scene(bare(), {})
TOLD = Memory(
    stored="snapshots",
    last_learners=("d",),
    offered=(DataSet("d", MEMBER, 3, "id", 2, 70),),
    elsewhere=("b",),
    orders={"nonce": True},
    unrecorded=True,
    rival="a rival",
    outdone="it is outdone",
    outvoted="it is outvoted",
    committed=(3, 70),
)


@pytest.fixture
def config(tmp_path: Path) -> Config:
    return Config(
        path=tmp_path / "eco.yaml",
        cluster="k",
        check_interval=1,
        listen_address="",
        etcd=EtcdConfig(data_dir=tmp_path),
        snapshot=SnapshotConfig(provider="file", settings={"dir": "one"}),
        log=LogConfig(),
        policy=Policy(),
        provider=Roll("a", Group((), desired=1)),
        store=MemoryStore(),
    )


def file(config: Config) -> Path:
    return config.etcd.data_dir / "cautions.json"


def lived(config: Config, memory: Memory, o: Observation = HOLDING) -> Memory:
    """What an agent knows at its first look, before it comes to know `memory`."""
    keeper = on_disk(file(config), config)
    known = keeper.recall(Memory(), o)
    keeper.keep(memory, o)
    return known


def test_the_next_life_knows_what_was_told_until_that_is_taken_back_and_no_patience_that_went_by(
    config: Config,
) -> None:
    lived(config, replace(TOLD, leaderless_since=1.0, witnessed=True))

    assert lived(config, Memory()) == TOLD
    assert lived(config, Memory()) == Memory()


def test_what_was_learnt_of_another_store_or_cluster_does_not_count(config: Config) -> None:
    lived(config, TOLD)

    moved = configured(config, snapshot=SnapshotConfig(provider="file", settings={"dir": "two"}))

    assert lived(moved, Memory()) == lived(configured(config, cluster="other"), Memory()) == Memory()


def test_a_volume_that_is_mounted_late_is_read_and_yields_to_what_is_known_by_now(config: Config) -> None:
    keeper = on_disk(file(config), config)
    keeper.recall(Memory(), WIPED)
    lived(config, TOLD)

    assert keeper.recall(Memory(committed=(3, 90)), HOLDING) == replace(TOLD, committed=(3, 90))


def test_an_election_writes_nothing_of_how_far_logs_reach(config: Config) -> None:
    lived(config, Memory(committed=TOLD.committed, offered=TOLD.offered), replace(HOLDING, process=Running(1, 0.0)))

    assert not file(config).exists()


@pytest.mark.parametrize("text", ["", "[]", '{"store": "x", "cautions": {"committed": "all"}}', '{"version": 99}'])
def test_a_file_that_says_nothing_of_use_is_told_and_passed_over(
    config: Config, text: str, caplog: pytest.LogCaptureFixture
) -> None:
    file(config).write_text(text)

    assert lived(config, Memory()) == Memory()
    assert "cautions.json" in caplog.text
