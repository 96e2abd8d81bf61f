"""The group file of a dev cluster: who is in it, as the static provider reads it.

It stands in for the cloud. Agents read it at any moment, so it is only ever replaced whole.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

import yaml
from msgspec import Struct
from msgspec.structs import replace

from eco.cli.dev.places import USUAL
from eco.core.model import Instance
from eco.errors import EcoError
from eco.settings import Form

if TYPE_CHECKING:
    from pathlib import Path

PORTS = ("client-port", "peer-port", "status-port")
HIGHEST_PORT = 65535


class Listing(Struct, frozen=True):
    """The group file's content; `instances` in the order they were added."""

    desired: int
    instances: tuple[Instance, ...]

    @property
    def shortfall(self) -> str:
        """The sentence that tells of a vacancy; "" where there is none."""
        left = f"{len(self.instances)} of {self.desired} wanted nodes are left: `eco dev add` gives another"
        return left if len(self.instances) < self.desired else ""

    def without(self, name: str) -> Listing:
        """The group after the cloud took `name`: still wanting as many as before."""
        return replace(self, instances=tuple(each for each in self.instances if each.name != name))

    def having(self, instance: Instance) -> Listing:
        """The group with one more: it fills a vacancy, or the group grows."""
        instances = (*self.instances, instance)
        return Listing(max(self.desired, len(instances)), instances)


def read(path: Path) -> Listing:
    """The group file. Raises `EcoError` with all that is wrong in it, in the words of the agents, who read it, too."""
    try:
        document = yaml.safe_load(path.read_bytes())
    except (OSError, yaml.YAMLError, ValueError) as fault:
        raise _unusable(path, " ".join(str(fault).split())) from fault
    form = Form("", document if isinstance(document, dict) else {}, ("instances", "desired"))
    rows = form.get("instances")
    if not isinstance(rows, list):
        form.wrong("instances", "list every node, as in [{name: n1, address: 127.0.0.1}]")
        rows = []
    desired = document.get("desired", len(rows)) if isinstance(document, dict) else 0
    if not isinstance(desired, int):
        form.wrong("desired", "write a whole number")
    instances = tuple(_instance(form, f"instances[{number}]", row) for number, row in enumerate(rows))
    if form.problems:
        raise _unusable(path, "; ".join(map(str, form.problems)))
    return Listing(desired, instances)


def _unusable(path: Path, why: str) -> EcoError:
    return EcoError(f"{path} is not a usable group file: {why}")


def write(path: Path, listing: Listing) -> None:
    """Replace the group file atomically."""
    document = {"desired": listing.desired, "instances": [_row(each) for each in listing.instances]}
    replace_file(path, yaml.safe_dump(document, sort_keys=False))


def replace_file(path: Path, text: str) -> None:
    """Replace `path` whole: a reader sees the old text or the new one."""
    fresh = path.with_name(f".{path.name}.{os.getpid()}")
    fresh.write_text(text)
    fresh.replace(path)


def _instance(form: Form, where: str, row: object) -> Instance:
    entry = Form(where, row if isinstance(row, dict) else {}, ("name", "address", *PORTS, "volume"))
    instance = Instance(
        name=entry.text("name", str.isprintable, "write the node's name, such as n1"),
        address=entry.text("address", str.isprintable, "write an address of this machine, such as 127.0.0.1"),
        client_port=entry.number("client-port", USUAL.client_port, HIGHEST_PORT),
        peer_port=entry.number("peer-port", USUAL.peer_port, HIGHEST_PORT),
        status_port=entry.number("status-port", USUAL.status_port, HIGHEST_PORT),
    )
    form.problems += entry.problems
    return instance


def _row(instance: Instance) -> dict[str, object]:
    return {
        "name": instance.name,
        "address": instance.address,
        "client-port": instance.client_port,
        "peer-port": instance.peer_port,
        "status-port": instance.status_port,
    }
