"""The facts of one look, readably: in a line, and one by one."""

from __future__ import annotations

from typing import TYPE_CHECKING, assert_never

from eco.agent.journal import as_json
from eco.cli.journal import text
from eco.core.model import Data, Running, Stopped
from eco.core.sight import Known, Unknown

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from eco.core.model import Cluster, Disk, Group, Observation, Process, RegistryView, Report
    from eco.core.sight import Sight

NAMES = ("name", "id", "number", "seq", "place", "key")
"""What tells the items of a list apart, the first that all have."""
TIME = "now"


def summary(o: Observation) -> str:
    """What the node saw, in one line."""
    return " · ".join(parts(o))


def parts(o: Observation) -> tuple[str, ...]:
    """What the node saw, one thing after another."""
    peers = (f"{name} {_peer(report)}" for name, report in sorted(o.peers.items()))
    told = (_etcd(o.process, o.mine), _disk(o.disk), _group(o.group), *peers, _registry(o.registry))
    asked = (
        "dismissed with the whole group" if o.intent.dismissed else "",
        "asked to stop" if o.intent.stopping_since is not None else "",
        "asked to leave" if o.intent.leaving_since is not None else "",
        "paused" if o.intent.paused else "",
    )
    return tuple(each for each in (*asked, *told) if each)


def facts(o: Observation) -> dict[str, str]:
    """Every fact by its path; what is empty is left out, as is the time."""
    found = {path: value for path, value in _flat(as_json(o), "") if value not in ("", "[]", "{}")}
    found.pop(TIME, None)
    return found


def changes(before: Mapping[str, str], now: Mapping[str, str]) -> Iterator[tuple[str, str, str]]:
    """(path, then, now) of what is otherwise; "" is nothing."""
    for path in sorted(before.keys() | now.keys()):
        one, other = before.get(path, ""), now.get(path, "")
        if one != other:
            yield path, one, other


def _flat(value: object, path: str) -> Iterator[tuple[str, str]]:
    match value:
        case {"known": inner, **rest} if not rest:
            yield from _flat(inner, path)
        case {"unknown": str() as because, **rest} if not rest:
            yield path, f"unknown: {because}"
        case dict() if value:
            for key, item in value.items():
                yield from _flat(item, f"{path}.{key}" if path else str(key))
        case list() if any(isinstance(item, dict) for item in value):
            for label, item in zip(_labels(value), value, strict=True):
                yield from _flat(item, f"{path}[{label}]")
        case _:
            yield path, text(value)


def _labels(items: list[object]) -> list[object]:
    """Names that last when an item goes; numbers where there are none."""
    for name in NAMES:
        labels = [item.get(name) for item in items if isinstance(item, dict)]
        if len({str(label) for label in labels if label not in (None, "")}) == len(items):
            return list(labels)
    return list(range(len(items)))


def _etcd(process: Process, mine: Sight[Cluster]) -> str:
    match process:
        case Stopped(exit=how):
            return "etcd does not run" + (f" ({how.value})" if how else "")
        case Running():
            return f"etcd runs{_role(mine)}"
        case _:
            assert_never(process)


def _role(mine: Sight[Cluster]) -> str:
    match mine:
        case Unknown(because):
            return f" and tells nothing ({because})"
        case Known(cluster):
            mine_ = cluster.mine
            role = "a learner" if mine_.is_learner else "the leader" if mine_.leader == mine_.member_id else "a voter"
            reads = "reads succeed" if cluster.readable else "reads fail"
            return f" as {role} of {len(cluster.members)}, {reads}"
        case _:
            assert_never(mine)


def _disk(disk: Sight[Disk]) -> str:
    match disk:
        case Unknown(because):
            return f"disk unknown ({because})"
        case Known(found):
            reach = (
                f" to {found.last_term}/{found.last_index}" if found.data is Data.PRESENT and found.last_index else ""
            )
            return f"data of generation {found.stamp.generation} {found.data.value}{reach}"
        case _:
            assert_never(disk)


def _group(group: Sight[Group]) -> str:
    match group:
        case Unknown(because):
            return f"provider unknown ({because})"
        case Known(found):
            return f"{len(found.instances)} listed of {found.desired}"
        case _:
            assert_never(group)


def _peer(report: Sight[Report]) -> str:
    match report:
        case Unknown(because):
            return f"unknown ({because})"
        case Known(found):
            return found.situation
        case _:
            assert_never(report)


def _registry(registry: Sight[RegistryView]) -> str:
    match registry:
        case Unknown(because):
            return f"registry unknown ({because})"
        case Known(view):
            return f"charter {view.charters[-1].number}" if view.charters else "no charter"
        case _:
            assert_never(registry)
