"""`eco dev` itself: prepare the directory, then supervise in this process or in one of its own."""

from __future__ import annotations

import asyncio
import signal
import subprocess
import sys
import time
from shlex import quote
from typing import TYPE_CHECKING

from eco.cli.console import say, warn
from eco.cli.dev import control, places, processes
from eco.cli.dev.calling import ME, agents, etcdctl_options, page
from eco.cli.dev.home import last_line
from eco.cli.dev.keeper import Keeper
from eco.cli.dev.screen import Screen
from eco.cli.dev.supervisor import GRACE, Supervisor
from eco.cli.survey import answers, ask_all, verdict
from eco.cli.tls.issuing import issue
from eco.config import load
from eco.errors import EcoError, Unavailable
from eco.tls.names import Role

if TYPE_CHECKING:
    from eco.cli.dev.home import Home
    from eco.core.model import Instance

BIRTH = 60.0
"""Seconds a detached start waits for the cluster to serve."""
SILENCE = 10.0
"""Seconds after which who waits for a cluster is told how it stands."""
POLL = 0.1
TRIES = 3
DAYS = 365.0
"""For which my certificate is good; each start makes a new one."""


def prepare(home: Home, size: int, base: str, *, fresh: bool, plain: bool) -> None:
    """Make the group, or find the one that is there. Raises `EcoError`: an address is taken."""
    if fresh:
        asyncio.run(_wipe_leftovers(home))
        home.clear()
    if home.group_file.exists():
        listing = home.listing()
        _refuse_taken(home, listing.instances, "begin another cluster, with --dir and --base-address")
    else:
        _refuse_taken(home, places.row(size, base), "start elsewhere, with --base-address")
        listing = home.found(size, base, plain=plain)
    for instance in listing.instances:
        home.furnish(instance)
    if home.papers.is_dir() and listing.instances:
        config = load(home.node(listing.instances[0].name).config)
        asyncio.run(issue(config, ME, Role.OPERATOR, DAYS, home.papers))


def _refuse_taken(home: Home, instances: tuple[Instance, ...], otherwise: str) -> None:
    """Raise `EcoError` when another program listens where one of these is to."""
    running = home.running()  # what a dead supervisor left behind is taken over, and may keep its addresses
    taken = [place for each in instances if each.name not in running for place in places.busy(each)]
    if not taken:
        return
    free = places.free_base(len(instances))
    raise EcoError(
        f"{', '.join(taken)} is in use by another program: stop it (another etcd?)"
        + (f", or {otherwise} {free}" if free else "")
    )


def preface(home: Home) -> str:
    """How to use the cluster, said before it starts."""
    instances = home.listing().instances
    names = ", ".join(f"{each.name} {each.address}" for each in instances)
    first = home.node(instances[0].name if instances else "NODE")
    exports = [f"export ETCDCTL_{name.upper()}={quote(value)}" for name, value in etcdctl_options(home).items()]
    return (
        f"Cluster in {home.root}: {names}\n"
        "  use it    eco dev etcdctl put a b, or any client with\n"
        + "".join(f"            {line}\n" for line in exports)
        + "  hurt it   eco dev kill|pause|wipe|terminate NODE, eco dev add\n"
        "  watch it  eco dev status, the page in a browser that it links to, and agent.log of each node\n"
        "  end it    eco dev stop, or Ctrl-C here; the data stays for the next `eco dev`\n"
        f"From another directory: export ECO_DEV_DIR={quote(str(home.root))}\n"
        f"eco doctor, top, tls and the like as a node: export ECO_CONFIG={quote(str(first.config))}\n"
    )


async def supervise(home: Home) -> None:
    """Run the cluster until a signal or an order ends it."""
    screen = Screen(home)
    supervisor = Supervisor(home, screen.tell)
    loop = asyncio.get_running_loop()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        loop.add_signal_handler(number, supervisor.stop)
    with control.listener(home) as sock:
        server = await control.serve(sock, supervisor.perform)
        beside = [asyncio.create_task(work) for work in (screen.show(), _end_with(home, supervisor))]
        try:
            await supervisor.run()
        finally:
            for task in beside:
                task.cancel()
            server.close()


async def _end_with(home: Home, supervisor: Supervisor) -> None:
    """Who deletes the directory ends the cluster: nobody could find it any more, and it would keep its addresses."""
    while home.group_file.exists():  # noqa: ASYNC110 — nobody tells of it
        await asyncio.sleep(1.0)
    supervisor.stop()


def detach(home: Home) -> str:
    """Supervise in a process of its own; returns a sentence when the cluster serves.

    Raises `EcoError` when the process ends, or the cluster does not serve in time.
    """
    with home.log.open("ab") as log:
        child = subprocess.Popen(  # noqa: S603  # this very program
            (sys.executable, "-P", "-m", "eco.cli", "dev", "--dir", str(home.root)),
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            cwd=home.root,
            start_new_session=True,
        )
    deadline, sentence, told = time.monotonic() + BIRTH, "starting", time.monotonic()
    while child.poll() is None:
        if _has_begun(home):  # before that a dead supervisor's agents may answer, and my certificate is replaced
            survey = asyncio.run(ask_all(agents(home)))
            healthy, sentence = verdict(survey, vacancies=True)
            if healthy:
                link = page(home, survey)
                shown = f"\npage for a browser: {link}" if link else ""
                return (
                    f"{home.listing().shortfall or sentence}; it goes on in the background (process {child.pid}){shown}"
                )
        if time.monotonic() > deadline:
            raise EcoError(
                f"after {BIRTH:g} s still {sentence}; it goes on trying, see {home.log} and `eco dev status`"
            )
        if time.monotonic() > told + SILENCE:
            warn(f"still {sentence}")
            told = time.monotonic()
        time.sleep(POLL)
    raise EcoError(f"it ended at once: {last_line(home.log)}; see {home.log}")


def _has_begun(home: Home) -> bool:
    """Whether the supervisor has started every agent."""
    try:
        nodes = control.ask(home, control.Order(control.Verb.STATUS))["nodes"]
    except EcoError:
        return False
    return {each["name"] for each in nodes if each["agent_pid"]} == {each.name for each in home.listing().instances}


def await_quorum(home: Home) -> None:
    """Wait until most nodes serve: one that was hurt just now recovers first. Not for ever: its agents say why not.

    Raises `EcoError` where nothing runs.
    """
    if not home.running():
        control.ask(home, control.Order(control.Verb.STATUS))  # for its error, unless a supervisor is starting them
    deadline, told = time.monotonic() + BIRTH, False
    while time.monotonic() < deadline:
        survey = asyncio.run(ask_all(agents(home)))
        if 2 * sum(answer.serving for answer in answers(survey)) > len(survey):
            return
        if not told:
            warn(f"{verdict(survey)[1]}: waiting until most do")
            told = True
        time.sleep(POLL)


def await_end(home: Home) -> bool:
    """Wait until the supervisor has ended; whether it did in the time it may take."""
    deadline = time.monotonic() + GRACE + BIRTH
    while processes.held(home.lock):
        if time.monotonic() > deadline:
            return False
        time.sleep(POLL)
    return True


def end_leftovers(home: Home) -> str:
    """End what a supervisor that died left running; says what that was. Raises `EcoError` when another begins."""

    async def end() -> None:
        await asyncio.gather(*(Keeper(node, say).end_leftovers(GRACE) for node in home.nodes()))

    left = home.running()
    if not left:
        return f"nothing runs in {home.root}"
    with home.hold():
        for _ in range(TRIES):  # who ends while it starts an etcd leaves one that it has not noted yet
            asyncio.run(end())
            if not (still := home.running()):
                return f"{', '.join(left)} had been left running: stopped"
    raise Unavailable(f"{', '.join(still)} still runs: try again, or end what works in {home.root} by hand")


async def _wipe_leftovers(home: Home) -> None:
    """Kill what a supervisor that died left running, and delete its data."""
    for node in home.nodes():
        keeper = Keeper(node, say)
        await keeper.clean_up()
        await keeper.wipe()
