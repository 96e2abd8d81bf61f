"""The way from one version of etcd to another: which versions lie on it, in which order the nodes go, what hinders.

The agents do each of its steps by themselves (`renewal`), as soon as a node is configured with the version. This is for
the person who configures them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec import Struct

from eco.core.setups import GOES_BACK, minor, unsound

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence


class Node(Struct, frozen=True):
    """A node as its agent shows it; `version` is "" where that is not known."""

    name: str
    version: str
    leads: bool = False
    serves: bool = True
    alarms: tuple[str, ...] = ()
    """Whatever else it tells that keeps its etcd from being started anew."""


class Plan(Struct, frozen=True):
    """`versions` are to be configured one after the other, on every node each time; `order` is that of the nodes.
    `hindrances` are sentences: while there is one, nothing begins. Without any way `versions` are none."""

    versions: tuple[str, ...]
    order: tuple[str, ...]
    hindrances: tuple[str, ...]
    back: bool = False


def plan(nodes: Sequence[Node], target: str, known: Iterable[str]) -> Plan:
    """How these nodes come to `target`. `known` are versions to stop at, the best one of each minor version."""
    numbers = sorted({minor(node.version) for node in nodes if node.version})
    goal, oldest = minor(target), numbers[0] if numbers else minor(target)
    back = bool(numbers) and goal < numbers[-1]
    best = {minor(version): version for version in known}
    between = _between(numbers[-1] if back else oldest, goal)
    done = {node.version for node in nodes} == {target}
    order = (*sorted(n.name for n in nodes if not n.leads), *sorted(n.name for n in nodes if n.leads))
    beyond = [f"this eco knows etcd up to {best[max(best)]}: upgrade eco first"] if best and goal > max(best) else []
    closed = (*_dead_ends(nodes, goal, back=back), *beyond)
    return Plan(
        versions=() if done or closed else (*(best.get(step, f"{step[0]}.{step[1]}") for step in between), target),
        order=order,
        hindrances=() if done else (*closed, *_hindrances(nodes, goal)),
        back=back,
    )


def _between(begin: tuple[int, int], goal: tuple[int, int]) -> tuple[tuple[int, int], ...]:
    """The minor versions that lie between the two."""
    if begin[0] != goal[0]:
        return ()
    step = 1 if goal[1] > begin[1] else -1
    return tuple((goal[0], number) for number in range(begin[1] + step, goal[1], step))


def _hindrances(nodes: Sequence[Node], goal: tuple[int, int]) -> Iterable[str]:
    for node in nodes:
        if not node.version or not node.serves:
            yield f"{node.name} does not serve"
        yield from (f"{node.name}: {alarm}" for alarm in node.alarms)
        if because := unsound(node.version, goal):
            yield f"{node.name}: {because}"


def _dead_ends(nodes: Sequence[Node], goal: tuple[int, int], *, back: bool) -> Iterable[str]:
    if back and goal < (GOES_BACK[0], GOES_BACK[1] - 1):
        yield f"etcd goes back to {GOES_BACK[0]}.{GOES_BACK[1] - 1} at most"
    if len({minor(node.version)[0] for node in nodes if node.version} | {goal[0]}) > 1:
        yield "another major version is another etcd"
