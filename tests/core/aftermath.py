"""Looks at a cluster whose quorum is lost: three voters a, b and c; I am a, and b and c are empty.

Each function gives what a would see at one place on the way to the next generation, number 2.
"""

from __future__ import annotations

from msgspec.structs import replace

from eco.core.model import (
    MEMBER,
    NOT_RUNNING,
    ArchiveView,
    Charter,
    Data,
    DataSet,
    Disk,
    Loan,
    Observation,
    Order,
    Origin,
    Pledge,
    RegistryView,
    Restored,
    Running,
    Side,
    Snapshot,
    Stamp,
    Verdict,
)
from eco.core.sight import Known
from tests.core.worlds import INDEX, Book, Lies, Mine, Peer, Runs, Says, Seat, Where, World, observation, url, voter

WIPED = (Peer("b", Where.PRESENT, Says.WIPED), Peer("c", Where.PRESENT, Says.WIPED))
SNAPSHOT = Snapshot("snapshots/1", INDEX, 5, generation=1, consistent_index=INDEX, term=1, raw_sha256="x")
SIDE = Side(2, "i2", "t2", Origin.SURVIVOR, MEMBER, bump=True)
FROM_SNAPSHOT = replace(SIDE, origin=Origin.SNAPSHOT, source=SNAPSHOT.key)


def broken() -> Observation:
    """My etcd runs without a quorum, and nobody else has any data."""
    return _lost(Lies.MINE, Runs.RUNNING)


def survivor() -> Observation:
    """My data is frozen, and nobody else has any."""
    return frozen(_lost(Lies.MINE))


def asked_to_lend(o: Observation) -> Observation:
    """Every peer that reports has set a longer log aside, which awaits my database."""
    reports = {name: sight.value for name, sight in o.peers.items() if isinstance(sight, Known)}
    longer = {name: (DataSet(name, "old", 1, f"i{name}", 9, INDEX + 1),) for name in reports}
    asking = {name: Known(replace(r, borrows=Loan(o.me), aside=longer[name])) for name, r in reports.items()}
    return replace(o, peers={**o.peers, **asking})


def bystander() -> Observation:
    """I am empty, too; there is a snapshot."""
    archive = ArchiveView((SNAPSHOT,))
    return replace(_with(_lost(Lies.WIPED), snapshots=True), archive=Known(archive))


def bereft() -> Observation:
    """I am empty, too, and nothing is left."""
    return _with(_lost(Lies.WIPED), snapshots=False)


def founder(*, damaged: bool = False, gone: bool = False) -> Observation:
    """Generation 2 is founded from my data, and lies beside it. `damaged`: it does not; `gone`: nor is its source."""
    side = replace(SIDE, source="old/gone") if gone else SIDE
    o = _charters(stamped(survivor(), side=side), _founding())
    return o if damaged or gone else restored(o)


def swapped() -> Observation:
    """Generation 2 lies in its place."""
    stamp = Stamp("a", SIDE.incarnation, "n", "k", "r", 2, SIDE.token, "m2", "c2", started=True)
    data = Disk(stamp, Data.PRESENT, member_id="m2", cluster_id="c2", volume="va", last_index=INDEX)
    return replace(_charters(survivor(), _founding()), disk=Known(data))


def outrun() -> Observation:
    """Generation 2 is founded from the data of b, of whom I hear nothing yet."""
    mine = voter("b", incarnation="i2", member="m2")
    return replace(_charters(survivor(), replace(_founding(), founders=(mine,))), peers={})


def orphaned() -> Observation:
    """b has founded generation 2, and was wiped before anybody had joined it."""
    return replace(outrun(), peers=survivor().peers)


def unborn_again() -> Observation:
    """No charter, every node is empty, and the store holds a snapshot."""
    empty = (Peer("b", Where.PRESENT, Says.EMPTY), Peer("c", Where.PRESENT, Says.EMPTY))
    o = observation(World(Lies.FRESH, Runs.STOPPED, Book.SNAPSHOTS, empty))
    return replace(o, archive=Known(ArchiveView((SNAPSHOT,))))


def forgotten(o: Observation) -> Observation:
    """The store was emptied since, and an operator asks for a recovery: only my database still names the voters."""
    voters = {f"m{name}": (url(name),) for name in "abc"}
    emptied = RegistryView(orders=(Order(1, 1, "n", "op", ""),))
    return replace(o, registry=Known(emptied), disk=Known(replace(disk(o), peer_urls=voters)))


def overruled() -> Observation:
    """I lead, all is well, and an operator has given an order for number 2."""
    peers = (Peer("b", Where.PRESENT, Says.VOTER, Seat.VOTER), Peer("c", Where.PRESENT, Says.VOTER, Seat.VOTER))
    return ordered(observation(World(Lies.MINE, Runs.RUNNING, Book.CONFIRMED, peers, mine=Mine.LEADER)))


def ordered(o: Observation, *, accept_data_loss: bool = False) -> Observation:
    """An operator has given an order for number 2."""
    return _with(o, orders=(Order(2, 1, "n", "op", "", accept_data_loss=accept_data_loss),))


# ---------------------------------------------------------------- what may be added


def frozen(o: Observation) -> Observation:
    """I have pledged my data for number 2."""
    return stamped(o, pledge=Pledge(2, ("mb", "mc")))


def asked_to_leave(o: Observation) -> Observation:
    """Just now; and nobody else could lead."""
    stopping = {n: Known(replace(s.value, stopping=True)) for n, s in o.peers.items() if isinstance(s, Known)}
    return replace(o, intent=replace(o.intent, leaving_since=o.now), peers={**o.peers, **stopping})


def running(o: Observation) -> Observation:
    """Somebody has started etcd on my data."""
    return replace(o, process=Running(7, since=0.0), mine=NOT_RUNNING)


def returned(o: Observation) -> Observation:
    """b and c hold their data after all."""
    peers = (Peer("b", Where.PRESENT, Says.HOLDING), Peer("c", Where.PRESENT, Says.HOLDING))
    there = observation(World(Lies.MINE, Runs.STOPPED, Book.CONFIRMED, peers))
    return replace(o, peers=there.peers)


def restored(o: Observation, side: Side = SIDE) -> Observation:
    """The next generation lies whole in my side directory."""
    whole = Restored(2, "c2", "m2", url("a"), INDEX, 5)
    return replace(stamped(o, side=side), disk=Known(replace(disk(stamped(o, side=side)), restored=whole)))


def burnt(o: Observation) -> Observation:
    """I have pledged my data for the next number, or hold nothing but the pledge, and the number is burnt."""
    return _burn(stamped(o, pledge=Pledge(_next(o))), _next(o))


def left_over(o: Observation) -> Observation:
    """I have made the next number ready, and it is burnt."""
    return _burn(stamped(o, side=replace(SIDE, number=_next(o))), _next(o))


def stamped(o: Observation, **changes: object) -> Observation:
    """With this in my stamp."""
    stamp: Stamp = replace(disk(o).stamp, **changes)  # fields of a stamp
    return replace(o, disk=Known(replace(disk(o), stamp=stamp)))


def disk(o: Observation) -> Disk:
    """What lies on my disk."""
    assert isinstance(o.disk, Known)
    return o.disk.value


def _lost(lies: Lies, runs: Runs = Runs.STOPPED) -> Observation:
    o = observation(World(lies, runs, Book.CONFIRMED, WIPED))
    return replace(o, probes={name: Known(value=False) for name in "abc"}, archive=Known(ArchiveView()))


def _registry(o: Observation) -> RegistryView:
    assert isinstance(o.registry, Known)
    return o.registry.value


def _with(o: Observation, **changes: object) -> Observation:
    registry: RegistryView = replace(_registry(o), **changes)  # fields of a view
    return replace(o, registry=Known(registry))


def _charters(o: Observation, charter: Charter) -> Observation:
    rosters = () if charter.verdict is Verdict.FOUNDS else _registry(o).rosters
    return _with(o, charters=(*_registry(o).charters, charter), rosters=rosters)


def _next(o: Observation) -> int:
    return max((charter.number for charter in _registry(o).charters), default=0) + 1


def _burn(o: Observation, number: int) -> Observation:
    burns = Charter(number, Verdict.BURNS, "x", "", "", (), Origin.NOTHING, "b", "", "its quorum is back")
    return _charters(o, burns)


def _founding() -> Charter:
    mine = voter("a", incarnation=SIDE.incarnation, member="m2")
    return Charter(2, Verdict.FOUNDS, "n", SIDE.token, "c2", (mine,), Origin.SURVIVOR, "a", "", "it was")
