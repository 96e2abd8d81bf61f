"""`eco check-config`: everything wrong with a configuration, or what it would do."""

import asyncio
from pathlib import Path
from typing import Annotated, NoReturn

import typer
from msgspec.structs import asdict
from rich.text import Text

from eco.cli.argv import CONFIG_VARIABLE
from eco.cli.console import Output, console, fail_config, put_beside, say, say_json
from eco.cli.exits import Exit
from eco.cli.options import DEFAULT, OutputOption
from eco.cli.text import printable
from eco.config import Config, load
from eco.core.model import Instance
from eco.errors import ConfigError, EcoError, Unavailable
from eco.ports import Mounted, Store


def check_config(
    *,
    file: Annotated[Path, typer.Argument(metavar="FILE", envvar=CONFIG_VARIABLE, help="The file to check.")] = DEFAULT,
    schema: Annotated[bool, typer.Option("--schema", help="Print the JSON schema instead, for editors.")] = False,
    output: OutputOption = Output.TEXT,
) -> None:
    """Check a configuration: every problem at once, or ok and what it would do.

    Nothing is started, written or joined.

    [bold]Exit codes[/bold]
     0  usable, with warnings or without
    78  not usable: every problem is on standard error

    [bold]Examples[/bold]
    eco check-config eco.yaml
    eco check-config --schema > eco.schema.json
    """
    if schema:
        from eco.config.schema import schema as json_schema  # noqa: PLC0415  # for editors alone

        say_json(json_schema())
        return
    try:
        config = load(file)
    except ConfigError as fault:
        _complain(file, fault, output)
    try:
        etcd = _etcd(config)
    except ConfigError as fault:
        _complain(file, fault, output)
    plan, doubts = asyncio.run(_plan(config))
    plan, warnings = plan | {"etcd": etcd}, (*config.warnings, *doubts)
    if output is Output.JSON:
        say_json({"ok": True, "problems": [], "warnings": warnings, "plan": plan})
        return
    say(f"ok: {file}")
    out = console()
    for name, value in plan.items():
        put_beside(out, Text(f"  {name:<8}"), Text(printable(str(value))))
    for warning in warnings:
        say(f"warning: {printable(warning)}")


def _complain(file: Path, fault: ConfigError, output: Output) -> NoReturn:
    if output is Output.TEXT:
        fail_config(file, fault)
    say_json({"ok": False, "problems": [asdict(problem) for problem in fault.problems]})
    raise typer.Exit(Exit.CONFIG)


def _etcd(config: Config) -> str:
    """The etcd that would run here, in words. Raises `ConfigError` for flags that it does not take."""
    from eco.agent.assembly import unknown_flags  # noqa: PLC0415  # slow to import, and a wrong file needs none of it
    from eco.etcd import install  # noqa: PLC0415

    try:
        binaries = install.find(config.etcd.binary, config.etcd.env.items())
    except Unavailable as fault:
        return f"none is on this machine, so that extra-flags were not checked: {fault}"
    if problems := unknown_flags(config, binaries.version):
        raise ConfigError(problems)
    return f"{binaries.version} at {binaries.etcd}"


async def _plan(config: Config) -> tuple[dict[str, str], tuple[str, ...]]:
    """What an agent with this configuration would do, in words, and what speaks against its store."""
    alone, doubt = False, ""
    plan = {
        "cluster": config.cluster,
        "provider": config.provider.summary,
        "store": config.store.summary,
        "data": str(config.etcd.data_dir),
    }
    try:
        group = await config.provider.look()
        me, alone = config.provider.me, group.desired == 1
        plan["node"] = _addresses(next(each for each in group.instances if each.name == me))
        plan["others"] = (
            ", ".join(f"{each.name} {each.address}" for each in group.instances if each.name != me) or "none"
        )
    except EcoError as fault:
        plan["node"] = f"cannot be known at this moment: {fault}"
    try:
        doubt = await doubted(config.store, alone=alone)
    finally:
        await config.provider.close()
        await config.store.close()
    return plan, ((f"eco.snapshot: {doubt}",) if doubt else ())


async def doubted(store: Store, *, alone: bool = False) -> str:
    """Why this store is away, or, unless the node is `alone`, why the nodes would hardly share it; "" where nothing
    speaks against it, or it cannot tell."""
    try:
        doubt = await store.doubt() if isinstance(store, Mounted) else ""
    except EcoError as fault:
        return str(fault)
    return "" if alone else doubt


def _addresses(me: Instance) -> str:
    return f"{me.name} at {me.address}: clients {me.client_port}, peers {me.peer_port}, status {me.status_port}"
