"""What all proxies of an Apache Kafka cluster together know about its logs and transactions.

A batch is known to be appended once a Produce response has its offset, or a Fetch response has the batch. The second
covers acks=0, and a leader that died before it responded.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable

from msgspec.structs import replace

from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import ProduceAppended
from fencepost.base.trace.event import TraceEvent
from fencepost.base.trace.groups import TxnOffsetCommitted, TxnOffsetResolved
from fencepost.base.trace.transactions import TransactionEnded
from fencepost.protocol.records import iterate_headers, read_marker
from fencepost.protocol.wire import TopicKey


class ObservedLogs:
    """`emit` takes a node's name and an event. An offset of -1 in TransactionEnded means that a response showed it."""

    def __init__(self, emit: Callable[[str, TraceEvent], None]) -> None:
        self.emit = emit
        self.topic_names: dict[TopicKey, str] = {}
        self._sent: dict[tuple[str, int, int], ProduceAppended] = {}
        self._stored: set[tuple[str, int, int, int]] = set()
        self._pending_offsets: defaultdict[int, list[TxnOffsetCommitted]] = defaultdict(list)

    def name(self, key: TopicKey) -> str:
        """Return a topic's name. Clients learn its ID from a Metadata response, so the proxies have seen it."""
        return self.topic_names.get(key) or str(key)

    def on_sent(self, batch: ProduceAppended) -> None:
        """Remember a batch whose offset is not known yet."""
        self._sent[batch.topic, batch.partition, batch.checksum] = batch

    def on_stored(self, node: str, batch: ProduceAppended, offset: int) -> None:
        """Report a batch's offset, unless it is known, as for an idempotent retry."""
        if self._is_new(TopicPartition(batch.topic, batch.partition), offset, batch.checksum):
            self.emit(node, replace(batch, base_offset=offset))

    def on_fetched(self, node: str, partition: TopicPartition, records: bytes) -> None:
        """Report the batches and markers that a Fetch response is the first to show."""
        for position, header in iterate_headers(records):
            if batch := self._sent.get((*partition, header.crc)):
                self.on_stored(node, batch, header.base_offset)
            elif header.is_control and (marker := read_marker(records, position, header)):
                producer = marker.producer_id, marker.producer_epoch
                if self._is_new(partition, header.base_offset, header.crc):
                    self.emit(node, TransactionEnded(*partition, header.base_offset, *producer, marker.is_commit, -1))

    def on_pending_offset(self, node: str, commit: TxnOffsetCommitted) -> None:
        """Report an offset that is part of an open transaction."""
        self._pending_offsets[commit.producer_id].append(commit)
        self.emit(node, commit)

    def on_transaction_ended(self, node: str, producer_id: int, epoch: int, *, is_commit: bool) -> None:
        """Report the outcome that a coordinator confirmed."""
        self.emit(node, TransactionEnded("", -1, -1, producer_id, epoch, is_commit, -1))
        for commit in self._pending_offsets.pop(producer_id, ()):
            self.emit(
                node,
                TxnOffsetResolved(commit.group, commit.topic, commit.partition, commit.offset, producer_id, is_commit),
            )

    def on_producer_initialized(self, producer_id: int) -> None:
        """Discard the pending offsets of a producer's predecessor. If they were committed, polling shows that."""
        self._pending_offsets.pop(producer_id, None)

    def _is_new(self, partition: TopicPartition, offset: int, checksum: int) -> bool:
        is_new = (*partition, offset, checksum) not in self._stored
        self._stored.add((*partition, offset, checksum))
        return is_new
