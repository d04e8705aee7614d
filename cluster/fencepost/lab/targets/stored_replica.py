"""A replica's log as it is stored on a node's disk."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from msgspec import Struct

from fencepost.protocol.records import Record, read_records
from fencepost.protocol.records.header import compute_crc


class StoredBatch(Struct, frozen=True, gc=False):
    """A record batch as it lies on a node's disk."""

    base_offset: int
    last_offset: int
    leader_epoch: int
    crc: int
    content: bytes

    @property
    def is_intact(self) -> bool:
        """Whether its bytes match its checksum, without which they cannot be decoded."""
        return compute_crc(memoryview(self.content), 0, len(self.content)) == self.crc

    @property
    def values(self) -> tuple[str, ...]:
        """The record values as text, decoded when asked for: most batches are only compared by their checksums."""
        return tuple((record.value or b"").decode("utf-8", "replace") for record in self.records)

    @property
    def records(self) -> tuple[Record, ...]:
        """The records, decoded when asked for."""
        return tuple(read_records(self.content))


@dataclass(frozen=True, slots=True)
class StoredReplica:
    """A replica as it lies on a node's disk: its batches without control batches, oldest first.

    The log claims to begin at `log_start_offset`, its first segment file begins at `head_offset` (-1 without any).
    `has_gaps`: compaction may have left offsets out.
    """

    batches: tuple[StoredBatch, ...] = ()
    log_start_offset: int = 0
    head_offset: int = -1
    has_gaps: bool = False

    def __iter__(self) -> Iterator[StoredBatch]:
        return iter(self.batches)

    def __len__(self) -> int:
        return len(self.batches)
