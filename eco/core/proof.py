"""Proof: the vetting of everything that recovery does (docs/design.md sections 7 and 8.4).

Like all vetting it does not know how a step was chosen: it asks of the facts alone whether two lineages
could come of it (I3, I4), whether a readable log or snapshot holds more than what is begun from (I1), and
whether what may be lost is said (I2, I8).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.core.apart import strays
from eco.core.breaches import breach, passing, watch_for_originals
from eco.core.model import MEMBER, Data, Holding, Medium, Origin, Presence, Running, Snapshot, Verdict, Voter
from eco.core.outsiders import answering, unvouched
from eco.core.quorum import majority
from eco.core.seeding import departing, excused, present
from eco.core.sight import Known
from eco.core.steps import Forfeit
from eco.core.survivors import (
    archive_of,
    beyond,
    complete,
    data_sets,
    falls_short,
    generation_told,
    is_preferred,
    needs_snapshots,
    ordered,
    reference,
)
from eco.core.view import Evidence, View

if TYPE_CHECKING:
    from eco.core.decision import Memory
    from eco.core.model import RegistryView, Side
    from eco.core.policy import Policy
    from eco.core.steps import Burn, Found, Freeze, Lend, Release, Restore, Swap


def emptiness(view: View, founders: tuple[Voter, ...]) -> str:
    """Why these founders are not all of a group in which nobody holds anything; "" when they are."""
    registry, group, disk = view.registry, view.group, view.disk
    if registry is None or group is None or disk is None:
        return "I4: registry, provider or my own disk is unknown"
    if view.foreign:
        return "I3: the registry belongs to another owner"
    if any(r.holding is Holding.RUNNING or r.serving for r in view.reports.values()):
        return "I4: a peer's etcd runs"
    without = {name for name in excused(view) if view.presence(name) is not Presence.LEAVING}
    listed = {i.name for i in group.instances if i.presence is Presence.PRESENT} - without
    ready = {0, view.next_number}  # of two that are made ready for one number, the create lets one be founded
    peers = [report for name, report in view.reports.items() if name in listed]
    if any(report.holding is not Holding.EMPTY or report.side not in ready for report in peers) or departing(view):
        return "I4: a peer holds data, or may"
    if any(not isinstance(p, Known) or p.value for name, p in view.o.probes.items() if name in listed):
        return "I4: something answers, or may answer, on an etcd port"
    if {v.name for v in founders} != listed or len(listed | without) < group.desired:
        return "I4: the founders are not all of the desired instances"
    empty = {name: r.incarnation for name, r in view.reports.items()} | {view.o.me: disk.stamp.incarnation}
    if not listed <= set(view.o.probes) or any(empty.get(v.name) != v.incarnation for v in founders):
        return "I4: a founder does not report, or its ports were not asked"
    if disk.data is not Data.ABSENT or view.holding is not Holding.EMPTY:
        return "I4: my own disk is not known to be empty"
    return ""


def greeted(founders: tuple[Voter, ...], registry: RegistryView) -> str:
    """Why these founders may not all look at this registry; "" when each has written its nonce into it."""
    unseen = [v.name for v in founders if v.incarnation not in registry.greetings]
    return f"I3: {unseen[0]} was not seen in this registry: it may look at another" if unseen else ""


def freeze(step: Freeze, view: View, memory: Memory, policy: Policy) -> str:
    """I4, I9: only data that cannot serve any more, for the next number."""
    disk = view.disk
    if disk is None or view.registry is None or step.number != view.next_number or view.foreign:
        return "I4: my data directory or the registry is unknown or another's, or this is not the next number"
    pledge = disk.stamp.pledge
    if pledge is not None and pledge.number == step.number:
        return "" if isinstance(view.o.process, Running) else "I3: I am frozen for it already"
    if pledge is not None and view.charter_of(pledge.number) is None:
        return "I3: my earlier pledge is not decided"
    if view.serving or view.quorum_seen:
        return "I9: a linearizable read just worked"
    leaderless = view.o.now - memory.leaderless_since if memory.leaderless_since is not None else 0.0
    if leaderless < policy.leaderless:
        return "I9: this may be an ordinary election"
    if disk.stamp.registry_id and view.registry.registry_id != disk.stamp.registry_id:
        return "I3: the data is of another registry"
    return "" if breach(view) or view.orders else "I4: every voter set that may be in force may have a quorum again"


def burn(step: Burn, view: View, memory: Memory) -> str:
    """A number that is still open can be burnt at any time: I3 holds, whoever wins. It is done by who is bound by it,
    by a leader's agent, whose quorum proves every claim on it wrong, and by who has seen a quorum since an order for
    it. Numbers are decided one after the other: of those that a registry has lost the first goes first, and only a
    quorum that serves proves that none of them founded.
    """
    pledge = view.disk.stamp.pledge if view.disk else None
    number = pledge.number if pledge is not None and view.charter_of(pledge.number) is None else 0
    void = bool(view.orders) and (view.leading or any(memory.cautions.orders.values()))
    bound = number == step.number or (view.quorum_seen and number != 0) or void
    due = (min(number, view.next_number) or view.next_number) == step.number
    fits = bound and due and view.charter_of(step.number) is None
    return "" if fits else "I3: not the number that I am frozen for, or it is decided"


def release(step: Release, view: View) -> str:
    """Only what the registry says ends a pledge, and nothing that a charter of mine needs is discarded."""
    charter, disk = view.charter_of(step.number), view.disk
    if charter is None or disk is None:
        return "I3: the number is not known to be decided"
    side = disk.stamp.side
    mine = {v.incarnation for v in charter.founders}
    if side is not None and side.number == step.number and side.incarnation in mine:
        return "I6: the generation is founded from this very side directory"
    return ""


def restore(step: Restore, view: View) -> str:
    """A side directory is made beside data that etcd does not touch, for a number that may be mine."""
    disk = view.disk
    if disk is None or isinstance(view.o.process, Running) or not view.o.peer_url:
        return "I1: my data directory or my address is unknown, or etcd runs"
    charter, side = view.charter_of(step.number), disk.stamp.side
    if charter is not None:
        mine = side is not None and side.number == step.number and _founded_from(view, side)
        again = mine and side is not None and side.source == reference(step.source)
        return "" if again else "I3: the number is decided, and not founded from my side directory"
    if step.number != view.next_number or disk.stamp.swapping:
        return "I3: not the next number, or a swap is under way"
    if isinstance(step.source, Snapshot):
        return "" if disk.data is not Data.PRESENT or view.pledged else "I1: my own data is not frozen"
    if step.source.holder != view.o.me:
        return "I1: the data set lies on another node"
    unfrozen = step.source.place == MEMBER and not (view.pledged or view.spoiled)
    return "I1: the data set is not frozen" if unfrozen else ""


def lend(step: Lend, view: View) -> str:
    """A database is read while nothing can write to it: until the number is released, which ends the reading."""
    return "" if view.pledged and step.number == view.next_number else "I7: my data is not frozen for this number"


def swap(step: Swap | Forfeit, view: View) -> str:
    """Only for the generation that the newest charter founds from my side directory: once, with what is whole. That
    of an earlier charter can only be forfeited."""
    side = view.disk.stamp.side if view.disk else None
    if view.disk is None or side is None or side.number != step.number or isinstance(view.o.process, Running):
        return "I3: I hold no side directory of this number, or etcd runs"
    if side.forfeited:
        return "I3: it was forfeited, and counts as lost for ever"
    if isinstance(step, Forfeit) and view.overtaken:
        return ""
    whole = view.disk.restored is not None and view.disk.restored.number == side.number and not falls_short(view)
    if isinstance(step, Forfeit) is whole:
        return "I1: what I have made ready is whole" if whole else "I7: what I have made ready is not whole"
    if side.swapping:
        return ""
    if not _founded_from(view, side):
        return "I3: the newest charter is not founded from my side directory"
    return ""


def _founded_from(view: View, side: Side) -> bool:
    charter = view.charter
    founds = charter is not None and charter.verdict is Verdict.FOUNDS and charter.number == side.number
    return founds and charter is not None and side.incarnation in {v.incarnation for v in charter.founders}


def founding(step: Found, view: View, memory: Memory, policy: Policy) -> str:
    """The one decision. Everything that could make it a second lineage, or the wrong data, is asked again."""
    disk, registry = view.disk, view.registry
    if disk is None or registry is None or view.group is None or isinstance(view.o.process, Running):
        return "I4: registry, provider or my own disk is unknown, or etcd runs"
    side, restored = disk.stamp.side, disk.restored
    if side is None or restored is None or not (side.number == restored.number == step.number == view.next_number):
        return "I7: nothing whole is made ready for the next number"
    named = [(v.name, v.incarnation, v.member_id, v.peer_urls) for v in step.founders]
    if named != [(view.o.me, side.incarnation, restored.member_id, (view.o.peer_url,))]:
        return "I3: the founder is not the data that I have made ready"
    if step.loss is None and (side.bump or restored.dropped):
        return "I2: what may be lost is not said"
    if view.charter is None:
        everyone = tuple(Voter(i.name, "", (), incarnation=_incarnation(view, i.name)) for i in present(view))
        return emptiness(view, everyone) or greeted(everyone, registry) or _outranked(view, memory, side)
    return _lineage(view, memory, policy) or _outranked(view, memory, side) or _lossy(view, memory, side)


def _incarnation(view: View, name: str) -> str:
    if name == view.o.me and view.disk is not None:
        return view.disk.stamp.incarnation
    return view.reports[name].incarnation if name in view.reports else ""


def _lineage(view: View, memory: Memory, policy: Policy) -> str:
    """I3, I4: the old generation is over, in every voter set that may be in force."""
    return _not_ours(view) or _alive(view, memory, policy) or _in_force(view, memory, policy)


def _not_ours(view: View) -> str:
    """I3: registry, stamp and generation belong together."""
    registry, disk = view.registry, view.disk
    if registry is None or disk is None or view.charter is None or view.foreign:
        return "I3: the registry belongs to another owner"
    if disk.stamp.registry_id and disk.stamp.registry_id != registry.registry_id:
        return "I3: my stamp is of another registry"
    newer = view.charter.number < view.newest or generation_told(view) >= view.next_number
    return "I3: somebody knows of a newer generation than the registry" if newer else ""


def _alive(view: View, memory: Memory, policy: Policy) -> str:
    """I4: nobody is seen to serve, here or in the registry."""
    began, moved, now = memory.leaderless_since, memory.alive_moved, view.o.now
    if view.quorum_seen or any(r.serving for r in view.reports.values()):
        return "I4: somebody serves"
    voters = [v for voters in view.voter_sets for v in voters]
    bare = view.holding is Holding.EMPTY and all(r.holding is Holding.EMPTY for r in view.reports.values())
    nobody = bare and all(view.evidence(v) is Evidence.WIPED and not _unproven_wipe(view, v) for v in voters)
    if began is None or (now - began < policy.leaderless and not nobody):
        return "I4: this may be an ordinary election"
    if moved is not None and moved > began + policy.leaderless and now - moved < policy.alive_watch:
        return "I4: a leader's agent counts in the registry"
    return word(view, memory, policy)


def word(view: View, memory: Memory, policy: Policy) -> str:
    """I4: a person's word is held against the registry."""
    unwatched = memory.alive is None or view.o.now - memory.alive[1] < policy.alive_watch
    if unwatched and any(view.given_up(v) for voters in view.voter_sets for v in voters):
        return "I4: a person's word alone, and somebody may still beat"
    return ""


def _in_force(view: View, memory: Memory, policy: Policy) -> str:
    """I4: no quorum lives, or may live, in any voter set that may be in force."""
    waited = view.o.now - (memory.leaderless_since or view.o.now)
    for voters in view.voter_sets:
        free = [v for v in voters if not view.out(v)]
        unknown = all(view.evidence(v) is Evidence.UNKNOWN and v.name != view.o.me for v in free)
        silences = [view.o.now - memory.heard[v.member_id] for v in free if v.member_id in memory.heard]
        patient = not policy.recovery_waits and min([waited, *silences]) >= policy.recovery_patience
        recorded = not (view.records_lag or strays(view, memory))
        excused = unknown and ((patient and recorded) or (view.orders != () and complete(view, memory)))
        if len(free) >= majority(len(voters)) or (free and not excused):
            return f"I4: {free[0].name} may take part in a quorum"
    everyone = [v for voters in view.voter_sets for v in voters]
    silent = {name for name, probe in view.o.probes.items() if probe == Known(False)}
    spoken = {Evidence.WIPED, Evidence.DAMAGED}
    if any(view.evidence(v) in spoken and v.name not in silent for v in everyone):
        return "I4: an etcd may run where the data is said to be lost"
    if any(view.belied(v) for v in everyone) or answering(view):
        return "I4: an etcd answers where a person says that the data is lost"
    if any(view.is_shadowed(v) for v in everyone):
        return "I4: an etcd answers beside frozen data, which may be a copy of its own"
    watched = memory.watched(view.o.now)
    if watched < max([watch_for_originals(view, memory, policy), *passing(view, policy).values()]):
        return "I4: deleted pods or the originals of copies may run on: the registry was not watched for long enough"
    word = {Evidence.GONE, Evidence.GIVEN_UP}
    told = [v for v in everyone if view.evidence(v) in word or _unproven_wipe(view, v)]
    alone = told != [] and not any(view.frozen(v) for v in everyone)
    if alone and watched < policy.alive_watch:
        return "I4: nobody's own disk proves the loss, and the registry was not watched for long enough"
    unheard = unvouched(view, memory)
    return f"I4: {unheard[0]} is silent, and may hold a newer generation" if unheard else ""


def _unproven_wipe(view: View, voter: Voter) -> bool:
    weak = voter.medium is Medium.EPHEMERAL or not voter.volume
    return weak and view.evidence(voter) is Evidence.WIPED


def _outranked(view: View, memory: Memory, side: Side) -> str:
    """I1: nothing that can be read reaches further than what the side directory was made from."""
    told = archive.snapshots if (archive := archive_of(view)) is not None else ()
    logs = data_sets(view)
    order = ordered(view)
    behind = [s for s in told if order and s.key == order.snapshot and any(beyond(log, s) for log in logs)]
    if order and (order.accept_data_loss or not behind):
        known = side.source in {s.key for s in told}
        unknown = "" if known else "I1: the snapshot that was ordered is not known as one of ours"
        return unknown if side.source == order.snapshot else "I1: an operator ordered another snapshot"
    hopeless = view.o.work.hopeless if view.o.work.number == view.next_number else {}
    snapshots = [s for s in told if s.key not in hopeless]
    if not isinstance(view.o.archive, Known) and needs_snapshots(view, memory):
        return "I1: the snapshots are not known, and one of them may reach further"
    if view.savers and not order and not complete(view, memory):
        return "I1: a snapshot is being stored, and may reach further"
    if side.origin is Origin.SNAPSHOT:
        used = next((s for s in snapshots if s.key == side.source), None)
        if used is None:
            return "I1: the snapshot is not known any more"
        if any(beyond(s, used) for s in snapshots):
            return "I1: another snapshot reaches further"
        enough = all(beyond(used, log) for log in logs)
        return _past(view, used.generation) if enough else "I1: a log reaches at least as far as the snapshot"
    log = next((s for s in logs if s.holder == view.o.me and s.place == side.source), None)
    if log is None or (view.disk is not None and view.disk.outgrown):
        return "I1: the data set that was made ready cannot be read any more, or has grown since"
    if any(beyond(other, log) for other in logs) and not is_preferred(view, log):
        return "I1: another log reaches further"
    if any(beyond(s, log) for s in snapshots) and not is_preferred(view, log):
        return "I1: a snapshot reaches further"
    loose = view.loose(view.newest)
    return f"I1: {min(loose)} holds data that is not frozen" if loose else _past(view, log.generation)


def _past(view: View, reached: int) -> str:
    """I1: an earlier generation's voter that is not accounted for may hold more, where the newest one left nothing."""
    if view.registry is None or reached >= view.newest:
        return ""
    past = [(number, v) for number, voters in view.registry.past.items() if number >= reached for v in voters]
    open_ = {v.name for number, v in past if not (view.out(v) or view.moved_on(v, number))} | view.loose(reached)
    return f"I1: {min(open_)} may hold more of an earlier generation" if open_ else ""


def _lossy(view: View, memory: Memory, side: Side) -> str:
    """I8: revisions are raised unless it is proven that none is missing."""
    proven = side.origin is Origin.SURVIVOR and complete(view, memory)
    return "" if side.bump or proven else "I8: revisions are not raised, although some may be missing"
