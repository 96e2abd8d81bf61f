"""Which forms of a list of revoked certificates real etcd reads: the alarm is there exactly where it reads none."""

from __future__ import annotations

import http.client
import ssl
import subprocess
from contextlib import closing, suppress
from typing import TYPE_CHECKING

from eco.agent.certificates import Certificates, brought, checks
from eco.config.model import ClientTransportSecurity, EtcdConfig
from tests.papers import Papers
from tests.support import wait_until_sync

if TYPE_CHECKING:
    from pathlib import Path

    from eco.etcd.install import Binaries
    from tests.support import Address, Addresses


def is_let_in(at: Address, home: Path) -> bool:
    """Whether etcd answers a new connection with the certificate `node`."""
    context = ssl.create_default_context(cafile=home / "ca.pem")
    context.load_cert_chain(home / "node.pem", home / "node.key")
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    connection = http.client.HTTPSConnection(at.host, at.client_port, timeout=5, context=context)
    with closing(connection), suppress(OSError, http.client.HTTPException):
        connection.request("GET", "/version")
        with connection.getresponse() as response:
            return response.status == http.HTTPStatus.OK
    return False


def test_a_list_in_pem_is_an_alarm_where_etcd_refuses_everybody_for_it(
    tmp_path: Path, each_etcd: Binaries, addresses: Addresses
) -> None:
    papers, at = Papers(tmp_path), addresses.fresh()
    papers.make("node", alternative=f"IP:{at.host}")
    papers.revoke(form="DER")
    tls = ClientTransportSecurity(cert_file=tmp_path / "node.pem", trusted_ca_file=tmp_path / "ca.pem")
    config = EtcdConfig(
        data_dir=tmp_path, client_transport_security=tls, extra_flags={"client-crl-file": "revoked.crl"}
    )
    watch = Certificates(None, brought(config), checked=checks(config, each_etcd.version))
    url = at.client_url.replace("http:", "https:")
    flags = f"--listen-client-urls={url} --advertise-client-urls={url} --listen-peer-urls={at.peer_url}"
    flags += " --cert-file=node.pem --key-file=node.key --trusted-ca-file=ca.pem --client-crl-file=revoked.crl"

    with subprocess.Popen([each_etcd.etcd, *flags.split()], cwd=tmp_path, stderr=subprocess.DEVNULL) as etcd:
        try:
            wait_until_sync(lambda: is_let_in(at, tmp_path), 60, "it serves")
            watch.look()
            assert watch.told() == ()

            papers.revoke(form="PEM")

            watch.look()
            assert ["is in PEM" in said for said in watch.told()] == ([] if is_let_in(at, tmp_path) else [True])
        finally:
            etcd.kill()
