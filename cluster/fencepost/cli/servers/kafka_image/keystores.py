"""Converts Java's keystores to PEM, the only format that Python's `ssl` reads."""

from __future__ import annotations

import hashlib
import io
import warnings

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519, rsa
from cryptography.hazmat.primitives.asymmetric.types import PrivateKeyTypes
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, pkcs12

_JKS_MAGIC = b"\xfe\xed\xfe\xed"
_JKS_KEY_ENTRY = 1
_SHA1_BYTES = 20
_TLS_KEYS = (rsa.RSAPrivateKey, ec.EllipticCurvePrivateKey, ed25519.Ed25519PrivateKey, ed448.Ed448PrivateKey)

_Content = tuple[PrivateKeyTypes | None, list[x509.Certificate]]


def to_pem(store: bytes, password: str, key_password: str, *, with_key: bool) -> str:
    """Return a keystore's key and chain, or a truststore's certificates. Raises ValueError.

    As in Java, the content decides between JKS and PKCS12: `keytool` writes the latter into files named `.jks` too.
    """
    try:
        if store.startswith(_JKS_MAGIC):
            key, certificates = _read_jks(store, key_password or password, with_key)
        elif b"-----BEGIN" in store:
            secret = key_password.encode() if b"ENCRYPTED" in store else None
            key = serialization.load_pem_private_key(store, secret) if with_key else None
            certificates = x509.load_pem_x509_certificates(store)
        else:
            with warnings.catch_warnings(action="ignore"):  # keytool's default country, "Unknown", is too long
                key, certificates = _read_pkcs12(store, password, with_key)
    except (TypeError, UnsupportedAlgorithm) as error:  # the former is for a missing password
        raise ValueError(str(error)) from error
    if not certificates or (with_key and key is None):
        raise ValueError("it has no private key" if with_key else "it has no certificate")
    # DSA is the default of older keytools. Every handshake would fail.
    if key is not None and not isinstance(key, _TLS_KEYS):
        raise ValueError("its key is not RSA, EC or EdDSA; create one with `keytool -keyalg RSA`")
    key_text = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()) if key else b""
    return (key_text + b"".join(certificate.public_bytes(Encoding.PEM) for certificate in certificates)).decode()


def _read_pkcs12(store: bytes, password: str, with_key: bool) -> _Content:
    key, own, others = pkcs12.load_key_and_certificates(store, password.encode() or None)
    chain = [own] if own else []
    if not with_key:
        return None, chain + others
    # Java's clients reject a chain with unrelated or repeated certificates, which a keystore often has.
    issuers = {certificate.subject: certificate for certificate in others}
    while chain and chain[-1].issuer != chain[-1].subject and chain[-1].issuer in issuers:
        chain.append(issuers.pop(chain[-1].issuer))
    return key, chain


def _read_jks(store: bytes, key_password: str, with_key: bool) -> _Content:
    stream = io.BytesIO(store[8:])  # after the magic number and the version

    def number(size: int) -> int:
        return int.from_bytes(stream.read(size))

    def certificate() -> x509.Certificate:
        stream.read(number(2))  # its type
        return x509.load_der_x509_certificate(stream.read(number(4)))

    trusted = []
    for _ in range(number(4)):
        kind = number(4)
        stream.read(number(2) + 8)  # the alias and the date
        if kind != _JKS_KEY_ENTRY:
            trusted.append(certificate())
            continue
        protected = stream.read(number(4))
        chain = [certificate() for _ in range(number(4))]
        if with_key:
            return _decrypt_jks_key(protected, key_password), chain
        trusted += chain[:1]
    return None, trusted


def _decrypt_jks_key(protected: bytes, password: str) -> PrivateKeyTypes:
    """The data is a salt, the key XORed with a chain of SHA-1 digests, and a checksum (Java: `KeyProtector`)."""
    fields, _ = _split_der(protected)
    _algorithm, rest = _split_der(fields)
    data, _ = _split_der(rest)
    digest, encrypted, checksum = data[:_SHA1_BYTES], data[_SHA1_BYTES:-_SHA1_BYTES], data[-_SHA1_BYTES:]
    secret, mask = password.encode("utf-16-be"), b""
    while len(mask) < len(encrypted):
        digest = hashlib.sha1(secret + digest).digest()
        mask += digest
    key = bytes(left ^ right for left, right in zip(encrypted, mask, strict=False))
    if hashlib.sha1(secret + key).digest() != checksum:
        raise ValueError("the key's password is wrong")
    return serialization.load_der_private_key(key, None)


def _split_der(data: bytes) -> tuple[bytes, bytes]:
    """Return the content of the first DER value, and what follows it."""
    has_long_length, length = divmod(int.from_bytes(data[1:2]), 0x80)
    start = 2 + length if has_long_length else 2
    end = start + (int.from_bytes(data[2:start]) if has_long_length else length)
    return data[start:end], data[end:]
