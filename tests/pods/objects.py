"""The client of the tenant, in its pod: it makes objects for ever and prints those that were taken, or asks one thing.

python -m tests.pods.objects [QUERY]
"""

from __future__ import annotations

import json
import ssl
import sys
import time
import urllib.request
from contextlib import suppress
from http.client import HTTPException
from itertools import count

PLACE = "/witness/tenant"
PORT = 6443
TOKEN = "a-person"  # noqa: S105 - good within one pod
PAUSE = 0.5
"""Seconds between two objects."""


def ask(query: str, body: bytes | None = None) -> str:
    url = f"https://127.0.0.1:{PORT}/api/v1/namespaces/default/configmaps?{query}"
    request = urllib.request.Request(
        url, body, {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}
    )
    trusted = ssl.create_default_context(cafile=f"{PLACE}/certificates/apiserver.crt")
    with urllib.request.urlopen(request, context=trusted, timeout=10) as answer:  # noqa: S310 - ours
        return str(answer.read().decode())


def make() -> None:
    for name in map("object-{}".format, count(1)):
        with suppress(OSError, HTTPException):
            made = json.loads(ask("", json.dumps({"metadata": {"name": name}}).encode()))
            print(name, made["metadata"]["resourceVersion"], flush=True)  # noqa: T201
        time.sleep(PAUSE)


if __name__ == "__main__":
    if sys.argv[1:]:
        sys.stdout.write(ask(sys.argv[1]))
    else:
        make()
