"""Scenarios as text: who is there, what happens to them, and what has to come of it; a sentence a line.

    # The survivor of three begins the next generation with all that was written.
    machines a, b, c

    begin healthy
    wipe b, c
    expect generation 2 from survivor within 2m
    expect healthy a, b, c within 3m
    expect nothing lost

The same file is played on the stage (`eco.sim.script_stage`, which `eco rehearse` shows) and on real agents with real
etcd (tests/e2e/test_rehearsed.py). Commas and `and` are for the reader. Lines that begin with a space are the
transcript: what the agents made of the sentence above, as `eco rehearse --update` has written it.

Here are the values that a file is read into (`eco.sim.script_reader`), the closed set of what can be said, and how it
is written.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, TypeAlias, assert_never

from msgspec import Struct
from msgspec.structs import asdict

from eco.config.amounts import duration
from eco.sim.script_words import ORIGINS, Verb

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from eco.core.decision import Situation
    from eco.core.model import Origin
    from eco.sim.chaos import Plan

WITHIN = 120.0
"""Seconds within which something is expected that has no deadline of its own."""
PLAYED, TAIL = 1800.0, 30.0
"""Seconds for which a plan of the chaos is played at least, and after its end."""


# ------------------------------------------------------------ what is said


class Do(Struct, frozen=True):
    """`kill etcd a, b` · `power off a for 2m`, which ends by itself, whatever is said meanwhile."""

    verb: Verb
    names: tuple[str, ...] = ()
    lasts: float | None = None

    def __str__(self) -> str:
        """The sentence."""
        return " ".join(filter(None, (self.verb.value, _listed(self.names), _span("for", self.lasts))))


class Begin(Struct, frozen=True):
    """`begin healthy`: all machines are started, and become one cluster. How, the transcript leaves out."""

    def __str__(self) -> str:
        """The sentence."""
        return "begin healthy"


class Resize(Struct, frozen=True):
    """`resize to 5`: so many machines are desired. Those beyond, by the order in which they came, leave."""

    desired: int

    def __str__(self) -> str:
        """The sentence."""
        return f"resize to {self.desired}"


class Vouch(Struct, frozen=True):
    """`recover without b, c` · `recover accepting loss`: a person's word, as `eco recover` gives it."""

    lost: tuple[str, ...] = ()
    accept_data_loss: bool = False

    def __str__(self) -> str:
        """The sentence."""
        parts = (f"without {_listed(self.lost)}" * bool(self.lost), "accepting loss" * self.accept_data_loss)
        return " ".join(filter(None, ("recover", *parts)))


class Strike(Struct, frozen=True):
    """`fault split for 40s dice 17`: one of `eco.sim.faults`, where and how is drawn. Only on the stage."""

    kind: str
    lasts: float
    dice: int

    def __str__(self) -> str:
        """The sentence."""
        return f"fault {self.kind} for {duration(self.lasts)} dice {self.dice}"


class Wait(Struct, frozen=True):
    """`wait 10s`. Where time is real it is over as soon as clients have written something more."""

    seconds: float

    def __str__(self) -> str:
        """The sentence."""
        return f"wait {duration(self.seconds)}"


class Healthy(Struct, frozen=True):
    """`healthy a, b, c`: exactly these are voters, all of them serve, and nobody else is a member."""

    names: tuple[str, ...]

    def __str__(self) -> str:
        """The claim."""
        return f"healthy {_listed(self.names)}"


class Shows(Struct, frozen=True):
    """`a, b WAITING_FOR_QUORUM`: the situation that their agents show."""

    names: tuple[str, ...]
    situation: Situation

    def __str__(self) -> str:
        """The claim."""
        return f"{_listed(self.names)} {self.situation.value}"


class Explains(Struct, frozen=True):
    """`a says "b"`: the sentence that an agent shows has this in it."""

    name: str
    words: str

    def __str__(self) -> str:
        """The claim."""
        return f'{self.name} says "{self.words}"'


class Generation(Struct, frozen=True):
    """`generation 2 from survivor`: the newest, and where its data came from."""

    number: int
    origin: Origin | None = None

    def __str__(self) -> str:
        """The claim."""
        origin = next((word for word, origin in ORIGINS.items() if origin is self.origin), "")
        return f"generation {self.number}" + f" from {origin}" * bool(origin)


class Lost(Struct, frozen=True):
    """`nothing lost` · `some writes lost`: of all that was acknowledged."""

    any: bool

    def __str__(self) -> str:
        """The claim."""
        return "some writes lost" if self.any else "nothing lost"


Claim: TypeAlias = Healthy | Shows | Explains | Generation | Lost


class Expect(Struct, frozen=True):
    """`expect CLAIM within 30s`: it comes true by then. `expect CLAIM for 30s`: it is true all the time."""

    claim: Claim
    within: float | None = None
    during: float | None = None

    def __str__(self) -> str:
        """The sentence."""
        spans = (_span("within", self.within), _span("for", self.during))
        return " ".join(filter(None, ("expect", str(self.claim), *spans)))


What: TypeAlias = Begin | Do | Resize | Vouch | Strike | Wait | Expect


@dataclass(frozen=True)
class Sentence:
    """What is said in a line. `at`: not before so many seconds since the beginning."""

    what: What
    at: float | None = None
    line: int = field(default=0, compare=False)

    def __str__(self) -> str:
        """The line."""
        return " ".join(filter(None, (_span("at", self.at), str(self.what))))


class Settings(Struct, frozen=True):
    """The configuration of all agents, as far as a scenario says it; None is the default."""

    unhealthy_member_ttl: float | None = None
    election_timeout: float | None = None
    recovery: str | None = None
    recovery_patience: float | None = None
    snapshot_interval: float | None = None

    def said(self) -> Mapping[str, str]:
        """By the keys of the configuration."""
        given = {name.replace("_", "-"): value for name, value in asdict(self).items() if value is not None}
        return {name: duration(value) if isinstance(value, float) else str(value) for name, value in given.items()}


class Script(Struct, frozen=True):
    """A scenario. Without a `seed` its world is calm: everything takes its usual time, and nothing is left to dice."""

    names: tuple[str, ...]
    sentences: tuple[Sentence, ...]
    settings: Settings = Settings()
    seed: int | None = None
    title: str = ""

    @property
    def portable(self) -> bool:
        """Whether it can be played on real machines, too."""
        return self.seed is None and not any(
            isinstance(each.what, Strike) or (isinstance(each.what, Do) and each.what.verb is Verb.HEAL)
            for each in self.sentences
        )

    def __str__(self) -> str:
        """The file."""
        head = [f"# {self.title}"] if self.title else []
        head.append(f"machines {_listed(self.names)}")
        head += [f"seed {self.seed}"] if self.seed is not None else []
        head += [f"with {name} {value}" for name, value in self.settings.said().items()]
        return "\n".join((*head, "", *map(str, self.sentences), ""))


def of_plan(plan: Plan) -> Script:
    """A plan of the chaos as a scenario, which plays the same."""
    born = () if plan.early else (Sentence(Expect(Healthy(tuple(plan.names)), WITHIN)),)
    strikes = (Sentence(Strike(fault.kind, fault.lasts, fault.dice), fault.at) for fault in plan.faults)
    ends = (Sentence(Do(Verb.HEAL)),) if plan.healing else ()
    settings = Settings(
        recovery="safest" if plan.policy.recovery_waits else "available", snapshot_interval=plan.snapshots_every
    )
    habits = (Sentence(Strike(habit.kind, habit.lasts, habit.dice)) for habit in plan.habits)
    start = Sentence(Do(Verb.START, tuple(plan.names)))
    sentences = (*habits, start, *born, *strikes, *ends, Sentence(Wait(TAIL), PLAYED))
    return Script(tuple(plan.names), sentences, settings, plan.seed)


def names_of(what: What) -> tuple[str, ...]:
    """The machines that are spoken of."""
    match what:
        case Do(names=names) | Vouch(lost=names) | Expect(claim=Healthy(names) | Shows(names)):
            return names
        case Expect(claim=Explains(name)):
            return (name,)
        case Begin() | Resize() | Strike() | Wait() | Expect():
            return ()
        case _:
            assert_never(what)


def _listed(names: Iterable[str]) -> str:
    return ", ".join(names)


def _span(word: str, seconds: float | None) -> str:
    return f"{word} {duration(seconds)}" if seconds is not None else ""
