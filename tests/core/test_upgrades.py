"""The way from one version of etcd to another."""

from __future__ import annotations

import pytest

from eco.core.upgrades import Node, plan

KNOWN = ("3.5.33", "3.6.14", "3.7.1")


def nodes(*versions: str) -> tuple[Node, ...]:
    """a leads."""
    return tuple(Node(name, version, leads=name == "a") for name, version in zip("abc", versions, strict=False))


@pytest.mark.parametrize(
    ("runs", "target", "versions", "back"),
    [
        (("3.5.33",) * 3, "3.5.33", (), False),
        (("3.5.30",) * 3, "3.5.33", ("3.5.33",), False),
        (("3.5.33",) * 3, "3.7.1", ("3.6.14", "3.7.1"), False),
        (("3.5.33", "3.6.14", "3.6.14"), "3.7.1", ("3.6.14", "3.7.1"), False),
        (("3.7.1",) * 3, "3.5.33", ("3.6.14", "3.5.33"), True),
    ],
)
def test_the_way_goes_minor_version_by_minor_version(
    runs: tuple[str, ...], target: str, versions: tuple[str, ...], *, back: bool
) -> None:
    made = plan(nodes(*runs), target, KNOWN)
    assert (made.versions, made.back, made.hindrances) == (versions, back, ())
    assert made.order == ("b", "c", "a")


def test_what_hinders_is_named() -> None:
    ill = (Node("a", "3.6.14", alarms=("NOSPACE",)), Node("b", "", serves=False), Node("c", "3.6.14"))
    assert plan(ill, "3.7.1", KNOWN).hindrances == ("a: NOSPACE", "b does not serve")
    assert "3.5 at most" in plan(nodes("3.5.33"), "3.4.45", KNOWN).hindrances[0]
    assert "major" in plan(nodes("3.7.1"), "4.0.0", KNOWN).hindrances[0]


def test_a_version_that_eco_does_not_know_is_a_hindrance() -> None:
    made = plan((Node("a", "3.7.1"),), "3.9.0", ("3.6.14", "3.7.1"))
    assert made.versions == (), "nobody is told to install what cannot be had"
    assert made.hindrances == ("this eco knows etcd up to 3.7.1: upgrade eco first",)
