"""Users and roles on real etcd, as the configuration wants them."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

import pytest

from eco.acl.calls import look, take
from eco.acl.keeping import Keeper
from eco.acl.plan import ROOT, AddRole, Permit, Plan, Step, Wanted, plan
from eco.acl.rights import Mode, Permission, Span, below
from eco.config.access import AclConfig, PermissionConfig, RoleConfig, UserConfig
from eco.errors import Refused, Unavailable
from eco.etcd.client import Denied, EtcdClient, Login
from tests.acl.conftest import SECRET
from tests.etcd.servers import until
from tests.etcd.test_client import black_hole

if TYPE_CHECKING:
    from tests.acl.conftest import Guarded
    from tests.support import Addresses

READERS = RoleConfig("readers", (PermissionConfig("read", range_end="/foo5", key="/foo1"),))
WRITERS = RoleConfig("writers", (PermissionConfig("readwrite", prefix=True, key="/registry"),))


def keeper(*users: UserConfig, prune: bool = False, root: str = "rootpw") -> Keeper:
    return Keeper(AclConfig(root_password=root, roles=(READERS, WRITERS), users=users, prune=prune), SECRET)


ANN = UserConfig("ann", password="of ann", roles=("readers",))  # noqa: S106
BOB = UserConfig("bob", password="of bob", roles=("writers",))  # noqa: S106
CERTIFIED = UserConfig("certified", roles=("writers",))


async def test_what_is_configured_is_so_and_the_agent_goes_on(guarded: Guarded) -> None:
    agent, urls = guarded.agent, guarded.urls
    before = await agent.status(urls)

    made = await keeper(ANN, BOB, CERTIFIED).apply(agent, urls)

    assert str(made.steps[-1]) == "turn authentication on"
    assert (await keeper(ANN, BOB, CERTIFIED).plan(agent, urls)).steps == ()
    ann, bob = guarded.client("ann", "of ann"), guarded.client("bob", "of bob")
    await guarded.get(ann, "/foo1", "/foo5")
    await guarded.put(bob, "/registry/pods")
    for denied in (guarded.get(ann, "/foo5"), guarded.put(ann, "/foo1"), guarded.get(bob, "/foo1")):
        with pytest.raises(Denied):
            await denied
    with pytest.raises(Denied, match="user name is empty"):
        await guarded.put(guarded.client("ann", "of bob"), "/foo1")
    assert (await agent.status(urls)).member_id == before.member_id
    assert await agent.readable(urls)
    await agent.members(urls, linearizable=True)
    assert await agent.digest(urls, 1)
    assert sum([len(block) async for block in agent.snapshot(urls)]) > 1000


async def test_the_agent_sees_through_restarts_and_authentication_turned_off_and_on(guarded: Guarded) -> None:
    agent, urls, server = guarded.agent, guarded.urls, guarded.server
    await keeper(ANN).apply(agent, urls)

    server.kill()
    server.start()
    await until(lambda: agent.readable(urls), 20, "it serves again")
    await until(lambda: may(agent.alarms(urls)), 20, "the agent is known again")
    await agent.auth(urls, "AuthDisable")
    await guarded.put(guarded.client("nobody", ""), "/open")
    assert [str(step) for step in (await keeper(ANN).apply(agent, urls)).steps] == [
        "set the password of user ann",
        "set the password of user eco-agent",
        "set the password of user root",
        "turn authentication on",
    ]

    await until(lambda: may(agent.alarms(urls)), 20, "the agent is known once more")
    with pytest.raises(Denied):
        await guarded.put(guarded.client("nobody", ""), "/open")


async def may(question: Any) -> bool:
    try:
        await question
    except Denied:
        return False
    return True


async def test_passwords_are_compared_and_never_kept(guarded: Guarded) -> None:
    agent, urls = guarded.agent, guarded.urls
    await keeper(ANN, CERTIFIED).apply(agent, urls)
    await agent.auth(urls, "UserAdd", name="old", options={"no_password": True})
    changed = UserConfig("ann", password="another", roles=("readers",))  # noqa: S106
    wants = UserConfig("old", password="one", roles=())  # noqa: S106

    made = await keeper(changed, wants, UserConfig("certified")).apply(agent, urls)

    assert [str(step) for step in made.steps] == ["set the password of user ann"]
    assert [sentence.split(",")[0] for sentence in made.kept] == [
        "user old was made without a password",
        "user certified has the role writers",
    ]
    await guarded.get(guarded.client("ann", "another"), "/foo1")
    with_none = UserConfig("ann", roles=("readers",))
    assert "user ann has a password, too" in (await keeper(with_none).plan(agent, urls)).kept
    pruned = await keeper(with_none, prune=True).apply(agent, urls)
    assert [str(step) for step in pruned.steps] == [
        "set the password of user ann",
        "remove user certified",
        "remove user old",
    ]
    with pytest.raises(Denied):
        await guarded.get(guarded.client("ann", "another"), "/foo1")


async def test_users_and_roles_of_others_may_come_and_go_meanwhile(guarded: Guarded) -> None:
    agent, urls = guarded.agent, guarded.urls
    for n in range(40):
        await agent.auth(urls, "RoleAdd", name=f"r{n}")
        await agent.auth(urls, "UserAdd", name=f"u{n}", options={"no_password": True})

    async def remove() -> None:
        for n in sorted(range(40), key=str, reverse=True):
            await agent.auth(urls, "RoleDelete", role=f"r{n}")
            await agent.auth(urls, "UserDelete", name=f"u{n}")

    made, _ = await asyncio.gather(Keeper(AclConfig(), SECRET).apply(agent, urls), remove(), return_exceptions=True)

    assert isinstance(made, Plan), made
    assert (await agent.auth(urls, "UserList")).users == ["eco-agent"]


async def test_a_mode_is_narrowed_behind_a_stand_in_as_etcd_has_it(guarded: Guarded) -> None:
    agent, urls = guarded.agent, guarded.urls
    wide, point = Permission(Span(b"a", b"c"), Mode.BOTH), Permission(Span(b"a"), Mode.BOTH)
    more = Permission(below(b""), Mode.WRITE)
    steps: tuple[Step, ...] = (AddRole("r"), *(Permit("r", each) for each in (point, wide, more)))
    for step in steps:
        await take(agent, urls, step, str)
    narrow = Wanted(False, {"r": (point, Permission(wide.span, Mode.READ))}, {})

    made = plan(await look(agent, urls, narrow, str), narrow)
    for step in made.steps:
        await take(agent, urls, step, str)

    assert len(made.steps) == 6
    assert set((await look(agent, urls, narrow, str)).roles["r"]) == {point, more, Permission(wide.span, Mode.READ)}
    with pytest.raises(Refused):
        await take(agent, urls, AddRole("r"), str)


async def test_a_log_in_outlives_the_idle_connections_that_it_tries(guarded: Guarded, addresses: Addresses) -> None:
    await keeper().apply(guarded.agent, guarded.urls)
    client = EtcdClient(logins=lambda: (Login("root", "wrong"),), look=0.1, idle=0.3)
    silent, nobody = addresses.several(2)
    with black_hole(silent):
        with pytest.raises(Unavailable):
            await client.status((silent.client_url,))

        entering = asyncio.create_task(guarded.get(client, "/foo1"))
        while not entering.done():
            await client.readable((nobody.client_url,))
            await asyncio.wait((entering,), timeout=0.05)

    with pytest.raises(Denied, match="no login that etcd takes"):
        entering.result()
    await client.close()


async def test_who_knows_roots_password_takes_over_foreign_data(guarded: Guarded) -> None:
    urls = guarded.urls
    await keeper(ANN).apply(guarded.agent, urls)
    stranger = guarded.client(ROOT, "rootpw")

    made = await Keeper(keeper(ANN).acl, "another cluster's").apply(stranger, urls)

    assert [str(step) for step in made.steps] == ["set the password of user eco-agent"]
