"""`eco upgrade plan`: the way to another version of etcd, which the agents then go by themselves."""

import asyncio
import os
from collections.abc import Iterator
from typing import Annotated

import typer

from eco.cli.console import Output, fail, say, say_json
from eco.cli.exits import Exit
from eco.cli.options import DEFAULT, ConfigOption, OutputOption, configuration
from eco.cli.survey import Answer, Seen, ask_all
from eco.cli.text import printable
from eco.cli.whereabouts import everybody
from eco.config import Config
from eco.core.decision import Situation
from eco.core.seeding import listed
from eco.core.setups import minor
from eco.core.sight import Known
from eco.core.upgrades import Node, Plan
from eco.core.upgrades import plan as planned
from eco.core.upkeep import refusing
from eco.errors import EcoError
from eco.etcd.install import Version, find
from eco.etcd.obtain import PINNED
from eco.formats import plain

upgrade = typer.Typer(no_args_is_help=True, help="Another version of etcd, one node after the other.")


@upgrade.command()
def plan(
    version: Annotated[str, typer.Argument(help="Where to go. Default: the etcd that this node would start.")] = "",
    config: ConfigOption = DEFAULT,
    output: OutputOption = Output.TEXT,
) -> None:
    """Show what an upgrade of etcd, or the way back, takes: the versions on the way, the order, what hinders.

    Nothing is changed. The agents do it themselves when a node's configuration
    names another etcd: a snapshot first, then one node after the other, the
    leader's last.

    [bold]Exit codes[/bold]
    0  nothing stands in the way
    1  something does, or nobody can tell

    [bold]Examples[/bold]
    eco upgrade plan
    eco upgrade plan 3.7.1
    """
    try:
        settings = configuration(config)
        target = str(
            Version.parse(version) if version else find(settings.etcd.binary, settings.etcd.env.items()).version
        )
        survey = asyncio.run(_asked(settings))
    except ValueError as fault:
        raise typer.BadParameter(str(fault), param_hint="VERSION") from fault
    except EcoError as fault:
        fail(printable(str(fault)))
    nodes = tuple(_node(seen) for seen in survey)
    made = planned(nodes, target, PINNED)
    if output is Output.JSON:
        say_json({"target": target, "nodes": [plain(node) for node in nodes], **plain(made)})
    else:
        for line in told(nodes, target, made, pods="STATEFULSET_NAME" in os.environ):
            say(printable(line))
    if made.hindrances:
        raise typer.Exit(Exit.FAILED)


def told(nodes: tuple[Node, ...], target: str, made: Plan, *, pods: bool) -> tuple[str, ...]:
    """The plan, for people."""
    runs = "; ".join(f"{node.name} runs {node.version or 'an unknown one'}" for node in nodes)
    hinder = [f"In the way: {hindrance}" for hindrance in made.hindrances]
    if not made.versions:
        return (f"{runs}: {f'there is no way to {target}' if made.hindrances else 'there is nothing to do'}", *hinder)
    lines = [f"{runs}. The way to {target}:"]
    for number, version in enumerate(made.versions, 1):
        allow = f"`etcdctl downgrade enable {'.'.join(map(str, minor(version)))}.0`, then " if made.back else ""
        how = f"an image built with ETCD={version}" if pods else f"eco etcd install --version {version}"
        lines.append(f"{number}. {allow}etcd {version} on every node: {how}")
    if pods:
        lines.append(
            "At each, save a snapshot and `helm upgrade` to that image: Kubernetes replaces one pod at a time."
        )
    else:
        lines += [
            "At each, name the program in eco.etcd.binary, and restart eco alone; etcd goes on meanwhile:",
            "    systemctl kill --kill-whom=main --signal=KILL eco",
            f"Then the agents take a snapshot, and restart one etcd at a time: {listed([*made.order])}.",
            "`systemctl restart` changes etcd at once instead, without a snapshot.",
        ]
    return *lines, *hinder


async def _asked(config: Config) -> tuple[Seen, ...]:
    return await ask_all(await everybody(config))


def _node(seen: Seen) -> Node:
    if not isinstance(seen.answer, Known):
        return Node(seen.name, "", serves=False)
    answer = seen.answer.value
    serves = answer.serving and not answer.is_learner
    return Node(answer.name, answer.etcd, answer.leads, serves, tuple(_obstacles(answer)))


def _obstacles(answer: Answer) -> Iterator[str]:
    """What its page shows of those that the agents go by (`eco.core.renewal.obstacle`)."""
    yield from (alarm for alarm in answer.alarms if refusing([alarm]))
    if answer.serving and answer.situation != Situation.SERVING.value:
        yield f"it is {answer.situation}"
    for fact, word in (("provider", "provider"), ("registry", "store")):
        if fact in answer.unknown:
            yield f"the {word} cannot be asked: {answer.unknown[fact]}"
    if answer.leads and answer.desired not in {None, len(answer.members)}:
        yield f"there are {len(answer.members)} members, and {answer.desired} are desired"
