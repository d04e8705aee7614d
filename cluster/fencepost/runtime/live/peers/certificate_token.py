"""A bearer token for brokers that share only a CA: a signature by a broker's key, followed by its certificate chain.

Mutual TLS on the gRPC port would shut out the nodes that have no keystore.
"""

from __future__ import annotations

import time
from base64 import b64decode, b64encode
from typing import Any

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key

_SIGNED_TEXT = b"Fencepost: the bearer of this signature may use the gRPC port"
_INVALID = (ValueError, TypeError, InvalidSignature, UnsupportedAlgorithm, x509.InvalidVersion)


def certificate_token(keystore: bytes) -> str:
    """Return the token for a PEM keystore."""
    key: Any = load_pem_private_key(keystore, None)
    own, *issuers = x509.load_pem_x509_certificates(keystore)
    chain = [own, *(issuer for issuer in issuers if issuer.issuer != issuer.subject)]  # gRPC limits a header's size
    signature = key.sign(_SIGNED_TEXT, *_signature_scheme(key.public_key()))
    parts = [signature, *(certificate.public_bytes(Encoding.DER) for certificate in chain)]
    return b".".join(map(b64encode, parts)).decode()


def is_trusted_token(token: str, truststore: bytes) -> bool:
    """Whether a token was signed with the key of a valid certificate that a PEM truststore trusts.

    `x509.verification` enforces the web's profile, which rejects most certificates made with keytool or openssl.
    """
    try:
        signature, *encoded = map(b64decode, token.split("."))
        own, *issuers = map(x509.load_der_x509_certificate, encoded)
        if not _is_trusted(own, issuers, x509.load_pem_x509_certificates(truststore)):
            return False
        key: Any = own.public_key()
        key.verify(signature, _SIGNED_TEXT, *_signature_scheme(key))
    except (*_INVALID, x509.ExtensionNotFound, x509.DuplicateExtension):
        return False
    return True


def _is_trusted(certificate: x509.Certificate, chain: list[x509.Certificate], anchors: list[x509.Certificate]) -> bool:
    if not certificate.not_valid_before_utc.timestamp() <= time.time() <= certificate.not_valid_after_utc.timestamp():
        return False
    if certificate in anchors or any(_is_issued_by(certificate, anchor) for anchor in anchors):
        return True
    if not chain:
        return False
    issuer, *rest = chain
    may_issue = issuer.extensions.get_extension_for_class(x509.BasicConstraints).value.ca
    return may_issue and _is_issued_by(certificate, issuer) and _is_trusted(issuer, rest, anchors)


def _is_issued_by(certificate: x509.Certificate, issuer: x509.Certificate) -> bool:
    try:
        certificate.verify_directly_issued_by(issuer)
    except _INVALID:
        return False
    return True


def _signature_scheme(key: object) -> tuple[object, ...]:
    if isinstance(key, rsa.RSAPublicKey):
        return padding.PKCS1v15(), SHA256()
    return (ec.ECDSA(SHA256()),) if isinstance(key, ec.EllipticCurvePublicKey) else ()
