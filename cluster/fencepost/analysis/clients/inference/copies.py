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


class StoredCopies:
    """Finds the records of failed attempts among one client's stored batches of a partition."""

    def __init__(self, batches: Sequence[LedgerBatch], records: StoredRecords) -> None:
        self._batches = batches
        self._records = records
        self._numbers = {batch: number for number, batch in enumerate(batches)}
        self._by_content: defaultdict[int, list[tuple[int, int, int]]] = defaultdict(list)
        for number, batch in enumerate(batches):
            event = batch.event
            if batch not in records:
                self._by_content[event.first_record].append((number, event.base_offset, event.first_timestamp))
            for record in records.get(batch, ()):
                content = crc32(record.value or b"", crc32(record.key or b""))
                timestamp = event.first_timestamp if record.offset == event.base_offset else record.timestamp
                self._by_content[content].append((number, record.offset, timestamp))

    def find(self, failed: Attempt) -> StoredCopy | None:
        """Return the first copy that was stored after an attempt, unless its records had been stored before it."""
        event, batches = failed.event, self._batches

        def is_later(number: int) -> bool:
            return batches[number].appended_us >= failed.arrived_us

        for number in (self._numbers[attempt] for attempt in appended_attempts(failed) if attempt in self._numbers):
            if is_later(number):
                return StoredCopy(number, batches[number].event.base_offset, Repetition("retry", failed))
            if includes_all(event, batches[number].event):
                return None
        copies = self._by_content[event.first_record] if event.first_record >= 0 else []
        for number, offset, timestamp in copies:
            if is_later(number) and timestamp == event.first_timestamp:
                return StoredCopy(number, offset, Repetition("retry", failed))
        for retry in failed.possible_retries:
            is_unreadable = event.first_record < 0 or retry not in self._records
            if (
                isinstance(retry, LedgerBatch)
                and retry in self._numbers
                and is_unreadable
                and is_later(self._numbers[retry])
            ):
                return StoredCopy(self._numbers[retry], retry.event.base_offset, Repetition("unknown", failed))
        # If the content had been stored before, the application is replaying its input, which is duplication.
        if copies and is_later(copies[0][0]) and not batches[copies[0][0]].event.transactional_id:
            return StoredCopy(copies[0][0], copies[0][1], Repetition("resend", failed))
        return None
