"""One log directory: the logs in it, its high watermark checkpoint and its clean shutdown file."""

from __future__ import annotations

import logging
import re
from collections.abc import Mapping
from errno import ENOENT
from uuid import UUID

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.errors import ErrorCode, LogUnreadable
from fencepost.base.ids import IDENTITY_PATH, METADATA_TOPIC, NO_EPOCH, NodeId, TopicId, TopicPartition, id_text
from fencepost.base.log_dirs import FUTURE_SUFFIX
from fencepost.base.ports import Disk, DiskError
from fencepost.base.trace.events import DiskFailed
from fencepost.server.metadata import MetadataImage
from fencepost.server.replication.high_watermark_checkpoint import read_high_watermarks, write_high_watermarks
from fencepost.server.replication.stray_logs import partition_of, rename_to_stray
from fencepost.server.storage import DELETED_SUFFIX, DeletedFiles, Log, mark_deleted, read_topic_id

CLEAN_SHUTDOWN_FILE = ".kafka_cleanshutdown"
"""Exists while a broker is down after a clean shutdown, and holds its last broker epoch. Kafka uses the same name."""

_DATA_LOSS_MESSAGE = (
    "%s. If %s has no other replica, its remaining records are served. Otherwise, as a safeguard, it takes no part in "
    "elections until it is copied from another replica. If none can lead, restore the file while this broker is down, "
    "or run an unclean election"
)

_FUTURE_NAME = re.compile(rf"(.+)\.[0-9a-f]{{32}}{FUTURE_SUFFIX}")

_logger = logging.getLogger(__name__)


class LogDirectory:
    """The files of one entry of `log.dirs`. Methods raise DiskError unless they state otherwise.

    `logs` and `futures` have the open logs, including those that no replica uses yet. An offline directory keeps its
    `logs`, because that is where those replicas are. A broker's only directory has no ID.
    """

    def __init__(self, disk: Disk, path: str = "", *, holds_metadata: bool = True) -> None:
        self.disk = disk
        self.path = path
        self.holds_metadata = holds_metadata
        self.directory_id: UUID | None = None
        self.failure: Exception | None = None
        self.clean_shutdown_epoch = NO_EPOCH
        self.logs: dict[TopicPartition, Log] = {}
        self.futures: dict[TopicPartition, Log] = {}
        self.missing: tuple[TopicPartition, ...] = ()
        """The logs that had committed records at the last checkpoint, and were gone at startup."""
        self.deleted = DeletedFiles()
        self.high_watermarks: dict[TopicPartition, int] = {}
        self._checkpointed: dict[TopicPartition, int] = {}

    @property
    def is_online(self) -> bool:
        """Whether the directory is in use. After a failure it stays offline until the broker restarts."""
        return self.failure is None

    @property
    def had_clean_shutdown(self) -> bool:
        """Whether the previous process flushed and closed this directory's logs."""
        return self.clean_shutdown_epoch != NO_EPOCH

    def full_event(self, failed: TopicPartition) -> DiskFailed:
        """Describe what takes up the disk, after a write to one of its logs has found it full. It does not raise."""
        sizes: dict[str, list[int]] = {}
        for key, log in (*self.logs.items(), *self.futures.items()):
            sizes.setdefault(key.topic, []).append(log.size_bytes)
        try:
            capacity_bytes = self.disk.space().total_bytes
        except DiskError:
            return DiskFailed(*failed, True)
        topic, own = max(sizes.items(), key=lambda item: sum(item[1]), default=("", []))
        return DiskFailed(*failed, True, capacity_bytes, sum(map(sum, sizes.values())), topic, len(own), sum(own))

    # --- startup ----------------------------------------------------------------------------------

    def read_checkpoints(self) -> None:
        """Read the high watermarks and the clean shutdown file."""
        self.high_watermarks = read_high_watermarks(self.disk)
        self._checkpointed = dict(self.high_watermarks)
        if self.disk.exists(CLEAN_SHUTDOWN_FILE):
            content = self.disk.read(CLEAN_SHUTDOWN_FILE, 0, self.disk.size(CLEAN_SHUTDOWN_FILE))
            self.clean_shutdown_epoch = int(content) if content.isdigit() else NO_EPOCH

    def open_logs(self, configs: Configs, wall_ms: int) -> None:
        """Open all logs. If one is unreadable, raise LogUnreadable with the file name and a remedy."""
        names = self.disk.list("")
        for name in names:
            future = _FUTURE_NAME.fullmatch(name)
            key = partition_of(future[1] if future else name)
            if key is None or key.topic == METADATA_TOPIC:
                continue
            try:
                if not self._contains_log(name):
                    continue
                if future:
                    self._open_future(key, name, configs, wall_ms)
                else:
                    self.logs[key] = self._open_current(key, configs, wall_ms)
            except DiskError as error:
                raise LogUnreadable(
                    ErrorCode.KAFKA_STORAGE_ERROR,
                    f"{error.filename or name} cannot be read: {error.strerror}. Fix it, or move {name} out "
                    "of the data directory: its records are then copied from another replica, if there is one",
                ) from error
        self.missing = tuple(
            key for key, offset in self.high_watermarks.items() if offset > 0 and str(key) not in names
        )
        if configs.flag(SAFEGUARDS):
            for key in self.missing:
                _logger.error(_DATA_LOSS_MESSAGE, f"{key} has no directory any more", key)

    def _open_current(self, key: TopicPartition, configs: Configs, wall_ms: int) -> Log:
        log = Log.open(self.disk, str(key), configs, wall_ms, self.high_watermarks.get(key, 0))
        if not configs.flag(SAFEGUARDS):
            log.recover_like_kafka(self.had_clean_shutdown)
        if log.data_loss is not None and key not in self.missing:
            _logger.error(_DATA_LOSS_MESSAGE, log.data_loss, key)
        return log

    def _open_future(self, key: TopicPartition, name: str, configs: Configs, wall_ms: int) -> None:
        log = self.futures[key] = Log.open(self.disk, name, configs, wall_ms)
        log.truncate_to_loss()

    def rename_stray_logs(self, image: MetadataImage, node_id: NodeId, wall_ms: int) -> None:
        """Rename the logs that belong to no replica of this broker. Errors are only logged."""
        for key in self.missing:
            if not _is_assigned(key, image, node_id):
                del self.high_watermarks[key]  # its topic was deleted just before the previous process exited
        for name in self.disk.list(""):
            try:
                if name.endswith(DELETED_SUFFIX):
                    _logger.info("removing %s, left over from a deleted log", name)
                    self.disk.delete(name)
                    continue
                future = _FUTURE_NAME.fullmatch(name)
                found = partition_of(future[1] if future else name)
                if found is None or found.topic == METADATA_TOPIC:
                    continue  # not a partition log created by this broker
                if reason := self._stray_reason(name, found, image, node_id):
                    if future:
                        if found in self.futures:
                            self.futures.pop(found).abandon()
                        rename_to_stray(self.disk, name, reason, wall_ms)
                    else:
                        self.set_aside(found, reason, wall_ms, read_topic_id(self.disk, name))
            except DiskError as error:
                _logger.error("%s could not be renamed: %s", name, error)

    def _stray_reason(self, name: str, key: TopicPartition, image: MetadataImage, node_id: NodeId) -> str:
        """Return why a log is a stray, or an empty string if it is not."""
        topic_id = read_topic_id(self.disk, name)
        if topic_id is None:
            is_expected = _is_assigned(key, image, node_id) or not self._contains_log(name)
            return "" if is_expected else "has no topic ID"
        topic = image.topic_by_id(topic_id)
        if topic is None:
            return f"has the unknown topic ID {id_text(topic_id)}"
        state = image.partition(key) if key.topic == topic.name else None
        if state is None:
            return f"belongs to topic {topic.name}, which has no such partition"
        return "" if node_id in state.replicas else "belongs to a replica that has moved to another broker"

    def _contains_log(self, name: str) -> bool:
        files = self.disk.list(name)
        return any(file.endswith(".log") for file in files) or read_topic_id(self.disk, name) is not None

    def _is_left_over(self, name: str) -> bool:
        """Up to release 0.6.0, a deleted log's last flush could create its directory again, without any segment."""
        files = self.disk.list(name)
        return bool(files) and not any(file.endswith(".log") for file in files)

    # --- logs -------------------------------------------------------------------------------------

    def open_log(self, key: TopicPartition, topic_id: TopicId, configs: Configs, wall_ms: int) -> Log:
        """Return a replica's log, and create it if it does not exist or belongs to an earlier topic of that name.

        The earlier log must not block the new one if the topic was recreated while this broker was down (KAFKA-14616).
        """
        log = self.logs.get(key)
        owner = read_topic_id(self.disk, str(key)) if log is None else log.topic_id
        if owner is not None and owner != topic_id:
            self.set_aside(key, "belongs to an earlier topic of that name", wall_ms, owner)
            log = None
        elif log is None and self._is_left_over(str(key)):
            rename_to_stray(self.disk, str(key), "has files of an earlier log, but no segment", wall_ms, owner)
        if log is None:
            log = self._open_current(key, configs, wall_ms)
        if log.log_end_offset == 0:
            self._remove_from_checkpoint(key)
        log.assign_topic_id(topic_id)
        log.reconfigure(configs, is_opening=True)
        self.logs[key] = log
        return log

    def set_aside(self, key: TopicPartition, reason: str, wall_ms: int, topic_id: TopicId | None) -> None:
        """Rename a log to a stray name."""
        if key in self.logs:
            self.logs[key].abandon()
        self.lower_checkpoint({key: 0})
        rename_to_stray(self.disk, str(key), reason, wall_ms, topic_id)
        self.high_watermarks.pop(key, None)
        self.logs.pop(key, None)

    def delete_log(self, key: TopicPartition) -> None:
        """Rename a log for deletion. Lower its checkpoint first."""
        self.high_watermarks.pop(key, None)
        self._delete(self.logs[key])
        del self.logs[key]

    def create_future(self, key: TopicPartition, topic_id: TopicId, configs: Configs, wall_ms: int) -> Log:
        """Create the log that a replica is copied to."""
        unique_id = (wall_ms << 64) | (topic_id.int & (2**64 - 1))
        log = Log.open(self.disk, future_name(key, unique_id), configs, wall_ms)
        log.assign_topic_id(topic_id)
        self.futures[key] = log
        return log

    def delete_future(self, key: TopicPartition) -> None:
        """Rename a future log for deletion."""
        self._delete(self.futures.pop(key))

    def _delete(self, log: Log) -> None:
        log.abandon()
        self.deleted.add(mark_deleted(self.disk, log.directory))

    def promote_future(self, key: TopicPartition, configs: Configs, wall_ms: int) -> Log:
        """Give a future log the partition's name, and open it under that name. Close it first."""
        future = self.logs[key] = self.futures.pop(key)
        future.abandon()
        self.disk.delete(str(key))  # an emptied folder can remain of an earlier log
        self.disk.rename(future.directory, str(key))
        log = self.logs[key] = Log.open(self.disk, str(key), configs, wall_ms)
        return log

    # --- the high watermark checkpoint ------------------------------------------------------------

    def checkpoint_high_watermarks(self) -> None:
        """Write the checkpoint file if a high watermark changed. A failed write only leaves the file stale."""
        self._write_checkpoint(dict(self.high_watermarks))

    def probe(self) -> None:
        """Write the checkpoint file in any case. This is how Kafka notices the failure of an idle directory."""
        if not self.disk.exists(IDENTITY_PATH):
            raise DiskError(ENOENT, "the directory has disappeared", self.path)
        write_high_watermarks(self.disk, self.high_watermarks)
        self._checkpointed = dict(self.high_watermarks)

    def lower_checkpoint(self, offsets: Mapping[TopicPartition, int]) -> None:
        """Lower the checkpointed high watermarks to `offsets`, before the logs are truncated or deleted.

        Otherwise a crash right afterwards would make the removal look like data loss. Errors are only logged.
        """
        lower = {key: offset for key, offset in offsets.items() if offset < self._checkpointed.get(key, 0)}
        if lower:
            self._write_checkpoint({**self._checkpointed, **lower})

    def _remove_from_checkpoint(self, key: TopicPartition) -> None:
        """Remove the high watermark of an earlier log, before a new one of that name gets its first record.

        The checkpoint has only names, so after a crash it would mark the new log's records as committed.
        """
        self.high_watermarks.pop(key, None)
        if self._checkpointed.get(key, 0) > 0:
            remaining = {other: offset for other, offset in self._checkpointed.items() if other != key}
            write_high_watermarks(self.disk, remaining)
            self._checkpointed = remaining

    def _write_checkpoint(self, high_watermarks: dict[TopicPartition, int]) -> None:
        if high_watermarks == self._checkpointed:
            return
        try:
            write_high_watermarks(self.disk, high_watermarks)
        except DiskError as error:
            _logger.error("the high watermarks could not be written: %s", error)
            return
        self._checkpointed = high_watermarks


def future_name(key: TopicPartition, unique_id: int = 0) -> str:
    """Return the folder name of a future log, in Kafka's format."""
    return f"{key}.{unique_id:032x}{FUTURE_SUFFIX}"


def _is_assigned(key: TopicPartition, image: MetadataImage, node_id: NodeId) -> bool:
    state = image.partition(key)
    return state is not None and node_id in state.replicas
