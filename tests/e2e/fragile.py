"""An agent that dies, or stands still, right before chosen effects: run in place of `eco`, with nothing of it replaced.

    FRAGILE='{"home": …, "store": …, "signal": …, "only": …}' python fragile.py run --config …

Python itself tells (`sys.addaudithook`) of every file that is about to be opened for writing, linked, renamed
or removed, and of every process that is about to be started. Under SIGKILL what is written is written, so the
moments before each of these are all the states in which a kill can leave a disk or a store. An *effect* is named
by what happens to which path, with whatever is drawn or counted left out, and a stamp by what it says. The first
time that one is about to happen after the file `armed` has appeared, the agent writes its name into `met` and
ends, or stands still, by its own hand: over the supervisor's restarts one life ends at each effect in turn, until
the work is done. `only` is a pattern; effects that do not match pass.
"""

from __future__ import annotations

import json
import os
import re
import signal
import sys
import threading
from dataclasses import dataclass, field
from pathlib import Path

WRITES = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC
DRAWN = re.compile(r"[0-9a-f]{6,}|\d+")
ON_PATHS = {"os.rename", "os.mkdir", "os.remove", "os.rmdir", "os.link", "os.truncate", "shutil.rmtree"}
ON_PROCESSES = {"subprocess.Popen", "os.posix_spawn"}
PROGRAMS = ("etcd", "etcdutl", "etcdctl")
TEMPORARY = ".tmp/"
"""Where a store keeps what has no name yet: nothing there is ever read."""
NOISE = re.compile(r"journal|operator\.token|agent\.lock|alive\.json|tried\.json|greetings|\.log$|\.tmp$|\.new$")
"""What no recovery rests on; and beginnings of files that count only once they are renamed."""


@dataclass
class Fragile:
    """What was planned, and what has been met."""

    home: Path
    roots: tuple[str, ...]
    signal: int
    only: re.Pattern[str]
    busy: threading.local = field(default_factory=threading.local)
    met: set[str] = field(default_factory=set)

    def __post_init__(self) -> None:
        self.met = set(read(self.home / "met"))

    def hook(self, event: str, arguments: tuple[object, ...]) -> None:
        """Look at one event; what this does itself is not an effect."""
        if (event not in ON_PATHS and event not in ON_PROCESSES and event != "open") or getattr(
            self.busy, "now", False
        ):
            return
        self.busy.now = True
        try:
            name = self.name(event, arguments)
            if name and (self.home / "armed").exists():
                self.meet(name)
        finally:
            self.busy.now = False

    @property
    def stamp(self) -> Path:
        return self.home / "data" / "eco" / "stamp.json"

    def name(self, event: str, arguments: tuple[object, ...]) -> str:
        """The effect's name; "" for what is none."""
        if event in ON_PROCESSES:
            what = program(arguments)
            return f"start {what}, stamped {stamped(self.stamp)}" if what else ""
        if event == "open" and not (isinstance(arguments[2], int) and arguments[2] & WRITES):
            return ""
        count = 2 if event in {"os.rename", "os.link"} else 1
        given = [os.fsdecode(one) for one in arguments[:count] if isinstance(one, str | bytes | os.PathLike)]
        paths = [self.place(path) for path in given]
        named = " to ".join(path for path in paths if path and not path.startswith(TEMPORARY))
        if not named or NOISE.search(named):
            return ""
        said = f": {stamped(Path(given[0]))}" if event == "os.rename" and named.endswith("stamp.json") else ""
        return f"{event} {named}{said}"

    def place(self, path: str) -> str:
        for root in self.roots:
            if path.startswith(root):
                return DRAWN.sub("#", path.removeprefix(root))
        return ""

    def meet(self, name: str) -> None:
        """Note it the first time, if it is one of the chosen, and end here."""
        if name not in self.met and self.only.search(name):
            self.met.add(name)
            note(self.home / "met", name)
            # To this very thread: sent to the process, a stop may reach another one first.
            signal.pthread_kill(threading.get_ident(), self.signal)


def program(arguments: tuple[object, ...]) -> str:
    """Which of etcd's programs is started, by ourselves or on a leash; "" for any other."""
    given = arguments[1] if isinstance(arguments[1], list | tuple) else [arguments[0]]
    names = [Path(str(one)).name for one in given]
    own = "" if names and names[0] in PROGRAMS else " on a leash"
    return next((f"{name}{own}" for name in names if name in PROGRAMS), "")


def stamped(file: Path) -> str:
    """What a stamp that is about to be put in its place says, in short."""
    stamp = json.loads(file.read_bytes())
    side = stamp.get("side") or {}
    flags = {"pledge": stamp.get("pledge"), "side": side, "swapping": side.get("swapping"), "join": stamp.get("join")}
    return " ".join((f"generation {stamp['generation']}", *(name for name, value in flags.items() if value)))


def read(file: Path) -> list[str]:
    return file.read_text().splitlines() if file.exists() else []


def note(file: Path, line: str) -> None:
    with file.open("a") as out:
        out.write(f"{line}\n")


# ---------------------------------------------------------------- the safeguards that it may run without


def without_claim() -> None:
    """A create takes the place of whatever is there: nobody ever loses."""
    from snapshot.file import FileStore  # noqa: PLC0415 - not before the hook

    async def create(self: FileStore, key: str, data: bytes) -> bool:
        await self.replace(key, data)
        return True

    setattr(FileStore, FileStore.create.__name__, create)


def without_evidence() -> None:
    """Whoever sees no quorum takes the others for lost, and waits for nobody."""
    from eco.core import reseeding  # noqa: PLC0415

    vars(reseeding).update(breach=lambda *_: "everybody else must be dead", obstacle_to_claim=lambda *_: "")


def without_vetting() -> None:
    """Every step is taken as it was chosen."""
    from eco.core import tick  # noqa: PLC0415

    vars(tick).update(vet=lambda *_: "")


def without_verification() -> None:
    """A snapshot is believed whatever is in it."""
    from eco.snapshots import reading  # noqa: PLC0415

    vars(reading).update(_expect=lambda *_: None)


def main() -> None:
    plan = json.loads(os.environ["FRAGILE"])
    roots = (f"{plan['home']}/data/", f"{plan['store']}/")
    fragile = Fragile(Path(plan["home"]), roots, signal.Signals[plan["signal"]], re.compile(plan["only"]))
    sys.addaudithook(fragile.hook)
    for safeguard in plan["without"]:
        globals()[f"without_{safeguard}"]()
    from eco.cli import main as eco  # noqa: PLC0415 - the hook has to hear of all that it does

    sys.exit(eco())


if __name__ == "__main__":
    main()
