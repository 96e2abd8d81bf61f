"""What an EC2 instance is told about itself: the instance metadata service, version 2 alone.

Every question shows a token, which the service gives to whoever asks from the instance itself. From a container, its
answer has to travel one hop further than the default lets it: it never comes, and the sentence says so.
"""

from __future__ import annotations

import http.client
import json
import os
from contextlib import closing
from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime
from urllib.parse import urlsplit

from msgspec import Struct

from eco.errors import Unavailable

ADDRESS = "http://169.254.169.254"
TIMEOUT = 2.0
ATTEMPTS = 3
TOKEN_LIFE = 21600
"""Seconds, six hours: the most that there is."""
NOTICE = timedelta(minutes=15)
"""How long before its scheduled end an instance leaves: AWS tells it weeks ahead, and nobody replaces it until then."""

_IDENTITY = "/latest/dynamic/instance-identity/document"
_INTERRUPTION = "/latest/meta-data/spot/instance-action"
_MAINTENANCE = "/latest/meta-data/events/maintenance/scheduled"
_ENDS = ("instance-retirement", "instance-stop")
"""Scheduled events that end the instance; after the others it is there again, with its disk."""
_LIFECYCLE = "/latest/meta-data/autoscaling/target-lifecycle-state"


class Identity(Struct, frozen=True):
    """Who this instance is."""

    instance: str
    region: str
    account: str


class Metadata:
    """Asks the service, in whichever thread it is called; every method raises `Unavailable`."""

    def __init__(self) -> None:
        """Touches nothing. AWS's own variable moves the service elsewhere."""
        address = urlsplit(os.environ.get("AWS_EC2_METADATA_SERVICE_ENDPOINT") or ADDRESS)
        self._host = address.netloc
        self._token = ""
        self._identity: Identity | None = None

    def identity(self) -> Identity:
        """It never changes, and is asked for once."""
        if self._identity is None:
            try:
                told = json.loads(self._get(_IDENTITY))
                self._identity = Identity(str(told["instanceId"]), str(told["region"]), str(told["accountId"]))
            except (ValueError, KeyError, TypeError) as fault:
                raise Unavailable(f"the instance metadata service gives no identity: {fault!r}") from fault
        return self._identity

    def farewell(self) -> str:
        """Why this instance is about to go, "" when it is not: known here before the lists of the API have it."""
        if self._get(_INTERRUPTION):
            return "its spot capacity is being taken back"
        if self._get(_LIFECYCLE) == "Terminated":
            return "its group is ending it"
        return "AWS is going to end it for maintenance" if self._ends_soon() else ""

    def _ends_soon(self) -> bool:
        try:
            events = json.loads(self._get(_MAINTENANCE) or "[]")
            coming = (event for event in events if event.get("State") not in ("completed", "canceled"))
            due = [parsedate_to_datetime(event["NotBefore"]) for event in coming if event["Code"] in _ENDS]
            return any(at - datetime.now(UTC) <= NOTICE for at in due)
        except (ValueError, KeyError, TypeError) as fault:
            raise Unavailable(f"the instance metadata service gives no list of scheduled events: {fault!r}") from fault

    def _get(self, path: str) -> str:
        """What the service says there, "" when it has nothing to say."""
        for _ in range(ATTEMPTS):
            self._token = self._token or self._new_token()
            status, text = self._ask("GET", path, {"X-aws-ec2-metadata-token": self._token})
            if status == http.HTTPStatus.OK:
                return text
            if status == http.HTTPStatus.NOT_FOUND:
                return ""
            if status == http.HTTPStatus.UNAUTHORIZED:
                self._token = ""
        raise Unavailable(f"the instance metadata service answers {status} to {path}")

    def _new_token(self) -> str:
        status, token = self._ask("PUT", "/latest/api/token", {"X-aws-ec2-metadata-token-ttl-seconds": str(TOKEN_LIFE)})
        if status != http.HTTPStatus.OK:
            raise Unavailable(f"the instance metadata service gives no token: {status}")
        return token

    def _ask(self, method: str, path: str, headers: dict[str, str]) -> tuple[int, str]:
        fault: Exception | None = None
        for _ in range(ATTEMPTS):
            try:
                with closing(http.client.HTTPConnection(self._host, timeout=TIMEOUT)) as connection:
                    connection.request(method, path, headers=headers)
                    answer = connection.getresponse()
                    return answer.status, answer.read().decode(errors="replace")
            except (OSError, http.client.HTTPException) as trouble:
                fault = trouble
        hint = "is this an EC2 instance? In a container, its metadata options need a hop limit of 2"
        raise Unavailable(f"the instance metadata service at {self._host} does not answer ({fault}): {hint}") from fault
