"""The client's view of the cluster, and when to refresh it (Java: `Metadata`).

Brokers can have stale metadata themselves. The client therefore remembers the newest leader epoch that it has seen for
each partition, and ignores older information (KIP-320).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from random import Random
from typing import NamedTuple

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NO_EPOCH, TopicId, TopicPartition
from fencepost.base.timer_phases import NEW_PROCESS, TimerPhases
from fencepost.base.units import NEVER
from fencepost.client.config import ClientConfig
from fencepost.client.errors import STALE_METADATA, BrokerError, ClientError
from fencepost.protocol.wire import Fields, Message

NO_TOPIC_ID = TopicId(int=0)
"""What a request has for a topic whose ID is unknown. A decoded response has None."""

_FATAL_FOR_TOPIC = (ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.INVALID_TOPIC_EXCEPTION)


class BrokerEndpoint(NamedTuple):
    """A broker. Bootstrap addresses have negative IDs. The client keeps one connection for each ID."""

    id: int
    host: str
    port: int
    rack: str | None = None


class PartitionInfo(NamedTuple):
    """What a Metadata response contains about a partition. `leader` is -1 if it has none."""

    leader: int
    leader_epoch: int
    replicas: Sequence[int]
    offline_replicas: Sequence[int]


class Metadata:
    """A cache of brokers and of the partitions of some topics. `on_request` is called when it needs a refresh."""

    def __init__(
        self,
        config: ClientConfig,
        bootstrap: Sequence[BrokerEndpoint],
        rng: Random,
        on_request: Callable[[], None],
        phases: TimerPhases = NEW_PROCESS,
    ) -> None:
        self.nodes = {node.id: node for node in bootstrap}
        self.partitions: dict[TopicPartition, PartitionInfo] = {}
        self.partition_counts: dict[str, int] = {}
        self.topic_ids: dict[str, TopicId] = {}
        self.topic_errors: dict[str, ErrorCode] = {}
        self.version = 0
        """Increases whenever the fields above may have changed."""
        self.allow_auto_create_topics = True
        self.fatal_error: ClientError | None = None
        self.is_update_requested = True
        self.expired_ms = NEVER
        """When the cache was found to be older than `metadata_expiry_ms`, if no response has arrived since."""
        self._config = config
        self._bootstrap = bootstrap
        self._rng = rng
        self._phases = phases
        self._on_request = on_request
        self._topics: dict[str, None] = {}
        self._topics_in_request: dict[str, None] = {}
        self._last_seen_epochs: dict[TopicPartition, int] = {}
        self._leaders: dict[TopicPartition, BrokerEndpoint | None] = {}  # the results of `leader` in this version
        self._expires_ms = 0
        self._backoff_until_ms = 0
        self._failures = 0
        self._unchanged_responses = 0
        self._unchanged_backoff_until_ms = 0

    def leader(self, partition: TopicPartition) -> BrokerEndpoint | None:
        """Return a partition's leader, unless it has none or is known to have a newer one."""
        if partition not in self._leaders:
            info = self.partitions.get(partition)
            if info is None or info.leader_epoch < self.leader_epoch(partition):
                return None
            self._leaders[partition] = self.nodes.get(info.leader)
        return self._leaders[partition]

    def leader_epoch(self, partition: TopicPartition) -> int:
        """Return the newest leader epoch that the client has seen, or -1."""
        return self._last_seen_epochs.get(partition, NO_EPOCH)

    def raise_errors(self, topics: Iterable[str]) -> None:
        """Raise, once, an authentication failure or an error for which the topics cannot be used."""
        error, self.fatal_error = self.fatal_error, None
        if error is not None:
            raise error
        if not self.topic_errors:
            return
        for topic in topics:
            if self.topic_errors.get(topic) in _FATAL_FOR_TOPIC:
                raise BrokerError(self.topic_errors.pop(topic), topic)

    def add_topics(self, topics: Iterable[str]) -> None:
        """Include more topics in the cache."""
        self.set_topics([*self._topics, *topics])

    def set_topics(self, topics: Iterable[str]) -> None:
        """Replace the topics of the cache. A new topic is requested without backoff."""
        previous, self._topics = self._topics, dict.fromkeys(topics)
        if not self._topics.keys() <= previous.keys():
            self._backoff_until_ms = 0
            self.request_update(reset_backoff=True)

    def request_update(self, *, reset_backoff: bool = False) -> None:
        """Request a refresh. Responses that bring no new leader epoch delay it, unless `reset_backoff` is set."""
        self.is_update_requested = True
        if reset_backoff:
            self._unchanged_responses = self._unchanged_backoff_until_ms = 0
        self._on_request()

    def observe_epoch(self, partition: TopicPartition, leader_epoch: int) -> None:
        """Note an epoch from another source, such as a committed offset. A newer one invalidates the cached leader."""
        if leader_epoch > self._last_seen_epochs.get(partition, leader_epoch):
            self._last_seen_epochs[partition] = leader_epoch
            self._on_change()
            self.request_update()

    def apply_leader_hint(self, partition: TopicPartition, leader: Message, endpoints: Iterable[Message]) -> None:
        """Apply the `current_leader` and `node_endpoints` of a Produce or Fetch response (KIP-951)."""
        nodes = self.nodes | {
            endpoint.node_id: BrokerEndpoint(endpoint.node_id, endpoint.host, endpoint.port, endpoint.rack)
            for endpoint in endpoints
        }
        info = self.partitions.get(partition)
        if info is not None and leader.leader_id in nodes and leader.leader_epoch > self.leader_epoch(partition):
            self.nodes = nodes
            self.partitions[partition] = info._replace(leader=leader.leader_id, leader_epoch=leader.leader_epoch)
            self._last_seen_epochs[partition] = leader.leader_epoch
            self._on_change()

    def next_update_ms(self) -> int:
        """Return the time at which the next Metadata request is due."""
        due_ms = 0 if self.is_update_requested else self._expires_ms
        return max(due_ms, self._backoff_until_ms, self._unchanged_backoff_until_ms)

    def build_request(self) -> Fields:
        """Return the fields of the next Metadata request."""
        self._topics_in_request = self._topics
        topics = [{"name": topic} for topic in self._topics]
        return {"topics": topics, "allow_auto_topic_creation": self.allow_auto_create_topics}

    def on_failure(self, now_ms: int) -> None:
        """Back off after a request that failed."""
        self._backoff_until_ms = now_ms + self._config.retry_backoff(self._failures, self._rng)
        self._failures += 1
        self._unchanged_responses = self._unchanged_backoff_until_ms = 0

    def on_response(self, response: Message, now_ms: int) -> None:
        """Replace the cache with a response, except for partitions about which the response is stale."""
        self.is_update_requested = not self._topics.keys() <= self._topics_in_request.keys()
        self._failures, self.expired_ms = 0, NEVER
        self._unchanged_responses += 1
        old_partitions, old_ids = self.partitions, self.topic_ids
        self.nodes = {
            broker.node_id: BrokerEndpoint(broker.node_id, broker.host, broker.port, broker.rack)
            for broker in response.brokers
        }
        self.partitions, self.partition_counts, self.topic_ids, self.topic_errors = {}, {}, {}, {}
        for topic in response.topics:
            if topic_id := getattr(topic, "topic_id", None):
                self.topic_ids[topic.name] = topic_id
            if topic.error_code:
                self.topic_errors[topic.name] = topic.error_code
                self.is_update_requested |= topic.error_code in STALE_METADATA
            elif topic.name in self._topics:
                self._update_topic(topic, old_partitions, is_new=topic_id != old_ids.get(topic.name))
        max_age_ms = self._config.metadata_max_age_ms
        # A response without partitions only bootstraps the client, and another one follows at once.
        self._expires_ms = now_ms + (self._phases.delay_ms("metadata", max_age_ms) if self.partitions else max_age_ms)
        self._backoff_until_ms = now_ms + self._config.retry_backoff(0, self._rng)
        if self._unchanged_responses:
            backoff_ms = self._config.retry_backoff(self._unchanged_responses - 1, self._rng)
            self._unchanged_backoff_until_ms = now_ms + backoff_ms
        self._on_change()

    def rebootstrap(self) -> None:
        """Drop the cache and start again from the bootstrap addresses (KIP-899)."""
        self.nodes = {node.id: node for node in self._bootstrap}
        self.partitions, self.partition_counts, self.topic_ids, self.topic_errors = {}, {}, {}, {}
        self.is_update_requested = True
        self._on_change()

    def _on_change(self) -> None:
        self.version += 1
        self._leaders.clear()

    def _update_topic(self, topic: Message, old: dict[TopicPartition, PartitionInfo], *, is_new: bool) -> None:
        self.partition_counts[topic.name] = len(topic.partitions)
        for entry in topic.partitions:
            partition = TopicPartition(topic.name, entry.partition_index)
            epoch = getattr(entry, "leader_epoch", NO_EPOCH)
            last_seen = None if is_new else self._last_seen_epochs.get(partition)  # a recreated topic starts again
            self.is_update_requested |= entry.error_code in STALE_METADATA
            if last_seen is None or epoch > last_seen:
                self._unchanged_responses = 0
            if last_seen is None or epoch >= last_seen:
                self._last_seen_epochs[partition] = epoch
                offline = getattr(entry, "offline_replicas", ())
                self.partitions[partition] = PartitionInfo(entry.leader_id, epoch, entry.replica_nodes, offline)
            elif partition in old:
                self.partitions[partition] = old[partition]
