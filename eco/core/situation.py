"""Situations: what a node finds itself in, tested in order, first match wins (docs/design.md section 5).

Each test returns the sentence that makes it true, or "". A test never turns an unknown into a
no: where a fact it depends on is unknown it does not match, and BLIND names what is missing.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.core import reseeding as recovery
from eco.core import setback
from eco.core.adrift import loose
from eco.core.apart import BARE
from eco.core.breaches import astray, breach
from eco.core.claims import ON_A_SHARE, UNLISTED, copied, electing, leaderless, other_data
from eco.core.decision import CHARTER, Memory, Situation
from eco.core.forgetting import gathering, outvoted
from eco.core.model import SHUT_OUT, Data, Exit, Holding, Medium, Presence, Running, Stopped, Verdict
from eco.core.outsiders import strangers, telling
from eco.core.seeding import listed, may_have_served, obstacle_to_birth
from eco.core.setback import unborn
from eco.core.sight import Unknown
from eco.core.survivors import archive_of, generation_told, newer, nothing_left
from eco.core.view import FORCED, Evidence

if TYPE_CHECKING:
    from eco.core.model import Voter
    from eco.core.policy import Policy
    from eco.core.view import View


BEGIN_ANEW = "move the data directory away: this node begins anew then"
"""The way out, where data is of no use on its node."""

UNLEARN = "stop eco and delete eco/cautions.json in the data directory"
FORGET = f"to go on without them, {UNLEARN}"
"""The way out, where what has spoken against data is gone for good."""

CHOOSE = "choose the data to go on with, and move the other away"
"""The way out, where two histories have the same ids."""

NEW = "this node is new, or has lost its data"


def leaving(view: View, memory: Memory, policy: Policy) -> str:
    """Scale-in, termination, or `eco leave`; but not before a recovery that may need what I hold, if it can wait."""
    intent = view.o.intent
    asked = min((at for at in (intent.leaving_since, intent.stopping_since) if at is not None), default=view.o.now)
    bound = frozen(view, memory, policy) or recovery.chartered(view) is not None or _survives(view, memory, policy)
    if bound and (intent.stopping_since is None or view.o.now - asked < policy.leave_patience):
        return ""
    if view.o.intent.leaving_since is not None:
        return "asked to leave"
    if _takes_its_data_along(view):
        return "told to stop, and my disk does not outlive this: leave in order"
    return "the provider is taking this instance away" if view.presence(view.o.me) is Presence.LEAVING else ""


def _survives(view: View, memory: Memory, policy: Policy) -> bool:
    """What I hold may be all that is left of a cluster that is to be recovered."""
    holds = view.disk is not None and (view.disk.data is not Data.ABSENT or view.disk.aside != ())
    return (holds or loose(view) is not None) and recovery.due(view, memory, policy) != ""


def _takes_its_data_along(view: View) -> bool:
    """A stop on an ephemeral medium is for good, unless the whole group stops (docs/design.md section 5)."""
    if view.o.intent.stopping_since is None or view.group is None or view.group.medium is not Medium.EPHEMERAL:
        return False
    names = {view.name_of(m) for m in view.voters} - {view.o.me}
    stopping = {name for name, report in view.reports.items() if report.stopping}
    return view.quorum_seen and bool(names - stopping)


def stopping(view: View, _memory: Memory, _policy: Policy) -> str:
    """SIGTERM or SIGINT."""
    return "told to stop" if view.o.intent.stopping_since is not None else ""


def paused(view: View, _memory: Memory, _policy: Policy) -> str:
    """The maintenance flag."""
    return "paused for maintenance: etcd is left alone" if view.o.intent.paused else ""


def alien(view: View, memory: Memory, _policy: Policy) -> str:
    """Data of another cluster or registry, or a registry of another owner."""
    disk = view.disk
    if view.foreign:
        return disowned(view)
    if disk is None or disk.data is Data.ABSENT:
        return ""
    if view.doubled:
        return view.doubled
    stamp = disk.stamp
    if stamp.cluster and stamp.cluster != view.o.cluster:
        return f"the data directory belongs to cluster {stamp.cluster}, this is {view.o.cluster}"
    swapping = stamp.side is not None and stamp.side.swapping  # the new data may lie there, under the old stamp
    if stamp.cluster_id and disk.cluster_id and stamp.cluster_id != disk.cluster_id and not swapping:
        return f"the data is of cluster id {disk.cluster_id}, its stamp says {stamp.cluster_id}"
    rival = memory.cautions.rival
    return disowned(view) or (rival and f"as store and provider last said ({FORGET}), {rival}") or _handmade(view)


def _handmade(view: View) -> str:
    """Another history under the ids of this one, which no comparison of logs can choose between (decision 53)."""
    disk = view.disk
    if disk is None or isinstance(view.o.process, Running):
        return ""
    several = len(disk.peer_urls) > 1 and disk.member_id in disk.peer_urls
    restored = several and disk.last_term == 1 and disk.revision > 1  # the first leader has term 2
    if restored and disk.data is Data.PRESENT and (disk.stamp.etcd or view.my_id in view.reverted):
        return "a snapshot was restored by hand in the place of my data: the others' logs would be applied to it again"
    holders = sorted(r.name for r in view.reports.values() if r.member_id in view.ousted and r.holding.is_something)
    if not holders or view.quorum_seen:
        return ""
    return f"{FORCED}; {listed(holders)} may hold writes that it lacks: {CHOOSE}"


def _forked(view: View) -> str:
    """What was written to forced data is set aside as soon as a majority serves: none begins to, beside it."""
    mine = (view.disk.cluster_id if view.disk is not None else "", view.generation)
    forced = sorted(r.name for r in view.reports.values() if r.forced and (r.cluster_id, r.generation) == mine)
    if not forced or view.quorum_seen or view.forced:
        return ""
    return f"{listed(forced)} holds data that was forced (--force-new-cluster), with writes of its own maybe: {CHOOSE}"


def disowned(view: View) -> str:
    """What the store says against my data now: it has another owner, another id, a rival, or no charter of it."""
    registry, group = view.registry, view.group
    if registry is None:
        return ""
    if view.foreign and group is not None:
        since = ", which takes no more snapshots" if view.has_heir else ""
        return f"the registry belongs to {registry.owner}, this group is {group.identity}{since}"
    if registry.registry_id not in ("", view.my_registry):
        return f"the data belongs to registry {view.my_registry}, the store holds {registry.registry_id}"
    plain = view.unchartered
    return view.rival or (plain and f"the data is of cluster id {plain}, which no charter in the store names")


def not_ours(view: View) -> str:
    """That the registry is another group's, and the ways out; "" where it is not known to be. Where a group has no
    name its data tells: all that is seen of it is another cluster's."""
    if not view.foreign:
        return _strange_data(view)
    holds_another = view.abroad and view.holding.is_something
    succeeds = "" if holds_another else "; or, if it takes that one's place, say so: eco recover --take-over"
    return f"{disowned(view)}; give this group a store or an eco.cluster of its own{succeeds}"


def _strange_data(view: View) -> str:
    is_alien = {name: view.is_alien(r) for name, r in view.reports.items() if r.holding.is_something}
    if view.holding.is_something:
        is_alien[view.o.me] = view.holds_alien
    if not is_alien or not all(is_alien.values()):
        return ""
    way_out = "correct eco.snapshot and eco.cluster; or, if the store is the right one, move that data away first"
    return f"the data of {listed(sorted(is_alien))} is of another cluster than this store's: {way_out}"


def contradiction(view: View, _memory: Memory, _policy: Policy) -> str:
    """Two lineages: mine serves, and a newer generation was founded."""
    if view.serving and view.charter is not None and 0 < view.generation < view.charter.number:
        number = view.charter.number
        ends = f"restarting eco on the nodes of generation {view.generation} gives it up, and sets its data aside"
        remedy = f"{ends}; so does the loss of its quorum"
        rival = f"my etcd serves generation {view.generation}, and generation {number} was founded"
        return f"{rival}; a person has to choose: {remedy}"
    if view.serving and view.charter is not None and view.mine is not None and view.generation == 0:
        mine, theirs = view.mine.mine.cluster_id, view.charter.cluster_id
        return "" if mine == theirs else f"my etcd serves cluster {mine}, and the charter names cluster {theirs}"
    return ""


def chartered(view: View, _memory: Memory, _policy: Policy) -> str:
    """The newest charter names my incarnation, or that of my side directory, and I have not started."""
    if recovery.chartered(view) is not None:
        return "the charter founds the generation that I have made ready"
    disk, charter = view.disk, view.charter
    if disk is None or charter is None or disk.data is not Data.ABSENT or disk.stamp.started:
        return ""
    if isinstance(view.o.process, Running) or charter.number < view.newest:
        return ""
    if (view.o.me, disk.stamp.incarnation) not in {(v.name, v.incarnation) for v in charter.founders} or unborn(view):
        return ""
    dropped = view.theirs is not None and not any(
        m.id == v.member_id for v in charter.founders if v.incarnation == disk.stamp.incarnation for m in view.voters
    )
    return "" if dropped else f"charter {charter.number} names me as a founder"


def superseded(view: View, memory: Memory, policy: Policy) -> str:
    """My data is of an older generation, and does not serve; the newer one may."""
    if view.disk is None or view.disk.data is Data.ABSENT or view.serving or recovery.due(view, memory, policy):
        return ""
    if 0 < view.generation < view.newest and not view.reunited:
        return f"my data is of generation {view.generation}; generation {view.newest} was founded"
    return ""


def frozen(view: View, _memory: Memory, _policy: Policy) -> str:
    """I pledged my data for a number that no charter has founded."""
    disk = view.disk
    pledge = disk.stamp.pledge if disk else None
    if disk is None or pledge is None or (disk.data is Data.ABSENT and disk.stamp.side is None):
        return ""
    charter = view.charter_of(pledge.number)
    founded = charter is not None and charter.verdict is Verdict.FOUNDS
    return "" if founded else f"my data is frozen for claim number {pledge.number}"


def serving(view: View, _memory: Memory, _policy: Policy) -> str:
    """Voter, leader known, a linearizable read works."""
    if not view.serving:
        return ""
    return "serving, as the leader" if view.leading else "serving"


def catching_up(view: View, memory: Memory, policy: Policy) -> str:
    """Learner of the cluster that serves."""
    if not isinstance(view.o.process, Running):
        return ""
    # A learner's etcd names a dead leader for ever: it never stands for election.
    if recovery.due(view, memory, policy):
        return ""
    if view.mine is not None:
        return f"a learner, catching up: {NEW}" if view.mine.mine.is_learner and view.mine.mine.leader else ""
    return f"a learner, starting: {NEW}" if view.theirs and view.my_id in {m.id for m in view.learners} else ""


def degraded(view: View, _memory: Memory, _policy: Policy) -> str:
    """The cluster has quorum; my etcd runs and takes no part."""
    if isinstance(view.o.process, Running) and view.theirs is not None and view.theirs.readable:
        part = "leads, but confirms no read in time" if view.leads else "takes no part"
        return f"the cluster serves, and my member {part}"
    return ""


def dormant(view: View, memory: Memory, policy: Policy) -> str:
    """Valid data of the newest known generation, etcd not running, and no reason to begin from another."""
    disk, process = view.disk, view.o.process
    if disk is None or disk.data is not Data.PRESENT or not isinstance(process, Stopped):
        return ""
    if unusable(view, policy) or (not disk.stamped and view.registry is None):
        return ""
    if view.orders and (_traced(view, memory) or _newer_given_up(view, memory)):
        return ""
    futile = process.failures >= policy.give_up_starts
    if disk.stamped and recovery.due(view, memory, policy) and (futile or outvoted(view, memory, policy)):
        return ""
    return "my data is of the newest known generation, and etcd does not run"


def _newer_given_up(view: View, memory: Memory) -> bool:
    """Whether a newer generation was told of, and none of its holders is awaited any more."""
    return bool(newer(view, memory)) and not _outdated(view, memory)


def unstartable(view: View, memory: Memory, policy: Policy) -> str:
    """What good data waits for before etcd is started on it; "" for nothing."""
    stored = _recalled(view, memory) or _traced(view, memory) or _skipped(view) or _outdone_by_backup(view)
    told = _forked(view) or stored or _outdated(view, memory) or _one_of_several(view, memory, policy)
    why = view.leap or told or setback.doubt(view) or outvoted(view, memory, policy) or copied(view, memory, policy)
    return why or gathering(view, memory, policy) or setback.unvouched(view, memory, policy)


def traced(view: View) -> int:
    """The generation after mine whose charter the store has lost, and of which it still tells (decision 58); else 0.

    Beside charters only the sign of life is believed: a drill may have left the rest. Under an order all of it is, as
    the recovery will.
    """
    registry = view.registry
    if registry is None or not view.generation or view.quorum_seen:
        return 0
    told = max(registry.alive.generation, registry.lived, 0 if registry.charters else registry.rostered)
    told = max(told, generation_told(view)) if registry.orders else told
    return told if told > view.newest else 0


def _traced(view: View, memory: Memory) -> str:
    """What I wait for beside such traces, or where the store had them when it could last be read."""
    told, had = traced(view), memory.cautions.traced
    if not told and had > view.newest:
        return f"awaiting the records in the store ({FORGET}), which tell of generation {had}"
    if not told:
        return ""
    traces = f"the store holds traces of generation {told}, and my data is of generation {view.generation}"
    goes_on = "eco recover --yes (twice, if need be) goes on from what is left, and asks before it gives my data up"
    keeps = "to keep mine, move alive.json and all that is filed under that number out of the store, and restart eco"
    bare = f"; where that empties the store, {UNLEARN}" if view.registry and not view.registry.registry_id else ""
    return f"{traces}: awaiting its charter, or a member of it; if none is left, {goes_on}; {keeps}{bare}"


def _skipped(view: View) -> str:
    """An order passes over numbers behind my generation, of which snapshots alone may tell."""
    registry, archive = view.registry, view.o.archive
    if registry is None or not registry.manifests or view.quorum_seen or not isinstance(archive, Unknown):
        return ""
    if all(order.number <= view.newest + 1 for order in registry.orders):
        return ""
    return f"a recovery is ordered, and the snapshots in the store are not known: {archive.because}"


def _outdone_by_backup(view: View) -> str:
    """An etcd that a package has started once leaves a cluster of one, which would take the place of the backups."""
    disk, registry, archive = view.disk, view.registry, view.o.archive
    if disk is None or registry is None or not registry.snapshots or view.may_begin_empty or not _is_lone(view):
        return ""
    if isinstance(archive, Unknown):
        return f"my data was never registered, and the snapshots in the store are not known: {archive.because}"
    best = archive.value.snapshots[-1] if archive.value.snapshots else None
    if disk.revision > 1 and (best is None or best.revision <= disk.revision):
        return ""
    more = f"{best.key}, at revision {best.revision}" if best is not None else "backups"
    ways_out = (
        "to go on from that, stop eco and move the data directory away; from mine, eco recover --accept-data-loss"
    )
    return f"my data is a cluster of one at revision {disk.revision}, and the store holds {more}: {ways_out}"


def _is_lone(view: View) -> bool:
    """Whether my data is a cluster of one that has never run under eco, and no charter tells which cluster counts."""
    disk = view.disk
    return (
        disk is not None and not disk.stamp.started and view.charter is None and set(disk.peer_urls) == {disk.member_id}
    )


def _one_of_several(view: View, memory: Memory, policy: Policy) -> str:
    """A snapshot that is restored on every node, as etcd's runbooks say, makes a cluster of one on each: all would
    serve at once, before any charter tells which of them counts."""
    disk = view.disk
    if disk is None or not _is_lone(view):
        return ""
    holders = (r for r in view.reports.values() if r.holding.is_something)
    # With the same flags all get the same ids.
    others = [r.name for r in holders if r.cluster_id not in ("", disk.cluster_id) or r.member_id == disk.member_id]
    if others:
        way_out = f"keep that of one node, and on every other one stop eco and {BEGIN_ANEW}"
        return f"my data is a cluster of its own, and {listed(sorted(others))} holds another: {way_out}"
    silent = strangers(view) if view.group else sorted(view.o.peers.keys() - {view.o.me, *view.reports})
    left = policy.gather_patience - leaderless(view, memory)
    if not silent or left <= 0:
        return ""
    return f"awaiting {listed(silent)}, which may hold another cluster, for {left:.0f} s more"


def _recalled(view: View, memory: Memory) -> str:
    """Only the records tell that a disk was set back, and a store that fails does not take back what they have told."""
    told = memory.cautions.outdone or memory.cautions.outvoted or _unclaimed(view, memory)
    return f"awaiting the records in the store ({FORGET}), by which {told}" if told and view.charter is None else ""


def _unclaimed(view: View, memory: Memory) -> str:
    """Plain data is nobody's in a store that is not mounted, and may be another member's by the records."""
    plain = view.disk is not None and not (view.disk.stamp.started or view.disk.stamp.generation)
    charter = memory.cautions.stored.startswith(CHARTER)
    return "a cluster was founded, and my data may be another's" if plain and charter else ""


def _outdated(view: View, memory: Memory) -> str:
    """A node has told of a newer generation, and is silent or may lack its volume, while the store fails or has lost
    that charter."""
    told = view.told_of(memory.cautions.offered)
    for s in newer(view, memory):
        listed_ = view.group is None or view.presence(s.holder) is Presence.PRESENT
        given_up = s.holder in view.named_lost or (view.orders != () and not listed_)
        if s.holder not in telling(view, told) and not given_up:
            word = f"eco recover {f'--lost {s.holder}' if listed_ else '--yes'}"
            # No order can name anybody in a registry that has lost the charter of my own data.
            nameless = listed_ and view.registry is not None and not view.founded_since(view.generation)
            way_out = f"if that lives nowhere: {f'on every node, {UNLEARN}' if nameless else word}"
            return f"awaiting {s.holder}, which has told of generation {s.generation}, or its charter; {way_out}"
    return ""


def unusable(view: View, policy: Policy) -> str:
    """Why the data on my disk must not, or cannot, be started; "" when it can."""
    disk, process = view.disk, view.o.process
    if disk is None or disk.data is Data.ABSENT:
        return ""
    stamp = disk.stamp
    elsewhere = alien(view, Memory(), policy) or superseded(view, Memory(), policy)
    if elsewhere:
        return elsewhere
    if disk.data is Data.DAMAGED:
        return f"my data is damaged: {disk.damage}"
    if view.guest:
        return f"the data directory holds the data of {view.guest}"
    if view.outgrown:
        return view.outgrown
    if stamp.member_id and disk.member_id and stamp.member_id != disk.member_id:
        return f"the data is of member {disk.member_id}, its stamp says {stamp.member_id}"
    if stamp.join is not None:
        return "my join as a new member was accepted: this data is to be set aside"
    if view.removed:
        return "my member was removed from the cluster"
    if view.left_behind and isinstance(process, Stopped):
        return f"my data is of etcd {stamp.etcd}, and the cluster has gone on to {view.oldest}"
    return _ended(process, view, policy) if isinstance(process, Stopped) else ""


def _ended(process: Stopped, view: View, policy: Policy) -> str:
    """Why etcd, as it ended, must not be started again on the same data; "" when it may."""
    if process.exit is Exit.REMOVED and view.my_member is None:
        return "etcd says that its member was removed from the cluster"
    if process.exit is Exit.DAMAGED:
        return f"etcd calls its data damaged: {process.words}"
    # A wrong flag, rolled out node by node, must not cost one voter after the other: data is not to blame as long as
    # etcd was not tried on it with settings that it has served with, and only the first of a cluster at full strength
    # is given up.
    whole = view.group is not None and len(view.voters) >= view.group.desired
    if view.unsynced and view.quorum_seen and (whole or view.group is None):
        # What a sync has failed to keep may be read again until the power goes: etcd would vouch for it (a member that
        # has forgotten what it acknowledged). Without the others it is the best there is. Nobody is replaced while the
        # provider is silent: then the data waits until it is needed.
        return f"what etcd wrote last may not be on the disk: {view.unsynced}"
    if process.exit is Exit.CRASHED and process.failures >= policy.give_up_starts and whole and not process.untried:
        return f"etcd failed to start {process.failures} times: {process.words}"
    return ""


def damaged(view: View, _memory: Memory, policy: Policy) -> str:
    """Data that cannot be started, while the cluster has quorum."""
    return unusable(view, policy) if view.theirs is not None and view.theirs.readable else ""


def absent(view: View, _memory: Memory, _policy: Policy) -> str:
    """No data, and the newest generation has quorum."""
    if view.disk is None or view.disk.data is not Data.ABSENT or isinstance(view.o.process, Running):
        return ""
    if view.theirs is None or not view.theirs.readable or view.charter is None:
        return ""
    begun = view.disk.stamp.started or view.disk.stamp.join is not None
    return "no data, and the cluster serves" if begun or view.holding is not Holding.LATE else ""


def reseeding(view: View, memory: Memory, policy: Policy) -> str:
    """No quorum serves, and the lost break a voter set that may be in force; or an operator asks for it."""
    return "" if nothing_left(view) else recovery.due(view, memory, policy)


def bereft(view: View, memory: Memory, policy: Policy) -> str:
    """Everything is lost and there is nothing to restore from; the cluster once lived, or may have."""
    if view.registry is None or view.charter is None or view.quorum_seen or not view.voter_sets:
        return ""
    obstacle = obstacle_to_birth(view, memory, policy) if nothing_left(view) else ""
    lived = may_have_served(view)
    return f"every voter's data is lost, and {_unrestorable(view)}: {obstacle}" if obstacle and lived else ""


def _unrestorable(view: View) -> str:
    archive = archive_of(view)
    if archive is None:
        return "no snapshot is left"
    return f"no snapshot is left{' but corrupt ones' if archive.condemned else ''}{archive.hints}"


def newborn(view: View, _memory: Memory, _policy: Policy) -> str:
    """No data, no charter; or a first generation that died at once."""
    if view.disk is None or view.disk.data is not Data.ABSENT or isinstance(view.o.process, Running):
        return ""
    if view.registry is None or view.group is None or view.holding is not Holding.EMPTY:
        return ""
    if view.charter is None:
        return "no data here, and no charter in the registry"
    return "the first generation died at once" if nothing_left(view) else ""


def blind(view: View, _memory: Memory, _policy: Policy) -> str:
    """Facts that the next decision needs are unknown, or my volume is not the expected one."""
    if isinstance(view.o.process, Running):
        return view.shut_out
    if isinstance(view.o.disk, Unknown):
        return f"my data directory: {view.o.disk.because}"
    disk = view.disk or view.o.disk.value
    missing: list[str] = []
    if isinstance(view.o.registry, Unknown) and not (disk.data is Data.PRESENT and disk.stamped):
        missing.append(f"the registry: {view.o.registry.because}")
    if isinstance(view.o.group, Unknown) and disk.data is Data.ABSENT:
        missing.append(f"the provider: {view.o.group.because}")
    if missing:
        return "; ".join(missing)
    begun = disk.stamp.started or disk.stamp.join is not None
    if disk.data is Data.ABSENT and view.holding is Holding.LATE and not begun:
        elsewhere = f"on volume {view.my_volume or 'unknown'}, not known to be the one that held my data"
        lost = f"say that it is lost: eco recover --lost {view.o.me}"
        otherwise = "wait for this member to be replaced" if view.quorum_seen else lost
        had = [volume for v in view.recorded.values() if v.name == view.o.me for volume in v.attached]
        which = f" (this instance had {listed(sorted({*had}))})" if had else ""
        way_out = f"mount that one{which}, correct etcd.data-dir, or {otherwise}"
        return f"this directory is empty, and {elsewhere}: {way_out}"
    return ""


def _outlived(view: View, voter: Voter) -> str:
    """What to do about the volume of an instance that has ended, and what becomes of its data then."""
    mine = {view.o.me: view.disk.stamp.incarnation} if view.disk is not None else {}
    there = {name: report.incarnation for name, report in view.reports.items()} | mine
    heirs = sorted(name for name, incarnation in there.items() if incarnation == voter.incarnation != "")
    if heirs:
        return f"{heirs[0]} has now: eco recover --lost {voter.name} goes on with that data"
    way_out = f"delete it if nothing uses it, or say that it does not count: eco recover --lost {voter.name}"
    return f"may hold the newest data: {way_out}"


def waiting_for_quorum(view: View, memory: Memory, policy: Policy) -> str:
    """No quorum, and it may come back."""
    served = _served_by_others(view) or _turned_away(view)
    return served or _about_to_recover(view, memory, policy) or _missed(view, memory, policy)


def _about_to_recover(view: View, memory: Memory, policy: Policy) -> str:
    """Who is lost is not awaited, in the seconds that a leader is given all the same."""
    why = breach(view) if view.founded_since(view.newest) and electing(view, memory, policy) else ""
    return f"no quorum serves; {why}, unless a leader turns up after all" if why else ""


def _unlisted(view: View) -> list[str]:
    return [name for name in sorted(view.reports) if view.group and not view.presence(name)]


def _served_by_others(view: View) -> str:
    """What a second cluster sees that was pointed at the store of one that lives."""
    serving = [name for name in _unlisted(view) if view.reports[name].serving]
    if view.generation or not serving:
        return ""
    way_out = "list them; or, if this is another cluster, give it a store or a name of its own"
    return f"the cluster in this store serves through {listed(serving)}, whom the provider does not list: {way_out}"


def _turned_away(view: View) -> str:
    """A read was confirmed, to its agent or to me, and nobody can be let in or compared through it."""
    shut = sorted(r.name for r in view.reports.values() if r.serving and r.situation == Situation.BLIND.value)
    if shut:
        return f"{shut[0]} serves, and says: {view.reports[shut[0]].because}"
    refusal = view.o.theirs.because if isinstance(view.o.theirs, Unknown) else ""
    return f"the cluster tells me nothing: {refusal}" if refusal.startswith(SHUT_OUT) else ""


def _nobody(*, lasts: bool) -> str:
    """An etcd that tells nothing, as with authentication and no quorum, hides a voter that was added by hand."""
    if lasts:
        way_out = "an etcd may still be reading a large database; else mend what an alarm names, or ask eco recover"
        return f"nobody is missing, and no election takes so long: {way_out}"
    return "nobody is missing: it may be an election"


def _own_trouble(view: View) -> str:
    """Why I am missing myself, where my data is not to blame."""
    if isinstance(view.o.process, Running):
        return "my etcd is suspended by a signal" if view.o.process.suspended else ""
    mine = (v for voters in view.voter_sets for v in voters if v.name == view.o.me)
    return "my data is lost" if view.blank and any(view.evidence(v) is Evidence.WIPED for v in mine) else ""


def _nobody_else(view: View, *, lasts: bool) -> str:
    """An agent tells that its etcd runs, not that it answers; and I have none that could ask."""
    if all(v.name == view.o.me for voters in view.voter_sets for v in voters):
        return "nobody else is missing"
    runs = "the etcd of every other voter runs"
    if isinstance(view.o.process, Running):
        return runs
    if lasts:
        return f"{runs}, and no election takes so long: one may hang; see what their agents say, else ask eco recover"
    return f"{runs}: it may be an election, or one of them hangs"


def _mute(view: View, *, lasts: bool) -> list[str]:
    """The voters that my etcd lists and that do not answer, where no report shows them missing. One that has just been
    started answers nobody yet."""
    mute = [m for m in view.voters if view.recorded and view.status_of(m.id) is None]
    added = [f"{view.name_of(m)} (a voter on no record)" for m in mute if m.id not in view.recorded]
    hung = [m for m in mute if lasts and m.id in view.recorded and view.alive(view.recorded[m.id])]
    return [*added, *(f"{view.name_of(m)} (its etcd runs, and does not answer)" for m in hung)]


def _missed(view: View, memory: Memory, policy: Policy) -> str:
    """Who is awaited, and every way out."""
    newest = {v.name: v for voters in view.known_sets for v in voters if v.member_id != view.my_id}
    voters = [v for v in newest.values() if v.name != view.o.me and not view.alive(v)]
    reason = unusable(view, policy) or _own_trouble(view)
    since = memory.leaderless_since
    lasts = since is not None and view.o.now - since >= policy.unhealthy_member_ttl
    awaited = [*map(view.called, voters), *_mute(view, lasts=lasts)]
    new = any(view.o.now - seen < policy.unhealthy_member_ttl for _, seen in memory.generations[-1:])
    overdue = lasts and not new
    nobody = _nobody_else(view, lasts=overdue) if reason else _nobody(lasts=overdue)
    whom = f"awaiting {listed(sorted(awaited))}" if awaited else nobody
    if awaited and lasts:
        whom = f"{whom}; to go on without, ask eco recover"
    if deleted := sorted(v.name for v in voters if view.deleted(v)):
        said = f"a new one in its place tells whether the data is lost, or you do: eco recover --lost {deleted[0]}"
        whom = f"{whom}; the volume of {listed(deleted)} was deleted, and {said}"
    if mistaken := [(v.name, other) for v in voters if (other := other_data(view, v))]:
        name, other = min(mistaken)
        whom = f"{whom}; {name}, {other}, or say that it is lost: eco recover --lost {name}"
    for voter in voters:
        if volumes := view.group.kept.get(voter.name) if view.group else None:
            whom = f"{whom}; {voter.name} has ended without its {listed([*volumes])}, which {_outlived(view, voter)}"
    whom += "".join(f"; {voter.name} ({ON_A_SHARE})" for voter in voters if view.is_left_on_a_share(voter))
    whom += "".join(f"; {name} ({UNLISTED})" for name in _unlisted(view))
    if view.bare:
        whom = f"{whom}; {BARE}"
    if view.guest:
        whom = f"{whom}; if this node was renamed, call it {view.guest} again"
        whom = f"{whom}; put my own disk back where two were mixed up; if mine is a copy, {BEGIN_ANEW}"
    if way_out := astray(view):
        whom = f"{whom}; {way_out}"
    if view.charter is not None and view.charter.number < view.newest:
        lost = f"the registry has lost the charter of generation {view.newest}: was the store rolled back?"
        whom = f"{whom}; {lost} If its quorum does not come back, eco recover --yes goes on from what is left"
    return f"{f'{reason}; ' if reason else ''}no quorum serves; {whom}"
