"""compaction-keeps-the-latest: compaction keeps the latest value of every key on every replica.

Kafka guarantees that a consumer that reads a compacted topic from the start sees at least the last record of every key,
in write order and at its original offset. A tombstone stays for `delete.retention.ms`, so only a slower consumer may
miss it ("What guarantees does log compaction provide?" in Kafka's documentation).

For consumers, during the run and in the read-back:

- Offsets increase, and every record was sent with the key that it has.
- An idempotent producer's values for a key arrive in the order of sending, within one producer epoch. In a new epoch,
  Kafka stores the unacknowledged batches again.
- An acknowledged record is skipped only if a later record with its key had been sent, or it is an expired tombstone.
- If a tombstone is gone, the earlier values of its key are gone too, so a deleted key does not reappear.

For replicas:

- At the end, all have and agree on the last value of every key below the high watermark.
- None compacts above its own high watermark, because those records may still be truncated.
- None compacts its active segment, because appends during the rewrite would be lost.

Records without keys, and keys that no workload sent, are not checked. Duplicates are left to `no-duplicates`. Topics
with time-based or size-based retention are not exempt, although retention also deletes a key's last value. Records that
an operator deleted, alone or with their topic, are exempt. Records behind an open transaction are checked only on the
replicas, because the read-back cannot reach them.
"""

from __future__ import annotations

from collections.abc import Container, Mapping
from functools import cached_property

from msgspec import Struct, field

from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import each
from fencepost.analysis.logs.batch import is_in_new_epoch
from fencepost.analysis.outcomes.evidence import Evidence, ReplicaLog
from fencepost.analysis.outcomes.keyed_records import KeyedRecord, KeyedRecords
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import (
    CompactionBegan,
    ConsumerPlaced,
    LogCompacted,
    RecordAcknowledged,
    RecordConsumed,
    RecordSent,
    TopicDeleted,
    Traced,
)

Latest = Mapping[str, tuple[int, str | None]]
"""The offset and value of each key's last record. The value is None for a tombstone."""


class _Reading(Struct):
    """One consumer's progress in one partition: its last offset (None before the first), and each key's last record.

    `last_sends` has the send number, value and offset of the last record from each producer for each key.
    """

    position: int | None = None
    last_sends: dict[tuple[str, str], tuple[int, str, int]] = field(default_factory=dict)
    latest: dict[str, tuple[int, str]] = field(default_factory=dict)


class _Missing(Struct, frozen=True):
    """A record that a consumer skipped. Whether that was allowed is decided at the end."""

    record: KeyedRecord
    reader: str
    time_us: int


class _Reversal(Struct, frozen=True):
    """A value that a consumer received after a newer one of its key and producer, which is at `previous_offset`."""

    violation: Violation
    previous_offset: int
    incarnation: int

    def spans_producer_epochs(self, evidence: Evidence) -> bool:
        """Whether the producer raised its epoch between the two records."""
        partition, writes = self.violation.partition, evidence.ledger.writes
        assert partition is not None
        earlier = writes.at(partition, self.previous_offset, self.incarnation)
        later = writes.at(partition, self.violation.offset, self.incarnation)
        return bool(earlier and later) and is_in_new_epoch(earlier[-1], later[-1])


class CompactionKeepsTheLatest(Invariant):
    """Compare each key's records, as consumed and as stored, with those that were sent and acknowledged."""

    name = "compaction-keeps-the-latest"
    subject = each("keyed record", RecordSent, where=lambda sent: bool(sent.key))
    needs_read_back = True
    needs_insight = False
    needs_disks = True

    def __init__(self) -> None:
        super().__init__()
        self._watermarks_at_start: dict[tuple[str, TopicPartition], int] = {}  # of each replica's running compaction
        self._readings: dict[tuple[str, bool, TopicPartition], _Reading] = {}
        """By consumer, whether it is the final read-back, and partition."""
        self._missing: list[_Missing] = []
        self._reversals: list[_Reversal] = []

    @cached_property
    def _records(self) -> KeyedRecords:
        """The keyed records that workloads sent. It is created on first use, because `begin` sets the configs later."""
        return KeyedRecords(self.setting)

    @property
    def handlers(self) -> Handlers:
        return {
            **self._records.handlers,
            TopicDeleted.kind: self._on_topic_deleted,
            RecordAcknowledged.kind: self._on_acknowledged,
            RecordConsumed.kind: self._on_consumed,
            ConsumerPlaced.kind: self._on_placed,
            CompactionBegan.kind: self._on_compaction_began,
            LogCompacted.kind: self._on_compacted,
        }

    def _on_topic_deleted(self, traced: Traced, event: TopicDeleted) -> None:
        """Finish checking a topic, because a new one with its name has other records at the same offsets."""
        if self.model.incarnations.is_first_report(traced):
            self._check_missing([missing for missing in self._missing if missing.record.partition.topic == event.topic])
            self._missing = [missing for missing in self._missing if missing.record.partition.topic != event.topic]
            self._readings = {key: reading for key, reading in self._readings.items() if key[2].topic != event.topic}
            self._records.on_topic_deleted(event.topic)

    def _on_acknowledged(self, traced: Traced, event: RecordAcknowledged) -> None:
        if self.model.incarnations.is_of_deleted_topic(traced):
            self._records.on_not_stored(traced, event)
        else:
            self._records.on_acknowledged(traced, event)

    def _on_placed(self, traced: Traced, event: ConsumerPlaced) -> None:
        """Forget a consumer's positions when it gets an assignment, because it may resume anywhere."""
        for reader, is_read_back, partition in list(self._readings):
            if reader == traced.node:
                del self._readings[(reader, is_read_back, partition)]

    def at_end(self, evidence: Evidence) -> None:
        """Report the records that consumers missed and compaction cannot account for, and compare the replicas' logs.

        The read-back is a read of all topics at the end of the run. A consumer may skip a record only if a later one
        with its key had superseded it, which can be decided only now that all offsets are known.
        """
        for reversal in self._reversals:
            if not reversal.spans_producer_epochs(evidence):
                self.violated(reversal.violation)
        for partition in self._records.partitions:
            readings = [
                (reader, reading)
                for (reader, is_read_back, read_partition), reading in self._readings.items()
                if is_read_back and read_partition == partition
            ]
            high_watermark = evidence.high_watermarks.get(partition, 0)
            blocked = range(evidence.stable_offsets.get(partition, high_watermark), high_watermark)
            # If the read-back got nothing, it has skipped every record. A position of -1 is before the first one.
            for reader, reading in readings or [("the final read", _Reading(-1))]:
                end = max(self._records.acknowledged(partition), default=-1) + 1
                self._note_skipped(partition, reading, end, reader, evidence.time_us, blocked=blocked)
                self._check_deleted_keys(partition, reading, reader, evidence.time_us, blocked)
        self._check_missing(self._missing)
        for partition, by_node in sorted(evidence.replicas.items()):
            if partition in self._records.partitions:
                self._compare_replicas(evidence, partition, by_node)

    # --- consumers ---------------------------------------------------------------------------------

    def _on_consumed(self, traced: Traced, event: RecordConsumed) -> None:
        """Check that a consumer's offsets increase, and note the records that it has passed over."""
        if self.model.incarnations.is_of_deleted_topic(traced):
            return
        self._records.on_consumed(event)
        partition = TopicPartition(event.topic, event.partition)
        reading = self._readings.get((traced.node, event.final, partition))
        if reading is None:
            # Only the `final` read of all topics is known to start at the beginning of the log, after position -1.
            reading = self._readings[(traced.node, event.final, partition)] = _Reading(-1 if event.final else None)
        if reading.position is not None and event.offset <= reading.position:
            message = f"{traced.node} received {_at(partition, event.offset)} after @{reading.position}"
            self.violated(Violation(traced.time_us, message, partition, event.offset, event.value))
            return
        self._note_skipped(partition, reading, event.offset, traced.node, traced.time_us)
        reading.position = event.offset
        if event.key:
            self._on_keyed(traced, event, reading)

    def _on_keyed(self, traced: Traced, event: RecordConsumed, reading: _Reading) -> None:
        """Check that a record was sent as it is received, and that an idempotent producer's values stay in order.

        A record is identified by its unique value. An unknown one is a violation only if a built-in producer uses its
        key, because other clients may write to the topic. `number` is a record's place in the order of sending.
        """
        partition = TopicPartition(event.topic, event.partition)
        record = self._records.record(event.value)
        received = partition, event.key, event.tombstone
        if record is None or (record.partition, record.key, record.tombstone) != received:
            is_key_of_workload = self._records.with_key(partition, event.key) is not None
            if record is not None or is_key_of_workload:
                what = f"{event.value or 'nothing'} with key {event.key}"
                message = f"{traced.node} received {what} at {_at(partition, event.offset)}, which no client sent"
                self.violated(Violation(traced.time_us, message, partition, event.offset, event.value))
            return
        reading.latest[record.key] = (event.offset, record.value)
        sequence = record.producer, record.key
        previous_number, previous_value, previous_offset = reading.last_sends.get(sequence, (-1, "", -1))
        if record.number < previous_number and self.setting.client(record.producer).idempotence:
            message = (
                f"{record.key} went back from {previous_value} to {record.value} at {_at(partition, event.offset)}"
            )
            violation = Violation(traced.time_us, message, partition, event.offset, event.value)
            self._reversals.append(_Reversal(violation, previous_offset, self.model.incarnations.of(traced).number))
        else:
            reading.last_sends[sequence] = (record.number, record.value, event.offset)

    def _note_skipped(
        self,
        partition: TopicPartition,
        reading: _Reading,
        end: int,
        reader: str,
        time_us: int,
        *,
        blocked: Container[int] = (),
    ) -> None:
        """Note the acknowledged records that a consumer skipped between its position and `end`.

        Those that compaction may have removed are left out. A consumer without a position yet may start anywhere.
        """
        if reading.position is None or end == reading.position + 1:
            return
        acknowledged = self._records.acknowledged(partition)
        for offset in range(reading.position + 1, end):
            record = acknowledged.get(offset)
            if record is not None and offset not in blocked and not self._records.may_be_removed(record, time_us):
                self._missing.append(_Missing(record, reader, time_us))

    def _check_deleted_keys(
        self, partition: TopicPartition, reading: _Reading, reader: str, time_us: int, blocked: Container[int]
    ) -> None:
        """Report a deleted key that reappears: the final read of a partition lacks its tombstone but has an old value.

        `record` is a key's last known record, and `reading.latest` has the last offset and value that the read
        found for each key. A key that it did not find at all is correctly deleted.
        """
        for record in self._records.last_records(partition):
            offset, value = reading.latest.get(record.key, (record.last_offset, ""))
            is_readable_tombstone = record.tombstone and record.last_offset not in blocked
            if is_readable_tombstone and offset < record.last_offset and self._records.is_last(record):
                message = (
                    f"{record.key} reappeared: its tombstone at @{record.last_offset} is gone, "
                    f"and {reader} found {value} at {_at(partition, offset)}"
                )
                self.violated(Violation(time_us, message, partition, offset, value))

    def _check_missing(self, skipped: list[_Missing]) -> None:
        """Report each skipped record once, unless a later one with its key had superseded it."""
        reported: set[str] = set()
        for missing in skipped:
            record = missing.record
            if record.value not in reported and not self._records.was_superseded(record, missing.time_us):
                reported.add(record.value)
                self._report_missing(missing)

    def _report_missing(self, missing: _Missing) -> None:
        record = missing.record
        what = "the tombstone" if record.tombstone else "the last value"
        where = _at(record.partition, record.offset)
        message = (
            f"{record.value}, {what} of {record.key}, was acknowledged to {record.producer} at {where}, "
            f"and {missing.reader} did not find it"
        )
        self.violated(Violation(missing.time_us, message, record.partition, record.offset, record.value))

    # --- replicas ----------------------------------------------------------------------------------

    def _on_compaction_began(self, traced: Traced, event: CompactionBegan) -> None:
        """Save the high watermark. A follower's can fall during the compaction, if a new leader has a lower one."""
        partition = TopicPartition(event.topic, event.partition)
        replica = self.model.replica_of(*partition, traced.node)
        self._watermarks_at_start[traced.node, partition] = replica.high_watermark

    def _on_compacted(self, traced: Traced, event: LogCompacted) -> None:
        """Check that a compaction stays below the replica's high watermark and its active segment."""
        partition = TopicPartition(event.topic, event.partition)
        at_start = self._watermarks_at_start.pop((traced.node, partition), 0)
        high_watermark = max(at_start, self.model.replica_of(*partition, traced.node).high_watermark)
        if event.end_offset > high_watermark:
            message = (
                f"{traced.node} compacted {partition} up to @{event.end_offset}, "
                f"above its high watermark, {high_watermark}"
            )
            self.violated(Violation(traced.time_us, message, partition, event.end_offset))
        if event.end_offset > event.active_offset:
            message = (
                f"{traced.node} compacted {partition} up to @{event.end_offset}, "
                f"and writes to the segment that begins at @{event.active_offset}"
            )
            self.violated(Violation(traced.time_us, message, partition, event.end_offset))

    def _compare_replicas(
        self, evidence: Evidence, partition: TopicPartition, by_node: Mapping[str, ReplicaLog]
    ) -> None:
        """Check that every replica has each key's last acknowledged record, and that the replicas agree.

        Only the records below the high watermark count. `latest` has, for each node, the offset and value of the last
        record of each key. The replicas agree if each has the same last records as the first of them.
        """
        end = evidence.high_watermarks.get(partition, 0)
        offsets = range(self._records.deleted_below(partition), end)
        latest = {
            node: _last_records(evidence, partition, replica, offsets) for node, replica in sorted(by_node.items())
        }
        for record in self._records.last_records(partition):
            if record.last_offset < end and not self._records.may_be_removed(record, evidence.time_us):
                for node, last in latest.items():
                    stored_offset, _ = last.get(record.key, (-1, None))
                    if stored_offset < record.last_offset:
                        message = (
                            f"{node} has {_last_record_text(last, record.key)} of {record.key}, without {record.value}"
                        )
                        message = f"{_at(partition, record.last_offset)}: {message}"
                        self.violated(Violation(evidence.time_us, message, partition, record.last_offset, record.value))
        (first, reference), *others = latest.items() or [("", {})]  # without replicas, there is nothing to compare
        for node, last in others:
            for key in dict.fromkeys((*reference, *last)):
                # One replica may have removed a tombstone that another still has.
                if _live_value(reference, key) != _live_value(last, key):
                    expected_text, found_text = _last_record_text(reference, key), _last_record_text(last, key)
                    message = f"of {key}, {first} has {expected_text}, {node} has {found_text}"
                    self.violated(Violation(evidence.time_us, f"{partition}: {message}", partition))


def _last_records(evidence: Evidence, partition: TopicPartition, replica: ReplicaLog, offsets: range) -> Latest:
    """Return each key's last record, ignoring aborted records, which each replica removes at its next compaction."""
    writes, transactions = evidence.ledger.writes, evidence.ledger.transactions
    by_key: dict[str, tuple[int, str | None]] = {}
    for batch in replica.batches:
        at_offset = writes.at(partition, batch.base_offset)
        appends = [appended for appended in at_offset if appended.leader.epoch == batch.leader_epoch]
        is_aborted = bool(appends) and not transactions.is_visible(appends[-1])
        if batch.base_offset < offsets.stop and batch.is_intact and not is_aborted:
            for record in batch.records:
                if record.key is not None and record.offset in offsets:
                    value = None if record.value is None else record.value.decode("utf-8", "replace")
                    by_key[record.key.decode("utf-8", "replace")] = (record.offset, value)
    return by_key


def _live_value(latest: Latest, key: str) -> tuple[int, str] | None:
    """Return the offset and value of a key's last record. A tombstone counts as no record."""
    offset, value = latest.get(key, (-1, None))
    return None if value is None else (offset, value)


def _last_record_text(latest: Latest, key: str) -> str:
    """Describe a key's last record for a message."""
    if key not in latest:
        return "nothing"
    offset, value = latest[key]
    return f"{'a tombstone' if value is None else value} at @{offset}"


def _at(partition: TopicPartition, offset: int) -> str:
    return f"{partition}@{offset}"
