"""The order that the flags of `eco recover` mean, and what speaks against it."""

from __future__ import annotations

import getpass
from typing import TYPE_CHECKING

from msgspec import Struct

from eco.core import outsiders, survivors
from eco.core.model import Holding
from eco.core.quorum import majority
from eco.core.seeding import SIGHTED, listed
from eco.core.sight import Known, Unknown
from eco.core.situation import not_ours
from eco.core.view import LOST, Evidence, View
from eco.errors import Refused
from eco.orders.prospect import as_found, blindness, forgotten, frozen_view, newest_held, serving
from eco.snapshots.choosing import named
from eco.status.asked import RecoverRequest

if TYPE_CHECKING:
    from eco.core.model import Observation, Snapshot, Voter


class Wish(Struct, frozen=True):
    """What the flags of a command line say."""

    lost: tuple[str, ...] = ()
    birth_without: tuple[str, ...] = ()
    snapshot: str = ""
    accept_data_loss: bool = False

    def __bool__(self) -> bool:
        return bool(self.lost or self.birth_without or self.snapshot or self.accept_data_loss)


def request(o: Observation, wish: Wish) -> RecoverRequest:
    """What is asked for, on these facts. Raises `Refused` with what speaks against it."""
    view = View(o)
    if why := blindness(o) or not_ours(view):
        raise Refused(f"nothing can be ordered: {why}")
    if through := serving(view):
        raise Refused(
            f"generation {newest_held(view)} serves, through {listed(list(through))}: a recovery would only harm"
        )
    if unwatched := _unwatched(view):
        serves = f"etcd listens on {listed(unwatched)}, where no agent tells of it, and may be a quorum that serves"
        raise Refused(f"{serves}: start or resume the agents there, on the data directory that etcd has, or stop etcd")
    lacks = forgotten(view)
    if lacks and wish:
        raise Refused(f"{lacks}: it is given back first, by `eco recover --yes` without another flag")
    if view.charter is None and not wish and not lacks:
        raise Refused(_unfounded(view))
    lived, useless = view.charter is not None, not (wish.lost or wish.birth_without or wish.accept_data_loss)
    if lived and useless and isinstance(o.archive, Known) and survivors.best(frozen_view(o)) is None:
        remedy = "--accept-data-loss begins an empty cluster in its place"
        raise Refused(f"nothing is left that the cluster could be recovered from; {remedy}")
    lost = {pair for name in wish.lost for pair in _lost(view, name)}
    absent = {(_absent(view, name), "") for name in wish.birth_without}
    chosen = _snapshot(as_found(o), wish.snapshot) if wish.snapshot else None
    if chosen is not None and not wish.accept_data_loss:
        _check_reach(o, chosen)
    return RecoverRequest(
        number=_number(view, chosen),
        lost=tuple(sorted(lost | absent)),
        snapshot=chosen.key if chosen is not None else "",
        accept_data_loss=wish.accept_data_loss,
        by=person(),
    )


def _unwatched(view: View) -> list[str]:
    """A majority of voters whose etcd runs without an agent; else nobody. No agent would see it serve, and call the
    order void: it would count in the next outage."""
    told = {name for name, report in view.reports.items() if report.situation and report.holding is Holding.RUNNING}
    running = {name for name, probe in view.o.probes.items() if probe == Known(True)} - told
    return majority_among(view, running)


def majority_among(view: View, nodes: set[str]) -> list[str]:
    """Those of them that vote in the first set of which they are a majority; nobody where they are one of none."""
    for voters in view.voter_sets:
        if len(names := sorted(nodes & {v.name for v in voters})) >= majority(len(voters)):
            return names
    return []


def _number(view: View, chosen: Snapshot | None = None) -> int:
    """The next one; or a later one, where the registry has lost some that a survivor or a snapshot still knows of.
    Another cluster's snapshot counts once it is chosen, and so does its generation."""
    if forgotten(view):  # what is lost is given back under its own number: burnt it never could be
        return view.next_number
    frozen = [r.frozen for r in view.reports.values()]
    told = max(survivors.generation_told(view), chosen.generation if chosen is not None else 0)
    return max([view.next_number, told + 1, *frozen]) if view.charter else view.next_number


def withdrawn(o: Observation) -> int:
    """The number that is to be burnt, so that the orders for it count no more. Raises `Refused`."""
    view = View(o)
    if why := blindness(o) or not_ours(view):
        raise Refused(f"nothing can be withdrawn: {why}")
    if isinstance(o.archive, Unknown):  # they may tell of a generation that the registry has lost
        raise Refused(f"nothing can be withdrawn: the snapshots in the store are not known: {o.archive.because}")
    if not view.orders:
        raise Refused("no order stands: there is nothing to withdraw")
    if view.charter is None or forgotten(view) or _number(view) != view.next_number:
        lacks = "the registry has no charter of the newest generation"
        # Agents that run would take the next order for the one that they have read under its name.
        way_out = "to be rid of them, stop eco on every node and delete orders/ in the store"
        raise Refused(f"{lacks}, and no number is burnt before it has: another order only adds to these; {way_out}")
    return view.next_number


def _lost(view: View, name: str) -> set[tuple[str, str]]:
    """Every data set under this name that a voter set in force, or of an earlier generation, is about.

    One of an earlier generation may well be there, on a disk that is back while the newest data is not: it is no part
    of what is given up.
    """
    in_force = [v for voters in view.voter_sets for v in voters if v.name == name]
    past = [v for voters in (view.registry.past.values() if view.registry else ()) for v in voters if v.name == name]
    awaited = {*outsiders.strangers(view), *outsiders.unmounted(view), *outsiders.late_learners(view), *view.storeless}
    awaited |= outsiders.late_holders(view, view.heard) - {v.name for v in in_force}
    stranger = view.charter is not None and name in awaited
    unknown = {(name, "")} if stranger else set()  # what it may hold, no record tells
    former = (v for _, v in view.former_since(1) if v.name == name and not in_force)
    unknown |= {(name, v.incarnation) for v in former if view.evidence(v) is Evidence.UNKNOWN}
    if not in_force and not past and not unknown:
        raise Refused(_not_missed(view, name))
    silent = [v for v in past if _is_silent(view, v)]
    for voter in in_force or ([] if silent else past):
        _check_silence(view, voter)
    return unknown | {(voter.name, voter.incarnation) for voter in (*in_force, *silent)}


def _not_missed(view: View, name: str) -> str:
    """Why a node that is no voter, and that nothing here awaits, is not called lost."""
    if (report := view.reports.get(name)) is not None and report.holding.is_something:
        way_out = f"an agent that awaits it does not reach it: mend the network, or stop eco on {name} to give it up"
        return f"{name} reports ({report.situation}), and holds data: who reports is not lost; {way_out}"
    known = sorted({v.name for voters in view.voter_sets for v in voters})
    others = f"the voters are {listed(known)}" if known else "no record names any"
    return f"no voter is called {name}; {others}"


def returned(view: View) -> list[str]:
    """The nodes that report the very data which an order calls lost. That order counts wherever they are not heard."""
    lost = {pair for order in view.orders for pair in order.lost}
    holders = (r for r in view.reports.values() if r.holding.is_something)
    return sorted(r.name for r in holders if {(r.name, r.incarnation), (r.name, "")} & lost)


def _is_silent(view: View, voter: Voter) -> bool:
    return view.evidence(voter) in LOST | {Evidence.UNKNOWN}


def _check_silence(view: View, voter: Voter) -> None:
    """A voter that reports its data is not lost, whoever says so."""
    if not _is_silent(view, voter):
        sight = view.o.peers.get(voter.name)
        situation = sight.value.situation if isinstance(sight, Known) else view.evidence(voter).value
        if not situation:
            raise Refused(f"{voter.name} is this machine, and its disk holds its data: start its agent, which reads it")
        raise Refused(f"{voter.name} reports ({situation}), and holds its data: who reports is not lost")


def _absent(view: View, name: str) -> str:
    """The name of an instance that a birth may do without. Raises `Refused`."""
    if view.charter is not None:
        raise Refused(f"the cluster was born already; a node that will never come back is named by --lost {name}")
    if name in view.reports:
        raise Refused(f"{name} reports ({view.reports[name].situation}): a birth does not do without it")
    if view.presence(name) is None:
        raise Refused(f"the provider lists no {name}; it lists {listed(sorted(view.o.peers))}")
    return name


def _snapshot(o: Observation, name: str) -> Snapshot:
    if isinstance(o.archive, Unknown):
        raise Refused(f"the snapshots in the store are not known: {o.archive.because}")
    return named(o.archive.value, name)


def _check_reach(o: Observation, chosen: Snapshot) -> None:
    """To go back behind what survives takes a flag of its own. Another cluster's terms and indices tell nothing."""
    if survivors.is_foreign(chosen, View(o).registry):
        everything = f"{chosen.key} is of another cluster, and all that this one held would be given up"
        raise Refused(f"{everything}: add --accept-data-loss if that is what you want")
    logs = [each for each in survivors.data_sets(frozen_view(o)) if survivors.beyond(each, chosen)]
    if logs:
        holders = listed(sorted({each.holder for each in logs}))
        raise Refused(
            f"the data of {holders} may reach further than {chosen.key}, and would be given up:"
            " add --accept-data-loss if that is what you want"
        )


def person() -> str:
    """Who runs this; "" where the system has no name for him."""
    try:
        return getpass.getuser()
    except (KeyError, OSError):  # a container's user without a name
        return ""


def _unfounded(view: View) -> str:
    """Why there is no recovery without a charter."""
    holders = sorted(r.name for r in view.reports.values() if r.holding.is_something)
    mend = "mount its store, or mend eco.snapshot and eco.cluster"
    old = max(view.asides, key=lambda s: (s.generation, s.last_term, s.last_index), default=None)
    if not holders and old is not None:
        found = f"eco/old/{old.place} of {old.holder} holds data of an earlier cluster"
        back = "stop eco there, move its member/ back into the data directory and its stamp.json into eco/, start eco"
        return f"this store has no charter, and {found}: {mend}; or, to go on from that data, {back}"
    if not holders and view.registry is not None and view.registry.has_served:
        return "a cluster has lived on this store, which has lost its charters: no order helps, see what is in the way"
    if not holders and view.registry is not None and view.registry.sighted:
        return f"{SIGHTED}, and none that reports has any: see what is in the way"
    if not holders:
        nothing = "neither this store nor a disk tells of a generation, so there is nothing to recover"
        return f"{nothing}; if the cluster has lived, {mend}"
    unknown = f"the data of {listed(holders)} is of a cluster that has not served under eco yet, and was not registered"
    force = "stop eco on the node with the longest log, run `etcd --force-new-cluster` on its data until that serves"
    return f"{unknown}; if its majority is lost for good, {force}, and start eco again, with the others empty"
