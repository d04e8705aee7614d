"""Turns the calls of one producer or consumer into its history, whatever library it belongs to.

    recorder = Recorder(partial(target.emit, "shop#1"), ClientOpened("producer", "shop"))
    serial = recorder.send("orders", checksum=checksum_of_send(key, value))
    recorder.acknowledged(serial, partition=0, offset=17)

It does no I/O. Threads may share one, if `emit` allows that.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping
from itertools import count, groupby
from typing import Literal, NamedTuple
from zlib import crc32

from fencepost.base.trace import histories
from fencepost.base.trace.event import TraceEvent

Partition = tuple[str, int]

_CRC_BITS = 32
_FAILED_BYTES_MAX = 16_384


class PolledRecord(NamedTuple):
    """The place and the identity of a consumed record."""

    topic: str
    partition: int
    offset: int
    timestamp: int = -1
    checksum: int = -1


def checksum_of(key: object, value: object) -> int:
    """Return the checksum of a serialized key and value, or -1 if either is not serialized."""
    if isinstance(key, bytes | bytearray | None) and isinstance(value, bytes | bytearray | None):
        return crc32(value or b"", crc32(key or b""))
    return -1


def checksum_of_send(key: object, value: object) -> int:
    """Like `checksum_of`, with more bits for the key's length and for nulls, so that only a resend has the same."""
    if (checksum := checksum_of(key, value)) < 0:
        return -1
    key_size = len(key) + 1 if isinstance(key, bytes | bytearray) else 0
    return (2 * key_size + (value is None)) << _CRC_BITS | checksum


def crc_of(checksum: int) -> int:
    """Return the part of a send's checksum that equals the checksum of its record, or -1."""
    return checksum % (1 << _CRC_BITS) if checksum >= 0 else -1


def checksum_of_data(key: object, value: object) -> int:
    """Return a checksum for a send whose serializers cannot be observed, or -1 unless it has plain data.

    It fits the stored record only for UTF-8 and the default format of JSON, but always fits a resend.
    """
    parts = _serialized(key, value)
    return -1 if parts is None else checksum_of_send(*parts)


def _serialized(*parts: object) -> list[bytes | bytearray | None] | None:
    """Return plain data as UTF-8 or JSON, or None if some of it is not plain."""
    try:
        texts = [part if isinstance(part, str | bytes | bytearray | None) else json.dumps(part) for part in parts]
    except (TypeError, ValueError, RecursionError):
        return None
    return [text.encode(errors="replace") if isinstance(text, str) else text for text in texts]


def _latin_1(part: object) -> str:
    """Return a key, a value or a header as text. It is empty if that is large, or is not plain data."""
    (data,) = _serialized(part) or [None]
    return data.decode("latin-1") if data and len(data) <= _FAILED_BYTES_MAX else ""


class Recorder:
    """Emits the history of one client instance, beginning with `opened`."""

    def __init__(self, emit: Callable[[TraceEvent], None], opened: histories.ClientOpened) -> None:
        self.opened = opened
        self._emit = emit
        self._serials = count()
        self._latest_send = -1
        self._is_closed = False
        self.assignment: frozenset[Partition] = frozenset()
        self.pauses: frozenset[Partition] = frozenset()
        emit(opened)

    def closed(self) -> None:
        """Record that the application has closed the client, unless it had done so before."""
        if not self._is_closed:
            self._is_closed = True
            self._emit(histories.ClientClosed())

    def call_failed(self, call: str, error: str) -> None:
        """Record an error of a call such as start or poll."""
        self._emit(histories.CallFailed(call, error))

    def send(self, topic: str, partition: int = -1, checksum: int = -1, timestamp: int = -1) -> int:
        """Record a send before the library gets it, and return its serial number."""
        serial = self._latest_send = next(self._serials)
        self._emit(histories.SendCalled(serial, topic, partition, checksum, timestamp))
        return serial

    def queued(self, serial: int, checksum: int = -1) -> None:
        """Record that a send has returned, which orders overlapping calls. Pass a checksum that `send` lacked."""
        if serial != self._latest_send or checksum >= 0:
            self._latest_send = serial
            self._emit(histories.SendQueued(serial, checksum))

    def acknowledged(self, serial: int, partition: int = -1, offset: int = -1) -> None:
        """Record that a send has succeeded."""
        self._emit(histories.SendEnded(serial, "acknowledged", partition, offset))

    def send_failed(self, serial: int, error: str, *, may_be_stored: bool = True) -> None:
        """Record the error of a send. A record may be stored despite an error, unless it never left the client."""
        self._emit(histories.SendEnded(serial, "unknown" if may_be_stored else "failed", error=error))

    def failed_record(self, topic: str, error: str, key: object, value: object, headers: Mapping[str, object]) -> None:
        """In the simulator, record the contents of a failed send, so that a cause can find its input's ID there."""
        if self.opened.host:
            texts = tuple((name, _latin_1(header)) for name, header in headers.items())
            self._emit(histories.SendFailed(topic, error, _latin_1(key), _latin_1(value), texts))

    def send_repeated(self, serial: int) -> None:
        """Record that the next send repeats one that a full queue has rejected."""
        self._emit(histories.SendRepeated(serial))

    def reports_served(self) -> None:
        """Record that the producer has reported every outcome that it knows."""
        self._emit(histories.ReportsServed())

    def transaction_began(self) -> None:
        """Record that a transaction has begun."""
        self._emit(histories.TransactionBegan())

    def offsets_sent(self, group: str, offsets: Mapping[Partition, int]) -> None:
        """Record a group's offsets, before the library adds them to the transaction."""
        self._emit(histories.OffsetsSent(group, _names(offsets), tuple(offsets.values())))

    def transaction_finished(self, outcome: Literal["committed", "aborted", "unknown"], error: str = "") -> None:
        """Record the end of a call to commit or abort."""
        self._emit(histories.TransactionFinished(outcome, error))

    def assigned(self, partitions: Iterable[Partition]) -> None:
        """Record a consumer's whole assignment, if it has changed."""
        if (assignment := frozenset(partitions)) != self.assignment:
            self.assignment = assignment
            self._emit(histories.AssignmentChanged(_names(sorted(assignment))))

    def paused(self, partitions: Iterable[Partition]) -> None:
        """In the simulator, record all of a consumer's paused partitions, if they have changed."""
        if self.opened.host and (pauses := frozenset(partitions)) != self.pauses:
            self.pauses = pauses
            self._emit(histories.PausesChanged(_names(sorted(pauses))))

    def polled(self, records: Iterable[PolledRecord]) -> None:
        """Record what a poll returned, before the application gets it."""
        for (topic, partition), same in groupby(records, key=lambda record: record[:2]):
            _, _, offsets, timestamps, checksums = zip(*same, strict=True)
            self._emit(histories.RecordsPolled(topic, partition, offsets, timestamps, checksums))

    def seek(self, topic: str, partition: int, offset: int) -> None:
        """Record a seek. One to EARLIEST or LATEST must be recorded before the library looks the offset up."""
        self._emit(histories.SeekCalled(topic, partition, offset))

    def committed(self, offsets: Mapping[Partition, int], error: str = "") -> None:
        """Record the outcome of a commit. `offsets` is empty if the application named none."""
        self._emit(histories.CommitEnded(_names(offsets), tuple(offsets.values()), error))


def _names(partitions: Iterable[Partition]) -> tuple[str, ...]:
    return tuple(f"{topic}-{partition}" for topic, partition in partitions)
