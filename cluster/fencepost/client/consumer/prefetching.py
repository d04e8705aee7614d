"""The consumer under `Rules.works_between_polls` (librdkafka: the fetch queue).

Fetches continue while the application works, until a queue is full. A partition therefore has three offsets: the next
to fetch, which `Positions` has, the next that `poll` returns, and the stored one, which the next commit includes. By
default an offset is stored when `poll` returns its record, before the application has processed it.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Sequence

from msgspec import Struct

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.units import NEVER
from fencepost.client.consumer.background_group import (
    BackgroundClassicMembership,
    BackgroundCommits,
    BackgroundConsumerMembership,
)
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.consumer.consumer import Consumer
from fencepost.client.consumer.fetcher import Fetcher, _Buffered
from fencepost.client.consumer.group import NO_CALLBACKS, Change, Offsets, RebalanceCallbacks
from fencepost.client.consumer.positions import FetchPosition, Positions, SubscribedPartition
from fencepost.client.consumer.records import ConsumerRecord
from fencepost.client.errors import ClientError
from fencepost.client.network import NetworkClient
from fencepost.client.security import UNSECURED, Security
from fencepost.client.timing import Alarm, Signal, now_ms


def new_consumer(
    config: ConsumerConfig, bootstrap: Sequence[tuple[str, int]], security: Security = UNSECURED
) -> Consumer:
    """Return the kind of consumer that a config's rules ask for."""
    return (PrefetchingConsumer if config.rules.works_between_polls else Consumer)(config, bootstrap, security)


class _Chunk(Struct):
    """The records of one partition from one response. `end` also passes the transaction markers after them."""

    partition: TopicPartition
    owner: SubscribedPartition
    records: deque[ConsumerRecord]
    end: FetchPosition


class _QueueFetcher(Fetcher):
    """`collect` moves all records to `queue`. A partition's error delays only that partition."""

    def __init__(self, config: ConsumerConfig, network: NetworkClient, positions: Positions) -> None:
        super().__init__(config, network, positions)
        self.queue: deque[_Chunk] = deque()
        self._records = self._bytes = 0
        self._full_until_ms = 0
        self._backoff_until_ms: dict[TopicPartition, int] = {}

    def send_fetches(self, now: int) -> int:
        """Send the fetches that are due, unless the queue is full. Return when to call again."""
        config = self._config
        is_full = self._records >= config.prefetch_records or self._bytes >= config.prefetch_bytes
        if is_full and now >= self._full_until_ms:
            self._full_until_ms = now + max(config.prefetch_backoff_ms, 1)
        if now < self._full_until_ms:
            return self._full_until_ms
        for partition in [partition for partition, until_ms in self._backoff_until_ms.items() if until_ms <= now]:
            del self._backoff_until_ms[partition]
            self._positions.changed[partition] = None
        return min([super().send_fetches(now), *self._backoff_until_ms.values()])

    def take(self, limit: int) -> list[ConsumerRecord]:
        """Remove records from the first chunk."""
        queued = self.queue[0].records
        records = [queued.popleft() for _ in range(min(limit, len(queued)))]
        self._count(records, -1)
        return records

    def drop(self, partitions: Iterable[TopicPartition]) -> None:
        """Discard the queued records of some partitions."""
        dropped = set(partitions)
        for chunk in self.queue:
            if chunk.partition in dropped:
                self._count(chunk.records, -1)
        self.queue = deque(chunk for chunk in self.queue if chunk.partition not in dropped)

    def _count(self, records: Iterable[ConsumerRecord], sign: int) -> None:
        for record in records:
            self._records += sign
            self._bytes += sign * len(record.value or b"")

    def _read(self, head: _Buffered, records: list[ConsumerRecord], room: int) -> None:
        fetched: list[ConsumerRecord] = []
        try:
            super()._read(head, fetched, room)
        except ClientError:
            self._back_off(head.partition)
            raise
        finally:
            state = self._positions.states[head.partition]
            self.queue.append(_Chunk(head.partition, state, deque(fetched), state.position))
            self._count(fetched, 1)

    def _on_error(self, partition: TopicPartition, code: ErrorCode) -> None:
        self._back_off(partition)
        super()._on_error(partition, code)

    def _back_off(self, partition: TopicPartition) -> None:
        self._backoff_until_ms[partition] = now_ms() + self._config.fetch_error_backoff_ms
        self._positions.changed[partition] = None

    def _route(self, partition: TopicPartition, now: int) -> None:
        if partition not in self._backoff_until_ms:
            super()._route(partition, now)
        elif (session := self._session_of.pop(partition, None)) is not None:
            session.want(partition, None)


class PrefetchingConsumer(Consumer):
    """A member's `poll` returns one record. Without a group, nothing could tell them apart, so it returns more."""

    def __init__(self, config: ConsumerConfig, bootstrap: Sequence[tuple[str, int]], security: Security) -> None:
        super().__init__(config, bootstrap, security)
        self._fetcher: _QueueFetcher = _QueueFetcher(config, self._network, self._positions)
        self._member: BackgroundCommits | None = None
        self._returned: tuple[_Chunk, FetchPosition] | None = None
        self._prefetched = Signal()
        self._alarm = Alarm(self._prefetch)
        self._background.changed.callbacks.append(self._alarm.set_now)

    def assign(self, partitions: Iterable[TopicPartition]) -> None:
        """Read these partitions, without joining a group."""
        super().assign(partitions)
        self._alarm.set_now()

    def subscribe(self, topics: Iterable[str], callbacks: RebalanceCallbacks = NO_CALLBACKS) -> None:
        """Join the group. A rebalance always waits for `poll`, as if the application had a listener."""

        def on_change(change: Change, partitions: list[TopicPartition]) -> None:
            self._fetcher.drop(partitions)
            self._alarm.set_now()
            callbacks.on_change(change, partitions)

        self._topics, self._is_subscribed = sorted(topics), True
        self._metadata.set_topics(self._topics)
        is_classic = self._config.group_protocol == "classic"
        kind = BackgroundClassicMembership if is_classic else BackgroundConsumerMembership
        listener = RebalanceCallbacks(on_change, callbacks.on_revoke or _do_nothing)
        self._group = self._member = kind(self._config, self._background, self._positions, listener, self._topics)

    async def poll(self, timeout_ms: int) -> list[ConsumerRecord]:
        """Return the next queued record, or none after the timeout."""
        deadline_ms, background = now_ms(self._loop) + timeout_ms, self._background
        background.begin_poll()
        try:
            while True:
                background.raise_error()
                self._metadata.raise_errors(self._topics)
                if self._member is not None:
                    await self._member.on_poll(deadline_ms)
                records = self._take()
                if records or now_ms(self._loop) >= deadline_ms:
                    return records
                await self._prefetched.wait(deadline_ms)
        finally:
            if self._is_subscribed:
                background.end_poll()

    def resume_work(self) -> None:
        """Fetch from now on."""
        super().resume_work()
        self._alarm.set_now()

    def store_offset(self) -> None:
        """Let the next commit include the last record that `poll` returned."""
        if self._member is not None and self._returned is not None:
            (chunk, position), self._returned = self._returned, None
            if self._positions.states.get(chunk.partition) is chunk.owner:
                self._member.stored[chunk.partition] = position

    def uncommitted(self) -> Offsets:
        """Return the stored offsets that are not committed yet."""
        return {} if self._member is None else dict(self._member.stored)

    def seek(self, partition: TopicPartition, offset: int) -> None:
        """Seek to an offset, and discard the partition's queued records."""
        super().seek(partition, offset)
        self._fetcher.drop([partition])
        self._alarm.set_now()

    async def position(self, partition: TopicPartition, timeout_ms: int | None = None) -> int:
        """Return the offset of the next record that `poll` returns."""
        for chunk in self._fetcher.queue:
            if chunk.partition == partition and chunk.records:
                return chunk.records[0].offset
        return await super().position(partition, timeout_ms)

    async def close(self, timeout_ms: int = NEVER) -> None:
        """Auto-commit and leave the group, within one session."""
        self._alarm.close()
        await super().close(min(timeout_ms, self._config.session_timeout_ms))

    def _take(self) -> list[ConsumerRecord]:
        fetcher, stores_automatically = self._fetcher, self._config.stores_offsets_automatically
        while fetcher.queue:
            chunk = fetcher.queue[0]
            if chunk.owner.is_revoking:
                fetcher.drop([chunk.partition])
                continue
            records = fetcher.take(NEVER if self._member is None else 1)
            if not chunk.records:
                fetcher.queue.popleft()
            if records or stores_automatically:
                following = FetchPosition(records[-1].offset + 1, records[-1].leader_epoch) if chunk.records else None
                self._returned = chunk, following or chunk.end
            if stores_automatically:
                self.store_offset()
            if records:
                return records
        return []

    def _prefetch(self) -> None:
        fetcher, positions = self._fetcher, self._positions
        positions.start_lookups()
        while fetcher.buffer:
            try:
                fetcher.collect()
            except ClientError as error:
                self._background.report(error)
            positions.start_lookups()  # for the positions that were out of range
        self._alarm.set(fetcher.send_fetches(now_ms(self._loop)))
        self._prefetched.notify()


async def _do_nothing() -> None:
    """Stand in for a rebalance listener."""
