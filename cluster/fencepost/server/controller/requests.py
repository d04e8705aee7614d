"""ElectLeaders (KIP-183, KIP-460) and AllocateProducerIds (KIP-730)."""

from __future__ import annotations

from collections.abc import Iterable

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc import metadata_pb2 as pb
from fencepost.server.controller.brokers import check_broker_epoch
from fencepost.server.controller.decision import ControllerResult
from fencepost.server.controller.elections import Election
from fencepost.server.controller.leadership import rules_for
from fencepost.server.controller.partition_change import change_partition
from fencepost.server.metadata import MetadataImage, PartitionState

PRODUCER_ID_BLOCK_SIZE = 1000
"""The number of producer IDs allocated to a broker at once (Kafka: `ProducerIdsBlock.PRODUCER_ID_BLOCK_SIZE`)."""

_ELECTIONS = {0: Election.PREFERRED, 1: Election.UNCLEAN}


def elect_leaders(
    image: MetadataImage, configs: Configs, request: rpc.ElectLeadersRequest
) -> ControllerResult[rpc.ElectLeadersReply]:
    """Run the requested elections. A request for all partitions omits ELECTION_NOT_NEEDED results."""
    records = []
    results = []
    for topic_partition in _requested_partitions(image, request):
        error, message, record = _elect_one(image, configs, topic_partition, request.election_type)
        if record is not None:
            records.append(record)
        if not (request.all_partitions and error is ErrorCode.ELECTION_NOT_NEEDED):
            topic, number = topic_partition
            results.append(
                rpc.ElectLeadersResult(topic=topic, partition=number, error_code=error, error_message=message)
            )
    return ControllerResult(tuple(records), rpc.ElectLeadersReply(partitions=results))


def _requested_partitions(image: MetadataImage, request: rpc.ElectLeadersRequest) -> Iterable[TopicPartition]:
    if request.all_partitions:
        return (topic_partition for topic_partition, _ in image.partitions())
    requested = (TopicPartition(entry.topic, entry.partition) for entry in request.partitions)
    return dict.fromkeys(requested)  # deduplicated, in request order


def _elect_one(
    image: MetadataImage, configs: Configs, topic_partition: TopicPartition, election_type: int
) -> tuple[ErrorCode, str, pb.MetadataRecord | None]:
    election = _ELECTIONS.get(election_type)
    if election is None:
        return ErrorCode.INVALID_REQUEST, f"Unknown election type {election_type}.", None
    partition = image.partition(topic_partition)
    if partition is None:
        return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"There is no partition {topic_partition}.", None
    if _is_election_unnecessary(partition, election):
        return ErrorCode.ELECTION_NOT_NEEDED, "Leader election not needed for topic partition.", None
    rules = rules_for(image, configs, topic_partition.topic, election=election)
    record = change_partition(topic_partition.partition, partition, rules)
    if record is None or not record.partition_change.HasField("leader"):
        if election is Election.PREFERRED:
            return ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE, "The preferred leader is not in sync.", None
        return ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE, "No replica of the partition is running.", None
    return ErrorCode.NONE, "", record


def _is_election_unnecessary(partition: PartitionState, election: Election) -> bool:
    if election is Election.PREFERRED:
        return partition.leader == partition.preferred_leader
    return partition.has_leader


def allocate_producer_ids(
    image: MetadataImage, request: rpc.AllocateProducerIdsRequest
) -> ControllerResult[rpc.AllocateProducerIdsReply]:
    """Allocate the next block of producer IDs to a broker. Raises like `check_broker_epoch`."""
    broker = check_broker_epoch(image, request.broker_id, request.broker_epoch)
    start = image.next_producer_id
    record = pb.ProducerIdsRecord(
        broker_id=broker.broker_id,
        broker_epoch=broker.broker_epoch,
        next_producer_id=start + PRODUCER_ID_BLOCK_SIZE,
    )
    reply = rpc.AllocateProducerIdsReply(producer_id_start=start, producer_id_len=PRODUCER_ID_BLOCK_SIZE)
    return ControllerResult((pb.MetadataRecord(producer_ids=record),), reply)
