"""Restarts for new settings (docs/design.md 8.10): one node at a time, followers first, and only in full strength.

etcd goes on with what it was started with: flags, variables, its own version, and the authorities' certificates, which
it reads at its start alone. Its agent compares that with what it would start it with now. Where they differ for a
while, it asks for a turn, and the leader's agent gives it with the ticket that also serialises stops (`stopping`). A
turn begins only while every member of a cluster at full strength serves and has caught up, so that whoever does not
come back with its new settings keeps the others from following. The leader is last: it hands leadership over, and its
successor's agent gives it its turn.

Of one or two voters none can be spared, now or ever. They are restarted all the same, each for the second that it
takes: whoever changed the settings wants them, and waiting would make nothing better.

One restart has no turn: an etcd that goes by an authority which was replaced refuses the new certificates, its agent's
and the members', so that no turn would ever come (`distrustful`).

No difference may ever restart an etcd for ever, whatever its agent makes of its settings from one look to the next:
the rest between two such restarts doubles, up to a day.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.core.agreement import stays_doubted
from eco.core.membership import is_missing, reason_to_leave, successor
from eco.core.model import Data, Holding, Running, Stopped
from eco.core.quorum import has_quorum
from eco.core.seeding import listed
from eco.core.setups import objection, rest
from eco.core.steps import Hold, MoveLeader, Restart, Rewrite, Step, Stop

if TYPE_CHECKING:
    from eco.core.decision import Memory
    from eco.core.model import Member, Report
    from eco.core.policy import Policy
    from eco.core.view import View

SETTLED = 5.0
"""Seconds for which new settings must have been the same: a file may be half written."""
FOLLOWED = 12.0
"""Seconds for which an agent must have been the leader's before it gives a turn. A turn that an earlier leader's agent
gave has been taken by then, or never will be: plans do not live for so long."""
DECLINED = 60.0
"""Seconds for which a node does not ask for a turn after the vetting refused its restart: others await theirs."""
SUSPICIOUS = 6
"""Restarts for new settings in a row, after which a person should hear that there is yet another difference."""


def wanted(view: View, memory: Memory) -> str:
    """The settings for which my etcd is to be started anew; "" when it is not."""
    process, intent = view.o.process, view.o.intent
    asked = intent.paused or intent.stopping_since is not None or intent.leaving_since is not None
    if not view.outdated or not isinstance(process, Running) or asked or refused(view):
        return ""
    settled = memory.setup is not None and view.o.now - memory.setup_since >= SETTLED
    return listed([*view.outdated]) if settled and view.o.now - process.since >= rest(process.renewals) else ""


def asks(view: View, memory: Memory, policy: Policy) -> bool:
    """Whether my etcd would be started anew at once, if it were my turn."""
    declined = memory.declined is not None and view.o.now - memory.declined < DECLINED
    return memory.outdated != "" and not declined and not obstacle(view, memory, policy)


def refused(view: View) -> str:
    """Why my etcd must not become the one that is configured now, by the versions that are known: whoever is silent is
    awaited anyway."""
    if view.setups is None:
        return ""
    then, now = view.setups
    return objection(then.etcd, now.etcd, filter(None, view.versions), view.downgrade) or view.cramped


def unsaved(view: View, memory: Memory, policy: Policy) -> bool:
    """Whether my etcd is to be another version, and no snapshot is known to go back to: a young one, of the time
    since that is wanted."""
    upkeep = view.o.upkeep
    fresh = upkeep.saved is not None and upkeep.saved > max(memory.setup_since, view.o.now - policy.upgrade_snapshot)
    return _needs_way_back(view) and not fresh


def _needs_way_back(view: View) -> bool:
    return view.upgrading and view.o.upkeep.saves and not stays_doubted(view)


def turn(view: View, memory: Memory, policy: Policy) -> str:
    """As the leader's agent: whose etcd may be started anew now, mine the last; "" for nobody."""
    last = not any(report.outdated for report in view.reports.values())
    followers = (name for name in asking(view, memory) if name != view.o.me)
    # The followers may not have looked yet: whoever goes before them hands leadership over for nothing.
    since = memory.setup_since + SETTLED if view.outdated else memory.outdated_since
    settled = view.o.now - since >= SETTLED
    first = next(followers, view.o.me if memory.renewing and last and settled else "")
    led = view.o.now - memory.led_since if memory.led_since is not None else 0.0
    followed = led >= FOLLOWED or len(view.voters) == 1
    return first if first and followed and not obstacle(view, memory, policy) else ""


def asking(view: View, memory: Memory) -> list[str]:
    """Who would start its etcd anew at once. Whoever has its turn keeps it for as long as it is among them: it may be
    about to do so."""
    peers = sorted(name for name, report in view.reports.items() if report.renewing and _runs(report))
    return [*peers, view.o.me] if memory.renewing else peers


def obstacle(view: View, memory: Memory, policy: Policy) -> str:
    """Why nobody may be restarted now, as a clause; "" when nothing forbids it. In a full cluster, where it is done for
    room, nobody's writes are at stake, and members that are missing may never come."""
    if view.needs_room:
        awaited = [m for m in view.voters if m.id not in view.healthy and not is_missing(view, memory, policy, m)]
        silent = [view.name_of(member) for member in awaited]
        return f"{listed(silent)} serves" if silent else "" if view.serving else "my etcd serves"
    if view.upgrading and view.corrupt:
        return "the alarm CORRUPT is over"
    if view.registry is None or view.group is None:
        return "the provider and the registry can be asked"
    if view.charter is None or view.mine is None or view.charter.cluster_id != view.mine.mine.cluster_id:
        return "the registry names this cluster"
    leaves = any(reason_to_leave(view, member) for member in view.voters)
    if leaves or view.pending or view.orders or (len(view.voters) != view.group.desired and not view.stranded):
        return "the cluster has the members that it shall have"
    if view.learners:
        return f"{listed([view.name_of(m) for m in view.learners])} has caught up"
    for member in view.voters:
        if member.id != view.my_id and not _well(view, member, policy):
            return f"{view.name_of(member)} serves and has caught up"
    return "" if view.serving else "my etcd serves"


def _well(view: View, member: Member, policy: Policy) -> bool:
    """Whether this voter follows the leader and stays, and its agent says so."""
    report, status = view.reports.get(view.name_of(member)), view.status_of(member.id)
    if report is None or status is None or view.mine is None or member.id not in view.healthy:
        return False
    close = status.applied_index >= view.mine.mine.applied_index - policy.learner_lag
    return close and _runs(report) and not (report.paused or report.stopping or report.leaving or report.saving)


def _runs(report: Report) -> bool:
    return report.holding is Holding.RUNNING


def renew(view: View, memory: Memory, policy: Policy, because: str) -> Step | None:
    """The next step of a node that serves with settings of yesterday; None when it does not."""
    if not memory.outdated:
        return None
    told = f"{because}; etcd is to be started anew for {memory.outdated}"
    ticket = memory.ticket if view.leading else view.leaders_ticket
    if awaited := obstacle(view, memory, policy):
        return Hold(f"{told}, once {awaited}")
    if ticket != view.o.me:
        return Hold(f"{told}, {f'after {ticket}' if ticket else 'in its turn'}")
    if memory.unsaved:
        return Hold(f"{told}, once a snapshot is taken")
    if _needs_way_back(view) and view.o.upkeep.unreadable:  # another at once would only fill the store
        return Hold(f"{told}, once the newest snapshot has been read back")
    if view.leading and len(view.voters) > 1:
        heir = successor(view)
        if heir is None:
            return Hold(f"{told}, once somebody can take over leadership")
        return MoveLeader(heir.id, view.name_of(heir), "my etcd is to be started anew: hand leadership over first")
    if view.outdated:
        return Restart(f"start etcd anew, in its turn, for {memory.outdated}", renews=True)
    spared = has_quorum([m.id for m in view.voters], view.healthy - {view.my_id})
    return Rewrite(f"start etcd anew, in its turn, for {memory.outdated}", spared)


def distrustful(view: View, memory: Memory, policy: Policy) -> Stop | None:
    """The end of an etcd that has long served nothing and has yesterday's authority; it is started as any that does not
    run. Not while others serve who do not let me in: they have yesterday's, too, and may count on it."""
    since, disk = memory.unserved_since, view.disk
    if not memory.outdated or memory.setup is None or not memory.setup.new_authority or since is None:
        return None
    alone = not view.quorum_seen and any(report.serving for report in view.reports.values())
    held = disk is not None and disk.stamped and disk.data is Data.PRESENT
    if alone or not held or view.o.now - since < policy.restart_patience:
        return None
    return Stop(f"my etcd has long served me nothing, and has not read {memory.outdated}: start it anew")


def alarms(view: View) -> tuple[str, ...]:
    """What a person should know of settings that do not come into force."""
    process = view.o.process
    told = [
        f"the etcd of {name} does not come back with its new settings, and no other gets them: {report.unfit}"
        for name, report in view.reports.items()
        if report.unfit
    ]
    if words := unfit(view):
        told.append(f"my etcd does not come back with its new settings, and no other gets them: {words}")
    if isinstance(process, Running) and view.outdated:
        if why := refused(view):
            told.append(why)
        elif process.renewals >= SUSPICIOUS:
            differs = listed([*view.outdated])
            told.append(f"etcd was started anew {process.renewals} times in a row, and there is yet another {differs}")
    return tuple(told)


def unfit(view: View) -> str:
    """My etcd's last words, where it has ended on settings that none has served with here, or why it is not tried."""
    process = view.o.process
    if not isinstance(process, Stopped):
        return ""
    if not process.untried:
        return "" if view.left_behind else view.leap
    return f"{listed([*process.untried])}: {process.words}"
