"""Hosts a shard for each internal partition that this broker leads, and routes requests (`CoordinatorRuntime`)."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Generic, Protocol, TypeVar

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NO_EPOCH, TopicId
from fencepost.base.key_hash import key_hash
from fencepost.base.timer_phases import TimerPhases
from fencepost.protocol.records import EndMarker
from fencepost.server.broker.coordinator.hosted_shard import HostedShard, ShardHost, ShardState
from fencepost.server.broker.coordinator.topic import InternalTopic
from fencepost.server.coordination.decisions import Decision
from fencepost.server.coordination.moments import Moment
from fencepost.server.coordination.shard import Shard
from fencepost.server.metadata import MetadataImage
from fencepost.server.replication import AppendOutcome, Partition, Replicas


class CoordinatorHost(ShardHost, Protocol):
    """The part of `BrokerContext` that a coordinator uses."""

    replicas: Replicas
    phases: TimerPhases

    @property
    def image(self) -> Callable[[], MetadataImage]: ...


S = TypeVar("S", bound=Shard)
T = TypeVar("T")


class CoordinatorRuntime(Generic[S]):
    """All shards of one coordinator on this broker; `make_shard` returns an empty one."""

    reloads_in_each_epoch = False
    """Whether a leader that is elected again replays its log, instead of keeping its shard."""

    def __init__(self, host: CoordinatorHost, topic: InternalTopic, make_shard: Callable[[], S]) -> None:
        self.topic = topic
        self._host = host
        self._make_shard = make_shard
        self._shards: dict[int, HostedShard[S]] = {}
        self._image: MetadataImage | None = None
        self._partition_counts: dict[TopicId, int] = {}
        self.partition_count: int | None = None
        """The number of partitions that keys hash to; None if the topic does not exist yet.

        As in Kafka, partitions that are added to the topic count only once this broker has restarted.
        """

    def image_changed(self, image: MetadataImage) -> None:
        """Load and unload shards as this broker gains and loses leadership of their partitions."""
        before, self._image = self._image, image
        if topic := image.topics.get(self.topic.name):
            self.partition_count = self._partition_counts.setdefault(topic.topic_id, len(topic.partitions))
        else:
            self.partition_count = None
        if before is None or before.topics is not image.topics:
            self._reconcile(image)
        if before is not None and before.topic_names is not image.topic_names:
            previous_names = before.topic_names
            if deleted := {
                topic_id: name for topic_id, name in previous_names.items() if topic_id not in image.topic_names
            }:
                self.on_topics_deleted(deleted)

    def reset_partition_count(self) -> None:
        """Take the partition count from the next image. A starting broker replays earlier counts."""
        self._partition_counts.clear()

    def partition_for(self, key: str) -> int | None:
        """Return the partition that owns a key; None if the topic does not exist yet."""
        return None if self.partition_count is None else key_hash(key) % self.partition_count

    def on_topics_deleted(self, topics: Mapping[TopicId, str]) -> None:
        """Clean up after topics, which may already have been created again with other IDs."""

    def _reconcile(self, image: MetadataImage) -> None:
        topic = image.topics.get(self.topic.name)
        replicas = self._host.replicas.of_topic(self.topic.name)
        for number in range(len(topic.partitions) if topic is not None else 0):
            self._reconcile_one(number, replicas.get(number))
        for number in [number for number in self._shards if topic is None or number >= len(topic.partitions)]:
            self._shards.pop(number).close()

    def _reconcile_one(self, number: int, partition: Partition | None) -> None:
        leads = partition is not None and partition.is_leader
        hosted = self._shards.get(number)
        if hosted is not None and (not leads or partition is not hosted.partition or self._must_reload(hosted)):
            self._shards.pop(number).close()
            hosted = None
        if leads and hosted is None:
            assert partition is not None
            self._shards[number] = hosted = HostedShard(self._host, partition, self._make_shard())
            self._host.spawn(self.serve(hosted))

    def _must_reload(self, hosted: HostedShard[S]) -> bool:
        return self.reloads_in_each_epoch and hosted.leader_epoch != hosted.partition.leader_epoch

    async def serve(self, hosted: HostedShard[S]) -> None:
        """Load a new shard. Subclasses extend this with their background work."""
        await hosted.load()

    async def submit(self, key: str, decide: Callable[[S, int, Moment], Decision]) -> Any:
        """Run an operation on the shard that owns a key, and return its response once that is committed.

        Raises KafkaError: NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE, COORDINATOR_LOAD_IN_PROGRESS, or the write's
        error. After an error that follows the append, the operation may still take effect.
        """
        return await self._active(key).submit(decide)

    def _active(self, key: str) -> HostedShard[S]:
        hosted = self.hosted_for(key)
        if hosted is None or hosted.state is ShardState.FAILED or not hosted.partition.is_leader:
            raise KafkaError(ErrorCode.NOT_COORDINATOR, f"This broker does not coordinate {key}.")
        if hosted.state is ShardState.LOADING:
            raise KafkaError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, f"The coordinator of {key} is still loading.")
        return hosted

    def write_marker(self, number: int, marker: EndMarker, is_strict: bool) -> AppendOutcome:
        """Append a transaction marker to a partition of the internal topic."""
        hosted = self._shards.get(number)
        if hosted is None or hosted.state in (ShardState.FAILED, ShardState.CLOSED):
            return AppendOutcome(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        if hosted.state is ShardState.LOADING:
            return AppendOutcome(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
        return hosted.write_marker(marker, is_strict)

    def hosted_for(self, key: str) -> HostedShard[S] | None:
        """Return the shard that owns a key, in any state; None if another broker leads its partition."""
        number = self.partition_for(key)
        return None if number is None else self._shards.get(number)

    def look_up(self, key: str, find: Callable[[S], T]) -> T:
        """Read from the shard that owns a key, without waiting for a commit. Raises KafkaError like `submit`."""
        return find(self._active(key).shard)

    def epoch_of(self, key: str) -> int:
        """Return the leader epoch under which this broker coordinates a key; NO_EPOCH when it does not."""
        hosted = self.hosted_for(key)
        return NO_EPOCH if hosted is None else hosted.partition.leader_epoch

    def submit_to_all(self, decide: Callable[[S], Decision]) -> None:
        """Run a background operation on every active shard."""
        for hosted in self._shards.values():
            if hosted.state is ShardState.ACTIVE:
                hosted.submit_background(decide)

    def shards(self) -> Iterator[S]:
        """Iterate over the shards. Raises KafkaError(COORDINATOR_LOAD_IN_PROGRESS) if any is loading."""
        if any(hosted.state is ShardState.LOADING for hosted in self._shards.values()):
            raise KafkaError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
        return self.active_shards()

    def active_shards(self) -> Iterator[S]:
        """Iterate over the loaded shards."""
        hosted = [self._shards[number] for number in sorted(self._shards)]
        return iter([hosted_shard.shard for hosted_shard in hosted if hosted_shard.state is ShardState.ACTIVE])
