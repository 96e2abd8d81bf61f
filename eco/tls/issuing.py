"""Making an authority, and certificates with it. Imported only by what does that: `cryptography` takes a tenth of a
second, which no start of etcd waits for but the first.

Certificates begin a day before they are made: clocks that disagree by hours, or think in another time zone, keep no
node out. An authority is made once, perhaps by a clock that is wrong by years and right a minute later: it is good from
`BEGINS` on, and for ten years after that at least. Everything is what strict verifiers want (RFC 5280: key identifiers,
critical constraints), such as Python's from 3.13 on.
"""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from ipaddress import ip_address
from typing import TYPE_CHECKING, NamedTuple

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import (
    BestAvailableEncryption,
    Encoding,
    NoEncryption,
    PrivateFormat,
    load_pem_private_key,
    pkcs12,
)
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID
from msgspec.structs import replace

from eco.errors import Bug, ConfigError, Corrupt, Problem
from eco.tls.authority import Authority
from eco.tls.leaf import About, Leaf

if TYPE_CHECKING:
    from collections.abc import Iterable

    from eco.tls.names import Identity

YEARS = timedelta(days=3650)
"""Of an authority's life: it is replaced because somebody wants that, not because it ends."""
EARLIER = timedelta(days=1)
RELIEF = timedelta(days=1)
"""How long before its end an authority that is followed goes. Until then etcd trusts it alone, and would believe nobody
once it has ended; and restarts in turn need members that believe each other."""
BEGINS = datetime(2025, 1, 1, tzinfo=UTC)
"""When every authority begins; no clock that is right is behind it."""

_SIGNS = x509.KeyUsage(
    digital_signature=False,
    content_commitment=False,
    key_encipherment=False,
    data_encipherment=False,
    key_agreement=False,
    key_cert_sign=True,
    crl_sign=True,
    encipher_only=False,
    decipher_only=False,
)
_SPEAKS = x509.KeyUsage(
    digital_signature=True,
    content_commitment=False,
    key_encipherment=False,
    data_encipherment=False,
    key_agreement=False,
    key_cert_sign=False,
    crl_sign=False,
    encipher_only=False,
    decipher_only=False,
)


class Described(NamedTuple):
    """A certificate that anybody made, as far as people ask."""

    name: str
    signed_by: str
    begins: float
    ends: float


def authority(  # noqa: PLR0913 — as many as it has parts
    number: int, cluster: str, *, by: str, nonce: str, now: float, passphrase: bytes = b""
) -> Authority:
    """A new authority. Its key is encrypted with the passphrase, if there is one."""
    began = datetime.fromtimestamp(now, UTC)
    key = ec.generate_private_key(ec.SECP256R1())
    organisation = x509.NameAttribute(NameOID.ORGANIZATION_NAME, cluster)
    name = x509.Name([organisation, x509.NameAttribute(NameOID.COMMON_NAME, f"eco authority {number}")])
    certificate = _of_authority(name, key.public_key(), max(began, BEGINS) + YEARS, name, key)
    return Authority(
        number=number,
        cluster=cluster,
        certificate=_pem(certificate),
        key=_written(key, passphrase).decode(),
        ends=certificate.not_valid_after_utc.timestamp(),
        by=by,
        at=began.isoformat(timespec="seconds"),
        nonce=nonce,
    )


def successor(  # noqa: PLR0913 — as an authority
    of: Authority, *, by: str, nonce: str, now: float, overlap: float, passphrase: bytes = b"", lock: bytes = b""
) -> Authority:
    """The next authority, for which this one vouches; both count for `overlap` seconds, or until it has to go.

    `passphrase` opens this one's key, and `lock` encrypts the next one's. Raises as `leaf`.
    """
    signer, name, ends = _signer(of, passphrase, datetime.fromtimestamp(now, UTC))
    fresh = authority(of.number + 1, of.cluster, by=by, nonce=nonce, now=now, passphrase=lock)
    own = x509.load_pem_x509_certificate(fresh.certificate.encode())
    key = own.public_key()
    if not isinstance(key, ec.EllipticCurvePublicKey):
        raise Bug("authorities have keys of an elliptic curve")
    alone = min(now + overlap, max(now, (ends - RELIEF).timestamp()))
    return replace(fresh, vouched=_pem(_of_authority(own.subject, key, ends, name, signer)), alone=alone)


def locked(of: Authority, passphrase: bytes) -> Authority:
    """The same authority, its open key encrypted. Raises `Corrupt` when that is none."""
    key, *_ = _signer(of, b"", BEGINS)  # whenever it ends
    return replace(of, key=_written(key, passphrase).decode())


def check_succession(older: Authority, newer: Authority) -> None:
    """Raise `Corrupt` unless the one vouches for the other: its leaves would be believed by nobody yet."""
    try:
        signer = x509.load_pem_x509_certificate(older.certificate.encode())
        vouched = x509.load_pem_x509_certificate(newer.vouched.encode())
        vouched.verify_directly_issued_by(signer)
        same = vouched.public_key() == x509.load_pem_x509_certificate(newer.certificate.encode()).public_key()
    except (ValueError, TypeError, InvalidSignature, UnsupportedAlgorithm, x509.InvalidVersion):
        same = False
    if not same:
        raise Corrupt(f"authority {older.number} does not vouch for authority {newer.number}, which is not taken")


def leaf(  # noqa: PLR0913 — whose, by whom, for what and for how long
    of: Authority,
    whose: Identity,
    *,
    user: str,
    names: Iterable[str] = (),
    life: float,
    now: float,
    passphrase: bytes = b"",
    above: str = "",
) -> Leaf:
    """A new certificate for `whose`, signed by the authority. `user` is its common name, etcd's name for who shows it.

    With `names` it is good for a server there, too. `above` is the `chain` that it brings along. Raises `ConfigError`
    when the passphrase does not open the authority's key, and `Corrupt` when that is none.
    """
    issued, names = datetime.fromtimestamp(now, UTC), tuple(sorted(set(names)))
    signer, signed_by, theirs_ends = _signer(of, passphrase, issued)
    ends = min(issued + timedelta(seconds=life), theirs_ends)
    key = ec.generate_private_key(ec.SECP256R1())
    uses = (ExtendedKeyUsageOID.CLIENT_AUTH, *((ExtendedKeyUsageOID.SERVER_AUTH,) if names else ()))
    alternatives = (x509.UniformResourceIdentifier(whose.uri), *map(_alternative, names))
    identifier = x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key())
    certificate = (
        x509.CertificateBuilder(signed_by, _user(user), key.public_key(), x509.random_serial_number())
        .not_valid_before(issued - EARLIER)
        .not_valid_after(ends)
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(_SPEAKS, critical=True)
        .add_extension(x509.ExtendedKeyUsage(uses), critical=False)
        .add_extension(x509.SubjectAlternativeName(alternatives), critical=False)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
        .add_extension(identifier, critical=False)
        .sign(signer, hashes.SHA256())
    )
    about = About(whose.uri, names, of.number, of.print, issued.timestamp(), ends.timestamp())
    return Leaf(about, (_pem(certificate) + above).encode(), _written(key))


def bundled(leaf: Leaf, authorities: Iterable[str], name: str, password: bytes) -> bytes:
    """The certificate with its key and its authorities as PKCS#12, which browsers and Java read."""
    key = load_pem_private_key(leaf.key, None)
    if not isinstance(key, ec.EllipticCurvePrivateKey):
        raise Corrupt("the key is none of an elliptic curve")
    own, *chained = x509.load_pem_x509_certificates(leaf.certificate)
    return pkcs12.serialize_key_and_certificates(
        name.encode(),
        key,
        own,
        [*chained, *(x509.load_pem_x509_certificate(each.encode()) for each in authorities)],
        BestAvailableEncryption(password) if password else NoEncryption(),
    )


def described(pem: bytes, what: str) -> tuple[Described, ...]:
    """The certificates in a PEM file, in its order. Raises `Corrupt` when there is none."""
    try:
        # Names are parsed when they are asked for, and fail then.
        return tuple(
            Described(
                name=_common_name(each.subject),
                signed_by=_common_name(each.issuer),
                begins=each.not_valid_before_utc.timestamp(),
                ends=each.not_valid_after_utc.timestamp(),
            )
            for each in x509.load_pem_x509_certificates(pem)
        )
    except (ValueError, x509.InvalidVersion) as fault:
        raise Corrupt(f"{what} is no certificate in PEM") from fault


def unfit(pem: bytes, address: str, trusted: bytes = b"") -> str:
    """Why others refuse the first certificate of a PEM file, whatever its dates; "" when they do not.

    They call it at `address`, and go by the authorities in `trusted`, if there are any. Raises `Corrupt`.
    """
    try:
        own, *above = x509.load_pem_x509_certificates(pem)
        anchors = x509.load_pem_x509_certificates(trusted) if trusted else []
        if not _is_for(own, address):
            return f"does not name {address}, where this node is called: make one that does"
        while anchors and not any(_has_signed(each, own) for each in anchors):
            signer = next((each for each in above if _has_signed(each, own)), None)
            if signer is None:
                return (
                    "was signed by none of the authorities in trusted-ca-file: make one that was, or add its authority"
                )
            own, above = signer, [each for each in above if each != signer]
    except (ValueError, x509.InvalidVersion) as fault:
        raise Corrupt("it is no certificate in PEM") from fault
    return ""


def is_pem(content: bytes) -> bool:
    """Whether a file is in that form, and not in DER."""
    return b"-----BEGIN" in content


def is_revoked(pem: bytes, revocations: bytes) -> bool:
    """Whether a list in DER or PEM names any certificate of a PEM file. By serial number alone, whoever signed either,
    as etcd has it (transport/listener_tls.go, checkCRL). Raises `Corrupt`."""
    try:
        shown = {each.serial_number for each in x509.load_pem_x509_certificates(pem)}
        load = x509.load_pem_x509_crl if is_pem(revocations) else x509.load_der_x509_crl
        return any(each.serial_number in shown for each in load(revocations))
    except (ValueError, x509.InvalidVersion) as fault:
        raise Corrupt("it is no list of revoked certificates") from fault


def _is_for(certificate: x509.Certificate, address: str) -> bool:
    try:
        named = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return False
    wild = x509.DNSName(f"*.{address.partition('.')[2]}")
    return not {_alternative(address), wild}.isdisjoint(named)


def _has_signed(signer: x509.Certificate, certificate: x509.Certificate) -> bool:
    try:
        certificate.verify_directly_issued_by(signer)
    except (ValueError, TypeError, InvalidSignature, UnsupportedAlgorithm):
        return False
    return True


def _signer(of: Authority, passphrase: bytes, now: datetime) -> tuple[ec.EllipticCurvePrivateKey, x509.Name, datetime]:
    """The authority's key, its name and its end."""
    what = f"the key of authority {of.number}"
    if of.locked and not passphrase:
        raise _locked("is missing; name the file of the passphrase with which the cluster's authority was made")
    try:
        certificate = x509.load_pem_x509_certificate(of.certificate.encode())
        public, name, ends = certificate.public_key(), certificate.subject, certificate.not_valid_after_utc
    except (ValueError, UnsupportedAlgorithm, x509.InvalidVersion) as fault:
        raise Corrupt(f"the certificate of authority {of.number} is none") from fault
    try:
        key = load_pem_private_key(of.key.encode(), passphrase if of.locked else None)
    except ValueError as fault:
        if of.locked:
            hint = "does not hold the passphrase with which the cluster's authority was made"
            raise _locked(hint) from fault
        raise Corrupt(f"{what} is none") from fault
    except (TypeError, UnsupportedAlgorithm) as fault:
        raise Corrupt(f"{what} is none that we know") from fault
    if not isinstance(key, ec.EllipticCurvePrivateKey) or key.public_key() != public:
        raise Corrupt(f"{what} does not belong to its certificate")
    if ends <= now:
        raise Corrupt(f"authority {of.number} has ended at {ends:%F}, and signs no more")
    return key, name, ends


def _of_authority(
    whose: x509.Name,
    key: ec.EllipticCurvePublicKey,
    ends: datetime,
    signed_by: x509.Name,
    signer: ec.EllipticCurvePrivateKey,
) -> x509.Certificate:
    """An authority's certificate, by itself or by the one before it. No length of path is set: successors follow."""
    return (
        x509.CertificateBuilder(signed_by, whose, key, x509.random_serial_number())
        .not_valid_before(BEGINS)
        .not_valid_after(ends)
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .add_extension(_SIGNS, critical=True)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key), critical=False)
        .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key()), critical=False)
        .sign(signer, hashes.SHA256())
    )


def _pem(certificate: x509.Certificate) -> str:
    return certificate.public_bytes(Encoding.PEM).decode()


def _locked(hint: str) -> ConfigError:
    return ConfigError((Problem("eco.tls.passphrase-file", "", hint),))


def _written(key: ec.EllipticCurvePrivateKey, passphrase: bytes = b"") -> bytes:
    lock = BestAvailableEncryption(passphrase) if passphrase else NoEncryption()
    return key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, lock)


def _user(name: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])


def _common_name(name: x509.Name) -> str:
    found = name.get_attributes_for_oid(NameOID.COMMON_NAME)
    return str(found[0].value) if found else name.rfc4514_string()


def _alternative(name: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ip_address(name))
    except ValueError:
        return x509.DNSName(name)
