"""Bringing etcd's users and roles in line with the configuration: look, plan, and take the steps one by one."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING

from msgspec import Struct

from eco.acl.calls import look, take
from eco.acl.plan import Plan, SetPassword, plan
from eco.acl.wanted import drawn, passwords, wanted
from eco.config.access import AGENT

if TYPE_CHECKING:
    from collections.abc import Sequence

    from eco.config.access import AclConfig
    from eco.ports import EtcdApi

log = logging.getLogger(__name__)

_OPEN = (
    "user {0} has the name in etcd's own certificate: through the JSON gateway whoever has a certificate without a name"
    " may do what {0} may; take the rights from {0}, or write enable-grpc-gateway: false under extra-flags"
)
_CHANGED = {"event": "acl.changed"}


class Keeper(Struct, frozen=True):
    """What is wanted, and what it takes to bring that about. `secret` is the cluster's, `common_name` the one
    in etcd's own certificate, "" for none."""

    acl: AclConfig
    secret: str
    common_name: str = ""

    async def plan(self, api: EtcdApi, urls: Sequence[str]) -> Plan:
        """What would change. Raises as `EtcdApi`, and `Unavailable` for a password that cannot be had."""
        aim = wanted(self.acl)
        chosen = passwords(self.acl, self.secret)
        found = await look(api, urls, aim, lambda user: chosen.get(user) or drawn(self.secret, user))
        made = plan(found, aim)
        named = self.common_name in (aim.users if aim.prune else found.users.keys() | aim.users.keys())
        return Plan(
            made.steps, ((_OPEN.format(self.common_name),) if named else ()) + (made.kept if self.acl.given else ())
        )

    async def apply(self, api: EtcdApi, urls: Sequence[str]) -> Plan:
        """Change it; gives what was done. Cut short anywhere, the next call does the rest. Raises as `plan`."""
        made = await self.plan(api, urls)
        chosen = passwords(self.acl, self.secret)
        for step in made.steps:
            await take(api, urls, step, lambda user: chosen.get(user) or drawn(self.secret, user))
            # While authentication is off nobody can tell whether the agents' password is right: each leader sets it.
            again = step == SetPassword(AGENT) and not self.acl.given
            log.log(logging.DEBUG if again else logging.INFO, "Users and roles: %s.", step, extra=_CHANGED)
        return made
