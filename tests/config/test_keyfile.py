"""Key files: what they hold, and what is said of one that is none."""

from __future__ import annotations

import base64
import stat
from typing import TYPE_CHECKING

import pytest

from eco.config import keyfile
from eco.errors import ConfigError, Refused
from tests.users import agents_directory, as_agent, needs_two_users

if TYPE_CHECKING:
    from pathlib import Path

    from tests.config.conftest import Desk

SECRET = bytes(range(32))
LINE = base64.b64encode(SECRET).decode()


def written(path: Path, text: str, mode: int = 0o600) -> Path:
    path.write_text(text)
    path.chmod(mode)
    return path


def test_a_new_key_is_for_our_eyes_only_and_never_takes_anothers_place(tmp_path: Path) -> None:
    path = tmp_path / "key"
    key = keyfile.make(path, "2026-03-01")

    assert keyfile.read(path) == key
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    assert path.read_text().startswith(f"# eco's key {key.id}, of 2026-03-01.")
    with pytest.raises(Refused, match="is there already"):
        keyfile.make(path, "2026-03-02")
    assert keyfile.read(path) == key
    with pytest.raises(Refused, match="cannot be written: No such file or directory"):
        keyfile.make(tmp_path / "nowhere" / "key", "2026-03-01")


def test_keys_are_known_by_ids_and_never_shown(tmp_path: Path) -> None:
    key, other = (keyfile.make(tmp_path / name, "2026-03-01") for name in "ab")
    assert key.id != other.id
    assert len(key.id) == 16
    assert repr(key) == "Key()"


@pytest.mark.parametrize("text", [LINE, f"{LINE}\n", f"# a remark\n\n  {LINE}  \r\n# another\n"])
@pytest.mark.parametrize("mode", [0o600, 0o400, 0o440, 0o640])
def test_thirty_two_bytes_in_base64_are_a_key(tmp_path: Path, text: str, mode: int) -> None:
    assert keyfile.read(written(tmp_path / "key", text, mode)).secret == SECRET


@pytest.mark.parametrize(
    "text",
    ["", "# only a remark", "secret", LINE[:40], LINE + "AAAA", f"{LINE}\n{LINE}", SECRET.hex(), "ä" * 44, "-" * 44],
)
def test_anything_else_is_none(tmp_path: Path, text: str) -> None:
    with pytest.raises(ConfigError, match="holds no key: that is one line of 32 bytes in base64, as `eco snapshot"):
        keyfile.read(written(tmp_path / "key", text))


@pytest.mark.parametrize("mode", [0o644, 0o604, 0o602, 0o660, 0o601])
def test_a_key_that_others_can_get_at_is_refused(tmp_path: Path, mode: int) -> None:
    with pytest.raises(ConfigError, match=f"open to others \\(mode {mode:04o}\\); run chmod 600"):
        keyfile.read(written(tmp_path / "key", LINE, mode))


def test_a_configuration_whose_key_is_missing_or_none_is_wrong(desk: Desk, tmp_path: Path) -> None:
    """A node must not store what anybody can read because a mount was late."""
    key, short = written(tmp_path / "key", LINE), written(tmp_path / "short", "secret")
    at = "eco.snapshot.encryption"

    config = desk.load(desk.with_line(f"encryption: {{key-file: {key}, old-key-files: [{key}]}}", "snapshot"))
    assert (config.snapshot.encryption.key_file, config.snapshot.encryption.old_key_files) == (key, (key,))

    wrong = f"encryption: {{key-file: {tmp_path}/none, old-key-files: [{key}, {short}, relative]}}"
    relative = "is a relative path, and would depend on where eco is started; write it from / on"
    said = desk.problems(desk.with_line(wrong, "snapshot"))
    assert said == [
        f"{at}.old-key-files[2]: relative — {relative}",
        f"{at}.key-file: {tmp_path}/none — cannot be read: No such file or directory",
    ]
    (said_of_short,) = desk.problems(desk.with_line(f"encryption: {{old-key-files: {short}}}", "snapshot"))
    assert said_of_short.startswith(f"{at}.old-key-files[0]: {short} — holds no key")


@needs_two_users
def test_an_agent_says_what_to_do_about_a_key_that_root_has_made() -> None:
    with agents_directory() as place:
        keyfile.make(place / "key", "2026-03-01")

        with as_agent(), pytest.raises(ConfigError, match="give it to the user that eco runs as"):
            keyfile.read(place / "key")
