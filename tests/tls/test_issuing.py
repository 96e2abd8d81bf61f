from __future__ import annotations

import ssl
import subprocess
import time
from typing import TYPE_CHECKING

import pytest
from msgspec.structs import replace

from eco.errors import ConfigError, Corrupt
from eco.tls import contexts, issuing, leaf
from eco.tls.authority import chain, counting
from eco.tls.names import Identity, Role, identity

if TYPE_CHECKING:
    from pathlib import Path

    from eco.tls.authority import Authority

B = Identity("prod", Role.NODE, "b")
DAY = 86400.0


def an_authority(passphrase: bytes = b"") -> Authority:
    return issuing.authority(1, "prod", by="a", nonce="n", now=time.time(), passphrase=passphrase)


def a_leaf(of: Authority, *, names: tuple[str, ...] = ("b.example", "::1", "10.0.0.2")) -> leaf.Leaf:
    return issuing.leaf(of, B, user="eco", names=names, life=DAY, now=time.time())


def shaken(server: ssl.SSLContext, client: ssl.SSLContext, name: str) -> tuple[ssl.SSLObject, ssl.SSLObject]:
    """Both ends after a handshake in memory. Raises `ssl.SSLError`."""
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    here = client.wrap_bio(down, up, server_hostname=name)
    there = server.wrap_bio(up, down, server_side=True)
    for _ in range(4):
        for end in (here, there):
            try:
                end.do_handshake()
            except ssl.SSLWantReadError:
                continue
    return here, there


def test_a_strict_verifier_accepts_what_we_sign(tmp_path: Path) -> None:
    authority = an_authority()
    (tmp_path / "b.pem").write_bytes(a_leaf(authority).file)
    server = contexts.server(tmp_path / "b.pem", authority.certificate)
    client = contexts.client(tmp_path / "b.pem", authority.certificate)
    client.verify_flags |= ssl.VERIFY_X509_STRICT
    server.verify_flags |= ssl.VERIFY_X509_STRICT

    for name in ("b.example", "::1", "10.0.0.2"):
        here, there = shaken(server, client, name)

        assert identity(here.getpeercert()) == identity(there.getpeercert()) == B


@pytest.mark.parametrize("years", [-50, 5])
def test_an_authority_that_a_wrong_clock_made_is_good_when_the_clock_is_right(tmp_path: Path, years: int) -> None:
    authority = issuing.authority(1, "prod", by="a", nonce="n", now=time.time() + years * 365 * DAY)
    (tmp_path / "b.pem").write_bytes(a_leaf(authority).file)
    server = contexts.server(tmp_path / "b.pem", authority.certificate)

    here, _ = shaken(server, contexts.client(tmp_path / "b.pem", authority.certificate), "b.example")

    assert identity(here.getpeercert()) == B


def test_a_brought_authority_may_have_any_comment_and_must_have_a_certificate(tmp_path: Path) -> None:
    file = tmp_path / "ca.crt"
    file.write_text(f"# München\n{an_authority().certificate}", "utf-8")
    assert contexts.brought(None, None, file).cert_store_stats()["x509_ca"] == 1

    file.write_text("")
    with pytest.raises(Corrupt):
        contexts.brought(None, None, file)


def test_a_caller_without_certificate_is_let_in_as_nobody(tmp_path: Path) -> None:
    authority = an_authority()
    (tmp_path / "b.pem").write_bytes(a_leaf(authority).file)

    _, there = shaken(
        contexts.server(tmp_path / "b.pem", authority.certificate),
        contexts.client(None, authority.certificate),
        "b.example",
    )

    assert there.getpeercert() is None


def test_a_certificate_of_another_authority_or_for_another_name_ends_the_handshake(tmp_path: Path) -> None:
    ours, other = an_authority(), an_authority()
    (tmp_path / "b.pem").write_bytes(a_leaf(ours).file)
    (tmp_path / "other.pem").write_bytes(a_leaf(other).file)
    server = contexts.server(tmp_path / "b.pem", ours.certificate)

    with pytest.raises(ssl.SSLError):
        shaken(server, contexts.client(tmp_path / "other.pem", ours.certificate), "b.example")
    with pytest.raises(ssl.SSLCertVerificationError):
        shaken(server, contexts.client(tmp_path / "b.pem", other.certificate), "b.example")
    with pytest.raises(ssl.SSLCertVerificationError):
        shaken(server, contexts.client(tmp_path / "b.pem", ours.certificate), "c.example")


def test_openssl_reads_the_file_past_the_line_that_says_what_it_is(tmp_path: Path) -> None:
    authority = an_authority()
    (tmp_path / "ca.crt").write_text(authority.certificate)
    (tmp_path / "b.pem").write_bytes(a_leaf(authority).file)

    said = subprocess.run(
        ["openssl", "verify", "-x509_strict", "-CAfile", "ca.crt", "b.pem"],
        cwd=tmp_path,
        capture_output=True,
        check=True,
    )

    assert said.stdout == b"b.pem: OK\n"


def test_a_leaf_comes_back_from_its_file_and_a_torn_one_does_not() -> None:
    whole = a_leaf(an_authority())

    assert leaf.read(whole.file, "it") == whole
    for torn in (b"", whole.file[:20], whole.file[: len(whole.certificate)], whole.certificate + whole.key):
        with pytest.raises(Corrupt, match="it "):
            leaf.read(torn, "it")


def test_only_the_passphrase_opens_a_locked_authority() -> None:
    locked = an_authority(b"long and random")

    assert issuing.leaf(locked, B, user="eco", life=DAY, now=time.time(), passphrase=b"long and random")
    with pytest.raises(ConfigError, match="does not hold the passphrase"):
        issuing.leaf(locked, B, user="eco", life=DAY, now=time.time(), passphrase=b"another")
    with pytest.raises(ConfigError, match="is missing"):
        a_leaf(locked)


def test_a_cluster_may_have_the_longest_name() -> None:
    assert issuing.authority(1, "k" * 63, by="a", nonce="n", now=time.time())


def test_no_certificate_outlives_its_authority() -> None:
    authority = an_authority()

    late = issuing.leaf(authority, B, user="eco", life=DAY, now=authority.ends - 60)

    assert late.about.ends == authority.ends


def test_certificates_of_others_are_described_and_what_is_none_is_not() -> None:
    authority = an_authority()

    (described,) = issuing.described(a_leaf(authority).file, "it")

    assert (described.name, described.signed_by) == ("eco", "eco authority 1")
    with pytest.raises(Corrupt, match="it is no certificate"):
        issuing.described(b"nothing of the kind", "it")


# ------------------------------------------------------------------ one authority follows another


def a_successor(of: Authority, *, overlap: float = 0.0) -> Authority:
    return issuing.successor(of, by="a", nonce="m", now=time.time(), overlap=overlap)


def signed_by_the_last(authorities: tuple[Authority, ...], path: Path) -> Path:
    made = issuing.leaf(
        authorities[-1], B, user="eco", names=("b.example",), life=DAY, now=time.time(), above=chain(authorities)
    )
    path.write_bytes(made.file)
    return path


@pytest.mark.parametrize("generations", [1, 2])
def test_who_trusts_the_old_authority_alone_believes_the_new_one_and_not_the_other_way_round(
    tmp_path: Path, generations: int
) -> None:
    authorities: tuple[Authority, ...] = (an_authority(),)
    before = signed_by_the_last(authorities, tmp_path / "before.pem")
    for _ in range(generations):
        authorities = (*authorities, a_successor(authorities[-1]))
    after = signed_by_the_last(authorities, tmp_path / "after.pem")
    old, new = authorities[0].certificate, authorities[-1].certificate

    for server, client in ((old, old), (old, new), (new, old), (new, new)):
        checked = contexts.client(after, client)
        checked.verify_flags |= ssl.VERIFY_X509_STRICT
        here, there = shaken(contexts.server(after, server), checked, "b.example")
        assert identity(here.getpeercert()) == identity(there.getpeercert()) == B

    with pytest.raises(ssl.SSLError):
        shaken(contexts.server(after, new), contexts.client(before, old), "b.example")
    with pytest.raises(ssl.SSLError):
        shaken(contexts.server(before, new), contexts.client(after, new), "b.example")


def test_an_authority_counts_until_a_later_one_is_alone() -> None:
    first = an_authority()
    second = a_successor(first, overlap=DAY)
    third = a_successor(second, overlap=DAY / 2)
    numbers = [
        [each.number for each in counting((third, first, second), time.time() + days * DAY)] for days in (0, 0.6, 2)
    ]

    assert numbers == [[1, 2, 3], [3], [3]]
    assert [each.number for each in counting((second, first), time.time() + 2 * DAY)] == [2]


@pytest.mark.parametrize("left", [14 * DAY, DAY / 2])
def test_an_authority_that_is_followed_late_goes_before_it_ends(left: float) -> None:
    """The alarm comes 14 days before its end, and `eco tls rotate` gives it 30."""
    first = an_authority()

    second = issuing.successor(first, by="a", nonce="m", now=first.ends - left, overlap=30 * DAY)

    assert counting((first, second), first.ends - DAY / 2) == (second,)


def test_an_authority_that_nobody_vouches_for_is_refused() -> None:
    first = an_authority()
    issuing.check_succession(first, a_successor(first))

    for stranger in (a_successor(an_authority()), replace(a_successor(first), vouched=first.certificate)):
        with pytest.raises(Corrupt, match="does not vouch for authority 2"):
            issuing.check_succession(first, stranger)
