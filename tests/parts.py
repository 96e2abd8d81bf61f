"""A part of what takes too long as a whole. CI tries another with every change, so that none is left out for good."""

from __future__ import annotations

import argparse
import re

HELP = "NUMBER/COUNT: one of so many parts. Any number names one: they begin anew after the last"


def part(text: str) -> slice:
    """Every twelfth for `7/12`, from the eighth on: neighbours cost alike, so that the parts do.

    Raises `argparse.ArgumentTypeError`.
    """
    if (found := re.fullmatch(r"([0-9]+)/([1-9][0-9]*)", text)) is None:
        raise argparse.ArgumentTypeError(f"{text!r} names no part; write 7/12 for one of twelve")
    number, count = map(int, found.groups())
    return slice(number % count, None, count)
