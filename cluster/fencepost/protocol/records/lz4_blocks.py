"""Decompresses an lz4 frame one block at a time. A block has at most 4 MiB, however large its frame is.

cramjam decompresses only whole frames, so each block gets a frame of its own. A linked block can refer to the 64 KiB
before it, which precede it there as an uncompressed block. The checksums of linked blocks are not verified.

As in Kafka's `Lz4BlockInputStream`, a content checksum must be complete but is not verified, and whatever follows the
first frame is ignored. A small batch goes to cramjam whole, which does verify that checksum and reads what follows.
"""

from __future__ import annotations

from collections.abc import Iterator

from fencepost.base import lazy_cramjam as cramjam
from fencepost.base.ports import Buffer
from fencepost.protocol.records.compression import LZ4_END, LZ4_IS_PLAIN

_IS_INDEPENDENT, _HAS_BLOCK_CHECKSUMS, _HAS_CONTENT_SIZE, _HAS_DICTIONARY_ID = 0x20, 0x10, 0x08, 0x01
_HAS_CONTENT_CHECKSUM = 0x04
_BLOCK_SIZE_CODES = (0x40, 0x50, 0x60, 0x70)
_WINDOW_BYTES = 64 * 1024

# Each has the magic number, the flags, a block size of 4 MiB, and the checksum of those two bytes.
_LINKED_HEADER = bytes.fromhex("04224d184070df")
_CHECKSUMMED_HEADER = bytes.fromhex("04224d18707072")


def has_lz4_header(packed: Buffer) -> bool:
    """Whether a frame starts with the magic number, version 1 and a valid block size. Its checksum may be wrong."""
    if len(packed) < len(_LINKED_HEADER) or bytes(packed[:4]) != _LINKED_HEADER[:4]:
        return False
    return packed[4] >> 6 == 1 and packed[5] in _BLOCK_SIZE_CODES


def unpack_lz4_blocks(packed: Buffer) -> Iterator[bytes]:
    """Yield the blocks of a frame whose header is valid. Raises ValueError or cramjam.DecompressionError."""
    flags, size_code = packed[4], packed[5] >> 4
    block_bytes_max = 256 * 4**size_code
    checksum_bytes = 4 if flags & _HAS_BLOCK_CHECKSUMS else 0
    position = len(_LINKED_HEADER) + (8 if flags & _HAS_CONTENT_SIZE else 0) + (4 if flags & _HAS_DICTIONARY_ID else 0)
    window = b""
    while (size_field := bytes(packed[position : position + 4])) != LZ4_END:
        end = position + 4 + (int.from_bytes(size_field, "little") & ~LZ4_IS_PLAIN)
        if end + checksum_bytes > len(packed):
            raise ValueError("a block is truncated")
        if checksum_bytes and flags & _IS_INDEPENDENT:
            frame = _CHECKSUMMED_HEADER + packed[position : end + checksum_bytes]
        else:
            earlier = (len(window) | LZ4_IS_PLAIN).to_bytes(4, "little") + window if window else b""
            frame = _LINKED_HEADER + earlier + packed[position:end]
        try:
            plain = bytes(cramjam.lz4.decompress(frame + LZ4_END, max_output_size=len(window) + block_bytes_max))
        except cramjam.OutputLimitExceededError as error:
            raise ValueError("a block exceeds the frame's block size") from error
        yield plain[len(window) :]
        if not flags & _IS_INDEPENDENT:
            window = plain[-_WINDOW_BYTES:]
        position = end + checksum_bytes
    if flags & _HAS_CONTENT_CHECKSUM and position + len(LZ4_END) + 4 > len(packed):
        raise ValueError("the content checksum is truncated")
