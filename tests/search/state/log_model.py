"""What a sequence of batches implies for producers and transactions. It shares no logic with the server's storage."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from msgspec import Struct
from tests.doubles.memory_disk import MemoryDisk

from fencepost.protocol.records import BatchHeader, EndMarker, iterate_headers, read_marker
from fencepost.server.storage import Log


class Batch(NamedTuple):
    header: BatchHeader
    marker: EndMarker | None
    content: bytes


class Producer(Struct):
    """`last_batch` is the first sequence number, the first offset and the last offset."""

    epoch: int
    last_batch: tuple[int, int, int] | None = None
    coordinator_epoch: int = -1


class Ended(NamedTuple):
    """A transaction that has its marker."""

    producer_id: int
    first_offset: int
    marker_offset: int
    is_commit: bool


def batches_of(content: bytes) -> list[Batch]:
    return [
        Batch(
            header,
            read_marker(content, position, header) if header.is_control else None,
            content[position : position + header.size_bytes],
        )
        for position, header in iterate_headers(content)
    ]


def stored_batches(files: MemoryDisk, log: Log) -> list[Batch]:
    """Return the batches of all segments, including those below the log start offset."""
    return batches_of(b"".join(files.files[segment.path] for segment in log.segments))


def producers_of(log: Log) -> dict[int, Producer]:
    """Return the part of a log's producer state that survives a restart."""
    producers = {}
    for producer_id, state in log.producers:
        batches = [(each.first_sequence, each.first_offset, each.last_offset) for each in state.batches]
        producers[producer_id] = Producer(state.epoch, batches[-1] if batches else None, state.coordinator_epoch)
    return producers


class LogModel:
    """The state after some batches. `open` has the first offset of each open transaction, by producer ID."""

    def __init__(self, batches: Iterable[Batch]) -> None:
        self.producers: dict[int, Producer] = {}
        self.open: dict[int, int] = {}
        self.ended: list[Ended] = []
        self.aborted_offsets: set[int] = set()
        """The base offsets of aborted batches."""
        self._open_batches: dict[int, list[int]] = {}
        for header, marker, _ in batches:
            is_removed_marker = header.is_control and marker is None
            if header.has_producer_id and not is_removed_marker:
                self._apply(header, marker)

    def _apply(self, header: BatchHeader, marker: EndMarker | None) -> None:
        producer_id, offset = header.producer_id, header.base_offset
        producer = self.producers.setdefault(producer_id, Producer(header.producer_epoch))
        if header.producer_epoch != producer.epoch:
            producer.epoch, producer.last_batch = header.producer_epoch, None
        if marker is None:
            if header.base_sequence >= 0:
                producer.last_batch = (header.base_sequence, offset, header.last_offset)
            if header.is_transactional:
                self.open.setdefault(producer_id, offset)
                self._open_batches.setdefault(producer_id, []).append(offset)
            return
        producer.coordinator_epoch = marker.coordinator_epoch
        if producer_id in self.open:
            self.ended.append(Ended(producer_id, self.open.pop(producer_id), offset, marker.is_commit))
            offsets = self._open_batches.pop(producer_id)
            if not marker.is_commit:
                self.aborted_offsets.update(offsets)

    def stable_offset(self, high_watermark: int) -> int:
        unreplicated = (each.first_offset for each in self.ended if each.marker_offset >= high_watermark)
        return min((high_watermark, *self.open.values(), *unreplicated))


def hidden_offsets(log: Log, batches: Iterable[Batch]) -> set[int]:
    """Return the base offsets of the batches that a read_committed consumer skips, if it fetches each on its own."""
    return {
        header.base_offset
        for header, _, content in batches
        if header.is_transactional
        and not header.is_control
        and header.producer_id in dict(log.aborted_transactions(content))
    }
