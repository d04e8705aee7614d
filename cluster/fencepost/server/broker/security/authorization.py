"""Checks a request against the ACLs before it is handled, as Kafka's `KafkaApis` and `ControllerApis` do.

If only some elements of a request are permitted, the handler gets those, the others get errors, and the responses are
merged. Produce, Fetch and the share fetch APIs check topics themselves, because a session includes topics that its
requests do not name.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import fields, is_dataclass, replace
from functools import reduce
from typing import Any, NamedTuple

from msgspec import structs

from fencepost.base.errors import NO_ERROR, ErrorCode
from fencepost.base.ports import Buffer
from fencepost.base.security.acls import CLUSTER_NAME, Operation, Resource
from fencepost.protocol.wire import ApiKey, Message, decode_request
from fencepost.protocol.wire.messages import encode_message, read_response_body
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.coordinator import INTERNAL_TOPICS
from fencepost.server.broker.loggers import BROKER_LOGGER_RESOURCE
from fencepost.server.broker.requests.error_responses import error_response
from fencepost.server.broker.requests.request import Request, ResponseSlot, Serve
from fencepost.server.broker.security.visibility import RESPONSE_FILTERS, resource_name
from fencepost.server.metadata import GROUP_RESOURCE, TOPIC_RESOURCE

TOPIC, GROUP, CLUSTER, TRANSACTION = Resource.TOPIC, Resource.GROUP, Resource.CLUSTER, Resource.TRANSACTIONAL_ID
READ, WRITE, CREATE, DELETE = Operation.READ, Operation.WRITE, Operation.CREATE, Operation.DELETE
ALTER, DESCRIBE, CLUSTER_ACTION = Operation.ALTER, Operation.DESCRIBE, Operation.CLUSTER_ACTION
DESCRIBE_CONFIGS, ALTER_CONFIGS = Operation.DESCRIBE_CONFIGS, Operation.ALTER_CONFIGS

ERRORS: Mapping[Resource, ErrorCode] = {
    TOPIC: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    GROUP: ErrorCode.GROUP_AUTHORIZATION_FAILED,
    CLUSTER: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
    TRANSACTION: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
}
"""The error for each type of resource."""


class Requirement(NamedTuple):
    """A permission on the resource that a field of the request names."""

    operation: Operation
    resource: Resource
    field: str = ""


class ElementRequirement(NamedTuple):
    """A permission on the resource that each element of an array names."""

    field: str
    operation: Operation
    resource: Resource


_REQUEST_REQUIREMENTS: Mapping[int, Sequence[Requirement]] = {
    ApiKey.OFFSET_COMMIT: [Requirement(READ, GROUP, "group_id")],
    ApiKey.OFFSET_FETCH: [Requirement(DESCRIBE, GROUP, "group_id")],
    ApiKey.JOIN_GROUP: [Requirement(READ, GROUP, "group_id")],
    ApiKey.HEARTBEAT: [Requirement(READ, GROUP, "group_id")],
    ApiKey.LEAVE_GROUP: [Requirement(READ, GROUP, "group_id")],
    ApiKey.SYNC_GROUP: [Requirement(READ, GROUP, "group_id")],
    ApiKey.INIT_PRODUCER_ID: [Requirement(WRITE, TRANSACTION, "transactional_id")],
    ApiKey.ADD_PARTITIONS_TO_TXN: [Requirement(WRITE, TRANSACTION, "v3_and_below_transactional_id")],
    ApiKey.ADD_OFFSETS_TO_TXN: [
        Requirement(WRITE, TRANSACTION, "transactional_id"),
        Requirement(READ, GROUP, "group_id"),
    ],
    ApiKey.END_TXN: [Requirement(WRITE, TRANSACTION, "transactional_id")],
    ApiKey.WRITE_TXN_MARKERS: [Requirement(ALTER, CLUSTER)],
    ApiKey.TXN_OFFSET_COMMIT: [
        Requirement(WRITE, TRANSACTION, "transactional_id"),
        Requirement(READ, GROUP, "group_id"),
    ],
    ApiKey.DESCRIBE_ACLS: [Requirement(DESCRIBE, CLUSTER)],
    ApiKey.CREATE_ACLS: [Requirement(ALTER, CLUSTER)],
    ApiKey.DELETE_ACLS: [Requirement(ALTER, CLUSTER)],
    ApiKey.ALTER_REPLICA_LOG_DIRS: [Requirement(ALTER, CLUSTER)],
    ApiKey.DESCRIBE_LOG_DIRS: [Requirement(DESCRIBE, CLUSTER)],
    ApiKey.ELECT_LEADERS: [Requirement(ALTER, CLUSTER)],
    ApiKey.ALTER_PARTITION_REASSIGNMENTS: [Requirement(ALTER, CLUSTER)],
    ApiKey.LIST_PARTITION_REASSIGNMENTS: [Requirement(DESCRIBE, CLUSTER)],
    ApiKey.OFFSET_DELETE: [Requirement(DELETE, GROUP, "group_id")],
    ApiKey.DESCRIBE_CLIENT_QUOTAS: [Requirement(DESCRIBE_CONFIGS, CLUSTER)],
    ApiKey.ALTER_CLIENT_QUOTAS: [Requirement(ALTER_CONFIGS, CLUSTER)],
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS: [Requirement(DESCRIBE, CLUSTER)],
    ApiKey.ALTER_USER_SCRAM_CREDENTIALS: [Requirement(ALTER, CLUSTER)],
    ApiKey.DESCRIBE_QUORUM: [Requirement(DESCRIBE, CLUSTER)],
    ApiKey.UPDATE_FEATURES: [Requirement(ALTER, CLUSTER)],
    ApiKey.UNREGISTER_BROKER: [Requirement(ALTER, CLUSTER)],
    ApiKey.ADD_RAFT_VOTER: [Requirement(ALTER, CLUSTER)],
    ApiKey.REMOVE_RAFT_VOTER: [Requirement(ALTER, CLUSTER)],
    ApiKey.CONSUMER_GROUP_HEARTBEAT: [
        Requirement(READ, GROUP, "group_id"),
        Requirement(DESCRIBE, TOPIC, "subscribed_topic_names"),
    ],
    ApiKey.LIST_CONFIG_RESOURCES: [Requirement(DESCRIBE_CONFIGS, CLUSTER)],
    ApiKey.SHARE_GROUP_HEARTBEAT: [
        Requirement(READ, GROUP, "group_id"),
        Requirement(DESCRIBE, TOPIC, "subscribed_topic_names"),
    ],
    ApiKey.SHARE_FETCH: [Requirement(READ, GROUP, "group_id")],
    ApiKey.SHARE_ACKNOWLEDGE: [Requirement(READ, GROUP, "group_id")],
    ApiKey.ALTER_SHARE_GROUP_OFFSETS: [Requirement(READ, GROUP, "group_id")],
    ApiKey.DELETE_SHARE_GROUP_OFFSETS: [Requirement(DELETE, GROUP, "group_id")],
}
"""Permissions that the whole request needs. Every element of an array is checked; null and missing fields are not."""

_ELEMENT_REQUIREMENTS: Mapping[int, ElementRequirement] = {
    ApiKey.LIST_OFFSETS: ElementRequirement("topics", DESCRIBE, TOPIC),
    ApiKey.METADATA: ElementRequirement("topics", DESCRIBE, TOPIC),
    ApiKey.OFFSET_COMMIT: ElementRequirement("topics", READ, TOPIC),
    ApiKey.OFFSET_FETCH: ElementRequirement("groups", DESCRIBE, GROUP),
    ApiKey.FIND_COORDINATOR: ElementRequirement("coordinator_keys", DESCRIBE, GROUP),
    ApiKey.DESCRIBE_GROUPS: ElementRequirement("groups", DESCRIBE, GROUP),
    ApiKey.CREATE_TOPICS: ElementRequirement("topics", CREATE, TOPIC),
    ApiKey.DELETE_TOPICS: ElementRequirement("topics", DELETE, TOPIC),
    ApiKey.DELETE_RECORDS: ElementRequirement("topics", DELETE, TOPIC),
    ApiKey.OFFSET_FOR_LEADER_EPOCH: ElementRequirement("topics", DESCRIBE, TOPIC),
    ApiKey.ADD_PARTITIONS_TO_TXN: ElementRequirement("v3_and_below_topics", WRITE, TOPIC),
    ApiKey.TXN_OFFSET_COMMIT: ElementRequirement("topics", READ, TOPIC),
    ApiKey.DESCRIBE_CONFIGS: ElementRequirement("resources", DESCRIBE_CONFIGS, TOPIC),
    ApiKey.ALTER_CONFIGS: ElementRequirement("resources", ALTER_CONFIGS, TOPIC),
    ApiKey.CREATE_PARTITIONS: ElementRequirement("topics", ALTER, TOPIC),
    ApiKey.DELETE_GROUPS: ElementRequirement("groups_names", DELETE, GROUP),
    ApiKey.INCREMENTAL_ALTER_CONFIGS: ElementRequirement("resources", ALTER_CONFIGS, TOPIC),
    ApiKey.OFFSET_DELETE: ElementRequirement("topics", READ, TOPIC),
    ApiKey.DESCRIBE_PRODUCERS: ElementRequirement("topics", READ, TOPIC),
    ApiKey.DESCRIBE_TRANSACTIONS: ElementRequirement("transactional_ids", DESCRIBE, TRANSACTION),
    ApiKey.CONSUMER_GROUP_DESCRIBE: ElementRequirement("group_ids", DESCRIBE, GROUP),
    ApiKey.DESCRIBE_TOPIC_PARTITIONS: ElementRequirement("topics", DESCRIBE, TOPIC),
    ApiKey.SHARE_GROUP_DESCRIBE: ElementRequirement("group_ids", DESCRIBE, GROUP),
    ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS: ElementRequirement("groups", DESCRIBE, GROUP),
    ApiKey.ALTER_SHARE_GROUP_OFFSETS: ElementRequirement("topics", READ, TOPIC),
    ApiKey.DELETE_SHARE_GROUP_OFFSETS: ElementRequirement("topics", READ, TOPIC),
}
"""The permission that each element of a request needs."""

_LEGACY_ELEMENT_REQUIREMENTS: Mapping[int, ElementRequirement] = {
    ApiKey.OFFSET_FETCH: ElementRequirement("topics", DESCRIBE, TOPIC),
    ApiKey.DELETE_TOPICS: ElementRequirement("topic_names", DELETE, TOPIC),
}
"""For versions that lack the array named in `_ELEMENT_REQUIREMENTS`."""

_CLUSTER_WIDE: Mapping[int, Operation] = {
    ApiKey.CREATE_TOPICS: CREATE,
    ApiKey.DELETE_TOPICS: DELETE,
    ApiKey.OFFSET_FOR_LEADER_EPOCH: CLUSTER_ACTION,
    ApiKey.WRITE_TXN_MARKERS: CLUSTER_ACTION,
}
"""A permission on the cluster that replaces all other checks."""


def serve_authorized(serve: Serve, context: BrokerContext, request: Request, slot: ResponseSlot) -> None:
    """Handle the authorized elements of a request, and reject the rest. Raises MalformedMessage."""
    key = request.api_key
    if key not in _REQUEST_REQUIREMENTS and key not in _ELEMENT_REQUIREMENTS and key not in RESPONSE_FILTERS:
        serve(context, request, slot)
        return
    message = decode_request(key, request.version, request.body)
    rejected: list[Message] = []
    if key not in _CLUSTER_WIDE or not context.is_authorized(_CLUSTER_WIDE[key], CLUSTER):
        error = _request_error(context, request, message)
        if error is not NO_ERROR:
            slot.respond([encode_message(_rejection(context, request, error))])
            return
        requests = _split_by_error(context, request, message)
        rejected = [_rejection(context, denied, error) for error, denied in requests.items() if error is not NO_ERROR]
        if NO_ERROR not in requests:
            slot.respond([encode_message(reduce(_merged, rejected))])
            return
        request = requests[NO_ERROR]

    def filter_response(body: Sequence[Buffer]) -> Sequence[Buffer]:
        response = read_response_body(key, request.version, b"".join(body))
        if key in RESPONSE_FILTERS:
            response = RESPONSE_FILTERS[key](context, message, response)
        return [encode_message(reduce(_merged, rejected, response))]

    if rejected or key in RESPONSE_FILTERS:
        slot.response_filter = filter_response
    serve(context, request, slot)


def _check(context: BrokerContext, operation: Operation, resource: Resource, name: str = CLUSTER_NAME) -> ErrorCode:
    is_allowed = context.is_authorized(operation, resource, CLUSTER_NAME if resource is CLUSTER else name)
    return NO_ERROR if is_allowed else ERRORS[resource]


def _request_error(context: BrokerContext, request: Request, message: Message) -> ErrorCode:
    """Return the error that rejects the whole request, if any."""
    key = request.api_key
    if key == ApiKey.INIT_PRODUCER_ID and message.transactional_id is None:
        return (
            NO_ERROR
            if context.is_authorized_for_any(WRITE, TOPIC)
            else _check(context, Operation.IDEMPOTENT_WRITE, CLUSTER)
        )
    if key == ApiKey.ADD_PARTITIONS_TO_TXN and request.version >= 4:
        return _check(context, CLUSTER_ACTION, CLUSTER)
    if key == ApiKey.DESCRIBE_CLUSTER and context.is_controller:
        return _check(context, ALTER, CLUSTER)
    if key == ApiKey.FIND_COORDINATOR and request.version < 4:
        return _coordinator_error(context, message, message.key)
    for operation, resource, field in _REQUEST_REQUIREMENTS.get(key, ()):
        named = getattr(message, field, None) if field else CLUSTER_NAME
        for name in (named,) if isinstance(named, str) else named or ():
            if not context.is_authorized(operation, resource, name):
                return ERRORS[resource]
    return NO_ERROR


def _split_by_error(context: BrokerContext, request: Request, message: Message) -> dict[ErrorCode, Request]:
    """Split a request by the authorization error of its elements. The authorized ones are under NO_ERROR."""
    key = request.api_key
    rule = next(
        (
            requirement
            for requirement in (_ELEMENT_REQUIREMENTS.get(key), _LEGACY_ELEMENT_REQUIREMENTS.get(key))
            if requirement and hasattr(message, requirement.field)
        ),
        None,
    )
    if rule is None:
        return {NO_ERROR: request}
    items: dict[ErrorCode, list[Any]] = {}
    for item in getattr(message, rule.field) or ():
        items.setdefault(_item_error(context, key, message, rule, item), []).append(item)
    if not any(items):
        return {NO_ERROR: request}
    if key == ApiKey.ADD_PARTITIONS_TO_TXN and NO_ERROR in items:  # all partitions are added, or none
        items[ErrorCode.OPERATION_NOT_ATTEMPTED] = items.pop(NO_ERROR)
    return {
        error: structs.replace(
            request, body=memoryview(encode_message(replace(message, **{rule.field: tuple(elements)})))
        )
        for error, elements in items.items()
    }


def _item_error(context: BrokerContext, key: int, message: Message, rule: ElementRequirement, item: Any) -> ErrorCode:
    if (
        key == ApiKey.INCREMENTAL_ALTER_CONFIGS
        and context.is_controller
        and item.resource_type == BROKER_LOGGER_RESOURCE
    ):
        return _check(context, CLUSTER_ACTION, CLUSTER)
    if rule.field == "resources":  # topics and groups have their own ACLs; all other configs are the cluster's
        resource = {TOPIC_RESOURCE: TOPIC, GROUP_RESOURCE: GROUP}.get(item.resource_type, CLUSTER)
        return _check(context, rule.operation, resource, item.resource_name)
    if key == ApiKey.FIND_COORDINATOR:
        return _coordinator_error(context, message, item)
    name = resource_name(context, item)
    if key == ApiKey.DELETE_TOPICS:
        return _deletion_error(context, name)
    if name is None:
        return NO_ERROR  # the handler reports the unknown ID
    if key == ApiKey.ADD_PARTITIONS_TO_TXN and name in INTERNAL_TOPICS:
        return ERRORS[TOPIC]
    error = _check(context, rule.operation, rule.resource, name)
    if key == ApiKey.METADATA and _would_create(context, message, name) and not context.is_authorized(CREATE, CLUSTER):
        error = error or _check(context, CREATE, TOPIC, name)
    return error


def _coordinator_error(context: BrokerContext, message: Message, name: str) -> ErrorCode:
    needed = {0: (DESCRIBE, GROUP), 1: (DESCRIBE, TRANSACTION)}.get(
        getattr(message, "key_type", 0), (CLUSTER_ACTION, CLUSTER)
    )
    return _check(context, *needed, name)


def _deletion_error(context: BrokerContext, name: str | None) -> ErrorCode:
    if name is None:  # never forward it unchecked: the controller may already know this ID
        return ErrorCode.UNKNOWN_TOPIC_ID
    if context.is_authorized(DELETE, TOPIC, name):
        return _check(context, DESCRIBE, TOPIC, name)
    is_missing = name not in context.image().topics and context.is_authorized(DESCRIBE, TOPIC, name)
    return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION if is_missing else ERRORS[TOPIC]


def _would_create(context: BrokerContext, message: Message, name: str) -> bool:
    is_enabled = getattr(message, "allow_auto_topic_creation", True) and context.configs.flag(
        "auto.create.topics.enable"
    )
    return is_enabled and name not in context.image().topics


def _rejection(context: BrokerContext, request: Request, error: ErrorCode) -> Message:
    body = error_response(context, request, error)
    assert body is not None, "only Produce can have no response"
    response = read_response_body(request.api_key, request.version, b"".join(body))
    response = _with_message(response, f"{error.name.replace('_', ' ').capitalize()}.")
    if request.api_key == ApiKey.DESCRIBE_LOG_DIRS:
        return replace(response, results=())
    if request.api_key != ApiKey.METADATA:
        return response
    response = RESPONSE_FILTERS[ApiKey.DESCRIBE_CLUSTER](context, None, response)
    hidden = None if request.version >= 12 else ""  # a topic's ID must not reveal its name
    topics = [replace(topic, name=hidden) if getattr(topic, "topic_id", None) else topic for topic in response.topics]
    return replace(response, topics=tuple(topics))


def _with_message(value: Any, message: str) -> Any:
    """Set the error message next to every error code, where the schema has a field for it."""
    if isinstance(value, tuple):
        return tuple(_with_message(element, message) for element in value)
    if not is_dataclass(value) or isinstance(value, type):
        return value
    values = {field.name: _with_message(getattr(value, field.name), message) for field in fields(value)}
    if values.get("error_code") and "error_message" in values:
        values["error_message"] = message
    return replace(value, **values)


def _merged(response: Message, rejection: Message) -> Message:
    """Append the elements of a rejection to a response."""
    arrays = {
        field.name: (*(getattr(response, field.name) or ()), *added)
        for field in fields(response)
        if isinstance(added := getattr(rejection, field.name), tuple)
        and field.name not in ("brokers", "node_endpoints")
    }
    return replace(response, **arrays)
