from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.agent.credentials import Credentials, Wish, copies
from eco.core.model import Beat, Origin
from eco.core.sight import Known, Unknown
from eco.errors import ConfigError, Corrupt, Refused, Unavailable
from eco.registry import Registry
from eco.testing import MemoryStore
from eco.tls import issuing
from eco.tls.locking import OPEN, Lock
from eco.tls.names import Identity, Role
from tests.core.scenes import bare, nothing, scene
from tests.core.worlds import voter
from tests.support import wait_until

if TYPE_CHECKING:
    from pathlib import Path

    from eco.tls.authority import Authority

DAY = 86400.0
NOW = 1_800_000_000.0


class Clock:
    def __init__(self) -> None:
        self.now = NOW

    def __call__(self) -> float:
        return self.now


class Node:
    """One node's credentials over a store that may go away."""

    def __init__(self, home: Path, name: str, store: MemoryStore, passphrase: Path | None = None) -> None:
        self.home = home / name
        self.home.mkdir(exist_ok=True)
        self.name = name
        self.clock = Clock()
        self.registry = Registry(store, "prod", name)
        self.wish = Wish(30 * DAY, Lock(passphrase))
        self.begun_anew()

    def begun_anew(self) -> Credentials:
        """The agent is started again."""
        whose = Identity("prod", Role.NODE, self.name)
        self.own = Credentials(self.home / "tls", self.registry, whose, self.wish, wall=self.clock)
        return self.own

    async def begin(self, *, lived: bool = False, elder: str = "") -> Credentials:
        async def elders() -> str:
            return elder

        await self.own.begin(("10.0.0.1",), lived=lived, elder=elders)
        return self.own


@pytest.fixture
def store() -> MemoryStore:
    return MemoryStore()


@pytest.fixture
def node(tmp_path: Path, store: MemoryStore) -> Node:
    return Node(tmp_path, "a", store)


AUTHORITY = "prod/tls/00000001.json"


# ------------------------------------------------------------------ having one


async def test_all_nodes_take_the_authority_of_the_first(tmp_path: Path, store: MemoryStore) -> None:
    a, b = await Node(tmp_path, "a", store).begin(), await Node(tmp_path, "b", store).begin()

    assert a.authorities == b.authorities
    assert (a.about.uri, b.about.uri) == ("eco://prod/node/a", "eco://prod/node/b")
    assert [path.stat().st_mode & 0o77 for path in (a.file, a.file.parent)] == [0, 0]


async def test_an_authority_that_comes_between_two_questions_is_taken(
    tmp_path: Path, store: MemoryStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Nobody is told that the registry has lost what it has just got."""
    a, b = Node(tmp_path, "a", store), Node(tmp_path, "b", store)
    ask = b.registry.authorities

    async def meanwhile() -> tuple[Authority, ...]:
        held = await ask()
        await a.begin()
        await a.registry.greet("1", "2", authority=1)
        return held

    monkeypatch.setattr(b.registry, "authorities", meanwhile)

    assert (await b.begin()).authorities == a.own.authorities


async def test_a_lost_reply_makes_no_second_authority(node: Node, store: MemoryStore) -> None:
    store.lost_replies = 1

    own = await node.begin()

    assert own.authorities == await node.registry.authorities()


async def test_a_nodes_first_start_needs_the_store_and_later_ones_do_not(node: Node, store: MemoryStore) -> None:
    store.down = "no route"
    with pytest.raises(Unavailable, match="no route"):
        await node.begin()
    store.down = ""
    first = (await node.begin()).about

    store.down = "no route"
    node.begun_anew()

    assert (await node.begin()).about == first


async def test_a_node_that_was_off_for_months_renews_without_the_store(node: Node, store: MemoryStore) -> None:
    first = (await node.begin()).about
    store.down, node.clock.now = "no route", NOW + 200 * DAY
    node.begun_anew()

    renewed = (await node.begin()).about

    assert first.ends < node.clock.now < renewed.ends


async def test_a_certificate_is_replaced_after_two_thirds_of_its_life_and_for_another_address(node: Node) -> None:
    first = (await node.begin()).about
    node.clock.now = first.renewal - 1
    assert (await node.begin()).about == first

    await node.own.begin(("10.0.0.2",), lived=True)
    moved = node.own.about
    node.clock.now = moved.renewal

    assert moved.names == ("10.0.0.2",)
    assert (await node.begin()).about.issued == moved.renewal


async def test_a_certificate_of_a_clock_that_was_ahead_is_replaced(node: Node) -> None:
    first = (await node.begin()).about
    node.clock.now = NOW - 365 * DAY

    assert (await node.begin()).about.ends < first.ends


async def test_a_torn_certificate_is_made_anew(node: Node) -> None:
    own = await node.begin()
    own.file.write_bytes(own.file.read_bytes()[:400])
    node.begun_anew()

    assert (await node.begin()).about.ends == own.about.ends
    assert node.own.file.read_bytes() != own.file.read_bytes()[:400]


async def test_a_torn_copy_of_the_authority_is_replaced_by_the_registrys(node: Node, store: MemoryStore) -> None:
    own = await node.begin()
    copy = own.file.with_name("authority-1.json")
    copy.write_bytes(b"{")
    store.down = "no route"
    node.begun_anew()
    with pytest.raises(Unavailable, match="no route"):
        await node.begin()
    store.down = ""

    assert (await node.begin()).authorities == own.authorities
    assert copy.read_bytes() != b"{"


async def test_etcds_files_are_whole_whoever_removed_or_tore_them(node: Node) -> None:
    own = await node.begin()
    own.file.unlink()
    own.trusted.write_text("-----BEGIN CERT")

    transport = own.laid_out(peers=True)

    assert own.file.exists()
    assert own.trusted.read_text() == own.authorities[0].certificate
    assert transport.trusted_ca == str(own.trusted)


# ------------------------------------------------------------------ the passphrase


async def test_the_key_is_locked_wherever_it_lies(tmp_path: Path, store: MemoryStore) -> None:
    (tmp_path / "secret").write_text("long and random\n")
    node = Node(tmp_path, "a", store, tmp_path / "secret")

    own = await node.begin()

    for place in (store.objects[AUTHORITY], own.file.with_name("authority-1.json").read_bytes()):
        assert b"BEGIN ENCRYPTED PRIVATE KEY" in place


@pytest.mark.parametrize("text", [None, "", "another"])
async def test_a_wrong_passphrase_is_the_configurations_fault_and_stops_no_node_that_has_a_certificate(
    tmp_path: Path, store: MemoryStore, text: str | None
) -> None:
    secret = tmp_path / "secret"
    secret.write_text("long and random")
    node = Node(tmp_path, "a", store, secret)
    first = (await node.begin()).about
    secret.unlink() if text is None else secret.write_text(text)

    with pytest.raises(ConfigError, match=r"eco\.tls\.passphrase-file"):
        await Node(tmp_path, "b", store, secret).begin()
    node.begun_anew()
    node.clock.now = first.renewal

    assert (await node.begin()).about == first
    assert "passphrase-file" in node.own.trouble


# ------------------------------------------------------------------ the registry's


async def found(node: Node, scheme: str = "https") -> None:
    """The cluster is born, and its members call each other so."""
    await node.registry.found(
        1,
        founders=(replace(voter("a"), peer_urls=(f"{scheme}://a:2380",)),),
        token="t",  # noqa: S106 — etcd's cluster token is no secret
        cluster_id="1",
        origin=Origin.NOTHING,
        evidence="",
        owner="",
        nonce="n",
    )


async def test_a_registry_that_lost_the_authority_gets_it_back_and_nobody_makes_another(
    tmp_path: Path, node: Node, store: MemoryStore
) -> None:
    own = await node.begin()
    await found(node)
    kept = store.objects.pop(AUTHORITY)
    newcomer = Node(tmp_path, "b", store)
    with pytest.raises(Unavailable, match="a member gives it back"):
        await newcomer.begin()

    await own.compare()

    assert store.objects[AUTHORITY] == kept
    assert (await newcomer.begin()).authorities == own.authorities


async def test_members_of_a_cluster_that_lived_without_one_make_it(node: Node) -> None:
    await found(node)

    assert (await node.begin(lived=True)).authorities


async def test_where_a_cluster_never_spoke_tls_new_machines_in_place_of_all_wait_for_no_authority(node: Node) -> None:
    await found(node, "http")

    assert (await node.begin(lived=False)).authorities


async def test_an_authority_that_a_leader_has_told_of_is_awaited_however_members_call_each_other(
    tmp_path: Path, node: Node, store: MemoryStore
) -> None:
    """TLS for clients alone, or turned on after the birth; and a node with data may have lost its copies."""
    own = await node.begin()
    await found(node, "http")
    await node.registry.beat(Beat(1, authority=1))
    kept = store.objects.pop(AUTHORITY)
    newcomer = Node(tmp_path, "b", store)
    for lived in (False, True):
        with pytest.raises(Unavailable, match="a member gives it back"):
            await newcomer.begin(lived=lived)

    await own.compare()

    assert store.objects[AUTHORITY] == kept
    assert (await newcomer.begin()).authorities == own.authorities


async def test_a_node_that_lost_its_data_and_not_its_copies_gives_them_back_and_makes_no_other(
    node: Node, store: MemoryStore
) -> None:
    own = await node.begin()
    await found(node, "http")
    kept = store.objects.pop(AUTHORITY)
    node.begun_anew()

    assert (await node.begin()).authorities == own.authorities
    assert store.objects[AUTHORITY] == kept


async def test_nodes_whose_stores_were_not_shared_take_one_authority_as_soon_as_they_are(
    tmp_path: Path, node: Node, store: MemoryStore
) -> None:
    apart = Node(tmp_path, "b", MemoryStore())
    ours, theirs = await node.begin(), await apart.begin()
    assert ours.authorities != theirs.authorities

    apart.registry = Registry(store, "prod", "b")
    apart.begun_anew()

    assert (await apart.begin()).authorities == ours.authorities
    assert apart.own.about.print == ours.about.print


async def test_another_authority_under_the_same_number_is_refused_and_nothing_changed(
    tmp_path: Path, node: Node, store: MemoryStore
) -> None:
    own = await node.begin()
    store.objects.clear()
    await Node(tmp_path, "x", store).begin()
    theirs = store.objects[AUTHORITY]

    with pytest.raises(Refused, match="made by x"):
        await own.compare()

    assert store.objects[AUTHORITY] == theirs
    node.begun_anew()
    assert (await node.begin(lived=True)).authorities == own.authorities


async def test_the_registrys_loss_is_noticed_and_mended_beside_the_loop(node: Node, store: MemoryStore) -> None:
    own = await node.begin()
    await found(node)
    kept = store.objects.pop(AUTHORITY)
    registry, disk = await node.registry.look(), bare()
    seen = replace(scene(disk, {}), registry=Known(registry))
    chore = asyncio.create_task(own.run())
    try:
        own.seen(replace(seen, disk=Known(replace(disk, stamp=replace(disk.stamp, registry_id="another")))))
        await asyncio.sleep(0.1)
        assert AUTHORITY not in store.objects

        mine = replace(disk.stamp, registry_id=registry.registry_id)
        for _ in range(2):
            own.seen(replace(seen, disk=Known(replace(disk, stamp=mine))))
            await wait_until(lambda: store.objects.get(AUTHORITY) == kept, 10, "the registry has it again")
            del store.objects[AUTHORITY]
            own.seen(replace(seen, registry=Unknown("it has lost everything")))
    finally:
        chore.cancel()


async def test_an_authority_of_another_cluster_is_not_taken(node: Node, store: MemoryStore) -> None:
    other = Registry(store, "staging", "a")
    await node.begin()
    (mine,) = await node.registry.authorities()
    await other.install(replace(mine, cluster="prod"))

    with pytest.raises(Refused, match="that of the cluster prod"):
        await other.authorities()


# ------------------------------------------------------------------ another authority


async def follow(node: Node, *, overlap: float = 0.0) -> Authority:
    """Another authority stands in the registry."""
    newest = (await node.registry.authorities())[-1]
    successor = issuing.successor(newest, by="x", nonce="m", now=node.clock.now, overlap=overlap)
    return await node.registry.install(successor)


async def looked(node: Node, **peers: int | None) -> None:
    """The agent has looked: its peers have certificates of these authorities, or say nothing."""
    registry, disk = await node.registry.look(), bare()
    mine = replace(disk, stamp=replace(disk.stamp, registry_id=registry.registry_id))
    reports = {name: None if number is None else nothing(name, authority=number) for name, number in peers.items()}
    node.own.seen(replace(scene(mine, reports), registry=Known(registry)))


def numbers(own: Credentials) -> tuple[list[int], int]:
    """The authorities that count here, and who signed the certificate."""
    return [each.number for each in own.authorities], own.about.authority


async def test_a_new_authority_signs_at_once_and_the_old_one_goes_when_no_node_needs_it(node: Node) -> None:
    own = await node.begin()
    await found(node)
    told: list[int] = []
    chore = asyncio.create_task(own.run(lambda: told.append(own.about.authority)))
    try:
        await follow(node, overlap=DAY)
        await looked(node, b=1, c=1)
        await wait_until(lambda: numbers(own) == ([1, 2], 2), 10, "it signs with the new one")
        assert own.trusted.name == "ca-1.crt"

        node.clock.now += DAY
        for waiting in ({"b": 2, "c": 1}, {"b": 2, "c": None}, {"b": 2, "c": 0}):
            await looked(node, **waiting)
            await own.turn()
            assert numbers(own) == ([1, 2], 2)

        await looked(node, b=2, c=2)
        await wait_until(lambda: numbers(own) == ([2], 2), 10, "it has dropped the old one")
        assert own.trusted.name == "ca-2.crt"
        assert told == [2, 2]
    finally:
        chore.cancel()
    assert numbers(await Node.begin(node)) == ([2], 2)
    node.begun_anew()
    assert numbers(await node.begin(lived=True)) == ([2], 2)


async def test_others_hear_at_once_of_a_certificate_that_somebody_has_asked_for(node: Node) -> None:
    own = await node.begin()
    told: list[float] = []
    chore = asyncio.create_task(own.run(lambda: told.append(own.about.issued)))
    try:
        await asyncio.sleep(0)
        node.clock.now += 60
        await own.refresh()
        await wait_until(lambda: told == [node.clock.now], 10, "it is told")
    finally:
        chore.cancel()


async def test_a_node_that_was_away_for_all_of_it_begins_with_the_old_one_and_follows(
    tmp_path: Path, node: Node, store: MemoryStore
) -> None:
    await node.begin()
    await follow(node)
    store.down, node.clock.now = "no route", NOW + 200 * DAY
    node.begun_anew()
    assert numbers(await node.begin(lived=True)) == ([1], 1)
    store.down = ""

    await node.own.compare()

    assert numbers(node.own) == ([1, 2], 2)
    newcomer = Node(tmp_path, "b", store)
    newcomer.clock.now = node.clock.now
    assert numbers(await newcomer.begin()) == ([2], 2)


async def test_a_disk_whose_authority_has_ended_meanwhile_awaits_the_next_from_the_store(
    node: Node, store: MemoryStore
) -> None:
    (first,) = (await node.begin()).authorities
    node.clock.now = first.ends - 10 * DAY
    await follow(node)
    store.down, node.clock.now = "no route", first.ends + DAY
    node.begun_anew()
    with pytest.raises(Unavailable, match="no route"):
        await node.begin(lived=True)
    store.down = ""

    assert numbers(await node.begin(lived=True)) == ([2], 2)


async def test_etcd_is_not_started_on_an_authority_that_has_ended_beside_its_successor(node: Node) -> None:
    (first,) = (await node.begin()).authorities
    node.clock.now = first.ends - 10 * DAY
    await follow(node, overlap=5 * DAY)
    await node.own.compare()

    node.clock.now = first.ends + DAY
    node.begun_anew()

    assert (await node.begin(lived=True)).trusted.name == "ca-2.crt"


async def test_a_rotation_is_taken_up_where_it_was_broken_off(node: Node, tmp_path: Path) -> None:
    """The passphrase cannot be read, say: the old certificate stays in use, also after a restart."""
    own = await node.begin()
    await follow(node, overlap=DAY)
    node.wish = replace(node.wish, lock=Lock(tmp_path / "missing"))
    node.begun_anew()
    await node.begin(lived=True)
    with pytest.raises(ConfigError):
        await node.own.compare()
    assert numbers(node.own) == ([1, 2], 1)

    node.begun_anew()
    assert numbers(await node.begin(lived=True)) == ([1, 2], 1)
    node.wish = replace(node.wish, lock=OPEN)
    node.begun_anew()

    assert numbers(await node.begin(lived=True)) == ([1, 2], 2)
    assert own.about.authority == 1


async def test_a_clock_that_jumped_ends_no_overlap_for_good(node: Node) -> None:
    await node.begin()
    await follow(node, overlap=30 * DAY)
    await node.own.compare()
    node.clock.now += 40 * DAY
    node.own._drop()
    assert numbers(node.own)[0] == [2]

    node.clock.now -= 40 * DAY
    await node.own.compare()

    assert numbers(node.own) == ([1, 2], 2)


async def test_an_authority_that_no_one_vouches_for_is_not_followed(node: Node) -> None:
    await node.begin()
    stranger = issuing.authority(2, "prod", by="x", nonce="m", now=NOW)
    await node.registry.install(stranger)

    with pytest.raises(Corrupt, match="does not vouch"):
        await node.own.compare()

    assert numbers(node.own) == ([1], 1)


async def test_the_old_ones_end_can_be_brought_forward(node: Node) -> None:
    own = await node.begin()
    newest = await follow(node, overlap=30 * DAY)
    await own.compare()

    await node.registry.amend(replace(newest, alone=NOW))
    await own.compare()

    assert [each.alone for each in own.authorities] == [0.0, NOW]


async def test_a_node_that_began_before_its_store_was_mounted_finds_the_authority_there(tmp_path: Path) -> None:
    """Else the agents refuse each other until all of them are started again."""
    shared, below = MemoryStore(), MemoryStore()
    a, b = Node(tmp_path, "a", shared), Node(tmp_path, "b", below)
    theirs, mine = await a.begin(), await b.begin()
    assert mine.authorities != theirs.authorities

    below.objects = shared.objects
    mine.seen(replace(scene(bare(), {}), registry=Known(await b.registry.look())))
    chore = asyncio.create_task(mine.run())
    try:
        await wait_until(lambda: mine.authorities == theirs.authorities, 5, "b goes by the shared one")
    finally:
        chore.cancel()


async def test_a_newcomer_in_an_emptied_store_awaits_the_members_authority(tmp_path: Path) -> None:
    store = MemoryStore()
    a, d = Node(tmp_path, "a", store), Node(tmp_path, "d", store)
    own = await a.begin()
    await found(a)
    store.objects.clear()
    await a.registry.greet("ia", "na", authority=own.about.authority)

    with pytest.raises(Unavailable, match="gives it back"):
        await d.begin()

    await own.compare()
    assert (await d.begin()).authorities == own.authorities


async def test_a_newcomer_makes_no_authority_where_another_node_has_one(tmp_path: Path) -> None:
    """The store lost everything, and no member has noticed yet: a second authority would keep the newcomer out."""
    store = MemoryStore()
    a, d = Node(tmp_path, "a", store), Node(tmp_path, "d", store)
    own = await a.begin()
    store.objects.clear()

    with pytest.raises(Unavailable, match="a has a certificate"):
        await d.begin(elder="a")

    assert AUTHORITY not in store.objects
    await own.compare()
    assert (await d.begin(elder="a")).authorities == own.authorities


async def test_no_authority_is_made_in_the_store_of_another_group(node: Node, store: MemoryStore) -> None:
    """That one speaks clear text. On the day that it turns TLS on it would find a key that is a stranger's."""
    born = {"founders": (voter("x"),), "token": "t", "cluster_id": "1", "origin": Origin.NOTHING}
    await node.registry.found(1, **born, evidence="", owner="north", nonce="n")  # type: ignore[arg-type]

    with pytest.raises(Refused, match="belongs to north, this group is south"):
        await node.own.begin(("10.0.0.1",), lived=False, group="south")

    assert AUTHORITY not in store.objects
    await node.own.begin(("10.0.0.1",), lived=True, group="north")


async def norths_store(tmp_path: Path) -> MemoryStore:
    """With the authority of a cluster that lives in the group north."""
    store = MemoryStore()
    x = Node(tmp_path, "x", store)
    await x.begin()
    born = {"founders": (voter("x"),), "token": "t", "cluster_id": "1", "origin": Origin.NOTHING}
    await x.registry.found(1, **born, evidence="", owner="north", nonce="n")  # type: ignore[arg-type]
    return store


@pytest.mark.parametrize("lived", [False, True])
async def test_the_authority_of_another_group_is_not_carried_into_the_right_store(
    tmp_path: Path, *, lived: bool
) -> None:
    """Each of the two clusters would believe the other's certificates, and call its nodes root."""
    astray = Node(tmp_path, "a", await norths_store(tmp_path))
    await astray.own.begin(("10.0.0.1",), lived=lived, group="south")
    (theirs,) = astray.own.authorities

    corrected = Node(tmp_path, "a", MemoryStore())
    await corrected.own.begin(("10.0.0.1",), lived=lived, group="south")

    (mine,) = await corrected.registry.authorities()
    assert mine.print != theirs.print
    assert (corrected.own.about.print, corrected.own.trusted.read_text()) == (mine.print, mine.certificate)


async def test_an_heir_keeps_the_authority_once_its_data_is_of_that_store(tmp_path: Path) -> None:
    heir = Node(tmp_path, "a", await norths_store(tmp_path))
    await heir.own.begin(("10.0.0.1",), lived=False, group="south")
    assert (copies(heir.home / "tls"), heir.own.trusted.exists()) == ((), True)

    (obstacle := heir.home / "tls" / "authority-1.json").mkdir()
    with pytest.raises(Unavailable):
        await heir.own.compare()
    obstacle.rmdir()
    await heir.own.compare()

    assert copies(heir.home / "tls") == await heir.registry.authorities()


async def test_nor_is_it_given_to_a_store_that_was_put_right_under_the_agent(tmp_path: Path) -> None:
    store = await norths_store(tmp_path)
    astray = Node(tmp_path, "a", store)
    await astray.own.begin(("10.0.0.1",), lived=False, group="south")
    store.objects.clear()

    with pytest.raises(Refused, match="stop eco on every node"):
        await astray.own.compare()

    assert AUTHORITY not in store.objects


async def test_a_node_of_a_renamed_group_keeps_the_copy_that_it_has(tmp_path: Path) -> None:
    node = Node(tmp_path, "x", await norths_store(tmp_path))
    await node.begin()
    second = await follow(node)
    node.clock.now += DAY
    await node.begun_anew().begin(("10.0.0.1",), lived=False, group="north")
    assert copies(node.home / "tls") == (second,)

    await node.begun_anew().begin(("10.0.0.1",), lived=False, group="renamed")

    assert copies(node.home / "tls") == (second,)


async def test_the_first_authority_may_come_while_a_newcomer_asks_who_has_one(tmp_path: Path) -> None:
    store = MemoryStore()
    a, b = Node(tmp_path, "a", store), Node(tmp_path, "b", store)

    async def elders() -> str:
        await a.begin()
        return "a"

    await b.own.begin(("10.0.0.2",), lived=False, elder=elders)

    assert b.own.authorities == a.own.authorities
