"""The file format of the Raft log. A torn tail is truncated; corruption of synced data prevents startup.

All fields are big-endian. Header: magic, CRC32C of the rest, base index, base term. Frame: magic, CRC32C of the rest,
data length, synced bytes, index, term, kind, data. `synced bytes` is the durable length of the file when the frame was
written, so a bad frame below a later frame's mark cannot be a torn write.
"""

from __future__ import annotations

import struct
from collections.abc import Iterable

from msgspec import Struct

from fencepost.base.checksum import crc32c
from fencepost.server.raft.messages import Entry, EntryKind

_HEADER = struct.Struct(">4sIQQ")
_HEADER_MAGIC = b"FPW1"
_FRAME = struct.Struct(">4sIIQQQB")
_FRAME_MAGIC = b"FPE1"
_CHECKED_FROM = 8  # the checksum excludes the magic and itself

HEADER_SIZE_BYTES = _HEADER.size
FRAME_OVERHEAD_BYTES = _FRAME.size


class DamagedLog(ValueError):
    """Synced data is corrupt. The message gives the position."""


class Scan(Struct, frozen=True):
    """The contents of a log file: its base, its current entries, and the length of its valid prefix."""

    base_index: int
    base_term: int
    entries: tuple[Entry, ...]
    valid_bytes: int


def encode_header(base_index: int, base_term: int) -> bytes:
    """Return the header of a file whose first entry follows (`base_index`, `base_term`)."""
    header = bytearray(_HEADER.pack(_HEADER_MAGIC, 0, base_index, base_term))
    struct.pack_into(">I", header, 4, crc32c(bytes(header[_CHECKED_FROM:])))
    return bytes(header)


def encode_entries(entries: Iterable[Entry], synced_bytes: int) -> list[bytes]:
    """Return a frame for each entry."""
    frames = []
    for entry in entries:
        packed = _FRAME.pack(_FRAME_MAGIC, 0, len(entry.data), synced_bytes, entry.index, entry.term, entry.kind)
        checksum = crc32c(entry.data, crc32c(packed[_CHECKED_FROM:]))
        frames.append(packed[:4] + checksum.to_bytes(4, "big") + packed[_CHECKED_FROM:] + entry.data)
    return frames


def scan(content: bytes) -> Scan:
    """Parse a whole file. An entry with an existing index replaces the tail, as after a conflict with a leader.

    Raises DamagedLog for a corrupt header, a corrupt frame that had been synced, or a gap in the indexes.
    """
    if len(content) < HEADER_SIZE_BYTES:
        raise DamagedLog("it is shorter than its header")
    magic, checksum, base_index, base_term = _HEADER.unpack_from(content)
    if magic != _HEADER_MAGIC or checksum != crc32c(content[_CHECKED_FROM:HEADER_SIZE_BYTES]):
        raise DamagedLog("its header does not match its checksum")
    entries: list[Entry] = []
    position = HEADER_SIZE_BYTES
    while (frame := _read_frame(content, position)) is not None:
        entry, _, size_bytes = frame
        kept = entry.index - base_index - 1
        if not 0 <= kept <= len(entries):
            raise DamagedLog(f"entry {entry.index} at byte {position} does not follow {base_index + len(entries)}")
        del entries[kept:]
        entries.append(entry)
        position += size_bytes
    _check_torn(content, position)
    return Scan(base_index, base_term, tuple(entries), position)


def _read_frame(content: bytes, position: int) -> tuple[Entry, int, int] | None:
    """Return an entry, its synced-bytes mark and its size, or None if no valid frame starts here."""
    if position + FRAME_OVERHEAD_BYTES > len(content):
        return None
    magic, checksum, length, synced_bytes, index, term, kind = _FRAME.unpack_from(content, position)
    end = position + FRAME_OVERHEAD_BYTES + length
    if magic != _FRAME_MAGIC or end > len(content):
        return None
    if crc32c(content[position + _CHECKED_FROM : end]) != checksum:
        return None
    entry = Entry(index, term, EntryKind(kind), content[position + FRAME_OVERHEAD_BYTES : end])
    return entry, synced_bytes, end - position


def _check_torn(content: bytes, damaged_at: int) -> None:
    """Raise DamagedLog if a later valid frame proves that the bytes at `damaged_at` had been synced."""
    position = damaged_at
    while (position := content.find(_FRAME_MAGIC, position)) >= 0:
        frame = _read_frame(content, position)
        if frame is not None and frame[1] > damaged_at:
            raise DamagedLog(f"byte {damaged_at} is damaged although it had been synced before byte {position}")
        position += 1
