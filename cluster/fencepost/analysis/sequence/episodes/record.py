"""A record, from its Produce request to its acknowledgement or its loss.

If it waited, failed or was retried, the diagram also has what was in its way: earlier faults, changes of its partition,
and the setbacks of its producer.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from fencepost.analysis.account.of_partition import Partition
from fencepost.analysis.account.of_send import SendWait
from fencepost.analysis.logs.record_paths import RecordPath
from fencepost.analysis.outages.thresholds import DEGRADED_LATENCY_US, OUTAGE_US
from fencepost.analysis.sequence.circumstances import Circumstances, latest
from fencepost.analysis.sequence.conversation import Conversation, awaited
from fencepost.analysis.sequence.episodes.client_messages import (
    client_failures,
    is_setback,
    new_leaders,
)
from fencepost.analysis.sequence.episodes.episode import (
    FAULT_EVENTS,
    RESPONSE_US_MAX,
    Episode,
    Events,
    last_delivered,
    last_request,
    part_of,
    partition_of,
    some,
    truncating_fetch,
    with_responses,
)
from fencepost.analysis.sequence.episodes.record_title import record_title
from fencepost.analysis.sequence.faults import faults_in_the_way
from fencepost.analysis.sequence.followed_record import FollowedRecord, records_at
from fencepost.analysis.sequence.query import Query, QueryError, parse_record
from fencepost.analysis.sequence.sends import value_of
from fencepost.analysis.wording import span
from fencepost.base.ids import is_internal_topic
from fencepost.base.trace.events import (
    BatchAppended,
    LogTruncated,
    RecordAcknowledged,
    RecordFailed,
    RecordSent,
    RecordUnknown,
    Traced,
)
from fencepost.base.trace.selection import select
from fencepost.base.trace.transactions import TransactionStateChanged
from fencepost.protocol.capture.message import DELIVERED, GRPC, CapturedMessage

_REPLICATION_APIS = ("Fetch", "AlterPartition", "FollowMetadata")
_TRANSACTION_APIS = ("EndTxn", "InitProducerId")


def record_episode(conversation: Conversation, query: Query) -> Episode:
    """Return every record that had an offset. Raises QueryError."""
    partition, offset = parse_record(query.subject)
    records = records_at(conversation, partition, offset)
    if not records:
        raise QueryError(
            f"No write of {query.subject} was observed. Written: {_written(conversation, partition.topic)}."
        )
    return offset_episode(conversation, offset, records[0], records[1:])


def offset_episode(
    conversation: Conversation, offset: int, first: FollowedRecord, others: Sequence[FollowedRecord]
) -> Episode:
    """Return the episode of a record, with the bare writes of those that got its offset later."""
    circumstances = Circumstances(conversation, str(first.partition))
    title = record_title(first, circumstances)
    for other in others:
        copy = next(copy for copy in other.copies if copy.offset == offset)
        ending = ", which is lost" if copy.loss else ""
        title += f" {copy.append.node} stores another record at offset {offset}{ending}."
    return write_episode(
        title,
        [Write(conversation, record, circumstances, has_obstacles=record is first) for record in (first, *others)],
    )


def write_episode(title: str, writes: Sequence[Write]) -> Episode:
    """Return the episode of some writes to one partition. Its waits are those of the first."""
    last = writes[-1].record
    return Episode.of(
        title,
        [message for write in writes for message in write.messages],
        [traced for write in writes for traced in write.events],
        partition=str(last.partition),
        is_complete=all(copy.is_complete for copy in last.copies[-1:]),
        waiting_for=writes[0].waiting_for,
    )


class Write:
    """The messages and events of one record, until its producer has an outcome and its lost copies are removed."""

    def __init__(
        self,
        conversation: Conversation,
        record: FollowedRecord,
        circumstances: Circumstances,
        *,
        has_obstacles: bool = True,
    ) -> None:
        self.record = record
        self._conversation = conversation
        self._circumstances = circumstances
        self._partition = str(record.partition)
        self._outcome_us = _outcome_us(conversation, record)
        self._states = Partition(conversation.run, record.partition)
        self._send_wait = SendWait(self._states, record.producer, record.start_us, self._outcome_us)
        self._of_producer = self._producer_messages()
        self._attempts = with_responses(conversation, filter(self._carries_record, self._of_producer))
        self._failures: Events = []
        self.messages = list(self._attempts)
        self.events: Events = []
        self._end_us = self._outcome_us
        for copy in record.copies:
            self._add_copy(copy)
        if has_obstacles and self._is_troubled():
            self._add_obstacles()
        else:
            self.events += conversation.events(record.start_us, self._end_us, *FAULT_EVENTS)

    def _is_troubled(self) -> bool:
        """Whether the record was anything but stored once and promptly."""
        send, copies = self.record.send, self.record.copies
        is_stored_once = len(copies) == 1 and copies[0].loss is None
        follows_fault = latest(self._conversation.faults, self._outcome_us) is not None
        usual_us = DEGRADED_LATENCY_US if follows_fault else OUTAGE_US  # a producer's start takes a moment
        has_waited = self._outcome_us - self.record.start_us >= usual_us
        has_setback = any(is_setback(message, self._partition) for message in self.messages)
        return not is_stored_once or has_waited or has_setback or bool(send and send.has_failed)

    def _producer_messages(self) -> list[CapturedMessage]:
        record, start_us = self.record, self.record.start_us
        if record.send is None:
            if (produced := record.copies[0].produced) is None:
                return []
            start_us -= min(max(produced.age_ms, 0) * 1000 + DEGRADED_LATENCY_US, RESPONSE_US_MAX)
        end_us = max([self._outcome_us, *(copy.append.time_us for copy in record.copies)])
        if not record.copies:  # with acks=0, a send ends before its request arrives
            end_us += DEGRADED_LATENCY_US
        messages = list(self._conversation.messages.between(start_us, end_us, parties=(record.producer,)))
        if record.send is None and not any(map(self._carries_record, messages)):  # its timestamp is not its send time
            return last_request(self._conversation, record.copies[0].append, ("Produce",), self._carries_record)
        return messages

    def _carries_record(self, message: CapturedMessage) -> bool:
        if message.api != "Produce" or message.is_response:
            return False
        checksums = [copy.produced.checksum for copy in self.record.copies if copy.produced]
        for batch in part_of(message, self._partition).get("records") or ():
            sends = self._conversation.sends.in_batch(message.source, batch.get("first_value", ""), batch["count"])
            if batch["crc"] in checksums or self.record.send in sends:
                return True
        return False

    def _add_copy(self, path: RecordPath) -> None:
        conversation = self._conversation
        changes = path.events("appended", "replicated", "committed", "elected", "truncated", "missing")
        if path.loss is None:
            end_us = (path.acknowledgement or path.commit or conversation.trace[-1]).time_us
        else:
            changes.append(path.loss)
            end_us = max(traced.time_us for traced in changes)
        changes = [traced for traced in changes if traced.time_us <= end_us]
        self.events += changes
        self._end_us = max(self._end_us, end_us)
        replication = _replication_messages if conversation.has_fields else _coinciding_messages
        self.messages += replication(conversation, path, end_us)
        for truncated in select(changes, LogTruncated):
            self.messages += truncating_fetch(conversation, truncated)

    def _add_obstacles(self) -> None:
        conversation, record, start_us = self._conversation, self.record, self.record.start_us
        self._failures = client_failures(conversation, (record.producer,), start_us, self._outcome_us)
        self.messages += self._setbacks()
        decided_us = max([self._outcome_us, *(copy.loss.time_us for copy in record.copies if copy.loss)])
        parties = {record.producer, *self._circumstances.parties(start_us, decided_us)}
        faults = faults_in_the_way(conversation, start_us, self._end_us, parties, self.messages)
        first_us = min([start_us, *(traced.time_us for traced in faults)])
        self.events[:0] = [*faults, *self._circumstances.changes(first_us, decided_us), *self._failures]
        self.events += self._reports()
        if record.send and record.send.producer.transactional_id:  # a late EndTxn can end the next transaction
            earlier = list(conversation.messages.between(first_us, start_us, ("EndTxn",), (record.producer,)))
            finished = {message.request_id for message in earlier}
            self.messages += [message for message in earlier if not message.is_response and message.id not in finished][
                -1:
            ]

    def _setbacks(self) -> Iterator[CapturedMessage]:
        """Yield the producer's other messages that held the record up. Other batches do so only until it is sent."""
        pending = [
            message for message in self._of_producer if self.record.start_us < message.time_us <= self._outcome_us
        ]
        sent_us = (self._attempts[0].sent_us or self._attempts[0].time_us) if self._attempts else self._outcome_us
        was_queued = not self._attempts or sent_us - self.record.start_us >= DEGRADED_LATENCY_US
        for message in pending:
            is_in_the_way = message.api != "Produce" or (was_queued and message.time_us <= sent_us)
            if message.api in _TRANSACTION_APIS or (is_in_the_way and is_setback(message, self._partition)):
                yield message
        state = latest(self._circumstances.states, self.record.start_us)
        yield from new_leaders(pending, self._partition, state.event.leader if state else None)

    def _reports(self) -> Iterator[Traced]:
        """Yield the call of send, an outcome that no response shows, and the states of the record's transaction."""
        if (send := self.record.send) is None:
            return
        kinds = RecordSent, RecordFailed, RecordUnknown, RecordAcknowledged, TransactionStateChanged
        for traced in self._conversation.events(send.called_us, self._outcome_us, *kinds):
            event = traced.event
            if isinstance(event, TransactionStateChanged):
                if event.transactional_id == send.producer.transactional_id:
                    yield traced
            elif event.value == value_of(send) and not (isinstance(event, RecordAcknowledged) and event.offset >= 0):
                yield traced

    def waiting_for(self, time_us: int) -> str:
        """Describe what the record waits for at a time, or return an empty string."""
        if time_us < self.record.start_us:
            return ""
        if time_us > self._outcome_us:
            return awaited(self._states.any_wait, time_us)
        return awaited(self._send_wait, time_us) or self._undelivered(time_us)

    def _undelivered(self, time_us: int) -> str:
        """Describe the record's latest request or response, if that has not arrived. Only the messages show this."""
        sent = [message for message in self._attempts if (message.sent_us or message.time_us) <= time_us]
        last = max(sent, key=lambda message: (message.sent_us or 0, message.time_us), default=None)
        if last is None or (last.outcome == DELIVERED and last.time_us <= time_us):
            return ""
        return f"The {'response' if last.is_response else 'request'} has not reached {last.target}"


def _outcome_us(conversation: Conversation, record: FollowedRecord) -> int:
    """Return when the send ended. Without the producer's report, the brokers' last step stands for that."""
    if record.send is not None:
        return record.send.ended_us if record.send.outcome else conversation.trace[-1].time_us
    last = record.copies[-1]
    return (last.acknowledgement or last.commit or last.loss or conversation.trace[-1]).time_us


def _written(conversation: Conversation, wanted_topic: str) -> str:
    ranges: dict[str, tuple[int, int]] = {}
    for traced in select(conversation.trace, BatchAppended):
        batch = traced.event
        if batch.role == "leader" and (batch.topic == wanted_topic or not is_internal_topic(batch.topic)):
            first, end = ranges.get(partition_of(batch), (batch.base_offset, 0))
            ranges[partition_of(batch)] = min(first, batch.base_offset), max(end, batch.last_offset + 1)
    return some(f"{name}@{span(*offsets)}" for name, offsets in sorted(ranges.items()))


def _replication_messages(conversation: Conversation, path: RecordPath, end_us: int) -> Iterator[CapturedMessage]:
    """Yield the responses that carry the record, each receiver's next request, and changes of the ISR."""
    partition, epoch = partition_of(path.append.event), path.append.event.leader_epoch
    unconfirmed: set[str] = set()
    for message in conversation.messages.between(path.append.time_us, end_us, _REPLICATION_APIS):
        part = part_of(message, partition)
        if not part or message.protocol != GRPC:
            continue
        if message.api == "AlterPartition":
            yield message
        elif message.api == "FollowMetadata":
            if path.loss is None and message.target == (path.commit or path.append).node:
                yield message
        elif message.is_response:
            batches = [batch for batch in part["records"] if batch["leader_epoch"] == epoch]
            if any(batch["base_offset"] <= path.offset <= batch["last_offset"] for batch in batches):
                yield message
                if message.outcome == DELIVERED:
                    unconfirmed.add(message.target)
        elif message.source in unconfirmed and part.get("fetch_offset", -1) > path.offset:
            yield message
            if message.outcome == DELIVERED:
                unconfirmed.remove(message.source)


def _coinciding_messages(conversation: Conversation, path: RecordPath, end_us: int) -> Iterator[CapturedMessage]:
    """Without fields, a message belongs to the record if it is the last of its kind before one of its events."""

    def before(traced: Traced[Any], api: str, source: str = "") -> list[CapturedMessage]:
        if traced.time_us > end_us:
            return []
        if source:
            return last_request(conversation, traced, (api,), lambda message: message.source == source)
        return last_delivered(
            conversation, traced.time_us, (api,), lambda message: message.target == traced.node and message.is_response
        )

    if path.produced is not None:
        yield from before(path.append, "Produce", path.produced.client)
    for appended in path.events("replicated"):
        yield from before(appended, "Fetch")
    for follower, confirmation in path.confirmations.items():
        yield from before(confirmation, "Fetch", follower)
    if (sent := path.acknowledgement) is not None:
        for message in conversation.messages.between(sent.time_us, sent.time_us + RESPONSE_US_MAX, ("Produce",)):
            if (message.source, message.target, message.sent_us) == (sent.node, sent.event.client, sent.time_us):
                yield message
                break
