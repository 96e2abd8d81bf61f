"""An agent of tomorrow: run in place of `eco`, it writes every document in a format that today's does not read."""

from __future__ import annotations

import sys

from eco import formats


def main() -> None:
    vars(formats).update(VERSION=formats.VERSION + 1)
    formats.parse.__defaults__ = (formats.VERSION,)
    from eco.cli import main as eco  # noqa: PLC0415 - what it imports has to see the version

    sys.exit(eco())


if __name__ == "__main__":
    main()
