"""Survivors: what is left when quorum is gone, and how far it reaches (docs/design.md sections 1 and 8.4).

Only facts: which data sets can be read and change no more, which of them or of the snapshots holds the most,
and whether together they hold every write that was acknowledged. Whether quorum is gone is `breaches`' to say,
what is done about it `reseeding`'s; the vetting reads the same facts and draws its own conclusions.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.core.model import (
    BEING_LISTED,
    MEMBER,
    NOT_ASKED,
    SKIPPED,
    ArchiveView,
    Data,
    DataSet,
    Holding,
    Snapshot,
    Verdict,
)
from eco.core.quorum import majority
from eco.core.seeding import listed
from eco.core.sight import Known, Unknown
from eco.core.view import LOST, View

if TYPE_CHECKING:
    from collections.abc import Mapping

    from eco.core.decision import Memory
    from eco.core.model import Disk, Id, Order, RegistryView, Voter, Work


HIDDEN = "one may be newer than all that can be read"
"""How it begins to be said that the snapshots were listed, and a manifest cannot be read."""

HIGHEST = 1 << 61
"""No revision that is told is believed beyond this one, which leaves etcd's 63 bits room to go on."""


def nothing_left(view: View) -> bool:
    """Nobody holds data of any kind, and the store holds no snapshot: known, not merely unseen."""
    if any(view.evidence(v) not in LOST for voters in view.voter_sets for v in voters):
        return False
    if view.asides or any(r.holding.is_something for r in view.reports.values()):
        return False
    if view.disk is None or view.disk.data is not Data.ABSENT:
        return False
    archive = archive_of(view)
    if archive is not None:
        return not archive.snapshots
    # The records come with a glance at the snapshots, which passes over those that a bucket has only versions of.
    return view.o.archive == NOT_ASKED and view.registry is not None and not view.registry.snapshots


def is_last_word(view: View, snapshot: Snapshot) -> bool:
    """Whether nothing in the store tells of a later write: no generation, no sign of life, no other snapshot."""
    archive, registry = archive_of(view), view.registry
    if archive is None or registry is None or archive.snapshots[-1:] != (snapshot,):
        return False
    beat, passed = registry.alive, archive.above({**archive.condemned, **archive.unread})
    return (
        0 < view.newest == snapshot.generation == beat.generation and beat.revision <= snapshot.revision and not passed
    )


def ruins(view: View) -> list[str]:
    """Whose data directory holds data although there is no best data: it is damaged, or set aside and of no use."""
    mine = {view.o.me} if view.spoiled or (view.disk is not None and view.disk.aside) else set()
    return sorted(mine | {name for name, report in view.reports.items() if report.holding is Holding.DAMAGED})


def no_source(view: View) -> str:
    """The sentence that says that there is no best data. What cannot be read is left to a person: no order ends it."""
    ruined, archive = ruins(view), archive_of(view)
    first = listed(ruined) if ruined else ""  # else another begins from it, without those logs
    mended = f"; {archive.remedy(first)}" if archive is not None and archive.condemned else ""
    way_out = f"; to give up the unreadable data of {listed(ruined)}, stop eco there and move the data directory away"
    return f"nothing is left that the cluster could be restored from{mended}{way_out if ruined else ''}"


def lossless(view: View) -> bool:
    """The frozen voters' logs hold every write that any quorum acknowledged (Raft 5.4.1: each quorum shares a voter
    with them in every set that may be in force, and the last entry ranks them)."""
    if any(order.snapshot for order in view.orders) or view.records_lag:
        return False
    sets = view.voter_sets
    proven = all(sum(readable(view, v) for v in voters) + majority(len(voters)) > len(voters) for voters in sets)
    return bool(sets) and proven and not _forgotten(view)


def vanished(view: View, memory: Memory) -> int:
    """The newest generation that the store has traces of, or that a node has told of before, where no charter and no
    disk tells of it; else 0. Beside the sign of life of the one before, traces are a drill's."""
    told, beaten = generation_told(view), view.registry.alive.generation if view.registry is not None else 0
    return max([told if told > view.newest != beaten else 0, *(s.generation for s in newer(view, memory))])


def newer(view: View, memory: Memory) -> list[DataSet]:
    """What nodes have told of a later generation of this cluster than any that is known, as I or a peer remember."""
    ours = (s for s in view.told_of(memory.cautions.offered) if s.registry_id == view.my_registry != "")
    return [s for s in ours if s.generation > view.newest > 0]


def since_birth(view: View, source: DataSet | Snapshot) -> str:
    """What the source lacks because the cluster began empty again after it, in words; else "". Generation 0 is a plain
    etcd's, as good as 1; but a backup without a manifest may be of any cluster, the one that began empty included."""
    since = f"all that was written since generation {view.last_birth} began empty"
    if max(source.generation, 1) < view.last_birth:
        return since
    is_unknown = isinstance(source, Snapshot) and source.original and view.births
    return f"{since}, unless this backup was taken of it" if is_unknown else ""


def complete(view: View, memory: Memory) -> bool:
    """Whether the frozen logs prove that nothing is missing, and nobody has called more committed than they reach."""
    generation, index = memory.cautions.committed
    reach = max((s.last_index for s in data_sets(view) if s.generation == generation), default=0)
    reached = generation != view.newest or max(index, view.recalled(memory.cautions.offered)) <= reach
    return lossless(view) and reached and not vanished(view, memory)


def needs_snapshots(view: View, memory: Memory) -> bool:
    """Whether nothing is founded while they are not known. They alone may tell that the logs are not all there is: so a
    listing is awaited, and one that fails until a person accepts the loss. A manifest that cannot be read is not,
    beside logs that seem whole."""
    archive = view.o.archive
    unlisted = isinstance(archive, Unknown) and archive != NOT_ASKED and not archive.because.startswith(HIDDEN)
    waived = view.may_begin_empty and archive != BEING_LISTED
    return (unlisted and not waived) or (view.orders != () and skipped(view)) or not complete(view, memory)


def skipped(view: View) -> bool:
    """Whether an order has passed over a number since the newest generation: snapshots alone may tell of it."""
    charters = view.registry.charters if view.registry is not None else ()
    return any(c.number > view.newest and c.evidence == SKIPPED for c in charters)


def _forgotten(view: View) -> bool:
    """Whether more was committed than any log reaches: disks were set back, and another one may have it."""
    archive = archive_of(view)
    told = [s.consistent_index for s in archive.snapshots if s.generation == view.newest] if archive else []
    held = (s.last_index for s in data_sets(view) if s.generation == view.newest)
    return max([view.beaten(view.newest), *told]) > max(held, default=0)


def readable(view: View, voter: Voter) -> bool:
    """Frozen, with a log that was read to its end, on a disk that was not set back: else it says nothing of what came
    behind."""
    return view.frozen(voter) and any(
        s.incarnation == voter.incarnation or not voter.incarnation
        for s in data_sets(view)
        if s.holder == voter.name
        and s.place == MEMBER
        and not s.damage
        and s.last_index >= view.reached(voter.member_id, s.generation)
    )


def data_sets(view: View) -> tuple[DataSet, ...]:
    """Every data set that can be read and cannot change any more: frozen, damaged, or set aside."""
    sets = [*_mine(view)]
    for name, report in sorted(view.reports.items()):
        fixed = view.binds(report.frozen, report.generation) or report.holding is Holding.DAMAGED
        if fixed and report.last_index and not view.is_alien(report):
            damage = "it is damaged" if report.holding is Holding.DAMAGED or report.shortened else ""
            place = (report.generation, report.incarnation, report.last_term, report.last_index)
            sets.append(DataSet(name, MEMBER, *place, damage=damage))
        sets += report.aside
    return tuple(s for s in sets if s.generation and s.last_index)


def _mine(view: View) -> list[DataSet]:
    if view.disk is None:
        return []
    disk = offered(view.disk, view.o.work, view.next_number)
    sets = [*disk.aside]
    if (disk.data is Data.PRESENT and view.pledged) or view.spoiled:
        place = (view.generation, disk.stamp.incarnation, disk.last_term, disk.last_index)
        damage = "it is damaged" if view.spoiled or disk.last_index < view.disk.last_index else ""
        sets.append(DataSet(view.o.me, MEMBER, *place, damage=damage))
    return sets


def offered(disk: Disk, work: Work, number: int) -> Disk:
    """My disk as it counts for the claim `number`: its data sets reach as far as what came of them, once that was seen.

    What gave nothing is left out: the peers would wait for it.
    """
    side, restored = disk.stamp.side, None if disk.outgrown else disk.restored
    gave = {**work.gave, **dict.fromkeys(work.hopeless, (0, 0))} if work.number == number else {}
    if side is not None and restored is not None and restored.dropped and restored.number == number:
        gave[side.source] = (restored.term, restored.index)
    if work.untried:
        gave.pop(MEMBER, None)

    def reach(place: str, last: tuple[int, int]) -> tuple[int, int]:
        term, index = gave.get(place, last)
        return min(last, (term or (last[0] if index else 0), index))

    last_term, last_index = reach(MEMBER, (disk.last_term, disk.last_index))
    reaches = ((s, reach(s.place, (s.last_term, s.last_index))) for s in disk.given_up)
    aside = tuple(replace(s, last_term=term, last_index=index) for s, (term, index) in reaches if index or s.is_unread)
    return replace(disk, last_term=last_term, last_index=last_index, aside=aside)


def best(view: View) -> DataSet | Snapshot | None:
    """The data to begin from: the longest log of the newest generation there is, or a snapshot that reaches further; or
    the snapshot that a person has ordered. Equal logs go by nothing that can change, such as who leaves: two
    holders with different copies of the store would each found, if they disagreed."""
    good = usable_snapshots(view)
    logs = sorted(data_sets(view), key=lambda s: ([-each for each in last_entry(s)], s.damage != "", s.holder, s.place))
    log = next((s for s in logs if is_preferred(view, s)), logs[0] if logs else None)
    if order := ordered(view):
        chosen = next((s for s in good if s.key == order.snapshot), None)
        if chosen is None or log is None or not beyond(log, chosen) or order.accept_data_loss:
            return chosen
    snapshot = good[-1] if good else None
    if snapshot is None or log is None or is_preferred(view, log):
        return log or snapshot
    return snapshot if beyond(snapshot, log) else log


def usable_snapshots(view: View) -> list[Snapshot]:
    """The snapshots that are known, without those that I could make nothing of."""
    archive, hopeless = archive_of(view), _hopeless(view)
    return [s for s in archive.snapshots if s.key not in hopeless] if archive else []


def removals(view: View, generation: int) -> set[Id]:
    """The members whose removal is in something of this generation that can be gone on from. What has given nothing,
    or less than its database had applied, still tells of it."""
    ours = (s for s in data_sets(view) if (s.place, s.generation) == (MEMBER, generation))
    holders = {s.holder for s in ours if s.last_index >= called_committed(view, s)}
    told = {view.o.me: view.dropped} | {name: report.dropped for name, report in view.reports.items()}
    saved = (s.removed for s in usable_snapshots(view) if s.generation == generation and not s.unsure)
    return {member for each in (*saved, *(told[name] for name in holders)) for member in each}


def is_forced(view: View, source: DataSet | Snapshot | None) -> bool:
    """Whether it is data of the newest generation that a person has forced: it compares with nothing else."""
    if not isinstance(source, DataSet) or (source.place, source.generation) != (MEMBER, view.newest):
        return False
    return view.forced if source.holder == view.o.me else view.reports[source.holder].forced


def called_committed(view: View, log: DataSet) -> int:
    """The last raft index that the holder of a member's log calls committed."""
    told = view.disk if log.holder == view.o.me else view.reports[log.holder]
    return told.committed if told is not None else 0


def is_preferred(view: View, log: DataSet) -> bool:
    """Who has forced data, and orders a recovery without naming a snapshot, has chosen that data (decision 53)."""
    return view.orders != () and is_forced(view, log)


def _hopeless(view: View) -> Mapping[str, str]:
    """The sources that I could make nothing of for the next number, and why."""
    return view.o.work.hopeless if view.o.work.number == view.next_number else {}


def ordered(view: View) -> Order | None:
    """The last order that names a snapshot; those before it count no more. Nor does it, where its snapshot is of no
    use, and a person has accepted any loss since."""
    order = next((order for order in reversed(view.orders) if order.snapshot), None)
    return None if view.may_begin_empty and unusable(view, order) else order


def unusable(view: View, order: Order | None) -> str:
    """The sentence that says that an order's snapshot is corrupt, gone, or another cluster's while no loss is accepted;
    "" where it is not known to be."""
    archive, hopeless = archive_of(view), _hopeless(view)
    if order is None or archive is None or order.snapshot in {s.key for s in archive.snapshots} - hopeless.keys():
        return ""
    there = view.o.archive.value.snapshots if isinstance(view.o.archive, Known) else ()
    if any(s.key == order.snapshot and s not in archive.snapshots for s in there):
        way_out = "name another with `eco recover --from`, or this one with --accept-data-loss to give up all of ours"
        return f"{order.snapshot}, which was ordered, is another cluster's: {way_out}"
    why = hopeless.get(order.snapshot) or archive.fault(order.snapshot) or "it is not in the store"
    return f"{order.snapshot}, which was ordered, cannot be restored ({why}): name another with `eco recover --from`"


def beyond(one: DataSet | Snapshot, other: DataSet | Snapshot) -> bool:
    """Whether one holds what the other lacks: by their last entries' terms and indices, as in Raft's election rule.

    The longer one may end in entries of a leader that nobody followed. Snapshots of etcd 3.4 do not tell their term:
    they are ranked by the index alone.
    """
    terms = last_entry(one)[1] > 0 < last_entry(other)[1]
    return last_entry(one, terms=terms) > last_entry(other, terms=terms)


def last_entry(source: DataSet | Snapshot, *, terms: bool = True) -> tuple[int, int, int]:
    """Its generation, term and index, by which sources rank; without `terms`, that is 0."""
    if isinstance(source, Snapshot):
        generation, term, index = source.generation, source.term, source.consistent_index
    else:
        generation, term, index = source.generation, source.last_term, source.last_index
    return generation, term if terms else 0, index


def highest_revision(view: View, number: int = 0, span: int = 0) -> int:
    """The highest key-value revision that anything tells of, in whatever generation: clients may have seen it. A
    recovery that starts below it would have watches wait in silence instead of being told (I8).

    Of a generation that ended soon nobody may know how far it came. So each that lies between the one that told and
    `number` is taken to have used a `span` of revisions.
    """
    registry, archive = view.registry, archive_of(view)
    told = [(0, 0), *((s.generation, s.revision) for s in (archive.snapshots if archive else ()))]
    if registry is not None:
        told += [(registry.alive.generation, registry.alive.revision)]
        told += [(c.number - 1, c.loss.revision) for c in registry.charters if c.loss is not None]
    return min(max(revision + max(0, number - 1 - generation) * span for generation, revision in told), HIGHEST)


def archive_of(view: View) -> ArchiveView | None:
    """The snapshots of this cluster, None while they are not known."""
    return own(view.o.archive.value, view.registry) if isinstance(view.o.archive, Known) else None


def own(archive: ArchiveView, registry: RegistryView | None, *, inherited: bool = True) -> ArchiveView:
    """Without the snapshots of a cluster that was pointed at this store by mistake: their terms and indices compare
    with none of ours. What was there before the first founding counts, and so does what a person has chosen last,
    accepting the loss; without `inherited` neither does, as they may be another cluster's, and not ours to delete.

    A drill on a copy of the store has this registry's id: where a generation was founded here, its cluster decides.
    """
    founded = [c for c in registry.charters if c.verdict is Verdict.FOUNDS] if registry is not None else []
    if registry is None or not registry.registry_id or not founded:
        return archive
    named = [order.snapshot if order.accept_data_loss else "" for order in registry.orders if order.snapshot]
    chosen = {*named[-1:], *(charter.source for charter in founded)}
    clusters, numbers = {charter.cluster_id for charter in founded}, {charter.number for charter in founded}
    first = min(numbers)

    def counts(s: Snapshot) -> bool:
        rival = s.generation in numbers and s.cluster_id != ""
        ours = s.cluster_id in clusters or (s.registry_id in ("", registry.registry_id) and not rival)
        return ours or (inherited and (s.generation < first or s.key in chosen))

    kept = tuple(filter(counts, archive.snapshots))
    theirs = any(s.generation == archive.lived and not counts(s) for s in archive.snapshots)
    if theirs and not archive.condemned and not archive.unread:  # whose those are, nothing tells
        archive = replace(archive, lived=max((s.generation for s in kept), default=0))
    return replace(archive, snapshots=kept)


def is_foreign(source: DataSet | Snapshot | None, registry: RegistryView | None) -> bool:
    """Whether it is a snapshot that counts only by a person's choice: it holds nothing of what this cluster held."""
    if not isinstance(source, Snapshot) or registry is None:
        return False
    return not own(ArchiveView((source,)), replace(registry, orders=())).snapshots


def told_registry(view: View) -> str:
    """The id of a registry that has lost its owner object, by the best snapshot of a cluster that it has founded."""
    registry, archive = view.registry, archive_of(view)
    if registry is None or registry.registry_id or archive is None:
        return ""
    clusters = {charter.cluster_id for charter in registry.charters}
    return next((s.registry_id for s in reversed(archive.snapshots) if s.cluster_id in clusters), "")


def generation_told(view: View) -> int:
    """The newest generation that a snapshot, a roster or the sign of life names, as far as they are known; else 0. In a
    copy of the store any of them may come before the charter."""
    archive, registry = archive_of(view), view.registry
    saved = [archive.lived, *(s.generation for s in archive.snapshots)] if archive is not None else []
    recorded = [registry.rostered, registry.alive.generation] if registry is not None else []
    return max([*saved, *recorded], default=0)


def reference(source: DataSet | Snapshot) -> str:
    """How a side directory and the work on it name where its data comes from."""
    return source.key if isinstance(source, Snapshot) else source.place


def described(source: DataSet | Snapshot) -> str:
    """The source in words."""
    if isinstance(source, Snapshot):
        return f"the snapshot {source.key} (revision {source.revision})"
    where = "the log" if source.place == MEMBER else f"the data set aside as {source.place}"
    reach = f"last entry {source.last_term}/{source.last_index}"
    return f"{where} of {source.holder} (generation {source.generation}, {reach})"


def falls_short(view: View) -> bool:
    """Whether what I have made ready once more, for a generation that is founded, lacks what its charter promises.
    Other disks may have that."""
    restored, charter = view.disk.restored if view.disk is not None else None, view.charter
    if restored is None or charter is None or not restored.dropped or charter.cluster_id != restored.cluster_id:
        return False
    return charter.loss is None or restored.index < charter.loss.index
