from __future__ import annotations

import asyncio
import contextlib
import errno
import os
import signal
import subprocess
import sys
import threading
import time
from itertools import pairwise
from pathlib import Path
from typing import TYPE_CHECKING, ClassVar

import pytest
from hypothesis import given
from hypothesis import strategies as st

from eco.errors import Corrupt, Refused, Unavailable
from eco.testing import Place, SharedStoreConformance
from snapshot.file import ABANDONED, LANES, LOCAL_PART, PART, FileStore, _create, _doubt, _in_words, _link
from tests.etcd.stumbling import stumbling
from tests.small_disks import mounted, needs_mount, small_disk
from tests.users import AGENT, agents_directory, as_agent, needs_two_users

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable

    from eco.ports import Store


class TestConformance(SharedStoreConformance):
    crowd: ClassVar[int] = 120  # a directory has no pages, and every create is three fsyncs

    @pytest.fixture
    def place(self, tmp_path: Path) -> Place:
        (tmp_path / "shared" / "store").mkdir(parents=True)
        return Place(FileStore, {"dir": "shared/store"}, tmp_path)

    async def plant(self, place: Place, store: Store, name: str, data: bytes) -> None:  # noqa: ARG002
        (place.base / "shared" / "store" / name).write_bytes(data)


@pytest.fixture
def root(tmp_path: Path) -> Path:
    (tmp_path / "store").mkdir(mode=0o700)
    return tmp_path / "store"


def files(root: Path) -> list[str]:
    return sorted(str(path.relative_to(root)) for path in root.rglob("*") if path.is_file())


def touch(path: Path) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch()


def modes(*places: Path) -> set[str]:
    return {oct(place.stat().st_mode)[-3:] for place in places}


# ---------------------------------------------------------------- crashes

DIE_BEFORE = """
import asyncio, os, signal, sys
from pathlib import Path
from snapshot.file import FileStore
from snapshot.file import _create

def die(event, _):
    if event == sys.argv[2]:
        os.kill(os.getpid(), signal.SIGKILL)

async def main():
    store = FileStore(Path(sys.argv[1]))
    await store.replace("before", b"")  # so that every directory is there
    sys.addaudithook(die)  # the interpreter tells of each system call before it makes it
    await getattr(store, sys.argv[3])("key", b"new")

asyncio.run(main())
"""


def die_before(event: str, method: str, root: Path) -> None:
    run = subprocess.run([sys.executable, "-c", DIE_BEFORE, str(root), event, method], check=False, timeout=60)
    assert run.returncode == -signal.SIGKILL


async def test_a_crash_between_write_and_link_leaves_nothing_visible(root: Path) -> None:
    die_before("os.link", "create", root)

    store = FileStore(root)
    assert len(files(root / ".tmp")) == 1
    assert await store.list("") == ("before",)
    assert await store.read("key") is None
    assert await store.create("key", b"another's")


async def test_a_crash_between_link_and_tidying_leaves_the_whole_object(root: Path) -> None:
    die_before("os.remove", "create", root)

    store = FileStore(root)
    assert await store.list("") == ("before", "key")
    assert await store.read("key") == b"new"
    assert not await store.create("key", b"another's")


async def test_a_crash_before_the_rename_leaves_the_old_object(root: Path) -> None:
    store = FileStore(root)
    await store.create("key", b"old")

    die_before("os.rename", "replace", root)

    assert await store.read("key") == b"old"


async def test_nothing_temporary_stays_behind(root: Path) -> None:
    store = FileStore(root)
    await store.create("key", b"data")
    await store.create("key", b"data")
    await store.replace("key", b"data")
    assert files(root) == ["key"]


async def test_what_only_the_owner_may_see_only_the_owner_can(root: Path) -> None:
    await FileStore(root).create("a/b", b"secret")
    assert modes(root / "a" / "b") == {"600"}
    assert modes(root, root / "a", root / ".tmp") == {"700"}


async def test_an_upload_tidies_up_after_the_dead_and_nobody_else(root: Path) -> None:
    store = FileStore(root)
    await store.create("key", b"data")
    dead, busy = "d" * 32, "b" * 32
    for name, age in ((dead, ABANDONED + 60), (busy, ABANDONED - 60), ("dump.sql", ABANDONED + 60)):
        touch(root / ".tmp" / name)
        os.utime(root / ".tmp" / name, (0, time.time() - age))

    assert await store.upload(parts(b"data"), lambda: "backup")

    assert files(root) == [f".tmp/{busy}", ".tmp/dump.sql", "backup", "key"]


async def test_an_upload_whose_file_was_taken_away_fails(root: Path) -> None:
    """It is not begun anew in the middle: the object would lack its beginning."""
    store = FileStore(root)

    async def robbed() -> AsyncIterator[bytes]:
        yield bytes(PART)
        (temporary,) = (root / ".tmp").iterdir()
        temporary.unlink()
        yield bytes(PART)

    with pytest.raises(Unavailable, match="uploading: No such file"):
        await store.upload(robbed(), lambda: "backup")
    assert files(root) == []


async def test_a_disk_of_this_machine_is_given_little_at_a_time_and_a_server_much(root: Path) -> None:
    written: list[int] = []

    async def watched() -> AsyncIterator[bytes]:
        yield bytes(LOCAL_PART)
        written.extend(file.stat().st_size for file in (root / ".tmp").iterdir())

    assert await FileStore(root).upload(watched(), lambda: "backup")

    assert written == [LOCAL_PART if os.major((root / "backup").stat().st_dev) else 0]


async def test_a_disk_that_holds_an_upload_up_is_given_much_at_a_time(root: Path) -> None:
    """The final snapshot has a minute."""
    sizes: set[int] = set()

    async def hasty() -> AsyncIterator[bytes]:
        for _ in range(200):
            yield bytes(LOCAL_PART)
            sizes.update(file.stat().st_size for file in (root / ".tmp").iterdir())

    assert await FileStore(root).upload(hasty(), lambda: "backup")

    assert max(later - before for before, later in pairwise(sorted(sizes))) > LOCAL_PART


async def parts(*several: bytes) -> AsyncIterator[bytes]:
    for part in several:
        yield part


# ---------------------------------------------------------------- strangers


async def test_files_that_are_no_objects_are_passed_over(root: Path) -> None:
    store = FileStore(root)
    await store.create("a/key", b"")
    for stranger in ("README", ".nfs0000a1", "a/key~", "a/.hidden", "lost found/x"):
        touch(root / stranger)
    assert await store.list("") == ("a/key",)


async def test_backups_of_the_original_operator_are_seen_at_the_root_alone(root: Path) -> None:
    store = FileStore(root)
    assert not await store.originals()
    touch(root / "below" / "a_0000000000000001_etcd.backup")
    (root / "b_0000000000000001_etcd.backup").mkdir()
    assert not await store.originals()
    touch(root / "node-1_00000000000000ff_etcd.backup")
    assert await store.originals() == (("node-1_00000000000000ff_etcd.backup", 0),)


async def test_a_link_that_leads_in_a_circle_is_named(root: Path) -> None:
    link = root / "a_0000000000000001_etcd.backup"
    touch(root / "README")
    link.symlink_to(link)

    with pytest.raises(Unavailable, match=link.name):
        await FileStore(root).originals()


async def test_a_backup_that_the_original_operator_finishes_just_now_hides_no_other(root: Path) -> None:
    store, older, newer = FileStore(root), "a_0000000000000001_etcd.backup", "a_0000000000000002_etcd.backup"
    touch(root / older)

    def save() -> None:
        for number in range(3000):
            touch(root / f"{newer}{number}")
            (root / f"{newer}{number}").rename(root / newer)

    saving = asyncio.create_task(asyncio.to_thread(save))
    missed = 0
    while not saving.done():
        missed += (older, 0) not in await store.originals()

    await saving
    assert missed == 0


async def test_looking_creates_nothing(root: Path) -> None:
    store = FileStore(root)
    assert await store.list("") == ()
    assert await store.read("key") is None
    assert files(root) == []


# ---------------------------------------------------------------- faults


async def until(condition: Callable[[], bool]) -> None:
    async with asyncio.timeout(30):
        while not condition():  # noqa: ASYNC110 — a thread ends, which has no event
            await asyncio.sleep(0.01)


def at_work() -> int:
    return sum(thread.name == "file-store" for thread in threading.enumerate())


async def test_a_hanging_file_system_is_unavailable_in_time_and_holds_few_threads(root: Path) -> None:
    """Opening a pipe that nobody writes to hangs as a dead file server does."""
    store = FileStore(root, deadline=0.1)
    await FileStore(root).create("fine", b"data")
    os.mkfifo(root / "stuck")
    await until(lambda: at_work() == 0)

    for _ in range(LANES + 2):
        with pytest.raises(Unavailable, match=r"gave no answer within 0\.1 s while reading stuck"):
            await store.read("stuck")
    with pytest.raises(Unavailable, match="reading fine"):
        await store.read("fine")
    assert at_work() == LANES

    os.close(os.open(root / "stuck", os.O_WRONLY | os.O_NONBLOCK))  # the server is back
    await until(lambda: at_work() == 0)
    await asyncio.sleep(0)  # the lanes are given back by the loop
    assert await store.read("fine") == b"data"


async def test_a_caller_that_stands_still_for_longer_than_the_deadline_does_not_blame_the_store(root: Path) -> None:
    """As after Ctrl-Z and `fg`. The pipe holds the reading thread for as long as the loop stands still."""
    await FileStore(root).create("fine", b"data")
    os.mkfifo(root / "pipe")

    def stand_still() -> None:
        time.sleep(3.1)
        (root / "pipe").write_bytes(b"data")

    asyncio.get_running_loop().call_soon(stand_still)

    assert await FileStore(root, deadline=3.0).read("pipe") == b"data"


NO_THREADS = """
import asyncio, resource, sys
from pathlib import Path
from eco.errors import Unavailable
from snapshot.file import LANES, FileStore
from snapshot.file import _create

async def main():
    store = FileStore(Path(sys.argv[1]), deadline=2.0)
    soft, hard = resource.getrlimit(resource.RLIMIT_AS)
    resource.setrlimit(resource.RLIMIT_AS, (1 << 20, hard))  # below what is in use: no stack can be had
    said = []
    for _ in range(LANES + 1):
        try:
            await store.read("key")
        except Unavailable as fault:
            said.append(str(fault))
    resource.setrlimit(resource.RLIMIT_AS, (soft, hard))
    print(*said, await store.read("key"), sep="\\n")

asyncio.run(main())
"""


@pytest.mark.skipif(sys.platform != "linux", reason="only there does the limit keep threads from starting")
def test_a_system_that_gives_no_more_threads_is_unavailable_until_it_does(root: Path) -> None:
    ended = subprocess.run([sys.executable, "-c", NO_THREADS, str(root)], capture_output=True, text=True, check=False)

    *said, read = ended.stdout.splitlines()
    assert (read, ended.returncode) == ("None", 0), ended.stderr
    assert len(said) == LANES + 1
    assert all(line.startswith("no thread could be started for the file-store: ") for line in said)


def test_a_hanging_file_system_does_not_keep_the_agent_from_exiting(root: Path) -> None:
    os.mkfifo(root / "stuck")
    program = (
        "import asyncio, pathlib, sys; from snapshot.file import FileStore\n"
        "asyncio.run(FileStore(pathlib.Path(sys.argv[1]), deadline=0.1).read('stuck'))"
    )
    run = subprocess.run(
        [sys.executable, "-c", program, str(root)], check=False, timeout=60, capture_output=True, text=True
    )
    assert run.stderr.splitlines()[-1].startswith("eco.errors.Unavailable"), run.stderr


def test_a_placeholder_that_nothing_is_mounted_on_is_told_from_a_mount(root: Path) -> None:
    assert "is it mounted?" in _doubt(root, root.parent)
    assert _doubt(root, Path("/proc")) == ""


async def test_a_directory_that_is_missing_is_no_empty_store_and_is_not_made(tmp_path: Path) -> None:
    store = FileStore(tmp_path / "store")

    reads = (store.list(""), store.read("test/one"), store.originals(), store.doubt())
    writes = (store.create("test/one", b"1"), store.replace("test/one", b"1"))
    for answer in await asyncio.gather(*reads, *writes, return_exceptions=True):
        assert isinstance(answer, Unavailable)
        assert "store is not there: mount it, or correct eco.snapshot.dir" in str(answer)

    (tmp_path / "store").mkdir()
    assert await store.create("test/one", b"1")


def test_a_directory_that_goes_in_the_midst_of_a_call_is_not_made_either(tmp_path: Path) -> None:
    with pytest.raises(FileNotFoundError):
        _create(tmp_path / "store", "test/one", b"1")

    assert not (tmp_path / "store").exists()


async def test_a_directory_that_vanishes_is_awaited_and_none_is_made_in_its_place(root: Path) -> None:
    store, away = FileStore(root), root.with_name("away")
    await store.create("test/one", b"1")
    assert await store.read("test/one") == b"1"
    await asyncio.to_thread(root.rename, away)

    calls = (store.create("test/two", b"2"), store.replace("test/two", b"2"), store.list(""), store.read("test/one"))
    for call in calls:
        with pytest.raises(Unavailable, match="has vanished: mount it again"):
            await call
    assert files(root.parent) == ["away/test/one"]

    await asyncio.to_thread(away.rename, root)
    assert await store.read("test/one") == b"1"
    assert await store.create("test/two", b"2")


@needs_mount
async def test_the_directory_that_an_unmounted_share_leaves_is_no_empty_store(root: Path) -> None:
    store, share = FileStore(root), root.with_name("share")
    with small_disk(share, "1m"):
        with mounted(share, root):
            await store.create("test/one", b"1")

        calls = (store.create("test/two", b"2"), store.list(""), store.read("test/one"), store.originals())
        for call in calls:
            with pytest.raises(Unavailable, match="has vanished: mount it again"):
                await call
        assert files(root) == []

        with mounted(share, root):
            assert await store.list("") == ("test/one",)


@needs_mount
async def test_a_share_that_is_mounted_late_is_the_store(root: Path) -> None:
    store = FileStore(root)
    await store.create("test/mine", b"1")

    with small_disk(root, "1m"):
        assert await store.list("") == ()


@needs_mount
async def test_what_is_answered_while_the_share_goes_away_does_not_count(root: Path) -> None:
    """A pipe holds the call where the test wants it."""
    store = FileStore(root)
    with contextlib.ExitStack() as share:
        share.enter_context(small_disk(root, "1m"))
        os.mkfifo(root / "pipe")
        reading = asyncio.create_task(store.read("pipe"))

        with await asyncio.to_thread((root / "pipe").open, "wb"):
            share.close()

    with pytest.raises(Unavailable, match="has vanished"):
        await reading


async def test_a_link_that_leads_to_itself_is_told(root: Path) -> None:
    await asyncio.to_thread(root.rmdir)
    await asyncio.to_thread(root.symlink_to, root)
    with pytest.raises(Unavailable, match="symbolic links"):
        await FileStore(root).list("")


@needs_mount
@pytest.mark.parametrize("below", ["", "eco"])
async def test_a_share_that_the_machine_is_to_mount_is_awaited_from_the_start(tmp_path: Path, below: str) -> None:
    point, table = tmp_path / "a share", tmp_path / "fstab"
    point.mkdir()
    table.write_text(f"# shares\n\nfiler:/export {tmp_path}/a\\040share nfs4 _netdev,nofail 0 0\n")
    store = FileStore(point / below, fstab=table)

    for call in (store.list(""), store.create("test/one", b"1")):
        with pytest.raises(Unavailable, match=f"{table} has a share on {point}, which is not mounted"):
            await call
    assert files(point) == []

    with small_disk(point, "1m"):
        (point / below).mkdir(exist_ok=True)
        assert await store.create("test/one", b"1")


async def test_a_share_is_awaited_although_a_call_fails_once(tmp_path: Path) -> None:
    point, table = tmp_path / "share", tmp_path / "fstab"
    point.mkdir()
    table.write_text(f"filer:/export {point} nfs4 _netdev,nofail 0 0\n")
    (tmp_path / "link").symlink_to(point)

    for number in range(30):
        store = FileStore(tmp_path / "link", fstab=table)
        with stumbling(number, tmp_path, ("open", "stat", "lstat")), pytest.raises(Unavailable):
            await store.list("")

        with pytest.raises(Unavailable, match="which is not mounted"):
            await store.create("test/one", b"1")


@pytest.mark.parametrize(
    "line",
    ["#filer:/export {root} nfs4", "/dev/sdb1 {root} ext4", "filer:/export {root}s nfs4", "filer:/x", "\0 \xff"],
)
async def test_other_lines_of_the_table_of_mounts_hold_nothing_back(root: Path, line: str) -> None:
    table = root.with_name("fstab")
    table.write_text(line.format(root=root), encoding="latin-1")

    assert await FileStore(root, fstab=table).create("test/one", b"1")


async def test_a_file_where_a_directory_belongs_is_told(root: Path) -> None:
    await asyncio.to_thread(root.rmdir)
    touch(root)
    store = FileStore(root)
    with pytest.raises(Refused, match="a file stands where a directory belongs"):
        await store.create("key", b"")
    with pytest.raises(Refused, match="a file stands where a directory belongs"):
        await store.list("")


async def test_an_object_below_another_object_is_refused(root: Path) -> None:
    store = FileStore(root)
    await store.create("a", b"")
    with pytest.raises(Refused):
        await store.create("a/b", b"")
    assert await store.read("a/b") is None


async def test_an_object_beyond_a_record_is_corrupt_by_name(root: Path) -> None:
    store = FileStore(root)
    await store.create("big", b"x" * (1 << 20))
    with (root / "big").open("ab") as grown:
        grown.write(b"x")
    with pytest.raises(Corrupt, match="big has more than 1048576 bytes"):
        await store.read("big")


@pytest.mark.parametrize(
    ("number", "kind", "cure"),
    [
        (errno.ENOSPC, Unavailable, "free space"),
        (errno.EDQUOT, Unavailable, "quota"),
        (errno.EIO, Unavailable, "Input/output"),
        (errno.ESTALE, Unavailable, "tale"),
        (errno.EROFS, Refused, "remount it writable"),
        (errno.EACCES, Refused, "read and write access"),
    ],
)
def test_a_fault_of_the_disk_is_told_with_its_cure(number: int, kind: type[Exception], cure: str) -> None:
    told = _in_words(OSError(number, os.strerror(number)), "the directory /mnt/eco failed while creating x")
    assert type(told) is kind
    assert str(told).startswith(f"the directory /mnt/eco failed while creating x: {os.strerror(number)}")
    assert cure in str(told)


def test_a_link_whose_reply_was_lost_is_known_by_its_inode(tmp_path: Path) -> None:
    """An NFS client asks again, and the server answers that the name is taken: by this very link."""
    (tmp_path / "temporary").touch()
    (tmp_path / "taken").touch()
    assert _link(tmp_path / "temporary", tmp_path / "key")
    assert _link(tmp_path / "temporary", tmp_path / "key")
    assert not _link(tmp_path / "temporary", tmp_path / "taken")


def test_a_file_system_that_cannot_link_is_refused(tmp_path: Path) -> None:
    """A directory can be linked nowhere; its errno is that of a file system without links."""
    (tmp_path / "temporary").mkdir()
    with pytest.raises(Refused, match="makes no hard links"):
        _link(tmp_path / "temporary", tmp_path / "key")


# ---------------------------------------------------------------- settings


def test_a_relative_directory_is_beside_the_configuration(tmp_path: Path) -> None:
    store, problems = FileStore.parse({"dir": "registry"}, tmp_path)
    assert isinstance(store, FileStore)
    assert store._root == tmp_path / "registry"
    assert problems == ()
    assert list(tmp_path.iterdir()) == []


def test_everything_wrong_with_the_settings_is_told_at_once() -> None:
    store, problems = FileStore.parse({"bucket": "b", "dir": 7, "prefix": ["x"]}, Path("/etc"))
    assert store is None
    assert [str(problem) for problem in problems] == [
        "snapshot.bucket: b — there is no such setting here; there are dir",
        "snapshot.prefix: <list> — there is no such setting here; there are dir",
        "snapshot.dir: 7 — write a directory on a share of all nodes, such as /mnt/shared/eco",
    ]


def test_a_missing_directory_is_asked_for() -> None:
    _, problems = FileStore.parse({}, Path("/etc"))
    assert [str(problem) for problem in problems] == [
        "snapshot.dir: write a directory on a share of all nodes, such as /mnt/shared/eco"
    ]


WORDS = st.text(st.sampled_from("ab/.~\0\né"))


@given(st.dictionaries(st.sampled_from(["dir", "bucket"]), st.none() | WORDS | st.integers() | st.lists(WORDS)))
def test_any_settings_are_either_a_store_or_problems(settings: dict[str, object]) -> None:
    store, problems = FileStore.parse(settings, Path("/etc"))
    assert (store is None) == bool(problems)


async def test_what_lies_behind_a_link_is_listed_from_above_it(root: Path, tmp_path: Path) -> None:
    """A listing that lacks the snapshots would let an empty cluster be born beside them."""
    (tmp_path / "elsewhere").mkdir()
    (tmp_path / "elsewhere" / "one.json").write_bytes(b"{}")
    (root / "k").mkdir(parents=True)
    (root / "k" / "snapshots").symlink_to(tmp_path / "elsewhere")

    assert await FileStore(root).list("k/") == ("k/snapshots/one.json",)


async def test_a_link_that_leads_nowhere_fails_only_who_looks_behind_it(root: Path, tmp_path: Path) -> None:
    store = FileStore(root)
    assert await store.create("k/cluster.json", b"{}")
    for name in ("k/snapshots", "notes"):
        (root / name).symlink_to(tmp_path / "unmounted")

    assert await store.list("k/") == ("k/cluster.json", "k/snapshots")
    assert await store.originals() == ()
    for prefix in ("k/snapshots/", "k/snapshots/00000001/"):
        with pytest.raises(Unavailable, match=r"k/snapshots is a link to .*unmounted, where nothing is"):
            await store.list(prefix)


async def test_what_cannot_be_looked_at_is_not_listed_as_a_file(root: Path) -> None:
    """It may be a directory. Where a share does not tell with the name, any fault of its server is of this kind."""
    store = FileStore(root)
    assert await store.create("etcd/cluster.json", b"{}")
    (root / "etcd" / "charters").symlink_to("charters")

    with pytest.raises(Unavailable, match="while listing"):
        await store.list("etcd/")


@pytest.mark.parametrize("name", ["lost+found", ".snapshot", "README"])
async def test_what_no_key_leads_through_is_not_looked_at(root: Path, name: str) -> None:
    """A loop of links stands for what may not be entered: root may enter everything else."""
    store = FileStore(root)
    assert await store.create("etcd/cluster.json", b"{}")
    (root / "etcd" / name).symlink_to(name)

    assert await store.list("etcd/") == ("etcd/cluster.json",)


@needs_two_users
async def test_what_a_person_writes_as_root_the_agents_can_read() -> None:
    with agents_directory() as share:
        agents, persons = FileStore(share), FileStore(share)
        with as_agent():
            assert await agents.create("etcd/tls/1.json", b"first")

        assert await persons.create("etcd/orders/2/1.json", b"order")
        await persons.replace("etcd/tls/1.json", b"amended")

        with as_agent():
            assert [await agents.read(key) for key in await agents.list("etcd/")] == [b"order", b"amended"]
            assert await agents.create("etcd/orders/2/2.json", b"another")


@needs_two_users
def test_who_owns_only_the_share_is_given_nothing_of_agents_that_are_root(root: Path) -> None:
    os.chown(root, 65534, 65534)

    assert asyncio.run(FileStore(root).create("etcd/secrets/login.json", b"secret"))

    assert {path.stat().st_uid for path in root.rglob("*")} == {0}


@needs_two_users
async def test_agents_still_write_where_root_was_the_first_to_need_the_temporary_directory() -> None:
    with agents_directory() as share:
        with as_agent():
            (share / "etcd").mkdir()  # as `cp -a old/* .` brings a store back

        assert await FileStore(share).create("etcd/orders/2/1.json", b"order")

        with as_agent():
            assert await FileStore(share).create("etcd/charters/2.json", b"charter")


@needs_two_users
async def test_root_leaves_the_temporary_directory_to_a_group_whose_clusters_share_it() -> None:
    with agents_directory() as share:
        for common in (share, share / ".tmp"):
            common.mkdir(exist_ok=True)
            os.chown(common, 0, os.getegid())
            common.chmod(0o770)
        for user in (AGENT, AGENT - 1):
            with as_agent(user):
                assert await FileStore(share).create(f"of-{user}/charters/1.json", b"charter")
        os.chown(share / f"of-{AGENT}", AGENT, AGENT)

        assert await FileStore(share).create(f"of-{AGENT}/orders/2/1.json", b"order")

        with as_agent(AGENT - 1):
            assert await FileStore(share).create(f"of-{AGENT - 1}/charters/2.json", b"charter")


@needs_two_users
async def test_what_is_closed_to_the_agents_inside_their_directory_is_named() -> None:
    with agents_directory() as share:
        (share / "etcd").mkdir(mode=0o700)

        with as_agent(), pytest.raises(Refused, match=f"Permission denied at {share}/etcd; give"):
            await FileStore(share).list("etcd/")


async def test_a_slow_share_is_given_time_for_what_is_uploaded(root: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    sync, slow = os.fsync, iter([1.5])

    def slowly(file: int) -> None:
        time.sleep(next(slow, 0) if os.fstat(file).st_size >= LOCAL_PART else 0)
        sync(file)

    async def parts() -> AsyncIterator[bytes]:
        yield bytes(LOCAL_PART)

    monkeypatch.setattr(os, "fsync", slowly)

    assert await FileStore(root, deadline=1.0).upload(parts(), lambda: "k/large")
    assert not list(slow)
