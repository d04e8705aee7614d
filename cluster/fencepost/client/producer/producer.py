"""The calls that an application makes (Java: `KafkaProducer`). None blocks for longer than `max.block.ms`."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.units import NEVER
from fencepost.client.errors import BrokerError, BufferExhausted, IllegalState, Kafka, Timeout
from fencepost.client.network import NetworkClient
from fencepost.client.producer.accumulator import Accumulator
from fencepost.client.producer.batch import PendingRecord, RecordMetadata, record_size_upper_bound
from fencepost.client.producer.config import ProducerConfig
from fencepost.client.producer.murmur2 import key_hash
from fencepost.client.producer.partitioner import StickyPartitioner, TimedPartitioner
from fencepost.client.producer.record_queue import QueueSender, RecordQueue
from fencepost.client.producer.sender import Sender
from fencepost.client.producer.transactions import Result, TransactionManagerState, Transactions
from fencepost.client.security import UNSECURED, Security
from fencepost.client.sparse_network import new_network
from fencepost.client.timing import now_ms
from fencepost.protocol.records.record import RecordHeaders


class Producer:
    """Create it in a running event loop. It connects in the background until it is closed."""

    def __init__(
        self,
        config: ProducerConfig,
        bootstrap: Sequence[tuple[str, int]],
        security: Security = UNSECURED,
        network_factory: Callable[..., NetworkClient] = new_network,
    ) -> None:
        self._config = config
        self._batch_bytes = min(config.batch_size, config.buffer_memory)
        self._loop = asyncio.get_running_loop()
        self._network = network_factory(config, bootstrap, security, config.max_in_flight_requests_per_connection)
        self._metadata = self._network.metadata
        if config.rules.queues_records:
            queue = RecordQueue(config, self._metadata, self._network.rng)
            self._accumulator: Accumulator = queue
            self._sender: Sender = QueueSender(config, self._network, queue)
        else:
            self._accumulator = Accumulator(config, self._metadata, self._network.rng)
            self._sender = Sender(config, self._network, self._accumulator)
        self._partitioners: dict[str, StickyPartitioner] = {}
        self._unfinished_call: tuple[str, Result] | None = None
        self._is_closed = False

    async def partitions_for(self, topic: str) -> range:
        """Return the partitions of a topic. Raises ClientError."""
        count = self._metadata.partition_counts.get(topic)
        return range(count or await self._wait_for_metadata(topic, 0, now_ms() + self._config.max_block_ms))

    def known_partitions(self, topic: str) -> range:
        """Return the partitions of a topic without waiting. If there are none yet, request them."""
        if topic not in self._metadata.partition_counts:
            self._metadata.add_topics([topic])
        return range(self._metadata.partition_counts.get(topic, 0))

    def sticky_partition(self, topic: str) -> int:
        """Return the partition of the next record without a key. The topic must be in the metadata."""
        return self._partitioner(topic).partition(self._accumulator.has_open_batch).partition

    async def send(
        self,
        topic: str,
        value: bytes | None,
        key: bytes | None = None,
        *,
        partition: int | None = None,
        timestamp_ms: int | None = None,
        headers: RecordHeaders = (),
    ) -> asyncio.Future[RecordMetadata]:
        """Queue a record, and return the future of its outcome. Raises ClientError if the record was not queued."""
        self._check_usable()
        now = now_ms(self._loop)
        deadline_ms = now + self._config.max_block_ms
        transactions = self._accumulator.transactions
        if transactions is not None:
            transactions.raise_error()
        try:
            count = self._metadata.partition_counts.get(topic, 0)
            needs_no_metadata = self._config.rules.queues_records and partition is not None
            if count <= (partition or 0) and not needs_no_metadata:
                count = await self._wait_for_metadata(topic, partition or 0, deadline_ms)
                now = now_ms()
            if partition is None and key is not None and not self._config.partitioner_ignore_keys:
                partition = key_hash(key) % count
            timestamp_ms = int(time.time() * 1000) if timestamp_ms is None else timestamp_ms
            record = PendingRecord(timestamp_ms, key, value, headers, self._loop.create_future(), now)
            await self._append(topic, partition, record, now, deadline_ms)
        except (BrokerError, Timeout) as error:
            if transactions is not None and transactions.error is None:
                transactions.on_record_error(error)
                self._sender.alarm.set_now()
            raise
        return record.outcome

    async def flush(self) -> None:
        """Send the queued records without lingering, and wait until each has an outcome."""
        accumulator = self._accumulator
        batches = list(accumulator.incomplete)

        def is_flushed() -> bool:
            while batches and all(record.outcome.done() for record in batches[-1].records):
                batches.pop()
            return not batches

        await self._wait_without_linger(is_flushed, NEVER)

    async def init_transactions(self) -> None:
        """Fence earlier producers with this transactional ID, and end their open transaction. Raises ClientError."""
        transactions = self._transactions()
        await self._call("init_transactions", transactions.initialize)
        transactions.set_protocol(self._network.features)

    def begin_transaction(self) -> None:
        """Begin a transaction. Raises ClientError."""
        self._check_usable()
        self._transactions().begin()

    async def send_offsets(
        self,
        offsets: Mapping[TopicPartition, int],
        group_id: str,
        generation_id: int = -1,
        member_id: str = "",
        group_instance_id: str | None = None,
    ) -> None:
        """Commit a group's offsets as part of the open transaction. Raises ClientError."""
        self._check_usable()
        member = {"generation_id": generation_id, "member_id": member_id, "group_instance_id": group_instance_id}
        if offsets:
            result = self._transactions().send_offsets(offsets, {"group_id": group_id, **member})
            await self._wait_for_result("send_offsets", result)

    async def commit_transaction(self) -> None:
        """Flush and commit. After Timeout the commit continues, and the only valid call is this one again."""
        await self._call("commit_transaction", lambda: self._end(commit=True))

    async def abort_transaction(self) -> None:
        """Drop the unsent records and abort. After Timeout, the only valid call is this one again."""
        await self._call("abort_transaction", lambda: self._end(commit=False))

    async def close(self) -> None:
        """Flush, abort an open transaction, and disconnect. If this is cancelled, the remaining records fail."""
        transactions = self._accumulator.transactions
        try:
            await self.flush()
            if transactions is not None and transactions.id is not None:
                if transactions.state in (
                    TransactionManagerState.IN_TRANSACTION,
                    TransactionManagerState.ABORTABLE_ERROR,
                ):
                    with suppress(IllegalState):  # an earlier call has timed out
                        await self.abort_transaction()
                await self._sender.progress.wait_for(lambda: not transactions.is_ending)
        finally:
            self.close_now()

    def close_now(self) -> None:
        """Disconnect, and fail the records that have no outcome."""
        self._is_closed = True
        self._sender.close()
        self._accumulator.abort(Kafka("the producer was closed"))
        self._network.close()
        self._sender.progress.notify()

    async def _wait_for_metadata(self, topic: str, partition: int, deadline_ms: int) -> int:
        metadata = self._metadata
        while (count := metadata.partition_counts.get(topic, 0)) <= partition:
            self._check_usable()
            metadata.raise_errors([topic])
            metadata.add_topics([topic])
            if not metadata.is_update_requested:
                metadata.request_update()
            if now_ms() >= deadline_ms:
                error = Timeout(f"{topic}-{partition} is not in the metadata after {self._config.max_block_ms} ms")
                raise error.due_to(self._config.limit("max.block.ms"))
            await self._network.changed.wait(deadline_ms)
        return count

    async def _append(self, topic: str, number: int | None, record: PendingRecord, now: int, deadline_ms: int) -> None:
        config, accumulator = self._config, self._accumulator
        size_bytes = record_size_upper_bound(record.key, record.value, record.headers)
        if size_bytes > config.max_request_size or size_bytes > config.buffer_memory:
            cause = f"a record of {size_bytes} bytes exceeds max.request.size or buffer.memory"
            exceeded = "max.request.size" if size_bytes > config.max_request_size else "buffer.memory"
            raise BrokerError(ErrorCode.MESSAGE_TOO_LARGE, cause).due_to(config.limit(exceeded))
        capacity_bytes = max(self._batch_bytes, size_bytes)
        partition = partition_key(topic, self.sticky_partition(topic) if number is None else number)
        accumulator.admit(partition, record)
        while True:
            if accumulator.transactions is not None and accumulator.transactions.add_partition(partition):
                self._sender.alarm.set_now()
            if appended_bytes := accumulator.append(partition, record, capacity_bytes, now):
                break
            if not await self._wait_without_linger(lambda: accumulator.free_bytes >= capacity_bytes, deadline_ms):
                error = BufferExhausted(f"buffer.memory stayed full for {config.max_block_ms} ms")
                raise error.due_to(config.limit("max.block.ms"), config.limit("buffer.memory"))
            self._check_usable()
            now = now_ms()
        if number is None:
            self._partitioner(topic).on_append(appended_bytes)
        self._sender.alarm.set(accumulator.due_ms(partition))

    def _partitioner(self, topic: str) -> StickyPartitioner:
        if topic not in self._partitioners:
            kind = StickyPartitioner if self._config.sticky_ms is None else TimedPartitioner
            backlog = self._accumulator.backlog
            self._partitioners[topic] = kind(topic, self._config, self._metadata, self._network.rng, backlog)
        return self._partitioners[topic]

    async def _wait_without_linger(self, condition: Callable[[], bool], deadline_ms: int) -> bool:
        self._accumulator.flushes += 1
        self._sender.alarm.set_now()
        try:
            return await self._sender.progress.wait_for(condition, deadline_ms)
        finally:
            self._accumulator.flushes -= 1

    def _transactions(self) -> Transactions:
        transactions = self._accumulator.transactions
        if transactions is None or transactions.id is None:
            raise IllegalState("transactions need a transactional.id")
        return transactions

    def _end(self, *, commit: bool) -> Result:
        result = self._transactions().end(commit=commit)
        self._transactions().set_protocol(self._network.features)
        return result

    async def _call(self, name: str, start: Callable[[], Result]) -> None:
        """Start a call that changes the transaction's state, or resume it if it has timed out before."""
        if self._unfinished_call is None or self._unfinished_call[0] != name:
            self._check_usable()
            self._unfinished_call = name, start()
        result = self._unfinished_call[1]
        try:
            await self._wait_for_result(name, result)
        finally:
            if result.is_done:
                self._unfinished_call = None

    async def _wait_for_result(self, name: str, result: Result) -> None:
        self._sender.alarm.set_now()
        if not await self._sender.progress.wait_for(lambda: result.is_done, now_ms() + self._config.max_block_ms):
            error = Timeout(f"{name} did not complete in {self._config.max_block_ms} ms")
            raise error.due_to(self._config.limit("max.block.ms"))
        if result.error is not None:
            raise result.error

    def _check_usable(self) -> None:
        if self._is_closed:
            raise IllegalState("the producer is closed")
        if self._unfinished_call is not None:
            raise IllegalState(f"{self._unfinished_call[0]} has not completed, and must be called again")
