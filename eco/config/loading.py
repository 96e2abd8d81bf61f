"""The door: one YAML file in, one `Config` out, or every problem at once.

Nothing is touched: no directory made, no socket opened, nothing written. Values are taken as they
stand, `$NAME` included: nothing is substituted from the environment.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING

from eco import plugins
from eco.config import tree
from eco.config.access import acl_faults
from eco.config.contradictions import contradictions, warnings
from eco.config.exposure import exposed
from eco.config.files import bad, text
from eco.config.model import Config, Eco, Whole
from eco.config.reading import Reader
from eco.core.policy import Policy
from eco.errors import ConfigError, Problem

if TYPE_CHECKING:
    from collections.abc import Iterable

    from eco.config.access import AclConfig
    from eco.ports import Provider, Store

RETIRED = {
    "eco.auto-disaster-recovery": "is a key of old versions of the original; remove it: eco decides by proof",
    "eco.unseen-instance-ttl": "is a key of old versions of the original; remove it: unhealthy-member-ttl alone counts",
}


def load(path: str | os.PathLike[str], *, runs: bool = True) -> Config:
    """Read, check and build. Raises `ConfigError` with every problem, in the order of the file.

    Unless a node `runs` with it here, the files that it names may be missing: keys, certificates, passwords.
    """
    where = Path(os.path.abspath(path))  # noqa: PTH100 — resolve() would follow the link that a mounted ConfigMap is
    document = tree.parse(text(where), str(where))
    reader = Reader(Whole, RETIRED)
    eco = reader.read(Whole, _outermost(document.root, where), "").eco
    problems = [*document.problems, *reader.problems]
    broken = {problem.path for problem in problems}
    found = (each for each in contradictions(eco, reader.given) if runs or not each.is_of_a_file_elsewhere)
    problems += [each.problem for each in found if not broken.intersection(each.paths)]
    provider, store = _plugins(eco, where.parent, problems)
    if problems or provider is None or store is None:
        raise ConfigError(tuple(sorted(problems, key=lambda problem: document.line(problem.path))))
    return Config(
        path=where,
        cluster=eco.cluster,
        check_interval=eco.check_interval,
        listen_address=eco.listen_address,
        etcd=eco.etcd,
        tls=eco.tls,
        maintenance=eco.maintenance,
        snapshot=eco.snapshot,
        notify=eco.notify,
        log=eco.log,
        policy=_policy(eco),
        provider=provider,
        store=store,
        warnings=(*warnings(eco, reader.given), *exposed(document.root, where)),
    )


def access(path: Path) -> AclConfig:
    """What a file says of users and roles by now, whatever else stands there. Raises `ConfigError`."""
    document = tree.parse(text(path), str(path))
    reader = Reader(Whole, RETIRED)
    acl = reader.read(Whole, _outermost(document.root, path), "").eco.etcd.init_acl
    at = "eco.etcd.init-acl"
    faults = (Problem(*fault) for fault in acl_faults(acl, at))
    if problems := tuple(each for each in (*reader.problems, *faults) if each.path.startswith(at)):
        raise ConfigError(problems)
    return acl


def _outermost(root: tree.Plain, path: Path) -> tree.Plain:
    if root is None:
        raise bad(path, "is empty; begin with eco: and see config.example.yaml")
    if not isinstance(root, dict):
        raise bad(path, "is not a mapping; begin with eco: and indent every key below it")
    if "eco" not in root:
        raise bad(path, "has no eco: at its beginning; put it there and indent every key below it")
    return root


def _plugins(eco: Eco, base: Path, problems: list[Problem]) -> tuple[Provider | None, Store | None]:
    provider: Provider | None = None
    store: Store | None = None
    if eco.asg.provider:
        provider, faults = plugins.provider(eco.asg.provider, eco.asg.settings, base)
        problems += _below_eco(faults)
    if eco.snapshot.provider:
        store, faults = plugins.store(eco.snapshot.provider, eco.snapshot.settings, base)
        problems += _below_eco(faults)
    keys = {"tls.kms-key": eco.tls.kms_key, "snapshot.encryption.kms-key": eco.snapshot.encryption.kms_key}
    problems += _below_eco(fault for at, named in keys.items() if named for fault in plugins.key_service(named, at)[1])
    return provider, store


def _below_eco(faults: Iterable[Problem]) -> list[Problem]:
    """A plug-in's problems, under their paths in the file and fit for a terminal whoever wrote them."""
    return [Problem(f"eco.{_line(each.path)}", _line(each.value), _line(each.hint)) for each in faults]


def _line(said: str) -> str:
    return said if said.isprintable() else ascii(said)


def _policy(eco: Eco) -> Policy:
    backups = eco.snapshot.interval > 0 or eco.snapshot.cron != ""
    return Policy(
        unhealthy_member_ttl=eco.unhealthy_member_ttl,
        leaderless=10 * eco.etcd.election_timeout,
        born_unasked=eco.birth == "automatic",
        recovery_waits=eco.recovery == "safest",
        recovery_patience=eco.recovery_patience,
        final_patience=eco.snapshot.final_timeout if backups else 0.0,
        rewrite_share=eco.maintenance.free_share / 100,
        rewrite_least=eco.maintenance.free_least,
    )
