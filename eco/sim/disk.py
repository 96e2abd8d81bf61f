"""Disks on the stage: volumes that can be cut off at each operation label, mounted late, swapped and lost.

What `eco.etcd.datadir` does with renames is done here with assignments, in the same order and under the same
labels. `member/` is a `Files`; a side directory holds what was made ready. Paths are names here, but for
that of a side directory: `eco.agent.restoring` moves true files there, and they tell nothing.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

from msgspec.structs import replace

from eco.agent.cautions import NONE
from eco.core.model import MEMBER, UNREAD, Data, DataSet, Disk, Restored, Stamp
from eco.errors import Bug, Corrupt, Unavailable

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.core.decision import Cautions
    from eco.core.model import Instance, Setup
    from eco.sim.etcd import Files

ROOM = 1 << 40
"""Bytes that are free on a disk that is well: enough for whatever is played."""
SYNC = 0.002
"""Seconds in which it keeps a write."""


@dataclass(eq=False)
class Aside:
    """A data set below `eco/old/`."""

    data: DataSet
    files: Files
    cluster: str
    registry_id: str
    trouble: str = ""
    """What the system says to whoever reads it."""


@dataclass(eq=False)
class Side:
    """A side directory: `files` once there is a `member/` in it, `restored` once it is whole."""

    files: Files | None = None
    restored: Restored | None = None


@dataclass(eq=False)
class Volume:
    """All that lies on one volume. `trouble` is what the system says about it, "" when it is well."""

    id: str
    stamp: Stamp | None = None
    files: Files | None = None
    blank: bool = False
    """There is a `member/` without files."""
    moored: bool = False
    """etcd's directories were made again since its files were deleted."""
    wipes: int = 0
    """How often all of it was deleted."""
    asides: dict[str, Aside] = field(default_factory=dict)
    sides: dict[int, Side] = field(default_factory=dict)
    known: tuple[Instance, ...] = ()
    """`eco/group.json`."""
    cautions: tuple[object, Cautions] = (None, NONE)
    """`eco/cautions.json`, and the store that it is about."""
    tried: Setup | None = None
    """`eco/tried.json`."""
    paused: bool = False
    trouble: str = ""
    unwritable: bool = False
    """Its trouble is that it can only be read: it is full, or read-only."""
    room: int = ROOM
    """Bytes that are free."""
    sync: float = SYNC

    def data_sets(self) -> list[Files]:
        """What is in use, set aside, or made ready."""
        every = (self.files, *(aside.files for aside in self.asides.values()), *(s.files for s in self.sides.values()))
        return [files for files in every if files is not None]

    def holds(self) -> set[str]:
        """The incarnations and the members whose data is here, or may yet be."""
        begun = {self.stamp.incarnation} if self.stamp is not None else set()
        return begun | {files.member for files in self.data_sets()}

    def unread(self, place: str) -> str:
        """Why the disk does not give what lies there; "" when it does."""
        if self.trouble and not self.unwritable:
            return self.trouble
        return self.asides[place].trouble if place in self.asides else ""

    def read(self, place: str) -> None:
        """Raises `Unavailable` where it does not."""
        if trouble := self.unread(place):
            raise Unavailable(trouble)

    def wipe(self) -> None:
        """Nothing is on it any more."""
        self.stamp, self.files, self.known, self.paused = None, None, (), False
        self.asides, self.sides, self.blank, self.cautions = {}, {}, False, (None, NONE)
        self.wipes += 1

    def mend(self) -> None:
        """It is well."""
        self.trouble, self.unwritable, self.room = "", False, ROOM


class Host(Protocol):
    """The machine under the data directory."""

    name: str
    volume: Volume

    def effect(self, label: str) -> None:
        """Something is about to be done to the disk. Raises when this machine, or agent, does nothing any more."""

    def ready(self, number: int) -> Files | None:
        """The data set that was made for a claim."""

    def side_path(self, number: int) -> Path:
        """A true directory, made anew."""

    def destroyed(self, what: str, files: Files) -> None:
        """A data set is removed for ever."""


@dataclass
class Directory:
    """`eco.ports.DataDirectory` over whatever volume is mounted."""

    host: Host
    draw: Callable[[], str]
    _drawn: Stamp | None = None
    _lives_on: tuple[Volume, int] | None = None
    """The volume that was last looked at, and how often it had been wiped then."""
    _read: Disk | None = None
    """What was last read of `member/`: while an etcd runs, that still stands."""

    def open(self) -> None:
        """An agent begins without what a discarding that was cut short has left; where it cannot, with it."""
        self._hold()
        if self._volume.stamp is not None:
            with suppress(Unavailable):
                self._clear("open.clear", self._volume.stamp)

    @property
    def _volume(self) -> Volume:
        return self.host.volume

    def _is_another(self) -> bool:
        return self._lives_on != (self._volume, self._volume.wipes)

    def _hold(self) -> None:
        """Another one is mounted, or it was wiped: it is read anew."""
        if self._is_another():
            self._lives_on, self._drawn, self._read = (self._volume, self._volume.wipes), None, None

    def look(self, *, running: bool) -> Disk:
        """As `DataDirectory.look`."""
        self._hold()
        volume = self._volume
        volume.read(MEMBER)
        files, stamp, stamped = volume.files, volume.stamp, volume.stamp is not None
        if stamp is None:
            stamp = self._drawn = self._drawn or self._draw(volume)
            if files is None and not running:
                self.stamp("stamp.begin", stamp)
                stamped = True
        if not running:
            self._read = _read(files, stamp) if files is not None else None
        damage = files.damage if files is not None and not running else ""
        return replace(
            self._read or Disk(stamp, Data.ABSENT),
            stamp=stamp,
            data=Data.ABSENT if files is None else Data.DAMAGED if damage else Data.PRESENT,
            stamped=stamped,
            damage=damage,
            volume=volume.id,
            size=int(files.size) if files is not None and running else 0,
            aside=self._set_asides(volume, stamp),
            restored=self._restored(volume, stamp),
            blank=volume.blank and not running,
        )

    def glimpse(self) -> None:
        """As `DataDirectory.glimpse`."""
        volume = self._volume
        volume.read(MEMBER)
        files, stamp = volume.files, volume.stamp or self._drawn
        self._read = _read(files, stamp) if files is not None and stamp is not None and not files.damage else None

    def stamp(self, label: str, stamp: Stamp) -> None:
        """As `DataDirectory.stamp`."""
        self._effect(label)
        self._volume.stamp, self._drawn = stamp, None

    def prepare(self, label: str) -> None:
        """As `DataDirectory.prepare`."""
        self._effect(label)
        self._volume.blank = True

    def prepare_later_start(self, label: str) -> None:
        """As `DataDirectory.prepare_later_start`; here no member forgets what it has applied."""

    def is_there(self) -> bool:
        """As `DataDirectory.is_there`."""
        return self._volume.files is not None

    def moor(self) -> None:
        """As `DataDirectory.moor`."""
        if self._volume.trouble:
            raise Unavailable(self._volume.trouble)
        self._volume.moored = True

    def set_aside(self, label: str, why: str, then: Stamp) -> None:
        """As `DataDirectory.set_aside`."""
        self._move_aside(label, why)
        self.stamp(f"{label}.stamp", then)
        self._clear(f"{label}.clear", then)

    def place(self, place: str) -> Path:
        """As `DataDirectory.place`: a name."""
        return Path("/stage") / self.host.name / place

    def side(self, number: int) -> Path:
        """As `DataDirectory.side`."""
        self._clear("side.clear", None)
        self._effect("side")
        self._volume.sides[number] = Side()
        return self.host.side_path(number)

    def scratch(self) -> Path:
        """As `DataDirectory.scratch`."""
        return self.host.side_path(0)

    def free(self) -> int:
        """As `DataDirectory.free`."""
        return self._volume.room

    def seal(self, restored: Restored) -> None:
        """As `DataDirectory.seal`."""
        self._effect("seal")
        side = self._volume.sides[restored.number]
        side.files = self.host.ready(restored.number)
        self._effect("seal.restored")
        side.restored = restored

    def swap(self, then: Stamp) -> None:
        """As `DataDirectory.swap`."""
        volume, stamp = self._volume, self._volume.stamp
        if stamp is None or (stamp.side is None and stamp.incarnation != then.incarnation):
            raise Bug("a swap without a side directory")
        if stamp.side is not None:
            self._put_in(volume, stamp, then)
        self._clear("swap.clear", then)

    def discard(self, then: Stamp) -> None:
        """As `DataDirectory.discard`."""
        self.stamp("discard.stamp", then)
        self._clear("discard.clear", then)

    # ------------------------------------------------------------ in pieces

    def _put_in(self, volume: Volume, stamp: Stamp, then: Stamp) -> None:
        side = stamp.side
        if side is None or (side.number, side.incarnation, side.token) != (
            then.generation,
            then.incarnation,
            then.token,
        ):
            raise Bug("this side directory is not what is to be put in")
        fresh = volume.sides.get(side.number, Side())
        if fresh.files is not None:
            if not side.swapping:
                self.stamp("swap.begin", replace(stamp, name=then.name, side=replace(side, swapping=True)))
            self._move_aside("swap.aside", "reseeded")
            self._effect("swap.in")
            volume.files, fresh.files = fresh.files, None
        elif not side.swapping or volume.files is None or volume.files.cluster != then.cluster_id:
            raise Corrupt("there is nothing to put in")
        self.stamp("swap.stamp", then)

    def _move_aside(self, label: str, why: str) -> None:
        volume = self._volume
        files, stamp, volume.blank = volume.files, volume.stamp, False
        if files is None:
            return
        self._effect(f"{label}.member")
        volume.files = None
        if files.log is None or stamp is None:
            return
        place = f"{len(volume.asides) + 1:03}-g{stamp.generation}-{why.partition(' ')[0].lower() if why else 'unsaid'}"
        data = DataSet(self.host.name, place, stamp.generation, stamp.incarnation, *files.log.rank, files.damage)
        volume.asides[place] = Aside(data, files, stamp.cluster, stamp.registry_id)

    def _clear(self, label: str, then: Stamp | None) -> None:
        kept = then.side.number if then is not None and then.side is not None else 0
        for number in [number for number in self._volume.sides if number != kept]:
            self._effect(label)
            side = self._volume.sides.pop(number)
            if side.files is not None:
                self.host.destroyed(f"the side directory of claim {number}", side.files)

    def _effect(self, label: str) -> None:
        self.host.effect(label)
        if self._volume.trouble:
            raise Unavailable(self._volume.trouble)
        if self._is_another():
            raise Unavailable("this is not the directory that was looked at: nothing is changed in it")

    def _draw(self, volume: Volume) -> Stamp:
        return Stamp(name=self.host.name, incarnation=self.draw(), nonce=self.draw(), volume=volume.id)

    def _set_asides(self, volume: Volume, stamp: Stamp) -> tuple[DataSet, ...]:
        mine = (stamp.cluster, stamp.registry_id)
        return tuple(
            DataSet(self.host.name, aside.data.place, aside.data.generation, "", 0, 0, UNREAD + aside.trouble)
            if aside.trouble
            else replace(
                aside.data,
                damage="it cannot be read" if aside.files.rotten else aside.data.damage,
                registry_id=aside.registry_id,
            )
            for aside in volume.asides.values()
            if not any(map(_differ, (aside.cluster, aside.registry_id), mine))
        )

    def _restored(self, volume: Volume, stamp: Stamp) -> Restored | None:
        if stamp.side is None:
            return None
        side = volume.sides.get(stamp.side.number, Side())
        restored = side.restored
        if restored is None:
            return None
        swapped = stamp.side.swapping and volume.files is not None and volume.files.cluster == restored.cluster_id
        return restored if side.files is not None or swapped else None


def files_at(volume: Volume, place: str) -> Files | None:
    """The data set of a place."""
    if place == MEMBER:
        return volume.files
    return volume.asides[place].files if place in volume.asides else None


def _read(files: Files, stamp: Stamp) -> Disk:
    term, index = files.log.rank if files.log is not None else (0, 0)
    promoted, removed = (files.log.promoted, files.log.removed) if files.log is not None else ((), ())
    return Disk(
        stamp,
        Data.PRESENT,
        member_id=files.member,
        cluster_id=files.cluster,
        last_term=term,
        last_index=index,
        peer_urls=dict(files.voters),
        committed=files.applied.index if files.applied is not None else 0,
        removed=files.removed,
        promoting=tuple(i for i in promoted if i not in files.voters and i not in files.removed),
        removing=tuple(i for i in removed if i not in files.removed),
        entry=files.log.summed if files.log is not None else None,
    )


def _differ(one: str, other: str) -> bool:
    return "" not in (one, other) and one != other
