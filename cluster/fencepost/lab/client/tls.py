"""Builds a client's TLS context from librdkafka's `ssl.*` properties."""

from __future__ import annotations

import secrets
import ssl
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from fencepost.lab.errors import USAGE, LabError

_USE_PEM = "Use readable files in PEM format."


def tls_context(properties: Mapping[str, str]) -> ssl.SSLContext:
    """Return the context for connections to brokers. Raises LabError (usage)."""
    context = trusting_context(properties, "ssl")
    _load_client_certificate(context, properties)
    if revoked := properties.get("ssl.crl.location"):
        with _loading(revoked):
            context.load_verify_locations(revoked)
        context.verify_flags |= ssl.VERIFY_CRL_CHECK_LEAF
    if ciphers := properties.get("ssl.cipher.suites"):
        with _loading("ssl.cipher.suites", "Use OpenSSL's names, which `openssl ciphers` lists."):
            context.set_ciphers(ciphers)
    if properties.get("ssl.endpoint.identification.algorithm", "https").lower() in ("", "none"):
        context.check_hostname = False
    if not flag(properties, "enable.ssl.certificate.verification", default=True):
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def trusting_context(properties: Mapping[str, str], prefix: str) -> ssl.SSLContext:
    """Return a context that trusts `PREFIX.ca.location` and `PREFIX.ca.pem`, or else the system's CAs."""
    location, text = properties.get(f"{prefix}.ca.location"), properties.get(f"{prefix}.ca.pem") or None
    location = None if location in ("", "probe") else location
    with _loading(location or f"{prefix}.ca.pem"):
        if location is not None and Path(location).is_dir():
            context = ssl.create_default_context(capath=location, cadata=text)
        else:
            context = ssl.create_default_context(cafile=location, cadata=text)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # the default from Python 3.13 on, but not that of Kafka's clients
    return context


def flag(properties: Mapping[str, str], name: str, *, default: bool = False) -> bool:
    """Return a Boolean property, in any of librdkafka's spellings."""
    spellings = {"true": True, "t": True, "1": True, "false": False, "f": False, "0": False}
    return spellings.get(properties.get(name, "").lower(), default)


def _load_client_certificate(context: ssl.SSLContext, properties: Mapping[str, str]) -> None:
    password = properties.get("ssl.key.password", "")
    if keystore := properties.get("ssl.keystore.location"):
        password = secrets.token_hex(16)
        with _loading(keystore, "Use a PKCS#12 file and set ssl.keystore.password, or use PEM files."):
            pem = _keystore_as_pem(Path(keystore), properties.get("ssl.keystore.password", ""), password)
            _load_pem(context, pem, password)
        return
    parts: dict[str, bytes] = {}
    for name in ("ssl.certificate", "ssl.key"):
        if text := properties.get(f"{name}.pem"):
            parts[f"{name}.pem"] = text.encode()
        elif location := properties.get(f"{name}.location"):
            with _loading(location):
                parts[location] = Path(location).read_bytes()
        elif not parts:
            return  # a key without a certificate is of no use
    with _loading(", ".join(parts)):
        if any(properties.get(name) for name in ("ssl.certificate.pem", "ssl.key.pem")):
            _load_pem(context, b"\n".join(parts.values()), password)
        else:
            certificate, key = properties["ssl.certificate.location"], properties.get("ssl.key.location") or None
            context.load_cert_chain(certificate, key, lambda: password)


def _load_pem(context: ssl.SSLContext, pem: bytes, password: str) -> None:
    """The standard library loads keys only from files, so this writes one that only the current user can read."""
    with tempfile.NamedTemporaryFile(prefix="fencepost-", suffix=".pem") as file:
        file.write(pem)
        file.flush()
        context.load_cert_chain(file.name, None, lambda: password)  # without a callback, OpenSSL prompts for one


def _keystore_as_pem(path: Path, keystore_password: str, key_password: str) -> bytes:
    """Return the certificate chain of a PKCS#12 file, and its key encrypted with `key_password`."""
    from cryptography.hazmat.primitives import serialization
    from cryptography.hazmat.primitives.serialization import pkcs12

    key, certificate, chain = pkcs12.load_key_and_certificates(path.read_bytes(), keystore_password.encode() or None)
    if key is None or certificate is None:
        raise ValueError("it has no key with a certificate")
    pem, encryption = serialization.Encoding.PEM, serialization.BestAvailableEncryption(key_password.encode())
    certificates = b"".join(member.public_bytes(pem) for member in (certificate, *chain))
    return certificates + key.private_bytes(pem, serialization.PrivateFormat.PKCS8, encryption)


@contextmanager
def _loading(source: str, remedy: str = _USE_PEM) -> Iterator[None]:
    try:
        yield
    except (OSError, ValueError, TypeError) as error:  # TypeError: `cadata` is not ASCII
        raise LabError(f"Cannot load {source}: {error}.", remedy, USAGE) from error
