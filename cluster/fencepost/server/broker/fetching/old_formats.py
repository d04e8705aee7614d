"""Converts a partition's fetch result for a consumer of Kafka 0.10 or older (Kafka 3.9: `maybeConvertFetchedData`)."""

from __future__ import annotations

from msgspec.structs import replace

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ports import Buffer
from fencepost.protocol.long_work import LongWork
from fencepost.protocol.records import Compression
from fencepost.protocol.records.message_sets import down_convert
from fencepost.protocol.wire import FetchResult
from fencepost.server.storage.settings import LogSettings

_FORMAT_1_FROM = 2


def to_message_set(
    read: FetchResult, version: int, fetch_offset: int, settings: LogSettings
) -> LongWork[tuple[FetchResult, Buffer]]:
    """Return the result for a Fetch version before 4, and the batches whose records it has."""
    if settings.codec == Compression.ZSTD:
        return FetchResult(read.partition, ErrorCode.UNSUPPORTED_COMPRESSION_TYPE), b""
    if not settings.allows_down_conversion:
        return FetchResult(read.partition, ErrorCode.UNSUPPORTED_VERSION), b""
    if not read.records:
        return read, b""
    magic = 1 if version >= _FORMAT_1_FROM else 0
    bytes_max = len(read.records) + len(read.partial_batch)
    try:
        message_set, used_bytes = yield from down_convert(read.records, magic, fetch_offset, bytes_max)
    except KafkaError as error:
        return FetchResult(read.partition, error.code), b""
    return replace(read, records=message_set, partial_batch=b""), read.records[:used_bytes]
