"""The rules of docs/design.md sections 7 and 8.4 for a lost quorum, over every world of `wrecks`.

As in `test_rules` the oracle is written from the rules' text and reads the words of a world; it never looks at an
observation, nor at what the core derives from one.
"""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Final, TypeVar

import pytest
from msgspec import Struct
from msgspec.structs import replace

from eco.core.lifecycle import TABLE
from eco.core.model import DataSet, Snapshot
from eco.core.sight import Known, Unknown
from eco.core.steps import (
    AddSelf,
    Burn,
    Forfeit,
    Found,
    Freeze,
    Hold,
    Release,
    Restore,
    SetAside,
    Start,
    Step,
    Stop,
    Swap,
)
from eco.core.tick import tick
from tests.core.scenes import POLICY
from tests.core.wrecks import (
    EQUAL,
    LONGER,
    NEWER,
    OLDER,
    SHORT,
    Archive,
    Beside,
    Book,
    Mine,
    Ports,
    Says,
    Watched,
    Wreck,
    decided,
    wrecks,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence
    from typing import Any

    from eco.core.decision import Decision, Memory
    from eco.core.model import Observation

SHARDS: Final = 7
"""A prime, so that each share has every word of every kind. Two are played at once, the others at night."""
THINNED: Final = 12
"""The rules that look many times at each world take every twelfth."""

S = TypeVar("S", bound=Step)


class Case(Struct, frozen=True):
    """One world, and what is decided in it."""

    world: Wreck
    o: Observation
    before: Memory
    decision: Decision

    @property
    def step(self) -> Step:
        return self.decision.step


@pytest.fixture(
    scope="module", params=(0, 1, *(pytest.param(number, marks=pytest.mark.slow) for number in range(2, SHARDS)))
)
def cases(request: pytest.FixtureRequest) -> tuple[Case, ...]:
    """A share of all worlds."""
    return tuple(Case(w, *decided(w)) for w in islice(wrecks(), request.param, None, SHARDS))


def none_breaks(cases: tuple[Case, ...], kind: type[S], permitted: Callable[[Wreck, S], bool]) -> None:
    """Assert that each step of this kind is permitted by the oracle."""
    broken = [case for case in cases if isinstance(case.step, kind) and not permitted(case.world, case.step)]
    assert not broken, told(broken)


def told(broken: Sequence[Case]) -> str:
    few = broken[:: len(broken) // 4 + 1]
    each = "\n\n".join(f"{c.world}\n{c.decision.situation} {c.step} {c.decision.refused}" for c in few)
    return f"{len(broken)} worlds, such as\n{each}"


# ---------------------------------------------------------------- the words, understood once more

HAS_DATA: Final = (
    *(Mine.HOLDS, Mine.RUNS, Mine.FROZEN, Mine.STARTED, Mine.OTHERWISE, Mine.AHEAD, Mine.DAMAGED, Mine.SPOILT),
)
REBORN: Final = (Book.FOUNDED, Book.OTHERS)
ORDERED: Final = (Book.LOST_B, Book.BEGIN)

LOST, DAMAGED, FROZEN, SPOILT, FREE, UNKNOWN = "lost", "damaged", "frozen", "damaged and frozen", "free", "unknown"
OUT: Final = (LOST, FROZEN, SPOILT)
"""Whoever is that takes part in no quorum of its generation before the next number is decided."""

_MINE: Final = {
    Mine.WIPED: LOST,
    Mine.LATE: UNKNOWN,
    Mine.LOST: UNKNOWN,
    Mine.HOLDS: FREE,
    Mine.RUNS: FREE,
    Mine.FROZEN: FROZEN,
    Mine.STARTED: FREE,
    Mine.AHEAD: FREE,
    Mine.DAMAGED: DAMAGED,
    Mine.SPOILT: SPOILT,
}
_SAID: Final = {
    Says.SILENT: UNKNOWN,
    Says.GONE: LOST,
    Says.WIPED: LOST,
    Says.LATE: UNKNOWN,
    Says.RESTORES: LOST,
    Says.HOLDS: FREE,
    Says.RUNS: FREE,
    Says.PAUSED: FREE,
    Says.OTHERWISE: FREE,
    Says.SHORT: FROZEN,
    Says.EQUAL: FROZEN,
    Says.LONGER: FROZEN,
    Says.DAMAGED: DAMAGED,
    Says.SPOILT: SPOILT,
}
_LOGS: Final = {
    Says.SHORT: SHORT,
    Says.EQUAL: EQUAL,
    Says.LONGER: LONGER,
    Says.DAMAGED: SHORT,
    Says.SPOILT: LONGER,
}


def first_voters(w: Wreck) -> dict[str, str]:
    """The voters of generation 1, and what is known of each."""
    bound = FROZEN if w.book in REBORN else FREE
    mine = bound if w.mine is Mine.OTHERWISE else _MINE[w.mine]
    b = LOST if w.book is Book.LOST_B and _SAID[w.b] is UNKNOWN else _SAID[w.b]
    return {"a": mine, "b": b, "c": _SAID[w.c]}


def voter_sets(w: Wreck) -> tuple[dict[str, str], ...]:
    """Every voter set of the newest generation that may be in force."""
    first = first_voters(w)
    if w.book is Book.FOUNDED:
        return ({"a": founder_here(w)},)
    if w.book is Book.OTHERS:
        return ({"b": LOST if w.b in (Says.GONE, Says.WIPED, Says.RESTORES) else UNKNOWN},)
    return (first, {"a": first["a"], "c": first["c"]}) if w.book is Book.PLANNED else (first,)


def founder_here(w: Wreck) -> str:
    """What is known of the founder of generation 2, whose side directory was mine."""
    if w.beside is Beside.GIVEN_UP:
        return LOST
    empty = w.mine is Mine.WIPED and w.beside is Beside.STALE
    return LOST if empty else UNKNOWN


def broken(w: Wreck) -> bool:
    """In some voter set that may be in force the lost alone make a quorum impossible."""
    return any(
        sum(state not in (LOST, DAMAGED, SPOILT) for state in voters.values()) <= len(voters) // 2
        for voters in voter_sets(w)
    )


def over(w: Wreck) -> bool:
    """In every set everybody is lost or frozen, or another and silent, where the frozen hold all that was acknowledged;
    and where a disk is said to be lost, no etcd runs."""
    still = {(name, state) for voters in voter_sets(w) for name, state in voters.items() if state not in OUT}
    source = best(w)
    if lossless(w) and source is not None and source[0]:  # else a snapshot tells of more than these logs have
        still -= {("b", UNKNOWN), ("c", UNKNOWN)}
    if w.book in (Book.UNKNOWN, Book.FOREIGN) or still:
        return False
    names = {name for voters in voter_sets(w) for name in voters}
    spoken = (Says.WIPED, Says.DAMAGED, Says.SPOILT)
    said = [said for name, said in zip("bc", w.others, strict=True) if name in names and said in spoken]
    own = w.mine in (Mine.WIPED, Mine.DAMAGED, Mine.SPOILT) and "a" in names
    return w.ports is Ports.SHUT or not (said or own)


def silent(w: Wreck) -> bool:
    """Nobody has beaten, for as long as somebody might."""
    extinct = w.mine is Mine.WIPED and set(w.others) == {Says.WIPED}
    brief = w.watched is Watched.MOMENT or (w.watched is Watched.NOTHING and extinct)
    return w.watched is Watched.LONG or (brief and not word_alone(w))


def word_alone(w: Wreck) -> bool:
    """Nobody's own disk speaks for the loss: it is a provider's word, or a person's."""
    states = [state for voters in voter_sets(w) for state in voters.values()]
    said = Says.GONE in w.others or w.book is Book.LOST_B
    return said and not any(state in (FROZEN, SPOILT) for state in states)


def earlier_known(w: Wreck) -> bool:
    """Whoever voted in generation 1 is lost or frozen, too."""
    return all(state in OUT for state in first_voters(w).values())


def lossless(w: Wreck) -> bool:
    """The whole logs of those that are frozen meet every quorum that there may have been."""
    sets = voter_sets(w)
    met = all(sum(state is FROZEN for state in v.values()) + len(v) // 2 + 1 > len(v) for v in sets)
    return met and w.book is not Book.BEGIN and w.book not in REBORN


def logs(w: Wreck) -> list[tuple[tuple[int, int], bool, str, str]]:
    """Every data set that can be read and changes no more: last entry, sound or not, whose, where."""
    found = [
        (_LOGS[said], said not in (Says.DAMAGED, Says.SPOILT), name, "member")
        for name, said in zip("bc", w.others, strict=True)
        if said in _LOGS
    ]
    if w.beside is Beside.ASIDE:
        found.append((LONGER, True, "a", "old"))
    bound = w.mine is Mine.FROZEN or (w.mine is Mine.OTHERWISE and w.book in REBORN)
    if bound or w.mine in (Mine.DAMAGED, Mine.SPOILT):
        found.append((EQUAL, bound, "a", "member"))
    return found


def best(w: Wreck) -> tuple[str, str] | None:
    """Whose data set it is and where, or "" and a snapshot's key; None when there is nothing."""
    snapshots = {
        Archive.NONE: (),
        Archive.UNKNOWN: (),
        Archive.OLDER: (OLDER,),
        Archive.NEWER: (OLDER, NEWER),
        Archive.CONDEMNED: (OLDER,),
    }[w.archive]
    if w.book is Book.BEGIN:
        return ("", NEWER.key) if NEWER in snapshots else None
    there = sorted(logs(w), key=lambda log: (-log[0][0], -log[0][1], not log[1], log[2], log[3]))
    if there and (not snapshots or snapshots[-1].consistent_index <= there[0][0][1]):
        return there[0][2:]
    return ("", snapshots[-1].key) if snapshots else None


def may_choose(w: Wreck) -> bool:
    """Nothing that is the best by now can be surpassed any more."""
    known = w.archive is not Archive.UNKNOWN or lossless(w)
    return over(w) and known and (w.book not in REBORN or earlier_known(w))


def may_begin(w: Wreck) -> bool:
    """The next number may be claimed from what is best."""
    return may_choose(w) and silent(w)


def my_turn(w: Wreck) -> bool:
    """I hold what is best; for a snapshot I am the first by name, and my disk is there."""
    source = best(w)
    if source is None:
        return False
    unable = (Says.SILENT, Says.GONE, Says.PAUSED, *(() if w.book in REBORN else (Says.LATE,)))
    others_wait = all(said in unable for said in w.others)
    late = w.mine is Mine.LOST or (w.mine is Mine.LATE and w.book is not Book.OTHERS)
    return source[0] == "a" or (source[0] == "" and (not late or others_wait))


def named(source: DataSet | Snapshot) -> tuple[str, str]:
    return ("", source.key) if isinstance(source, Snapshot) else (source.holder, source.place)


# ---------------------------------------------------------------- every step has its permission


def may_freeze(w: Wreck, step: Freeze) -> bool:
    """Data that cannot serve any more, for the next number, once; or one more try to stop what runs in spite of it."""
    if step.number != w.number or w.book in (Book.UNKNOWN, Book.FOREIGN):
        return False
    if w.mine is Mine.STARTED:
        return True
    free = w.mine in (Mine.HOLDS, Mine.RUNS, Mine.DAMAGED)
    return free and w.watched is not Watched.NOTHING and (broken(w) or w.book in ORDERED)


def may_burn(w: Wreck, step: Burn) -> bool:
    """The number that I am frozen for, when nothing is broken and nobody has asked."""
    mine = w.mine in (Mine.FROZEN, Mine.SPOILT) and step.number == w.number
    return mine and w.book not in (*ORDERED, Book.UNKNOWN, Book.FOREIGN) and not broken(w)


def may_release(w: Wreck, step: Release) -> bool:
    """What belongs to a number that was burnt, or that another's side directory founded."""
    burnt = w.book is Book.BURNT and (w.mine is Mine.OTHERWISE or w.beside is Beside.STALE)
    beaten = w.book in REBORN and w.beside is Beside.STALE
    return step.number == 2 and (burnt or beaten)


def may_restore(w: Wreck, step: Restore) -> bool:
    """From the best there is, for the next number; or once more what my charter needs. A snapshot is made ready while a
    leader may still turn up, for nothing is decided by that; and not when one has."""
    if w.book is Book.FOUNDED and step.number == 2:
        again = w.beside is Beside.BEGUN and w.mine in HAS_DATA and w.mine is not Mine.RUNS
        return again and named(step.source) == ("a", "member")
    lossy = not lossless(w) or isinstance(step.source, Snapshot)
    ahead = isinstance(step.source, Snapshot) and may_choose(w) and w.watched is not Watched.BEATEN
    due = (may_begin(w) or ahead) and my_turn(w) and named(step.source) == best(w)
    return due and step.number == w.number and step.bump == lossy


def may_found(w: Wreck, step: Found) -> bool:
    """With what was made ready from the best there is, and saying what may be lost."""
    whole = {Beside.WHOLE: ("a", "member"), Beside.FETCHED: ("", NEWER.key)}.get(w.beside)
    due = step.restored and step.number == w.number and [v.name for v in step.founders] == ["a"]
    return due and may_begin(w) and my_turn(w) and whole == best(w) and step.loss is not None


def may_swap(w: Wreck, step: Swap) -> bool:
    """The charter is founded from what I have made ready, and that is whole."""
    whole = w.beside in (Beside.WHOLE, Beside.FETCHED, Beside.SWAPPING)
    return w.book is Book.FOUNDED and whole and step.number == 2


def may_forfeit(w: Wreck, step: Forfeit) -> bool:
    """The charter is founded from what I had made ready, and nothing is left to make it of once more."""
    nothing = w.beside is Beside.BEGUN and w.mine not in HAS_DATA
    return w.book is Book.FOUNDED and nothing and step.number == 2


def may_start(w: Wreck, _: Start) -> bool:
    """My own data, free of any pledge, of the newest generation that is known; never what is about to be replaced."""
    pledged = w.mine is not Mine.HOLDS
    return not pledged and w.book not in (*REBORN, Book.FOREIGN) and w.beside is not Beside.SWAPPING


def test_data_freezes_only_when_a_quorum_is_lost_for_good_or_somebody_asks(cases: tuple[Case, ...]) -> None:
    none_breaks(cases, Freeze, may_freeze)


def test_a_number_is_burnt_only_on_evidence_that_contradicts_it(cases: tuple[Case, ...]) -> None:
    none_breaks(cases, Burn, may_burn)


def test_only_what_the_registry_has_decided_is_forgotten(cases: tuple[Case, ...]) -> None:
    none_breaks(cases, Release, may_release)


def test_only_the_best_that_is_left_is_made_ready_when_nobody_can_be_in_a_quorum(cases: tuple[Case, ...]) -> None:
    none_breaks(cases, Restore, may_restore)


def test_a_generation_is_founded_only_over_one_that_is_over_and_from_the_best_there_is(
    cases: tuple[Case, ...],
) -> None:
    none_breaks(cases, Found, may_found)


def test_only_what_a_charter_is_founded_from_is_put_in_place(cases: tuple[Case, ...]) -> None:
    none_breaks(cases, Swap, may_swap)


def test_a_side_directory_is_given_up_only_when_nothing_can_make_it_again(cases: tuple[Case, ...]) -> None:
    none_breaks(cases, Forfeit, may_forfeit)


def test_pledged_and_superseded_data_is_never_started(cases: tuple[Case, ...]) -> None:
    none_breaks(cases, Start, may_start)


def test_only_a_data_set_that_is_gone_is_followed_by_an_empty_one(cases: tuple[Case, ...]) -> None:
    none_breaks(cases, SetAside, lambda w, _: w.mine is Mine.LOST)


def test_an_etcd_is_stopped_for_nothing_but_a_newer_generation(cases: tuple[Case, ...]) -> None:
    none_breaks(cases, Stop, lambda w, _: w.mine in (Mine.RUNS, Mine.STARTED) and w.book in REBORN)


def test_nobody_joins_a_cluster_that_does_not_serve(cases: tuple[Case, ...]) -> None:
    none_breaks(cases, AddSelf, lambda _w, _s: False)


# ---------------------------------------------------------------- and what has to happen happens


def test_whoever_can_go_on_does(cases: tuple[Case, ...]) -> None:
    """I10: where the rules allow a recovery, the node whose turn it is takes the next step of it."""
    stuck = [case for case in cases if must_go_on(case.world) and isinstance(case.step, Hold)]
    assert not stuck, told(stuck)


def must_go_on(w: Wreck) -> bool:
    """Everything is known, it is my turn, and nothing that is decided is in the way."""
    here = w.mine in (Mine.FROZEN, Mine.SPOILT, Mine.WIPED) and w.beside not in (Beside.STALE, Beside.SWAPPING)
    return here and (broken(w) or w.book in ORDERED) and may_begin(w) and my_turn(w)


# ---------------------------------------------------------------- what holds for all steps


def test_the_vetting_never_has_to_refuse_what_was_chosen(cases: tuple[Case, ...]) -> None:
    refused = [case for case in cases if case.decision.refused]
    assert not refused, told(refused)


def test_every_situation_takes_only_the_steps_that_the_table_declares(cases: tuple[Case, ...]) -> None:
    declared = {row.situation: (Hold, *row.steps) for row in TABLE}
    stray = [case for case in cases if not isinstance(case.step, declared[case.decision.situation])]
    assert not stray, told(stray)


def facts_taken_away(o: Observation) -> Iterator[Observation]:
    """The same look with one fact, known before, unknown."""
    lost = Unknown("it did not answer in time")
    without = (
        (o.group, replace(o, group=lost)),
        (o.registry, replace(o, registry=lost)),
        (o.disk, replace(o, disk=lost)),
        (o.archive, replace(o, archive=lost)),
    )
    yield from (fewer for fact, fewer in without if isinstance(fact, Known))
    for name, report in o.peers.items():
        if isinstance(report, Known):
            yield replace(o, peers={**o.peers, name: lost})
    for name, probe in o.probes.items():
        if isinstance(probe, Known):
            yield replace(o, probes={**o.probes, name: lost})


def trusting(w: Wreck) -> bool:
    """Where one word is taken for want of another: whose the registry is only the provider says here, as its id is
    that of my stamp; a person's word on b counts while b is silent; and logs that prove that nothing is missing need
    no archive to say so (no snapshot can hold more than they do)."""
    return w.book in (Book.FOREIGN, Book.LOST_B) or (w.archive is Archive.NEWER and lossless(w))


PERMISSIONS: Final[dict[type[Step], Callable[[Wreck, Any], bool]]] = {
    Burn: may_burn,
    Release: may_release,
    Restore: may_restore,
    Found: may_found,
    Swap: may_swap,
    Forfeit: may_forfeit,
}


def test_a_fact_that_becomes_unknown_leads_to_nothing_that_the_fact_forbids(cases: tuple[Case, ...]) -> None:
    broken = []
    for case in [case for case in cases if not trusting(case.world)][::THINNED]:
        for fewer in facts_taken_away(case.o):
            decision = tick(case.before, fewer, POLICY)
            may = PERMISSIONS.get(type(decision.step))
            if decision.refused or (may is not None and not may(case.world, decision.step)):
                broken.append(replace(case, decision=decision))
    assert not broken, told(broken)
