"""TLS among members, turned on or off in a running cluster: how my etcd may speak by now.

etcd listens for its peers at one port, either in clear text or over TLS, and is called as the member list says. So
all etcds get certificates first, with which they can call either way; when everybody has some, one after the other
listens over TLS, and announces that. On the way back they listen in clear text at once, and give their certificates
away when nobody is left to be called with them.

Each step is a new setting, which comes into force in turn (`renewal`). While one member is listed otherwise than it
listens, the others cannot call it, but it calls them, which is enough for etcd. After a crash the list decides: were
it otherwise, a cluster that loses its power on the way would not find together again.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from eco.core.model import Data, Running
from eco.core.sight import Known

if TYPE_CHECKING:
    from collections.abc import Mapping

    from eco.core.model import Id, Observation, Setup
    from eco.core.view import View


class Speech(NamedTuple):
    """Whether my etcd listens to members over TLS, and whether it has certificates to call those that do."""

    secure: bool
    certificates: bool


def among_members(view: View, before: Speech, *, wanted: bool, kept: bool = False) -> Speech:
    """How my etcd is to speak now, where TLS is `wanted` in the end; as `before` while nothing can be known. Where it
    is not wanted, certificates may be `kept` on my disk: without any, no etcd listens over TLS."""
    urls = _urls(view)
    if not urls:
        lived = view.disk is None or view.disk.data is not Data.ABSENT
        return before if lived else Speech(wanted, wanted)
    secure = _secure(urls)
    crashed = view.my_id in urls and not isinstance(view.o.process, Running)
    if not wanted:
        # While others serve, they can list me anew.
        stays = crashed and kept and view.my_id in secure and view.theirs is None
        return Speech(secure=stays, certificates=stays or secure - {view.my_id} != set())
    if view.my_id in secure or secure == urls.keys():
        return Speech(secure=True, certificates=True)
    understood = all(report is not None and report.equipped for report in view.fellows.values())
    return Speech(secure=understood and not crashed, certificates=True)


def still_secure(view: View) -> list[str]:
    """The peers that are listed with TLS, and whose agents I hear: those that are to keep it speak it, too, and a node
    that alone is configured without it does not hear them."""
    secure = _secure(_urls(view))
    return sorted(name for name, report in view.reports.items() if report.member_id in secure)


def _urls(view: View) -> Mapping[Id, tuple[str, ...]]:
    """How the members are called, as the list says that etcd goes by."""
    if isinstance(view.o.process, Running) and view.cluster is not None:
        return {member.id: member.peer_urls for member in view.cluster.members}
    if view.disk is not None and view.disk.peer_urls:
        return view.disk.peer_urls
    return {member.id: member.peer_urls for member in view.cluster.members} if view.cluster is not None else {}


def _secure(urls: Mapping[Id, tuple[str, ...]]) -> set[Id]:
    return {member for member, theirs in urls.items() if any(url.startswith("https:") for url in theirs)}


def in_force(o: Observation) -> Setup | None:
    """What my etcd was started with, or would be where it does not run."""
    if isinstance(o.process, Running):
        return o.process.setup
    return o.setup.value if isinstance(o.setup, Known) else None


def unspoken(view: View) -> str:
    """A clause for the silence of an etcd that was started with TLS for clients, beside an agent that has none any more
    to call it with; "" for any other."""
    if view.setups is None or is_clear(view.setups[0]) or not is_clear(view.setups[1]):
        return ""
    way_out = "write that back and go by `clear-text: true`, or stop eco here, which ends etcd, and start it again"
    return f"; it was started with TLS, which the configuration has no more, and may serve all the same: {way_out}"


def is_clear(setup: Setup | None) -> bool:
    """Whether such an etcd is known to take nothing but clear text from clients."""
    return setup is not None and "cert-file" not in setup.parts


def is_equipped(setup: Setup | None) -> bool:
    """Whether such an etcd is known to have certificates for members."""
    return setup is not None and "peer-cert-file" in setup.parts
