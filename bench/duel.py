"""Duels: one thing, done by agents and by a peer, in alternating order in one run, and how that is told.

Only the pair means something: absolute times are the machine's. The bars are those that this project holds
itself to; they are printed beside the figures and never fail the run, because a shared machine proves nothing
by one number. What fails it is a figure beyond all reason.
"""

from __future__ import annotations

import statistics
import sys
from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from math import inf
from typing import TYPE_CHECKING, Any, ClassVar, Generic, TypeVar

from msgspec import Struct

from bench.ground import Ground

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

SIDES = ("eco", "peer")
G = TypeVar("G", bound=Ground)


class Bar(Struct, frozen=True):
    """The most that eco's median may be: `times` the peer's, `plus` more than the peer's, `most` at all.

    Where the `worst` counts, the highest figures stand for the medians. No single figure of eco's may be beyond `sane`,
    on whatever machine.
    """

    sane: float
    times: float | None = None
    plus: float = inf
    most: float = inf
    worst: bool = False

    def is_met(self, eco: float, peer: float) -> bool:
        """Whether these figures are within it."""
        return eco <= min(self.most, peer + self.plus, inf if self.times is None else peer * self.times)

    def __str__(self) -> str:
        """For the table."""
        parts = [f"{self.times:g} x"] if self.times is not None else []
        parts += [f"+{self.plus:g}"] if self.plus < inf else []
        parts += [f"{self.most:g}"] if self.most < inf else []
        return f"{'max ' * self.worst}<= {' and '.join(parts)}"


class Duel(ABC, Generic[G]):
    """One thing, done by both sides on one ground; less is better. `row` is that of the plan of benchmarks."""

    name: ClassVar[str]
    row: ClassVar[str]
    bar: ClassVar[Bar]
    unit: ClassVar[str] = "s"
    long: ClassVar[bool] = False
    """A round takes so long that a smoke test has one of them."""

    def __init__(self, ground: G) -> None:
        self.ground = ground
        self.noted: dict[str, float] = {}
        """What else the last round has shown, by what it is."""

    @classmethod
    def obstacle(cls) -> str:
        """Why it cannot be fought on this machine; "" when it can."""
        return ""

    @abstractmethod
    def round(self, order: Sequence[str]) -> Mapping[str, float]:
        """The figure of each side, which have their turns in this order."""

    def note(self, **figures: float) -> None:
        """Remember what else this round has shown."""
        self.noted |= figures

    def close(self) -> None:
        """End what lives on between rounds; nothing does, unless a duel says so."""
        return


class Turns(Duel[G]):
    """A duel in which each side does it by itself."""

    def round(self, order: Sequence[str]) -> Mapping[str, float]:
        """One after the other."""
        return {side: getattr(self, side)() for side in order}

    @abstractmethod
    def eco(self) -> float:
        """One round of the agents."""

    @abstractmethod
    def peer(self) -> float:
        """The same without them."""


@dataclass
class Result:
    """All samples of one duel, by side, and by what was noted beside them."""

    kind: type[Duel[Any]]
    samples: dict[str, list[float]] = field(default_factory=lambda: {side: [] for side in SIDES})
    notes: dict[str, list[float]] = field(default_factory=dict)

    def fight(self, ground: Ground, rounds: int) -> Iterator[None]:
        """Add so many rounds, one at a time, the first to go alternating."""
        duel = self.kind(ground)
        try:
            for number in range(1, rounds + 1):
                figures = duel.round(SIDES if len(self.samples["eco"]) % 2 == 0 else SIDES[::-1])
                for side in SIDES:
                    self.samples[side].append(round(figures[side], 4))
                for name, figure in duel.noted.items():
                    self.notes.setdefault(name, []).append(round(figure, 4))
                told = ", ".join(f"{side} {figures[side]:.3f}" for side in SIDES)
                print(f"  {duel.name} {number}/{rounds}: {told} {duel.unit}", file=sys.stderr)
                yield
        finally:
            duel.close()

    @property
    def judged(self) -> tuple[float, float]:
        """What is held to the bar: eco's median, and the peer's; or their highest figures."""
        eco, peer = self.samples["eco"], self.samples["peer"]
        return (max(eco), max(peer)) if self.kind.bar.worst else (statistics.median(eco), statistics.median(peer))

    @property
    def is_sane(self) -> bool:
        """Whether no round of eco's was beyond reason."""
        return max(self.samples["eco"]) <= self.kind.bar.sane

    def document(self) -> dict[str, Any]:
        """For the JSON file."""
        told = {side: summary(figures) for side, figures in self.samples.items()}
        about = {"row": self.kind.row, "unit": self.kind.unit, "bar": str(self.kind.bar)}
        counts = {"met": self.kind.bar.is_met(*self.judged), "n": len(self.samples["eco"])}
        return {**about, **counts, **told, "samples": self.samples, "notes": self.notes}


def summary(figures: Sequence[float]) -> dict[str, float]:
    """What is told of many figures."""
    high = statistics.quantiles(figures, n=100, method="inclusive")[-1] if len(figures) > 1 else figures[0]
    told = {"median": statistics.median(figures), "min": min(figures), "max": max(figures), "p99": high}
    return {name: round(value, 4) for name, value in told.items()}


def table(results: Iterable[Result]) -> str:
    """The figures for people, and below each duel what else was noted."""
    lines = [f"{'':4}{'':26}{'n':>4}{'median':>10}{'min':>10}{'max':>10}{'p99':>10}   ratio  bar"]
    for result in results:
        (eco, peer), kind = result.judged, result.kind
        ratio = f"{eco / peer:8.2f}" if peer else f"{'':8}"
        verdict = f"{ratio}  {kind.bar}: {'met' if kind.bar.is_met(eco, peer) else 'MISSED'}"
        lines.append(_row(kind.row, f"{kind.name}, {kind.unit}", result.samples["eco"]) + verdict)
        lines.append(_row("", "  peer", result.samples["peer"]))
        lines += [_row("", f"    {name}", figures) for name, figures in result.notes.items()]
    return "\n".join(lines)


def _row(row: str, name: str, figures: Sequence[float]) -> str:
    told = summary(figures)
    cells = "".join(f"{told[key]:10.3f}" for key in ("median", "min", "max", "p99"))
    return f"{row:4}{name:26}{len(figures):4}{cells}"
