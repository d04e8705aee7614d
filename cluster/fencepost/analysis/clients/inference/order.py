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
    def first(self) -> Attempt:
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
        self._timestamps: dict[ObservedConnection, int] = {}
        for batch in batches:
            newest = self._timestamps.get(batch.connection, -1)
            self._timestamps[batch.connection] = max(newest, batch.event.first_timestamp)

    def may_be_abandoned(self, connection: ObservedConnection, ahead: LedgerBatch) -> bool:
        """Whether a connection reached a leader before a batch did, and has carried no newer records."""
        is_older = connection.opened_us <= ahead.arrived_us and connection is not ahead.connection
        had_led = any(
            leader.node == connection.node and leader.began_us <= ahead.arrived_us for leader in ahead.log.leaders
        )
        return is_older and had_led and self._timestamps.get(connection, -1) <= ahead.event.first_timestamp

    def is_other_producer(self, connection: ObservedConnection, other: ObservedConnection, ahead: LedgerBatch) -> bool:
        """Whether a connection cannot belong to the producer that sent a batch over the `other`."""
        if connection.is_on_other_host(other):
            return True
        return connection.is_other_instance(other) and not self.may_be_abandoned(connection, ahead)


def _rank(attempt: Attempt) -> tuple[int, int]:
    return attempt.arrived_us, attempt.event.first_timestamp


def overtaken_records(logs: FinalLogs, streams: Container[tuple[str, TopicPartition]]) -> Iterator[Overtaken]:
    """Yield every pair of batches that is, or may be, out of order, for some client IDs and partitions."""
    writes, transactions = logs.ledger.writes, logs.ledger.transactions
    stored: defaultdict[tuple[str, TopicPartition], list[LedgerBatch]] = defaultdict(list)
    failed: defaultdict[tuple[str, TopicPartition], list[Attempt]] = defaultdict(list)
    first_used_us: defaultdict[tuple[str, TopicPartition], dict[ObservedConnection, int]] = defaultdict(dict)
    for batch in logs.observed:
        key = batch.event.client, batch.log.key
        first_used_us[key].setdefault(batch.connection, batch.arrived_us)
        if transactions.is_visible(batch):
            stored[key].append(batch)
        elif batch.acknowledged_us is None and not batch.survives:
            failed[key].append(batch)
    for rejection in writes.rejections:
        if rejection.arrived_us >= logs.since_us:
            key = rejection.event.client, TopicPartition(rejection.event.topic, rejection.event.partition)
            failed[key].append(rejection)
            first_used_us[key].setdefault(rejection.connection, rejection.arrived_us)
    for key, batches in stored.items():
        if key not in streams:
            continue
        yield from _by_sequence(batches)
        copies = StoredCopies(batches if failed[key] else (), logs.records)
        found = {attempt: copies.find(attempt) for attempt in sorted(failed[key], key=_rank)}
        parts = _parts(batches, filter(None, found.values()))
        untraced = [attempt for attempt, copy in found.items() if _has_untraced_records(attempt, copy)]
        connections = _Connections(batches)
        after_reconnection = _after_reconnection(found, batches, first_used_us[key])
        retried = list(_by_attempt(parts, untraced, after_reconnection, connections))
        yield from retried
        known = {(pair.batch, pair.offsets) for pair in retried}
        older = _by_timestamp(parts, first_used_us[key], connections, logs.ledger.repetitions)
        yield from (pair for pair in older if (pair.batch, pair.offsets) not in known)


def _by_sequence(batches: Sequence[LedgerBatch]) -> Iterator[Overtaken]:
    latest: dict[tuple[object, ...], LedgerBatch] = {}
    for batch in batches:
        event = batch.event
        if event.producer_id >= 0:
            overtaker = latest.setdefault(key := (batch.log, event.producer_id, event.producer_epoch), batch)
            if event.base_sequence >= overtaker.event.base_sequence:
                latest[key] = batch
            else:
                yield Overtaken(batch, batch.offsets, overtaker, overtaker.offsets)


def _has_untraced_records(failed: Attempt, copy: StoredCopy | None) -> bool:
    """Whether a failed batch has records whose copies cannot be recognized, because no library retried it."""
    return failed.event.count > 1 and (copy is None or copy.repetition.kind == "resend")


def _after_reconnection(
    failed: Iterable[Attempt], stored: Sequence[LedgerBatch], first_used_us: Mapping[ObservedConnection, int]
) -> set[Attempt]:
    """Return the failed attempts that came over a later connection, before any of its batches was stored."""
    began_us = min(first_used_us.values())
    first_stored_us = {batch.connection: batch.arrived_us for batch in reversed(stored)}
    later = (attempt for attempt in failed if first_used_us[attempt.connection] > began_us)
    return {
        attempt
        for attempt in later
        if attempt.arrived_us <= first_stored_us.get(attempt.connection, attempt.arrived_us)
    }


def _parts(batches: Sequence[LedgerBatch], copies: Iterable[StoredCopy]) -> list[_BatchSlice]:
    """Split stored batches by the first attempt of their records."""
    first: defaultdict[LedgerBatch, dict[int, tuple[Repetition, bool]]] = defaultdict(dict)
    for copy in copies:
        for number, (batch, offset) in enumerate(_positions(batches, copy)):
            is_assumed = number > 0 and copy.repetition.kind == "resend"
            _, was_assumed = first[batch].setdefault(offset, (copy.repetition, is_assumed))
            if was_assumed and not is_assumed:
                first[batch][offset] = copy.repetition, False
    parts: list[_BatchSlice] = []
    for batch in batches:
        known, start = first.get(batch, {}), batch.event.base_offset
        changes = [at for at in batch.offsets[1:] if known.get(at) != known.get(at - 1)] if known else []
        for end in (*changes, batch.offsets.stop):
            parts.append(_BatchSlice(batch, range(start, end), *known.get(start, (None, False))))
            start = end
    return parts


def _positions(batches: Sequence[LedgerBatch], copy: StoredCopy) -> Iterator[tuple[LedgerBatch, int]]:
    """Yield where the records of a failed attempt are, if they were stored in a row. A retry may have split them."""
    failed = copy.repetition.earlier.event
    remaining = failed.count
    for batch in batches[copy.number : copy.number + remaining]:
        if batch.connection is not batches[copy.number].connection:
            return
        taken = batch.offsets[max(0, copy.offset - batch.event.base_offset) :][:remaining]
        yield from ((batch, offset) for offset in taken)
        remaining -= len(taken)
        if not remaining or compare(batch.event, failed) is Match.CHECKSUM:
            return


def _by_attempt(
    parts: Sequence[_BatchSlice],
    untraced: Sequence[Attempt],
    after_reconnection: Container[Attempt],
    connections: _Connections,
) -> Iterator[Overtaken]:
    """Find the records that overtook a failed attempt. `untraced` are the attempts with unrecognizable records."""
    for number, late in enumerate(parts):
        failed, stored = late.first.event, late.batch.event
        numbering = (failed.producer_id, failed.producer_epoch), (stored.producer_id, stored.producer_epoch)
        is_in_sequence = stored.producer_id >= 0 and numbering[0] == numbering[1] and not late.is_resend
        if late.repetition is None or late.is_assumed or is_in_sequence:
            continue
        follows_untraced = late.is_resend and any(_rank(attempt) < _rank(late.first) for attempt in untraced)
        for earlier in range(number - 1, -1, -1):
            ahead = parts[earlier]
            if ahead.batch.appended_us < late.first.arrived_us:
                break
            # An older record that a broker sees later is the retry of a request that was lost on the way.
            is_older = 0 <= ahead.first.event.first_timestamp < failed.first_timestamp
            if ahead.batch.log is late.batch.log and _rank(ahead.first) > _rank(late.first) and not is_older:
                may_be_resend = follows_untraced and (ahead.repetition is None or ahead.is_assumed)
                may_be_resend |= late.is_resend and late.first in after_reconnection
                yield from _of_one_producer(late, ahead, connections, may_be_resend=may_be_resend)


def _of_one_producer(
    late: _BatchSlice, ahead: _BatchSlice, connections: _Connections, *, may_be_resend: bool
) -> Iterator[Overtaken]:
    overtaken = Overtaken(late.batch, late.offsets, ahead.batch, ahead.offsets, repetition=late.repetition)
    place = f"{late.batch.log.key}@{late.offsets[0]}"
    if may_be_resend:
        uncertainty = (
            f"{place} was overtaken by @{ahead.offsets[0]}, unless that was resent from an earlier failed batch"
        )
        overtaken = replace(overtaken, uncertainty=uncertainty)
    # A resend on another connection may come from a successor, which starts again from an earlier record.
    own = {late.first.connection} if late.is_resend else {late.first.connection, late.batch.connection}
    others = {ahead.first.connection, ahead.batch.connection}
    if own & others:
        yield overtaken
    elif not late.is_resend and not any(
        connections.is_other_producer(connection, other, ahead.batch) for connection in own for other in others
    ):
        client = shown(late.batch.event.client)
        yield replace(
            overtaken, uncertainty=f"{place} may have been overtaken, unless several producers are named {client}"
        )


def _by_timestamp(
    parts: Sequence[_BatchSlice],
    first_used_us: Mapping[ObservedConnection, int],
    connections: _Connections,
    repetitions: Repetitions,
) -> Iterator[Overtaken]:
    """Detect possible retries by timestamp. After a reconnection, it is the only sign of a lost or delayed request."""
    if len(first_used_us) < 2:
        return
    reconnected_us = sorted(first_used_us.values())[1]
    # The two newest parts of each connection. Listing every pair would take quadratic time.
    newest: defaultdict[ObservedConnection, list[_BatchSlice]] = defaultdict(list)
    latest_timestamp = -1
    seen: set[tuple[int, int, int]] = set()
    for part in parts:
        batch, timestamp = part.batch, part.batch.event.first_timestamp
        identity = timestamp, batch.event.first_record, batch.event.checksum if batch.event.first_record < 0 else 0
        if batch.event.producer_id >= 0 or identity in seen:
            continue
        seen.add(identity)
        if timestamp <= latest_timestamp and reconnected_us <= batch.arrived_us:
            # Only a fault holds up a request for so long that its producer moves to another connection.
            had_fault = repetitions.had_fault(batch, batch.connection.opened_us)
            for candidates in newest.values() if had_fault else [newest[batch.connection]]:
                if newer := [
                    candidate for candidate in candidates if _may_be_newer(candidate.batch, batch, connections)
                ]:
                    place, ahead = f"{batch.log.key}@{part.offsets[0]}", newer[-1]
                    uncertainty = f"{place} may have been sent before @{ahead.offsets[0]}, in a lost or delayed request"
                    yield Overtaken(
                        batch,
                        part.offsets,
                        ahead.batch,
                        ahead.offsets,
                        uncertainty,
                        has_other_overtakers=len(newer) > 1,
                    )
        latest_timestamp = max(latest_timestamp, timestamp)
        own = newest[batch.connection]
        own[:] = sorted((*own, part), key=lambda kept: kept.batch.event.first_timestamp)[-2:]


def _may_be_newer(ahead: LedgerBatch, late: LedgerBatch, connections: _Connections) -> bool:
    """Whether the producer of a batch may have sent, after it, one that is stored before it."""
    if ahead.log is not late.log or connections.is_other_producer(late.connection, ahead.connection, ahead):
        return False
    is_older = late.event.first_timestamp < ahead.event.first_timestamp
    return is_older or connections.may_be_abandoned(late.connection, ahead)
