"""AlterPartitionReassignments (API 45), versions 0 and 1: start or cancel partition reassignments (KIP-455).

Each partition has an ordered list of target replicas, with the preferred leader first. Null cancels the reassignment in
progress. Success means that the reassignment has started. It completes when all new replicas are in the ISR, and then
disappears from ListPartitionReassignments. Version 1 can forbid a change of the replication factor.

The controller handles each partition separately. With the safeguards, the response waits until this broker has applied
the new metadata.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import TopicPartition
from fencepost.protocol.wire import Fields, Message
from fencepost.rpc import controller_pb2, metadata_pb2
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.controller_calls import call_controller, milliseconds, wait_until_applied
from fencepost.server.metadata import MetadataImage

Target = tuple[int, ...] | None
"""A partition's target replicas; None cancels its reassignment."""


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    timeout_ms = milliseconds(message.timeout)
    allows = getattr(message, "allow_replication_factor_change", True)
    common_fields: Fields = {"allow_replication_factor_change": allows} if version >= 1 else {}
    if not message.topics:
        return {**common_fields, "error_message": "", "responses": ()}
    requested: list[tuple[TopicPartition, Target]] = [
        (TopicPartition(topic.name, part.partition_index), part.replicas)
        for topic in message.topics
        for part in topic.partitions
    ]
    request = controller_pb2.AlterPartitionReassignmentsRequest(
        partitions=[_reassignment(key, target) for key, target in requested], allow_replication_factor_change=allows
    )
    try:
        response = await call_controller(context, "AlterPartitionReassignments", request, timeout_ms)
    except KafkaError as error:
        failure = {"error_code": error.code, "error_message": error.message}
        partitions = [
            {
                "name": topic.name,
                "partitions": [{"partition_index": part.partition_index, **failure} for part in topic.partitions],
            }
            for topic in message.topics
        ]
        return {**common_fields, **failure, "responses": partitions}
    outcomes = {TopicPartition(result.topic, result.partition): result for result in response.partitions}
    started = [(key, target) for key, target in requested if outcomes[key].error_code == ErrorCode.NONE]
    await wait_until_applied(context, lambda image: _is_applied(image, started), timeout_ms)
    by_topic: dict[str, list[Fields]] = {}
    for key, result in outcomes.items():
        by_topic.setdefault(key.topic, []).append(
            {
                "partition_index": key.partition,
                "error_code": ErrorCode(result.error_code),
                "error_message": result.error_message or None,
            }
        )
    responses = [{"name": topic, "partitions": partitions} for topic, partitions in by_topic.items()]
    return {**common_fields, "error_message": None, "responses": responses}


def _reassignment(key: TopicPartition, target: Target) -> controller_pb2.PartitionReassignment:
    replicas = None if target is None else metadata_pb2.Replicas(ids=target)
    return controller_pb2.PartitionReassignment(topic=key.topic, partition=key.partition, target=replicas)


def _is_applied(image: MetadataImage, started: list[tuple[TopicPartition, Target]]) -> bool:
    """Whether the image shows these reassignments as started or complete. Deleted partitions are ignored."""
    for key, target in started:
        state = image.partition(key)
        if state is None:
            continue
        if target is None and (state.adding_replicas or state.removing_replicas):
            return False
        if target is not None and state.replicas[: len(target)] != tuple(target):
            return False
    return True
