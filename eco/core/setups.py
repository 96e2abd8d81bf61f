"""Which setup may follow which: etcd's own rule for upgrades, and the bound on restarts for new settings.

A member whose cluster has come up to a minor version refuses to start with an earlier one, and one that is two ahead
of the others is refused by them (etcd's server/etcdserver/api/membership/downgrade.go and api/rafthttp).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

    from eco.core.model import Running, Setup

FIRST_REST, LONGEST_REST = 10.0, 86400.0
"""Seconds for which an etcd runs at least between two restarts for new settings: after the first, and at most."""

SOUND_LEARNERS = "3.5.24"
"""The first etcd whose database knows who was promoted (etcd issue 19557): 3.6 counts the members by it, and ends over
too many learners."""

GOES_BACK = (3, 6)
"""The first minor version that can be made to give its data to the one before."""

FORGOTTEN = 7 * LONGEST_REST
"""Seconds for which an etcd has run when earlier such restarts do not count any more."""


def rest(renewals: int) -> float:
    """For how many seconds an etcd runs before it is started anew, after so many restarts for new settings in a row."""
    return min(FIRST_REST * 2 ** (min(renewals, 20) - 1), LONGEST_REST) if renewals else 0.0


def renewals(before: Running | None, setup: Setup | None, now: float) -> int:
    """How many restarts for new settings in a row an etcd stands for that is started now, after the one `before`."""
    if before is None:
        return 0
    earlier = before.renewals if now - before.since < FORGOTTEN else 0
    return earlier + bool(before.setup and setup and before.setup.differing(setup))


def objection(then: str, now: str, members: Iterable[str], allowed: str = "") -> str:
    """Why a member must not go from version `then` to `now` among `members` of these versions; "" when it may.

    `allowed` is the version that etcd was told to go back to.
    """
    old, new = minor(then), minor(now)
    if old == new:
        return ""
    if new < old:
        if allowed and minor(allowed) == new:
            return ""
        can = old >= GOES_BACK and new == (old[0], old[1] - 1)
        unless = f" unless it was told to: etcdctl downgrade enable {new[0]}.{new[1]}.0" if can else ""
        return f"etcd {then} runs and {now} is configured: etcd never goes back by a minor version{unless}"
    versions = (then, *members)
    oldest = min(versions, key=minor)
    if new > _after(oldest):
        return f"etcd {now} is configured and {oldest or 'an unknown one'} runs: etcd goes up by one minor version"
    return next(filter(None, (unsound(each, new) for each in versions)), "")


def leap(served: str, now: str) -> str:
    """Why version `now` is not started on data of version `served`; "" when it may be. The way back
    etcd refuses by itself, and harms nothing by trying."""
    if not served or minor(now) <= (between := _after(served)):
        return ""
    return f"etcd {now} is configured and my data is of {served}: go to {between[0]}.{between[1]} first, on every node"


def _after(version: str) -> tuple[int, int]:
    major, number = minor(version)
    return major, number + 1


def unsound(version: str, goal: tuple[int, int]) -> str:
    """Why a member of this version must not go to the minor version `goal` at once; "" when it may."""
    if minor(version) != (3, 5) or goal <= (3, 5) or _patch(version) >= _patch(SOUND_LEARNERS):
        return ""
    return f"etcd {version} runs: go to {SOUND_LEARNERS} or later first, for 3.6 may refuse its list of members"


def _patch(version: str) -> int:
    number = version.split("-", maxsplit=1)[0].split(".")[2:3]
    return int(number[0]) if number and number[0].isdecimal() else 0


def minor(version: str) -> tuple[int, int]:
    """`3.6.14` as (3, 6); (0, 0) where it is not known."""
    major, _, rest_ = version.partition(".")
    number = rest_.partition(".")[0]
    return (int(major), int(number)) if major.isdecimal() and number.isdecimal() else (0, 0)
