"""Joins a producer's send with each copy of its record that a leader appended."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from fencepost.analysis.clients.model import Send
from fencepost.analysis.logs.record_paths import RecordPath, record_paths
from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.sends import value_of
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import ProduceAppended
from fencepost.base.trace.selection import select


@dataclass(frozen=True, slots=True)
class FollowedRecord:
    """It has no `send` unless a built-in producer sent it, and no `copies` if no leader appended it."""

    partition: TopicPartition
    send: Send | None
    copies: list[RecordPath]

    @property
    def name(self) -> str:
        """Its first position, or else its value."""
        if self.copies:
            return f"{self.partition}@{self.copies[0].offset}"
        assert self.send is not None
        return value_of(self.send)

    @property
    def producer(self) -> str:
        """Its client ID, which is empty for a record that a broker wrote."""
        produced = self.copies[0].produced if self.copies else None
        return produced.client if produced else self.send.producer.name if self.send else ""

    @property
    def start_us(self) -> int:
        """When it was sent, or else when it was first appended."""
        return self.send.called_us if self.send else self.copies[0].append.time_us


def records_at(conversation: Conversation, partition: TopicPartition, offset: int) -> list[FollowedRecord]:
    """Return the different records that had an offset, oldest first."""
    paths = record_paths(conversation.trace, partition, offset)
    records: list[FollowedRecord] = []
    for path in paths:
        if any(path in record.copies for record in records):
            continue
        copies = []
        for batch in _batches(conversation, partition):
            if (copy_offset := path.offset_in(batch)) is not None:
                there = paths if copy_offset == offset else record_paths(conversation.trace, partition, copy_offset)
                copies += [copy for copy in there if copy.produced == batch]
        records.append(FollowedRecord(partition, _send_of(conversation, partition, copies), copies or [path]))
    return records


def record_of(conversation: Conversation, send: Send) -> FollowedRecord:
    """Return the record of a send."""
    for offset in _offsets_of(conversation, send):
        for record in records_at(conversation, send.partition, offset):
            if record.send is send:
                return record
    return FollowedRecord(send.partition, send, [])


def _batches(conversation: Conversation, partition: TopicPartition) -> Iterator[ProduceAppended]:
    batches = (traced.event for traced in select(conversation.trace, ProduceAppended))
    return (batch for batch in batches if (batch.topic, batch.partition) == partition)


def _offsets_of(conversation: Conversation, send: Send) -> Iterator[int]:
    if send.offset >= 0:
        yield send.offset
    for batch in _batches(conversation, send.partition):
        if send in (sends := conversation.sends.in_batch(batch.client, batch.value, batch.count)):
            yield batch.base_offset + sends.index(send)


def _send_of(conversation: Conversation, partition: TopicPartition, copies: list[RecordPath]) -> Send | None:
    """Find a record's send by its position in its batch, or else by the offset that a client reported."""
    for copy in copies:
        if batch := copy.produced:
            sends = conversation.sends.in_batch(batch.client, batch.value, batch.count)
            if len(sends) == batch.count:
                return sends[copy.offset - batch.base_offset]
    for send in conversation.sends.by_value.values():
        for copy in copies:
            if send.offset == copy.offset and send.partition == partition and _was_reported_for(send, copy):
                return send
    return None


def _was_reported_for(send: Send, copy: RecordPath) -> bool:
    """Whether a send's offset refers to this record, and not to another that had the offset before or after it."""
    if send.queued_us > copy.append.time_us:
        return False
    if copy.produced is None or copy.produced.client != send.producer.name:
        return False
    if send.is_acknowledged and copy.produced.acks != 0:
        return any(
            completion.event.is_acknowledged and completion.time_us <= send.ended_us
            for completion in copy.events("completed")
        )
    return copy.loss is None  # a consumer reported the offset
