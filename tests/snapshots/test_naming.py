from __future__ import annotations

import json
from datetime import UTC, datetime
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from eco.core.model import Snapshot
from eco.errors import Corrupt
from eco.snapshots import naming

SNAPSHOT = Snapshot(
    key="snapshots/00000002/00000000000000ff-20261121t193746z-node-1.db.zst",
    revision=255,
    stored_size=100,
    generation=2,
    consistent_index=1000,
    term=3,
    cluster="prod",
    cluster_id="c1",
    registry_id="r1",
    taken_at="2026-11-21T19:37:46+00:00",
    by="Node-1",
    raw_size=4096 + 32,
    raw_sha256="a" * 64,
    stored_sha256="b" * 64,
    etcd_version="3.6.14",
    members=("a", "b"),
)
KEY = naming.manifest_key(SNAPSHOT.key)


def test_a_manifest_says_all_of_a_snapshot_but_its_key() -> None:
    raw = naming.manifest(SNAPSHOT)
    assert naming.described(raw, KEY, "prod") == SNAPSHOT
    told = json.loads(raw)
    assert "key" not in told
    assert told["version"] == 1


def test_names_sort_by_generation_revision_and_time() -> None:
    def key(generation: int, revision: int, second: int) -> str:
        return naming.data_key(generation, revision, datetime(2026, 11, 21, 19, 37, second, tzinfo=UTC), "a")

    keys = [key(1, 1 << 40, 0), key(2, 9, 0), key(2, 16, 9), key(2, 16, 10), key(10, 1, 0)]
    assert keys == sorted(keys)
    assert all(naming.is_data(one) and not naming.is_manifest(one) for one in keys)


@given(st.text(max_size=300))
def test_any_node_gives_a_name_that_is_ours_and_a_key(by: str) -> None:
    key = naming.data_key(1, 1, datetime(2026, 11, 21, tzinfo=UTC), by)
    assert naming.is_data(key)
    assert naming.is_manifest(naming.manifest_key(key))
    assert naming.beside(naming.manifest_key(key)) == key
    assert naming.taken_at(key) == datetime(2026, 11, 21, tzinfo=UTC)


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("version", 3),
        ("seal", "x"),
        ("seal", {"scheme": "x", "key": "x"}),
        ("cluster", "staging"),
        ("generation", 3),
        ("generation", 0),
        ("generation", -2),
        ("revision", 254),
        ("revision", 1 << 70),
        ("revision", "255"),
        ("consistent_index", -1),
        ("consistent_index", 0),
        ("term", -1),
        ("served", -1),
        ("served", 10**400),
        ("taken_at", "2026-11-21T19:37:47+00:00"),
        ("taken_at", "2026-11-21T19:37:46+01:00"),
        ("taken_at", "yesterday"),
        ("taken_at", "0001-01-01T00:00:00+14:00"),
        ("by", "node-2"),
        ("raw_size", 0),
        ("raw_size", 32),
        ("raw_size", 4096),
        ("raw_sha256", ""),
        ("raw_sha256", "A" * 64),
        ("stored_size", 0),
        ("stored_size", 10**400),
        ("consistent_index", 1 << 64),
        ("stored_sha256", "x" * 64),
        ("members", "a"),
        ("etcd_version", None),
    ],
)
def test_a_manifest_with_one_wrong_field_is_corrupt(field: str, value: object) -> None:
    told = {**json.loads(naming.manifest(SNAPSHOT)), field: value}
    with pytest.raises(Corrupt, match=f"the manifest {KEY} "):
        naming.described(json.dumps(told).encode(), KEY, "prod")


OPTIONAL = {"version", "voters", "removed", "unsure", "authentication", "seal", "served"}
"""What manifests of earlier times may lack."""


@pytest.mark.parametrize("field", [key for key in json.loads(naming.manifest(SNAPSHOT)) if key not in OPTIONAL])
def test_a_manifest_that_lacks_a_field_is_corrupt(field: str) -> None:
    told = json.loads(naming.manifest(SNAPSHOT))
    del told[field]
    with pytest.raises(Corrupt):
        naming.described(json.dumps(told).encode(), KEY, "prod")


def test_fields_of_a_newer_eco_are_no_hindrance() -> None:
    told = {**json.loads(naming.manifest(SNAPSHOT)), "delta": {"of": 1}}
    assert naming.described(json.dumps(told).encode(), KEY, "prod") == SNAPSHOT


JSON: st.SearchStrategy[Any] = (
    st.none() | st.booleans() | st.integers() | st.floats() | st.text() | st.lists(st.integers())
)


@given(
    st.binary()
    | st.dictionaries(st.sampled_from(list(json.loads(naming.manifest(SNAPSHOT)))), JSON).map(
        lambda some: json.dumps({**json.loads(naming.manifest(SNAPSHOT)), **some}).encode()
    )
)
def test_any_bytes_are_a_snapshot_of_that_name_or_corrupt(raw: bytes) -> None:
    try:
        snapshot = naming.described(raw, KEY, "prod")
    except Corrupt:
        return
    assert (snapshot.key, snapshot.generation, snapshot.revision) == (SNAPSHOT.key, 2, 255)


@pytest.mark.parametrize(
    "key",
    [
        "snapshots/1/x.db.zst",
        "snapshots/00000001/0000000000000001-20261121t193746z-.db.zst",
        "snapshots/00000001/0000000000000001-20261121t193746z-a.db",
        "snapshots/00000001/000000000000000G-20261121t193746z-a.db.zst",
        "snapshots/00000001/deeper/0000000000000001-20261121t193746z-a.db.zst",
        "charters/00000001.json",
        "",
    ],
)
def test_what_is_not_named_so_is_not_ours(key: str) -> None:
    assert not naming.is_data(key)
    assert not naming.is_manifest(key)
    assert naming.taken_at(key) is None


def test_a_name_with_an_impossible_time_has_no_age() -> None:
    assert naming.taken_at("snapshots/00000001/0000000000000001-20261399t993746z-a.db.zst") is None


def test_the_originals_are_known_by_name_and_come_before_all_of_ours() -> None:
    theirs = naming.original("i-0aB_x_00000000000000ff_etcd.backup", 123)
    assert theirs == Snapshot(key="i-0aB_x_00000000000000ff_etcd.backup", revision=255, stored_size=123)
    assert theirs.original
    several = [
        replace(SNAPSHOT, generation=3, consistent_index=1, revision=1),
        replace(SNAPSHOT, term=SNAPSHOT.term + 1, consistent_index=1, revision=1),
        replace(SNAPSHOT, consistent_index=1001, revision=1),
        replace(SNAPSHOT, revision=256),
        SNAPSHOT,
        naming.original("a_0000000000001000_etcd.backup", 1),
        theirs,
    ]
    assert naming.ranked(several) == several[::-1]


def test_a_snapshot_that_does_not_tell_its_term_is_ranked_by_how_far_it_reaches() -> None:
    """In a cluster that is being upgraded from etcd 3.4."""
    several = [replace(SNAPSHOT, term=term, consistent_index=at) for at, term in ((5, 0), (10, 5), (20, 0), (30, 5))]
    assert naming.ranked(several[::-1]) == several
