"""The table of situations: the order in which they are tried and what a node does in each.

This is the one source of the behaviour, of `docs/lifecycle.md` and of its picture: `classify`
walks the rows, the documentation prints them, and a test fails when the two have drifted apart.
"""

from __future__ import annotations

from collections.abc import Callable
from ipaddress import IPv6Address

from msgspec import Struct

from eco.core import adrift, apart, membership, renewal, reseeding, seeding, setback, situation, stopping, upkeep
from eco.core.claims import leaderless, removed_since
from eco.core.decision import Memory, Situation
from eco.core.model import Data, Exit, Id, Member, Report, Running, Stamp, Stopped
from eco.core.outsiders import last_learners, left_out
from eco.core.policy import Policy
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
from eco.core.view import Evidence, View

Test = Callable[[View, Memory, Policy], str]
Choice = Callable[[View, Memory, Policy, str], Step]

NOWHERE = IPv6Address("100::")
"""The addresses at which nothing is (RFC 6666), one for each member id. No name: a joining etcd would wait for it."""


class Row(Struct, frozen=True):
    """One situation: when it matches, what is done, which steps can follow, what it needs to know."""

    situation: Situation
    test: Test
    choose: Choice
    does: str
    steps: tuple[type[Step], ...]
    needs: str


def _hold(_view: View, _memory: Memory, _policy: Policy, because: str) -> Step:
    return Hold(because)


def _refuse(view: View, _memory: Memory, _policy: Policy, because: str) -> Step:
    """Data that is not of this cluster: its disk may have been exchanged, or somebody has restored it by hand, or has
    changed a name."""
    if view.foreign:
        return Hold(situation.not_ours(view))
    if view.disk is None or view.disk.data is Data.ABSENT:
        return Hold(because)
    elsewhere = view.registry is not None and not view.at_home and view.disk.stamp.registry_id != ""
    if isinstance(view.o.process, Running):
        either = f"; if that is the wrong store, correct eco.snapshot; else stop eco and {situation.BEGIN_ANEW}"
        return Hold(because + (either if elsewhere and situation.disowned(view) else ""))
    if view.forced and not situation.disowned(view):  # it may be the only good data
        return Hold(because)
    if view.doubled:
        return Hold(f"{because}; give it a name of its own and an empty data directory, or switch it off")
    named = view.disk.stamp.cluster
    if named not in ("", view.o.cluster):
        return Hold(f"{because}; if it was renamed, set eco.cluster to {named} again; else {situation.BEGIN_ANEW}")
    store = "if the others say so, too, the store is the wrong one: correct eco.snapshot; else " if elsewhere else ""
    return Hold(f"{because}; {store}put the right data there, or {situation.BEGIN_ANEW}")


def _leave(view: View, memory: Memory, policy: Policy, _because: str) -> Step:
    """While it waits to go, it does what the others may be waiting for, as if it stayed."""
    step = stopping.leave(view, memory, policy)
    if not isinstance(step, Hold) or view.o.intent.stopping_since is not None:
        return _stamped_meanwhile(view, step)
    row, because = classify(view, memory, policy, TABLE[1:])
    otherwise = row.choose(view, memory, policy, because)
    return otherwise if _is_owed(view, otherwise) else step


def _is_owed(view: View, step: Step) -> bool:
    """To set the records right, to begin as a founder, to end an etcd of no use, to own up to lost data; but not to
    join, or to found."""
    match step:
        case Start():
            return step.charter is not None
        case SetAside():
            return view.disk is not None and view.disk.data is Data.ABSENT
        case _:
            return isinstance(step, Adopt | Enrol | Burn | Release | UpdatePeerUrl | Stop)


def _stop(view: View, memory: Memory, policy: Policy, _because: str) -> Step:
    return _stamped_meanwhile(view, stopping.stop(view, memory, policy))


def _stamped_meanwhile(view: View, step: Step) -> Step:
    """No snapshot of what etcd still holds is stored without a stamp, and none is put back on another volume, or by a
    new agent. In place of a wait only, which has its end whatever comes of this."""
    mine = _own(view) if view.adrift and not view.foreign and isinstance(step, Hold) else None
    return mine if isinstance(mine, Enrol) else step


def _chartered(view: View, _memory: Memory, _policy: Policy, _because: str) -> Step:
    mine = reseeding.chartered(view)
    if mine is not None:
        return mine
    process = view.o.process
    if isinstance(process, Stopped) and process.not_before > view.o.now:
        return Hold(f"etcd did not start: {process.words}")
    return seeding.chartered(view)


def _frozen(view: View, memory: Memory, policy: Policy, _because: str) -> Step:
    return reseeding.tidy(view) or reseeding.give_back(view) or reseeding.frozen(view, memory, policy)


def _rejoin(view: View, memory: Memory, policy: Policy, because: str) -> Step:
    if isinstance(view.o.process, Running):
        since = memory.unserved_since
        if since is None or view.o.now - since < policy.leaderless:
            return Hold(f"{because}; my etcd does not serve at this look")
        return Stop(f"{because}, and my etcd has not served for {view.o.now - since:.0f} s: stop it")
    if view.theirs is None or not view.theirs.readable:
        awaited = _hidden(view) or _unserved(view, memory, policy)
        return reseeding.tidy(view) or Hold(f"{because}; {awaited}")
    step = reseeding.tidy(view) or _renewed(view, policy) or membership.rejoin(view, memory)
    return Hold(f"{because}; {step.because}") if isinstance(step, Hold) and view.spoiled else step


def _unserved(view: View, memory: Memory, policy: Policy) -> str:
    """The newer generation may have ended, and nobody says so: a drill's voters are known to no provider here."""
    lasts = leaderless(view, memory) >= policy.unhealthy_member_ttl
    return f"awaiting a cluster that serves, to join it{'; if none will, ask eco recover' if lasts else ''}"


def _hidden(view: View) -> str:
    """Where it is my own other disk that holds the newest data, and this one lies over it, a person has to choose."""
    voters = (v for voters in view.voter_sets for v in voters if v.name == view.o.me and v.volume != view.my_volume)
    mine = next((v for v in voters if view.evidence(v) is Evidence.UNKNOWN), None)
    choice = f"mount it, or say that it is lost: eco recover --lost {view.o.me}"
    return f"what I hold of it lies on volume {mine.volume}, which is not mounted: {choice}" if mine else ""


def _serve(view: View, memory: Memory, policy: Policy, because: str) -> Step:
    if view.leading:
        mine = _register_anew(view, memory) or _own(view) or reseeding.void(view)
        mine = mine or membership.look_after(view, memory, policy)
        if mine is None or isinstance(mine, Hold):
            mine = upkeep.hand_over(view, memory, policy) or mine
    else:
        mine = _own(view) or _relieve(view, memory, policy)
    apart_from = "" if view.my_registry else apart.told(view)
    said = f"{because}, and registered nowhere: {apart_from}" if apart_from else because
    return mine or renewal.renew(view, memory, policy, because) or Hold(said)


def _own(view: View) -> Step | None:
    """What a serving node does for itself: be registered, and be found at its address."""
    mine, disk = view.mine, view.disk
    if mine is None or disk is None or view.covered:
        return None
    if step := _register(view, disk.stamp, mine.mine.cluster_id):
        return step
    charter = view.charter
    if charter is not None and disk.stamp.generation < charter.number and charter.cluster_id == mine.mine.cluster_id:
        because = f"my data is of generation {charter.number}: complete my stamp"
        return Enrol(charter.number, charter.token, mine.mine.member_id, mine.mine.cluster_id, because)
    return _address(view)


def _register(view: View, stamp: Stamp, cluster_id: Id) -> Adopt | None:
    """The charter of a cluster that serves, where the registry that its members share has none."""
    generation, lost = stamp.generation or 1, stamp.generation > 0
    if view.registry is None or view.founded_since(generation) or view.unshared or view.elsewhere:
        return None
    voters = view.logged if view.shut_out else view.records(view.voters)
    why = "the registry has lost its charter: register it again" if lost else "no charter names it: register it"
    return Adopt(view.free_number(generation), stamp.token, cluster_id, voters, f"this cluster serves, and {why}")


def _register_anew(view: View, memory: Memory) -> Step | None:
    """What serves from an earlier state of its disks comes after all that it has given up."""
    loss, mine, disk = setback.suffered(view, memory), view.mine, view.disk
    if loss is None or mine is None or disk is None:
        return None
    because = f"{loss.says}: register what serves under a number of its own"
    return Adopt(view.next_number, disk.stamp.token, mine.mine.cluster_id, view.records(view.voters), because, loss)


def _address(view: View) -> Step | None:
    member, url = view.my_member, view.o.peer_url
    if member is None or member.is_learner or not url or member.peer_urls == (url,) or _speaks_otherwise(view, member):
        return None
    taken = any(url in other.peer_urls for other in (*view.voters, *view.learners) if other.id != member.id)
    heir = view.instance_at(member.peer_urls)
    if taken and heir is not None and heir.name != view.o.me:  # etcd lists no URL twice: of two, one has to let go
        nowhere = f"{url.partition(':')[0]}://[{NOWHERE + int(member.id, 16)}]:{heir.peer_port}"
        return UpdatePeerUrl(member.id, nowhere, f"{url} is not free yet, and {heir.name} needs my old peer URL")
    return UpdatePeerUrl(member.id, url, f"my peer URL is {url}, the member list says {', '.join(member.peer_urls)}")


def _speaks_otherwise(view: View, member: Member) -> bool:
    """Whether TLS was turned on or off among members, and my etcd may still run without that: under the new URL nobody
    would reach it."""
    scheme = view.o.peer_url.partition(":")[0]
    changes = not any(url.startswith(f"{scheme}:") for url in member.peer_urls)
    return changes and (view.setups is None or view.outdated != ())


def _relieve(view: View, memory: Memory, policy: Policy) -> Step | None:
    """Move leadership away from a node whose agent is silent; the first live agent by name asks."""
    since = memory.leader_agent_silent_since
    if since is None or view.o.now - since < policy.leader_agent_patience or view.mine is None:
        return None
    able = [name for name, report in view.reports.items() if report.serving and not report.is_learner]
    able = [name for name in able if not _away(view.reports[name])]
    if min([*able, view.o.me]) != view.o.me:
        return None
    because = f"the leader's agent has been silent for {view.o.now - since:.0f} s: lead from a node whose agent lives"
    return MoveLeader(view.mine.mine.member_id, view.o.me, because)


def _away(report: Report) -> bool:
    return report.paused or report.stopping or report.leaving


def _restart(view: View, memory: Memory, policy: Policy, because: str) -> Step:
    if view.removed:
        return membership.rejoin(view, memory)
    first = upkeep.hand_over(view, memory, policy) or _suspended(view, memory, policy)
    if first := first or renewal.distrustful(view, memory, policy):
        return first
    since, process = memory.idle_since, view.o.process
    patience = policy.restart_patience * 2 ** max(0, len(memory.starts) - 1)
    booted = isinstance(process, Running) and view.o.now - process.since >= patience
    due = booted and since is not None and view.o.now - since >= patience
    if due and view.my_member is not None and view.disk is not None:
        if not stopping.affordable(view, view.o.me, view.stumbling):
            return Hold(f"{because} that I can see, but without it there may be no quorum")
        if view.disk.data is not Data.PRESENT:
            return Stop(f"{because}, and its data is not in my data directory any more: stop it")
        if view.leap:
            return Hold(f"{because}, and could not be started again: {view.leap}")
        return Restart(f"{because} for {patience:.0f} s: restart it")
    return _address(view) or Hold(because)


def _start(view: View, memory: Memory, policy: Policy, because: str) -> Step:
    process = view.o.process
    needed = view.o.upkeep.spared and leaderless(view, memory) >= policy.leaderless
    if view.o.upkeep.rewriting and not needed:
        return Hold("my database is being rewritten without its free room: etcd is started again after that")
    if isinstance(process, Stopped) and process.not_before > view.o.now:
        return Hold(f"etcd ended ({process.words}); next try in {process.not_before - view.o.now:.0f} s")
    if doubt := situation.unstartable(view, memory, policy):
        return Hold(doubt)
    return Start(f"{because}: start it")


def _newborn(view: View, memory: Memory, policy: Policy, _because: str) -> Step:
    # Nothing is burnt before the first charter: the registry would look as if it had lost its owner object.
    mine = reseeding.tidy(view) or (reseeding.outlived(view, memory) if view.charter else None)
    return mine or reseeding.revival(view, memory, policy) or seeding.birth(view, memory, policy)


def _blind(view: View, _memory: Memory, _policy: Policy, because: str) -> Step:
    # Where all are shut out no agent knows that it leads: each sees to it that no order outlives its outage.
    void = reseeding.void(view) if view.shut_out and view.my_charter else None
    return void or _register_unseen(view) or Hold(because)


def _register_unseen(view: View) -> Adopt | None:
    """A plain etcd that serves and turns eco away is registered as its disk had it at the start. Else the store would
    know nothing of it: no survivor could be gone on from, and an empty cluster would follow the last disk."""
    disk = view.disk
    if not view.shut_out or disk is None or disk.stamp.generation or not (disk.cluster_id and view.logged):
        return None
    return _register(view, disk.stamp, disk.cluster_id)


def _wait(view: View, memory: Memory, policy: Policy, because: str) -> Step:
    mine = upkeep.hand_over(view, memory, policy) or reseeding.tidy(view) or _renewed(view, policy)
    mine = mine or reseeding.give_back(view) or _suspended(view, memory, policy)
    mine = mine or renewal.distrustful(view, memory, policy)
    return mine or reseeding.ahead(view, memory, policy) or Hold(because)


def _suspended(view: View, memory: Memory, policy: Policy) -> Resume | None:
    """Not a restart: its data may have been deleted or exchanged meanwhile, and lie in its open files alone."""
    process, since = view.o.process, memory.unserved_since
    long = since is not None and view.o.now - since >= policy.restart_patience
    if isinstance(process, Running) and process.suspended and long:
        return Resume("my etcd was suspended by a signal, and has long served nothing: let it go on")
    return None


def _reseeding(view: View, memory: Memory, policy: Policy, because: str) -> Step:
    mine = reseeding.tidy(view) or _renewed(view, policy) or reseeding.freeze(view, because)
    mine = mine or _suspended(view, memory, policy) or adrift.end(view)
    owed = mine or reseeding.outlived(view, memory) or reseeding.lend(view, memory)
    awaited = adrift.stranded(view, Situation.RESEEDING)
    return owed or (Hold(awaited) if awaited else reseeding.claim(view, memory, policy))


def _bereft(view: View, memory: Memory, policy: Policy, because: str) -> Step:
    accepted = view.may_begin_empty  # then a birth only waits for what `because` names
    learners = last_learners(view, memory.cautions.last_learners)
    names = {*removed_since(view, view.last_birth), *left_out(view, learners)}
    removed = seeding.listed(sorted(names)) if names else ""
    first = removed and f"the disk of {removed}, which was a member, may still hold data: start it on that disk; or "
    way_out = "" if accepted else f"; {first}`eco recover --accept-data-loss` begins an empty cluster in its place"
    mine = reseeding.tidy(view) or _renewed(view, policy)
    return mine or reseeding.outlived(view, memory) or Hold(because + way_out)


def _unborn(view: View, process: Stopped, policy: Policy) -> Step:
    """etcd was started and ended before it wrote anything: a wrong flag, say. Every new data set
    costs a generation, so it is tried a few times, with pauses, and then a person has to look. Who leaves founds no
    more, and its successors need its word that nothing was written. A joiner behind a partition has nothing to mend."""
    if process.failures >= policy.give_up_starts and not (view.leaving or process.exit is Exit.CUT_OFF):
        return Hold(f"etcd ends before it has written anything ({process.words}): mend that, and restart this agent")
    if process.not_before > view.o.now:
        return Hold(f"etcd ended before it had written anything ({process.words}); next try soon")
    return SetAside("unborn", f"etcd ended before it had written anything ({process.words}): begin anew")


def _renewed(view: View, policy: Policy) -> Step | None:
    """A stamp that says `started` over a missing `member/`: that data set is lost, and must never
    come back under its member id with an empty log. Begin another one."""
    if view.disk is None or view.disk.data is not Data.ABSENT or not (view.disk.stamp.started or setback.unborn(view)):
        return None
    process = view.o.process
    if isinstance(process, Running) or view.disk.stamp.join is not None:
        return None
    if view.bare and view.disk.stamp.etcd and not (view.quorum_seen or (view.registry and view.registry.snapshots)):
        return Hold(f"my data is gone, and {apart.BARE}; or, for an empty cluster, delete eco/ in my data directory")
    if process.failures:
        return _unborn(view, process, policy)
    return SetAside("lost", "my data set was started and is not there any more: begin an empty one")


ABOUT_MEMBERS: tuple[type[Step], ...] = (WriteRoster, RemoveMember, Promote, ConfirmRoster, MoveLeader)

TABLE: tuple[Row, ...] = (
    Row(
        Situation.LEAVING,
        situation.leaving,
        _leave,
        "hands leadership over, once somebody votes who stays, waits to be removed by the leader's agent, stops; "
        "meanwhile does what the others may await of it",
        (*ABOUT_MEMBERS, Adopt, Enrol, Burn, Release, UpdatePeerUrl, SetAside, Start, Stop),
        "etcd",
    ),
    Row(
        Situation.STOPPING,
        situation.stopping,
        _stop,
        "waits for its turn, hands leadership over, stops etcd and exits",
        (Enrol, MoveLeader, Stop),
        "etcd, peers",
    ),
    Row(Situation.PAUSED, situation.paused, _hold, "watches and reports; etcd is untouched", (), "nothing"),
    Row(
        Situation.ALIEN,
        situation.alien,
        _refuse,
        "never starts that data; an etcd that runs stays",
        (),
        "data directory",
    ),
    Row(
        Situation.CONTRADICTION,
        situation.contradiction,
        _hold,
        "keeps serving and raises the alarm; a human chooses",
        (),
        "registry, etcd",
    ),
    Row(
        Situation.CHARTERED,
        situation.chartered,
        _chartered,
        "checks through the registry that all founders see the same one, starts; puts what it has restored in place",
        (Start, Swap, Restore, Forfeit),
        "registry, data directory",
    ),
    Row(
        Situation.SUPERSEDED,
        situation.superseded,
        _rejoin,
        "stops etcd, joins the newer generation, sets its old data aside",
        (Release, Stop, AddSelf, SetAside),
        "data directory, registry or a peer",
    ),
    Row(
        Situation.FROZEN,
        situation.frozen,
        _frozen,
        "keeps its data as it is until its number is decided; with the best data, founds the next generation from it",
        (Release, Adopt, Burn, Freeze, Lend, Restore, Found),
        "registry, peers, provider",
    ),
    Row(
        Situation.SERVING,
        situation.serving,
        _serve,
        "serves; is restarted in its turn, for new settings or room; the leader's agent looks after the members",
        (Adopt, Enrol, UpdatePeerUrl, Burn, *ABOUT_MEMBERS, Restart, Rewrite),
        "etcd",
    ),
    Row(Situation.CATCHING_UP, situation.catching_up, _hold, "reports how far it is", (), "etcd or a serving peer"),
    Row(
        Situation.DEGRADED,
        situation.degraded,
        _restart,
        "is restarted after a while, or resumed; its data is kept; a leader with a slow disk hands over",
        (MoveLeader, Resume, Restart, UpdatePeerUrl, Stop),
        "a serving peer",
    ),
    Row(Situation.DORMANT, situation.dormant, _start, "starts etcd on its data", (Start,), "data directory"),
    Row(
        Situation.DAMAGED,
        situation.damaged,
        _rejoin,
        "joins anew; the unusable data is set aside, not deleted",
        (Release, AddSelf, SetAside),
        "a serving peer",
    ),
    Row(
        Situation.ABSENT,
        situation.absent,
        _rejoin,
        "joins as a learner",
        (Release, SetAside, AddSelf, Start),
        "registry, a serving peer",
    ),
    Row(
        Situation.RESEEDING,
        situation.reseeding,
        _reseeding,
        "freezes its data, or saves and ends an etcd under which that was deleted; without any, founds the next "
        "generation from a snapshot where nothing reaches further",
        (Release, SetAside, Resume, Stop, Freeze, Burn, Lend, Restore, Found),
        "registry, peers, provider",
    ),
    Row(
        Situation.BEREFT,
        situation.bereft,
        _bereft,
        "refuses to begin an empty cluster over a lost one, unless an operator orders it",
        (Release, SetAside, Burn),
        "registry, peers, provider",
    ),
    Row(
        Situation.NEWBORN,
        situation.newborn,
        _newborn,
        "gathers the founders; the first by name writes the charter, and restores the newest snapshot if there is one",
        (Release, Burn, Restore, Found),
        "registry, provider, peers",
    ),
    Row(
        Situation.BLIND,
        situation.blind,
        _blind,
        "names what it cannot see; where its etcd serves all the same, burns an order, and registers a plain cluster",
        (Burn, Adopt),
        "nothing",
    ),
    Row(
        Situation.WAITING_FOR_QUORUM,
        situation.waiting_for_quorum,
        _wait,
        "holds, and names who is awaited; lets a suspended etcd go on, and stops one whose authority was replaced; "
        "where every disk is lost, makes the best snapshot ready meanwhile",
        (MoveLeader, Release, SetAside, Adopt, Resume, Stop, Restore),
        "nothing",
    ),
)
"""Ordered: the first row whose test gives a sentence is the situation."""


def classify(view: View, memory: Memory, policy: Policy, rows: tuple[Row, ...] = TABLE) -> tuple[Row, str]:
    """The row that matches, and the sentence that says why. The last row always does."""
    for row in rows[:-1]:
        because = row.test(view, memory, policy)
        if because:
            return row, because
    return rows[-1], rows[-1].test(view, memory, policy)
