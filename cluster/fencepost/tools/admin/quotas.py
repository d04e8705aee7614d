"""Describes and alters client quotas for the `configs` command (Kafka: `ConfigCommand`)."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.protocol.wire import ApiKey
from fencepost.tools.admin.configs import ERROR_PREFIX
from fencepost.tools.client.protocol_client import ProtocolClient, check, check_result
from fencepost.tools.errors import failure, usage

_TYPES = {"users": "user", "clients": "client-id"}  # from the tool's entity types to the protocol's
_SHOWN = {"user": "user-principal", "client-id": "client-id"}
_EXACT, _DEFAULT, _ANY = 0, 1, 2
_ALTER_REMEDIES = {
    ErrorCode.INVALID_REQUEST: (
        "Only producer_byte_rate and consumer_byte_rate are supported, in whole bytes per second."
    ),
    ErrorCode.CLUSTER_AUTHORIZATION_FAILED: (
        "Grant the user AlterConfigs on the cluster. `fencepost acls --list --cluster` shows its ACLs."
    ),
}


QuotaEntityPart = tuple[str, str | None]
"""A quota entity component: `users` or `clients`, and a name (empty for the default, None for any)."""


def quota_lines(client: ProtocolClient, parts: Sequence[QuotaEntityPart]) -> list[str]:
    """Return the lines of `--describe`, one for each entity that has quotas. Raises LabError."""
    return [
        f"Quota configs for {_described(entry.entity)} are "
        + ", ".join(f"{value.key}={value.value}" for value in entry.values)
        for entry in _entries(client, parts)
    ]


def alter_quotas(
    client: ProtocolClient, parts: Sequence[QuotaEntityPart], added: Mapping[str, str], deleted: Sequence[str]
) -> None:
    """Set and delete one entity's quotas. Raises LabError, also when deleting a quota that is not set."""
    present = [value.key for entry in _entries(client, parts) for value in entry.values] if deleted else []
    if invalid := [key for key in deleted if key not in present]:
        raise failure(
            f"{ERROR_PREFIX}: Invalid config(s): {','.join(invalid)}", f"Set: {', '.join(present) or 'nothing'}."
        )
    changes = [{"key": key, "value": _number(key, text), "remove": False} for key, text in added.items()]
    changes += [{"key": key, "value": 0.0, "remove": True} for key in deleted]
    entity = [{"entity_type": _TYPES[kind], "entity_name": name or None} for kind, name in parts]
    request = {"entries": ({"entity": entity, "ops": changes},), "validate_only": False}
    (outcome,) = client.send(ApiKey.ALTER_CLIENT_QUOTAS, request).entries
    check_result(outcome, ERROR_PREFIX, _ALTER_REMEDIES.get(outcome.error_code))


def _entries(client: ProtocolClient, parts: Sequence[QuotaEntityPart]) -> list[Any]:
    components = [
        {
            "entity_type": _TYPES[kind],
            "match_type": _ANY if name is None else _EXACT if name else _DEFAULT,
            "match": name or None,
        }
        for kind, name in parts
    ]
    response = client.send(ApiKey.DESCRIBE_CLIENT_QUOTAS, {"components": components, "strict": True})
    check(response.error_code, response.error_message, ERROR_PREFIX)
    return list(response.entries)


def _described(entity: Sequence[Any]) -> str:
    """Name an entity as Kafka does, its user first."""
    parts = sorted(entity, key=lambda part: list(_SHOWN).index(part.entity_type))
    return ", ".join(
        f"the default {_SHOWN[part.entity_type]}"
        if part.entity_name is None
        else f"{_SHOWN[part.entity_type]} '{part.entity_name}'"
        for part in parts
    )


def _number(key: str, text: str) -> float:
    try:
        return float(text)
    except ValueError as error:
        cause = f"Cannot parse quota configuration value for {key}: {text}"
        raise usage(cause, "Use a number of bytes per second.") from error
