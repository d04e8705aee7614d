"""Requests of the `topics` command."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Any
from uuid import UUID

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition, id_text
from fencepost.protocol.wire import ApiKey, Fields
from fencepost.tools.admin.configs import DEFAULT_SOURCE, ConfigCalls, Entity
from fencepost.tools.admin.topic_text import PartitionFacts, TopicFacts
from fencepost.tools.client.protocol_client import ProtocolClient, check, check_result

_RESPONSE_PARTITION_LIMIT = 2000  # per response, as in Kafka's tool

ERROR_PREFIX = "Error while executing topic command "

_VERSIONS = {ApiKey.CREATE_TOPICS: 5, ApiKey.CREATE_PARTITIONS: 2, ApiKey.DELETE_TOPICS: 4}
"""The newest versions in which a broker delays a request over its mutation quota instead of rejecting it (KIP-599)."""

_BACKOFF_S = 0.25
_DEFAULT = -1  # the broker's number of partitions or replicas, or that of the assignment
_BROKER_TIMEOUT_SHARE = 0.9  # the broker times out first, and reports why


def create_topic(
    client: ProtocolClient,
    name: str,
    partitions: int | None,
    replication_factor: int | None,
    assignment: Sequence[Sequence[int]] | None,
    *,
    configs: Mapping[str, str],
    if_not_exists: bool,
    broker_wait_s: float = 0,
) -> bool:
    """Create a topic. Return False if it already exists and `if_not_exists` is set. Raises LabError.

    It retries for `broker_wait_s` while the cluster has too few brokers.
    """
    topic = {
        "name": name,
        "num_partitions": _DEFAULT if assignment else partitions or _DEFAULT,
        "replication_factor": _DEFAULT if assignment else replication_factor or _DEFAULT,
        "assignments": [{"partition_index": index, "broker_ids": ids} for index, ids in enumerate(assignment or ())],
        "configs": [{"name": key, "value": value} for key, value in configs.items()],
    }
    is_new = _lookup_errors(client, [name]) == {ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}
    deadline_s = time.monotonic() + broker_wait_s
    while True:
        (result,) = _mutate(client, ApiKey.CREATE_TOPICS, {"topics": [topic], "validate_only": False}, is_new).topics
        if result.error_code != ErrorCode.INVALID_REPLICATION_FACTOR or time.monotonic() >= deadline_s:
            break
        time.sleep(_BACKOFF_S)
    if if_not_exists and result.error_code == ErrorCode.TOPIC_ALREADY_EXISTS:
        return False
    check_result(result, ERROR_PREFIX)
    return True


def delete_topics(client: ProtocolClient, names: Sequence[str]) -> None:
    """Delete topics. Raises LabError."""
    all_exist = _lookup_errors(client, names) == {ErrorCode.NONE}
    for result in _mutate(client, ApiKey.DELETE_TOPICS, {"topic_names": names}, all_exist).responses:
        check_result(result, ERROR_PREFIX)


def add_partitions(
    client: ProtocolClient, names: Sequence[str], count: int, assignment: Sequence[Sequence[int]] | None
) -> None:
    """Increase the partition count. `assignment` includes the existing partitions. Raises LabError."""
    existing = Counter(partition.topic for partition in client.leaders())
    topics = []
    for name in names:
        added = None if assignment is None else [{"broker_ids": ids} for ids in assignment[existing[name] :]]
        topics.append({"name": name, "count": count, "assignments": added})
    all_grow = all(0 < existing[name] < count for name in names)
    for result in _mutate(
        client, ApiKey.CREATE_PARTITIONS, {"topics": topics, "validate_only": False}, all_grow
    ).results:
        check_result(result, ERROR_PREFIX)


def _lookup_errors(client: ProtocolClient, names: Sequence[str]) -> set[int]:
    request = {"topics": [{"name": name} for name in names], "allow_auto_topic_creation": False}
    return {topic.error_code for topic in client.send(ApiKey.METADATA, request).topics}


def _mutate(client: ProtocolClient, api: ApiKey, request: Fields, is_needed: bool) -> Any:
    timeout = timedelta(seconds=client.timeout_s * _BROKER_TIMEOUT_SHARE)
    return client.send(api, {**request, "timeout": timeout}, max_version=_VERSIONS[api], is_needed=is_needed)


def describe_topics(client: ProtocolClient, names: Sequence[str]) -> list[TopicFacts]:
    """Fetch the topics' partitions and configs. Raises LabError."""
    if not names:
        return []
    request = {"topics": [{"name": name} for name in names], "allow_auto_topic_creation": False}
    by_name = {topic.name: topic for topic in client.send(ApiKey.METADATA, request).topics}
    return _with_eligible_leaders(client, [_facts(client, by_name[name]) for name in names])


def with_reassignments(client: ProtocolClient, topics: Sequence[TopicFacts]) -> list[TopicFacts]:
    """Return the topics with the replicas that reassignments are adding and removing. Raises LabError.

    The request needs an active controller. It is skipped if all replicas are in sync, which ends a reassignment.
    """
    is_in_sync = all(
        len(partition.isr) == len(partition.replicas) for topic in topics for partition in topic.partitions
    )
    if is_in_sync or not client.serves(ApiKey.LIST_PARTITION_REASSIGNMENTS):
        return list(topics)
    from fencepost.tools.admin.reassignments import ReassignmentCalls  # it loads the controller, which is slow

    moves = ReassignmentCalls(client).moves()

    def completed(topic: str, partition: PartitionFacts) -> PartitionFacts:
        move = moves.get(TopicPartition(topic, partition.partition))
        return partition if move is None else replace(partition, adding=move.adding, removing=move.removing)

    return _map_partitions(topics, completed)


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
            for described in topic.partitions:
                elr_fields = {"elr": described.eligible_leader_replicas, "last_known_elr": described.last_known_elr}
                eligible[topic.name, described.partition_index] = elr_fields
        if (rest := response.next_cursor) is None:
            break
        cursor = {"topic_name": rest.topic_name, "partition_index": rest.partition_index}

    def completed(topic: str, partition: PartitionFacts) -> PartitionFacts:
        return replace(partition, **eligible.get((topic, partition.partition), {}))

    return _map_partitions(topics, completed)


def _map_partitions(
    topics: Sequence[TopicFacts], completed: Callable[[str, PartitionFacts], PartitionFacts]
) -> list[TopicFacts]:
    return [
        replace(topic, partitions=tuple(completed(topic.name, partition) for partition in topic.partitions))
        for topic in topics
    ]


def _facts(client: ProtocolClient, topic: Any) -> TopicFacts:
    check(topic.error_code, None, ERROR_PREFIX)
    partitions = tuple(
        PartitionFacts(
            partition.partition_index,
            None if partition.leader_id < 0 else partition.leader_id,
            tuple(partition.replica_nodes),
            tuple(partition.isr_nodes),
        )
        for partition in sorted(topic.partitions, key=lambda entry: entry.partition_index)
    )
    entries = {entry.name: entry for entry in ConfigCalls(client, ERROR_PREFIX).settings(Entity("topics", topic.name))}
    changed = {name: str(entry.value) for name, entry in sorted(entries.items()) if entry.source != DEFAULT_SOURCE}
    topic_id = id_text(getattr(topic, "topic_id", None) or UUID(int=0))  # older versions of Metadata have no ID
    return TopicFacts(topic.name, topic_id, partitions, changed, int(str(entries["min.insync.replicas"].value)))


def replica_count(client: ProtocolClient, name: str) -> int:
    """Return the most replicas that a partition of a topic has, or 0 if the broker does not know the topic yet."""
    metadata = client.send(ApiKey.METADATA, {"topics": [{"name": name}], "allow_auto_topic_creation": False})
    return max((len(partition.replica_nodes) for topic in metadata.topics for partition in topic.partitions), default=0)
