"""Metadata (API 3), versions 0 to 13: brokers, topics and partition leaders.

Behavior:
- A null topic list selects all topics, and an empty list none. In version 0, an empty list selects all.
- A duplicate topic is listed once. If any topic has an ID (version 12), names are ignored. Before version 12, an ID or
  a null name fails the whole request with INVALID_REQUEST.
- An unknown topic gets UNKNOWN_TOPIC_OR_PARTITION, or UNKNOWN_TOPIC_ID if requested by ID. With
  `auto.create.topics.enable`, it is created in the background if the client allows that (always before version 4). The
  client then retries, as with Kafka.
- A partition whose leader is unknown or fenced gets LEADER_NOT_AVAILABLE. Fenced and unregistered replicas are in
  `offline_replicas` (version 5), and cause REPLICA_NOT_AVAILABLE in version 0. Replicas in an offline log directory are
  in `offline_replicas` too.
- Fenced brokers are not listed. If all are fenced, this broker lists itself while it starts, or with the safeguards.
- `controller_id` is a live broker, as in KRaft. See `describe_cluster`.

Version 1 adds racks and the controller, 2 the cluster ID, 7 leader epochs, 8 authorized operations, 10 topic IDs in
responses, and 12 topic IDs in requests.

Auto-created topics get only the broker's default configs. Encoded responses are cached until the metadata changes.
"""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.base.config.configs import SAFEGUARDS
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NO_NODE, is_legal_topic_name
from fencepost.protocol.wire import Fields, Message, decode_request, encode_response
from fencepost.rpc import controller_pb2
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.coordinator import INTERNAL_TOPICS
from fencepost.server.broker.forwarding.topic_creation import create_topics
from fencepost.server.broker.requests.request import Request, ResponseSlot
from fencepost.server.metadata import BrokerRegistration, MetadataImage, PartitionState, TopicState

TOPIC_IDS_FROM = 12
TOP_LEVEL_ERROR_FROM = 13
_TRACED_TOPICS_MAX = 20

OPERATIONS_OMITTED = -(2**31)
"""Kafka's `AUTHORIZED_OPERATIONS_OMITTED`."""

TOPIC_OPERATIONS = 0b1101_1111_1000
"""READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, DESCRIBE_CONFIGS and ALTER_CONFIGS, as a bit field of `AclOperation`.
"""

CLUSTER_OPERATIONS = 0b1_1111_1010_0000
"""CREATE, ALTER, DESCRIBE, CLUSTER_ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS and IDEMPOTENT_WRITE."""


def serve(context: BrokerContext, request: Request, slot: ResponseSlot) -> None:
    """Respond from the cache, or else from the metadata image."""
    image = context.image()
    body = bytes(request.body)
    cache_key = (request.version, body)
    encoded = context.response_cache.get(image.offset, cache_key)
    if encoded is None:
        message = decode_request(request.api_key, request.version, body)
        response, missing = handle(context, request.version, message)
        encoded = encode_response(request.api_key, request.version, response)
        if not missing:
            context.response_cache.put(image.offset, cache_key, encoded)
        elif slot.trace is not None:
            slot.trace.unknown_topics = tuple(missing[:_TRACED_TOPICS_MAX])
    slot.respond([encoded])


def handle(context: BrokerContext, version: int, message: Message) -> tuple[Fields, list[str]]:
    """Return the response, and the missing topics. Without any, it can be cached until the metadata changes."""
    image = context.image()
    error = _validate(version, message)
    if error is not ErrorCode.NONE:
        return _error_response(version, message, error), []
    topics, missing = _requested_topics(image, version, message)
    if context.allowed_apis is not None and image.offset == 0:
        # An empty broker that waits for its cluster cannot tell. Clients drop their records for an unknown topic.
        for topic in topics:
            topic["error_code"] = ErrorCode.LEADER_NOT_AVAILABLE
    may_create = getattr(message, "allow_auto_topic_creation", True)
    if may_create and context.configs.flag("auto.create.topics.enable"):
        _begin_creation(context, missing)
    operations = (
        TOPIC_OPERATIONS if getattr(message, "include_topic_authorized_operations", False) else OPERATIONS_OMITTED
    )
    for topic in topics:
        topic["topic_authorized_operations"] = operations
    response: dict[str, object] = {
        "brokers": [
            {"node_id": broker.broker_id, "host": endpoint.host, "port": endpoint.port, "rack": broker.rack}
            for broker in _listed_brokers(context, image)
            if (endpoint := broker.endpoint(context.caller.listener))
        ],
        "cluster_id": context.cluster_id,
        "controller_id": any_live_broker(image),
        "topics": topics,
    }
    if 8 <= version <= 10 and message.include_cluster_authorized_operations:
        response["cluster_authorized_operations"] = CLUSTER_OPERATIONS
    return response, missing


def _validate(version: int, message: Message) -> ErrorCode:
    """Return the top-level error for a topic ID before version 12, or for a topic with neither name nor ID."""
    for requested in message.topics or ():
        has_id = getattr(requested, "topic_id", None) is not None
        if version < TOPIC_IDS_FROM and (has_id or requested.name is None):
            return ErrorCode.INVALID_REQUEST
        if requested.name is None and not has_id:
            return ErrorCode.UNKNOWN_SERVER_ERROR  # as in Kafka
    return ErrorCode.NONE


def _error_response(version: int, message: Message, error: ErrorCode) -> Fields:
    topics = [
        {
            "error_code": error,
            "name": requested.name or "",
            "topic_id": requested.topic_id,
        }
        for requested in message.topics
    ]
    top_level = {"error_code": error} if version >= TOP_LEVEL_ERROR_FROM else {}
    return {"brokers": (), "cluster_id": None, "controller_id": NO_NODE, "topics": topics, **top_level}


def _listed_brokers(context: BrokerContext, image: MetadataImage) -> Sequence[BrokerRegistration]:
    """Return the unfenced brokers. If all are fenced, return this broker while it starts, or with the safeguards.

    Given an empty list, librdkafka drops all broker addresses and stalls for minutes. A Kafka broker does not
    cause that while it starts, because it listens only once it is unfenced.
    """
    live = [broker for broker in image.brokers.values() if not broker.fenced]
    own = image.brokers.get(context.node_id)
    if live or own is None:
        return live
    return [own] if context.is_starting() or context.configs.flag(SAFEGUARDS) else []


def any_live_broker(image: MetadataImage) -> int:
    """Return the lowest ID of an unfenced broker; -1 if there is none."""
    return min((broker.broker_id for broker in image.brokers.values() if not broker.fenced), default=NO_NODE)


def _requested_topics(
    image: MetadataImage, version: int, message: Message
) -> tuple[list[dict[str, object]], list[str]]:
    """Return the topics of the response and the names of those that could be created."""
    if message.topics is None or (version == 0 and not message.topics):
        return [_topic(image, topic, version) for topic in image.topics.values()], []
    entries: list[dict[str, object]] = []
    missing: list[str] = []
    ids = dict.fromkeys(
        requested.topic_id for requested in message.topics if getattr(requested, "topic_id", None) is not None
    )
    for topic_id in ids:
        topic = image.topic_by_id(topic_id)
        if topic is not None:
            entries.append(_topic(image, topic, version))
        else:
            entries.append({"error_code": ErrorCode.UNKNOWN_TOPIC_ID, "name": None, "topic_id": topic_id})
    if not ids:
        for name in dict.fromkeys(requested.name for requested in message.topics):
            topic = image.topics.get(name)
            if topic is not None:
                entries.append(_topic(image, topic, version))
                continue
            error = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
            if is_legal_topic_name(name):
                missing.append(name)
            else:
                error = ErrorCode.INVALID_TOPIC_EXCEPTION
            entries.append({"error_code": error, "name": name, "is_internal": name in INTERNAL_TOPICS})
    return entries, missing


def _topic(image: MetadataImage, topic: TopicState, version: int) -> dict[str, object]:
    partitions = [partition_fields(image, number, state, version) for number, state in enumerate(topic.partitions)]
    is_internal = topic.name in INTERNAL_TOPICS
    return {"name": topic.name, "topic_id": topic.topic_id, "is_internal": is_internal, "partitions": partitions}


def partition_fields(image: MetadataImage, number: int, state: PartitionState, version: int) -> dict[str, object]:
    """Return a partition's metadata for a response of this version."""

    def is_live(node: int) -> bool:
        broker = image.brokers.get(node)
        return broker is not None and not broker.fenced

    def is_offline(node: int) -> bool:
        broker = image.brokers.get(node)
        if broker is None or broker.fenced:
            return True
        return bool(state.directories) and not broker.has_online_directory(state.directory_of(node))

    has_leader = state.has_leader and is_live(state.leader)
    error = ErrorCode.NONE
    replicas, isr = state.replicas, state.isr
    if version == 0:  # version 0 clients fail on replicas that are not in the broker list
        replicas, isr = (tuple(filter(is_live, nodes)) for nodes in (replicas, isr))
        if len(replicas) < len(state.replicas):
            error = ErrorCode.REPLICA_NOT_AVAILABLE
    return {
        "error_code": error if has_leader else ErrorCode.LEADER_NOT_AVAILABLE,
        "partition_index": number,
        "leader_id": state.leader if has_leader else NO_NODE,
        "leader_epoch": state.leader_epoch,
        "replica_nodes": replicas,
        "isr_nodes": isr,
        "offline_replicas": tuple(filter(is_offline, state.replicas)),
    }


def _begin_creation(context: BrokerContext, names: Sequence[str]) -> None:
    """Create topics in the background, except those that are already being created.

    This broker's defaults apply, not the controller's (Kafka: `DefaultAutoTopicCreationManager`).
    """
    partitions, factor = map(context.configs.integer, ("num.partitions", "default.replication.factor"))
    topics = []
    for name in names:
        if name in context.topics_in_creation:
            continue
        context.topics_in_creation[name] = None  # set now: another request may arrive before the task starts
        internal = INTERNAL_TOPICS.get(name)
        if internal is None:
            topics.append(controller_pb2.NewTopic(name=name, partitions=partitions, replication_factor=factor))
        else:
            topics.append(internal.creation(context.configs, context.image()))
    if topics:
        context.spawn(create_topics(context, topics))
