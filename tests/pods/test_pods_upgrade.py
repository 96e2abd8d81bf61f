"""From an earlier release, chart and agent, to this one."""

from __future__ import annotations

import os

import pytest

from tests.pods.cluster import CHART, IMAGE, Release, image_values, lineages
from tests.pods.tenant import Tenant
from tests.pods.witness import Witness


def test_an_earlier_chart_and_agent_are_upgraded_member_by_member(namespace: str) -> None:
    chart, image = os.environ.get("PREVIOUS_CHART"), os.environ.get("PREVIOUS_IMAGE")
    if not chart or not image:
        pytest.skip("PREVIOUS_CHART and PREVIOUS_IMAGE name no earlier release")
    release = Release(namespace, image_values(image), chart=chart)
    release.install()
    release.healthy(3)
    witness, tenant = Witness(release), Tenant(release)
    witness.start()
    tenant.start()

    release.chart = CHART
    with release.one_at_a_time():
        release.upgrade(**image_values(IMAGE))
        release.rolled()
        release.healthy(3)

    witness.flowing()
    (charter,) = release.charters()
    assert witness.judge(lineages([charter])) == ()
    assert tenant.missing() == {}
