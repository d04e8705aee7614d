"""Names an entry of the metadata log for what it does, such as `orders-0: leader #3`.

A summary has no config value, user name or credential, because it leaves the node in its trace. `#3` is a node ID.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from itertools import groupby, islice
from uuid import UUID

from fencepost.base.ids import NO_NODE, TopicId, is_internal_topic
from fencepost.rpc import metadata_pb2 as pb
from fencepost.server.metadata.image import TOPIC_RESOURCE

_CHANGES_MAX = 3

_FIXED_TEXTS = {
    "config": "change a config",
    "producer_ids": "reserve producer IDs",
    "feature_level": "set feature levels",
    "no_op": "no change",
    "client_quota": "change a quota",
    "user_scram_credential": "set a password",
    "remove_user_scram_credential": "remove a password",
    "access_control_entry": "add an ACL",
    "remove_access_control_entry": "remove an ACL",
}


def summarize(data: bytes, topic_names: Mapping[TopicId, str]) -> str:
    """Return the first few changes of a serialized batch."""
    changes = _changes(pb.MetadataBatch.FromString(data).records, topic_names)
    texts = [text for text, _ in islice(groupby(changes), _CHANGES_MAX + 1)]
    if len(texts) > _CHANGES_MAX:
        texts[-1] = "and more"
    return "; ".join(texts)


def _changes(records: Iterable[pb.MetadataRecord], topic_names: Mapping[TopicId, str]) -> Iterator[str]:
    def topic(topic_id: bytes) -> str:
        return topic_names.get(UUID(bytes=topic_id), "(unknown topic)")

    creates_topics = changes_internal_topics = False
    for record in records:
        match kind := record.WhichOneof("record"):
            case "topic":
                creates_topics = True
                yield f"create topic {record.topic.name}"
            case "partition" | "config" if creates_topics:
                continue
            case "partition":
                yield f"add partitions to {topic(record.partition.topic_id)}"
            case "partition_change" if is_internal_topic(topic(record.partition_change.topic_id)):
                changes_internal_topics = True  # their many partitions would hide those of the user's topics
            case "partition_change":
                change = record.partition_change
                yield f"{topic(change.topic_id)}-{change.partition_id}: {_partition_change(change)}"
            case "remove_topic":
                yield f"delete topic {topic(record.remove_topic.topic_id)}"
            case "register_broker":
                yield f"register #{record.register_broker.broker_id}"
            case "unregister_broker":
                yield f"unregister #{record.unregister_broker.broker_id}"
            case "broker_registration_change":
                yield _broker_change(record.broker_registration_change)
            case "config" if record.config.resource_type == TOPIC_RESOURCE:
                yield f"{record.config.resource_name}: change {record.config.name}"
            case _:
                yield _FIXED_TEXTS[kind or "no_op"]
    if changes_internal_topics:
        yield "update internal topics"


def _partition_change(change: pb.PartitionChangeRecord) -> str:
    if change.HasField("leader"):
        return "no leader" if change.leader == NO_NODE else f"leader #{change.leader}"
    if change.HasField("replicas"):
        return f"replicas {_nodes(change.replicas)}"
    if change.HasField("isr"):
        return f"ISR {_nodes(change.isr)}"
    return "assign a log directory" if change.HasField("directory") else "update"


def _broker_change(change: pb.BrokerRegistrationChangeRecord) -> str:
    if change.HasField("fenced"):
        return f"{'fence' if change.fenced else 'unfence'} #{change.broker_id}"
    return f"#{change.broker_id} {'shuts down' if change.in_controlled_shutdown else 'loses a log directory'}"


def _nodes(replicas: pb.Replicas) -> str:
    return ", ".join(f"#{node_id}" for node_id in replicas.ids) or "empty"
