"""The state keys of transactions.

    transactions, transaction/tx-1/...    all transactional IDs; state, epoch
    spans/orders-0                        how many transactions have written to a partition
    span/orders-0/3                       one of them: {id, client, first, marker, outcome, since, until}
    partition/orders-0/unstable           the first offset of the oldest transaction without a committed marker
    partition/orders-0/stable             the last stable offset when the newest marker was written
    partition/orders-0/known-from         on a live page, the offset below which the log was not read; -1 if none was

An outcome is open, committed, aborted, or truncated if a new leader has none of its records. A span that `is_found` was
read from the log when a live page opened, so its times are unknown, and possibly its client. Its outcome is unknown
if its marker was still above the high watermark.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import Any

from msgspec import Struct

from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.views.folds.frame import FrameBuilder
from fencepost.base.ids import NO_EPOCH, TopicPartition
from fencepost.base.trace.clients import ProduceAppended
from fencepost.base.trace.events import HighWatermarkAdvanced, PartitionRoleChanged, TopicDeleted, Traced
from fencepost.base.trace.transactions import TransactionEnded, TransactionFound, TransactionStateChanged


class LoggedBatch(Struct, frozen=True):
    """A batch as a leader's log has it. `producer_id` is set in a transaction, and `marker` is a marker's outcome."""

    first: int
    end: int
    epoch: int
    size_bytes: int
    key: str
    value: str
    producer_id: int | None
    marker: str
    client: str = ""


class _TransactionSpan(Struct):
    number: int
    producer_id: int
    fields: dict[str, Any]


class TransactionFold:
    """Follows the transactions in the log of each partition's newest leader."""

    def __init__(self, out: FrameBuilder) -> None:
        self._out = out
        self._spans: dict[tuple[str, int], list[_TransactionSpan]] = {}
        self._open: dict[tuple[str, int], dict[int, _TransactionSpan]] = defaultdict(dict)

    @property
    def handlers(self) -> Handlers:
        return {
            ProduceAppended.kind: self._on_appended,
            TransactionEnded.kind: self._on_marker,
            TransactionFound.kind: lambda _, event: self._put_unstable(event),
            HighWatermarkAdvanced.kind: self._on_high_watermark,
            PartitionRoleChanged.kind: self._on_role,
            TransactionStateChanged.kind: self._on_state,
            TopicDeleted.kind: self._on_topic_deleted,
        }

    def span_of(self, event: ProduceAppended) -> int | None:
        """Return the number of the transaction to which a batch was just added."""
        span = self._open[event.topic, event.partition].get(event.producer_id)
        return None if span is None else span.number

    def restore(self, key: TopicPartition, known_from: int | None, batches: Sequence[LoggedBatch]) -> None:
        """Add the batches that a log had before the trace began. `known_from` is None if it could not be read."""
        out = self._out
        out.put(f"partition/{key}/known-from", -1 if known_from is None else known_from or None)
        ids = {transaction.producer_id: name for name, transaction in out.cluster.transactions.items()}
        clients = {batch.producer_id: batch.client for batch in batches if batch.client}

        def span_at(producer_id: int, first: int) -> _TransactionSpan:
            identity = {"id": ids.get(producer_id, ""), "client": clients.get(producer_id, ""), "is_found": True}
            return self._span(key, producer_id, first, **identity)

        for batch in batches:
            span = None if batch.producer_id is None else span_at(batch.producer_id, batch.first)
            if span is not None and batch.marker:
                del self._open[key][span.producer_id]
                self._update(key, span, batch.marker, batch.first)
            else:
                details = {"client": batch.client, "bytes": batch.size_bytes, "key": batch.key, "value": batch.value}
                details |= {} if span is None else {"span": span.number}
                out.frame.records.append((str(key), batch.first, batch.end, batch.epoch, "", "batch", details))
        transactions = out.cluster.partitions[key].transactions
        for span in list(self._open[key].values()):
            current = transactions.of(span.producer_id)
            if current is None or current.first_offset > span.fields["first"]:
                self._update(key, self._open[key].pop(span.producer_id), "unknown")
        for transaction in transactions.unstable:  # it may be older than the batches
            span = span_at(transaction.producer_id, transaction.first_offset)
            span.fields = {**span.fields, "first": transaction.first_offset}
            self._update(key, span, "open")

    def _span(self, event: Any, producer_id: int, first: int, **known_fields: Any) -> _TransactionSpan:
        """Return the producer's open transaction, or begin one."""
        key = event.topic, event.partition
        span = self._open[key].get(producer_id)
        if span is None:
            spans = self._spans.setdefault(key, [])
            fields = {"id": "", "client": "", "first": first, "since": self._out.cluster.now_us, **known_fields}
            span = self._open[key][producer_id] = _TransactionSpan(len(spans), producer_id, fields)
            spans.append(span)
            self._out.put(f"spans/{event.topic}-{event.partition}", len(spans))
            self._update(event, span, "open")
        return span

    def _update(self, event: Any, span: _TransactionSpan, outcome: str, marker: int | None = None) -> None:
        until_us = None if outcome == "open" else self._out.cluster.now_us
        span.fields = {**span.fields, "outcome": outcome, "marker": marker, "until": until_us}
        self._out.put(f"span/{event.topic}-{event.partition}/{span.number}", span.fields)
        self._put_unstable(event)

    def _put_unstable(self, event: Any) -> None:
        unstable = self._out.cluster.partition(event.topic, event.partition).transactions.unstable
        self._out.put(
            f"partition/{event.topic}-{event.partition}/unstable", unstable[0].first_offset if unstable else None
        )

    def _is_current(self, event: Any, leader_epoch: int) -> bool:
        return leader_epoch >= self._out.cluster.partition(event.topic, event.partition).acting_epoch

    def _on_appended(self, traced: Traced, event: ProduceAppended) -> None:
        if event.transactional_id and self._is_current(event, event.leader_epoch):
            self._span(event, event.producer_id, event.base_offset, id=event.transactional_id, client=event.client)

    def _on_marker(self, traced: Traced, event: TransactionEnded) -> None:
        replica = self._out.cluster.replica(traced.node, TopicPartition(event.topic, event.partition))
        if not self._is_current(event, NO_EPOCH if replica is None else replica.leader_epoch):
            return
        name, span = f"{event.topic}-{event.partition}", self._span(event, event.producer_id, event.offset)
        del self._open[event.topic, event.partition][event.producer_id]
        self._update(event, span, "committed" if event.is_commit else "aborted", event.offset)
        self._out.put(f"partition/{name}/stable", event.last_stable_offset)
        if not event.is_commit:
            self._out.mark("abort", f"abort marker at {event.offset}", name)

    def _on_high_watermark(self, traced: Traced, event: HighWatermarkAdvanced) -> None:
        if event.role == "leader":
            self._put_unstable(event)

    def _on_role(self, traced: Traced, event: PartitionRoleChanged) -> None:
        """Roll back the transaction records and markers that the new leader's log lacks."""
        key, end = (event.topic, event.partition), event.log_end_offset
        if event.role != "leader" or key not in self._spans or not self._is_current(event, event.leader_epoch):
            return
        for span in self._spans[key]:
            if span.fields["first"] >= end:
                self._update(event, span, "truncated")
            elif (span.fields["marker"] or 0) >= end:
                self._update(event, span, "open")
        self._open[key] = {span.producer_id: span for span in self._spans[key] if span.fields["outcome"] == "open"}

    def _on_state(self, traced: Traced, event: TransactionStateChanged) -> None:
        self._out.include("transactions", event.transactional_id)
        self._out.put(f"transaction/{event.transactional_id}/state", event.state)
        self._out.put(f"transaction/{event.transactional_id}/epoch", event.producer_epoch)

    def _on_topic_deleted(self, traced: Traced, event: TopicDeleted) -> None:
        for topic, partition in [key for key in self._spans if key not in self._out.cluster.partitions]:
            del self._spans[topic, partition], self._open[topic, partition]
            self._out.put(f"spans/{topic}-{partition}", None)
