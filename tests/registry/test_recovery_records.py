"""What the registry says of recoveries: burnt numbers, the operator's orders, the past, and how far the cluster was."""

from __future__ import annotations

import asyncio
import logging
import time

import pytest
from msgspec.structs import replace

from eco.agent.look import DEADLINE
from eco.core.model import Beat, Charter, Loss, Order, Origin, Roster, Verdict, Voter
from eco.errors import Corrupt, Refused, Unavailable
from eco.formats import dump
from eco.registry import Registry
from eco.registry.records import Confirmation, Owner, Record, key
from eco.testing import MemoryStore

OWNER = Owner("prod", "registry-id", "account/eu/group", "a", "t", "n")
A, B, C, D = (Voter(name, f"{n}f", (f"http://127.0.0.{n}:2380",), f"i-{name}") for n, name in enumerate("abcd", 1))
FIRST = Charter(1, Verdict.FOUNDS, "n1", "token-1", "c1", (A, B, C), Origin.NOTHING, "a", "t", "all empty")
SECOND = replace(FIRST, number=2, nonce="n2", token="token-2", cluster_id="c2", founders=(D,))  # noqa: S106
ORDER = Order(3, 0, "o1", "operator", "t", lost=(("b", "i-b"),), accept_data_loss=True)


def registry(store: MemoryStore, name: str = "a") -> Registry:
    return Registry(store, "prod", name, wall=lambda: "2026-01-02T03:04:05+00:00")


def holding(*records: Record) -> MemoryStore:
    store = MemoryStore()
    store.objects = {f"prod/{key(record)}": dump(record) for record in records}
    return store


def roster(generation: int, seq: int, *voters: Voter) -> Roster:
    return Roster(generation, seq, f"r{generation}-{seq}", voters, "a", "t", "a test says so")


def confirmed(of: Roster) -> Confirmation:
    return Confirmation(of.generation, of.seq, of.nonce, "a", "t")


async def found(mine: Registry, number: int, nonce: str, **other: object) -> Charter:
    parts: dict[str, object] = {
        "founders": (A,),
        "token": "token",
        "cluster_id": "c9",
        "origin": Origin.SURVIVOR,
        "evidence": "b and c are lost",
        "owner": "account/eu/group",
    }
    return await mine.found(number, nonce=nonce, **(parts | other))  # type: ignore[arg-type]


# ---------------------------------------------------------------- learners


async def test_learners_are_those_of_the_newest_generation_that_no_roster_names() -> None:
    mine = registry(holding(OWNER, FIRST, SECOND, roster(2, 1, D, A)))

    for generation, learner in ((1, C), (2, A), (2, B), (2, B)):
        await mine.admit(generation, learner)

    assert (await mine.look()).learners == (B,)


# ---------------------------------------------------------------- numbers


async def test_a_founding_says_what_it_began_from_and_what_it_may_have_lost() -> None:
    store = holding(OWNER, FIRST)
    loss = Loss(10, 5, "writes after revision 5 may be lost", until=20, seconds=1.5)

    charter = await found(registry(store), 2, "n", source="member", loss=loss)

    assert (charter.source, charter.loss, charter.origin) == ("member", loss, Origin.SURVIVOR)
    assert (await registry(store, "b").look()).charters == (FIRST, charter)


async def test_a_burnt_number_is_nobodys() -> None:
    store = holding(OWNER, FIRST)

    burnt = await registry(store).burn(2, evidence="it serves", nonce="n")
    late = await found(registry(store, "b"), 2, "m")

    assert (burnt.verdict, burnt.founders, burnt.token, burnt.by) == (Verdict.BURNS, (), "", "a")
    assert late == burnt
    assert (await registry(store, "c").look()).charters == (FIRST, burnt)
    assert (await found(registry(store, "b"), 3, "m")).nonce == "m"


async def test_a_founded_number_is_not_burnt_any_more() -> None:
    store = holding(OWNER, FIRST, SECOND)

    assert await registry(store).burn(2, evidence="it serves", nonce="n") == SECOND


async def test_whoever_comes_first_decides_a_number() -> None:
    store = holding(OWNER, FIRST)
    mine, others = registry(store), registry(store, "b")

    outcomes = await asyncio.gather(
        mine.burn(2, evidence="it serves", nonce="n"), found(others, 2, "m"), mine.burn(2, evidence="again", nonce="n")
    )

    assert len(set(outcomes)) == 1


async def test_a_burn_whose_reply_was_lost_is_settled_by_reading_back() -> None:
    store = holding(OWNER, FIRST)
    store.lost_replies = 1

    assert (await registry(store).burn(2, evidence="it serves", nonce="n")).nonce == "n"

    store.lost_requests = 1
    with pytest.raises(Unavailable, match="may yet come to be"):
        await registry(store).burn(3, evidence="it serves", nonce="n")


async def test_nothing_is_burnt_in_another_clusters_registry() -> None:
    store = holding(replace(OWNER, cluster="other"), FIRST)
    with pytest.raises(Refused, match="that of the cluster other"):
        await registry(store).burn(2, evidence="", nonce="n")
    with pytest.raises(Refused, match="that of the cluster other"):
        await registry(store).order(ORDER)
    assert len(store.objects) == 2


async def test_a_hole_among_the_numbers_is_not_hidden_by_a_burnt_one() -> None:
    burnt = Charter(3, Verdict.BURNS, "n3", "", "", (), Origin.NOTHING, "a", "t", "it serves")
    with pytest.raises(Unavailable, match="has charter 3, but lacks charter 2"):
        await registry(holding(OWNER, FIRST, burnt)).look()
    above = replace(SECOND, number=4)
    view = await registry(holding(OWNER, FIRST, burnt, above)).look()
    assert [charter.number for charter in view.charters] == [1, 3, 4]


async def test_a_burnt_charter_that_names_founders_means_nothing() -> None:
    with pytest.raises(Corrupt, match="burns its number and names founders"):
        await registry(holding(OWNER, FIRST, replace(SECOND, verdict=Verdict.BURNS))).look()


# ---------------------------------------------------------------- the past


async def test_the_past_names_every_voter_that_an_earlier_generation_may_have_had_at_its_end() -> None:
    settled, pending = roster(1, 2, A, B), roster(1, 3, A, D)
    view = await registry(
        holding(
            OWNER, FIRST, roster(1, 1, A, B, C), confirmed(roster(1, 1)), settled, confirmed(settled), pending, SECOND
        )
    ).look()

    assert view.past == {1: (A, B, D)}, "c had been removed for certain, founder or not"
    assert view.rosters == ()


async def test_the_newest_record_of_a_voter_counts() -> None:
    moved = replace(B, volume="another volume")
    view = await registry(holding(OWNER, FIRST, roster(1, 1, A, moved), SECOND)).look()

    assert view.past == {1: (A, moved, C)}


async def test_of_a_past_whose_settled_roster_is_missing_every_roster_counts() -> None:
    view = await registry(holding(OWNER, FIRST, roster(1, 1, D), confirmed(roster(1, 2)), SECOND)).look()

    assert view.past == {1: (A, B, C, D)}


async def test_the_newest_generation_and_burnt_numbers_are_no_past() -> None:
    burnt = Charter(2, Verdict.BURNS, "n", "", "", (), Origin.NOTHING, "a", "t", "it serves")
    assert (await registry(holding(OWNER, FIRST, burnt)).look()).past == {}
    assert (await registry(holding(OWNER)).look()).past == {}


async def test_a_past_of_years_is_gone_through_within_one_look() -> None:
    """A look that is given up begins anew: what takes longer than one, with every record read, is never known."""
    charters = [replace(FIRST, number=number) for number in range(1, 2001)]
    rosters = [roster(charter.number, seq, A, B) for charter in charters for seq in (1, 2)]
    mine = registry(holding(OWNER, *charters, *rosters, *map(confirmed, rosters)))
    await mine.look()
    await mine.greet("newcomer", "n")

    begun = time.process_time()
    view = await mine.look()

    assert time.process_time() - begun < DEADLINE
    assert view.past == dict.fromkeys(range(1, 2000), (A, B))


async def test_a_roster_of_the_past_that_cannot_be_read_is_not_passed_over() -> None:
    store = holding(OWNER, FIRST, roster(1, 1, A), SECOND)
    store.objects["prod/rosters/00000001/00000001.json"] = b"?"
    with pytest.raises(Corrupt, match="rosters/00000001/00000001"):
        await registry(store).look()


# ---------------------------------------------------------------- orders


async def test_an_order_is_written_once_under_the_next_free_number() -> None:
    store = holding(OWNER, FIRST, SECOND)
    first = await registry(store).order(ORDER)
    second = await registry(store, "b").order(replace(ORDER, nonce="o2", snapshot="snapshots/x"))

    assert (first.seq, second.seq) == (1, 2)
    assert "prod/orders/00000003/0001.json" in store.objects
    assert (await registry(store, "c").look()).orders == (first, second)


async def test_an_order_may_come_before_the_birth() -> None:
    mine = registry(store := holding())

    order = await mine.order(replace(ORDER, number=1))

    assert (await mine.look()).orders == (order,)
    assert list(store.objects) == ["prod/orders/00000001/0001.json"]


async def test_an_order_burns_the_numbers_before_it_that_a_registry_has_lost() -> None:
    store = holding(OWNER, FIRST)

    await registry(store).order(replace(ORDER, number=4))

    view = await registry(store, "b").look()
    assert [(c.number, c.verdict) for c in view.charters[1:]] == [(2, Verdict.BURNS), (3, Verdict.BURNS)]
    assert [order.number for order in view.orders] == [4]


async def test_an_order_does_not_burn_thousands_of_numbers() -> None:
    store = holding(OWNER, FIRST)
    with pytest.raises(Refused, match="the last number that is decided is 1"):
        await registry(store).order(replace(ORDER, number=9999))
    assert len(store.objects) == 2


async def test_orders_that_race_all_stand() -> None:
    store = holding(OWNER, FIRST, SECOND)
    orders = [registry(store, f"n{n}").order(replace(ORDER, nonce=f"o{n}")) for n in range(8)]

    written = await asyncio.gather(*orders)

    assert sorted(order.seq for order in written) == list(range(1, 9))
    assert (await registry(store).look()).orders == tuple(sorted(written, key=lambda order: order.seq))


async def test_an_order_whose_reply_was_lost_is_written_once() -> None:
    store = holding(OWNER, FIRST, SECOND)
    store.lost_replies = 1

    assert (await registry(store).order(ORDER)).nonce == "o1"
    assert len((await registry(store).look()).orders) == 1


async def test_an_order_ends_with_its_number() -> None:
    store = holding(OWNER, FIRST, SECOND)
    mine = registry(store)
    await mine.order(ORDER)
    assert len((await mine.look()).orders) == 1

    await mine.burn(3, evidence="it serves", nonce="n")

    assert (await mine.look()).orders == ()
    with pytest.raises(Refused, match="number 3 is founded or burnt already"):
        await mine.order(ORDER)


async def test_an_order_ends_when_somebody_serves_again_though_the_store_loses_its_charters() -> None:
    """Else it would stand in for a person's word in the next outage."""
    store = holding(OWNER, FIRST, SECOND)
    mine = registry(store)
    await mine.beat(Beat(7))
    await mine.order(ORDER)
    assert len((await mine.look()).orders) == 1

    await mine.burn(3, evidence="it serves", nonce="n")
    await mine.beat(Beat(8))
    for where in [where for where in store.objects if "/charters/" in where]:
        del store.objects[where]

    assert (await mine.look()).orders == ()
    again = await mine.order(replace(ORDER, nonce="o2"))
    assert (await registry(store, "b").look()).orders == (again,)


async def test_an_order_that_cannot_be_read_is_passed_over_with_one_line(caplog: pytest.LogCaptureFixture) -> None:
    store = holding(OWNER, FIRST, SECOND, replace(ORDER, seq=2))
    store.objects["prod/orders/00000003/0001.json"] = b'{"version": 2}'
    store.objects["prod/orders/00000003/0003.json"] = dump(replace(ORDER, seq=7))
    mine = registry(store)

    with caplog.at_level(logging.WARNING):
        for _ in range(3):
            assert [order.seq for order in (await mine.look()).orders] == [2]

    assert [line.message[:40] for line in caplog.records] == ["Passed over: the registry's orders/00000"] * 2
    assert (await mine.order(replace(ORDER, nonce="o4"))).seq == 4


# ---------------------------------------------------------------- the beat


async def test_the_beat_says_how_far_the_cluster_has_come() -> None:
    store = holding(OWNER, FIRST)
    await registry(store).beat(Beat(7, index=120, revision=99))

    view = await registry(store, "b").look()

    assert (view.alive.counter, view.alive.index, view.alive.revision) == (7, 120, 99)
    assert view.alive.at == "2026-01-02T03:04:05+00:00"


@pytest.mark.parametrize("served", [-1, 1 << 64])
async def test_seconds_that_no_manifest_could_repeat_are_counted_anew(served: int) -> None:
    view = await registry(holding(OWNER, FIRST, Beat(7, served=served))).look()

    assert view.alive == Beat(7)


async def test_a_beat_of_an_earlier_eco_is_one() -> None:
    store = holding(OWNER, FIRST, Beat(7, "a", "t"))
    store.objects["prod/alive.json"] = b'{"version":1,"counter":7,"by":"a","at":"t"}'

    view = await registry(store).look()

    assert view.alive == Beat(7, "a", "t")


async def test_a_beat_that_cannot_be_read_is_a_beat_all_the_same() -> None:
    """Else a torn one would stop every look at the registry, the leader's too, who alone could mend it."""
    store = holding(OWNER, FIRST)
    seen = []
    for torn in (b"", b'{"vers', b'{"vers', b'{"version":9}'):
        store.objects["prod/alive.json"] = torn
        seen.append((await registry(store).look()).alive.counter)

    assert None not in seen
    assert seen[1] == seen[2]
    assert len(set(seen)) == 3
