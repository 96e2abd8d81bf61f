"""The other ways into etcd: a certificate's common name, and signed tokens."""

from __future__ import annotations

import asyncio
import http.client
import json
import shutil
import ssl
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from eco.acl.keeping import Keeper
from eco.acl.wanted import drawn
from eco.agent import signing
from eco.agent.secrets import Secrets
from eco.config.access import AGENT, AclConfig, JwtConfig, RoleConfig, UserConfig
from eco.errors import Unavailable
from eco.etcd.client import Denied, EtcdClient, Login, Tls
from eco.registry import Registry
from eco.testing import MemoryStore
from tests.acl.conftest import SECRET, Guarded
from tests.acl.test_keeping import may
from tests.etcd.servers import Server, founders, serving, until
from tests.papers import _KEY, Papers

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from eco.etcd.install import Binaries
    from tests.support import Addresses

ACL = AclConfig(root_password="rootpw", roles=(RoleConfig("none"),), users=(UserConfig("bob", roles=("none",)),))  # noqa: S106


async def test_nobody_gets_rights_through_the_gateway_that_the_agents_have(
    etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path
) -> None:
    servers = founders(etcd_binaries.etcd, addresses.several(2), tmp_path)
    papers, urls = certified(servers, tmp_path)
    papers.make("bob", alternative="DNS:bob")
    agent, bob = shown(papers, "node", Login(AGENT, drawn(SECRET, AGENT))), shown(papers, "bob")
    try:
        for server in servers:
            server.start()
        await until(lambda: agent.readable(urls[0]), 30, "it serves")

        assert (await Keeper(ACL, SECRET, "node").apply(agent, urls[0])).kept == ()

        assert len(await agent.members(urls[0], linearizable=True)) == 2
        with pytest.raises(Denied):
            await bob.digest(urls[0], 1)
        papers._run(f"req -new {_KEY} -keyout nameless.key -subj /O=nobody", "nameless.csr")
        papers._run("x509 -req -in nameless.csr -CA ca.pem -CAkey ca.key -CAcreateserial -days 1", "nameless.pem")
        said = await asyncio.to_thread(through_the_gateway, servers[0], papers)
        assert "permission denied" in said, "etcd takes it for the server's own certificate, which has no rights"
        await agent.auth(urls[0], "UserAdd", name="node", password="x")  # noqa: S106
        assert (
            "has the name in etcd's own certificate" in (await Keeper(ACL, SECRET, "node").plan(agent, urls[0])).kept[0]
        )
        pruning = Keeper(replace(ACL, prune=True), SECRET, "node")
        assert (await pruning.plan(agent, urls[0])).kept == (), "it goes anyway"
    finally:
        for server in servers:
            server.kill()
        for client in (agent, bob):
            await client.close()


def certified(servers: Sequence[Server], home: Path) -> tuple[Papers, list[tuple[str]]]:
    """Have them show the certificate "node" to clients, and ask for one; gives where each listens, too."""
    papers = Papers(home)
    papers.make("node", alternative=",".join(f"IP:{server.at.host}" for server in servers))
    urls = [(f"https://{server.at.host}:{server.at.client_port}",) for server in servers]
    files = (f"--cert-file={home}/node.pem", f"--key-file={home}/node.key", f"--trusted-ca-file={home}/ca.pem")
    for server, (url,) in zip(servers, urls, strict=True):
        server.flags = (f"--listen-client-urls={url}", f"--advertise-client-urls={url}", *files, "--client-cert-auth")
    return papers, urls


def shown(papers: Papers, name: str, *logins: Login) -> EtcdClient:
    """A client that shows this certificate."""
    tls = Tls(papers.read("ca.pem"), papers.read(f"{name}.pem"), papers.read(f"{name}.key"))
    return EtcdClient(lambda: tls, lambda: logins)


def through_the_gateway(server: Server, papers: Papers) -> str:
    """What etcd's JSON gateway says to somebody whose certificate has no name, and whose request no Accept."""
    context = ssl.create_default_context(cafile=papers.home / "ca.pem")
    context.load_cert_chain(papers.home / "nameless.pem", papers.home / "nameless.key")
    connection = http.client.HTTPSConnection(server.at.host, server.at.client_port, timeout=10, context=context)
    connection.request("POST", "/v3/kv/put", json.dumps({"key": "YQ==", "value": "YQ=="}))
    said = connection.getresponse().read().decode()
    connection.close()
    return said


@pytest.mark.parametrize("method", ["RS512", "PS256", "ES384", "EdDSA"])
async def test_etcd_signs_with_the_key_that_the_cluster_made(
    etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path, method: str
) -> None:
    jwt, registry = JwtConfig(sign_method=method, generate=True), Registry(MemoryStore(), "k", "a")
    assert signing.flag(jwt, tmp_path / "a") == ""
    for node in ("a", "b"):
        await signing.begin(jwt, Secrets(tmp_path / node, registry), lived=False)
    key = signing.name(jwt)
    assert (tmp_path / "a" / key).read_bytes() == (tmp_path / "b" / key).read_bytes()

    flags = (f"--auth-token={signing.flag(jwt, tmp_path / 'a')}", "--bcrypt-cost=4")
    (server,) = founders(etcd_binaries.etcd, addresses.several(1), tmp_path, flags)
    agent = EtcdClient(logins=lambda: (Login(AGENT, drawn(SECRET, AGENT)),))
    async with serving([server], agent):
        await Keeper(ACL, SECRET).apply(agent, server.urls)
        await agent.members(server.urls, linearizable=True)
        token = (await agent._warmed())._token

        assert token.count(".") == 2, "it is a signed one"
        server.kill()
        server.start()
        await until(lambda: agent.readable(server.urls), 20, "it serves again")
        await agent.members(server.urls, linearizable=True)
        assert (await agent._warmed())._token == token, "and is good after a restart"
    await agent.close()


async def test_an_agent_is_known_to_members_whose_tokens_differ(
    etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path
) -> None:
    """Other keys or another method reach one member after the other, and what one of them signs the next refuses."""
    signed, plain = founders(etcd_binaries.etcd, addresses.several(2), tmp_path, ("--bcrypt-cost=4",))
    jwt = JwtConfig(sign_method="ES256", generate=True)
    await signing.begin(jwt, Secrets(tmp_path / "keys", Registry(MemoryStore(), "k", "a")), lived=False)
    signed.flags = (*signed.flags, f"--auth-token={signing.flag(jwt, tmp_path / 'keys')}")
    agent, stranger = EtcdClient(logins=lambda: (Login(AGENT, drawn(SECRET, AGENT)),)), EtcdClient()
    async with serving([signed, plain], agent):
        await Keeper(ACL, SECRET).apply(agent, signed.urls)

        async def known() -> bool:
            return await may(agent.alarms(signed.urls)) and await may(agent.alarms(plain.urls))

        async def shut() -> bool:
            return not await may(stranger.alarms(plain.urls))

        await until(shut, 20, "the second has turned authentication on")  # before that it knows everybody
        await stranger.close()
        await until(known, 20, "both know the agent")
        assert [await known() for _ in range(5)] == [True] * 5
    await agent.close()


async def test_a_learner_whose_tokens_differ_tells_its_status_to_a_certificate(
    etcd_binaries: Binaries, addresses: Addresses, tmp_path: Path
) -> None:
    """Else it is never promoted, and the voters, who get new settings in full strength only, never sign as it does."""
    (voter,), at = founders(etcd_binaries.etcd, addresses.several(1), tmp_path), addresses.fresh()
    learner = Server(etcd_binaries.etcd, "b", at, tmp_path / "b", f"{voter.founding},b={at.peer_url}", "existing")
    papers, (voters, learners) = certified([voter, learner], tmp_path)
    jwt = JwtConfig(sign_method="ES256", generate=True)
    await signing.begin(jwt, Secrets(tmp_path / "keys", Registry(MemoryStore(), "k", "a")), lived=False)
    learner.flags = (*learner.flags, f"--auth-token={signing.flag(jwt, tmp_path / 'keys')}")
    agent, onlooker = shown(papers, "node", Login(AGENT, drawn(SECRET, AGENT))), shown(papers, "node")
    try:
        voter.start()
        await until(lambda: agent.readable(voters), 30, "it serves")
        await Keeper(ACL, SECRET, "node").apply(agent, voters)
        await agent.add_learner(voters, at.peer_url)
        index = (await agent.status(voters)).raft_index
        learner.start()

        async def caught_up() -> bool:
            with suppress(Unavailable):
                return (await onlooker.status(learners)).applied_index >= index
            return False

        await until(caught_up, 30, "the learner knows that authentication is on")

        assert [(await agent.status(learners)).is_learner for _ in range(5)] == [True] * 5
    finally:
        for server in (voter, learner):
            server.kill()
        for client in (agent, onlooker):
            await client.close()


@pytest.mark.parametrize("patience", [0.5, 30], ids=["abandoned", "timed out"])
async def test_a_token_of_the_generation_before_does_not_shut_an_agent_out(guarded: Guarded, patience: float) -> None:
    """etcd does not refuse it: it waits for the raft index in it, and a new generation counts from the beginning."""
    agent, urls, server = guarded.agent, guarded.urls, guarded.server
    for _ in range(100):
        await guarded.put(agent, "before")
    await Keeper(ACL, SECRET).apply(agent, urls)
    await guarded.put(agent, "logged in")
    server.kill()
    shutil.rmtree(server.directory)
    server.start()
    other = guarded.client(AGENT, drawn(SECRET, AGENT))
    await server.served(other)
    await Keeper(ACL, SECRET).apply(other, urls)

    async def looked() -> bool:
        with suppress(Unavailable, Denied, TimeoutError):
            await asyncio.wait_for(agent.status(urls), patience)
            return await agent.readable(urls)
        return False

    await until(looked, 10, "it answers the agent")
