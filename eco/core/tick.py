"""One turn of the decision: look in, decision out. Pure; the same input gives the same output."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.core import adrift, agreement, apart, membership, renewal, speech, upkeep
from eco.core.decision import Decision, Memory, Situation
from eco.core.lifecycle import classify
from eco.core.memory import remember
from eco.core.sight import Unknown
from eco.core.situation import contradiction
from eco.core.steps import Hold, Restart, Rewrite
from eco.core.stopping import let_go, ticket
from eco.core.vetting import vet
from eco.core.view import View, view_of

if TYPE_CHECKING:
    from eco.core.model import Observation
    from eco.core.policy import Policy

CUT_OFF = "this node reaches no quorum, while a leader gives signs of life in the store"

QUIET = frozenset({Situation.SERVING, Situation.PAUSED, Situation.ALIEN, Situation.CONTRADICTION})

ALARMING = frozenset(
    {Situation.ALIEN, Situation.CONTRADICTION, Situation.FROZEN, Situation.RESEEDING, Situation.BEREFT}
)
"""Situations in which a person has to do something, or would want to know."""


def tick(memory: Memory, o: Observation, policy: Policy) -> Decision:
    """Name the situation, choose at most one step, and let the vetting refuse it."""
    view = view_of(o)
    remembered = remember(view, memory, policy)
    outdated = "" if view.adrift else renewal.wanted(view, remembered) or upkeep.wanted(view, policy)
    since = remembered.outdated_since if outdated == remembered.outdated else o.now
    remembered = replace(remembered, outdated=outdated, outdated_since=since)
    remembered = replace(remembered, renewing=renewal.asks(view, remembered, policy))
    granted = ticket(view, remembered, policy)
    remembered = replace(remembered, ticket=granted, let_go=let_go(view, remembered, granted))
    turn = view.o.me == (granted if view.leading else view.leaders_ticket)
    upgrades = remembered.renewing and turn and renewal.unsaved(view, remembered, policy)
    remembered = replace(remembered, unsaved=upgrades or adrift.unsaved(view, remembered))
    row, because = classify(view, remembered, policy)
    if row.situation is not memory.situation:
        remembered = replace(remembered, situation=row.situation, since=o.now)
    step = row.choose(view, remembered, policy, because)
    refusal = vet(step, view, remembered, policy)
    refused = (f"{type(step).__name__} ({step.because}): {refusal}",) if refusal else ()
    if refusal and (isinstance(step, Rewrite) or (isinstance(step, Restart) and step.renews)):
        remembered = replace(remembered, declined=o.now)
    step = Hold(f"refused to {type(step).__name__}: {refusal}") if refusal else step
    new_setup = remembered.setup is not None and o.now - remembered.setup_since < renewal.SETTLED
    turns = granted != "" or (view.leading and renewal.asking(view, remembered) != [])
    restless = row.situation not in QUIET or not isinstance(step, Hold) or bool(remembered.silent or view.learners)
    told = alarms(view, remembered, policy)
    if row.situation in ALARMING:
        told = (f"{row.situation.value}: {because}", *told)
    elif hidden := contradiction(view, remembered, policy):  # by a pause, or by leaving
        told = (f"{Situation.CONTRADICTION.value}: {hidden}", *told)
    urgent = restless or new_setup or turns or view.adrift
    return Decision(row.situation, step, remembered, refused, told, urgent)


def alarms(view: View, memory: Memory, policy: Policy) -> tuple[str, ...]:
    """What a human should know although no step follows from it, sorted."""
    told: list[str] = []
    if isinstance(view.o.group, Unknown):
        told.append(f"the provider cannot be asked: {view.o.group.because}")
    elif view.o.group.value.partial:
        told.append(f"the provider knows less than it could: {view.o.group.value.partial}")
    if isinstance(view.o.registry, Unknown):
        told.append(f"the store cannot be asked, so backups and changes of members wait: {view.o.registry.because}")
    if isinstance(view.o.disk, Unknown):
        told.append(f"the data directory: {view.o.disk.because}")
    since = memory.unserved_since if memory.unserved_since is not None else view.o.now
    if isinstance(view.o.mine, Unknown) and view.o.now - since >= policy.leaderless:
        usual = "" if view.quorum_seen or view.shut_out else ", as it may until it has read its data and found a quorum"
        told.append(f"my etcd runs and tells me nothing{usual}: {view.o.mine.because}{speech.unspoken(view)}")
    if _cut_off(view, memory, policy):
        told.append(CUT_OFF)
    told += [f"{name} is paused" for name, report in view.reports.items() if report.paused]
    told += [
        *renewal.alarms(view),
        *agreement.alarms(view),
        *adrift.alarms(view, memory),
        *apart.alarms(view, memory),
        *membership.alarms(view, memory, policy),
    ]
    rivals = _rivals(view)
    if view.leading and view.o.upkeep.contested and not (rivals or contradiction(view, memory, policy)):
        told.append("another cluster writes to this store under the same name: give copies of machines their own store")
    told += [alarm for alarm in (_denied_life(view), _regressed(view), rivals) if alarm]
    return tuple(sorted(told))


def _cut_off(view: View, memory: Memory, policy: Policy) -> bool:
    """Whether a leader of my cluster has lately given a sign of life while I saw no quorum, and peers are silent."""
    began, after = memory.leaderless_since, memory.alive_after
    if began is None or after is None or after < max(began + policy.leaderless, view.o.now - policy.alive_watch):
        return False
    return view.at_home and None in view.fellows.values()


def _denied_life(view: View) -> str:
    """Life contradicts a statement that an instance is gone."""
    if view.group is None or view.group.operated:
        return ""
    denied = sorted(v.name for v in view.recorded.values() if view.gone(v) and view.alive(v))
    return f"the provider says that {', '.join(denied)} is gone, but it is alive" if denied else ""


def _rivals(view: View) -> str:
    """Peers that serve another generation of this cluster beside mine. Not who follows my leader: where a cluster that
    was set back is registered anew, its members take the new number one after the other."""
    if not view.serving or view.mine is None:
        return ""
    ours = (view.mine.mine.cluster_id, view.mine.mine.leader)
    serving = (r for r in view.reports.values() if r.serving and r.cluster == view.o.cluster)
    others = sorted(r.name for r in serving if 0 < r.generation < view.generation and (r.cluster_id, r.leader) != ours)
    if not others:
        return ""
    return (
        f"{', '.join(others)} serve an earlier generation beside generation {view.generation}: two clusters take writes"
    )


def _regressed(view: View) -> str:
    """The registry knows less than my stamp does."""
    if view.registry is None or view.disk is None or not view.disk.stamp.registry_id:
        return ""
    if view.unshared:
        return "the store has nothing of this cluster here, and most members do not look at it: is it mounted?"
    numbers = {c.number for c in view.registry.charters}
    behind = view.disk.stamp.generation and view.disk.stamp.generation not in numbers
    return "the registry has lost charters that this node has seen" if behind else ""
