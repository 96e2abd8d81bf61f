"""What the benchmarks say of their figures is so; the figures themselves are never tested."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from bench.duel import Bar, Duel, Result, table
from bench.ground import SMOKE, Ground

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence


class Race(Duel[Ground]):
    """Eco takes a second, and two where it begins."""

    name = "race"
    row = "B0"
    bar = Bar(times=1.2, sane=1.5)

    def round(self, order: Sequence[str]) -> Mapping[str, float]:
        self.note(first=float(order[0] == "eco"))
        return {"eco": 2.0 if order[0] == "eco" else 1.0, "peer": 1.0}


def fought(rounds: int) -> Result:
    ground, result = Ground(SMOKE), Result(Race)
    for _ in result.fight(ground, rounds):
        pass
    ground.close()
    return result


@pytest.mark.parametrize(
    ("bar", "eco", "peer", "met"),
    [
        (Bar(sane=9, times=1.3, plus=0.5), 1.3, 1.0, True),
        (Bar(sane=9, times=1.3, plus=0.5), 2.6, 2.0, False),
        (Bar(sane=9, times=1.3, plus=0.5), 1.4, 1.0, False),
        (Bar(sane=9, most=0), 0, 0, True),
        (Bar(sane=9, most=0), 1, 7, False),
    ],
)
def test_a_bar_is_met_when_every_part_of_it_is(bar: Bar, eco: float, peer: float, met: bool) -> None:  # noqa: FBT001
    assert bar.is_met(eco, peer) is met


def test_the_sides_take_turns_at_beginning() -> None:
    assert fought(4).notes == {"first": [1, 0, 1, 0]}


def test_a_missed_bar_is_called_missed_and_a_figure_beyond_reason_fails_the_run() -> None:
    result = fought(3)

    assert "<= 1.2 x: MISSED" in table([result])
    assert not result.is_sane
    assert result.document()["met"] is False


def test_one_bad_round_misses_a_bar_for_the_worst() -> None:
    class Strict(Race):
        bar = Bar(most=1.5, sane=9, worst=True)

    result = Result(Strict, {"eco": [1.0, 1.0, 2.0], "peer": [1.0, 1.0, 1.0]})

    assert "max <= 1.5: MISSED" in table([result])
