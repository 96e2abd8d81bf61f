"""Fleets as the scenes of tests: judged, explained on failure, replaced after one.

They do not stand in conftest.py, which pytest loads under a name of its own: whoever imported them from there would
have a second copy that no failure is told to.
"""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

import pytest

from tests.e2e.harness import Fleet
from tests.e2e.ledger import VerdictError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

FAILED = pytest.StashKey[bool]()
FLEET_BIRTH = 30
"""Seconds for a fleet that is only the scene of a test: the birth tests have the strict deadline."""
WORN = 40_000
"""Writes after which a fleet is replaced: every judgement reads them all, and a long file would take ever longer."""


def has_failed(request: pytest.FixtureRequest) -> bool:
    return bool(request.node.stash.get(FAILED, False))


def conclude(fleet: Fleet, *, failed: bool) -> None:
    """Judge it, and leave nothing running. Show the story of a failed test, else give back its disk."""
    if failed:
        print(fleet.story())  # noqa: T201 - pytest shows it with the failure
    try:
        fleet.check_promises()
    except Exception as fault:
        if not failed or isinstance(fault, VerdictError):  # what seemed late may have been a split brain
            raise
    finally:
        fleet.close()
    if not failed:
        try:
            fleet.check_logs()
        except VerdictError:  # pytest takes the test for passed, and deletes its logs
            print(fleet.story())  # noqa: T201 - as above
            raise
        fleet.forget()


class Scene:
    """One fleet for the claims of one file: replaced by a fresh one after a claim failed."""

    def __init__(
        self,
        factory: pytest.TempPathFactory,
        names: str,
        *,
        loaded: bool,
        extra: Mapping[str, Any] | None = None,
        kind: Callable[..., Fleet] = Fleet,
    ) -> None:
        self.factory = factory
        self.kind = kind
        self.names = names
        self.loaded = loaded
        self.extra = extra
        self.fleet: Fleet | None = None

    def enter(self) -> Fleet:
        if self.fleet is None:
            self.fleet = self.kind(self.factory.mktemp("scene") / "fleet", self.names, extra=self.extra)
            self.fleet.start()
            self.fleet.healthy(FLEET_BIRTH)
            if self.loaded:
                self.fleet.load()
        self.fleet.healthy(FLEET_BIRTH)
        if self.loaded:
            self.fleet.ledger.flowing()
        return self.fleet

    def leave(self, *, failed: bool) -> None:
        fleet = self.fleet
        if fleet is None:
            return
        if failed:
            self.end(failed=True)
            return
        try:
            if self.loaded:
                # Where most of the time is spent without a quorum the mean says little: `enter` has seen traffic.
                fleet.judge() if self.extra else fleet.settle()
            fleet.check_logs()
        except BaseException:
            self.end(failed=True)
            raise
        if len(fleet.ledger.book.puts) > WORN:
            self.end()

    def end(self, *, failed: bool = False) -> None:
        fleet, self.fleet = self.fleet, None
        if fleet is not None:
            conclude(fleet, failed=failed)

    @contextmanager
    def played(self, request: pytest.FixtureRequest) -> Iterator[Fleet]:
        """The fleet for one test, judged afterwards."""
        try:
            fleet = self.enter()
        except BaseException:
            self.end(failed=True)
            raise
        yield fleet
        self.leave(failed=has_failed(request))
