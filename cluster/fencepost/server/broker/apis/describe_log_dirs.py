"""DescribeLogDirs (API 35), versions 1 to 4: the replicas on this broker's disk and their sizes (KIP-113, KIP-827).

There is one log directory, and so one result. A null topic list selects all partitions. Partitions and topics without a
local replica are omitted. A replica's size counts its segments but not their indexes. Its lag is how far its log end
offset is below its high watermark, which happens only after data loss. Version 4 adds total and usable bytes.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.replication import Partition


def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    requested = None
    if message.topics is not None:
        requested = {(topic.topic, number) for topic in message.topics for number in topic.partitions}
    topics: dict[str, list[Fields]] = {}
    for replica in context.replicas:
        if replica.is_online and (requested is None or replica.topic_partition in requested):
            topics.setdefault(replica.topic_partition.topic, []).append(_partition(replica))
    space = context.replicas.disk_space()
    return {
        "error_code": ErrorCode.NONE,
        "results": [
            {
                "error_code": ErrorCode.NONE,
                "log_dir": space.path,
                "topics": [{"name": name, "partitions": partitions} for name, partitions in topics.items()],
                "total_bytes": space.total_bytes,
                "usable_bytes": space.usable_bytes,
            }
        ],
    }


def _partition(replica: Partition) -> Fields:
    return {
        "partition_index": replica.topic_partition.partition,
        "partition_size": replica.log.size_bytes,
        "offset_lag": max(replica.high_watermark - replica.log_end_offset, 0),
        "is_future_key": False,
    }
