"""Plans, requests and output of `reassign-partitions` (Kafka: `ReassignPartitionsCommand`)."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from random import Random

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NodeId, TopicPartition
from fencepost.protocol.wire import ApiKey
from fencepost.server.controller.placement import UsableBroker, place_replicas
from fencepost.tools.admin.directory_moves import ANY_DIRECTORY, Directories, Replica
from fencepost.tools.admin.json_files import ListFile
from fencepost.tools.client.protocol_client import ProtocolClient, check
from fencepost.tools.errors import failure

Plan = Mapping[TopicPartition, tuple[int, ...]]

_PLAN = ListFile(
    "reassignment",
    "partitions",
    'Expected format: {"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1,2]}]}; '
    "--generate writes one.",
)
_TOPICS = ListFile("list of topics", "topics", 'Expected format: {"version":1,"topics":[{"topic":"orders"}]}.')


@dataclass(frozen=True, slots=True)
class PartitionReassignment:
    """A reassignment in progress."""

    replicas: tuple[int, ...]
    adding: tuple[int, ...]
    removing: tuple[int, ...]


def read_plan(path: Path) -> dict[TopicPartition, tuple[int, ...]]:
    """Read a reassignment plan. Raises LabError (usage) if it is invalid."""
    plan: dict[TopicPartition, tuple[int, ...]] = {}
    for row in _PLAN.rows(path):
        key = TopicPartition(*_PLAN.partition(row))
        given = row.content.get("replicas")
        if not isinstance(given, list) or not all(type(node) is int and node >= 0 for node in given):
            raise _PLAN.error(row.origin, f'the "replicas" of {key} are not a list of broker IDs, such as [1, 2]')
        replicas = tuple(given)
        if key in plan:
            raise _PLAN.error(row.origin, f"{key} is listed twice")
        if not replicas or len({*replicas}) < len(replicas):
            raise _PLAN.error(row.origin, f"{key} has no replicas, or one of them twice")
        plan[key] = replicas
    return plan


def read_directories(path: Path) -> dict[Replica, str]:
    """Read the log directories that a valid plan names. Raises LabError (usage)."""
    directories: dict[Replica, str] = {}
    for row in _PLAN.rows(path):
        key, replicas = TopicPartition(*_PLAN.partition(row)), row.content["replicas"]
        given = row.content.get("log_dirs")
        if given is None:
            continue
        if (
            not isinstance(given, list)
            or len(given) != len(replicas)
            or not all(type(directory) is str for directory in given)
        ):
            raise _PLAN.error(row.origin, f'the "log_dirs" of {key} need a path or "any" for each of its replicas')
        directories |= {
            Replica(node, key): directory
            for node, directory in zip(replicas, given, strict=True)
            if directory != ANY_DIRECTORY
        }
    return directories


def read_topics(path: Path) -> list[str]:
    """Read which topics to move. Raises LabError (usage)."""
    return [_TOPICS.topic(row) for row in _TOPICS.rows(path)]


def plan_json(plan: Plan, directories: Directories | None = None) -> str:
    """Write a plan as Kafka does, on one line."""
    partitions = [
        {
            "topic": key.topic,
            "partition": key.partition,
            "replicas": list(replicas),
            "log_dirs": [(directories or {}).get(Replica(node, key), ANY_DIRECTORY) for node in replicas],
        }
        for key, replicas in sorted(plan.items())
    ]
    return json.dumps({"version": 1, "partitions": partitions}, separators=(",", ":"))


class ReassignmentCalls:
    """The tool's requests to the brokers. All methods raise LabError."""

    def __init__(self, client: ProtocolClient) -> None:
        self._client = client

    def current(self, topics: Sequence[str]) -> dict[TopicPartition, tuple[int, ...]]:
        """Return the replicas of topics. A topic that does not exist is an error."""
        response = self._client.send(
            ApiKey.METADATA, {"topics": [{"name": name} for name in topics], "allow_auto_topic_creation": False}
        )
        assignments: dict[TopicPartition, tuple[int, ...]] = {}
        for topic in response.topics:
            check(topic.error_code, f"topic {topic.name}", "The partitions could not be described")
            for part in topic.partitions:
                assignments[TopicPartition(topic.name, part.partition_index)] = tuple(part.replica_nodes)
        return assignments

    def moves(self) -> dict[TopicPartition, PartitionReassignment]:
        """Return the reassignments in progress."""
        response = self._client.send(
            ApiKey.LIST_PARTITION_REASSIGNMENTS, {"timeout": timedelta(seconds=30), "topics": None}
        )
        check(response.error_code, response.error_message, "The reassignments could not be listed")
        return {
            TopicPartition(topic.name, part.partition_index): PartitionReassignment(
                tuple(part.replicas), tuple(part.adding_replicas), tuple(part.removing_replicas)
            )
            for topic in response.topics
            for part in topic.partitions
        }

    def check_plan(self, plan: Plan, current: Plan) -> None:
        """Reject a plan with an unknown partition or broker. The controller would still start its other moves."""
        if missing := sorted(plan.keys() - current.keys()):
            cause = f"There is no partition {', '.join(map(str, missing))}."
            raise failure(cause, "Correct the plan. `fencepost topics --describe` shows the partitions.")
        if not self._client.serves(ApiKey.DESCRIBE_CLUSTER):
            return
        response = self._client.send(ApiKey.DESCRIBE_CLUSTER, {"endpoint_type": 1, "include_fenced_brokers": True})
        check(response.error_code, response.error_message, "The brokers could not be listed")
        broker_ids = sorted(broker.broker_id for broker in response.brokers)
        for key, replicas in sorted(plan.items()):
            if unknown := {*replicas} - {*broker_ids}:
                remedy = f"The brokers are {', '.join(map(str, broker_ids))}."
                raise failure(f"Unknown broker id {min(unknown)} for {key}.", remedy)

    def alter(self, wanted: Mapping[TopicPartition, tuple[int, ...] | None]) -> dict[TopicPartition, str]:
        """Start reassignments, or cancel those whose replicas are None. Return the errors by partition."""
        topics: dict[str, list[dict[str, object]]] = {}
        for key, replicas in sorted(wanted.items()):
            topics.setdefault(key.topic, []).append({"partition_index": key.partition, "replicas": replicas})
        rows = [{"name": topic, "partitions": parts} for topic, parts in topics.items()]
        cancelled = {key for key, replicas in wanted.items() if replicas is None}
        cancels_active = bool(cancelled) and cancelled.issubset(self.moves())
        request = {"timeout": timedelta(seconds=30), "topics": rows}
        response = self._client.send(ApiKey.ALTER_PARTITION_REASSIGNMENTS, request, is_needed=cancels_active)
        check(response.error_code, response.error_message, "The reassignment was rejected")
        return {
            TopicPartition(topic.name, part.partition_index): part.error_message or ErrorCode(part.error_code).name
            for topic in response.responses
            for part in topic.partitions
            if part.error_code != ErrorCode.NONE
        }

    def propose(
        self, topics: Sequence[str], brokers: Sequence[int], *, rack_aware: bool
    ) -> dict[TopicPartition, tuple[int, ...]]:
        """Generate a new assignment on the given brokers that keeps each topic's replication factor."""
        nodes = {node.node_id: node for node in self._client.nodes()}
        unavailable = [broker for broker in brokers if broker not in nodes]
        if unavailable:
            raise failure(
                f"Broker {unavailable[0]} is not available.", f"Available brokers: {', '.join(map(str, nodes))}."
            )
        usable = [
            UsableBroker(NodeId(broker), (nodes[broker].rack or "") if rack_aware else "", fenced=False)
            for broker in brokers
        ]
        plan: dict[TopicPartition, tuple[int, ...]] = {}
        current = self.current(topics)
        for topic in dict.fromkeys(topics):
            keys = [key for key in current if key.topic == topic]
            try:
                placed = place_replicas(usable, len(keys), len(current[keys[0]]), Random())
            except KafkaError as error:
                raise failure(f"{topic}: {error.message}", "Name more brokers in --broker-list.") from error
            plan.update(zip(keys, placed, strict=True))
        return plan


def verification(plan: Plan, current: Plan, moves: Mapping[TopicPartition, PartitionReassignment]) -> Iterator[str]:
    """Yield the output of `--verify`: the status of each partition in the plan."""
    yield "Status of partition reassignment:"
    for key, replicas in sorted(plan.items()):
        if key in moves:
            yield f"Reassignment of partition {key} is still in progress."
        elif key not in current:
            yield f"Reassignment of partition {key} is not known: there is no such partition."
        elif current[key] == replicas:
            yield f"Reassignment of partition {key} is completed."
        else:
            has, wants = (",".join(map(str, nodes)) for nodes in (current[key], replicas))
            yield (f"There is no active reassignment of partition {key}, but replica set is {has} rather than {wants}.")


def listing(moves: Mapping[TopicPartition, PartitionReassignment]) -> Iterator[str]:
    """Yield the output of `--list`: the reassignments in progress."""
    if not moves:
        yield "No partition reassignments found."
        return
    yield "Current partition reassignments:"
    for key, move in sorted(moves.items()):
        parts = (("replicas", move.replicas), ("adding", move.adding), ("removing", move.removing))
        texts = (f"{name}: {','.join(map(str, nodes))}." for name, nodes in parts if nodes)
        yield f"{key}: {' '.join(texts)}"
