"""The upper half of the sheet: how the cluster is, what is wrong and with whom, and a card for each node."""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING

from eco.core.reseeding import IN_ORDER
from eco.status.brief import size
from eco.status.client import authority
from eco.status.health import Health
from eco.status.sheet.markup import listing, section, text
from eco.status.sheet.picture import SIGNS, picture

if TYPE_CHECKING:
    from collections.abc import Iterator

    from eco.status.health import Node, Verdict
    from eco.status.page import Page

NEARLY = 0.8
"""The part of its quota from which on a database is shown as nearly full."""


def headline(everybody: tuple[Node, ...], told: Verdict) -> str:
    """The sentence that a person needs who has ten seconds, with a picture of who talks to whom."""
    complaints = listing((*_complaints(everybody), *_doubt(everybody)), "complaints")
    return (
        f'<section class="verdict {told.health.value}" aria-labelledby="verdict"><div>'
        f'<h1 id="verdict" aria-live="polite"><span class="sign" aria-hidden="true">{SIGNS[told.health]}</span>'
        f"<span>{text(told.says)}.</span></h1>{complaints}</div>{picture(everybody)}</section>"
    )


def _complaints(everybody: tuple[Node, ...]) -> Iterator[str]:
    """What is wrong with whom, the ill ones first. What several say in the same words is said once."""
    said: dict[tuple[str, ...], list[Node]] = {}
    for node in sorted(everybody, key=lambda each: each.health is not Health.ILL):
        if node.health is not Health.WELL:
            said.setdefault((node.why,) if node.situation else (node.why, node.name), []).append(node)
    for some in said.values():
        names = ", ".join(f'<a href="#{_anchor(node)}">{text(node.name)}</a>' for node in some)
        does = f" {text(some[0].does)}" if len(some) == 1 else ""
        yield f"{names}{does}: {text(some[0].why)}."


def _doubt(everybody: tuple[Node, ...]) -> Iterator[str]:
    """Who hears nobody may be the one that is cut off."""
    heard = [node for node in everybody if node.situation]
    if len(everybody) > 1 and len(heard) == 1 and heard[0].health is not Health.ILL:
        yield f"Or is it {text(heard[0].name)} that is cut off? Then the pages of the others say so."


def notes(page: Page) -> str:
    """What a person should know beside that."""
    return listing(chain.from_iterable(_notes(page)), "notes")


def _notes(page: Page) -> Iterator[Iterator[str]]:
    yield (f"<strong>Alarm:</strong> {text(alarm)}" for alarm in page.alarms)
    yield (f"<strong>Refused:</strong> {text(refusal)}" for refusal in page.refused)
    if page.lost is not None and page.founding is not None:
        when = f"generation {page.founding.number}, founded at {page.founding.at}"
        label = "Restored" if page.lost.says.startswith(IN_ORDER) else "Lost"
        yield iter((f"<strong>{label}:</strong> {text(when)}: {text(page.lost.says)}",))


def cards(page: Page, everybody: tuple[Node, ...], *, tls: bool) -> str:
    """A card for each node."""
    return section("nodes", "Nodes", f"<ul>{''.join(_card(node, page, tls=tls) for node in everybody)}</ul>")


def _card(node: Node, page: Page, *, tls: bool) -> str:
    mark = f'<span class="sign" aria-hidden="true">{SIGNS[node.health]}</span>'
    role = f'<span class="role {node.role}">{node.role}</span>' if node.role else ""
    figures = "".join(f"<div><dt>{name}</dt><dd>{html}</dd></div>" for name, html in _figures(node, page, tls=tls))
    does, why = (node.why, "") if node.health is Health.WELL else (node.does, f'<p class="why">{text(node.why)}</p>')
    return (
        f'<li id="{_anchor(node)}" class="{node.health.value}"><h3>{mark}{text(node.name)} {role}</h3>'
        f'<p class="does">{text(does)}{f"<code>{text(node.situation)}</code>" if node.situation else ""}</p>'
        f"{why}<dl>{figures}</dl></li>"
    )


def _figures(node: Node, page: Page, *, tls: bool) -> Iterator[tuple[str, str]]:
    member, instance = node.member, node.instance
    if member is not None and member.revision is not None:
        yield "Revision", f"{member.revision:,}".replace(",", "\u202f")
    if node.lag is not None:
        yield "Behind", f"{node.lag} entries" if node.lag > 1 else "in step"
    if member is not None and member.db_size is not None:
        yield "Database", _fill(member.db_size, instance.quota if instance is not None else 0)
    if member is not None and member.version:
        yield "etcd", text(member.version)
    if instance is not None and instance.address:
        where = f"{'https' if tls else 'http'}://{authority(instance.address, instance.status_port)}/"
        me = page.report.name == node.name
        yield (
            "Address",
            f"{text(instance.address)} (this page)" if me else f'<a href="{text(where)}">{text(instance.address)}</a>',
        )
        if instance.zone:
            yield "Zone", text(instance.zone)


def _fill(used: int, quota: int) -> str:
    """How much of its quota a database fills, where its agent tells that."""
    if not quota:
        return size(used)
    part = min(1.0, used / quota)
    kind = ' class="full"' if part >= NEARLY else ""
    bars = f'<rect width="100" height="4"/><rect{kind} width="{max(1.0, 100 * part):.0f}" height="4"/>'
    drawn = f'<svg class="fill" viewBox="0 0 100 4" preserveAspectRatio="none" aria-hidden="true">{bars}</svg>'
    return f"{size(used)} of {size(quota)}{drawn}"


def _anchor(node: Node) -> str:
    return f"node-{text(node.name.replace(' ', '-'))}"
