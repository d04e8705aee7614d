"""Find stored records of observed clients that a later record of the same producer overtook.

An idempotent producer numbers its batches. For any other, the order of sending is that in which brokers first saw the
records, so a record can be overtaken only after an attempt that failed. Its retry may be batched or compressed
differently, and is recognized by its content. Two batches are of one producer if they share a connection.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from zlib import crc32

from fencepost.analysis.checks.accounts.logs import batch_doubt, batch_finding
from fencepost.analysis.checks.evidence import Evidence
from fencepost.analysis.model.ledger import LedgerBatch
from fencepost.analysis.model.ledger.connections import ObservedConnection
from fencepost.analysis.model.observed_clients import is_same_attempt
from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted


@dataclass(frozen=True, slots=True)
class Overtaken:
    """Records of `batch` were sent before records of `overtaker` but stored after them. `doubt` is set if uncertain."""

    batch: LedgerBatch
    offsets: range
    overtaker: LedgerBatch
    overtaker_offsets: range
    doubt: str = ""


@dataclass(frozen=True, slots=True)
class _WriteAttempt:
    time_us: int
    event: ProduceAppended | ProduceCompleted
    connection: ObservedConnection
    is_resend: bool = False
    """The application, and not its client library, sent the records again."""

    @property
    def rank(self) -> tuple[int, int]:
        return self.time_us, self.event.first_timestamp


@dataclass(frozen=True, slots=True)
class _BatchSlice:
    """Consecutive records of a stored batch, and the first attempt to write them."""

    batch: LedgerBatch
    offsets: range
    first: _WriteAttempt

    @property
    def is_retried(self) -> bool:
        return self.first.event is not self.batch.event


def find_reordering(evidence: Evidence) -> None:
    """Add a finding or a doubt for each batch that was overtaken."""
    reported: set[LedgerBatch] = set()
    for late in overtaken_records(evidence):
        if late.doubt:
            evidence.findings.doubt("nonmonotonic-send", batch_doubt(evidence, late.doubt, late.batch))
        elif late.batch not in reported:
            reported.add(late.batch)
            early, previous = late.overtaker_offsets[0], late.offsets[0]
            client = shown(late.batch.event.client)
            message = f"{client} sent {late.batch.log.key}@{early} after @{previous}, which it overtook"
            finding = batch_finding(evidence, "nonmonotonic-send", message, late.overtaker, [early])
            evidence.findings.add(replace(finding, previous=previous))


def overtaken_records(evidence: Evidence) -> Iterator[Overtaken]:
    """Yield every pair of batches that is, or may be, out of order."""
    writes, transactions = evidence.ledger.writes, evidence.ledger.transactions
    stored: defaultdict[tuple[str, TopicPartition], list[LedgerBatch]] = defaultdict(list)
    failed: defaultdict[tuple[str, TopicPartition], list[_WriteAttempt]] = defaultdict(list)
    for batch in evidence.observed:
        key = batch.event.client, batch.log.key
        if transactions.is_visible(batch):
            stored[key].append(batch)
        elif batch.acknowledged_us is None and not batch.survives:
            failed[key].append(_WriteAttempt(batch.appended_us, batch.event, batch.connection))
    for one in writes.rejections:
        if one.arrived_us >= evidence.since_us:
            key = one.event.client, TopicPartition(one.event.topic, one.event.partition)
            failed[key].append(_WriteAttempt(one.arrived_us, one.event, one.connection))
    for key, batches in stored.items():
        yield from _by_sequence(batches)
        parts = _parts(evidence, batches, sorted(failed[key], key=lambda attempt: attempt.rank))
        yield from _by_attempt(parts)
        yield from _by_timestamp(parts)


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


def _parts(evidence: Evidence, batches: Sequence[LedgerBatch], failed: Sequence[_WriteAttempt]) -> list[_BatchSlice]:
    """Split stored batches by the first attempt of their records."""
    first: defaultdict[LedgerBatch, dict[int, _WriteAttempt]] = defaultdict(dict)
    index = _Index(evidence, batches) if failed else None
    for attempt in failed:
        assert index is not None
        if found := index.find(attempt):
            number, offset, is_resend = found
            remaining = attempt.event.count
            for batch in batches[number : number + remaining]:  # the retry may have split it
                taken = batch.offsets[max(0, offset - batch.event.base_offset) :][:remaining]
                if batch.connection is not batches[number].connection:
                    break
                for each in taken:
                    first[batch].setdefault(each, replace(attempt, is_resend=is_resend))
                remaining -= len(taken)
                if not remaining or batch.event.checksum == attempt.event.checksum:
                    break
    parts: list[_BatchSlice] = []
    for batch in batches:
        own, start = _WriteAttempt(batch.appended_us, batch.event, batch.connection), batch.event.base_offset
        known = first.get(batch, {})
        for end in [one for one in batch.offsets[1:] if known.get(one) != known.get(one - 1)] if known else ():
            parts.append(_BatchSlice(batch, range(start, end), known.get(start, own)))
            start = end
        parts.append(_BatchSlice(batch, range(start, batch.offsets.stop), known.get(start, own)))
    return parts


class _Index:
    """Finds the stored copy of the first record of a failed attempt."""

    def __init__(self, evidence: Evidence, batches: Sequence[LedgerBatch]) -> None:
        self._batches = batches
        self._by_checksum: defaultdict[int, list[int]] = defaultdict(list)
        self._by_timestamp: defaultdict[int, list[int]] = defaultdict(list)
        self._by_content: defaultdict[int, list[tuple[int, int, int]]] = defaultdict(list)
        self._unread = {batch for batch in batches if batch not in evidence.records}
        for number, batch in enumerate(batches):
            event = batch.event
            self._by_checksum[event.checksum].append(number)
            self._by_timestamp[event.first_timestamp].append(number)
            if batch in self._unread:
                self._by_content[event.first_record].append((number, event.base_offset, event.first_timestamp))
            for record in evidence.records.get(batch, ()):
                content = crc32(record.value or b"", crc32(record.key or b""))
                timestamp = event.first_timestamp if record.offset == event.base_offset else record.timestamp
                self._by_content[content].append((number, record.offset, timestamp))

    def find(self, attempt: _WriteAttempt) -> tuple[int, int, bool] | None:
        """Return the copy's batch number and offset, and whether it has a new timestamp."""
        event, batches = attempt.event, self._batches

        def is_later(number: int) -> bool:
            return batches[number].appended_us >= attempt.time_us

        for number in filter(is_later, self._by_checksum[event.checksum] if event.checksum else ()):
            return number, batches[number].event.base_offset, False
        copies = self._by_content[event.first_record] if event.first_record >= 0 else []
        for number, offset, timestamp in copies:
            if is_later(number) and timestamp == event.first_timestamp:
                return number, offset, False
        for number in filter(is_later, self._by_timestamp[event.first_timestamp]):
            batch = batches[number]
            if (event.first_record < 0 or batch in self._unread) and is_same_attempt(event, batch.event):
                return number, batch.event.base_offset, False
        # If the content had been stored before, the application is replaying its input, which is duplication.
        if copies and is_later(copies[0][0]) and not batches[copies[0][0]].event.transactional_id:
            return copies[0][0], copies[0][1], True
        return None


def _by_attempt(parts: Sequence[_BatchSlice]) -> Iterator[Overtaken]:
    for number, late in enumerate(parts):
        failed, stored = late.first.event, late.batch.event
        numbering = (failed.producer_id, failed.producer_epoch), (stored.producer_id, stored.producer_epoch)
        if not late.is_retried or (
            stored.producer_id >= 0 and numbering[0] == numbering[1] and not late.first.is_resend
        ):
            continue
        for earlier in range(number - 1, -1, -1):
            ahead = parts[earlier]
            if ahead.batch.appended_us < late.first.time_us:
                break
            # An older record that a broker sees later is the retry of a request that was lost on the way.
            is_older = 0 <= ahead.first.event.first_timestamp < failed.first_timestamp
            if ahead.batch.log is late.batch.log and ahead.first.rank > late.first.rank and not is_older:
                yield from _of_one_producer(late, ahead)


def _of_one_producer(late: _BatchSlice, ahead: _BatchSlice) -> Iterator[Overtaken]:
    overtaken = Overtaken(late.batch, late.offsets, ahead.batch, ahead.offsets)
    # A resend on another connection may come from a successor, which starts again from an earlier record.
    own = {late.first.connection} if late.first.is_resend else {late.first.connection, late.batch.connection}
    others = {ahead.first.connection, ahead.batch.connection}
    if own & others:
        yield overtaken
    elif not late.first.is_resend and not any(one.is_other_instance(other) for one in own for other in others):
        place = f"{late.batch.log.key}@{late.offsets[0]}"
        client = shown(late.batch.event.client)
        yield replace(overtaken, doubt=f"{place} may have been overtaken, unless several producers are named {client}")


def _by_timestamp(parts: Sequence[_BatchSlice]) -> Iterator[Overtaken]:
    """Detect possible retries by timestamp. After a reconnection, it is the only sign of a request lost in transit."""
    newest: dict[ObservedConnection, _BatchSlice] = {}
    seen: set[tuple[int, int]] = set()
    for part in parts:
        event = part.batch.event
        identity = event.first_timestamp, event.first_record
        if event.producer_id >= 0 or part.is_retried or identity in seen:
            continue
        seen.add(identity)
        ahead = newest.setdefault(part.batch.connection, part)
        if event.first_timestamp >= ahead.batch.event.first_timestamp:
            newest[part.batch.connection] = part
        elif len(newest) > 1:
            place = f"{part.batch.log.key}@{part.offsets[0]}"
            doubt = f"{place} is older than @{ahead.offsets[0]}, and may be the retry of a request that was lost"
            yield Overtaken(part.batch, part.offsets, ahead.batch, ahead.offsets, doubt)
