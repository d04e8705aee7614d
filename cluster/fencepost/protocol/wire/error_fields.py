"""The parts of an error response that follow from the request alone (Kafka: `getErrorResponse`).

Topic, partition and member errors are set on each item, and other errors at the outermost level.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import fields, is_dataclass
from datetime import UTC, datetime
from functools import cache
from typing import Any, get_args, get_origin

from fencepost.base.errors import NO_ERROR, ErrorCode
from fencepost.base.ports import Buffer
from fencepost.protocol.wire import (
    ApiKey,
    Fields,
    Message,
    ProduceResult,
    decode_produce_request,
    encode_produce_response,
)
from fencepost.protocol.wire.messages import load_response_schema, part_class_of

_ERROR_AT_BOTH_LEVELS = (
    ApiKey.ELECT_LEADERS,
    ApiKey.ALTER_PARTITION_REASSIGNMENTS,
    ApiKey.LIST_PARTITION_REASSIGNMENTS,
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS,
)
"""APIs whose error responses set the error at the top level and on every requested element."""

SESSION_ERRORS = (
    ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
    ErrorCode.INVALID_FETCH_SESSION_EPOCH,
    ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR,
)

_MEMBER_ERRORS = (ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.FENCED_INSTANCE_ID)

_TRANSACTION_ERRORS = (
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.NOT_COORDINATOR,
    ErrorCode.INVALID_PRODUCER_EPOCH,
    ErrorCode.INVALID_PRODUCER_ID_MAPPING,
    ErrorCode.INVALID_TXN_STATE,
    ErrorCode.CONCURRENT_TRANSACTIONS,
    ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
    ErrorCode.PRODUCER_FENCED,
    ErrorCode.TRANSACTION_ABORTABLE,
)

TOPIC_ERRORS = frozenset(
    {
        ErrorCode.OFFSET_OUT_OF_RANGE,
        ErrorCode.CORRUPT_MESSAGE,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.INVALID_FETCH_SIZE,
        ErrorCode.LEADER_NOT_AVAILABLE,
        ErrorCode.NOT_LEADER_OR_FOLLOWER,
        ErrorCode.REPLICA_NOT_AVAILABLE,
        ErrorCode.MESSAGE_TOO_LARGE,
        ErrorCode.OFFSET_METADATA_TOO_LARGE,
        ErrorCode.INVALID_TOPIC_EXCEPTION,
        ErrorCode.RECORD_LIST_TOO_LARGE,
        ErrorCode.NOT_ENOUGH_REPLICAS,
        ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
        ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        ErrorCode.INVALID_TIMESTAMP,
        ErrorCode.INVALID_PARTITIONS,
        ErrorCode.INVALID_REPLICATION_FACTOR,
        ErrorCode.INVALID_REPLICA_ASSIGNMENT,
        ErrorCode.KAFKA_STORAGE_ERROR,
        ErrorCode.REASSIGNMENT_IN_PROGRESS,
        ErrorCode.LISTENER_NOT_FOUND,
        ErrorCode.FENCED_LEADER_EPOCH,
        ErrorCode.UNKNOWN_LEADER_EPOCH,
        ErrorCode.OFFSET_NOT_AVAILABLE,
        ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE,
        ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE,
        ErrorCode.ELECTION_NOT_NEEDED,
        ErrorCode.NO_REASSIGNMENT_IN_PROGRESS,
        ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC,
        ErrorCode.INVALID_RECORD,
        ErrorCode.UNSTABLE_OFFSET_COMMIT,
        ErrorCode.UNKNOWN_TOPIC_ID,
        ErrorCode.INCONSISTENT_TOPIC_ID,
        ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE,
        ErrorCode.INVALID_RECORD_STATE,
    }
)

_REQUEST_FIELD_NAMES: Mapping[str, tuple[str, ...]] = {
    "coordinators": ("coordinator_keys",),
    "filter_results": ("filters",),
    "groups": ("group_ids",),
    "partition_result": ("partitions",),
    "partitions": ("partition_indexes",),
    "replica_election_results": ("topic_partitions",),
    "responses": ("topics", "topic_names", "resources"),
    "results": ("groups_names", "resources", "topics", "feature_updates", "users", "creations"),
    "results_by_partition": ("partitions",),
    "results_by_topic_v3_and_below": ("v3_and_below_topics",),
    "results_by_transaction": ("transactions",),
    "topic_results": ("topics",),
    "transaction_states": ("transactional_ids",),
    "topic_name": ("name",),
    "user": ("name",),
}
"""The request fields that correspond to a response field with a different name."""

_KEY_FIELDS = frozenset(
    {
        "entity_name",
        "entity_type",
        "feature",
        "group_id",
        "group_instance_id",
        "key",
        "member_id",
        "name",
        "partition",
        "partition_id",
        "partition_index",
        "producer_id",
        "resource_name",
        "resource_type",
        "topic",
        "topic_id",
        "topic_name",
        "transactional_id",
        "user",
    }
)
"""Fields that identify an element of a response."""

_PLACEHOLDERS: Mapping[str, Any] = {
    "committed_offset": -1,
    "configs": (),
    "end_offset": -1,
    "low_watermark": -1,
    "metadata": "",
    "node_id": -1,
    "port": -1,
    "records": b"",
    "transaction_start_time": datetime.fromtimestamp(0, UTC),
}
"""Values for unknown fields that have no default in the protocol."""


def error_fields(api_key: int, version: int, request: Message, error: ErrorCode) -> dict[str, Any]:
    """Return the fields of the response that rejects a request."""
    schema, at_both_levels = load_response_schema(api_key, version), api_key in _ERROR_AT_BOTH_LEVELS
    return dict(_error_fields(schema, request, error, is_element=False, at_both_levels=at_both_levels))


def metadata_topic_error(version: int, topic: Any, error: ErrorCode) -> dict[str, Any]:
    """Return the element of a Metadata response that has an error in place of a topic."""
    schema = dict(_nested_arrays(load_response_schema(ApiKey.METADATA, version)))["topics"]
    return dict(_error_fields(schema, topic, error))


def produce_error(version: int, body: memoryview, error: ErrorCode) -> Sequence[Buffer] | None:
    """Return the body of the response that rejects every batch, or None with acks=0."""
    message = decode_produce_request(version, body)
    if message.acks == 0:
        return None
    topics = [(key, [ProduceResult(number, error) for number, _ in partitions]) for key, partitions in message.topics]
    return [encode_produce_response(version, topics)]


def _error_fields(
    schema: Any, requested: Any, error: ErrorCode, *, is_element: bool = True, at_both_levels: bool = False
) -> Fields:
    """Build a response or one of its elements: keys from the request, and the error here or in nested elements."""
    parts = {
        name: (element_schema, _requested_elements(requested, name)) for name, element_schema in _nested_arrays(schema)
    }
    is_nested = not any(map(_is_error, fields(schema))) or any(
        named and _has_error_field(element_schema) and _applies_to(error, name)
        for name, (element_schema, named) in parts.items()
    )
    values: dict[str, Any] = {}
    for field in fields(schema):
        name = field.name
        if _is_error(field):
            values[name] = NO_ERROR if is_nested else error
        elif name in parts and (is_nested or at_both_levels or name == "entity"):
            element_schema, named = parts[name]
            values[name] = [_error_fields(element_schema, part, error) for part in named]
        elif name in _PLACEHOLDERS:
            values[name] = _PLACEHOLDERS[name]
        elif name == "producer_epoch" and not is_element:
            values[name] = -1
        elif is_dataclass(field.type):  # a struct that is not nullable
            values[name] = {}
    if is_element:
        values |= _key_fields(schema, requested)
    return values


def _key_fields(schema: Any, requested: Any) -> Fields:
    """Copy an element's key from the request, where it is a bare name or number, or a struct."""
    names = [field.name for field in fields(schema) if field.name in _KEY_FIELDS]
    if isinstance(requested, str | int):
        return {names[0]: requested}
    return {
        name: getattr(requested, alias)
        for name in names
        for alias in (name, *_REQUEST_FIELD_NAMES.get(name, ()))
        if hasattr(requested, alias)
    }


def _is_error(field: Any) -> bool:
    return bool(field.metadata.get("kafka_type") == "error_code")


def _applies_to(error: ErrorCode, part: str) -> bool:
    """Whether an error belongs on the elements of the named array."""
    if part == "members":
        return error in _MEMBER_ERRORS
    return error in TOPIC_ERRORS or (part == "results_by_transaction" and error in _TRANSACTION_ERRORS)


@cache
def _nested_arrays(schema: Any) -> tuple[tuple[str, Any], ...]:
    """Return the name and element schema of each array of structs in a schema."""
    return tuple(
        (field.name, part_class_of(field.type))
        for field in fields(schema)
        if part_class_of(field.type) is not None and "kafka_type" not in field.metadata and _is_array(field.type)
    )


def _is_array(kind: Any) -> bool:
    return any(get_origin(member) is tuple for member in (kind, *get_args(kind)))


@cache
def _has_error_field(schema: Any) -> bool:
    """Whether a schema has an error code field at any depth."""
    return any(map(_is_error, fields(schema))) or any(_has_error_field(nested) for _, nested in _nested_arrays(schema))


def _requested_elements(requested: Any, name: str) -> Sequence[Any]:
    if hasattr(requested, "dirs"):  # AlterReplicaLogDirs groups topics by directory only in the request
        return [topic for directory in requested.dirs for topic in directory.topics]
    if hasattr(requested, "upsertions"):  # AlterUserScramCredentials has two lists of users in the request
        return [*{change.name: change for change in (*requested.deletions, *requested.upsertions)}.values()]
    for alias in (name, *_REQUEST_FIELD_NAMES.get(name, ())):
        parts = getattr(requested, alias, None)
        if isinstance(parts, tuple | list):
            return parts
    return ()
