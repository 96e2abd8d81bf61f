"""The picture of the parts in docs/architecture.md shows what the code imports."""

from __future__ import annotations

import ast
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

ROOT = Path(__file__).parents[1]
PLUGINS = ("providers", "snapshot")
SMALL = frozenset(
    f"eco.{name}" for name in ("testing", "errors", "formats", "clock", "settings", "lanes", "memory", "together")
)
"""Everybody uses these, or they are nobody's part; they would hide the rest."""


def part(module: str) -> str:
    """`eco.agent` of `eco.agent.loop`, `providers` of `providers.static`; "" for what is not ours."""
    house, _, rest = module.partition(".")
    if house in PLUGINS:
        return house
    name = rest.partition(".")[0]
    return f"eco.{name}" if house == "eco" and name and not name.startswith("_") else ""


def imports() -> set[tuple[str, str]]:
    """(Who, whom), by part."""
    found = set()
    for house in ("eco", *PLUGINS):
        for file in (ROOT / house).rglob("*.py"):
            who = part(".".join(file.relative_to(ROOT).with_suffix("").parts))
            found |= {(who, part(module)) for module in imported(ast.parse(file.read_text()))}
    return {(who, whom) for who, whom in found if who and whom and who != whom and not {who, whom} & SMALL}


def imported(tree: ast.Module) -> Iterator[str]:
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and node.module:
            yield from (f"{node.module}.{name.name}" for name in node.names)
        elif isinstance(node, ast.Import):
            yield from (name.name for name in node.names)


def picture() -> str:
    """Arrows to what a part uses, without those that another way says already."""
    edges = imports()
    below: dict[str, set[str]] = {}

    def reach(who: str) -> set[str]:
        if who not in below:
            direct = {whom for each, whom in edges if each == who}
            below[who] = direct.union(*(reach(whom) for whom in direct))
        return below[who]

    plain = [
        (who, whom)
        for who, whom in sorted(edges)
        if not any(whom in reach(other) for each, other in edges if each == who and other != whom)
    ]
    lines = [f"    {who} --> {whom}\n" for who, whom in plain]
    return f"```mermaid\nflowchart TD\n{''.join(lines)}```\n"


def test_the_picture_of_the_parts_is_up_to_date() -> None:
    assert picture() in (ROOT / "docs" / "architecture.md").read_text(), f"write there:\n\n{picture()}"
