"""The chronicle: clients that share a few keys, and record for a judge everything that they ask and are told.

    python -m tests.e2e.chronicle ENDPOINTS LOG PREFIX RATE [lying]

Where the ledger writes every key once, to find what is lost, these clients get into each other's way: they put,
delete, compare and read the same keys through whichever member answers, and watchers follow all of it from member to
member. LOG receives a record a line (`tests.history.records`). An operation counts as failed only where it never
reached a member; anything else without an answer may have happened. A `lying` client asks for serializable
reads and records them as linearizable ones, so that a judge may show what it is worth.

SIGTERM: what is in flight ends, a last write is made, and the watchers follow up to it.
"""

from __future__ import annotations

import asyncio
import random
import signal
import sys
import time
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, assert_never

import grpc.aio
from aetcd.rpc import (
    Compare,
    DeleteRangeRequest,
    PutRequest,
    RangeRequest,
    RequestOp,
    TxnRequest,
    WatchCreateRequest,
    WatchRequest,
    WatchStub,
)

from tests.e2e.gateway import after
from tests.e2e.ledger import Recording, VerdictError, VoidError
from tests.e2e.load import Pool, precede, written
from tests.e2e.patience import TooLateError, eventually
from tests.history import linearizable, watches
from tests.history.eras import Generation
from tests.history.records import (
    WRITES,
    Answer,
    Event,
    History,
    Kind,
    Operation,
    Outcome,
    Record,
    Stream,
    line,
    parse,
)
from tests.history.verdicts import Contradiction

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from tests.e2e.load import Endpoint

CLIENTS, KEYS = 6, 5
WATCHERS = 3
"""Each begins at another member: whichever of three is killed, one has to go on elsewhere."""
KINDS = (Kind.PUT, Kind.PUT, Kind.READ, Kind.READ, Kind.CAS, Kind.DELETE, Kind.SERIALIZABLE)
DEADLINE = 1.0
"""Seconds for an answer: below an election, so that many outcomes of a fault are unknown."""
IDLE = 1.0
"""Seconds of silence after which a watcher turns to another member."""
CONCLUDING = 5.0
"""Seconds for the last write to be taken."""
SHUNNED = 0.5
"""Seconds for which an endpoint that has just failed is left out."""
PAUSE = 0.1
"""Seconds before a request that has to succeed is tried again."""
NEVER_SENT = ("failed to connect to all addresses", "rpc not supported for learner")
"""What an error says if the request never reached a member that would have taken it."""
ENOUGH = 200
"""Answered operations below which a history proves nothing."""


def generations(charters: Iterable[Mapping[str, Any]]) -> tuple[Generation, ...]:
    """What the founding charters say of who may answer when, and of what was kept."""
    return tuple(
        Generation(charter["cluster_id"], charter["loss"]["revision"] if charter.get("loss") else None)
        for charter in charters
    )


class Chronicle(Recording):
    """The running clients, and the history that they record."""

    module: ClassVar[str] = "tests.e2e.chronicle"

    def __init__(
        self, directory: Path, addresses: Iterable[str], prefix: str, rate: float = 100.0, *, lying: bool = False
    ) -> None:
        self.prefix = prefix
        self.rate = rate
        self.lying = lying
        self.operations: list[Operation] = []
        self.streams: list[Stream] = []
        super().__init__(directory, addresses)

    def arguments(self) -> list[str]:
        return [self.prefix, str(self.rate), *(["lying"] if self.lying else [])]

    def enter(self, line: bytes) -> None:
        found = parse([line])
        self.operations += found.operations
        self.streams += found.streams

    def answered(self, kinds: Iterable[Kind], since: float) -> list[Operation]:
        """Operations of these kinds that were begun since then and answered."""
        self.refresh()
        wanted = frozenset(kinds)
        return [one for one in self.operations if one.answer is not None and one.begun > since and one.kind in wanted]

    def flowing(self, writes: int = 30, within: float = 20) -> float:
        """Wait for this many writes that are begun after this call to be acknowledged; the time then."""
        since = time.monotonic()
        what = f"{writes} writes are acknowledged"
        eventually(lambda: len(self.answered(WRITES, since)) >= writes, within, what)
        return time.monotonic()

    def judge(self, founded: Sequence[Generation] = ()) -> History:
        """End it once there is enough, and judge all that was recorded, which is given.

        Raises `VerdictError`, `VoidError`.
        """
        with suppress(TooLateError):
            eventually(lambda: len(self.answered(Kind, 0.0)) >= ENOUGH, 20, "there is enough to judge")
        self.stop()
        history = History(tuple(self.operations), tuple(self.streams))
        answered = [one for one in history.operations if one.outcome is Outcome.OK]
        if len(answered) < ENOUGH or not any(stream.events for stream in history.streams):
            raise VoidError(f"void: {len(answered)} operations were answered, {ENOUGH} and some events are needed")
        for verdict in (linearizable.check(history, founded), watches.check(history, founded)):
            if isinstance(verdict, Contradiction):
                raise VerdictError(f"{verdict}\nof {founded}")
        return history


class Scribe:
    """The clients and watchers of one process."""

    def __init__(self, pool: Pool, prefix: str, rate: float, emit: Callable[[Record], None], *, lying: bool) -> None:
        self.pool = pool
        self.prefix = prefix
        self.rate = rate
        self.emit = emit
        self.lying = lying
        self.last_write: int | None = None
        """The revision up to which the watchers follow; None until all is written."""
        self.known: dict[str, int] = {}
        """Which revision of a key a client has last seen: the one that it compares with."""

    async def run(self) -> None:
        self.pool.refresh()
        async with asyncio.TaskGroup() as tasks:
            for number in range(WATCHERS):
                tasks.create_task(self.watch(f"watcher{number}", number))
            await asyncio.gather(*(self.work(f"client{number}", number) for number in range(CLIENTS)))
            self.last_write = await self.conclude()
        for endpoint in self.pool.endpoints.values():
            await endpoint.channel.close()

    # ------------------------------------------------------------ operations

    async def work(self, client: str, number: int) -> None:
        """One client: a request after the other."""
        dice, sequence = random.Random(client), 0  # noqa: S311 - it has to be the same again
        while not self.pool.stopping.is_set():
            self.pool.refresh()
            kind, key = dice.choice(KINDS), f"{self.prefix}{dice.randrange(KEYS)}"
            value = f"{client}-{sequence}" if kind in {Kind.PUT, Kind.CAS} else None
            expected = self.known.get(key, 0) if kind is Kind.CAS else 0
            await self.ask(client, self.pool.pick(number + sequence), kind, key, value, expected)
            sequence += 1
            await asyncio.sleep(CLIENTS / self.rate)

    async def ask(  # noqa: PLR0913, PLR0917 - a request has that many parts
        self, client: str, endpoint: Endpoint, kind: Kind, key: str, value: str | None = None, expected: int = 0
    ) -> Answer | None:
        """One request; its answer, if there was one."""
        begun, answer, outcome = time.monotonic(), None, Outcome.OK
        try:
            answer = await self.send(endpoint, kind, key, value or "", expected)
        except grpc.aio.AioRpcError as fault:
            endpoint.shunned_until = time.monotonic() + SHUNNED
            never = any(reason in (fault.details() or "") for reason in NEVER_SENT)
            outcome = Outcome.FAILED if never else Outcome.UNKNOWN
        else:
            self.known[key] = answer.revision if answer.applied and value is not None else answer.mod_revision
        self.emit(Operation(client, kind, key, begun, time.monotonic(), outcome, answer, value, expected))
        return answer

    async def send(self, endpoint: Endpoint, kind: Kind, key: str, value: str, expected: int) -> Answer:
        """What etcd answers. Raises `grpc.aio.AioRpcError`."""
        name, kv = key.encode(), endpoint.kv
        put, look = PutRequest(key=name, value=value.encode()), RangeRequest(key=name)
        match kind:
            case Kind.PUT:
                told = await kv.Put(put, timeout=DEADLINE)
                return _applied(told)
            case Kind.DELETE:
                told = await kv.DeleteRange(DeleteRangeRequest(key=name), timeout=DEADLINE)
                return _applied(told) if told.deleted else _found(told, ())
            case Kind.CAS:
                equal = Compare(target=Compare.MOD, result=Compare.EQUAL, key=name, mod_revision=expected)
                request = TxnRequest(
                    compare=[equal], success=[RequestOp(request_put=put)], failure=[RequestOp(request_range=look)]
                )
                told = await kv.Txn(request, timeout=DEADLINE)
                return _applied(told) if told.succeeded else _found(told, told.responses[0].response_range.kvs)
            case Kind.READ | Kind.SERIALIZABLE:
                look.serializable = self.lying or kind is Kind.SERIALIZABLE
                told = await kv.Range(look, timeout=DEADLINE)
                return _found(told, told.kvs)
            case never:
                assert_never(never)

    async def conclude(self) -> int:
        """A last write; its revision, 0 if nobody takes it."""
        deadline, turn = time.monotonic() + CONCLUDING, 0
        while time.monotonic() < deadline:
            if answer := await self.ask("last", self.pool.pick(turn), Kind.PUT, f"{self.prefix}last", str(turn)):
                return answer.revision
            turn += 1
            await asyncio.sleep(PAUSE)
        return 0

    # ------------------------------------------------------------ watches

    async def watch(self, watcher: str, turn: int) -> None:
        """One watcher: where one member breaks off, it goes on at the next."""
        start = await self.begin(watcher, turn)
        while start and not self.is_over(start):
            turn += 1
            stream = await self.follow(watcher, self.pool.pick(turn), start)
            if stream is None:
                await asyncio.sleep(PAUSE)
                continue
            self.emit(stream)
            start = await self.begin(watcher, turn) if stream.compacted else stream.reached + 1

    def is_over(self, start: int) -> bool:
        return self.last_write is not None and start > self.last_write

    async def begin(self, watcher: str, turn: int) -> int:
        """Read what there is; the revision after it, 0 if nobody answers any more."""
        while not self.pool.stopping.is_set():
            if answer := await self.ask(watcher, self.pool.pick(turn), Kind.READ, f"{self.prefix}0"):
                return answer.revision + 1
            turn += 1
            await asyncio.sleep(PAUSE)
        return 0

    async def follow(self, watcher: str, endpoint: Endpoint, start: int) -> Stream | None:
        """One watch until it breaks off, is silent, or has told everything; None where it was never answered."""
        create = WatchCreateRequest(
            key=self.prefix.encode(), range_end=after(self.prefix).encode(), start_revision=start
        )
        call = WatchStub(endpoint.channel).Watch()
        cluster, compacted = "", 0
        events: list[Event] = []
        try:
            await asyncio.wait_for(call.write(WatchRequest(create_request=create)), IDLE)
            while not (compacted or self.is_over(events[-1].revision + 1 if events else start)):
                told = await asyncio.wait_for(call.read(), IDLE)
                if told is grpc.aio.EOF:
                    break
                cluster, compacted = f"{told.header.cluster_id:x}", told.compact_revision
                events += [_event(one) for one in told.events]
                if told.canceled:
                    break
        except (grpc.aio.AioRpcError, asyncio.InvalidStateError, TimeoutError):
            endpoint.shunned_until = time.monotonic() + SHUNNED
        finally:
            call.cancel()
        if not cluster:
            return None
        reached = events[-1].revision if events else start - 1
        return Stream(watcher, self.prefix, cluster, start, reached, tuple(events), compacted)


def _applied(told: Any) -> Answer:
    return Answer(f"{told.header.cluster_id:x}", told.header.revision, applied=True)


def _found(told: Any, pairs: Sequence[Any]) -> Answer:
    cluster, revision = f"{told.header.cluster_id:x}", told.header.revision
    if not pairs:
        return Answer(cluster, revision)
    return Answer(cluster, revision, value=pairs[0].value.decode(), mod_revision=pairs[0].mod_revision)


def _event(told: Any) -> Event:
    deleted = told.type == told.DELETE
    value = None if deleted else told.kv.value.decode()
    return Event(told.kv.key.decode(), value, told.kv.mod_revision, time.monotonic())


async def main(endpoints: str, log: str, prefix: str, rate: str, *how: str) -> None:
    with written(Path(log)) as write:
        pool = Pool(Path(endpoints))
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, pool.stopping.set)
        scribe = Scribe(pool, prefix, float(rate), lambda record: write(line(record)), lying="lying" in how)
        await scribe.run()


if __name__ == "__main__":
    precede()
    asyncio.run(main(*sys.argv[1:]))
