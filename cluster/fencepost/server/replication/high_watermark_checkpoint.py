"""The `replication-offset-checkpoint` file of high watermarks (Kafka: `OffsetCheckpointFile`).

Its values can be stale or, after a power loss, beyond the end of the log.
"""

from __future__ import annotations

from collections.abc import Mapping

from fencepost.base.ids import TopicPartition
from fencepost.base.ports import Disk
from fencepost.server.storage import read_checkpoint, write_checkpoint

HIGH_WATERMARK_FILE = "replication-offset-checkpoint"


def read_high_watermarks(disk: Disk) -> dict[TopicPartition, int]:
    """Return the checkpointed high watermarks. A missing or corrupt file is safe to treat as empty."""
    high_watermarks: dict[TopicPartition, int] = {}
    for line in read_checkpoint(disk, HIGH_WATERMARK_FILE) or ():
        topic, partition, offset = [*line.split(), "", "", ""][:3]
        if not (partition.isdigit() and offset.isdigit()):
            return {}
        high_watermarks[TopicPartition(topic, int(partition))] = int(offset)
    return high_watermarks


def write_high_watermarks(disk: Disk, high_watermarks: Mapping[TopicPartition, int]) -> None:
    """Replace the file durably. Raises DiskError."""
    entries = [f"{topic} {number} {offset}" for (topic, number), offset in sorted(high_watermarks.items())]
    write_checkpoint(disk, HIGH_WATERMARK_FILE, entries)
