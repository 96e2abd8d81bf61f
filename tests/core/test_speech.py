"""TLS among members, turned on and off in a running cluster: what my etcd may do by now."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import pytest
from msgspec.structs import replace

from eco.core.decision import Memory
from eco.core.model import Instance, Presence, Running, Setup
from eco.core.sight import Known, Unknown
from eco.core.speech import Speech, among_members, is_clear, is_equipped
from eco.core.tick import alarms
from eco.core.view import View
from tests.core.scenes import POLICY
from tests.core.worlds import Book, Lies, Mine, Peer, Runs, Says, Seat, Where, World, observation

if TYPE_CHECKING:
    from eco.core.model import Observation

CLEAR, EQUIPPED, SECURE = Speech(False, False), Speech(False, True), Speech(True, True)
PEERS = tuple(Peer(name, Where.PRESENT, Says.VOTER, Seat.VOTER) for name in "bc")
running: Final = observation(World(Lies.MINE, Runs.RUNNING, Book.CONFIRMED, PEERS, mine=Mine.FOLLOWER))


def listed(o: Observation, secure: str) -> Observation:
    """These members are listed with TLS, the others in clear text."""
    assert isinstance(o.mine, Known)
    members = tuple(
        replace(m, peer_urls=(f"{'https' if m.id[-1] in secure else 'http'}://10.0.0.{m.id[-1]}:2380",))
        for m in o.mine.value.members
    )
    return replace(o, mine=Known(replace(o.mine.value, members=members)))


def equipped(o: Observation, names: str) -> Observation:
    """These peers' etcds have certificates."""
    peers = {n: Known(replace(r.value, equipped=n in names)) for n, r in o.peers.items() if isinstance(r, Known)}
    return replace(o, peers=peers)


def dark(secure: str) -> Observation:
    """No etcd runs, and my database lists these members with TLS."""
    o = observation(World(Lies.MINE, Runs.STOPPED, Book.CONFIRMED, PEERS))
    assert isinstance(o.disk, Known)
    urls = {f"m{name}": (f"{'https' if name in secure else 'http'}://10.0.0.{name}:2380",) for name in "abc"}
    disk = replace(o.disk.value, peer_urls=urls)
    return replace(o, disk=Known(disk), peers=equipped(running, "bc").peers, theirs=Unknown("nobody serves"))


@pytest.mark.parametrize(
    ("secure", "ready", "speech"),
    [
        ("", "", EQUIPPED),
        ("", "b", EQUIPPED),
        ("", "bc", SECURE),
        ("b", "b", EQUIPPED),
        ("a", "", SECURE),
        ("abc", "", SECURE),
    ],
)
def test_a_member_listens_over_tls_when_all_others_can_call_it_and_stays_with_that(
    secure: str, ready: str, speech: Speech
) -> None:
    assert among_members(View(equipped(listed(running, secure), ready)), SECURE, wanted=True) == speech


@pytest.mark.parametrize(("secure", "speech"), [("abc", EQUIPPED), ("ac", EQUIPPED), ("a", CLEAR), ("", CLEAR)])
def test_on_the_way_back_it_keeps_its_certificates_while_another_is_called_with_them(
    secure: str, speech: Speech
) -> None:
    assert among_members(View(listed(running, secure)), SECURE, wanted=False, kept=True) == speech


@pytest.mark.parametrize(("secure", "speech"), [("", EQUIPPED), ("abc", SECURE)])
def test_after_a_power_cut_every_etcd_listens_as_the_others_will_call_it(secure: str, speech: Speech) -> None:
    """All configurations say TLS, and all etcds would have certificates: the list in the databases counts."""
    assert among_members(View(dark(secure)), SECURE, wanted=True) == speech


@pytest.mark.parametrize(("secure", "speech"), [("abc", SECURE), ("a", SECURE), ("bc", EQUIPPED), ("", CLEAR)])
def test_after_a_power_cut_on_the_way_back_the_list_decides_as_well(secure: str, speech: Speech) -> None:
    assert among_members(View(dark(secure)), CLEAR, wanted=False, kept=True) == speech


def test_it_starts_in_clear_text_where_no_certificate_is_left_or_others_serve() -> None:
    alone = dark("abc")
    beside_others = replace(alone, theirs=running.mine)

    assert not among_members(View(alone), CLEAR, wanted=False, kept=False).secure
    assert not among_members(View(beside_others), CLEAR, wanted=False, kept=True).secure


def test_a_newborn_does_as_it_is_configured_and_who_knows_nothing_as_before() -> None:
    newborn = observation(World(Lies.FRESH, Runs.STOPPED, Book.EMPTY, ()))
    hanging = replace(running, mine=Unknown("no answer"))

    for wanted in (True, False):
        assert among_members(View(newborn), EQUIPPED, wanted=wanted) == Speech(wanted, wanted)
        assert among_members(View(hanging), EQUIPPED, wanted=wanted) == EQUIPPED


@pytest.mark.parametrize(("then", "now"), [("tls", "clear"), ("tls", "tls"), ("clear", "tls"), ("clear", "clear")])
def test_an_agent_without_tls_beside_a_silent_etcd_with_it_names_that(then: str, now: str) -> None:
    """It may serve its clients all the while, and is never started anew: that takes an etcd that is seen to serve."""
    setups = {"clear": Setup("3.6.14", {}), "tls": Setup("3.6.14", {"cert-file": "1"})}
    process = Running(1, 0.0, setup=setups[then])
    o = replace(running, process=process, setup=Known(setups[now]), mine=Unknown("Socket closed"))

    told = alarms(View(o), Memory(unserved_since=o.now - POLICY.leaderless), POLICY)

    (silence,) = (each for each in told if "tells me nothing" in each)
    assert ("started with TLS" in silence) == ((then, now) == ("tls", "clear"))


def test_what_an_etcd_has_certificates_for_is_seen_from_its_setup() -> None:
    old, new = Setup("3.6.14", {}), Setup("3.6.14", {"cert-file": "1", "peer-cert-file": "1"})

    assert [(is_clear(each), is_equipped(each)) for each in (old, new, None)] == [
        (True, False),
        (False, True),
        (False, False),
    ]


@pytest.mark.parametrize(
    ("name", "presence", "speech"),
    [("d", Presence.LEAVING, SECURE), ("d", Presence.PRESENT, EQUIPPED), ("c", Presence.LEAVING, EQUIPPED)],
)
def test_of_the_silent_all_are_awaited_but_who_has_left(name: str, presence: Presence, speech: Speech) -> None:
    """A StatefulSet that was scaled down keeps its claims, and their slots stay listed."""
    o = equipped(listed(running, ""), "bc")
    assert isinstance(o.group, Known)
    instances = {each.name: each for each in o.group.value.instances} | {name: Instance(name, name, presence=presence)}
    group = replace(o.group.value, instances=tuple(instances.values()))

    o = replace(o, group=Known(group), peers={**o.peers, name: Unknown("no such host")})

    assert among_members(View(o), SECURE, wanted=True) == speech
