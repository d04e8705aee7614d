"""Writes transaction markers and aborts expired transactions (Kafka: `TransactionCoordinator`).

Ending a transaction is a two-phase commit. For a commit:

    1. PrepareCommit is committed to `__transaction_state`. The outcome is now final, and EndTxn returns.
    2. The leader of each partition in the transaction appends a commit marker.
    3. CompleteCommit is written, and the producer can begin its next transaction.

This coordinator retries step 2 until every partition has its marker, like Kafka's `TransactionMarkerChannelManager`.
It has one request in flight to each broker, so a marker that cannot be committed delays other transactions too.
After a failover, its successor finds the prepared transaction in the log and resumes there, without waiting for its
own high watermark.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, Protocol

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NO_NODE, NodeId, TopicPartition, partition_key
from fencepost.rpc import transactions_pb2 as rpc
from fencepost.server.broker.coordinator import (
    TRANSACTION_STATE,
    CoordinatorHost,
    CoordinatorRuntime,
    HostedShard,
    ShardState,
)
from fencepost.server.broker.transactions.peer_queues import PeerQueues
from fencepost.server.coordination.decisions import Decision
from fencepost.server.coordination.moments import Moment
from fencepost.server.metadata import feature_level
from fencepost.server.transactions import (
    EPOCH_PER_TRANSACTION,
    Transaction,
    TransactionResponse,
    TransactionSettings,
    TransactionShard,
)

log = logging.getLogger(__name__)

RETRY_MS = 20
RETRY_MS_MAX = 500
"""The limit of the backoff between attempts to complete a transaction. It is exponential for markers."""

FENCED_ERRORS = (ErrorCode.TRANSACTION_COORDINATOR_FENCED, ErrorCode.INVALID_PRODUCER_EPOCH)
"""The partition has seen a newer coordinator epoch or producer epoch, so this marker is stale."""


class PeerPort(Protocol):
    """Sends RPCs to brokers, including this one."""

    async def call(self, broker: NodeId, method: str, request: Any, *, timeout_ms: int) -> Any:
        """Return a broker's response. Raises KafkaError(NETWORK_EXCEPTION) on timeout."""


class TransactionHost(CoordinatorHost, Protocol):
    """The part of `BrokerContext` that the transaction coordinator uses."""

    peers: PeerPort


Hosted = HostedShard[TransactionShard]


class TransactionCoordinator(CoordinatorRuntime[TransactionShard]):
    """The transactional IDs whose partition of `__transaction_state` this broker leads."""

    reloads_in_each_epoch = True

    def __init__(self, host: TransactionHost) -> None:
        settings = settings_of(host.configs)
        super().__init__(
            host, TRANSACTION_STATE, lambda: TransactionShard(settings, host.tracer, self._stores_client_version)
        )
        self._broker = host
        self._started_ms = host.clock.monotonic_ms()
        self._ending: dict[tuple[str, Hosted], None] = {}
        self._timeout_check_interval_ms = host.configs.integer(
            "transaction.abort.timed.out.transaction.cleanup.interval.ms"
        )
        self._expiry_interval_ms = host.configs.integer("transaction.remove.expired.transaction.cleanup.interval.ms")
        self._timeout_check_phase = host.phases.elapsed("transaction-timeouts")
        self._expiry_phase = host.phases.elapsed("transactional-id-expiry")
        self._call_timeout_ms = host.configs.integer("request.timeout.ms")
        self._marker_queues = PeerQueues(host.spawn, is_batched=False, expiry_ms=self._call_timeout_ms)

    # --- requests ---------------------------------------------------------------------------------

    def needs_producer_id(self, transactional_id: str) -> bool:
        """Whether a request for this ID may need a new producer ID. False if this broker is not its coordinator."""
        hosted = self.hosted_for(transactional_id)
        if hosted is None or hosted.state is not ShardState.ACTIVE:
            return False
        return hosted.shard.needs_producer_id(transactional_id)

    def transaction_version(self) -> int:
        """Return the level of `transaction.version`. From 2 on, every transaction bumps the producer epoch."""
        return feature_level(self._broker.image(), self._broker.configs, "transaction.version")

    def _stores_client_version(self) -> bool:
        return self.transaction_version() > 0 or self._broker.configs.flag(SAFEGUARDS)

    async def decide(
        self, transactional_id: str, decide: Callable[[TransactionShard, int, Moment], Decision]
    ) -> TransactionResponse:
        """Like `submit`, and also start writing markers if the operation ended a transaction."""
        hosted = self._active(transactional_id)
        response: TransactionResponse = await hosted.submit(decide)
        if response.ending is not None:
            self._start_completion(hosted, response.ending)
        return response

    # --- periodic checks --------------------------------------------------------------------------

    async def serve(self, hosted: Hosted) -> None:
        """Load a shard, complete its prepared transactions, and check for timeouts and expired IDs periodically."""
        topic = self._broker.image().topics.get(self.topic.name)
        # Kafka: `validateTransactionTopicPartitionCountIsStable`
        if topic is not None and len(topic.partitions) != self.partition_count:
            log.error(
                "%s is not loaded, because the topic has grown to %d partitions; restart all brokers",
                hosted.partition.topic_partition,
                len(topic.partitions),
            )
            return
        await hosted.load()
        if hosted.state is not ShardState.ACTIVE:
            return
        for transaction in hosted.shard.ending():
            self._start_completion(hosted, transaction)
        self._broker.spawn(self._periodically(hosted, self._expiry_interval_ms, self._expiry_phase, self._expire_ids))
        await self._periodically(
            hosted, self._timeout_check_interval_ms, self._timeout_check_phase, self._abort_timed_out
        )

    async def _periodically(
        self, hosted: Hosted, interval_ms: int, phase: float, check: Callable[[Hosted], None]
    ) -> None:
        """Run a check while the shard is active. As in Kafka, intervals count from the broker's start."""
        while True:
            elapsed_ms = self._broker.clock.monotonic_ms() - self._started_ms + int(phase * interval_ms)
            await asyncio.sleep((interval_ms - elapsed_ms % interval_ms) / 1000)
            if hosted.state is not ShardState.ACTIVE:
                return
            try:
                check(hosted)
            except Exception as error:  # noqa: BLE001 - report the bug, and keep checking other transactions
                context = {"message": "transaction expiry failed", "exception": error}
                asyncio.get_running_loop().call_exception_handler(context)

    def on_time_skipped(self, skipped_ms: int) -> None:
        """Run the checks whose interval fits in a skipped period."""
        for hosted in self._shards.values():
            if hosted.state is ShardState.ACTIVE:
                if skipped_ms >= self._timeout_check_interval_ms:
                    self._abort_timed_out(hosted)
                if skipped_ms >= self._expiry_interval_ms:
                    self._expire_ids(hosted)

    def _expire_ids(self, hosted: Hosted) -> None:
        hosted.submit_background(lambda shard: shard.expire(self._broker.clock.wall_ms()))

    def _abort_timed_out(self, hosted: Hosted) -> None:
        """Never waits: a write that cannot be committed must not let other transactions outlive their timeouts."""
        for transactional_id in hosted.shard.timed_out(self._broker.clock.wall_ms()):
            log.info("the transaction of %s timed out and is being aborted", transactional_id)
            self._broker.spawn(self._fence(hosted, transactional_id))

    async def _fence(self, hosted: Hosted, transactional_id: str) -> None:
        version = self.transaction_version()
        try:
            response: TransactionResponse = await hosted.submit(
                lambda shard, token, now: shard.fence(token, transactional_id, version, now)
            )
        except KafkaError as error:  # the next periodic check retries
            log.info("aborting the transaction of %s will be retried: %s", transactional_id, error)
            return
        if response.ending is not None:
            self._start_completion(hosted, response.ending)

    # --- completing transactions ------------------------------------------------------------------

    def _start_completion(self, hosted: Hosted, transaction: Transaction) -> None:
        """Write a transaction's markers in the background, unless that is in progress or done.

        It may have completed while the caller waited for a commit. A late marker could then end the next transaction.
        """
        key = (transaction.transactional_id, hosted)
        if key not in self._ending and hosted.shard.get(transaction.transactional_id) is transaction:
            self._ending[key] = None
            self._broker.spawn(self._write_markers_and_complete(hosted, transaction))

    async def _write_markers_and_complete(self, hosted: Hosted, transaction: Transaction) -> None:
        clock = self._broker.clock
        began = Moment(clock.monotonic_ms(), clock.wall_ms())  # as in Kafka, the ID's expiry counts from here
        try:
            if await self._write_markers(hosted, transaction, transaction.partitions):
                await self._complete(hosted, transaction, began)
        except KafkaError as error:  # the write timed out, or the next coordinator takes over
            log.info("completing the transaction of %s is delayed: %s", transaction.transactional_id, error)
        finally:
            del self._ending[transaction.transactional_id, hosted]

    async def _complete(self, hosted: Hosted, transaction: Transaction, began: Moment) -> None:
        """Write the Complete state, retrying while the ISR is too small for the append.

        Raises KafkaError if the record was appended but not committed, or if the coordinator has moved.
        """
        while True:
            try:
                await hosted.submit(lambda shard, token, now: shard.complete(token, transaction, began))
                return
            except KafkaError:
                is_unwritten = hosted.shard.get(transaction.transactional_id) is transaction  # an append replaces it
                if hosted.state is not ShardState.ACTIVE or not is_unwritten:
                    raise
            await asyncio.sleep(RETRY_MS_MAX / 1000)

    async def _write_markers(
        self, hosted: Hosted, transaction: Transaction, partitions: Sequence[TopicPartition]
    ) -> bool:
        """Return true once the partitions have their markers; false if this coordinator is fenced or unloaded."""
        remaining = dict.fromkeys(partitions)
        backoff_ms = RETRY_MS
        while hosted.state is ShardState.ACTIVE:
            by_leader = self._by_leader(remaining)
            if len(by_leader) > 1:  # a broker that does not respond must not delay the retries to the others
                writes = (self._write_markers(hosted, transaction, parts) for parts in by_leader.values())
                return all(await asyncio.gather(*writes))
            leader = next(iter(by_leader), NO_NODE)
            send = partial(self._send_markers, leader, hosted, transaction, tuple(remaining))
            errors = {} if leader == NO_NODE else await self._marker_queues.call(leader, send)
            for partition, error in errors.items():
                if error is ErrorCode.NONE:
                    del remaining[partition]
                elif error in FENCED_ERRORS:
                    log.warning("%s: the marker for %s is %s", partition, transaction.transactional_id, error.name)
                    return False
            if not remaining:
                return True
            await asyncio.sleep(backoff_ms / 1000)
            backoff_ms = min(2 * backoff_ms, RETRY_MS_MAX)
        return False

    def _by_leader(self, remaining: dict[TopicPartition, None]) -> dict[NodeId, list[TopicPartition]]:
        """Group partitions by leader, or NO_NODE. Remove those of deleted topics, which need no marker."""
        image = self._broker.image()
        by_leader: dict[NodeId, list[TopicPartition]] = {}
        for partition in tuple(remaining):
            state = image.partition(partition)
            if state is None:
                del remaining[partition]
            else:
                by_leader.setdefault(NodeId(state.leader), []).append(partition)
        return by_leader

    async def _send_markers(
        self, leader: NodeId, hosted: Hosted, transaction: Transaction, partitions: Sequence[TopicPartition]
    ) -> Mapping[TopicPartition, ErrorCode]:
        has_moved = list(self._by_leader(dict.fromkeys(partitions))) != [leader]
        if has_moved or hosted.state is not ShardState.ACTIVE:  # while it was queued
            return {}
        request = rpc.WriteMarkersRequest(
            producer_id=transaction.producer_id,
            producer_epoch=transaction.epoch,
            is_commit=transaction.is_commit,
            coordinator_epoch=hosted.partition.leader_epoch,
            is_strict=transaction.client_version >= EPOCH_PER_TRANSACTION,
            partitions=[
                rpc.PartitionName(topic=partition.topic, partition=partition.partition) for partition in partitions
            ],
        )
        try:
            response = await self._broker.peers.call(leader, "WriteMarkers", request, timeout_ms=self._call_timeout_ms)
        except KafkaError as error:
            return dict.fromkeys(partitions, error.code)
        return {partition_key(error.topic, error.partition): ErrorCode(error.error_code) for error in response.errors}


def settings_of(configs: Configs) -> TransactionSettings:
    """Extract the transaction coordinator's settings from the broker's configs."""
    return TransactionSettings(
        id_expiration_ms=configs.integer("transactional.id.expiration.ms"),
    )
