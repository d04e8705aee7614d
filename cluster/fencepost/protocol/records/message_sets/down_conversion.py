"""Converts fetched record batches to a message set (Kafka 3.9: `LazyDownConversionRecords`; KIP-283).

Record headers and transaction markers are dropped, and format 0 also drops timestamps. Aborted records stay, because
old consumers read uncommitted. A compressed batch becomes one wrapper with the same codec.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ports import Buffer
from fencepost.protocol.long_work import LongWork
from fencepost.protocol.records.compression import Compression, StreamCompressor
from fencepost.protocol.records.header import HEADER, LOG_APPEND_TIME_FLAG, BatchHeader, iterate_headers
from fencepost.protocol.records.message_sets.message import PREFIX, Message, encode_message
from fencepost.protocol.records.record import NO_TIMESTAMP, read_in_chunks

_INCOMPLETE_MESSAGE = PREFIX.pack(-1, HEADER.size)
"""What Kafka sends for batches that have no messages, such as a transaction marker at the end of the log."""

_LZ4_CHECKSUM_OFFSET, _LZ4_CHECKSUM_OF_FORMAT_0 = 6, b"\x1a"
"""Clients of format 0 expect a header checksum that wrongly covers the magic number too (KIP-57)."""


def down_convert(batches: Buffer, magic: int, fetch_offset: int, bytes_max: int) -> LongWork[tuple[bytes, int]]:
    """Return the messages of as many batches as fit into `bytes_max`, at least one, and the size of those batches.

    Raises KafkaError, such as UNSUPPORTED_COMPRESSION_TYPE for zstd, unless messages precede the batch that fails.
    """
    message_set = bytearray()
    used_bytes = 0
    for position, header in iterate_headers(batches):
        try:
            messages = (
                b"" if header.is_control else (yield from _convert(batches, position, header, magic, fetch_offset))
            )
        except KafkaError:
            if not message_set:
                raise
            break  # the next fetch begins with this batch, and gets the error
        if message_set and len(message_set) + len(messages) > bytes_max:
            break
        message_set += messages
        used_bytes += header.size_bytes
    return bytes(message_set) or _INCOMPLETE_MESSAGE, used_bytes


def _convert(batches: Buffer, position: int, header: BatchHeader, magic: int, fetch_offset: int) -> LongWork[bytes]:
    codec = header.compression
    if codec == Compression.ZSTD:
        raise KafkaError(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, "zstd needs message format 2")
    attributes = LOG_APPEND_TIME_FLAG if magic > 0 and header.uses_log_append_time else 0
    has_relative_offsets = magic > 0 and codec != Compression.NONE
    packer = StreamCompressor(codec)
    first_offset, last_offset, latest_ms = None, 0, NO_TIMESTAMP
    for records in read_in_chunks(batches, position, header):
        messages = []
        for record in records:
            if not codec and record.offset < fetch_offset:  # a wrapper is sent whole, and the client skips its start
                continue
            if first_offset is None:
                first_offset = record.offset
            last_offset, latest_ms = record.offset, max(latest_ms, record.timestamp)
            offset = record.offset - first_offset if has_relative_offsets else record.offset
            message = Message(offset, magic, attributes, record.timestamp, record.key, record.value)
            messages.append(encode_message(message))
        packer.add(b"".join(messages))
        yield
    if first_offset is None:
        return b""
    packed = packer.finish()
    if not codec:
        return packed
    if magic == 0 and codec == Compression.LZ4:
        packed = packed[:_LZ4_CHECKSUM_OFFSET] + _LZ4_CHECKSUM_OF_FORMAT_0 + packed[_LZ4_CHECKSUM_OFFSET + 1 :]
    return encode_message(Message(last_offset, magic, attributes | codec, latest_ms, None, packed))
