"""The supervisor: all nodes of a dev cluster, and the cloud they believe in.

It starts every listed node, performs orders from a second terminal, and at the end stops
everything: in good order first, then whatever is left.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

from eco.cli.dev import group
from eco.cli.dev.control import Verb
from eco.cli.dev.keeper import Keeper
from eco.errors import Bug, EcoError
from eco.status.client import authority

if TYPE_CHECKING:
    from collections.abc import Callable

    from eco.cli.dev.control import Order
    from eco.cli.dev.home import Home
    from eco.core.model import Instance

GRACE = 40.0
"""Seconds for all agents to stop in good order: twice what they themselves wait for their turn."""


class Supervisor:
    """Runs one dev cluster. `tell` receives a sentence for everything that happens."""

    def __init__(self, home: Home, tell: Callable[[str], None]) -> None:
        self.home = home
        self.keepers: dict[str, Keeper] = {}
        self._tell = tell
        self._asked_to_stop = asyncio.Event()
        self._hurry = asyncio.Event()
        self._nodes = asyncio.TaskGroup()
        self._timers: set[asyncio.Task[None]] = set()

    def stop(self) -> None:
        """Begin to stop; asked a second time, stop at once."""
        if self._asked_to_stop.is_set():
            self._hurry.set()
        else:
            self._asked_to_stop.set()
            self._tell("stopping every node; ask once more to stop at once")

    async def run(self) -> None:
        """Keep every listed node running until `stop`; when this returns, nothing runs any more."""
        try:
            async with self._nodes:
                for instance in self.home.listing().instances:
                    await self._begin(instance.name)
                await self._asked_to_stop.wait()
                await self._end()
        except ExceptionGroup as several:
            raise several.exceptions[0] from several  # an `EcoError` is told as a sentence
        finally:
            await self._end()

    async def perform(self, order: Order) -> dict[str, Any]:
        """Do what the second terminal asks; the answer. Raises `EcoError`."""
        match order.do:
            case Verb.STATUS:
                return {"nodes": [_state(keeper) for keeper in self.keepers.values()]}
            case Verb.STOP:
                self.stop()
                return {"said": "stopping every node"}
            case Verb.ADD:
                said = await self._add(self.home.newcomers(order.nodes))
            case _:
                said = await asyncio.gather(*(self._hurt(keeper, order) for keeper in self._named(order)))
        if order.do is Verb.TERMINATE:
            said[-1] += f"; {self.home.listing().shortfall}"
        for each in said:
            self._tell(each)
        return {"said": "\n".join(said)}

    async def _hurt(self, keeper: Keeper, order: Order) -> str:
        match order.do:
            case Verb.KILL:
                return await self._kill(keeper, order)
            case Verb.PAUSE:
                return await self._pause(keeper, order.seconds)
            case Verb.UNPAUSE:
                return await keeper.unpause()
            case Verb.WIPE:
                return await self._wipe(keeper)
            case Verb.TERMINATE:
                return await self._terminate(keeper)
            case _:
                raise Bug(f"{order.do} is done to no node")

    async def _begin(self, name: str) -> None:
        instance = next(each for each in self.home.listing().instances if each.name == name)
        keeper = Keeper(self.home.node(name), self._tell, lambda: self.home.furnish(instance))
        await keeper.clean_up()
        self.keepers[name] = keeper
        self._nodes.create_task(keeper.keep())

    async def _end(self) -> None:
        for timer in self._timers:
            timer.cancel()
        await asyncio.gather(*(keeper.stop(GRACE, self._hurry) for keeper in self.keepers.values()))

    async def _add(self, newcomers: tuple[Instance, ...]) -> list[str]:
        """All are listed before anything is awaited: another terminal finds their names and places taken."""
        listing, said = self.home.listing(), []
        for instance in newcomers:
            self.home.furnish(instance)
            listing = listing.having(instance)
            where = authority(instance.address, instance.client_port)
            said.append(f"{instance.name}: added at {where}; {listing.desired} nodes are wanted")
        group.write(self.home.group_file, listing)
        for instance in newcomers:
            await self._begin(instance.name)
        return said

    async def _pause(self, keeper: Keeper, seconds: float | None) -> str:
        said = await keeper.pause()
        if seconds is None:
            return f"{said}; `eco dev unpause {keeper.name}` lets it go on"
        timer = asyncio.create_task(keeper.unpause_after(seconds))
        self._timers.add(timer)
        timer.add_done_callback(self._timers.discard)
        return f"{said} for {seconds:g} s"

    async def _kill(self, keeper: Keeper, order: Order) -> str:
        if keeper.exit_code is None:
            return await keeper.kill(agent=order.agent, etcd=order.etcd)
        self._nodes.create_task(keeper.keep())
        return f"{keeper.name}: its agent had ended, and is started again"

    async def _wipe(self, keeper: Keeper) -> str:
        said = await keeper.wipe()
        if keeper.exit_code is not None:
            self._nodes.create_task(keeper.keep())
        return said

    async def _terminate(self, keeper: Keeper) -> str:
        said = await keeper.terminate()
        del self.keepers[keeper.name]
        group.write(self.home.group_file, self.home.listing().without(keeper.name))
        return said

    def _named(self, order: Order) -> list[Keeper]:
        if absent := [name for name in order.nodes if name not in self.keepers]:
            raise EcoError(f"there is no node {', '.join(absent)}; there is {', '.join(self.keepers) or 'none'}")
        return [self.keepers[name] for name in dict.fromkeys(order.nodes)]


def _state(keeper: Keeper) -> dict[str, Any]:
    return {
        "name": keeper.name,
        "agent_pid": keeper.agent_pid,
        "paused": keeper.paused,
        "exit_code": keeper.exit_code,
    }
