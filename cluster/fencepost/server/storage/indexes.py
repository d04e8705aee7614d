"""A segment's sparse offset and time indexes, in Kafka's file format (`OffsetIndex`, `TimeIndex`).

Entries are written when the segment is rolled, flushed or closed. At startup, an index whose checksum does not match is
rebuilt from the log.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left, bisect_right
from struct import Struct

from fencepost.base.checksum import crc32c
from fencepost.base.ports import Disk

OFFSET_ENTRY = Struct(">ii")
"""The relative offset of a batch's last record, and the position of the batch in the log file."""

TIME_ENTRY = Struct(">qi")
"""The largest timestamp so far, and the relative last offset of the batch that contains it."""


class SparseIndex:
    """Increasing (key, value) pairs, stored in a file as fixed-size entries."""

    def __init__(self, disk: Disk, path: str, entry: Struct) -> None:
        self._disk = disk
        self.path = path
        self._entry = entry
        self.keys = array("q")
        self.values = array("q")
        self._written_count = 0
        self.checksum = 0
        """The CRC-32C of the entries written so far."""

    def __len__(self) -> int:
        return len(self.keys)

    def append(self, key: int, value: int) -> None:
        """Add an entry in memory. Offsets must already be relative to the segment."""
        self.keys.append(key)
        self.values.append(value)

    def floor(self, key: int) -> int:
        """Return the position of the last entry whose key is at most `key`, or -1 if there is none."""
        return bisect_right(self.keys, key) - 1

    def write_pending(self) -> None:
        """Append the unwritten entries to the file."""
        if self._written_count < len(self.keys):
            content = self._pack(self._written_count)
            self._disk.append(self.path, (content,))
            self._written_count = len(self.keys)
            self.checksum = crc32c(content, self.checksum)

    def _pack(self, first: int) -> bytes:
        pack = self._entry.pack
        pairs = zip(self.keys[first:], self.values[first:], strict=True)
        return b"".join(pack(key, value) for key, value in pairs)

    def load(self, checksum: int) -> bool:
        """Load the file. Returns False, without loading anything, if the checksum does not match."""
        content = self._disk.read(self.path, 0, self._disk.size(self.path)) if self._disk.exists(self.path) else b""
        if crc32c(content) != checksum or len(content) % self._entry.size:
            return False
        pairs = list(self._entry.iter_unpack(content))
        self.keys = array("q", (key for key, _ in pairs))
        self.values = array("q", (value for _, value in pairs))
        self._written_count = len(pairs)
        self.checksum = checksum
        return True

    def truncate_from_value(self, value: int) -> None:
        """Remove the entries whose value is at least `value`, from memory and from the file."""
        self._truncate(bisect_left(self.values, value))

    def reset(self) -> None:
        """Remove all entries and delete the file."""
        self.keys = array("q")
        self.values = array("q")
        self._written_count = self.checksum = 0
        self._disk.delete(self.path)

    def _truncate(self, count: int) -> None:
        del self.keys[count:]
        del self.values[count:]
        if count < self._written_count:
            self._disk.truncate(self.path, count * self._entry.size)
            self._written_count = count
            self.checksum = crc32c(self._pack(0))
