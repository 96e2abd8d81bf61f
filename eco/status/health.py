"""Who is well, who is not, and why: what a page comes to for the person who has just opened it.

An instance and the member that runs on it are one node here. What is wrong with a node is said by its own agent if that
answers, else by those who miss it.
"""

from __future__ import annotations

import re
from enum import Enum
from typing import TYPE_CHECKING

from msgspec import Struct
from msgspec.structs import replace

from eco.core.decision import Situation
from eco.core.model import Presence
from eco.core.seeding import listed
from eco.core.tick import CUT_OFF
from eco.core.upkeep import refusing

if TYPE_CHECKING:
    from collections.abc import Mapping

    from eco.status.page import InstanceRow, MemberRow, Page

ANSWERS = "answers"
"""The health of a member that has nothing to complain of."""


class Health(Enum):
    """How a node, or the cluster, is. The values are the sheet's classes."""

    WELL = "well"
    """It serves."""
    BUSY = "busy"
    """It does not, and is on its way, or waits for others, or for a person who works on it."""
    ILL = "ill"
    """Something is wrong with it."""


WORDS: Mapping[str, tuple[Health, str]] = {
    situation.value: told
    for situation, told in {
        Situation.LEAVING: (Health.BUSY, "is leaving the cluster"),
        Situation.STOPPING: (Health.BUSY, "is stopping"),
        Situation.PAUSED: (Health.BUSY, "is paused"),
        Situation.ALIEN: (Health.ILL, "has the data or the store of another cluster"),
        Situation.CONTRADICTION: (Health.ILL, "serves beside a newer generation"),
        Situation.CHARTERED: (Health.BUSY, "begins a new generation"),
        Situation.SUPERSEDED: (Health.BUSY, "holds the data of an earlier generation"),
        Situation.FROZEN: (Health.BUSY, "keeps its data still for a recovery"),
        Situation.SERVING: (Health.WELL, "serves"),
        Situation.CATCHING_UP: (Health.BUSY, "is catching up"),
        Situation.DEGRADED: (Health.ILL, "takes no part"),
        Situation.DORMANT: (Health.ILL, "does not run its etcd"),
        Situation.DAMAGED: (Health.ILL, "has damaged data"),
        Situation.ABSENT: (Health.BUSY, "has no data yet, and joins"),
        Situation.RESEEDING: (Health.BUSY, "prepares a recovery"),
        Situation.BEREFT: (Health.ILL, "has lost its data, as all others have"),
        Situation.NEWBORN: (Health.BUSY, "awaits the birth of the cluster"),
        Situation.BLIND: (Health.ILL, "lacks its volume, the store, the provider or a login"),
        Situation.WAITING_FOR_QUORUM: (Health.BUSY, "awaits a quorum"),
    }.items()
}
"""What each situation means to somebody who does not know the words: how the node is, and what it does."""


class Node(Struct, frozen=True):
    """A node as the page knows it. `does` goes on after its name, `why` is a sentence of its own; `lag` is how many
    raft entries it has yet to apply."""

    name: str
    health: Health
    does: str
    why: str
    situation: str = ""
    instance: InstanceRow | None = None
    member: MemberRow | None = None
    lag: int | None = None

    @property
    def role(self) -> str:
        """`leader`, `voter`, `learner`, or "" where it is no member."""
        if self.member is None:
            return ""
        return "leader" if self.member.leader else self.member.role


class Verdict(Struct, frozen=True):
    """How the cluster is, in a sentence."""

    health: Health
    says: str


def nodes(page: Page) -> tuple[Node, ...]:
    """Every instance and every member, by name."""
    members = {row.name or _newcomer(page, row): row for row in page.members}
    instances = {row.name: row for row in page.instances if row.name in members or not _has_left(row)}
    furthest = max((row.raft_index or 0 for row in page.members), default=0)
    seen = (_node(name, instances.get(name), members.get(name), furthest) for name in sorted({*members, *instances}))
    return tuple(_from_afar(node, page.report.name) if CUT_OFF in page.alarms else node for node in seen)


def _newcomer(page: Page, member: MemberRow) -> str:
    """What to call a member that has not told its name yet: the one instance at its address that is no other member."""
    named = {row.name for row in page.members}
    there = (row.name for row in page.instances if f"//{row.address}:" in re.sub(r"[][]", "", member.peer_url))
    names = [name for name in there if name not in named]
    return names[0] if len(names) == 1 else member.id


def _has_left(row: InstanceRow) -> bool:
    return row.presence == Presence.LEAVING.value and not row.situation


def _from_afar(node: Node, me: str) -> Node:
    """The node as somebody should see it who knows that the silence is his own."""
    if node.name == me:
        return replace(node, health=Health.ILL, does="is cut off", why="look at its network")
    if node.instance is not None and not node.situation:
        return replace(node, health=Health.BUSY, does="cannot be reached from here", why=node.instance.because)
    return node


def verdict(page: Page, everybody: tuple[Node, ...]) -> Verdict:
    """What there is to say first."""
    ill = [node for node in everybody if node.health is Health.ILL]
    busy = [node for node in everybody if node.health is Health.BUSY]
    wanted = max(len(everybody), page.desired or 0)
    if outage := _outage(page):
        return Verdict(Health.ILL, outage)
    if ill:
        return Verdict(Health.ILL, f"The cluster serves, but {_told(ill, 'are ill')}")
    if busy:
        return Verdict(Health.BUSY, f"The cluster serves, and {_told(busy, 'are not there yet')}")
    if page.alarms:
        return Verdict(Health.BUSY, "The cluster serves, and something needs a look")
    if len(everybody) < wanted:
        return Verdict(Health.BUSY, f"The cluster serves, with {len(everybody)} of {wanted} nodes")
    return Verdict(Health.WELL, f"All {wanted} nodes serve" if wanted > 1 else "The only node serves")


def _outage(page: Page) -> str:
    """What keeps clients from writing through any node; "" when nothing does."""
    if CUT_OFF in page.alarms:
        return f"The cluster serves, but {page.report.name} is cut off from it"
    if not any(row.serving or row.situation == Situation.SERVING.value for row in page.instances):
        return f"The cluster does not serve, as far as {page.report.name} can see"
    return "The cluster takes no writes" if refusing(page.alarms) else ""


def _told(some: list[Node], several: str) -> str:
    return f"{some[0].name} {some[0].does}" if len(some) == 1 else f"{listed([node.name for node in some])} {several}"


def _node(name: str, instance: InstanceRow | None, member: MemberRow | None, furthest: int) -> Node:
    health, does, why = _state(instance, member)
    applied = member.applied_index if member is not None else None
    lag = None if applied is None else max(0, furthest - applied)
    return Node(name, health, does, why, instance.situation if instance is not None else "", instance, member, lag)


def _state(instance: InstanceRow | None, member: MemberRow | None) -> tuple[Health, str, str]:
    etcd = member.health if member is not None else ""
    if instance is None:
        return (
            Health.ILL,
            "is gone from the group",
            f"the provider does not list it, and it is a member yet; its etcd: {etcd}",
        )
    if not instance.situation and etcd == ANSWERS:
        return (
            Health.ILL,
            "has lost its agent",
            f"its etcd serves on, and its agent cannot be asked ({instance.because})",
        )
    if not instance.situation:
        return Health.ILL, "does not answer", f"it is off, or cut off from here ({instance.because})"
    return _reported(instance, etcd)


def _reported(instance: InstanceRow, etcd: str) -> tuple[Health, str, str]:
    if instance.doubted:
        return Health.ILL, "may hold wrong data", "the members' data differs at the same revision"
    if instance.rewriting:
        return Health.BUSY, "is being defragmented", instance.because
    if instance.barred and instance.situation == Situation.DAMAGED.value:
        return Health.ILL, "has data that must not be started", instance.because
    health, does = WORDS.get(instance.situation, (Health.BUSY, f"is {instance.situation}"))
    if health is Health.WELL and etcd not in {"", ANSWERS}:
        return Health.ILL, "has trouble with its etcd", etcd
    return health, does, instance.because
