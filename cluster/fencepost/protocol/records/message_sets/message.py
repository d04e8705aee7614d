"""Reads and writes one message of format 0 or 1. A message set is a sequence of them, without a header.

    offset  0  offset       int64
    offset  8  length       int32   counts what follows this field
    offset 12  crc          uint32  CRC-32 of everything from offset 16
    offset 16  magic        int8    0 or 1
    offset 17  attributes   int8    compression and, in format 1, the timestamp type
    offset 18  timestamp    int64   only in format 1
               key, value           each with an int32 length, which is -1 for null

A compressed message is a wrapper, whose value is a whole message set.
"""

from __future__ import annotations

from struct import Struct
from struct import error as struct_error
from zlib import crc32

import msgspec

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ports import Buffer
from fencepost.protocol.records.compression import Compression
from fencepost.protocol.records.header import COMPRESSION_MASK, LENGTH_OFFSET, LOG_APPEND_TIME_FLAG, MAGIC_OFFSET
from fencepost.protocol.records.record import NO_TIMESTAMP

PREFIX = Struct(">qi")
"""The offset and the length."""

_ATTRIBUTES_OFFSET = MAGIC_OFFSET + 1
_INT32 = Struct(">i")
_INT64 = Struct(">q")


class Message(msgspec.Struct, frozen=True, gc=False):
    """A decoded message."""

    offset: int
    magic: int
    attributes: int
    timestamp: int
    key: bytes | None
    value: bytes | None

    @property
    def uses_log_append_time(self) -> bool:
        """Whether the timestamp type is LogAppendTime."""
        return self.magic > 0 and self.attributes & LOG_APPEND_TIME_FLAG != 0


def codec_of(encoded: Buffer) -> int:
    """Return the codec ID of an encoded message. Raises KafkaError(UNKNOWN_SERVER_ERROR), as Kafka does."""
    codec = encoded[_ATTRIBUTES_OFFSET] & COMPRESSION_MASK
    if codec > Compression.ZSTD:
        raise KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR, f"unknown compression codec {codec}")
    return codec


def check_crc(encoded: Buffer) -> None:
    """Raise KafkaError(CORRUPT_MESSAGE) unless an encoded message has the right checksum."""
    if crc32(encoded[MAGIC_OFFSET:]) != int.from_bytes(encoded[LENGTH_OFFSET:MAGIC_OFFSET], "big"):
        raise KafkaError(ErrorCode.CORRUPT_MESSAGE, "a message has a wrong checksum")


def read_message(encoded: Buffer) -> Message:
    """Decode a message. Raises KafkaError(UNKNOWN_SERVER_ERROR), as Kafka does, if a field exceeds it."""
    magic, position, timestamp = encoded[MAGIC_OFFSET], _ATTRIBUTES_OFFSET + 1, NO_TIMESTAMP
    try:
        if magic > 0:
            (timestamp,) = _INT64.unpack_from(encoded, position)
            position += _INT64.size
        key, position = _read_sized(encoded, position)
        value, position = _read_sized(encoded, position)
    except (struct_error, ValueError) as error:
        raise KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR, f"a message is truncated: {error}") from error
    return Message(_INT64.unpack_from(encoded)[0], magic, encoded[_ATTRIBUTES_OFFSET], timestamp, key, value)


def _read_sized(encoded: Buffer, position: int) -> tuple[bytes | None, int]:
    (size_bytes,) = _INT32.unpack_from(encoded, position)
    start = position + _INT32.size
    if size_bytes < 0:
        return None, start
    if start + size_bytes > len(encoded):
        raise ValueError(f"a key or value declares {size_bytes} bytes")
    return bytes(encoded[start : start + size_bytes]), start + size_bytes


def encode_message(message: Message) -> bytes:
    """Encode a message. Raises KafkaError(UNKNOWN_SERVER_ERROR) if its offset or timestamp exceeds 64 bits."""
    try:
        timestamp = _INT64.pack(message.timestamp) if message.magic > 0 else b""
        checked = bytes((message.magic, message.attributes)) + timestamp + _sized(message.key) + _sized(message.value)
        crc = crc32(checked).to_bytes(4, "big")
        return PREFIX.pack(message.offset, len(crc) + len(checked)) + crc + checked
    except struct_error as error:
        raise KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR, f"a record cannot be converted: {error}") from error


def _sized(content: bytes | None) -> bytes:
    return _INT32.pack(-1) if content is None else _INT32.pack(len(content)) + content
