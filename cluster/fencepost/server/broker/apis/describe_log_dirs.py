"""DescribeLogDirs (API 35), versions 0 to 5: the replicas in each log directory and their sizes (KIP-113, KIP-827).

An offline directory has only the error KAFKA_STORAGE_ERROR. A null topic list selects all partitions. Partitions and
topics without a local replica are omitted. A replica's size counts its segments but not their indexes. Its lag is how
far its log end offset is below its high watermark, which happens only after data loss. A moving replica is listed
twice, and the lag of its future log is the distance to the current one. Version 4 adds total and usable bytes.
No directory is ever cordoned (version 5, KIP-1066).
"""

from __future__ import annotations

from collections.abc import Iterator

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.ports import DiskError
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.replication import LogDirectory, Replicas


def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    requested = None
    if message.topics is not None:
        requested = {(topic.topic, number) for topic in message.topics for number in topic.partitions}
    results = [_describe(context.replicas, directory, requested) for directory in context.replicas.directories]
    return {"error_code": ErrorCode.NONE, "results": results}


def _describe(replicas: Replicas, directory: LogDirectory, requested: set[tuple[str, int]] | None) -> Fields:
    if not directory.is_online:
        return {"error_code": ErrorCode.KAFKA_STORAGE_ERROR, "log_dir": directory.path}
    try:
        space = directory.disk.space()
    except DiskError:  # the broker has not noticed the failure yet
        return {"error_code": ErrorCode.UNKNOWN_SERVER_ERROR, "log_dir": directory.path}
    topics: dict[str, list[Fields]] = {}
    for key, size_bytes, lag, is_future in _logs(replicas, directory):
        if requested is None or key in requested:
            topics.setdefault(key.topic, []).append(
                {
                    "partition_index": key.partition,
                    "partition_size": size_bytes,
                    "offset_lag": lag,
                    "is_future_key": is_future,
                }
            )
    return {
        "error_code": ErrorCode.NONE,
        "log_dir": directory.path or space.path,
        "topics": [{"name": name, "partitions": partitions} for name, partitions in topics.items()],
        "total_bytes": space.total_bytes,
        "usable_bytes": space.usable_bytes,
    }


def _logs(replicas: Replicas, directory: LogDirectory) -> Iterator[tuple[TopicPartition, int, int, bool]]:
    """Yield the partition, size and lag of each log, and whether it is a future log."""
    for replica in replicas:
        key = replica.topic_partition
        if replica.is_online and key in directory.logs:
            yield key, replica.log.size_bytes, max(replica.high_watermark - replica.log_end_offset, 0), False
        elif (future := replicas.moves.get(key)) is not None and future.directory is directory:
            yield key, future.log.size_bytes, future.lag, True
