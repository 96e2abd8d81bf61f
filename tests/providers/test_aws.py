from __future__ import annotations

import asyncio
import json
import re
import threading
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import TYPE_CHECKING, Any, ClassVar

import pytest
from botocore.session import Session

from eco.core.model import Medium, News, Presence, Standing, Voter
from eco.errors import Unavailable
from eco.testing import ProviderConformance
from providers.aws.group import AutoScalingGroup
from providers.aws.service import MODELS
from tests import aws
from tests.aws import Fault, Proxy, Server

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from tests.support import Addresses

REGION, ACCOUNT = "eu-west-1", "123456789012"
IMAGE = "ami-12c6146b"  # one of those that moto has


class Instance:
    """The metadata service of one instance, version 2: no word without a token that is still good."""

    def __init__(self, host: str, port: int, name: str) -> None:
        document = json.dumps({"instanceId": name, "region": REGION, "accountId": ACCOUNT})
        self.says = {"/latest/dynamic/instance-identity/document": document}
        self.tokens: list[str] = []
        service = self

        class Handler(BaseHTTPRequestHandler):
            def do_PUT(self) -> None:
                assert self.path == "/latest/api/token"
                assert int(self.headers["X-aws-ec2-metadata-token-ttl-seconds"]) <= 21600
                service.tokens.append(f"token {len(service.tokens)}")
                self._answer(200, service.tokens[-1])

            def do_GET(self) -> None:
                if not service.tokens or self.headers["X-aws-ec2-metadata-token"] != service.tokens[-1]:
                    self._answer(401, "")
                elif self.path in service.says:
                    self._answer(200, service.says[self.path])
                else:
                    self._answer(404, "")

            def _answer(self, status: int, text: str) -> None:
                self.send_response_only(status)
                self.end_headers()
                self.wfile.write(text.encode())

            def log_message(self, *_: object) -> None:
                """Say nothing."""

        self._server = ThreadingHTTPServer((host, port), Handler)
        threading.Thread(target=self._server.serve_forever, daemon=True).start()
        self.endpoint = f"http://{host}:{port}"

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()


class PatientGroup(AutoScalingGroup):
    """It has time."""

    deadline: ClassVar[float] = aws.PATIENCE


class EagerGroup(PatientGroup):
    """It asks at every look."""

    quiet: ClassVar[float] = 0.0
    busy: ClassVar[float] = 0.0


class Scene:
    """A group of three in moto, seen from one of its instances through a proxy."""

    def __init__(self, server: Server, proxy: Proxy, addresses: Addresses, monkeypatch: pytest.MonkeyPatch) -> None:
        self._server, self.proxy, self._addresses, self._env = server, proxy, addresses, monkeypatch
        self._open: list[Instance] = []
        self.group = ""

    async def born(self, size: int = 3, **tags: str) -> list[str]:
        """Create the group, with these tags; gives the names of its instances."""
        self.group = aws.fresh_name()
        template = {"ImageId": IMAGE, "InstanceType": "t3.small"}
        await self._ask("ec2", "create_launch_template", LaunchTemplateName=self.group, LaunchTemplateData=template)
        await self._ask(
            *("autoscaling", "create_auto_scaling_group"),
            AutoScalingGroupName=self.group,
            LaunchTemplate={"LaunchTemplateName": self.group, "Version": "$Latest"},
            AvailabilityZones=[f"{REGION}a"],
            MinSize=0,
            MaxSize=9,
            DesiredCapacity=size,
            Tags=[{"Key": key, "Value": value, "PropagateAtLaunch": False} for key, value in tags.items()],
        )
        return await self.names()

    async def names(self) -> list[str]:
        told = await self._ask("autoscaling", "describe_auto_scaling_groups", AutoScalingGroupNames=[self.group])
        return sorted(one["InstanceId"] for one in told["AutoScalingGroups"][0]["Instances"])

    async def end(self, name: str) -> None:
        """Terminate an instance; the group starts another in its place."""
        await self._ask("ec2", "terminate_instances", InstanceIds=[name])

    async def detach(self, name: str) -> str:
        """Take the volume out of an instance; its id."""
        disk = await self._disk(name)
        await self._ask("ec2", "detach_volume", InstanceId=name, VolumeId=disk["Ebs"]["VolumeId"])
        return str(disk["Ebs"]["VolumeId"])

    async def keep(self, name: str) -> str:
        """Have the volume of an instance outlive it; its id."""
        disk = await self._disk(name)
        kept = {"DeviceName": disk["DeviceName"], "Ebs": {"DeleteOnTermination": False}}
        await self._ask("ec2", "modify_instance_attribute", InstanceId=name, BlockDeviceMappings=[kept])
        return str(disk["Ebs"]["VolumeId"])

    async def delete(self, volume: str) -> None:
        """Nobody wants what is on it."""
        await self._ask("ec2", "delete_volume", VolumeId=volume)

    async def _disk(self, name: str) -> Any:
        told = await self._ask("ec2", "describe_instances", InstanceIds=[name])
        (disk,) = told["Reservations"][0]["Instances"][0]["BlockDeviceMappings"]
        return disk

    def on(
        self, name: str, kind: type[AutoScalingGroup] = PatientGroup, **settings: object
    ) -> tuple[AutoScalingGroup, Instance]:
        """The provider as it starts on this instance, and the instance."""
        address = self._addresses.fresh()
        instance = Instance(address.host, address.client_port, name)
        self._open.append(instance)
        self._env.setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", instance.endpoint)
        provider, problems = kind.parse(settings, aws.HERE)
        assert provider is not None, problems
        return provider, instance

    def close(self) -> None:
        for instance in self._open:
            instance.close()

    async def _ask(self, service: str, operation: str, **request: object) -> Any:
        return await self._server.ask(operation, service=service, region=REGION, **request)


@pytest.fixture(scope="module")
def server(address_block: Addresses) -> Iterator[Server]:
    address = address_block.fresh()
    with aws.moto(address.host, address.client_port) as server:
        yield server


@pytest.fixture
def scene(server: Server, addresses: Addresses, monkeypatch: pytest.MonkeyPatch) -> Iterator[Scene]:
    address = addresses.fresh()
    proxy = Proxy(address.host, address.client_port, server)
    monkeypatch.setenv("AWS_ENDPOINT_URL", proxy.endpoint)
    scene = Scene(server, proxy, addresses, monkeypatch)
    yield scene
    scene.close()
    proxy.close()


class TestConformance(ProviderConformance):
    @pytest.fixture
    async def provider(self, scene: Scene) -> AutoScalingGroup:
        return scene.on((await scene.born())[1])[0]

    @pytest.fixture
    async def broken(self, scene: Scene) -> list[AutoScalingGroup]:
        name, *_ = await scene.born()
        stranger, _ = scene.on("i-0123456789abcdef0")
        lost, instance = scene.on(name)
        instance.close()
        speechless, instance = scene.on(name)
        instance.says.clear()
        return [stranger, lost, speechless]


async def test_a_group_is_what_aws_says(scene: Scene) -> None:
    names = await scene.born()
    provider, _ = scene.on(names[0])

    group = await provider.look()

    assert [instance.name for instance in group.instances] == names
    assert len({instance.address for instance in group.instances}) == len(names)
    assert all(instance.zone.startswith(REGION) for instance in group.instances)
    assert (group.desired, group.gone, group.operated) == (3, (), False)
    assert group.identity == f"{ACCOUNT}/{REGION}/{scene.group}"


async def test_a_group_is_found_by_a_tag_that_it_alone_has(scene: Scene) -> None:
    value = aws.fresh_name()
    name, *_ = await scene.born(1, cluster="another")
    nobodys, _ = scene.on(name, tag=f"cluster={value}")
    with pytest.raises(Unavailable, match=f"no group in {REGION} has the tag cluster={value}"):
        await nobodys.look()

    name, *_ = await scene.born(1, cluster=value)
    first, provider = scene.group, scene.on(name, tag=f"cluster={value}")[0]
    assert (await provider.look()).identity == f"{ACCOUNT}/{REGION}/{first}"

    await scene.born(1, cluster=value)
    anew, _ = scene.on(name, tag=f"cluster={value}")
    both = ", ".join(sorted([first, scene.group]))
    with pytest.raises(Unavailable, match=f"2 auto scaling groups .* the tag cluster={value} .{both}.: give it to one"):
        await anew.look()


@pytest.mark.parametrize("settings", [{"tag": "etcd"}, {"tag": "=etcd"}, {"tag": "a=b", "group": "etcd"}])
def test_a_tag_has_a_key_and_a_value_and_no_name_beside_it(settings: dict[str, object]) -> None:
    assert [problem.path for problem in AutoScalingGroup.parse(settings, aws.HERE)[1]] == ["asg.tag"]


@pytest.mark.parametrize(
    ("state", "presence"),
    [
        ("Pending:Wait", Presence.PRESENT),
        ("Standby", Presence.PRESENT),
        ("Terminating:Wait", Presence.LEAVING),
        ("Detaching", Presence.LEAVING),
    ],
)
async def test_what_a_state_of_the_lifecycle_means(scene: Scene, state: str, presence: Presence) -> None:
    names = await scene.born()
    told = re.compile(
        rf"(<InstanceId>{names[2]}</InstanceId>.*?<LifecycleState>)InService|(<LifecycleState>)InService"
        rf"(?=((?!<member>).)*{names[2]})",
        re.DOTALL,
    )
    scene.proxy.edit = lambda body: told.sub(lambda at: f"{at[1] or at[2]}{state}", body.decode()).encode()
    provider, _ = scene.on(names[0])
    assert [i.presence for i in (await provider.look()).instances] == [Presence.PRESENT, Presence.PRESENT, presence]


async def on_record(provider: AutoScalingGroup) -> News:
    """What is heard of a cluster whose voters are the instances, as they are now."""
    group = await provider.look()
    voters = (
        Voter(i.name, "", (), medium=i.medium or group.medium, account=group.identity, attached=i.attached)
        for i in group.instances
    )
    return News(Standing.UNDER_WAY, tuple(voters))


async def test_an_instance_that_ended_with_its_volumes_is_gone(scene: Scene) -> None:
    names = await scene.born()
    provider, _ = scene.on(names[0], EagerGroup)
    await provider.hear(await on_record(provider))
    await scene.end(names[2])
    assert (await provider.look()).gone == (), "one answer may be stale"
    group = await provider.look()
    assert (group.gone, group.medium) == ((names[2],), Medium.INSTANCE)
    assert names[2] not in {instance.name for instance in group.instances}


async def test_an_instance_whose_volume_outlives_it_is_not_gone_before_that_is_deleted(
    scene: Scene, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("providers.aws.fates.FORGOTTEN", 0.0)  # the volume is an old one
    names = await scene.born()
    volume = await scene.keep(names[2])
    provider, _ = scene.on(names[0], EagerGroup)
    assert [i.medium for i in (await provider.look()).instances] == [*[Medium.INSTANCE] * 2, Medium.PERSISTENT]
    await provider.hear(await on_record(provider))
    await scene.end(names[2])
    group = await provider.look()
    assert (group.gone, group.kept) == ((), {names[2]: (volume,)})
    await scene.delete(volume)
    assert (await provider.look()).gone == (), "one answer may be stale"
    group = await provider.look()
    assert (group.gone, group.kept) == ((names[2],), {})


async def test_an_instance_whose_volume_was_taken_out_before_its_end_is_not_gone(scene: Scene) -> None:
    """Whatever was to become of it then: who detaches a volume wants to keep it."""
    names = await scene.born()
    provider, _ = scene.on(names[0], EagerGroup)
    await provider.hear(await on_record(provider))
    await scene.detach(names[2])
    await provider.look()
    await scene.end(names[2])
    assert [(await provider.look()).gone for _ in range(2)] == [(), ()]


@pytest.mark.parametrize("has_ended", [False, True])
async def test_a_volume_that_was_taken_out_is_known_to_an_agent_that_starts_later(
    scene: Scene, *, has_ended: bool
) -> None:
    names = await scene.born()
    before, _ = scene.on(names[0], EagerGroup)
    group = await before.look()
    voters = tuple(Voter(i.name, "", (), attached=i.attached, account=group.identity) for i in group.instances)
    volume = await scene.detach(names[2])
    if has_ended:
        await scene.end(names[2])
    provider, _ = scene.on(names[0], EagerGroup)
    await provider.look()
    await provider.hear(News(Standing.VOTER, voters))
    if not has_ended:
        await scene.end(names[2])
    group = await provider.look()
    assert (group.gone, group.kept) == ((), {names[2]: (volume,)})


@pytest.mark.parametrize(
    ("place", "word"),
    [
        ("/latest/meta-data/spot/instance-action", '{"action": "terminate", "time": "2030-01-01T00:00:00Z"}'),
        ("/latest/meta-data/autoscaling/target-lifecycle-state", "Terminated"),
    ],
)
async def test_an_instance_that_is_told_to_go_leaves_before_any_list_says_so(
    scene: Scene, place: str, word: str
) -> None:
    names = await scene.born()
    provider, instance = scene.on(names[0])
    await provider.look()
    asked = len(scene.proxy.seen)
    instance.says[place] = word
    assert [i.presence for i in (await provider.look()).instances] == [Presence.LEAVING, *[Presence.PRESENT] * 2]
    assert len(scene.proxy.seen) == asked, "the API was asked, which all nodes share"


async def test_a_token_that_has_expired_is_renewed(scene: Scene) -> None:
    provider, instance = scene.on((await scene.born())[0])
    await provider.look()
    instance.tokens.append("another")
    await provider.look()


async def test_many_looks_ask_the_api_but_once(scene: Scene) -> None:
    provider, _ = scene.on((await scene.born())[0])
    for _ in range(12):
        await provider.look()
    assert Counter(scene.proxy.seen) == {"POST /": 3}, "the name of the group, its list, and EC2's"


async def test_an_api_that_is_away_says_nothing_about_the_group(scene: Scene) -> None:
    provider, _ = scene.on((await scene.born())[0])
    throttled = "<ErrorResponse><Error><Code>Throttling</Code><Message>Rate exceeded</Message></Error></ErrorResponse>"
    scene.proxy.faults += [Fault("POST", 400, body=throttled)] * 3
    with pytest.raises(Unavailable, match="is asked too much"):
        await provider.look()
    assert len((await provider.look()).instances) == 3


@pytest.mark.parametrize(
    ("status", "page"),
    [
        (503, "upstream connect error"),
        (403, "<!DOCTYPE html><html><p>Denied<br></html>"),
        (408, " "),
        (200, "<html><body>maintenance</body></html>"),
    ],
)
async def test_nor_does_a_proxy_that_answers_in_its_place(scene: Scene, status: int, page: str) -> None:
    provider, _ = scene.on((await scene.born())[0])
    scene.proxy.faults += [Fault("POST", status, body=page)] * 3
    (outcome,) = await asyncio.gather(provider.look(), return_exceptions=True)
    assert isinstance(outcome, Unavailable)
    assert "cannot be asked" in str(outcome)
    scene.proxy.faults.clear()
    assert len((await provider.look()).instances) == 3


async def test_nor_do_credentials_that_come_expired(
    scene: Scene, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    provider, _ = scene.on((await scene.born())[0])
    keys, config = tmp_path / "keys", tmp_path / "config"
    given = {"Version": 1, "AccessKeyId": "a", "SecretAccessKey": "b", "SessionToken": "c"}
    keys.write_text(json.dumps({**given, "Expiration": "2001-01-01T00:00:00Z"}))
    config.write_text(f"[default]\ncredential_process = cat {keys}\n")
    monkeypatch.setenv("AWS_CONFIG_FILE", str(config))
    monkeypatch.delenv("AWS_ACCESS_KEY_ID")

    (outcome,) = await asyncio.gather(provider.look(), return_exceptions=True)
    assert isinstance(outcome, Unavailable)
    assert "expired" in str(outcome)

    keys.write_text(json.dumps({**given, "Expiration": "2201-01-01T00:00:00Z"}))
    assert len((await provider.look()).instances) == 3


@pytest.mark.parametrize("ours", sorted(MODELS.rglob("*.json")), ids=lambda path: path.parts[-3])
def test_what_we_have_of_a_description_is_what_botocore_has(ours: Path) -> None:
    kind = "/".join(ours.relative_to(MODELS).with_suffix("").parts)
    theirs = Session().get_component("data_loader").load_data(kind)
    assert parted(json.loads(ours.read_text()), theirs) == []


def parted(ours: Any, theirs: Any, path: str = "") -> list[str]:
    """Where the two differ, but for what ours leaves out."""
    if isinstance(ours, dict) and isinstance(theirs, dict):
        return [each for key in ours for each in parted(ours[key], theirs.get(key), f"{path}.{key}")]
    if isinstance(ours, list) and isinstance(theirs, list):
        return [] if {*ours} <= {*theirs} else [path]
    return [] if ours == theirs else [path]
