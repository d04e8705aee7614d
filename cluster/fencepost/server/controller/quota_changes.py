"""AlterClientQuotas (KIP-546; Kafka: `ClientQuotaControlManager`).

Entries succeed or fail independently. Only the byte-rate quotas, which have an effect, are accepted.
"""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc import metadata_pb2 as pb
from fencepost.server.controller.decision import Decision
from fencepost.server.metadata import (
    QUOTA_ENTITY_TYPES,
    QUOTA_KEYS,
    MetadataImage,
    QuotaEntity,
    quota_entity,
    quota_record,
)

_WITHOUT_EFFECT = ("request_percentage", "controller_mutation_rate", "connection_creation_rate")
"""Kafka's other quotas, which would be believed in and do nothing."""


def alter_client_quotas(
    image: MetadataImage, request: rpc.AlterClientQuotasRequest
) -> Decision[rpc.AlterClientQuotasReply]:
    """Set and remove quotas of each entity: all of an entry, or none. The first entry of an entity counts."""
    records: list[pb.MetadataRecord] = []
    results = []
    of_entities: dict[QuotaEntity, rpc.AlterClientQuotasResult] = {}
    for entry in request.entries:
        result = rpc.AlterClientQuotasResult(entity=entry.entity)
        try:
            entity = _checked_entity(entry.entity)
            if entity in of_entities:
                first = of_entities[entity]
                first.error_code, first.error_message = ErrorCode.INVALID_REQUEST, "Ignored a duplicate of this entity."
                continue
            of_entities[entity] = result
            records += _alter_entity(image, entity, entry.operations)
        except KafkaError as error:
            result.error_code, result.error_message = error.code, error.message
        results.append(result)
    reply = rpc.AlterClientQuotasReply(entries=results)
    return Decision(() if request.validate_only else tuple(records), reply)


def _checked_entity(parts: Sequence[pb.ClientQuotaEntity]) -> QuotaEntity:
    types = [part.type for part in parts]
    problem = ""
    if not parts:
        problem = "Invalid empty client quota entity."
    elif types == ["ip"]:
        problem = "IP quotas (connection_creation_rate) are not supported."
    elif any(type_ not in QUOTA_ENTITY_TYPES for type_ in types):
        problem = f"Unhandled client quota entity type in {', '.join(types)}."
    elif len({*types}) < len(types):
        problem = f"Invalid client quota entity: {', '.join(types)} names a type twice."
    elif any(part.HasField("name") and not part.name for part in parts):
        problem = f"Empty name of a client quota entity of type {', '.join(types)}."
    if problem:
        raise KafkaError(ErrorCode.INVALID_REQUEST, problem)
    return quota_entity((part.type, part.name if part.HasField("name") else None) for part in parts)


def _alter_entity(
    image: MetadataImage, entity: QuotaEntity, operations: Sequence[rpc.ClientQuotaOperation]
) -> list[pb.MetadataRecord]:
    current = image.client_quotas.get(entity, {})
    keys = [operation.key for operation in operations]
    records = []
    for operation in operations:
        key = operation.key
        problem = ""
        if keys.count(key) > 1:
            problem = f"{key} is altered more than once."
        elif not operation.remove:  # whoever removes all quotas that Kafka has need not know which are here
            problem = _problem_of(key, operation.value)
        if problem:
            raise KafkaError(ErrorCode.INVALID_REQUEST, problem)
        wanted = None if operation.remove else operation.value
        if wanted != current.get(key):
            records.append(quota_record(entity, key, wanted))
    return records


def _problem_of(key: str, value: float) -> str:
    """Return why a quota cannot be set, or nothing."""
    if key in _WITHOUT_EFFECT:
        return f"{key} is not supported."
    if key not in QUOTA_KEYS:
        return f"Invalid configuration key {key}."
    if value <= 0:
        return f"Quota {key} must be greater than 0."
    return "" if float(value).is_integer() else f"{key} cannot be a fractional value."
