"""The commands of `eco dev`: the first starts the cluster, the others talk to it."""

import asyncio
import ipaddress
import os
import sys
from pathlib import Path
from typing import Annotated, Any

import typer

from eco.cli.argv import CONFIG_VARIABLE
from eco.cli.console import Output, console, fail, say, say_json, warn
from eco.cli.dev import processes, starting
from eco.cli.dev.calling import agents, etcdctl_options, page, uncertified, unspoken
from eco.cli.dev.control import Order, Verb, ask
from eco.cli.dev.home import MOST_NODES, Home
from eco.cli.dev.places import DEFAULT_BASE, can_bind
from eco.cli.exits import Exit
from eco.cli.installing import ensure_etcd
from eco.cli.options import OutputOption
from eco.cli.survey import Survey, answers, ask_all
from eco.cli.table import picture
from eco.cli.text import printable
from eco.cli.watching import document, exit_code
from eco.errors import EcoError

DIRECTORY = Path(".eco-dev")

dev = typer.Typer(invoke_without_command=True, rich_markup_mode="rich")

DirOption = Annotated[
    Path | None,
    typer.Option("--dir", metavar="DIR", envvar="ECO_DEV_DIR", help="The cluster's directory; .eco-dev by default."),
]
PASSED_ON: dict[str, Any] = {
    "add_help_option": False,
    "context_settings": {"allow_extra_args": True, "ignore_unknown_options": True, "allow_interspersed_args": False},
}
"""Of a command that hands everything after its name to another program."""
NodesArgument = Annotated[list[str], typer.Argument(metavar="NODE...", help="Which nodes, such as n1; all at once.")]


def _address(text: str) -> str:
    try:
        address = str(ipaddress.ip_address(text))
    except ValueError as fault:
        raise typer.BadParameter(str(fault)) from fault
    if not can_bind(address, 0):
        raise typer.BadParameter(f"{address} is no address of this machine")
    return address


@dev.callback()
def start(  # noqa: PLR0913  # each is an option
    context: typer.Context,
    *,
    size: Annotated[
        int, typer.Option(min=1, max=MOST_NODES, help="Nodes of a new cluster; one that exists keeps its own.")
    ] = 3,
    directory: DirOption = None,
    base: Annotated[
        str,
        typer.Option(
            "--base-address",
            metavar="IP",
            callback=_address,
            help="The first node's address in a new cluster; the next ones follow it.",
        ),
    ] = DEFAULT_BASE,
    detach: Annotated[bool, typer.Option("--detach", "-d", help="Return as soon as the cluster serves.")] = False,
    plain: Annotated[
        bool, typer.Option("--plain", help="A new cluster without TLS; one that exists stays as it is.")
    ] = False,
    fresh: Annotated[bool, typer.Option("--fresh", help="Delete the cluster that is there and begin anew.")] = False,
) -> None:
    """Run a real cluster on this machine, and hurt it.

    Every node is an agent and an etcd of its own, with the usual ports on an
    address of its own: 127.0.0.1, 127.0.0.2 … Ctrl-C stops everything and keeps
    the data: the next [bold]eco dev[/bold] goes on with it.

    [bold]From a second terminal[/bold]
    eco dev status               eco dev etcdctl put a b
    eco dev kill n1              eco dev pause n2 --for 10
    eco dev wipe n2 n3           eco dev terminate n1
    eco dev add                  eco dev stop
    """
    context.obj = directory
    if context.invoked_subcommand is not None:
        return
    home = _home(context, directory)
    try:
        with home.hold():
            ensure_etcd()
            starting.prepare(home, size, base, fresh=fresh, plain=plain)
            say(starting.preface(home))
            if not detach:
                asyncio.run(starting.supervise(home))
                left = f"the next `eco dev` goes on with what is in {home.root}"
                say(f"stopped; {left if home.group_file.exists() else 'its directory was deleted'}")
                return
        say(starting.detach(home))
    except EcoError as fault:
        fail(str(fault))


@dev.command()
def status(context: typer.Context, directory: DirOption = None, output: OutputOption = Output.TEXT) -> None:
    """Show every node, and whether its agent runs. Exit codes as of [bold]eco status[/bold]."""
    home = _home(context, directory)
    survey = _survey(home)
    if advice := uncertified(home):
        warn(advice)
    nodes = _order(home, Order(Verb.STATUS))["nodes"]
    if output is Output.JSON:
        say_json({**document(survey), "processes": nodes})
    else:
        console().print(picture(survey))
        for node in nodes:
            waits = unspoken(home, node["name"]) if node["agent_pid"] else ""
            say(f"{node['name']}: {_process(node)}{waits and f'; {waits}'}")
        if link := page(home, survey):
            say(f"page for a browser: {link}")
    raise typer.Exit(exit_code(survey))


@dev.command()
def kill(
    context: typer.Context,
    nodes: NodesArgument,
    *,
    directory: DirOption = None,
    etcd_only: Annotated[bool, typer.Option("--etcd-only", help="Leave the agent alone.")] = False,
    agent_only: Annotated[bool, typer.Option("--agent-only", help="Leave etcd alone.")] = False,
) -> None:
    """Kill agent and etcd of a node (kill -9), or of several; they come back, as after a crash."""
    if etcd_only and agent_only:
        raise typer.BadParameter("give one of --etcd-only and --agent-only, or neither")
    _do(_home(context, directory), Order(Verb.KILL, tuple(nodes), agent=not etcd_only, etcd=not agent_only))


@dev.command()
def pause(
    context: typer.Context,
    nodes: NodesArgument,
    directory: DirOption = None,
    seconds: Annotated[
        float | None, typer.Option("--for", metavar="SECONDS", min=0, help="Let it go on after so long.")
    ] = None,
) -> None:
    """Freeze a node's agent and etcd (SIGSTOP), as a machine that hangs."""
    _do(_home(context, directory), Order(Verb.PAUSE, tuple(nodes), seconds=seconds))


@dev.command()
def unpause(context: typer.Context, nodes: NodesArgument, directory: DirOption = None) -> None:
    """Let a paused node go on."""
    _do(_home(context, directory), Order(Verb.UNPAUSE, tuple(nodes)))


@dev.command()
def wipe(context: typer.Context, nodes: NodesArgument, directory: DirOption = None) -> None:
    """Kill a node, or several, and delete their data; they come back empty, as with new disks."""
    _do(_home(context, directory), Order(Verb.WIPE, tuple(nodes)))


@dev.command()
def terminate(context: typer.Context, nodes: NodesArgument, directory: DirOption = None) -> None:
    """Take a node away for good, or several, as a cloud does: killed, deleted, and off the group's list."""
    _do(_home(context, directory), Order(Verb.TERMINATE, tuple(nodes)))


@dev.command()
def add(
    context: typer.Context,
    nodes: Annotated[list[str] | None, typer.Argument(metavar="NODE...", help="By default the next number.")] = None,
    directory: DirOption = None,
) -> None:
    """Add a node, or several: in place of terminated ones, or beyond."""
    _do(_home(context, directory), Order(Verb.ADD, tuple(nodes or ())))


@dev.command()
def stop(context: typer.Context, directory: DirOption = None) -> None:
    """Stop everything in good order and keep the data; returns when nothing runs any more."""
    home = _home(context, directory)
    if not processes.held(home.lock):
        try:
            say(starting.end_leftovers(home))
        except EcoError as fault:
            fail(str(fault))
        return
    _do(home, Order(Verb.STOP))
    if not starting.await_end(home):
        fail("the dev cluster is still stopping; see what it says, or ask once more to stop at once")


@dev.command(**PASSED_ON)
def snapshot(context: typer.Context) -> None:
    """As eco snapshot, for this cluster: [bold]eco dev snapshot list[/bold]."""
    if context.args[:1] == ["save"]:
        try:
            starting.await_quorum(_home(context, None))
        except EcoError as fault:
            fail(str(fault))
    _become("snapshot", context)


@dev.command(**PASSED_ON)
def recover(context: typer.Context) -> None:
    """As eco recover, for this cluster: [bold]eco dev recover[/bold]."""
    _become("recover", context)


def _become(command: str, context: typer.Context) -> None:
    """Become another command of eco, with the configuration of a node that serves, else answers, else is listed."""
    home = _home(context, None)
    survey = _survey(home)
    heard = {answer.name: answer.serving for answer in answers(survey)}
    listed = sorted((seen.name for seen in survey), key=lambda name: (not heard.get(name), name not in heard))
    if not listed and command == "recover":  # snapshots outlive all nodes; an order needs one that carries it out
        fail(home.listing().shortfall)
    node = next(iter((*map(home.node, listed), *home.nodes())), None)
    if node is None:
        fail(f"there is no node in {home.root}")
    arguments = (sys.executable, "-m", "eco.cli", command, *context.args)
    os.execve(sys.executable, arguments, {**os.environ, CONFIG_VARIABLE: str(node.config)})  # noqa: S606  # as etcdctl


@dev.command(**PASSED_ON)
def etcdctl(context: typer.Context) -> None:
    """Run etcdctl against all nodes, or its --endpoints: [bold]eco dev etcdctl put a b[/bold]."""
    home = _home(context, None)
    try:
        binary = ensure_etcd().etcdctl
        told, advice = etcdctl_options(home), uncertified(home)
    except EcoError as fault:
        fail(str(fault))
    if advice:
        warn(advice)
    if binary is None:
        fail("there is no etcdctl beside the etcd that runs; `eco etcd install` brings both")
    given = {argument.partition("=")[0] for argument in context.args}  # etcdctl adds endpoints up
    options = [f"--{name}={value}" for name, value in told.items() if f"--{name}" not in given]
    for name in told:  # etcdctl dies of a variable beside its flag
        os.environ.pop(f"ETCDCTL_{name.upper()}", None)
    os.execv(binary, (str(binary), *options, *context.args))  # noqa: S606  # to become etcdctl is the point


def _home(context: typer.Context, directory: Path | None) -> Home:
    """The directory that was named after the command, else before it, else the usual one."""
    before = context.parent.obj if context.parent is not None else None
    return Home((directory or before or DIRECTORY).resolve())


def _survey(home: Home) -> Survey:
    """What the agents say; the command ends when nobody can tell where they are."""
    try:
        return asyncio.run(ask_all(agents(home)))
    except EcoError as fault:
        fail(printable(str(fault)))


def _do(home: Home, order: Order) -> None:
    for line in str(_order(home, order)["said"]).splitlines():
        say(printable(line))


def _order(home: Home, order: Order) -> dict[str, Any]:
    try:
        return ask(home, order)
    except EcoError as fault:
        fail(printable(str(fault)))


def _process(node: dict[str, Any]) -> str:
    """What the supervisor knows of a node's agent."""
    if node["exit_code"] in {Exit.OK, Exit.UNSAVED}:
        but = "" if node["exit_code"] == Exit.OK else ", without its final snapshot"
        ways = "`eco dev kill {0}` starts it again, `eco dev terminate {0}` takes it off the list".format(node["name"])
        return f"its agent ended as it was asked to{but}: {ways}"
    if node["exit_code"] is not None:
        why, again = f"its agent ended with exit code {node['exit_code']}", f"`eco dev kill {node['name']}`"
        return f"{why}: its log, {node['name']}/agent.log, says why; once that is mended, {again} starts it again"
    if node["agent_pid"] is None:
        return "its agent is about to be started again"
    return f"agent {node['agent_pid']} {'is paused' if node['paused'] else 'runs'}"
