"""Streaming compression and decompression of large batches, in bounded chunks of whole records.

A few kilobytes can expand a thousandfold. Chunking keeps memory use and pauses independent of what a client sends. The
streaming libraries are loaded on first use.
"""

from __future__ import annotations

import zlib
from collections.abc import Callable, Iterator
from typing import NamedTuple

import cramjam

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.limits import RECORDS_UNPACKED_BYTES_MAX
from fencepost.base.ports import Buffer
from fencepost.protocol.records.compression import XERIAL_HEADER, XERIAL_MAGIC, Compression, decompress
from fencepost.protocol.records.header import HEADER, BatchHeader

AT_ONCE_BYTES = 1024 * 1024
"""What unpacks to no more than this is unpacked in one go."""

PIECE_BYTES = 256 * 1024
"""How much of anything larger is unpacked at once; a piece has more when one record has."""

PIECE_RECORDS = 10_000
"""How many records a piece has at most."""


class RecordChunk(NamedTuple):
    """Some whole records of a batch as they were before compression; none while a large one is being unpacked."""

    plain: bytes
    record_count: int


def record_pieces(
    view: Buffer, position: int, header: BatchHeader, bytes_max: int | None = None
) -> Iterator[RecordChunk]:
    """Yield the records of one batch, some at a time. Bytes that are no whole record come last, as one.

    Raises KafkaError: CORRUPT_MESSAGE, UNSUPPORTED_COMPRESSION_TYPE, or MESSAGE_TOO_LARGE when they unpack to more than
    `bytes_max` bytes, or one of them to more than any may have.
    """
    packed = memoryview(view)[position + HEADER.size : position + header.size_bytes]
    whole = _unpack_small(header.compression, packed)
    if whole is not None and header.record_count <= PIECE_RECORDS and len(whole) <= (bytes_max or len(whole)):
        yield RecordChunk(whole, header.record_count)
        return
    is_packed = header.compression != Compression.NONE  # otherwise the size of the request is the limit
    rest = bytearray()
    wanted = 1
    total_bytes = 0
    for plain in _unpack_large(header.compression, packed) if whole is None else (whole,):
        total_bytes += len(plain)
        if is_packed and bytes_max is not None and total_bytes > bytes_max:
            raise KafkaError(ErrorCode.MESSAGE_TOO_LARGE, f"the records decompress to more than {bytes_max} bytes")
        rest += plain
        start = 0
        while len(rest) - start >= wanted:
            end, count, wanted = _measure(rest, start)
            if count:
                with memoryview(rest) as unpacked:
                    piece = bytes(unpacked[start:end])
                yield RecordChunk(piece, count)
            start = end
        if start:
            del rest[:start]
        else:
            yield _NOTHING_YET
        if is_packed and wanted > RECORDS_UNPACKED_BYTES_MAX:
            raise KafkaError(ErrorCode.MESSAGE_TOO_LARGE, f"a record of {wanted} bytes exceeds the size limit")
    if rest:
        yield RecordChunk(bytes(rest), 1)


_NOTHING_YET = RecordChunk(b"", 0)


def _measure(plain: bytearray, start: int) -> tuple[int, int, int]:
    """Return where the last whole record ends, how many there are, and how many bytes the next one needs to be whole.

    Raises KafkaError(CORRUPT_MESSAGE) for a length that cannot be.
    """
    position, end = start, len(plain)
    for count in range(PIECE_RECORDS):
        cursor, raw, shift = position, 0, 0
        while cursor < end:  # a length: a zigzag varint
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
    return position, PIECE_RECORDS, 1


def unpack(codec: int, packed: Buffer) -> Iterator[bytes]:
    """Yield what was compressed, some at a time. Raises KafkaError: CORRUPT_MESSAGE, UNSUPPORTED_COMPRESSION_TYPE."""
    whole = _unpack_small(codec, packed)
    return _unpack_large(codec, packed) if whole is None else iter((whole,))


def _unpack_small(codec: int, packed: Buffer) -> bytes | None:
    """Return all of it; None when that is large."""
    if codec == Compression.NONE:
        return bytes(packed) if len(packed) <= AT_ONCE_BYTES else None
    try:
        return decompress(codec, packed, AT_ONCE_BYTES)
    except KafkaError as error:
        if error.code is ErrorCode.MESSAGE_TOO_LARGE:
            return None
        raise


def _unpack_large(codec: int, packed: Buffer) -> Iterator[bytes]:
    try:
        yield from _UNPACKERS[codec](packed)
    except (zlib.error, cramjam.DecompressionError, ValueError, RuntimeError) as error:
        name = Compression(codec).name.lower()
        raise KafkaError(ErrorCode.CORRUPT_MESSAGE, f"the records are not valid {name}: {error}") from error


def _cut(plain: Buffer) -> Iterator[bytes]:
    for start in range(0, len(plain), PIECE_BYTES):
        yield bytes(plain[start : start + PIECE_BYTES])


def _unpack_gzip(packed: Buffer) -> Iterator[bytes]:
    stream = zlib.decompressobj(wbits=31)
    for data in _cut(packed):
        while data:
            if stream.eof:  # one member may follow another
                stream = zlib.decompressobj(wbits=31)
            plain = stream.decompress(data, PIECE_BYTES)
            data = stream.unused_data if stream.eof else stream.unconsumed_tail  # noqa: PLW2901
            yield plain
    while plain := stream.decompress(b"", PIECE_BYTES):
        yield plain


def _unpack_zstd(packed: Buffer) -> Iterator[bytes]:
    import zstandard  # noqa: PLC0415 - see above

    try:
        with zstandard.ZstdDecompressor().stream_reader(packed, read_across_frames=True) as stream:
            while plain := stream.read(PIECE_BYTES):
                yield plain
    except zstandard.ZstdError as error:
        raise ValueError(str(error)) from error


def _unpack_lz4(packed: Buffer) -> Iterator[bytes]:
    import lz4.frame  # noqa: PLC0415 - see above

    stream = lz4.frame.LZ4FrameDecompressor()
    for data in _cut(packed):
        if stream.eof:
            return
        yield stream.decompress(data, PIECE_BYTES)
        while not stream.eof and not stream.needs_input:
            yield stream.decompress(b"", PIECE_BYTES)


def _unpack_snappy(packed: Buffer) -> Iterator[bytes]:
    """One block after the other; a raw one has no parts, but is at most twenty times smaller than what it holds."""
    if bytes(packed[: len(XERIAL_MAGIC)]) != XERIAL_MAGIC:
        yield from _cut(bytes(cramjam.snappy.decompress_raw(packed, max_output_size=RECORDS_UNPACKED_BYTES_MAX)))
        return
    position = len(XERIAL_HEADER)
    while position < len(packed):
        end = position + 4 + int.from_bytes(packed[position : position + 4], "big")
        if end > len(packed):
            raise ValueError("a block is truncated")
        block = packed[position + 4 : end]
        yield from _cut(bytes(cramjam.snappy.decompress_raw(block, max_output_size=RECORDS_UNPACKED_BYTES_MAX)))
        position = end


_UNPACKERS: dict[int, Callable[[Buffer], Iterator[bytes]]] = {
    Compression.NONE: _cut,
    Compression.GZIP: _unpack_gzip,
    Compression.SNAPPY: _unpack_snappy,
    Compression.LZ4: _unpack_lz4,
    Compression.ZSTD: _unpack_zstd,
}
