"""One record of each kind that the registry writes, for a store that does not use their keys as they are."""

from __future__ import annotations

from typing import TYPE_CHECKING, get_args

from eco.core.model import Beat, Charter, Order, Origin, Roster, Verdict, Voter
from eco.formats import dump
from eco.registry import Registry
from eco.registry.records import Admission, Confirmation, Deed, Greeting, Owner, Record, Secret, Sighting, key
from eco.tls.authority import Authority

if TYPE_CHECKING:
    from eco.ports import Store

VOTER = Voter("eco-0", "8e9e05c52164694d", ("http://eco-0:2380",))
LEARNER = Voter("eco-1", "91bc3c398fb3c146", ("http://eco-1:2380",), volume="claim=1")
RECORDS: tuple[Record, ...] = (
    Owner("etcd", "r", "o", "a", "now", "n"),
    Deed("heir", "a", "now"),
    Charter(1, Verdict.FOUNDS, "n", "t", "c", (VOTER,), Origin.NOTHING, "a", "now", "all report empty"),
    Roster(1, 1, "n", (VOTER,), "a", "now", "a record has changed"),
    Confirmation(1, 1, "n", "a", "now"),
    Admission(1, LEARNER, "now"),
    Greeting("11111111", "n", "a", "now"),
    Sighting("c", "a", "now"),
    Order(2, 1, "n", "a", "now"),
    Authority(1, "etcd", "c", "k", 0.0, "a", "now", "n"),
    Secret("login", "v", "a", "now", "n"),
    Beat(1),
)


async def check_every_record(store: Store) -> None:
    """Each is created, listed and read back, and a node finds the learner among them."""
    assert {type(record) for record in RECORDS} == {*get_args(Record)}, "a new kind needs an example here"
    objects = {f"etcd/{key(record)}": dump(record) for record in RECORDS}

    for where, data in objects.items():
        assert await store.create(where, data), where

    assert {where: await store.read(where) for where in await store.list("etcd/")} == objects
    assert (await Registry(store, "etcd", "a").look()).learners == (LEARNER,)
