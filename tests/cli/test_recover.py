"""`eco recover` from the flags to the order in the registry."""

from __future__ import annotations

import asyncio
import json
import os
import pty
import shutil
import sys
from asyncio.subprocess import PIPE
from typing import TYPE_CHECKING, Any

import pytest

from eco.cli.recover.disk import told
from eco.core.model import Beat, Observation, Origin, Pledge, Side, Stamp, Stopped, Verdict, Voter
from eco.core.sight import Unknown
from eco.etcd.datadir import EtcdDirectory
from eco.formats import dump
from eco.registry import Registry
from eco.status.http import Response, serve
from snapshot.file import FileStore
from tests.cli.conftest import FakeAgent, configure, unmounted
from tests.etcd.stored import fingerprint
from tests.etcd.test_wal import Writer
from tests.support import wait_until

if TYPE_CHECKING:
    from collections.abc import AsyncIterator
    from pathlib import Path

    from tests.cli.conftest import Eco
    from tests.support import Addresses

NAMES = ("n1", "n2", "n3")
TOKEN = "of etcd, and no secret"  # noqa: S105


def waiting(name: str, **more: Any) -> dict[str, Any]:
    """The status page of a survivor, as far as agents read each other's."""
    return {
        "version": 1,
        "name": name,
        "incarnation": f"i-{name}",
        "nonce": "",
        "situation": "WAITING_FOR_QUORUM",
        "because": "no quorum serves; awaiting n2 and n3",
        "holding": "holding",
        "generation": 1,
        "registry_id": "",
        "cluster": "test",
        "last_term": 2,
        "last_index": 900,
        **more,
    }


@pytest.fixture
async def group(addresses: Addresses) -> AsyncIterator[list[FakeAgent]]:
    """Three instances; only the agent of n1 runs."""
    agents = [FakeAgent(name, address) for name, address in zip(NAMES, addresses.several(3), strict=True)]
    agents[0].document = waiting("n1")
    server = await serve(agents[0].address.host, agents[0].address.status_port, agents[0])
    yield agents
    await server.close()


@pytest.fixture
async def registry(tmp_path: Path) -> Registry:
    """Of a cluster that n1, n2 and n3 have founded."""
    (tmp_path / "store").mkdir(exist_ok=True)
    registry = Registry(FileStore(tmp_path / "store"), "test", "n1")
    founders = tuple(Voter(n, f"{i}", (f"http://{n}:2380",), f"i-{n}", n) for i, n in enumerate(NAMES, start=1))
    await registry.found(
        1, founders=founders, token=TOKEN, cluster_id="c1", origin=Origin.NOTHING, evidence="", owner="", nonce="n"
    )
    return registry


@pytest.fixture
def config(tmp_path: Path, group: list[FakeAgent], registry: Registry) -> Path:  # noqa: ARG001 -- it is to be there
    return configure(tmp_path, group)


async def ordered(registry: Registry) -> bool:
    return bool((await registry.look()).orders)


async def test_without_flags_it_shows_and_orders_nothing(eco: Eco, config: Path, registry: Registry) -> None:
    result = await eco("recover", "--config", config)

    assert result.exit_code == 0
    assert "cluster test · generation 1 · no quorum is seen to serve" in result.stdout
    assert "n1    WAITING_FOR_QUORUM" in result.stdout
    assert "What follows leaves out n2 and n3, of whose data nothing is known." in result.stdout
    assert "In the way: awaiting n2" in result.stdout
    assert "ask eco recover" not in " ".join(result.stdout.split())
    assert "--lost n2" in result.stdout
    assert (await registry.look()).orders == ()
    assert "may not be the right one" not in result.stderr


async def test_a_bare_yes_shows_what_follows_from_its_own_order(eco: Eco, config: Path, group: list[FakeAgent]) -> None:
    """Any order chooses forced data, and ends waits: without it another source may be the best."""
    group[0].document = waiting("n1", holding="damaged", forced=True)

    shown = json.loads((await eco("recover", "--yes", "--dry-run", "--config", config, "-o", "json")).stdout)

    assert [order["number"] for order in shown["orders"]] == [2]


async def test_a_store_that_is_not_mounted_is_said_before_anybody_orders_a_birth(eco: Eco, config: Path) -> None:
    result = await eco("recover", "--config", unmounted(config))

    assert "may not be the right one: the directory / lies on" in " ".join(result.stderr.split())


async def test_two_copies_of_the_store_are_said_before_anybody_vouches_for_a_node(
    eco: Eco, config: Path, group: list[FakeAgent], registry: Registry
) -> None:
    assert "copy of the store" not in " ".join((await eco("recover", "--config", config)).stderr.split())
    group[0].document = waiting("n1", parted=["n2"])

    result = await eco("recover", "--lost", "n2", "n3", "--config", config)

    assert "n1 and n2 do not all have the same copy of the store" in " ".join(result.stderr.split())
    assert not await ordered(registry)


@pytest.mark.parametrize(
    ("more", "warned"), [({}, True), ({"holding": "empty"}, False), ({"incarnation": "another"}, False)]
)
async def test_data_that_is_back_is_not_promised_while_an_order_gives_it_up(
    eco: Eco, config: Path, group: list[FakeAgent], more: dict[str, str], *, warned: bool
) -> None:
    """The founder may not hear the node that this machine hears."""
    await eco("recover", "--lost", "n2", "n3", "--yes", "--no-follow", "--config", config)
    back = group[1]
    back.document = waiting("n2", last_index=950, **more)
    server = await serve(back.address.host, back.address.status_port, back)
    try:
        result = await eco("recover", "--config", config)
    finally:
        await server.close()

    assert ("an order gives up the data of n2, which is there after all" in " ".join(result.stderr.split())) is warned


async def test_an_etcd_that_may_serve_unseen_is_said_before_anybody_orders_a_recovery(
    eco: Eco, config: Path, group: list[FakeAgent]
) -> None:
    group[0].document = waiting("n1", holding="running")
    assert "may serve" not in " ".join((await eco("recover", "--config", config)).stderr.split())
    group[0].document = waiting("n1", holding="running", unanswered="Socket closed")
    alone = " ".join((await eco("recover", "--config", config)).stderr.split())
    assert "may serve" not in alone, "one of three has no quorum, and answers nothing after a restart"
    group[1].document = waiting("n2", holding="running")
    second = await serve(group[1].address.host, group[1].address.status_port, group[1])

    try:
        warned = " ".join((await eco("recover", "--yes", "--dry-run", "--config", config)).stderr.split())
    finally:
        await second.close()

    assert "etcd runs on n1, and does not answer its own agent (n1: Socket closed): it may serve others" in warned


async def test_a_store_that_has_lost_only_its_charters_is_not_doubted(
    eco: Eco, config: Path, registry: Registry, tmp_path: Path
) -> None:
    await registry.beat(Beat(1))
    shutil.rmtree(next((tmp_path / "store").rglob("charters")))

    result = await eco("recover", "--config", config)

    assert (result.exit_code, result.stderr) == (0, "")


@pytest.mark.parametrize("lost", [("--lost", "n2", "--lost", "n3"), ("--lost", "n2", "n3")])
async def test_unconfirmed_it_shows_what_would_follow_and_ends_with_3(
    eco: Eco, config: Path, registry: Registry, lost: tuple[str, ...]
) -> None:
    result = await eco("recover", *lost, "--config", config)

    assert result.exit_code == 3
    assert "Generation 2 would begin from the log of n1" in result.stdout
    assert "nothing was ordered: it was not confirmed" in result.stderr
    assert (await registry.look()).orders == ()


@pytest.mark.parametrize(("answer", "code"), [(b"n", 3), (b"y", 0)])
async def test_on_a_terminal_it_asks(config: Path, registry: Registry, answer: bytes, code: int) -> None:
    ours, theirs = pty.openpty()
    flags = ("--lost", "n2", "--no-follow", "--config", str(config))
    command = (sys.executable, "-P", "-m", "eco.cli", "recover", *flags)
    process = await asyncio.create_subprocess_exec(*command, stdin=theirs, stdout=PIPE, stderr=PIPE)
    os.write(ours, answer + b"\n")

    _, err = await process.communicate()

    os.close(ours)
    os.close(theirs)
    assert b"Give this order for number 2? [y/N]" in err
    assert process.returncode == code
    assert await ordered(registry) is (code == 0)


@pytest.mark.parametrize("meanwhile", ["the cluster has served again", "the survivor was wiped"])
async def test_a_yes_that_comes_after_things_have_changed_orders_nothing(
    config: Path, registry: Registry, group: list[FakeAgent], meanwhile: str
) -> None:
    ours, theirs = pty.openpty()
    command = (sys.executable, "-P", "-m", "eco.cli", "recover", "--lost", "n2", "--no-follow", "--config", str(config))
    process = await asyncio.create_subprocess_exec(*command, stdin=theirs, stdout=PIPE, stderr=PIPE)
    assert process.stderr is not None
    await process.stderr.readuntil(b"[y/N]")

    if meanwhile == "the survivor was wiped":
        group[0].document = waiting("n1", incarnation="new", holding="empty", generation=0, last_term=0, last_index=0)
    else:
        await registry.beat(Beat(counter=7, generation=1))
    os.write(ours, b"y\n")
    _, err = await process.communicate()

    os.close(ours)
    os.close(theirs)
    assert not await ordered(registry)
    assert (process.returncode, b"things have changed" in err) == (1, True)


async def test_a_dry_run_never_orders_whatever_else_is_said(eco: Eco, config: Path, registry: Registry) -> None:
    result = await eco("recover", "--lost", "n2", "--yes", "--dry-run", "--config", config)

    assert result.exit_code == 0
    assert (await registry.look()).orders == ()


async def test_with_the_agent_stopped_the_order_is_written_all_the_same(
    eco: Eco, config: Path, registry: Registry
) -> None:
    result = await eco("recover", "--lost", "n2", "--lost", "n3", "--yes", "--no-follow", "--config", config)

    assert result.exit_code == 0, result.stderr
    assert "written without this node's agent" in result.stdout
    (order,) = (await registry.look()).orders
    assert (order.number, order.lost) == (2, (("n2", "i-n2"), ("n3", "i-n3")))
    assert order.by.endswith("n1")


async def test_the_agent_of_this_node_writes_it_where_one_runs(
    eco: Eco, config: Path, group: list[FakeAgent], tmp_path: Path
) -> None:
    (tmp_path / "data/eco").mkdir(parents=True)
    (tmp_path / "data/eco/operator.token").write_text("secret")
    order = {"number": 2, "seq": 1, "nonce": "n", "by": "root on n1", "at": "", "lost": [["n2", "i-n2"]]}
    group[0].answers["/recover"] = Response(200, json.dumps({"done": "written", "order": order}).encode())

    result = await eco("recover", "--lost", "n2", "--yes", "--no-follow", "--config", config)

    assert result.exit_code == 0, result.stderr
    (asked,) = [request for request in group[0].asked if request.path == "/recover"]
    assert asked.headers["authorization"] == "Bearer secret"
    assert json.loads(asked.body)["lost"] == [["n2", "i-n2"]]
    assert "its journal says so" in result.stdout


async def test_what_the_agent_refuses_is_not_written_past_it(
    eco: Eco, config: Path, group: list[FakeAgent], registry: Registry, tmp_path: Path
) -> None:
    (tmp_path / "data/eco").mkdir(parents=True)
    (tmp_path / "data/eco/operator.token").write_text("secret")
    group[0].answers["/recover"] = Response(409, b'{"error": "number 2 is founded already"}')

    result = await eco("recover", "--lost", "n2", "--yes", "--config", config)

    assert result.exit_code == 1
    assert "number 2 is founded already" in result.stderr
    assert (await registry.look()).orders == ()


async def test_a_refusal_shows_the_picture_too(eco: Eco, config: Path, registry: Registry) -> None:
    result = await eco("recover", "--lost", "n1", "--yes", "--config", config)

    assert result.exit_code == 1
    assert "n1    WAITING_FOR_QUORUM" in result.stdout
    assert "n1 reports (WAITING_FOR_QUORUM), and holds its data" in result.stderr
    assert (await registry.look()).orders == ()


async def test_programs_get_the_picture_and_the_order(eco: Eco, config: Path) -> None:
    shown = json.loads((await eco("recover", "--config", config, "-o", "json")).stdout)
    given = json.loads((await eco("recover", "--lost", "n3", "--yes", "-c", config, "-o", "json")).stdout)

    assert (shown["number"], shown["order"]) == (2, None)
    assert [node["situation"] for node in shown["nodes"]] == ["WAITING_FOR_QUORUM", "", ""]
    assert given["order"]["lost"] == [["n3", "i-n3"]]


async def test_it_follows_until_the_new_generation_serves(
    eco: Eco, config: Path, group: list[FakeAgent], registry: Registry
) -> None:
    following = asyncio.ensure_future(eco("recover", "--lost", "n2", "--lost", "n3", "--yes", "--config", config))
    await wait_until(lambda: ordered(registry), 20.0, "the order is in the registry")
    voter = Voter("n1", "9", ("http://n1:2380",), "i9", "n1")
    await registry.found(
        2,
        founders=(voter,),
        token=TOKEN,
        cluster_id="c2",
        origin=Origin.SURVIVOR,
        evidence="by order",
        owner="",
        nonce="m",
    )
    group[0].document |= {"generation": 2, "serving": True, "situation": "SERVING", "because": "serving"}

    result = await following

    assert result.exit_code == 0
    assert "registry: generation 2 was founded by n1: by order" in result.stdout
    assert result.stdout.endswith("Generation 2 serves.\n")


async def test_a_burnt_number_ends_the_following(eco: Eco, config: Path, registry: Registry) -> None:
    following = asyncio.ensure_future(eco("recover", "--lost", "n2", "--yes", "--config", config))
    await wait_until(lambda: ordered(registry), 20.0, "the order is in the registry")
    await registry.burn(2, evidence="n2 is back", nonce="b")

    result = await following

    assert result.exit_code == 1
    assert "number 2 was burnt by n1: n2 is back" in result.stdout


async def test_a_store_that_cannot_be_read_is_said(eco: Eco, config: Path, tmp_path: Path) -> None:
    (tmp_path / "store/test/charters/00000001.json").write_bytes(b"{}")

    result = await eco("recover", "--lost", "n2", "--yes", "--config", config)

    assert result.exit_code == 1
    assert "nothing can be ordered: the registry is not known" in result.stderr


# ------------------------------------------------------------------ with no agent running


@pytest.fixture
def stopped(tmp_path: Path, addresses: Addresses, registry: Registry) -> Path:  # noqa: ARG001 -- it is to be there
    """The configuration of n1, whose agent does not run, nor any other."""
    return configure(tmp_path, [FakeAgent(name, at) for name, at in zip(NAMES, addresses.several(3), strict=True)])


@pytest.fixture
def disk(tmp_path: Path) -> Path:
    """The data directory of n1, as its agent has left it: the log reaches to 2/900."""
    directory, log = EtcdDirectory(tmp_path / "data", "n1"), Writer(member=1, cluster=0xC1)
    directory.open()
    directory.stamp("test", Stamp("n1", "11111111", "22222222", generation=1, member_id="1", started=True))
    log.entry(2, 900)
    log.save(directory.path / "member" / "wal")
    directory.close()
    return directory.path


async def test_the_disk_of_this_machine_speaks_for_its_stopped_agent(eco: Eco, stopped: Path, disk: Path) -> None:
    before = fingerprint(disk)

    result = await eco("recover", "--lost", "n2", "--lost", "n3", "--dry-run", "--config", stopped)

    assert result.exit_code == 0, result.stderr
    assert "Generation 2 would begin from the log of n1 (generation 1, last entry 2/900)" in result.stdout
    assert "the agents go on by themselves, once they are started" in result.stdout
    assert fingerprint(disk) == before


async def test_so_it_does_when_its_data_is_frozen(eco: Eco, stopped: Path, disk: Path) -> None:
    stamp = Stamp("n1", "11111111", "22222222", generation=1, member_id="1", started=True, pledge=Pledge(2, ()))
    (disk / "eco" / "stamp.json").write_bytes(dump(stamp))
    before = fingerprint(disk)

    result = await eco("recover", "--lost", "n2", "n3", "--dry-run", "--config", stopped)

    assert "Generation 2 would begin from the log of n1 (generation 1, last entry 2/900)" in result.stdout
    assert fingerprint(disk) == before


async def test_so_it_does_when_all_that_it_has_is_set_aside(eco: Eco, stopped: Path, disk: Path) -> None:
    aside = disk / "eco" / "old" / "20260101T000000Z-g1-removed"
    aside.mkdir(parents=True)
    (disk / "member").rename(aside / "member")
    (disk / "eco" / "stamp.json").rename(aside / "stamp.json")
    before = fingerprint(disk)

    shown = json.loads((await eco("recover", "--config", stopped, "-o", "json")).stdout)

    assert shown["source"].startswith(f"the data set aside as {aside.name} of n1")
    assert fingerprint(disk) == before


async def test_a_swap_that_was_cut_short_on_this_machine_is_left_to_its_agent(
    eco: Eco, stopped: Path, disk: Path
) -> None:
    side = Side(2, "33333333", TOKEN, Origin.NOTHING, "", bump=False, swapping=True)
    stamp = Stamp("n1", "11111111", "22222222", generation=1, member_id="1", pledge=Pledge(2, ()), side=side)
    (disk / "eco" / "stamp.json").write_bytes(dump(stamp))
    shutil.rmtree(disk / "member")

    result = await eco("recover", "--accept-data-loss", "--yes", "--config", stopped)

    assert result.exit_code == 1
    assert "its agent was putting generation 2 in its place: start it" in result.stderr


async def test_a_database_of_this_machine_that_is_garbage_is_told_before_the_others_are_given_up(
    eco: Eco, stopped: Path, disk: Path
) -> None:
    (disk / "member" / "snap").mkdir()
    (disk / "member" / "snap" / "db").write_bytes(b"garbage" * 9000)

    shown = json.loads(
        (await eco("recover", "--lost", "n2", "n3", "--dry-run", "--config", stopped, "-o", "json")).stdout
    )

    assert shown["nodes"][0]["holding"] == "damaged"
    assert "the data of n1 is damaged" in shown["loss"]


async def test_the_disk_of_this_machine_is_awaited_in_a_whole_sentence(eco: Eco, stopped: Path, disk: Path) -> None:
    (disk / "eco" / "stamp.json").unlink()
    (segment,) = (disk / "member" / "wal").glob("*.wal")
    segment.write_bytes(b"garbage" * 9000)

    shown = json.loads((await eco("recover", "--config", stopped, "-o", "json")).stdout)

    assert "awaiting n1 (whose d" in shown["obstacle"]


@pytest.mark.usefixtures("disk")
async def test_the_disk_of_this_machine_is_not_offered_to_be_given_up(eco: Eco, stopped: Path) -> None:
    shown = json.loads((await eco("recover", "--config", stopped, "-o", "json")).stdout)
    refused = await eco("recover", "--lost", "n1", "--yes", "--config", stopped)

    assert [remedy.partition(":")[0] for remedy in shown["remedies"]] == ["--lost n2", "--lost n3"]
    assert refused.exit_code == 1
    assert "n1 is this machine, and its disk holds its data" in refused.stderr


async def test_an_empty_disk_of_this_machine_says_nothing_and_stays_empty(
    eco: Eco, stopped: Path, tmp_path: Path
) -> None:
    (tmp_path / "data").mkdir()

    shown = json.loads((await eco("recover", "--config", stopped, "-o", "json")).stdout)

    assert shown["nodes"][0]["holding"] == ""
    assert shown["remedies"][0].startswith("--lost n1")
    assert list((tmp_path / "data").iterdir()) == []


async def test_without_a_look_at_the_disk_of_this_machine_nothing_is_concluded(
    eco: Eco, stopped: Path, disk: Path, registry: Registry
) -> None:
    (disk / "eco" / "stamp.json").write_text("{")

    result = await eco("recover", "--lost", "n2", "--lost", "n3", "--yes", "--config", stopped)

    assert result.exit_code == 1
    assert "Nothing can be concluded: what this machine's disk holds is not known" in result.stdout
    assert not await ordered(registry)


def test_a_disk_that_only_the_agents_user_may_read_is_said_to_be_that(disk: Path) -> None:
    disk.chmod(0)
    me = os.geteuid()
    o = Observation(0.0, "", "test", Unknown(""), Unknown(""), Stopped(), Unknown(""))

    try:
        os.seteuid(me or 65534)  # root may read everything
        seen = told(o, "n1", disk)
    finally:
        os.seteuid(me)
        disk.chmod(0o700)

    assert seen == Unknown(f"{disk} is another user's: run this as root, or as the agent's user")


async def test_an_order_is_taken_back(eco: Eco, config: Path, registry: Registry) -> None:
    await eco("recover", "--lost", "n2", "--yes", "--no-follow", "--config", config)
    shown = await eco("recover", "--withdraw", "--dry-run", "--output", "json", "--config", config)
    assert json.loads(shown.stdout)["withdrawn"] is False
    assert (await eco("recover", "--withdraw", "--lost", "n3", "--config", config)).exit_code == 2
    assert len((await registry.look()).charters) == 1

    result = await eco("recover", "--withdraw", "--config", config)

    assert result.exit_code == 0, result.stderr
    assert (await registry.look()).charters[-1].verdict is Verdict.BURNS
    again = await eco("recover", "--withdraw", "--config", config)
    assert (again.exit_code, "no order stands" in again.stderr) == (1, True)


async def test_an_empty_name_of_a_snapshot_orders_nothing(eco: Eco, config: Path, registry: Registry) -> None:
    result = await eco("recover", "--from", "", "--accept-data-loss", "--yes", "--config", config)

    assert result.exit_code == 2
    assert not await ordered(registry)


@pytest.mark.parametrize("flags", [(), ("--lost", "n3", "--birth-without", "n1")])
async def test_a_name_without_a_flag_that_explains_it_is_not_taken_for_lost(eco: Eco, flags: tuple[str, ...]) -> None:
    result = await eco("recover", *flags, "n2", "--yes")

    assert "n2 needs a flag of its own" in result.stderr


@pytest.fixture
async def north(registry: Registry) -> None:
    await registry.repair((await registry.look()).registry_id, "north")


@pytest.fixture
def foreign(config: Path, north: None) -> Path:  # noqa: ARG001 -- it is to be there
    """Of the group south, in the store of north."""
    config.write_text(config.read_text().replace("provider: static", "provider: static\n    identity: south"))
    return config


@pytest.mark.parametrize("flags", [("--lost", "n2", "n3", "--yes"), ("--accept-data-loss", "--yes"), ("--withdraw",)])
async def test_nothing_is_ordered_in_another_groups_store(
    eco: Eco, foreign: Path, tmp_path: Path, flags: tuple[str, ...]
) -> None:
    before = fingerprint(tmp_path / "store")

    result = await eco("recover", "--config", foreign, *flags)

    assert result.exit_code == 1
    assert "the registry belongs to north, this group is south" in result.stderr
    assert fingerprint(tmp_path / "store") == before


@pytest.mark.parametrize("flags", [("--lost", "n2", "n3", "--yes"), ("--accept-data-loss", "--yes"), ("--withdraw",)])
async def test_nothing_is_ordered_in_another_clusters_store_where_no_group_has_a_name(
    eco: Eco, config: Path, group: list[FakeAgent], tmp_path: Path, flags: tuple[str, ...]
) -> None:
    assert (await eco("recover", "--config", config, "--lost", "n2", "--yes", "--no-follow")).exit_code == 0
    group[0].document = waiting("n1", situation="ALIEN", incarnation="x", registry_id="another", cluster_id="c9")
    before = fingerprint(tmp_path / "store")

    result = await eco("recover", "--config", config, "--no-follow", *flags)

    assert fingerprint(tmp_path / "store") == before, result.output
    assert result.exit_code == 1
    assert "the data of n1 is of another cluster than this store's" in result.stderr


async def test_a_node_with_another_clusters_data_keeps_no_survivor_from_an_order(
    eco: Eco, config: Path, group: list[FakeAgent], registry: Registry
) -> None:
    group[1].document = waiting("n2", situation="ALIEN", incarnation="x", registry_id="another", cluster_id="c9")
    server = await serve(group[1].address.host, group[1].address.status_port, group[1])

    result = await eco("recover", "--config", config, "--lost", "n3", "--yes", "--no-follow")
    await server.close()

    assert await ordered(registry), result.output


@pytest.mark.parametrize(("flags", "code"), [((), 3), (("--dry-run", "--yes"), 0)])
async def test_a_store_is_not_taken_over_before_that_is_confirmed(
    eco: Eco, foreign: Path, registry: Registry, flags: tuple[str, ...], code: int
) -> None:
    result = await eco("recover", "--config", foreign, "--take-over", *flags)

    assert result.exit_code == code
    assert "--take-over: if you know that north has ended" in result.stdout
    assert "Records and backups would pass from north to south" in result.stdout
    assert (await registry.look()).owner == "north"


@pytest.mark.parametrize("registry_id", ["another", ""], ids=["of eco", "plain"])
async def test_nodes_with_another_clusters_data_take_no_store(
    eco: Eco, foreign: Path, group: list[FakeAgent], registry_id: str
) -> None:
    group[0].document = waiting("n1", registry_id=registry_id, cluster_id="c9")

    result = await eco("recover", "--config", foreign, "--take-over", "--dry-run")

    assert (result.exit_code, "the data of n1 is of another cluster than this store's" in result.stderr) == (1, True)


async def test_nor_does_a_machine_whose_disk_cannot_be_read(
    eco: Eco, foreign: Path, group: list[FakeAgent], disk: Path
) -> None:
    group[0].document = {}
    (disk / "eco" / "stamp.json").write_text("{")

    result = await eco("recover", "--config", foreign, "--take-over", "--dry-run")

    assert result.exit_code == 1
    assert "nothing can be taken over: what this machine's disk holds is not known" in result.stderr


@pytest.mark.parametrize(
    ("flags", "said"), [((), "a name only by asg.identity"), (("--lost", "n2"), "it stands alone")]
)
async def test_a_takeover_that_means_nothing_is_refused(
    eco: Eco, config: Path, flags: tuple[str, ...], said: str
) -> None:
    result = await eco("recover", "--config", config, "--take-over", "--yes", *flags)

    assert (result.exit_code != 0, said in result.stderr) == (True, True)
