"""All replicas of a broker: applies metadata changes and queues ISR and fetcher work (Kafka: `ReplicaManager`)."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator, Mapping, Sequence

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import METADATA_TOPIC, NO_EPOCH, NO_NODE, NodeId, TopicId, TopicPartition, id_text
from fencepost.base.long_work import LongWork
from fencepost.base.ports import Disk, DiskError, DiskSpace, Tracer
from fencepost.rpc.controller_pb2 import LostLog, ReplicaLog
from fencepost.server.metadata import BROKER_RESOURCE, TOPIC_RESOURCE, MetadataDelta, MetadataImage, PartitionState
from fencepost.server.replication.high_watermark_checkpoint import read_high_watermarks, write_high_watermarks
from fencepost.server.replication.partition import Partition
from fencepost.server.replication.stray_logs import partition_of, remove_expired, set_aside
from fencepost.server.replication.throttle import Throttle
from fencepost.server.replication.waiters import Watch, Watches
from fencepost.server.storage import DELETED_SUFFIX, Log, read_topic_id

_LOST = (
    "%s. %s takes no part in elections until it is copied from another replica. If none can lead, restore the file "
    "while this broker is down, or run an unclean election"
)

_LOGS_PER_TURN = 10
"""How many new logs are made before clients have their turn: one takes half a millisecond."""

_logger = logging.getLogger(__name__)


class Replicas:
    """The partitions of one broker. Everything happens in `apply`, or inside a partition; nothing waits.

    `on_isr_change` is called when a partition has a proposal for the controller, `on_role_change` when one has
    another leader, another epoch, or is gone; both may be called many times in a row and should only take note.
    `on_disk_failure` is called when a log could not be read or written, `on_deleted_logs` when `delete_files` has
    something to do, `on_log_news` when `leaderless_logs` or `damaged_logs` have more to tell. `configs` are this
    broker's, with what was set on it at run time.
    """

    def __init__(self, node_id: NodeId, disk: Disk, configs: Configs, tracer: Tracer) -> None:
        self.node_id = node_id
        self.tracer = tracer
        self.watches = Watches()
        self.lag_time_max_ms = configs.integer("replica.lag.time.max.ms")
        self.image = MetadataImage.empty("")
        self.on_isr_change: Callable[[], None] = _nothing
        self.on_role_change: Callable[[], None] = _nothing
        self.on_log_news: Callable[[], None] = _nothing
        self.on_deleted_logs: Callable[[], None] = _nothing
        self.on_disk_failure: Callable[[Exception], None] = _ignored
        self._disk = disk
        self._configs = configs
        self.configs = configs
        self.leader_throttle = Throttle("leader.replication.throttled.rate", configs)
        self.follower_throttle = Throttle("follower.replication.throttled.rate", configs)
        self._partitions: dict[TopicPartition, Partition] = {}
        self._by_topic: dict[str | TopicId, dict[int, Partition]] = {}
        self._sorted: list[Partition] | None = None
        self._last_configs: tuple[Configs, Mapping[str, str], Configs] = (configs, {}, configs)
        self._isr_changes: dict[TopicPartition, Partition] = {}
        self._role_changes: dict[tuple[TopicId, int], Partition] = {}
        self._failed: dict[TopicPartition, TopicId] = {}  # replicas whose log could not even be opened
        # Opened at the start, or ahead of `apply`; the metadata will say of which replica each is.
        self._found: dict[TopicPartition, Log] = {}
        self._missing: tuple[TopicPartition, ...] = ()
        self._deleted: list[str] = []  # directories whose files are still there
        self._leaderless: dict[TopicPartition, Partition] = {}
        self._damaged: dict[TopicPartition, Partition] = {}
        self._high_watermarks = read_high_watermarks(disk)
        self._checkpointed = dict(self._high_watermarks)

    # --- finding ----------------------------------------------------------------------------------

    def get(self, topic_partition: TopicPartition) -> Partition | None:
        """Return the replica of a partition on this broker."""
        return self._partitions.get(topic_partition)

    def by_id(self, topic_id: TopicId, partition: int) -> Partition | None:
        """Return the replica of a partition on this broker, by the topic's id."""
        return self.of_topic(topic_id).get(partition)

    def of_topic(self, topic: str | TopicId) -> Mapping[int, Partition]:
        """Return the local replicas of a topic, given by name or ID."""
        return self._by_topic.get(topic, {})

    def __iter__(self) -> Iterator[Partition]:
        """Go through the replicas by topic name and number."""
        if self._sorted is None:
            self._sorted = [self._partitions[key] for key in sorted(self._partitions)]
        return iter(self._sorted)

    def __len__(self) -> int:
        return len(self._partitions)

    def disk_space(self) -> DiskSpace:
        """Return where the logs lie and how much room there is. Raises DiskError."""
        return self._disk.space()

    def watch(self, topic_partitions: Sequence[TopicPartition], on_change: Callable[[], None]) -> Watch:
        """Call `on_change` when the high watermark, the role or the end of any of them moves, until it is cancelled."""
        return self.watches.add(topic_partitions, on_change)

    # --- before the controller hears of this broker -----------------------------------------------

    def open_logs(self, wall_ms: int) -> None:
        """Open what is on the disk. Raises KafkaError, naming the file and what to do, for one that cannot be read.

        What a log lacks has to be known before this broker registers: from then on it may be elected.
        """
        for directory in self._disk.list(""):
            key = partition_of(directory)
            if key is None or key.topic == METADATA_TOPIC or not self._holds_log(directory):
                continue
            try:
                log = Log.open(self._disk, directory, self.configs, wall_ms, self._high_watermarks.get(key, 0))
            except DiskError as error:
                raise KafkaError(
                    ErrorCode.KAFKA_STORAGE_ERROR,
                    f"{error.filename or directory} cannot be read: {error.strerror}. Fix it, or move {directory} out "
                    "of the data directory: other replicas of the partition have its records",
                ) from error
            self._found[key] = log
            if log.data_loss is not None:
                _logger.error(_LOST, log.data_loss, key)
        there = self._disk.list("")
        self._missing = tuple(
            key for key, offset in self._high_watermarks.items() if offset > 0 and str(key) not in there
        )
        for key in self._missing:
            _logger.error(_LOST, f"{key} has no directory any more", key)

    def lost_logs(self) -> list[LostLog]:
        """Return which logs lack something that they had, for the registration."""
        found = [(key, log.topic_id, log.data_loss) for key, log in self._found.items()]
        return [
            LostLog(
                topic_id=b"" if topic_id is None else topic_id.bytes,
                topic=key.topic,
                partition=key.partition,
                was_synced=loss.was_synced,
            )
            for key, topic_id, loss in found
            if loss is not None
        ] + [LostLog(topic=topic, partition=number, was_synced=True) for topic, number in self._missing]

    # --- metadata ---------------------------------------------------------------------------------

    def make_logs(self, delta: MetadataDelta, wall_ms: int) -> LongWork[None]:
        """Make the logs that `apply` will need: thousands of new partitions keep no client waiting then.

        Only where nothing is in the way: what an earlier topic of the name has left is for `apply`.
        """
        new = [
            (key, state.topic_id)
            for key, state in delta.changed_partitions
            if self.node_id in state.replicas and key not in self._partitions and not self._disk.exists(str(key))
        ]
        for number, (key, topic_id) in enumerate(new):
            if number and number % _LOGS_PER_TURN == 0:
                yield
            configs = self._topic_configs(key.topic, delta.image_after)
            try:
                log = self._found[key] = Log.open(self._disk, str(key), configs, wall_ms)
                log.assign_topic_id(topic_id)
            except DiskError:
                return  # `apply` fails in the same way, and says so

    def apply(self, delta: MetadataDelta, now_ms: int, wall_ms: int) -> None:
        """Do what committed metadata says: delete, create, lead, follow, reconfigure. `now_ms` is monotonic."""
        self.image = delta.image_after
        deleted = {
            TopicPartition(topic.name, number): topic.topic_id
            for topic in delta.deleted_topics
            for number in range(len(topic.partitions))
        }
        moved = {key: state.topic_id for key, state in delta.changed_partitions if self.node_id not in state.replicas}
        self._lower_checkpoint({key: 0 for key in (*deleted, *moved) if key in self._partitions})
        for key, topic_id in deleted.items():
            self._remove(key, topic_id, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        for key, topic_id in moved.items():
            self._remove(key, topic_id, ErrorCode.NOT_LEADER_OR_FOLLOWER)  # clients should look for it elsewhere
        for resource, name in delta.changed_configs:
            self._reconfigure(resource, name)
        for key, state in delta.changed_partitions:
            if self.node_id in state.replicas:
                self._take(key, state, now_ms, wall_ms)
        if delta.changed_brokers:
            for partition in self:
                partition.brokers_changed(now_ms)

    def set_strays_aside(self, image: MetadataImage, wall_ms: int) -> None:
        """Take logs out of the way that are of no replica: of deleted topics, of replicas that moved elsewhere.

        They went while this broker was down, or the metadata have forgotten them: who knows. Only for an image that has
        this broker's own registration: an older one may lack a topic that exists (KAFKA-14616).
        """
        for key in self._missing:
            if not self._is_here(key, image):
                del self._high_watermarks[key]  # of a topic that was deleted just before the last process ended
        for directory in self._disk.list(""):
            try:
                if directory.endswith(DELETED_SUFFIX):
                    _logger.info("removing %s, left over from a deleted log", directory)
                    self._disk.delete(directory)
                    continue
                named = partition_of(directory)
                if named is None or named.topic == METADATA_TOPIC:
                    continue  # whatever it is, no log that this broker has made
                if reason := self._why_stray(directory, named, image):
                    self._lower_checkpoint({named: 0})
                    set_aside(self._disk, directory, reason, wall_ms, read_topic_id(self._disk, directory))
                    self._high_watermarks.pop(named, None)
                    self._found.pop(named, None)
            except DiskError as error:
                _logger.error("%s could not be renamed: %s", directory, error)

    def _why_stray(self, directory: str, named: TopicPartition, image: MetadataImage) -> str:
        """Return why a log directory is of no replica that this broker should have; empty for one that is."""
        topic_id = read_topic_id(self._disk, directory)
        if topic_id is None:
            is_in_place = self._is_here(named, image) or not self._holds_log(directory)
            return "" if is_in_place else "has no topic ID"
        topic = image.topic_by_id(topic_id)
        if topic is None:
            return f"has the unknown topic ID {id_text(topic_id)}"
        state = image.partition(named) if named.topic == topic.name else None
        if state is None:
            return f"belongs to topic {topic.name}, which has no such partition"
        return "" if self.node_id in state.replicas else "belongs to a replica that has moved to another broker"

    def _holds_log(self, directory: str) -> bool:
        names = self._disk.list(directory)
        return any(name.endswith(".log") for name in names) or read_topic_id(self._disk, directory) is not None

    def _is_here(self, topic_partition: TopicPartition, image: MetadataImage) -> bool:
        state = image.partition(topic_partition)
        return state is not None and self.node_id in state.replicas

    def _take(self, topic_partition: TopicPartition, state: PartitionState, now_ms: int, wall_ms: int) -> None:
        partition = self._partitions.get(topic_partition)
        if partition is None and topic_partition not in self._failed:
            partition = self._open(topic_partition, state.topic_id, wall_ms)
        if partition is None or not partition.is_online:
            return
        assert partition.topic_id == state.topic_id, "a topic that is created again was deleted before"
        before = (partition.role, partition.leader_epoch)
        if state.has_leader or state.isr or state.eligible_leader_replicas:
            self._leaderless.pop(topic_partition, None)
        else:
            self._leaderless[topic_partition] = partition
            self.on_log_news()
        if state.leader == self.node_id:
            partition.become_leader(state, now_ms)
        else:
            partition.become_follower(state)
        if before != (partition.role, partition.leader_epoch):
            self._role_changed(partition)

    def _open(self, topic_partition: TopicPartition, topic_id: TopicId, wall_ms: int) -> Partition | None:
        directory = str(topic_partition)
        configs = self._topic_configs(topic_partition.topic, self.image)
        high_watermark = self._high_watermarks.get(topic_partition, 0)
        log = self._found.pop(topic_partition, None)
        try:
            owner = read_topic_id(self._disk, directory) if log is None else log.topic_id
            if owner is not None and owner != topic_id:
                self._lower_checkpoint({topic_partition: 0})
                set_aside(self._disk, directory, "belongs to an earlier topic of that name", wall_ms, owner)
                log, high_watermark = None, 0
            if log is None:
                log = Log.open(self._disk, directory, configs, wall_ms, high_watermark)
            log.assign_topic_id(topic_id)
            log.reconfigure(configs)
        except DiskError as error:
            _logger.error("%s is offline, its log cannot be opened: %s", directory, error)
            self._failed[topic_partition] = topic_id
            self.on_disk_failure(error)
            return None
        partition = Partition(
            self, topic_partition, topic_id, log=log, configs=configs, high_watermark=high_watermark, wall_ms=wall_ms
        )
        self._partitions[topic_partition] = partition
        self._sorted = None
        for topic in (topic_id, topic_partition.topic):
            self._by_topic.setdefault(topic, {})[topic_partition.partition] = partition
        return partition

    def _remove(self, topic_partition: TopicPartition, topic_id: TopicId, answer: ErrorCode) -> None:
        """Delete a replica; whoever waits for it gets `answer`."""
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
        self._high_watermarks.pop(topic_partition, None)
        partition.go_offline(answer)
        self._role_changed(partition)
        try:
            self._deleted.append(partition.log.mark_deleted())
            self.on_deleted_logs()
        except DiskError as error:
            _logger.error("%s is gone but its files could not be deleted: %s", topic_partition, error)

    def _reconfigure(self, resource: int, name: str) -> None:
        if resource == BROKER_RESOURCE:
            run_time = {**self.image.broker_configs(None), **self.image.broker_configs(self.node_id)}
            self.configs = Configs({**self._configs.values, **run_time}) if run_time else self._configs
            self.leader_throttle.reconfigure(self.configs)
            self.follower_throttle.reconfigure(self.configs)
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

    # --- for partitions (PartitionHost) -----------------------------------------------------------

    def may_be_in_sync(self, node: NodeId, broker_epoch: int) -> bool:
        """Whether a broker may enter an ISR: registered under this epoch, not fenced, not shutting down (KIP-903)."""
        broker = self.image.brokers.get(node)
        return broker is not None and broker.is_active and broker.broker_epoch == broker_epoch

    def is_live(self, node: NodeId) -> bool:
        """Whether a broker is registered and not fenced."""
        broker = self.image.brokers.get(node)
        return broker is not None and not broker.fenced

    def isr_change_wanted(self, topic_partition: TopicPartition) -> None:
        """Take note of a partition's proposal."""
        self._isr_changes[topic_partition] = self._partitions[topic_partition]
        self.on_isr_change()

    def damage_found(self, topic_partition: TopicPartition) -> None:
        """Take note of a log with a batch that cannot be read any more."""
        if topic_partition not in self._damaged:
            partition = self._damaged[topic_partition] = self._partitions[topic_partition]
            _logger.error("%s. Where other replicas are in sync, it is copied from them", partition.log.data_loss)
            self.on_log_news()

    def log_will_be_cut(self, topic_partition: TopicPartition, offset: int) -> None:
        """Take note that committed records are about to go from a log."""
        self._lower_checkpoint({topic_partition: offset})

    def disk_failed(self, topic_partition: TopicPartition, error: Exception) -> None:
        """Take one partition offline, and say so: others lie on the same disk."""
        failed = self._partitions[topic_partition]
        failed.go_offline(ErrorCode.KAFKA_STORAGE_ERROR)
        self._role_changed(failed)
        self.on_disk_failure(error)

    # --- for the shell ----------------------------------------------------------------------------

    def check_isr(self, now_ms: int) -> None:
        """Look for followers that lag or caught up; called every half `replica.lag.time.max.ms`, as in Kafka."""
        for partition in self:
            partition.check_isr(now_ms)

    def enforce_retention(self, wall_ms: int) -> LongWork[None]:
        """Delete old segments, and logs that were set aside; called every `log.retention.check.interval.ms`."""
        remove_expired(self._disk, wall_ms)
        for partition in self:
            if partition.enforce_retention(wall_ms):
                yield  # a log whose segments were deleted has cost a sync or two

    def delete_files(self) -> LongWork[None]:
        """Delete the files of the replicas that are gone. It may take long: thousands go with one topic."""
        while self._deleted:
            directory = self._deleted.pop()
            try:
                self._disk.delete(directory)
            except DiskError as error:
                _logger.error("%s could not be deleted: %s", directory, error)
            yield

    def take_isr_changes(self) -> tuple[Partition, ...]:
        """Return the partitions that have a proposal for the controller which was not handed out yet."""
        changes, self._isr_changes = self._isr_changes, {}
        return tuple(changes.values())

    def take_role_changes(self) -> tuple[Partition, ...]:
        """Return the partitions whose leader, epoch or existence may have changed since the last call."""
        changes, self._role_changes = self._role_changes, {}
        return tuple(changes.values())

    def damaged_logs(self) -> list[LostLog]:
        """Return the logs in which damage was found and which still count as in sync."""
        self._damaged = {
            key: partition
            for key, partition in self._damaged.items()
            if partition.is_online and partition.log.data_loss is not None and self.node_id in partition.isr
        }
        return [
            LostLog(topic_id=partition.topic_id.bytes, topic=topic, partition=number, was_synced=True)
            for (topic, number), partition in self._damaged.items()
        ]

    def leaderless_logs(self) -> list[ReplicaLog]:
        """Return what there is of partitions for which the controller looks for the most complete log."""
        logs = []
        for (_, number), partition in self._leaderless.items():
            log = partition.log
            end_offset = log.log_end_offset if log.data_loss is None else log.data_loss.offset
            promised_offset = 0
            if log.data_loss is not None and log.data_loss.was_synced:
                promised_offset = log.data_loss.promised_offset
            logs.append(
                ReplicaLog(
                    topic_id=partition.topic_id.bytes,
                    partition=number,
                    leader_epoch=partition.leader_epoch,
                    last_epoch=log.epoch_for_offset(end_offset - 1) if end_offset > log.log_start_offset else NO_EPOCH,
                    end_offset=end_offset,
                    promised_offset=promised_offset,
                )
            )
        return logs

    def _role_changed(self, partition: Partition) -> None:
        self._role_changes[partition.topic_id, partition.topic_partition.partition] = partition
        self.on_role_change()

    def leader_of(self, partition: Partition) -> NodeId:
        """Return whom this replica should fetch from; NO_NODE when it leads, is offline or has no leader."""
        follows = partition.is_online and not partition.is_leader and partition.leader != self.node_id
        return partition.leader if follows else NO_NODE

    def is_stale_broker(self, node: NodeId, broker_epoch: int) -> bool:
        """Whether a request comes from an earlier incarnation of a broker than the one that is registered."""
        broker = self.image.brokers.get(node)
        return broker is not None and broker_epoch < broker.broker_epoch

    def checkpoint_high_watermarks(self) -> None:
        """Write the checkpoint file when something moved. A disk that refuses costs only knowledge."""
        for key, partition in self._partitions.items():
            self._high_watermarks[key] = partition.high_watermark
        self._write_checkpoint(dict(self._high_watermarks))

    def _lower_checkpoint(self, offsets: Mapping[TopicPartition, int]) -> None:
        """Claim no more than this of logs, before they are cut or deleted.

        If this broker stopped right afterwards, it would take records for lost that went on purpose.
        """
        lower = {key: offset for key, offset in offsets.items() if offset < self._checkpointed.get(key, 0)}
        if lower:
            self._write_checkpoint({**self._checkpointed, **lower})

    def _write_checkpoint(self, high_watermarks: dict[TopicPartition, int]) -> None:
        if high_watermarks == self._checkpointed:
            return
        try:
            write_high_watermarks(self._disk, high_watermarks)
        except DiskError as error:
            _logger.error("the high watermarks could not be written: %s", error)
            return
        self._checkpointed = high_watermarks

    def close(self) -> bool:
        """Write the checkpoint and close all logs; return whether all of them closed cleanly."""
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
        return is_clean


def _nothing() -> None:
    """Nobody has asked to be told yet."""


def _ignored(error: Exception) -> None:
    """Nobody has asked to be told of failures either: the partition is offline, the others go on."""
