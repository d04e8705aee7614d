"""Idempotence: the sequence numbers of a producer's batches (KIP-98), and recovery from gaps in them (KIP-360).

A leader accepts a batch only if its sequence number follows the last one that it has from this producer and epoch. A
batch that fails permanently leaves a gap. The producer then moves to a new epoch, in which each partition starts at 0.
That gives up duplicate detection for the batches that it renumbers.
"""

from __future__ import annotations

from collections import defaultdict

from msgspec import Struct, field

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NO_OFFSET, TopicPartition
from fencepost.client.errors import RETRIABLE
from fencepost.client.producer.batch import NO_PRODUCER, ProducerBatch, ProducerId
from fencepost.protocol.records import advance_sequence

_EPOCH_MAX = 2**15 - 1


class _PartitionSequences(Struct):
    producer: ProducerId = NO_PRODUCER
    next_sequence: int = 0
    acknowledged_sequence: int = 0
    """The sequence number after the last acknowledged record."""
    acknowledged_offset: int = NO_OFFSET
    batches: list[ProducerBatch] = field(default_factory=list)
    """Batches that have a sequence number and no outcome, in order."""


class Sequences:
    """The state of every partition under one producer ID. Only a coordinator can bump a transactional epoch."""

    def __init__(self, *, is_transactional: bool) -> None:
        self.producer = NO_PRODUCER
        self._is_transactional = is_transactional
        self._partitions: defaultdict[TopicPartition, _PartitionSequences] = defaultdict(_PartitionSequences)
        self._unresolved: dict[TopicPartition, int] = {}  # the sequence number after a batch that expired in a retry
        self._to_renumber: dict[TopicPartition, None] = {}

    @property
    def may_have_gap(self) -> bool:
        """Whether `resolve` has anything to do."""
        return bool(self._unresolved or self._to_renumber)

    def reset(self, producer: ProducerId) -> None:
        """Continue under an ID or epoch from a broker."""
        self.producer = producer
        if self._is_transactional:
            self._partitions.clear()
            self._unresolved.clear()

    def can_send(self, batch: ProducerBatch) -> bool:
        """Return whether the batch at the head of a partition's queue may be sent without reordering records."""
        state = self._partitions[batch.partition]
        if self.producer == NO_PRODUCER:
            return False
        if batch.sequence >= 0:
            return not state.batches or state.batches[0] is batch  # retries go one at a time
        is_in_old_epoch = state.producer != self.producer and bool(state.batches)
        return not is_in_old_epoch and batch.partition not in self._unresolved

    def assign(self, batch: ProducerBatch) -> None:
        """Number a batch before its first attempt."""
        state = self._partitions[batch.partition]
        if state.producer != self.producer:
            self._renumber(state)
        batch.set_sequence(self.producer, state.next_sequence)
        state.next_sequence = batch.next_sequence
        state.batches.append(batch)

    def replace(self, batch: ProducerBatch, parts: list[ProducerBatch]) -> None:
        """Track the parts of a split batch in its place, or stop tracking it if there are none."""
        batches = self._partitions[batch.partition].batches
        if batch in batches:
            index = batches.index(batch)
            batches[index : index + 1] = parts

    def on_success(self, batch: ProducerBatch, base_offset: int) -> None:
        """Note an acknowledgement."""
        state = self._partitions[batch.partition]
        if batch.producer == state.producer:
            state.acknowledged_sequence = max(state.acknowledged_sequence, batch.next_sequence)
        if base_offset >= 0:
            state.acknowledged_offset = max(state.acknowledged_offset, base_offset + batch.record_count - 1)
        if batch in state.batches:
            state.batches.remove(batch)

    def should_retry(self, batch: ProducerBatch, error: ErrorCode, log_start_offset: int) -> bool:
        """Return whether a batch can be retried after an error, and arrange for a new epoch if it needs one."""
        partition, state = batch.partition, self._partitions[batch.partition]
        if error == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER:
            gap_ends_at = self._unresolved.get(partition)
            if gap_ends_at is None and not self.follows_acknowledged(batch):
                return True  # an earlier batch is still being retried
            if not self._is_transactional and gap_ends_at in (None, batch.sequence):
                self._to_renumber[partition] = None  # the leader has lost records, or never got the expired ones
            return not self._is_transactional
        if error == ErrorCode.UNKNOWN_PRODUCER_ID:
            if log_start_offset < 0 or batch.was_renumbered:
                return True
            if not self._is_transactional:
                self._to_renumber[partition] = None
                return True
            if state.acknowledged_offset < log_start_offset:  # retention removed the producer's state
                self._renumber(state)
                return True
        return error in RETRIABLE

    def on_failure(self, batch: ProducerBatch, error: ErrorCode, *, is_rejected: bool) -> None:
        """Close the gap that a failed batch leaves. Unless it `is_rejected`, it may be in the log after all."""
        partition, state = batch.partition, self._partitions[batch.partition]
        self.replace(batch, [])
        if error == ErrorCode.UNKNOWN_PRODUCER_ID:
            del self._partitions[partition]
            self._unresolved.pop(partition, None)
        elif not self._is_transactional:
            if is_rejected or error == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER:
                self._to_renumber[partition] = None
        elif is_rejected:
            state.next_sequence = advance_sequence(state.next_sequence, -batch.record_count)
            for later in state.batches:
                if later.sequence >= batch.sequence:
                    later.set_sequence(later.producer, later.sequence - batch.record_count)
                    later.was_renumbered = True

    def follows_acknowledged(self, batch: ProducerBatch) -> bool:
        """Return whether a batch was sent with the sequence number after the last acknowledged one."""
        is_next = batch.sequence == self._partitions[batch.partition].acknowledged_sequence
        return is_next and not batch.was_renumbered

    def renumber_all(self) -> None:
        """Arrange for a new epoch in every partition. Call it while nothing is in flight."""
        self._to_renumber = dict.fromkeys(self._partitions)

    def mark_unresolved(self, batch: ProducerBatch) -> None:
        """Hold back new batches until it is known whether one that expired during its retries was written."""
        self._unresolved[batch.partition] = max(self._unresolved.get(batch.partition, 0), batch.next_sequence)

    def resolve(self) -> bool:
        """Bump the epoch if that is due. Return True if a transactional producer has a gap, and so must abort."""
        has_gap = False
        for partition in [partition for partition in self._unresolved if not self._partitions[partition].batches]:
            del self._unresolved[partition]
            state = self._partitions[partition]
            if state.next_sequence != state.acknowledged_sequence:  # a later acknowledgement would prove the write
                has_gap = True
                if not self._is_transactional:
                    self._to_renumber[partition] = None
        if self._to_renumber and self.producer != NO_PRODUCER:
            self._bump_epoch()
        return has_gap and self._is_transactional

    def _bump_epoch(self) -> None:
        if self.producer.epoch == _EPOCH_MAX:
            self.producer = NO_PRODUCER  # the partitions are renumbered once there is a new ID
            return
        self.producer = ProducerId(self.producer.id, self.producer.epoch + 1)
        for partition in self._to_renumber:
            self._renumber(self._partitions[partition])
            self._unresolved.pop(partition, None)
        self._to_renumber.clear()

    def _renumber(self, state: _PartitionSequences) -> None:
        state.producer, state.next_sequence, state.acknowledged_sequence = self.producer, 0, 0
        for batch in state.batches:
            batch.set_sequence(self.producer, state.next_sequence)
            batch.was_renumbered = True
            state.next_sequence = batch.next_sequence
