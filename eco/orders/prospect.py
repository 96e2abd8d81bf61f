"""What is left and what would follow, in the core's own words.

Logs count only once their nodes have frozen them, which they do not before there is a case for it. So
the core is asked about the same look *as if every survivor that reports had frozen its data*: what is
then still in the way is what no agent can remove by itself, and what it then calls the best data is
what a recovery would begin from. What silent nodes have told before, the agents remember and report.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, assert_never

from msgspec import Struct
from msgspec.structs import replace

from eco.core import breaches, claims, seeding, survivors
from eco.core.apart import BARE
from eco.core.decision import Cautions, Memory, Situation
from eco.core.model import MEMBER, SKIPPED, ArchiveView, Charter, DataSet, Holding, Origin, Report, Snapshot, Verdict
from eco.core.seeding import listed
from eco.core.sight import Known, Sight, Unknown
from eco.core.view import LOST, Evidence, View, former_member
from eco.orders.forgone import forgone
from eco.orders.losses import ONLY_BACKUPS, barred, begins_empty, loss

if TYPE_CHECKING:
    from eco.core.model import Observation, Order, Voter
    from eco.core.policy import Policy

PATIENT = Memory(leaderless_since=-1e9, alive=(0, -1e9))
"""Of somebody who has watched for so long that every patience is over."""

WITHOUT_QUORUM = frozenset(
    each.value for each in (Situation.FROZEN, Situation.RESEEDING, Situation.BEREFT, Situation.WAITING_FOR_QUORUM)
)
"""What agents say that see no quorum serve."""

FAR = 1 << 62
"""Term and index of the last entry of a log that nobody has read."""


class Node(Struct, frozen=True):
    """An instance, and what its agent says; `situation` is "" where there is no answer, and `because` why. What is
    told all the same was read from the disk of this machine."""

    name: str
    situation: str
    because: str
    generation: int = 0
    holding: str = ""
    last_term: int = 0
    last_index: int = 0
    frozen: int = 0


class VoterLine(Struct, frozen=True):
    """A voter of a set that may be in force: `evidence` in a word, `why` where it is lost or unknown."""

    name: str
    incarnation: str
    evidence: str
    lost: bool
    why: str = ""


class Prospect(Struct, frozen=True):
    """The whole picture. Texts are sentences without a full stop, "" where there is nothing to say.

    `number` is the one that would be claimed, 0 while the registry is not known. `breach` says why quorum
    cannot come back, `obstacle` what still keeps the agents from founding; `source` what they would begin
    from, `loss` what might be lost by it. `remedies` are the flags that would overcome the obstacle.
    `replaced` are the nodes that hold the data of another member than the voter that the records name for them.
    """

    cluster: str
    generation: int
    number: int
    serving: tuple[str, ...]
    nodes: tuple[Node, ...]
    voter_sets: tuple[tuple[VoterLine, ...], ...]
    blind: str
    breach: str
    obstacle: str
    source: str
    loss: str
    remedies: tuple[str, ...]
    orders: tuple[Order, ...]
    replaced: tuple[str, ...]


def prospect(o: Observation, policy: Policy, order: Order | None = None) -> Prospect:
    """What follows from the facts, and from the order if it were written."""
    o = as_found(o)
    view = View(o)
    as_it_is = View(_with(o, order))
    ordered = frozen_view(as_it_is.o)
    is_birth = view.store_is_empty and not forgotten(view)  # nobody begins from `eco/old/` then
    source = None if is_birth else survivors.best(ordered)
    breach = breaches.breach(ordered)
    obstacle = forgotten(view) or _obstacle(frozen_view(as_it_is.o, resumed=False), source, policy)
    generation = newest_held(view) if forgotten(view) else view.charter.number if view.charter else 0
    adopted = _adopted(as_it_is)
    return Prospect(
        cluster=o.cluster,
        generation=generation,
        number=max(view.next_number, generation + 1, order.number if order else 0) if view.registry else 0,
        serving=serving(view),
        nodes=tuple(_node(view, name, sight) for name, sight in sorted(o.peers.items())),
        voter_sets=tuple(tuple(_voter(as_it_is, v) for v in voters) for voters in as_it_is.voter_sets),
        blind=blindness(o),
        breach=breach,
        obstacle="" if adopted else obstacle,
        source=adopted or _source(ordered, source),
        loss=ONLY_BACKUPS if adopted else _cost(ordered, source),
        remedies=_remedies(ordered, source) if obstacle or not breach else (),
        orders=ordered.orders,
        replaced=_replaced(ordered),
    )


def _cost(view: View, source: DataSet | Snapshot | None) -> str:
    memory = _remembered(view)
    return "; ".join(filter(None, (loss(view, source, memory), forgone(view, memory))))


def _adopted(view: View) -> str:
    """The plain data that waits beside backups, and that this order would have started (decision 58)."""
    holders = [r.name for r in view.reports.values() if r.situation == Situation.DORMANT.value and not r.generation]
    beside = view.registry is not None and view.registry.snapshots and view.charter is None
    return f"the data of {listed(sorted(holders))}, as it is" if holders and beside and view.may_begin_empty else ""


def _obstacle(view: View, source: DataSet | Snapshot | None, policy: Policy) -> str:
    """What keeps the next generation from being founded: from what is left; or born, where nothing ever was, or is."""
    if view.charter is None or (begins_empty(view, source) and not survivors.ruins(view)):
        return survivors.unusable(view, survivors.ordered(view)) or claims.obstacle_to_revival(view, PATIENT, policy)
    if apart := sorted(name for name, r in view.reports.items() if r.holding.is_something and BARE in r.because):
        return f"{apart[0]} looks at another store than this machine, and freezes nothing; it says: {BARE}"
    obstacle = claims.obstacle_to_claim(view, _remembered(view), policy)
    if obstacle or source is None:
        return obstacle or survivors.no_source(view)
    if isinstance(source, DataSet) and (hindered := claims.unready(view, source.holder)):
        return f"{source.holder} holds the best data; {hindered}"
    troubles = [f"{name}: {r.unable}" for name, r in sorted(view.reports.items()) if r.unable]
    if isinstance(source, Snapshot) and not survivors.ordered(view) and 0 < len(troubles) == len(view.reports):
        return f"every node has trouble; {troubles[0]}"
    holder = view.reports.get(source.holder) if isinstance(source, DataSet) else None
    return (
        f"{holder.name} holds the best data, and has trouble: {_trouble(holder)}" if holder and _trouble(holder) else ""
    )


def _trouble(report: Report) -> str:
    """What keeps a node from acting on any order; "" when nothing does."""
    return report.because if report.situation == Situation.ALIEN.value else report.unable


def _remembered(view: View) -> Memory:
    """Of somebody patient who has heard called committed all that any agent has, as if it held the newest data."""
    return replace(PATIENT, cautions=Cautions(committed=(view.newest, _committed(view))))


def _committed(view: View) -> int:
    """The highest raft index of the newest generation that any agent has heard called committed."""
    current = (r for r in _ours(view) if r.newest == view.newest)
    return max((max(r.ever_committed, view.heard_of(r.newest, r.cluster_id)) for r in current), default=0)


def forgotten(view: View) -> str:
    """The sentence that says that the registry has lost a generation of which nodes hold data; "" when it has not."""
    newest = newest_held(view)
    if view.registry is None or newest <= (view.charter.number if view.charter else 0):
        return ""
    holders = [r.name for r in _newest_holders(view)]
    hold = "holds" if len(holders) == 1 else "hold"
    return f"the registry has lost the charter of generation {newest}, of which {listed(holders)} {hold} data"


def newest_held(view: View) -> int:
    """The newest generation of which a node of this cluster holds data."""
    return max((r.generation for r in _ours(view)), default=0)


def _newest_holders(view: View) -> list[Report]:
    """The reports of who holds data of that one, by name."""
    newest = newest_held(view)
    return sorted((r for r in _ours(view) if newest and r.generation == newest), key=lambda r: r.name)


def _ours(view: View) -> list[Report]:
    """The reports that are not of another registry's cluster; one that was emptied has no id of its own."""
    ours = view.registry.registry_id if view.registry else ""
    return [r for r in view.reports.values() if ours in ("", r.registry_id)]


def serving(view: View) -> tuple[str, ...]:
    """Who says that a quorum of the newest generation serves through it.

    A report's `serving` speaks of the last seconds, its situation of this moment.
    """
    number = max(view.newest, newest_held(view))
    newest = [r for r in view.reports.values() if r.generation == number and not r.is_learner]
    return tuple(sorted(r.name for r in newest if r.serving and r.situation not in WITHOUT_QUORUM))


def blindness(o: Observation) -> str:
    """What has to be known for any recovery, and is not."""
    needed: dict[str, Sight[Any]] = {
        "the registry": o.registry,
        "the provider's list": o.group,
        "what this machine's disk holds": o.disk,
    }
    unknown = [f"{what} is not known: {sight.because}" for what, sight in needed.items() if isinstance(sight, Unknown)]
    return "; ".join(unknown) or _out_of_reach(View(o))


def _out_of_reach(view: View) -> str:
    """A directory that is not there looks like a store that was emptied. Agents that have seen it know better."""
    holders = _newest_holders(view)
    is_blank = view.registry is not None and not view.registry.registry_id and not view.registry.charters
    if not is_blank or not holders or not all(map(_trouble, holders)):
        return ""
    first = holders[0]
    return f"the store looks empty from here, and {first.name}, which holds data, has trouble: {_trouble(first)}"


def frozen_view(o: Observation, *, resumed: bool = True) -> View:
    """The look as it would be with every survivor frozen for the next number, and its etcd stopped by its agent. One
    that is paused does neither until it is `resumed`, and one with another cluster's data never does."""
    view = View(o)
    idle = {name for name, r in view.reports.items() if (r.paused and not resumed) or view.is_alien(r)}
    number, committed = view.next_number, _committed(view)
    peers = {name: said if name in idle else _as_if_frozen(said, number, committed) for name, said in o.peers.items()}
    stopped = {name for name, r in view.reports.items() if r.holding is Holding.RUNNING and r.situation} - idle
    return View(replace(o, peers=peers, probes={**o.probes, **dict.fromkeys(stopped, Known(False))}))


def _as_if_frozen(sight: Sight[Report], number: int, committed: int) -> Sight[Report]:
    if isinstance(sight, Unknown):
        return sight
    match sight.value.holding:
        case Holding.RUNNING:  # nobody knows how far the log reaches while etcd writes it
            term, index = sight.value.last_term, sight.value.last_index  # told until it has had a leader
            index = index if term and index < committed else FAR  # only a leader could give it what it lacks
            return Known(
                replace(sight.value, holding=Holding.HOLDING, frozen=number, last_term=term or FAR, last_index=index)
            )
        case Holding.HOLDING | Holding.DAMAGED:
            return Known(replace(sight.value, frozen=number))
        case Holding.EMPTY | Holding.LATE:
            return sight
        case _:
            assert_never(sight.value.holding)


def as_found(o: Observation) -> Observation:
    """The look without the snapshots that agents have found to be corrupt: only who has fetched one knows."""
    if isinstance(o.archive, Unknown):
        return o
    found = {
        key: f"{name} has found it corrupt, and remembers that until it is restarted"
        for name, r in View(o).reports.items()
        for key in r.condemned
    }
    archive = o.archive.value
    sound = tuple(each for each in archive.snapshots if each.key not in found)
    return replace(o, archive=Known(replace(archive, snapshots=sound, condemned={**found, **archive.condemned})))


def _with(o: Observation, order: Order | None) -> Observation:
    """The look once the order is written, when no number is open before its own any more. The last one that is
    burnt stands for all: a manifest may tell of any generation."""
    if order is None or isinstance(o.registry, Unknown):
        return o
    registry, skipped = o.registry.value, range(View(o).next_number, order.number)[-1:]
    burnt = (Charter(n, Verdict.BURNS, "", "", "", (), Origin.NOTHING, order.by, "", SKIPPED) for n in skipped)
    written = replace(registry, charters=(*registry.charters, *burnt), orders=(*registry.orders, order))
    return replace(o, registry=Known(written))


def _node(view: View, name: str, sight: Sight[Report]) -> Node:
    if isinstance(sight, Unknown):
        return Node(name, "", sight.because)
    said, runs = sight.value, sight.value.holding is Holding.RUNNING
    return Node(
        name=name,
        situation=said.situation,
        because=said.because,
        generation=said.generation,
        holding=barred(view, said) or said.holding.value,
        last_term=0 if runs else said.last_term,
        last_index=0 if runs else said.last_index,
        frozen=said.frozen,
    )


def _voter(view: View, voter: Voter) -> VoterLine:
    evidence = view.evidence(voter)
    sight = view.o.peers.get(voter.name)
    why = ""
    if isinstance(sight, Unknown):
        why = sight.because
    elif view.supplanted(voter):
        why = f"{voter.name} holds the data of another member"
    elif isinstance(sight, Known) and evidence not in {Evidence.HOLDING, Evidence.ALIVE}:
        why = sight.value.because
    elif sight is None and evidence is not Evidence.GONE:
        why = "the provider does not list it, and does not say that it is gone either"
    return VoterLine(voter.name, voter.incarnation, view.word_for(voter), evidence in LOST, why)


def _replaced(view: View) -> tuple[str, ...]:
    return tuple(sorted({v.name for voters in view.voter_sets for v in voters if view.supplanted(v)}))


def _source(view: View, source: DataSet | Snapshot | None) -> str:
    """What it would begin from. How far the log of a running etcd reaches shows once that is stopped."""
    if source is None:
        return ""
    if isinstance(source, Snapshot):
        last = "an empty cluster" if view.may_begin_empty and not survivors.ruins(view) else "nothing"
        instead = "the next best" if survivors.best(_without(view, source)) else last
        known = f"{survivors.described(source)}, if it is whole"
        return f"{known}: that shows when it is read, and {instead} would take its place"
    if source.last_index != FAR:
        return survivors.described(source)
    logs = sorted(s.holder for s in survivors.data_sets(view) if (s.place, s.generation) == (MEMBER, source.generation))
    archive = survivors.archive_of(view)
    newest = archive.snapshots[-1] if archive and archive.snapshots else None
    unless = f", unless {survivors.described(newest)} reaches further" if newest else ""
    longest = f"the longest of the logs of {listed(logs)}" if len(logs) > 1 else f"the log of {logs[0]}"
    return f"{longest}, which will be read once etcd is stopped there{unless}"


def _without(view: View, snapshot: Snapshot) -> View:
    """The same look, but for a snapshot that turns out to be damaged."""
    archive = survivors.archive_of(view) or ArchiveView()
    others = tuple(each for each in archive.snapshots if each != snapshot)
    return View(replace(view.o, archive=Known(replace(archive, snapshots=others))))


def _remedies(view: View, source: DataSet | Snapshot | None) -> tuple[str, ...]:
    """Which flags would help, each with the claim that it makes."""
    if view.foreign and view.registry is not None:
        return (f"--take-over: if you know that {view.registry.owner} has ended, and this group is to take its place",)
    if forgotten(view):
        return (
            "--yes: if you know that no newer generation lives anywhere: the charter is given back, and agents go on",
        )
    if view.charter is None:
        awaited = [*(i.name for i in seeding.present(view)), *seeding.departing(view)]
        silent = [name for name in awaited if isinstance(view.o.peers.get(name), Unknown)]
        return tuple(f"--birth-without {name}: if you know that it holds no data of this cluster" for name in silent)
    unknown = {v.name for voters in view.voter_sets for v in voters if view.evidence(v) is Evidence.UNKNOWN}
    told = [f"--lost {name}: if you know that {_claimed(view, name)}" for name in sorted(unknown)]
    if not told and survivors.unusable(view, survivors.ordered(view)):
        return (
            "--from SNAPSHOT: to begin from another",
            "--withdraw: to have the agents go on from the best that is left",
        )
    empty = "--accept-data-loss: to begin an empty cluster in its place"
    is_bereft = source is None and survivors.archive_of(view) is not None
    return (empty,) if is_bereft and not told and not view.may_begin_empty else tuple(told)


def _claimed(view: View, name: str) -> str:
    """What `--lost` says of this node."""
    if name in _replaced(view):
        return f"{former_member(name)} will never come back; what {name} holds now is kept"
    return "its disk will never come back"
