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


class AuthenticationFailed(Exception):
    """A client has not proved who it is. The text is for the client, and holds nothing that it did not say."""


class SaslExchange(Protocol):
    """One attempt to prove who a client is."""

    user: str
    """Empty until the client has proved it."""

    lifetime_ms: int | None
    """How long the proof is good; None for ever."""

    def answer(self, message: bytes) -> bytes:
        """Return the answer to a message. Raises AuthenticationFailed."""


class Credentials(Struct, frozen=True):
    """What a broker knows of its users. `secret` makes up the credentials of those that do not exist."""

    known: Mapping[tuple[str, ScramMechanism], ScramCredential]
    secret: bytes
    tokens: TokenRules = field(default_factory=TokenRules)
    now_ms: int = 0

    def of(self, user: str, mechanism: ScramMechanism) -> ScramCredential:
        """Return a user's credential; for an unknown user one that is always the same and that nothing fits."""
        found = self.known.get((user, mechanism))
        if found is not None:
            return found
        made_up = hmac.digest(self.secret, f"{mechanism}/{user}".encode(), "sha512")
        size = hashlib.new(mechanism.hash_name).digest_size
        return ScramCredential(ITERATIONS_MIN, made_up[:16], made_up[:size], made_up[-size:])


class PlainExchange:
    """PLAIN: the client sends its name and its password. The password is checked against what SCRAM keeps of it."""

    lifetime_ms: int | None = None

    def __init__(self, credentials: Credentials) -> None:
        self._credentials = credentials
        self.user = ""

    def answer(self, message: bytes) -> bytes:
        """Check the only message there is."""
        parts = _text(message).split("\0")
        if len(parts) != 3 or not parts[1] or not parts[2]:
            raise AuthenticationFailed(
                "Authentication failed: a PLAIN message needs an authorization id, a name and a password"
            )
        acts_as, user, password = parts
        if acts_as not in ("", user):
            raise AuthenticationFailed(
                "Authentication failed: Client requested an authorization id that is different from username"
            )
        mechanism = next((each for each in ScramMechanism if (user, each) in self._credentials.known), _FIRST)
        if not is_password(mechanism, self._credentials.of(user, mechanism), password):
            raise AuthenticationFailed("Authentication failed: Invalid username or password")
        self.user = user
        return b""


_FIRST = ScramMechanism.SCRAM_SHA_256


class ScramExchange:
    """SCRAM: both sides prove that they know the password, and nobody sends it."""

    lifetime_ms: int | None = None

    def __init__(self, mechanism: ScramMechanism, credentials: Credentials, nonce: str) -> None:
        self._mechanism = mechanism
        self._credentials = credentials
        self._nonce = nonce
        self._spoken = ""  # the first message of each side, once they were sent
        self._claimed = ""
        self._header = ""
        self.user = ""

    def answer(self, message: bytes) -> bytes:
        """Answer the client's first message, or check its proof."""
        return self._second(_text(message)) if self._spoken else self._first(_text(message))

    def _first(self, text: str) -> bytes:
        binding, acts_as, bare = [*text.split(",", 2), "", ""][:3]
        fields = _fields(bare)
        if binding not in ("n", "y") or "n" not in fields or not fields.get("r"):
            raise self._refused("the client-first message must have a user and a nonce, and no channel binding")
        self._claimed = _unescaped(fields["n"])
        if _unescaped(acts_as.removeprefix("a=")) not in ("", self._claimed):
            raise AuthenticationFailed(
                "Authentication failed: Client requested an authorization id that is different from username"
            )
        self._header = base64.b64encode(f"{binding},{acts_as},".encode()).decode()
        credential = self._credentials.of(self._claimed, self._mechanism)
        answer = (
            f"r={fields['r']}{self._nonce},s={base64.b64encode(credential.salt).decode()},i={credential.iterations}"
        )
        self._spoken = f"{bare},{answer}"
        return answer.encode()

    def _second(self, text: str) -> bytes:
        said, _, proof = text.rpartition(",p=")
        fields = _fields(said)
        spoken = f"{self._spoken},{said}".encode()
        credential = self._credentials.of(self._claimed, self._mechanism)
        # As in Kafka only the server's part of the nonce counts: librdkafka before 2.6.1 repeats its own.
        is_bound = fields.get("c") == self._header and fields.get("r", "").endswith(self._nonce)
        if not is_proof(self._mechanism, credential, spoken, _bytes(proof)) or not is_bound:
            raise self._refused("invalid credentials")
        self.user = self._claimed
        return b"v=" + base64.b64encode(server_signature(self._mechanism, credential, spoken))

    def _refused(self, reason: str) -> AuthenticationFailed:
        name = self._mechanism.sasl_name
        return AuthenticationFailed(
            f"Authentication failed during authentication due to {reason} with SASL mechanism {name}"
        )


class OAuthBearerExchange:
    """OAUTHBEARER (RFC 7628): the client sends a token, which names it and says how long that holds."""

    def __init__(self, credentials: Credentials) -> None:
        self._credentials = credentials
        self._refusal = ""
        self.user = ""
        self.lifetime_ms: int | None = None

    def answer(self, message: bytes) -> bytes:
        """Check the token. A client whose token is refused is told so, says that it has heard, and is turned away."""
        if self._refusal:
            raise AuthenticationFailed(f"Authentication failed: invalid token: {self._refusal}")
        header, *pairs = _text(message).split("\x01")
        kind, _, token = dict(pair.partition("=")[::2] for pair in pairs).get("auth", "").partition(" ")
        acts_as = header.removeprefix("n,").removesuffix(",").removeprefix("a=")
        if kind.lower() != "bearer":
            raise AuthenticationFailed("Authentication failed: the message holds no bearer token")
        try:
            user, self.lifetime_ms = self._credentials.tokens.check(token, self._credentials.now_ms)
        except InvalidToken as error:
            self._refusal = str(error)
            return json.dumps({"status": "invalid_token"}).encode()
        if acts_as not in ("", user):
            raise AuthenticationFailed(
                "Authentication failed: Client requested an authorization id that is different from the token's"
            )
        self.user = user
        return b""


MECHANISMS: Mapping[str, Callable[[Credentials, str], SaslExchange]] = {
    "PLAIN": lambda credentials, _nonce: PlainExchange(credentials),
    "OAUTHBEARER": lambda credentials, _nonce: OAuthBearerExchange(credentials),
    **{name: partial(ScramExchange, mechanism) for name, mechanism in SCRAM_BY_NAME.items()},
}
"""How a conversation begins: with what is known of users, and a number that was never used."""


def _text(message: bytes) -> str:
    try:
        return message.decode()
    except UnicodeDecodeError:
        raise AuthenticationFailed("Authentication failed: the message is not UTF-8") from None


def _bytes(text: str) -> bytes:
    try:
        return base64.b64decode(text, validate=True)
    except ValueError:
        return b""


def _fields(text: str) -> dict[str, str]:
    """Read `n=user,r=nonce`; what comes twice counts once, and the proof shows what was meant."""
    return {name: value for name, _, value in (part.partition("=") for part in text.split(","))}


def _unescaped(name: str) -> str:
    return name.replace("=2C", ",").replace("=3D", "=")
