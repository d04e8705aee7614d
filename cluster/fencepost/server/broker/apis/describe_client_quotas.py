"""DescribeClientQuotas (API 48), versions 0 and 1: list client quotas, filtered by entity (KIP-546).

Each filter component matches one entity type: an exact name, the default, or either. A strict filter excludes entities
that have other types too. A filter without components matches all entities.

Unlike in Kafka, the response comes from this broker's metadata, which may be a few milliseconds old.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.metadata import QUOTA_ENTITY_TYPES, QuotaEntity

EXACT, DEFAULT, ANY = 0, 1, 2
"""Kafka's `DescribeClientQuotasRequest` match types."""


def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    try:
        _check(message)
    except KafkaError as error:
        return {"error_code": error.code, "error_message": error.message, "entries": None}
    quotas = context.image().client_quotas
    entries = [
        {
            "entity": [{"entity_type": type_, "entity_name": name} for type_, name in entity],
            "values": [{"key": key, "value": value} for key, value in values.items()],
        }
        for entity, values in quotas.items()
        if _matches(entity, message)
    ]
    return {"error_message": "", "entries": entries}


def _check(message: Message) -> None:
    """Raise KafkaError if the filter is invalid."""
    types = [component.entity_type for component in message.components]
    for component in message.components:
        type_ = component.entity_type
        if not type_:
            raise KafkaError(ErrorCode.INVALID_REQUEST, "Unexpected empty filter component entity type.")
        if type_ not in (*QUOTA_ENTITY_TYPES, "ip"):
            raise KafkaError(ErrorCode.UNSUPPORTED_VERSION, f"Custom entity type '{type_}' not supported.")
        if types.count(type_) > 1:
            raise KafkaError(
                ErrorCode.INVALID_REQUEST, f"Entity type {type_} cannot appear more than once in the filter."
            )
        if component.match_type not in (EXACT, DEFAULT, ANY):
            raise KafkaError(ErrorCode.INVALID_REQUEST, f"Unknown match type {component.match_type}.")
        if (component.match_type == EXACT) != (component.match is not None):
            raise KafkaError(
                ErrorCode.INVALID_REQUEST, f"A {type_} name is required for an exact match, and not allowed otherwise."
            )
    if "ip" in types and len(types) > 1:
        raise KafkaError(ErrorCode.INVALID_REQUEST, "Invalid entity filter component combination.")


def _matches(entity: QuotaEntity, message: Message) -> bool:
    names = dict(entity)
    if message.strict and len(names) != len(message.components):
        return False
    for component in message.components:
        if component.entity_type not in names:
            return False
        name = names[component.entity_type]
        if component.match_type == EXACT and name != component.match:
            return False
        if component.match_type == DEFAULT and name is not None:
            return False
    return True
