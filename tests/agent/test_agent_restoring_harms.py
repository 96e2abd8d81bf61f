"""Harms to a survivor's database, log and etcd's snapshots, all at once: what can still be had is kept, on real etcd.

A member has put 120 keys. A database that is sound stands for the keys in it, and the log leads on from there up to its
first damage behind these. The furthest of all such ways is what a recovery owes.
"""

from __future__ import annotations

import dataclasses
import itertools
import random
import shutil
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import pytest
from msgspec.structs import replace

from eco.agent.restoring import EtcdTools, Job, Restoring, streamed
from eco.clock import now
from eco.core.model import DATABASE, Loan, Pledge
from eco.core.survivors import offered
from eco.etcd import grafting, install, wal
from eco.etcd.client import EtcdClient
from eco.snapshots import Archive
from eco.testing import MemoryStore
from tests.agent.test_agent_restoring_for_real import backed_up, claimed
from tests.etcd.servers import founders, serving
from tests.etcd.stored import Stored, garble, rot
from tests.etcd.test_extract import DEADLY, Bench, appended, flipped, spoil
from tests.etcd.workbench import VERSIONS
from tests.support import wait_until

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.core.model import Snapshot
    from eco.etcd.install import Binaries
    from tests.etcd.servers import Server
    from tests.support import Addresses

KEYS = 120


class Harms(NamedTuple):
    """Numbers count keys: those in the database, that at which the log is damaged, those in each stored snapshot."""

    holds: int
    database: str
    damage: int
    deadly: bool
    snaps: str
    spares: tuple[int, ...]

    def owed(self) -> int:
        """How many keys the log gives."""

        def reach(base: int) -> int:
            return self.damage if base <= self.damage else KEYS

        own = [reach(self.holds)] if self.database == "sound" else []
        return max([*own, *map(reach, self.spares)], default=0)


SPOIL: dict[str, Callable[[Path], object]] = {
    "sound": lambda _: None,
    "garbage": lambda file: file.write_bytes(b"garbage" * 9999),
    "empty": lambda file: file.write_bytes(b""),
    "missing": lambda file: file.unlink(),
    "page": lambda file: rot(file, b"key/010"),
    "record": lambda file: garble(file, b"key/010"),
}
FOUND = [
    Harms(KEYS, "garbage", KEYS, deadly=True, snaps="sound", spares=(30,)),
    Harms(60, "sound", 45, deadly=True, snaps="sound", spares=(30,)),
    Harms(60, "garbage", 45, deadly=False, snaps="sound", spares=(90, 30)),
    Harms(60, "sound", 75, deadly=False, snaps="sound", spares=(90, 30)),
    Harms(60, "page", 75, deadly=False, snaps="sound", spares=(90, 30)),
]
ALL = itertools.product(
    (60, KEYS),
    SPOIL,
    (KEYS, 15, 45, 75, 105),
    (False, True),
    ("sound", "garbage", "missing"),
    ((), (30,), (90, 30)),
)
DRAWN = [
    pytest.param(Harms(*each), marks=pytest.mark.long if number < 30 else pytest.mark.slow)
    for number, each in enumerate(random.Random(4).sample([each for each in ALL if each not in FOUND], 200))  # noqa: S311 - a sample
]


def key(number: int) -> str:
    return f"key/{number:03}"


def harm(member: Path, harms: Harms) -> None:
    SPOIL[harms.database](member / DATABASE)
    if harms.deadly:
        appended(member, DEADLY, committed=True)
    if harms.damage < KEYS:
        spoil(member, flipped, key(harms.damage))
    for snap in (member / "snap").glob("*.snap"):
        SPOIL[harms.snaps](snap)


@pytest.mark.parametrize("harms", [*FOUND, *DRAWN], ids=lambda harms: "-".join(map(str, harms)).replace(" ", ""))
async def test_what_can_still_be_had_is_kept(
    etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path, harms: Harms
) -> None:
    (server,) = founders(etcd_binaries.etcd, addresses.several(1), tmp_path, ("--snapshot-count=25",))
    client, stored, archive = EtcdClient(), Stored(), Archive(MemoryStore(), "k")
    member, snapshots, database = server.directory / "member", {}, b""
    async with serving([server], client):
        for count in range(30, KEYS + 1, 30):
            await stored.put(server, *map(key, range(count - 30, count)))
            if count in harms.spares:
                snapshots[count] = await backed_up(server, client, archive)
            if count == harms.holds:
                database = b"".join([chunk async for chunk in client.snapshot(server.urls)])[:-32]
        server.kill()
    await stored.close()
    (member / DATABASE).write_bytes(database)
    harm(member, harms)
    data, side = claimed(server, Pledge(2, ()))
    worker = Restoring(data, archive, EtcdTools(etcd_binaries, 1000), now, lambda: None)
    seems = data.look(running=False).last_index  # a snapshot that has more than the log seems to is no spare
    spares = tuple(snapshots[count] for count in harms.spares if snapshots[count].consistent_index <= seems)

    await worker.begin(Job(side, member, "a", server.at.peer_url, spares=spares, wary=True))
    await wait_until(lambda: not worker.work.busy, 120, "it is made ready, or hopeless")

    restored = data.look(running=False).restored
    data.close()
    kept = restored.revision - 1 if restored else 0
    assert (worker.work.failed, kept) == ("", harms.owed()), (worker.work.hopeless, restored and restored.dropped)
    assert restored is None or kept == KEYS or restored.dropped


async def killed_after_snapshots(server: Server, archive: Archive) -> dict[int, Snapshot]:
    """It puts all keys and is backed up after every 30; the snapshots, by the keys in them."""
    client, stored, snapshots = EtcdClient(), Stored(), {}
    async with serving([server], client):
        for count in range(30, KEYS + 1, 30):
            await stored.put(server, *map(key, range(count - 30, count)))
            snapshots[count] = await backed_up(server, client, archive)
        server.kill()
    await stored.close()
    return snapshots


async def damaged_behind(database: str, server: Server, archive: Archive, sound: Snapshot) -> None:
    """The log is damaged at key 45. An etcd that finds no database makes an empty one, before it dies of the log."""
    member = server.directory / "member"
    harm(member, Harms(KEYS, "missing", 45, deadly=False, snaps="sound", spares=()))
    if database == "sound":
        await archive.fetch(sound, member / DATABASE, lambda _: None)
    if database == "begun anew":
        server.start()
        server.ended(20)


@pytest.mark.parametrize("further", [False, True])
async def test_a_log_with_two_damages_awaits_only_a_lender_that_has_come_past_the_second(
    etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path, *, further: bool
) -> None:
    (server,) = founders(etcd_binaries.etcd, addresses.several(1), tmp_path)
    archive, member = Archive(MemoryStore(), "k"), server.directory / "member"
    snapshots = await killed_after_snapshots(server, archive)
    await damaged_behind("sound", server, archive, snapshots[30])
    spoil(member, flipped, key(105))
    data, side = claimed(server, Pledge(2, ()))
    worker = Restoring(data, archive, EtcdTools(etcd_binaries, 1000), now, lambda: None)
    loan, lender = Loan("b"), snapshots[KEYS if further else 90]
    job = Job(side, member, "a", server.at.peer_url, spares=(snapshots[60],), loan=loan)

    await worker.begin(dataclasses.replace(job, lendable=(lender.term, lender.consistent_index)))
    await wait_until(lambda: not worker.work.busy, 120, "it is made ready, or awaits a database")

    restored = data.look(running=False).restored
    data.close()
    assert (restored and restored.revision - 1, worker.work.borrows) == ((None, loan) if further else (105, None))


@pytest.mark.parametrize("other", ["lent", "lent with its tail", "scheduled"])
async def test_no_lender_is_awaited_once_etcd_has_died_of_the_same_entry_on_a_lent_database(
    etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path, other: str
) -> None:
    """The entry is the first that its own database lacks: alone, that does not tell which of the two etcd dies of."""
    (server,) = founders(etcd_binaries.etcd, addresses.several(1), tmp_path)
    archive, member = Archive(MemoryStore(), "k"), server.directory / "member"
    spare = replace((await killed_after_snapshots(server, archive))[90], unsure=int("tail" in other))
    tools = EtcdTools(etcd_binaries, 1000)
    whole = await tools.extract(member, tmp_path / "whole", lambda _stage, _share: None)
    whole.db.replace(member / DATABASE)
    appended(member, DEADLY, committed=True)
    data, side = claimed(server, Pledge(2, ()))
    worker, loan = Restoring(data, archive, tools, now, lambda: None), Loan("c")
    lent = frozenset({spare.key} if "lent" in other else ())

    await worker.begin(Job(side, member, "a", server.at.peer_url, spares=(spare,), loan=loan, lent=lent))
    await wait_until(lambda: not worker.work.busy, 120, "it is made ready, or awaits a database")

    restored = data.look(running=False).restored
    data.close()
    kept = restored and restored.revision - 1
    assert (kept, worker.work.borrows) == ((KEYS, None) if other == "lent" else (None, loan))


async def test_a_lent_database_settles_nothing_once_another_has_led_past_that_entry(
    etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path
) -> None:
    """The log has two deadly entries, and a snapshot is of between them: of the second, nobody has told yet."""
    (server,) = founders(etcd_binaries.etcd, addresses.several(1), tmp_path)
    archive, member = Archive(MemoryStore(), "k"), server.directory / "member"
    lent = (await killed_after_snapshots(server, archive))[90]
    tools = EtcdTools(etcd_binaries, 1000)
    (await tools.extract(member, tmp_path / "whole", lambda _stage, _share: None)).db.replace(member / DATABASE)
    further = Path(shutil.copy(member / DATABASE, tmp_path / "further.db"))
    first = appended(member, DEADLY, committed=True)
    appended(member, DEADLY, committed=True)
    grafting.advance(further, first.last_term, first.last_index)
    between = await archive.save(
        streamed(further),
        generation=lent.generation,
        cluster_id=lent.cluster_id,
        registry_id=lent.registry_id,
        by="b",
        etcd_version=lent.etcd_version,
        members=lent.members,
        progress=lambda _: None,
    )
    data, side = claimed(server, Pledge(2, ()))
    worker, loan = Restoring(data, archive, tools, now, lambda: None), Loan("c")
    job = Job(side, member, "a", server.at.peer_url, spares=(between, lent), loan=loan, lent=frozenset({lent.key}))

    await worker.begin(job)
    await wait_until(lambda: not worker.work.busy, 120, "it is made ready, or awaits a database")

    data.close()
    assert worker.work.borrows == loan


@pytest.mark.parametrize("behind", ["is stored", "is lent", "is not to be had"])
@pytest.mark.parametrize("database", ["missing", "begun anew", "sound"])
async def test_a_log_is_not_ended_at_its_damage_while_a_database_may_lead_past_it(
    etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path, database: str, behind: str
) -> None:
    (server,) = founders(etcd_binaries.etcd, addresses.several(1), tmp_path)
    store, member = MemoryStore(), server.directory / "member"
    archive = Archive(store, "k")
    snapshots = await killed_after_snapshots(server, archive)
    await damaged_behind(database, server, archive, snapshots[30])
    if behind == "is not to be had":
        store.objects = {name: content for name, content in store.objects.items() if snapshots[90].key not in name}
    data, side = claimed(server, Pledge(2, ()))
    worker = Restoring(data, archive, EtcdTools(etcd_binaries, 1000), now, lambda: None)
    loan = Loan("b", 0) if behind == "is lent" else None
    spares = (snapshots[30],) if loan else (snapshots[90], snapshots[30])

    await worker.begin(Job(side, member, "a", server.at.peer_url, spares=spares, loan=loan))
    await wait_until(lambda: not worker.work.busy, 120, "it is made ready, or awaits a database")

    restored = data.look(running=False).restored
    data.close()
    assert (restored and restored.revision - 1, worker.work.borrows) == (KEYS if behind == "is stored" else None, loan)
    assert restored or "needs another database" in worker.work.failed


@pytest.mark.parametrize("database", ["missing", "begun anew", "sound"])
async def test_no_snapshot_is_awaited_that_is_older_than_one_which_ends_at_the_damage(
    etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path, database: str
) -> None:
    """It could give no more, and may never be had: moved to cold storage, say, or sealed with a key that is gone."""
    (server,), client, stored = founders(etcd_binaries.etcd, addresses.several(1), tmp_path), EtcdClient(), Stored()
    store, member = MemoryStore(), server.directory / "member"
    archive = Archive(store, "k")
    async with serving([server], client):
        older = await backed_up(server, client, archive)
        await stored.put(server, *map(key, range(30)))
        newer = await backed_up(server, client, archive)
        await stored.put(server, *map(key, range(30, KEYS)))
    await stored.close()
    await damaged_behind(database, server, archive, newer)
    store.objects = {name: content for name, content in store.objects.items() if older.key not in name}
    data, side = claimed(server, Pledge(2, ()))
    worker = Restoring(data, archive, EtcdTools(etcd_binaries, 1000), now, lambda: None)
    spares = (older,) if database == "sound" else (newer, older)

    await worker.begin(Job(side, member, "a", server.at.peer_url, spares=spares))
    await wait_until(lambda: not worker.work.busy, 120, "it is made ready, or awaits a database")

    restored = data.look(running=False).restored
    data.close()
    assert (worker.work.failed, restored and restored.revision - 1) == ("", 45)


@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.parametrize(("damaged", "snapshots"), [("peerURLs", 0), ("peerURLs", 1), (key(0), 0)])
async def test_the_empty_database_that_etcd_has_made_is_never_what_a_log_gives(
    addresses: Addresses, tmp_path: Path, damaged: str, snapshots: int, version: str
) -> None:
    """The log is damaged in its first entry, or in that of its first key."""
    binaries = install.find(str(install.cache() / version))
    (server,), client, stored = founders(binaries.etcd, addresses.several(1), tmp_path), EtcdClient(), Stored()
    member, archive = server.directory / "member", Archive(MemoryStore(), "k")
    async with serving([server], client):
        await stored.put(server, *map(key, range(30)))
        spares = tuple([await backed_up(server, client, archive) for _ in range(snapshots)])
        await stored.put(server, *map(key, range(30, KEYS)))
    await stored.close()
    (member / DATABASE).unlink()
    spoil(member, flipped, damaged)
    server.start()
    server.ended(20)
    data, side = claimed(server, Pledge(2, ()))
    worker = Restoring(data, archive, EtcdTools(binaries, 1000), now, lambda: None)

    await worker.begin(Job(side, member, "a", server.at.peer_url, spares=spares))
    await wait_until(lambda: not worker.work.busy, 120, "it is made ready, or hopeless")

    restored = data.look(running=False).restored
    data.close()
    assert (worker.work.failed, restored and restored.revision - 1) == ("", KEYS if spares else None)


async def test_what_a_log_gave_does_not_rank_by_the_term_behind_its_damage(
    etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path
) -> None:
    """Its database tells no term, as with etcd 3.4. It would pass for more than a sound log that goes further."""
    (server,), client, stored = founders(etcd_binaries.etcd, addresses.several(1), tmp_path), EtcdClient(), Stored()
    member, archive = server.directory / "member", Archive(MemoryStore(), "k")
    async with serving([server], client):
        await stored.put(server, *map(key, range(45)))
        own, term = await backed_up(server, client, archive), wal.read(server.wal).last_term
        await stored.put(server, *map(key, range(45, KEYS)))
    async with serving([server], client):
        await stored.put(server, "of a later term")
    await stored.close()
    await damaged_behind("sound", server, archive, own)
    grafting.advance(member / DATABASE, 0, own.consistent_index)
    data, side = claimed(server, Pledge(2, ()))
    worker = Restoring(data, archive, EtcdTools(etcd_binaries, 1000), now, lambda: None)

    await worker.begin(Job(side, member, "a", server.at.peer_url))
    await wait_until(lambda: not worker.work.busy, 120, "it is made ready")

    disk = offered(data.look(running=False), worker.work, 2)
    data.close()
    assert (disk.last_term, disk.last_index) == (term, own.consistent_index)


@pytest.mark.parametrize("later", [1, 30])
async def test_a_log_that_breaks_off_in_replaced_entries_goes_on_from_a_snapshot_of_a_lower_index(
    etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path, later: int
) -> None:
    """A deposed leader's log is damaged where the next one's entries begin to replace its last ones."""
    bench = Bench(tmp_path, etcd_binaries, addresses, EtcdClient(), Stored())
    servers, archive = bench.cluster(), Archive(MemoryStore(), "k")
    async with serving(servers, bench.client):
        await bench.stored.put(servers[0], "early")
        deposed = await bench.undecided(servers)
        member = deposed.directory / "member"
        for _ in range(20):
            appended(member, b"")
        _, end = wal.read_to_end(deposed.wal)
        early, others = (member / DATABASE).read_bytes(), [server for server in servers if server is not deposed]
        for server in others:
            server.start()
        await others[0].served(bench.client)
        deposed.start()
        await deposed.served(bench.client)
        await bench.stored.put(deposed, "stored")
        spare = await backed_up(deposed, bench.client, archive)
        await bench.stored.put(deposed, *map(key, range(later)))
        truth = await bench.stored.everything(deposed)
    assert end is not None
    (member / DATABASE).write_bytes(early)
    with end.segment.open("r+b") as file:
        file.seek(end.offset)
        file.write(b"\xa5" * 16)
    data, side = claimed(deposed, Pledge(2, ()))
    worker = Restoring(data, archive, EtcdTools(etcd_binaries, 1000), now, lambda: None)

    await worker.begin(Job(side, member, "a", deposed.at.peer_url, spares=(spare,)))
    await wait_until(lambda: not worker.work.busy, 120, "it is made ready")

    restored = data.look(running=False).restored
    data.close()
    await bench.stored.close()
    assert restored is not None
    assert (restored.term, restored.revision - 1) == (spare.term, len(truth))
