"""When each record was sent, since when it has been ready for consumers, and when an open transaction held it back.

A record is ready once it is below the high watermark. For read_committed consumers, its own transaction must have
committed too. It may then still wait behind another transaction.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left, bisect_right, insort
from collections import defaultdict, deque
from copy import copy, deepcopy
from itertools import chain
from operator import itemgetter

from fencepost.analysis.clients.ledger import Ledger
from fencepost.analysis.clients.model import Send
from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.analysis.cluster.handlers import Handlers, LeaderOnly
from fencepost.analysis.outages.periods import OutageState
from fencepost.analysis.outages.tracking.cluster import Track
from fencepost.analysis.outages.tracking.replaced_logs import ReplacedLogs
from fencepost.analysis.outages.tracking.send_times import NO_RECORD, SendTimes
from fencepost.base.ids import INTERNAL_TOPICS, TopicPartition, partition_key
from fencepost.base.own_clients import PROBE
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import ProduceAppended
from fencepost.base.trace.events import HighWatermarkAdvanced, Traced
from fencepost.base.trace.transactions import TransactionEnded


class ReadyRecords:
    """Batches in offset order. The time of each is the earliest at which it or a later one was ready."""

    def __init__(self) -> None:
        self.ends = array("q")
        """The offset after each batch."""
        self.times_us = array("q")
        self._records_before = array("q", [0])
        """The number of records before each batch, and then the number in all."""
        self._replaced: list[tuple[int, ReadyRecords]] = []
        """The time of each election that removed batches, and the batches until then."""

    def add(self, end: int, count: int, now_us: int) -> None:
        """Add a batch of `count` records that ends before the offset `end`, and is ready for consumers from now on."""
        if not self.ends or end > self.ends[-1]:
            self.ends.append(end)
            self.times_us.append(now_us)
            self._records_before.append(self._records_before[-1] + count)
            return
        # The batch is not the last, as when its transaction commits after later batches became ready. It gets the time
        # of the batch after it, because a consumer at this offset has had that later batch waiting since then.
        index = bisect_left(self.ends, end)
        if self.ends[index] != end:
            self.ends.insert(index, end)
            self.times_us.insert(index, self.times_us[index])
            self._records_before[index + 1 :] = array("q", [total + count for total in self._records_before[index:]])

    def truncate(self, end: int, now_us: int) -> None:
        """Remove the batches beyond an offset. They still count in the lag of earlier times."""
        index = bisect_right(self.ends, end)
        if index < len(self.ends):
            self._replaced.append((now_us, copy(self)))
            self.ends, self.times_us = self.ends[:index], self.times_us[:index]
            self._records_before = self._records_before[: index + 1]

    def before(self, time_us: int) -> ReadyRecords:
        """Return the batches of the log that was current just before a time."""
        return next((records for replaced_us, records in self._replaced if time_us <= replaced_us), self)

    def since_us(self, position: int) -> int | None:
        """Return since when a record has waited for a consumer at a position, if any has."""
        return self.times_us[bisect_right(self.ends, position)] if self.ends and position < self.ends[-1] else None

    def end_at(self, time_us: int) -> int:
        """Return the offset after the last batch that was ready at a time, or 0 if there was none."""
        index = bisect_right(self.times_us, time_us)
        return self.ends[index - 1] if index else 0

    def waiting(self, position: int, time_us: int) -> int:
        """Return a consumer's lag: how many records from the offset `position` on could be fetched at a time.

        `ends` and `times_us` have each batch's end offset and since when it could be fetched. `_records_before` is a
        running total of the batches' sizes.
        """
        first_unread, ready_batches = bisect_right(self.ends, position), bisect_right(self.times_us, time_us)
        if ready_batches <= first_unread:
            return 0
        first_batch_size = self._records_before[first_unread + 1] - self._records_before[first_unread]
        in_first_batch = min(first_batch_size, self.ends[first_unread] - position)  # the position may be inside it
        in_later_batches = self._records_before[ready_batches] - self._records_before[first_unread + 1]
        return in_first_batch + in_later_batches


class PartitionBacklog:
    """One partition's ready records: `all` for read_uncommitted consumers, and `committed` for read_committed ones.

    The two are the same object until the partition has a transaction.
    """

    def __init__(self) -> None:
        """Begin without records. A record is ready once consumers can fetch it."""
        self.all = self.committed = ReadyRecords()
        """The ready records for read_uncommitted and for read_committed. They are one object until a transaction."""
        self.above_high_watermark: deque[tuple[int, ProduceAppended | TransactionEnded]] = deque()
        """The batches and transaction markers that are not committed yet, each with its end offset."""
        self._below_high_watermark: list[tuple[int, ProduceAppended | TransactionEnded]] = []
        self.open_transactions: dict[int, list[ProduceAppended]] = {}
        """By producer ID, oldest first: the batches below the high watermark whose transaction is open."""
        self.blocking_batch: ProduceAppended | None = None
        """The first batch of the oldest open transaction, while ready records wait behind it."""
        self.blocked = Track()
        """The periods in which ready records waited behind an open transaction."""
        self.sent = SendTimes()
        """When the record at each offset was sent."""
        self.furthest_read_end = 0
        """No group or consumer has finished a record at this offset or beyond."""
        self.elected_us = 0
        """When the latest leader took over."""
        self.dropped: list[tuple[int, ProduceAppended | TransactionEnded, int]] = []
        """The appends that only former leaders have, each with its end offset and its send time."""
        self.lost_writes_us: list[int] = []
        """When each batch was written that its producer took for delivered, but that consumers could never fetch."""
        self.last_lost_us = 0
        """When the last of those was lost."""

    def awaited(self, position: int, *, committed_only: bool) -> list[tuple[int, int]]:
        """Return the ranges of offsets (first, end) that a reader at a position waits for.

        With `committed_only`, the batches of open transactions are left out, because they may yet be aborted.
        """
        ranges = []
        if committed_only:
            uncommitted = [event for _, event in self.above_high_watermark if isinstance(event, ProduceAppended)]
            batches = chain(
                *self.open_transactions.values(), (batch for batch in uncommitted if batch.transactional_id)
            )
            for first, end in sorted((batch.base_offset, batch.base_offset + batch.count) for batch in batches):
                if first > position:
                    ranges.append((position, first))
                position = max(position, end)  # continue after this batch of an open transaction
        return [*ranges, (position, self.sent.end)]

    def oldest_sent_us(self, position: int, *, committed_only: bool) -> int:
        """Return when the oldest record that a reader waits for was sent, or NO_RECORD."""
        return min(self.sent.oldest_us(*offsets) for offsets in self.awaited(position, committed_only=committed_only))

    def truncate(self, end: int) -> None:
        """Remove the records from the offset `end` on, which a new leader lacks."""
        for event_end, event in self.above_high_watermark:
            if event_end > end:
                self.drop(event_end, event, self._sent_us(event), self.elected_us)
        first_lost = bisect_right(self._below_high_watermark, end, key=itemgetter(0))
        self.dropped += [(stop, event, self._sent_us(event)) for stop, event in self._below_high_watermark[first_lost:]]
        self.dropped.sort(key=itemgetter(0))
        del self._below_high_watermark[first_lost:]
        self.all.truncate(end, self.elected_us)
        self.committed.truncate(end, self.elected_us)
        self.sent.truncate(end)
        self.above_high_watermark = deque(
            (event_end, event) for event_end, event in self.above_high_watermark if event_end <= end
        )
        kept = {
            producer_id: [batch for batch in batches if batch.base_offset < end]
            for producer_id, batches in self.open_transactions.items()
        }
        self.open_transactions = {producer_id: batches for producer_id, batches in kept.items() if batches}

    def _sent_us(self, event: ProduceAppended | TransactionEnded) -> int:
        return self.sent.at(event.base_offset) if isinstance(event, ProduceAppended) else NO_RECORD

    def append(self, end: int, event: ProduceAppended | TransactionEnded, sent_us: int) -> None:
        """Queue a batch or a marker until the high watermark passes it."""
        self.above_high_watermark.append((end, event))
        if isinstance(event, ProduceAppended):
            self.sent.put(event.base_offset, event.count, sent_us)

    def drop(self, end: int, event: ProduceAppended | TransactionEnded, sent_us: int, now_us: int) -> None:
        """Note an append that the leader lacks. With acks=all its producer notices, and has an outage itself."""
        insort(self.dropped, (end, event, sent_us), key=itemgetter(0))
        if isinstance(event, ProduceAppended) and event.acks in (0, 1) and sent_us != NO_RECORD:
            insort(self.lost_writes_us, sent_us)
            self.last_lost_us = now_us

    def backdate_dropped(self, send: Send) -> None:
        """Give a dropped batch the time of the call that sent its first record, because an election may restore it."""
        for index in range(bisect_right(self.dropped, send.offset, key=itemgetter(0)), len(self.dropped)):
            end, event, sent_us = self.dropped[index]
            if not isinstance(event, ProduceAppended) or event.base_offset != send.offset:
                continue
            if event.client == send.producer.client_id and send.called_us < sent_us < NO_RECORD:
                self.dropped[index] = end, event, send.called_us

    def commit(self, high_watermark: int, now_us: int) -> None:
        """Make the records below the high watermark ready for consumers.

        A transaction's records enter `all` at once, but enter `committed`, the view of read_committed consumers, only
        with their commit marker.
        """
        outcomes: dict[int, str] = {}  # of the transactions that end now, by producer ID
        while self.above_high_watermark:
            end, event = self.above_high_watermark[0]
            if end > high_watermark:
                break
            self._below_high_watermark.append(self.above_high_watermark.popleft())
            if isinstance(event, TransactionEnded):
                outcomes.setdefault(event.producer_id, "committed" if event.is_commit else "aborted")
                self._end_transaction(event, now_us)
                continue
            if event.transactional_id:
                if self.committed is self.all:  # the two views differ from the first transaction on
                    self.committed = deepcopy(self.all)
                self.open_transactions.setdefault(event.producer_id, []).append(event)
            elif self.committed is not self.all:
                self.committed.add(end, event.count, now_us)
            self.all.add(end, event.count, now_us)
        if self.open_transactions or self.blocking_batch:
            self._update_blocker(now_us, outcomes)

    def _end_transaction(self, marker: TransactionEnded, now_us: int) -> None:
        """Make a committed transaction's records ready for read_committed consumers. None waits for aborted ones."""
        for batch in self.open_transactions.pop(marker.producer_id, []):
            if marker.is_commit:
                self.committed.add(batch.base_offset + batch.count, batch.count, now_us)
            else:
                self.sent.put(batch.base_offset, batch.count, NO_RECORD)

    def _update_blocker(self, now_us: int, outcomes: dict[int, str]) -> None:
        """Track the period in which the oldest open transaction holds back ready records behind it.

        `outcomes` says, by producer ID, how the transactions that have just ended did so. A blocking transaction that
        is gone without an outcome was truncated.
        """
        oldest = next((batches[0] for batches in self.open_transactions.values()), None)
        if self.blocking_batch is not None and self.blocking_batch is not oldest:
            outcome = outcomes.get(self.blocking_batch.producer_id, "missing from the new leader's log")
            self.blocked.update(now_us, None, f"the transaction of {shown(self.blocking_batch.client)} is {outcome}")
            self.blocking_batch = None
        if (
            self.blocking_batch is None
            and oldest is not None
            and self.committed.since_us(oldest.base_offset) is not None
        ):
            self.blocking_batch = oldest
            place = f"{oldest.topic}-{oldest.partition} at offset {oldest.base_offset}"
            text = f"an open transaction of {shown(oldest.client)} blocks read_committed consumers of {place}"
            self.blocked.update(now_us, OutageState(text, (oldest.client,)))


class Backlog:
    """Follows the leaders' logs. If the brokers are not traced, acknowledgements stand in for them."""

    def __init__(self, state: ClusterView, ledger: Ledger, *, is_traced: bool) -> None:
        """Prepare to follow when each record was sent, and since when consumers could fetch it.

        `is_traced` is false for brokers that write no trace, as on Apache Kafka. There are then no appends to follow.
        """
        self._state, self._writes, self._histories = state, ledger.writes, ledger.histories
        self._first_copy_offsets: dict[Send, int] = {}
        """For each send that was recognized as the first record of an appended batch: the offset of that batch.

        A retry may append the record again. The entry is removed once the producer reports an offset for the send.
        """
        self.is_traced = is_traced
        self.replaced = ReplacedLogs(ledger.timeline)
        self.origin_us = 0
        """When measuring began."""
        self.partitions: defaultdict[TopicPartition, PartitionBacklog] = defaultdict(PartitionBacklog)
        self.handlers: Handlers = {}
        if is_traced:
            self.handlers = {
                ProduceAppended.kind: self._on_appended,
                TransactionEnded.kind: self._on_marker,
                HighWatermarkAdvanced.kind: LeaderOnly(self._on_committed),
            }

    def add_existing(self) -> None:
        """Add the records that the logs have when measuring begins, as one batch that was ready just before.

        Transaction markers at the end of a log are left out, because no consumer receives them.
        """
        self.origin_us = self._state.now_us
        for key, partition in self._state.partitions.items():
            end, markers = partition.committed.end, set(partition.markers)
            while end - 1 in markers:
                end -= 1
            if end and key.topic not in INTERNAL_TOPICS:
                self.partitions[key].all.add(end, count=end, now_us=self._state.now_us - 1)
                self.partitions[key].sent = SendTimes(end, self._state.now_us - 1)

    def locate(self, send: Send) -> bool:
        """Now that a send's offset is known, count the record at that offset as sent when the client called send.

        Until now it counted as sent at its append. Return whether the caller must correct the waits that were measured,
        because the send time has changed and a group or consumer may have finished the record already.
        """
        partition = self.partitions[send.partition]
        may_be_finished = send.offset < partition.furthest_read_end
        if not self.is_traced:
            partition.sent.put(send.offset, 1, send.called_us)
            return may_be_finished
        if partition.dropped:
            partition.backdate_dropped(send)
        # The first record of a batch may have got the time of its call at the append (see `_backdate_first_record`).
        # If the send now has another offset, a retry wrote a duplicate there, which keeps the time of its own append.
        first_copies = self._first_copy_offsets
        was_dated_at_append = send in first_copies and partition.sent.at(first_copies.pop(send)) == send.called_us
        if was_dated_at_append:
            return False
        if send.called_us < partition.elected_us and not self._is_in_current_log(send):
            return False  # an election has removed it, and its offset may hold another record
        return partition.sent.backdate(send.offset, send.called_us) and may_be_finished

    def on_ended(self, send: Send) -> None:
        """Without a trace of the brokers, a record is ready once it is acknowledged."""
        if send.offset >= 0 and send.is_acknowledged:
            self.partitions[send.partition].all.add(send.offset + 1, 1, send.ended_us)
        elif send.offset >= 0 and send.outcome == "failed":  # a consumer has seen it, but it was aborted
            self.partitions[send.partition].sent.put(send.offset, 1, NO_RECORD)

    def elect(self, key: TopicPartition, shared_end: int, log_end: int, high_watermark: int, now_us: int) -> None:
        """Continue with a new leader's log, which equals the previous one below `shared_end`.

        Beyond that, it may bring back appends that were dropped.
        """
        if (partition := self.partitions.get(key)) is None:
            return
        partition.elected_us = now_us
        partition.truncate(shared_end)
        dropped, partition.dropped = partition.dropped, []
        for end, event, sent_us in dropped:
            if partition.sent.end < end <= log_end and self._survives(key, end - 1, event):
                partition.append(end, event, sent_us)
            elif end > high_watermark:
                partition.dropped.append((end, event, sent_us))
        partition.commit(high_watermark, now_us)

    def _survives(self, key: TopicPartition, offset: int, event: ProduceAppended | TransactionEnded) -> bool:
        """Whether the log has a batch or a marker at an offset. An offset without any batch holds a marker."""
        stored = [batch.event for batch in self._writes.at(key, offset) if batch.survives and not batch.log.removal]
        return event in stored if isinstance(event, ProduceAppended) else not stored

    def _is_in_current_log(self, send: Send) -> bool:
        """Whether the log still has a send at its offset. A former leader may acknowledge an offset that was reused.

        If the send's batch is not known, the last batch at that offset counts as its own if it has the same client ID.
        """
        if send.batch is not None:
            return send.batch.survives
        batches = self._writes.at(send.partition, send.offset)
        return not batches or batches[-1].event.client == send.producer.client_id

    def _on_appended(self, traced: Traced, event: ProduceAppended) -> None:
        if event.client != PROBE:  # the runner's own test writes are not measured
            self._append(traced, event.base_offset + event.count, event)

    def _on_marker(self, traced: Traced, event: TransactionEnded) -> None:
        self._append(traced, event.offset + 1, event)

    def _append(self, traced: Traced, end: int, event: ProduceAppended | TransactionEnded) -> None:
        """Queue a batch or a marker of the current leader until the high watermark passes it.

        The records of a batch count as sent at this append, until a client reports the call that sent them.
        """
        key = partition_key(event.topic, event.partition)
        observed = self._state.partitions.get(key)
        replica = observed.replicas[traced.node] if observed and traced.node in observed.replicas else None
        if observed and replica and replica.leader_epoch >= observed.acting_epoch:
            partition = self.partitions[key]
            partition.append(end, event, traced.time_us)
            if isinstance(event, ProduceAppended):
                self._backdate_first_record(partition, event)
            # Without a follower in the ISR, the high watermark passes a batch as it is appended.
            is_committed_already = replica.high_watermark >= end
            if is_committed_already:
                partition.commit(end, traced.time_us)
        else:  # the leader was replaced, or its topic deleted, without its knowledge
            self.partitions[key].drop(end, event, traced.time_us, traced.time_us)

    def _backdate_first_record(self, partition: PartitionBacklog, batch: ProduceAppended) -> None:
        """Set the send time of an appended batch's first record to that of the client's recorded call, if it is known.

        That record is the batch's oldest, and would otherwise count as sent at its append. This cannot wait for the
        send's outcome, because one whose response is lost may never get an offset.
        """
        if (send := self._histories.first_send_of(batch)) is not None:
            first_copy = self._first_copy_offsets.get(send)
            # If an earlier attempt's copy is still in the log, that has the time of the call, and this is a duplicate.
            if first_copy is None or partition.sent.at(first_copy) != send.called_us:
                partition.sent.backdate(batch.base_offset, send.called_us)
                self._first_copy_offsets[send] = batch.base_offset

    def _on_committed(self, traced: Traced, event: HighWatermarkAdvanced) -> None:
        """Make records ready when the latest leader advances its high watermark. A former leader's does not count."""
        partition = self._state.partitions.get(partition_key(event.topic, event.partition))
        if partition is not None and partition.key in self.partitions and event.leader_epoch >= partition.acting_epoch:
            self.partitions[partition.key].commit(event.high_watermark, traced.time_us)
