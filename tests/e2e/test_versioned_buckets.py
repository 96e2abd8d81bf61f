"""A bucket that keeps versions, as docs/aws.md advises: a real agent and etcd.

The server is moto. Like S3, and unlike versitygw, it creates an object anew whose last version is a delete marker.
"""

from __future__ import annotations

from contextlib import closing
from typing import TYPE_CHECKING, Any

import pytest
import yaml
from botocore.session import Session

from tests import aws
from tests.e2e.harness import Fleet
from tests.e2e.recovery import destroy
from tests.e2e.test_operators_word import recover

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

pytestmark = pytest.mark.long

BUCKET = "my-etcd"
SERVES = 30.0


@pytest.fixture
def fleet(tmp_path: Path) -> Iterator[Fleet]:
    """One node, a, which is not started."""
    with Fleet(tmp_path / "fleet", "a") as fleet:
        yield fleet


@pytest.fixture
def proxy(fleet: Fleet) -> Iterator[aws.Proxy]:
    """The way to the server."""
    at = fleet.loopback.fresh()
    with aws.moto(at.host, at.client_port) as server, closing(aws.Proxy(at.host, at.peer_port, server)) as proxy:
        yield proxy


@pytest.fixture
def s3(fleet: Fleet, proxy: aws.Proxy) -> Iterator[Any]:
    """A client of the bucket that is the fleet's store."""
    with closing(Session().create_client("s3", "us-east-1", endpoint_url=proxy.endpoint)) as client:
        client.create_bucket(Bucket=BUCKET)
        client.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
        config = yaml.safe_load(fleet["a"].config.read_text())
        config["eco"]["snapshot"] = {"provider": "s3", "bucket": BUCKET, "endpoint": proxy.endpoint}
        fleet["a"].config.write_text(yaml.safe_dump(config))
        yield client


def serve(fleet: Fleet) -> None:
    fleet.start()
    fleet["a"].shows("SERVING", SERVES)


def back_up(fleet: Fleet, key: str) -> None:
    """Write this key, and have a snapshot that holds it."""
    fleet["a"].etcd.put(key, "kept")
    fleet["a"].ask("snapshot")


def end_the_old_versions(s3: Any) -> None:
    for old in s3.list_object_versions(Bucket=BUCKET)["Versions"]:
        if not old["IsLatest"]:
            s3.delete_object(Bucket=BUCKET, Key=old["Key"], VersionId=old["VersionId"])


def test_backups_go_on_when_a_lifecycle_rule_has_ended_the_old_versions(fleet: Fleet, s3: Any) -> None:
    serve(fleet)
    for key in ("first", "second", "third"):
        back_up(fleet, key)

    end_the_old_versions(s3)

    back_up(fleet, "fourth")


def test_a_cluster_whose_disks_and_objects_were_all_deleted_comes_back_from_the_versions(fleet: Fleet, s3: Any) -> None:
    serve(fleet)
    back_up(fleet, "precious")

    destroy([fleet["a"]])
    for each in s3.list_objects_v2(Bucket=BUCKET)["Contents"]:
        s3.delete_object(Bucket=BUCKET, Key=each["Key"])

    serve(fleet)
    assert fleet["a"].etcd.get("precious"), fleet["a"].told()


def hide_the_snapshots(s3: Any) -> None:
    for each in s3.list_objects_v2(Bucket=BUCKET, Prefix="test/snapshots/")["Contents"]:
        s3.delete_object(Bucket=BUCKET, Key=each["Key"])


def test_no_empty_cluster_begins_while_snapshots_that_were_deleted_are_being_listed(
    fleet: Fleet, s3: Any, proxy: aws.Proxy
) -> None:
    serve(fleet)
    back_up(fleet, "precious")
    destroy([fleet["a"]])
    hide_the_snapshots(s3)
    recover(fleet["a"], "--yes", "--no-follow", "--accept-data-loss").check_returncode()
    proxy.faults.append(aws.Fault("GET", delay=8, about="versions"))

    serve(fleet)

    assert fleet["a"].etcd.get("precious"), fleet["a"].told()


def test_a_snapshot_that_was_deleted_does_not_stand_for_the_final_one(fleet: Fleet, s3: Any) -> None:
    serve(fleet)
    back_up(fleet, "precious")
    hide_the_snapshots(s3)

    assert fleet["a"].stop() == 0
    end_the_old_versions(s3)
    fleet["a"].wipe()

    serve(fleet)
    assert fleet["a"].etcd.get("precious"), fleet["a"].told()
