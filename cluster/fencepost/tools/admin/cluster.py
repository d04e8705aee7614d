"""Requests of the quorum, election, feature and log directory tools. Failures raise LabError."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import METADATA_TOPIC, TopicPartition
from fencepost.protocol.wire import ApiKey
from fencepost.tools.admin.quorum_text import ControllerEndpoint, QuorumInfo, QuorumReplica
from fencepost.tools.client.protocol_client import ProtocolClient, check
from fencepost.tools.errors import failure

_SOFTWARE = {"client_software_name": "fencepost", "client_software_version": "1"}
_STREAMS_GROUP_HEARTBEAT = 88
_TIMEOUT = timedelta(seconds=30)


def describe_quorum(client: ProtocolClient) -> QuorumInfo:
    """Describe the metadata quorum, as seen by the active controller."""
    requested = [{"topic_name": METADATA_TOPIC, "partitions": [{"partition_index": 0}]}]
    response = client.send(ApiKey.DESCRIBE_QUORUM, {"topics": requested})
    error_prefix = "The quorum could not be described"
    check(response.error_code, getattr(response, "error_message", None), error_prefix)
    (part,) = response.topics[0].partitions
    check(part.error_code, getattr(part, "error_message", None), error_prefix)
    endpoints = {
        node.node_id: ControllerEndpoint(listener.name, listener.host, listener.port)
        for node in getattr(response, "nodes", ())
        for listener in node.listeners[:1]
    }
    described = client.describe_cluster()
    check(described.error_code, described.error_message, error_prefix)
    return QuorumInfo(
        described.cluster_id,
        part.leader_id,
        part.leader_epoch,
        part.high_watermark,
        tuple(_replica(voter, endpoints.get(voter.replica_id)) for voter in part.current_voters),
        tuple(_replica(observer, endpoints.get(observer.replica_id)) for observer in part.observers),
    )


def _replica(state: Any, endpoint: ControllerEndpoint | None) -> QuorumReplica:
    return QuorumReplica(
        state.replica_id,
        state.log_end_offset,
        getattr(state, "last_fetch_timestamp", -1),
        getattr(state, "last_caught_up_timestamp", -1),
        endpoint,
        getattr(state, "replica_directory_id", None),
    )


@dataclass(frozen=True, slots=True)
class Elections:
    """Election results by partition: succeeded, not needed, or failed with a reason."""

    elected: tuple[TopicPartition, ...]
    not_needed: tuple[TopicPartition, ...]
    failed: Mapping[TopicPartition, str]


def elect_leaders(client: ProtocolClient, *, unclean: bool, partitions: Sequence[TopicPartition] | None) -> Elections:
    """Trigger leader elections. `partitions=None` means all partitions."""
    by_topic: dict[str, list[int]] = {}
    for key in partitions or ():
        by_topic.setdefault(key.topic, []).append(key.partition)
    named = None
    if partitions is not None:
        named = [{"topic": topic, "partitions": tuple(numbers)} for topic, numbers in by_topic.items()]
    response = client.send(
        ApiKey.ELECT_LEADERS, {"election_type": int(unclean), "topic_partitions": named, "timeout": _TIMEOUT}
    )
    check(response.error_code, None, "The election request was rejected")
    elected, not_needed, failed = [], [], {}
    for topic in response.replica_election_results:
        for part in topic.partition_result:
            key = TopicPartition(topic.topic, part.partition_id)
            error = ErrorCode(part.error_code)
            if error is ErrorCode.NONE:
                elected.append(key)
            elif error is ErrorCode.ELECTION_NOT_NEEDED:
                not_needed.append(key)
            else:
                failed[key] = f"{error.name} {part.error_message or ''}".rstrip()
    return Elections(tuple(elected), tuple(not_needed), failed)


@dataclass(frozen=True, slots=True)
class FeatureLevels:
    """A feature's supported version range and its finalized level."""

    name: str
    oldest: int
    newest: int
    level: int
    epoch: int


def describe_features(client: ProtocolClient) -> list[FeatureLevels]:
    """Return all features, by name."""
    response = client.send(ApiKey.API_VERSIONS, _SOFTWARE)
    check(response.error_code, None, "The features could not be described")
    levels = {feature.name: feature.max_version_level for feature in response.finalized_features}
    return [
        FeatureLevels(
            feature.name,
            feature.min_version,
            feature.max_version,
            levels.get(feature.name, 0),
            response.finalized_features_epoch,
        )
        for feature in sorted(response.supported_features, key=lambda feature: str(feature.name))
    ]


def has_streams_groups(client: ProtocolClient) -> bool:
    """Whether a broker offers the API of Streams groups. A controller never does."""
    return any(api.api_key == _STREAMS_GROUP_HEARTBEAT for api in client.send(ApiKey.API_VERSIONS, _SOFTWARE).api_keys)


def update_features(
    client: ProtocolClient, levels: Mapping[str, int], upgrade_type: int, *, validate_only: bool
) -> None:
    """Update feature levels atomically."""
    updates = [
        {"feature": name, "max_version_level": level, "upgrade_type": upgrade_type} for name, level in levels.items()
    ]
    fields = {"timeout": _TIMEOUT, "feature_updates": updates, "validate_only": validate_only}
    response = client.send(ApiKey.UPDATE_FEATURES, fields)
    check(response.error_code, response.error_message, "Could not change features")
    for result in getattr(response, "results", ()):  # up to Kafka 3.9, each feature has its own result
        check(result.error_code, result.error_message, f"Could not change {result.feature}")


def describe_log_dirs(client: ProtocolClient, brokers: Sequence[int], topics: Sequence[str]) -> tuple[list[int], str]:
    """Return the IDs of the queried brokers and their log directories as Kafka's JSON. An empty filter matches all."""
    nodes = client.nodes()
    broker_ids = [node.node_id for node in nodes]
    missing = [broker for broker in brokers if broker not in broker_ids]
    if missing:
        raise failure(
            f"ERROR: The given brokers do not exist from --broker-list: {','.join(map(str, missing))}.",
            f"Current existent brokers: {','.join(map(str, broker_ids))}",
        )
    requested = [node for node in nodes if not brokers or node.node_id in brokers]
    descriptions = []
    for node in requested:
        response = client.send_to(node, ApiKey.DESCRIBE_LOG_DIRS, {"topics": None})
        check(
            getattr(response, "error_code", 0), None, f"Could not describe the log directories of broker {node.node_id}"
        )
        directories = [_directory(result, topics) for result in response.results]
        descriptions.append({"broker": node.node_id, "logDirs": directories})
    text = json.dumps({"brokers": descriptions, "version": 1}, separators=(",", ":"))
    return [node.node_id for node in requested], text


def _directory(result: Any, topics: Sequence[str]) -> dict[str, object]:
    error = ErrorCode(result.error_code)
    partitions = [
        {
            "partition": str(TopicPartition(topic.name, part.partition_index)),
            "size": part.partition_size,
            "offsetLag": part.offset_lag,
            "isFuture": part.is_future_key,
        }
        for topic in result.topics
        if not topics or topic.name in topics
        for part in topic.partitions
    ]
    return {
        "partitions": partitions,
        "error": None if error is ErrorCode.NONE else error.name,
        "logDir": result.log_dir,
    }
