"""Streaming compression and decompression of large batches, in bounded chunks of whole records.

A few kilobytes can expand a thousandfold. Chunking keeps memory use and pauses independent of what a client sends. The
streaming libraries are loaded on first use.
"""

from __future__ import annotations

import io
import sys
import zlib
from collections.abc import Callable, Iterable, Iterator

from msgspec import Struct

from fencepost.base import lazy_cramjam as cramjam
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.limits import RECORDS_UNPACKED_BYTES_MAX
from fencepost.base.ports import Buffer
from fencepost.protocol.records.compression import XERIAL_HEADER, XERIAL_MAGIC, Compression, decompress
from fencepost.protocol.records.header import HEADER, BatchHeader
from fencepost.protocol.records.lz4_blocks import unpack_lz4_blocks

SINGLE_CALL_BYTES_MAX = 1024 * 1024
"""A batch that decompresses to at most this size is decompressed in one call."""

CHUNK_BYTES = 256 * 1024
"""The chunk size for larger batches. A chunk is larger only if a single record is."""

CHUNK_RECORDS = 10_000
"""The maximum number of records in a chunk."""

_GZIP_FIRST_BYTE = 0x1F


class RecordChunk(Struct, frozen=True):
    """Decompressed bytes of whole records. Empty while a large record is still being decompressed."""

    plain: bytes
    record_count: int


def record_chunks(
    view: Buffer, position: int, header: BatchHeader, bytes_max: int | None = None
) -> Iterable[RecordChunk]:
    """Return the records of a batch in chunks. An incomplete record at the end is the last chunk.

    Raises KafkaError: CORRUPT_MESSAGE, UNSUPPORTED_COMPRESSION_TYPE, or MESSAGE_TOO_LARGE if the records decompress to
    more than `bytes_max` or a single record exceeds RECORDS_UNPACKED_BYTES_MAX.
    """
    packed = memoryview(view)[position + HEADER.size : position + header.size_bytes]
    codec = header.compression
    whole = _unpack_small(codec, packed)
    if whole is not None and header.record_count <= CHUNK_RECORDS and (not bytes_max or len(whole) <= bytes_max):
        return (RecordChunk(whole, header.record_count),)
    parts = unpack_large(codec, packed) if whole is None else (whole,)
    return _split_at_records(parts, bytes_max, is_compressed=codec != Compression.NONE)


def _split_at_records(parts: Iterable[bytes], bytes_max: int | None, *, is_compressed: bool) -> Iterator[RecordChunk]:
    """The size limits apply only to compressed records, because the request size limits the others."""
    rest = bytearray()
    needed_bytes = 1
    total_bytes = 0
    for plain in parts:
        total_bytes += len(plain)
        if is_compressed and bytes_max is not None and total_bytes > bytes_max:
            raise KafkaError(ErrorCode.MESSAGE_TOO_LARGE, f"the records decompress to more than {bytes_max} bytes")
        rest += plain
        start = 0
        while len(rest) - start >= needed_bytes:
            end, count, needed_bytes = _measure(rest, start)
            if count:
                with memoryview(rest) as unpacked:
                    piece = bytes(unpacked[start:end])
                yield RecordChunk(piece, count)
            start = end
        if start:
            del rest[:start]
        else:
            yield _EMPTY_CHUNK
        if is_compressed and needed_bytes > RECORDS_UNPACKED_BYTES_MAX:
            raise KafkaError(ErrorCode.MESSAGE_TOO_LARGE, f"a record of {needed_bytes} bytes exceeds the size limit")
    if rest:
        yield RecordChunk(bytes(rest), 1)


_EMPTY_CHUNK = RecordChunk(b"", 0)


def _measure(plain: bytearray, start: int) -> tuple[int, int, int]:
    """Return the end of the last complete record, the record count, and the bytes needed for the next record.

    Raises KafkaError(CORRUPT_MESSAGE) for an invalid length.
    """
    position, end = start, len(plain)
    for count in range(CHUNK_RECORDS):
        cursor, raw, shift = position, 0, 0
        while cursor < end:  # the length, as a zigzag varint
            byte = plain[cursor]
            cursor += 1
            raw |= (byte & 0x7F) << shift
            if byte < 0x80:
                break
            shift += 7
        else:
            return position, count, end - position + 1
        if raw & 1 or shift > 28:
            raise KafkaError(ErrorCode.CORRUPT_MESSAGE, "a record has an invalid length")
        cursor += raw >> 1
        if cursor > end:
            return position, count, cursor - position
        position = cursor
    return position, CHUNK_RECORDS, 1


def unpack(codec: int, packed: Buffer) -> Iterator[bytes]:
    """Decompress in chunks. Raises KafkaError: CORRUPT_MESSAGE or UNSUPPORTED_COMPRESSION_TYPE."""
    whole = _unpack_small(codec, packed)
    return unpack_large(codec, packed) if whole is None else iter((whole,))


def _unpack_small(codec: int, packed: Buffer) -> bytes | None:
    """Decompress in one call, or return None if the result would exceed SINGLE_CALL_BYTES_MAX."""
    if codec == Compression.NONE:
        return bytes(packed) if len(packed) <= SINGLE_CALL_BYTES_MAX else None
    try:
        return decompress(codec, packed, SINGLE_CALL_BYTES_MAX)
    except KafkaError as error:
        if error.code is ErrorCode.MESSAGE_TOO_LARGE:
            return None
        raise


def unpack_large(codec: int, packed: Buffer) -> Iterator[bytes]:
    """Like `unpack`, but always streaming. It does not validate the header of an lz4 frame."""
    try:
        yield from _UNPACKERS[codec](packed)
    except ImportError:  # the browser has no streaming library
        yield from _split(decompress(codec, packed, RECORDS_UNPACKED_BYTES_MAX))
    except cramjam.OutputLimitExceededError as error:
        text = f"the records decompress to more than {RECORDS_UNPACKED_BYTES_MAX} bytes"
        raise KafkaError(ErrorCode.MESSAGE_TOO_LARGE, text) from error
    except (zlib.error, cramjam.DecompressionError, ValueError, RuntimeError) as error:
        name = Compression(codec).name.lower()
        raise KafkaError(ErrorCode.CORRUPT_MESSAGE, f"the records are not valid {name}: {error}") from error


def _split(plain: Buffer) -> Iterator[bytes]:
    for start in range(0, len(plain), CHUNK_BYTES):
        yield bytes(plain[start : start + CHUNK_BYTES])


def _unpack_gzip(packed: Buffer) -> Iterator[bytes]:
    stream = zlib.decompressobj(wbits=31)
    for data in _split(packed):
        while data:
            if stream.eof:  # a gzip stream can have several members
                if data[0] != _GZIP_FIRST_BYTE:  # Kafka ignores other bytes after a member
                    return
                stream = zlib.decompressobj(wbits=31)
            plain = stream.decompress(data, CHUNK_BYTES)
            data = stream.unused_data if stream.eof else stream.unconsumed_tail  # noqa: PLW2901
            yield plain
    while plain := stream.decompress(b"", CHUNK_BYTES):
        yield plain
    if not stream.eof:
        raise ValueError("the stream is truncated")


def _unpack_zstd(packed: Buffer) -> Iterator[bytes]:
    if sys.version_info >= (3, 14):
        from compression import zstd  # noqa: PLC0415 - loaded on first use
    else:
        from backports import zstd  # noqa: PLC0415 - loaded on first use

    try:
        with zstd.ZstdFile(io.BytesIO(packed)) as stream:
            while plain := stream.read(CHUNK_BYTES):
                yield plain
    except (zstd.ZstdError, EOFError) as error:
        raise ValueError(str(error)) from error


def _unpack_lz4(packed: Buffer) -> Iterator[bytes]:
    for block in unpack_lz4_blocks(packed):
        yield from _split(block)


def _unpack_snappy(packed: Buffer) -> Iterator[bytes]:
    """Decompress block by block. Raw snappy is a single block, but expands at most about twentyfold."""
    if bytes(packed[: len(XERIAL_MAGIC)]) != XERIAL_MAGIC:
        yield from _split(bytes(cramjam.snappy.decompress_raw(packed, max_output_size=RECORDS_UNPACKED_BYTES_MAX)))
        return
    position = len(XERIAL_HEADER)
    while position < len(packed):
        end = position + 4 + int.from_bytes(packed[position : position + 4], "big")
        if end > len(packed):
            raise ValueError("a block is truncated")
        block = packed[position + 4 : end]
        yield from _split(bytes(cramjam.snappy.decompress_raw(block, max_output_size=RECORDS_UNPACKED_BYTES_MAX)))
        position = end


_UNPACKERS: dict[int, Callable[[Buffer], Iterator[bytes]]] = {
    Compression.NONE: _split,
    Compression.GZIP: _unpack_gzip,
    Compression.SNAPPY: _unpack_snappy,
    Compression.LZ4: _unpack_lz4,
    Compression.ZSTD: _unpack_zstd,
}
