"""Message sets of formats 0 and 1, written by hand, with what Apache Kafka 3.9.1 does when they are produced."""

from __future__ import annotations

import gzip
import struct
import zlib
from typing import NamedTuple

from fencepost.protocol.records import Compression, build_batch, compress

TIME_MS = 1_700_000_000_000
BYTES_MAX = 1000
"""The `max.message.bytes` of the topic for `CASES`."""

LOG_APPEND_TIME = 8


def sized(content: bytes | None) -> bytes:
    return struct.pack(">i", -1) if content is None else struct.pack(">i", len(content)) + content


def framed(checked: bytes, offset: int = 0) -> bytes:
    return struct.pack(">q", offset) + sized(struct.pack(">I", zlib.crc32(checked)) + checked)


def message(value=b"v", key=None, *, magic=1, attributes=0, timestamp=TIME_MS, offset=0) -> bytes:
    stamp = struct.pack(">q", timestamp) if magic else b""
    return framed(bytes((magic, attributes)) + stamp + sized(key) + sized(value), offset)


def wrapper(inner: bytes, codec: int = Compression.GZIP, flags: int = 0, **options) -> bytes:
    return message(compress(codec, inner), attributes=codec | flags, **options)


def _lz4_with_wrong_header_checksum(magic: int) -> bytes:
    packed = compress(Compression.LZ4, message(magic=magic))
    return message(packed[:6] + b"\x00" + packed[7:], magic=magic, attributes=Compression.LZ4)


class Case(NamedTuple):
    message_set: bytes
    error: str
    stored: int = 0


_DAMAGED = message()[:-1] + b"?"
_BATCH = bytes(build_batch([(None, b"v", ())], timestamp_ms=TIME_MS))
_HEAD = b"\1\0" + struct.pack(">q", TIME_MS)

CASES = {
    "format 0": Case(message(magic=0) * 2, "NONE", 2),
    "format 1": Case(message() + message(None, b"k", timestamp=5), "NONE", 2),
    "format 2": Case(_BATCH, "NONE", 1),
    "no timestamp": Case(message(timestamp=-1), "NONE", 1),
    "empty": Case(b"", "NONE"),
    "incomplete": Case(message()[:-1], "NONE"),
    "incomplete second": Case(message() + message()[:-1], "NONE", 1),
    "bytes after the value": Case(framed(_HEAD + sized(None) + sized(b"v") + b"x"), "NONE", 1),
    "timestamp type": Case(message(attributes=LOG_APPEND_TIME), "NONE", 1),
    "timestamp type alone": Case(message(attributes=LOG_APPEND_TIME, timestamp=-1), "INVALID_TIMESTAMP"),
    "negative timestamp": Case(message(timestamp=-2), "UNKNOWN_SERVER_ERROR"),
    "wrong checksum": Case(message() + _DAMAGED, "CORRUPT_MESSAGE"),
    "too short": Case(message() + struct.pack(">qi", 0, 13), "CORRUPT_MESSAGE"),
    "negative length": Case(struct.pack(">qi", 0, -1) + bytes(30), "CORRUPT_MESSAGE"),
    "unknown magic": Case(message(magic=3), "CORRUPT_MESSAGE"),
    "two formats": Case(message() + message(magic=0), "INVALID_RECORD"),
    "message and batch": Case(message() + _BATCH, "INVALID_RECORD"),
    "two batches": Case(_BATCH * 2, "INVALID_RECORD"),
    "key beyond the end": Case(framed(_HEAD + struct.pack(">ii", 99, 0)), "UNKNOWN_SERVER_ERROR"),
    "value beyond the end": Case(framed(_HEAD + struct.pack(">ii", -1, 99)), "UNKNOWN_SERVER_ERROR"),
    "too large": Case(message(bytes(BYTES_MAX)), "MESSAGE_TOO_LARGE"),
    "too large and damaged": Case(message(bytes(BYTES_MAX))[:-1] + b"?", "MESSAGE_TOO_LARGE"),
    "too large as a batch": Case(message(bytes(BYTES_MAX // 2)) * 2, "MESSAGE_TOO_LARGE"),
    "large only as a set": Case(message() * 50, "NONE", 50),
    "large only as a wrapper": Case(
        message(gzip.compress(message(bytes(BYTES_MAX)), 0), attributes=Compression.GZIP), "MESSAGE_TOO_LARGE"
    ),
    "large when decompressed": Case(wrapper(message(bytes(2 * BYTES_MAX))), "NONE", 1),
    "unknown codec": Case(message(attributes=5), "UNKNOWN_SERVER_ERROR"),
    "zstd": Case(wrapper(message(), Compression.ZSTD), "INVALID_RECORD"),
    "not gzip": Case(message(attributes=Compression.GZIP), "UNKNOWN_SERVER_ERROR"),
    "not snappy": Case(message(attributes=Compression.SNAPPY), "UNKNOWN_SERVER_ERROR"),
    "not lz4": Case(message(magic=0, attributes=Compression.LZ4), "UNKNOWN_SERVER_ERROR"),
    "lz4 header in format 0": Case(_lz4_with_wrong_header_checksum(0), "NONE", 1),
    "lz4 header in format 1": Case(_lz4_with_wrong_header_checksum(1), "UNKNOWN_SERVER_ERROR"),
    "null wrapper": Case(message(None, attributes=Compression.GZIP), "INVALID_RECORD"),
    "empty wrapper": Case(wrapper(b""), "INVALID_RECORD"),
    "two wrappers": Case(wrapper(message()) * 2, "INVALID_RECORD"),
    "message and wrapper": Case(message() + wrapper(message()), "INVALID_RECORD"),
    "nested wrapper": Case(wrapper(wrapper(message())), "INVALID_RECORD"),
    "inner checksum": Case(wrapper(message() + _DAMAGED), "CORRUPT_MESSAGE"),
    "inner format": Case(wrapper(message(magic=0)), "INVALID_RECORD"),
    "inner unknown codec": Case(wrapper(message(attributes=7)), "UNKNOWN_SERVER_ERROR"),
    "inner too short": Case(wrapper(message() + struct.pack(">qi", 0, 13)), "CORRUPT_MESSAGE"),
    "inner incomplete": Case(wrapper(message() + message()[:-1]), "NONE", 1),
    "inner offsets": Case(wrapper(message(offset=7) + message(offset=3)), "NONE", 2),
    "wrapper's offset": Case(wrapper(message(offset=7), offset=3), "INVALID_RECORD"),
    "wrapper's timestamp type": Case(wrapper(message(), flags=LOG_APPEND_TIME, timestamp=9), "NONE", 1),
}
