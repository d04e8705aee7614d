"""Removes from a response what the client may not describe, and fills in its authorized operations."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import fields, replace
from functools import partial
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.security.acls import CLUSTER_NAME, Operation, Resource
from fencepost.protocol.wire import ApiKey, Message
from fencepost.protocol.wire.schema import default_of
from fencepost.server.broker.apis.metadata import OPERATIONS_OMITTED
from fencepost.server.broker.context import BrokerContext

_DENIED = ErrorCode.TOPIC_AUTHORIZATION_FAILED
_NAME_FIELDS = ("name", "topic", "topic_name", "group_id", "transactional_id")


def resource_name(context: BrokerContext, item: Any) -> str | None:
    """Return the name of the resource that an array element refers to; None for an unknown topic ID."""
    if isinstance(item, str):
        return item
    # Handlers prefer the ID, so a permitted name must not stand in for the ID of another topic.
    topic_id = getattr(item, "topic_id", None)
    if topic_id is not None and topic_id in context.image().topic_names:
        return context.image().topic_names[topic_id]
    return next((name for field in _NAME_FIELDS if (name := getattr(item, field, None)) is not None), None)


def _may_describe(context: BrokerContext, item: Any, resource: Resource = Resource.TOPIC) -> bool:
    name = resource_name(context, item)
    return name is None or context.is_authorized(Operation.DESCRIBE, resource, name)


def _visible(context: BrokerContext, parent: Any, field: str, resource: Resource = Resource.TOPIC) -> Any:
    items = tuple(item for item in getattr(parent, field) if _may_describe(context, item, resource))
    return replace(parent, **{field: items})


def _blank(item: Any, keep: Iterable[str], **values: Any) -> Any:
    """Return an element with default values in all fields but the given ones."""
    return replace(item, **{field.name: default_of(field) for field in fields(item) if field.name not in keep} | values)


def _with_operations(context: BrokerContext, item: Any, field: str, resource: Resource) -> Any:
    possible = getattr(item, field, OPERATIONS_OMITTED)
    name = CLUSTER_NAME if resource is Resource.CLUSTER else resource_name(context, item)
    if possible == OPERATIONS_OMITTED or name is None:
        return item
    allowed = sum(
        1 << operation
        for operation in Operation
        if possible >> operation & 1 and context.is_authorized(operation, resource, name)
    )
    return replace(item, **{field: allowed if context.is_authorized(Operation.DESCRIBE, resource, name) else 0})


def _cluster(context: BrokerContext, _: Message, response: Message) -> Message:
    return _with_operations(context, response, "cluster_authorized_operations", Resource.CLUSTER)


def _topics(context: BrokerContext, request: Message, response: Message) -> Message:
    topics = _visible(context, response, "topics").topics
    topics = tuple(_with_operations(context, topic, "topic_authorized_operations", Resource.TOPIC) for topic in topics)
    return _cluster(context, request, replace(response, topics=topics))


def _created_topics(context: BrokerContext, _: Message, response: Message) -> Message:
    def filtered(topic: Any) -> Any:
        has_configs = topic.error_code == ErrorCode.NONE and hasattr(topic, "configs")
        if not has_configs or context.is_authorized(Operation.DESCRIBE_CONFIGS, Resource.TOPIC, topic.name):
            return topic
        return replace(topic, configs=(), num_partitions=-1, replication_factor=-1, topic_config_error_code=_DENIED)

    return replace(response, topics=tuple(map(filtered, response.topics)))


def _listed_groups(context: BrokerContext, _: Message, response: Message) -> Message:
    sees_all = context.is_authorized(Operation.DESCRIBE, Resource.CLUSTER)
    return response if sees_all else _visible(context, response, "groups", Resource.GROUP)


def _described_groups(context: BrokerContext, _: Message, response: Message) -> Message:
    def filtered(group: Any) -> Any:
        assignments = [
            getattr(member, name, None) for member in group.members for name in ("assignment", "target_assignment")
        ]
        if all(
            _may_describe(context, topic)
            for assignment in assignments
            if assignment
            for topic in assignment.topic_partitions
        ):
            return _with_operations(context, group, "authorized_operations", Resource.GROUP)
        message = "The group is assigned topics that this client may not describe."
        return _blank(group, ["group_id"], error_code=_DENIED, error_message=message)

    return replace(response, groups=tuple(map(filtered, response.groups)))


def _offsets(context: BrokerContext, request: Message, response: Message, *, unknown: Mapping[str, Any]) -> Message:
    """A topic that was requested gets an error: omitting it would look like "no offset" and cause a reset."""
    if not hasattr(response, "groups"):
        return _visible(context, response, "topics")  # requested topics were already checked

    def filtered(topic: Any) -> Any:
        if _may_describe(context, topic):
            return topic
        partitions = tuple(
            _blank(partition, ["partition_index"], error_code=_DENIED, **unknown) for partition in topic.partitions
        )
        identifier = next(name for name in ("name", "topic_name", "topic_id") if hasattr(topic, name))
        return _blank(topic, [identifier], partitions=partitions)

    all_topics = [group.group_id for group in request.groups if group.topics is None]
    groups = [
        _visible(context, group, "topics") if group.group_id in all_topics else group for group in response.groups
    ]
    return replace(
        response, groups=tuple(replace(group, topics=tuple(map(filtered, group.topics))) for group in groups)
    )


def _listed_transactions(context: BrokerContext, _: Message, response: Message) -> Message:
    return _visible(context, response, "transaction_states", Resource.TRANSACTIONAL_ID)


def _described_transactions(context: BrokerContext, _: Message, response: Message) -> Message:
    states = tuple(_visible(context, state, "topics") for state in response.transaction_states)
    return replace(response, transaction_states=states)


RESPONSE_FILTERS: Mapping[int, Callable[[BrokerContext, Message, Message], Message]] = {
    ApiKey.CONSUMER_GROUP_DESCRIBE: _described_groups,
    ApiKey.CREATE_TOPICS: _created_topics,
    ApiKey.DESCRIBE_CLUSTER: _cluster,
    ApiKey.DESCRIBE_GROUPS: _described_groups,
    ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS: partial(
        _offsets, unknown={"start_offset": -1, "error_message": "Topic authorization failed."}
    ),
    ApiKey.DESCRIBE_TOPIC_PARTITIONS: _topics,
    ApiKey.DESCRIBE_TRANSACTIONS: _described_transactions,
    ApiKey.LIST_GROUPS: _listed_groups,
    ApiKey.LIST_TRANSACTIONS: _listed_transactions,
    ApiKey.METADATA: _topics,
    ApiKey.OFFSET_FETCH: partial(_offsets, unknown={"committed_offset": -1, "metadata": ""}),
    ApiKey.SHARE_GROUP_DESCRIBE: _described_groups,
}
"""By API key. Each takes the request and its response."""
