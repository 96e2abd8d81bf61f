"""The stage's event loop: one thread, no sockets, a clock that jumps, and dice that order what is ready.

Nothing waits in truth. When no callback is ready, the time becomes that of the next timer; when there is no timer
either while somebody is still awaited, nobody will ever come, and that is a `Deadlock`. Of several callbacks that
are ready the dice choose one: asyncio would take the oldest, and hide every bug that another order shows. Work for a
thread is done here, a while later, at once. The same seed gives the same order, in every process: tasks and futures
hash by their number and not by their address, so that a set of them has one order, too.

Every callback belongs to the `Life` in whose context it was scheduled. A life that is paused runs no callback until
it goes on, whatever came due meanwhile; one that has ended never runs one again, not even to clean up, as a process
that was killed does not.
"""

from __future__ import annotations

import asyncio
import heapq
from asyncio import base_events
from contextvars import Context, ContextVar, copy_context
from typing import TYPE_CHECKING, Any, TypeVar, TypeVarTuple

if TYPE_CHECKING:
    import random
    from collections.abc import Callable, Sequence
    from concurrent.futures import Executor

T = TypeVar("T")
Ts = TypeVarTuple("Ts")

THREAD = (0.0002, 0.004)
"""Seconds that work for a thread takes, from and to."""


class Deadlock(Exception):
    """Somebody is awaited, and nothing will ever happen again."""


class Life:
    """A process on the stage: what it has begun runs while it lives."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.ended = False
        self.halted = False
        self.parked: list[Call] = []
        self.context = copy_context()
        self.context.run(LIFE.set, self)

    def pause(self) -> None:
        """Stand still, as after a SIGSTOP."""
        self.halted = True

    def resume(self, loop: StageLoop) -> None:
        """Go on with all that came due meanwhile; one that has ended does not."""
        if not self.ended:
            self.release(loop)

    def end(self) -> None:
        """Nothing of it runs ever again."""
        self.ended = self.halted = True

    def release(self, loop: StageLoop) -> None:
        """Let everything run that was held back; only the end of a play does that to the dead."""
        self.halted = False
        loop.put_back(self.parked)
        self.parked = []


LIFE: ContextVar[Life | None] = ContextVar("LIFE", default=None)
"""Whose callback this is; None for the world's own."""


class Numbered:
    """Hashes by its number: a set of such things has the order in which they were hashed first."""

    _number = 0
    get_loop: Callable[[], asyncio.AbstractEventLoop]

    def __hash__(self) -> int:
        if not self._number:
            loop = self.get_loop()
            assert isinstance(loop, StageLoop)  # noqa: S101 - it is made there
            self._number = loop.number()
        return self._number


class StageTask(Numbered, asyncio.Task[Any]):
    """A task of the stage."""


class StageFuture(Numbered, asyncio.Future[Any]):
    """A future of the stage."""


class Call(asyncio.TimerHandle):
    """A callback, and when it is due. It holds only what the stage needs: half of all time would go into the rest."""

    __slots__ = ()

    def __init__(
        self,
        when: float,
        callback: Callable[..., object],
        args: Sequence[Any],
        loop: StageLoop,
        context: Context | None,
    ) -> None:
        self._when, self._callback, self._args, self._loop = when, callback, args, loop
        self._context = context if context is not None else copy_context()
        self._cancelled, self._source_traceback, self._repr = False, None, None

    def cancel(self) -> None:
        """It is passed over when its time comes."""
        self._cancelled = True

    def whose(self) -> Life | None:
        """The life in whose context it was scheduled."""
        return self._context.get(LIFE)

    def run(self) -> None:
        """Call it; what it fails with is the loop's exception handler's."""
        self._run()


class StageLoop(base_events.BaseEventLoop):
    """An event loop that plays. `after` is called after every callback, with the life whose it was.

    `in_order`: the oldest that is ready runs first. Then no dice are thrown for asyncio's own callbacks, of which each
    version of Python has others.
    """

    _stopping: bool
    """As asyncio's own."""

    def __init__(
        self, rng: random.Random, after: Callable[[Life | None], None] = lambda _: None, *, in_order: bool = False
    ) -> None:
        super().__init__()
        self._rng = rng
        self._dice = None if in_order else rng.random
        self._now = 0.0
        self._timers: list[tuple[float, int, Call]] = []
        self._ready: list[Call] = []
        self._numbers = 0
        self.after = after
        self.turns = 0
        """Callbacks that ran."""
        self.set_task_factory(_task)

    def number(self) -> int:
        """The next number."""
        self._numbers += 1
        return self._numbers

    def time(self) -> float:
        """Seconds of the played time."""
        return self._now

    def create_future(self) -> asyncio.Future[Any]:
        """As asyncio's."""
        return StageFuture(loop=self)

    def call_at(
        self, when: float, callback: Callable[[*Ts], object], *args: *Ts, context: Context | None = None
    ) -> asyncio.TimerHandle:
        """As asyncio's."""
        timer = Call(when, callback, args, self, context)
        heapq.heappush(self._timers, (when, self.number(), timer))
        return timer

    def call_later(
        self, delay: float, callback: Callable[[*Ts], object], *args: *Ts, context: Context | None = None
    ) -> asyncio.TimerHandle:
        """As asyncio's."""
        return self.call_at(self._now + delay, callback, *args, context=context)

    def call_soon(
        self, callback: Callable[[*Ts], object], *args: *Ts, context: Context | None = None
    ) -> asyncio.Handle:
        """As asyncio's; which of those that are ready runs first, the dice tell."""
        handle = Call(self._now, callback, args, self, context)
        self._ready.append(handle)
        return handle

    def call_soon_threadsafe(
        self, callback: Callable[[*Ts], object], *args: *Ts, context: Context | None = None
    ) -> asyncio.Handle:
        """There is one thread."""
        return self.call_soon(callback, *args, context=context)

    def run_in_executor(  # type: ignore[override]  # asyncio returns a future, and types it as awaitable
        self, executor: Executor | None, func: Callable[..., T], *args: Any
    ) -> asyncio.Future[T]:
        """Call it here, a little later, whoever's threads were meant."""
        del executor
        future: asyncio.Future[T] = self.create_future()

        def work() -> None:
            if future.cancelled():
                return
            try:
                result = func(*args)
            except Exception as fault:  # noqa: BLE001 - whatever it is, it is the caller's
                future.set_exception(fault)
            else:
                future.set_result(result)

        self.call_later(self._rng.uniform(*THREAD), work)
        return future

    def put_back(self, handles: list[Call]) -> None:
        """Callbacks that were held back are ready again."""
        self._ready.extend(handles)

    # ------------------------------------------------------------ what asyncio's own loop would do with a selector

    def _run_once(self) -> None:
        """Play until the loop is to stop, and not one turn alone: it is called for every callback else."""
        ready, timers, dice = self._ready, self._timers, self._dice
        while not self._stopping:
            if not ready:
                while timers and timers[0][2].cancelled():
                    heapq.heappop(timers)
                if not timers:
                    raise Deadlock(self._awaited())
                self._now = max(self._now, timers[0][0])
            while timers and timers[0][0] <= self._now:
                ready.append(heapq.heappop(timers)[2])
            if dice is None:
                handle = ready.pop(0)
            else:
                at = int(dice() * len(ready))
                handle, ready[at] = ready[at], ready[-1]
                ready.pop()
            if handle.cancelled():
                continue
            life = handle.whose()
            if life is not None and life.halted:
                life.parked.append(handle)
                continue
            self.turns += 1
            handle.run()
            self.after(life)

    def _awaited(self) -> str:
        names = sorted(task.get_name() for task in asyncio.all_tasks(self))
        return f"at {self._now:.3f} s nothing is ready and no timer set; pending: {', '.join(names) or 'nothing'}"

    def _timer_handle_cancelled(self, handle: asyncio.TimerHandle) -> None:
        """It is passed over when its time comes."""

    def _process_events(self, event_list: object) -> None:
        """There are none."""

    def _write_to_self(self) -> None:
        """Nobody sleeps."""

    def _make_socket_transport(self, *_: object, **__: object) -> Any:
        raise RuntimeError("the stage has no sockets")

    async def create_connection(self, *_: object, **__: object) -> Any:
        """Refuse: the stage has no sockets."""
        raise RuntimeError("the stage has no sockets")

    async def create_server(self, *_: object, **__: object) -> Any:
        """Refuse: the stage has no sockets."""
        raise RuntimeError("the stage has no sockets")

    async def create_datagram_endpoint(self, *_: object, **__: object) -> Any:
        """Refuse: the stage has no sockets."""
        raise RuntimeError("the stage has no sockets")

    async def getaddrinfo(self, *_: object, **__: object) -> Any:
        """Refuse: the stage has no names."""
        raise RuntimeError("the stage has no sockets")


def _task(loop: asyncio.AbstractEventLoop, coro: Any, **more: Any) -> StageTask:
    if not isinstance(loop, StageLoop):
        raise TypeError("a task of the stage is made on the stage")
    return StageTask(coro, loop=loop, **more)
