"""A call that is given up leaves no connection, wherever its TLS handshake stood.

asyncio takes leave politely of one whose handshake has just ended, and waits half a minute for the other side's word.
"""

from __future__ import annotations

import asyncio
import itertools
import socket
import ssl
from contextlib import suppress
from typing import TYPE_CHECKING

import pytest

from eco.status.client import get
from providers.kube_api import Api
from tests.providers.played_api import account

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine
    from pathlib import Path

    Call = Callable[[Path, int], Coroutine[None, None, object]]

PATIENCE = 20.0


async def of_the_api_server(place: Path, port: int) -> object:
    return await Api(f"https://127.0.0.1:{port}", place).call("GET", "/")


async def of_a_peer(place: Path, port: int) -> object:
    return await get("127.0.0.1", port, "/", deadline=PATIENCE, ssl=ssl.create_default_context(cafile=place / "ca.crt"))


class Taciturn:
    """A server that shakes hands, as far as it gets at each `step`, and says nothing else: no farewell either."""

    def __init__(self, listener: socket.socket, place: Path) -> None:
        self.listener = listener
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(place / "ca.crt", place / "key")
        self.line: ssl.SSLSocket | None = None
        self.is_asked = False

    def step(self) -> None:
        with suppress(BlockingIOError, ssl.SSLWantReadError):
            if self.line is None:
                self.line = self.context.wrap_socket(
                    self.listener.accept()[0], server_side=True, do_handshake_on_connect=False
                )
                self.line.settimeout(0)
            self.is_asked = bool(self.line.recv(1))

    async def hung_up_on(self) -> bool:
        if self.line is None:
            return True
        with socket.socket(fileno=self.line.detach()) as bare, suppress(ConnectionResetError):
            bare.settimeout(0)
            try:
                async with asyncio.timeout(PATIENCE):
                    while await asyncio.get_running_loop().sock_recv(bare, 1 << 16):
                        pass
            except TimeoutError:
                return False
        return True


@pytest.mark.parametrize("call", [of_the_api_server, of_a_peer])
async def test_a_call_that_is_given_up_at_any_turn_of_the_loop_hangs_up(call: Call, tmp_path: Path) -> None:
    place = account(tmp_path)
    for turns in itertools.count(1):
        with socket.create_server(("127.0.0.1", 0)) as listener:
            listener.settimeout(0)
            server, asking = Taciturn(listener, place), asyncio.create_task(call(place, listener.getsockname()[1]))
            for _ in range(turns):
                await asyncio.sleep(0)
                server.step()

            asking.cancel()
            await asyncio.wait([asking])

            assert asking.cancelled()
            assert await server.hung_up_on(), f"given up after {turns} turns"
        if server.is_asked:
            break
