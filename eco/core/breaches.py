"""Breaches: the ways in which a quorum is lost for good (docs/design.md 8.4), and who may serve on all the same.

A majority of some voter set that may be in force is lost; or those that are left cannot elect, for a removal, a
promotion or an address that not all have heard of, or for what their disks have forgotten. What follows is
`reseeding`'s to say.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.core.model import Holding, Medium
from eco.core.quorum import broken_by, majority
from eco.core.seeding import listed
from eco.core.survivors import complete
from eco.core.view import LOST, Evidence, View, authority

if TYPE_CHECKING:
    from collections.abc import Collection

    from eco.core.decision import Memory
    from eco.core.model import Id, Report, Voter
    from eco.core.policy import Policy


def breach(view: View, also: frozenset[Id] = frozenset()) -> str:
    """Why quorum cannot come back in some voter set that may be in force, as a sentence; "" when it may.

    `also` are voters that count as lost although nothing is heard of them at this look.
    """
    for voters in view.voter_sets:
        lost = [v for v in voters if _lost(view, v, also)]
        if broken_by([v.member_id for v in voters], [v.member_id for v in lost]):
            how = listed([f"{view.called(v)} ({view.word_for(v)})" for v in lost])
            among = f"of {len(voters)} voters" if len(voters) > 1 else "the only voter"
            return f"{among} {how} will not come back: quorum is lost for good"
    return _deserted(view, also) or _displaced(view, also) or forgetful(view, also) or _unaware(view, also)


def _lost(view: View, voter: Voter, also: frozenset[Id]) -> bool:
    evidence = view.evidence(voter)
    return evidence in LOST or (evidence is Evidence.UNKNOWN and voter.member_id in also)


def _deserted(view: View, also: frozenset[Id]) -> str:
    """A removed member has ended, and those that are left cannot elect without it where they go by the voters of
    before: the leader alone knew that the removal was committed, and is lost, or has forgotten that in a power cut."""
    ended = {r.member_id for r in view.reports.values() if r.expelled} | ({view.my_id} if view.expelled else set())
    for voters in view.voter_sets if ended else ():
        lost = {v.member_id for v in voters if _lost(view, v, also)}
        if broken_by([v.member_id for v in voters], lost | ended):
            names = listed([v.name for v in voters if v.member_id in ended])
            return f"{names} was removed and has ended, and who has not heard of that finds no quorum without it"
    return ""


def _displaced(view: View, also: frozenset[Id]) -> str:
    """Every voter that is not lost is here with its data, and too few of them can be reached at the addresses that etcd
    knows. Who is alone has to reach nobody."""
    for voters in view.voter_sets:
        left = [v for v in voters if not _lost(view, v, also)]
        here, moved = _here(view, left), _moved(view, left)
        if moved and len(here) == len(left) and len(voters) > 1 and len(left) - len(moved) < majority(len(voters)):
            which = "voters" if len(left) == len(voters) else "voters that are left"
            return f"all {len(left)} {which} are here, but {listed(moved)} changed address, so that they find no quorum"
    return ""


def forgetful(view: View, also: frozenset[Id] = frozenset()) -> str:
    """Every voter that can still lead lacks what was committed, as disks were set back, and who has more can not
    lead: a learner, a damaged disk, or a copy on another node. An only voter that runs leads, and its log has grown
    since it was read, whether its agent has heard of that or not."""
    told = view.mine.mine.raft_index if view.mine is not None else 0  # by an etcd that was never off
    holdings = {r.member_id: r.holding for r in view.kin} | {view.my_id: view.holding}
    stopped = {member for member, holding in holdings.items() if holding is not Holding.RUNNING}
    short = view.short_of(view.surely_committed) | (view.short_of(told) & stopped)  # others may be a look behind it
    for voters in view.voter_sets:
        if [holdings.get(v.member_id) for v in voters] == [Holding.RUNNING]:
            continue
        left = {v.member_id: v.name for v in voters if not _lost(view, v, also)}
        reach = max((view.logs.get(member, 0) for member in left), default=0)
        longer = {r.name for r in view.kin if r.last_index > reach}
        more = [r.name for r in view.reports.values() if r.name in longer or _gave_less(view, r)]
        if left and left.keys() <= short and (more or max(told, *view.logs.values()) > reach):
            whose = listed(sorted(more) or [view.o.me])
            return f"{listed(sorted(left.values()))} lack what was committed, and {whose}, which has more, cannot lead"
    return ""


def _gave_less(view: View, report: Report) -> bool:
    """Whether a damaged log, frozen for the next number, has turned out to give less than it seemed to, or nothing
    (`offered`). Were the number burnt for that, it would seem to have more again."""
    less = report.shortened or not report.last_index
    return less and report.holding is Holding.DAMAGED and report.frozen == view.next_number


def _unaware(view: View, also: frozenset[Id]) -> str:
    """A voter has not heard that its promotion was committed, and who has finds no quorum without it. It never stands,
    and refuses its vote to every shorter log (raft.go, promotable); the leader, whose log was as long, is lost."""
    told = {r.member_id: (r.is_learner, r.voters) for r in view.reports.values()}
    told[view.my_id] = (view.mine is not None and view.mine.mine.is_learner, view.my_voters)
    learners = {member for member, (is_learner, own) in told.items() if is_learner or (own and member not in own)}
    for voters in view.voter_sets:
        ids, lost = {v.member_id for v in voters}, {v.member_id for v in voters if _lost(view, v, also)}
        here = _here(view, [v for v in voters if v.member_id not in lost])
        known = any(set(told[v.member_id][1]) == ids for v in here if v.member_id in told)
        names = [v.name for v in here if v.member_id in learners]
        if names and lost and known and len(here) == len(ids - lost) and broken_by(ids, lost | learners):
            return f"{listed(names)} has not heard of its promotion, and those who have find no quorum without it"
    return ""


def astray(view: View) -> str:
    """The way out, where a majority is here and finds no quorum only because some have changed address."""
    for voters in view.voter_sets:
        here = _here(view, voters)
        moved = _moved(view, here)
        if len(here) - len(moved) < majority(len(voters)) <= len(here) < len(voters):
            missing = min(v.name for v in voters if v not in here)
            way_out = f"have {missing} back, or go on without it: eco recover --yes"
            return f"{listed(moved)} changed address, so that those who are here find no quorum: {way_out}"
    return ""


def _here(view: View, voters: Collection[Voter]) -> list[Voter]:
    return [v for v in voters if view.evidence(v) in {Evidence.HOLDING, Evidence.ALIVE}]


def _moved(view: View, voters: Collection[Voter]) -> list[str]:
    return sorted(v.name for v in voters if not _at_home(view, v))


def _at_home(view: View, voter: Voter) -> bool:
    """By the voter's own word, as it alone changes its address: by their own lists, some would freeze and some not."""
    report = view.reports.get(voter.name)
    known = view.known_at if voter.name == view.o.me else report.known_at if report is not None else ()
    places = view.group.instances if view.group else filter(None, (view.o.instance,))
    instance = next((i for i in places if i.name == voter.name), None)
    urls = known or voter.peer_urls
    return instance is None or not urls or any(url.split("://", 1)[-1] == authority(instance) for url in urls)


def watch_for_originals(view: View, memory: Memory, policy: Policy) -> float:
    """Seconds for which nobody may have beaten, where a majority has changed address, as copies of machines that still
    serve would have. Who has the volumes on record, and all that the store knows to have been committed, awaits no more
    than a leader's next beat."""
    sets = view.voter_sets
    if not any(len(_moved(view, voters)) >= majority(len(voters)) for voters in sets):
        return 0.0
    whole = complete(view, memory) or (view.alone and not view.reverted)
    alike = whole and all(sum(map(view.is_on_its_volume, voters)) >= majority(len(voters)) for voters in sets)
    return policy.brief_watch if alike else policy.alive_watch


def passing(view: View, policy: Policy) -> dict[str, float]:
    """The voters whose data went with their pods, or their claims, and the seconds for which nobody may have beaten.

    That a pod is gone does not tell that it has ended: deleted by force, it may run on behind a partition. And a list
    that lacks slot and volume may be older than both. Where a claim was deleted as well, and the slot is there, no
    more is awaited than a leader's next beat.
    """
    lost, everyone = {Evidence.WIPED, Evidence.GONE}, (v for voters in view.voter_sets for v in voters)
    voters = [v for v in everyone if view.evidence(v) in lost and (v.medium is Medium.EPHEMERAL or view.deleted(v))]
    replaced = [v for v in voters if v.medium is not Medium.EPHEMERAL and view.presence(v.name)]
    brief = {v.name: policy.brief_watch for v in replaced}
    return brief | {v.name: policy.alive_watch for v in voters if v not in replaced}
