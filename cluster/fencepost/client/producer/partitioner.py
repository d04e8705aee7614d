"""Chooses a partition: by the hash of the key, or else one partition for about a batch's worth of records (KIP-794)."""

from __future__ import annotations

from collections.abc import Callable
from random import Random

from fencepost.base.ids import TopicPartition
from fencepost.client.metadata import Metadata
from fencepost.client.producer.config import ProducerConfig
from fencepost.client.timing import now_ms


class StickyPartitioner:
    """Places the records of one topic that have no key. `backlog` counts a partition's queued batches."""

    def __init__(
        self,
        topic: str,
        config: ProducerConfig,
        metadata: Metadata,
        rng: Random,
        backlog: Callable[[TopicPartition], int],
    ) -> None:
        self._topic = topic
        self._config = config
        self._metadata = metadata
        self._rng = rng
        self._backlog = backlog
        self._current: TopicPartition | None = None
        self._bytes = 0

    def partition(self, has_open_batch: Callable[[TopicPartition], bool]) -> TopicPartition:
        """Return the partition for the next record. A switch waits until the open batch is full, within limits."""
        batch_size = max(1, self._config.batch_size)
        if (
            self._current is None
            or self._bytes >= 2 * batch_size
            or (self._bytes >= batch_size and not has_open_batch(self._current))
        ):
            self._current, self._bytes = self._choose(), 0
        return self._current

    def on_append(self, size_bytes: int) -> None:
        """Count a record towards the current partition's share."""
        self._bytes += size_bytes

    def _choose(self) -> TopicPartition:
        """Pick a partition that has a leader. One with a longer queue, and so a slower broker, is less likely."""
        every = [TopicPartition(self._topic, number) for number in range(self._metadata.partition_counts[self._topic])]
        candidates = [partition for partition in every if self._metadata.leader(partition)] or every
        if not self._config.partitioner_adaptive_partitioning_enable:
            return self._rng.choice(candidates)
        backlogs = [self._backlog(partition) for partition in candidates]
        longest = max(backlogs)
        return self._rng.choices(candidates, [longest + 1 - backlog for backlog in backlogs])[0]


class TimedPartitioner(StickyPartitioner):
    """Stays with a partition for `sticky_ms`, or until it has no leader (librdkafka's sticky partitioner)."""

    _chosen_ms = -1

    def partition(self, has_open_batch: Callable[[TopicPartition], bool]) -> TopicPartition:
        """Return the partition for the next record."""
        now = now_ms()
        has_leader = self._current is not None and self._metadata.leader(self._current) is not None
        lasts_ms = max(1, (self._config.sticky_ms or 0) if has_leader else 0)  # a workload asks before it sends
        if self._current is None or now >= self._chosen_ms + lasts_ms:
            self._current, self._chosen_ms = self._choose(), now
        return self._current
