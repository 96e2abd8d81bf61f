"""The plan: from the users and roles that etcd has to those that are wanted, one change at a time.

Pure. It promises an order in which nobody ever has fewer rights than both before and after: roles come before the
users that have them, whatever is granted before whatever is taken back, and authentication is turned on last, when its
root user and the agents' own are there. A plan that was cut short anywhere leaves nothing behind: the next one is made
from what is there then.

Without `prune` nothing is taken from anybody that the configuration does not name: no user, role, permission or
password. What stays for that reason is told. A permission whose mode changed is no such thing: it is named.
"""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING, TypeAlias

from msgspec import Struct

from eco.acl.rights import Permission, Span, granted, halves, mode_of, revoked

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

ROOT = "root"
"""etcd's user without whom authentication cannot be on, and the role that may do everything, which is always there."""


class Password(Enum):
    """How the password that a user has stands to the wanted one."""

    RIGHT = "right"
    WRONG = "wrong"
    NONE = "none"
    """The user was made without one, which etcd never changes."""
    UNTRIED = "untried"
    """Nobody can tell while authentication is off."""


class Found(Struct, frozen=True):
    """What etcd has; of roles and users that are not wanted, the names are enough. `passwords` holds those users whose
    password was tried."""

    enabled: bool
    roles: Mapping[str, tuple[Permission, ...]]
    users: Mapping[str, frozenset[str]]
    passwords: Mapping[str, Password]


class Wanted(Struct, frozen=True):
    """What there shall be. `named` are the users whose password is somebody's choice; nobody knows those of the others,
    who come with a certificate."""

    enabled: bool
    roles: Mapping[str, tuple[Permission, ...]]
    users: Mapping[str, frozenset[str]]
    named: frozenset[str] = frozenset()
    prune: bool = False


# ---------------------------------------------------------------- steps


class AddRole(Struct, frozen=True):
    """A role that permits nothing yet."""

    role: str

    def __str__(self) -> str:
        """For people."""
        return f"add role {self.role}"


class Permit(Struct, frozen=True):
    """Grant a permission to a role."""

    role: str
    permission: Permission

    def __str__(self) -> str:
        """For people."""
        return f"let role {self.role} {self.permission}"


class Forbid(Struct, frozen=True):
    """Take a permission back from a role."""

    role: str
    span: Span

    def __str__(self) -> str:
        """For people."""
        return f"take {self.span} from role {self.role}"


class RemoveRole(Struct, frozen=True):
    """Remove a role, from all users too."""

    role: str

    def __str__(self) -> str:
        """For people."""
        return f"remove role {self.role}"


class AddUser(Struct, frozen=True):
    """A user with the wanted password, and without roles."""

    user: str

    def __str__(self) -> str:
        """For people."""
        return f"add user {self.user}"


class SetPassword(Struct, frozen=True):
    """Give a user the wanted password."""

    user: str

    def __str__(self) -> str:
        """For people."""
        return f"set the password of user {self.user}"


class GiveRole(Struct, frozen=True):
    """Give a user a role."""

    user: str
    role: str

    def __str__(self) -> str:
        """For people."""
        return f"give user {self.user} the role {self.role}"


class TakeRole(Struct, frozen=True):
    """Take a role from a user."""

    user: str
    role: str

    def __str__(self) -> str:
        """For people."""
        return f"take the role {self.role} from user {self.user}"


class RemoveUser(Struct, frozen=True):
    """Remove a user."""

    user: str

    def __str__(self) -> str:
        """For people."""
        return f"remove user {self.user}"


class Enable(Struct, frozen=True):
    """Turn authentication on: from now on everybody needs a user."""

    def __str__(self) -> str:
        """For people."""
        return "turn authentication on"


Step: TypeAlias = (
    AddRole | Permit | Forbid | RemoveRole | AddUser | SetPassword | GiveRole | TakeRole | RemoveUser | Enable
)


class Plan(Struct, frozen=True):
    """What to do, in this order; and what stays as it is although the configuration does not say so, as sentences."""

    steps: tuple[Step, ...]
    kept: tuple[str, ...] = ()


# ---------------------------------------------------------------- planning


def plan(found: Found, wanted: Wanted) -> Plan:
    """The way from what is there to what is wanted."""
    enabling = (Enable(),) if wanted.enabled and not found.enabled else ()
    steps = (*_grown(found, wanted), *_shrunk(found, wanted), *(_pruned(found, wanted) if wanted.prune else ()))
    return Plan((*steps, *enabling), tuple(_kept(found, wanted)))


def _grown(found: Found, wanted: Wanted) -> Iterator[Step]:
    """Everything that gives rights."""
    for role in sorted(wanted.roles):
        if role not in found.roles:
            yield AddRole(role)
        yield from _permits(role, found, wanted)
    for user in sorted(wanted.users):
        if user not in found.users:
            yield AddUser(user)
        elif _to_be_set(user, found, wanted):
            yield SetPassword(user)
        for role in sorted(wanted.users[user] - found.users.get(user, frozenset())):
            yield GiveRole(user, role)


def _permits(role: str, found: Found, wanted: Wanted) -> Iterator[Permit]:
    """A role's permissions that lack something, with what they have beside it: that is taken back later."""
    held = found.roles.get(role, ())
    for span, mode in wanted.roles[role]:
        has = mode_of(held, span)
        if mode not in has:
            yield Permit(role, Permission(span, mode | has))


def _to_be_set(user: str, found: Found, wanted: Wanted) -> bool:
    has = found.passwords.get(user, Password.RIGHT)
    if user in wanted.named:
        return has in {Password.WRONG, Password.UNTRIED}
    return has is Password.WRONG and wanted.prune


def _shrunk(found: Found, wanted: Wanted) -> Iterator[Step]:
    """Permissions in the wanted roles that are too much."""
    for role in sorted(wanted.roles):
        held = found.roles.get(role, ())
        for permit in _permits(role, found, wanted):
            held = granted(held, permit.permission)
        named = {each.span for each in wanted.roles[role]}
        for span in sorted({each.span for each in held} - named) if wanted.prune else ():
            yield Forbid(role, span)
            held = revoked(held, span)
        for permission in wanted.roles[role]:
            if mode_of(held, permission.span) != permission.mode:
                steps = _lowered(role, held, permission)
                held = _after(held, steps)
                yield from steps


def _lowered(role: str, held: tuple[Permission, ...], less: Permission) -> tuple[Permit | Forbid, ...]:
    """Narrow the mode of a span.

    Where the span is the only one that begins with its key, etcd does it in one step. Else the old entry has to go
    first, while others that make up the same span stand in for it.
    """
    if sum(each.span.key == less.span.key for each in held) == 1:
        return (Permit(role, less),)
    instead = halves(held, less.span)
    return (
        (
            *(Permit(role, Permission(half, less.mode)) for half in instead),
            Forbid(role, less.span),
            Permit(role, less),
            *(Forbid(role, half) for half in instead),
        )
        if instead
        else ()
    )


def _after(held: tuple[Permission, ...], steps: tuple[Permit | Forbid, ...]) -> tuple[Permission, ...]:
    for step in steps:
        held = granted(held, step.permission) if isinstance(step, Permit) else revoked(held, step.span)
    return held


def _pruned(found: Found, wanted: Wanted) -> Iterator[Step]:
    """Roles and users that are not wanted any more."""
    for user in sorted(wanted.users.keys() & found.users.keys()):
        for role in sorted(found.users[user] - wanted.users[user]):
            yield TakeRole(user, role)
    for user in sorted(found.users.keys() - wanted.users.keys()):
        yield RemoveUser(user)
    for role in sorted(found.roles.keys() - wanted.roles.keys() - {ROOT}):
        yield RemoveRole(role)


def _kept(found: Found, wanted: Wanted) -> Iterator[str]:
    for user in sorted(wanted.named):
        if found.passwords.get(user) is Password.NONE:
            yield (
                f"user {user} was made without a password, and etcd never gives one to such a user: remove it with"
                f" `etcdctl user delete {user}`, and it is made anew"
            )
    if wanted.prune:
        return
    for role in sorted(wanted.roles.keys() & found.roles.keys()):
        named = {each.span for each in wanted.roles[role]}
        for each in found.roles[role]:
            if each.span not in named:
                yield f"role {role} may {each}, too"
    for user in sorted(wanted.users.keys() & found.users.keys()):
        if user not in wanted.named and found.passwords.get(user) is Password.WRONG:
            yield f"user {user} has a password, too"
        for role in sorted(found.users[user] - wanted.users[user]):
            yield f"user {user} has the role {role}, too"
    yield from (f"there is a user {user}, too" for user in sorted(found.users.keys() - wanted.users.keys()))
    yield from (f"there is a role {role}, too" for role in sorted(found.roles.keys() - wanted.roles.keys() - {ROOT}))
