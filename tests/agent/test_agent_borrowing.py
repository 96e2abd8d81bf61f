"""A newcomer while TLS is being turned off among members: it gets a certificate, or says what to do."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.agent.borrowing import PATIENCE, Borrowing
from eco.agent.credentials import Credentials, Wish, left_behind
from eco.core.model import Setup
from eco.core.sight import Known, Unknown
from eco.registry import Registry
from eco.testing import MemoryStore
from eco.tls.names import Identity, Role
from tests.core.test_speech import PEERS, listed, running
from tests.core.worlds import Book, Lies, Runs, World, observation

if TYPE_CHECKING:
    from pathlib import Path

    from eco.core.model import Observation


@pytest.fixture
def registry() -> Registry:
    return Registry(MemoryStore(), "prod", "a")


def credentials(home: Path, registry: Registry) -> Credentials:
    return Credentials(home, registry, Identity("prod", Role.NODE, home.name), Wish(86400.0))


def newcomer(secure: str) -> Observation:
    """I have nothing, the registry tells of an authority, and of those that serve these are listed with TLS."""
    o = observation(World(Lies.FRESH, Runs.STOPPED, Book.CONFIRMED, PEERS))
    assert isinstance(o.registry, Known)
    registry = Known(replace(o.registry.value, authority=1))
    return replace(o, registry=registry, theirs=listed(running, secure).mine, setup=Known(Setup("3.6.14", {})))


async def borrowed(home: Path, registry: Registry, o: Observation) -> Borrowing:
    borrowing = Borrowing(credentials(home, registry), lambda me: (me.address,), lambda: None)
    borrowing.seen(o)
    await borrowing.turn()
    return borrowing


@pytest.mark.parametrize(("secure", "gets"), [("bc", True), ("c", True), ("", False)])
async def test_a_newcomer_gets_a_certificate_while_a_member_is_called_over_tls(
    tmp_path: Path, registry: Registry, secure: str, *, gets: bool
) -> None:
    await credentials(tmp_path / "b", registry).begin(("10.0.0.2",), lived=True)

    await borrowed(tmp_path / "a", registry, newcomer(secure))

    assert bool(left_behind(tmp_path / "a").cert) == gets


async def test_a_node_that_alone_lacks_tls_in_its_configuration_gets_none(tmp_path: Path, registry: Registry) -> None:
    """It would be sent all data in clear text."""
    await credentials(tmp_path / "b", registry).begin(("10.0.0.2",), lived=True)
    unheard = replace(newcomer("bc"), peers=dict.fromkeys("bc", Unknown("it speaks TLS")))

    await borrowed(tmp_path / "a", registry, unheard)

    assert not left_behind(tmp_path / "a").cert


async def test_without_an_authority_none_is_made_and_a_person_hears_what_to_do(
    tmp_path: Path, registry: Registry
) -> None:
    o = newcomer("bc")
    borrowing = await borrowed(tmp_path / "a", registry, o)
    assert borrowing.told() == ()

    borrowing.seen(replace(o, now=o.now + PATIENCE))

    assert await registry.authorities() == ()
    (alarm,) = borrowing.told()
    assert "b and c" in alarm
    assert "write `peer-transport-security` back" in alarm

    borrowing.seen(replace(listed(running, "bc"), now=o.now + PATIENCE))
    assert borrowing.told() == ()
