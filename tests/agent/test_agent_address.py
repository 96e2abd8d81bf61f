from __future__ import annotations

import json
import logging
from typing import TYPE_CHECKING

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from msgspec.structs import replace

from eco.agent.address import note, omitted, recall, struck_off
from eco.core.model import Group, Instance, Presence, RegistryView, Roster, Voter
from eco.core.sight import Known, Unknown
from tests.core.scenes import founding
from tests.power import mounted

if TYPE_CHECKING:
    from pathlib import Path

GROUP = (
    Instance("a", "10.0.0.1"),
    Instance("b", "fd00::2", client_port=1, peer_port=2, status_port=3, presence=Presence.LEAVING),
)
RIGHT = {"version": 1, "instances": [{"name": "a", "address": "10.0.0.1"}]}


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "group.json"


def test_what_was_noted_is_recalled(path: Path) -> None:
    note(path, GROUP)
    note(path, GROUP[:1])
    note(path, GROUP)

    assert recall(path) == GROUP
    assert [file.name for file in path.parent.iterdir()] == ["group.json"]


def test_what_was_noted_outlives_a_power_cut(tmp_path: Path) -> None:
    """The provider may be the last to come back, and without an address no etcd is started."""
    with mounted(tmp_path / "disk") as cut:
        note(tmp_path / "disk" / "group.json", GROUP)

        cut()

        assert recall(tmp_path / "disk" / "group.json") == GROUP


def test_where_a_name_led_is_not_remembered(path: Path) -> None:
    """A pod that is made anew has another address, and the others have, too."""
    note(path, (replace(GROUP[0], ips=("10.244.0.7",)),))
    assert recall(path) == GROUP[:1]


def test_who_has_no_memory_says_nothing(path: Path, caplog: pytest.LogCaptureFixture) -> None:
    assert recall(path) == ()
    assert caplog.records == []


@pytest.mark.parametrize(
    "raw",
    [
        b"",
        b"{",
        b"null",
        b"[]",
        b"{}",
        b"\xff",
        b"[" * 100_000,
        json.dumps({**RIGHT, "version": 2}).encode(),
        json.dumps({"instances": {}}).encode(),
        json.dumps({"instances": [{"name": "a"}]}).encode(),
        json.dumps({"instances": [{"name": 1, "address": "10.0.0.1"}]}).encode(),
        json.dumps({"instances": [{"name": "a", "address": "10.0.0.1", "peer_port": "2380"}]}).encode(),
        json.dumps({"instances": [{"name": "a", "address": "10.0.0.1", "presence": "absent"}]}).encode(),
    ],
)
def test_hostile_content_is_not_used_and_said(raw: bytes, path: Path, caplog: pytest.LogCaptureFixture) -> None:
    path.write_bytes(raw)

    assert recall(path) == ()

    assert [record.levelno for record in caplog.records] == [logging.WARNING]
    assert "group.json" in caplog.text


@given(
    raw=st.binary(max_size=200)
    | st.recursive(st.none() | st.integers() | st.text(), st.lists).map(repr).map(str.encode)
)
@settings(suppress_health_check=[HealthCheck.function_scoped_fixture], max_examples=25, deadline=None)
def test_no_content_makes_it_fail(raw: bytes, path: Path) -> None:
    path.write_bytes(raw)

    assert recall(path) == ()


def test_a_newer_agents_further_fields_are_passed_over(path: Path) -> None:
    path.write_text(json.dumps({**RIGHT, "colour": "blue"}))

    assert recall(path) == GROUP[:1]


def test_a_memory_that_is_no_file_is_said(path: Path, caplog: pytest.LogCaptureFixture) -> None:
    path.mkdir()

    assert recall(path) == ()
    note(path, GROUP)

    assert len(caplog.records) == 2


def test_where_nothing_can_be_noted_the_old_memory_stays(path: Path, caplog: pytest.LogCaptureFixture) -> None:
    note(path, GROUP)
    path.with_name("group.json.tmp").mkdir()

    note(path, GROUP[:1])

    assert recall(path) == GROUP
    assert "could not be remembered" in caplog.text


def test_voters_taken_off_a_written_list_are_remembered_where_they_were() -> None:
    """Not d, whose address is another's now, nor e, whose address says nothing."""
    urls = {"a": "http://10.0.0.1:2380", "b": "http://[fd00::2]:2", "d": "http://10.0.0.9:2380", "e": "unix://e:x"}
    founders = tuple(Voter(name, f"m{name}", (url,)) for name, url in urls.items())
    registry = Known(RegistryView("r", "k", "", (founding(founders=founders),)))
    group = Group((Instance("a", "10.0.0.1"), Instance("f", "10.0.0.9")), 2, operated=True)

    assert [each.name for each in struck_off(registry, Known(group))] == ["b", "d"], "f may be d, renamed"
    (was,) = struck_off(registry, Known(group), heard={"f"})
    assert (was.name, was.address, was.peer_port) == ("b", "fd00::2", 2)
    assert struck_off(registry, Known(Group(group.instances, 2))) == ()
    assert struck_off(Unknown("away"), Known(group)) == struck_off(registry, Unknown("away")) == ()


def test_of_those_that_a_provider_omits_only_who_may_still_vote_is_asked() -> None:
    """Not b, which was removed, nor c, which is gone."""
    a, b, c, d, e = (Voter(name, f"m{name}", (f"http://{name}:2380",)) for name in "abcde")
    rosters = (Roster(1, 1, "n", (a, c, d), "a", "", "", confirmed=True), Roster(1, 2, "o", (a, c, d, e), "a", "", ""))
    registry = Known(RegistryView("r", "k", "", (founding(founders=(a, b, c, d)),), rosters))
    listed = (Instance("a", "a", status_port=9),)

    asked = omitted(registry, Known(Group(listed, 3, gone=("c",))))

    assert [(each.address, each.status_port) for each in asked] == [("d", 9), ("e", 9)]
    by_a_person = omitted(registry, Known(Group(listed, 1, gone=("c",), operated=True)))
    assert [each.name for each in by_a_person] == ["c", "d", "e"]
    assert struck_off(registry, Known(Group(listed, 1, operated=True))) == by_a_person, "years leave hundreds like b"
