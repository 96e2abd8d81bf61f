"""What an agent was told against going on, in a real file from one of its lives to the next."""

from __future__ import annotations

from dataclasses import replace as configured
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.agent.cautions import AGAIN, NONE, on_disk
from eco.config.model import Config, EtcdConfig, LogConfig, SnapshotConfig
from eco.core.decision import Cautions, Memory
from eco.core.model import MEMBER, DataSet, Group, Running, Voter
from eco.core.policy import Policy
from eco.testing import MemoryStore, Roll
from tests.core.scenes import bare, mine, scene

if TYPE_CHECKING:
    from pathlib import Path

    from eco.core.model import Observation

HOLDING, WIPED = scene(mine(), {}), scene(bare(), {})
TOLD = Cautions(
    stored="snapshots",
    has_data=True,
    last_learners=(Voter("d", "d1", (), volume="uuid=1"),),
    offered=(DataSet("d", MEMBER, 3, "id", 2, 70, committed=69, witness="b"),),
    elsewhere=("b",),
    orders={"nonce": True},
    unrecorded=True,
    rival="a rival",
    outdone="it is outdone",
    outvoted="it is outvoted",
    committed=(3, 70),
    traced=4,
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


def lived(config: Config, told: Cautions, o: Observation = HOLDING) -> Cautions:
    """What an agent knows at its first look, before it comes to know `told`."""
    keeper = on_disk(file(config), config)
    known = keeper.recall(Memory(), o)
    keeper.keep(told, o)
    return known.cautions


def test_the_next_life_knows_what_was_told_until_that_is_taken_back(config: Config) -> None:
    lived(config, TOLD)

    assert lived(config, NONE) == TOLD
    assert lived(config, NONE) == NONE


def test_what_was_learnt_of_another_store_or_cluster_does_not_count(config: Config) -> None:
    lived(config, TOLD)

    moved = configured(config, snapshot=SnapshotConfig(provider="file", settings={"dir": "two"}))

    assert lived(moved, NONE) == lived(configured(config, cluster="other"), NONE) == NONE


def test_a_volume_that_is_mounted_late_is_read_and_yields_to_what_is_known_by_now(config: Config) -> None:
    keeper = on_disk(file(config), config)
    keeper.recall(Memory(), WIPED)
    lived(config, TOLD)

    known = keeper.recall(Memory(cautions=Cautions(committed=(3, 90))), HOLDING)

    assert known.cautions == replace(TOLD, committed=(3, 90))


def test_an_election_writes_nothing_of_how_far_logs_reach(config: Config) -> None:
    lived(config, Cautions(committed=TOLD.committed, offered=TOLD.offered), replace(HOLDING, process=Running(1, 0.0)))

    assert not file(config).exists()


@pytest.mark.parametrize("text", ["", "[]", '{"store": "x", "cautions": {"committed": "all"}}', '{"version": 99}'])
def test_a_file_that_says_nothing_of_use_is_told_and_passed_over(
    config: Config, text: str, caplog: pytest.LogCaptureFixture
) -> None:
    file(config).write_text(text)

    assert lived(config, NONE) == NONE
    assert "cautions.json" in caplog.text


def test_what_the_disk_did_not_give_is_read_at_the_next_look_and_not_overwritten_meanwhile(config: Config) -> None:
    lived(config, TOLD)
    away = file(config).rename(file(config).with_suffix(".away"))
    file(config).symlink_to(file(config))
    keeper = on_disk(file(config), config)
    known = keeper.recall(Memory(), HOLDING)
    keeper.keep(Cautions(committed=(3, 90)), HOLDING)
    assert file(config).is_symlink()

    away.replace(file(config))

    assert keeper.recall(known, HOLDING).cautions == TOLD


def test_a_file_that_can_never_be_read_gives_way_to_what_is_told_anew(config: Config) -> None:
    file(config).symlink_to(file(config))
    keeper, later = on_disk(file(config), config), replace(HOLDING, now=HOLDING.now + AGAIN)
    for o in (HOLDING, later):
        keeper.recall(Memory(), o)
        keeper.keep(TOLD, o)

    assert lived(config, NONE) == TOLD


def test_what_could_not_be_written_is_tried_again_but_not_at_every_look(config: Config) -> None:
    keeper = on_disk(file(config), config)
    file(config).mkdir()
    keeper.keep(TOLD, HOLDING)
    file(config).rmdir()

    keeper.keep(TOLD, replace(HOLDING, now=HOLDING.now + 1))
    assert not file(config).exists()

    keeper.keep(TOLD, replace(HOLDING, now=HOLDING.now + AGAIN))
    assert lived(config, NONE) == TOLD
