"""Which client certificates a listener trusts."""

import ssl
from contextlib import suppress
from datetime import UTC, datetime

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from fencepost.base.errors import KafkaError
from fencepost.base.security.tls import TlsSettings
from fencepost.runtime.live.clients.tls import server_context


def write_self_signed(keystore):
    """Write a new key with its certificate, and return the certificate. All have the same subject."""
    key, name = ec.generate_private_key(ec.SECP256R1()), x509.Name.from_rfc4514_string("CN=shop")
    validity = datetime(2000, 1, 1, tzinfo=UTC), datetime(2200, 1, 1, tzinfo=UTC)
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, *validity)
    certificate = builder.sign(key, hashes.SHA256()).public_bytes(Encoding.PEM)
    keystore.write_bytes(key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()) + certificate)
    return certificate


def authenticate(listener, keystore):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.load_cert_chain(keystore)
    requests, responses = ssl.MemoryBIO(), ssl.MemoryBIO()
    client, server = context.wrap_bio(responses, requests), listener.wrap_bio(requests, responses, server_side=True)
    for side in (client, server) * 3:
        with suppress(ssl.SSLWantReadError):
            side.do_handshake()
    return server.getpeercert()["subject"]


def test_every_certificate_in_the_truststore_is_trusted_and_no_other(tmp_path):
    *trusted, other, truststore = (tmp_path / name for name in ("first", "second", "other", "truststore"))
    truststore.write_bytes(b"".join(map(write_self_signed, trusted)))
    write_self_signed(other)
    listener = server_context(TlsSettings(str(other), str(truststore), "required", ("TLSv1.3",)))
    for keystore in trusted:
        assert authenticate(listener, keystore) == ((("commonName", "shop"),),)
    with pytest.raises(ssl.SSLCertVerificationError):
        authenticate(listener, other)


@pytest.mark.parametrize(
    ("keystore", "truststore", "problem"),
    [
        ("missing", "valid", "ssl.keystore.location: .*/missing No such file"),
        ("text", "valid", "ssl.keystore.location: .*/text does not hold a key with its certificates in PEM"),
        ("valid", "missing", "ssl.truststore.location: .*/missing No such file"),
        ("valid", "text", "ssl.truststore.location: .*/text does not hold certificates in PEM"),
    ],
)
def test_unusable_store_is_named_with_its_config(tmp_path, keystore, truststore, problem):
    write_self_signed(tmp_path / "valid")
    (tmp_path / "text").write_text("no key")
    with pytest.raises(KafkaError, match=problem):
        server_context(TlsSettings(str(tmp_path / keystore), str(tmp_path / truststore), "required", ("TLSv1.3",)))
