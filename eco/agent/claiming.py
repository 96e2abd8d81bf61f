"""Claiming: how the steps from lost quorum to a new generation are taken (docs/design.md 8.4). Nothing here chooses.

What binds this node is on its disk before anybody hears of it: the pledge after etcd's end, the side directory before
its first byte, with the ids that its generation will have. What is founded is decided by the registry alone; a create
whose reply was lost is settled there, by nonce and token.
"""

from __future__ import annotations

import logging
from functools import partial
from typing import TYPE_CHECKING

from msgspec import Struct
from msgspec.structs import replace

from eco.agent import seen
from eco.agent.restoring import Job
from eco.core.loans import lendable, lent, preceding
from eco.core.model import (
    DATABASE,
    MEMBER,
    Charter,
    DataSet,
    Holding,
    Origin,
    Pledge,
    Restored,
    Running,
    Side,
    Snapshot,
    Stamp,
    Verdict,
)
from eco.core.sight import Known
from eco.core.survivors import highest_revision
from eco.core.view import view_of
from eco.errors import Refused, Unavailable
from eco.etcd.holdings import is_locked
from eco.etcd.restore import BUMP

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from eco.agent.world import World
    from eco.core.model import Charter, Disk, Observation
    from eco.core.steps import Burn, Forfeit, Found, Freeze, Lend, Release, Restore, Swap

log = logging.getLogger(__name__)

REMEMBERED = 100
"""Side directories that were discarded are told, the last ones: the create of one is over long before."""

GRACE = 15.0
"""Seconds between SIGTERM and SIGKILL: etcd drains its clients and hands over in far less."""
BRIEF = 0.1
"""The same before a pledge: without a quorum etcd would wait 7 s for requests that nobody can answer, and nothing is
handed over. What was acknowledged is in its log, and the log is read whole. The outage lasts as long as this does."""


class Claiming(Struct, frozen=True):
    """Takes these steps of one node."""

    world: World

    async def freeze(self, step: Freeze, o: Observation) -> str:
        """The pledge is written when etcd has ended and lets go of its database: the log is only read after it."""
        stamp = seen.disk(o).stamp
        if stamp.pledge is not None and stamp.pledge.number != step.number:
            raise Refused(f"this data is pledged for claim {stamp.pledge.number}, which was not released")
        await self.world.child.stop(BRIEF)
        database = self.world.data.place(MEMBER) / MEMBER / DATABASE
        if isinstance(self.world.child.look(), Running) or is_locked(database):
            raise Unavailable(f"etcd was stopped, and yet something works on {database}")
        self.world.data.stamp("freeze.stamp", replace(_completed(o), pledge=Pledge(step.number, step.lost)))
        return f"frozen for claim {step.number}"

    async def burn(self, step: Burn, o: Observation) -> str:
        """Whoever holds the number then, it is decided."""
        charter = await self.world.registry.burn(step.number, evidence=step.because, nonce=seen.disk(o).stamp.nonce)
        if charter.verdict is Verdict.BURNS:
            return f"number {step.number} is burnt"
        return f"{charter.by} has founded generation {step.number} before"

    async def release(self, step: Release, o: Observation) -> str:
        """Only what the registry says takes a pledge back, and nothing that a charter founds from is discarded."""
        stamp, charter = seen.disk(o).stamp, seen.charter(o, step.number)
        if charter is None:
            raise Refused(f"the registry has no charter {step.number}: nothing of it is forgotten")
        burnt, side = charter.verdict is Verdict.BURNS, stamp.side
        mine = side is not None and side.number == step.number
        if not burnt and (not mine or (side is not None and charter.token == side.token)):
            raise Refused(f"generation {step.number} was founded: only an accepted join takes the pledge back")
        if self.world.restoring.work.number == step.number:
            await self.world.restoring.forget()
        pledged = stamp.pledge is not None and stamp.pledge.number == step.number
        then = replace(_without_side(stamp) if mine else stamp, pledge=None if burnt and pledged else stamp.pledge)
        self.world.data.discard(then)
        return f"claim {step.number} is forgotten"

    async def restore(self, step: Restore, o: Observation) -> str:
        """Stamp what is to be made ready, and have it begun; the same source gives the same ids each time."""
        disk = seen.disk(o)
        if isinstance(o.process, Running) or o.instance is None:
            raise Refused("nothing is restored beside an etcd that runs, or at an address that is not known")
        side = _side(step, disk, o, self.world.drawn)
        peer_url = _address(side, o)
        ready = disk.restored if side == disk.stamp.side else None
        if ready is not None and ready.peer_url == peer_url and not o.work.may_better(side, ready):
            return "it is ready"
        if side != disk.stamp.side:
            await self.world.restoring.end()
            try:
                self.world.data.stamp("restore.stamp", replace(_without_side(disk.stamp), side=side))
            except Unavailable as trouble:
                self.world.restoring.fail(side.number, side.source, trouble)
                raise
        source = self._place(step.source, disk) if isinstance(step.source, DataSet) else step.source
        view = view_of(o)
        beyond = highest_revision(view, step.number, BUMP)
        spares = preceding(view, step.source) if isinstance(step.source, DataSet) else ()
        wary = Holding.DAMAGED in {view.holding, *(report.holding for report in view.reports.values())}
        wary |= isinstance(source, Snapshot) and self._of_another_etcd(source)
        most = lendable(view, step.source) if isinstance(step.source, DataSet) else None
        job = Job(side, source, o.me, peer_url, beyond, spares, wary, step.loan, most, lent(view))
        await self.world.restoring.begin(job)
        return f"generation {step.number} is being made ready from {_source(side, o.me)}"

    async def lend(self, step: Lend, o: Observation) -> str:
        """Have it begun: the database is read, and my data stays as it is."""
        disk, view = seen.disk(o), view_of(o)
        save = partial(
            self.world.archive.save,
            generation=view.generation,
            cluster_id=disk.cluster_id or disk.stamp.cluster_id,
            registry_id=disk.stamp.registry_id,
            by=o.me,
            etcd_version=str(self.world.binaries.version),
            members=tuple(sorted({v.name for voters in view.voter_sets for v in voters})),
        )
        whose = disk.stamp.member_id or disk.member_id  # not my own, where the disk was another node's
        await self.world.restoring.lend(step.number, whose, save, whole=step.whole)
        return "my database is being stored"

    def _of_another_etcd(self, snapshot: Snapshot) -> bool:
        """Whether another minor version has written it. etcdutl restores what its etcd then refuses: 3.7's for 3.6."""
        mine = self.world.binaries.version
        return snapshot.etcd_version != "" and not snapshot.etcd_version.startswith(f"{mine.major}.{mine.minor}.")

    def _place(self, source: DataSet, disk: Disk) -> Path:
        """Where the data set lies: a swap that was cut short has set my own aside already."""
        moved = [a for a in disk.aside if source.place == MEMBER and a.incarnation == source.incarnation]
        gone = disk.stamp.side is not None and disk.stamp.side.swapping and moved
        return self.world.data.place(moved[-1].place if gone else source.place) / "member"

    async def found(self, step: Found, o: Observation) -> str:
        """Claim the number with what was made ready for it. Its ids were settled when it was."""
        group, disk = seen.known(o.group, "group"), seen.disk(o)
        side, restored = _ready(disk, step.number)
        member, urls = restored.member_id, (restored.peer_url,)
        me = (replace(v, member_id=member, peer_urls=urls, incarnation=side.incarnation) for v in step.founders)
        charter = await self.world.registry.found(
            step.number,
            founders=tuple(me),
            token=side.token,
            cluster_id=restored.cluster_id,
            origin=side.origin,
            evidence=step.because,
            owner=group.identity,
            nonce=disk.stamp.nonce,
            source=side.source,
            loss=step.loss,
            knew=step.knew,
        )
        if (charter.nonce, charter.token) != (disk.stamp.nonce, side.token):
            return f"{charter.by} has {_did(charter)} {step.number}"
        if step.loss is not None:
            log.warning("Lost: %s", step.loss.says, extra={"event": "lost"})
        lost = f"; lost: {step.loss.says}" if step.loss else "; nothing was lost"
        return f"generation {step.number} is founded from {_source(side, o.me)}{lost}"

    async def swap(self, step: Swap, o: Observation) -> str:
        """What begins only under a charter that names what lies here is finished without it, too."""
        disk = seen.disk(o)
        side, restored = _ready(disk, step.number)
        charter = seen.charter(o, step.number)
        if charter is None and not side.swapping:
            raise Refused(f"the registry has no charter {step.number}")
        if charter is not None and (charter.token, charter.cluster_id) != (side.token, restored.cluster_id):
            raise Refused(f"{charter.by} has {_did(charter)} {step.number}, and not with what lies here")
        if isinstance(self.world.child.look(), Running):
            raise Refused("etcd runs: its data is not put aside under it")
        registry_id = o.registry.value.registry_id if isinstance(o.registry, Known) else ""
        then = Stamp(
            name=charter.founders[0].name if charter is not None else disk.stamp.name,  # the disk may be elsewhere
            incarnation=side.incarnation,
            nonce=disk.stamp.nonce,
            cluster=o.cluster,
            registry_id=registry_id or disk.stamp.registry_id,
            generation=step.number,
            token=side.token,
            member_id=restored.member_id,
            cluster_id=restored.cluster_id,
            volume=view_of(o).my_volume or disk.stamp.volume,
            started=True,
        )
        await self.world.restoring.forget()
        self.world.data.swap(then)
        self.world.child.renewed()
        return f"my data is that of generation {step.number}"

    async def forfeit(self, step: Forfeit, o: Observation) -> str:
        """From the moment this is on the disk, the founder counts as lost."""
        stamp = seen.disk(o).stamp
        if stamp.side is None or stamp.side.number != step.number:
            raise Refused(f"there is no side directory of claim {step.number}")
        await self.world.restoring.end()
        self.world.data.stamp("forfeit.stamp", replace(stamp, side=replace(stamp.side, forfeited=True)))
        return f"what was restored for generation {step.number} is given up"


def numbered(o: Observation) -> Stamp:
    """My stamp, for data that a join sets aside. Where disks were set back, what has lost its own may be of the history
    that was given up, and must not outrank what serves: it goes by the first charter of its cluster id."""
    view = view_of(o)
    mine, charters = view.my_charter, view.registry.charters if view.registry is not None else ()
    return _under(next((c for c in charters if mine is not None and c.cluster_id == mine.cluster_id), None), o)


def _completed(o: Observation) -> Stamp:
    """My stamp, with what the records know of data that has lost its own."""
    view, disk = view_of(o), seen.disk(o)
    stamp, voter = _under(view.my_charter, o), view.recorded.get(disk.member_id)
    if disk.stamped or not stamp.generation or voter is None or not voter.incarnation:
        return stamp
    return replace(stamp, name=voter.name, incarnation=voter.incarnation)


def _under(charter: Charter | None, o: Observation) -> Stamp:
    """My stamp, with this generation where it names none: once the data is set aside, nothing else tells."""
    stamp = seen.disk(o).stamp
    if stamp.generation or charter is None:
        return stamp
    return replace(stamp, generation=charter.number, token=charter.token, registry_id=view_of(o).my_registry)


def _side(step: Restore, disk: Disk, o: Observation, drawn: Callable[[], str]) -> Side:
    """What is to be made ready. Ids that a charter may name are never drawn anew."""
    source = step.source.place if isinstance(step.source, DataSet) else step.source.key
    side, bump = disk.stamp.side, step.bump
    if side is not None:
        charter = seen.charter(o, side.number) if not side.forfeited else None
        founded = disk.stamp.swapping or (charter is not None and charter.token == side.token)
        same = (side.number, side.source) == (step.number, source) and (side.bump or not bump)
        if same and (founded or not disk.outgrown):
            return side
        if founded:
            raise Refused(
                f"generation {side.number} was founded from {_source(side, o.me)}, and cannot begin from {source}"
            )
    return Side(
        number=step.number,
        incarnation=drawn(),
        token=f"{o.cluster}-g{step.number}-{drawn()}",
        origin=Origin.SURVIVOR if isinstance(step.source, DataSet) else Origin.SNAPSHOT,
        source=source,
        bump=bump,
        reach=disk.reach(source),
    )


def _without_side(stamp: Stamp) -> Stamp:
    """The stamp once its side directory is given up. Nobody else can tell that it is, should a create that is still
    under way found from it."""
    if stamp.side is None:
        return stamp
    return replace(stamp, side=None, discarded=(*stamp.discarded, stamp.side.incarnation)[-REMEMBERED:])


def _address(side: Side, o: Observation) -> str:
    """The peer URL of what is made ready: its charter's once there is one, as the ids follow from it."""
    charter = seen.charter(o, side.number)
    named = [v.peer_urls for v in charter.founders if v.incarnation == side.incarnation] if charter is not None else []
    return named[0][0] if named and named[0] else o.peer_url


def _ready(disk: Disk, number: int) -> tuple[Side, Restored]:
    """The side directory of a claim, and what was made ready in it. Raises `Refused` when it is not."""
    side, restored = disk.stamp.side, disk.restored
    if side is None or restored is None or side.number != number or side.forfeited:
        raise Refused(f"nothing is ready for claim {number}")
    return side, restored


def _source(side: Side, me: str) -> str:
    if side.origin is Origin.SNAPSHOT:
        return side.source
    return f"the log of {me}" if side.source == MEMBER else f"the data that {me} has set aside as {side.source}"


def _did(charter: Charter) -> str:
    return "founded generation" if charter.verdict is Verdict.FOUNDS else "burnt number"
