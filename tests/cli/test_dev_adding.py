"""`eco dev add` with several names: all of them, or none."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.cli.dev.control import Order, Verb
from eco.cli.dev.home import Home
from eco.cli.dev.supervisor import Supervisor
from eco.errors import EcoError

if TYPE_CHECKING:
    from pathlib import Path


class Idle(Supervisor):
    """It starts no agent, and notes whose it would."""

    begun: tuple[str, ...] = ()

    async def _begin(self, name: str) -> None:
        self.begun += (name,)


@pytest.fixture
def supervisor(tmp_path: Path) -> Idle:
    home = Home(tmp_path)
    home.found(3, "127.70.0.1")
    return Idle(home, lambda _: None)


async def test_each_of_several_gets_a_place_of_its_own_and_is_told(supervisor: Idle) -> None:
    answer = await supervisor.perform(Order(Verb.ADD, tuple("uvwxyz")))

    listing = supervisor.home.listing()
    assert supervisor.begun == tuple("uvwxyz")
    assert [line.partition(": added at ")[0] for line in answer["said"].splitlines()] == list("uvwxyz")
    assert listing.desired == len({(each.address, each.client_port) for each in listing.instances}) == 9


@pytest.mark.parametrize(
    ("names", "because"),
    [
        ("x n1", "node n1 is there already"),
        ("x ../y", "'../y' is no node's name"),
        ("x y x", "node x is named twice"),
        ("t u v w x y z", "at most 9 nodes, and this would make 10"),
    ],
)
async def test_none_is_added_where_one_cannot_be(supervisor: Idle, names: str, because: str) -> None:
    home = supervisor.home
    before = home.listing(), home.nodes()

    with pytest.raises(EcoError) as refusal:
        await supervisor.perform(Order(Verb.ADD, tuple(names.split())))

    assert (home.listing(), home.nodes()) == before
    assert supervisor.begun == ()
    assert because in str(refusal.value)
