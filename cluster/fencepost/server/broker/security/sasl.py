"""The server side of each SASL mechanism.

An unknown user gets a credential that no password matches, so neither the response nor its timing reveals which users
exist.
"""

from __future__ import annotations

import base64
import hashlib
import hmac
import json
from collections.abc import Callable, Mapping
from functools import partial
from typing import Protocol

from msgspec import Struct, field

from fencepost.base.security.scram import (
    ITERATIONS_MIN,
    SCRAM_BY_NAME,
    ScramCredential,
    ScramMechanism,
    is_password,
    is_proof,
    server_signature,
)
from fencepost.server.broker.security.oauthbearer import InvalidToken, TokenRules


class AuthenticationError(Exception):
    """Authentication failed. The message is sent to the client, and reveals nothing that the client did not send."""


class SaslExchange(Protocol):
    """The server side of one authentication attempt (Java: `SaslServer`)."""

    user: str
    """Empty until authentication succeeds."""

    lifetime_ms: int | None
    """How long the credential stays valid; None if it does not expire."""

    def evaluate(self, message: bytes) -> bytes:
        """Process a client token, and return the server's. Raises AuthenticationError."""


class Credentials(Struct, frozen=True):
    """The credentials that a broker verifies against. `secret` derives fake ones for unknown users."""

    known: Mapping[tuple[str, ScramMechanism], ScramCredential]
    secret: bytes
    tokens: TokenRules = field(default_factory=TokenRules)
    now_ms: int = 0
    plain_users: Mapping[str, str] | None = None

    def accepts_plain(self, user: str, password: str) -> bool:
        """Check a password against the listener's own users if it has any, or else against the SCRAM credentials."""
        if self.plain_users is not None:
            matches = hmac.compare_digest(self.plain_users.get(user, "").encode(), password.encode())
            return matches and user in self.plain_users
        mechanism = next(
            (mechanism for mechanism in ScramMechanism if (user, mechanism) in self.known), _DEFAULT_MECHANISM
        )
        return is_password(mechanism, self.of(user, mechanism), password)

    def of(self, user: str, mechanism: ScramMechanism) -> ScramCredential:
        """Return a user's credential. An unknown user gets a stable fake one that no password matches."""
        credential = self.known.get((user, mechanism))
        if credential is not None:
            return credential
        fake = hmac.digest(self.secret, f"{mechanism}/{user}".encode(), "sha512")
        size = hashlib.new(mechanism.hash_name).digest_size
        return ScramCredential(ITERATIONS_MIN, fake[:16], fake[:size], fake[-size:])


class PlainExchange:
    """PLAIN: the client sends its user name and password."""

    lifetime_ms: int | None = None

    def __init__(self, credentials: Credentials) -> None:
        self._credentials = credentials
        self.user = ""

    def evaluate(self, message: bytes) -> bytes:
        """Verify the mechanism's only message."""
        parts = _text(message).split("\0")
        if len(parts) != 3 or not parts[1] or not parts[2]:
            raise AuthenticationError(
                "Authentication failed: a PLAIN message needs an authorization id, a name and a password"
            )
        authorization_id, user, password = parts
        if authorization_id not in ("", user):
            raise AuthenticationError(
                "Authentication failed: Client requested an authorization id that is different from username"
            )
        if not self._credentials.accepts_plain(user, password):
            raise AuthenticationError("Authentication failed: Invalid username or password")
        self.user = user
        return b""


_DEFAULT_MECHANISM = ScramMechanism.SCRAM_SHA_256


class ScramExchange:
    """SCRAM: both sides prove that they know the password, without sending it."""

    lifetime_ms: int | None = None

    def __init__(self, mechanism: ScramMechanism, credentials: Credentials, nonce: str) -> None:
        self._mechanism = mechanism
        self._credentials = credentials
        self._nonce = nonce
        self._first_messages = ""  # client-first-bare and server-first, which start the AuthMessage
        self._claimed_user = ""
        self._header = ""
        self.user = ""

    def evaluate(self, message: bytes) -> bytes:
        """Process the client-first message, or verify the proof in the client-final message."""
        return self._client_final(_text(message)) if self._first_messages else self._client_first(_text(message))

    def _client_first(self, text: str) -> bytes:
        binding, authorization_id, bare = [*text.split(",", 2), "", ""][:3]
        fields = _fields(bare)
        if binding not in ("n", "y") or "n" not in fields or not fields.get("r"):
            raise self._failure("the client-first message must have a user and a nonce, and no channel binding")
        self._claimed_user = _unescaped(fields["n"])
        if _unescaped(authorization_id.removeprefix("a=")) not in ("", self._claimed_user):
            raise AuthenticationError(
                "Authentication failed: Client requested an authorization id that is different from username"
            )
        self._header = base64.b64encode(f"{binding},{authorization_id},".encode()).decode()
        credential = self._credentials.of(self._claimed_user, self._mechanism)
        server_first = (
            f"r={fields['r']}{self._nonce},s={base64.b64encode(credential.salt).decode()},i={credential.iterations}"
        )
        self._first_messages = f"{bare},{server_first}"
        return server_first.encode()

    def _client_final(self, text: str) -> bytes:
        without_proof, _, proof = text.rpartition(",p=")
        fields = _fields(without_proof)
        auth_message = f"{self._first_messages},{without_proof}".encode()
        credential = self._credentials.of(self._claimed_user, self._mechanism)
        # As in Kafka, only the server's part of the nonce is checked: librdkafka before 2.6.1 repeats its own.
        is_bound = fields.get("c") == self._header and fields.get("r", "").endswith(self._nonce)
        if not is_proof(self._mechanism, credential, auth_message, _bytes(proof)) or not is_bound:
            raise self._failure("invalid credentials")
        self.user = self._claimed_user
        return b"v=" + base64.b64encode(server_signature(self._mechanism, credential, auth_message))

    def _failure(self, reason: str) -> AuthenticationError:
        name = self._mechanism.sasl_name
        return AuthenticationError(
            f"Authentication failed during authentication due to {reason} with SASL mechanism {name}"
        )


class OAuthBearerExchange:
    """OAUTHBEARER (RFC 7628): the client sends a token that has its user name and an expiry time."""

    def __init__(self, credentials: Credentials) -> None:
        self._credentials = credentials
        self._token_error = ""
        self.user = ""
        self.lifetime_ms: int | None = None

    def evaluate(self, message: bytes) -> bytes:
        """Validate the token. An invalid one gets an error challenge, and the client's next message then fails."""
        if self._token_error:
            raise AuthenticationError(f"Authentication failed: invalid token: {self._token_error}")
        header, *pairs = _text(message).split("\x01")
        kind, _, token = dict(pair.partition("=")[::2] for pair in pairs).get("auth", "").partition(" ")
        authorization_id = header.removeprefix("n,").removesuffix(",").removeprefix("a=")
        if kind.lower() != "bearer":
            raise AuthenticationError("Authentication failed: the message holds no bearer token")
        try:
            user, self.lifetime_ms = self._credentials.tokens.check(token, self._credentials.now_ms)
        except InvalidToken as error:
            self._token_error = str(error)
            return json.dumps({"status": "invalid_token"}).encode()
        if authorization_id not in ("", user):
            raise AuthenticationError(
                "Authentication failed: Client requested an authorization id that is different from the token's"
            )
        self.user = user
        return b""


MECHANISMS: Mapping[str, Callable[[Credentials, str], SaslExchange]] = {
    "PLAIN": lambda credentials, _nonce: PlainExchange(credentials),
    "OAUTHBEARER": lambda credentials, _nonce: OAuthBearerExchange(credentials),
    **{name: partial(ScramExchange, mechanism) for name, mechanism in SCRAM_BY_NAME.items()},
}
"""Exchange factories by mechanism name. Each takes the credentials and a fresh nonce."""


def _text(message: bytes) -> str:
    try:
        return message.decode()
    except UnicodeDecodeError:
        raise AuthenticationError("Authentication failed: the message is not UTF-8") from None


def _bytes(text: str) -> bytes:
    try:
        return base64.b64decode(text, validate=True)
    except ValueError:
        return b""


def _fields(text: str) -> dict[str, str]:
    """Parse `n=user,r=nonce`. The last duplicate wins, which is safe because the proof covers the whole message."""
    return {name: value for name, _, value in (part.partition("=") for part in text.split(","))}


def _unescaped(name: str) -> str:
    return name.replace("=2C", ",").replace("=3D", "=")
