"""Validates the JSON Web Tokens of SASL/OAUTHBEARER.

With `sasl.oauthbearer.jwks.endpoint.url`, tokens must be signed (Kafka: `BrokerJwtValidator`). Without it, only
unsigned tokens are accepted, which anyone can write (Kafka: `OAuthBearerUnsecuredValidatorCallbackHandler`).
"""

from __future__ import annotations

import base64
import json
import logging
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode, KafkaError

_ALGORITHMS = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"]
_SECONDS_MAX = 10**13

_log = logging.getLogger(__name__)


class InvalidToken(Exception):
    """The token is invalid. The message has the reason."""


@dataclass(frozen=True, slots=True)
class TokenRules:
    """The requirements for a token. `keys` come from a JWKS file; None means that tokens are unsigned."""

    keys: Sequence[Any] | None = field(default=None, repr=False)
    subject_claim: str = "sub"
    issuer: str = ""
    audience: tuple[str, ...] = ()
    skew_s: int = 30

    @classmethod
    def of(cls, configs: Configs) -> TokenRules:
        """Read the configs, and the file that they name. Raises KafkaError(INVALID_CONFIG)."""
        location = configs.text("sasl.oauthbearer.jwks.endpoint.url")
        return cls(
            _read_keys(location) if location else None,
            configs.text("sasl.oauthbearer.sub.claim.name"),
            configs.text("sasl.oauthbearer.expected.issuer"),
            tuple(filter(None, configs.text("sasl.oauthbearer.expected.audience").split(","))),
            configs.integer("sasl.oauthbearer.clock.skew.seconds"),
        )

    @classmethod
    def reload(cls, configs: Configs) -> TokenRules:
        """Read the keys again. If their file has become unreadable, reject tokens but not other logins."""
        try:
            return cls.of(configs)
        except KafkaError as error:
            _log.warning("rejecting all tokens: %s", error.message)
            return cls(keys=())

    def check(self, token: str, now_ms: int) -> tuple[str, int]:
        """Return a token's user and its remaining lifetime in milliseconds. Raises InvalidToken."""
        header, claims = _part(token, 0), _part(token, 1)
        if self.keys is not None:
            _verify_signature(token, header, self.keys)
        elif header.get("alg") != "none" or token.count(".") != 2 or not token.endswith("."):
            raise InvalidToken("it is signed, but sasl.oauthbearer.jwks.endpoint.url is not set")
        subject = claims.get(self.subject_claim)
        if not isinstance(subject, str) or not subject.strip():
            raise InvalidToken(f"it has no {self.subject_claim} claim")
        if self.issuer and claims.get("iss") != self.issuer:
            raise InvalidToken("its iss claim is not sasl.oauthbearer.expected.issuer")
        if self.audience or (self.keys is not None and "aud" in claims):
            audience = claims.get("aud")
            if not any(
                claimed in self.audience for claimed in (audience if isinstance(audience, list) else [audience])
            ):
                raise InvalidToken("its aud claim is not in sasl.oauthbearer.expected.audience")
        return subject.strip(), self._lifetime_ms(claims, now_ms)

    def _lifetime_ms(self, claims: Mapping[str, Any], now_ms: int) -> int:
        expires, issued, not_before = (_time_ms(claims, name) for name in ("exp", "iat", "nbf"))
        if expires is None or (issued is None and self.keys is not None):
            raise InvalidToken(f"it has no {'exp' if expires is None else 'iat'} claim")
        if now_ms - self.skew_s * 1000 >= expires:
            raise InvalidToken("it has expired")
        if expires < max(issued or 0, not_before or 0):
            raise InvalidToken("its exp claim is earlier than iat or nbf")
        name, begins = ("iat", issued) if self.keys is None else ("nbf", not_before)
        if begins is not None and begins > now_ms + self.skew_s * 1000:
            raise InvalidToken(f"its {name} claim is in the future")
        return max(expires - now_ms, 1)


def _time_ms(claims: Mapping[str, Any], name: str) -> int | None:
    seconds = claims.get(name)
    if seconds is None:
        return None
    if type(seconds) not in (int, float) or not 0 <= seconds < _SECONDS_MAX:
        raise InvalidToken(f"its {name} claim is not a timestamp")
    return int(seconds * 1000)


def _verify_signature(token: str, header: Mapping[str, Any], keys: Sequence[Any]) -> None:
    from jwt import PyJWS, PyJWTError  # noqa: PLC0415 - only signed tokens need it

    candidates = [key for key in keys if header.get("kid") in (None, key.key_id)]
    for key in candidates:
        with suppress(PyJWTError, TypeError):  # TypeError: the algorithm is for another type of key
            PyJWS().decode(token, key.key, algorithms=_ALGORITHMS)
            return
    raise InvalidToken("its signature is invalid" if candidates else "its key (kid) is not in the JWKS file")


def _part(token: str, number: int) -> dict[str, Any]:
    """Return the header or the claims of a token."""
    parts = token.split(".")
    try:
        text = parts[number]
        decoded = json.loads(base64.urlsafe_b64decode(text + "=" * (-len(text) % 4)))
    except (ValueError, IndexError, RecursionError):
        decoded = None
    if not isinstance(decoded, dict):
        raise InvalidToken("it is not a JSON Web Token")
    return decoded


def _read_keys(location: str) -> Sequence[Any]:
    name = "sasl.oauthbearer.jwks.endpoint.url"
    if "://" in location and not location.startswith("file://"):
        raise KafkaError(ErrorCode.INVALID_CONFIG, f"{name} must name a file, as in file:///etc/shop/jwks.json")
    from jwt import PyJWKSet, PyJWTError  # noqa: PLC0415 - only signed tokens need it

    path = Path(unquote(location.removeprefix("file:").removeprefix("//")))
    try:
        keys = PyJWKSet.from_json(path.read_text()).keys
    except OSError as error:
        raise KafkaError(ErrorCode.INVALID_CONFIG, f"{name}: {path}: {error.strerror}") from error
    except (ValueError, AttributeError, TypeError, PyJWTError) as error:
        raise KafkaError(ErrorCode.INVALID_CONFIG, f"{name}: {path} is not a JSON Web Key Set: {error}") from error
    return [key for key in keys if key.public_key_use in (None, "sig")]
