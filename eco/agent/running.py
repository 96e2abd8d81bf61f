"""Running: one agent from its start to its end, as a supervisor sees it.

Exit codes: 0 it was told to stop or has left; 74 likewise, but the final snapshot that it owed is not all stored;
75 start it again: something on this machine stands in the way (a busy status port, another agent, no etcd), or this
node is listed at another address now; 78 the configuration is wrong. An agent that ends for any reason but a stop
leaves its etcd running.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import signal
from datetime import UTC, datetime
from functools import partial
from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco import __version__
from eco.agent import address, cautions, signing, watchdog
from eco.agent.access import Access
from eco.agent.assembly import assemble, common_name, names, spare
from eco.agent.backup import Backups, policies
from eco.agent.borrowing import Borrowing
from eco.agent.certificates import Certificates, brought, checks
from eco.agent.claiming import GRACE
from eco.agent.journal import BEGINS, Journal
from eco.agent.logs import set_up
from eco.agent.loop import HURRY, Loop
from eco.agent.notices import Notices
from eco.agent.sealing import Sealing
from eco.agent.telling import Telling
from eco.agent.upkeep import Chores, LocalGauges
from eco.config.loading import access
from eco.core.decision import Situation
from eco.core.instants import instant
from eco.core.membership import successor
from eco.core.model import DATABASE, MEMBER, Data, Intent, News, Observation, Standing
from eco.core.sight import Known
from eco.core.situation import not_ours
from eco.core.steps import MoveLeader, Stop
from eco.core.stopping import beyond_final, owes_final_in_a_hurry
from eco.core.view import View, view_of
from eco.errors import ConfigError, Corrupt, Refused, Unavailable
from eco.etcd.durable import exists, explained
from eco.status.api import Asked, StatusApi
from eco.status.asked import AclRequest, RecoverOutcome, RecoverRequest, SnapshotRequest, order_of
from eco.status.callers import Callers
from eco.status.http import serve
from eco.status.metrics import Metrics
from eco.status.page import compose
from eco.status.peers import has_certificate

if TYPE_CHECKING:
    from collections.abc import Sequence

    from eco.config import Config
    from eco.core.decision import Decision
    from eco.core.model import Instance
    from eco.status.http import Server
    from eco.status.page import Page

log = logging.getLogger(__name__)

OK, UNSAVED, TRY_AGAIN, WRONG_CONFIG = 0, 74, 75, 78
PARTING = 10.0
"""Seconds between two words to a provider that holds the end of this instance back."""
OLD = "eco/old"
"""Where data lies that was set aside."""
AT_FIRST = 5.0
"""Seconds that the provider, or the store, may take to answer before the loop begins."""
LOG = f"{MEMBER}/wal"
"""What tells that a node has been a member: a join that has failed leaves a database, too."""
JOINING = frozenset({Situation.ABSENT, Situation.DAMAGED, Situation.SUPERSEDED})


def waits(view: View, decision: Decision) -> bool:
    """Whether a voter that has been silent for too long may make room for this node. Who finds its directory empty, on
    another volume or at another path, waits for its own: a mount that is late is there before that."""
    empty = view.disk is not None and view.disk.data is Data.ABSENT and view.registry is not None
    misplaced = decision.situation is Situation.BLIND and empty and view.quorum_seen
    return decision.situation in JOINING or misplaced


def run(config: Config, told: Sequence[int] = ()) -> int:
    """Run the agent until it ends; returns the process's exit code. `told`: the signals that came before."""
    set_up(config.log.format, config.log.level)
    for warning in config.warnings:
        log.warning("%s", warning)
    try:
        return asyncio.run(_live(config, told))
    except ConfigError as wrong:
        for problem in wrong.problems:
            log.error("%s", problem)  # noqa: TRY400 - a sentence, not a traceback
        return TRY_AGAIN if wrong.may_pass else WRONG_CONFIG
    except Unavailable as trouble:
        log.error("%s", trouble)  # noqa: TRY400 - a sentence, not a traceback
        return TRY_AGAIN


async def _live(config: Config, told: Sequence[int]) -> int:
    agent, beating = Agent(config), asyncio.create_task(watchdog.beat())
    try:
        return await agent.run(told)
    finally:
        beating.cancel()
        await agent.close()


class Agent:
    """The agent of one node: the loop, and the port on which it shows itself."""

    def __init__(self, config: Config) -> None:
        self._page: Page | None = None
        self._server: Server | None = None
        self._last: tuple[Observation, Decision] | None = None
        self._stop_asked = asyncio.Event()
        self._hurried = asyncio.Event()
        self._unsaved = False
        self._world, self._data, self._shared = assemble(config, self._etcd_ended)
        self._started_at = self._world.now()
        self._journal = Journal(self._data.path / "eco" / "journal.jsonl")
        self._group_file = self._data.path / "eco" / "group.json"
        self._loop = Loop(
            world=self._world,
            policy=config.policy,
            journal=self._journal,
            check_interval=config.check_interval,
            show=self._show,
            noted=lambda instances: address.note(self._group_file, instances),
            intent=Intent(paused=self._data.paused),
            cautions=cautions.on_disk(self._data.path / "eco" / "cautions.json", config),
        )
        self._backups = Backups(
            self._world,
            *policies(config.snapshot),
            changed=self._loop.has_news,
            progress=self._show_progress,
        )
        self._upkeep = Chores(self._world, config.maintenance, LocalGauges(self._world, config), self._loop.has_news)
        checked = checks(config.etcd, self._world.binaries.version)
        self._certificates = Certificates(self._world.credentials, brought(config.etcd), self._address, checked)
        self._notices = Notices(
            config.notify.webhook_file,
            self._data.path / "eco" / "notices.json",
            now=self._world.now,
            wall=lambda: instant(self._world.wall()) or 0.0,
        )
        self._sealing = Sealing(self._shared, self._loop.has_news)
        self._jwt = config.etcd.jwt_auth_token_config
        self._access = Access(
            self._world.api,
            self._shared,
            config.etcd.init_acl,
            configured=lambda: access(config.path),
            common_name=lambda: common_name(config),
            client_url=self._world.client_url,
            changed=self._loop.wake,
        )
        self._metrics = Metrics(
            eco=__version__,
            etcd=str(self._world.binaries.version),
            backup=self._backups.shown,
            certificates=self._certificates.shown,
        )
        self._final_patience = config.policy.final_patience
        self._listen = config.listen_address
        self._names = partial(names, config)
        self._borrowing = Borrowing(spare(config, self._shared.registry, self._data), self._names, self._loop.wake)

    async def run(self, told: Sequence[int] = ()) -> int:
        """Live until told to stop, until I have left, or until I am listed at another address; the exit code."""
        loop = asyncio.get_running_loop()
        for number in (signal.SIGTERM, signal.SIGINT):
            loop.add_signal_handler(number, self._told_to_stop)
        if told:
            self._told_to_stop()
        self._loop.looker.remembered(address.recall(self._group_file))
        before = self._loop.looker.instance
        instance = self._loop.listed = await self._myself()
        if before is not None and instance is not None and before.client_port != instance.client_port:
            await self._world.child.stop(GRACE)  # one that ran on without me would be asked where it does not listen
        if instance is None or not await self._have_certificate(instance):
            await self._world.child.stop(GRACE)  # one that ran already: nobody would look after it
            return OK
        lived = os.path.exists(self._data.path / LOG)  # noqa: ASYNC240, PTH110 - who cannot tell draws no key
        await signing.begin(self._jwt, self._shared, lived=lived, group=self._group())
        await self._serve(instance)
        log.info(
            "eco %s runs as %s of cluster %s, with etcd %s in %s.",
            __version__, self._world.me, self._world.cluster, self._world.binaries.etcd, self._data.path,
        )  # fmt: skip
        if self._world.binaries.version.warning:
            log.warning("%s", self._world.binaries.version.warning)
        if lived or os.path.exists(self._data.path / OLD):  # noqa: ASYNC240, PTH110
            await self._loop.looker.read_disk()  # a log may be read whole, once: the watchdog leaves the loop no time
        await self._live()
        if self._loop.intent.dismissed:
            await self._part()
        elif self._stop_asked.is_set() or not self._loop.moved:  # who has only moved is back at once
            await self._take_final(self._final_patience)
        if self._unsaved:
            return UNSAVED
        return TRY_AGAIN if self._loop.moved else OK

    async def _live(self) -> None:
        """The loop, and the work beside it. What it cannot go on with is raised as it is, in no group."""
        try:
            async with asyncio.TaskGroup() as tasks:
                chores = [self._backups.run(), *self._upkeep.run(), self._access.run(), self._certificates.run()]
                chores += [self._notices.run(), self._sealing.run(), self._borrowing.run()]
                chores.append(signing.keep(self._jwt, self._shared, self._at_home, self._is_complete))
                if self._world.credentials is not None:
                    chores.append(self._world.credentials.run(self._loop.wake))
                beside = [tasks.create_task(work) for work in chores]
                await self._loop.run()
                for task in beside:
                    task.cancel()
        except ExceptionGroup as several:
            raise several.exceptions[0] from several

    def _address(self) -> str:
        """Where this node is listed, "" while nobody knows."""
        me = self._loop.looker.instance
        return me.address if me is not None else ""

    def _group(self) -> str:
        """The name of this node's group, "" while nobody knows."""
        told = self._loop.looker.group
        return told.value.identity if isinstance(told, Known) else ""

    def _at_home(self) -> bool:
        return self._last is not None and View(self._last[0]).at_home

    def _is_complete(self) -> bool:
        """Whether every other node is heard."""
        return self._last is not None and None not in view_of(self._last[0]).fellows.values()

    async def _part(self) -> None:
        """Let the provider end this instance, and its disk, once all that lies there is stored. It may not wait for
        that word yet, so it is said until the end comes."""
        if self._server is not None:
            await self._server.close()  # the leader stops after all that seem to run
        telling, stored = Telling(self._world.provider, again=PARTING), asyncio.create_task(self._stored())
        while not self._stop_asked.is_set():
            if is_stored := stored.done():
                stored.result()
            # Who hears nothing for a while ends this instance, whatever is still on its way to the store.
            await telling.tell(News(Standing.LEFT if is_stored else Standing.UNDER_WAY), self._world.now())
            await (self._rest(PARTING) if is_stored else asyncio.wait((stored,), timeout=PARTING))
        await stored

    async def _stored(self) -> None:
        """Take the final snapshot; again, until that succeeds or somebody wants this to end. Only the provider waits:
        so it has as long as any other."""
        patience = self._backups.patience(0)
        with contextlib.suppress(OSError):
            patience = self._backups.patience((self._data.path / MEMBER / DATABASE).stat().st_size)
        while not await self._take_final(max(patience, self._final_patience)) and not self._stop_asked.is_set():
            await self._rest(PARTING)

    async def _take_final(self, patience: float) -> bool:
        """The last one to stop stores what its etcd has left behind; not for longer than its patience, nor when it
        is told to stop again. False when that failed."""
        o, decision = self._last or (None, None)
        if o is None or decision is None:
            return True
        decided = isinstance(decision.step, Stop) and decision.step.final
        # A second signal ends the loop before it has decided anything.
        if not decided and not (self._hurried.is_set() and owes_final_in_a_hurry(view_of(o), self._loop.policy)):
            return True
        work = asyncio.create_task(self._backups.final(o, self._data.path / MEMBER, self._final_patience))
        hurry = asyncio.create_task(self._hurried.wait())
        await asyncio.wait((work, hurry), timeout=patience, return_when=asyncio.FIRST_COMPLETED)
        for task in (work, hurry):
            task.cancel()
        await asyncio.wait((work, hurry), timeout=HURRY)
        done = work.done() and not work.cancelled() and work.exception() is None
        beyond = beyond_final(view_of(o), decision.memory) if done else ""
        outcome = "; ".join(filter(None, (_outcome(work, self._backups.lacking), beyond)))
        self._unsaved = not done or self._backups.lacking != ""
        wrong = self._unsaved or beyond != ""
        (log.warning if wrong else log.info)("The final snapshot: %s.", outcome, extra={"event": "snapshot.final"})
        self._journal.write(decision, o, self._world.wall(), f"the final snapshot: {outcome}")
        await self._loop.herald.say("FinalSnapshot", outcome, wrong=wrong)  # a pod's log ends with it
        return done

    async def close(self) -> None:
        """Let go of everything but etcd."""
        if self._server is not None:
            await self._server.close()
        await self._world.api.close()
        await self._world.provider.close()
        self._data.close()

    # ------------------------------------------------------------ beginning

    async def _myself(self) -> Instance | None:
        """My own address: the provider's word, or what it said last time; None when there is neither by the time of
        a stop. Who is told to stop asks once all the same: only the loop awaits a turn and takes a final snapshot."""
        pause = 0.5
        while True:
            try:
                async with asyncio.timeout(AT_FIRST):
                    self._loop.looker.heard(await self._world.provider.look())
                    address.note(self._group_file, self._loop.looker.known)
            except (Unavailable, Corrupt, Refused, TimeoutError) as trouble:
                because = str(trouble) or "it does not answer"
                self._loop.looker.forget(because)
                known = self._loop.looker.instance
                log.warning("The provider cannot be asked: %s.%s", because, _kept(known))
            if self._loop.looker.instance is not None:
                return self._loop.looker.instance
            await self._tell_of_my_data()
            await self._rest(pause)
            if self._stop_asked.is_set():
                return None
            pause = min(pause * 2, 30.0)

    async def _have_certificate(self, instance: Instance) -> bool:
        """Have one before anything of this node speaks TLS; False when there is none by the time of a stop."""
        mine, pause = self._world.credentials, 0.5
        while mine is not None:
            try:
                with explained(self._data.path):
                    lived = exists(self._data.path / LOG)
                await mine.begin(self._names(instance), lived=lived, group=self._group(), elder=self._elder)
            except (Unavailable, Refused, Corrupt) as trouble:
                log.warning("This node has no certificate yet: %s. Trying again.", str(trouble).rstrip("."))
                await self._tell_of_my_data()
                await self._rest(pause)
                if self._stop_asked.is_set():
                    return False
                pause = min(pause * 2, 10.0)
            else:
                break
        return True

    async def _tell_of_my_data(self) -> None:
        """The loop may never begin, and the store has to know of my data all the same (decision 56). A directory
        without any is not looked at: that would stamp it."""
        world, looker, places = self._world, self._loop.looker, (MEMBER, OLD)
        try:
            if not self._stop_asked.is_set() and any(exists(self._data.path / place) for place in places):
                disk, process = await looker.read_disk(), world.child.look()
                async with asyncio.timeout(AT_FIRST):
                    registry = Known(await world.registry.look())
                    o = Observation(world.now(), world.me, world.cluster, looker.group, disk, process, registry)
                    await self._loop.records.sight(o)
        except (Unavailable, Refused, Corrupt, OSError) as trouble:
            log.warning("Not written down: %s", str(trouble) or "the registry does not answer")

    async def _elder(self) -> str:
        """Another node that has a certificate, by its name; "" where none shows any."""
        others = [each for each in self._loop.looker.known if each.name != self._world.me]
        shown = await asyncio.gather(*map(has_certificate, others))
        return next((each.name for each, does in zip(others, shown, strict=True) if does), "")

    async def _rest(self, seconds: float) -> None:
        """Wait, but not after being told to stop."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._stop_asked.wait()

    async def _serve(self, instance: Instance) -> None:
        mine = self._world.credentials
        api = StatusApi(
            lambda: self._page,
            {
                "leave": self._leave,
                "defragment": self._defragment,
                "pause": self._pause,
                "resume": self._resume,
                "move-leader": self._move_leader,
                "snapshot": Asked(SnapshotRequest, self._backups.ask),
                "recover": Asked(RecoverRequest, self._recover),
                "renew-certificate": self._renew_certificate,
                "acl": Asked(AclRequest, self._access.ask),
            },
            Callers(self._world.cluster, self._data.token, tls=mine is not None),
            self._metrics.render,
            clock=self._world.now,
            on_peer=self._loop.peer_asked,
            reading=lambda: self._loop.looker.reading,
        )
        host = self._listen or instance.address
        self._server = await serve(host, instance.status_port, api, ssl=mine.server if mine is not None else None)
        if mine is None:
            log.warning(
                "Port %d speaks clear text: whoever reaches it reads it, and this machine alone may ask for something.",
                self._server.port, extra={"event": "http.open"},
            )  # fmt: skip

    # ------------------------------------------------------------ showing

    def _show(self, o: Observation, decision: Decision, seconds: float) -> None:
        view = view_of(o)
        self._last = (o, decision)
        standing = f"{decision.situation.value}: {decision.because}"
        self._backups.seen(o, wanted=decision.memory.unsaved, standing=standing)
        self._upkeep.seen(o, self._backups)
        mine = self._world.credentials
        if mine is not None:
            mine.seen(o)
        self._access.seen(o)
        self._sealing.seen(o)
        self._borrowing.seen(o)
        secrets = (self._sealing, self._certificates, self._borrowing)
        beside = (self._loop, self._upkeep, self._access, *secrets, self._notices)
        self._page = compose(
            o,
            decision,
            holding=view.holding,
            volume=view.my_volume,
            waiting=waits(view, decision),
            served_at=self._loop.pulse.served_at,
            started_at=self._started_at,
            loop_seconds=seconds,
            eco=__version__,
            etcd=str(self._world.binaries.version),
            backup=self._backups.shown(),
            alarms=(*self._backups.alarms(), *(alarm for each in beside for alarm in each.told())),
            certificates=self._certificates.shown(),
            told=self._notices.marks,
            recent=self._journal.recent,
            authority=self._world.authority,
            unlocks=self._sealing.unlocks,
        )
        self._notices.seen(o, self._page)
        self._metrics.record(o, decision, seconds, alarms=len(self._page.alarms))

    def _show_progress(self, share: float) -> None:
        page = self._page
        if page is not None and page.backup is not None and page.backup.saving is not None:
            self._page = replace(page, backup=replace(page.backup, saving=share))

    # ------------------------------------------------------------ being asked

    def _etcd_ended(self) -> None:
        self._loop.etcd_ended()

    def _told_to_stop(self) -> None:
        if self._stop_asked.is_set():
            log.warning("Told to stop again: etcd is stopped out of turn, and no final snapshot is taken.")
            self._hurried.set()
        self._stop_asked.set()
        self._loop.ask_to_stop()

    async def _leave(self) -> str:
        return self._loop.ask_to_leave()

    async def _defragment(self) -> str:
        return self._loop.ask_to_defragment()

    async def _pause(self) -> str:
        self._data.set_paused(paused=True)
        self._loop.set_paused(paused=True)
        return "paused: etcd is left alone until `eco resume`"

    async def _resume(self) -> str:
        self._data.set_paused(paused=False)
        self._loop.set_paused(paused=False)
        return "resumed"

    async def _move_leader(self) -> str:
        """Hand leadership to the voter that is fittest for it."""
        o, _ = self._last or (None, None)
        view = view_of(o) if o is not None else None
        if o is None or view is None or not view.leading:
            raise Refused("this node does not lead: ask the one that does")
        heir = successor(view)
        if heir is None:
            raise Refused("nobody can take over leadership at this moment")
        step = MoveLeader(heir.id, view.name_of(heir), "an operator asked for it")
        try:
            return await self._loop.actor.act(step, o)
        except TimeoutError as late:
            raise Unavailable("etcd did not hand it over in time") from late
        finally:
            self._loop.has_news()

    async def _renew_certificate(self) -> str:
        mine = self._world.credentials
        if mine is None:
            raise Refused("this node makes no certificates: auto-tls is off")
        try:
            await mine.refresh()
        except ConfigError as fault:
            raise Refused(str(fault)) from fault
        return f"it has a new certificate, good until {datetime.fromtimestamp(mine.about.ends, UTC):%F}"

    async def _recover(self, request: RecoverRequest) -> RecoverOutcome:
        """Write the operator's order, and the journal's line for it: before, and with its outcome."""
        if why := self._last and not_ours(view_of(self._last[0])):
            raise Refused(f"nothing can be ordered: {why}")
        order = order_of(request, self._world.me, self._world.wall())
        self._journal.ordered(order, self._world.me, order.at, BEGINS)
        try:
            order = await self._world.registry.order(order)
        except (Unavailable, Refused, Corrupt) as trouble:
            self._journal.ordered(order, self._world.me, self._world.wall(), f"failed: {trouble}")
            raise
        self._journal.ordered(order, self._world.me, self._world.wall(), "done: it is in the registry")
        self._loop.has_news()
        return RecoverOutcome(f"the order for claim {order.number} is in the registry", order)


def _outcome(work: asyncio.Task[str], lacking: str) -> str:
    but = f"; {lacking.rstrip('.')}" if lacking else ""
    if not work.done() or work.cancelled():
        return f"given up, as it took too long or a stop was asked for twice{but}"
    try:
        return work.result() + but
    except (Unavailable, Refused, Corrupt) as trouble:
        return f"failed: {str(trouble).rstrip('.')}"


def _kept(known: Instance | None) -> str:
    return f" Going on with the address it gave last time, {known.address}." if known else " Trying again."
