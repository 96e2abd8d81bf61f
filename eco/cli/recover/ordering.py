"""An order's way into the registry: by this node's agent, else by ourselves."""

from __future__ import annotations

import secrets
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from eco.cli.asking import post
from eco.core.model import Verdict
from eco.errors import Refused, Unavailable
from eco.formats import dump, parse
from eco.orders.wishes import person
from eco.status.asked import RecoverOutcome, RecoverRequest, order_of

if TYPE_CHECKING:
    from eco.config import Config
    from eco.core.model import Order
    from eco.ports import Registry


def as_order(request: RecoverRequest) -> Order:
    """The order, as whoever looks would write it."""
    return order_of(request, "", _now())


async def give(request: RecoverRequest, config: Config, registry: Registry) -> tuple[Order, str]:
    """Write the order; as it stands in the registry, and how it came there. Raises `EcoError`."""
    try:
        response = await post("recover", config, dump(request))
    except Unavailable as fault:
        me = config.provider.me
        order = await registry.order(order_of(request, me, _now()))
        return order, f"it was written without this node's agent ({fault}); each agent journals it when it reads it"
    outcome = parse(RecoverOutcome, response.body, "the agent's answer")
    return outcome.order, "this node's agent has written it, and its journal says so"


async def withdraw(number: int, config: Config, registry: Registry) -> None:
    """Burn the number. Raises `Refused` when a founder was faster, and `Unavailable`."""
    said = f"{person() or 'a person'} on {config.provider.me} has withdrawn the orders for it"
    charter = await registry.burn(number, evidence=said, nonce=secrets.token_hex(8))
    if charter.verdict is Verdict.FOUNDS:
        raise Refused(f"it is too late: {charter.by} has founded generation {number} ({charter.evidence})")


def _now() -> str:
    return datetime.now(UTC).isoformat(timespec="milliseconds")
