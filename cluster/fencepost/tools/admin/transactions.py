"""Requests and output of the `transactions` command."""

from __future__ import annotations

import time
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.protocol.wire import ApiKey, Fields
from fencepost.tools.client.protocol_client import TRANSACTION_KEY, ProtocolClient, check
from fencepost.tools.errors import failure

ERROR_PREFIX = "The command failed"

_RETRY_S = 0.05

LIST_COLUMNS = ("TransactionalId", "Coordinator", "ProducerId", "TransactionState")
DESCRIBE_COLUMNS = (
    "CoordinatorId",
    "TransactionalId",
    "ProducerId",
    "ProducerEpoch",
    "TransactionState",
    "TransactionTimeoutMs",
    "CurrentTransactionStartTimeMs",
    "TransactionDurationMs",
    "TopicPartitions",
)
PRODUCER_COLUMNS = (
    "ProducerId",
    "ProducerEpoch",
    "LatestCoordinatorEpoch",
    "LastSequence",
    "LastTimestamp",
    "CurrentTransactionStartOffset",
)
HANGING_COLUMNS = (
    "Topic",
    "Partition",
    "ProducerId",
    "ProducerEpoch",
    "CoordinatorEpoch",
    "StartOffset",
    "LastTimestamp",
    "Duration(s)",
)


@dataclass(frozen=True, slots=True)
class AbortTransactionSpec:
    """Identifies the transaction to abort, using the partition leader's producer state."""

    producer_id: int
    producer_epoch: int
    coordinator_epoch: int


class TransactionCalls:
    """Blocking transaction requests. All methods raise LabError."""

    def __init__(self, client: ProtocolClient, now_ms: int) -> None:
        self._client = client
        self._now_ms = now_ms
        self._nodes = {node.node_id: node for node in client.nodes()}

    def listings(self, duration_ms: int, pattern: str | None) -> list[tuple[str, ...]]:
        """Return the rows of `list`."""
        filters = {"duration_filter": duration_ms, **({} if pattern is None else {"transactional_id_pattern": pattern})}
        return sorted(
            (listing.transactional_id, str(broker), str(listing.producer_id), listing.transaction_state)
            for broker, listing in self._list(filters)
        )

    def describe(self, transactional_id: str) -> tuple[str, ...]:
        """Return the row of `describe`."""
        transaction = self._describe(transactional_id)
        check(transaction.error_code, None, f"{ERROR_PREFIX}: {transactional_id}")
        begun_ms: int = transaction.transaction_start_time
        names = [f"{topic.topic}-{number}" for topic in transaction.topics for number in topic.partitions]
        return (
            str(self._coordinator(transactional_id)),
            transactional_id,
            str(transaction.producer_id),
            str(transaction.producer_epoch),
            transaction.transaction_state,
            str(round(transaction.transaction_timeout.total_seconds() * 1000)),
            str(begun_ms) if begun_ms >= 0 else "None",
            str(self._now_ms - begun_ms) if begun_ms >= 0 else "None",
            ",".join(names),
        )

    def producers(self, topic: str, partition: int, broker: int | None = None) -> list[Any]:
        """Return a partition's active producers on the given broker, by default the leader."""
        request = {"topics": ({"name": topic, "partition_indexes": (partition,)},)}
        where = self._leader(topic, partition) if broker is None else broker
        described = self._send(where, ApiKey.DESCRIBE_PRODUCERS, request).topics[0].partitions[0]
        check(described.error_code, None, f"{ERROR_PREFIX}: {topic}-{partition}")
        return list(described.active_producers)

    def marker_of(self, topic: str, partition: int, start_offset: int) -> AbortTransactionSpec:
        """Return the abort marker for the transaction that starts at an offset."""
        for producer in self.producers(topic, partition):
            if producer.current_txn_start_offset == start_offset:
                return AbortTransactionSpec(
                    producer.producer_id, producer.producer_epoch, max(producer.coordinator_epoch, 0)
                )
        raise failure(
            f"Could not find any open transactions starting at offset {start_offset} on partition {topic}-{partition}",
            "`fencepost transactions describe-producers` shows where open transactions start.",
        )

    def abort(self, topic: str, partition: int, marker: AbortTransactionSpec) -> None:
        """Abort one producer's transaction in one partition."""
        written = {
            "producer_id": marker.producer_id,
            "producer_epoch": marker.producer_epoch,
            "transaction_result": False,
            "coordinator_epoch": marker.coordinator_epoch,
            "topics": ({"name": topic, "partition_indexes": (partition,)},),
        }
        leader = self._leader(topic, partition)
        response = self._send(leader, ApiKey.WRITE_TXN_MARKERS, {"markers": (written,)})
        check(response.markers[0].topics[0].partitions[0].error_code, None, f"{ERROR_PREFIX}: {topic}-{partition}")

    def force_terminate(self, transactional_id: str) -> None:
        """Fence the producer of a transactional ID, and wait until its open transaction is aborted."""
        fields = {"transactional_id": transactional_id, "transaction_timeout": timedelta(minutes=1)}
        request = {**fields, "producer_id": -1, "producer_epoch": -1}
        deadline_s = time.monotonic() + self._client.timeout_s
        while True:
            response = self._client.send_to_transaction_coordinator(
                transactional_id, ApiKey.INIT_PRODUCER_ID, request, ERROR_PREFIX
            )
            if response.error_code != ErrorCode.CONCURRENT_TRANSACTIONS or time.monotonic() >= deadline_s:
                break
            time.sleep(_RETRY_S)
        check(response.error_code, None, f"{ERROR_PREFIX}: {transactional_id}")

    def hanging(
        self, partitions: Sequence[TopicPartition], broker: int | None, longest_ms: int
    ) -> list[tuple[TopicPartition, Any]]:
        """Return the producer state of each transaction that no coordinator will end, with its partition.

        Only producers that have not written for more than `longest_ms` are considered.
        """
        candidates = [
            (partition, producer)
            for partition in partitions
            for producer in self.producers(*partition, broker)
            if producer.current_txn_start_offset >= 0 and self._now_ms - producer.last_timestamp > longest_ms
        ]
        if not candidates:
            return []
        tracked = self._tracked_partitions({producer.producer_id for _, producer in candidates})
        return [
            (partition, producer)
            for partition, producer in candidates
            if (producer.producer_id, partition) not in tracked
        ]

    def partitions_to_search(self, broker: int | None, topic: str | None, number: int | None) -> list[TopicPartition]:
        """Return the partitions of one topic or of all. With `broker`, only those that have a replica on it."""
        if topic is not None and number is not None:
            return [TopicPartition(topic, number)]
        request = {"topics": None if topic is None else [{"name": topic}], "allow_auto_topic_creation": False}
        partitions = []
        for described in self._client.send(ApiKey.METADATA, request).topics:
            check(described.error_code, None, f"{ERROR_PREFIX}: {described.name}")
            partitions += [
                TopicPartition(described.name, partition.partition_index)
                for partition in described.partitions
                if (broker is None or broker in partition.replica_nodes) and number in (None, partition.partition_index)
            ]
        return sorted(partitions)

    # --- helpers ----------------------------------------------------------------------------------

    def _list(self, filters: Fields) -> list[tuple[int, Any]]:
        """Return the transactions that match the filters, each with its coordinator's ID."""
        request = {"state_filters": (), "producer_id_filters": (), "duration_filter": -1, **filters}
        listed = []
        for broker in sorted(self._nodes):
            response = self._send(broker, ApiKey.LIST_TRANSACTIONS, request)
            check(response.error_code, None, f"{ERROR_PREFIX}: broker {broker}")
            listed += [(broker, listing) for listing in response.transaction_states]
        return listed

    def _describe(self, name: str) -> Any:
        response = self._client.send_to_transaction_coordinator(
            name, ApiKey.DESCRIBE_TRANSACTIONS, {"transactional_ids": (name,)}, ERROR_PREFIX
        )
        return response.transaction_states[0]

    def _tracked_partitions(self, producer_ids: Collection[int]) -> set[tuple[int, TopicPartition]]:
        """Return the producer IDs and partitions for which a coordinator has yet to write a marker."""
        tracked = set()
        for _, listing in self._list({"producer_id_filters": sorted(producer_ids)}):
            transaction = self._describe(listing.transactional_id)
            if transaction.error_code == ErrorCode.TRANSACTIONAL_ID_NOT_FOUND:  # it has expired since it was listed
                continue
            check(transaction.error_code, None, f"{ERROR_PREFIX}: {listing.transactional_id}")
            for topic in transaction.topics:
                tracked |= {(listing.producer_id, TopicPartition(topic.topic, number)) for number in topic.partitions}
        return tracked

    def _send(self, broker: int, api_key: int, fields: Fields) -> Any:
        if broker not in self._nodes:
            raise failure(f"{ERROR_PREFIX}: there is no broker {broker}", f"Available brokers: {sorted(self._nodes)}.")
        return self._client.send_to(self._nodes[broker], api_key, fields)

    def _leader(self, topic: str, partition: int) -> int:
        leader = self._client.leaders().get(TopicPartition(topic, partition))
        if leader is None:
            raise failure(
                f"{ERROR_PREFIX}: there is no partition {topic}-{partition}",
                "`fencepost topics --list` shows the topics.",
            )
        if leader < 0:
            raise failure(f"{ERROR_PREFIX}: {topic}-{partition} has no leader", "Try again when it has one.")
        return leader

    def _coordinator(self, transactional_id: str) -> int:
        return self._client.coordinator(TRANSACTION_KEY, transactional_id, ERROR_PREFIX).node_id


def producer_row(producer: Any) -> tuple[str, ...]:
    """Return the row of `describe-producers` for one producer."""
    start = producer.current_txn_start_offset
    return (
        str(producer.producer_id),
        str(producer.producer_epoch),
        str(producer.coordinator_epoch),
        str(producer.last_sequence),
        str(producer.last_timestamp),
        str(start) if start >= 0 else "None",
    )


def hanging_row(partition: TopicPartition, producer: Any, now_ms: int) -> tuple[str, ...]:
    """Return the row of `find-hanging` for one transaction."""
    return (
        partition.topic,
        str(partition.partition),
        str(producer.producer_id),
        str(producer.producer_epoch),
        str(producer.coordinator_epoch),
        str(producer.current_txn_start_offset),
        str(producer.last_timestamp),
        str((now_ms - producer.last_timestamp) // 1000),
    )


def table(columns: Sequence[str], rows: Sequence[Sequence[str]]) -> list[str]:
    """Return the lines of a table as kafka-transactions prints it: columns of even width, with a tab after each."""
    widths = [max(len(cell) for cell in cells) for cells in zip(columns, *rows, strict=True)]
    return [
        "".join(f"{cell:<{width}}\t" for cell, width in zip(cells, widths, strict=True)) for cells in (columns, *rows)
    ]
