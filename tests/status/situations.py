"""Bad days, and a healthy cluster, in which somebody opens the page for the first time, played by real agents.

What the page has to say of each is checked in test_status_sheet.py; their pictures in docs/pictures are made by
`make pictures`.
"""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING

from msgspec import Struct

from eco.sim.script_reader import read
from eco.sim.script_stage import rehearse

if TYPE_CHECKING:
    from eco.status.page import Page


class Prepared(Struct, frozen=True):
    """A situation: what happened, whose page is `asked`, who is `ill`, and what the first lines have to say."""

    title: str
    story: str
    asked: str
    ill: tuple[str, ...]
    says: tuple[str, ...]
    settings: str = ""


PREPARED = {
    "healthy": Prepared("All is well", "", "a", (), ("All 3 nodes serve",)),
    "off": Prepared(
        "A machine is off", "power off b\nwait 20s", "a", ("b",), ("b does not answer", "it is off, or cut off")
    ),
    "damaged": Prepared(
        "A disk is damaged", "spoil b\nexpect b DAMAGED within 1m", "a", ("b",), ("b has damaged data",)
    ),
    "unmounted": Prepared(
        "A volume is not mounted",
        "unmount b\nexpect b BLIND within 1m\nwait 5s",
        "c",
        ("b",),
        ("this directory is empty", "not known to be the one that held my data"),
    ),
    "misconfigured": Prepared(
        "A setting is wrong",
        "misconfigure b\nwait 1m",
        "a",
        ("b",),
        ("b does not run its etcd", "unrecognized feature gate"),
    ),
    "paused": Prepared(
        "Somebody works on a node", "pause b\nwait 20s", "a", ("b",), ("b is paused", "for maintenance")
    ),
    "joining": Prepared(
        "A node has lost its disk and joins anew",
        "wipe b\nexpect b CATCHING_UP within 1m\nwait 2s",
        "a",
        ("b",),
        ("b is catching up", "has lost its data"),
    ),
    "full": Prepared(
        "The database is full",
        "fault fill for 2s dice 1\nwait 20s",
        "a",
        ("a", "b", "c"),
        ("The cluster takes no writes", "NOSPACE"),
        settings="seed 1",
    ),
    "different": Prepared(
        "The members hold different data",
        "fault alter for 2s dice 1\nfault alter for 2s dice 0\nwait 16m",
        "c",
        ("a", "b", "c"),
        ("the members' data differs",),
        settings="seed 1",
    ),
    "no-provider": Prepared(
        "The provider cannot be asked",
        "provider down\nwait 2m",
        "a",
        (),
        ("The cluster serves, and something needs a look", "the provider cannot be asked"),
    ),
    "no-quorum": Prepared(
        "Two of three machines are off",
        "power off b, c\nwait 1m",
        "a",
        ("b", "c"),
        ("The cluster does not serve", "b does not answer", "c does not answer", "awaiting b and c"),
    ),
    "cut-off": Prepared(
        "A node is cut off, and its own page is looked at",
        "cut off c\nwait 90s",
        "c",
        ("c",),
        ("The cluster serves, but c is cut off from it", "a cannot be reached from here"),
    ),
    "no-store": Prepared(
        "The store cannot be reached",
        "store down\nwait 1m",
        "a",
        (),
        ("The cluster serves, and something needs a look", "the store cannot be asked"),
    ),
    "bereft": Prepared(
        "Every disk is lost, and there is no snapshot",
        "wipe a, b, c\nexpect a, b, c BEREFT within 2m",
        "b",
        ("a", "b", "c"),
        ("The cluster does not serve", "no snapshot is left", "eco recover --accept-data-loss"),
        settings="with snapshot-interval 0",
    ),
}


@cache
def page(name: str) -> Page:
    """What the asked node shows then."""
    what = PREPARED[name]
    played = rehearse(read(f"machines a, b, c\n{what.settings}\nbegin healthy\nlead a\nwait 2m\n{what.story}"))
    assert not played.because, played.because
    return played.pages[what.asked]
