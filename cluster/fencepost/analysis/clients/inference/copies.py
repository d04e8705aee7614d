"""Recognizes the records of a failed batch in the log, by their content and timestamp."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import NamedTuple
from zlib import crc32

from fencepost.analysis.cluster.retries import includes_all
from fencepost.analysis.logs.attempts import Repetition, StoredRecords, appended_attempts
from fencepost.analysis.logs.batch import Attempt, LedgerBatch


class StoredCopy(NamedTuple):
    """Where a failed attempt's first record was stored later. `number` is the position of its batch in a list."""

    number: int
    offset: int
    repetition: Repetition


class _StoredRecord(NamedTuple):
    batch_number: int
    offset: int
    timestamp: int


class StoredCopies:
    """Finds the records of failed attempts among one client's stored batches of a partition."""

    def __init__(self, batches: Sequence[LedgerBatch], records: StoredRecords) -> None:
        self._batches = batches
        self._records = records
        self._numbers = {batch: number for number, batch in enumerate(batches)}
        self._by_content: defaultdict[int, list[_StoredRecord]] = defaultdict(list)
        """By the checksum of key and value. Of a batch that is no longer on disk, only the first record is known."""
        for number, batch in enumerate(batches):
            event = batch.event
            if batch not in records:
                self._by_content[event.first_record].append(
                    _StoredRecord(number, event.base_offset, event.first_timestamp)
                )
            for record in records.get(batch, ()):
                content = crc32(record.value or b"", crc32(record.key or b""))
                # LogAppendTime replaces the client's timestamps in the log, but the trace keeps the first record's.
                timestamp = event.first_timestamp if record.offset == event.base_offset else record.timestamp
                self._by_content[content].append(_StoredRecord(number, record.offset, timestamp))

    def find(self, failed: Attempt) -> StoredCopy | None:
        """Return the first copy that was stored after an attempt, unless its records had been stored before it.

        The kinds of evidence are tried from the strongest to the weakest.

        `first_record` is the CRC of the key and value of a batch's first record, or negative if that is unknown, as in
        a compressed batch.
        """
        event = failed.event

        def is_stored_later(number: int) -> bool:
            return self._batches[number].appended_us >= failed.arrived_us

        # The ledger has already linked a stored batch to this attempt.
        for linked in appended_attempts(failed):
            if linked not in self._numbers:
                continue
            if is_stored_later(self._numbers[linked]):
                return StoredCopy(self._numbers[linked], linked.event.base_offset, Repetition("retry", failed))
            if includes_all(event, linked.event):
                return None

        # A library keeps the content and the timestamp of a record that it retries.
        same_content = self._by_content[event.first_record] if event.first_record >= 0 else []
        for record in same_content:
            if is_stored_later(record.batch_number) and record.timestamp == event.first_timestamp:
                return StoredCopy(record.batch_number, record.offset, Repetition("retry", failed))

        # The timestamps match, and the contents cannot be compared.
        for retry in failed.possible_retries:
            if isinstance(retry, LedgerBatch) and retry in self._numbers:
                is_unreadable = event.first_record < 0 or retry not in self._records
                if is_unreadable and is_stored_later(self._numbers[retry]):
                    return StoredCopy(self._numbers[retry], retry.event.base_offset, Repetition("unknown", failed))

        # Only the content matches, so the application sent it again. If that content had also been stored before the
        # attempt, the application is replaying its input, which is duplication.
        if same_content:
            first = same_content[0]
            if is_stored_later(first.batch_number) and not self._batches[first.batch_number].event.transactional_id:
                return StoredCopy(first.batch_number, first.offset, Repetition("resend", failed))
        return None
