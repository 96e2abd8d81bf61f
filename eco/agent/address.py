"""Who and where I am, remembered: `eco/group.json` holds the provider's last good answer.

It gives this node its own address and its peers' when the provider is silent at the start, so
that an unreachable provider never keeps an etcd from starting. No other conclusion is drawn from it.
Where a voter was that nobody lists any more, the registry remembers (`struck_off`, `omitted`); where I was, my
data (`former`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from msgspec import Struct
from msgspec.structs import replace

from eco.agent import remembered
from eco.core.model import Instance
from eco.core.sight import Sight, Unknown
from eco.core.view import authority

if TYPE_CHECKING:
    from collections.abc import Collection
    from pathlib import Path

    from eco.core.model import Disk, Group, RegistryView

WHAT = "The group"


class Listed(Struct, frozen=True):
    """The instances of the provider's last good answer."""

    instances: tuple[Instance, ...]


def recall(path: Path) -> tuple[Instance, ...]:
    """The remembered instances; none when there is no readable memory of them."""
    listed = remembered.recall(Listed, path, WHAT)
    return listed.instances if listed is not None else ()


def note(path: Path, instances: tuple[Instance, ...]) -> None:
    """Remember them, but not where their names lead: that will be another place."""
    remembered.remember(path, Listed(tuple(replace(instance, ips=None) for instance in instances)), WHAT)


def places(instance: Instance) -> tuple[str, int, int, int]:
    """Where it is reached."""
    return instance.address, instance.client_port, instance.peer_port, instance.status_port


def struck_off(registry: Sight[RegistryView], group: Sight[Group], heard: Collection[str] = ()) -> tuple[Instance, ...]:
    """Those who may still be voters, and whom a person took off the list. An etcd that answers there may serve on,
    unless the instance that is listed there is among the `heard`: it may be that voter under a new name."""
    if isinstance(registry, Unknown) or isinstance(group, Unknown) or not group.value.operated:
        return ()
    return _unlisted(registry.value, group.value, heard)


def omitted(registry: Sight[RegistryView], group: Sight[Group], heard: Collection[str] = ()) -> tuple[Instance, ...]:
    """Those who may still be voters, and whom a provider neither lists nor calls gone. Its list may be wrong, as may
    a person's, and an agent that answers there may hold what nobody else does."""
    if isinstance(registry, Unknown) or isinstance(group, Unknown):
        return ()
    gone = () if group.value.operated else group.value.gone
    return tuple(home for home in _unlisted(registry.value, group.value, heard) if home.name not in gone)


def _unlisted(registry: RegistryView, group: Group, heard: Collection[str]) -> tuple[Instance, ...]:
    """Those who may still be voters and are not listed, at the addresses that the registry names; without those that
    another voter has now, or one of the `heard`."""
    founders = next((charter.founders for charter in reversed(registry.charters) if charter.founders), ())
    sets = [founders, *(roster.voters for roster in registry.rosters)]
    settled = max((at for at, roster in enumerate(registry.rosters, 1) if roster.confirmed), default=0)
    voters = [voter for voters in sets[settled:] for voter in voters]
    listed, known = {each.name for each in group.instances}, {*heard, *(voter.name for voter in voters)}
    taken = {authority(each) for each in group.instances if each.name in known}
    was = {
        voter.name: _home(voter.name, voter.peer_urls, group.instances[0])
        for voter in voters
        if voter.name not in listed
    }
    return tuple(home for home in was.values() if home is not None and authority(home) not in taken)


def former(disk: Sight[Disk], me: Instance | None) -> Instance | None:
    """Where my data says that its member is, if that is another machine: mine has moved, or is a copy of that one.
    Nowhere for frozen data, which is not started."""
    if isinstance(disk, Unknown) or disk.value.stamp.pledge is not None or me is None:
        return None
    home = _home(me.name, disk.value.peer_urls.get(disk.value.member_id, ()), me)
    return home if home is not None and home.address != me.address.lower() else None


def _home(name: str, peer_urls: tuple[str, ...], like: Instance) -> Instance | None:
    """Where its peers reached it. Its client port is not known, and its agent is taken to listen where others do."""
    for url in peer_urls:
        try:
            parts = urlsplit(url)
            if parts.hostname and parts.port:
                return Instance(name, parts.hostname, parts.port, parts.port, like.status_port)
        except ValueError:
            continue
    return None
