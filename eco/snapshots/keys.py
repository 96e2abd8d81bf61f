"""What wraps the data keys of snapshots: keys in files (AES key wrap, RFC 3394), or one that a service keeps.

The files are read at each use: one that is put in its place is found by the next attempt. A service's key is named with
a colon, and found by that whatever the configuration says by now.
"""

from __future__ import annotations

import base64
import secrets
from typing import TYPE_CHECKING

from msgspec import Struct

from eco.config import keyfile
from eco.errors import ConfigError, Corrupt, Unavailable
from eco.tls import wrapping

if TYPE_CHECKING:
    from pathlib import Path

    from eco.config import EncryptionConfig


class KeyFiles(Struct, frozen=True):
    """`eco.ports.Keys`: the `current` key wraps, or a `service` does, and any of them unwraps. Without one, nothing is
    encrypted."""

    current: Path | None = None
    old: tuple[Path, ...] = ()
    service: str = ""

    @classmethod
    def configured(cls, encryption: EncryptionConfig) -> KeyFiles:
        """Those that the configuration names."""
        return cls(encryption.key_file, encryption.old_key_files, encryption.kms_key)

    @property
    def encrypts(self) -> bool:
        """As `Keys.encrypts`."""
        return bool(self.service or self.current)

    async def draw(self) -> tuple[bytes, str, str] | None:
        """As `Keys.draw`."""
        if self.service:
            return await wrapping.draw(self.service)
        if self.current is None:
            return None
        from cryptography.hazmat.primitives.keywrap import aes_key_wrap  # noqa: PLC0415 — for this alone

        try:
            key = keyfile.read(self.current)
        except ConfigError as fault:
            raise Unavailable(f"there is no key to encrypt snapshots with: {fault}") from fault
        plain = secrets.token_bytes(keyfile.SIZE)
        return plain, key.id, base64.b64encode(aes_key_wrap(key.secret, plain)).decode()

    async def open(self, key: str, wrapped: str) -> bytes:
        """As `Keys.open`."""
        if ":" in key:
            return await wrapping.unwrap(key, wrapped)
        from cryptography.hazmat.primitives.keywrap import InvalidUnwrap, aes_key_unwrap  # noqa: PLC0415 — for this alone

        try:
            return aes_key_unwrap(self._find(key).secret, base64.b64decode(wrapped, validate=True))
        except (InvalidUnwrap, ValueError) as fault:
            raise Corrupt(f"its own key was not wrapped by the key {key}, as its manifest says") from fault

    def _find(self, wanted: str) -> keyfile.Key:
        """The key of this id. Raises `Unavailable` with what was found instead."""
        seen = []
        for path in (self.current, *self.old):
            try:
                if path is not None and (key := keyfile.read(path)).id == wanted:
                    return key
                seen += [f"{path} holds {key.id}"] if path is not None else []
            except ConfigError as fault:
                seen.append(str(fault))
        has = f"which this node does not have ({'; '.join(seen) or 'it has none'})"
        cure = "write the file that holds it under snapshot.encryption.old-key-files"
        raise Unavailable(f"this snapshot is encrypted with the key {wanted}, {has}: {cure}")
