"""Users and roles as etcd's API has them: asking for all, and taking one step of a plan."""

from __future__ import annotations

from typing import TYPE_CHECKING, assert_never

from eco.acl import plan as p
from eco.acl.rights import Mode, Permission, Span
from eco.errors import Refused

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from eco.ports import EtcdApi

_MODES = (Mode.READ, Mode.WRITE, Mode.BOTH)
"""By etcd's numbers."""
_MADE_WITHOUT = "no password user"


async def look(api: EtcdApi, urls: Sequence[str], wanted: p.Wanted, password: Callable[[str], str]) -> p.Found:
    """What etcd has of the `wanted` roles and users, and the names of the others: those may be thousands, and may go
    while they are asked for. The passwords of the wanted users are tried, which costs etcd some 70 ms of a core each.

    Raises as `EtcdApi`.
    """
    enabled = (await api.auth(urls, "AuthStatus")).enabled
    roles = {
        name: await _role(api, urls, name) if name in wanted.roles else ()
        for name in (await api.auth(urls, "RoleList")).roles
        if name != p.ROOT
    }
    users = {
        name: frozenset((await api.auth(urls, "UserGet", name=name)).roles if name in wanted.users else ())
        for name in (await api.auth(urls, "UserList")).users
    }
    tried = {name: await _try(api, urls, name, password(name)) for name in users if enabled and name in wanted.users}
    return p.Found(enabled, roles, users, tried or dict.fromkeys(users, p.Password.UNTRIED))


async def _role(api: EtcdApi, urls: Sequence[str], name: str) -> tuple[Permission, ...]:
    held = (await api.auth(urls, "RoleGet", role=name)).perm
    return tuple(Permission(Span(each.key, each.range_end), _MODES[each.permType]) for each in held)


async def _try(api: EtcdApi, urls: Sequence[str], user: str, password: str) -> p.Password:
    try:
        await api.auth(urls, "Authenticate", name=user, password=password)
    except Refused as refusal:
        return p.Password.NONE if _MADE_WITHOUT in str(refusal) else p.Password.WRONG
    return p.Password.RIGHT


async def take(api: EtcdApi, urls: Sequence[str], step: p.Step, password: Callable[[str], str]) -> None:  # noqa: C901 — one line for each step
    """Take one step. Raises as `EtcdApi`; what was done by somebody else meanwhile is refused."""
    match step:
        case p.AddRole(role):
            await api.auth(urls, "RoleAdd", name=role)
        case p.Permit(role, permission):
            (key, end), mode = permission.span, _MODES.index(permission.mode)
            granted = {"key": key, "range_end": end, "permType": mode}
            await api.auth(urls, "RoleGrantPermission", name=role, perm=granted)
        case p.Forbid(role, (key, end)):
            await api.auth(urls, "RoleRevokePermission", role=role, key=key, range_end=end)
        case p.RemoveRole(role):
            await api.auth(urls, "RoleDelete", role=role)
        case p.AddUser(user):
            await api.auth(urls, "UserAdd", name=user, password=password(user))
        case p.SetPassword(user):
            await api.auth(urls, "UserChangePassword", name=user, password=password(user))
        case p.GiveRole(user, role):
            await api.auth(urls, "UserGrantRole", user=user, role=role)
        case p.TakeRole(user, role):
            await api.auth(urls, "UserRevokeRole", name=user, role=role)
        case p.RemoveUser(user):
            await api.auth(urls, "UserDelete", name=user)
        case p.Enable():
            await api.auth(urls, "AuthEnable")
        case _:
            assert_never(step)
