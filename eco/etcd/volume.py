"""Where on which volume a directory lies, so that a wiped disk can be told from one that is not mounted yet, and from a
directory that was never the right one.

A provider may name the volume, too (a PV's UID, an EBS volume's id), mounted or not; this is what the machine itself
can tell: the filesystem's UUID, the device's name and the path on it, and which machine it is, for those of one image
agree in all the rest. An empty directory in the place of old was wiped; one on another volume is a mount that is
late, and one at another path may be a slip in the configuration, with all data where it was. Where a directory cannot
outlive the machine or the container there is nothing to tell apart, and the identity is "".
"""

from __future__ import annotations

import hmac
import os
import re
from contextlib import suppress
from pathlib import Path

from msgspec import Struct

from eco.etcd.durable import exists, unless_passing

MOUNTS = Path("/proc/self/mountinfo")
UUIDS = Path("/dev/disk/by-uuid")
MACHINE = Path("/etc/machine-id")

_EPHEMERAL = frozenset({"overlay", "aufs", "tmpfs", "ramfs", "rootfs", "devtmpfs", "squashfs", "fuse.fuse-overlayfs"})


class _Mount(Struct, frozen=True):
    """A line of mountinfo (proc_pid_mountinfo(5))."""

    device: str
    root: Path
    """What of the filesystem is mounted: a container sees a directory of it at a path of its own."""
    point: Path
    kind: str
    source: str


def identity(path: Path, mounts: Path = MOUNTS, uuids: Path = UUIDS, machine: Path = MACHINE) -> str:
    """Name the volume that `path` lies on and its place there, or "" where nothing about it is known to be stable.

    Raises `Unavailable`: without a part that could not be read just now, it would be the name of another.
    """
    with suppress(OSError), unless_passing(path):
        place = _place(path, mounts, uuids)
        return place and place + _machine(machine)
    return ""


def _machine(file: Path) -> str:
    """What tells this machine from others, where anything does. Its id is not to be shown as it is (machine-id(5))."""
    secret = b""
    with suppress(OSError), unless_passing(file):
        secret = file.read_bytes().strip()
    return f",machine={hmac.digest(secret, b'eco', 'sha256').hex()[:12]}" if secret else ""


def _place(path: Path, mounts: Path, uuids: Path) -> str:
    stat, fsid, path = path.stat(), os.statvfs(path).f_fsid, path.resolve(strict=True)
    if not exists(mounts):
        return f"fsid={fsid:x},device={stat.st_dev:x},path={path}"
    mount = _mount(mounts.read_text(errors="surrogateescape"), stat.st_dev, path)
    if mount is None or mount.kind in _EPHEMERAL:
        return ""
    place = mount.root / path.relative_to(mount.point)
    if not mount.source.startswith("/dev/"):
        return f"{mount.kind}={mount.source},path={place}"
    uuid = _uuid(mount.source, stat.st_dev, uuids)
    return f"{f'uuid={uuid}' if uuid else f'fsid={fsid:x}'},device={mount.source.removeprefix('/dev/')},path={place}"


def _mount(mountinfo: str, device: int, path: Path) -> _Mount | None:
    """Find the mount of this device that is nearest above `path`; by path alone where a
    filesystem has device numbers of its own, as btrfs has."""
    above = [mount for mount in map(_parsed, mountinfo.splitlines()) if mount and path.is_relative_to(mount.point)]
    number = f"{os.major(device)}:{os.minor(device)}"
    same = [mount for mount in above if mount.device == number]
    return max(same or above, key=lambda mount: len(mount.point.parts), default=None)


def _parsed(line: str) -> _Mount | None:
    head, _, tail = line.partition(" - ")
    before, after = head.split(), tail.split()
    if len(before) < 6 or len(after) < 2:  # noqa: PLR2004 - what the manual page promises at least
        return None
    return _Mount(before[2], Path(_plain(before[3])), Path(_plain(before[4])), after[0], _plain(after[1]))


def _plain(escaped: str) -> str:
    """Undo the octal escapes of blanks in mountinfo."""
    return re.sub(r"\\([0-7]{3})", lambda match: chr(int(match[1], 8)), escaped)


def _uuid(source: str, device: int, uuids: Path) -> str:
    """Find the filesystem's UUID among udev's links, by device number; "" without udev."""
    numbers = {device, _number(Path(source))} - {0}
    with suppress(OSError), unless_passing(uuids):
        return next((link.name for link in sorted(uuids.iterdir()) if _number(link) in numbers), "")
    return ""


def _number(node: Path) -> int:
    """Give a device node's number, 0 for what is none."""
    with suppress(OSError), unless_passing(node):
        return node.stat().st_rdev
    return 0
