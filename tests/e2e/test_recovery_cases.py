"""The original tester's eight cases, under load, with the ledger of acknowledged writes.

Kill the leader, a follower, a majority, everybody; kill and wipe one, a majority, everybody; stop everybody
with SIGTERM, then wipe every disk. One fleet lives through all of them, generation after generation.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.e2e.recovery import check_loss, check_no_loss, destroy, newest, others, power_off, recovered

if TYPE_CHECKING:
    from tests.e2e.harness import Fleet

STOP = 60


def test_a_killed_leader_costs_no_generation(trio: Fleet) -> None:
    number, _ = newest(trio)
    trio.ledger.flowing()

    since = power_off([trio.leader()])
    trio.start()

    assert recovered(trio, since, number, within=5)["loss"] is None


def test_a_killed_follower_costs_no_generation(trio: Fleet) -> None:
    number, _ = newest(trio)
    trio.ledger.flowing()

    since = power_off(trio.followers()[:1])
    trio.start()

    recovered(trio, since, number, within=5)


def test_a_killed_majority_comes_back_from_its_disks(trio: Fleet) -> None:
    number, _ = newest(trio)
    ids = trio.ids()
    trio.ledger.flowing()

    since = power_off([trio.leader(), trio.followers()[0]])
    trio.start()

    recovered(trio, since, number, within=10)
    assert trio.ids() == ids


def test_everybody_killed_comes_back_from_the_disks(trio: Fleet) -> None:
    number, _ = newest(trio)
    ids = trio.ids()
    trio.ledger.flowing()

    since = power_off(trio.nodes.values())
    trio.start()

    recovered(trio, since, number, within=10)
    assert trio.ids() == ids


def test_one_wiped_node_joins_the_others(trio: Fleet) -> None:
    number, _ = newest(trio)
    trio.ledger.flowing()

    since = destroy([trio.leader()])
    trio.start()

    recovered(trio, since, number, within=10)


def test_a_wiped_majority_is_founded_again_from_the_survivor(trio: Fleet) -> None:
    number, cluster = newest(trio)
    trio.ledger.flowing()
    survivor = trio.followers()[0]

    since = destroy(others(trio, survivor))
    trio.start()

    charter = recovered(trio, since, number + 1)
    assert (charter["origin"], charter["by"]) == ("a survivor's disk", survivor.name)
    check_loss(trio, charter, cluster)


def test_everybody_wiped_is_founded_again_from_the_newest_snapshot(trio: Fleet) -> None:
    number, cluster = newest(trio)
    trio.ledger.flowing()
    trio.leader().ask("snapshot")
    trio.ledger.flowing()

    since = destroy(trio.nodes.values())
    trio.start()

    charter = recovered(trio, since, number + 1)
    assert charter["origin"] == "a snapshot"
    assert check_loss(trio, charter, cluster), "what was written after the snapshot is lost, and named"


def test_everybody_stopped_and_then_wiped_loses_nothing_row42(trio: Fleet) -> None:
    number, cluster = newest(trio)
    trio.ledger.flowing()

    for node in trio.nodes.values():
        node.terminate()
    codes = [node.ended(STOP) for node in trio.nodes.values()]
    since = destroy(trio.nodes.values())
    trio.start()

    assert codes == [0, 0, 0]
    charter = recovered(trio, since, number + 1)
    assert charter["origin"] == "a snapshot"
    check_no_loss(trio, charter, cluster)
