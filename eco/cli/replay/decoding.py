"""JSON back into what went into a tick: the inverse of `eco.agent.journal.as_json`, for hostile text.

A journal may have been written by an older or a newer eco, or by anybody. Types and enums are checked
strictly. A fact that stands there and that this eco does not know, or that it knows and that does not stand
there, is not passed over in silence: `gaps` names it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, TypeVar, cast

import msgspec

from eco.agent.journal import as_json
from eco.core.decision import Cautions, Lack, Memory, Situation
from eco.core.model import (
    ArchiveView,
    Cluster,
    Disk,
    Group,
    Instance,
    Intent,
    Member,
    MemberStatus,
    Observation,
    Process,
    RegistryView,
    Report,
    Running,
    Setup,
    Stopped,
    Upkeep,
    Work,
)
from eco.core.policy import Policy
from eco.core.sight import Known, Sight, Unknown
from eco.errors import Corrupt

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    Read = Callable[[object], Any]

T = TypeVar("T")


def observation(raw: object) -> Observation:
    """A line's `facts`. Raises `Corrupt`, naming the fact that is none."""
    return Observation(**_each(raw, Observation, _OBSERVATION, "facts"))


def memory(raw: object) -> Memory:
    """The memory that went into the tick. Raises `Corrupt`."""
    return Memory(**_each(raw, Memory, _MEMORY, "memory"))


def policy(raw: object) -> Policy:
    """The durations that the node decided by. Raises `Corrupt`."""
    try:
        return cast("Policy", _plain(Policy)(raw))
    except Corrupt as fault:
        raise Corrupt(f"policy: {fault}") from fault


def gaps(raw: object, read: object, path: str) -> Iterator[str]:
    """What stands in `raw` and was not `read`, or was read and does not stand there, each as a clause."""
    yield from _gaps(raw, as_json(read), path)


def _gaps(raw: object, read: object, path: str) -> Iterator[str]:
    if isinstance(raw, dict) and isinstance(read, dict):
        yield from (f"{path}.{key} is unknown to this eco" for key in raw.keys() - read.keys())
        yield from (f"{path}.{key} was not recorded" for key in read.keys() - raw.keys())
        for key in raw.keys() & read.keys():
            yield from _gaps(raw[key], read[key], f"{path}.{key}")
    elif isinstance(raw, list) and isinstance(read, list):
        for number, (one, other) in enumerate(zip(raw, read, strict=False)):
            yield from _gaps(one, other, f"{path}.{number}")


def _each(raw: object, kind: Any, readers: Mapping[str, Read], what: str) -> dict[str, Any]:
    """Those fields of `kind` that stand in `raw`; every one without a default has to."""
    if not isinstance(raw, dict):
        raise Corrupt(f"{what}: not an object")
    found: dict[str, Any] = {}
    for name in readers.keys() & raw.keys():
        try:
            found[name] = readers[name](raw[name])
        except Corrupt as fault:
            raise Corrupt(f"{what}.{name}: {fault}") from fault
    needed = kind.__struct_fields__[: len(kind.__struct_fields__) - len(kind.__struct_defaults__)]
    if missing := next((name for name in needed if name not in raw), None):
        raise Corrupt(f"{what}.{missing}: not there")
    return found


def _plain(kind: Any) -> Read:
    def plain(raw: object) -> Any:
        try:
            return msgspec.convert(raw, kind, str_keys=True)
        except (msgspec.ValidationError, UnicodeEncodeError) as fault:
            raise Corrupt(str(fault)) from fault

    return plain


def _sight(read: Callable[[object], T]) -> Callable[[object], Sight[T]]:
    def sight(raw: object) -> Sight[T]:
        match raw:
            case {"known": value}:
                return Known(read(value))
            case {"unknown": str() as because}:
                return Unknown(because)
            case _:
                raise Corrupt("neither known nor unknown")

    return sight


def _by_name(read: Callable[[object], T]) -> Callable[[object], dict[str, T]]:
    def by_name(raw: object) -> dict[str, T]:
        if not isinstance(raw, dict):
            raise Corrupt("not an object")
        return {str(name): read(value) for name, value in raw.items()}

    return by_name


def _process(raw: object) -> Process:
    kind = Running if isinstance(raw, dict) and "pid" in raw else Stopped
    return cast("Process", _plain(kind)(raw))


def _cluster(raw: object) -> Cluster:
    return Cluster(**_each(raw, Cluster, _CLUSTER, "cluster"))


_CLUSTER: dict[str, Read] = {
    "mine": _plain(MemberStatus),
    "members": _plain(tuple[Member, ...]),
    "readable": _plain(bool),
    "statuses": _by_name(_sight(_plain(MemberStatus))),
}
_OBSERVATION: dict[str, Read] = {
    "now": _plain(float),
    "me": _plain(str),
    "cluster": _plain(str),
    "group": _sight(_plain(Group)),
    "disk": _sight(_plain(Disk)),
    "process": _process,
    "registry": _sight(_plain(RegistryView)),
    "instance": _plain(Instance | None),
    "peer_url": _plain(str),
    "peers": _by_name(_sight(_plain(Report))),
    "probes": _by_name(_sight(_plain(bool))),
    "namesake": _plain(Report | None),
    "mine": _sight(_cluster),
    "theirs": _sight(_cluster),
    "archive": _sight(_plain(ArchiveView)),
    "work": _plain(Work),
    "intent": _plain(Intent),
    "setup": _sight(_plain(Setup)),
    "upkeep": _plain(Upkeep),
}
_MEMORY: dict[str, Read] = {
    "looked": _plain(float | None),
    "situation": _plain(Situation | None),
    "since": _plain(float),
    "silent": _plain(dict[str, float]),
    "learners": _plain(dict[str, tuple[int, float]]),
    "idle_since": _plain(float | None),
    "reached": _plain(int),
    "starts": _plain(tuple[float, ...]),
    "unserved_since": _plain(float | None),
    "leaderless_since": _plain(float | None),
    "unwatched": _plain(float),
    "mute_since": _plain(float | None),
    "watched_since": _plain(float | None),
    "heard": _plain(dict[str, float]),
    "copy_heard": _plain(float | None),
    "asked": _plain(float | None),
    "witnessed": _plain(bool),
    "generations": _plain(tuple[tuple[int, float], ...]),
    "cautions": _plain(Cautions),
    "leader_agent_silent_since": _plain(float | None),
    "alive": _plain(tuple[int, float] | None),
    "lack": _plain(Lack),
    "alive_moved": _plain(float | None),
    "alive_after": _plain(float | None),
    "ticket": _plain(str),
    "aloof": _plain(tuple[str, float] | None),
    "judge_since": _plain(float | None),
    "led_since": _plain(float | None),
    "setup": _plain(Setup | None),
    "setup_since": _plain(float),
    "outdated": _plain(str),
    "outdated_since": _plain(float),
    "renewing": _plain(bool),
    "declined": _plain(float | None),
    "unsaved": _plain(bool),
    "adrift_since": _plain(float | None),
    "joined": _plain(tuple[str, float] | None),
    "joins": _plain(int),
    "apart_since": _plain(float | None),
    "marks": _plain(dict[str, tuple[int, float]]),
    "slow_since": _plain(float | None),
    "let_go": _plain(frozenset[str]),
    "accounted": _plain(frozenset[str]),
}
