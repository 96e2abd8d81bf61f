"""No secret is told: in no log, journal, store, page or metric, and in no process's arguments and environment."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

import pytest

from eco.config import keyfile
from tests.e2e.harness import Fleet
from tests.e2e.patience import eventually
from tests.e2e.surfaces import drawn, surfaces
from tests.e2e.test_backups import some, stop_all
from tests.leaks import Secret, leaks, told

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from tests.e2e.harness import Node

PASSPHRASE = b"correct horse battery staple, and a little more"


class Secure(Fleet):
    """Speaks TLS, with certificates of its own making."""

    secure = True


def planted(home: Path) -> tuple[dict[str, Any], list[Secret]]:
    """Files that a configuration names and nobody may see; and that configuration, which has everybody talk a lot."""
    phrase, key = home / "passphrase", home / "snapshot.key"
    phrase.write_bytes(PASSPHRASE)
    phrase.chmod(0o600)
    made = keyfile.make(key, "today")
    extra = {
        "log": {"level": "debug"},
        "etcd": {"log-level": "debug"},
        "tls": {"passphrase-file": str(phrase)},
        "snapshot": {"encryption": {"key-file": str(key)}},
    }
    return extra, [Secret("the passphrase", PASSPHRASE, (phrase,)), Secret("the snapshots' key", made.secret, (key,))]


def authority(fleet: Fleet) -> Secret:
    """The key of the cluster's authority, which is nowhere to be read without the passphrase."""
    (record,) = fleet.store.rglob("tls/*.json")
    locked = json.loads(record.read_bytes())["key"].encode()
    return Secret.of_key("the authority's key", locked, passphrase=PASSPHRASE)


@pytest.mark.parametrize("names", ["a", pytest.param("abc", marks=pytest.mark.long)])
def test_no_secret_leaves_its_file(new_fleet: Callable[..., Fleet], tmp_path: Path, names: str) -> None:
    extra, secrets = planted(tmp_path)
    fleet = new_fleet(names, extra=extra, kind=Secure).born()
    logins = [node.data / "eco" / "secrets" / "login" for node in fleet.nodes.values()]
    eventually(lambda: all(login.exists() for login in logins), 20, "each has its copy of what they log in with")
    secrets += [*drawn(fleet, locked=True), authority(fleet)]
    fleet.leader().ask("snapshot")
    assert all(each["seal"] for each in some(fleet, 1))
    fleet[names[-1]].kill_etcd()
    fleet.healthy(within=30)

    assert all(told(home.read_bytes(), [secret]) for secret in secrets for home in secret.homes), "they can be found"
    assert leaks(surfaces(fleet), secrets) == []
    stop_all(fleet)
    assert leaks(surfaces(fleet), secrets) == []


@pytest.mark.long
def test_a_passphrase_that_comes_later_locks_what_lay_open_when_the_last_node_has_it(
    new_fleet: Callable[..., Fleet], tmp_path: Path
) -> None:
    phrase = tmp_path / "passphrase"
    phrase.write_bytes(PASSPHRASE)
    phrase.chmod(0o600)
    fleet = new_fleet("abc", kind=Secure).born()
    shared = [each for each in drawn(fleet) if each.name == "login"]

    def open_() -> bool:
        return any(b"BEGIN PRIVATE" in record.read_bytes() for record in fleet.store.rglob("tls/*.json"))

    given: list[Node] = []
    for node in fleet.nodes.values():
        assert open_()
        node.extra = {**node.extra, "tls": {"passphrase-file": str(phrase)}}
        fleet.configure(node)
        node.kill_agent()
        given.append(node)
        eventually(
            lambda: all(each.status().get("unlocks") for each in given),
            20,
            f"{node.name} has it",
            explain=fleet.picture,
        )

    eventually(lambda: not open_(), 20, "the authority's key is locked", explain=fleet.picture)
    eventually(
        lambda: not any(told(record.read_bytes(), shared) for record in fleet.store.rglob("secrets/*.json")),
        10,
        "so is what the agents log in with",
        explain=fleet.picture,
    )
    for node in fleet.nodes.values():
        assert "new certificate" in node.ask("renew-certificate")["done"]
    fleet.healthy(within=20)
