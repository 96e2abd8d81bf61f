from __future__ import annotations

import dataclasses
import json
import os
import shutil
import socket
import time
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.cli.doctor import machine, world
from eco.cli.doctor.finding import Mark
from eco.config import load
from eco.errors import Refused
from eco.registry import Registry
from eco.testing import MemoryStore
from eco.tls import issuing
from snapshot.file import FileStore
from tests.cli.conftest import FakeAgent, configure
from tests.users import AGENT, agents_directory, as_agent, needs_two_users

if TYPE_CHECKING:
    from pathlib import Path

    from eco.etcd.install import Binaries
    from tests.cli.conftest import Eco
    from tests.support import Addresses


async def test_a_machine_that_has_everything_is_fine_and_stays_as_it_was(
    eco: Eco, tmp_path: Path, addresses: Addresses, trio: list[FakeAgent], etcd_binaries: Binaries
) -> None:
    me = FakeAgent("me", addresses.fresh())
    path = configure(tmp_path, [me, *trio[:2]])

    result = await eco("doctor", "--config", path)

    assert (result.exit_code, "WRONG" in result.stdout) == (0, False), result.stdout
    for line in (
        f"ok      etcd: {etcd_binaries.version} at ",
        "ok      store: it lists, reads, replaces, deletes, and creates only what is not there",
        "ok      provider: 3 of 3 wanted nodes: me, n1, n2",
        "ok      peer n1: its agent answers at",
    ):
        assert line in result.stdout
    assert "are free on" in result.stdout
    assert [each for each in (tmp_path / "store").rglob("*") if each.is_file()] == []
    assert not (tmp_path / "data").exists()


@needs_two_users
def test_a_data_directory_below_one_that_is_closed_is_told(tmp_path: Path, addresses: Addresses) -> None:
    """Debian's is `/var/lib/etcd/default`, and only etcd's user may look into `/var/lib/etcd`."""
    config = load(configure(tmp_path, [FakeAgent("a", addresses.fresh())]))
    tmp_path.chmod(0o700)
    assert next(machine.disk(config)).mark is Mark.FINE

    with as_agent():
        (found,) = machine.disk(config)

    assert found.mark is Mark.WRONG
    assert "run this as the agent's user" in found.remedy


@needs_two_users
def test_a_data_directory_that_the_agent_may_not_make_is_to_be_made_for_it(
    tmp_path: Path, addresses: Addresses
) -> None:
    with agents_directory() as lib:
        os.chown(lib, 0, 0)
        lib.chmod(0o755)
        etcd = {"data-dir": str(lib / "etcd")}
        config = load(configure(tmp_path, [FakeAgent("a", addresses.fresh())], etcd=etcd))
        assert next(machine.disk(config)).mark is Mark.FINE

        with as_agent():
            (found,) = machine.disk(config)

    assert found.mark is Mark.WRONG
    assert found.remedy.endswith(f"install -d -o {AGENT} -m 700 {lib}/etcd")


def test_data_one_level_off_is_told_unless_the_node_has_its_own(tmp_path: Path, addresses: Addresses) -> None:
    config = load(configure(tmp_path, [FakeAgent("a", addresses.fresh())]))
    member = config.etcd.data_dir / "default" / "member"
    (member / "wal").mkdir(parents=True)
    (member / "wal" / f"{0:016x}-{0:016x}.wal").touch()

    found = next(machine.disk(config))

    assert (found.mark, str(member) in str(found)) == (Mark.WRONG, True)
    shutil.copytree(member, config.etcd.data_dir / "member")
    assert next(machine.disk(config)).mark is Mark.FINE


def debian(root: Path) -> Path:
    """The script that dpkg keeps of etcd-server, from its installation to its purge."""
    script = root / "var/lib/dpkg/info/etcd-server.postrm"
    script.parent.mkdir(parents=True)
    script.write_text('if [ "$1" = "purge" ]; then\n\trm -rf /var/lib/etcd || true\nfi\n')
    return script


@pytest.mark.parametrize(
    ("data", "store", "lost"),
    [
        ("var/lib/etcd", "mnt/eco", "the data directory"),
        ("link/default", "mnt/eco", "the data directory"),
        ("srv/etcd", "var/lib/etcd/store", "the store"),
        ("var/lib/etcd/default", "var/lib/etcd/store", "the data directory and the store"),
    ],
)
def test_what_a_purge_of_debians_package_would_delete_is_told_until_its_script_is_gone(
    tmp_path: Path, addresses: Addresses, data: str, store: str, lost: str
) -> None:
    script = debian(tmp_path)
    (tmp_path / "link").symlink_to("var/lib/etcd")
    places = {"etcd": {"data-dir": str(tmp_path / data)}, "snapshot": {"provider": "file", "dir": store}}
    config = load(configure(tmp_path, [FakeAgent("a", addresses.fresh())], **places))

    (found,) = machine.package(config, tmp_path)

    assert (found.mark, f"with {lost}," in found.says, f"rm {script}" in found.remedy) == (Mark.ADVICE, True, True)
    script.unlink()
    assert not list(machine.package(config, tmp_path))


def test_debians_package_is_not_minded_where_its_purge_deletes_nothing_of_ours(
    tmp_path: Path, addresses: Addresses
) -> None:
    debian(tmp_path)
    etcd = {"data-dir": str(tmp_path / "var/lib/etcd-eco")}

    config = load(configure(tmp_path, [FakeAgent("a", addresses.fresh())], etcd=etcd))

    assert not list(machine.package(config, tmp_path))


async def test_beside_its_agent_the_doctor_does_not_mind_busy_ports(
    eco: Eco, tmp_path: Path, trio: list[FakeAgent]
) -> None:
    result = await eco("doctor", "--config", configure(tmp_path, trio))
    assert "ok      agent: it runs, and answers at" in result.stdout
    assert "ports" not in result.stdout


async def test_whatever_is_wrong_comes_with_its_remedy(eco: Eco, tmp_path: Path, addresses: Addresses) -> None:
    mine, gone = addresses.several(2)
    path = configure(tmp_path, [FakeAgent("a", mine), FakeAgent("b", gone)])
    with socket.create_server((mine.host, mine.client_port)):
        result = await eco("doctor", "--config", path, "--output", "json")

    assert result.exit_code == 1
    document = json.loads(result.stdout)
    found = {finding["topic"]: finding for finding in document["findings"] if finding["mark"] != "fine"}
    assert document["ok"] is False
    assert [topic for topic, finding in found.items() if finding["mark"] == "wrong"] == ["ports"]
    assert all(finding["remedy"] for finding in found.values())
    assert f"{mine.host}:{mine.client_port} (clients)" in found["ports"]["says"]
    assert "start its agent" in found["peer b"]["remedy"]
    assert "odd number" in found["provider"]["remedy"]


async def test_peers_that_keep_the_records_in_another_store_are_told(
    eco: Eco, tmp_path: Path, trio: list[FakeAgent]
) -> None:
    """Each had a directory of its own when it adopted its etcd."""
    path = configure(tmp_path, trio)
    mine = load(path)
    await Registry(mine.store, "test", "n1").repair("r1", "")
    trio[1].document["registry_id"] = "r1"
    assert "another registry" not in (await eco("doctor", "--config", path)).stdout

    trio[2].document["registry_id"] = "r2"
    result = await eco("doctor", "--config", path)

    assert result.exit_code == 1
    said = " ".join(result.stdout.split())
    assert "n3 belong to another registry than the one that this node finds in its store" in said
    assert "give all nodes the same eco.snapshot" in said


async def test_peers_that_have_another_copy_of_the_store_are_told(
    eco: Eco, tmp_path: Path, trio: list[FakeAgent]
) -> None:
    trio[2].document["parted"] = ["n1", "n2"]

    result = await eco("doctor", "--config", configure(tmp_path, trio))

    assert result.exit_code == 1
    assert "n3 has another copy of the store than n1, n2" in " ".join(result.stdout.split())


async def test_an_empty_store_is_not_taken_for_that_of_a_cluster_that_lived_and_nothing_is_put_into_it(
    eco: Eco, tmp_path: Path, trio: list[FakeAgent]
) -> None:
    """Its directory is the bare mount point of a share that went away, say."""
    stamp = tmp_path / "data" / "eco" / "stamp.json"
    stamp.parent.mkdir(parents=True)
    stamp.write_text("{}")
    result = await eco("doctor", "--config", configure(tmp_path, trio))
    assert result.exit_code == 1
    assert "store: it holds nothing of cluster test" in result.stdout
    assert not any((tmp_path / "store").iterdir())


@needs_two_users
async def test_root_leaves_no_directories_in_the_empty_store_of_another_users_agents(
    eco: Eco, tmp_path: Path, trio: list[FakeAgent]
) -> None:
    for place in (tmp_path / "data", tmp_path / "store"):
        place.mkdir()
        os.chown(place, AGENT, AGENT)

    result = await eco("doctor", "--config", configure(tmp_path, trio))

    assert not list((tmp_path / "store").iterdir())
    assert f"sudo -u '#{AGENT}' eco doctor" in result.stdout


async def test_etcd_cannot_start_beside_who_has_the_port_of_its_metrics(
    eco: Eco, tmp_path: Path, addresses: Addresses
) -> None:
    mine = addresses.fresh()
    with socket.create_server((mine.host, 0)) as other:
        port = other.getsockname()[1]
        path = configure(
            tmp_path, [FakeAgent("a", mine)], etcd={"data-dir": str(tmp_path / "data"), "metrics-port": port}
        )
        result = await eco("doctor", "--config", path)
    assert result.exit_code == 1
    assert f"{mine.host}:{port} (etcd's metrics) is not to be had" in " ".join(result.stdout.split())


class Forgetful(MemoryStore):
    """Lets everybody create everything."""

    async def create(self, key: str, data: bytes) -> bool:
        await self.delete(key)
        return await super().create(key, data)


class Shut(MemoryStore):
    """Lets nobody create anything."""

    async def create(self, key: str, data: bytes) -> bool:
        raise Refused(f"403 for {key!r}, {len(data)} bytes")


class Indelible(MemoryStore):
    """Lets nobody replace this."""

    def __init__(self, guarded: str) -> None:
        super().__init__()
        self._guarded = guarded

    async def replace(self, key: str, data: bytes) -> None:
        if key.startswith(self._guarded):
            raise Refused(f"403 for {key!r}")
        await super().replace(key, data)


@pytest.mark.parametrize(
    ("store", "says", "remedy"),
    [
        (Forgetful(), "two clusters could be founded", "another store"),
        (Shut(), "403 for", "give this node the right to create there"),
        (Indelible("test/"), "403 for", "give this node the right to replace there"),
    ],
)
async def test_a_store_that_does_not_keep_its_promise_is_found_out(
    tmp_path: Path, addresses: Addresses, store: MemoryStore, says: str, remedy: str
) -> None:
    config = load(configure(tmp_path, [FakeAgent("a", addresses.fresh())]))

    (finding,) = await world.store(dataclasses.replace(config, store=store))

    assert finding.mark is Mark.WRONG
    assert says in finding.says
    assert remedy in finding.remedy


async def test_a_share_that_is_not_mounted_is_no_matter_of_rights(tmp_path: Path, addresses: Addresses) -> None:
    config, table = load(configure(tmp_path, [FakeAgent("a", addresses.fresh())])), tmp_path / "fstab"
    table.write_text(f"filer:/export {tmp_path}/share nfs4\n")

    (finding,) = await world.store(dataclasses.replace(config, store=FileStore(tmp_path / "share", fstab=table)))

    assert "is not mounted" in finding.says
    assert (finding.mark, finding.remedy) == (Mark.WRONG, "see that its share is mounted and well")


async def test_a_role_that_names_the_beat_alone_is_found_out_before_an_outage(
    tmp_path: Path, addresses: Addresses
) -> None:
    config, store = load(configure(tmp_path, [FakeAgent("a", addresses.fresh())])), Indelible("test/tried.json")
    await Registry(store, "test", "a").greet("incarnation", "nonce")

    (finding,) = await world.store(dataclasses.replace(config, store=store))

    assert (finding.mark, finding.remedy) == (Mark.WRONG, "give this node the right to replace there")
    assert "tried.json" in finding.says
    assert not await store.list("test/doctor/")


async def test_secrets_that_the_store_tells_or_told_are_named_where_there_is_a_lock(
    tmp_path: Path, addresses: Addresses
) -> None:
    (tmp_path / "secret").write_text("long and random")
    bare = load(configure(tmp_path, [FakeAgent("a", addresses.fresh())]))
    config = dataclasses.replace(
        bare, store=MemoryStore(), tls=dataclasses.replace(bare.tls, passphrase_file=tmp_path / "secret")
    )
    registry = Registry(config.store, "test", "a")
    authority = issuing.authority(1, "test", by="a", nonce="n", now=time.time())

    assert await world.locked(bare) == ()
    assert [each.mark for each in await world.locked(config)] == [Mark.FINE]

    await registry.install(authority)
    await registry.share("login", "topsecret")
    (open_,) = await world.locked(config)
    assert (open_.mark, open_.says) == (Mark.ADVICE, "whoever reads the store knows authority 1, login")

    await registry.amend(replace(issuing.locked(authority, b"long and random"), bared=True))
    told = [each.says for each in await world.locked(config)]
    assert told[0].endswith("knows login")
    assert "told authority 1 before" in told[1]


class Examined(MemoryStore):
    """Knows what it lacks."""

    async def lacks(self) -> tuple[str, ...]:
        return ("s3:GetObjectVersion: allow it",)


async def test_rights_that_are_needed_only_some_day_are_asked_for() -> None:
    (finding,) = await world.rights("store", Examined())
    assert (finding.mark, finding.says) == (Mark.WRONG, "s3:GetObjectVersion: allow it")
    assert await world.rights("store", MemoryStore()) == ()


async def test_a_wrong_configuration_is_told_first(eco: Eco, tmp_path: Path) -> None:
    (tmp_path / "eco.yaml").write_text("eco: {}")
    assert (await eco("doctor", "--config", tmp_path / "eco.yaml")).exit_code == 78


async def test_an_etcd_without_its_tools_is_told(
    eco: Eco, tmp_path: Path, addresses: Addresses, etcd_binaries: Binaries
) -> None:
    alone = shutil.copy(etcd_binaries.etcd, tmp_path)
    etcd = {"data-dir": str(tmp_path / "data"), "binary": str(alone)}
    result = await eco(
        "doctor", "--config", configure(tmp_path, [FakeAgent("a", addresses.fresh())], etcd=etcd), PATH=""
    )
    assert "no etcdutl lies beside" in result.stdout
