"""The loop: look, decide, act, show, for ever, and at once when something happens.

One step at a time. While anything is in flight or unhealthy it turns every quarter of a second, less often the longer
nothing comes of it, in quiet every `check-interval`; a child's exit, a change of leader, a peer that asks, the provider
or a signal wakes it. Before an irreversible effect the world is looked at once more, and a plan
that grew old on the way (a paused agent) is dropped: age counts on CLOCK_BOOTTIME.
"""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from msgspec.structs import replace

from eco.agent.act import IRREVERSIBLE, Actor
from eco.agent.address import places
from eco.agent.cautions import Keeper
from eco.agent.chores import Herald, Pulse, Records, watch_provider
from eco.agent.journal import BEGINS, Ticked, gist
from eco.agent.look import DEADLINE, HASTE, Looker
from eco.core.decision import Decision, Memory
from eco.core.model import Data, Intent, Observation, Running
from eco.core.sight import Known
from eco.core.steps import Adopt, Found, Hold, Start, Stop, Swap
from eco.core.stopping import dismissed, indispensable, unremovable
from eco.core.tick import tick
from eco.core.view import view_of
from eco.errors import Corrupt, Refused, Unavailable

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from eco.agent.journal import Journal
    from eco.agent.world import World
    from eco.core.model import Disk, Instance
    from eco.core.policy import Policy

log = logging.getLogger(__name__)

RESTLESS = 0.25
"""Seconds between looks while anything is in flight or unhealthy."""
PROLONGED, RESIGNED = 0.05, 2.0
"""A wait that events do not end is prolonged by this part of itself at most, and by so many seconds: an outage that
lasts for hours is not looked at, in the store too, four times a second."""
CALM = 0.05
"""Seconds: the least time between two looks, whoever wakes the loop."""
PLAN_AGE = 10.0
"""Seconds after which a plan is too old to be acted upon."""
MOST_PATIENT = 5.0
"""Seconds: the longest wait after steps that failed."""
PERSISTENT = 30.0
"""Seconds for which steps have failed when a person should know."""
HURRY = 2.0
"""Seconds between SIGTERM and SIGKILL for who asked twice."""
QUIETEST = 30.0
"""Seconds: the longest wait in quiet, whatever `check-interval` says: peers believe no page older than a minute."""
HEARD_WITHIN, HEARD_MOST = 5.0, 25
"""Peers' questions may wake the loop this often in so many seconds."""


@dataclass
class Loop:
    """One agent's life. `show` publishes a decision, `noted` keeps where the instances are, `intent` is
    what people asked, `cautions` what its next life will know."""

    world: World
    policy: Policy
    journal: Journal
    check_interval: float
    show: Callable[[Observation, Decision, float], None]
    noted: Callable[[tuple[Instance, ...]], None]
    intent: Intent = Intent()  # noqa: RUF009 - a frozen value
    cautions: Keeper = field(default_factory=Keeper)
    memory: Memory = field(default_factory=Memory)

    def __post_init__(self) -> None:
        self.looker = Looker(self.world)
        self.actor = Actor(self.world, lambda: self.looker.known)
        self.pulse = Pulse(self.world, self.looker, self.wake)
        self.records = Records(self.world, self.has_news)
        self.herald = Herald(self.world)
        self.decision: Decision | None = None
        self.listed: Instance | None = None
        """Me, as I was listed when etcd's and my own addresses were chosen."""
        self.moved = False
        """I was listed elsewhere since: this life ends, and the next one begins there."""
        self._woken = asyncio.Event()
        self._started: asyncio.Queue[Observation] = asyncio.Queue()
        """The looks on which etcd was started."""
        self._alarmed = False
        self._seen: Observation | None = None
        self._asked_to_stop = False
        self._hurried = asyncio.Event()
        self._failures = 0
        self._failing_since, self._trouble = 0.0, ""
        """When steps began to fail, without one that did not, and why the last one did."""
        self._moved_at = self.world.now()
        """When a step was taken, or another sentence was said, for the last time."""
        self._news = True
        self._asked: list[float] = []
        self._shown: object = None
        self._told = ""

    def wake(self) -> None:
        """Look now instead of later."""
        self._woken.set()

    def etcd_ended(self) -> None:
        """Look this very moment: until etcd runs again every millisecond is downtime."""
        self._alarmed = True
        self.wake()

    def peer_asked(self, name: str) -> None:
        """A peer with news asks for my report: look at once. Anybody can take a peer's name, so this
        has a budget."""
        if name not in {instance.name for instance in self.looker.known}:
            return
        now = self.world.now()
        self._asked = [at for at in self._asked if now - at < HEARD_WITHIN]
        if len(self._asked) < HEARD_MOST:
            self._asked.append(now)
            self.wake()

    def has_news(self) -> None:
        """Let the peers look at once: the next look tells them that I have changed."""
        self._news = True
        self.wake()

    def _restless(self) -> bool:
        return self.decision is None or self.decision.urgent or self._failures > 0

    async def run(self) -> None:
        """Turn until a step ends the agent. What it cannot go on with is raised as it is, in no group."""
        try:
            async with asyncio.TaskGroup() as tasks:
                await self._live(tasks)
        except ExceptionGroup as several:
            raise several.exceptions[0] from several

    async def _live(self, tasks: asyncio.TaskGroup) -> None:
        watch = watch_provider(self.world, self.looker, self._regrouped)
        beside = [tasks.create_task(work) for work in (watch, self.pulse.run(), self._hurry(), self.herald.run())]
        if self.world.campaign is not None:
            beside.append(tasks.create_task(self._campaign(self.world.campaign)))
        try:
            while not await self._turn(tasks):
                await self._pause()
            await self.herald.rest()
        finally:
            for task in beside:
                task.cancel()
            self.records.end()
            self.looker.end()
            await self.world.restoring.end()
            await self.world.care.end()

    async def _hurry(self) -> None:
        """Asked twice to stop: etcd is stopped now, whatever look or step is under way; a stop, too."""
        await self._hurried.wait()
        await self.world.child.stop(HURRY)

    async def _campaign(self, campaign: Callable[[Instance, Disk], Awaitable[None]]) -> None:
        while True:
            o = await self._started.get()
            if o.instance and isinstance(o.disk, Known):
                with suppress(Unavailable, Corrupt):  # it stands by itself, a moment later
                    await campaign(o.instance, o.disk.value)

    def _regrouped(self) -> None:
        self.noted(self.looker.known)
        now, then = self.looker.instance, self.listed
        if now is not None and then is not None and places(now) != places(then) and not self.moved:
            log.warning("I am listed at %s now: stopping in order, to start again there.", now.address)
            self.moved = True
            self._stop()
        self.wake()

    async def _turn(self, tasks: asyncio.TaskGroup) -> bool:
        """One look, one decision, at most one step. True when the agent is to end."""
        if self._hurried.is_set():
            await self.world.child.stop(HURRY)
            return True
        self._woken.clear()
        began = self.world.now()
        revival = await self._revival()
        news, self._news = self._news, False
        o = self._seen = self._heeding(revival or await self.looker.look(self.intent, self._deadline(), urgent=news))
        if isinstance(o.mine, Known) and o.mine.value.readable:
            self.pulse.served_at = o.now
        self.memory = self.cautions.recall(self.memory, o)
        ticked = self._decide(o)
        self._publish(o, ticked.decision, self.world.now() - began)
        self.records.keep(o, tasks, self.memory)
        for order in view_of(o).orders:
            self.journal.heard(order, o.me, self.world.wall())
        if self.intent.stopping_since is None and dismissed(view_of(o)):
            log.warning("The group is to have no instance any more: stopping in order, for good.")
            self.intent = replace(self.intent, dismissed=True)
            self._stop()
        if not isinstance(ticked.decision.step, Start):  # which waits for no disk; any other may fail for long
            self.cautions.keep(self.memory.cautions, o)
        if isinstance(ticked.decision.step, Hold):
            self.journal.waited(ticked, o, self.world.wall())
            self._failures = 0
            return False
        return await self._take(ticked, o, began)

    def _heeding(self, o: Observation) -> Observation:
        """The look, with a pause that was promised while it took its seconds. The end of one counts from the next look
        on: this one may have read the disk in the middle of a person's work."""
        return replace(o, intent=replace(o.intent, paused=True)) if self.intent.paused else o

    async def _revival(self) -> Observation | None:
        """The last look with my etcd's end in it, where that is enough to start it again at once.

        An etcd that was started on these facts knows no less than one that had not died.
        """
        ended, self._alarmed, last = self._alarmed, False, self._seen
        if not ended or last is None or not isinstance(last.process, Running) or self.world.now() - last.now > QUIETEST:
            return None
        o = await self.looker.without_etcd(last, self.intent)
        return o if isinstance(self._tick(o).decision.step, Start) else None

    def _publish(self, o: Observation, decision: Decision, seconds: float) -> None:
        """Show the decision, and let the peers know when it is news to them."""
        self.show(o, decision, seconds)
        memory = decision.memory
        turns = (memory.ticket, memory.outdated, memory.renewing, o.upkeep.rewriting)
        view = view_of(o)
        mine = (_incarnation(o), view.adrift, view.wanted)
        shown = (decision.situation, turns, type(o.process), o.intent, mine, self.world.authority)
        if shown != self._shown:
            self._shown = shown
            self.has_news()

    def _deadline(self) -> float:
        """The first look of a node that holds data is a short one."""
        if self.decision is not None or isinstance(self.world.child.look(), Running):
            return DEADLINE
        disk = self.looker.look_at_disk()
        return HASTE if isinstance(disk, Known) and disk.value.data is Data.PRESENT else DEADLINE

    def _tick(self, o: Observation) -> Ticked:
        return Ticked(self.memory, self.policy, tick(self.memory, o, self.policy))

    def _decide(self, o: Observation) -> Ticked:
        before = self.decision
        ticked = self._tick(o)
        self.decision = ticked.decision
        self.memory = self.decision.memory
        said = f"{self.decision.situation.value}: {self.decision.because}"
        if before is None or before.situation is not self.decision.situation or gist(said) != gist(self._told):
            self._told, self._moved_at = said, o.now
            log.info("%s", said, extra={"event": "decision", "situation": self.decision.situation.value})
        for refusal in self.decision.refused if before is None or before.refused != self.decision.refused else ():
            log.warning("Refused: %s", refusal, extra={"event": "refused"})
            self.herald.tell("Refused", refusal, wrong=True)
        for alarm in self.decision.alarms if before is None or before.alarms != self.decision.alarms else ():
            log.warning("Alarm: %s", alarm, extra={"event": "alarm"})
            self.herald.tell("Alarm", alarm, wrong=True)
        return ticked

    async def _take(self, ticked: Ticked, o: Observation, began: float) -> bool:
        """Take the step; when it cannot be undone, only if a second look leads to the same one.

        A plan is as old as its oldest fact: `began` is when the look began.
        """
        decision = ticked.decision
        if isinstance(decision.step, IRREVERSIBLE):
            began = self.world.now()
            # Peers that fail at the same step would wake each other without end.
            o = self._heeding(await self.looker.look(self.intent, urgent=not self._failures))
            ticked = self._tick(o)
            again = ticked.decision
            self.memory = again.memory  # of a quorum that was seen just now, say
            if _kind(again) != _kind(decision):
                self.journal.write(decision, o, self.world.wall(), f"dropped: now {again.because}", ticked)
                return False
            decision = again
        age = self.world.now() - began
        if age > PLAN_AGE:
            self.journal.write(decision, o, self.world.wall(), f"dropped: the plan is {age:.0f} s old", ticked)
            return False
        self.journal.write(decision, o, self.world.wall(), BEGINS, ticked)
        outcome = await self._act(decision, o)
        self.journal.write(decision, o, self.world.wall(), outcome)
        return isinstance(decision.step, Stop) and decision.step.then_exit and outcome.startswith("done")

    async def _act(self, decision: Decision, o: Observation) -> str:
        kind = type(decision.step).__name__
        self._moved_at = self.world.now()
        try:
            result = await self.actor.act(decision.step, o)
        except TimeoutError:
            result = "no answer in time"
        except (Unavailable, Refused, Corrupt) as trouble:
            result = str(trouble)
        else:
            log.info("%s: %s.", kind, result, extra={"event": "step", "step": kind})
            self.herald.tell(kind, f"{decision.step.because}: {result}")
            self._failures = 0
            self.has_news()  # somebody may await just this, and looks seldom by now
            founded = isinstance(decision.step, Found) and decision.step.restored
            self._alarmed |= founded or isinstance(decision.step, Swap)  # all else is ready for etcd's start
            if isinstance(decision.step, Start):
                self.looker.started_on = _incarnation(o)
                self._started.put_nowait(o)
            return f"done: {result}"
        self._failing_since = self._failing_since if self._failures else self.world.now()
        self._failures, self._trouble = self._failures + 1, f"{kind}: {result}"
        log.warning("%s failed: %s.", kind, result.rstrip("."), extra={"event": "step.failed", "step": kind})
        self.herald.tell(f"{kind}Failed", result, wrong=True)
        return f"failed: {result}"

    def told(self) -> tuple[str, ...]:
        """What a person should know: what is to be done next fails again and again, or a greeting does."""
        lasts = self._failures > 0 and self.world.now() - self._failing_since >= PERSISTENT
        return (f"what is to be done next fails: {self._trouble}",) if lasts else self.records.told()

    async def _pause(self) -> None:
        """Wait for the next turn, or for something to happen."""
        still = min((self.world.now() - self._moved_at) * PROLONGED, RESIGNED)
        restless = max(still, min(RESTLESS * 2 ** min(self._failures, 6), MOST_PATIENT))
        quiet = min(self.check_interval, QUIETEST)
        try:
            async with asyncio.timeout(restless if self._restless() else quiet):
                await self._woken.wait()
        except TimeoutError:
            return
        if not self._alarmed:
            await asyncio.sleep(CALM)

    # ------------------------------------------------------------ what people ask

    def ask_to_stop(self) -> None:
        """SIGTERM or SIGINT; asked twice, etcd is stopped at once."""
        if self._asked_to_stop:
            self._hurried.set()
        self._asked_to_stop = True
        self._stop()

    def _stop(self) -> None:
        if self.intent.stopping_since is None:
            self.intent = replace(self.intent, stopping_since=self.world.now())
        self.wake()

    def ask_to_leave(self) -> str:
        """`eco leave`: give up membership, then end."""
        if self.intent.leaving_since is not None:
            return "this node is leaving already"
        self.intent = replace(self.intent, leaving_since=self.world.now())
        self.wake()
        view, then = view_of(self._seen) if self._seen else None, "hands over, waits to be removed, and ends"
        if view is not None and indispensable(view):
            return f"the others have no quorum without this node: it stays until they have; then it {then}"
        why = unremovable(view) if view is not None else ""
        return f"{why}: this node stays until the store is back; then it {then}" if why else f"this node {then}"

    def ask_to_defragment(self) -> str:
        """`eco defragment`: rewrite my database in its turn, however little is free in it.

        Raises `Refused` while paused, or without quorum: it would be done long after, as a surprise.
        """
        if self.intent.paused:
            raise Refused("this node is paused, and its etcd left alone: ask again after `eco resume`")
        if self._seen is None or not view_of(self._seen).serving:
            raise Refused("this node does not serve: `eco status` says why; ask again when it does")
        self.world.care.note(asked=True, not_before=0.0)
        self.wake()
        return (
            "asked for: etcd will be stopped in its turn, and its database rewritten; `eco status` says how far it is"
        )

    def set_paused(self, *, paused: bool) -> None:
        """The maintenance flag."""
        self.intent = replace(self.intent, paused=paused)
        self.wake()


def _incarnation(o: Observation) -> str:
    return o.disk.value.stamp.incarnation if isinstance(o.disk, Known) else ""


def _kind(decision: Decision) -> object:
    """A step without its sentences: seconds pass between two looks."""
    step = decision.step
    return replace(step, because="", loss=None) if isinstance(step, Found | Adopt) else replace(step, because="")
