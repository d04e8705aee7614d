"""Requests of the `topics` command. Descriptions use the protocol client, because librdkafka omits the ELR."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any
from uuid import UUID

from fencepost.base.ids import id_text
from fencepost.protocol.wire import ApiKey, Fields
from fencepost.tools.admin.configs import DEFAULT_SOURCE, ConfigCalls, Entity
from fencepost.tools.admin.topic_text import PartitionFacts, TopicFacts
from fencepost.tools.client.protocol_client import ProtocolClient, check
from fencepost.tools.errors import kafka_errors

if TYPE_CHECKING:
    from confluent_kafka.admin import AdminClient

_RESPONSE_PARTITION_LIMIT = 2000  # per response, as in Kafka's tool

DOING = "Error while executing topic command "


class TopicCalls:
    """Blocking topic requests that time out after `timeout_ms`. All methods raise LabError."""

    def __init__(self, admin: AdminClient, timeout_ms: int) -> None:
        self._admin = admin
        self._timeout_s = timeout_ms / 1000

    def names(self) -> list[str]:
        """Return all topics."""
        with kafka_errors(DOING):
            return [str(name) for name in self._admin.list_topics(timeout=self._timeout_s).topics]

    def create(
        self,
        name: str,
        partitions: int | None,
        replication_factor: int | None,
        assignment: Sequence[Sequence[int]] | None,
        configs: dict[str, str],
        *,
        if_not_exists: bool,
    ) -> bool:
        """Create a topic. Return False if it already exists and `if_not_exists` is set."""
        from confluent_kafka import KafkaError, KafkaException
        from confluent_kafka.admin import NewTopic

        shape: dict[str, Any] = {"num_partitions": partitions or -1, "replication_factor": replication_factor or -1}
        if assignment is not None:
            shape = {"num_partitions": len(assignment), "replica_assignment": [list(each) for each in assignment]}
        with kafka_errors(DOING):
            future = self._admin.create_topics([NewTopic(name, config=configs, **shape)], **self._timeouts())[name]
            try:
                future.result()
            except KafkaException as error:
                if if_not_exists and error.args[0].code() == KafkaError.TOPIC_ALREADY_EXISTS:
                    return False
                raise
        return True

    def delete(self, names: Sequence[str]) -> None:
        """Delete topics."""
        with kafka_errors(DOING):
            for future in self._admin.delete_topics(list(names), **self._timeouts()).values():
                future.result()

    def add_partitions(self, names: Sequence[str], count: int, assignment: Sequence[Sequence[int]] | None) -> None:
        """Increase the partition count. `assignment` covers all partitions; the existing ones are skipped."""
        from confluent_kafka.admin import NewPartitions

        with kafka_errors(DOING):
            topics = self._admin.list_topics(timeout=self._timeout_s).topics
        wanted = []
        for name in names:
            existing = len(topics[name].partitions) if name in topics else 0
            added = None if assignment is None else [list(each) for each in assignment[existing:]]
            shape = {} if added is None else {"replica_assignment": added}
            wanted.append(NewPartitions(name, count, **shape))
        with kafka_errors(DOING):
            for future in self._admin.create_partitions(wanted, **self._timeouts()).values():
                future.result()

    def _timeouts(self) -> dict[str, float]:
        return {"operation_timeout": self._timeout_s, "request_timeout": self._timeout_s}


def describe_topics(client: ProtocolClient, names: Sequence[str]) -> list[TopicFacts]:
    """Fetch the topics' partitions and configs. Raises LabError."""
    if not names:
        return []
    request = {"topics": [{"name": name} for name in names], "allow_auto_topic_creation": False}
    found = {topic.name: topic for topic in client.send(ApiKey.METADATA, request).topics}
    return _with_eligible_leaders(client, [_facts(client, found[name]) for name in names])


def _with_eligible_leaders(client: ProtocolClient, topics: Sequence[TopicFacts]) -> list[TopicFacts]:
    """Return the topics with each partition's ELR (KIP-966), if the brokers support it."""
    if not client.serves(ApiKey.DESCRIBE_TOPIC_PARTITIONS):
        return list(topics)
    request: Fields = {
        "topics": tuple({"name": topic.name} for topic in topics),
        "response_partition_limit": _RESPONSE_PARTITION_LIMIT,
    }
    eligible: dict[tuple[str, int], Mapping[str, Any]] = {}
    cursor: Fields | None = None
    while True:
        response = client.send(ApiKey.DESCRIBE_TOPIC_PARTITIONS, {**request, "cursor": cursor})
        for topic in response.topics:
            for each in topic.partitions:
                elr_fields = {"elr": each.eligible_leader_replicas, "last_known_elr": each.last_known_elr}
                eligible[topic.name, each.partition_index] = elr_fields
        if (rest := response.next_cursor) is None:
            break
        cursor = {"topic_name": rest.topic_name, "partition_index": rest.partition_index}

    def completed(topic: str, partition: PartitionFacts) -> PartitionFacts:
        return replace(partition, **eligible.get((topic, partition.partition), {}))

    return [
        replace(topic, partitions=tuple(completed(topic.name, each) for each in topic.partitions)) for topic in topics
    ]


def _facts(client: ProtocolClient, topic: Any) -> TopicFacts:
    check(topic.error_code, None, DOING)
    partitions = tuple(
        PartitionFacts(
            each.partition_index,
            None if each.leader_id < 0 else each.leader_id,
            tuple(each.replica_nodes),
            tuple(each.isr_nodes),
        )
        for each in sorted(topic.partitions, key=lambda each: each.partition_index)
    )
    entries = {entry.name: entry for entry in ConfigCalls(client, DOING).settings(Entity("topics", topic.name))}
    changed = {name: str(entry.value) for name, entry in sorted(entries.items()) if entry.source != DEFAULT_SOURCE}
    topic_id = id_text(getattr(topic, "topic_id", None) or UUID(int=0))  # older versions of Metadata have no ID
    return TopicFacts(topic.name, topic_id, partitions, changed, int(str(entries["min.insync.replicas"].value)))
