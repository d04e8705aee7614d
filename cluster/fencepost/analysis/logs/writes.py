"""The batches that clients sent, as the brokers traced them, and their responses."""

from __future__ import annotations

import dataclasses
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable
from functools import cache, partial
from operator import attrgetter
from typing import Any

from msgspec.structs import replace

from fencepost.analysis.cluster.built_in import is_users_write
from fencepost.analysis.cluster.deleted_names import DeletedNames, drop_keys
from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.cluster.retries import RETRYABLE_BATCHES_MAX
from fencepost.analysis.logs.attempts import Attempts, attempts_without_response, is_superseded
from fencepost.analysis.logs.batch import Attempt, LedgerBatch, Rejection
from fencepost.analysis.logs.connections import Connections
from fencepost.analysis.logs.timeline import Leadership, LogTimeline, PartitionLog
from fencepost.analysis.logs.transactions import LedgerTransactions
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import PROBE
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted
from fencepost.base.trace.events import RecordAcknowledged, Traced

_RETRIES_KEPT = 1000
"""Per partition, in a running cluster. If an older retry is lost, its records count once for each attempt."""

_PENDING_KEPT = 4096
"""Per leader, in a running cluster. A batch whose request failed stays pending, in case a retry is acknowledged."""

_base_offset = attrgetter("event.base_offset")


class Writes:
    """Every attempt to write, indexed by leader and offset."""

    def __init__(
        self, timeline: LogTimeline, connections: Connections, transactions: LedgerTransactions, *, keeps_details: bool
    ) -> None:
        self._keeps_details = keeps_details
        self._timeline = timeline
        self._connections = connections
        self._transactions = transactions
        self.is_observed: Callable[[str, str], bool] = partial(is_users_write, timeline.model)
        """Whether only the brokers report a client's writes to a topic. Built-in workloads report each record."""
        self.awaits_confirmation: Callable[[LedgerBatch, str], bool] | None = None
        """Whether a response to a client ID counts only once `confirm` is called. `clients.confirmations` decides."""
        self.is_traced = False
        """Whether the trace has a client's batch. The first releases did not trace them."""
        self.batches: list[LedgerBatch] = []
        """Every batch that a leader appended or discarded, in order. It stays empty without `keeps_details`."""
        self.latest: LedgerBatch | None = None
        """The batch that was appended last, which is kept even without `keeps_details`."""
        self.discarded: list[LedgerBatch] = []
        """The batches that a leader mistook for idempotent retries, and so acknowledged without appending them."""
        self.retried: defaultdict[PartitionLog, dict[LedgerBatch, None]] = defaultdict(dict)
        """The batches whose records had several attempts."""
        self.rejections: list[Rejection] = []
        self.unmatched: list[tuple[int, ProduceCompleted]] = []
        """Acknowledgements whose append is not in the trace."""
        self._batches_by_leader: defaultdict[Leadership, list[LedgerBatch]] = defaultdict(list)
        self._attempts = Attempts(keeps_details=keeps_details)
        self._non_transactional: defaultdict[Leadership, Ranges] = defaultdict(Ranges)
        """By leader: the offsets of the records that it appended outside transactions, except Fencepost's probes."""
        self._transactional: defaultdict[Leadership, list[LedgerBatch]] = defaultdict(list)
        self.on_appended: list[Callable[[LedgerBatch], None]] = []
        """Called with each new batch, once it is linked to the attempts that it repeats."""
        self.on_acknowledgement: Callable[[LedgerBatch], None] = lambda _: None
        """Called when a batch is first acknowledged, and when that turns out not to have reached its client."""
        self.handlers: dict[str, Callable[[Traced, Any], None]] = {
            ProduceAppended.kind: self._on_appended,
            ProduceCompleted.kind: self._on_completed,
        }

    def observed(self, since_us: int = 0) -> list[LedgerBatch]:
        """Return the batches of users' clients that were appended since a time.

        Only the brokers report these. Fencepost's built-in producers report their own records, and are left out.
        """
        is_observed = cache(self.is_observed)
        return [
            batch
            for batch in self.batches
            if batch.appended_us >= since_us and is_observed(batch.event.client, batch.event.topic)
        ]

    def at(self, partition: TopicPartition, offset: int, incarnation: int | None = None) -> list[LedgerBatch]:
        """Return every batch that ever held an offset, oldest leader first. By default, in any topic with that name."""
        leaders = (leader for log in self._timeline.logs_in(partition, incarnation) for leader in log.appenders(offset))
        return [batch for leader in leaders if (batch := self.appended_by(leader, offset))]

    def appended_by(self, leader: Leadership, offset: int) -> LedgerBatch | None:
        """Return the batch in which a leader appended an offset."""
        batches = self._batches_by_leader[leader]
        count = bisect_right(batches, offset, key=_base_offset)
        return batches[count - 1] if count and offset in batches[count - 1].offsets else None

    def beginning_with(self, batch: LedgerBatch) -> list[LedgerBatch]:
        """Return a batch, and the known ones that its leader appended after it from the same connection."""
        batches = self._batches_by_leader[batch.leader]
        later = batches[bisect_right(batches, batch.event.base_offset, key=_base_offset) :]
        return [batch, *(other for other in later if other.connection is batch.connection)]

    def consumable(self, log: PartitionLog, leader: Leadership, offsets: range) -> Ranges:
        """Return the records of a leader that every consumer should get, including those that were deleted since.

        These are the records among `offsets` that no election has dropped, and that are not in an open or aborted
        transaction.
        """
        batches = self._transactional[leader]
        first = bisect_right(batches, offsets.start, key=lambda batch: batch.offsets.stop)
        end = bisect_left(batches, offsets.stop, key=lambda batch: batch.offsets.start)
        committed = Ranges(*(batch.offsets for batch in batches[first:end] if self._transactions.is_visible(batch)))
        non_transactional = self._non_transactional[leader].within(offsets.start, offsets.stop) & log.surviving(leader)
        if log.removal is not None:  # the topic was deleted, so the high watermark will never pass the rest
            non_transactional = non_transactional.below(max(holder.high_watermark for holder in log.leaders))
        return non_transactional | committed.within(offsets.start, offsets.stop)

    def transactional(self, leader: Leadership) -> list[LedgerBatch]:
        """Return the batches that a leader appended in transactions."""
        return self._transactional[leader]

    def is_cleaned(self, record: RecordAcknowledged, time_us: int, incarnation: int | None) -> bool:
        """Whether deletion or compaction may have removed a record that a workload saw acknowledged at a time."""
        batches = self.at(TopicPartition(record.topic, record.partition), record.offset, incarnation)
        earlier = [batch for batch in batches if batch.appended_us <= time_us]
        return bool(earlier) and earlier[-1].is_cleaned(record.offset)

    def confirm(self, batch: LedgerBatch, time_us: int) -> None:
        """Record that a batch's acknowledgement reached its producer."""
        batch.is_confirmed = True
        if batch.acknowledged_us is None:
            batch.acknowledged_us = time_us
            self.on_acknowledgement(batch)

    def withdraw(self, batch: LedgerBatch) -> None:
        """Record that a batch's acknowledgement did not reach its producer."""
        batch.acknowledged_us = None
        self.on_acknowledgement(batch)

    def unconfirmed(self, topic: str) -> Iterable[LedgerBatch]:
        """Return a topic's recent batches that a broker has acknowledged, but whose producer has not confirmed that.

        A producer confirms a response by recording it in its history. Until then, the response may have been lost on
        its way. Only the last `RETRYABLE_BATCHES_MAX` batches of each leader are examined.
        """
        logs = (logs[-1] for key, logs in self._timeline.logs.items() if key.topic == topic)
        latest = (
            batch
            for log in logs
            for leader in log.leaders
            for batch in self._batches_by_leader[leader][-RETRYABLE_BATCHES_MAX:]
        )
        return (batch for batch in latest if batch.acknowledged_us is not None and not batch.is_confirmed)

    def compact(self, kept: Iterable[LedgerBatch]) -> None:
        """Forget old batches, to bound the memory of a cluster that keeps running.

        The batches of each log's last two leaders stay, and so do those that await a response. What is known about
        transactions stays for these batches, and for those in `kept`. The index that `consumable` uses is cleared, so
        consumers' reads of earlier records can no longer be analyzed.
        """
        recent = {leader for logs in self._timeline.logs.values() for leader in logs[-1].leaders[-2:]}
        for leader in self._batches_by_leader.keys() - recent:
            self._batches_by_leader[leader] = [batch for batch in self._batches_by_leader[leader] if batch.is_pending]
        batches = [*kept, *(batch for batches in self._batches_by_leader.values() for batch in batches)]
        self._transactions.compact(batches)
        for log, retried in self.retried.items():
            self.retried[log] = dict.fromkeys(list(retried)[-_RETRIES_KEPT:])
        self._transactional.clear()
        self._non_transactional.clear()
        self._connections.compact()
        self._attempts.compact(self._timeline.model.now_us)

    def forget(self, gone: DeletedNames) -> None:
        """Release the batches of deleted topics, after the timeline has removed their logs."""
        leaders = {leader for logs in self._timeline.logs.values() for log in logs for leader in log.leaders}
        drop_keys(
            lambda leader: leader not in leaders, self._batches_by_leader, self._transactional, self._non_transactional
        )
        drop_keys(lambda log: log.is_among(gone), self.retried)
        self._attempts.forget(gone)

    def end(self) -> None:
        """Release the indexes that link new batches to earlier ones, because no more will arrive."""
        self._attempts = Attempts(keeps_details=self._keeps_details)

    def _on_appended(self, traced: Traced, event: ProduceAppended) -> None:
        """Index a batch that a leader appended, and link it to the earlier attempts that it repeats."""
        leading = self._timeline.leading(traced.node, event.topic, event.partition)
        if leading is None:
            return
        connection = self._connections.get(traced.node, event.connection, event.client)
        batch = LedgerBatch(event, traced.time_us, *leading, connection, self._transactions.number(event.producer_id))
        self.is_traced, self.latest = True, batch
        leaders_batches = self._batches_by_leader[batch.leader]
        leaders_batches.append(batch)
        if self._keeps_details:
            self.batches.append(batch)
        elif len(leaders_batches) % (4 * RETRYABLE_BATCHES_MAX) == 0:  # now and then, to bound the memory
            self._trim(leaders_batches)
        self._link_retry(batch)
        if self.is_observed(event.client, event.topic):  # a user's client: built-in producers never resend
            self._attempts.link_resend(batch)
        if event.transactional_id:
            self._transactional[batch.leader].append(batch)
        elif event.client != PROBE:  # consumers are not expected to get the records of Fencepost's own probe
            self._non_transactional[batch.leader].add(event.base_offset, event.base_offset + event.count)
        for notify in self.on_appended:
            notify(batch)

    def _trim(self, batches: list[LedgerBatch]) -> None:
        """Keep a leader's first batches, which may be retries, and those that may still get a response or a retry."""
        middle = slice(RETRYABLE_BATCHES_MAX, -RETRYABLE_BATCHES_MAX)
        batches[middle] = [batch for batch in batches[middle] if batch.is_pending][-_PENDING_KEPT:]

    def _link_retry(self, attempt: Attempt) -> None:
        """Link an attempt to those that it retries, and withdraw the acknowledgements that it disproves.

        A client that retries a former leader's batch did not get that leader's response.
        """
        self._attempts.link_retry(attempt)
        if not attempt.attempts:  # it is no retry
            return
        for linked in attempt.attempts:
            if isinstance(linked, LedgerBatch):
                self.retried[linked.log][linked] = None
        for earlier in attempts_without_response(attempt):
            if earlier.acknowledged_us is not None and not earlier.survives:
                self.withdraw(earlier)

    def _on_completed(self, traced: Traced, event: ProduceCompleted) -> None:
        """Apply a response to its batch, which becomes failed or acknowledged.

        A response that is marked `duplicate` is for an idempotent retry, and names the batch that was appended first.
        """
        if event.base_offset < 0:
            self._on_rejected(traced, event)
            return
        batch = self.batch_of(traced, event)
        if batch is None:
            if event.is_acknowledged and self._keeps_details:
                self.unmatched.append((traced.time_us, event))
            return
        if not event.is_acknowledged:
            batch.is_failed |= event.acks != 0 and not event.duplicate
            return
        if event.duplicate and self._is_mistaken_for_retry(batch, event):
            self._add_discarded_batch(traced, event, batch)
            return
        if event.duplicate:
            batch.deduplicated_us = traced.time_us
        batch.responded_us = traced.time_us
        if self.awaits_confirmation and self.awaits_confirmation(batch, event.client):
            return  # the producer's history will show whether this response arrived
        # Without details, the trace may merge several appends or responses into one event.
        is_merged = not (self._keeps_details or event.duplicate or _has_same_offsets(batch, event))
        if is_merged:
            self._acknowledge_merged(traced, event, batch)
        elif batch.acknowledged_us is None and (event.duplicate or not is_superseded(batch)):
            # A superseded batch was retried at a later leader, so its client no longer waits for this response.
            batch.acknowledged_us = traced.time_us
            self.on_acknowledgement(batch)

    def batch_of(self, traced: Traced, response: ProduceCompleted) -> LedgerBatch | None:
        """Return the latest batch with the offset and the leader epoch of a response."""
        if (log := self._timeline.log_of(traced)) is not None:
            for leader in reversed(log.appenders(response.base_offset)):
                batch = self.appended_by(leader, response.base_offset)
                if batch is not None and batch.event.leader_epoch == response.leader_epoch:
                    return batch
        return None

    def _on_rejected(self, traced: Traced, event: ProduceCompleted) -> None:
        """Record a batch that was not appended, and link it to the earlier attempts that it retries.

        If it repeats an acknowledged batch, it may show that the client never got that acknowledgement. Without
        `keeps_details`, that is the only kind of rejection that matters.
        """
        if event.error == "UNKNOWN_TOPIC_ID":
            event = replace(event, topic=self._timeline.model.incarnations.name_of(event.topic))
        if not self._keeps_details and not self._attempts.repeats_acknowledged(event):
            return
        connection = self._connections.get(traced.node, event.connection, event.client)
        log = self._timeline.log_of(traced)
        leaders = [] if log is None else log.leaders
        led_epoch = next((leader.epoch for leader in reversed(leaders) if leader.node == traced.node), None)
        rejection = Rejection(event, traced.time_us - event.latency_us, connection, led_epoch)
        if self._keeps_details:
            self.rejections.append(rejection)
        self._link_retry(rejection)

    def _acknowledge_merged(self, traced: Traced, event: ProduceCompleted, batch: LedgerBatch) -> None:
        """Acknowledge the offsets of a response that differ from those of its batch.

        A cluster that is traced only for the web UI merges consecutive appends into one event, and likewise responses,
        but at different boundaries. So a copy of the batch is reported, with the offsets of the response.
        """
        batches = self._batches_by_leader[batch.leader]
        first = bisect_left(batches, batch.event.base_offset, key=_base_offset)
        for covered in batches[first : bisect_left(batches, event.base_offset + event.count, key=_base_offset)]:
            covered.acknowledged_us = traced.time_us  # a pending batch would never be released
        with_response_offsets = replace(batch.event, base_offset=event.base_offset, count=event.count)
        self.on_acknowledgement(dataclasses.replace(batch, event=with_response_offsets))

    def _is_mistaken_for_retry(self, original: LedgerBatch, event: ProduceCompleted) -> bool:
        """Whether a new producer reused a batch's sequence, because a coordinator that lost state repeated an epoch."""
        return event.checksum != original.event.checksum and self._transactions.has_restarted_since(original)

    def _add_discarded_batch(self, traced: Traced, event: ProduceCompleted, original: LedgerBatch) -> None:
        """Add a new batch that a leader acknowledged without appending it, mistaking it for a retry of `original`."""
        if any(batch.event.checksum == event.checksum and batch.log is original.log for batch in self.discarded):
            return  # its own retry
        # The trace has none of its records. A `first_record` of -1 means that the CRC of the first is unknown.
        sent = replace(original.event, client=event.client, checksum=event.checksum, key="", value="", first_record=-1)
        connection = self._connections.get(traced.node, event.connection, event.client)
        transaction, now_us = self._transactions.number(event.producer_id), traced.time_us
        log, leader = original.log, original.leader
        batch = LedgerBatch(
            sent, now_us, log, leader, connection, transaction, acknowledged_us=now_us, is_discarded=True
        )
        batch.responded_us = now_us
        if self._keeps_details:
            self.batches.append(batch)
        self.discarded.append(batch)
        self.on_acknowledgement(batch)


def _has_same_offsets(batch: LedgerBatch, response: ProduceCompleted) -> bool:
    return (response.base_offset, response.count) == (batch.event.base_offset, batch.event.count)
