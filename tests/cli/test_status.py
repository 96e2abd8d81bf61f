from __future__ import annotations

import asyncio
import json
import re
import sys
from contextlib import aclosing
from typing import TYPE_CHECKING

import pytest

from eco.agent.address import note
from eco.cli.survey import Endpoint, ask_all, endpoints, verdict
from eco.cli.watching import watched
from eco.core.model import Instance
from eco.core.reseeding import IN_ORDER
from eco.status.http import Response
from tests.cli.conftest import FakeAgent, configure, serving

if TYPE_CHECKING:
    from pathlib import Path

    from tests.cli.conftest import Eco
    from tests.support import Addresses


def where(agents: list[FakeAgent]) -> str:
    return ",".join(f"{agent.address.host}:{agent.address.status_port}" for agent in agents)


async def test_who_has_no_configuration_is_told_how_to_name_one(eco: Eco, tmp_path: Path) -> None:
    result = await eco("status", "--config", str(tmp_path / "eco.yaml"))

    assert (result.exit_code, len(result.stderr.splitlines())) == (78, 1)
    for way in ("--config", "ECO_CONFIG", "eco dev status"):
        assert way in result.stderr


async def test_a_whole_cluster_is_healthy(eco: Eco, trio: list[FakeAgent]) -> None:
    result = await eco("status", "--endpoints", where(trio))

    assert result.exit_code == 0
    assert "healthy: 3 of 3 nodes serve" in result.stdout
    assert [line.split()[:4] for line in result.stdout.splitlines() if "SERVING" in line] == [
        ["n1", "SERVING", "leader", "42"],
        ["n2", "SERVING", "voter", "42"],
        ["n3", "SERVING", "voter", "42"],
    ]
    assert "n2 serves" in result.stdout
    assert "clear text: whoever reaches these nodes reads and changes" in result.stdout


async def test_the_table_fits_80_columns(eco: Eco, trio: list[FakeAgent]) -> None:
    trio[1].document |= {"situation": "WAITING_FOR_QUORUM", "because": "waiting for n1 and n3, " * 20, "serving": False}

    result = await eco("status", "--endpoints", where(trio))

    assert max(len(line) for line in result.stdout.splitlines()) <= 80
    assert "WAITING_FOR_QUORUM" in result.stdout


async def test_without_a_terminal_there_is_no_colour(eco: Eco, trio: list[FakeAgent]) -> None:
    assert "\x1b" not in (await eco("status", "--endpoints", where(trio))).stdout


async def test_the_group_comes_from_the_configuration(eco: Eco, trio: list[FakeAgent], tmp_path: Path) -> None:
    result = await eco("status", "--config", configure(tmp_path, trio))

    assert result.exit_code == 0
    assert "3 of 3 nodes serve" in result.stdout


async def test_without_the_provider_the_last_known_group_is_asked(
    eco: Eco, trio: list[FakeAgent], tmp_path: Path
) -> None:
    config = configure(tmp_path, trio, asg={"provider": "static", "name": "n1", "file": str(tmp_path / "group.yaml")})
    (tmp_path / "group.yaml").write_text("{[ x")
    assert "cannot be looked up" in (await eco("status", "--config", config)).stderr

    (tmp_path / "data" / "eco").mkdir(parents=True, exist_ok=True)
    known = tuple(Instance(a.name, a.address.host, status_port=a.address.status_port) for a in trio)
    note(tmp_path / "data" / "eco" / "group.json", known)

    assert "3 of 3 nodes serve" in (await eco("status", "--config", config)).stdout


async def test_who_asks_needs_no_file_that_the_nodes_have(eco: Eco, trio: list[FakeAgent], tmp_path: Path) -> None:
    theirs = "/nowhere/secret"
    config = configure(
        tmp_path,
        trio,
        snapshot={"provider": "file", "dir": "store", "encryption": {"key-file": theirs, "old-key-files": [theirs]}},
        tls={"passphrase-file": theirs},
        etcd={
            "data-dir": "/nowhere/data",
            "binary": "/nowhere/etcd",
            "init-acl": {"root-password-file": theirs},
            "jwt-auth-token-config": {"sign-method": "RS256", "private-key-file": theirs},
        },
    )

    for command in (["status"], ["tls", "status"]):
        assert (await eco(*command, "--config", config)).exit_code == 0
    assert (await eco("doctor", "--config", config)).stderr.count("/nowhere/") == 6


async def test_a_node_that_does_not_serve_makes_it_unhealthy(eco: Eco, trio: list[FakeAgent]) -> None:
    trio[2].document |= {"situation": "CATCHING_UP", "serving": True, "is_learner": True}

    result = await eco("status", "--endpoints", where(trio))

    assert result.exit_code == 1
    assert "2 of 3 nodes serve" in result.stdout
    assert "learner" in result.stdout


@pytest.mark.parametrize(
    ("situation", "alarm"), [("ALIEN", "ALIEN"), ("CONTRADICTION", "CONTRADICTION"), ("PAUSED", "CONTRADICTION")]
)
async def test_who_serves_on_against_what_the_store_says_makes_it_unhealthy(
    eco: Eco, trio: list[FakeAgent], situation: str, alarm: str
) -> None:
    trio[1].document |= {"situation": situation, "alarms": [f"{alarm}: the store says otherwise"]}

    result = await eco("status", "--endpoints", where(trio), "-o", "json")

    assert result.exit_code == 1
    assert re.fullmatch(rf"unhealthy: 3 of 3 nodes serve, but .+ \({alarm}\)", json.loads(result.stdout)["summary"])


async def test_a_missing_node_makes_it_unhealthy(eco: Eco, trio: list[FakeAgent]) -> None:
    result = await eco("status", "--endpoints", where(trio[:2]))

    assert result.exit_code == 1


async def test_a_silent_node_is_shown_with_the_reason(
    eco: Eco, trio: list[FakeAgent], tmp_path: Path, addresses: Addresses
) -> None:
    silent = FakeAgent("n4", addresses.fresh())

    result = await eco("status", "--config", configure(tmp_path, [*trio, silent]))

    assert result.exit_code == 1
    assert "no answer" in result.stdout


async def test_who_is_leaving_and_silent_is_not_missed(trio: list[FakeAgent], addresses: Addresses) -> None:
    """On Kubernetes a claim outlasts the pod that was scaled away."""
    gone = addresses.fresh()
    there = [Endpoint(each.address.host, each.address.status_port, each.name, leaving=True) for each in trio]

    survey = await ask_all([*there, Endpoint(gone.host, gone.status_port, "n4", leaving=True)])

    assert [seen.name for seen in survey] == ["n1", "n2", "n3"]
    assert verdict(survey) == (True, "healthy: 3 of 3 nodes serve")


@pytest.mark.parametrize(("desired", "told"), [(2, "healthy: 2 of 2"), (3, "unhealthy: 2 of 3")])
async def test_who_has_left_and_still_answers_is_missed_only_by_a_group_that_wants_so_many(
    eco: Eco, trio: list[FakeAgent], desired: int, told: str
) -> None:
    for agent in trio:
        agent.document |= {"desired": desired, "members": agent.document["members"][:2]}
    trio[2].document |= {"situation": "LEAVING", "leaving": True, "serving": False}

    result = await eco("status", "--endpoints", where(trio))

    assert f"· {told} nodes serve" in result.stdout


async def test_who_is_leaving_is_missed_while_the_cluster_counts_on_its_vote(eco: Eco, trio: list[FakeAgent]) -> None:
    for agent in trio:
        agent.document["desired"] = 2
    trio[2].document |= {"situation": "PAUSED", "leaving": True, "serving": False}

    result = await eco("status", "--endpoints", where(trio))

    assert "· unhealthy: 2 of 3 nodes serve" in result.stdout


@pytest.mark.parametrize("situation", ["ALIEN", "PAUSED"])
async def test_the_headline_does_not_name_a_cluster_after_a_node_that_was_given_another_name_for_it(
    eco: Eco, trio: list[FakeAgent], situation: str
) -> None:
    name = trio[0].document["cluster"]
    alarms = [f"ALIEN: the data directory belongs to cluster {name}, this is a-typo"] if situation == "PAUSED" else []
    trio[2].document |= {"cluster": "a-typo", "situation": situation, "alarms": alarms}

    result = await eco("status", "--endpoints", where(trio))

    assert re.findall(r"cluster\s+(\S+)\s+·", result.stdout) == [name]


@pytest.mark.parametrize(("generation", "named"), [(1, ["2"]), (3, ["2", "3"])])
async def test_the_headline_names_the_generation_of_a_leaver_unless_a_later_one_serves(
    eco: Eco, trio: list[FakeAgent], generation: int, named: list[str]
) -> None:
    for agent in trio:
        agent.document |= {"generation": 2, "desired": 2, "members": agent.document["members"][:2]}
    trio[2].document |= {"situation": "LEAVING", "leaving": True, "serving": False, "generation": generation}

    result = await eco("status", "--endpoints", where(trio))

    assert re.findall(r"generation\s+(\d+)", result.stdout) == named


@pytest.mark.parametrize(
    ("serves", "told"), [(True, "unhealthy: 2 of 3 nodes serve"), (False, "unhealthy: no node serves")]
)
async def test_who_is_leaving_and_silent_is_missed_while_it_is_a_member(
    trio: list[FakeAgent], addresses: Addresses, told: str, *, serves: bool
) -> None:
    for agent in trio:
        agent.document |= {"desired": 2, "serving": serves}
    there = [Endpoint(each.address.host, each.address.status_port, each.name) for each in trio[:2]]
    gone = addresses.fresh()

    survey = await ask_all([*there, Endpoint(gone.host, gone.status_port, "n3", leaving=True)])

    assert verdict(survey) == (False, told)
    assert [seen.name for seen in survey] == ["n1", "n2", "n3"]


async def test_who_serves_knows_better_whether_a_silent_leaver_is_a_member(
    trio: list[FakeAgent], addresses: Addresses
) -> None:
    trio[2].document = serving("n3", "3", members=4) | {"serving": False}
    there = [Endpoint(each.address.host, each.address.status_port, each.name) for each in trio]
    gone = addresses.fresh()

    survey = await ask_all([*there, Endpoint(gone.host, gone.status_port, "n4", leaving=True)])

    assert [seen.name for seen in survey] == ["n1", "n2", "n3"]


async def test_a_vacancy_is_excused_and_nothing_else_with_it(trio: list[FakeAgent]) -> None:
    left = [Endpoint(each.address.host, each.address.status_port, each.name) for each in trio[:2]]
    short = await ask_all(left)
    trio[1].document |= {"cluster_id": "c2"}
    split = await ask_all(left)

    assert verdict(short) == (False, "unhealthy: 2 of 3 nodes serve")
    assert verdict(short, vacancies=True) == (True, "healthy: 2 of 2 nodes serve")
    assert verdict(split, vacancies=True) == (False, "UNHEALTHY: the nodes serve 2 different clusters: c1, c2")


async def test_an_agent_without_a_page_yet_says_so(eco: Eco, trio: list[FakeAgent]) -> None:
    trio[0].answers["/status"] = Response(503, b'{"error": "the first look is not done yet"}')
    trio[1].answers["/status"] = Response(404, b"<html>")

    result = await eco("status", "--endpoints", where(trio))

    assert "the first look is not done yet" in result.stdout
    assert "it answers with HTTP status 404" in result.stdout


async def test_two_clusters_are_called_two_clusters(eco: Eco, trio: list[FakeAgent]) -> None:
    trio[2].document |= {"cluster_id": "c2"}

    result = await eco("status", "--endpoints", where(trio))

    assert result.exit_code == 1
    assert "2 different clusters: c1, c2" in " ".join(result.stdout.split())


async def test_a_copy_that_serves_beside_its_original_is_not_called_healthy(eco: Eco, trio: list[FakeAgent]) -> None:
    trio[2].document |= {"member_id": trio[0].document["member_id"]}

    result = await eco("status", "--endpoints", where(trio))

    assert result.exit_code == 1
    assert "several nodes serve as member" in " ".join(result.stdout.split())
    assert "several nodes" not in (await eco("status", "--endpoints", where([trio[0], trio[0]]))).stdout


async def test_what_the_newest_founding_may_have_lost_is_said_once(eco: Eco, trio: list[FakeAgent]) -> None:
    for agent in trio:
        agent.document |= {"lost": {"index": 3, "revision": 9, "says": "writes after revision 9 may be lost"}}

    result = await eco("status", "--endpoints", where(trio))

    assert " ".join(result.stdout.split()).count("writes after revision 9 may be lost") == 1


async def test_a_recovery_after_a_stop_in_order_is_not_called_a_loss(eco: Eco, trio: list[FakeAgent]) -> None:
    for agent in trio:
        agent.document |= {"lost": {"index": 3, "revision": 9, "says": IN_ORDER}}

    result = await eco("status", "--endpoints", where(trio))

    assert f"\nrestored: {IN_ORDER}" in result.stdout


async def test_restarts_for_new_settings_are_counted(eco: Eco, trio: list[FakeAgent]) -> None:
    assert "restarts" not in (await eco("status", "--endpoints", where(trio))).stdout
    trio[0].document |= {"outdated": "max-txn-ops"}
    trio[1].document |= {"unfit": "max-txn-ops: parse error"}

    result = await eco("status", "--endpoints", where(trio))

    assert "restarts for new settings: 1 of 3 done" in result.stdout


async def test_nobody_answers_is_an_exit_code_of_its_own(eco: Eco, addresses: Addresses) -> None:
    result = await eco("status", "--endpoints", f"{addresses.fresh().host}")

    assert result.exit_code == 2
    assert "nobody answers" in result.stdout


async def test_programs_get_the_pages_as_they_came(eco: Eco, trio: list[FakeAgent]) -> None:
    trio[0].document["anything"] = [1]

    document = json.loads((await eco("status", "--endpoints", where(trio), "--output", "json")).stdout)

    assert document["healthy"]
    assert document["nodes"][0]["status"]["anything"] == [1]
    assert [node["name"] for node in document["nodes"]] == ["n1", "n2", "n3"]


@pytest.mark.parametrize(
    "raw",
    [
        b"",
        b"<html>",
        b"[]",
        b'{"name": 1}',
        b'{"state":"OK","revision":1}',
        b'{"version":99}',
        b"[" * 50_000,
        json.dumps(serving("x", "1", revision="high")).encode(),
    ],
)
async def test_nonsense_is_no_answer(eco: Eco, trio: list[FakeAgent], raw: bytes) -> None:
    trio[0].raw = raw

    result = await eco("status", "--endpoints", where(trio))

    assert result.exit_code == 1
    assert "2 of 3 nodes serve" in result.stdout


async def test_an_agent_cannot_play_with_the_terminal(eco: Eco, trio: list[FakeAgent]) -> None:
    evil = "\x1b[2J\u202eboo [red]x[/red]\nline"
    trio[0].document |= {"because": evil, "situation": evil, "name": evil, "etcd": evil, "alarms": [evil]}

    for output in ("text", "json"):
        shown = (await eco("status", "--endpoints", where(trio), "--output", output)).stdout
        assert "\x1b" not in shown
        assert "\u202e" not in shown


async def test_absurd_numbers_are_shown_and_break_nothing(eco: Eco, trio: list[FakeAgent]) -> None:
    trio[0].document |= {"revision": 10**300, "generation": -(10**30), "desired": -5}
    trio[0].document["members"][0] |= {"db_size": 10**18, "applied_index": -(10**18)}

    assert (await eco("status", "--endpoints", where(trio))).exit_code in {0, 1}


@pytest.mark.parametrize("given", ["a:b", ":1", "a:70000", "a:0", "[::1"])
async def test_a_wrong_endpoint_is_a_wrong_command_line(eco: Eco, given: str) -> None:
    result = await eco("status", "--endpoints", given)

    assert result.exit_code == 2
    assert "--endpoints" in result.stderr


def test_endpoints_may_leave_out_the_port() -> None:
    assert endpoints("a, b:1,[::1]:2,::1") == (
        Endpoint("a"),
        Endpoint("b", 1),
        Endpoint("::1", 2),
        Endpoint("::1"),
    )


async def test_a_wrong_configuration_is_told_whole(eco: Eco, tmp_path: Path) -> None:
    (tmp_path / "eco.yaml").write_text("eco:\n  clusster: x\n  check-interval: 30\n")

    result = await eco("status", "--config", tmp_path / "eco.yaml")

    assert result.exit_code == 78
    assert "eco.clusster" in result.stderr
    assert "eco.check-interval" in result.stderr


@pytest.mark.skipif(sys.platform != "linux", reason="needs script(1) of util-linux")
async def test_on_a_terminal_there_is_colour(trio: list[FakeAgent]) -> None:
    import asyncio  # noqa: PLC0415

    command = f"{sys.executable} -P -m eco.cli status --endpoints {where(trio)}"
    process = await asyncio.create_subprocess_exec(
        "script", "-qec", command, "/dev/null", stdout=asyncio.subprocess.PIPE, env={"TERM": "xterm-256color"}
    )
    out, _ = await process.communicate()

    assert b"\x1b[" in out
    assert process.returncode == 0


async def test_who_joins_the_group_while_it_is_watched_is_seen(trio: list[FakeAgent]) -> None:
    everybody = tuple(Endpoint(agent.address.host, agent.address.status_port, agent.name) for agent in trio)

    async def again() -> tuple[Endpoint, ...]:
        return everybody

    async with aclosing(watched(everybody[:2], again, pace=0.0)) as surveys:
        assert len(await anext(surveys)) == 2
        async with asyncio.timeout(30):
            async for survey in surveys:
                if len(survey) == 3:
                    break
