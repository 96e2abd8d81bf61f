"""What goes wrong below botocore is as unavailable as what it has a name for."""

from __future__ import annotations

import asyncio
import os
import socket
import ssl
from typing import TYPE_CHECKING

from eco.errors import Unavailable
from providers.aws.service import Service, Where
from tests.providers.played_api import account

if TYPE_CHECKING:
    from pathlib import Path

    import pytest


def spoil_an_answer(listener: socket.socket, context: ssl.SSLContext) -> None:
    """Its head is sound, and the next TLS record does not decrypt."""
    with context.wrap_socket(listener.accept()[0], server_side=True) as connection:
        connection.recv(1 << 16)
        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n")
        os.write(connection.fileno(), b"\x17\x03\x03\x00\x20" + bytes(32))


async def test_a_tls_record_that_is_damaged_inside_an_object(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    certificate = str(account(tmp_path) / "ca.crt")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, tmp_path / "key")
    for name, value in {"AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b", "no_proxy": "*"}.items():
        monkeypatch.setenv(name, value)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(60)
        service = Service(Where("s3", "here", f"https://127.0.0.1:{listener.getsockname()[1]}", certificate), 1)
        asked = service.ask("get_object", deadline=60, Bucket="bucket", Key="key")
        served = asyncio.to_thread(spoil_an_answer, listener, context)
        outcome, _ = await asyncio.gather(asked, served, return_exceptions=True)
        await service.close()

    assert isinstance(outcome, Unavailable), repr(outcome)
    assert "SSL" in str(outcome)
