"""The steps: the only things an agent ever does to a cluster, one at a time.

A step is small, exact (acting needs no further choice), has a deadline, and may be killed in
the middle: the next look re-derives where we are. Every one carries `because`, the sentence
that becomes the log line, the status page and the test's expectation.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeAlias

from msgspec import Struct

if TYPE_CHECKING:
    from eco.core.model import Charter, DataSet, Id, Join, Knowledge, Loan, Loss, Roster, Snapshot, Voter


class Hold(Struct, frozen=True):
    """Do nothing, and say whom or what we wait for."""

    because: str


class Found(Struct, frozen=True):
    """Create the owner object if it is absent, then claim generation `number` with `founders`: empty ones at a
    birth, or myself with my side directory for this number, of which `loss` says what it may lack. `knew` is for the
    charter."""

    number: int
    founders: tuple[Voter, ...]
    because: str
    restored: bool = False
    loss: Loss | None = None
    knew: Knowledge | None = None


class Freeze(Struct, frozen=True):
    """Stop etcd, wait for its exit, and only then pledge for claim `number`; `lost` are the voters
    that are lost now."""

    number: int
    lost: tuple[Id, ...]
    because: str


class Burn(Struct, frozen=True):
    """Create the charter of `number` as a burnt one: nobody can found it any more."""

    number: int
    because: str


class Release(Struct, frozen=True):
    """Forget what belongs to claim `number`, which is burnt or another's: my pledge if it is burnt, and my side
    directory."""

    number: int
    because: str


class Restore(Struct, frozen=True):
    """Begin to make `eco/next/<number>/` ready from `source`, beside the loop: extract a data set or fetch a
    snapshot, restore it as a one-member cluster of mine, verify. `bump`: raise the revisions, mark them compacted.
    `loan` is the database to ask for, before a log is given up for want of one."""

    number: int
    source: DataSet | Snapshot
    bump: bool
    because: str
    loan: Loan | None = None


class Lend(Struct, frozen=True):
    """Begin to store my database, which is frozen for `number`, as a snapshot: a longer log has lost its own.
    `whole`: with every entry of my log applied, on a copy."""

    number: int
    because: str
    whole: bool = False


class Swap(Struct, frozen=True):
    """Put the side directory of the founded `number` in the place of `member/`, which is set aside."""

    number: int
    because: str


class Forfeit(Struct, frozen=True):
    """Note for ever that the side directory of the founded `number` cannot be made whole, or comes too late."""

    number: int
    because: str


class Start(Struct, frozen=True):
    """Start etcd on the data directory. `join` and `charter` are given on the first start of a
    data set and None when it has its own membership on disk."""

    because: str
    charter: Charter | None = None
    join: Join | None = None


class Restart(Struct, frozen=True):
    """Stop the etcd that takes no part, and start it again on the same data. `renews`: it serves, and is to have new
    settings."""

    because: str
    renews: bool = False


class Rewrite(Struct, frozen=True):
    """Stop the etcd that serves, and begin to rewrite its database without the room that is free in it, beside the
    loop. It is started again when that has come to its end, whatever came of it. Where it is `spared`, the others are
    a quorum: it is given up if they lose that."""

    because: str
    spared: bool = False


class Resume(Struct, frozen=True):
    """Let an etcd go on that a signal has suspended."""

    because: str


class Stop(Struct, frozen=True):
    """Stop etcd. `then_exit` ends the agent afterwards, `final` after a snapshot of what then lies on the disk."""

    because: str
    then_exit: bool = False
    final: bool = False


class SetAside(Struct, frozen=True):
    """Rename `member/` (if there is one) into `eco/old/`, and begin an empty data set: the one
    of the stamp's accepted join, or one with a fresh incarnation."""

    why: str
    because: str


class AddSelf(Struct, frozen=True):
    """Ask the cluster to add me as a learner, and stamp the accepted join. `ghost` is my own
    unstarted learner entry to adopt instead; `stale` my other learner entries to remove first."""

    peer_url: str
    generation: int
    token: str
    because: str
    ghost: Id = ""
    stale: tuple[Id, ...] = ()


class Promote(Struct, frozen=True):
    """Turn a learner that has caught up into a voter."""

    member_id: Id
    name: str
    because: str


class RemoveMember(Struct, frozen=True):
    """Remove a voter or a learner from the cluster."""

    member_id: Id
    name: str
    is_learner: bool
    because: str


class UpdatePeerUrl(Struct, frozen=True):
    """Tell the cluster my new peer URL (a voter's only, never a learner's)."""

    member_id: Id
    peer_url: str
    because: str


class MoveLeader(Struct, frozen=True):
    """Hand leadership to another voter."""

    to: Id
    name: str
    because: str


class WriteRoster(Struct, frozen=True):
    """Record the voter set that the next change will bring about."""

    generation: int
    seq: int
    voters: tuple[Voter, ...]
    because: str


class ConfirmRoster(Struct, frozen=True):
    """Record that etcd's voters are those of the roster."""

    roster: Roster
    because: str


class Adopt(Struct, frozen=True):
    """Register a running cluster that no charter names: owner, charter `number`, its voters.

    `token` is "" but where a registry that has lost its charters is repaired from my stamp. `loss` is what the cluster
    had under its earlier number and has no more."""

    number: int
    token: str
    cluster_id: Id
    voters: tuple[Voter, ...]
    because: str
    loss: Loss | None = None


class Enrol(Struct, frozen=True):
    """Complete my stamp from the registry: the generation and token of the charter under which
    my running member was adopted, or the registry's id."""

    generation: int
    token: str
    member_id: Id
    cluster_id: Id
    because: str


Step: TypeAlias = (
    Hold
    | Found
    | Freeze
    | Burn
    | Release
    | Restore
    | Lend
    | Swap
    | Forfeit
    | Start
    | Restart
    | Rewrite
    | Resume
    | Stop
    | SetAside
    | AddSelf
    | Promote
    | RemoveMember
    | UpdatePeerUrl
    | MoveLeader
    | WriteRoster
    | ConfirmRoster
    | Adopt
    | Enrol
)
