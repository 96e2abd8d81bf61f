"""What the provider says: who is listed, on which volumes, and whose disk will not come back (docs/design.md 4)."""

from __future__ import annotations

import re
from functools import cached_property

from eco.core.model import Data, DataSet, Instance, Medium, Presence, Voter
from eco.core.quorum import majority
from eco.core.view.facts import Facts


class Instances(Facts):
    """The facts, and the group."""

    def presence(self, name: str) -> Presence | None:
        """What the provider says of a listed instance; None when it does not list it."""
        return self.listing.get(name)

    @property
    def leaving(self) -> bool:
        """I was asked to leave, or the provider is taking me away."""
        return self.o.intent.leaving_since is not None or self.presence(self.o.me) is Presence.LEAVING

    @cached_property
    def listing(self) -> dict[str, Presence]:
        """What the provider says of each listed instance."""
        return {i.name: i.presence for i in self.group.instances} if self.group else {}

    def gone(self, voter: Voter) -> bool:
        """Whether the provider states that this voter's disk will not come back. A written list
        says so by leaving a name out, but only of a data set that an agent under that name has
        vouched for: a plain etcd being adopted may go by another name. In a slot that is listed a deleted volume may
        be attached again, under a new name, unless it was the pod's own."""
        if self.deleted(voter) and (self.presence(voter.name) is None or voter.medium is Medium.EPHEMERAL):
            return True
        return self.written_off(voter.name, vouched=voter.incarnation != "") and not self.is_left_on_a_share(voter)

    def is_left_on_a_share(self, held: Voter | DataSet) -> bool:
        """Whether a cloud has ended the instance of this member, or holder, and its data lay on a network file system,
        which does not end with it, and which no other node has taken up."""
        name, whose = (held.name, held.member_id) if isinstance(held, Voter) else (held.holder, held.incarnation)
        ended = self.group is not None and not self.group.operated and name in self.group.gone
        return ended and _is_a_share(held.volume) and not self.is_taken_up(whose, held.volume)

    def is_taken_up(self, whose: str, lay_on: str) -> bool:
        """Whether a node tells of the data of this member, or incarnation, in the very place where it lay: a copy may
        be older."""
        told = [((r.member_id, r.incarnation), r.volume) for r in self.reports.values() if r.holding.is_something]
        if self.disk is not None and self.disk.data is not Data.ABSENT:
            told.append(((self.disk.member_id, self.disk.stamp.incarnation), self.my_volume))
        return whose != "" and any(whose in ids and _is_the_place(lay_on, volume) for ids, volume in told)

    def written_off(self, name: str, *, vouched: bool = True) -> bool:
        """Whether it states that of the instance of this name."""
        if self.group is None or self.presence(name) is not None:
            return self.presence(name) is Presence.GONE
        if self.kept_by(name):
            return False
        return name in self.group.gone or (self.group.operated and vouched)

    @property
    def present(self) -> tuple[str, ...]:
        """Who is to be there by my provider's list; nobody while that is not known."""
        return tuple(n for n in sorted(self.listing) if self.listing[n] is Presence.PRESENT) if self.group else ()

    @property
    def wanted(self) -> tuple[str, ...]:
        """Who is to be there by the list that a person writes for me; nobody where there is no such list."""
        return self.present if self.group is not None and self.group.operated else ()

    def kept_by(self, name: str) -> list[str]:
        """The others who have this instance on their lists, and I have not: a person changes one after the other."""
        if not self.wanted or name in self.wanted:
            return []
        return sorted(r.name for r in self.reports.values() if name in r.listed and r.name != name)

    @property
    def agreed(self) -> bool:
        """Whether most of those on the list that a person writes for me are heard, and could tell of another list."""
        heard = {self.o.me, *self.reports}
        return not self.wanted or len(heard.intersection(self.wanted)) >= majority(len(self.wanted))

    def deleted(self, voter: Voter) -> bool:
        """Whether the volume of this voter's data exists no more, by a provider that knows all volumes of its kind and
        was the voter's own."""
        return self.group is not None and voter.account == self.group.identity and self.knows_no(voter.volume)

    def knows_no(self, volume: str) -> bool:
        """Whether the provider knows all volumes of this kind, and not this one."""
        if self.group is None or "" in (self.group.identity, volume):
            return False
        kinds = {each.partition("=")[0] for each in self.group.volumes}
        told = volume.partition(",")[0]  # what the filesystem says may follow
        return told.partition("=")[0] in kinds and told not in self.group.volumes

    @cached_property
    def my_volume(self) -> str:
        """The volume identity of my data directory: the provider's word and the filesystem's, for what is attached need
        not be mounted, nor where my configuration points. While the provider is silent, what my stamp says stands;
        but not where it is another node's, or the data has come from a share, or onto one: a copy has that stamp, too.
        """
        if self.disk is None:
            return self.group.volume if self.group else ""
        stamped = self.disk.stamp.volume if self.disk.stamp.name == self.o.me else ""
        if (self.group is None or self.group.partial) and stamped and not _is_a_copy(stamped, _place(self.disk.volume)):
            return stamped
        told = self.group.volume if self.group else ""
        return ",".join(dict.fromkeys(filter(None, (told, self.disk.volume))))

    def medium_of(self, name: str, recorded: Medium = Medium.PERSISTENT) -> Medium:
        """How long this instance's disk lives. A provider that knows it of each has no word for one that it does not
        list: what is recorded stays."""
        told = {i.name: i.medium for i in self.group.instances} if self.group else {}
        if self.group is None or (name not in told and any(told.values())):
            return recorded
        return told.get(name) or self.group.medium

    def attached_to(self, name: str, recorded: tuple[str, ...] = ()) -> tuple[str, ...]:
        """Every volume that this instance has, or is recorded to have had: one that is taken out may come back."""
        told = (volume for i in (self.group.instances if self.group else ()) if i.name == name for volume in i.attached)
        return tuple(sorted({*recorded, *told}))

    def instance_at(self, peer_urls: tuple[str, ...]) -> Instance | None:
        """The listed instance whose peer address is among these URLs."""
        for instance in self.group.instances if self.group else ():
            if any(url.split("://", 1)[-1] == authority(instance) for url in peer_urls):
                return instance
        return None


def _is_the_place(lay_on: str, volume: str) -> bool:
    """A share is the same from every machine. Local disks of one image differ in nothing but their machines."""
    return _place(volume) == _place(lay_on) if _is_a_share(lay_on) else volume == lay_on


def _is_a_copy(stamped: str, found: str) -> bool:
    """Whether data is found in another place than its stamp names, one of them on a share."""
    return (_is_a_share(stamped) or _is_a_share(found)) and not (found and _place(stamped).endswith(found))


def _is_a_share(volume: str) -> bool:
    """Whether it is a network file system: `host:/path` (fstab(5)), or of a kind that has other names for that."""
    return re.search(r":/|\b(ceph|cifs|glusterfs|smb3)=", volume.partition(",path=")[0]) is not None


def _place(volume: str) -> str:
    """A volume identity without what tells one machine from another (`eco.etcd.volume`)."""
    return volume.partition(",machine=")[0]


def authority(instance: Instance) -> str:
    """`host:peer-port` of an instance as it stands in a URL; IPv6 addresses in brackets."""
    host = f"[{instance.address}]" if ":" in instance.address else instance.address
    return f"{host}:{instance.peer_port}"
