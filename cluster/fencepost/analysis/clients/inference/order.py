"""Find stored records of observed clients that a later record of the same producer overtook.

An idempotent producer numbers its batches. For any other, the order of sending is that in which brokers first saw the
records, so a record can be overtaken only after an attempt that failed. Its retry may be batched or compressed
differently, and is recognized by its content. Two batches are of one producer if they share a connection.

The trace has only the first record of a failed batch. A library retries the others right behind it, but an application
may resend them in any order, or never. So after such a failure, a record that seems new may be a resend. The same holds
after a reconnection, because records that failed while their producer was disconnected have reached no broker.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from msgspec import Struct

from fencepost.analysis.clients.inference.copies import StoredCopies, StoredCopy
from fencepost.analysis.clients.inference.final_logs import FinalLogs
from fencepost.analysis.clients.inference.repetitions import Repetitions
from fencepost.analysis.clients.ledger import LedgerBatch
from fencepost.analysis.clients.overtaken import Overtaken
from fencepost.analysis.cluster.retries import Match, compare
from fencepost.analysis.logs.attempts import Repetition
from fencepost.analysis.logs.batch import Attempt
from fencepost.analysis.logs.connections import ObservedConnection
from fencepost.analysis.logs.timeline import PartitionLog
from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown


class _BatchSlice(Struct, frozen=True):
    """Consecutive records of a stored batch. `repetition` is set if an earlier attempt to write them had failed.

    `is_assumed`: they only follow the resend of a failed batch's first record, as the rest of that batch would.
    """

    batch: LedgerBatch
    offsets: range
    repetition: Repetition | None
    is_assumed: bool

    @property
    def first_attempt(self) -> Attempt:
        """The first attempt to write these records."""
        return self.batch if self.repetition is None else self.repetition.earlier

    @property
    def is_resend(self) -> bool:
        return self.repetition is not None and self.repetition.kind == "resend"


class _Connections:
    """The connections over which one client ID has written to a partition.

    A producer abandons a connection whose requests are held up on the way. They may still arrive, after newer records
    on its next connection. The broker then sees two connections at once, as if there were two producers.
    """

    def __init__(self, batches: Iterable[LedgerBatch]) -> None:
        self._newest_timestamps: dict[ObservedConnection, int] = {}
        """The newest timestamp that each has carried."""
        for batch in batches:
            newest = self._newest_timestamps.get(batch.connection, -1)
            self._newest_timestamps[batch.connection] = max(newest, batch.event.first_timestamp)

    def may_be_abandoned(self, connection: ObservedConnection, ahead: LedgerBatch) -> bool:
        """Whether the producer of `ahead` may have used `connection` earlier, and given up on it before that batch.

        Three things must hold. It is another connection, which had been opened by the time that `ahead` arrived. It
        goes to a broker that had led the partition by then, since a producer writes only to leaders. And none of its
        batches is newer than `ahead`, which would show that it was still in use.
        """
        is_older = connection.opened_us <= ahead.arrived_us and connection is not ahead.connection
        had_led = any(
            leader.node == connection.node and leader.began_us <= ahead.arrived_us for leader in ahead.log.leaders
        )
        has_newer_records = self._newest_timestamps.get(connection, -1) > ahead.event.first_timestamp
        return is_older and had_led and not has_newer_records

    def is_other_producer(self, connection: ObservedConnection, other: ObservedConnection, ahead: LedgerBatch) -> bool:
        """Whether a connection cannot belong to the producer that sent a batch over the `other`."""
        if connection.is_on_other_host(other):
            return True
        return connection.is_other_instance(other) and not self.may_be_abandoned(connection, ahead)


class _Attempts:
    """One client ID's attempts to write to one partition."""

    def __init__(self) -> None:
        self.stored: list[LedgerBatch] = []
        self.failed: list[Attempt] = []
        self.first_used_us: dict[ObservedConnection, int] = {}


def _sending_order(attempt: Attempt) -> tuple[int, int]:
    """Return a sort key for the order of sending: when a broker saw an attempt, and then its timestamp."""
    return attempt.arrived_us, attempt.event.first_timestamp


def overtaken_records(logs: FinalLogs, streams: Container[tuple[str, TopicPartition]]) -> Iterator[Overtaken]:
    """Yield every pair of batches that is, or may be, out of order, for some client IDs and partitions.

    A stream is the writes of one client ID to one partition. Its failed attempts are the rejected batches, and those
    that an election dropped before they were acknowledged.
    """
    by_stream: defaultdict[tuple[str, TopicPartition], _Attempts] = defaultdict(_Attempts)
    with_stored_batches: dict[tuple[str, TopicPartition], _Attempts] = {}
    for batch in logs.observed:
        stream = batch.event.client, batch.log.key
        attempts = by_stream[stream]
        attempts.first_used_us.setdefault(batch.connection, batch.arrived_us)
        if logs.ledger.transactions.is_visible(batch):
            attempts.stored.append(batch)
            with_stored_batches[stream] = attempts
        elif batch.acknowledged_us is None and not batch.survives:
            attempts.failed.append(batch)
    for rejection in logs.ledger.writes.rejections:
        if rejection.arrived_us >= logs.since_us:
            event = rejection.event
            attempts = by_stream[event.client, TopicPartition(event.topic, event.partition)]
            attempts.failed.append(rejection)
            attempts.first_used_us.setdefault(rejection.connection, rejection.arrived_us)
    for stream, attempts in with_stored_batches.items():
        if stream in streams:
            yield from _overtaken_in_stream(logs, attempts)


def _overtaken_in_stream(logs: FinalLogs, attempts: _Attempts) -> Iterator[Overtaken]:
    """Yield the records of one client ID and partition that are stored after records that were sent later.

    There are three kinds of evidence, strongest first: sequence numbers, an earlier attempt that failed, and
    timestamps.
    """
    batches = attempts.stored
    yield from _overtaken_by_sequence(batches)

    copies = StoredCopies(batches if attempts.failed else (), logs.records)
    copy_of = {attempt: copies.find(attempt) for attempt in sorted(attempts.failed, key=_sending_order)}
    slices = _split_by_first_attempt(batches, filter(None, copy_of.values()))
    with_unrecognizable_records = [attempt for attempt, copy in copy_of.items() if _has_untraced_records(attempt, copy)]
    connections = _Connections(batches)
    after_reconnection = _failed_after_reconnection(copy_of, batches, attempts.first_used_us)
    by_failed_attempt = list(
        _overtaken_after_failure(slices, with_unrecognizable_records, after_reconnection, connections)
    )
    yield from by_failed_attempt

    already_found = {(pair.batch, pair.offsets) for pair in by_failed_attempt}
    by_timestamp = _overtaken_by_timestamp(slices, attempts.first_used_us, connections, logs.ledger.repetitions)
    yield from (pair for pair in by_timestamp if (pair.batch, pair.offsets) not in already_found)


def _overtaken_by_sequence(batches: Sequence[LedgerBatch]) -> Iterator[Overtaken]:
    """Yield each batch of an idempotent producer that is stored after one with a higher sequence number."""
    highest: dict[tuple[PartitionLog, int, int], LedgerBatch] = {}
    for batch in batches:
        event = batch.event
        if event.producer_id < 0:  # it is not idempotent
            continue
        producer = batch.log, event.producer_id, event.producer_epoch
        overtaker = highest.setdefault(producer, batch)
        if event.base_sequence >= overtaker.event.base_sequence:
            highest[producer] = batch
        else:
            yield Overtaken(batch, batch.offsets, overtaker, overtaker.offsets)


def _has_untraced_records(failed: Attempt, copy: StoredCopy | None) -> bool:
    """Whether a failed batch has records whose copies cannot be recognized, because no library retried it."""
    return failed.event.count > 1 and (copy is None or copy.repetition.kind == "resend")


def _failed_after_reconnection(
    failed: Iterable[Attempt], stored: Sequence[LedgerBatch], first_used_us: Mapping[ObservedConnection, int]
) -> set[Attempt]:
    """Return the attempts that failed just after their client had reconnected.

    Such an attempt came over a connection other than the client's first, and no later than the first stored batch of
    that connection. While the producer was disconnected, other records may have failed without reaching any broker. The
    trace lacks those, so the order of the resends that follow such an attempt is uncertain.
    """
    first_connection_us = min(first_used_us.values())
    first_stored_us = {batch.connection: batch.arrived_us for batch in reversed(stored)}  # the earliest one wins
    over_later_connections = (attempt for attempt in failed if first_used_us[attempt.connection] > first_connection_us)
    return {
        attempt
        for attempt in over_later_connections
        if attempt.arrived_us <= first_stored_us.get(attempt.connection, attempt.arrived_us)
    }


class _Source(NamedTuple):
    """The failed attempt that a stored record repeats, if any. `_BatchSlice` explains the fields."""

    repetition: Repetition | None = None
    is_assumed: bool = False


def _split_by_first_attempt(batches: Sequence[LedgerBatch], copies: Iterable[StoredCopy]) -> list[_BatchSlice]:
    """Split stored batches into slices whose records all had the same first attempt."""
    sources = _sources(batches, copies)
    parts: list[_BatchSlice] = []
    for batch in batches:
        by_offset, start = sources.get(batch, {}), batch.event.base_offset
        boundaries = []
        if by_offset:
            boundaries = [offset for offset in batch.offsets[1:] if by_offset.get(offset) != by_offset.get(offset - 1)]
        for end in (*boundaries, batch.offsets.stop):
            source = by_offset.get(start, _Source())
            parts.append(_BatchSlice(batch, range(start, end), source.repetition, source.is_assumed))
            start = end
    return parts


def _sources(batches: Sequence[LedgerBatch], copies: Iterable[StoredCopy]) -> dict[LedgerBatch, dict[int, _Source]]:
    """Return the failed attempt behind each stored record that had one, by batch and offset.

    If several attempts fit, the first one counts, but one that was recognized replaces one that was only assumed.

    Only a failed batch's first record is recognized by its content. An application may resend the others in any order,
    so it is only assumed that they follow it.
    """
    sources: defaultdict[LedgerBatch, dict[int, _Source]] = defaultdict(dict)
    for copy in copies:
        for number, (batch, offset) in enumerate(_stored_positions(batches, copy)):
            is_assumed = number > 0 and copy.repetition.kind == "resend"
            earlier_source = sources[batch].get(offset)
            if earlier_source is None or (earlier_source.is_assumed and not is_assumed):
                sources[batch][offset] = _Source(copy.repetition, is_assumed)
    return sources


def _stored_positions(batches: Sequence[LedgerBatch], copy: StoredCopy) -> Iterator[tuple[LedgerBatch, int]]:
    """Yield the batch and offset at which each record of a failed attempt was probably stored later.

    Only the attempt's first record can be recognized. `copy` says where that one is: at `copy.offset`, in the batch
    with the index `copy.number`. The others are assumed to follow it directly. A retry may have split them over several
    batches, so this goes on through the next batches for as long as they came over the same connection.
    """
    failed = copy.repetition.earlier.event
    connection = batches[copy.number].connection
    remaining = failed.count
    for batch in batches[copy.number : copy.number + remaining]:  # each batch has at least one record
        if batch.connection is not connection:
            return
        first = max(batch.event.base_offset, copy.offset)
        offsets = range(first, min(first + remaining, batch.offsets.stop))
        yield from ((batch, offset) for offset in offsets)
        remaining -= len(offsets)
        is_whole_retry = compare(batch.event, failed) is Match.CHECKSUM
        if not remaining or is_whole_retry:
            return


def _overtaken_after_failure(
    parts: Sequence[_BatchSlice],
    untraced: Sequence[Attempt],
    after_reconnection: Container[Attempt],
    connections: _Connections,
) -> Iterator[Overtaken]:
    """Yield the retried or resent records that are stored behind records first sent after their failed attempt.

    `untraced` are the failed attempts whose records cannot all be recognized, and `after_reconnection` those before
    which others may have failed without reaching a broker. In both cases, a record that seems newer may be the resend
    of an older one, so the pair is uncertain. A slice `is_assumed` if only its place in the log links it to a failed
    batch.
    """
    for number, late in enumerate(parts):
        # Skip a slice without a certain failed attempt, and one whose sequence numbers already show its order.
        if late.repetition is None or late.is_assumed or _has_kept_sequence(late):
            continue
        follows_untraced = late.is_resend and any(
            _sending_order(attempt) < _sending_order(late.first_attempt) for attempt in untraced
        )
        follows_disconnection = late.is_resend and late.first_attempt in after_reconnection
        # Go back through the slices that are stored before this one, as far as the time of its failed attempt.
        for earlier in reversed(range(number)):
            ahead = parts[earlier]
            if ahead.batch.appended_us < late.first_attempt.arrived_us:
                break
            was_seen_later = _sending_order(ahead.first_attempt) > _sending_order(late.first_attempt)
            # An older record that a broker sees later is the retry of a request that was lost on the way.
            is_older = 0 <= ahead.first_attempt.event.first_timestamp < late.first_attempt.event.first_timestamp
            if ahead.batch.log is late.batch.log and was_seen_later and not is_older:
                is_unrecognized = ahead.repetition is None or ahead.is_assumed
                may_be_resend = (follows_untraced and is_unrecognized) or follows_disconnection
                yield from _overtaken_if_one_producer(late, ahead, connections, may_be_resend=may_be_resend)


def _has_kept_sequence(part: _BatchSlice) -> bool:
    """Whether an idempotent producer retried these records in the same epoch.

    They then keep their sequence numbers, and `_overtaken_by_sequence` checks them.
    """
    failed, stored = part.first_attempt.event, part.batch.event
    is_same_epoch = (failed.producer_id, failed.producer_epoch) == (stored.producer_id, stored.producer_epoch)
    return stored.producer_id >= 0 and is_same_epoch and not part.is_resend


def _overtaken_if_one_producer(
    late: _BatchSlice, ahead: _BatchSlice, connections: _Connections, *, may_be_resend: bool
) -> Iterator[Overtaken]:
    """Yield that `ahead` has overtaken `late`, unless different producers sent them.

    Order is guaranteed only within one producer, but several producers may use one client ID. If both slices used the
    same connection, it is one producer. Otherwise nothing proves that, so the result is uncertain or is left out. With
    `may_be_resend`, `ahead` may itself repeat an even older record, which also makes it uncertain.
    """
    overtaken = Overtaken(late.batch, late.offsets, ahead.batch, ahead.offsets, repetition=late.repetition)
    place = f"{late.batch.log.key}@{late.offsets[0]}"
    if may_be_resend:
        reason = f"{place} was overtaken by @{ahead.offsets[0]}, unless that was resent from an earlier failed batch"
        overtaken = replace(overtaken, uncertainty=reason)

    # A retry comes from the same producer as the failed attempt, so both of their connections count. A resend may
    # come from a restarted application that begins again at an earlier record, so only the attempt's connection does.
    late_connections = (
        {late.first_attempt.connection} if late.is_resend else {late.first_attempt.connection, late.batch.connection}
    )
    ahead_connections = {ahead.first_attempt.connection, ahead.batch.connection}
    if late_connections & ahead_connections:
        yield overtaken
        return
    if late.is_resend:
        return
    are_two_producers = any(
        connections.is_other_producer(connection, other, ahead.batch)
        for connection in late_connections
        for other in ahead_connections
    )
    if not are_two_producers:
        reason = f"{place} may have been overtaken, unless several producers are named {shown(late.batch.event.client)}"
        yield replace(overtaken, uncertainty=reason)


def _overtaken_by_timestamp(
    parts: Sequence[_BatchSlice],
    first_used_us: Mapping[ObservedConnection, int],
    connections: _Connections,
    repetitions: Repetitions,
) -> Iterator[Overtaken]:
    """Yield, as uncertain, the records that are stored after newer ones once their producer has reconnected.

    No broker saw a request that was lost or delayed on the way, so the old timestamp is the only sign of it.
    """
    # `first_used_us` has the time of each connection's first request. A single connection preserves the order.
    if len(first_used_us) < 2:
        return
    second_connection_us = sorted(first_used_us.values())[1]
    # Compare each part only with the two newest of each connection, because listing every pair would take quadratic
    # time. One of them is reported as the overtaker, and the other shows whether there are more.
    newest: defaultdict[ObservedConnection, list[_BatchSlice]] = defaultdict(list)
    latest_timestamp = -1
    for part in _distinct_without_idempotence(parts):
        batch, timestamp = part.batch, part.batch.event.first_timestamp
        if timestamp <= latest_timestamp and second_connection_us <= batch.arrived_us:
            # Only a fault holds up a request for so long that its producer moves to another connection. Without a
            # fault, the batch is therefore compared only with those of its own connection.
            had_fault = repetitions.had_fault(batch, batch.connection.opened_us)
            candidates_by_connection = newest.values() if had_fault else [newest[batch.connection]]
            for candidates in candidates_by_connection:
                newer = [candidate for candidate in candidates if _may_be_newer(candidate.batch, batch, connections)]
                if newer:
                    yield _possibly_delayed(part, newer)
        latest_timestamp = max(latest_timestamp, timestamp)
        by_age = sorted((*newest[batch.connection], part), key=lambda kept: kept.batch.event.first_timestamp)
        newest[batch.connection] = by_age[-2:]


def _distinct_without_idempotence(parts: Sequence[_BatchSlice]) -> Iterator[_BatchSlice]:
    """Yield the first slice of each batch that has no sequence numbers, because its producer is not idempotent.

    A batch is left out if it repeats one that is stored before it. Such a copy has an old timestamp, but it is a
    duplicate, and not a late record.
    """
    seen: set[tuple[int, int, int]] = set()
    for part in parts:
        event = part.batch.event
        first_record_crc = event.first_record
        is_compressed = first_record_crc < 0  # its records are not traced, so the checksum of the batch identifies it
        identity = event.first_timestamp, first_record_crc, event.checksum if is_compressed else 0
        is_idempotent = event.producer_id >= 0
        if not is_idempotent and identity not in seen:
            seen.add(identity)
            yield part


def _possibly_delayed(late: _BatchSlice, newer: Sequence[_BatchSlice]) -> Overtaken:
    """Return that `late` may have been overtaken, because the request that carried it may have been lost or delayed.

    `newer` are the slices that are stored before it, but may have been sent after it. The result names only the last of
    them, and notes whether there are others.
    """
    place, ahead = f"{late.batch.log.key}@{late.offsets[0]}", newer[-1]
    reason = f"{place} may have been sent before @{ahead.offsets[0]}, in a lost or delayed request"
    return Overtaken(
        late.batch, late.offsets, ahead.batch, ahead.offsets, uncertainty=reason, has_other_overtakers=len(newer) > 1
    )


def _may_be_newer(ahead: LedgerBatch, late: LedgerBatch, connections: _Connections) -> bool:
    """Whether `ahead`, which is stored before `late`, may have been sent after it by the same producer.

    That is so if `ahead` has the newer timestamp. Whatever the timestamps, it is also so if `late` came over a
    connection that the producer may have abandoned before it sent `ahead`.
    """
    if ahead.log is not late.log or connections.is_other_producer(late.connection, ahead.connection, ahead):
        return False
    has_newer_timestamp = late.event.first_timestamp < ahead.event.first_timestamp
    return has_newer_timestamp or connections.may_be_abandoned(late.connection, ahead)
