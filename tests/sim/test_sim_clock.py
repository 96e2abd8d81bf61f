from __future__ import annotations

import asyncio
import random
import socket
import threading
from typing import TYPE_CHECKING

import pytest

from eco.sim.clock import Deadlock, Life, StageLoop

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Coroutine, Iterator


@pytest.fixture
def loop() -> Iterator[StageLoop]:
    loop = StageLoop(random.Random(1))  # noqa: S311 - reproducible, not secret
    yield loop
    loop.close()


def test_an_hour_passes_at_once_and_to_the_second(loop: StageLoop) -> None:
    loop.run_until_complete(asyncio.wait_for(asyncio.sleep(3600), 4000))

    assert loop.time() == 3600


def test_a_deadline_ends_what_takes_longer(loop: StageLoop) -> None:
    async def late() -> float:
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(5):
                await asyncio.sleep(6)
        return loop.time()

    assert loop.run_until_complete(late()) == 5


def test_a_group_cancels_what_is_left_of_it(loop: StageLoop) -> None:
    ended = []

    async def lasting(name: str) -> None:
        try:
            await asyncio.sleep(100)
        finally:
            ended.append(name)

    async def group() -> None:
        async with asyncio.TaskGroup() as tasks:
            for name in "abc":
                tasks.create_task(lasting(name))
            await asyncio.sleep(1)
            raise RuntimeError

    with pytest.raises(ExceptionGroup):
        loop.run_until_complete(group())
    assert sorted(ended) == ["a", "b", "c"]
    assert loop.time() == 1


def test_who_is_awaited_in_vain_is_named(loop: StageLoop) -> None:
    async def forever() -> None:
        await asyncio.Event().wait()

    waiting = loop.create_task(forever(), name="Godot")
    with pytest.raises(Deadlock, match="Godot"):
        loop.run_until_complete(waiting)
    waiting.cancel()
    with pytest.raises(asyncio.CancelledError):
        loop.run_until_complete(waiting)


def test_work_for_a_thread_is_done_here_a_moment_later(loop: StageLoop) -> None:
    assert loop.run_until_complete(asyncio.to_thread(threading.get_ident)) == threading.get_ident()
    assert loop.time() > 0


def test_what_fails_in_a_thread_fails_for_its_caller(loop: StageLoop) -> None:
    def work() -> None:
        raise ValueError("no")

    with pytest.raises(ValueError, match="no"):
        loop.run_until_complete(asyncio.to_thread(work))


@pytest.mark.parametrize(
    "reach",
    [
        lambda: asyncio.open_connection("127.0.0.1", 1),
        lambda: asyncio.start_server(lambda *_: None, "127.0.0.1", 0),
        lambda: asyncio.get_running_loop().getaddrinfo("localhost", 80),
        lambda: asyncio.get_running_loop().create_datagram_endpoint(asyncio.DatagramProtocol),
    ],
)
def test_sockets_are_refused(loop: StageLoop, reach: Callable[[], Awaitable[object]]) -> None:
    async def act() -> None:
        await reach()

    with pytest.raises(RuntimeError, match="no sockets"):
        loop.run_until_complete(act())


def test_a_watched_descriptor_is_refused(loop: StageLoop) -> None:
    with socket.socket() as one, pytest.raises(NotImplementedError):
        loop.add_reader(one, lambda: None)


def order_of(seed: int) -> str:
    said: list[str] = []
    loop = StageLoop(random.Random(seed))  # noqa: S311 - as above

    async def say(name: str) -> None:
        for _ in range(3):
            said.append(name)
            await asyncio.sleep(0)

    async def all_of_them() -> None:
        await asyncio.gather(*map(say, "abc"))

    loop.run_until_complete(all_of_them())
    loop.close()
    return "".join(said)


def test_the_dice_order_what_is_ready() -> None:
    assert len({order_of(seed) for seed in range(10)}) > 5


def test_the_same_seed_gives_the_same_order() -> None:
    assert len({order_of(7) for _ in range(5)}) == 1


def test_a_set_of_tasks_has_one_order(loop: StageLoop) -> None:
    async def nothing() -> None:
        pass

    async def numbers() -> list[int]:
        tasks = {loop.create_task(nothing()) for _ in range(50)}
        await asyncio.wait(tasks)
        return [hash(task) for task in tasks]

    order = loop.run_until_complete(numbers())
    assert order == sorted(order)


# ------------------------------------------------------------------ lives


def begun(loop: StageLoop, life: Life, coro: Coroutine[object, object, None]) -> asyncio.Task[None]:
    return loop.create_task(coro, context=life.context)


def test_a_paused_life_does_nothing_and_goes_on_later(loop: StageLoop) -> None:
    beats: list[float] = []
    life = Life("a")

    async def beat() -> None:
        while True:
            beats.append(loop.time())
            await asyncio.sleep(1)

    task = begun(loop, life, beat())
    loop.run_until_complete(asyncio.sleep(2.5))
    life.pause()
    loop.run_until_complete(asyncio.sleep(10))
    life.resume(loop)
    loop.run_until_complete(asyncio.sleep(1))
    task.cancel()
    loop.run_until_complete(asyncio.wait([task]))

    assert beats == [0, 1, 2, 12.5]


def test_one_that_was_killed_does_not_even_clean_up(loop: StageLoop) -> None:
    effects: list[str] = []
    life = Life("a")

    async def work() -> None:
        try:
            await asyncio.sleep(1)
            effects.append("worked")
        finally:
            effects.append("cleaned up")

    async def parent() -> None:
        await asyncio.gather(work(), asyncio.to_thread(effects.append, "in a thread"))

    task = begun(loop, life, parent())
    loop.run_until_complete(asyncio.sleep(0))
    life.end()
    task.cancel()
    loop.run_until_complete(asyncio.sleep(5))
    life.resume(loop)
    loop.run_until_complete(asyncio.sleep(5))
    assert effects == []

    life.release(loop)
    loop.run_until_complete(asyncio.wait([task]))


def test_a_call_that_fails_can_be_named_in_the_message(loop: StageLoop) -> None:
    assert "print" in repr(loop.call_later(1, print))
