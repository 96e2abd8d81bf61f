from __future__ import annotations

import os
import subprocess
import sys
import time
from typing import TYPE_CHECKING

import pytest

from eco.agent.certificates import Certificates, brought, checks
from eco.config.model import ClientTransportSecurity, EtcdConfig, PeerTransportSecurity
from eco.etcd.install import Version
from tests.papers import Papers

if TYPE_CHECKING:
    from pathlib import Path

DAY = 86400.0


def test_every_file_that_the_configuration_names_is_watched(tmp_path: Path) -> None:
    server, ca = tmp_path / "server", tmp_path / "ca"
    etcd = EtcdConfig(
        client_transport_security=ClientTransportSecurity(cert_file=server, key_file=server),
        peer_transport_security=PeerTransportSecurity(cert_file=server, key_file=server, trusted_ca_file=ca),
    )

    assert brought(etcd) == {"clients": server, "peers": server, "peers-authority": ca}


def test_so_are_those_with_which_etcd_calls(tmp_path: Path) -> None:
    etcd = EtcdConfig(data_dir=tmp_path, extra_flags={"client-cert-file": "c", "peer-client-cert-file": "/p"})

    assert brought(etcd) == {"as-client": tmp_path / "c", "as-peer": tmp_path / "/p"}


def test_what_is_ending_is_said_until_it_is_renewed(tmp_path: Path) -> None:
    papers = Papers(tmp_path)
    papers.make("b", alternative="DNS:b", seconds=100 * DAY)
    clock = [time.time()]
    watch = Certificates(None, {"clients": tmp_path / "b.pem"}, wall=lambda: clock[0])
    watch.look()
    assert (watch.told(), [(each.use, each.name) for each in watch.shown()]) == ((), [("clients", "b")])

    clock[0] += 90 * DAY
    (ending,) = watch.told()
    assert "in 10.0 days, and nobody has renewed it" in ending
    clock[0] += 20 * DAY
    (ended,) = watch.told()
    assert "has ended" in ended

    papers.make("b", alternative="DNS:b", seconds=300 * DAY)
    watch.look()
    assert watch.told() == ()


def test_what_the_others_refuse_is_said(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    papers, strangers = Papers(tmp_path), Papers(tmp_path / "others")
    strangers.home.mkdir()
    files = {"peers": tmp_path / "b.pem", "peers-authority": tmp_path / "ca.pem"}
    address = ["10.0.0.2"]
    watch = Certificates(None, files, lambda: address[0])

    def said() -> tuple[str, ...]:
        watch.look()
        return watch.told()

    papers.make("b", alternative="IP:10.0.0.2,DNS:*.example.com")
    assert said() == ()
    address[0] = "b.example.com"
    assert said() == ()
    address[0] = "10.0.0.3"
    assert said() == (
        f"the certificate in {tmp_path}/b.pem does not name 10.0.0.3, where this node is called: make one that does",
    )

    strangers.make("b", alternative="IP:10.0.0.3")
    files["peers"].write_bytes(strangers.read("b.pem"))
    (strange,) = said()
    assert "was signed by none of the authorities in trusted-ca-file" in strange
    files["peers-authority"].write_bytes(papers.read("ca.pem") + strangers.read("ca.pem"))
    assert said() == ()

    papers.make("b", alternative="IP:10.0.0.3", begins=3600)
    (early,) = said()
    assert "is this machine's clock right?" in early
    papers.make("b", alternative="IP:10.0.0.3", seconds=3600, begins=-7200)
    (late,) = said()
    assert "has ended" in late

    assert said() == (late,)
    assert [message.partition(": ")[0] for message in caplog.messages] == ["Others refuse this node"] * 4


@pytest.mark.parametrize("form", ["DER", "PEM"])
@pytest.mark.parametrize(
    ("flags", "calling"),
    [
        ({"client-crl-file": "revoked.crl"}, "server"),
        ({"client-crl-file": "revoked.crl", "client-cert-file": "caller.pem", "client-key-file": "key"}, "caller"),
        ({"peer-crl-file": "revoked.crl"}, "member"),
        ({"peer-crl-file": "revoked.crl", "peer-client-cert-file": "caller.pem"}, "caller"),
    ],
)
def test_a_revoked_certificate_to_call_with_is_said_until_it_is_replaced(
    tmp_path: Path, flags: dict[str, str], calling: str, form: str
) -> None:
    papers, names = Papers(tmp_path), {"server", "member", "caller"}
    for name in names:
        papers.make(name, alternative="DNS:b")
    ca = tmp_path / "ca.pem"
    etcd = EtcdConfig(
        data_dir=tmp_path,
        client_transport_security=ClientTransportSecurity(cert_file=tmp_path / "server.pem", trusted_ca_file=ca),
        peer_transport_security=PeerTransportSecurity(cert_file=tmp_path / "member.pem", trusted_ca_file=ca),
        extra_flags=flags,
    )
    watch = Certificates(None, brought(etcd), checked=checks(etcd, Version(3, 5, 33)))

    def said() -> str:
        watch.look()
        return "\n".join(watch.told())

    where = f"{tmp_path}/revoked.crl ({next(iter(flags))})"
    assert said().startswith(f"{where} cannot be read (No such file or directory)")
    (tmp_path / "revoked.crl").write_text("torn")
    assert said().startswith(f"{where} cannot be read (it is no list of revoked certificates)")
    papers.revoke(*names - {calling}, form=form)
    assert said() == ""
    papers.revoke(calling, form=form)
    assert said().startswith(f"the certificate in {tmp_path}/{calling}.pem is revoked in {where}")
    papers.make(calling, alternative="DNS:b")
    assert said() == ""


def test_no_list_counts_where_etcd_asks_for_no_certificate(tmp_path: Path) -> None:
    etcd = EtcdConfig(
        client_transport_security=ClientTransportSecurity(cert_file=tmp_path / "server.pem"),
        peer_transport_security=PeerTransportSecurity(cert_file=tmp_path / "member.pem"),
        extra_flags={"client-crl-file": "revoked.crl", "peer-crl-file": "revoked.crl"},
    )

    assert checks(etcd, Version(3, 6, 14)) == ()


def test_a_file_that_is_torn_or_gone_is_said_and_the_last_one_that_was_read_stays_known(tmp_path: Path) -> None:
    file = tmp_path / "b.pem"
    Papers(tmp_path).make("b", alternative="DNS:b")
    watch = Certificates(None, {"peers": file})
    watch.look()

    file.write_text("-----BEGIN CERT")
    os.utime(file, (1, 1))
    watch.look()
    torn = watch.told()
    file.unlink()
    watch.look()

    assert torn == (f"{file} is no certificate in PEM",)
    assert watch.told() == (f"{file} cannot be read: No such file or directory",)
    assert [each.name for each in watch.shown()] == ["b"]


def test_no_start_of_an_agent_waits_for_what_reads_certificates_or_plans_users() -> None:
    done = subprocess.run(
        [sys.executable, "-c", "import sys, eco.agent.running; print(*sys.modules)"],
        check=True,
        capture_output=True,
        text=True,
    )
    assert not {"cryptography", "grpc", "eco.acl"} & set(done.stdout.split())
