"""SCRAM (RFC 5802) credentials and proofs. The password cannot be recovered from a stored credential."""

from __future__ import annotations

import hashlib
import hmac
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import IntEnum

ITERATIONS_MIN, ITERATIONS_MAX = 4096, 16384
"""The allowed range of hash iterations, as in Kafka."""


class ScramMechanism(IntEnum):
    """Kafka's two SCRAM mechanisms, with their protocol numbers."""

    SCRAM_SHA_256 = 1
    SCRAM_SHA_512 = 2

    @property
    def sasl_name(self) -> str:
        """The SASL mechanism name."""
        return self.name.replace("_", "-")

    @property
    def hash_name(self) -> str:
        """The name of the hash function in hashlib."""
        return self.name.removeprefix("SCRAM_").replace("_", "").lower()


SCRAM_BY_NAME: Mapping[str, ScramMechanism] = {mechanism.sasl_name: mechanism for mechanism in ScramMechanism}


@dataclass(frozen=True, slots=True)
class ScramCredential:
    """The stored credential of one user for one mechanism. Its repr omits the keys."""

    iterations: int
    salt: bytes = field(repr=False)
    stored_key: bytes = field(repr=False)
    server_key: bytes = field(repr=False)


def salted_password(mechanism: ScramMechanism, password: str, salt: bytes, iterations: int) -> bytes:
    """Return the SaltedPassword, which clients send when they set a password."""
    derive = getattr(hashlib, "pbkdf2_hmac", portable_pbkdf2)  # it needs OpenSSL, which the browser lacks
    return derive(mechanism.hash_name, password.encode(), salt, iterations)


def portable_pbkdf2(hash_name: str, password: bytes, salt: bytes, iterations: int) -> bytes:
    """Return the first block of PBKDF2, which is the function Hi of RFC 5802."""
    keyed, block, result = hmac.new(password, digestmod=hash_name), salt + (1).to_bytes(4), 0
    for _ in range(iterations):
        step = keyed.copy()
        step.update(block)
        block = step.digest()
        result ^= int.from_bytes(block)
    return result.to_bytes(keyed.digest_size)


def credential_of(mechanism: ScramMechanism, salted: bytes, salt: bytes, iterations: int) -> ScramCredential:
    """Derive the stored credential from a salted password."""
    stored_key = hashlib.new(mechanism.hash_name, _mac(mechanism, salted, b"Client Key")).digest()
    return ScramCredential(iterations, salt, stored_key, _mac(mechanism, salted, b"Server Key"))


def is_password(mechanism: ScramMechanism, credential: ScramCredential, password: str) -> bool:
    """Whether a password matches a credential."""
    salted = salted_password(mechanism, password, credential.salt, credential.iterations)
    given = credential_of(mechanism, salted, credential.salt, credential.iterations)
    return hmac.compare_digest(given.stored_key, credential.stored_key)


def is_proof(mechanism: ScramMechanism, credential: ScramCredential, auth_message: bytes, proof: bytes) -> bool:
    """Verify a ClientProof over the AuthMessage."""
    signature = _mac(mechanism, credential.stored_key, auth_message)
    if len(proof) != len(signature):
        return False
    client_key = bytes(byte ^ other for byte, other in zip(proof, signature, strict=True))
    return hmac.compare_digest(hashlib.new(mechanism.hash_name, client_key).digest(), credential.stored_key)


def client_proof(mechanism: ScramMechanism, salted: bytes, auth_message: bytes) -> bytes:
    """Compute the ClientProof over the AuthMessage."""
    client_key = _mac(mechanism, salted, b"Client Key")
    signature = _mac(mechanism, hashlib.new(mechanism.hash_name, client_key).digest(), auth_message)
    return bytes(byte ^ other for byte, other in zip(client_key, signature, strict=True))


def server_signature(mechanism: ScramMechanism, credential: ScramCredential, auth_message: bytes) -> bytes:
    """Compute the ServerSignature, which proves to a client that the server has its credential."""
    return _mac(mechanism, credential.server_key, auth_message)


def _mac(mechanism: ScramMechanism, key: bytes, message: bytes) -> bytes:
    return hmac.digest(key, message, mechanism.hash_name)
