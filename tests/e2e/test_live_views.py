"""`eco status --watch` and `eco top`, on a terminal and a real cluster."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from tests.e2e.ledger import ENOUGH, RATE
from tests.e2e.patience import eventually
from tests.e2e.terminal import watching

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.e2e.harness import Fleet

SOON = 30.0


def test_a_watcher_sees_a_node_go_and_come_back(trio: Fleet) -> None:
    with watching(trio["a"], "status", "--watch") as screen:

        def serving() -> list[str]:
            return re.findall(r"^(\w) +SERVING", screen(), re.MULTILINE)

        eventually(lambda: serving() == ["a", "b", "c"], SOON, "all serve", explain=screen)
        trio["c"].kill_both(stay_down=True)
        eventually(lambda: serving() == ["a", "b"] and "2 of 3" in screen(), SOON, "c is missed", explain=screen)
        trio["c"].revive()
        eventually(lambda: serving() == ["a", "b", "c"], SOON, "c is back", explain=screen)


def busy(screen: str) -> list[str]:
    """Who is shown with about as many changes as the load makes."""
    rows = re.findall(r"^(\w) +(\d+) +\d+ +[\d.]+ ms", screen, re.MULTILINE)
    return [name for name, changes in rows if ENOUGH <= int(changes) <= 2 * RATE]


def test_top_shows_the_load_and_who_joins_also_without_a_metrics_port(new_fleet: Callable[..., Fleet]) -> None:
    fleet = new_fleet("a", extra={"etcd": {"metrics-port": 0}}).born()

    with watching(fleet["a"], "top") as screen:
        eventually(lambda: busy(screen()) == ["a"], SOON, "the load is shown", explain=screen)
        fleet.add("b")
        fleet.group.desired = 2
        fleet.group.publish()
        fleet.start("b")
        eventually(lambda: busy(screen()) == ["a", "b"], 2 * SOON, "so is the newcomer's", explain=screen)


def test_top_says_who_does_not_answer(trio: Fleet) -> None:
    with watching(trio["a"], "top") as screen:
        eventually(lambda: busy(screen()) == ["a", "b", "c"], SOON, "the load is shown", explain=screen)
        trio["c"].kill_both(stay_down=True)
        eventually(lambda: re.search(r"\nc +no answer", screen()), SOON, "c is missed", explain=screen)
        trio["c"].revive()
    trio.healthy(SOON)
