"""Metadata (API 3), versions 0 to 13: brokers, topics and partition leaders.

Behaviour
- No topics named: all of them (version 0 says so with an empty list, later ones with null; an empty list is none).
- A topic that is named twice is told once. When ids are given, names are passed over (version 12); before version 12 a
  request with an id or without a name is INVALID_REQUEST as a whole.
- A topic that does not exist is UNKNOWN_TOPIC_OR_PARTITION, or UNKNOWN_TOPIC_ID when it is asked for by id. When the
  client allows it (before version 4 always) and `auto.create.topics.enable` is set, its creation is begun meanwhile;
  the client asks again, as it does with Kafka.
- A partition whose leader is unknown or fenced is LEADER_NOT_AVAILABLE. Fenced and unregistered replicas are in
  `offline_replicas` (version 5); version 0 says REPLICA_NOT_AVAILABLE then. Fenced brokers are not listed. When all are
  fenced, the one that answers is (departure).
- `controller_id` is some live broker, as under KRaft; see `describe_cluster`.

Version 1 adds racks and the controller, 2 the cluster id, 7 leader epochs, 8 authorized operations, 10 topic ids in
responses, 12 in requests.
Departures: the topic's configs at auto-creation are the broker's defaults only.
Encoded replies are remembered until the metadata changes.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NO_NODE
from fencepost.base.limits import TOPIC_NAME_LENGTH_MAX
from fencepost.protocol.wire import Fields, Message, decode_request, encode_response
from fencepost.rpc import controller_pb2
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.coordinator import INTERNAL_TOPICS
from fencepost.server.broker.request import Request, Slot
from fencepost.server.broker.topic_creation import create_topics
from fencepost.server.metadata import BrokerRegistration, MetadataImage, PartitionState, TopicState

TOPIC_IDS_FROM = 12
WHOLE_ERROR_FROM = 13

NOT_ASKED_FOR = -(2**31)
"""Kafka's "the authorized operations were not asked for"."""

TOPIC_OPERATIONS = 0b1101_1111_1000
"""Read, write, create, delete, alter, describe, describe configs, alter configs: bits by `AclOperation`."""

CLUSTER_OPERATIONS = 0b1_1111_1010_0000
"""Create, alter, describe, cluster action, describe configs, alter configs, idempotent write."""

_LEGAL_NAME = re.compile(r"[a-zA-Z0-9._-]+")


def serve(context: BrokerContext, request: Request, slot: Slot) -> None:
    """Answer from memory, or from the image."""
    image = context.image()
    body = bytes(request.body)
    question = (request.version, body)
    reply = context.metadata_replies.get(image.offset, question)
    if reply is None:
        message = decode_request(request.api_key, request.version, body)
        response, is_repeatable = handle(context, request.version, message)
        reply = encode_response(request.api_key, request.version, response)
        if is_repeatable:
            context.metadata_replies.put(image.offset, question, reply)
    slot.answer([reply])


def handle(context: BrokerContext, version: int, message: Message) -> tuple[Fields, bool]:
    """Return the response, and whether the same question has the same answer until the metadata changes."""
    image = context.image()
    error = _refusal_of(version, message)
    if error is not ErrorCode.NONE:
        return _refused(version, message, error), True
    topics, missing = _topics_asked_for(image, version, message)
    may_create = getattr(message, "allow_auto_topic_creation", True)
    if may_create and context.configs.flag("auto.create.topics.enable"):
        _begin_creation(context, missing)
    operations = TOPIC_OPERATIONS if getattr(message, "include_topic_authorized_operations", False) else NOT_ASKED_FOR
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
    return response, not missing


def _refusal_of(version: int, message: Message) -> ErrorCode:
    """Return what is wrong with a request as a whole: a topic with an id too early, or with neither name nor id."""
    for asked in message.topics or ():
        has_id = getattr(asked, "topic_id", None) is not None
        if version < TOPIC_IDS_FROM and (has_id or asked.name is None):
            return ErrorCode.INVALID_REQUEST
        if asked.name is None and not has_id:
            return ErrorCode.UNKNOWN_SERVER_ERROR  # as Kafka answers
    return ErrorCode.NONE


def _refused(version: int, message: Message, error: ErrorCode) -> Fields:
    topics = [
        {
            "error_code": error,
            "name": asked.name or "",
            "topic_id": asked.topic_id,
        }
        for asked in message.topics
    ]
    whole = {"error_code": error} if version >= WHOLE_ERROR_FROM else {}
    return {"brokers": (), "cluster_id": None, "controller_id": NO_NODE, "topics": topics, **whole}


def _listed_brokers(context: BrokerContext, image: MetadataImage) -> Sequence[BrokerRegistration]:
    """Return the brokers that are not fenced; when all are, the one that answers.

    librdkafka forgets every address when no broker is listed, and stands still for minutes.
    """
    live = [broker for broker in image.brokers.values() if not broker.fenced]
    own = image.brokers.get(context.node_id)
    return live if live or own is None else [own]


def any_live_broker(image: MetadataImage) -> int:
    """Return the lowest id of a broker that is not fenced, -1 when there is none."""
    return min((broker.broker_id for broker in image.brokers.values() if not broker.fenced), default=NO_NODE)


def _topics_asked_for(
    image: MetadataImage, version: int, message: Message
) -> tuple[list[dict[str, object]], list[str]]:
    """Return the topics of the response and the names of those that could be created."""
    if message.topics is None or (version == 0 and not message.topics):
        return [_topic(image, topic, version) for topic in image.topics.values()], []
    found: list[dict[str, object]] = []
    missing: list[str] = []
    ids = dict.fromkeys(asked.topic_id for asked in message.topics if getattr(asked, "topic_id", None) is not None)
    for topic_id in ids:
        topic = image.topic_by_id(topic_id)
        if topic is not None:
            found.append(_topic(image, topic, version))
        else:
            found.append({"error_code": ErrorCode.UNKNOWN_TOPIC_ID, "name": None, "topic_id": topic_id})
    for name in dict.fromkeys(asked.name for asked in message.topics) if not ids else ():
        topic = image.topics.get(name)
        if topic is not None:
            found.append(_topic(image, topic, version))
            continue
        error = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        if is_legal_topic_name(name):
            missing.append(name)
        else:
            error = ErrorCode.INVALID_TOPIC_EXCEPTION
        found.append({"error_code": error, "name": name, "is_internal": name in INTERNAL_TOPICS})
    return found, missing


def is_legal_topic_name(name: str | None) -> bool:
    """Whether Kafka accepts a topic of that name (`Topic.validate`)."""
    return bool(name and len(name) <= TOPIC_NAME_LENGTH_MAX and name not in (".", "..") and _LEGAL_NAME.fullmatch(name))


def _topic(image: MetadataImage, topic: TopicState, version: int) -> dict[str, object]:
    partitions = [partition_fields(image, number, state, version) for number, state in enumerate(topic.partitions)]
    is_internal = topic.name in INTERNAL_TOPICS
    return {"name": topic.name, "topic_id": topic.topic_id, "is_internal": is_internal, "partitions": partitions}


def partition_fields(image: MetadataImage, number: int, state: PartitionState, version: int) -> dict[str, object]:
    """Return what a client of that version is told of a partition."""

    def is_live(node: int) -> bool:
        broker = image.brokers.get(node)
        return broker is not None and not broker.fenced

    has_leader = state.has_leader and is_live(state.leader)
    error = ErrorCode.NONE
    replicas, isr = state.replicas, state.isr
    if version == 0:  # such clients cannot cope with replicas that are not in the list of brokers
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
        "offline_replicas": tuple(node for node in state.replicas if not is_live(node)),
    }


def _begin_creation(context: BrokerContext, names: Sequence[str]) -> None:
    """Have topics created beside the requests, unless that is being done already."""
    topics = []
    for name in names:
        if name in context.topics_in_creation:
            continue
        context.topics_in_creation[name] = None  # at once: others may ask before the work begins
        internal = INTERNAL_TOPICS.get(name)
        if internal is None:
            topics.append(controller_pb2.NewTopic(name=name, partitions=-1, replication_factor=-1))
        else:
            topics.append(internal.creation(context.configs, context.image()))
    if topics:
        context.spawn(_create(context, topics))


async def _create(context: BrokerContext, topics: Sequence[controller_pb2.NewTopic]) -> None:
    await create_topics(context, topics)
