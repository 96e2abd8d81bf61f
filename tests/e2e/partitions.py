"""What the stories of network faults have in common: a fleet whose wires can be cut, and how they are.

Cuts are between nodes alone: clients, and so the ledger and the recorder, reach every node all the time, which is
the harder case, since whoever serves wrongly is found out. Neither the provider nor the store is behind the network.
"""

from __future__ import annotations

import time
from contextlib import contextmanager
from itertools import permutations, product
from typing import TYPE_CHECKING, Any

from tests.e2e.gateway import NoAnswerError
from tests.e2e.harness import Fleet, Node
from tests.e2e.netns import Network, Way, Weather
from tests.e2e.patience import eventually
from tests.e2e.recovery import QUICK, others

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping
    from pathlib import Path

    from tests.e2e.gateway import Listed

TTL = 4.0
"""Seconds after which these fleets' agents call a silent voter unhealthy."""
PATIENCE = 10.0
"""Seconds for which a recovery waits for nodes of which nothing is heard: the longest of their patiences, but for the
one with which the registry's sign of life is watched."""
EAGER: Mapping[str, Any] = {
    **QUICK,
    "unhealthy-member-ttl": f"{TTL:g}s",
    "recovery": "available",
    "recovery-patience": f"{PATIENCE:g}s",
    "snapshot": {"interval": "3s"},
}
"""Whatever an agent may do after a while, it does soon."""
LONGER = TTL + 3
STRENGTH = 20.0
"""Seconds after a heal within which everybody takes part again."""


class Parted(Fleet):
    """A fleet on a network of its own; whoever uses it stands in the hub."""

    def __init__(
        self,
        directory: Path,
        names: Iterable[str] = "abc",
        *,
        network: Network,
        desired: int | None = None,
        extra: Mapping[str, Any] | None = None,
    ) -> None:
        self.network = network
        super().__init__(directory, names, desired=desired, extra=extra)

    def fresh_address(self) -> str:
        """An address in a namespace of its own."""
        return self.network.fresh()

    def add(self, name: str, *, listed: bool = True, extra: Mapping[str, Any] | None = None) -> Node:
        node = super().add(name, listed=listed, extra=extra)
        node.place = self.network.nodes[node.address].entered
        return node

    def readdress(self, name: str) -> str:
        address = super().readdress(name)
        self[name].place = self.network.nodes[address].entered
        return address

    def cut(self, ways: Iterable[Way], what: str) -> float:
        """From here on nothing passes by exactly these ways; when that was."""
        self.network.cut(ways)
        self.timeline.note(f"cut: {what}")
        return time.monotonic()

    def heal(self) -> float:
        """Everybody hears everybody again; when that was."""
        return self.cut((), "nothing")

    def roughen(self, weather: Weather, seed: int = 0) -> float:
        """Every way between two nodes leads over a wire with this weather; when that began."""
        self.network.roughen(apart(*([node] for node in self.nodes.values())), weather, seed)
        self.timeline.note(f"{weather}, seed {seed}")
        return time.monotonic()

    def smooth(self) -> float:
        """Every way is as good as it was; when that was."""
        self.network.smooth()
        self.timeline.note("fair weather")
        return time.monotonic()

    def healthy(self, within: float, names: Iterable[str] | None = None) -> list[Listed]:
        """As ever; of more instances than are desired, any that make up the number."""
        if names is None and len(self.group.entries) > self.group.desired:
            names = eventually(self._full, within, f"there are {self.group.desired} voters", explain=self.picture)
        return super().healthy(within, names)

    def _full(self) -> list[str]:
        names = [member.name for member in self.members() if member.name and not member.is_learner]
        return names if len(names) == self.group.desired else []

    def man(self) -> None:
        """Have a fourth instance wait to take the place of whoever falls silent."""
        if "d" not in self.nodes:
            self.add("d")
            self.group.publish()
            self["d"].revive()
        waiting = [node for node in self.nodes.values() if node.name not in self.ids()]
        waiting[0].explains("I wait to replace one", STRENGTH)

    def close(self) -> None:
        """Its wires are another's afterwards."""
        self.network.cut(())
        self.network.smooth()
        super().close()


# ---------------------------------------------------------------- ways


def towards(senders: Iterable[Node], receivers: Iterable[Node], port: int = 0) -> set[Way]:
    """Every way from one of these to one of those."""
    pairs = product([node.address for node in senders], [node.address for node in receivers])
    return {Way(sender, receiver, port) for sender, receiver in pairs}


def apart(*sides: Iterable[Node], port: int = 0) -> set[Way]:
    """Every way from one side to another."""
    pairs = permutations([list(side) for side in sides], 2)
    return {way for here, there in pairs for way in towards(here, there, port)}


def all_apart(fleet: Parted) -> set[Way]:
    """Nobody hears anybody."""
    return apart(*([node] for node in fleet.nodes.values()))


def follower_apart(fleet: Parted) -> set[Way]:
    """A follower and the others do not hear each other."""
    follower = fleet.followers()[0]
    return apart([follower], others(fleet, follower))


def leader_apart(fleet: Parted) -> set[Way]:
    """The leader and the others do not hear each other."""
    leader = fleet.leader()
    return apart([leader], others(fleet, leader))


def leader_deaf(fleet: Parted) -> set[Way]:
    """The leader is heard, and hears nobody."""
    leader = fleet.leader()
    return towards(others(fleet, leader), [leader])


def follower_deaf(fleet: Parted) -> set[Way]:
    """A follower does not hear the leader, which hears it."""
    return towards([fleet.leader()], fleet.followers()[:1])


def chain(fleet: Parted) -> set[Way]:
    """The leader and a follower do not hear each other, and both hear the third: two majorities that overlap."""
    return apart([fleet.leader()], fleet.followers()[:1])


def ring(fleet: Parted) -> set[Way]:
    """Everybody is heard by its successor alone."""
    voters = [fleet.leader(), *fleet.followers()]
    return {way for at, node in enumerate(voters) for way in towards([node], [voters[at - 1]])}


# ---------------------------------------------------------------- faults beside


def provider_down(fleet: Fleet) -> None:
    for name in fleet.nodes:
        fleet.group.lose(name)


def provider_empty(fleet: Fleet) -> None:
    for name in fleet.nodes:
        fleet.group.tell(name, {}, fleet.group.desired)


def store_down(fleet: Fleet) -> None:
    fleet.lose_store()


@contextmanager
def failing(fleet: Fleet, fault: Callable[[Fleet], None]) -> Iterator[None]:
    """Provider or store fail meanwhile."""
    fault(fleet)
    fleet.timeline.note(fault.__name__)
    try:
        yield
    finally:
        if fault is store_down:
            fleet.find_store()
        fleet.group.publish()


# ---------------------------------------------------------------- claims


def etcds(nodes: Iterable[Node]) -> list[int | None]:
    return [node.etcd_pid() for node in nodes]


def term(node: Node) -> int | None:
    """The term that its etcd is in, None when it does not say."""
    try:
        return node.etcd.standing(1).term
    except NoAnswerError:
        return None


def voters_ever(fleet: Fleet) -> set[str]:
    """The member ids of all that ever were, or were about to be, voters."""
    return {voter["member_id"] for roster in fleet.rosters() for voter in roster["voters"]} | set(fleet.ids().values())


class Unharmed:
    """What a fault of the network must leave as it was: members, processes, generation."""

    def __init__(self, fleet: Parted) -> None:
        self.fleet = fleet
        self.ids = fleet.ids()
        self.charters = fleet.charters()
        self.etcds = etcds(fleet.nodes.values())
        self.since = fleet.ledger.flowing()

    def check(self, healed: float, within: float) -> None:
        """Writes are acknowledged `within` seconds of the heal, everybody takes part soon after, nothing has changed.

        What clients were told meanwhile is judged where the fleet is.
        """
        fleet = self.fleet
        back = fleet.ledger.resumed(healed, within) - healed
        fleet.healthy(STRENGTH)
        strong = time.monotonic() - healed
        fleet.ledger.flowing()
        gap = fleet.ledger.longest_gap(self.since, healed)
        print(f"gap {gap:.1f} s; after the heal: service {back:.1f} s, full strength {strong:.1f} s")  # noqa: T201 - pytest -rP shows it
        assert fleet.ids() == self.ids
        assert fleet.charters() == self.charters
        assert etcds(fleet.nodes.values()) == self.etcds
