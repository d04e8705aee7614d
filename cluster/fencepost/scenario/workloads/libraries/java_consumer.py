"""Gives the Java client's model the interface that consuming workloads use."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from itertools import groupby
from operator import attrgetter
from typing import Any, TypeVar

from fencepost.base.ids import TopicPartition, partition_key
from fencepost.client.consumer.config import ConsumerConfig, FetchConfig
from fencepost.client.consumer.consumer import Consumer
from fencepost.client.consumer.group import Change, RebalanceCallbacks
from fencepost.client.consumer.positions import FetchPosition
from fencepost.client.consumer.prefetching import new_consumer
from fencepost.client.consumer.records import ConsumerRecord
from fencepost.client.security import Security
from fencepost.lab import Target
from fencepost.lab.targets.admin_client import ExternalCluster, client_security
from fencepost.lab.targets.producers import bootstrap_of
from fencepost.scenario.language.keys.clients import Client

_Config = TypeVar("_Config", bound=FetchConfig)
_NO_TOPIC_CREATION = {"allow.auto.create.topics": "false"}
_TOPIC_TIMEOUT_MS = 500
_PARTITION_OF = attrgetter("topic", "partition")


def connection_of(
    kind: type[_Config], target: Target, name: str, properties: Mapping[str, str]
) -> tuple[_Config, list[tuple[str, int]], Security]:
    """Return a consumer's config, addresses and credentials."""
    config = _guarded(kind, target, name, properties)
    return config, bootstrap_of(target), client_security(target, name, "SCRAM-SHA-256")


def _guarded(kind: type[_Config], target: Target, name: str, properties: Mapping[str, str]) -> _Config:
    """Return a consumer's config. Auto-creation is disabled on an external cluster."""
    guard = _NO_TOPIC_CREATION if isinstance(target, ExternalCluster) else {}
    return kind.from_properties({**properties, **guard, "client.id": name})


class JavaConsumer:
    """Wraps a `Consumer`, which connects on demand, so `start` cannot fail."""

    def __init__(self, target: Target, name: str, client: Client) -> None:
        self._target, self._name = target, name
        self._consumer = new_consumer(
            self._config_of(target, name, client), bootstrap_of(target), client_security(target, name, "SCRAM-SHA-256")
        )
        self.assign, self.assignment, self.seek = self._consumer.assign, self._consumer.assignment, self._consumer.seek
        self.position, self.end_offsets = self._consumer.position, self._consumer.end_offsets
        self.stop, self.group_metadata = self._consumer.close, self._consumer.group_metadata
        self.suspend_work, self.resume_work = self._consumer.suspend_work, self._consumer.resume_work
        self._listener: Any = None
        self._is_polling = self._has_new_assignment = False

    @staticmethod
    def _config_of(target: Target, name: str, client: Client) -> ConsumerConfig:
        return _guarded(ConsumerConfig, target, name, client.consumer_properties)

    @property
    def is_stable(self) -> bool:
        """Whether the consumer has its assignment, and knows of no rebalance."""
        return self._consumer.is_stable

    async def start(self) -> None:
        """Do nothing, because the consumer connects on demand."""

    def subscribe(
        self, topics: Iterable[str], listener: Any, on_revoke: Callable[[], Awaitable[None]] | None = None
    ) -> None:
        """Join the group. `listener` only observes. With `on_revoke`, the application has a rebalance listener."""
        self._listener = listener
        self._consumer.subscribe(topics, RebalanceCallbacks(self._on_change, on_revoke))

    def _on_change(self, change: Change, partitions: list[TopicPartition]) -> None:
        self._has_new_assignment = change == "assigned"
        if change != "assigned":
            self._listener.on_revoked(partitions if change == "revoked" else ())
        elif self._is_polling:
            self._report_assignment()

    def _report_assignment(self) -> None:
        """Report the whole assignment. One that changes during a batch takes effect with the next batch."""
        if self._has_new_assignment:
            self._has_new_assignment = False
            self._listener.on_assigned(self.assignment())

    async def partitions_for(self, topic: str) -> list[TopicPartition]:
        """Return the partitions of a topic, without creating it."""
        observer = Consumer(*connection_of(ConsumerConfig, self._target, self._name, _NO_TOPIC_CREATION))
        try:
            return await observer.partitions_for(topic, _TOPIC_TIMEOUT_MS)
        finally:
            await observer.close()

    async def seek_to_committed(self) -> dict[TopicPartition, int]:
        """Return the committed offsets, at which a newly assigned consumer starts."""
        committed = await self._consumer.committed(self.assignment())
        return {partition: position.offset for partition, position in committed.items()}

    async def getmany(self, timeout_ms: int, max_records: int | None = None) -> dict[TopicPartition, list[Any]]:
        """Poll for records. The limit is the consumer's own `max.poll.records`."""
        self._report_assignment()
        self._is_polling = True
        try:
            batch = await self._consumer.poll(timeout_ms)
        finally:
            self._is_polling = False
        polled: dict[TopicPartition, list[ConsumerRecord]] = {}
        for partition, records in groupby(batch, _PARTITION_OF):
            polled.setdefault(partition_key(*partition), []).extend(records)
        return polled

    async def commit(self, unprocessed: Sequence[ConsumerRecord] = ()) -> None:
        """Commit up to any unprocessed records. Only positions that have moved count, so idle ones cost no writes."""
        offsets = dict(self._consumer.uncommitted())
        for record in reversed(unprocessed):
            if (partition := partition_key(record.topic, record.partition)) in self.assignment():
                offsets[partition] = FetchPosition(record.offset)
        await self._consumer.commit(offsets)
