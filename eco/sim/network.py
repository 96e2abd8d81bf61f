"""The network of the stage: who reaches whom, each way by itself."""

from __future__ import annotations

from dataclasses import dataclass, field

FAST = (0.0003, 0.006)
"""Seconds that a message takes where all is well, from and to."""


@dataclass
class Network:
    """`cut` are (from, to) pairs that nothing passes; `parts` splits the machines, 0 for those it does not name."""

    cut: set[tuple[str, str]] = field(default_factory=set)
    parts: dict[str, int] = field(default_factory=dict)
    delay: tuple[float, float] = FAST
    """Seconds that a message takes, from and to."""
    etcd_alone: bool = False
    """No agent reaches another, while their etcds do."""

    def passes(self, source: str, target: str) -> bool:
        """Whether a message gets from one to the other."""
        return source == target or (
            (source, target) not in self.cut and self.parts.get(source, 0) == self.parts.get(target, 0)
        )

    def both(self, one: str, other: str) -> bool:
        """Whether they hear each other."""
        if not self.cut and not self.parts:
            return True
        return self.passes(one, other) and self.passes(other, one)

    @property
    def slow(self) -> bool:
        """Messages take longer than they should."""
        return self.delay != FAST

    def hasten(self) -> None:
        """Messages are fast again."""
        self.delay = FAST

    def heal(self) -> None:
        """All is well."""
        self.cut.clear()
        self.parts.clear()
        self.etcd_alone = False
        self.hasten()
