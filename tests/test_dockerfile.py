"""What can be told of the image without building it."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

import pytest

from eco.etcd.obtain import PROGRAMS

DOCKERFILE = (Path(__file__).parents[1] / "Dockerfile").read_text()


def test_every_stage_begins_with_an_image_that_is_named_by_its_digest() -> None:
    assert set(re.findall(r"^FROM (\S+)", DOCKERFILE, re.MULTILINE)) == {"${PYTHON}"}
    assert re.search(r"^ARG PYTHON=\S+@sha256:[0-9a-f]{64}$", DOCKERFILE, re.MULTILINE)


@pytest.mark.parametrize("broken", ["", *PROGRAMS])
def test_the_build_fails_when_any_of_etcds_programs_does_not_run(tmp_path: Path, broken: str) -> None:
    (check,) = re.findall(r"^ && (.*--version.*) \\$", DOCKERFILE, re.MULTILINE)
    for program in PROGRAMS:
        (tmp_path / program).write_text(f"#!/bin/sh\nexit {int(program == broken)}\n")
        (tmp_path / program).chmod(0o755)

    done = subprocess.run(["/bin/sh", "-c", check.replace("/opt/etcd", str(tmp_path))], check=False)

    assert bool(done.returncode) is bool(broken)
