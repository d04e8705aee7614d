"""Scans a possibly corrupt log file batch by batch, verifying checksums."""

from __future__ import annotations

from collections.abc import Iterator

from fencepost.base.errors import KafkaError
from fencepost.base.ports import Buffer, Disk
from fencepost.protocol.records import BatchHeader, check_copied_batches, read_header
from fencepost.protocol.records.header import HEADER, MAGIC, compute_crc

_BLOCK_BYTES = 1024 * 1024


def scan_batches(disk: Disk, path: str) -> Iterator[BatchHeader]:
    """Yield the batch headers of a log file, up to the first incomplete or corrupt batch."""
    for header, is_valid in walk_batches(disk, path):
        if not is_valid:
            return
        yield header


def walk_batches(disk: Disk, path: str) -> Iterator[tuple[BatchHeader, bool]]:
    """Yield each batch header of a log file, and whether the batch's checksum is valid.

    After a corrupt batch, the position of the next header is unreliable, so the caller must check that it is plausible.
    """
    file_bytes = disk.size(path)
    position = 0
    block = memoryview(b"")
    block_start = block_end = 0
    while file_bytes - position >= HEADER.size:
        start = position - block_start
        header = read_header(block, start) if position + HEADER.size <= block_end else None
        size_bytes = HEADER.size if header is None else header.size_bytes
        if size_bytes < HEADER.size or position + size_bytes > file_bytes:
            return
        # The batch crosses the end of the block, so read a block that starts at it.
        if header is None or position + size_bytes > block_end:
            block = memoryview(disk.read(path, position, max(size_bytes, _BLOCK_BYTES)))
            block_start, block_end = position, position + len(block)
            if len(block) < size_bytes:
                return
            continue
        if header.magic != MAGIC or header.last_offset_delta < 0:
            return
        yield header, compute_crc(block, start, size_bytes) == header.crc
        position += size_bytes


def check_batch(batch: Buffer) -> BatchHeader | None:
    """Return the header of a single complete batch, or None if it is malformed or fails its checksum."""
    try:
        ((_, header),) = check_copied_batches(memoryview(batch))
    except (KafkaError, ValueError):
        return None
    return header
