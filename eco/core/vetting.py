"""The vetting: an independent check of a step against the safety rules (docs/design.md section 7).

It knows nothing of situations or of how a step was chosen. It reads the same facts and asks one
question of each kind of step: which fact would make this a mistake, and is it known to be
otherwise? Unknown is never good enough.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, assert_never

from eco.core import apart, proof, setback
from eco.core.agreement import odd_one, stays_doubted
from eco.core.model import NOT_ASKED, Data, Intent, Origin, Presence, Running, Stopped
from eco.core.quorum import has_quorum, majority
from eco.core.setups import objection, rest
from eco.core.sight import Unknown
from eco.core.steps import (
    AddSelf,
    Adopt,
    Burn,
    ConfirmRoster,
    Enrol,
    Forfeit,
    Found,
    Freeze,
    Hold,
    Lend,
    MoveLeader,
    Promote,
    Release,
    RemoveMember,
    Restart,
    Restore,
    Resume,
    Rewrite,
    SetAside,
    Start,
    Step,
    Stop,
    Swap,
    UpdatePeerUrl,
    WriteRoster,
)
from eco.core.view import LOST, Evidence, View

if TYPE_CHECKING:
    from eco.core.decision import Memory
    from eco.core.model import Disk, Member
    from eco.core.policy import Policy


def vet(step: Step, view: View, memory: Memory, policy: Policy) -> str:  # noqa: C901, PLR0912 - one case a step
    """Why this step must not be taken now, naming the rule; "" when nothing forbids it."""
    match step:
        case Hold() | Resume():
            return ""
        case Found(restored=True):
            return proof.founding(step, view, memory, policy)
        case Found():
            return _found(step, view, policy) or proof.word(view, memory, policy)
        case Freeze():
            return proof.freeze(step, view, memory, policy)
        case Burn():
            return proof.burn(step, view, memory)
        case Release():
            return proof.release(step, view)
        case Restore():
            return proof.restore(step, view)
        case Lend():
            return proof.lend(step, view)
        case Swap() | Forfeit():
            return proof.swap(step, view)
        case Start():
            return _start(step, view) or (f"I3: {memory.cautions.rival}" if memory.cautions.rival else "")
        case Restart():
            return _renew(view, memory, policy) if step.renews else _restart(view)
        case Rewrite():
            return _rewrite(view, memory, policy)
        case Stop():
            return _stop(view, memory, policy)
        case SetAside():
            return _set_aside(view)
        case AddSelf():
            return _add_self(step, view)
        case Promote():
            return _promote(step, view)
        case RemoveMember():
            return _remove(step, view, memory, policy)
        case UpdatePeerUrl():
            return _update(step, view)
        case MoveLeader():
            return _move(step, view)
        case WriteRoster():
            return _roster(step, view)
        case ConfirmRoster():
            same = view.leading and {v.member_id for v in step.roster.voters} == {m.id for m in view.voters}
            return "" if same else "I5: etcd's voters are not those of the roster"
        case Adopt():
            return _adopt(step, view, memory)
        case Enrol():
            ours = view.charter is not None and view.charter.cluster_id == step.cluster_id
            return "" if ours and view.serving else "I3: the charter is not of the cluster that serves here"
        case _:
            assert_never(step)


def _found(step: Found, view: View, policy: Policy) -> str:
    registry, disk = view.registry, view.disk
    if registry is None or view.group is None or disk is None:
        return "I4: registry, provider or my own disk is unknown"
    if step.number != view.next_number:
        return f"I3: {step.number} is not the next number"
    accepted = view.may_begin_empty
    if registry.snapshots and not accepted:
        return "I1: the store holds snapshots"
    if view.charter is not None and isinstance(view.o.archive, Unknown) and view.o.archive != NOT_ASKED:
        return "I1: the snapshots in the store are not known"
    if not (policy.born_unasked or accepted):
        return "I4: nobody has asked for an empty cluster"
    lived = registry.has_served or (
        view.charter is not None and (view.rosters or view.charter.origin is not Origin.NOTHING)
    )
    if lived and not accepted:
        return "I4: a cluster has lived under this registry"
    if (view.asides or registry.sighted) and view.charter is None and not accepted:
        return "I4: data that was set aside, or only seen, tells of an earlier life"
    voters = [v for voters in view.voter_sets for v in voters]
    if any(view.evidence(v) not in LOST for v in voters):
        return "I4: a founder of the earlier generation may live"
    begun = sum(view.evidence(v) is not Evidence.FORFEITED for v in voters)
    if voters and begun >= majority(len(voters)) and not accepted:
        return "I2: a quorum of the earlier generation may have served"
    return proof.emptiness(view, step.founders) or proof.greeted(step.founders, registry)


def _adopt(step: Adopt, view: View, memory: Memory) -> str:
    if view.registry is None or view.disk is None or not (view.serving or view.shut_out or _wanted_back(step, view)):
        return (
            "I3: only a cluster that serves is registered, or one that a person wants back; in a registry that is known"
        )
    if view.unshared and not _wanted_back(step, view):
        return "I3: no majority of the voters looks at this registry, which is empty"
    if view.elsewhere and not _wanted_back(step, view):
        return f"I3: {apart.told(view)}"
    if setback.suffered(view, memory) is not None:
        return "" if step.number == view.next_number and step.loss is not None else "I2: what is missing is not said"
    mine = view.disk.stamp.generation or 1
    if step.number != view.free_number(mine) or view.founded_since(mine):
        return "I3: the registry holds a charter of this generation, or of a newer one"
    return ""


def _wanted_back(step: Adopt, view: View) -> bool:
    """An order stands, nobody serves, and nobody knows of a newer generation than the one that I hold data of."""
    ordered = view.registry is not None and view.registry.orders != () and not view.quorum_seen
    return (
        ordered
        and view.disk is not None
        and (view.disk.stamp.generation, step.cluster_id) == (view.newest, view.disk.stamp.cluster_id)
    )


def _start(step: Start, view: View) -> str:
    disk, upkeep = view.disk, view.o.upkeep
    busy = upkeep.rewriting and (view.quorum_seen or not upkeep.spared)  # else the step ends that first
    if disk is None or not isinstance(view.o.process, Stopped) or busy:
        return "I3: my data directory is unknown, or etcd runs, or its database is being rewritten"
    stamp = disk.stamp
    if step.charter is not None or step.join is not None:
        if disk.data is not Data.ABSENT or stamp.started:
            return "I1: a first start needs a data set that was never started"
        me = (view.o.me, stamp.incarnation)
        named = step.charter is None or me in {(v.name, v.incarnation) for v in step.charter.founders}
        newest = step.charter is None or view.charter == step.charter
        joined = step.join is None or stamp.join == step.join
        if not (named and newest and joined):
            return "I3: neither the newest charter nor an accepted join names me"
        forgotten = "I1: this data set has lived, and nothing of it is here" if setback.unborn(view) else ""
        return forgotten or (
            proof.greeted(step.charter.founders, view.registry) if step.charter and view.registry else ""
        )
    if disk.data is not Data.PRESENT or stamp.join is not None:
        return "I1: there is no data to start on, or it is to be set aside"
    if stamp.pledge is not None or (stamp.side is not None and stamp.side.swapping):
        return "I3: this data is pledged, or about to be replaced"
    if stamp.cluster and stamp.cluster != view.o.cluster:
        return "I3: the data is of another cluster"
    if view.doubled or (view.generation and view.generation < view.newest and not view.reunited):
        return "I3: a newer generation was founded, or this very member runs elsewhere"
    return f"I6: {view.leap}" if view.leap else _whose(disk, view)


def _whose(disk: Disk, view: View) -> str:
    stamp, registry = disk.stamp, view.registry
    if disk.stamped and stamp.name != view.o.me:
        return f"I3: the data is of {stamp.name}"
    if _differ(stamp.cluster_id, disk.cluster_id) or _differ(stamp.member_id, disk.member_id):
        return "I3: the log is not of the member that the stamp names"
    if registry is None:
        unvouched = "I3: data without a stamp is started only when the registry can be asked whose it is"
        return "" if disk.stamped else unvouched
    if _differ(stamp.registry_id, registry.registry_id):
        return "I3: the data is of another registry"
    if not stamp.generation and view.charter is not None and view.my_charter is None:
        return "I3: no charter names this data"
    return f"I4: {view.outgrown}" if view.outgrown else ""


def _differ(one: str, other: str) -> bool:
    return "" not in (one, other) and one != other


def _renew(view: View, memory: Memory, policy: Policy) -> str:
    process, now = view.o.process, view.o.setup
    if not view.outdated or not isinstance(process, Running) or process.setup is None or isinstance(now, Unknown):
        return "I9: etcd is not known to run with other settings than it would get"
    if view.o.now - process.since < rest(process.renewals) or view.o.intent != Intent():
        return "I9: etcd was started for new settings just now, or this node has other orders"
    if refused := objection(process.setup.etcd, now.value.etcd, view.versions, view.downgrade):
        return f"I9: {refused}"
    if view.cramped:
        return f"I9: {view.cramped}"
    if process.setup.etcd != now.value.etcd and (refused := _unprepared(view, policy)):
        return refused
    if not view.needs_room and (view.learners or view.pending):
        return "I5: no etcd is restarted for new settings while members come or go"
    return _in_turn(view, memory, policy)


def _unprepared(view: View, policy: Policy) -> str:
    """What another version of etcd asks for."""
    upkeep = view.o.upkeep
    if view.corrupt:
        return "I9: another version of etcd is started only where nobody's data is in doubt"
    if stays_doubted(view):
        return ""
    if upkeep.saves and (upkeep.saved is None or view.o.now - upkeep.saved >= policy.upgrade_snapshot):
        return "I2: another version of etcd is started only when a fresh snapshot is there"
    if upkeep.saves and upkeep.unreadable:
        return "I2: another version of etcd is started only when the newest snapshot can be read"
    return ""


def _rewrite(view: View, memory: Memory, policy: Policy) -> str:
    if view.o.upkeep.rewriting or view.outdated or view.o.intent != Intent():
        return "I9: this node has other orders, or its etcd would come back with other settings"
    others = {m.id for m in view.voters} - {view.my_id}
    if not (has_quorum([m.id for m in view.voters], others) or view.full or view.o.upkeep.asked):
        return "I5: without this member there is no quorum, and clients could still write"
    if not view.full and (view.learners or view.pending):
        return "I5: no etcd is stopped for room while members come or go"
    return _in_turn(view, memory, policy)


def _in_turn(view: View, memory: Memory, policy: Policy) -> str:
    """What the stop of an etcd that serves, to start it again at once, has to meet."""
    voters = {m.id for m in view.voters}
    missing = {m.id for m in view.voters if _missing(view, memory, policy, m)} if view.needs_room else set()
    if not view.serving or not voters <= view.healthy.union(missing):
        return "I5: no etcd is restarted in its turn unless every member serves"
    if len(voters) > 1 and (view.leading or view.leaders_ticket != view.o.me):
        return "I9: it is not this node's turn, or leadership is to be handed over first"
    return _startable(view)


def _restart(view: View) -> str:
    if view.serving or view.theirs is None or not view.theirs.readable:
        return "I9: an etcd is restarted only while others serve without it"
    if not has_quorum([m.id for m in view.voters], view.healthy - view.stumbling - {view.my_id}):
        return "I5: without this member there may be no quorum"
    return _startable(view)


def _startable(view: View) -> str:
    disk = view.disk
    held = disk is not None and disk.data is Data.PRESENT and disk.stamp.join is None
    return "" if held else "I1: there is no data to start on again"


def _stop(view: View, memory: Memory, policy: Policy) -> str:
    if view.o.intent.stopping_since is not None or view.o.intent.leaving_since is not None:
        return ""
    if view.serving:
        return "I9: a linearizable read through this etcd just worked"
    unserved = view.o.now - memory.unserved_since if memory.unserved_since is not None else 0.0
    if not view.removed and unserved < policy.leaderless:
        return "I9: this etcd may serve again at the next look"
    return ""


def _set_aside(view: View) -> str:
    disk = view.disk
    if disk is None or isinstance(view.o.process, Running):
        return "I6: my data directory is unknown, or etcd runs on it"
    if disk.data is Data.ABSENT:
        return "" if disk.stamp.started or setback.unborn(view) else "I6: this data set was never started"
    join = disk.stamp.join
    accepted = join is not None and view.theirs is not None and view.theirs.readable
    if not accepted or join is None or join.member_id not in {m.id for m in view.learners}:
        return "I6: data is set aside only after the serving cluster accepted my join"
    return ""


def _add_self(step: AddSelf, view: View) -> str:
    if view.theirs is None or not view.theirs.readable or view.charter is None:
        return "I5: no cluster is seen to serve"
    if view.foreign or step.generation != view.charter.number or view.theirs.mine.cluster_id != view.charter.cluster_id:
        return "I3: the cluster that serves is not the newest charter's"
    if any(step.peer_url in m.peer_urls or m.name == view.o.me for m in view.voters):
        return "I5: I am still a voter of an earlier incarnation"
    here = {f"{scheme}://{step.peer_url.partition('://')[2]}" for scheme in ("http", "https")}
    mine = {m.id for m in view.learners if here & set(m.peer_urls) or m.name == view.o.me}
    if not {i for i in (step.ghost, *step.stale) if i} <= mine | {view.my_id}:
        return "I5: a learner entry that is not mine"
    return "I9: my etcd runs" if isinstance(view.o.process, Running) else ""


def _promote(step: Promote, view: View) -> str:
    if view.lost & {m.id for m in view.voters}:
        return "I5: never promote while a voter is lost"
    after = {m.id for m in view.voters} | {step.member_id}
    if step.member_id not in {m.id for m in view.learners} or step.member_id not in view.healthy:
        return "I5: not a learner that follows the leader"
    return _change(view, after)


def _remove(step: RemoveMember, view: View, memory: Memory, policy: Policy) -> str:
    if step.is_learner:
        known = view.leading and step.member_id in {m.id for m in view.learners}
        return "" if known else "I5: not a learner of a cluster that I lead"
    target = next((m for m in view.voters if m.id == step.member_id), None)
    if target is None or view.mine is None or target.id == view.mine.mine.member_id:
        return "I5: not another voter of a cluster that I lead"
    if not _may_go(view, memory, policy, target):
        return "I5: it is neither lost, nor leaving, nor silent for long enough"
    return _change(view, {m.id for m in view.voters} - {target.id})


def _may_go(view: View, memory: Memory, policy: Policy, target: Member) -> bool:
    voter = view.record_of(target)
    silence, evidence = memory.silence(target.id, view.o.now), view.evidence(voter)
    if evidence in LOST and (evidence is not Evidence.GONE or silence >= policy.leaderless):
        return True
    report = view.reports.get(voter.name)
    taken_off = view.group is not None and view.group.operated and view.agreed and view.gone(voter)
    leaving = view.presence(voter.name) is Presence.LEAVING and view.agreed and not view.kept_by(voter.name)
    asked = report is not None and (report.leaving or report.adrift) and report.member_id == target.id
    replaced = _missing(view, memory, policy, target) and (view.waiting != [] or view.surplus(voter))
    return bool(leaving or taken_off or asked or target.id == odd_one(view) or replaced)


def _missing(view: View, memory: Memory, policy: Policy, voter: Member) -> bool:
    """Whether it has been silent for long enough to be replaced, or to be done without in a full cluster."""
    report = view.reports.get(view.name_of(voter))
    comes_back = report is not None and (report.paused or report.rewriting)
    return memory.silence(voter.id, view.o.now) >= policy.unhealthy_member_ttl and not comes_back


def _change(view: View, after: set[str]) -> str:
    """What every change of voters has to meet: I lead, the roster is written, quorum holds."""
    if not view.leading or view.registry is None:
        return "I5: voters are changed by the leader's agent, with the registry in reach"
    if not view.pending or {v.member_id for v in view.pending[-1].voters} != after:
        return "I5: the roster of the voters after this change is not written"
    if not has_quorum(after, view.healthy):
        return "I5: the voters after this change would have no quorum that is seen to live"
    return ""


def _roster(step: WriteRoster, view: View) -> str:
    if not view.leading or view.registry is None or view.charter is None:
        return "I5: rosters are written by the leader's agent"
    if step.generation != view.charter.number or step.seq != (view.rosters[-1].seq if view.rosters else 0) + 1:
        return "I5: not the next roster of the newest generation"
    now, then = {m.id for m in view.voters}, {v.member_id for v in step.voters}
    if len(now ^ then) > 1 or len(then) != len(step.voters):
        return "I5: one change of voters at a time"
    if view.mine is None or view.mine.mine.member_id not in then or not then - now <= {m.id for m in view.learners}:
        return "I5: only a learner becomes a voter, and the leader does not remove itself"
    if then - now and view.lost & now:
        return "I5: never promote while a voter is lost"
    return (
        "" if then == now or has_quorum(then, view.healthy) else "I5: these voters have no quorum that is seen to live"
    )


def _update(step: UpdatePeerUrl, view: View) -> str:
    mine = view.my_member
    if mine is None or mine.id != step.member_id or not view.quorum_seen:
        return "I5: only my own address, and only in a cluster that serves"
    return "I5: a learner's address is never updated (old etcd turns it into a voter)" if mine.is_learner else ""


def _move(step: MoveLeader, view: View) -> str:
    fit = (view.serving or view.leads) and step.to in {m.id for m in view.voters} and step.to in view.healthy
    return "" if fit else "I5: leadership goes to a voter that is seen to follow"
