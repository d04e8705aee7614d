"""The `.txnindex` file, which lists the transactions aborted in a segment (Kafka: `TransactionIndex`).

Entries are written after their markers, and the index is rebuilt whenever the segment is scanned. A missing or corrupt
index forces a scan, because aborted records would otherwise be served as committed.
"""

from __future__ import annotations

from collections.abc import Iterable
from struct import Struct
from typing import NamedTuple, Protocol

from fencepost.base.checksum import crc32c
from fencepost.base.ports import Disk

_VERSION = 0
_ENTRY = Struct(">hqqqq")
"""Version, producer ID, first offset, last offset, last stable offset."""


class AbortedTransaction(NamedTuple):
    """The offsets of a transaction's first record and abort marker, and the last stable offset after the abort."""

    producer_id: int
    first_offset: int
    last_offset: int
    last_stable_offset: int


class TransactionIndex:
    """The aborted transactions whose markers are in one segment, in marker order."""

    def __init__(self, disk: Disk, path: str) -> None:
        self._disk = disk
        self.path = path
        self.entries: list[AbortedTransaction] = []
        self.is_lost = False
        """Whether the segment has markers and the index must be rebuilt from the log."""
        self.checksum = 0
        """The CRC-32C of the file."""

    def __len__(self) -> int:
        return len(self.entries)

    def load(self, checksum: int) -> bool:
        """Load the file. Returns False, without loading anything, if the checksum does not match."""
        size_bytes = self._disk.size(self.path)
        content = self._disk.read(self.path, 0, size_bytes) if size_bytes else b""
        if crc32c(content) != checksum or len(content) % _ENTRY.size:
            return False
        self.entries = [AbortedTransaction(*fields[1:]) for fields in _ENTRY.iter_unpack(content)]
        self.checksum = checksum
        return True

    def append(self, entry: AbortedTransaction) -> None:
        """Add a transaction whose marker has just been written. Raises DiskError."""
        content = _ENTRY.pack(_VERSION, *entry)
        self._disk.append(self.path, (content,))
        self.entries.append(entry)
        self.checksum = crc32c(content, self.checksum)

    def truncate_to(self, offset: int) -> None:
        """Remove the transactions whose markers are at or after `offset`."""
        kept = [entry for entry in self.entries if entry.last_offset < offset]
        if len(kept) < len(self.entries):
            self._disk.truncate(self.path, len(kept) * _ENTRY.size)
            self.entries = kept
            self.checksum = crc32c(b"".join(_ENTRY.pack(_VERSION, *entry) for entry in kept))

    def reset(self, has_markers: bool) -> None:
        """Clear the index after its segment has been scanned."""
        self._disk.delete(self.path)
        self.entries = []
        self.checksum = 0
        self.is_lost = has_markers

    def delete(self) -> None:
        self._disk.delete(self.path)


class IndexedSegment(Protocol):
    """The properties of a segment that `find_aborted` needs."""

    @property
    def next_offset(self) -> int: ...
    @property
    def aborted(self) -> TransactionIndex: ...


def find_aborted(segments: Iterable[IndexedSegment], start: int, end: int) -> list[tuple[int, int]]:
    """Return the producer ID and first offset of each aborted transaction that overlaps [start, end), in offset order.

    A marker can be in a much later segment. The search stops at the first entry whose last stable offset is at least
    `end`, because no later transaction can overlap the range.
    """
    found: list[tuple[int, int]] = []
    for segment in segments:
        if segment.next_offset <= start:
            continue
        for entry in segment.aborted.entries:
            if entry.last_offset >= start and entry.first_offset < end:
                found.append((entry.first_offset, entry.producer_id))
            if entry.last_stable_offset >= end:
                return [(producer_id, first_offset) for first_offset, producer_id in sorted(found)]
    return [(producer_id, first_offset) for first_offset, producer_id in sorted(found)]
