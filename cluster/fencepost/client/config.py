"""The configs that producers and consumers share. A field has the name of the Java client's config, and its default."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from random import Random
from typing import Any, Self, TypeVar

from fencepost.base.config.client_configs import validation_error
from fencepost.base.units import NEVER
from fencepost.client.rules import JAVA, Rules

_JITTER = 0.2
_Value = TypeVar("_Value")


def not_in_java(default: _Value) -> _Value:
    """Declare a field for which the Java client has no config. Only other rules read it."""
    return field(default=default, metadata={"is_java_config": False})


@dataclass(frozen=True, kw_only=True)
class ClientConfig:
    """Subclasses add fields of type int, bool, str or `str | None`, and check combinations in `__post_init__`."""

    client_id: str = ""
    connections_max_idle_ms: int = 540_000
    metadata_max_age_ms: int = 300_000
    metadata_recovery_rebootstrap_trigger_ms: int = 300_000
    metadata_recovery_strategy: str = "rebootstrap"
    reconnect_backoff_max_ms: int = 1_000
    reconnect_backoff_ms: int = 50
    request_timeout_ms: int = 30_000
    retry_backoff_max_ms: int = 1_000
    retry_backoff_ms: int = 100
    socket_connection_setup_timeout_max_ms: int = 30_000
    socket_connection_setup_timeout_ms: int = 10_000

    rules: Rules = not_in_java(JAVA)  # noqa: RUF009  # it returns a `field`
    spellings: tuple[tuple[str, str], ...] = not_in_java(())
    """For a field's name, the user's config that set it, as `name=value`."""
    handshake_timeout_ms: int = not_in_java(NEVER)
    metadata_expiry_ms: int = not_in_java(NEVER)
    response_bytes_max: int = not_in_java(NEVER)

    @classmethod
    def names(cls) -> list[str]:
        """Return the names of the configs, as Kafka spells them."""
        return [each.name.replace("_", ".") for each in fields(cls) if each.metadata.get("is_java_config", True)]

    @classmethod
    def from_properties(cls, properties: Mapping[str, str]) -> Self:
        """Parse Java properties. Raises ValueError for an unknown name, or a value that the Java client rejects."""
        defaults = {name: getattr(cls, name.replace(".", "_")) for name in cls.names()}
        values: dict[str, Any] = {}
        for name, text in properties.items():
            if name not in defaults:
                raise ValueError(f"{name}: not a config of this client")
            if problem := validation_error(name, text):
                raise ValueError(f"{name}: {text!r}: {problem}")
            kind: type = type(defaults[name])
            value = text.lower() == "true" if kind is bool else int(text) if kind is int else text
            values[name.replace(".", "_")] = value
        return cls(**cls.resolve(values))

    @classmethod
    def resolve(cls, given: dict[str, Any]) -> dict[str, Any]:
        """Add the defaults that depend on which other configs were given. Subclasses extend this."""
        if "reconnect_backoff_ms" in given:
            return {"reconnect_backoff_max_ms": given["reconnect_backoff_ms"], **given}
        return given

    def limit(self, name: str) -> str:
        """Return a config as `name=value`, for a report that it has expired."""
        return dict(self.spellings).get(name) or f"{name}={getattr(self, name.replace('.', '_'))}"

    def timeout(self, name: str, margin_ms: int = 0) -> dict[str, Any]:
        """Return the options of a request whose timeout is a config plus a margin."""
        return {"timeout_ms": getattr(self, name.replace(".", "_")) + margin_ms, "limit": self.limit(name)}

    def retry_backoff(self, attempts: int, rng: Random) -> int:
        """Return the delay in milliseconds before a retry, after `attempts` earlier retries (KIP-580)."""
        return exponential_backoff(self.retry_backoff_ms, self.retry_backoff_max_ms, attempts, rng)


def exponential_backoff(initial_ms: int, max_ms: int, attempts: int, rng: Random) -> int:
    """Return `initial_ms` doubled for each attempt, with 20 % jitter, and at most `max_ms`."""
    if max_ms <= initial_ms:
        return max_ms
    delay_ms = min(initial_ms << min(attempts, 63), max_ms)
    return min(int(delay_ms * rng.uniform(1 - _JITTER, 1 + _JITTER)), max_ms)
