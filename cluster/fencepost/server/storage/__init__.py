"""Partition logs in Kafka's file format, on top of the Disk port: segments, indexes, leader epochs and producers."""

from fencepost.server.storage.admission import Admitted
from fencepost.server.storage.checkpoints import read_checkpoint, write_checkpoint
from fencepost.server.storage.cleaning_plan import DirtyRange
from fencepost.server.storage.compaction import KeptOffsets, compact, dirty_range
from fencepost.server.storage.deleted_files import DELETED_SUFFIX, DeletedFiles, mark_deleted
from fencepost.server.storage.disk_views import FolderDisk
from fencepost.server.storage.epochs import EpochEndOffset
from fencepost.server.storage.identity import check_identity, claim_directory
from fencepost.server.storage.log import Appended, Log
from fencepost.server.storage.log_checkpoints import read_log_start, read_topic_id, was_compacted
from fencepost.server.storage.producers import NO_SEQUENCE, ProducerState
from fencepost.server.storage.timestamps import TimestampOffset

__all__ = [
    "DELETED_SUFFIX",
    "NO_SEQUENCE",
    "Admitted",
    "Appended",
    "DeletedFiles",
    "DirtyRange",
    "EpochEndOffset",
    "FolderDisk",
    "KeptOffsets",
    "Log",
    "ProducerState",
    "TimestampOffset",
    "check_identity",
    "claim_directory",
    "compact",
    "dirty_range",
    "mark_deleted",
    "read_checkpoint",
    "read_log_start",
    "read_topic_id",
    "was_compacted",
    "write_checkpoint",
]
