"""Birth: founding the first generation, and only when nothing can have lived before (docs/design.md 8.1).

Every desired instance must be present and report `empty` on the volume that is expected of it;
nothing may answer on any of their etcd ports; who is on its way out must be empty, too, or gone;
the registry must be readable, without a charter and without a snapshot; and every founder's nonce
must be readable *through the registry*, which shows that all of them see the same one. Whatever
is missing is named, and waited for.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from eco.core.model import SIGHTING, Holding, Instance, Loss, Origin, Presence, Report, Verdict, Voter
from eco.core.quorum import majority
from eco.core.sight import Known, Unknown
from eco.core.steps import Found, Hold, Start, Step
from eco.core.view import LOST, Evidence, View

if TYPE_CHECKING:
    from eco.core.decision import Memory
    from eco.core.policy import Policy

ANEW = "or begin an empty cluster: eco recover --accept-data-loss"
PUT_RIGHT = (
    "correct etcd.data-dir, or move it, so that it is the member/ of the data directory; if it is of no worth, move it "
    "out of there"
)
SIGHTED = f"a node has held data of a cluster that is not registered here (see {SIGHTING} in the store)"
CHARTERLESS = "a cluster has lived under this registry, which has lost its charter"
OWNERLESS = (
    "the store has lost cluster.json, and no snapshot of a generation on record tells what it said: bring it back, or "
    "mount a disk of the cluster; or, if every disk is lost for good and no etcd of it runs anywhere, move charters/, "
    "rosters/, learners/, orders/ and alive.json out of the store"
)


def birth(view: View, memory: Memory, policy: Policy) -> Step:
    """The next step of a node without data in a cluster without a living generation."""
    obstacle = obstacle_to_birth(view, memory, policy)
    if obstacle:
        return Hold(obstacle)
    founders = present(view)
    first = founders[0].name
    if first != view.o.me:
        return Hold(f"{first}, first by name, founds the cluster with {names(founders)}")
    number = view.next_number
    voters = tuple(_founder(view, instance) for instance in founders)
    what = "the cluster" if number == 1 else f"generation {number}, as nothing is left of the earlier one"
    several = f"{names(founders)} are all empty and see the same registry"
    because = f"{several if len(founders) > 1 else f'{first} is empty, and alone'}: found {what}"
    return Found(number, voters, because, loss=_given_up(view, memory), knew=view.knowledge())


def _given_up(view: View, memory: Memory) -> Loss | None:
    """What an empty cluster loses: all of a generation that may have served, or of one whose charter is gone."""
    recorded = view.registry is not None and (view.registry.alive.counter > 0 or view.registry.sighted)
    told = memory.cautions
    traces = recorded or told.stored or told.sighted or view.asides or any(r.stored for r in view.reports.values())
    if not (may_have_served(view) if view.charter else traces):
        return None
    earlier = f"generation {view.newest}" if view.charter else "the earlier cluster"
    anew = "this one began empty, at revision 1: restart the clients that watch"
    return Loss(0, 0, f"everything that {earlier} held is lost; {anew}")


def obstacle_to_birth(view: View, memory: Memory, policy: Policy) -> str:
    """The sentence that says what keeps a birth from happening; "" when nothing does."""
    group, registry = view.group, view.registry
    if group is None or registry is None:
        return "birth needs the provider's list and the registry"
    if view.foreign:
        return f"the registry belongs to {registry.owner}, this is {group.identity}"
    missing = group.desired - len(present(view)) - sum(view.presence(n) is not Presence.LEAVING for n in excused(view))
    if missing > 0:
        return (
            f"awaiting {missing} more of the {group.desired} desired instances; only {names(present(view))} are listed"
        )
    return (
        _earlier_life(view, memory, policy)
        or next(filter(None, (_obstacle(view, instance) for instance in present(view))), "")
        or _misplaced(view)
        or _left_behind(view)
        or _unseen_greeting(view)
        or _seen_by_peers(view)
        or _left_over(view, memory)
        or _left_out(view, memory)
        or _unasked(view, policy)
    )


def present(view: View) -> tuple[Instance, ...]:
    """The instances that are to found: listed, not on their way out, not excused; sorted by name."""
    instances, without = view.group.instances if view.group else (), excused(view)
    staying = (i for i in instances if i.presence is Presence.PRESENT and i.name not in without)
    return tuple(sorted(staying, key=lambda i: i.name))


def departing(view: View) -> list[str]:
    """Who is on its way out, and may hold the data of a cluster that the store does not show; sorted."""
    cleared = excused(view) | {name for name, report in view.reports.items() if report.holding is Holding.EMPTY}
    leaving = {name for name, said in view.listing.items() if said is Presence.LEAVING}
    return sorted(leaving - cleared - {view.o.me}) if view.charter is None else []


def excused(view: View) -> frozenset[str]:
    """Whom an operator's order for a birth does without: silent ones, that no charter names. A recovery also does
    without who cannot read its disk, or the store; before any charter, that disk may be all that tells of an earlier
    life."""
    named = {name for order in view.orders for name, incarnation in order.lost if not incarnation}
    heard = view.inspected - view.storeless if view.charter is not None else {view.o.me, *view.reports}
    return frozenset(named - heard)


def names(instances: tuple[Instance, ...]) -> str:
    """`a, b and c`."""
    return listed([instance.name for instance in instances])


def listed(words: list[str]) -> str:
    """`a, b and c`; `nobody` for an empty list."""
    if len(words) <= 1:
        return words[0] if words else "nobody"
    return f"{', '.join(words[:-1])} and {words[-1]}"


def to_watch(view: View, seconds: float) -> str:
    """What is left of a watch for the sign of life, which stands still while nobody can write it."""
    return f"{seconds:.0f} s more{' once the store takes writes' if view.o.upkeep.unwritable else ''}"


def unwatched_word(view: View, memory: Memory, policy: Policy) -> str:
    """A person says that voters are lost, and the registry was not watched for long enough to contradict it."""
    still = view.o.now - memory.alive[1] if memory.alive is not None else 0.0
    given_up = sorted({view.called(v) for voters in view.voter_sets for v in voters if view.given_up(v)})
    if not given_up or still >= policy.alive_watch:
        return ""
    wait = f"watching the registry for {to_watch(view, policy.alive_watch - still)}, whether somebody still beats"
    word = "an order" if any(order.lost for order in view.orders) else "the list of nodes"
    return f"{word} says that {listed(given_up)} will not come back; {wait}"


def may_have_served(view: View) -> str:
    """Why the newest generation may have acknowledged a write; "" where it died at once. Silence in the registry proves
    nothing, as etcd serves without it: the founders' own disks have to tell that no quorum of them ever had a log
    (decision 0005)."""
    charter = view.charter
    if charter is None or view.registry is None:
        return ""
    if charter.origin is not Origin.NOTHING or view.rosters or view.registry.alive.counter:
        return f"generation {charter.number} has lived"
    begun = [v.name for v in charter.founders if view.evidence(v) is not Evidence.FORFEITED]
    quorate = len(begun) >= majority(len(charter.founders))
    return f"generation {charter.number} may have served on {listed(begun)}" if quorate else ""


def _earlier_life(view: View, memory: Memory, policy: Policy) -> str:
    """Why an earlier charter forbids a birth. It does not when that generation died at once, and every founder is
    proven lost."""
    charter, registry = view.charter, view.registry
    beaten = registry is not None and registry.has_served
    if beaten and registry is not None and not registry.charters and not _holders(view):
        # No order helps: the next generations would take the rosters of the earlier ones for their own.
        # Without a charter a disk that is not mounted passes for wiped: only a person can tell.
        lost = "if every disk is lost for good and no etcd of it runs anywhere"
        way_out = f"{lost}, move alive.json and rosters/ out of the store"
        anew = "and say eco recover --accept-data-loss to begin an empty cluster"
        goes_on = "to go on from its snapshots" if registry.snapshots else anew
        return f"{CHARTERLESS}: bring charters/ back, or mount its disks; or, {way_out}, {goes_on}"
    if registry is not None and registry.has_lost_its_id:
        return OWNERLESS
    if any(order.accept_data_loss for order in view.orders):
        return unwatched_word(view, memory, policy)
    told = memory.cautions
    if elsewhere := sorted({*told.elsewhere, *(name for r in view.reports.values() for name in r.elsewhere)}):
        anew = "" if _holders(view) else f"; {ANEW}"
        return f"{listed(elsewhere)} had the records of this cluster in another store: give this node that one{anew}"
    if charter is None and told.stored and not (registry is not None and registry.snapshots):
        return f"the store had {told.stored}, and has none now: mount it{_without_the_store(view)}"
    if charter is None or registry is None:
        return CHARTERLESS if beaten else ""
    if lived := may_have_served(view):
        return f"{lived}, and no empty cluster takes its place unasked"
    standing = [v.name for v in charter.founders if view.evidence(v) not in LOST]
    return f"generation {charter.number} was founded, and {listed(standing)} may hold its data" if standing else ""


def _holders(view: View) -> list[Report]:
    """Beside their data no empty cluster is born, whatever is ordered."""
    return [report for _, report in sorted(view.reports.items()) if report.holding.is_something]


def _without_the_store(view: View) -> str:
    """What else a person can do, as a clause. A quorum that serves gives the records back unasked."""
    holders, ours = _holders(view), view.registry.registry_id if view.registry else ""
    if not holders:
        return f"; {ANEW}"
    members = [r.name for r in holders if r.generation and ours in ("", r.registry_id)]
    if not members or any(r.serving for r in holders):
        return ""
    return f"; or, if it is lost for good, go on from the data of {listed(members)}: eco recover --yes"


def _seen_by_peers(view: View) -> str:
    """The first by name founds for all, and may have begun while the store looked empty."""
    if not view.store_is_empty or any(order.accept_data_loss for order in view.orders):
        return ""
    seen = (f"{name} has seen {r.stored} in the store" for name, r in sorted(view.reports.items()) if r.stored)
    return next((f"{said}, which has none now: mount it; {ANEW}" for said in seen), "")


def _misplaced(view: View) -> str:
    """Data one level off may be all of a cluster that was to be adopted, and newer than any backup. Beside a charter it
    is a copy that somebody keeps."""
    if view.charter is not None:
        return ""
    places = {name: r.misplaced for name, r in view.reports.items()}
    places[view.o.me] = view.disk.misplaced if view.disk else ""
    found = (f"{name} has etcd's data in {place}" for name, place in sorted(places.items()) if place)
    return next((f"{said}, where it is not read: {PUT_RIGHT}" for said in found), "")


def _left_over(view: View, memory: Memory) -> str:
    """Data that was set aside tells of an earlier life, of which a wrong store or an empty mount point does not; so
    does data that an agent has seen, and that was never registered."""
    if view.registry is None or not view.store_is_empty or view.may_begin_empty:
        return ""
    if view.registry.sighted and not view.asides:
        return f"{SIGHTED}: mount the disks that hold it, or put a snapshot of it into the store; {ANEW}"
    if memory.cautions.sighted and not view.asides:
        return f"the store had {SIGHTING}, which told of a node with data, and has none now: mount it; {ANEW}"
    found = (f"eco/old/{aside.place} of {aside.holder} holds data of an earlier cluster" for aside in view.asides)
    return next((f"{said}, and the store has none: mount it, or correct eco.snapshot; {ANEW}" for said in found), "")


def _left_out(view: View, memory: Memory) -> str:
    """A provider that knows less than it could may leave out who has the data. Some never know more, so it takes a sign
    of such a one: it was listed, a peer lists it, or it has told the store of its data."""
    group, registry = view.group, view.registry
    if group is None or registry is None or not group.partial or any(order.accept_data_loss for order in view.orders):
        return ""
    known = {*memory.cautions.listed, *(name for report in view.reports.values() for name in report.listed)}
    if omitted := sorted(known - {*view.listing, *group.gone, *group.kept, *excused(view)}):
        sign = f"{listed(omitted)} may hold data of this cluster"
    elif registry.sighted and view.charter is None:
        sign = SIGHTED
    else:
        return ""
    doubt = f"the provider knows less than it could ({group.partial}), and may not list everybody"
    return f"{doubt}: {sign}; mend that, or go on without: eco recover --accept-data-loss"


def _unasked(view: View, policy: Policy) -> str:
    """An empty cluster may be left to a person (decision 51); one that begins from a snapshot is not."""
    if policy.born_unasked or view.may_begin_empty or (view.registry is not None and view.registry.snapshots):
        return ""
    wrong = "if this cluster has lived, mount its disks or correct eco.snapshot and eco.cluster"
    return f"nodes and store are empty, and eco.birth is manual: {wrong}; {ANEW}"


def _left_behind(view: View) -> str:
    for name in departing(view):
        if name in view.reports:
            return f"awaiting {name}, which is leaving, and does not report an empty disk"
        way_out = f"remove it with its disk, or say that it holds none: eco recover --birth-without {name}"
        return f"awaiting {name}, which is leaving, and may hold data of this cluster: {way_out}"
    return ""


def _obstacle(view: View, instance: Instance) -> str:
    probe = view.o.probes.get(instance.name, Unknown("it was not probed"))
    if isinstance(probe, Known) and probe.value:
        ports = f"port {instance.client_port} or {instance.peer_port}"
        return f"something already answers on {ports} of {instance.name} ({instance.address}), which its etcd needs"
    if instance.name == view.o.me:
        if isinstance(probe, Unknown):
            return f"cannot tell whether an etcd runs beside me: {probe.because}"
        return "" if view.holding is Holding.EMPTY else "my own data directory is not known to be empty"
    sight = view.o.peers.get(instance.name, Unknown("it was not asked"))
    if isinstance(sight, Unknown):
        return f"awaiting {instance.name}, which does not report: {sight.because}"
    if isinstance(probe, Unknown):
        return f"cannot tell whether an etcd runs on {instance.name}: {probe.because}"
    return _objection(sight.value, view.next_number)


def _objection(report: Report, number: int) -> str:
    """What is made ready for the very number that is to be founded is a rival's: the create decides."""
    if report.side not in {0, number}:
        way_out = "if the store of then is lost for good, stop eco there and move the data directory away"
        return f"{report.name} holds what it has made ready for number {report.side}: {way_out}"
    if report.holding is not Holding.EMPTY:
        return f"{report.name} does not report an empty disk but {report.holding.value}: {report.because}"
    if report.leaving or report.stopping or report.paused:
        return f"{report.name} is {'leaving' if report.leaving else 'stopping' if report.stopping else 'paused'}"
    return ""


def _unseen_greeting(view: View) -> str:
    """The nonces as read back through the registry: one that is missing means that its writer
    looks at another store than I do (a directory that is not shared, another bucket)."""
    greetings = view.registry.greetings if view.registry else {}
    for instance in present(view):
        incarnation, nonce = _identity(view, instance.name)
        if instance.name == view.o.me and incarnation not in greetings:
            return "writing my nonce into the registry, for the others to read"
        if greetings.get(incarnation) != nonce:
            return f"the registry I see lacks the nonce of {instance.name}: is the store really shared by all nodes?"
    return ""


def _identity(view: View, name: str) -> tuple[str, str]:
    if name == view.o.me and view.disk is not None:
        return view.disk.stamp.incarnation, view.disk.stamp.nonce
    report = view.reports.get(name)
    return (report.incarnation, report.nonce) if report else ("", "")


def _founder(view: View, instance: Instance) -> Voter:
    incarnation, _ = _identity(view, instance.name)
    mine = instance.name == view.o.me
    volume = view.my_volume if mine else view.reports[instance.name].volume
    return Voter(
        name=instance.name,
        member_id="",
        peer_urls=(),
        incarnation=incarnation,
        instance=instance.name,
        volume=volume,
        medium=view.medium_of(instance.name),
        account=view.group.identity if view.group else "",
        attached=view.attached_to(instance.name),
    )


def chartered(view: View) -> Step:
    """The step of a founder that the newest charter names and that has not started yet."""
    charter, registry = view.charter, view.registry
    if charter is None or registry is None or charter.verdict is not Verdict.FOUNDS:
        return Hold("no charter names me")
    for voter in charter.founders:
        written = registry.greetings.get(voter.incarnation)
        said = next((r.nonce for r in view.reports.values() if r.incarnation == voter.incarnation), written)
        if written is None or said != written:
            return Hold(f"the registry I see lacks the nonce of {voter.name}: is the store really shared by all nodes?")
    others = [v.name for v in charter.founders if v.name != view.o.me]
    together = f" together with {listed(others)}" if others else ""
    return Start(f"charter {charter.number} names me as a founder: start{together}", charter=charter)
