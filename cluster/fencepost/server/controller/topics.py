"""Creates, expands and deletes topics. The topics of a request succeed or fail independently."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from uuid import UUID

from fencepost.base.config.configs import TOPIC_DEFINITIONS, Configs, check_config, check_together
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import METADATA_TOPIC, NodeId, TopicId, check_topic_name
from fencepost.base.limits import PARTITIONS_PER_CLUSTER_MAX, PARTITIONS_PER_TOPIC_MAX
from fencepost.base.ports import Rng
from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc import metadata_pb2 as pb
from fencepost.server.controller.decision import ControllerResult, topic_settings, validating_release
from fencepost.server.controller.placement import PLACEMENT, Placer, Replicas, usable_brokers
from fencepost.server.metadata import (
    TOPIC_RESOURCE,
    MetadataImage,
    PartitionState,
    TopicState,
    config_record,
    partition_record,
)

Records = list[pb.MetadataRecord]


def create_topics(
    image: MetadataImage,
    configs: Configs,
    request: rpc.CreateTopicsRequest,
    rng: Rng,
    shutting_down: Collection[NodeId] = (),
) -> ControllerResult[rpc.CreateTopicsReply]:
    """Create each valid topic. With `validate_only`, return the results but no records."""
    records: Records = []
    results = []
    counts = Counter(topic.name for topic in request.topics)
    # Names that differ only in '.' and '_' would collide in Kafka's metrics, so the later one is rejected.
    taken = {collision_key(name): name for name in image.topics}
    partitions_left = PARTITIONS_PER_CLUSTER_MAX - sum(len(topic.partitions) for topic in image.topics.values())
    placer = Placer(usable_brokers(image, shutting_down), rng, configs.text(PLACEMENT))
    for topic in {topic.name: topic for topic in request.topics}.values():
        try:
            if counts[topic.name] > 1:
                raise KafkaError(ErrorCode.INVALID_REQUEST, "Duplicate topic name.")
            _check_name(image, topic.name, taken)
            created = _create_topic(image, configs, topic, placer, partitions_left, rng=rng)
        except KafkaError as error:
            results.append(_error_result(topic.name, error))
            continue
        new_records, result = created
        records.extend(new_records)
        results.append(result)
        partitions_left -= result.partitions
    reply = rpc.CreateTopicsReply(topics=results)
    return ControllerResult(() if request.validate_only else tuple(records), reply)


def _create_topic(
    image: MetadataImage, configs: Configs, topic: rpc.NewTopic, placer: Placer, partitions_left: int, *, rng: Rng
) -> tuple[Records, rpc.TopicResult]:
    for entry in topic.configs:
        if not entry.HasField("value"):
            raise KafkaError(ErrorCode.INVALID_CONFIG, f"Null value not supported for topic config {entry.name!r}.")
        check_config(TOPIC_DEFINITIONS, entry.name, entry.value, validating_release(image, configs))
    check_together(topic_settings(image, configs, topic.name, {entry.name: entry.value for entry in topic.configs}))
    if topic.assignments:
        assignments = _manual_assignments(image, topic)
    else:
        assignments = _placed_assignments(configs, topic, placer, partitions_left)
    _check_partition_limits(len(assignments), partitions_left)
    topic_id = _new_topic_id(image, rng)
    records = [pb.MetadataRecord(topic=pb.TopicRecord(name=topic.name, topic_id=topic_id.bytes))]
    records += _partition_records(image, topic_id, 0, assignments, ErrorCode.INVALID_REPLICA_ASSIGNMENT)
    records += [config_record(TOPIC_RESOURCE, topic.name, entry.name, entry.value) for entry in topic.configs]
    result = rpc.TopicResult(
        name=topic.name,
        topic_id=topic_id.bytes,
        partitions=len(assignments),
        replication_factor=len(assignments[0]),
        configs=topic.configs,
    )
    return records, result


def _check_name(image: MetadataImage, name: str, taken: dict[str, str]) -> None:
    if name in image.topics:
        raise KafkaError(ErrorCode.TOPIC_ALREADY_EXISTS, f"Topic '{name}' already exists.")
    check_topic_name(name)
    if name == METADATA_TOPIC:
        raise KafkaError(ErrorCode.INVALID_REQUEST, f"Creation of internal topic {name} is prohibited.")
    other = taken.get(collision_key(name))
    if other is not None:
        raise KafkaError(ErrorCode.INVALID_TOPIC_EXCEPTION, f"Topic '{name}' collides with existing topic: {other}")


def collision_key(name: str) -> str:
    return name.replace(".", "_")


def _placed_assignments(configs: Configs, topic: rpc.NewTopic, placer: Placer, partitions_left: int) -> list[Replicas]:
    if topic.replication_factor < -1 or topic.replication_factor == 0:
        raise KafkaError(
            ErrorCode.INVALID_REPLICATION_FACTOR,
            "Replication factor must be larger than 0, or -1 to use the default value.",
        )
    if topic.partitions < -1 or topic.partitions == 0:
        raise KafkaError(ErrorCode.INVALID_PARTITIONS, "Number of partitions was set to an invalid non-positive value.")
    wants_default = topic.partitions == -1
    partitions = configs.integer("num.partitions") if wants_default else topic.partitions
    factor = topic.replication_factor
    if factor == -1:
        factor = configs.integer("default.replication.factor")
    _check_partition_limits(partitions, partitions_left)
    return placer.place(topic.name, range(partitions), factor)


def _check_partition_limits(partitions: int, partitions_left: int) -> None:
    if partitions > PARTITIONS_PER_TOPIC_MAX:
        raise KafkaError(
            ErrorCode.POLICY_VIOLATION,
            f"A topic may have at most {PARTITIONS_PER_TOPIC_MAX} partitions, not {partitions}.",
        )
    if partitions > partitions_left:
        raise KafkaError(
            ErrorCode.POLICY_VIOLATION,
            f"The cluster limit is {PARTITIONS_PER_CLUSTER_MAX} partitions; only {partitions_left} more fit.",
        )


def _manual_assignments(image: MetadataImage, topic: rpc.NewTopic) -> list[Replicas]:
    if topic.replication_factor not in (-1, 0):
        raise KafkaError(
            ErrorCode.INVALID_REQUEST,
            "A manual partition assignment was specified, but replication factor was not set to -1.",
        )
    if topic.partitions not in (-1, 0):
        raise KafkaError(
            ErrorCode.INVALID_REQUEST,
            "A manual partition assignment was specified, but numPartitions was not set to -1.",
        )
    ordered = sorted(topic.assignments, key=lambda assignment: assignment.partition)
    if [assignment.partition for assignment in ordered] != list(range(len(ordered))):
        raise KafkaError(
            ErrorCode.INVALID_REPLICA_ASSIGNMENT, "Partitions should be a consecutive 0-based integer sequence."
        )
    return checked_assignments(image, [assignment.replicas for assignment in ordered], None)


def checked_assignments(
    image: MetadataImage, assignments: Iterable[Sequence[int]], replication_factor: int | None
) -> list[Replicas]:
    """Validate manual assignments: registered, distinct brokers and equal lengths (INVALID_REPLICA_ASSIGNMENT)."""
    checked: list[Replicas] = []
    for replicas in assignments:
        problem = ""
        missing = [node for node in replicas if node not in image.brokers]
        if not replicas:
            problem = "an empty replica list"
        elif len({*replicas}) < len(replicas):
            problem = "the same broker more than once"
        elif missing:
            problem = f"broker {missing[0]}, but no such broker is registered"
        elif replication_factor is not None and len(replicas) != replication_factor:
            problem = (
                f"a partition with {len(replicas)} replica(s), but this is not consistent with previous partitions, "
                f"which have {replication_factor} replica(s)"
            )
        if problem:
            raise KafkaError(
                ErrorCode.INVALID_REPLICA_ASSIGNMENT, f"The manual partition assignment includes {problem}."
            )
        replication_factor = len(replicas)
        checked.append(tuple(NodeId(node) for node in replicas))
    return checked


def _partition_records(
    image: MetadataImage, topic_id: TopicId, first: int, assignments: list[Replicas], error: ErrorCode
) -> Records:
    """Return the records for new partitions. The logs are empty, so all active replicas start in the ISR."""
    records = []
    for number, replicas in enumerate(assignments, first):
        isr = tuple(node for node in replicas if image.is_active(node))
        if not isr:
            raise KafkaError(
                error,
                f"All brokers specified in the partition assignment for partition {number} "
                "are fenced or in controlled shutdown.",
            )
        records.append(partition_record(number, PartitionState(topic_id, replicas, isr, leader=isr[0])))
    return records


def _new_topic_id(image: MetadataImage, rng: Rng) -> TopicId:
    """Generate an unused topic ID (a version 4 UUID)."""
    while True:
        topic_id = UUID(int=rng.getrandbits(128), version=4)
        if topic_id not in image.topic_names:
            return topic_id


def create_partitions(
    image: MetadataImage,
    request: rpc.CreatePartitionsRequest,
    rng: Rng,
    shutting_down: Collection[NodeId] = (),
    placement: str = "",
) -> ControllerResult[rpc.CreatePartitionsReply]:
    """Add partitions to topics. The requested count is the new total."""
    records: Records = []
    results = []
    counts = Counter(topic.name for topic in request.topics)
    partitions_left = PARTITIONS_PER_CLUSTER_MAX - sum(len(topic.partitions) for topic in image.topics.values())
    placer = Placer(usable_brokers(image, shutting_down), rng, placement)
    for entry in {topic.name: topic for topic in request.topics}.values():
        try:
            if counts[entry.name] > 1:
                raise KafkaError(ErrorCode.INVALID_REQUEST, "Duplicate topic name.")
            added = _add_partitions(image, entry, placer, partitions_left)
        except KafkaError as error:
            results.append(_error_result(entry.name, error))
            continue
        records.extend(added)
        partitions_left -= len(added)
        results.append(rpc.TopicResult(name=entry.name, partitions=entry.count))
    reply = rpc.CreatePartitionsReply(topics=results)
    return ControllerResult(() if request.validate_only else tuple(records), reply)


def _add_partitions(image: MetadataImage, entry: rpc.NewPartitions, placer: Placer, partitions_left: int) -> Records:
    topic = image.topics.get(entry.name)
    if topic is None:
        raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"There is no topic '{entry.name}'.")
    count = len(topic.partitions)
    if entry.count == count:
        raise KafkaError(ErrorCode.INVALID_PARTITIONS, f"Topic already has {count} partition(s).")
    if entry.count < count:
        raise KafkaError(
            ErrorCode.INVALID_PARTITIONS,
            f"The topic {entry.name} currently has {count} partition(s); {entry.count} would not be an increase.",
        )
    additional = entry.count - count
    _check_partition_limits(additional, partitions_left)
    replication_factor = len(topic.partitions[0].replicas)
    if not entry.assignments:
        assignments = placer.place(entry.name, range(count, entry.count), replication_factor)
        return _partition_records(image, topic.topic_id, count, assignments, ErrorCode.INVALID_REPLICATION_FACTOR)
    if len(entry.assignments) != additional:
        raise KafkaError(
            ErrorCode.INVALID_REPLICA_ASSIGNMENT,
            f"Attempted to add {additional} additional partition(s), but only {len(entry.assignments)} "
            "assignment(s) were specified.",
        )
    lists = [assignment.replicas for assignment in entry.assignments]
    assignments = checked_assignments(image, lists, replication_factor)
    return _partition_records(image, topic.topic_id, count, assignments, ErrorCode.INVALID_REPLICA_ASSIGNMENT)


def delete_topics(image: MetadataImage, request: rpc.DeleteTopicsRequest) -> ControllerResult[rpc.DeleteTopicsReply]:
    """Delete topics by name or ID. A topic that is listed twice, either way, gets one error and is not deleted."""
    records: Records = []
    results: dict[tuple[str, bytes], rpc.TopicResult] = {}
    found = [_topic_to_delete(image, entry) for entry in request.topics]
    counts = Counter(topic.name for topic in found if isinstance(topic, TopicState))
    identifiers = {(entry.name, entry.topic_id) for entry in request.topics}
    for entry, topic in zip(request.topics, found, strict=True):
        if isinstance(topic, KafkaError):
            results[entry.name, entry.topic_id] = _error_result(entry.name, topic, entry.topic_id)
            continue
        name, topic_id = topic.name, topic.topic_id.bytes
        if counts[name] == 1:
            records.append(pb.MetadataRecord(remove_topic=pb.RemoveTopicRecord(topic_id=topic_id)))
            results[name, topic_id] = rpc.TopicResult(name=name, topic_id=topic_id)
        elif (name, b"") in identifiers and ("", topic_id) in identifiers:
            text = "The provided topic name maps to an ID that was already supplied."
            results[name, topic_id] = _error_result(name, KafkaError(ErrorCode.INVALID_REQUEST, text), topic_id)
        else:
            text = f"Duplicate topic {'name' if entry.name else 'id'}."
            error = KafkaError(ErrorCode.INVALID_REQUEST, text)
            results[entry.name, entry.topic_id] = _error_result(entry.name, error, entry.topic_id)
    return ControllerResult(tuple(records), rpc.DeleteTopicsReply(topics=results.values()))


def _topic_to_delete(image: MetadataImage, entry: rpc.DeleteTopic) -> TopicState | KafkaError:
    if entry.name and entry.topic_id:
        return KafkaError(ErrorCode.INVALID_REQUEST, "You may not specify both topic name and topic id.")
    if entry.name:
        missing = KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"There is no topic '{entry.name}'.")
        return image.topics.get(entry.name, missing)
    if len(entry.topic_id) != 16:
        return KafkaError(ErrorCode.INVALID_REQUEST, "Neither topic name nor id were specified.")
    unknown = KafkaError(ErrorCode.UNKNOWN_TOPIC_ID, "This server does not host this topic ID.")
    return image.topic_by_id(UUID(bytes=entry.topic_id)) or unknown


def _error_result(name: str, error: KafkaError, topic_id: bytes = b"") -> rpc.TopicResult:
    return rpc.TopicResult(name=name, topic_id=topic_id, error_code=error.code, error_message=error.message)
