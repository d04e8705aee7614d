"""All replicas of a broker: applies metadata changes and queues ISR and fetcher work (Kafka: `ReplicaManager`)."""

from __future__ import annotations

import errno
import logging
from collections.abc import Callable, Iterator, Mapping, Sequence
from uuid import UUID

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NO_NODE, NodeId, TopicId, TopicPartition
from fencepost.base.ports import Disk, DiskError, Tracer
from fencepost.base.trace.events import DiskFailed
from fencepost.protocol.long_work import LongWork, finish
from fencepost.rpc.controller_pb2 import DirectoryAssignment, LostLog, ReplicaLog
from fencepost.server.metadata import BROKER_RESOURCE, TOPIC_RESOURCE, MetadataDelta, MetadataImage, PartitionState
from fencepost.server.replication.log_directories import LogDirectories
from fencepost.server.replication.log_directory import LogDirectory
from fencepost.server.replication.partition import Partition
from fencepost.server.replication.replica_moves import ReplicaMoves
from fencepost.server.replication.retention import enforce_retention
from fencepost.server.replication.role_changes import become_follower, become_leader, go_offline
from fencepost.server.replication.stray_logs import remove_expired
from fencepost.server.replication.throttle import MOVE_WINDOWS, Throttle
from fencepost.server.replication.waiters import PartitionWatch, Watches
from fencepost.server.rules import KAFKA_RULES, ReplicationRules
from fencepost.server.storage import Log

_LOGS_PER_TURN = 10
"""How many logs to create before yielding to clients. Each takes about half a millisecond."""

_logger = logging.getLogger(__name__)


class Replicas:
    """The partitions of one broker. State changes in `apply` or inside a partition, and no method blocks.

    The owner sets these callbacks. They may fire many times in a row, so they should only schedule work.

        on_isr_change         A partition has an ISR proposal for the controller.
        on_role_change        A partition has a new leader or epoch, or was removed.
        on_disk_failure       A log directory has failed, and the broker cannot run without it.
        on_directory_failure  A log directory has failed, and the broker continues with the others.
        on_log_report         `leaderless_logs` or `damaged_logs` has a new entry.

    `configs` holds this broker's configs, including dynamic ones. Without `directories`, all logs are on `disk`.
    """

    def __init__(
        self,
        node_id: NodeId,
        disk: Disk,
        configs: Configs,
        tracer: Tracer,
        rules: ReplicationRules = KAFKA_RULES,
        *,
        directories: LogDirectories | None = None,
    ) -> None:
        self.node_id = node_id
        self.rules = rules
        self.tracer = tracer
        self.watches = Watches()
        self.lag_time_max_ms = configs.integer("replica.lag.time.max.ms")
        self.image = MetadataImage.empty("")
        self.on_isr_change: Callable[[], None] = _noop
        self.on_role_change: Callable[[], None] = _noop
        self.on_log_report: Callable[[], None] = _noop
        self.on_disk_failure: Callable[[Exception], None] = _ignore_failure
        self.on_directory_failure: Callable[[], None] = _noop
        self.directories = directories or LogDirectories.single(disk)
        self.moves = ReplicaMoves(
            self.directories, tracer, lambda topic: self._topic_configs(topic, self.image), self.fail_directory
        )
        self._configs = configs
        self.configs = configs
        self._has_safeguards = configs.flag(SAFEGUARDS)
        self.leader_throttle = Throttle("leader.replication.throttled.rate", configs)
        self.follower_throttle = Throttle("follower.replication.throttled.rate", configs)
        self.move_throttle = Throttle("replica.alter.log.dirs.io.max.bytes.per.second", configs, MOVE_WINDOWS)
        self._partitions: dict[TopicPartition, Partition] = {}
        self._by_topic: dict[str | TopicId, dict[int, Partition]] = {}
        self._is_stopping = False
        self._sorted: list[Partition] | None = None
        self._last_configs: tuple[Configs, Mapping[str, str], Configs] = (configs, {}, configs)
        self._isr_changes: dict[TopicPartition, Partition] = {}
        self._role_changes: dict[tuple[TopicId, int], Partition] = {}
        self._failed: dict[TopicPartition, TopicId] = {}  # replicas whose log could not be opened
        self._leaderless: dict[TopicPartition, Partition] = {}
        self._damaged: dict[TopicPartition, Partition] = {}

    # --- lookup -----------------------------------------------------------------------------------

    def get(self, topic_partition: TopicPartition) -> Partition | None:
        return self._partitions.get(topic_partition)

    def by_id(self, topic_id: TopicId, partition: int) -> Partition | None:
        return self.of_topic(topic_id).get(partition)

    def of_topic(self, topic: str | TopicId) -> Mapping[int, Partition]:
        """Return the local replicas of a topic, given by name or ID."""
        return self._by_topic.get(topic, {})

    def __iter__(self) -> Iterator[Partition]:
        """Iterate over the replicas in order of topic name and partition."""
        if self._sorted is None:
            self._sorted = [self._partitions[key] for key in sorted(self._partitions)]
        return iter(self._sorted)

    def __len__(self) -> int:
        return len(self._partitions)

    def assigned_directory(self, topic_partition: TopicPartition) -> UUID | None:
        """Return the ID of the log directory that the metadata has for this broker's replica."""
        state = self.image.partition(topic_partition)
        return None if state is None else state.directory_of(self.node_id)

    def watch(self, topic_partitions: Sequence[TopicPartition], on_change: Callable[[], None]) -> PartitionWatch:
        """Call `on_change` when the high watermark, role or log end of any partition changes, until cancelled."""
        return self.watches.add(topic_partitions, on_change)

    # --- startup, before registration -------------------------------------------------------------

    def open_logs(self, wall_ms: int) -> None:
        """Open all logs on disk. An unreadable one takes its directory offline.

        Data loss must be detected before this broker registers, because it can be elected from then on. Raises
        KafkaError, with the file name and a remedy, if the broker cannot run without that directory.
        """
        failure = None
        for directory in self.directories.online:
            try:
                directory.open_logs(self.configs, wall_ms)
            except (KafkaError, DiskError) as error:
                if not self.directories.have_ids:
                    raise
                _logger.error("the log directory %s is offline: %s", directory.path, error)
                directory.failure = failure = error
                directory.logs.clear()
        self.directories.trace(self.tracer)
        if halt := self.directories.reason_to_halt():
            raise halt from failure

    def lost_logs(self) -> list[LostLog]:
        """Return the logs that have lost records, for the registration request."""
        online = self.directories.online
        found = [(key, log.topic_id, log.data_loss) for directory in online for key, log in directory.logs.items()]
        missing = [key for directory in online for key in directory.missing]
        return [
            LostLog(
                topic_id=b"" if topic_id is None else topic_id.bytes,
                topic=key.topic,
                partition=key.partition,
                was_synced=loss.was_synced,
            )
            for key, topic_id, loss in found
            if loss is not None
        ] + [LostLog(topic=topic, partition=number, was_synced=True) for topic, number in missing]

    # --- metadata ---------------------------------------------------------------------------------

    def create_logs(self, delta: MetadataDelta, wall_ms: int) -> LongWork[None]:
        """Create the logs that `apply` will need, in steps, so that thousands of new partitions do not block clients.

        Existing directories, such as those of an earlier topic with the same name, are left to `apply`.
        """
        new = [
            (key, state)
            for key, state in self._local_changes(delta)
            if self.directories.holding(key) is None and key not in self._failed
        ]
        for number, (key, state) in enumerate(new):
            if number and number % _LOGS_PER_TURN == 0:
                yield
            candidates = self.directories.candidates(key, state.directory_of(self.node_id))
            if not candidates or candidates[0].disk.exists(str(key)):
                continue
            configs = self._topic_configs(key.topic, delta.image_after)
            try:
                log = candidates[0].logs[key] = Log.open(candidates[0].disk, str(key), configs, wall_ms)
                log.assign_topic_id(state.topic_id)
            except DiskError:
                if self.directories.have_ids:
                    candidates[0].logs.pop(key, None)  # so that another directory can take it
                return  # `apply` hits the same error and reports it

    def apply(self, delta: MetadataDelta, now_ms: int, wall_ms: int) -> None:
        """Apply committed metadata: delete, create and reconfigure replicas, and set roles. `now_ms` is monotonic."""
        self.image = delta.image_after
        if self.node_id in delta.changed_brokers and (own := self.image.brokers.get(self.node_id)) is not None:
            self._is_stopping = own.in_controlled_shutdown
        deleted = {
            TopicPartition(topic.name, number): topic.topic_id
            for topic in delta.deleted_topics
            for number in range(len(topic.partitions))
        }
        moved = {key: state.topic_id for key, state in delta.changed_partitions if self.node_id not in state.replicas}
        removed = [key for key in (*deleted, *moved) if key in self._partitions]
        if removed:
            for directory in self.directories.online:
                directory.lower_checkpoint(dict.fromkeys(removed, 0))
        for key, topic_id in deleted.items():
            self._remove(key, topic_id, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        for key, topic_id in moved.items():
            self._remove(key, topic_id, ErrorCode.NOT_LEADER_OR_FOLLOWER)  # so that clients refresh their metadata
        if removed:  # Kafka rewrites the checkpoint that all logs share (`LogManager.asyncDelete`)
            finish(self.checkpoint_log_starts())
        # Kafka changes existing replicas before their configs (`BrokerMetadataPublisher`). So the change that clears
        # the ELR does not commit records under a lower `min.insync.replicas`.
        if delta.changed_configs:
            for key, state in delta.changed_partitions:
                if key in self._partitions:
                    self._apply_partition_state(key, state, now_ms, wall_ms)
        for resource, name in delta.changed_configs:
            self._reconfigure(resource, name)
        for key, state in self._local_changes(delta):
            self._apply_partition_state(key, state, now_ms, wall_ms)

    def _local_changes(self, delta: MetadataDelta) -> list[tuple[TopicPartition, PartitionState]]:
        """Return the changes of this broker's replicas, those that it leads first (Kafka: `applyDelta`).

        New logs take turns among the log directories, so this order spreads the leaders over the disks.
        """
        local = [change for change in delta.changed_partitions if self.node_id in change[1].replicas]
        led = [change for change in local if change[1].leader == self.node_id]
        return led + [change for change in local if change[1].leader != self.node_id]

    def rename_stray_logs(self, image: MetadataImage, wall_ms: int) -> None:
        """Rename the logs that belong to no local replica, such as those of deleted topics or reassigned replicas.

        They are not deleted, because a removal while this broker was down looks the same as lost metadata. `image` must
        include this broker's current registration, since an older image may lack an existing topic.
        """
        for directory in self.directories.online:
            directory.rename_stray_logs(image, self.node_id, wall_ms)
        if self.directories.have_ids:
            self.image = image
            self.directories.check_for_duplicates(wall_ms)
            self.moves.recover_abandoned(self.assigned_directory, wall_ms)

    def _apply_partition_state(
        self, topic_partition: TopicPartition, state: PartitionState, now_ms: int, wall_ms: int
    ) -> None:
        partition = self._partitions.get(topic_partition)
        if partition is None and topic_partition not in self._failed:
            partition = self._open(topic_partition, state.topic_id, wall_ms)
        if partition is None or not partition.is_online:
            return
        assert partition.topic_id == state.topic_id, "a topic must be deleted before it is recreated"
        before = (partition.role, partition.leader_epoch)
        if state.has_leader or state.isr or state.eligible_leader_replicas or not self._has_safeguards:
            self._leaderless.pop(topic_partition, None)
        else:
            self._leaderless[topic_partition] = partition
            self.on_log_report()
        if state.leader == self.node_id:
            become_leader(partition, state, now_ms)
        else:
            become_follower(partition, state)
        if self._is_stopping or before != (partition.role, partition.leader_epoch):
            self._role_changed(partition)

    def _open(self, topic_partition: TopicPartition, topic_id: TopicId, wall_ms: int) -> Partition | None:
        configs = self._topic_configs(topic_partition.topic, self.image)
        for directory in self._directories_for(topic_partition, topic_id):
            try:
                log = directory.open_log(topic_partition, topic_id, configs, wall_ms)
                break
            except DiskError as error:
                _logger.error("the log of %s cannot be opened: %s", topic_partition, error)
                self.fail_directory(directory, error)
        else:
            _logger.error("%s is offline, because its log directory is", topic_partition)
            self._failed[topic_partition] = topic_id
            return None
        high_watermark = directory.high_watermarks.get(topic_partition, 0)
        partition = Partition(self, topic_partition, topic_id, log=log, configs=configs, high_watermark=high_watermark)
        self._partitions[topic_partition] = partition
        self._sorted = None
        for topic in (topic_id, topic_partition.topic):
            self._by_topic.setdefault(topic, {})[topic_partition.partition] = partition
        if self.directories.have_ids:
            for other in self.directories.online:
                if topic_partition not in other.logs:  # or every later start would report its log as missing
                    other.high_watermarks.pop(topic_partition, None)
            self.moves.resume(partition)
        return partition

    def _directories_for(self, topic_partition: TopicPartition, topic_id: TopicId) -> list[LogDirectory]:
        """Return the online directories in which to try to open or create a replica's log."""
        holder = self.directories.holding(topic_partition)
        if holder is not None:
            if holder.is_online:
                return [holder]
            if holder.logs[topic_partition].topic_id in (topic_id, None):
                return []
            del holder.logs[topic_partition]  # it belongs to an earlier topic of that name
        return self.directories.candidates(topic_partition, self.assigned_directory(topic_partition))

    def _remove(self, topic_partition: TopicPartition, topic_id: TopicId, error_code: ErrorCode) -> None:
        """Delete a replica, and fail its waiting requests with `error_code`."""
        if self._failed.get(topic_partition) == topic_id:
            del self._failed[topic_partition]
        partition = self._partitions.get(topic_partition)
        if partition is None or partition.topic_id != topic_id:
            return
        del self._partitions[topic_partition]
        self._sorted = None
        for topic in (topic_id, topic_partition.topic):
            del self._by_topic[topic][topic_partition.partition]
            if not self._by_topic[topic]:
                del self._by_topic[topic]
        self._isr_changes.pop(topic_partition, None)
        self._damaged.pop(topic_partition, None)
        self._leaderless.pop(topic_partition, None)
        self.moves.cancel(topic_partition)
        go_offline(partition, error_code)
        self._role_changed(partition)
        directory = self._directory_of(topic_partition)
        try:
            if directory.is_online:
                directory.delete_log(topic_partition)
        except DiskError as error:
            del directory.logs[topic_partition]
            _logger.error("%s was removed but its files could not be deleted: %s", topic_partition, error)

    def _directory_of(self, topic_partition: TopicPartition) -> LogDirectory:
        directory = self.directories.holding(topic_partition)
        assert directory is not None, "every replica has a log"
        return directory

    def _reconfigure(self, resource: int, name: str) -> None:
        if resource == BROKER_RESOURCE:
            dynamic = {**self.image.broker_configs(None), **self.image.broker_configs(self.node_id)}
            self.configs = Configs({**self._configs.values, **dynamic}) if dynamic else self._configs
            self.leader_throttle.reconfigure(self.configs)
            self.follower_throttle.reconfigure(self.configs)
            self.move_throttle.reconfigure(self.configs)
            affected = list(self)
        elif resource == TOPIC_RESOURCE:
            affected = [partition for partition in self if partition.topic_partition.topic == name]
        else:
            return
        for partition in affected:
            if partition.is_online:
                partition.reconfigure(self._topic_configs(partition.topic_partition.topic, self.image))

    def _topic_configs(self, topic: str, image: MetadataImage) -> Configs:
        """Return the same object for consecutive partitions of a topic, so that its settings are parsed once."""
        overrides = image.topic_configs(topic)
        if self._last_configs[:2] != (self.configs, overrides):
            self._last_configs = (self.configs, overrides, self.configs.for_topic(overrides))
        return self._last_configs[2]

    # --- PartitionHost ----------------------------------------------------------------------------

    def is_isr_eligible(self, node: NodeId, broker_epoch: int) -> bool:
        """Whether a broker may join an ISR: registered with this epoch, and not fenced or shutting down (KIP-903)."""
        broker = self.image.brokers.get(node)
        return broker is not None and broker.is_active and broker.broker_epoch == broker_epoch

    def is_live(self, node: NodeId) -> bool:
        """Whether a broker is registered and not fenced."""
        broker = self.image.brokers.get(node)
        return broker is not None and not broker.fenced

    def on_isr_change_proposed(self, topic_partition: TopicPartition) -> None:
        """Queue a partition's ISR proposal for the controller."""
        self._isr_changes[topic_partition] = self._partitions[topic_partition]
        self.on_isr_change()

    def on_log_corruption(self, topic_partition: TopicPartition) -> None:
        """Queue a log with an unreadable batch to be reported to the controller."""
        if topic_partition not in self._damaged:
            partition = self._damaged[topic_partition] = self._partitions[topic_partition]
            if self._has_safeguards:
                _logger.error("%s. As a safeguard, it is copied from another replica in sync", partition.log.data_loss)
                self.on_log_report()
            else:
                _logger.error("%s. As in Kafka, reads stop there until an operator repairs it", partition.log.data_loss)

    def before_truncation(self, topic_partition: TopicPartition, offset: int) -> None:
        """Lower the checkpointed high watermark before committed records are truncated."""
        self._directory_of(topic_partition).lower_checkpoint({topic_partition: offset})

    def disk_failed(self, topic_partition: TopicPartition, error: Exception) -> None:
        """Take the partition offline, and its log directory too."""
        failed = self._partitions[topic_partition]
        if self.tracer.enabled:
            cause = error if isinstance(error, DiskError) else error.__cause__  # an append wraps it
            is_full = isinstance(cause, DiskError) and cause.errno == errno.ENOSPC
            directory = self._directory_of(topic_partition)
            self.tracer.emit(directory.full_event(topic_partition) if is_full else DiskFailed(*topic_partition, False))
        go_offline(failed, ErrorCode.KAFKA_STORAGE_ERROR)
        self._role_changed(failed)
        self.fail_directory(self._directory_of(topic_partition), error)

    # --- log directories --------------------------------------------------------------------------

    def fail_directory(self, directory: LogDirectory, error: Exception) -> None:
        """Take a directory and its replicas offline (Kafka: `ReplicaManager.handleLogDirFailure`)."""
        if not self.directories.have_ids:
            self.on_disk_failure(error)
            return
        if not directory.is_online:
            return
        _logger.error("the log directory %s is offline until this broker restarts: %s", directory.path, error)
        directory.failure = error
        self.directories.trace(self.tracer, directory)
        for key in (*directory.logs, *directory.futures):
            self.moves.cancel(key)
        for key in tuple(directory.logs):
            self._leaderless.pop(key, None)
            if (partition := self._partitions.get(key)) is not None:
                go_offline(partition, ErrorCode.KAFKA_STORAGE_ERROR)
                self._role_changed(partition)
        if halt := self.directories.reason_to_halt():
            self.on_disk_failure(halt)
        else:
            self.on_directory_failure()

    def unreported_assignments(self) -> list[DirectoryAssignment]:
        """Return the replicas whose directory differs from the metadata. A move counts once it has caught up."""
        assignments = []
        for directory in self.directories:
            for key, log in directory.logs.items():
                state = self.image.partition(key)
                if state is None or self.node_id not in state.replicas or state.topic_id != log.topic_id:
                    continue
                future = self.moves.get(key)
                actual = (future.directory if future and future.has_caught_up else directory).directory_id
                if actual is not None and actual != state.directory_of(self.node_id):
                    assignments.append(
                        DirectoryAssignment(
                            topic_id=state.topic_id.bytes, partition=key.partition, directory_id=actual.bytes
                        )
                    )
        return assignments

    # --- called by ReplicationShell ---------------------------------------------------------------

    def check_isr(self, now_ms: int) -> None:
        """Propose removing lagging ISR members. Called every half `replica.lag.time.max.ms`, as in Kafka."""
        for partition in self:
            partition.check_isr(now_ms)

    def enforce_retention(self, wall_ms: int) -> LongWork[None]:
        """Delete expired segments. Called every `log.retention.check.interval.ms`.

        Compacted logs are left to the cleaner. With the safeguards, old stray logs are deleted too.
        """
        if self._has_safeguards:
            for directory in self.directories.online:
                remove_expired(directory.disk, wall_ms)
        for partition in self:
            if partition.is_compacted or self.moves.get(partition.topic_partition):
                continue  # a move pauses retention (Kafka: `pauseCleaningForNonCompactedPartitions`)
            if enforce_retention(partition, wall_ms):
                yield  # deleting segments costs a sync or two

    def checkpoint_log_starts(self) -> LongWork[None]:
        """Save the log start offsets that have moved. Called every `log.flush.start.offset.checkpoint.interval.ms`."""
        for partition in self:
            try:
                if partition.is_online and partition.log.checkpoint_log_start():
                    yield
            except DiskError as error:
                partition.disk_failed(error)

    def delete_files(self, now_ms: int) -> LongWork[None]:
        """Remove the files of segments and replicas that were deleted `file.delete.delay.ms` ago.

        Replicas are removed in steps, because one topic can have thousands.
        """
        for partition in self._partitions.values():
            try:
                if partition.is_online:
                    partition.log.remove_deleted_files(now_ms)
            except DiskError as error:
                partition.disk_failed(error)
        delay_ms = self.configs.integer("log.segment.delete.delay.ms")
        for directory in self.directories:
            if not directory.is_online:
                continue
            for name in directory.deleted.take_due(now_ms, delay_ms):
                try:
                    directory.disk.delete(name)
                except DiskError as error:
                    _logger.error("%s could not be deleted: %s", name, error)
                yield

    def take_isr_changes(self) -> tuple[Partition, ...]:
        """Return the partitions with a new ISR proposal since the last call."""
        changes, self._isr_changes = self._isr_changes, {}
        return tuple(changes.values())

    def take_role_changes(self) -> tuple[Partition, ...]:
        """Return the partitions whose leader, epoch or existence may have changed since the last call."""
        changes, self._role_changes = self._role_changes, {}
        return tuple(changes.values())

    def damaged_logs(self) -> list[LostLog]:
        """Return the corrupt logs whose replica is in the ISR. An ELR member reports once it has rejoined."""
        self._damaged = {
            key: partition
            for key, partition in self._damaged.items()
            if partition.is_online and partition.log.data_loss is not None
        }
        return [
            LostLog(topic_id=partition.topic_id.bytes, topic=topic, partition=number, was_synced=True)
            for (topic, number), partition in self._damaged.items()
            if self.node_id in partition.isr
        ]

    def leaderless_logs(self) -> list[ReplicaLog]:
        """Describe the local logs of the partitions that await unclean recovery, which elects the most complete log."""
        logs = []
        for (_, number), partition in self._leaderless.items():
            log = partition.log
            end_offset = (
                log.log_end_offset if log.data_loss is None else max(log.data_loss.offset, log.log_start_offset)
            )
            epochs = log.known_epochs()
            promised_offset = 0
            if log.data_loss is not None and log.data_loss.was_synced:
                promised_offset = log.data_loss.promised_offset
            logs.append(
                ReplicaLog(
                    topic_id=partition.topic_id.bytes,
                    partition=number,
                    leader_epoch=partition.leader_epoch,
                    last_epoch=log.epoch_before(end_offset),
                    end_offset=end_offset,
                    promised_offset=promised_offset,
                    epochs=[entry.epoch for entry in epochs],
                    epoch_starts=[entry.start_offset for entry in epochs],
                )
            )
        return logs

    def _role_changed(self, partition: Partition) -> None:
        self._role_changes[partition.topic_id, partition.topic_partition.partition] = partition
        self.on_role_change()

    def leader_of(self, partition: Partition) -> NodeId:
        """Return the broker to fetch from, or NO_NODE if the replica is the leader, is offline or has no leader.

        A broker in controlled shutdown stops fetching when it leaves the ISR (Kafka: `applyLocalFollowersDelta`).
        """
        if self._is_stopping and self.node_id not in partition.isr:
            return NO_NODE
        follows = partition.is_online and not partition.is_leader and partition.leader != self.node_id
        return partition.leader if follows else NO_NODE

    def is_stale_broker(self, node: NodeId, broker_epoch: int) -> bool:
        """Whether `broker_epoch` is older than the broker's current registration."""
        broker = self.image.brokers.get(node)
        return broker is not None and broker_epoch < broker.broker_epoch

    def checkpoint_high_watermarks(self) -> None:
        """Write the checkpoint file of each directory. One of several goes offline if that fails."""
        for directory in self.directories.online:
            for key in directory.logs:
                if key in self._partitions:
                    directory.high_watermarks[key] = self._partitions[key].high_watermark
            if not self.directories.have_ids:
                directory.checkpoint_high_watermarks()
            elif directory.logs or directory.futures or directory.holds_metadata or directory.missing:
                try:
                    directory.probe()
                except DiskError as error:
                    self.fail_directory(directory, error)

    def close(self) -> bool:
        """Write the checkpoints and close all logs; return whether the online directories have shut down cleanly."""
        self.checkpoint_high_watermarks()
        is_clean = True
        for partition in self:
            if not partition.is_online:
                is_clean = False
                continue
            try:
                partition.log.close()
            except DiskError as error:
                is_clean = False
                _logger.error("%s was not closed cleanly: %s", partition.topic_partition, error)
                self.fail_directory(self._directory_of(partition.topic_partition), error)
        return is_clean or self.directories.have_ids


def _noop() -> None:
    """The default callback."""


def _ignore_failure(error: Exception) -> None:
    """The default disk failure callback. The partition stays offline, and the others keep running."""
