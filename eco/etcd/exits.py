"""Why etcd ended, from its exit status and its last words. Pure.

etcd logs one JSON object a line; a Go panic leaves plain text. The sentences below were provoked on
3.4.23, 3.5.33, 3.6.14 and 3.7.1: a busy port, a removed member, a full and a read-only disk, flipped
bits and cut files. Whether data is damaged is only ever read off the line that etcd died of: much
lesser things are warned of in passing.
"""

from __future__ import annotations

import json
import re
import signal

from msgspec import Struct

from eco.core.model import Exit

LONGEST = 300
"""Characters of the last words."""
_CAUSE = 60
"""Of those, how many are kept of the end of a longer line: Go names the cause last, behind every caller and path."""

_REMOVED = re.compile(
    r"the member has been permanently removed from the cluster|data-dir used by this member must be"
    # Asked for its status between its removal and its end, 3.6 panics (membership.IsLocalMemberLearner).
    r"|failed to find local ID in cluster members"
)
_PORT_BUSY = re.compile(r"address already in use|cannot assign requested address")
_DISK = re.compile(r"no space left on device|disk quota exceeded|read-only file system")
_IO_ERROR = re.compile(r"input/output error")
_TOO_OLD = re.compile(
    r"invalid downgrade; server version is lower|^discovery failed: version \"[\d.]+\" is not supported"
)
"""Of 3.4 to 3.6 on data of a later minor version."""
_CUT_OFF = re.compile(r"cannot fetch cluster info from peer urls")
_CAUSES = {
    Exit.PORT_BUSY: _PORT_BUSY,
    Exit.IO_ERROR: _IO_ERROR,
    Exit.DISK: _DISK,
    Exit.TOO_OLD: _TOO_OLD,
    Exit.CUT_OFF: _CUT_OFF,
}
_ADVICE = {Exit.TOO_OLD: "it is older than its data, run the version that wrote it: "}
_DAMAGED = re.compile(
    r"""crc\ mismatch | wal:\ file\ not\ found | failed\ to\ (read|repair)\ WAL | proto:\s(?!.*\[recovered)
    | was\ the\ raft\ log\ corrupted | conflict\ with\ committed\ entry | cannot\ use\ none\ as\ id
    | invalid\ database | file\ size\ too\ small | checksum\ error | Page\ expected\ to\ be | freepages:
    | (invalid|unexpected)\ (freelist|page) | already\ freed
    | failed\ to\ recover\ (from|v3\ backend\ from)\ snapshot | older\ than\ snapshot\ index
    | failed\ to\ restore\ mvcc\ store""",
    re.VERBOSE | re.IGNORECASE,
)
"""An entry that cannot be parsed when it is applied ("[recovered]") has passed its checksum: it is as it was written,
and this etcd is the wrong one for it, as 3.7 is for those of 3.5 (`eco.etcd.marks`)."""
_AGAIN = "execute job failed"
"""What 3.6 and later make of every panic while they apply (pkg/schedule): the one before it tells why."""
_GO_DIES = re.compile(r"(?:panic|fatal error): (.+)")

SHORTAGE = re.compile(
    r"""out\ of\ memory | cannot\ (allocate|reserve)\b.*\bmemory | failed\ to\ reserve\ page\ summary\ memory
    | newosproc | netpollinit | too\ many\ open\ files | resource\ temporarily\ unavailable
    | couldn't\ find\ local\ name""",
    re.VERBOSE,
)
"""What Go's runtime and the system say of limits: provoked with `ulimit`, and Go's runtime/*.go. The last is all
that etcd says where it has seen its log, and fails to list it a moment later (`wal.Exist` drops the error)."""

STUMBLED = ("fault", "runtime error")
"""How the clause begins where Go has ended etcd over memory: a bug's doing, or a damaged database's."""

UNEXPLAINED = "it exited with status"
"""How the clause begins where etcd has written no line that it died of."""


def judge(status: int | None, log: bytes, *, disk: str = "") -> tuple[Exit, str]:
    """What an end that nobody asked for means, and a clause for a human, at most 300 characters.

    `status` is the exit code, negative for a signal, None where it is not known (an earlier agent's child).
    `log` is what etcd wrote since it started, `disk` what the filesystem itself says is wrong with it: a full
    one takes no last words.
    """
    lines = [line for raw in log.decode(errors="replace").splitlines() if (line := _read(raw))]
    if removed := next((line for line in lines if _REMOVED.search(line.text)), None):
        return Exit.REMOVED, _clause(removed.text)
    if status == 0:
        return Exit.REMOVED, "it exited by itself without an error, as a removed member does"
    death = _death(lines)
    words = _clause(death.text if death else disk or _unspoken(status, _complaint(lines)))
    for exit_, pattern in _CAUSES.items():
        if death and pattern.search(death.text):
            return exit_, _clause(f"{_ADVICE.get(exit_, '')}{death.text}")
    if disk:
        return Exit.DISK, words
    damaged = death and _DAMAGED.search(death.text) and not SHORTAGE.search(death.text)
    return (Exit.DAMAGED if damaged else Exit.CRASHED), words


class _Line(Struct, frozen=True):
    level: str
    text: str


def _read(raw: str) -> _Line | None:
    """A line of the log; None for one that was cut short, as a full disk does."""
    if match := _GO_DIES.match(raw):
        return _Line("go", match.group(1))
    if not raw.startswith("{"):
        return _Line("plain", raw)
    try:
        entry = json.loads(raw)
    except (ValueError, RecursionError):
        return None
    parts = (entry.get("msg"), entry.get("error"))
    return _Line(str(entry.get("level")), ": ".join(str(part) for part in parts if part))


def _death(lines: list[_Line]) -> _Line | None:
    """The line etcd died of. zap's own says more than the Go panic that follows it; of Go's, the first counts."""
    fatal = [line for line in lines if line.level in {"fatal", "panic", "dpanic"} and line.text != _AGAIN]
    go = [line for line in lines if line.level == "go"]
    return fatal[-1] if fatal else go[0] if go else None


def _complaint(lines: list[_Line]) -> str:
    """What etcd said when it refused its flags: a last warning, or plain text ahead of its usage."""
    if lines and lines[-1].level in {"warn", "error"}:
        return lines[-1].text
    return next((line.text for line in lines if line.level == "plain" and line.text.strip()), "")


def _unspoken(status: int | None, complaint: str) -> str:
    if status is None:
        return "it left no word, and its exit status went to an earlier agent"
    if status < 0:
        cause = " (by hand, or because memory ran out)" if status == -signal.SIGKILL else ""
        return f"it was killed by {_name(-status)}{cause}"
    return f"{UNEXPLAINED} {status}" + (f": {complaint}" if complaint else " and left no word")


def _name(number: int) -> str:
    try:
        return signal.Signals(number).name
    except ValueError:
        return f"signal {number}"


def _clause(text: str) -> str:
    line = "".join(c if c.isprintable() else " " for c in text)
    line = " ".join(line.split())
    return line if len(line) <= LONGEST else f"{line[: LONGEST - _CAUSE - 1]}…{line[-_CAUSE:]}"
