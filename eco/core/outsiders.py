"""Outsiders: instances that are no voters on record, and may hold something all the same.

One may have a newer generation than a store that was set back knows of; one may be a learner, or a voter that was
promoted by hand, whose volume is late; the volume of one may have outlived it. This says who they are. How long each
is awaited is `claims`' to say.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.core.apart import strays
from eco.core.model import Holding, Medium, Presence
from eco.core.seeding import excused
from eco.core.survivors import data_sets, removals
from eco.core.view import Evidence, View

if TYPE_CHECKING:
    from collections.abc import Collection

    from eco.core.decision import Memory
    from eco.core.model import DataSet, Voter


def strangers(view: View) -> list[str]:
    """The listed instances that tell nothing of their disks, are no voters on record, and are not excused."""
    voters = (v for voters in view.voter_sets for v in voters)
    there = {v.name for v in voters if view.evidence(v) is not Evidence.GONE}  # a new pod has the name of the old one
    known = there | view.inspected | excused(view)
    instances = view.group.instances if view.group else ()
    return [i.name for i in instances if i.presence is Presence.PRESENT and i.name not in known]


def leavers(view: View) -> set[str]:
    """Who is being taken away, and is silent, or no voter and without data: its volume may be late. An order cannot
    name them: any gives them up."""
    leaving = {name for name, said in view.listing.items() if said is Presence.LEAVING and not view.orders}
    known = {s.holder for s in data_sets(view)} | {v.name for voters in view.voter_sets for v in voters}
    return leaving - {name for name, holding in _holdings(view).items() if holding.is_something or name in known}


def unmounted(view: View) -> set[str]:
    """The listed instances that tell of no data, while a voter on no record has neither turned up nor been removed:
    any may be its node, with a volume that is late."""
    told = [(view.holding, view.my_id), *((r.holding, r.member_id) for r in view.reports.values())]
    here = {member for holding, member in told if holding.is_something}
    return set() if view.unrecorded <= {*view.recorded, *here, *removals(view, view.newest)} else _dataless(view)


def last_learners(view: View, remembered: Collection[Voter] = ()) -> tuple[Voter, ...]:
    """Who was a learner: by the records, or as I or a peer remember, as a store may have refused one, or lost it. Not
    one whose removal is in what is left, which has all that it was sent."""
    told = (*remembered, *(v for r in view.reports.values() if not view.is_alien(r) for v in r.last_learners))
    told += view.admitted
    removed = removals(view, view.newest) if told else set()
    return tuple(v for v in told if v.member_id not in removed)


def off_their_volumes(view: View, members: Collection[Voter]) -> set[str]:
    """The nodes of those that do not tell of the volume on which their data lies, and which may yet be mounted."""
    lasting = (v for v in members if v.volume and view.medium_of(v.name, v.medium) is not Medium.EPHEMERAL)
    return {v.name for v in lasting if not (view.is_on_its_volume(v) or view.deleted(v))}


def late_learners(view: View, remembered: Collection[Voter] = ()) -> set[str]:
    """The listed instances that tell of no data, and not of the volume on which they were learners."""
    return off_their_volumes(view, last_learners(view, remembered)) & _dataless(view)


def late_holders(view: View, held: Collection[DataSet]) -> set[str]:
    """The holders that tell of no data, and not of the volume on which this lay, and which may yet be mounted
    there: not one that has gone to another node."""
    told = {name: (r.holding, r.volume) for name, r in view.reports.items()}
    told[view.o.me] = view.holding, view.my_volume
    empty = {name: volume for name, (holding, volume) in told.items() if not holding.is_something}
    ours = (s for s in held if not view.is_another(s.registry_id) and not view.is_taken_up(s.incarnation, s.volume))
    off = (s for s in ours if s.holder in empty and s.volume not in ("", empty[s.holder]))
    return {s.holder for s in off if view.medium_of(s.holder) is not Medium.EPHEMERAL and not view.knows_no(s.volume)}


def telling(view: View, held: Collection[DataSet]) -> set[str]:
    """The nodes whose word takes the place of what they have told of before: not who is silent, or may lack its
    volume."""
    return {name for name, holding in _holdings(view).items() if holding is not Holding.LATE} - late_holders(view, held)


def left_out(view: View, members: Collection[Voter]) -> set[str]:
    """The instances of those that are not listed, and whose disks may still be there."""
    return {v.name for v in members if is_left_out(view, v)}


def is_left_out(view: View, member: Voter) -> bool:
    """Whether its instance is not listed, and the provider has yet to tell what became of its disk: it knows less than
    it could, or follows the volumes that the record names; or that disk is a share, and outlives it. No order can name
    such a one: any gives it up."""
    if view.group is None or view.presence(member.name) is not None or view.orders:
        return False
    will_tell = view.group.partial != "" or member.attached != () or view.is_left_on_a_share(member)
    unknown = view.evidence(member) is Evidence.UNKNOWN and not _has_moved(view, member)
    return will_tell and unknown and not view.deleted(member)


def _has_moved(view: View, member: Voter) -> bool:
    """Whether another instance has been given a volume of its own, and tells of its data. A copy may be older."""
    told = {name: (r.holding, r.member_id) for name, r in view.reports.items()}
    told[view.o.me] = view.holding, view.disk.member_id if view.disk is not None else ""
    holders = (name for name, (holding, whose) in told.items() if holding.is_something and whose == member.member_id)
    return any(volume in member.attached for name in holders for volume in view.attached_to(name))


def _holdings(view: View) -> dict[str, Holding]:
    """What every node that is heard says that it holds, and I."""
    return {name: r.holding for name, r in view.reports.items()} | {view.o.me: view.holding}


def _dataless(view: View) -> set[str]:
    """The listed instances that tell of no data; not the voters on record, nor whom a person has given up."""
    empty = {name for name, holding in _holdings(view).items() if not holding.is_something}
    known = {v.name for voters in view.voter_sets for v in voters} | view.named_lost
    return {name for name in empty - known if view.presence(name) is Presence.PRESENT}


def is_witness(view: View, memory: Memory) -> bool:
    """Whether I am a survivor of the last voters, and have seen them serve: none can have taken their places."""
    return memory.witnessed and any(v.name == view.o.me and view.frozen(v) for vs in view.voter_sets for v in vs)


def unvouched(view: View, memory: Memory) -> list[str]:
    """The strangers that may have a newer generation. A witness tells otherwise, but only of its own store."""
    return [name for name in strangers(view) if not is_witness(view, memory) or name in strays(view, memory)]


def answering(view: View) -> set[str]:
    """Those that a person has given up, and on whose etcd ports something answers."""
    return {name for name in excused(view) if view.is_occupied(name)}
