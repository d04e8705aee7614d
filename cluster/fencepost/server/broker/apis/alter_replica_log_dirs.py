"""AlterReplicaLogDirs (API 34), versions 0 to 2: move replicas to another log directory of this broker (KIP-113).

The response only means that the move has started. A move to a replica's current directory cancels its move.

    LOG_DIR_NOT_FOUND           The path is not in `log.dirs`.
    KAFKA_STORAGE_ERROR         The replica or the target is offline, or a move would start while any directory is.
    REPLICA_NOT_AVAILABLE       This broker has no replica. If it gets one later, it creates it in that directory.
    UNKNOWN_TOPIC_OR_PARTITION  The partition does not exist. The directory is remembered too.
    INVALID_TOPIC_EXCEPTION     The name of the future log would be too long for a file system.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.limits import PREFERRED_LOG_DIRS_MAX
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.replication import future_name

_FILE_NAME_LENGTH_MAX = 255


def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    wanted = {
        TopicPartition(topic.name, number): directory.path
        for directory in message.dirs
        for topic in directory.topics
        for number in topic.partitions
    }
    results: dict[str, list[Fields]] = {}
    for key, path in wanted.items():
        error = _move(context, key, path)
        results.setdefault(key.topic, []).append({"partition_index": key.partition, "error_code": error})
    return {"results": [{"topic_name": name, "partitions": partitions} for name, partitions in results.items()]}


def _move(context: BrokerContext, key: TopicPartition, path: str) -> ErrorCode:
    replicas = context.replicas
    if len(future_name(key)) > _FILE_NAME_LENGTH_MAX:
        return ErrorCode.INVALID_TOPIC_EXCEPTION
    target = replicas.directories.find(path if replicas.directories.have_ids else path.rstrip("/"))
    if target is None:
        return ErrorCode.LOG_DIR_NOT_FOUND
    replica = replicas.get(key)
    if not target.is_online or (replica is not None and not replica.is_online):
        return ErrorCode.KAFKA_STORAGE_ERROR
    if replica is not None:
        return replicas.moves.start(replica, target, context.runtime.clock.wall_ms())
    preferred = replicas.directories.preferred
    preferred[key] = target
    if len(preferred) > PREFERRED_LOG_DIRS_MAX:
        del preferred[next(iter(preferred))]
    is_known = context.image().partition(key) is not None
    return ErrorCode.REPLICA_NOT_AVAILABLE if is_known else ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
